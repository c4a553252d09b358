//! Parsing of the values for a parameter sweep: a list, or a range with an optional step.
//!
//! A sweep runs a scenario once for each value of one setting. `values` expands the user's text,
//! and `Value::between` finds further values when the sweep bisects an interval.
//!
//! ```text
//! 5..40                   5, 10, 15, 20, 25, 30, 35, 40
//! 5..40 step 10           5, 15, 25, 35, 40
//! 100..400ms step 100ms   100ms, 200ms, 300ms, 400ms
//! Refuse, Serve           Refuse, Serve
//! ```

use faultlab_lab::parse::spellings;
use faultlab_lab::parse::translate_ron_errors::Wording;
use faultlab_lab::scenario::overrides;
use faultlab_sim::Span;
use faultlab_sim::time::split_range;
use faultlab_support::english;

/// Maximum number of steps in a range that has no explicit step.
const DEFAULT_STEPS_MAX: i64 = 12;
/// Maximum number of values in a sweep.
pub(crate) const VALUES_MAX: usize = 200;
/// Fixed-point scale: numbers are stored in millionths, and durations in microseconds.
const SCALE: i64 = 1_000_000;
/// The largest power of ten that is tried as a step, or as a precision to round to.
const EXPONENT_MAX: u32 = 12;

/// A duration, or a number with an optional unit suffix such as `200/s`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Value {
    /// The number in millionths, or the duration in microseconds.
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
        // The limit keeps the number of millionths within an `i64`.
        let number = number.parse::<f64>().ok().filter(|number| *number < 1e12)?;
        let amount = libm::round(number * SCALE as f64) as i64;
        Some(Value { amount, unit: Some(unit.to_owned()) })
    }

    fn with_amount(&self, amount: i64) -> Value {
        Value { amount, unit: self.unit.clone() }
    }

    /// Returns a round value about halfway between `self` and `other`, for bisection. Returns
    /// `None` if the predicate `fits` accepts no such value.
    pub(crate) fn between(&self, other: &Value, fits: impl Fn(&Value) -> bool) -> Option<Value> {
        let low = self.amount.min(other.amount);
        let high = self.amount.max(other.amount);
        let width = high - low;
        let middle = low + width / 2;

        // Prefer a value with few significant digits. Round the midpoint to a multiple of a power
        // of ten, trying the largest first. Use at most a quarter of `width`, so that the value
        // stays near the middle. The `max` keeps the finest precision, 1, available for a tiny
        // width.
        let mut precisions: Vec<i64> = (0..=EXPONENT_MAX)
            .rev()
            .map(|exponent| 10_i64.pow(exponent))
            .filter(|precision| precision * 4 <= width.max(4))
            .collect();
        // As a last resort, try a whole number, in case the setting accepts only integers. This
        // does not apply to a duration, which has no `unit`.
        if self.unit.is_some() && width > SCALE {
            precisions.push(SCALE);
        }
        precisions
            .into_iter()
            .map(|precision| self.with_amount((middle + precision / 2) / precision * precision))
            .find(|value| low < value.amount && value.amount < high && fits(value))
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
pub(crate) type Tried = (String, Option<Value>);

/// Parses the values that a sweep tries for a setting: `5..40`, `5..40 step 5`, `100ms..500ms` or
/// `5, 10, 20`. `fits` tells whether the setting accepts a value. A range without a step gets one
/// that yields accepted values, such as integers for a replica count.
///
/// # Errors
/// Fails if the text yields fewer than two values or more than `VALUES_MAX`.
pub(crate) fn values(text: &str, fits: impl Fn(&str) -> bool) -> Result<Vec<Tried>, Wording> {
    let mut values = Vec::new();
    for item in overrides::settings(text).map(str::trim) {
        // For a setting that takes a range, `150-300ms, 200-400ms` is a list of two values.
        let is_one_value = !item.contains("..") && split_range(item).is_some() && fits(item);
        let range = if is_one_value { None } else { parse_range(item, &fits)? };
        match range {
            Some(range) => {
                values.extend(range.into_iter().map(|value| (value.to_string(), Some(value))));
            }
            None => values.push((item.to_owned(), Value::read(item))),
        }
    }
    check_percentages(&values)?;
    let expected = "a range or a list, such as `5..40`, `5..40 step 5` or `5, 10, 20`";
    match values.len() {
        0 | 1 => Err(Wording::new(format!("`{text}` is a single value"), expected)),
        2..=VALUES_MAX => Ok(values),
        count => Err(too_many_values_error(text, count as u64)),
    }
}

/// Refuses a list such as `0.5, 1, 2%`. Its `0.5` would mean 50%, which is more than the percentage
/// after it, so the user probably meant the `%` for every value, as in a range.
fn check_percentages(values: &[Tried]) -> Result<(), Wording> {
    for (index, (percentage, _)) in values.iter().enumerate() {
        if !percentage.ends_with('%') {
            continue;
        }
        let Some(fraction) = spellings::number(percentage) else { continue };
        for (earlier, _) in &values[..index] {
            let is_larger = spellings::number(earlier).is_some_and(|number| number > fraction);
            if is_larger && !earlier.ends_with('%') {
                let message = format!("`{earlier}` has no `%`, but `{percentage}` has one");
                return Err(Wording::new(message, "`%` after every value, or after none"));
            }
        }
    }
    Ok(())
}

fn too_many_values_error(text: &str, values: u64) -> Wording {
    let message = format!("`{text}` expands to {} values", english::thousands(values));
    Wording::new(message, format!("at most {VALUES_MAX}"))
}

/// Expands `5..40` or `5..40 step 5` to its values. Returns `None` if the text is not a range.
fn parse_range(text: &str, fits: impl Fn(&str) -> bool) -> Result<Option<Vec<Value>>, Wording> {
    let Some(range) = Range::read(text) else { return Ok(None) };
    let Range { low, high, .. } = &range;
    if low.amount > high.amount {
        let message = format!("the range `{text}` is reversed");
        return Err(Wording::new(message, format!("the lower value first: `{high}..{low}`")));
    }

    let Some(step) = range.step(fits) else { return Ok(None) };
    if step == 0 {
        return Err(Wording::new(format!("the step of `{text}` is zero"), "a larger step"));
    }

    // The upper end is always included, even if the last step to it is shorter than the others.
    let full_steps = range.width() / step;
    let has_short_step = range.width() % step > 0;
    if full_steps >= VALUES_MAX as i64 {
        let steps = if has_short_step { full_steps + 1 } else { full_steps };
        return Err(too_many_values_error(text, steps as u64 + 1));
    }
    let mut values: Vec<Value> =
        (0..=full_steps).map(|index| low.with_amount(low.amount + index * step)).collect();
    if has_short_step {
        values.push(range.high);
    }
    Ok(Some(values))
}

/// A range as the user wrote it, such as `100..400ms step 50`.
struct Range<'a> {
    low: Value,
    high: Value,
    step_text: Option<&'a str>,
    /// The unit on the upper end, such as `ms`. It also applies to the lower end and the step.
    suffix: &'a str,
}

impl Range<'_> {
    /// Returns `None` unless the text has two different ends with the same unit.
    fn read(text: &str) -> Option<Range<'_>> {
        let (low_text, after_dots) = split_range(text)?;
        let (high_text, step_text) = match after_dots.split_once("step") {
            Some((high_text, step_text)) => (high_text, Some(step_text)),
            None => (after_dots, None),
        };
        let is_unit = |c: char| c.is_alphabetic() || matches!(c, '%' | '/');
        let suffix = high_text.trim_start_matches(|c| !is_unit(c)).trim();

        let high = Value::read(high_text)?;
        let low = read_in_unit_of(low_text, &high, suffix)?;
        if low.unit != high.unit || low.amount == high.amount {
            return None;
        }
        Some(Range { low, high, step_text, suffix })
    }

    fn width(&self) -> i64 {
        self.high.amount - self.low.amount
    }

    /// Returns the step that the user gave, or else the smallest round step for which the setting
    /// accepts `low + step`. If it accepts none, returns the smallest anyway; the error is reported
    /// when the values are applied.
    fn step(&self, fits: impl Fn(&str) -> bool) -> Option<i64> {
        if let Some(text) = self.step_text {
            return Some(read_in_unit_of(text, &self.high, self.suffix)?.amount);
        }
        // A round step is 1, 2 or 5 times a power of ten. Keep those that need few enough steps.
        let round_steps: Vec<i64> = (0..=EXPONENT_MAX)
            .flat_map(|exponent| [1, 2, 5].map(|digit| digit * 10_i64.pow(exponent)))
            .filter(|step| self.width() <= step * DEFAULT_STEPS_MAX)
            .collect();
        let second_value = |step: i64| self.low.with_amount(self.low.amount + step).to_string();
        let accepted = round_steps.iter().find(|step| fits(&second_value(**step)));
        accepted.or(round_steps.first()).copied()
    }
}

/// Parses a value. If it does not have the unit of `other`, parses it with `suffix` appended.
fn read_in_unit_of(text: &str, other: &Value, suffix: &str) -> Option<Value> {
    match Value::read(text) {
        Some(value) if value.unit == other.unit => Some(value),
        _ => Value::read(&format!("{}{suffix}", text.trim())),
    }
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
        assert_eq!(read("1–3", |text| text.parse::<u8>().is_ok()), ["1", "2", "3"]);
        assert_eq!(read("150-300ms, 200-400ms", any), ["150-300ms", "200-400ms"]);
        assert!(values("5", any).is_err() && values("1..4000 step 1", any).is_err());
    }

    #[test]
    fn a_list_does_not_share_its_percent_sign() {
        let any = |_: &str| true;
        for ambiguous in ["0.1,0.5%", "0.5, 1, 2 %", "0,5%,1,5%"] {
            let refusal = values(ambiguous, any).expect_err("it may mean percentages");
            assert!(refusal.message.contains("has no `%`"), "{ambiguous}: {refusal:?}");
        }
        assert_eq!(read("0, 0.01, 5%, 2%", any), ["0", "0.01", "5%", "2%"]);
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
