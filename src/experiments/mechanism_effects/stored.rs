//! The stored runs behind the remedies table, which take too long to wait for.
//!
//! `faultlab tolerance --store` writes `assets/remedies.txt`, and a test checks that it is current.
//! Each line is a protocol's name and then its runs, in the order of their numbers. A run is the
//! comma-separated list of its `measurements`, without trailing zeros, or `-` if it was skipped.

use super::{BadRequestCounts, Played, Run, Trials};

/// The seeds of the stored runs. `faultlab effects` can use more.
pub(crate) const SEEDS: Trials = Trials { count: 8, seed: 1, threads: 1 };

/// Returns the stored runs of a protocol, which are none if it has no table.
pub(crate) fn runs(protocol: &str) -> Vec<Played> {
    let mut lines = include_str!("../../../assets/remedies.txt").lines();
    let line = lines.find_map(|line| line.strip_prefix(protocol)?.strip_prefix(' '));
    line.unwrap_or_default().split_whitespace().map(parse).collect()
}

fn parse(run: &str) -> Played {
    if run == "-" {
        return Played::Never;
    }
    let mut numbers = run.split(',').map(|it| it.parse().expect("the program wrote the file"));
    let [impact_score, slow, failed, stalled, is_unsafe, events, response_time_us]: [u64; 7] =
        std::array::from_fn(|_| numbers.next().unwrap_or(0));
    Played::Done(Run {
        impact_score,
        events,
        response_time_us,
        is_unsafe: is_unsafe > 0,
        stalled: stalled > 0,
        losses: BadRequestCounts { failed, slow },
    })
}

/// Formats a run. Its cost is needed only if it had no fault.
#[cfg(feature = "terminal")]
fn measurements(run: Played, with_cost: bool) -> String {
    let Some(run) = run.run() else { return "-".to_owned() };
    let BadRequestCounts { failed, slow } = run.losses;
    let mut all = vec![run.impact_score, slow, failed, run.stalled.into(), run.is_unsafe.into()];
    all.extend([run.events, run.response_time_us].into_iter().filter(|_| with_cost));
    let kept = all.iter().rposition(|number| *number > 0).unwrap_or(0);
    all[..=kept].iter().map(u64::to_string).collect::<Vec<_>>().join(",")
}

/// Performs the runs of every protocol, and returns the text of the file.
#[cfg(feature = "terminal")]
pub(crate) fn measure(threads: usize) -> String {
    let line = |protocol: &str| {
        let runs = super::Runs::named(protocol, Trials { threads, ..SEEDS }).ok()?;
        let is_fault_free =
            |number: usize| (number / runs.runs_per_group()).is_multiple_of(super::GROUPS_PER_SEED);
        let played = runs.run_all().into_iter().enumerate();
        let played = played.map(|(number, run)| measurements(run, is_fault_free(number)));
        Some(format!("{protocol} {}\n", played.collect::<Vec<_>>().join(" ")))
    };
    crate::protocols::PROTOCOLS.iter().filter_map(|entry| line(entry.name)).collect()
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
