//! The overview's fault → error → failure strip: three columns, each with a name and a line of
//! detail.
//!
//! A column's title line turns thick and coloured once that fault, error or failure has occurred.
//! Every text comes in several lengths, and the longest that fits is shown, so nothing is
//! truncated.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::headline::Headline;
use super::summary::error_and_failure_types::{Diagnosis, Error, Failure, FaultEffect};
use super::summary::{RunSummary, ShownFault};
use crate::causes::Confirmed;
use crate::faults;
use crate::faults::FaultSpec;
use crate::lab::text::fault_descriptions;
use crate::lab::text::fault_descriptions::names;
use crate::lab::{Fault, FaultStatus};
use crate::oracles::display_names::FailureClass;
use crate::oracles::finding::format_count;
use crate::oracles::{Finding, Severity, Subject, display_names as errors};

use crate::sim::{Address, CrashDurability, FaultId, Instant, Span};
use crate::tui::views::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::event_glyphs::{format_exact, planned, span};
use crate::tui::widgets::styled_row::capitalised;
use crate::tui::widgets::theme::StyleRole;

pub(super) const HEIGHT: u16 = 3;
/// Name of the on/off setting that enables client retries.
const RETRY_SWITCH: &str = "retry";

/// The content of the fault, error or failure column. `name` and `detail` each list alternative
/// texts, longest first; the first that fits is drawn.
#[derive(Debug, Default)]
struct Column {
    reached: bool,
    /// The standard name of the error, such as "lost messages". Set only for the ERROR column.
    error: Option<&'static str>,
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
    diagnosis: &Diagnosis<'_>,
    verdict: &Headline,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let step = area.width.div_ceil(3);
    let cause = summary.corrupting_fault(diagnosis.violation());
    let shown = cause.as_ref().or(summary.fault.as_ref());
    let id = shown.map(|shown_fault| format!(" {}", shown_fault.fault.id));
    let columns = [
        (
            format!("FAULT{}", id.unwrap_or_default()),
            StyleRole::Active,
            fault_column(summary, shown, step - 2),
        ),
        ("ERROR".to_owned(), StyleRole::Error, error_column(summary, diagnosis)),
        (
            "FAILURE for clients".to_owned(),
            StyleRole::Failure,
            failure_column(summary, diagnosis, verdict),
        ),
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

fn targets<'a>(summary: &RunSummary<'a>, fault: Option<&ShownFault<'_>>) -> &'a [Address] {
    let targets =
        |shown_fault: &ShownFault<'_>| summary.moment.session.targets_of(shown_fault.fault.id);
    fault.and_then(targets).unwrap_or_default()
}

fn fault_column(summary: &RunSummary<'_>, shown: Option<&ShownFault<'_>>, width: u16) -> Column {
    let session = summary.moment.session;
    let Some(shown_fault) = shown else {
        let next = planned(session).map(|at| format!("first one at {}", summary.when(at)));
        return Column::new(false, &["None injected"], &[&next.unwrap_or_default()]);
    };
    let spec = &shown_fault.fault.spec;
    let who = match targets(summary, shown) {
        [] => String::new(),
        some if some.iter().any(|target| target.is_node()) => names(some, 3),
        _ => "all clients".to_owned(),
    };
    let name = capitalised(&fault_descriptions::fault_name(spec));
    let is_short = name.width() <= usize::from(width);
    let variant = if is_short { "" } else { faults::variant(spec).title() };
    let short = if is_short { "" } else { fault_descriptions::mark(spec) };
    // While the node is down, "restarts in …" already implies a crash-recovery with a durable disk,
    // so the name of the fault variant can be omitted to save space.
    let is_plain = matches!(spec, FaultSpec::CrashRecovery { disk: CrashDurability::Durable, .. });
    let is_implied = is_plain && shown_fault.stage == FaultStatus::Active;
    let is_other = |(fault, stage): &&(Fault, FaultStatus)| {
        *stage != FaultStatus::Healed && fault.id != shown_fault.fault.id
    };
    let others = match summary.moment.faults.iter().filter(is_other).count() {
        0 => String::new(),
        others => format!("+{}", format_count(others, "fault")),
    };
    let state = fault_state(summary, shown_fault);
    let join = |parts: &[&str]| {
        parts.iter().copied().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
    };
    let brief = if shown_fault.stage == FaultStatus::Healed { "healed" } else { "" };
    Column {
        reached: true,
        error: None,
        name: vec![name, capitalised(faults::class(spec).title())],
        detail: vec![
            join(&[variant, &who, &state, &others]),
            join(&[if is_implied { "" } else { variant }, &who, &state, &others]),
            join(&[variant, &who, brief, &others]),
            join(&[variant, &who, brief]),
            join(&[short, &who, brief]),
            join(&[short, brief]),
        ],
        target: session
            .activation_of(shown_fault.fault.id)
            .map_or(Selection::Nothing, Selection::Record),
    }
}

fn fault_state(summary: &RunSummary<'_>, shown_fault: &ShownFault<'_>) -> String {
    let blamed = summary.moment.chains.iter().flat_map(|chain| &chain.faults);
    let mut confirmed = blamed.filter(|named| named.confirmed == Confirmed::ButFor);
    let restarts = FaultEffect::from_fault(&shown_fault.fault.spec) == FaultEffect::NodesDown;
    let lasts = fault_descriptions::lasts(&shown_fault.fault.spec);
    let left = lasts.and_then(|lasts| lasts.0.checked_sub(summary.ago(shown_fault.at).0)).map(Span);
    match (shown_fault.stage, shown_fault.healed, left) {
        (FaultStatus::Healed, Some(at), _) => format!("healed at {}", summary.when(at)),
        (FaultStatus::Healed, None, _) => "healed".to_owned(),
        (FaultStatus::Dormant, ..) => "still latent".to_owned(),
        _ if confirmed.any(|named| named.fault == shown_fault.fault.id) => {
            "confirmed cause".to_owned()
        }
        (_, _, Some(left)) if restarts => format!("restarts in {}", span(left)),
        (_, _, Some(left)) => format!("ends in {}", span(left)),
        _ => format!("at {}", summary.when(shown_fault.at)),
    }
}

/// The error shown in the overview's ERROR column. The panel that explains a failure reads this, so
/// that both call the error by the same name.
#[derive(Debug)]
pub(in crate::tui) struct ShownError {
    /// The fault shown in the overview's FAULT column, if any.
    pub fault: Option<FaultId>,
    pub name: &'static str,
    /// The error's name and detail as one phrase, with the detail in parentheses.
    pub text: String,
}

impl ShownError {
    pub(in crate::tui) fn from_run(run: &RunView<'_>) -> Option<ShownError> {
        let summary = RunSummary::read(run);
        let column = error_column(&summary, &Diagnosis::from_summary(&summary));
        let name = column.error?;
        let text = format!("{} ({})", column.name.first()?, column.detail.first()?);
        Some(ShownError {
            fault: summary.fault.map(|shown_fault| shown_fault.fault.id),
            name,
            text,
        })
    }
}

fn error_column(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>) -> Column {
    let fault = summary.fault.as_ref();
    let named = |name: &'static str, detail: &str| Column {
        error: Some(name),
        ..Column::new(true, &[&capitalised(name)], &[detail])
    };
    if let Some(detail) = lost_state(summary, diagnosis) {
        return named("lost disk state", &detail);
    }
    match diagnosis.error {
        None if fault.is_some_and(|fault| fault.stage != FaultStatus::Healed) => {
            Column::new(false, &["None so far"], &["fault not activated yet"])
        }
        None => Column::new(false, &["None"], &[]),
        Some(Error::Detected { finding, until }) => finding_column(summary, finding, until),
        Some(Error::Backlog { node, queued }) => {
            named(errors::BACKLOG, &format!("{queued} messages at {node}"))
        }
        Some(Error::Direct(symptom)) => {
            let (name, detail) = symptom_text(summary, symptom);
            let is_over = fault.is_some_and(|fault| fault.stage == FaultStatus::Healed);
            named(name, if is_over { "now over" } else { &detail })
        }
        Some(Error::FromEarlierFault) => Column::new(true, &["From an earlier fault"], &[]),
        Some(Error::Background) => {
            let detail = ["without an injected fault", "no fault involved"];
            Column::new(true, &["Delays or lost messages"], &detail)
        }
    }
}

/// If a crash wiped a node's disk, returns a description of the lost data. The ERROR column shows
/// this rather than any later error, since those only follow from the data loss and vary with
/// timing.
fn lost_state(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>) -> Option<String> {
    let cause = summary.corrupting_fault(diagnosis.violation());
    let fault = cause.as_ref().or(summary.fault.as_ref())?;
    let is_wiped = matches!(
        fault.fault.spec,
        FaultSpec::ForgetfulDisk { disk: CrashDurability::Wiped, .. }
            | FaultSpec::CrashRecovery { disk: CrashDurability::Wiped, .. }
    );
    let who = names(targets(summary, Some(fault)), 2);
    let is_lacking =
        summary.moment.standing.iter().any(|it| it.property == "lacks acknowledged data");
    match (diagnosis.failure, diagnosis.error) {
        _ if !is_wiped => None,
        (Some(Failure::Violation(_)), _) => Some(format!("at {who}, not repaired")),
        (_, Some(Error::Direct(FaultEffect::UnsyncedWrites))) if is_lacking => {
            Some(format!("{who} lacks writes"))
        }
        (_, Some(Error::Direct(FaultEffect::UnsyncedWrites))) => {
            Some(format!("at {who}, now repaired"))
        }
        _ => None,
    }
}

/// Returns a long and a short label for a property violation. The long one names the affected node
/// or key.
pub(super) fn violation(property: &'static str, subject: Subject) -> Vec<String> {
    let name = errors::error_name(property);
    let full = match (property, subject) {
        ("false suspicion", Subject::Pair(_, node)) => format!("{name} of {node}"),
        ("two leaders", Subject::Pair(one, other)) => format!("{name}: {one}, {other}"),
        (_, Subject::Node(node) | Subject::Pair(node, _)) => format!("{name}: {node}"),
        (_, Subject::Key(key)) => format!("{name} of key k{key}"),
        _ => name.to_owned(),
    };
    vec![full, name.to_owned()]
}

fn finding_column(summary: &RunSummary<'_>, finding: &Finding, until: Option<Instant>) -> Column {
    let versions = summary.stories.as_ref().filter(|_| summary.is_forked());
    let detail = match (until, versions) {
        (_, Some(versions)) => format!("log entry {} differs", versions.sequence_number),
        _ if finding.grade == Severity::Breach => format!("at {}", summary.when(finding.at)),
        (Some(end), _) => format!("for {}, now over", span(end.since(finding.at))),
        (None, _) if summary.ago(finding.at) < Span::millis(1) => "just began".to_owned(),
        (None, _) => format!("for {} so far", span(summary.ago(finding.at))),
    };
    let (property, subject) = match versions {
        Some(_) => ("diverged log", Subject::World),
        None => (finding.property, finding.subject),
    };
    Column {
        reached: true,
        error: Some(errors::error_name(property)),
        name: violation(property, subject).iter().map(|form| capitalised(form)).collect(),
        detail: vec![detail],
        target: Selection::Record(finding.event),
    }
}

fn symptom_text(summary: &RunSummary<'_>, symptom: FaultEffect) -> (&'static str, String) {
    let who = names(targets(summary, summary.fault.as_ref()), 2);
    match symptom {
        FaultEffect::NodesDown => {
            let targets = targets(summary, summary.fault.as_ref());
            let mut services = summary.flow.iter().flat_map(|flow| &flow.layout.parts);
            match services.find(|part| part.copies().all(|who| targets.contains(&who))) {
                Some(part) => ("service down", part.name.clone()),
                None => (
                    "reduced redundancy",
                    format!("{} of {} running", summary.up(), summary.desired_nodes()),
                ),
            }
        }
        FaultEffect::Paused => ("unprocessed messages", format!("queued at {who}")),
        FaultEffect::LostOutbound => ("lost messages", format!("sent by {who}")),
        FaultEffect::LostInbound => ("lost messages", format!("sent to {who}")),
        FaultEffect::LostBothWays => ("lost messages", format!("to and from {who}")),
        FaultEffect::DelayedMessages => (errors::DELAYED_MESSAGE, format!("from {who}")),
        FaultEffect::WrongClock => (errors::CLOCK_SKEW, format!("on {who}")),
        FaultEffect::PendingWrites => (errors::BLOCKED_ON_DISK, summary.unwritten()),
        FaultEffect::UnsyncedWrites => ("writes not durable", format!("on {who}")),
        FaultEffect::DroppedRequests if summary.flow.is_some() => {
            ("failed requests", format!("at {who}"))
        }
        FaultEffect::DroppedRequests
            if summary.moment.scene.switches.contains(&(RETRY_SWITCH, true)) =>
        {
            ("dropped client requests", format!("at {who}; clients retry"))
        }
        FaultEffect::DroppedRequests => ("dropped client requests", format!("at {who}")),
        FaultEffect::DelayedRequests => (errors::SLOW_PROCESSING, format!("at {who}")),
        FaultEffect::StaleData => (errors::STALE_REPLICA, format!("on {who}")),
        FaultEffect::CorruptData => (errors::CORRUPTION, format!("on {who}")),
        FaultEffect::FalseMessages => match &summary.stories {
            Some(versions) => {
                (errors::CONFLICTING_MESSAGES, format!("about entry {}", versions.sequence_number))
            }
            None => ("false messages", format!("from {who}")),
        },
        FaultEffect::ExtraLoad => {
            ("excess load", format!("{} open", format_count(summary.open(), "request")))
        }
        FaultEffect::WrongSettings => ("wrong settings in use", format!("on {who}")),
    }
}

fn failure_column(
    summary: &RunSummary<'_>,
    diagnosis: &Diagnosis<'_>,
    verdict: &Headline,
) -> Column {
    let Diagnosis { counts, overdue, .. } = *diagnosis;
    let slo = diagnosis.slo.map(format_exact).unwrap_or_default();
    let Some(failure) = diagnosis.failure else { return no_failure(summary, diagnosis, &slo) };
    let (mut target, all) = (Selection::Nothing, counts.total());
    let detail = match failure {
        Failure::Violation(finding) => {
            target = Selection::Record(finding.event);
            let mut wordings = violation(finding.property, finding.subject);
            if finding.property == "durable" {
                "acknowledged write lost".clone_into(&mut wordings[0]);
            }
            wordings.insert(0, format!("{} at {}", wordings[0], summary.when(finding.at)));
            wordings
        }
        Failure::TimedOut => {
            let failed = summary.timeout_label();
            vec![
                format!("{} of {} {failed}", counts.failed, format_count(all, "request")),
                format!("{} {failed}", format_count(counts.failed, "request")),
                format!("{} {failed}", counts.failed),
            ]
        }
        Failure::Degraded(FailureClass::Timing) => vec!["requests slow or stuck".to_owned()],
        Failure::Degraded(_) => vec!["partial responses".to_owned()],
        Failure::MissedSlo(_) => vec!["the SLO is missed".to_owned()],
        Failure::Slow if counts.slow == 0 => vec![
            format!("{} waiting for over {slo}", format_count(overdue, "request")),
            format!("{overdue} waiting over {slo}"),
        ],
        Failure::Slow if overdue > 0 => vec![
            format!("{} took over {slo}, {overdue} still waiting", counts.slow),
            format!("{} slow, {overdue} still waiting", counts.slow),
            format!("{} slow, {overdue} waiting", counts.slow),
        ],
        Failure::Slow => {
            let slow = format_count(counts.slow, "request");
            vec![
                format!("{slow} over the {slo} SLO"),
                format!("{slow} over {slo}"),
                format!("{} over {slo}", counts.slow),
            ]
        }
    };
    let class = capitalised(failure.class().title());
    let ended = verdict.has_recovered(summary, diagnosis).then(|| format!("{class}, now over"));
    let name = ended.into_iter().chain([class]).collect();
    Column { reached: true, error: None, name, detail, target }
}

fn no_failure(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>, slo: &str) -> Column {
    let is_active = summary.fault.as_ref().is_some_and(|fault| fault.stage != FaultStatus::Healed);
    let name = if is_active { "None so far" } else { "None" };
    let waits = summary.calls.waiting.filter(|(_, waited)| *waited > summary.calls.slowest);
    let detail = match waits.filter(|_| is_active && summary.calls.waiters > 0) {
        _ if summary.moment.scene.clients == 0 => vec!["this run has no clients".to_owned()],
        Some(_) => {
            let waiting = format!("{} waiting", format_count(summary.open(), "request"));
            let bound =
                diagnosis.slo.map(|_| format!("{waiting}; after {slo} it is a timing failure"));
            let short = diagnosis.slo.map(|_| format!("{waiting}; the SLO is {slo}"));
            bound.into_iter().chain(short).chain([waiting]).collect()
        }
        None if diagnosis.counts.total() == 0 => vec!["no responses yet".to_owned()],
        None if diagnosis.slo.is_none() => vec![format!("no request {}", summary.timeout_label())],
        None => {
            vec![format!("all responses within the {slo} SLO"), format!("responses within {slo}")]
        }
    };
    Column { name: vec![name.to_owned()], detail, ..Column::default() }
}
