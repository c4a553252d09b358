//! The input of the sequence diagram: a window of trace records and their annotations.

use crate::lab::scenario::facts::Quorum;
use crate::lab::session::outage_or_gray_failure;
use crate::lab::text::fault_descriptions;
use crate::lab::text::values::ValueNames;
use crate::lab::trace_queries::node_states::StateHistory;
use crate::lab::trace_queries::standing::Standing;
use crate::lab::{FaultStatus, MilestoneEvent, Session};
use crate::oracles::{Finding, Severity, Signal, display_names};
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::{Address, EventId, EventKind, Instant, Record, Span, Terminology, WorldSnapshot};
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
    /// The longest that the network takes by itself.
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
    pub(super) values: ValueNames,
}

impl<'a> TraceWindow<'a> {
    /// Reads the window that ends at the current position, or the one that contains the selected
    /// event.
    pub(super) fn read(run: &RunView<'a>, options: &ViewOptions<'_>) -> TraceWindow<'a> {
        let session = run.session;
        let next = session.next_record().0;
        // End the diagram shortly after the selected event. Round the end down to a multiple of
        // `START_ALIGNMENT`, so that the diagram does not shift each time the user selects another
        // row.
        let after =
            |id: EventId| id.0.saturating_add(AFTER_SELECTED) / START_ALIGNMENT * START_ALIGNMENT;
        let selected = options.event.map(after);
        let until = selected.filter(|until| *until < next).unwrap_or(next);
        let first = until.saturating_sub(RECORDS_MAX) / START_ALIGNMENT * START_ALIGNMENT;
        let first = first.max(session.memory_begins().0).min(until);
        let last = until.saturating_add(LOOKAHEAD_MAX).min(next);
        let records = (first..last).map_while(|id| session.record(EventId(id))).collect();
        let chain = run.chains.first();
        TraceWindow {
            source: RecordSource::Run(session),
            records,
            earlier_transitions: earlier_transitions(session, EventId(first)),
            until: EventId(until),
            ends_at_present: until == next,
            snapshot: run.scene,
            terminology: run.words(),
            latency: session.scenario().network.longest_latency(),
            quorum: session.quorum(run.scene),
            annotations: annotations(run, EventId(first), EventId(until)),
            chain_records: chain.map_or_else(Vec::new, |chain| chain.path.clone()),
            shows_values: true,
            values: ValueNames::of_run(session),
        }
    }

    pub(super) fn history(&self) -> StateHistory {
        let first = self.records.first().map_or(EventId(0), |record| record.id);
        if let RecordSource::Run(session) = self.source {
            return StateHistory::between(session, first, EventId(self.until.0.saturating_sub(1)));
        }
        let mut history = StateHistory::default();
        self.records.iter().for_each(|record| history.observe(record));
        history
    }

    /// Returns what a node is at the run's current position.
    pub(super) fn standing(&self, node: Address) -> Option<Standing> {
        match self.source {
            RecordSource::Run(session) => session.standing_of(self.snapshot, node),
            RecordSource::List(_) => Standing::of(self.snapshot, self.terminology, node),
        }
    }

    /// Finds a record inside or outside the window.
    pub(super) fn record(&self, id: EventId) -> Option<&'a Record> {
        match self.index_of(id) {
            Some(place) => Some(self.records[place]),
            None => self.source.record(id),
        }
    }

    /// Returns the nearest record before `id`. Selecting that record scrolls the diagram up. Skips
    /// `Sent` records, because a message may be drawn further down, where it arrives.
    pub(super) fn before(&self, id: EventId) -> Option<EventId> {
        let earlier = (0..id.0).rev().take(LOOKBACK_MAX).map(EventId);
        let mut reported = earlier.filter_map(|id| self.record(id));
        reported
            .find(|record| !matches!(record.what, EventKind::Sent { .. }))
            .map(|record| record.id)
    }

    /// Returns the index of a record in the window.
    pub(super) fn index_of(&self, id: EventId) -> Option<usize> {
        let first = self.records.first()?.id;
        let place = id.0.checked_sub(first.0)? as usize;
        (place < self.records.len()).then_some(place)
    }
}

/// Finds the last process state changes and elections before a record.
fn earlier_transitions(session: &Session, first: EventId) -> Vec<&Record> {
    let earlier = session.milestones().rev().skip_while(|milestone| milestone.record >= first);
    let turns = earlier.take(MILESTONES_MAX).filter(|milestone| match milestone.what {
        MilestoneEvent::Life(..) => true,
        MilestoneEvent::Leads { .. } => milestone.at > Instant::ZERO,
        _ => false,
    });
    turns
        .take(EARLIER_TRANSITIONS_MAX)
        .filter_map(|milestone| session.record(milestone.record))
        .collect()
}

/// Builds the annotations for fault injections, heals and oracle findings from the record `first`
/// up to `until`.
///
/// A fault from before `first` is also annotated if it is unhealed or among the most recent. So are
/// the first errors and failures that followed it.
fn annotations(run: &RunView<'_>, first: EventId, until: EventId) -> Vec<Annotation> {
    let session = run.session;
    let mut remarks: Vec<Annotation> = Vec::new();
    let fault_events: Vec<_> = session.fates().take_while(|(record, ..)| *record < until).collect();
    for (place, &(record_id, id, stage)) in fault_events.iter().enumerate() {
        let Some((fault, now)) = run.faults.iter().find(|(fault, _)| fault.id == id) else {
            continue;
        };
        let heals = stage == FaultStatus::Healed;
        let is_unhealed = *now != FaultStatus::Healed && !heals;
        // Skip an old fault that has been healed. Also skip a fault that crashes, pauses or
        // restarts a node, because the diagram already has a row for that event.
        let is_old =
            record_id < first && !is_unhealed && place + RECENT_FAULT_EVENTS < fault_events.len();
        if is_old || changes_process_state(session, record_id) {
            continue;
        }
        let variant = fault.spec.title();
        let (captions, style) = if heals {
            (vec![format!("healed: {variant}"), format!("{id} is healed")], StyleRole::Healed)
        } else {
            (
                vec![
                    fault_descriptions::describe_with_status(session, fault, *now),
                    variant.to_owned(),
                ],
                StyleRole::Active,
            )
        };
        let marked_lifelines = session.targets_of(id).unwrap_or_default().to_vec();
        remarks.push(Annotation { record_id, captions, marked_lifelines, style });
    }
    let found = session.signals_before(until).take(SIGNALS_MAX).filter_map(Signal::raised);
    let mut found: Vec<&Finding> =
        found.filter(|found| !UNANNOTATED.contains(&found.property)).collect();
    found.retain(|found| {
        !outage_or_gray_failure::was_plain_outage(session, found.property, found.subject, found.at)
    });
    found.reverse();
    let mut reported: SmallMap<(usize, &str), Instant> = SmallMap::new();
    for finding in found {
        // Annotate each property only once per fault, even if many nodes violate it. Annotate it
        // again only within the diagram's range, after `DEDUP_WINDOW` without such a finding.
        let fault = fault_events.partition_point(|(record, ..)| *record <= finding.event);
        let what = canonical_property(finding.property);
        let before = reported.insert((fault, what), finding.at);
        let is_new = |before| finding.event >= first && finding.at.since(before) >= DEDUP_WINDOW;
        if before.is_none_or(is_new) {
            let style = if finding.grade < Severity::Failure {
                StyleRole::Error
            } else {
                StyleRole::Failure
            };
            let violation = display_names::for_property(finding.property).violation.to_owned();
            let captions =
                vec![fault_descriptions::headline(&session.evidence(finding)), violation];
            let record_id = finding.event;
            remarks.push(Annotation { record_id, captions, marked_lifelines: Vec::new(), style });
        }
    }
    remarks.order_by_key(|remark| remark.record_id);
    remarks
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

/// Returns whether a node crashes, pauses, resumes or restarts in one of the two trace records
/// after `id`.
fn changes_process_state(session: &Session, id: EventId) -> bool {
    let next = (id.0 + 1..=id.0 + 2).filter_map(|id| session.record(EventId(id)));
    next.into_iter().any(|record| matches!(record.what, EventKind::Life(_)))
}
