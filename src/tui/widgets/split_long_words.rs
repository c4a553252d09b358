//! Finds where text without spaces can be broken into rows.
//!
//! Non-goals: the full Unicode line breaking algorithm, which also breaks after hyphens and slashes
//! and so would split names such as `crash-recovery`.

use unicode_segmentation::UnicodeSegmentation;
use unicode_width::UnicodeWidthStr;

/// Opening brackets and quotes, which must not be separated from the text that follows them.
const OPENING_PUNCTUATION: &str = "([{<“‘«（［｛〈《「『【〔";
/// The preferred places to break a URL, a path or an identifier are after these characters.
const SEPARATORS: [char; 7] = [' ', '/', '\\', '-', '_', '&', '?'];

/// Splits a word into fragments that may go on different rows. Chinese, Japanese and Korean text is
/// split between characters. Other text is split only if it is wider than `width`.
pub(crate) fn fragments(word: &str, width: usize) -> Vec<&str> {
    let fits = |part: &str| width == 0 || part.width() <= width;
    if word.is_ascii() && fits(word) {
        return vec![word];
    }

    let mut fragments = Vec::new();
    let mut start = 0;
    for end in wide_breaks(word).chain([word.len()]) {
        let whole = &word[start..end];
        start = end;
        if fits(whole) {
            fragments.push(whole);
            continue;
        }
        for part in whole.split_inclusive(SEPARATORS) {
            if fits(part) {
                fragments.push(part);
            } else {
                fragments.extend(part.graphemes(true));
            }
        }
    }
    fragments
}

/// Returns the byte offsets next to double-width characters at which a row may end. Punctuation
/// stays with the text that it belongs to.
pub(super) fn wide_breaks(text: &str) -> impl Iterator<Item = usize> {
    let pairs = text.graphemes(true).zip(text.grapheme_indices(true).skip(1));
    pairs.filter_map(|(before, (offset, after))| is_wide_break(before, after).then_some(offset))
}

fn is_wide_break(before: &str, after: &str) -> bool {
    let is_wide = before.width() > 1 || after.width() > 1;
    if !is_wide {
        return false;
    }
    let may_end_row = before != " " && !OPENING_PUNCTUATION.contains(before);
    let may_start_row =
        after.starts_with(char::is_alphanumeric) || OPENING_PUNCTUATION.contains(after);
    may_end_row && may_start_row
}
