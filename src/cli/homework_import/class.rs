//! Collects the submissions of a class from lists, folders and students' own files.
//!
//! Every file gives at least one submission, or a note that says why it was skipped.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::folder::{self, Entry, Student};
use super::{ChosenColumns, Submission, SubmissionList, charset, read_list, saved_file, tokens_in};
use crate::cli::files::{self, FILE_MAX_BYTES};
use crate::lab::parse::source_map::has_field;

/// In a folder, a file with one of these endings names its students itself.
const LIST_EXTENSIONS: [&str; 4] = ["csv", "tsv", "eml", "mbox"];

/// How the command line leads to a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Given {
    Alone,
    AmongOthers,
    InFolder,
}

enum Contents {
    List(SubmissionList),
    /// One student's tokens, each with its line.
    Tokens(Vec<(usize, String)>),
    /// Why a file that the lab saved cannot be graded.
    Damaged(String),
}

struct Class<'a> {
    columns: &'a ChosenColumns,
    list: SubmissionList,
}

impl Student {
    fn submission(&self, file: &Path) -> Submission {
        let (name, id, file) = (self.name.clone(), self.id.clone(), Some(file.to_owned()));
        Submission { line: 1, name, id, file, is_named: true, token: None, damage: None }
    }
}

impl Class<'_> {
    fn read(&self, path: &Path, student: &Student, given: Given) -> Result<Contents, String> {
        let bytes = files::read_bytes(path, FILE_MAX_BYTES).map_err(|error| error.why)?;
        if bytes.len() as u64 > FILE_MAX_BYTES {
            return Err(format!("the file is larger than {FILE_MAX_BYTES} bytes"));
        }
        let (text, guessed) = charset::decode(&bytes)?;
        let tokens = tokens_in(&text);
        if (tokens.is_empty() || has_field(&text, "digest"))
            && let Some(token) = saved_file::token(&text)
        {
            return Ok(token.map_or_else(Contents::Damaged, |it| Contents::Tokens(vec![(1, it)])));
        }
        let list = read_list(&text, guessed, self.columns);
        let extension = path.extension().unwrap_or_default();
        let is_meant_as_list = given != Given::InFolder
            || LIST_EXTENSIONS.iter().any(|it| extension.eq_ignore_ascii_case(it));
        // The words around one student's token can look like a name.
        let is_list = |list: &SubmissionList| match list.named_senders() {
            0 => is_meant_as_list && list.entries.len() > 1,
            1 => is_meant_as_list,
            _ => true,
        };
        match list {
            _ if given == Given::Alone => list.map(Contents::List),
            _ if tokens.is_empty() => Err("it has no replay and no replay token".to_owned()),
            _ if student.is_certain => Ok(Contents::Tokens(tokens)),
            Ok(mut list) if is_list(&list) => {
                // If this is one student's file after all, their name must not be lost.
                for entry in list.entries.iter_mut().filter(|it| !it.is_named || !is_meant_as_list)
                {
                    entry.name = format!("{} ({})", entry.name, student.name);
                }
                Ok(Contents::List(list))
            }
            Err(why) if is_meant_as_list || tokens.len() > 1 => Err(why),
            _ => Ok(Contents::Tokens(tokens)),
        }
    }

    fn add_file(&mut self, path: &Path, student: &Student, given: Given) -> Result<(), String> {
        let (own, file) = (student.submission(path), path.display());
        match self.read(path, student, given) {
            Err(why) if given == Given::Alone => return Err(format!("{file}: {why}")),
            Err(why) | Ok(Contents::Damaged(why)) => {
                self.list.entries.push(Submission { damage: Some(why), ..own });
            }
            Ok(Contents::Tokens(tokens)) => {
                let one = |(line, token)| Submission { line, token: Some(token), ..own.clone() };
                self.list.entries.extend(tokens.into_iter().map(one));
            }
            Ok(Contents::List(list)) if given == Given::Alone => self.list = list,
            Ok(Contents::List(list)) => {
                if given == Given::InFolder {
                    self.list.notes.push(format!("read {file} as a list of students"));
                }
                self.list.notes.extend(list.notes.iter().map(|note| format!("{file}: {note}")));
                self.list.entries.extend(list.entries);
            }
        }
        Ok(())
    }

    fn add_folder(&mut self, folder: &Path) -> Result<(), String> {
        let entries = folder::entries(folder)?;
        if entries.is_empty() {
            self.skip(folder, "the folder is empty");
        }
        for (path, entry) in entries {
            let student = Student::of(&path, folder);
            let own = student.submission(&path);
            match entry {
                Entry::File => self.add_file(&path, &student, Given::InFolder)?,
                Entry::EmptyFolder => self.list.entries.push(own),
                Entry::Closed(why) => {
                    self.list.entries.push(Submission { damage: Some(why), ..own });
                }
                Entry::Skipped(why) => self.skip(&path, why),
            }
        }
        Ok(())
    }

    fn skip(&mut self, path: &Path, why: &str) {
        self.list.notes.push(format!("skipped {}: {why}", path.display()));
    }

    /// Leaves out what a student handed in beside a run, such as a screenshot.
    fn skip_attachments(&mut self) {
        let all = std::mem::take(&mut self.list.entries);
        let student = |it: &Submission| (it.name.clone(), it.id.clone());
        let with_run: BTreeSet<_> =
            all.iter().filter(|it| it.token.is_some()).map(student).collect();
        for entry in all {
            match &entry.file {
                Some(file) if entry.token.is_none() && with_run.contains(&student(&entry)) => {
                    let why = entry.damage.as_deref().unwrap_or("the folder is empty");
                    self.skip(file, &format!("{why}; {} has another submission", entry.name));
                }
                _ => self.list.entries.push(entry),
            }
        }
    }
}

/// Reads the files and folders of the command line. Fails if one does not exist, if the only one is
/// an unusable list, or if there is no submission at all.
pub(crate) fn read(paths: &[PathBuf], columns: &ChosenColumns) -> Result<SubmissionList, String> {
    let mut class = Class { columns, list: SubmissionList::default() };
    let given = if paths.len() == 1 { Given::Alone } else { Given::AmongOthers };
    for path in paths {
        if path.is_dir() {
            class.add_folder(path)?;
        } else if path.is_symlink() || path.exists() {
            class.add_file(path, &Student::of(path, path.parent().unwrap_or(path)), given)?;
        } else {
            return Err(format!("cannot read {}: there is no such file or folder", path.display()));
        }
    }
    if class.list.entries.is_empty() {
        let notes = class.list.notes.join("; ");
        return Err(format!("there is no submission; expected files that the lab saved ({notes})"));
    }
    class.skip_attachments();
    class.list.distinguish_namesakes(|it| it.file.is_some());
    Ok(class.list)
}
