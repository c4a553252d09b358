//! States the measurements of one run in English.

use super::attacks::START;
use super::clusters::SLO;
use super::clusters::Service;
use super::verdict::{Observations, Window};
use crate::oracles::display_names::for_property;
use crate::oracles::finding::{format_exact, format_rounded};
use crate::sim::{Instant, Span};

pub(super) fn measured(run: &Observations) -> String {
    if let Some(finding) = &run.violation {
        let property = for_property(finding.property).guarantee;
        return format!("The safety property \"{property}\" was violated {}.", after(finding.at));
    }
    if let Some(finding) = &run.unpromised {
        let harm = for_property(finding.property).violation;
        return format!(
            "There was a {harm} {}. The protocol does not promise to prevent that.",
            after(finding.at)
        );
    }
    if matches!(run.service, Service::Membership | Service::Detector) {
        return detections(run);
    }
    let has_writes = run.windows.last().is_some_and(|last| last.writes_succeeded > 0);
    let progress = match run.service {
        Service::Transactions if run.blocked.is_some() => {
            ", but a running participant was still in doubt at the end, holding its locks"
        }
        Service::Transactions if run.was_in_doubt && !has_writes => {
            " and the open transactions finished, but no new one committed"
        }
        Service::Transactions if !has_writes => ", but no new transaction committed",
        Service::Transactions if run.was_in_doubt => {
            ", and the transactions in doubt eventually finished"
        }
        _ if !has_writes => ", but there was no progress",
        _ if run.divergent.is_some() => ", but the replicas were still divergent at the end",
        _ => "",
    };
    format!("Safety held{progress}. {}", requests(&run.windows))
}

fn requests(windows: &[Window]) -> String {
    let sentences = windows.iter().enumerate().map(|(index, window)| {
        let share = match (window.in_time, window.requests) {
            (0, all) => format!("none of {all}"),
            (some, all) if some == all => format!("all {all}"),
            (some, all) => format!("{some} of {all}"),
        };
        let [from, to, limit] = [window.period.start, window.period.end, SLO].map(format_exact);
        let only_reads = window.in_time > 0 && window.writes_succeeded == 0;
        let kind = if only_reads { ", all of them reads" } else { "" };
        if index == 0 {
            format!("From {from} to {to}, {share} requests succeeded within {limit}{kind}.")
        } else {
            format!("From {from} to {to}, {share} did{kind}.")
        }
    });
    sentences.collect::<Vec<_>>().join(" ")
}

fn detections(run: &Observations) -> String {
    let accuracy = match (run.service, run.false_suspicion) {
        (Service::Membership, _) => "No live member was declared dead.".to_owned(),
        (_, Some(at)) => format!("A live node was falsely suspected {}.", after(at)),
        (_, None) => "No correct node suspected a live one.".to_owned(),
    };
    match (run.undetected_crash, run.first_detection) {
        (Some(_), _) => format!("A crash was not detected in time. {accuracy}"),
        (None, Some(at)) if run.false_suspicion.is_none() => {
            format!("A crashed node was first detected {}. {accuracy}", after(at))
        }
        _ => accuracy,
    }
}

fn after(at: Instant) -> String {
    format!("{} after the injection", format_rounded(Span(at.0.saturating_sub(START.0))))
}
