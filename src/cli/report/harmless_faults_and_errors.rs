//! The lines at the end of the report: faults without effect and internal errors.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use super::Note;
use super::count_impact::count_unsuccessful;
use super::describe_faults::Injected;
use super::group_violations::ViolationGroup;
use super::incident_section::{ReportContext, limiting_mechanisms};
use crate::causes::counterfactual::pin_fault_targets;
use crate::causes::{Chain, pinned, spared};
use crate::english;
use crate::lab::session::outage_or_gray_failure;
use crate::lab::text::fault_descriptions::asked_for;
use crate::oracles::errors::{false_alarm, gray_failure, two_leaders};
use crate::oracles::state::observed_health::Cell;
use crate::oracles::{Finding, Severity, Signal, display_names};
use crate::sim::{Address, CallId, FaultId, Input, Span, TraceLevel};
use crate::{mechanisms, oracles};

/// Maximum number of invariants or nodes listed by name. Above this, only their count is shown.
pub const NAMED_MAX: usize = 3;

impl ReportContext<'_> {
    /// Returns the report's closing notes: faults that caused no incident, toggled switches, gray
    /// failures, internal errors and passed checks.
    pub fn notes(&self, incidents: &[ViolationGroup], chains: &[&Chain]) -> Vec<Note> {
        let blamed: BTreeSet<FaultId> = incidents.iter().flat_map(ViolationGroup::faults).collect();
        let is_explained = incidents.iter().all(|incident| !incident.chains.is_empty());
        let others = self.faults.iter().filter(|fault| !blamed.contains(&fault.id()));
        let mut notes: Vec<Note> =
            others.map(|fault| self.non_causal_fault_note(fault, chains, is_explained)).collect();
        notes.extend(self.switches_note());
        let idle = self.session.idle_line().filter(|_| self.session.commands().is_empty());
        notes.extend(idle.map(|_| {
            Note::new(
                "script",
                "a line did nothing in this run; `faultlab check` shows which".to_owned(),
            )
        }));
        notes.extend(self.gray_failures());
        notes.extend(self.two_leaders(incidents));
        notes.extend(self.internal_errors());
        if !incidents.is_empty()
            && self.run.total() > 0
            && self.session.scenario().services().is_none()
        {
            let mut legend = "n1 is a node, k1 a key, and c1#7 request 7 of client c1".to_owned();
            let ended = self.run.requests.iter().map(|request| &request.operation);
            if ended.chain(&self.run.in_flight).any(|request| request.call.1 >= CallId::SERIES) {
                legend.push_str("; c1#s7 is extra request 7 of c1 in a load spike");
            }
            notes.push(Note::new("notation", legend));
        }
        notes.extend(self.check_notes());
        notes
    }

    /// Describes the effect of a fault that is not a cause of any incident.
    fn non_causal_fault_note(
        &self,
        fault: &Injected,
        chains: &[&Chain],
        is_explained: bool,
    ) -> Note {
        let mut text = format!("{} at {}", fault.heading(), fault.began());
        if let Some(reason) = self.session.scenario().missing_effect(&fault.fault.spec) {
            return Note::new(
                "no effect",
                format!("{text}. {reason} The run does not show that it is tolerated."),
            );
        }
        if !fault.is_activated() {
            return Note::new("not activated", text);
        }
        if !is_explained || self.run.violations.is_empty() && self.is_degraded_graph() {
            return Note::new("active", text);
        }
        if !self.run.violations.is_empty() {
            let fewer = spared(self.session, self.session.journal(), fault.id()) as u64;
            if fewer > 0 {
                let fewer = english::count(fewer, "fewer failure");
                return Note::new("contributed", format!("{text}; a rerun without it has {fewer}"));
            }
        }
        let mut own = chains.to_vec();
        own.retain(|chain| chain.faults.iter().any(|named| named.fault == fault.id()));
        own.sort_by_key(|chain| !chain.finding.is_repeated_work());
        let findings = own.iter().map(|chain| &chain.finding);
        let mut errors =
            findings.filter(|it| it.is_from_oracle() && it.grade == Severity::Deviation);
        if let Some(error) = errors.next() {
            let name = display_names::for_property(error.property).violation;
            text = format!("{text}; {name} at {}: {}", error.at, self.session.rename(&error.text));
        }
        if let Some(by) = limiting_mechanisms(&own) {
            text = format!("{text}; contained by {by}");
        }
        if !self.run.violations.is_empty() {
            // The analysis clears a fault that is needed with this seed alone.
            let violations = self.absent_without(fault.id(), Finding::is_safety);
            if !violations.is_empty() {
                let violations = english::list(&violations, "or");
                let text =
                    format!("{text}; with this seed, a rerun without it has no {violations}");
                return Note::new("contributed", text);
            }
            let errors =
                self.absent_without(fault.id(), |first| first.grade == Severity::Deviation);
            if errors.is_empty() {
                return Note::new("not a cause", text);
            }
            let errors = english::list(&errors, "or");
            return Note::new(
                "error only",
                format!("{text}; a rerun without it reports no {errors}"),
            );
        }
        let label = match self.harmed_count() {
            0 if self.lacks_requests() || !self.unobserved().is_empty() => "active",
            0 => "masked",
            _ => "active",
        };
        Note::new(label, text)
    }

    /// Names the wanted findings of the run that a rerun without `fault` does not have.
    fn absent_without(&self, fault: FaultId, is_wanted: fn(&Finding) -> bool) -> Vec<String> {
        let raised = self.run.verdicts.iter().filter(|verdict| verdict.count > 0);
        let found = raised.filter_map(|verdict| verdict.first.as_ref());
        let mut absent: BTreeSet<&str> =
            found.filter(|first| is_wanted(first)).map(|first| first.property).collect();
        let inputs = pin_fault_targets::without(&pinned(self.session), |other| other == fault);
        let mut rerun = self.session.trial(inputs, TraceLevel::Milestones);
        rerun.run(self.run.end, |_, signals| {
            for finding in signals.iter().filter_map(Signal::raised) {
                absent.remove(finding.property);
            }
            if absent.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        let names = absent.into_iter().map(|error| display_names::for_property(error).violation);
        names.map(|name| format!("\"{name}\"")).collect()
    }

    /// Returns a note that lists the mechanism switches toggled during the run, if any.
    fn switches_note(&self) -> Option<Note> {
        let past = self.session.journal().iter().filter(|placed| placed.at <= self.run.end);
        let toggles = past.filter_map(|placed| {
            let Input::Set { switch, on } = placed.input else { return None };
            let state = if on { "on" } else { "off" };
            let toggled = || format!("{} {state}", mechanisms::setting_title(switch));
            let what = asked_for(switch, on).map_or_else(toggled, str::to_owned);
            Some(format!("{what} at {}", placed.at))
        });
        let toggles: Vec<String> = toggles.collect();
        (!toggles.is_empty()).then(|| Note::new("switches", toggles.join("; ")))
    }

    /// Returns whether the report has a line about a gray failure.
    pub fn has_gray_failure(&self) -> bool {
        self.health_disagreement(gray_failure::KIND.property, Cell::Gray).is_some()
    }

    /// Returns the nodes on whose health the clients and the health checks disagreed, and the
    /// length of the longest disagreement. The `cell` argument selects the kind of disagreement:
    /// gray failures or false alarms.
    fn health_disagreement(&self, property: &str, cell: Cell) -> Option<(Vec<Address>, Span)> {
        let truth = self.session.panel().truth();
        let found = self.session.signals().filter_map(oracles::Signal::raised);
        let found = found.filter(|finding| {
            finding.property == property
                && !outage_or_gray_failure::was_plain_outage(
                    self.session,
                    property,
                    finding.subject,
                    finding.at,
                )
        });
        let nodes = found.flat_map(|finding| match finding.subject {
            oracles::Subject::Node(node) => vec![node],
            oracles::Subject::Pair(a, b) => vec![a, b],
            _ => Vec::new(),
        });
        let nodes: BTreeSet<Address> = nodes.collect();
        let views = nodes.iter().flat_map(|node| {
            let views = truth.observed_health().of(*node);
            views.map(|(_, active)| (active.time_in(cell, self.run.end), *node))
        });
        let views: Vec<_> = views.filter(|(time, _)| time.0 > 0).collect();
        let (longest, _) = *views.iter().max()?;
        Some((Vec::from_iter(views.iter().map(|view| view.1).collect::<BTreeSet<_>>()), longest))
    }

    /// Describes the symptoms that clients observed on nodes with a gray failure.
    fn symptom(&self, nodes: &[Address]) -> &'static str {
        let attempts = self.run.bad_attempts.iter().map(|(.., sample)| sample);
        let answered: BTreeSet<bool> =
            attempts.filter(|it| nodes.contains(&it.node)).map(|it| it.answered).collect();
        match (answered.contains(&false), answered.contains(&true)) {
            (false, _) => "responded slowly",
            (true, _) if count_unsuccessful(self.run) == 0 => "left some attempts unanswered",
            (true, false) => "failed requests",
            (true, true) => "failed or delayed requests",
        }
    }

    /// Reports how long health checks and clients disagreed about a node.
    fn gray_failures(&self) -> Vec<Note> {
        let kinds =
            [(gray_failure::KIND.property, Cell::Gray), (false_alarm::KIND.property, Cell::Alarm)];
        let note = |(property, cell)| {
            let (nodes, longest) = self.health_disagreement(property, cell)?;
            let (who, each) = match nodes.len() {
                1 => (nodes[0].to_string(), ""),
                ..=NAMED_MAX => (english::list(&nodes, "and"), "up to "),
                many => (format!("{many} nodes"), "up to "),
            };
            let (what, checks) = match cell {
                Cell::Gray => (self.symptom(&nodes), "passed"),
                _ => ("served requests", "failed"),
            };
            let seconds = longest.0 as f64 / 1e6;
            let text = format!("{who} {what} but {checks} health checks, for {each}{seconds:.1} s");
            Some(Note::new(property, text))
        };
        kinds.into_iter().filter_map(note).collect()
    }

    /// Describes the longest period with two leaders, unless an incident already explains one.
    fn two_leaders(&self, incidents: &[ViolationGroup]) -> Option<Note> {
        let is_two = |finding: &&Finding| finding.property == two_leaders::KIND.property;
        let chains = incidents.iter().filter_map(|incident| incident.chains.first());
        if chains.flat_map(|chain| &chain.errors).any(|error| is_two(&error)) {
            return None;
        }

        let all = self.session.signals().filter_map(Signal::raised).filter(is_two);
        let (finding, end) = all
            .map(|finding| (finding, self.session.end_of(finding)))
            .max_by_key(|(finding, end)| end.unwrap_or(self.run.end).since(finding.at))?;
        let end = end.map_or_else(|| "the end".to_owned(), |at| at.to_string());
        Some(Note::new("two leaders", format!("from {} to {end}, {}", finding.at, finding.text)))
    }

    /// Returns a note that lists the run's internal errors: abnormal behaviour that violated no
    /// guarantee.
    fn internal_errors(&self) -> Option<Note> {
        let own_line = [gray_failure::KIND.property, false_alarm::KIND.property];
        let seen = self.run.verdicts.iter().filter(|verdict| {
            verdict.grade == Severity::Deviation
                && verdict.count > 0
                && !own_line.contains(&verdict.property)
        });
        let seen: Vec<&str> =
            seen.map(|verdict| display_names::for_property(verdict.property).violation).collect();
        (!seen.is_empty()).then(|| Note::new("errors seen", seen.join(", ")))
    }
}
