//! Observations about a node, and the classes that each one rules out.

use super::diagnosis::{Finding, LOSSES_MIN, MISSES_MIN};
use super::observe::probe::{Comparison, Links, Pings, Responses};
use super::observe::run::Run;
use super::observe::telemetry::{Tally, Telemetry};
use super::system::USUAL_RATE;
use super::{Class, Node, System};
use crate::sim::Span;

/// The longest median latency of pings or requests that counts as fast.
pub(super) const FAST_MAX: Span = Span::millis(100);
/// The fsync time above which a disk is slow.
pub(super) const SLOW_FSYNC: Span = Span::millis(50);

/// Runs probes, and gives no other access to the run.
pub(crate) trait Prober {
    fn ping(&self, node: Node) -> Pings;
    fn peers(&self, node: Node) -> Links;
    fn requests(&self, node: Node) -> Responses;
    fn compare(&self) -> Comparison;
}

impl Prober for Run {
    fn ping(&self, node: Node) -> Pings {
        Run::ping(self, node)
    }

    fn peers(&self, node: Node) -> Links {
        self.ping_from_peers(node)
    }

    fn requests(&self, node: Node) -> Responses {
        self.request(node)
    }

    fn compare(&self) -> Comparison {
        Run::compare(self)
    }
}

/// An observation from the dashboard or a probe.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Clue {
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
    OnlyMonitor {
        node: Node,
        checks: Tally,
        pings: Pings,
    },
    /// The nodes fail alike, and are all in one zone or, if `zone` is `None`, on the new version.
    SharedCause {
        nodes: Vec<Node>,
        zone: Option<&'static str>,
    },
    /// The node and the running nodes `far` cannot reach each other.
    CutOff {
        node: Node,
        far: Vec<Node>,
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
    Prompt {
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

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Exclusion {
    pub clue: Clue,
    pub classes: Vec<Class>,
}

/// The results of every probe of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Examination {
    node: Node,
    pub pings: Pings,
    links: Links,
    responses: Responses,
}

impl Examination {
    pub fn of(node: Node, prober: &dyn Prober) -> Examination {
        let (pings, links) = (prober.ping(node), prober.peers(node));
        Examination { node, pings, links, responses: prober.requests(node) }
    }

    /// Returns whether the node looks healthy to anything that only pings it.
    pub fn passes_for_healthy(&self, seen: &Telemetry) -> bool {
        seen.node(self.node).checks.missed() < MISSES_MIN
            && self.pings.median.is_some_and(|median| median <= FAST_MAX)
    }

    /// Lists what this examination and the dashboard rule out for the fault in `finding`.
    pub fn exclusions(
        &self,
        finding: &Finding,
        seen: &Telemetry,
        prober: &dyn Prober,
    ) -> Vec<Exclusion> {
        let (node, pings, metrics) = (self.node, self.pings, seen.node(self.node));
        let mut all = Vec::new();
        let mut add = |holds: bool, clue, classes: &[Class]| {
            all.extend(holds.then(|| Exclusion { clue, classes: classes.to_vec() }));
        };
        let is_running = pings.median.is_some() && metrics.restarts.is_empty();
        add(is_running, Clue::Running { node }, &[Class::CrashStop, Class::CrashRecovery]);

        let links = || self.links.iter().filter_map(|(_, pings)| *pings);
        let (passed, of) = (links().map(|it| it.passed).sum(), links().map(|it| it.of).sum());
        let is_lossy = links().chain([pings.answered]).any(|it| it.missed() >= LOSSES_MIN);
        let classes = &[Class::Partition, Class::Omission][..if is_lossy { 1 } else { 2 }];
        let is_reachable = of > 0 && links().all(|it| it.passed > 0);
        add(is_reachable, Clue::Reachable { node, pings: Tally { passed, of } }, classes);

        let (request, fsync) = (self.responses.median, metrics.vitals.and_then(|it| it.fsync));
        if let Some(ping) = pings.median.filter(|ping| *ping <= FAST_MAX) {
            let is_prompt = request <= Some(FAST_MAX) && fsync <= Some(SLOW_FSYNC);
            let is_answering = self.responses.timed_out < pings.answered.of;
            add(is_prompt && is_answering, Clue::Prompt { node, ping, request }, &[Class::Timing]);
        }
        let checks = metrics.checks;
        add(checks.missed() >= MISSES_MIN, Clue::FailsChecks { node, checks }, &[Class::Gray]);
        if seen.system == System::Store {
            let compared = prober.compare();
            let agree = compared.differing.is_empty() && !compared.unreachable.contains(&node);
            add(agree, Clue::ReplicasAgree, &[Class::Byzantine]);
        }
        let is_alone = finding.nodes.len() == 1
            && (Class::CrashStop..Class::Correlated).contains(&finding.class);
        add(is_alone, Clue::Alone { node }, &[Class::Correlated]);
        let rate = seen.request_rate();
        add(rate * 2 <= USUAL_RATE * 3, Clue::NormalLoad { rate }, &[Class::Overload]);
        all
    }
}
