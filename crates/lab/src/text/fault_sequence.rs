//! Describes several faults in one sentence, with their order and durations: "n1 crashes,
//! restarting 2 s later (F1), then n2 pauses (F2)".
//!
//! A *scripted* fault carries one line of a script, such as the loss of one message. It has its own
//! wording, and no duration is given for it.

use faultlab_protocols::faults::classes::crash_recovery::CRASH_RECOVERY;
use faultlab_protocols::faults::classes::crash_stop::CRASH_STOP;
use faultlab_protocols::faults::{self, Effect, FaultSpec};
use faultlab_protocols::oracles::client_harm::Period;
use faultlab_protocols::oracles::finding::format_rounded;
use faultlab_sim::{CrashDurability, FaultId, Instant, Span};

use super::fault_descriptions::{describe_effect, is_sudden, lasts, names};
use crate::Names;
use crate::session::Session;
use crate::session::command::Fault;

/// The most faults that the sentence describes.
const FAULTS_MAX: usize = 3;
/// The most nodes that are listed by name. More are counted.
const NAMES_MAX: usize = 5;

/// A sentence about several faults.
pub struct FaultSequence {
    /// When the first of the faults began.
    pub start: Instant,
    pub text: String,
}

/// Describes some faults in one sentence, in the order in which they took effect. Says how long
/// each lasted, if it ended before the failure did, at `failure_end`.
pub fn sequence(session: &Session, ids: &[FaultId], failure_end: Instant) -> Option<FaultSequence> {
    let all_faults = session.faults().into_iter().map(|(fault, _)| fault);
    let mut faults: Vec<Fault> = all_faults.filter(|fault| ids.contains(&fault.id)).collect();
    faults.sort_by_key(|fault| (start_time(session, fault), fault.id));
    let first_start = start_time(session, faults.first()?);

    let mut text = String::new();
    let mut previous_start = None;
    for fault in faults.iter().take(FAULTS_MAX) {
        let start = start_time(session, fault);
        let conjunction = match previous_start {
            None => "",
            Some(previous) if previous == start => ", and ",
            Some(_) => ", then ",
        };
        let effect = present_effect(session, fault);
        let duration = describe_duration(session, fault, failure_end).unwrap_or_default();
        text = format!("{text}{conjunction}{effect}{duration} ({})", fault.id);
        previous_start = Some(start);
    }
    if faults.len() > FAULTS_MAX {
        text.push_str(", and more faults follow");
    }
    Some(FaultSequence { start: first_start, text })
}

/// Returns when a fault began. One that waits for a trigger begins when it first has an effect.
pub fn start_time(session: &Session, fault: &Fault) -> Instant {
    if matches!(fault.spec, FaultSpec::After { .. })
        && let Some(activation) = session.activation_of(fault.id)
        && let Some(record) = session.record(activation)
    {
        return record.at;
    }
    fault.at
}

/// Returns when a fault was applied and when it ended, if it has ended. A burst ends at once.
pub fn period(session: &Session, fault: &Fault) -> Option<Period> {
    let history = session.fault_history(fault.id);
    let start = history.applied?.at;
    let duration = match fault.spec.inner() {
        FaultSpec::Burst { .. } => Some(Span::ZERO),
        FaultSpec::Kill { down, .. } => lasts(&fault.spec).or(*down),
        // The effect of these faults is permanent, even if they are healed.
        FaultSpec::ClockStep { .. } | FaultSpec::FlipBit { .. } if is_sudden(&fault.spec) => {
            return None;
        }
        _ => lasts(&fault.spec),
    };

    // The fault ends when it expires or is healed, whichever comes first.
    let expires_at = duration.map(|duration| start + duration);
    let healed_at = history.healed.map(|healed| healed.at);
    let end = [expires_at, healed_at].into_iter().flatten().min()?;
    (end <= session.clock()).then_some(Period { start, end })
}

/// The titles of a fault's failure class and variant.
pub struct FaultTitles {
    pub class: &'static str,
    pub variant: &'static str,
}

/// Names a fault by what it did in the run. A crash-stop that was healed, by a script's `restart`
/// or otherwise, was a crash-recovery.
pub fn observed_titles(session: &Session, fault: &Fault) -> FaultTitles {
    let class = faults::class(&fault.spec).title();
    let variant = fault.spec.title();
    if class != CRASH_STOP.title() || period(session, fault).is_none() {
        return FaultTitles { class, variant };
    }
    let recovery = CRASH_RECOVERY.title();
    FaultTitles { class: recovery, variant: if variant == class { recovery } else { variant } }
}

/// Describes what a fault does in the present tense: `n1 crashes`. Falls back on the standard
/// description for the faults that need no other wording.
fn present_effect(session: &Session, fault: &Fault) -> String {
    use FaultSpec as F;
    let targets = session.targets_of(fault.id).unwrap_or_default();
    let is_scripted = fault.spec.script_step().is_some();
    if is_scripted || targets.is_empty() {
        return describe_effect(session, fault);
    }

    // If the targets can be named as one service, use that name, which is singular.
    let service = Names::of(session.scenario()).service_of(targets);
    let is_singular = targets.len() == 1 || service.is_some();
    let subject = service.unwrap_or_else(|| names(targets, NAMES_MAX));
    let clause = |singular: &str, plural: &str| {
        format!("{subject} {}", if is_singular { singular } else { plural })
    };

    match fault.spec.inner() {
        F::CrashStop { .. } | F::CrashRecovery { disk: CrashDurability::Durable, .. } => {
            clause("crashes", "crash")
        }
        F::CrashRecovery { disk: CrashDurability::UnsyncedLost, .. } => {
            clause("loses power", "lose power")
        }
        // The remaining crashes wipe the disk. With no downtime, mention only the disk.
        F::CrashRecovery { down: Span::ZERO, .. } => clause("loses its disk", "lose their disks"),
        F::CrashRecovery { .. } => {
            clause("crashes and loses its disk", "crash and lose their disks")
        }
        F::Kill { .. } => clause("exits and refuses connections", "exit and refuse connections"),
        F::Pause { .. } => clause("pauses", "pause"),
        F::ClockStep { by, .. } => {
            let offset = by.to_string();
            let direction = if offset.starts_with('-') { "back" } else { "ahead" };
            let distance = offset.trim_start_matches(['-', '+']);
            format!("the clock on {subject} jumps {direction} by {distance}")
        }
        F::FrozenDisk { .. } => format!("the disk on {subject} stalls"),
        F::FlipBit { place, .. } if is_sudden(&fault.spec) => {
            format!("a bit flips {} {subject}", place.phrase())
        }
        // The description ends with the bare rate: "the link from n1 to n2 drops 50%".
        F::ChannelOmission { .. } => format!("{} of the messages", describe_effect(session, fault)),
        F::Burst { .. } => "a burst of requests arrives".to_owned(),
        F::Correlated { domain, effect: Effect::PowerLoss, .. } => {
            format!("the {} of {subject} loses power", domain.name())
        }
        _ => describe_effect(session, fault),
    }
}

/// Returns the words that add a fault's duration to its description, if it had ended by `limit`.
fn describe_duration(session: &Session, fault: &Fault, limit: Instant) -> Option<String> {
    use FaultSpec as F;
    let Period { start, end } = period(session, fault)?;
    let is_scripted = fault.spec.script_step().is_some();
    if is_scripted || end <= start || end > limit {
        return None;
    }

    let duration = format_rounded(end.since(start));
    Some(match fault.spec.inner() {
        F::CrashStop { .. } | F::CrashRecovery { .. } | F::Kill { .. } => {
            format!(", restarting {duration} later")
        }
        _ => format!(" for {duration}"),
    })
}
