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

/// Returns the text with `\n` line endings, and the name of the encoding if it had to be guessed.
pub(super) fn decode(bytes: &[u8]) -> Result<(String, Option<&'static str>), String> {
    if let Some((_, kind)) = DOCUMENT_SIGNATURES.iter().find(|(start, _)| bytes.starts_with(start))
    {
        let or_unpack = if bytes.starts_with(b"PK") { ", or unpack it" } else { "" };
        return Err(format!("the file is {kind}; export it as CSV or plain text{or_unpack}"));
    }
    let (text, guessed) = match (decode_any_size("list", bytes), Encoding::for_bom(bytes)) {
        (Ok(text), _) => (text, None),
        (_, Some((encoding, _))) if encoding != UTF_8 => (encoding.decode(bytes).0.into(), None),
        _ => decode_legacy(bytes),
    };
    let text = text.trim_end_matches(['\0', '\x1a']);
    if text.contains('\0') {
        let advice = "save it as CSV or plain text with UTF-8 encoding";
        return Err(format!("the file isn't text: it contains NUL bytes; {advice}"));
    }
    let text = text.replace("\r\n", "\n").replace(['\r', '\u{85}', '\u{2028}', '\u{2029}'], "\n");
    // Remove every byte order mark, since concatenated files also have them in the middle.
    Ok((without_colours(&text.replace('\u{feff}', "")), guessed))
}

/// Removes the colour codes from text that was captured from a terminal.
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

fn decode_legacy(bytes: &[u8]) -> (String, Option<&'static str>) {
    let lines = || bytes.split_inclusive(|byte| b"\r\n".contains(byte));
    let (valid, invalid): (Vec<&[u8]>, Vec<&[u8]>) =
        lines().filter(|line| !line.is_ascii()).partition(|line| str::from_utf8(line).is_ok());
    // A file pasted together from several sources can mix encodings. If at least half of the
    // non-ASCII lines are valid UTF-8, keep those and guess the encoding of only the others.
    let is_mixed = valid.len() >= invalid.len();
    let encoding = if bytes.contains(&b'\n') || !bytes.contains(&b'\r') {
        let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
        detector.feed(&if is_mixed { invalid.concat() } else { bytes.to_vec() }, true);
        detector.guess(None, Utf8Detection::Deny)
    } else {
        // The file has CR line endings and no LF, as Excel's "CSV (Macintosh)" format does. The
        // encoding detector cannot recognise that format's code page, so select it directly.
        MACINTOSH
    };
    let text = lines().map(|line| match str::from_utf8(line) {
        Ok(line) if is_mixed => line.into(),
        _ => encoding.decode_without_bom_handling(line).0,
    });
    (text.collect(), (!invalid.is_empty()).then(|| encoding.name()))
}
