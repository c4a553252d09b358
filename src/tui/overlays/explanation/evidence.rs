//! The picture to which the selected sentence points: messages, lanes or load.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::causes::{Exhibit, Line};
use crate::lab::trace_queries::exchanges::Exchange;
use crate::lessons::story::picture::Chart;
use crate::sim::{Address, Instant, Span};
use crate::tui::input::command::PAGES;
use crate::tui::lab::Lab;
use crate::tui::lab::explained::Diagram;
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::{lane_chart, rate_chart};
use crate::tui::screen_context::{Context, with_run_view};
use crate::tui::views::time_axis::Axis;
use crate::tui::views::{lifelines, message_chart};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::sequence::{Emphasis, Options, Spacing};
use crate::tui::widgets::theme::StyleRole;

/// The columns on the left of the messages, in which the pointer stands.
const MARGIN: u16 = 5;
/// The room for notes on the right of the last lifeline.
const NOTES_WIDTH: u16 = 22;
/// The load chart starts this long before its sentence's moment, to show what was normal.
const LOAD_BEFORE: Span = Span::secs(5);

fn messages(
    diagram: &Diagram,
    (scroll, keys): (isize, [String; 2]),
    area: Rect,
    canvas: &mut Canvas<'_>,
) {
    let Diagram { entries, pointed, history, standings } = diagram;
    let at = Rect { x: area.x + MARGIN, width: area.width.saturating_sub(MARGIN), ..area };
    let wanted = [&entries[*pointed]].into_iter().chain(entries).flat_map(Exchange::members);
    let lifeline = |who: Address| lifelines::headed(who.to_string(), standings.get(&who));
    let look = |index: usize| {
        (if index == *pointed { Emphasis::Selected } else { Emphasis::Past }, Spacing::Usual)
    };
    let mut chart = message_chart::Chart::new(
        message_chart::Chart::members(wanted, at.width, canvas.theme),
        entries,
        lifeline,
        look,
    );
    chart.sequence.scroll_keys = keys;
    let focus = chart.row_of(*pointed);
    let options = Options { focus, scroll, margins: [0, NOTES_WIDTH], ..Options::default() };
    let drawing = chart.draw(history, options, at, canvas);
    if let Some((_, row)) = drawing.rows.iter().find(|(row, _)| Some(*row) == focus) {
        canvas.put(area.x + 1, row.y, "──►", StyleRole::Accent);
    }
}

/// Returns the rates that a sentence is about in the whole seconds from `from`, if it is about any.
fn rates(lab: &Lab, line: &Line, from: Instant) -> Option<Chart> {
    let session = lab.session();
    let chart = match &line.exhibit {
        Exhibit::Load => {
            // A long run forgets its oldest records, and the chart would show no load for them.
            session.newest_records().find(|it| it.at <= from || it.id.0 == 0)?;
            let seconds = session.clock().since(from).0 / 1_000_000;
            Chart::of_load(session, (from, from + Span::secs(seconds)))
        }
        Exhibit::Throughput(_, all) => {
            let shown = all.get((from.0 / 1_000_000) as usize..)?;
            let arrived: Vec<u64> = shown.iter().map(|it| it.arrived.into()).collect();
            let handled: Vec<u64> = shown.iter().map(|it| it.handled.into()).collect();
            let top = arrived.iter().chain(&handled).copied().max()?;
            let series = vec![("arriving", arrived), ("handled", handled)];
            Chart { window: 1, seconds: shown.len(), top, series }
        }
        _ => return None,
    };
    (chart.seconds >= 2).then_some(chart)
}

/// Draws the lanes or the rates. Returns where a mark for the sentence's moment belongs.
fn chart(
    context: &Context<'_>,
    lab: &Lab,
    line: &Line,
    mut area: Rect,
    buf: &mut Buffer,
) -> Option<(u16, u16)> {
    let from = Instant(line.at.0.saturating_sub(LOAD_BEFORE.0) / 1_000_000 * 1_000_000);
    if let Some(load) = rates(lab, line, from) {
        // The last row is for the mark.
        area.height -= 1;
        let mut canvas = Canvas { buf, theme: context.theme, area };
        if let (Exhibit::Throughput(node, _), 3..) = (&line.exhibit, area.height) {
            let title = context.theme.tell(format!("At {node}, per second"));
            canvas.put(area.x, area.y, &title, StyleRole::Muted);
            (area.y, area.height) = (area.y + 1, area.height - 1);
        }
        let bars = rate_chart::draw(&load, area, &mut canvas).pop()?.bars;
        let (width, length) = (u64::from(bars.width), Span::secs(load.seconds as u64));
        let column = (line.at.since(from).0 * width / length.0).min(width.saturating_sub(1));
        return Some((bars.x + column as u16, bars.bottom()));
    }
    with_run_view(context, lab, |run, options| {
        let (area, mut hits) = (Rect { height: area.height.min(14), ..area }, Vec::new());
        let summary = RunSummary::read(&run).with_blames(lab.attribution.blames());
        lane_chart::draw(&summary, lab.session(), options, area, buf, &mut hits);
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
        // In a talk, the paging keys belong to the remote.
        let keys = PAGES
            .map(|it| context.presenter.map_or(context.hints().name(it), |_| "wheel".to_owned()));
        return messages(
            diagram,
            (lab.why.cursor.scroll, keys),
            area,
            &mut Canvas { buf, theme: context.theme, area },
        );
    }
    if let Some((x, y)) = chart(context, lab, line, Rect { height: area.height - 1, ..area }, buf) {
        Canvas { buf, theme: context.theme, area }.glyph(x, y, '▲', StyleRole::Accent);
    }
}
