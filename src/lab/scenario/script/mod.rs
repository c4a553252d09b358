//! The `script` of a scenario, and the sentences that a user adds by hand.

pub(crate) mod idle;
pub(crate) mod message_names;
pub(crate) mod moments;
pub(crate) mod port;
pub(crate) mod suggestion;
#[cfg(test)]
mod tests;
pub(crate) mod validate;

use std::any::Any;

use crate::faults::FaultSpec;
use crate::lab::parse::translate_ron_errors::same_name;
use crate::lab::scenario::{PlannedSwitch, Scenario};
use crate::protocols::{ProtocolSpec, raft};
use crate::sim::collections::Sort;
use crate::sim::event_and_timer_text::timer_title;
use crate::sim::lookalikes::is_blank;
use crate::sim::script::directive::{self, Cue, NO_FAULT};
use crate::sim::script::{Sentence, is_same_name};
use crate::sim::{FaultId, Instant, Span, TimedInput};

/// The seed with which every script runs, so that its lines always have the same outcome.
pub(crate) const SEED: u64 = 1;

/// The start of the name under which a scenario saves a fault that the user injected.
pub(crate) const BY_HAND: &str = "by-hand-";

/// The start of a saved session's first line, which gives its seed.
pub(crate) const SEED_COMMENT: &str = "// Run this with `--seed ";

/// Reads the seed of a saved session, even if an editor has moved the comment or changed its spaces,
/// quotes and dashes.
pub(crate) fn saved_seed(text: &str) -> Option<u64> {
    let comments = text.lines().map(|it| it.trim_start_matches(is_blank));
    comments.filter(|it| it.starts_with("//")).find_map(|line| {
        let (words, rest) = line.split_at(line.find(|c: char| c.is_ascii_digit())?);
        let seed = rest.split(|c: char| !c.is_ascii_digit()).next()?;
        seed.parse().ok().filter(|_| same_name(words, SEED_COMMENT))
    })
}

/// One line: `at 2s: crash n1 // Its caption.` The time and the caption are optional.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Line<'a> {
    pub at: Span,
    pub text: &'a str,
    pub caption: &'a str,
}

impl<'a> Line<'a> {
    pub fn of(planned: &'a PlannedSwitch) -> Option<Line<'a>> {
        let whole = directive::unwrap(&planned.switch)?;
        let (text, caption) = whole.split_once("//").unwrap_or((whole, ""));
        Some(Line { at: planned.at, text: text.trim(), caption: caption.trim() })
    }

    /// Names the line in a message, given its index in the script.
    pub fn title(&self, index: usize) -> String {
        format!("line {} of the script (\"{}\")", index + 1, self.text)
    }
}

/// Stores a line of a file among the scenario's switches.
pub(crate) fn store(line: &str) -> PlannedSwitch {
    let timed = line.trim_start().split_once(' ').filter(|it| it.0.eq_ignore_ascii_case("at"));
    let timed = timed.and_then(|(_, rest)| rest.split_once(':'));
    let timed = timed.and_then(|(at, text)| Some((Span::parse(at).ok()?, text.trim_start())));
    let (at, text) = timed.unwrap_or((Span::ZERO, line));
    PlannedSwitch { at, switch: directive::wrap(text), on: true }
}

/// Reverses `store`.
pub(crate) fn written(planned: &PlannedSwitch) -> Option<String> {
    let text = directive::unwrap(&planned.switch)?;
    Some(if planned.at == Span::ZERO {
        text.to_owned()
    } else {
        format!("at {}: {text}", planned.at)
    })
}

impl Scenario {
    pub(crate) fn script(&self) -> impl Iterator<Item = Line<'_>> {
        self.switches.iter().filter_map(Line::of)
    }

    /// Returns whether a script controls the run from its start.
    pub(crate) fn is_scripted(&self) -> bool {
        self.script().any(|line| line.at == Span::ZERO && !line.text.is_empty())
    }

    /// Returns the fault that a sentence injects, if any.
    pub(crate) fn fault_of(&self, sentence: &Sentence, is_timed: bool) -> Option<FaultSpec> {
        if let Sentence::Fire { who, timer } = sentence {
            let is_meant = |name: &&str| {
                timer
                    .as_ref()
                    .is_none_or(|it| is_same_name(it, name) || is_same_name(it, timer_title(name)))
            };
            let is_early = match &self.protocol {
                ProtocolSpec::PrimaryBackup(spec) => spec.lock == *who,
                // A line without a time waits for every message in flight, as the protocol assumes.
                ProtocolSpec::ThreePhaseCommit(_) => is_timed && who.is_node(),
                _ => who.is_node(),
            };
            (is_early && self.protocol.facts().trusted_timers.iter().any(is_meant)).then_some(())?;
        }
        FaultSpec::of_sentence(sentence)
    }

    fn sentences(&self) -> impl Iterator<Item = (usize, Span, Sentence, Option<FaultSpec>)> {
        self.script().enumerate().filter_map(|(line, Line { at, text, .. })| {
            let sentence = Sentence::parse(text)?;
            let spec = self.fault_of(&sentence, at > Span::ZERO);
            Some((line, at, sentence, spec))
        })
    }

    /// Numbers the scheduled faults, and then those of the script. In a saved session, the user's faults
    /// keep the order in which they were injected, because a fault's number seeds its randomness.
    pub(crate) fn fault_ids(&self) -> Vec<FaultId> {
        let has_script = self.script().next().is_some();
        let scheduled = self
            .faults
            .iter()
            .map(|it| if has_script && it.id.starts_with(BY_HAND) { it.at } else { Span::ZERO });
        let scripted = self.sentences().filter_map(|(_, at, _, spec)| spec.and(Some(at)));
        let mut order: Vec<_> = scheduled.chain(scripted).enumerate().collect();
        order.order_by_key(|(_, at)| *at);
        let mut ids = vec![NO_FAULT; order.len()];
        order.iter().zip(1..).for_each(|((index, _), id)| ids[*index] = FaultId(id));
        ids
    }

    /// Lists the script's sentences with their times and faults.
    pub(crate) fn cues(&self) -> impl Iterator<Item = (Instant, Cue, Option<FaultSpec>)> {
        let mut ids = self.fault_ids().into_iter().skip(self.faults.len());
        self.sentences().map(move |(line, at, sentence, spec)| {
            let fault = spec.as_ref().and_then(|_| ids.next()).unwrap_or(NO_FAULT);
            (Instant(at.0), Cue { line, fault, sentence }, spec)
        })
    }
}

pub(crate) fn inputs(scenario: &Scenario) -> Vec<TimedInput> {
    let mut inputs = Vec::new();
    for (at, cue, fault) in scenario.cues() {
        // In a rerun without this action, its rules must not pass to the action before it.
        if at == Instant::ZERO && fault.is_some() && !cue.sentence.is_rule() {
            let barrier = Cue { line: cue.line, fault: NO_FAULT, sentence: Sentence::Settle };
            inputs.push(TimedInput { at, input: barrier.to_input(at) });
        }
        inputs.push(TimedInput { at, input: cue.to_input(at) });
    }
    inputs
}

/// Fills in the disks that the script gives, if these are the disks of Raft.
pub(crate) fn fill_disks(scenario: &Scenario, disks: &mut dyn Any) {
    let Some(disks) = disks.downcast_mut::<Vec<Option<raft::Stable>>>() else { return };
    for (_, cue, _) in scenario.cues() {
        if let Sentence::Start { node, term, log } = cue.sentence {
            disks[node.index()] = Some(raft::Stable::with_terms(term, log));
        }
    }
}
