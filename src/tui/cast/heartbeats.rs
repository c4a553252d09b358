//! Draws the heartbeats of one node on a time axis. Above them, bars show the *silence*, the time
//! since the latest heartbeat, as it rises towards the failure detector's timeout.
//!
//! ```text
//!            ⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒⠒▂▄ timeout
//!    silence  ▂▄ ▂▄ ▂▄ ▂▄▆███
//! heartbeats ●──●──●──●─╳──── crashed
//! suspected                ▲
//! ```
//!
//! On the last row, `▲` marks the start of a correct suspicion and `✗` the start of a false one. In
//! a `Timeline`, `over` is the length of the time axis, and `top` is the silence at the top of the
//! plot. Bars are measured in eighths of a row, the steps of the block characters.

use faultlab_course::lessons::course::heartbeats::{SuspicionStart, Timeline};
use faultlab_course::lessons::course::picture::state_word;
use faultlab_sim::{Instant, ProcessState, Span, event_and_timer_text};
use ratatui::layout::Rect;

use super::{FAULT_STYLE, Painter, below, value_width, width};
use crate::tui::widgets::theme::StyleRole;

const LEFT_MARGIN: u16 = "heartbeats ".len() as u16;
const RIGHT_MARGIN: u16 = " timeout".len() as u16;
/// A line at each quarter of a row's height, from the bottom.
const LEVEL_GLYPHS: [char; 4] = ['⣀', '⠤', '⠒', '⠉'];
const PLOT_ROWS_MAX: u16 = 16;
/// With fewer rows than this, the suspicions share the row of the heartbeats.
const ROOMY_FROM: u16 = 10;

/// Draws the timeline, and returns the number of rows used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, timeline: &Timeline, area: Rect) -> u16 {
    // The readings are above the plot, and the heartbeats below it. With room, there is also a
    // blank row above it, and rows for the suspicions and the time axis below.
    let is_roomy = area.height >= ROOMY_FROM;
    let rows_above = if is_roomy { 2 } else { 1 };
    let rows_below = if is_roomy { 3 } else { 1 };
    let plot_rows = area.height.saturating_sub(rows_above + rows_below).min(PLOT_ROWS_MAX);
    if plot_rows == 0 || area.width < 2 * (LEFT_MARGIN + RIGHT_MARGIN) {
        painter.anchors.overflows = true;
        return area.height;
    }

    draw_readings(painter, area);

    let plot_area = Rect {
        x: area.x + LEFT_MARGIN,
        width: area.width - LEFT_MARGIN - RIGHT_MARGIN,
        height: plot_rows,
        ..below(area, rows_above)
    };
    let plot = Plot { timeline, area: plot_area };
    plot.draw(painter);

    let y = plot_area.bottom();
    plot.draw_arrivals(painter, y);
    if is_roomy {
        plot.draw_suspicions(painter, y + 1);
        if !timeline.timeouts.is_empty() || !timeline.suspicions.is_empty() {
            painter.put((area.x, y + 1), "suspected", StyleRole::Muted);
        }
        plot.draw_time_axis(painter, y + 2);
    } else {
        plot.draw_suspicions(painter, y);
    }
    rows_above + plot_rows + rows_below
}

/// Writes the run's name and the detector's readings in one row.
fn draw_readings(painter: &mut Painter<'_, '_>, area: Rect) {
    let scene = painter.scene;
    let title = painter.put((area.x, area.y), &scene.title, StyleRole::Title);
    let mut x = (area.x + LEFT_MARGIN).max(title.right() + 3);
    for actor in &scene.actors {
        for line in actor.lines.iter().filter(|line| !line.value().is_empty()) {
            x = painter.put((x, area.y), &line.label, StyleRole::Muted).right() + 2;
            painter.put_value((x, area.y), &actor.id, line);
            x += value_width(line) + 2;
        }
    }
}

/// A time without heartbeats. Silences are ordered by their length.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Silence {
    length: Span,
    /// The arrival of the heartbeat before it.
    start: Instant,
}

/// The bar chart of the silence, without its margins.
struct Plot<'a> {
    timeline: &'a Timeline,
    area: Rect,
}

impl Plot<'_> {
    fn draw(&self, painter: &mut Painter<'_, '_>) {
        self.draw_phi_levels(painter);
        for x in self.area.left()..self.area.right() {
            let time = self.time_at(x);
            if let Some(timeout) = self.visible_timeout(time) {
                self.draw_level(painter, x, timeout);
            }
            if time < self.timeline.now {
                self.draw_silence(painter, x);
            }
        }

        if let Some(timeout) = self.visible_timeout(self.timeline.now) {
            painter.put(
                (self.area.right() + 1, self.row_of(timeout)),
                "timeout",
                StyleRole::Accent,
            );
        }
        self.draw_clock_jumps(painter);
        self.draw_fault_names(painter);
        self.draw_silence_axis(painter);
    }

    /// Draws a line at each silence at which an accrual detector's phi reaches a whole number.
    fn draw_phi_levels(&self, painter: &mut Painter<'_, '_>) {
        for (&level, phi) in self.timeline.levels.iter().zip(1..) {
            if level > self.timeline.top {
                continue;
            }
            for x in self.area.left()..self.area.right() {
                self.draw_level(painter, x, level);
            }
            let label = format!("phi {phi}");
            painter.put((self.area.right() + 1, self.row_of(level)), &label, StyleRole::Accent);
        }
    }

    /// Draws one column of a horizontal line.
    fn draw_level(&self, painter: &mut Painter<'_, '_>, x: u16, level: Span) {
        // Find the eighth of its row that the level is in (0 to 7). Two eighths share a glyph.
        let quarter = (self.height_in_eighths(level) - 1) % 8 / 2;
        let glyph = LEVEL_GLYPHS[usize::from(quarter)];
        painter.canvas.glyph(x, self.row_of(level), glyph, StyleRole::Accent);
    }

    fn draw_silence(&self, painter: &mut Painter<'_, '_>, x: u16) {
        let silence = self.longest_silence(x);
        let eighths = self.height_in_eighths(silence.length);
        let rows = eighths.div_ceil(8);
        let bar_rows = Rect { y: self.area.bottom() - rows, height: rows, ..self.area };
        painter.canvas.bar(bar_rows, x, eighths.into(), self.silence_style(silence));
    }

    /// Returns the longest silence in a column. A silence peaks just before a heartbeat arrives, or
    /// at the column's end.
    fn longest_silence(&self, x: u16) -> Silence {
        let from = self.time_at(x);
        let until = self.time_at(x + 1).min(self.timeline.now);
        self.timeline
            .arrivals
            .iter()
            .filter(|arrival| (from..until).contains(arrival))
            .map(|arrival| self.silence_at(Instant(arrival.0.saturating_sub(1))))
            .fold(self.silence_at(until), Silence::max)
    }

    fn silence_at(&self, time: Instant) -> Silence {
        let start = self.timeline.last_arrival(time);
        Silence { length: time.since(start), start }
    }

    fn silence_style(&self, silence: Silence) -> StyleRole {
        let timeline = self.timeline;
        let causes_false_suspicion = timeline
            .suspicions
            .iter()
            .any(|start| start.is_false && timeline.last_arrival(start.at) == silence.start);
        if causes_false_suspicion {
            return StyleRole::Error;
        }
        if timeline.state(silence.start + silence.length) != ProcessState::Up {
            return FAULT_STYLE;
        }

        // Two shades set neighbouring silences apart.
        let heartbeats = timeline.arrivals.partition_point(|arrival| *arrival <= silence.start);
        if heartbeats.is_multiple_of(2) { StyleRole::Muted } else { StyleRole::Border }
    }

    /// Draws what the detector measured after its clock jumped, up to the next heartbeat.
    fn draw_clock_jumps(&self, painter: &mut Painter<'_, '_>) {
        let timeline = self.timeline;
        for &(time, measured) in &timeline.jumps {
            let next_arrival = timeline.arrivals.iter().copied().find(|arrival| *arrival > time);
            let Some(first_x) = self.column_of(time) else { continue };
            let Some(last_x) = self.column_of(next_arrival.unwrap_or(timeline.now)) else {
                continue;
            };
            let eighths = self.height_in_eighths(measured);
            for x in first_x..=last_x {
                painter.canvas.bar(self.area, x, eighths.into(), StyleRole::Error);
            }

            // From ten minutes on, show whole minutes.
            let label = match measured.0 / Span::secs(60).0 {
                ..10 => format!("▲ measured: {}", event_and_timer_text::format_duration(measured)),
                minutes => format!("▲ measured: {minutes} min"),
            };
            painter.canvas.put(last_x + 2, self.area.y, &label, StyleRole::Error);
        }
    }

    fn draw_fault_names(&self, painter: &mut Painter<'_, '_>) {
        for (time, name) in &self.timeline.faults {
            let Some(x) = self.column_of(*time) else { continue };
            // The name is on the left, since the silence that a fault causes is on the right.
            let text = format!("{name} ▼");
            let left = (x + 1).saturating_sub(width(&text)).max(self.area.x);
            painter.put((left, self.area.y), &text, FAULT_STYLE);
        }
    }

    fn draw_silence_axis(&self, painter: &mut Painter<'_, '_>) {
        let area = self.area;
        let top_label = event_and_timer_text::format_duration(self.timeline.top);
        let left = area.x - 1 - width(&top_label).min(LEFT_MARGIN - 1);
        painter.put((left, area.y), &top_label, StyleRole::Muted);

        let middle = area.y + area.height / 2;
        if middle > area.y {
            painter.put((area.x - 1 - width("silence"), middle), "silence", StyleRole::Muted);
        }
    }

    /// Draws the row of heartbeats, with the sender's crashes and pauses.
    fn draw_arrivals(&self, painter: &mut Painter<'_, '_>, y: u16) {
        let timeline = self.timeline;
        let area = self.area;
        painter.put((area.x - LEFT_MARGIN, y), "heartbeats", StyleRole::Muted);
        painter.put((area.x, y), &"─".repeat(area.width.into()), StyleRole::Border);
        for x in timeline.arrivals.iter().filter_map(|arrival| self.column_of(*arrival)) {
            painter.canvas.glyph(x, y, '●', StyleRole::Text);
        }

        for &(time, state) in timeline.states.iter().filter(|(_, state)| *state != ProcessState::Up)
        {
            let Some(x) = self.column_of(time) else { continue };
            let is_final_crash = timeline.states.last() == Some(&(time, ProcessState::Down));
            if is_final_crash {
                // The word goes in the margin, so that it does not cover the suspicion that
                // follows.
                painter.canvas.glyph(x, y, '╳', FAULT_STYLE);
                painter.put((area.right() + 1, y), state_word(state), FAULT_STYLE);
            } else {
                painter.put(((x + 1).min(area.right()), y), state_word(state), FAULT_STYLE);
            }
        }
    }

    /// Marks the start of each suspicion, unless that would cover a letter.
    fn draw_suspicions(&self, painter: &mut Painter<'_, '_>, y: u16) {
        for &SuspicionStart { at: time, is_false } in &self.timeline.suspicions {
            let Some(x) = self.column_of(time) else { continue };
            if painter.canvas.symbol(x, y).contains(char::is_alphabetic) {
                continue;
            }
            if is_false {
                painter.canvas.glyph(x, y, '✗', StyleRole::Error);
            } else {
                painter.canvas.glyph(x, y, '▲', StyleRole::Title);
            }
        }
    }

    fn draw_time_axis(&self, painter: &mut Painter<'_, '_>, y: u16) {
        let start = whole_seconds(self.timeline.start);
        let end = whole_seconds(self.timeline.start + self.timeline.over);
        painter.put((self.area.x, y), &start, StyleRole::Muted);
        painter.put((self.area.right() - width(&end), y), &end, StyleRole::Muted);
    }

    /// Returns the detector's timeout at a time, if it is shown and is within the plot.
    fn visible_timeout(&self, time: Instant) -> Option<Span> {
        self.timeline.timeout(time).filter(|timeout| *timeout <= self.timeline.top)
    }

    fn time_at(&self, x: u16) -> Instant {
        let column = u64::from(x - self.area.x);
        self.timeline.start + Span(self.timeline.over.0 * column / u64::from(self.area.width))
    }

    /// Returns `None` for a time before the plot begins.
    fn column_of(&self, time: Instant) -> Option<u16> {
        let elapsed = time.0.checked_sub(self.timeline.start.0)?;
        let columns = u64::from(self.area.width);
        let column = (elapsed * columns / self.timeline.over.0.max(1)).min(columns - 1);
        Some(self.area.x + column as u16)
    }

    fn row_of(&self, silence: Span) -> u16 {
        self.area.bottom() - 1 - (self.height_in_eighths(silence) - 1) / 8
    }

    /// Returns the height of a silence's bar, in eighths of a row.
    fn height_in_eighths(&self, silence: Span) -> u16 {
        let full_height = u64::from(self.area.height) * 8;
        (silence.0 * full_height / self.timeline.top.0.max(1)).clamp(1, full_height) as u16
    }
}

fn whole_seconds(time: Instant) -> String {
    format!("{} s", time.0 / Span::secs(1).0)
}
