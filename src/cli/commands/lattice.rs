//! `faultlab lattice`: the hierarchy of failure models, with each claim tested by simulation.
//!
//! Each claim is an *arrow* between two failure models, such as "omission can simulate crash".
//! `Proved` is the result of testing one, whether or not the runs support it. The output has three
//! parts: the hierarchy, the tested claims, and the published bounds on the number of nodes.

use std::fmt::Write;
use std::process::ExitCode;

use faultlab_analysis::experiments::Trials;
use faultlab_analysis::experiments::failure_lattice::{ARROWS, BOUNDS, Claim, Proved};
use faultlab_lab::run_source;
use faultlab_support::english;
use serde_json::json;

use crate::cli::output::text_layout::{definitions, paragraph, wrap_long_lines};
use crate::cli::{Result, core_count, exit_code, print, print_json_line};

/// The arguments of `lattice`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Number of runs, or pairs of runs, that test each claim
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=100_000))]
    trials: u64,
    /// The seed from which the seed of each run is derived
    #[arg(long, default_value_t = run_source::SEED)]
    seed: u64,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Tests each claimed relation between failure models by simulation, and prints the results.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let trials = Trials { count: args.trials, seed: args.seed, threads: core_count() };
    let mut results: Vec<Proved> = Vec::new();
    for arrow in ARROWS {
        results.push(arrow.prove(&trials)?);
    }

    if args.json {
        print_json_line(&json!({ "arrows": results, "bounds": BOUNDS }))?;
    } else {
        print(format_args!("{HIERARCHY}{}{}", describe_claims(&results), bounds_table()))?;
    }
    Ok(exit_code(results.iter().all(|result| result.holds)))
}

const HIERARCHY: &str = "\
Hierarchy of failure models

  crash-stop ⊂ omission ⊂ timing ⊂ Byzantine

Each model includes those to its left, so a protocol that tolerates one also tolerates those.
A partition is a special case of omission. Crash-recovery with amnesia (a restart without the disk)
is outside the chain: it is neither omission nor timing, and can violate safety as a Byzantine node
can.
";

fn describe_claims(results: &[Proved]) -> String {
    let mut text = String::new();
    for (claim, heading) in [
        (Claim::Imitates, "Inclusions: the other nodes cannot tell the two faults apart"),
        (Claim::Harms, "Shared violations: the two faults differ, but violate the same property"),
        (Claim::CannotImitate, "Separations: random runs can support these claims, not prove them"),
    ] {
        let _ = writeln!(text, "\n{heading}");
        for result in results.iter().filter(|result| result.claim == claim) {
            text += &describe_result(result);
        }
    }
    text
}

/// Formats a claim, such as "omission can simulate crash", with its explanation and its evidence
/// below it.
fn describe_result(result: &Proved) -> String {
    let warning = if result.holds { "" } else { "NOT CONFIRMED: " };
    let claim = format!(
        "{} {} {}",
        result.simulator_class.title(),
        result.claim.phrase(),
        result.of.title()
    );
    let evidence = english::capitalised(&result.evidence);
    let details = wrap_long_lines(&format!("    {}\n    {evidence}.", result.explanation), 0);
    format!("  {warning}{claim}\n{details}")
}

fn bounds_table() -> String {
    let mut rows = vec![("", bounds_row(["synchronous", "partially synchronous", "asynchronous"]))];
    for bound in BOUNDS {
        let cells = [bound.synchronous, bound.partial, bound.asynchronous];
        rows.push((bound.title(), bounds_row(cells)));
    }
    let title = "Minimum number of nodes for consensus with t faulty nodes (Dwork, Lynch and \
                 Stockmeyer 1988)";
    format!("\n{}{}", paragraph(title), definitions(2, &rows))
}

fn bounds_row(cells: [&str; 3]) -> String {
    let [synchronous, partial, asynchronous] =
        cells.map(|cell| if cell == "none" { "impossible" } else { cell });
    format!("{synchronous:11}  {partial:21}  {asynchronous}")
}
