//! The figure of an exercise step: one panel for each of its runs, side by side.
//!
//! The overview shows everything about a run. A figure shows only what the step's text is about.
//! Below a common caption, each panel has a title, some measurements, and the step's `Picture`.
//!
//! ```text
//! caption: the protocol ─────────────────────── time
//! title of run 1            │ title of run 2
//! measurements              │ measurements
//! picture                   │ picture
//! ```
//!
//! A title includes the headline's word for the state of the run, such as NO LEADER. While the
//! exercise asks a question, whatever would reveal the answer is hidden.

mod measured_values;
mod monitor_vs_clients;
mod observers;
mod queue_length_bars;

use faultlab_course::lessons::course::picture::Chart;
use faultlab_course::lessons::format::diagrams_and_metrics::Picture;
use faultlab_course::lessons::tutor::diagrams_and_metrics::MetricReading;
use faultlab_lab::assessment::{Assessment, State};
use faultlab_lab::session::backlogs::BACKLOG_MIN;
use faultlab_lab::text::durations::instant;
use faultlab_protocols::oracles::client_harm::Period;
use faultlab_sim::{Address, Instant};
use measured_values::Digits;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::headline::Headline;
use super::summary::RunSummary;
use super::{RowAllocator, cluster, draw_topology, lane_chart, latency_chart, rate_chart};
use crate::tui::views::view_inputs::{Hit, RunView, ViewOptions};
use crate::tui::views::{cluster_title, sequence_diagram};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

const LATENCY_HEIGHT_MIN: u16 = 5;
const LATENCY_HEIGHT_MAX: u16 = 14;
const SEQUENCE_HEIGHT_MIN: u16 = 7;
/// Minimum panel width for a sequence diagram. A narrower panel shows the cluster diagram instead.
const SEQUENCE_WIDTH_MIN: u16 = 34;
const SERVICE_GRAPH_HEIGHT_MIN: u16 = 8;
const LOAD_HEIGHT_MIN: u16 = 3;
/// The height at which the nodes are drawn in a ring, where a partition can be shown between them.
const NETWORK_HEIGHT_MIN: u16 = 8;
/// The height of the cluster diagram at which node boxes show every detail.
const CLUSTER_HEIGHT_FULL: u16 = 13;
const CLUSTER_HEIGHT_MAX: u16 = 25;
/// The height of the lane chart (the timeline of faults, errors and failures), if the cluster can
/// spare it. A higher one would repeat the latency chart.
const LANE_CHART_HEIGHT_MAX: u16 = 7;
/// Minimum width at which the caption says from when the measurements count.
const PERIOD_MIN_WIDTH: u16 = 70;
/// Number of columns reserved for the simulated time at the right of the figure's caption.
const CLOCK_WIDTH: u16 = 14;
/// The rows above a panel's nodes: the caption, the title and one row of measurements.
const ROWS_ABOVE_NODES: u16 = 3;
/// Number of columns between side-by-side panels. The dividing line is in the middle one.
const GUTTER: u16 = 3;

/// One panel of a figure, which shows a single simulation run.
pub(crate) struct Panel<'a> {
    pub name: &'a str,
    pub run: RunView<'a>,
    /// The measurements above the picture, such as a count of failed requests.
    pub readings: Vec<MetricReading>,
}

impl Panel<'_> {
    /// Returns whether the panel has measurements of a run that is still healthy after a fault.
    fn is_healthy_despite_fault(&self) -> bool {
        let RunView { session, snapshot, .. } = self.run;
        if self.readings.is_empty() || session.faults().is_empty() {
            return false;
        }
        Assessment::with_scene(session, snapshot).state == State::Healthy
    }
}

pub(crate) struct Figure<'a> {
    pub picture: Picture,
    pub panels: Vec<Panel<'a>>,
    /// The start and end of the time axis in the figure's charts.
    pub period: Period,
    /// The target of the next fault, if the learner may inject one.
    pub target: Option<Address>,
    /// If set, the figure shows only what these nodes, clients or monitors can observe.
    pub observers: Option<Vec<Address>>,
    /// Whether to hide the fault → error → failure chain, because it would give away the answer to
    /// the current question.
    pub hides_chain: bool,
}

impl Figure<'_> {
    pub(crate) fn draw(
        &self,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let mut rows = RowAllocator { remaining: area };
        self.draw_caption(options, rows.top(1), buf);

        let width = self.panel_width(area.width);
        let digits = self.choose_digits(options, area);
        let readings_height = self.readings_height(width, digits);
        for (index, panel) in (0..).zip(&self.panels) {
            let column = Rect { x: area.x + index * (width + GUTTER), width, ..rows.remaining };
            if index > 0 {
                let mut canvas = Canvas { buf, theme: options.theme, area };
                for y in column.y..column.bottom() {
                    canvas.glyph(column.x - 2, y, '│', StyleRole::Border);
                }
            }

            let mut panel_rows = RowAllocator { remaining: column };
            let summary = RunSummary::read(&panel.run).with_conflicting_values();
            if self.has_title(options) {
                self.draw_title(panel, &summary, options, panel_rows.top(1), buf);
            }
            let readings_area = panel_rows.top(readings_height);
            measured_values::draw(&panel.readings, digits, options.theme, readings_area, buf);
            self.draw_picture(&summary, options, panel_rows.remaining, buf, hits);
        }
    }

    /// Returns the minimum height of the whole figure.
    pub(crate) fn min_height(&self, options: &ViewOptions<'_>, width: u16) -> u16 {
        let caption_and_title = if self.has_title(options) { 2 } else { 1 };
        let readings = self.readings_height(self.panel_width(width), Digits::Plain);
        let pictures = self.panels.iter().map(|panel| self.min_picture_height(&panel.run));
        let lane_chart = if self.has_lane_chart() { lane_chart::HEIGHT_MIN } else { 0 };
        caption_and_title + readings + pictures.max().unwrap_or(0) + lane_chart
    }

    /// Returns the minimum height at which a panel's picture is legible.
    fn min_picture_height(&self, run: &RunView<'_>) -> u16 {
        let cluster_height = cluster::min_height(run.snapshot.nodes.len());
        if self.is_observers_view() {
            return cluster_height + 1;
        }
        match self.picture {
            Picture::Latency => LATENCY_HEIGHT_MIN,
            Picture::Load => LOAD_HEIGHT_MIN,
            Picture::Alarms => monitor_vs_clients::HEIGHT,
            Picture::Symptoms => monitor_vs_clients::HEIGHT + LATENCY_HEIGHT_MIN,
            Picture::Messages => SEQUENCE_HEIGHT_MIN,
            Picture::Protocol => cluster::min_diagram_height(run.snapshot.nodes.len()),
            // The other pictures show the nodes, as a service graph or as a cluster.
            _ if super::is_service_graph(run) => SERVICE_GRAPH_HEIGHT_MIN,
            Picture::Network => cluster_height.max(NETWORK_HEIGHT_MIN),
            _ => cluster_height,
        }
    }

    /// Divides the width among the panels, with a gutter between each two.
    fn panel_width(&self, figure_width: u16) -> u16 {
        ((figure_width + GUTTER) / self.panels.len().max(1) as u16).saturating_sub(GUTTER)
    }

    /// Returns the height of the measurements, which is the same in every panel.
    fn readings_height(&self, panel_width: u16, digits: Digits) -> u16 {
        let readings = self.panels.iter().map(|panel| &panel.readings);
        let heights =
            readings.map(|readings| measured_values::height(readings, panel_width, digits));
        heights.max().unwrap_or(0)
    }

    /// Chooses block digits for the measurements if every panel has room for them.
    fn choose_digits(&self, options: &ViewOptions<'_>, area: Rect) -> Digits {
        let mut needed_rows = self.min_height(options, area.width);
        // Block digits must leave room for the cluster at its full height, which the protocol's
        // table of state needs.
        if matches!(self.picture, Picture::Cluster | Picture::Network) {
            needed_rows = needed_rows.max(CLUSTER_HEIGHT_FULL + ROWS_ABOVE_NODES);
        }
        let spare_rows = area.height.saturating_sub(needed_rows);

        let width = self.panel_width(area.width);
        let all_fit = self.panels.iter().all(|Panel { readings, .. }| {
            measured_values::can_use_block_digits(readings, width, options.theme)
                && measured_values::height(readings, width, Digits::Block)
                    <= measured_values::height(readings, width, Digits::Plain) + spare_rows
        });
        if all_fit { Digits::Block } else { Digits::Plain }
    }

    /// Returns whether the figure shows only what some nodes, clients or monitors can observe.
    const fn is_observers_view(&self) -> bool {
        self.observers.is_some()
    }

    fn has_lane_chart(&self) -> bool {
        self.picture == Picture::Chain && !self.hides_chain && !self.is_observers_view()
    }

    fn has_title(&self, options: &ViewOptions<'_>) -> bool {
        self.panels.len() > 1 || self.is_observers_view() || self.has_headline(options)
    }

    fn has_headline(&self, options: &ViewOptions<'_>) -> bool {
        let is_hidden = options.has_open_question
            || self.is_observers_view()
            || matches!(self.picture, Picture::Symptoms | Picture::Protocol);
        !is_hidden
    }

    /// Draws the figure's top row: a horizontal line labelled with the protocol and the simulated
    /// time.
    fn draw_caption(&self, options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) {
        let Some(first) = self.panels.first() else { return };
        let mut canvas = Canvas { buf, theme: options.theme, area };
        canvas.put(area.x, area.y, &"─".repeat(area.width.into()), StyleRole::Border);

        // Name the protocol only if every panel has the same one.
        let name = cluster_title(&first.run);
        if self.panels.iter().all(|panel| cluster_title(&panel.run) == name) {
            let mut wordings = Vec::new();
            if self.shows_logs(first) {
                wordings.push(format!("{name}; log entries: ■ committed □ not yet · missing "));
            }
            wordings.push(format!("{name} "));
            let name_area = Rect { width: area.width.saturating_sub(CLOCK_WIDTH), ..area };
            canvas.put_first_fit(name_area, &wordings, StyleRole::Muted);
        }

        let start = self.period.start;
        let now = instant(first.run.snapshot.now);
        let counts_part_of_run = start > Instant::ZERO && !first.readings.is_empty();
        let clock = if counts_part_of_run && area.width >= PERIOD_MIN_WIDTH {
            format!(" counted from {} to t = {now}", instant(start))
        } else {
            format!(" t = {now}")
        };
        let x = area.right().saturating_sub(clock.width() as u16);
        canvas.put(x, area.y, &clock, StyleRole::Muted);
    }

    /// Returns whether a panel's node boxes show their logs, which need a legend.
    fn shows_logs(&self, panel: &Panel<'_>) -> bool {
        let RunView { session, snapshot, .. } = panel.run;
        let has_node_boxes =
            matches!(self.picture, Picture::Cluster | Picture::Chain) && !self.is_observers_view();
        // If the protocol has a diagram of its own, the boxes do not show logs. A square then means
        // a vote, so the legend would be wrong.
        has_node_boxes
            && session.facts().replicates_log
            && panel.readings.is_empty()
            && session.diagram(snapshot, None).is_none()
    }

    /// Draws the run's name and the headline's word. A lone panel has no name, and explains the
    /// word instead.
    fn draw_title(
        &self,
        panel: &Panel<'_>,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
    ) {
        let mut canvas = Canvas { buf, theme: options.theme, area };
        let is_alone = self.panels.len() == 1 && !self.is_observers_view();
        let mut word_x = area.x;
        if !is_alone {
            word_x = canvas.put(area.x, area.y, panel.name, StyleRole::Title) + 2;
        }
        if !self.has_headline(options) || self.is_before_any_failure() {
            return;
        }

        let Headline { status, style, explanation: sentences } = Headline::read(summary);
        let row_from = |x: u16| Rect { x, width: area.right().saturating_sub(x), ..area };
        let explanation_x = word_x + status.width() as u16 + 2;
        canvas.put_first_fit(row_from(word_x), &[status], style);
        if is_alone {
            let wordings = self.explanation_wordings(panel, sentences);
            canvas.put_first_fit(row_from(explanation_x), &wordings, StyleRole::Text);
        }
    }

    /// Returns whether the figure compares several runs that each have measurements, a fault and
    /// the headline "HEALTHY". The headlines are then hidden, because "HEALTHY" would contradict a
    /// exercise text that describes the fault.
    fn is_before_any_failure(&self) -> bool {
        self.panels.len() > 1 && self.panels.iter().all(Panel::is_healthy_despite_fault)
    }

    /// Returns the ways to show the headline's two sentences in one row, best first.
    fn explanation_wordings(&self, panel: &Panel<'_>, [first, second]: [String; 2]) -> Vec<String> {
        // Omit the first sentence if the picture shows more than it says: it mentions only one
        // queue or one cut link.
        if self.shows_queues_or_many_sides(&panel.run) {
            return vec![second];
        }
        // Beside measurements, use the second sentence only as a fallback. It may count requests
        // over another period than they do, and seem to contradict them.
        if !panel.readings.is_empty() {
            return vec![first, second];
        }
        vec![format!("{first} {second}"), first, second]
    }

    /// Returns whether the picture is about long queues, or a partition with more than two sides.
    fn shows_queues_or_many_sides(&self, run: &RunView<'_>) -> bool {
        match self.picture {
            Picture::Queues => run.snapshot.nodes.iter().any(|node| node.inbox >= BACKLOG_MIN),
            Picture::Network => cluster::Partition::of(run).sides() > 2,
            _ => false,
        }
    }

    /// Draws a panel's picture. Unless that takes the whole area, the nodes and charts follow it.
    fn draw_picture(
        &self,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let run = summary.view;
        if let Some(members) = &self.observers {
            return observers::draw(run, members, options, area, buf, hits);
        }

        let cluster_height = cluster::min_height(run.snapshot.nodes.len());
        let mut rows = RowAllocator { remaining: area };
        match self.picture {
            Picture::Messages if area.width >= SEQUENCE_WIDTH_MIN => {
                return sequence_diagram::draw_without_values(run, options, area, buf, hits);
            }
            Picture::Load => return self.draw_load(summary, options, area, buf, hits),
            Picture::Symptoms => {
                self.draw_alarms(summary, options, &mut rows, buf);
                // An operator does not know when faults were injected, so hide their markers.
                let without_faults = RunView { faults: &[], ..*run };
                let operator_summary = RunSummary::read(&without_faults);
                return self.draw_latency(&operator_summary, options, rows.remaining, buf);
            }
            Picture::Alarms => {
                self.draw_alarms(summary, options, &mut rows, buf);
                rows.skip_top_row();
            }
            Picture::Queues => {
                let queues_area = rows.top(cluster_height);
                queue_length_bars::draw(summary, self.target, options, queues_area, buf, hits);
                rows.skip_top_row();
            }
            Picture::Latency => {
                // Leave room for a blank row and the cluster if the chart still gets more than its
                // minimum height.
                let fits_cluster = area.height >= LATENCY_HEIGHT_MIN + cluster_height + 2;
                let height =
                    if fits_cluster { area.height - cluster_height - 1 } else { area.height };
                self.draw_latency(summary, options, rows.top(height.min(LATENCY_HEIGHT_MAX)), buf);
                rows.skip_top_row();
            }
            _ => {}
        }
        self.draw_nodes_and_charts(summary, options, rows.remaining, buf, hits);
    }

    /// Draws the nodes and the lane chart, and a latency chart in any rows that are left.
    fn draw_nodes_and_charts(
        &self,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let run = summary.view;
        let lane_chart_height = if self.has_lane_chart() {
            let spare_rows = area.height.saturating_sub(CLUSTER_HEIGHT_FULL);
            spare_rows.clamp(lane_chart::HEIGHT_MIN, LANE_CHART_HEIGHT_MAX)
        } else {
            0
        };
        let nodes_height = match self.picture {
            // The queues already list the nodes.
            Picture::Queues => 0,
            _ => area.height.saturating_sub(lane_chart_height).min(CLUSTER_HEIGHT_MAX),
        };

        let mut rows = RowAllocator { remaining: area };
        let nodes_area = rows.top(nodes_height);
        let do_nodes_fit = nodes_area.height >= cluster::min_height(run.snapshot.nodes.len());
        if do_nodes_fit || super::is_service_graph(run) {
            // An open question hides the protocol's diagram, unless that diagram is the step's
            // picture.
            let hides_answer = options.has_open_question && self.picture != Picture::Protocol;
            let options = ViewOptions { has_open_question: hides_answer, ..options.clone() };
            draw_topology(summary, &options, self.target, nodes_area, buf, hits);
        }
        if self.has_lane_chart() {
            let chart_area = rows.top(lane_chart_height);
            // A click must not move an exercise's run to another time.
            let ignored_hits = &mut Vec::new();
            lane_chart::draw(summary, run.session, options, chart_area, buf, ignored_hits);
        }

        // Fill the remaining rows with a latency chart, unless the picture above already is one.
        let wants_latency = self.picture != Picture::Latency && run.snapshot.clients > 0;
        if wants_latency && rows.remaining.height > LATENCY_HEIGHT_MIN + 2 {
            rows.skip_top_row();
            self.draw_latency(summary, options, rows.remaining, buf);
        }
    }

    /// Draws the timelines of alarms and bad requests, in line with a latency chart below them.
    fn draw_alarms(
        &self,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        rows: &mut RowAllocator,
        buf: &mut Buffer,
    ) {
        let area = rows.top(monitor_vs_clients::HEIGHT);
        let has_slo = summary.assessment.current.requests.slo.is_some();
        let indent = latency_chart::gutter(area.width, has_slo);
        let mut canvas = Canvas { buf, theme: options.theme, area };
        monitor_vs_clients::draw(summary.view, self.period, indent, &mut canvas);
    }

    fn draw_latency(
        &self,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
    ) {
        let area = Rect { height: area.height.min(LATENCY_HEIGHT_MAX), ..area };
        latency_chart::draw_period(summary, self.latency_axes(), options, area, buf);
    }

    /// Returns axes on which the latencies of every panel fit.
    fn latency_axes(&self) -> latency_chart::Axes {
        let Period { start, end } = self.period;
        let sessions = self.panels.iter().map(|panel| panel.run.session);
        let requests = sessions.flat_map(|session| {
            let newest_first = session.requests().newest(session.next_record());
            newest_first.take_while(|request| request.at >= start)
        });
        let responses = requests.filter(|request| !request.status.is_failed());
        let peak = responses.map(|response| response.latency).max().unwrap_or_default();
        latency_chart::Axes { start, end, peak }
    }

    /// Draws the load chart, on the same scale in every panel. The queues go above it if there is
    /// room.
    pub(super) fn draw_load(
        &self,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let mut rows = RowAllocator { remaining: area };
        let node_count = summary.snapshot().nodes.len() as u16;
        if area.height >= LOAD_HEIGHT_MIN + node_count {
            queue_length_bars::draw(summary, self.target, options, rows.top(node_count), buf, hits);
        }

        let charts = self.panels.iter().map(|panel| Chart::of_load(panel.run.session, self.period));
        let top = charts.map(|chart| chart.top).max().unwrap_or(0);
        let chart = Chart { top, ..Chart::of_load(summary.session(), self.period) };
        let mut canvas = Canvas { buf, theme: options.theme, area: rows.remaining };
        rate_chart::draw(&chart, rows.remaining, &mut canvas);
    }
}
