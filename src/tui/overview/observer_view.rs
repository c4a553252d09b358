//! The local view: a run as observed by a subset of its members.
//!
//! It shows each observer's own state and the last message it received from every other node.
//! Nothing else is drawn, so a crash appears only as silence. A `?` marks a node whose state the
//! observers cannot see, as in "n1  ?  no message received".
//!
//! `whole` fills the screen with one run, and `side_by_side` with several. Both call `draw` for
//! each run.

use std::collections::BTreeMap;

use faultlab_lab::text::durations::{ago, instant};
use faultlab_lab::trace_queries::received_messages::{self, LatestMessage};
use faultlab_lab::{Kind, Milestone, Session};
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::{Address, Instant, NodeSnapshot, Span};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::client_status::{self, ClientStatus};
use super::side_by_side::Lane;
use super::summary::RunSummary;
use super::wordings::{Wordings, put_fitting};
use super::{Controls, RowAllocator, clear_screen, footer, header};
use crate::tui::views::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Minimum width per run for drawing runs side by side. With less width, they are stacked.
const RUN_WIDTH_MIN: u16 = 34;
/// Number of blank columns between runs that are side by side.
const RUN_GAP: u16 = 2;
/// Width of the column of node names.
const NAME_COLUMN_WIDTH: u16 = 11;
/// A node that is silent for longer than this (a few heartbeats) is highlighted.
const SILENCE_THRESHOLD: Span = Span::millis(150);

/// A set of observers that pool their knowledge, with a caption for the view.
#[derive(Clone, Debug)]
pub(crate) struct ObserverGroup {
    /// The nodes, clients or monitors whose combined knowledge is shown.
    pub members: Vec<Address>,
    /// A caption shared by the runs being compared, which describes what the observers see.
    pub caption: String,
}

/// Draws the run over the whole area, showing only what `observer` (a node, client or monitor) can
/// observe.
pub(crate) fn whole(
    run: RunView<'_>,
    observer: Address,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let caption = format!("This is all that {observer} can observe. Press o for the next view.");
    let observers = ObserverGroup { members: vec![observer], caption };
    let kind = if matches!(observer, Address::Monitor(_)) { "monitor " } else { "" };
    let name = format!("as {kind}{observer} sees it");
    let lane = Lane { name: &name, view: run };
    side_by_side(&[lane], &observers, options, controls, area, buf, hits);
}

/// Draws runs side by side, showing for each only what the given observers know.
pub(crate) fn side_by_side(
    lanes: &[Lane<'_>],
    observers: &ObserverGroup,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let Some(first) = lanes.first() else { return };
    let ObserverGroup { members, caption } = observers;
    let mut rows = RowAllocator { remaining: clear_screen(options, area, buf) };
    header::draw(&RunSummary::read(&first.view), options, controls, rows.top(1), buf);
    rows.skip_top_row();

    footer::draw_key_hints(controls, options, rows.bottom(1), buf);
    // Draw the bar of failure classes with an empty list of faults. Highlighting the injected
    // fault's class would reveal something that the observers cannot know.
    footer::draw_class_bar(&[], options, controls, &mut rows, buf);
    footer::draw_notice(Some(controls.status_message_or(caption)), options, &mut rows, buf);
    rows.skip_bottom_row();

    for (index, Lane { name, view: run }) in (0..).zip(lanes) {
        let panel = panel_area(rows.remaining, index, lanes.len() as u16);
        let mut canvas = Canvas { buf, theme: options.theme, area: panel };
        put_fitting(&mut canvas, (panel.x, panel.y), [*name], StyleRole::Accent);
        let below_name = Rect { y: panel.y + 1, height: panel.height.saturating_sub(1), ..panel };
        draw(run, members, options, below_name, buf, hits);
    }
}

/// Returns the part of `area` for one of `count` runs: a column if there is room, or else a band.
fn panel_area(area: Rect, index: u16, count: u16) -> Rect {
    let width = area.width / count;
    if width >= RUN_WIDTH_MIN {
        return Rect { x: area.x + index * width, width: width - RUN_GAP, ..area };
    }
    let height = area.height / count;
    Rect { y: area.y + index * height, height, ..area }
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
    let observations = Observations::new(run, members);
    let mut canvas = Canvas { buf, theme: options.theme, area };
    // In a narrow panel, the names get at most a sixth of the width.
    let text_x = area.x + NAME_COLUMN_WIDTH.min(area.width / 6);
    let mut y = area.y;

    for node in &run.snapshot.nodes {
        if y >= area.bottom() {
            return;
        }
        let target = Selection::Member(node.address);
        hits.push(Hit { area: Rect { y, height: 1, ..area }, pane: Pane::Grid, target });
        canvas.put(area.x, y, &node.address.to_string(), StyleRole::Title);
        observations.describe(node).draw(&mut canvas, (text_x, y));
        y += 1;
    }

    for status in observations.client_statuses() {
        if y < area.bottom() {
            canvas.put(area.x, y, &status.client.to_string(), StyleRole::Title);
            put_fitting(&mut canvas, (text_x, y), [&status.text], status.style);
        }
        y += 1;
    }
    draw_recent_events(run.session, members, &mut canvas, Rect { y: y + 1, ..area });
}

/// Lists the most recent election and suspicion events at `members`, oldest first.
pub(super) fn draw_recent_events(
    session: &Session,
    members: &[Address],
    canvas: &mut Canvas<'_>,
    area: Rect,
) {
    let row_count = usize::from(canvas.area.bottom().saturating_sub(area.y));
    let newest_first: Vec<&Milestone> = session
        .milestones()
        .rev()
        .filter(|milestone| is_listed(milestone, session, members))
        .take(row_count)
        .collect();
    for (y, milestone) in (area.y..).zip(newest_first.into_iter().rev()) {
        let x = canvas.put(area.x, y, &instant(milestone.at), StyleRole::Muted) + 2;
        put_fitting(canvas, (x, y), [milestone.to_string()], StyleRole::Text);
    }
}

/// Returns whether a milestone is a past election or suspicion event at one of `members`.
fn is_listed(milestone: &Milestone, session: &Session, members: &[Address]) -> bool {
    let source = session.record(milestone.record).and_then(|record| record.who);
    milestone.record < session.next_record()
        && matches!(milestone.kind(), Kind::Election | Kind::Suspicion)
        && source.is_some_and(|source| members.contains(&source))
}

/// What a group of observers knows about the nodes of a run.
pub(super) struct Observations<'a> {
    pub run: &'a RunView<'a>,
    pub members: &'a [Address],
    /// The latest message from each node that is not a member.
    pub latest_messages: BTreeMap<Address, LatestMessage>,
    /// If the only observer is a monitor, whether it reports each node as healthy, and since when.
    health_reports: BTreeMap<Address, (bool, Instant)>,
}

impl<'a> Observations<'a> {
    pub(crate) fn new(run: &'a RunView<'a>, members: &'a [Address]) -> Observations<'a> {
        let health_reports = match members {
            [monitor @ Address::Monitor(_)] => received_messages::reports(run.session, *monitor),
            _ => BTreeMap::new(),
        };
        let latest_messages = received_messages::latest_messages(run.session, members);
        Observations { run, members, latest_messages, health_reports }
    }

    /// Says what the observers know about a node, from the best source that they have: its own
    /// state if it is one of them, or else a health report, or else its latest message.
    pub(crate) fn describe(&self, node: &NodeSnapshot) -> Wordings {
        let now = self.run.snapshot.now;
        if self.members.contains(&node.address) {
            describe_observer(self.run, node)
        } else if let Some(&(is_healthy, since)) = self.health_reports.get(&node.address) {
            describe_health(is_healthy, now.since(since))
        } else if let Some(message) = self.latest_messages.get(&node.address) {
            describe_message(message, now)
        } else {
            describe_silence(self.run.session)
        }
    }

    /// Lists the status of each observer that is a client or a monitor. A monitor that is the only
    /// observer is left out, because its reports already appear beside each node.
    pub(crate) fn client_statuses(&self) -> Vec<ClientStatus> {
        if let [Address::Monitor(_)] = self.members {
            return Vec::new();
        }
        let mut statuses = client_status::clients_and_monitors(&RunSummary::read(self.run));
        statuses.retain(|status| self.members.contains(&status.client));
        statuses
    }
}

/// Gives an observer's own role and term, or "not running".
fn describe_observer(run: &RunView<'_>, node: &NodeSnapshot) -> Wordings {
    if !node.is_running() {
        return Wordings::new(StyleRole::Muted, vec!["not running".to_owned()]);
    }
    let terminology = run.terminology();
    let status = node.status;
    let style = if status.role.is_leading() { StyleRole::Accent } else { StyleRole::Text };
    let text = format!("{}{}", terminology.role(status.role), terminology.within(status.epoch));
    Wordings::new(style, vec![text])
}

fn describe_health(is_healthy: bool, duration: Span) -> Wordings {
    let (style, health) = if is_healthy {
        (StyleRole::Healthy, "healthy")
    } else {
        (StyleRole::Failure, "unhealthy")
    };
    Wordings::new(style, vec![format!("{health} for {}", format_duration(duration))])
}

fn describe_message(message: &LatestMessage, now: Instant) -> Wordings {
    let is_silent = now.since(message.at) > SILENCE_THRESHOLD;
    let style = if is_silent { StyleRole::Error } else { StyleRole::Text };
    let label = &message.label;
    let age = ago(now, message.at);
    let texts = vec![
        format!("?  last message: {label}, {age}"),
        format!("?  {label}, {age}"),
        format!("?  last heard {age}"),
    ];
    Wordings::new(style, texts)
}

/// Describes a node from which the observers have received nothing. If only recent records were
/// searched, the text says so, as in "no recent message".
fn describe_silence(session: &Session) -> Wordings {
    let texts = match received_messages::earliest_scanned(session) {
        None => vec!["?  no message received".to_owned()],
        Some(since) => {
            let period = format_duration(session.clock().since(since));
            vec![format!("?  no message in the last {period}"), "?  no recent message".to_owned()]
        }
    };
    Wordings::new(StyleRole::Muted, texts)
}
