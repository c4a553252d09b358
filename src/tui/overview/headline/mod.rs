//! The headline: the state of the run in at most twelve characters, with two sentences that explain
//! it. The assessment decides the state, and this module only words it.

pub(super) mod layout;
pub(crate) mod legacy_headline_aliases;
mod sentences;
mod service_graph;
pub(in crate::tui) mod topic;
pub(crate) mod violation_headlines;
pub(in crate::tui) mod walkthrough;

use sentences::{client_impact, latest_fault};
pub use violation_headlines::{BELIEFS, BROKEN, Kind, MILD, TOLD_OTHERWISE};

use super::summary::{RunSummary, quorum_counts};
#[doc(hidden)]
pub use crate::compat::types::tui_overview_headline::*;
use crate::english;
use crate::lab::assessment::{Assessment, FaultEffect, State, Symptom, properties};
use crate::lab::text::fault_descriptions;
use crate::oracles::errors::gray_failure;
use crate::oracles::failures::windowed_slos::{SERVED, SLOWDOWN_KIND, WHOLE};
use crate::oracles::progress::{consensus_progress, metastable};
use crate::oracles::{Finding, Severity};
use crate::sim::Role;
use crate::tui::widgets::assessment_text as text;
use crate::tui::widgets::event_glyphs::span;
use crate::tui::widgets::theme::StyleRole;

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
    /// Words the state of a run.
    pub fn read(summary: &RunSummary<'_>) -> Headline {
        let run = &summary.assessment;
        let word = match (run.state, topic::has_spread(summary)) {
            (State::Spreading | State::Converged, Some(true)) => "CONVERGED",
            (State::Spreading | State::Converged, Some(false)) => "SPREADING",
            (State::Unsafe(finding), _) => {
                violation_word(run, summary.subject.finding.as_ref().unwrap_or(finding))
            }
            _ => word(run),
        };
        let mut usual =
            Headline { word: word.to_owned(), ink: style(run), says: explanation(summary) };
        if run.state == State::Tolerated && walkthrough::is_lucky(run) {
            "UNHARMED".clone_into(&mut usual.word);
            usual.ink = StyleRole::Active;
        }
        if summary.is_judged {
            return walkthrough::due_verdict(run, &usual).unwrap_or(usual);
        }
        walkthrough::headline(summary, &usual).unwrap_or(usual)
    }

    /// Returns the headline of the overview, which stays until it can have been read.
    pub(in crate::tui) fn shown(summary: &RunSummary<'_>) -> Headline {
        let held = summary.focus.filter(|_| summary.is_playing).and_then(|it| it.headline.clone());
        held.unwrap_or_else(|| Headline::read(summary))
    }
}

fn violation_word(run: &Assessment<'_>, finding: &Finding) -> &'static str {
    if properties::is_bad_read(finding) && run.session.evidence(finding).is_invented_value() {
        return "WRONG VALUE";
    }
    properties::headline(finding).map_or("VIOLATION", |headline| headline.text)
}

pub(in crate::tui) fn word(run: &Assessment<'_>) -> &'static str {
    match run.state {
        State::Unsafe(finding) => violation_word(run, finding),
        State::Ongoing(_) | State::Stalled(_) => {
            run.state_finding().and_then(properties::headline).map_or("VIOLATION", |it| it.text)
        }
        State::Down => "NODES DOWN",
        State::NoQuorum => "NO QUORUM",
        State::Overloaded => "OVERLOAD",
        State::Starting => "STARTING",
        State::NoLeader => "NO LEADER",
        State::StaleLeader { .. } => "STALE LEADER",
        State::SplitBrain(..) => "SPLIT BRAIN",
        State::Unavailable(_) => "UNAVAILABLE",
        State::Degraded(_) => "DEGRADED",
        State::Recovering(_) => "RECOVERING",
        State::SloMissed => "SLO MISSED",
        State::Backlogged => "BACKLOG",
        State::Exposed => "EXPOSED",
        State::Armed => "ARMED",
        State::Unnoticed => "CRASHED",
        State::Detected => "DETECTED",
        State::Injected => run.fault().map_or("", |it| fault_descriptions::loud(&it.fault.spec)),
        State::Spreading => "SPREADING",
        State::Converged => "CONVERGED",
        State::Recovered => "RECOVERED",
        State::Failover => "FAILOVER",
        State::Latent => "LATENT",
        State::Tolerated => "TOLERATED",
        State::Lagging(_) => "LAGGING",
        State::Healthy => "HEALTHY",
    }
}

fn style(run: &Assessment<'_>) -> StyleRole {
    match run.state {
        State::Unsafe(finding) | State::Ongoing(finding) => match finding.grade {
            Severity::Failure => StyleRole::Failure,
            _ => StyleRole::Error,
        },
        State::Stalled(_) => StyleRole::Failure,
        State::Overloaded if run.failure().is_some_and(|it| !it.is_over) => StyleRole::Failure,
        State::Unavailable(_) | State::Degraded(_) | State::Recovering(_) | State::SloMissed => {
            StyleRole::Failure
        }
        State::Down
        | State::NoQuorum
        | State::Overloaded
        | State::NoLeader
        | State::StaleLeader { .. }
        | State::SplitBrain(..)
        | State::Backlogged
        | State::Exposed
        | State::Lagging(_) => StyleRole::Error,
        State::Starting => StyleRole::Title,
        State::Armed | State::Unnoticed | State::Injected => StyleRole::Active,
        State::Detected
        | State::Spreading
        | State::Converged
        | State::Recovered
        | State::Failover
        | State::Latent
        | State::Tolerated
        | State::Healthy => StyleRole::Leader,
    }
}

fn explanation(summary: &RunSummary<'_>) -> [String; 2] {
    let run = &summary.assessment;
    // Beside an error or a failure, a fault would read as its cause. Only a rerun can say that.
    let only = |text: String| [text, String::new()];
    let or_nothing =
        |text: Option<String>| text.map(|it| english::sentence(&it)).unwrap_or_default();
    let role = |role| summary.moment.words().role(role);
    let leading = run.cluster.leaders.first().map_or(Role::Leader, |(_, status)| status.role);

    match run.state {
        State::Unsafe(finding) => {
            violation(summary, summary.subject.finding.as_ref().unwrap_or(finding))
        }
        State::Ongoing(_) | State::Stalled(_) => {
            let finding = run.state_finding().map(|finding| summary.subject.in_place_of(finding));
            finding.map(|finding| ongoing(summary, finding)).unwrap_or_default()
        }
        // A node may restart while the sentence is being read.
        State::Down if summary.is_playing => only("Every node has gone down.".to_owned()),
        State::Down => only("No node is running.".to_owned()),
        State::NoQuorum => only(or_nothing(text::voters(run).into_iter().next())),
        State::Overloaded => only(sentences::overload(run)),
        // The sentence about the followed topic takes the place of these running counts.
        State::Starting | State::NoLeader | State::Spreading | State::Converged
            if summary.is_playing =>
        {
            only(String::new())
        }
        State::Spreading | State::Converged if topic::has_spread(summary).is_some() => {
            only(String::new())
        }
        State::Starting | State::NoLeader => only(election(summary)),
        State::StaleLeader { old, new } => {
            only(format!("{new} replaced {old}, which has not stepped down."))
        }
        State::SplitBrain(one, other) => {
            only(format!("{one} and {other} both claim to be {}.", role(leading)))
        }
        State::Unavailable(it) | State::Degraded(it) | State::Recovering(it) => {
            only(sentences::symptom(summary, it))
        }
        State::SloMissed => only(service_graph::missed_slo(run)),
        State::Backlogged => only(sentences::symptom(summary, Symptom::Backlog)),
        State::Exposed => only(sentences::noticed(run).unwrap_or_default()),
        State::Armed => only(latest_fault(summary).unwrap_or_default()),
        State::Unnoticed | State::Detected | State::Injected => {
            [latest_fault(summary).unwrap_or_default(), reaction(summary)]
        }
        State::Spreading | State::Converged => only(format!(
            "The newest update is on {} of {} running nodes.",
            run.cluster.informed, run.cluster.running
        )),
        // That no request has finished would be out of date before it could be read.
        State::Healthy
            if summary.is_playing
                && run.cluster.has_clients
                && run.current.requests.counts.total() == 0 =>
        {
            only(String::new())
        }
        State::Lagging(finding) => only(found(run, summary.subject.in_place_of(finding))),
        State::Recovered | State::Failover | State::Latent | State::Tolerated | State::Healthy => {
            serving(summary)
        }
    }
}

fn found(run: &Assessment<'_>, finding: &Finding) -> String {
    english::sentence(&fault_descriptions::headline(&run.session.evidence(finding)))
}

fn meaning(run: &Assessment<'_>, finding: &Finding) -> String {
    let of_custom = || Some(run.session.custom_protocol()?.oracle(finding.property)?.says);
    let own = properties::headline(finding).map(|headline| headline.explanation);
    own.or_else(of_custom).unwrap_or_default().to_owned()
}

fn violation(summary: &RunSummary<'_>, finding: &Finding) -> [String; 2] {
    let run = &summary.assessment;
    let first = match summary.equivocation().filter(|_| properties::is_divergence(finding)) {
        Some(versions) => format!(
            "{} sent conflicting values for entry {}.",
            fault_descriptions::names(&versions.byzantine, 2),
            versions.sequence_number
        ),
        None => found(run, finding),
    };
    [dated(summary, finding, &first), meaning(run, finding)]
}

/// Adds when a violation was, because the lab's picture goes on to other topics.
fn dated(summary: &RunSummary<'_>, finding: &Finding, text: &str) -> String {
    if summary.focus.is_none() {
        return text.to_owned();
    }
    format!("{} (at {}).", text.trim_end_matches('.'), summary.when(finding.at))
}

fn ongoing(summary: &RunSummary<'_>, finding: &Finding) -> [String; 2] {
    let (run, is) = (&summary.assessment, |kinds: &[_]| properties::is(finding, kinds));
    let degraded = run.levels.as_ref().filter(|levels| levels.is_degraded());
    if is(&[&SERVED]) {
        let first = service_graph::outage(summary).unwrap_or_else(|| found(run, finding));
        return [first, String::new()];
    }
    let first = if is(&[&WHOLE, &SLOWDOWN_KIND]) {
        degraded.map(service_graph::worst_impact)
    } else if is(&[&consensus_progress::KIND, &metastable::KIND, &gray_failure::KIND])
        || topic::is_of_other_member(summary, finding)
    {
        return [meaning(run, finding), String::new()];
    } else {
        None
    };
    let first = first.unwrap_or_else(|| found(run, finding));
    [
        if finding.is_safety() { dated(summary, finding, &first) } else { first },
        meaning(run, finding),
    ]
}

/// Says how far the election of a leader has come.
fn election(summary: &RunSummary<'_>) -> String {
    match (quorum_counts::votes(summary), next_timeout(summary)) {
        (Some(quorum_counts::Votes { candidate, have, need, .. }), _) => {
            format!("{candidate} is a candidate, with {have} of the {need} votes it needs.")
        }
        (None, Some(timeout)) => timeout,
        (None, None) => String::new(),
    }
}

fn unnoticed(summary: &RunSummary<'_>) -> String {
    if summary.moment.scene.nodes.len() > 1 { "No other node has noticed." } else { "" }.to_owned()
}

fn next_timeout(summary: &RunSummary<'_>) -> Option<String> {
    let (who, left) = quorum_counts::next_to_ask(summary)?;
    Some(format!("{who}'s election timeout ends in {}.", span(left)))
}

/// Says how the system has reacted to a fault that has not harmed clients.
fn reaction(summary: &RunSummary<'_>) -> String {
    let run = &summary.assessment;
    let Some(fault) = run.fault().filter(|it| !it.targets.is_empty()) else {
        return client_impact(run);
    };
    // There is nothing to notice yet.
    if fault.activated.is_none() {
        return String::new();
    }
    let hits_leader = run.cluster.leaders.first().is_some_and(|it| fault.targets.contains(&it.0));
    let is_silent = matches!(fault.effect, FaultEffect::Paused | FaultEffect::LostBothWays);
    // The others may have elected a new leader, or reacted to an earlier fault on the same node.
    let is_known = run.state == State::Detected
        || fault.failover.is_some()
        || run.faults.iter().any(|other| {
            other.noticed_by_node().is_some()
                && other.targets.iter().any(|it| fault.targets.contains(it))
        });
    sentences::noticed(run)
        .or_else(|| {
            next_timeout(summary).filter(|_| hits_leader && is_silent && !summary.is_playing)
        })
        .unwrap_or_else(|| {
            if run.flow.is_some() || is_known || fault.targets.len() == run.cluster.desired {
                client_impact(run)
            } else {
                unnoticed(summary)
            }
        })
}

/// Explains the state of a run that is serving its clients.
fn serving(summary: &RunSummary<'_>) -> [String; 2] {
    let run = &summary.assessment;
    let role = |role| summary.moment.words().role(role);
    let leader = run.cluster.leaders.first().filter(|_| run.cluster.has_stable_leader(run.session));
    // A failover is timed from the fault, so the fault has to be on the former leader.
    let failover = run
        .active_fault()
        .filter(|fault| fault.has_hit_leader)
        .and_then(|fault| Some((fault, fault.failover?)));
    let first = match (leader, failover, latest_fault(summary)) {
        (Some((leader, status)), Some((fault, (at, first))), _) if *leader == first => {
            let noticed =
                fault.noticed_by_node().filter(|noticed| noticed.at <= at && !noticed.is_ambiguous);
            let detection =
                noticed.map(|it| format!(" Detection took {}.", text::delay(fault, it)));
            let took = format!(
                "Failover took {}.{}",
                span(at.since(fault.onset)),
                detection.unwrap_or_default()
            );
            return [format!("{leader} is the new {}.", role(status.role)), took];
        }
        (_, _, Some(fault)) if run.state != State::Recovered => return [fault, client_impact(run)],
        _ if run.cluster.only_detects => {
            format!("{} running.", english::count(run.cluster.running, "node"))
        }
        _ => client_impact(run),
    };
    [first, String::new()]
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
        assert_eq!(english::sentence("n1 crashed"), "n1 crashed.");
        assert_eq!(english::sentence("zone a lost power"), "Zone a lost power.");
    }
}
