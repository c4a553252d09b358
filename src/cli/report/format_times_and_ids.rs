//! The report's notation for times and request ids.
//!
//! Findings share their text with traces and JSON, which write `1.034s` and `c1#100000003`. The
//! report prints these as `1.034 s` and `c1#s3`.

use faultlab_sim::Instant;
use faultlab_sim::event_and_timer_text::shorten_surge_ids;

/// Converts the times and request ids in a text to the report's notation.
pub(crate) fn reformat_times_and_ids(text: &str) -> String {
    let text = shorten_surge_ids(text.into());
    let mut reformatted = String::new();
    for piece in text.split_inclusive(is_word_boundary) {
        let word = piece.trim_end_matches(|c: char| !c.is_ascii_alphanumeric());
        let punctuation = &piece[word.len()..];
        reformatted.push_str(reformat_time(word).as_deref().unwrap_or(word));
        reformatted.push_str(punctuation);
    }
    reformatted
}

/// Formats a time in the report's notation.
pub(crate) fn format_time(at: Instant) -> String {
    reformat_times_and_ids(&at.to_string())
}

fn is_word_boundary(c: char) -> bool {
    !c.is_ascii_alphanumeric() && !matches!(c, '.' | '#')
}

/// Turns `1.034s` into `1.034 s`. Returns `None` for a word of any other form.
fn reformat_time(word: &str) -> Option<String> {
    let (seconds, millis) = word.strip_suffix('s')?.split_once('.')?;
    let is_number = |digits: &str| digits.parse::<u64>().is_ok();
    let is_time = is_number(seconds) && is_number(millis) && millis.len() == 3;
    is_time.then(|| format!("{seconds}.{millis} s"))
}
