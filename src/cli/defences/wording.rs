//! The report's line for a defence: a fault-tolerance mechanism, which is named by its switch.
//!
//! The line says what the mechanism did, and how a rerun with the switch flipped differs.
//!
//! A mechanism's `Activity` counts its actions in the trace, and `action_phrase` words them. A
//! mechanism without such records is described by its `general_rule`. A `Regression` is the way in
//! which the run without the mechanism is worse.

use std::collections::BTreeSet;
use std::fmt;

use faultlab_lab::text::fault_descriptions::names;
use faultlab_protocols::mechanisms::setting_title;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::display_names;
use faultlab_sim::Address;
use faultlab_support::english;

use super::{Activity, Defence, OTHER_SEEDS, Regression, Switch, WhyUnharmed};
use crate::cli::output::text_layout::wrap_hanging;

/// The most nodes that are listed by name.
const NAMED_MAX: usize = 3;
/// The placeholder for the nodes or clients that a mechanism acted against.
const TARGETS: &str = "{targets}";

/// What a mechanism does each time that it acts, as the parts of a sentence such as "n1 refused 3
/// messages with an old epoch from n2".
struct ActionPhrase {
    verb: &'static str,
    /// The singular noun for what is counted.
    noun: &'static str,
    /// The rest of the sentence. It may have the placeholder `TARGETS`.
    ending: &'static str,
}

impl fmt::Display for Defence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&wrap_hanging("defence   ", &describe(self)))
    }
}

fn describe(defence: &Defence) -> String {
    match defence {
        Defence::On { switch, activity, without } => {
            let text =
                format!("{}{}.", setting_title(switch), work_clause(switch, activity.as_ref()));
            match without {
                Some(regression) => {
                    format!("{text} With --set {switch}=false, the run {regression}.")
                }
                None => text,
            }
        }
        Defence::Idle(switch) => {
            let title = setting_title(switch);
            let rule = general_rule(switch).unwrap_or("no fault made it act");
            format!("{title}: {rule}. This run is not clearly worse without it.")
        }
        Defence::Ineffective(switch) => {
            let title = setting_title(switch);
            let never_acted =
                if action_phrase(switch).is_some() { " never acted, and" } else { "" };
            format!(
                "{title}{never_acted} does not prevent this. The run is unsafe with it and \
                 without it."
            )
        }
        Defence::Off(switch, why) => {
            format!("{switch} is off, but {}.", describe_why_unharmed(switch, why))
        }
        Defence::Lacking(switch, activity, regression) => {
            let improvement = regression.describe_better_run();
            let text = format!("{switch} is off. A rerun with --set {switch}=true {improvement}.");
            match describe_work(switch, activity.as_ref()) {
                Some(work) => format!("{text} In that rerun, {work}."),
                None => text,
            }
        }
    }
}

fn describe_why_unharmed(missing: Switch, why: &WhyUnharmed) -> String {
    let other_seeds = format!("Runs with {OTHER_SEEDS} other seeds do not need it either");
    match why {
        WhyUnharmed::Mechanism(other, activity, regression) => {
            let how = work_clause(other, activity.as_ref());
            format!("{other} saved the run{how}. With --set {other}=false, it {regression}")
        }
        WhyUnharmed::Timing(seed, regression) => {
            format!("its timing saved the run. With --seed {seed}, it {regression}")
        }
        WhyUnharmed::NotNeeded(Some(activity)) => {
            let work = describe_work(missing, Some(activity)).unwrap_or_default();
            format!("what it stops did no measurable harm (with it, {work}). {other_seeds}")
        }
        WhyUnharmed::NotNeeded(None) => match action_phrase(missing) {
            Some(ActionPhrase { verb: "refused", noun, .. }) => {
                format!("this run has no {noun} that it would refuse. {other_seeds}")
            }
            _ => format!("this run does not need it. {other_seeds}"),
        },
    }
}

/// Says what a mechanism did, or else what it does in general.
pub(super) fn describe_work(switch: Switch, activity: Option<&Activity>) -> Option<String> {
    if let Some(activity) = activity
        && let Some(text) = describe_activity(switch, activity)
    {
        return Some(text);
    }
    general_rule(switch).map(str::to_owned)
}

/// Like `describe_work`, but after a colon. Empty if there is nothing to say.
fn work_clause(switch: Switch, activity: Option<&Activity>) -> String {
    describe_work(switch, activity).map_or_default(|work| format!(": {work}"))
}

fn describe_activity(switch: Switch, activity: &Activity) -> Option<String> {
    let ActionPhrase { verb, noun, ending } = action_phrase(switch)?;
    // Fencing refuses messages of any kind. If some were writes, count only those.
    let counts_writes = switch == "fencing" && activity.writes > 0;
    let count = if counts_writes { activity.writes } else { activity.count };
    let noun = if counts_writes { "write" } else { noun };

    let actors = list_addresses(&activity.actors);
    let ending = ending.replace(TARGETS, &list_addresses(&activity.targets));
    let amount = english::count(count, noun);
    let seconds = activity.first.0 as f64 / 1e6;
    Some(match count {
        // Write "stepped down", and not "stepped down 1 time".
        1 if noun == "time" => format!("{actors} {verb} {ending}, at {seconds:.1} s"),
        1 => format!("{actors} {verb} {amount} {ending}, at {seconds:.1} s"),
        _ => format!("{actors} {verb} {amount} {ending}, from {seconds:.1} s on"),
    })
}

/// Names a few nodes or clients, or counts them if they are many.
fn list_addresses(addresses: &BTreeSet<Address>) -> String {
    let addresses: Vec<Address> = addresses.iter().copied().collect();
    // `names` would count many addresses as nodes, so count clients here.
    if addresses.len() > NAMED_MAX && !addresses[0].is_node() {
        return format!("{} clients", addresses.len());
    }
    names(&addresses, NAMED_MAX)
}

/// Describes the worse of the two runs.
impl fmt::Display for Regression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Regression::Unsafe => f.write_str("is unsafe"),
            Regression::Reports(property) => {
                write!(f, "reports \"{}\"", display_names::for_property(property).violation)
            }
            Regression::Requests { harm, from, to } => {
                f.write_str(&compare_requests(harm, to, from))
            }
            Regression::StaysSplit => f.write_str(
                "ends with a member that was wrongly declared dead and has not rejoined",
            ),
        }
    }
}

impl Regression {
    /// Describes the better of the two runs, as the predicate of a sentence.
    fn describe_better_run(self) -> String {
        match self {
            Regression::Unsafe => "is safe".to_owned(),
            Regression::Reports(property) => {
                format!("is free of \"{}\"", display_names::for_property(property).violation)
            }
            Regression::Requests { harm, from, to } => compare_requests(harm, from, to),
            Regression::StaysSplit => {
                "lets all members that were wrongly declared dead rejoin".to_owned()
            }
        }
    }
}

fn compare_requests(harm: Harm, count: u64, other_count: u64) -> String {
    let noun = if harm == Harm::Slow { "slow request" } else { "failed request" };
    format!("has {} instead of {}", english::count(count, noun), english::thousands(other_count))
}

/// Returns the words for what a mechanism did, or `None` if it leaves no record when it acts.
#[rustfmt::skip]
fn action_phrase(switch: Switch) -> Option<ActionPhrase> {
    let (verb, noun, ending) = match switch {
        "fencing" => ("refused", "message", "with an old epoch from {targets}"),
        "check_lease" => ("refused", "request", "on finding that the lease had expired"),
        "catch_up" => ("fetched newer data", "time", "from {targets} before serving as primary"),
        "idempotency" => ("ignored", "duplicate", "from {targets}"),
        "read_index" => ("refused", "read", "for which no majority confirmed the leader"),
        "pre_vote" => ("held back", "election", "that no majority supported"),
        "check_quorum" => ("stepped down", "time", "on hearing from no majority"),
        "learn_by_quorum" => ("ignored", "report", "of a chosen value that no quorum had confirmed"),
        "checksum" => ("discarded", "corrupt item", "from {targets}"),
        "scrub" => ("found", "corrupt record", "on disk"),
        "disk_watchdog" => ("shut down", "time", "because the disk did not respond"),
        "staged_rollout" => ("became unhealthy", "time", "and so halted the rollout"),
        "load_shedding" => ("rejected", "attempt", "at a full queue"),
        "deadlines" => ("dropped", "queued attempt", "whose client had given up"),
        "retry_budget" => ("stopped retrying", "request", "because the budget was used up"),
        "circuit_breaker" => ("held back or rerouted", "attempt", "while the breaker was open"),
        "ejection" => ("routed", "attempt", "away from {targets}"),
        "deep_check" | "synthetic" | "anomaly" => ("raised", "alert", "about {targets}"),
        "read_repair" => ("replaced", "old value", "after a read"),
        "wait_for_repair" => ("replaced", "old value", "before a read returned"),
        "reconciliation" => ("fetched missed writes", "time", "from other replicas"),
        "sloppy" => ("answered", "request", "without a full quorum"),
        "ask_first" => ("raised", "timestamp", "above that of an earlier write"),
        "death_certificates" => ("refused", "old value", "of a deleted key from {targets}"),
        "update_signatures" => ("refused", "forged update", "from {targets}"),
        "incarnation_signatures" => ("refused", "forged claim", "from {targets}"),
        "suspicion" => ("dropped", "suspicion", "that {targets} refuted in time"),
        "signatures" => ("refused", "order", "that {targets} had signed in two versions"),
        _ => return None,
    };
    Some(ActionPhrase { verb, noun, ending })
}

/// Says what a mechanism does in general. This is used if it has left no record.
fn general_rule(switch: Switch) -> Option<&'static str> {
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
