//! Draws one service: its error rate, instances, health check status and utilisation.
//!
//! `Node::size` tells the layout how much room a `Shape` needs, and `Node::draw` fills it. A box
//! has these parts, and loses lines from the bottom if it is too low:
//!
//! ```text
//! ┌api─────────■■□┐   name, and a square for each instance
//! │0% errors      │   status
//! │1 unhealthy    │   unavailable instances, or else the health check
//! │busy 3/24      │   workers
//! │120 req/s      │   request rate, or the queue if it is not empty
//! └───────────────┘   a fault is named in the bottom border
//! ```

use faultlab_support::english;
use ratatui::layout::{Margin, Rect, Size};
use unicode_width::UnicodeWidthStr;

use super::service_and_edge_health::{Instance, InstanceStatus, Service, Usage};
use crate::tui::widgets::canvas::{BorderStyle, Canvas};
use crate::tui::widgets::styled_row::first_fit;
use crate::tui::widgets::theme::StyleRole;

/// Maximum number of instances that are drawn as individual squares.
const SQUARES_MAX: usize = 6;
/// Width, in columns, that fits the shortest form of any service's status text.
const STATUS_WIDTH: u16 = 6;
const BOX_MIN_WIDTH: u16 = 12;
/// The height of a box with its borders and its usual four lines.
const BOX_USUAL_HEIGHT: u16 = 6;

/// How a service is drawn, from a full box down to only its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    /// A box of this height, with the name in its top border.
    Box(u16),
    /// Two rows without a border: the service's name above its status.
    TwoLines,
    /// One row without a border: the service's name followed by its status.
    OneLine,
    /// Only the service's name, followed by `✗` if the service is impaired.
    Name,
}

impl Shape {
    /// Returns the minimum number of blank rows between two services of this shape.
    pub(crate) const fn spacing(self) -> u16 {
        match self {
            Shape::TwoLines => 1,
            Shape::Box(_) | Shape::OneLine | Shape::Name => 0,
        }
    }
}

/// One line of text about a service or an edge.
pub(super) struct Line {
    pub style: StyleRole,
    /// Alternative texts, from longest to shortest.
    pub wordings: Vec<String>,
}

impl Line {
    pub(crate) const fn new(style: StyleRole, wordings: Vec<String>) -> Line {
        Line { style, wordings }
    }
}

impl InstanceStatus {
    const fn square(self) -> (StyleRole, &'static str) {
        match self {
            InstanceStatus::Ready => (StyleRole::Healthy, "■"),
            InstanceStatus::Unhealthy => (StyleRole::Error, "□"),
            InstanceStatus::Crashed | InstanceStatus::Paused => (StyleRole::Active, "↓"),
            InstanceStatus::Starting => (StyleRole::Candidate, "↑"),
            InstanceStatus::Standby => (StyleRole::Muted, "·"),
        }
    }

    const fn label(self) -> &'static str {
        match self {
            InstanceStatus::Ready => "ready",
            InstanceStatus::Unhealthy => "unhealthy",
            InstanceStatus::Crashed => "down",
            InstanceStatus::Paused => "paused",
            InstanceStatus::Starting => "starting",
            InstanceStatus::Standby => "on standby",
        }
    }
}

/// The statuses of instances that should be serving and are not, most serious first.
const NOT_READY: [InstanceStatus; 4] = [
    InstanceStatus::Crashed,
    InstanceStatus::Paused,
    InstanceStatus::Starting,
    InstanceStatus::Unhealthy,
];

/// A service as it is drawn in the service graph.
#[derive(Clone, Debug)]
pub(super) struct Node<'a> {
    pub service: &'a Service,
    pub shape: Shape,
    pub is_selected: bool,
    /// Number of this service's edges that are not drawn, shown as `+N` after its name.
    pub hidden_edges: usize,
}

impl Node<'_> {
    fn title(&self) -> String {
        let mark = if self.is_selected { "▸" } else { "" };
        let hidden =
            if self.hidden_edges > 0 { format!(" +{}", self.hidden_edges) } else { String::new() };
        format!("{mark}{}{hidden}", self.service.name)
    }

    /// Returns the blank columns before the title, which leave room for the selection mark.
    const fn indent(&self) -> u16 {
        if self.is_selected { 0 } else { 1 }
    }

    /// Returns the minimum size needed to draw the service. The size does not depend on its status
    /// or the selection, so that the layout stays stable.
    pub(crate) fn size(&self) -> Size {
        let name = self.indent() + self.title().width() as u16;
        // A box adds its two corners to the name. `TwoLines` indents the status by one column.
        // `OneLine` adds two blanks before the status and one after it. `Name` adds room for ` ✗`.
        match self.shape {
            Shape::Box(height) => Size::new((name + 2).max(BOX_MIN_WIDTH), height),
            Shape::TwoLines => Size::new(name.max(1 + STATUS_WIDTH), 2),
            Shape::OneLine => Size::new(name + 3 + STATUS_WIDTH, 1),
            Shape::Name => Size::new(name + 2, 1),
        }
    }

    /// Draws the service, and returns the column after the text in its top row.
    pub(crate) fn draw(&self, area: Rect, canvas: &mut Canvas<'_>) -> u16 {
        let service = self.service;
        let title_style = if self.is_selected { StyleRole::Accent } else { StyleRole::Title };
        if let Shape::Box(_) = self.shape {
            draw_box(service, area, canvas);
            let title_end = canvas.put(area.x + 1, area.y, &self.title(), title_style);
            let after_title = Rect { x: title_end, width: area.right() - 1 - title_end, ..area };
            draw_instances(service, after_title, canvas);
            return area.right();
        }

        let title_end = canvas.put(area.x + self.indent(), area.y, &self.title(), title_style);
        let Line { style, wordings } = status(service);
        match self.shape {
            Shape::TwoLines => {
                let text = first_fit(&wordings, usize::from(area.width - 1));
                canvas.put(area.x + 1, area.y + 1, &text, style);
                title_end
            }
            Shape::OneLine => {
                let text = first_fit(&wordings, STATUS_WIDTH.into());
                canvas.put(area.right() - STATUS_WIDTH - 1, area.y, &text, style)
            }
            Shape::Name if service.is_impaired() => canvas.put(title_end + 1, area.y, "✗", style),
            Shape::Name | Shape::Box(_) => title_end,
        }
    }
}

/// Draws the border, the lines inside it, and the service's fault in the bottom border.
fn draw_box(service: &Service, area: Rect, canvas: &mut Canvas<'_>) {
    // The border is dashed for a service that is down, thick for a root cause, and round for a
    // traffic source.
    let (border, style) = if service.is_down() {
        (BorderStyle::Dashed, StyleRole::Active)
    } else if service.is_root_cause {
        (
            BorderStyle::Thick,
            if service.is_failing() { StyleRole::Failure } else { StyleRole::Error },
        )
    } else if service.is_traffic_source {
        (BorderStyle::Round, StyleRole::Border)
    } else {
        (BorderStyle::Plain, StyleRole::Border)
    };
    canvas.draw_box(area, border, style);

    let inside = area.inner(Margin::new(1, 1));
    for (row, line) in inside.rows().zip(lines(service)) {
        canvas.put_first_fit(row, &line.wordings, line.style);
    }

    if let Some(fault) = service.fault {
        let label = first_fit([&format!(" {fault} "), fault, " fault "], inside.width.into());
        let x = inside.right() - label.width() as u16;
        canvas.put(x, inside.bottom(), &label, StyleRole::Active);
    }
}

/// Draws a square for each of several instances, or a count if there are too many, at the top right
/// of `area`.
fn draw_instances(service: &Service, area: Rect, canvas: &mut Canvas<'_>) {
    let total = service.instances.len();
    if total <= 1 {
        return;
    }
    if total <= SQUARES_MAX && total < area.width.into() {
        for (x, instance) in (area.right() - total as u16..).zip(&service.instances) {
            let (style, square) = instance.status.square();
            canvas.put(x, area.y, square, style);
        }
        return;
    }

    let ready = service.count(InstanceStatus::Ready);
    let desired = service.desired_instances();
    let text = format!("{ready}/{desired}");
    if text.len() < area.width.into() {
        let style = if ready == desired { StyleRole::Healthy } else { StyleRole::Error };
        canvas.put(area.right() - text.len() as u16, area.y, &text, style);
    }
}

/// Returns the height of a box with every line that the service can have.
pub(super) fn full_height(service: &Service) -> u16 {
    let instance_lines = if lists_instances(service) { service.instances.len() } else { 0 };
    BOX_USUAL_HEIGHT + instance_lines as u16
}

/// Returns whether a service's box has a line for each instance.
fn lists_instances(service: &Service) -> bool {
    (2..=SQUARES_MAX).contains(&service.instances.len())
}

/// Lists the statuses in `NOT_READY` that any of a service's instances has, most serious first.
fn not_ready_statuses(service: &Service) -> impl Iterator<Item = InstanceStatus> {
    NOT_READY.into_iter().filter(|status| service.count(*status) > 0)
}

/// Returns the main status line of a service: the most urgent fact about it. The shortest wording
/// fits in `STATUS_WIDTH` columns.
fn status(service: &Service) -> Line {
    if service.is_down()
        && let Some(reason) = not_ready_statuses(service).next()
    {
        return down_line(reason);
    }

    let error_rate = service.counts.failed_percent().map(percent);
    if service.is_failing()
        && let Some(rate) = &error_rate
    {
        return failing_line(service, rate);
    }

    let is_mostly_stalled = service.stalled > service.counts.succeeded as usize;
    if is_mostly_stalled {
        let wordings = vec![format!("{} waiting", service.stalled), "slow".to_owned()];
        return Line::new(StyleRole::Text, wordings);
    }
    if let Some(backlog) = service.backlog {
        return Line::new(StyleRole::Text, vec![format!("backlog {backlog}"), backlog.to_string()]);
    }
    match error_rate {
        Some(rate) => low_error_rate_line(service, rate),
        None => traffic_line(service),
    }
}

/// Says why no instance can handle a request: `✗ paused`.
fn down_line(reason: InstanceStatus) -> Line {
    let label = reason.label();
    Line::new(StyleRole::Failure, vec![format!("✗ {label}"), label.to_owned(), "✗ down".to_owned()])
}

/// Shows the error rate of a failing service: `✗40% errors`.
fn failing_line(service: &Service, rate: &str) -> Line {
    // Highlight failures only where they start and where users see them, and not in every service
    // between.
    let is_prominent = service.is_root_cause || service.is_traffic_source;
    let style = if is_prominent { StyleRole::Failure } else { StyleRole::Text };
    Line::new(style, vec![format!("✗{rate} errors"), format!("✗{rate} err"), format!("✗{rate}")])
}

/// Shows an error rate that is too low to count as failing, and any instances that are not ready:
/// `0% errors, 1 down`.
fn low_error_rate_line(service: &Service, rate: String) -> Line {
    let mut wordings = Vec::new();
    if let Some(worst) = not_ready_statuses(service).next() {
        let unavailable = format!("{} {}", service.count(worst), worst.label());
        wordings.push(format!("{rate} errors, {unavailable}"));
        wordings.push(format!("{rate} err, {unavailable}"));
    }
    wordings.extend([format!("{rate} errors"), format!("{rate} err"), rate]);
    Line::new(StyleRole::Text, wordings)
}

/// Says whether a service has any traffic. It is used if there is no error rate to show.
fn traffic_line(service: &Service) -> Line {
    let wordings = if service.rate > 0.0 { ["working", "busy"] } else { ["no requests", "idle"] };
    Line::new(StyleRole::Muted, wordings.map(str::to_owned).into())
}

/// Returns the text lines inside a service's box, most important first.
fn lines(service: &Service) -> Vec<Line> {
    let mut lines = vec![status(service)];
    if service.is_traffic_source {
        lines.push(rate_line(service.rate));
        return lines;
    }

    let is_fully_ready = not_ready_statuses(service).next().is_none();
    if is_fully_ready && service.restarts == 0 {
        lines.push(health_check_line(service));
    }
    for status in not_ready_statuses(service) {
        // If the whole service is down for one reason, the first line already says so.
        let is_in_first_line =
            service.is_down() && service.count(status) >= service.desired_instances();
        if !is_in_first_line {
            lines.push(count_line(service, status));
        }
    }
    if service.restarts > 0 {
        lines.push(Line::new(StyleRole::Error, vec![english::count(service.restarts, "restart")]));
    }

    let usage_style = if service.is_saturated() { StyleRole::Error } else { StyleRole::Muted };
    if !service.is_down() {
        lines.push(usage_line("busy", service.workers(), usage_style));
    }
    let queue = service.queue();
    if queue.used > 0 {
        lines.push(usage_line("queue", queue, usage_style));
    } else {
        lines.push(rate_line(service.rate));
    }

    if lists_instances(service) {
        let numbered = service.instances.iter().zip(1..);
        lines.extend(numbered.map(|(instance, number)| instance_line(instance, number)));
    } else if service.count(InstanceStatus::Standby) > 0 {
        lines.push(count_line(service, InstanceStatus::Standby));
    }
    lines
}

fn health_check_line(service: &Service) -> Line {
    let wordings = if service.has_health_check {
        ["check passes", "check ok"]
    } else {
        ["no health check", "no check"]
    };
    Line::new(StyleRole::Muted, wordings.map(str::to_owned).into())
}

/// Counts the instances that have a status: `2 down`.
fn count_line(service: &Service, status: InstanceStatus) -> Line {
    let count = service.count(status);
    let (style, square) = status.square();
    Line::new(style, vec![format!("{count} {}", status.label()), format!("{count} {square}")])
}

fn usage_line(label: &str, Usage { used, capacity }: Usage, style: StyleRole) -> Line {
    Line::new(style, vec![format!("{label} {used}/{capacity}"), format!("{label} {used}")])
}

/// Describes one of several instances: `■2 busy 24, 14 queued`.
fn instance_line(instance: &Instance, number: usize) -> Line {
    let (style, square) = instance.status.square();
    let name = format!("{square}{number}");
    if instance.status != InstanceStatus::Ready {
        return Line::new(style, vec![format!("{name} {}", instance.status.label()), name]);
    }

    let (busy_workers, _) = instance.utilisation.workers;
    let (in_queue, _) = instance.utilisation.queue;
    let in_pools: u64 = instance.utilisation.pools.iter().map(|pool| pool.waiting).sum();
    let queued = in_queue + in_pools;

    let busy = format!("{name} busy {busy_workers}");
    let wordings = if queued > 0 {
        vec![format!("{busy}, {queued} queued"), busy, name]
    } else {
        vec![busy, name]
    };
    Line::new(StyleRole::Muted, wordings)
}

/// Formats a percentage without decimals. Values strictly between 0 and 100 never round to `0%` or
/// `100%`.
pub(super) fn percent(value: f64) -> String {
    let value = if value > 0.0 && value < 100.0 { value.clamp(1.0, 99.0) } else { value };
    format!("{value:.0}%")
}

/// Shows a request rate, with one decimal place for nonzero values below 10.
pub(super) fn rate_line(per_second: f64) -> Line {
    // From 9.95 on, one decimal place would round to `10.0`.
    let rate = if per_second >= 9.95 || per_second == 0.0 {
        format!("{per_second:.0}")
    } else {
        format!("{per_second:.1}")
    };
    Line::new(StyleRole::Muted, vec![format!("{rate} req/s"), format!("{rate}/s")])
}
