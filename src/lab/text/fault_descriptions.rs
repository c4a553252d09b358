//! Short descriptions of faults, shared by the screen, the lessons and the reports.

use std::fmt::Display;

pub use super::findings::found;
pub(crate) use super::findings::headline;
use crate::english;
use crate::faults::{Change, Cut, Effect, FaultSpec, Target};
use crate::lab::session::Session;
pub use crate::lab::session::command::asked_for;
use crate::lab::session::command::{Fault, FaultStatus};
use crate::oracles::finding::{format_exact, format_rounded};
use crate::sim::injection::trigger::TriggerEvent;
use crate::sim::{
    Address, Content, CorruptionSite, CrashDurability, Domain, FaultId, Instant, LieKind, Rate,
    Span, collections::Sort,
};
use crate::{faults, mechanisms};

/// Describes what a fault did: `n1 crashed`. For a fault that targets the leader, it names the node
/// that was leader at the time.
pub fn broke(session: &Session, fault: &Fault) -> String {
    if let Some(effect) = fault.spec.scripted_effect() {
        return effect;
    }
    let targets = session.targets_of(fault.id).filter(|targets| !targets.is_empty());
    if let (FaultSpec::After { event, times, .. }, None) = (&fault.spec, targets) {
        let trigger = match (event, times, session.facts().runs_transactions) {
            (TriggerEvent::Votes, _, true) => {
                format!("for {}", english::count(*times, "yes vote"))
            }
            (TriggerEvent::Commits, 1, true) => "until the coordinator commits".to_owned(),
            (_, 1, _) => format!("until {}", event.words()),
            _ => format!("until {}, {times} times", event.words()),
        };
        return format!("the {} fault waits {trigger}", faults::class(&fault.spec).title());
    }
    if targets.is_none() && matches!(fault.spec.target(), Some(Target::Leader | Target::NextLeader))
    {
        return format!("the {} fault waits for a leader", faults::class(&fault.spec).title());
    }
    let (who, count) = match (targets, fault.spec.target()) {
        (Some(targets), Some(Target::Leader | Target::NextLeader | Target::Chosen(_))) => {
            (names(targets, 3), targets.len())
        }
        (_, Some(Target::Nodes(nodes))) => (names(nodes, 3), nodes.len()),
        (_, Some(target)) => (target.to_string(), 1),
        (_, None) => (String::new(), 1),
    };
    if session.scenario().services().is_some() && matches!(fault.spec, FaultSpec::Lie { .. }) {
        return format!("{who} {} wrong responses", if count > 1 { "return" } else { "returns" });
    }
    if let (Some(_), FaultSpec::Slow { by, .. }) =
        (session.scenario().services(), fault.spec.inner())
    {
        let takes = if count > 1 { "take" } else { "takes" };
        return format!("{who} {takes} {} longer per request", format_exact(*by));
    }
    if matches!(fault.spec.inner(), FaultSpec::Equivocate { .. })
        && session.first_conflict(fault.id).is_none()
    {
        let runs = if count > 1 { "each run" } else { "runs" };
        return format!("{who} {runs} as two copies, which talk to different peers");
    }
    if let FaultSpec::Correlated { effect, .. } = fault.spec.inner()
        && let Some((domain, name)) = failure_domain(session, fault)
    {
        return describe_correlated((domain.word(), Some(&name)), *effect, &[]);
    }
    effect(&fault.spec, (&who, count > 1), targets.unwrap_or_default())
}

/// Returns the kind and the name of the failure domain that a correlated fault hit.
pub(crate) fn failure_domain(session: &Session, fault: &Fault) -> Option<(Domain, String)> {
    let FaultSpec::Correlated { domain, name, of, effect, .. } = fault.spec.inner() else {
        return None;
    };
    let member = match of {
        Some(Target::Node(node)) => Some(*node),
        // The targets of a cut are its smaller side, which need not be the domain.
        _ if *effect == Effect::CutOff => None,
        _ => session.targets_of(fault.id)?.first().copied(),
    };
    Some((*domain, name.clone().or_else(|| session.scenario().domain_of(member?, *domain))?))
}

/// Describes a fault according to its status. A latent fault has had no effect yet, so it is
/// described as pending: `n1 is set to leak memory`.
pub(crate) fn describe_with_status(session: &Session, fault: &Fault, stage: FaultStatus) -> String {
    use FaultSpec as F;
    let targets = session.targets_of(fault.id).filter(|targets| !targets.is_empty());
    let (FaultStatus::Dormant, Some(targets)) = (stage, targets) else {
        return broke(session, fault);
    };
    let (is, has) = if targets.len() > 1 { ("are", "have") } else { ("is", "has") };
    let who = names(targets, 3);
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
        | F::Replay { .. }) => effect(spec, (&format!("{who} {is} set to"), true), targets),
        F::ChannelOmission { to, rate, .. } => {
            format!("the link from {who} to {to} is set to drop {rate}")
        }
        F::GrayLink { .. } => format!("{who} {has} a lossy link to clients"),
        F::FlipBit { .. } if !is_sudden(&fault.spec) => format!("{who} {is} set to flip bits"),
        F::WrongCore { .. } => format!("{who} {has} a faulty CPU core"),
        F::Surge { factor } => format!("the load is set to rise {factor}-fold"),
        // For any other fault, use the same description as for an active fault, since it is true
        // even before the fault has an effect.
        _ => broke(session, fault),
    }
}

/// Names a fault's class and variant: `receive omission`, `timing: GC pause`.
pub(crate) fn fault_name(spec: &FaultSpec) -> String {
    let variant = spec.title();
    match spec.inner() {
        _ if spec.sentence().is_some() => format!("{}: {variant}", faults::class(spec).title()),
        // For these faults, omit the class, because the variant's name already includes it, as in
        // `receive omission`.
        FaultSpec::CrashStop { .. }
        | FaultSpec::SendOmission { .. }
        | FaultSpec::ReceiveOmission { .. }
        | FaultSpec::ChannelOmission { .. }
        | FaultSpec::Partition { kind: Cut::Complete | Cut::Partial, .. } => variant.to_owned(),
        _ => format!("{}: {variant}", faults::class(spec).title()),
    }
}

/// Describes a fault. A target such as "the leader" is replaced by the nodes actually affected,
/// since leadership may have changed.
pub fn fault(session: &Session, fault: &Fault) -> String {
    let role = fault
        .spec
        .target()
        .filter(|target| matches!(target, Target::Leader | Target::NextLeader | Target::Chosen(_)));
    let named = role.zip(session.targets_of(fault.id)).map(|(role, targets)| match targets {
        [_, _, _, _, _, _, ..] => (role, Target::Named(vec![format!("{} nodes", targets.len())])),
        few => (role, Target::Nodes(few.to_vec())),
    });
    let name =
        |target: &Target| named.clone().filter(|(role, _)| *role == target).map(|(_, to)| to);
    fault.spec.clone().aimed(name).to_string()
}

/// Lists members by name, or counts them if there are more than `most`: `n1 n2`, `7 nodes`.
pub fn group(members: impl ExactSizeIterator<Item = Address>, most: usize) -> String {
    if members.len() > most {
        return format!("{} nodes", members.len());
    }
    members.map(|member| member.to_string()).collect::<Vec<_>>().join(" ")
}

/// Lists addresses in prose, or counts them if there are more than `most`.
pub fn names(members: &[Address], most: usize) -> String {
    match members {
        many if many.len() > most => english::count(many.len(), "node"),
        [] => "no node".to_owned(),
        _ => english::list(members, "and"),
    }
}

/// Formats a rate as a quantifier: `50% of`, `all`.
fn quantifier(rate: Rate) -> String {
    if rate == Rate::ALWAYS { "all".to_owned() } else { format!("{rate} of") }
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

/// Builds a sentence such as `the link from n1 to n2 is slow`. `one` is the ending for a single
/// link (`is slow`), and `many` is the ending for several (`are slow`).
fn describe_links((from, several): (&str, bool), to: &Target, [one, many]: [&str; 2]) -> String {
    let (to, to_several) = match to {
        Target::Nodes(nodes) => {
            // Leave `from` out of the recipients, because a node has no link to itself.
            let others: Vec<Address> =
                nodes.iter().copied().filter(|it| it.to_string() != from).collect();
            (names(&others, 3), others.len() > 1)
        }
        other => (other.to_string(), *other == Target::All),
    };
    if several || to_several {
        format!("the links from {from} to {to} {many}")
    } else {
        format!("the link from {from} to {to} {one}")
    }
}

fn describe_bit_flip(site: CorruptionSite, who: &str) -> String {
    match site {
        CorruptionSite::Memory => format!("a bit flipped in memory on {who}"),
        CorruptionSite::Disk => format!("a bit flipped on the disk of {who}"),
        _ => format!("bits flip in messages from {who}"),
    }
}

/// Describes a fault's effect on `who`, which may be several nodes.
#[expect(clippy::too_many_lines, reason = "one sentence for each fault")]
fn effect(spec: &FaultSpec, (who, several): (&str, bool), targets: &[Address]) -> String {
    use FaultSpec as F;
    let (s, is, has) = if several { ("", "are", "have") } else { ("s", "is", "has") };
    match spec {
        F::CrashStop { .. } | F::CrashRecovery { disk: CrashDurability::Durable, .. } => {
            format!("{who} crashed")
        }
        F::CrashRecovery { disk: CrashDurability::UnsyncedLost, .. } => format!("{who} lost power"),
        F::CrashRecovery { down: Span::ZERO, .. } => format!("{who} lost all data"),
        F::CrashRecovery { .. } => format!("{who} crashed and lost all data"),
        F::Kill { .. } => format!("{who} exited and refuse{s} connections"),
        F::Errors { rate, .. } => format!("{who} fail{s} {} requests", quantifier(*rate)),
        F::ForgetfulDisk { .. } => format!("{who} {has} a disk that only pretends to save"),
        F::SendOmission { rate, .. } => {
            format!("{who} drop{s} {} outgoing messages", quantifier(*rate))
        }
        F::ReceiveOmission { rate, .. } => {
            format!("{who} drop{s} {} incoming messages", quantifier(*rate))
        }
        F::ChannelOmission { to, rate, .. } => {
            format!("{} {rate}", describe_links((who, several), to, ["drops", "drop"]))
        }
        F::Slow { by, .. } => format!("{who} take{s} {} longer per message", format_exact(*by)),
        F::Pause { .. } => format!("{who} paused"),
        F::ClockStep { by, .. } => format!("the clock on {who} jumped by {by}"),
        F::ClockDrift { ppm, .. } => {
            format!("the clock on {who} runs {}", if *ppm > 0 { "fast" } else { "slow" })
        }
        F::SlowLink { to, .. } => describe_links((who, several), to, ["is slow", "are slow"]),
        F::SlowDisk { by, .. } => format!("disk writes on {who} take {} longer", format_exact(*by)),
        F::FrozenDisk { .. } => format!("the disk on {who} stalled"),
        F::FullDisk { .. } => format!("the disk on {who} is full"),
        F::EarlyAnswer { .. } => format!("{who} acknowledge{s} before fsync"),
        F::Gray { rate, delay: None, .. } => {
            format!("{who} drop{s} {} client requests", quantifier(*rate))
        }
        F::Gray { rate, .. } => format!("{who} delay{s} {} client requests", quantifier(*rate)),
        F::Leak { .. } => format!("{who} leak{s} memory"),
        F::GrayContent { content: Content::Stale, .. } => format!("{who} serve{s} stale data"),
        F::GrayContent { .. } => format!("{who} serve{s} corrupt data"),
        F::GrayLink { rate, .. } => format!("{} requests to {who} are lost", quantifier(*rate)),
        F::Equivocate { .. } => format!("{who} send{s} conflicting messages"),
        F::Lie { says: LieKind::Denial, .. } => format!("{who} retract{s} earlier messages"),
        F::Lie { .. } => format!("{who} send{s} false messages"),
        F::Withhold { .. } => format!("{who} withhold{s} messages from some nodes"),
        F::Replay { .. } => format!("{who} replay{s} old messages"),
        F::FlipBit { place, .. } => describe_bit_flip(*place, who),
        F::WrongCore { .. } => format!("a CPU core on {who} miscalculates"),
        F::Correlated { domain, name, effect, .. } => {
            describe_correlated((domain.word(), name.as_deref()), *effect, targets)
        }
        F::Config { change, every, .. } => {
            (match change {
                Change::DropPeers => format!("{who} {has} an empty peer list"),
                Change::NoSync => format!("fsync is disabled on {who}"),
                Change::SlowTimers(factor) => {
                    format!("timeouts on {who} are {factor} times too long")
                }
                Change::BadVersion => format!("{who} run{s} a release that crashes"),
            }) + if every.is_some() { ", rolled out in stages" } else { "" }
        }
        F::OwnSetting { .. } => format!("{who} {has} different settings"),
        F::SoftwareBug { .. } => format!("{who} {has} a software bug"),
        F::Surge { factor } => format!("clients send {factor} times as many requests"),
        F::Burst { calls } => format!("{calls} requests arrived at once"),
        F::Partition { kind, .. } => match kind {
            Cut::Complete => format!("{who} {is} partitioned from the rest"),
            Cut::Partial => format!("{who} can reach only one other node"),
            Cut::CannotSend => format!("{who} can receive but not send"),
            Cut::CannotReceive => format!("{who} can send but not receive"),
        },
        F::After { fault, .. } => effect(fault, (who, several), targets),
    }
}

/// Describes the effect of a correlated fault on a failure domain.
fn describe_correlated(
    (domain, name): (&str, Option<&str>),
    effect: Effect,
    targets: &[Address],
) -> String {
    let which = match (name, targets) {
        (Some(name), _) => format!("{domain} {name}"),
        (None, []) => format!("a {domain}"),
        (None, nodes) => format!("the {domain} of {}", names(nodes, 2)),
    };
    let did = match effect {
        Effect::PowerLoss => "lost power",
        Effect::CutOff => "is partitioned",
        Effect::Slow(_) => "is slow",
        Effect::Poison => "is in a crash loop",
    };
    format!("{which} {did}")
}

/// Describes how the fault-tolerance mechanism `by` stopped an error at the node `who`. The error
/// originated at `from`. `verb` selects the tense: `stops` or `stopped`.
pub fn contained(who: impl Display, by: &str, from: Address, verb: &str) -> String {
    let (who, from, by) = (who.to_string(), from.to_string(), mechanisms::title(by));
    if who == from {
        format!("{by} {verb} an error within {who}")
    } else {
        format!("{who}: {by} {verb} a message from {from}")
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
pub fn loud(spec: &FaultSpec) -> &'static str {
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
        F::SlowLink { .. } if spec.sentence().is_some() => "TIMING",
        F::SlowLink { .. } => "SLOW LINK",
        F::EarlyAnswer { .. } => "TOO EARLY",
        F::SlowDisk { .. } => "SLOW DISK",
        F::FrozenDisk { .. } => "DISK STALL",
        F::Gray { .. } | F::GrayLink { .. } | F::GrayContent { .. } | F::Leak { .. } => "GRAY",
        F::Equivocate { .. } | F::Lie { .. } | F::Withhold { .. } | F::Replay { .. } => "BYZANTINE",
        F::FlipBit { .. } => "BIT FLIP",
        F::WrongCore { .. } => "CORRUPTION",
        F::Correlated { .. } => "CORRELATED",
        F::Config { .. } | F::OwnSetting { .. } => "BAD CONFIG",
        F::SoftwareBug { .. } => "BUG",
        F::Surge { .. } | F::Burst { .. } => "OVERLOAD",
        F::Partition { .. } => "PARTITION",
        F::After { fault, .. } => loud(fault),
    }
}

/// Names a fault's variant in at most twelve characters, so that the name fits in the smallest node
/// boxes on the screen.
pub const fn mark(spec: &FaultSpec) -> &'static str {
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
        F::SlowLink { .. } => "slow link",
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
        F::WrongCore { .. } => "faulty core",
        F::Correlated { effect: Effect::PowerLoss, .. } => "power loss",
        F::Correlated { effect: Effect::CutOff, .. } => "partitioned",
        F::Correlated { effect: Effect::Poison, .. } => "crash loop",
        F::Config { change: Change::DropPeers, .. } => "no peers",
        F::Config { change: Change::NoSync, .. } => "no fsync",
        F::Config { change: Change::SlowTimers(_), .. } => "slow timers",
        F::Config { change: Change::BadVersion, .. } => "bad release",
        F::OwnSetting { .. } => "config drift",
        F::SoftwareBug { .. } => "software bug",
        F::Surge { .. } | F::Burst { .. } => "overload",
        F::Partition { kind: Cut::Complete, isolate } if is_group(isolate) => "split",
        F::Partition { kind: Cut::Complete, .. } => "isolated",
        F::Partition { kind: Cut::Partial, .. } => "partial",
        F::Partition { kind: Cut::CannotSend, .. } => "no outbound",
        F::Partition { kind: Cut::CannotReceive, .. } => "no inbound",
        F::After { fault, .. } => mark(fault),
    }
}

const fn is_group(target: &Target) -> bool {
    match target {
        Target::Nodes(nodes) => nodes.len() > 1,
        Target::Chosen(choice) => choice.is_many(),
        _ => false,
    }
}

/// Formats a protocol-specific event from the template `name`, replacing `#` with the first of
/// `numbers`: `n1 makes n4 a member`. Returns `None` if `name` has no `#`.
pub fn remark(who: &str, name: &str, numbers: [u64; 2]) -> Option<String> {
    let (does, rest) = name.split_once('#')?;
    Some(format!("{who} {does}{}{rest}", numbers[0]))
}

/// Like `broke`, but always in the present tense.
fn happens(session: &Session, fault: &Fault) -> String {
    use FaultSpec as F;
    let targets = session.targets_of(fault.id).unwrap_or_default();
    let service = crate::lab::Names::of(session.scenario()).service_of(targets);
    let who = service.clone().unwrap_or_else(|| names(targets, 5));
    let is_one = targets.len() == 1 || service.is_some();
    let pick = |one: &str, many: &str| format!("{who} {}", if is_one { one } else { many });
    match fault.spec.inner() {
        _ if fault.spec.sentence().is_some() || targets.is_empty() => broke(session, fault),
        F::CrashStop { .. } | F::CrashRecovery { disk: CrashDurability::Durable, .. } => {
            pick("crashes", "crash")
        }
        F::CrashRecovery { disk: CrashDurability::UnsyncedLost, .. } => {
            pick("loses power", "lose power")
        }
        F::CrashRecovery { down: Span::ZERO, .. } => pick("loses its disk", "lose their disks"),
        F::CrashRecovery { .. } => pick("crashes and loses its disk", "crash and lose their disks"),
        F::Kill { .. } => pick("exits and refuses connections", "exit and refuse connections"),
        F::Pause { .. } => pick("pauses", "pause"),
        F::ClockStep { by, .. } => {
            let by = by.to_string();
            let way = if by.starts_with('-') { "back" } else { "ahead" };
            format!("the clock on {who} jumps {way} by {}", by.trim_start_matches(['-', '+']))
        }
        F::FrozenDisk { .. } => format!("the disk on {who} stalls"),
        F::FlipBit { place, .. } if is_sudden(&fault.spec) => {
            format!("a bit flips {} {who}", place.words())
        }
        F::ChannelOmission { .. } => format!("{} of the messages", broke(session, fault)),
        F::Burst { .. } => "a burst of requests arrives".to_owned(),
        F::Correlated { domain, effect: Effect::PowerLoss, .. } => {
            format!("the {} of {who} loses power", domain.word())
        }
        _ => broke(session, fault),
    }
}

/// Returns when a fault began and ended, if it has ended. A burst ends at once.
pub(crate) fn period(session: &Session, fault: &Fault) -> Option<(Instant, Instant)> {
    let history = session.fault_history(fault.id);
    let (_, began) = history.applied?;
    let own = match fault.spec.inner() {
        FaultSpec::Burst { .. } => Some(Span::ZERO),
        FaultSpec::Kill { down, .. } => lasts(&fault.spec).or(*down),
        // What these did stays done, even if the fault is healed.
        FaultSpec::ClockStep { .. } | FaultSpec::FlipBit { .. } if is_sudden(&fault.spec) => {
            return None;
        }
        _ => lasts(&fault.spec),
    };
    let ends = own.map(|span| began + span).into_iter().chain(history.healed.map(|it| it.1));
    Some((began, ends.min().filter(|end| *end <= session.clock())?))
}

/// Returns the words that add a fault's duration to its description, if it ended before `limit`.
fn ending(session: &Session, fault: &Fault, limit: Instant) -> Option<String> {
    use FaultSpec as F;
    let (began, ended) = period(session, fault).filter(|it| it.0 < it.1 && it.1 <= limit)?;
    let span = format_rounded(ended.since(began));
    Some(match fault.spec.inner() {
        _ if fault.spec.sentence().is_some() => return None,
        F::CrashStop { .. } | F::CrashRecovery { .. } | F::Kill { .. } => {
            format!(", restarting {span} later")
        }
        _ => format!(" for {span}"),
    })
}

/// Describes some faults in one sentence, in the order in which they took effect. Says how long each
/// lasted, if it ended before the failure did, at `failure_end`. Returns the sentence with the time
/// of the first fault.
pub(crate) fn sequence(
    session: &Session,
    ids: &[FaultId],
    failure_end: Instant,
) -> Option<(Instant, String)> {
    const LISTED_MAX: usize = 3;
    let began = |fault: &Fault| {
        let first = session.activation_of(fault.id).and_then(|id| session.record(id));
        first.filter(|_| matches!(fault.spec, FaultSpec::After { .. })).map_or(fault.at, |it| it.at)
    };
    let all = session.faults().into_iter().filter(|(it, _)| ids.contains(&it.id));
    let mut faults: Vec<(Instant, Fault)> = all.map(|(it, _)| (began(&it), it)).collect();
    faults.order_by_key(|(at, fault)| (*at, fault.id));
    let mut text = String::new();
    for (index, (at, fault)) in faults.iter().enumerate().take(LISTED_MAX) {
        let joint = match index.checked_sub(1) {
            None => "",
            Some(before) if faults[before].0 == *at => ", and ",
            Some(_) => ", then ",
        };
        let ending = ending(session, fault, failure_end).unwrap_or_default();
        text = format!("{text}{joint}{}{ending} ({})", happens(session, fault), fault.id);
    }
    if faults.len() > LISTED_MAX {
        text.push_str(", and more faults follow");
    }
    Some((faults.first()?.0, text))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::FAULTS;

    #[test]
    fn every_variant_has_a_short_description_naming_its_target() {
        let n1 = Address::Node(1);
        for variant in FAULTS.iter().flat_map(|class| class.variants) {
            let spec = (variant.make)(&Target::Node(n1), 5);
            let text = effect(&spec, ("n1", false), &[n1]);
            let is_of_all = matches!(spec, FaultSpec::Surge { .. } | FaultSpec::Burst { .. });
            assert!(text.contains("n1") || is_of_all, "{text}");
            assert!(text.len() <= 44, "{text}");
            assert!(mark(&spec).len() <= 12, "{}", variant.name);
            assert!(loud(&spec).len() <= 10, "{}", variant.name);
        }
    }

    #[test]
    fn several_nodes_take_a_plural_verb() {
        let partition = FaultSpec::Partition { kind: Cut::Complete, isolate: Target::All };
        let replay = (crate::faults::classes::byzantine::REPLAY.make)(&Target::All, 5);
        assert!(effect(&partition, ("n1 and n2", true), &[]).starts_with("n1 and n2 are "));
        assert!(effect(&partition, ("n1", false), &[]).starts_with("n1 is "));
        assert_eq!(effect(&replay, ("6 nodes", true), &[]), "6 nodes replay old messages");
    }

    #[test]
    fn names_lists_or_counts_nodes() {
        let all: Vec<Address> = (1..=4).map(Address::Node).collect();
        assert_eq!(names(&all[..1], 3), "n1");
        assert_eq!(names(&all[..3], 3), "n1, n2 and n3");
        assert_eq!(names(&all, 3), "4 nodes");
    }
}
