//! Reads the nodes, requests, numbers and times that a sentence mentions.

use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::{Address, Instant};

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| c.is_whitespace() || "():;'".contains(c));
    words.map(|word| word.trim_end_matches([',', '.']))
}

pub fn nodes_in(text: &str) -> Vec<Address> {
    words(text).filter_map(|word| word.strip_prefix('n')?.parse().ok().map(Address::Node)).collect()
}

pub(super) fn requests_in(text: &str) -> Vec<Request> {
    let request = |word: &str| {
        let (client, serial) = word.split_once('#')?;
        Some((client.parse().ok()?, serial.split('.').next()?.parse().ok()?))
    };
    words(text).filter_map(request).collect()
}

fn word_after<'a>(text: &'a str, phrase: &str) -> Option<&'a str> {
    words(text.split_once(phrase)?.1).next()
}

/// Returns the number that directly follows `phrase`.
pub(in crate::causes) fn number_after(text: &str, phrase: &str) -> Option<u64> {
    word_after(text, phrase)?.replace(',', "").parse().ok()
}

/// Returns the time that directly follows `phrase`. It is printed in whole milliseconds.
pub(super) fn time_after(text: &str, phrase: &str) -> Option<Instant> {
    let millis: u64 =
        word_after(text, phrase)?.trim_end_matches('s').replace('.', "").parse().ok()?;
    Some(Instant(millis * 1_000))
}
