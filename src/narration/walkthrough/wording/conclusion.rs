//! The line beneath a verdict: what keeps it from being misread, or else what to learn from it.

use crate::faults::{self, Change, Effect, FaultSpec};
use crate::lab::assessment::{AssessedFault, Assessment, FaultEffect};
use crate::lab::text::{fault_descriptions, findings};
use crate::narration::lab_experiments::Tour;
use crate::narration::walkthrough::{Assumption, Maxim, Outcome, Verdict, Walkthrough};
use crate::sim::{CorruptionSite, FaultId, ProcessState};

/// `is_cleared` is whether a rerun has had the same failures without the walkthrough's fault.
pub(crate) fn remark(
    run: &Assessment<'_>,
    walkthrough: &Walkthrough,
    verdict: Verdict<'_>,
    is_cleared: bool,
) -> Option<String> {
    let tour = Tour::of(run.session)?;
    let fault = run.fault()?;
    let id = fault.fault.id;
    let is_repair = walkthrough.occasion.is_repair;
    let is_limit = walkthrough.lab_experiment == Some(&tour.beyond);
    let is_harmed = !verdict.outcome.is_calm() || run.failure().is_some();
    let is_explained = walkthrough.is_unsafe || walkthrough.lab_experiment.is_some();
    let line = match (verdict.outcome, verdict.caveat, run.other_fault()) {
        (Outcome::Latent(_), ..) if fault.healed.is_none() => return awaited(run, fault),
        (Outcome::Latent(_), ..) => return Some(format!("{id} ended before it had any effect")),
        (Outcome::AlreadyUnsafe(_), _, None) if is_repair => {
            "healing a fault does not undo a violation"
        }
        _ if is_cleared => return Some(cleared(id)),
        (Outcome::Unsafe(finding), ..) if !walkthrough.is_unsafe => {
            return Some(findings::headline(&run.session.evidence(finding)));
        }
        (_, Some(assumption), Some(_)) if !assumption.is_broken_by(run, fault) => {
            let mut active = run.faults.iter().filter(|other| other.healed.is_none());
            let other = active.rfind(|other| assumption.is_broken_by(run, other))?;
            return Some(format!("{} is still active, and breaks an assumption", other.fault.id));
        }
        (_, Some(assumption), _) if !is_limit => caveat(assumption),
        (.., Some(other)) if is_repair || is_harmed && !is_explained => {
            return Some(format!("{} is still active", other.fault.id));
        }
        _ if is_repair && verdict.outcome.is_calm() => return None,
        _ if is_repair => "the fault is gone, but the harm is not",
        _ => return lesson(run, walkthrough, verdict),
    };
    Some(line.to_owned())
}

pub(crate) fn cleared(fault: FaultId) -> String {
    format!("the failures also occur without {fault}")
}

/// Says what a fault has shown.
fn lesson(run: &Assessment<'_>, walkthrough: &Walkthrough, verdict: Verdict<'_>) -> Option<String> {
    let fault = run.fault()?;
    if let Some(crashes) = crash_loop(run, fault) {
        return Some(crashes);
    }
    if let Some(lab_experiment) = walkthrough.lab_experiment
        && Tour::offered(run.session).is_some_and(|tour| tour.has_default_settings(run.session))
    {
        return Some(lab_experiment.principle.clone());
    }
    if let Some(own) = Maxim::of(faults::class(&fault.fault.spec))
        && own.is_shown_by(&walkthrough.events)
    {
        return Some(maxim(own).to_owned());
    }
    let is_outlived = verdict.outcome == Outcome::Recovered && fault.healed.is_none();
    is_outlived.then(|| format!("{} is still active", fault.fault.id))
}

/// Names a node of the fault that has crashed again and again.
fn crash_loop(run: &Assessment<'_>, fault: &AssessedFault) -> Option<String> {
    if fault.effect != FaultEffect::NodesDown || fault.healed.is_some() {
        return None;
    }
    let node = fault.targets.iter().find(|node| {
        let crashes = run.session.process_changes().filter(|(at, who, state)| {
            *at >= fault.onset && who == *node && *state == ProcessState::Down
        });
        crashes.count() > 1
    })?;
    Some(format!("{node} is in a crash loop: it restarts, and crashes again"))
}

pub(crate) const fn maxim(maxim: Maxim) -> &'static str {
    match maxim {
        Maxim::StaleReturn => "a node that returns with stale state has to catch up",
        Maxim::Silence => "if messages get lost, silence does not say what work was done",
        Maxim::SlowOrCrashed => "a timeout cannot tell a slow node from a crashed one",
        Maxim::LooksHealthy => "a gray node serves clients badly, yet looks healthy to a ping",
        Maxim::Equivocation => "a Byzantine node can tell its peers different things",
        Maxim::LooksValid => "corrupt data looks valid until something checks it",
        Maxim::CommonCause => "one cause hits all the nodes that share it, at the same time",
        Maxim::QuorumSide => "no node is broken, but only a side with a quorum may decide",
        Maxim::Retries => "no node is broken, but retries add to an overload",
    }
}

const fn caveat(assumption: Assumption) -> &'static str {
    match assumption {
        Assumption::NoLies => "this protocol guarantees nothing once a node lies",
        Assumption::FewLies => "nothing is guaranteed once a third of the nodes lie",
        Assumption::IntactData => "corruption that no check catches can make another run unsafe",
        Assumption::DurableDisks => "disks that lose what they stored can make another run unsafe",
        Assumption::Synchrony => "late or lost messages can make another run unsafe",
        Assumption::Refutation => "in another run, a live member may not be heard in time",
        Assumption::Clocks => "with a wrong clock, an old write can win over a new one",
        Assumption::Coordinator => {
            "if the coordinator fails just after the votes, keys stay locked"
        }
        Assumption::Quorum => "without a quorum, no value can be chosen",
    }
}

/// Says what a fault that has not acted is waiting for.
fn awaited(run: &Assessment<'_>, fault: &AssessedFault) -> Option<String> {
    use FaultEffect as E;
    use FaultSpec as F;
    if fault.is_armed || fault.targets.is_empty() && fault.effect != E::ExtraLoad {
        return Some(fault_descriptions::broke(run.session, &fault.fault));
    }
    let who = fault_descriptions::names(&fault.targets, 1);
    let is_signed = run.session.scene().switches.contains(&("signatures", true));
    if is_signed && fault.effect == E::FalseMessages && run.session.has_touched(fault.fault.id) {
        return Some(format!("{who} cannot alter an order that others have signed"));
    }
    let event = match (fault.fault.spec.inner(), fault.effect) {
        (F::Leak { .. }, _) => format!("a request once {who} is short of memory"),
        (F::FlipBit { place: CorruptionSite::Disk, .. }, _) => {
            format!("{who} to read the value, as at a restart")
        }
        (F::FlipBit { place: CorruptionSite::Memory, .. }, _) => {
            format!("{who} to use the damaged value")
        }
        (F::GrayContent { .. }, _) => format!("a read at {who} that it can falsify"),
        _ if fault.is_partition() => "a message from one side to the other".to_owned(),
        (F::ChannelOmission { .. } | F::SlowLink { .. }, _) => {
            "a message on the faulty link".to_owned()
        }
        (F::EarlyAnswer { .. } | F::FullDisk { .. }, _) | (_, E::PendingWrites) => {
            format!("{who} to write to disk")
        }
        (F::Config { change: Change::NoSync, .. }, _) | (_, E::UnsyncedWrites) => {
            format!("{who} to crash after a write")
        }
        (_, E::LostOutbound) => format!("a message from {who} that it can drop"),
        (F::Correlated { effect: Effect::Poison, .. } | F::Config { .. }, E::NodesDown)
        | (_, E::LostInbound | E::LostBothWays | E::DelayedMessages) => {
            format!("{who} to receive a message")
        }
        (_, E::NodesDown | E::Paused) => return None,
        (_, E::WrongClock) => format!("{who} to rely on the clock"),
        (_, E::DroppedRequests | E::DelayedRequests | E::StaleData) => {
            format!("a client's request to {who}")
        }
        (_, E::CorruptData | E::ConflictingMessages | E::FalseMessages) => {
            format!("a message from {who} that it can alter")
        }
        (_, E::ReplayedMessages) => format!("a message from {who} that it can repeat"),
        (_, E::ExtraLoad) => "the clients' next request".to_owned(),
        (_, E::WrongSettings) => format!("{who} to use the changed setting"),
    };
    Some(format!("the fault waits for {event}"))
}
