//! What a message means to the UI and to the analysis of a run: its label, its purpose and the
//! quorum that it counts towards.
//!
//! The trace has only a `MessageSummary` of each message: its kind and up to four numbers.
//! [`MessageFacts::of`] finds the protocol that the kind belongs to, and lets that protocol
//! interpret the numbers. For example, a Paxos `Accept` requests replies from a quorum, carries a
//! value, and belongs to a ballot.
//!
//! Several protocols have a `Prepare` or an `Ack`, so kinds are matched by identity, not by name. A
//! message that no built-in protocol lists gets the default facts.

use faultlab_sim::{Address, MessageSummary};

use super::PROTOCOLS;
use super::facts::has_kind;

/// The full and the abbreviated name of a message.
pub type Label = (&'static str, &'static str);

/// The facts about one message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MessageFacts {
    /// The label, if it differs from the name of the message's kind.
    pub label: Option<Label>,
    /// Whether the label says all that matters, as `vote granted` does.
    pub is_label_complete: bool,
    /// The names of the fields that determine how the receiver reacts, such as `term`. The message
    /// need not have them all.
    pub deciding_fields: &'static [&'static str],
    /// What else its receiver learns from it, such as why it refuses a request.
    pub remark: Option<&'static str>,
    /// How far its sender has committed the log, if it passes that on.
    pub commit_index: Option<u64>,
    pub purpose: Purpose,
    pub tally: Option<Tally>,
    pub payload: Option<Payload>,
    /// The sender's term, ballot or view, if the message starts with it.
    pub epoch: Option<u64>,
    /// The client and serial number of the request that started the message's transaction.
    pub transaction: Option<(Address, u32)>,
    /// The timestamp with which the payload's value is stored.
    pub timestamp: Option<u64>,
    pub claim: Option<Claim>,
    /// The term for which the sender requests a binding vote.
    pub candidacy: Option<u64>,
}

/// Why a message is sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Purpose {
    /// To serve a request or to hold an election.
    #[default]
    Work,
    /// To acknowledge something, which is of interest only if a client is waiting for it.
    Acknowledgement,
    /// Housekeeping that rarely changes anything.
    Background,
    /// To show that the sender is alive.
    Heartbeat,
    /// To test whether the receiver is alive.
    Ping,
    /// Other regular upkeep, such as renewing a lease.
    Upkeep,
    /// To report a problem or to recover from it.
    Recovery,
}

/// How a message counts towards a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tally {
    /// Requests replies from a quorum of the voters. The sender counts as the first.
    Request(Phase),
    /// Requests a vote on a transaction from every receiver.
    VoteRequest,
    /// Requests an acknowledgement from every receiver.
    AckRequest,
    /// Accepts a request. The caption is for the reply that completes the quorum.
    Reply { caption: &'static str },
    /// A vote that is sent to every node. Votes count together if their fields are equal.
    Broadcast {
        caption: &'static str,
        /// Whether the proposal counts as the proposer's vote.
        counts_proposer: bool,
    },
    /// Spreads an update to one more node. There is no quorum to reach.
    Spread,
}

/// One of the two kinds of round trip in a quorum protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Collects votes, promises or current values.
    Query,
    /// Collects acknowledgements of a new value.
    Store,
}

/// The client data in a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Payload {
    Write {
        key: u64,
        value: u64,
    },
    /// The value of a protocol that has only one register.
    Value(u64),
    /// The message passes on the same write as the event that caused it to be sent. Its summary has
    /// no room for the key and the value.
    Cause,
}

/// What a message states about one instance of consensus, such as "the value in ballot 3 is 7". A
/// correct node makes the same claim to every peer, so two different claims show equivocation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// How many of the message's first fields identify the instance.
    pub instance_fields: usize,
    pub value: u64,
}

impl Claim {
    /// Creates the claim of a message whose value directly follows the fields of its instance.
    pub(super) const fn after(instance_fields: usize, message: &MessageSummary) -> Claim {
        Claim { instance_fields, value: message.values[instance_fields] }
    }
}

impl MessageFacts {
    /// Returns the facts about a message. `cause` is the message that it responds to, if any.
    pub fn of(message: &MessageSummary, cause: Option<&MessageSummary>) -> MessageFacts {
        let Some(entry) = PROTOCOLS
            .iter()
            .find(|entry| entry.messages.iter().any(|kind| has_kind(message, kind)))
        else {
            return MessageFacts::default();
        };
        let facts = entry.facts;

        // Each protocol has its own word for the epoch, such as `term`, and names the field so.
        let has_epoch = message.kind.fields.first() == Some(&entry.terminology.epoch);
        MessageFacts {
            label: (facts.label)(message, cause),
            epoch: has_epoch.then_some(message.values[0]),
            deciding_fields: facts.deciding_fields,
            ..(facts.message)(message, cause)
        }
    }

    /// Returns the value that a client wrote, if the message carries it.
    pub const fn value(&self) -> Option<u64> {
        match self.payload {
            Some(Payload::Write { value, .. } | Payload::Value(value)) => Some(value),
            Some(Payload::Cause) | None => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use faultlab_sim::MessageKind;

    use super::*;
    use crate::protocols::pbft;

    #[test]
    fn a_custom_message_inherits_nothing_from_an_equal_built_in_one() {
        static PREPARE: MessageKind = MessageKind { ..pbft::PREPARE };
        let of = |kind| MessageFacts::of(&MessageSummary::new(kind, [1, 2, 3, 0]), None);
        assert_eq!(PREPARE, pbft::PREPARE);
        assert!(of(&pbft::PREPARE).tally.is_some());
        assert_eq!(of(&PREPARE), MessageFacts::default());
    }
}
