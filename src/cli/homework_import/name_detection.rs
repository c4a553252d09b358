//! Heuristics that distinguish student names from markup, links, dates, addresses and remarks.
//!
//! The text comes from a list of homework submissions, in which the placeholder `TOKEN_MARK` has
//! replaced each replay token (the word that encodes a student's run).
//!
//! `could_be_name` is the loose test, which rules out only what cannot be a name. `is_name` is the
//! strict one, which also requires capitals. `extract_name` cuts the name out of a longer text.

use itertools::Itertools;

use super::extract_replay_tokens::TOKEN_MARK;
use super::spreadsheet_header_words;

/// Maximum number of words in a text that is recognised as a name.
const NAME_WORDS_MAX: usize = 5;
/// Maximum length of an HTML tag, in bytes. A longer one is taken for text.
const TAG_BYTES_MAX: usize = 2_000;
/// Punctuation around a name that is not part of it.
const DECORATION: &str = ",;:|\"“”„*`";
/// The column separators that can appear in a line that has not been split into cells.
const SEPARATORS: [char; 3] = [',', ';', '|'];

/// Removes HTML, links and repeated whitespace from a cell, but keeps the replay token
/// placeholders.
pub(super) fn clean(cell: &str) -> String {
    let untagged = without_tags(cell);
    let text = html_escape::decode_html_entities(&untagged);
    text.split_whitespace().map(without_link).filter(|word| !word.is_empty()).join(" ")
}

/// Removes a link from a word, but keeps the link's token placeholders and any text after it that
/// is set off by a separator.
fn without_link(word: &str) -> String {
    let Some(start) = link_start(word) else { return word.to_owned() };
    // The link ends at the word's last separator, as in `https://example.org,Ada`, unless a token
    // follows that separator.
    let end = match word.rfind(SEPARATORS) {
        Some(separator) if separator >= start && !word[separator..].contains(TOKEN_MARK) => {
            separator
        }
        _ => word.len(),
    };
    let placeholders: String = word[start..end].matches(TOKEN_MARK).collect();
    format!("{}{placeholders}{}", &word[..start], &word[end..])
}

/// Finds a link by its scheme, or else by a token in its fragment, as in `example.org/#TOKEN`.
fn link_start(word: &str) -> Option<usize> {
    let schemes = ["https://", "http://", "file://"];
    if let Some(start) = schemes.iter().filter_map(|scheme| word.find(scheme)).min() {
        return Some(start);
    }
    let fragment = word.find(&format!("#{TOKEN_MARK}"))?;
    let separator = word[..fragment].rfind(|c| SEPARATORS.contains(&c) || c == ':');
    Some(separator.map_or(0, |separator| separator + 1))
}

/// Replaces each HTML tag with a space and the token placeholders that were inside it.
fn without_tags(cell: &str) -> String {
    let mut parts = cell.split('<');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        if let Some((tag, after)) = part.split_once('>')
            && is_html_tag(tag)
        {
            text.push(' ');
            text.extend(tag.matches(TOKEN_MARK));
            text.push_str(after);
        } else {
            text.push('<');
            text.push_str(part);
        }
    }
    text
}

/// Returns whether the text between angle brackets is an HTML tag. `<ada@example.org>` is not.
fn is_html_tag(tag: &str) -> bool {
    let Some(name) = tag.trim_matches('/').split_whitespace().next() else { return false };
    tag.len() < TAG_BYTES_MAX && name.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

/// Removes quotes, separators and emphasis around a name.
pub(super) fn trim(text: &str) -> &str {
    let is_decoration = |c: char| c.is_whitespace() || DECORATION.contains(c);
    let from_start = text.trim_start_matches(is_decoration);
    let trimmed = from_start.trim_end_matches(is_decoration);

    // If trimming removed the closing quote of a nickname, as in `Bob "B."`, restore that quote.
    let has_open_quote = trimmed.matches('"').count() % 2 == 1;
    if has_open_quote && from_start[trimmed.len()..].starts_with('"') {
        return &from_start[..=trimmed.len()];
    }
    trimmed
}

pub(super) fn has_content(text: &str) -> bool {
    text.contains(char::is_alphanumeric)
}

pub(super) fn has_digit(text: &str) -> bool {
    text.contains(|c: char| c.is_ascii_digit())
}

/// Returns the first email address in a text.
pub(super) fn email(text: &str) -> Option<&str> {
    let mut words = text.split(|c: char| c.is_whitespace() || "<>()[],;:\"".contains(c));
    words.find(|word| {
        word.split_once('@').is_some_and(|(user, host)| !user.is_empty() && host.contains('.'))
    })
}

/// Returns whether a word is a date or a time of day.
pub(super) fn is_time(word: &str) -> bool {
    let word = word.trim_matches(|c: char| !c.is_alphanumeric());
    let is_numeric = word.chars().all(|c| c.is_ascii_digit() || "-/.:+TZ".contains(c));
    let has_time_separator = word.contains(':');
    // A date has two separators, as in `2026-12-01`.
    let has_date_separators = word.matches(['-', '/', '.']).count() > 1;
    is_numeric && has_digit(word) && (has_time_separator || has_date_separators)
}

/// Returns whether a word looks like base64 data: letter case and digits alternate more often than
/// in any name. That is at least three times, and at least once in every six characters.
pub(super) fn looks_like_base64(word: &str) -> bool {
    let changes = word
        .bytes()
        .tuple_windows()
        .filter(|&(left, right)| is_change_of_kind(left, right))
        .count();
    let has_both_cases = word.contains(char::is_lowercase) && word.contains(char::is_uppercase);
    has_both_cases && changes >= 3 && changes * 6 >= word.len()
}

/// Returns whether a capital follows a small letter, or a digit is next to a letter.
fn is_change_of_kind(left: u8, right: u8) -> bool {
    (left.is_ascii_lowercase() && right.is_ascii_uppercase())
        || (left.is_ascii_alphabetic() && right.is_ascii_digit())
        || (left.is_ascii_digit() && right.is_ascii_alphabetic())
}

/// Returns whether a text could be a name in any spelling, including all lower case.
pub(super) fn could_be_name(text: &str) -> bool {
    let has_other_data = has_digit(text) || text.contains(['@', TOKEN_MARK]);
    if has_other_data || spreadsheet_header_words::is_remark(text) {
        return false;
    }
    text.contains(char::is_alphabetic)
}

/// Returns whether a text is written like a name: a few words, capitalised at both ends.
pub(super) fn is_name(text: &str) -> bool {
    let words: Vec<&str> = trim(text).split(' ').collect();
    could_be_name(text)
        && words.len() <= NAME_WORDS_MAX
        && words.first().is_some_and(|word| is_capitalised(word))
        && words.last().is_some_and(|word| is_capitalised(word))
        && !spreadsheet_header_words::is_prose(text)
        && !spreadsheet_header_words::is_heading(text)
}

/// Returns whether a word starts with a capital, or with a letter of a script that has no case.
fn is_capitalised(word: &str) -> bool {
    word.starts_with(|c: char| c.is_alphabetic() && !c.is_lowercase())
}

/// Returns whether a text is a title or a summary row, such as `Homework 1` or `Total`. Set
/// `is_above` if the row precedes the first submission. Titles are likelier there, so one title
/// word or a number can be enough. A number does not count if `names_have_digits`, that is, if the
/// names of this list's students contain digits too.
pub(super) fn is_title(text: &str, is_above: bool, names_have_digits: bool) -> bool {
    let has_keyword = spreadsheet_header_words::has_title_word(text);
    if is_above {
        let is_numbered = has_digit(text) && text.contains(' ') && !names_have_digits;
        return has_keyword || is_numbered;
    }
    // Further down, a title word could be part of a name. Require that the text has only title
    // words, or is not written like a name.
    let has_only_keywords = text.split(' ').all(spreadsheet_header_words::has_title_word);
    has_keyword && (has_only_keywords || !is_name(text))
}

/// Extracts the name from free text, such as `3. Ada Lovelace <ada@example.org>: my token is`.
///
/// Skips timestamps, labels, and any bullet or email address before the name. Then collects words
/// up to an email address, a colon, or a word for which `ends_name` holds.
pub(super) fn extract_name(text: &str) -> String {
    let mut name: Vec<&str> = Vec::new();
    let mut follows_time = false;
    for word in text.split_whitespace() {
        let is_am_or_pm = follows_time && ["AM", "PM"].contains(&word.trim_end_matches([']', ':']));
        let is_timestamp = is_time(word) || is_am_or_pm;
        follows_time = is_time(word);

        let has_begun = !name.is_empty();
        let is_email = email(word).is_some();
        if has_begun && is_email {
            break;
        }
        if is_timestamp || is_email || is_field_label(word) || (!has_begun && is_bullet(word)) {
            continue;
        }
        if has_begun && ends_name(word) {
            break;
        }

        name.push(word);
        if word.ends_with(':') {
            break;
        }
    }
    trim(name.join(" ").trim_end_matches(['<', '(', '['])).to_owned()
}

/// Returns whether a word is a label such as `Name:`.
fn is_field_label(word: &str) -> bool {
    word.ends_with(':') && spreadsheet_header_words::is_heading(word)
}

/// Returns whether a word marks an item of a list, such as `-`, `3.` or `3)`.
fn is_bullet(word: &str) -> bool {
    let number = word.strip_suffix(['.', ')']);
    !has_content(word)
        || number.is_some_and(|number| number.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Returns whether a word cannot continue a name: punctuation other than `&`, or a lower-case word
/// that starts a remark, a sentence or a `faultlab` command.
fn ends_name(word: &str) -> bool {
    let is_punctuation = !has_content(word) && word != "&";
    let starts_other_text = spreadsheet_header_words::is_remark(word)
        || spreadsheet_header_words::is_prose(word)
        || word == "faultlab";
    is_punctuation || (starts_other_text && !word.contains(char::is_uppercase))
}
