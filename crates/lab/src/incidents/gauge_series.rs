//! Computes the value of a gauge at every sample of a run.
//!
//! A gauge is a quantity that an incident file asks to measure, such as a client's success rate. A
//! sample holds every service's counters for one simulated second. A gauge is either a count, read
//! from a single sample, or a ratio of two counts, each summed over the last `gauge.over` samples.

use faultlab_protocols::protocols::mesh::MeshSpec;

use super::format::{Gauge, Measure};
use crate::session::service_samples::{Sample, Samples, Service, State};

/// A gauge, and the run in which it is measured.
pub(super) struct GaugeReader<'a> {
    pub gauge: &'a Gauge,
    pub graph: &'a MeshSpec,
    pub samples: &'a Samples,
}

/// The two counts of a ratio, in one sample or summed over several.
#[derive(Clone, Copy, Default)]
struct Ratio {
    part: u32,
    whole: u32,
}

impl GaugeReader<'_> {
    /// Computes the value of the gauge at every sample.
    pub(crate) fn series(&self) -> Vec<f64> {
        match &self.gauge.is {
            Measure::Served(client) => self.ratios(client, &|client| Ratio {
                part: client.succeeded,
                whole: client.succeeded + client.failed,
            }),
            Measure::Answered(client, callee) => {
                let dependency = self.dependency_index(client, callee);
                self.ratios(client, &|client| {
                    let calls = client.dependencies[dependency];
                    Ratio { part: calls.answered, whole: calls.attempts }
                })
            }
            Measure::Load(client, callee) => self.attempts_per_request(client, callee),
            Measure::Instances(name, state) => {
                self.service_counts(name, &|service| service.instances(*state).into())
            }
            Measure::InRotation(caller, callee) => {
                let dependency = self.dependency_index(caller, callee);
                self.service_counts(caller, &|caller| {
                    caller.dependencies[dependency].in_rotation.into()
                })
            }
            Measure::Reachable(from, to) => self.reachable_counts(from, to),
            Measure::Timely(client) => self.ratios(client, &|client| Ratio {
                part: client.within_slo,
                whole: client.dependencies.iter().map(|calls| calls.attempts).sum(),
            }),
            Measure::Fresh(client) => self.ratios(client, &|client| Ratio {
                part: client.responses - client.stale_responses,
                whole: client.responses,
            }),
            Measure::Share(name, state) => {
                let total = self.graph.services.get(name).map_or(1, |service| service.replicas);
                self.ratios(name, &|service| Ratio {
                    part: service.instances(*state).into(),
                    whole: total.into(),
                })
            }
            Measure::ServiceTime(name) => {
                let millis = self.mean_service_time_ms(name);
                self.counts(&|_| millis)
            }
            Measure::Backlog(queue) => self.service_counts(queue, &|queue| queue.totals.backlog),
            Measure::Dropped(queue) => {
                self.service_counts(queue, &|queue| queue.totals.dead_lettered)
            }
            Measure::Stranded(primary) => {
                self.service_counts(primary, &|primary| primary.totals.unreplicated_writes)
            }
        }
    }

    fn service_index(&self, name: &str) -> usize {
        self.graph.services.index_of(name).expect("service names are validated")
    }

    /// Returns the index of `callee` among the dependencies of `caller`.
    fn dependency_index(&self, caller: &str, callee: &str) -> usize {
        let caller = self.graph.services.get(caller);
        caller
            .and_then(|caller| caller.depends_on.index_of(callee))
            .expect("dependencies are validated")
    }

    /// Reads a count from every sample, and scales it to the size of the real system.
    fn counts(&self, read: &dyn Fn(&Sample) -> u32) -> Vec<f64> {
        let scale = self.gauge.each as f64;
        self.samples.iter().map(|sample| f64::from(read(sample)) * scale).collect()
    }

    fn service_counts(&self, service: &str, read: &dyn Fn(&Service) -> u32) -> Vec<f64> {
        let index = self.service_index(service);
        self.counts(&|sample| read(&sample.services[index]))
    }

    /// Divides two counts of a service, each summed over the gauge's window.
    fn ratios(&self, service: &str, read: &dyn Fn(&Service) -> Ratio) -> Vec<f64> {
        self.ratios_over(self.gauge.over, service, read)
    }

    fn ratios_over(
        &self,
        window: usize,
        service: &str,
        read: &dyn Fn(&Service) -> Ratio,
    ) -> Vec<f64> {
        let index = self.service_index(service);
        let counts: Vec<Ratio> =
            self.samples.iter().map(|sample| read(&sample.services[index])).collect();
        moving_ratio(&counts, window)
    }

    fn attempts_per_request(&self, client: &str, callee: &str) -> Vec<f64> {
        let dependency = self.dependency_index(client, callee);
        let Some(requests_window) = self.gauge.requests_over else {
            return self.ratios(client, &|client| Ratio {
                part: client.dependencies[dependency].attempts,
                whole: client.started,
            });
        };

        // Attempts and requests have different windows, so average each on its own first. With
        // `whole: 1` in every sample, the ratio is the mean per sample.
        let attempt_rates = self.ratios(client, &|client| Ratio {
            part: client.dependencies[dependency].attempts,
            whole: 1,
        });
        let request_rates = self.ratios_over(requests_window, client, &|client| Ratio {
            part: client.started,
            whole: 1,
        });
        attempt_rates
            .into_iter()
            .zip(request_rates)
            .map(|(attempts, requests)| if requests > 0.0 { attempts / requests } else { 1.0 })
            .collect()
    }

    /// Counts, in every sample, the instances of the service `to` that `from` can reach.
    fn reachable_counts(&self, from: &str, to: &str) -> Vec<f64> {
        let mut callees: Vec<Vec<usize>> = Vec::new();
        for (_, service) in self.graph.services.iter() {
            callees.push(
                service.depends_on.iter().map(|(name, _)| self.service_index(name)).collect(),
            );
        }
        let from = self.service_index(from);
        let to = self.service_index(to);
        self.counts(&|sample| reachable_instances(sample, &callees, from)[to].into())
    }

    fn mean_service_time_ms(&self, name: &str) -> u32 {
        let Some(service) = self.graph.services.get(name) else { return 0 };
        (service.service_time.mean().0 / 1_000) as u32
    }
}

/// Computes, for each sample, the ratio of two counts summed over a sliding window. If the
/// denominator is zero (no traffic), the previous ratio is repeated.
fn moving_ratio(counts: &[Ratio], window: usize) -> Vec<f64> {
    let mut ratios = Vec::with_capacity(counts.len());
    let mut sum = Ratio::default();
    let mut ratio = 1.0;
    for (at, entering) in counts.iter().enumerate() {
        let leaving = if at >= window { counts[at - window] } else { Ratio::default() };
        sum.part = sum.part + entering.part - leaving.part;
        sum.whole = sum.whole + entering.whole - leaving.whole;
        if sum.whole > 0 {
            ratio = f64::from(sum.part) / f64::from(sum.whole);
        }
        ratios.push(ratio);
    }
    ratios
}

/// Returns, for each service, how many of its instances the service `from` can reach, directly or
/// through other services. Only instances that are connected and in rotation count.
///
/// `callees` has the indices of each service's dependencies.
fn reachable_instances(sample: &Sample, callees: &[Vec<usize>], from: usize) -> Vec<u16> {
    let mut reached = vec![0; callees.len()];
    let mut to_visit = vec![from];
    while let Some(caller) = to_visit.pop() {
        let dependencies = &sample.services[caller].dependencies;
        for (dependency, &callee) in dependencies.iter().zip(&callees[caller]) {
            let connected = sample.services[callee].instances(State::Connected);
            let count = dependency.in_rotation.min(connected);
            // Keep the best route to each service, and revisit a service if its count improves.
            if count > reached[callee] {
                reached[callee] = count;
                to_visit.push(callee);
            }
        }
    }
    reached
}
