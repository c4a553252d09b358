//! Searches the raw trace of a run for counterexamples to what an explanation says.
//!
//! Each check is written from the English sentence, and reads only a [`Trace`]. None uses the
//! cluster state or the rules that produced the claim. `cli::report::tests` runs them.

mod cluster_claims;
mod conditions;
mod data_claims;
mod endings;
mod falsified;
mod findings;
mod lines;
mod message_claims;
mod order;
mod paths;
mod questions;
mod raw_trace;
mod relevance;
mod reruns;
mod sentence;
mod service_claims;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use paths::{Case, cases};
pub(crate) use raw_trace::{RawRequest, Trace};
pub(crate) use sentence::nodes_in;

use super::conditions::{ConditionDetector, Focus};
use super::conditions::{ending::Ending, step::Step};
use super::render::conditions::Narrator;
use crate::lab::Session;
use crate::lab::text::values::ValueNames;
use crate::oracles::finding_facts::Evidence;
use crate::oracles::{Severity, Signal};
use crate::sim::{EventId, EventKind, Instant};

/// Maximum number of findings of one property that are checked in one run.
const FINDINGS_MAX: usize = 40;

/// The claims that a sweep has checked, and those that it has refuted.
#[derive(Default)]
pub(crate) struct Verdicts {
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
    fn check_endings(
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
fn detect(trace: &Trace, focus: Focus, omitted: Option<EventId>) -> ConditionDetector {
    let mut detector = ConditionDetector::new(&trace.scenario, false, focus);
    let mut later = &trace.signals[..];
    for record in trace.records.iter().filter(|it| Some(it.id) != omitted) {
        let own = later.iter().take_while(|signal| signal.event() <= record.id).count();
        detector.observe(record, &later[..own]);
        later = &later[own..];
    }
    detector
}

#[test]
fn an_omitted_record_and_a_wrong_end_time_are_caught() {
    let text = r#"Scenario(title: "t", protocol: Raft(), nodes: 3, until: "2s", faults: [
        (id: "f", at: "1s", until: "1500ms", fault: CrashStop(node: Nodes(["n1", "n2"])))])"#;
    let mut session = Session::new(crate::lab::read_scenario("t", text).expect("it is valid"), 1);
    session.advance_to(Instant(2_000_000), u64::MAX);
    let trace = Trace::of(&session);
    let refuted = |omitted, alter| {
        let mut verdicts = Verdicts::default();
        verdicts.check_endings(&trace, &detect(&trace, Focus::default(), omitted), alter);
        verdicts.refuted.into_keys().collect::<Vec<_>>()
    };
    assert_eq!(refuted(None, |it| it), [""; 0]);
    let lost = trace.records.iter().find(|it| matches!(it.what, EventKind::Dropped { .. }));
    assert_eq!(refuted(lost.map(|it| it.id), |it| it), ["a count is that of the whole run"]);
    let early =
        |it| if let Ending::Until(at) = it { Ending::Until(Instant(at.0 - 20_000)) } else { it };
    let late =
        |it| if let Ending::Until(at) = it { Ending::Until(Instant(at.0 + 20_000)) } else { it };
    assert_eq!([refuted(None, early), refuted(None, late)], [["it stops being true then"]; 2]);
}
