//! The text of the recommended response, and of what is left to do after an incident.

use faultlab_course::oncall::case::fault::{Fault, Kind, Location};
use faultlab_course::oncall::case::situation::Situation;
use faultlab_course::oncall::debrief::Debrief;
use faultlab_course::oncall::follow_up::FollowUp;
use faultlab_course::oncall::mitigation::{Action, Leftover};
use faultlab_course::oncall::runbook::{Purpose, Step};
use faultlab_course::oncall::system::NEW_VERSION;
use faultlab_course::oncall::{Node, System};
use faultlab_support::english;

use super::{action, names, truth};

/// One recommended step.
#[derive(Clone, Debug)]
pub(crate) struct Advice {
    pub purpose: &'static str,
    /// The action with its conditions, as a clause.
    pub action: String,
    pub reason: String,
}

/// What is still broken, and what is still unknown, as sentences.
#[derive(Clone, Debug, Default)]
pub(crate) struct OpenItems {
    pub broken: Vec<String>,
    pub unknown: Vec<String>,
}

/// Describes each step of the recommended response. If there is none, it advises waiting.
pub(super) fn recommendation(debrief: &Debrief) -> Vec<Advice> {
    let situation = &debrief.case.situation;
    let steps = &debrief.comparison.recommended;
    if steps.is_empty() {
        return vec![Advice {
            purpose: "Leave it alone",
            action: "wait".to_owned(),
            reason: "The service needs no repair.".to_owned(),
        }];
    }
    steps
        .iter()
        .map(|&step| Advice {
            purpose: purpose(step),
            action: instruction(situation, step),
            reason: reason(situation, step),
        })
        .collect()
}

const fn purpose(step: Step) -> &'static str {
    match (step.purpose, step.action) {
        (Purpose::StopHarm, _) => "Stop the harm",
        (Purpose::GetHelp, _) => "Get help",
        (Purpose::RemoveCause, _) => "Remove the cause",
        (Purpose::Rebuild, Action::Return(_)) => "Restore",
        (Purpose::Rebuild, _) => "Rebuild",
    }
}

/// Returns a step's action with its conditions: "replace n2 once the quorum is back".
fn instruction(situation: &Situation, step: Step) -> String {
    let action = action(situation.system, step.action);
    match precondition(situation, step) {
        Some(condition) if step.is_fallback => format!("{action} {condition}, if it stays silent"),
        Some(condition) => format!("{action} {condition}"),
        None if step.is_fallback => format!("{action} if it stays silent"),
        None => action,
    }
}

/// Says what a step must wait for, if anything. A replacement waits for the peers that the system
/// needs meanwhile. A node comes back only after the repair of its fault.
fn precondition(situation: &Situation, step: Step) -> Option<String> {
    let system = situation.system;
    let is_bad_release = situation.faults[step.fault].location == Location::Release;
    Some(match step.action {
        Action::Replace(node) if step.awaits_peers => match system {
            System::Store => "once the quorum is back".to_owned(),
            System::Services => format!("once {} is back", names(system, &system.peers(node))),
        },
        Action::Replace(_) | Action::Return(_) if is_bad_release => "after the rollback".to_owned(),
        Action::Return(_) => "once the network is repaired".to_owned(),
        _ => return None,
    })
}

/// Says why a step is recommended. A *silent* fault stops a node from responding at all, so a hung
/// process cannot be told from a dead machine.
fn reason(situation: &Situation, step: Step) -> String {
    let fault = &situation.faults[step.fault];
    let text = match step.action {
        Action::Escalate => return english::sentence(truth::reason_to_escalate(fault)),
        Action::Shed => "It works at once, while the surge goes on.",
        Action::Remove(_) => "That works at once, and can be undone.",
        Action::RollBack => "The fault came with the deploy.",
        Action::Restart(_) if fault.is_silent() => {
            "A restart is quick, loses nothing, and cures a hung process."
        }
        Action::Restart(_) => "The fault lives in the process.",
        Action::Return(_) => "The system needs its redundancy.",
        Action::Replace(_) if fault.kind == Kind::ForgesValues => {
            "Its data differs from its peers'."
        }
        Action::Replace(_) if fault.is_silent() => "That cannot be undone, so it comes last.",
        Action::Replace(_) if fault.kind == Kind::FullDisk => {
            "Freeing space would be better, but is not among your actions."
        }
        Action::Replace(_) => "The fault lives in the machine.",
    };
    text.to_owned()
}

/// Sorts what the response leaves to do into what is broken and what is unknown.
pub(super) fn open_items(debrief: &Debrief) -> OpenItems {
    let situation = &debrief.case.situation;
    let system = situation.system;
    let follow_ups = debrief.follow_ups();
    let mut open = OpenItems::default();

    if follow_ups.contains(&FollowUp::LostWrites) {
        open.broken.push("Only a backup can restore erased data.".to_owned());
    }
    let clauses = unrepaired_clauses(situation, &follow_ups);
    if !clauses.is_empty() {
        open.broken.push(english::sentence(&clauses.join(", and ")));
    }

    for follow_up in follow_ups {
        match follow_up {
            FollowUp::WrongReads(reads) => open.broken.push(format!(
                "Clients have read {}, and may have acted on {}.",
                english::count(reads, "wrong value"),
                english::agree(reads, "it", "them")
            )),
            FollowUp::ForgedEntries(node) => open.broken.push(format!(
                "The replicas' logs still hold values that {} forged.",
                system.name(node)
            )),
            FollowUp::Cause(index) => open.unknown.push(cause(system, &situation.faults[index])),
            FollowUp::InnocentDeploy => open
                .unknown
                .push(format!("Version {NEW_VERSION} was innocent, and must be deployed again.")),
            // These are covered above.
            FollowUp::LostWrites | FollowUp::Broken(_) | FollowUp::BlindMonitor(_) => {}
        }
    }
    open
}

/// Describes the nodes and links that still need a repair, as clauses of one sentence.
fn unrepaired_clauses(situation: &Situation, follow_ups: &[FollowUp]) -> Vec<String> {
    let system = situation.system;
    let mut clauses = Vec::new();

    let removed: Vec<Node> = system
        .nodes()
        .filter(|node| follow_ups.contains(&FollowUp::Broken(Leftover::OutOfService(*node))))
        .collect();
    if !removed.is_empty() {
        let verb = english::agree(removed.len(), "is", "are");
        clauses.push(format!("{} {verb} out of service", names(system, &removed)));
    }

    for follow_up in follow_ups {
        match *follow_up {
            FollowUp::Broken(Leftover::Fault(index)) => {
                clauses.push(truth::unrepaired(system, &situation.faults[index]));
            }
            FollowUp::Broken(Leftover::Corrupt(node)) => {
                clauses.push(format!("the data of {} still differs", system.name(node)));
            }
            FollowUp::BlindMonitor(index) => {
                clauses.push(blindness(system, &situation.faults[index]));
            }
            _ => {}
        }
    }
    clauses
}

/// Says which nodes a fault in the monitor's network still hides from it, as a clause.
fn blindness(system: System, fault: &Fault) -> String {
    let nodes = names(system, &fault.nodes);
    match fault.kind {
        Kind::MonitorUnplugged => "the monitor is blind: it reaches no node".to_owned(),
        Kind::MonitorLink => format!("the monitor is blind to {nodes}"),
        _ => format!("the monitor still loses its checks of {nodes}"),
    }
}

/// Says what remains unknown about the cause of a fault that is over.
fn cause(system: System, fault: &Fault) -> String {
    if fault.location == Location::Release {
        return format!("The bug in version {NEW_VERSION} is not found yet, so hold that release.");
    }
    let nodes = names(system, &fault.nodes);
    match fault.kind {
        Kind::Reboot | Kind::LongReboot => format!("Nobody knows yet why {nodes} rebooted."),
        Kind::FullDisk => {
            format!("Nobody knows yet what filled the disk of {nodes}, so it may fill again.")
        }
        Kind::Surge => "Nobody knows yet what caused the surge, or when the next one comes.".into(),
        Kind::BusyHour => {
            "The load is unexplained, and its alert pages although clients are fine.".into()
        }
        Kind::ZonePowerLoss => {
            format!("Nobody knows yet why zone {} lost power.", system.zone(fault.nodes[0]))
        }
        _ => cause_by_location(fault, &nodes),
    }
}

/// Like `cause`, for a kind of fault that has no sentence of its own.
fn cause_by_location(fault: &Fault, nodes: &str) -> String {
    match fault.location {
        Location::Process => {
            format!("The bug in the process of {nodes} is not found yet, so it can recur.")
        }
        Location::Machine => format!("Nobody knows yet why the machine of {nodes} failed."),
        _ if fault.blinds_monitor() => "Nobody knows yet why the monitor's link failed.".into(),
        _ => "Nobody knows yet why the network failed.".into(),
    }
}
