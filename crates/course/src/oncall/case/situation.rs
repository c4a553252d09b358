//! What really happens in a case, and the scenario that simulates it.
//!
//! Beside the faults, a situation can have *decoys*: harmless events that could be mistaken for the
//! cause.
//!
//! The scenario lists its faults in this order, and a fault's id is its position from 1:
//!
//! ```text
//! decoys, the second fault (if any), the main fault, further parts
//! ```
//!
//! A fault has a *further part* if the simulator needs two faults for it. Only `Unplugged` does,
//! with one for each direction.

use faultlab_lab::Scenario;
use faultlab_lab::scenario::{PlannedFault, VersionsSpec, build_simulation};
use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_sim::{FaultId, Instant, Span};

use super::fault::{self, Fault, Kind, Location};
use crate::oncall::observe::run::Run;
use crate::oncall::observe::telemetry::{Deploy, TICK, tick_of};
use crate::oncall::system::{NEW_VERSION, OLD_VERSION};
use crate::oncall::{Node, System};

/// The downtime of an unrelated restart. It is too short to raise an alert.
const DECOY_DOWNTIME: Span = Span::millis(500);
/// The length of an unrelated traffic spike.
const SPIKE_TIME: Span = Span::millis(1_500);

#[derive(Clone, Debug)]
pub struct Situation {
    pub system: System,
    pub(crate) seed: u64,
    /// The store's first leader.
    pub leader: Node,
    /// When the faults begin.
    pub onset: Instant,
    /// The faults, with the main one first.
    pub faults: Vec<Fault>,
    /// The latest deploy. It is a decoy unless a fault is in its release.
    pub(crate) deploy: Option<Deploy>,
    pub restart: Option<DecoyRestart>,
    /// The time of an earlier, harmless doubling of the request rate.
    pub spike: Option<Instant>,
}

/// An earlier restart that has nothing to do with the faults.
#[derive(Clone, Copy, Debug)]
pub struct DecoyRestart {
    pub(crate) at: Instant,
    pub node: Node,
}

impl Situation {
    pub(crate) fn scenario(&self) -> Scenario {
        self.scenario_with(&self.faults)
    }

    /// Returns the scenario with other faults in place of the situation's.
    fn scenario_with(&self, faults: &[Fault]) -> Scenario {
        let mut scenario = self.system.scenario();
        if let ProtocolSpec::Raft(spec) = &mut scenario.protocol {
            spec.first_leader = Some(self.leader.address());
        }
        let versions = self.system.nodes().map(|node| self.version(node).to_owned());
        scenario.versions = Some(VersionsSpec::RoundRobin(versions.collect()));

        scenario.faults.extend(self.planned_decoys());
        scenario.faults.extend(self.planned_faults(faults));
        let ends = scenario.faults.iter().filter_map(|fault| fault.until);
        scenario.until = ends.fold(scenario.until, Span::max);
        scenario
    }

    fn version(&self, node: Node) -> &'static str {
        let is_updated = self.deploy.as_ref().is_some_and(|deploy| deploy.nodes.contains(&node));
        if is_updated { NEW_VERSION } else { OLD_VERSION }
    }

    fn planned_decoys(&self) -> Vec<PlannedFault> {
        let mut decoys = Vec::new();
        if let Some(DecoyRestart { at, node }) = self.restart {
            let restart = fault::restart(self.system, node, DECOY_DOWNTIME);
            decoys.push(planned_fault("restart", at, None, restart));
        }
        if let Some(at) = self.spike {
            let surge = FaultSpec::Surge { factor: 2 };
            decoys.push(planned_fault("spike", at, Some(SPIKE_TIME), surge));
        }
        decoys
    }

    /// Returns `faults` as the simulator's faults, in the order that [`Self::fault_ids`] assumes.
    fn planned_faults(&self, faults: &[Fault]) -> Vec<PlannedFault> {
        let mut planned = Vec::new();
        // A fault's position seeds its random values. If a fault needs further parts, they go at
        // the end, so that swapping it for one that looks the same moves no other fault.
        let mut further_parts = Vec::new();
        // Put the main fault after the second one, because the lab's screen describes the latest
        // fault.
        for (fault, id) in faults.iter().zip(["main", "second"]).rev() {
            let lasts = fault.is_external().then_some(fault.lasts);
            for (part, spec) in fault.specs(self.system).into_iter().enumerate() {
                if part == 0 {
                    planned.push(planned_fault(id, self.onset, lasts, spec));
                } else {
                    further_parts.push(planned_fault("further", self.onset, lasts, spec));
                }
            }
        }
        planned.extend(further_parts);
        planned
    }

    /// Returns the number of faults in the situation's scenario.
    pub(crate) fn fault_count(&self) -> u32 {
        let ids = (0..self.faults.len()).flat_map(|index| self.fault_ids(index));
        ids.map(|id| id.0).max().unwrap_or(0)
    }

    /// Returns the simulator's ids for the parts of the situation's fault at `index`. An id is a
    /// position in the scenario, from 1.
    pub(crate) fn fault_ids(&self, index: usize) -> Vec<FaultId> {
        let main_id = (self.planned_decoys().len() + self.faults.len()) as u32;
        let mut ids = vec![FaultId(main_id - index as u32)];
        if self.faults[index].kind == Kind::Unplugged {
            ids.push(FaultId(main_id + 1));
        }
        ids
    }

    /// Returns whether there was a deploy, and it caused no fault.
    pub fn has_innocent_deploy(&self) -> bool {
        self.deploy.is_some() && self.faults.iter().all(|fault| fault.location != Location::Release)
    }

    /// Runs the situation up to the last tick before the faults begin.
    pub(crate) fn prelude(&self) -> Run {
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
        // The prelude has already had the earlier inputs, which are the decoys.
        run.schedule(inputs.into_iter().filter(|input| input.at >= self.onset));
        run
    }

    /// Returns the situation with a fault of another `kind` in place of the one at `index`.
    pub fn with_twin(&self, index: usize, kind: Kind) -> Situation {
        let mut situation = self.clone();
        situation.faults[index] = situation.faults[index].twin(kind);
        situation
    }
}

fn planned_fault(id: &str, at: Instant, lasts: Option<Span>, fault: FaultSpec) -> PlannedFault {
    let at = Span(at.0);
    PlannedFault { id: id.to_owned(), at, until: lasts.map(|lasts| at + lasts), fault }
}
