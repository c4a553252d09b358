//! Credits the mechanisms that nodes report themselves, such as a checksum that rejects a message.
//!
//! To *credit* a mechanism is to record that it contained an effect of some faults.

use faultlab_lab::text::fault_descriptions;
use faultlab_protocols::mechanisms::title;
use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::{Address, EventKind, Instant, ProcessState, ProtocolEvent, Record, Role};

use super::ContainmentSearch;
use crate::causes::containment::fault_set::FaultSet;

impl ContainmentSearch<'_> {
    /// Handles a node's report that `mechanism` contained an error that came from `source`.
    pub(super) fn on_contained(
        &mut self,
        record: &Record,
        mechanism: &'static str,
        source: Address,
        faults: FaultSet,
    ) {
        let Some(node) = record.who else { return };
        if self.won_despite_denial(record, source) {
            return;
        }
        let faults = faults | self.hidden_causes(mechanism, node, source);
        // Ignore routine work: no fault led to it, and neither node has an error at the time.
        let has_error = self.has_error(node, record.at) || self.has_error(source, record.at);
        if faults.is_empty() && !has_error {
            return;
        }

        let text = match mechanism {
            "staged rollout" => {
                format!("the rollout stopped at {node}, which was unhealthy, and was rolled back")
            }
            "suspicion" => {
                format!("{node} suspected {source}, which refuted the suspicion in time")
            }
            "disk watchdog" => {
                format!("{node} shut itself down because its disk was not responding")
            }
            "catch-up" | "reconciliation" => {
                format!("{node} fetched the updates that it had missed from {source}")
            }
            _ if self.masks_crash(record, source) => {
                format!("{node}: {} masked the crash of {source}", title(mechanism))
            }
            _ => fault_descriptions::contained(node, mechanism, source, "stopped"),
        };
        self.credit(mechanism, record.id, faults, text);
    }

    fn has_error(&self, node: Address, at: Instant) -> bool {
        self.error_periods.get(&node).is_some_and(|period| period.start <= at && at <= period.end)
    }

    /// Returns whether `record` shows a vote being denied to a candidate that won the election
    /// anyway, in which case nothing was contained.
    fn won_despite_denial(&self, record: &Record, candidate: Address) -> bool {
        let Some(EventKind::Delivered { detail, .. }) = self.trigger_of(record) else {
            return false;
        };
        let Some(term) = MessageFacts::of(detail, None).candidacy else { return false };
        let Some(role_changes) = self.index.role_changes_and_suspicions.get(&candidate) else {
            return false;
        };
        let victory = EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch: term });
        role_changes
            .iter()
            .filter_map(|id| self.trace.record(*id))
            .any(|change| change.what == victory)
    }

    /// Returns whether the mechanism reported in `record` acted because `source` had crashed, and
    /// not because `source` had sent a bad message.
    fn masks_crash(&self, record: &Record, source: Address) -> bool {
        let handles_its_message = matches!(
            self.trigger_of(record),
            Some(EventKind::Delivered { from, .. }) if *from == source
        );
        if record.who == Some(source) || handles_its_message {
            return false;
        }
        matches!(self.index.stopped(self.trace, source, record.at), Some((ProcessState::Down, _)))
    }

    /// Returns the faults whose effects `mechanism` contained at `node`, when the trace does not
    /// link them to it. For example, catch-up repairs the updates that a node missed while it was
    /// down. Other such effects are messages lost in a partition and timestamps from a skewed
    /// clock.
    fn hidden_causes(&self, mechanism: &str, node: Address, source: Address) -> FaultSet {
        let faults = match mechanism {
            "catch-up" | "reconciliation" => self.missed_updates.get(&node),
            "death certificate" => self.missed_updates.get(&source),
            "version query" => self.skewed.get(&source),
            "sloppy quorum" => {
                let Some(dropped) = self.dropped_requests.get(&node) else {
                    return FaultSet::EMPTY;
                };
                let to_source = dropped.iter().filter(|request| request.recipient == source);
                return to_source.fold(FaultSet::EMPTY, |all, request| all | request.faults);
            }
            _ => None,
        };
        faults.copied().unwrap_or_default()
    }
}
