//! Decodes file contents: UTF-8, or UTF-16 with a byte order mark, with any line endings.
//!
//! Non-goals: legacy code pages. A file does not declare its code page, and a wrong guess would
//! silently corrupt the text.

use encoding_rs::UTF_8;

use super::translate_ron_errors::Wording;
use super::{FILE_BYTES_MAX, Report, report};

/// The advice for a file that cannot be decoded.
pub const SAVE_AS_UTF8: &str = "save the file with UTF-8 encoding";

/// Decodes a file's bytes, removing any byte order mark and normalizing line endings to `\n`.
///
/// # Errors
/// Fails if the file is too large, or is neither valid UTF-8 nor valid UTF-16.
pub fn decode(name: &str, bytes: &[u8]) -> Result<String, Report> {
    if bytes.len() > FILE_BYTES_MAX {
        let expected = format!("at most {FILE_BYTES_MAX} bytes");
        return Err(report(name, "", 0..0, &Wording::new("the file is too large", expected)));
    }
    decode_any_size(name, bytes)
}

/// Decodes a file's bytes like `decode`, but without the size check, for callers that enforce their
/// own limit.
pub fn decode_any_size(name: &str, bytes: &[u8]) -> Result<String, Report> {
    // A byte order mark overrides UTF-8.
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    // Converting a file's encoding can leave it with a second mark.
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n");
    if !is_malformed {
        return Ok(text);
    }

    let offset = text.find(char::REPLACEMENT_CHARACTER).unwrap_or_default();
    let mut wording = Wording::new(format!("the file isn't {} text", encoding.name()), "UTF-8");
    wording.help = Some(SAVE_AS_UTF8.to_owned());
    Err(report(name, &text, offset..offset + 1, &wording))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_encodings_decode_to_the_same_text() {
        let text = "(\n    title: \"Zürich \u{1f980}\",\n)\n";
        let windows = text.replace('\n', "\r\n");
        let little: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = windows.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [
            text.as_bytes().to_vec(),
            windows.clone().into_bytes(),
            text.replace('\n', "\r").into_bytes(),
            [b"\xef\xbb\xbf", text.as_bytes()].concat(),
            format!("\u{feff}\u{feff}{text}").into_bytes(),
            [b"\xff\xfe", &little[..]].concat(),
            [b"\xfe\xff", &big[..]].concat(),
        ] {
            assert_eq!(decode("x.ron", &bytes).as_deref(), Ok(text), "{:?}", &bytes[..4]);
        }
        assert_eq!(decode("x.ron", b"").as_deref(), Ok(""));
    }

    #[test]
    fn rejects_oversized_and_undecodable_files() {
        let mut large = vec![b' '; FILE_BYTES_MAX + 1];
        let report = decode("x.ron", &large).expect_err("too large");
        assert_eq!(&*report.message, "the file is too large");
        large.truncate(FILE_BYTES_MAX);
        assert!(decode("x.ron", &large).is_ok());
        for (bytes, place) in [
            (&b"(\r\n title: \"Z\xfcrich\")"[..], (2, 11)),
            (b"\xff\xfe(", (1, 1)),
            (b"\xff\xfe\x00\xd8(\x00", (1, 1)),
        ] {
            let report = decode("x.ron", bytes).expect_err("no text");
            assert_eq!((report.line, report.column), place, "{report}");
            assert!(report.to_string().contains("with UTF-8 encoding"), "{report}");
        }
    }
}
