//! Summarises the attempts of the requests that failed or were slow, as conditions for an
//! explanation. An example is "some attempts are rejected by n2, and others time out at n1".

use std::cmp::Reverse;
use std::collections::BTreeSet;

use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::Instant;
use faultlab_sim::collections::SmallMap;

use super::{Attempt, AttemptLog, AttemptOutcome};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{Condition, Fact, Occurrence, Series, Support};

/// An explanation reports at most this many different outcomes of attempts.
const OUTCOMES_MAX: usize = 2;
/// An outcome is not reported if another failure is more than this many times as common.
const RARITY_FACTOR: usize = 3;

/// How little an outcome explains, from the most informative to the least.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Vagueness {
    SpecificFailure,
    UnexplainedTimeout,
    TurnedAway,
    Unharmed,
}

impl AttemptOutcome {
    /// Returns whether attempts have this outcome in a healthy system too.
    const fn is_routine(self) -> bool {
        matches!(self, AttemptOutcome::TurnedAway | AttemptOutcome::Unharmed)
    }

    const fn vagueness(self) -> Vagueness {
        match self {
            AttemptOutcome::TimedOut(None) => Vagueness::UnexplainedTimeout,
            AttemptOutcome::TurnedAway => Vagueness::TurnedAway,
            AttemptOutcome::Unharmed => Vagueness::Unharmed,
            _ => Vagueness::SpecificFailure,
        }
    }
}

impl AttemptLog {
    /// Returns the conditions that say what became of the `harmed` requests: the main outcomes of
    /// their attempts, and whether writes took effect although they failed.
    pub(crate) fn outcomes(&self, harmed: &BTreeSet<Request>) -> Vec<Condition> {
        let conditions = [self.describe_attempts(harmed), self.describe_failed_writes(harmed)];
        conditions.into_iter().flatten().collect()
    }

    fn describe_attempts(&self, harmed: &BTreeSet<Request>) -> Option<Condition> {
        let main_outcomes = self.main_outcomes(harmed);
        let (_, main_attempts) = main_outcomes.first()?;
        let began = main_attempts.iter().map(|attempt| attempt.ended).min()?;

        let mut outcomes = Vec::new();
        let mut events = Vec::new();
        // Make one event of each attempt. Its detail is the index of its outcome.
        for (index, (outcome, attempts)) in (0..).zip(&main_outcomes) {
            let nodes = attempts.iter().flat_map(|attempt| &attempt.nodes);
            outcomes.push((*outcome, nodes.copied().collect()));
            for attempt in attempts {
                events.push(Occurrence { record: attempt.start, detail: index });
            }
        }
        Some(series(ConditionKind::Attempts(outcomes), began, events))
    }

    /// Groups the attempts of the `harmed` requests by outcome, and returns the one or two groups
    /// that are worth reporting.
    fn main_outcomes(&self, harmed: &BTreeSet<Request>) -> Vec<(AttemptOutcome, Vec<&Attempt>)> {
        let mut by_outcome: SmallMap<AttemptOutcome, Vec<&Attempt>> = SmallMap::new();
        for attempt in harmed.iter().flat_map(|request| self.attempts(*request)) {
            by_outcome
                .entry(attempt.outcome.unwrap_or(AttemptOutcome::Unharmed))
                .or_default()
                .push(attempt);
        }
        let mut groups = Vec::from_iter(by_outcome);
        groups.sort_by_key(|(outcome, attempts)| (outcome.vagueness(), Reverse(attempts.len())));

        // If any attempts failed, report only the common failures. Otherwise report the first
        // routine outcome.
        let failures = groups.iter().filter(|(outcome, _)| !outcome.is_routine());
        match failures.map(|(_, attempts)| attempts.len()).max() {
            Some(largest) => {
                groups.retain(|(outcome, attempts)| {
                    !outcome.is_routine() && attempts.len() * RARITY_FACTOR >= largest
                });
                groups.truncate(OUTCOMES_MAX);
            }
            None => groups.truncate(1),
        }
        groups
    }

    /// If one of the `harmed` requests is a write that was read although its client gave up,
    /// returns a condition with the first read of every such write in the run.
    fn describe_failed_writes(&self, harmed: &BTreeSet<Request>) -> Option<Condition> {
        let mut reads = Vec::new();
        let mut harmed_read_times = Vec::new();
        for (value, write) in &self.abandoned_writes {
            let Some(read) = self.first_reads.get(value) else { continue };
            reads.push(Occurrence { record: *read, detail: *value });
            if harmed.contains(write) {
                harmed_read_times.push(read.at);
            }
        }
        let began = harmed_read_times.into_iter().min()?;
        Some(series(ConditionKind::FailedWriteRead, began, reads))
    }
}

fn series(kind: ConditionKind, began: Instant, mut events: Vec<Occurrence>) -> Condition {
    events.sort_by_key(|event| event.record);
    Condition { fact: Fact::of_cluster(kind), support: Support::Series(Series { began, events }) }
}
