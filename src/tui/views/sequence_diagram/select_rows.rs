//! Selects the rows of the sequence diagram that fit on screen, by priority.
//!
//! The omitted rows between two shown ones are collapsed into a single line, called a fold, which
//! says how much time passed.

use std::collections::{BTreeMap, BTreeSet};

use super::build_rows::{DiagramRow, Part, RowContent};
use super::row_priority::Priority;
use super::trace_window::TraceWindow;
use crate::english;
use crate::lab::scenario::message_facts::Purpose;
use crate::sim::client::{ANSWER, PING};
use crate::sim::collections::Sort;
use crate::sim::{ClientReport, EventId, EventKind, Instant, ProcessState, Record, Span};
use crate::tui::widgets::event_glyphs::span;
use crate::tui::widgets::theme::StyleRole;

/// Minimum diagram height at which blank lines are inserted between groups of related rows.
const SPACED_MIN_HEIGHT: usize = 14;
/// Minimum time between two shown rows for inserting a line that says how much time passed.
const IDLE_GAP_MIN: Span = Span::millis(20);
/// When the diagram chooses which rows to show, it first picks this many of the most recent fault
/// injections and crashes.
const PRIORITY_FAULTS: usize = 3;
/// Maximum number of hidden rows revealed before and after the row that the user expands.
const EXPANDED_ROWS_MAX: usize = 60;
/// The screen is filled with groups of causally related rows, newest first. The filling stops after
/// this many groups have failed to fit.
const SKIPPED_GROUPS_MAX: usize = 3;
/// Number of screen lines reserved for the newest activity, so that older high-priority rows cannot
/// fill the diagram.
const NEWEST_ROWS: usize = 6;

/// One screen line of the diagram.
#[derive(Clone, Debug)]
pub(super) enum Line<'a> {
    /// A line that shows a message, a local event or an annotation.
    DiagramRow(&'a DiagramRow<'a>),
    /// A line that stands for hidden rows or idle time, such as "635 ms later".
    Fold(Fold),
    /// A spacer line that shows only the lifelines, in their state after the given trace record.
    Blank(EventId),
}

impl Line<'_> {
    /// Returns the row that this line shows, or `None` for a spacer or a collapsed time gap.
    fn as_row(&self) -> Option<&DiagramRow<'_>> {
        match self {
            Line::DiagramRow(row) => Some(row),
            _ => None,
        }
    }

    /// Returns the record that a line represents. For a collapsed time gap, this is the last record
    /// that it hides.
    pub(super) fn record(
        &self,
        diagram_rows: &[DiagramRow<'_>],
        window: &TraceWindow<'_>,
    ) -> Option<EventId> {
        match self {
            Line::DiagramRow(row) => Some(row.record),
            Line::Fold(fold) => fold.last(diagram_rows, window),
            Line::Blank(_) => None,
        }
    }
}

/// A collapsed time gap between two shown rows.
#[derive(Clone, Debug)]
pub(super) struct Fold {
    /// The id of the last trace record shown before the time gap.
    pub(super) after: EventId,
    /// The duration of the gap.
    pub(super) duration: Span,
    /// The rows hidden in this time gap, as `Ok((start index, end index))`. If the gap starts
    /// before the records that were read, this is `Err` with the id of the first record after the
    /// gap.
    hidden: Result<(usize, usize), EventId>,
}

impl Fold {
    /// Returns the rows hidden in this time gap, except those of the lowest priority.
    fn hidden_rows<'a>(
        &self,
        diagram_rows: &'a [DiagramRow<'a>],
    ) -> impl DoubleEndedIterator<Item = &'a DiagramRow<'a>> {
        let (from, to) = self.hidden.unwrap_or_default();
        diagram_rows[from..to].iter().filter(|row| row.priority > Priority::Minor)
    }

    /// Returns the last record hidden in this gap, if any. Selecting that record scrolls the
    /// diagram to the hidden rows.
    fn last(&self, diagram_rows: &[DiagramRow<'_>], window: &TraceWindow<'_>) -> Option<EventId> {
        match self.hidden {
            Ok(_) => self.hidden_rows(diagram_rows).next_back().map(|row| row.record),
            Err(next) => window.before(next),
        }
    }

    /// Returns the caption of a collapsed time gap: its duration, and a count of the most important
    /// kind of hidden event.
    pub(super) fn text(&self, diagram_rows: &[DiagramRow<'_>]) -> String {
        let lasted = span(self.duration);
        let mut kinds = ["timeout", "response", "heartbeat", "ping", "message"].map(|one| (one, 0));
        for row in self.hidden_rows(diagram_rows) {
            let kind = match &row.content {
                RowContent::LocalEvent(Record {
                    what: EventKind::Client(ClientReport::GaveUp { .. }),
                    ..
                }) => 0,
                RowContent::Message(message) if message.part == Part::Arrival => continue,
                RowContent::Message(message) if message.is_lost() => 4,
                RowContent::Message(message) if *message.detail.kind == ANSWER => 1,
                RowContent::Message(message) if *message.detail.kind == PING => 3,
                RowContent::Message(message) => match message.purpose {
                    Purpose::Heartbeat => 2,
                    Purpose::Ping => 3,
                    _ => 4,
                },
                RowContent::LocalEvent(_) | RowContent::Annotation(_) => continue,
            };
            kinds[kind].1 += 1_usize;
        }
        match kinds.into_iter().find(|(_, number)| *number > 0) {
            None => format!("{lasted} later"),
            Some((one, number)) => format!("{lasted}: {}", english::count(number, one)),
        }
    }
}

/// The candidate rows of the diagram and the screen space available for them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Page<'a> {
    /// All rows, in order.
    pub(super) diagram_rows: &'a [DiagramRow<'a>],
    /// The id of the first trace record that was read for the diagram.
    pub(super) first_record: EventId,
    /// The simulated time at the bottom of the diagram.
    pub(super) now: Instant,
    /// The number of screen lines available.
    pub(super) height: usize,
}

impl<'a> Page<'a> {
    /// Collects the candidate rows and the time range of `window`, for a diagram that is `height`
    /// lines high.
    pub(super) fn new(
        window: &TraceWindow<'_>,
        diagram_rows: &'a [DiagramRow<'a>],
        height: usize,
    ) -> Page<'a> {
        let first_record = window.records.first().map_or(window.until, |record| record.id);
        let last = window.records.iter().rev().find(|record| record.id < window.until);
        let now = match last {
            Some(last) if !window.ends_at_present => last.at,
            _ => window.snapshot.now,
        };
        Page { diagram_rows, first_record, now, height }
    }

    /// Drops the later rows, so that the diagram ends `more` rows after the row at index `place`.
    /// Rows with `Priority::Minor` do not count towards `more`.
    fn truncate_after(self, place: usize, more: usize) -> Page<'a> {
        let counts = |place: &usize| self.diagram_rows[*place].priority > Priority::Minor;
        let end = (place + 1..self.diagram_rows.len()).filter(counts).nth(more);
        let diagram_rows = &self.diagram_rows[..end.unwrap_or(self.diagram_rows.len())];
        let now = if end.is_some() {
            diagram_rows.last().map_or(self.now, |last| last.at)
        } else {
            self.now
        };
        Page { diagram_rows, now, ..self }
    }
}

/// The lines of the sequence diagram that are on screen, and the events just outside them.
pub(super) struct View<'a> {
    /// The lines to draw, from top to bottom.
    pub(super) lines: Vec<Line<'a>>,
    /// The trace record to select when the user scrolls up past the first visible row, if any.
    pub(super) above: Option<EventId>,
    /// The trace record to select when the user scrolls down past the last visible row, if any.
    pub(super) below: Option<EventId>,
}

/// Chooses the lines of the sequence diagram to show, normally the newest ones.
///
/// If that would hide the row at index `selected`, the diagram ends shortly after that row instead.
/// `opened` is the index of a row that the user has expanded: the hidden rows around it are shown,
/// up to the nearest major event (such as a crash) on each side.
pub(super) fn view<'a>(
    window: &TraceWindow<'_>,
    page: Page<'a>,
    selected: Option<usize>,
    opened: Option<usize>,
) -> View<'a> {
    let Page { diagram_rows, height, .. } = page;
    let place = |lines: &[Line<'_>]| {
        let selected = &diagram_rows[selected?];
        let is_it = |line: &Line<'_>| line.as_row().is_some_and(|row| std::ptr::eq(row, selected));
        lines.iter().position(is_it)
    };
    let mut lines = select_lines(&page, None, opened);
    if let (Some(hidden), None) = (selected, place(&lines)) {
        lines = select_lines(&page.truncate_after(hidden, height / 3), selected, opened);
    }
    let last_page = lines.len().saturating_sub(height);
    let first = place(&lines).map_or(last_page, |place| place.saturating_sub(height / 2));
    lines.drain(..first.min(last_page));
    lines.truncate(height);
    let shown = |row: Option<&DiagramRow<'_>>| {
        row.and_then(|row| diagram_rows.iter().position(|other| std::ptr::eq(other, row)))
    };
    let first = shown(lines.iter().find_map(Line::as_row)).unwrap_or(0);
    let last = shown(lines.iter().rev().find_map(Line::as_row)).unwrap_or(diagram_rows.len());
    let counts = |row: &&DiagramRow<'_>| row.priority > Priority::Minor;
    let above = diagram_rows[..first].iter().rfind(counts).map(|row| row.record);
    let earlier =
        || window.before(diagram_rows.first()?.first()).filter(|_| page.first_record > EventId(0));
    let below = diagram_rows.iter().skip(last + 1).find(counts).map(|row| row.record);
    View { lines, above: above.or_else(earlier), below }
}

/// Lays out the rows at the indices in `shown`, and collapses each time gap between them into one
/// line. In a tall diagram, a blank line separates groups of rows that have different initiating
/// events.
fn lay_out<'a>(page: &Page<'a>, shown: &BTreeSet<usize>) -> Vec<Line<'a>> {
    let Page { diagram_rows, first_record, now, height } = *page;
    let is_spaced = height >= SPACED_MIN_HEIGHT;
    let mut lines: Vec<Line<'a>> = Vec::with_capacity(2 * shown.len() + 1);
    // Map each initiating event to the last shown row that it caused, to tell where a group of
    // related rows ends.
    let ends: BTreeMap<EventId, usize> =
        shown.iter().map(|at| (diagram_rows[*at].root, *at)).collect();
    let mut last: Option<usize> = None;
    let (mut until, mut went_on) = (0, false);
    for &place in shown {
        let row = &diagram_rows[place];
        let after =
            last.map_or(EventId(row.record.0.saturating_sub(1)), |at| diagram_rows[at].record);
        let duration = last.map_or(Span::ZERO, |last| row.at.since(diagram_rows[last].at));
        let folds = duration >= IDLE_GAP_MIN;
        if folds {
            let hidden = match last {
                Some(last) if after >= first_record => Ok((last + 1, place)),
                _ => Err(row.first()),
            };
            lines.push(Line::Fold(Fold { after, duration, hidden }));
        }
        let ends = ends[&row.root];
        let first_record = last.is_some_and(|last| until <= last);
        if is_spaced && first_record && !folds && (ends > place || went_on) {
            lines.push(Line::Blank(after));
        }
        went_on = until > place;
        until = until.max(ends);
        lines.push(Line::DiagramRow(row));

        last = Some(place);
    }
    let Some(last) = last else { return lines };
    let duration = now.since(diagram_rows[last].at);
    if duration >= IDLE_GAP_MIN {
        let hidden = Ok((last + 1, diagram_rows.len()));
        lines.push(Line::Fold(Fold { after: EventId(u32::MAX), duration, hidden }));
    }
    lines
}

fn is_crash(row: &DiagramRow<'_>) -> bool {
    let crash = EventKind::Life(ProcessState::Down);
    matches!(&row.content, RowContent::LocalEvent(record) if record.what == crash)
}

/// Returns whether a row is a crash or a fault injection.
fn is_fault(row: &DiagramRow<'_>) -> bool {
    is_crash(row)
        || matches!(&row.content, RowContent::Annotation(note) if note.style == StyleRole::Active)
}

/// A group of causally related rows: all those caused by one initiating event, such as a client
/// request.
#[derive(Debug, Default)]
struct CausalGroup {
    priority: Priority,
    row_indices: Vec<usize>,
}

/// Groups the rows by their root cause, such as a client request or a timeout, newest group first.
/// Skips rows with `Priority::Minor`.
fn causal_groups(diagram_rows: &[DiagramRow<'_>]) -> Vec<CausalGroup> {
    let mut threads: BTreeMap<EventId, CausalGroup> = BTreeMap::new();
    for (place, row) in
        diagram_rows.iter().enumerate().filter(|(_, row)| row.priority > Priority::Minor)
    {
        let thread = threads.entry(row.root).or_default();
        thread.priority = thread.priority.max(row.priority);
        thread.row_indices.push(place);
    }
    let mut threads: Vec<CausalGroup> = threads.into_values().collect();
    threads.order_by_key(|thread| std::cmp::Reverse(thread.row_indices.last().copied()));
    threads
}

/// The set of rows chosen for display so far, while the screen is filled in priority order.
struct RowSelection<'a> {
    page: &'a Page<'a>,
    shown: BTreeSet<usize>,
}

impl RowSelection<'_> {
    fn fits(&self, rows: usize) -> bool {
        lay_out(self.page, &self.shown).len() <= rows
    }

    /// Adds the diagram rows with the indices in `places` to the shown set, and returns whether it
    /// did. Refuses if the diagram would then need more than `rows` screen lines, unless no row is
    /// shown yet.
    fn add(&mut self, places: &[usize], rows: usize) -> bool {
        let new: Vec<usize> =
            places.iter().copied().filter(|place| !self.shown.contains(place)).collect();
        if new.is_empty() {
            return true;
        }
        let is_first = self.shown.is_empty();
        self.shown.extend(&new);
        let fits = is_first || self.fits(rows);
        if !fits {
            new.iter().for_each(|place| _ = self.shown.remove(place));
        }
        fits
    }
}

/// Selects and lays out the rows that fit: first the row at index `must`, then the others by
/// priority, newest first within a priority.
fn select_lines<'a>(page: &Page<'a>, must: Option<usize>, opened: Option<usize>) -> Vec<Line<'a>> {
    let Page { diagram_rows, height, .. } = *page;
    let threads = causal_groups(diagram_rows);
    let mut choice = RowSelection { page, shown: must.into_iter().collect() };
    let room = height - NEWEST_ROWS.min(height / 3);
    // First add the major events, such as faults and elections, as single rows. They are then shown
    // even if the messages related to them do not fit.
    let mut major_rows: Vec<usize> = (0..diagram_rows.len()).collect();
    major_rows.retain(|place| diagram_rows[*place].priority == Priority::Major);
    major_rows.reverse();
    let (mut major_rows, others): (Vec<usize>, Vec<usize>) =
        major_rows.into_iter().partition(|place| is_fault(&diagram_rows[*place]));
    let late = major_rows.split_off(major_rows.len().min(PRIORITY_FAULTS));
    let mut major_rows = major_rows.into_iter().chain(others).chain(late);
    while major_rows.next().is_some_and(|place| choice.add(&[place], room)) {}
    let steps = [
        (Priority::Major, room),
        (Priority::Warning, room),
        (Priority::Normal, height),
        (Priority::Major, height),
        (Priority::Warning, height),
        (Priority::Routine, height),
    ];
    for (weight, height) in steps {
        let mut misses = 0;
        for thread in threads.iter().filter(|thread| thread.priority == weight) {
            misses += usize::from(!choice.add(&thread.row_indices, height));
            if misses == SKIPPED_GROUPS_MAX {
                break;
            }
        }
    }
    let is_calm =
        choice.shown.iter().all(|place| diagram_rows[*place].priority <= Priority::Normal);
    if is_calm && choice.fits(height.saturating_sub(NEWEST_ROWS)) {
        // Fill the spare space with the newest group of related rows (such as one request's
        // messages) that was skipped as too long. Whatever overflows is cut off at the top.
        let long = threads.iter().find(|thread| {
            thread.priority == Priority::Normal
                && !thread.row_indices.iter().all(|at| choice.shown.contains(at))
        });
        choice.shown.extend(long.into_iter().flat_map(|thread| &thread.row_indices));
    }
    if let Some(place) = opened.filter(|place| *place < diagram_rows.len()) {
        let (before, after) = diagram_rows.split_at(place);
        let here = diagram_rows[place].record;
        let is_turn = |row: &DiagramRow<'_>| {
            let happens = matches!(row.content, RowContent::LocalEvent(_));
            happens && row.priority == Priority::Major && row.record != here
        };
        let from = before.iter().rposition(is_turn).unwrap_or(0);
        let to =
            after.iter().position(is_turn).map_or(diagram_rows.len(), |further| place + further);
        let near =
            from.max(place.saturating_sub(EXPANDED_ROWS_MAX))..to.min(place + EXPANDED_ROWS_MAX);
        choice.shown.extend(near.filter(|at| diagram_rows[*at].priority > Priority::Minor));
    }
    lay_out(page, &choice.shown)
}
