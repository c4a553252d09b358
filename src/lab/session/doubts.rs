//! Which nodes the others suspect, or have declared dead.

use imbl::OrdSet;

use crate::sim::{Address, EventKind, ProcessState, ProtocolEvent, Record};

/// Each doubted node, with a peer that doubts it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Doubts(OrdSet<(Address, Address)>);

impl Doubts {
    pub fn observe(&mut self, record: &Record) {
        let Some(peer) = record.who else { return };
        match record.what {
            EventKind::Noted(ProtocolEvent::Suspects(node) | ProtocolEvent::Buries(node)) => {
                self.0.insert((node, peer));
            }
            EventKind::Noted(ProtocolEvent::Trusts(node)) => {
                self.0.remove(&(node, peer));
            }
            EventKind::Life(ProcessState::Down) => {
                self.0 = self.0.iter().filter(|(_, by)| *by != peer).copied().collect();
            }
            _ => {}
        }
    }

    pub fn is_doubted(&self, node: Address) -> bool {
        self.0.range((node, Address::Node(0))..).next().is_some_and(|(next, _)| *next == node)
    }
}
