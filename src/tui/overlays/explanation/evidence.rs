//! The picture to which the selected sentence points: messages, the stage, lanes or load.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::causes::Exhibit;
use crate::lessons::course::picture::Chart;
use crate::sim::{Instant, Span};
use crate::tui::input::command::PAGES;
use crate::tui::lab::Lab;
use crate::tui::lab::questions::{Evidence, Sentence};
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::{lane_chart, rate_chart};
use crate::tui::screen_context::{Context, with_run_view};
use crate::tui::views::time_axis::Axis;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The load chart starts this long before its sentence's moment, to show what was normal.
const LOAD_BEFORE: Span = Span::secs(5);

/// Returns the rates that a sentence is about in the whole seconds from `from`, if it is about any.
fn rates(lab: &Lab, exhibit: &Exhibit, from: Instant) -> Option<Chart> {
    let session = lab.session();
    let chart = match exhibit {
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
    exhibit: &Exhibit,
    at: Instant,
    mut area: Rect,
    buf: &mut Buffer,
) -> Option<(u16, u16)> {
    let from = Instant(at.0.saturating_sub(LOAD_BEFORE.0) / 1_000_000 * 1_000_000);
    if let Some(load) = rates(lab, exhibit, from) {
        // The last row is for the mark.
        area.height -= 1;
        let mut canvas = Canvas { buf, theme: context.theme, area };
        if let (Exhibit::Throughput(node, _), 3..) = (exhibit, area.height) {
            let title = context.theme.tell(format!("At {node}, per second"));
            canvas.put(area.x, area.y, &title, StyleRole::Muted);
            (area.y, area.height) = (area.y + 1, area.height - 1);
        }
        let bars = rate_chart::draw(&load, area, &mut canvas).pop()?.bars;
        let (width, length) = (u64::from(bars.width), Span::secs(load.seconds as u64));
        let column = (at.since(from).0 * width / length.0).min(width.saturating_sub(1));
        return Some((bars.x + column as u16, bars.bottom()));
    }
    with_run_view(context, lab, |run, options| {
        let (area, mut hits) = (Rect { height: area.height.min(14), ..area }, Vec::new());
        let summary = RunSummary::read(&run).with_blames(lab.attribution.blames());
        lane_chart::draw(&summary, lab.session(), options, area, buf, &mut hits);
        let plot = hits.first()?.area;
        let is_used = |y: &u16| (area.x..area.right()).any(|x| buf[(x, *y)].symbol() != " ");
        let last = (area.y..area.bottom()).rfind(is_used)?;
        Some((plot.x + Axis::for_session(lab.session(), plot.width).column(at)?, last + 1))
    })
}

pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    sentence: &Sentence<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    if area.height < 3 {
        return;
    }
    let theme = context.theme;
    match sentence.evidence {
        Evidence::Messages(diagram) => {
            // In a talk, the paging keys belong to the remote.
            let keys = PAGES.map(|key| match context.presenter {
                Some(_) => "wheel".to_owned(),
                None => context.hints().name(key),
            });
            diagram.draw(lab.why.cursor.scroll, keys, &mut Canvas { buf, theme, area });
        }
        Evidence::Stage(still) => {
            with_run_view(context, lab, |_, options| still.draw(options, area, buf));
        }
        Evidence::Chart(exhibit) => {
            let plot = Rect { height: area.height - 1, ..area };
            if let Some((x, y)) = chart(context, lab, exhibit, sentence.at, plot, buf) {
                Canvas { buf, theme, area }.glyph(x, y, '▲', StyleRole::Accent);
            }
        }
    }
}
