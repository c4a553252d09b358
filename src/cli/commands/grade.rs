//! `faultlab grade`: replays and grades homework submitted as replay tokens.
//!
//! A talk can set an *exercise* as homework, and a student hands in a token of a run that solves
//! it. If a talk's exercise has changed between releases, a run may solve any of its versions.
//!
//! A token encodes a run's scenario, its seed and the student's actions. Grading replays it, and
//! checks the run against the exercise. Each submission becomes one row of a table or of a CSV
//! file.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::ExitCode;

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::present::{self, NamedTalk};
use crate::cli::homework_import::{self, Submission};
use crate::cli::output::control_characters::single_line;
use crate::cli::output::progress_line::set_task;
use crate::cli::output::text_layout::{WIDTH, wrap_hanging};
use crate::cli::{Result, exit_code, print, print_error};
use crate::english;
use crate::lab::parse::name_lookup;
use crate::lab::parse::translate_ron_errors::one_of;
use crate::lab::replay::{ReplayError, token};
use crate::lab::scenario::Scenario;
use crate::lab::{Replay, RunCommand};
use crate::oracles::display_names;
use crate::sim::Instant;
use crate::talks::exercises::{Edition, Exercise};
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
/// The note for a run that now replays differently than it was recorded.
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
    submission: &'a Submission,
    outcome: GradeOutcome,
    /// The name of the exercise that the run solves, if its talk has had several.
    exercise: Option<&'static str>,
    /// What the student did in the run and what it violated, if it could be replayed.
    marked: Option<Marked>,
    /// The explanation of the outcome.
    sentences: Vec<String>,
}

/// Key for detecting duplicate submissions. The time at which the replay token was saved is
/// ignored.
#[derive(PartialEq)]
struct RunIdentity {
    seed: u64,
    commands: Vec<(Instant, RunCommand)>,
    scenario: Scenario,
}

/// Grades each submission. Exits with 1 if any is wrong, missing or unreadable.
pub fn run(args: &Args) -> Result<ExitCode> {
    let exercises = accepted_exercises(args)?;
    let class = homework_import::read(&args.files, &args.columns)?;
    let rows = grade_all(&class.entries, &exercises);

    if args.talk.is_none() {
        print_error(
            &"note: without --talk, a run passes if it violates any guarantee, even by one slow request",
        );
    }
    for note in &class.notes {
        print_note(note);
    }
    if let Some(note) = exercises_note(&exercises, &rows) {
        print_note(&note);
    }

    print(if args.csv { csv(&rows)? } else { table(&rows) })?;
    Ok(exit_code(rows.iter().all(|row| row.outcome == GradeOutcome::Yes)))
}

fn print_note(note: &str) {
    print_error(&format_args!("note: {}", strip_control_chars(note)));
}

/// Lists the exercises that a run may solve, the current one first. There is at least one.
fn accepted_exercises(args: &Args) -> Result<Vec<Exercise>> {
    let Some(wanted_talk) = &args.talk else { return Ok(vec![Exercise::ANY_VIOLATION]) };
    let NamedTalk { name, talk } = present::load_talk(wanted_talk)?;
    let homework = talk.homework.ok_or_else(|| format!("the talk {name} has no homework"))?;
    let mut exercises = Exercise::all_of(&name, homework);

    if let Some(wanted) = &args.exercise {
        let names: Vec<&str> = exercises.iter().filter_map(Exercise::name).collect();
        if names.is_empty() {
            return Err(format!("the talk {name} has only one exercise; omit --exercise").into());
        }
        let chosen = name_lookup::find(wanted, names.iter().copied())
            .ok_or_else(|| name_lookup::unknown("exercise", wanted, &one_of(&names), &names))?;
        exercises.retain(|exercise| exercise.name() == Some(chosen));
    }
    Ok(exercises)
}

/// Says how many runs solve each exercise, if there is more than one.
fn exercises_note(exercises: &[Exercise], rows: &[Row<'_>]) -> Option<String> {
    let mut tallies = Vec::new();
    for Edition { name, releases } in exercises.iter().filter_map(|exercise| exercise.edition) {
        let count = rows.iter().filter(|row| row.exercise == Some(name)).count();
        tallies.push(format!("`{name}` ({releases}), solved by {count}"));
    }
    if tallies.len() <= 1 {
        return None;
    }
    Some(format!(
        "a run passes if it solves any exercise that this talk has had: {}. A run does not \
         record which one you set, so name it with --exercise to accept only that one",
        tallies.join("; ")
    ))
}

/// Grades each submission, and notes which ones repeat another student's run.
fn grade_all<'a>(submissions: &'a [Submission], exercises: &[Exercise]) -> Vec<Row<'a>> {
    let mut first_submitters = FirstSubmitters::default();
    let mut rows = Vec::new();
    for (index, submission) in submissions.iter().enumerate() {
        set_task(&format!("grading submission {} of {}", index + 1, submissions.len()));
        let replay = submission.token.as_deref().map(Replay::from_token);
        let mut row = match &replay {
            Some(Ok(replay)) => grade(submission, replay, exercises),
            Some(Err(error)) => Row::unreadable(submission, error),
            None => Row::without_token(submission),
        };

        if let Some(Ok(replay)) = replay
            && let Some(identity) = RunIdentity::of(replay)
        {
            let first = first_submitters.get_or_insert(identity, &submission.name);
            // A student who hands in the same run twice has not copied it.
            if first != submission.name {
                row.sentences.push(format!("This is the same run as {first}'s."));
            }
        }
        rows.push(row);
    }
    set_task("");

    number_repeated_submissions(&mut rows);
    rows
}

/// The student who first submitted each distinct run.
#[derive(Default)]
struct FirstSubmitters<'a>(Vec<(RunIdentity, &'a str)>);

impl<'a> FirstSubmitters<'a> {
    /// Returns the first student who submitted `run`. If the run is new, that is `student`.
    fn get_or_insert(&mut self, run: RunIdentity, student: &'a str) -> &'a str {
        if let Some((_, first)) = self.0.iter().find(|(known, _)| *known == run) {
            return first;
        }
        self.0.push((run, student));
        student
    }
}

impl RunIdentity {
    fn of(replay: Replay) -> Option<RunIdentity> {
        let scenario = normalize_scenario(replay.scenario.scenario().ok()?);
        Some(RunIdentity { seed: replay.seed, commands: replay.acts, scenario })
    }
}

/// Adds "submission 1 of 2" and so on to the rows of a student who submitted several tokens.
fn number_repeated_submissions(rows: &mut [Row<'_>]) {
    let mut indices_by_name: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, row) in rows.iter().enumerate() {
        let submission = row.submission;
        if submission.token.is_some() {
            indices_by_name.entry(&submission.name).or_default().push(index);
        }
    }

    for indices in indices_by_name.values().filter(|indices| indices.len() > 1) {
        let total = indices.len();
        for (number, index) in (1..).zip(indices) {
            rows[*index].sentences.push(format!("This is submission {number} of {total}."));
        }
    }
}

/// Checks a run against each exercise in turn, and stops at the first one that it solves.
fn grade<'a>(submission: &'a Submission, replay: &Replay, exercises: &[Exercise]) -> Row<'a> {
    let mut attempts = Vec::new();
    let mut replays_differently = false;
    for exercise in exercises {
        let graded = match exercise.mark(replay) {
            Ok(graded) => graded,
            Err(error) => return Row::unreadable(submission, &error),
        };
        replays_differently |= graded.has_changed;

        let attempt = Attempt { exercise: exercise.name(), marked: graded.marked };
        let is_solved = attempt.is_solved();
        attempts.push(attempt);
        if is_solved {
            break;
        }
    }

    let mut row = match attempts.pop_if(|last| last.is_solved()) {
        Some(solution) => Row::solved(submission, solution, exercises[0].name()),
        None => Row::unsolved(submission, attempts),
    };
    if replays_differently {
        row.sentences.insert(0, CHANGED_RUN.to_owned());
    }
    row
}

/// The result of checking a run against one exercise.
struct Attempt {
    /// The name of the exercise, if its talk has had several.
    exercise: Option<&'static str>,
    marked: Marked,
}

impl Attempt {
    fn reason_unsolved(&self) -> Option<&str> {
        self.marked.lacks.as_deref()
    }

    fn is_solved(&self) -> bool {
        self.reason_unsolved().is_none()
    }
}

impl<'a> Row<'a> {
    fn new(submission: &'a Submission, outcome: GradeOutcome, sentences: Vec<String>) -> Row<'a> {
        Row { submission, outcome, exercise: None, marked: None, sentences }
    }

    /// Builds the row of a run that solves an exercise, which need not be the current one.
    fn solved(
        submission: &'a Submission,
        solution: Attempt,
        current_exercise: Option<&'static str>,
    ) -> Row<'a> {
        let Attempt { exercise, marked } = solution;
        let name = exercise.map_or_default(|name| format!(" `{name}`"));
        let mut sentences = vec![format!("The run solves the exercise{name}.")];
        let violated = &marked.broke;
        if !violated.is_empty() {
            let guarantees = violated.iter().map(|id| display_names::for_property(id).guarantee);
            sentences.push(format!("It violates {}.", english::list(guarantees, "and")));
        }
        // If the run solves only a former exercise, say so. The teacher may have set the current
        // one, whose rules the run does not satisfy.
        if let Some(current) = current_exercise
            && exercise != Some(current)
        {
            sentences.push(format!("It does not solve `{current}`."));
        }
        Row { submission, outcome: GradeOutcome::Yes, exercise, marked: Some(marked), sentences }
    }

    /// Builds the row of a run that solves no exercise, with the reason for each.
    fn unsolved(submission: &'a Submission, attempts: Vec<Attempt>) -> Row<'a> {
        let mut sentences = Vec::new();
        for attempt in &attempts {
            if let Some(name) = attempt.exercise {
                sentences.push(format!("Against `{name}`:"));
            }
            sentences.extend(attempt.reason_unsolved().map(str::to_owned));
        }
        // Take the student's actions from the first exercise, which is the current one. A former
        // exercise may not even replay the run.
        let marked = attempts.into_iter().next().map(|attempt| attempt.marked);
        Row { submission, outcome: GradeOutcome::No, exercise: None, marked, sentences }
    }

    /// Builds the row of a submission that has no token: its file is damaged, or nothing was handed
    /// in.
    fn without_token(submission: &'a Submission) -> Row<'a> {
        if let Some(path) = &submission.file
            && let Some(reason) = &submission.damage
        {
            let file = path.file_name().unwrap_or_default().display();
            let sentence = format!("The file {file} cannot be read: {reason}.");
            return Row::new(submission, GradeOutcome::Unreadable, vec![sentence]);
        }
        let sentence = "No replay token was submitted.".to_owned();
        Row::new(submission, GradeOutcome::Missing, vec![sentence])
    }

    fn unreadable(submission: &'a Submission, error: &ReplayError) -> Row<'a> {
        let reason = match error {
            ReplayError::Token(token::BadToken::NoToken(_)) => {
                format!("its start is missing or changed; expected FL{}-", token::VERSION)
            }
            ReplayError::Unreadable(report) => report.message.to_string(),
            other => other.to_string(),
        };
        let line = submission.line;
        let sentence = format!("The submission on line {line} cannot be read: {reason}.");
        Row::new(submission, GradeOutcome::Unreadable, vec![sentence])
    }

    /// Returns the cells in the order of `CSV_COLUMNS`.
    fn cells(&self) -> [String; 5] {
        let marked = self.marked.as_ref();
        let fault_count = marked.map_or_default(|marked| marked.faults.to_string());
        let actions = marked.map_or_default(|marked| marked.how.join("; "));
        let result = self.sentences.join(" ");
        [&self.submission.name, self.outcome.as_str(), &fault_count, &actions, &result]
            .map(strip_control_chars)
    }
}

/// Replaces the characters that would control a terminal or reverse the direction of its text.
fn strip_control_chars(text: &str) -> String {
    let is_bidi = |c: &char| matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    single_line(text).chars().filter(|c| !is_bidi(c)).collect()
}

/// Lays out the rows under a heading. The actions have no heading, because `table_row` appends them
/// to the result.
fn table(rows: &[Row<'_>]) -> String {
    let mut lines = vec![["name", "solved", "faults", "", "result"].map(str::to_owned)];
    lines.extend(rows.iter().map(Row::cells));

    let name_widths = lines.iter().map(|[name, ..]| name.width());
    let name_width = name_widths.filter(|width| *width <= NAME_WIDTH_MAX).max().unwrap_or(0);
    let outcome_width = lines.iter().map(|[_, outcome, ..]| outcome.width()).max().unwrap_or(0);
    lines.iter().map(|cells| table_row(cells, name_width, outcome_width)).collect()
}

/// Formats one row of the table. The user's actions follow the result, in the last column.
fn table_row(cells: &[String; 5], name_width: usize, outcome_width: usize) -> String {
    let [name, outcome, fault_count, actions, result] = cells;
    let mut text = String::new();
    let mut inline_name = name.as_str();
    if name.width() > name_width {
        text += &wrap_hanging("", &break_long_words(name, WIDTH));
        inline_name = "";
    }

    let padding = " ".repeat(name_width - inline_name.width());
    let prefix = format!("{inline_name}{padding}  {outcome:outcome_width$}  {fault_count:6}  ");
    let details =
        if actions.is_empty() { result.clone() } else { format!("{result} Injected: {actions}.") };
    text + &wrap_hanging(&prefix, &break_long_words(&details, WIDTH - prefix.width()))
}

/// Inserts a space into each word that is wider than `width`, so that it can wrap.
fn break_long_words(text: &str, width: usize) -> String {
    let mut out = String::new();
    let mut word_width = 0;
    for c in text.chars() {
        let char_width = c.width().unwrap_or(0);
        word_width = if c == ' ' { 0 } else { word_width + char_width };
        if word_width > width {
            out.push(' ');
            word_width = char_width;
        }
        out.push(c);
    }
    out
}

fn csv(rows: &[Row<'_>]) -> Result<String> {
    let mut bytes = Vec::new();
    let mut writer = csv::WriterBuilder::new()
        .quote_style(csv::QuoteStyle::Always)
        .terminator(csv::Terminator::CRLF)
        .from_writer(&mut bytes);
    writer.write_record(CSV_COLUMNS).map_err(io::Error::from)?;
    for row in rows {
        writer.write_record(row.cells().map(escape_formula)).map_err(io::Error::from)?;
    }
    writer.flush()?;
    drop(writer);
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Puts an apostrophe before a cell that a spreadsheet would evaluate as a formula.
fn escape_formula(cell: String) -> String {
    let is_formula = cell.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    if is_formula { format!("'{cell}") } else { cell }
}
