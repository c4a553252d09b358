//! The verdict, which names a guarantee in a beginner's words, and the formal name of that.

use crate::lab::Session;
use crate::narration::walkthrough::{Outcome, Verdict};
use crate::oracles::display_names::for_property;
use crate::oracles::errors::atomic_commit::outcomes;
use crate::oracles::errors::{
    agreement, generals_ic1, generals_ic2, integrity, membership_accuracy, state_machine_safety,
    validity,
};
use crate::oracles::failures::{
    available, durable, latency_slo, linearizable, no_lost_update, no_lost_write, order_delivery,
    regular_register,
};
use crate::oracles::progress::{eventual_accuracy, eventual_delivery};
use crate::oracles::{Kind, State};

/// What to say if one of some properties holds, and if it does not.
struct Plain {
    kinds: &'static [&'static Kind],
    kept: &'static str,
    broken: &'static str,
}

/// No guarantee is about a node that lies.
static OF_HONEST_NODES: [Plain; 3] = [
    Plain {
        kinds: &[&state_machine_safety::KIND, &agreement::KIND],
        kept: "no two honest nodes disagree",
        broken: "two honest nodes disagreed",
    },
    Plain {
        kinds: &[&membership_accuracy::KIND],
        kept: "no live, honest node is declared dead",
        broken: "a live node was declared dead",
    },
    Plain {
        kinds: &[&eventual_accuracy::KIND],
        kept: "no live, honest node is suspected",
        broken: "running nodes are suspected again and again",
    },
];

static OF_ALL_NODES: [Plain; 12] = [
    Plain {
        kinds: &[&state_machine_safety::KIND, &agreement::KIND],
        kept: "no two nodes disagree on a write",
        broken: "two nodes disagreed on a write",
    },
    Plain {
        kinds: &[&generals_ic2::KIND],
        kept: "every loyal order is obeyed",
        broken: "a loyal order was not obeyed",
    },
    Plain {
        kinds: &[&order_delivery::KIND],
        kept: "no confirmed order is lost",
        broken: "a confirmed order was lost",
    },
    Plain {
        kinds: &[&validity::KIND],
        kept: "no invented value is decided",
        broken: "an invented value was decided",
    },
    Plain {
        kinds: &[&generals_ic1::KIND],
        kept: "no two loyal generals disagree",
        broken: "two loyal generals disagreed",
    },
    Plain {
        kinds: &[outcomes::AC1_PROPERTY.kind],
        kept: "no transaction has two outcomes",
        broken: "a transaction had two outcomes",
    },
    Plain {
        kinds: &[&linearizable::KIND, &regular_register::KIND],
        kept: "no read is stale or wrong",
        broken: "a read was stale or wrong",
    },
    Plain {
        kinds: &[&durable::KIND, &no_lost_write::KIND, &no_lost_update::KIND],
        kept: "no confirmed write is lost",
        broken: "a confirmed write was lost",
    },
    Plain {
        kinds: &[&integrity::KIND],
        kept: "no false value has spread",
        broken: "a false value has spread",
    },
    Plain {
        kinds: &[&eventual_delivery::KIND],
        kept: "no update is overdue",
        broken: "an update has not reached every node",
    },
    Plain {
        kinds: &[&membership_accuracy::KIND],
        kept: "no live node is declared dead",
        broken: "a live node was declared dead",
    },
    Plain {
        kinds: &[&eventual_accuracy::KIND],
        kept: "no running node is suspected",
        broken: "running nodes are suspected again and again",
    },
];

fn plain(verdict: Verdict<'_>) -> Option<&'static Plain> {
    let preferred: &[Plain] = if verdict.has_liar { &OF_HONEST_NODES } else { &[] };
    let mut all = preferred.iter().chain(&OF_ALL_NODES);
    all.find(|plain| plain.kinds.iter().any(|kind| kind.property == verdict.guarantee))
}

/// Says what has become of the guarantee in a run that is safe.
fn kept(verdict: Verdict<'_>) -> String {
    let words = match verdict.outcome {
        _ if verdict.guarantee == latency_slo::KIND.property => "responses come too late",
        _ if verdict.guarantee != available::KIND.property => match plain(verdict) {
            Some(plain) => plain.kept,
            None => return format!("{} holds", for_property(verdict.guarantee).guarantee),
        },
        Outcome::Recovered => "requests succeed",
        Outcome::Degraded | Outcome::Stopped => "requests fail",
        _ => "no request has failed",
    };
    words.to_owned()
}

pub(crate) fn verdict(verdict: Verdict<'_>) -> String {
    let kept = kept(verdict);
    let broken =
        plain(verdict).map_or(for_property(verdict.guarantee).violation, |plain| plain.broken);
    let broken = match verdict.lone_decider {
        Some(node) => format!("{node} changed a decision"),
        None => broken.to_owned(),
    };
    let is_lucky = verdict.caveat.is_some();
    match verdict.outcome {
        Outcome::Latent(fault) => format!("no effect so far: the run is the same without {fault}"),
        Outcome::Tolerated if is_lucky => format!("unharmed in this run: {kept}"),
        Outcome::Delayed | Outcome::Lagging(_) if is_lucky => {
            format!("delayed, but safe in this run: {kept}")
        }
        Outcome::Unblocked if is_lucky => {
            "writes have stopped, but no outcomes conflict in this run".to_owned()
        }
        Outcome::Tolerated => format!("tolerated: {kept}"),
        Outcome::Delayed => format!("tolerated, with delays: {kept}"),
        Outcome::Lagging(node) => format!("serving, but {node} lags: {kept}"),
        Outcome::Diverged => "serving, but the replicas differ, and do not converge".to_owned(),
        Outcome::Recovered => format!("recovered, and safe: {kept}"),
        Outcome::Degraded => format!("degraded, but safe: {kept}"),
        Outcome::Stopped => format!("stopped, but safe: {kept}"),
        Outcome::Blocked => {
            "stopped, but safe: no outcomes conflict, and keys stay locked".to_owned()
        }
        Outcome::Unblocked => {
            "safe, and keys are unlocked: no outcomes conflict. Writes fail".to_owned()
        }
        Outcome::Stalled => format!("stalled: {broken}"),
        Outcome::Resumed => format!("recovered: {kept} now"),
        Outcome::Detected => "detected: the crashed node is suspected, as it should be".to_owned(),
        Outcome::Unnoticed => "not detected yet: no peer suspects the crashed node".to_owned(),
        // SWIM promises only not to declare it dead.
        Outcome::Mistaken { .. }
            if verdict.guarantee == membership_accuracy::KIND.property && !verdict.has_liar =>
        {
            format!("a running node is suspected, but {kept}")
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
        Outcome::Unsafe(_) => format!("unsafe: {broken}"),
        Outcome::AlreadyUnsafe(_) => format!("unsafe earlier: {broken}"),
    }
}

/// Gives the verdict's guarantee the name that the papers use, with what its checker says of it.
pub(crate) fn formal(session: &Session, verdict: Verdict<'_>) -> Option<String> {
    let checked = session.verdicts().into_iter().find(|own| own.property == verdict.guarantee)?;
    let name = for_property(verdict.guarantee).guarantee;
    let state = match verdict.outcome {
        Outcome::Latent(_) => return None,
        Outcome::Mistaken { .. } | Outcome::Cleared(_) | Outcome::Unnoticed => "is at stake",
        Outcome::Undetected { .. } if checked.state == State::Held => "is at stake",
        _ if checked.state == State::Held => "holds",
        Outcome::Unsafe(_) => "is violated",
        _ => "has been violated",
    };
    let quote = if name.starts_with("no ") { "\"" } else { "" };
    Some(format!("in formal terms, {quote}{name}{quote} {state}"))
}
