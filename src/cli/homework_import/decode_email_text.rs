//! Decodes the email syntax in a list of homework submissions: quoted-printable encoding, quoted
//! lines and header fields.
//!
//! Quoted-printable writes a byte as `=XX` in hexadecimal, and wraps a long line by ending it with
//! `=`, which is called a *soft line break*.

use std::ops::RangeInclusive;

use encoding_rs::WINDOWS_1252;
use itertools::Itertools;
use percent_encoding::percent_decode_str;

/// Typical lengths of a quoted-printable line that ends in a soft line break. RFC 2045 allows at
/// most 76 characters.
const WRAPPED_LINE_LENGTH: RangeInclusive<usize> = 70..=76;
/// The name of the sender field, as mail programs show it in several languages.
const SENDER_FIELDS: [&str; 7] = ["from", "von", "de", "da", "van", "od", "från"];
/// The names of the other header fields in several languages, separated by spaces.
const OTHER_FIELDS: &str = "to cc bcc date sent subject reply-to received return-path message-id \
                            mime-version an betreff datum gesendet à objet envoyé para asunto";

/// Decodes the text if it is quoted-printable. Adds an empty line for each soft line break removed,
/// so that line numbers stay the same.
pub(super) fn decode_quoted_printable(text: &str) -> String {
    if !text.lines().any(indicates_quoted_printable) {
        return text.to_owned();
    }

    let mut decoded = String::new();
    let mut unwrapped_line = String::new();
    let mut line_breaks = 0;
    // The extra empty line flushes a last line that ends in a soft line break.
    for line in text.lines().chain([""]) {
        line_breaks += 1;
        if let Some(before_soft_break) = line.strip_suffix('=') {
            unwrapped_line.push_str(before_soft_break);
            continue;
        }
        unwrapped_line.push_str(line);
        decoded.push_str(&unescape(&unwrapped_line));
        decoded.push_str(&"\n".repeat(line_breaks));
        unwrapped_line.clear();
        line_breaks = 0;
    }
    decoded
}

fn indicates_quoted_printable(line: &str) -> bool {
    line.eq_ignore_ascii_case("Content-Transfer-Encoding: quoted-printable")
        || (line.ends_with('=') && WRAPPED_LINE_LENGTH.contains(&line.len()))
}

/// Decodes `=XX` escapes, which differ from percent-encoding only in their first character.
fn unescape(line: &str) -> String {
    let is_hex = |byte: &u8| matches!(byte, b'0'..=b'9' | b'A'..=b'F');
    // Convert the line to percent-encoding: protect each literal `%`, and turn the `=` of each
    // valid escape into `%`.
    let line = line.replace('%', "%25");
    let mut parts = line.split('=');
    let mut escaped = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_escape = part.as_bytes().get(..2).is_some_and(|digits| digits.iter().all(is_hex));
        escaped.push(if is_escape { '%' } else { '=' });
        escaped.push_str(part);
    }
    // Read the decoded bytes as UTF-8, or as Windows-1252 if that fails.
    String::from_utf8(percent_decode_str(&escaped).collect())
        .unwrap_or_else(|error| WINDOWS_1252.decode(error.as_bytes()).0.into_owned())
}

/// Removes the `>` marks from the start of quoted lines.
pub(super) fn unquote(text: &str) -> String {
    let mut lines = text.lines().map(|line| match line.strip_prefix('>') {
        Some(quoted) => quoted.trim_start_matches(['>', ' ']),
        None => line,
    });
    lines.join("\n")
}

/// Returns the sender if the line starts a message: `From: Ada <ada@example.org>`, or
/// `On 1 Dec 2026, at 10:15, Ada wrote:`.
pub(super) fn sender(line: &str) -> Option<&str> {
    if let Some(attribution) = line.strip_suffix(" wrote:") {
        return Some(after_timestamp(attribution));
    }
    let (field, value) = line.split_once(':')?;
    let field = field.trim().to_lowercase();
    // A translated field name counts only if an email address follows it.
    let is_sender = field == "from" || (SENDER_FIELDS.contains(&&*field) && value.contains('@'));
    is_sender.then_some(value)
}

/// Returns the text after the date and time: `Ada`, for `On 1 Dec 2026, at 10:15 PM Ada`. It may
/// start with a space or a comma.
fn after_timestamp(attribution: &str) -> &str {
    // Start at the colon of the time, or else at the last comma, and skip to the next letter.
    let last_separator = attribution.rfind(':').or_else(|| attribution.rfind(',')).unwrap_or(0);
    let words = attribution[last_separator..].trim_start_matches(|c: char| !c.is_alphabetic());
    match words.strip_prefix("AM").or_else(|| words.strip_prefix("PM")) {
        Some(name) if name.starts_with([' ', ',']) => name,
        _ => words,
    }
}

/// Returns whether the line is a header field other than the sender, or a MIME boundary.
pub(super) fn is_header(line: &str) -> bool {
    let is_mime_boundary = line.starts_with("--") && !line.contains(' ');
    if is_mime_boundary {
        return true;
    }
    let Some((field, _)) = line.split_once(": ") else { return false };
    let field = field.trim().to_lowercase();
    field.starts_with("content-")
        || field.starts_with("x-")
        || OTHER_FIELDS.split(' ').any(|known| known == field)
}
