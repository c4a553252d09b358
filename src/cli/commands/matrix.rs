//! `faultlab matrix`: runs the scripted scenarios of each protocol.

use std::fmt::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use serde_json::json;

use super::tolerance;
use crate::cli::output::progress_line::set_task;
use crate::cli::output::text_layout::{paragraph, wrap_long_lines};
use crate::cli::{NOT_AS_EXPECTED, Result, print, print_json_line, resolve_run_argument};
use crate::english;
use crate::experiments::Trials;
use crate::experiments::matrix::format_results::{CellResult, in_words};
use crate::experiments::matrix::{Cell, ExpectedOutcome, cells, compute};
use crate::faults::{CATALOGUE_CAPTION, FAULTS, table_order};
use crate::lab::parse::name_lookup;
use crate::protocols::PROTOCOLS;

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
    #[arg(long, default_value_t = resolve_run_argument::SEED)]
    seed: u64,
    /// Number of threads; it does not affect the result [default: the number of cores]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=256))]
    threads: Option<u16>,
    /// The older spelling of `faultlab tolerance`
    #[arg(long, conflicts_with_all = ["demand", "seeds", "seed", "threads"])]
    tolerance: bool,
    /// The older spelling of `faultlab tolerance --store`
    #[arg(long, value_name = "FOLDER")]
    #[arg(conflicts_with_all = ["protocol", "demand", "seeds", "seed"])]
    #[arg(conflicts_with_all = ["tolerance", "verbose", "json"])]
    store: Option<PathBuf>,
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

/// Runs the command.
pub fn run(args: &Args) -> Result<ExitCode> {
    let demand = match args.demand.as_deref() {
        None => None,
        Some("survive") => Some(ExpectedOutcome::Survive),
        Some("break") => Some(ExpectedOutcome::Break),
        Some(other) => {
            let wrong = format!("--demand: found `{other}`, expected survive or break");
            return Err(wrong.into());
        }
    };
    if args.tolerance || args.store.is_some() {
        let Args { protocol, threads, store, verbose, json, .. } = args;
        let (protocol, store) = (protocol.clone(), store.clone());
        let args =
            tolerance::Args { protocol, store, threads: *threads, verbose: *verbose, json: *json };
        return tolerance::run(&args);
    }
    let protocol = args.protocol.as_deref().map(name_lookup::protocol).transpose()?;
    let protocol = protocol.map(|entry| entry.name);
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let threads = args.threads.map_or(threads, usize::from);
    let wanted = cells()?.into_iter().filter(|cell| {
        protocol.is_none_or(|name| cell.protocol == name)
            && demand.is_none_or(|demand| cell.demand() == demand)
    });
    let wanted: Vec<Cell> = wanted.collect();
    let trials = Trials { count: args.seeds, seed: args.seed, threads };
    let lines = compute(&wanted, &trials, |k| {
        set_task(&format!("Scenario {} of {}", k + 1, wanted.len()));
    });
    set_task("");
    let wrong = lines.iter().filter(|line| !line.is_right()).count();
    if args.json {
        print_json_line(&json!({ "seed": args.seed, "seeds": args.seeds, "cells": lines }))?;
    } else {
        let listed = lines.iter().filter(|line| args.verbose || !line.is_right());
        let details = wrap_long_lines(&in_words(&listed.cloned().collect::<Vec<_>>()), 4);
        print(format_args!(
            "{}{details}\n{}\n",
            grid(&lines),
            total(lines.len(), args.seeds, wrong)
        ))?;
    }
    Ok(if wrong == 0 { ExitCode::SUCCESS } else { ExitCode::from(NOT_AS_EXPECTED) })
}

/// Renders the table, with one symbol per protocol and failure class.
fn grid(lines: &[CellResult]) -> String {
    let protocols = PROTOCOLS.iter().map(|entry| entry.name);
    let protocols: Vec<&str> =
        protocols.filter(|name| lines.iter().any(|line| line.protocol == *name)).collect();
    let width = protocols.iter().map(|name| name.len()).max().unwrap_or(0);
    let mut text = format!("{}{CATALOGUE_CAPTION}\n\n", paragraph(INTRODUCTION));
    let classes: Vec<_> = table_order().into_iter().map(|index| FAULTS[index]).collect();
    for (index, class) in classes.iter().enumerate() {
        let _ = writeln!(text, "{:width$}  {}{}", "", "│   ".repeat(index), class.title());
    }
    for protocol in protocols {
        let marks = classes.iter().map(|class| {
            let own = lines.iter().filter(|l| l.protocol == protocol && l.class == class.name);
            outcome_symbol(&own.collect::<Vec<_>>())
        });
        let _ = writeln!(text, "{protocol:width$}  {}", marks.collect::<Vec<_>>().join("   "));
    }
    text + "\n● scripted to hold   ○ scripted to break   ◐ some of each\n\
            · no scenario        ! unexpected result\n"
}

fn outcome_symbol(lines: &[&CellResult]) -> &'static str {
    let any = |demand| lines.iter().any(|line| line.demand == demand);
    match (any(ExpectedOutcome::Survive), any(ExpectedOutcome::Break)) {
        _ if lines.iter().any(|line| !line.is_right()) => "!",
        (true, false) => "●",
        (true, true) => "◐",
        (false, true) => "○",
        (false, false) => "·",
    }
}

fn total(scenarios: usize, seeds: u64, unexpected: usize) -> String {
    let seeds = if seeds == 0 {
        String::new()
    } else {
        format!(", {} each", english::count(seeds, "seed"))
    };
    let result = match unexpected {
        0 => "all as expected".to_owned(),
        some => english::count(some, "unexpected result"),
    };
    format!("{}{seeds}: {result}", english::count(scenarios, "scenario"))
}
