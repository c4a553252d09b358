//! Monitors: external observers that probe each node and report its health.
//!
//! A monitor observes only the path that its probes take. A ping reaches the process, whereas a
//! client request passes through it, so one can succeed while the other fails (gray failure: Huang
//! et al. 2017). Each kind of probe covers more of the request path than the previous one: a ping,
//! a request to the node, a whole transaction, and finally real client traffic.
//!
//! Every probe other than a ping is a mechanism that can be switched off. The monitor then only
//! pings.
//!
//! In each interval (`ClientTimer::Next`), the monitor probes all nodes. After enough consecutive
//! failures, it reports the node as unhealthy (`HealthMessage::Unhealthy`) to the clients, which
//! may then avoid it. Enough successes make the node healthy again (`HealthMessage::Healthy`).

use faultlab_sim::{
    Address, CallId, Client, ClientEvent, ClientOutbox, ClientReport, ClientTimer, HealthMessage,
    Op, Outcome, Span,
};
use serde::{Deserialize, Serialize};

use super::detect_unhealthy_nodes::Anomaly;
use super::register::value as unique_value;

/// Maximum number of monitors in a scenario.
pub const MONITORS_MAX: usize = 16;
/// Monitors' probes read and write keys above this value, which no client workload uses.
pub const RESERVED_KEYS: u64 = faultlab_sim::kernel::faults::stale_or_wrong_reads::CHECKED_KEYS;
/// Number of keys reserved for each monitor's probes: one per possible node.
const KEYS_PER_MONITOR: u64 = 10_000;
/// Added to a monitor's number to give it a client number that no real client has. Written values
/// are derived from the client number, so a probe never writes the same value as a client.
const WRITER_ID_OFFSET: u16 = 900;
/// Number of probe intervals for which a health report stays valid. The monitor repeats the report
/// every interval, so it stays in force even if one repeat is lost.
const REPORT_TTL_INTERVALS: u64 = 3;

/// How a monitor checks a node's health.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Probe {
    /// Checks that the process responds, like the shallowest `/health` endpoint.
    Ping,
    /// Checks that the node responds to a request on its normal path. A redirect counts as a
    /// response.
    Deep,
    /// Writes a value through the node and checks that it can be read back through the same node.
    Synthetic,
    /// Pings, and compares the error rate and latency of client traffic with a baseline.
    Anomaly,
}

impl Probe {
    /// Returns the probe's display name, such as `ping` or `deep`.
    pub const fn name(self) -> &'static str {
        match self {
            Probe::Ping => "ping",
            Probe::Deep => "deep",
            Probe::Synthetic => "synthetic",
            Probe::Anomaly => "anomaly",
        }
    }

    /// Returns a one-line description of what the probe checks.
    pub const fn description(self) -> &'static str {
        match self {
            Probe::Ping => "does the process respond at all?",
            Probe::Deep => "does it serve a real client request?",
            Probe::Synthetic => "does a read return what was written?",
            Probe::Anomaly => "a ping, plus: is client traffic worse than its baseline?",
        }
    }

    /// Returns the name of the switch that enables this probe. A ping has none.
    pub const fn switch(self) -> Option<&'static str> {
        match self {
            Probe::Ping => None,
            Probe::Deep => Some("deep_check"),
            Probe::Synthetic => Some("synthetic"),
            Probe::Anomaly => Some("anomaly"),
        }
    }
}

/// A monitor's configuration in a scenario file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MonitorSpec {
    /// How the monitor checks a node's health.
    pub probe: Probe,
    /// Interval between probes of each node.
    #[serde(default = "default_interval")]
    #[serde(alias = "every")]
    pub interval: Span,
    /// Probe timeout. Must be less than `interval`.
    #[serde(default = "default_timeout")]
    pub timeout: Span,
    /// Number of consecutive failed probes after which a node is marked unhealthy (1 to 100). The
    /// same number of successful probes marks it healthy again.
    #[serde(default = "default_misses")]
    #[serde(alias = "misses")]
    pub failure_threshold: u16,
}

fn default_interval() -> Span {
    Span::millis(500)
}

fn default_timeout() -> Span {
    Span::millis(200)
}

const fn default_misses() -> u16 {
    3
}

impl MonitorSpec {
    /// Returns the maximum time to detect an unresponsive node.
    pub fn within(&self) -> Span {
        Span(self.interval.0 * u64::from(self.failure_threshold)) + self.timeout
    }
}

/// The kind of system that a monitor probes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ProbedSystem {
    Store,
    /// A store whose nodes take turns to propose, and do not forward requests. A request must go to
    /// all of them, as a client's does, or it would wait for one node's turn.
    Chain,
    /// A system that takes no write from a probe: a membership list, or a register whose only write
    /// belongs to the clients.
    ReadOnly,
    /// Services, which store no values and can respond with an error.
    Services,
}

/// The response that a probe is waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum ExpectedResponse {
    /// The reply to a ping.
    Pong,
    /// Any response to the request that a deep health check sent.
    Any,
    /// An acknowledgement that this value was written.
    WriteAck(u64),
    /// The response to the read that follows a probe's write. The read must return this value.
    ReadBack(u64),
}

/// A probe that is in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct PendingProbe {
    serial: u32,
    expected: ExpectedResponse,
}

/// What a response means for the probe that was waiting for it.
enum ProbeProgress {
    Passed,
    Failed,
    /// A synthetic probe has written this value, and must now read it back.
    Written(u64),
}

impl ProbeProgress {
    /// Judges the response of a key-value store.
    fn of_store(expected: ExpectedResponse, outcome: Outcome) -> ProbeProgress {
        // A redirect passes every probe, because a healthy node that is not the leader sends one.
        if matches!(outcome, Outcome::Redirect(_)) {
            return ProbeProgress::Passed;
        }
        match expected {
            ExpectedResponse::Any => ProbeProgress::Passed,
            ExpectedResponse::WriteAck(value) if outcome == Outcome::Written => {
                ProbeProgress::Written(value)
            }
            ExpectedResponse::ReadBack(value) if outcome == Outcome::Read(Some(value)) => {
                ProbeProgress::Passed
            }
            _ => ProbeProgress::Failed,
        }
    }

    /// Judges the response of a service. It stores no value to read back, so any response other
    /// than an error passes.
    fn of_service(outcome: Outcome) -> ProbeProgress {
        if outcome.failure().is_some() { ProbeProgress::Failed } else { ProbeProgress::Passed }
    }
}

/// A monitor's state for one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct ProbedNode {
    pending_probe: Option<PendingProbe>,
    /// Number of consecutive failed probes of this node.
    consecutive_failures: u16,
    consecutive_successes: u16,
    /// Whether the node is unhealthy according to the probes alone.
    fails_probes: bool,
    /// Whether the node was last reported as unhealthy, by probes or by anomaly detection.
    reported_unhealthy: bool,
}

impl ProbedNode {
    /// Returns whether the probe with this serial number is in flight to the node.
    fn awaits(&self, serial: u32) -> bool {
        self.pending_probe.is_some_and(|probe| probe.serial == serial)
    }

    /// Counts a probe's result, and changes the status after `threshold` equal results in a row.
    fn record_result(&mut self, has_passed: bool, threshold: u16) {
        let streak = if has_passed {
            self.consecutive_failures = 0;
            self.consecutive_successes = self.consecutive_successes.saturating_add(1);
            self.consecutive_successes
        } else {
            self.consecutive_successes = 0;
            self.consecutive_failures = self.consecutive_failures.saturating_add(1);
            self.consecutive_failures
        };
        if streak >= threshold {
            self.fails_probes = !has_passed;
        }
    }
}

/// A health monitor, which periodically probes every node and reports unhealthy ones to the
/// clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Monitor {
    me: Address,
    spec: MonitorSpec,
    client_count: u16,
    /// Whether the monitor uses the probe type in `spec`, such as a deep health check. If not, it
    /// only pings.
    uses_spec_probe: bool,
    system: ProbedSystem,
    serial: u32,
    /// State of each node, in node order.
    nodes: Vec<ProbedNode>,
    anomaly_detector: Anomaly,
}

impl Monitor {
    /// Creates monitor `number` for a system with the given numbers of nodes and clients. If
    /// `uses_spec_probe` is false, the monitor only pings, whichever probe type `spec` selects.
    pub fn new(
        number: u16,
        spec: MonitorSpec,
        nodes: u16,
        client_count: u16,
        uses_spec_probe: bool,
    ) -> Monitor {
        Monitor {
            me: Address::Monitor(number),
            spec,
            client_count,
            uses_spec_probe,
            system: ProbedSystem::Store,
            serial: 0,
            nodes: vec![ProbedNode::default(); usize::from(nodes)],
            anomaly_detector: Anomaly::new(nodes, spec.failure_threshold),
        }
    }

    pub const fn set_system(&mut self, system: ProbedSystem) {
        self.system = system;
    }

    fn probe_kind(&self) -> Probe {
        if self.uses_spec_probe { self.spec.probe } else { Probe::Ping }
    }

    /// Probes every node that has no probe in flight, and repeats the reports of unhealthy nodes.
    fn probe_all(&mut self, out: &mut ClientOutbox) {
        out.arm(ClientTimer::Next, self.spec.interval..=self.spec.interval);
        if self.probe_kind() == Probe::Anomaly {
            self.anomaly_detector.evaluate(out.now());
        }
        for index in 0..self.nodes.len() {
            if self.nodes[index].pending_probe.is_none() {
                self.send_probe(index, out);
            }
            self.update_status(index, out);
            if self.nodes[index].reported_unhealthy {
                self.broadcast_status(index, out);
            }
        }
    }

    fn send_probe(&mut self, index: usize, out: &mut ClientOutbox) {
        let serial = self.next_serial();
        let expected = match self.probe_kind() {
            Probe::Ping | Probe::Anomaly => ExpectedResponse::Pong,
            Probe::Deep => ExpectedResponse::Any,
            Probe::Synthetic if self.system == ProbedSystem::ReadOnly => ExpectedResponse::Any,
            Probe::Synthetic => {
                let Address::Monitor(number) = self.me else { return };
                ExpectedResponse::WriteAck(unique_value(WRITER_ID_OFFSET + number, serial))
            }
        };
        self.send_and_await(index, PendingProbe { serial, expected }, out);
    }

    fn next_serial(&mut self) -> u32 {
        // A run ends long before 2^32 probes, so the counter never saturates and serial numbers
        // stay unique.
        self.serial = self.serial.saturating_add(1);
        self.serial
    }

    /// Sends a probe's request or ping to the node at `index`, and starts its timeout.
    fn send_and_await(&mut self, index: usize, probe: PendingProbe, out: &mut ClientOutbox) {
        let serial = probe.serial;
        if let Some(op) = self.probe_op(index, probe.expected) {
            let call = CallId { client: self.me, serial, attempt: 1 };
            out.note(ClientReport::Called { call, op });
            let is_broadcast = self.system == ProbedSystem::Chain;
            for receiver in if is_broadcast { 0..self.nodes.len() } else { index..index + 1 } {
                out.call(node_address(receiver), call, op);
            }
        } else {
            out.send_health_report(node_address(index), HealthMessage::Ping(serial));
        }
        self.nodes[index].pending_probe = Some(probe);
        out.arm(ClientTimer::Probe { serial }, self.spec.timeout..=self.spec.timeout);
    }

    /// Returns the operation that gets the expected response, or `None` for a ping.
    fn probe_op(&self, index: usize, expected: ExpectedResponse) -> Option<Op> {
        match expected {
            ExpectedResponse::Pong => None,
            ExpectedResponse::WriteAck(value) => {
                Some(Op::Write { key: self.probe_key(index), value })
            }
            ExpectedResponse::Any | ExpectedResponse::ReadBack(_) => {
                Some(Op::Read { key: self.probe_key(index) })
            }
        }
    }

    /// Returns the key reserved for this monitor's probes of this node.
    fn probe_key(&self, index: usize) -> u64 {
        RESERVED_KEYS + self.me.index() as u64 * KEYS_PER_MONITOR + index as u64 + 1
    }

    fn on_response(
        &mut self,
        from: Address,
        call: CallId,
        outcome: Outcome,
        out: &mut ClientOutbox,
    ) {
        let Some(index) = self.probed_node_index(from, call.serial) else { return };
        let Some(probe) = self.nodes[index].pending_probe else { return };
        let Some(op) = self.probe_op(index, probe.expected) else { return };
        out.note(ClientReport::Returned { call, op, outcome });

        // A service has no stored value to check, so only the status of its response counts.
        let progress = if self.system == ProbedSystem::Services {
            ProbeProgress::of_service(outcome)
        } else {
            ProbeProgress::of_store(probe.expected, outcome)
        };
        let has_passed = match progress {
            ProbeProgress::Passed => true,
            ProbeProgress::Failed => false,
            ProbeProgress::Written(value) => {
                out.disarm(ClientTimer::Probe { serial: probe.serial });
                return self.read_back(index, value, out);
            }
        };
        self.finish_probe(index, has_passed, out);
    }

    /// Reads the value that a probe has written. The read gets its own serial number and timeout.
    fn read_back(&mut self, index: usize, value: u64, out: &mut ClientOutbox) {
        let serial = self.next_serial();
        let expected = ExpectedResponse::ReadBack(value);
        self.send_and_await(index, PendingProbe { serial, expected }, out);
    }

    /// Returns the index of node `from` if probe `serial` is in flight to it.
    fn probed_node_index(&self, from: Address, serial: u32) -> Option<usize> {
        let index = usize::from(from.node()?).checked_sub(1)?;
        self.nodes.get(index)?.awaits(serial).then_some(index)
    }

    fn on_timeout(&mut self, serial: u32, out: &mut ClientOutbox) {
        let Some(index) = self.nodes.iter().position(|node| node.awaits(serial)) else { return };
        if let Some(probe) = self.nodes[index].pending_probe
            && let Some(op) = self.probe_op(index, probe.expected)
        {
            let call = CallId { client: self.me, serial, attempt: 1 };
            out.note(ClientReport::Abandoned { call, op });
        }
        let has_passed = false;
        self.finish_probe(index, has_passed, out);
    }

    /// Records the result of a probe and updates the node's status.
    fn finish_probe(&mut self, index: usize, has_passed: bool, out: &mut ClientOutbox) {
        let node = &mut self.nodes[index];
        if let Some(probe) = node.pending_probe.take() {
            out.disarm(ClientTimer::Probe { serial: probe.serial });
        }
        node.record_result(has_passed, self.spec.failure_threshold);
        self.update_status(index, out);
    }

    /// Reports the node's health if it has changed.
    fn update_status(&mut self, index: usize, out: &mut ClientOutbox) {
        let probe = self.probe_kind();
        let is_anomalous = probe == Probe::Anomaly && self.anomaly_detector.is_unhealthy(index);
        let node = &mut self.nodes[index];
        let is_unhealthy = node.fails_probes || is_anomalous;
        if node.reported_unhealthy == is_unhealthy {
            return;
        }
        node.reported_unhealthy = is_unhealthy;

        // The trace credits one probe type with the change. A monitor that uses anomaly detection
        // also sends pings, so credit `Ping` if the pings failed.
        let credited =
            if probe == Probe::Anomaly && node.fails_probes { Probe::Ping } else { probe };
        out.note(ClientReport::HealthChanged {
            node: node_address(index),
            healthy: !is_unhealthy,
            by: credited.name(),
        });
        self.broadcast_status(index, out);
    }

    /// Sends the node's health status to all clients.
    fn broadcast_status(&self, index: usize, out: &mut ClientOutbox) {
        let ttl = Span(self.spec.interval.0 * REPORT_TTL_INTERVALS);
        let health_message = if self.nodes[index].reported_unhealthy {
            HealthMessage::Unhealthy(node_address(index), ttl)
        } else {
            HealthMessage::Healthy(node_address(index))
        };
        for client in 1..=self.client_count {
            out.send_health_report(Address::Client(client), health_message);
        }
    }

    fn on_health_message(&mut self, from: Address, message: HealthMessage, out: &mut ClientOutbox) {
        match message {
            HealthMessage::Pong(serial) => {
                let ping = PendingProbe { serial, expected: ExpectedResponse::Pong };
                if let Some(index) = self.probed_node_index(from, serial)
                    && self.nodes[index].pending_probe == Some(ping)
                {
                    let has_passed = true;
                    self.finish_probe(index, has_passed, out);
                }
            }
            // A client reports the outcome of one of its attempts.
            HealthMessage::Saw(sample) => self.anomaly_detector.record_sample(out.now(), sample),
            HealthMessage::Ping(_) | HealthMessage::Unhealthy(..) | HealthMessage::Healthy(_) => {}
        }
    }
}

/// Returns the address of the node at a 0-based index.
const fn node_address(index: usize) -> Address {
    Address::Node(index as u16 + 1)
}

impl Client for Monitor {
    fn boot(&mut self, out: &mut ClientOutbox) {
        // Announce the monitor in the trace.
        let detection_time = self.spec.within();
        out.note(ClientReport::Watches { probe: self.spec.probe.name(), within: detection_time });
        // Start at a random offset in the first interval, so that monitors are not synchronised.
        out.arm(ClientTimer::Next, Span::ZERO..=self.spec.interval);
    }

    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox) {
        match event {
            ClientEvent::Timeout(ClientTimer::Next) => self.probe_all(out),
            ClientEvent::Timeout(ClientTimer::Probe { serial }) => self.on_timeout(serial, out),
            ClientEvent::Timeout(_) => {}
            ClientEvent::Answer { from, call, outcome } => {
                self.on_response(from, call, outcome, out);
            }
            ClientEvent::HealthReport { from, aside: message } => {
                self.on_health_message(from, message, out);
            }
        }
    }

    fn set(&mut self, switch: &str, on: bool) -> bool {
        if self.spec.probe.switch() != Some(switch) {
            return false;
        }
        self.uses_spec_probe = on;
        true
    }

    fn switches(&self) -> Vec<(&'static str, bool)> {
        match self.spec.probe.switch() {
            Some(switch) => vec![(switch, self.uses_spec_probe)],
            None => Vec::new(),
        }
    }
}
