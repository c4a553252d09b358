//! Chooses the two sentences beside the headline's word, from the state of the run.
//!
//! The first says what happened and the second, which is often empty, what follows from it. While
//! the run plays, the sentences leave out details that would change before they could be read.
//!
//! A sentence about an error or a failure never names a fault. The fault would read as the cause,
//! and only a rerun without it can show that.
//!
//! A *finding* is an oracle's report that a property was violated. If a run has several findings of
//! one property, `summary.subject` holds the one that the lab has chosen to explain, and
//! `in_place_of` substitutes it, so that all screens name the same finding.

use faultlab_lab::assessment::{
    AssessedFault, Assessment, FaultEffect, State, Symptom, properties,
};
use faultlab_lab::session::fault_log::Failover;
use faultlab_lab::text::{fault_descriptions, findings};
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::oracles::errors::gray_failure;
use faultlab_protocols::oracles::failures::windowed_slos::{SERVED, SLOWDOWN_KIND, WHOLE};
use faultlab_protocols::oracles::progress::{consensus_progress, metastable};
use faultlab_sim::Role;
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_support::english;

use super::sentences::{self, client_impact, latest_fault};
use super::{service_graph, topic};
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::summary::quorum_counts::{self, Votes};
use crate::tui::widgets::assessment_text;

const NO_SENTENCES: [String; 2] = [String::new(), String::new()];

const fn one_sentence(text: String) -> [String; 2] {
    [text, String::new()]
}

/// Returns the two sentences for the state of the run. Either may be empty.
pub(super) fn of(summary: &RunSummary<'_>) -> [String; 2] {
    let assessment = &summary.assessment;
    let cluster = &assessment.cluster;
    if summary.is_playing && changes_too_fast_to_read(assessment) {
        return NO_SENTENCES;
    }
    match assessment.state {
        State::Unsafe(finding) => {
            explain_violation(summary, summary.subject.finding.as_ref().unwrap_or(finding))
        }
        State::Ongoing(_) | State::Stalled(_) => match assessment.state_finding() {
            Some(finding) => explain_ongoing(summary, summary.subject.in_place_of(finding)),
            None => NO_SENTENCES,
        },
        // Use the perfect tense, because a node may restart while the sentence is being read.
        State::Down if summary.is_playing => one_sentence("Every node has gone down.".to_owned()),
        State::Down => one_sentence("No node is running.".to_owned()),
        State::NoQuorum => match assessment_text::voters(assessment).first() {
            Some(voters) => one_sentence(english::sentence(voters)),
            None => NO_SENTENCES,
        },
        State::Overloaded => one_sentence(sentences::overload(assessment)),
        State::Spreading | State::Converged => explain_spreading(summary),
        State::Starting | State::NoLeader => one_sentence(election_progress(summary)),
        State::StaleLeader { old, new } => {
            one_sentence(format!("{new} replaced {old}, which has not stepped down."))
        }
        State::SplitBrain(one, other) => {
            let role = cluster.leaders.first().map_or(Role::Leader, |(_, status)| status.role);
            let role_name = summary.view.terminology().role(role);
            one_sentence(format!("{one} and {other} both claim to be {role_name}."))
        }
        State::Unavailable(symptom) | State::Degraded(symptom) | State::Recovering(symptom) => {
            one_sentence(sentences::symptom(summary, symptom))
        }
        State::SloMissed => one_sentence(service_graph::missed_slo(assessment)),
        State::Backlogged => one_sentence(sentences::symptom(summary, Symptom::Backlog)),
        State::Exposed => one_sentence(sentences::detection(assessment).unwrap_or_default()),
        State::Armed => one_sentence(latest_fault(summary).unwrap_or_default()),
        State::Unnoticed | State::Detected | State::Injected => {
            [latest_fault(summary).unwrap_or_default(), reaction(summary)]
        }
        State::Lagging(finding) => {
            one_sentence(describe_finding(assessment, summary.subject.in_place_of(finding)))
        }
        State::Recovered | State::Failover | State::Latent | State::Tolerated | State::Healthy => {
            explain_serving(summary)
        }
    }
}

/// Returns whether the sentences for the state would be out of date before they could be read.
fn changes_too_fast_to_read(assessment: &Assessment<'_>) -> bool {
    match assessment.state {
        // These sentences count votes or updated nodes. The sentence about the followed election or
        // update (see `topic`) is shown instead.
        State::Starting | State::NoLeader | State::Spreading | State::Converged => true,
        // The sentence would be "No request has finished yet."
        State::Healthy => {
            assessment.cluster.has_clients && assessment.current.requests.counts.total() == 0
        }
        _ => false,
    }
}

/// Counts the nodes that have the newest update. Says nothing if the picture follows one update,
/// which may be an older one.
fn explain_spreading(summary: &RunSummary<'_>) -> [String; 2] {
    let follows_update = topic::has_spread(summary).is_some();
    if follows_update {
        return NO_SENTENCES;
    }
    let cluster = &summary.assessment.cluster;
    one_sentence(format!(
        "The newest update is on {} of {} running nodes.",
        cluster.informed, cluster.running
    ))
}

/// Explains a safety violation.
fn explain_violation(summary: &RunSummary<'_>, finding: &Finding) -> [String; 2] {
    let assessment = &summary.assessment;
    let description = match summary.equivocation() {
        Some(equivocation) if properties::is_divergence(finding) => format!(
            "{} sent conflicting values for entry {}.",
            fault_descriptions::names(&equivocation.byzantine, 2),
            equivocation.sequence_number
        ),
        _ => describe_finding(assessment, finding),
    };
    [with_time(summary, finding, &description), meaning(assessment, finding)]
}

/// Explains an error or a failure that an oracle has found and that is still going on.
fn explain_ongoing(summary: &RunSummary<'_>, finding: &Finding) -> [String; 2] {
    let assessment = &summary.assessment;
    // `SERVED` is the oracle for the share of requests that succeed.
    let is_outage = properties::is(finding, &[&SERVED]);
    if is_outage {
        let outage = service_graph::outage(summary);
        return one_sentence(outage.unwrap_or_else(|| describe_finding(assessment, finding)));
    }

    if let Some(unsaved) = findings::unsaved_outcome(assessment.session, finding) {
        let consequence = "On its disk, that transaction is still in doubt.";
        return [english::sentence(&unsaved), consequence.to_owned()];
    }

    // These two oracles check that responses are complete, and not far slower than before the
    // fault.
    let is_degradation = properties::is(finding, &[&WHOLE, &SLOWDOWN_KIND]);
    let description = if is_degradation {
        describe_degradation(assessment, finding)
    } else if gets_only_general_meaning(summary, finding) {
        return one_sentence(meaning(assessment, finding));
    } else {
        describe_finding(assessment, finding)
    };

    if finding.is_safety() {
        [with_time(summary, finding, &description), meaning(assessment, finding)]
    } else {
        [description, meaning(assessment, finding)]
    }
}

/// Describes the worst impact on a service graph's clients, or else the finding itself.
fn describe_degradation(assessment: &Assessment<'_>, finding: &Finding) -> String {
    match &assessment.levels {
        Some(levels) if levels.is_degraded() => service_graph::worst_impact(levels),
        _ => describe_finding(assessment, finding),
    }
}

/// Returns whether the headline leaves out a finding's details. It does for a stall, a metastable
/// failure and a gray failure. It also does if, for example, the finding is about n2's health while
/// the picture follows n3's.
fn gets_only_general_meaning(summary: &RunSummary<'_>, finding: &Finding) -> bool {
    properties::is(finding, &[&consensus_progress::KIND, &metastable::KIND, &gray_failure::KIND])
        || topic::is_about_other_member(summary, finding)
}

/// Says what an oracle has found in this run.
fn describe_finding(assessment: &Assessment<'_>, finding: &Finding) -> String {
    english::sentence(&findings::headline(&assessment.session.evidence(finding)))
}

/// Says what a violation of the finding's property means in general.
fn meaning(assessment: &Assessment<'_>, finding: &Finding) -> String {
    if let Some(headline) = properties::headline(finding) {
        return headline.explanation.to_owned();
    }
    let custom_protocol = assessment.session.custom_protocol();
    let custom_oracle = custom_protocol.and_then(|protocol| protocol.oracle(finding.property));
    custom_oracle.map_or("", |oracle| oracle.says).to_owned()
}

/// Adds the time of a violation to a sentence. The time is needed only if playback follows topics,
/// because the picture then moves on to later events while the sentence stays.
pub(super) fn with_time(summary: &RunSummary<'_>, finding: &Finding, sentence: &str) -> String {
    if !summary.follows_topics() {
        return sentence.to_owned();
    }
    format!("{} (at {}).", sentence.trim_end_matches('.'), summary.when(finding.at))
}

/// Says how far the election of a leader has come.
fn election_progress(summary: &RunSummary<'_>) -> String {
    match quorum_counts::votes(summary) {
        Some(Votes { candidate, have, need, .. }) => {
            format!("{candidate} is a candidate, with {have} of the {need} votes it needs.")
        }
        None => next_election_timeout(summary).unwrap_or_default(),
    }
}

fn next_election_timeout(summary: &RunSummary<'_>) -> Option<String> {
    let (node, time_left) = quorum_counts::next_to_ask(summary)?;
    Some(format!("{node}'s election timeout ends in {}.", format_duration(time_left)))
}

/// Says how the system has reacted to a fault that has not harmed clients.
fn reaction(summary: &RunSummary<'_>) -> String {
    let assessment = &summary.assessment;
    let Some(fault) = assessment.fault() else { return client_impact(assessment) };
    let has_hit_no_node = fault.targets.is_empty();
    if has_hit_no_node {
        return client_impact(assessment);
    }
    // There is nothing to notice yet.
    if fault.activated.is_none() {
        return String::new();
    }
    if let Some(detection) = sentences::detection(assessment) {
        return detection;
    }
    // Nobody has noticed that the leader is silent, so say when an election timeout will expire.
    if !summary.is_playing
        && silences_leader(assessment, fault)
        && let Some(timeout) = next_election_timeout(summary)
    {
        return timeout;
    }

    // "No other node has noticed" does not suit a service graph, a fault that others know about, or
    // a fault that leaves no other node. Describe what clients see instead.
    let is_service_graph = assessment.flow.is_some();
    let hits_every_node = fault.targets.len() == assessment.cluster.desired;
    if is_service_graph || is_known_to_others(assessment, fault) || hits_every_node {
        client_impact(assessment)
    } else if summary.snapshot().nodes.len() > 1 {
        "No other node has noticed.".to_owned()
    } else {
        String::new()
    }
}

fn silences_leader(assessment: &Assessment<'_>, fault: &AssessedFault) -> bool {
    let leader = assessment.cluster.leaders.first();
    matches!(fault.effect, FaultEffect::Paused | FaultEffect::LostBothWays)
        && leader.is_some_and(|(leader, _)| fault.targets.contains(leader))
}

/// Returns whether the other nodes have detected a fault, elected a new leader since, or reacted to
/// an earlier fault on the same node.
fn is_known_to_others(assessment: &Assessment<'_>, fault: &AssessedFault) -> bool {
    let mut noticed = assessment.faults.iter().filter(|other| other.noticed_by_node().is_some());
    assessment.state == State::Detected
        || fault.failover.is_some()
        || noticed.any(|other| other.targets.iter().any(|node| fault.targets.contains(node)))
}

/// Explains the state of a run that is serving its clients.
fn explain_serving(summary: &RunSummary<'_>) -> [String; 2] {
    let assessment = &summary.assessment;
    if let Some(sentences) = explain_failover(summary) {
        return sentences;
    }
    if assessment.state != State::Recovered
        && let Some(fault) = latest_fault(summary)
    {
        return [fault, client_impact(assessment)];
    }
    if assessment.cluster.is_failure_detector {
        let nodes = english::count(assessment.cluster.running, "node");
        return one_sentence(format!("{nodes} running."));
    }
    one_sentence(client_impact(assessment))
}

/// Names the new leader and says how long the failover took, if the node that first replaced the
/// faulty leader still leads.
fn explain_failover(summary: &RunSummary<'_>) -> Option<[String; 2]> {
    let assessment = &summary.assessment;
    // A failover is timed from the fault, so the fault has to be on the former leader.
    let fault = assessment.active_fault().filter(|fault| fault.has_hit_leader)?;
    let Failover { at: elected_at, new_leader: successor, .. } = fault.failover?;
    let (leader, status) = assessment.cluster.leaders.first()?;
    if *leader != successor || !assessment.cluster.has_stable_leader(assessment.session) {
        return None;
    }

    let detection = match fault.noticed_by_node() {
        Some(noticed) if noticed.at <= elected_at && !noticed.is_ambiguous => {
            format!(" Detection took {}.", assessment_text::delay(fault, noticed))
        }
        _ => String::new(),
    };
    Some([
        format!("{leader} is the new {}.", summary.view.terminology().role(status.role)),
        format!("Failover took {}.{detection}", format_duration(elected_at.since(fault.onset))),
    ])
}
