//! Decodes file contents: UTF-8 or UTF-16, with or without a byte order mark, and with any line
//! endings.
//!
//! Non-goals: legacy code pages. A file does not declare its code page, and a wrong guess would
//! silently corrupt the text.

use super::translate_ron_errors::Wording;
use super::{FILE_BYTES_MAX, Report, read_text, report};

/// The advice for a file that cannot be decoded.
pub(crate) const SAVE_AS_UTF8: &str = "save the file with UTF-8 encoding";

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
pub(crate) fn decode_any_size(name: &str, bytes: &[u8]) -> Result<String, Report> {
    // Such a file can be valid UTF-16, and an error would then quote it as garbage.
    if is_macos_metadata(bytes) {
        let wording = Wording::new("this file is hidden macOS metadata", "text");
        return Err(report(name, "", 0..0, &wording));
    }
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => decode_utf16(name, rest, u16::from_le_bytes)?,
        [0xfe, 0xff, rest @ ..] => decode_utf16(name, rest, u16::from_be_bytes)?,
        // Detect UTF-16 without a byte order mark. faultlab's files start with an ASCII character,
        // so in UTF-16 one of the first two bytes is zero.
        [1..=0xff, 0, ..] => decode_utf16(name, bytes, u16::from_le_bytes)?,
        [0, 1..=0xff, ..] => decode_utf16(name, bytes, u16::from_be_bytes)?,
        _ => read_text(name, bytes)?.to_owned(),
    };
    // Strip any remaining byte order mark: converting a file's encoding can leave it with two.
    Ok(text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n"))
}

/// Returns whether a file is in the `AppleDouble` format of `._NAME`, or is a `.DS_Store`.
pub(crate) fn is_macos_metadata(bytes: &[u8]) -> bool {
    bytes.starts_with(b"\x00\x05\x16\x07") || bytes.starts_with(b"\x00\x00\x00\x01Bud1")
}

fn decode_utf16(name: &str, bytes: &[u8], to_unit: fn([u8; 2]) -> u16) -> Result<String, Report> {
    let (pairs, odd_byte) = bytes.as_chunks::<2>();
    let units = pairs.iter().map(|pair| to_unit(*pair));
    // Decoding stops at the first invalid unit, which is where the error will point.
    let text: String = char::decode_utf16(units).map_while(Result::ok).collect();
    if odd_byte.is_empty() && text.encode_utf16().count() == pairs.len() {
        return Ok(text);
    }
    let mut wording = Wording::new("the file isn't valid UTF-16", "UTF-8");
    wording.help = Some(SAVE_AS_UTF8.to_owned());
    Err(report(name, &text, text.len()..text.len(), &wording))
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
            [b"\xff\xfe", &little[..]].concat(),
            [b"\xfe\xff", &big[..]].concat(),
            little,
            big,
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
        for bytes in [&b"(title: \"Z\xfcrich\")"[..], b"\xff\xfe(", b"\xff\xfe\x00\xd8(\x00"] {
            let report = decode("x.ron", bytes).expect_err("no text");
            assert!(report.to_string().contains("with UTF-8 encoding"), "{report}");
        }
    }
}
