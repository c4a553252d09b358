//! Turns trace records into the lines that real nodes and clients would write to their logs.

use faultlab_sim::kernel::faults::disk_writes::NO_ROOM;
use faultlab_sim::{
    CallEvent, CallFailure, ClientReport, EventKind, Instant, ProtocolEvent, Record, Role, Span,
};

use super::telemetry::{LogLine, Logged, Source};
use crate::oncall::system::SLO;
use crate::oncall::{Node, System};

/// A source does not repeat a line within this time.
const THROTTLE: Span = Span::secs(1);
/// The number of log entries or requests between a node's routine lines.
pub(super) const ROUTINE_EVERY: u32 = 100;

#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    /// Oldest first.
    pub lines: Vec<LogLine>,
}

impl Log {
    /// Appends a line, unless it repeats a recent one. Every start of a process is logged.
    pub(crate) fn write(&mut self, at: Instant, source: Source, event: Logged) {
        let mut recent = self.lines.iter().rev().take_while(|line| at.since(line.at) < THROTTLE);
        let is_repeat = recent.any(|line| line.source == source && line.event == event);
        if !is_repeat || event == Logged::Started {
            self.lines.push(LogLine { at, source, event });
        }
    }
}

/// Returns what a node logs about one of its own records.
pub(super) fn of_node(system: System, record: &Record) -> Option<Logged> {
    match &record.what {
        EventKind::Booted => Some(Logged::Started),
        EventKind::Call(event) => failed_call(*event),
        EventKind::Noted(event) => protocol_event(system, event),
        _ => None,
    }
}

fn protocol_event(system: System, event: &ProtocolEvent) -> Option<Logged> {
    Some(match (event, system) {
        (ProtocolEvent::Role { role, epoch }, System::Store) => match role {
            Role::Leader => Logged::Elected { term: *epoch },
            Role::Follower => Logged::Follows { term: *epoch },
            _ => Logged::Campaigns,
        },
        (ProtocolEvent::Suspects(node), System::Store) => Logged::SuspectsLeader(Node::at(*node)?),
        (ProtocolEvent::Suspects(node), System::Services) => Logged::Ejected(Node::at(*node)?),
        (ProtocolEvent::Trusts(node), System::Services) => Logged::Readmitted(Node::at(*node)?),
        (ProtocolEvent::Truncated { .. }, _) => Logged::Truncated,
        (ProtocolEvent::Overloaded { .. }, _) => Logged::QueueFull,
        (ProtocolEvent::OverloadCleared, _) => Logged::QueueDrained,
        (ProtocolEvent::Other(NO_ROOM, _), _) => Logged::DiskFull,
        _ => return None,
    })
}

/// Returns what a client logs about one of its own records.
pub(super) fn of_client(system: System, record: &Record) -> Option<Logged> {
    match (&record.what, system) {
        (EventKind::Call(event), _) => failed_call(*event),
        (EventKind::Client(ClientReport::HealthChanged { node, healthy, .. }), _) => {
            let node = Node::at(*node)?;
            Some(if *healthy { Logged::Readmitted(node) } else { Logged::Ejected(node) })
        }
        (EventKind::Client(ClientReport::Saw(attempt)), System::Store) if !attempt.answered => {
            // The report does not say why the attempt failed. A store that sheds load rejects a
            // request at once, so take a quick failure as a rejection and a slow one as a timeout.
            let is_rejected = attempt.took < SLO;
            let failure = if is_rejected { CallFailure::Overloaded } else { CallFailure::Timeout };
            Some(Logged::CallFailed(Node::at(attempt.node), failure))
        }
        _ => None,
    }
}

fn failed_call(event: CallEvent) -> Option<Logged> {
    let CallEvent::Failed { instance, why, .. } = event else { return None };
    Some(Logged::CallFailed(instance.and_then(Node::at), why))
}
