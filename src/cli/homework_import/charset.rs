//! Detects the character encoding of a list of homework submissions, and decodes it.
//!
//! Unlike our own file formats, a list may be in a legacy code page, because that is what Excel
//! writes. Tokens are ASCII, so a wrong guess can affect only the spelling of a name.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, MACINTOSH, UTF_8};

use crate::lab::parse::encoding::decode_any_size;

/// Magic bytes of document formats that must be exported as text first, each with a description for
/// the error message.
const DOCUMENT_SIGNATURES: [(&[u8], &str); 4] = [
    (b"PK\x03\x04", "a workbook or ZIP archive (such as .xlsx, .ods or .numbers)"),
    (b"\xd0\xcf\x11\xe0", "a Microsoft Office document (such as .xls)"),
    (b"%PDF-", "a PDF document"),
    (b"{\\rtf", "a rich text document"),
];

pub(super) struct Decoded {
    pub text: String,
    /// The name of the encoding, if it had to be guessed.
    pub guessed_encoding: Option<&'static str>,
}

/// Decodes a file into text with `\n` line endings. Fails if it is a document or other binary data.
pub(super) fn decode(bytes: &[u8]) -> Result<Decoded, String> {
    let document = DOCUMENT_SIGNATURES.iter().find(|(signature, _)| bytes.starts_with(signature));
    if let Some((_, kind)) = document {
        let or_unpack = if bytes.starts_with(b"PK") { ", or unpack it" } else { "" };
        return Err(format!("the file is {kind}; export it as CSV or plain text{or_unpack}"));
    }

    let decoded = match decode_unicode(bytes) {
        Some(text) => Decoded { text, guessed_encoding: None },
        None => decode_legacy(bytes),
    };
    // Ignore trailing NUL padding and the DOS end-of-file mark. Any other NUL means binary data.
    let text = decoded.text.trim_end_matches(['\0', '\x1a']);
    if text.contains('\0') {
        let advice = "save it as CSV or plain text with UTF-8 encoding";
        return Err(format!("the file isn't text: it contains NUL bytes; {advice}"));
    }

    let text = text
        .replace("\r\n", "\n")
        .replace(['\r', '\u{85}', '\u{2028}', '\u{2029}'], "\n")
        // Remove every byte order mark, since concatenated files also have them in the middle.
        .replace('\u{feff}', "");
    Ok(Decoded { text: without_colours(&text), ..decoded })
}

/// Decodes valid Unicode, and also damaged UTF-16 if it starts with a byte order mark.
fn decode_unicode(bytes: &[u8]) -> Option<String> {
    if let Ok(text) = decode_any_size("list", bytes) {
        return Some(text);
    }
    let (encoding, _) = Encoding::for_bom(bytes)?;
    // Invalid UTF-8 is left to `decode_legacy`, which can keep the lines that are valid.
    if encoding == UTF_8 {
        return None;
    }
    let (text, ..) = encoding.decode(bytes);
    Some(text.into_owned())
}

/// Removes the colour codes, such as `ESC[1;31m`, from text that was captured from a terminal.
/// Other escape sequences stay.
fn without_colours(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').strip_prefix('m') {
            Some(after) => plain.push_str(after),
            None => plain.extend(["\x1b[", part]),
        }
    }
    plain
}

/// Decodes text in a code page, which it guesses.
fn decode_legacy(bytes: &[u8]) -> Decoded {
    let lines = || bytes.split_inclusive(|byte| b"\r\n".contains(byte));
    let (valid, invalid): (Vec<&[u8]>, Vec<&[u8]>) =
        lines().filter(|line| !line.is_ascii()).partition(|line| str::from_utf8(line).is_ok());
    // A file pasted together from several sources can mix encodings. If at least half of the
    // non-ASCII lines are valid UTF-8, keep those and guess the encoding of only the others.
    let is_mixed = valid.len() >= invalid.len();

    // Excel's "CSV (Macintosh)" format has CR line endings and no LF. The encoding detector cannot
    // recognise that format's code page, so select it directly.
    let is_macintosh_csv = bytes.contains(&b'\r') && !bytes.contains(&b'\n');
    let encoding = if is_macintosh_csv {
        MACINTOSH
    } else {
        let sample = if is_mixed { invalid.concat() } else { bytes.to_vec() };
        let is_last_chunk = true;
        let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
        detector.feed(&sample, is_last_chunk);
        detector.guess(None, Utf8Detection::Deny)
    };

    let text = lines().map(|line| match str::from_utf8(line) {
        Ok(line) if is_mixed => line.into(),
        _ => encoding.decode_without_bom_handling(line).0,
    });
    Decoded {
        text: text.collect(),
        guessed_encoding: (!invalid.is_empty()).then(|| encoding.name()),
    }
}
