//! The figure of a lesson step: one diagram for each of its runs, side by side.
//!
//! The overview shows everything about a run. A figure shows only what the step's text is about.

mod measured_values;
mod monitor_vs_clients;
mod observers;
mod queue_length_bars;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::headline::Headline;
use super::summary::RunSummary;
use super::{
    RowAllocator, cluster, draw_topology, lane_chart, latency_chart, observer_view, rate_chart,
};
use crate::lab::assessment::{Assessment, BACKLOG_MIN, State};
use crate::lessons::course::picture::Chart;
use crate::lessons::format::diagrams_and_metrics::Picture;
use crate::lessons::tutor::diagrams_and_metrics::MetricReading;
use crate::sim::{Address, Instant};
use crate::tui::views::view_inputs::{Hit, RunView, ViewOptions};
use crate::tui::views::{cluster_title, sequence_diagram};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::event_glyphs::instant;
use crate::tui::widgets::theme::StyleRole;

/// Minimum height of the latency chart in a lesson figure, in rows.
const CHART_MIN: u16 = 5;
const DIAGRAM_MIN: u16 = 7;
const GRAPH_MIN: u16 = 8;
const LOAD_MIN: u16 = 3;
/// The height at which the cluster is a ring, and so can show its walls.
const NETWORK_MIN: u16 = 8;
/// Minimum panel width for a sequence diagram. A narrower panel shows the cluster diagram instead.
const DIAGRAM_WIDTH_MIN: u16 = 34;
/// Two heights of the cluster diagram, in rows: the height at which node boxes show every detail,
/// and the maximum.
const CLUSTER_HEIGHTS: (u16, u16) = (13, 25);
const CHART_MAX: u16 = 14;
/// The height of the lanes, if the cluster can spare it. Higher ones would repeat the latency chart.
const LANES_MAX: u16 = 7;
/// Number of columns reserved for the simulated time at the right of the figure's caption.
const CLOCK_WIDTH: u16 = 14;
/// The caption, the title and one row of measures.
const ROWS_ABOVE_NODES: u16 = 3;
/// Number of blank columns between side-by-side panels.
const GUTTER: u16 = 3;

/// One panel of a figure, which shows a single simulation run.
pub(crate) struct Panel<'a> {
    pub name: &'a str,
    pub run: RunView<'a>,
    pub readings: Vec<MetricReading>,
}

pub(crate) struct Figure<'a> {
    pub picture: Picture,
    pub panels: Vec<Panel<'a>>,
    /// The start and end of the time axis in the figure's charts.
    pub period: (Instant, Instant),
    /// The target of the next fault, if the learner may inject one.
    pub target: Option<Address>,
    /// If set, the figure shows only what these nodes, clients or monitors can observe.
    pub observers: Option<Vec<Address>>,
    /// Whether to hide the fault → error → failure chain, because it would give away the answer to
    /// the current question.
    pub hides_chain: bool,
}

impl Figure<'_> {
    fn panel_width(&self, width: u16) -> u16 {
        ((width + GUTTER) / self.panels.len().max(1) as u16).saturating_sub(GUTTER)
    }

    fn has_chain(&self) -> bool {
        self.picture == Picture::Chain && !self.hides_chain && self.observers.is_none()
    }

    fn has_headline(&self, options: &ViewOptions<'_>) -> bool {
        !options.asks
            && self.observers.is_none()
            && !matches!(self.picture, Picture::Symptoms | Picture::Protocol)
    }

    /// Returns whether the figure compares several runs that each have measurements, a fault and
    /// the headline "HEALTHY". The headlines are then hidden, because "HEALTHY" would contradict a
    /// lesson text that describes the fault.
    fn is_before_any_failure(&self) -> bool {
        let is_quiet = |panel: &Panel<'_>| {
            !panel.readings.is_empty()
                && !panel.run.session.faults().is_empty()
                && Assessment::with_scene(panel.run.session, panel.run.scene).state
                    == State::Healthy
        };
        self.panels.len() > 1 && self.panels.iter().all(is_quiet)
    }

    fn shows_several(&self, run: &RunView<'_>) -> bool {
        match self.picture {
            Picture::Queues => run.scene.nodes.iter().any(|node| node.inbox >= BACKLOG_MIN),
            Picture::Network => cluster::Partition::of(run).sides() > 2,
            _ => false,
        }
    }

    fn has_title(&self, options: &ViewOptions<'_>) -> bool {
        self.panels.len() > 1 || self.observers.is_some() || self.has_headline(options)
    }

    fn axes(&self) -> latency_chart::Axes {
        let (start, end) = self.period;
        let requests = self.panels.iter().map(|panel| panel.run.session).flat_map(|session| {
            session.requests().newest(session.next_record()).take_while(|it| it.at >= start)
        });
        let responses = requests.filter(|request| !request.status.is_failed());
        latency_chart::Axes {
            start,
            end,
            peak: responses.map(|it| it.latency).max().unwrap_or_default(),
        }
    }

    /// Returns the minimum height at which a panel's diagram is legible.
    fn min_diagram_height(&self, run: &RunView<'_>) -> u16 {
        let nodes = cluster::min_height(run.scene.nodes.len());
        match self.picture {
            _ if self.observers.is_some() => nodes + 1,
            Picture::Latency => CHART_MIN,
            Picture::Load => LOAD_MIN,
            Picture::Alarms => monitor_vs_clients::HEIGHT,
            Picture::Symptoms => monitor_vs_clients::HEIGHT + CHART_MIN,
            Picture::Messages => DIAGRAM_MIN,
            Picture::Protocol => cluster::min_diagram_height(run.scene.nodes.len()),
            _ if super::is_service_graph(run) => GRAPH_MIN,
            Picture::Network => nodes.max(NETWORK_MIN),
            _ => nodes,
        }
    }

    /// Returns the minimum height of the whole figure.
    pub fn min_height(&self, options: &ViewOptions<'_>, width: u16) -> u16 {
        let width = self.panel_width(width);
        let readings =
            self.panels.iter().map(|it| measured_values::height(&it.readings, width, false));
        let pictures = self.panels.iter().map(|panel| self.min_diagram_height(&panel.run));
        let chain = if self.has_chain() { lane_chart::HEIGHT_MIN } else { 0 };
        let fixed = 1 + u16::from(self.has_title(options)) + chain;
        fixed + readings.max().unwrap_or(0) + pictures.max().unwrap_or(0)
    }

    pub fn draw(
        &self,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let mut rows = RowAllocator { remaining: area };
        self.draw_caption(options, rows.top(1), buf);
        // Large numbers must leave room for the nodes at their usual size, which a table needs.
        let has_nodes = matches!(self.picture, Picture::Cluster | Picture::Network);
        let usual = if has_nodes { CLUSTER_HEIGHTS.0 + ROWS_ABOVE_NODES } else { 0 };
        let spare = area.height.saturating_sub(self.min_height(options, area.width).max(usual));
        let width = self.panel_width(area.width);
        let height = |panel: &Panel<'_>, big| measured_values::height(&panel.readings, width, big);
        let fits = |panel: &Panel<'_>| {
            measured_values::can_be_big(&panel.readings, width, options.theme)
                && height(panel, true) <= height(panel, false) + spare
        };
        let big = self.panels.iter().all(fits);
        let readings = self.panels.iter().map(|panel| height(panel, big)).max().unwrap_or(0);
        for (index, panel) in (0..).zip(&self.panels) {
            let at = Rect { x: area.x + index * (width + GUTTER), width, ..rows.remaining };
            let mut canvas = Canvas { buf, theme: options.theme, area };
            for y in (at.y..at.bottom()).filter(|_| index > 0) {
                canvas.glyph(at.x - 2, y, '│', StyleRole::Border);
            }
            let mut rows = RowAllocator { remaining: at };
            let summary = RunSummary::read(&panel.run).with_conflicting_values();
            if self.has_title(options) {
                self.draw_title(panel, &summary, options, &mut rows, buf);
            }
            measured_values::draw(&panel.readings, big, options.theme, rows.top(readings), buf);
            self.draw_body(panel, &summary, options, rows, buf, hits);
        }
    }

    /// Draws the figure's top row: a horizontal line labelled with the protocol and the simulated
    /// time.
    fn draw_caption(&self, options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) {
        let Some(first) = self.panels.first() else { return };
        let mut canvas = Canvas { buf, theme: options.theme, area };
        canvas.put(area.x, area.y, &"─".repeat(area.width.into()), StyleRole::Border);
        let name = cluster_title(&first.run);
        if self.panels.iter().all(|panel| cluster_title(&panel.run) == name) {
            let session = first.run.session;
            // With a table, the cards show facts instead of logs, and a square is a vote.
            let has_logs = session.facts().replicates_log
                && first.readings.is_empty()
                && session.diagram(first.run.scene, None).is_none();
            let has_boxes = matches!(self.picture, Picture::Cluster | Picture::Chain)
                && self.observers.is_none();
            let legend = (has_logs && has_boxes)
                .then(|| format!("{name}; log entries: ■ committed □ not yet · missing "));
            let wordings: Vec<String> = legend.into_iter().chain([name + " "]).collect();
            canvas.put_first_fit(
                Rect { width: area.width.saturating_sub(CLOCK_WIDTH), ..area },
                &wordings,
                StyleRole::Muted,
            );
        }
        let now = instant(first.run.scene.now);
        let is_narrowed = self.period.0 > Instant::ZERO && !first.readings.is_empty();
        let counted = format!(" counted from {} to t = {now}", instant(self.period.0));
        let clock = if is_narrowed && area.width >= 70 { counted } else { format!(" t = {now}") };
        canvas.put(
            area.right().saturating_sub(clock.width() as u16),
            area.y,
            &clock,
            StyleRole::Muted,
        );
    }

    /// Draws the run's name and headline.
    fn draw_title(
        &self,
        panel: &Panel<'_>,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        rows: &mut RowAllocator,
        buf: &mut Buffer,
    ) {
        let verdict = self.has_headline(options).then(|| Headline::read(summary));
        let verdict = verdict.filter(|_| !self.is_before_any_failure());
        let is_alone = self.panels.len() == 1 && self.observers.is_none();
        let at = rows.top(1);
        let mut canvas = Canvas { buf, theme: options.theme, area: at };
        let x =
            if is_alone { at.x } else { canvas.put(at.x, at.y, panel.name, StyleRole::Title) + 2 };
        let Some(Headline { word, ink, says }) = verdict else { return };
        let rest = |x: u16| Rect { x, width: at.right().saturating_sub(x), ..at };
        let after = x + word.width() as u16 + 2;
        canvas.put_first_fit(rest(x), &[word], ink);
        if is_alone {
            // Show both sentences of the headline together only if the panel has no measurements.
            // The second sentence may count requests over another period and seem to contradict
            // them.
            let both = panel.readings.is_empty().then(|| says.join(" "));
            // Skip the headline's first sentence if the diagram shows several long queues or a
            // three-way partition, because that sentence mentions only one queue or one cut link.
            let skipped = usize::from(self.shows_several(&panel.run));
            let wordings: Vec<String> = both
                .filter(|_| skipped == 0)
                .into_iter()
                .chain(says.into_iter().skip(skipped))
                .collect();
            canvas.put_first_fit(rest(after), &wordings, StyleRole::Text);
        }
    }

    fn draw_body(
        &self,
        panel: &Panel<'_>,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        mut rows: RowAllocator,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let (run, slo) = (&panel.run, summary.assessment.current.requests.slo);
        if let Some(observers) = &self.observers {
            let mut canvas = Canvas { buf, theme: options.theme, area: rows.remaining };
            if observers::draw(&observer_view::Seen::new(run, observers), &mut canvas).is_none() {
                observer_view::draw(run, observers, options, rows.remaining, buf, hits);
            }
            return;
        }
        let nodes = cluster::min_height(run.scene.nodes.len());
        let has_chain = self.has_chain();
        let spare = rows.remaining.height.saturating_sub(CLUSTER_HEIGHTS.0);
        let lanes = if has_chain { spare.clamp(lane_chart::HEIGHT_MIN, LANES_MAX) } else { 0 };
        let mut height = rows.remaining.height.saturating_sub(lanes);
        let plot = |summary: &RunSummary<'_>, area: Rect, buf: &mut Buffer| {
            let area = Rect { height: area.height.min(CHART_MAX), ..area };
            latency_chart::draw_period(summary, self.axes(), options, area, buf);
        };
        let gutter = latency_chart::gutter(rows.remaining.width, slo.is_some());
        let alarms = |rows: &mut RowAllocator, buf: &mut Buffer| {
            let area = rows.top(monitor_vs_clients::HEIGHT);
            monitor_vs_clients::draw(run, self.period, gutter, options, area, buf);
        };
        match self.picture {
            Picture::Messages if rows.remaining.width < DIAGRAM_WIDTH_MIN => {}
            Picture::Messages => {
                return sequence_diagram::draw_without_values(
                    run,
                    options,
                    rows.remaining,
                    buf,
                    hits,
                );
            }
            Picture::Symptoms => {
                let blind = RunView { faults: &[], ..*run };
                alarms(&mut rows, buf);
                return plot(&RunSummary::read(&blind), rows.remaining, buf);
            }
            Picture::Alarms => {
                alarms(&mut rows, buf);
                rows.top(1);
                height = rows.remaining.height;
            }
            Picture::Load => return self.draw_load(summary, options, rows, buf, hits),
            Picture::Queues => {
                queue_length_bars::draw(summary, self.target, options, rows.top(nodes), buf, hits);
                rows.top(1);
                height = 0;
            }
            Picture::Latency => {
                let chart =
                    if height >= CHART_MIN + nodes + 2 { height - nodes - 1 } else { height };
                plot(summary, rows.top(chart.min(CHART_MAX)), buf);
                rows.top(1);
                height = rows.remaining.height;
            }
            _ => {}
        }
        let at = rows.top(height.min(CLUSTER_HEIGHTS.1));
        if at.height >= nodes || super::is_service_graph(run) {
            self.draw_nodes(summary, options, at, buf, hits);
        }
        if has_chain {
            // A click must not move a lesson's run to another time.
            lane_chart::draw(summary, run.session, options, rows.top(lanes), buf, &mut Vec::new());
        }
        let is_plotted = self.picture == Picture::Latency || run.scene.clients == 0;
        if rows.remaining.height > CHART_MIN + 2 && !is_plotted {
            rows.top(1);
            plot(summary, rows.remaining, buf);
        }
    }

    /// Draws the load chart, and the queues below it if there is room.
    pub(super) fn draw_load(
        &self,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        mut rows: RowAllocator,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let nodes = summary.moment.scene.nodes.len() as u16;
        if rows.remaining.height >= LOAD_MIN + nodes {
            queue_length_bars::draw(summary, self.target, options, rows.top(nodes), buf, hits);
        }
        let load = |run: &RunView<'_>| Chart::of_load(run.session, self.period);
        let top = self.panels.iter().map(|panel| load(&panel.run).top).max().unwrap_or(0);
        let mut canvas = Canvas { buf, theme: options.theme, area: rows.remaining };
        rate_chart::draw(&Chart { top, ..load(summary.moment) }, rows.remaining, &mut canvas);
    }

    fn draw_nodes(
        &self,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let asks = options.asks && self.picture != Picture::Protocol;
        let options = &ViewOptions { asks, ..options.clone() };
        draw_topology(summary, options, self.target, area, buf, hits);
    }
}
