//! Probes: experiments that a learner can run before answering a question.
//!
//! Each probe starts from the state in which the question was asked and makes one change, so its
//! result is due to that change alone. The answer is graded against the original run.

use faultlab_lab::Session;
use faultlab_lab::scenario::overrides;

use super::page_writer::PageWriter;
use super::{StepState, Tutor, comparison};
use crate::lessons::conditions::{Match, PredicateContext};
use crate::lessons::format::Move;
use crate::lessons::format::learner_experiment::Probe;
use crate::lessons::format::side_runs::Run;
use crate::lessons::format::text_placeholders::{Field, Piece, SEEN, field, pieces};
use crate::lessons::page_content::Block;

/// Returns the letter key (`a`, `b`, …) that runs the experiment with index `index`.
pub(crate) const fn letter(index: usize) -> char {
    (b'a' + index as u8) as char
}

/// The result of an experiment.
struct ProbeOutcome {
    /// The run to show the learner.
    session: Session,
    /// The event that the experiment looks for, if it occurred.
    event: Option<Match>,
}

/// Runs an experiment on a copy of the run `start`.
fn simulate_probe(probe: &Probe, start: &Session) -> ProbeOutcome {
    // If the probe's changed setting is invalid for this run, the probe finds nothing.
    if let Some(setting) = &probe.with
        && overrides::set(start.scenario(), setting).is_err()
    {
        return ProbeOutcome { session: start.clone(), event: None };
    }

    // All actions but the last only prepare the run. Events count from the last one onward.
    let mut preparation = probe.change.clone();
    let last_action = preparation.pop();
    let prepared = Run { name: String::new(), with: probe.with.clone(), change: preparation };
    let mut session = comparison::create_comparison_run(&prepared, start);
    let first_record = session.next_record();
    let start_time = session.clock();

    // If the probe ends in a wait and its text quotes the event's time, show the run at that time.
    // An alarm or a suspicion may be over by the end of the wait. Keep a copy to advance from.
    let shows_event_time = matches!(last_action, Some(Move::Wait(_))) && quotes_event_time(probe);
    let before_wait = shows_event_time.then(|| session.clone());

    if let Some(action) = &last_action {
        comparison::apply_scripted_action(&mut session, action);
    }
    let event =
        probe.finds.counted(&PredicateContext::new(&session).since(first_record, start_time));
    if let Some(before_wait) = before_wait
        && let Some(event) = &event
    {
        session = before_wait;
        session.advance_to(event.at.max(start_time), u64::MAX);
    }
    ProbeOutcome { session, event }
}

/// Returns whether the experiment's result gives the time of its event.
fn quotes_event_time(probe: &Probe) -> bool {
    let is_time =
        |piece| matches!(piece, Piece::Slot(SEEN, name) if field(name) == Some(Field::Time));
    pieces(&probe.text).unwrap_or_default().into_iter().any(is_time)
}

impl Tutor {
    /// Returns whether the learner has run an experiment whose outcome the screen may show while
    /// the question is still unanswered. See `ExerciseStep::has_open_probes` for the exceptions.
    pub fn shows_probe(&self) -> bool {
        self.has_open_question()
            && self.current_step().has_open_probes()
            && !self.probe_results.is_empty()
    }

    /// Runs the experiments that the learner has not tried, so that the feedback can list them all.
    pub(super) fn complete_probes(&mut self) {
        for (index, probe) in self.current_step().probes().to_vec().iter().enumerate() {
            if self.probe_results.get(&index).is_none() {
                let outcome = simulate_probe(probe, self.step_start_snapshot());
                self.probe_results.insert(index, outcome.event);
            }
        }
    }

    /// Runs every experiment of the question, and lists those whose event does not occur.
    pub(crate) fn missing_after_probes(&mut self, session: &mut Session) -> Vec<String> {
        let probes = self.current_step().probes().to_vec();
        let mut missing = Vec::new();
        for (index, probe) in probes.iter().enumerate() {
            let has_run = self.run_probe(session, index).is_ok();
            if has_run && self.probe_results[&index].is_none() {
                missing.push(missing_event_label(&probe.label));
            }
        }
        missing
    }

    /// Runs the experiment with index `index`, starting from the state in which the question was
    /// asked.
    pub(crate) fn run_probe(
        &mut self,
        session: &mut Session,
        index: usize,
    ) -> Result<(), &'static str> {
        let probe = self.current_step().probes().get(index).ok_or("there is nothing to try")?;
        if self.step_state != StepState::Open {
            return Err("try it before you answer: Backspace withdraws your answer");
        }
        let outcome = simulate_probe(probe, self.step_start_snapshot());
        *session = outcome.session;
        self.probe_results.insert(index, outcome.event);
        Ok(())
    }
}

impl PageWriter<'_> {
    /// Appends the question's experiments to the page, with the results of those that the learner
    /// has run.
    pub(crate) fn write_probes(&mut self) {
        for (index, probe) in self.tutor.current_step().probes().iter().enumerate() {
            let tries = self.fill_placeholders(&probe.label, None);
            let mut found = None;
            if let Some(event) = self.tutor.probe_results.get(&index) {
                if event.is_none() {
                    self.missing_placeholders.push(missing_event_label(&probe.label));
                }
                found = Some(self.fill_placeholders(&probe.text, event.as_ref()));
            }
            self.blocks.push(Block::Probe { letter: letter(index), label: tries, found });
        }
    }
}

/// Returns the phrase `the event behind "<text>"`, where `text` describes an answer option or
/// experiment. Lint errors use the phrase when the event that it needs is missing from the run.
pub(crate) fn missing_event_label(text: &str) -> String {
    format!("the event behind \"{text}\"")
}
