//! The report's notes on nodes whose health checks disagreed with what clients saw.
//!
//! A node has a *gray failure* if it passes its health checks while clients find it unhealthy. A
//! *false alarm* is the reverse.

use std::collections::BTreeSet;

use faultlab_lab::session::outage_or_gray_failure::was_plain_outage;
use faultlab_protocols::oracles::errors::{false_alarm, gray_failure};
use faultlab_protocols::oracles::state::observed_health::Cell;
use faultlab_protocols::oracles::{Signal, Subject};
use faultlab_sim::{Address, Span};
use faultlab_support::english;

use super::Note;
use super::closing_notes::NAMED_MAX;
use super::incident_section::ReportContext;

/// A disagreement between the clients and the health checks about the health of some nodes.
struct HealthDisagreement {
    nodes: Vec<Address>,
    /// The longest time for which it lasted on any one node.
    longest: Span,
}

impl ReportContext<'_> {
    /// Returns whether the report has a line about a gray failure.
    pub(crate) fn has_gray_failure(&self) -> bool {
        self.health_disagreement(gray_failure::KIND.property, Cell::Gray).is_some()
    }

    /// Reports the nodes that passed their health checks while they were unhealthy to clients.
    pub(crate) fn gray_failure_note(&self) -> Option<Note> {
        let property = gray_failure::KIND.property;
        let disagreement = self.health_disagreement(property, Cell::Gray)?;
        let behaviour = format!("{} but passed health checks", self.symptom(&disagreement.nodes));
        Some(Note::new(property, disagreement.describe(&behaviour)))
    }

    /// Reports the nodes that failed their health checks while they were healthy to clients.
    pub(crate) fn false_alarm_note(&self) -> Option<Note> {
        let property = false_alarm::KIND.property;
        let disagreement = self.health_disagreement(property, Cell::Alarm)?;
        Some(Note::new(property, disagreement.describe("served requests but failed health checks")))
    }

    /// Measures how long the nodes that findings of `property` name were in the health `state`,
    /// which is a gray failure or a false alarm.
    fn health_disagreement(&self, property: &str, state: Cell) -> Option<HealthDisagreement> {
        let health = self.session.oracles().truth().observed_health();
        let mut nodes = Vec::new();
        let mut longest = Span::ZERO;
        for node in self.reported_nodes(property) {
            let per_monitor = health.of(node).map(|(_, view)| view.time_in(state, self.run.end));
            let duration = per_monitor.max().unwrap_or_default();
            if duration > Span::ZERO {
                nodes.push(node);
                longest = longest.max(duration);
            }
        }
        (!nodes.is_empty()).then_some(HealthDisagreement { nodes, longest })
    }

    /// Returns the nodes that findings of `property` name. Skips a finding about a plain outage, in
    /// which the node was crashed, paused, partitioned or just recovering.
    fn reported_nodes(&self, property: &str) -> BTreeSet<Address> {
        let mut nodes = BTreeSet::new();
        for finding in self.session.signals().filter_map(Signal::raised) {
            if finding.property != property
                || was_plain_outage(self.session, property, finding.subject, finding.at)
            {
                continue;
            }
            match finding.subject {
                Subject::Node(node) => nodes.extend([node]),
                Subject::Pair(one, other) => nodes.extend([one, other]),
                _ => {}
            }
        }
        nodes
    }

    /// Describes the symptoms that clients observed on nodes with a gray failure.
    fn symptom(&self, nodes: &[Address]) -> &'static str {
        let attempts =
            || self.run.bad_attempts.iter().filter(|attempt| nodes.contains(&attempt.node));
        let has_unanswered = attempts().any(|attempt| !attempt.answered);
        let has_late = attempts().any(|attempt| attempt.answered);

        if !has_unanswered {
            "responded slowly"
        } else if self.run.failed_count() == 0 {
            "left some attempts unanswered"
        } else if has_late {
            "failed or delayed requests"
        } else {
            "failed requests"
        }
    }
}

impl HealthDisagreement {
    /// Says that the nodes showed `behaviour`, and for how long.
    fn describe(&self, behaviour: &str) -> String {
        let nodes = if self.nodes.len() <= NAMED_MAX {
            english::list(&self.nodes, "and")
        } else {
            format!("{} nodes", self.nodes.len())
        };
        let up_to = if self.nodes.len() > 1 { "up to " } else { "" };
        let seconds = self.longest.0 as f64 / 1e6;
        format!("{nodes} {behaviour}, for {up_to}{seconds:.1} s")
    }
}
