//! The lines at the end of the report: faults without effect, internal errors and passed checks.

use std::collections::BTreeSet;

use crate::causes::{Chain, pinned, spared};
use crate::cli::text::{count, list};
use crate::lab::outage;
use crate::lab::words::asked_for;
use crate::mechanisms;
use crate::oracles::errors::{false_alarm, gray_failure};
use crate::oracles::views::Cell;
use crate::oracles::{self, Grade, State, Verdict, names};
use crate::sim::{Address, FaultId, Input};

use super::Note;
use super::block::{Context, containers};
use super::faults::Injected;
use super::impact::unsuccessful;
use super::incident::Incident;

/// How many invariants, or nodes, are named before they are only counted.
const NAMED_MAX: usize = 3;

impl Context<'_> {
    /// Lists the notes about the run as a whole.
    pub fn notes(&self, incidents: &[Incident], chains: &[&Chain]) -> Vec<Note> {
        let blamed: BTreeSet<FaultId> = incidents.iter().flat_map(Incident::faults).collect();
        let is_explained = incidents.iter().all(|incident| !incident.chains.is_empty());
        let others = self.faults.iter().filter(|fault| !blamed.contains(&fault.id()));
        let mut notes: Vec<Note> =
            others.map(|fault| self.unblamed(fault, chains, is_explained)).collect();
        notes.extend(self.switches());
        notes.extend(self.gray_failures());
        notes.extend(self.internal_errors());
        if !incidents.is_empty()
            && self.run.total() > 0
            && self.session.scenario().services().is_none()
        {
            let legend = "n1 is a node, k1 a key, and c1#7 request 7 of client c1";
            notes.push(Note::new("notation", legend));
        }
        notes.extend(self.passed());
        notes
    }

    /// Says what became of a fault that no incident names.
    fn unblamed(&self, fault: &Injected, chains: &[&Chain], is_explained: bool) -> Note {
        let mut text = format!("{} at {}", fault.heading(), fault.began());
        if !fault.is_activated() {
            return Note::new("not activated", text);
        }
        if !is_explained {
            return Note::new("active", text);
        }
        if !self.run.violations.is_empty() {
            let fewer = spared(self.session, &pinned(self.session), fault.id()) as u64;
            if fewer > 0 {
                let fewer = count(fewer, "fewer failure");
                return Note::new("contributed", format!("{text}; a rerun without it has {fewer}"));
            }
        }
        let mut own = chains.to_vec();
        own.retain(|chain| chain.faults.iter().any(|named| named.fault == fault.id()));
        let errors = own.iter().filter_map(|chain| oracles::find(chain.finding.property));
        let errors = errors.filter(|kind| kind.grade == Grade::Deviation);
        let errors: BTreeSet<&str> =
            errors.map(|kind| names::of(kind.property).violation).collect();
        if !errors.is_empty() {
            text = format!("{text}; error: {}", Vec::from_iter(errors).join(", "));
        }
        if let Some(by) = containers(&own) {
            text = format!("{text}; contained by {by}");
        }
        let is_masked =
            self.harmed() + unsuccessful(self.run) == 0 || !self.run.violations.is_empty();
        Note::new(if is_masked { "masked" } else { "tolerated" }, text)
    }

    /// Lists the switches that the scenario or the user toggled.
    fn switches(&self) -> Option<Note> {
        let past = self.session.journal().iter().filter(|placed| placed.at <= self.run.end);
        let toggles = past.filter_map(|placed| {
            let Input::Set { switch, on } = placed.input else { return None };
            let state = if on { "on" } else { "off" };
            let toggled = || format!("{} {state}", mechanisms::switch_title(switch));
            let what = asked_for(switch, on).map_or_else(toggled, str::to_owned);
            Some(format!("{what} at {}", placed.at))
        });
        let toggles: Vec<String> = toggles.collect();
        (!toggles.is_empty()).then(|| Note::new("switches", toggles.join("; ")))
    }

    /// Says for how long health checks and clients disagreed about a node.
    fn gray_failures(&self) -> Vec<Note> {
        let truth = self.session.panel().truth();
        let kinds = [
            (gray_failure::KIND.property, Cell::Gray, "failed requests but passed"),
            (false_alarm::KIND.property, Cell::Alarm, "served requests but failed"),
        ];
        let mut notes = Vec::new();
        for (property, cell, what) in kinds {
            let found = self.session.signals().filter_map(oracles::Signal::raised);
            let found = found.filter(|finding| {
                finding.property == property
                    && !outage::explains_at(self.session, property, finding.subject, finding.at)
            });
            let nodes = found.flat_map(|finding| match finding.subject {
                oracles::Subject::Node(node) => vec![node],
                oracles::Subject::Pair(a, b) => vec![a, b],
                _ => Vec::new(),
            });
            let nodes: BTreeSet<Address> = nodes.collect();
            let views = nodes.iter().flat_map(|node| {
                let views = truth.views().of(*node);
                views.map(|(_, standing)| (standing.time_in(cell, self.run.end), *node))
            });
            let views: Vec<_> = views.filter(|(time, _)| time.0 > 0).collect();
            let Some((longest, _)) = views.iter().max() else { continue };
            let nodes = Vec::from_iter(views.iter().map(|view| view.1).collect::<BTreeSet<_>>());
            let (who, each) = match nodes.len() {
                1 => (nodes[0].to_string(), ""),
                ..=NAMED_MAX => (list(&nodes, "and"), "up to "),
                many => (format!("{many} nodes"), "up to "),
            };
            let seconds = longest.0 as f64 / 1e6;
            let text = format!("{who} {what} health checks, for {each}{seconds:.1} s");
            notes.push(Note::new(property, text));
        }
        notes
    }

    /// Names the internal errors that occurred. They violate no guarantee.
    fn internal_errors(&self) -> Option<Note> {
        let own_line = [gray_failure::KIND.property, false_alarm::KIND.property];
        let seen = self.run.verdicts.iter().filter(|verdict| {
            verdict.grade == Grade::Deviation
                && verdict.count > 0
                && !own_line.contains(&verdict.property)
        });
        let seen: Vec<&str> = seen.map(|verdict| names::of(verdict.property).violation).collect();
        (!seen.is_empty()).then(|| Note::new("errors seen", seen.join(", ")))
    }

    /// Names the guarantees that held. Without requests, those about requests say nothing.
    fn passed(&self) -> Option<Note> {
        let held = self.run.verdicts.iter().filter(|verdict| {
            let is_vacuous = verdict.grade == Grade::Failure && self.run.total() == 0;
            verdict.state == State::Held && verdict.count == 0 && !is_vacuous
        });
        let guarantees = held.filter(|verdict| verdict.grade != Grade::Deviation);
        let (invariants, others): (Vec<&Verdict>, Vec<&Verdict>) =
            guarantees.partition(|verdict| verdict.grade == Grade::Breach);
        let name = |verdict: &&Verdict| names::of(verdict.property).guarantee.to_owned();
        let mut passed: Vec<String> = others.iter().map(name).collect();
        if invariants.len() > NAMED_MAX {
            let protocol = self.session.scenario().protocol.entry().display_name();
            passed.push(format!("{} {protocol} invariants", invariants.len()));
        } else {
            passed.extend(invariants.iter().map(name));
        }
        (!passed.is_empty()).then(|| Note::new("passed", passed.join(", ")))
    }
}
