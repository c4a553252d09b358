//! The fault → error → failure strip of lessons and the details view: three columns, each with a
//! name and a line of detail.
//!
//! A column's title line turns thick and coloured once that fault, error or failure has occurred.
//! Every text comes in several lengths, and the longest that fits is shown, so nothing is
//! truncated.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::summary::RunSummary;
use crate::causes::Confirmed;
use crate::faults;
use crate::faults::FaultSpec;
use crate::lab::FaultStatus;
use crate::lab::assessment::{AssessedFault, Assessment, ErrorKind, FaultEffect, properties};
use crate::lab::text::fault_descriptions;
use crate::lab::text::fault_descriptions::names;
use crate::oracles::Finding;
use crate::oracles::finding::format_count;
use crate::sim::{CrashDurability, Span};
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};
use crate::tui::widgets::assessment_text as text;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::event_glyphs::{format_exact, planned, span};
use crate::tui::widgets::styled_row::capitalised;
use crate::tui::widgets::theme::StyleRole;

pub(super) const HEIGHT: u16 = 3;
/// The width below which the three parts are rows and not columns.
const COLUMNS_MIN: u16 = 66;
/// The width of the label of such a row.
const LABEL_WIDTH: u16 = 9;

/// The content of the fault, error or failure column. `name` and `detail` each list alternative
/// texts, longest first; the first that fits is drawn.
#[derive(Debug, Default)]
struct Column {
    reached: bool,
    name: Vec<String>,
    detail: Vec<String>,
    /// The trace event that is selected when the user clicks the column, if any.
    target: Selection,
}

impl Column {
    fn new(reached: bool, name: &[&str], detail: &[&str]) -> Column {
        let owned = |wordings: &[&str]| wordings.iter().map(|form| (*form).to_owned()).collect();
        Column { reached, name: owned(name), detail: owned(detail), ..Column::default() }
    }
}

pub(super) fn draw(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    draw_from(summary, summary.assessment.suspect(), options, area, buf, hits);
}

/// Draws the strip of a run that the user has changed. Its arrows read as causes, so of several
/// faults it names one only if a rerun has confirmed that one alone.
pub(super) fn draw_unattributed(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let faults = &summary.assessment.faults;
    let is_only =
        |it: &&AssessedFault| faults.len() == 1 || summary.blames.keys().eq([&it.fault.id]);
    draw_from(summary, faults.last().filter(is_only), options, area, buf, hits);
}

fn draw_from(
    summary: &RunSummary<'_>,
    shown: Option<&AssessedFault>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    if area.width < COLUMNS_MIN {
        return draw_rows(summary, shown, options, area, buf);
    }
    let step = area.width.div_ceil(3);
    let run = &summary.assessment;

    let failure = if run.cluster.has_clients { "FAILURE for clients" } else { "FAILURE" };
    let id = shown.map(|shown_fault| format!(" {}", shown_fault.fault.id));
    let columns = [
        (
            format!("FAULT{}", id.unwrap_or_default()),
            StyleRole::Active,
            fault_column(summary, shown, step - 2),
        ),
        ("ERROR".to_owned(), StyleRole::Error, error_column(summary)),
        (failure.to_owned(), StyleRole::Failure, failure_column(summary)),
    ];
    let mut canvas = Canvas { buf, theme: options.theme, area };
    for ((title, style, column), place) in columns.iter().zip(0..) {
        let x = area.x + place * step;
        let width = if place < 2 { step - 2 } else { area.right() - x };
        let at = Rect { x, width, ..area };
        let from = canvas.put(x, area.y, title, *style) + 1;
        let (line, rule) =
            if column.reached { ("━", *style) } else { ("─", StyleRole::Border) };
        let length = usize::from(at.right().saturating_sub(from + 1));
        let end = canvas.put(from, area.y, &line.repeat(length), rule);
        canvas.put(end, area.y, if place < 2 { "►" } else { line }, rule);
        let name = if column.reached { *style } else { StyleRole::Muted };
        let detail = if column.reached { StyleRole::Text } else { StyleRole::Muted };
        canvas.put_first_fit(Rect { y: area.y + 1, ..at }, &column.name, name);
        canvas.put_first_fit(Rect { y: area.y + 2, ..at }, &column.detail, detail);
        hits.push(Hit { area: at, pane: Pane::Chain, target: column.target });
    }
}

fn draw_rows(
    summary: &RunSummary<'_>,
    shown: Option<&AssessedFault>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let width = area.width.saturating_sub(LABEL_WIDTH);
    let rows = [
        ("FAULT", StyleRole::Active, fault_column(summary, shown, width)),
        ("ERROR", StyleRole::Error, error_column(summary)),
        ("FAILURE", StyleRole::Failure, failure_column(summary)),
    ];
    let mut canvas = Canvas { buf, theme: options.theme, area };
    for (row, (title, style, Column { reached, name, detail, .. })) in area.rows().zip(rows) {
        canvas.put(row.x, row.y, title, style);
        let details = detail.iter().filter(|it| !it.is_empty());
        let both =
            name.iter().flat_map(|name| details.clone().map(move |it| format!("{name}; {it}")));
        let wordings: Vec<String> = both.chain(name.iter().cloned()).collect();
        let at = Rect { x: row.x + LABEL_WIDTH, width, ..row };
        canvas.put_first_fit(
            at,
            &wordings,
            if reached { StyleRole::Text } else { StyleRole::Muted },
        );
    }
}

fn fault_column(summary: &RunSummary<'_>, shown: Option<&AssessedFault>, width: u16) -> Column {
    let session = summary.moment.session;
    let Some(shown_fault) = shown else {
        if let count @ 1.. = summary.assessment.faults.len() {
            let causes: Vec<_> = summary.blames.keys().map(ToString::to_string).collect();
            let confirmed =
                (!causes.is_empty()).then(|| format!("confirmed: {}", causes.join(", ")));
            return Column::new(
                true,
                &[&format_count(count, "fault")],
                &[&confirmed.unwrap_or_default()],
            );
        }
        let next = planned(session).map(|at| format!("first one at {}", summary.when(at)));
        return Column::new(false, &["None injected"], &[&next.unwrap_or_default()]);
    };
    let spec = &shown_fault.fault.spec;
    let who = match &shown_fault.origins(session)[..] {
        [] if session.targets_of(shown_fault.fault.id).is_none_or(<[_]>::is_empty) => String::new(),
        [] => "all clients".to_owned(),
        nodes => names(nodes, 3),
    };
    let name = capitalised(&fault_descriptions::fault_name(spec));
    let is_short = name.width() <= usize::from(width);
    let variant = if is_short { "" } else { faults::variant(spec).title() };
    let short = if is_short { "" } else { fault_descriptions::mark(spec) };
    // While the node is down, "restarts in …" already implies a crash-recovery with a durable disk,
    // so the name of the fault variant can be omitted to save space.
    let is_plain = matches!(spec, FaultSpec::CrashRecovery { disk: CrashDurability::Durable, .. });
    let is_implied = is_plain && shown_fault.stage == FaultStatus::Active;
    let is_other = |other: &&AssessedFault| {
        other.stage != FaultStatus::Healed && other.fault.id != shown_fault.fault.id
    };
    let others = match summary.assessment.faults.iter().filter(is_other).count() {
        0 => String::new(),
        others => format!("+{}", format_count(others, "fault")),
    };
    let state = fault_state(summary, shown_fault);
    let join = |parts: &[&str]| {
        parts.iter().copied().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
    };
    let brief = if shown_fault.stage == FaultStatus::Healed { "ended" } else { "" };
    Column {
        reached: true,
        name: vec![name, capitalised(faults::class(spec).title())],
        detail: vec![
            join(&[variant, &who, &state, &others]),
            join(&[if is_implied { "" } else { variant }, &who, &state, &others]),
            join(&[variant, &who, brief, &others]),
            join(&[variant, &who, brief]),
            join(&[short, &who, brief]),
            join(&[short, brief]),
        ],
        target: shown_fault.activated.map_or(Selection::Nothing, |(id, _)| Selection::Record(id)),
    }
}

fn fault_state(summary: &RunSummary<'_>, shown_fault: &AssessedFault) -> String {
    let blamed = summary.moment.chains.iter().flat_map(|chain| &chain.faults);
    let mut confirmed = blamed.filter(|named| named.confirmed == Confirmed::ButFor);
    let restarts = shown_fault.effect == FaultEffect::NodesDown;
    let lasts = fault_descriptions::lasts(&shown_fault.fault.spec);
    let left =
        lasts.and_then(|lasts| lasts.0.checked_sub(summary.ago(shown_fault.onset).0)).map(Span);
    match (shown_fault.stage, shown_fault.healed, left) {
        (FaultStatus::Healed, Some(at), _) => format!("ended at {}", summary.when(at)),
        (FaultStatus::Healed, None, _) => "ended".to_owned(),
        (FaultStatus::Dormant, ..) => "still latent".to_owned(),
        _ if confirmed.any(|named| named.fault == shown_fault.fault.id) => {
            "confirmed cause".to_owned()
        }
        (_, _, Some(left)) if restarts => format!("restarts in {}", span(left)),
        (_, _, Some(left)) => format!("ends in {}", span(left)),
        _ => format!("at {}", summary.when(shown_fault.onset)),
    }
}

fn evidence(finding: Option<&Finding>) -> Selection {
    finding.map_or(Selection::Nothing, |finding| Selection::Record(finding.event))
}

fn error_column(summary: &RunSummary<'_>) -> Column {
    let run = &summary.assessment;
    let Some(error) = run.error() else {
        return match run.active_fault() {
            Some(_) => Column::new(false, &["None so far"], &["fault not activated yet"]),
            None => Column::new(false, &["None"], &[]),
        };
    };
    let text::Description { name, title, mut details } = text::error(run, error);
    if let Some(entry) = summary.stories.as_ref().map(|versions| versions.sequence_number) {
        match error.kind {
            ErrorKind::Found { finding, .. } if properties::is_divergence(finding) => {
                details.insert(0, format!("log entry {entry} differs"));
            }
            ErrorKind::Direct(FaultEffect::ConflictingMessages, _) if !error.is_over => {
                details.insert(0, format!("about entry {entry}"));
            }
            _ => {}
        }
    }
    let name = vec![capitalised(&title), capitalised(&name)];
    Column { reached: true, name, detail: details, target: evidence(error.finding()) }
}

fn failure_column(summary: &RunSummary<'_>) -> Column {
    let run = &summary.assessment;
    let Some(failure) = run.failure() else { return no_failure(run, summary.calls.slowest) };
    let text = text::failure(run, failure, &run.current.requests);
    let class = capitalised(&text.name);
    let name = if failure.is_over {
        vec![format!("{class}, {}", text::OVER), format!("{class}, over"), capitalised(text::OVER)]
    } else {
        vec![class]
    };
    Column { reached: true, name, detail: text.details, target: evidence(failure.finding()) }
}

fn no_failure(run: &Assessment<'_>, slowest: Span) -> Column {
    let (requests, is_active) = (&run.current.requests, run.active_fault().is_some());
    let name = if is_active { "None so far" } else { "None" };
    let is_waiting = requests.longest_wait.is_some_and(|(_, waited)| waited > slowest);
    let waiting = format!("{} waiting", format_count(requests.open, "request"));
    let detail = match requests.slo.map(format_exact) {
        _ if !run.cluster.has_clients => vec!["this run has no clients".to_owned()],
        Some(slo) if is_waiting && is_active && requests.waiters > 0 => vec![
            format!("{waiting}; after {slo} it is a timing failure"),
            format!("{waiting}; the SLO is {slo}"),
            waiting,
        ],
        None if is_waiting && is_active && requests.waiters > 0 => vec![waiting],
        _ if requests.counts.total() == 0 => vec!["no responses yet".to_owned()],
        None => vec!["no request failed".to_owned()],
        Some(slo) => {
            vec![format!("all responses within the {slo} SLO"), format!("responses within {slo}")]
        }
    };
    Column { name: vec![name.to_owned()], detail, ..Column::default() }
}
