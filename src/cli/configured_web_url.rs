//! Finds the URL at which the user hosts faultlab's web build, from `--page` or `page.txt`.

use faultlab_lab::parse::source_map::is_quote;
use faultlab_sim::lookalikes::is_blank;

use super::{CliError, Result};
use crate::cli::files;

/// The file in the configuration directory that holds the URL of the web build.
pub(super) const FILE: &str = "page.txt";
/// Maximum size of `page.txt` in bytes.
const FILE_BYTES_MAX: u64 = 64 * 1024;
/// Prefixes that start a comment line in `page.txt`.
const COMMENT_MARKS: [&str; 3] = ["#", "//", ";"];

/// Returns the web build's URL without any fragment: the value of `--page` if it is set, or else
/// the first URL in `page.txt`.
pub(super) fn resolve_url(page_flag: Option<&str>) -> Result<String> {
    let file = files::config_folder().map(|folder| folder.join(FILE));
    let url = match (page_flag, &file) {
        (Some(url), _) => Some(bare_url(url).replace(' ', "%20")),
        (None, Some(file)) => {
            let text = files::read_if_there(file, FILE_BYTES_MAX)?;
            text.as_deref().and_then(first_url).map(str::to_owned)
        }
        (None, None) => None,
    };
    if let Some(url) = url
        && !url.is_empty()
    {
        return Ok(url);
    }

    let file_name = file.map_or_else(|| FILE.to_owned(), |file| file.display().to_string());
    Err(CliError::from(format!(
        "the URL of the web build is not set; use --page, or put a line such as \
         https://example.org/lab/ in {file_name}"
    )))
}

/// Returns the first URL in `text`, ignoring comment lines. If no URL has a scheme such as
/// `https://`, accepts a line such as `example.org/lab/`.
fn first_url(text: &str) -> Option<&str> {
    let lines = content_lines(text);
    let with_scheme = lines.clone().flat_map(str::split_whitespace).find_map(url_with_scheme);
    with_scheme.or_else(|| lines.map(bare_url).find(|line| looks_like_url(line)))
}

fn content_lines(text: &str) -> impl Iterator<Item = &str> + Clone {
    text.lines().map(|line| line.trim_matches(is_blank)).filter(|line| !is_comment(line))
}

fn is_comment(line: &str) -> bool {
    COMMENT_MARKS.iter().any(|mark| line.starts_with(mark))
}

/// Returns the URL in a word that contains `://`. Skips a label before the scheme, as in
/// `URL=https://…`.
fn url_with_scheme(word: &str) -> Option<&str> {
    let (label_and_scheme, _) = word.split_once("://")?;
    let label = label_and_scheme.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    Some(bare_url(&word[label.len()..]))
}

/// Returns whether a line is one word with a dot, a slash or a port, such as `localhost:8000`. A
/// label that only ends in a colon, such as `URL:`, does not count.
fn looks_like_url(line: &str) -> bool {
    !line.contains(char::is_whitespace) && line.trim_end_matches(':').contains(['.', '/', ':'])
}

/// Strips the fragment from a URL, and any quotes or angle brackets around it.
fn bare_url(url: &str) -> &str {
    let url = url.split('#').next().unwrap_or_default();
    url.trim_matches(|c| is_blank(c) || is_quote(c) || matches!(c, '<' | '>' | '`' | ',' | ';'))
}
