//! Evaluates predicates against a run, finding the record that made each one true.

mod describe;
pub mod predicate;

use std::collections::BTreeMap;

use predicate::{Calls, Predicate, Who};

use crate::faults::Target;
use crate::lab::text::findings;
use crate::lab::text::trace_record::{self, Tense};
use crate::lab::{Fault, FaultStatus, MilestoneEvent, Session};
use crate::oracles::{Finding, Severity, Signal, Subject, display_names};
use crate::sim::{
    Address, ClientReport, EventId, EventKind, FaultId, FaultPrimitive, Instant, Op, Outcome,
    ProcessState, ProtocolEvent, Record, Role, Span,
};

/// The record that made a predicate true, with the values that lesson text can refer to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Match {
    /// ID of the trace record that made the predicate true.
    pub record: EventId,
    /// Simulated time of the event that made the predicate true.
    pub at: Instant,
    /// The node or client involved in the matched event, if any.
    pub who: Option<Address>,
    /// The leadership term or epoch involved in the matched event, if any.
    pub term: Option<u64>,
    /// English description of the matched event.
    pub text: String,
    /// For a match on a response, the request's latency. For a match on elapsed time (`Passed`),
    /// that duration. Otherwise `None`.
    pub took: Option<Span>,
    /// Number of events that satisfy the predicate.
    pub count: u32,
}

/// The events that lesson steps have named, keyed by name, so that later predicates and
/// placeholders can refer to them.
pub type NamedEvents = BTreeMap<String, Match>;

/// A run other than the lesson's current one, kept so that later steps can query or continue it. It
/// comes from an earlier lesson step or from a side-by-side comparison.
#[derive(Clone, Debug)]
pub struct SideRun {
    /// The state of the run when the lesson step that used it ended.
    pub final_state: Session,
    /// The run at the furthest point that was simulated. The runs of a side-by-side comparison are
    /// simulated ahead, so for them this is later than `final_state`.
    pub session: Session,
    /// The trace record and the time at which this run branched off from its parent run.
    pub since: (EventId, Instant),
    /// The events of this run that lesson steps have named.
    pub marks: NamedEvents,
}

/// The context for evaluating predicates: a run, the point from which its events count, and the
/// named events and other runs that a predicate may refer to.
#[derive(Clone, Copy, Debug)]
pub struct PredicateContext<'a> {
    session: &'a Session,
    named_events: Option<&'a NamedEvents>,
    side_runs: Option<&'a BTreeMap<String, SideRun>>,
    since: EventId,
    since_at: Instant,
}

impl<'a> PredicateContext<'a> {
    /// Creates a context that evaluates predicates over the whole run, with no named events to
    /// refer to.
    pub fn new(session: &'a Session) -> PredicateContext<'a> {
        let (since, since_at) = (EventId(0), Instant::ZERO);
        PredicateContext { session, named_events: None, side_runs: None, since, since_at }
    }

    /// Lets predicates refer to the events in `marks` by name.
    #[must_use]
    pub fn with(mut self, marks: &'a NamedEvents) -> PredicateContext<'a> {
        self.named_events = Some(marks);
        self
    }

    /// Lets predicates refer to the runs in `side_runs` by name.
    #[must_use]
    pub fn beside(mut self, side_runs: &'a BTreeMap<String, SideRun>) -> PredicateContext<'a> {
        self.side_runs = Some(side_runs);
        self
    }

    /// Restricts evaluation to the events from `record` onward.
    #[must_use]
    pub fn since(mut self, record: EventId, at: Instant) -> PredicateContext<'a> {
        (self.since, self.since_at) = (record, at);
        self
    }

    fn named_event(&self, name: &str) -> Option<&'a Match> {
        self.named_events?.get(name)
    }

    /// Returns a context for evaluating predicates in the run called `name`.
    fn in_side_run(&self, name: &str) -> Option<PredicateContext<'a>> {
        let side_run = self.side_runs?.get(name)?;
        let look = PredicateContext::new(&side_run.session)
            .with(&side_run.marks)
            .since(side_run.since.0, side_run.since.1);
        Some(PredicateContext { side_runs: self.side_runs, ..look })
    }

    fn records(&self) -> impl Iterator<Item = &'a Record> {
        let begin = self.since.0.max(self.session.memory_begins().0);
        let session = self.session;
        (begin..session.next_record().0).filter_map(move |id| session.record(EventId(id)))
    }

    fn first_match(&self, fits: impl Fn(&Record) -> bool) -> Option<Match> {
        self.records().find(|record| fits(record)).map(|record| self.match_from_record(record))
    }

    pub(super) fn matches_node(&self, who: &Who, found: Option<Address>) -> bool {
        match who {
            Who::Anybody => true,
            Who::Node(node) => found == Some(*node),
            Who::Nodes(nodes) => found.is_some_and(|found| nodes.contains(&found)),
            Who::Same(name) => {
                found.is_some() && self.named_event(name).is_some_and(|mark| mark.who == found)
            }
            Who::Leader => found.is_some_and(|node| self.is_leader(node)),
            Who::Follower => found.is_some_and(|node| node.is_node() && !self.is_leader(node)),
        }
    }

    fn is_leader(&self, node: Address) -> bool {
        let nodes = self.session.scene().nodes;
        let running =
            nodes.iter().filter(|n| n.life != ProcessState::Down && n.glance.role == Role::Leader);
        running.max_by_key(|n| n.glance.epoch).is_some_and(|leader| leader.address == node)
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
        let text = trace_record::sentence(
            record,
            &self.session.scenario().protocol.entry().words,
            Tense::Past,
        );
        let (record, at, who) = (record.id, record.at, record.who);
        Match { record, at, who, term, text, took: None, count: 1 }
    }

    fn match_now(&self) -> Match {
        let record = EventId(self.session.next_record().0.saturating_sub(1));
        let at = self.session.clock();
        let text = format!("so far: {at}");
        Match { record, at, who: None, term: None, text, took: None, count: 1 }
    }

    /// Iterates over the trace records in which a client request of kind `what` completed.
    fn completed_requests(&self, what: Calls) -> impl Iterator<Item = &'a Record> {
        self.records().filter(move |record| completes_request(record, what))
    }

    /// Returns the latency of the client request whose completion is recorded in `answer`.
    fn latency(&self, answer: &Record) -> Option<Span> {
        let EventKind::Client(ClientReport::Returned { call, .. }) = &answer.what else {
            return None;
        };
        let begin = self.session.memory_begins().0;
        let mut before =
            (begin..answer.id.0).rev().filter_map(|id| self.session.record(EventId(id)));
        let called = before.find(|record| match &record.what {
            EventKind::Client(ClientReport::Called { call: known, .. }) => {
                (known.client, known.serial) == (call.client, call.serial)
            }
            _ => false,
        })?;
        Some(answer.at.since(called.at))
    }

    /// Iterates over the completed requests that took longer than `than`, or all of them if it is
    /// `None`.
    fn requests_slower_than(
        &self,
        what: Calls,
        than: Option<Span>,
    ) -> impl Iterator<Item = &'a Record> {
        let is_slow =
            move |record: &&Record| than.is_none_or(|than| self.latency(record) > Some(than));
        self.completed_requests(what).filter(is_slow)
    }

    fn match_from_response(&self, record: &Record) -> Match {
        Match { took: self.latency(record), ..self.match_from_record(record) }
    }

    /// Finds the first message delivered from a node that matches `from` to a node that matches
    /// `by`. Messages sent before this context's start time are ignored.
    fn first_delivery(&self, from: &Who, by: &Who) -> Option<Match> {
        let sent_in_period = |record: &Record| {
            let mut causes = record.because.iter().filter_map(|c| self.session.record(c.id()));
            causes.any(|c| matches!(c.what, EventKind::Sent { .. }) && c.id >= self.since)
        };
        let record = self.records().find(|record| match &record.what {
            EventKind::Delivered { from: sender, .. } => {
                let nodes = sender.is_node() && record.who.is_some_and(Address::is_node);
                nodes
                    && self.matches_node(from, Some(*sender))
                    && self.matches_node(by, record.who)
                    && sent_in_period(record)
            }
            _ => false,
        })?;
        let EventKind::Delivered { from, detail } = &record.what else { return None };
        let took = Some(record.at.since(self.since_at));
        let text = trace_record::describe_delivery(*from, detail, record);
        Some(Match { who: Some(*from), text, took, ..self.match_from_record(record) })
    }
}

impl Predicate {
    /// Returns the event that made the predicate true, or `None` if it is false.
    pub fn holds(&self, look: &PredicateContext<'_>) -> Option<Match> {
        match self {
            Predicate::Found(name) => match_raised(look, |finding| finding.property == name),
            Predicate::Fails => match_raised(look, |finding| {
                matches!(finding.grade, Severity::Failure | Severity::Stall)
            }),
            Predicate::Cleared(name) => match_cleared(look, name),
            Predicate::Stage { fault, is } => {
                let wanted = FaultId(*fault);
                match_fault(look, |fault, stage| fault.id == wanted && stage == is.stage())
            }
            Predicate::Fault { is, stage, on } => match_fault(look, |fault, now| {
                let variant = crate::faults::variant(&fault.spec);
                (variant.name == is || variant.title() == is)
                    && stage.is_none_or(|stage| stage.stage() == now)
                    && (*on == Who::Anybody
                        || look.matches_node(on, target_of(look.session, fault)))
            }),
            Predicate::Life { who, is } => match_process_state(look, who, is.life()),
            Predicate::Leads(who) => match_leader(look, who),
            Predicate::Decided(slots) => look.first_match(|record| {
                matches!(record.what, EventKind::Noted(ProtocolEvent::Decided { slot, .. })
                    if slot >= *slots)
            }),
            Predicate::Answered { what, times, slower } => {
                let mut found = look.requests_slower_than(*what, *slower);
                found
                    .nth(times.saturating_sub(1) as usize)
                    .map(|record| look.match_from_response(record))
            }
            Predicate::Slowest => {
                let slowest =
                    look.completed_requests(Calls::Any).max_by_key(|record| look.latency(record));
                slowest.map(|record| look.match_from_response(record))
            }
            Predicate::Heard { from, by } => look.first_delivery(from, by),
            Predicate::Passed(span) => {
                let gone = look.session.clock().since(look.since_at);
                let text = format!("{span} went by");
                (gone >= *span).then(|| Match { text, took: Some(*span), ..look.match_now() })
            }
            Predicate::All(parts) => {
                let matches: Option<Vec<Match>> =
                    parts.iter().map(|part| part.holds(look)).collect();
                matches?.into_iter().max_by_key(|found| found.record)
            }
            Predicate::Any(parts) => {
                let matches = parts.iter().filter_map(|part| part.holds(look));
                matches.min_by_key(|found| found.record)
            }
            // `Not` has no event to return, so use the earliest record, `look.since`. An enclosing
            // `All` returns its latest match, and will therefore pick a real event instead.
            Predicate::Not(part) => {
                let holds = part.holds(look).is_none();
                holds.then(|| Match { record: look.since, at: look.since_at, ..look.match_now() })
            }
            Predicate::Event(name) => look.named_event(name).cloned(),
            Predicate::After(name, part) => {
                let mark = look.named_event(name)?;
                part.holds(&look.since(EventId(mark.record.0 + 1), mark.at))
            }
            Predicate::In(name, part) => part.holds(&look.in_side_run(name)?),
            Predicate::Parts => None,
            Predicate::Returned(_)
            | Predicate::Forgot(_)
            | Predicate::Appended(_)
            | Predicate::Contained { .. }
            | Predicate::Judged { .. }
            | Predicate::GaveUp => look.first_match(|record| self.matches_record(record, look)),
        }
    }

    /// Like `holds`, but also counts the matching events.
    pub fn counted(&self, look: &PredicateContext<'_>) -> Option<Match> {
        let found = self.holds(look)?;
        Some(Match { count: self.count(look), ..found })
    }

    fn count(&self, look: &PredicateContext<'_>) -> u32 {
        let count = match self {
            Predicate::Answered { what, slower, .. } => {
                look.requests_slower_than(*what, *slower).count()
            }
            Predicate::Found(name) => {
                let found = look.session.signals().filter_map(Signal::raised);
                found.filter(|f| f.event >= look.since && f.property == name).count()
            }
            Predicate::After(name, part) => {
                return look.named_event(name).map_or(0, |mark| {
                    part.count(&look.since(EventId(mark.record.0 + 1), mark.at))
                });
            }
            Predicate::In(name, part) => {
                return look.in_side_run(name).map_or(0, |look| part.count(&look));
            }
            _ => look.records().filter(|record| self.matches_record(record, look)).count().max(1),
        };
        count as u32
    }

    /// Returns whether a single record satisfies the predicate.
    fn matches_record(&self, record: &Record, look: &PredicateContext<'_>) -> bool {
        match (self, &record.what) {
            // `Returned` means that a node restarted. Every node also boots at time zero, which
            // does not count.
            (Predicate::Returned(who), EventKind::Booted) => {
                record.at > Instant::ZERO && look.matches_node(who, record.who)
            }
            (Predicate::Forgot(who), EventKind::Forgot { writes }) => {
                *writes > 0 && look.matches_node(who, record.who)
            }
            (Predicate::Appended(who), EventKind::Noted(ProtocolEvent::Appended { .. })) => {
                look.matches_node(who, record.who)
            }
            (
                Predicate::Contained { by, at },
                EventKind::Noted(ProtocolEvent::Contained { by: found, .. }),
            ) => {
                (by == found || by == crate::mechanisms::title(found))
                    && look.matches_node(at, record.who)
            }
            (Predicate::GaveUp, EventKind::Client(ClientReport::GaveUp { .. })) => true,
            (
                Predicate::Judged { node, healthy },
                EventKind::Client(ClientReport::Judged { node: found, healthy: says, .. }),
            ) => healthy == says && look.matches_node(node, Some(*found)),
            _ => false,
        }
    }
}

/// Returns whether a record completes a request of the given kind. A redirect does not count.
fn completes_request(record: &Record, what: Calls) -> bool {
    let EventKind::Client(ClientReport::Returned { op, outcome, .. }) = &record.what else {
        return false;
    };
    let asked = match what {
        Calls::Any => true,
        Calls::Read => matches!(op, Op::Read { .. }),
        Calls::Write => matches!(op, Op::Write { .. }),
    };
    asked && !matches!(outcome, Outcome::Redirect(_))
}

fn match_raised(look: &PredicateContext<'_>, fits: impl Fn(&Finding) -> bool) -> Option<Match> {
    look.session.signals().find_map(|signal| match signal {
        Signal::Raised(finding) if finding.event >= look.since && fits(finding) => {
            Some(match_from_finding(look.session, finding))
        }
        _ => None,
    })
}

fn match_cleared(look: &PredicateContext<'_>, name: &str) -> Option<Match> {
    look.session.signals().find_map(|signal| match signal {
        Signal::Cleared { property, subject, at, event }
            if *property == name && *event >= look.since =>
        {
            let (who, term) = node_and_term(*subject);
            let text = match *property {
                "lacks acknowledged data" => format!("{subject} has all acknowledged writes again"),
                _ => format!("error ended at {subject}: {}", display_names::error_name(property)),
            };
            Some(Match { record: *event, at: *at, who, term, text, took: None, count: 1 })
        }
        _ => None,
    })
}

fn match_fault(
    look: &PredicateContext<'_>,
    fits: impl Fn(&Fault, FaultStatus) -> bool,
) -> Option<Match> {
    let faults = look.session.faults();
    let (fault, stage) = faults.into_iter().find(|(fault, stage)| fits(fault, *stage))?;
    let injected = injection(look.session, fault.id)?;
    let record = match stage {
        FaultStatus::Active => look.session.activation_of(fault.id).unwrap_or(injected),
        FaultStatus::Dormant | FaultStatus::Healed => injected,
    };
    let at = look.session.record(record).map_or(fault.at, |record| record.at);
    let text = crate::lab::text::fault_descriptions::broke(look.session, &fault);
    let who = target_of(look.session, &fault);
    Some(Match { record, at, who, term: None, text, took: None, count: 1 })
}

/// Returns the record at which a fault was injected.
fn injection(session: &Session, fault: FaultId) -> Option<EventId> {
    let found = session.milestones().find(|m| m.what == MilestoneEvent::Injected(fault))?;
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
    let from = injection(session, fault.id)?.0;
    let mut after =
        (from..from + TARGET_SEARCH_RECORDS).filter_map(|id| session.record(EventId(id)));
    after.find_map(|record| match &record.what {
        EventKind::Pulled { fault: of, lever: primitive } if *of == fault.id => {
            first_target(primitive)
        }
        _ => None,
    })
}

fn first_target(primitive: &FaultPrimitive) -> Option<Address> {
    primitive.groups().0.members().first().copied()
}

fn match_process_state(
    look: &PredicateContext<'_>,
    who: &Who,
    wanted: ProcessState,
) -> Option<Match> {
    let scene = look.session.scene();
    let found =
        scene.nodes.iter().find(|n| n.life == wanted && look.matches_node(who, Some(n.address)))?;
    let changed = |record: &&Record| {
        record.who == Some(found.address) && record.what == EventKind::Life(wanted)
    };
    let record = look.session.newest_records().find(changed);
    let who = Some(found.address);
    let unchanged =
        || Match { who, text: format!("{} is running", found.address), ..look.match_now() };
    Some(record.map_or_else(unchanged, |record| look.match_from_record(record)))
}

fn match_leader(look: &PredicateContext<'_>, who: &Who) -> Option<Match> {
    let scene = look.session.scene();
    let leading = scene.nodes.iter().filter(|node| look.is_leader(node.address));
    let found =
        leading.map(|node| node.address).find(|node| look.matches_node(who, Some(*node)))?;
    let took = |record: &&Record| {
        let role =
            matches!(record.what, EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, .. }));
        role && record.who == Some(found)
    };
    let record = look.session.newest_records().find(took);
    Some(record.map_or_else(
        || Match { who: Some(found), ..look.match_now() },
        |record| look.match_from_record(record),
    ))
}

fn match_from_finding(session: &Session, finding: &Finding) -> Match {
    let (who, term) = node_and_term(finding.subject);
    // If the violation is not about a particular node, use the node of the trace record at which it
    // was detected.
    let who = who.or_else(|| session.record(finding.event)?.who);
    let (record, at, text) = (finding.event, finding.at, findings::for_lesson(session, finding));
    Match { record, at, who, term, text, took: None, count: 1 }
}

const fn node_and_term(subject: Subject) -> (Option<Address>, Option<u64>) {
    match subject {
        Subject::Node(node) | Subject::Pair(node, _) => (Some(node), None),
        Subject::Call(client, _) => (Some(client), None),
        Subject::Epoch(epoch) => (None, Some(epoch)),
        Subject::World | Subject::Slot(_) | Subject::Key(_) => (None, None),
    }
}
