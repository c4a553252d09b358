//! A lesson figure with two timelines: the health monitors' alarms, and the clients' slow or failed
//! requests.

use std::collections::BTreeSet;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::lab::MilestoneEvent;
use crate::lab::session::request_log::Status;
use crate::lab::text::fault_descriptions::names;
use crate::sim::collections::Sort;
use crate::sim::{Address, Instant};
use crate::tui::views::view_inputs::{RunView, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Height in rows: two timelines, each with a label above it.
pub(super) const HEIGHT: u16 = 4;

/// Draws the monitor and client timelines. They start at column `indent`, so that they line up with
/// a latency chart below them.
pub(super) fn draw(
    run: &RunView<'_>,
    (start, end): (Instant, Instant),
    indent: u16,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let (session, next) = (run.session, run.session.next_record());
    let last = u64::from(area.width.saturating_sub(indent + 1));
    let column =
        |at: Instant| (at.since(start).0 * last / end.since(start).0.max(1)).min(last) as u16;
    let now = column(run.scene.now);
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let mut fill = |row: u16, from: u16, to: u16, glyph: char, style: StyleRole| {
        (from..=to).for_each(|x| _ = canvas.glyph(area.x + indent + x, area.y + row, glyph, style));
    };
    let mut unhealthy: BTreeSet<(Address, Address)> = BTreeSet::new();
    let mut reported: BTreeSet<Address> = BTreeSet::new();
    if run.scene.monitors > 0 {
        fill(1, 0, now, '─', StyleRole::Healthy);
    }
    for milestone in session.milestones().take_while(|milestone| milestone.record < next) {
        let MilestoneEvent::Judged { monitor, node, healthy, .. } = milestone.what else {
            continue;
        };
        if healthy {
            unhealthy.remove(&(monitor, node));
        } else {
            unhealthy.insert((monitor, node));
        }
        // Fill the timeline from this health report up to now; later reports overwrite part of it.
        // Start a healthy period one column late, so that a brief alarm stays visible.
        if unhealthy.is_empty() {
            let from = column(milestone.at) + u16::from(milestone.at > start);
            fill(1, from, now, '─', StyleRole::Healthy);
        } else {
            fill(1, column(milestone.at), now, '█', StyleRole::Active);
        }
        reported.extend((!healthy && milestone.at >= start).then_some(node));
    }
    reported.extend(unhealthy.iter().map(|(_, node)| *node));
    fill(3, 0, now, '─', StyleRole::Healthy);
    let requests = session.requests().newest(next).take_while(|request| request.at >= start);
    let mut bad: Vec<_> = requests.filter(|request| !request.status.is_good()).collect();
    bad.order_by_key(|request| request.status != Status::Slow);
    for request in &bad {
        let glyph = if request.status == Status::Slow { '▲' } else { '✗' };
        fill(3, column(request.at), column(request.at), glyph, StyleRole::Failure);
    }
    let reported: Vec<Address> = reported.into_iter().collect();
    let monitor = match &reported[..] {
        _ if run.scene.monitors == 0 => vec!["no monitor".to_owned()],
        [] => vec!["MONITOR: no alarm, all checks pass".to_owned(), "MONITOR: no alarm".to_owned()],
        nodes => {
            vec![format!("MONITOR: █ alarm for {}", names(nodes, 3)), "MONITOR: █ alarm".to_owned()]
        }
    };
    canvas.put_first_fit(area, &monitor, StyleRole::Text);
    let has = |is_slow: bool| bad.iter().any(|it| (it.status == Status::Slow) == is_slow);
    let marks = [has(true).then_some("▲ slow"), has(false).then_some("✗ failed")];
    let marks = marks.into_iter().flatten().collect::<Vec<_>>().join(" ");
    let marks = if marks.is_empty() { "none slow" } else { &marks };
    let clients = [format!("REQUESTS: {marks}"), marks.to_owned()];
    canvas.put_first_fit(Rect { y: area.y + 2, ..area }, &clients, StyleRole::Text);
}
