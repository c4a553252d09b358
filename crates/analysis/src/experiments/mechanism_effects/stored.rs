//! The stored runs behind the table of mechanisms' effects, which take too long to wait for.
//!
//! `faultlab tolerance --store` writes `assets/remedies.txt`, and a test checks that it is current.
//! Each line is a protocol's name and then its runs, in the order of their numbers. A run is the
//! comma-separated list of its `measurements`, without trailing zeros, or `-` if it was skipped.
//!
//! The measurements are: failure score, slow requests, failed requests, stalled (0 or 1) and unsafe
//! (0 or 1). Only a fault-free run also has its events and its response time in microseconds. For
//! example, these are two fault-free runs:
//!
//! ```text
//! raft 0,0,0,0,0,12149,21560 0,0,0,0,0,12144,21512 ...
//! ```

use itertools::Itertools;

use super::{BadRequestCounts, Played, Run, Trials};

/// The seeds of the stored runs. `faultlab effects` can use more.
pub const SEEDS: Trials = Trials { count: 8, seed: 1, threads: 1 };

/// Returns the stored runs of a protocol, or an empty list if the file has no line for it.
pub fn runs(protocol: &str) -> Vec<Played> {
    let mut lines = faultlab_assets::MECHANISM_EFFECTS.lines();
    let line = lines.find_map(|line| line.strip_prefix(protocol)?.strip_prefix(' '));
    line.unwrap_or_default().split_whitespace().map(parse).collect()
}

fn parse(text: &str) -> Played {
    if text == "-" {
        return Played::Never;
    }
    let mut numbers = [0_u64; 7];
    for (number, digits) in numbers.iter_mut().zip(text.split(',')) {
        *number = digits.parse().expect("the program wrote the file");
    }
    let [impact_score, slow, failed, stalled, is_unsafe, events, response_time_us] = numbers;
    Played::Done(Run {
        impact_score,
        events,
        response_time_us,
        is_unsafe: is_unsafe > 0,
        stalled: stalled > 0,
        losses: BadRequestCounts { failed, slow },
    })
}

/// Performs the runs of every protocol, and returns the text of the file.
pub fn measure(threads: usize) -> String {
    faultlab_protocols::protocols::PROTOCOLS
        .iter()
        .filter_map(|entry| line(entry.name, threads))
        .collect()
}

/// Performs the runs of one protocol, and returns its line. Returns `None` if it has no table.
fn line(protocol: &str, threads: usize) -> Option<String> {
    let runs = super::Runs::named(protocol, Trials { threads, ..SEEDS }).ok()?;
    let is_fault_free = |number| runs.group_of(number).class().is_none();
    let results = runs.run_all().into_iter().enumerate();
    let text = results.map(|(number, run)| measurements(run, is_fault_free(number))).join(" ");
    Some(format!("{protocol} {text}\n"))
}

/// Formats a run. Its cost (events and response time) is needed only if it had no fault.
fn measurements(played: Played, is_fault_free: bool) -> String {
    let Some(run) = played.run() else { return "-".to_owned() };
    let BadRequestCounts { failed, slow } = run.losses;
    let mut numbers =
        vec![run.impact_score, slow, failed, run.stalled.into(), run.is_unsafe.into()];
    if is_fault_free {
        numbers.extend([run.events, run.response_time_us]);
    }
    let last_nonzero = numbers.iter().rposition(|number| *number > 0).unwrap_or(0);
    numbers[..=last_nonzero].iter().join(",")
}

#[cfg(test)]
mod tests {
    use super::super::Runs;
    use super::*;

    #[test]
    #[ignore = "slow"]
    fn the_stored_runs_give_the_same_table_as_fresh_ones() {
        let planned = Runs::named("raft", Trials { count: 1, ..SEEDS }).expect("Raft has a table");
        let table = |played: &[Played]| format!("{:?}", planned.lines(played));
        assert_eq!(table(&runs("raft")), table(&planned.run_all()));
    }
}
