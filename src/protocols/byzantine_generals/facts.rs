//! The facts that the Byzantine generals protocol declares to the rest of the program.

use super::message::{ORDER, SIGNED_ORDER};
use crate::protocols::facts::{Facts, Leadership, Notice, Proposal, Sign, is};
use crate::protocols::message_facts::{Claim, MessageFacts};
use crate::sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Coordinator, Role::Participant],
    diagram: super::diagram::diagram,
    leadership: Leadership::Fixed,
    reads_clock: false,
    proposal,
    notices,
    label: super::message::label,
    message,
    timer_names: &["round", "rejoin"],
    trusted_timers: &["round"],
    ..Facts::NEUTRAL
};

fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [sequence, digest, ..] = message.values;
    (is(message, &ORDER) || is(message, &SIGNED_ORDER)).then_some(Proposal {
        sequence,
        epoch: 0,
        digest,
    })
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
        EventKind::Noted(ProtocolEvent::Contained { by: "signed orders", from }) => {
            (Some(from), Sign::HoldsEvidence)
        }
        EventKind::Noted(ProtocolEvent::Contained { by: "majority of reports", from }) => {
            (Some(from), Sign::SeesConflict)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, of, sign)
}

fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    MessageFacts { claim: Some(Claim::after(1, message)), ..MessageFacts::default() }
}
