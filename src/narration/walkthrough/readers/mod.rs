//! The patterns of events that can be told. Each is described at the function that finds it.
//!
//! A `Pattern` belongs to a protocol's experiment. `classes` puts the walkthrough of any other fault
//! together from the readers that know no protocol.

mod byzantine;
mod classes;
mod clients;
mod counterparts;
mod detectors;
mod failover;
mod gossip;
mod hits;
mod leaders;
mod lost_data;
mod quorum;
mod recovery;
mod registers;
mod transactions;

pub(super) use byzantine::deadlock;
pub(super) use classes::of_class;
pub(super) use counterparts::instead_of;
pub(super) use recovery::after_repair;
use serde::Deserialize;

use super::KeyEvent;
use super::trace::Trace;
use crate::faults::FaultSpec;
use crate::lab::assessment::FaultEffect;

/// The most candidates that a reader examines, if each costs it a pass over the trace.
const CANDIDATES_MAX: usize = 12;
/// The most events of one walkthrough.
const EVENTS_MAX: usize = 4;

type Events = Option<Vec<KeyEvent>>;

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
pub(crate) enum Pattern {
    Failover,
    LostQuorum,
    ForkedLog,
    Fencing,
    LostLease,
    SameValue,
    SecondValue,
    Overlap,
    LostWrite,
    OutvotedLie,
    ProvenLie,
    Certificate,
    Fork,
    OutvotedTraitor,
    SplitOrder,
    LoggedVote,
    Blocking,
    Termination,
    SplitOutcome,
    Spread,
    Forgery,
    Refutation,
    Eviction,
    Detection,
    BlindSpot,
}

impl Pattern {
    /// Returns the effects of the faults that the pattern is about, and its reader.
    fn definition(self) -> (&'static [FaultEffect], fn(&Trace<'_>) -> Events) {
        use FaultEffect as E;
        const CRASH: &[E] = &[E::NodesDown];
        const LIE: &[E] = &[E::ConflictingMessages, E::FalseMessages];
        match self {
            Pattern::Failover => (CRASH, failover::failover),
            Pattern::LostQuorum => (CRASH, quorum::lost_quorum),
            Pattern::ForkedLog => (LIE, leaders::forked_log),
            Pattern::Fencing => (&[E::DelayedMessages, E::Paused], leaders::fencing),
            Pattern::LostLease => (CRASH, leaders::lost_lease),
            Pattern::SameValue => (CRASH, |trace| registers::new_ballot(trace, false)),
            Pattern::SecondValue => (CRASH, |trace| registers::new_ballot(trace, true)),
            Pattern::Overlap => (CRASH, registers::overlap),
            Pattern::LostWrite => (&[E::WrongClock], registers::lost_write),
            Pattern::OutvotedLie => (LIE, byzantine::outvoted_lie),
            Pattern::ProvenLie => (LIE, byzantine::proven_lie),
            Pattern::Certificate => (LIE, byzantine::certificate),
            Pattern::Fork => (LIE, byzantine::fork),
            Pattern::OutvotedTraitor => (LIE, byzantine::outvoted_traitor),
            Pattern::SplitOrder => (LIE, byzantine::split_order),
            Pattern::LoggedVote => (CRASH, transactions::logged_vote),
            Pattern::Blocking => (CRASH, transactions::blocking),
            Pattern::Termination => (CRASH, transactions::termination),
            Pattern::SplitOutcome => {
                (&[E::LostOutbound, E::LostBothWays], transactions::split_outcome)
            }
            Pattern::Spread => (CRASH, gossip::spread),
            Pattern::Forgery => (LIE, gossip::forgery),
            Pattern::Refutation => (&[E::Paused], detectors::refutation),
            Pattern::Eviction => (&[E::Paused], detectors::eviction),
            Pattern::Detection => (CRASH, detectors::detection),
            Pattern::BlindSpot => (&[E::DroppedRequests], detectors::blind_spot),
        }
    }

    /// Returns whether the pattern is worth looking for after a fault.
    pub fn follows(self, fault: &FaultSpec) -> bool {
        self.definition().0.contains(&FaultEffect::from_fault(fault))
    }

    pub(super) fn read(self, trace: &Trace<'_>) -> Events {
        if !self.follows(&trace.fault.fault.spec) {
            return None;
        }
        (self.definition().1)(trace)
    }
}
