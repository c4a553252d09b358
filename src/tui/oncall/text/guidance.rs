//! The text of the on-call screen's help, hints, warnings and refusals.

use faultlab_course::oncall::case::number::CaseNumber;
use faultlab_course::oncall::diagnosis::Lead;
use faultlab_course::oncall::investigation::Refusal;
use faultlab_course::oncall::risk::Risk;
use faultlab_course::oncall::{Node, System};

/// The bad requests that one incident may cost. It only gives the harm a scale.
pub(crate) const ERROR_BUDGET: u32 = 500;

/// The help for the keys that name a class.
pub(crate) const NAMING: &str = "Names the class. If several nodes share one fault, choose any of \
    them. For overload, the node does not matter.";
/// The help for the key that ends the case.
pub(crate) const ENDING: &str = "Ends the case, once you have named every fault. You can still do \
    that, and act, when the time has run out.";
pub(crate) const PLAYED_BEFORE: &str =
    "You have played this case before, and only the first result counts.";

/// `arrows` names the keys that move the cursor.
pub(crate) fn how_to_play(arrows: &str) -> String {
    format!(
        "Choose a suspect with {arrows}, and probe it. Name the failure class with a digit, and \
         repair what is broken. Each probe, action or wait takes one step, but escalating is free."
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
        Lead::SharedSymptom => "several nodes fail alike. What do they share?".to_owned(),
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

pub(crate) fn refusal(system: System, refusal: Refusal) -> String {
    match refusal {
        Refusal::OutOfTime => {
            "No time is left to investigate. Name the class, and act if that would help.".into()
        }
        Refusal::NoReplicas => "These services store no data to compare.".into(),
        Refusal::NoDeploy => "There has been no deploy to roll back.".into(),
        Refusal::AlreadyDone => "You have already done that.".into(),
        Refusal::BeingReplaced(node) => format!("{} is still being replaced.", system.name(node)),
        Refusal::Removed(node) => format!("You have taken {} out of service.", system.name(node)),
    }
}

pub(crate) fn risk(system: System, node: Node, risk: Risk) -> String {
    let name = system.name(node);
    match risk {
        Risk::LastCopy => {
            format!("{name} holds the last copy of the data. Replacing it destroys the data.")
        }
        Risk::NoQuorum => {
            format!("There is no quorum. Replacing {name} may erase acknowledged writes.")
        }
        Risk::Quorum(healthy) => {
            let others = match healthy {
                0 => "no other replica looks".to_owned(),
                1 => "only 1 other replica looks".to_owned(),
                _ => format!("only {healthy} other replicas look"),
            };
            format!("Stopping {name} may lose the quorum: {others} healthy.")
        }
        Risk::LastInstance => {
            format!("{name} may be its service's last healthy instance. Requests need it.")
        }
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
            "A request is bad if it takes over 250 ms, fails or returns wrong data. A checker \
             finds wrong data by comparing all reads with all writes.",
        ),
        (
            "score",
            "The diagnosis and the response are marked separately. A good response stops the harm \
             with a step that can be undone, escalates wrong data and other teams' faults, \
             removes the cause, and only then rebuilds.",
        ),
        ("budget", &budget),
        (
            "health",
            "How many of the monitor's last 16 pings the node answered within 200 ms. The network \
             loses a few messages even when nothing is wrong.",
        ),
        (
            "errors, p99",
            "The calls to the node that failed or timed out, and the 99th percentile of their \
             latency, as measured by its callers.",
        ),
        ("?", "The monitor cannot reach the node, so its own metrics and logs are missing."),
    ];
    if system == System::Store {
        terms.extend([
            (
                "quorum",
                "The store commits while 3 of its 5 replicas work. Replacing a replica erases its \
                 disk, and stops it for 8 s.",
            ),
            ("behind", "Log entries that another replica has committed, and this one has not."),
            ("fsync", "The median time of a disk write."),
        ]);
    }
    terms.into_iter().map(|(term, meaning)| (term, meaning.to_owned())).collect()
}
