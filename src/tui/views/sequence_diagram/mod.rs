//! The sequence diagram: a lifeline for each node and for the clients, with time running downwards
//! and each message as a labelled arrow.
//!
//! `trace_window` reads part of the trace, `build_rows` turns it into rows, `row_priority` ranks
//! them, `quorum_counts` counts votes and acknowledgements, and `select_rows` chooses the rows that
//! fit. `columns` positions the lifelines, `node_states` tracks process state and leadership,
//! `captions` provides the text on the right, and `paint` draws.
//!
//! The diagram keeps no state. It shows the selected event if there is one, and otherwise follows
//! the run.

mod build_rows;
mod captions;
mod columns;
mod node_states;
mod paint;
mod quorum_counts;
mod row_priority;
mod select_rows;
#[cfg(test)]
mod tests;
mod trace_window;

use columns::Columns;
use node_states::StateHistory;
use paint::Painter;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use select_rows::{Page, View};
use trace_window::TraceWindow;

use super::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use crate::sim::EventId;

/// Height of the column headers.
const HEADER_HEIGHT: u16 = 2;
/// Minimum width of the diagram.
const WIDTH_MIN: u16 = 30;

/// Draws the sequence diagram up to the run's current position, or around the selected event. Less
/// important rows are collapsed, except those around the record `opened`, which the user has
/// expanded.
pub fn draw(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    opened: Option<EventId>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    draw_window(&TraceWindow::read(run, options), options, opened, area, buf, hits);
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
    opened: Option<EventId>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let area = area.intersection(buf.area);
    if area.height <= HEADER_HEIGHT || area.width < WIDTH_MIN {
        return;
    }
    let history = StateHistory::read(window);
    let paths = build_rows::read_message_paths(window);
    let diagram_rows = build_rows::build_rows(window, &paths, &history);
    let rows = usize::from(area.height - HEADER_HEIGHT);
    let find = |id: Option<EventId>| id.and_then(|id| build_rows::find(&diagram_rows, id));
    let (selected, opened) = (find(options.event), find(opened));
    let page = Page::new(window, &diagram_rows, rows);
    let View { lines, above, below } = select_rows::view(window, page, selected, opened);
    let columns = Columns::new(window, &history, &lines, area, options.theme);
    let (diagram_rows, selected) =
        (&diagram_rows[..], selected.map(|place| diagram_rows[place].record));
    let mut paint = Painter {
        window,
        diagram_rows,
        history: &history,
        columns: &columns,
        options,
        selected,
        area,
        buf,
    };
    paint.draw_headers(hits);
    // The arrow keys move between clickable regions. Add invisible ones for the events just above
    // and below the visible rows, so that those keys can scroll the diagram.
    let beside = |id: EventId, y: u16| {
        let area = Rect { y, height: 0, ..area };
        Hit { area, pane: Pane::Grid, target: Selection::Record(id) }
    };
    hits.extend(above.map(|id| beside(id, area.y + HEADER_HEIGHT)));
    for (row, line) in (area.y + HEADER_HEIGHT..area.bottom()).zip(&lines) {
        paint.draw_clickable_line(line, row, hits);
    }
    hits.extend(below.map(|id| beside(id, area.bottom())));
    paint.draw_crash_marks(&lines, area.y + HEADER_HEIGHT);
    // Continue the lifelines down through the empty rows at the bottom of the diagram.
    for row in area.y + HEADER_HEIGHT + lines.len() as u16..area.bottom() {
        paint.lifelines(EventId(u32::MAX), row, false);
    }
}
