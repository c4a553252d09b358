//! Help, hints and refusals.

use crate::oncall::System;
use crate::oncall::case::number::CaseNumber;
use crate::oncall::diagnosis::Lead;
use crate::oncall::investigation::Refusal;

/// The bad requests that one incident may cost. It only gives the harm a scale.
pub(crate) const ERROR_BUDGET: u32 = 500;

pub(crate) const HOW_TO_PLAY: &str = "Choose a suspect with ↑↓, and probe it. Name the failure \
    class with a digit, and act if that would help. Time passes only when you probe, act or wait.";

pub(crate) fn hint(system: System, lead: Lead) -> String {
    let name = |node| system.name(node);
    match lead {
        Lead::Load => "compare the load with the usual one, and look at the queues.".to_owned(),
        Lead::Restarts(node) => format!("when did the process of {} last start?", name(node)),
        Lead::Disk(node) => format!("compare the fsync time of {} with the others'.", name(node)),
        Lead::HealthChecks(node) => format!(
            "{} misses health checks. Ping it: does it answer never, sometimes, late or always?",
            name(node)
        ),
        Lead::Company => "several nodes fail alike. What do they share?".to_owned(),
        Lead::Isolation(node) => {
            format!("the monitor reaches {}, but do its peers? Ping it from them.", name(node))
        }
        Lead::WrongReads => "reads return wrong data. Is the stored data wrong too, or only the \
            responses? Compare the replicas."
            .to_owned(),
        Lead::Calls(node) => format!(
            "calls to {} fail or are slow. Compare pings with real requests to it.",
            name(node)
        ),
    }
}

pub(crate) fn refusal(system: System, why: Refusal) -> String {
    match why {
        Refusal::OutOfTime => "No time is left. Name the class, and act if that would help.".into(),
        Refusal::NoReplicas => "These services store no data to compare.".into(),
        Refusal::NoDeploy => "There has been no deploy to roll back.".into(),
        Refusal::AlreadyDone => "You have already done that.".into(),
        Refusal::Removed(node) => format!("You have taken {} out of service.", system.name(node)),
    }
}

pub(crate) fn sharing(number: CaseNumber) -> String {
    format!(
        "Others get this case with `faultlab oncall {number}`, or by adding #oncall-{number} to \
         the address of the web build."
    )
}

type Section = (&'static str, Vec<(&'static str, String)>);

/// Returns the sections of the help page, each with its terms and their meanings.
pub(crate) fn help(system: System) -> Vec<Section> {
    let is_store = system == System::Store;
    let shed = if is_store {
        "Limits the clients' retries, and drops requests that have expired or do not fit the queue."
    } else {
        "Makes web reject half of all requests. Those count as failed."
    };
    let budget = format!("The bad requests so far, as a share of {ERROR_BUDGET}.");
    let mut keys = vec![
        ("↑↓", "Chooses the node that probes, actions and your diagnosis apply to."),
        (
            "1-9, 0",
            "Names the class, or a false alarm. If several nodes share one fault, choose any of them. For overload or a false alarm, the node does not matter. Backspace takes it back.",
        ),
        (
            "Enter",
            "Ends the case, once you have named every fault. You can still do that, and act, when the time has run out.",
        ),
        ("p", "Pings the node 20 times from a client's machine, not from the monitor."),
        ("e", "Pings the node 20 times from each other node."),
        ("r", "Sends 20 real requests straight to the node. They include any calls that it makes."),
        ("v", "Compares the log entries that the replicas have committed."),
        (
            "R",
            "Restarts the process. That cures what lives in it, but not a fault of the machine, the network or the release.",
        ),
        ("x", "Stops the node for the rest of the case. The system then has less redundancy."),
        ("s", shed),
        ("b", "Rolls back the latest deploy."),
        (
            "Space",
            "Waits. Like each probe and action, this takes 2 s, while clients may be harmed.",
        ),
        ("d, l", "Shows the node's charts and log, or all logs with your probe results."),
        ("i, g, T", "Shows a hint, the glossary or the taxonomy. They take no time."),
        ("Esc, q", "Goes to the home screen, or quits."),
    ];
    let mut terms = vec![
        ("bad", "A request is bad if it takes over 250 ms, fails or returns wrong data."),
        (
            "score",
            "Actions are scored by the bad requests until the incident ends and in later failures, so an uncured fault and lost redundancy both count.",
        ),
        ("budget", &budget),
        (
            "health",
            "How many of the monitor's last 16 pings the node answered within 200 ms. The network loses a few messages even when nothing is wrong.",
        ),
        (
            "errors, p99",
            "The calls to the node that failed or timed out, and the 99th percentile of their latency, as measured by its callers.",
        ),
        ("?", "The monitor cannot reach the node, so its own metrics and logs are missing."),
        ("behind", "Log entries that another replica has committed, and this one has not."),
        ("fsync", "The median time of a disk write."),
    ];
    if !is_store {
        keys.retain(|(key, _)| *key != "v");
        terms.truncate(terms.len() - 2);
    }
    let owned = |entries: Vec<(&'static str, &str)>| {
        entries.into_iter().map(|(term, meaning)| (term, meaning.to_owned())).collect()
    };
    vec![("KEYS", owned(keys)), ("THE DASHBOARD", owned(terms))]
}
