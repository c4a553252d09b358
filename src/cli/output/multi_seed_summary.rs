//! The result of `faultlab run --seeds`, as text and as JSON.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::{self, Display};

use serde_json::{Value, json};

use super::service_metrics::service_level_tables::objective_name;
use super::service_metrics::service_levels_json;
use super::text_layout::{definitions, paragraph, table, wrap_hanging};
use crate::cli::run_seeds::SeedResult;
use crate::english;
use crate::lab::service_levels::{ObjectiveResult, REQUESTS_MIN, Status};
use crate::lab::text::service_levels::{measured, target};
use crate::oracles::display_names;
use crate::sim::collections::{SmallMap, Sort};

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

impl Summary<'_> {
    fn seeds(&self, is_listed: impl Fn(&SeedResult) -> bool) -> Vec<u64> {
        self.results.iter().filter(|it| is_listed(it)).map(|it| it.seed).collect()
    }

    fn objectives(&self) -> Vec<Objective<'_>> {
        let objective = |index: usize| {
            let mut ranked: Vec<_> =
                self.results.iter().map(|it| (it.seed, &it.slo[index])).collect();
            ranked.order_by_key(|(_, it)| Reverse((it.status, it.measured)));
            let ((worst_seed, worst), (_, median)) = (ranked[0], ranked[(ranked.len() - 1) / 2]);
            Objective {
                worst_seed,
                worst,
                median,
                unmet_seeds: self.seeds(|it| !it.slo[index].is_met()),
            }
        };
        (0..self.results[0].slo.len()).map(objective).collect()
    }

    /// Lists each expectation with the seeds that did not meet it.
    fn expectations(&self) -> impl Iterator<Item = (&str, Vec<u64>)> {
        let all = self.expectations.iter().enumerate();
        all.map(|(index, text)| (text.as_str(), self.seeds(|it| !it.expectations[index])))
    }

    /// Maps each guarantee that was violated to the seeds that violated it.
    fn violations(&self) -> SmallMap<&'static str, Vec<u64>> {
        let all: BTreeSet<_> = self.results.iter().flat_map(|it| &it.violated).copied().collect();
        all.into_iter().map(|id| (id, self.seeds(|it| it.violated.contains(&id)))).collect()
    }

    /// Returns a shell command that reruns one failing seed. Picks the worst seed of the first
    /// missed SLO, or else the first seed with an unmet expectation, or else the first with a
    /// violation.
    fn reproduce_command(&self) -> Option<String> {
        let missed = self.objectives().into_iter().find(|it| !it.unmet_seeds.is_empty());
        let unmet = self.results.iter().find(|it| !it.is_met());
        let other = unmet.or_else(|| self.results.iter().find(|it| !it.violated.is_empty()));
        let seed = missed.map(|it| it.worst_seed).or(other.map(|it| it.seed))?;
        Some(format!("{} --seed {seed}", self.command))
    }

    pub(crate) fn to_json(&self) -> Value {
        let objective = |(index, it): (usize, Objective)| {
            let [worst, median] = [it.worst, it.median].map(service_levels_json::judgement);
            let all = self
                .results
                .iter()
                .map(|result| service_levels_json::judgement(&result.slo[index]));
            json!({
                "name": worst["name"], "objective": worst["objective"], "target": worst["target"],
                "worst": worst["measured"], "median": median["measured"],
                "measured": all.map(|it| it["measured"].clone()).collect::<Vec<_>>(),
                "worst_seed": it.worst_seed, "unmet_seeds": it.unmet_seeds,
                "met": it.unmet_seeds.is_empty(),
            })
        };
        let expectation = |(text, unmet): (&str, Vec<u64>)| {
            let is_met = unmet.is_empty();
            json!({ "expect": text, "unmet_seeds": unmet, "met": is_met })
        };
        json!({
            "scenario": self.name,
            "seed": self.results[0].seed,
            "seeds": self.results.len(),
            "met": self.results.iter().all(SeedResult::is_met),
            "slo": self.objectives().into_iter().enumerate().map(objective).collect::<Vec<_>>(),
            "expectations": self.expectations().map(expectation).collect::<Vec<_>>(),
            "violations": self.violations(),
            "reproduce": self.reproduce_command(),
        })
    }

    fn headline(&self) -> String {
        let (first, total) = (self.results[0].seed, self.results.len() as u64);
        let range = match total {
            1 => format!("seed {first}"),
            _ => format!("seeds {first} to {}", first + (total - 1)),
        };
        let counts = [(self.results[0].slo.len(), "SLO"), (self.expectations.len(), "expectation")];
        let counts = counts.iter().filter(|(number, _)| *number > 0);
        let checks: Vec<String> =
            counts.map(|(number, noun)| english::count(*number, noun)).collect();
        let (name, checks) = (self.name, english::list(checks, "and"));
        match self.seeds(|it| !it.is_met()).len() {
            _ if checks.is_empty() => {
                paragraph(&format!("{name}, {range}: there is no SLO or expectation to judge."))
            }
            0 => wrap_hanging("MET  ", &format!("{name}, {range}: every run met {checks}.")),
            unmet => {
                let runs = english::count(total, "run");
                wrap_hanging("NOT MET  ", &format!("{name}, {range}: {unmet} of {runs} failed."))
            }
        }
    }

    /// Formats `seeds` as a share of all runs, and lists the first few: `7 of 10 (seeds 1, 2, 4, 5,
    /// 6, …)`.
    fn format_seed_share(&self, seeds: &[u64]) -> String {
        let mut listed: Vec<String> = seeds.iter().take(LISTED_MAX).map(u64::to_string).collect();
        listed.extend((seeds.len() > LISTED_MAX).then(|| "…".to_owned()));
        let (noun, total) = (english::noun(seeds.len(), "seed"), self.results.len());
        format!("{} of {total} ({noun} {})", seeds.len(), listed.join(", "))
    }

    fn objectives_table(&self) -> String {
        let objectives = self.objectives();
        let column = |heading: &str, cell: &dyn Fn(&Objective) -> String| {
            std::iter::once(heading.to_owned()).chain(objectives.iter().map(cell)).collect()
        };
        let unmet = |it: &Objective| match it.unmet_seeds[..] {
            [] => "none".to_owned(),
            _ => self.format_seed_share(&it.unmet_seeds),
        };
        table(&[
            column("SLO", &|it| objective_name(it.worst)),
            column("target", &|it| target(it.worst)),
            column("median", &|it| measured(it.median)),
            column("worst", &|it| measured(it.worst)),
            column("worst seed", &|it| it.worst_seed.to_string()),
            column("runs that missed", &unmet),
        ])
    }
}

impl Display for Summary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.headline())?;
        let mut lines = Vec::new();
        for (index, judgement) in self.results[0].slo.iter().enumerate() {
            let seeds = self.seeds(|it| it.slo[index].status == Status::TooFewRequests);
            if !seeds.is_empty() {
                let (name, share) = (objective_name(judgement), self.format_seed_share(&seeds));
                let reason = format!("needs {REQUESTS_MIN} requests to be judged");
                lines.push(("too few", format!("{name} {reason}, and lacked them in {share}")));
            }
        }
        lines.extend(self.expectations().map(|(text, unmet)| match unmet[..] {
            [] => ("met", text.to_owned()),
            _ => ("not met", format!("{text} in {}", self.format_seed_share(&unmet))),
        }));
        lines.extend(self.violations().iter().map(|(id, seeds)| {
            (
                "violated",
                format!(
                    "{} in {}",
                    display_names::for_property(id).guarantee,
                    self.format_seed_share(seeds)
                ),
            )
        }));
        if lines.is_empty() {
            lines.push(("violated", "no guarantee".to_owned()));
        }
        if !self.results[0].slo.is_empty() {
            write!(f, "\n{}", self.objectives_table())?;
        }
        write!(f, "\n{}", definitions(0, &lines))?;
        // Print the command that reproduces the worst run without wrapping, so that it can be
        // pasted into a shell.
        self.reproduce_command()
            .map_or(Ok(()), |it| write!(f, "\nExplain the worst run with:\n{it}\n"))
    }
}
