//! `faultlab run --seeds`: runs a scenario with many seeds, and prints a summary.

use std::fmt::Write;
use std::process::ExitCode;

use faultlab_lab::scenario::expectations::Spellings;
use faultlab_lab::{RunSource, ScenarioFile};
use faultlab_sim::{Instant, Span};

use super::{Args, read_written_expectations};
use crate::cli::output::multi_seed_summary::Summary;
use crate::cli::report::CheckedWhatIf;
use crate::cli::{
    CliError, Result, exit_code, print, print_json_line, run_seeds, run_within_event_limit,
};

/// Runs the scenario with `count` consecutive seeds starting at `first`, and prints how often each
/// SLO and expectation was met. The `inapplicable` what-ifs have no run, so no seed meets them.
pub(super) fn run_with_seeds(
    args: &Args,
    run_source: RunSource,
    inapplicable: &[CheckedWhatIf],
    first: u64,
    count: u64,
    until: Option<Instant>,
) -> Result<ExitCode> {
    let RunSource::Scenario(name, file) = run_source else {
        let message = "--seeds cannot be used with a replay, which has its own seed".to_owned();
        return Err(CliError::from(message));
    };
    let last = first.checked_add(count - 1).ok_or_else(|| {
        CliError::from(format!("--seeds {count} from --seed {first} passes the largest seed"))
    })?;

    let end = until.unwrap_or(Instant(file.scenario.until.0));
    // Refuse a run that would exceed the limit on simulated events. Try only the first seed.
    run_within_event_limit::require_file_within_limit(&name, &file, first, end)?;
    let mut results = run_seeds::run(&file, &(first..=last), end)?;

    let spellings = read_written_expectations(&args.what);
    let mut expectations = quote_expectations(&file, &spellings);
    expectations.extend(inapplicable.iter().map(|checked| checked.quote(&spellings)));
    for result in &mut results {
        result.expectations.resize(expectations.len(), false);
    }

    let summary = Summary {
        name: &name,
        command: rerun_command(args, until),
        expectations,
        results: &results,
    };
    if args.json {
        print_json_line(&summary.to_json())?;
    } else {
        print(&summary)?;
    }
    Ok(exit_code(results.iter().all(run_seeds::SeedResult::is_met)))
}

/// Quotes a file's `expect` entries, and then its `what_if` entries. `as_written` has their
/// original text.
fn quote_expectations(file: &ScenarioFile, as_written: &Spellings) -> Vec<String> {
    let mut quotes = Vec::new();
    for (index, expectation) in file.scenario.expect.iter().enumerate() {
        quotes.push(as_written.quote_expectation(index, expectation));
    }
    for what_if in &file.what_if {
        quotes.push(as_written.quote_what_if(what_if));
    }
    quotes
}

/// Returns the shell command that runs the same scenario again, without its seed.
fn rerun_command(args: &Args, until: Option<Instant>) -> String {
    let mut command = format!("faultlab run {}", shell_quote(&args.what));
    for setting in &args.set {
        let _ = write!(command, " --set {}", shell_quote(setting));
    }
    if let Some(until) = until {
        let _ = write!(command, " --until {}", Span(until.0));
    }
    command
}

/// Quotes an argument if a shell would otherwise split or expand it.
fn shell_quote(text: &str) -> String {
    if text.chars().all(|c| c.is_alphanumeric() || "-_./=:%,".contains(c)) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}
