//! Email syntax: quoted-printable encoding, quoted lines and header fields.

use std::ops::RangeInclusive;

use encoding_rs::WINDOWS_1252;
use percent_encoding::percent_decode_str;

/// Typical lengths of a quoted-printable line that ends in a soft line break. RFC 2045 allows at
/// most 76 characters.
const WRAPPED_LINE_LENGTH: RangeInclusive<usize> = 70..=76;
/// The name of the sender field, as mail programs show it in several languages.
const SENDER_FIELDS: [&str; 7] = ["from", "von", "de", "da", "van", "od", "från"];

/// Decodes the text if it is quoted-printable. Adds an empty line for each soft line break removed,
/// so that line numbers stay the same.
pub(super) fn decode_quoted_printable(text: &str) -> String {
    let is_evidence = |line: &str| {
        line.eq_ignore_ascii_case("Content-Transfer-Encoding: quoted-printable")
            || (line.ends_with('=') && WRAPPED_LINE_LENGTH.contains(&line.len()))
    };
    if !text.lines().any(is_evidence) {
        return text.to_owned();
    }
    let (mut decoded, mut joined, mut breaks) = (String::new(), String::new(), 0);
    for line in text.lines().chain([""]) {
        breaks += 1;
        joined.push_str(line.strip_suffix('=').unwrap_or(line));
        if !line.ends_with('=') {
            decoded.push_str(&unescape(&std::mem::take(&mut joined)));
            decoded.push_str(&"\n".repeat(std::mem::take(&mut breaks)));
        }
    }
    decoded
}

/// Decodes `=XX` escapes, which differ from percent-encoding only in their first character.
fn unescape(line: &str) -> String {
    let is_hex = |byte: &u8| matches!(byte, b'0'..=b'9' | b'A'..=b'F');
    let line = line.replace('%', "%25");
    let mut parts = line.split('=');
    let mut escaped = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_escape = part.as_bytes().get(..2).is_some_and(|pair| pair.iter().all(is_hex));
        escaped.push(if is_escape { '%' } else { '=' });
        escaped.push_str(part);
    }
    String::from_utf8(percent_decode_str(&escaped).collect())
        .unwrap_or_else(|error| WINDOWS_1252.decode(error.as_bytes()).0.into_owned())
}

/// Removes the `>` marks from the start of quoted lines.
pub(super) fn unquote(text: &str) -> String {
    let lines = text.lines().map(|line| match line.strip_prefix('>') {
        Some(quoted) => quoted.trim_start_matches(['>', ' ']),
        None => line,
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns the sender if the line starts a message: `From: Ada <ada@example.org>`, or
/// `On 1 Dec 2026, at 10:15, Ada wrote:`.
pub(super) fn sender(line: &str) -> Option<&str> {
    if let Some(attribution) = line.strip_suffix(" wrote:") {
        let after_time = attribution.rfind(':').map(|colon| &attribution[colon..]);
        let after_date = || attribution.rfind(',').map(|comma| &attribution[comma..]);
        let rest = after_time.or_else(after_date).unwrap_or(attribution);
        let rest = rest.trim_start_matches(|c: char| !c.is_alphabetic());
        let names = ["AM", "PM"].iter().filter_map(|half| rest.strip_prefix(half));
        return names.filter(|name| name.starts_with([' ', ','])).chain([rest]).next();
    }
    let (field, value) = line.split_once(':')?;
    let field = field.trim().to_lowercase();
    let is_sender = field == "from" || (SENDER_FIELDS.contains(&&*field) && value.contains('@'));
    is_sender.then_some(value)
}

/// Returns whether the line is a header field other than the sender, or a MIME boundary.
pub(super) fn is_header(line: &str) -> bool {
    const FIELDS: &str = "to cc bcc date sent subject reply-to received return-path message-id \
                          mime-version an betreff datum gesendet à objet envoyé para asunto";
    let field = line.split_once(": ").map(|(field, _)| field.trim().to_lowercase());
    (line.starts_with("--") && !line.contains(' '))
        || field.is_some_and(|field| {
            field.starts_with("content-")
                || field.starts_with("x-")
                || FIELDS.split(' ').any(|known| known == field)
        })
}
