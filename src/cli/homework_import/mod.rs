//! Reads homework submissions, as spreadsheets, learning platforms and mail programs write them.
//!
//! `class` decides whether each file is a list or one student's own. For a list, the stages are:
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
mod students_in_table;
mod students_in_text;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

pub(crate) use class::read;
use split_rows::Row;

/// One submission, or one student who submitted nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Submission {
    /// The 1-based line number of the submission in the input file.
    pub(crate) line: usize,
    /// The student's name. Falls back to the ID, or else the line number.
    pub(crate) name: String,
    /// Whether the name is more than the line number.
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

    fn add_entry(&mut self, line: usize, name: &str, id: &str, token: Option<&str>) {
        let known = [name, id].into_iter().find(|text| !text.is_empty());
        let name = known.map_or_else(|| format!("line {line}"), str::to_owned);
        self.entries.push(Submission {
            damage: None,
            is_named: known.is_some(),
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
    fn named_senders(&self) -> usize {
        let named = self.entries.iter().filter(|it| it.is_named && it.token.is_some());
        named.map(|it| &it.name).collect::<BTreeSet<_>>().len()
    }

    /// Adds the ID to the names of different students who have the same name.
    fn distinguish_namesakes(&mut self, is_meant: fn(&Submission) -> bool) {
        let has_id = |entry: &Submission| is_meant(entry) && !entry.id.is_empty();
        let mut ids: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for entry in self.entries.iter().filter(|entry| has_id(entry)) {
            ids.entry(entry.name.clone()).or_default().insert(entry.id.to_lowercase());
        }
        for entry in self.entries.iter_mut().filter(|entry| has_id(entry)) {
            if ids.get(&entry.name).is_some_and(|ids| ids.len() > 1) {
                entry.name = format!("{} ({})", entry.name, entry.id);
            }
        }
    }
}

/// Lists the different tokens in a text, each with its line.
fn tokens_in(text: &str) -> Vec<(usize, String)> {
    let (text, tokens) =
        extract_replay_tokens::extract_tokens(&decode_email_text::decode_quoted_printable(text));
    let rows = split_rows::lines(&text, &tokens).into_iter();
    let all = rows.flat_map(|row| row.tokens.into_iter().map(move |it| (row.line, it.text)));
    let mut seen = BTreeSet::new();
    all.filter(|(_, token)| seen.insert(token.clone())).collect()
}

/// Parses a list, whose encoding may have been `guessed`. Fails with a message if it has no replay
/// token or is ambiguous.
fn read_list(
    text: &str,
    guessed: Option<&str>,
    chosen: &ChosenColumns,
) -> Result<SubmissionList, String> {
    let mut list = SubmissionList::default();
    list.notes.extend(guessed.map(|encoding| {
        format!("read as {encoding}; if names look wrong, save the file with UTF-8 encoding")
    }));
    let (text, tokens) =
        extract_replay_tokens::extract_tokens(&decode_email_text::decode_quoted_printable(text));
    if tokens.is_empty() {
        let found = if text.trim().is_empty() { "is empty" } else { "has no replay token" };
        return Err(format!("the list {found}; expected a name and a token (FL3-…) per student"));
    }
    let text = decode_email_text::unquote(&text);
    if is_nested(&text) {
        return Err("the list is YAML or JSON; expected a table, so export it as CSV".to_owned());
    }
    match split_rows::parse_table(&text, &tokens) {
        Some(mut rows) => {
            columns::discard_other_tokens(&mut rows, chosen.token_column.as_deref(), &mut list)?;
            students_in_table::add_students(&rows, &chosen.name_column, &mut list)?;
        }
        None if chosen.token_column.is_some() || !chosen.name_column.is_empty() => {
            return Err("the list has no columns to choose from; expected a table".to_owned());
        }
        None => students_in_text::add_students(&split_rows::lines(&text, &tokens), &mut list),
    }
    list.distinguish_namesakes(|_| true);
    Ok(list)
}

/// Returns whether the text consists of `key: value` lines at several depths.
fn is_nested(text: &str) -> bool {
    let lines = || text.lines().filter(|line| line.contains(char::is_alphanumeric));
    let is_entry = |line: &str| line.contains(": ") || line.trim_end().ends_with(':');
    let keys = lines().filter_map(|line| line.split_once(": ")).map(|it| it.0);
    let keys: Vec<&str> = keys.filter(|key| key.starts_with(' ')).collect();
    let is_field = |key: &&str| spreadsheet_header_words::classify_heading(key).is_some();
    text.trim_start().starts_with("[{") || lines().all(is_entry) && keys.iter().any(is_field)
}
