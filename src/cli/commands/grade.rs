//! `faultlab grade`: replays and grades homework submitted as replay tokens.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::ExitCode;

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::present;
use crate::cli::homework_import::{self, Submission};
use crate::cli::output::control_characters::single_line;
use crate::cli::output::progress_line::set_task;
use crate::cli::output::text_layout::{WIDTH, wrap_hanging};
use crate::cli::{NOT_AS_EXPECTED, Result, print, print_error};
use crate::english;
use crate::lab::parse::name_lookup;
use crate::lab::parse::translate_ron_errors::one_of;
use crate::lab::replay::{ReplayError, token};
use crate::lab::scenario::Scenario;
use crate::lab::{Replay, RunCommand};
use crate::oracles::display_names;
use crate::sim::Instant;
use crate::talks::exercises::Exercise;
use crate::talks::homework_grading::{Marked, normalize_scenario};

/// The arguments of `grade`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A list of names and replay tokens or links (CSV, a table, plain text or saved email), files
    /// that the lab saved, or a folder of those, with its subfolders
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// The talk that set the homework; without it, a run passes if it violates a guarantee
    #[arg(long, value_name = "TALK|FILE")]
    talk: Option<String>,
    /// The exercise that you set, if the talk has had several: `stale-read` or `gray-failure` for
    /// `silence` [default: a run may solve either]
    #[arg(long, value_name = "NAME", requires = "talk")]
    exercise: Option<String>,
    /// Print the result as CSV
    #[arg(long)]
    csv: bool,
    #[command(flatten)]
    columns: homework_import::ChosenColumns,
}

/// The column names of the CSV output.
const CSV_COLUMNS: [&str; 5] = ["name", "solved", "faults", "how", "what broke, or what it lacks"];
const CHANGED_RUN: &str = "A corrected bug has changed this run, unless it was edited. This is the \
                           result of the same actions now, and the student may have seen another.";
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
    /// The name of the exercise that the run solves, if its talk has had several.
    exercise: Option<&'static str>,
    marked: Option<Marked>,
    sentences: Vec<String>,
}

/// Key for detecting duplicate submissions: the seed, the user commands and the scenario. The time
/// at which the replay token was saved is ignored.
type DuplicateKey = (u64, Vec<(Instant, RunCommand)>, Scenario);

/// Grades each submission. Exits with 1 if any is wrong, missing or unreadable.
pub fn run(args: &Args) -> Result<ExitCode> {
    let exercises = exercises(args)?;
    let class = homework_import::read(&args.files, &args.columns)?;
    let rows = grade_all(&class.entries, &exercises);
    if args.talk.is_none() {
        print_error(
            &"note: without --talk, a run passes if it violates any guarantee, even by one slow request",
        );
    }
    for note in class.notes.iter().chain(&exercises_note(&exercises, &rows)) {
        print_error(&format_args!("note: {}", strip_control_chars(note)));
    }
    print(if args.csv { csv(&rows)? } else { table(&rows) })?;
    let is_solved = rows.iter().all(|row| row.solved == GradeOutcome::Yes);
    Ok(ExitCode::from(if is_solved { 0 } else { NOT_AS_EXPECTED }))
}

/// Lists the exercises that a run may solve. There is at least one.
fn exercises(args: &Args) -> Result<Vec<Exercise>> {
    let Some(wanted) = &args.talk else { return Ok(vec![Exercise::ANY_VIOLATION]) };
    let (name, talk) = present::talk(wanted)?;
    let homework = talk.homework.ok_or_else(|| format!("the talk {name} has no homework"))?;
    let mut all = Exercise::all_of(&name, homework);
    if let Some(wanted) = &args.exercise {
        let names: Vec<&str> = all.iter().filter_map(Exercise::name).collect();
        if names.is_empty() {
            return Err(format!("the talk {name} has only one exercise; omit --exercise").into());
        }
        let found = name_lookup::find(wanted, names.iter().copied())
            .ok_or_else(|| name_lookup::unknown("exercise", wanted, &one_of(&names), &names))?;
        all.retain(|it| it.name() == Some(found));
    }
    Ok(all)
}

/// Says how many runs solve each exercise, if they had a choice.
fn exercises_note(exercises: &[Exercise], rows: &[Row<'_>]) -> Option<String> {
    let solved = |(name, releases)| {
        let count = rows.iter().filter(|row| row.exercise == Some(name)).count();
        format!("`{name}` ({releases}), solved by {count}")
    };
    let all: Vec<String> = exercises.iter().filter_map(|it| it.edition).map(solved).collect();
    (all.len() > 1).then(|| {
        format!(
            "a run passes if it solves any exercise that this talk has had: {}. A run does not \
             record which one you set, so name it with --exercise to accept only that one",
            all.join("; ")
        )
    })
}

fn grade_all<'a>(entries: &'a [Submission], exercises: &[Exercise]) -> Vec<Row<'a>> {
    let mut rows_by_name: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    let mut runs: Vec<(DuplicateKey, &Submission)> = Vec::new();
    let mut rows: Vec<Row<'a>> = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        set_task(&format!("grading submission {} of {}", index + 1, entries.len()));
        let replay = entry.token.as_deref().map(Replay::from_token);
        let mut row = match &replay {
            Some(Ok(replay)) => grade(entry, replay, exercises),
            Some(Err(error)) => Row::unreadable(entry, error),
            None => Row::without_token(entry),
        };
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

/// Marks a run against the first exercise that it solves, or else against each.
fn grade<'a>(entry: &'a Submission, replay: &Replay, exercises: &[Exercise]) -> Row<'a> {
    let mut row = Row { sentences: Vec::new(), ..Row::new(entry, GradeOutcome::No, String::new()) };
    let mut has_changed = false;
    for exercise in exercises {
        let marked = match exercise.mark(replay) {
            Ok(graded) => {
                has_changed |= graded.has_changed;
                graded.marked
            }
            Err(error) => return Row::unreadable(entry, &error),
        };
        let name = exercise.name();
        let Some(reason) = &marked.lacks else {
            row = Row::solved(entry, marked, name);
            // The student may have been set the current exercise, and have broken its rules.
            let current = exercises[0].name().filter(|it| Some(*it) != name);
            row.sentences
                .extend(current.map(|exercise| format!("It does not solve `{exercise}`.")));
            break;
        };
        row.sentences.extend(name.map(|name| format!("Against `{name}`:")));
        row.sentences.push(reason.clone());
        // The first exercise is the current one. A former one may not even replay the run.
        row.marked.get_or_insert(marked);
    }
    if has_changed {
        row.sentences.insert(0, CHANGED_RUN.to_owned());
    }
    row
}

impl<'a> Row<'a> {
    fn new(entry: &'a Submission, solved: GradeOutcome, sentence: String) -> Row<'a> {
        Row { entry, solved, exercise: None, marked: None, sentences: vec![sentence] }
    }

    fn solved(entry: &'a Submission, marked: Marked, exercise: Option<&'static str>) -> Row<'a> {
        let name = exercise.map(|name| format!(" `{name}`")).unwrap_or_default();
        let mut row =
            Row::new(entry, GradeOutcome::Yes, format!("The run solves the exercise{name}."));
        let broke: Vec<&str> =
            marked.broke.iter().map(|id| display_names::for_property(id).guarantee).collect();
        if !broke.is_empty() {
            row.sentences.push(format!("It violates {}.", english::list(&broke, "and")));
        }
        Row { exercise, marked: Some(marked), ..row }
    }

    fn without_token(entry: &'a Submission) -> Row<'a> {
        let Some((file, why)) = entry.file.as_ref().zip(entry.damage.as_ref()) else {
            let sentence = "No replay token was submitted.".to_owned();
            return Row::new(entry, GradeOutcome::Missing, sentence);
        };
        let file = file.file_name().unwrap_or_default().display();
        Row::new(entry, GradeOutcome::Unreadable, format!("The file {file} cannot be read: {why}."))
    }

    fn unreadable(entry: &'a Submission, error: &ReplayError) -> Row<'a> {
        let why = match error {
            ReplayError::Token(token::BadToken::NoToken(_)) => {
                format!("its start is missing or changed; expected FL{}-", token::VERSION)
            }
            ReplayError::Unreadable(report) => report.message.to_string(),
            other => other.to_string(),
        };
        let sentence = format!("The submission on line {} cannot be read: {why}.", entry.line);
        Row::new(entry, GradeOutcome::Unreadable, sentence)
    }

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
