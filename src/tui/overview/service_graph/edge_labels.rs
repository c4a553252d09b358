//! Labels for the edges of the service graph: the call rate, and why calls fail or wait.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::layout::Route;
use super::service_and_edge_health::{Edge, GraphState};
use super::service_box::{percent, rate};
use crate::lab::text::service_events::failure_reason;
use crate::sim::collections::Sort;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Labels an edge with its call rate and, if its calls fail or stall, the reasons. Omits what does
/// not fit.
pub(super) fn draw_edge_label(
    edge: &Edge,
    is_troubled: bool,
    route: &Route,
    canvas: &mut Canvas<'_>,
) {
    let calls = rate(edge.calls.per_second(edge.calls.counts.sent));
    let calls = (StyleRole::Muted, vec![format!("{calls} req/s"), format!("{calls}/s")]);
    let mut troubles = if is_troubled { problem_labels(edge) } else { Vec::new() }.into_iter();
    let at = route.label;
    let line = at.y + at.height.saturating_sub(1) / 2;
    let mut put = |y: u16, (style, wordings): (StyleRole, Vec<String>)| {
        // Keep the label short enough that the edge's line stays visible beside it.
        let room = usize::from(at.width.saturating_sub(if y == line { 2 } else { 1 }));
        if let Some(text) = wordings.iter().find(|form| form.width() <= room) {
            canvas.put(at.right() - u16::from(y == line) - text.width() as u16, y, text, style);
        }
    };
    if at.height < 3 {
        return put(line, troubles.next().map_or(calls, |wordings| (StyleRole::Failure, wordings)));
    }
    put(line - 1, calls);
    for (y, wordings) in (line + 1..at.bottom()).zip(troubles) {
        put(y, (StyleRole::Failure, wordings));
    }
}

/// Lists the reasons why calls on an edge fail or wait. Each reason has alternative texts, longest
/// first.
fn problem_labels(edge: &Edge) -> Vec<Vec<String>> {
    let counts = &edge.calls.counts;
    let finished = f64::from(counts.succeeded + counts.failures());
    let reasons = counts.reasons().into_iter().map(|(why, count)| {
        let (share, why) = (percent(f64::from(count) * 100.0 / finished), failure_reason(why));
        vec![format!("✗{share} {why}"), format!("✗{why}"), format!("✗{share}")]
    });
    let mut troubles: Vec<Vec<String>> = reasons.collect();
    let ((used, size), waiting) = (edge.pool, edge.waiting);
    if waiting > 0 {
        let full = format!("pool full, {waiting} waiting");
        let pool = vec![
            format!("pool {used}/{size}, {waiting} waiting"),
            full,
            format!("pool {used}/{size}"),
            "pool full".to_owned(),
        ];
        troubles.insert(troubles.len().min(1), pool);
    } else if troubles.is_empty() {
        troubles.push(vec![format!("{} waiting", edge.calls.stalled)]);
    }
    troubles
}

/// Draws a row that lists the edges with failing or stalled calls, nearest to the root cause first.
/// This shows their reasons even if an edge is hidden or has no room for a label.
pub(super) fn draw_failing_edges(graph_state: &GraphState, area: Rect, canvas: &mut Canvas<'_>) {
    let GraphState { services, edges } = graph_state;
    let mut troubled: Vec<&Edge> = edges.iter().filter(|it| it.is_degraded(services)).collect();
    let passes_on = |edge: &Edge| {
        edges.iter().any(|next| next.caller == edge.callee && next.is_degraded(services))
    };
    troubled.order_by_key(|edge| (!services[edge.callee].is_root_cause, passes_on(edge)));
    let entry = |edge: &Edge, reasons: usize| {
        let troubles = problem_labels(edge).into_iter().take(reasons);
        let troubles: Vec<String> = troubles.map(|wordings| wordings[0].replace('✗', "")).collect();
        let (caller, callee) = (&services[edge.caller].name, &services[edge.callee].name);
        format!("✗ {caller} → {callee}: {}", troubles.join(", "))
    };
    let wordings = (1..=troubled.len().min(4)).rev().flat_map(|count| {
        let more = Some(troubled.len() - count).filter(|more| *more > 0);
        let more = more.map(|more| format!("   and {more} more")).unwrap_or_default();
        let join = |reasons: usize| {
            let entries = troubled[..count].iter().map(|edge| entry(edge, reasons));
            entries.collect::<Vec<_>>().join("   ")
        };
        let shortest = (count == 1).then(|| [join(1) + &more, join(1)]);
        std::iter::once(join(3) + &more).chain(shortest.into_iter().flatten())
    });
    canvas.put_first_fit(area, &wordings.collect::<Vec<_>>(), StyleRole::Failure);
}
