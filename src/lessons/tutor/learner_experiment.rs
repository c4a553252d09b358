//! Probes: experiments that a learner can run before answering a question.
//!
//! Each probe starts from the state in which the question was asked and makes one change, so its
//! result is due to that change alone. The answer is graded against the original run.

use super::page_writer::PageWriter;
use super::{StepState, Tutor, comparison};
use crate::lab::Session;
use crate::lab::scenario::overrides;
use crate::lessons::conditions::{Match, PredicateContext};
use crate::lessons::format::Move;
use crate::lessons::format::learner_experiment::Probe;
use crate::lessons::format::side_runs::Run;
use crate::lessons::format::text_placeholders::{Field, Piece, SEEN, field, pieces};
use crate::lessons::page_content::Block;

/// Returns the letter key (`a`, `b`, …) that runs the experiment with index `place`.
pub const fn letter(place: usize) -> char {
    (b'a' + place as u8) as char
}

/// Runs the learner's experiment on a copy of `run`. Returns the resulting session and the
/// experiment's result event, if it occurred.
fn simulate_probe(probe: &Probe, run: &Session) -> (Session, Option<Match>) {
    let (last, first) = probe.change.split_last().map_or((None, &[][..]), |(a, b)| (Some(a), b));
    let (with, change) = (probe.with.clone(), first.to_vec());
    if with.as_ref().is_some_and(|with| overrides::set(run.scenario(), with).is_err()) {
        return (run.clone(), None);
    }
    let mut run =
        comparison::create_comparison_run(&Run { name: String::new(), with, change }, run);
    let (since, from) = (run.next_record(), run.clock());
    let before = names_time(probe).then(|| run.clone());
    last.into_iter().for_each(|change| comparison::apply_scripted_action(&mut run, change));
    let found = probe.finds.counted(&PredicateContext::new(&run).since(since, from));
    // A result that names a moment comes with the picture of that moment, as an alarm or a
    // suspicion may be over by the end of the wait.
    if let (Some(Move::Wait(_)), Some(mut before), Some(event)) = (last, before, &found) {
        before.advance_to(event.at.max(from), u64::MAX);
        return (before, found);
    }
    (run, found)
}

/// Returns whether the experiment's result gives the time of its event.
fn names_time(probe: &Probe) -> bool {
    let is_time =
        |piece| matches!(piece, Piece::Slot(SEEN, name) if field(name) == Some(Field::Time));
    pieces(&probe.text).unwrap_or_default().into_iter().any(is_time)
}

impl Tutor {
    /// Returns whether the run is that of an experiment, whose outcome the screen may show although
    /// the question is open. That is not so if the question hides a node.
    pub(crate) fn shows_probe(&self) -> bool {
        self.asks() && self.current_step().has_open_probes() && !self.probe_results.is_empty()
    }

    /// Runs the experiments that the learner has not tried, so that the feedback can list them all.
    pub(super) fn complete_probes(&mut self) {
        for (place, probe) in self.current_step().probes().to_vec().iter().enumerate() {
            if self.probe_results.get(&place).is_none() {
                let (_, found) = simulate_probe(probe, self.step_start_snapshot());
                self.probe_results.insert(place, found);
            }
        }
    }

    /// Runs every experiment of the question, and lists those whose event does not occur.
    pub(crate) fn missing_after_probes(&mut self, session: &mut Session) -> Vec<String> {
        let probes = self.current_step().probes().to_vec();
        let missing = probes.iter().enumerate().filter(|(place, _)| {
            self.run_probe(session, *place).is_ok() && self.probe_results[place].is_none()
        });
        missing.map(|(_, probe)| missing_event_label(&probe.tries)).collect()
    }

    /// Runs the experiment with index `place`, starting from the state in which the question was
    /// asked.
    pub(crate) fn run_probe(
        &mut self,
        session: &mut Session,
        place: usize,
    ) -> Result<(), &'static str> {
        let probe = self.current_step().probes().get(place).ok_or("there is nothing to try")?;
        if self.step_state != StepState::Open {
            return Err("try it before you answer: Backspace withdraws your answer");
        }
        let (run, found) = simulate_probe(probe, self.step_start_snapshot());
        *session = run;
        self.probe_results.insert(place, found);
        Ok(())
    }
}

impl PageWriter<'_> {
    /// Appends the question's experiments to the page, with the results of those that the learner
    /// has run.
    pub fn write_probes(&mut self) {
        for (place, probe) in self.tutor.current_step().probes().iter().enumerate() {
            let tries = self.fill_placeholders(&probe.tries, None);
            let found = self.tutor.probe_results.get(&place).map(|found| {
                if found.is_none() {
                    self.missing_placeholders.push(missing_event_label(&probe.tries));
                }
                self.fill_placeholders(&probe.text, found.as_ref())
            });
            self.blocks.push(Block::Probe { letter: letter(place), tries, found });
        }
    }
}

/// Returns the phrase `the event behind "<text>"`, where `text` describes an answer option or
/// experiment. Lint errors use the phrase when the event that it needs is missing from the run.
pub(crate) fn missing_event_label(text: &str) -> String {
    format!("the event behind \"{text}\"")
}
