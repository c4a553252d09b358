//! Runs a case, and finds the first claim that it breaks.

use faultlab_lab::scenario::build_simulation;
use faultlab_lab::{Driver, Scenario};
use faultlab_protocols::oracles::{Finding, OracleSet, Severity, Signal, State};
use faultlab_sim::{Address, Instant, Span, TraceLevel, TraceSink};

use super::case::Case;
use super::circuits::Circuits;
use super::cluster::{Cluster, Service};
use super::requests::Requests;

/// The property whose verdict `Requests` can anticipate.
const PROGRESS: &str = "progress";
/// How often the liveness phase looks whether the cluster has recovered.
const LOOK_EVERY: Span = Span::millis(500);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Claim {
    Property(&'static str),
    Invariant(&'static str),
    /// New requests succeed in the liveness phase.
    Service,
}

#[derive(Clone, Debug)]
pub struct Failure {
    pub claim: Claim,
    pub detail: String,
}

/// A simulation whose nodes' invariants are checked after each step.
pub struct Run {
    driver: Driver,
    sink: TraceSink,
    pub oracles: OracleSet,
    /// The findings that have been raised and not yet taken.
    findings: Vec<Finding>,
    requests: Requests,
    circuits: Circuits,
    /// The nodes whose invariants are not checked, besides the Byzantine ones.
    damaged: Vec<Address>,
}

impl Run {
    pub fn new(scenario: &Scenario, seed: u64, requests: Requests) -> Run {
        let mut sink = TraceSink::new(TraceLevel::Milestones);
        let world = build_simulation::world(scenario, seed, &mut sink);
        let driver = Driver::new(world, build_simulation::journal(scenario));
        let oracles = build_simulation::build_oracles(scenario);
        let (findings, circuits, damaged) = Default::default();
        Run { driver, sink, oracles, findings, requests, circuits, damaged }
    }

    /// Runs to `until`, and returns the first internal invariant that a correct node violates.
    pub fn advance(&mut self, until: Instant) -> Option<Failure> {
        let mut signals = Vec::new();
        let mut first = None;
        while self.driver.step(until, &mut self.sink) {
            for record in self.sink.records.drain(..) {
                self.oracles.observe(&record, &mut signals);
                self.requests.observe(&record);
                if let Some(rule) = self.circuits.observe(&record) {
                    let detail = format!("a client violates it at {}", record.at);
                    first.get_or_insert(Failure { claim: Claim::Invariant(rule), detail });
                }
            }
            if first.is_none()
                && let Some((node, invariant)) = self.driver.world().broken_invariant()
                && !self.is_byzantine(node)
                && !self.damaged.contains(&node)
            {
                let detail = format!("{node} violates it at {}", self.driver.position().at);
                first = Some(Failure { claim: Claim::Invariant(invariant), detail });
            }
        }
        self.findings.extend(signals.iter().filter_map(Signal::raised).cloned());
        first
    }

    fn is_byzantine(&self, node: Address) -> bool {
        self.oracles.byzantine().contains(&node)
    }
}

fn instant(millis: u64) -> Instant {
    Instant::ZERO + Span::millis(millis)
}

pub fn judge(case: &Case) -> Option<Failure> {
    let (scenario, cluster) = (case.scenario(), &case.cluster);
    let (calm, end) = (instant(case.calm()), Instant::ZERO + scenario.until);
    let requests = Requests::new(calm, cluster.service == Service::MayAbort);
    let mut run = Run::new(&scenario, case.seed, requests);
    run.damaged.extend(cluster.damaged.iter().map(|node| Address::Node(*node as u16)));
    let can_end_early = awaits_only_requests(&run.oracles, cluster);
    let mut invariant = None;
    let mut now = Instant::ZERO;
    while now < end {
        now = end.min(now + LOOK_EVERY);
        invariant = invariant.or(run.advance(now));
        let findings = std::mem::take(&mut run.findings);
        if let Some(finding) = findings.iter().find(|finding| is_forbidden(finding, cluster)) {
            let detail = format!("{}: {}", finding.at, finding.text);
            return Some(Failure { claim: Claim::Property(finding.property), detail });
        }
        if can_end_early && run.requests.have_recovered() {
            return broken_verdict(&run.oracles, cluster, now).or(invariant);
        }
    }
    if matches!(cluster.service, Service::Succeeds | Service::MayAbort)
        && let Some(detail) = run.requests.complaint(instant(case.recovered_by()))
    {
        return Some(Failure { claim: Claim::Service, detail });
    }
    broken_verdict(&run.oracles, cluster, end)
        .or(invariant)
        .or_else(|| missing_member(&run, cluster))
}

/// Finds a healed SWIM member that still suspects a peer, or lists fewer members than have healed.
fn missing_member(run: &Run, cluster: &Cluster) -> Option<Failure> {
    let mut healed = cluster.all();
    healed.retain(|node| cluster.protocol == "Swim" && !cluster.lost.contains(node));
    healed.iter().find_map(|node| {
        let status = run.driver.world().inspect(Address::Node(*node as u16), 0)?.report.glance;
        let (listed, suspects) = (status.length, status.decided);
        (listed < healed.len() as u64 || suspects > 0).then(|| Failure {
            claim: Claim::Invariant("every healed member is readmitted"),
            detail: format!("n{node} lists {listed} members, and suspects {suspects}"),
        })
    })
}

/// Returns whether served requests are all that the protocol's liveness is about.
fn awaits_only_requests(oracles: &OracleSet, cluster: &Cluster) -> bool {
    let mut verdicts = oracles.verdicts(Instant::ZERO);
    verdicts.retain(|verdict| !cluster.unclaimed.contains(&verdict.property));
    cluster.service == Service::Succeeds
        && verdicts
            .iter()
            .all(|verdict| verdict.severity != Severity::Stall || verdict.property == PROGRESS)
}

fn is_forbidden(finding: &Finding, cluster: &Cluster) -> bool {
    let is_wrong = match finding.property {
        "repeated work" => true,
        "proven culprit" => cluster.byzantine.is_empty(),
        _ => finding.violates_guarantee(),
    };
    is_wrong && !cluster.unclaimed.contains(&finding.property)
}

/// Finds a stall, or a violation that no event has announced.
fn broken_verdict(oracles: &OracleSet, cluster: &Cluster, now: Instant) -> Option<Failure> {
    for verdict in oracles.verdicts(now) {
        let is_broken = match verdict.state {
            State::Stalled => !cluster.unclaimed.contains(&verdict.property),
            _ => verdict.first.as_ref().is_some_and(|first| is_forbidden(first, cluster)),
        };
        if is_broken {
            let detail = verdict.first.map_or_default(|first| first.text);
            return Some(Failure { claim: Claim::Property(verdict.property), detail });
        }
    }
    None
}

impl Claim {
    /// Returns the property that `faultlab run` reports for a run that breaks this claim.
    pub const fn property(self) -> Option<&'static str> {
        match self {
            Claim::Property(property) => Some(property),
            Claim::Service => Some(PROGRESS),
            Claim::Invariant(_) => None,
        }
    }
}
