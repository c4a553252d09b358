//! The characters that word processors and keyboards put in place of plain ones.

/// The distance from an ASCII character to its full-width form, such as from `!` to U+FF01.
const FULL_WIDTH_OFFSET: u32 = 0xfee0;

/// Returns whether a character is treated as whitespace. This includes invisible characters that
/// are often pasted from web pages: joiners, directional marks and byte order marks.
pub fn is_blank(c: char) -> bool {
    let is_invisible = matches!(
        c,
        '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{feff}'
    );
    c.is_whitespace() || is_invisible
}

/// Maps a lookalike character to ASCII: dashes to `-`, and the full-width forms that Chinese and
/// Japanese keyboards produce to their ASCII equivalents.
pub fn to_ascii(c: char) -> char {
    match c {
        '\u{2010}'..='\u{2015}' | '\u{2212}' => '-',
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(c) - FULL_WIDTH_OFFSET).unwrap_or(c),
        _ => c,
    }
}
