//! Draws an incident as a *story*: a playback that explains a real outage one sentence at a time.
//!
//! From the top, the page has a banner with the system's status, the current sentence beneath its
//! label, the map (the system diagram), the failure classes so far, and a chart. On the last page,
//! a table of the steps and the conclusions replace the sentence, the map and the classes.
//!
//! A `Step` is an event of the outage, and a `Line` identifies a sentence. The run on screen is
//! either the unchanged *baseline*, or a *what-if* with changes.

use ratatui::buffer::Buffer;
use ratatui::layout::{Rect, Size};

use super::banner::Banner;
use super::classes::TEXT_COLUMNS_MAX;
use super::failure_cascade::role_style;
use super::map::Map;
use super::screen_layout::{View, skip_rows, take_rows};
use super::system_diagram::Highlight;
use super::{chart, classes, text_pages};
use crate::english;
use crate::incidents::{IncidentRun, Line, Occurrence, Step};
use crate::tui::lab::incident_player::Page;
use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The smallest area that holds the story. A smaller one gets the list of steps.
const AREA_MIN: Size = Size::new(74, 20);
/// The rows that the story needs with the header above it.
pub(in crate::tui) const STORY_HEIGHT_MIN: u16 = AREA_MIN.height + 1;

const CHART_ROWS_MAX: u16 = 14;
/// The baseline has a chart if this many rows remain for it, the banner and the gaps.
const ROWS_FOR_CHART: u16 = 9;
/// Like `ROWS_FOR_CHART`, for the last page.
const ROWS_FOR_LAST_CHART: u16 = 12;
/// The gaps between the parts of the page are two rows high if this many rows are spare.
const ROWS_FOR_WIDE_GAPS: u16 = 20;

/// Returns whether the story is shown. It cannot tell of a fault that the user has injected.
pub(super) fn is_shown(view: &View<'_>, area: Rect) -> bool {
    view.lab.user_controls_time()
        && view.player.page != Page::Chart
        && view.player.selected.is_none()
        && view.user_faults.is_empty()
        && area.width >= AREA_MIN.width
        && area.height >= AREA_MIN.height
}

fn paragraph<'a>(theme: &'a Theme, style: StyleRole, text: &str, width: u16) -> Vec<Row<'a>> {
    Row::new(theme).hanging(style, text, width.min(TEXT_COLUMNS_MAX).into())
}

/// Names the source of a step of the baseline, and of its time: `source: Meta; time: Kentik`.
fn provenance(run: &IncidentRun, index: usize) -> String {
    let source = match &run.incident.step(index).source {
        Some(author) => format!("source: {author}"),
        None => "inferred".to_owned(),
    };
    match run.time_source(index) {
        Some(by) => format!("{source}; time: {by}"),
        // The time needs no note if the same source documents it, or if the step predates the run.
        None if run.is_on_time(index) || run.occurred_at(index) == Some(0) => source,
        None => format!("{source}; time: simulated"),
    }
}

/// Lays out the label above the current sentence, such as `HOW IT WORKS` or `ERROR: omission`.
fn label<'a>(view: &View<'_>, run: &IncidentRun, line: Line, theme: &'a Theme) -> Row<'a> {
    let incident = view.incident;
    let mut row = Row::new(theme);
    if let Some(baseline) = &view.baseline {
        row.add(StyleRole::Accent, format!("{}   ", baseline.what_if_label()));
    }

    let (style, kind, note) = match line {
        Line::Opening => match &incident.opening {
            Some(opening) if !view.is_what_if() => {
                (StyleRole::Accent, "AT STAKE".to_owned(), format!("source: {}", opening.by))
            }
            _ => return row,
        },
        Line::Tour(stop) if incident.tour[stop].suppose.is_some() => {
            (StyleRole::Accent, "SUPPOSE".to_owned(), "another run, not the real day".to_owned())
        }
        Line::Tour(_) => (StyleRole::Accent, "HOW IT WORKS".to_owned(), String::new()),
        Line::Step(index) => {
            let step = incident.step(index);
            let note =
                if view.is_what_if() { run.plain_time(index) } else { provenance(run, index) };
            (role_style(step), role_and_class(step), note)
        }
        Line::Meanwhile(index, _) => {
            let step = incident.step(index);
            (role_style(step), role_and_class(step), "continued".to_owned())
        }
    };
    row.say(style, kind).say(StyleRole::Muted, format!("   {note}"))
}

/// Formats a step's role and class: `ERROR: omission`.
fn role_and_class(step: &Step) -> String {
    let role = step.role_title().to_uppercase();
    match step.class {
        Some(class) => format!("{role}: {}", class.title()),
        None => role,
    }
}

/// Returns the map as the current sentence needs it.
fn map<'a>(view: &'a View<'_>, line: Line) -> Map<'a> {
    let incident = view.incident;
    let mut map = Map { trip_us: view.player.trip_us, ..Map::of(&view.measurements) };
    match line {
        Line::Tour(index) => {
            let stop = &incident.tour[index];
            if let Some(supposed_run) = incident.supposed_run(index) {
                map.run = supposed_run;
            }
            map.highlight = Highlight { labels: &stop.shows, style: StyleRole::Accent };
            map.only_lookup = stop.only_lookup;
        }
        Line::Step(index) => {
            let step = incident.step(index);
            map.highlight = Highlight { labels: &step.shows, style: role_style(step) };
        }
        Line::Opening | Line::Meanwhile(..) => {}
    }
    map
}

/// One part of the page.
enum Block<'a> {
    Text(Vec<Row<'a>>),
    Map(Map<'a>),
}

impl<'a> Block<'a> {
    /// Makes a block of text, with blank rows added until it has at least `height`.
    fn padded(mut rows: Vec<Row<'a>>, height: usize, theme: &'a Theme) -> Block<'a> {
        rows.resize(rows.len().max(height), Row::new(theme));
        Block::Text(rows)
    }

    fn height(&self, theme: &Theme, width: u16) -> u16 {
        match self {
            Block::Text(rows) => rows.len() as u16,
            Block::Map(map) => map.height(theme, width),
        }
    }

    fn draw(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        match self {
            Block::Text(rows) => _ = draw_rows(rows, area, buf),
            Block::Map(map) => map.draw(theme, area, buf),
        }
    }
}

/// Lays out the sentence, the map and the classes so far. Each is padded to its greatest height, so
/// that nothing moves as the story goes on.
fn story_blocks<'a>(view: &'a View<'_>, theme: &'a Theme, width: u16) -> Vec<Block<'a>> {
    let session = view.lab.session();
    let run = view.player.known_run(session);
    let line = view.player.playhead.line(&run, view.player.tells_full_sentences(session));

    let mut blocks =
        vec![sentence_block(view, &run, line, theme, width), Block::Map(map(view, line))];
    // A what-if needs the rows for its second pair of curves.
    if !view.is_what_if() {
        let so_far = class_trail(view, &view.visible_events(), theme, width);
        let final_height = class_trail(view, &run.timeline(), theme, width).len();
        blocks.push(Block::padded(so_far, final_height, theme));
    }
    blocks
}

/// Lays out the current sentence beneath its label, with room for the story's longest sentence.
fn sentence_block<'a>(
    view: &View<'_>,
    run: &IncidentRun,
    current: Line,
    theme: &'a Theme,
    width: u16,
) -> Block<'a> {
    // Only the narrated story has the file's full sentences and its tour of the system.
    let is_narrated = view.player.tells_full_sentences(view.lab.session());
    let rows_of = |line| match run.sentence(line, is_narrated) {
        Some(text) => paragraph(theme, StyleRole::Title, text, width),
        None => paragraph(theme, StyleRole::Title, &view.player.opening(), width),
    };

    let tour_stops = if is_narrated { view.incident.tour.len() } else { 0 };
    let step_lines = (0..view.incident.steps().count()).map(Line::Step);
    let tour_lines = (0..tour_stops).map(Line::Tour);
    // Reserve at least two rows for the sentence, besides the one for its label.
    let longest = step_lines.chain(tour_lines).map(|line| rows_of(line).len()).fold(2, usize::max);

    let mut rows = vec![label(view, run, current, theme)];
    rows.extend(rows_of(current));
    Block::padded(rows, 1 + longest, theme)
}

fn class_trail<'a>(
    view: &View<'_>,
    timeline: &[Occurrence],
    theme: &'a Theme,
    width: u16,
) -> Vec<Row<'a>> {
    let steps: Vec<&Step> = timeline.iter().map(|event| view.incident.step(event.step)).collect();
    classes::trail(&steps, theme, width)
}

/// Lays out the last page, in order of importance.
fn ending_blocks<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> Vec<Block<'a>> {
    let figures = text_pages::metrics_table(view, theme, width);
    if let Some(baseline) = &view.baseline {
        let mut result = vec![Row::new(theme).say(StyleRole::Accent, baseline.what_if_label())];
        result.extend(text_pages::what_if_result(view, theme, width));
        return vec![Block::Text(result), Block::Text(figures)];
    }

    let mut table = classes::table(&view.measurements, theme, width);
    let unsupported = classes::unsupported_classes(view.incident);
    if !unsupported.is_empty() {
        let names = english::list(unsupported, "and");
        let text = format!("Another account adds {names} failures, but the sources do not.");
        table.extend(paragraph(theme, StyleRole::Muted, &text, width));
    }

    let mut blocks = vec![Block::Text(table)];
    let conclusions = classes::conclusions(view.incident, theme, width);
    if !conclusions.is_empty() {
        blocks.push(Block::Text(conclusions));
    } else if !figures.is_empty() {
        blocks.push(Block::Text(figures));
    }
    blocks
}

/// Hands out an area from the top, with a gap above each part until the spare rows run out.
struct Stack {
    free: Rect,
    gap: u16,
    spare_rows: u16,
}

impl Stack {
    fn take(&mut self, rows: u16) -> Rect {
        let gap = self.gap.min(self.spare_rows);
        self.spare_rows -= gap;
        self.free = skip_rows(self.free, gap);
        take_rows(&mut self.free, rows)
    }
}

/// Draws the page. Its parts are sized for `height` rows, so that a notice does not move them.
pub(super) fn draw(view: &View<'_>, theme: &Theme, height: u16, area: Rect, buf: &mut Buffer) {
    let width = area.width;
    let is_over = view.player.page == Page::Summary;
    let blocks =
        if is_over { ending_blocks(view, theme, width) } else { story_blocks(view, theme, width) };
    let block_count = blocks.len() as u16;
    let block_rows: u16 = blocks.iter().map(|block| block.height(theme, width)).sum();

    // The blocks get their rows first, then the smallest chart, and then the banner.
    let rows_for_chart = if is_over { ROWS_FOR_LAST_CHART } else { ROWS_FOR_CHART };
    let has_chart = view.is_what_if() || height >= block_rows + rows_for_chart;
    // The extra row is for the chart's heading.
    let chart_rows_min = if has_chart { chart::min_height(&view.curves()) + 1 } else { 0 };
    let mut spare_rows = height.saturating_sub(block_rows + chart_rows_min);

    // Keep the banner from taking every spare row: hold back one for a gap, or one for each block
    // on the last page.
    let rows_for_gaps = if is_over { block_count } else { 1 };
    let banner = Banner::new(view, theme, width, spare_rows.saturating_sub(rows_for_gaps))
        .without_indicators(view);
    let banner_rows = if banner.height() <= spare_rows { banner.height() } else { 0 };
    spare_rows -= banner_rows;
    let mut free = area;
    banner.draw(take_rows(&mut free, banner_rows), buf);

    let gap = if spare_rows >= ROWS_FOR_WIDE_GAPS { 2 } else { 1 };
    let mut stack = Stack { free, gap, spare_rows };
    for block in &blocks {
        block.draw(theme, stack.take(block.height(theme, width)), buf);
    }

    if has_chart {
        // The chart grows into the rows that the gaps leave, except for one.
        let extra_rows = spare_rows.saturating_sub((block_count + 1) * gap + 1);
        let chart_rows = (chart_rows_min + extra_rows).min(CHART_ROWS_MAX);
        chart::draw(&view.curves(), theme, stack.take(chart_rows), buf);
    }
}
