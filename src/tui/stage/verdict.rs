//! The verdict: the most important true thing of this moment, in twelve characters at most, and in
//! one or two sentences what happened and who is about to do what.
//!
//! It is computed from what the oracles found and from the state of the run, and never written for
//! a scenario. To add one: a line in `BROKEN` or `MILD`, or an arm in `read`.

use crate::faults::{Cut, Effect, FaultSpec};
use crate::lab::{Stage, words};
use crate::oracles::{Finding, Grade};
use crate::sim::{Life, NodeScene, Role, Span};

use super::super::theme::Ink;
use super::super::words::{are_equals, awaits_leader, plain, span, waits};
use super::account::{Account, SHORT};
use super::cluster::crowd::Squares;
use super::count;
use super::stories::Stories;

/// For how long something that was over at once stays the verdict, in virtual time.
const LATELY: Span = Span::secs(2);
/// For how long a call that got no answer in time does.
const JUST_NOW: Span = Span::millis(300);
/// How long a cluster has to serve its clients in spite of a fault before it counts as holding.
const PROVEN: Span = Span::millis(500);

/// What the stage says in block letters, and the sentences beside it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// The word, in capitals.
    pub word: String,
    /// The ink of what it names.
    pub ink: Ink,
    /// What happened, and who is about to do what.
    pub says: [String; 2],
}

/// What an oracle finds, as a verdict.
#[derive(Debug)]
pub struct Kind {
    /// The property that does not hold.
    pub property: &'static str,
    /// The verdict.
    pub word: &'static str,
    /// What that means to whoever relies on the cluster.
    pub means: &'static str,
}

const fn kind(property: &'static str, word: &'static str, means: &'static str) -> Kind {
    Kind { property, word, means }
}

/// Broken promises, the gravest first.
#[rustfmt::skip]
pub static BROKEN: &[Kind] = &[
    kind("durable", "LOST WRITE", "The client was told that it's safe."),
    kind("no lost update", "LOST WRITE", "The client was told that it's safe."),
    kind("no lost write", "LOST WRITE", "The clients were told that they're safe."),
    kind("AC1 agreement", "HALF DONE", "One part of the transaction happened, another didn't."),
    kind("agreement", "FORK", "They'll never agree on it."),
    kind("state machine safety", "FORK", "They'll never agree on it."),
    kind("one certificate a number", "FORK", "They'll never agree on it."),
    kind("IC1", "FORK", "Loyal lieutenants do different things."),
    kind("election safety", "2 ELECTED", "Both may take writes, and one will lose them."),
    kind("linearizable", "STALE READ", "A client was told something that was no longer true."),
    kind("regular", "STALE READ", "A client was told something that was no longer true."),
    kind("leader completeness", "LOST ENTRY", "The new leader lacks what was decided."),
    kind("stale write", "OLD WRITE", "A leader of the past still writes."),
    kind("log matching", "LOGS DIFFER", "Replicas hold different logs."),
    kind("leader append-only", "REWRITTEN", "A leader may only add to its log."),
    kind("one vote a term", "2 VOTES", "Two leaders may win the same election."),
    kind("validity", "MADE UP", "Nobody asked for that value."),
    kind("integrity", "MADE UP", "Nobody wrote that value."),
    kind("resurrection", "CAME BACK", "What was deleted is there again."),
    kind("IC2", "DISOBEYED", "The commander was loyal."),
    kind("AC2 no reversal", "REVERSED", "An outcome must never change."),
    kind("AC3 unanimity", "NO CONSENT", "It takes every YES to commit."),
    kind("AC4 no needless abort", "GAVE UP", "All had said yes, and nothing had failed."),
    kind("accuracy", "NOT DEAD", "It's up, and the group goes on without it."),
    kind("accountability", "MISJUDGED", "An honest node is accused of lying."),
];

/// What is gone for good, so that it stays the verdict.
const LOST: [&str; 4] = ["durable", "no lost update", "no lost write", "AC1 agreement"];

/// What is wrong and breaks no promise yet, the gravest first.
#[rustfmt::skip]
pub static MILD: &[Kind] = &[
    kind("AC5 termination", "IN DOUBT", "It can neither commit nor abort."),
    kind("non-blocking", "BLOCKED", "It waits for a node that is down."),
    kind("in doubt", "IN DOUBT", "It voted yes and may not decide alone."),
    kind("served", "NOT SERVED", "More than one call in ten got no answer."),
    kind("whole", "IN PART", "Pages come, and lack what somebody didn't answer."),
    kind("fresh", "OLD NEWS", "Users see what was true some time ago."),
    kind("metastable", "STUCK", "The cause is gone, and the load of retries keeps it down."),
    kind("overloaded", "OVERLOADED", "More calls come in than it can work off."),
    kind("locked out", "LOCKED OUT", "The tools that would mend it need what is broken."),
    kind("impaired", "IMPAIRED", "It runs, and doesn't do what it's there for."),
    kind("progress", "STUCK", "Nothing is decided, though clients wait."),
    kind("gray failure", "HALF DEAD", "Those that could replace it find it healthy."),
    kind("eventual delivery", "NEVER CAME", "Some nodes will never hear of it."),
    kind("converges", "NOT ALIKE", "The copies don't become equal again."),
    kind("completeness", "UNNOTICED", "A node is down, and the others don't know."),
    kind("strong completeness", "UNNOTICED", "A node is down, and the others don't know."),
    kind("service completeness", "UNNOTICED", "It serves nobody, and nobody is told."),
    kind("eventual accuracy", "MISJUDGED", "It's up, but others still think it's down."),
    kind("proven culprit", "CAUGHT", "Its own signatures prove the lie."),
];

/// Wrong beliefs, which matter most where nobody leads.
#[rustfmt::skip]
pub static BELIEFS: &[Kind] = &[
    kind("false suspicion", "SUSPECTED", "It's up. Silence looks like a crash from afar."),
    kind("false alarm", "FALSE ALARM", "Its users are served well."),
];

/// What other verdicts say in words of their own, or what a verdict would say too much of.
pub static TOLD_OTHERWISE: &[&str] = &[
    "available",
    "on time",
    "no leader",
    "two leaders",
    "stale leader",
    "lacks acknowledged data",
    "diverged log",
];

impl Verdict {
    fn new(word: &str, ink: Ink, first: String, second: String) -> Verdict {
        Verdict { word: word.to_owned(), ink, says: [first, second] }
    }

    /// Reads the verdict off the run.
    pub fn read(account: &Account<'_>) -> Verdict {
        let nodes = &account.moment.scene.nodes;
        let equals = are_equals(nodes);
        found(account, BROKEN)
            .or_else(|| too_few(account))
            .or_else(|| if equals { None } else { leaders(account) })
            .or_else(|| found(account, MILD))
            .or_else(|| clients(account))
            .or_else(|| if equals { found(account, BELIEFS) } else { None })
            .or_else(|| struck(account))
            .or_else(|| rumour(account))
            .unwrap_or_else(|| well(account, equals))
    }
}

/// Finds the gravest of some kinds that stands. What was over at once is told for a while.
fn found(account: &Account<'_>, kinds: &[Kind]) -> Option<Verdict> {
    let lasts = |finding: &&&Finding| {
        !finding.breaks_promise()
            || LOST.contains(&finding.property)
            // These say themselves when they are over.
            || matches!(finding.property, "served" | "whole" | "fresh")
            || account.ago(finding.at) <= LATELY
    };
    let standing = || account.moment.standing.iter().filter(lasts);
    let of = |kind: &Kind| standing().rfind(|finding| finding.property == kind.property);
    let (kind, finding) = kinds.iter().find_map(|kind| Some((kind, of(kind)?)))?;
    let ink = if finding.grade == Grade::Failure { Ink::Failure } else { Ink::Error };
    if finding.property == "served" {
        // What the oracle counted when it found this may have become worse, or better.
        let (now, second) = match account.unserved() {
            Some(now) => (now, format!("{} calls wait.", account.open())),
            None => ("Calls are answered again.".to_owned(), kind.means.to_owned()),
        };
        return Some(Verdict::new(kind.word, ink, now, second));
    }
    let stories = account.stories.as_ref().filter(|_| kind.word == "FORK");
    let first = stories.map_or_else(
        || plain(&words::headline(&account.moment.session.evidence(finding))),
        Stories::differ,
    );
    let first = sentence(&first);
    let unseen = finding.grade == Grade::Breach && account.noticed.is_none();
    let seen = if unseen { "No node has noticed. " } else { "" };
    Some(Verdict::new(kind.word, ink, first, format!("{seen}{}", kind.means)))
}

/// Makes a sentence of a few words.
pub(super) fn sentence(text: &str) -> String {
    let mut letters = text.chars();
    let is_name = text.split(' ').next().is_some_and(|word| word.contains(char::is_numeric));
    let first = letters.next().map_or_else(String::new, |first| {
        if is_name { first.to_string() } else { first.to_uppercase().collect() }
    });
    format!("{first}{}{}", letters.as_str(), if text.ends_with('.') { "" } else { "." })
}

/// Says what the newest fault did, and how long ago.
fn what_broke(account: &Account<'_>) -> Option<String> {
    let broken = account.fault.as_ref()?;
    let did = &broken.did;
    Some(match (broken.stage, broken.healed) {
        (Stage::Healed, Some(at)) => {
            sentence(&format!("{did}; healed {} ago", span(account.ago(at))))
        }
        (Stage::Healed, None) => sentence(&format!("{did}; that is healed")),
        _ if words::is_sudden(&broken.fault.spec) => {
            sentence(&format!("{did} {} ago", span(account.ago(broken.at))))
        }
        _ => sentence(did),
    })
}

/// Says that nobody leads, or that several believe to.
fn leaders(account: &Account<'_>) -> Option<Verdict> {
    let leaders = account.leaders();
    let up = account.moment.scene.nodes.iter().filter(|node| node.life == Life::Up);
    let is_missed = up.into_iter().any(|node| awaits_leader(node.glance.role));
    match leaders.as_slice() {
        [] => is_missed.then(|| leaderless(account)),
        [newest, .., old] if newest.glance.role.is_alone() => {
            let word = format!("{} LEADERS", leaders.len());
            let first = what_broke(account)
                .unwrap_or_else(|| format!("{} and {} both lead.", newest.address, old.address));
            let second = format!("{} doesn't know that {} took over.", old.address, newest.address);
            Some(Verdict::new(&word, Ink::Error, first, second))
        }
        _ => None,
    }
}

fn leaderless(account: &Account<'_>) -> Verdict {
    let next = match (count::votes(account), count::next_to_ask(account)) {
        (Some(votes), _) => {
            let (who, have, need) = (votes.candidate, votes.have, votes.need);
            format!("{who} asks for votes: it has {have} and needs {need}.")
        }
        (None, Some((who, left))) if account.noticed.is_some() => {
            format!("{who} will ask for votes in {}.", span(left))
        }
        (None, Some((who, left))) if account.gap.is_some() || account.fault.is_some() => {
            format!("Nobody knows yet. {who} will notice in {}.", span(left))
        }
        (None, Some((who, left))) => format!("{who} will ask first, in {}.", span(left)),
        (None, None) => match account.noticed {
            Some((_, who, whom)) => format!("{who} has noticed that {whom} is silent."),
            None => "Nobody has noticed yet.".to_owned(),
        },
    };
    // Before the first election there is nothing to lack.
    if account.gap.is_none() && account.fault.is_none() {
        let nodes = account.moment.scene.nodes.len();
        let first = format!("{nodes} nodes have started. They need a leader.");
        return Verdict::new("STARTING", Ink::Title, first, next);
    }
    let first = what_broke(account).unwrap_or_else(|| "The leader has stepped down.".to_owned());
    Verdict::new("NO LEADER", Ink::Error, first, next)
}

/// Says that more nodes are down than the algorithm can do without.
fn too_few(account: &Account<'_>) -> Option<Verdict> {
    let deciders = account.moment.session.scenario().deciders(&account.moment.scene.nodes);
    let (all, most) = (deciders.nodes.len(), deciders.spare);
    let up = deciders.nodes.iter().filter(|node| node.life != Life::Down).count();
    (all - up > most && most > 0).then(|| {
        let down = format!("{up} of {all} nodes are up, and it takes {}.", all - most);
        let (first, second) = match what_broke(account) {
            Some(broke) => (broke, down),
            None => (down, "Nothing can be decided.".to_owned()),
        };
        Verdict::new("TOO FEW UP", Ink::Error, first, second)
    })
}

/// Says that clients get nothing, or get it too late.
fn clients(account: &Account<'_>) -> Option<Verdict> {
    let calls = &account.calls;
    let promised = span(calls.promised);
    let because = || what_broke(account).unwrap_or_else(|| "Nothing is broken.".to_owned());
    if let Some((client, waited)) = calls.waiting.filter(|(_, waited)| *waited > calls.promised) {
        let second = format!("{client} has waited {}. Allowed: {promised}.", span(waited));
        return Some(Verdict::new("NO ANSWER", Ink::Failure, because(), second));
    }
    let failure = |property: &str| {
        let recent = |finding: &&&Finding| account.ago(finding.at) <= JUST_NOW;
        let mut standing = account.moment.standing.iter().filter(recent);
        standing.any(|finding| finding.property == property)
    };
    if failure("available") {
        let second = format!("{} of {} calls got no answer.", calls.unanswered, calls.ended);
        return Some(Verdict::new("NO ANSWER", Ink::Failure, because(), second));
    }
    failure("on time").then(|| {
        let counted = format!("{} of {} answers came too late", calls.late, calls.ended);
        let is_a_lie = account.fault.as_ref().is_some_and(|broken| lies(&broken.fault.spec));
        if is_a_lie && account.broken.is_none_or(|finding| finding.property == "on time") {
            // From a lie one expects worse.
            let second = format!("{counted}, and none was wrong.");
            return Verdict::new("ONLY LATE", Ink::Failure, because(), second);
        }
        Verdict::new("TOO LATE", Ink::Failure, because(), format!("{counted}."))
    })
}

/// Returns whether a node whose fault this is tells others what isn't so.
pub(super) const fn lies(spec: &FaultSpec) -> bool {
    matches!(spec, FaultSpec::Equivocate { .. } | FaultSpec::Lie { .. })
}

/// Returns whether a node whose fault this is says nothing to the others.
pub(super) const fn silences(spec: &FaultSpec) -> bool {
    matches!(
        spec,
        FaultSpec::Pause { .. }
            | FaultSpec::Partition { kind: Cut::Complete | Cut::CannotSend, .. }
            | FaultSpec::Correlated { effect: Effect::CutOff, .. }
    )
}

/// Names what is broken, as long as nobody has taken over and the cluster has not shown that it
/// gets along with it.
fn struck(account: &Account<'_>) -> Option<Verdict> {
    let broken = account.fault.as_ref().filter(|broken| broken.stage != Stage::Healed)?;
    let served = account.ago(broken.at) > PROVEN && account.calls.ended > 0;
    if served || account.leads.is_some() {
        return None;
    }
    let spec = &broken.fault.spec;
    let leader = account.leaders().first().map(|node| node.address);
    let hit = account.moment.session.struck(broken.fault.id).unwrap_or_default();
    let leader_hit = leader.is_some_and(|leader| hit.contains(&leader));
    let second = match (account.noticed, count::next_to_ask(account)) {
        _ if !hit.iter().any(|struck| struck.is_node()) => self::served(account),
        (Some((at, who, _)), _) => format!("{who} noticed after {}.", span(at.since(broken.at))),
        (None, Some((who, left))) if leader_hit && silences(spec) => {
            format!("Nobody knows yet. {who} will notice in {}.", span(left))
        }
        (None, _) if lies(spec) => {
            format!("Nobody suspects that. {}", self::served(account))
        }
        (None, _) => format!("Nobody has noticed. {}", self::served(account)),
    };
    Some(Verdict::new(words::loud(spec), Ink::Active, what_broke(account)?, second))
}

/// Says how far the newest news has come, where nodes gossip.
fn rumour(account: &Account<'_>) -> Option<Verdict> {
    let nodes = &account.moment.scene.nodes;
    let informed = Squares::of(account).informed(nodes)?;
    let word = if informed < account.up() { "SPREADING" } else { "ALL KNOW" };
    let first = format!("{informed} of {} nodes know the newest news.", nodes.len());
    let second = what_broke(account).unwrap_or_else(|| served(account));
    Some(Verdict::new(word, Ink::Leader, first, second))
}

/// The least surprising verdict: all is well, or the cluster holds in spite of a fault.
fn well(account: &Account<'_>, equals: bool) -> Verdict {
    let leader = account.leaders().first().copied().filter(|node| node.glance.role.is_alone());
    let broken = account.fault.as_ref().filter(|broken| broken.stage != Stage::Healed);
    let word = match (leader, broken, account.leads) {
        (Some(leader), Some(_), Some(_)) => format!("{} LEADS", leader.address).to_uppercase(),
        (_, Some(_), _) => "IT HOLDS".to_owned(),
        (Some(_), None, _) => "1 LEADER".to_owned(),
        (None, None, _) => "ALL WELL".to_owned(),
    };
    let first = what_broke(account);
    let second = match (&first, leader) {
        (Some(_), Some(leader)) => recovered(account, leader),
        (Some(_), None) => "No promise is broken so far.".to_owned(),
        (None, _) => served(account),
    };
    let first = first.unwrap_or_else(|| match leader {
        Some(leader) => {
            // A lock service that lends the lead follows nobody.
            let has_part = |node: &&NodeScene| node.glance.role != Role::Member;
            let others = account.moment.scene.nodes.iter().filter(has_part).count() - 1;
            format!("{} leads, and {others} nodes follow.", leader.address)
        }
        None if equals => format!("{} nodes work together.", account.up()),
        None => format!("{} nodes work together.", account.up()),
    });
    Verdict::new(&word, Ink::Leader, first, second)
}

/// Says how the cluster got over a fault.
fn recovered(account: &Account<'_>, leader: &NodeScene) -> String {
    let (all, up) = (account.moment.scene.nodes.len(), account.up());
    let since = account.fault.as_ref().map_or(crate::sim::Instant::ZERO, |broken| broken.at);
    match (account.noticed, account.leads) {
        (Some((seen, who, _)), Some((led, by))) if by == who && seen <= led => format!(
            "{who} noticed after {}, and took over {} later.",
            span(seen.since(since)),
            span(led.since(seen))
        ),
        (_, Some((led, by))) => format!("{by} took over after {}.", span(led.since(since))),
        _ if up < all => {
            let deciders = account.moment.session.scenario().deciders(&account.moment.scene.nodes);
            let need = deciders.nodes.len() - deciders.spare;
            format!("{} leads on: {up} of {all} are up, {need} are enough.", leader.address)
        }
        _ => format!("{} leads on. {}", leader.address, served(account)),
    }
}

/// Says how clients are served.
fn served(account: &Account<'_>) -> String {
    let calls = &account.calls;
    match (calls.ended, calls.late + calls.unanswered) {
        (0, _) if account.moment.scene.clients == 0 => "Nobody calls in this run.".to_owned(),
        (0, _) => "No call has ended yet.".to_owned(),
        (_, 0) => match calls.waiting {
            Some((client, waited)) if waited > calls.slowest.max(SHORT) => {
                format!("{client} has waited {}.", waits(waited, calls.promised))
            }
            _ => format!("Every call is answered within {}.", span(calls.slowest)),
        },
        (ended, bad) => format!("{bad} of {ended} calls failed or came late."),
    }
}

#[cfg(test)]
mod tests {
    use super::super::letters::{Size, width};
    use super::*;
    use crate::oracles::ORACLES;

    #[test]
    fn everything_that_an_oracle_finds_has_a_verdict_that_fits() {
        for oracle in ORACLES {
            let mut kinds = BROKEN.iter().chain(MILD).chain(BELIEFS);
            let found = kinds.any(|kind| kind.property == oracle.property);
            assert!(found != TOLD_OTHERWISE.contains(&oracle.property), "{}", oracle.property);
        }
        for kind in BROKEN.iter().chain(MILD).chain(BELIEFS) {
            assert!(kind.word.len() <= 12 && kind.means.ends_with('.'), "{}", kind.word);
            assert!(width(kind.word, Size::Small) <= 56, "{}", kind.word);
        }
    }

    #[test]
    fn names_of_nodes_keep_their_small_letter() {
        assert_eq!(sentence("n1 stopped"), "n1 stopped.");
        assert_eq!(sentence("clients call 10 times as often"), "Clients call 10 times as often.");
    }
}
