//! A protocol and its oracles, supplied by another crate.
//!
//! An *oracle* checks one property of a run. Its `Kind` is its static description, which gives the
//! name of the property and its severity (`grade`). A *rerun* simulates the same scenario again
//! with one change.

use std::fmt;
use std::sync::Arc;

use faultlab_protocols::oracles::failures::{available, latency_slo};
use faultlab_protocols::oracles::{self, Kind, OF_LOAD, OF_MONITORS, OracleSet, Severity};
use faultlab_sim::{Protocol, Sim, TraceSink};

use super::{Scenario, build_simulation};

/// Maximum number of oracles that a custom protocol may add. The limit exists because `OracleSet`
/// tracks its oracles in a 128-bit mask.
const ORACLES_MAX: usize = 100;

type BuildWorld = dyn Fn(&Scenario, u64, &mut TraceSink) -> Box<dyn Sim> + Send + Sync;

/// A [`Protocol`] that is not built in, with the oracles that check it.
///
/// Pass it to [`Session::with_protocol`](crate::Session::with_protocol). The session then
/// runs it in place of the scenario's protocol, and so does every rerun made from that session.
///
/// The scenario must still name a built-in protocol. Choose the one that is most like yours: it
/// supplies the number of tolerated faults, the quorum size and words such as "term" or "view".
/// Neither its code nor its invariants are run.
#[derive(Clone)]
pub struct CustomProtocol {
    name: &'static str,
    description: &'static str,
    oracles: Vec<&'static Kind>,
    world: Arc<BuildWorld>,
}

impl CustomProtocol {
    /// Wraps a protocol. `make` configures it for a scenario, and is called again for every rerun,
    /// possibly with a different number of nodes. The lab shows the name and the one-sentence
    /// description.
    pub fn new<P: Protocol>(
        name: &'static str,
        description: &'static str,
        make: impl Fn(&Scenario) -> P + Send + Sync + 'static,
    ) -> CustomProtocol {
        let world = move |scenario: &Scenario, seed, sink: &mut TraceSink| {
            build_simulation::world_with_workload(make(scenario), scenario, seed, sink)
        };
        CustomProtocol { name, description, oracles: Vec::new(), world: Arc::new(world) }
    }

    /// Adds an oracle: your own, or a built-in one such as
    /// [`linearizable::KIND`](faultlab_protocols::oracles::failures::linearizable::KIND). Availability, latency,
    /// overload and monitors are checked as they would be for the scenario's protocol.
    ///
    /// # Panics
    /// Panics if your own oracle has the same name as another one, or if more than 100 oracles are
    /// added. Also panics if your oracle's grade is not [`Severity::Breach`], because the cause
    /// analysis has no general rules for the other grades.
    #[must_use]
    pub fn with_oracle(mut self, kind: &'static Kind) -> CustomProtocol {
        let name = kind.property;
        match oracles::find(name).or_else(|| self.oracle(name)) {
            Some(known) => assert!(std::ptr::eq(known, kind), "two oracles are named `{name}`"),
            None => assert!(kind.grade == Severity::Breach, "`{name}` must have the grade Breach"),
        }
        assert!(self.oracles.len() < ORACLES_MAX, "more than {ORACLES_MAX} oracles");
        if self.oracle(name).is_none() {
            self.oracles.push(kind);
        }
        self
    }

    pub fn name(&self) -> &'static str {
        self.name
    }

    pub fn description(&self) -> &'static str {
        self.description
    }

    /// Finds an added oracle by the name of its property.
    pub fn oracle(&self, property: &str) -> Option<&'static Kind> {
        self.oracles.iter().copied().find(|kind| kind.property == property)
    }

    /// Lists the oracles for a run. First come those added with `with_oracle`, then the scenario's
    /// protocol-independent ones, such as availability and latency.
    fn oracle_kinds(&self, scenario: &Scenario) -> Vec<&'static Kind> {
        let client_properties = [available::KIND.property, latency_slo::KIND.property];
        let protocol_independent = [&client_properties[..], OF_LOAD, &OF_MONITORS].concat();
        let inherited =
            build_simulation::checked_properties(scenario).into_iter().filter(|property| {
                protocol_independent.contains(property) && self.oracle(property).is_none()
            });
        self.oracles.iter().copied().chain(inherited.filter_map(oracles::find)).collect()
    }
}

impl fmt::Debug for CustomProtocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CustomProtocol").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Builds the world and the oracles of a run, using `custom` instead of the scenario's protocol if
/// it is given.
pub(crate) fn world_and_oracles(
    scenario: &Scenario,
    custom: Option<&CustomProtocol>,
    seed: u64,
    sink: &mut TraceSink,
) -> (Box<dyn Sim>, OracleSet) {
    let Some(custom) = custom else {
        return (
            build_simulation::world(scenario, seed, sink),
            build_simulation::build_oracles(scenario),
        );
    };
    let kinds = custom.oracle_kinds(scenario);
    let oracles =
        OracleSet::from_kinds(&build_simulation::bounds(scenario), scenario.nodes, &kinds);
    ((custom.world)(scenario, seed, sink), oracles.with_tolerance(scenario.bound().crashed))
}
