//! Handles the learner's input: answering a question, asking for a hint, skipping, and moving
//! between steps. [`Tutor::step`] dispatches each input.
//!
//! A question takes up to three inputs: the digit of an option, the digit of a confidence level,
//! and, if it asks for one, a reason. It moves through these states, of which those in brackets are
//! optional:
//!
//! ```text
//! Open -> AwaitingConfidence -> [AwaitingReason] -> [PlayingOutcome] -> Complete
//! ```
//!
//! Before answering, the learner may run *probes*: experiments whose run temporarily replaces the
//! question's run. In *free play*, which the screen calls "the lab", they leave the exercise to
//! experiment with its run.

use faultlab_lab::{Seek, Session};
use faultlab_sim::Instant;

use super::{CONFIDENCE_MAX, StepState, Tutor};
use crate::lessons::format::{ExerciseStep, Tag, Task};
use crate::lessons::page_content::Input;
use crate::lessons::progress::{Answer, REASON_CHARS_MAX};

impl Tutor {
    /// Handles one input from the learner.
    ///
    /// # Errors
    /// Returns a message for the learner if the input is not valid in the current state.
    pub fn step(&mut self, session: &mut Session, input: Input) -> Result<(), &'static str> {
        if self.is_free_play() && input != Input::FreePlay {
            return Err("this is the lab; F goes back to the lesson");
        }
        if let Some(result) = self.incident_input(session, &input) {
            return result;
        }
        match input {
            Input::Digit(digit) => self.handle_digit(session, digit),
            Input::Next => self.next(session),
            Input::Skip => self.skip(session),
            Input::Hint => self.hint(),
            Input::Probe(index) => self.run_probe(session, index),
            Input::Reason(text) => self.submit_reason(session, &text),
            Input::Back if matches!(self.step_state, StepState::AwaitingConfidence(_)) => {
                self.step_state = StepState::Open;
                Ok(())
            }
            Input::Back if self.step_index == 0 => Err("this is the first step"),
            Input::Back => self.rewind_to_step(session, self.step_index - 1),
            Input::Goto(index) => self.rewind_to_step(session, index),
            Input::Restart => self.rewind_to_step(session, self.step_index),
            Input::FreePlay => self.toggle_free_play(session),
        }
    }

    fn handle_digit(&mut self, session: &mut Session, digit: u8) -> Result<(), &'static str> {
        if self.is_comparison_running() {
            return Err("let this step finish first");
        }
        // Options are numbered from 1. The digit 0 wraps round to an index that no option has.
        let option = usize::from(digit.wrapping_sub(1));
        let step = self.current_step();
        match (step, self.step_state) {
            (_, StepState::Open) if let Some(question) = step.question() => {
                if option >= question.options.len() {
                    return Err("there is no such answer");
                }
                self.step_state = StepState::AwaitingConfidence(option);
            }
            (_, StepState::AwaitingConfidence(choice)) if step.question().is_some() => {
                if !(1..=CONFIDENCE_MAX).contains(&digit) {
                    return Err("how sure: 1 a guess, 2 fairly sure, 3 certain");
                }
                self.answer(session, choice, Some(digit));
            }
            (ExerciseStep::Label(label), StepState::Open) => {
                let tag = Tag::ALL.get(option).ok_or("1 fault, 2 error, 3 failure")?;
                let right = *tag == label.answer;
                self.record_answer(Answer { choice: Some(option), right, ..Answer::default() });
                self.step_state = StepState::Complete;
            }
            _ => return Err("there is nothing to choose here"),
        }
        Ok(())
    }

    /// Records the chosen answer to a quiz without a confidence, so that one key answers it as in
    /// a lesson of the course.
    pub fn confirm_quiz(&mut self, session: &mut Session) {
        if let ExerciseStep::Quiz(quiz) = self.current_step()
            && let StepState::AwaitingConfidence(choice) = self.step_state
            && !quiz.reason
        {
            self.answer(session, choice, None);
            self.simulate_ahead(session);
        }
    }

    fn answer(&mut self, session: &mut Session, choice: usize, confidence: Option<u8>) {
        let Some(question) = self.current_step().question() else { return };
        let chosen = &question.options[choice];
        let asks_reason = question.reason;
        self.record_answer(Answer {
            choice: Some(choice),
            confidence,
            right: chosen.is_right(),
            misconception: chosen.misconception().map(str::to_owned),
            reason: None,
        });

        if asks_reason {
            self.undo_probes(session);
            self.step_state = StepState::AwaitingReason;
        } else {
            self.close_question(session);
        }
    }

    fn submit_reason(&mut self, session: &mut Session, text: &str) -> Result<(), &'static str> {
        if self.step_state != StepState::AwaitingReason {
            return Err("this step doesn't ask for a reason");
        }
        let printable: String =
            text.chars().filter(|c| !c.is_control()).take(REASON_CHARS_MAX).collect();
        let reason = printable.trim();
        let name = self.current_step().name().to_owned();
        // The answer was recorded before the reason was typed, so update both copies of it.
        for answers in [&mut self.answers, &mut self.saved_progress.answers] {
            if let Some(answer) = answers.get_mut(&name)
                && answer.reason.is_none()
                && !reason.is_empty()
            {
                answer.reason = Some(reason.to_owned());
            }
        }
        self.close_question(session);
        Ok(())
    }

    /// Moves on after a question has been answered. After a prediction, the next step starts at
    /// once, because the run will reveal the outcome. Any other question gets its feedback in the
    /// current step.
    fn close_question(&mut self, session: &mut Session) {
        self.undo_probes(session);
        let shows_feedback_now = !self.asks_prediction() && !self.withholds_feedback();
        // The feedback lists the result of every experiment, including those not tried.
        if shows_feedback_now && self.current_step().has_open_probes() {
            self.complete_probes();
        }

        if self.asks_prediction() && self.has_next_step() {
            self.finish_step(session);
        } else if self.outcome_time().is_some() {
            self.step_state = StepState::PlayingOutcome;
        } else {
            self.step_state = StepState::Complete;
        }
    }

    /// Restores the run that the question was asked about, if an experiment has replaced it.
    fn undo_probes(&self, session: &mut Session) {
        if !self.probe_results.is_empty() {
            session.clone_from(self.step_start_snapshot());
        }
    }

    fn next(&mut self, session: &mut Session) -> Result<(), &'static str> {
        if self.is_finished {
            return Err("this is the end of the lesson");
        }
        match self.step_state {
            StepState::Complete | StepState::EventMissed => {
                self.finish_step(session);
                Ok(())
            }
            StepState::AwaitingReason => self.submit_reason(session, ""),
            _ => Err(self.first()),
        }
    }

    /// Returns a message that tells the learner what to do before continuing.
    pub fn first(&self) -> &'static str {
        let step = self.current_step();
        if matches!(step, ExerciseStep::Classify(_)) {
            return "first press the number of a class, then that of a role";
        }
        if matches!(self.step_state, StepState::AwaitingConfidence(_)) {
            return "first say how sure you are: press 1, 2 or 3";
        }
        if let ExerciseStep::Do(task) = step {
            return self.task_reminder(task);
        }
        if self.is_clock_running() {
            return "wait for the outcome, or press x to skip ahead";
        }
        self.question_reminder(step)
    }

    fn task_reminder(&self, task: &Task) -> &'static str {
        if self.will_complete() {
            "wait for it to happen, or press x to skip ahead"
        } else if self.hints_shown == task.hints.len() {
            "complete the task first; r restarts it, x shows how"
        } else {
            "complete the task first; i gives a hint, x shows how"
        }
    }

    fn question_reminder(&self, step: &ExerciseStep) -> &'static str {
        if matches!(step, ExerciseStep::Label(_)) {
            "first name it: press 1, 2 or 3"
        } else if self.withholds_feedback() {
            "press the number of a choice; x skips the question, and counts as wrong"
        } else if self.is_check(step) {
            "press the number of a choice; x shows the answer, and counts as wrong"
        } else {
            "press the number of a choice; x shows the answer"
        }
    }

    /// Skips what the step is waiting for: fast-forwards a run, shows a task's solution, or leaves
    /// a question unanswered.
    fn skip(&mut self, session: &mut Session) -> Result<(), &'static str> {
        if self.is_closed() {
            return Err("there is nothing to skip");
        }
        let is_playing =
            self.step_state == StepState::PlayingOutcome || self.is_comparison_running();
        match self.current_step() {
            // Showing a solution would replace the learner's own, which is about to succeed.
            ExerciseStep::Do(_) if let Some(end) = self.completes_at => {
                self.advance(session, end, u64::MAX);
            }
            ExerciseStep::Do(_) => {
                self.show_first_solution(session)?;
                self.last_shown_task = Some(self.step_index);
            }
            ExerciseStep::Watch(watch) => {
                let end = self.step_start_snapshot().clock() + watch.limit;
                self.advance(session, end, u64::MAX);
            }
            _ if is_playing => {
                self.advance(session, Instant(u64::MAX), u64::MAX);
            }
            _ => {
                // A skipped question is recorded as an empty answer.
                self.record_answer(Answer::default());
                self.close_question(session);
            }
        }
        Ok(())
    }

    fn hint(&mut self) -> Result<(), &'static str> {
        match self.current_step() {
            ExerciseStep::Do(task) if self.hints_shown < task.hints.len() => {
                self.hints_shown += 1;
                Ok(())
            }
            ExerciseStep::Do(_) => Err("there are no more hints; x shows how"),
            _ => Err("this step has no hints"),
        }
    }

    /// Enters free play and saves the exercise's run, or leaves free play and restores that run.
    fn toggle_free_play(&mut self, session: &mut Session) -> Result<(), &'static str> {
        if self.withholds_feedback() {
            return Err("the lab is closed during an exam");
        }
        if let Some(run) = self.saved_run.take() {
            *session = run;
        } else {
            // The learner may have rewound the run. Save it at the furthest point simulated.
            if session.in_past() {
                session.seek(Seek::End);
            }
            self.saved_run = Some(session.clone());
        }
        Ok(())
    }
}
