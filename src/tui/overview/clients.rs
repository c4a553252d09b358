//! The clients beside the cluster, each with a request and its result, and the monitor if it
//! disagrees with them.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};

use super::client_status::{result, shown_request};
use super::summary::RunSummary;
use crate::lab::assessment::properties;
use crate::lab::session::outage_or_gray_failure::is_plain_outage;
use crate::oracles::errors::{false_alarm, gray_failure};
use crate::oracles::{Operation, Subject};
use crate::sim::collections::Sort;
use crate::sim::{Address, EventKind, Op, ProcessState};
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};
use crate::tui::widgets::canvas::{BorderStyle, Canvas};
use crate::tui::widgets::theme::StyleRole;

/// The size of a box, as (columns, rows).
const BOX: (u16, u16) = (14, 3);
/// The width of the arrow to the node that got a request, and the width from which it is drawn.
const ARROW: (u16, u16) = (8, 110);
const BOXES_MAX: u16 = 6;
/// The number of trace records that are searched for the latest attempt of a request.
const RECORDS_MAX: usize = 2_000;

/// Draws the boxes at the left of `area`, and returns the width that they take.
pub(super) fn draw(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> u16 {
    if summary.moment.scene.clients == 0 || area.height < BOX.1 || area.width < 4 * BOX.0 {
        return 0;
    }
    let (scene, mut canvas) = (summary.moment.scene, Canvas { buf, theme: options.theme, area });
    let has_arrows = area.width >= ARROW.1;
    let slots = (scene.clients + scene.monitors.min(1)).min(area.height / BOX.1).min(BOXES_MAX);
    let pitch = (area.height / slots).min(BOX.1 + 2);
    let top = area.y + (area.height - pitch * (slots - 1) - BOX.1) / 2;
    let slot = |index: u16| Rect::new(area.x, top + index * pitch, BOX.0, BOX.1);
    let dissent = dissent(summary).filter(|_| !options.asks);
    let room = usize::from(slots) - usize::from(dissent.is_some());
    let clients = (1..=scene.clients).map(Address::Client);
    let mut clients: Vec<_> = clients.map(|it| (it, shown_request(summary, it))).collect();
    let hidden = clients.len().saturating_sub(room);
    clients.order_by_cached_key(|(_, request)| {
        request.is_none_or(|it| result(summary, it).0 != StyleRole::Failure)
    });
    clients.truncate(room);
    clients.order_by_key(|(client, _)| *client);
    for (at, (client, request)) in (0..).map(slot).zip(clients) {
        canvas.draw_box(at, BorderStyle::Round, StyleRole::Border);
        let x = canvas.put(at.x + 2, at.y + 1, &client.to_string(), StyleRole::Title);
        hits.push(Hit { area: at, pane: Pane::Clients, target: Selection::Member(client) });
        let Some(request) = request else { continue };
        let verb = if matches!(request.op, Op::Read { .. }) { "read" } else { "write" };
        let x = canvas.put(x + 1, at.y + 1, verb, StyleRole::Text);
        match result(summary, request) {
            (StyleRole::Muted, _, Some(_)) => canvas.put(x + 1, at.y + 1, "✓", StyleRole::Leader),
            (style, word, _) => canvas.put(at.x + 1, at.y + 2, &format!(" {word} "), style),
        };
        if has_arrows {
            draw_arrow(summary, request, at, &mut canvas);
        }
    }
    if hidden > 0 && room > 0 {
        canvas.put(area.x + 1, top, &format!(" {room} of {} ", scene.clients), StyleRole::Muted);
    }
    if let Some(verdict) = dissent {
        let at = slot(slots - 1);
        canvas.draw_box(at, BorderStyle::Round, StyleRole::Error);
        canvas.put(at.x + 1, at.y, " monitor ", StyleRole::Title);
        canvas.put_first_fit(
            at.inner(Margin::new(1, 1)),
            &[format!(" {verdict}"), verdict],
            StyleRole::Error,
        );
    }
    BOX.0 + if has_arrows { ARROW.0 } else { 2 }
}

/// Returns the monitor's verdict on a node, if the clients of that node see the opposite.
fn dissent(summary: &RunSummary<'_>) -> Option<String> {
    let run = summary.moment;
    run.standing.iter().find_map(|finding| {
        let (Subject::Node(node) | Subject::Pair(node, _)) = finding.subject else { return None };
        let is = |kind| properties::is(finding, &[kind]) && !is_plain_outage(run.session, finding);
        if is(&gray_failure::KIND) && summary.assessment.is_error(finding) {
            return Some(format!("{node} healthy"));
        }
        is(&false_alarm::KIND).then(|| format!("{node} down"))
    })
}

/// Draws an arrow to the node that got the latest attempt of a request.
fn draw_arrow(summary: &RunSummary<'_>, request: &Operation, from: Rect, canvas: &mut Canvas<'_>) {
    let (run, (client, serial)) = (summary.moment, request.call);
    let own = run.session.newest_records().take(RECORDS_MAX).filter(|it| it.who == Some(client));
    let mut attempts = own.filter_map(|record| match record.what {
        EventKind::Sent { to, detail } if detail.request_serial() == Some(serial) => {
            run.scene.nodes.get(to.index())
        }
        _ => None,
    });
    let Some(node) = attempts.next() else { return };
    let is_lost = node.life == ProcessState::Down && request.returned.is_none();
    let (arrow, style) =
        if is_lost { ("──╳", StyleRole::Active) } else { ("──►", StyleRole::Border) };
    let x = canvas.put(from.right(), from.y + 1, arrow, style);
    canvas.put(x, from.y + 1, &node.address.to_string(), StyleRole::Muted);
}
