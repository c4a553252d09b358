//! Reads the homework that a class has handed in.
//!
//! A student hands in a *replay token*, a long word that starts with `FL3-` and encodes their run,
//! or a *replay file*, which holds the same run as RON. Each file on the command line is one of:
//!
//! - a `list` of students: CSV, a Markdown table, or one name and token to a line;
//! - saved `mail`, in which each message belongs to its sender;
//! - one student's `own_file`, which is named after them, as in the `folder` of a learning
//!   platform.
//!
//! What cannot be read exactly is refused, because a wrong guess gives a student another's mark.

mod columns;
mod folder;
mod headings;
mod list;
mod mail;
mod names_on_lines;
mod order;
mod own_file;
mod rows;
#[cfg(test)]
mod tests;
mod tokens;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use folder::{EntryKind, Owner};
pub(crate) use order::Order;

use crate::cli::files;

/// Size limit for a list or a student's file.
const FILE_MAX_BYTES: u64 = files::FILE_MAX_BYTES;
/// Size limit for saved mail, in which a class may have attached screenshots.
const MAIL_MAX_BYTES: u64 = 512 << 20;

const LIST_ADVICE: &str = "expected a list, so export a workbook as CSV, and unpack an archive";

/// A student, or a group that hands in together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Student {
    pub name: String,
    /// Tells namesakes apart: an email address, a number or a folder. It may be empty.
    id: String,
}

impl Student {
    /// Returns a value that is equal for the submissions of one student.
    pub(crate) fn identity(&self) -> (String, String) {
        // The owner of an address may type their name differently each time.
        let name = if self.id.contains('@') { "" } else { &self.name };
        (name.to_lowercase(), self.id.to_lowercase())
    }
}

/// What a student handed in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Work {
    /// A replay token, which may be damaged.
    Token(String),
    Nothing,
    /// Why the student's file cannot be read.
    Unreadable(String),
}

/// One submission, or one student who submitted nothing.
#[derive(Clone, Debug)]
pub(crate) struct Submission {
    pub student: Student,
    pub work: Work,
    /// Where the teacher finds it, such as `line 3 of class.csv`.
    pub place: String,
    /// When it was handed in, if the file says so.
    pub order: Option<Order>,
    /// Whether it is a row of a list, and not a file or message of its own.
    is_listed: bool,
}

/// The columns that the teacher named, each by its heading or its number.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct ChosenColumns {
    /// The column with the students' names, by heading or number; repeat it for first and last
    /// names
    #[arg(long, value_name = "COLUMN")]
    name_column: Vec<String>,
    /// The column with the tokens, by heading or number; repeat it for several. Tokens elsewhere
    /// are ignored
    #[arg(long, value_name = "COLUMN")]
    token_column: Vec<String>,
}

/// The submissions of a class.
#[derive(Debug, Default)]
pub(crate) struct Class {
    pub submissions: Vec<Submission>,
    /// What was skipped, and where the names come from.
    pub notes: Vec<String>,
}

/// How a file came to be read. That decides whether a text file can be a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Source {
    OnlyArgument,
    OneOfSeveralArguments,
    InFolder,
}

/// Reads the files and folders of the command line. Fails if one does not exist, if a list cannot
/// be read exactly, or if there is no submission at all.
pub(crate) fn read(paths: &[PathBuf], columns: &ChosenColumns) -> Result<Class, String> {
    let mut class = Class::default();
    let source =
        if paths.len() == 1 { Source::OnlyArgument } else { Source::OneOfSeveralArguments };
    for path in paths {
        // A pattern such as `class/*` also names `__MACOSX`, but no dot file.
        let is_dot_file = path.file_name().unwrap_or_default().to_string_lossy().starts_with('.');
        if paths.len() > 1 && !is_dot_file && folder::is_clutter(path) {
            class.skip(path.display(), folder::NOT_A_SUBMISSION);
        } else if path.is_dir() {
            class.add_folder(path, columns)?;
        } else if path.is_symlink() || path.exists() {
            let owner = Owner::of(path, path.parent().unwrap_or(path));
            class.add_file(path, &owner, source, columns)?;
        } else {
            return Err(format!("cannot read {}: there is no such file or folder", path.display()));
        }
    }

    if class.submissions.is_empty() {
        let notes = class.notes.join("; ");
        return Err(format!("there is no submission; expected files that the lab saved ({notes})"));
    }
    class.skip_attachments();
    class.distinguish_namesakes();
    Ok(class)
}

impl Class {
    fn add_folder(&mut self, folder: &Path, columns: &ChosenColumns) -> Result<(), String> {
        let entries = folder::entries(folder)?;
        if entries.is_empty() {
            self.skip(folder.display(), "the folder is empty");
        }
        let mut latest_with_work = PathBuf::new();
        for folder::Entry { path, kind } in entries {
            let owner = Owner::of(&path, folder);
            let count_before = self.submissions.len();
            match kind {
                EntryKind::File => self.add_file(&path, &owner, Source::InFolder, columns)?,
                // A folder comes after its contents.
                EntryKind::Folder if latest_with_work.starts_with(&path) => {
                    self.adopt_pictures(&path);
                }
                EntryKind::Folder => self.add_own(&path, &owner, Work::Nothing),
                EntryKind::Unreadable(why) => self.add_own(&path, &owner, Work::Unreadable(why)),
                EntryKind::Skipped(why) => self.skip(path.display(), why),
            }
            if self.submissions.len() > count_before {
                latest_with_work = path;
            }
        }
        Ok(())
    }

    /// If a subfolder has the run of just one student, takes its pictures for their screenshots.
    fn adopt_pictures(&mut self, subfolder: &Path) {
        let (pictures, others): (Vec<_>, Vec<_>) = self
            .submissions
            .iter_mut()
            .filter(|submission| Path::new(&submission.place).parent() == Some(subfolder))
            .partition(|submission| folder::is_picture(Path::new(&submission.place)));
        if let [Submission { student, work: Work::Token(_), .. }] = &others[..] {
            for picture in pictures {
                picture.student = student.clone();
            }
        }
    }

    /// Adds the submissions in a file. They belong to `owner`, unless the file is mail or a list.
    fn add_file(
        &mut self,
        path: &Path,
        owner: &Owner,
        source: Source,
        columns: &ChosenColumns,
    ) -> Result<(), String> {
        let file = path.display().to_string();
        let in_file = |why| format!("{file}: {why}");
        if let Some(format) = mail::Format::of(path)
            && !owner.is_certain
        {
            let bytes = read_bytes(path, MAIL_MAX_BYTES).map_err(in_file)?;
            self.submissions.extend(mail::read(&bytes, format, &file).map_err(in_file)?);
            return Ok(());
        }

        let works = match read_bytes(path, FILE_MAX_BYTES).and_then(|bytes| decode(&bytes)) {
            Err(why) if source == Source::OnlyArgument => {
                return Err(in_file(format!("{why}; {LIST_ADVICE}")));
            }
            Err(why) => vec![Work::Unreadable(why)],
            Ok(text) if !owner.is_certain && is_list(path, &text, source) => {
                return list::read(&text, &file, columns, self).map_err(in_file);
            }
            Ok(text) => own_file::read(&text, owner.is_certain),
        };
        let has_run = works.iter().any(|work| matches!(work, Work::Token(_)));
        if !has_run && folder::is_usually_no_submission(path) {
            self.skip(file, folder::NOT_A_SUBMISSION);
            return Ok(());
        }
        for work in works {
            self.add_own(path, owner, work);
        }
        Ok(())
    }

    fn add_own(&mut self, path: &Path, owner: &Owner, work: Work) {
        self.submissions.push(Submission {
            student: owner.student.clone(),
            work,
            place: path.display().to_string(),
            order: None,
            is_listed: false,
        });
    }

    fn skip(&mut self, place: impl std::fmt::Display, why: &str) {
        self.notes.push(format!("skipped {place}: {why}"));
    }

    /// Leaves out what a student sent beside a run, such as a screenshot or a question.
    fn skip_attachments(&mut self) {
        let has_run = |submission: &Submission| matches!(submission.work, Work::Token(_));
        let all = std::mem::take(&mut self.submissions);
        let with_run = all.iter().filter(|submission| has_run(submission));
        let students_with_run: BTreeSet<_> =
            with_run.map(|submission| submission.student.identity()).collect();

        for submission in all {
            let is_attachment = !submission.is_listed
                && !has_run(&submission)
                && students_with_run.contains(&submission.student.identity());
            if !is_attachment {
                self.submissions.push(submission);
                continue;
            }
            let why =
                if let Work::Unreadable(why) = &submission.work { why } else { "it has no run" };
            let name = &submission.student.name;
            self.skip(&submission.place, &format!("{why}, and {name} has another submission"));
        }
    }

    /// Adds the ID to the names of different students who have the same name.
    fn distinguish_namesakes(&mut self) {
        let mut ids_by_name: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for Submission { student, .. } in &self.submissions {
            ids_by_name
                .entry(student.name.to_lowercase())
                .or_default()
                .insert(student.id.to_lowercase());
        }
        for Submission { student, .. } in &mut self.submissions {
            let has_namesake = ids_by_name[&student.name.to_lowercase()].len() > 1;
            if has_namesake && !student.id.is_empty() {
                student.name = format!("{} ({})", student.name, student.id);
            }
        }
    }
}

/// Decides whether a text is a list of students, or the work of the student after whom it is named.
fn is_list(path: &Path, text: &str, source: Source) -> bool {
    if own_file::is_saved_by_lab(text) || tokens::is_only_token(text) {
        return false;
    }
    let extension = path.extension().unwrap_or_default().to_ascii_lowercase();
    let is_table = extension == "csv" || extension == "tsv";
    match source {
        Source::OnlyArgument => true,
        Source::OneOfSeveralArguments => is_table || tokens::has_several_labels(text),
        // A folder may also hold the class's roster, or an earlier table of marks.
        Source::InFolder => is_table && !tokens::distinct(text).is_empty(),
    }
}

fn read_bytes(path: &Path, bytes_max: u64) -> Result<Vec<u8>, String> {
    let bytes = files::read_bytes(path, bytes_max).map_err(|error| error.why)?;
    if bytes.len() as u64 > bytes_max {
        return Err(format!("it is larger than {bytes_max} bytes"));
    }
    Ok(bytes)
}

/// Decodes text in any encoding that a spreadsheet saves, with `\n` as its line break.
fn decode(bytes: &[u8]) -> Result<String, String> {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(bytes, true);
    let (text, ..) = detector.guess(None, Utf8Detection::Allow).decode(bytes);
    if text.contains('\0') {
        return Err("it is not a text file".to_owned());
    }
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}
