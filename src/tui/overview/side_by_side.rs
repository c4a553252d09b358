//! Side-by-side comparison of runs at the same simulated time.
//!
//! Each run shows its headline, diagram and request totals. A line below reports where the runs
//! diverge. If the diagrams do not fit side by side, each run gets a two-row summary.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::contrast::Runs;
use super::headline::Headline;
use super::headline::layout::{Aside, wrap_explanation};
use super::summary::RunSummary;
use super::talk_slides::{Page, caption};
use super::{
    Controls, Picture, RowAllocator, client_status, draw_header, draw_headline, draw_key_hints,
    draw_notice, draw_topology,
};
use crate::english;
use crate::incidents::builtin_summaries::Incident;
use crate::lab::text::fault_descriptions;
use crate::lab::text::trace_record::{Tense, sentence};
use crate::lab::{ComparisonRun, Names, Session};
use crate::sim::{EventId, Instant, Span};
use crate::tui::views::sequence_diagram;
use crate::tui::views::view_inputs::{Hit, RunView, ViewOptions};
use crate::tui::widgets::assessment_text::fate;
use crate::tui::widgets::big_text::Size;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::event_glyphs::{format_over_bound, instant, span};
use crate::tui::widgets::key_row::KeySpot;
use crate::tui::widgets::theme::StyleRole;
use crate::tui::widgets::{big_text, cells, styled_row};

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
/// Minimum height at which a single run gets its lanes.
const LANES_MIN_HEIGHT: u16 = 24;
/// Minimum height of a run's column for a headline in block letters.
const COLUMN_LETTERS_MIN: u16 = 26;
/// Rows per run in the compact layout, which has no diagrams.
const SUMMARY_ROWS: u16 = 3;

/// One of the runs being compared.
#[derive(Debug)]
pub struct Lane<'a> {
    /// The label of the run.
    pub name: &'a str,
    /// The current state of the run.
    pub moment: RunView<'a>,
}

/// Returns a caption that says when and how `run` diverges from the comparison run, or that they
/// are identical so far.
pub fn shared(run: &RunView<'_>, comparison: &ComparisonRun) -> String {
    let (clock, there) = (run.session.clock(), comparison.session.clock());
    if clock.since(there) > CATCH_UP_LAG {
        return format!("The other run is catching up: {} of {}.", instant(there), instant(clock));
    }
    let events = english::count(comparison.shared.events, "event");
    let runs = match comparison.shared.ignored() {
        [] => "The runs".to_owned(),
        targets => run
            .session
            .rename(&format!("Apart from {}, the runs", fault_descriptions::names(targets, 2))),
    };
    let Some(parting) = comparison.shared.parting.filter(|parting| parting.at <= clock) else {
        return format!("{runs} are identical so far ({events}).");
    };
    let say = |session: &Session, id: Option<EventId>| {
        let record = session.record(id?)?;
        Some(session.rename(&sentence(
            record,
            &session.scenario().protocol.entry().words,
            Tense::Past,
        )))
    };
    let [here, there] = parting.records;
    let then = match (say(run.session, here), say(&comparison.session, there)) {
        _ if let Some((fault, nodes)) = comparison.retargeted(run.session) => {
            let nodes = fault_descriptions::names(&nodes, 4);
            let nodes = Names::of(comparison.session.scenario()).tell(&nodes);
            format!("In the other run, {fault} hits {nodes}.")
        }
        (Some(here), Some(there)) if here == there => {
            format!("In both, {here}, but the details differ.")
        }
        (Some(here), Some(there)) => format!("This run: {here}. Other run: {there}."),
        (Some(here), None) => format!("Only in this run: {here}."),
        (None, Some(there)) => format!("Only in the other run: {there}."),
        (None, None) => String::new(),
    };
    let until = match Incident::of(run.session.scenario()) {
        Some(incident) => format!("{} UTC", incident.clock(parting.at)),
        None => instant(parting.at),
    };
    let after =
        if comparison.shared.events == 0 { String::new() } else { format!(", after {events}") };
    format!("{runs} diverge at {until}{after}. {then}")
}

/// Draws runs side by side over the whole area, with `text` as the caption.
pub fn draw(
    lanes: &[Lane<'_>],
    text: &str,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let summaries: Vec<RunSummary<'_>> =
        lanes.iter().map(|lane| RunSummary::read(&lane.moment)).collect();
    draw_with_buttons(
        &Runs { lanes, summaries: &summaries, caption: text },
        options,
        controls,
        area,
        buf,
        hits,
    );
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
    let area = area.intersection(buf.area);
    cells::paint(buf, area, options.ink(StyleRole::Text));
    let area = Rect { x: area.x + 1, width: area.width.saturating_sub(2), ..area };
    let Runs { lanes, summaries, caption } = *runs;
    let Some(first) = summaries.first() else { return Vec::new() };
    let mut rows = RowAllocator { remaining: area };
    draw_header(first, options, controls, rows.top(1), buf);
    let mut buttons = draw_key_hints(controls, options, rows.bottom(1), buf);
    buttons.extend(super::draw_class_bar(first.moment.faults, options, controls, &mut rows, buf));
    let notice = controls.said.as_deref().filter(|notice| !notice.is_empty()).unwrap_or(caption);
    draw_notice(Some(notice), options, &mut rows, buf);
    let is_side_by_side = area.width / lanes.len() as u16 >= RUN_WIDTH_MIN;
    if is_side_by_side && controls.picture == Picture::Cluster {
        let height = if first.flow.is_some() {
            super::lane_chart::HEIGHT_MIN
        } else {
            (super::lane_chart::height(area) - 1).max(super::lane_chart::HEIGHT_MIN)
        };

        draw_lanes(summaries, options, rows.bottom(height), buf, hits);
    }
    draw_runs(lanes, summaries, options, controls.picture, rows.remaining, buf, hits);
    buttons
}

/// Draws each run's faults, errors and failures, all on the time axis of the first run.
pub(super) fn draw_lanes(
    summaries: &[RunSummary<'_>],
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let pitch = (area.width + 1) / summaries.len() as u16;
    for (place, summary) in (0..).zip(summaries) {
        let column = Rect { x: area.x + place * pitch, width: pitch - 2, ..area };
        super::lane_chart::draw(summary, summaries[0].moment.session, options, column, buf, hits);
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
    let area = area.intersection(buf.area);
    cells::paint(buf, area, options.ink(StyleRole::Text));
    let summaries: Vec<RunSummary<'_>> =
        lanes.iter().map(|lane| RunSummary::read(&lane.moment)).collect();
    let Some((first, card)) = summaries.first().zip(controls.card.as_ref()) else { return };
    let mut rows = RowAllocator {
        remaining: Rect { x: area.x + 1, width: area.width.saturating_sub(2), ..area },
    };
    draw_header(first, options, controls, rows.top(1), buf);
    draw_key_hints(controls, options, rows.bottom(1), buf);
    draw_notice(controls.said.as_deref(), options, &mut rows, buf);
    caption::draw(card, options, &mut rows, buf);
    rows.top(1);
    // Hide the runs' headlines while the slide asks a question, since they would reveal the answer.
    let options = ViewOptions { asks: card.page == Some(Page::Asks), ..options.clone() };
    draw_runs(lanes, &summaries, &options, controls.picture, rows.remaining, buf, hits);
}

/// Draws runs in columns, or as a list of summaries if the columns would be too narrow.
fn draw_runs(
    lanes: &[Lane<'_>],
    summaries: &[RunSummary<'_>],
    options: &ViewOptions<'_>,
    picture: Picture,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut rows = RowAllocator { remaining: area };
    let count = lanes.len() as u16;
    let wide = (area.width + 1) / count - 1;
    if wide < RUN_WIDTH_MIN.min(area.width) {
        for (lane, summary) in lanes.iter().zip(summaries) {
            draw_compact(lane.name, summary, options, rows.top(SUMMARY_ROWS), buf);
        }
        return options.theme.finish(buf.area, buf);
    }
    for ((lane, summary), at) in lanes.iter().zip(summaries).zip(divide(area, count, options, buf))
    {
        draw_column(lane.name, summary, options, picture, at, buf, hits);
    }
    options.theme.finish(buf.area, buf);
}

/// Draws the lines between `count` columns, and returns the columns.
pub(super) fn divide(
    area: Rect,
    count: u16,
    options: &ViewOptions<'_>,
    buf: &mut Buffer,
) -> Vec<Rect> {
    let width = (area.width + 1) / count - 1;
    let columns: Vec<Rect> =
        (0..count).map(|place| Rect { x: area.x + place * (width + 1), width, ..area }).collect();
    let mut canvas = Canvas { buf, theme: options.theme, area };
    for column in &columns[1..] {
        for y in area.y..area.bottom() {
            canvas.glyph(column.x - 1, y, '│', StyleRole::Border);
        }
    }
    columns
}

/// Draws a single run in the space below a lesson: its headline, explanation and, if there is room,
/// its diagram.
pub fn alone(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    picture: Picture,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let area = area.intersection(buf.area);
    cells::paint(buf, area, options.ink(StyleRole::Text));
    let area = Rect { x: area.x + 1, width: area.width.saturating_sub(2), ..area };
    let summary = RunSummary::read(run);
    let verdict = Headline::read(&summary);
    let mut rows = RowAllocator { remaining: area };
    if options.asks {
        rows.top(1);
    } else if area.height >= BLOCK_LETTERS_MIN_HEIGHT {
        draw_headline(
            &verdict,
            &Aside::default(),
            Size::Small,
            options,
            rows.top(Size::Small.rows()),
            buf,
        );
    } else {
        let line = rows.top(1);
        let mut canvas = Canvas { buf, theme: options.theme, area: line };
        let x = canvas.put(line.x, line.y, &verdict.word, verdict.ink);
        put_fitting(&mut canvas, (x + 2, line.y), [&verdict.says[0]], StyleRole::Text);
    }
    if area.height >= LANES_MIN_HEIGHT && !options.asks {
        let at = rows.bottom(super::lane_chart::HEIGHT_MIN + 1);
        super::lane_chart::draw(&summary, run.session, options, at, buf, hits);
    }
    if area.height >= CLIENT_ROW_MIN_HEIGHT {
        client_status::draw_row(&summary, options, rows.bottom(1), buf, hits);
    }
    draw_diagram(&summary, options, picture, rows.remaining, buf, hits);
    options.theme.finish(buf.area, buf);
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
        Picture::SpaceTime(opened) => {
            sequence_diagram::draw(summary.moment, options, opened, area, buf, hits);
        }
        Picture::Cluster | Picture::ServiceLevels => {
            draw_topology(summary, options, None, area, buf, hits);
        }
    }
}

/// Draws one run as a column: its name, headline, diagram and request totals.
fn draw_column(
    name: &str,
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    picture: Picture,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let verdict = Headline::read(summary);
    let mut rows = RowAllocator { remaining: area };
    let title = rows.top(1);
    let calls = rows.bottom(1);
    let mut canvas = Canvas { buf, theme: options.theme, area };
    put_fitting(&mut canvas, (title.x, title.y), [name], StyleRole::Title);
    let (style, text) = request_totals(summary);
    put_fitting(&mut canvas, (calls.x, calls.y), text, style);
    if !options.asks && area.height < COLUMN_LETTERS_MIN {
        let [word, says] = [rows.top(1), rows.top(1)];
        canvas.put(word.x, word.y, &verdict.word, verdict.ink);
        canvas.put_first_fit(says, &verdict.says, StyleRole::Text);
    } else if !options.asks {
        draw_run_headline(&verdict, options, rows.top(Size::Small.rows() + EXPLANATION_ROWS), buf);
    }
    draw_diagram(summary, options, picture, rows.remaining, buf, hits);
}

/// Draws a run's headline and its explanation.
fn draw_run_headline(verdict: &Headline, options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) {
    let mut rows = RowAllocator { remaining: area };
    let (letters, says) = (rows.top(Size::Small.rows()), rows.remaining);
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let is_big = !options.theme.ascii && big_text::width(&verdict.word, Size::Small) <= area.width;
    if is_big {
        for (row, text) in (letters.y..).zip(big_text::big(&verdict.word, Size::Small)) {
            canvas.put(letters.x, row, &text, verdict.ink);
        }
    } else {
        canvas.put(letters.x, letters.y + 1, &format!("[ {} ]", verdict.word), verdict.ink);
    }
    let sentences = verdict.says.each_ref().map(|text| options.theme.tell(text).into_owned());
    let lines =
        wrap_explanation(&sentences, usize::from(says.width), usize::from(EXPLANATION_ROWS));
    for (row, (style, line)) in (says.y..).zip(lines) {
        canvas.put(says.x, row, &line, style);
    }
}

/// Draws a run as a short summary without a diagram.
fn draw_compact(
    name: &str,
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let verdict = Headline::read(summary);
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let x = canvas.put(area.x, area.y, name, StyleRole::Title);
    let (style, text) = request_totals(summary);
    if options.asks {
        put_fitting(&mut canvas, (x + 2, area.y), text, style);
        return;
    }
    let x = canvas.put(x + 2, area.y, &verdict.word, verdict.ink);
    put_fitting(&mut canvas, (x + 2, area.y), text, style);
    put_fitting(&mut canvas, (area.x + 2, area.y + 1), [&verdict.says[0]], StyleRole::Text);
}

/// Draws the first of the alternative texts that fits the rest of the row. If none fits, clips the
/// last.
pub(super) fn put_fitting<T: AsRef<str>>(
    canvas: &mut Canvas<'_>,
    (x, y): (u16, u16),
    wordings: impl IntoIterator<Item = T>,
    style: StyleRole,
) -> u16 {
    let wordings = wordings.into_iter().map(|form| canvas.theme.tell(form.as_ref()).into_owned());
    let fitting =
        styled_row::first_fit(wordings, usize::from(canvas.area.right().saturating_sub(x)));
    canvas.put(x, y, &fitting, style)
}

/// Returns a style and a summary of the run's request counts, as alternative texts from longest to
/// shortest.
pub(super) fn request_totals(summary: &RunSummary<'_>) -> (StyleRole, Vec<String>) {
    let (style, totals) = totals_since(summary);
    if summary.since == Instant::ZERO {
        return (style, totals);
    }
    // Prompt responses are no good news beside a violation.
    let is_unsafe = style == StyleRole::Healthy && summary.assessment.violation().is_some();
    let period = span(summary.ago(summary.since));
    let dated = totals.iter().map(|text| format!("in {period}: {text}"));
    (if is_unsafe { StyleRole::Muted } else { style }, dated.chain(totals.clone()).collect())
}

fn totals_since(summary: &RunSummary<'_>) -> (StyleRole, Vec<String>) {
    let session = summary.moment.session;
    let slowest = if summary.since == Instant::ZERO {
        session.panel().truth().history().totals().slowest
    } else {
        let latencies = session.requests().latencies(summary.since, session.next_record());
        latencies.into_iter().map(|(_, latency)| latency).max().unwrap_or_default()
    };
    let slowest = format_over_bound(slowest, summary.calls.promised);
    let requests = |number: u32| english::count(number, "request");
    let counts = summary.assessment.counts_since(summary.since);
    let gave_up = fate(counts);
    match (counts.served(), counts.failed()) {
        (0, 0) if !summary.assessment.cluster.has_clients || summary.since > Instant::ZERO => {
            (StyleRole::Muted, Vec::new())
        }
        (0, 0) => (StyleRole::Muted, vec!["no requests completed yet".to_owned()]),
        (0, failed) => {
            let long = format!("{} {gave_up}, 0 completed", requests(failed));
            (StyleRole::Failure, vec![long, format!("{failed} {gave_up}, 0 done")])
        }
        (done, failed) if counts.wrong() > 0 => {
            let short = format!("{done} done, {} wrong", counts.wrong());
            let long = match failed {
                0 => format!("{short}, slowest {slowest}"),
                _ => format!("{failed} {gave_up}, {short}"),
            };
            (StyleRole::Failure, vec![long, short])
        }
        (done, 0) => {
            let wordings = vec![
                format!("{} completed, slowest {slowest}", requests(done)),
                format!("{done} completed, slowest {slowest}"),
                format!("{done} done, slowest {slowest}"),
            ];
            (StyleRole::Healthy, wordings)
        }
        (done, failed) => {
            let wordings = vec![
                format!("{} {gave_up}, {done} completed, slowest {slowest}", requests(failed)),
                format!("{failed} {gave_up}, {done} done, slowest {slowest}"),
                if summary.since == Instant::ZERO {
                    format!("{failed} {gave_up}, slowest {slowest}")
                } else {
                    format!("{failed} {gave_up}, {done} done")
                },
            ];
            (StyleRole::Failure, wordings)
        }
    }
}
