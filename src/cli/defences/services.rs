//! Finds what the defences that a service graph configures did, and whether a rerun needs them.
//!
//! A *guard* is a kind of defence, such as a circuit breaker. A *site* is the dependency or the
//! service on which one is set. The trace shows how often each guard acted at each site. The guard
//! is then removed from its busiest sites with `--set` settings, and the scenario is rerun.
//!
//! This is the counterpart of the parent module for a *service graph*: a scenario of services that
//! call each other. Each `Defence` prints as a line that says what the guard did, and how much
//! worse the rerun is.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::ControlFlow;

use faultlab_lab::scenario::switch_overrides::with_settings;
use faultlab_lab::{Scenario, Session, Trial};
use faultlab_protocols::protocols::mesh::{
    DependencySpec, ResolvedService, ServiceGraph, ServiceSpec,
};
use faultlab_sim::trace::CallLeg;
use faultlab_sim::{CallEvent, CallFailure, EventKind, Record, TraceLevel};
use faultlab_support::english;
use itertools::Itertools;

use crate::cli::output::text_layout::wrap_hanging;
use crate::cli::protective_defaults::ProtectionEffect;

/// The most sites that one line names, and one rerun changes.
const SITES_MAX: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Guard {
    Breaker,
    Budget,
    Deadline,
    Pool,
    Queue,
    Timeout,
    Retry,
    Hedge,
    Fallback,
    Optional,
}

/// How a guard appears in the report and in a scenario.
struct Setting {
    title: &'static str,
    field: &'static str,
    /// The value of the field that removes the guard. For a limit, it is a very loose one.
    off: &'static str,
}

impl Guard {
    const fn setting(self) -> Setting {
        let (title, field, off) = match self {
            Guard::Breaker => ("circuit breaker", "circuit_breaker", "None"),
            Guard::Budget => ("retry budget", "retry_budget", "None"),
            Guard::Deadline => ("deadline", "deadline", "None"),
            Guard::Pool => ("bulkhead", "pool", "1024"),
            Guard::Queue => ("load shedding", "queue", "100000"),
            Guard::Timeout => ("timeout", "timeout", "1h"),
            Guard::Retry => ("retry", "attempts", "1"),
            Guard::Hedge => ("hedging", "hedge", "None"),
            Guard::Fallback => ("fallback", "fallback", "None"),
            Guard::Optional => ("optional dependency", "optional", "false"),
        };
        Setting { title, field, off }
    }
}

/// The dependency on which a defence is set. A queue is the callee's own, so it has no caller.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Site {
    caller: Option<String>,
    callee: String,
}

impl Site {
    /// Returns the name of the guard's setting at this site, such as `api.db.timeout`.
    fn setting_name(&self, guard: Guard) -> String {
        let field = guard.setting().field;
        match &self.caller {
            Some(caller) => format!("{caller}.{}.{field}", self.callee),
            None => format!("{}.{field}", self.callee),
        }
    }

    /// Says what the guard did to `count` calls at this site. A guard that can work without leaving
    /// a record has a wording without a number, for a `count` of 0.
    fn describe_action(&self, guard: Guard, count: u64) -> String {
        let caller = self.caller.as_deref().unwrap_or_default();
        let callee = &self.callee;
        let calls = english::count(count, "call");
        match guard {
            Guard::Breaker if count == 0 => {
                format!("{caller} avoids an instance of {callee} that keeps failing")
            }
            Guard::Breaker => {
                format!("{caller} did not send {calls} to {callee} while the breaker was open")
            }
            Guard::Budget if count == 0 => format!("{caller} limits its retries to {callee}"),
            Guard::Budget => format!("{caller} sent {calls} fewer to {callee}"),
            Guard::Deadline if count == 0 => {
                format!("{callee} drops the calls that {caller} no longer waits for")
            }
            Guard::Deadline => format!("{caller} gave up on {calls} to {callee} at the deadline"),
            Guard::Pool => {
                format!("{caller} did not send {calls} to {callee} because the pool was in use")
            }
            Guard::Queue => format!("{callee} rejected {calls} at a full queue"),
            Guard::Timeout => format!("{caller} stopped waiting for {calls} to {callee}"),
            Guard::Retry => format!("{caller} retries its calls to {callee}"),
            Guard::Hedge => format!("{caller} sent {calls} to {callee} a second time"),
            Guard::Fallback => format!("{caller} used its fallback for {calls} to {callee}"),
            Guard::Optional => {
                format!("{caller} went on without the result of {calls} to {callee}")
            }
        }
    }
}

/// One kind of defence, wherever it acted most. The same defence at several layers is removed from
/// all at once, because each could make up for the others.
pub(in crate::cli) struct Defence {
    pub(super) guard: Guard,
    /// The busiest sites, each with the number of times that the guard acted there.
    pub(super) sites: Vec<(Site, u64)>,
    /// How much worse a rerun without the guard is, if it is worse.
    pub(super) without: Option<ProtectionEffect>,
}

/// The number of times that each guard acted at each site.
type Tally = BTreeMap<Guard, BTreeMap<Site, u64>>;

/// Lists the defences without which the run is worse. Also lists a defence that acted, if it is
/// among the settings that `--set` has `overridden`.
pub(in crate::cli) fn find(session: &Session, overridden: &[&str]) -> Vec<Defence> {
    let Some(graph) = session.scenario().service_graph() else { return Vec::new() };
    let mut tally = Tally::new();
    let mut trial = session.trial(session.journal().to_vec(), TraceLevel::Everything);
    trial.run(session.clock(), |record, _| {
        observe(&graph, record, &mut tally);
        ControlFlow::Continue(())
    });

    tally
        .into_iter()
        .filter_map(|(guard, sites)| Defence::measure(session, &graph, guard, sites))
        .filter(|defence| {
            defence.without.is_some() || defence.has_acted_where_overridden(overridden)
        })
        .collect()
}

impl Defence {
    /// Reruns without the guard at its busiest sites. Returns `None` for a retry budget that cannot
    /// be removed.
    fn measure(
        session: &Session,
        graph: &ServiceGraph,
        guard: Guard,
        counts: BTreeMap<Site, u64>,
    ) -> Option<Defence> {
        let mut sites = Vec::from_iter(counts);
        sites.sort_by_key(|(_, count)| Reverse(*count));
        sites.truncate(SITES_MAX);
        let mut defence = Defence { guard, sites, without: None };

        let removal = defence.removal_settings().join(", ");
        if guard == Guard::Budget {
            let unbudgeted = with_settings(session.scenario(), &removal).ok()?;
            defence.count_saved_calls(session, graph, &unbudgeted);
        }
        defence.without = ProtectionEffect::of(session, &removal);
        Some(defence)
    }

    /// Counts the calls that retry budgets saved. Only a rerun shows them, because they leave no
    /// record.
    fn count_saved_calls(
        &mut self,
        session: &Session,
        graph: &ServiceGraph,
        unbudgeted: &Scenario,
    ) {
        let with_budget = count_calls(session, graph, session.scenario());
        let without_budget = count_calls(session, graph, unbudgeted);
        for (site, saved) in &mut self.sites {
            let calls_with = with_budget.get(site).copied().unwrap_or(0);
            let calls_without = without_budget.get(site).copied().unwrap_or(0);
            *saved = calls_without.saturating_sub(calls_with);
        }
    }

    /// Returns whether the guard acted at a site whose setting is among those `overridden`.
    fn has_acted_where_overridden(&self, overridden: &[&str]) -> bool {
        self.sites.iter().any(|(site, count)| {
            *count > 0 && overridden.contains(&site.setting_name(self.guard).as_str())
        })
    }

    /// Returns the `--set` settings that remove the guard from its sites.
    fn removal_settings(&self) -> Vec<String> {
        let off = self.guard.setting().off;
        self.sites
            .iter()
            .map(|(site, _)| format!("{}={off}", site.setting_name(self.guard)))
            .collect()
    }
}

/// Adds to the tally what a record shows of the guards.
fn observe(graph: &ServiceGraph, record: &Record, tally: &mut Tally) {
    let EventKind::Call(event) = record.what else { return };
    let (CallEvent::Failed { service, .. }
    | CallEvent::Hedged { service }
    | CallEvent::FellBack { from: service, .. }
    | CallEvent::Skipped { service }) = event
    else {
        return;
    };
    let Some(node) = record.who else { return };
    let Some((caller, dependency_index)) = graph.caller_and_dependency(node, service) else {
        return;
    };
    let Some(callee) = graph.service_of(service) else { return };

    let mut call = CallTally { tally, caller, callee };
    match event {
        CallEvent::Failed { why, .. } => {
            call.observe_failure(why, caller.dependency_spec(dependency_index));
        }
        CallEvent::Hedged { .. } => call.count(Guard::Hedge),
        CallEvent::FellBack { .. } => call.count(Guard::Fallback),
        CallEvent::Skipped { .. } => call.count(Guard::Optional),
        _ => {}
    }
}

/// Updates the tally for one call between two services.
struct CallTally<'a> {
    tally: &'a mut Tally,
    caller: &'a ResolvedService,
    callee: &'a ResolvedService,
}

impl CallTally<'_> {
    fn observe_failure(&mut self, why: CallFailure, dependency: &DependencySpec) {
        // A limit counts as a defence only if it is tighter than the default.
        let default = DependencySpec::default();
        match why {
            CallFailure::PoolTimeout if dependency.pool < default.pool => self.count(Guard::Pool),
            CallFailure::Overloaded if self.callee.spec.queue < ServiceSpec::default().queue => {
                self.count(Guard::Queue);
            }
            // Skip the timeout of a traffic source: it models the patience of users, and is no
            // defence of the system.
            CallFailure::Timeout
                if dependency.timeout < default.timeout && !self.caller.is_traffic_source() =>
            {
                self.count(Guard::Timeout);
            }
            CallFailure::BreakerOpen if dependency.circuit_breaker.is_some() => {
                self.count(Guard::Breaker);
            }
            CallFailure::Deadline if dependency.deadline.is_some() => self.count(Guard::Deadline),
            _ => {}
        }

        // Any failure may trigger these guards without a trace record, so test them with a rerun.
        if dependency.circuit_breaker.is_some() {
            self.add_candidate(Guard::Breaker);
        }
        if dependency.deadline.is_some() {
            self.add_candidate(Guard::Deadline);
        }
        if dependency.attempts > 1 {
            self.add_candidate(Guard::Retry);
            if dependency.retry_budget.is_some() {
                self.add_candidate(Guard::Budget);
            }
        }
    }

    /// Records that the guard acted once.
    fn count(&mut self, guard: Guard) {
        *self.counter(guard) += 1;
    }

    /// Lists the guard for a rerun, without counting an action.
    fn add_candidate(&mut self, guard: Guard) {
        // Looking up the counter creates it with a count of 0.
        self.counter(guard);
    }

    /// Returns the guard's count at this call's site, and creates it if needed.
    fn counter(&mut self, guard: Guard) -> &mut u64 {
        let caller = (guard != Guard::Queue).then(|| self.caller.name.clone());
        let site = Site { caller, callee: self.callee.name.clone() };
        self.tally.entry(guard).or_default().entry(site).or_default()
    }
}

/// Runs `scenario` with the session's seed and length, and counts the calls on each dependency.
fn count_calls(
    session: &Session,
    graph: &ServiceGraph,
    scenario: &Scenario,
) -> BTreeMap<Site, u64> {
    let mut counts = BTreeMap::<_, u64>::new();
    let mut trial = Trial::new(scenario, session.seed(), TraceLevel::Everything);
    trial.run(session.clock(), |record, _| {
        if let Some(CallLeg::Request(to, _)) = record.what.call_leg()
            && let Some(caller) = record.who.and_then(|from| graph.index_of(from))
            && let Some(callee) = graph.index_of(to)
        {
            *counts.entry((caller, callee)).or_default() += 1;
        }
        ControlFlow::Continue(())
    });

    let name = |index: usize| graph.services[index].name.clone();
    counts
        .into_iter()
        .map(|((caller, callee), count)| {
            (Site { caller: Some(name(caller)), callee: name(callee) }, count)
        })
        .collect()
}

impl fmt::Display for Defence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let actions = self
            .sites
            .iter()
            .map(|(site, count)| site.describe_action(self.guard, *count))
            .join("; ");
        let mut text = format!("{}: {actions}.", self.guard.setting().title);
        if let Some(loss) = &self.without {
            let settings = self.removal_settings().join(" --set ");
            text = format!("{text} With --set {settings}, {loss}.");
        }
        f.write_str(&wrap_hanging("defence   ", &text))
    }
}
