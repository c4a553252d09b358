//! Tracks which nodes are *doubted*: suspected of having failed, or declared dead
//! (`ProtocolEvent::DeclaredDead`), by at least one peer.

use faultlab_sim::{Address, EventKind, ProcessState, ProtocolEvent, Record};
use imbl::OrdSet;

#[derive(Clone, Debug, Default)]
pub(crate) struct Doubts {
    doubts: OrdSet<Doubt>,
}

/// A doubted node, with a peer that doubts it. Doubts are ordered by `node` first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Doubt {
    node: Address,
    peer: Address,
}

impl Doubts {
    pub(crate) fn observe(&mut self, record: &Record) {
        let Some(peer) = record.who else { return };
        match record.what {
            EventKind::Noted(ProtocolEvent::Suspects(node) | ProtocolEvent::DeclaredDead(node)) => {
                self.doubts.insert(Doubt { node, peer });
            }
            EventKind::Noted(ProtocolEvent::Trusts(node)) => {
                self.doubts.remove(&Doubt { node, peer });
            }
            // A peer that crashes no longer doubts anyone.
            EventKind::StateChanged(ProcessState::Down) => {
                self.doubts =
                    self.doubts.iter().filter(|doubt| doubt.peer != peer).copied().collect();
            }
            _ => {}
        }
    }

    pub(crate) fn is_doubted(&self, node: Address) -> bool {
        // The doubts about one node are adjacent, so only the first candidate needs checking.
        let lowest_possible = Doubt { node, peer: Address::Node(0) };
        self.doubts.range(lowest_possible..).next().is_some_and(|doubt| doubt.node == node)
    }
}
