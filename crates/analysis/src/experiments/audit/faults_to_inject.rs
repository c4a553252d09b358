//! The faults that an audit injects.

use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_protocols::protocols::mesh::{Kind, ResolvedService, ServiceGraph};
use faultlab_sim::{Rate, Span};

/// Lower bound of the default delay that a slowdown adds to each request.
const SLOWDOWN_MIN: Span = Span::millis(500);
/// Default fraction of requests that fail under an `Errors` fault: 15%. A rate of 10% is avoided
/// because a call would then succeed exactly 99% of the time with two attempts, and 99.9% with
/// three. Those are common SLOs, so chance would decide the verdict.
const ERROR_RATE: Rate = Rate::ppm(150_000);

/// A way in which a service fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// Every instance refuses connections.
    Crash,
    /// Every instance stops responding.
    Hang,
    /// Every request takes this much longer.
    Slowdown(Span),
    /// This fraction of requests immediately returns an error.
    Errors(Rate),
    /// One instance disappears without refusing connections.
    ReplicaLoss,
}

impl FaultKind {
    /// Returns the identifier used in `--open`, in JSON output and as the fault's ID in the
    /// scenario.
    pub const fn id(self) -> &'static str {
        match self {
            FaultKind::Crash => "crash",
            FaultKind::Hang => "hang",
            FaultKind::Slowdown(_) => "slowdown",
            FaultKind::Errors(_) => "errors",
            FaultKind::ReplicaLoss => "replica-loss",
        }
    }
}

/// User overrides for the delay of a slowdown and the rate of errors.
#[derive(Clone, Copy, Debug, Default)]
pub struct Severity {
    pub slowdown: Option<Span>,
    pub error_rate: Option<Rate>,
}

/// One fault of one service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fault {
    /// Index of the target service in the service graph.
    pub service: usize,
    pub kind: FaultKind,
}

impl Fault {
    /// Lists the faults to inject into each service, in file order. Skips traffic sources and the
    /// nodes that model human operators.
    pub fn all(layout: &ServiceGraph, severity: Severity) -> Vec<Fault> {
        let mut faults = Vec::new();
        for (index, service) in layout.services.iter().enumerate() {
            let is_traffic_source = service.is_traffic_source();
            let is_operator = service.spec.repairs.is_some();
            if is_traffic_source || is_operator {
                continue;
            }
            let slowdown = severity.slowdown.unwrap_or_else(|| default_slowdown(service));
            let mut kinds = vec![
                FaultKind::Crash,
                FaultKind::Hang,
                FaultKind::Slowdown(slowdown),
                FaultKind::Errors(severity.error_rate.unwrap_or(ERROR_RATE)),
            ];
            // Skip replica loss for a single-instance service, where callers cannot distinguish it
            // from a hang.
            if service.min_instances > 1 {
                kinds.push(FaultKind::ReplicaLoss);
            }
            faults.extend(kinds.into_iter().map(|kind| Fault { service: index, kind }));
        }
        faults
    }

    /// Converts the fault to a scenario's `FaultSpec`. The target is given by name, so that it
    /// stays valid if a fix adds instances to other services.
    pub(crate) fn spec(self, layout: &ServiceGraph) -> FaultSpec {
        let service = &layout.services[self.service];
        // A replica loss targets only the first instance, such as `db.1`. The service's own name
        // targets all of its instances.
        let is_one_of_several = self.kind == FaultKind::ReplicaLoss && service.spec.replicas > 1;
        let name =
            if is_one_of_several { format!("{}.1", service.name) } else { service.name.clone() };
        let node = Target::Named(vec![name]);
        match self.kind {
            FaultKind::Crash => FaultSpec::Kill { node, down: None },
            FaultKind::Hang => FaultSpec::Pause { node, lasts: None },
            FaultKind::Slowdown(by) => FaultSpec::Slow { node, by },
            FaultKind::Errors(rate) => FaultSpec::Errors { node, rate },
            FaultKind::ReplicaLoss => FaultSpec::CrashStop { node },
        }
    }
}

/// Returns the default slowdown for a service: a delay that at least doubles its service time.
fn default_slowdown(service: &ResolvedService) -> Span {
    super::round_up(service.mean_service_time_of(Kind::default())).max(SLOWDOWN_MIN)
}
