//! Metastable failure: goodput does not recover after the trigger has ended and the load is back to
//! normal.
//!
//! No component needs to be faulty, and unlike ordinary overload it does not end with its cause. A
//! feedback loop sustains it: retries alone exceed the cluster's capacity, or a queue is full of
//! abandoned requests (Bronson et al., Metastable failures in distributed systems, 2021; Huang et
//! al., OSDI 2022).
//!
//! *Goodput* is the rate of successful responses, and the *trigger* is the fault that started the
//! overload. The oracle compares recent goodput with an earlier period (see `baselines`), and
//! raises a finding if it has collapsed. A collapse that ends by itself was only a slow recovery,
//! so its finding is retracted and the run does not count as stalled.

mod baselines;
mod instances;
mod traffic;

use std::collections::BTreeMap;

use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, InstanceEvent, Instant, ProcessState, ProtocolEvent,
    Record, Span,
};

use self::baselines::Baselines;
use self::instances::Instances;
use self::traffic::{ATTEMPTS_PERCENT_MIN, Baseline, SlidingWindow, Traffic};
use super::RECENT;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{Bounds, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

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

/// If several status headlines of one group apply at once, the one with the lowest rank is shown.
const HEADLINE_RANK: u8 = 80;

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "recovery from overload",
    violation: "metastable failure",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(
        HEADLINE_RANK,
        "METASTABLE",
        "The trigger has ended, but the system has not recovered.",
    ),
};

/// Goodput counts as collapsed if it has dropped by more than this factor.
const COLLAPSE_FACTOR: u64 = 10;
/// Highest request rate that counts as normal load, as a percentage of the rate before the trigger.
const LOAD_PERCENT_MAX: u64 = 150;
/// From this many attempts per 100 requests, a finding blames retries even if a queue is full.
const DOMINANT_ATTEMPTS_PERCENT: u64 = 200;

/// Detects a goodput collapse by comparing recent requests with a baseline.
#[derive(Clone, Debug)]
struct Metastable {
    bound: Span,
    /// How long low goodput is expected after a trigger, while pending requests time out and queues
    /// drain. It counts as a metastable failure only if it lasts longer.
    grace_period: Span,
    /// When the faults or stopped nodes last changed, or an instance last finished a normal start.
    grace_since: Instant,

    baselines: Baselines,
    instances: Instances,
    window: SlidingWindow,

    /// The time since which every sliding window has shown a collapse.
    collapsed_since: Option<Instant>,
    /// The baseline to which goodput must return. `None` unless a finding is active.
    recovery_baseline: Option<Baseline>,
    /// Whether an intervention, such as healing a fault or changing a setting, occurred while a
    /// finding was active. If so, the system cannot be said to have recovered by itself.
    had_intervention: bool,

    /// The trace record of the most recent request that timed out, cited as evidence.
    last_timeout: Option<EventId>,
    /// The open requests that have been retried, by client and serial number.
    retried: BTreeMap<(Address, u32), Attempts>,
}

/// The attempts of an open request that has been retried. A request to a service graph can make
/// several calls, each with its own limit, so only those of its latest retried call count.
#[derive(Clone, Copy, Debug)]
struct Attempts {
    count: u64,
    /// The number of the latest retry. Numbers run through all calls of the request.
    latest: u16,
}

impl Oracle for Metastable {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        if self.has_active_finding() && is_intervention(&record.what) {
            self.had_intervention = true;
        }
        match &record.what {
            EventKind::Client(report) => self.on_client_report(record, report, truth, out),
            EventKind::Noted(event) if let Some(node) = record.who => {
                let has_finished_start = self.instances.observe(node, event);
                if has_finished_start {
                    self.grace_since = record.at;
                }
            }
            // A fault starts, applies a step (`PrimitiveApplied`) or ends, or a process changes
            // state (`StateChanged`).
            EventKind::Injected(_)
            | EventKind::PrimitiveApplied { .. }
            | EventKind::Healed(_)
            | EventKind::StateChanged(_) => self.update_conditions(record, truth),
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    /// Returns whether a collapse is going on, or one ended only after an intervention.
    fn stalled(&self, _now: Instant) -> bool {
        !self.has_retracted()
    }

    fn has_retracted(&self) -> bool {
        !self.has_active_finding() && !self.had_intervention
    }
}

impl Metastable {
    fn new(bounds: &Bounds) -> Metastable {
        Metastable {
            bound: bounds.progress_within,
            // The time for the window to move past the trigger, for pending requests to time out,
            // and for a full queue to drain.
            grace_period: RECENT + bounds.deadline + bounds.backlog,
            grace_since: Instant::ZERO,
            baselines: Baselines::default(),
            instances: Instances::default(),
            window: SlidingWindow::default(),
            collapsed_since: None,
            recovery_baseline: None,
            had_intervention: false,
            last_timeout: None,
            retried: BTreeMap::new(),
        }
    }

    /// Returns whether a collapse has been reported, and goodput has not recovered since.
    const fn has_active_finding(&self) -> bool {
        self.recovery_baseline.is_some()
    }

    /// Counts a client's report, and checks goodput whenever the window has moved.
    fn on_client_report(
        &mut self,
        record: &Record,
        report: &ClientReport,
        truth: &GroundTruth,
        out: &mut Vec<Signal>,
    ) {
        let has_window_moved = self.window.advance(record.at);
        self.count_traffic(record, report, truth);

        if self.is_in_grace_period(record.at) {
            self.collapsed_since = None;
        }
        if has_window_moved && let Some(baseline) = self.baseline(record.at) {
            self.check_goodput(record, baseline, truth, out);
        }
    }

    /// Adds a client's report to the current period and to the window's newest bucket. Also counts
    /// the attempts of each request, which `describe_feedback` averages.
    fn count_traffic(&mut self, record: &Record, report: &ClientReport, truth: &GroundTruth) {
        self.baselines.count(report, truth, record.at);
        let bucket = self.window.newest_mut();
        bucket.count(report, truth);

        match report {
            ClientReport::Retried { call, .. } => {
                let request = (call.client, call.serial);
                let earlier_count = match self.retried.get(&request) {
                    // A retry that directly follows the previous one belongs to the same call. Any
                    // other is the first retry of a call, which has had one attempt before it.
                    Some(earlier) if call.attempt.abs_diff(earlier.latest) <= 1 => earlier.count,
                    _ => 1,
                };
                let attempts = Attempts { count: earlier_count + 1, latest: call.attempt };
                self.retried.insert(request, attempts);
            }
            ClientReport::Returned { call, .. } | ClientReport::Abandoned { call, .. } => {
                let attempts = self.retried.remove(&(call.client, call.serial));
                bucket.ended += 1;
                bucket.attempts_of_ended += attempts.map_or(1, |attempts| attempts.count);
            }
            _ => {}
        }
        if let ClientReport::Abandoned { .. } = report {
            self.last_timeout = Some(record.id);
        }
    }

    fn is_in_grace_period(&self, now: Instant) -> bool {
        now.since(self.grace_since) < self.grace_period || self.instances.is_any_starting_normally()
    }

    /// Returns the baseline with which to compare goodput now. While a finding is active, that is
    /// the one from before the collapse. There is none during the grace period, or if no earlier
    /// period had the current faults and stopped nodes.
    fn baseline(&self, now: Instant) -> Option<Baseline> {
        if self.has_active_finding() {
            return self.recovery_baseline;
        }
        if self.is_in_grace_period(now) {
            return None;
        }
        self.baselines.current()
    }

    /// Raises a finding if goodput has been collapsed for the bound, and clears it once goodput is
    /// back to half of the baseline's.
    fn check_goodput(
        &mut self,
        record: &Record,
        baseline: Baseline,
        truth: &GroundTruth,
        out: &mut Vec<Signal>,
    ) {
        if baseline.duration == Span::ZERO {
            return;
        }
        let recent = self.window.total();
        if self.is_collapsed(recent, baseline, truth) {
            self.collapsed_since.get_or_insert(record.at);
        } else {
            self.collapsed_since = None;
        }

        if self.has_active_finding() {
            let has_recovered = recent.responses * 2 >= baseline.responses_per_window();
            if has_recovered {
                self.recovery_baseline = None;
                out.push(KIND.cleared(record, Subject::World));
            }
        } else if let Some(since) = self.collapsed_since
            // The window that first showed the collapse already covered `RECENT`.
            && RECENT + record.at.since(since) >= self.bound
        {
            self.recovery_baseline = Some(baseline);
            let mut evidence = vec![record.id];
            if let Some(timeout) = self.last_timeout {
                evidence.push(timeout);
            }
            out.push(KIND.raised(record, Subject::World, &evidence, self.describe(recent)));
        }
    }

    /// Returns whether goodput is far below the baseline's under normal load, and a feedback loop
    /// keeps it there.
    fn is_collapsed(&self, recent: Traffic, baseline: Baseline, truth: &GroundTruth) -> bool {
        let is_load_normal = recent.requests > 0
            && recent.requests * 100 <= baseline.requests_per_window() * LOAD_PERCENT_MAX;
        let is_goodput_low = recent.responses * COLLAPSE_FACTOR < baseline.responses_per_window();
        // Also require that most requests fail. A baseline that included a burst has such high
        // goodput that healthy traffic would look like a collapse.
        let are_most_failing = recent.responses * 2 < recent.requests;

        let has_feedback = recent.has_many_retries() || self.has_backlog(truth);
        is_load_normal && is_goodput_low && are_most_failing && has_feedback
    }

    /// Returns whether a backlog of requests may be keeping goodput low.
    fn has_backlog(&self, truth: &GroundTruth) -> bool {
        if self.instances.first_full_queue().is_some() {
            return true;
        }
        // Stateless services never report a role, such as leader. If they report no impairment
        // either, only a backlog can explain low goodput, so assume one although no queue is full.
        let has_roles = truth.members().any(|(_, member)| member.has_reported_role());
        !has_roles && !self.instances.is_any_impaired()
    }

    fn describe(&self, recent: Traffic) -> String {
        let Traffic { responses, requests, .. } = recent;
        let only = if responses > 0 { "only " } else { "" };
        let feedback = self.describe_feedback(recent);
        format!(
            "the trigger is over and the load is back to normal, but {only}{responses} of \
             {requests} requests succeeded, and {feedback}"
        )
    }

    /// Says what keeps the collapse going: a full queue, or retries.
    ///
    /// The average number of attempts covers only the requests that ended in the window. Dividing
    /// all its attempts by its new requests would include the retries of older requests, and could
    /// give more attempts than a request is allowed.
    fn describe_feedback(&self, recent: Traffic) -> String {
        let attempts_percent = recent.attempts_of_ended * 100 / recent.ended.max(1);
        if let Some(node) = self.instances.first_full_queue()
            && attempts_percent < DOMINANT_ATTEMPTS_PERCENT
        {
            format!("{node}'s queue is full")
        } else if attempts_percent >= ATTEMPTS_PERCENT_MIN {
            let average = recent.attempts_of_ended as f64 / recent.ended as f64;
            format!("the requests that ended were attempted {average:.1} times on average")
        } else if recent.has_many_retries() {
            "clients keep retrying".to_owned()
        } else {
            "the services have not recovered".to_owned()
        }
    }

    /// Restarts the grace period if `record` changes the active faults or the stopped nodes.
    fn update_conditions(&mut self, record: &Record, truth: &GroundTruth) {
        // A crash empties the node's queue.
        if let EventKind::StateChanged(ProcessState::Down) = record.what
            && let Some(node) = record.who
        {
            self.instances.clear_full_queue(node);
        }

        let has_changed = self.baselines.update_conditions(record, truth);
        if has_changed {
            self.grace_since = record.at;
        }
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

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use faultlab_sim::Span;

    use crate::oracles::test_support::{run_with_bounds, signals, verdict};
    use crate::oracles::{Bounds, Signal, State};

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
