//! Runs the experiment and keeps the worst run of each cell.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::attacks::plan;
use super::clusters::{CLUSTERS, Cluster};
use super::verdict::Observations;
use super::{Cell, Run, Strength, classes, sentences};
use crate::experiments::harness::trials::parallel_map;
use crate::faults::Class;
use crate::sim::Span;

/// Each attack runs once with each of these seeds.
const SEEDS: [u64; 3] = [1, 2, 3];

/// Measures the cells of both tables, row by row.
pub(crate) fn measure(threads: usize) -> Vec<Cell> {
    let mut cells = Vec::new();
    for strength in [Strength::OneFault, Strength::BeyondBound] {
        for cluster in &CLUSTERS {
            cells.extend(classes().map(|class| (cluster, class, strength)));
        }
    }
    parallel_map(cells.len(), threads, |index| {
        let (cluster, class, strength) = cells[index];
        measure_cell(cluster, class, strength)
    })
}

fn measure_cell(cluster: &Cluster, class: &Class, strength: Strength) -> Cell {
    let plan = plan(cluster, class, strength);
    let mut runs = Vec::new();
    for attack in &plan.attacks {
        let scenario = cluster.scenario(class, attack);
        runs.extend(SEEDS.map(|seed| {
            (attack, seed, Observations::of(&scenario, seed, cluster.service, attack.is_temporary))
        }));
    }
    let mut counts = BTreeMap::new();
    for (.., run) in runs.iter().filter(|_| plan.exemption.is_none()) {
        *counts.entry(run.verdict().0).or_default() += 1;
    }
    let worst = runs.iter().min_by_key(|(.., run)| Reverse(severity(run)));
    let measured = worst.map(|(.., run)| run.verdict().0);
    Cell {
        strength,
        protocol: cluster.entry.name.to_owned(),
        class: class.name.to_owned(),
        verdict: plan.exemption.or(measured).expect("a cell without attacks is exempt"),
        note: plan.note,
        runs: counts,
        worst: worst.map(|(attack, seed, run)| Run {
            injected: attack.sentence.clone(),
            seed: *seed,
            at: Span(run.verdict().1.0),
            measured: sentences::measured(run),
        }),
    }
}

/// Orders runs by verdict, and runs with the same verdict by how much there is to see in them.
fn severity(run: &Observations) -> impl Ord + use<> {
    // A run that ended early has no meaningful request counts.
    let windows = run.windows.iter().filter(|_| run.violation.is_none());
    let missed = windows.map(|it| (it.requests - it.in_time) * 1_000 / it.requests.max(1)).max();
    (run.verdict().0, run.was_in_doubt, missed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::experiments::tolerance::stored;
    use crate::share::share;

    #[test]
    #[ignore = "slow"]
    fn each_stored_cell_is_current() {
        for cell in share(stored()) {
            let class = classes().find(|class| class.name == cell.class).expect("a class");
            let measured = measure_cell(cell.cluster().expect("a protocol"), class, cell.strength);
            assert_eq!(measured, *cell, "run `cargo run --release -- tolerance --store .`");
        }
    }
}
