//! Layout rules that screens and reports share: the characters of a bar chart, and where a line
//! must not break.

/// A bar of each height, in eighths of a cell.
pub const LEVELS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// Returns the cells of a bar that is `eighths` high, from the bottom up.
pub fn bar(eighths: usize) -> impl Iterator<Item = char> {
    (0..eighths.div_ceil(8)).map(move |row| LEVELS[(eighths - row * 8).min(8)])
}

/// Returns one cell of a bar, counted from the bottom. A bar of no height is a line, to tell a
/// value of zero from a missing one.
pub fn bar_cell(eighths: usize, row: usize) -> char {
    bar(eighths).nth(row).unwrap_or(if row == 0 { '_' } else { ' ' })
}

/// Returns whether a word is a unit, which stays on the line of its number.
pub fn is_unit(word: &str) -> bool {
    matches!(word.trim_end_matches(['.', ',', ':', ';', '?', ')']), "us" | "ms" | "s" | "%")
}
