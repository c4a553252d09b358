//! The reference procedure, which diagnoses a case from telemetry and probes alone.
//!
//! A case is dealt only if this procedure solves it. Its steps are also the learner's hints.

use super::evidence::{Clue, FAST_MAX, Prober, SLOW_FSYNC};
use super::observe::alerts::LAG_MIN;
use super::observe::probe::{MESSAGES, Probe};
use super::observe::telemetry::{Logged, Source, Telemetry, WINDOW, before};
use super::system::{LARGE_ZONES, SLO, USUAL_RATE};
use super::{Class, Node};
use crate::sim::collections::Sort;

/// The missed health checks in a window that make a node worth a ping.
pub(super) const MISSES_MIN: u32 = 3;
/// The lost pings or failed requests of a probe that background packet loss cannot explain.
pub(super) const LOSSES_MIN: u32 = 3;

/// One diagnosed fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Finding {
    pub class: Class,
    pub nodes: Vec<Node>,
    /// The observation that decided the class.
    pub clue: Clue,
}

/// Something on the dashboard that deserves a closer look.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lead {
    Load,
    Restarts(Node),
    Disk(Node),
    HealthChecks(Node),
    /// Several nodes have the same symptom.
    Company,
    /// The node is healthy, but lags behind or has lost touch with others.
    Isolation(Node),
    WrongReads,
    Calls(Node),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Solution {
    pub findings: Vec<Finding>,
    /// The leads that were followed, in order.
    pub leads: Vec<Lead>,
    /// The probes that were run, in order.
    pub probes: Vec<Probe>,
}

struct Procedure<'a> {
    seen: &'a Telemetry,
    prober: &'a dyn Prober,
    solution: Solution,
}

/// Looks for `faults` faults. The learner is also told how many there are.
pub(crate) fn solve(seen: &Telemetry, prober: &dyn Prober, faults: usize) -> Solution {
    let mut procedure = Procedure { seen, prober, solution: Solution::default() };
    let steps: [fn(&mut Procedure<'_>) -> Option<()>; 5] = [
        |it| it.check_load(),
        |it| it.check_nodes(),
        |it| it.check_links(),
        |it| it.check_data(),
        |it| it.check_calls(),
    ];
    for step in steps {
        if procedure.solution.findings.len() < faults {
            step(&mut procedure);
        }
    }
    procedure.solution
}

impl Procedure<'_> {
    fn find(&mut self, class: Class, nodes: Vec<Node>, clue: Clue) {
        self.solution.findings.push(Finding { class, nodes, clue });
    }

    fn follow(&mut self, lead: Lead, probe: Option<Probe>) {
        if !self.solution.leads.contains(&lead) {
            self.solution.leads.push(lead);
        }
        self.solution.probes.extend(probe);
    }

    fn unexplained(&self) -> Vec<Node> {
        let found = self
            .solution
            .findings
            .iter()
            .filter(|it| !matches!(it.clue, Clue::HighLoad { .. } | Clue::HarmlessLoad { .. }));
        self.seen.system.nodes_except(&found.flat_map(|it| it.nodes.clone()).collect::<Vec<_>>())
    }

    fn check_load(&mut self) -> Option<()> {
        let (rate, (node, queue)) = (self.seen.request_rate(), self.seen.longest_queue());
        let (class, clue) = match self.seen.recent_traffic().is_harmed() {
            _ if rate < 2 * USUAL_RATE => return None,
            true if queue >= 10 => (Class::Overload, Clue::HighLoad { rate, node, queue }),
            true => return None,
            false => (Class::FalseAlarm, Clue::HarmlessLoad { rate }),
        };
        self.follow(Lead::Load, None);
        self.find(class, vec![node], clue);
        Some(())
    }

    /// Looks at each node's own signs, and then for a cause that several nodes share.
    fn check_nodes(&mut self) -> Option<()> {
        if self.seen.nodes.iter().all(|node| node.checks.passed == 0) {
            return self.ping(Node(0), Lead::HealthChecks(Node(0))).then_some(());
        }
        for node in self.seen.system.nodes() {
            let metrics = self.seen.node(node);
            let since = before(self.seen.paged_at, WINDOW);
            let count = metrics.restarts.iter().filter(|at| **at >= since).count();
            let fsync = metrics.vitals.and_then(|it| it.fsync).filter(|took| *took > SLOW_FSYNC);
            if count > 0 {
                self.follow(Lead::Restarts(node), None);
                self.find(Class::CrashRecovery, vec![node], Clue::Restarted { node, count });
            } else if let Some(fsync) = fsync {
                self.follow(Lead::Disk(node), None);
                self.find(Class::Timing, vec![node], Clue::SlowDisk { node, fsync });
            } else if metrics.checks.missed() >= MISSES_MIN {
                self.ping(node, Lead::HealthChecks(node));
            }
        }
        let deployed = self.seen.deploy.iter().map(|deploy| (None, deploy.nodes.clone()));
        let zones = LARGE_ZONES.map(|zone| (Some(zone), self.seen.system.nodes_in(zone)));
        let (zone, nodes) = deployed.chain(zones).find(|(_, nodes)| self.fail_alike(nodes))?;
        self.solution.findings.retain(|finding| !nodes.contains(&finding.nodes[0]));
        self.follow(Lead::Company, None);
        self.find(Class::Correlated, nodes.clone(), Clue::SharedCause { nodes, zone });
        Some(())
    }

    fn fail_alike(&self, nodes: &[Node]) -> bool {
        let has = |class: Class, node: &Node| {
            self.solution.findings.iter().any(|it| it.class == class && it.nodes == [*node])
        };
        let all_have = |class| nodes.iter().all(|node| has(class, node));
        nodes.len() > 1 && (all_have(Class::CrashStop) || all_have(Class::CrashRecovery))
    }

    /// Pings a node, and returns whether that showed a fault.
    fn ping(&mut self, node: Node, lead: Lead) -> bool {
        self.follow(lead, Some(Probe::Ping(node)));
        let (pings, checks) = (self.prober.ping(node), self.seen.node(node).checks);
        let (class, clue) = match pings.median {
            None => (Class::CrashStop, Clue::Silent { node }),
            _ if pings.answered.missed() >= LOSSES_MIN => {
                (Class::Omission, Clue::LosesPings { node, pings })
            }
            Some(median) if median > FAST_MAX => (Class::Timing, Clue::SlowPings { node, pings }),
            _ if checks.missed() >= 2 * MISSES_MIN => {
                (Class::FalseAlarm, Clue::OnlyMonitor { node, checks, pings })
            }
            _ => return false,
        };
        self.find(class, vec![node], clue);
        true
    }

    fn check_links(&mut self) -> Option<()> {
        let suspects = self.unexplained();
        let is_isolated = |node: &&Node| {
            let lags = self.seen.node(**node).vitals.is_some_and(|it| it.behind >= LAG_MIN);
            let mut own = self.seen.log.iter().filter(|line| line.source == Source::Node(**node));
            lags || own.any(|line| {
                matches!(line.event, Logged::Ejected(other) if suspects.contains(&other))
                    && line.at >= before(self.seen.paged_at, WINDOW)
            })
        };
        let node = *suspects.iter().find(is_isolated)?;
        self.follow(Lead::Isolation(node), Some(Probe::Peers(node)));
        let (mut near, mut far) = (vec![node], Vec::new());
        for (peer, pings) in self.prober.peers(node) {
            match pings {
                Some(pings) if pings.passed == 0 => far.push(peer),
                Some(_) => near.push(peer),
                None => {}
            }
        }
        let side = if far.len() < near.len() { far.clone() } else { near };
        (!far.is_empty()).then(|| self.find(Class::Partition, side, Clue::CutOff { node, far }))
    }

    fn check_data(&mut self) -> Option<()> {
        let count = self.seen.recent_traffic().wrong;
        let server = self.seen.leader().filter(|_| count >= LOSSES_MIN)?;
        self.follow(Lead::WrongReads, Some(Probe::Compare));
        if let Some((node, entries)) = self.prober.compare().differing.first().copied() {
            self.find(Class::Byzantine, vec![node], Clue::ReplicasDiffer { node, entries });
        } else {
            self.find(Class::Gray, vec![server], Clue::WrongReadsOnly { node: server, count });
        }
        Some(())
    }

    /// Tests the node that its callers complain about. Errors and delays spread to the callers of a
    /// service, so the one that is deepest in the graph comes first.
    fn check_calls(&mut self) -> Option<()> {
        let (seen, mut suspects) = (self.seen, self.unexplained());
        suspects.retain(|node| {
            let (calls, p99) = (seen.node(*node).calls, seen.node(*node).p99);
            let is_slow = p99 > Some(SLO) && calls.missed() == 0;
            calls.of >= MESSAGES && (calls.missed() * 5 >= calls.of || is_slow)
        });
        suspects.order_by_key(|node| (seen.system.depth(*node), seen.node(*node).calls.missed()));
        let node = suspects.pop()?;
        if self.ping(node, Lead::Calls(node)) {
            return Some(());
        }
        self.follow(Lead::Calls(node), Some(Probe::Requests(node)));
        let responses = self.prober.requests(node);
        if responses.failed() >= LOSSES_MIN {
            self.find(Class::Gray, vec![node], Clue::FailsRequests { node, responses });
        } else if responses.slow >= MESSAGES - LOSSES_MIN {
            self.find(Class::Timing, vec![node], Clue::SlowRequests { node, responses });
        }
        Some(())
    }
}
