//! Finds the students in a list without columns: typed lines, a chat log or email messages.
//!
//! Each line is a `Row` with a single cell. A student's name is on the same line as their replay
//! token, on the line above or below it, or in the `From:` line of their email.
//!
//! A *replay token* is the long word that a student hands in. In the text of a line, the
//! placeholder `TOKEN_MARK` has replaced it.

use itertools::Itertools;

use super::extract_replay_tokens::TOKEN_MARK;
use super::split_rows::Row;
use super::spreadsheet_header_words::{self, Column};
use super::{SubmissionList, decode_email_text, name_detection};

/// Minimum number of words in a line that is taken for a sentence.
const SENTENCE_WORDS_MIN: usize = 7;

/// Adds the students in `lines` to the list.
pub(super) fn add_students(lines: &[Row], list: &mut SubmissionList) {
    // If submissions start with an ID such as `#ada`, a leading `#` need not mean a comment.
    let has_hash_ids =
        lines.iter().any(|line| !line.tokens.is_empty() && line.cell(0).starts_with('#'));
    let lines: Vec<&Row> =
        lines.iter().filter(|line| !line.is_blank() && !line.is_comment(has_hash_ids)).collect();

    // A line that names a sender starts a new section.
    for section in lines.chunk_by(|_, next| sender(next).is_none()) {
        match sender(section[0]) {
            Some(sender) => read_email(section, sender, list),
            None => read_lines(section, list),
        }
    }
}

fn sender(line: &Row) -> Option<&str> {
    if !line.tokens.is_empty() {
        return None;
    }
    decode_email_text::sender(&line.cells[0])
}

/// Reads one email. Its replay tokens are credited to the sender, unless the body is itself a list
/// of names and tokens.
fn read_email(lines: &[&Row], sender: &str, list: &mut SubmissionList) {
    let name = name_detection::extract_name(sender);
    let address = name_detection::email(sender).unwrap_or_default();
    let token_lines: Vec<&Row> =
        lines.iter().copied().filter(|line| !line.tokens.is_empty()).collect();

    if token_lines.is_empty() {
        list.add(lines[0], &name, address);
    } else if is_list_of_students(&token_lines, &name) {
        read_lines(&lines[1..], list);
    } else {
        for line in token_lines {
            list.add(line, &name, address);
        }
    }
}

/// Returns whether the lines of an email that have tokens belong to students other than its sender.
fn is_list_of_students(token_lines: &[&Row], sender_name: &str) -> bool {
    let names: Vec<String> = token_lines.iter().map(|line| student_name(line)).collect();
    let capitalised_names = names.iter().filter(|name| name_detection::is_name(name)).count();
    let one_word_names = names
        .iter()
        .filter(|name| name_detection::could_be_name(name) && !name.contains(' '))
        .count();

    // A student is unlikely to send more than two tokens of their own.
    if token_lines.len() > 2 {
        return true;
    }
    // Two lines have names, such as `Ada Lovelace` and `Alan Turing`, or `ada` and `alan`.
    if capitalised_names > 1 || one_word_names > 1 {
        return true;
    }
    // One line has a name, and the first line does not name the sender.
    capitalised_names == 1 && !sender_name.contains(&names[0])
}

/// Reads lines that are not an email, and pairs each lone token with a name on an adjacent line.
fn read_lines(lines: &[&Row], list: &mut SubmissionList) {
    let section = Section::of(lines);
    // Names normally come before their tokens. Take the name from the line below only if all lines
    // alternate that way: token, name, token, name.
    let are_names_below_tokens = lines.chunks(2).all(|chunk| {
        matches!(chunk, [upper, lower] if is_lone_token(upper) && section.is_lone_name(lower))
    });
    if are_names_below_tokens {
        for (token_line, name_line) in lines.iter().tuples() {
            list.add(token_line, &student_name(name_line), student_id(name_line));
        }
        return;
    }

    let mut lines_left = lines.iter().peekable();
    if section.starts_with_title(lines) {
        list.note_skipped_row(lines[0]);
        lines_left.next();
    }
    while let Some(line) = lines_left.next() {
        if !line.tokens.is_empty() {
            add_line(line, list);
        } else if section.is_lone_name(line) {
            // Without a token on the next line, this is a student who submitted nothing.
            let token_line = lines_left.next_if(|next| is_lone_token(next)).unwrap_or(line);
            list.add(token_line, &student_name(line), student_id(line));
        } else if !section.is_header(line) {
            list.note_skipped_row(line);
        }
    }
}

/// The facts about a group of lines that decide how each of them is read.
struct Section {
    /// The number of the first line that has a token, or 0 if none has.
    first_token_line: usize,
    /// Whether any student's name has a digit. If so, a number does not mark a line as a title.
    names_have_digits: bool,
}

impl Section {
    fn of(lines: &[&Row]) -> Section {
        let mut token_lines = lines.iter().filter(|line| !line.tokens.is_empty()).peekable();
        Section {
            first_token_line: token_lines.peek().map_or(0, |line| line.line),
            names_have_digits: token_lines
                .any(|line| name_detection::has_digit(&student_name(line))),
        }
    }

    /// Returns whether a line names a student, but has no token.
    fn is_lone_name(&self, line: &Row) -> bool {
        let is_above = line.line < self.first_token_line;
        if !line.tokens.is_empty() || is_other_text(line) {
            return false;
        }
        !name_detection::is_title(&student_name(line), is_above, self.names_have_digits)
    }

    /// Returns whether a line is a column heading above the tokens, or a header field of an email.
    fn is_header(&self, line: &Row) -> bool {
        let text = &line.cells[0];
        (line.line < self.first_token_line && spreadsheet_header_words::is_heading(text))
            || decode_email_text::is_header(text)
    }

    /// Returns whether the first line could be a name, but is more likely a title: a blank line
    /// sets it apart, whereas the next two lines are adjacent.
    fn starts_with_title(&self, lines: &[&Row]) -> bool {
        let [first, second, third, ..] = lines else { return false };
        let is_set_apart = second.line > first.line + 1 && third.line == second.line + 1;
        if !is_set_apart || !self.is_lone_name(first) {
            return false;
        }
        // The line is a student's if it has an email address, or if the next token needs a name.
        if !student_id(first).is_empty() || is_lone_token(second) {
            return false;
        }
        // A title has several words, such as `Distributed Systems`.
        first.cells[0].contains(' ')
    }
}

/// Returns whether a line has a token, but no name or ID.
fn is_lone_token(line: &Row) -> bool {
    !line.tokens.is_empty() && is_anonymous(line)
}

fn is_anonymous(line: &Row) -> bool {
    student_name(line).is_empty() && student_id(line).is_empty()
}

/// Adds a submission for each replay token on a line. If a name appears between two tokens, the
/// second token is credited to that student.
fn add_line(line: &Row, list: &mut SubmissionList) {
    let mut name = student_name(line);
    let mut id = student_id(line);
    let texts_between_tokens: Vec<&str> = line.cells[0].split(TOKEN_MARK).collect();
    // If the line starts with a token, the names follow their tokens, so the text before a token
    // does not name its student.
    let is_name_first = name_detection::has_content(texts_between_tokens[0]);
    for token in &line.tokens {
        let text_before =
            texts_between_tokens.get(token.index_in_cell).copied().unwrap_or_default();
        let name_before = name_detection::extract_name(text_before);
        if token.index_in_cell > 0 && is_name_first && name_detection::is_name(&name_before) {
            name = name_before;
            id = "";
        }
        list.add_entry(line.line, &name, id, Some(&token.text));
    }
}

/// Returns the student's name on a line: the text before the replay token, or else after it.
fn student_name(line: &Row) -> String {
    line.cells[0]
        .split(TOKEN_MARK)
        .map(name_detection::extract_name)
        .find(|name| name_detection::has_content(name) && !is_token_label(name))
        .unwrap_or_default()
}

/// Returns whether a text only introduces the token, as `my solution` does.
fn is_token_label(text: &str) -> bool {
    spreadsheet_header_words::classify_heading(text) == Some(Column::Token)
}

fn student_id(line: &Row) -> &str {
    name_detection::email(&line.cells[0]).unwrap_or_default()
}

/// Returns whether a line without a replay token is a header, prose or part of a link, and so does
/// not name a student.
fn is_other_text(line: &Row) -> bool {
    let text = &line.cells[0];
    let name = student_name(line);
    let ends_like_name = name.rsplit(' ').next().is_some_and(name_detection::is_name);
    let is_sentence = name.split(' ').count() >= SENTENCE_WORDS_MIN && !ends_like_name;
    let is_end_of_link = !text.contains(' ') && text.contains(['%', '&', '=']);
    spreadsheet_header_words::is_heading(text)
        || decode_email_text::is_header(text)
        || spreadsheet_header_words::is_prose(text)
        || is_sentence
        || is_end_of_link
        || is_anonymous(line)
}
