//! Draws one service: its error rate, instances, health check status and utilisation.

use ratatui::layout::{Margin, Rect, Size};
use unicode_width::UnicodeWidthStr;

use super::service_and_edge_health::{Instance, InstanceStatus, Service};
use crate::english;
use crate::tui::widgets::canvas::{BorderStyle, Canvas};
use crate::tui::widgets::styled_row::first_fit;
use crate::tui::widgets::theme::StyleRole;

/// Maximum number of instances that are drawn as individual squares.
const SQUARES_MAX: usize = 6;
/// Width, in columns, that fits the shortest form of any service's status text.
const STATUS_WIDTH: u16 = 6;
const BOX_WIDTH: u16 = 12;

/// How a service is drawn, from a full box down to only its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    /// A box of this height, with the name in its top border.
    Box(u16),
    /// Two rows without a border: the service's name above its status.
    TwoLines,
    /// One row without a border: the service's name followed by its status.
    Line,
    /// Only the service's name, followed by `✗` if the service is impaired.
    Name,
}

/// One line of a service's box: its style, and alternative texts from longest to shortest.
type Line = (StyleRole, Vec<String>);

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

    /// Returns the minimum size needed to draw the service. The size does not depend on its status
    /// or the selection, so that the layout stays stable.
    pub fn size(&self) -> Size {
        let name = self.title().width() as u16 + u16::from(!self.is_selected);
        match self.shape {
            Shape::Box(height) => Size::new((name + 2).max(BOX_WIDTH), height),
            Shape::TwoLines => Size::new(name.max(1 + STATUS_WIDTH), 2),
            Shape::Line => Size::new(name + 3 + STATUS_WIDTH, 1),
            Shape::Name => Size::new(name + 2, 1),
        }
    }

    /// Draws the service, and returns the column after the text in its top row.
    pub fn draw(&self, at: Rect, canvas: &mut Canvas<'_>) -> u16 {
        let service = self.service;
        let style = if self.is_selected { StyleRole::Accent } else { StyleRole::Title };
        if let Shape::Box(_) = self.shape {
            draw_box(service, at, canvas);
            let x = canvas.put(at.x + 1, at.y, &self.title(), style);
            draw_squares(service, Rect { x, width: at.right() - 1 - x, ..at }, canvas);
            return at.right();
        }
        let x = canvas.put(at.x + u16::from(!self.is_selected), at.y, &self.title(), style) + 1;
        let (style, wordings) = status(service);
        let text = |width: u16| first_fit(&wordings, width.into());
        match self.shape {
            Shape::TwoLines => _ = canvas.put(at.x + 1, at.y + 1, &text(at.width - 1), style),
            Shape::Line => {
                return canvas.put(at.right() - STATUS_WIDTH - 1, at.y, &text(STATUS_WIDTH), style);
            }
            _ if service.is_impaired() => return canvas.put(x, at.y, "✗", style),
            _ => {}
        }
        x - 1
    }
}

fn draw_box(service: &Service, at: Rect, canvas: &mut Canvas<'_>) {
    let (border, style) = match () {
        () if service.is_down() => (BorderStyle::Dashed, StyleRole::Active),
        () if service.is_root_cause && service.is_failing() => {
            (BorderStyle::Thick, StyleRole::Failure)
        }
        () if service.is_root_cause => (BorderStyle::Thick, StyleRole::Error),
        () if service.is_traffic_source => (BorderStyle::Round, StyleRole::Border),
        () => (BorderStyle::Plain, StyleRole::Border),
    };
    canvas.draw_box(at, border, style);
    let inside = at.inner(Margin::new(1, 1));
    for (row, (style, wordings)) in inside.rows().zip(lines(service)) {
        canvas.put_first_fit(row, &wordings, style);
    }
    if let Some(fault) = service.fault {
        let label = first_fit([&format!(" {fault} "), fault, " fault "], inside.width.into());
        canvas.put(
            inside.right() - label.width() as u16,
            inside.bottom(),
            &label,
            StyleRole::Active,
        );
    }
}

/// Draws a square for each instance, or a count if there are too many, at the right of `at`.
fn draw_squares(service: &Service, at: Rect, canvas: &mut Canvas<'_>) {
    let (ready, all) = (service.count(InstanceStatus::Ready), service.instances.len());
    let count = format!("{ready}/{}", service.desired_instances());
    if all > 1 && all <= SQUARES_MAX && all < at.width.into() {
        for (x, instance) in (at.right() - all as u16..).zip(&service.instances) {
            let (style, square) = instance.status.square();
            canvas.put(x, at.y, square, style);
        }
    } else if all > 1 && count.len() < at.width.into() {
        let style = if ready == service.desired_instances() {
            StyleRole::Healthy
        } else {
            StyleRole::Error
        };
        canvas.put(at.right() - count.len() as u16, at.y, &count, style);
    }
}

/// Returns the height of a box with every line that the service can have.
pub(super) fn full_height(service: &Service) -> u16 {
    let instances = Some(service.instances.len()).filter(|count| (2..=SQUARES_MAX).contains(count));
    6 + instances.unwrap_or(0) as u16
}

/// Returns the main status line of a service, such as its error rate. The shortest alternative text
/// fits in `STATUS_WIDTH` columns.
fn status(service: &Service) -> Line {
    let lost = NOT_READY.into_iter().find(|status| service.count(*status) > 0);
    let failed = service.counts.failed_percent().map(percent);
    let is_blamed = service.is_root_cause || service.is_traffic_source;
    match (lost.filter(|_| service.is_down()), failed, service.backlog) {
        (Some(lost), ..) => {
            let word = lost.label();
            (StyleRole::Failure, vec![format!("✗ {word}"), word.to_owned(), "✗ down".to_owned()])
        }
        (_, Some(bad), _) if service.is_failing() => (
            if is_blamed { StyleRole::Failure } else { StyleRole::Text },
            vec![format!("✗{bad} errors"), format!("✗{bad} err"), format!("✗{bad}")],
        ),
        _ if service.stalled > service.counts.succeeded as usize => {
            (StyleRole::Text, vec![format!("{} waiting", service.stalled), "slow".to_owned()])
        }
        (.., Some(backlog)) => {
            (StyleRole::Text, vec![format!("backlog {backlog}"), backlog.to_string()])
        }
        (_, Some(bad), _) => {
            // If some instances are unavailable, say how many after the error rate. Do so even if
            // the error rate is 0%.
            let with_lost = lost.into_iter().flat_map(|lost| {
                let lost = format!("{} {}", service.count(lost), lost.label());
                [format!("{bad} errors, {lost}"), format!("{bad} err, {lost}")]
            });
            let plain = [format!("{bad} errors"), format!("{bad} err"), bad.clone()];
            (StyleRole::Text, with_lost.chain(plain).collect())
        }
        _ if service.rate > 0.0 => (StyleRole::Muted, vec!["working".into(), "busy".into()]),
        _ => (StyleRole::Muted, vec!["no requests".to_owned(), "idle".to_owned()]),
    }
}

/// Returns the text lines inside a service's box, most important first.
fn lines(service: &Service) -> Vec<Line> {
    let rate = rate(service.rate);
    let rate = (StyleRole::Muted, vec![format!("{rate} req/s"), format!("{rate}/s")]);
    let mut lines = vec![status(service)];
    if service.is_traffic_source {
        lines.push(rate);
        return lines;
    }
    let mut lost = NOT_READY.into_iter().filter(|status| service.count(*status) > 0).peekable();
    if lost.peek().is_none() && service.restarts == 0 {
        let wordings = if service.has_health_check {
            ["check passes", "check ok"]
        } else {
            ["no health check", "no check"]
        };
        lines.push((StyleRole::Muted, wordings.map(str::to_owned).into()));
    }
    let count = |status: InstanceStatus| {
        let (count, (style, square)) = (service.count(status), status.square());
        (style, vec![format!("{count} {}", status.label()), format!("{count} {square}")])
    };
    lines.extend(
        lost.filter(|it| !service.is_down() || service.count(*it) < service.desired_instances())
            .map(count),
    );
    if service.restarts > 0 {
        lines.push((StyleRole::Error, vec![english::count(service.restarts, "restart")]));
    }
    let style = if service.is_saturated() { StyleRole::Error } else { StyleRole::Muted };
    let usage = |word: &str, (used, of): (u64, u64)| {
        (style, vec![format!("{word} {used}/{of}"), format!("{word} {used}")])
    };
    let queue = service.total_usage(|utilisation| utilisation.queue);
    lines.extend((!service.is_down()).then(|| usage("busy", service.workers())));
    lines.push(if queue.0 > 0 { usage("queue", queue) } else { rate });
    if (2..=SQUARES_MAX).contains(&service.instances.len()) {
        lines.extend(service.instances.iter().zip(1..).map(instance_line));
    } else if service.count(InstanceStatus::Standby) > 0 {
        lines.push(count(InstanceStatus::Standby));
    }
    lines
}

/// Describes one of several instances: `■2 busy 24, 14 queued`.
fn instance_line((instance, number): (&Instance, usize)) -> Line {
    let name = format!("{}{number}", instance.status.square().1);
    if instance.status != InstanceStatus::Ready {
        return (
            instance.status.square().0,
            vec![format!("{name} {}", instance.status.label()), name],
        );
    }
    let used = &instance.utilisation;
    let waiting = used.queue.0 + used.pools.iter().map(|pool| pool.waiting).sum::<u64>();
    let busy = format!("{name} busy {}", used.workers.0);
    let queued = (waiting > 0).then(|| format!("{busy}, {waiting} queued"));
    (StyleRole::Muted, queued.into_iter().chain([busy, name]).collect())
}

/// Formats a percentage without decimals. Values strictly between 0 and 100 never round to `0%` or
/// `100%`.
pub(super) fn percent(value: f64) -> String {
    let value = if value > 0.0 && value < 100.0 { value.clamp(1.0, 99.0) } else { value };
    format!("{value:.0}%")
}

/// Formats a rate per second, with one decimal place for nonzero values below 10.
pub(super) fn rate(number: f64) -> String {
    if number >= 9.95 || number == 0.0 { format!("{number:.0}") } else { format!("{number:.1}") }
}
