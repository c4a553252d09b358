//! The details view, which divides the screen into panes: the cluster, the selected node and the
//! events, above the timeline of faults, errors and failures.
//!
//! Most panes are in `tui::views`. The two here reuse the overview's drawings: `Grid` is the
//! cluster, and `Chain` is the *lane chart*, in which each fault, error and failure has a row of
//! bars on one time axis.

use faultlab_analysis::causes::attribution::Blames;
use faultlab_lab::text::durations::instant;
use faultlab_lab::{Origin, Session};
use itertools::Itertools;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::summary::RunSummary;
use super::{RowAllocator, cluster, draw_topology, lane_chart};
use crate::tui::views::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use crate::tui::views::{
    clients, cluster_title, diagnostic_log, draw_pane_border, events, inspector,
    messages_in_flight, pane_layout, timeline, too_small,
};
use crate::tui::widgets::styled_row::{Row, first_fit};
use crate::tui::widgets::theme::StyleRole;
use crate::tui::widgets::{assessment_text, cells};

/// The rows of the list of messages below the cluster, from which a link can be selected.
const MESSAGE_ROWS: u16 = 3;

/// All views, in the order in which the Tab key cycles through them.
pub static VIEWS: [&dyn View; 7] = [
    &Grid,
    &Chain,
    &inspector::Inspector,
    &clients::Clients,
    &events::Events,
    &diagnostic_log::Log,
    &timeline::Timeline,
];

/// The pane that shows the cluster.
#[derive(Debug)]
pub(crate) struct Grid;

impl View for Grid {
    fn pane(&self) -> Pane {
        Pane::Grid
    }

    fn title(&self) -> &'static str {
        "Cluster"
    }

    fn render(
        &self,
        run: &RunView<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let note =
            Row::new(options.theme).say(StyleRole::Muted, format!(" {} ", cluster_title(run)));
        let remaining = draw_pane_border(self, &note, options, area, buf);

        // The cluster gets its minimum height first. The list of messages takes only spare rows.
        let mut rows = RowAllocator { remaining };
        let cluster_height = cluster::min_height(run.snapshot.nodes.len()).max(2);
        let spare_rows = remaining.height.saturating_sub(cluster_height);
        let messages_area = rows.bottom(spare_rows.min(MESSAGE_ROWS));
        let cluster_area = rows.remaining;
        if cluster_area.is_empty() {
            return;
        }

        let target = match options.target {
            Selection::Member(address) => Some(address),
            _ => None,
        };
        let summary = RunSummary::read(run);
        let mut cluster_hits = Vec::new();
        draw_topology(&summary, options, target, cluster_area, buf, &mut cluster_hits);
        // The clients are selected in their own pane.
        hits.extend(cluster_hits.into_iter().filter(|hit| hit.pane == Pane::Grid));
        messages_in_flight::draw(run, options, messages_area, buf, hits);
    }
}

/// The pane that shows the faults, errors and failures as lanes.
#[derive(Debug)]
pub struct Chain;

impl View for Chain {
    fn pane(&self) -> Pane {
        Pane::Chain
    }

    fn title(&self) -> &'static str {
        "Lanes"
    }

    fn render(
        &self,
        run: &RunView<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        draw_lanes(&RunSummary::read(run), options, area, buf, hits);
    }
}

/// Draws the lane chart, with a pane border if there is a row to spare for one.
fn draw_lanes(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut area = area.intersection(buf.area);
    if area.height > lane_chart::HEIGHT_MIN {
        let note = detection_note(summary).unwrap_or_default();
        let note = Row::new(options.theme).say(StyleRole::Muted, note);
        area = draw_pane_border(&Chain, &note, options, area, buf);
    }
    lane_chart::draw(summary, summary.session(), options, area, buf, hits);
}

/// Returns the text for the pane's border: which node and monitor noticed the newest fault, and
/// how soon.
fn detection_note(summary: &RunSummary<'_>) -> Option<String> {
    let assessed = summary.assessment.fault()?;
    let detections = [assessed.noticed_by_node(), assessed.noticed_by_monitor()];
    let mut descriptions = detections.into_iter().flatten().map(|detection| {
        let doubt = if detection.is_ambiguous { "perhaps " } else { "" };
        format!("{doubt}{} after {}", detection.by, assessment_text::delay(assessed, detection))
    });
    let listed = descriptions.join(", ");
    let observers = if listed.is_empty() { "no other node" } else { &listed };
    Some(format!(" {} noticed by {observers} ", assessed.fault.id))
}

/// Returns the view of a pane.
pub(crate) fn view(pane: Pane) -> &'static dyn View {
    let found = VIEWS.iter().find(|view| view.pane() == pane);
    *found.expect("a test looks for the view of each pane")
}

/// Draws the title bar and every pane that fits, and adds the clickable regions to `hits`.
pub fn draw(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    Details { run, blames: Blames::new(), zoomed: None }.draw(options, area, buf, hits);
}

/// The input of the details view.
pub(crate) struct Details<'a> {
    pub run: &'a RunView<'a>,
    /// What reruns without each fault have shown about its effect.
    pub blames: Blames,
    /// The pane that has the whole area, or `None` to show every pane that fits.
    pub zoomed: Option<Pane>,
}

impl Details<'_> {
    pub(crate) fn draw(
        &self,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let area = area.intersection(buf.area);
        if area.is_empty() {
            return;
        }
        cells::paint(buf, area, options.style(StyleRole::Text));
        if pane_layout::too_small(area) {
            return too_small(options.theme, area, buf);
        }

        draw_title_bar(self.run, options, pane_layout::title(area), buf);
        let panes = match self.zoomed {
            Some(pane) => vec![(pane, Rect { y: area.y + 1, height: area.height - 1, ..area })],
            None => pane_layout::panes(area, options.focus),
        };
        for (pane, pane_area) in panes {
            hits.push(Hit { area: pane_area, pane, target: Selection::Nothing });
            if pane == Pane::Chain {
                // `View::render` has no parameter for the results of reruns, so bypass it.
                let summary = RunSummary::read(self.run).with_blames(self.blames.clone());
                draw_lanes(&summary, options, pane_area, buf, hits);
            } else {
                view(pane).render(self.run, options, pane_area, buf, hits);
            }
        }
        options.theme.finish(area, buf);
    }
}

/// Draws the title bar: the scenario on the left, and the playback state on the right.
fn draw_title_bar(run: &RunView<'_>, options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) {
    let status = playback_status(run.session, options);
    let left_width = usize::from(area.width).saturating_sub(status.width() + 1);

    // Show the scenario's title until the user injects a fault, and then the protocol and cluster
    // size. The title describes only the scripted faults, so it would be misleading.
    let has_user_fault = run.faults.iter().any(|(fault, _)| fault.origin == Origin::User);
    // `first_fit` picks from these alternatives. The empty one is used if no title fits.
    let mut titles = vec![cluster_title(run), String::new()];
    if !has_user_fault {
        titles.insert(0, run.session.scenario().title.clone());
    }

    let row = Row::new(options.theme).say(StyleRole::Accent, "faultlab ");
    let title_width = left_width.saturating_sub(row.width());
    let title = first_fit(
        titles.into_iter().map(|title| options.theme.substitute_names(title)),
        title_width,
    );
    row.say(StyleRole::Title, title).draw(Rect { width: left_width as u16, ..area }, buf);
    status.draw_right(area, 0, buf);
}

/// Returns the branch, clock and seed, and whether the run is playing.
fn playback_status<'a>(session: &Session, options: &ViewOptions<'a>) -> Row<'a> {
    let mut status = Row::new(options.theme);
    if session.branch() != "main" {
        status.add(StyleRole::Muted, format!("{}  ", session.branch()));
    }
    status.add(StyleRole::Text, format!("t = {}  ", instant(session.clock())));
    status.add(StyleRole::Muted, format!("seed {}  ", session.seed()));
    match (session.in_past(), options.playback.running) {
        (true, true) => status.add(StyleRole::Past, " PAST, running "),
        (true, false) => status.add(StyleRole::Past, " PAST "),
        (false, true) => status.add(StyleRole::Healthy, "► running"),
        (false, false) => status.add(StyleRole::Title, "paused"),
    }
    status
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pane_has_one_view() {
        for pane in Pane::ALL {
            assert_eq!(view(pane).pane(), pane);
        }
        assert_eq!(VIEWS.len(), Pane::ALL.len());
    }
}
