//! `faultlab check`: validates lessons, talks, scenarios, incidents and keymaps, and runs each one
//! that has a run to its end.
//!
//! Each file gets an exit code of its own: `PASSED`, `NOT_AS_EXPECTED` if its run does not bear out
//! something that it claims, or `BAD_INPUT` if it is invalid. The command exits with the highest.
//!
//! A file's *claims* depend on its kind:
//!
//! - A scenario claims its expectations, its SLOs and its *what-ifs*, which are expectations about
//!   reruns with other settings.
//! - An incident, the model of a real outage, also claims the documented times and facts.
//! - A talk claims that its steps go as written, and a replay that it reproduces its recording.
//! - A lesson or a keymap is only valid or invalid.
//!
//! A folder's hidden files and faultlab's saved state are skipped. To check nothing, in a folder or
//! at all, is `BAD_INPUT`, so that a wrong path cannot pass.
//!
//! The `require_…_within_limit` calls refuse a run that would exceed the limit on simulated events.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use faultlab_assets::MOMENTS;
use faultlab_course::lessons::{self, ExerciseStep, LessonFile};
use faultlab_course::talks::read_talk;
use faultlab_lab::incidents::scenario_reference::unknown_name_error;
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::parse::source_map::{self, has_field};
use faultlab_lab::parse::translate_ron_errors::Wording;
use faultlab_lab::parse::{self, FILE_BYTES_MAX};
use faultlab_lab::replay::token;
use faultlab_lab::run_source::{self, is_incident, is_lesson, is_talk};
use faultlab_lab::scenario::expectations::Spellings;
use faultlab_lab::scenario::ineffective_settings::warnings;
use faultlab_lab::scenario::script::saved_seed;
use faultlab_lab::text::service_levels;
use faultlab_lab::{
    Origin, Problem, Replay, Scenario, Session, decode, incidents, read_scenario_file,
};
use faultlab_lessons::LESSONS;
use faultlab_protocols::faults::FaultSpec;
use faultlab_sim::Instant;
use faultlab_support::english;

use super::present;
use crate::cli::files::{self, FolderSearch, Skip};
use crate::cli::output::progress_line::{note_if_slow, set_task};
use crate::cli::output::skipped_files;
use crate::cli::output::text_layout::wrap_long_lines;
use crate::cli::recognise_file::{is_keymap, is_saved_state};
use crate::cli::run_within_event_limit::{
    require_file_within_limit, require_incident_within_limit, require_lesson_file_within_limit,
    require_talk_within_limit,
};
use crate::cli::{
    BAD_INPUT, CliError, NOT_AS_EXPECTED, Result, former_scenarios, idle_lines, print, print_error,
};
use crate::tui::app::{layout_warnings, talk_rehearsal};
use crate::tui::input::keymap::Keymap;

/// The ending of the files that are checked in a folder.
const ENDING: &str = ".ron";
/// The exit code of a file that passes its check.
const PASSED: u8 = 0;

/// The arguments of `check`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Files and directories to check [default: the built-in lessons, scenarios and incidents]
    #[arg(value_name = "PATH")]
    paths: Vec<PathBuf>,
    /// Check subdirectories too, except hidden ones and links
    #[arg(short, long)]
    recursive: bool,
    /// The random seed of each run [default: 1, or an incident's or saved scenario's own]
    #[arg(long)]
    seed: Option<u64>,
}

/// What became of one file.
enum Outcome {
    /// It was checked, and has this exit code.
    Checked(u8),
    SavedState,
}

/// Checks every file, continuing after failures, and returns the highest exit code.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let mut codes = Vec::new();
    if args.paths.is_empty() {
        codes.push(check_builtin_files(args.seed)?);
    }
    for path in &args.paths {
        let builtin_incident =
            faultlab_assets::INCIDENTS.iter().find(|(name, _)| path == Path::new(name));
        codes.push(match builtin_incident {
            // A built-in incident can be checked by name, unless a file or folder has that name.
            Some((name, text)) if !path.exists() => {
                check_contents(name, text.as_bytes(), args.seed)?
            }
            _ if path.is_dir() => check_folder(path, args)?,
            _ => match check_file(path, args.seed)? {
                Outcome::Checked(code) => code,
                // This alone is no failure, because a pattern such as `*.ron` names such files too.
                Outcome::SavedState => {
                    let file = path.display();
                    print_error(&format_args!("Skipped {file}: it is faultlab's saved state."));
                    continue;
                }
            },
        });
    }
    if codes.is_empty() {
        return Err("nothing was checked; expected a scenario, lesson or other file of yours"
            .to_owned()
            .into());
    }
    Ok(ExitCode::from(highest(&codes)))
}

/// Checks the built-in lessons, scenarios and incidents, and returns the highest exit code.
fn check_builtin_files(seed: Option<u64>) -> Result<u8> {
    let builtin_files = LESSONS
        .iter()
        .chain(faultlab_assets::SCENARIOS)
        .chain(MOMENTS)
        .chain(&faultlab_assets::INCIDENTS);
    let mut codes = Vec::new();
    for (name, text) in builtin_files {
        codes.push(check_contents(name, text.as_bytes(), seed)?);
    }

    let files = english::count(codes.len(), "built-in file");
    print_error(&format_args!("Checked {files}: {}.", tally(&codes)));
    Ok(highest(&codes))
}

/// Checks the files in a folder, and returns the highest exit code. The summary goes to standard
/// error, because scripts expect standard output to have only the results of files.
fn check_folder(folder: &Path, args: &Args) -> Result<u8> {
    let mut search = FolderSearch::of(folder, ENDING, args.recursive);
    let mut codes = Vec::new();
    for file in &search.files {
        match check_file(file, args.seed)? {
            Outcome::Checked(code) => codes.push(code),
            Outcome::SavedState => search.skipped.push((file.clone(), Skip::OwnFile)),
        }
    }

    let name = folder.display();
    if codes.is_empty() {
        print_error(&format_args!(
            "error: nothing was checked: found no {ENDING} file to check in {name}"
        ));
    } else {
        let files = english::count(codes.len(), "file");
        print_error(&format_args!("Checked {files} in {name}: {}.", tally(&codes)));
    }
    for line in skipped_files::summary(&search, folder, ENDING) {
        print_error(&line);
    }
    if codes.is_empty() || !search.truncated.is_empty() {
        codes.push(BAD_INPUT);
    }
    for error in search.errors {
        print_error(&CliError::from(error));
        codes.push(BAD_INPUT);
    }
    Ok(highest(&codes))
}

fn highest(codes: &[u8]) -> u8 {
    codes.iter().copied().max().unwrap_or(PASSED)
}

/// Says how many of these exit codes are passes and failures.
fn tally(codes: &[u8]) -> String {
    let failed = codes.iter().filter(|code| **code != PASSED).count();
    let passed = codes.len() - failed;
    format!("{} passed, {} failed", english::thousands(passed), english::thousands(failed))
}

/// Checks a file, unless it turns out not to be the user's work.
fn check_file(path: &Path, seed: Option<u64>) -> Result<Outcome> {
    let bytes = match files::read_bytes(path, FILE_BYTES_MAX as u64) {
        Ok(bytes) => bytes,
        Err(error) => {
            print_error(&CliError::from(error));
            return Ok(Outcome::Checked(BAD_INPUT));
        }
    };

    if is_saved_state(path, &bytes) {
        return Ok(Outcome::SavedState);
    }
    check_contents(&path.display().to_string(), &bytes, seed).map(Outcome::Checked)
}

/// Checks the contents of one file, prints the result and returns its exit code.
fn check_contents(name: &str, bytes: &[u8], seed: Option<u64>) -> Result<u8> {
    set_task(&format!("Checking {name}"));
    note_if_slow();
    match examine(name, bytes, seed) {
        Ok(unmet) if unmet.is_empty() => {
            print(format_args!("{name}: ok\n"))?;
            Ok(PASSED)
        }
        Ok(unmet) => {
            print(wrap_long_lines(&format!("{name}: not met: {}", unmet.join(", ")), 2))?;
            Ok(NOT_AS_EXPECTED)
        }
        Err(error) => {
            print_error(&error);
            Ok(BAD_INPUT)
        }
    }
}

/// Reads and runs a file of any kind, and prints its warnings. Returns a description of each claim
/// that the file does not meet. The `examine_…` functions below return the same for their kinds.
fn examine(name: &str, bytes: &[u8], chosen_seed: Option<u64>) -> Result<Vec<String>> {
    let text = decode(name, bytes)?;
    let seed = chosen_seed.or_else(|| saved_seed(&text)).unwrap_or(run_source::SEED);

    if token::is_meant(&text) {
        examine_replay(
            name,
            &Replay::from_token(&text).map_err(|error| format!("{name}: {error}"))?,
        )
    } else if is_keymap(Path::new(name), &text) {
        validate_keymap(name, &text)?;
        Ok(Vec::new())
    } else if is_incident(&text) {
        examine_incident(name, &text, chosen_seed)
    } else if is_lesson(&text) {
        validate_lesson(name, &text, seed)?;
        Ok(Vec::new())
    } else if is_talk(&text) {
        examine_talk(name, &text, seed)
    } else if is_replay(&text) {
        examine_replay(name, &Replay::from_ron(name, &text)?)
    } else {
        examine_scenario(name, &text, seed)
    }
}

/// Only a replay file records the digest of its run.
fn is_replay(text: &str) -> bool {
    has_field(text, "digest")
}

/// Prints a keymap's errors, except the last, which it returns.
fn validate_keymap(name: &str, text: &str) -> Result<()> {
    let mut errors = Vec::new();
    for error in Keymap::default().apply_file(name, text) {
        let range = source_map::token_at(text, source_map::offset(text, error.line, error.column));
        errors.push(parse::report(name, text, range, &Wording::new(error.message, error.expected)));
    }
    errors.sort_by_key(|error| (error.line, error.column));

    let Some(last_error) = errors.pop() else { return Ok(()) };
    for error in &errors {
        print_error(error);
    }
    Err(last_error.into())
}

fn examine_incident(name: &str, text: &str, chosen_seed: Option<u64>) -> Result<Vec<String>> {
    let result = run_incident(name, text, chosen_seed)?;
    // A file also passes if it fails only because a built-in scenario has changed since a release.
    let passes =
        |text: &str| run_incident(name, text, chosen_seed).is_ok_and(|result| result.passes());
    if result.passes() || former_scenarios::accept_with_warning(name, text, passes) {
        return Ok(Vec::new());
    }

    let mut unmet = result.unmet_expectations;
    for mismatch in result.source_mismatches {
        unmet.push(mismatch.message.clone());
        print_error(&mismatch.report(name, text));
    }
    Ok(unmet)
}

/// How the runs of an incident compare with its file.
struct IncidentResult {
    unmet_expectations: Vec<String>,
    /// The documented times, facts and what-if results that the simulation does not reproduce.
    source_mismatches: Vec<Problem>,
}

impl IncidentResult {
    fn passes(&self) -> bool {
        self.unmet_expectations.is_empty() && self.source_mismatches.is_empty()
    }
}

/// Runs an incident twice: with the chosen seed for its expectations, and with its own seed for the
/// comparison with the documented outage.
fn run_incident(name: &str, text: &str, chosen_seed: Option<u64>) -> Result<IncidentResult> {
    let incident = incidents::read(name, text)?;
    let seed = chosen_seed.unwrap_or(incident.seed);
    require_incident_within_limit(name, incident, seed)?;

    set_task(&format!("Comparing {name} and its what-ifs with their expected results"));
    let scenario = incident.scenario();
    let unmet = unmet_expectations(&run_to_end(scenario.clone(), seed), &Spellings::read(""));
    let run = incidents::Rerun::new(incident, scenario.clone(), incident.seed).finish();
    Ok(IncidentResult { unmet_expectations: unmet, source_mismatches: run.source_mismatches() })
}

/// Prints a lesson's warnings and errors, except the last error, which it returns.
fn validate_lesson(name: &str, text: &str, seed: u64) -> Result<()> {
    if let Ok(lesson) = lessons::read_lesson(name, text) {
        require_lesson_file_within_limit(name, &lesson, seed)?;
        if let Some(problem) = unknown_next_lesson(&lesson) {
            print_error(&problem.warning(name, text));
        }
    }

    set_task(&format!("Playing every choice of the lesson {name}"));
    let mut errors = lessons::lint(name, text);
    let layout_warnings = layout_warnings(name, text);
    // Forgive errors that arise only because a built-in scenario has changed since a release.
    let passes = |text: &str| lessons::lint(name, text).is_empty();
    if !errors.is_empty() && former_scenarios::accept_with_warning(name, text, passes) {
        errors.clear();
    }

    let style_warnings = lessons::lint::text_style::advice(name, text);
    for warning in style_warnings.iter().chain(&layout_warnings) {
        print_error(warning);
    }
    let Some(last_error) = errors.pop() else { return Ok(()) };
    for error in &errors {
        print_error(error);
    }
    Err(last_error.into())
}

/// Reports a `next` lesson that the last page could not open. It must be the name of a built-in
/// lesson, or the absolute path of a user's.
fn unknown_next_lesson(file: &LessonFile) -> Option<Problem> {
    let (next, parent) = match file {
        LessonFile::Lesson(lesson) => (lesson.next.as_deref()?, Vec::new()),
        LessonFile::Exercise(exercise) => {
            let Some(ExerciseStep::End(end)) = exercise.steps.last() else { return None };
            (end.next.as_deref()?, vec![Field("steps"), Item(exercise.steps.len() - 1)])
        }
    };
    let builtin_names = LESSONS.iter().map(|(name, _)| *name);
    let is_builtin = builtin_names.clone().any(|name| name == next);
    let path = Path::new(next);
    if is_builtin || (path.is_absolute() && path.is_file()) {
        return None;
    }

    let expected = "a built-in lesson or the absolute path of a file";
    let problem = unknown_name_error(&[Field("next")], next, expected, builtin_names);
    Some(problem.under(&parent))
}

fn examine_talk(name: &str, text: &str, seed: u64) -> Result<Vec<String>> {
    let talk = read_talk(name, text)?;
    require_talk_within_limit(name, &talk)?;

    set_task(&format!("Rehearsing the talk {name}"));
    let (_, problems) = talk_rehearsal::rehearsal(&talk, seed);
    Ok(present::report_rehearsal(name, &problems, seed))
}

/// A replay claims only that it reproduces the recorded run.
fn examine_replay(name: &str, replay: &Replay) -> Result<Vec<String>> {
    set_task(&format!("Replaying {name}"));
    let reopened = replay.reopen()?;
    if let Some(note) = reopened.session.scenario().retired_switches_note() {
        print_error(&format_args!("warning: {name}: {note}"));
    }
    Ok(reopened.divergence.iter().map(ToString::to_string).collect())
}

fn examine_scenario(name: &str, text: &str, seed: u64) -> Result<Vec<String>> {
    let file = read_scenario_file(name, text)?;
    let setting_warnings = warnings(&file.scenario, text);
    for problem in &setting_warnings {
        print_error(&problem.clone().warning(name, text));
    }
    require_file_within_limit(name, &file, seed, Instant(file.scenario.until.0))?;

    set_task(&format!("Checking the guarantees of {name}"));
    let session = run_to_end(file.scenario, seed);
    // A line of the script that did nothing is an error. It is only a warning if the lab wrote the
    // line when it saved a session.
    if let Some(idle_line) = session.idle_line() {
        if !idle_lines::was_saved_by_lab(&idle_line, text) {
            return Err(idle_line.report(name, text).into());
        }
        print_error(&idle_line.warning(name, text));
    }
    for problem in ineffective_faults(&session, &setting_warnings) {
        print_error(&problem.warning(name, text));
    }

    let spellings = Spellings::read(text);
    let mut unmet = unmet_expectations(&session, &spellings);
    for what_if in &file.what_if {
        set_task(&format!("Checking the guarantees of {name}: {}", what_if.change));
        if !what_if.is_met(seed) {
            unmet.push(spellings.quote_what_if(what_if));
        }
    }
    Ok(unmet)
}

fn run_to_end(scenario: Scenario, seed: u64) -> Session {
    let end = Instant(scenario.until.0);
    let mut session = Session::new(scenario, seed);
    session.advance_to(end, u64::MAX);
    session
}

/// Describes the scenario's faults that changed nothing in the run, except those that already have
/// one of the `earlier_warnings`.
fn ineffective_faults(session: &Session, earlier_warnings: &[Problem]) -> Vec<Problem> {
    let effective = effective_faults(session);
    let mut problems = Vec::new();
    for (index, planned) in session.scenario().faults.iter().enumerate() {
        // A clock fault leaves no record of what it changes, so it cannot be shown to be
        // ineffective.
        let is_clock_fault =
            matches!(planned.fault, FaultSpec::ClockStep { .. } | FaultSpec::ClockDrift { .. });
        let is_effective = effective.contains(&Origin::Scenario(planned.id.clone()));
        let has_warning = earlier_warnings
            .iter()
            .any(|warning| warning.path.starts_with(&[Field("faults"), Item(index)]));
        if is_clock_fault || is_effective || has_warning {
            continue;
        }

        let message = format!(
            "the fault `{}` never acted with seed {}, so the run does not test it",
            planned.id,
            session.seed()
        );
        let path = [Field("faults"), Item(index), Field("fault")];
        problems.push(Problem::at(&path, message, "a fault that affects a node or a message"));
    }
    problems
}

/// Lists the origins of the faults that had an effect on the run.
fn effective_faults(session: &Session) -> Vec<Origin> {
    // A fault is normally effective once it has made the run differ from one without the fault. A
    // lie or a bit flip only has to meet something to act on: even if a signature rejects the lie,
    // or the bit is overwritten, the run has tested that defence.
    let effective = session.faults().into_iter().filter(|(fault, _)| match fault.spec {
        FaultSpec::Lie { .. } | FaultSpec::FlipBit { .. } => session.has_touched(fault.id),
        _ => session.activation_of(fault.id).is_some(),
    });
    effective.map(|(fault, _)| fault.origin).collect()
}

/// Lists the expectations and SLOs that a finished run did not meet.
fn unmet_expectations(session: &Session, spellings: &Spellings) -> Vec<String> {
    let mut unmet = Vec::new();
    for (index, expectation) in session.scenario().expect.iter().enumerate() {
        let judgement = expectation.judge(session.oracles(), session.clock());
        if judgement.is_met() {
            continue;
        }
        let quote = spellings.quote_expectation(index, expectation);
        unmet.push(match judgement.missing_evidence() {
            Some(reason) => format!("{quote} (NOT JUDGED: {reason})"),
            None => quote,
        });
    }
    for objective in session.objectives() {
        if !objective.is_met() {
            unmet.push(service_levels::describe_objective(&objective));
        }
    }
    unmet
}
