//! Short descriptions of faults, shared by the screen, the lessons and the reports.
//!
//! | Function | Returns | Example |
//! |---|---|---|
//! | `describe_effect` | What the fault did | `n1 paused` |
//! | `describe_with_status` | The same, allowing for latent faults | `n1 is set to leak memory` |
//! | `fault_name` | Its class and variant | `timing: GC pause` |
//! | `headline_word` | A banner for the moment of injection | `PAUSED` |
//! | `short_name` | A label for a node's box | `GC pause` |
//!
//! A fault's `FaultSpec` may name its target by role, such as "the leader". The session knows which
//! nodes that turned out to be, and descriptions name those.
//!
//! `FaultSpec::After` wraps a fault that waits for a trigger, and `inner` unwraps it. A *scripted*
//! fault carries one line of a script, such as the loss of one message. A *service graph* is a
//! scenario of services that call each other, as opposed to a cluster that runs one protocol.

use std::fmt::Display;

use faultlab_protocols::faults::{self, Change, Cut, Effect, FaultSpec, Target};
use faultlab_protocols::mechanisms;
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_sim::injection::trigger::TriggerEvent;
use faultlab_sim::script::{Interception, Sentence};
use faultlab_sim::{
    Address, Content, CorruptionSite, CrashDurability, Domain, LieKind, Rate, Span,
};
use faultlab_support::english;
use itertools::Itertools;

use crate::session::Session;
use crate::session::command::{Fault, FaultStatus};

/// The most nodes that a sentence lists by name. More are counted.
const NAMES_MAX: usize = 3;

/// The grammatical subject of a sentence about a fault: `n1`, `n1 and n2`, `7 nodes`.
struct Subject {
    name: String,
    is_plural: bool,
}

impl Subject {
    fn singular(name: impl Into<String>) -> Subject {
        Subject { name: name.into(), is_plural: false }
    }

    fn plural(name: impl Into<String>) -> Subject {
        Subject { name: name.into(), is_plural: true }
    }

    fn of_nodes(nodes: &[Address]) -> Subject {
        Subject { name: names(nodes, NAMES_MAX), is_plural: nodes.len() > 1 }
    }

    /// Chooses the form of a verb that agrees with the subject.
    const fn agree<'a>(&self, singular: &'a str, plural: &'a str) -> &'a str {
        if self.is_plural { plural } else { singular }
    }
}

/// Describes what a fault did: `n1 crashed`. For a fault that targets the leader, it names the node
/// that was leader at the time.
pub fn describe_effect(session: &Session, fault: &Fault) -> String {
    let spec = &fault.spec;
    if let Some(effect) = spec.scripted_effect() {
        return effect;
    }
    let targets = session.targets_of(fault.id).unwrap_or_default();
    if targets.is_empty()
        && let Some(waiting) = describe_waiting(session, spec)
    {
        return waiting;
    }

    let subject = match spec.target() {
        Some(target) if is_role(target) && !targets.is_empty() => Subject::of_nodes(targets),
        Some(Target::Nodes(nodes)) => Subject::of_nodes(nodes),
        Some(target) => Subject::singular(target.to_string()),
        None => Subject::singular(""),
    };
    effect_in_run(session, fault, &subject).unwrap_or_else(|| effect(spec, &subject, targets))
}

/// Returns whether it depends on the run which nodes a target means, as for "the leader".
const fn is_role(target: &Target) -> bool {
    matches!(target, Target::Leader | Target::NextLeader | Target::Chosen(_))
}

/// Describes a fault that has reached no node yet, if it is waiting for a trigger or a leader.
fn describe_waiting(session: &Session, spec: &FaultSpec) -> Option<String> {
    let awaited = if let FaultSpec::After { event, times, .. } = spec {
        let has_transactions = session.facts().runs_transactions;
        match event {
            TriggerEvent::Votes if has_transactions => {
                format!("for {}", english::count(*times, "yes vote"))
            }
            TriggerEvent::Commits if has_transactions && *times == 1 => {
                "until the coordinator commits".to_owned()
            }
            _ if *times == 1 => format!("until {}", event.phrase()),
            _ => format!("until {}, {times} times", event.phrase()),
        }
    } else if matches!(spec.target(), Some(Target::Leader | Target::NextLeader)) {
        "for a leader".to_owned()
    } else {
        return None;
    };
    Some(format!("the {} fault waits {awaited}", faults::class(spec).title()))
}

/// Describes those effects whose wording depends on the run. Returns `None` for all others.
fn effect_in_run(session: &Session, fault: &Fault, subject: &Subject) -> Option<String> {
    let name = &subject.name;
    let is_service_graph = session.scenario().is_service_graph();
    if is_service_graph && matches!(fault.spec, FaultSpec::Lie { .. }) {
        return Some(format!("{name} {} wrong responses", subject.agree("returns", "return")));
    }

    match fault.spec.inner() {
        FaultSpec::Slow { by, .. } if is_service_graph => {
            let takes = subject.agree("takes", "take");
            Some(format!("{name} {takes} {} longer per request", format_exact(*by)))
        }
        // Until the node has contradicted itself, do not claim that it sends conflicting messages.
        FaultSpec::Equivocate { .. } if session.first_conflict(fault.id).is_none() => {
            let runs = subject.agree("runs", "each run");
            Some(format!("{name} {runs} as two copies, which talk to different peers"))
        }
        FaultSpec::Correlated { effect, .. } => {
            let (domain, domain_name) = failure_domain(session, fault)?;
            Some(describe_correlated(domain, Some(&domain_name), *effect, &[]))
        }
        _ => None,
    }
}

/// Returns the kind and the name of the failure domain that a correlated fault affects.
pub fn failure_domain(session: &Session, fault: &Fault) -> Option<(Domain, String)> {
    let FaultSpec::Correlated { domain, name, of, effect, .. } = fault.spec.inner() else {
        return None;
    };
    // Find a node in the domain, from which to look up the name if the fault gives none.
    let member = match of {
        Some(Target::Node(node)) => Some(*node),
        // The targets of a partition are its smaller side, which need not be the domain.
        _ if *effect == Effect::CutOff => None,
        _ => session.targets_of(fault.id)?.first().copied(),
    };
    let name = match name {
        Some(name) => name.clone(),
        None => session.scenario().domain_of(member?, *domain)?,
    };
    Some((*domain, name))
}

/// Describes a fault according to its status. A latent fault has had no effect yet, so it is
/// described as pending: `n1 is set to leak memory`.
pub fn describe_with_status(session: &Session, fault: &Fault, status: FaultStatus) -> String {
    use FaultSpec as F;
    let targets = session.targets_of(fault.id).unwrap_or_default();
    if status != FaultStatus::Latent || targets.is_empty() {
        return describe_effect(session, fault);
    }

    let nodes = names(targets, NAMES_MAX);
    let is = english::agree(targets.len(), "is", "are");
    let has = english::agree(targets.len(), "has", "have");
    match fault.spec.inner() {
        // Describe these faults in the form "n1 is set to drop …". To get the infinitive `drop`
        // rather than `drops`, ask for the verb's plural form.
        spec @ (F::SendOmission { .. }
        | F::ReceiveOmission { .. }
        | F::Slow { .. }
        | F::EarlyAnswer { .. }
        | F::Gray { .. }
        | F::Errors { .. }
        | F::Leak { .. }
        | F::GrayContent { .. }
        | F::Equivocate { .. }
        | F::Lie { .. }
        | F::Withhold { .. }
        | F::Replay { .. }) => {
            effect(spec, &Subject::plural(format!("{nodes} {is} set to")), targets)
        }
        F::ChannelOmission { to, rate, .. } => {
            format!("the link from {nodes} to {to} is set to drop {rate}")
        }
        F::GrayLink { .. } => format!("{nodes} {has} a lossy link to clients"),
        F::FlipBit { .. } if !is_sudden(&fault.spec) => format!("{nodes} {is} set to flip bits"),
        F::FaultyCore { .. } => format!("{nodes} {has} a faulty CPU core"),
        F::Surge { factor } => format!("the load is set to rise {factor}-fold"),
        // For any other fault, use the same description as for an active fault, since it is true
        // even before the fault has an effect.
        _ => describe_effect(session, fault),
    }
}

/// Names a fault's class and variant: `receive omission`, `timing: GC pause`.
pub fn fault_name(spec: &FaultSpec) -> String {
    let variant = spec.title();
    // For these faults, omit the class, because the variant's name already includes it, as in
    // `receive omission`.
    let includes_class = matches!(
        spec.inner(),
        FaultSpec::CrashStop { .. }
            | FaultSpec::SendOmission { .. }
            | FaultSpec::ReceiveOmission { .. }
            | FaultSpec::ChannelOmission { .. }
            | FaultSpec::Partition { kind: Cut::Complete | Cut::Partial, .. }
    );
    if includes_class {
        return variant.to_owned();
    }
    format!("{}: {variant}", faults::class(spec).title())
}

/// Describes a fault. A target such as "the leader" is replaced by the nodes actually affected,
/// since leadership may have changed.
pub fn fault(session: &Session, fault: &Fault) -> String {
    const LISTED_MAX: usize = 5;
    let role = fault.spec.target().filter(|target| is_role(target));
    let (Some(role), Some(nodes)) = (role, session.targets_of(fault.id)) else {
        return fault.spec.to_string();
    };

    let affected = if nodes.len() > LISTED_MAX {
        Target::Named(vec![format!("{} nodes", nodes.len())])
    } else {
        Target::Nodes(nodes.to_vec())
    };
    // `with_resolved_targets` replaces each target for which the closure returns `Some`.
    let resolved = fault
        .spec
        .clone()
        .with_resolved_targets(|target| (target == role).then(|| affected.clone()));
    resolved.to_string()
}

/// Lists members by name, or counts them if there are more than `max_names`: `n1 n2`, `7 nodes`.
pub fn group(members: impl ExactSizeIterator<Item = Address>, max_names: usize) -> String {
    if members.len() > max_names {
        return format!("{} nodes", members.len());
    }
    members.map(|member| member.to_string()).join(" ")
}

/// Lists addresses in prose, or counts them if there are more than `max_names`.
pub fn names(members: &[Address], max_names: usize) -> String {
    match members {
        many if many.len() > max_names => english::count(many.len(), "node"),
        [] => "no node".to_owned(),
        _ => english::list(members, "and"),
    }
}

/// Returns whether a fault is a one-time event rather than an ongoing condition.
pub const fn is_sudden(spec: &FaultSpec) -> bool {
    match spec {
        FaultSpec::CrashStop { .. }
        | FaultSpec::Kill { .. }
        | FaultSpec::CrashRecovery { .. }
        | FaultSpec::Pause { .. }
        | FaultSpec::FrozenDisk { .. }
        | FaultSpec::ClockStep { .. }
        | FaultSpec::Burst { .. } => true,
        FaultSpec::FlipBit { place, .. } => {
            matches!(place, CorruptionSite::Memory | CorruptionSite::Disk)
        }
        FaultSpec::Correlated { effect, .. } => matches!(effect, Effect::PowerLoss),
        FaultSpec::After { fault, .. } => is_sudden(fault),
        _ => false,
    }
}

/// Describes a fault's effect on `subject`. `targets` are the nodes that it has reached.
#[expect(clippy::too_many_lines, reason = "one sentence for each fault")]
fn effect(spec: &FaultSpec, subject: &Subject, targets: &[Address]) -> String {
    use FaultSpec as F;
    let nodes = &subject.name;
    // The ending of a regular verb: "n1 drops", but "n1 and n2 drop".
    let s = subject.agree("s", "");
    let is = subject.agree("is", "are");
    let has = subject.agree("has", "have");

    match spec {
        F::CrashStop { .. } | F::CrashRecovery { disk: CrashDurability::Durable, .. } => {
            format!("{nodes} crashed")
        }
        F::CrashRecovery { disk: CrashDurability::UnsyncedLost, .. } => {
            format!("{nodes} lost power")
        }
        // The remaining crashes wipe the disk. With no downtime, mention only the loss of data.
        F::CrashRecovery { down: Span::ZERO, .. } => format!("{nodes} lost all data"),
        F::CrashRecovery { .. } => format!("{nodes} crashed and lost all data"),
        F::Kill { .. } => format!("{nodes} exited and refuse{s} connections"),
        F::Errors { rate, .. } => format!("{nodes} fail{s} {} requests", quantifier(*rate)),
        F::ForgetfulDisk { .. } => format!("{nodes} {has} a disk that only pretends to save"),
        F::SendOmission { rate, .. } => {
            format!("{nodes} drop{s} {} outgoing messages", quantifier(*rate))
        }
        F::ReceiveOmission { rate, .. } => {
            format!("{nodes} drop{s} {} incoming messages", quantifier(*rate))
        }
        F::ChannelOmission { to, rate, .. } => {
            format!("{} {rate}", describe_links(subject, to, "drops", "drop"))
        }
        F::Slow { by, .. } => format!("{nodes} take{s} {} longer per message", format_exact(*by)),
        F::Pause { .. } => format!("{nodes} paused"),
        F::ClockStep { by, .. } => format!("the clock on {nodes} jumped by {by}"),
        F::ClockDrift { ppm, .. } => {
            format!("the clock on {nodes} runs {}", if *ppm > 0 { "fast" } else { "slow" })
        }
        F::Scripted { .. } => spec.scripted_effect().unwrap_or_default(),
        F::SlowLink { to, .. } => describe_links(subject, to, "is slow", "are slow"),
        F::SlowDisk { by, .. } => {
            format!("disk writes on {nodes} take {} longer", format_exact(*by))
        }
        F::FrozenDisk { .. } => format!("the disk on {nodes} stalled"),
        F::FullDisk { .. } => format!("the disk on {nodes} is full"),
        F::EarlyAnswer { .. } => format!("{nodes} acknowledge{s} before fsync"),
        F::Gray { rate, delay: None, .. } => {
            format!("{nodes} drop{s} {} client requests", quantifier(*rate))
        }
        F::Gray { rate, .. } => format!("{nodes} delay{s} {} client requests", quantifier(*rate)),
        F::Leak { .. } => format!("{nodes} leak{s} memory"),
        F::GrayContent { content: Content::Stale, .. } => format!("{nodes} serve{s} stale data"),
        F::GrayContent { .. } => format!("{nodes} serve{s} corrupt data"),
        F::GrayLink { rate, .. } => format!("{} requests to {nodes} are lost", quantifier(*rate)),
        F::Equivocate { .. } => format!("{nodes} send{s} conflicting messages"),
        F::Lie { kind: LieKind::Denial, .. } => format!("{nodes} retract{s} earlier messages"),
        F::Lie { .. } => format!("{nodes} send{s} false messages"),
        F::Withhold { .. } => format!("{nodes} withhold{s} messages from some nodes"),
        F::Replay { .. } => format!("{nodes} replay{s} old messages"),
        F::FlipBit { place, .. } => describe_bit_flip(*place, nodes),
        F::FaultyCore { .. } => format!("a CPU core on {nodes} miscalculates"),
        F::Correlated { domain, name, effect, .. } => {
            describe_correlated(*domain, name.as_deref(), *effect, targets)
        }
        F::Config { change, every, .. } => {
            let change = match change {
                Change::DropPeers => format!("{nodes} {has} an empty peer list"),
                Change::NoSync => format!("fsync is disabled on {nodes}"),
                Change::SlowTimers(factor) => {
                    format!("timeouts on {nodes} are {factor} times too long")
                }
                Change::BadVersion => format!("{nodes} run{s} a release that crashes"),
            };
            let rollout = if every.is_some() { ", rolled out in stages" } else { "" };
            format!("{change}{rollout}")
        }
        F::DivergentSetting { .. } => format!("{nodes} {has} different settings"),
        F::SoftwareBug { .. } => format!("{nodes} {has} a software bug"),
        F::Surge { factor } => format!("clients send {factor} times as many requests"),
        F::Burst { calls } => format!("{calls} requests arrived at once"),
        F::Partition { kind, .. } => match kind {
            Cut::Complete => format!("{nodes} {is} partitioned from the rest"),
            Cut::Partial => format!("{nodes} can reach only one other node"),
            Cut::CannotSend => format!("{nodes} can receive but not send"),
            Cut::CannotReceive => format!("{nodes} can send but not receive"),
        },
        F::After { fault, .. } => effect(fault, subject, targets),
    }
}

/// Builds a sentence such as `the link from n1 to n2 is slow`. It ends with `singular` for a single
/// link (`is slow`), and with `plural` for several (`are slow`).
fn describe_links(from: &Subject, to: &Target, singular: &str, plural: &str) -> String {
    let to = match to {
        Target::Nodes(nodes) => {
            // Leave `from` out of the recipients, because a node has no link to itself.
            let others = nodes.iter().copied().filter(|node| node.to_string() != from.name);
            Subject::of_nodes(&others.collect_vec())
        }
        Target::All => Subject::plural(to.to_string()),
        _ => Subject::singular(to.to_string()),
    };
    if from.is_plural || to.is_plural {
        format!("the links from {} to {} {plural}", from.name, to.name)
    } else {
        format!("the link from {} to {} {singular}", from.name, to.name)
    }
}

fn describe_bit_flip(site: CorruptionSite, nodes: &str) -> String {
    match site {
        CorruptionSite::Memory => format!("a bit flipped in memory on {nodes}"),
        CorruptionSite::Disk => format!("a bit flipped on the disk of {nodes}"),
        _ => format!("bits flip in messages from {nodes}"),
    }
}

/// Formats a rate as a quantifier: `50% of`, `all`.
fn quantifier(rate: Rate) -> String {
    if rate == Rate::ALWAYS { "all".to_owned() } else { format!("{rate} of") }
}

/// Describes the effect of a correlated fault on a failure domain.
fn describe_correlated(
    domain: Domain,
    name: Option<&str>,
    effect: Effect,
    targets: &[Address],
) -> String {
    let kind = domain.name();
    let subject = match (name, targets) {
        (Some(name), _) => format!("{kind} {name}"),
        (None, []) => format!("a {kind}"),
        (None, nodes) => format!("the {kind} of {}", names(nodes, 2)),
    };
    let predicate = match effect {
        Effect::PowerLoss => "lost power",
        Effect::CutOff => "is partitioned",
        Effect::Slow(_) => "is slow",
        Effect::Poison => "is in a crash loop",
    };
    format!("{subject} {predicate}")
}

/// Describes how a fault-tolerance mechanism stopped an error at `node`. The error originated at
/// `from`. `verb` selects the tense: `stops` or `stopped`.
pub fn contained(node: impl Display, mechanism: &str, from: Address, verb: &str) -> String {
    let title = mechanisms::title(mechanism);
    if node.to_string() == from.to_string() {
        format!("{title} {verb} an error within {node}")
    } else {
        format!("{node}: {title} {verb} a message from {from}")
    }
}

/// Returns the duration of a fault that ends by itself, such as a crash-recovery or a timed pause.
pub const fn lasts(spec: &FaultSpec) -> Option<Span> {
    match spec {
        FaultSpec::CrashRecovery { down, .. } => Some(*down),
        FaultSpec::Pause { lasts, .. } => *lasts,
        FaultSpec::After { lasts: Some(lasts), .. } => Some(*lasts),
        FaultSpec::After { fault, .. } => self::lasts(fault),
        _ => None,
    }
}

/// Returns the upper-case banner for a fault that was just injected, such as `CRASHED`, in at most
/// ten characters.
pub fn headline_word(spec: &FaultSpec) -> &'static str {
    use FaultSpec as F;
    match spec {
        F::CrashStop { .. } | F::CrashRecovery { .. } => "CRASHED",
        F::Kill { .. } => "KILLED",
        F::Errors { .. } => "ERRORS",
        F::ForgetfulDisk { .. } => "BAD DISK",
        F::FullDisk { .. } => "DISK FULL",
        F::SendOmission { .. } | F::ReceiveOmission { .. } | F::ChannelOmission { .. } => {
            "OMISSION"
        }
        F::Slow { .. } => "SLOW",
        F::Pause { .. } => "PAUSED",
        F::ClockStep { .. } | F::ClockDrift { .. } => "CLOCK SKEW",
        F::Scripted { sentence: Sentence::Intercept(Interception::Drop, _), .. } => "OMISSION",
        F::Scripted { .. } => "TIMING",
        F::SlowLink { .. } => "SLOW LINK",
        F::EarlyAnswer { .. } => "TOO EARLY",
        F::SlowDisk { .. } => "SLOW DISK",
        F::FrozenDisk { .. } => "DISK STALL",
        F::Gray { .. } | F::GrayLink { .. } | F::GrayContent { .. } | F::Leak { .. } => "GRAY",
        F::Equivocate { .. } | F::Lie { .. } | F::Withhold { .. } | F::Replay { .. } => "BYZANTINE",
        F::FlipBit { .. } => "BIT FLIP",
        F::FaultyCore { .. } => "CORRUPTION",
        F::Correlated { .. } => "CORRELATED",
        F::Config { .. } | F::DivergentSetting { .. } => "BAD CONFIG",
        F::SoftwareBug { .. } => "BUG",
        F::Surge { .. } | F::Burst { .. } => "OVERLOAD",
        F::Partition { .. } => "PARTITION",
        F::After { fault, .. } => headline_word(fault),
    }
}

/// Names a fault's variant in at most twelve characters, so that the name fits in the smallest node
/// boxes on the screen.
pub const fn short_name(spec: &FaultSpec) -> &'static str {
    use FaultSpec as F;
    match spec {
        F::CrashStop { .. } => "crash-stop",
        F::Kill { .. } => "killed",
        F::Errors { .. } => "errors",
        F::CrashRecovery { disk: CrashDurability::Durable, .. } => "restart",
        F::CrashRecovery { disk: CrashDurability::UnsyncedLost, .. } => "power loss",
        F::CrashRecovery { disk: CrashDurability::Wiped, .. } => "amnesia",
        F::ForgetfulDisk { .. } => "lost fsync",
        F::SendOmission { .. } => "send loss",
        F::ReceiveOmission { .. } => "receive loss",
        F::ChannelOmission { .. } | F::GrayLink { .. } => "lossy link",
        F::Slow { .. } | F::Correlated { effect: Effect::Slow(_), .. } => "slow",
        F::Pause { .. } => "GC pause",
        F::ClockStep { .. } => "clock jump",
        F::ClockDrift { .. } => "clock drift",
        F::Scripted { sentence: Sentence::Intercept(Interception::Drop, _), .. } => "lossy link",
        F::SlowLink { .. } | F::Scripted { .. } => "slow link",
        F::EarlyAnswer { .. } => "early ack",
        F::SlowDisk { .. } => "slow disk",
        F::FrozenDisk { .. } => "disk stall",
        F::FullDisk { .. } => "disk full",
        F::Gray { .. } => "flaky",
        F::GrayContent { content: Content::Stale, .. } => "stale data",
        F::GrayContent { content: Content::Wrong, .. } => "corrupt data",
        F::Leak { .. } => "memory leak",
        F::Equivocate { .. } => "equivocation",
        F::Lie { .. } => "false data",
        F::Withhold { .. } => "withholding",
        F::Replay { .. } => "replay",
        F::FlipBit { .. } => "bit flip",
        F::FaultyCore { .. } => "faulty core",
        F::Correlated { effect: Effect::PowerLoss, .. } => "power loss",
        F::Correlated { effect: Effect::CutOff, .. } => "partitioned",
        F::Correlated { effect: Effect::Poison, .. } => "crash loop",
        F::Config { change: Change::DropPeers, .. } => "no peers",
        F::Config { change: Change::NoSync, .. } => "no fsync",
        F::Config { change: Change::SlowTimers(_), .. } => "slow timers",
        F::Config { change: Change::BadVersion, .. } => "bad release",
        F::DivergentSetting { .. } => "config drift",
        F::SoftwareBug { .. } => "software bug",
        F::Surge { .. } | F::Burst { .. } => "overload",
        F::Partition { kind: Cut::Complete, isolate } if is_group(isolate) => "split",
        F::Partition { kind: Cut::Complete, .. } => "isolated",
        F::Partition { kind: Cut::Partial, .. } => "partial",
        F::Partition { kind: Cut::CannotSend, .. } => "no outbound",
        F::Partition { kind: Cut::CannotReceive, .. } => "no inbound",
        F::After { fault, .. } => short_name(fault),
    }
}

/// Returns whether a target means several nodes, so that partitioning it splits the cluster.
const fn is_group(target: &Target) -> bool {
    match target {
        Target::Nodes(nodes) => nodes.len() > 1,
        Target::Chosen(choice) => choice.is_many(),
        _ => false,
    }
}

/// Formats a protocol-specific event from the template `name`, replacing `#` with the first of
/// `numbers`: `n1 makes n4 a member`. Returns `None` if `name` has no `#`.
pub fn remark(node: &str, name: &str, numbers: [u64; 2]) -> Option<String> {
    let (before, after) = name.split_once('#')?;
    Some(format!("{node} {before}{}{after}", numbers[0]))
}

#[cfg(test)]
mod tests {
    use faultlab_protocols::faults::FAULTS;

    use super::*;

    #[test]
    fn every_variant_has_a_short_description_naming_its_target() {
        let n1 = Address::Node(1);
        for variant in FAULTS.iter().flat_map(|class| class.variants) {
            let spec = (variant.make)(&Target::Node(n1), 5);
            let text = effect(&spec, &Subject::singular("n1"), &[n1]);
            let is_of_all = matches!(spec, FaultSpec::Surge { .. } | FaultSpec::Burst { .. });
            assert!(text.contains("n1") || is_of_all, "{text}");
            assert!(text.len() <= 44, "{text}");
            assert!(short_name(&spec).len() <= 12, "{}", variant.name);
            assert!(headline_word(&spec).len() <= 10, "{}", variant.name);
        }
    }

    #[test]
    fn several_nodes_take_a_plural_verb() {
        let partition = FaultSpec::Partition { kind: Cut::Complete, isolate: Target::All };
        let replay = (faultlab_protocols::faults::classes::byzantine::REPLAY.make)(&Target::All, 5);
        assert!(
            effect(&partition, &Subject::plural("n1 and n2"), &[]).starts_with("n1 and n2 are ")
        );
        assert!(effect(&partition, &Subject::singular("n1"), &[]).starts_with("n1 is "));
        assert_eq!(
            effect(&replay, &Subject::plural("6 nodes"), &[]),
            "6 nodes replay old messages"
        );
    }

    #[test]
    fn names_lists_or_counts_nodes() {
        let all: Vec<Address> = (1..=4).map(Address::Node).collect();
        assert_eq!(names(&all[..1], 3), "n1");
        assert_eq!(names(&all[..3], 3), "n1, n2 and n3");
        assert_eq!(names(&all, 3), "4 nodes");
    }
}
