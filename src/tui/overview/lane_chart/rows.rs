//! The rows of the lanes. A row's thick bars are only those of what its label names.

use super::marks;
use crate::causes::attribution::Blame;
use crate::english;
use crate::faults;
use crate::lab::FaultStatus;
use crate::lab::assessment::{
    AssessedFault, Bar, Error, ErrorKind, Failure, FailureKind, Lane, properties,
};
use crate::lab::session::request_log::Counts;
use crate::lab::text::fault_descriptions::{fault_name, names};
use crate::oracles::Finding;
use crate::oracles::display_names::{self, FailureClass};
use crate::sim::collections::Sort;
use crate::sim::{EventId, Instant};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::assessment_text as text;
use crate::tui::widgets::event_glyphs::planned;

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Row {
    /// Alternative labels, longest first.
    pub labels: Vec<String>,
    pub bars: Vec<Bar>,
    /// The periods in which a fault is latent.
    pub latent: Vec<Bar>,
    /// The periods of the lanes that share the row with the one that it names.
    pub others: Vec<Bar>,
    /// Alternative texts for the end of the row, longest first.
    pub notes: Vec<String>,
    pub is_cause: bool,
    /// Whether it only says that its group has no lane.
    pub is_empty: bool,
    /// The record at which it began, or an example.
    pub event: Option<EventId>,
    /// How a row that it shares with others lists it, and with its count.
    name: String,
    counted: String,
}

impl Row {
    fn start(&self) -> Option<Instant> {
        self.bars.iter().map(|bar| bar.start).min()
    }

    fn empty(label: &str) -> Row {
        Row { labels: vec![label.to_owned()], is_empty: true, ..Row::default() }
    }
}

/// Returns the rows of the faults, the errors and the failures. Each group has at least one, and
/// together they have at most `room`.
pub(crate) fn read(summary: &RunSummary<'_>, room: usize) -> [Vec<Row>; 3] {
    let run = &summary.assessment;
    let failures = counted(summary, run.failure_lanes(), Failure::finding);
    let failures: Vec<Row> = failures.into_iter().map(|lane| failure(summary, lane)).collect();
    let mut errors = errors(summary);
    // A fault has many side effects, which would leave no height for the latency.
    let wanted =
        [counted_faults(summary).len(), errors.len().min(room.div_ceil(2)), failures.len()];
    let mut shares = [1; 3];
    // The faults get two turns, because each has a verdict of its own.
    for group in [0, 0, 2, 1].into_iter().cycle().take(4 * room) {
        shares[group] +=
            usize::from(shares[group] < wanted[group] && shares.iter().sum::<usize>() < room);
    }
    let start = run.fault().map_or(Instant::ZERO, |fault| fault.fault.at);
    let onsets = failures.iter().flat_map(|row| &row.bars).map(|bar| bar.start);
    if let Some(end) = onsets.filter(|onset| *onset >= start).min() {
        keep_an_earlier_error(&mut errors, shares[1], Bar { start, end });
    }
    [
        faults(summary, shares[0]),
        fitted(errors, shares[1]),
        if failures.is_empty()
            && !summary.moment.session.is_in_lesson()
            && summary.assessment.violation().is_some()
        {
            vec![Row {
                labels: ["None noticed by clients", "None"].map(String::from).into(),
                ..Row::empty("")
            }]
        } else {
            fitted(failures, shares[2])
        },
    ]
}

/// Leaves out what was over, or was violated permanently, before the time from which the summary counts.
fn counted<T>(
    summary: &RunSummary<'_>,
    mut lanes: Vec<Lane<T>>,
    finding: impl Fn(&T) -> Option<&Finding>,
) -> Vec<Lane<T>> {
    for lane in &mut lanes {
        // An earlier violation lasts by itself, whereas a bar of wrong reads has new ones.
        let is_violation =
            finding(&lane.what).is_some_and(|own| own.is_safety() && !properties::is_bad_read(own));
        lane.bars
            .retain(|bar| bar.start >= summary.since || bar.end > summary.since && !is_violation);
        for bar in &mut lane.bars {
            bar.start = bar.start.max(summary.since);
        }
    }
    lanes.retain(|lane| !lane.bars.is_empty());
    lanes
}

fn counted_faults<'a>(summary: &'a RunSummary<'_>) -> Vec<&'a AssessedFault> {
    let all = summary.assessment.faults.iter();
    all.filter(|fault| {
        fault.fault.at >= summary.since || fault.healed.is_none_or(|at| at > summary.since)
    })
    .collect()
}

/// Makes sure that one of the first `count` errors, which get a label, is in the `period` from the
/// current fault to its first failure. Otherwise that failure would seem to have come first.
fn keep_an_earlier_error(errors: &mut [Row], count: usize, period: Bar) {
    let earlier = errors.iter().position(|row| row.bars.iter().any(|bar| bar.overlaps(period)));
    if let Some(place) = earlier.filter(|place| *place >= count) {
        errors[count - 1..=place].rotate_right(1);
    }
}

/// Keeps the first `count` rows, in the order in which they began. The least important of them also
/// counts and lists those that are left.
fn fitted(mut rows: Vec<Row>, count: usize) -> Vec<Row> {
    let others = rows.split_off(count.min(rows.len()));
    let Some(last) = rows.last_mut() else { return vec![Row::empty("None")] };
    if !others.is_empty() {
        for label in &mut last.labels {
            *label = format!("{label} +{}", others.len());
        }
        last.others = others.iter().flat_map(|row| row.bars.clone()).collect();
        last.notes = shared_notes(last, &others);
    }
    rows.order_by_key(Row::start);
    rows
}

/// Lists the forms of a shared row's note, longest first. Its own count outlasts the list.
fn shared_notes(own: &Row, others: &[Row]) -> Vec<String> {
    let own_note = own.notes.first().map(|note| format!("{note} ")).unwrap_or_default();
    let mut notes = Vec::new();
    for kept in (1..=others.len()).rev() {
        let listed: Vec<&str> = others[..kept].iter().map(|row| row.counted.as_str()).collect();
        let rest = if kept < others.len() { " etc." } else { "" };
        notes.push(format!("{own_note}+{}{rest}", listed.join(", ")));
    }
    notes.extend(own.notes.iter().cloned());
    notes.push(format!("and {}", english::count(others.len(), "other kind")));
    notes
}

fn request_counts(summary: &RunSummary<'_>) -> Counts {
    let run = &summary.assessment;
    let overdue = run.slow_requests() - run.counts_since(Instant::ZERO).slow;
    let counts = run.counts_since(summary.since);
    Counts { slow: counts.slow + overdue, ..counts }
}

/// Gives the newest faults a row each, and the older ones one row together.
fn faults(summary: &RunSummary<'_>, count: usize) -> Vec<Row> {
    let all = counted_faults(summary);
    if all.is_empty() {
        let first = planned(summary.moment.session).map(|at| summary.when(at));
        let notes = Vec::from_iter(first.map(|at| format!("first at {at}")));
        return vec![Row { notes, ..Row::empty("None injected") }];
    }
    let mut rows: Vec<Row> = all.iter().map(|it| fault(summary, it)).collect();
    if rows.len() > count && summary.since > Instant::ZERO {
        // A comparison is about the newest fault, and has no marks for the others.
        rows.reverse();
        return fitted(rows, count);
    }
    if rows.len() > count {
        let older: Vec<Row> = rows.drain(..=all.len() - count).collect();
        let ids = all[..older.len()].iter().map(|it| it.fault.id);
        let blames: Vec<_> = ids.map(|id| (id, summary.blames.get(&id))).collect();
        let listed = blames.iter().map(|it| it.0.to_string()).collect::<Vec<_>>().join(", ");
        let number = english::count(older.len(), "fault");
        let together = Row {
            labels: vec![format!("{number}: {listed}"), number],
            notes: marks::of_several(&blames, request_counts(summary)),
            is_cause: older.iter().any(|row| row.is_cause),
            bars: older.iter().flat_map(|row| row.bars.clone()).collect(),
            latent: older.into_iter().flat_map(|row| row.latent).collect(),
            ..Row::default()
        };
        rows.insert(0, together);
    }
    rows
}

fn fault(summary: &RunSummary<'_>, fault: &AssessedFault) -> Row {
    let (run, id, spec) = (&summary.assessment, fault.fault.id, &fault.fault.spec);
    let who = match &fault.origins(run.session)[..] {
        [] => String::new(),
        nodes => format!(", {}", names(nodes, 1)),
    };
    let (class, blame) = (faults::class(spec).title(), summary.blames.get(&id));
    let notes = match blame {
        Some(blame) => marks::of_one(blame, request_counts(summary)),
        None if fault.is_armed => vec!["armed".to_owned()],

        None if fault.stage == FaultStatus::Dormant => vec!["latent".to_owned()],
        None if fault.activated.is_none() => vec!["never acted".to_owned()],
        None => Vec::new(),
    };
    Row {
        labels: spec
            .sentence()
            .into_iter()
            .flat_map(|it| [format!("{id} {it}"), format!("{id} {}", spec.title())])
            .chain([
                format!("{id} {}{who}", fault_name(spec)),
                format!("{id} {class}{who}"),
                format!("{id} {class}"),
            ])
            .collect(),
        bars: Vec::from_iter(run.active_period(fault)),
        latent: vec![Bar { start: fault.fault.at, end: fault.healed.unwrap_or(run.now) }],
        notes,
        is_cause: matches!(blame, Some(Blame::Caused(_))),
        event: fault.activated.map(|(record, _)| record),
        counted: id.to_string(),
        ..Row::default()
    }
}

/// Lists one row for each name: the current error, the fault's direct one, and then those that last.
fn errors(summary: &RunSummary<'_>) -> Vec<Row> {
    let run = &summary.assessment;
    let mut rows: Vec<Row> = Vec::new();
    let mut lanes = run.error_lanes();
    if summary.since > Instant::ZERO {
        // These last until the first fault acts, which is a moment after its injection.
        lanes.retain(|lane| !matches!(lane.what.kind, ErrorKind::Unidentified));
    }
    for Lane { what, bars } in counted(summary, lanes, |error: &Error<'_>| error.finding()) {
        let name = text::error(run, &what).name;
        if let Some(row) = rows.iter_mut().find(|row| row.name == name) {
            row.bars.extend(bars);
            continue;
        }
        let notes = match what.kind {
            ErrorKind::Backlog { node, queued } if !what.is_over => {
                vec![format!("{queued} at {node}")]
            }
            _ => Vec::new(),
        };
        let (labels, counted) = (vec![english::capitalised(&name)], name.clone());
        let event = what.finding().map(|it| it.event);
        rows.push(Row { labels, bars, notes, event, name, counted, ..Row::default() });
    }
    let current = run.error().map(|error| text::error(run, error).name);
    let direct = run.direct_error().map(|error| text::error(run, &error).name);
    rows.order_by_key(|row| {
        let is_over = row.bars.iter().all(|bar| bar.end < run.now);
        (Some(&row.name) != current.as_ref(), Some(&row.name) != direct.as_ref(), is_over)
    });
    rows
}

fn failure(summary: &RunSummary<'_>, Lane { what, bars }: Lane<Failure<'_>>) -> Row {
    let counts = request_counts(summary);
    let (name, count, noun) = match &what.kind {
        FailureKind::Violation(it) if properties::is_bad_read(it) => (
            if counts.wrong_reads > 0 { "wrong read" } else { "stale read" },
            counts.wrong(),
            "read",
        ),
        FailureKind::Violation(it) => (display_names::error_name(it.property), 0, ""),
        FailureKind::ForgedReads => ("wrong read", counts.wrong_reads, "read"),
        FailureKind::Stall(it) => (display_names::error_name(it.property), 0, ""),
        FailureKind::Failed => (text::fate(counts), counts.failed(), "request"),
        FailureKind::Slow => ("slow", counts.slow, "request"),
        FailureKind::Degraded(FailureClass::Timing) => ("slow or stuck", 0, ""),
        FailureKind::Degraded(_) => ("partial", 0, ""),
        FailureKind::MissedSlo(_) => ("SLO missed", 0, ""),
    };
    let (notes, counted) = match count {
        0 => (Vec::new(), name.to_owned()),
        _ if matches!(what.kind, FailureKind::Violation(_) | FailureKind::ForgedReads) => {
            (vec![english::count(count, noun), count.to_string()], english::count(count, name))
        }
        _ => (vec![english::count(count, noun), count.to_string()], format!("{count} {name}")),
    };
    let class = match what.class() {
        Some(FailureClass::Value) => "Value",
        Some(FailureClass::Omission) => "Omission",
        Some(FailureClass::Timing) => "Timing",
        None => "Liveness",
    };
    Row {
        labels: vec![format!("{class}: {name}"), english::capitalised(name), class.to_owned()],
        bars,
        notes,
        name: name.to_owned(),
        counted,
        event: what.finding().map(|it| it.event),
        ..Row::default()
    }
}
