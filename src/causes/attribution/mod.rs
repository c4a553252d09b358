//! Says what each fault of a live run caused, by reruns in the background.
//!
//! The rerun without a fault is the one that the user sees when comparing runs, so the two agree.
//! Reruns follow the run instead of starting again, and keep their history. The marks therefore
//! depend only on the run and the time.
//!
//! Non-goals: fixes, and the errors of a fault that has caused a failure.

mod comparison;
mod ledger;
mod question;
mod rerun;
#[cfg(test)]
mod tests;
mod verdict;

use std::collections::BTreeMap;

pub(crate) use ledger::Fate;
pub(crate) use question::Effect;
use question::Question;
use rerun::{Rerun, Variation, first_difference};
use verdict::Judge;

use super::counterfactual::pin_fault_targets::name_targets;
use crate::lab::assessment::Assessment;
use crate::lab::{Scenario, Session};
use crate::sim::{FaultId, Instant, Span, TimedInput};

/// The most events that the reruns for a picture or a recording simulate. A long run with many
/// faults would otherwise take hours.
#[cfg(any(test, feature = "terminal"))]
pub(crate) const EXPORT_EVENTS_MAX: u64 = 10_000_000;
/// The age up to which marks are shown while the reruns catch up.
const LAG_MAX: Span = Span::secs(2);

/// How much of an effect is due to a fault. For a violation, both amounts are 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Share {
    pub effect: Effect,
    /// How much less the comparison without the fault shows.
    pub drop: u64,
    /// The part of that which depends neither on the seed nor on which node is the leader.
    pub sure: u64,
}

/// What reruns have shown about a fault. If its effects differ, the first in this order is chosen.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Blame {
    /// The most serious effect is first.
    Caused(Vec<Share>),
    /// There are wrong reads without the fault too, but fewer.
    Worsened(Share),
    /// The fault does harm in one period, but the run without it has about as much in all, or more.
    Mixed,
    /// There is less harm without the fault, but only because other faults then hit other roles.
    ChangedLeader,
    /// There is less harm without the fault, but not with other seeds, or there is worse instead.
    Unclear,
    /// The failures are the same without the fault, but an oracle no longer finds this error.
    CausedError(&'static str),
    /// A failure needs some of the faults that were active during it, but no particular one.
    NotNeeded,
    NotACause,
    /// The reruns are unfinished.
    Pending,
}

impl Blame {
    pub fn shares(&self) -> &[Share] {
        match self {
            Blame::Caused(shares) => shares,
            Blame::Worsened(share) => std::slice::from_ref(share),
            _ => &[],
        }
    }
}

pub(crate) type Blames = BTreeMap<FaultId, Blame>;

/// A question that is being answered. While the run plays, a newer one has to wait for it.
#[derive(Debug)]
struct Inquiry {
    question: Question,
    /// The inputs with every fault aimed at nodes. Known once the unchanged rerun has caught up.
    named: Option<Vec<TimedInput>>,
    /// The time up to which the reruns go.
    horizon: Instant,
    /// The reruns that have yet to reach it.
    behind: Vec<Variation>,
}

#[derive(Debug, Default)]
pub(crate) struct Attribution {
    /// The run that the reruns follow: its scenario and seed, and its inputs.
    run: Option<(Scenario, u64)>,
    journal: Vec<TimedInput>,
    /// The question at the run's current position.
    question: Option<Question>,
    inquiry: Option<Inquiry>,
    answer: Option<(Question, Blames)>,
    reruns: BTreeMap<Variation, Rerun>,
}

impl Attribution {
    /// Makes all the reruns at once, for a still picture.
    #[cfg(any(test, feature = "terminal"))]
    pub fn complete(session: &Session) -> Attribution {
        const SLICE: u64 = 1_000;
        let mut attribution = Attribution::default();
        attribution.follow(&Assessment::of(session));
        for _ in 0..EXPORT_EVENTS_MAX / SLICE {
            attribution.work(session, SLICE);
        }
        attribution
    }

    /// Returns the mark of one fault, in the run that has the inputs `journal`.
    pub fn of_fault(session: &Session, journal: &[TimedInput], fault: FaultId) -> Option<Blame> {
        let run = Assessment::of(session);
        let question = Question::about(&run, run.faults.iter().filter(|it| it.fault.id == fault))?;
        let mut attribution =
            Attribution { journal: journal.to_vec(), question: Some(question), ..Self::default() };
        while attribution.is_busy() {
            attribution.work(session, u64::MAX);
        }
        attribution.blames().remove(&fault)
    }

    /// Takes note of the run's failures so far. Call this whenever the run has moved.
    pub fn follow(&mut self, run: &Assessment<'_>) {
        let session = run.session;
        let is_known = |(scenario, seed): &(Scenario, u64)| {
            scenario == session.scenario() && *seed == session.seed()
        };
        if !self.run.as_ref().is_some_and(is_known) {
            let run = Some((session.scenario().clone(), session.seed()));
            *self = Attribution { run, ..Attribution::default() };
        }
        let changed = first_difference(&self.journal, session.journal());
        if changed.is_some() {
            self.journal = session.journal().to_vec();
        }
        let is_outdated = |at: Instant| at > run.now || changed.is_some_and(|it| it <= at);
        self.answer.take_if(|(question, _)| is_outdated(question.now));
        self.inquiry.take_if(|inquiry| {
            is_outdated(inquiry.question.now) || changed.is_some_and(|it| it <= inquiry.horizon)
        });
        self.question = Question::of(run);
    }

    pub fn is_busy(&self) -> bool {
        self.question.is_some() && self.question.as_ref() != self.answer.as_ref().map(|it| &it.0)
    }

    /// Simulates about `events_max` more events.
    pub fn work(&mut self, session: &Session, events_max: u64) {
        let Some(mut inquiry) = self.inquiry.take().or_else(|| self.next_inquiry()) else { return };
        let horizon = inquiry.horizon;
        if let Some(variation) = inquiry.behind.last() {
            let named = inquiry.named.as_ref().filter(|_| variation.keeps_targets());
            let journal = named.unwrap_or(&self.journal);
            let start = || Rerun::new(session, journal, variation);
            let rerun = self.reruns.entry(variation.clone()).or_insert_with(start);
            rerun.advance(horizon, events_max);
            inquiry.behind.pop_if(|_| rerun.has_reached(horizon));
        } else if let Some(journal) = &inquiry.named {
            let ledger = |it: &Variation| self.reruns.get(it).map(|rerun| &rerun.ledger);
            match (Judge { question: &inquiry.question, horizon, journal, ledger: &ledger })
                .blames()
            {
                Ok(blames) => return self.answer = Some((inquiry.question, blames)),
                Err(needed) => inquiry.behind.push(needed),
            }
        } else {
            self.prepare_omissions(&mut inquiry);
        }
        self.inquiry = Some(inquiry);
    }

    fn next_inquiry(&mut self) -> Option<Inquiry> {
        let question = self.question.clone().filter(|_| self.is_busy())?;
        let unchanged = Variation::default();
        self.reruns
            .retain(|it, rerun| *it != unchanged || rerun.adopt(&self.journal, it, question.now));
        Some(Inquiry { horizon: question.now, question, named: None, behind: vec![unchanged] })
    }

    /// Aims the faults at the nodes that they hit in the run, and lists the reruns that still apply.
    fn prepare_omissions(&mut self, inquiry: &mut Inquiry) {
        let (question, unchanged) = (&inquiry.question, Variation::default());
        let applied = self.reruns[&unchanged].applied.iter().filter(|it| it.at <= question.now);
        let named = name_targets(&self.journal, &applied.collect::<Vec<_>>());
        // What a later input does is no part of the question.
        let later = self.journal.iter().filter(|it| it.at > question.now);
        let horizon = comparison::horizon(question, &self.reruns[&unchanged].ledger);
        let horizon = later.map(|it| Instant(it.at.0 - 1)).fold(horizon, Instant::min);
        let is_tested = |fault: &FaultId| question.faults.iter().any(|it| it.0 == *fault);
        self.reruns.retain(|it, rerun| {
            let is_wanted = it.omitted == question.all_faults
                || it.omitted.len() == 1 && it.omitted.iter().all(is_tested);
            let journal = if it.keeps_targets() { &named } else { &self.journal };
            (*it == unchanged || is_wanted) && rerun.adopt(journal, it, horizon)
        });
        inquiry.behind = self.reruns.keys().cloned().collect();
        (inquiry.named, inquiry.horizon) = (Some(named), horizon);
    }

    /// Returns the marks. While the run plays, they are those of a moment ago.
    pub fn blames(&self) -> Blames {
        let Some(question) = &self.question else { return Blames::new() };
        match &self.answer {
            Some((answered, blames))
                if question.effects == answered.effects
                    && question.errors == answered.errors
                    && question.now.since(answered.now) <= LAG_MAX =>
            {
                blames.clone()
            }
            _ => question.faults.iter().map(|(fault, _)| (*fault, Blame::Pending)).collect(),
        }
    }
}
