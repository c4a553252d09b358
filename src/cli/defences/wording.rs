//! The report's line for a defence.

use std::collections::BTreeSet;
use std::fmt;

use super::{Acts, Defence, OTHER_SEEDS, Saviour, Switch, Worse};
use crate::cli::output::text_layout::{format_thousands, wrap_hanging};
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
pub(super) fn deed(switch: Switch) -> Option<[&'static str; 3]> {
    Some(match switch {
        "fencing" => ["refused", "message", "with an old epoch from {}"],
        "check_lease" => ["refused", "request", "on finding that the lease had expired"],
        "catch_up" => ["fetched", "newer state", "from {} before serving as primary"],
        "idempotency" => ["ignored", "duplicate", "from {}"],
        "read_index" => ["refused", "read", "for which no majority confirmed the leader"],
        "pre_vote" => ["held back", "election", "that no majority supported"],
        "check_quorum" => ["stepped down", "time", "on hearing from no majority"],
        "learn_by_quorum" => ["ignored", "report", "of a chosen value from {}"],
        "checksum" => ["discarded", "corrupt item", "from {}"],
        "scrub" => ["found", "corrupt record", "on disk"],
        "disk_watchdog" => ["shut down", "time", "because the disk did not respond"],
        "staged_rollout" => ["stopped", "rollout", "by becoming unhealthy"],
        "load_shedding" => ["rejected", "attempt", "at a full queue"],
        "bulkhead" => ["kept serving peers through", "overload", "of the request queue"],
        "deadlines" => ["dropped", "queued attempt", "whose client had given up"],
        "retry_budget" => ["did not make", "further attempt", "for lack of budget"],
        "circuit_breaker" => ["held back or rerouted", "attempt", "while the breaker was open"],
        "ejection" => ["routed", "attempt", "away from {}"],
        "deep_check" | "synthetic" | "anomaly" => ["raised", "alert", "about {}"],
        "read_repair" => ["replaced", "old value", "after a read"],
        "wait_for_repair" => ["replaced", "old value", "before a read returned"],
        "reconciliation" => ["fetched missed writes", "time", "from {}"],
        "sloppy" => ["answered", "request", "without {}"],
        "ask_first" => ["raised", "timestamp", "above one from {}"],
        "death_certificates" => ["refused", "old value", "of a deleted key from {}"],
        "update_signatures" => ["refused", "forged update", "from {}"],
        "incarnation_signatures" => ["refused", "forged claim", "from {}"],
        "suspicion" => ["dropped", "suspicion", "that {} refuted in time"],
        "signatures" => ["refused", "order", "that {} had signed in two versions"],
        _ => return None,
    })
}

/// Says what a mechanism does that has left no record.
fn rule(switch: Switch) -> &'static str {
    match switch {
        "sync_first" => "a node sends nothing until its writes are on disk",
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
        _ => "the run depends on it",
    }
}

fn describe_acts(switch: Switch, acts: &Acts) -> String {
    let [verb, noun, rest] = deed(switch).unwrap_or(["contained", "error", "from {}"]);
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
    match (count, noun) {
        (1, "time") => format!("{by} {verb} {rest}, at {seconds:.1} s"),
        (1, _) => format!("{by} {verb} 1 {noun} {rest}, at {seconds:.1} s"),
        _ => format!(
            "{by} {verb} {} {noun}s {rest}, from {seconds:.1} s on",
            format_thousands(count)
        ),
    }
}

impl fmt::Display for Worse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Worse::Violates(property) => {
                write!(f, "reports \"{}\"", display_names::for_property(property).violation)
            }
            Worse::Requests { harm, from, to } => {
                let kind = if harm == Harm::Slow { "slow" } else { "failed" };
                write!(
                    f,
                    "has {} {kind} requests instead of {}",
                    format_thousands(to),
                    format_thousands(from)
                )
            }
        }
    }
}

fn describe_saviour(missing: Switch, saviour: &Saviour) -> String {
    let seeds = format!("It prevents no harm with {OTHER_SEEDS} other seeds either");
    match saviour {
        Saviour::Mechanism(other, acts, worse) => {
            let how = acts
                .as_ref()
                .map(|it| format!(": {}", describe_acts(other, it)))
                .unwrap_or_default();
            format!("{other} saved the run{how}. With --set {other}=false, it {worse}")
        }
        Saviour::Timing(seed, worse) => {
            format!("its timing saved the run. With --seed {seed}, it {worse}")
        }
        Saviour::NotNeeded(Some(acts)) => format!(
            "what it stops did no measurable harm (with it, {}). {seeds}",
            describe_acts(missing, acts)
        ),
        Saviour::NotNeeded(None) => match deed(missing) {
            Some(["refused", noun, _]) => {
                format!("this run has no {noun} that it would refuse. {seeds}")
            }
            _ => format!("nothing in this run needs it: the run is no better with it. {seeds}"),
        },
    }
}

impl fmt::Display for Defence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Defence::Off(switch, saviour) => {
                format!("{switch} is off, but {}.", describe_saviour(switch, saviour))
            }
            Defence::Lacking(switch) => {
                format!("{switch} is off. With --set {switch}=true, no write is applied twice.")
            }
            Defence::On { switch, acts, without } => {
                let did = acts
                    .as_ref()
                    .map_or_else(|| rule(switch).to_owned(), |it| describe_acts(switch, it));
                let rerun = without.map(|it| format!(" With --set {switch}=false, the run {it}."));
                format!("{}: {did}.{}", setting_title(switch), rerun.unwrap_or_default())
            }
        };
        f.write_str(&wrap_hanging("defence   ", &text))
    }
}
