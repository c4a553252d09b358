//! Data types for the fault → error → failure chain of one finding.
//!
//! A *finding* is a problem that an *oracle* (a property checker) has reported. Its chain names the
//! injected *faults*, the *errors* that they caused inside the system, and the *failures* that
//! clients saw: a crash, a lost quorum and failed requests, for example. The run's trace suggests
//! the faults, and *reruns* of the simulation without them confirm which are causes.

use faultlab_protocols::oracles::Finding;
use faultlab_sim::{EventId, FaultId};

/// Whether and how a cause was confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Confirmed {
    /// The trace suggests this fault as a cause, but no rerun has tested it yet.
    Proposed,
    /// A necessary cause: the finding does not occur in a rerun without this fault.
    ButFor,
    /// The fault belongs to a minimal set of faults that is enough to cause the finding. It is not
    /// necessary, because other faults cause the finding without it.
    Minimal,
    /// The trace points clearly to this fault, but reruns could not test it: with all faults pinned
    /// to their targets, the finding did not recur.
    Unconfirmed,
}

/// A fault that a chain identifies as a cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Named {
    pub fault: FaultId,
    /// The trace record of the fault's first effect on the causal path to the finding.
    pub first_effect: EventId,
    pub confirmed: Confirmed,
}

/// A mechanism that stopped an error from propagating.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Containment {
    /// The mechanism's name in the catalogue.
    pub mechanism: &'static str,
    /// The trace record at which the error was stopped. If the mechanism is a quorum, this is the
    /// first lost message that the quorum masked.
    pub at: EventId,
    /// One sentence, shown to the user, that says how the error was stopped.
    pub text: String,
    /// Whether a rerun with the mechanism disabled had more failures. `None` if the mechanism
    /// cannot be disabled or has not been tested yet.
    pub confirmed: Option<bool>,
}

/// The causal explanation of a finding.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Chain {
    /// The oracle finding (a property violation) that this causal chain explains.
    pub finding: Finding,
    /// The root causes. Empty if the finding occurs without any fault.
    pub faults: Vec<Named>,
    /// The errors between the faults and the failures, in time order. Includes the explained
    /// finding if that is itself an error.
    pub errors: Vec<Finding>,
    /// The resulting failures. Empty if the error was contained or has not caused a failure yet.
    pub failures: Vec<Finding>,
    /// The mechanisms that contained the errors.
    pub containment: Vec<Containment>,
    /// Up to six notable trace records on the causal path from the finding back to the first fault,
    /// newest first.
    pub path: Vec<EventId>,
}

impl Chain {
    /// Returns whether `fault` is one of the root causes.
    pub(super) fn blames(&self, fault: FaultId) -> bool {
        self.faults.iter().any(|cause| cause.fault == fault)
    }
}
