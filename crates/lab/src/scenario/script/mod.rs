//! The `script` of a scenario: lines that control a run step by step.
//!
//! Each line holds a *sentence*, a command in the language of `sim::script`. It is either an
//! *action*, such as `crash n1`, or a *rule*, such as `drop AppendEntries n1 -> n2`, which applies
//! to the messages that follow from the action before it. In manual mode, the user adds sentences
//! to a run in the same language. The kernel receives each sentence as a `ScriptLine`.
//!
//! A line is *timed* if it starts with a time, as in `at 2s: crash n1`. Lines without a time run in
//! order from the start.

pub mod idle;
pub(crate) mod message_names;
pub mod moments;
pub(crate) mod port;
pub mod suggestion;
#[cfg(test)]
mod tests;
pub mod validate;

use std::any::Any;

use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::protocols::{ProtocolSpec, raft};
use faultlab_sim::event_and_timer_text::timer_title;
use faultlab_sim::lookalikes::is_blank;
use faultlab_sim::script::{ScriptLine, Sentence, is_same_name};
use faultlab_sim::{Address, FaultId, Instant, Span, TimedInput};
use serde::{Deserialize, Serialize};

use crate::parse::translate_ron_errors::same_name;
use crate::scenario::Scenario;

/// A script that starts at time zero runs with this seed, so that it always has the same outcome.
pub const SEED: u64 = 1;

/// The start of the name under which a scenario saves a fault that the user injected.
pub(crate) const USER_FAULT_PREFIX: &str = "by-hand-";

/// The start of the comment that gives the seed of a *saved session*, which is a scenario file that
/// records an interactive run.
pub(crate) const SEED_COMMENT: &str = "// Run this with `--seed ";

/// Reads the seed of a saved session, even if an editor has moved the comment or changed its
/// spaces, quotes and dashes.
pub fn saved_seed(text: &str) -> Option<u64> {
    text.lines().map(|line| line.trim_start_matches(is_blank)).find_map(seed_in_comment)
}

fn seed_in_comment(line: &str) -> Option<u64> {
    if !line.starts_with("//") {
        return None;
    }
    let (words, from_number) = line.split_at(line.find(|c: char| c.is_ascii_digit())?);
    if !same_name(words, SEED_COMMENT) {
        return None;
    }
    from_number.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

/// One line as a scenario has it: `at 2s: crash n1 // Its caption.` The time and the caption are
/// optional, and so is the sentence.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct PlannedLine {
    /// The time at which the line runs, or zero if it has none.
    pub at: Span,
    /// The sentence and its caption.
    pub(crate) text: String,
}

impl From<String> for PlannedLine {
    fn from(line: String) -> PlannedLine {
        let (at, text) = split_time(&line).unwrap_or((Span::ZERO, &line));
        PlannedLine { at, text: text.to_owned() }
    }
}

impl From<PlannedLine> for String {
    fn from(PlannedLine { at, text }: PlannedLine) -> String {
        if at == Span::ZERO { text } else { format!("at {at}: {text}") }
    }
}

impl PlannedLine {
    pub(crate) fn new(at: Span, sentence: &Sentence) -> PlannedLine {
        PlannedLine { at, text: sentence.to_string() }
    }

    pub(crate) fn parts(&self) -> Line<'_> {
        let (text, caption) = self.text.split_once("//").unwrap_or((&self.text, ""));
        Line { at: self.at, text: text.trim(), caption: caption.trim() }
    }
}

/// The parts of a `PlannedLine`.
#[derive(Clone, Copy, Debug)]
pub struct Line<'a> {
    pub at: Span,
    /// The sentence, or nothing if the line is only a comment.
    pub text: &'a str,
    pub caption: &'a str,
}

impl Line<'_> {
    fn is_timed(&self) -> bool {
        self.at > Span::ZERO
    }

    /// Names the line in a message, given its index in the script.
    pub fn title(&self, index: usize) -> String {
        format!("line {} of the script (\"{}\")", index + 1, self.text)
    }
}

/// Splits `at 2s: crash n1` into its time and the remaining text.
fn split_time(line: &str) -> Option<(Span, &str)> {
    let (keyword, after_keyword) = line.trim_start().split_once(' ')?;
    if !keyword.eq_ignore_ascii_case("at") {
        return None;
    }
    let (time, text) = after_keyword.split_once(':')?;
    Some((Span::parse(time).ok()?, text.trim_start()))
}

/// A line that holds a valid sentence.
struct ParsedLine {
    /// The index of the line in the script.
    index: usize,
    at: Span,
    sentence: Sentence,
    /// The fault that the sentence injects, if any.
    fault: Option<FaultSpec>,
}

impl Scenario {
    pub fn script_lines(&self) -> impl Iterator<Item = Line<'_>> {
        self.script.iter().map(PlannedLine::parts)
    }

    /// Returns whether a script controls the run from its start.
    pub fn is_scripted(&self) -> bool {
        self.script_lines().any(|line| line.at == Span::ZERO && !line.text.is_empty())
    }

    /// Returns the fault that a sentence injects, if any.
    pub(crate) fn fault_of(&self, sentence: &Sentence, is_timed: bool) -> Option<FaultSpec> {
        if let Sentence::Fire { owner, timer } = sentence
            && !self.is_timing_fault(*owner, timer.as_deref(), is_timed)
        {
            return None;
        }
        FaultSpec::from_script_step(sentence)
    }

    /// Returns whether firing a timer early is a fault, because the protocol's safety depends on
    /// the timer's length. `timer` is `None` if the sentence does not name one.
    fn is_timing_fault(&self, owner: Address, timer: Option<&str>, is_timed: bool) -> bool {
        let breaks_assumption = match &self.protocol {
            // Only the lock service's timer counts, since it decides when a lease has expired.
            ProtocolSpec::PrimaryBackup(spec) => spec.lock == owner,
            // A line without a time waits for every message in flight, as the protocol assumes.
            ProtocolSpec::ThreePhaseCommit(_) => is_timed && owner.is_node(),
            _ => owner.is_node(),
        };
        let trusted_timers = self.protocol.facts().trusted_timers;
        let fires_trusted_timer = match timer {
            Some(written) => trusted_timers.iter().any(|name| {
                is_same_name(written, name) || is_same_name(written, timer_title(name))
            }),
            None => !trusted_timers.is_empty(),
        };
        breaks_assumption && fires_trusted_timer
    }

    fn parsed_lines(&self) -> impl Iterator<Item = ParsedLine> {
        self.script_lines().enumerate().filter_map(|(index, line)| {
            let sentence = Sentence::parse(line.text)?;
            let fault = self.fault_of(&sentence, line.is_timed());
            Some(ParsedLine { index, at: line.at, sentence, fault })
        })
    }

    /// Returns the id of each scheduled fault, followed by those of the script's faults.
    ///
    /// Faults are numbered in that order, except in a saved session with a script. There, the
    /// user's faults are numbered in the order of injection, because an id seeds the randomness.
    pub fn fault_ids(&self) -> Vec<FaultId> {
        let has_script = !self.script.is_empty();
        // Give the scenario's own faults the time zero, so that the stable sort keeps them first
        // and in file order.
        let mut sort_times = Vec::new();
        for planned in &self.faults {
            let is_from_user = has_script && planned.id.starts_with(USER_FAULT_PREFIX);
            sort_times.push(if is_from_user { planned.at } else { Span::ZERO });
        }
        sort_times
            .extend(self.parsed_lines().filter(|line| line.fault.is_some()).map(|line| line.at));

        let mut by_time: Vec<_> = sort_times.into_iter().enumerate().collect();
        by_time.sort_by_key(|(_, at)| *at);
        let mut ids = vec![FaultId::default(); by_time.len()];
        for ((index, _), id) in by_time.into_iter().zip(1..) {
            ids[index] = FaultId(id);
        }
        ids
    }

    /// Lists the script's sentences with their times and faults.
    pub fn scheduled_lines(&self) -> impl Iterator<Item = ScheduledLine> {
        let mut script_ids = self.fault_ids().into_iter().skip(self.faults.len());
        let mut cues = Vec::new();
        for ParsedLine { index, at, sentence, fault } in self.parsed_lines() {
            let id = if fault.is_some() { script_ids.next() } else { None };
            let line = ScriptLine { index, fault: id, sentence };
            cues.push(ScheduledLine { at: Instant(at.0), line, fault });
        }
        cues.into_iter()
    }
}

/// A line of a script, with its time and the fault that it injects, if any.
pub struct ScheduledLine {
    pub at: Instant,
    /// The line as the kernel receives it.
    pub line: ScriptLine,
    pub(crate) fault: Option<FaultSpec>,
}

/// Converts the script to inputs for the simulator.
pub(crate) fn inputs(scenario: &Scenario) -> Vec<TimedInput> {
    let mut inputs = Vec::new();
    for ScheduledLine { at, line, fault } in scenario.scheduled_lines() {
        // A rerun may leave out a fault. If a script has a write, then `crash n1` and then a `drop`
        // rule, the rule must not apply to the write once the crash is left out. So put a `Settle`,
        // which only ends the previous action's rules, before each action that is a fault.
        let is_untimed_action = at == Instant::ZERO && !line.sentence.is_rule();
        if is_untimed_action && fault.is_some() {
            let barrier = ScriptLine { index: line.index, fault: None, sentence: Sentence::Settle };
            inputs.push(TimedInput { at, input: barrier.into_input(at) });
        }
        inputs.push(TimedInput { at, input: line.into_input(at) });
    }
    inputs
}

/// Sets the initial term and log of each node that the script gives one. Does nothing unless
/// `disks` are those of Raft nodes.
pub(crate) fn fill_disks(scenario: &Scenario, disks: &mut dyn Any) {
    let Some(disks) = disks.downcast_mut::<Vec<Option<raft::Stable>>>() else { return };
    for ScheduledLine { line, .. } in scenario.scheduled_lines() {
        if let Sentence::Start { node, term, log } = line.sentence {
            disks[node.index()] = Some(raft::Stable::with_terms(term, log));
        }
    }
}
