//! One-line descriptions of faults for logs, charts and reports, and accessors for their class and
//! targets.
//!
//! The description is the `Display` form of a `FaultSpec`, such as `crash n2 for 2s, disk wiped`. A
//! *class* is a family of faults, such as omission, and a *variant* is one kind within it, such as
//! send omission.

use std::fmt;

use faultlab_sim::script::{Interception, Sentence};
use faultlab_sim::{Content, CorruptionSite, CrashDurability, LieKind, Span, TriggerEvent};

use super::FAULTS;
use super::classes::{
    byzantine, configuration, correlated, crash_recovery, crash_stop, gray, omission, overload,
    partition, service_variants, silent_corruption, software_bug, timing,
};
use super::spec::{Cut, FaultSpec};
use super::taxonomy_types::{Class, Variant};
use crate::faults::target::Target;

/// Returns the class that a fault belongs to.
pub fn class(spec: &FaultSpec) -> &'static Class {
    let name = variant(spec).name;
    // Search the classes, including software bugs, which `FAULTS` omits. The variants that apply
    // only to services are in a separate table.
    for class in FAULTS.into_iter().chain([&software_bug::SOFTWARE_BUG]) {
        if class.variants.iter().any(|variant| variant.name == name) {
            return class;
        }
    }
    let (class, _) = service_variants::FOR_SERVICES
        .iter()
        .find(|(_, variant)| variant.name == name)
        .expect("every variant is listed by its class, as a test demands");
    class
}

/// Returns the catalogue variant of a fault.
pub fn variant(spec: &FaultSpec) -> &'static Variant {
    match spec {
        FaultSpec::CrashStop { .. } => &crash_stop::HALTING,
        FaultSpec::CrashRecovery { disk: CrashDurability::Durable, .. } => {
            &crash_recovery::DISK_KEPT
        }
        FaultSpec::CrashRecovery { disk: CrashDurability::UnsyncedLost, .. } => {
            &crash_recovery::UNSYNCED_LOST
        }
        FaultSpec::CrashRecovery { disk: CrashDurability::Wiped, .. } => &crash_recovery::WIPED,
        FaultSpec::Kill { down: None, .. } => &service_variants::KILLED,
        FaultSpec::Kill { .. } => &service_variants::RESTARTED,
        FaultSpec::Errors { .. } => &service_variants::ERRORS,
        FaultSpec::ForgetfulDisk { .. } => &crash_recovery::FORGETFUL,
        FaultSpec::SendOmission { .. } => &omission::SEND,
        FaultSpec::ReceiveOmission { .. } => &omission::RECEIVE,
        FaultSpec::ChannelOmission { .. } => &omission::CHANNEL,
        FaultSpec::Slow { .. } => &timing::SLOW,
        FaultSpec::Pause { .. } => &timing::PAUSED,
        FaultSpec::ClockStep { .. } => &timing::STEPPED,
        FaultSpec::ClockDrift { .. } => &timing::DRIFTING,
        FaultSpec::SlowLink { .. } => &timing::SLOW_LINK,
        FaultSpec::EarlyAnswer { .. } => &timing::EARLY,
        FaultSpec::SlowDisk { .. } => &timing::SLOW_DISK,
        FaultSpec::FrozenDisk { .. } => &timing::FROZEN_DISK,
        FaultSpec::FullDisk { .. } => &crash_recovery::FULL_DISK,
        FaultSpec::Gray { .. } => &gray::NODE,
        FaultSpec::Leak { .. } => &gray::LEAK,
        FaultSpec::GrayLink { .. } => &gray::LINK,
        FaultSpec::GrayContent { content: Content::Stale, .. } => &gray::STALE,
        FaultSpec::GrayContent { content: Content::Wrong, .. } => &gray::WRONG,
        FaultSpec::Equivocate { .. } => &byzantine::EQUIVOCATE,
        FaultSpec::Lie { kind: LieKind::Opposite, .. } => &byzantine::CONTRARY,
        FaultSpec::Lie { kind: LieKind::Value, .. } => &byzantine::FALSE_VALUE,
        FaultSpec::Lie { kind: LieKind::Denial, .. } => &byzantine::DENIAL,
        FaultSpec::Withhold { .. } => &byzantine::WITHHOLD,
        FaultSpec::Replay { .. } => &byzantine::REPLAY,
        FaultSpec::FlipBit { place: CorruptionSite::Memory, .. } => &silent_corruption::MEMORY,
        FaultSpec::FlipBit { place: CorruptionSite::Disk, .. } => &silent_corruption::DISK,
        FaultSpec::FlipBit { place: CorruptionSite::Transit, .. } => &silent_corruption::TRANSIT,
        FaultSpec::FlipBit { place: CorruptionSite::Core, .. } | FaultSpec::FaultyCore { .. } => {
            &silent_corruption::CORE
        }
        FaultSpec::Correlated { domain, .. } => correlated::variant(*domain),
        FaultSpec::Config { change, .. } => configuration::variant(*change),
        FaultSpec::DivergentSetting { .. } => &configuration::MIXED,
        FaultSpec::SoftwareBug { .. } => &software_bug::FAULTY_GUARD,
        FaultSpec::Surge { .. } => &overload::SURGE,
        FaultSpec::Burst { .. } => &overload::BURSTS,
        FaultSpec::Partition { kind: Cut::Complete, .. } => &partition::COMPLETE,
        FaultSpec::Partition { kind: Cut::Partial, .. } => &partition::PARTIAL,
        FaultSpec::Partition { kind: Cut::CannotSend, .. } => &partition::CANNOT_SEND,
        FaultSpec::Partition { kind: Cut::CannotReceive, .. } => &partition::CANNOT_RECEIVE,
        FaultSpec::Scripted { sentence: Sentence::Intercept(Interception::Drop, _), .. } => {
            &omission::CHANNEL
        }
        FaultSpec::Scripted { .. } => &timing::SLOW_LINK,
        FaultSpec::After { fault, .. } => variant(fault),
    }
}

/// Returns a one-line description of a fault: `crash n2 for 2s, disk wiped`.
pub fn label(spec: &FaultSpec) -> String {
    spec.to_string()
}

/// A fault's main target and its second target, such as the sender and the receiver on a link.
struct Targets<'a> {
    main: Option<&'a Target>,
    second: Option<&'a Target>,
}

/// Like `Targets`, with mutable references.
struct TargetsMut<'a> {
    main: Option<&'a mut Target>,
    second: Option<&'a mut Target>,
}

/// Expands to a fault's targets as a `$targets`, which is `Targets` or `TargetsMut`.
///
/// This is a macro so that shared and mutable references use one table. `$borrow` is `as_ref` or
/// `as_mut`, and `$recurse` is the method that calls the macro.
macro_rules! targets {
    ($spec:expr, $targets:ident, $borrow:ident, $recurse:ident) => {{
        let (main, second) = match $spec {
            FaultSpec::CrashStop { node }
            | FaultSpec::CrashRecovery { node, .. }
            | FaultSpec::Kill { node, .. }
            | FaultSpec::Errors { node, .. }
            | FaultSpec::ForgetfulDisk { node, .. }
            | FaultSpec::SendOmission { node, .. }
            | FaultSpec::ReceiveOmission { node, .. }
            | FaultSpec::Slow { node, .. }
            | FaultSpec::Pause { node, .. }
            | FaultSpec::ClockStep { node, .. }
            | FaultSpec::ClockDrift { node, .. }
            | FaultSpec::EarlyAnswer { node }
            | FaultSpec::SlowDisk { node, .. }
            | FaultSpec::FrozenDisk { node }
            | FaultSpec::FullDisk { node }
            | FaultSpec::Gray { node, .. }
            | FaultSpec::Leak { node, .. }
            | FaultSpec::GrayLink { node, .. }
            | FaultSpec::GrayContent { node, .. }
            | FaultSpec::FlipBit { node, .. }
            | FaultSpec::FaultyCore { node, .. }
            | FaultSpec::Scripted { node, .. } => (Some(node), None),
            FaultSpec::Equivocate { nodes, second: other }
            | FaultSpec::Lie { nodes, to: other, .. }
            | FaultSpec::Withhold { nodes, from: other } => (Some(nodes), other.$borrow()),
            FaultSpec::Replay { nodes, .. }
            | FaultSpec::Config { nodes, .. }
            | FaultSpec::SoftwareBug { nodes }
            | FaultSpec::DivergentSetting { nodes, .. } => (Some(nodes), None),
            FaultSpec::ChannelOmission { from, to, .. } | FaultSpec::SlowLink { from, to, .. } => {
                (Some(from), Some(to))
            }
            FaultSpec::Partition { isolate, .. } => (Some(isolate), None),
            FaultSpec::Correlated { of, .. } => (of.$borrow(), None),
            FaultSpec::Surge { .. } | FaultSpec::Burst { .. } => (None, None),
            FaultSpec::After { fault, .. } => return fault.$recurse(),
        };
        $targets { main, second }
    }};
}

impl FaultSpec {
    /// Returns the fault without its `After` trigger, if it has one.
    pub fn inner(&self) -> &FaultSpec {
        match self {
            FaultSpec::After { fault, .. } => fault.inner(),
            other => other,
        }
    }

    /// Returns the nodes that the fault targets (for a link fault, the sending end), or `None` if
    /// it targets no node.
    pub fn target(&self) -> Option<&Target> {
        self.targets().main
    }

    /// Returns the fault with each target replaced by the result of `resolve`, for example "the
    /// leader" by n2. A target for which `resolve` returns `None` is left unchanged.
    #[must_use]
    pub fn with_resolved_targets(
        mut self,
        resolve: impl Fn(&Target) -> Option<Target>,
    ) -> FaultSpec {
        let TargetsMut { main, second } = self.targets_mut();
        for target in [main, second].into_iter().flatten() {
            if let Some(resolved) = resolve(target) {
                *target = resolved;
            }
        }
        self
    }

    fn targets_mut(&mut self) -> TargetsMut<'_> {
        targets!(self, TargetsMut, as_mut, targets_mut)
    }

    fn targets(&self) -> Targets<'_> {
        targets!(self, Targets, as_ref, targets)
    }

    /// Returns whether the fault selects its nodes by role (such as the leader or its followers),
    /// so that it needs a leader.
    pub fn wants_leader(&self) -> bool {
        self.all_targets()
            .any(|target| matches!(target, Target::Leader | Target::NextLeader | Target::Chosen(_)))
    }

    /// Returns whether the predicate holds for any target of the fault, including the receiver of a
    /// faulty link and the peers that a Byzantine node deceives.
    pub fn any_target(&self, predicate: impl Fn(&Target) -> bool) -> bool {
        self.all_targets().any(predicate)
    }

    fn all_targets(&self) -> impl Iterator<Item = &Target> {
        let Targets { main, second } = self.targets();
        [main, second].into_iter().flatten()
    }
}

impl fmt::Display for FaultSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Inflections { s, its, clock } = Inflections::of(self);
        match self {
            FaultSpec::Scripted { sentence, .. } => sentence.fmt(f),
            FaultSpec::CrashStop { node } => write!(f, "crash {node} permanently"),
            FaultSpec::CrashRecovery { node, down: Span::ZERO, .. } => {
                write!(f, "wipe the disk of {node}")
            }
            FaultSpec::CrashRecovery { node, disk, down } => {
                write!(f, "crash {node} for {down}, {}", durability_text(*disk))
            }
            FaultSpec::Kill { node, down: None } => write!(f, "kill {node}"),
            FaultSpec::Kill { node, down: Some(down) } => write!(f, "kill {node} for {down}"),
            FaultSpec::ForgetfulDisk { node, disk } => {
                write!(f, "lost fsync on {node}: {} at {its} next crash", durability_text(*disk))
            }
            FaultSpec::SendOmission { node, rate } => {
                write!(f, "{node} drop{s} {rate} of outgoing messages")
            }
            FaultSpec::ReceiveOmission { node, rate } => {
                write!(f, "{node} drop{s} {rate} of incoming messages")
            }
            FaultSpec::ChannelOmission { from, to, rate } => {
                write!(f, "link from {from} to {to} drops {rate} of messages")
            }
            FaultSpec::Slow { node, by } => write!(f, "slow down {node} by {by} per event"),
            FaultSpec::Pause { node, lasts: Some(span) } => write!(f, "pause {node} for {span}"),
            FaultSpec::Pause { node, lasts: None } => write!(f, "pause {node}"),
            FaultSpec::ClockStep { node, by } => write!(f, "{clock} of {node} jump{s} {by}"),
            FaultSpec::ClockDrift { node, ppm } => {
                write!(f, "{clock} of {node} run{s} {}", drift(*ppm))
            }
            FaultSpec::SlowLink { from, to, by, jitter } => {
                fmt_slow_link(f, from, to, *by, *jitter)
            }
            FaultSpec::SlowDisk { .. }
            | FaultSpec::FrozenDisk { .. }
            | FaultSpec::FullDisk { .. } => self.fmt_disk_fault(f),
            FaultSpec::EarlyAnswer { node } => write!(f, "{node} acknowledge{s} before fsync"),
            FaultSpec::Gray { .. }
            | FaultSpec::GrayContent { .. }
            | FaultSpec::GrayLink { .. }
            | FaultSpec::Errors { .. }
            | FaultSpec::Leak { .. } => self.fmt_gray_fault(f),
            FaultSpec::Equivocate { nodes, .. }
            | FaultSpec::Lie { nodes, .. }
            | FaultSpec::Withhold { nodes, .. }
            | FaultSpec::Replay { nodes, .. } => {
                write!(f, "{nodes} {}", self.byzantine_behaviour())
            }
            FaultSpec::FlipBit { .. } | FaultSpec::FaultyCore { .. } => self.fmt_corruption(f),
            FaultSpec::Correlated { domain, name, of, effect, .. } => {
                f.write_str(&correlated::label(*domain, name.as_deref(), of.as_ref(), *effect))
            }
            FaultSpec::Config { change, nodes, every, guarded } => {
                f.write_str(&configuration::label(*change, nodes, *every, *guarded))
            }
            FaultSpec::DivergentSetting { nodes, switch, on } => {
                f.write_str(&configuration::own_setting_label(nodes, switch.as_deref(), *on))
            }
            FaultSpec::SoftwareBug { nodes } => write!(f, "software bug in {nodes}"),
            FaultSpec::Surge { factor: n } => write!(f, "clients send {n} times as many requests"),
            FaultSpec::Burst { calls: 1 } => f.write_str("burst of 1 request"),
            FaultSpec::Burst { calls } => write!(f, "burst of {calls} requests"),
            FaultSpec::Partition { kind, isolate } => {
                write!(f, "partition {isolate} from the rest{}", partition_suffix(*kind))
            }
            FaultSpec::After { event, times, fault, .. } => {
                write!(f, "{fault}, after the {} {}", ordinal(*times), trigger_name(*event))
            }
        }
    }
}

// Parts of the `Display` implementation. Each is called only for its own kinds of fault.
impl FaultSpec {
    /// Returns the verb phrase that describes a Byzantine fault, such as `sends nothing to n2`.
    fn byzantine_behaviour(&self) -> String {
        let Inflections { s, .. } = Inflections::of(self);
        match self {
            FaultSpec::Equivocate { second, .. } => {
                format!("send{s} conflicting messages to {}", peers_text(second.as_ref()))
            }
            FaultSpec::Lie { kind, to, .. } => {
                let action = match kind {
                    LieKind::Opposite => format!("send{s} inverted replies"),
                    LieKind::Value => format!("send{s} fabricated values"),
                    LieKind::Denial => format!("misreport{s} past actions"),
                };
                // Without `to`, inverted replies go to half of the peers, and other lies go to all.
                // Name the peers unless it is all of them.
                let deceives_all_peers = to.is_none() && *kind != LieKind::Opposite;
                if deceives_all_peers {
                    return action;
                }
                format!("{action} to {}", peers_text(to.as_ref()))
            }
            FaultSpec::Withhold { from, .. } => {
                format!("send{s} nothing to {}", peers_text(from.as_ref()))
            }
            FaultSpec::Replay { rate, .. } => {
                format!("replay{s} old messages at a rate of {rate}")
            }
            _ => String::new(),
        }
    }

    /// Writes the one-line description of a slow, stalled or full disk.
    fn fmt_disk_fault(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FaultSpec::SlowDisk { node, by } => write!(f, "slow disk on {node}, +{by} per write"),
            FaultSpec::FrozenDisk { node } => write!(f, "disk stall on {node}"),
            FaultSpec::FullDisk { node } => write!(f, "disk full on {node}"),
            _ => Ok(()),
        }
    }

    /// Writes the one-line description of a bit flip or a faulty CPU core.
    fn fmt_corruption(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FaultSpec::FlipBit { node, place: CorruptionSite::Transit, rate } => {
                write!(f, "bit flips in {rate} of messages from {node}")
            }
            FaultSpec::FlipBit { node, place, .. } => {
                write!(f, "a bit flips {} {node}", place.phrase())
            }
            FaultSpec::FaultyCore { node, rate } => {
                write!(f, "a CPU core on {node} corrupts {rate} of its results")
            }
            _ => Ok(()),
        }
    }

    /// Writes the one-line description of a gray fault.
    fn fmt_gray_fault(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Inflections { s, its, .. } = Inflections::of(self);
        match self {
            FaultSpec::Gray { node, rate, delay: None } => {
                write!(f, "{node} drop{s} {rate} of {its} client requests")
            }
            FaultSpec::Gray { node, rate, delay: Some(delay) } => {
                write!(f, "{node} delay{s} {rate} of {its} client requests by {delay}")
            }
            FaultSpec::Errors { node, rate } => {
                write!(f, "{node} fail{s} {rate} of {its} requests with an error")
            }
            FaultSpec::Leak { node, latent, gray, .. } => {
                write!(f, "memory leak on {node}: degraded after {latent}, down {gray} later")
            }
            FaultSpec::GrayLink { node, rate } => {
                write!(f, "links between clients and {node} drop {rate} of messages")
            }
            FaultSpec::GrayContent { node, keys, content } => {
                let kind = if *content == Content::Stale { "stale" } else { "corrupt" };
                write!(f, "{node} serve{s} {kind} reads for {keys} of keys")
            }
            _ => Ok(()),
        }
    }
}

/// The parts of a description that agree in number with the fault's target.
struct Inflections {
    /// The verb ending, as in `n1 drops` and `n1 n2 drop`.
    s: &'static str,
    its: &'static str,
    clock: &'static str,
}

impl Inflections {
    fn of(fault: &FaultSpec) -> Inflections {
        let is_plural = match fault.target() {
            Some(Target::Nodes(group)) => group.len() > 1,
            Some(Target::Chosen(choice)) => choice.is_many(),
            _ => false,
        };
        if is_plural {
            Inflections { s: "", its: "their", clock: "clocks" }
        } else {
            Inflections { s: "s", its: "its", clock: "clock" }
        }
    }
}

fn fmt_slow_link(
    f: &mut fmt::Formatter<'_>,
    from: &Target,
    to: &Target,
    by: Span,
    jitter: Span,
) -> fmt::Result {
    write!(f, "link from {from} to {to} is delayed by {by}")?;
    if jitter == Span::ZERO { Ok(()) } else { write!(f, " to {}", by + jitter) }
}

/// Formats a clock drift: `20% slow`.
fn drift(ppm: i32) -> String {
    const PPM_PER_PERCENT: f64 = 10_000.0;
    let percent = f64::from(ppm.unsigned_abs()) / PPM_PER_PERCENT;
    format!("{percent}% {}", if ppm < 0 { "slow" } else { "fast" })
}

/// Formats which occurrence of its trigger event a deferred fault waits for: `next`, `2nd`, `11th`.
fn ordinal(times: u32) -> String {
    if times == 1 {
        return "next".to_owned();
    }
    let suffix = match (times % 100, times % 10) {
        (11..=13, _) => "th",
        (_, 1) => "st",
        (_, 2) => "nd",
        (_, 3) => "rd",
        _ => "th",
    };
    format!("{times}{suffix}")
}

fn trigger_name(event: TriggerEvent) -> &'static str {
    match event {
        TriggerEvent::Votes => "vote",
        TriggerEvent::BecomesLeader => "election",
        TriggerEvent::Proposes => "proposal",
        TriggerEvent::Commits => "commit",
        TriggerEvent::Suspects => "suspicion",
        TriggerEvent::Acknowledged => "acknowledged write",
        TriggerEvent::Retries => "retry",
        TriggerEvent::Returns => "restart",
    }
}

/// Names the peers that a Byzantine node deceives, or the default if the fault lists none.
fn peers_text(peers: Option<&Target>) -> String {
    peers.map_or_else(|| "half of the other nodes".to_owned(), ToString::to_string)
}

fn durability_text(disk: CrashDurability) -> &'static str {
    match disk {
        CrashDurability::Durable => "disk intact",
        CrashDurability::UnsyncedLost => "unsynced writes lost",
        CrashDurability::Wiped => "disk wiped",
    }
}

fn partition_suffix(kind: Cut) -> &'static str {
    match kind {
        Cut::Complete => "",
        Cut::Partial => ", except for a bridge node",
        Cut::CannotSend => ", outbound only",
        Cut::CannotReceive => ", inbound only",
    }
}

#[cfg(test)]
mod tests {
    use faultlab_sim::{Address, Rate};

    use super::*;

    #[test]
    fn labels_use_singular_and_plural_forms() {
        let labels = |group: &[u16]| {
            let node = Target::Nodes(group.iter().copied().map(Address::Node).collect());
            let (nodes, rate) = (node.clone(), Rate::ppm(200_000));
            let faults = [
                FaultSpec::Equivocate { nodes: node.clone(), second: None },
                FaultSpec::Replay { nodes, rate },
                FaultSpec::SendOmission { node: node.clone(), rate },
                FaultSpec::Gray { node, rate, delay: None },
            ];
            faults.map(|fault| label(&fault))
        };
        let one = [
            "n1 sends conflicting messages to half of the other nodes",
            "n1 replays old messages at a rate of 20%",
            "n1 drops 20% of outgoing messages",
            "n1 drops 20% of its client requests",
        ];
        let several = [
            "n1 n4 send conflicting messages to half of the other nodes",
            "n1 n4 replay old messages at a rate of 20%",
            "n1 n4 drop 20% of outgoing messages",
            "n1 n4 drop 20% of their client requests",
        ];
        assert_eq!(
            (labels(&[1]), labels(&[1, 4])),
            (one.map(str::to_owned), several.map(str::to_owned))
        );
    }

    #[test]
    fn ordinals_have_the_right_suffix() {
        let all = [1, 2, 3, 4, 11, 12, 21, 113].map(ordinal);
        assert_eq!(all, ["next", "2nd", "3rd", "4th", "11th", "12th", "21st", "113th"]);
    }
}
