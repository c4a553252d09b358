//! The charts of the dashboard. They share one time axis, which ends with the last step.
//!
//! As everywhere else, a chart of outcomes shows successes, so a failure is a dip.

use crate::lab::text::typography::bar_cell;
use crate::oncall::Node;
use crate::oncall::investigation::{Dashboard, STEPS};
use crate::oncall::observe::probe::PROBE_TIME;
use crate::oncall::observe::telemetry::{
    NodeTick, TICK, Tally, Telemetry, Traffic, WINDOW, tick_of,
};
use crate::oncall::system::USUAL_RATE;
use crate::sim::Instant;
use crate::tui::screen_context::frame::Frame;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// The ticks on the time axis, before the page and, unless repairs go on for longer, after it.
const BEFORE: usize = 30;
const AFTER: usize = ((WINDOW.0 + STEPS as u64 * PROBE_TIME.0) / TICK.0) as usize;
/// The width of the labels to the left of a chart.
const LABEL: usize = 8;
/// The share of successes, in percent, below which a bar has the colour of a warning.
const HEALTHY: u32 = 90;

/// A chart's value for each tick, its style, and the top of its scale with a unit.
struct Series {
    values: Vec<Option<u32>>,
    style: StyleRole,
    top: (u32, &'static str),
    /// Whether the values are shares of success, above which the rest is drawn as failure.
    is_share: bool,
}

fn ticks(seen: &Telemetry) -> usize {
    BEFORE + AFTER.max(tick_of(seen.now) - tick_of(seen.paged_at))
}

impl Series {
    /// Takes the smallest top that holds every value, among `least` and its doublings.
    fn new(values: Vec<u32>, style: StyleRole, (least, unit): (u32, &'static str)) -> Series {
        let top =
            least * values.iter().max().map_or(1, |it| it.div_ceil(least)).next_power_of_two();
        Series {
            values: values.into_iter().map(Some).collect(),
            style,
            top: (top, unit),
            is_share: false,
        }
    }

    /// Charts the share that passed. It is rounded down, and missing where nothing was tried.
    fn share(tallies: impl Iterator<Item = Tally>) -> Series {
        let values = tallies.map(|it| (it.passed * 100).checked_div(it.of)).collect();
        Series { values, style: StyleRole::Contained, top: (100, "%"), is_share: true }
    }

    fn cell(&self, value: u32, (level, height): (usize, usize)) -> (StyleRole, char) {
        let eighths = value as usize * height * 8;
        if self.is_share {
            // A bar is full only if nothing failed.
            return match (eighths / 100).checked_sub(level * 8) {
                None | Some(0) => (StyleRole::Failure, '░'),
                Some(_) if value < HEALTHY => (StyleRole::Active, bar_cell(eighths / 100, level)),
                Some(_) => (self.style, bar_cell(eighths / 100, level)),
            };
        }
        let style = if value == 0 { StyleRole::Border } else { self.style };
        (style, bar_cell(eighths.div_ceil(self.top.0 as usize), level))
    }

    fn rows<'a>(&self, frame: &Frame<'a, '_>, seen: &Telemetry, height: usize) -> Vec<Row<'a>> {
        let (columns, (top, unit)) = (frame.width() - LABEL, self.top);
        let value = |column: usize| {
            let tick = tick_of(seen.paged_at) + column * ticks(seen) / columns;
            *self.values.get(tick.checked_sub(BEFORE)?)?
        };
        let row = |level: usize| {
            let label = match level {
                _ if level + 1 == height => format!("{top}{unit}"),
                0 => "0".to_owned(),
                _ if self.is_share && level == (height - 1) / 2 => "50%".to_owned(),
                _ => String::new(),
            };
            let mut row = frame.row().say(StyleRole::Muted, format!("{label:>0$} ", LABEL - 1));
            for value in (0..columns).map(value) {
                let (style, cell) =
                    value.map_or((self.style, ' '), |it| self.cell(it, (level, height)));
                row.add(style, cell.to_string());
            }
            row
        };
        (0..height).rev().map(row).collect()
    }
}

/// Returns the clients' good requests and request rate. The first chart is `height` rows high.
pub(super) fn clients<'a>(frame: &Frame<'a, '_>, seen: &Dashboard, height: usize) -> Vec<Row<'a>> {
    let telemetry = &seen.telemetry;
    // Each value covers a second, because half a second has too few requests for a steady line.
    let traffic = &telemetry.traffic;
    let seconds = (0..traffic.len()).map(|k| Traffic::sum(&traffic[k.saturating_sub(1)..=k]));
    let good = Series::share(seconds.clone().map(|it| Tally { passed: it.ok, of: it.ended() }));
    let rate = seconds.map(|it| it.started).collect();
    let recent = telemetry.recent_traffic();
    let counts = format!("{} slow, {} failed, {} wrong", recent.slow, recent.failed, recent.wrong);
    let notes = [
        format!("requests served correctly and in time. Last 4 s: {counts} of {}", recent.ended()),
        format!("good requests. Last 4 s: {counts} of {}", recent.ended()),
        "good requests".to_owned(),
    ];
    let mut rows =
        vec![frame.heading("CLIENTS", &[&notes[0], &notes[1], &notes[2]], frame.width())];
    rows.extend(good.rows(frame, telemetry, height));
    let note = format!("{} new requests/s; usually {USUAL_RATE}", telemetry.request_rate());
    let load = Series::new(rate, StyleRole::Muted, (60, "/s"));
    if height > 2 {
        rows.push(frame.heading("LOAD", &[&note], frame.width()));
    }
    rows.extend(load.rows(frame, telemetry, height / 3 + 1));
    rows.push(markers(frame, seen));
    if height <= 2 {
        // The note moves to the heading of the next section, to save a row.
        rows.push(frame.heading("NODES", &[&format!("last 4 s. Load: {note}")], frame.width()));
    } else {
        let note = "last 4 s. Calls are measured by the callers, and health checks by a monitor";
        rows.push(frame.heading("NODES", &[note, "last 4 s"], frame.width()));
    }
    rows
}

/// Returns the charts of one node.
pub(super) fn node<'a>(frame: &Frame<'a, '_>, seen: &Dashboard, node: Node) -> Vec<Row<'a>> {
    let (telemetry, height) = (&seen.telemetry, usize::from(frame.area.height / 16).max(1));
    let (name, history) = (telemetry.system.name(node), &telemetry.node(node).history);
    let series = |value: fn(&NodeTick) -> u32, style, top| {
        Series::new(history.iter().map(value).collect(), style, top)
    };
    let muted = StyleRole::Muted;
    let charts = [
        ("calls to it", series(|it| it.calls.of * 2, muted, (30, "/s"))),
        ("calls that succeeded", Series::share(history.iter().map(|it| it.calls))),
        ("slowest call", series(|it| (it.slowest.0 / 1_000) as u32, muted, (250, " ms"))),
        ("health checks that passed", Series::share(history.iter().map(|it| it.checks))),
    ];
    let mut rows = Vec::new();
    for (title, series) in charts {
        rows.push(frame.heading(name, &[title], frame.width()));
        rows.extend(series.rows(frame, telemetry, height));
    }
    rows.push(markers(frame, seen));
    rows
}

/// Returns the row under a chart that marks the deploy, the page and the learner's first action.
fn markers<'a>(frame: &Frame<'a, '_>, seen: &Dashboard) -> Row<'a> {
    let (telemetry, columns) = (&seen.telemetry, frame.width() - LABEL);
    let column = |at: Instant| {
        let tick = (tick_of(at) + BEFORE).saturating_sub(tick_of(telemetry.paged_at));
        LABEL + ((tick * columns).div_ceil(ticks(telemetry))).min(columns - 1)
    };
    let mut row = frame.row();
    let mut put = |start: usize, style, text: &'static str| {
        row.add(StyleRole::Text, " ".repeat(start.saturating_sub(row.width())));
        row.add(style, text);
    };
    if let Some(deploy) = &telemetry.deploy {
        put(column(deploy.at) - "deploy ".len(), StyleRole::Text, "deploy ▲");
    }
    put(column(telemetry.paged_at), StyleRole::Title, "▲ page");
    if let Some((at, _)) = seen.actions.first() {
        match column(*at) {
            x if x + "▲ you acted".chars().count() > frame.width() => {
                put(x - "you acted ".len(), StyleRole::Accent, "you acted ▲");
            }
            x => put(x, StyleRole::Accent, "▲ you acted"),
        }
    }
    row
}
