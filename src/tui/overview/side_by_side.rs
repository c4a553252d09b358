//! Side-by-side comparison of runs at the same simulated time.
//!
//! Each run shows its headline, diagram and request totals. A line below reports where the runs
//! diverge. If the diagrams do not fit side by side, each run gets a two-row summary.
//!
//! The entry points are:
//!
//! - `draw` and `draw_with_buttons`, for a comparison in the lab. `shared` words their caption.
//! - `draw_with_caption`, for a comparison in a talk.
//! - `alone`, for a single run in a recording, or on a screen too small for the overview.
//!
//! A `Lane` is one of the compared runs. It is unrelated to the *lane chart*, which is a run's
//! timeline of faults, errors and failures. Headlines are hidden while a question is open,
//! because they could reveal the answer.

use faultlab_lab::session::lockstep_comparison::Divergence;
use faultlab_lab::text::durations::instant;
use faultlab_lab::text::fault_descriptions;
use faultlab_lab::text::trace_record::{Tense, sentence};
use faultlab_lab::{ComparisonRun, Names, Session, incidents};
use faultlab_sim::{EventId, Span};
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::contrast::Runs;
use super::headline::layout::{ExtraText, wrap_explanation};
use super::headline::{Headline, drawing};
use super::summary::RunSummary;
use super::talk_slides::{Page, caption};
use super::wordings::put_fitting;
use super::{
    Controls, Picture, RowAllocator, clear_screen, client_status, draw_topology, footer, header,
    lane_chart, request_totals,
};
use crate::tui::views::sequence_diagram;
use crate::tui::views::view_inputs::{Hit, RunView, ViewOptions};
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::key_row::KeySpot;
use crate::tui::widgets::theme::StyleRole;

/// Minimum width per run for showing diagrams side by side.
const RUN_WIDTH_MIN: u16 = 38;
/// Number of rows reserved for the explanation below each run's headline.
const EXPLANATION_ROWS: u16 = 3;
/// How far the comparison run must lag behind the main run before it is reported as catching up. A
/// small lag is normal during playback.
pub(in crate::tui) const CATCH_UP_LAG: Span = Span::secs(1);
/// Minimum height at which a single run gets a headline in block letters.
const BLOCK_LETTERS_MIN_HEIGHT: u16 = 11;
/// Minimum height at which a single run gets a client status row.
const CLIENT_ROW_MIN_HEIGHT: u16 = 8;
/// Minimum height at which a single run gets a chart of its faults, errors and failures.
const LANE_CHART_MIN_HEIGHT: u16 = 24;
/// Minimum height of a run's column for a headline in block letters.
const COLUMN_LETTERS_MIN: u16 = 26;
/// Number of blank columns between the lane charts of two runs.
const CHART_GAP: u16 = 2;
/// Rows per run in the compact layout, which has no diagrams.
const SUMMARY_ROWS: u16 = 3;

/// One of the runs being compared.
#[derive(Debug)]
pub(crate) struct Lane<'a> {
    /// The label of the run.
    pub name: &'a str,
    /// The current state of the run.
    pub view: RunView<'a>,
}

/// Returns a caption that says when and how `run` diverges from the comparison run, or that they
/// are identical so far.
pub(crate) fn shared(run: &RunView<'_>, comparison: &ComparisonRun) -> String {
    let session = run.session;
    let now = session.clock();
    let other_now = comparison.session.clock();
    if now.since(other_now) > CATCH_UP_LAG {
        return format!(
            "The other run is catching up: {} of {}.",
            instant(other_now),
            instant(now)
        );
    }

    // The start of the trace that both runs have in common, and the point at which they part.
    let common = &comparison.shared;
    let events = english::count(common.events, "event");
    let subject = match common.ignored() {
        [] => "The runs".to_owned(),
        ignored => {
            let ignored = fault_descriptions::names(ignored, 2);
            session.rename(&format!("Apart from {ignored}, the runs"))
        }
    };
    let Some(divergence) = common.divergence.filter(|divergence| divergence.at <= now) else {
        return format!("{subject} are identical so far ({events}).");
    };

    let time = match incidents::of(session.scenario()) {
        Some(incident) => format!("{} UTC", incident.time_of_day(divergence.at)),
        None => instant(divergence.at),
    };
    let after = if common.events == 0 { String::new() } else { format!(", after {events}") };
    let difference = describe_divergence(session, comparison, &divergence);
    format!("{subject} diverge at {time}{after}. {difference}")
}

/// Says how the runs first differ: in the nodes that a fault hits, or else in an event.
fn describe_divergence(
    session: &Session,
    comparison: &ComparisonRun,
    divergence: &Divergence,
) -> String {
    if let Some((fault, nodes)) = comparison.retargeted(session) {
        let addresses = fault_descriptions::names(&nodes, 4);
        let names = Names::of(comparison.session.scenario()).substitute_names(&addresses);
        return format!("In the other run, {fault} hits {names}.");
    }

    let [this_record, other_record] = divergence.records;
    let this_event = this_record.and_then(|id| describe_event(session, id));
    let other_event = other_record.and_then(|id| describe_event(&comparison.session, id));
    match (this_event, other_event) {
        (Some(this), Some(other)) if this == other => {
            format!("In both, {this}, but the details differ.")
        }
        (Some(this), Some(other)) => format!("This run: {this}. Other run: {other}."),
        (Some(this), None) => format!("Only in this run: {this}."),
        (None, Some(other)) => format!("Only in the other run: {other}."),
        (None, None) => String::new(),
    }
}

fn describe_event(session: &Session, id: EventId) -> Option<String> {
    let terminology = &session.scenario().protocol.entry().terminology;
    let text = sentence(session.record(id)?, terminology, Tense::Past);
    Some(session.rename(&text))
}

fn summarise<'a>(lanes: &'a [Lane<'a>]) -> Vec<RunSummary<'a>> {
    lanes.iter().map(|lane| RunSummary::read(&lane.view)).collect()
}

/// Like `draw`, and returns the keys that can be clicked.
pub(crate) fn draw_with_buttons(
    runs: &Runs<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Vec<KeySpot> {
    let area = clear_screen(options, area, buf);
    let Some(first) = runs.summaries.first() else { return Vec::new() };
    let mut rows = RowAllocator { remaining: area };
    header::draw(first, options, controls, rows.top(1), buf);

    let mut buttons = footer::draw_key_hints(controls, options, rows.bottom(1), buf);
    buttons.extend(footer::draw_class_bar(first.view.faults, options, controls, &mut rows, buf));
    footer::draw_notice(Some(controls.status_message_or(runs.caption)), options, &mut rows, buf);

    let is_side_by_side = area.width / runs.lanes.len() as u16 >= RUN_WIDTH_MIN;
    if is_side_by_side && controls.picture == Picture::Cluster {
        // The charts get their minimum height below service graphs, and otherwise one row less than
        // in the overview.
        let height = if first.has_service_graph() {
            lane_chart::HEIGHT_MIN
        } else {
            (lane_chart::height(area) - 1).max(lane_chart::HEIGHT_MIN)
        };
        draw_lane_charts(runs.summaries, options, rows.bottom(height), buf, hits);
    }
    draw_runs(runs, options, controls.picture, rows.remaining, buf, hits);
    buttons
}

/// Draws each run's faults, errors and failures, all on the time axis of the first run.
pub(super) fn draw_lane_charts(
    summaries: &[RunSummary<'_>],
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    // Each chart starts where the column of its run does: one column and one divider after the
    // previous chart.
    let stride = (area.width + 1) / summaries.len() as u16;
    for (index, summary) in (0..).zip(summaries) {
        let column = Rect { x: area.x + index * stride, width: stride - CHART_GAP, ..area };
        lane_chart::draw(summary, summaries[0].session(), options, column, buf, hits);
    }
}

/// Draws runs side by side below the caption of a talk.
pub(crate) fn draw_with_caption(
    lanes: &[Lane<'_>],
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut rows = RowAllocator { remaining: clear_screen(options, area, buf) };
    let summaries = summarise(lanes);
    let Some(first) = summaries.first() else { return };
    let Some(card) = &controls.card else { return };

    header::draw(first, options, controls, rows.top(1), buf);
    footer::draw_key_hints(controls, options, rows.bottom(1), buf);
    footer::draw_notice(controls.status_message(), options, &mut rows, buf);
    caption::draw(card, options, &mut rows, buf);
    rows.skip_top_row();

    // Hide the runs' headlines while the slide asks a question, since they would reveal the answer.
    let options =
        ViewOptions { has_open_question: card.page == Some(Page::Question), ..options.clone() };
    let runs = Runs { lanes, summaries: &summaries, caption: "" };
    draw_runs(&runs, &options, controls.picture, rows.remaining, buf, hits);
}

/// Draws runs in columns, or as a list of summaries if the columns would be too narrow.
fn draw_runs(
    runs: &Runs<'_>,
    options: &ViewOptions<'_>,
    picture: Picture,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let count = runs.lanes.len() as u16;
    let named_runs = runs.lanes.iter().map(|lane| lane.name).zip(runs.summaries);
    // The `min` lets a single run keep its diagram however narrow the area is.
    if column_width(area, count) < RUN_WIDTH_MIN.min(area.width) {
        let mut rows = RowAllocator { remaining: area };
        for (name, summary) in named_runs {
            draw_compact(name, summary, options, rows.top(SUMMARY_ROWS), buf);
        }
    } else {
        let columns = draw_dividers(area, count, options, buf);
        for ((name, summary), column) in named_runs.zip(columns) {
            let diagram_area = draw_column_text(name, summary, options, column, buf);
            draw_diagram(summary, options, picture, diagram_area, buf, hits);
        }
    }
    options.theme.finish(buf.area, buf);
}

/// Returns the width of each of `count` columns that have a dividing line between them. Each column
/// is counted with the line after it, so add 1 for the line that the last column lacks.
const fn column_width(area: Rect, count: u16) -> u16 {
    (area.width + 1) / count - 1
}

/// Draws the lines between `count` columns, and returns the columns.
pub(super) fn draw_dividers(
    area: Rect,
    count: u16,
    options: &ViewOptions<'_>,
    buf: &mut Buffer,
) -> Vec<Rect> {
    let width = column_width(area, count);
    let columns: Vec<Rect> =
        (0..count).map(|index| Rect { x: area.x + index * (width + 1), width, ..area }).collect();
    let mut canvas = Canvas { buf, theme: options.theme, area };
    for column in &columns[1..] {
        for y in area.y..area.bottom() {
            canvas.glyph(column.x - 1, y, '│', StyleRole::Border);
        }
    }
    columns
}

/// Draws a run's name and headline at the top of its column, and its request totals at the bottom.
/// Returns the area between them.
fn draw_column_text(
    name: &str,
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) -> Rect {
    let mut rows = RowAllocator { remaining: area };
    let mut canvas = Canvas { buf, theme: options.theme, area };
    put_fitting(&mut canvas, (area.x, rows.top(1).y), [name], StyleRole::Title);
    request_totals::describe(summary).draw(&mut canvas, (area.x, rows.bottom(1).y));
    if options.has_open_question {
        return rows.remaining;
    }

    let headline = Headline::read(summary);
    if area.height < COLUMN_LETTERS_MIN {
        canvas.put(area.x, rows.top(1).y, &headline.status, headline.style);
        canvas.put_first_fit(rows.top(1), &headline.explanation, StyleRole::Text);
    } else {
        canvas.area = rows.top(Size::Small.rows() + EXPLANATION_ROWS);
        draw_stacked_headline(&headline, &mut canvas);
    }
    rows.remaining
}

/// Draws a headline's word, in block letters if possible, with its explanation below it.
fn draw_stacked_headline(headline: &Headline, canvas: &mut Canvas<'_>) {
    let Headline { status, style: word_style, explanation: sentences } = headline;
    let area = canvas.area;
    if !canvas.theme.ascii && big_text::width(status, Size::Small) <= area.width {
        for (y, line) in (area.y..).zip(big_text::big(status, Size::Small)) {
            canvas.put(area.x, y, &line, *word_style);
        }
    } else {
        canvas.put(area.x, area.y + 1, &format!("[ {status} ]"), *word_style);
    }

    let sentences =
        sentences.each_ref().map(|text| canvas.theme.substitute_names(text).into_owned());
    let lines = wrap_explanation(&sentences, area.width.into(), EXPLANATION_ROWS.into());
    for (y, (style, line)) in (area.y + Size::Small.rows()..).zip(lines) {
        canvas.put(area.x, y, &line, style);
    }
}

/// Draws the sequence diagram, or else the cluster or service graph, as `picture` selects.
fn draw_diagram(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    picture: Picture,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    match picture {
        Picture::SpaceTime(expanded) => {
            sequence_diagram::draw(summary.view, options, expanded, area, buf, hits);
        }
        Picture::Cluster | Picture::ServiceLevels => {
            draw_topology(summary, options, None, area, buf, hits);
        }
    }
}

/// Draws a run as a short summary without a diagram: its name, headline word and request totals in
/// one row, and the first sentence of the explanation below them.
fn draw_compact(
    name: &str,
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let name_end = canvas.put(area.x, area.y, name, StyleRole::Title);
    let totals = request_totals::describe(summary);
    if options.has_open_question {
        totals.draw(&mut canvas, (name_end + 2, area.y));
        return;
    }

    let headline = Headline::read(summary);
    let word_end = canvas.put(name_end + 2, area.y, &headline.status, headline.style);
    totals.draw(&mut canvas, (word_end + 2, area.y));
    put_fitting(&mut canvas, (area.x + 2, area.y + 1), [&headline.explanation[0]], StyleRole::Text);
}

/// Draws a single run: its headline, explanation and, if there is room, its diagram.
pub(crate) fn alone(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    picture: Picture,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let area = clear_screen(options, area, buf);
    let mut rows = RowAllocator { remaining: area };
    let summary = RunSummary::read(run);
    let headline = Headline::read(&summary);

    if options.has_open_question {
        rows.skip_top_row();
    } else if area.height >= BLOCK_LETTERS_MIN_HEIGHT {
        let mut canvas = Canvas { buf, theme: options.theme, area: rows.top(Size::Small.rows()) };
        drawing::draw_large(&headline, &ExtraText::default(), Size::Small, &mut canvas);
    } else {
        let mut canvas = Canvas { buf, theme: options.theme, area: rows.top(1) };
        let word_end = canvas.put(area.x, area.y, &headline.status, headline.style);
        put_fitting(
            &mut canvas,
            (word_end + 2, area.y),
            [&headline.explanation[0]],
            StyleRole::Text,
        );
    }

    if area.height >= LANE_CHART_MIN_HEIGHT && !options.has_open_question {
        let chart_area = rows.bottom(lane_chart::HEIGHT_MIN + 1);
        lane_chart::draw(&summary, run.session, options, chart_area, buf, hits);
    }
    if area.height >= CLIENT_ROW_MIN_HEIGHT {
        client_status::draw_row(&summary, options, rows.bottom(1), buf, hits);
    }
    draw_diagram(&summary, options, picture, rows.remaining, buf, hits);
    options.theme.finish(buf.area, buf);
}
