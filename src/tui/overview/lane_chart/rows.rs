//! The rows of the lanes. Each draws only what its label names.

use super::marks;
use crate::causes::attribution::Blame;
use crate::faults;
use crate::lab::FaultStatus;
use crate::lab::assessment::{
    AssessedFault, Assessment, Bar, ErrorKind, Failure, FailureKind, Lane, properties,
};
use crate::lab::session::request_log::Counts;
use crate::lab::text::fault_descriptions::{fault_name, names};
use crate::oracles::display_names::{self, FailureClass};
use crate::oracles::finding::format_count;
use crate::sim::collections::Sort;
use crate::sim::{EventId, Instant};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::assessment_text as text;
use crate::tui::widgets::event_glyphs::planned;
use crate::tui::widgets::styled_row::capitalised;

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Row {
    /// Alternative labels, longest first.
    pub labels: Vec<String>,
    pub bars: Vec<Bar>,
    /// The periods in which a fault is latent.
    pub latent: Vec<Bar>,
    /// Alternative texts in place of the bars, longest first.
    pub remarks: Vec<String>,
    /// Alternative texts for the end of the row, longest first.
    pub notes: Vec<String>,
    pub is_cause: bool,
    /// Whether it stands for several lanes. Its longest label then lists them, as its notes do.
    pub is_shared: bool,
    /// Whether it only says that its group has no lane.
    pub is_empty: bool,
    /// The record at which it began, or an example.
    pub event: Option<EventId>,
    /// How a row that it shares with others lists it, and with its count.
    name: String,
    counted: String,
}

impl Row {
    fn empty(label: &str) -> Row {
        Row { labels: vec![label.to_owned()], is_empty: true, ..Row::default() }
    }
}

/// Returns the rows of the faults, the errors and the failures. Each group has at least one, and
/// together they have at most `room`.
pub(crate) fn read(summary: &RunSummary<'_>, room: usize) -> [Vec<Row>; 3] {
    let run = &summary.assessment;
    let failures: Vec<Row> = run.failure_lanes().into_iter().map(|it| failure(run, it)).collect();
    let errors = errors(run);
    // A fault has many side effects, which would leave no height for the latency.
    let wanted = [run.faults.len(), errors.len().min(room.div_ceil(2)), failures.len()];
    let mut shares = [1; 3];
    // The faults get two turns, because each has a verdict of its own.
    for group in [0, 0, 2, 1].into_iter().cycle().take(4 * room) {
        shares[group] +=
            usize::from(shares[group] < wanted[group] && shares.iter().sum::<usize>() < room);
    }
    [
        faults(summary, shares[0]),
        fitted(errors, shares[1], "error"),
        if failures.is_empty()
            && !summary.moment.session.is_in_lesson()
            && summary.assessment.violation().is_some()
        {
            vec![Row {
                labels: ["None noticed by clients", "None"].map(String::from).into(),
                ..Row::empty("")
            }]
        } else {
            fitted(failures, shares[2], "failure")
        },
    ]
}

/// Keeps `count` rows. If there are more, the last one stands for all that are left, and says so.
fn fitted(mut rows: Vec<Row>, count: usize, noun: &str) -> Vec<Row> {
    if rows.is_empty() {
        return vec![Row::empty("None")];
    }
    let others = if rows.len() > count { rows.split_off(count - 1) } else { Vec::new() };
    rows.order_by_key(|row| row.bars.iter().map(|bar| bar.start).min());
    if others.is_empty() {
        return rows;
    }
    // A bare number would read as that of the requests that failed.
    let label = match (rows.is_empty(), others.len()) {
        (true, count) => format!("{count} kinds of {noun}"),
        (false, count) => format!("{count} other kinds"),
    };
    let list = |rows: &[Row], part: fn(&Row) -> &str| {
        let listed = rows.iter().map(part).collect::<Vec<_>>().join(", ");
        if rows.len() == others.len() { listed } else { listed + " etc." }
    };
    let parts = (2..=others.len()).rev().map(|kept| &others[..kept]).chain(others.chunks(1));
    let lists = parts.flat_map(|rows| [list(rows, |it| &it.counted), list(rows, |it| &it.name)]);
    let notes: Vec<String> = lists.collect();
    rows.push(Row {
        labels: vec![capitalised(&notes[0]), label],
        is_shared: true,
        notes,
        bars: others.iter().flat_map(|row| row.bars.clone()).collect(),
        ..Row::default()
    });
    rows
}

fn whole_run(summary: &RunSummary<'_>) -> Counts {
    let run = &summary.assessment;
    Counts { slow: run.slow_requests(), ..run.counts_since(Instant::ZERO) }
}

/// Gives the newest faults a row each, and the older ones one row together.
fn faults(summary: &RunSummary<'_>, count: usize) -> Vec<Row> {
    let all = &summary.assessment.faults;
    if all.is_empty() {
        let first = planned(summary.moment.session).map(|at| summary.when(at));
        let notes = Vec::from_iter(first.map(|at| format!("first at {at}")));
        return vec![Row { notes, ..Row::empty("None injected") }];
    }
    let mut rows: Vec<Row> = all.iter().map(|it| fault(summary, it)).collect();
    if rows.len() > count {
        let older: Vec<Row> = rows.drain(..=all.len() - count).collect();
        let ids = all[..older.len()].iter().map(|it| it.fault.id);
        let blames: Vec<_> = ids.map(|id| (id, summary.blames.get(&id))).collect();
        let listed = blames.iter().map(|it| it.0.to_string()).collect::<Vec<_>>().join(", ");
        let number = format_count(older.len(), "fault");
        let together = Row {
            labels: vec![format!("{number}: {listed}"), number],
            notes: marks::of_several(&blames, whole_run(summary)),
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
        Some(blame) => marks::of_one(blame, &summary.blames, whole_run(summary)),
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
        ..Row::default()
    }
}

/// Lists one row for each name. The errors that last come first.
fn errors(run: &Assessment<'_>) -> Vec<Row> {
    let mut rows: Vec<Row> = Vec::new();
    for Lane { what, bars } in run.error_lanes() {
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
        let (labels, counted) = (vec![capitalised(&name)], name.clone());
        let event = what.finding().map(|it| it.event);
        rows.push(Row { labels, bars, notes, event, name, counted, ..Row::default() });
    }
    let current = run.error().map(|error| text::error(run, error).name);
    rows.order_by_key(|row| {
        (Some(&row.name) != current.as_ref(), row.bars.iter().all(|bar| bar.end < run.now))
    });
    if rows.is_empty() { Vec::from_iter(direct_errors(run)) } else { rows }
}

/// Names the faults' immediate effects without repeating their bars. A fault that has acted has made
/// an error, so the group must not say that there is none.
fn direct_errors(run: &Assessment<'_>) -> Option<Row> {
    let named = run.direct_errors().map(|(fault, error)| (fault, text::error(run, &error).name));
    let (label, remarks) = match &named.collect::<Vec<_>>()[..] {
        [] => return None,
        [(fault, name)] => {
            let (id, lasts) =
                (fault.fault.id, if fault.healed.is_some() { "lasted" } else { "lasts" });
            (capitalised(name), vec![format!("as long as {id} {lasts}"), format!("with {id}")])
        }
        several => {
            let each = several.iter().map(|(fault, name)| format!("{name} ({})", fault.fault.id));
            let ids = several.iter().map(|(fault, _)| fault.fault.id.to_string());
            let remarks = [
                each.collect::<Vec<_>>().join(", "),
                format!("of {}", ids.collect::<Vec<_>>().join(", ")),
            ];
            ("Direct effects".to_owned(), remarks.into())
        }
    };
    Some(Row { labels: vec![label], remarks, ..Row::default() })
}

fn failure(run: &Assessment<'_>, Lane { what, bars }: Lane<Failure<'_>>) -> Row {
    let counts = run.counts_since(Instant::ZERO);
    let (name, count, noun) = match &what.kind {
        FailureKind::Violation(it) if properties::is_bad_read(it) => (
            if counts.wrong_reads > 0 { "wrong read" } else { "stale read" },
            counts.wrong(),
            "read",
        ),
        FailureKind::Violation(it) => (display_names::error_name(it.property), 0, ""),
        FailureKind::Stall(it) => (display_names::error_name(it.property), 0, ""),
        FailureKind::Failed => (text::fate(counts), counts.failed(), "request"),
        FailureKind::Slow => ("slow", run.slow_requests(), "request"),
        FailureKind::Degraded(FailureClass::Timing) => ("slow or stuck", 0, ""),
        FailureKind::Degraded(_) => ("partial", 0, ""),
        FailureKind::MissedSlo(_) => ("SLO missed", 0, ""),
    };
    let (notes, counted) = match count {
        0 => (Vec::new(), name.to_owned()),
        _ if what.violation().is_some() => {
            (vec![format_count(count, noun), count.to_string()], format_count(count, name))
        }
        _ => (vec![format_count(count, noun), count.to_string()], format!("{count} {name}")),
    };
    let class = match what.class() {
        Some(FailureClass::Value) => "Value",
        Some(FailureClass::Omission) => "Omission",
        Some(FailureClass::Timing) => "Timing",
        None => "Liveness",
    };
    Row {
        labels: vec![format!("{class}: {name}"), capitalised(name), class.to_owned()],
        bars,
        notes,
        name: name.to_owned(),
        counted,
        event: what.finding().map(|it| it.event),
        ..Row::default()
    }
}
