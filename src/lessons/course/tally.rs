//! What only the trace of a run can tell: elections, alarms and the fate of each client's request.

use std::collections::{BTreeMap, BTreeSet};

use crate::lab::Session;
use crate::oracles::finding_facts::Request;
use crate::sim::{
    Address, CallId, ClientReport, DecisionKind, EventId, EventKind, Instant, Op, Outcome,
    ProcessState, ProtocolEvent, Record,
};

#[derive(Clone, Copy, Debug)]
pub(super) enum Fate {
    Waiting,
    TimedOut,
    Answered(Outcome),
}

/// What has happened since counting began.
#[derive(Clone, Debug, Default)]
pub(super) struct Counts {
    pub since: (Instant, EventId),
    pub elections: u64,
    pub alarms: u64,
    /// The number of messages that each node has sent to other nodes.
    pub sent: BTreeMap<Address, u64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Tally {
    pub counts: Counts,

    pub latest: BTreeMap<Address, (u32, Op, Fate)>,
    /// The clients' writes, in the order in which they began.
    pub writes: Vec<Request>,
    /// Each observer, with a node that it suspects.
    pub suspicions: BTreeSet<(Address, Address)>,
    pub unhealthy: BTreeSet<Address>,
    /// The node that was elected last.
    pub leader: Option<Address>,
    /// The requests that the leader has executed, in order, with the event that made it do so.
    pub applied: Vec<(Request, Option<EventId>)>,
}

impl Tally {
    pub fn restart(&mut self, session: &Session) {
        self.counts =
            Counts { since: (session.clock(), session.next_record()), ..Counts::default() };
    }

    fn end(&mut self, call: CallId, fate: Fate) {
        let latest = self.latest.get_mut(&call.client);
        if let Some((serial, _, known @ Fate::Waiting)) = latest
            && *serial == call.serial
        {
            *known = fate;
        }
    }

    pub fn observe(&mut self, record: &Record) {
        use {ClientReport as C, ProtocolEvent as P};
        let Some(who) = record.who else { return };
        let (cause, is_client) =
            (record.because.first().map(|it| it.id()), matches!(who, Address::Client(_)));
        match record.what {
            EventKind::Client(C::Called { call, op }) if is_client => {
                self.latest.insert(who, (call.serial, op, Fate::Waiting));
                self.writes.extend(matches!(op, Op::Write { .. }).then_some((who, call.serial)));
            }

            EventKind::Client(C::Returned { call, outcome, .. }) => {
                self.end(call, Fate::Answered(outcome));
            }
            EventKind::Client(C::GaveUp { call, .. }) => self.end(call, Fate::TimedOut),
            EventKind::Client(C::Judged { node, healthy: true, .. }) => {
                _ = self.unhealthy.remove(&node);
            }
            EventKind::Client(C::Judged { node, .. }) => {
                self.counts.alarms += u64::from(self.unhealthy.insert(node));
            }
            EventKind::Sent { to, .. } if to.is_node() => {
                *self.counts.sent.entry(who).or_default() += 1;
            }
            EventKind::Noted(P::Suspects(node)) => _ = self.suspicions.insert((who, node)),
            EventKind::Noted(P::Trusts(node)) => _ = self.suspicions.remove(&(who, node)),
            EventKind::Life(ProcessState::Down) => self.suspicions.retain(|it| it.0 != who),
            EventKind::Noted(P::Role { role, .. }) if role.is_alone() => {
                self.leader = Some(who);
                self.counts.elections += 1;
            }
            EventKind::Noted(P::Decided { entry, .. }) if self.leader == Some(who) => {
                self.applied.extend(CallId::of_key(entry.value).map(|it| (it, cause)));
            }
            _ => {
                if let Some((_, decision)) =
                    record.decision().filter(|it| it.1.kind == DecisionKind::IgnoresDuplicate)
                {
                    self.applied.pop_if(|it| (Some(it.0), it.1) == (decision.request, cause));
                }
            }
        }
    }
}
