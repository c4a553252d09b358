//! Virtual time in whole microseconds, with parsing and formatting.
//!
//! The simulator never reads wall-clock time. Only the terminal layer does.

use std::fmt;
use std::ops::{Add, AddAssign, RangeInclusive, Sub};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::lookalikes::to_ascii;

/// A point in virtual time, in microseconds since the start of the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant(pub u64);

/// A duration of virtual time, in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Span(pub u64);

/// A probability in parts per million, from 0 (never) to 1,000,000 (always).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Rate(u32);

impl Instant {
    /// The start of every run.
    pub const ZERO: Instant = Instant(0);

    /// Returns the time elapsed since `earlier`, or zero if `earlier` is later than `self`.
    pub const fn since(self, earlier: Instant) -> Span {
        Span(self.0.saturating_sub(earlier.0))
    }

    /// Returns the time `span` earlier, or the start of the run if that is later.
    pub const fn saturating_sub(self, span: Span) -> Instant {
        Instant(self.0.saturating_sub(span.0))
    }
}

impl Span {
    pub const ZERO: Span = Span(0);

    /// Creates a duration of `n` microseconds.
    pub const fn micros(n: u64) -> Span {
        Span(n)
    }

    /// Creates a duration of `n` milliseconds.
    pub const fn millis(n: u64) -> Span {
        Span(n * 1_000)
    }

    /// Creates a duration of `n` seconds.
    pub const fn secs(n: u64) -> Span {
        Span(n * 1_000_000)
    }

    /// Returns the duration in fractional milliseconds.
    pub fn as_millis_f64(self) -> f64 {
        self.0 as f64 / 1_000.0
    }

    /// Parses a duration such as `150ms`, `1.5s`, `500us`, `2m`, `1h`, `15 s`, `2 minutes` or
    /// `1m30s`.
    ///
    /// # Errors
    /// Fails if the text is not a valid duration. The message describes the expected format.
    pub fn parse(text: &str) -> Result<Span, String> {
        let mut unparsed = text.trim();
        let mut total_micros = 0_u64;
        loop {
            let part = parse_part(unparsed).ok_or_else(|| duration_error(text))?;
            total_micros = total_micros.saturating_add(part.micros);
            unparsed = part.remainder.trim_start();
            if unparsed.is_empty() {
                break;
            }
            // `1min 30s` is one duration, but `150ms 300ms` is probably meant as a range.
            let has_space = unparsed.len() < part.remainder.len();
            if has_space && parse_part(unparsed).is_some_and(|next| next.unit >= part.unit) {
                return Err(format!(
                    "`{text}` is two durations; expected one, or `..` between the ends of a range"
                ));
            }
        }
        if total_micros > Span::LONGEST.0 {
            return Err(format!("`{text}` is too long; expected at most {}", Span::LONGEST));
        }
        Ok(Span(total_micros))
    }

    /// The longest duration allowed in a file: 1,000 hours, so that sums never overflow.
    pub const LONGEST: Span = Span(3_600_000_000_000);
}

fn duration_error(text: &str) -> String {
    if split_range(text).is_some() {
        return format!("`{text}` is a range; expected one duration, such as \"150ms\"");
    }
    if text.trim_start().starts_with(|c| to_ascii(c) == '-') {
        return format!("`{text}` is negative; expected a duration such as \"150ms\"");
    }
    let comma_hint = if text.contains(',') { ", with `.` as the decimal separator" } else { "" };
    format!(
        "`{text}` isn't a duration; expected a number and a unit, such as \"150ms\" \
         (us, ms, s, m, h){comma_hint}"
    )
}

/// One number and its unit, such as the `1m` of `1m30s`.
struct Part<'a> {
    micros: u64,
    /// The length of the unit, in microseconds.
    unit: u64,
    /// The text after the unit.
    remainder: &'a str,
}

fn parse_part(text: &str) -> Option<Part<'_>> {
    let number_end = text.find(|c: char| !c.is_ascii_digit() && c != '.')?;
    let number = &text[..number_end];
    let after_number = text[number_end..].trim_start();
    let unit_end = after_number.find(|c: char| !c.is_alphabetic()).unwrap_or(after_number.len());
    let (unit, remainder) = after_number.split_at(unit_end);

    let unit = micros_per_unit(unit)?;
    Some(Part { micros: parse_scaled(number, unit)?, unit, remainder })
}

fn micros_per_unit(unit: &str) -> Option<u64> {
    match unit.to_lowercase().as_str() {
        // The micro sign and the Greek letter mu look alike, so accept both.
        "us" | "\u{b5}s" | "\u{3bc}s" | "microsecond" | "microseconds" => Some(1),
        "ms" | "msec" | "msecs" | "millisecond" | "milliseconds" => Some(1_000),
        "s" | "sec" | "secs" | "second" | "seconds" => Some(1_000_000),
        "m" | "min" | "mins" | "minute" | "minutes" => Some(60_000_000),
        "h" | "hr" | "hrs" | "hour" | "hours" => Some(3_600_000_000),
        _ => None,
    }
}

/// Parses a decimal number such as `1.5`, and multiplies it by `scale` in integer arithmetic.
fn parse_scaled(number: &str, scale: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    if number.is_empty() || fraction.is_empty() {
        return None;
    }

    // The zero of `0.5` may be left out.
    let whole = if whole.is_empty() { 0 } else { whole.parse::<u64>().ok()? };
    let mut total = whole.saturating_mul(scale);
    let mut digit_weight = scale;
    for digit in fraction.chars() {
        digit_weight /= 10;
        total = total.saturating_add(u64::from(digit.to_digit(10)?) * digit_weight);
    }
    Some(total)
}

/// What may separate the ends of a range, besides a dash. Some editors replace `...` with an
/// ellipsis character.
const RANGE_SEPARATORS: [&str; 7] = ["..=", "...", "..", "\u{2026}", " to ", " To ", " TO "];

/// Splits a range of numbers or durations, such as `5..40` or `150–300 ms`, into its two ends.
pub fn split_range(text: &str) -> Option<(&str, &str)> {
    let ends = RANGE_SEPARATORS.iter().find_map(|separator| text.split_once(separator));
    let (low, high) = ends.or_else(|| text.split_once(|c| to_ascii(c) == '-'))?;
    // Neither `-5ms` nor `crash-recovery` is a range.
    let is_number = |end: &str| end.starts_with(|c: char| c.is_ascii_digit() || c == '.');
    Some((low.trim(), high.trim())).filter(|(low, high)| is_number(low) && is_number(high))
}

/// Parses a range of durations such as `150ms..300ms`, with optional spaces. A single duration is a
/// range of one value. A single unit applies to both ends: `150..300ms`.
///
/// # Errors
/// Fails if either end is not a valid duration or the range is reversed.
pub fn parse_range(text: &str) -> Result<RangeInclusive<Span>, String> {
    let Some((low_text, high_text)) = split_range(text) else {
        return Span::parse(text).map(|span| span..=span);
    };

    let high = Span::parse(high_text)?;
    let low_has_unit = low_text.contains(char::is_alphabetic);
    let low = if low_has_unit {
        Span::parse(low_text)?
    } else {
        let unit = high_text.trim_start_matches(|c: char| !c.is_alphabetic());
        Span::parse(&format!("{low_text}{unit}"))?
    };
    if low > high {
        return Err(format!("the range `{text}` is reversed; expected the shorter duration first"));
    }
    Ok(low..=high)
}

impl Rate {
    /// Probability 0.
    pub const NEVER: Rate = Rate(0);
    /// Probability 1.
    pub const ALWAYS: Rate = Rate(1_000_000);

    /// Creates a rate from parts per million, clamped to one million.
    pub const fn ppm(parts: u32) -> Rate {
        if parts > 1_000_000 { Rate::ALWAYS } else { Rate(parts) }
    }

    /// Returns the rate in parts per million.
    pub const fn as_ppm(self) -> u32 {
        self.0
    }

    /// Creates a rate from a fraction between 0 and 1.
    ///
    /// # Errors
    /// Fails if `share` is out of range.
    pub fn from_share(share: f64) -> Result<Rate, String> {
        if (0.0..=1.0).contains(&share) {
            return Ok(Rate(libm::round(share * 1e6) as u32));
        }

        // A value from 2 to 100 is probably a percentage that lacks its `%`, so show how to write
        // that one as a fraction. Otherwise use 5% as the example. That includes values just above
        // 1, which are more likely percentages over 100.
        let example_percent = if (2.0..=100.0).contains(&share) { share } else { 5.0 };
        // Divide by 100, rounding to eight decimals so that no floating-point noise is printed.
        let example_fraction = libm::round(example_percent * 1e6) / 1e8;
        Err(format!(
            "`{share}` isn't a fraction; expected a number from 0.0 to 1.0 (at most 100%), \
             such as {example_fraction} for {example_percent}%"
        ))
    }
}

impl Add<Span> for Instant {
    type Output = Instant;
    fn add(self, span: Span) -> Instant {
        Instant(self.0.saturating_add(span.0))
    }
}

impl AddAssign<Span> for Instant {
    fn add_assign(&mut self, span: Span) {
        *self = *self + span;
    }
}

impl Add for Span {
    type Output = Span;
    fn add(self, other: Span) -> Span {
        Span(self.0.saturating_add(other.0))
    }
}

impl Sub for Span {
    type Output = Span;
    fn sub(self, other: Span) -> Span {
        Span(self.0.saturating_sub(other.0))
    }
}

impl fmt::Display for Instant {
    /// Formats as seconds with millisecond precision: `12.345s`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{}.{:03}s", self.0 / 1_000_000, self.0 / 1_000 % 1_000);
        f.pad(&text)
    }
}

impl fmt::Display for Span {
    /// Formats in the largest unit that divides the duration exactly, as in files: `150ms`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let units = [(3_600_000_000, "h"), (60_000_000, "m"), (1_000_000, "s"), (1_000, "ms")];
        let exact = units.iter().find(|(scale, _)| self.0 > 0 && self.0.is_multiple_of(*scale));
        let (scale, unit) = exact.copied().unwrap_or((1, "us"));
        f.pad(&format!("{}{unit}", self.0 / scale))
    }
}

impl fmt::Display for Rate {
    /// Formats as a percentage: `12.5%`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{}%", f64::from(self.0) / 10_000.0))
    }
}

impl Serialize for Span {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Span {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
        Span::parse(&String::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}

impl Serialize for Instant {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Span(self.0).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Instant {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Instant, D::Error> {
        Span::deserialize(deserializer).map(|span| Instant(span.0))
    }
}

impl Serialize for Rate {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64(f64::from(self.0) / 1e6)
    }
}

impl<'de> Deserialize<'de> for Rate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Rate, D::Error> {
        Rate::from_share(f64::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}

/// A range of durations, serialised as `"150ms..300ms"`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SpanRange(pub RangeInclusive<Span>);

impl SpanRange {
    /// Creates a range from bounds in milliseconds.
    pub const fn millis(low: u64, high: u64) -> SpanRange {
        SpanRange(Span::millis(low)..=Span::millis(high))
    }
}

impl fmt::Display for SpanRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{}..{}", self.0.start(), self.0.end()))
    }
}

impl Serialize for SpanRange {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for SpanRange {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<SpanRange, D::Error> {
        parse_range(&String::deserialize(deserializer)?).map(SpanRange).map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_round_trip() {
        for (text, micros) in
            [("500us", 500), ("1.5s", 1_500_000), ("150ms", 150_000), ("2m", 120_000_000)]
        {
            let span = Span::parse(text).expect("a span");
            assert_eq!(span.0, micros);
            assert_eq!(Span::parse(&span.to_string()), Ok(span));
        }
        for wrong in ["", "5", "ms", "1.ms", "1..2ms", "-1ms", "99999999h", "1e3s", "1s 5"] {
            assert!(Span::parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn spans_parse_in_informal_notations() {
        for (text, micros) in [
            ("15 s", 15_000_000),
            (" 15\u{a0}s ", 15_000_000),
            ("1m30s", 90_000_000),
            ("1 min 30 sec", 90_000_000),
            ("2 Hours", 7_200_000_000),
            ("5\u{b5}s", 5),
            ("5 \u{3bc}s", 5),
        ] {
            assert_eq!(Span::parse(text), Ok(Span(micros)), "{text}");
        }
        let error = Span::parse("1,5s").expect_err("1.5s, or 15s, or 1500ms");
        assert!(error.ends_with("as the decimal separator"), "{error}");
    }

    #[test]
    fn ranges_run_forwards() {
        assert_eq!(parse_range("1ms..2ms"), Ok(Span::millis(1)..=Span::millis(2)));
        for text in
            ["150ms .. 300ms", "150..300ms", "150ms..=300ms", "150 ms\u{2026}300 ms", "150-300ms"]
        {
            assert_eq!(parse_range(text), Ok(Span::millis(150)..=Span::millis(300)), "{text}");
        }
        for wrong in ["2ms..1ms", "..1ms", "1ms..", "1ms..2ms..3ms", "-1ms", "1..2"] {
            assert!(parse_range(wrong).is_err(), "{wrong}");
        }
    }
}
