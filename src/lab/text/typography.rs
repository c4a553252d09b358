//! The small rules of layout that screens and reports share.

/// A bar of each height, in eighths of a cell.
pub(crate) const LEVELS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// Capitalises a text, unless it begins with a name such as `n1`.
pub(crate) fn capitalised(text: &str) -> String {
    let is_name = text.split(' ').next().is_some_and(|word| word.contains(char::is_numeric));
    let mut letters = text.chars();
    match letters.next() {
        Some(first) if !is_name => first.to_uppercase().chain(letters).collect(),
        _ => text.to_owned(),
    }
}

/// Returns whether a word is a unit, which stays on the line of its number.
pub(crate) fn is_unit(word: &str) -> bool {
    matches!(word.trim_end_matches(['.', ',', ':', ';', '?', ')']), "us" | "ms" | "s" | "%")
}
