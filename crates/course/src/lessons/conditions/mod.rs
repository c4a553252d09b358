//! Evaluates predicates against a run, finding the trace record that made each one true.
//!
//! For example, `Leads(Node("n2"))` matches the record in which `n2` became the leader. An exercise
//! step can save such a [`Match`] under a name, for later predicates and text to refer to. A
//! *finding* is a violation that an oracle (correctness checker) has reported.
//!
//! [`Predicate::holds`] is the entry point. It takes a [`PredicateContext`], which says which run
//! to search and from which record on. In a trace record, `what` is the event and `node` is the
//! node or client at which it occurred. For the present state of the nodes, `Session::snapshot`
//! gives each node's process state, role and epoch.

mod describe;
pub mod predicate;

use std::collections::BTreeMap;

use faultlab_lab::text::trace_record::{self, Tense};
use faultlab_lab::text::{fault_descriptions, findings};
use faultlab_lab::{Fault, FaultStatus, MilestoneEvent, Session};
use faultlab_protocols::faults::Target;
use faultlab_protocols::oracles::{Finding, Severity, Signal, Subject, display_names};
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, FaultId, FaultPrimitive, Instant, Op, Outcome,
    ProcessState, ProtocolEvent, Record, Role, Span,
};
use predicate::{Calls, NodeRef, Predicate, StageName};

/// The record that made a predicate true, with the values that exercise text can refer to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Match {
    /// ID of the trace record that made the predicate true.
    pub(crate) record: EventId,
    /// Simulated time of the event that made the predicate true.
    pub at: Instant,
    /// The node or client involved in the matched event, if any.
    pub(crate) node: Option<Address>,
    /// The leadership term or epoch involved in the matched event, if any.
    pub(crate) term: Option<u64>,
    /// English description of the matched event.
    pub(crate) text: String,
    /// For a match on a response, the request's latency. For a match on elapsed time (`Passed`),
    /// that duration. Otherwise `None`.
    pub(crate) took: Option<Span>,
    /// Number of events that satisfy the predicate.
    pub count: u32,
}

impl Match {
    /// Creates a match on a single event that has no node, term or duration.
    pub(super) const fn new(record: EventId, at: Instant, text: String) -> Match {
        Match { record, at, node: None, term: None, text, took: None, count: 1 }
    }

    /// Returns whether the match is an event of the run. One with a duration but no node comes from
    /// a predicate such as `Passed`, and only says that time has passed.
    pub(super) const fn is_real_event(&self) -> bool {
        self.node.is_some() || self.took.is_none()
    }
}

/// The events that exercise steps have named, keyed by name, so that later predicates and
/// placeholders can refer to them.
pub type NamedEvents = BTreeMap<String, Match>;

/// A run other than the exercise's current one, kept so that later steps can query or continue it.
/// It comes from an earlier exercise step or from a side-by-side comparison.
#[derive(Clone, Debug)]
pub(crate) struct SideRun {
    /// The state of the run when the exercise step that used it ended.
    pub final_state: Session,
    /// The run at the furthest point that was simulated. The runs of a side-by-side comparison are
    /// simulated ahead, so for them this is later than `final_state`.
    pub session: Session,
    /// The trace record and the time at which this run branched off from its parent run.
    pub since: (EventId, Instant),
    /// The events of this run that exercise steps have named.
    pub named_events: NamedEvents,
}

/// The context for evaluating predicates: a run, the point from which its events count, and the
/// named events and other runs that a predicate may refer to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PredicateContext<'a> {
    session: &'a Session,
    named_events: Option<&'a NamedEvents>,
    side_runs: Option<&'a BTreeMap<String, SideRun>>,
    /// The first trace record that counts.
    first_record: EventId,
    /// The time from which events count.
    start_time: Instant,
}

impl<'a> PredicateContext<'a> {
    /// Creates a context that evaluates predicates over the whole run, with no named events to
    /// refer to.
    pub(crate) fn new(session: &'a Session) -> PredicateContext<'a> {
        PredicateContext {
            session,
            named_events: None,
            side_runs: None,
            first_record: EventId(0),
            start_time: Instant::ZERO,
        }
    }

    /// Lets predicates refer to the events in `events` by name.
    #[must_use]
    pub(crate) fn with(mut self, events: &'a NamedEvents) -> PredicateContext<'a> {
        self.named_events = Some(events);
        self
    }

    /// Lets predicates refer to the runs in `side_runs` by name.
    #[must_use]
    pub(crate) fn beside(
        mut self,
        side_runs: &'a BTreeMap<String, SideRun>,
    ) -> PredicateContext<'a> {
        self.side_runs = Some(side_runs);
        self
    }

    /// Restricts evaluation to the events from `record` onward.
    #[must_use]
    pub(crate) fn since(mut self, record: EventId, at: Instant) -> PredicateContext<'a> {
        self.first_record = record;
        self.start_time = at;
        self
    }

    fn named_event(&self, name: &str) -> Option<&'a Match> {
        self.named_events?.get(name)
    }

    /// Returns a context for evaluating predicates in the run called `name`.
    fn in_side_run(&self, name: &str) -> Option<PredicateContext<'a>> {
        let side_run = self.side_runs?.get(name)?;
        let (first_record, start_time) = side_run.since;
        Some(PredicateContext {
            session: &side_run.session,
            named_events: Some(&side_run.named_events),
            side_runs: self.side_runs,
            first_record,
            start_time,
        })
    }

    /// Returns a context in which only the records after the event called `name` count.
    fn after_event(&self, name: &str) -> Option<PredicateContext<'a>> {
        let event = self.named_event(name)?;
        Some(self.since(EventId(event.record.0 + 1), event.at))
    }

    /// Iterates over the trace records that count and are still in memory, oldest first.
    fn records(&self) -> impl Iterator<Item = &'a Record> {
        let begin = self.first_record.0.max(self.session.memory_begins().0);
        let session = self.session;
        (begin..session.next_record().0).filter_map(move |id| session.record(EventId(id)))
    }

    fn first_match(&self, is_wanted: impl Fn(&Record) -> bool) -> Option<Match> {
        self.records().find(|record| is_wanted(record)).map(|record| self.match_from_record(record))
    }

    /// Returns whether `selector` selects the node at `address`.
    pub(super) fn matches_node(&self, selector: &NodeRef, address: Option<Address>) -> bool {
        // An event that belongs to no node matches only the selector that accepts anything.
        let Some(address) = address else { return *selector == NodeRef::Anybody };
        match selector {
            NodeRef::Anybody => true,
            NodeRef::Node(node) => address == *node,
            NodeRef::Nodes(nodes) => nodes.contains(&address),
            NodeRef::Same(name) => {
                self.named_event(name).is_some_and(|event| event.node == Some(address))
            }
            NodeRef::Leader => self.is_leader(address),
            NodeRef::Follower => address.is_node() && !self.is_leader(address),
        }
    }

    /// Returns whether a node is the leader. If several claim to be, the highest epoch wins.
    fn is_leader(&self, address: Address) -> bool {
        let nodes = self.session.snapshot().nodes;
        let leaders =
            nodes.iter().filter(|node| !node.is_crashed() && node.status.role == Role::Leader);
        leaders.max_by_key(|node| node.status.epoch).is_some_and(|leader| leader.address == address)
    }

    fn match_from_record(&self, record: &Record) -> Match {
        let term = match &record.what {
            EventKind::Noted(
                ProtocolEvent::Role { epoch, .. } | ProtocolEvent::Voted { epoch, .. },
            ) => Some(*epoch),
            EventKind::Noted(
                ProtocolEvent::Decided { entry, .. } | ProtocolEvent::Appended { entry, .. },
            ) => Some(entry.epoch),
            _ => None,
        };
        let vocabulary = &self.session.scenario().protocol.entry().terminology;
        let text = trace_record::sentence(record, vocabulary, Tense::Past);
        Match { node: record.who, term, ..Match::new(record.id, record.at, text) }
    }

    /// Returns a match on the present moment, for a predicate that has no event of its own.
    fn match_now(&self) -> Match {
        let newest_record = EventId(self.session.next_record().0.saturating_sub(1));
        let now = self.session.clock();
        Match::new(newest_record, now, format!("so far: {now}"))
    }

    /// Iterates over the trace records in which a client request of this kind completed.
    fn completed_requests(&self, kind: Calls) -> impl Iterator<Item = &'a Record> {
        self.records().filter(move |record| completes_request(record, kind))
    }

    /// Returns the latency of the client request whose completion is recorded in `response`.
    fn latency(&self, response: &Record) -> Option<Span> {
        let EventKind::Client(ClientReport::Returned { call, .. }) = &response.what else {
            return None;
        };
        let oldest = self.session.memory_begins().0;
        let mut earlier_records =
            (oldest..response.id.0).rev().filter_map(|id| self.session.record(EventId(id)));
        let request = earlier_records.find(|record| match &record.what {
            EventKind::Client(ClientReport::Called { call: sent, .. }) => {
                sent.client == call.client && sent.serial == call.serial
            }
            _ => false,
        })?;
        Some(response.at.since(request.at))
    }

    /// Iterates over the completed requests that took longer than `threshold`, or all of them if it
    /// is `None`.
    fn requests_slower_than(
        &self,
        kind: Calls,
        threshold: Option<Span>,
    ) -> impl Iterator<Item = &'a Record> {
        self.completed_requests(kind).filter(move |response| match threshold {
            Some(threshold) => self.latency(response).is_some_and(|latency| latency > threshold),
            None => true,
        })
    }

    fn match_from_response(&self, record: &Record) -> Match {
        Match { took: self.latency(record), ..self.match_from_record(record) }
    }

    /// Finds the first message delivered from one of `senders` to one of `receivers`. Messages sent
    /// before this context's start time are ignored.
    fn first_delivery(&self, senders: &NodeRef, receivers: &NodeRef) -> Option<Match> {
        for record in self.records() {
            let EventKind::Delivered { from: sender, detail } = &record.what else { continue };
            let receiver = record.who;
            let is_between_nodes = sender.is_node() && receiver.is_some_and(Address::is_node);
            if is_between_nodes
                && self.matches_node(senders, Some(*sender))
                && self.matches_node(receivers, receiver)
                && self.was_sent_since_start(record)
            {
                return Some(Match {
                    node: Some(*sender),
                    text: trace_record::describe_delivery(*sender, detail, record),
                    took: Some(record.at.since(self.start_time)),
                    ..self.match_from_record(record)
                });
            }
        }
        None
    }

    /// Returns whether a delivered message was sent at or after the first record that counts.
    fn was_sent_since_start(&self, delivery: &Record) -> bool {
        let mut causes =
            delivery.because.iter().filter_map(|cause| self.session.record(cause.id()));
        causes.any(|cause| {
            matches!(cause.what, EventKind::Sent { .. }) && cause.id >= self.first_record
        })
    }
}

impl Predicate {
    /// Returns the event that made the predicate true, or `None` if it is false.
    pub(crate) fn holds(&self, context: &PredicateContext<'_>) -> Option<Match> {
        match self {
            Predicate::Found(name) => match_raised(context, |finding| finding.property == name),
            Predicate::Fails => match_raised(context, |finding| {
                matches!(finding.grade, Severity::Failure | Severity::Stall)
            }),
            Predicate::Cleared(name) => match_cleared(context, name),
            Predicate::Stage { fault: number, is: wanted } => {
                match_fault(context, |fault, status| {
                    fault.id == FaultId(*number) && status == wanted.stage()
                })
            }
            Predicate::Fault { is: name, stage, on } => match_fault_type(context, name, *stage, on),
            Predicate::NodeState { who, is: state } => {
                match_process_state(context, who, state.process_state())
            }
            Predicate::Leads(who) => match_leader(context, who),
            Predicate::Decided(min_slot) => context.first_match(|record| {
                matches!(record.what, EventKind::Noted(ProtocolEvent::Decided { slot, .. })
                    if slot >= *min_slot)
            }),
            Predicate::Answered { what: kind, times, slower } => {
                let mut responses = context.requests_slower_than(*kind, *slower);
                // The predicate became true with response number `times`, counted from 1.
                let response = responses.nth(times.saturating_sub(1) as usize)?;
                Some(context.match_from_response(response))
            }
            Predicate::Slowest => {
                let responses = context.completed_requests(Calls::Any);
                let slowest = responses.max_by_key(|response| context.latency(response))?;
                Some(context.match_from_response(slowest))
            }
            Predicate::Received { from, by } => context.first_delivery(from, by),
            Predicate::Passed(duration) => match_elapsed(context, *duration),
            Predicate::All(parts) => match_all(context, parts),
            Predicate::Any(parts) => {
                let matches = parts.iter().filter_map(|part| part.holds(context));
                matches.min_by_key(|found| found.record)
            }
            Predicate::Not(part) => match_not(context, part),
            Predicate::Event(name) => context.named_event(name).cloned(),
            Predicate::After(name, part) => part.holds(&context.after_event(name)?),
            Predicate::In(name, part) => part.holds(&context.in_side_run(name)?),
            // Divergence involves several runs, so the comparison step checks it.
            Predicate::Diverged => None,
            Predicate::Returned(_)
            | Predicate::Forgot(_)
            | Predicate::Appended(_)
            | Predicate::Contained { .. }
            | Predicate::HealthReported { .. }
            | Predicate::Abandoned => {
                context.first_match(|record| self.matches_record(record, context))
            }
        }
    }

    /// Like `holds`, but also counts the matching events.
    pub(crate) fn counted(&self, context: &PredicateContext<'_>) -> Option<Match> {
        let found = self.holds(context)?;
        Some(Match { count: self.count(context) as u32, ..found })
    }

    /// Counts the events that satisfy a predicate that is known to hold.
    fn count(&self, context: &PredicateContext<'_>) -> usize {
        match self {
            Predicate::Answered { what: kind, slower, .. } => {
                context.requests_slower_than(*kind, *slower).count()
            }
            Predicate::Found(name) => {
                raised_findings(context).filter(|finding| finding.property == name).count()
            }
            Predicate::After(name, part) => {
                context.after_event(name).map_or(0, |later| part.count(&later))
            }
            Predicate::In(name, part) => {
                context.in_side_run(name).map_or(0, |side_run| part.count(&side_run))
            }
            _ => {
                let records =
                    context.records().filter(|record| self.matches_record(record, context));
                // `matches_record` does not cover every predicate. The others count as one event.
                records.count().max(1)
            }
        }
    }

    /// Returns whether a single record satisfies the predicate. Only the predicates that `holds`
    /// delegates to this method can match.
    fn matches_record(&self, record: &Record, context: &PredicateContext<'_>) -> bool {
        match (self, &record.what) {
            // `Returned` means that a node restarted. Every node also boots at time zero, which
            // does not count.
            (Predicate::Returned(who), EventKind::Booted) => {
                record.at > Instant::ZERO && context.matches_node(who, record.who)
            }
            (Predicate::Forgot(who), EventKind::Forgot { writes }) => {
                *writes > 0 && context.matches_node(who, record.who)
            }
            (Predicate::Appended(who), EventKind::Noted(ProtocolEvent::Appended { .. })) => {
                context.matches_node(who, record.who)
            }
            (
                Predicate::Contained { by, at },
                EventKind::Noted(ProtocolEvent::Contained { by: mechanism, .. }),
            ) => {
                // An exercise may name the mechanism by its identifier or by its display title.
                (by == mechanism || by == faultlab_protocols::mechanisms::title(mechanism))
                    && context.matches_node(at, record.who)
            }
            (Predicate::Abandoned, EventKind::Client(ClientReport::Abandoned { .. })) => true,
            (
                Predicate::HealthReported { node, healthy },
                EventKind::Client(ClientReport::HealthChanged {
                    node: address,
                    healthy: reported,
                    ..
                }),
            ) => healthy == reported && context.matches_node(node, Some(*address)),
            _ => false,
        }
    }
}

/// Returns whether a record completes a request of the given kind. A redirect does not count.
fn completes_request(record: &Record, kind: Calls) -> bool {
    let EventKind::Client(ClientReport::Returned { op, outcome, .. }) = &record.what else {
        return false;
    };
    let is_of_kind = match kind {
        Calls::Any => true,
        Calls::Read => matches!(op, Op::Read { .. }),
        Calls::Write => matches!(op, Op::Write { .. }),
    };
    is_of_kind && !matches!(outcome, Outcome::Redirect(_))
}

/// Iterates over the findings that the oracles have raised since the context's start.
fn raised_findings<'a>(context: &PredicateContext<'a>) -> impl Iterator<Item = &'a Finding> {
    let findings = context.session.signals().filter_map(Signal::raised);
    findings.filter(|finding| finding.event >= context.first_record)
}

fn match_raised(
    context: &PredicateContext<'_>,
    is_wanted: impl Fn(&Finding) -> bool,
) -> Option<Match> {
    let finding = raised_findings(context).find(|finding| is_wanted(finding))?;
    Some(match_from_finding(context.session, finding))
}

/// Matches the first event at which a violation of the property `name` ended.
fn match_cleared(context: &PredicateContext<'_>, name: &str) -> Option<Match> {
    context.session.signals().find_map(|signal| match signal {
        Signal::Cleared { property, subject, at, event }
            if *property == name && *event >= context.first_record =>
        {
            let (node, term) = node_and_term(*subject);
            let text = match *property {
                "lacks acknowledged data" => format!("{subject} has all acknowledged writes again"),
                _ => format!("error ended at {subject}: {}", display_names::error_name(property)),
            };
            Some(Match { node, term, ..Match::new(*event, *at, text) })
        }
        _ => None,
    })
}

fn match_elapsed(context: &PredicateContext<'_>, duration: Span) -> Option<Match> {
    if context.session.clock().since(context.start_time) < duration {
        return None;
    }
    let text = format!("{duration} went by");
    Some(Match { text, took: Some(duration), ..context.match_now() })
}

/// Returns the latest of the matches, if every part holds.
fn match_all(context: &PredicateContext<'_>, parts: &[Predicate]) -> Option<Match> {
    let matches: Option<Vec<Match>> = parts.iter().map(|part| part.holds(context)).collect();
    matches?.into_iter().max_by_key(|found| found.record)
}

fn match_not(context: &PredicateContext<'_>, part: &Predicate) -> Option<Match> {
    if part.holds(context).is_some() {
        return None;
    }
    // `Not` has no event to return, so use the earliest record. An enclosing `All` returns its
    // latest match, and will therefore pick a real event instead.
    Some(Match { record: context.first_record, at: context.start_time, ..context.match_now() })
}

/// Matches a fault of the type called `name`, with the wanted status and target.
fn match_fault_type(
    context: &PredicateContext<'_>,
    name: &str,
    wanted_status: Option<StageName>,
    target: &NodeRef,
) -> Option<Match> {
    match_fault(context, |fault, status| {
        let variant = faultlab_protocols::faults::variant(&fault.spec);
        (variant.name == name || variant.title() == name)
            && wanted_status.is_none_or(|wanted| wanted.stage() == status)
            && (*target == NodeRef::Anybody
                || context.matches_node(target, target_of(context.session, fault)))
    })
}

/// Matches the first wanted fault: at its activation if it is active, and else at its injection.
fn match_fault(
    context: &PredicateContext<'_>,
    is_wanted: impl Fn(&Fault, FaultStatus) -> bool,
) -> Option<Match> {
    let session = context.session;
    let (fault, status) =
        session.faults().into_iter().find(|(fault, status)| is_wanted(fault, *status))?;
    let injected = injection(session, fault.id)?;
    let record = match status {
        FaultStatus::Active => session.activation_of(fault.id).unwrap_or(injected),
        FaultStatus::Latent | FaultStatus::Healed => injected,
    };
    let at = session.record(record).map_or(fault.at, |record| record.at);
    let text = fault_descriptions::describe_effect(session, &fault);
    Some(Match { node: target_of(session, &fault), ..Match::new(record, at, text) })
}

/// Returns the record at which a fault was injected.
fn injection(session: &Session, fault: FaultId) -> Option<EventId> {
    let found = session
        .milestones()
        .find(|milestone| milestone.event == MilestoneEvent::Injected(fault))?;
    Some(found.record)
}

/// Number of trace records after a fault's injection that are searched for the node it affects. If
/// the fault takes effect later than that, its target counts as unknown.
const TARGET_SEARCH_RECORDS: u32 = 64;

/// Returns the node that a fault targeted, or the first of several.
fn target_of(session: &Session, fault: &Fault) -> Option<Address> {
    match fault.spec.target() {
        Some(Target::Node(node)) => return Some(*node),
        Some(Target::Nodes(nodes)) => return nodes.first().copied(),
        Some(_) | None => {}
    }

    // A target such as "the leader" is resolved when the fault's primitives are applied.
    let EventId(first) = injection(session, fault.id)?;
    let mut records =
        (first..first + TARGET_SEARCH_RECORDS).filter_map(|id| session.record(EventId(id)));
    records.find_map(|record| match &record.what {
        EventKind::PrimitiveApplied { fault: id, primitive } if *id == fault.id => {
            first_target(primitive)
        }
        _ => None,
    })
}

fn first_target(primitive: &FaultPrimitive) -> Option<Address> {
    let (targets, _receivers) = primitive.groups();
    targets.members().first().copied()
}

/// Matches the latest record in which a selected node entered the state that it is now in.
fn match_process_state(
    context: &PredicateContext<'_>,
    selector: &NodeRef,
    state: ProcessState,
) -> Option<Match> {
    let nodes = context.session.snapshot().nodes;
    let address = nodes
        .iter()
        .filter(|node| node.process_state == state)
        .map(|node| node.address)
        .find(|address| context.matches_node(selector, Some(*address)))?;

    let state_change = context.session.newest_records().find(|record| {
        record.who == Some(address) && record.what == EventKind::StateChanged(state)
    });
    if let Some(record) = state_change {
        return Some(context.match_from_record(record));
    }
    // No record of a change of state is in memory, as for a node that has always been up.
    Some(Match {
        node: Some(address),
        text: format!("{address} is running"),
        ..context.match_now()
    })
}

/// Matches the record in which the current leader was elected, if it is one of the selected nodes.
fn match_leader(context: &PredicateContext<'_>, selector: &NodeRef) -> Option<Match> {
    let nodes = context.session.snapshot().nodes;
    let leader = nodes.iter().map(|node| node.address).find(|address| {
        context.is_leader(*address) && context.matches_node(selector, Some(*address))
    })?;

    let election = context.session.newest_records().find(|record| {
        matches!(record.what, EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, .. }))
            && record.who == Some(leader)
    });
    match election {
        Some(record) => Some(context.match_from_record(record)),
        None => Some(Match { node: Some(leader), ..context.match_now() }),
    }
}

fn match_from_finding(session: &Session, finding: &Finding) -> Match {
    let (node, term) = node_and_term(finding.subject);
    // If the violation is not about a particular node, use the node of the trace record at which it
    // was detected.
    let node = node.or_else(|| session.record(finding.event)?.who);
    let text = findings::for_lesson(session, finding);
    Match { node, term, ..Match::new(finding.event, finding.at, text) }
}

/// Returns the node or client, and the term, that a finding is about, as far as it has them.
const fn node_and_term(subject: Subject) -> (Option<Address>, Option<u64>) {
    match subject {
        Subject::Node(node) | Subject::Pair(node, _) => (Some(node), None),
        Subject::Call(client, _) => (Some(client), None),
        Subject::Epoch(epoch) => (None, Some(epoch)),
        Subject::World | Subject::Slot(_) | Subject::Key(_) => (None, None),
    }
}
