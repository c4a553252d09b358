//! Block letters, for text that must be legible from a distance.
//!
//! Each letter is a bitmap, and one cell holds two vertically stacked pixels. The small font is
//! five pixels high and takes three rows. The tall font is seven pixels high, has strokes two cells
//! wide and takes four rows. The spare half row is at the top, so that letters do not touch the
//! line above.

/// A font: each character with its pixel rows, separated by `/`.
type Font = [(char, &'static str); 37];

/// The size of block letters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Size {
    /// Three rows high.
    Small,
    /// Four rows high.
    Tall,
    /// Eight rows high: the tall font, with each pixel one cell high and two wide.
    Huge,
}

#[rustfmt::skip]
static SMALL: Font = [
    ('A', ".XX./X..X/XXXX/X..X/X..X"),
    ('B', "XXX./X..X/XXX./X..X/XXX."),
    ('C', ".XXX/X.../X.../X.../.XXX"),
    ('D', "XXX./X..X/X..X/X..X/XXX."),
    ('E', "XXXX/X.../XXX./X.../XXXX"),
    ('F', "XXXX/X.../XXX./X.../X..."),
    ('G', ".XXX/X.../X.XX/X..X/.XXX"),
    ('H', "X..X/X..X/XXXX/X..X/X..X"),
    ('I', "X/X/X/X/X"),
    ('J', "..XX/...X/...X/X..X/.XX."),
    ('K', "X..X/X.X./XX../X.X./X..X"),
    ('L', "X.../X.../X.../X.../XXXX"),
    ('M', "X...X/XX.XX/X.X.X/X...X/X...X"),
    ('N', "X..X/XX.X/X.XX/X..X/X..X"),
    ('O', ".XX./X..X/X..X/X..X/.XX."),
    ('P', "XXX./X..X/XXX./X.../X..."),
    ('Q', ".XX./X..X/X..X/X.XX/.XXX"),
    ('R', "XXX./X..X/XXX./X.X./X..X"),
    ('S', ".XXX/X.../.XX./...X/XXX."),
    ('T', "XXXXX/..X../..X../..X../..X.."),
    ('U', "X..X/X..X/X..X/X..X/.XX."),
    ('V', "X...X/X...X/.X.X./.X.X./..X.."),
    ('W', "X...X/X...X/X.X.X/XX.XX/X...X"),
    ('X', "X..X/X..X/.XX./X..X/X..X"),
    ('Y', "X...X/.X.X./..X../..X../..X.."),
    ('Z', "XXXX/...X/.XX./X.../XXXX"),
    ('0', ".XX./X..X/X..X/X..X/.XX."),
    ('1', ".X./XX./.X./.X./XXX"),
    ('2', "XXX./...X/.XX./X.../XXXX"),
    ('3', "XXX./...X/.XX./...X/XXX."),
    ('4', "X..X/X..X/XXXX/...X/...X"),
    ('5', "XXXX/X.../XXX./...X/XXX."),
    ('6', ".XX./X.../XXX./X..X/.XX."),
    ('7', "XXXX/...X/..X./.X../.X.."),
    ('8', ".XX./X..X/.XX./X..X/.XX."),
    ('9', ".XX./X..X/.XXX/...X/.XX."),
    ('%', "XX..X/XX.X./..X../.X.XX/X..XX"),
];

#[rustfmt::skip]
static TALL: Font = [
    ('A', ".XXX./XX.XX/XX.XX/XXXXX/XX.XX/XX.XX/XX.XX"),
    ('B', "XXXX./XX.XX/XX.XX/XXXX./XX.XX/XX.XX/XXXX."),
    ('C', ".XXXX/XX.../XX.../XX.../XX.../XX.../.XXXX"),
    ('D', "XXXX./XX.XX/XX.XX/XX.XX/XX.XX/XX.XX/XXXX."),
    ('E', "XXXXX/XX.../XX.../XXXX./XX.../XX.../XXXXX"),
    ('F', "XXXXX/XX.../XX.../XXXX./XX.../XX.../XX..."),
    ('G', ".XXXX/XX.../XX.../XX.XX/XX.XX/XX.XX/.XXXX"),
    ('H', "XX.XX/XX.XX/XX.XX/XXXXX/XX.XX/XX.XX/XX.XX"),
    ('I', "XX/XX/XX/XX/XX/XX/XX"),
    ('J', "...XX/...XX/...XX/...XX/XX.XX/XX.XX/.XXX."),
    ('K', "XX.XX/XX.XX/XX.X./XXX../XX.X./XX.XX/XX.XX"),
    ('L', "XX.../XX.../XX.../XX.../XX.../XX.../XXXXX"),
    ('M', "XX...XX/XXX.XXX/XXXXXXX/XX.X.XX/XX...XX/XX...XX/XX...XX"),
    ('N', "XX..XX/XXX.XX/XXX.XX/XXXXXX/XX.XXX/XX.XXX/XX..XX"),
    ('O', ".XXX./XX.XX/XX.XX/XX.XX/XX.XX/XX.XX/.XXX."),
    ('P', "XXXX./XX.XX/XX.XX/XXXX./XX.../XX.../XX..."),
    ('Q', ".XXX./XX.XX/XX.XX/XX.XX/XX.XX/XXXX./.XX.X"),
    ('R', "XXXX./XX.XX/XX.XX/XXXX./XX.X./XX.XX/XX.XX"),
    ('S', ".XXXX/XX.../XX.../.XXX./...XX/...XX/XXXX."),
    ('T', "XXXXXX/..XX../..XX../..XX../..XX../..XX../..XX.."),
    ('U', "XX.XX/XX.XX/XX.XX/XX.XX/XX.XX/XX.XX/.XXX."),
    ('V', "XX.XX/XX.XX/XX.XX/XX.XX/XX.XX/.XXX./..X.."),
    ('W', "XX...XX/XX...XX/XX...XX/XX.X.XX/XXXXXXX/XXX.XXX/XX...XX"),
    ('X', "XX.XX/XX.XX/.XXX./..X../.XXX./XX.XX/XX.XX"),
    ('Y', "XX..XX/XX..XX/.XXXX./..XX../..XX../..XX../..XX.."),
    ('Z', "XXXXX/...XX/..XX./.XX../XX.../XX.../XXXXX"),
    ('0', ".XXX./XX.XX/XX.XX/XX.XX/XX.XX/XX.XX/.XXX."),
    ('1', ".XX./XXX./.XX./.XX./.XX./.XX./XXXX"),
    ('2', "XXXX./...XX/...XX/.XXX./XX.../XX.../XXXXX"),
    ('3', "XXXX./...XX/...XX/.XXX./...XX/...XX/XXXX."),
    ('4', "XX.XX/XX.XX/XX.XX/XXXXX/...XX/...XX/...XX"),
    ('5', "XXXXX/XX.../XX.../XXXX./...XX/...XX/XXXX."),
    ('6', ".XXX./XX.../XX.../XXXX./XX.XX/XX.XX/.XXX."),
    ('7', "XXXXX/...XX/...XX/..XX./..XX./.XX../.XX.."),
    ('8', ".XXX./XX.XX/XX.XX/.XXX./XX.XX/XX.XX/.XXX."),
    ('9', ".XXX./XX.XX/XX.XX/.XXXX/...XX/...XX/.XXX."),
    ('%', "XX...XX/XX..XX./...XX../..XX.../.XX..../XX...XX/X....XX"),
];

impl Size {
    /// Returns the height of the letters, in rows.
    pub(crate) const fn rows(self) -> u16 {
        match self {
            Size::Small => 3,
            Size::Tall => 4,
            Size::Huge => 8,
        }
    }
}

/// The width of a character that has no letter, in pixels.
const GAP: usize = 2;

/// Renders a word in block letters, as rows of equal width. Characters other than capital letters,
/// digits and `%` become gaps.
pub(crate) fn big(word: &str, size: Size) -> Vec<String> {
    let letters: Vec<Vec<&str>> = word
        .chars()
        .map(|letter| bitmap(letter, size).map_or_default(|rows| rows.split('/').collect()))
        .collect();

    let mut rows = Vec::new();
    for row in 0..usize::from(size.rows()) {
        if size == Size::Huge {
            rows.push(full_blocks(&pixel_row(&letters, row)));
        } else {
            rows.push(half_blocks(
                &pixel_row(&letters, 2 * row),
                &pixel_row(&letters, 2 * row + 1),
            ));
        }
    }
    rows
}

/// Returns the width of a word in block letters, in columns.
pub(crate) fn width(word: &str, size: Size) -> u16 {
    let mut pixels = 0;
    for letter in word.chars() {
        let letter_width = bitmap(letter, size).and_then(|rows| rows.find('/')).unwrap_or(GAP);
        pixels += letter_width + 1;
    }
    let columns_per_pixel = if size == Size::Huge { 2 } else { 1 };
    pixels as u16 * columns_per_pixel
}

fn bitmap(letter: char, size: Size) -> Option<&'static str> {
    let font = match size {
        Size::Small => &SMALL,
        Size::Tall | Size::Huge => &TALL,
    };
    font.iter().find(|(known, _)| *known == letter).map(|(_, rows)| *rows)
}

/// Returns one row of pixels across all the letters, with a blank pixel after each. Row 0 is blank
/// padding, so the font's own rows start at 1.
fn pixel_row(letters: &[Vec<&str>], row: usize) -> String {
    let mut pixels = String::new();
    for letter in letters {
        if row > 0
            && let Some(letter_row) = letter.get(row - 1)
        {
            pixels.push_str(letter_row);
        } else {
            let letter_width = letter.first().map_or(GAP, |first_row| first_row.len());
            pixels.extend(std::iter::repeat_n('.', letter_width));
        }
        pixels.push('.');
    }
    pixels
}

/// Draws a row of pixels, each two cells wide.
fn full_blocks(pixels: &str) -> String {
    pixels.chars().map(|pixel| if pixel == 'X' { "██" } else { "  " }).collect()
}

/// Draws two rows of pixels in one row of cells.
fn half_blocks(upper: &str, lower: &str) -> String {
    let cells = upper.bytes().zip(lower.bytes()).map(|pixels| match pixels {
        (b'X', b'X') => '█',
        (b'X', _) => '▀',
        (_, b'X') => '▄',
        _ => ' ',
    });
    cells.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_letter_has_its_rows_and_all_of_them_are_equally_long() {
        for (alphabet, high) in [(&SMALL, 5), (&TALL, 7)] {
            for (letter, pixels) in alphabet {
                let rows: Vec<&str> = pixels.split('/').collect();
                assert_eq!(rows.len(), high, "{letter}");
                assert!(rows.iter().all(|row| row.len() == rows[0].len()), "{letter}");
            }
        }
    }

    #[test]
    fn word_renders_as_block_letters() {
        let rows = ["▄  ▄  ▄▄  ", "█▀▄█ █  █ ", "█  █ ▀▄▄▀ "];
        assert_eq!(big("NO", Size::Small), rows);
        assert_eq!(big("NO", Size::Tall).len(), 4);
        assert!(width("NO LEADER", Size::Tall) <= 54);
        for size in [Size::Small, Size::Tall, Size::Huge] {
            let columns = big("WIN 9%?", size)[0].chars().count();
            assert_eq!(usize::from(width("WIN 9%?", size)), columns);
        }
        assert_eq!(width("NO", Size::Huge), 2 * width("NO", Size::Tall));
    }
}
