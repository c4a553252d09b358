//! The two lines with which a walkthrough ends: its verdict, and what to learn from it.

use crate::faults::{Change, FaultSpec};
use crate::lab::assessment::{AssessedFault, Assessment, FaultEffect};
use crate::lab::text::{fault_descriptions, findings};
use crate::lab::tour::Tour;
use crate::lab::walkthrough::{Assumption, Outcome, Verdict, Walkthrough};
use crate::oracles::display_names::for_property;
use crate::sim::{CorruptionSite, CrashDurability};

pub(crate) fn verdict(verdict: Verdict<'_>) -> String {
    // The papers' labels, such as `(AC1)`, are not introduced here.
    let title = for_property(verdict.guarantee).guarantee;
    let guarantee = title.split(" (").next().unwrap_or(title);
    let guarantee = if guarantee.starts_with("no ") {
        format!("\"{guarantee}\"")
    } else {
        guarantee.to_owned()
    };
    let is_lucky = verdict.caveat.is_some();
    match verdict.outcome {
        Outcome::Latent => format!("no effect so far: {guarantee} holds"),
        Outcome::Tolerated if is_lucky => format!("unharmed in this run: {guarantee} holds so far"),
        Outcome::Delayed | Outcome::Lagging(_) if is_lucky => {
            format!("delayed, but safe in this run: {guarantee} holds")
        }
        Outcome::Unblocked if is_lucky => {
            format!("writes have stopped, but {guarantee} holds in this run")
        }
        Outcome::Tolerated => format!("tolerated: {guarantee} holds"),
        Outcome::Delayed => format!("tolerated, with delays: {guarantee} holds"),
        Outcome::Lagging(node) => format!("serving, but {node} falls behind: {guarantee} holds"),
        Outcome::Recovered => format!("recovered, and safe: {guarantee} holds"),
        Outcome::Degraded => format!("degraded, but safe: {guarantee} holds"),
        Outcome::Stopped => format!("stopped, but safe: {guarantee} holds"),
        Outcome::Blocked => format!("stopped, but safe: {guarantee} holds, and keys stay locked"),
        Outcome::Unblocked => {
            format!("safe, and keys are unlocked: {guarantee} holds. New writes fail")
        }
        Outcome::Stalled => format!("stalled: {guarantee} does not hold for now"),
        Outcome::Resumed => format!("recovered: {guarantee} holds again"),
        Outcome::Detected => format!("detected: {guarantee} holds"),
        Outcome::Unnoticed => "not detected yet: no peer suspects the crashed node".to_owned(),
        Outcome::Mistaken => format!("a running node is suspected, but {guarantee} holds"),
        Outcome::Undetected { is_monitored: false } => {
            format!("undetected outage: {guarantee} covers only crashes")
        }
        Outcome::Undetected { is_monitored: true } => {
            "detected by the monitor, not by phi. Requests still fail".to_owned()
        }
        Outcome::Unsafe(_) => format!("unsafe: {guarantee} is violated"),
        Outcome::AlreadyUnsafe(_) => format!("unsafe earlier: {guarantee} was violated"),
    }
}

/// Returns the line beneath the verdict. What keeps the verdict from being misread comes first.
pub(crate) fn remark(
    run: &Assessment<'_>,
    walkthrough: &Walkthrough,
    verdict: Verdict<'_>,
) -> Option<String> {
    let tour = Tour::of(run.session)?;
    let fault = run.faults.iter().find(|fault| fault.fault.id == walkthrough.occasion.fault.id)?;
    let is_repair = walkthrough.occasion.is_repair;
    if fault.activated.is_none() && fault.healed.is_none() {
        return Some(awaited(run, fault));
    }
    let is_limit = walkthrough.experiment == Some(&tour.beyond);
    let line = match (verdict.outcome, verdict.caveat, walkthrough.experiment) {
        (Outcome::AlreadyUnsafe(_), ..) if is_repair => "healing a fault does not undo a violation",
        (Outcome::Unsafe(finding), ..) if !walkthrough.is_unsafe => {
            return Some(findings::headline(&run.session.evidence(finding)));
        }
        _ if fault.activated.is_none() => {
            return Some(format!("{} ended before it had any effect", fault.fault.id));
        }
        (_, Some(assumption), _) if !is_limit => caveat(assumption),
        (.., Some(experiment)) if tour.has_default_settings(run.session) => &experiment.principle,
        _ if is_repair && run.active_fault().is_some() => "another fault is still active",
        (Outcome::Recovered | Outcome::Resumed, ..) if is_repair => return None,
        _ if is_repair => "the fault is gone, but its errors are not",
        _ => distinction(run, fault),
    };
    Some(line.to_owned())
}

const fn caveat(assumption: Assumption) -> &'static str {
    match assumption {
        Assumption::NoLies => "this protocol guarantees nothing once a node lies",
        Assumption::FewLies => "nothing is guaranteed once a third of the nodes lie",
        Assumption::IntactData => "corruption that no check catches can make another run unsafe",
        Assumption::DurableDisks => "disks that lose what they stored can make another run unsafe",
        Assumption::Synchrony => "late or lost messages can make another run unsafe",
        Assumption::Refutation => "a live member that is not heard in time is declared dead",
        Assumption::Clocks => "with a wrong clock, an old write can win over a new one",
        Assumption::Coordinator => {
            "if the coordinator fails just after the votes, keys stay locked"
        }
        Assumption::Quorum => "without a quorum, no value can be chosen",
    }
}

/// Says what sets a fault's class apart. That is true of the class, whatever this run has done.
fn distinction(run: &Assessment<'_>, fault: &AssessedFault) -> &'static str {
    use FaultEffect as E;
    use FaultSpec as F;
    let has_quorum = run.cluster.voting.as_ref().is_some_and(|voting| voting.spare() > 0);
    match (fault.fault.spec.inner(), fault.effect) {
        _ if fault.is_gray() => "a gray node fails requests, yet looks healthy to a ping",
        (F::Correlated { .. }, _) if fault.targets.len() == 1 => {
            "one cause hits a whole failure domain, which here is one node"
        }
        (F::Correlated { .. }, _) => "one cause hits all the nodes that share it, at the same time",
        (F::Partition { .. }, _) if has_quorum => {
            "no node is broken, but only a side with a quorum may decide"
        }
        (F::Partition { .. }, _) => "no node is broken, but a partition looks like a crash",
        (F::Config { .. }, _) | (_, E::WrongSettings) => {
            "no hardware is broken: the fault came with a change"
        }
        (F::CrashRecovery { disk: CrashDurability::Wiped, .. }, _) => {
            "the node returns, but has forgotten all that it stored"
        }
        (F::CrashRecovery { .. }, _) => "the node returns with stale state, and has to catch up",
        (F::FullDisk { .. }, _) => "a node that cannot store a write must not acknowledge it",
        (F::Withhold { .. }, _) => "a Byzantine node can choose which peers hear from it",
        (_, E::NodesDown) => "after a crash-stop, the node never returns by itself",
        (_, E::Paused) => "a paused node looks crashed, but resumes with its old beliefs",
        (_, E::LostOutbound | E::LostInbound | E::LostBothWays | E::DroppedRequests) => {
            "if messages get lost, silence does not say what work was done"
        }
        (_, E::DelayedMessages | E::DelayedRequests) => {
            "a timeout cannot tell a slow node from a crashed one"
        }
        (_, E::WrongClock) => "a wrong clock harms only what relies on the time",
        (_, E::PendingWrites) => "a node that waits for its disk can still look alive",
        (_, E::UnsyncedWrites) => "a write that is not on disk is lost in the next crash",
        (_, E::StaleData | E::CorruptData) => "corrupt data looks valid until something checks it",
        (_, E::ConflictingMessages) => "a Byzantine node can tell its peers different things",
        (_, E::FalseMessages | E::ReplayedMessages) => {
            "a Byzantine node can send what a correct one never would"
        }
        (_, E::ExtraLoad) => "no node is broken, but retries can make an overload worse",
    }
}

/// Says what a fault that has not acted is waiting for.
fn awaited(run: &Assessment<'_>, fault: &AssessedFault) -> String {
    use FaultEffect as E;
    use FaultSpec as F;
    if fault.is_armed || fault.targets.is_empty() && fault.effect != E::ExtraLoad {
        return fault_descriptions::broke(run.session, &fault.fault);
    }
    let who = fault_descriptions::names(&fault.targets, 1);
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
        (F::EarlyAnswer { .. }, _) | (_, E::PendingWrites) => format!("{who} to write to disk"),
        (F::Config { change: Change::NoSync, .. }, _) | (_, E::UnsyncedWrites) => {
            format!("{who} to crash after a write")
        }
        (_, E::LostOutbound) => format!("a message from {who} that it can drop"),
        (_, E::LostInbound | E::LostBothWays | E::DelayedMessages | E::NodesDown | E::Paused) => {
            format!("{who} to receive a message")
        }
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
    format!("the fault waits for {event}")
}
