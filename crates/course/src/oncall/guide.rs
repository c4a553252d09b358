//! Leads a learner through a diagnosis, one key at a time.
//!
//! It serves the guided case, which has one fault. The order is: select a faulty node, ping it,
//! ping it from its peers, name the class, and hand the diagnosis in.

use super::investigation::Investigation;
use super::observe::probe::Reading;
use super::{Class, Node};

/// What the learner should do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Advice {
    Select(Node),
    Ping,
    PingFromPeers,
    NameClass,
    /// The learner has named this class, which is wrong.
    Rethink(Class),
    HandIn,
}

impl Investigation {
    /// Works out the next step from what has been done so far, so the learner is free to deviate.
    pub fn advice(&self, selected: Node) -> Advice {
        let answer = &self.case.answers[0];
        let diagnosis = self.dashboard.diagnoses.first();
        if let Some(diagnosis) = diagnosis
            && diagnosis.class == answer.class
            && answer.nodes.contains(&diagnosis.node)
        {
            return Advice::HandIn;
        }
        if !answer.nodes.contains(&selected) {
            return Advice::Select(answer.suspect);
        }
        if self.dashboard.steps_left > 0
            && let Some(advice) = self.missing_probe(&answer.nodes)
        {
            return advice;
        }
        match diagnosis {
            Some(diagnosis) if diagnosis.class != answer.class => Advice::Rethink(diagnosis.class),
            _ => Advice::NameClass,
        }
    }

    /// Suggests the first of the two probes that the learner has not yet run on a faulty node.
    fn missing_probe(&self, faulty: &[Node]) -> Option<Advice> {
        let results = &self.dashboard.probe_results;
        let has_pinged = results.iter().any(
            |result| matches!(result.reading, Reading::Ping(node, _) if faulty.contains(&node)),
        );
        let has_pinged_from_peers = results.iter().any(
            |result| matches!(result.reading, Reading::Peers(node, _) if faulty.contains(&node)),
        );
        if !has_pinged {
            Some(Advice::Ping)
        } else if !has_pinged_from_peers {
            Some(Advice::PingFromPeers)
        } else {
            None
        }
    }
}
