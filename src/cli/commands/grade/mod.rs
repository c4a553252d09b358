//! `faultlab grade`: replays and grades the homework that a class has handed in.
//!
//! A talk can set an *exercise* as homework, and a student hands in a run that solves it. A run
//! records its scenario, its seed, the student's actions and the exercise. Grading replays it, and
//! checks it against the exercise. Each submission becomes one row of a table or of a CSV file.

mod copies;
mod exercise;
mod output;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitCode;

use copies::{Likeness, Run};
use exercise::{Assignment, Graded};
use faultlab_course::talks::homework_grading::GradedRun;
use faultlab_lab::Replay;
use faultlab_lab::replay::ReplayError;
use faultlab_protocols::oracles::display_names;
use faultlab_support::english;
use output::strip_control_chars;

use crate::cli::homework_import::{self, Submission, Work};
use crate::cli::output::progress_line::set_task;
use crate::cli::{Result, exit_code, print, print_error};

/// The arguments of `grade`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A list of names and replay tokens or links (CSV, a Markdown table, or one to a line), saved
    /// email (.eml, .mbox), files that the lab saved, or a folder of those, with its subfolders
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// The talk that set the homework [default: the exercise that the runs record]
    #[arg(long, value_name = "TALK|FILE")]
    talk: Option<String>,
    /// The exercise that you set, if the talk has had several: `stale-read` or `gray-failure` for
    /// `silence` [default: the current one]
    #[arg(long, value_name = "NAME", requires = "talk")]
    exercise: Option<String>,
    /// Print the result as CSV
    #[arg(long)]
    csv: bool,
    #[command(flatten)]
    columns: homework_import::ChosenColumns,
}

/// The note for a run that now replays differently than it was recorded.
const CHANGED_RUN: &str = "A corrected bug has changed this run, unless it was edited. This is the \
                           result of the same actions now, and the student may have seen another.";

/// The outcome of grading a submission, as shown in the `solved` column.
#[derive(Debug)]
enum Outcome {
    Marked(GradedRun),
    /// Why it is unknown which exercise the run has to solve.
    Ungraded(String),
    Missing,
    Unreadable(String),
}

/// The grading result for one student's submission.
#[derive(Debug)]
struct Row<'a> {
    submission: &'a Submission,
    outcome: Outcome,
    /// The name of another student who has the same run, and how closely they match.
    copy: Option<(&'a str, Likeness)>,
    attempt: Option<Attempt>,
}

/// Which of a student's several submissions a row is.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    /// Its place among them, from 1, if the file gives their order.
    number: Option<usize>,
    total: usize,
}

/// Grades each submission. Exits with 1 if any is wrong, missing or unreadable, and fails if an
/// option has to name the exercise.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let named = args.talk.as_deref().map(|talk| Assignment::named(talk, args.exercise.as_deref()));
    let named = named.transpose()?;
    let class = homework_import::read(&args.files, &args.columns)
        .map_err(|message| strip_control_chars(&message))?;
    let replays: Vec<_> = class.submissions.iter().map(replay_of).collect();
    let readable = || replays.iter().filter_map(|replay| replay.as_ref()?.as_ref().ok());
    let assignment = named.unwrap_or_else(|| Assignment::recorded_in(readable()));

    let mut rows = Vec::new();
    for (number, (submission, replay)) in (1..).zip(class.submissions.iter().zip(&replays)) {
        set_task(&format!("grading submission {number} of {}", replays.len()));
        let outcome = grade(submission, replay.as_ref(), &assignment);
        rows.push(Row { submission, outcome, copy: None, attempt: None });
    }
    set_task("");
    flag_copies(&mut rows, &replays);
    number_attempts(&mut rows);

    for note in class.notes.iter().chain(&assignment.note()) {
        print_error(&format_args!("note: {}", strip_control_chars(note)));
    }
    let cells: Vec<_> = rows.iter().map(|row| row.cells(assignment.name())).collect();
    print(if args.csv { output::csv(&cells)? } else { output::table(&cells) })?;

    let ungraded = rows.iter().filter(|row| matches!(row.outcome, Outcome::Ungraded(_))).count();
    if ungraded > 0 {
        return Err(strip_control_chars(&assignment.request(ungraded)).into());
    }
    Ok(exit_code(rows.iter().all(Row::is_solved)))
}

/// A submitted token, after decoding.
type Decoded = std::result::Result<Replay, ReplayError>;

fn replay_of(submission: &Submission) -> Option<Decoded> {
    let Work::Token(token) = &submission.work else { return None };
    Some(Replay::from_token(token))
}

fn grade(submission: &Submission, replay: Option<&Decoded>, assignment: &Assignment) -> Outcome {
    let graded = match (replay, &submission.work) {
        (Some(Ok(replay)), _) => assignment.grade(replay),
        (Some(Err(error)), _) => Err(error.clone()),
        (None, Work::Unreadable(why)) => return Outcome::Unreadable(why.clone()),
        (None, _) => return Outcome::Missing,
    };
    match graded {
        Ok(Graded::Marked(marked)) => Outcome::Marked(marked),
        Ok(Graded::Undecided(why)) => Outcome::Ungraded(why),
        Err(ReplayError::Unreadable(report)) => Outcome::Unreadable(report.message.to_string()),
        Err(error) => Outcome::Unreadable(error.to_string()),
    }
}

/// Flags each run that another student has too. Nothing shows who copied, so both are flagged.
fn flag_copies(rows: &mut [Row<'_>], replays: &[Option<Decoded>]) {
    let mut runs = Vec::new();
    for (index, (row, replay)) in rows.iter().zip(replays).enumerate() {
        let has_changed = matches!(&row.outcome, Outcome::Marked(marked) if marked.has_changed);
        if let Some(Ok(replay)) = replay
            && let Some(run) = Run::of(replay, has_changed)
        {
            runs.push((index, row.submission.student.identity(), run));
        }
    }

    for (index, student, run) in &runs {
        // A student who hands in the same run twice has not copied it.
        let mut others = runs.iter().filter(|(_, other_student, _)| other_student != student);
        let found =
            others.find_map(|(other, _, other_run)| Some((*other, run.likeness(other_run)?)));
        if let Some((other, likeness)) = found {
            let other = rows[other].submission;
            rows[*index].copy = Some((&other.student.name, likeness));
        }
    }
}

/// Numbers the submissions of each student who has several, if every two of them can be ordered.
fn number_attempts(rows: &mut [Row<'_>]) {
    let mut indices_by_student: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for (index, row) in rows.iter().enumerate() {
        indices_by_student.entry(row.submission.student.identity()).or_default().push(index);
    }

    for indices in indices_by_student.values().filter(|indices| indices.len() > 1) {
        let order = |index: usize| rows[index].submission.order.as_ref();
        let number_of = |own: &usize| {
            let mut number = 1;
            for other in indices.iter().filter(|other| *other != own) {
                let is_later = order(*own)?.compare(order(*other)?)? == Ordering::Greater;
                number += usize::from(is_later);
            }
            Some(number)
        };
        let numbers: Option<Vec<usize>> = indices.iter().map(number_of).collect();
        for (position, index) in indices.iter().enumerate() {
            let number = numbers.as_ref().map(|numbers| numbers[position]);
            rows[*index].attempt = Some(Attempt { number, total: indices.len() });
        }
    }
}

impl Row<'_> {
    fn is_solved(&self) -> bool {
        matches!(&self.outcome, Outcome::Marked(marked) if marked.failure_reason.is_none())
    }

    /// Words the row. `exercise` is the name of the exercise, if its talk has had several.
    fn cells(&self, exercise: Option<&str>) -> output::Cells {
        let place = &self.submission.place;
        let (solved, result) = match &self.outcome {
            Outcome::Marked(GradedRun { failure_reason: Some(lacks), .. }) => ("no", lacks.clone()),
            Outcome::Marked(marked) => ("yes", describe_solution(marked, exercise)),
            Outcome::Ungraded(why) => ("ungraded", why.clone()),
            Outcome::Missing => ("missing", "No replay token was submitted.".to_owned()),
            Outcome::Unreadable(why) => ("unreadable", format!("Cannot read {place}: {why}.")),
        };
        let marked = if let Outcome::Marked(marked) = &self.outcome { Some(marked) } else { None };

        let mut sentences = vec![result];
        if let Some((other, likeness)) = self.copy {
            sentences.push(format!("This is the same run as {other}'s{}.", likeness.caveat()));
        }
        let is_edited_copy = matches!(self.copy, Some((_, Likeness::Edited)));
        if marked.is_some_and(|marked| marked.has_changed) && !is_edited_copy {
            sentences.push(CHANGED_RUN.to_owned());
        }
        sentences.extend(self.attempt.map(|Attempt { number, total }| match number {
            Some(number) => format!("This is submission {number} of {total}."),
            None => format!("This is one of {total} submissions, in unknown order: {place}."),
        }));

        let fault_count = marked.map_or_default(|marked| marked.faults.to_string());
        let actions = marked.map_or_default(|marked| marked.actions.join("; "));
        [&self.submission.student.name, solved, &fault_count, &actions, &sentences.join(" ")]
            .map(strip_control_chars)
    }
}

fn describe_solution(marked: &GradedRun, exercise: Option<&str>) -> String {
    let name = exercise.map_or_default(|name| format!(" `{name}`"));
    let solves = format!("The run solves the exercise{name}.");
    if marked.violated.is_empty() {
        return solves;
    }
    let guarantees = marked.violated.iter().map(|id| display_names::for_property(id).guarantee);
    format!("{solves} It violates {}.", english::list(guarantees, "and"))
}
