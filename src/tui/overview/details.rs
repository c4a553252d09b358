//! The details view: the cluster, the selected node and the events, above the lanes.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::summary::RunSummary;
use super::{RowAllocator, cluster, draw_topology, lane_chart};
use crate::causes::attribution::Blames;
use crate::lab::Origin;
use crate::tui::widgets::cells;

use crate::tui::views::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use crate::tui::views::{
    clients, cluster_title, diagnostic_log, draw_pane_border, events, inspector,
    messages_in_flight, pane_layout, timeline, too_small,
};
use crate::tui::widgets::assessment_text;

use crate::tui::widgets::event_glyphs::instant;
use crate::tui::widgets::styled_row::{Row, first_fit};
use crate::tui::widgets::theme::StyleRole;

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
pub struct Grid;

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
        let (summary, mut rows) = (RunSummary::read(run), RowAllocator { remaining });
        let spare =
            remaining.height.saturating_sub(cluster::min_height(run.scene.nodes.len()).max(2));
        let messages = rows.bottom(spare.min(MESSAGE_ROWS));
        let target = if let Selection::Member(who) = options.target { Some(who) } else { None };
        let at = rows.remaining;
        if at.is_empty() {
            return;
        }
        let mut drawn = Vec::new();
        draw_topology(&summary, options, target, at, buf, &mut drawn);
        // The clients are selected in their own pane.
        hits.extend(drawn.into_iter().filter(|hit| hit.pane == Pane::Grid));
        messages_in_flight::draw(run, options, messages, buf, hits);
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

fn draw_lanes(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut area = area.intersection(buf.area);
    if area.height > lane_chart::HEIGHT_MIN {
        let note = notices(summary).map(|it| format!(" {it} ")).unwrap_or_default();
        let note = Row::new(options.theme).say(StyleRole::Muted, note);
        area = draw_pane_border(&Chain, &note, options, area, buf);
    }
    lane_chart::draw(summary, summary.moment.session, options, area, buf, hits);
}

/// Says which node and whether a monitor noticed the newest fault, and how soon.
fn notices(summary: &RunSummary<'_>) -> Option<String> {
    let fault = summary.assessment.fault()?;
    let notices = fault.noticed_by_node().into_iter().chain(fault.noticed_by_monitor());
    let notices = notices.map(|noticed| {
        let doubt = if noticed.is_ambiguous { "perhaps " } else { "" };
        format!("{doubt}{} after {}", noticed.by, assessment_text::delay(fault, noticed))
    });
    let who = notices.reduce(|node, monitor| format!("{node}, {monitor}"));
    Some(format!("{} noticed by {}", fault.fault.id, who.as_deref().unwrap_or("no other node")))
}

/// Returns the view of a pane.
pub fn view(pane: Pane) -> &'static dyn View {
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

/// Draws a single pane over the whole area below the title bar.
pub fn draw_one(
    pane: Pane,
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    Details { run, blames: Blames::new(), zoomed: Some(pane) }.draw(options, area, buf, hits);
}

pub(crate) struct Details<'a> {
    pub run: &'a RunView<'a>,
    pub blames: Blames,
    /// The pane that has the whole area.
    pub zoomed: Option<Pane>,
}

impl Details<'_> {
    pub fn draw(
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
        cells::paint(buf, area, options.ink(StyleRole::Text));
        if pane_layout::too_small(area) {
            return too_small(options.theme, area, buf);
        }
        draw_title_bar(self.run, options, pane_layout::title(area), buf);
        let panes = match self.zoomed {
            Some(pane) => vec![(pane, Rect { y: area.y + 1, height: area.height - 1, ..area })],
            None => pane_layout::panes(area, options.focus),
        };
        for (pane, place) in panes {
            hits.push(Hit { area: place, pane, target: Selection::Nothing });
            if pane == Pane::Chain {
                let summary = RunSummary::read(self.run).with_blames(self.blames.clone());
                draw_lanes(&summary, options, place, buf, hits);
            } else {
                view(pane).render(self.run, options, place, buf, hits);
            }
        }
        options.theme.finish(area, buf);
    }
}

/// Draws the title bar: the scenario, branch, seed and playback state.
fn draw_title_bar(run: &RunView<'_>, options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) {
    let session = run.session;
    // Show the scenario's title until the user injects a fault, and then the protocol and cluster
    // size. The title describes only the scripted faults, so it would be misleading.
    let is_changed = run.faults.iter().any(|(fault, _)| fault.origin == Origin::Hand);
    let mut state = Row::new(options.theme);
    if session.branch() != "main" {
        state.add(StyleRole::Muted, format!("{}  ", session.branch().to_owned()));
    }
    state.add(StyleRole::Text, format!("t = {}  ", instant(session.clock())));
    state.add(StyleRole::Muted, format!("seed {}  ", session.seed()));
    match (session.in_past(), options.pace.running) {
        (true, true) => state.add(StyleRole::Past, " PAST, running "),
        (true, false) => state.add(StyleRole::Past, " PAST "),
        (false, true) => state.add(StyleRole::Healthy, "► running"),
        (false, false) => state.add(StyleRole::Title, "paused"),
    }
    let left = usize::from(area.width).saturating_sub(state.width() + 1);
    let own = (!is_changed).then(|| session.scenario().title.clone());
    let row = Row::new(options.theme).say(StyleRole::Accent, "faultlab ");
    let titles = own.into_iter().chain([cluster_title(run), String::new()]);
    let title =
        first_fit(titles.map(|it| options.theme.tell(it)), left.saturating_sub(row.width()));
    row.say(StyleRole::Title, title).draw(Rect { width: left as u16, ..area }, buf);
    state.draw_right(area, 0, buf);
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
