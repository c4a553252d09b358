//! Draws an incident as a *story*: a playback that explains a real outage one sentence at a time.
//!
//! From the top, the page has a banner with the system's status, the current sentence beneath its
//! label, the map (the system diagram), the cascade so far as a tree, and a chart. The last page
//! has the whole tree and the conclusions in place of the sentence and the map.
//!
//! A `Step` is an event of the outage, and a `Line` identifies a sentence. The run on screen is
//! either the unchanged *baseline*, or a *what-if* with changes.

use faultlab_lab::incidents::{IncidentRun, Line, Step};
use ratatui::buffer::Buffer;
use ratatui::layout::{Rect, Size};

use super::banner::Banner;
use super::cascade_tree::{CascadeTree, Margin};
use super::conclusions::{self, TEXT_COLUMNS_MAX};
use super::failure_cascade::role_style;
use super::map::Map;
use super::player::Page;
use super::screen_layout::{View, skip_rows, take_rows};
use super::system_diagram::Highlight;
use super::{chart, text_pages};
use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The smallest area that holds the story. A smaller one gets the list of steps.
const AREA_MIN: Size = Size::new(74, 20);
/// The rows that the story needs with the header above it.
pub(in crate::tui) const STORY_HEIGHT_MIN: u16 = AREA_MIN.height + 1;

const CHART_ROWS_MAX: u16 = 14;
/// A chart or a tree that the page can do without must leave this many rows for the banner and
/// gaps.
const ROWS_FOR_BANNER: u16 = 6;
/// The fewest rows in which a tree is drawn, with its heading.
const TREE_ROWS_MIN: u16 = 4;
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
        Line::Step(index) if view.measurements.is_outdated(line) => {
            (StyleRole::Muted, "EARLIER".to_owned(), run.plain_time(index))
        }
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
        Line::Step(index) if !view.measurements.is_outdated(line) => {
            let step = incident.step(index);
            map.highlight = Highlight { labels: &step.shows, style: role_style(step) };
        }
        Line::Opening | Line::Step(_) | Line::Meanwhile(..) => {}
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

fn total_height(blocks: &[Block<'_>], theme: &Theme, width: u16) -> u16 {
    blocks.iter().map(|block| block.height(theme, width)).sum()
}

/// Returns the height of the smallest chart, with its heading.
fn chart_height_min(view: &View<'_>) -> u16 {
    chart::min_height(&view.curves()) + 1
}

/// Lays out the sentence, the map and the cascade so far, in at most `size`. Each is padded to its
/// greatest height, so that nothing moves as the story goes on.
fn story_blocks<'a>(view: &'a View<'_>, theme: &'a Theme, size: Size) -> Vec<Block<'a>> {
    let Size { width, height } = size;
    let session = view.lab.session();
    let run = view.player.known_run(session);
    let line = view.player.playhead.line(&run, view.player.telling(session));
    let mut blocks =
        vec![sentence_block(view, &run, line, theme, width), Block::Map(map(view, line))];

    let told = match line {
        Line::Step(step) | Line::Meanwhile(step, _) => Some(step),
        Line::Opening | Line::Tour(_) => None,
    };
    let tree = CascadeTree::new(&run, Margin::Pointer(told), width);
    let whole_height = tree.whole(usize::MAX, theme).len() as u16;
    // One row is kept for a gap. A what-if is about the comparison, so its chart comes first.
    let kept_rows =
        if view.player.is_what_if() { chart_height_min(view) + ROWS_FOR_BANNER } else { 1 };
    let room = height.saturating_sub(total_height(&blocks, theme, width) + kept_rows);
    let needed = if view.player.is_what_if() { whole_height } else { TREE_ROWS_MIN };
    if room >= needed {
        let tree_height = usize::from(whole_height.min(room));
        let rows = tree.rows(&view.visible_steps(), tree_height, theme);
        blocks.push(Block::padded(rows, tree_height, theme));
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
    let telling = view.player.telling(view.lab.session());
    let is_outdated = view.measurements.is_outdated(current);
    let style = if is_outdated { StyleRole::Muted } else { StyleRole::Title };
    let rows_of = |line| match run.sentence(line, telling) {
        Some(text) => paragraph(theme, style, text, width),
        None => paragraph(theme, StyleRole::Title, &view.player.opening(), width),
    };

    let tour_stops = if telling.is_narrated { view.incident.tour.len() } else { 0 };
    let step_lines = (0..view.incident.steps().count()).map(Line::Step);
    let tour_lines = (0..tour_stops).map(Line::Tour);
    // Reserve at least two rows for the sentence, besides the one for its label.
    let longest = step_lines.chain(tour_lines).map(|line| rows_of(line).len()).fold(2, usize::max);

    let mut rows = vec![label(view, run, current, theme)];
    rows.extend(rows_of(current));
    Block::padded(rows, 1 + longest, theme)
}

/// Lays out the last page in at most `size`, in order of importance.
fn ending_blocks<'a>(view: &View<'_>, theme: &'a Theme, size: Size) -> Vec<Block<'a>> {
    let Size { width, height } = size;
    let tree = CascadeTree::new(&view.measurements, Margin::Times, width);
    let figures = text_pages::metrics_table(view, theme, width);
    let Some(baseline) = &view.baseline else {
        let conclusions = conclusions::rows(view.incident, theme, width);
        let closing = if conclusions.is_empty() { figures } else { conclusions };
        // Keep a row for the gap, and one for the offer of a what-if.
        let room = usize::from(height).saturating_sub(closing.len() + 2);
        let cascade = tree.whole(room.max(TREE_ROWS_MIN.into()), theme);
        return vec![Block::Text(cascade), Block::Text(closing)];
    };

    let mut result = vec![Row::new(theme).say(StyleRole::Accent, baseline.what_if_label())];
    result.extend(text_pages::what_if_result(view, theme, width));
    let mut blocks = vec![Block::Text(result), Block::Text(figures)];
    let cascade = tree.whole(usize::MAX, theme);
    let kept_rows = total_height(&blocks, theme, width) + chart_height_min(view) + ROWS_FOR_BANNER;
    if cascade.len() < usize::from(height.saturating_sub(kept_rows)) {
        blocks.push(Block::Text(cascade));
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

/// Draws the page, and returns whether it had room for the banner. Its parts are sized for `height`
/// rows, so that a notice does not move them.
pub(super) fn draw(
    view: &View<'_>,
    theme: &Theme,
    height: u16,
    area: Rect,
    buf: &mut Buffer,
) -> bool {
    let width = area.width;
    let size = Size::new(width, height);
    let is_over = view.page == Page::Summary;
    let mut blocks =
        if is_over { ending_blocks(view, theme, size) } else { story_blocks(view, theme, size) };
    blocks.retain(|block| block.height(theme, width) > 0);
    let block_count = blocks.len() as u16;
    // The last page has the offer of a what-if above its keys.
    let block_rows = total_height(&blocks, theme, width) + u16::from(is_over);

    // The blocks get their rows first, then the smallest chart, and then the banner.
    let needs_chart = if is_over { view.is_what_if() } else { view.player.is_what_if() };
    let rows_with_chart = block_rows + chart_height_min(view) + ROWS_FOR_BANNER + block_count;
    let has_chart = needs_chart || height >= rows_with_chart;
    let chart_rows_min = if has_chart { chart_height_min(view) } else { 0 };
    let mut spare_rows = height.saturating_sub(block_rows + chart_rows_min);

    // Keep the banner from taking every spare row: hold back one for a gap, or one for each block
    // on the last page.
    let rows_for_gaps = if is_over { block_count } else { 1 };
    let rows_for_banner = spare_rows.saturating_sub(rows_for_gaps);
    let banner = Banner::new(view, theme, width, rows_for_banner).without_indicators(view);
    let banner_rows = if banner.height() <= rows_for_banner { banner.height() } else { 0 };
    spare_rows -= banner_rows;
    let mut free = area;
    banner.draw(take_rows(&mut free, banner_rows), buf);

    let gap = if spare_rows >= ROWS_FOR_WIDE_GAPS { 2 } else { 1 };
    let mut stack = Stack { free, gap, spare_rows };
    for (index, block) in blocks.iter().enumerate() {
        let rows = block.height(theme, width);
        // If rows are short, the gaps between the blocks matter more than the one above them.
        let has_no_gap = index == 0 && spare_rows < block_count && banner_rows == 0;
        let block_area =
            if has_no_gap { take_rows(&mut stack.free, rows) } else { stack.take(rows) };
        block.draw(theme, block_area, buf);
    }

    if has_chart {
        // The chart grows into the rows that the gaps leave, except for one.
        let extra_rows = spare_rows.saturating_sub((block_count + 1) * gap + 1);
        let chart_rows = (chart_rows_min + extra_rows).min(CHART_ROWS_MAX);
        chart::draw(&view.curves(), theme, stack.take(chart_rows), buf);
    }
    banner_rows > 0
}
