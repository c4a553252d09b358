//! `faultlab lattice`: the hierarchy of failure models, with each claim tested by simulation.

use std::fmt::Write;
use std::process::ExitCode;

use serde_json::json;

use crate::cli::output::text_layout::{definitions, paragraph, wrap_long_lines};
use crate::cli::{NOT_AS_EXPECTED, Result, print, print_json_line, resolve_run_argument};
use crate::english;
use crate::experiments::Trials;
use crate::experiments::failure_lattice::{ARROWS, BOUNDS, Claim, Proved};

/// The arguments of `lattice`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Number of runs, or pairs of runs, that test each claim
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=100_000))]
    trials: u64,
    /// The seed from which the seed of each run is derived
    #[arg(long, default_value_t = resolve_run_argument::SEED)]
    seed: u64,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Tests each claimed relation between failure models by simulation, and prints the results.
pub fn run(args: &Args) -> Result<ExitCode> {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let trials = Trials { count: args.trials, seed: args.seed, threads };
    let mut proved: Vec<Proved> = Vec::new();
    for arrow in ARROWS {
        proved.push(arrow.prove(&trials)?);
    }
    let all_confirmed = proved.iter().all(|one| one.holds);
    if args.json {
        print_json_line(&json!({ "arrows": proved, "bounds": BOUNDS }))?;
    } else {
        print(format_args!("{HIERARCHY}{}{}", claims(&proved), bounds()))?;
    }
    Ok(if all_confirmed { ExitCode::SUCCESS } else { ExitCode::from(NOT_AS_EXPECTED) })
}

const HIERARCHY: &str = "\
Hierarchy of failure models

  crash-stop ⊂ omission ⊂ timing ⊂ Byzantine

Each model includes those to its left, so a protocol that tolerates one also tolerates those.
A partition is a special case of omission. Crash-recovery with amnesia (a restart without the disk)
is outside the chain: it is neither omission nor timing, and can violate safety as a Byzantine node
can.
";

fn claims(proved: &[Proved]) -> String {
    let mut text = String::new();
    for (claim, heading) in [
        (Claim::Imitates, "Inclusions: the other nodes cannot tell the two faults apart"),
        (Claim::Harms, "Shared violations: the two faults differ, but violate the same property"),
        (Claim::CannotImitate, "Separations: random runs can support these claims, not prove them"),
    ] {
        let _ = writeln!(text, "\n{heading}");
        for one in proved.iter().filter(|one| one.claim == claim) {
            let doubt = if one.holds { "" } else { "NOT CONFIRMED: " };
            let (by, of, evidence) =
                (one.by.title(), one.of.title(), english::capitalised(&one.evidence));
            let _ = writeln!(text, "  {doubt}{by} {} {of}", claim.words());
            text += &wrap_long_lines(&format!("    {}\n    {evidence}.", one.says), 0);
        }
    }
    text
}

fn bounds() -> String {
    let row = |cells: [&str; 3]| {
        let [first, second, third] =
            cells.map(|cell| if cell == "none" { "impossible" } else { cell });
        format!("{first:11}  {second:21}  {third}")
    };
    let head = ("", row(["synchronous", "partially synchronous", "asynchronous"]));
    let rows = BOUNDS
        .map(|bound| (bound.title(), row([bound.synchronous, bound.partial, bound.asynchronous])));
    let rows: Vec<_> = std::iter::once(head).chain(rows).collect();
    let title = "Minimum number of nodes for consensus with t faulty nodes (Dwork, Lynch and \
                 Stockmeyer 1988)";
    format!("\n{}{}", paragraph(title), definitions(2, &rows))
}
