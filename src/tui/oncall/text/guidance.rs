//! Help, hints and refusals.

use crate::oncall::System;
use crate::oncall::case::number::CaseNumber;
use crate::oncall::diagnosis::Lead;
use crate::oncall::investigation::Refusal;

/// The bad requests that one incident may cost. It only gives the harm a scale.
pub(crate) const ERROR_BUDGET: u32 = 500;

pub(crate) const NAMING: &str = "Names the class. If several nodes share one fault, choose any of \
    them. For overload, the node does not matter.";
pub(crate) const ENDING: &str = "Ends the case, once you have named every fault. You can still do \
    that, and act, when the time has run out.";
pub(crate) const PLAYED_BEFORE: &str =
    "You have played this case before, and only the first result counts.";

/// `arrows` names the keys that move the cursor.
pub(crate) fn how_to_play(arrows: &str) -> String {
    format!(
        "Choose a suspect with {arrows}, and probe it. Name the failure class with a digit, and \
         repair what is broken. Each probe, action or wait takes one step."
    )
}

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
        Refusal::BeingReplaced(node) => format!("{} is still being replaced.", system.name(node)),
        Refusal::Removed(node) => format!("You have taken {} out of service.", system.name(node)),
    }
}

pub(crate) fn sharing(number: CaseNumber) -> String {
    format!(
        "Others get this case with `faultlab oncall {number}`, or by adding #oncall-{number} to \
         the address of the web build."
    )
}

pub(crate) fn shedding(system: System) -> &'static str {
    if system == System::Store {
        "Limits the clients' retries, and drops requests that have expired or do not fit the queue."
    } else {
        "Makes web reject half of all requests. Those count as failed."
    }
}

/// Returns the dashboard's terms with their meanings.
pub(crate) fn terms(system: System) -> Vec<(&'static str, String)> {
    let budget = format!("The bad requests so far, as a share of {ERROR_BUDGET}.");
    let mut terms = vec![
        (
            "bad",
            "A request is bad if it takes over 250 ms, fails or returns wrong data. A checker finds wrong data by comparing all reads with all writes.",
        ),
        (
            "score",
            "The diagnosis and the response are marked separately. A good response leaves nothing broken, and causes few bad requests from the page on.",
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
    if system != System::Store {
        terms.truncate(terms.len() - 2);
    }
    terms.into_iter().map(|(term, meaning)| (term, meaning.to_owned())).collect()
}
