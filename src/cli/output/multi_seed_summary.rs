//! The result of `faultlab run --seeds`, as text and as JSON.
//!
//! The scenario is run once for each seed. The text has a headline, a table of the service level
//! objectives (SLOs) if there are any, a line for each expectation and violated guarantee, and a
//! command that reruns the worst seed. Abridged:
//!
//! ```text
//! MET  majority-crash, seeds 1 to 3: every run met 5 expectations.
//!
//! met       Stalled("progress")
//! violated  availability in 3 of 3 (seeds 1, 2, 3)
//!
//! Explain the worst run with:
//! faultlab run majority-crash --seed 1
//! ```
//!
//! A violation alone does not fail a run, since the scenario may expect it.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::{self, Display};

use faultlab_lab::service_levels::{ObjectiveResult, REQUESTS_MIN, Status};
use faultlab_lab::text::service_levels::{measured, target};
use faultlab_protocols::oracles::display_names;
use faultlab_sim::collections::SmallMap;
use faultlab_support::english;
use itertools::Itertools;
use serde_json::{Value, json};

use super::service_metrics::service_level_tables::objective_name;
use super::service_metrics::service_levels_json;
use super::text_layout::{definitions, paragraph, table, wrap_hanging};
use crate::cli::run_seeds::SeedResult;

/// Maximum number of seeds listed in one line of the text output.
const LISTED_MAX: usize = 5;

/// The results of one scenario with several seeds.
pub(crate) struct Summary<'a> {
    pub name: &'a str,
    /// The shell command that reproduces a run once `--seed` is appended.
    pub command: String,
    /// The scenario's `expect` entries and then its `what_if` entries, as written in its file.
    pub expectations: Vec<String>,
    /// The result for each seed, in order. Never empty.
    pub results: &'a [SeedResult],
}

/// The results of one service level objective (SLO) across all seeds.
struct Objective<'a> {
    worst_seed: u64,
    worst: &'a ObjectiveResult,
    median: &'a ObjectiveResult,
    unmet_seeds: Vec<u64>,
}

impl Display for Summary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.headline())?;
        if self.slo_count() > 0 {
            write!(f, "\n{}", self.objectives_table())?;
        }
        write!(f, "\n{}", self.labelled_lines())?;
        // The command is not wrapped, so that it can be pasted into a shell.
        if let Some(command) = self.reproduce_command() {
            write!(f, "\nExplain the worst run with:\n{command}\n")?;
        }
        Ok(())
    }
}

impl Summary<'_> {
    fn headline(&self) -> String {
        let name = self.name;
        let first_seed = self.results[0].seed;
        let run_count = self.results.len() as u64;
        let seeds = match run_count {
            1 => format!("seed {first_seed}"),
            _ => format!("seeds {first_seed} to {}", first_seed + (run_count - 1)),
        };

        let mut checks = Vec::new();
        if self.slo_count() > 0 {
            checks.push(english::count(self.slo_count(), "SLO"));
        }
        if !self.expectations.is_empty() {
            checks.push(english::count(self.expectations.len(), "expectation"));
        }
        if checks.is_empty() {
            return paragraph(&format!(
                "{name}, {seeds}: there is no SLO or expectation to judge."
            ));
        }

        let failed = self.results.iter().filter(|run| !run.is_met()).count();
        if failed == 0 {
            let checks = english::list(checks, "and");
            return wrap_hanging("MET  ", &format!("{name}, {seeds}: every run met {checks}."));
        }
        let runs = english::count(run_count, "run");
        wrap_hanging("NOT MET  ", &format!("{name}, {seeds}: {failed} of {runs} failed."))
    }

    fn objectives_table(&self) -> String {
        let objectives = self.objectives();
        let column = |heading: &str, cell: &dyn Fn(&Objective) -> String| {
            std::iter::once(heading.to_owned()).chain(objectives.iter().map(cell)).collect()
        };
        table(&[
            column("SLO", &|slo| objective_name(slo.worst)),
            column("target", &|slo| target(slo.worst)),
            column("median", &|slo| measured(slo.median)),
            column("worst", &|slo| measured(slo.worst)),
            column("worst seed", &|slo| slo.worst_seed.to_string()),
            column("runs that missed", &|slo| self.format_seed_share(&slo.unmet_seeds)),
        ])
    }

    /// Lists the SLOs that some runs could not judge, the expectations and the violated guarantees.
    fn labelled_lines(&self) -> String {
        let mut lines = Vec::new();
        for (index, slo) in self.results[0].slo.iter().enumerate() {
            let seeds = self.seeds(|run| run.slo[index].status == Status::TooFewRequests);
            if !seeds.is_empty() {
                let name = objective_name(slo);
                let reason = format!("needs {REQUESTS_MIN} requests to be judged");
                let share = self.format_seed_share(&seeds);
                lines.push(("too few", format!("{name} {reason}, and lacked them in {share}")));
            }
        }

        for (index, text) in self.expectations.iter().enumerate() {
            let seeds = self.seeds_failing_expectation(index);
            if seeds.is_empty() {
                lines.push(("met", text.clone()));
            } else {
                lines.push(("not met", format!("{text} in {}", self.format_seed_share(&seeds))));
            }
        }

        for (property, seeds) in self.violations() {
            let guarantee = display_names::for_property(property).guarantee;
            lines.push(("violated", format!("{guarantee} in {}", self.format_seed_share(&seeds))));
        }
        if lines.is_empty() {
            lines.push(("violated", "no guarantee".to_owned()));
        }
        definitions(0, &lines)
    }

    /// Formats `seeds` as a share of all runs, and lists the first few: `7 of 10 (seeds 1, 2, 4, 5,
    /// 6, …)`.
    fn format_seed_share(&self, seeds: &[u64]) -> String {
        if seeds.is_empty() {
            return "none".to_owned();
        }
        let noun = english::noun(seeds.len(), "seed");
        let listed = seeds.iter().take(LISTED_MAX).join(", ");
        let ellipsis = if seeds.len() > LISTED_MAX { ", …" } else { "" };
        format!("{} of {} ({noun} {listed}{ellipsis})", seeds.len(), self.results.len())
    }

    pub(crate) fn to_json(&self) -> Value {
        let objectives: Vec<Value> =
            (0..self.slo_count()).map(|index| self.objective_json(index)).collect();
        let expectations: Vec<Value> =
            (0..self.expectations.len()).map(|index| self.expectation_json(index)).collect();
        json!({
            "scenario": self.name,
            "seed": self.results[0].seed,
            "seeds": self.results.len(),
            "met": self.results.iter().all(SeedResult::is_met),
            "slo": objectives,
            "expectations": expectations,
            "violations": self.violations(),
            "reproduce": self.reproduce_command(),
        })
    }

    fn objective_json(&self, index: usize) -> Value {
        let objective = self.objective(index);
        let worst = service_levels_json::judgement(objective.worst);
        let median = service_levels_json::judgement(objective.median);
        let measured_per_seed: Vec<Value> = self
            .results
            .iter()
            .map(|run| service_levels_json::judgement(&run.slo[index])["measured"].clone())
            .collect();
        json!({
            "name": worst["name"],
            "objective": worst["objective"],
            "target": worst["target"],
            "worst": worst["measured"],
            "median": median["measured"],
            "measured": measured_per_seed,
            "worst_seed": objective.worst_seed,
            "unmet_seeds": objective.unmet_seeds,
            "met": objective.unmet_seeds.is_empty(),
        })
    }

    fn expectation_json(&self, index: usize) -> Value {
        let unmet_seeds = self.seeds_failing_expectation(index);
        json!({
            "expect": self.expectations[index],
            "unmet_seeds": unmet_seeds,
            "met": unmet_seeds.is_empty(),
        })
    }

    /// Returns a shell command that reruns one failing seed, if there is one.
    fn reproduce_command(&self) -> Option<String> {
        Some(format!("{} --seed {}", self.command, self.worst_seed()?))
    }

    /// Picks the worst seed of the first missed SLO, or else the first seed with an unmet
    /// expectation, or else the first with a violation.
    fn worst_seed(&self) -> Option<u64> {
        if let Some(missed) = self.objectives().iter().find(|slo| !slo.unmet_seeds.is_empty()) {
            return Some(missed.worst_seed);
        }
        let unmet = self.results.iter().find(|run| !run.is_met());
        let violating = self.results.iter().find(|run| !run.violated.is_empty());
        unmet.or(violating).map(|run| run.seed)
    }

    /// Returns the number of SLOs, which is the same in every run.
    fn slo_count(&self) -> usize {
        self.results[0].slo.len()
    }

    fn objectives(&self) -> Vec<Objective<'_>> {
        (0..self.slo_count()).map(|index| self.objective(index)).collect()
    }

    /// Ranks the runs by the SLO at `index`, and picks the worst and the median.
    fn objective(&self, index: usize) -> Objective<'_> {
        let mut worst_first: Vec<&SeedResult> = self.results.iter().collect();
        worst_first.sort_by_key(|run| Reverse((run.slo[index].status, run.slo[index].measured)));
        let worst = worst_first[0];
        // With an even number of runs, take the worse of the two in the middle.
        let median = worst_first[(worst_first.len() - 1) / 2];
        Objective {
            worst_seed: worst.seed,
            worst: &worst.slo[index],
            median: &median.slo[index],
            unmet_seeds: self.seeds(|run| !run.slo[index].is_met()),
        }
    }

    /// Maps each guarantee that was violated to the seeds that violated it.
    fn violations(&self) -> SmallMap<&'static str, Vec<u64>> {
        let properties: BTreeSet<_> =
            self.results.iter().flat_map(|run| &run.violated).copied().collect();
        properties
            .into_iter()
            .map(|property| (property, self.seeds(|run| run.violated.contains(&property))))
            .collect()
    }

    fn seeds_failing_expectation(&self, index: usize) -> Vec<u64> {
        self.seeds(|run| !run.expectations[index])
    }

    fn seeds(&self, is_match: impl Fn(&SeedResult) -> bool) -> Vec<u64> {
        self.results.iter().filter(|run| is_match(run)).map(|run| run.seed).collect()
    }
}
