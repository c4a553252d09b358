//! Result tables with named columns, and their JSON form.

use std::fmt;

use faultlab_sim::Span;
use serde::ser::{Serialize, SerializeMap, Serializer};

/// A value in a table.
#[derive(Clone, Debug, PartialEq)]
pub enum Cell {
    /// A non-negative integer, such as a count.
    Whole(u64),
    /// A floating-point number. In text it has three decimals if below 10, and otherwise one.
    Number(f64),
    /// A label, such as a protocol name.
    Text(String),
    /// A missing value: `null` in JSON, a dash in text.
    Unknown,
}

/// One row: pairs of column name and value, in display order.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Row(pub Vec<(&'static str, Cell)>);

impl Cell {
    /// Returns a cell with a duration in milliseconds, or a missing value.
    pub(crate) fn millis(duration: Option<Span>) -> Cell {
        Cell::from(duration.map(Span::as_millis_f64))
    }
}

impl From<Option<f64>> for Cell {
    fn from(number: Option<f64>) -> Cell {
        number.map_or(Cell::Unknown, Cell::Number)
    }
}

impl Row {
    /// Returns the value in the named column.
    pub fn get(&self, name: &str) -> Option<&Cell> {
        self.0.iter().find(|(column, _)| *column == name).map(|(_, cell)| cell)
    }

    /// Returns the value in the named column if it is numeric.
    pub fn number(&self, name: &str) -> Option<f64> {
        match self.get(name)? {
            Cell::Whole(number) => Some(*number as f64),
            Cell::Number(number) => Some(*number),
            Cell::Text(_) | Cell::Unknown => None,
        }
    }
}

impl fmt::Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cell::Whole(number) => f.pad(&number.to_string()),
            // Numbers below 10 are typically proportions, which need three decimals. Larger ones
            // are typically milliseconds, for which one decimal is enough.
            Cell::Number(number) if *number < 10.0 => f.pad(&format!("{number:.3}")),
            Cell::Number(number) => f.pad(&format!("{number:.1}")),
            Cell::Text(text) => f.pad(text),
            Cell::Unknown => f.pad("-"),
        }
    }
}

impl Serialize for Cell {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Cell::Whole(number) => serializer.serialize_u64(*number),
            Cell::Number(number) => serializer.serialize_f64(*number),
            Cell::Text(text) => serializer.serialize_str(text),
            Cell::Unknown => serializer.serialize_none(),
        }
    }
}

impl Serialize for Row {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.0.len()))?;
        for (name, cell) in &self.0 {
            map.serialize_entry(name, cell)?;
        }
        map.end()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(name: &str, number: f64) -> Row {
        Row(vec![("name", Cell::Text(name.to_owned())), ("ms", Cell::Number(number))])
    }

    #[test]
    fn json_keeps_the_order_of_the_columns() {
        let json = serde_json::to_string(&row("z", 2.0)).expect("plain data");
        assert_eq!(json, r#"{"name":"z","ms":2.0}"#);
    }
}
