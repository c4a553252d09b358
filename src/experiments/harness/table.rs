//! Result tables with named columns, formatted as JSON or aligned text.

use std::fmt;

use itertools::Itertools;
use serde::ser::{Serialize, SerializeMap, Serializer};

use crate::sim::Span;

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

/// Formats rows as right-aligned columns. The first row defines the columns, and missing values are
/// shown as a dash.
///
/// ```text
/// name      ms
///    a   1.500
/// long  1234.6
///    c       -
/// ```
pub fn in_columns(rows: &[Row]) -> String {
    let Some(first) = rows.first() else { return String::new() };
    let names: Vec<&str> = first.0.iter().map(|(name, _)| *name).collect();

    let header: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    let mut lines = vec![header];
    for row in rows {
        let cell = |name: &&str| row.get(name).unwrap_or(&Cell::Unknown).to_string();
        lines.push(names.iter().map(cell).collect());
    }

    let width = |column: usize| lines.iter().map(|line| line[column].chars().count()).max();
    let widths: Vec<usize> = (0..names.len()).filter_map(width).collect();

    let mut text = String::new();
    for line in &lines {
        let mut cells = line.iter().zip(&widths).map(|(cell, width)| format!("{cell:>width$}"));
        text.push_str(cells.join("  ").trim_end());
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(name: &str, number: f64) -> Row {
        Row(vec![("name", Cell::Text(name.to_owned())), ("ms", Cell::Number(number))])
    }

    #[test]
    fn columns_are_as_wide_as_they_need() {
        let short = Row(vec![("name", Cell::Text("c".to_owned()))]);
        let text = in_columns(&[row("a", 1.5), row("long", 1234.56), short]);
        assert_eq!(text, "name      ms\n   a   1.500\nlong  1234.6\n   c       -\n");
    }

    #[test]
    fn json_keeps_the_order_of_the_columns() {
        let json = serde_json::to_string(&row("z", 2.0)).expect("plain data");
        assert_eq!(json, r#"{"name":"z","ms":2.0}"#);
    }
}
