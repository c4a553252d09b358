//! Chooses the trace records from which the backward search for a finding's causes starts.
//!
//! These are the finding's evidence, and the records that its evidence cannot cite because they
//! made something *not* happen: dropped messages, downtime and lost disk state.
//!
//! A *finding* is an oracle's report that a property is violated. Its *subject* is what it is
//! about: a request, a node, a pair of nodes, or the whole cluster (`World`). A root is *indirect*
//! if it only set the conditions, as a delay does.

use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_protocols::oracles::{Finding, Severity, Subject};
use faultlab_sim::{Address, EventId, EventKind, Instant, ProcessState, Record, Span};
use smallvec::SmallVec;

use super::causal_edges::{CausalGraph, Edge, Edges};
use super::index::{Index, first_cause};
use super::lasting_fault_effects::{evidence_nodes, skewed_timestamp_record, writes_lost_at_boot};

/// Maximum number of dropped messages per node from which the backward search starts. It starts
/// from such messages if a timeout raised the finding.
const DROPPED_ROOTS_MAX: usize = 16;
/// How far back to search for dropped messages if a finding's evidence gives no start time.
const LOOK_BACK: Span = Span::secs(1);

impl<'a> CausalGraph<'a> {
    /// Returns the edges from `finding` to the records at which the search starts.
    pub(super) fn search_roots(self, finding: &Finding) -> Edges {
        let mut roots = Edges::new();
        roots.push(Edge::direct(finding.event));
        roots.extend(finding.evidence.iter().copied().map(Edge::direct));
        self.add_subject_roots(finding, &mut roots);

        // Lost disk state can make a node contradict its earlier messages.
        for node in self.involved_nodes(finding) {
            if let Some(restart) = self.last_restart_with_lost_writes(node, finding.event) {
                roots.push(Edge::direct(restart));
            }
        }
        // A timestamp from a skewed clock can let an older write win.
        if let Some(timestamping) = skewed_timestamp_record(self.memory, self.index, finding) {
            roots.push(Edge::direct(timestamping));
        }
        roots
    }

    /// Adds the roots that depend on what the finding is about.
    fn add_subject_roots(self, finding: &Finding, roots: &mut Edges) {
        let raised_at = self.record(finding.event).and_then(|record| record.who);
        match finding.subject {
            // A client's earlier records cannot explain a violation that was detected at a node.
            Subject::Call(client, serial) if raised_at == Some(client) => {
                self.add_client_reports((client, serial), finding.event, roots);
            }
            // The finding was raised elsewhere, so look for what the node failed to receive or
            // send.
            Subject::Node(node) if raised_at != Some(node) => {
                self.add_missed_messages(node, finding, roots);
            }
            // Do the same for every node that has lost a message or stopped.
            Subject::World => {
                let with_drops = self.index.dropped_messages.keys();
                let with_downtime = self.index.process_state_changes.keys();
                for node in with_drops.chain(with_downtime) {
                    self.add_missed_messages(*node, finding, roots);
                }
            }
            // The observer may have suspected the target because a message was still on its way.
            Subject::Pair(observer, target) => {
                if let Some(delivery) = self.late_message_in_flight(target, observer, finding.event)
                {
                    // The first cause is the send, and the others delayed the message.
                    let delays = delivery.because.iter().skip(1);
                    roots.extend(delays.map(|cause| Edge::indirect(cause.id())));
                }
            }
            _ => {}
        }
    }

    /// Adds what a client reported about `request` before record `end`.
    fn add_client_reports(self, request: Request, end: EventId, roots: &mut Edges) {
        let Some(reports) = self.index.request_records.get(&request) else { return };
        roots.extend(reports.iter().copied().filter(|id| *id < end).map(Edge::direct));
    }

    /// Adds the dropped messages to or from `node`, and its recent downtime. Used when a timeout
    /// raised the finding.
    fn add_missed_messages(self, node: Address, finding: &Finding, roots: &mut Edges) {
        let since = match finding.evidence.first().and_then(|id| self.record(*id)) {
            Some(first_evidence) => first_evidence.at,
            None => Instant(finding.at.0.saturating_sub(LOOK_BACK.0)),
        };
        let drops =
            Index::recent(&self.index.dropped_messages, node, self.memory, (since, finding.event));
        roots.extend(drops.take(DROPPED_ROOTS_MAX).map(Edge::direct));
        if let Some(downtime) = self.recent_downtime(node, since, finding.event) {
            roots.push(Edge::direct(downtime));
        }
    }

    /// If `node` was paused or down at some time between `since` and record `end`, and for longer
    /// than the normal message latency, returns its latest change of process state.
    fn recent_downtime(self, node: Address, since: Instant, end: EventId) -> Option<EventId> {
        let table = &self.index.process_state_changes;
        let ids = Index::recent(table, node, self.memory, (Instant::ZERO, end));
        let mut changes = ids.filter_map(|id| self.record(id));
        let latest = changes.next()?;
        let downtime = match latest.what {
            // The node was already running again when the period began.
            EventKind::StateChanged(ProcessState::Up) if latest.at < since => return None,
            // The node is running again, but may still lack the messages that it missed.
            EventKind::StateChanged(ProcessState::Up) => latest.at.since(changes.next()?.at),
            // The node is still paused or down.
            _ => self.record(end).map_or(Instant::ZERO, |record| record.at).since(latest.at),
        };
        self.exceeds_normal_latency(downtime).then_some(latest.id)
    }

    /// If a late message from `sender` to `recipient` was still in flight at record `end`, returns
    /// its delivery.
    fn late_message_in_flight(
        self,
        sender: Address,
        recipient: Address,
        end: EventId,
    ) -> Option<&'a Record> {
        let later_deliveries = self.index.late.get(&recipient)?.iter().filter(|id| **id > end);
        later_deliveries.filter_map(|id| self.record(*id)).find(|delivery| {
            matches!(delivery.what, EventKind::Delivered { from, .. } if from == sender)
                && first_cause(delivery).is_some_and(|send| send < end)
        })
    }

    /// Lists the nodes of the finding's subject. For a broken invariant or a failure that clients
    /// see, also lists the nodes of its evidence.
    fn involved_nodes(self, finding: &Finding) -> SmallVec<Address, 4> {
        let mut nodes = SmallVec::new();
        match finding.subject {
            Subject::Node(node) => nodes.push(node),
            Subject::Pair(one, other) => nodes.extend([one, other]),
            _ => {}
        }
        if matches!(finding.grade, Severity::Breach | Severity::Failure) {
            nodes.extend(evidence_nodes(self.memory, finding));
        }
        nodes
    }

    fn last_restart_with_lost_writes(self, node: Address, end: EventId) -> Option<EventId> {
        let ids = Index::recent(&self.index.restarts, node, self.memory, (Instant::ZERO, end));
        let mut restarts = ids.filter_map(|id| self.record(id));
        let restart = restarts.find(|boot| writes_lost_at_boot(self.memory, boot).is_some())?;
        Some(restart.id)
    }
}
