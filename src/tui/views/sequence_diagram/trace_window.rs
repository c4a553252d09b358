//! The input of the sequence diagram: a window of trace records and their annotations.
//!
//! A trace is too long to read on every frame, so the diagram reads a few thousand consecutive
//! records. An *annotation* is an extra row that describes a fault, or an oracle's finding.
//!
//! A *finding* is a violation of a property, which an oracle (a checker of the run) reported.
//! `TraceWindow::read` chooses these positions in the trace:
//!
//! ```text
//! 0                first          until           lookahead_end     next
//! ├────────────────┼──────────────┼───────────────┼─────────────────┤
//!  only crashes,    drawn as rows  read to learn   not read
//!  elections and                   the outcome of
//!  annotations                     messages
//! ```
//!
//! `next` is the run's current position. Unless an older event is selected, `until` equals `next`.

use faultlab_lab::session::outage_or_gray_failure;
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::text::{fault_descriptions, findings};
use faultlab_lab::trace_queries::node_states::StateHistory;
use faultlab_lab::trace_queries::standing::NodeRole;
use faultlab_lab::{Fault, FaultStatus, MilestoneEvent, Session};
use faultlab_protocols::oracles::{Finding, Severity, Signal, display_names};
use faultlab_protocols::protocols::facts::Quorum;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, EventId, EventKind, FaultId, Instant, Record, Span, Terminology, WorldSnapshot,
};

use crate::tui::views::view_inputs::{RunView, ViewOptions};
use crate::tui::widgets::theme::StyleRole;

/// Number of trace records read for the diagram. Slightly more may be read, because the first
/// record's id is rounded down to a multiple of `START_ALIGNMENT`.
const RECORDS_MAX: u32 = 2_500;
/// The diagram starts at a trace record whose id is a multiple of this, so that its start rarely
/// moves between frames.
const START_ALIGNMENT: u32 = 500;
/// Maximum number of crashes, restarts, pauses and elections that the diagram shows from before its
/// window of trace records.
const EARLIER_TRANSITIONS_MAX: usize = 12;
/// Maximum number of milestones (notable events) scanned for crashes and elections that precede the
/// records read for the diagram.
const MILESTONES_MAX: usize = 2_000;
/// Maximum number of extra records read past the end of the diagram, to learn whether its messages
/// were delivered or lost.
const LOOKAHEAD_MAX: u32 = 1_500;
/// If the selected event is far in the past, the diagram ends this many trace records after it,
/// rounded down to a multiple of `START_ALIGNMENT`.
const AFTER_SELECTED: u32 = 1_000;
/// Maximum number of oracle reports (findings raised or cleared) read per frame.
const SIGNALS_MAX: usize = 2_000;
/// Maximum number of trace records searched backwards for one to select when the user scrolls the
/// diagram up.
const LOOKBACK_MAX: usize = 2_000;
/// Number of most recent injections and heals that are shown regardless of age.
const RECENT_FAULT_EVENTS: usize = 4;
/// Properties whose violations get no annotation in the diagram. A violation of "available" already
/// appears as a client timeout. The other two describe the data on an isolated node, which the
/// diagram shows only once that data has an effect.
const UNANNOTATED: [&str; 3] = ["available", "diverged log", "lacks acknowledged data"];
/// Repeated findings of one kind within this interval are shown once.
const DEDUP_WINDOW: Span = Span::secs(1);

/// Where the sequence diagram reads its trace records from.
#[derive(Clone, Copy, Debug)]
pub(super) enum RecordSource<'a> {
    /// The trace of a simulated run.
    Run(&'a Session),
    /// A handwritten list of records indexed by event id, for tests.
    #[cfg_attr(not(test), expect(dead_code, reason = "tests build traces by hand"))]
    List(&'a [Record]),
}

impl<'a> RecordSource<'a> {
    /// Returns the trace record with the given id, if it is still stored.
    pub(super) fn record(self, id: EventId) -> Option<&'a Record> {
        match self {
            RecordSource::Run(session) => session.record(id),
            RecordSource::List(records) => records.get(id.0 as usize),
        }
    }
}

/// An annotation on a record, such as a fault description or an oracle finding.
#[derive(Clone, Debug)]
pub(super) struct Annotation {
    /// The id of the trace record that the annotation refers to.
    pub(super) record_id: EventId,
    /// Alternative captions, longest first.
    pub(super) captions: Vec<String>,
    /// The nodes or clients whose lifelines get a `▲` marker in the annotation's row.
    pub(super) marked_lifelines: Vec<Address>,
    /// The annotation's style, which shows whether it describes a fault, a heal, an error or a
    /// failure.
    pub(super) style: StyleRole,
}

/// The range of consecutive trace records from which the sequence diagram is drawn, with its
/// annotations.
#[derive(Debug)]
pub(super) struct TraceWindow<'a> {
    /// The source of records, including those outside the window.
    pub(super) source: RecordSource<'a>,
    /// The consecutive records in the window.
    pub(super) records: Vec<&'a Record>,
    /// Crashes, restarts, pauses and elections that precede `records` but are still shown in the
    /// diagram.
    pub(super) earlier_transitions: Vec<&'a Record>,
    /// The id of the first record past the end of the diagram. Later records are read only to learn
    /// the outcome of messages.
    pub(super) until: EventId,
    /// Whether the window ends at the run's current position.
    pub(super) ends_at_present: bool,
    /// The world state at the run's current position.
    pub(super) snapshot: &'a WorldSnapshot,
    /// The protocol's terminology.
    pub(super) terminology: &'static Terminology,
    /// The network's longest latency if there are no faults.
    pub(super) latency: Span,
    /// The protocol's quorum, if it has one.
    pub(super) quorum: Option<Quorum>,
    /// The annotations, in record order.
    pub(super) annotations: Vec<Annotation>,
    /// The trace records in the most recent causal chain from a fault to a failure. Their rows get
    /// the highest display priority.
    pub(super) chain_records: Vec<EventId>,
    /// Whether labels include the values that are read and written, which need a legend.
    pub(super) shows_values: bool,
    /// The short names of written values, such as `5b`.
    pub(super) values: ValueNames,
}

impl<'a> TraceWindow<'a> {
    /// Reads the window that ends at the current position, or the one that contains the selected
    /// event.
    pub(super) fn read(run: &RunView<'a>, options: &ViewOptions<'_>) -> TraceWindow<'a> {
        let session = run.session;
        let next = session.next_record().0;

        // End the diagram shortly after the selected event. Align the end, so that the diagram does
        // not shift each time the user selects another row.
        let until = match options.event {
            Some(selected) => align_down(selected.0.saturating_add(AFTER_SELECTED)).min(next),
            None => next,
        };
        let oldest_stored = session.memory_begins().0;
        let first = align_down(until.saturating_sub(RECORDS_MAX)).max(oldest_stored).min(until);
        let lookahead_end = until.saturating_add(LOOKAHEAD_MAX).min(next);
        let records = (first..lookahead_end).map_while(|id| session.record(EventId(id))).collect();

        let chain = run.chains.first();
        TraceWindow {
            source: RecordSource::Run(session),
            records,
            earlier_transitions: earlier_transitions(session, EventId(first)),
            until: EventId(until),
            ends_at_present: until == next,
            snapshot: run.snapshot,
            terminology: run.terminology(),
            latency: session.scenario().network.longest_latency(),
            quorum: session.quorum(run.snapshot),
            annotations: annotations(run, EventId(first), EventId(until)),
            chain_records: chain.map_or_default(|chain| chain.path.clone()),
            shows_values: true,
            values: ValueNames::of_run(session),
        }
    }

    /// Returns the id of the last record that the diagram can show.
    pub(super) const fn last_record(&self) -> EventId {
        EventId(self.until.0.saturating_sub(1))
    }

    /// Returns how the nodes' states change within the window.
    pub(super) fn history(&self) -> StateHistory {
        if let RecordSource::Run(session) = self.source {
            let first = self.records.first().map_or(EventId(0), |record| record.id);
            return StateHistory::between(session, first, self.last_record());
        }
        let mut history = StateHistory::default();
        for record in &self.records {
            history.observe(record);
        }
        history
    }

    /// Returns a node's process state, role and epoch at the run's current position.
    pub(super) fn node_status(&self, node: Address) -> Option<NodeRole> {
        match self.source {
            RecordSource::Run(session) => session.role_of(self.snapshot, node),
            RecordSource::List(_) => NodeRole::of(self.snapshot, self.terminology, node),
        }
    }

    /// Finds a record inside or outside the window.
    pub(super) fn record(&self, id: EventId) -> Option<&'a Record> {
        match self.index_of(id) {
            Some(index) => Some(self.records[index]),
            None => self.source.record(id),
        }
    }

    /// Finds the first causal parent of a record, inside or outside the window.
    pub(super) fn cause_of(&self, record: &Record) -> Option<&'a Record> {
        self.record(record.because.first()?.id())
    }

    /// Returns the nearest record before `id`. Selecting that record scrolls the diagram up. Skips
    /// `Sent` records, because a message may be drawn further down, where it arrives.
    pub(super) fn before(&self, id: EventId) -> Option<EventId> {
        let earlier_ids = (0..id.0).rev().take(LOOKBACK_MAX).map(EventId);
        earlier_ids
            .filter_map(|id| self.record(id))
            .find(|record| !matches!(record.what, EventKind::Sent { .. }))
            .map(|record| record.id)
    }

    /// Returns the index of a record in the window.
    pub(super) fn index_of(&self, id: EventId) -> Option<usize> {
        let first = self.records.first()?.id;
        let index = id.0.checked_sub(first.0)? as usize;
        (index < self.records.len()).then_some(index)
    }
}

/// Rounds a record id down to a multiple of `START_ALIGNMENT`.
const fn align_down(id: u32) -> u32 {
    id / START_ALIGNMENT * START_ALIGNMENT
}

/// Finds the last process state changes and elections before a record.
fn earlier_transitions(session: &Session, first: EventId) -> Vec<&Record> {
    let earlier = session.milestones().rev().skip_while(|milestone| milestone.record >= first);
    let transitions = earlier.take(MILESTONES_MAX).filter(|milestone| match milestone.event {
        MilestoneEvent::StateChanged(..) => true,
        // A leader at time zero was configured, not elected.
        MilestoneEvent::Elected { .. } => milestone.at > Instant::ZERO,
        _ => false,
    });
    transitions
        .take(EARLIER_TRANSITIONS_MAX)
        .filter_map(|milestone| session.record(milestone.record))
        .collect()
}

/// The injection or healing of a fault.
struct FaultEvent {
    record: EventId,
    fault: FaultId,
    is_heal: bool,
}

/// Builds the annotations for fault injections, heals and oracle findings from the record `first`
/// up to `until`.
///
/// A fault from before `first` is also annotated if it is unhealed or among the most recent. So are
/// the first errors and failures that followed it.
fn annotations(run: &RunView<'_>, first: EventId, until: EventId) -> Vec<Annotation> {
    let fault_events: Vec<FaultEvent> = run
        .session
        // Every injection and heal so far, oldest first.
        .fates()
        .map(|(record, fault, status)| FaultEvent {
            record,
            fault,
            is_heal: status == FaultStatus::Healed,
        })
        .take_while(|event| event.record < until)
        .collect();

    let mut annotations = fault_annotations(run, &fault_events, first);
    annotations.extend(finding_annotations(run.session, &fault_events, first, until));
    annotations.sort_by_key(|annotation| annotation.record_id);
    annotations
}

fn fault_annotations(
    run: &RunView<'_>,
    fault_events: &[FaultEvent],
    first: EventId,
) -> Vec<Annotation> {
    let mut annotations = Vec::new();
    for (index, event) in fault_events.iter().enumerate() {
        let Some((fault, status)) = run.faults.iter().find(|(fault, _)| fault.id == event.fault)
        else {
            continue;
        };
        let is_healed = event.is_heal || *status == FaultStatus::Healed;
        let is_among_latest = index + RECENT_FAULT_EVENTS >= fault_events.len();
        let is_old = event.record < first && !is_among_latest;
        // Skip an old fault that has been healed. Also skip a fault that crashes, pauses or
        // restarts a node, because the diagram already has a row for that event.
        if (is_old && is_healed) || changes_process_state(run.session, event.record) {
            continue;
        }
        annotations.push(annotate_fault(run.session, event, fault, *status));
    }
    annotations
}

/// Describes an injection or a heal. `status` is the fault's status at the run's current position.
fn annotate_fault(
    session: &Session,
    event: &FaultEvent,
    fault: &Fault,
    status: FaultStatus,
) -> Annotation {
    let title = fault.spec.title();
    let captions = if event.is_heal {
        vec![format!("healed: {title}"), format!("{} is healed", fault.id)]
    } else {
        vec![fault_descriptions::describe_with_status(session, fault, status), title.to_owned()]
    };
    Annotation {
        record_id: event.record,
        captions,
        marked_lifelines: session.targets_of(fault.id).unwrap_or_default().to_vec(),
        style: if event.is_heal { StyleRole::Healed } else { StyleRole::Active },
    }
}

/// Annotates the findings before `until`, without repeats. Before the record `first`, only the
/// first violation of each property after each injection or heal is annotated.
fn finding_annotations(
    session: &Session,
    fault_events: &[FaultEvent],
    first: EventId,
    until: EventId,
) -> Vec<Annotation> {
    let newest_first: Vec<&Finding> = session
        .signals_before(until)
        .take(SIGNALS_MAX)
        .filter_map(Signal::raised)
        .filter(|finding| deserves_annotation(session, finding))
        .collect();

    let mut annotations = Vec::new();
    // When each property was last violated, keyed by the number of fault events before that.
    let mut last_violated: SmallMap<(usize, &str), Instant> = SmallMap::new();
    for finding in newest_first.into_iter().rev() {
        let fault_count = fault_events.partition_point(|event| event.record <= finding.event);
        let property = canonical_property(finding.property);

        // Annotate each property only once per fault, even if many nodes violate it. Annotate it
        // again only within the diagram's range, after `DEDUP_WINDOW` without such a finding.
        let is_new = match last_violated.insert((fault_count, property), finding.at) {
            Some(previous) => finding.event >= first && finding.at.since(previous) >= DEDUP_WINDOW,
            None => true,
        };
        if is_new {
            annotations.push(annotate_finding(session, finding));
        }
    }
    annotations
}

/// Returns `false` for a property in `UNANNOTATED`, and for a finding that only reflects that a
/// node was crashed, paused or partitioned.
fn deserves_annotation(session: &Session, finding: &Finding) -> bool {
    let Finding { property, subject, at, .. } = *finding;
    !UNANNOTATED.contains(&property)
        && !outage_or_gray_failure::was_plain_outage(session, property, subject, at)
}

fn annotate_finding(session: &Session, finding: &Finding) -> Annotation {
    let description = findings::headline(&session.evidence(finding));
    let violation = display_names::for_property(finding.property).violation;
    let is_failure = finding.grade >= Severity::Failure;
    Annotation {
        record_id: finding.event,
        captions: vec![description, violation.to_owned()],
        marked_lifelines: Vec::new(),
        style: if is_failure { StyleRole::Failure } else { StyleRole::Error },
    }
}

/// Maps properties that report the same problem to one name, so that the problem is annotated once.
/// For example, "stale leader" becomes "two leaders".
const fn canonical_property(property: &'static str) -> &'static str {
    match property.as_bytes() {
        b"stale leader" => "two leaders",
        b"regular" => "linearizable",
        b"one certificate a number" | b"state machine safety" => "agreement",
        b"AC5 termination" | b"non-blocking" => "in doubt",
        _ => property,
    }
}

/// Returns whether the injection or heal at record `id` crashes, pauses, resumes or restarts a
/// node. It is taken to do so if one of the next two records is such a change.
fn changes_process_state(session: &Session, id: EventId) -> bool {
    let mut next_records = (id.0 + 1..=id.0 + 2).filter_map(|id| session.record(EventId(id)));
    next_records.any(|record| matches!(record.what, EventKind::StateChanged(_)))
}
