//! Builds read-only snapshots of a world for display, and summaries of messages.
//!
//! A `MessageSummary` is a message's kind and four numbers. The `describe_*` functions pack the
//! messages that all protocols share, and `requested_op` and `answers` unpack them:
//!
//! |Kind|Message|Numbers|
//! |---|---|---|
//! |`CALL`|Client request|Serial number, key, 1 for a write, written value|
//! |`ANSWER`|Response|Serial number, outcome code, value read or node redirected to|
//! |`PING`, `PONG`|Health check|Serial number|
//! |`REPORT`|A monitor's observation|Node, latency|
//! |`JUDGEMENT`|A monitor's verdict|Node, 1 if unhealthy|

use super::Kernel;
use super::faults::corruption::{CHECKSUM, SCRUB};
use super::faults::disk_writes::{FSYNC, WATCHDOG};
use super::faults::misconfiguration::STAGED_ROLLOUT;
use super::schedule::pending_event::{Payload, PendingEvent};
use crate::address::Address;
use crate::client::{
    ANSWER, CALL, CallId, HealthMessage, JUDGEMENT, Op, Outcome, PING, PONG, REPORT,
};
use crate::model::network::LinkImpairment;
use crate::model::node_runtime_state::{Node, ProcessState};
use crate::model::work_queue::INBOX_FIRST;
use crate::protocol::MessageSummary;
use crate::state_views::{
    Flight, Inspection, LinkSnapshot, NodeSnapshot, RunningTimer, WorldSnapshot,
};
use crate::time::{Instant, Span};

/// The numbers that stand for the kinds of `Outcome` in the summary of a response.
mod outcome_code {
    pub(crate) const NO_VALUE: u64 = 0;
    pub(crate) const VALUE: u64 = 1;
    pub(crate) const WRITTEN: u64 = 2;
    pub(crate) const REFUSED: u64 = 3;
    pub(crate) const BUSY: u64 = 4;
    pub(crate) const REDIRECT: u64 = 5;
}

fn describe_request(call: CallId, op: Op) -> MessageSummary {
    let (writes, value) = match op {
        Op::Read { .. } => (0, 0),
        Op::Write { value, .. } => (1, value),
    };
    MessageSummary::new(&CALL, [u64::from(call.serial), op.key(), writes, value])
}

/// Summarizes a response. A redirect that names no node is stored as a redirect to node 0.
pub fn describe_response(call: CallId, outcome: Outcome) -> MessageSummary {
    let (kind, number) = match outcome {
        Outcome::Read(None) => (outcome_code::NO_VALUE, 0),
        Outcome::Read(Some(value)) => (outcome_code::VALUE, value),
        Outcome::Written => (outcome_code::WRITTEN, 0),
        Outcome::Refused => (outcome_code::REFUSED, 0),
        Outcome::Busy => (outcome_code::BUSY, 0),
        Outcome::Redirect(to) => {
            (outcome_code::REDIRECT, u64::from(to.and_then(Address::node).unwrap_or(0)))
        }
    };
    MessageSummary::new(&ANSWER, [u64::from(call.serial), kind, number, 0])
}

impl MessageSummary {
    /// If this is the summary of a client request, returns the requested operation.
    pub fn requested_op(&self) -> Option<Op> {
        let [_, key, writes, value] = self.values;
        let op = if writes == 0 { Op::Read { key } } else { Op::Write { key, value } };
        (*self.kind == CALL).then_some(op)
    }

    /// If this is the summary of a client's request, returns its serial number.
    pub fn request_serial(&self) -> Option<u32> {
        self.requested_op().map(|_| self.values[0] as u32)
    }

    /// If this is the summary of a response to a client, returns the response's outcome.
    pub fn answers(&self) -> Option<Outcome> {
        let [_, kind, number, _] = self.values;
        let outcome = match kind {
            outcome_code::NO_VALUE => Outcome::Read(None),
            outcome_code::VALUE => Outcome::Read(Some(number)),
            outcome_code::WRITTEN => Outcome::Written,
            outcome_code::REFUSED => Outcome::Refused,
            outcome_code::BUSY => Outcome::Busy,
            _ => Outcome::Redirect((number > 0).then_some(Address::Node(number as u16))),
        };
        (*self.kind == ANSWER).then_some(outcome)
    }
}

fn describe_health_message(health_message: HealthMessage) -> MessageSummary {
    let number = |node: Address| u64::from(node.node().unwrap_or(0));
    match health_message {
        HealthMessage::Ping(serial) => MessageSummary::new(&PING, [u64::from(serial), 0, 0, 0]),
        HealthMessage::Pong(serial) => MessageSummary::new(&PONG, [u64::from(serial), 0, 0, 0]),
        HealthMessage::Saw(saw) => {
            MessageSummary::new(&REPORT, [number(saw.node), saw.took.0, 0, 0])
        }
        HealthMessage::Unhealthy(node, _) => {
            MessageSummary::new(&JUDGEMENT, [number(node), 1, 0, 0])
        }
        HealthMessage::Healthy(node) => MessageSummary::new(&JUDGEMENT, [number(node), 0, 0, 0]),
    }
}

impl Kernel {
    /// Summarizes a message payload for the trace and the display.
    pub(crate) fn describe(&self, payload: Payload) -> MessageSummary {
        match payload {
            Payload::Peer(handle) => self.program.describe(handle),
            Payload::Request(call, op) => describe_request(call, op),
            Payload::Response(call, outcome) => describe_response(call, outcome),
            Payload::Health(health_message) => describe_health_message(health_message),
        }
    }

    pub(super) fn build_snapshot(&self) -> WorldSnapshot {
        let mut flights: Vec<Flight> =
            self.pending().filter_map(|(due, event)| self.in_flight_message(due, event)).collect();
        flights.sort_by_key(|flight| (flight.due, flight.sent));
        let links = self.link_faults.list().into_iter().map(|(from, to, overlay)| LinkSnapshot {
            from,
            to,
            fault: overlay.fault,
            cut: overlay.impairment == LinkImpairment::CUT,
        });
        WorldSnapshot {
            now: self.now,
            nodes: self.node_addresses().map(|node| self.node_snapshot(node)).collect(),
            locations: self.topology.locations(),
            clients: self.client_count,
            monitors: self.monitor_count(),
            links: links.collect(),
            flights,
            switches: self.shown_switches(),
        }
    }

    /// Lists the on/off settings with their values. Some appear only once they can matter.
    fn shown_switches(&self) -> Vec<(&'static str, bool)> {
        let safeguards = self.safeguards;
        let mut switches = self.program.switches();
        switches.push((CHECKSUM, safeguards.checksum));
        switches.push((SCRUB, safeguards.scrub));
        for (name, on) in self.client_hosts.iter().flat_map(|host| host.client.switches()) {
            if !switches.iter().any(|(listed, _)| *listed == name) {
                switches.push((name, on));
            }
        }
        switches.extend(self.queueing.switches());

        // The remaining settings are listed only if a fault makes them relevant, or if they are not
        // at their default.
        if self.faults.values().any(|fault| fault.bake_time.is_some()) {
            switches.push((STAGED_ROLLOUT, self.checks_rollouts));
        }
        let has_disk_fault = |node: &Node| !node.faults.write_faults.is_empty();
        if safeguards.watchdog || self.nodes.iter().any(has_disk_fault) {
            switches.push((WATCHDOG, safeguards.watchdog));
        }
        if safeguards.skips_fsync {
            switches.push((FSYNC, false));
        }
        // Protocol rules are on by default. Scripts and manual mode list them all.
        for rule in self.rules {
            let on = self.program.follows(rule);
            if !on || self.director.is_some() {
                switches.push((rule, on));
            }
        }
        let is_paused_or_slow = |node: &Node| {
            node.process_state == ProcessState::Paused || !node.faults.slowdowns.is_empty()
        };
        // This setting orders the messages and timers that pile up at a paused or slow node.
        if safeguards.timers_first || self.nodes.iter().any(is_paused_or_slow) {
            switches.push((INBOX_FIRST, !safeguards.timers_first));
        }
        switches
    }

    fn node_snapshot(&self, who: Address) -> NodeSnapshot {
        let node = &self.nodes[who.index()];
        let mut faults = node.faults.fault_ids();
        faults.sort_unstable();
        faults.dedup();
        NodeSnapshot {
            address: who,
            status: self.program.status(who.index()),
            process_state: node.process_state,
            durability: node.durability,
            unsynced: self.program.disk(who.index()).unstable(self.now),
            inbox: node.queue_length(),
            clock_offset_us: node.clock.offset_us(self.now),
            clock_drift_ppm: node.clock.drift_ppm(),
            service: node.faults.processing_time(Span::ZERO),
            faults,
        }
    }

    pub(super) fn running_timers(&self, who: Address) -> Vec<RunningTimer> {
        if !who.is_node() || who.index() >= self.node_count {
            return Vec::new();
        }
        let mut timers = self.program.timers(who.index());
        timers.sort_by_key(|timer| (timer.due, timer.name));
        timers
    }

    pub(super) fn inspect_node(&self, who: Address, rows: usize) -> Option<Inspection> {
        if !who.is_node() || who.index() >= self.node_count {
            return None;
        }
        let timers = self.running_timers(who).iter().map(|timer| (timer.name, timer.due)).collect();
        let report = self.program.report(who.index(), rows);
        Some(Inspection { node: self.node_snapshot(who), report, timers })
    }

    /// Returns the display form of a queued message, or `None` if the queued event is not a
    /// message. An equivocating node runs as two instances, which are both shown under the node's
    /// address.
    fn in_flight_message(&self, due: Instant, pending: &PendingEvent) -> Option<Flight> {
        let PendingEvent::Deliver(envelope) = pending else { return None };
        let from = self.public_address(envelope.from);
        let to = self.public_address(envelope.to);
        let summary = self.describe(envelope.payload);
        Some(Flight { from, to, summary, sent_at: envelope.sent_at, due, sent: envelope.sent })
    }
}
