//! Searches the raw trace of a run for counterexamples to what an explanation says.
//!
//! Each check is written from the English sentence, and reads only a [`Trace`]. None uses the
//! cluster state or the rules that produced the claim. The tests of `causes`, and those of the
//! command line's reports, run them.

#![allow(clippy::disallowed_names, reason = "as in the tests")]

pub mod cases;
mod cluster_claims;
mod conditions;
mod data_claims;
mod endings;
mod findings;
mod lines;
mod message_claims;
mod raw_trace;
mod reruns;
pub(super) mod sentence;
mod service_claims;

use std::collections::{BTreeMap, BTreeSet};

pub use cases::{Case, cases};
pub use raw_trace::{RawRequest, Trace};
pub use sentence::nodes_in;

use faultlab_lab::Session;
use faultlab_lab::text::values::ValueNames;
use faultlab_protocols::oracles::finding_facts::Evidence;
use faultlab_protocols::oracles::{Severity, Signal};
use faultlab_sim::EventId;

use super::conditions::{ConditionDetector, Focus};
use super::conditions::{ending::Ending, step::Step};
use super::render::conditions::Narrator;

/// Maximum number of findings of one property that are checked in one run.
const FINDINGS_MAX: usize = 40;

/// The claims that a sweep has checked, and those that it has refuted.
#[derive(Default)]
pub struct Verdicts {
    /// The name of the run that is being checked.
    pub run: String,
    /// The number of claims of each kind.
    pub checked: BTreeMap<String, usize>,
    /// For each kind of claim, the runs that refute it, each with one example.
    pub refuted: BTreeMap<String, BTreeMap<String, String>>,
}

impl Verdicts {
    pub fn judge(&mut self, kind: &str, holds: bool, example: impl FnOnce() -> String) {
        *self.checked.entry(kind.to_owned()).or_default() += 1;
        if !holds {
            let runs = self.refuted.entry(kind.to_owned()).or_default();
            runs.entry(self.run.clone()).or_insert_with(example);
        }
    }

    pub fn assert_clean(&self) {
        println!("{} claims: {:?}", self.checked.values().sum::<usize>(), self.checked);
        for (kind, runs) in &self.refuted {
            println!("REFUTED in {} runs: {kind}", runs.len());
            for (run, example) in runs.iter().step_by(runs.len().div_ceil(3)) {
                println!("  {run}\n    {}", example.chars().take(420).collect::<String>());
            }
        }
        assert!(self.refuted.is_empty(), "refuted: {:?}", self.refuted.keys());
    }

    /// Checks every finding and every logged condition of a run, printed or not. This needs no
    /// rerun.
    pub fn check_log(&mut self, session: &Session, trace: &Trace) {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        let silent = session.verdicts().into_iter().filter(|verdict| verdict.count == 0);
        let silent: Vec<_> = silent.filter_map(|verdict| verdict.first).collect();
        let mut focus = Focus::default();
        let mut focused = BTreeSet::new();
        for finding in trace.signals.iter().filter_map(Signal::raised).chain(&silent) {
            let count = counts.entry(finding.property).or_default();
            *count += 1;
            if *count <= FINDINGS_MAX {
                let holds = findings::check(trace, finding).expect("every property has a check");
                self.judge(finding.property, holds, || format!("{}: {}", finding.at, finding.text));
            }
            // Some conditions are logged only for the requests of a violation.
            if finding.grade != Severity::Deviation
                && (focused.is_empty() || finding.violates_guarantee())
                && focused.insert(finding.property)
            {
                focus = Focus::of(&Evidence::of(finding, |id| trace.records.get(id.0 as usize)));
            }
        }
        let detector = detect(trace, focus, None);
        detector.log.conditions.iter().for_each(|condition| self.check_condition(trace, condition));
        self.check_endings(trace, &detector, |ending| ending);
    }

    /// Checks each distinct count and end time, as `alter` leaves it.
    pub(super) fn check_endings(
        &mut self,
        trace: &Trace,
        detector: &ConditionDetector,
        alter: fn(Ending) -> Ending,
    ) {
        let (narrator, mut seen) =
            (Narrator::new(&trace.scenario, false, ValueNames::default()), Vec::new());
        let lasting = detector
            .log
            .conditions
            .iter()
            .filter(|it| it.state().and_then(|it| it.to).is_none_or(|to| to.at > it.began()));
        for condition in lasting.take(500) {
            let step = Step::of(vec![condition]);
            let ending = detector.ending(&step).map(alter);
            if !seen.contains(&ending) {
                seen.push(ending);
                self.check_ending(
                    trace,
                    condition,
                    &narrator.to_finding(&step, ending).text,
                    ending,
                );
            }
        }
    }
}

/// Runs the rules on a trace, without showing them the record `omitted`.
pub(super) fn detect(trace: &Trace, focus: Focus, omitted: Option<EventId>) -> ConditionDetector {
    let mut detector = ConditionDetector::new(&trace.scenario, false, focus);
    let mut later = &trace.signals[..];
    for record in trace.records.iter().filter(|it| Some(it.id) != omitted) {
        let own = later.iter().take_while(|signal| signal.event() <= record.id).count();
        detector.observe(record, &later[..own]);
        later = &later[own..];
    }
    detector
}
