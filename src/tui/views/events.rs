//! The events pane: notable events, newest last. Routine events are collapsed into counts.

use std::iter::Peekable;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use super::{RECORDS_READ_MAX, draw_pane_border, found_so_far, is_selected, milestones_so_far};
use crate::english;
use crate::lab::scenario::facts::TimerPurpose;
use crate::lab::{Kind, Milestone, MilestoneEvent, Session};
use crate::oracles::Severity;
use crate::sim::{
    CallEvent, CausalParent, ClientReport, DropReason, EventId, EventKind, FaultId, Instant,
    MessageClass, ProtocolEvent, Record, Role, Span,
};
pub use crate::tui::widgets::event_glyphs::describe;
use crate::tui::widgets::styled_row::{Row, rows};
use crate::tui::widgets::theme::StyleRole;
use crate::tui::widgets::{event_glyphs, styled_row};

/// The event list is built by reading the trace backwards. If the selected event is far in the
/// past, reading starts this many records after that event.
const AFTER_SELECTED: u32 = 400;
/// The column at which the text of a line continues, after the time and the symbol.
const INDENT: usize = 12;

/// The pane that lists events.
#[derive(Debug)]
pub struct Events;

/// One row of the event list.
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
    at: Instant,
    newest: EventId,
    probes: usize,
    messages: usize,
    writes: usize,
    timers: usize,
    log_updates: usize,
    updates: usize,
    changes: usize,
    attempts: usize,
    calls: usize,
    responses: usize,
    failed_calls: usize,
    lost: usize,
    lost_by: Option<FaultId>,
    contained: usize,
    contained_by: &'static str,
    oldest: Instant,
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
        let height = usize::from(inner.height);
        let scroll = if options.focus == Pane::Events { options.scroll } else { 0 };
        let lines = lines(run.session, options.event, scroll + height);
        let wrap = |line: &Line<'_>| {
            line.row(run, options, inner.width.into()).wrapped(inner.width.into(), INDENT)
        };
        let first = scroll_offset(&lines, options.event, (scroll, height), &|it| wrap(it).len());
        let mut shown = Vec::new();
        for line in lines.iter().skip(first) {
            let own = wrap(line);
            if shown.len() + own.len() > height && !shown.is_empty() {
                break;
            }
            shown.extend(own.into_iter().rev().map(|row| (line, row)));
        }
        for ((line, row), place) in shown.iter().rev().zip(rows(inner)) {
            row.draw(place, buf);
            let target = Selection::Record(line.id());
            if is_selected(options, target) && !matches!(line, Line::Routine(_)) {
                styled_row::select(place, options.theme, buf);
            }
            hits.push(Hit { area: place, pane: Pane::Events, target });
        }
    }
}

/// Returns how far to scroll the event list back from its newest row, so that the selected row is
/// visible.
fn scroll_offset(
    lines: &[Line<'_>],
    event: Option<EventId>,
    (scroll, height): (usize, usize),
    rows_of: &dyn Fn(&Line<'_>) -> usize,
) -> usize {
    // The newest line of the page that has the line `oldest` at its top.
    let page_from = |oldest: usize, height: usize| {
        let mut used = 0;
        let fits = |place: &usize| {
            used += rows_of(&lines[*place]);
            used <= height
        };
        (0..lines.len().min(oldest + 1)).rev().take_while(fits).last().unwrap_or(oldest)
    };
    let last_page = page_from(lines.len().saturating_sub(1), height);
    let selected = event.and_then(|id| {
        lines.iter().position(|line| !matches!(line, Line::Routine(_)) && line.id() == id)
    });
    match selected {
        Some(at) if at < scroll || page_from(at, height) > scroll => page_from(at, height / 2 + 1),
        _ => scroll,
    }
    .min(last_page)
}

/// Builds the event list, newest first, stopping once it has more than `enough` rows and includes
/// the selected event.
fn lines(session: &Session, selected: Option<EventId>, enough: usize) -> Vec<Line<'_>> {
    let next = session.next_record();
    // The trace is read backwards, for at most `RECORDS_READ_MAX` records. To reach a selected
    // event that is far in the past, start shortly after it instead of at the newest record.
    let far = |id: &EventId| next.0.saturating_sub(id.0) > RECORDS_READ_MAX as u32 / 2;
    let from = selected.filter(far).map_or(next.0, |id| id.0 + AFTER_SELECTED);
    let mut found = found_so_far(session).skip_while(|(id, _)| id.0 >= from).peekable();
    let mut lines = Vec::new();
    let mut quiet = RoutineCounts::default();
    let mut seen = selected.is_none_or(|id| id >= next);
    let records = (0..from).rev().map_while(|id| session.record(EventId(id)));
    for record in records.take(RECORDS_READ_MAX) {
        let is_selected = selected == Some(record.id);
        seen |= is_selected;
        let findings = take_findings_at(&mut found, record.id);
        if findings.is_empty() && !is_selected && !is_notable(record) {
            quiet.add(record);
            continue;
        }
        quiet.flush(&mut lines);
        lines.extend(findings.into_iter().map(|milestone| Line::Finding(record.id, milestone)));
        lines.push(Line::Notable(record));
        if seen && lines.len() > enough {
            break;
        }
    }
    quiet.flush(&mut lines);
    if lines.len() <= enough {
        let oldest = EventId(from.saturating_sub(RECORDS_READ_MAX as u32));
        lines.extend(earlier_milestones(session, oldest).take(enough - lines.len()));
    }
    lines
}

/// Returns rows for the milestones (notable events) that precede the trace record `oldest`. They
/// extend the event list into the past, beyond the limited number of records that a frame reads.
fn earlier_milestones(session: &Session, oldest: EventId) -> impl Iterator<Item = Line<'_>> {
    let milestones =
        milestones_so_far(session).skip_while(move |milestone| milestone.record >= oldest);
    milestones.filter(|milestone| milestone.kind() != Kind::Commit).filter_map(|milestone| {
        match milestone.kind() {
            Kind::Error | Kind::Failure | Kind::Gray => {
                Some(Line::Finding(milestone.record, milestone))
            }
            _ => session.record(milestone.record).map(Line::Notable),
        }
    })
}

/// Removes the findings raised at the trace record `record` from the front of `found`, and returns
/// them.
fn take_findings_at<'a>(
    found: &mut Peekable<impl Iterator<Item = (EventId, &'a Milestone)>>,
    record: EventId,
) -> Vec<&'a Milestone> {
    let mut at = Vec::new();
    while let Some((_, milestone)) = found.next_if(|(id, _)| *id >= record) {
        at.push(milestone);
    }
    at
}

/// Returns whether a trace record gets its own row in the event list, instead of being counted as
/// routine.
fn is_notable(record: &Record) -> bool {
    match &record.what {
        EventKind::Sent { .. }
        | EventKind::Saved { .. }
        | EventKind::Synced { .. }
        | EventKind::Call(_)
        | EventKind::Noted(ProtocolEvent::Role { epoch: 0, .. }) => false,
        EventKind::Delivered { detail, .. } | EventKind::Withheld { detail, .. } => {
            detail.kind.nature == MessageClass::Control
        }
        // List a node's timeout if a missing message caused it, since no other row shows that. Skip
        // the timer of a probe period, which fires whether or not a message is missing.
        EventKind::Fired { timer } => {
            let by_node = record.who.is_some_and(crate::sim::Address::is_node);
            is_caused_by_absence(record)
                && by_node
                && TimerPurpose::of(timer) != Some(TimerPurpose::ProbePeriod)
        }
        // In protocols such as Tendermint, the proposer changes every round. List only the node
        // that becomes proposer, not the one that goes back to being a validator.
        EventKind::Noted(ProtocolEvent::Role { role: Role::Validator, .. }) => false,
        EventKind::Noted(note) => {
            use ProtocolEvent::{Appended, Contained, Decided, Holds, Prepared, Stored};
            let quiet = matches!(note, Appended { .. } | Decided { .. } | Contained { .. });
            !quiet && !matches!(note, Holds(_) | Prepared { .. } | Stored { .. })
        }
        EventKind::Client(note) => {
            matches!(note, ClientReport::GaveUp { .. } | ClientReport::Judged { .. })
        }
        // Every node boots at time zero, so only restarts are shown.
        EventKind::Booted => record.at > Instant::ZERO,
        _ => true,
    }
}

fn is_caused_by_absence(record: &Record) -> bool {
    record.because.iter().any(|cause| matches!(cause, CausalParent::LackOf(_)))
}

impl RoutineCounts {
    /// Adds a trace record to the count for its kind. Records must be added newest first.
    fn add(&mut self, record: &Record) {
        if self.total() == 0 {
            (self.at, self.newest) = (record.at, record.id);
        }
        self.oldest = record.at;
        let counter = match &record.what {
            // Skip sends and syncs to avoid counting twice: a message is counted when it is
            // delivered or dropped, and a disk write when it is issued.
            EventKind::Sent { .. } | EventKind::Synced { .. } => return,
            EventKind::Delivered { detail, .. } if detail.kind.nature == MessageClass::Probe => {
                &mut self.probes
            }
            // A monitor's probe is counted with the messages, and is no request of a client.
            EventKind::Client(_) if matches!(record.who, Some(crate::sim::Address::Monitor(_))) => {
                return;
            }
            EventKind::Delivered { .. } => &mut self.messages,
            EventKind::Withheld { why, .. } => {
                if let DropReason::Fault(fault) = why {
                    self.lost_by = Some(*fault);
                }
                &mut self.lost
            }
            EventKind::Call(CallEvent::Failed { .. }) => &mut self.failed_calls,
            EventKind::Saved { .. } => &mut self.writes,
            EventKind::Fired { .. } => &mut self.timers,
            EventKind::Client(ClientReport::Called { .. }) => &mut self.calls,
            EventKind::Client(ClientReport::Returned { .. }) => &mut self.responses,
            EventKind::Noted(ProtocolEvent::Contained { by, .. }) => {
                self.contained_by = by;
                &mut self.contained
            }
            EventKind::Client(ClientReport::Retried { .. }) => &mut self.attempts,
            EventKind::Noted(ProtocolEvent::Holds(_) | ProtocolEvent::Stored { .. }) => {
                &mut self.updates
            }
            EventKind::Noted(
                ProtocolEvent::Appended { .. }
                | ProtocolEvent::Prepared { .. }
                | ProtocolEvent::Decided { .. },
            ) => &mut self.log_updates,
            EventKind::Noted(_) => &mut self.changes,
            _ => return,
        };
        *counter += 1;
    }

    fn total(&self) -> usize {
        let messages = self.probes + self.messages + self.lost;
        let notes = self.log_updates + self.updates + self.changes + self.contained;
        let calls = self.calls + self.attempts + self.responses + self.failed_calls;
        messages + self.writes + self.timers + notes + calls
    }

    /// Appends the accumulated counts of routine records to `lines` as one row, if there are any,
    /// and resets them.
    fn flush(&mut self, lines: &mut Vec<Line<'_>>) {
        if self.total() > 0 {
            lines.push(Line::Routine(*self));
        }
        *self = RoutineCounts::default();
    }

    fn row<'a>(&self, options: &ViewOptions<'a>, width: usize) -> Row<'a> {
        let mut row = Row::new(options.theme).say(StyleRole::Muted, format!("{:>9} ", self.at));
        if self.lost > 0 {
            let by = self.lost_by.map_or_else(String::new, |fault| format!(" by {fault}"));
            row.add(
                StyleRole::Lost,
                format!("✗ {} dropped{by}  ", english::count(self.lost, "message")),
            );
        }
        if self.contained > 0 {
            let by = crate::mechanisms::title(self.contained_by);
            row.add(StyleRole::Contained, format!("▣ {} contained by {by}  ", self.contained));
        }
        let counted = [
            (self.responses, "response"),
            (self.failed_calls, "failed call"),
            (self.probes, "heartbeat"),
            (self.messages, "message"),
            (self.writes, "disk write"),
            (self.log_updates, "log update"),
            (self.updates, "update"),
            (self.changes, "state change"),
            (self.attempts, "repeated attempt"),
        ];
        let counted = counted.into_iter().filter(|(number, _)| *number > 0);
        let counts: Vec<String> =
            counted.map(|(number, one)| english::count(number, one)).collect();
        if !counts.is_empty() {
            let period = match self.at.since(self.oldest) {
                Span::ZERO => String::new(),
                period => format!(" in {}", event_glyphs::span(period)),
            };
            let others = self.total() - self.lost - self.contained;
            let forms = [
                format!("· {}{period}", counts.join(", ")),
                format!("· {}{period}", english::count(others, "routine event")),
                format!("· {}", english::count(others, "routine event")),
            ];
            // Beside a loss, the routine events are not worth a second row.
            let fitting = forms.into_iter().find(|it| row.width() + it.width() <= width);
            row.add(StyleRole::Muted, fitting.unwrap_or_default());
        } else if self.calls > 0 {
            row.add(StyleRole::Muted, format!("· {}", english::count(self.calls, "request")));
        } else if self.lost + self.contained == 0 {
            row.add(StyleRole::Muted, format!("· {}", english::count(self.timers, "timer")));
        }
        row
    }
}

impl Line<'_> {
    fn id(&self) -> EventId {
        match self {
            Line::Notable(record) => record.id,
            Line::Finding(id, _) => *id,
            Line::Routine(quiet) => quiet.newest,
        }
    }

    fn row<'a>(&self, run: &RunView<'_>, options: &ViewOptions<'a>, width: usize) -> Row<'a> {
        let row = Row::new(options.theme);
        match self {
            Line::Routine(quiet) => quiet.row(options, width),
            Line::Finding(_, milestone) => {
                let is_classified =
                    matches!(milestone.what, MilestoneEvent::Found(_, Severity::Failure, _));
                let (style, word) = match milestone.kind() {
                    // The description of this finding already starts with its failure class, so do
                    // not prefix it with "failure: ".
                    Kind::Failure if is_classified => (StyleRole::Failure, ""),
                    Kind::Failure => (StyleRole::Failure, "failure: "),
                    // A gray failure's description is self-explanatory, so it gets no "error: "
                    // prefix.
                    Kind::Gray => (StyleRole::Error, ""),
                    _ => (StyleRole::Error, "error: "),
                };
                let head = format!("{} {word}", milestone.kind().glyph());
                row.say(StyleRole::Muted, format!("{:>9} ", milestone.at))
                    .say(style, head)
                    .say(style, milestone.to_string())
            }
            Line::Notable(record) => {
                let (glyph, style) = crate::tui::widgets::event_glyphs::mark(record);
                let text = if is_caused_by_absence(record) { ": no message arrived" } else { "" };
                let plain = matches!(style, StyleRole::Muted | StyleRole::Message);
                row.say(StyleRole::Muted, format!("{:>9} ", record.at))
                    .say(style, format!("{glyph} "))
                    .say(
                        if plain { StyleRole::Text } else { style },
                        run.session.rename(&describe(record, run.words())),
                    )
                    .say(StyleRole::Muted, text)
            }
        }
    }
}
