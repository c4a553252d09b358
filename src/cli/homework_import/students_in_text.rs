//! Finds the students in a list without columns: typed lines, a chat log or email messages.

use super::extract_replay_tokens::TOKEN_MARK;
use super::split_rows::Row;
use super::{SubmissionList, decode_email_text, name_detection, spreadsheet_header_words};

/// Minimum number of words in a line that is taken for a sentence.
const SENTENCE_WORDS_MIN: usize = 7;

/// Adds the students in `lines` to the list.
pub(super) fn add_students(lines: &[Row], list: &mut SubmissionList) {
    let has_hash_ids = lines.iter().any(|it| !it.tokens.is_empty() && it.cell(0).starts_with('#'));
    let is_used = |line: &&Row| !line.is_blank() && !line.is_comment(has_hash_ids);
    let lines: Vec<&Row> = lines.iter().filter(is_used).collect();
    for part in lines.chunk_by(|_, next| sender(next).is_none()) {
        match sender(part[0]) {
            Some(sender) => read_message(part, sender, list),
            None => read_lines(part, list),
        }
    }
}

fn sender(line: &Row) -> Option<&str> {
    decode_email_text::sender(&line.cells[0]).filter(|_| line.tokens.is_empty())
}

/// Reads one email. Its replay tokens are credited to the sender, unless the body is itself a list
/// of names and tokens.
fn read_message(lines: &[&Row], sender: &str, list: &mut SubmissionList) {
    let submitted: Vec<&Row> = lines.iter().copied().filter(|it| !it.tokens.is_empty()).collect();
    let has_name = |line: &&Row| name_detection::is_name(&student_name(line));
    let named = submitted.iter().copied().filter(has_name).count();
    let (sender, address) =
        (name_detection::extract_name(sender), name_detection::email(sender).unwrap_or_default());
    let has_word = |line: &&&Row| {
        name_detection::could_be_name(&student_name(line)) && !student_name(line).contains(' ')
    };
    let is_list = submitted.len() > 2 || named > 1 || submitted.iter().filter(has_word).count() > 1;
    if is_list || (named == 1 && !sender.contains(&student_name(submitted[0]))) {
        return read_lines(&lines[1..], list);
    }
    if submitted.is_empty() {
        list.add(lines[0], &sender, address);
    }
    for line in submitted {
        list.add(line, &sender, address);
    }
}

fn read_lines(lines: &[&Row], list: &mut SubmissionList) {
    let is_bare = |line: &Row| {
        !line.tokens.is_empty() && student_name(line).is_empty() && student_id(line).is_empty()
    };
    let submitted = || lines.iter().filter(|line| !line.tokens.is_empty());
    let first = submitted().next().map_or(0, |line| line.line);
    let names_have_digits = submitted().any(|line| name_detection::has_digit(&student_name(line)));
    let is_label = |line: &Row| {
        line.tokens.is_empty()
            && !is_other_text(line)
            && !name_detection::is_title(&student_name(line), line.line < first, names_have_digits)
    };
    // Detect the layout in which each student's name is on the line below their token.
    let is_name_below = lines.chunks(2).all(|it| matches!(it, [a, b] if is_bare(a) && is_label(b)));
    let mut rest = lines;
    // Skip the first line if it looks like a title: a blank line sets it apart, whereas the next
    // two lines are adjacent.
    if let [title, a, b, ..] = lines
        && title.tokens.is_empty()
        && title.cells[0].contains(' ')
        && student_id(title).is_empty()
        && (a.line > title.line + 1 && b.line == a.line + 1)
        && !is_bare(a)
        && is_label(title)
    {
        list.note_skipped_row(title);
        rest = &lines[1..];
    }
    while let [line, after @ ..] = rest {
        rest = after;
        match after.first() {
            Some(next) if is_name_below => {
                list.add(line, &student_name(next), student_id(next));
                rest = &after[1..];
            }
            Some(next) if is_label(line) && is_bare(next) => {
                list.add(next, &student_name(line), student_id(line));
                rest = &after[1..];
            }
            _ if !line.tokens.is_empty() => add_line(line, list),
            _ if is_label(line) => list.add(line, &student_name(line), student_id(line)),
            _ if (is_header(line) && line.line < first)
                || decode_email_text::is_header(&line.cells[0]) => {}
            _ => list.note_skipped_row(line),
        }
    }
}

/// Adds a submission for each replay token on a line. If a name appears between two tokens, the
/// second token is credited to that student.
fn add_line(line: &Row, list: &mut SubmissionList) {
    let (mut name, mut id) = (student_name(line), student_id(line));
    let parts: Vec<&str> = line.cells[0].split(TOKEN_MARK).collect();
    for token in &line.tokens {
        let before = name_detection::extract_name(
            parts.get(token.index_in_cell).copied().unwrap_or_default(),
        );
        if token.index_in_cell > 0
            && name_detection::has_content(parts[0])
            && name_detection::is_name(&before)
        {
            (name, id) = (before, "");
        }
        list.add_entry(line.line, &name, id, Some(&token.text));
    }
}

/// Returns the student's name on a line: the text before the replay token, or else after it.
fn student_name(line: &Row) -> String {
    let is_name = |name: &String| {
        name_detection::has_content(name)
            && spreadsheet_header_words::classify_heading(name)
                != Some(spreadsheet_header_words::Column::Token)
    };
    line.cells[0]
        .split(TOKEN_MARK)
        .map(name_detection::extract_name)
        .find(is_name)
        .unwrap_or_default()
}

fn student_id(line: &Row) -> &str {
    name_detection::email(&line.cells[0]).unwrap_or_default()
}

fn is_header(line: &Row) -> bool {
    spreadsheet_header_words::classify_heading(&line.cells[0]).is_some()
}

/// Returns whether a line without a replay token is a header, prose or part of a link, and so does
/// not name a student.
fn is_other_text(line: &Row) -> bool {
    let (text, name) = (&line.cells[0], student_name(line));
    let is_capitalised = name.rsplit(' ').next().is_some_and(name_detection::is_name);
    let is_link_tail = !text.contains(' ') && text.contains(['%', '&', '=']);
    is_header(line)
        || decode_email_text::is_header(text)
        || is_link_tail
        || spreadsheet_header_words::is_prose(text)
        || (name.split(' ').count() >= SENTENCE_WORDS_MIN && !is_capitalised)
        || (name.is_empty() && student_id(line).is_empty())
}
