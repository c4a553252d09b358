//! Describes the hidden faults, what cures them, and their *twins*: other faults that look the
//! same on the dashboard.

use faultlab_course::oncall::case::Answer;
use faultlab_course::oncall::case::fault::{Fault, Kind, Location, REBOOT_TIME};
use faultlab_course::oncall::case::situation::Situation;
use faultlab_course::oncall::system::NEW_VERSION;
use faultlab_course::oncall::{Class, System};
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_support::english;

use super::names;

/// Names a fault with an article: "a gray failure of n2".
pub(super) fn name(system: System, fault: &Fault) -> String {
    let nodes = names(system, &fault.nodes);
    match fault.kind.class() {
        Class::FalseAlarm if fault.nodes.len() != 1 => "a false alarm".to_owned(),
        Class::FalseAlarm => format!("a false alarm about {nodes}"),
        Class::Overload => "an overload".to_owned(),
        // Half of the nodes are on one side only if a whole zone of the services is partitioned.
        Class::Partition if fault.nodes.len() * 2 == system.nodes().count() => {
            "a partition between the zones".to_owned()
        }
        Class::Partition => format!("a partition around {nodes}"),
        Class::Omission => format!("an omission failure of {nodes}"),
        class => format!("a {} failure of {nodes}", class.title()),
    }
}

/// Says what happened, as a clause.
pub(super) fn description(system: System, fault: &Fault) -> String {
    let nodes = names(system, &fault.nodes);
    let strength = fault.strength;
    let zone = fault.nodes.first().map_or("", |node| system.zone(*node));
    let text = match fault.kind {
        Kind::MachineDied => format!("the machine of {nodes} died"),
        Kind::ProcessExited => format!("the process of {nodes} exited, and nothing restarted it"),
        Kind::Reboot => format!("{nodes} rebooted, which took {}", format_exact(REBOOT_TIME)),
        Kind::LongReboot => {
            format!("{nodes} rebooted, which was to take {}", format_exact(fault.lasts))
        }
        Kind::LateRestart => format!("the process of {nodes} exited, and restarted late"),
        Kind::FullDisk => format!("the disk of {nodes} filled up, so it crashed at every write"),
        Kind::CrashLoop | Kind::VersionCrashes => format!("{nodes} crashed on every message"),
        Kind::DropsSent => format!("{nodes} dropped {strength}% of the messages that it sent"),
        Kind::DropsReceived => format!("{nodes} dropped {strength}% of the messages sent to it"),
        Kind::SendsNothing => format!("{nodes} dropped every message that it sent"),
        Kind::Hang => format!("the process of {nodes} hung"),
        Kind::SlowDisk => format!("each disk write of {nodes} took {strength} ms longer"),
        Kind::SlowNetwork => format!("each message from {nodes} was {strength} ms late"),
        Kind::SlowWork => format!("{nodes} took {strength} ms longer for each request"),
        Kind::DropsRequests => format!("{nodes} dropped {strength}% of its requests"),
        Kind::ReturnsErrors => format!("{nodes} failed {strength}% of its requests with an error"),
        Kind::StaleCache => format!("{nodes} served reads from a cache that it never refreshed"),
        Kind::ForgesValues => format!("{nodes} sent values that no client wrote"),
        Kind::ZonePowerLoss => format!("zone {zone} lost power"),
        Kind::ZoneUplink => format!("zone {zone} lost its link to the other zones"),
        Kind::Split => format!("the links between {nodes} and the other nodes failed"),
        Kind::Unplugged => format!("every link to {nodes} failed"),
        Kind::Surge | Kind::BusyHour => {
            format!("clients sent {strength} times as many requests as usual")
        }
        Kind::MonitorLink => format!("the link from the monitor to {nodes} failed"),
        Kind::MonitorLoss => {
            format!("the link from the monitor to {nodes} lost {strength}% of its messages")
        }
        Kind::MonitorUnplugged => "the monitor lost its own link to the network".to_owned(),
    };
    if fault.location == Location::Release {
        format!("in version {NEW_VERSION}, {text}")
    } else {
        text
    }
}

/// Says where a fault is located, and so what cures it.
pub(super) fn cure(situation: &Situation, fault: &Fault) -> String {
    let subject = if situation.faults.len() == 1 {
        "The fault".to_owned()
    } else if fault.nodes.is_empty() {
        "The overload".to_owned()
    } else {
        format!("The fault of {}", names(situation.system, &fault.nodes))
    };

    if fault.kind == Kind::Reboot {
        return format!("{subject} was over after {}.", format_exact(REBOOT_TIME));
    }
    if fault.blinds_monitor() {
        return "The false alarm came from the monitor's network, which another team repairs."
            .to_owned();
    }
    if !fault.needs_repair() {
        return "The false alarm needs no action on the service.".to_owned();
    }
    if fault.kind == Kind::FullDisk {
        return format!(
            "{subject} was a full disk. You cannot free space here, so only a replacement cures it."
        );
    }

    match fault.location {
        Location::Release if fault.kind == Kind::ForgesValues => {
            format!("{subject} came with the deploy. A rollback ends it, but repairs no data.")
        }
        Location::Process => format!("{subject} lived in the process, so a restart cures it."),
        Location::Release => format!("{subject} came with the deploy, so a rollback ends it."),
        Location::Machine => {
            format!("{subject} lived in the machine, so only a replacement cures it.")
        }
        Location::Environment if fault.is_external() => {
            format!("{subject} is another team's to repair, so it must be escalated.")
        }
        // This is a long reboot, which ends by itself.
        Location::Environment => format!(
            "{subject} would have lasted {}, so a replacement is quicker.",
            format_exact(fault.lasts)
        ),
    }
}

/// Says why a fault must be escalated, as a clause.
pub(super) const fn reason_to_escalate(fault: &Fault) -> &'static str {
    match fault.kind {
        Kind::ForgesValues | Kind::StaleCache => "clients have read wrong data",
        Kind::Surge => "only another team can end the surge",
        Kind::ZonePowerLoss => "only another team can restore the power",
        _ if fault.blinds_monitor() => "another team must repair the monitor's link",
        _ => "another team must repair the network",
    }
}

/// Says that a fault remains, as a clause.
pub(super) fn unrepaired(system: System, fault: &Fault) -> String {
    match fault.kind {
        Kind::Surge => "the surge goes on".to_owned(),
        Kind::Split => "the partition remains".to_owned(),
        Kind::ZonePowerLoss => format!("zone {} has no power", system.zone(fault.nodes[0])),
        Kind::Hang => format!("{} still hangs", names(system, &fault.nodes)),
        Kind::MachineDied | Kind::ProcessExited | Kind::LongReboot => {
            format!("{} is still down", names(system, &fault.nodes))
        }
        Kind::FullDisk | Kind::CrashLoop | Kind::VersionCrashes => {
            format!("the crash loop of {} goes on", names(system, &fault.nodes))
        }
        _ => format!("the fault of {} remains", names(system, &fault.nodes)),
    }
}

/// Names a kind of fault that can look the same as another. Only such kinds are passed here.
pub(super) const fn short_name(kind: Kind) -> &'static str {
    match kind {
        Kind::MachineDied => "a dead machine",
        Kind::ProcessExited => "a process that stays down",
        Kind::LongReboot => "a long reboot",
        Kind::LateRestart => "a late restart",
        Kind::SendsNothing => "a loss of all outgoing messages",
        Kind::Hang => "a long pause",
        Kind::Unplugged => "a loss of all links",
        Kind::ZonePowerLoss => "a power loss",
        Kind::ZoneUplink => "a zone that loses its uplink",
        _ => "a partition along a zone's border",
    }
}

/// Explains why other classes are accepted too. Either the fault also meets the definition of
/// another class (its `overlap`, which is gray or omission), or it has twins.
pub(super) fn lookalikes(system: System, fault: &Fault, answer: &Answer) -> Option<String> {
    let nodes = names(system, &fault.nodes);
    match answer.overlap {
        Some(Class::Gray) => Some(format!(
            "{nodes} failed its clients while it passed its health checks, so gray is right too."
        )),
        Some(_) => Some(format!(
            "{nodes} failed to process messages that it had received, so omission is right too."
        )),
        None if answer.twins.is_empty() => None,
        None => {
            let others = answer
                .twins
                .iter()
                .map(|kind| format!("{} ({})", short_name(*kind), kind.class().title()));
            Some(format!(
                "When you arrived, the dashboard, logs and probes of {nodes} were the same as in a \
                 rerun with {}. Such an answer is right too, unless an action of yours had ruled \
                 it out.",
                english::list(others, "or"),
            ))
        }
    }
}
