//! Splits a list of homework submissions into rows and cells, and decides whether it is a table.
//!
//! The replay tokens have already been cut out of the text. Each has left the placeholder
//! `TOKEN_MARK`, and the rows take the tokens back in order.
//!
//! `parse_table` recognises HTML, or else tries each CSV separator and keeps the one with the best
//! `TableScore`. If the text is not a table, the caller uses `lines`, which gives one cell per row.

use itertools::Itertools;

use super::extract_replay_tokens::{TOKEN_MARK, Token};
use super::spreadsheet_header_words::{self, Column};
use super::{decode_email_text, name_detection};
use crate::lab::replay::token::{VERSION, is_token_char};

/// Candidate column separators, in order of preference.
const SEPARATORS: [u8; 4] = *b"\t;|,";
/// Minimum length of a random-looking word that is treated as a replay token with its prefix
/// missing.
const FRAGMENT_CHARS_MIN: usize = 40;

/// A line of text or a record of a table.
#[derive(Debug)]
pub(super) struct Row {
    /// The line on which the row starts.
    pub(super) line: usize,
    /// The cells without markup, and with the placeholder `TOKEN_MARK` in place of each replay
    /// token.
    pub(super) cells: Vec<String>,
    /// The distinct replay tokens in the row.
    pub(super) tokens: Vec<PositionedToken>,
}

/// A replay token and its position in a row.
#[derive(Debug)]
pub(super) struct PositionedToken {
    pub(super) text: String,
    /// Index of the cell that contains the token.
    pub(super) cell: usize,
    /// The 0-based position of this token among the replay tokens in the same cell.
    pub(super) index_in_cell: usize,
}

impl Row {
    /// Builds a row, consuming one of `tokens` for each token placeholder in `cells`.
    fn new<'a, 'b>(
        line: usize,
        cells: impl Iterator<Item = &'a str>,
        tokens: &mut impl Iterator<Item = &'b Token>,
    ) -> Row {
        let mut row = Row { line, cells: Vec::new(), tokens: Vec::new() };
        for (cell, raw) in cells.enumerate() {
            let placeholders = raw.matches(TOKEN_MARK).count();
            let in_cell: Vec<&Token> = tokens.by_ref().take(placeholders).collect();
            for (index_in_cell, token) in in_cell.iter().enumerate() {
                if !is_shortened_copy(token, &in_cell) && !row.has_token(&token.text) {
                    let text = token.text.clone();
                    row.tokens.push(PositionedToken { text, cell, index_in_cell });
                }
            }
            row.cells.push(name_detection::clean(raw));
        }
        // The row may still have a token that was too damaged to be recognised and cut out.
        if row.tokens.is_empty() && !row.is_header() {
            row.take_damaged_token();
        }
        row
    }

    /// Looks for a damaged replay token in the row's cells, and records it as the row's token.
    fn take_damaged_token(&mut self) {
        for (cell, text) in self.cells.iter_mut().enumerate() {
            if let Some(fragment) = find_token_fragment(text).map(str::to_owned) {
                *text = text.replacen(&fragment, &TOKEN_MARK.to_string(), 1);
                self.tokens.push(PositionedToken { text: fragment, cell, index_in_cell: 0 });
                return;
            }
        }
    }

    pub(super) fn has_token(&self, text: &str) -> bool {
        self.tokens.iter().any(|token| token.text == text)
    }

    /// Returns a cell without surrounding quotes and punctuation. A missing cell is empty.
    pub(super) fn cell(&self, index: usize) -> &str {
        self.cells.get(index).map_or("", |cell| name_detection::trim(cell))
    }

    /// Iterates over the cells that are not empty.
    pub(super) fn non_empty_cells(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(String::as_str).filter(|cell| name_detection::has_content(cell))
    }

    pub(super) fn text(&self) -> String {
        self.non_empty_cells().join(" ")
    }

    pub(super) fn is_blank(&self) -> bool {
        self.tokens.is_empty() && self.non_empty_cells().next().is_none()
    }

    /// Returns whether the row is a comment, which starts with `#`. A numeric ID such as `#1024` is
    /// not a comment. Set `has_hash_ids` if the file's submissions start with IDs such as `#ada`;
    /// those are then not comments either.
    pub(super) fn is_comment(&self, has_hash_ids: bool) -> bool {
        let Some(text) = self.cell(0).strip_prefix('#') else { return false };
        let is_id = text.starts_with(|c: char| c.is_ascii_digit())
            || (has_hash_ids && text.starts_with(char::is_alphanumeric));
        self.tokens.is_empty() && !is_id
    }

    /// Returns whether the row could be a table header. A header has no replay token and at least
    /// one known column heading. If its only known heading is not a name heading, no cell may look
    /// like a person's name. So `Eve,link` and `Link,Tom` are student rows.
    pub(super) fn is_header(&self) -> bool {
        let columns: Vec<Column> =
            self.non_empty_cells().filter_map(spreadsheet_header_words::classify_heading).collect();
        let is_header = match columns[..] {
            [] => false,
            [Column::Name | Column::FirstName | Column::LastName] => true,
            [_] => !self.non_empty_cells().any(name_detection::is_name),
            _ => true,
        };
        self.tokens.is_empty() && is_header
    }

    /// Returns whether all of the row's cells are known column headings, such as `Name` or `Email`.
    pub(super) fn has_only_headings(&self) -> bool {
        self.is_header() && self.non_empty_cells().all(spreadsheet_header_words::is_heading)
    }

    /// Returns whether the row's first replay token is in a different cell from the student's name.
    fn has_separate_token_cell(&self) -> bool {
        let Some(token) = self.tokens.first() else { return false };
        if self.cells.len() <= 1 {
            return false;
        }
        let before = text_before_token(&self.cells[token.cell]);
        // In the first cell, any text before the token counts as a name.
        if token.cell == 0 && name_detection::has_content(before) {
            return false;
        }
        // In a later cell, `Ada Lovelace: TOKEN` has a name, but `my solution: TOKEN` has none.
        let shares_cell_with_name = name_detection::is_name(&name_detection::extract_name(before));
        !shares_cell_with_name
    }

    /// Returns whether the row's first replay token is the only content of its cell.
    fn has_bare_token_cell(&self) -> bool {
        self.tokens
            .first()
            .is_some_and(|token| !name_detection::has_content(&self.cells[token.cell]))
    }
}

/// Returns the text before the first token placeholder, or the whole cell if it has none.
pub(super) fn text_before_token(cell: &str) -> &str {
    cell.split(TOKEN_MARK).next().unwrap_or_default()
}

/// Returns whether a token is a truncated copy of another in the same cell. A hyperlink has the
/// token in both its URL and its text, and the text may be shortened.
fn is_shortened_copy(token: &Token, in_cell: &[&Token]) -> bool {
    !token.is_intact
        && in_cell.iter().any(|other| other.is_intact && other.text.starts_with(&token.text))
}

/// Finds a word that is long and looks like base64, or that starts with the token prefix.
fn find_token_fragment(cell: &str) -> Option<&str> {
    let prefix = format!("FL{VERSION}-");
    let is_sentence = cell.split_whitespace().count() > 3;
    cell.split([' ', ',']).filter(|word| word.chars().all(is_token_char)).find(|word| {
        let has_prefix = word.to_uppercase().starts_with(&prefix);
        if name_detection::looks_like_base64(word) {
            has_prefix || word.len() >= FRAGMENT_CHARS_MIN
        } else {
            // In a sentence, such a word only mentions the prefix.
            has_prefix && !is_sentence
        }
    })
}

/// Returns one row for each line.
pub(super) fn lines(text: &str, tokens: &[Token]) -> Vec<Row> {
    let mut tokens = tokens.iter();
    let mut rows = Vec::new();
    for (index, line) in text.lines().enumerate() {
        rows.push(Row::new(index + 1, [line].into_iter(), &mut tokens));
    }
    rows
}

/// Parses the text as an HTML or CSV table. Returns `None` if no column separator puts the student
/// names and the replay tokens in different cells.
pub(super) fn parse_table(text: &str, tokens: &[Token]) -> Option<Vec<Row>> {
    if text.trim_start().starts_with('<') && text.to_ascii_lowercase().contains("<td") {
        return Some(html_table(text, tokens));
    }
    if let Some(separator) = declared_separator(text) {
        return Some(parse_csv(text, separator, tokens).into_iter().skip(1).collect());
    }

    // Treat the text as a mailbox if it has more than one sender line for every two tokens. A
    // mailbox counts as a table only if it has a header row.
    let emails = text.lines().filter_map(decode_email_text::sender).count();
    let is_mailbox = emails * 2 > tokens.len();
    let mut best_score = None;
    let mut best_rows = None;
    for separator in SEPARATORS {
        if !text.as_bytes().contains(&separator) {
            continue;
        }
        let rows = parse_csv(text, separator, tokens);
        let score = TableScore::of(&rows, is_mailbox);
        // `None`, which means not a table, is less than any score. On a tie, the earlier one wins.
        if score > best_score {
            best_score = score;
            best_rows = Some(rows);
        }
    }
    best_rows
}

/// Reads a first line such as `sep=;`, with which Excel declares the separator.
fn declared_separator(text: &str) -> Option<u8> {
    let first_line = text.lines().next()?.trim_matches('"').to_ascii_lowercase();
    first_line.strip_prefix("sep=")?.bytes().next().filter(u8::is_ascii)
}

/// How well a separator splits the text into a table. The fields are compared in order.
#[derive(PartialEq, PartialOrd)]
struct TableScore {
    has_header: bool,
    /// The number of rows whose token is in a different cell from the name.
    separate_tokens: usize,
    /// The number of rows whose token is alone in its cell.
    bare_tokens: usize,
}

impl TableScore {
    /// Returns `None` if the rows are not a table.
    fn of(rows: &[Row], is_mailbox: bool) -> Option<TableScore> {
        let submissions: Vec<&Row> = rows.iter().filter(|row| !row.tokens.is_empty()).collect();
        let header =
            rows.iter().take_while(|row| row.tokens.is_empty()).find(|row| row.is_header());
        // The rows are a table if a header with several cells precedes the tokens, or if most
        // tokens are in a different cell from the name.
        let has_header = header.is_some_and(|header| header.non_empty_cells().count() > 1)
            && submissions.iter().any(|row| row.cells.len() > 1);
        let separate_tokens =
            submissions.iter().filter(|row| row.has_separate_token_cell()).count();
        let bare_tokens = submissions.iter().filter(|row| row.has_bare_token_cell()).count();

        let is_mostly_separate = separate_tokens * 2 > submissions.len();
        let is_table = has_header || (is_mostly_separate && !is_mailbox);
        is_table.then_some(TableScore { has_header, separate_tokens, bare_tokens })
    }
}

/// Parses CSV. A quote that is never closed affects only its own line.
fn parse_csv(mut text: &str, separator: u8, tokens: &[Token]) -> Vec<Row> {
    let mut builder = csv::ReaderBuilder::new();
    builder.delimiter(separator).has_headers(false).flexible(true);
    let mut reader = builder.from_reader(text.as_bytes());
    let mut record = csv::StringRecord::new();

    let mut tokens = tokens.iter();
    let mut rows = Vec::new();
    let mut line = 1;
    let mut previous_end = 0;
    // Reading cannot fail: the input is valid UTF-8 in memory, and records may differ in length.
    while reader.read_record(&mut record).unwrap_or(false) {
        // The CSV reader skips empty lines, so count lines in the record's raw text.
        let end = reader.position().byte() as usize;
        let raw = text[previous_end..end].trim_start_matches('\n');
        let start = end - raw.len();
        let skipped_empty_lines = start - previous_end;
        line += skipped_empty_lines;

        if has_unclosed_quote(&record, raw) {
            // Split the record's first line without regard to quotes, and start again after it.
            let (first_line, after) =
                text[start..].split_once('\n').unwrap_or((&text[start..], ""));
            rows.push(Row::new(line, first_line.split(char::from(separator)), &mut tokens));
            line += 1;
            text = after;
            reader = builder.from_reader(text.as_bytes());
            previous_end = 0;
        } else {
            rows.push(Row::new(line, record.iter(), &mut tokens));
            line += raw.matches('\n').count();
            previous_end = end;
        }
    }
    rows
}

/// Returns whether a cell spans several lines without being properly quoted in the `raw` record.
fn has_unclosed_quote(record: &csv::StringRecord, raw: &str) -> bool {
    record.iter().filter(|cell| cell.contains('\n')).any(|cell| {
        let quoted = format!("\"{}\"", cell.replace('"', "\"\""));
        !raw.contains(&quoted)
    })
}

/// Parses an HTML table, which some platforms export with the extension `.xls`. Text before the
/// first row, or before a row's first cell, is kept only if it has a token.
fn html_table(text: &str, tokens: &[Token]) -> Vec<Row> {
    let mut tokens = tokens.iter();
    let mut rows = Vec::new();
    let mut line = 1;
    for (index, html) in split_before(text, &["<tr"]).into_iter().enumerate() {
        let mut cells = split_before(html, &["<td", "<th>", "<th "]);
        if !cells[0].contains(TOKEN_MARK) {
            cells.remove(0);
        }
        let row = Row::new(line, cells.into_iter(), &mut tokens);
        if index > 0 || !row.tokens.is_empty() {
            rows.push(row);
        }
        line += html.matches('\n').count();
    }
    rows
}

/// Splits a text before each of `tags`, ignoring case. The first part is the text before any tag.
fn split_before<'a>(text: &'a str, tags: &[&str]) -> Vec<&'a str> {
    let lower_case = text.to_ascii_lowercase();
    let mut parts = Vec::new();
    let mut start = 0;
    for (offset, _) in lower_case.match_indices('<') {
        if tags.iter().any(|tag| lower_case[offset..].starts_with(tag)) {
            parts.push(&text[start..offset]);
            start = offset;
        }
    }
    parts.push(&text[start..]);
    parts
}
