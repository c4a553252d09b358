//! Normalises the text of a script command before it is parsed: arrows, spaces and final
//! punctuation.

use crate::lookalikes::{is_blank, to_ascii};

pub const ARROW: &str = "->";
const UNICODE_ARROWS: [char; 11] = ['→', '⟶', '⇒', '⟹', '⇨', '➔', '➜', '➝', '➞', '\u{27a1}', '⭢'];
/// An invisible character that phones add after an arrow.
const VARIATION_SELECTOR: char = '\u{fe0f}';

/// Removes the punctuation that ends a sentence in prose.
pub fn without_full_stop(text: &str) -> &str {
    text.trim_end_matches(|c| is_blank(c) || matches!(to_ascii(c), '.' | '!' | ';' | ',' | '。'))
}

/// Splits a sentence into words, which keep their case. Any kind of arrow is the word `ARROW`.
pub fn words(text: &str) -> Vec<String> {
    let mut normalised = String::new();
    for c in without_full_stop(text).chars().map(to_ascii) {
        // In a typed arrow such as `-->` or `= >`, the shaft is the part before the `>`. It has
        // already been copied to `normalised`, so remove it again when the arrow's head arrives.
        let shaft_start = normalised.trim_end_matches(['-', '=', ' ']).len();
        let ends_typed_arrow = c == '>' && normalised[shaft_start..].contains(['-', '=']);

        if ends_typed_arrow || UNICODE_ARROWS.contains(&c) {
            normalised.truncate(shaft_start);
            normalised.extend([" ", ARROW, " "]);
        } else if is_blank(c) || c == VARIATION_SELECTOR {
            normalised.push(' ');
        } else {
            normalised.push(c);
        }
    }
    normalised.split_whitespace().map(str::to_owned).collect()
}
