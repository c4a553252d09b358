//! The dashboard's table of nodes. Every row has the same style, whatever its values.

use unicode_width::UnicodeWidthStr;

use super::text::latency;
use crate::oncall::observe::telemetry::{Telemetry, Vitals, per_second};
use crate::oncall::system::VERSIONS;
use crate::oncall::{Node, System};
use crate::sim::Role;
use crate::tui::screen_context::frame::Frame;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

/// The widest gap between columns.
const GAP_MAX: usize = 5;
/// What stands for a metric of a node that cannot be reached.
const UNKNOWN: &str = "?";

/// Returns a node's cells, each after its long and its short heading.
pub(super) fn cells(seen: &Telemetry, node: Node) -> Vec<([&'static str; 2], String)> {
    let (system, metrics) = (seen.system, seen.node(node));
    let own = |cell: &dyn Fn(Vitals) -> String| metrics.vitals.map_or(UNKNOWN.to_owned(), cell);
    let or_dash = |cell: Option<String>| cell.unwrap_or_else(|| "-".to_owned());
    let restarted = match metrics.restarts[..] {
        [] => None,
        [at] => Some(format!("{} s ago", seen.now.since(at).0 / 1_000_000)),
        ref times => Some(format!("{} times", times.len())),
    };
    let calls = metrics.calls;
    let errors = (calls.of > 0).then(|| format!("{}%", (calls.missed() * 100).div_ceil(calls.of)));
    let mut cells = vec![
        (["node", "node"], system.name(node).to_owned()),
        (["zone", "zone"], system.zone(node).to_owned()),
        (["version", "ver"], VERSIONS[usize::from(seen.is_updated(node))].to_owned()),
        (["checks ok", "health"], format!("{}/{}", metrics.checks.passed, metrics.checks.of)),
        (["restarted", "restart"], or_dash(restarted)),
        (["calls/s", "req/s"], per_second(calls.of).max(calls.of.min(1)).to_string()),
        (["errors", "errors"], or_dash(errors)),
        (["p99", "p99"], or_dash(metrics.p99.map(latency))),
        (["queue", "queue"], own(&|it| it.queue.to_string())),
    ];
    if system == System::Store {
        let role = |role| if role == Role::PreCandidate { Role::Candidate } else { role }.word();
        cells.insert(3, (["role", "role"], own(&|it| role(it.role).to_owned())));
        cells.push((["behind", "behind"], own(&|it| it.behind.to_string())));
        cells.push((["fsync", "fsync"], own(&|it| or_dash(it.fsync.map(latency)))));
    }
    cells
}

/// Returns the heading row and a row for each node. Columns that do not fit are left out.
pub(super) fn rows<'a>(frame: &Frame<'a, '_>, seen: &Telemetry, selected: Node) -> Vec<Row<'a>> {
    let table: Vec<_> = seen.system.nodes().map(|node| cells(seen, node)).collect();
    let widths = |form: usize| -> Vec<usize> {
        let width = |column: usize| {
            let cells = table.iter().map(|cells| cells[column].1.width());
            // The node's name comes after the cursor.
            let widest = cells.max().unwrap_or(0) + usize::from(column == 0);
            widest.max(table[0][column].0[form].width())
        };
        (0..table[0].len()).map(width).collect()
    };
    let gap =
        |widths: &[usize]| frame.width().saturating_sub(widths.iter().sum()) / (widths.len() - 1);
    let form = usize::from(gap(&widths(0)) < 2);
    let mut widths = widths(form);
    while gap(&widths) == 0 && widths.len() > 2 {
        widths.pop();
    }
    let gap = gap(&widths).min(GAP_MAX);
    let line = |texts: Vec<&str>| -> String {
        let cells = texts.into_iter().zip(&widths).skip(1);
        cells.map(|(text, width)| " ".repeat(gap) + &padded(text, *width)).collect()
    };
    let headings = line(table[0].iter().map(|(headings, _)| headings[form]).collect());
    let mut rows = vec![frame.row().say(StyleRole::Muted, padded("node", widths[0]) + &headings)];
    for (node, cells) in seen.system.nodes().zip(&table) {
        let (mark, style) =
            if node == selected { ('►', StyleRole::Selection) } else { (' ', StyleRole::Title) };
        let name = padded(&format!("{mark}{}", cells[0].1), widths[0]);
        let values = line(cells.iter().map(|(_, cell)| cell.as_str()).collect());
        rows.push(frame.row().say(style, name).say(StyleRole::Text, values));
    }
    rows
}
