//! The evidence in a case: observations about a node, and the failure classes that each rules out.
//!
//! The debrief shows it to explain why one diagnosis is right and the others are not.

use faultlab_sim::Span;

use super::diagnosis::{Finding, LOSSES_MIN, MISSES_MIN};
use super::observe::probe::{Comparison, PeerPings, Pings, Responses};
use super::observe::run::Run;
use super::observe::telemetry::{Tally, Telemetry};
use super::system::USUAL_RATE;
use super::{Class, Node, System};

/// The longest median latency of pings or requests that counts as fast.
pub(super) const FAST_MAX: Span = Span::millis(100);
/// The fsync time above which a disk is slow.
pub(super) const SLOW_FSYNC: Span = Span::millis(50);

/// Runs probes, and gives no other access to the run.
pub(crate) trait Prober {
    fn ping(&self, node: Node) -> Pings;
    fn ping_from_peers(&self, node: Node) -> Vec<PeerPings>;
    fn send_requests(&self, node: Node) -> Responses;
    fn compare(&self) -> Comparison;
}

impl Prober for Run {
    fn ping(&self, node: Node) -> Pings {
        Run::ping(self, node)
    }

    fn ping_from_peers(&self, node: Node) -> Vec<PeerPings> {
        Run::ping_from_peers(self, node)
    }

    fn send_requests(&self, node: Node) -> Responses {
        Run::send_requests(self, node)
    }

    fn compare(&self) -> Comparison {
        Run::compare(self)
    }
}

/// An observation from the dashboard or a probe.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Clue {
    // These decide a class.
    HighLoad {
        rate: u32,
        node: Node,
        queue: u32,
    },
    Restarted {
        node: Node,
        count: usize,
    },
    SlowDisk {
        node: Node,
        fsync: Span,
    },
    Silent {
        node: Node,
    },
    LosesPings {
        node: Node,
        pings: Pings,
    },
    SlowPings {
        node: Node,
        pings: Pings,
    },
    /// The load is high, and the system serves it.
    HarmlessLoad {
        rate: u32,
    },
    /// The node fails health checks, but answers the operator's pings.
    FailsOnlyChecks {
        node: Node,
        checks: Tally,
        pings: Pings,
    },
    /// The nodes fail alike, and are all in one zone or, if `zone` is `None`, on the new version.
    SharedCause {
        nodes: Vec<Node>,
        zone: Option<&'static str>,
    },
    /// The node and the running nodes in `other_side` cannot reach each other.
    Partitioned {
        node: Node,
        other_side: Vec<Node>,
    },
    ReplicasDiffer {
        node: Node,
        entries: u32,
    },
    /// The node serves wrong reads, although the replicas agree.
    WrongReadsOnly {
        node: Node,
        count: u32,
    },
    FailsRequests {
        node: Node,
        responses: Responses,
    },
    SlowRequests {
        node: Node,
        responses: Responses,
    },
    // These rule classes out.
    /// The node answers pings, and has not restarted.
    Running {
        node: Node,
    },
    /// Every peer that can be asked reaches the node.
    Reachable {
        node: Node,
        pings: Tally,
    },
    /// Pings and requests are fast. These are their median latencies.
    Fast {
        node: Node,
        ping: Span,
        request: Option<Span>,
    },
    FailsChecks {
        node: Node,
        checks: Tally,
    },
    NormalLoad {
        rate: u32,
    },
    ReplicasAgree,
    /// No other node has the same symptom.
    Alone {
        node: Node,
    },
}

/// An observation, and the classes that it rules out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exclusion {
    pub clue: Clue,
    pub classes: Vec<Class>,
}

/// The results of every probe of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Examination {
    node: Node,
    pings: Pings,
    peer_pings: Vec<PeerPings>,
    responses: Responses,
}

impl Examination {
    pub(crate) fn of(node: Node, prober: &dyn Prober) -> Examination {
        Examination {
            node,
            pings: prober.ping(node),
            peer_pings: prober.ping_from_peers(node),
            responses: prober.send_requests(node),
        }
    }

    /// Returns whether the node looks healthy to anything that only pings it.
    pub(crate) fn looks_healthy(&self, telemetry: &Telemetry) -> bool {
        telemetry.node(self.node).checks.missed() < MISSES_MIN
            && self.pings.median.is_some_and(|median| median <= FAST_MAX)
    }

    /// Lists what this examination and the dashboard rule out for the fault in `finding`.
    pub(crate) fn exclusions(
        &self,
        finding: &Finding,
        telemetry: &Telemetry,
        prober: &dyn Prober,
    ) -> Vec<Exclusion> {
        let exclusions = [
            self.rule_out_crash(telemetry),
            self.rule_out_lost_messages(),
            self.rule_out_timing(telemetry),
            self.rule_out_gray(telemetry),
            self.rule_out_byzantine(telemetry, prober),
            self.rule_out_correlated(finding),
            rule_out_overload(telemetry),
        ];
        exclusions.into_iter().flatten().collect()
    }

    fn rule_out_crash(&self, telemetry: &Telemetry) -> Option<Exclusion> {
        let has_restarted = !telemetry.node(self.node).restarts.is_empty();
        if self.pings.median.is_none() || has_restarted {
            return None;
        }
        let classes = vec![Class::CrashStop, Class::CrashRecovery];
        Some(Exclusion { clue: Clue::Running { node: self.node }, classes })
    }

    /// Rules out a partition if every peer that could be asked reaches the node. Also rules out
    /// omission if no link lost more pings than background loss explains.
    fn rule_out_lost_messages(&self) -> Option<Exclusion> {
        let links: Vec<Tally> = self.peer_pings.iter().filter_map(|link| link.answered).collect();
        let pings = Tally {
            passed: links.iter().map(|link| link.passed).sum(),
            total: links.iter().map(|link| link.total).sum(),
        };
        if pings.total == 0 || links.iter().any(|link| link.passed == 0) {
            return None;
        }

        let mut classes = vec![Class::Partition];
        let is_lossy = self.pings.answered.missed() >= LOSSES_MIN
            || links.iter().any(|link| link.missed() >= LOSSES_MIN);
        if !is_lossy {
            classes.push(Class::Omission);
        }
        Some(Exclusion { clue: Clue::Reachable { node: self.node, pings }, classes })
    }

    /// Rules out a timing failure if pings, requests and the disk are all fast.
    fn rule_out_timing(&self, telemetry: &Telemetry) -> Option<Exclusion> {
        let ping = self.pings.median?;
        let request = self.responses.median;
        let is_slow = ping > FAST_MAX
            || request.is_some_and(|median| median > FAST_MAX)
            || telemetry.node(self.node).fsync().is_some_and(|median| median > SLOW_FSYNC);
        // Requests that all time out have no median, but may be very slow. A probe sends as many
        // requests as pings.
        let do_all_requests_time_out = self.responses.timed_out >= self.pings.answered.total;
        if is_slow || do_all_requests_time_out {
            return None;
        }
        let clue = Clue::Fast { node: self.node, ping, request };
        Some(Exclusion { clue, classes: vec![Class::Timing] })
    }

    /// Rules out a gray failure if the node fails health checks, since a gray node passes them.
    fn rule_out_gray(&self, telemetry: &Telemetry) -> Option<Exclusion> {
        let checks = telemetry.node(self.node).checks;
        if checks.missed() < MISSES_MIN {
            return None;
        }
        let clue = Clue::FailsChecks { node: self.node, checks };
        Some(Exclusion { clue, classes: vec![Class::Gray] })
    }

    fn rule_out_byzantine(&self, telemetry: &Telemetry, prober: &dyn Prober) -> Option<Exclusion> {
        if telemetry.system != System::Store {
            return None;
        }
        let comparison = prober.compare();
        if !comparison.differing.is_empty() || comparison.unreachable.contains(&self.node) {
            return None;
        }
        Some(Exclusion { clue: Clue::ReplicasAgree, classes: vec![Class::Byzantine] })
    }

    /// Rules out a correlated failure if the finding blames one node for a fault of its own.
    fn rule_out_correlated(&self, finding: &Finding) -> Option<Exclusion> {
        let is_fault_of_node = matches!(
            finding.class,
            Class::CrashStop
                | Class::CrashRecovery
                | Class::Omission
                | Class::Timing
                | Class::Gray
                | Class::Byzantine
        );
        if finding.nodes.len() != 1 || !is_fault_of_node {
            return None;
        }
        Some(Exclusion { clue: Clue::Alone { node: self.node }, classes: vec![Class::Correlated] })
    }
}

fn rule_out_overload(telemetry: &Telemetry) -> Option<Exclusion> {
    let rate = telemetry.request_rate();
    // Up to one and a half times the usual load is normal.
    if rate * 2 > USUAL_RATE * 3 {
        return None;
    }
    Some(Exclusion { clue: Clue::NormalLoad { rate }, classes: vec![Class::Overload] })
}
