//! What really happens in a case, and the scenario that simulates it.

use super::fault::{self, Fault, Kind};
use crate::faults::FaultSpec;
use crate::lab::Scenario;
use crate::lab::scenario::{PlannedFault, VersionsSpec, build_simulation};
use crate::oncall::observe::run::Run;
use crate::oncall::observe::telemetry::{Deploy, TICK, tick_of};
use crate::oncall::system::VERSIONS;
use crate::oncall::{Node, System};
use crate::protocols::ProtocolSpec;
use crate::sim::{FaultId, Instant, Span};

/// The downtime of an unrelated restart. It is too short to raise an alert.
const DECOY_DOWNTIME: Span = Span::millis(500);
/// The length of an unrelated traffic spike.
const SPIKE_TIME: Span = Span::millis(1_500);

#[derive(Clone, Debug)]
pub(crate) struct Situation {
    pub system: System,
    pub seed: u64,
    /// The store's first leader.
    pub leader: Node,
    /// When the faults begin.
    pub onset: Instant,
    /// The faults, with the main one first.
    pub faults: Vec<Fault>,
    /// The latest deploy. It is a decoy unless a fault lives in the release.
    pub deploy: Option<Deploy>,
    /// An earlier, unrelated restart.
    pub restart: Option<(Instant, Node)>,
    /// An earlier, harmless doubling of the request rate.
    pub spike: Option<Instant>,
}

impl Situation {
    pub fn scenario(&self) -> Scenario {
        self.scenario_with(&self.faults)
    }

    /// Returns the scenario with other faults in place of the situation's.
    fn scenario_with(&self, faults: &[Fault]) -> Scenario {
        let mut scenario = self.system.scenario();
        if let ProtocolSpec::Raft(spec) = &mut scenario.protocol {
            spec.first_leader = Some(self.leader.address());
        }
        let is_updated = |node| self.deploy.as_ref().is_some_and(|it| it.nodes.contains(&node));
        let versions = self.system.nodes().map(|node| VERSIONS[usize::from(is_updated(node))]);
        scenario.versions = Some(VersionsSpec::InTurn(versions.map(str::to_owned).collect()));
        let plan = |id: &str, at: Instant, lasts: Option<Span>, fault| {
            let (id, until) = (id.to_owned(), lasts.map(|lasts| Span(at.0) + lasts));
            PlannedFault { id, at: Span(at.0), until, fault }
        };
        scenario.faults.extend(self.restart.map(|(at, node)| {
            plan("restart", at, None, fault::restart(self.system, node, DECOY_DOWNTIME))
        }));
        let surge = FaultSpec::Surge { factor: 2 };
        scenario.faults.extend(self.spike.map(|at| plan("spike", at, Some(SPIKE_TIME), surge)));
        // A fault's position seeds its random values, so further parts of a twin go at the end.
        // The main fault follows the other one, because the lab describes the latest.
        let mut further = Vec::new();
        for (fault, id) in faults.iter().zip(["main", "second"]).rev() {
            let lasts = fault.passes().then_some(fault.lasts);
            let mut specs = fault.specs(self.system).into_iter();
            scenario.faults.extend(specs.next().map(|it| plan(id, self.onset, lasts, it)));
            further.extend(specs.map(|it| plan("further", self.onset, lasts, it)));
        }
        scenario.faults.append(&mut further);
        let ends = scenario.faults.iter().filter_map(|fault| fault.until);
        scenario.until = ends.fold(scenario.until, Span::max);
        scenario
    }

    /// Returns the number of faults in the situation's scenario.
    pub fn fault_count(&self) -> u32 {
        let ids = (0..self.faults.len()).flat_map(|index| self.fault_ids(index));
        ids.map(|id| id.0).max().unwrap_or(0)
    }

    /// Returns the simulator's ids for the parts of the situation's fault at `index`.
    pub fn fault_ids(&self, index: usize) -> impl Iterator<Item = FaultId> + use<> {
        let last = usize::from(self.restart.is_some())
            + usize::from(self.spike.is_some())
            + self.faults.len();
        let further = (self.faults[index].kind == Kind::Unplugged).then_some(last + 1);
        [last - index].into_iter().chain(further).map(|id| FaultId(id as u32))
    }

    /// Runs the situation up to the last tick before the faults begin.
    pub fn prelude(&self) -> Run {
        let scenario = self.scenario_with(&[]);
        let mut run = Run::new(self.system, &scenario, self.seed);
        run.schedule(build_simulation::journal(&scenario));
        if let Some(deploy) = &self.deploy {
            run.announce(deploy.clone(), deploy.at);
        }
        run.advance_to(Instant(tick_of(self.onset) as u64 * TICK.0));
        run
    }

    /// Returns a copy of the prelude in which `faults` are about to begin.
    pub fn branch(&self, prelude: &Run, faults: &[Fault]) -> Run {
        let mut run = prelude.clone();
        let inputs = build_simulation::journal(&self.scenario_with(faults));
        run.schedule(inputs.into_iter().filter(|input| input.at >= self.onset));
        run
    }

    /// Returns the situation in which the fault at `index` is replaced by its twin.
    pub fn with_twin(&self, index: usize, kind: Kind) -> Situation {
        let mut situation = self.clone();
        situation.faults[index] = situation.faults[index].twin(kind);
        situation
    }
}
