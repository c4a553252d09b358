//! `faultlab grade`: replays and grades homework submitted as replay tokens.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::present;
use crate::cli::files;
use crate::cli::homework_import::{self, Submission};
use crate::cli::output::control_characters::single_line;
use crate::cli::output::progress_line::set_task;
use crate::cli::output::text_layout::{WIDTH, join_with_and, wrap_hanging};
use crate::cli::{CliError, NOT_AS_EXPECTED, Result, print, print_error};
use crate::lab::parse::source_map::locate_field;
use crate::lab::replay::{ReplayError, token};
use crate::lab::run_source::stem;
use crate::lab::scenario::Scenario;
use crate::lab::scenario::script;
use crate::lab::{Replay, RunCommand, RunSource, Session, decode};
use crate::oracles::display_names;
use crate::sim::Instant;
use crate::talks::format::Homework;
use crate::talks::homework_grading::{Marked, mark, normalize_scenario};

/// The arguments of `grade`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A list of names and replay tokens or links (CSV, a table, plain text or saved email), files
    /// that the lab saved, or a folder of those
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// The talk that set the homework; without it, a run passes if it violates a guarantee
    #[arg(long, value_name = "TALK|FILE")]
    talk: Option<String>,
    /// Print the result as CSV
    #[arg(long)]
    csv: bool,
    #[command(flatten)]
    columns: homework_import::ChosenColumns,
}

/// The column names of the CSV output.
const CSV_COLUMNS: [&str; 5] = ["name", "solved", "faults", "how", "what broke, or what it lacks"];
/// Maximum width of the name column. A longer name gets a line of its own.
const NAME_WIDTH_MAX: usize = 32;

/// The outcome of grading a submission, as shown in the `solved` column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum GradeOutcome {
    Yes,
    No,
    Missing,
    Unreadable,
}

impl GradeOutcome {
    const fn as_str(self) -> &'static str {
        match self {
            GradeOutcome::Yes => "yes",
            GradeOutcome::No => "no",
            GradeOutcome::Missing => "missing",
            GradeOutcome::Unreadable => "unreadable",
        }
    }
}

/// The grading result for one student's submission.
#[derive(Debug)]
struct Row<'a> {
    entry: &'a Submission,
    solved: GradeOutcome,
    marked: Option<Marked>,
    sentences: Vec<String>,
}

/// Key for detecting duplicate submissions: the seed, the user commands and the scenario. The time
/// at which the replay token was saved is ignored.
type DuplicateKey = (u64, Vec<(Instant, RunCommand)>, Scenario);

/// Grades each submission. Exits with 1 if any is wrong, missing or unreadable.
pub fn run(args: &Args) -> Result<ExitCode> {
    let talk = args.talk.as_deref().map(present::talk).transpose()?;
    let homework = match &talk {
        None => None,
        Some((name, talk)) => match &talk.homework {
            Some(homework) => Some(homework),
            None => return Err(CliError::from(format!("the talk {name} has no homework"))),
        },
    };
    let mut entries = Vec::new();
    for path in &args.files {
        let all = if path.is_dir() { files::by_name(path, ".ron")? } else { vec![path.clone()] };
        if all.is_empty() {
            return Err(format!(
                "{} has no .ron file; expected files that the lab saved",
                path.display()
            )
            .into());
        }
        for path in all {
            entries.extend(read(&path, &args.columns)?);
        }
    }
    let rows = grade_all(&entries, homework);
    print(if args.csv { csv(&rows)? } else { table(&rows) })?;
    let is_solved = rows.iter().all(|row| row.solved == GradeOutcome::Yes);
    Ok(ExitCode::from(if is_solved { 0 } else { NOT_AS_EXPECTED }))
}

/// Reads a list, or a file that the lab saved, which is named after its student.
fn read(path: &Path, columns: &homework_import::ChosenColumns) -> Result<Vec<Submission>> {
    let (file, bytes) =
        (path.display().to_string(), files::read_bytes(path, files::FILE_MAX_BYTES)?);
    if bytes.len() as u64 > files::FILE_MAX_BYTES {
        return Err(format!("{file} is larger than {} bytes", files::FILE_MAX_BYTES).into());
    }
    if let Ok(text) = decode(&file, &bytes)
        && let Some(token) = saved_token(&file, &text)
    {
        return Ok(vec![Submission::of_file(stem(path), token)]);
    }
    let list = homework_import::read(&bytes, columns).map_err(|why| format!("{file}: {why}"))?;
    list.notes.iter().for_each(|note| print_error(&format_args!("note: {note}")));
    Ok(list.entries)
}

/// Returns the token of a replay file or a saved script, or why the file is damaged.
fn saved_token(file: &str, text: &str) -> Option<std::result::Result<String, String>> {
    let seed = script::saved_seed(text);
    // The end of a damaged file may be missing, so its start decides.
    let starts_as_replay = text
        .lines()
        .find(|it| !it.starts_with("//"))
        .is_some_and(|it| it.starts_with("Replay(") || it == "(");
    (seed.is_some() || starts_as_replay || locate_field(text, "digest").is_some()).then_some(())?;
    Some(match RunSource::read(file, text) {
        Ok(RunSource::Replay(replay)) => Ok(replay.to_token()),
        Ok(RunSource::Scenario(_, it)) => {
            Ok(Replay::of(&Session::new(it.scenario, seed?)).to_token())
        }
        Err(ReplayError::Unreadable(report)) => Err(report.message.to_string()),
        Err(error) => Err(error.to_string()),
    })
}

fn grade_all<'a>(entries: &'a [Submission], homework: Option<&Homework>) -> Vec<Row<'a>> {
    let mut rows_by_name: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    let mut runs: Vec<(DuplicateKey, &Submission)> = Vec::new();
    let mut rows: Vec<Row<'a>> = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        set_task(&format!("grading submission {} of {}", index + 1, entries.len()));
        let replay = entry.token.as_deref().map(Replay::from_token);
        let mut row = grade(entry, replay.as_ref(), homework);
        if let Some(Ok(replay)) = replay
            && let Ok(scenario) = replay.scenario.scenario()
        {
            let identity = (replay.seed, replay.acts, normalize_scenario(scenario));
            match runs.iter().find(|(known, _)| *known == identity) {
                Some((_, first)) if first.name == entry.name => {}
                Some((_, first)) => {
                    row.sentences.push(format!("This is the same run as {}'s.", first.name));
                }
                None => runs.push((identity, entry)),
            }
        }
        if entry.token.is_some() {
            rows_by_name.entry(&entry.name).or_default().push(index);
        }
        rows.push(row);
    }
    set_task("");
    for indices in rows_by_name.values().filter(|indices| indices.len() > 1) {
        for (number, index) in (1..).zip(indices) {
            let all = indices.len();
            rows[*index].sentences.push(format!("This is submission {number} of {all}."));
        }
    }
    rows
}

fn grade<'a>(
    entry: &'a Submission,
    replay: Option<&std::result::Result<Replay, ReplayError>>,
    homework: Option<&Homework>,
) -> Row<'a> {
    let marked = replay.map(|replay| mark(replay.as_ref().map_err(Clone::clone)?, homework));
    let (solved, sentence) = match &marked {
        None if let Some(why) = &entry.damage => {
            (GradeOutcome::Unreadable, format!("The file cannot be read: {why}."))
        }
        None => (GradeOutcome::Missing, "No replay token was submitted.".to_owned()),
        Some(Err(error)) => {
            let why = match error {
                ReplayError::Token(token::BadToken::NoToken(_)) => {
                    format!("its start is missing or changed; expected FL{}-", token::VERSION)
                }
                ReplayError::Unreadable(report) => report.message.to_string(),
                other => other.to_string(),
            };
            let line = entry.line;
            (
                GradeOutcome::Unreadable,
                format!("The submission on line {line} cannot be read: {why}."),
            )
        }
        Some(Ok(Marked { lacks: Some(reason), .. })) => (GradeOutcome::No, reason.clone()),
        Some(Ok(Marked { broke, .. })) if broke.is_empty() => {
            (GradeOutcome::Yes, "The run solves the exercise.".to_owned())
        }
        Some(Ok(Marked { broke, .. })) => {
            let names: Vec<&str> =
                broke.iter().map(|id| display_names::for_property(id).guarantee).collect();
            let violated = join_with_and(&names, "and");
            (GradeOutcome::Yes, format!("The run solves the exercise. It violates {violated}."))
        }
    };
    Row {
        entry,
        solved,
        marked: marked.and_then(std::result::Result::ok),
        sentences: vec![sentence],
    }
}

impl Row<'_> {
    /// Returns the cells in the order of `CSV_COLUMNS`.
    fn cells(&self) -> [String; 5] {
        let marked = self.marked.as_ref();
        let faults = marked.map(|marked| marked.faults.to_string()).unwrap_or_default();
        let how = marked.map(|marked| marked.how.join("; ")).unwrap_or_default();
        [&self.entry.name, self.solved.as_str(), &faults, &how, &self.sentences.join(" ")]
            .map(strip_control_chars)
    }
}

/// Replaces the characters that would control a terminal or reverse the direction of its text.
fn strip_control_chars(text: &str) -> String {
    let is_bidi = |c: &char| matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    single_line(text).chars().filter(|c| !is_bidi(c)).collect()
}

/// Inserts a space into each word that is wider than `width`, so that it can wrap.
fn break_long_words(text: &str, width: usize) -> String {
    let (mut out, mut column) = (String::new(), 0);
    for c in text.chars() {
        let own = c.width().unwrap_or(0);
        column = if c == ' ' { 0 } else { column + own };
        if column > width {
            out.push(' ');
            column = own;
        }
        out.push(c);
    }
    out
}

fn table(rows: &[Row<'_>]) -> String {
    let head = ["name", "solved", "faults", "", "result"].map(str::to_owned);
    let rows: Vec<[String; 5]> = std::iter::once(head).chain(rows.iter().map(Row::cells)).collect();
    let widest = |column: usize| {
        let widths = rows.iter().map(|row| row[column].width());
        widths.filter(|width| *width <= NAME_WIDTH_MAX).max().unwrap_or(0)
    };
    let (name_width, solved_width) = (widest(0), widest(1));
    let line = |[name, solved, faults, how, result]: &[String; 5]| {
        let (above, name) = if name.width() > name_width {
            (wrap_hanging("", &break_long_words(name, WIDTH)), "")
        } else {
            (String::new(), name.as_str())
        };
        let padding = " ".repeat(name_width - name.width());
        let prefix = format!("{name}{padding}  {solved:solved_width$}  {faults:6}  ");
        let how = if how.is_empty() { String::new() } else { format!(" Injected: {how}.") };
        above
            + &wrap_hanging(
                &prefix,
                &break_long_words(&format!("{result}{how}"), WIDTH - prefix.width()),
            )
    };
    rows.iter().map(line).collect()
}

fn csv(rows: &[Row<'_>]) -> Result<String> {
    // Spreadsheets evaluate a cell that starts with one of these characters as a formula, so such
    // cells are escaped with an apostrophe.
    let is_formula = |cell: &str| cell.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    let escape = |cell: String| if is_formula(&cell) { format!("'{cell}") } else { cell };
    let mut bytes = Vec::new();
    let mut writer = csv::WriterBuilder::new()
        .quote_style(csv::QuoteStyle::Always)
        .terminator(csv::Terminator::CRLF)
        .from_writer(&mut bytes);
    for cells in std::iter::once(CSV_COLUMNS.map(str::to_owned)).chain(rows.iter().map(Row::cells))
    {
        writer.write_record(cells.map(escape)).map_err(io::Error::from)?;
    }
    writer.flush()?;
    drop(writer);
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
