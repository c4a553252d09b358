//! The picture to which the selected sentence points: messages, lanes or load.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::causes::{Exhibit, Line};
use crate::lessons::story::picture::Chart;
use crate::sim::{Instant, Span};
use crate::tui::lab::Lab;
use crate::tui::lab::explained::Diagram;
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::{lane_chart, rate_chart};
use crate::tui::screen_context::{Context, with_run_view};
use crate::tui::views::message_chart::Columns;
use crate::tui::views::time_axis::Axis;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{first_visible, scroll_hint};
use crate::tui::widgets::theme::StyleRole;

/// The columns on the left of the messages, in which the pointer stands.
const MARGIN: u16 = 8;
/// The load chart starts this long before its sentence's moment, to show what was normal.
const LOAD_BEFORE: Span = Span::secs(5);

fn messages(Diagram { rows, pointed }: &Diagram, area: Rect, canvas: &mut Canvas<'_>) {
    let is_whole = rows.len() < area.height.into();
    let room = usize::from(area.height.saturating_sub(if is_whole { 1 } else { 2 })).max(1);
    let first = first_visible(*pointed, rows.len(), room);
    let shown = &rows[first..rows.len().min(first + room)];
    let chart = Rect { x: area.x + MARGIN, width: area.width.saturating_sub(MARGIN), ..area };
    let ends = |row: &crate::lab::trace_queries::exchanges::Exchange| {
        [row.who].into_iter().chain(row.ends.iter().map(|end| end.0)).collect::<Vec<_>>()
    };
    let columns =
        Columns::new([&rows[*pointed]].into_iter().chain(shown).chain(rows).flat_map(ends), chart);
    // Short diagrams get a blank row between their messages.
    let pitch = if rows.len() * 2 < room { 2 } else { 1 };
    let bottom = area.y + (shown.len() * pitch + pitch - 1) as u16;
    for (who, x) in columns.members.iter().filter_map(|who| Some((who, columns.x(*who)?))) {
        canvas.put(x - 1, area.y, &who.to_string(), StyleRole::Title);
        (area.y + 1..=bottom).for_each(|y| _ = canvas.glyph(x, y, '│', StyleRole::Border));
    }
    for ((index, row), y) in (first..).zip(shown).zip((area.y + pitch as u16..).step_by(pitch)) {
        let is_pointed = index == *pointed;
        columns.draw_row(
            row,
            y,
            if is_pointed { StyleRole::Selection } else { StyleRole::Muted },
            canvas,
        );
        if is_pointed {
            canvas.put(area.x + MARGIN - 5, y, "──►", StyleRole::Accent);
        }
    }
    let hint = scroll_hint(first, rows.len() - first - shown.len());
    canvas.put(chart.x, bottom + 1, &hint, StyleRole::Muted);
}

/// Draws the lanes or the load. Returns where a mark for the moment `at` belongs.
fn chart(
    context: &Context<'_>,
    lab: &Lab,
    line: &Line,
    area: Rect,
    buf: &mut Buffer,
) -> Option<(u16, u16)> {
    with_run_view(context, lab, |run, options| {
        let from = Instant(line.at.0.saturating_sub(LOAD_BEFORE.0) / 1_000_000 * 1_000_000);
        let seconds = lab.session().clock().since(from).0 / 1_000_000;
        // A long run forgets its oldest records, and the chart would show no load for them.
        let is_kept = || lab.session().newest_records().any(|it| it.at <= from || it.id.0 == 0);
        if line.exhibit == Exhibit::Load && seconds >= 2 && is_kept() {
            let end = from + Span::secs(seconds);
            // The last row is for the mark.
            let area = Rect { height: area.height - 1, ..area };
            let mut canvas = Canvas { buf, theme: context.theme, area };
            let load = Chart::of_load(lab.session(), (from, end));
            let bars = rate_chart::draw(&load, area, &mut canvas).pop()?.bars;
            let width = u64::from(bars.width);
            let column =
                (line.at.since(from).0 * width / end.since(from).0).min(width.saturating_sub(1));
            return Some((bars.x + column as u16, bars.bottom()));
        }
        let (area, mut hits) = (Rect { height: area.height.min(14), ..area }, Vec::new());
        lane_chart::draw(&RunSummary::read(&run), lab.session(), options, area, buf, &mut hits);
        let plot = hits.first()?.area;
        let is_used = |y: &u16| (area.x..area.right()).any(|x| buf[(x, *y)].symbol() != " ");
        let last = (area.y..area.bottom()).rfind(is_used)?;
        Some((plot.x + Axis::for_session(lab.session(), plot.width).column(line.at)?, last + 1))
    })
}

pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    (line, diagram): (&Line, Option<&Diagram>),
    area: Rect,
    buf: &mut Buffer,
) {
    if area.height < 3 {
        return;
    }
    if let Some(diagram) = diagram {
        return messages(diagram, area, &mut Canvas { buf, theme: context.theme, area });
    }
    if let Some((x, y)) = chart(context, lab, line, Rect { height: area.height - 1, ..area }, buf) {
        Canvas { buf, theme: context.theme, area }.glyph(x, y, '▲', StyleRole::Accent);
    }
}
