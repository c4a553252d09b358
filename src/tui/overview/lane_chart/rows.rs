//! Decides what each row of the lane chart shows.
//!
//! The chart has three groups of rows: faults, errors and failures. A row has a label, a bar for
//! each period in which its subject occurred, and a note:
//!
//! ```text
//! F1 crash-stop, n1    ········━━━━━━━━     caused 2 timeouts
//! ```
//!
//! A `Lane` is one fault, or one kind of error or failure, with its bars. If a group has more lanes
//! than rows, some of them share a row. When two runs are compared, the chart leaves out what
//! happened before `summary.since`.

use faultlab_analysis::causes::attribution::Blame;
use faultlab_lab::FaultStatus;
use faultlab_lab::assessment::{
    AssessedFault, Bar, Error, ErrorKind, Failure, FailureKind, Lane, properties,
};
use faultlab_lab::session::request_log::Counts;
use faultlab_lab::text::fault_descriptions::{fault_name, names};
use faultlab_protocols::faults;
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::oracles::display_names::{self, FailureClass};
use faultlab_sim::{EventId, FaultId, Instant};
use faultlab_support::english;
use itertools::Itertools;

use super::fault_notes;
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::assessment_text;
use crate::tui::widgets::event_glyphs::planned;

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Row {
    /// Alternative labels, longest first.
    pub labels: Vec<String>,
    /// The periods of the lane that the label names. They are drawn thick.
    pub bars: Vec<Bar>,
    /// The periods from a fault's injection to its repair. It is latent wherever `bars` has a gap.
    pub latent_bars: Vec<Bar>,
    /// The periods of the other lanes that share this row.
    pub other_bars: Vec<Bar>,
    /// Alternative texts for the end of the row, longest first.
    pub notes: Vec<String>,
    /// Whether reruns have shown that the row's fault caused a failure.
    pub is_cause: bool,
    /// Whether the row only says that its group has no lane.
    pub is_placeholder: bool,
    /// The event that a click selects: the lane's start, or an example.
    pub event: Option<EventId>,
    /// The name of the error or failure.
    name: String,
    /// The lane's entry in the note of a shared row, such as "3 slow".
    list_entry: String,
}

impl Row {
    fn start(&self) -> Option<Instant> {
        self.bars.iter().map(|bar| bar.start).min()
    }

    fn placeholder(labels: &[&str]) -> Row {
        let labels = labels.iter().copied().map(String::from).collect();
        Row { labels, is_placeholder: true, ..Row::default() }
    }
}

/// Returns the rows of the faults, the errors and the failures. Each group has at least one, and
/// together they have at most `height`.
pub(crate) fn read(summary: &RunSummary<'_>, height: usize) -> [Vec<Row>; 3] {
    let faults = shown_faults(summary);
    let mut errors = error_rows(summary);
    let failures = failure_rows(summary);

    // Errors may ask for at most half of the height. One fault can lead to many errors, which would
    // otherwise leave no rows for the latency plot.
    let errors_wanted = errors.len().min(height.div_ceil(2));
    let [fault_height, error_height, failure_height] =
        share_height([faults.len(), errors_wanted, failures.len()], height);
    if let Some(period) = period_before_failure(summary, &failures) {
        keep_error_before_failure(&mut errors, error_height, period);
    }

    // A plain "None" would seem to deny a violation that the headline reports, so qualify it.
    // Lessons keep the plain word.
    let has_unnoticed_violation = failures.is_empty()
        && !summary.session().is_in_lesson()
        && summary.assessment.violation().is_some();
    let failures = if has_unnoticed_violation {
        vec![Row::placeholder(&["None noticed by clients", "None"])]
    } else {
        fit_into(failures, failure_height)
    };
    [fault_rows(summary, &faults, fault_height), fit_into(errors, error_height), failures]
}

/// Gives each group one row, and deals out the rest in turns to the groups that want more.
fn share_height(wanted: [usize; 3], height: usize) -> [usize; 3] {
    const FAULTS: usize = 0;
    const ERRORS: usize = 1;
    const FAILURES: usize = 2;

    let mut heights = [1; 3];
    for _ in 0..height {
        // The faults get two turns, because each needs a row for its own note on what it caused.
        for group in [FAULTS, FAULTS, FAILURES, ERRORS] {
            let has_spare_row = heights.iter().sum::<usize>() < height;
            if has_spare_row && heights[group] < wanted[group] {
                heights[group] += 1;
            }
        }
    }
    heights
}

/// Returns the period from the current fault to the first failure after it, if there is one.
fn period_before_failure(summary: &RunSummary<'_>, failures: &[Row]) -> Option<Bar> {
    let start = summary.assessment.fault().map_or(Instant::ZERO, |assessed| assessed.fault.at);
    let onsets = failures.iter().flat_map(|row| &row.bars).map(|bar| bar.start);
    let end = onsets.filter(|onset| *onset >= start).min()?;
    Some(Bar { start, end })
}

/// Makes sure that an error in `period`, between the current fault and its first failure, gets one
/// of the `height` rows. If the chart labelled only later errors, the failure would seem to have
/// come before any error.
fn keep_error_before_failure(errors: &mut [Row], height: usize, period: Bar) {
    let first_in_period =
        errors.iter().position(|row| row.bars.iter().any(|bar| bar.overlaps(period)));
    if let Some(index) = first_in_period
        && index >= height
    {
        // Move it up to the last row that has a label.
        errors[height - 1..=index].rotate_right(1);
    }
}

/// Keeps the first `height` rows, and sorts them by when they began. `rows` is in order of
/// importance, and the last row that is kept also shows those that are not.
fn fit_into(mut rows: Vec<Row>, height: usize) -> Vec<Row> {
    let overflow = rows.split_off(height.min(rows.len()));
    let Some(last) = rows.last_mut() else { return vec![Row::placeholder(&["None"])] };
    if !overflow.is_empty() {
        for label in &mut last.labels {
            *label = format!("{label} +{}", overflow.len());
        }
        last.other_bars = overflow.iter().flat_map(|row| row.bars.clone()).collect();
        last.notes = shared_notes(last, &overflow);
    }
    rows.sort_by_key(Row::start);
    rows
}

/// Returns the wordings of a shared row's note, longest first. They drop the `overflow` lanes one
/// by one before they drop the row's own note.
fn shared_notes(row: &Row, overflow: &[Row]) -> Vec<String> {
    let prefix = row.notes.first().map_or_default(|note| format!("{note} "));
    let mut notes = Vec::new();
    for listed_count in (1..=overflow.len()).rev() {
        let listed = overflow[..listed_count].iter().map(|other| &other.list_entry).join(", ");
        let suffix = if listed_count < overflow.len() { " etc." } else { "" };
        notes.push(format!("{prefix}+{listed}{suffix}"));
    }
    notes.extend(row.notes.iter().cloned());
    notes.push(format!("and {}", english::count(overflow.len(), "other kind")));
    notes
}

/// Trims lanes to the time from `since`. Leaves out what was over, or was violated permanently,
/// before then. `finding` returns the oracle's finding that a lane is about, if any.
fn trim_lanes<T>(
    mut lanes: Vec<Lane<T>>,
    since: Instant,
    finding: impl Fn(&T) -> Option<&Finding>,
) -> Vec<Lane<T>> {
    for lane in &mut lanes {
        // The bar of a safety violation never ends, so keep it only if it begins at or after
        // `since`. The bar of bad reads lasts only while new ones occur, so it is trimmed as usual.
        let is_permanent = finding(&lane.subject)
            .is_some_and(|finding| finding.is_safety() && !properties::is_bad_read(finding));
        lane.bars.retain(|bar| bar.start >= since || (bar.end > since && !is_permanent));
        for bar in &mut lane.bars {
            bar.start = bar.start.max(since);
        }
    }
    lanes.retain(|lane| !lane.bars.is_empty());
    lanes
}

/// Counts the requests since `summary.since`. Open requests that are overdue count as slow.
fn request_counts(summary: &RunSummary<'_>) -> Counts {
    let assessment = &summary.assessment;
    let overdue = assessment.slow_requests() - assessment.counts_since(Instant::ZERO).slow;
    let counts = assessment.counts_since(summary.since);
    Counts { slow: counts.slow + overdue, ..counts }
}

/// Lists the faults, oldest first, except those that were over before `summary.since`.
fn shown_faults<'a>(summary: &'a RunSummary<'_>) -> Vec<&'a AssessedFault> {
    let since = summary.since;
    let faults = summary.assessment.faults.iter();
    faults
        .filter(|assessed| {
            assessed.fault.at >= since || assessed.healed.is_none_or(|at| at > since)
        })
        .collect()
}

/// Gives the newest faults a row each, and the older ones one row together.
fn fault_rows(summary: &RunSummary<'_>, faults: &[&AssessedFault], height: usize) -> Vec<Row> {
    if faults.is_empty() {
        let mut row = Row::placeholder(&["None injected"]);
        if let Some(at) = planned(summary.session()) {
            row.notes.push(format!("first at {}", summary.when(at)));
        }
        return vec![row];
    }

    let mut rows: Vec<Row> = faults.iter().map(|fault| fault_row(summary, fault)).collect();
    if rows.len() <= height {
        return rows;
    }
    if summary.skips_start_of_run() {
        // A comparison is about the newest fault, so put that first. It has no notes on what the
        // older faults caused, so they need no merged row.
        rows.reverse();
        return fit_into(rows, height);
    }

    // The merged row takes one of the `height` rows itself.
    let merged_count = rows.len() - height + 1;
    let older: Vec<Row> = rows.drain(..merged_count).collect();
    let ids: Vec<FaultId> = faults[..merged_count].iter().map(|older| older.fault.id).collect();
    rows.insert(0, merge_fault_rows(summary, &ids, &older));
    rows
}

fn merge_fault_rows(summary: &RunSummary<'_>, ids: &[FaultId], rows: &[Row]) -> Row {
    let count = english::count(rows.len(), "fault");
    Row {
        labels: vec![format!("{count}: {}", ids.iter().join(", ")), count],
        notes: fault_notes::of_several(ids, &summary.blames, request_counts(summary)),
        is_cause: rows.iter().any(|row| row.is_cause),
        bars: rows.iter().flat_map(|row| &row.bars).copied().collect(),
        latent_bars: rows.iter().flat_map(|row| &row.latent_bars).copied().collect(),
        ..Row::default()
    }
}

fn fault_row(summary: &RunSummary<'_>, assessed: &AssessedFault) -> Row {
    let assessment = &summary.assessment;
    let fault = &assessed.fault;
    let blame = summary.blames.get(&fault.id);
    let notes = match blame {
        Some(blame) => fault_notes::of_one(blame, request_counts(summary)),
        None if assessed.is_armed => vec!["armed".to_owned()],
        None if assessed.status == FaultStatus::Latent => vec!["latent".to_owned()],
        None if assessed.activated.is_none() => vec!["never acted".to_owned()],
        None => Vec::new(),
    };
    Row {
        labels: fault_labels(summary, assessed),
        bars: Vec::from_iter(assessment.active_period(assessed)),
        latent_bars: vec![Bar { start: fault.at, end: assessed.healed.unwrap_or(assessment.now) }],
        notes,
        is_cause: matches!(blame, Some(Blame::Caused(_))),
        event: assessed.activated.map(|activation| activation.record),
        list_entry: fault.id.to_string(),
        ..Row::default()
    }
}

fn fault_labels(summary: &RunSummary<'_>, assessed: &AssessedFault) -> Vec<String> {
    let id = assessed.fault.id;
    let spec = &assessed.fault.spec;
    let class = faults::class(spec).title();
    let location = match &assessed.origins(summary.session())[..] {
        [] => String::new(),
        nodes => format!(", {}", names(nodes, 1)),
    };

    let mut labels = Vec::new();
    if let Some(script_line) = spec.script_step() {
        labels.push(format!("{id} {script_line}"));
        labels.push(format!("{id} {}", spec.title()));
    }
    labels.push(format!("{id} {}{location}", fault_name(spec)));
    labels.push(format!("{id} {class}{location}"));
    labels.push(format!("{id} {class}"));
    labels
}

/// Returns one row for each name of an error. The current error comes first, then the one that the
/// fault caused directly, then those that are still going on.
fn error_rows(summary: &RunSummary<'_>) -> Vec<Row> {
    let assessment = &summary.assessment;
    let mut lanes = assessment.error_lanes();
    if summary.skips_start_of_run() {
        // An unidentified error from before the compared fault lasts until that fault acts, a
        // moment after `since`. Drop such lanes, which trimming alone would keep.
        lanes.retain(|lane| !matches!(lane.subject.kind, ErrorKind::Unidentified));
    }
    let lanes = trim_lanes(lanes, summary.since, |error: &Error<'_>| error.finding());

    let mut rows: Vec<Row> = Vec::new();
    for Lane { subject: error, bars } in lanes {
        let name = assessment_text::error(assessment, &error).name;
        match rows.iter_mut().find(|row| row.name == name) {
            Some(row) => row.bars.extend(bars),
            None => rows.push(error_row(&error, name, bars)),
        }
    }

    let name_of = |error: &Error<'_>| assessment_text::error(assessment, error).name;
    let current = assessment.error().map(name_of);
    let direct = assessment.direct_error().as_ref().map(name_of);
    rows.sort_by_key(|row| {
        let is_current = current.as_ref() == Some(&row.name);
        let is_direct = direct.as_ref() == Some(&row.name);
        let is_over = row.bars.iter().all(|bar| bar.end < assessment.now);
        // `false` sorts first.
        (!is_current, !is_direct, is_over)
    });
    rows
}

fn error_row(error: &Error<'_>, name: String, bars: Vec<Bar>) -> Row {
    let notes = match error.kind {
        ErrorKind::Backlog { node, queued } if !error.is_over => {
            vec![format!("{queued} at {node}")]
        }
        _ => Vec::new(),
    };
    Row {
        labels: vec![english::capitalised(&name)],
        bars,
        notes,
        event: error.finding().map(|finding| finding.event),
        list_entry: name.clone(),
        name,
        ..Row::default()
    }
}

fn failure_rows(summary: &RunSummary<'_>) -> Vec<Row> {
    let lanes = trim_lanes(summary.assessment.failure_lanes(), summary.since, Failure::finding);
    lanes.into_iter().map(|lane| failure_row(summary, &lane.subject, lane.bars)).collect()
}

fn failure_row(summary: &RunSummary<'_>, failure: &Failure<'_>, bars: Vec<Bar>) -> Row {
    let counts = request_counts(summary);
    let name = failure_name(failure, counts);
    let class = match failure.class() {
        Some(FailureClass::Value) => "Value",
        Some(FailureClass::Omission) => "Omission",
        Some(FailureClass::Timing) => "Timing",
        None => "Liveness",
    };

    let count = affected_requests(failure, counts);
    let is_about_reads =
        matches!(failure.kind, FailureKind::Violation(_) | FailureKind::ForgedReads);
    let (notes, list_entry) = if count == 0 {
        (Vec::new(), name.to_owned())
    } else if is_about_reads {
        (vec![english::count(count, "read"), count.to_string()], english::count(count, name))
    } else {
        (vec![english::count(count, "request"), count.to_string()], format!("{count} {name}"))
    };
    Row {
        labels: vec![format!("{class}: {name}"), english::capitalised(name), class.to_owned()],
        bars,
        notes,
        name: name.to_owned(),
        list_entry,
        event: failure.finding().map(|finding| finding.event),
        ..Row::default()
    }
}

fn failure_name(failure: &Failure<'_>, counts: Counts) -> &'static str {
    match &failure.kind {
        FailureKind::Violation(finding) if properties::is_bad_read(finding) => {
            if counts.wrong_reads > 0 { "wrong read" } else { "stale read" }
        }
        FailureKind::Violation(finding) => display_names::error_name(finding.property),
        FailureKind::Stall(finding) => display_names::error_name(finding.property),
        FailureKind::ForgedReads => "wrong read",
        FailureKind::Failed => assessment_text::failure_word(counts),
        FailureKind::Slow => "slow",
        FailureKind::Degraded(FailureClass::Timing) => "slow or stuck",
        FailureKind::Degraded(_) => "partial",
        FailureKind::MissedSlo(_) => "SLO missed",
    }
}

/// Returns how many requests a failure has affected, or 0 if its kind is not counted in requests.
fn affected_requests(failure: &Failure<'_>, counts: Counts) -> u32 {
    match &failure.kind {
        FailureKind::Violation(finding) if properties::is_bad_read(finding) => counts.wrong(),
        FailureKind::ForgedReads => counts.wrong_reads,
        FailureKind::Failed => counts.failed(),
        FailureKind::Slow => counts.slow,
        _ => 0,
    }
}
