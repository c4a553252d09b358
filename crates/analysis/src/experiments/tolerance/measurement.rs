//! Computes the tolerance table. For each cell (one protocol against one failure class), it runs
//! the planned attacks with several seeds and keeps the worst run.
//!
//! An *attack* is a set of faults. There are two tables, one for each `Strength`: with one faulty
//! node, and with one more than the protocol is designed to tolerate.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use faultlab_protocols::faults::Class;
use faultlab_sim::Span;

use super::attacks::{Attack, plan};
use super::clusters::{CLUSTERS, Cluster};
use super::verdict::{Observations, Window};
use super::{Cell, Run, Strength, Verdict, classes, sentences};
use crate::experiments::harness::trials::parallel_map;

/// Each attack runs once with each of these seeds.
const SEEDS: RangeInclusive<u64> = 1..=3;
/// One run shows that an attack can succeed, but it takes many to suggest that it cannot. If the
/// first runs are all tolerated, each attack also runs with these seeds.
const CONFIRMING_SEEDS: RangeInclusive<u64> = 4..=200;

/// One run of one attack.
struct Trial<'a> {
    attack: &'a Attack,
    seed: u64,
    observed: Observations,
}

impl Trial<'_> {
    fn verdict(&self) -> Verdict {
        self.observed.judge().verdict
    }
}

/// Measures the cells of both tables, row by row.
pub fn measure(threads: usize) -> Vec<Cell> {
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
    // An exempt cell has a fixed verdict, such as "n/a". Its attacks, if any, only supply an
    // example run.
    let is_measured = plan.exemption.is_none();
    let mut trials = run_attacks(cluster, class, &plan.attacks, &SEEDS);
    if is_measured && trials.iter().all(|trial| trial.verdict() == Verdict::Tolerated) {
        trials.extend(run_attacks(cluster, class, &plan.attacks, &CONFIRMING_SEEDS));
    }

    let mut counts = BTreeMap::new();
    if is_measured {
        for trial in &trials {
            *counts.entry(trial.verdict()).or_default() += 1;
        }
    }

    // Of equally bad runs, this takes the first.
    let worst = trials.iter().min_by_key(|trial| Reverse(severity(&trial.observed)));
    let measured = worst.map(Trial::verdict);
    Cell {
        strength,
        protocol: cluster.entry.name.to_owned(),
        class: class.name.to_owned(),
        verdict: plan.exemption.or(measured).expect("a cell without attacks is exempt"),
        note: plan.note,
        runs: counts,
        worst: worst.map(|trial| Run {
            injected: trial.attack.sentence.clone(),
            seed: trial.seed,
            at: Span(trial.observed.judge().at.0),
            measured: sentences::measured(&trial.observed),
        }),
    }
}

fn run_attacks<'a>(
    cluster: &Cluster,
    class: &Class,
    attacks: &'a [Attack],
    seeds: &RangeInclusive<u64>,
) -> Vec<Trial<'a>> {
    let mut trials = Vec::new();
    for attack in attacks {
        let scenario = cluster.scenario(class, attack);
        for seed in seeds.clone() {
            let observed = Observations::of(&scenario, seed, cluster.service, attack.is_temporary);
            trials.push(Trial { attack, seed, observed });
        }
    }
    trials
}

/// Returns a sort key by which the worst run is the greatest. Among runs with the same verdict, one
/// with a transaction in doubt ranks higher, and then one with more failed or late requests.
fn severity(run: &Observations) -> impl Ord + use<> {
    // A run that ended early has no meaningful request counts.
    let has_ended_early = run.violation.is_some();
    let worst_miss_rate =
        if has_ended_early { None } else { run.windows.iter().map(missed_per_mille).max() };
    (run.judge().verdict, run.was_in_doubt, worst_miss_rate)
}

/// Returns how many of every thousand requests failed or were late.
fn missed_per_mille(window: &Window) -> usize {
    (window.requests - window.in_time) * 1_000 / window.requests.max(1)
}

#[cfg(test)]
mod tests {
    use faultlab_support::share;

    use super::*;
    use crate::experiments::tolerance::stored;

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
