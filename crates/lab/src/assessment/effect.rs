//! The immediate effect of each kind of fault.

use faultlab_protocols::faults::{Change, Cut, Effect, FaultSpec};
use faultlab_sim::script::{Interception, Sentence};
use faultlab_sim::{Content, CrashDurability};

/// What a fault does to the system's state once it acts. By itself, this says nothing about a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultEffect {
    NodesDown,
    Paused,
    /// Messages from the node are lost.
    LostOutbound,
    /// Messages to the node are lost.
    LostInbound,
    LostBothWays,
    DelayedMessages,
    WrongClock,
    /// Writes to the disk finish late or never.
    PendingWrites,
    /// Writes are acknowledged before they are durable.
    UnsyncedWrites,
    DroppedRequests,
    DelayedRequests,
    StaleData,
    CorruptData,
    ConflictingMessages,
    FalseMessages,
    ReplayedMessages,
    ExtraLoad,
    WrongSettings,
}

/// Returns whether a fault can destroy or falsify state, rather than only lose or delay messages.
pub fn corrupts_state(spec: &FaultSpec) -> bool {
    match spec {
        FaultSpec::CrashRecovery { disk, .. } => *disk == CrashDurability::Wiped,
        FaultSpec::After { fault, .. } => corrupts_state(fault),
        _ => matches!(
            FaultEffect::from_fault(spec),
            FaultEffect::UnsyncedWrites
                | FaultEffect::StaleData
                | FaultEffect::CorruptData
                | FaultEffect::ConflictingMessages
                | FaultEffect::FalseMessages
                | FaultEffect::ReplayedMessages
        ),
    }
}

impl FaultEffect {
    pub fn from_fault(spec: &FaultSpec) -> FaultEffect {
        use FaultSpec as F;
        match spec {
            F::CrashStop { .. } | F::CrashRecovery { .. } | F::Kill { .. } => {
                FaultEffect::NodesDown
            }
            F::Config { change: Change::BadVersion, .. } | F::FullDisk { .. } => {
                FaultEffect::NodesDown
            }
            F::Pause { .. } => FaultEffect::Paused,
            F::SendOmission { .. } | F::ChannelOmission { .. } | F::Withhold { .. } => {
                FaultEffect::LostOutbound
            }
            F::ReceiveOmission { .. } => FaultEffect::LostInbound,
            F::Partition { kind: Cut::CannotSend, .. } => FaultEffect::LostOutbound,
            F::Partition { kind: Cut::CannotReceive, .. } => FaultEffect::LostInbound,
            F::Partition { .. } => FaultEffect::LostBothWays,
            F::Scripted { sentence: Sentence::Intercept(Interception::Drop, _), .. } => {
                FaultEffect::LostOutbound
            }
            F::Scripted { sentence: Sentence::Fire { .. }, .. } => FaultEffect::WrongClock,
            F::Slow { .. } | F::SlowLink { .. } | F::Scripted { .. } => {
                FaultEffect::DelayedMessages
            }
            F::ClockStep { .. } | F::ClockDrift { .. } => FaultEffect::WrongClock,
            F::SlowDisk { .. } | F::FrozenDisk { .. } => FaultEffect::PendingWrites,
            F::ForgetfulDisk { .. } | F::EarlyAnswer { .. } => FaultEffect::UnsyncedWrites,
            // A gray failure drops requests, unless it has a delay.
            F::Gray { delay: None, .. } | F::GrayLink { .. } | F::Errors { .. } => {
                FaultEffect::DroppedRequests
            }
            F::Gray { .. } | F::Leak { .. } => FaultEffect::DelayedRequests,
            F::GrayContent { content: Content::Stale, .. } => FaultEffect::StaleData,
            F::GrayContent { .. } | F::FlipBit { .. } | F::FaultyCore { .. } => {
                FaultEffect::CorruptData
            }
            F::Equivocate { .. } => FaultEffect::ConflictingMessages,
            F::Lie { .. } => FaultEffect::FalseMessages,
            F::Replay { .. } => FaultEffect::ReplayedMessages,
            F::Correlated { effect: Effect::PowerLoss | Effect::Poison, .. } => {
                FaultEffect::NodesDown
            }
            F::Correlated { effect: Effect::CutOff, .. } => FaultEffect::LostBothWays,
            F::Correlated { effect: Effect::Slow(_), .. } => FaultEffect::DelayedMessages,
            F::Surge { .. } | F::Burst { .. } => FaultEffect::ExtraLoad,
            F::Config { .. } | F::DivergentSetting { .. } | F::SoftwareBug { .. } => {
                FaultEffect::WrongSettings
            }
            // `After` wraps another fault, which it applies once a trigger fires.
            F::After { fault, .. } => FaultEffect::from_fault(fault),
        }
    }

    /// Returns whether the fault keeps doing harm for as long as it is active. A crash or a pause
    /// does not, because the cluster fails over and then carries on without the node.
    pub(super) const fn keeps_harming(self) -> bool {
        !matches!(self, FaultEffect::NodesDown | FaultEffect::Paused)
    }
}
