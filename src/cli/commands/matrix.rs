//! `faultlab matrix`: runs the scripted scenarios of each protocol.
//!
//! The matrix has a row for each protocol and a column for each failure class. A *cell* is one
//! scenario in it, and the cell's *demand* says whether the protocol must survive it or break.

use std::process::ExitCode;

use faultlab_analysis::experiments::Trials;
use faultlab_analysis::experiments::matrix::format_results::{CellResult, in_words};
use faultlab_analysis::experiments::matrix::{Cell, ExpectedOutcome, cells, compute};
use faultlab_lab::parse::name_lookup;
use faultlab_lab::run_source;
use faultlab_protocols::faults::{CATALOGUE_CAPTION, FAULTS, table_order};
use faultlab_protocols::protocols::PROTOCOLS;
use faultlab_support::english;
use itertools::Itertools;
use serde_json::json;

use crate::cli::output::progress_line::set_task;
use crate::cli::output::table::{Align, Table};
use crate::cli::output::text_layout::{paragraph, wrap_long_lines};
use crate::cli::{Result, core_count, exit_code, print, print_json_line};

/// The arguments of `matrix`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Run only the scenarios of this protocol
    #[arg(long, value_name = "NAME")]
    protocol: Option<String>,
    /// Run only the scenarios that the protocol must tolerate (survive), or only those that
    /// exceed its failure model (break)
    #[arg(long, value_name = "survive|break")]
    demand: Option<String>,
    /// Number of randomised variations to run for each scenario
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u64).range(0..=SEEDS_MAX))]
    seeds: u64,
    /// The seed from which the seed of each variation is derived
    #[arg(long, default_value_t = run_source::SEED)]
    seed: u64,
    /// Number of threads; it does not affect the result [default: the number of cores]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=256))]
    threads: Option<u16>,
    /// Also list every scenario or cell with its result
    #[arg(long, short)]
    verbose: bool,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Maximum number of randomised variations per scenario.
const SEEDS_MAX: u64 = 1_000_000;

const INTRODUCTION: &str = "The scripted scenarios. Many exceed the protocol's fault bound or \
    disable a safeguard on purpose. To see what each protocol tolerates, run \
    `faultlab tolerance`.";

const LEGEND: &str = "● scripted to hold   ○ scripted to break   ◐ some of each\n\
                      · no scenario        ! unexpected result\n";

/// Runs the selected scenarios, and prints their results.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let demand = args.demand.as_deref().map(parse_demand).transpose()?;
    let selected = select_cells(args.protocol.as_deref(), demand)?;
    let threads = args.threads.map_or_else(core_count, usize::from);
    let trials = Trials { count: args.seeds, seed: args.seed, threads };
    let results = compute(&selected, &trials, |index| {
        set_task(&format!("Scenario {} of {}", index + 1, selected.len()));
    });
    set_task("");

    if args.json {
        print_json_line(&json!({ "seed": args.seed, "seeds": args.seeds, "cells": results }))?;
    } else {
        // List the unexpected results, or all results with `--verbose`.
        let listed = results.iter().filter(|result| args.verbose || !result.is_right());
        let details = wrap_long_lines(&in_words(&listed.cloned().collect_vec()), 4);
        print(format_args!("{}{details}\n{}\n", grid(&results), summary(&results, args.seeds)))?;
    }
    Ok(exit_code(results.iter().all(CellResult::is_right)))
}

fn parse_demand(text: &str) -> Result<ExpectedOutcome> {
    match text {
        "survive" => Ok(ExpectedOutcome::Survive),
        "break" => Ok(ExpectedOutcome::Break),
        _ => Err(format!("--demand: found `{text}`, expected survive or break").into()),
    }
}

fn select_cells(protocol: Option<&str>, demand: Option<ExpectedOutcome>) -> Result<Vec<Cell>> {
    let protocol = protocol.map(name_lookup::protocol).transpose()?;
    let selected = cells()?.into_iter().filter(|cell| {
        protocol.is_none_or(|protocol| cell.protocol == protocol.name)
            && demand.is_none_or(|demand| cell.demand() == demand)
    });
    Ok(selected.collect())
}

/// Renders the table, with one symbol per protocol and failure class. Its layout is:
///
/// ```text
///           first class
///           │   second class
///           │   │   third class
/// protocol  ●   ◐   ·
/// ```
fn grid(results: &[CellResult]) -> String {
    let protocols: Vec<&str> = PROTOCOLS
        .iter()
        .map(|entry| entry.name)
        .filter(|name| results.iter().any(|result| result.protocol == *name))
        .collect();
    let classes = table_order().into_iter().map(|index| FAULTS[index]).collect_vec();

    let mut rows = Vec::new();
    // Each column's heading has a line of its own, with a rule that leads down to the column.
    for (index, class) in classes.iter().enumerate() {
        rows.push([String::new(), "│   ".repeat(index) + class.title()]);
    }
    for protocol in protocols {
        let mut symbols = classes.iter().map(|class| outcome_symbol(results, protocol, class.name));
        rows.push([protocol.to_owned(), symbols.join("   ")]);
    }
    let grid = Table::new(&[Align::Left]).text(&rows);
    format!("{}{CATALOGUE_CAPTION}\n\n{grid}\n{LEGEND}", paragraph(INTRODUCTION))
}

/// Returns the symbol from `LEGEND` for the scenarios of one protocol and failure class.
fn outcome_symbol(all_results: &[CellResult], protocol: &str, class: &str) -> &'static str {
    let results = all_results
        .iter()
        .filter(|result| result.protocol == protocol && result.class == class)
        .collect_vec();
    if results.iter().any(|result| !result.is_right()) {
        return "!";
    }

    let some_survive = results.iter().any(|result| result.demand == ExpectedOutcome::Survive);
    let some_break = results.iter().any(|result| result.demand == ExpectedOutcome::Break);
    match (some_survive, some_break) {
        (true, false) => "●",
        (true, true) => "◐",
        (false, true) => "○",
        (false, false) => "·",
    }
}

/// Sums up the results: `12 scenarios, 5 seeds each: all as expected`.
fn summary(results: &[CellResult], seeds: u64) -> String {
    let seeds_each = if seeds == 0 {
        String::new()
    } else {
        format!(", {} each", english::count(seeds, "seed"))
    };
    let verdict = match results.iter().filter(|result| !result.is_right()).count() {
        0 => "all as expected".to_owned(),
        unexpected => english::count(unexpected, "unexpected result"),
    };
    format!("{}{seeds_each}: {verdict}", english::count(results.len(), "scenario"))
}
