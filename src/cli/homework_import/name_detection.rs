//! Heuristics that distinguish student names from markup, links, dates, addresses and remarks.

use super::extract_replay_tokens::TOKEN_MARK;
use super::spreadsheet_header_words;

/// Maximum number of words in a text that is recognised as a name.
const NAME_WORDS_MAX: usize = 5;
/// Maximum length of an HTML tag, in bytes. A longer one is taken for text.
const TAG_BYTES_MAX: usize = 2_000;
/// Punctuation around a name that is not part of it.
const DECORATION: &str = ",;:|\"“”„*`";

/// Removes HTML, links and repeated whitespace from a cell, but keeps the replay token
/// placeholders.
pub(super) fn clean(cell: &str) -> String {
    let text = without_tags(cell);
    let text = html_escape::decode_html_entities(&text).into_owned();
    let words = text.split_whitespace().map(|word| {
        let scheme = ["https://", "http://", "file://"].iter().filter_map(|it| word.find(it)).min();
        let fragment = word.find(&format!("#{TOKEN_MARK}")).map(|end| {
            word[..end].rfind([',', ';', '|', ':']).map_or(0, |separator| separator + 1)
        });
        let (before, link) = word.split_at(scheme.or(fragment).unwrap_or(word.len()));
        let link = link
            .rfind([',', ';', '|'])
            .filter(|at| !link[*at..].contains(TOKEN_MARK))
            .map_or((link, ""), |separator| link.split_at(separator));
        [before].into_iter().chain(link.0.matches(TOKEN_MARK)).chain([link.1]).collect::<String>()
    });
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

fn without_tags(cell: &str) -> String {
    let mut parts = cell.split('<');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        // Keep text in angle brackets that is not an HTML tag, such as `<ada@example.org>`.
        let is_tag = |(tag, _): &(&str, &str)| {
            let name = tag.trim_matches('/').split_whitespace().next().unwrap_or_default();
            let is_name = name.bytes().all(|byte| byte.is_ascii_alphanumeric());
            tag.len() < TAG_BYTES_MAX && !name.is_empty() && is_name
        };
        match part.split_once('>').filter(is_tag) {
            Some((tag, after)) => {
                text.extend([" "].into_iter().chain(tag.matches(TOKEN_MARK)).chain([after]));
            }
            None => text.extend(["<", part]),
        }
    }
    text
}

/// Removes quotes, separators and emphasis around a name.
pub(super) fn trim(text: &str) -> &str {
    let is_decoration = |c: char| c.is_whitespace() || DECORATION.contains(c);
    let trimmed = text.trim_matches(is_decoration);
    // If trimming removed the closing quote of a nickname, as in `Bob "B."`, restore that quote.
    let end = text.len() - text.trim_start_matches(is_decoration).len() + trimmed.len();
    let is_open = trimmed.matches('"').count() % 2 == 1 && text[end..].starts_with('"');
    if is_open { &text[end - trimmed.len()..=end] } else { trimmed }
}

pub(super) fn has_content(text: &str) -> bool {
    text.contains(char::is_alphanumeric)
}

pub(super) fn has_digit(text: &str) -> bool {
    text.contains(|c: char| c.is_ascii_digit())
}

/// Returns the first email address in a text.
pub(super) fn email(text: &str) -> Option<&str> {
    let is_address = |word: &&str| {
        word.split_once('@').is_some_and(|(user, host)| !user.is_empty() && host.contains('.'))
    };
    text.split(|c: char| c.is_whitespace() || "<>()[],;:\"".contains(c)).find(is_address)
}

/// Returns whether a word is a date or a time of day.
pub(super) fn is_time(word: &str) -> bool {
    let word = word.trim_matches(|c: char| !c.is_alphanumeric());
    let is_numeric = word.chars().all(|c| c.is_ascii_digit() || "-/.:+TZ".contains(c));
    is_numeric
        && has_digit(word)
        && (word.contains(':') || word.matches(['-', '/', '.']).count() > 1)
}

/// Returns whether a word looks like base64 data: letter case and digits alternate more often than
/// in any name.
pub(super) fn looks_like_base64(word: &str) -> bool {
    let changes = word.as_bytes().windows(2).filter(|pair| {
        let is_inner_capital = pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase();
        let is_alphanumeric = pair.iter().all(u8::is_ascii_alphanumeric);
        is_inner_capital
            || (is_alphanumeric && pair[0].is_ascii_digit() != pair[1].is_ascii_digit())
    });
    let changes = changes.count();
    let has_both_cases = word.contains(char::is_lowercase) && word.contains(char::is_uppercase);
    has_both_cases && changes >= 3 && changes * 6 >= word.len()
}

/// Returns whether a text could be a name in any spelling, including all lower case.
pub(super) fn could_be_name(text: &str) -> bool {
    text.contains(char::is_alphabetic)
        && !has_digit(text)
        && !text.contains(['@', TOKEN_MARK])
        && !spreadsheet_header_words::is_remark(text)
}

/// Returns whether a text is written like a name: a few words, capitalised at both ends.
pub(super) fn is_name(text: &str) -> bool {
    let words: Vec<&str> = trim(text).split(' ').collect();
    let is_capitalised = |word: Option<&&str>| {
        word.is_some_and(|word| word.starts_with(|c: char| c.is_alphabetic() && !c.is_lowercase()))
    };
    could_be_name(text)
        && words.len() <= NAME_WORDS_MAX
        && is_capitalised(words.first())
        && is_capitalised(words.last())
        && !spreadsheet_header_words::is_prose(text)
        && spreadsheet_header_words::classify_heading(text).is_none()
}

/// Returns whether a text is a title or a summary row, such as `Homework 1` or `Total`. Set
/// `is_above` if the row precedes the first submission. Titles are likelier there, so one title
/// word or a number can be enough.
pub(super) fn is_title(text: &str, is_above: bool, names_have_digits: bool) -> bool {
    let is_numbered = has_digit(text) && text.contains(' ') && !names_have_digits;
    let has_keyword = spreadsheet_header_words::is_title(text);
    let is_keyword = has_keyword && text.split(' ').all(spreadsheet_header_words::is_title);
    is_keyword || (has_keyword && (is_above || !is_name(text))) || (is_above && is_numbered)
}

/// Extracts the name from free text, such as `3. Ada Lovelace <ada@example.org>: my token is`.
pub(super) fn extract_name(text: &str) -> String {
    let is_bullet = |word: &str| {
        let number = word.strip_suffix(['.', ')']);
        !has_content(word) || number.is_some_and(|it| it.bytes().all(|byte| byte.is_ascii_digit()))
    };
    let mut name: Vec<&str> = Vec::new();
    let mut follows_time = false;
    for word in text.split_whitespace() {
        let is_label =
            word.ends_with(':') && spreadsheet_header_words::classify_heading(word).is_some();
        let is_clock = follows_time && ["AM", "PM"].contains(&word.trim_end_matches([']', ':']));
        follows_time = is_time(word);
        if email(word).is_some() && !name.is_empty() {
            break;
        }
        if is_label || is_clock || follows_time || email(word).is_some() {
            continue;
        }
        if name.is_empty() && is_bullet(word) {
            continue;
        }
        let is_remark = (spreadsheet_header_words::is_remark(word)
            || spreadsheet_header_words::is_prose(word)
            || word == "faultlab")
            && !word.contains(char::is_uppercase);
        if !name.is_empty() && (is_remark || !has_content(word) && word != "&") {
            break;
        }
        name.push(word);
        if word.ends_with(':') {
            break;
        }
    }
    trim(name.join(" ").trim_end_matches(['<', '(', '['])).to_owned()
}
