//! The local view: a run as observed by a subset of its members.
//!
//! It shows each observer's own state and the last message it received from every other node.
//! Nothing else is drawn, so a crash appears only as silence.

use std::collections::BTreeMap;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::client_status::{self, ClientStatus};
use super::side_by_side::{Lane, put_fitting};
use super::summary::RunSummary;
use super::{Controls, RowAllocator, draw_header, draw_key_hints, draw_notice};
#[doc(hidden)]
pub use crate::compat::types::tui_overview_observer_view::*;
use crate::lab::trace_queries::received_messages::{self, LatestMessage};
use crate::lab::{Kind, Session};
use crate::sim::{Address, Instant, NodeSnapshot, ProcessState, Span};
use crate::tui::views::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::cells;
use crate::tui::widgets::event_glyphs::{ago, instant, span};
use crate::tui::widgets::theme::StyleRole;

/// Minimum width per run for drawing runs side by side. With less width, they are stacked.
const LANE_MIN: u16 = 34;
/// Width of the column of node names.
const NAME_COLUMN_WIDTH: u16 = 11;
/// A node that is silent for longer than this (a few heartbeats) is highlighted.
const SILENCE_THRESHOLD: Span = Span::millis(150);

/// A set of observers that pool their knowledge, with a caption for the view.
#[derive(Clone, Debug)]
pub struct ObserverGroup {
    /// The nodes, clients or monitors whose combined knowledge is shown.
    pub members: Vec<Address>,
    /// A caption shared by the runs being compared, which describes what the observers see.
    pub told: String,
}

/// Draws the run over the whole area, showing only what `who` (a node, client or monitor) can
/// observe.
pub fn whole(
    run: RunView<'_>,
    who: Address,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let text = format!("This is all that {who} can observe. Press o for the next view.");
    let observers = ObserverGroup { members: vec![who], told: text };
    let kind = if matches!(who, Address::Monitor(_)) { "monitor " } else { "" };
    let name = format!("as {kind}{who} sees it");
    let lane = Lane { name: &name, moment: run };
    side_by_side(&[lane], &observers, options, controls, area, buf, hits);
}

/// Draws runs side by side, showing for each only what the given observers know.
pub fn side_by_side(
    lanes: &[Lane<'_>],
    observers: &ObserverGroup,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let Some(first) = lanes.first() else { return };
    let area = area.intersection(buf.area);
    cells::paint(buf, area, options.ink(StyleRole::Text));
    let area = Rect { x: area.x + 1, width: area.width.saturating_sub(2), ..area };
    let mut rows = RowAllocator { remaining: area };
    draw_header(&RunSummary::read(&first.moment), options, controls, rows.top(1), buf);
    rows.top(1);
    draw_key_hints(controls, options, rows.bottom(1), buf);
    // Draw the bar of failure classes with an empty list of faults. Highlighting the injected
    // fault's class would reveal something that the observers cannot know.
    super::draw_class_bar(&[], options, controls, &mut rows, buf);
    let notice =
        controls.said.as_deref().filter(|notice| !notice.is_empty()).unwrap_or(&observers.told);
    draw_notice(Some(notice), options, &mut rows, buf);
    rows.bottom(1);
    let count = lanes.len() as u16;
    let is_wide = area.width / count >= LANE_MIN;
    for (place, lane) in (0..).zip(lanes) {
        let at = if is_wide {
            let wide = area.width / count;
            Rect { x: area.x + place * wide, width: wide - 2, ..rows.remaining }
        } else {
            let high = rows.remaining.height / count;
            Rect { y: rows.remaining.y + place * high, height: high, ..rows.remaining }
        };
        let mut canvas = Canvas { buf, theme: options.theme, area: at };
        put_fitting(&mut canvas, (at.x, at.y), [lane.name], StyleRole::Accent);
        let below = Rect { y: at.y + 1, height: at.height.saturating_sub(1), ..at };
        draw(&lane.moment, &observers.members, options, below, buf, hits);
    }
}

/// Draws what the observers in `members` know about each node, followed by their own most recent
/// events.
pub(super) fn draw(
    run: &RunView<'_>,
    members: &[Address],
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let (session, scene) = (run.session, run.scene);
    let seen = Seen::new(run, members);
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let mut y = area.y;
    for node in &scene.nodes {
        if y >= area.bottom() {
            return;
        }
        let who = node.address;
        let target = Selection::Member(who);
        hits.push(Hit { area: Rect { y, height: 1, ..area }, pane: Pane::Grid, target });
        canvas.put(area.x, y, &who.to_string(), StyleRole::Title);
        let (style, text) = seen.of(node);
        put_fitting(&mut canvas, (area.x + NAME_COLUMN_WIDTH.min(area.width / 6), y), text, style);
        y += 1;
    }
    // Add a status row for each observer that is a client or a monitor. If the only observer is a
    // monitor, add no row: its reports already appear beside each node.
    for status in seen.clients() {
        if y < area.bottom() {
            canvas.put(area.x, y, &status.client.to_string(), StyleRole::Title);
            put_fitting(
                &mut canvas,
                (area.x + NAME_COLUMN_WIDTH.min(area.width / 6), y),
                [&status.text],
                status.style,
            );
        }
        y += 1;
    }
    draw_recent_events(session, members, &mut canvas, Rect { y: y + 1, ..area });
}

/// Returns alternative labels for a node from which the observers have received nothing. If only
/// recent records were searched, the labels say so, as in "no recent message".
fn silence_text(session: &Session) -> Vec<String> {
    let Some(since) = received_messages::earliest_scanned(session) else {
        return vec!["?  no message received".to_owned()];
    };
    let period = span(session.clock().since(since));
    vec![format!("?  no message in the last {period}"), "?  no recent message".to_owned()]
}

/// Returns the style and text for an observer's own role and term, or "not running".
fn own_state(session: &Session, node: &NodeSnapshot) -> (StyleRole, String) {
    if node.life != ProcessState::Up {
        return (StyleRole::Muted, "not running".to_owned());
    }
    let terms = &session.scenario().protocol.entry().words;
    let role = terms.role(node.glance.role);
    let style = if node.glance.role.leads() { StyleRole::Accent } else { StyleRole::Text };
    (style, format!("{role}{}", terms.within(node.glance.epoch)))
}

/// Lists the most recent election and suspicion events at `members`, oldest first.
pub(super) fn draw_recent_events(
    session: &Session,
    members: &[Address],
    canvas: &mut Canvas<'_>,
    area: Rect,
) {
    let next = session.next_record();
    let room = usize::from(canvas.area.bottom().saturating_sub(area.y));
    let is_local_event = |milestone: &&crate::lab::Milestone| {
        let record = session.record(milestone.record);
        let who = record.and_then(|record| record.who);
        milestone.record < next
            && matches!(milestone.kind(), Kind::Election | Kind::Suspicion)
            && who.is_some_and(|who| members.contains(&who))
    };
    let newest = session.milestones().rev().filter(is_local_event).take(room);
    let newest: Vec<_> = newest.collect();
    for (y, milestone) in (area.y..).zip(newest.into_iter().rev()) {
        let x = canvas.put(area.x, y, &instant(milestone.at), StyleRole::Muted) + 2;
        put_fitting(canvas, (x, y), [milestone.to_string()], StyleRole::Text);
    }
}

/// What some members of a run know about its nodes.
pub(super) struct Seen<'a> {
    pub run: &'a RunView<'a>,
    pub members: &'a [Address],
    /// The latest message from each node that is not a member.
    pub words: BTreeMap<Address, LatestMessage>,
    monitor: Option<Address>,
    reports: BTreeMap<Address, (bool, Instant)>,
}

impl<'a> Seen<'a> {
    pub fn new(run: &'a RunView<'a>, members: &'a [Address]) -> Seen<'a> {
        let monitor = members.iter().copied().find(|who| matches!(who, Address::Monitor(_)));
        let reports = monitor.map(|it| received_messages::reports(run.session, it));
        let words = received_messages::last_words(run.session, members);
        Seen { run, members, words, monitor, reports: reports.unwrap_or_default() }
    }

    /// Describes a node, in wordings from the longest to the shortest.
    pub fn of(&self, node: &NodeSnapshot) -> (StyleRole, Vec<String>) {
        let (session, scene, members, who) =
            (self.run.session, self.run.scene, self.members, node.address);
        if members.contains(&who) {
            let (style, text) = own_state(session, node);
            (style, vec![text])
        } else if let Some((healthy, at)) = self.reports.get(&who).filter(|_| members.len() == 1) {
            let (style, word) = if *healthy {
                (StyleRole::Healthy, "healthy")
            } else {
                (StyleRole::Failure, "unhealthy")
            };
            (style, vec![format!("{word} for {}", span(scene.now.since(*at)))])
        } else if let Some(word) = self.words.get(&who) {
            let silent = scene.now.since(word.at);
            let style = if silent > SILENCE_THRESHOLD { StyleRole::Error } else { StyleRole::Text };
            let (says, ago) = (&word.says, ago(scene.now, word.at));
            let wordings = [
                format!("last message: {says}, {ago}"),
                format!("{says}, {ago}"),
                format!("last heard {ago}"),
            ];
            (style, wordings.map(|form| format!("?  {form}")).to_vec())
        } else {
            (StyleRole::Muted, silence_text(session))
        }
    }

    /// Lists the clients and monitors among the members.
    pub fn clients(&self) -> Vec<ClientStatus> {
        let is_lone_monitor = self.monitor.is_some() && self.members.len() == 1;
        let mut all = client_status::clients_and_monitors(&RunSummary::read(self.run));
        all.retain(|status| self.members.contains(&status.client) && !is_lone_monitor);
        all
    }
}
