//! The text of a verdict, such as "degraded, but safe: no confirmed write is lost".
//!
//! It names the protocol's guarantee in a beginner's words. `formal` gives the name from the
//! papers.
//!
//! A *verdict* judges a run's latest fault. The part before the colon comes from its `Outcome`. The
//! part after it usually comes from the tables of `Phrases` below, by the property that the verdict
//! names.

use faultlab_lab::Session;
use faultlab_protocols::oracles::display_names::for_property;
use faultlab_protocols::oracles::errors::atomic_commit::outcomes;
use faultlab_protocols::oracles::errors::{
    agreement, generals_ic1, generals_ic2, integrity, membership_accuracy, state_machine_safety,
    validity,
};
use faultlab_protocols::oracles::failures::{
    available, durable, latency_slo, linearizable, no_lost_update, no_lost_write, order_delivery,
    regular_register,
};
use faultlab_protocols::oracles::progress::{eventual_accuracy, eventual_delivery};
use faultlab_protocols::oracles::{Kind, State};

use crate::narration::walkthrough::{Outcome, Verdict};

/// Plain words for a group of properties.
struct Phrases {
    kinds: &'static [&'static Kind],
    holds: &'static str,
    violated: &'static str,
}

/// These take precedence if a node has been Byzantine, because no guarantee covers that node.
static OF_HONEST_NODES: [Phrases; 3] = [
    Phrases {
        kinds: &[&state_machine_safety::KIND, &agreement::KIND],
        holds: "no two honest nodes disagree",
        violated: "two honest nodes disagreed",
    },
    Phrases {
        kinds: &[&membership_accuracy::KIND],
        holds: "no live, honest node is declared dead",
        violated: "a live node was declared dead",
    },
    Phrases {
        kinds: &[&eventual_accuracy::KIND],
        holds: "no live, honest node is suspected",
        violated: "running nodes are suspected again and again",
    },
];

static OF_ALL_NODES: [Phrases; 12] = [
    Phrases {
        kinds: &[&state_machine_safety::KIND, &agreement::KIND],
        holds: "no two nodes disagree on a write",
        violated: "two nodes disagreed on a write",
    },
    Phrases {
        kinds: &[&generals_ic2::KIND],
        holds: "every loyal order is obeyed",
        violated: "a loyal order was not obeyed",
    },
    Phrases {
        kinds: &[&order_delivery::KIND],
        holds: "no confirmed order is lost",
        violated: "a confirmed order was lost",
    },
    Phrases {
        kinds: &[&validity::KIND],
        holds: "no invented value is decided",
        violated: "an invented value was decided",
    },
    Phrases {
        kinds: &[&generals_ic1::KIND],
        holds: "no two loyal generals disagree",
        violated: "two loyal generals disagreed",
    },
    Phrases {
        kinds: &[outcomes::AC1_PROPERTY.kind],
        holds: "no transaction has two outcomes",
        violated: "a transaction had two outcomes",
    },
    Phrases {
        kinds: &[&linearizable::KIND, &regular_register::KIND],
        holds: "no read is stale or wrong",
        violated: "a read was stale or wrong",
    },
    Phrases {
        kinds: &[&durable::KIND, &no_lost_write::KIND, &no_lost_update::KIND],
        holds: "no confirmed write is lost",
        violated: "a confirmed write was lost",
    },
    Phrases {
        kinds: &[&integrity::KIND],
        holds: "no false value has spread",
        violated: "a false value was stored or read",
    },
    Phrases {
        kinds: &[&eventual_delivery::KIND],
        holds: "no update is overdue",
        violated: "an update has not reached every node",
    },
    Phrases {
        kinds: &[&membership_accuracy::KIND],
        holds: "no live node is declared dead",
        violated: "a live node was declared dead",
    },
    Phrases {
        kinds: &[&eventual_accuracy::KIND],
        holds: "no running node is suspected",
        violated: "running nodes are suspected again and again",
    },
];

fn phrases_for(verdict: Verdict<'_>) -> Option<&'static Phrases> {
    let preferred: &[Phrases] = if verdict.has_byzantine_node { &OF_HONEST_NODES } else { &[] };
    preferred
        .iter()
        .chain(&OF_ALL_NODES)
        .find(|phrases| phrases.kinds.iter().any(|kind| kind.property == verdict.guarantee))
}

/// Says what has become of the guarantee in a run that is safe.
fn safe_clause(verdict: Verdict<'_>) -> String {
    if verdict.guarantee == latency_slo::KIND.property {
        return "responses come too late".to_owned();
    }
    if verdict.guarantee == available::KIND.property {
        let clause = match verdict.outcome {
            Outcome::Recovered => "requests succeed",
            Outcome::Degraded | Outcome::Stopped => "requests fail",
            _ => "no request has failed",
        };
        return clause.to_owned();
    }
    match phrases_for(verdict) {
        Some(phrases) => phrases.holds.to_owned(),
        None => format!("{} holds", for_property(verdict.guarantee).guarantee),
    }
}

/// Says how the guarantee has been violated.
fn violation_clause(verdict: Verdict<'_>) -> String {
    if let Some(node) = verdict.lone_decider {
        return format!("{node} changed a decision");
    }
    match phrases_for(verdict) {
        Some(phrases) => phrases.violated.to_owned(),
        None => for_property(verdict.guarantee).violation.to_owned(),
    }
}

pub fn verdict(verdict: Verdict<'_>) -> String {
    let holds = safe_clause(verdict);
    let violated = violation_clause(verdict);
    // A fault has broken one of the protocol's assumptions, so another run might be unsafe.
    let is_lucky = verdict.caveat.is_some();
    match verdict.outcome {
        Outcome::Latent(fault) => format!("no effect so far: the run is the same without {fault}"),
        Outcome::Tolerated if is_lucky => format!("unharmed in this run: {holds}"),
        Outcome::Delayed | Outcome::Lagging(_) if is_lucky => {
            format!("delayed, but safe in this run: {holds}")
        }
        Outcome::Unblocked if is_lucky => {
            "writes have stopped, but no outcomes conflict in this run".to_owned()
        }
        Outcome::Tolerated => format!("tolerated: {holds}"),
        Outcome::Delayed => format!("tolerated, with delays: {holds}"),
        Outcome::Lagging(node) => format!("serving, but {node} lags: {holds}"),
        Outcome::Diverged => "serving, but the replicas differ, and do not converge".to_owned(),
        Outcome::Recovered => format!("recovered, and safe: {holds}"),
        Outcome::Degraded => format!("degraded, but safe: {holds}"),
        Outcome::Stopped => format!("stopped, but safe: {holds}"),
        Outcome::Blocked => {
            "stopped, but safe: no outcomes conflict, and keys stay locked".to_owned()
        }
        Outcome::Unblocked => {
            "safe, and keys are unlocked: no outcomes conflict. Writes fail".to_owned()
        }
        Outcome::Stalled => format!("stalled: {violated}"),
        Outcome::Resumed => format!("recovered: {holds} now"),
        Outcome::Detected => "detected: the crashed node is suspected, as it should be".to_owned(),
        Outcome::Unnoticed => "not detected yet: no peer suspects the crashed node".to_owned(),
        // SWIM guarantees only not to declare it dead.
        Outcome::Mistaken { .. }
            if verdict.guarantee == membership_accuracy::KIND.property
                && !verdict.has_byzantine_node =>
        {
            format!("a running node is suspected, but {holds}")
        }
        Outcome::Mistaken { by, of } => {
            format!("a running node is suspected: {by} is wrong about {of}")
        }
        Outcome::Cleared(node) => {
            format!("recovered: {node} was wrongly suspected, but is not now")
        }
        Outcome::Undetected { is_monitored: false } => {
            "undetected outage: requests fail, yet no node is suspected".to_owned()
        }
        Outcome::Undetected { is_monitored: true } => {
            "detected by the monitor, not by phi. Requests still fail".to_owned()
        }
        Outcome::Unsafe(_) => format!("unsafe: {violated}"),
        Outcome::AlreadyUnsafe(_) => format!("unsafe earlier: {violated}"),
    }
}

/// Gives the verdict's guarantee the name that the papers use, with what its checker says of it.
pub fn formal(session: &Session, verdict: Verdict<'_>) -> Option<String> {
    let checked =
        session.verdicts().into_iter().find(|check| check.property == verdict.guarantee)?;
    let name = for_property(verdict.guarantee).guarantee;
    let state = match verdict.outcome {
        Outcome::Latent(_) => return None,
        // A suspicion that is wrong or still missing endangers the guarantee, but need not violate
        // it.
        Outcome::Mistaken { .. } | Outcome::Cleared(_) | Outcome::Unnoticed => "is at stake",
        Outcome::Undetected { .. } if checked.state == State::Held => "is at stake",
        _ if checked.state == State::Held => "holds",
        Outcome::Unsafe(_) => "is violated",
        _ => "has been violated",
    };
    // Quote a name that starts with "no", which would otherwise negate the sentence.
    let quote = if name.starts_with("no ") { "\"" } else { "" };
    Some(format!("in formal terms, {quote}{name}{quote} {state}"))
}
