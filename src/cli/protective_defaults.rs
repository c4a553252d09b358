//! Finds, by reruns, the defaults of a service graph that limited the harm in a run.

use std::fmt;

use serde_json::{Value, json};

use super::output::service_metrics::service_levels_json::stats;
use super::output::text_layout::wrap_hanging;
use crate::english;
use crate::lab::scenario::ServiceGraph;
use crate::lab::scenario::switch_overrides::with_settings;
use crate::lab::service_levels::{Recorder, Stats};
use crate::lab::{Scenario, Session, Trial};
use crate::oracles::client_harm::Harm;
use crate::oracles::finding::{format_exact, format_rounded};
use crate::protocols::mesh::{CACHE_REFRESH, CheckSpec, NeedSpec};
use crate::sim::{Span, TraceLevel};

/// Each candidate costs a rerun.
const CANDIDATES_MAX: usize = 12;
/// Fewer additional failures are not worth a line that the user has not asked for.
pub(super) const FAILURES_MIN: u64 = 10;

enum Protection {
    HealthCheck(String),
    Timeout { caller: String, callee: String },
    CacheRefresh,
}

impl Protection {
    /// Returns the `--set` text that removes the protection.
    fn removal(&self) -> String {
        match self {
            Protection::HealthCheck(service) => format!("{service}.health_check=None"),
            Protection::Timeout { caller, callee } => format!("{caller}.{callee}.timeout=1h"),
            Protection::CacheRefresh => format!("{CACHE_REFRESH}=false"),
        }
    }
}

/// The requests of a whole run, and of a clearly worse rerun without some protection.
pub(super) struct Loss {
    with: Stats,
    pub without: Stats,
}

impl Loss {
    /// Reruns `session` with the settings in `removal`.
    pub fn of(session: &Session, removal: &str) -> Option<Loss> {
        let with = session.service_levels()?.levels(session.clock()).overall().whole_run;
        let changed = with_settings(session.scenario(), removal).ok()?;
        let changed = Scenario { until: Span(session.clock().0), ..changed };
        let mut trial = Trial::new(&changed, session.seed(), TraceLevel::Milestones);
        let without = Recorder::measure(&changed, &mut trial)?.overall().whole_run;
        let slow = with.p99.map(|p99| Span(p99.0 * 3).max(changed.bounds.on_time));
        let is_slower = slow.is_some() && without.p99 > slow && without.failed() >= with.failed();
        let margin = with.failed() / 4 + FAILURES_MIN;
        let fails_more = Harm::Failed.is_worse(with.failed(), without.failed(), margin);
        (fails_more || is_slower).then_some(Loss { with, without })
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [failed, then_failed] =
            [self.with, self.without].map(|it| english::thousands(it.failed()));
        match self.with.p99.zip(self.without.p99) {
            Some((p99, then)) if self.without.failed() < self.with.failed() + FAILURES_MIN => {
                write!(
                    f,
                    "the p99 latency is {} instead of {}",
                    format_rounded(then),
                    format_rounded(p99)
                )
            }
            // The rerun's own totals list these as in flight.
            _ if self.with.overdue + self.without.overdue > 0 => {
                write!(f, "{then_failed} requests fail or hang instead of {failed}")
            }
            _ => write!(f, "{then_failed} requests fail instead of {failed}"),
        }
    }
}

pub(super) struct ProtectiveDefault {
    protection: Protection,
    loss: Loss,
}

pub(super) fn find(session: &Session) -> Vec<ProtectiveDefault> {
    let Some(layout) = session.scenario().service_graph() else { return Vec::new() };
    let rerun = |protection: Protection| {
        Some(ProtectiveDefault { loss: Loss::of(session, &protection.removal())?, protection })
    };
    candidates(session, &layout).into_iter().take(CANDIDATES_MAX).filter_map(rerun).collect()
}

fn candidates(session: &Session, layout: &ServiceGraph) -> Vec<Protection> {
    let is_set = session.scenario().switches.iter().any(|it| it.switch == CACHE_REFRESH);
    let mut found =
        Vec::from_iter((layout.has_cache() && !is_set).then_some(Protection::CacheRefresh));
    let faults = session.faults();
    for (index, service) in layout.parts.iter().enumerate().filter(|it| !it.1.is_outside()) {
        // A fault that names no node, such as a lossy network, may affect every service.
        let is_faulty = faults.iter().any(|(fault, _)| {
            let nodes = session.targets_of(fault.id).unwrap_or_default();
            nodes.is_empty() || service.copies().any(|it| nodes.contains(&it))
        });
        if !is_faulty {
            continue;
        }
        if service.spec.check == CheckSpec::default() {
            found.push(Protection::HealthCheck(service.name.clone()));
        }
        for caller in layout.parts.iter().filter(|it| !it.is_outside()) {
            let place = caller.needs.iter().position(|callee| *callee == index);
            if place.is_some_and(|it| caller.need(it).timeout == NeedSpec::default().timeout) {
                found.push(Protection::Timeout {
                    caller: caller.name.clone(),
                    callee: service.name.clone(),
                });
            }
        }
    }
    found
}

impl ProtectiveDefault {
    pub fn to_json(&self) -> Value {
        json!({"set": self.protection.removal(), "without": stats(&self.loss.without)})
    }
}

impl fmt::Display for ProtectiveDefault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = match &self.protection {
            Protection::HealthCheck(service) => format!("health check of {service}"),
            Protection::Timeout { caller, callee } => {
                format!(
                    "{} timeout from {caller} to {callee}",
                    format_exact(NeedSpec::default().timeout)
                )
            }
            Protection::CacheRefresh => "background refresh of caches".to_owned(),
        };
        let text = format!("The default {name} limited the harm. Without it, {}.", self.loss);
        writeln!(
            f,
            "\n{}         --set {}",
            wrap_hanging("default  ", &text),
            self.protection.removal()
        )
    }
}
