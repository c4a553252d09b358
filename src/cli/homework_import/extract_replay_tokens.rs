//! Finds the replay tokens in a text, and undoes the wrapping and escaping that they went through.
//!
//! A replay token is a version prefix such as `FL3-`, followed by URL-safe base64 that starts with
//! the length of the data and includes a checksum. Mail programs and spreadsheets break it into
//! *pieces*, one on each line, and rewrite its `-` and `_`. Each repair is only a guess until the
//! checksum confirms it. If none does, the token is returned as damaged.
//!
//! At each token prefix, `read_token` tries three readings, and takes the first that works:
//!
//! 1. `read_wrapped`: the pieces follow each other, with only whitespace or markup between them.
//! 2. `read_from_column`: each piece is somewhere on the next line, among other cells.
//! 3. `read_damaged`: no checksum matches, so take whatever looks like part of the token.
//!
//! The first two are tried with each set of `HYPHEN_REWRITES` before the third.

use std::ops::Range;

use super::name_detection::looks_like_base64;
use crate::lab::parse::source_map::{is_blank, to_ascii};
use crate::lab::replay::token::{self, BadToken, LENGTH_PREFIX_CHARS, is_token_char};

/// Placeholder for a replay token that was cut out of the text: Unicode's object replacement
/// character.
pub(super) const TOKEN_MARK: char = '\u{fffc}';
/// The prefixes of replay tokens under 4 KiB. Used to split two tokens that have no separator
/// between them.
const COMMON_PREFIXES: [&str; 2] = ["FL3-AA", "FL4-AA"];
/// Length of the replay token's version prefix, `FL3-`.
const PREFIX_CHARS: usize = 4;
/// Maximum number of bytes between two pieces of a line-wrapped replay token.
const GAP_BYTES_MAX: usize = 400;
/// How URLs, Markdown and HTML escape the two punctuation marks that occur in tokens.
const ESCAPES: [(&str, &str); 10] = [
    ("%2D", "-"),
    ("%2d", "-"),
    ("%5F", "_"),
    ("%5f", "_"),
    ("\\-", "-"),
    ("\\_", "_"),
    ("&#45;", "-"),
    ("&#95;", "_"),
    ("&ndash;", "-"),
    ("&mdash;", "--"),
];
/// Sets of substitutions that undo a program's rewriting of hyphens, such as autocorrect turning
/// `--` into a dash. They are tried in order, starting with none.
const HYPHEN_REWRITES: [&[(&str, &str)]; 5] = [
    &[],
    &[("—", "--")],
    &[("–", "--"), ("—", "--")],
    &[("–", "--"), ("—", "---")],
    // The Proofpoint email filter rewrites `-` in URLs as `-2D`, and `_` as `-5F`.
    &[("-2D", "-"), ("-5F", "_")],
];
/// The HTML tags and entities that an editor puts between the lines of a wrapped token.
const HTML_BREAKS: [&str; 9] =
    ["<br", "<wbr", "<p", "</p", "<div", "</div", "<span", "</span", "&nbsp"];
/// Characters that end a cell or start HTML markup, and so cannot be a typo within a token.
const CELL_ENDS: &str = ",;|\"<&";

/// A replay token found in the file of submissions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Token {
    pub(super) text: String,
    /// Whether the checksum matches.
    pub(super) is_intact: bool,
}

/// A token and the parts of the text that it occupies.
struct TokenMatch {
    token: Token,
    spans: Vec<Range<usize>>,
}

/// Replaces each replay token with `TOKEN_MARK`, and returns the new text and the tokens in order.
/// Adds an empty line for each line break inside a token, so that line numbers stay the same.
pub(super) fn extract_tokens(text: &str) -> (String, Vec<Token>) {
    let text = &text.replace(TOKEN_MARK, "");
    let mut output = Output::default();
    let mut tokens = Vec::new();
    let mut consumed = 0;
    // Every token starts with `F`. `consumed` is the end of the last token that was cut out.
    for (start, _) in text.match_indices('F') {
        if start < consumed {
            continue;
        }
        let Some(found) = read_token(text, start) else { continue };
        for (index, span) in found.spans.into_iter().enumerate() {
            output.copy(&text[consumed..span.start]);
            if index == 0 {
                output.text.push(TOKEN_MARK);
            }
            consumed = span.end;
            output.removed_line_breaks += text[span].matches('\n').count();
        }
        tokens.push(found.token);
    }
    output.copy(&text[consumed..]);
    (output.text, tokens)
}

/// The text without its tokens, as it is being built.
#[derive(Default)]
struct Output {
    text: String,
    /// The line breaks that were inside tokens. They are put back at the end of the current line.
    removed_line_breaks: usize,
}

impl Output {
    /// Appends text, and restores the removed line breaks at its first line end.
    fn copy(&mut self, part: &str) {
        let Some(line_end) = part.find('\n') else {
            self.text.push_str(part);
            return;
        };
        self.text.push_str(&part[..line_end]);
        self.text.push_str(&"\n".repeat(self.removed_line_breaks));
        self.text.push_str(&part[line_end..]);
        self.removed_line_breaks = 0;
    }
}

/// Reads the token that starts at `start`, if there is one.
fn read_token(text: &str, start: usize) -> Option<TokenMatch> {
    let cursor = |rewrites| Cursor { text, offset: start, rewrites, token: String::new() };

    // Read just the prefix first, which may itself be wrapped, to rule out ordinary words.
    let mut prefix = cursor(&[]);
    prefix.join_pieces(PREFIX_CHARS);
    let has_token_prefix = token::is_meant(&prefix.token);
    if !has_token_prefix {
        return None;
    }

    for rewrites in HYPHEN_REWRITES {
        let intact =
            cursor(rewrites).read_wrapped().or_else(|| cursor(rewrites).read_from_column());
        if intact.is_some() {
            return intact;
        }
    }
    cursor(&[]).read_damaged()
}

/// Collects the characters of one token.
struct Cursor<'a> {
    text: &'a str,
    /// The byte offset in `text` of the next character to read.
    offset: usize,
    /// One of `HYPHEN_REWRITES`.
    rewrites: &'a [(&'a str, &'a str)],
    /// The repaired characters so far.
    token: String,
}

impl<'a> Cursor<'a> {
    /// Reads a replay token that is in one piece or was wrapped over several lines. Returns `None`
    /// if its checksum fails.
    fn read_wrapped(mut self) -> Option<TokenMatch> {
        let start = self.offset;
        // Read enough characters to learn the token's length, and then the rest.
        self.join_pieces(LENGTH_PREFIX_CHARS);
        let length = token::declared_length(&self.token)?;
        self.join_pieces(length);
        let span = start..self.offset;
        self.verify_checksum(vec![span])
    }

    /// Reads a line-wrapped replay token that was pasted into a spreadsheet, so that each of its
    /// lines became a separate row. Returns `None` if its checksum fails.
    fn read_from_column(mut self) -> Option<TokenMatch> {
        let start = self.offset;
        self.read_piece(usize::MAX);
        let length = token::declared_length(&self.token)?;

        let first_span = start..self.offset;
        let mut spans = vec![first_span];
        while self.token.len() < length {
            // Move to the next line, and to the word in it that continues the token.
            self.offset += self.distance_to(b'\n')? + 1;
            let line = self.unread().lines().next()?;
            self.offset += find_piece(line, length - self.token.len())?;

            let piece_start = self.offset;
            if !self.read_piece(length) {
                return None;
            }
            spans.push(piece_start..self.offset);
        }
        self.verify_checksum(spans)
    }

    /// Reads a replay token whose checksum fails. Text on the next line is treated as part of the
    /// token only if it cannot be a student's name.
    fn read_damaged(mut self) -> Option<TokenMatch> {
        let start = self.offset;
        self.read_piece(usize::MAX);
        if !starts_like_token(&self.token) {
            return None;
        }

        // Append further pieces, and undo the first one that does not belong to the token.
        let declared_length = token::declared_length(&self.token);
        let mut is_wrapped = false;
        loop {
            let accepted_span = start..self.offset;
            let accepted_length = self.token.len();
            let piece_start = self.read_next_damaged_piece();
            let piece = &self.token[piece_start..];

            let belongs_to_token = if piece.is_empty() || token::is_meant(piece) {
                // Nothing follows, or another token begins.
                false
            } else if is_wrapped && Some(self.token.len()) == declared_length {
                // A short last piece, such as `xQ`, may not look like base64. It is recognised by
                // giving the token exactly its declared length.
                true
            } else {
                let is_incomplete = declared_length.is_none_or(|length| accepted_length < length);
                is_incomplete && looks_like_base64(piece)
            };
            if !belongs_to_token {
                self.token.truncate(accepted_length);
                let token = Token { text: self.token, is_intact: false };
                return Some(TokenMatch { token, spans: vec![accepted_span] });
            }
            is_wrapped = true;
        }
    }

    /// Appends the piece after a gap, or after one stray character, which stays in the token.
    /// Returns the index in the token at which the piece starts.
    fn read_next_damaged_piece(&mut self) -> usize {
        let gap_start = self.offset;
        self.skip_gap();
        let has_gap = self.offset > gap_start;
        if !has_gap
            && let Some(stray) = self.peek()
            && could_be_typo(stray)
        {
            self.token.push(stray);
            self.offset += stray.len_utf8();
        }
        let piece_start = self.token.len();
        self.read_piece(usize::MAX);
        piece_start
    }

    /// Reads a token across line breaks, until it has `length` characters.
    fn join_pieces(&mut self, length: usize) {
        self.read_piece(length);
        while self.token.len() < length {
            self.skip_gap();
            if !self.read_piece(length) {
                break;
            }
        }
    }

    /// Appends consecutive token characters from the text, until the token has `length` characters.
    /// Returns whether any were read.
    fn read_piece(&mut self, length: usize) -> bool {
        let initial_length = self.token.len();
        while self.token.len() < length
            && let Some(next) = self.peek()
        {
            let unread = self.unread();
            // Stop where another token begins without a separator.
            let is_at_prefix = COMMON_PREFIXES.iter().any(|prefix| unread.starts_with(prefix));
            if is_at_prefix && !self.token.is_empty() {
                break;
            }

            // Undo an escape, accept a token character or a Unicode look-alike of one, or skip an
            // invisible character. Anything else ends the piece.
            let mut escapes = self.rewrites.iter().chain(&ESCAPES);
            let is_invisible = is_blank(next) && !next.is_whitespace();
            if let Some((escape, original)) = escapes.find(|(escape, _)| unread.starts_with(escape))
            {
                // The prefix ends in a single hyphen, whichever dash has replaced it.
                let is_in_prefix = self.token.len() < PREFIX_CHARS;
                self.token.push_str(if is_in_prefix { &original[..1] } else { original });
                self.offset += escape.len();
            } else if is_token_char(to_ascii(next)) {
                self.token.push(to_ascii(next));
                self.offset += next.len_utf8();
            } else if is_invisible {
                self.offset += next.len_utf8();
            } else {
                break;
            }
        }
        self.token.len() > initial_length
    }

    /// Skips the gap between two pieces of a wrapped token: whitespace, email quote marks, soft
    /// line breaks, window borders and HTML tags.
    fn skip_gap(&mut self) {
        let limit = self.offset + GAP_BYTES_MAX;
        while self.offset < limit
            && let Some(next) = self.peek()
        {
            let unread = self.unread();
            if HTML_BREAKS.iter().any(|tag| unread.starts_with(tag)) {
                let terminator = if next == '<' { b'>' } else { b';' };
                self.offset += self.distance_to(terminator).unwrap_or(0) + 1;
            } else if is_blank(next) || ">=│┃".contains(next) || unread.starts_with("\\\n") {
                self.offset += next.len_utf8();
            } else {
                break;
            }
        }
    }

    fn verify_checksum(self, spans: Vec<Range<usize>>) -> Option<TokenMatch> {
        // A token that expands to too much data (`Bomb`) has already passed the checksum.
        let is_intact = matches!(token::unwrap(&self.token), Ok(_) | Err(BadToken::Bomb));
        is_intact.then_some(TokenMatch { token: Token { text: self.token, is_intact }, spans })
    }

    fn unread(&self) -> &'a str {
        &self.text[self.offset..]
    }

    fn peek(&self) -> Option<char> {
        self.unread().chars().next()
    }

    /// Returns the number of bytes before the next `wanted` one, if that is within `GAP_BYTES_MAX`.
    fn distance_to(&self, wanted: u8) -> Option<usize> {
        self.unread().bytes().take(GAP_BYTES_MAX).position(|byte| byte == wanted)
    }
}

/// Returns whether a character is foreign to tokens but could be a typo inside one, such as `!`.
fn could_be_typo(c: char) -> bool {
    !is_token_char(c) && !CELL_ENDS.contains(c)
}

/// Returns the offset of the word in a line that continues a token: one that has exactly the
/// `missing` number of characters, or else one that looks like base64.
fn find_piece(line: &str, missing: usize) -> Option<usize> {
    let mut words = line.split(|c| !is_token_char(c));
    let last_piece = words.clone().find(|word| word.len() == missing);
    let piece = last_piece.or_else(|| words.find(|word| looks_like_base64(word)))?;
    line.find(piece)
}

/// Rejects text that only resembles a replay token: `FL3-B` may be a room number, `FL1-intro` a
/// course code, and a bare `FL3-` part of the instructions.
fn starts_like_token(text: &str) -> bool {
    let Some((prefix, data)) = text.split_at_checked(PREFIX_CHARS) else { return false };
    let has_known_version = COMMON_PREFIXES.iter().any(|common| common.starts_with(prefix));
    // `AA` starts the length of any token under 4 KiB.
    data.starts_with("AA") || (has_known_version && looks_like_base64(data))
}
