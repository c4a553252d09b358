//! Metastable failure: goodput does not recover after the trigger has ended and the load is back to
//! normal.
//!
//! No component needs to be faulty, and unlike ordinary overload it does not end with its cause. A
//! feedback loop sustains it: retries alone exceed the cluster's capacity, or a queue is full of
//! abandoned requests (Bronson et al., Metastable failures in distributed systems, 2021; Huang et
//! al., OSDI 2022).
//!
//! A collapse that ends by itself was only a slow recovery, so its finding is retracted.
//!
//! The oracle compares two periods with the same active faults and the same running nodes. A
//! cluster that tolerated the loss of a node before a load surge must also tolerate it afterwards.

use std::collections::{BTreeMap, BTreeSet};

use super::RECENT;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{Bounds, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, ClientReport, EventId, EventKind, FaultId, InstanceEvent, Instant, ProcessState,
    ProtocolEvent, Record, Span,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "metastable",
    grade: Severity::Stall,
    says: "Once the trigger is over and the load is normal, goodput returns to its previous \
           level (metastable failures: Bronson et al. 2021).",
    hears: Subscriptions::CALLS
        .and(Subscriptions::REST)
        .and(Subscriptions::LIVES)
        .and(Subscriptions::LOAD),
    make: |bounds, _| Box::new(Metastable::new(bounds)),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "recovery from overload",
    violation: "metastable failure",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(
        80,
        "METASTABLE",
        "The trigger has ended, but the system has not recovered.",
    ),
};

/// Goodput counts as collapsed if it has dropped by more than this factor.
const COLLAPSE_FACTOR: u64 = 10;
/// Highest request rate that counts as normal load, as a percentage of the rate before the trigger.
const LOAD_PERCENT_MAX: u64 = 150;
/// Retries are considered to sustain an overload if clients make at least this many attempts per
/// 100 requests.
const TRIES_PERCENT_MIN: u64 = 150;
/// Minimum number of responses that a period needs to serve as the baseline for normal goodput.
const BASELINE_RESPONSES_MIN: u64 = 5;
/// Number of buckets in the sliding window, which covers `RECENT`.
const BUCKETS: usize = 10;

/// The numbers of requests, attempts and successful responses in a period.
#[derive(Clone, Copy, Debug, Default)]
struct TrafficCounts {
    requests: u64,
    attempts: u64,
    responses: u64,
    /// The requests that ended in the period, and their attempts, whenever those were made.
    ended: u64,
    attempts_of_ended: u64,
}

/// The attempts of an open request that has been retried. A request to a service graph can make
/// several calls, each with its own limit, so only those of its latest retried call count.
#[derive(Clone, Copy, Debug)]
struct Attempts {
    count: u64,
    /// The number of the latest retry. Numbers run through all calls of the request.
    latest: u16,
}

impl TrafficCounts {
    fn add(&mut self, note: &ClientReport, truth: &GroundTruth) {
        match note {
            ClientReport::Called { .. } => {
                self.requests += 1;
                self.attempts += 1;
            }
            ClientReport::Retried { .. } => self.attempts += 1,
            ClientReport::Returned { outcome, .. } if !truth.is_rejection(*outcome) => {
                self.responses += 1;
            }
            _ => {}
        }
    }

    fn plus(self, other: TrafficCounts) -> TrafficCounts {
        TrafficCounts {
            requests: self.requests + other.requests,
            attempts: self.attempts + other.attempts,
            responses: self.responses + other.responses,
            ended: self.ended + other.ended,
            attempts_of_ended: self.attempts_of_ended + other.attempts_of_ended,
        }
    }
}

/// The active faults and stopped nodes. Goodput is compared only between periods in which these are
/// equal.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Conditions {
    /// The active faults, each with the number of its steps applied so far. When a fault escalates,
    /// its count changes, so goodput is not compared across the escalation.
    faults: BTreeMap<FaultId, u32>,
    /// The paused or crashed nodes.
    stopped: Vec<Address>,
}

/// Request statistics for a period in which the active faults and the stopped nodes did not change.
#[derive(Clone, Copy, Debug, Default)]
struct Period {
    count: TrafficCounts,
    /// Time of the first request in this measurement period.
    begun: Option<Instant>,
    span: Span,
}

/// Detects a goodput collapse by comparing a sliding window of recent requests with an earlier
/// period (the baseline) that had the same faults and stopped nodes.
#[derive(Clone, Debug)]
struct Metastable {
    /// The service instances that are starting up. The value is true for a normal start, which
    /// counts as part of recovery, and false for a restart by a liveness probe.
    starting: SmallMap<Address, bool>,
    within: Span,
    deadline: Span,
    backlog_drain_time: Span,
    conditions: Conditions,
    /// Time at which the active faults or the stopped nodes last changed.
    since: Instant,
    current_period: Period,
    /// For each combination of faults and stopped nodes, the statistics of its first period with
    /// enough responses. Later goodput is compared with this baseline.
    baselines: SmallMap<Conditions, Period>,
    buckets: [TrafficCounts; BUCKETS],
    /// Index of the sliding window's newest bucket, counted from the start of the run.
    newest_bucket: u64,
    /// The earlier, healthy period that goodput is compared with to detect recovery. `None` unless
    /// goodput is currently collapsed.
    recovery_baseline: Option<Period>,
    /// The time since which every sliding window has shown a collapse.
    stuck_since: Option<Instant>,
    /// Whether something was done to the system during a collapse, so that it cannot be said to
    /// have recovered by itself.
    needed_help: bool,
    /// The trace record of the most recent request that timed out, cited as evidence.
    last_timeout: Option<EventId>,
    retried: BTreeMap<(Address, u32), Attempts>,
    /// The nodes whose queue is full.
    full_queues: Vec<Address>,
    /// The impairments that nodes have reported and not yet recovered from.
    impaired: BTreeSet<(Address, &'static str)>,
}

impl Metastable {
    fn new(bounds: &Bounds) -> Metastable {
        Metastable {
            within: bounds.progress_within,
            deadline: bounds.deadline,
            backlog_drain_time: bounds.backlog,
            conditions: Conditions::default(),
            since: Instant::ZERO,
            current_period: Period::default(),
            baselines: SmallMap::new(),
            buckets: [TrafficCounts::default(); BUCKETS],
            newest_bucket: 0,
            recovery_baseline: None,
            stuck_since: None,
            needed_help: false,
            last_timeout: None,
            retried: BTreeMap::new(),
            full_queues: Vec::new(),
            impaired: BTreeSet::new(),
            starting: SmallMap::new(),
        }
    }

    /// Updates the active faults and stopped nodes from `record`. If they changed, ends the current
    /// statistics period, which may become a baseline.
    fn update_conditions(&mut self, record: &Record, truth: &GroundTruth) {
        let mut now = self.conditions.clone();
        match &record.what {
            EventKind::Injected(fault) => {
                now.faults.insert(*fault, 0);
            }
            EventKind::Pulled { fault, .. } => *now.faults.entry(*fault).or_default() += 1,
            EventKind::Healed(fault) => {
                now.faults.remove(fault);
            }
            _ => {
                if let (Some(who), EventKind::Life(ProcessState::Down)) = (record.who, &record.what)
                {
                    self.full_queues.retain(|full| *full != who);
                }
                let stopped = truth.members().filter(|(_, member)| member.life != ProcessState::Up);
                now.stopped = stopped.map(|(who, _)| who).collect();
            }
        }
        if now == self.conditions {
            return;
        }
        let old = std::mem::replace(&mut self.conditions, now);
        let period = std::mem::take(&mut self.current_period);
        if let Some(begun) =
            period.begun.filter(|_| period.count.responses >= BASELINE_RESPONSES_MIN)
        {
            self.baselines.entry(old).or_insert(Period { span: record.at.since(begun), ..period });
        }
        self.since = record.at;
    }

    /// Updates which instances are starting, have a full queue or are impaired, from an event that
    /// `who` reported.
    fn update_instances(&mut self, who: Address, note: &ProtocolEvent, at: Instant) {
        match note {
            ProtocolEvent::Instance(InstanceEvent::Starting) => {
                _ = self.starting.entry(who).or_insert(true);
            }
            ProtocolEvent::Instance(InstanceEvent::Restarted(_)) => {
                _ = self.starting.insert(who, false);
            }
            ProtocolEvent::Instance(InstanceEvent::Started | InstanceEvent::Standby)
                if self.starting.remove(&who) == Some(true) =>
            {
                self.since = at;
            }
            ProtocolEvent::Overloaded { .. } if !self.full_queues.contains(&who) => {
                self.full_queues.push(who);
            }
            ProtocolEvent::Relieved => self.full_queues.retain(|full| *full != who),
            ProtocolEvent::Impaired { by } => drop(self.impaired.insert((who, by))),
            ProtocolEvent::Mended { by } => drop(self.impaired.remove(&(who, by))),
            _ => {}
        }
    }

    /// Moves the sliding window of request counts forward to `now`. Returns whether a new bucket
    /// has started.
    fn advance_window(&mut self, now: Instant) -> bool {
        let length = RECENT.0 / BUCKETS as u64;
        let bucket = now.0 / length;
        let passed = bucket.saturating_sub(self.newest_bucket);
        for old in 0..passed.min(BUCKETS as u64) {
            self.buckets[((self.newest_bucket + 1 + old) % BUCKETS as u64) as usize] =
                TrafficCounts::default();
        }
        self.newest_bucket = bucket.max(self.newest_bucket);
        passed > 0
    }

    fn count_traffic(&mut self, record: &Record, note: &ClientReport, truth: &GroundTruth) {
        self.current_period.begun.get_or_insert(record.at);
        self.current_period.count.add(note, truth);
        let bucket = &mut self.buckets[(self.newest_bucket % BUCKETS as u64) as usize];
        bucket.add(note, truth);
        match note {
            ClientReport::Retried { call, .. } => {
                let key = (call.client, call.serial);
                let earlier = self.retried.get(&key);
                let same_call =
                    earlier.filter(|earlier| call.attempt.abs_diff(earlier.latest) <= 1);
                let count = same_call.map_or(1, |earlier| earlier.count) + 1;
                self.retried.insert(key, Attempts { count, latest: call.attempt });
            }
            ClientReport::Returned { call, .. } | ClientReport::GaveUp { call, .. } => {
                let attempts = self.retried.remove(&(call.client, call.serial));
                bucket.ended += 1;
                bucket.attempts_of_ended += attempts.map_or(1, |attempts| attempts.count);
            }
            _ => {}
        }
        if let ClientReport::GaveUp { .. } = note {
            self.last_timeout = Some(record.id);
        }
    }

    /// Says what keeps the collapse going.
    ///
    /// The retries in a window also belong to older requests, so dividing them by its new requests
    /// could give more attempts than a request is allowed.
    fn describe_feedback(&self, now: TrafficCounts) -> String {
        let percent = now.attempts_of_ended * 100 / now.ended.max(1);
        match self.full_queues.first() {
            Some(full) if percent < 200 => format!("{full}'s queue is full"),
            _ if percent >= TRIES_PERCENT_MIN => format!(
                "the requests that ended were attempted {:.1} times on average",
                now.attempts_of_ended as f64 / now.ended as f64
            ),
            _ if now.attempts * 100 >= now.requests * TRIES_PERCENT_MIN => {
                "clients keep retrying".to_owned()
            }
            _ => "the services have not recovered".to_owned(),
        }
    }

    /// Returns the request counts in the sliding window and the time that they cover. Excludes the
    /// newest bucket, which is still filling.
    fn window(&self) -> (TrafficCounts, Span) {
        let newest = (self.newest_bucket % BUCKETS as u64) as usize;
        let others = self.buckets.iter().enumerate().filter(|(k, _)| *k != newest);
        let sum = others.fold(TrafficCounts::default(), |sum, (_, bucket)| sum.plus(*bucket));
        (sum, Span(RECENT.0 / BUCKETS as u64 * (BUCKETS as u64 - 1)))
    }

    /// Compares recent load and goodput with those of the baseline period `before`. Returns `None`
    /// if that period has zero duration.
    fn assess(&self, before: &Period, truth: &GroundTruth) -> Option<Assessment> {
        let span = Some(before.span).filter(|span| *span > Span::ZERO)?;
        let (now, window) = self.window();
        let scaled =
            |count: u64| (u128::from(count) * u128::from(window.0) / u128::from(span.0)) as u64;
        let (called, answered) = (scaled(before.count.requests), scaled(before.count.responses));
        let load = now.requests * 100 <= called * LOAD_PERCENT_MAX;
        let tried = now.attempts * 100 >= now.requests * TRIES_PERCENT_MIN;
        // Stateless services are recognised by no node ever reporting a role, such as leader. If
        // they also report no impairment, only a request backlog can explain low goodput. Assume
        // one even if no queue is full.
        let is_stateless = truth.members().all(|(_, member)| member.took_role == EventId(0));
        let is_backlog = is_stateless && self.impaired.is_empty();
        let sustained = now.requests > 0 && (tried || !self.full_queues.is_empty() || is_backlog);
        // If the baseline had a burst, goodput can be far lower without any request failing.
        let most_fail = now.responses * 2 < now.requests;
        let none = most_fail && now.responses * COLLAPSE_FACTOR < answered;
        let recovered = now.responses * 2 >= answered;
        Some(Assessment { now, stuck: load && sustained && none, recovered })
    }
}

/// Returns whether an event changes the system from outside its handling of requests.
fn is_intervention(event: &EventKind) -> bool {
    match event {
        EventKind::Injected(_) | EventKind::Healed(_) | EventKind::Switched { .. } => true,
        EventKind::Noted(ProtocolEvent::Repairs) => true,
        EventKind::Noted(ProtocolEvent::Instance(event)) => {
            matches!(event, InstanceEvent::Action { .. } | InstanceEvent::Added { .. })
        }
        _ => false,
    }
}

struct Assessment {
    now: TrafficCounts,
    stuck: bool,
    recovered: bool,
}

impl Oracle for Metastable {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        self.needed_help |= self.recovery_baseline.is_some() && is_intervention(&record.what);
        if let (Some(who), EventKind::Noted(note)) = (record.who, &record.what) {
            return self.update_instances(who, note, record.at);
        }
        let EventKind::Client(note) = &record.what else {
            if matches!(
                record.what,
                EventKind::Injected(_)
                    | EventKind::Pulled { .. }
                    | EventKind::Healed(_)
                    | EventKind::Life(_)
            ) {
                self.update_conditions(record, truth);
            }
            return;
        };
        let turned = self.advance_window(record.at);
        self.count_traffic(record, note, truth);
        // After the triggering fault ends, allow time for pending requests to time out and for
        // queues to drain. Low goodput counts as a metastable failure only if it outlasts that
        // time.
        let aftermath = RECENT + self.deadline + self.backlog_drain_time;
        let over =
            record.at.since(self.since) >= aftermath && !self.starting.values().any(|it| *it);
        let known = self.baselines.get(&self.conditions).filter(|_| over).copied();
        self.stuck_since = self.stuck_since.filter(|_| over);
        let Some(before) = self.recovery_baseline.or(known).filter(|_| turned) else { return };
        let Some(Assessment { now, stuck, recovered }) = self.assess(&before, truth) else {
            return;
        };
        self.stuck_since = stuck.then(|| self.stuck_since.unwrap_or(record.at));
        let is_overdue =
            self.stuck_since.is_some_and(|since| RECENT + record.at.since(since) >= self.within);
        if self.recovery_baseline.is_some() && recovered {
            self.recovery_baseline = None;
            out.push(KIND.cleared(record, Subject::World));
        } else if self.recovery_baseline.is_none() && is_overdue {
            self.recovery_baseline = Some(before);
            let kept = self.describe_feedback(now);
            let only = if now.responses > 0 { "only " } else { "" };
            let text = format!(
                "the trigger is over and the load is back to normal, but {only}{} of {} requests \
                 succeeded, and {kept}",
                now.responses, now.requests
            );
            let evidence: Vec<EventId> = self.last_timeout.into_iter().chain([record.id]).collect();
            out.push(KIND.raised(record, Subject::World, &evidence, text));
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    fn stalled(&self, _now: Instant) -> bool {
        !self.has_retracted()
    }

    fn has_retracted(&self) -> bool {
        self.recovery_baseline.is_none() && !self.needed_help
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use crate::oracles::test_support::{run_with_bounds, signals, verdict};
    use crate::oracles::{Bounds, Signal, State};
    use crate::sim::Span;

    /// Appends requests to a test trace at ten per second. If `answered`, each succeeds at once.
    /// Otherwise each fails after three attempts.
    fn calls(script: &mut String, serials: std::ops::Range<u64>, answered: bool) {
        for k in serials {
            let at = k * 100;
            let _ = write!(script, "; {at} c1 calls {k} read 1");
            if answered {
                let _ = write!(script, "; {at} c1 returns {k} nothing");
            } else {
                let _ =
                    write!(script, "; {at} c1 tries {k}; {at} c1 tries {k}; {at} c1 gives-up {k}");
            }
        }
    }

    fn script_of(healed: u64, stuck_until: u64) -> String {
        let mut script = "0 n1 leads 1".to_owned();
        calls(&mut script, 1..20, true);
        script += "; 2000 F1 injected";
        calls(&mut script, 20..healed, false);
        let _ = write!(script, "; {} F1 healed", healed * 100);
        calls(&mut script, healed..stuck_until, false);
        calls(&mut script, stuck_until..150, true);
        script
    }

    #[test]
    fn goodput_collapse_that_outlasts_the_trigger_is_a_stall() {
        let lines = signals("metastable", 3, &script_of(40, 120));
        assert_eq!(lines.len(), 2, "{lines:?}");
        assert!(lines[0].starts_with("8.000s + the cluster: the trigger is over"), "{lines:?}");
        assert!(lines[0].contains("times on average"), "{lines:?}");
        assert!(lines[1].starts_with("13."), "it comes back: {lines:?}");
        assert_eq!(verdict("metastable", 3, &script_of(40, 150), 15_000), State::Stalled);
    }

    #[test]
    fn a_collapse_that_ends_counts_only_if_it_needed_help() {
        let alone = script_of(40, 120);
        assert_eq!(verdict("metastable", 3, &alone, 15_000), State::Held);
        let helped = alone.replacen("; 12000 ", "; 11950 F2 injected; 11960 F2 healed; 12000 ", 1);
        assert_eq!(verdict("metastable", 3, &helped, 15_000), State::Stalled);
    }

    #[test]
    fn aborts_are_not_goodput() {
        let mut script = script_of(40, 150).replacen("; ", "; 0 n1 begins c1#1 2; ", 1) + ";";
        for k in 20..150 {
            script = script.replace(&format!("gives-up {k};"), &format!("returns {k} refused;"));
        }
        assert_eq!(verdict("metastable", 3, &script, 15_000), State::Stalled);
    }

    #[test]
    fn a_looser_bound_tolerates_a_longer_collapse() {
        let is_raised = |millis: u64| {
            let bounds = Bounds { progress_within: Span::millis(millis), ..Bounds::default() };
            let (_, lines) = run_with_bounds(&bounds, 3, &script_of(40, 120));
            lines.iter().any(|signal| signal.property() == "metastable")
        };
        assert_eq!([50, 2_000, 5_000, 8_000].map(is_raised), [true, true, true, false]);
    }

    #[test]
    fn only_a_new_fault_excuses_the_collapse() {
        let script = script_of(40, 120);
        let (calm, stormy) = script.split_once("; 1000 ").expect("there is a call each tenth");
        let borne = format!("{calm}; 950 F2 injected; 950 n3 down; 1000 {stormy}");
        let lines = signals("metastable", 3, &borne);
        assert!(lines[0].contains("the trigger is over"), "{lines:?}");
        let (storm, after) = script.split_once("; 3000 ").expect("there is a call each tenth");
        let new = format!("{storm}; 2950 F2 injected; 2950 n3 down; 3000 {after}");
        assert_eq!(signals("metastable", 3, &new), Vec::<String>::new());
    }

    #[test]
    fn while_the_trigger_lasts_it_is_plain_overload() {
        assert_eq!(signals("metastable", 3, &script_of(140, 140)), Vec::<String>::new());
        assert_eq!(verdict("metastable", 3, &script_of(40, 70), 15_000), State::Held);
    }

    #[test]
    fn time_to_drain_queues_is_allowed_for() {
        let raised = |backlog: u64| {
            let bounds = Bounds { backlog: Span::secs(backlog), ..Bounds::default() };
            let (_, lines) = run_with_bounds(&bounds, 3, &script_of(40, 120));
            lines.iter().filter(|signal| signal.property() == "metastable").cloned().collect()
        };
        let soon: Vec<Signal> = raised(3);
        assert_eq!(soon.len(), 2, "{soon:?}");
        let none: Vec<Signal> = raised(5);
        assert!(none.is_empty(), "{none:?}");
    }
}
