//! `faultlab experiment`: runs one experiment and prints its results.

use std::process::ExitCode;

use crate::cli::output::text_layout::{WIDTH, paragraph, wrap_hanging};
use crate::cli::run_within_event_limit::require_fit;
use crate::cli::{Result, print, print_json_line, resolve_run_argument};
use crate::english;
use crate::experiments;
use crate::experiments::harness::parameter::parameter_title;
use crate::experiments::harness::table::in_columns;
use crate::experiments::studies::incident_what_ifs;
use crate::experiments::{Cell, Outcome, Row};
use crate::incidents;
use crate::incidents::Incident;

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
    #[arg(long, default_value_t = resolve_run_argument::SEED)]
    seed: u64,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Runs the experiment and prints the results.
pub fn run(args: &Args) -> Result<ExitCode> {
    let incident =
        if resolve_run_argument::is_file(&args.name) && experiments::find(&args.name).is_err() {
            resolve_run_argument::resolve(&args.name, None)?.incident
        } else {
            incidents::find(&args.name)
        };
    if let Some(incident) = incident {
        let scenario = incident.scenario();
        require_fit(&args.name, scenario, args.seed, scenario.until)?;
        return run_incident(incident, args);
    }
    let experiment = experiments::find(&args.name)?;
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let outcome = experiment.run(&args.set, args.trials, args.seed, threads)?;
    if args.json {
        print_json_line(&outcome)?;
    } else {
        print(as_text(experiment.title, &outcome))?;
    }
    Ok(ExitCode::SUCCESS)
}

fn run_incident(incident: &'static Incident, args: &Args) -> Result<ExitCode> {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let measure = |_: &_, trials: &_| incident_what_ifs::measure(incident, trials);
    let outcome = incident_what_ifs::EXPERIMENT.run_with(
        &measure,
        &args.set,
        args.trials,
        args.seed,
        threads,
    )?;
    let name = incidents::names().find(|name| *name == args.name).unwrap_or(&incident.title);
    let outcome = Outcome { experiment: name, ..outcome };
    if args.json {
        print_json_line(&outcome)?;
    } else {
        print(crate::cli::output::incident_report::experiment(incident, &outcome))?;
    }
    Ok(ExitCode::SUCCESS)
}

fn as_text(title: &str, outcome: &Outcome) -> String {
    let Outcome { experiment, parameters, seed, trials, rows, published } = outcome;
    let mut text = wrap_hanging(&format!("{experiment}: "), title);
    let parameters = parameters.to_string();
    let comma = if parameters.is_empty() { "" } else { ", " };
    text += &paragraph(&format!(
        "{parameters}{comma}{}, seed {seed}",
        english::count(*trials, "trial")
    ));
    text += &tables(rows);
    if let Some(published) = published {
        text = format!("{text}\n{}", wrap_hanging("published: ", published.source));
        text += &tables(&published.rows);
    }
    text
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

/// Formats a table cell, with thousands separators if it is a number: `1,234.6`.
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

/// Lays out rows as one table, or as several if one would be too wide. Each table repeats the
/// columns that identify a row: those before `trials`, or else the first.
fn tables(rows: &[Row]) -> String {
    let Some(Row(first)) = rows.first() else { return String::new() };
    let names: Vec<&'static str> = first.iter().map(|(name, _)| *name).collect();
    let table = |columns: &[&'static str]| {
        let cell = |row: &Row, name: &'static str| {
            let cell = match row.get(name) {
                Some(Cell::Text(text)) => {
                    Cell::Text(standard_term(text).unwrap_or(text).to_owned())
                }
                Some(number) => Cell::Text(with_separators(number)),
                None => Cell::Unknown,
            };
            (standard_term(name).unwrap_or_else(|| parameter_title(name)), cell)
        };
        let row = |row| Row(columns.iter().map(|name| cell(row, name)).collect());
        format!("\n{}", in_columns(&rows.iter().map(row).collect::<Vec<_>>()))
    };
    let keys = names.iter().position(|name| *name == "trials").unwrap_or(1);
    let (mut text, mut columns) = (String::new(), names[..keys].to_vec());
    for name in &names[keys..] {
        columns.push(name);
        let is_too_wide = table(&columns).lines().any(|line| line.chars().count() > WIDTH);
        if is_too_wide && columns.len() > keys + 1 {
            text += &table(&columns[..columns.len() - 1]);
            columns.drain(keys..columns.len() - 1);
        }
    }
    text + &table(&columns)
}
