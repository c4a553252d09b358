//! The overview of a run, which is the lab's initial screen.
//!
//! From top to bottom: the `header`, the `headline`, a picture of the `cluster` or the
//! `service_graph`, the `lane_chart` (a timeline of faults, errors and failures), and the `footer`
//! with a suggestion and the keys. All of them draw one assessment of the run, which `RunSummary`
//! holds.
//!
//! While a lesson or talk waits for the answer to a question, the parts that could reveal the
//! answer are hidden.
//!
//! Like every view, it handles no input and never changes the run. Drawing functions add the
//! regions that can be clicked to `hits`.

mod client_status;
pub(crate) mod cluster;
pub(crate) mod contrast;
pub mod details;
pub(crate) mod exercise_figure;
pub(crate) mod focus;
pub(crate) mod footer;
mod header;
mod heading;
pub(crate) mod headline;
pub(crate) mod illustration;
pub(crate) mod lane_chart;
mod latency_chart;
pub(crate) mod observer_view;
pub(crate) mod rate_chart;
mod request_totals;
pub(crate) mod service_graph;
mod service_levels;
mod shown_topic;
pub(crate) mod side_by_side;
pub(crate) mod summary;
pub(crate) mod talk_slides;
pub(crate) mod task;
#[cfg(test)]
mod tests;
mod wordings;

use faultlab_protocols::faults::Target;
use faultlab_sim::{Address, EventId};
use heading::Heading;
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use summary::RunSummary;
use talk_slides::caption::Card;

use super::input::command::Command;
use super::input::keymap::Keymap;
use super::views::sequence_diagram;
use super::views::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use super::widgets::big_text::Size;
use super::widgets::theme::StyleRole;
use crate::tui::widgets::cells;
use crate::tui::widgets::key_row::{self, KeySpot};
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::Theme;

/// Minimum size of the overview, as (columns, rows). Smaller terminals show the multi-pane layout
/// instead.
pub(crate) const LEAST: (u16, u16) = (78, 22);
/// Minimum screen height at which even a compact lane chart gets a spare row.
const SPACED_MIN_HEIGHT: u16 = 32;

/// The diagram that the overview shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Picture {
    /// The current state of the cluster.
    #[default]
    Cluster,
    /// The sequence diagram, with time running downwards. If the user has expanded a group of
    /// collapsed rows, holds the id of an event in that group.
    SpaceTime(Option<EventId>),
    /// The table of success rates, latencies and SLOs for a service graph.
    ServiceLevels,
}

/// The user interface state that the overview shows in addition to the run.
#[derive(Clone, Debug)]
pub struct Controls<'a> {
    /// The key bindings, used to show the right key in each on-screen hint.
    pub(crate) keymap: &'a Keymap,
    /// The target of the next fault that the user injects.
    pub(crate) target: Target,
    /// The diagram to draw in the main area of the overview.
    pub(crate) picture: Picture,
    /// A status message for the user, shown in the footer in place of the suggested next action.
    pub(crate) message: Option<String>,
    /// Key hints for the footer, as (key, label), for the actions that are currently available.
    pub(crate) keys: Vec<(String, String)>,
    /// Playback status: `paused`, or the speed and the reason for it.
    pub(crate) time: String,
    /// The current slide's caption during a talk. If set, the footer omits the suggested next
    /// action.
    pub(crate) card: Option<Card>,
}

impl Controls<'_> {
    /// Lays out the key hints that fit into one row.
    pub(crate) fn key_row<'t>(&self, theme: &'t Theme, width: u16) -> Row<'t> {
        key_row::wrap(Row::new(theme), &self.keys, width.into()).swap_remove(0)
    }

    /// Returns the buttons of a screen that has the key hints in its last row.
    pub(crate) fn buttons(&self, theme: &Theme, screen: Rect) -> Vec<KeySpot> {
        let (_, last_row) = split_bottom(screen, 1);
        let area = last_row.inner(Margin::new(1, 0));
        self.key_row(theme, area.width).buttons(area).collect()
    }

    const fn is_in_talk(&self) -> bool {
        self.card.is_some()
    }

    fn status_message(&self) -> Option<&str> {
        self.message.as_deref()
    }

    /// Returns the status message, or `fallback` if it is missing or empty.
    fn status_message_or<'s>(&'s self, fallback: &'s str) -> &'s str {
        self.status_message().filter(|message| !message.is_empty()).unwrap_or(fallback)
    }

    /// Returns the node to highlight as the target of the next fault. Returns `None` during a talk,
    /// or if the target is not a specific node.
    fn target_node(&self) -> Option<Address> {
        match &self.target {
            Target::Node(node) if !self.is_in_talk() => Some(*node),
            _ => None,
        }
    }
}

/// Returns whether an area is large enough for the overview.
pub(crate) const fn fits(area: Rect) -> bool {
    is_at_least(area, LEAST)
}

const fn is_at_least(area: Rect, (width, height): (u16, u16)) -> bool {
    area.width >= width && area.height >= height
}

/// Draws the overview over the whole area.
#[cfg(feature = "testing")]
pub fn draw(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    draw_summary(&RunSummary::read(run), options, controls, area, buf, hits);
}

/// Draws the overview of a run that is already summarised. Returns the keys that can be clicked.
pub(crate) fn draw_summary(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Vec<KeySpot> {
    let screen = area.intersection(buf.area);
    cells::paint(buf, screen, options.style(StyleRole::Text));
    let mut rows = Heading::of(summary).draw(summary, options, controls, screen, buf);
    let buttons = footer::draw(summary, options, controls, &mut rows, buf);

    // The heading and the footer have taken their rows. The lane chart goes above the footer, and
    // the picture gets the rest.
    let shown_levels = match controls.picture {
        Picture::ServiceLevels => summary.assessment.levels.as_ref(),
        Picture::Cluster | Picture::SpaceTime(_) => None,
    };
    // Omit the lane chart during a question, and below the table of service levels, which has a
    // time axis of its own.
    if !options.has_open_question && shown_levels.is_none() {
        let chart_area = rows.bottom(lane_chart_height(summary, options, controls, screen));
        lane_chart::draw(summary, summary.session(), options, chart_area, buf, hits);
    }

    let body = rows.remaining;
    if let Picture::SpaceTime(expanded) = controls.picture {
        hits.push(Hit { area: body, pane: Pane::Grid, target: Selection::Nothing });
        sequence_diagram::draw(summary.view, options, expanded, body, buf, hits);
    } else if let Some(levels) = shown_levels {
        service_levels::draw(levels, summary.session().scenario().until, options, body, buf);
    } else if summary.has_service_graph() {
        draw_services_body(summary, options, controls, body, buf, hits);
    } else {
        draw_topology(summary, options, controls.target_node(), body, buf, hits);
    }

    options.theme.finish(buf.area, buf);
    buttons
}

/// Returns the height of the lane chart. It is compact, with one row for each group of lanes,
/// during a talk, below any picture but the cluster, and below a service graph on all but the
/// largest screens.
fn lane_chart_height(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    screen: Rect,
) -> u16 {
    let content = screen.inner(Margin::new(1, 0));
    let is_compact = controls.is_in_talk()
        || controls.picture != Picture::Cluster
        || (summary.has_service_graph() && heading::letter_size(screen) != Size::Huge);

    let mut height = if is_compact && content.height >= SPACED_MIN_HEIGHT {
        lane_chart::HEIGHT_MIN + 1
    } else if is_compact {
        lane_chart::HEIGHT_MIN
    } else {
        lane_chart::height(content)
    };
    // A status message of two rows takes its second row from the chart, so that the picture stays
    // in place.
    if footer::has_long_status_message(controls, options, content.width) {
        height -= 1;
    }
    height.max(lane_chart::HEIGHT_MIN)
}

/// Draws the main area for a service graph: the graph, and one row of service levels or clients.
fn draw_services_body(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut rows = RowAllocator { remaining: area };
    let last_row = rows.bottom(1);
    if let Some(levels) = &summary.assessment.levels
        && !options.has_open_question
    {
        // The row names the key that opens the full table, except during a talk.
        let key = if controls.is_in_talk() {
            String::new()
        } else {
            controls.keymap.key(Command::ServiceLevels)
        };
        service_levels::draw_summary(levels, &key, options, last_row, buf);
    } else {
        client_status::draw_row(summary, options, last_row, buf, hits);
    }
    draw_topology(summary, options, controls.target_node(), rows.remaining, buf, hits);
}

/// Draws the service graph or the cluster.
fn draw_topology(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    target: Option<Address>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    hits.push(Hit { area, pane: Pane::Grid, target: Selection::Nothing });
    match &summary.flow {
        Some(flow) => service_graph::draw(summary, flow, options, target, area, buf, hits),
        None => cluster::draw(summary, options, target, area, buf, hits),
    }
}

/// Returns whether the scenario is a service graph rather than a protocol.
fn is_service_graph(run: &RunView<'_>) -> bool {
    run.session.scenario().services().is_some()
}

/// Paints the background of a screen, and returns the area inside its margins.
fn clear_screen(options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) -> Rect {
    let screen = area.intersection(buf.area);
    cells::paint(buf, screen, options.style(StyleRole::Text));
    inside_margins(screen)
}

/// Leaves a one-column margin on each side, so that text does not touch the screen edge.
const fn inside_margins(screen: Rect) -> Rect {
    Rect { x: screen.x + 1, width: screen.width.saturating_sub(2), ..screen }
}

/// Allocates rows from the top and bottom of an area. Rows that the caller does not draw in serve
/// as spacing.
pub(crate) struct RowAllocator {
    remaining: Rect,
}

impl RowAllocator {
    /// Takes up to `height` rows from the top.
    fn top(&mut self, height: u16) -> Rect {
        let (taken, remaining) = split_top(self.remaining, height);
        self.remaining = remaining;
        taken
    }

    /// Leaves a blank row at the top.
    fn skip_top_row(&mut self) {
        self.top(1);
    }

    /// Leaves a blank row at the bottom.
    fn skip_bottom_row(&mut self) {
        self.bottom(1);
    }

    /// Takes up to `height` rows from the bottom.
    fn bottom(&mut self, height: u16) -> Rect {
        let height = height.min(self.remaining.height);
        self.remaining.height -= height;
        Rect { y: self.remaining.bottom(), height, ..self.remaining }
    }
}
