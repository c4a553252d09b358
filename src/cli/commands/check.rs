//! `faultlab check`: validates lessons, talks, scenarios and incidents, and runs each to its end.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use crate::cli::files::{self, FolderSearch, Skip};
use crate::cli::output::progress_line::{note_if_slow, set_task};
use crate::cli::output::text_layout::wrap_long_lines;
use crate::cli::run_within_event_limit::{
    require_fit, require_incident_fit, require_lesson_fit, require_talk_fit, require_what_ifs_fit,
};
use crate::cli::{
    BAD_INPUT, CliError, NOT_AS_EXPECTED, Result, former_scenarios, idle_lines, print, print_error,
    resolve_run_argument,
};
use crate::english;
use crate::faults::FaultSpec;
use crate::incidents;
use crate::incidents::scenario_reference::unknown_name_error;
use crate::lab::parse::FILE_BYTES_MAX;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::run_source::{is_incident, is_lesson, is_talk};
use crate::lab::scenario::expectations::Spellings;
use crate::lab::scenario::ineffective_settings::warnings;
use crate::lab::scenario::script::saved_seed;
use crate::lab::scenario::{Expectation, builtin};
use crate::lab::text::service_levels;
use crate::lab::{
    Origin, Problem, Scenario, Session, decode, read_described, scenario::script::moments::MOMENTS,
};
use crate::lessons;
use crate::lessons::{LESSONS, Lesson, LessonStep};
use crate::sim::Instant;
use crate::talks::read_talk;
use crate::tui::app::talk_rehearsal;

/// The ending of the files that are checked in a folder.
const ENDING: &str = ".ron";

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

/// Checks every file, continuing after failures, and returns the highest exit code.
pub fn run(args: &Args) -> Result<ExitCode> {
    let mut codes = Vec::new();
    if args.paths.is_empty() {
        for (name, text) in
            LESSONS.iter().chain(builtin::SCENARIOS).chain(MOMENTS).chain(&incidents::INCIDENTS)
        {
            codes.push(check_file(name, text.as_bytes(), args.seed)?);
        }
        print_error(&format_args!(
            "Checked {}: {}.",
            count_of(&codes, "built-in file"),
            tally(&codes)
        ));
    }
    for path in &args.paths {
        let built_in = incidents::INCIDENTS.iter().find(|(name, _)| path == Path::new(name));
        codes.push(match built_in {
            Some((name, text)) if !path.exists() => check_file(name, text.as_bytes(), args.seed)?,
            _ if path.is_dir() => check_folder(path, args)?,
            _ => file_at(path, args.seed)?,
        });
    }
    Ok(ExitCode::from(codes.into_iter().max().unwrap_or(0)))
}

/// Checks the files in a folder, and returns the highest exit code. The summary goes to standard
/// error, because scripts expect standard output to have only the results of files.
fn check_folder(folder: &Path, args: &Args) -> Result<u8> {
    let search = FolderSearch::of(folder, ENDING, args.recursive);
    let mut codes = Vec::new();
    for file in &search.files {
        codes.push(file_at(file, args.seed)?);
    }
    let name = folder.display();
    if codes.is_empty() {
        print_error(&format_args!(
            "warning: nothing was checked: found no {ENDING} file in {name}"
        ));
    } else {
        let files = count_of(&codes, "file");
        print_error(&format_args!("Checked {files} in {name}: {}.", tally(&codes)));
    }
    for line in omissions(&search, folder) {
        print_error(&line);
    }
    for error in search.errors {
        print_error(&CliError::from(error));
        codes.push(BAD_INPUT);
    }
    Ok(codes.into_iter().max().unwrap_or(0))
}

fn count_of(codes: &[u8], noun: &str) -> String {
    english::count(codes.len(), noun)
}

/// Says how many of these exit codes are passes and failures.
fn tally(codes: &[u8]) -> String {
    let failed: u64 = codes.iter().map(|code| u64::from(*code != 0)).sum();
    let passed = codes.len() as u64 - failed;
    format!("{} passed, {} failed", english::thousands(passed), english::thousands(failed))
}

/// Describes what the search of `folder` left out, and why.
fn omissions(search: &FolderSearch, folder: &Path) -> Vec<String> {
    let mut lines = Vec::new();
    for (reason, noun, advice) in [
        (Skip::NotRecursive, "folder", "Add --recursive to check subfolders."),
        (Skip::Hidden, "hidden folder", "A hidden folder is checked only if you name it."),
        (Skip::Link, "linked folder", "A linked folder is checked only if you name it."),
    ] {
        let mut names = Vec::new();
        for (path, _) in search.skipped.iter().filter(|(_, skip)| *skip == reason) {
            names.push(path.strip_prefix(folder).unwrap_or(path).display().to_string());
        }
        if !names.is_empty() {
            let folders = english::count(names.len(), noun);
            lines.push(format!("Skipped {folders}: {}. {advice}", names.join(", ")));
        }
    }
    if search.other_files > 0 {
        let others = english::count(search.other_files, "file");
        lines.push(format!("Skipped {others} without the ending {ENDING}."));
    }
    for path in &search.truncated {
        let limit = english::thousands(files::LISTED_MAX);
        lines.push(format!("warning: only {limit} entries of {} were read", path.display()));
    }
    lines
}

fn file_at(path: &Path, seed: Option<u64>) -> Result<u8> {
    match files::read_bytes(path, FILE_BYTES_MAX as u64) {
        Ok(bytes) => check_file(&path.display().to_string(), &bytes, seed),
        Err(error) => {
            print_error(&CliError::from(error));
            Ok(BAD_INPUT)
        }
    }
}

/// Checks one file, prints the result and returns its exit code.
fn check_file(name: &str, bytes: &[u8], seed: Option<u64>) -> Result<u8> {
    set_task(&format!("Checking {name}"));
    note_if_slow();
    match examine(name, bytes, seed) {
        Ok(unmet) if unmet.is_empty() => {
            print(format_args!("{name}: ok\n"))?;
            Ok(0)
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

/// Reads and runs a file of any kind, and returns what it claims but does not meet.
fn examine(name: &str, bytes: &[u8], chosen_seed: Option<u64>) -> Result<Vec<String>> {
    let text = decode(name, bytes)?;
    let seed = chosen_seed.or_else(|| saved_seed(&text)).unwrap_or(resolve_run_argument::SEED);
    if is_incident(&text) {
        let (mut unmet, misses) = examine_incident(name, &text, chosen_seed)?;
        let passes = |text: &str| {
            let found = examine_incident(name, text, chosen_seed);
            found.is_ok_and(|(unmet, misses)| unmet.is_empty() && misses.is_empty())
        };
        if unmet.len() + misses.len() > 0 && former_scenarios::rescue(name, &text, passes) {
            return Ok(Vec::new());
        }
        for miss in misses {
            unmet.push(miss.message.clone());
            print_error(&miss.report(name, &text));
        }
        return Ok(unmet);
    }
    if is_lesson(&text) {
        return examine_lesson(name, &text, seed).map(|()| Vec::new());
    }
    if is_talk(&text) {
        let talk = read_talk(name, &text)?;
        require_talk_fit(name, &talk)?;
        set_task(&format!("Rehearsing the talk {name}"));
        return Ok(super::present::errors(name, &talk_rehearsal::rehearsal(&talk, seed).1, seed));
    }
    if crate::lab::parse::source_map::has_field(&text, "digest") {
        set_task(&format!("Replaying {name}"));
        let parted = crate::lab::Replay::from_ron(name, &text)?.reopen()?.parted;
        return Ok(parted.iter().map(ToString::to_string).collect());
    }
    let file = read_described(name, &text)?;
    let known = warnings(&file.scenario, &text);
    for problem in &known {
        print_error(&problem.clone().warning(name, &text));
    }
    require_fit(name, &file.scenario, seed, file.scenario.until)?;
    require_what_ifs_fit(name, &file, seed)?;
    set_task(&format!("Checking the guarantees of {name}"));
    let (session, spellings) = (finished(file.scenario, seed), Spellings::read(&text));
    match session.idle_line() {
        Some(it) if idle_lines::is_saved(&it, &text) => print_error(&it.warning(name, &text)),
        Some(it) => return Err(it.report(name, &text).into()),
        None => {}
    }
    let is_new = |it: &Problem| !known.iter().any(|other| other.path.starts_with(&it.path[..2]));
    idle_faults(&session).filter(is_new).for_each(|it| print_error(&it.warning(name, &text)));
    let mut unmet = unmet_expectations(&session, &spellings);
    for what_if in &file.what_if {
        set_task(&format!("Checking the guarantees of {name}: {}", what_if.change));
        if !what_if.is_met(seed) {
            unmet.push(spellings.quote_what_if(what_if));
        }
    }
    Ok(unmet)
}

/// Runs an incident. Returns its scenario's unmet expectations, and where it misses its sources.
fn examine_incident(
    name: &str,
    text: &str,
    chosen_seed: Option<u64>,
) -> Result<(Vec<String>, Vec<Problem>)> {
    let incident = incidents::read(name, text)?;
    let (scenario, seed) = (incident.scenario().clone(), chosen_seed.unwrap_or(incident.seed));
    require_incident_fit(name, incident, seed)?;
    set_task(&format!("Comparing {name} and its what-ifs with their expected results"));
    let unmet = unmet_expectations(&finished(scenario, seed), &Spellings::read(""));
    let run = incidents::Rerun::new(incident, incident.scenario().clone(), incident.seed).finish();
    Ok((unmet, run.source_mismatches()))
}

fn finished(scenario: Scenario, seed: u64) -> Session {
    let (end, mut session) = (Instant(scenario.until.0), Session::new(scenario, seed));
    session.advance_to(end, u64::MAX);
    session
}

/// Describes the scenario's faults that changed nothing in the run.
fn idle_faults(session: &Session) -> impl Iterator<Item = Problem> {
    // A forgery that signatures prevent, or a flipped bit that is overwritten, tests something too.
    let acted = session.faults().into_iter().filter(|(fault, _)| match fault.spec {
        FaultSpec::Lie { .. } | FaultSpec::FlipBit { .. } => session.has_touched(fault.id),
        _ => session.activation_of(fault.id).is_some(),
    });
    let acted: Vec<Origin> = acted.map(|(fault, _)| fault.origin).collect();
    let planned = session.scenario().faults.iter().enumerate();
    // A wrong clock leaves no record of what it changes.
    let planned = planned.filter(|(_, it)| {
        !matches!(it.fault, FaultSpec::ClockStep { .. } | FaultSpec::ClockDrift { .. })
    });
    let idle = planned.filter(move |(_, it)| !acted.contains(&Origin::Scenario(it.id.clone())));
    idle.map(|(index, it)| {
        let message = format!(
            "the fault `{}` never acted with seed {}, so the run does not test it",
            it.id,
            session.seed()
        );
        Problem::at(
            &[Field("faults"), Item(index), Field("fault")],
            message,
            "a fault that affects a node or a message",
        )
    })
}

/// Prints a lesson's warnings and errors, except the last error, which it returns.
fn examine_lesson(name: &str, text: &str, seed: u64) -> Result<()> {
    let mut reports = Vec::new();
    if let Ok(lesson) = lessons::read_lesson(name, text) {
        require_lesson_fit(name, &lesson, seed)?;
        if let Some(problem) = unknown_next(&lesson) {
            print_error(&problem.warning(name, text));
        }
    }
    set_task(&format!("Playing every choice of the lesson {name}"));
    let (errors, warnings) =
        (lessons::lint(name, text), crate::tui::app::lint_lesson(name, text).1);
    if !errors.is_empty()
        && !former_scenarios::rescue(name, text, |it| lessons::lint(name, it).is_empty())
    {
        reports.extend(errors);
    }
    for advice in lessons::lint::text_style::advice(name, text).into_iter().chain(warnings) {
        print_error(&advice);
    }
    let last = reports.pop();
    for report in &reports {
        print_error(report);
    }
    last.map_or(Ok(()), |report| Err(report.into()))
}

/// Finds a `next` that the last page could not open. A user's lesson is known by its absolute path.
fn unknown_next(lesson: &Lesson) -> Option<Problem> {
    let Some(LessonStep::End(end)) = lesson.beats.last() else { return None };
    let names = LESSONS.iter().map(|it| it.0);
    let is_file = |path: &Path| path.is_absolute() && path.is_file();
    let is_known = |next: &str| names.clone().any(|it| it == next) || is_file(Path::new(next));
    let next = end.next.as_deref().filter(|it| !is_known(it))?;
    let step = [Field("beats"), Item(lesson.beats.len() - 1)];
    let outer = if lesson.course_source().is_some() { &[][..] } else { &step };
    let what = "a built-in lesson or the absolute path of a file";
    Some(unknown_name_error(&[Field("next")], next, what, names).under(outer))
}

/// Lists the expectations and SLOs that a finished run did not meet.
fn unmet_expectations(session: &Session, spellings: &Spellings) -> Vec<String> {
    let describe = |(index, one): (usize, &Expectation)| {
        let (judgement, quote) =
            (one.judge(session.panel(), session.clock()), spellings.quote_expectation(index, one));
        let doubt = judgement.doubt().map(|why| format!(" (NOT JUDGED: {why})"));
        (!judgement.is_met()).then(|| quote + &doubt.unwrap_or_default())
    };
    let missed = session.objectives().into_iter().filter(|it| !it.is_met());
    let missed = missed.map(|it| service_levels::describe_objective(&it));
    session.scenario().expect.iter().enumerate().filter_map(describe).chain(missed).collect()
}
