//! The line beneath a verdict.
//!
//! It is a warning if the verdict could be misread, such as "F1 is still active" beneath a verdict
//! on F2. Otherwise it is the lesson to draw from the fault.
//!
//! A *verdict* judges the latest fault or repair, as in "degraded, but safe". Its *walkthrough* is
//! the key events that led there. F1 and F2 are the ids of faults. A fault is *latent* until it has
//! an effect.

use crate::faults::{self, Change, Effect, FaultSpec};
use crate::lab::assessment::{AssessedFault, Assessment, FaultEffect};
use crate::lab::text::{fault_descriptions, findings};
use crate::narration::lab_experiments::ProtocolExperiments;
use crate::narration::walkthrough::{Assumption, Maxim, Outcome, Verdict, Walkthrough};
use crate::sim::{Address, CorruptionSite, FaultId, Instant, ProcessState};

/// Returns the line beneath a verdict, if there is anything to add.
///
/// `is_cleared` is whether a rerun has had the same failures without the walkthrough's fault.
pub(crate) fn remark(
    run: &Assessment<'_>,
    walkthrough: &Walkthrough,
    verdict: Verdict<'_>,
    is_cleared: bool,
) -> Option<String> {
    let experiments = ProtocolExperiments::of(run.session)?;
    let fault = run.fault()?;
    let id = fault.fault.id;
    let is_repair = walkthrough.occasion.is_repair;
    let other_fault = run.other_fault();

    // First, the outcomes that need a remark of their own.
    match verdict.outcome {
        Outcome::Latent(_) if fault.healed.is_none() => return why_latent(run, fault),
        Outcome::Latent(_) => return Some(format!("{id} ended before it had any effect")),
        Outcome::AlreadyUnsafe(_) if is_repair && other_fault.is_none() => {
            return Some("healing a fault does not undo a violation".to_owned());
        }
        _ if is_cleared => return Some(cleared(id)),
        // The key events do not lead to the violation, so say what it is.
        Outcome::Unsafe(finding) if !walkthrough.is_unsafe => {
            return Some(findings::headline(&run.session.evidence(finding)));
        }
        _ => {}
    }

    // Next, warn of a broken assumption. If another fault has broken it, name that fault.
    if let Some(assumption) = verdict.caveat {
        if other_fault.is_some() && !assumption.is_broken_by(run, fault) {
            let mut unhealed = run.faults.iter().filter(|other| other.healed.is_none());
            let other = unhealed.rfind(|other| assumption.is_broken_by(run, other))?;
            return Some(format!("{} is still active, and breaks an assumption", other.fault.id));
        }
        // The experiment beyond the failure model has a lesson of its own, so it needs no warning.
        if walkthrough.lab_experiment != Some(&experiments.beyond) {
            return Some(caveat(assumption).to_owned());
        }
    }

    // Name another active fault after a repair, or if it may be behind harm that the key events do
    // not explain.
    let is_harmed = !verdict.outcome.is_calm() || run.failure().is_some();
    let is_explained = walkthrough.is_unsafe || walkthrough.lab_experiment.is_some();
    if let Some(other) = other_fault
        && (is_repair || (is_harmed && !is_explained))
    {
        return Some(format!("{} is still active", other.fault.id));
    }

    if !is_repair {
        return lesson(run, walkthrough, verdict);
    }
    if verdict.outcome.is_calm() {
        return None;
    }
    Some("the fault is gone, but the harm is not".to_owned())
}

/// Says that a rerun has cleared a fault of blame.
pub(crate) fn cleared(fault: FaultId) -> String {
    format!("the failures also occur without {fault}")
}

/// Says what a fault has shown: a crash loop, or else the experiment's principle, which holds only
/// with the default settings, or else the lesson of the fault's class.
fn lesson(run: &Assessment<'_>, walkthrough: &Walkthrough, verdict: Verdict<'_>) -> Option<String> {
    let fault = run.fault()?;
    if let Some(crashes) = crash_loop(run, fault) {
        return Some(crashes);
    }
    if let Some(lab_experiment) = walkthrough.lab_experiment
        && ProtocolExperiments::offered(run.session)
            .is_some_and(|experiments| experiments.has_default_settings(run.session))
    {
        return Some(lab_experiment.principle.clone());
    }
    if let Some(class_maxim) = Maxim::of(faults::class(&fault.fault.spec))
        && class_maxim.is_shown_by(&walkthrough.events)
    {
        return Some(maxim(class_maxim).to_owned());
    }
    let has_recovered_despite_fault =
        verdict.outcome == Outcome::Recovered && fault.healed.is_none();
    has_recovered_despite_fault.then(|| format!("{} is still active", fault.fault.id))
}

/// Names a node of the fault that has crashed again and again.
fn crash_loop(run: &Assessment<'_>, fault: &AssessedFault) -> Option<String> {
    if fault.effect != FaultEffect::NodesDown || fault.healed.is_some() {
        return None;
    }
    let node = fault.targets.iter().find(|node| crashes_since(run, **node, fault.onset) > 1)?;
    Some(format!("{node} is in a crash loop: it restarts, and crashes again"))
}

fn crashes_since(run: &Assessment<'_>, node: Address, start: Instant) -> usize {
    run.session
        .process_changes()
        .filter(|change| {
            change.at >= start && change.node == node && change.state == ProcessState::Down
        })
        .count()
}

/// Returns the one-line lesson of a failure class.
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

/// Returns the warning for a run that has broken an assumption, but has come to no harm.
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

/// Says why a fault has had no effect yet.
fn why_latent(run: &Assessment<'_>, fault: &AssessedFault) -> Option<String> {
    let lacks_target = fault.targets.is_empty() && fault.effect != FaultEffect::ExtraLoad;
    if fault.is_armed || lacks_target {
        return Some(fault_descriptions::broke(run.session, &fault.fault));
    }

    let target = fault_descriptions::names(&fault.targets, 1);
    // The Byzantine general has had an order to alter, but signatures have prevented that.
    let is_signed = run.session.scene().switches.contains(&("signatures", true));
    if is_signed
        && fault.effect == FaultEffect::FalseMessages
        && run.session.has_touched(fault.fault.id)
    {
        return Some(format!("{target} cannot alter an order that others have signed"));
    }
    Some(format!("the fault waits for {}", activating_event(fault, &target)?))
}

/// Describes the event that would activate a latent fault, so that it can follow "waits for".
fn activating_event(fault: &AssessedFault, target: &str) -> Option<String> {
    use FaultEffect as E;
    use FaultSpec as F;
    let event = match (fault.fault.spec.inner(), fault.effect) {
        (F::Leak { .. }, _) => format!("a request once {target} is short of memory"),
        (F::FlipBit { place: CorruptionSite::Disk, .. }, _) => {
            format!("{target} to read the value, as at a restart")
        }
        (F::FlipBit { place: CorruptionSite::Memory, .. }, _) => {
            format!("{target} to use the damaged value")
        }
        (F::GrayContent { .. }, _) => format!("a read at {target} that it can falsify"),
        _ if fault.is_partition() => "a message from one side to the other".to_owned(),
        (F::ChannelOmission { .. } | F::SlowLink { .. }, _) => {
            "a message on the faulty link".to_owned()
        }
        (F::EarlyAnswer { .. } | F::FullDisk { .. }, _) | (_, E::PendingWrites) => {
            format!("{target} to write to disk")
        }
        (F::Config { change: Change::NoSync, .. }, _) | (_, E::UnsyncedWrites) => {
            format!("{target} to crash after a write")
        }
        (_, E::LostOutbound) => format!("a message from {target} that it can drop"),
        (F::Correlated { effect: Effect::Poison, .. } | F::Config { .. }, E::NodesDown)
        | (_, E::LostInbound | E::LostBothWays | E::DelayedMessages) => {
            format!("{target} to receive a message")
        }
        (_, E::NodesDown | E::Paused) => return None,
        (_, E::WrongClock) => format!("{target} to rely on the clock"),
        (_, E::DroppedRequests | E::DelayedRequests | E::StaleData) => {
            format!("a client's request to {target}")
        }
        (_, E::CorruptData | E::ConflictingMessages | E::FalseMessages) => {
            format!("a message from {target} that it can alter")
        }
        (_, E::ReplayedMessages) => format!("a message from {target} that it can repeat"),
        (_, E::ExtraLoad) => "the clients' next request".to_owned(),
        (_, E::WrongSettings) => format!("{target} to use the changed setting"),
    };
    Some(event)
}
