//! An incident as a story: the map with one request on it, one sentence, and at the end the chain.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::banner::Banner;
use super::failure_cascade::role_style;
use super::screen_layout::{View, draw_rows, section_heading};
use super::system_diagram::SystemDiagram;
use super::{chart, text_pages};
use crate::lab::incidents::{IncidentRun, Line, Role, TRIP_US};
use crate::tui::lab::incident_player::Page;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The smallest area that holds the story. A smaller one gets the list of steps.
const LEAST: (u16, u16) = (74, 20);
/// Longer lines are hard to read.
const TEXT_COLUMNS_MAX: u16 = 110;
const CHART_ROWS_MAX: u16 = 14;
/// The last page has a chart too if this many rows remain.
const ROWS_FOR_CHART: u16 = 12;
/// How far the chain indents an error from a fault, and a failure from an error.
const INDENT: usize = 16;

/// Returns whether the story is shown. It cannot tell of a fault that the user has injected.
pub(super) fn is_shown(view: &View<'_>, area: Rect) -> bool {
    view.lab.user_controls_time()
        && view.player.page != Page::Chart
        && view.player.selected.is_none()
        && view.user_faults.is_empty()
        && area.width >= LEAST.0
        && area.height >= LEAST.1
}

/// Draws the way of a request below the map. `trip_us` says how far it has got.
fn draw_request(
    day: &IncidentRun,
    map: &SystemDiagram<'_>,
    trip_us: Option<u64>,
    canvas: &mut Canvas<'_>,
) -> Option<()> {
    let (incident, Rect { x, y, .. }) = (day.incident, canvas.area);
    let fate = incident.request.iter().find(|it| day.holds_now(&it.when))?;
    let end = map.elements.iter().position(|it| it.label() == fate.ends_at)?;
    let (from, to) = (x + map.middle(0)?, x + map.middle(end)?);
    let (style, mark) =
        if fate.succeeds { (StyleRole::Contained, "✓") } else { (StyleRole::Failure, "╳") };
    // The request is on its way for the first half of a trip. Then it returns, or stays dead.
    let percent = trip_us.map_or(200, |it| it * 200 / TRIP_US) as u16;
    let place = |percent: u16| from + (u32::from(to - from) * u32::from(percent) / 100) as u16;
    let head = place(percent.min(100));
    (from..head)
        .for_each(|x| _ = canvas.put(x, y, if x == from { "╰" } else { "─" }, StyleRole::Text));
    canvas.put(from.saturating_sub(3).max(x), y + 1, "one request", StyleRole::Muted);
    if percent < 100 {
        canvas.put(head, y, "●", StyleRole::Accent);
        return Some(());
    }
    if fate.succeeds && percent < 200 {
        canvas.put(place(200 - percent), y, "●", style);
    }
    canvas.put(to, y, mark, style);
    let wide = fate.says.width() as u16;
    let left = to.saturating_sub(wide / 2).min(canvas.area.right().saturating_sub(wide));
    canvas.put(left.max(from + "one request".len() as u16), y + 1, &fate.says, style);
    Some(())
}

fn request_rows(day: &IncidentRun) -> u16 {
    if day.incident.request.is_empty() { 0 } else { 2 }
}

pub(in crate::tui) fn map_height(
    day: &IncidentRun,
    labels: &[String],
    theme: &Theme,
    width: u16,
) -> u16 {
    SystemDiagram::of(day, labels, (&[], false), theme, width).height() + request_rows(day)
}

/// Draws the map and the request at the top of `area`.
pub(in crate::tui) fn draw_map(
    day: &IncidentRun,
    labels: &[String],
    (trip_us, subjects): (Option<u64>, Option<&[&str]>),
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut map = SystemDiagram::of(day, labels, (&[], false), theme, area.width);
    // A slide shows only what its sentence is about.
    subjects.inspect(|it| map.keep_below_for(it));
    let area = split_top(area, map.height() + request_rows(day)).0;
    map.draw(area, buf);
    let lane = split_top(split_top(area, map.top_height()).1, request_rows(day)).0;
    draw_request(day, &map, trip_us, &mut Canvas { buf, theme, area: lane });
}

fn paragraph<'a>(theme: &'a Theme, style: StyleRole, text: &str, width: u16) -> Vec<Row<'a>> {
    let lines = wrapped(text, width.min(TEXT_COLUMNS_MAX).into()).into_iter();
    lines.map(|line| Row::new(theme).say(style, line)).collect()
}

/// Lays out the current sentence below its label.
fn sentence<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    let (player, session) = (view.player, view.lab.session());
    let (run, is_baseline) = (player.known(session), player.is_baseline(session));
    let mut label = Row::new(theme);
    if let Some((change, _)) = &view.baseline {
        label.add(StyleRole::Accent, format!("WHAT IF: {change}   "));
    }
    let text = match player.playhead.line(&run, is_baseline) {
        Line::Opening => {
            if let Some(opening) = view.incident.opening.as_ref().filter(|_| is_baseline) {
                label = label
                    .say(StyleRole::Accent, "AT STAKE")
                    .say(StyleRole::Muted, format!("   source: {}", opening.by));
            }
            player.opening()
        }
        Line::Meanwhile(text) => {
            label.add(StyleRole::Accent, "MEANWHILE");
            text.to_owned()
        }
        Line::Step(index) => {
            let step = view.incident.step(index);
            let class = step.class.map(|it| format!(": {}", it.title())).unwrap_or_default();
            label.add(role_style(step), format!("{}{class}", step.role_title().to_uppercase()));
            if is_baseline {
                let source = step
                    .source
                    .as_ref()
                    .map_or("inferred".to_owned(), |it| format!("source: {it}"));
                label.add(StyleRole::Muted, format!("   {source}"));
            } else {
                label.add(StyleRole::Muted, format!("   {}", run.plain_time(index)));
            }
            run.telling(index, is_baseline).to_owned()
        }
    };
    [vec![label], paragraph(theme, StyleRole::Title, &text, width)].concat()
}

/// Lists the cascade with each step in the column of its role.
fn chain<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    let (day, left) = (&view.measurements, view.incident.time_width() + 2);
    let mut heads = Row::new(theme).say(StyleRole::Text, " ".repeat(left));
    for (column, (style, name)) in
        [(StyleRole::Active, "FAULT"), (StyleRole::Error, "ERROR"), (StyleRole::Failure, "FAILURE")]
            .into_iter()
            .enumerate()
    {
        let arrow =
            if column < 2 { format!(" {}► ", "━".repeat(INDENT - 8)) } else { String::new() };

        heads.add(style, format!("{name}{arrow}"));
    }
    let row = |(index, _): (usize, usize)| {
        let step = view.incident.step(index);
        let column = match step.role? {
            Role::LatentFault | Role::Fault => 0,
            Role::Error => 1,
            Role::Failure => 2,
        };
        let mut row = Row::new(theme).say(StyleRole::Muted, day.plain_time(index));
        row.tab(left + column * INDENT);
        let fits = row.width() + step.says.width() <= width.into();
        Some(row.say(
            role_style(step),
            step.short.as_ref().filter(|_| !fits).unwrap_or(&step.says).clone(),
        ))
    };
    [heads].into_iter().chain(day.timeline().into_iter().filter_map(row)).collect()
}

/// Lays out the last page, in order of importance.
fn ending<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> [Vec<Row<'a>>; 2] {
    let conclusions = &view.incident.conclusions;
    let figures = text_pages::metrics_table(view, theme, width);
    if let Some((change, _)) = &view.baseline {
        let label = vec![Row::new(theme).say(StyleRole::Accent, format!("WHAT IF: {change}"))];
        return [[label, text_pages::what_if_result(view, theme, width)].concat(), figures];
    }
    let item = |(text, number): (&String, u32)| {
        let lines =
            wrapped(text, usize::from(width.min(TEXT_COLUMNS_MAX)) - 3).into_iter().enumerate();
        lines.map(move |(index, line)| {
            let lead = if index == 0 { format!("{number:<3}") } else { "   ".to_owned() };
            Row::new(theme).say(StyleRole::Accent, lead).say(StyleRole::Title, line)
        })
    };
    let heading = section_heading("CONCLUSIONS", &[], theme, width);
    let listed = [heading].into_iter().chain(conclusions.iter().zip(1..).flat_map(item));
    [chain(view, theme, width), if conclusions.is_empty() { figures } else { listed.collect() }]
}

/// Draws the page. Its parts are sized for `height` rows, so that a notice does not move them.
pub(super) fn draw(view: &View<'_>, theme: &Theme, height: u16, area: Rect, buf: &mut Buffer) {
    let (day, width) = (&view.measurements, area.width);
    let is_over = view.player.page == Page::Summary;
    let (parts, needed) = if is_over {
        let parts = ending(view, theme, width).to_vec();
        let needed = parts.iter().map(Vec::len).sum::<usize>() as u16;
        (parts, needed)
    } else {
        let mut text = sentence(view, theme, width);
        let all =
            (0..view.incident.steps().count()).map(|it| day.telling(it, view.baseline.is_none()));
        let longest =
            all.map(|it| paragraph(theme, StyleRole::Text, it, width).len()).max().unwrap_or(0);
        text.resize(text.len().max(1 + longest.max(2)), Row::new(theme));
        let needed = text.len() as u16 + map_height(day, &[], theme, width);
        (vec![text], needed)
    };
    let has_chart = !is_over || view.baseline.is_some() || height >= needed + ROWS_FOR_CHART;
    let chart_rows = if has_chart { chart::min_height(&view.curves()) + 1 } else { 0 };
    let mut spare = height.saturating_sub(needed + chart_rows);
    let banner = Banner::new(view, theme, width, spare.saturating_sub(2)).without_indicators(view);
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
    draw_rows(&parts[0], take(parts[0].len() as u16), buf);
    if is_over {
        draw_rows(&parts[1], take(parts[1].len() as u16), buf);
    } else {
        let trip = view.player.trip_us;
        draw_map(day, &[], (trip, None), theme, take(map_height(day, &[], theme, width)), buf);
    }
    if has_chart {
        let rows = (chart_rows + spare.saturating_sub(3 * gap + 1)).min(CHART_ROWS_MAX);
        chart::draw(&view.curves(), theme, take(rows), buf);
    }
}
