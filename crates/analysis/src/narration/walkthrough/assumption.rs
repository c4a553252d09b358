//! What a protocol's guarantee depends on. A run that breaks an assumption and comes to no harm has
//! been lucky, and its verdict must not say that the fault is tolerated.

use faultlab_lab::assessment::{AssessedFault, Assessment, FaultEffect, Voting};
use faultlab_protocols::faults::{Change, FaultSpec};
use faultlab_sim::CrashDurability;
use serde::Deserialize;

use super::trace::distinct;

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
pub enum Assumption {
    /// No node is Byzantine.
    NoLies,
    /// Fewer than a third of the nodes are Byzantine.
    FewLies,
    /// Data is not corrupted.
    IntactData,
    /// A disk keeps what it has acknowledged.
    DurableDisks,
    /// Every message between running nodes arrives within a known time.
    Synchrony,
    /// A running member can refute a suspicion in time.
    Refutation,
    /// The clocks are correct.
    Clocks,
    /// The participants hear from the coordinator after they have voted.
    Coordinator,
    /// A quorum is running. Only a protocol that decides once can seem to do without.
    Quorum,
}

/// An assumption as it is written in `assets/lab-experiments.ron`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Assumed {
    pub that: Assumption,
    /// The switch that frees the protocol from this assumption.
    #[serde(default)]
    pub unless: Option<String>,
}

impl Assumed {
    /// Returns whether an active fault or the latest one has broken the assumption.
    pub(super) fn is_broken(&self, run: &Assessment<'_>) -> bool {
        let unhealed = run.faults.iter().filter(|fault| fault.healed.is_none());
        let is_broken = unhealed
            .chain(run.fault())
            .any(|fault| fault.activated.is_some() && self.that.is_broken_by(run, fault));
        if !is_broken {
            return false;
        }
        // The assumption does not count if the switch that makes it unnecessary is on.
        let Some(switch) = &self.unless else { return true };
        !run.session.snapshot().switches.contains(&(switch.as_str(), true))
    }
}

impl Assumption {
    /// Returns whether a fault is of a kind that breaks the assumption. `FewLies` and `Quorum`
    /// depend on all faults together, so they look at the run instead.
    pub(super) fn is_broken_by(self, run: &Assessment<'_>, fault: &AssessedFault) -> bool {
        use FaultEffect as E;
        let spec = fault.fault.spec.inner();
        // Whether the fault drops or delays messages, directly or by a change of configuration.
        let hinders_messages = matches!(spec, FaultSpec::Config { change: Change::DropPeers, .. })
            || matches!(
                fault.effect,
                E::LostOutbound | E::LostInbound | E::LostBothWays | E::DelayedMessages
            );
        match self {
            Assumption::NoLies => fault.is_byzantine(),
            Assumption::FewLies => 3 * byzantine_node_count(run) >= run.cluster.desired,
            Assumption::IntactData => fault.effect == E::CorruptData && !fault.is_gray(),
            Assumption::DurableDisks => {
                fault.effect == E::UnsyncedWrites
                    || matches!(
                        spec,
                        FaultSpec::CrashRecovery { disk: CrashDurability::Wiped, .. }
                            | FaultSpec::Config { change: Change::NoSync, .. }
                    )
            }
            Assumption::Synchrony => hinders_messages || fault.effect == E::Paused,
            Assumption::Refutation => hinders_messages,
            Assumption::Clocks => fault.effect == E::WrongClock,
            Assumption::Coordinator => {
                let is_silenced =
                    fault.is_partition() || matches!(fault.effect, E::NodesDown | E::Paused);
                is_silenced
                    && run.cluster.coordinator.is_some_and(|node| fault.targets.contains(&node))
            }
            Assumption::Quorum => run.cluster.voting.as_ref().is_some_and(Voting::is_lost),
        }
    }
}

fn byzantine_node_count(run: &Assessment<'_>) -> usize {
    let faults = run.faults.iter().filter(|fault| fault.healed.is_none() && fault.is_byzantine());
    distinct(faults.flat_map(|fault| fault.targets.iter().copied())).len()
}
