//! Consensus progress: while requests are pending, a client receives a response within a time
//! bound.
//!
//! A commit is not enough, because its client may have given up. Reads and writes are judged
//! separately, since a cluster may serve one kind without the other.
//!
//! A request that times out, is rejected or is aborted is not progress, so the wait continues with
//! the next request of its kind. It starts again from zero only if none arrives within `RECENT`.
//!
//! The oracle answers two separate questions:
//!
//! - Is the cluster stalled now? `observe` raises a finding when a wait exceeds the bound, and
//!   clears it when requests succeed again. A stall during a fault is reported, but tolerated.
//! - Has the cluster failed to recover? It has if it still fails to serve a request after it has
//!   had time to recover. The run's verdict then stays `Stalled`. Only an open or failed request
//!   shows this: a period without requests proves nothing.

mod pending_requests;

use faultlab_sim::{Address, ClientReport, EventKind, Instant, Op, Record, Span};
use faultlab_support::english;

use self::pending_requests::PendingRequests;
use super::{TimedEvent, is_recovery, list_nodes};
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::format_rounded;
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Operation, Oracle, Severity, Signal, Subject, Subscriptions,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "progress",
    grade: Severity::Stall,
    says: "Once faults stop, pending requests make progress within the bound \
           (Dwork, Lynch and Stockmeyer 1988).",
    hears: Subscriptions::CALLS
        .and(Subscriptions::DECISIONS)
        .and(Subscriptions::ROLES)
        .and(Subscriptions::LIVES)
        .and(Subscriptions::REST),
    make: |bounds, _| Box::new(ConsensusProgress::new(bounds)),
};

/// If several status headlines of one group apply at once, the one with the lowest rank is shown.
const HEADLINE_RANK: u8 = 130;

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "progress",
    violation: "no progress",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(HEADLINE_RANK, "STALLED", "Writes are making no progress."),
};

/// Tracks pending requests and whether they have waited too long.
#[derive(Clone, Debug)]
struct ConsensusProgress {
    bound: Span,
    writes: PendingRequests,
    reads: PendingRequests,
    /// Whether a stall has been reported and not yet cleared.
    is_stalled: bool,
    /// Whether requests were still stalled after the cluster had had time to recover from its last
    /// fault. If so, the verdict stays `Stalled`.
    missed_recovery: bool,
    /// When a fault last ended. Reset once there is evidence that this did not help, as described
    /// at `update_healed_at`.
    healed_at: Option<Instant>,
}

impl Oracle for ConsensusProgress {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let now = record.at;
        // Compute this before applying `record`. A late success would otherwise reset the wait, and
        // hide that the requests were overdue until now.
        let has_outlasted_faults =
            truth.has_had_time_to_recover(now, self.bound) && self.is_failing_to_serve(now, truth);

        self.update_healed_at(record, truth);
        let is_success = self.update_pending(record, truth);

        if self.is_stalled {
            self.missed_recovery |= has_outlasted_faults;
            // A successful read does not end a stall of writes, nor the other way round.
            if is_success && !self.is_wait_overdue(now) {
                self.is_stalled = false;
                out.push(KIND.cleared(record, Subject::World));
            }
        } else if let Some(start) = self.stall_start(now) {
            self.is_stalled = true;
            self.missed_recovery |= has_outlasted_faults;
            let stall = self.describe_stall(start);
            let text = match describe_cluster_state(now, truth) {
                Some(state) => format!("{stall}, {state}"),
                None => stall,
            };
            out.push(KIND.raised(record, Subject::World, &[start.event], text));
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    /// Returns a stall that has arisen since the last record, only because time has passed.
    fn overdue_finding(&self, _truth: &GroundTruth, now: Instant) -> Option<Finding> {
        let start = self.stall_start(now)?;
        let text = self.describe_stall(start);
        Some(KIND.finding(now, start.event, Subject::World, &[start.event], text))
    }

    /// Once the cluster has failed to recover, a more recent fault no longer excuses a stall.
    fn stalled_during_recovery(&self, _: Instant) -> bool {
        self.missed_recovery
    }

    fn stalled(&self, now: Instant) -> bool {
        if self.missed_recovery || self.has_overdue_open_requests(now) {
            return true;
        }
        // Requests may have timed out during a fault that has since healed. Their failure says
        // nothing about whether the cluster can serve requests now.
        if self.may_have_recovered() {
            return false;
        }
        self.is_stalled || self.stall_start(now).is_some()
    }
}

impl ConsensusProgress {
    fn new(bounds: &Bounds) -> ConsensusProgress {
        ConsensusProgress {
            bound: bounds.progress_within,
            writes: PendingRequests::default(),
            reads: PendingRequests::default(),
            is_stalled: false,
            missed_recovery: false,
            healed_at: None,
        }
    }

    /// Returns whether a request shows that the cluster is not serving: requests have been open for
    /// the whole bound, or one has just failed and none of its kind has succeeded within the bound.
    fn is_failing_to_serve(&self, now: Instant, truth: &GroundTruth) -> bool {
        if self.has_overdue_open_requests(now) {
            return true;
        }
        let Some(failed) = just_failed(truth) else { return false };
        let pending = match failed.op {
            Op::Read { .. } => &self.reads,
            Op::Write { .. } => &self.writes,
        };
        !pending.has_succeeded_within(now, self.bound)
    }

    /// Returns whether a fault has ended, and nothing since then shows that the stall continues.
    const fn may_have_recovered(&self) -> bool {
        self.healed_at.is_some()
    }

    /// Sets `healed_at` when a fault ends, and unsets it once the recovery is in doubt: too many
    /// nodes are unavailable, or a request that began after the recovery has failed.
    fn update_healed_at(&mut self, record: &Record, truth: &GroundTruth) {
        if is_recovery(record) {
            self.healed_at = Some(record.at);
        }
        let Some(healed_at) = self.healed_at else { return };
        let has_failed_since =
            just_failed(truth).is_some_and(|request| request.called_at >= healed_at);
        if !truth.is_settled() || has_failed_since {
            self.healed_at = None;
        }
    }

    /// Updates the pending requests from `record`. Returns whether it is a successful response.
    fn update_pending(&mut self, record: &Record, truth: &GroundTruth) -> bool {
        let EventKind::Client(report) = &record.what else { return false };
        match *report {
            ClientReport::Called { op, .. } => self.pending_for(op).record_request(record),
            ClientReport::Abandoned { op, .. } => self.pending_for(op).record_failure(record.at),
            ClientReport::Returned { op, outcome, .. } if truth.is_rejection(outcome) => {
                let pending = self.pending_for(op);
                pending.record_failure(record.at);
                pending.has_rejection = true;
            }
            ClientReport::Returned { op, .. } => {
                self.pending_for(op).record_success(record);
                return true;
            }
            _ => {}
        }
        false
    }

    fn pending_for(&mut self, op: Op) -> &mut PendingRequests {
        match op {
            Op::Read { .. } => &mut self.reads,
            Op::Write { .. } => &mut self.writes,
        }
    }

    /// Returns the start of the longest stall, of either reads or writes.
    fn stall_start(&self, now: Instant) -> Option<TimedEvent> {
        let writes = self.writes.stall_start(now, self.bound);
        let reads = self.reads.stall_start(now, self.bound);
        match (writes, reads) {
            (Some(writes), Some(reads)) => Some(writes.min(reads)),
            _ => writes.or(reads),
        }
    }

    fn is_wait_overdue(&self, now: Instant) -> bool {
        self.writes.is_wait_overdue(now, self.bound) || self.reads.is_wait_overdue(now, self.bound)
    }

    /// Returns whether requests of one kind have been open for the whole bound without a success.
    fn has_overdue_open_requests(&self, now: Instant) -> bool {
        self.writes.has_been_open_for(now, self.bound)
            || self.reads.has_been_open_for(now, self.bound)
    }

    fn describe_stall(&self, start: TimedEvent) -> String {
        let since = start.at;
        let is_about_writes = self.writes.wait_start.is_some_and(|wait| wait.at == since);
        let (pending, kind) =
            if is_about_writes { (&self.writes, "writes") } else { (&self.reads, "reads") };
        let state = if pending.has_rejection { "rejected" } else { "pending" };
        format!("{kind} are {state}, and none has succeeded since {since}")
    }
}

/// Returns the request that the last record completed, if it timed out or was rejected. A request
/// that timed out has no response.
fn just_failed(truth: &GroundTruth) -> Option<&Operation> {
    let request = truth.history().just_completed()?;
    let has_failed = request.response.is_none_or(|(_, outcome)| truth.is_rejection(outcome));
    has_failed.then_some(request)
}

/// Returns a clause that describes the cluster's state during a stall, such as "with 2 of 3 nodes
/// not running (n2, n3)". Returns `None` if a fault is active but all nodes are running. Saying
/// that they run could mislead, because they may be in a crash loop.
fn describe_cluster_state(now: Instant, truth: &GroundTruth) -> Option<String> {
    if let Some(since) = truth.stable_since() {
        let span = format_rounded(now.since(since));
        return Some(format!("although there has been no fault for {span}"));
    }
    let stopped: Vec<Address> = truth.stopped_nodes().collect();
    if stopped.is_empty() {
        return None;
    }
    let nodes = english::count(truth.nodes(), "node");
    Some(format!("with {} of {nodes} not running ({})", stopped.len(), list_nodes(&stopped)))
}

#[cfg(test)]
mod tests {
    use faultlab_sim::Span;

    use crate::oracles::test_support::{run_with_bounds, signals, verdict};
    use crate::oracles::{Bounds, State};

    #[test]
    fn a_call_that_waits_for_the_bound_without_a_decision_is_a_stall() {
        let script = "0 F1 injected; 0 n2 down; 0 n3 down; 100 c1 calls 1 write 2 9; \
                     1000 n1 stands 2; 2099 n1 stands 3; 2100 n1 stands 4; 2200 n1 stands 5; \
                     3000 n1 decides 1 5 c1#1; 3001 c1 returns 1 ok";
        assert_eq!(
            signals("progress", 3, script),
            [
                "2.100s + the cluster: writes are pending, and none has succeeded since 0.100s, \
                 with 2 of 3 nodes not running (n2, n3)",
                "3.001s - the cluster",
            ]
        );
        assert_eq!(verdict("progress", 3, script, 4_000), State::Held);
    }

    #[test]
    fn commits_for_clients_that_have_given_up_are_not_progress() {
        let rounds = (1..=12).map(|k| {
            let (called, gave_up) = (k * 500, k * 500 + 400);
            format!(
                "{called} c1 calls {k} write 2 {k}; {gave_up} c1 gives-up {k}; \
                 {gave_up} n1 decides {k} 1 c1#{k};"
            )
        });
        let script = rounds.collect::<Vec<_>>().concat();
        assert_eq!(verdict("progress", 3, &script, 6_400), State::Stalled);
    }

    #[test]
    fn a_stall_without_faults_is_a_violation() {
        let script = "0 n1 leads 1; 100 c1 calls 1 write 2 9; 2100 n1 leads 2; \
                     2101 n1 decides 1 2 c1#1; 2102 c1 returns 1 ok";
        assert_eq!(
            signals("progress", 3, script),
            [
                "2.100s + the cluster: writes are pending, and none has succeeded since 0.100s, \
                 although there has been no fault for 2.1 s",
                "2.102s - the cluster",
            ]
        );
        assert_eq!(verdict("progress", 3, script, 4_000), State::Stalled);
    }

    #[test]
    fn a_stall_that_outlasts_its_fault_by_the_bound_is_a_violation() {
        let healed = |decided: u64| {
            format!(
                "0 F1 injected; 100 c1 calls 1 write 2 9; 2500 n1 leads 1; 3000 F1 healed; \
                 {decided} n1 decides 1 1 c1#1; {decided} c1 returns 1 ok"
            )
        };
        assert_eq!(verdict("progress", 3, &healed(5_000), 9_000), State::Held);
        assert_eq!(verdict("progress", 3, &healed(5_001), 9_000), State::Stalled);
    }

    /// A write stalls during a fault, and times out 700 ms after the fault has healed.
    const OUTAGE: &str = "0 F1 injected; 100 c1 calls 1 write 2 9; 2500 n1 stands 1; \
                          3000 F1 healed; 3700 c1 gives-up 1";

    fn after_outage(rest: &str, end: u64) -> State {
        verdict("progress", 3, &format!("{OUTAGE}; {rest}"), end)
    }

    #[test]
    fn a_pause_between_writes_is_no_missed_recovery() {
        let reads = "4000 c2 calls 1 read 2; 4010 c2 returns 1 nothing; \
                     5100 c2 calls 2 read 2; 5110 c2 returns 2 nothing";
        assert_eq!(after_outage(reads, 5_200), State::Held);
        assert_eq!(after_outage(reads, 9_000), State::Held);
        assert_eq!(after_outage("4000 n1 leads 1", 9_000), State::Held);
    }

    #[test]
    fn the_first_write_after_an_outage_may_come_late() {
        for at in [4_995, 5_300, 8_000] {
            let write = format!("{at} c1 calls 2 write 2 10; {} c1 returns 2 ok", at + 10);
            assert_eq!(after_outage(&write, 9_000), State::Held, "{at}");
        }
    }

    #[test]
    fn a_write_that_fails_after_the_bound_is_a_missed_recovery() {
        let later = "9000 c1 calls 3 write 2 11; 9010 c1 returns 3 ok";
        let failing = |at: u64| format!("{at} c1 calls 2 write 2 10; {} c1 gives-up 2", at + 400);
        assert_eq!(after_outage(&format!("{}; {later}", failing(3_800)), 9_500), State::Held);
        assert_eq!(after_outage(&format!("{}; {later}", failing(4_800)), 9_500), State::Stalled);
        assert_eq!(after_outage(&format!("{}; {later}", failing(8_000)), 9_500), State::Stalled);
    }

    #[test]
    fn a_stall_lasts_if_the_only_write_after_the_outage_does_not_succeed() {
        let write = "3800 c1 calls 2 write 2 10";
        assert_eq!(after_outage(write, 9_000), State::Stalled);
        assert_eq!(after_outage(&format!("{write}; 4200 c1 gives-up 2"), 9_000), State::Stalled);
    }

    #[test]
    fn at_the_end_of_a_run_the_open_calls_count() {
        let script = "0 n1 down; 100 c1 calls 1 write 2 9";
        assert_eq!(verdict("progress", 3, script, 2_099), State::Held);
        assert_eq!(verdict("progress", 3, script, 2_100), State::Stalled);
    }

    #[test]
    fn a_client_that_gives_up_and_calls_again_still_waits() {
        let script = "0 n1 down; 100 c1 calls 1 write 2 9; 1600 c1 gives-up 1; \
                     1700 c1 calls 2 write 2 10; 2100 n2 stands 1";
        assert_eq!(signals("progress", 3, script).len(), 1);
        let quiet = "0 n1 down; 100 c1 calls 1 write 2 9; 1600 c1 gives-up 1; \
                     3600 c1 calls 2 write 2 10; 3700 n2 stands 1";
        assert_eq!(signals("progress", 3, quiet), Vec::<String>::new());
    }

    /// Builds a trace in which a write is refused and a read succeeds every 500 ms, for 4 s.
    fn refused_writes(start: &str) -> String {
        let rounds = (1..=8).map(|k| {
            let at = k * 500;
            format!(
                "; {at} c1 calls {k} write 2 {k}; {at} c1 returns {k} refused; \
                 {at} c2 calls {k} read 2; {at} c2 returns {k} nothing"
            )
        });
        start.to_owned() + &rounds.collect::<Vec<_>>().concat()
    }

    #[test]
    fn aborted_writes_are_one_stall_even_if_reads_succeed() {
        let script = refused_writes(
            "0 F1 injected; 0 c3 calls 1 write 2 9; 0 n1 begins c3#1 2; 0 c3 returns 1 ok",
        );
        assert_eq!(
            signals(
                "progress",
                3,
                &format!("{script}; 4200 c3 calls 2 write 2 10; 4300 c3 returns 2 ok")
            ),
            [
                "2.500s + the cluster: writes are rejected, and none has succeeded since 0.500s",
                "4.300s - the cluster",
            ]
        );
        assert_eq!(verdict("progress", 3, &script, 4_100), State::Stalled);
    }

    #[test]
    fn a_write_once_register_may_refuse_writes_once_it_has_a_value() {
        let state = |start| verdict("progress", 3, &refused_writes(start), 4_100);
        assert_eq!(state("0 n1 decides 1 1 c3#1"), State::Held);
        assert_eq!(state("0 n1 leads 1"), State::Stalled);
    }

    #[test]
    fn a_looser_bound_does_not_join_rare_failures_into_a_stall() {
        let rounds =
            (1..=5).map(|k| format!("{0} c1 calls {k} read 1; {0} c1 gives-up {k};", k * 3_000));
        let bounds = Bounds { progress_within: Span::secs(4), ..Bounds::default() };
        let (_, signals) = run_with_bounds(&bounds, 3, &rounds.collect::<Vec<_>>().concat());
        let judged = ["progress", "service completeness"];
        assert_eq!(signals.iter().find(|it| judged.contains(&it.property())), None);
    }

    #[test]
    fn reads_that_are_answered_are_no_progress_for_writes() {
        let reads = "0 c1 calls 1 read 2; 900 c2 calls 1 read 2; 1000 c1 returns 1 nothing; \
                     1100 c1 calls 2 read 2; 2000 c2 returns 1 nothing; 2500 c1 returns 2 nothing";
        assert_eq!(signals("progress", 3, reads), Vec::<String>::new());
        let writes = format!("0 c3 calls 1 write 2 9; {reads}");
        assert_eq!(signals("progress", 3, &writes).len(), 1);
    }
}
