//! Describes a PBFT replica for the UI: a short status and a detailed report.
//!
//! A *slot* holds the messages for one sequence number. The *watermarks* bound the sequence numbers
//! that the replica accepts, and the last stable checkpoint is the lower one.
//! `state.active` is false during a view change.

use faultlab_sim::event_and_timer_text::format_value;
use faultlab_sim::{Address, LogRow, NodeStatus, Op, Report, Role};

use super::Pbft;
use super::message::{Phase, Request, request_op};
use super::state::{Slot, State, Watch};

impl Pbft {
    pub(super) fn node_status(&self, state: &State) -> NodeStatus {
        let primary = self.primary(state.view);
        let is_active_primary = state.active && primary == state.me;
        let last_seq = state.slots.get_max().map_or(0, |(seq, _)| *seq);
        NodeStatus {
            role: if is_active_primary { Role::Primary } else { Role::Backup },
            epoch: state.view,
            leader: state.active.then_some(Address::Node(primary)),
            length: last_seq.max(state.executed),
            decided: state.executed,
        }
    }

    /// Returns the detailed report: labelled lines about the state, the last `rows` log entries and
    /// the contents of the store.
    pub(super) fn node_report(&self, state: &State, rows: usize) -> Report {
        let primary = Address::Node(self.primary(state.view));
        let view = if state.active {
            format!("{}, primary {primary}", state.view)
        } else {
            format!("changing to {}, primary {primary}", state.view)
        };
        let mut lines = vec![
            ("view", view),
            ("executed", format!("up to {}", state.executed)),
            (
                "watermarks",
                format!("{} to {}", state.low_watermark(), state.low_watermark() + self.window()),
            ),
            ("checkpoint", state.low_watermark().to_string()),
            ("waiting for", self.describe_wait(state)),
            ("requests", describe_pending(state)),
        ];
        if !state.active {
            // Only the requests for this very view let its primary start it.
            let count = state.view_changes_for(state.view).count();
            lines.push(("view changes", format!("{count} of {} needed", self.quorum())));
        }
        if state.diverged {
            lines.push(("state", "differs from the quorum's".to_owned()));
        }
        if let Some((seq, slot)) = state.slots.range(state.executed + 1..).next() {
            lines.push(("next", self.describe_phases(state, *seq, slot)));
        }

        let skipped = state.slots.len().saturating_sub(rows);
        let last_slots = state.slots.iter().skip(skipped);
        let log = last_slots.map(|(seq, slot)| log_row(state, *seq, slot)).collect();
        Report {
            glance: self.node_status(state),
            rows: lines,
            log,
            store: state.store.values().collect(),
        }
    }

    /// Says what the view timer is waiting for.
    fn describe_wait(&self, state: &State) -> String {
        let timeout = self.view_timeout(state);
        match state.watch {
            Watch::Nothing if state.active => "nothing".to_owned(),
            Watch::Nothing => "other replicas to join the view change".to_owned(),
            Watch::Request(_) => format!("its oldest request; times out after {timeout}"),
            Watch::View(view) => format!("view {view} to start; times out after {timeout}"),
        }
    }

    /// Describes how far a sequence number has progressed through the pre-prepare, prepare and
    /// commit phases.
    ///
    /// For example: `7 pre-prepared, prepares: 2, commits: 0`.
    fn describe_phases(&self, state: &State, seq: u64, slot: &Slot) -> String {
        let view = state.view;
        let pre_prepare = match slot.order(self.primary(view), view) {
            Some(_) => "pre-prepared",
            None => "not pre-prepared",
        };
        let count = |phase| slot.phase(phase).filter(|(_, vote)| vote.value().view == view).count();
        let prepares = count(Phase::Prepare);
        let commits = count(Phase::Commit);
        format!("{seq} {pre_prepare}, prepares: {prepares}, commits: {commits}")
    }
}

/// Shows a slot's decided request. Until one is decided, shows the newest pre-prepare's request.
fn log_row(state: &State, seq: u64, slot: &Slot) -> LogRow {
    let row = |view, text| LogRow { slot: seq, epoch: view, text, decided: seq <= state.executed };
    if let Some(decision) = &slot.decided {
        return row(decision.view, describe_request(decision.request.as_ref()));
    }

    let pre_prepares = slot.phase(Phase::PrePrepare).map(|(_, signed)| signed.value());
    let Some(newest) = pre_prepares.max_by_key(|statement| statement.view) else {
        return row(state.view, "unknown".to_owned());
    };
    match slot.request(newest.digest) {
        Some(request) => row(newest.view, describe_request(request.as_ref())),
        None => row(newest.view, "unknown".to_owned()),
    }
}

/// Describes a request, or the null request for `None`.
fn describe_request(request: Option<&Request>) -> String {
    match request.map(request_op) {
        None => "null".to_owned(),
        Some(Op::Read { key }) => format!("read k{key}"),
        Some(Op::Write { key, value }) => format!("k{key} := {}", format_value(value)),
    }
}

fn describe_pending(state: &State) -> String {
    let unordered = state.waiting.values().filter(|waiting| !waiting.ordered).count();
    match (state.waiting.len(), unordered) {
        (0, _) => "none pending".to_owned(),
        (pending, 0) => format!("{pending} pending"),
        (pending, unordered) => format!("{pending} pending, {unordered} without a sequence number"),
    }
}
