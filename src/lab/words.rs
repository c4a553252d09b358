//! The voice of the lab: what broke and what went wrong, in plain words and few.
//!
//! Here: sentences that name somebody and say what that one did or got. They are short enough for
//! a column of the screen, and mean the same in a lesson, a picture and a report. Absent on
//! purpose: colours and glyphs, and the names of properties, which are for files.

use std::fmt::Display;

use crate::faults::{Change, Cut, Effect, FaultSpec, Target};
use crate::oracles::evidence::Evidence;
use crate::oracles::{Finding, Subject};
use crate::protocols::raft::NEXT_MEMBERS;
use crate::sim::{Address, Content, Mood, Note, Rate, Span, Spot, Untruth};

use super::act::Fault;
use super::session::Session;

/// Tells what a fault did, and to whom: `n1 stopped`. Who led when it struck is named, since
/// another node may lead by now.
pub fn broke(session: &Session, fault: &Fault) -> String {
    let struck = session.struck(fault.id).filter(|struck| !struck.is_empty());
    if let (FaultSpec::After { event, .. }, None) = (&fault.spec, struck) {
        return format!("a fault waits until {}", event.words());
    }
    let whom = match (struck, fault.spec.target()) {
        (Some(struck), Some(Target::Leader | Target::NextLeader | Target::Chosen(_))) => {
            names(struck, 3)
        }
        (_, Some(Target::Node(node))) => node.to_string(),
        (_, Some(Target::Nodes(nodes))) => names(nodes, 3),
        (_, Some(target)) => target.to_string(),
        (_, None) => String::new(),
    };
    let is_system = session.scenario().services().is_some();
    if is_system && matches!(fault.spec, FaultSpec::Lie { .. }) {
        // A part of a system has a flaw rather than a will.
        return agreeing(&format!("{whom} gives wrong answers"), &whom);
    }
    agreeing(&told(&fault.spec, &whom, struck.unwrap_or_default()), &whom)
}

/// Puts the verb of a sentence into the plural where several did it: `n1 and n2 are cut off`.
fn agreeing(text: &str, whom: &str) -> String {
    let several = whom.contains(" and ") || whom.ends_with(" nodes");
    let rest = text.strip_prefix(whom).and_then(|rest| rest.strip_prefix(' '));
    let Some(rest) = rest.filter(|_| several) else { return text.to_owned() };
    let (verb, more) = rest.split_at(rest.find([' ', ':', ',']).unwrap_or(rest.len()));
    let plural = match verb {
        "is" => "are",
        "was" => "were",
        "has" => "have",
        "denies" => "deny",
        "misses" => "miss",
        verb => verb.strip_suffix('s').unwrap_or(verb),
    };
    format!("{whom} {plural}{more}")
}

/// Names some members as a sentence does, and counts them where they are more than `most`.
pub fn names(members: &[Address], most: usize) -> String {
    match members {
        many if many.len() > most => format!("{} nodes", many.len()),
        [] => "nobody".to_owned(),
        [one] => one.to_string(),
        [rest @ .., last] => {
            let rest: Vec<String> = rest.iter().map(ToString::to_string).collect();
            format!("{} and {last}", rest.join(", "))
        }
    }
}

/// Writes a share of something as a person says it: `half of`.
fn of(rate: Rate) -> String {
    match rate.to_string().as_str() {
        "100%" => "all of".to_owned(),
        "50%" => "half of".to_owned(),
        other => format!("{other} of"),
    }
}

/// Says how many of all calls: `half of all calls`, `all calls`.
fn calls(rate: Rate) -> String {
    match of(rate).as_str() {
        "all of" => "all calls".to_owned(),
        of => format!("{of} all calls"),
    }
}

/// Returns whether a fault is over in an instant, so that one may say how long ago it was.
pub const fn is_sudden(spec: &FaultSpec) -> bool {
    match spec {
        FaultSpec::CrashStop { .. }
        | FaultSpec::CrashRecovery { .. }
        | FaultSpec::Pause { .. }
        | FaultSpec::FrozenDisk { .. }
        | FaultSpec::ClockStep { .. }
        | FaultSpec::Burst { .. } => true,
        FaultSpec::FlipBit { place, .. } => matches!(place, Spot::Memory | Spot::Disk),
        FaultSpec::Correlated { effect, .. } => matches!(effect, Effect::PowerLoss),
        FaultSpec::After { fault, .. } => is_sudden(fault),
        _ => false,
    }
}

fn told(spec: &FaultSpec, who: &str, struck: &[Address]) -> String {
    match spec {
        FaultSpec::CrashStop { .. } => format!("{who} stopped"),
        FaultSpec::CrashRecovery { disk, .. } => match disk {
            Mood::Durable => format!("{who} crashed"),
            Mood::UnsyncedLost => format!("{who} lost power and its newest writes"),
            Mood::Wiped => format!("{who} crashed and lost its disk"),
        },
        FaultSpec::ForgetfulDisk { .. } => format!("{who}'s disk won't keep what it confirms"),
        FaultSpec::SendOmission { rate, .. } => format!("{} what {who} says is lost", of(*rate)),
        FaultSpec::ReceiveOmission { rate, .. } => {
            format!("{who} misses {} its messages", of(*rate))
        }
        FaultSpec::ChannelOmission { to, rate, .. } => {
            format!("the link from {who} to {to} loses {rate}")
        }
        FaultSpec::Slow { by, .. } => format!("{who} is slow: {by} a step"),
        FaultSpec::Pause { .. } => format!("{who} froze"),
        FaultSpec::ClockStep { by, .. } if struck.len() > 1 => {
            format!("{who}'s clocks jumped {by}")
        }
        FaultSpec::ClockStep { by, .. } => format!("{who}'s clock jumped {by}"),
        FaultSpec::ClockDrift { ppm, .. } => {
            let runs = if struck.len() > 1 { "clocks run" } else { "clock runs" };
            format!("{who}'s {runs} too {}", if *ppm > 0 { "fast" } else { "slow" })
        }
        FaultSpec::SlowLink { to, .. } => format!("the link from {who} to {to} is slow"),
        FaultSpec::SlowDisk { .. } | FaultSpec::FrozenDisk { .. } | FaultSpec::FullDisk { .. } => {
            written(spec, who)
        }
        FaultSpec::EarlyAnswer { .. } => format!("{who} answers before its disk has it"),
        FaultSpec::Gray { rate, delay: None, .. } => format!("{who} ignores {}", calls(*rate)),
        FaultSpec::Gray { rate, delay: Some(_), .. } => format!("{who} delays {}", calls(*rate)),
        FaultSpec::Leak { .. } => format!("{who} leaks memory"),
        FaultSpec::GrayContent { content: Content::Stale, .. } => {
            format!("{who} answers some keys from an old copy")
        }
        FaultSpec::GrayContent { content: Content::Wrong, .. } => {
            format!("{who} answers some keys wrongly")
        }
        FaultSpec::GrayLink { rate, .. } => format!("{} to {who} are lost", calls(*rate)),
        FaultSpec::Equivocate { .. } => format!("{who} tells two stories"),
        FaultSpec::Lie { says: Untruth::Denial, .. } => format!("{who} denies what it promised"),
        FaultSpec::Lie { .. } => format!("{who} lies"),
        FaultSpec::Withhold { .. } => format!("{who} says nothing to some"),
        FaultSpec::Replay { .. } => format!("{who} repeats old messages"),
        FaultSpec::FlipBit { place, .. } => match place {
            Spot::Memory => format!("a bit flipped in {who}'s memory"),
            Spot::Disk => format!("a bit flipped on {who}'s disk"),
            Spot::Transit | Spot::Core => format!("bits flip in what {who} sends"),
        },
        FaultSpec::WrongCore { .. } => format!("a core of {who} miscalculates"),
        FaultSpec::Correlated { domain, name, effect, .. } => {
            struck_together((domain.word(), name.as_deref()), *effect, who, struck)
        }
        FaultSpec::Config { change, .. } => changed(*change, who),
        FaultSpec::OwnSetting { .. } => format!("{who} has settings of its own"),
        FaultSpec::Surge { factor } => format!("clients call {factor} times as often"),
        FaultSpec::Burst { calls } => format!("{calls} calls came at once"),
        FaultSpec::Partition { kind, .. } => match kind {
            Cut::Complete => format!("{who} is cut off"),
            Cut::Partial => format!("{who} is cut off from all but one"),
            Cut::CannotSend => format!("{who} can hear, but can't speak"),
            Cut::CannotReceive => format!("{who} can speak, but can't hear"),
        },
        FaultSpec::After { fault, .. } => told(fault, who, struck),
    }
}

/// Tells what was set wrongly.
fn changed(change: Change, who: &str) -> String {
    match change {
        Change::DropPeers => format!("{who} was told of no peers"),
        Change::NoSync => format!("{who} was set not to wait for its disk"),
        Change::SlowTimers(factor) => format!("{who}'s timers run {factor} times as long"),
        Change::BadVersion => format!("{who} got a version that crashes"),
    }
}

/// Tells what is wrong with a disk.
fn written(spec: &FaultSpec, who: &str) -> String {
    match spec {
        FaultSpec::SlowDisk { by, .. } => format!("{who}'s disk is slow: {by} a write"),
        FaultSpec::FrozenDisk { .. } => format!("{who}'s disk froze"),
        _ => format!("{who}'s disk is full"),
    }
}

/// Tells what one cause did to a whole place or version.
fn struck_together(
    (what, name): (&str, Option<&str>),
    effect: Effect,
    who: &str,
    struck: &[Address],
) -> String {
    let which = match name {
        Some(name) => format!("{what} {name}"),
        None if struck.len() < 2 => format!("{who}'s {what}"),
        None => format!("{who}'s {what} ({} nodes)", struck.len()),
    };
    let did = match effect {
        Effect::PowerLoss => "lost power",
        Effect::CutOff => "is cut off",
        Effect::Slow(_) => "is slow",
        Effect::Poison => "crashes again and again",
    };
    format!("{which} {did}")
}

/// Says what a rule has stopped, on whom; `verb` is `stops` or `stopped`.
pub fn contained(who: impl Display, by: &str, from: Address, verb: &str) -> String {
    let (who, from) = (who.to_string(), from.to_string());
    if who == from {
        format!("{by} {verb} an error within {who}")
    } else {
        format!("{who}: {by} {verb} what {from} sent")
    }
}

/// Returns after what time a fault is over by itself, where it stops a node for a while.
pub const fn lasts(spec: &FaultSpec) -> Option<Span> {
    match spec {
        FaultSpec::CrashRecovery { down, .. } => Some(*down),
        FaultSpec::Pause { lasts, .. } => *lasts,
        FaultSpec::After { lasts: Some(lasts), .. } => Some(*lasts),
        FaultSpec::After { fault, .. } => self::lasts(fault),
        _ => None,
    }
}

/// Names what went wrong after what somebody got, not after the property that broke: `stale read of
/// k3`. What has no short name is told by the oracle's own sentence.
pub fn found(finding: &Finding) -> String {
    headline(&Evidence::of(finding, |_| None))
}

/// Like [`found`], but more specific, since the evidence records are available.
pub(crate) fn headline(evidence: &Evidence<'_>) -> String {
    let finding = evidence.finding;
    let text = || finding.text.clone();
    match (finding.property, finding.subject) {
        ("available", Subject::Call(client, _)) => format!("no answer for {client}"),
        ("on time", Subject::Call(client, _)) => format!("late answer for {client}"),
        ("linearizable" | "regular", Subject::Key(key)) if evidence.is_invented_value() => {
            format!("read of k{key}: a value that nobody wrote")
        }
        ("linearizable" | "regular", Subject::Key(key)) => format!("stale read of k{key}"),
        ("regular", Subject::Call(client, _)) => format!("stale read for {client}"),
        ("durable" | "no lost update", _) => "an acknowledged write is lost".to_owned(),
        ("no lost write", _) if finding.evidence.len() > 2 => {
            "acknowledged writes are lost".to_owned()
        }
        ("no lost write", _) => "1 acknowledged write is lost".to_owned(),
        ("no leader", _) => "nobody leads".to_owned(),
        ("two leaders", Subject::Pair(a, b)) => format!("{a} and {b} both lead"),
        ("stale leader", Subject::Node(who)) => format!("{who} thinks it still leads"),
        ("false suspicion", Subject::Pair(who, whom)) => format!("{who} thinks {whom} is dead"),
        ("gray failure", Subject::Pair(who, _) | Subject::Node(who)) => {
            format!("{who} fails its users, and its monitor sees nothing")
        }
        ("lacks acknowledged data", Subject::Pair(who, _) | Subject::Node(who)) => {
            format!("{who} lacks acknowledged writes")
        }
        ("diverged log", Subject::Pair(who, _) | Subject::Node(who)) => {
            format!("{who} holds entries that won't last")
        }
        ("resurrection", Subject::Key(key)) => format!("deleted k{key} came back"),
        ("in doubt" | "AC5 termination" | "non-blocking", Subject::Node(who)) => {
            format!("{who} is left in doubt")
        }
        ("AC1 agreement", _) => "one committed, one aborted".to_owned(),
        ("overloaded", Subject::Node(who))
            if matches!(evidence.note(), Some(Note::Taken { .. })) =>
        {
            format!("{who} has no connection left")
        }
        ("overloaded", Subject::Node(who)) => format!("{who} turns calls away"),
        ("locked out", Subject::Node(who)) => format!("{who} can't get in to mend it"),
        ("agreement" | "state machine safety" | "one certificate a number" | "log matching", _) => {
            match evidence.nodes().as_slice() {
                [one, other, ..] if one != other => {
                    format!("{one} and {other} hold different writes")
                }
                _ => "two nodes hold different writes".to_owned(),
            }
        }
        ("proven culprit", Subject::Pair(who, whom)) => format!("{who} can prove that {whom} lied"),
        _ => text(),
    }
}

/// Says in ten letters at most what a fault has made of what it struck, as loud as a headline.
pub fn loud(spec: &FaultSpec) -> &'static str {
    match spec {
        FaultSpec::CrashStop { .. } => "STOPPED",
        FaultSpec::CrashRecovery { disk: Mood::Durable, .. } => "CRASHED",
        FaultSpec::CrashRecovery { disk: Mood::UnsyncedLost, .. } => "NO POWER",
        FaultSpec::CrashRecovery { disk: Mood::Wiped, .. } => "DISK GONE",
        FaultSpec::ForgetfulDisk { .. } => "BAD DISK",
        FaultSpec::SendOmission { rate, .. } if *rate == Rate::ALWAYS => "MUTE",
        FaultSpec::ReceiveOmission { rate, .. } if *rate == Rate::ALWAYS => "DEAF",
        FaultSpec::SendOmission { .. } | FaultSpec::ReceiveOmission { .. } => "LOST MAIL",
        FaultSpec::ChannelOmission { .. } => "BAD LINK",
        FaultSpec::Slow { .. } => "SLOW",
        FaultSpec::Pause { .. } => "FROZEN",
        FaultSpec::ClockStep { .. } | FaultSpec::ClockDrift { .. } => "BAD CLOCK",
        FaultSpec::SlowLink { .. } => "SLOW LINK",
        FaultSpec::EarlyAnswer { .. } => "TOO EARLY",
        FaultSpec::SlowDisk { .. } => "SLOW DISK",
        FaultSpec::FrozenDisk { .. } => "DISK HANGS",
        FaultSpec::FullDisk { .. } => "DISK FULL",
        FaultSpec::Gray { .. } | FaultSpec::GrayLink { .. } => "HALF DEAD",
        FaultSpec::GrayContent { content: Content::Stale, .. } => "STALE DATA",
        FaultSpec::GrayContent { content: Content::Wrong, .. } => "WRONG DATA",
        FaultSpec::Leak { .. } => "IT LEAKS",
        FaultSpec::Equivocate { .. } | FaultSpec::Lie { .. } => "IT LIES",
        FaultSpec::Withhold { .. } => "HALF MUTE",
        FaultSpec::Replay { .. } => "OLD WORDS",
        FaultSpec::FlipBit { .. } => "BIT FLIP",
        FaultSpec::WrongCore { .. } => "BAD SUMS",
        FaultSpec::Correlated { effect, .. } => match effect {
            Effect::PowerLoss => "NO POWER",
            Effect::CutOff => "CUT OFF",
            Effect::Slow(_) => "SLOW",
            Effect::Poison => "CRASH LOOP",
        },
        FaultSpec::Config { change: Change::BadVersion, .. } => "BAD BUILD",
        FaultSpec::Config { .. } => "BAD SETUP",
        FaultSpec::OwnSetting { .. } => "MIXED",
        FaultSpec::Surge { .. } | FaultSpec::Burst { .. } => "RUSH HOUR",
        FaultSpec::Partition { kind, .. } => match kind {
            Cut::Complete | Cut::Partial => "CUT OFF",
            Cut::CannotSend => "MUTE",
            Cut::CannotReceive => "DEAF",
        },
        FaultSpec::After { fault, .. } => loud(fault),
    }
}

/// Says in two words what a fault has made of a node, for the wall of its box.
pub const fn mark(spec: &FaultSpec) -> &'static str {
    match spec {
        FaultSpec::CrashStop { .. } => "stopped",
        FaultSpec::CrashRecovery { disk: Mood::Durable, .. } => "crashed",
        FaultSpec::CrashRecovery { disk: Mood::UnsyncedLost, .. } => "lost power",
        FaultSpec::CrashRecovery { disk: Mood::Wiped, .. } => "disk lost",
        FaultSpec::ForgetfulDisk { .. } => "forgets",
        FaultSpec::SendOmission { .. } => "loses output",
        FaultSpec::ReceiveOmission { .. } => "loses input",
        FaultSpec::ChannelOmission { .. } => "lossy link",
        FaultSpec::Slow { .. } => "slow",
        FaultSpec::Pause { .. } => "frozen",
        FaultSpec::ClockStep { .. } | FaultSpec::ClockDrift { .. } => "wrong clock",
        FaultSpec::SlowLink { .. } => "slow link",
        FaultSpec::EarlyAnswer { .. } => "too early",
        FaultSpec::SlowDisk { .. } => "slow disk",
        FaultSpec::FrozenDisk { .. } => "disk frozen",
        FaultSpec::FullDisk { .. } => "disk full",
        FaultSpec::Gray { .. } | FaultSpec::GrayLink { .. } => "fails users",
        FaultSpec::GrayContent { content: Content::Stale, .. } => "stale data",
        FaultSpec::GrayContent { content: Content::Wrong, .. } => "wrong data",
        FaultSpec::Leak { .. } => "leaks",
        FaultSpec::Equivocate { .. } => "two stories",
        FaultSpec::Lie { .. } => "lies",
        FaultSpec::Withhold { .. } => "half silent",
        FaultSpec::Replay { .. } => "repeats",
        FaultSpec::FlipBit { .. } => "bit flipped",
        FaultSpec::WrongCore { .. } => "wrong sums",
        FaultSpec::Correlated { effect, .. } => match effect {
            Effect::PowerLoss => "lost power",
            Effect::CutOff => "cut off",
            Effect::Slow(_) => "slow",
            Effect::Poison => "crash loop",
        },
        FaultSpec::Config { change, .. } => match change {
            Change::DropPeers => "no peers",
            Change::NoSync => "no sync",
            Change::SlowTimers(_) => "slow timers",
            Change::BadVersion => "bad version",
        },
        FaultSpec::OwnSetting { .. } => "own setting",
        FaultSpec::Surge { .. } | FaultSpec::Burst { .. } => "overloaded",
        FaultSpec::Partition { kind, .. } => match kind {
            Cut::Complete => "cut off",
            Cut::Partial => "half cut off",
            Cut::CannotSend => "can't speak",
            Cut::CannotReceive => "can't hear",
        },
        FaultSpec::After { fault, .. } => mark(fault),
    }
}

/// Tells a remark of a node. Where it has a `#` in it, that stands for its first number, and the
/// remark says what the node does: `n1 makes n4 a member`.
pub fn remark(who: &str, name: &str, numbers: [u64; 2]) -> Option<String> {
    let (does, rest) = name.split_once('#')?;
    Some(format!("{who} {does}{}{rest}", numbers[0]))
}

/// Says what is asked for where that is no switch of a mechanism: other members.
pub fn asked_for(switch: &str, on: bool) -> Option<&'static str> {
    let wish = if on { "others are to be members" } else { "the last members are to be back" };
    (switch == NEXT_MEMBERS).then_some(wish)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::FAULTS;

    #[test]
    fn every_variant_is_told_in_few_words_that_name_whom_it_struck() {
        let n1 = Address::Node(1);
        for variant in FAULTS.iter().flat_map(|class| class.variants) {
            let spec = (variant.make)(&Target::Node(n1), 5);
            let text = told(&spec, "n1", &[n1]);
            let is_of_all = matches!(spec, FaultSpec::Surge { .. } | FaultSpec::Burst { .. });
            assert!(text.contains("n1") || is_of_all, "{text}");
            assert!(text.len() <= 44, "{text}");
            assert!(mark(&spec).len() <= 12, "{}", variant.name);
            assert!(loud(&spec).len() <= 10, "{}", variant.name);
        }
    }

    #[test]
    fn several_have_a_verb_in_the_plural() {
        let told = |text: &str, whom| agreeing(text, whom);
        assert_eq!(told("n1 and n2 is cut off", "n1 and n2"), "n1 and n2 are cut off");
        assert_eq!(told("n1 and n2 lies", "n1 and n2"), "n1 and n2 lie");
        assert_eq!(told("6 nodes lost power", "6 nodes"), "6 nodes lost power");
        assert_eq!(told("n1 is cut off", "n1"), "n1 is cut off");
        assert_eq!(told("n1 and n2's clock jumped", "n1 and n2"), "n1 and n2's clock jumped");
    }

    #[test]
    fn several_are_named_as_a_sentence_does() {
        let all: Vec<Address> = (1..=4).map(Address::Node).collect();
        assert_eq!(names(&all[..1], 3), "n1");
        assert_eq!(names(&all[..3], 3), "n1, n2 and n3");
        assert_eq!(names(&all, 3), "4 nodes");
    }
}
