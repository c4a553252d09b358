//! The sequence diagram of a running cluster, with a time and a caption beside each row.
//!
//! ```text
//!         client        n1 t1        n2 t1        n3 t1
//!                      leader      follower     follower
//!   0.000    │            ★            │            │    n1 is leader in term 1
//!            ┊            ┃            ┊            ┊    635 ms later
//!   0.635    │─write k2=5►┃            │            │    c1: write k2=5
//!   0.637   AppendEntries ●───────────►│───────────►│    ■□□ AppendEntries, term 1
//!   0.644    │            ┃◄────────────── ack t1 ──│    ■■□ quorum: committed
//! ```
//!
//! Each vertical line is a *lifeline*. A *bar* (`┃`) replaces it while its node is in a lasting
//! state, such as leader or crashed. The line "635 ms later" is a *fold*.
//!
//! Each frame is built in these steps:
//!
//! 1. `trace_window` reads part of the trace, and `build_rows` turns it into candidate rows.
//! 2. `row_priority` ranks the rows, and `quorum_counts` counts votes and acknowledgements.
//! 3. `select_rows` chooses the rows that fit, and collapses the gaps between them into `folds`.
//! 4. `columns` chooses the lifelines, and `shapes` passes the result to `widgets::sequence`.
//! 5. `margins` writes the times and the `captions`.
//!
//! The diagram keeps no state. It shows the selected event if there is one, and otherwise follows
//! the run.

mod build_rows;
mod captions;
mod columns;
mod folds;
mod margins;
mod quorum_counts;
mod row_priority;
mod select_rows;
mod shapes;
#[cfg(test)]
mod tests;
mod trace_window;

use columns::{Column, Columns};
use faultlab_sim::EventId;
use margins::Margins;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use select_rows::{Line, Page, VisibleLines};
use trace_window::TraceWindow;

use super::lifelines;
use super::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::sequence::{self, HEADING_ROWS};

/// Minimum width of the diagram.
const WIDTH_MIN: u16 = 30;

/// Draws the sequence diagram up to the run's current position, or around the selected event. Less
/// important rows are collapsed, except those around the record `expanded`.
pub fn draw(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    expanded: Option<EventId>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    draw_window(&TraceWindow::read(run, options), options, expanded, area, buf, hits);
}

/// Draws the diagram for a lesson, which is about the order of messages and not their contents.
pub(crate) fn draw_without_values(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let window = TraceWindow { shows_values: false, ..TraceWindow::read(run, options) };
    draw_window(&window, options, None, area, buf, hits);
}

fn draw_window(
    window: &TraceWindow<'_>,
    options: &ViewOptions<'_>,
    expanded: Option<EventId>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let area = area.intersection(buf.area);
    if area.height <= HEADING_ROWS || area.width < WIDTH_MIN {
        return;
    }

    let history = window.history();
    let paths = build_rows::read_message_paths(window);
    let diagram_rows = build_rows::build_rows(window, &paths, &history);
    // Convert the ids of the selected and the expanded record to indices into `diagram_rows`.
    let selected = options.event.and_then(|id| build_rows::find(&diagram_rows, id));
    let expanded = expanded.and_then(|id| build_rows::find(&diagram_rows, id));

    let page = Page::new(window, &diagram_rows, usize::from(area.height - HEADING_ROWS));
    let visible = select_rows::visible_lines(window, page, selected, expanded);
    let columns = Columns::new(window, &history, &visible.lines, area, options.theme);

    let canvas = &mut Canvas { buf, theme: options.theme, area };
    let sequence =
        shapes::build_sequence(window, &history, &columns, &visible.lines, options.target);
    let bar_at = |lifeline: usize, at: u32| match columns.lifelines[lifeline] {
        Column::Node(node) => history.lifeline_state(node, EventId(at)).map(lifelines::bar),
        _ => None,
    };
    let layout = sequence::Options { has_captions: true, ..sequence::Options::default() };
    let drawing = sequence.draw(&bar_at, layout, columns.area, canvas);
    add_heading_hits(&columns, &drawing.names, area, hits);

    let mut margins = Margins { window, diagram_rows: &diagram_rows, columns: &columns, canvas };
    margins.draw_legend();

    // The arrow keys move between clickable regions. Add invisible ones for the events just above
    // and below the visible rows, so that those keys can scroll the diagram.
    let VisibleLines { lines, above, below } = visible;
    if let Some(id) = above {
        hits.push(record_hit(id, Rect { y: area.y + HEADING_ROWS, height: 0, ..area }));
    }
    let selected_record = selected.map(|index| diagram_rows[index].record);
    for (index, Rect { y, .. }) in drawing.rows {
        let line = &lines[index];
        let record = line.record(&diagram_rows, window);
        let is_selected = matches!(line, Line::DiagramRow(_)) && selected_record == record;
        margins.draw(line, y, is_selected);

        // One row can represent several trace records, such as a message's send and its delivery. A
        // click on a row that is already selected must not switch to another of its records.
        let target = if is_selected { options.event } else { record };
        if let Some(id) = target {
            hits.push(record_hit(id, Rect { y, height: 1, ..area }));
        }
    }
    if let Some(id) = below {
        hits.push(record_hit(id, Rect { y: area.bottom(), height: 0, ..area }));
    }
}

/// Makes the heading of each lifeline select its node or client when clicked.
fn add_heading_hits(columns: &Columns, names: &[Rect], area: Rect, hits: &mut Vec<Hit>) {
    for (column, name) in columns.lifelines.iter().zip(names) {
        if let Some(member) = column.member() {
            // The clickable region extends two columns beyond the name on each side.
            let heading = Rect::new(name.x.saturating_sub(2), name.y, name.width + 4, HEADING_ROWS);
            let target = Selection::Member(member);
            hits.push(Hit { area: heading.intersection(area), pane: Pane::Grid, target });
        }
    }
}

/// Returns a clickable region that selects a trace record.
const fn record_hit(id: EventId, area: Rect) -> Hit {
    Hit { area, pane: Pane::Grid, target: Selection::Record(id) }
}
