//! What only the trace of a run can tell: elections, alarms and the state of each client's request.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::Session;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::{
    Address, CallId, ClientReport, DecisionKind, EventId, EventKind, Instant, Op, Outcome,
    ProcessState, ProtocolEvent, Record,
};

#[derive(Clone, Copy, Debug)]
pub(super) enum RequestState {
    Waiting,
    TimedOut,
    Answered(Outcome),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct LatestRequest {
    serial: u32,
    pub op: Op,
    pub state: RequestState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Suspicion {
    pub observer: Address,
    pub suspect: Address,
}

/// A request that the leader has executed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Applied {
    pub request: Request,
    /// The event that made the leader execute it.
    cause: Option<EventId>,
}

/// What has happened since counting began.
#[derive(Clone, Debug, Default)]
pub(super) struct Counts {
    pub since: Instant,
    pub first_record: EventId,
    pub elections: u64,
    pub alarms: u64,
    /// The number of messages that each node has sent to other nodes.
    pub sent: BTreeMap<Address, u64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Tally {
    pub counts: Counts,
    /// Each client's latest request.
    pub latest: BTreeMap<Address, LatestRequest>,
    /// The clients' writes, in the order in which they began.
    pub writes: Vec<Request>,
    pub suspicions: BTreeSet<Suspicion>,
    /// The nodes that a monitor last judged to be unhealthy.
    pub unhealthy: BTreeSet<Address>,
    /// The node that was elected last.
    pub leader: Option<Address>,
    /// In the order of execution.
    pub applied: Vec<Applied>,
}

impl Tally {
    /// Resets the `counts`, and keeps everything else.
    pub(crate) fn restart(&mut self, session: &Session) {
        self.counts = Counts {
            since: session.clock(),
            first_record: session.next_record(),
            ..Counts::default()
        };
    }

    pub(crate) fn observe(&mut self, record: &Record) {
        let Some(who) = record.who else { return };
        let cause = record.because.first().map(|parent| parent.id());
        match record.what {
            EventKind::Client(ref report) => self.observe_report(who, report),
            EventKind::Sent { to, .. } if to.is_node() => {
                *self.counts.sent.entry(who).or_default() += 1;
            }
            EventKind::Noted(ProtocolEvent::Suspects(suspect)) => {
                self.suspicions.insert(Suspicion { observer: who, suspect });
            }
            EventKind::Noted(ProtocolEvent::Trusts(suspect)) => {
                self.suspicions.remove(&Suspicion { observer: who, suspect });
            }
            // A node forgets its suspicions when it crashes.
            EventKind::StateChanged(ProcessState::Down) => {
                self.suspicions.retain(|suspicion| suspicion.observer != who);
            }
            // A node has become the leader or the primary.
            EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_leader_or_primary() => {
                self.leader = Some(who);
                self.counts.elections += 1;
            }
            // Count a request only at the leader, so that its replicas do not count as repeats.
            EventKind::Noted(ProtocolEvent::Decided { entry, .. }) if self.leader == Some(who) => {
                if let Some(request) = CallId::of_key(entry.value) {
                    self.applied.push(Applied { request, cause });
                }
            }
            _ => {
                // A duplicate is decided like any other request, so the arm above has added it to
                // `applied`. Remove it again when the leader reports that it did not execute it.
                if let Some((_, decision)) = record.decision()
                    && decision.kind == DecisionKind::IgnoresDuplicate
                {
                    self.applied.pop_if(|last| {
                        Some(last.request) == decision.request && last.cause == cause
                    });
                }
            }
        }
    }

    /// Takes in what a client or a monitor reports.
    fn observe_report(&mut self, who: Address, report: &ClientReport) {
        match *report {
            ClientReport::Called { call, op } if matches!(who, Address::Client(_)) => {
                let serial = call.serial;
                self.latest.insert(who, LatestRequest { serial, op, state: RequestState::Waiting });
                if matches!(op, Op::Write { .. }) {
                    self.writes.push((who, serial));
                }
            }
            ClientReport::Returned { call, outcome, .. } => {
                self.end_request(call, RequestState::Answered(outcome));
            }
            ClientReport::Abandoned { call, .. } => self.end_request(call, RequestState::TimedOut),
            ClientReport::HealthChanged { node, healthy: true, .. } => {
                self.unhealthy.remove(&node);
            }
            ClientReport::HealthChanged { node, .. } => {
                let is_new_alarm = self.unhealthy.insert(node);
                self.counts.alarms += u64::from(is_new_alarm);
            }
            _ => {}
        }
    }

    /// Records how a request ended, if it is its client's latest and has not ended before.
    fn end_request(&mut self, call: CallId, state: RequestState) {
        if let Some(latest) = self.latest.get_mut(&call.client)
            && latest.serial == call.serial
            && matches!(latest.state, RequestState::Waiting)
        {
            latest.state = state;
        }
    }
}
