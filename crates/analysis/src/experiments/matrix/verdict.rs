//! The verdict of one run of a matrix scenario (held, violated or stalled), and the property that
//! decides it.
//!
//! The oracles (property checkers) give one `Verdict` for each property. `judgement` drops those
//! that should not count, and reports the most severe of the rest. A scenario's *expectations*
//! state which properties it should keep or break. They affect which verdicts count, and break
//! ties.
//!
//! Use `play` if a replay token is needed, `judge` for the verdict alone, and `judge_soon` to save
//! time over many seeds.

use std::ops::ControlFlow;

use faultlab_lab::replay::{self, Digest, Replay, Source};
use faultlab_lab::scenario::Expectation;
use faultlab_lab::{Position, Scenario, Trial};
use faultlab_protocols::oracles::{Severity, Signal, State, Verdict};
use faultlab_sim::{Instant, TraceLevel};

/// Properties that no protocol guarantees, so they affect a run's verdict only if the scenario has
/// an expectation about them. A fault can always fail or delay a few requests, and two-phase commit
/// does not claim to be non-blocking.
const NEVER_GUARANTEED: [&str; 3] = ["available", "on time", "non-blocking"];

/// The outcome of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Judgement {
    /// The overall verdict: every property held, one was violated, or the run stalled.
    pub state: State,
    /// The most severe property that did not hold. Among equally severe properties, one that the
    /// scenario expects to fail is preferred.
    pub(crate) property: Option<&'static str>,
    /// When `property` first failed.
    pub(crate) at: Option<Instant>,
    /// Whether all of the scenario's expectations were met.
    pub as_expected: bool,
}

/// A completed run: its verdict, and the data needed to build its replay token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Played {
    /// The overall verdict, and whether the scenario's expectations were met.
    pub(crate) judgement: Judgement,
    seed: u64,
    end: Position,
    digest: Digest,
}

/// Runs a scenario to its end and computes the verdict.
pub(crate) fn play(scenario: &Scenario, seed: u64) -> Played {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    let until = Instant(scenario.until.0);
    trial.run(until, |_, _| ControlFlow::Continue(()));
    Played {
        judgement: judgement(scenario, &trial.oracles().verdicts(until)),
        seed,
        end: trial.position(),
        digest: Digest(trial.world().digest()),
    }
}

impl Played {
    /// Returns a replay token for the end of the run. `scenario` must be the one that was run.
    pub(crate) fn token(&self, scenario: &Scenario) -> String {
        let replay = Replay {
            version: replay::VERSION,
            scenario: Source::of(scenario),
            seed: self.seed,
            commands: Vec::new(),
            frontier_steps: self.end.steps,
            position_steps: self.end.steps,
            clock: Instant(scenario.until.0),
            digest: self.digest,
            homework: None,
        };
        replay.to_token()
    }
}

/// Runs a scenario to its end and returns only the verdict.
pub fn judge(scenario: &Scenario, seed: u64) -> Judgement {
    play(scenario, seed).judgement
}

/// Like [`judge`], but stops at the first expected violation, because later events cannot undo it.
/// The scenario's other expectations may not have been met by then.
pub(crate) fn judge_soon(scenario: &Scenario, seed: u64) -> Judgement {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    let until = Instant(scenario.until.0);
    let mut stopped_at = until;
    trial.run(until, |record, signals| {
        let mut findings = signals.iter().filter_map(Signal::raised);
        if findings.any(|finding| is_expected_violation(scenario, finding.property)) {
            stopped_at = record.at;
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    });
    judgement(scenario, &trial.oracles().verdicts(stopped_at))
}

/// Returns whether the scenario expects `property` to be violated, so that a run can stop at that
/// violation. Always `false` for the properties in `NEVER_GUARANTEED`: their violation may be only
/// the first symptom of a stall that is detected later.
fn is_expected_violation(scenario: &Scenario, property: &str) -> bool {
    if NEVER_GUARANTEED.contains(&property) {
        return false;
    }
    scenario.expect.iter().any(|expected| {
        matches!(expected, Expectation::Violated(_)) && expected.property() == property
    })
}

/// Computes the outcome of a run from its final per-property verdicts.
pub fn judgement(scenario: &Scenario, verdicts: &[Verdict]) -> Judgement {
    let as_expected = scenario.expect.iter().all(|expected| expected.is_met(verdicts));
    let relevant = verdicts.iter().filter(|verdict| affects_verdict(scenario, verdict));
    // Take the most severe. Among equals, prefer an expected failure, and then the earliest.
    let worst = relevant.min_by_key(|verdict| {
        let is_unexpected = !expects_failure(scenario, verdict.property);
        (rank(verdict), is_unexpected, verdict.at)
    });
    match worst {
        Some(verdict) if verdict.state != State::Held => Judgement {
            state: verdict.state,
            property: Some(verdict.property),
            at: verdict.at,
            as_expected,
        },
        _ => Judgement { state: State::Held, property: None, at: None, as_expected },
    }
}

/// How severe a property's verdict is, most severe first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    BrokenGuarantee,
    Stall,
    /// A violation of a property in `NEVER_GUARANTEED`. It ranks below a stall, because failed or
    /// late requests are often just the stall's symptom.
    Symptom,
    Held,
}

fn rank(verdict: &Verdict) -> Rank {
    match verdict.state {
        State::Violated if NEVER_GUARANTEED.contains(&verdict.property) => Rank::Symptom,
        State::Violated => Rank::BrokenGuarantee,
        State::Stalled => Rank::Stall,
        State::Held => Rank::Held,
    }
}

/// Returns whether a property can decide the verdict of the run. A deviation (abnormal behaviour
/// that violates no guarantee) counts only if it is the failure that the scenario expects.
fn affects_verdict(scenario: &Scenario, verdict: &Verdict) -> bool {
    // A breach of a safety invariant always counts. A stall or a failure that clients see counts if
    // the protocol guarantees the property, or if the scenario asks about it.
    match verdict.severity {
        Severity::Breach => true,
        Severity::Stall | Severity::Failure => {
            !NEVER_GUARANTEED.contains(&verdict.property)
                || has_expectation(scenario, verdict.property)
        }
        Severity::Deviation => breaks_by_deviation(scenario, verdict.property),
    }
}

fn has_expectation(scenario: &Scenario, property: &str) -> bool {
    scenario.expect.iter().any(|expected| expected.property() == property)
}

/// Returns whether the scenario expects this property not to hold.
pub(super) fn expects_failure(scenario: &Scenario, property: &str) -> bool {
    scenario.expect.iter().any(|expected| {
        expected.property() == property && !matches!(expected, Expectation::Held(_))
    })
}

/// Returns whether a deviation (an error that violates no guarantee) in `property` counts as the
/// run's failure. Three conditions must hold: the scenario is meant to fail (its ID starts with
/// `V`), it expects this deviation, and it expects no violation or stall.
fn breaks_by_deviation(scenario: &Scenario, property: &str) -> bool {
    let must_break = scenario.cell.as_ref().is_some_and(|cell| cell.id.starts_with('V'));
    let expects_worse = scenario
        .expect
        .iter()
        .any(|expected| matches!(expected, Expectation::Violated(_) | Expectation::Stalled(_)));
    must_break && !expects_worse && expects_failure(scenario, property)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::experiments::matrix::{SEED, cells};

    #[test]
    fn stall_takes_precedence_over_client_timeouts() {
        let cells = cells().expect("they can be read");
        let cell = cells.iter().find(|cell| cell.name == "paxos-v3-majority-down");
        let scenario = &cell.expect("it is a cell").scenario;
        for found in [judge(scenario, SEED), judge_soon(scenario, SEED)] {
            assert_eq!((found.state, found.property), (State::Stalled, Some("progress")));
            assert!(found.as_expected);
        }
    }
}
