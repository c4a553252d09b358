//! Finds the lost, late or altered message that explains why a node has timed out.
//!
//! For example, n2 stands for election because the leader's last heartbeat to it was dropped.

use faultlab_lab::trace_queries::topics;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::message_facts::Purpose;
use faultlab_sim::{EventId, Record, Span};

use super::affected::{AffectedMessage, affected_messages};
use crate::narration::walkthrough::fact::Harm;
use crate::narration::walkthrough::trace::Trace;
use crate::narration::walkthrough::{Fact, KeyEvent};

/// The wait of a node that has timed out.
struct ExpiredWait<'a> {
    trace: &'a Trace<'a>,
    timeout: &'a KeyEvent,
    /// The record in which the timer fires.
    expiry: &'a Record,
    /// The record in which the timer was set.
    timer_start: EventId,
    /// The last delivery from a faulty node, or the start of the timer if that is earlier.
    silence_start: EventId,
}

/// Returns the affected message that best explains a node's timeout, of those that it waited for.
pub(super) fn cause_of_timeout(trace: &Trace<'_>, timeout: &KeyEvent) -> Option<KeyEvent> {
    let wait = ExpiredWait::of(trace, timeout)?;
    let candidates = affected_messages(trace)
        .take_while(|affected| affected.message.record.id < timeout.record())
        .filter(|affected| wait.depends_on(*affected));
    // Each criterion only breaks the ties of those before it. Of equals, the latest message wins.
    let cause = candidates.max_by_key(|&AffectedMessage { message, harm }| {
        let is_between_nodes = message.is_between_nodes();
        let delay = if let Harm::Late(latency) = harm { latency } else { Span::ZERO };
        let is_to_waiting_node = message.to == timeout.node;
        let is_proposal = trace.is_proposal(message);
        let is_from_waiting_node = message.from == timeout.node;
        (is_between_nodes, delay, is_to_waiting_node, is_proposal, is_from_waiting_node)
    })?;
    Some(cause.event(trace))
}

impl<'a> ExpiredWait<'a> {
    fn of(trace: &'a Trace<'a>, timeout: &'a KeyEvent) -> Option<ExpiredWait<'a>> {
        let expiry = topics::trigger(trace.session, timeout.record())?;
        let timer_start = expiry.because.first()?.id();
        let mut deliveries = trace.all().up_to(expiry).delivered();
        let last_contact =
            deliveries.rfind(|message| message.to == timeout.node && trace.is_target(message.from));
        let silence_start =
            last_contact.map_or(timer_start, |message| message.record.id.min(timer_start));
        Some(ExpiredWait { trace, timeout, expiry, timer_start, silence_start })
    }

    /// Returns whether the node was waiting for this message, or for a reply to it.
    fn depends_on(&self, affected: AffectedMessage<'_>) -> bool {
        let ExpiredWait { trace, timeout, .. } = *self;
        let message = affected.message;
        let id = message.record.id;

        if matches!(timeout.topic, Topic::Instance(..)) {
            // A node that waits for height 7 does not wait for a message about height 6.
            if affected.topic(trace) != timeout.topic {
                return false;
            }
            // Nor does it wait for a message that reports another node's problem or recovers from
            // it.
            if message.facts().purpose == Purpose::Recovery {
                return false;
            }
        }
        // Only a message to or from n1 can explain why n1 is suspected.
        if let Fact::Suspects { member, .. } = timeout.fact
            && !message.involves(member)
        {
            return false;
        }
        // A message to the waiting node counts if it falls within the silence.
        if message.to == timeout.node {
            return id >= self.silence_start;
        }

        // A message to another node counts if the waiting node needed the reply to it.
        let is_failed_probe = trace.cluster.is_failure_detector
            && self.expiry.because.iter().any(|cause| cause.id() == id);
        let is_late_at_target = matches!(affected.harm, Harm::Late(_))
            && trace.is_target(message.to)
            && id >= self.timer_start;
        is_failed_probe || is_late_at_target
    }
}
