//! Finds the URL at which the user hosts faultlab's web build, from `--page` or `page.txt`.

use super::{CliError, Result};
use crate::cli::files;
use crate::lab::parse::source_map::{is_blank, is_quote};

/// The file in the configuration directory that holds the URL of the web build.
const FILE: &str = "page.txt";
/// Maximum size of `page.txt` in bytes.
const FILE_BYTES_MAX: u64 = 64 * 1024;
/// Prefixes that start a comment line in `page.txt`.
const COMMENT_MARKS: [&str; 3] = ["#", "//", ";"];

/// Returns the web build's URL without any fragment: `given` if set, or else the first URL in
/// `page.txt`.
pub(super) fn resolve_url(given: Option<&str>) -> Result<String> {
    let file = files::config_folder().map(|folder| folder.join(FILE));
    let url = match (given, &file) {
        (Some(given), _) => Some(bare_url(given).replace(' ', "%20")),
        (None, Some(file)) => files::read_if_there(file, FILE_BYTES_MAX)?
            .and_then(|text| first_url(&text).map(str::to_owned)),
        (None, None) => None,
    };
    url.filter(|url| !url.is_empty()).ok_or_else(|| {
        let file = file.map_or_else(|| FILE.to_owned(), |file| file.display().to_string());
        CliError::from(format!(
            "the URL of the web build is not set; use --page, or put a line such as \
             https://example.org/lab/ in {file}"
        ))
    })
}

/// Returns the first URL in `text`, ignoring comment lines. If no URL has a scheme such as
/// `https://`, accepts a line such as `example.org/lab/`.
fn first_url(text: &str) -> Option<&str> {
    let is_comment = |line: &&str| COMMENT_MARKS.iter().any(|mark| line.starts_with(mark));
    let lines = text.lines().map(|line| line.trim_matches(is_blank));
    let lines = lines.filter(|line| !is_comment(line));
    let with_scheme = lines.clone().flat_map(str::split_whitespace).find_map(|word| {
        // Skip a label before the scheme, as in `URL=https://…`.
        let label = word.split_once("://")?.0.trim_end_matches(|c: char| c.is_ascii_alphabetic());
        Some(bare_url(&word[label.len()..]))
    });
    let is_url = |line: &&str| {
        !line.contains(char::is_whitespace) && line.trim_end_matches(':').contains(['.', '/', ':'])
    };
    with_scheme.or_else(|| lines.map(bare_url).find(is_url))
}

/// Strips the fragment from a URL, and any quotes or angle brackets around it.
fn bare_url(url: &str) -> &str {
    let url = url.split('#').next().unwrap_or_default();
    url.trim_matches(|c| is_blank(c) || is_quote(c) || matches!(c, '<' | '>' | '`' | ',' | ';'))
}
