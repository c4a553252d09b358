//! Refuses output that would destroy a file. Every command calls this before it writes anything.
//!
//! An output never replaces the command's input, another of its outputs, or one of faultlab's own
//! files, such as the lesson progress. Any other file may be replaced if the user named it. If the
//! program chose the name, the user must consent.

use std::path::{Path, PathBuf};

use itertools::Itertools;

use super::recognise_file::own_files;
use super::{Result, files};

/// A path to write, and the option or command that asks for it.
#[derive(Clone, Copy)]
pub(super) struct Output<'a> {
    pub option: &'static str,
    pub path: &'a Path,
}

impl<'a> Output<'a> {
    /// Returns the output of an option, if the option was given.
    pub(crate) fn of(option: &'static str, path: Option<&'a Path>) -> Option<Output<'a>> {
        path.map(|path| Output { option, path })
    }
}

/// A file whose name the program chose, and what is to be written to it.
pub(super) struct GeneratedFile {
    pub path: PathBuf,
    pub text: String,
}

/// Refuses an output that is the input, an own file or another output. `argument` selects the
/// command's input, which is a file unless it is a built-in name or a replay token.
pub(super) fn require_distinct<'a>(
    argument: Option<&str>,
    outputs: impl IntoIterator<Item = Output<'a>>,
) -> Result<()> {
    let input = argument.map(Path::new).filter(|input| input.is_file());
    let mut earlier_outputs: Vec<Output<'_>> = Vec::new();
    for output in outputs {
        let is_output = |path: &Path| files::is_same_file(output.path, path);
        let lost = if let Some(input) = input.filter(|input| is_output(input)) {
            format!("the input {}", input.display())
        } else if let Some(own_file) = own_files().iter().find(|own_file| is_output(own_file)) {
            format!("faultlab's own file {}", own_file.display())
        } else if let Some(other) = earlier_outputs.iter().find(|other| is_output(other.path)) {
            format!("{}, which {} writes", other.path.display(), other.option)
        } else {
            if !is_stream(output.path) {
                earlier_outputs.push(output);
            }
            continue;
        };
        let Output { option, path } = output;
        let path = path.display();
        return Err(format!("{option}: {path} would replace {lost}; choose another name").into());
    }
    Ok(())
}

/// Refuses an output that would replace any file.
pub(super) fn require_new(output: Output<'_>) -> Result<()> {
    if replaces_file(output.path) {
        return Err(format!("{} already exists; choose another name", output.path.display()).into());
    }
    require_distinct(None, [output])
}

/// Refuses to change existing files whose names the program chose. A command skips this check if
/// the user has consented with `--overwrite`.
pub(super) fn require_unchanged<'a>(
    generated: impl IntoIterator<Item = &'a GeneratedFile>,
) -> Result<()> {
    let mut changed = Vec::new();
    for GeneratedFile { path, text } in generated {
        // An unreadable file counts as different.
        let has_this_text = || {
            let existing = files::read_bytes(&files::destination(path), text.len() as u64);
            existing.is_ok_and(|bytes| bytes == text.as_bytes())
        };
        if replaces_file(path) && !has_this_text() {
            changed.push(path.display());
        }
    }
    if changed.is_empty() {
        return Ok(());
    }
    let names = changed.iter().join(", ");
    Err(format!("this would replace {names}; choose another folder, or add --overwrite").into())
}

fn replaces_file(path: &Path) -> bool {
    !is_stream(path) && files::destination(path).is_file()
}

/// Returns whether a write adds to what came before, as with a pipe, a device or standard output.
fn is_stream(path: &Path) -> bool {
    files::is_standard_output(path) || (path.exists() && !path.is_file())
}
