//! Each injected fault: its stage, its targets and who noticed it.

use super::{FaultEffect, Noticed, Sign};
use crate::faults::classes::byzantine::BYZANTINE;
use crate::faults::classes::gray::GRAY;
use crate::faults::{Effect, FaultSpec};
use crate::lab::{Fault, FaultStatus, Session};
use crate::sim::collections::Sort;
use crate::sim::{Address, EventId, Instant, ProcessState};

/// An injected fault and its history so far.
#[derive(Clone, Debug)]
pub(crate) struct AssessedFault {
    pub fault: Fault,
    pub stage: FaultStatus,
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
    pub activated: Option<(EventId, Instant)>,
    pub healed: Option<Instant>,
    /// When a leak has crashed its node.
    pub exhausted: Option<Instant>,
    /// The first notice of each kind, oldest first. None is by a faulty node.
    pub notices: Vec<Noticed>,
    /// The first time since the injection that another node replaced the leader, and that node.
    pub failover: Option<(Instant, Address)>,
    /// Whether that failover replaced one of the fault's nodes.
    pub has_hit_leader: bool,
}

fn crash_of_leak(
    session: &Session,
    fault: &Fault,
    targets: &[Address],
    onset: Instant,
) -> Option<Instant> {
    let FaultSpec::Leak { latent, gray, .. } = *fault.spec.inner() else { return None };
    let (crash, ..) = session.process_changes().find(|(at, node, state)| {
        *state == ProcessState::Down && targets.contains(node) && *at >= onset + latent + gray
    })?;
    Some(crash)
}

impl AssessedFault {
    /// Lists the faults injected so far, oldest first.
    pub(super) fn all(session: &Session) -> Vec<AssessedFault> {
        let assess = |(fault, stage): (Fault, FaultStatus)| {
            let history = session.fault_history(fault.id);
            let targets: Vec<Address> = history.targets.iter().map(|(_, node)| *node).collect();
            let onset = history.applied.map_or(fault.at, |(_, at)| at);
            let healed = history.healed.map(|(_, at)| at);
            let exhausted = crash_of_leak(session, &fault, &targets, onset)
                .filter(|crash| healed.is_none_or(|healed| *crash <= healed));
            // A leak slows nothing down in a node that gets no request, but it still ends in a crash.
            let has_only_crashed =
                history.activated.is_some_and(|(_, began)| Some(began) == exhausted);
            AssessedFault {
                effect: if has_only_crashed {
                    FaultEffect::NodesDown
                } else {
                    FaultEffect::from_fault(&fault.spec)
                },
                has_hit_leader: history
                    .targets
                    .iter()
                    .any(|(_, node)| Some(*node) == history.replaced),
                targets,
                injected: history.injected,
                onset,
                is_armed: history.applied.is_none()
                    && stage != FaultStatus::Healed
                    && matches!(fault.spec, FaultSpec::After { .. }),
                activated: history.activated,
                healed,
                exhausted,
                notices: history.notices,
                failover: history.failover.map(|(_, at, leader)| (at, leader)),
                fault,
                stage,
            }
        };
        let mut faults: Vec<AssessedFault> = session.faults().into_iter().map(assess).collect();
        faults.order_by_key(|fault| fault.injected);
        faults
    }

    /// Returns the fault's nodes or, for a link that starts at a client or a monitor, that end.
    /// Empty for extra load, which comes from all clients.
    pub(crate) fn origins(&self, session: &Session) -> Vec<Address> {
        if !self.targets.is_empty() || self.effect == FaultEffect::ExtraLoad {
            return self.targets.clone();
        }
        session.targets_of(self.fault.id).unwrap_or_default().to_vec()
    }

    pub(crate) fn is_gray(&self) -> bool {
        crate::faults::class(&self.fault.spec).digit == GRAY.digit
    }

    pub(crate) fn is_byzantine(&self) -> bool {
        crate::faults::class(&self.fault.spec).name == BYZANTINE.name
    }

    pub(crate) fn is_partition(&self) -> bool {
        matches!(
            self.fault.spec.inner(),
            FaultSpec::Partition { .. } | FaultSpec::Correlated { effect: Effect::CutOff, .. }
        )
    }

    /// Returns the most telling notice by a node: signed evidence, or else the first.
    pub(crate) fn noticed_by_node(&self) -> Option<&Noticed> {
        let by_nodes = || self.notices.iter().filter(|notice| notice.sign.is_some());
        let evidence = by_nodes().find(|notice| notice.sign == Some(Sign::HoldsEvidence));
        evidence.or_else(|| by_nodes().min_by_key(|notice| notice.is_ambiguous))
    }

    pub(crate) fn noticed_by_monitor(&self) -> Option<&Noticed> {
        self.notices.iter().find(|notice| notice.sign.is_none())
    }

    /// Returns when the fault first had an effect or, while it is latent, when it was injected.
    pub(crate) fn began(&self) -> Instant {
        self.activated.map_or(self.fault.at, |(_, at)| at)
    }

    /// Returns the time of the latest repair: healing or a failover.
    pub(super) fn repaired(&self) -> Option<Instant> {
        // The end of a latent fault repairs nothing.
        self.activated?;
        self.healed.max(self.failover.map(|(at, _)| at))
    }
}
