//! The heartbeats of one node on a time axis. Above them, the silence since the latest one rises
//! towards the detector's timeout.

use ratatui::layout::Rect;

use super::{Painter, STAGE_INKS, width};
use crate::lab::text::durations;
use crate::lessons::course::heartbeats::Timeline;
use crate::lessons::course::picture::state_word;
use crate::sim::{Instant, ProcessState, Span};
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::theme::StyleRole;

const GUTTER: u16 = "heartbeats ".len() as u16;
/// The room for the word at the end of the timeout's line.
const MARGIN: u16 = " timeout".len() as u16;
/// A line at each quarter of a row's height, from the bottom.
const LEVELS: [char; 4] = ['⣀', '⠤', '⠒', '⠉'];
const PLOT_ROWS_MAX: u16 = 16;
/// With fewer rows than this, the suspicions share the row of the heartbeats.
const ROOMY_FROM: u16 = 10;

struct Plot<'a> {
    line: &'a Timeline,
    area: Rect,
}

impl Plot<'_> {
    fn time(&self, x: u16) -> Instant {
        let (line, column) = (self.line, u64::from(x - self.area.x));
        line.start + Span(line.over.0 * column / u64::from(self.area.width))
    }

    fn column(&self, at: Instant) -> Option<u16> {
        let (line, width) = (self.line, u64::from(self.area.width));
        let column = (at.0.checked_sub(line.start.0)? * width / line.over.0.max(1)).min(width - 1);
        Some(self.area.x + column as u16)
    }

    fn eighths(&self, span: Span) -> u16 {
        let all = u64::from(self.area.height) * 8;
        (span.0 * all / self.line.top.0.max(1)).clamp(1, all) as u16
    }

    fn row(&self, span: Span) -> u16 {
        self.area.bottom() - 1 - (self.eighths(span) - 1) / 8
    }

    /// Returns the longest silence in a column, and the heartbeat that it began with.
    fn silence(&self, x: u16) -> (Span, Instant) {
        let (line, from) = (self.line, self.time(x));
        let until = self.time(x + 1).min(line.now);
        let ends = line.arrivals.iter().filter(|it| (from..until).contains(it));
        let ends = ends.map(|it| Instant(it.0.saturating_sub(1))).chain([until]);
        let silences = ends.map(|end| (end.since(line.last_arrival(end)), line.last_arrival(end)));
        silences.max().unwrap_or_default()
    }

    /// Draws one column of a horizontal line.
    fn draw_level(&self, painter: &mut Painter<'_, '_>, x: u16, level: Span) {
        let glyph = LEVELS[usize::from((self.eighths(level) - 1) % 8 / 2)];
        painter.canvas.glyph(x, self.row(level), glyph, StyleRole::Accent);
    }

    fn draw_phi_levels(&self, painter: &mut Painter<'_, '_>) {
        for (level, phi) in self.line.levels.iter().zip(1..).filter(|it| *it.0 <= self.line.top) {
            (self.area.left()..self.area.right()).for_each(|x| self.draw_level(painter, x, *level));
            painter.put(
                (self.area.right() + 1, self.row(*level)),
                &format!("phi {phi}"),
                StyleRole::Accent,
            );
        }
    }

    /// Draws what the detector measured after its clock jumped, up to the next heartbeat.
    fn draw_jumps(&self, painter: &mut Painter<'_, '_>) {
        for &(at, silence) in &self.line.jumps {
            let end = self.line.arrivals.iter().find(|it| **it > at).unwrap_or(&self.line.now);
            let Some((first, last)) = self.column(at).zip(self.column(*end)) else { continue };
            for x in first..=last {
                painter.canvas.bar(self.area, x, self.eighths(silence).into(), STAGE_INKS[1]);
            }
            let label = match silence.0 / Span::secs(60).0 {
                ..10 => format!("▲ measured: {}", durations::span(silence)),
                minutes => format!("▲ measured: {minutes} min"),
            };
            painter.canvas.put(last + 2, self.area.y, &label, STAGE_INKS[1]);
        }
    }

    fn draw(&self, painter: &mut Painter<'_, '_>) {
        let (line, area) = (self.line, self.area);
        self.draw_phi_levels(painter);
        for x in area.left()..area.right() {
            if let Some(timeout) = line.timeout(self.time(x)).filter(|it| *it <= line.top) {
                self.draw_level(painter, x, timeout);
            }
            if self.time(x) >= line.now {
                continue;
            }
            let (silence, began) = self.silence(x);
            let is_mistaken = |it: &(Instant, bool)| it.1 && line.last_arrival(it.0) == began;
            let ink = match line.state(began + silence) {
                _ if line.suspicions.iter().any(is_mistaken) => STAGE_INKS[1],
                // Two shades set neighbours apart.
                ProcessState::Up if line.arrivals.partition_point(|it| *it <= began) % 2 == 0 => {
                    StyleRole::Muted
                }
                ProcessState::Up => StyleRole::Border,
                _ => STAGE_INKS[0],
            };
            let eighths = self.eighths(silence);
            let rows = eighths.div_ceil(8);
            let own = Rect { y: area.bottom() - rows, height: rows, ..area };
            painter.canvas.bar(own, x, eighths.into(), ink);
        }
        if let Some(timeout) = line.timeout(line.now).filter(|it| *it <= line.top) {
            painter.put((area.right() + 1, self.row(timeout)), "timeout", StyleRole::Accent);
        }
        self.draw_jumps(painter);
        for (x, name) in line.faults.iter().filter_map(|it| Some((self.column(it.0)?, &it.1))) {
            // The name is on the left, since the silence that a fault causes is on the right.
            let text = format!("{name} ▼");
            painter.put(
                ((x + 1).saturating_sub(width(&text)).max(area.x), area.y),
                &text,
                STAGE_INKS[0],
            );
        }
        let top = durations::span(line.top);
        painter.put((area.x - 1 - width(&top).min(GUTTER - 1), area.y), &top, StyleRole::Muted);
        let y = area.y + area.height / 2;
        if y > area.y {
            painter.put((area.x - 1 - width("silence"), y), "silence", StyleRole::Muted);
        }
    }

    fn draw_arrivals(&self, painter: &mut Painter<'_, '_>, y: u16) {
        let (line, area) = (self.line, self.area);
        painter.put((area.x - GUTTER, y), "heartbeats", StyleRole::Muted);
        painter.put((area.x, y), &"─".repeat(area.width.into()), StyleRole::Border);
        for x in line.arrivals.iter().filter_map(|it| self.column(*it)) {
            painter.canvas.glyph(x, y, '●', StyleRole::Text);
        }
        for (at, state) in line.states.iter().filter(|it| it.1 != ProcessState::Up) {
            let Some(x) = self.column(*at) else { continue };
            // Nothing follows a crash but the suspicion, whose mark must not be covered.
            let is_last = line.states.last() == Some(&(*at, ProcessState::Down));
            if is_last {
                painter.canvas.glyph(x, y, '╳', STAGE_INKS[0]);
            }
            let x = if is_last { area.right() + 1 } else { (x + 1).min(area.right()) };
            painter.put((x, y), state_word(*state), STAGE_INKS[0]);
        }
    }

    fn draw_suspicions(&self, painter: &mut Painter<'_, '_>, y: u16) {
        for (at, is_false) in &self.line.suspicions {
            let Some(x) = self.column(*at) else { continue };
            let ink = if *is_false { STAGE_INKS[1] } else { StyleRole::Title };
            if painter
                .canvas
                .buf
                .cell((x, y))
                .is_none_or(|it| !it.symbol().contains(char::is_alphabetic))
            {
                painter.canvas.glyph(x, y, if *is_false { '✗' } else { '▲' }, ink);
            }
        }
    }
}

/// Writes the run's name and the detector's readings in one row.
fn draw_readings(painter: &mut Painter<'_, '_>, area: Rect) {
    let (scene, mut x) = (painter.scene, area.x);
    let title = painter.put((x, area.y), &scene.title, StyleRole::Title);
    x = (x + GUTTER).max(title.right() + 3);
    for actor in &scene.actors {
        for line in actor.lines.iter().filter(|it| !it.value().is_empty()) {
            x = painter.put((x, area.y), &line.label, StyleRole::Muted).right() + 2;
            painter.put_value((x, area.y), &actor.id, line);
            x += super::value_width(line) + 2;
        }
    }
}

/// Returns the number of rows used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, line: &Timeline, area: Rect) -> u16 {
    let is_roomy = area.height >= ROOMY_FROM;
    // A blank row, the suspicions and the time axis.
    let extras = u16::from(is_roomy);
    let rows = area.height.saturating_sub(2 + 3 * extras).min(PLOT_ROWS_MAX);
    if rows == 0 || area.width < 2 * (GUTTER + MARGIN) {
        painter.anchors.overflows = true;
        return area.height;
    }
    draw_readings(painter, area);
    let own = Rect { height: rows, ..split_top(area, 1 + extras).1 };
    let plot =
        Plot { line, area: Rect { x: own.x + GUTTER, width: own.width - GUTTER - MARGIN, ..own } };
    plot.draw(painter);
    plot.draw_arrivals(painter, own.bottom());
    plot.draw_suspicions(painter, own.bottom() + extras);
    if is_roomy {
        if !line.timeouts.is_empty() || !line.suspicions.is_empty() {
            painter.put((area.x, own.bottom() + 1), "suspected", StyleRole::Muted);
        }
        let y = own.bottom() + 2;
        let [start, end] =
            [line.start, line.start + line.over].map(|it| format!("{} s", it.0 / 1_000_000));
        painter.put((plot.area.x, y), &start, StyleRole::Muted);
        painter.put((plot.area.right() - width(&end), y), &end, StyleRole::Muted);
    }
    rows + 2 + 3 * extras
}
