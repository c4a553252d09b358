//! Reads homework submissions, as spreadsheets, learning platforms and mail programs write them.
//!
//! A student hands in a *replay token*: a long word that starts with `FL3-` and encodes their run.
//! `class` decides whether each file is a list of students or belongs to a single one.
//!
//! For a list, the stages are:
//!
//! 1. `charset` decodes the bytes.
//! 2. `extract_replay_tokens` replaces each replay token in the text with a placeholder. A token
//!    has a length and a checksum, so it can be reassembled without knowing the layout of the file.
//! 3. `split_rows` splits the rest into rows and cells.
//! 4. `students_in_table` or `students_in_text` finds the student's name for each row.
//!
//! Every token becomes an entry. A row without a token becomes one too, unless it is recognisably a
//! header, a title or prose.

mod charset;
mod class;
mod columns;
mod decode_email_text;
mod extract_replay_tokens;
mod folder;
mod name_detection;
mod saved_file;
mod split_rows;
mod spreadsheet_header_words;
mod student_columns;
mod students_in_table;
mod students_in_text;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

pub(crate) use class::read;
use extract_replay_tokens::Token;
use split_rows::Row;

/// One submission, or one student who submitted nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Submission {
    /// The 1-based line number of the submission in the input file.
    pub(crate) line: usize,
    /// The student's name. Falls back to the ID, or else the line number.
    pub(crate) name: String,
    /// Whether the student has a name or an ID, rather than the fallback `line 12`.
    is_named: bool,
    /// The student's own file or folder, unless the submission is in a list.
    pub(crate) file: Option<PathBuf>,
    /// The student's email address or ID. Empty if the file gives neither.
    id: String,
    /// The replay token, which may be damaged.
    pub(crate) token: Option<String>,
    /// Why the file that was handed in cannot be read.
    pub(crate) damage: Option<String>,
}

/// The columns that the teacher named, each by its heading or its number.
#[derive(Debug, clap::Args)]
pub(crate) struct ChosenColumns {
    /// The column with the students' names, by heading or number; repeat it for first and last names
    #[arg(long, value_name = "COLUMN")]
    name_column: Vec<String>,
    /// The column with the tokens, by heading or number; tokens elsewhere are ignored
    #[arg(long, value_name = "COLUMN")]
    token_column: Option<String>,
}

/// A parsed list of homework submissions.
#[derive(Debug, Default)]
pub(crate) struct SubmissionList {
    pub(crate) entries: Vec<Submission>,
    /// Notes on what the parser guessed or skipped, for the teacher to check.
    pub(crate) notes: Vec<String>,
}

impl SubmissionList {
    /// Adds a submission for each replay token in the row, or one missing submission if it has
    /// none.
    fn add(&mut self, row: &Row, name: &str, id: &str) {
        if row.tokens.is_empty() {
            self.add_entry(row.line, name, id, None);
        }
        for token in &row.tokens {
            self.add_entry(row.line, name, id, Some(&token.text));
        }
    }

    /// Adds one submission. It is labelled with the name, or else the ID, or else the line number.
    fn add_entry(&mut self, line: usize, name: &str, id: &str, token: Option<&str>) {
        let label = [name, id].into_iter().find(|text| !text.is_empty());
        let name = label.map_or_else(|| format!("line {line}"), str::to_owned);
        self.entries.push(Submission {
            damage: None,
            is_named: label.is_some(),
            file: None,
            line,
            name,
            id: id.to_owned(),
            token: token.map(str::to_owned),
        });
    }

    /// Records a note that a row was skipped because it does not name a student.
    fn note_skipped_row(&mut self, row: &Row) {
        self.notes.push(format!("skipped line {}: {}", row.line, row.text()));
    }

    /// Counts the different names that have a token.
    fn count_named_students(&self) -> usize {
        let named = self.entries.iter().filter(|entry| entry.is_named && entry.token.is_some());
        named.map(|entry| &entry.name).collect::<BTreeSet<_>>().len()
    }

    /// Adds the ID to the names of different students who have the same name. Looks only at the
    /// entries that `is_included` selects.
    fn distinguish_namesakes(&mut self, is_included: fn(&Submission) -> bool) {
        let has_id = |entry: &Submission| is_included(entry) && !entry.id.is_empty();
        let mut ids_by_name: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for entry in self.entries.iter().filter(|entry| has_id(entry)) {
            ids_by_name.entry(entry.name.clone()).or_default().insert(entry.id.to_lowercase());
        }
        for entry in self.entries.iter_mut().filter(|entry| has_id(entry)) {
            if ids_by_name.get(&entry.name).is_some_and(|ids| ids.len() > 1) {
                entry.name = format!("{} ({})", entry.name, entry.id);
            }
        }
    }
}

/// A replay token, and the line of the file on which it starts.
struct TokenOnLine {
    line: usize,
    token: String,
}

/// Lists the different tokens in a text.
fn tokens_in(text: &str) -> Vec<TokenOnLine> {
    let (text, tokens) = decode_and_extract_tokens(text);
    let mut seen = BTreeSet::new();
    let mut distinct = Vec::new();
    for row in split_rows::lines(&text, &tokens) {
        for token in row.tokens {
            if seen.insert(token.text.clone()) {
                distinct.push(TokenOnLine { line: row.line, token: token.text });
            }
        }
    }
    distinct
}

/// Parses a list of students. Fails with a message if it has no replay token or is ambiguous.
fn read_list(
    text: &str,
    guessed_encoding: Option<&str>,
    chosen: &ChosenColumns,
) -> Result<SubmissionList, String> {
    let mut list = SubmissionList::default();
    if let Some(encoding) = guessed_encoding {
        let advice = "if names look wrong, save the file with UTF-8 encoding";
        list.notes.push(format!("read as {encoding}; {advice}"));
    }

    let (text, tokens) = decode_and_extract_tokens(text);
    if tokens.is_empty() {
        let found = if text.trim().is_empty() { "is empty" } else { "has no replay token" };
        return Err(format!("the list {found}; expected a name and a token (FL3-…) per student"));
    }
    let text = decode_email_text::unquote(&text);
    if is_yaml_or_json(&text) {
        return Err("the list is YAML or JSON; expected a table, so export it as CSV".to_owned());
    }

    if let Some(mut rows) = split_rows::parse_table(&text, &tokens) {
        columns::discard_other_tokens(&mut rows, chosen.token_column.as_deref(), &mut list)?;
        students_in_table::add_students(&rows, &chosen.name_column, &mut list)?;
    } else if chosen.token_column.is_some() || !chosen.name_column.is_empty() {
        return Err("the list has no columns to choose from; expected a table".to_owned());
    } else {
        students_in_text::add_students(&split_rows::lines(&text, &tokens), &mut list);
    }
    list.distinguish_namesakes(|_| true);
    Ok(list)
}

/// Returns the text with a placeholder for each replay token, and the tokens in order.
fn decode_and_extract_tokens(text: &str) -> (String, Vec<Token>) {
    extract_replay_tokens::extract_tokens(&decode_email_text::decode_quoted_printable(text))
}

/// Returns whether the text starts like a JSON array, or consists of `key: value` lines of which an
/// indented one has a known column heading as its key.
fn is_yaml_or_json(text: &str) -> bool {
    if text.trim_start().starts_with("[{") {
        return true;
    }
    let mut lines = text.lines().filter(|line| name_detection::has_content(line));
    let has_only_keys =
        lines.clone().all(|line| line.contains(": ") || line.trim_end().ends_with(':'));
    has_only_keys && lines.any(is_indented_field)
}

fn is_indented_field(line: &str) -> bool {
    let Some((key, _)) = line.split_once(": ") else { return false };
    key.starts_with(' ') && spreadsheet_header_words::is_heading(key)
}
