//! Each injected fault: its status, its targets, and which nodes or monitors noticed it.
//!
//! A fault goes through up to four steps. It is *injected*, and then *applied*, either at once or
//! when its trigger fires. It stays *latent* until it first changes the run, which *activates* it.
//! Finally it is *healed*.

use faultlab_protocols::faults::classes::byzantine::BYZANTINE;
use faultlab_protocols::faults::classes::gray::GRAY;
use faultlab_protocols::faults::{Effect, FaultSpec};
use faultlab_protocols::protocols::facts::Sign;
use faultlab_sim::{Address, EventId, Instant, ProcessState};

use super::FaultEffect;
use crate::session::fault_log::{Failover, FaultHistory, Noticed, TracePoint};
use crate::{Fault, FaultStatus, Session};

/// An injected fault and its history so far.
#[derive(Clone, Debug)]
pub struct AssessedFault {
    pub fault: Fault,
    pub status: FaultStatus,
    pub effect: FaultEffect,
    /// The nodes that the fault has reached. Empty for a fault that targets the clients.
    pub targets: Vec<Address>,
    /// The record of the injection.
    pub injected: EventId,
    /// When the fault was applied, which is after its injection if it waited for a trigger.
    pub onset: Instant,
    /// Whether it is still waiting for that trigger.
    pub is_armed: bool,
    /// The record at which the run began to differ from that without the fault, and its time.
    pub activated: Option<TracePoint>,
    pub healed: Option<Instant>,
    /// For a memory leak, the time at which it crashed its node.
    pub(crate) exhausted: Option<Instant>,
    /// The first time that the fault was noticed in each way, oldest first. Faulty nodes are not
    /// counted as observers.
    pub notices: Vec<Noticed>,
    /// The first time since the injection that another node replaced the leader.
    pub failover: Option<Failover>,
    /// Whether that failover replaced one of the fault's nodes.
    pub has_hit_leader: bool,
}

impl AssessedFault {
    /// Lists the faults injected so far, oldest first.
    pub(super) fn all(session: &Session) -> Vec<AssessedFault> {
        let mut faults = Vec::new();
        for (fault, status) in session.faults() {
            faults.push(AssessedFault::new(session, fault, status));
        }
        faults.sort_by_key(|fault| fault.injected);
        faults
    }

    fn new(session: &Session, fault: Fault, status: FaultStatus) -> AssessedFault {
        let FaultHistory {
            injected,
            targets,
            applied,
            activated,
            healed,
            failover,
            replaced,
            notices,
        } = session.fault_history(fault.id);
        let targets: Vec<Address> = targets.iter().map(|(_, node)| *node).collect();
        let onset = applied.map_or(fault.at, |applied| applied.at);
        let healed = healed.map(|healed| healed.at);
        let has_trigger = matches!(fault.spec, FaultSpec::After { .. });
        // A crash after the leak was healed is not due to the leak.
        let exhausted = crash_of_leak(session, &fault, &targets, onset)
            .filter(|crash| healed.is_none_or(|healed| *crash <= healed));

        // A leak slows nothing down in a node that gets no request, but it still ends in a crash.
        let has_only_crashed = activated.is_some_and(|activation| Some(activation.at) == exhausted);
        let effect = if has_only_crashed {
            FaultEffect::NodesDown
        } else {
            FaultEffect::from_fault(&fault.spec)
        };

        AssessedFault {
            fault,
            status,
            effect,
            has_hit_leader: replaced.is_some_and(|leader| targets.contains(&leader)),
            targets,
            injected,
            onset,
            is_armed: has_trigger && applied.is_none() && status != FaultStatus::Healed,
            activated,
            healed,
            exhausted,
            notices,
            failover,
        }
    }

    /// Returns where the fault's effect arises: at its target nodes or, if it targets a link from a
    /// client or a monitor, at that client or monitor. Empty for extra load, which comes from all
    /// clients.
    pub fn origins(&self, session: &Session) -> Vec<Address> {
        if !self.targets.is_empty() || self.effect == FaultEffect::ExtraLoad {
            return self.targets.clone();
        }
        session.targets_of(self.fault.id).unwrap_or_default().to_vec()
    }

    pub fn is_gray(&self) -> bool {
        faultlab_protocols::faults::class(&self.fault.spec).digit == GRAY.digit
    }

    pub fn is_byzantine(&self) -> bool {
        faultlab_protocols::faults::class(&self.fault.spec).name == BYZANTINE.name
    }

    pub fn is_partition(&self) -> bool {
        matches!(
            self.fault.spec.inner(),
            FaultSpec::Partition { .. } | FaultSpec::Correlated { effect: Effect::CutOff, .. }
        )
    }

    /// Returns whether the fault is unhealed, and of a kind that does harm for as long as it lasts.
    pub(super) fn is_still_harming(&self) -> bool {
        self.status != FaultStatus::Healed && self.effect.keeps_harming()
    }

    /// Returns the most convincing observation by a node. In order of preference: signed evidence,
    /// the first observation that no other fault could explain, the first of any kind.
    pub fn noticed_by_node(&self) -> Option<&Noticed> {
        // A node's notice has a `sign`, which is what the node observed. A monitor's alert has
        // none.
        let by_nodes = || self.notices.iter().filter(|notice| notice.sign.is_some());
        let evidence = by_nodes().find(|notice| notice.sign == Some(Sign::HoldsEvidence));
        evidence.or_else(|| by_nodes().min_by_key(|notice| notice.is_ambiguous))
    }

    pub fn noticed_by_monitor(&self) -> Option<&Noticed> {
        self.notices.iter().find(|notice| notice.sign.is_none())
    }

    /// Returns when the fault first had an effect, or `None` while it is latent.
    pub(super) fn activation_time(&self) -> Option<Instant> {
        self.activated.map(|activation| activation.at)
    }

    /// Returns when the fault first had an effect or, while it is latent, when it was injected.
    pub fn began(&self) -> Instant {
        self.activation_time().unwrap_or(self.fault.at)
    }

    /// Returns the time of the latest repair: healing or a failover.
    pub(super) fn repaired(&self) -> Option<Instant> {
        // The end of a latent fault repairs nothing.
        self.activated?;
        self.healed.max(self.failover.map(|failover| failover.at))
    }
}

/// If the fault is a leak, returns when it crashed one of its `targets`. A leak is first latent,
/// then a gray failure, and then ends in a crash.
fn crash_of_leak(
    session: &Session,
    fault: &Fault,
    targets: &[Address],
    onset: Instant,
) -> Option<Instant> {
    let FaultSpec::Leak { latent, gray, .. } = *fault.spec.inner() else { return None };
    // `latent` and `gray` are the lengths of the first two phases.
    let crash = session.process_changes().find(|change| {
        change.state == ProcessState::Down
            && targets.contains(&change.node)
            && change.at >= onset + latent + gray
    })?;
    Some(crash.at)
}
