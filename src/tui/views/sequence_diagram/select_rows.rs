//! Selects the rows of the sequence diagram that fit on screen, by priority.
//!
//! There are usually far more candidate *rows* than *lines* on the screen. Major events, such as
//! faults and elections, are chosen first. The remaining lines go to *causal groups*, newest first.
//! A causal group is all the rows that one request, timeout or fault caused, and is chosen whole.
//!
//! The omitted rows between two shown ones are collapsed into a single line, called a *fold*, which
//! says how much time passed.
//!
//! Each row has a `Priority`: `Major`, `Warning`, `Normal`, `Routine` or `Minor`. Minor rows are
//! left out unless selected. `visible_lines` is the entry point. It calls `select_lines`, which
//! adds rows one set at a time and runs `lay_out` after each to see whether they still fit, since
//! folds and blank lines take space too.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::{EventId, EventKind, Instant, ProcessState, Span};

use super::build_rows::{DiagramRow, RowContent};
use super::folds::{Fold, Hidden};
use super::row_priority::Priority;
use super::trace_window::TraceWindow;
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
const NEWEST_LINES: usize = 6;
/// A position in the trace at which the lifelines are in their latest state.
const AFTER_ALL_RECORDS: EventId = EventId(u32::MAX);

/// One screen line of the diagram.
#[derive(Clone, Debug)]
pub(super) enum Line<'a> {
    /// A line that shows a message, a local event or an annotation.
    DiagramRow(&'a DiagramRow<'a>),
    /// A line that replaces hidden rows or idle time, such as "635 ms later".
    Fold(Fold),
    /// A spacer line that shows only the lifelines, in their state after the given trace record.
    Blank(EventId),
}

impl Line<'_> {
    /// Returns the row that this line shows, or `None` for a spacer or a collapsed time gap.
    pub(super) fn as_row(&self) -> Option<&DiagramRow<'_>> {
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
            Line::Fold(fold) => fold.last_record(diagram_rows, window),
            Line::Blank(_) => None,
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

    /// Drops the later rows, so that the diagram ends `count` rows after the row at `index`. Minor
    /// rows are not counted.
    fn truncate_after(self, index: usize, count: usize) -> Page<'a> {
        let rows = self.diagram_rows;
        let mut later = (index + 1..rows.len()).filter(|later| !rows[*later].is_minor());
        match later.nth(count) {
            Some(end) => Page { diagram_rows: &rows[..end], now: rows[end - 1].at, ..self },
            None => self,
        }
    }

    /// Returns the index of one of the page's rows.
    fn index_of(&self, row: &DiagramRow<'_>) -> Option<usize> {
        self.diagram_rows.iter().position(|other| std::ptr::eq(other, row))
    }
}

/// The lines of the sequence diagram that are on screen, and the events just outside them.
pub(super) struct VisibleLines<'a> {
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
/// `expanded` is the index of a row that the user has expanded: the hidden rows around it are
/// shown, up to the nearest major event (such as a crash) on each side.
pub(super) fn visible_lines<'a>(
    window: &TraceWindow<'_>,
    page: Page<'a>,
    selected: Option<usize>,
    expanded: Option<usize>,
) -> VisibleLines<'a> {
    let Page { diagram_rows, height, .. } = page;
    let mut lines = select_lines(&page, None, expanded);
    if let Some(index) = selected
        && line_of(&diagram_rows[index], &lines).is_none()
    {
        // Choose again, from a page that ends a third of a screen after the selected row.
        lines = select_lines(&page.truncate_after(index, height / 3), selected, expanded);
    }

    // If there are too many lines, keep those around the selection, or else the last ones.
    let excess = lines.len().saturating_sub(height);
    let top = match selected.and_then(|index| line_of(&diagram_rows[index], &lines)) {
        Some(line) => line.saturating_sub(height / 2).min(excess),
        None => excess,
    };
    lines.drain(..top);
    lines.truncate(height);

    let above = record_above(window, &page, &lines);
    let below = record_below(&page, &lines);
    VisibleLines { lines, above, below }
}

/// Returns the index of the line that shows `row`.
fn line_of(row: &DiagramRow<'_>, lines: &[Line<'_>]) -> Option<usize> {
    lines.iter().position(|line| line.as_row().is_some_and(|shown| std::ptr::eq(shown, row)))
}

/// Returns the record of the nearest row above `lines` that is not minor. If there is none, returns
/// a record from before the page.
fn record_above(window: &TraceWindow<'_>, page: &Page<'_>, lines: &[Line<'_>]) -> Option<EventId> {
    let top_row = lines.iter().find_map(Line::as_row);
    let top = top_row.and_then(|row| page.index_of(row)).unwrap_or(0);
    if let Some(row) = page.diagram_rows[..top].iter().rfind(|row| !row.is_minor()) {
        return Some(row.record);
    }
    // The page starts at the beginning of the run, so there is nothing to scroll to.
    if page.first_record == EventId(0) {
        return None;
    }
    window.before(page.diagram_rows.first()?.first_record())
}

/// Returns the record of the nearest row below `lines` that is not minor.
fn record_below(page: &Page<'_>, lines: &[Line<'_>]) -> Option<EventId> {
    let bottom_row = lines.iter().rev().find_map(Line::as_row)?;
    let bottom = page.index_of(bottom_row)?;
    page.diagram_rows[bottom + 1..].iter().find(|row| !row.is_minor()).map(|row| row.record)
}

/// Selects and lays out the rows that fit: first the row at index `required`, then the others by
/// priority, newest first within a priority.
fn select_lines<'a>(
    page: &Page<'a>,
    required: Option<usize>,
    expanded: Option<usize>,
) -> Vec<Line<'a>> {
    let height = page.height;
    // Reserve some lines, at most a third of the screen, so that old problems leave room for
    // current activity.
    let unreserved_height = height - NEWEST_LINES.min(height / 3);
    let groups = causal_groups(page.diagram_rows);
    let mut selection = RowSelection { page, shown: required.into_iter().collect() };

    // First add the major events, such as faults and elections, as single rows. They are then shown
    // even if the messages related to them do not fit.
    selection.add_major_rows(unreserved_height);

    // Then add the whole causal groups of major events and warnings.
    selection.add_groups(&groups, Priority::Major, unreserved_height);
    selection.add_groups(&groups, Priority::Warning, unreserved_height);
    // Finally use the reserved lines too. Normal work has the first claim on them.
    for priority in [Priority::Normal, Priority::Major, Priority::Warning, Priority::Routine] {
        selection.add_groups(&groups, priority, height);
    }
    selection.fill_spare_lines(&groups);

    if let Some(index) = expanded {
        selection.expand_around(index);
    }
    lay_out(page, &selection.shown)
}

/// A group of causally related rows: all those caused by one initiating event, such as a client
/// request.
#[derive(Debug, Default)]
struct CausalGroup {
    /// The highest priority of its rows.
    priority: Priority,
    row_indices: Vec<usize>,
}

/// Groups the rows by their root cause, such as a client request or a timeout, newest group first.
/// Skips minor rows.
fn causal_groups(diagram_rows: &[DiagramRow<'_>]) -> Vec<CausalGroup> {
    let mut by_root: BTreeMap<EventId, CausalGroup> = BTreeMap::new();
    for (index, row) in diagram_rows.iter().enumerate().filter(|(_, row)| !row.is_minor()) {
        let group = by_root.entry(row.root).or_default();
        group.priority = group.priority.max(row.priority);
        group.row_indices.push(index);
    }
    let mut groups: Vec<CausalGroup> = by_root.into_values().collect();
    groups.sort_by_key(|group| Reverse(group.row_indices.last().copied()));
    groups
}

/// The set of rows chosen for display so far, while the screen is filled in priority order.
struct RowSelection<'a> {
    page: &'a Page<'a>,
    /// Indices into the page's rows.
    shown: BTreeSet<usize>,
}

impl RowSelection<'_> {
    /// Adds major rows until one does not fit: the latest faults, then other major events, and then
    /// older faults.
    fn add_major_rows(&mut self, height: usize) {
        let rows = self.page.diagram_rows;
        let (faults, others): (Vec<usize>, Vec<usize>) = (0..rows.len())
            .rev()
            .filter(|index| rows[*index].priority == Priority::Major)
            .partition(|index| is_fault(&rows[*index]));
        let (latest_faults, older_faults) = faults.split_at(faults.len().min(PRIORITY_FAULTS));

        for &index in latest_faults.iter().chain(&others).chain(older_faults) {
            if !self.try_add(&[index], height) {
                break;
            }
        }
    }

    /// Adds the groups of one priority, until `SKIPPED_GROUPS_MAX` of them have failed to fit.
    fn add_groups(&mut self, groups: &[CausalGroup], priority: Priority, height: usize) {
        let mut skipped = 0;
        for group in groups.iter().filter(|group| group.priority == priority) {
            if !self.try_add(&group.row_indices, height) {
                skipped += 1;
            }
            if skipped == SKIPPED_GROUPS_MAX {
                break;
            }
        }
    }

    /// If no warning or major event is shown, fills the spare space with the newest group (such as
    /// one request's messages) that was skipped as too long. Whatever overflows is cut off at the
    /// top.
    fn fill_spare_lines(&mut self, groups: &[CausalGroup]) {
        let Page { diagram_rows, height, .. } = *self.page;
        let shows_problem =
            self.shown.iter().any(|index| diagram_rows[*index].priority > Priority::Normal);
        // There is spare space if at least `NEWEST_LINES` lines are still empty.
        if shows_problem || !self.fits(height.saturating_sub(NEWEST_LINES)) {
            return;
        }

        let skipped = groups.iter().find(|group| {
            group.priority == Priority::Normal
                && group.row_indices.iter().any(|index| !self.shown.contains(index))
        });
        if let Some(group) = skipped {
            self.shown.extend(&group.row_indices);
        }
    }

    /// Adds the rows around the one at `index`, up to the nearest major local event on each side,
    /// whether or not they fit.
    fn expand_around(&mut self, index: usize) {
        let rows = self.page.diagram_rows;
        let Some(expanded) = rows.get(index) else { return };
        let is_boundary = |row: &DiagramRow<'_>| {
            matches!(row.content, RowContent::LocalEvent(_))
                && row.priority == Priority::Major
                && row.record != expanded.record
        };

        let (before, after) = rows.split_at(index);
        let boundary_before = before.iter().rposition(is_boundary).unwrap_or(0);
        let boundary_after = index + after.iter().position(is_boundary).unwrap_or(after.len());
        let start = boundary_before.max(index.saturating_sub(EXPANDED_ROWS_MAX));
        let end = boundary_after.min(index + EXPANDED_ROWS_MAX);
        self.shown.extend((start..end).filter(|nearby| !rows[*nearby].is_minor()));
    }

    /// Adds the rows at `indices`, and returns whether it did. Refuses if the diagram would then
    /// need more than `height` lines, unless no row is shown yet.
    fn try_add(&mut self, indices: &[usize], height: usize) -> bool {
        let added: Vec<usize> =
            indices.iter().copied().filter(|index| !self.shown.contains(index)).collect();
        if added.is_empty() {
            return true;
        }

        let was_empty = self.shown.is_empty();
        self.shown.extend(&added);
        if was_empty || self.fits(height) {
            return true;
        }
        for index in &added {
            self.shown.remove(index);
        }
        false
    }

    fn fits(&self, height: usize) -> bool {
        lay_out(self.page, &self.shown).len() <= height
    }
}

/// Returns whether a row is a crash or a fault injection.
fn is_fault(row: &DiagramRow<'_>) -> bool {
    match &row.content {
        RowContent::LocalEvent(record) => {
            record.what == EventKind::StateChanged(ProcessState::Down)
        }
        // Only the annotation of an injection has the style of an active fault.
        RowContent::Annotation(annotation) => annotation.style == StyleRole::Active,
        RowContent::Message(_) => false,
    }
}

/// Lays out the rows at the indices in `shown`, and collapses each time gap between them into one
/// line. In a tall diagram, a blank line precedes a causal group of several rows, unless an earlier
/// group is still going on.
fn lay_out<'a>(page: &Page<'a>, shown: &BTreeSet<usize>) -> Vec<Line<'a>> {
    let Page { diagram_rows, now, height, .. } = *page;
    // The index of the last shown row of each causal group, by the group's root.
    let group_ends: BTreeMap<EventId, usize> =
        shown.iter().map(|index| (diagram_rows[*index].root, *index)).collect();

    let mut lines = Vec::with_capacity(2 * shown.len() + 1);
    let mut previous: Option<usize> = None;
    // The highest index at which any of the groups started so far ends.
    let mut earlier_groups_end = 0;
    for &index in shown {
        let row = &diagram_rows[index];
        let group_end = group_ends[&row.root];
        if let Some(previous) = previous {
            let are_earlier_groups_over = earlier_groups_end <= previous;
            let has_later_rows = group_end > index;
            let starts_group = are_earlier_groups_over && has_later_rows;
            if let Some(fold) = fold_between(page, previous, index) {
                lines.push(Line::Fold(fold));
            } else if starts_group && height >= SPACED_MIN_HEIGHT {
                lines.push(Line::Blank(diagram_rows[previous].record));
            }
        }
        lines.push(Line::DiagramRow(row));
        earlier_groups_end = earlier_groups_end.max(group_end);
        previous = Some(index);
    }

    // Fold the time from the last row to the bottom of the diagram.
    let Some(&last) = shown.last() else { return lines };
    let duration = now.since(diagram_rows[last].at);
    if duration >= IDLE_GAP_MIN {
        let hidden = Hidden::Rows(last + 1..diagram_rows.len());
        lines.push(Line::Fold(Fold { after: AFTER_ALL_RECORDS, duration, hidden }));
    }
    lines
}

/// Returns the fold between the shown rows at two indices, if enough time passes between them.
fn fold_between(page: &Page<'_>, upper: usize, lower: usize) -> Option<Fold> {
    let upper_row = &page.diagram_rows[upper];
    let lower_row = &page.diagram_rows[lower];
    let duration = lower_row.at.since(upper_row.at);
    if duration < IDLE_GAP_MIN {
        return None;
    }

    // A few rows, such as old crashes, precede the records that were read. What happened after such
    // a row is unknown.
    let hidden = if upper_row.record >= page.first_record {
        Hidden::Rows(upper + 1..lower)
    } else {
        Hidden::Unread { next: lower_row.first_record() }
    };
    Some(Fold { after: upper_row.record, duration, hidden })
}
