//! The ways in which people type a sentence, reduced to one.

use crate::sim::lookalikes::{is_blank, to_ascii};

pub(crate) const ARROW: &str = "->";

/// Removes the punctuation that ends a sentence in prose.
pub(crate) fn without_full_stop(text: &str) -> &str {
    text.trim_end_matches(|c| is_blank(c) || matches!(to_ascii(c), '.' | '!' | ';' | ',' | '。'))
}

/// Splits a sentence into words, which keep their case. Any kind of arrow is the word `ARROW`.
pub(crate) fn words(text: &str) -> Vec<String> {
    let mut plain = String::new();
    for c in without_full_stop(text).chars().map(to_ascii) {
        let shaft = plain.trim_end_matches(['-', '=', ' ']).len();
        let is_arrow = match c {
            '→' | '⟶' | '⇒' | '⟹' | '⇨' | '➔' | '➜' | '➝' | '➞' | '\u{27a1}' | '⭢' => {
                true
            }
            '>' => plain[shaft..].contains(['-', '=']),
            _ => false,
        };
        if is_arrow {
            plain.truncate(shaft);
            plain.extend([" ", ARROW, " "]);
        } else {
            // Phones add a variation selector to an arrow.
            plain.push(if is_blank(c) || c == '\u{fe0f}' { ' ' } else { c });
        }
    }
    plain.split_whitespace().map(str::to_owned).collect()
}
