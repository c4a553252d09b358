//! The dashboard: the page, the clients' charts, the nodes, the logs and the learner's probes.

use ratatui::layout::Rect;

use super::{charts, controls, guide, node_table, text};
use crate::english;
use crate::oncall::guide::Advice;
use crate::oncall::investigation::Dashboard;
use crate::oncall::observe::alerts::ALERT_WINDOW;
use crate::oncall::observe::probe::PROBE_TIME;
use crate::oncall::observe::telemetry::{LogLine, before};
use crate::oncall::{Node, risk};
use crate::oracles::finding::format_exact;
use crate::tui::input::command::{Command, UP_DOWN};
use crate::tui::screen_context::frame::Frame;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// The width from which the logs and the learner's steps are side by side.
const TWO_PANELS: usize = 110;
/// The rows that the logs and the learner's steps need, with their headings.
const PANEL_MIN: usize = 3;
const BUDGET_BAR: usize = 12;

pub(super) fn draw(
    frame: &mut Frame<'_, '_>,
    seen: &Dashboard,
    selected: Node,
    advice: Option<Advice>,
    drawn: &mut Drawn,
) {
    let height = usize::from(frame.area.height);
    let mut rows = vec![frame.header(&text::titles(seen.number, seen.is_exam), clock(frame, seen))];
    rows.extend(frame.banner("PAGED", StyleRole::Failure, &text::page(seen, height >= 30)));
    let table = node_table::rows(frame, &seen.telemetry, selected);
    let controls = match advice {
        Some(advice) => guide::rows(frame, advice, selected),
        None => controls::rows(frame, seen, selected),
    };
    let mut charts = charts::clients(frame, seen, (height / 11).clamp(1, 6));
    // On a small screen the heading of the nodes gives way first, and then all but that of the charts.
    match (rows.len() + charts.len() + table.len() + controls.len() + PANEL_MIN)
        .saturating_sub(height + 1)
    {
        0 => {}
        1 => _ = charts.pop(),
        _ => charts.truncate(1),
    }
    // That goes too if it would push keys off the screen.
    if rows.len() + charts.len() + table.len() + controls.len() > height {
        charts.clear();
    }
    rows.extend(charts);
    for node in seen.telemetry.system.nodes() {
        let y = frame.area.y + (rows.len() + 1 + node.0) as u16;
        drawn.rows.push((Rect { y, height: 1, ..frame.area }, node.0));
    }
    rows.extend(table);
    let is_roomy = height >= 34;
    rows.extend(is_roomy.then(|| frame.row()));
    let room = height.saturating_sub(rows.len() + controls.len() + usize::from(is_roomy));
    frame.draw_rows(0, &rows);
    draw_panels(frame, seen, rows.len(), room);
    frame.draw_rows(height.saturating_sub(controls.len()).max(rows.len()), &controls);
}

/// Returns the time, and the error budget if there is room.
pub(super) fn clock<'a>(frame: &Frame<'a, '_>, seen: &Dashboard) -> Row<'a> {
    let (telemetry, mut row) = (&seen.telemetry, frame.row());
    if frame.width() >= TWO_PANELS {
        let bad = telemetry.traffic_since(before(telemetry.paged_at, ALERT_WINDOW)).bad();
        let used = bad * 100 / text::ERROR_BUDGET;
        let filled = (used as usize * BUDGET_BAR).div_ceil(100).min(BUDGET_BAR);
        row.add(StyleRole::Muted, "error budget ");
        row.add(StyleRole::Failure, "█".repeat(filled));
        row.add(StyleRole::Border, "·".repeat(BUDGET_BAR - filled));
        row.add(
            StyleRole::Muted,
            if used < 100 { format!(" {used}% used   ") } else { " spent   ".into() },
        );
    }
    let time = match seen.steps_left {
        0 if seen.has_overtime() => "time for repairs only".to_owned(),
        0 => "no time left".to_owned(),
        left => format!("{} of {} left", english::count(left, "step"), format_exact(PROBE_TIME)),
    };
    row.say(StyleRole::Accent, time)
}

/// Draws the logs and the learner's steps in `room` rows, starting at row `top`.
fn draw_panels(frame: &mut Frame<'_, '_>, seen: &Dashboard, top: usize, room: usize) {
    let (whole, width) = (frame.area, frame.width());
    if width < TWO_PANELS {
        let has_steps = !seen.readings.is_empty() || !seen.actions.is_empty();
        let mut rows = if has_steps {
            steps(frame, seen, room, &frame.hints.name(Command::Logs))
        } else {
            Vec::new()
        };
        rows.extend(logs(
            frame,
            seen,
            room.saturating_sub(rows.len()),
            &frame.hints.name(Command::Logs),
        ));
        return frame.draw_rows(top, &rows);
    }
    let left = (whole.width * 11 / 20).min(80);
    frame.area = Rect { width: left - 2, ..whole };
    frame.draw_rows(top, &logs(frame, seen, room, &frame.hints.name(Command::Logs)));
    frame.area = Rect { x: whole.x + left, width: whole.width - left, ..whole };
    frame.draw_rows(top, &steps(frame, seen, room, &frame.hints.name(Command::Logs)));
    frame.area = whole;
}

/// Returns the newest distinct log lines, oldest first, under a heading.
pub(super) fn logs<'a>(
    frame: &Frame<'a, '_>,
    seen: &Dashboard,
    room: usize,
    key: &str,
) -> Vec<Row<'a>> {
    if room < 2 {
        return Vec::new();
    }
    let mut lines: Vec<&LogLine> = Vec::new();
    for line in seen.telemetry.log.iter().rev() {
        let is_new = lines.iter().all(|it| (it.source, it.event) != (line.source, line.event));
        lines.extend((is_new && lines.len() + 1 < room).then_some(line));
    }
    let (more, both) =
        (format!("{key} shows all"), format!("seconds since the page; {key} shows all"));
    let notes: &[&str] = if key.is_empty() { &["seconds since the page"] } else { &[&both, &more] };
    let rows = lines.iter().rev().map(|line| frame.log_row(&seen.telemetry, line));
    [frame.heading("LOGS", notes, frame.width())].into_iter().chain(rows).collect()
}

/// Returns the newest probes and actions that fit, oldest first, under a heading. It names the
/// `key` that shows all, unless that is empty.
pub(super) fn steps<'a>(
    frame: &Frame<'a, '_>,
    seen: &Dashboard,
    room: usize,
    key: &str,
) -> Vec<Row<'a>> {
    let (all, mut rows, mut shown) = (text::steps(seen), Vec::new(), 0);
    for (_, title, result) in all.iter().rev() {
        let lines = wrapped(&format!("{title}: {result}"), frame.width() - 2);
        if shown > 0 && rows.len() + lines.len() >= room {
            break;
        }
        let row = |(index, line): (usize, String)| match line.strip_prefix(title.as_str()) {
            Some(rest) if index == 0 => frame
                .row()
                .say(StyleRole::Title, title.clone())
                .say(StyleRole::Text, rest.to_owned()),
            _ => frame.row().say(StyleRole::Text, format!("  {line}")),
        };
        rows.splice(0..0, lines.into_iter().enumerate().map(row));
        shown += 1;
    }
    if all.is_empty() && !seen.is_exam {
        rows = frame.paragraph(StyleRole::Muted, &text::how_to_play(&frame.hints.hint(&UP_DOWN)));
    }
    let is_cut = shown < all.len() || frame.width() + 2 >= usize::from(frame.buf.area.width);
    let note = format!("{key} shows all, and the logs");
    let notes: &[&str] = if is_cut && !key.is_empty() { &[&note] } else { &[] };
    rows.insert(0, frame.heading("YOUR STEPS", notes, frame.width()));
    rows.truncate(room);
    rows
}

/// Returns the page, the learner's latest step and the selected node's metrics as sentences.
pub(super) fn aloud(seen: &Dashboard, selected: Node) -> String {
    let cells = node_table::cells(&seen.telemetry, selected);
    let cells: Vec<String> =
        cells.iter().map(|([name, _], cell)| format!("{name} {cell}")).collect();
    let latest = text::steps(seen).pop().map(|(_, title, result)| format!("{title}: {result}."));
    let lead = latest.unwrap_or_else(|| text::page(seen, true).join(" "));
    let risk = risk::of(seen, selected).map(|it| text::risk(seen.telemetry.system, selected, it));
    format!("{lead} {}. {}", cells.join(", "), risk.unwrap_or_default()).trim_end().to_owned()
}
