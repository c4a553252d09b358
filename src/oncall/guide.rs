//! Leads a learner through a diagnosis, one key at a time.

use super::investigation::Investigation;
use super::observe::probe::Reading;
use super::{Class, Node};

/// What the learner should do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Advice {
    Select(Node),
    Ping,
    PingFromPeers,
    Name,
    /// The learner has named this class, which is wrong.
    Rethink(Class),
    HandIn,
}

impl Investigation {
    /// Reads the next step from what has been done, so that the learner may stray from it.
    pub fn advice(&self, selected: Node) -> Advice {
        let (answer, seen) = (&self.case.answers[0], &self.dashboard);
        let has = |is_meant: &dyn Fn(&Reading) -> bool| {
            seen.steps_left == 0 || seen.readings.iter().any(|it| is_meant(&it.1))
        };
        let is_faulty = |node: &Node| answer.nodes.contains(node);
        match seen.diagnoses.first() {
            Some(it) if it.class == answer.class && is_faulty(&it.node) => Advice::HandIn,
            _ if !is_faulty(&selected) => Advice::Select(answer.suspect),
            _ if !has(&|it| matches!(it, Reading::Ping(node, _) if is_faulty(node))) => {
                Advice::Ping
            }
            _ if !has(&|it| matches!(it, Reading::Peers(node, _) if is_faulty(node))) => {
                Advice::PingFromPeers
            }
            Some(it) if it.class != answer.class => Advice::Rethink(it.class),
            _ => Advice::Name,
        }
    }
}
