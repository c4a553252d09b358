//! Looks up the labels that the UI shows for protocol messages.

use super::PROTOCOLS;
use crate::sim::MessageSummary;

/// The full and the abbreviated name of a message.
pub(crate) type Label = (&'static str, &'static str);

/// A function that returns the label of a message. The second argument is the message that it
/// responds to, if any.
type Labeller = fn(&MessageSummary, Option<&MessageSummary>) -> Option<Label>;

/// Each protocol's function for labelling its messages. The array length is the number of
/// protocols, so omitting one is a compile error.
const LABELLERS: [Labeller; PROTOCOLS.len()] = [
    super::raft::message::label,
    super::quorum_store::message::label,
    super::byzantine_generals::message::label,
    super::gossip::message::label,
    super::swim::message::label,
    super::phi_accrual::label,
    super::paxos::single::message::label,
    super::paxos::multi::message::label,
    super::tendermint::message::label,
    super::hotstuff::message::label,
    super::two_phase_commit::message::label,
    super::three_phase_commit::message::label,
    super::primary_backup::message::label,
    super::pbft::message::label,
    super::mesh::message::label,
];

/// Returns the label from the first protocol that has one for this message. If two protocols share
/// a message name, such as `Ask`, their label functions must compare the whole `MessageKind` and
/// not only the name.
pub(crate) fn find_label(
    summary: &MessageSummary,
    cause: Option<&MessageSummary>,
) -> Option<Label> {
    LABELLERS.iter().find_map(|label| label(summary, cause))
}
