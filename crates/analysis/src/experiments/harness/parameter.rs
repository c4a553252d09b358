//! Experiment parameters: their types, bounds and parsing.
//!
//! An experiment declares a list of `Parameter`s, and the user overrides their defaults with
//! settings such as `servers=5` or `timeout_ms=150..300;12..24`. `Settings::read` checks those, and
//! the experiment then reads each value with the getter for its `Kind`. A getter panics if the name
//! is undeclared or of another kind, since that is a bug in the experiment.

use faultlab_lab::parse::translate_ron_errors::same_name;
use faultlab_sim::{Span, time};
use itertools::Itertools;
use serde::ser::{Serialize, SerializeMap, Serializer};

/// Maximum number of values in a list parameter. Each value produces one row of results, so the
/// limit keeps a typo from starting hours of runs.
pub(crate) const ROWS_MAX: usize = 32;
/// Maximum length of a value of `Kind::Name`.
const NAME_LENGTH_MAX: usize = 40;

/// A configurable parameter of an experiment.
#[derive(Debug)]
pub struct Parameter {
    /// The parameter's name, ending in its unit if it has one, such as `timeout_ms`.
    pub name: &'static str,
    /// A one-line description of the parameter, shown by `faultlab experiments`.
    pub about: &'static str,
    /// The default value, written as a user would type it after `name=`.
    pub default: &'static str,
    /// The accepted type and range.
    pub kind: Kind,
}

/// Returns the name under which a parameter is displayed, which for a few parameters differs from
/// the declared name. Users may type either name; JSON output uses the declared one.
pub fn parameter_title(name: &str) -> &str {
    match name {
        "strikes" => "faults",
        "cut_s" => "partition_s",
        "by" => "method",
        "way" => "direction",
        "knows" => "informed",
        _ => name,
    }
}

/// The type and range of a parameter. Bounds are inclusive.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    /// An integer within the bounds.
    Whole(u64, u64),
    /// A number within the bounds.
    Number(f64, f64),
    /// A name made of letters, digits and dashes.
    Name,
    /// The given keyword, or a number within the bounds.
    WordOr(&'static str, f64, f64),
    /// A range `a..b` within the bounds. A single number `a` means `a..a`.
    Range(f64, f64),
    /// One or more ranges separated by `;`. Each range produces one row of results.
    Ranges(f64, f64),
    /// One or more numbers separated by `;`. Each number produces one row of results.
    Numbers(f64, f64),
    /// Like `Numbers`, but for integers. `a..b` expands to every integer from `a` to `b`.
    Wholes(u64, u64),
}

/// An inclusive range of numbers.
pub(crate) type Bounds = (f64, f64);

/// The parsed value of a parameter.
#[derive(Clone, Debug, PartialEq)]
enum Value {
    Integer(u64),
    Number(f64),
    Keyword(&'static str),
    Name(String),
    Ranges(Vec<Bounds>),
    Numbers(Vec<f64>),
    Integers(Vec<u64>),
}

/// The parameters of an experiment, each with its value.
#[derive(Clone, Debug, PartialEq)]
pub struct Settings(Vec<(&'static str, Value)>);

impl Parameter {
    /// Returns whether `name` is the parameter's declared name or its displayed one.
    fn is_named(&self, name: &str) -> bool {
        same_name(self.name, name) || same_name(parameter_title(self.name), name)
    }

    fn default_value(&self) -> Value {
        self.kind.read(self.default).expect("a default is within its own bounds")
    }
}

impl Kind {
    /// Describes the accepted values.
    pub fn expected(self) -> String {
        match self {
            Kind::Whole(least, most) => format!("a whole number from {least} to {most}"),
            Kind::Number(least, most) => format!("a number from {least} to {most}"),
            Kind::Name => "a name, such as `raft`".to_owned(),
            Kind::WordOr(word, least, most) => {
                format!("`{word}` or a number from {least} to {most}")
            }
            Kind::Range(least, most) => {
                format!("a number or a range `a..b` within {least} to {most}")
            }
            Kind::Ranges(least, most) => {
                format!("ranges `a..b` within {least} to {most}, separated by `;`")
            }
            Kind::Numbers(least, most) => {
                format!("up to {ROWS_MAX} numbers from {least} to {most}, separated by `;`")
            }
            Kind::Wholes(least, most) => format!(
                "up to {ROWS_MAX} whole numbers from {least} to {most}, separated by `;` or as \
                    `a..b`"
            ),
        }
    }

    fn read(self, text: &str) -> Option<Value> {
        match self {
            Kind::Whole(least, most) => parse_integer(text, (least, most)).map(Value::Integer),
            Kind::Name => is_valid_name(text).then(|| Value::Name(text.to_lowercase())),
            Kind::WordOr(word, ..) if text.eq_ignore_ascii_case(word) => Some(Value::Keyword(word)),
            Kind::Number(least, most) | Kind::WordOr(_, least, most) => {
                parse_number(text, (least, most)).map(Value::Number)
            }
            Kind::Range(least, most) => {
                parse_range(text, (least, most)).map(|range| Value::Ranges(vec![range]))
            }
            Kind::Ranges(least, most) => {
                parse_list(text, |item| Some(vec![parse_range(item, (least, most))?]))
                    .map(Value::Ranges)
            }
            Kind::Numbers(least, most) => {
                parse_list(text, |item| Some(vec![parse_number(item, (least, most))?]))
                    .map(Value::Numbers)
            }
            Kind::Wholes(least, most) => {
                parse_list(text, |item| parse_integers(item, (least, most))).map(Value::Integers)
            }
        }
    }
}

fn is_valid_name(text: &str) -> bool {
    (1..=NAME_LENGTH_MAX).contains(&text.len())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
}

/// Parses a list separated by semicolons, in which an item may expand to several values. Returns
/// `None` if an item is invalid or there are too many values.
fn parse_list<T>(text: &str, parse_item: impl Fn(&str) -> Option<Vec<T>>) -> Option<Vec<T>> {
    let mut values = Vec::new();
    for item in text.split(';') {
        values.extend(parse_item(item.trim())?);
    }
    (values.len() <= ROWS_MAX).then_some(values)
}

/// Parses an integer within the bounds. Accepts only digits.
fn parse_integer(text: &str, (least, most): (u64, u64)) -> Option<u64> {
    if !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    text.parse().ok().filter(|integer| (least..=most).contains(integer))
}

/// Parses an integer, or expands a range `a..b`.
fn parse_integers(text: &str, bounds: (u64, u64)) -> Option<Vec<u64>> {
    let (low_text, high_text) = split_range(text);
    let low = parse_integer(low_text, bounds)?;
    let high = parse_integer(high_text, bounds)?;
    (low <= high).then(|| (low..=high).collect())
}

/// Parses a plain decimal number or a percentage within the bounds. Rejects signs, exponents, `inf`
/// and `NaN`.
fn parse_number(text: &str, (least, most): Bounds) -> Option<f64> {
    let (text, divisor) = match text.strip_suffix('%') {
        Some(percent) => (percent.trim_end(), 100.0),
        None => (text, 1.0),
    };
    let is_plain = text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
        && text.starts_with(|first: char| first.is_ascii_digit())
        && text.ends_with(|last: char| last.is_ascii_digit());
    if !is_plain {
        return None;
    }
    let number = text.parse::<f64>().ok()? / divisor;
    (least..=most).contains(&number).then_some(number)
}

/// Splits a range into its ends. A single number is returned as both ends.
fn split_range(text: &str) -> (&str, &str) {
    time::split_range(text).unwrap_or((text, text))
}

fn parse_range(text: &str, bounds: Bounds) -> Option<Bounds> {
    let (low_text, high_text) = split_range(text);
    let low = parse_number(low_text, bounds)?;
    let high = parse_number(high_text, bounds)?;
    (low <= high).then_some((low, high))
}

impl Settings {
    /// Parses settings of the form `name=value`. Unset parameters take their defaults.
    ///
    /// # Errors
    /// Fails if a setting is malformed, unknown, repeated or out of range. The message states what
    /// was expected.
    pub(crate) fn read(
        parameters: &'static [Parameter],
        settings: &[String],
    ) -> Result<Settings, String> {
        let mut values: Vec<_> = parameters
            .iter()
            .map(|parameter| (parameter.name, parameter.default_value()))
            .collect();
        let mut is_set = vec![false; parameters.len()];
        for setting in settings {
            let Some((name, text)) = setting.split_once('=') else {
                return Err(format!("`{setting}` has no value; expected `name=value`"));
            };
            let name = name.trim();
            let text = text.trim();

            let index = parameter_index(parameters, name)?;
            if is_set[index] {
                return Err(format!("`{name}` is set more than once"));
            }
            is_set[index] = true;

            let parameter = &parameters[index];
            let Some(value) = parameter.kind.read(text) else {
                let expected = parameter.kind.expected();
                return Err(format!("{name}: found `{text}`, expected {expected}{}", advice(text)));
            };
            values[index] = (parameter.name, value);
        }
        Ok(Settings(values))
    }

    fn get(&self, name: &str) -> &Value {
        let entry = self.0.iter().find(|(declared, _)| *declared == name);
        let (_, value) = entry.expect("an experiment asks for its own parameters");
        value
    }

    /// Returns the value of an integer parameter.
    pub(crate) fn whole(&self, name: &str) -> u64 {
        match self.get(name) {
            Value::Integer(integer) => *integer,
            _ => unreachable!("`{name}` is declared as a whole number"),
        }
    }

    /// Returns the value of a name parameter.
    pub(crate) fn name(&self, name: &str) -> &str {
        match self.get(name) {
            Value::Name(text) => text,
            _ => unreachable!("`{name}` is declared as a name"),
        }
    }

    /// Returns the value of a numeric parameter, or `None` if it is a `Kind::WordOr` parameter that
    /// is set to its keyword.
    pub(crate) fn number(&self, name: &str) -> Option<f64> {
        match self.get(name) {
            Value::Number(number) => Some(*number),
            Value::Keyword(_) => None,
            _ => unreachable!("`{name}` is declared as a number"),
        }
    }

    /// Returns the value of a `Kind::Number` parameter.
    pub(crate) fn float(&self, name: &str) -> f64 {
        self.number(name).expect("a `Kind::Number` has no keyword")
    }

    /// Returns the value of a `Kind::Number` parameter that is given in milliseconds.
    pub(crate) fn millis(&self, name: &str) -> Span {
        from_millis(self.float(name))
    }

    /// Returns the value of a `Kind::Number` parameter that is given in seconds.
    pub(crate) fn seconds(&self, name: &str) -> Span {
        from_seconds(self.float(name))
    }

    /// Returns the ranges of a range parameter. Never empty.
    pub(crate) fn ranges(&self, name: &str) -> &[Bounds] {
        match self.get(name) {
            Value::Ranges(ranges) => ranges,
            _ => unreachable!("`{name}` is declared as a range"),
        }
    }

    /// Returns the values of a number-list parameter. Never empty.
    pub(crate) fn numbers(&self, name: &str) -> &[f64] {
        match self.get(name) {
            Value::Numbers(numbers) => numbers,
            _ => unreachable!("`{name}` is declared as a list of numbers"),
        }
    }

    /// Returns the values of an integer-list parameter. Never empty.
    pub(crate) fn wholes(&self, name: &str) -> &[u64] {
        match self.get(name) {
            Value::Integers(integers) => integers,
            _ => unreachable!("`{name}` is declared as a list of whole numbers"),
        }
    }

    /// Returns whether a parameter has its default value.
    pub(crate) fn is_default(&self, parameter: &Parameter) -> bool {
        parameter.kind.read(parameter.default).as_ref() == Some(self.get(parameter.name))
    }
}

/// Names a mistake in a number that the parameter's range does not explain.
fn advice(text: &str) -> &'static str {
    if !text.starts_with(|c: char| c.is_ascii_digit()) {
        ""
    } else if text.contains(',') {
        ", without a comma"
    } else if text.ends_with(char::is_alphabetic) {
        ", without a unit"
    } else {
        ""
    }
}

/// Finds a parameter by name. The error lists the valid names.
fn parameter_index(parameters: &[Parameter], name: &str) -> Result<usize, String> {
    if parameters.is_empty() {
        return Err(format!("there is no parameter `{name}`; this experiment has no parameters"));
    }
    parameters.iter().position(|parameter| parameter.is_named(name)).ok_or_else(|| {
        let names = parameters.iter().map(|parameter| parameter_title(parameter.name)).join(", ");
        format!("there is no parameter `{name}`; expected one of {names}")
    })
}

/// Converts milliseconds to a duration, rounded to a microsecond.
pub(crate) fn from_millis(millis: f64) -> Span {
    Span(libm::round(millis * 1e3) as u64)
}

/// Converts seconds to a duration, rounded to a microsecond.
pub(crate) fn from_seconds(seconds: f64) -> Span {
    Span(libm::round(seconds * 1e6) as u64)
}

/// Formats ranges in setting syntax: `150..300`, or `150` if both ends are equal.
pub(crate) fn written(ranges: &[Bounds]) -> String {
    ranges
        .iter()
        .map(|(low, high)| if low < high { format!("{low}..{high}") } else { low.to_string() })
        .join(";")
}

/// Formats a list in setting syntax: `1;2;3`.
fn format_list(numbers: &[impl ToString]) -> String {
    numbers.iter().map(ToString::to_string).join(";")
}

impl Serialize for Settings {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Write a setting that holds a single number as a JSON number, and a list or a true range
        // as a string in setting syntax.
        let mut map = serializer.serialize_map(Some(self.0.len()))?;
        for (name, value) in &self.0 {
            match value {
                Value::Integer(integer) => map.serialize_entry(name, integer)?,
                Value::Number(number) => map.serialize_entry(name, number)?,
                Value::Keyword(word) => map.serialize_entry(name, word)?,
                Value::Name(text) => map.serialize_entry(name, text)?,
                Value::Ranges(ranges) => match ranges[..] {
                    [(low, high)] if low >= high => map.serialize_entry(name, &low)?,
                    _ => map.serialize_entry(name, &written(ranges))?,
                },
                Value::Numbers(numbers) => match numbers[..] {
                    [number] => map.serialize_entry(name, &number)?,
                    _ => map.serialize_entry(name, &format_list(numbers))?,
                },
                Value::Integers(integers) => match integers[..] {
                    [integer] => map.serialize_entry(name, &integer)?,
                    _ => map.serialize_entry(name, &format_list(integers))?,
                },
            }
        }
        map.end()
    }
}

impl std::fmt::Display for Settings {
    /// Formats the settings in input syntax: `servers=5 latency=0.1..0.2`.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        for (index, (name, value)) in self.0.iter().enumerate() {
            let separator = if index == 0 { "" } else { " " };
            write!(f, "{separator}{}=", parameter_title(name))?;
            match value {
                Value::Integer(integer) => write!(f, "{integer}")?,
                Value::Number(number) => write!(f, "{number}")?,
                Value::Keyword(keyword) => f.write_str(keyword)?,
                Value::Name(text) => f.write_str(text)?,
                Value::Ranges(ranges) => f.write_str(&written(ranges))?,
                Value::Numbers(numbers) => f.write_str(&format_list(numbers))?,
                Value::Integers(integers) => f.write_str(&format_list(integers))?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARAMETERS: &[Parameter] = &[
        Parameter { name: "count", about: "", default: "5", kind: Kind::Whole(1, 9) },
        Parameter { name: "wait", about: "", default: "half", kind: Kind::WordOr("half", 1., 9.) },
        Parameter { name: "spread", about: "", default: "0.5", kind: Kind::Range(0.0, 1.0) },
        Parameter { name: "out", about: "", default: "1..2", kind: Kind::Ranges(1.0, 9.0) },
        Parameter { name: "ks", about: "", default: "1", kind: Kind::Wholes(1, 99) },
        Parameter { name: "cuts", about: "", default: "0.5;2", kind: Kind::Numbers(0.1, 9.0) },
    ];

    fn read(settings: &[&str]) -> Result<Settings, String> {
        let settings: Vec<String> = settings.iter().map(|text| (*text).to_owned()).collect();
        Settings::read(PARAMETERS, &settings)
    }

    #[test]
    fn unset_parameters_take_their_defaults() {
        let settings = read(&["count=7", "out=1..2;3..4.5"]).expect("good settings");
        assert_eq!(
            settings.to_string(),
            "count=7 wait=half spread=0.5 out=1..2;3..4.5 ks=1 cuts=0.5;2"
        );
        assert_eq!(settings.ranges("out"), [(1.0, 2.0), (3.0, 4.5)]);
        assert!(settings.is_default(&PARAMETERS[1]) && !settings.is_default(&PARAMETERS[0]));
        let json = serde_json::to_string(&settings).expect("plain data");
        let expected = r#"{"count":7,"wait":"half","spread":0.5,"out":"1..2;3..4.5","ks":1,"#;
        assert_eq!(json, format!(r#"{expected}"cuts":"0.5;2"}}"#));
    }

    #[test]
    fn integer_range_expands_to_every_value() {
        let settings = read(&["ks = 1 .. 3; 7", "cuts=0.5;1.5"]).expect("good settings");
        assert_eq!(settings.wholes("ks"), [1, 2, 3, 7]);
        assert_eq!(settings.numbers("cuts"), [0.5, 1.5]);
    }

    #[test]
    fn a_range_may_have_a_dash_and_percentages() {
        let plain = read(&["spread=0.25..0.5"]).expect("it is valid");
        assert_eq!(read(&["Spread=25%–50 %"]), Ok(plain));
    }

    #[test]
    fn an_experiment_without_parameters_says_so() {
        let error = Settings::read(&[], &["x=1".to_owned()]).expect_err("it is unknown");
        assert_eq!(error, "there is no parameter `x`; this experiment has no parameters");
    }

    #[test]
    fn errors_state_what_was_expected() {
        let many = format!("out={}", vec!["1"; ROWS_MAX + 1].join(";"));
        for (setting, expected) in [
            ("count", "expected `name=value`"),
            ("counts=1", "expected one of count, wait, spread, out, ks, cuts"),
            ("count=", "a whole number from 1 to 9"),
            ("count=0", "a whole number from 1 to 9"),
            ("count=+3", "a whole number from 1 to 9"),
            ("count=99999999999999999999", "a whole number"),
            ("wait=inf", "`half` or a number from 1 to 9"),
            ("wait=NaN", "`half` or a number"),
            ("wait=1e0", "`half` or a number"),
            ("spread=0.5..0.1", "a range `a..b` within 0 to 1"),
            ("spread=0..2", "a range `a..b`"),
            ("spread=0....1", "a range `a..b`"),
            ("out=1..2;", "separated by `;`"),
            (many.as_str(), "separated by `;`"),
            ("WAIT=2,5", "without a comma"),
            ("wait=2ms", "without a unit"),
            ("ks=1.5", "whole numbers from 1 to 99"),
            ("ks=3..1", "or as `a..b`"),
            ("ks=1..33", "up to 32"),
            ("cuts=1..2", "numbers from 0.1 to 9, separated by `;`"),
        ] {
            let error = read(&[setting]).expect_err(setting);
            assert!(error.contains(expected), "{setting}: {error}");
        }
        assert!(read(&["count=1", "count=2"]).expect_err("twice").contains("more than once"));
    }
}
