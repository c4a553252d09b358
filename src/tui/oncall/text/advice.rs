//! The recommended response, and what is left to do after an incident, in words.

use super::{action, names, truth};
use crate::english;
use crate::oncall::case::fault::{Fault, Home, Kind};
use crate::oncall::case::situation::Situation;
use crate::oncall::debrief::Debrief;
use crate::oncall::follow_up::FollowUp;
use crate::oncall::mitigation::{Action, Leftover};
use crate::oncall::runbook::{Purpose, Step};
use crate::oncall::system::VERSIONS;
use crate::oncall::{Node, System};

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
pub(crate) struct Open {
    pub broken: Vec<String>,
    pub unknown: Vec<String>,
}

pub(super) fn recommendation(debrief: &Debrief) -> Vec<Advice> {
    let (situation, steps) = (&debrief.case.situation, &debrief.comparison.recommended);
    if steps.is_empty() {
        let (action, reason) = ("wait".to_owned(), "The service needs no repair.".to_owned());
        return vec![Advice { purpose: "Leave it alone", action, reason }];
    }
    let advice = |it: &Step| Advice {
        purpose: match (it.purpose, it.action) {
            (Purpose::StopHarm, _) => "Stop the harm",
            (Purpose::GetHelp, _) => "Get help",
            (Purpose::RemoveCause, _) => "Remove the cause",
            (Purpose::Rebuild, Action::Return(_)) => "Restore",
            (Purpose::Rebuild, _) => "Rebuild",
        },
        action: step(situation, *it),
        reason: reason(situation, *it),
    };
    steps.iter().map(advice).collect()
}

fn step(situation: &Situation, step: Step) -> String {
    let (system, is_release) =
        (situation.system, situation.faults[step.fault].home == Home::Release);
    let awaited = match (step.action, system) {
        (Action::Replace(_), System::Store) if step.awaits_peers => {
            " once the quorum is back".to_owned()
        }
        (Action::Replace(node), _) if step.awaits_peers => {
            format!(" once {} is back", names(system, &system.peers(node)))
        }
        (Action::Replace(_) | Action::Return(_), _) if is_release => {
            " after the rollback".to_owned()
        }
        (Action::Return(_), _) => " once the network is repaired".to_owned(),
        _ => String::new(),
    };
    let fallback = match (step.is_fallback, awaited.is_empty()) {
        (true, true) => " if it stays silent",
        (true, false) => ", if it stays silent",
        (false, _) => "",
    };
    format!("{}{awaited}{fallback}", action(system, step.action))
}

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

pub(super) fn open(debrief: &Debrief) -> Open {
    let (situation, all, mut open) =
        (&debrief.case.situation, debrief.follow_ups(), Open::default());
    let system = situation.system;
    let is_out = |node: &Node| all.contains(&FollowUp::Broken(Leftover::OutOfService(*node)));
    let out: Vec<Node> = system.nodes().filter(is_out).collect();
    let mut clauses = Vec::new();
    for follow_up in &all {
        match *follow_up {
            FollowUp::LostWrites => {
                open.broken.push("Only a backup can restore erased data.".to_owned());
            }
            FollowUp::Broken(Leftover::OutOfService(node)) if node == out[0] => {
                let verb = english::agree(out.len(), "is", "are");
                clauses.push(format!("{} {verb} out of service", names(system, &out)));
            }
            FollowUp::Broken(Leftover::OutOfService(_)) => {}
            FollowUp::Broken(Leftover::Fault(index)) => {
                clauses.push(truth::unrepaired(system, &situation.faults[index]));
            }
            FollowUp::Broken(Leftover::Corrupt(node)) => {
                clauses.push(format!("the data of {} still differs", system.name(node)));
            }
            FollowUp::BlindMonitor(index) => {
                clauses.push(blindness(system, &situation.faults[index]));
            }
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
                .push(format!("Version {} was innocent, and must be deployed again.", VERSIONS[1])),
        }
    }
    if !clauses.is_empty() {
        let place = usize::from(all[0] == FollowUp::LostWrites);
        open.broken.insert(place, english::sentence(&clauses.join(", and ")));
    }
    open
}

fn blindness(system: System, fault: &Fault) -> String {
    let who = names(system, &fault.nodes);
    match fault.kind {
        Kind::MonitorUnplugged => "the monitor is blind: it reaches no node".to_owned(),
        Kind::MonitorLink => format!("the monitor is blind to {who}"),
        _ => format!("the monitor still loses its checks of {who}"),
    }
}

fn cause(system: System, fault: &Fault) -> String {
    let who = names(system, &fault.nodes);
    match (fault.kind, fault.home) {
        (_, Home::Release) => {
            format!("The bug in version {} is not found yet, so hold that release.", VERSIONS[1])
        }
        (Kind::Reboot | Kind::LongReboot, _) => format!("Nobody knows yet why {who} rebooted."),
        (Kind::FullDisk, _) => {
            format!("Nobody knows yet what filled the disk of {who}, so it may fill again.")
        }
        (Kind::Surge, _) => {
            "Nobody knows yet what caused the surge, or when the next one comes.".into()
        }
        (Kind::BusyHour, _) => {
            "The load is unexplained, and its alert pages although clients are fine.".into()
        }
        (Kind::ZonePowerLoss, _) => {
            format!("Nobody knows yet why zone {} lost power.", system.zone(fault.nodes[0]))
        }
        (_, Home::Process) => {
            format!("The bug in the process of {who} is not found yet, so it can recur.")
        }
        (_, Home::Machine) => format!("Nobody knows yet why the machine of {who} failed."),
        _ if fault.blinds_monitor() => "Nobody knows yet why the monitor's link failed.".into(),
        _ => "Nobody knows yet why the network failed.".into(),
    }
}
