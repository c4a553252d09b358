//! The informal spellings of numbers, latencies and targets, and the reasons to refuse one.
//!
//! A setting that is typed after `--set` or `:` is written into the scenario's text, so these rules
//! apply there as they do in a file.

use faultlab_sim::time::split_range;
use faultlab_sim::{Address, lookalikes};
use itertools::Itertools;
use ron::Error;

use super::translate_ron_errors::Wording;

/// Returns whether a text begins like a number: `5 ms`, `-1`, `.5`.
pub(super) fn is_quantity(text: &str) -> bool {
    let is_sign = |c: char| matches!(lookalikes::to_ascii(c), '-' | '+' | '.' | ' ');
    text.trim_start_matches(is_sign).starts_with(|c: char| c.is_ascii_digit())
}

/// Returns whether the text after a comma belongs to the value before it, as in `0,5` and `n1, n2`.
/// No field or setting has a name of this kind.
pub(crate) fn continues_value(text: &str) -> bool {
    is_quantity(text) || addresses(text).is_some()
}

/// Splits a list of addresses, such as `n1 n2`, `n1, n2` or `node 3`.
pub(super) fn addresses(text: &str) -> Option<Vec<&str>> {
    let is_address = |text: &str| text.parse::<Address>().is_ok();
    let mut names = Vec::new();
    for part in text.split(',').map(str::trim) {
        if is_address(part) {
            names.push(part);
        } else {
            names.extend(part.split_whitespace());
        }
    }
    (!names.is_empty() && names.iter().all(|name| is_address(name))).then_some(names)
}

/// Writes a value of the enum `owner` in full, if it lacks the name of its variant: `n1 n2` is
/// `Nodes`, `50ms` is `Fixed`, and `1ms-10ms` is `Uniform`.
pub(super) fn with_variant(text: &str, owner: &str) -> Option<String> {
    match owner {
        "Target" => match addresses(text)?.as_slice() {
            [node] => Some(format!("Node({node:?})")),
            nodes => Some(format!("Nodes({nodes:?})")),
        },
        "LatencySpec" if split_range(text).is_some() => Some(format!("Uniform({text:?})")),
        "LatencySpec" | "Detector" if is_quantity(text) => Some(format!("Fixed({text:?})")),
        _ => None,
    }
}

/// Reads a number in any of RON's notations, or a percentage as a fraction.
pub fn number(text: &str) -> Option<f64> {
    let text = with_ascii(text);
    if let Some(percent) = text.strip_suffix('%') {
        return Some(percent.trim_end().parse::<f64>().ok()? / 100.0);
    }
    match integer(&text) {
        Some(integer) => Some(integer as f64),
        None => ron::from_str(&text).ok(),
    }
}

/// Reads a whole number without loss of precision: `0x1f`, `0o17`, `0b11`, `1_000` or `3u8`.
pub(super) fn integer(text: &str) -> Option<i128> {
    let text: &str = &with_ascii(text);
    let untyped = match text.split_once(['u', 'i']) {
        Some((digits, "8" | "16" | "32" | "64" | "128")) => digits,
        _ => text,
    };
    let signed = ron::from_str::<i64>(untyped).map(i128::from);
    signed.or_else(|_| ron::from_str::<u64>(untyped).map(i128::from)).ok()
}

fn with_ascii(text: &str) -> String {
    text.trim().chars().map(lookalikes::to_ascii).collect()
}

/// Says why a text that begins like a number was refused, if `error` does not name the real cause.
pub(super) fn refusal(text: &str, error: &Error) -> Option<Wording> {
    if !is_quantity(text) {
        return None;
    }
    let noun = match error {
        Error::ExpectedInteger => "whole number",
        Error::ExpectedFloat => "number",
        // A duration or a request rate explains itself, but does not see what a comma might mean.
        Error::Message(_) => return comma_refusal(text, true),
        _ => return None,
    };
    if text.contains(',') {
        return comma_refusal(text, *error == Error::ExpectedFloat);
    }
    if split_range(text).is_some() {
        return Some(Wording::new(format!("`{text}` is a range"), format!("one {noun}")));
    }

    let without = if text.ends_with(char::is_alphabetic) {
        " without a unit"
    } else if text.contains(char::is_whitespace) && !text.ends_with('%') {
        " without spaces"
    } else if text.contains('.') && *error == Error::ExpectedInteger {
        // Even `1.000` is refused, because it may mean a thousand.
        " without a decimal point"
    } else {
        ""
    };
    Some(Wording::new(format!("`{text}` isn't a {noun}"), format!("a {noun}{without}")))
}

/// Describes a value with a comma, which may be a decimal comma (`0,5`), a thousands separator
/// (`1,000`) or a list (`5, 10`). None is accepted, because `1,500` could be any of the three.
pub(super) fn comma_refusal(text: &str, can_be_fraction: bool) -> Option<Wording> {
    if !text.contains(',') {
        return None;
    }
    let mut meanings = Vec::new();
    if has_thousands_separators(text) {
        meanings.push(format!("`{}`", text.replace(',', "")));
    }
    if can_be_fraction && has_decimal_commas(text) {
        meanings.push(format!("`{}`, with a decimal point", text.replace(',', ".")));
    }

    if meanings.is_empty() {
        let expected = if can_be_fraction { "one value" } else { "one whole number" };
        return Some(Wording::new(format!("`{text}` contains a comma"), expected));
    }
    Some(Wording::new(format!("the number `{text}` contains a comma"), meanings.join(", or ")))
}

/// Lists the numbers in a text that have a comma, each as the groups of digits between its commas.
fn digit_groups(text: &str) -> impl Iterator<Item = Vec<&str>> {
    let numbers = text.split(|c: char| !c.is_ascii_digit() && c != ',');
    numbers.filter(|number| number.contains(',')).map(|number| number.split(',').collect_vec())
}

fn has_thousands_separators(text: &str) -> bool {
    digit_groups(text).all(|groups| {
        let has_valid_start = (1..=3).contains(&groups[0].len()) && !groups[0].starts_with('0');
        has_valid_start && groups[1..].iter().all(|group| group.len() == 3)
    })
}

fn has_decimal_commas(text: &str) -> bool {
    // In `0.1,0.2`, the comma separates two numbers.
    let has_decimal_point = text.replace("..", "").contains('.');
    let has_two_groups = |groups: Vec<&str>| groups.len() == 2 && !groups.contains(&"");
    !has_decimal_point && digit_groups(text).all(has_two_groups)
}
