//! The report's line for a defence.

use std::collections::BTreeSet;
use std::fmt;

use super::{Acts, Defence, OTHER_SEEDS, Saviour, Switch, Worse};
use crate::cli::output::text_layout::wrap_hanging;
use crate::english;
use crate::lab::text::fault_descriptions::names;
use crate::mechanisms::setting_title;
use crate::oracles::client_harm::Harm;
use crate::oracles::display_names;
use crate::sim::Address;

/// The most nodes that are listed by name.
const NAMED_MAX: usize = 3;

/// What a mechanism does each time that it acts: the verb, the noun that is counted, and the rest, in
/// which `{}` stands for those whom it acts against. `None` if it leaves no record.
#[rustfmt::skip]
fn deed(switch: Switch) -> Option<[&'static str; 3]> {
    Some(match switch {
        "fencing" => ["refused", "message", "with an old epoch from {}"],
        "check_lease" => ["refused", "request", "on finding that the lease had expired"],
        "catch_up" => ["fetched newer data", "time", "from {} before serving as primary"],
        "idempotency" => ["ignored", "duplicate", "from {}"],
        "read_index" => ["refused", "read", "for which no majority confirmed the leader"],
        "pre_vote" => ["held back", "election", "that no majority supported"],
        "check_quorum" => ["stepped down", "time", "on hearing from no majority"],
        "learn_by_quorum" => ["ignored", "report", "of a chosen value that no quorum had confirmed"],
        "checksum" => ["discarded", "corrupt item", "from {}"],
        "scrub" => ["found", "corrupt record", "on disk"],
        "disk_watchdog" => ["shut down", "time", "because the disk did not respond"],
        "staged_rollout" => ["became unhealthy", "time", "and so halted the rollout"],
        "load_shedding" => ["rejected", "attempt", "at a full queue"],
        
        "deadlines" => ["dropped", "queued attempt", "whose client had given up"],
        "retry_budget" => ["stopped retrying", "request", "because the budget was used up"],
        "circuit_breaker" => ["held back or rerouted", "attempt", "while the breaker was open"],
        "ejection" => ["routed", "attempt", "away from {}"],
        "deep_check" | "synthetic" | "anomaly" => ["raised", "alert", "about {}"],
        "read_repair" => ["replaced", "old value", "after a read"],
        "wait_for_repair" => ["replaced", "old value", "before a read returned"],
        "reconciliation" => ["fetched missed writes", "time", "from other replicas"],
        "sloppy" => ["answered", "request", "without a full quorum"],
        "ask_first" => ["raised", "timestamp", "above that of an earlier write"],
        "death_certificates" => ["refused", "old value", "of a deleted key from {}"],
        "update_signatures" => ["refused", "forged update", "from {}"],
        "incarnation_signatures" => ["refused", "forged claim", "from {}"],
        "suspicion" => ["dropped", "suspicion", "that {} refuted in time"],
        "signatures" => ["refused", "order", "that {} had signed in two versions"],
        _ => return None,
    })
}

/// Says what a mechanism does that has left no record.
fn rule(switch: Switch) -> Option<&'static str> {
    Some(match switch {
        "bulkhead" => "heartbeats and other messages between nodes do not queue behind requests",
        "retry" => "a client tries again after a failed attempt",
        "timeout" => "a client gives up on an attempt while there is still time for another",
        "backoff" => "a client waits longer before each retry",
        "jitter" => "clients retry at random times, and not all at once",
        "inbox_first" => "an expired timer waits for the messages that arrived before it",
        "wait_for_repair" => "no read returns a value until a write quorum has it",
        "pre_vote" => "a node raises its term only if a majority would vote for it",
        "check_quorum" => "a leader steps down if it hears from no majority",
        "fencing" => "a replica refuses writes from an old epoch",
        "check_lease" => "the primary serves no request after its lease has expired",
        "catch_up" => "a new primary first asks a majority for newer data",
        "learn_by_quorum" => "a value is learnt only from a quorum of acceptors",
        "suspicion" => "a member has time to refute a suspicion before it is declared dead",
        "death_certificates" => "a node remembers that a key was deleted",
        "update_signatures" => "a node cannot forge an update",
        "incarnation_signatures" => "a member cannot forge the incarnation number of another",
        "sync_first" => "a node waits for its disk before it grants a vote or acknowledges a write",
        "copy_first" => "no write is acknowledged until a majority has it",
        "semi_sync" => "no write is acknowledged until a backup has it",
        "read_index" => "no read is answered until a majority has confirmed the leader",
        "ask_first" => "a write first asks a quorum for the newest timestamp",
        "back_off" => "a proposer waits before it starts another ballot",
        "monotonic_clock" => "a jump of the clock does not count as time that has passed",
        "signatures" => "a traitor cannot forge an order",
        "anti_entropy" => "nodes compare their data, and exchange what rumours have missed",
        "reconnect" => "members go on probing those that they have declared dead",
        "joint_consensus" => "a change needs a majority of both the old and the new members",
        "commit_before_change" => "a leader changes no member until it has committed in its term",
        "waits_to_join" => "a new node starts no election until it is a member",
        _ => return None,
    })
}

/// Says what a mechanism did, or else what it does in general.
pub(super) fn work(switch: Switch, acts: Option<&Acts>) -> Option<String> {
    acts.and_then(|it| describe_acts(switch, it)).or(rule(switch).map(str::to_owned))
}

/// Like `work`, as the end of a sentence.
fn reason(switch: Switch, acts: Option<&Acts>) -> String {
    work(switch, acts).map(|it| format!(": {it}")).unwrap_or_default()
}

fn describe_acts(switch: Switch, acts: &Acts) -> Option<String> {
    let [verb, noun, rest] = deed(switch)?;
    let (count, noun) = if switch == "fencing" && acts.writes > 0 {
        (acts.writes, "write")
    } else {
        (acts.count, noun)
    };
    let list = |all: &BTreeSet<Address>| match all.iter().copied().collect::<Vec<_>>() {
        all if all.len() > NAMED_MAX && !all[0].is_node() => format!("{} clients", all.len()),
        all => names(&all, NAMED_MAX),
    };
    let (by, rest) = (list(&acts.by), rest.replace("{}", &list(&acts.against)));
    let seconds = acts.first.0 as f64 / 1e6;
    Some(match (count, noun) {
        (1, "time") => format!("{by} {verb} {rest}, at {seconds:.1} s"),
        (1, _) => format!("{by} {verb} 1 {noun} {rest}, at {seconds:.1} s"),
        _ => format!(
            "{by} {verb} {} {noun}s {rest}, from {seconds:.1} s on",
            english::thousands(count)
        ),
    })
}

fn requests(harm: Harm, count: u64, other: u64) -> String {
    let kind = if harm == Harm::Slow { "slow" } else { "failed" };
    let requests = english::noun(count, "request");
    format!(
        "has {} {kind} {requests} instead of {}",
        english::thousands(count),
        english::thousands(other)
    )
}

impl Worse {
    /// Describes the better of the two runs.
    fn reversed(self) -> String {
        match self {
            Worse::Unsafe => "is safe".to_owned(),
            Worse::Reports(property) => {
                format!("is free of \"{}\"", display_names::for_property(property).violation)
            }
            Worse::Requests { harm, from, to } => requests(harm, from, to),
            Worse::StaysSplit => {
                "lets all members that were wrongly declared dead rejoin".to_owned()
            }
        }
    }
}

impl fmt::Display for Worse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Worse::Unsafe => f.write_str("is unsafe"),
            Worse::Reports(property) => {
                write!(f, "reports \"{}\"", display_names::for_property(property).violation)
            }
            Worse::Requests { harm, from, to } => f.write_str(&requests(harm, to, from)),
            Worse::StaysSplit => f.write_str(
                "ends with a member that was wrongly declared dead and has not rejoined",
            ),
        }
    }
}

fn describe_saviour(missing: Switch, saviour: &Saviour) -> String {
    let seeds = format!("Runs with {OTHER_SEEDS} other seeds do not need it either");
    match saviour {
        Saviour::Mechanism(other, acts, worse) => {
            let how = reason(other, acts.as_ref());
            format!("{other} saved the run{how}. With --set {other}=false, it {worse}")
        }
        Saviour::Timing(seed, worse) => {
            format!("its timing saved the run. With --seed {seed}, it {worse}")
        }
        Saviour::NotNeeded(Some(acts)) => format!(
            "what it stops did no measurable harm (with it, {}). {seeds}",
            work(missing, Some(acts)).unwrap_or_default()
        ),
        Saviour::NotNeeded(None) => match deed(missing) {
            Some(["refused", noun, _]) => {
                format!("this run has no {noun} that it would refuse. {seeds}")
            }
            _ => format!("this run does not need it. {seeds}"),
        },
    }
}

impl fmt::Display for Defence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Defence::Off(switch, saviour) => {
                format!("{switch} is off, but {}.", describe_saviour(switch, saviour))
            }
            Defence::Idle(switch) => {
                format!(
                    "{}: {}. This run is not clearly worse without it.",
                    setting_title(switch),
                    rule(switch).unwrap_or("no fault made it act")
                )
            }
            Defence::Unavailing(switch) => {
                let did = if deed(switch).is_some() { " never acted, and" } else { "" };
                format!(
                    "{}{did} does not prevent this. The run is unsafe with it and without it.",
                    setting_title(switch)
                )
            }
            Defence::Lacking(switch, acts, worse) => {
                let how = work(switch, acts.as_ref())
                    .map(|it| format!(" In that rerun, {it}."))
                    .unwrap_or_default();
                format!(
                    "{switch} is off. A rerun with --set {switch}=true {}.{how}",
                    worse.reversed()
                )
            }
            Defence::On { switch, acts, without } => {
                let did = reason(switch, acts.as_ref());
                let rerun = without.map(|it| format!(" With --set {switch}=false, the run {it}."));
                format!("{}{did}.{}", setting_title(switch), rerun.unwrap_or_default())
            }
        };
        f.write_str(&wrap_hanging("defence   ", &text))
    }
}
