//! The sidebar beside the cluster diagram: clients, failure detection and recent events.

pub(crate) mod client_status;
mod recent_events;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::cluster::dense_grid::Squares;
use super::summary::RunSummary;
use super::{RowAllocator, latency_chart};
use crate::lab::assessment::{AssessedFault, Noticed, properties};
use crate::oracles::display_names;
use crate::sim::collections::Sort;
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};
use crate::tui::widgets::assessment_text as text;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::event_glyphs::{are_equals, format_exact};
use crate::tui::widgets::theme::StyleRole;

/// Minimum and maximum height of the latency chart when it is in the sidebar.
const CHART_ROWS: (u16, u16) = (5, 9);
/// The minimum sidebar height at which the health check section is always included.
const HEALTH_HEIGHT_MIN: u16 = 20;
/// Height of the "NOTICED BY" section if what a node noticed takes a second row.
const DETECTION_ROWS_MAX: u16 = 4;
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
    sections.push(if contents.chart { requests(summary) } else { clients(summary) });
    let reserved = if contents.chart { CHART_ROWS.0 } else { 0 };
    let used = sections.iter().map(|rows| rows.len() as u16 + 1).sum::<u16>() + reserved;
    let may_wrap = used + DETECTION_ROWS_MAX <= area.height;
    sections.extend((!options.asks).then(|| detection_rows(summary, area.width, may_wrap)));
    if summary.fault.is_none()
        || summary.moment.scene.monitors > 1
        || area.height >= HEALTH_HEIGHT_MIN
    {
        sections.push(health_checks(summary));
    }
    sections.retain(|rows| rows.len() > 1);
    let mut rows = RowAllocator { remaining: area };
    for section in sections {
        let height = section.len() as u16;
        if height + reserved <= rows.remaining.height {
            draw_rows(&section, options, rows.top(height), buf, hits);
            rows.top(u16::from(rows.remaining.height > reserved));
        }
    }
    if contents.chart {
        latency_chart::draw(summary, options, rows.bottom(CHART_ROWS.1), buf);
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

fn requests(summary: &RunSummary<'_>) -> Vec<Row> {
    let period = &summary.assessment.current;
    let (requests, counts) = (&period.requests, period.requests.counts);
    let style = |count: u32| if count > 0 { StyleRole::Failure } else { StyleRole::Muted };
    let slow = requests.slo.map(|_| format!("{} slow", counts.slow));
    let mut rows = vec![
        Row::heading("REQUESTS", summary.period_label()),
        Row {
            prefix: (StyleRole::Text, format!("{} ok  ", counts.ok)),
            ..Row::new(style(counts.slow), slow.into_iter().collect())
        },
        Row::new(style(counts.failed()), vec![latency_chart::failed_count_text(counts)]),
    ];
    let mut add = |style, wordings| rows.push(Row::new(style, wordings));
    if let (overdue @ 1.., Some(slo)) = (requests.overdue, requests.slo) {
        let waiting = format!("{overdue} waiting");
        add(StyleRole::Failure, vec![format!("{waiting} >{}", format_exact(slo)), waiting]);
    } else if requests.waiters > 1 && counts.total() == 0 {
        add(StyleRole::Text, vec![format!("{} still waiting", requests.open)]);
    }
    for failure in &period.failures {
        let Some(finding) = failure.finding().filter(|it| properties::is_safety(it)) else {
            continue;
        };
        let mut wordings = vec![display_names::for_property(finding.property).violation.to_owned()];
        if properties::is_bad_read(finding) && text::bad_reads(counts).is_some() {
            wordings = text::failure(&summary.assessment, failure, requests).details;
        }
        add(StyleRole::Failure, wordings);
    }
    if counts.declined > 0 {
        let declined = format!("{} declined", counts.declined);
        add(StyleRole::Muted, vec![format!("{declined}, as specified"), declined]);
    }
    rows
}

fn clients(summary: &RunSummary<'_>) -> Vec<Row> {
    let mut clients = client_status::clients(summary);
    let mut note = String::new();
    if clients.len() > CLIENTS_MAX {
        note = format!("{CLIENTS_MAX} of {}", clients.len());
        clients.order_by_key(|client| client.style != StyleRole::Failure);
    }
    let rows = clients.into_iter().take(CLIENTS_MAX).map(|status| Row {
        prefix: (StyleRole::Title, format!("{} ", status.client)),
        target: Selection::Member(status.client),
        ..Row::new(status.style, vec![status.text, status.brief])
    });
    std::iter::once(Row::heading("CLIENTS", note)).chain(rows).collect()
}

/// Builds the "NOTICED BY" section: whether, how soon and how a correct node and a health monitor
/// detected the newest fault.
fn detection_rows(summary: &RunSummary<'_>, width: u16, may_wrap: bool) -> Vec<Row> {
    let Some(fault) = summary.assessment.fault() else { return Vec::new() };
    let (by_node, by_monitor) = (fault.noticed_by_node(), fault.noticed_by_monitor());
    let rows = |noticed: Option<&Noticed>, otherwise: &str| match noticed {
        Some(noticed) => notice_rows(fault, noticed, width, may_wrap),
        None => vec![Row::new(StyleRole::Muted, vec![otherwise.to_owned()])],
    };
    let mut observers = Vec::new();
    observers.extend(summary.flow.is_none().then(|| rows(by_node, "no other node")));
    observers
        .extend((summary.moment.scene.monitors > 0).then(|| rows(by_monitor, "no monitor alert")));
    if by_node.zip(by_monitor).is_some_and(|(node, monitor)| monitor.at < node.at) {
        observers.reverse();
    }
    std::iter::once(Row::heading("NOTICED BY", String::new()))
        .chain(observers.into_iter().flatten())
        .collect()
}

/// Says who noticed and how soon. What a node noticed goes on a second row if one is too narrow.
fn notice_rows(fault: &AssessedFault, noticed: &Noticed, width: u16, may_wrap: bool) -> Vec<Row> {
    let (after, what) = (text::delay(fault, noticed), text::observation(noticed));
    let row = |wordings| Row::new(StyleRole::Text, wordings);
    if !noticed.by.is_node() {
        return vec![row(vec![
            format!("the monitor after {after}"),
            format!("monitor after {after}"),
        ])];
    }
    let by = noticed.by;
    let who =
        if noticed.is_ambiguous { format!("perhaps {by}") } else { format!("{by} after {after}") };
    let whole = format!("{who}: {what}");
    if whole.len() <= usize::from(width) || !may_wrap {
        return vec![row(vec![whole, who])];
    }
    vec![row(vec![who]), row(vec![format!(" {what}"), what])]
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
