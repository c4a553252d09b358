//! Labels for the edges of the service graph: the call rate, and why calls fail or wait.
//!
//! An edge is *degraded* if its calls fail, wait for a connection from the caller's pool, or stall
//! at a faulty callee. Each label is a `Line` of alternative *wordings*, of which the longest that
//! fits is drawn.

use faultlab_lab::text::service_events::failure_reason;
use itertools::Itertools;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::layout::Route;
use super::service_and_edge_health::{Edge, GraphState, Usage};
use super::service_box::{Line, percent, rate_line};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The most edges in the row of failing edges, and the most problems that it gives for each.
const LISTED_EDGES_MAX: usize = 4;
const LISTED_PROBLEMS_MAX: usize = 3;
/// The rows for the rate, the edge's line and one problem.
const STACKED_LABELS_MIN_HEIGHT: u16 = 3;

/// Writes an edge's call rate above its line and, if its calls fail or stall, the reasons beneath
/// it. If there is room for only one label, it goes on the line. Omits what does not fit.
pub(super) fn draw_edge_label(
    edge: &Edge,
    state: &GraphState,
    route: &Route,
    canvas: &mut Canvas<'_>,
) {
    let rate = rate_line(edge.calls.per_second(edge.calls.counts.sent));
    let problems = if edge.is_degraded(&state.services) { problems(edge) } else { Vec::new() };
    let area = route.label;
    let line_y = area.y + area.height.saturating_sub(1) / 2;

    if area.height < STACKED_LABELS_MIN_HEIGHT {
        // Stop short of the arrowhead, so that the edge's line stays visible on both sides.
        let row = Rect { y: line_y, width: area.width.saturating_sub(1), ..area };
        put_right_aligned(problems.first().unwrap_or(&rate), row, canvas);
        return;
    }
    put_right_aligned(&rate, Rect { y: line_y - 1, ..area }, canvas);
    for (y, problem) in (line_y + 1..area.bottom()).zip(&problems) {
        put_right_aligned(problem, Rect { y, ..area }, canvas);
    }
}

/// Writes the longest wording that leaves the first column of `row` free.
fn put_right_aligned(label: &Line, row: Rect, canvas: &mut Canvas<'_>) {
    if let Some(text) = label.wordings.iter().find(|text| text.width() < row.width.into()) {
        canvas.put(row.right() - text.width() as u16, row.y, text, label.style);
    }
}

/// Lists the reasons why calls on a degraded edge fail or wait.
fn problems(edge: &Edge) -> Vec<Line> {
    let counts = &edge.calls.counts;
    let finished = f64::from(counts.succeeded + counts.failures());
    let mut problems = Vec::new();
    for (failure, count) in counts.reasons() {
        let share = percent(f64::from(count) * 100.0 / finished);
        let reason = failure_reason(failure);
        let wordings =
            vec![format!("✗{share} {reason}"), format!("✗{reason}"), format!("✗{share}")];
        problems.push(Line::new(StyleRole::Failure, wordings));
    }

    if edge.waiting > 0 {
        // A full pool comes directly after the first reason for failures.
        problems.insert(problems.len().min(1), full_pool(edge));
    } else if problems.is_empty() {
        // No call has failed and the pool is not full, so the edge is degraded by stalled calls.
        problems
            .push(Line::new(StyleRole::Failure, vec![format!("{} waiting", edge.calls.stalled)]));
    }
    problems
}

fn full_pool(edge: &Edge) -> Line {
    let Usage { used, capacity } = edge.pool;
    let waiting = edge.waiting;
    let wordings = vec![
        format!("pool {used}/{capacity}, {waiting} waiting"),
        format!("pool full, {waiting} waiting"),
        format!("pool {used}/{capacity}"),
        "pool full".to_owned(),
    ];
    Line::new(StyleRole::Failure, wordings)
}

/// Draws a row that lists the edges with failing or stalled calls, nearest to the root cause first.
/// This shows their reasons even if an edge is hidden or has no room for a label.
pub(super) fn draw_failing_edges(state: &GraphState, area: Rect, canvas: &mut Canvas<'_>) {
    let GraphState { services, edges } = state;
    let mut degraded: Vec<&Edge> = edges.iter().filter(|edge| edge.is_degraded(services)).collect();
    // Edges into a root cause come first, and then those at the end of a chain of degraded edges.
    let has_degraded_successor = |edge: &Edge| {
        edges.iter().any(|next| next.caller == edge.callee && next.is_degraded(services))
    };
    degraded
        .sort_by_key(|edge| (!services[edge.callee].is_root_cause, has_degraded_successor(edge)));

    // List fewer and fewer edges, and in the end one edge with one problem.
    let mut wordings = Vec::new();
    for count in (1..=degraded.len().min(LISTED_EDGES_MAX)).rev() {
        let unlisted = degraded.len() - count;
        let suffix = if unlisted > 0 { format!("   and {unlisted} more") } else { String::new() };
        let mut entries =
            degraded[..count].iter().map(|edge| describe(edge, state, LISTED_PROBLEMS_MAX));
        wordings.push(entries.join("   ") + &suffix);
        if count == 1 {
            let shortest = describe(degraded[0], state, 1);
            wordings.extend([format!("{shortest}{suffix}"), shortest]);
        }
    }
    canvas.put_first_fit(area, &wordings, StyleRole::Failure);
}

/// Names an edge and its first problems: `✗ api → db: 40% timeout`.
fn describe(edge: &Edge, state: &GraphState, max_problems: usize) -> String {
    let caller = &state.services[edge.caller].name;
    let callee = &state.services[edge.callee].name;
    let reasons = problems(edge)
        .iter()
        .take(max_problems)
        .map(|problem| problem.wordings[0].replace('✗', ""))
        .join(", ");
    format!("✗ {caller} → {callee}: {reasons}")
}
