//! A *reader* is a function that looks for one pattern of key events in the trace since a fault.
//!
//! For example, `failover::failover` looks for a timeout, an election and the new leader's first
//! commit. A reader returns `None` unless the trace has its pattern, which its doc comment
//! describes.
//!
//! A `Pattern` names the reader for one of a protocol's experiments. For any other fault, `classes`
//! combines the readers that work in every protocol.
//!
//! A *key event* is one step of a fault's walkthrough: a `Fact`, tied to the *record* (trace event)
//! that shows it. A walkthrough is the two to four such events that decide the fault's outcome.

mod affected;
mod byzantine;
mod classes;
mod clients;
mod counterparts;
mod detectors;
mod failover;
mod gossip;
mod instance;
mod leaders;
mod lost_data;
mod quorum;
mod recovery;
mod registers;
mod timeout_cause;
mod transactions;

pub(super) use byzantine::deadlock;
pub(super) use classes::of_class;
pub(super) use counterparts::counterpart_of;
use faultlab_lab::assessment::FaultEffect;
use faultlab_protocols::faults::FaultSpec;
pub(super) use recovery::after_repair;
use serde::Deserialize;

use super::KeyEvent;
use super::trace::Trace;

/// The most candidates that a reader examines, if each costs it a pass over the trace.
const CANDIDATES_MAX: usize = 12;
/// The most events of one walkthrough.
const EVENTS_MAX: usize = 4;

type Reader = fn(&Trace<'_>) -> Option<Vec<KeyEvent>>;

/// A course of events that an experiment in `assets/lab-experiments.ron` expects. `Pattern::reader`
/// maps each to the function whose doc comment describes it.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
pub enum Pattern {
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
    /// Returns whether the pattern is worth looking for after a fault.
    pub fn follows(self, fault: &FaultSpec) -> bool {
        self.fault_effects().contains(&FaultEffect::from_fault(fault))
    }

    pub(super) fn read(self, trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
        if !self.follows(&trace.fault.fault.spec) {
            return None;
        }
        let reader = self.reader();
        reader(trace)
    }

    /// Returns the effects of the faults that can lead to the pattern.
    fn fault_effects(self) -> &'static [FaultEffect] {
        match self {
            Pattern::Failover
            | Pattern::LostQuorum
            | Pattern::LostLease
            | Pattern::SameValue
            | Pattern::SecondValue
            | Pattern::Overlap
            | Pattern::LoggedVote
            | Pattern::Blocking
            | Pattern::Termination
            | Pattern::Spread
            | Pattern::Detection => &[FaultEffect::NodesDown],
            Pattern::ForkedLog
            | Pattern::OutvotedLie
            | Pattern::ProvenLie
            | Pattern::Certificate
            | Pattern::Fork
            | Pattern::OutvotedTraitor
            | Pattern::SplitOrder
            | Pattern::Forgery => &[FaultEffect::ConflictingMessages, FaultEffect::FalseMessages],
            Pattern::Fencing => &[FaultEffect::DelayedMessages, FaultEffect::Paused],
            Pattern::LostWrite => &[FaultEffect::WrongClock],
            Pattern::SplitOutcome => &[FaultEffect::LostOutbound, FaultEffect::LostBothWays],
            Pattern::Refutation | Pattern::Eviction => &[FaultEffect::Paused],
            Pattern::BlindSpot => &[FaultEffect::DroppedRequests],
        }
    }

    fn reader(self) -> Reader {
        match self {
            Pattern::Failover => failover::failover,
            Pattern::LostQuorum => quorum::lost_quorum,
            Pattern::ForkedLog => leaders::forked_log,
            Pattern::Fencing => leaders::fencing,
            Pattern::LostLease => leaders::lost_lease,
            Pattern::SameValue => registers::same_value,
            Pattern::SecondValue => registers::second_value,
            Pattern::Overlap => registers::overlap,
            Pattern::LostWrite => registers::lost_write,
            Pattern::OutvotedLie => byzantine::outvoted_lie,
            Pattern::ProvenLie => byzantine::proven_lie,
            Pattern::Certificate => byzantine::certificate,
            Pattern::Fork => byzantine::fork,
            Pattern::OutvotedTraitor => byzantine::outvoted_traitor,
            Pattern::SplitOrder => byzantine::split_order,
            Pattern::LoggedVote => transactions::logged_vote,
            Pattern::Blocking => transactions::blocking,
            Pattern::Termination => transactions::termination,
            Pattern::SplitOutcome => transactions::split_outcome,
            Pattern::Spread => gossip::spread,
            Pattern::Forgery => gossip::forgery,
            Pattern::Refutation => detectors::refutation,
            Pattern::Eviction => detectors::eviction,
            Pattern::Detection => detectors::detection,
            Pattern::BlindSpot => detectors::blind_spot,
        }
    }
}
