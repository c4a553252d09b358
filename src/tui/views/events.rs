//! The events pane: a list of what happened in the run, newest last.
//!
//! The list has three kinds of `Line`:
//!
//! - A *notable* trace record, such as a crash or an election, has a line of its own.
//! - A *finding* is an error or a failure that an oracle (a checker of the run) reported. It
//!   appears below the record that raised it.
//! - Consecutive *routine* records share a line of counts: `· 4 heartbeats, 2 messages in 80 ms`.
//!
//! The list is built by reading the trace backwards, so lines are stored newest first: index 0 is
//! at the bottom of the pane. A line wraps over several screen rows if the pane is narrow.

use std::iter::Peekable;

use faultlab_lab::text::trace_record::describe;
use faultlab_lab::{Kind, Milestone, MilestoneEvent, Session};
use faultlab_protocols::oracles::Severity;
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_sim::{
    Address, CallEvent, CausalParent, ClientReport, DropReason, EventId, EventKind, FaultId,
    Instant, MessageClass, ProtocolEvent, Record, Role, Span, event_and_timer_text,
};
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use super::{
    RECORDS_READ_MAX, draw_pane_border, findings_so_far, is_finding, is_selected,
    milestones_so_far, scroll_of,
};
use crate::tui::widgets::event_glyphs;
use crate::tui::widgets::styled_row::{self, Row, rows};
use crate::tui::widgets::theme::StyleRole;

/// The event list is built by reading the trace backwards. If the selected event is far in the
/// past, reading starts this many records after that event.
const AFTER_SELECTED: u32 = 400;
/// The column at which the text of a line continues, after the time and the symbol.
const INDENT: usize = 12;

/// The pane that lists events.
#[derive(Debug)]
pub(crate) struct Events;

/// One entry of the event list.
#[derive(Debug)]
enum Line<'a> {
    /// A notable record, which gets its own row.
    Notable(&'a Record),
    /// An error or failure that an oracle found, with the id of the trace record that raised it.
    Finding(EventId, &'a Milestone),
    /// Consecutive routine records, collapsed into one row of counts.
    Routine(RoutineCounts),
}

/// Counts, by kind, of consecutive routine trace records (such as probes and timers) that the event
/// list collapses into one row.
#[derive(Clone, Copy, Debug, Default)]
struct RoutineCounts {
    newest_at: Instant,
    oldest_at: Instant,
    newest_record: EventId,
    probes: usize,
    messages: usize,
    disk_writes: usize,
    timers: usize,
    log_updates: usize,
    store_updates: usize,
    state_changes: usize,
    retries: usize,
    requests: usize,
    responses: usize,
    failed_calls: usize,
    dropped: usize,
    /// A fault that dropped one of the messages.
    dropped_by: Option<FaultId>,
    /// Number of errors that a fault-tolerance mechanism stopped from spreading.
    contained: usize,
    /// The name of a mechanism that contained an error.
    contained_by: &'static str,
}

impl View for Events {
    fn pane(&self) -> Pane {
        Pane::Events
    }

    fn title(&self) -> &'static str {
        "Events"
    }

    fn render(
        &self,
        run: &RunView<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let note = Row::new(options.theme).say(StyleRole::Muted, " simulated time, newest last ");
        let inner = draw_pane_border(self, &note, options, area, buf);
        if inner.is_empty() {
            return;
        }

        let width = usize::from(inner.width);
        let height = usize::from(inner.height);
        let scroll = scroll_of(Pane::Events, options);
        let list = EventList {
            run,
            options,
            width,
            lines: read_lines(run.session, options.event, scroll + height),
        };

        // Fill the pane from the bottom up, with whole lines only.
        let mut bottom_up = Vec::new();
        for line in list.lines.iter().skip(list.bottom_line(scroll, height)) {
            let line_rows = list.wrap(line);
            if bottom_up.len() + line_rows.len() > height && !bottom_up.is_empty() {
                break;
            }
            bottom_up.extend(line_rows.into_iter().rev().map(|row| (line, row)));
        }

        for ((line, row), row_area) in bottom_up.iter().rev().zip(rows(inner)) {
            row.draw(row_area, buf);
            let target = Selection::Record(line.id());
            if is_selected(options, target) && !line.is_routine() {
                styled_row::select(row_area, options.theme, buf);
            }
            hits.push(Hit { area: row_area, pane: Pane::Events, target });
        }
    }
}

/// The lines of the event list, and what is needed to wrap them to the pane's width.
struct EventList<'a> {
    run: &'a RunView<'a>,
    options: &'a ViewOptions<'a>,
    width: usize,
    /// Newest first.
    lines: Vec<Line<'a>>,
}

impl<'a> EventList<'a> {
    fn wrap(&self, line: &Line<'_>) -> Vec<Row<'a>> {
        line.row(self.run, self.options, self.width).wrapped(self.width, INDENT)
    }

    /// Returns the index of the line to draw at the bottom of the pane. That is normally `scroll`,
    /// but if the selected line would then be hidden, the list is centred on it.
    fn bottom_line(&self, scroll: usize, height: usize) -> usize {
        let selected = self.options.event.and_then(|id| {
            self.lines.iter().position(|line| !line.is_routine() && line.id() == id)
        });
        let bottom = match selected {
            // The selected line is below the pane, or above it. Put it in the middle row.
            Some(index) if index < scroll || self.bottom_of_page(index, height) > scroll => {
                self.bottom_of_page(index, height / 2 + 1)
            }
            _ => scroll,
        };
        // Stop scrolling once the oldest line is at the top of the pane.
        let oldest = self.lines.len().saturating_sub(1);
        bottom.min(self.bottom_of_page(oldest, height))
    }

    /// Returns the index of the line at the bottom of a page of `height` rows, if the line at index
    /// `top` is at its top.
    fn bottom_of_page(&self, top: usize, height: usize) -> usize {
        let mut bottom = top;
        let mut used = 0;
        for (index, line) in self.lines.iter().enumerate().take(top + 1).rev() {
            used += self.wrap(line).len();
            if used > height {
                break;
            }
            bottom = index;
        }
        bottom
    }
}

/// Builds the event list, newest first, stopping once it has more than `wanted` lines and includes
/// the selected event.
fn read_lines(session: &Session, selected: Option<EventId>, wanted: usize) -> Vec<Line<'_>> {
    let next = session.next_record();
    // The trace is read backwards, for at most `RECORDS_READ_MAX` records. To reach a selected
    // event that is far in the past, start shortly after it instead of at the newest record.
    let end = match selected {
        Some(id) if next.0.saturating_sub(id.0) > RECORDS_READ_MAX as u32 / 2 => {
            id.0 + AFTER_SELECTED
        }
        _ => next.0,
    };
    let records = (0..end).rev().map_while(|id| session.record(EventId(id)));
    let mut findings =
        findings_so_far(session).skip_while(|finding| finding.record.0 >= end).peekable();

    let mut lines = Vec::new();
    let mut routine = RoutineCounts::default();
    let mut is_selection_unread = selected.is_some_and(|id| id < next);
    for record in records.take(RECORDS_READ_MAX) {
        let is_selected = selected == Some(record.id);
        if is_selected {
            is_selection_unread = false;
        }
        let raised_findings = take_findings_at(&mut findings, record.id);
        if raised_findings.is_empty() && !is_selected && !is_notable(record) {
            routine.add(record);
            continue;
        }

        routine.flush(&mut lines);
        lines.extend(raised_findings.into_iter().map(|finding| Line::Finding(record.id, finding)));
        lines.push(Line::Notable(record));
        if !is_selection_unread && lines.len() > wanted {
            break;
        }
    }
    routine.flush(&mut lines);

    if lines.len() <= wanted {
        let oldest = EventId(end.saturating_sub(RECORDS_READ_MAX as u32));
        lines.extend(earlier_milestones(session, oldest).take(wanted - lines.len()));
    }
    lines
}

/// Returns lines for the milestones (notable events) that precede the trace record `oldest`. They
/// extend the event list into the past, beyond the limited number of records that a frame reads.
fn earlier_milestones(session: &Session, oldest: EventId) -> impl Iterator<Item = Line<'_>> {
    milestones_so_far(session)
        .skip_while(move |milestone| milestone.record >= oldest)
        .filter(|milestone| milestone.kind() != Kind::Commit)
        .filter_map(|milestone| {
            if is_finding(milestone) {
                Some(Line::Finding(milestone.record, milestone))
            } else {
                session.record(milestone.record).map(Line::Notable)
            }
        })
}

/// Removes the findings raised at the trace record `record` from the front of `findings`, and
/// returns them.
fn take_findings_at<'a>(
    findings: &mut Peekable<impl Iterator<Item = &'a Milestone>>,
    record: EventId,
) -> Vec<&'a Milestone> {
    let mut raised = Vec::new();
    while let Some(finding) = findings.next_if(|finding| finding.record >= record) {
        raised.push(finding);
    }
    raised
}

/// Returns whether a trace record gets its own row in the event list, instead of being counted as
/// routine.
fn is_notable(record: &Record) -> bool {
    match &record.what {
        EventKind::Sent { .. }
        | EventKind::Saved { .. }
        | EventKind::Synced { .. }
        | EventKind::Missing(_)
        | EventKind::Call(_) => false,
        // Of the delivered and dropped messages, list only control messages. Requests, replies and
        // probes are counted.
        EventKind::Delivered { detail, .. } | EventKind::Dropped { detail, .. } => {
            detail.kind.nature == MessageClass::Control
        }
        // List a node's timeout if a missing message caused it, since no other row shows that. Skip
        // the timer of a probe period, which fires whether or not a message is missing.
        EventKind::Fired { timer } => {
            let is_at_node = record.who.is_some_and(Address::is_node);
            is_caused_by_absence(record)
                && is_at_node
                && TimerPurpose::of(timer) != Some(TimerPurpose::ProbePeriod)
        }
        EventKind::Noted(event) => is_notable_protocol_event(event),
        // List a request that the client gave up on, and a monitor's verdict on a node.
        EventKind::Client(report) => {
            matches!(report, ClientReport::Abandoned { .. } | ClientReport::HealthChanged { .. })
        }
        // Every node boots at time zero, so only restarts are shown.
        EventKind::Booted => record.at > Instant::ZERO,
        _ => true,
    }
}

/// Returns whether an event that a protocol reported about itself gets its own row.
fn is_notable_protocol_event(event: &ProtocolEvent) -> bool {
    match event {
        ProtocolEvent::Role { epoch, role, .. } => {
            let is_initial_role = *epoch == 0;
            // In protocols such as Tendermint, the proposer changes every round. List only the node
            // that becomes proposer, not the one that goes back to being a validator.
            !is_initial_role && *role != Role::Validator
        }
        ProtocolEvent::Appended { .. }
        | ProtocolEvent::Prepared { .. }
        | ProtocolEvent::Decided { .. }
        | ProtocolEvent::ValueStored(_)
        | ProtocolEvent::Superseded(_)
        | ProtocolEvent::Stored { .. }
        | ProtocolEvent::Contained { .. } => false,
        _ => true,
    }
}

/// Returns whether a record happened because a message did not arrive, as a timeout does.
fn is_caused_by_absence(record: &Record) -> bool {
    record.because.iter().any(|cause| matches!(cause, CausalParent::LackOf(_)))
}

impl RoutineCounts {
    /// Adds a trace record to the count for its kind. Records must be added newest first.
    fn add(&mut self, record: &Record) {
        if self.total() == 0 {
            self.newest_at = record.at;
            self.newest_record = record.id;
        }
        self.oldest_at = record.at;

        match &record.what {
            EventKind::Delivered { detail, .. } => {
                if detail.kind.nature == MessageClass::Probe {
                    self.probes += 1;
                } else {
                    self.messages += 1;
                }
            }
            EventKind::Dropped { why, .. } => {
                self.dropped += 1;
                if let DropReason::Fault(fault) = why {
                    self.dropped_by = Some(*fault);
                }
            }
            EventKind::Call(CallEvent::Failed { .. }) => self.failed_calls += 1,
            EventKind::Saved { .. } => self.disk_writes += 1,
            EventKind::Fired { .. } => self.timers += 1,
            EventKind::Client(report) => self.add_client_report(record.who, report),
            EventKind::Noted(event) => self.add_protocol_event(event),
            // Other records are not counted. Sends and syncs would count twice: a message is
            // counted when it is delivered or dropped, and a disk write when it is issued.
            _ => {}
        }
    }

    fn add_client_report(&mut self, reporter: Option<Address>, report: &ClientReport) {
        // A monitor's probe is not a client request. It is counted when it is delivered.
        if matches!(reporter, Some(Address::Monitor(_))) {
            return;
        }
        match report {
            ClientReport::Called { .. } => self.requests += 1,
            ClientReport::Returned { .. } => self.responses += 1,
            ClientReport::Retried { .. } => self.retries += 1,
            _ => {}
        }
    }

    fn add_protocol_event(&mut self, event: &ProtocolEvent) {
        match event {
            ProtocolEvent::Contained { by, .. } => {
                self.contained += 1;
                self.contained_by = by;
            }
            ProtocolEvent::ValueStored(_) | ProtocolEvent::Stored { .. } => self.store_updates += 1,
            ProtocolEvent::Appended { .. }
            | ProtocolEvent::Prepared { .. }
            | ProtocolEvent::Decided { .. } => self.log_updates += 1,
            _ => self.state_changes += 1,
        }
    }

    fn total(&self) -> usize {
        let messages = self.probes + self.messages + self.dropped;
        let protocol_events =
            self.log_updates + self.store_updates + self.state_changes + self.contained;
        let client_events = self.requests + self.retries + self.responses + self.failed_calls;
        messages + self.disk_writes + self.timers + protocol_events + client_events
    }

    /// Appends the accumulated counts of routine records to `lines` as one row, if there are any,
    /// and resets them.
    fn flush(&mut self, lines: &mut Vec<Line<'_>>) {
        if self.total() > 0 {
            lines.push(Line::Routine(*self));
        }
        *self = RoutineCounts::default();
    }

    /// Builds the row of counts. Dropped messages and contained errors come first, and the other
    /// counts follow in the longest wording that fits. Requests, or else timers, are named only if
    /// nothing else was itemised.
    fn row<'a>(&self, options: &ViewOptions<'a>, width: usize) -> Row<'a> {
        let mut row = time_row(options, self.newest_at);
        if self.dropped > 0 {
            let messages = english::count(self.dropped, "message");
            let by = self.dropped_by.map_or_default(|fault| format!(" by {fault}"));
            row.add(StyleRole::Lost, format!("✗ {messages} dropped{by}  "));
        }
        if self.contained > 0 {
            let by = faultlab_protocols::mechanisms::title(self.contained_by);
            row.add(StyleRole::Contained, format!("▣ {} contained by {by}  ", self.contained));
        }

        let counts = self.itemised_counts();
        if !counts.is_empty() {
            // If no wording fits in the rest of the row, leave these counts out instead of
            // wrapping.
            let mut wordings = self.wordings(&counts).into_iter();
            let fitting = wordings.find(|text| row.width() + text.width() <= width);
            row.add(StyleRole::Muted, fitting.unwrap_or_default());
        } else if self.requests > 0 {
            row.add(StyleRole::Muted, format!("· {}", english::count(self.requests, "request")));
        } else if self.dropped + self.contained == 0 {
            row.add(StyleRole::Muted, format!("· {}", english::count(self.timers, "timer")));
        }
        row
    }

    /// Lists the counts that are not zero, such as `3 heartbeats`. Leaves out requests and timers.
    fn itemised_counts(&self) -> Vec<String> {
        let counts = [
            (self.responses, "response"),
            (self.failed_calls, "failed call"),
            (self.probes, "heartbeat"),
            (self.messages, "message"),
            (self.disk_writes, "disk write"),
            (self.log_updates, "log update"),
            (self.store_updates, "update"),
            (self.state_changes, "state change"),
            (self.retries, "repeated attempt"),
        ];
        counts
            .into_iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, noun)| english::count(count, noun))
            .collect()
    }

    /// Returns alternative summaries of the routine events, longest first.
    fn wordings(&self, itemised_counts: &[String]) -> [String; 3] {
        let period = match self.newest_at.since(self.oldest_at) {
            Span::ZERO => String::new(),
            period => format!(" in {}", event_and_timer_text::format_duration(period)),
        };
        let total = english::count(self.total() - self.dropped - self.contained, "routine event");
        [
            format!("· {}{period}", itemised_counts.join(", ")),
            format!("· {total}{period}"),
            format!("· {total}"),
        ]
    }
}

impl Line<'_> {
    fn id(&self) -> EventId {
        match self {
            Line::Notable(record) => record.id,
            Line::Finding(id, _) => *id,
            Line::Routine(counts) => counts.newest_record,
        }
    }

    const fn is_routine(&self) -> bool {
        matches!(self, Line::Routine(_))
    }

    fn row<'a>(&self, run: &RunView<'_>, options: &ViewOptions<'a>, width: usize) -> Row<'a> {
        match self {
            Line::Routine(counts) => counts.row(options, width),
            Line::Finding(_, finding) => finding_row(finding, options),
            Line::Notable(record) => record_row(record, run, options),
        }
    }
}

fn finding_row<'a>(finding: &Milestone, options: &ViewOptions<'a>) -> Row<'a> {
    let is_classified = matches!(finding.event, MilestoneEvent::Found(_, Severity::Failure, _));
    let (style, prefix) = match finding.kind() {
        // The description of this finding already starts with its failure class, so do not prefix
        // it with "failure: ".
        Kind::Failure if is_classified => (StyleRole::Failure, ""),
        Kind::Failure => (StyleRole::Failure, "failure: "),
        // A gray failure's description is self-explanatory, so it gets no "error: " prefix.
        Kind::Gray => (StyleRole::Error, ""),
        _ => (StyleRole::Error, "error: "),
    };
    time_row(options, finding.at)
        .say(style, format!("{} {prefix}", finding.kind().glyph()))
        .say(style, finding.to_string())
}

fn record_row<'a>(record: &Record, run: &RunView<'_>, options: &ViewOptions<'a>) -> Row<'a> {
    let (glyph, glyph_style) = event_glyphs::mark(record);
    let text_style = match glyph_style {
        StyleRole::Muted | StyleRole::Message => StyleRole::Text,
        style => style,
    };
    let reason = if is_caused_by_absence(record) { ": no message arrived" } else { "" };
    time_row(options, record.at)
        .say(glyph_style, format!("{glyph} "))
        .say(text_style, run.session.rename(&describe(record, run.terminology())))
        .say(StyleRole::Muted, reason)
}

/// Starts a row with a simulated time.
fn time_row<'a>(options: &ViewOptions<'a>, at: Instant) -> Row<'a> {
    Row::new(options.theme).say(StyleRole::Muted, format!("{at:>9} "))
}
