//! Draws the picture that supports the selected sentence of an explanation.
//!
//! That is a sequence diagram, a snapshot of the cluster, or a chart over time in which `▲` marks
//! the sentence's moment. The sentence's `Exhibit` selects the chart. It shows either rates per
//! second, or the run's faults, errors and failures as horizontal *lanes*.

use faultlab_analysis::causes::Exhibit;
use faultlab_course::lessons::course::picture::Chart;
use faultlab_lab::Session;
use faultlab_protocols::oracles::client_harm::Period;
use faultlab_sim::{EventId, Instant, Span};
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use crate::tui::input::command::PAGES;
use crate::tui::lab::Lab;
use crate::tui::lab::drawing::with_run_view;
use crate::tui::lab::explanation::evidence::Evidence;
use crate::tui::lab::explanation::questions::Sentence;
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::{lane_chart, rate_chart};
use crate::tui::screen::Context;
use crate::tui::views::time_axis::Axis;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::sequence::ScrollKeys;
use crate::tui::widgets::theme::StyleRole;

/// The load chart starts this long before its sentence's moment, to show what was normal.
const LOAD_BEFORE: Span = Span::secs(5);
/// The most rows that the lanes take.
const LANES_HEIGHT_MAX: u16 = 14;
/// The fewest rows in which a picture is drawn.
const HEIGHT_MIN: u16 = 3;
const MICROS_PER_SECOND: u64 = 1_000_000;

pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    scroll: isize,
    sentence: &Sentence<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    if area.height < HEIGHT_MIN {
        return;
    }
    let theme = context.theme;
    match sentence.evidence {
        Evidence::Messages(diagram) => {
            // In a talk, the paging keys change slides, so the hint names the mouse wheel instead.
            let [up, down] = PAGES.map(|key| {
                if context.is_presenting() { "wheel".to_owned() } else { context.hints().name(key) }
            });
            let keys = ScrollKeys { up, down };
            diagram.draw(scroll, keys, &mut Canvas { buf, theme, area });
        }
        Evidence::Stage(still) => {
            with_run_view(context, lab, |_, options| still.draw(options, area, buf));
        }
        Evidence::Chart(exhibit) => {
            if let Some(mark) = draw_chart(context, lab, exhibit, sentence.at, area, buf) {
                Canvas { buf, theme, area }.glyph(mark.x, mark.y, '▲', StyleRole::Accent);
            }
        }
    }
}

/// Draws the rates if the exhibit has any, and else the lanes. Returns where the mark for the time
/// `at` belongs.
fn draw_chart(
    context: &Context<'_>,
    lab: &Lab,
    exhibit: &Exhibit,
    at: Instant,
    area: Rect,
    buf: &mut Buffer,
) -> Option<Position> {
    // Keep a row free beneath the chart for the mark.
    let plot = Rect { height: area.height - 1, ..area };
    // Start at a whole second, because rates are counted per second.
    let first_second = at.0.saturating_sub(LOAD_BEFORE.0) / MICROS_PER_SECOND;
    let start = Instant(first_second * MICROS_PER_SECOND);
    let Some(chart) = rates(lab, exhibit, start) else {
        return draw_lanes(context, lab, at, plot, buf);
    };

    // A chart of rates leaves one more row free. Its mark goes directly beneath the bars.
    let area = Rect { height: plot.height - 1, ..plot };
    let bars = draw_rates(&chart, exhibit, &mut Canvas { buf, theme: context.theme, area })?;
    let width = u64::from(bars.width);
    let duration = Span::secs(chart.seconds as u64);
    // Scale the time to a column of the bars, and clamp it to the last one.
    let column = (at.since(start).0 * width / duration.0).min(width.saturating_sub(1));
    Some(Position::new(bars.x + column as u16, bars.bottom()))
}

/// Returns the exhibit's rates in the whole seconds from `start`, if it has at least two seconds.
fn rates(lab: &Lab, exhibit: &Exhibit, start: Instant) -> Option<Chart> {
    let chart = match exhibit {
        Exhibit::Load => client_load(lab.session(), start)?,
        Exhibit::Throughput(_, per_second) => {
            let shown = per_second.get((start.0 / MICROS_PER_SECOND) as usize..)?;
            let arrived: Vec<u64> = shown.iter().map(|rates| rates.arrived.into()).collect();
            let handled: Vec<u64> = shown.iter().map(|rates| rates.handled.into()).collect();
            let top = arrived.iter().chain(&handled).copied().max()?;
            let series = vec![("arriving", arrived), ("handled", handled)];
            Chart { window: 1, seconds: shown.len(), top, series }
        }
        _ => return None,
    };
    (chart.seconds >= 2).then_some(chart)
}

fn client_load(session: &Session, start: Instant) -> Option<Chart> {
    // A long run forgets its oldest records. Return `None` if some since `start` may be gone,
    // because the chart would wrongly show no load for that time.
    let reaches_start =
        session.newest_records().any(|record| record.at <= start || record.id == EventId(0));
    if !reaches_start {
        return None;
    }
    let seconds = session.clock().since(start).0 / MICROS_PER_SECOND;
    Some(Chart::of_load(session, Period { start, end: start + Span::secs(seconds) }))
}

/// Fills the canvas with a chart of rates. Returns the area of the lowest series of bars.
fn draw_rates(chart: &Chart, exhibit: &Exhibit, canvas: &mut Canvas<'_>) -> Option<Rect> {
    let mut area = canvas.area;
    let has_room_for_title = area.height >= 3;
    if let Exhibit::Throughput(node, _) = exhibit
        && has_room_for_title
    {
        let title = canvas.theme.substitute_names(format!("At {node}, per second"));
        canvas.put(area.x, area.y, &title, StyleRole::Muted);
        area.y += 1;
        area.height -= 1;
    }
    let lowest = rate_chart::draw(chart, area, canvas).pop()?;
    Some(lowest.bars)
}

/// Draws the lanes. Returns where the mark for the time `at` belongs.
fn draw_lanes(
    context: &Context<'_>,
    lab: &Lab,
    at: Instant,
    area: Rect,
    buf: &mut Buffer,
) -> Option<Position> {
    let area = Rect { height: area.height.min(LANES_HEIGHT_MAX), ..area };
    let mut regions = Vec::new();
    with_run_view(context, lab, |run, options| {
        let summary = RunSummary::read(&run).with_blames(lab.attribution.blames());
        lane_chart::draw(&summary, lab.session(), options, area, buf, &mut regions);
    });

    // The lanes may not fill the area, so put the mark beneath the last row that is not blank.
    let plot = regions.first()?.area;
    let has_content = |y: &u16| (area.x..area.right()).any(|x| buf[(x, *y)].symbol() != " ");
    let last_row = (area.y..area.bottom()).rfind(has_content)?;
    let column = Axis::for_session(lab.session(), plot.width).column(at)?;
    Some(Position::new(plot.x + column, last_row + 1))
}
