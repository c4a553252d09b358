//! The headline: the most important fact about the run in at most twelve characters, with two
//! sentences that explain it.
//!
//! It is computed from the oracles' findings and from the same `Diagnosis` as the overview's fault
//! → error → failure strip. It therefore never reports a healthy cluster while that strip shows a
//! failure.

pub(crate) mod legacy_headline_aliases;
mod service_graph;
pub(crate) mod violation_headlines;

pub use violation_headlines::{BELIEFS, BROKEN, Kind, MILD, TOLD_OTHERWISE};
use violation_headlines::{LOG_DIVERGENCE, PERMANENT};

use super::cluster::dense_grid::Squares;
use super::summary::error_and_failure_types::{
    BACKLOG_MIN, Diagnosis, Error, Failure, FaultEffect, backlog,
};
use super::summary::{RunSummary, ShownFault, quorum_counts};
#[doc(hidden)]
pub use crate::compat::types::tui_overview_headline::*;
use crate::faults;
use crate::faults::FaultSpec;
use crate::faults::classes::gray::GRAY;
use crate::lab::session::outage_or_gray_failure;
use crate::lab::session::request_log::Status;
use crate::lab::text::fault_descriptions;
use crate::lab::{FaultStatus, MilestoneEvent};
use crate::oracles::finding::format_count;
use crate::oracles::{Finding, Severity};
use crate::sim::{Instant, NodeSnapshot, ProcessState, Role, Span};
use crate::tui::widgets::event_glyphs::{
    are_equals, awaits_leader, format_exact, format_over_bound, span,
};
use crate::tui::widgets::styled_row::capitalised;
use crate::tui::widgets::theme::StyleRole;

/// The headline reports recovery once no request has been slow or failed for this long, unless
/// other signs of failure remain.
const RECOVERY_DELAY: Span = Span::secs(1);
/// Time allowed for clients to find the new leader after a failover or repair. Requests that start
/// within it do not count as an ongoing failure.
const FAILOVER_GRACE: Span = Span::millis(300);
/// How long a cluster has to serve clients under a fault before the fault counts as tolerated.
const TOLERATED_AFTER: Span = Span::millis(500);

/// The headline of a run with no active fault and no failure.
pub(super) const HEALTHY: &str = "HEALTHY";

/// A short status in large letters, such as "NO LEADER", and the two sentences that explain it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Headline {
    /// The short status text in capitals, such as "NO LEADER".
    pub word: String,
    /// The theme style in which to draw the headline, which conveys its severity.
    pub ink: StyleRole,
    /// Two explanatory sentences: what happened, and its consequence.
    pub says: [String; 2],
}

impl Headline {
    fn new(word: &str, style: StyleRole, first: String, second: String) -> Headline {
        Headline { word: word.to_owned(), ink: style, says: [first, second] }
    }

    /// Returns whether the client-visible failure has ended, even if internal errors remain.
    pub(super) fn has_recovered(
        &self,
        summary: &RunSummary<'_>,
        diagnosis: &Diagnosis<'_>,
    ) -> bool {
        match diagnosis.failure {
            Some(Failure::Violation(_)) => self.ink == StyleRole::Leader,
            _ => failing(summary, diagnosis).is_none(),
        }
    }

    /// Computes the headline of a run.
    pub fn read(summary: &RunSummary<'_>) -> Headline {
        Headline::from_diagnosis(summary, &Diagnosis::from_summary(summary))
    }

    pub(super) fn from_diagnosis(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>) -> Headline {
        let is_leaderless = are_equals(&summary.moment.scene.nodes);
        safety_headline(summary, diagnosis)
            .or_else(|| quorum_lost(summary))
            .or_else(|| overloaded(summary, diagnosis))
            .or_else(|| if is_leaderless { None } else { leadership(summary) })
            .or_else(|| ongoing_violation(summary, MILD))
            .or_else(|| failing(summary, diagnosis))
            .or_else(|| if is_leaderless { ongoing_violation(summary, BELIEFS) } else { None })
            .or_else(|| new_fault_headline(summary, diagnosis))
            .or_else(|| gossip_progress(summary, diagnosis))
            .unwrap_or_else(|| serving_headline(summary, diagnosis))
    }
}

fn active_fault<'a>(summary: &'a RunSummary<'_>) -> Option<&'a ShownFault<'a>> {
    summary.fault.as_ref().filter(|shown_fault| shown_fault.stage != FaultStatus::Healed)
}

/// Returns the headline for the most serious safety violation in the current diagnosis, if there is
/// one.
fn safety_headline(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>) -> Option<Headline> {
    // After all faults are healed, stop reporting a violation once it is older than
    // `RECOVERY_DELAY`. Keep reporting one that did permanent damage, such as a lost write.
    let is_over = |finding: &Finding| {
        let is_healed = summary.fault.is_some() && active_fault(summary).is_none();
        is_healed
            && !PERMANENT.contains(&finding.property)
            && summary.ago(finding.at) > RECOVERY_DELAY
    };
    let failure = summary.broken.filter(|finding| !is_over(finding));
    let since = summary.violations_since();
    let is_shown = |finding: &&Finding| {
        finding.grade == Severity::Breach
            && (finding.at >= since || PERMANENT.contains(&finding.property))
    };
    let breaches = summary.moment.standing.iter().copied().filter(is_shown);
    let findings: Vec<&Finding> =
        breaches.filter(|_| diagnosis.is_unsafe()).chain(failure).collect();
    let of = |kind: &Kind| findings.iter().rfind(|finding| finding.property == kind.property);
    let Some((kind, finding)) = BROKEN.iter().find_map(|kind| Some((kind, *of(kind)?))) else {
        let custom = summary.moment.session.custom_protocol()?;
        return findings.iter().rev().find_map(|finding| {
            let description = custom.oracle(finding.property)?.says.to_owned();
            Some(Headline::new("VIOLATION", StyleRole::Error, sentence(&finding.text), description))
        });
    };
    let style =
        if finding.grade == Severity::Failure { StyleRole::Failure } else { StyleRole::Error };
    let versions = summary.stories.as_ref().filter(|_| LOG_DIVERGENCE.contains(&kind.property));
    if let Some(versions) = versions {
        let byzantine_nodes = fault_descriptions::names(&versions.byzantine, 2);
        let first = format!(
            "{byzantine_nodes} sent conflicting values for entry {}.",
            versions.sequence_number
        );
        return Some(Headline::new(kind.word, style, first, kind.means.to_owned()));
    }
    let evidence = summary.moment.session.evidence(finding);
    let is_read = matches!(kind.property, "linearizable" | "regular");
    let word = if is_read && evidence.is_invented_value() { "WRONG VALUE" } else { kind.word };
    Some(Headline::new(
        word,
        style,
        sentence(&fault_descriptions::headline(&evidence)),
        kind.means.to_owned(),
    ))
}

/// Returns the headline for the first property in `kinds` that has an ongoing finding. `kinds` is
/// ordered from most to least serious.
fn ongoing_violation(summary: &RunSummary<'_>, kinds: &[Kind]) -> Option<Headline> {
    let session = summary.moment.session;
    // An oracle reports "gray failure" for any fault that health checks miss. Skip that finding if
    // the active fault is of another failure class, so the headline does not mislabel it.
    let is_gray =
        active_fault(summary).is_none_or(|f| faults::class(&f.fault.spec).digit == GRAY.digit);
    let is_shown = |finding: &&&Finding| {
        (is_gray || finding.property != "gray failure")
            && !outage_or_gray_failure::is_plain_outage(session, finding)
    };
    let still_active = || summary.moment.standing.iter().filter(is_shown);
    let of = |kind: &Kind| still_active().rfind(|finding| finding.property == kind.property);
    let (kind, finding) = kinds.iter().find_map(|kind| Some((kind, of(kind)?)))?;
    let style =
        if finding.grade == Severity::Failure { StyleRole::Failure } else { StyleRole::Error };
    let evidence = session.evidence(finding);
    let found = || sentence(&fault_descriptions::headline(&evidence));
    let (first, second) = match kind.property {
        "served" => {
            let Some(now) = service_graph::describe_outage(summary) else {
                let which = if summary.unserved().is_some() { "Most requests" } else { "Requests" };
                let first = format!("{which} succeed again.");
                return Some(Headline::new(
                    "RECOVERING",
                    style,
                    first,
                    describe_latest_fault(summary).unwrap_or_default(),
                ));
            };
            (now, describe_latest_fault(summary).unwrap_or_else(|| kind.means.to_owned()))
        }
        "whole" | "responsive" => {
            let degraded = summary.levels.as_ref().filter(|levels| levels.is_degraded());
            (
                degraded.map_or_else(found, service_graph::describe_worst_impact),
                kind.means.to_owned(),
            )
        }
        "progress" | "metastable" | "gray failure" => {
            (describe_latest_fault(summary).unwrap_or_else(found), kind.means.to_owned())
        }
        _ => (found(), kind.means.to_owned()),
    };
    Some(Headline::new(kind.word, style, first, second))
}

pub(super) fn sentence(text: &str) -> String {
    format!("{}.", capitalised(text.trim_end_matches('.')))
}

/// Describes what the newest fault did, and how long ago.
fn describe_latest_fault(summary: &RunSummary<'_>) -> Option<String> {
    let shown_fault = summary.fault.as_ref()?;
    let class = faults::class(&shown_fault.fault.spec).title();
    Some(sentence(&match (shown_fault.stage, shown_fault.healed) {
        (FaultStatus::Healed, _)
            if matches!(shown_fault.fault.spec, FaultSpec::CrashRecovery { .. }) =>
        {
            format!("{}, then restarted", shown_fault.did)
        }
        (FaultStatus::Healed, Some(at)) => format!("the {class} fault ended {}", ago(summary, at)),
        (FaultStatus::Healed, None) => format!("the {class} fault has ended"),
        // A `Kill` fault's description is in the present tense ("… refuses connections"), so do not
        // append how long ago it happened.
        (FaultStatus::Active, _) if matches!(shown_fault.fault.spec, FaultSpec::Kill { .. }) => {
            shown_fault.did.clone()
        }
        (FaultStatus::Active, _) if fault_descriptions::is_sudden(&shown_fault.fault.spec) => {
            // Say how long ago the fault took effect, not how long ago it was injected. The two
            // differ if the fault had to wait for its target, such as a leader to be elected.
            let session = summary.moment.session;
            let acted =
                session.activation_of(shown_fault.fault.id).and_then(|id| session.record(id));
            format!(
                "{} {}",
                shown_fault.did,
                ago(summary, acted.map_or(shown_fault.at, |record| record.at))
            )
        }
        _ => shown_fault.did.clone(),
    }))
}

fn ago(summary: &RunSummary<'_>, at: Instant) -> String {
    match summary.ago(at) {
        elapsed if elapsed < Span::millis(1) => "just now".to_owned(),
        elapsed => format!("{} ago", span(elapsed)),
    }
}

/// Returns a headline if the cluster has no leader or more than one.
fn leadership(summary: &RunSummary<'_>) -> Option<Headline> {
    let mut running =
        summary.moment.scene.nodes.iter().filter(|node| node.life == ProcessState::Up);
    match summary.leaders().as_slice() {
        [] => running.any(|node| awaits_leader(node.glance.role)).then(|| leaderless(summary)),
        [new, .., old] if new.glance.role.is_alone() => {
            let role = summary.moment.words().role(new.glance.role);
            let is_replaced = new.glance.epoch > old.glance.epoch;
            let (new, old) = (new.address, old.address);
            let (word, first) = if is_replaced {
                ("STALE LEADER", format!("{new} replaced {old}, which has not stepped down."))
            } else {
                ("SPLIT BRAIN", format!("{new} and {old} both claim to be {role}."))
            };
            Some(Headline::new(
                word,
                StyleRole::Error,
                first,
                describe_latest_fault(summary).unwrap_or_default(),
            ))
        }
        _ => None,
    }
}

fn leaderless(summary: &RunSummary<'_>) -> Headline {
    let next =
        match (quorum_counts::votes(summary), quorum_counts::next_to_ask(summary), summary.noticed)
        {
            (Some(quorum_counts::Votes { candidate, have, need, .. }), ..) => {
                format!("{candidate} is a candidate, with {have} of the {need} votes it needs.")
            }
            (None, Some((who, left)), _) => {
                format!("{who}'s election timeout ends in {}.", span(left))
            }
            (None, None, Some((_, who, target))) => format!("{who} suspects {target}."),
            (None, None, None) => "No node has noticed yet.".to_owned(),
        };
    // At startup, before any election or fault, it is normal to have no leader, so report
    // "STARTING".
    if summary.gap.is_none() && summary.fault.is_none() {
        let nodes = format_count(summary.moment.scene.nodes.len(), "node");
        return Headline::new(
            "STARTING",
            StyleRole::Title,
            format!("{nodes}, no leader yet."),
            next,
        );
    }
    let first =
        describe_latest_fault(summary).unwrap_or_else(|| "The leader has stepped down.".to_owned());
    Headline::new("NO LEADER", StyleRole::Error, first, next)
}

/// Returns the "OVERLOAD" headline if an active load fault has caused a node's queue to build up.
fn overloaded(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>) -> Option<Headline> {
    active_fault(summary).filter(|shown_fault| {
        FaultEffect::from_fault(&shown_fault.fault.spec) == FaultEffect::ExtraLoad
    })?;
    let Some(Error::Backlog { node, .. }) = diagnosis.error else { return None };
    let style = if diagnosis.failure.is_some() { StyleRole::Failure } else { StyleRole::Error };
    let nodes = summary.moment.scene.nodes.iter();
    let who = match nodes.filter(|node| node.inbox >= BACKLOG_MIN).count() {
        1 => node.to_string(),
        several => format_count(several, "node"),
    };
    Some(Headline::new(
        "OVERLOAD",
        style,
        describe_latest_fault(summary)?,
        format!("{who} cannot keep up."),
    ))
}

/// Returns a headline if more nodes have crashed than the protocol tolerates.
fn quorum_lost(summary: &RunSummary<'_>) -> Option<Headline> {
    let voters = summary.moment.session.scenario().deciders(&summary.moment.scene.nodes);
    let (all, tolerated) = (voters.nodes.len(), voters.spare);
    let up = voters.nodes.iter().filter(|node| node.life != ProcessState::Down).count();
    (all - up > tolerated && tolerated > 0).then(|| {
        let counted = format!("{up} of {all} running, {} needed.", all - tolerated);
        let first = describe_latest_fault(summary)
            .unwrap_or_else(|| "Too many nodes have crashed.".to_owned());
        let word = if quorum_counts::uses_single_quorum(summary.moment) {
            "NO QUORUM"
        } else {
            "NODES DOWN"
        };
        Headline::new(word, StyleRole::Error, first, counted)
    })
}

/// Returns a headline if requests are timing out or missing the SLO.
fn failing(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>) -> Option<Headline> {
    if let Some(levels) = &summary.levels {
        return service_graph::failing(summary, diagnosis, levels);
    }
    let (session, counts) = (summary.moment.session, diagnosis.counts);
    diagnosis.failure?;
    let first =
        describe_latest_fault(summary).unwrap_or_else(|| "No fault has been injected.".to_owned());
    // `repaired` is the time of the latest heal or failover. Only requests that began at least
    // `FAILOVER_GRACE` after it can show that the system is still failing.
    let repaired = summary.fault.as_ref().and_then(|shown_fault| shown_fault.healed);
    let repaired = repaired.max(summary.leads.filter(|_| summary.fault.is_some()).map(|led| led.0));
    let began_after_repair =
        |latency: Span| repaired.is_none_or(|at| latency + FAILOVER_GRACE <= summary.ago(at));
    let last = session.requests().last_slow_or_failed(session.next_record()).filter(|last| {
        let persists = repaired.is_none() && active_fault(summary).is_some_and(keeps_harming);
        let is_recent = persists || summary.ago(last.at) <= RECOVERY_DELAY;
        last.at >= summary.since()
            && is_recent
            && began_after_repair(summary.ago(last.at) + last.latency)
    });
    let slo = diagnosis.slo.unwrap_or(Span::LONGEST);
    let overdue = summary.calls.waiting.filter(|(_, waited)| *waited > slo);
    let mut responses = session.requests().newest(session.next_record());
    let response = responses.find(|request| request.status != Status::Failed);
    let silence = response.map_or(summary.ago(Instant::ZERO), |last| summary.ago(last.at));
    let (word, second) = match overdue {
        Some(_) if silence > slo && repaired.is_none_or(|at| summary.ago(at) > slo) => {
            ("UNAVAILABLE", format!("No response for {}.", format_over_bound(silence, slo)))
        }
        _ if last.is_some() && counts.failed > 0 => {
            let all = format_count(counts.total(), "request");
            ("DEGRADED", format!("{} of {all} {}.", counts.failed, summary.timeout_label()))
        }
        _ if last.is_some() => {
            let all = format_count(counts.total(), "response");
            ("DEGRADED", format!("{} of {all} took over {}.", counts.slow, format_exact(slo)))
        }
        Some(_) => {
            let is_draining =
                repaired.is_some_and(|at| !has_overdue_since(summary, at + FAILOVER_GRACE, slo));
            let word = if is_draining { "RECOVERING" } else { "DEGRADED" };
            (
                word,
                format!(
                    "{} waiting for over {}.",
                    format_count(diagnosis.overdue, "request"),
                    format_exact(slo)
                ),
            )
        }
        // No request is late right now, but report the run as not yet recovered if a node still has
        // a long queue.
        None => {
            let Some(Error::Backlog { node, queued }) = backlog(summary) else { return None };
            let word = if active_fault(summary).is_some() { "DEGRADED" } else { "RECOVERING" };
            (word, format!("{queued} messages are queued at {node}."))
        }
    };
    Some(Headline::new(word, StyleRole::Failure, first, second))
}

fn has_overdue_since(summary: &RunSummary<'_>, since: Instant, slo: Span) -> bool {
    let mut open = summary.moment.session.panel().truth().history().open();
    open.any(|request| request.called_at >= since && summary.ago(request.called_at) > slo)
}

/// Returns whether a fault keeps causing harm for as long as it is active. This is false for a
/// crash or a pause, because the cluster fails over and then carries on without the node.
fn keeps_harming(shown_fault: &ShownFault<'_>) -> bool {
    !matches!(
        FaultEffect::from_fault(&shown_fault.fault.spec),
        FaultEffect::NodesDown | FaultEffect::Paused
    )
}

/// Returns a headline that names a newly injected fault, such as "CRASHED". Returns `None` once a
/// failover or a client-visible failure has occurred, or the fault has been tolerated for long
/// enough.
fn new_fault_headline(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>) -> Option<Headline> {
    let shown_fault = active_fault(summary)?;
    let is_proven = summary.ago(shown_fault.at) > TOLERATED_AFTER && summary.calls.ended > 0;
    let is_growing = matches!(diagnosis.error, Some(Error::Backlog { .. }));
    if is_proven && !is_growing || summary.leads.is_some() || diagnosis.failure.is_some() {
        return None;
    }
    let spec = &shown_fault.fault.spec;
    let targets = summary.moment.session.targets_of(shown_fault.fault.id).unwrap_or_default();
    let hits_leader = summary.leaders().first().is_some_and(|node| targets.contains(&node.address));
    let is_silent =
        matches!(FaultEffect::from_fault(spec), FaultEffect::Paused | FaultEffect::LostBothWays);
    let second = match (summary.noticed, quorum_counts::next_to_ask(summary)) {
        _ if !targets.iter().any(|target| target.is_node()) => client_impact(summary, diagnosis),
        (Some((at, who, _)), _) => {
            format!("{who} noticed after {}.", span(at.since(shown_fault.at)))
        }
        (None, Some((who, left))) if hits_leader && is_silent => {
            format!("{who}'s election timeout ends in {}.", span(left))
        }
        (None, _) if summary.flow.is_some() => client_impact(summary, diagnosis),
        (None, _) => "No node has noticed.".to_owned(),
    };
    Some(Headline::new(
        fault_descriptions::loud(spec),
        StyleRole::Active,
        describe_latest_fault(summary)?,
        second,
    ))
}

/// For a gossip protocol, returns a headline that says how many nodes have the newest update.
fn gossip_progress(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>) -> Option<Headline> {
    let nodes = &summary.moment.scene.nodes;
    let informed = Squares::of(summary).informed(nodes)?;
    let word = if informed < summary.up() { "SPREADING" } else { "CONVERGED" };
    let first = format!("The newest update is on {informed} of {} nodes.", nodes.len());
    let second =
        describe_latest_fault(summary).unwrap_or_else(|| client_impact(summary, diagnosis));
    Some(Headline::new(word, StyleRole::Leader, first, second))
}

/// Returns the default headline, such as "HEALTHY" or "TOLERATED", for a run that is serving its
/// clients.
fn serving_headline(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>) -> Headline {
    let leader = summary.leaders().first().copied().filter(|node| node.glance.role.is_alone());
    let fault = active_fault(summary);
    let mut milestones = summary.moment.session.milestones();
    let first_election = milestones.find(|it| matches!(it.what, MilestoneEvent::Leads { .. }));
    let replaced = summary.leads.filter(|(at, _)| first_election.is_some_and(|it| it.at < *at));
    let failover = replaced.zip(fault).zip(leader);
    let word = match (diagnosis.failure, fault) {
        (Some(_), _) => "RECOVERED",
        (None, Some(_)) if failover.is_some() => "FAILOVER",
        (None, Some(_)) if diagnosis.error.is_none() => "LATENT",
        (None, Some(_)) => "TOLERATED",
        (None, None) => HEALTHY,
    };
    let role = |node: &NodeSnapshot| summary.moment.words().role(node.glance.role);
    let (first, second) = match (failover, describe_latest_fault(summary), leader) {
        (Some((((at, first), fault), leader)), ..) => {
            let failover_text = format!("Failover took {}.", span(at.since(fault.at)));
            let second = if first == leader.address {
                failover_text
            } else {
                client_impact(summary, diagnosis)
            };
            (format!("{} is the new {}.", leader.address, role(leader)), second)
        }
        (None, Some(cause), _) => (cause, client_impact(summary, diagnosis)),
        (None, None, Some(leader)) => {
            let follows =
                |node: &&NodeSnapshot| matches!(node.glance.role, Role::Follower | Role::Backup);
            let others: Vec<_> = summary.moment.scene.nodes.iter().filter(follows).collect();
            let others = others
                .first()
                .map(|one| format!(", with {}", format_count(others.len(), role(one))));
            let first = format!(
                "{} is the {}{}.",
                leader.address,
                role(leader),
                others.unwrap_or_default()
            );
            (first, client_impact(summary, diagnosis))
        }
        (None, None, None) => {
            let noun = if summary.flow.is_some() { "instance" } else { "node" };
            (
                format!("{} running.", format_count(summary.up(), noun)),
                client_impact(summary, diagnosis),
            )
        }
    };
    Headline::new(word, StyleRole::Leader, first, second)
}

/// Returns a sentence about client latency or recovery, for use when no request is overdue.
fn client_impact(summary: &RunSummary<'_>, diagnosis: &Diagnosis<'_>) -> String {
    match (diagnosis.failure, diagnosis.slo) {
        _ if summary.moment.scene.clients == 0 => "This run has no clients.".to_owned(),
        (Some(Failure::Violation(_)), _) if summary.flow.is_none() => {
            "No new violation has occurred.".to_owned()
        }
        (Some(_), _) => "Service is back to normal.".to_owned(),
        _ if diagnosis.counts.total() == 0 => "No request has finished yet.".to_owned(),
        (None, Some(slo)) => format!("Latency is within the {} SLO.", format_exact(slo)),
        (None, None) => format!("No request has {}.", summary.timeout_label()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::ORACLES;
    use crate::tui::widgets::big_text::{Size, width};

    #[test]
    fn every_property_has_a_headline_that_fits() {
        for oracle in ORACLES {
            let mut kinds = BROKEN.iter().chain(MILD).chain(BELIEFS);
            let found = kinds.any(|kind| kind.property == oracle.property);
            assert!(found != TOLD_OTHERWISE.contains(&oracle.property), "{}", oracle.property);
        }
        for kind in BROKEN.iter().chain(MILD).chain(BELIEFS) {
            assert!(kind.word.len() <= 12 && kind.means.ends_with('.'), "{}", kind.word);
            assert!(width(kind.word, Size::Small) <= 56, "{}", kind.word);
        }
    }

    #[test]
    fn node_names_stay_lowercase() {
        assert_eq!(sentence("n1 crashed"), "n1 crashed.");
        assert_eq!(sentence("zone a lost power"), "Zone a lost power.");
    }
}
