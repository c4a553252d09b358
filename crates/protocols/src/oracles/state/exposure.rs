//! Records which kinds of event a run has had, to tell which properties it could have violated.

use faultlab_sim::client::DELETED;
use faultlab_sim::{
    Address, ClientReport, EventKind, Instant, Op, Outcome, ProcessState, ProtocolEvent, Record,
    Role,
};

use super::ground_truth::{GroundTruth, Member};

#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the events are independent")]
pub(crate) struct Exposure {
    pub has_write_request: bool,
    pub has_acknowledged_write: bool,
    pub has_acknowledged_delete: bool,
    pub has_success: bool,
    pub has_read: bool,
    /// Whether a node has stored a value with a version, or a read has returned one.
    pub has_value: bool,

    pub has_vote: bool,
    pub has_append: bool,
    pub has_certificate: bool,
    pub has_decision: bool,
    /// Whether a client's request has been decided, and not only a no-op.
    pub has_decided_request: bool,
    /// Whether a commander that is not a traitor has given an order.
    pub has_loyal_order: bool,
    pub has_lieutenants_decision: bool,
    /// Whether a node has become leader after a decision or an acknowledged write.
    pub has_failover: bool,
    /// Whether two decisions conflict, or a node has accused another.
    pub has_dispute: bool,

    pub has_transaction_vote: bool,
    pub has_transaction_outcome: bool,

    pub has_fault: bool,
    pub first_crash: Option<Instant>,
    /// Whether a node has suspected one that had crashed.
    pub has_detected_crash: bool,
    pub first_repair: Option<Instant>,
}

impl Exposure {
    /// Processes a record that `truth` already reflects.
    pub(super) fn observe(&mut self, record: &Record, truth: &GroundTruth) {
        match (&record.what, record.who) {
            (EventKind::Noted(event), Some(node)) => self.observe_node(node, event, truth),
            (EventKind::Client(report), Some(Address::Client(_))) => {
                self.observe_client(*report, truth);
            }
            (EventKind::StateChanged(ProcessState::Down), _) => {
                self.first_crash.get_or_insert(record.at);
            }
            (EventKind::PrimitiveApplied { .. }, _) => self.has_fault = true,
            (EventKind::Healed(_), _) => {
                self.first_repair.get_or_insert(record.at);
            }
            _ => {}
        }
    }

    fn observe_client(&mut self, report: ClientReport, truth: &GroundTruth) {
        match report {
            ClientReport::Called { op: Op::Write { .. }, .. } => self.has_write_request = true,
            ClientReport::Returned { op, outcome, .. } if !truth.is_rejection(outcome) => {
                self.has_success = true;
                match (op, outcome) {
                    (Op::Write { value, .. }, Outcome::Written) => {
                        self.has_acknowledged_write = true;
                        self.has_acknowledged_delete |= value == DELETED;
                    }
                    (_, Outcome::Read(value)) => {
                        self.has_read = true;
                        self.has_value |= value.is_some();
                    }
                    _ => {}
                }
            }
            _ => {}
        }
    }

    fn observe_node(&mut self, node: Address, event: &ProtocolEvent, truth: &GroundTruth) {
        match event {
            ProtocolEvent::Role { role, .. } if role.is_leader_or_primary() => {
                self.has_failover |= self.has_decision || self.has_acknowledged_write;
            }
            ProtocolEvent::Voted { .. } => self.has_vote = true,
            ProtocolEvent::Appended { .. } => self.has_append = true,
            ProtocolEvent::Prepared { .. } => self.has_certificate = true,
            ProtocolEvent::Decided { entry, .. } => {
                self.has_decision = true;
                self.has_decided_request |= entry.request_key().is_some();
                self.has_dispute |=
                    truth.decision().is_some_and(|first| !first.entry.holds_same(entry));
                let role = truth.member(node).map(|member| member.role);
                self.has_loyal_order |= role == Some(Role::Coordinator);
                self.has_lieutenants_decision |= role == Some(Role::Participant);
            }
            ProtocolEvent::Accuses { .. } => self.has_dispute = true,
            ProtocolEvent::ValueStored(_) => self.has_value = true,
            ProtocolEvent::TransactionVoted { .. } => self.has_transaction_vote = true,
            ProtocolEvent::TransactionEnded { .. } => self.has_transaction_outcome = true,
            ProtocolEvent::Suspects(peer) | ProtocolEvent::DeclaredDead(peer) => {
                self.has_detected_crash |= truth.member(*peer).is_some_and(Member::is_crashed);
            }
            _ => {}
        }
    }
}
