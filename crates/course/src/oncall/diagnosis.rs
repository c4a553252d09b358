//! The reference procedure, which diagnoses a case from telemetry and probes alone.
//!
//! It works through a checklist as an operator would: the load, each node, the links, the data and
//! the calls. A learner gets a case only if this procedure solves it, and the leads that it
//! followed become the learner's hints.
//!
//! A *lead* is something on the dashboard that deserves a closer look, a *clue* is the observation
//! that decides a class, and a *finding* is the resulting diagnosis of one fault.

use faultlab_sim::Instant;

use super::evidence::{Clue, FAST_MAX, Prober, SLOW_FSYNC};
use super::observe::alerts::LAG_MIN;
use super::observe::probe::{MESSAGES, PeerPings, Pings, Probe};
use super::observe::telemetry::{Logged, NodeMetrics, Source, Tally, Telemetry, WINDOW, before};
use super::system::{LARGE_ZONES, USUAL_RATE};
use super::{Class, Node};

/// The missed health checks in a window that make a node worth a ping.
pub(super) const MISSES_MIN: u32 = 3;
/// The lost pings or failed requests of a probe that background packet loss cannot explain.
pub(super) const LOSSES_MIN: u32 = 3;
/// The shortest queue that is a sign of overload.
const QUEUE_MIN: u32 = 10;

/// One diagnosed fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub class: Class,
    pub nodes: Vec<Node>,
    /// The observation that decided the class.
    pub clue: Clue,
}

/// Something on the dashboard that deserves a closer look.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lead {
    Load,
    Restarts(Node),
    Disk(Node),
    HealthChecks(Node),
    /// Several nodes have the same symptom.
    SharedSymptom,
    /// The node is healthy, but lags behind or has lost touch with others.
    Isolation(Node),
    WrongReads,
    Calls(Node),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Solution {
    pub(crate) findings: Vec<Finding>,
    /// The leads that were followed, in order.
    pub(crate) leads: Vec<Lead>,
    /// The probes that were run, in order.
    pub(crate) probes: Vec<Probe>,
}

struct Procedure<'a> {
    telemetry: &'a Telemetry,
    prober: &'a dyn Prober,
    solution: Solution,
}

/// Looks for `fault_count` faults. The learner is also told how many there are.
pub(crate) fn solve(telemetry: &Telemetry, prober: &dyn Prober, fault_count: usize) -> Solution {
    let mut procedure = Procedure { telemetry, prober, solution: Solution::default() };
    let checklist = [
        Procedure::check_load,
        Procedure::check_nodes,
        Procedure::check_links,
        Procedure::check_data,
        Procedure::check_calls,
    ];
    for check in checklist {
        if procedure.solution.findings.len() < fault_count {
            check(&mut procedure);
        }
    }
    procedure.solution
}

impl Procedure<'_> {
    /// Looks for a request rate of at least twice the usual one. That is a false alarm if clients
    /// are still served, and an overload if they suffer and a queue has built up.
    fn check_load(&mut self) {
        let rate = self.telemetry.request_rate();
        if rate < 2 * USUAL_RATE {
            return;
        }
        let node = self.telemetry.node_with_longest_queue();
        let queue = self.telemetry.queue_length(node);
        if !self.telemetry.recent_traffic().is_harmed() {
            self.note_lead(Lead::Load);
            self.conclude(Class::FalseAlarm, vec![node], Clue::HarmlessLoad { rate });
        } else if queue >= QUEUE_MIN {
            self.note_lead(Lead::Load);
            self.conclude(Class::Overload, vec![node], Clue::HighLoad { rate, node, queue });
        }
    }

    /// Looks at each node's own metrics, and then for a cause that several nodes share.
    fn check_nodes(&mut self) {
        // If no node passes any health check, the monitor may have lost its link. Pinging any one
        // node shows whether it has.
        let is_every_check_failing =
            self.telemetry.nodes.iter().all(|metrics| metrics.checks.passed == 0);
        if is_every_check_failing {
            self.check_pings(Node(0), Lead::HealthChecks(Node(0)));
            return;
        }
        for node in self.telemetry.system.nodes() {
            self.check_node(node);
        }
        self.check_shared_cause();
    }

    /// Looks for restarts, a slow disk or missed health checks, and follows up the first of those.
    fn check_node(&mut self, node: Node) {
        let metrics = self.telemetry.node(node);
        let count = metrics.restarts_since(self.incident_start());
        if count > 0 {
            self.note_lead(Lead::Restarts(node));
            self.conclude(Class::CrashRecovery, vec![node], Clue::Restarted { node, count });
        } else if let Some(fsync) = metrics.fsync()
            && fsync > SLOW_FSYNC
        {
            self.note_lead(Lead::Disk(node));
            self.conclude(Class::Timing, vec![node], Clue::SlowDisk { node, fsync });
        } else if metrics.checks.missed() >= MISSES_MIN {
            self.check_pings(node, Lead::HealthChecks(node));
        }
    }

    /// Looks for a correlated failure: crashes of all nodes on the new version, or in one zone.
    fn check_shared_cause(&mut self) {
        if let Some(deploy) = &self.telemetry.deploy
            && self.have_crashed_alike(&deploy.nodes)
        {
            self.conclude_correlated(deploy.nodes.clone(), None);
            return;
        }
        for zone in LARGE_ZONES {
            let nodes = self.telemetry.system.nodes_in(zone);
            if self.have_crashed_alike(&nodes) {
                self.conclude_correlated(nodes, Some(zone));
                return;
            }
        }
    }

    fn have_crashed_alike(&self, nodes: &[Node]) -> bool {
        let all_have = |class| nodes.iter().all(|node| self.has_finding(class, *node));
        nodes.len() > 1 && (all_have(Class::CrashStop) || all_have(Class::CrashRecovery))
    }

    fn has_finding(&self, class: Class, node: Node) -> bool {
        let findings = &self.solution.findings;
        findings.iter().any(|finding| finding.class == class && finding.nodes == [node])
    }

    /// Replaces the separate findings about `nodes` with one correlated failure.
    fn conclude_correlated(&mut self, nodes: Vec<Node>, zone: Option<&'static str>) {
        self.solution.findings.retain(|finding| !nodes.contains(&finding.nodes[0]));
        self.note_lead(Lead::SharedSymptom);
        self.conclude(Class::Correlated, nodes.clone(), Clue::SharedCause { nodes, zone });
    }

    /// Pings a node. If the result shows a fault or a false alarm, adds that finding and returns
    /// true.
    fn check_pings(&mut self, node: Node, lead: Lead) -> bool {
        self.note_probe(lead, Probe::Ping(node));
        let pings = self.prober.ping(node);
        let checks = self.telemetry.node(node).checks;
        let Some((class, clue)) = diagnose_pings(node, pings, checks) else { return false };
        self.conclude(class, vec![node], clue);
        true
    }

    /// Looks for a partition, by pinging a node that seems isolated from each of its peers.
    fn check_links(&mut self) {
        let suspects = self.unexplained_nodes();
        let Some(&node) = suspects.iter().find(|node| self.seems_isolated(**node, &suspects))
        else {
            return;
        };

        self.note_probe(Lead::Isolation(node), Probe::Peers(node));
        let mut same_side = vec![node];
        let mut other_side = Vec::new();
        for PeerPings { peer, answered } in self.prober.ping_from_peers(node) {
            match answered {
                Some(pings) if pings.passed == 0 => other_side.push(peer),
                Some(_) => same_side.push(peer),
                None => {}
            }
        }
        if other_side.is_empty() {
            return;
        }

        // Name the smaller side as the partitioned nodes. If the sides are equal, name the side
        // that contains `node`.
        let smaller_side =
            if other_side.len() < same_side.len() { other_side.clone() } else { same_side };
        self.conclude(Class::Partition, smaller_side, Clue::Partitioned { node, other_side });
    }

    /// Returns whether `node` lags behind, or its load balancer has ejected one of `suspects`.
    fn seems_isolated(&self, node: Node, suspects: &[Node]) -> bool {
        let lags = self.telemetry.node(node).vitals.is_some_and(|vitals| vitals.behind >= LAG_MIN);
        let has_ejected_suspect = self.telemetry.log.iter().any(|line| {
            line.source == Source::Node(node)
                && line.at >= self.incident_start()
                && matches!(line.event, Logged::Ejected(other) if suspects.contains(&other))
        });
        lags || has_ejected_suspect
    }

    /// If reads return wrong data, compares the replicas. A replica whose stored data differs is
    /// Byzantine. If all agree, the leader serves wrong reads from right data, which is gray.
    fn check_data(&mut self) {
        let count = self.telemetry.recent_traffic().wrong;
        if count < LOSSES_MIN {
            return;
        }
        let Some(leader) = self.telemetry.leader() else { return };

        self.note_probe(Lead::WrongReads, Probe::Compare);
        if let Some(difference) = self.prober.compare().differing.first() {
            let clue = Clue::ReplicasDiffer { node: difference.node, entries: difference.entries };
            self.conclude(Class::Byzantine, vec![difference.node], clue);
        } else {
            self.conclude(Class::Gray, vec![leader], Clue::WrongReadsOnly { node: leader, count });
        }
    }

    /// Tests the node whose calls fail or are slow. Errors and delays spread to the callers of a
    /// service, so it chooses the one that is deepest in the graph.
    fn check_calls(&mut self) {
        let telemetry = self.telemetry;
        let suspect = self
            .unexplained_nodes()
            .into_iter()
            .filter(|node| has_bad_calls(telemetry.node(*node)))
            .max_by_key(|node| {
                (telemetry.system.depth(*node), telemetry.node(*node).calls.missed())
            });
        let Some(node) = suspect else { return };

        let is_explained = self.check_pings(node, Lead::Calls(node));
        if is_explained {
            return;
        }

        self.note_probe(Lead::Calls(node), Probe::Requests(node));
        let responses = self.prober.send_requests(node);
        // The node answers pings well. It is gray if it fails real requests, and has a timing
        // failure if nearly all of them are slow.
        if responses.failed() >= LOSSES_MIN {
            self.conclude(Class::Gray, vec![node], Clue::FailsRequests { node, responses });
        } else if responses.slow >= MESSAGES - LOSSES_MIN {
            self.conclude(Class::Timing, vec![node], Clue::SlowRequests { node, responses });
        }
    }

    /// Lists the nodes that no finding blames. A finding about the load blames none.
    fn unexplained_nodes(&self) -> Vec<Node> {
        let mut blamed = Vec::new();
        for finding in &self.solution.findings {
            if !matches!(finding.clue, Clue::HighLoad { .. } | Clue::HarmlessLoad { .. }) {
                blamed.extend(&finding.nodes);
            }
        }
        self.telemetry.system.nodes_except(&blamed)
    }

    /// Returns the earliest time at which an event counts as part of the incident.
    const fn incident_start(&self) -> Instant {
        before(self.telemetry.paged_at, WINDOW)
    }

    fn note_lead(&mut self, lead: Lead) {
        if !self.solution.leads.contains(&lead) {
            self.solution.leads.push(lead);
        }
    }

    fn note_probe(&mut self, lead: Lead, probe: Probe) {
        self.note_lead(lead);
        self.solution.probes.push(probe);
    }

    fn conclude(&mut self, class: Class, nodes: Vec<Node>, clue: Clue) {
        self.solution.findings.push(Finding { class, nodes, clue });
    }
}

/// Returns the class that the operator's `pings` of a node and the monitor's health `checks` show,
/// with the clue that decides it. Returns `None` if the node looks healthy.
fn diagnose_pings(node: Node, pings: Pings, checks: Tally) -> Option<(Class, Clue)> {
    // Pings have no median latency if none was answered.
    let Some(median) = pings.median else {
        return Some((Class::CrashStop, Clue::Silent { node }));
    };
    if pings.answered.missed() >= LOSSES_MIN {
        return Some((Class::Omission, Clue::LosesPings { node, pings }));
    }
    if median > FAST_MAX {
        return Some((Class::Timing, Clue::SlowPings { node, pings }));
    }
    // The pings are fine although many health checks fail, so only the monitor has a problem.
    if checks.missed() >= 2 * MISSES_MIN {
        return Some((Class::FalseAlarm, Clue::FailsOnlyChecks { node, checks, pings }));
    }
    None
}

/// Returns whether a fifth of the calls to a node fail, or none fails but they are slow.
fn has_bad_calls(metrics: &NodeMetrics) -> bool {
    let calls = metrics.calls;
    let has_enough_calls = calls.total >= MESSAGES;
    let is_failing = calls.missed() * 5 >= calls.total;
    let is_only_slow = metrics.is_slow() && calls.missed() == 0;
    has_enough_calls && (is_failing || is_only_slow)
}
