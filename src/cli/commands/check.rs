//! `faultlab check`: validates lessons, talks, scenarios and incidents, and runs each to its end.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use crate::cli::files;
use crate::cli::output::progress_line::set_task;
use crate::cli::output::text_layout::wrap_long_lines;
use crate::cli::run_within_event_limit::{require_fit, require_talk_fit};
use crate::cli::{BAD_INPUT, NOT_AS_EXPECTED, Result, print, print_error, resolve_run_argument};
use crate::lab::parse::FILE_BYTES_MAX;
use crate::lab::run_source::{is_incident, is_lesson, is_talk};
use crate::lab::scenario::builtin;
use crate::lab::scenario::expectations::Spellings;
use crate::lab::scenario::ineffective_settings::warnings;
use crate::lab::service_levels::Recorder;
use crate::lab::text::service_levels;
use crate::lab::{ScenarioFile, Trial, decode, incidents, read_described};
use crate::lab::{Session, scenario::script::moments::MOMENTS};
use crate::lessons;
use crate::lessons::LESSONS;
use crate::sim::{Instant, TraceLevel};
use crate::talks::read_talk;
use crate::tui::app::talk_rehearsal;

/// The arguments of `check`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Files and directories to check [default: the built-in lessons, scenarios and incidents]
    #[arg(value_name = "PATH")]
    paths: Vec<PathBuf>,
    /// The random seed of each run [default: 1, or an incident's own]
    #[arg(long)]
    seed: Option<u64>,
}

/// Checks every file, continuing after failures, and returns the highest exit code.
pub fn run(args: &Args) -> Result<ExitCode> {
    let mut worst = 0;
    if args.paths.is_empty() {
        for (name, text) in
            LESSONS.iter().chain(builtin::SCENARIOS).chain(MOMENTS).chain(&incidents::INCIDENTS)
        {
            worst = worst.max(check_file(name, text.as_bytes(), args.seed)?);
        }
    }
    for path in &args.paths {
        let built_in = incidents::INCIDENTS.iter().find(|(name, _)| path == Path::new(name));
        if let Some((name, text)) = built_in.filter(|_| !path.exists()) {
            worst = worst.max(check_file(name, text.as_bytes(), args.seed)?);
            continue;
        }
        let files = if path.is_dir() { files::by_name(path, ".ron")? } else { vec![path.clone()] };
        for file in files {
            worst = worst.max(file_at(&file, args.seed)?);
        }
    }
    Ok(ExitCode::from(worst))
}

fn file_at(path: &Path, seed: Option<u64>) -> Result<u8> {
    check_file(&path.display().to_string(), &files::read_bytes(path, FILE_BYTES_MAX as u64)?, seed)
}

/// Checks one file, prints the result and returns its exit code.
fn check_file(name: &str, bytes: &[u8], seed: Option<u64>) -> Result<u8> {
    set_task(&format!("Checking {name}"));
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
    let (text, seed) = (decode(name, bytes)?, chosen_seed.unwrap_or(resolve_run_argument::SEED));
    if is_incident(&text) {
        let incident = incidents::read(name, &text)?;
        let (scenario, seed) = (incident.scenario().clone(), chosen_seed.unwrap_or(incident.seed));
        require_fit(name, &scenario, seed, scenario.until)?;
        let file = ScenarioFile { scenario, what_if: Vec::new() };
        let mut unmet = unmet_expectations(&file, &Spellings::read(""), seed);
        let run =
            incidents::Rerun::new(incident, incident.scenario().clone(), incident.seed).finish();
        for miss in run.source_mismatches() {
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
        return Ok(talk_rehearsal::rehearse(&talk, seed).1);
    }
    let file = read_described(name, &text)?;
    for problem in warnings(&file.scenario, &text) {
        print_error(&problem.warning(name, &text));
    }
    require_fit(name, &file.scenario, seed, file.scenario.until)?;
    if file.scenario.script().next().is_some() {
        let mut session = Session::new(file.scenario.clone(), seed);
        session.advance_to(Instant(file.scenario.until.0), u64::MAX);
        if let Some(problem) = session.idle_line() {
            return Err(problem.report(name, &text).into());
        }
    }
    Ok(unmet_expectations(&file, &Spellings::read(&text), seed))
}

/// Prints a lesson's warnings and errors, except the last error, which it returns.
fn examine_lesson(name: &str, text: &str, seed: u64) -> Result<()> {
    if let Ok(lesson) = lessons::read_lesson(name, text) {
        let scenario = lesson.scenario.scenario();
        require_fit(name, scenario, seed, scenario.until)?;
    }
    let mut reports = lessons::lint(name, text);
    let (errors, warnings) = crate::tui::app::lint_lesson(name, text);
    reports.extend(errors);
    for advice in lessons::lint::text_style::advice(name, text).into_iter().chain(warnings) {
        print_error(&advice);
    }
    let last = reports.pop();
    for report in &reports {
        print_error(report);
    }
    last.map_or(Ok(()), |report| Err(report.into()))
}

/// Runs a scenario and each of its `what_if` variants, and returns the expectations and SLOs that
/// were not met.
fn unmet_expectations(
    ScenarioFile { scenario, what_if }: &ScenarioFile,
    spellings: &Spellings,
    seed: u64,
) -> Vec<String> {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    let until = Instant(scenario.until.0);
    let levels = Recorder::measure(scenario, &mut trial);
    let slo = levels.map_or_else(Vec::new, |levels| levels.check_objectives(&scenario.slo));
    let missed = slo.iter().filter(|one| !one.is_met()).map(service_levels::describe_objective);
    let verdicts = trial.oracles().verdicts(until);
    let unmet = scenario.expect.iter().enumerate().filter(|(_, one)| !one.is_met(&verdicts));
    let unmet = unmet.map(|(index, one)| spellings.quote_expectation(index, one));
    let unmet_what_ifs = what_if.iter().filter(|what_if| !what_if.is_met(seed));
    unmet.chain(missed).chain(unmet_what_ifs.map(|one| spellings.quote_what_if(one))).collect()
}
