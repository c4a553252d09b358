//! Describes the failure that is being explained, and the faults that are blamed for it.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::client_harm::Period;
use faultlab_sim::{Address, EventId, FaultId, FaultPrimitive};

use super::Focus;
use super::condition_kind::{ConditionKind, ExplainedFailures};
use super::condition_log::Condition;
use super::exposure::HarmedRequest;

/// What a failure consists of.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FailureKind {
    /// Anything that is neither of the others, such as a stale read, an update that was never
    /// delivered, an internal error or a pending request.
    Violation,
    /// Requests that failed, were slow or got an incomplete response.
    Outage,
    /// A lack of progress in consensus, or an outage with no such requests to measure it by.
    Stall,
}

/// The faults that caused a failure, and the nodes that they affected.
#[derive(Clone, Copy)]
pub(crate) struct BlamedFaults<'a> {
    pub faults: &'a BTreeSet<FaultId>,
    pub targets: &'a BTreeSet<Address>,
}

/// The failure to explain.
pub(crate) struct Failure<'a> {
    pub kind: FailureKind,
    /// Whether this is a safety or a liveness failure. `Both` for an internal error, which any
    /// condition can explain.
    pub class: ExplainedFailures,
    /// The requests, nodes and trace records involved.
    pub focus: &'a Focus,

    /// The time from the first fault to the end of the failure.
    pub lead_up: Period,
    /// The period during which requests failed or were slow. For other kinds of failure, the same
    /// as `lead_up`.
    pub period: Period,

    /// The requests that an outage consists of, in the order in which they ended. Empty for the
    /// other kinds of failure.
    pub harmed: &'a [HarmedRequest],
    /// Whether those requests got an incomplete response, as opposed to failing or being slow.
    pub is_partial: bool,
    /// What became of those requests, such as "14 attempts to reach n1 time out". The explanation
    /// always includes this.
    pub outcomes: &'a [Condition],

    /// The faults that caused the failure. `None` if they are not known.
    pub causes: Option<BlamedFaults<'a>>,
    /// The primitives that those faults applied, such as "drop the messages on this link".
    pub primitives: Vec<(FaultId, &'a FaultPrimitive)>,

    /// Returns whether a record is a causal ancestor of the failure.
    pub is_ancestor: &'a dyn Fn(EventId) -> bool,
    /// Returns whether a logged condition is the failure itself, and so must not be listed as its
    /// cause.
    pub is_itself: &'a dyn Fn(&Condition) -> bool,
}

impl Failure<'_> {
    pub(super) fn is_violation(&self) -> bool {
        self.kind == FailureKind::Violation
    }

    pub(super) fn is_outage(&self) -> bool {
        self.kind == FailureKind::Outage
    }

    pub(super) fn blamed_faults(&self) -> Vec<FaultId> {
        self.causes.map_or_default(|causes| causes.faults.iter().copied().collect())
    }

    pub(super) fn blames(&self, fault: FaultId) -> bool {
        self.causes.is_some_and(|causes| causes.faults.contains(&fault))
    }

    /// Returns whether a condition must be mentioned even if it also occurs without the faults.
    pub(super) fn must_mention(&self, condition: &Condition) -> bool {
        self.is_outage() && condition.fact.kind == ConditionKind::QueueFull
    }
}
