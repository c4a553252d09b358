//! `faultlab experiment`: runs one experiment and prints its results.
//!
//! An experiment measures something over many seeded runs, or *trials*, and returns rows of named
//! cells. Given an incident, the model of a real outage, the command compares that with its
//! *what-ifs*: reruns with other settings.

use std::process::ExitCode;

use faultlab_analysis::experiments::harness::parameter::parameter_title;
use faultlab_analysis::experiments::studies::incident_what_ifs;
use faultlab_analysis::experiments::{self, Cell, Outcome, Row};
use faultlab_lab::incidents::{self, Incident};
use faultlab_lab::run_source;
use faultlab_support::english;

use crate::cli::output::incident_report;
use crate::cli::output::table::{Align, Table};
use crate::cli::output::text_layout::{paragraph, wrap_hanging};
use crate::cli::run_within_event_limit::require_incident_within_limit;
use crate::cli::{Result, core_count, print, print_json_line, resolve_run_argument};

/// The arguments of `experiment`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// An experiment or an incident file; `faultlab experiments` lists them with their parameters
    name: String,
    /// Set a parameter; can be repeated
    #[arg(long, value_name = "NAME=VALUE")]
    set: Vec<String>,
    /// Number of trials per row [default: depends on the experiment]
    #[arg(long)]
    trials: Option<u64>,
    /// The seed from which the seed of each trial is derived
    #[arg(long, default_value_t = run_source::SEED)]
    seed: u64,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Runs the experiment and prints the results.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    if let Some(incident) = find_incident(&args.name)? {
        return run_incident(incident, args);
    }

    let experiment = experiments::find(&args.name)?;
    let outcome = experiment.run(&args.set, args.trials, args.seed, core_count())?;
    if args.json {
        print_json_line(&outcome)?;
    } else {
        print(as_text(experiment.title, &outcome))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Finds the built-in incident or the incident file that an argument names, if any.
fn find_incident(name: &str) -> Result<Option<&'static Incident>> {
    // The name of an experiment takes precedence over a file with the same name.
    if resolve_run_argument::is_file(name) && experiments::find(name).is_err() {
        return Ok(resolve_run_argument::resolve(name, None)?.incident);
    }
    Ok(incidents::find(name))
}

/// Runs the experiment that compares an incident with each of its what-ifs, and prints the results.
fn run_incident(incident: &'static Incident, args: &Args) -> Result<ExitCode> {
    require_incident_within_limit(&args.name, incident, args.seed)?;

    let measure = |_: &_, trials: &_| incident_what_ifs::measure(incident, trials);
    let mut outcome = incident_what_ifs::EXPERIMENT.run_with(
        &measure,
        &args.set,
        args.trials,
        args.seed,
        core_count(),
    )?;
    // All incidents share one experiment, so label the result with the incident instead.
    let builtin_name = incidents::names().find(|name| *name == args.name);
    outcome.experiment = builtin_name.unwrap_or(&incident.title);

    if args.json {
        print_json_line(&outcome)?;
    } else {
        print(incident_report::experiment(incident, &outcome))?;
    }
    Ok(ExitCode::SUCCESS)
}

fn as_text(title: &str, outcome: &Outcome) -> String {
    let Outcome { experiment, parameters, seed, trials, rows, published } = outcome;
    let parameters = parameters.to_string();
    let comma = if parameters.is_empty() { "" } else { ", " };
    let trials = english::count(*trials, "trial");

    let mut text = wrap_hanging(&format!("{experiment}: "), title);
    text += &paragraph(&format!("{parameters}{comma}{trials}, seed {seed}"));
    text += &tables(rows);
    if let Some(published) = published {
        text.push('\n');
        text += &wrap_hanging("published: ", published.source);
        text += &tables(&published.rows);
    }
    text
}

/// Lays out rows as one table, or as several if one would be too wide. Each table repeats the key
/// columns, which identify a row: those before `trials`, or else the first.
fn tables(rows: &[Row]) -> String {
    let Some(Row(first_row)) = rows.first() else { return String::new() };
    let names: Vec<&'static str> = first_row.iter().map(|(name, _)| *name).collect();
    let key_count = names.iter().position(|name| *name == "trials").unwrap_or(1);

    let mut lines: Vec<Vec<String>> =
        vec![names.iter().map(|name| column_title(name).to_owned()).collect()];
    for row in rows {
        lines.push(names.iter().map(|name| format_cell(row.get(name))).collect());
    }
    format!("\n{}", Table::new(&[Align::Right]).split(&lines, key_count).join("\n"))
}

fn column_title(name: &'static str) -> &'static str {
    standard_term(name).unwrap_or_else(|| parameter_title(name))
}

fn format_cell(cell: Option<&Cell>) -> String {
    match cell {
        Some(Cell::Text(text)) => standard_term(text).unwrap_or(text).to_owned(),
        Some(number) => with_separators(number),
        None => Cell::Unknown.to_string(),
    }
}

/// Translates a column name or value from the JSON output into the standard term shown in text
/// tables, such as `calls` into `requests`. Returns `None` if no translation is needed.
fn standard_term(name: &str) -> Option<&'static str> {
    Some(match name {
        "calls" => "requests",
        "answers" => "responses",
        "as it is by default" => "default",
        "breached" => "unsafe",
        "dice" => "random",
        "struck" => "in_doubt",
        "helpless" => "all_in_doubt",
        "all_out" => "stuck",
        "mean_out" => "mean_waiting",
        "surely_sticks_from" => "metastable_from",
        _ => return None,
    })
}

/// Formats a table cell. Whole numbers get thousands separators. Other numbers from 10 upwards get
/// those and one decimal, as in `1,234.6`. Smaller numbers keep the cell's own format.
fn with_separators(cell: &Cell) -> String {
    match *cell {
        Cell::Whole(number) => english::thousands(number),
        Cell::Number(number) if number >= 10.0 && number.is_finite() => {
            let tenths = libm::round(number * 10.0) as u64;
            format!("{}.{}", english::thousands(tenths / 10), tenths % 10)
        }
        _ => cell.to_string(),
    }
}
