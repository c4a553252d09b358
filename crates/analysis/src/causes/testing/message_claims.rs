//! Checks the sentences about messages and about clients' attempts.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_protocols::protocols::facts::RefusedWrite;
use faultlab_protocols::protocols::message_facts::{MessageFacts, Purpose};
use faultlab_sim::client::breaker_state::Circuit;
use faultlab_sim::client::{ANSWER, CALL};
use faultlab_sim::{
    Address, CallEvent, CallFailure, CallId, ClientReport, CorruptionSite, DropReason, EventKind,
    FaultPrimitive as P, InstanceEvent, Instant, Lie, LieKind, MessageClass, MessageSummary,
    ProtocolEvent, Record, Span,
};

use super::conditions::Claim;
use crate::causes::conditions::condition_kind::Bottleneck;
use crate::causes::conditions::impairment::Impairment;
use crate::causes::conditions::request_fates::AttemptOutcome;
use crate::causes::conditions::throughput::Rates;

/// Returns the message, if `record` sends one from `from` to `receiver`.
fn sent(record: &Record, from: Address, receiver: Address) -> Option<&MessageSummary> {
    match &record.what {
        EventKind::Sent { to, detail } if record.who == Some(from) && *to == receiver => {
            Some(detail)
        }
        _ => None,
    }
}

/// Returns whether `record` sends an attempt of `request`.
pub(super) fn is_attempt_of(record: &Record, (client, serial): Request) -> bool {
    let EventKind::Sent { detail, .. } = record.what else { return false };
    detail.kind == &CALL && record.who == Some(client) && detail.values[0] == u64::from(serial)
}

impl Claim<'_> {
    /// Iterates over the records of the `span` before this one, newest first.
    pub(crate) fn recent(&self, span: Span) -> impl Iterator<Item = &Record> {
        let earlier = self.trace.until(self.record.id).iter().rev();
        earlier.take_while(move |it| self.record.at.since(it.at) <= span)
    }

    fn cites(&self, is_cause: impl Fn(&P) -> bool) -> bool {
        let mut causes = self.record.because.iter().map(|cause| &self.trace.get(cause.id()).what);
        causes.any(|cause| matches!(cause, EventKind::PrimitiveApplied { primitive, .. } if is_cause(primitive)))
    }

    pub(crate) fn is_dropped(&self, reason: DropReason) -> bool {
        matches!(self.record.what, EventKind::Dropped { from, detail, why }
            if (from, detail.kind.name, why) == (self.node, self.label, reason))
            && self.is_at(self.peer)
    }

    pub(crate) fn is_lost_for(&self, request: Request, reason: DropReason) -> bool {
        let EventKind::Dropped { detail, .. } = self.record.what else { return false };
        let value = self.trace.requests[&request].value();
        let names = |field: &u64| Some(*field) == value || CallId::of_key(*field) == Some(request);
        // The causes of a drop are the send, the arrival that it reacts to, and the send of that.
        let causes = std::iter::successors(Some(self.record), |it| self.trace.cause(it));
        self.is_dropped(reason)
            && (detail.values.iter().any(|field| names(field) || *field == u64::from(request.1))
                || causes.take(4).any(|it| is_attempt_of(it, request)))
    }

    pub(crate) fn has_no_heartbeat_under_way(&self) -> bool {
        let is_heartbeat = |it| MessageFacts::of(it, None).purpose == Purpose::Heartbeat;
        let mut earlier = self.trace.until(self.record.id).iter().rev();
        let last = earlier.find(|it| sent(it, self.node, self.peer).is_some_and(is_heartbeat));
        let arrives =
            |it: &Record| matches!(it.what, EventKind::Delivered { .. }) && it.id < self.record.id;
        self.is_at(self.peer) && last.is_some_and(|it| self.trace.effects(it.id).any(arrives))
    }

    pub(crate) fn has_timed_out_meanwhile(&self) -> bool {
        let start =
            self.trace.cause(self.record).filter(|it| sent(it, self.peer, self.node).is_some());
        start.is_some_and(|start| {
            let mut decisions =
                self.trace.between(start.id..self.record.id).iter().filter_map(Record::decision);
            decisions.any(|(who, it)| who == self.node && it.kind.peer() == Some(self.peer))
        })
    }

    pub(crate) fn is_delayed(&self, normal: Span) -> bool {
        let start =
            self.trace.cause(self.record).filter(|it| sent(it, self.node, self.peer).is_some());
        matches!(self.record.what, EventKind::Delivered { .. })
            && start.is_some_and(|start| self.record.at.since(start.at).0 == self.size)
            && self.size > normal.0
    }

    pub(crate) fn is_falsified(&self, lie: Option<LieKind>) -> bool {
        sent(self.record, self.node, self.peer).is_some()
            && self.cites(|it| match it {
                P::Lie { lie: Lie::Forge { kind, .. }, .. } => lie == Some(*kind),
                it => lie.is_none() && matches!(it, P::Content { .. }),
            })
    }

    pub(crate) fn equivocates(&self, position: &[(&str, u64)], recipients: [Address; 2]) -> bool {
        let [one, other] = recipients.map(|to| {
            let all =
                self.trace.until(self.record.id).iter().filter_map(|it| sent(it, self.node, to));
            let is_about = |it: &&MessageSummary| {
                it.kind.name == self.label && position.iter().zip(it.values).all(|(a, b)| a.1 == b)
            };
            all.filter(is_about).map(|it| it.values).collect::<Vec<_>>()
        });
        one.iter().any(|a| other.iter().any(|b| a != b))
    }

    pub(crate) fn bit_flips(&self, site: CorruptionSite) -> bool {
        self.is_at(self.node)
            && (self.record.what == EventKind::Corrupted { site }
                || self
                    .cites(|fault| matches!(fault, P::Corrupt { site: hit, .. } if *hit == site)))
    }

    pub(crate) fn attempt_has(&self, (fate, nodes): &(AttemptOutcome, BTreeSet<Address>)) -> bool {
        let (to, serial) = match self.record.what {
            EventKind::Sent { to, detail } if detail.kind == &CALL => (to, detail.values[0]),
            EventKind::Call(CallEvent::Failed { why, .. }) => {
                return *fate == AttemptOutcome::Failed(why);
            }
            _ => return false,
        };
        let client = self.record.who.expect("a client sent it");
        let request = self.trace.requests[&(client, serial as u32)];
        let handler = self.record.because[0].id();
        let has_timer = self.trace.effects(handler).any(|it| {
            it.what == EventKind::Fired { timer: "attempt timeout" } && it.who == Some(client)
        });
        let end = request.ended.map_or(self.trace.records.len(), |(_, id)| id.0 as usize);
        let later = self.trace.records[self.record.id.0 as usize..end].iter();
        let later = later.filter(|it| it.who == Some(client) && it.at > self.record.at);
        let is_resend = |it: &&Record| is_attempt_of(it, request.id);
        let is_last = !later.clone().any(|it| is_resend(&it));
        let mut responses = later.take_while(|it| !is_resend(it)).filter(|it| {
            matches!(it.what, EventKind::Delivered { from, detail }
                if from == to && detail.kind == &ANSWER && detail.values[0] == serial)
        });
        let is_lost = |reason| {
            let mut effects = self.trace.effects(self.record.id);
            effects.any(|it| matches!(it.what, EventKind::Dropped { why, .. } if why == reason))
        };
        nodes.contains(&to)
            && match *fate {
                AttemptOutcome::TimedOut(reason) => {
                    (has_timer || is_last && request.is_unanswered()) && reason.is_none_or(is_lost)
                }
                AttemptOutcome::TurnedAway => {
                    responses.next().is_some()
                        && (!is_last || request.outcome.is_none())
                        && self.trace.scenario.services().is_none()
                }
                AttemptOutcome::Shed => is_lost(DropReason::Shed),
                AttemptOutcome::Rejected => is_last && request.is_rejected(),
                AttemptOutcome::Failed(reason) => responses.any(|response| {
                    self.trace.effects(response.id).any(|it| {
                        matches!(it.what, EventKind::Call(CallEvent::Failed { why, .. })
                            if why == reason)
                    })
                }),
                AttemptOutcome::Unharmed => {
                    let is_declined = request.outcome == Some(faultlab_sim::Outcome::Refused)
                        && self.trace.scenario.protocol.facts().refused_write
                            != RefusedWrite::Failure;
                    !(is_last && (request.is_unanswered() || request.is_rejected() && !is_declined))
                }
            }
    }

    pub(crate) fn reads_failed_write(&self) -> bool {
        faultlab_protocols::oracles::finding_facts::value(self.record) == Some(self.size)
            && self
                .trace
                .requests
                .values()
                .any(|it| it.is_unanswered() && it.value() == Some(self.size))
    }

    pub(crate) fn times_out(
        &self,
        timeout: Span,
        impairment: Option<Impairment>,
        is_cut: bool,
    ) -> bool {
        let is_timeout = matches!(self.record.what, EventKind::Call(CallEvent::Failed { instance, why, .. })
            if instance == Some(self.node) && matches!(why, CallFailure::Timeout | CallFailure::Deadline));
        // The wait for a connection counts towards the timeout, and a paused caller notices late.
        let mut calls =
            self.recent(Span::secs(60)).filter(|it| sent(it, self.peer, self.node).is_some());
        let since = Instant(self.record.at.0.saturating_sub(timeout.0));
        let newest = calls.next();
        let starts: Vec<&Record> =
            newest.into_iter().chain(calls.take_while(|it| it.at >= since)).collect();
        let is_impaired = |node, it| {
            starts.iter().copied().chain([self.record]).any(|at| self.is_impaired(node, it, at.id))
        };
        is_timeout
            && self.is_at(self.peer)
            && !starts.is_empty()
            && (is_cut || impairment.is_none_or(|it| is_impaired(self.node, it)))
            && (!is_cut
                || [self.node, self.peer]
                    .iter()
                    .any(|it| is_impaired(*it, Impairment::Partitioned)))
    }

    pub(crate) fn responds_slowly(&self, normal: Span, impairment: Option<Impairment>) -> bool {
        let start = self
            .recent(Span(self.size))
            .filter(|it| sent(it, self.peer, self.node).is_some())
            .last();
        let Some(start) = start.filter(|it| self.record.at.since(it.at).0 == self.size) else {
            return false;
        };
        matches!(self.record.what, EventKind::Delivered { from, .. } if from == self.node)
            && self.size > normal.0
            && impairment.is_none_or(|it| {
                [start, self.record].iter().any(|at| self.is_impaired(self.node, it, at.id))
            })
    }

    pub(crate) fn load_rises(&self, normal: u64) -> bool {
        let graph = self.trace.scenario.service_graph();
        let service = |who| graph.as_ref().and_then(|it| it.index_of(who));
        let is_attempt = |it: &&Record| match (&it.what, it.who) {
            (EventKind::Sent { to, detail }, Some(from)) if graph.is_some() => {
                detail.kind.nature == MessageClass::Request
                    && (from == self.peer || from.is_node() && service(from) == service(self.peer))
                    && service(*to) == service(self.node)
            }
            (
                EventKind::Client(ClientReport::Called { .. } | ClientReport::Retried { .. }),
                who,
            ) => graph.is_none() && matches!(who, Some(Address::Client(_))),
            _ => false,
        };
        let second = |at: Instant| at.0 / 1_000_000;
        let earlier = self.trace.until(self.record.id).iter().rev().filter(is_attempt);
        let mut earlier =
            earlier.map(|it| second(it.at)).skip_while(|it| *it == second(self.record.at));
        let counted = earlier.next();
        1 + earlier.take_while(|it| Some(*it) == counted).count() as u64 == self.size
            && self.size > normal
    }

    /// Counts again what the node was sent, and got through, in the second before this record.
    pub(crate) fn falls_behind(&self, bottleneck: Bottleneck) -> bool {
        let second = |at: Instant| at.0 / 1_000_000;
        let then =
            self.recent(Span::secs(2)).filter(|it| second(it.at) + 1 == second(self.record.at));
        let is_graph = self.trace.scenario.services().is_some();
        let counts = |it: &MessageSummary| match bottleneck {
            Bottleneck::Messages => true,
            _ if is_graph => it.kind.nature == MessageClass::Request,
            _ => it.kind == &CALL,
        };
        let (mut sent, mut lost, mut done) = (0, 0, 0);
        for record in then {
            match &record.what {
                EventKind::Call(event)
                    if bottleneck == Bottleneck::Consumers && record.who == Some(self.node) =>
                {
                    sent += u32::from(matches!(event, faultlab_sim::CallEvent::Enqueued { .. }));
                    done +=
                        u32::from(matches!(event, faultlab_sim::CallEvent::Acknowledged { .. }));
                }
                _ if bottleneck == Bottleneck::Consumers => {}
                EventKind::Sent { to, detail } if *to == self.node && counts(detail) => sent += 1,
                _ if record.who != Some(self.node) => {}
                EventKind::Dropped { detail, .. } if counts(detail) => lost += 1,
                EventKind::Delivered { detail, .. } if !is_graph && counts(detail) => done += 1,
                EventKind::Sent { detail, .. } if is_graph => {
                    let is_at_once = self.trace.cause(record).is_some_and(
                        |it| matches!(&it.what, EventKind::Delivered { detail, .. } if counts(detail)),
                    );
                    let mut handling = self
                        .trace
                        .cause(record)
                        .into_iter()
                        .flat_map(|it| self.trace.effects(it.id));
                    let is_reset = handling.any(|it| {
                        matches!(
                            it.what,
                            EventKind::Noted(ProtocolEvent::Instance(InstanceEvent::Restarted(_)))
                        )
                    });
                    done += u32::from(
                        detail.kind.nature == MessageClass::Reply && !is_at_once && !is_reset,
                    );
                }
                _ => {}
            }
        }
        let Rates { arrived, handled } = Rates::unpack(self.size);
        handled == done && handled < arrived && arrived <= sent && sent <= arrived + lost
    }

    pub(crate) fn is_retry(&self) -> bool {
        self.is_at(self.node)
            && matches!(
                self.record.what,
                EventKind::Client(ClientReport::Retried { .. })
                    | EventKind::Fired { timer: "retry" }
            )
    }

    pub(crate) fn breaker_opens(&self) -> bool {
        self.is_at(self.node)
            && matches!(
                self.record.what,
                EventKind::Client(ClientReport::Circuit { state: Circuit::Open, .. })
            )
    }
}
