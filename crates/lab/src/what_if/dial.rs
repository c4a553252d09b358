//! Makes a numeric setting smaller or larger, one round value at a time.
//!
//! A *comparison* reruns a scenario with changed settings, such as `election_timeout = 200ms`. Its
//! [`Dial`] is the setting that the user can step through: 100ms, 200ms, 500ms and so on. Values
//! that the scenario rejects are skipped, unless changing a related duration, the *partner*, makes
//! them valid.

use faultlab_sim::Span;
use faultlab_sim::lookalikes::to_ascii;
use faultlab_sim::time::{parse_range, split_range};

use super::settings::Settings;
use crate::parse::source_map::is_quote;
use crate::parse::spellings;
use crate::scenario::overrides;

/// The round values of a count, a share or a factor. A setting refuses those that it cannot take.
const NUMBERS: [f64; 39] = [
    0.0, 0.01, 0.02, 0.05, 0.1, 0.2, 0.3, 0.5, 0.7, 0.9, 1.0, 2.0, 3.0, 4.0, 5.0, 6.0, 7.0, 8.0,
    9.0, 10.0, 12.0, 15.0, 20.0, 30.0, 50.0, 100.0, 200.0, 500.0, 1e3, 2e3, 5e3, 1e4, 2e4, 5e4,
    1e5, 2e5, 5e5, 1e6, 2e6,
];
/// The round durations, in milliseconds.
const MILLIS: [u64; 22] = [
    0, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 30_000, 60_000,
    120_000, 300_000, 600_000, 1_800_000, 3_600_000,
];
/// How many refused values in a row are skipped. That gets a count from 1 past the fractions to 0.
const REFUSALS_MAX: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    Smaller,
    Larger,
}

/// The number that a comparison changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dial {
    path: String,
    value: String,
    /// The comparison's other settings. `partner` replaces any of them that has the same path.
    fixed: Vec<String>,
    /// The setting of another duration, if that has to change too for the value to be valid.
    pub partner: Option<String>,
}

impl Dial {
    /// Takes the first of the comma-separated settings that has a number.
    pub fn of(text: &str) -> Option<Dial> {
        let mut fixed: Vec<String> =
            overrides::settings(text).map(|setting| setting.trim().to_owned()).collect();
        let index = fixed.iter().position(|setting| is_numeric(setting))?;
        let setting = fixed.remove(index);
        let (path, value) = overrides::parts(&setting).ok()?;
        Some(Dial { path: path.to_owned(), value: value.to_owned(), fixed, partner: None })
    }

    /// Returns the setting itself, without the others.
    pub fn setting(&self) -> String {
        format!("{} = {}", self.path, self.value)
    }

    /// Returns all the settings, as `--set` takes them.
    pub fn text(&self) -> String {
        let partner_path = self.partner.as_deref().map(path_of);
        let others = self.fixed.iter().filter(|fixed| Some(path_of(fixed)) != partner_path);
        let mut all = vec![self.setting()];
        all.extend(others.cloned());
        all.extend(self.partner.clone());
        all.join(", ")
    }

    /// Returns the dial at the next valid value in `direction`. Skips the value that the original
    /// run has, since there would be nothing to compare. If a duration is invalid, one of the
    /// settings named in `partners` may move with it, as a heartbeat does with a timeout.
    pub fn turned(
        &self,
        direction: Direction,
        settings: &Settings,
        partners: &[&str],
    ) -> Option<Dial> {
        let original = settings.find(&self.path).and_then(|setting| Value::read(&setting.value));
        let mut candidates = Value::read(&self.value)?.steps(direction);
        candidates.retain(|value| Some(value) != original.as_ref());

        for value in candidates.iter().take(REFUSALS_MAX) {
            let dial = Dial { value: value.text(), partner: None, ..self.clone() };
            if settings.check(&dial.text()).is_ok() {
                return Some(dial);
            }
            if let Value::Duration { .. } = value
                && let Some(dial) = dial.with_partner(settings, partners)
            {
                return Some(dial);
            }
        }
        None
    }

    /// Finds the least change to one of the `partners` that makes this value valid.
    fn with_partner(&self, settings: &Settings, partners: &[&str]) -> Option<Dial> {
        let original = settings.find(&self.path)?;
        // Move the partner the same way as this value has moved from the original run's.
        let direction = match (Value::read(&self.value)?, Value::read(&original.value)?) {
            (Value::Duration { least: new, .. }, Value::Duration { least: old, .. })
                if new < old =>
            {
                Direction::Smaller
            }
            _ => Direction::Larger,
        };

        let others = partners.iter().filter(|name| **name != original.name);
        for partner in others.filter_map(|name| settings.named(name)) {
            let Some(value @ Value::Duration { .. }) = Value::read(&partner.value) else {
                continue;
            };
            for step in value.steps(direction) {
                let setting = format!("{} = {}", partner.name, step.text());
                let dial = Dial { partner: Some(setting), ..self.clone() };
                if settings.check(&dial.text()).is_ok() {
                    return Some(dial);
                }
            }
        }
        None
    }
}

fn is_numeric(setting: &str) -> bool {
    overrides::parts(setting).is_ok_and(|(_, value)| Value::read(value).is_some())
}

fn path_of(setting: &str) -> &str {
    overrides::parts(setting).map_or(setting, |(path, _)| path)
}

#[derive(Clone, Debug, PartialEq)]
enum Value {
    /// A plain number, or one with a unit such as `/s`. A percentage is kept as a fraction.
    Number { amount: f64, unit: String },
    /// A duration, or the range from `least` to `most`. A clock's jump may have a sign, which
    /// stepping does not change.
    Duration { sign: String, least: Span, most: Option<Span> },
}

impl Value {
    /// Parses a value such as `5%`, `3`, `100/s`, `-200ms` or `150ms..300ms`.
    fn read(text: &str) -> Option<Value> {
        let text = text.trim_matches(is_quote);
        let (amount, per_time) = text.split_at(text.find('/').unwrap_or(text.len()));
        if let Some(amount) = spellings::number(amount) {
            let unit = if text.ends_with('%') { "%" } else { per_time };
            return amount.is_finite().then(|| Value::Number { amount, unit: unit.to_owned() });
        }

        let unsigned = text.trim_start_matches(|c| matches!(to_ascii(c), '-' | '+'));
        let sign = text[..text.len() - unsigned.len()].to_owned();
        let (least, most) = parse_range(unsigned).ok()?.into_inner();
        Some(Value::Duration { sign, least, most: split_range(unsigned).map(|_| most) })
    }

    fn text(&self) -> String {
        match self {
            Value::Number { amount, unit } if unit == "%" => format!("{:.0}%", amount * 100.0),
            Value::Number { amount, unit } => format!("{amount}{unit}"),
            Value::Duration { sign, least, most: None } => format!("{sign}{least}"),
            Value::Duration { least, most: Some(most), .. } => format!("{least}..{most}"),
        }
    }

    /// Lists the round values in a direction, the nearest first.
    fn steps(&self, direction: Direction) -> Vec<Value> {
        match self {
            Value::Number { amount, unit } => number_steps(*amount, unit, direction),
            Value::Duration { sign, least, most } => duration_steps(sign, *least, *most, direction),
        }
    }
}

fn number_steps(amount: f64, unit: &str, direction: Direction) -> Vec<Value> {
    let sign = if amount < 0.0 { -1.0 } else { 1.0 };
    let steps = beyond(&NUMBERS, amount.abs(), direction).into_iter();
    // Adding zero turns a negative zero into a plain one.
    steps.map(|step| Value::Number { amount: sign * step + 0.0, unit: unit.to_owned() }).collect()
}

fn duration_steps(sign: &str, least: Span, most: Option<Span>, direction: Direction) -> Vec<Value> {
    // A range keeps its proportions. Its start takes the round values, or its end if it starts at
    // zero.
    let base = match most {
        Some(most) if least == Span::ZERO => most,
        _ => least,
    };
    let mut values = Vec::new();
    for step in beyond(&MILLIS.map(Span::millis), base, direction) {
        values.push(Value::Duration {
            sign: sign.to_owned(),
            least: if most.is_some() { scaled(least, step, base) } else { step },
            most: most.map(|most| scaled(most, step, base)),
        });
    }
    values
}

/// Lists the steps past `current`, the nearest first.
fn beyond<T: Copy + PartialOrd>(steps: &[T], current: T, direction: Direction) -> Vec<T> {
    let steps = steps.iter().copied();
    match direction {
        Direction::Smaller => steps.rev().filter(|step| *step < current).collect(),
        Direction::Larger => steps.filter(|step| *step > current).collect(),
    }
}

/// Multiplies a duration by `to / from`, and rounds it up to whole milliseconds.
fn scaled(span: Span, to: Span, from: Span) -> Span {
    if from == Span::ZERO {
        return to;
    }
    let micros = u128::from(span.0) * u128::from(to.0) / u128::from(from.0);
    Span(u64::try_from(micros.div_ceil(1_000) * 1_000).unwrap_or(u64::MAX))
}
