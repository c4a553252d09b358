//! Parsing of the values for a parameter sweep: a list, or a range with an optional step.

use crate::english;
use crate::lab::parse::translate_ron_errors::Wording;
use crate::sim::Span;

/// Maximum number of steps in a range that has no explicit step.
const DEFAULT_STEPS_MAX: i64 = 12;
/// Maximum number of values in a sweep.
pub const VALUES_MAX: usize = 200;
/// Fixed-point scale: numbers are stored in millionths, and durations in microseconds.
const SCALE: i64 = 1_000_000;

/// A duration, or a number with an optional unit suffix such as `200/s`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Value {
    amount: i64,
    /// The suffix after the number. `None` for a duration, which formats its own unit.
    unit: Option<String>,
}

impl Value {
    fn read(text: &str) -> Option<Value> {
        let text = text.trim();
        if let Ok(span) = Span::parse(text) {
            return Some(Value { amount: i64::try_from(span.0).ok()?, unit: None });
        }
        let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
        let (number, unit) = text.split_at(end);
        let number = number.parse::<f64>().ok().filter(|number| *number < 1e12)?;
        let amount = libm::round(number * SCALE as f64) as i64;
        Some(Value { amount, unit: Some(unit.to_owned()) })
    }

    fn with_amount(&self, amount: i64) -> Value {
        Value { amount, unit: self.unit.clone() }
    }

    /// Returns a round value about halfway between `self` and `other`, for bisection. Returns
    /// `None` if the predicate `fits` accepts no such value.
    pub fn between(&self, other: &Value, fits: impl Fn(&Value) -> bool) -> Option<Value> {
        let (low, high) = (self.amount.min(other.amount), self.amount.max(other.amount));
        let middle = low + (high - low) / 2;
        // Prefer a value with few significant digits. Round the midpoint to a multiple of a power
        // of ten, trying the largest first, up to a quarter of `high - low`.
        let round = |step: i64| self.with_amount((middle + step / 2) / step * step);
        let steps = (0..=12).rev().map(|power| 10_i64.pow(power));
        let values = steps.filter(|step| *step * 4 <= (high - low).max(4)).map(round);
        let whole = (self.unit.is_some() && high - low > SCALE).then(|| round(SCALE));
        let inside = |value: &Value| low < value.amount && value.amount < high && fits(value);
        values.chain(whole).find(inside)
    }
}

impl std::fmt::Display for Value {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.unit {
            None => write!(f, "{}", Span(self.amount.unsigned_abs())),
            Some(unit) => write!(f, "{}{unit}", self.amount as f64 / SCALE as f64),
        }
    }
}

/// One value of a sweep: its text, and its parsed form if it is numeric.
pub type Tried = (String, Option<Value>);

/// Parses the values that a sweep tries for a setting: `5..40`, `5..40 step 5`, `100ms..500ms` or
/// `5, 10, 20`. `fits` tells whether the setting accepts a value. A range without a step gets one
/// that yields accepted values, such as integers for a replica count.
///
/// # Errors
/// Fails if the text yields fewer than two values or more than `VALUES_MAX`.
pub fn values(text: &str, fits: impl Fn(&str) -> bool) -> Result<Vec<Tried>, Wording> {
    let listed: Vec<&str> =
        crate::lab::scenario::overrides::settings(text).map(str::trim).collect();
    let mut all = Vec::new();
    for part in &listed {
        match parse_range(part, &fits).transpose()? {
            Some(range) => all.extend(range.into_iter().map(|one| (one.to_string(), Some(one)))),
            None => all.push(((*part).to_owned(), Value::read(part))),
        }
    }
    let expected = "a range or a list, such as `5..40`, `5..40 step 5` or `5, 10, 20`";
    match all.len() {
        0 | 1 => Err(Wording::new(format!("`{text}` is a single value"), expected)),
        2..=VALUES_MAX => Ok(all),
        many => Err(too_many_values_error(text, many as u64)),
    }
}

fn too_many_values_error(text: &str, values: u64) -> Wording {
    let message = format!("`{text}` expands to {} values", english::thousands(values));
    Wording::new(message, format!("at most {VALUES_MAX}"))
}

/// Parses `5..40` or `5..40 step 5`. A unit on the upper end also applies to the lower end and the
/// step. Returns `None` if the text is not a range.
fn parse_range(text: &str, fits: impl Fn(&str) -> bool) -> Option<Result<Vec<Value>, Wording>> {
    let (low, rest) = text.split_once("..")?;
    let (high, step) = match rest.split_once("step") {
        Some((high, step)) => (high, Some(step)),
        None => (rest, None),
    };
    let high = Value::read(high.trim_start_matches('='))?;
    let unit = rest.trim_start_matches(|c: char| !c.is_alphabetic() && !matches!(c, '%' | '/'));
    let unit = unit.split("step").next().unwrap_or_default().trim();
    let like = |text: &str| {
        let alone = Value::read(text).filter(|value| value.unit == high.unit);
        alone.or_else(|| Value::read(&format!("{}{unit}", text.trim())))
    };
    let low = like(low).filter(|low| low.unit == high.unit && low.amount != high.amount)?;
    if low.amount > high.amount {
        let message = format!("the range `{text}` is reversed");
        return Some(Err(Wording::new(message, format!("the lower value first: `{high}..{low}`"))));
    }
    let width = high.amount - low.amount;
    let step = if let Some(step) = step {
        like(step)?.amount
    } else {
        let rounds = (0..=12).flat_map(|power| [1, 2, 5].map(|k| k * 10_i64.pow(power)));
        let mut rounds = rounds.filter(|step| width <= step * DEFAULT_STEPS_MAX);
        let whole = |step: &i64| fits(&low.with_amount(low.amount + step).to_string());
        // The user gave no step. Use the smallest round step for which the setting accepts `low +
        // step`. If there is none, use the smallest anyway; the error is reported when the values
        // are applied.
        let first = rounds.next()?;
        if whole(&first) { first } else { rounds.find(whole).unwrap_or(first) }
    };
    if step == 0 {
        return Some(Err(Wording::new(format!("the step of `{text}` is zero"), "a larger step")));
    }
    let count = width / step;
    if count >= VALUES_MAX as i64 {
        return Some(Err(too_many_values_error(
            text,
            count as u64 + 1 + u64::from(width % step > 0),
        )));
    }
    let mut values: Vec<Value> =
        (0..=count).map(|k| low.with_amount(low.amount + k * step)).collect();
    if values.last().is_some_and(|last| last.amount < high.amount) {
        values.push(high);
    }
    Some(Ok(values))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, fits: impl Fn(&str) -> bool) -> Vec<String> {
        let values = values(text, fits).unwrap_or_else(|wrong| panic!("{wrong:?}"));
        values.into_iter().map(|(text, _)| text).collect()
    }

    #[test]
    fn ranges_expand_in_round_steps_and_lists_are_unchanged() {
        let any = |_: &str| true;
        assert_eq!(read("5..40", any), ["5", "10", "15", "20", "25", "30", "35", "40"]);
        assert_eq!(read("5..40 step 10", any), ["5", "15", "25", "35", "40"]);
        assert_eq!(read("1..4", |text| !text.contains('.')), ["1", "2", "3", "4"]);
        assert_eq!(read("0..1", any).len(), 11);
        assert_eq!(read("100..400ms step 100ms", any), ["100ms", "200ms", "300ms", "400ms"]);
        assert_eq!(read("50..150/s step 50", any), ["50/s", "100/s", "150/s"]);
        assert_eq!(read("Refuse, Serve", any), ["Refuse", "Serve"]);
        assert!(values("5", any).is_err() && values("1..4000 step 1", any).is_err());
    }

    #[test]
    fn between_returns_a_round_valid_midpoint() {
        let value = |text| Value::read(text).expect("it is a number");
        let whole = |value: &Value| value.amount % SCALE == 0;
        let between = |low, high| value(low).between(&value(high), whole);
        assert_eq!(between("10", "15").map(|value| value.to_string()).as_deref(), Some("13"));
        assert_eq!(between("12", "13"), None);
        let spans = value("400ms").between(&value("500ms"), |_| true);
        assert_eq!(spans, Some(value("450ms")));
    }
}
