//! Precomputed samples of the built-in incidents and their what-ifs, so that the user can jump to
//! any time without waiting for the simulation.
//!
//! A sample holds every service's counters for one simulated second. An unoptimised build needs
//! many seconds to simulate a day. A stored run is found by its scenario and seed, so a changed one
//! is simulated afresh, and a test compares each with a real run.

use std::sync::Arc;

use data_encoding::BASE64;
use faultlab_assets::INCIDENT_SAMPLES;
use faultlab_sim::FaultId;

use super::{Incident, IncidentRun};
use crate::Scenario;
use crate::replay::token::stable_hash;
use crate::session::service_samples::{Sample, Samples, Service};

/// `INCIDENT_SAMPLES` has one run on each line: its key, then a list of these as JSON, deflated and
/// in Base64.
///
/// This is one sample: the index and counters of each service that differs from the previous sample, and
/// the ids of the active faults.
type Change = (Vec<(usize, Vec<u32>)>, Vec<u32>);

/// Returns the prefix of a run's line in `INCIDENT_SAMPLES`, including the space that separates it from the
/// data.
fn key(scenario: &Scenario, seed: u64) -> String {
    let hash = stable_hash(format!("{seed} {}", scenario.to_ron()).as_bytes());
    format!("{hash:016x} ")
}

/// Decodes one run. Each sample is a copy of the one before, with its changes applied.
fn read(line: &str) -> Option<Samples> {
    let compressed = BASE64.decode(line.as_bytes()).ok()?;
    let json = miniz_oxide::inflate::decompress_to_vec(&compressed).ok()?;
    let changes: Vec<Change> = serde_json::from_slice(&json).ok()?;

    let mut samples = Samples::new();
    let mut sample = Sample::default();
    for (changed_services, active_faults) in changes {
        for (index, numbers) in changed_services {
            if index >= sample.services.len() {
                sample.services.resize(index + 1, Service::default());
            }
            sample.services[index] = Service::from_numbers(&numbers)?;
        }
        sample.faults = active_faults.into_iter().map(FaultId).collect();
        samples.push_back(Arc::new(sample.clone()));
    }
    Some(samples)
}

pub(super) fn find(scenario: &Scenario, seed: u64) -> Option<Samples> {
    let key = key(scenario, seed);
    read(INCIDENT_SAMPLES.lines().find_map(|line| line.strip_prefix(&key))?)
}

impl Incident {
    /// Returns the whole run of a scenario, if it is known without simulating it.
    pub fn stored_run(&'static self, scenario: &Scenario, seed: u64) -> Option<IncidentRun> {
        let samples = find(scenario, seed)?;
        if !self.can_measure(scenario) {
            return None;
        }
        Some(IncidentRun::new(self, scenario, samples))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::incidents::{self, Rerun};

    fn write(samples: &Samples) -> String {
        let change = |(at, sample): (usize, &Arc<Sample>)| -> Change {
            let all = sample.services.iter().enumerate();
            let changed =
                all.filter(|(index, it)| at == 0 || samples[at - 1].services[*index] != **it);
            (
                changed.map(|(index, it)| (index, it.numbers())).collect(),
                sample.faults.iter().map(|it| it.0).collect(),
            )
        };
        let changes: Vec<_> = samples.iter().enumerate().map(change).collect();
        let json = serde_json::to_vec(&changes).expect("numbers can be written");
        BASE64.encode(&miniz_oxide::deflate::compress_to_vec(&json, 9))
    }

    fn simulate((incident, scenario): &(&'static Incident, Scenario)) -> String {
        let samples = Rerun::new(incident, scenario.clone(), incident.seed).samples();
        let line = write(&samples);
        assert_eq!(read(&line), Some(samples));
        key(scenario, incident.seed) + &line
    }

    /// After a change to an incident or the simulator, run this with `INSTA_UPDATE=always`.
    #[test]
    #[ignore = "slow"]
    fn the_stored_samples_are_those_of_real_runs() {
        let mut runs = Vec::new();
        for incident in incidents::names().filter_map(incidents::find) {
            let changes =
                [Vec::new()].into_iter().chain(incident.variations().into_iter().map(|it| it.1));
            runs.extend(
                changes.map(|it| (incident, incident.scenario_with(&it).expect("it is valid"))),
            );
        }
        let (first, second) = runs.split_at(runs.len() / 4);
        let lines: Vec<String> = std::thread::scope(|scope| {
            let other = scope.spawn(|| second.iter().map(simulate).collect::<Vec<_>>());
            let own: Vec<_> = first.iter().map(simulate).collect();
            [own, other.join().expect("no run panics")].concat()
        });
        insta::with_settings!({ snapshot_path => "../../../../assets/incidents", prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!("samples", lines.join("\n"));
        });
    }
}
