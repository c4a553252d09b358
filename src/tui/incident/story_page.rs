//! An incident as a story: the map with one request on it, one sentence, and at the end the classes.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::banner::Banner;
use super::classes::TEXT_COLUMNS_MAX;
use super::failure_cascade::role_style;
use super::map::Map;
use super::screen_layout::View;
use super::{chart, classes, text_pages};
use crate::english;
use crate::incidents::{IncidentRun, Line, Step};
use crate::tui::lab::incident_player::Page;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The smallest area that holds the story. A smaller one gets the list of steps.
const LEAST: (u16, u16) = (74, 20);
/// The rows that the story needs with the header above it.
pub(in crate::tui) const STORY_HEIGHT_MIN: u16 = LEAST.1 + 1;

const CHART_ROWS_MAX: u16 = 14;
/// The baseline has a chart if this many rows remain for it, the banner and the gaps.
const ROWS_FOR_CHART: u16 = 9;
const ROWS_FOR_LAST_CHART: u16 = 12;

/// Returns whether the story is shown. It cannot tell of a fault that the user has injected.
pub(super) fn is_shown(view: &View<'_>, area: Rect) -> bool {
    view.lab.user_controls_time()
        && view.player.page != Page::Chart
        && view.player.selected.is_none()
        && view.user_faults.is_empty()
        && area.width >= LEAST.0
        && area.height >= LEAST.1
}

fn paragraph<'a>(theme: &'a Theme, style: StyleRole, text: &str, width: u16) -> Vec<Row<'a>> {
    Row::new(theme).hanging(style, text, width.min(TEXT_COLUMNS_MAX).into())
}

/// Says where a step of the baseline comes from, and its time.
fn provenance(run: &IncidentRun, index: usize) -> String {
    let source = run.incident.step(index).source.as_ref();
    let source = source.map_or("inferred".to_owned(), |it| format!("source: {it}"));
    match run.time_source(index) {
        Some(by) => format!("{source}; time: {by}"),
        None if run.is_on_time(index) || run.occurred_at(index) == Some(0) => source,
        None => format!("{source}; time: simulated"),
    }
}

/// Lays out what kind of sentence the current one is. A step's class stays until the next step.
fn label<'a>(view: &View<'_>, run: &IncidentRun, line: Line, theme: &'a Theme) -> Row<'a> {
    let (incident, mut label) = (view.incident, Row::new(theme));
    if let Some((change, _)) = &view.baseline {
        label.add(StyleRole::Accent, format!("WHAT IF: {change}   "));
    }
    let (style, kind, note) = match line {
        Line::Opening => match incident.opening.as_ref().filter(|_| view.baseline.is_none()) {
            Some(it) => (StyleRole::Accent, "AT STAKE".to_owned(), format!("source: {}", it.by)),
            None => return label,
        },
        Line::Tour(stop) if incident.tour[stop].suppose.is_some() => {
            (StyleRole::Accent, "SUPPOSE".to_owned(), "another run, not the real day".to_owned())
        }
        Line::Tour(_) => (StyleRole::Accent, "HOW IT WORKS".to_owned(), String::new()),
        Line::Step(index) | Line::Meanwhile(index, _) => {
            let step = incident.step(index);
            let class = step.class.map(|it| format!(": {}", it.title())).unwrap_or_default();
            let note = match line {
                Line::Meanwhile(..) => "continued".to_owned(),
                _ if view.baseline.is_some() => run.plain_time(index),
                _ => provenance(run, index),
            };
            (role_style(step), format!("{}{class}", step.role_title().to_uppercase()), note)
        }
    };
    label.say(style, kind).say(StyleRole::Muted, format!("   {note}"))
}

/// Returns the map as the current sentence needs it.
fn map<'a>(view: &'a View<'_>, line: Line) -> Map<'a> {
    let (incident, map) =
        (view.incident, Map { trip_us: view.player.trip_us, ..Map::of(&view.measurements) });
    match line {
        Line::Tour(index) => {
            let (stop, day) =
                (&incident.tour[index], incident.supposed_run(index).unwrap_or(map.day));
            Map {
                day,
                focus: (&stop.shows, StyleRole::Accent),
                only_lookup: stop.only_lookup,
                ..map
            }
        }
        Line::Step(index) => {
            let step = incident.step(index);
            Map { focus: (&step.shows, role_style(step)), ..map }
        }
        Line::Opening | Line::Meanwhile(..) => map,
    }
}

/// One part of the page.
enum Block<'a> {
    Text(Vec<Row<'a>>),
    Map(Map<'a>),
}

/// Lays out the sentence, the map and the classes so far. Each is as tall as it will ever be.
fn telling<'a>(view: &'a View<'_>, theme: &'a Theme, width: u16) -> Vec<Block<'a>> {
    let (player, session, incident) = (view.player, view.lab.session(), view.incident);
    let (run, is_whole) = (player.known(session), player.is_whole(session));
    let line = player.playhead.line(&run, is_whole);
    let lines = |line| {
        let text = run.sentence(line, is_whole).map_or_else(|| player.opening(), str::to_owned);
        paragraph(theme, StyleRole::Title, &text, width)
    };
    let padded = |mut rows: Vec<Row<'a>>, height: usize| {
        rows.resize(rows.len().max(height), Row::new(theme));
        Block::Text(rows)
    };
    let tour = (0..incident.tour.len()).filter(|_| is_whole).map(Line::Tour);
    let all = (0..incident.steps().count()).map(Line::Step).chain(tour);
    let longest = all.map(|it| lines(it).len()).fold(2, usize::max);
    let text = padded([vec![label(view, &run, line, theme)], lines(line)].concat(), 1 + longest);
    let trail = |steps: Vec<(usize, usize)>| {
        let steps: Vec<&Step> = steps.iter().map(|it| incident.step(it.0)).collect();
        classes::trail(&steps, theme, width)
    };
    // A what-if needs the rows for its second pair of curves.
    let trail = view
        .baseline
        .is_none()
        .then(|| padded(trail(view.visible_events()), trail(run.timeline()).len()));
    [text, Block::Map(map(view, line))].into_iter().chain(trail).collect()
}

/// Lays out the last page, in order of importance.
fn ending<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> Vec<Vec<Row<'a>>> {
    let (day, conclusions) =
        (&view.measurements, classes::conclusions(view.incident, theme, width));
    let figures = text_pages::metrics_table(view, theme, width);
    if let Some((change, _)) = &view.baseline {
        let label = vec![Row::new(theme).say(StyleRole::Accent, format!("WHAT IF: {change}"))];
        return vec![[label, text_pages::what_if_result(view, theme, width)].concat(), figures];
    }
    let last = if conclusions.is_empty() { figures } else { conclusions };
    let mut table = classes::table(day, theme, width);
    let absent = classes::unsupported_classes(view.incident);
    if !absent.is_empty() {
        let absent = english::list(absent, "and");
        let text = format!("Another account adds {absent} failures, but the sources do not.");
        table.extend(paragraph(theme, StyleRole::Muted, &text, width));
    }
    let parts = [table, last];
    parts.into_iter().filter(|it| !it.is_empty()).collect()
}

/// Draws the page. Its parts are sized for `height` rows, so that a notice does not move them.
pub(super) fn draw(view: &View<'_>, theme: &Theme, height: u16, area: Rect, buf: &mut Buffer) {
    let (width, is_over) = (area.width, view.player.page == Page::Summary);
    let blocks = if is_over {
        ending(view, theme, width).into_iter().map(Block::Text).collect()
    } else {
        telling(view, theme, width)
    };
    let rows = |block: &Block<'_>| match block {
        Block::Text(rows) => rows.len() as u16,
        Block::Map(map) => map.height(theme, width),
    };
    let needed: u16 = blocks.iter().map(rows).sum();
    let has_chart = view.baseline.is_some()
        || height >= needed + if is_over { ROWS_FOR_LAST_CHART } else { ROWS_FOR_CHART };
    let chart_rows = if has_chart { chart::min_height(&view.curves()) + 1 } else { 0 };
    let mut spare = height.saturating_sub(needed + chart_rows);
    let kept = if is_over { blocks.len() as u16 } else { 1 };
    let banner =
        Banner::new(view, theme, width, spare.saturating_sub(kept)).without_indicators(view);
    let banner_rows = if banner.height() <= spare { banner.height() } else { 0 };
    spare -= banner_rows;
    let (top, mut rest) = split_top(area, banner_rows);
    banner.draw(top, buf);
    let (gap, mut gaps) = (if spare >= 20 { 2 } else { 1 }, spare);
    let mut take = |rows: u16| {
        let skipped = gap.min(gaps);
        gaps -= skipped;
        let own;
        (own, rest) = split_top(split_top(rest, skipped).1, rows);
        own
    };
    for block in &blocks {
        match block {
            Block::Text(text) => _ = draw_rows(text, take(rows(block)), buf),
            Block::Map(map) => map.draw(theme, take(rows(block)), buf),
        }
    }
    if has_chart {
        let free = spare.saturating_sub((blocks.len() as u16 + 1) * gap + 1);
        chart::draw(&view.curves(), theme, take((chart_rows + free).min(CHART_ROWS_MAX)), buf);
    }
}
