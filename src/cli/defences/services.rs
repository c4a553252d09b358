//! Finds what the defences that a service graph configures did, and whether a rerun needs them.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::ControlFlow;

use crate::cli::output::text_layout::wrap_hanging;
use crate::cli::protective_defaults::Loss;
use crate::english;
use crate::lab::scenario::ServiceGraph;
use crate::lab::scenario::switch_overrides::with_settings;
use crate::lab::{Session, Trial};
use crate::protocols::mesh::{NeedSpec, PartSpec};
use crate::sim::collections::Sort;
use crate::sim::trace::CallLeg;
use crate::sim::{CallEvent, CallFailure, EventKind, Instant, Record, TraceLevel};

/// The most places that one line names, and one rerun changes.
const PLACES_MAX: usize = 3;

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

impl Guard {
    /// Returns its title, its field, and the value of that field which removes it.
    const fn setting(self) -> [&'static str; 3] {
        match self {
            Guard::Breaker => ["circuit breaker", "circuit_breaker", "None"],
            Guard::Budget => ["retry budget", "retry_budget", "None"],
            Guard::Deadline => ["deadline", "deadline", "None"],
            Guard::Pool => ["bulkhead", "pool", "1024"],
            Guard::Queue => ["load shedding", "queue", "100000"],
            Guard::Timeout => ["timeout", "timeout", "1h"],
            Guard::Retry => ["retry", "attempts", "1"],
            Guard::Hedge => ["hedging", "hedge", "None"],
            Guard::Fallback => ["fallback", "fallback", "None"],
            Guard::Optional => ["optional dependency", "optional", "false"],
        }
    }
}

/// The dependency on which a defence is set. A queue is the callee's own, so it has no caller.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    caller: Option<String>,
    callee: String,
}

impl Place {
    fn field(&self, guard: Guard) -> String {
        let caller = self.caller.as_ref().map(|it| format!("{it}.")).unwrap_or_default();
        format!("{caller}{}.{}", self.callee, guard.setting()[1])
    }

    fn deed(&self, guard: Guard, count: u64) -> String {
        let (caller, callee) = (self.caller.as_deref().unwrap_or_default(), &self.callee);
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

/// One kind of defence, wherever it acted most. The same defence at several layers is removed from all
/// at once, because each could make up for the others.
pub(in crate::cli) struct Defence {
    pub(super) guard: Guard,
    pub(super) acts: Vec<(Place, u64)>,
    pub(super) without: Option<Loss>,
}

impl Defence {
    fn removal(&self) -> Vec<String> {
        let value = self.guard.setting()[2];
        self.acts.iter().map(|it| format!("{}={value}", it.0.field(self.guard))).collect()
    }
}

type Acts = BTreeMap<Guard, BTreeMap<Place, u64>>;

/// Counts what a record shows of the defences. One that it may have set off gets an entry without a count.
fn observe(graph: &ServiceGraph, record: &Record, acts: &mut Acts) -> Option<()> {
    let EventKind::Call(event) = record.what else { return None };
    let (service, own, why) = match event {
        CallEvent::Failed { service, why, .. } => (service, None, Some(why)),
        CallEvent::Hedged { service } => (service, Some(Guard::Hedge), None),
        CallEvent::FellBack { from, .. } => (from, Some(Guard::Fallback), None),
        CallEvent::Skipped { service } => (service, Some(Guard::Optional), None),
        _ => return None,
    };
    let ((caller, index), callee) = (graph.dependency(record.who?, service)?, graph.of(service)?);
    let mut add = |guard, has_acted: bool| {
        let caller = (guard != Guard::Queue).then(|| caller.name.clone());
        let place = Place { caller, callee: callee.name.clone() };
        *acts.entry(guard).or_default().entry(place).or_default() += u64::from(has_acted);
    };
    own.inspect(|guard| add(*guard, true));
    let (why, need, usual) = (why?, caller.need(index), NeedSpec::default());
    match why {
        CallFailure::PoolTimeout if need.pool < usual.pool => add(Guard::Pool, true),
        CallFailure::Overloaded if callee.spec.queue < PartSpec::default().queue => {
            add(Guard::Queue, true);
        }
        // How long users wait is no defence of the system.
        CallFailure::Timeout if need.timeout < usual.timeout && !caller.is_outside() => {
            add(Guard::Timeout, true);
        }
        _ => {}
    }
    need.breaker.inspect(|_| add(Guard::Breaker, why == CallFailure::BreakerOpen));
    need.deadline.inspect(|_| add(Guard::Deadline, why == CallFailure::Deadline));
    if need.tries > 1 {
        add(Guard::Retry, false);
        need.budget.inspect(|_| add(Guard::Budget, false));
    }
    Some(())
}

/// Counts the calls on each dependency.
fn calls(graph: &ServiceGraph, mut trial: Trial, end: Instant) -> BTreeMap<Place, u64> {
    let mut counts = BTreeMap::<_, u64>::new();
    trial.run(end, |record, _| {
        if let Some(CallLeg::Request(to, _)) = record.what.call_leg()
            && let Some(ends) = record.who.and_then(|it| graph.index_of(it)).zip(graph.index_of(to))
        {
            *counts.entry(ends).or_default() += 1;
        }
        ControlFlow::Continue(())
    });
    let name = |index: usize| graph.parts[index].name.clone();
    counts
        .into_iter()
        .map(|((caller, callee), count)| {
            (Place { caller: Some(name(caller)), callee: name(callee) }, count)
        })
        .collect()
}

/// Counts the calls that retry budgets saved. Only a rerun shows them, because they leave no record.
fn count_saved_calls(session: &Session, graph: &ServiceGraph, budget: &mut Defence) -> Option<()> {
    let changed = with_settings(session.scenario(), &budget.removal().join(", ")).ok()?;
    let [with, without] = [session.scenario(), &changed].map(|it| {
        calls(graph, Trial::new(it, session.seed(), TraceLevel::Everything), session.clock())
    });
    for (place, saved) in &mut budget.acts {
        *saved = without.get(place).unwrap_or(&0).saturating_sub(*with.get(place).unwrap_or(&0));
    }
    Some(())
}

/// Lists the defences without which the run is worse, and those among the settings that the command
/// line has `named` that acted.
pub(in crate::cli) fn find(session: &Session, named: &[&str]) -> Vec<Defence> {
    let Some(graph) = session.scenario().service_graph() else { return Vec::new() };
    let mut all = Acts::new();
    let mut trial = session.trial(session.journal().to_vec(), TraceLevel::Everything);
    trial.run(session.clock(), |record, _| {
        observe(&graph, record, &mut all);
        ControlFlow::Continue(())
    });
    let confirm = |(guard, places): (Guard, BTreeMap<Place, u64>)| {
        let mut acts = Vec::from_iter(places);
        acts.order_by_key(|it| Reverse(it.1));
        acts.truncate(PLACES_MAX);
        let mut defence = Defence { guard, acts, without: None };
        if guard == Guard::Budget {
            count_saved_calls(session, &graph, &mut defence)?;
        }
        let is_named = defence
            .acts
            .iter()
            .any(|(place, count)| *count > 0 && named.contains(&place.field(guard).as_str()));
        defence.without = Loss::of(session, &defence.removal().join(", "));
        (is_named || defence.without.is_some()).then_some(defence)
    };
    all.into_iter().filter_map(confirm).collect()
}

impl fmt::Display for Defence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let deeds: Vec<_> =
            self.acts.iter().map(|(place, count)| place.deed(self.guard, *count)).collect();
        let rerun = self
            .without
            .as_ref()
            .map(|it| format!(" With --set {}, {it}.", self.removal().join(" --set ")));
        let text = format!(
            "{}: {}.{}",
            self.guard.setting()[0],
            deeds.join("; "),
            rerun.unwrap_or_default()
        );
        f.write_str(&wrap_hanging("defence   ", &text))
    }
}
