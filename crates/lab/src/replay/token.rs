//! The replay token encoding: `FL3-`, then the length, a checksum and the deflated data in
//! base64url.
//!
//! A token is decoded from the outside in, and each layer is validated before the next, so any
//! pasted text gives a clear error.
//!
//! The bytes that are encoded in base64url are:
//!
//! ```text
//! | length: 3 bytes | checksum: 4 bytes | deflated data: `length` bytes |
//! ```
//!
//! Non-goals: interpreting the data.

use std::fmt;

use data_encoding::BASE64URL_NOPAD;
use faultlab_sim::lookalikes::is_blank;
use faultlab_sim::rng::mix;
use miniz_oxide::deflate::compress_to_vec;
use miniz_oxide::inflate::decompress_to_vec_with_limit;

use crate::parse::source_map::is_quote;

/// The format version of a token for a run without a script or manual actions.
pub(crate) const VERSION: u32 = 3;
/// The format version for a run with a script or manual actions, which older releases would
/// silently skip.
pub(crate) const SCRIPTED_VERSION: u32 = 4;
/// Maximum length of a replay token in characters. It is more than anyone could practically paste.
pub(crate) const TOKEN_CHARS_MAX: usize = 256 * 1024;
/// Maximum size of the decompressed data, the same as the file size limit.
pub(crate) const DATA_BYTES_MAX: usize = 1 << 20;

const PREFIX: &str = "FL";
/// Size of the header field that holds the length of the deflated data.
const LENGTH_BYTES: usize = 3;
/// Size of the token's header: the length field, and 4 bytes for the checksum.
const HEADER_BYTES: usize = LENGTH_BYTES + 4;
/// Number of leading characters of a token that are needed to read its length field: four for
/// `FL3-`, and four that encode the three bytes of the field.
pub const LENGTH_PREFIX_CHARS: usize = 8;
/// The deflate compression level. The highest is used, because the data is small and users copy
/// tokens by hand.
const COMPRESSION_LEVEL: u8 = 10;
/// The prefix that mail clients add to quoted lines.
const MAIL_QUOTE_MARK: char = '>';
/// Maximum length of invalid input to quote in an error.
const QUOTED_CHARS_MAX: usize = 20;

/// An error from decoding a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BadToken {
    /// The text does not start with the prefix of a replay token.
    NoToken(String),
    /// The token has an unsupported format version.
    OtherVersion(String),
    /// The text is longer than `TOKEN_CHARS_MAX`.
    TooLong(usize),
    /// An invalid character and its position, starting at 1.
    Character(char, usize),
    /// The replay token is truncated.
    Cut,
    /// There is extra text after the token.
    Continued,
    /// The checksum does not match, so a character was changed.
    Checksum,
    /// The checksum matches but the data cannot be decompressed, so the token was not produced by
    /// faultlab.
    Broken,
    /// The data decompresses to more than `DATA_BYTES_MAX`.
    Bomb,
}

impl fmt::Display for BadToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BadToken::NoToken(found) => {
                write!(
                    f,
                    "`{found}` isn't a replay token; expected one that begins with FL{VERSION}-"
                )
            }
            BadToken::OtherVersion(found) => {
                write!(
                    f,
                    "the token has format version {found}; expected version {VERSION} or {SCRIPTED_VERSION}"
                )
            }
            BadToken::TooLong(chars) => {
                write!(
                    f,
                    "the token is {chars} characters long; expected {TOKEN_CHARS_MAX} at most"
                )
            }
            BadToken::Character(found, position) => write!(
                f,
                "the token has `{}` at position {position}; expected letters, digits, - and _",
                found.escape_debug()
            ),
            BadToken::Cut => f.write_str("the token is truncated; expected the whole token"),
            BadToken::Continued => {
                f.write_str("there is extra text after the token; expected only the token")
            }
            BadToken::Checksum => f.write_str(
                "the token's checksum doesn't match; expected an exact copy of the token",
            ),
            BadToken::Broken => f.write_str("the token cannot be decompressed"),
            BadToken::Bomb => write!(f, "the token expands to more than {DATA_BYTES_MAX} bytes"),
        }
    }
}

impl std::error::Error for BadToken {}

/// Returns whether a text looks like a token, valid or not, rather than a name or a path.
pub fn is_meant(text: &str) -> bool {
    let Some(after_prefix) = trim_punctuation(text).strip_prefix(PREFIX) else { return false };
    let after_version = after_prefix.trim_start_matches(|c: char| c.is_ascii_digit());
    let has_version = after_version.len() < after_prefix.len();
    has_version && after_version.starts_with('-')
}

/// Strips the quotes, brackets and trailing punctuation around a replay token copied from an email
/// or a web page. The `./` of a path such as `./FL3-kept.ron` is kept, so that the path is not
/// mistaken for a token.
fn trim_punctuation(text: &str) -> &str {
    let opens = |c: char| is_blank(c) || is_quote(c) || "<([`".contains(c);
    let text = text.trim_start_matches(|c| opens(c) || c == MAIL_QUOTE_MARK);
    text.trim_end_matches(|c| !is_token_char(c))
}

/// Returns whether a character can occur in a token.
pub fn is_token_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '-' | '_')
}

/// Reads a replay token's total length in characters from its header. `start` must contain at least
/// the first `LENGTH_PREFIX_CHARS` characters of the token.
pub fn declared_length(start: &str) -> Option<usize> {
    let (prefix, base64) = start.get(..LENGTH_PREFIX_CHARS)?.split_once('-')?;
    let header = BASE64URL_NOPAD.decode(base64.as_bytes()).ok()?;
    let chars = prefix.len() + 1 + encoded_chars(header.get(..LENGTH_BYTES)?);
    (chars <= TOKEN_CHARS_MAX).then_some(chars)
}

/// Returns the number of base64 characters in a replay token. `length` is the length field of the
/// token's header, as big-endian bytes.
fn encoded_chars(length: &[u8]) -> usize {
    let length = length.iter().fold(0, |length, byte| length << 8 | usize::from(*byte));
    // Base64 encodes three bytes in four characters.
    (HEADER_BYTES + length).saturating_mul(4).div_ceil(3)
}

/// Encodes data as a replay token.
pub fn wrap(data: &[u8]) -> String {
    wrap_as(VERSION, data)
}

pub(super) fn wrap_as(version: u32, data: &[u8]) -> String {
    let deflated = compress_to_vec(data, COMPRESSION_LEVEL);
    let length = (deflated.len() as u32).to_be_bytes();
    let mut bytes = length[length.len() - LENGTH_BYTES..].to_vec();
    bytes.extend(checksum(&deflated).to_be_bytes());
    bytes.extend(deflated);
    format!("{PREFIX}{version}-{}", BASE64URL_NOPAD.encode(&bytes))
}

/// Decodes a token, ignoring the whitespace and `>` quote markers that mail clients insert.
///
/// # Errors
/// Fails if the text is not a token, has another version, or has been altered.
pub fn unwrap(text: &str) -> Result<Vec<u8>, BadToken> {
    if text.len() > TOKEN_CHARS_MAX {
        return Err(BadToken::TooLong(text.chars().count()));
    }
    let token: String =
        trim_punctuation(text).chars().filter(|c| !is_blank(*c) && *c != MAIL_QUOTE_MARK).collect();
    let deflated = verified_data(base64_part(&token)?)?;
    decompress_to_vec_with_limit(&deflated, DATA_BYTES_MAX).map_err(|error| match error.status {
        miniz_oxide::inflate::TINFLStatus::HasMoreOutput => BadToken::Bomb,
        _ => BadToken::Broken,
    })
}

/// Checks a token's prefix, version and characters, and returns the part after `FL3-`.
fn base64_part(token: &str) -> Result<&str, BadToken> {
    if !is_meant(token) {
        return Err(BadToken::NoToken(token.chars().take(QUOTED_CHARS_MAX).collect()));
    }
    let (version, base64) = token[PREFIX.len()..].split_once('-').unwrap_or_default();
    if version != VERSION.to_string() && version != SCRIPTED_VERSION.to_string() {
        return Err(BadToken::OtherVersion(version.chars().take(QUOTED_CHARS_MAX).collect()));
    }
    if let Some((index, invalid)) = base64.chars().enumerate().find(|(_, c)| !is_token_char(*c)) {
        let prefix_length = token.len() - base64.len();
        return Err(BadToken::Character(invalid, prefix_length + index + 1));
    }
    Ok(base64)
}

/// Decodes the base64 part of a token, checks it against the length and checksum in its header, and
/// returns the deflated data.
fn verified_data(base64: &str) -> Result<Vec<u8>, BadToken> {
    // If the base64 text ends in a lone character that encodes no byte, drop it so that the rest
    // can be decoded. Only a damaged token ends that way, and the length checks below report the
    // damage.
    let decodable = if base64.len() % 4 == 1 { &base64[..base64.len() - 1] } else { base64 };
    let bytes = decode_leniently(decodable);
    let Some((header, deflated)) = bytes.split_at_checked(HEADER_BYTES) else {
        return Err(BadToken::Cut);
    };
    let (length_field, checksum_field) = header.split_at(LENGTH_BYTES);

    let expected_chars = encoded_chars(length_field);
    if base64.len() < expected_chars {
        return Err(BadToken::Cut);
    }
    if base64.len() > expected_chars {
        return Err(BadToken::Continued);
    }

    // The token has the right length. Decode it strictly too, because a changed last character may
    // alter only unused bits, which the checksum does not cover.
    let strict_bytes = BASE64URL_NOPAD.decode(base64.as_bytes()).map_err(|_| BadToken::Checksum)?;
    if strict_bytes != bytes || checksum(deflated).to_be_bytes() != checksum_field {
        return Err(BadToken::Checksum);
    }
    Ok(deflated.to_vec())
}

/// Decodes base64 without checking the unused bits of the last character. A truncated token then
/// still decodes, so it can be reported as truncated instead of as altered.
fn decode_leniently(text: &str) -> Vec<u8> {
    let mut lenient = BASE64URL_NOPAD.specification();
    lenient.check_trailing_bits = false;
    let lenient = lenient.encoding().expect("a valid encoding with one check less");
    lenient.decode(text.as_bytes()).unwrap_or_default()
}

fn checksum(bytes: &[u8]) -> u32 {
    (stable_hash(bytes) >> 32) as u32
}

/// Hashes bytes. The result is the same on every platform and in every version.
pub(crate) fn stable_hash(bytes: &[u8]) -> u64 {
    bytes.iter().fold(mix(bytes.len() as u64), |hash, byte| mix(hash ^ u64::from(*byte)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DATA: &[u8] = b"the quick brown fox jumps over the lazy dog, and once more over the dog";

    #[test]
    fn data_round_trips() {
        for data in [&b""[..], b"a", b"ab", b"abc", DATA, &vec![7; 100_000]] {
            let token = wrap(data);
            assert!(is_meant(&token));
            assert_eq!(unwrap(&token).as_deref(), Ok(data));
        }
        let folded: Vec<char> = wrap(DATA).chars().collect();
        let folded: Vec<String> = folded.chunks(20).map(|line| line.iter().collect()).collect();
        assert_eq!(unwrap(&folded.join("\n ")).as_deref(), Ok(DATA));
        for token in [
            format!("\u{201c}{}\u{201d}.", wrap(DATA)),
            format!("<{}>,\r\n", folded.join("\r\n")),
            format!("> {}", folded.join("\n> ")),
        ] {
            assert!(is_meant(&token), "{token}");
            assert_eq!(unwrap(&token).as_deref(), Ok(DATA), "{token}");
        }
    }

    #[test]
    fn no_character_can_be_changed_or_left_out() {
        let token = wrap(DATA);
        for place in PREFIX.len() + 2..token.len() {
            assert_eq!(unwrap(&token[..place]), Err(BadToken::Cut), "{place}");
            let mut changed = token.clone().into_bytes();
            changed[place] = if changed[place] == b'A' { b'B' } else { b'A' };
            let changed = String::from_utf8(changed).expect("still ASCII");
            assert!(unwrap(&changed).is_err(), "{place}");
        }
        assert_eq!(unwrap(&format!("{token}A")), Err(BadToken::Continued));
    }

    #[test]
    fn rejects_a_decompression_bomb() {
        let bomb = wrap(&vec![0; DATA_BYTES_MAX + 1]);
        assert!(bomb.len() < TOKEN_CHARS_MAX);
        assert_eq!(unwrap(&bomb), Err(BadToken::Bomb));
    }

    #[test]
    fn rejects_corrupt_data_with_a_valid_checksum() {
        let junk = [0xff; 9];
        let mut bytes = vec![0, 0, 9];
        bytes.extend(checksum(&junk).to_be_bytes());
        bytes.extend(junk);
        let token = format!("FL3-{}", BASE64URL_NOPAD.encode(&bytes));
        assert_eq!(unwrap(&token), Err(BadToken::Broken));
    }

    #[test]
    fn distinguishes_tokens_from_other_text() {
        for text in ["", "FL", "FL-x", "steady", "FLx-1", "FL1", "fl1-AAAA", "./FL1-a.ron"] {
            assert!(!is_meant(text), "{text}");
            assert!(matches!(unwrap(text), Err(BadToken::NoToken(_))), "{text}");
        }
        assert_eq!(unwrap("FL1-AAAA"), Err(BadToken::OtherVersion("1".to_owned())));
        assert_eq!(unwrap("FL3-AA+A"), Err(BadToken::Character('+', 7)));
    }

    /// Replay tokens contain this hash, so changing the hash function would invalidate every
    /// existing token.
    #[test]
    fn the_hash_is_pinned() {
        assert_eq!(stable_hash(b"faultlab"), PINNED);
    }

    const PINNED: u64 = 8_036_707_804_012_053_000;
}
