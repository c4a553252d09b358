//! The sidebar beside the cluster diagram: clients, failure detection and recent events.

pub(crate) mod client_status;
mod recent_events;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::cluster::dense_grid::Squares;
use super::summary::error_and_failure_types::{Diagnosis, Failure};
use super::summary::{MILESTONES_MAX, RunSummary};
use super::{RowAllocator, latency_chart};
use crate::lab::MilestoneEvent;
use crate::oracles::display_names::FailureClass;
use crate::oracles::finding::format_count;
use crate::oracles::{Signal, Subject, display_names};
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::event_glyphs::{are_equals, format_exact, span};
use crate::tui::widgets::theme::StyleRole;

/// Minimum and maximum height of the latency chart when it is in the sidebar.
const CHART_ROWS: (u16, u16) = (5, 9);
/// The minimum sidebar height at which the health check section is always included.
const HEALTH_HEIGHT_MIN: u16 = 20;
/// Maximum number of clients listed in the sidebar.
const CLIENTS_MAX: usize = 6;

/// One sidebar row: a prefix, and alternative texts from longest to shortest.
#[derive(Debug)]
struct Row {
    prefix: (StyleRole, String),
    style: StyleRole,
    texts: Vec<String>,
    target: Selection,
}

impl Row {
    fn new(style: StyleRole, wordings: Vec<String>) -> Row {
        Row { prefix: (style, String::new()), style, texts: wordings, target: Selection::Nothing }
    }

    fn heading(title: &str, note: String) -> Row {
        Row {
            prefix: (StyleRole::Title, format!("{title} ")),
            ..Row::new(StyleRole::Muted, vec![note])
        }
    }
}

/// Which optional sections the sidebar includes, depending on the layout of the rest of the screen.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Contents {
    pub chart: bool,
    /// Whether to include the legend for a cluster that is drawn with one glyph per node.
    pub legend: bool,
}

pub(super) fn draw(
    summary: &RunSummary<'_>,
    diagnosis: &Diagnosis<'_>,
    options: &ViewOptions<'_>,
    contents: Contents,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut sections = Vec::new();
    let gossips = Squares::of(summary).informed(&summary.moment.scene.nodes).is_some();
    // Omit the counts of nodes by state while a lesson question is unanswered, because they could
    // reveal the answer.
    if (contents.legend || gossips && are_equals(&summary.moment.scene.nodes)) && !options.asks {
        sections.push(legend(summary));
    }
    sections.push(if contents.chart { requests(summary, diagnosis) } else { clients(summary) });
    sections.extend((!options.asks).then(|| detection_rows(summary)));
    if summary.fault.is_none()
        || summary.moment.scene.monitors > 1
        || area.height >= HEALTH_HEIGHT_MIN
    {
        sections.push(health_checks(summary));
    }
    sections.retain(|rows| rows.len() > 1);
    let mut rows = RowAllocator { remaining: area };
    let reserved = if contents.chart { CHART_ROWS.0 } else { 0 };
    for section in sections {
        let height = section.len() as u16;
        if height + reserved <= rows.remaining.height {
            draw_rows(&section, options, rows.top(height), buf, hits);
            rows.top(u16::from(rows.remaining.height > reserved));
        }
    }
    if contents.chart {
        latency_chart::draw(summary, diagnosis, options, rows.bottom(CHART_ROWS.1), buf);
        rows.bottom(1);
    }
    if rows.remaining.height >= 3 && !options.asks {
        let events = events(summary, usize::from(rows.remaining.height) - 1);
        draw_rows(
            &events[..if events.len() > 1 { events.len() } else { 0 }],
            options,
            rows.remaining,
            buf,
            hits,
        );
    }
}

fn draw_rows(
    rows: &[Row],
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut canvas = Canvas { buf, theme: options.theme, area };
    for (at, row) in area.rows().zip(rows) {
        let x = canvas.put(at.x, at.y, &row.prefix.1, row.prefix.0);
        canvas.put_first_fit(Rect { x, width: at.right() - x, ..at }, &row.texts, row.style);
        if row.target != Selection::Nothing {
            hits.push(Hit { area: at, pane: Pane::Clients, target: row.target });
        }
    }
}

fn legend(summary: &RunSummary<'_>) -> Vec<Row> {
    let counts = Squares::of(summary).counts(&summary.moment.scene.nodes);
    let rows = counts.into_iter().map(|(square, count)| Row {
        prefix: (square.ink(), format!("{} ", square.glyph)),
        ..Row::new(StyleRole::Text, vec![format!("{count} {}", square.means)])
    });
    std::iter::once(Row::heading("NODES", String::new())).chain(rows).collect()
}

fn requests(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>) -> Vec<Row> {
    let counts = diagnosis.counts;
    let style = |count: u32| if count > 0 { StyleRole::Failure } else { StyleRole::Muted };
    let mut rows = vec![
        Row::heading("REQUESTS", summary.period_label()),
        Row {
            prefix: (StyleRole::Text, format!("{} ok  ", counts.ok)),
            ..Row::new(
                style(counts.slow),
                diagnosis.slo.map(|_| format!("{} slow", counts.slow)).into_iter().collect(),
            )
        },
        Row::new(style(counts.failed), vec![latency_chart::timeout_count_text(counts)]),
    ];
    if diagnosis.overdue > 0 {
        rows.push(Row::new(
            StyleRole::Failure,
            vec![
                format!(
                    "{} waiting >{}",
                    diagnosis.overdue,
                    format_exact(diagnosis.slo.unwrap_or_default())
                ),
                format!("{} waiting", diagnosis.overdue),
            ],
        ));
    } else if summary.calls.waiters > 1 && counts.total() == 0 {
        rows.push(Row::new(StyleRole::Text, vec![format!("{} still waiting", summary.open())]));
    }
    if let Some(Failure::Violation(finding)) = diagnosis.failure
        && Failure::Violation(finding).class() == FailureClass::Value
    {
        let raised = summary.moment.session.signals().filter_map(Signal::raised);
        let same = raised.filter(|other| other.property == finding.property);
        let count = same.filter(|other| other.at >= summary.since()).count();
        let violations =
            format_count(count, display_names::for_property(finding.property).violation);
        rows.extend((count > 0).then(|| Row::new(StyleRole::Failure, vec![violations])));
    }
    if counts.rejected > 0 {
        rows.push(Row::new(StyleRole::Text, vec![format!("{} rejected", counts.rejected)]));
    }
    rows
}

fn clients(summary: &RunSummary<'_>) -> Vec<Row> {
    let mut clients = client_status::clients(summary);
    let mut note = String::new();
    if clients.len() > CLIENTS_MAX {
        note = format!("{CLIENTS_MAX} of {}", clients.len());
        clients.sort_by_key(|client| client.style != StyleRole::Failure);
    }
    let rows = clients.into_iter().take(CLIENTS_MAX).map(|status| Row {
        prefix: (StyleRole::Title, format!("{} ", status.client)),
        target: Selection::Member(status.client),
        ..Row::new(status.style, vec![status.text, status.brief])
    });
    std::iter::once(Row::heading("CLIENTS", note)).chain(rows).collect()
}

/// Builds the "NOTICED BY" section: whether, and how soon, a peer node and a health monitor
/// detected the newest fault.
fn detection_rows(summary: &RunSummary<'_>) -> Vec<Row> {
    let Some(shown_fault) = &summary.fault else { return Vec::new() };
    let session = summary.moment.session;
    let next = session.next_record();
    let so_far = session.milestones().rev().skip_while(|milestone| milestone.record >= next);
    let (mut by_peer, mut by_monitor) = (None, None);
    for milestone in
        so_far.take_while(|milestone| milestone.at >= shown_fault.at).take(MILESTONES_MAX)
    {
        let after = milestone.at.since(shown_fault.at);
        match milestone.what {
            MilestoneEvent::Suspects(who, target) => {
                by_peer = Some((who, format!("suspects {target}"), after));
            }
            // Count a failover as detection of the fault, because some protocols never report a
            // suspicion. The next arm does the same for a node that is in doubt about a
            // transaction.
            MilestoneEvent::Leads { who, .. } => {
                by_peer = Some((who, "failover".to_owned(), after));
            }
            MilestoneEvent::Found("in doubt", _, Subject::Node(who)) => {
                by_peer = Some((who, "in doubt".to_owned(), after));
            }
            MilestoneEvent::Judged { healthy: false, .. } => by_monitor = Some(after),
            _ => {}
        }
    }
    let is_monitor_first = by_peer.as_ref().zip(by_monitor).is_some_and(|(peer, at)| at < peer.2);
    let peer = by_peer.map(|(who, how, after)| {
        let after = span(after);
        vec![format!("{who} after {after}: {how}"), format!("{who} after {after}")]
    });
    let monitor = by_monitor.map(|after| {
        let after = span(after);
        vec![format!("the monitor after {after}"), format!("monitor after {after}")]
    });
    let row = |wordings: Option<Vec<String>>, otherwise: &str| match wordings {
        Some(wordings) => Row::new(StyleRole::Text, wordings),
        None => Row::new(StyleRole::Muted, vec![otherwise.to_owned()]),
    };
    let mut rows = vec![Row::heading("NOTICED BY", String::new())];
    rows.extend(summary.flow.is_none().then(|| row(peer, "no other node")));
    rows.extend((summary.moment.scene.monitors > 0).then(|| row(monitor, "no monitor alert")));
    if is_monitor_first {
        rows[1..].reverse();
    }
    rows
}

fn health_checks(summary: &RunSummary<'_>) -> Vec<Row> {
    let monitors = client_status::monitors(summary);
    let is_alone = monitors.len() == 1;
    let rows = monitors.into_iter().map(|status| Row {
        prefix: (
            StyleRole::Title,
            if is_alone { String::new() } else { format!("{} ", status.client) },
        ),
        target: Selection::Member(status.client),
        ..Row::new(status.style, vec![status.text, status.brief])
    });
    std::iter::once(Row::heading("HEALTH CHECK", String::new())).chain(rows).collect()
}

fn events(summary: &RunSummary<'_>, most: usize) -> Vec<Row> {
    let rows = recent_events::recent(summary, most).into_iter().map(|event| {
        let times = event.occurrences;
        let counted =
            event.texts.iter().filter(|_| times > 1).map(|form| format!("{form} ×{times}"));
        let wordings = counted.chain(event.texts.iter().cloned()).collect();
        let prefix = (StyleRole::Muted, format!("{} ", summary.when(event.at)));
        Row { prefix, ..Row::new(event.style, wordings) }
    });
    std::iter::once(Row::heading("EVENTS", String::new())).chain(rows).collect()
}
