//! Finds the protocol rule whose absence allowed a safety violation. A scenario can switch off
//! rules that safety depends on, such as a Paxos acceptor's check of its promise.

use faultlab_lab::scenario::build_simulation::journal;
use faultlab_lab::session::scenario_variant::as_written;
use faultlab_lab::{Change, Session, Trial};
use faultlab_protocols::mechanisms::rules;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::{Finding, Signal};
use faultlab_sim::{DecisionKind, Record, TraceLevel};

use super::incremental_run::IncrementalRun;
use super::rerun::GRACE;

/// Returns a rule that is off, and that prevents the violation of `finding` in a rerun with the
/// rule on. If only all disabled rules together prevent it, returns the first of them.
pub fn disabled_rule_behind(session: &Session, finding: &Finding) -> Option<&'static str> {
    let rules = session.facts().rules;
    if rules.is_empty() || !Harm::of(finding).is_some_and(Harm::is_unsafe) {
        return None;
    }
    // `as_written` includes the user's commands, so it shows the rules that the user turned off.
    let scenario = as_written(session);
    let mut disabled: Vec<&'static str> =
        rules.iter().copied().filter(|rule| scenario.is_switched_off(rule)).collect();
    disabled.sort_by_key(|rule| rank(rule));

    for &rule in &disabled {
        if !is_still_violated(session, finding, &[rule]) {
            return Some(rule);
        }
    }
    if disabled.len() > 1 && !is_still_violated(session, finding, &disabled) {
        return Some(disabled[0]);
    }
    None
}

/// The order in which to name rules that would each prevent a violation, first to last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RuleRank {
    Ordinary,
    /// Raft's no-op entry can prevent a violation just by hiding the lack of another rule.
    LeaderNoOp,
}

pub(super) fn rank(rule: &str) -> RuleRank {
    if rule == rules::LEADER_NO_OP { RuleRank::LeaderNoOp } else { RuleRank::Ordinary }
}

/// Returns whether a run has a violation of the finding's property with these rules on.
fn is_still_violated(session: &Session, finding: &Finding, rules: &[&'static str]) -> bool {
    let mut scenario = as_written(session);
    for &switch in rules {
        let turn_on = Change::Switch { switch, on: true };
        let Some(changed) = turn_on.apply(&scenario) else { return true };
        scenario = changed;
    }
    let trial = Trial::with_protocol(
        &scenario,
        session.custom_protocol(),
        session.seed(),
        journal(&scenario),
        TraceLevel::Milestones,
    );

    let end = finding.at + GRACE;
    let mut is_violated = false;
    IncrementalRun::new(trial, end).advance(u64::MAX, end, |_, signals| {
        let mut raised = signals.iter().filter_map(Signal::raised);
        is_violated |= raised.any(|other| other.property == finding.property);
    });
    is_violated
}

/// Returns the last step before a violation at which a node did what the rule forbids, if the
/// trace records such steps.
pub(crate) fn violating_record<'a>(
    session: &'a Session,
    finding: &Finding,
    rule: &str,
) -> Option<&'a Record> {
    session
        .newest_records()
        .skip_while(|record| record.at > finding.at)
        .find(|record| rule_broken_at(record) == Some(rule))
}

/// Returns the rule that the decision in `record` breaks, if it breaks one.
fn rule_broken_at(record: &Record) -> Option<&'static str> {
    let (_, decision) = record.decision()?;
    match decision.kind {
        // A Paxos acceptor accepts a ballot below the one that it promised.
        DecisionKind::LowBallot { accepts: true, .. } => Some(rules::CHECK_PROMISE),
        // A Paxos proposer ignores an accepted value, and proposes its own.
        DecisionKind::ProposesOwn { ignores: true, .. } => Some(rules::ADOPT_HIGHEST),
        // A Raft leader commits an entry of an earlier term by counting its replicas.
        DecisionKind::CountsOldEntry { commits: true } => Some(rules::COMMIT_OWN_TERM),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use faultlab_assets::MOMENTS;
    use faultlab_lab::read_scenario;
    use faultlab_sim::Instant;

    use super::*;

    fn blamed(moment: &str, switch: &'static str) -> Option<&'static str> {
        let text = MOMENTS.iter().find(|it| it.0 == moment).expect("a moment").1;
        let scenario = Change::Switch { switch, on: false }
            .apply(&read_scenario(moment, text).expect("valid"));
        let mut session =
            Session::new(scenario.or(read_scenario(moment, text).ok()).expect("valid"), 1);
        session.advance_to(Instant(500_000), u64::MAX);
        let mut found = session.signals().filter_map(|it| it.raised());
        let violation = found.find(|it| Harm::of(it).is_some_and(Harm::is_unsafe));
        disabled_rule_behind(&session, violation.expect("the moment is unsafe"))
    }

    #[test]
    fn only_a_rule_that_would_have_prevented_the_violation_is_blamed() {
        assert_eq!(blamed("raft-figure-8", "leader_no_op"), Some(rules::COMMIT_OWN_TERM));
        assert_eq!(blamed("raft-early-read", "leader_no_op"), Some(rules::LEADER_NO_OP));
        assert_eq!(blamed("paxos-broken-promise", "store_ballot"), Some(rules::CHECK_PROMISE));
        assert_eq!(blamed("raft-applied-twice", "commit_own_term"), None);
    }
}
