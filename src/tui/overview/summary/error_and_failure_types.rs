//! The error and the failure that the overview reports, as typed data.
//!
//! The headline and the fault → error → failure chain are both derived from one [`Diagnosis`], so
//! they cannot disagree. A diagnosis with a failure always has an error.

use super::service_levels::Levels;
use super::{RunSummary, ShownFault};
use crate::faults::{Change, Cut, Effect, FaultSpec};
use crate::lab::FaultStatus;
use crate::lab::service_levels::{Indicator, Recovery};
use crate::lab::session::request_log::Counts;
use crate::oracles::display_names::FailureClass;
use crate::oracles::{Finding, Severity, display_names};
use crate::sim::{Address, Content, Instant, ProcessState, Span};
use crate::tui::overview::summary;

/// Minimum number of messages in a node's queue at which the node counts as backlogged.
pub(crate) const BACKLOG_MIN: usize = 8;

/// A failure that is visible to clients.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Failure<'a> {
    /// A guarantee other than availability or latency was violated.
    Violation(&'a Finding),
    TimedOut,
    /// Requests took, or are taking, longer than the SLO allows.
    Slow,
    /// Requests to a service graph are stuck, slower than before the fault, or get partial
    /// responses.
    Degraded(FailureClass),
    /// A service graph misses an objective of its SLO.
    MissedSlo(FailureClass),
}

impl Failure<'_> {
    pub(crate) fn class(self) -> FailureClass {
        match self {
            Failure::Violation(finding) => {
                display_names::for_property(finding.property).class.unwrap_or(FailureClass::Value)
            }
            Failure::TimedOut => FailureClass::Omission,
            Failure::Slow => FailureClass::Timing,
            Failure::Degraded(class) | Failure::MissedSlo(class) => class,
        }
    }
}

/// The incorrect internal state that a fault causes, and that may lead to a client-visible failure.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Error<'a> {
    /// An error that an oracle detected. `until` is the time at which it ended, if it has.
    Detected { finding: &'a Finding, until: Option<Instant> },
    /// A node has a long queue.
    Backlog { node: Address, queued: usize },
    /// The immediate effect of the fault, such as lost messages.
    Direct(FaultEffect),
    /// The newest fault has had no effect yet, so an earlier fault must have caused the error.
    FromEarlierFault,
    /// Requests were late or lost although no injected fault has taken effect.
    Background,
}

/// What an activated fault does to the system's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FaultEffect {
    NodesDown,
    Paused,
    LostOutbound,
    LostInbound,
    LostBothWays,
    DelayedMessages,
    WrongClock,
    PendingWrites,
    UnsyncedWrites,
    DroppedRequests,
    DelayedRequests,
    StaleData,
    CorruptData,
    FalseMessages,
    ExtraLoad,
    WrongSettings,
}

/// Returns whether a fault can destroy or falsify state, rather than only lose or delay messages.
pub(super) fn corrupts_state(spec: &FaultSpec) -> bool {
    use FaultEffect as S;
    match spec {
        FaultSpec::CrashRecovery { disk, .. } => *disk == crate::sim::CrashDurability::Wiped,
        FaultSpec::After { fault, .. } => corrupts_state(fault),
        _ => matches!(
            FaultEffect::from_fault(spec),
            S::UnsyncedWrites | S::StaleData | S::CorruptData | S::FalseMessages
        ),
    }
}

impl FaultEffect {
    pub(crate) fn from_fault(spec: &FaultSpec) -> FaultEffect {
        use FaultSpec as F;
        match spec {
            F::CrashStop { .. } | F::CrashRecovery { .. } | F::Kill { .. } => {
                FaultEffect::NodesDown
            }
            F::Config { change: Change::BadVersion, .. } => FaultEffect::NodesDown,
            F::Pause { .. } => FaultEffect::Paused,
            F::SendOmission { .. } | F::ChannelOmission { .. } | F::Withhold { .. } => {
                FaultEffect::LostOutbound
            }
            F::ReceiveOmission { .. } => FaultEffect::LostInbound,
            F::Partition { kind: Cut::CannotSend, .. } => FaultEffect::LostOutbound,
            F::Partition { kind: Cut::CannotReceive, .. } => FaultEffect::LostInbound,
            F::Partition { .. } => FaultEffect::LostBothWays,
            F::Slow { .. } | F::SlowLink { .. } => FaultEffect::DelayedMessages,
            F::ClockStep { .. } | F::ClockDrift { .. } => FaultEffect::WrongClock,
            F::SlowDisk { .. } | F::FrozenDisk { .. } | F::FullDisk { .. } => {
                FaultEffect::PendingWrites
            }
            F::ForgetfulDisk { .. } | F::EarlyAnswer { .. } => FaultEffect::UnsyncedWrites,
            F::Gray { delay: None, .. } | F::GrayLink { .. } | F::Errors { .. } => {
                FaultEffect::DroppedRequests
            }
            F::Gray { .. } | F::Leak { .. } => FaultEffect::DelayedRequests,
            F::GrayContent { content: Content::Stale, .. } => FaultEffect::StaleData,
            F::GrayContent { .. } | F::FlipBit { .. } | F::WrongCore { .. } => {
                FaultEffect::CorruptData
            }
            F::Equivocate { .. } | F::Lie { .. } | F::Replay { .. } => FaultEffect::FalseMessages,
            F::Correlated { effect: Effect::PowerLoss | Effect::Poison, .. } => {
                FaultEffect::NodesDown
            }
            F::Correlated { effect: Effect::CutOff, .. } => FaultEffect::LostBothWays,
            F::Correlated { effect: Effect::Slow(_), .. } => FaultEffect::DelayedMessages,
            F::Surge { .. } | F::Burst { .. } => FaultEffect::ExtraLoad,
            F::Config { .. } | F::OwnSetting { .. } | F::SoftwareBug { .. } => {
                FaultEffect::WrongSettings
            }
            F::After { fault, .. } => FaultEffect::from_fault(fault),
        }
    }
}

/// The error, the client-visible failure and the request counts of a run since its newest fault.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Diagnosis<'a> {
    pub error: Option<Error<'a>>,
    pub failure: Option<Failure<'a>>,
    /// Counts, by outcome, of the requests that finished since [`RunSummary::since`].
    pub counts: Counts,
    /// Number of open requests that have already waited longer than the SLO allows.
    pub overdue: usize,
    pub slo: Option<Span>,
}

impl<'a> Diagnosis<'a> {
    pub(crate) fn from_summary(summary: &RunSummary<'a>) -> Diagnosis<'a> {
        let session = summary.moment.session;
        let slo = session.requests().slo();
        let counts = session.requests().counts(summary.since(), session.next_record());
        let open = session.panel().truth().history().open();
        let overdue = open.filter(|open| slo.is_some_and(|slo| summary.ago(open.called_at) > slo));
        let overdue = overdue.count();
        let failure = match summary.broken {
            Some(finding) => Some(Failure::Violation(finding)),
            None if counts.failed > 0 => Some(Failure::TimedOut),
            None if counts.slow > 0 || overdue > 0 => Some(Failure::Slow),
            None => summary
                .levels
                .as_ref()
                .and_then(|it| service_level_failure(it, summary.calls.promised)),
        };
        let error = select_error(summary).or_else(|| failure.map(|_| earlier_error(summary)));
        Diagnosis { error, failure, counts, overdue, slo }
    }

    /// Returns the violated guarantee in this diagnosis: a client-visible one if there is one, or
    /// else an internal safety violation.
    pub(crate) fn violation(&self) -> Option<&'a Finding> {
        match (self.failure, self.error) {
            (Some(Failure::Violation(finding)), _) => Some(finding),
            (_, Some(Error::Detected { finding, .. })) if self.is_unsafe() => Some(finding),
            _ => None,
        }
    }

    /// Returns whether a safety invariant was violated, whether or not a client has seen it.
    pub(crate) fn is_unsafe(&self) -> bool {
        matches!(self.error, Some(Error::Detected { finding, .. })
            if finding.grade == Severity::Breach)
    }
}

/// Detects a failure that shows only in a service graph's service levels: degraded responses or a
/// missed SLO. Slower responses count as degraded only if their p99 latency exceeds `on_time`.
fn service_level_failure<'a>(levels: &Levels, on_time: Span) -> Option<Failure<'a>> {
    let all = levels.measured.overall();
    // If the run has several faults, ignore degradation that has already ended. An older fault may
    // have caused it, and the overview reports only on the newest.
    let was_degraded = levels.measured.faults.len() == 1 && all.recovery > Recovery::Unaffected;
    let is_harmed = [all.during, all.after]
        .iter()
        .any(|it| it.overdue + it.partial > 0 || it.p99 > Some(on_time));
    if is_harmed && (levels.is_degraded() || was_degraded) {
        let is_partial = all.during.partial > 0 && all.during.overdue == 0;
        let class = if is_partial { FailureClass::Value } else { FailureClass::Timing };
        return Some(Failure::Degraded(class));
    }
    Some(Failure::MissedSlo(match levels.first_missed_slo()?.indicator {
        Indicator::Success => FailureClass::Omission,
        Indicator::Complete => FailureClass::Value,
        Indicator::P50 | Indicator::P99 | Indicator::Recovery => FailureClass::Timing,
    }))
}

/// Picks the error that best explains what clients see, or may be about to see.
fn select_error<'a>(summary: &RunSummary<'a>) -> Option<Error<'a>> {
    let found = summary.error.map(|(finding, until)| Error::Detected { finding, until });
    let is_serious = summary.error.is_some_and(|(finding, _)| summary::is_serious(finding));
    let is_current = summary.error.is_some_and(|(_, until)| until.is_none());
    let fault = summary.fault.as_ref().filter(|fault| has_acted(summary, fault));
    let symptom = fault.map(|fault| FaultEffect::from_fault(&fault.fault.spec));
    // `continues` is true if the fault is still doing harm: it is unhealed, and is not a crash or a
    // pause. Its current effect is then reported instead of an error that has already ended.
    let continues = fault.is_some_and(|fault| fault.stage != FaultStatus::Healed)
        && !matches!(symptom, Some(FaultEffect::NodesDown | FaultEffect::Paused));
    let is_breach = summary.error.is_some_and(|(finding, _)| finding.grade == Severity::Breach);
    if symptom == Some(FaultEffect::ExtraLoad)
        && !is_breach
        && let Some(backlog) = backlog(summary)
    {
        return Some(backlog);
    }
    if is_serious && (is_current || !continues) {
        return found;
    }
    backlog(summary).or(symptom.map(Error::Direct)).or(found)
}

fn has_acted(summary: &RunSummary<'_>, fault: &ShownFault<'_>) -> bool {
    let session = summary.moment.session;
    session.activation_of(fault.fault.id).is_some_and(|record| record < session.next_record())
}

pub(crate) fn backlog<'a>(summary: &RunSummary<'_>) -> Option<Error<'a>> {
    let running = summary.moment.scene.nodes.iter().filter(|node| node.life == ProcessState::Up);
    let node = running.max_by_key(|node| node.inbox).filter(|node| node.inbox >= BACKLOG_MIN)?;
    Some(Error::Backlog { node: node.address, queued: node.inbox })
}

/// Returns the error to report for a failure that the newest fault cannot explain. This is
/// `Error::FromEarlierFault` if any fault has taken effect, and `Error::Background` otherwise.
fn earlier_error<'a>(summary: &RunSummary<'_>) -> Error<'a> {
    let acted = summary.moment.faults.iter().any(|(_, stage)| *stage != FaultStatus::Dormant);
    if acted { Error::FromEarlierFault } else { Error::Background }
}
