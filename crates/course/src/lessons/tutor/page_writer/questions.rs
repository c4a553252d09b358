//! Writes a multiple-choice question, and the feedback on the learner's answer.
//!
//! Each option has a `reply` for the learner who chose it, and may name an event of the run as its
//! evidence. The right option may also have a `why`, which every learner sees.
//!
//! A question is written by `write_open_question` until its feedback is due, and then by
//! `write_answered_question`. `write_quoting_feedback` is for feedback on another page: the
//! `Explain` step after a prediction, or the last page of an exam. *Probes* are experiments that
//! the learner may run before answering.

use super::PageWriter;
use crate::lessons::conditions::Match;
use crate::lessons::format::accessors::QuestionRef;
use crate::lessons::format::text_placeholders::NOTHING;
use crate::lessons::format::{Choice, ExerciseStep, Label, Tag};
use crate::lessons::page_content::{Block, OptionState, Reply};
use crate::lessons::progress::Answer;
use crate::lessons::tutor::StepState;
use crate::lessons::tutor::learner_experiment::missing_event_label;

/// Shown instead of the feedback during an exam.
const RECORDED: &str = "Your answer is recorded. The feedback comes at the end.";
const SKIPPED: &str = "You skipped this question, so it counts as wrong.";
/// Shown while the run plays to the outcome of a question.
const HOW_IT_ENDS: &str = "Watch how it ends.";

impl PageWriter<'_> {
    /// Writes a question whose feedback is not due yet, with a prompt for the next input.
    pub(super) fn write_open_question(&mut self, question: QuestionRef<'_>) {
        let text = self.fill_placeholders(question.question, None);
        self.blocks.push(Block::Question(text));
        self.write_probes();

        let chosen = match self.tutor.step_state {
            StepState::AwaitingConfidence(choice) => Some(choice),
            StepState::Open => None,
            _ => self.tutor.answers.get(question.name).and_then(|answer| answer.choice),
        };
        for (index, option) in question.options.iter().enumerate() {
            let mark = if chosen == Some(index) { OptionState::Chosen } else { OptionState::Open };
            let text = self.fill_placeholders(option.text(), None);
            // Once the learner has chosen an option, hide the others. The digit keys now set the
            // confidence level, so the numbered options would mislead.
            if chosen.is_none() || mark == OptionState::Chosen {
                self.blocks.push(Block::Choice { digit: index as u8 + 1, text, mark });
            }
        }

        match self.tutor.step_state {
            StepState::AwaitingConfidence(_) => self.blocks.push(Block::Confidence),
            StepState::AwaitingReason => self.blocks.push(Block::Reason),
            StepState::PlayingOutcome => self.blocks.push(Block::Text(HOW_IT_ENDS.to_owned())),
            _ => {}
        }
    }

    /// Writes a question with its options marked right or wrong, and the feedback on the answer.
    pub(super) fn write_answered_question(&mut self, question: QuestionRef<'_>) {
        let text = self.fill_placeholders(question.question, None);
        self.blocks.push(Block::Question(text));
        let answer = self.tutor.answers.get(question.name);
        if self.tutor.withholds_feedback() {
            let is_skipped = answer.is_some_and(|answer| answer.choice.is_none());
            let text = if is_skipped { SKIPPED } else { RECORDED };
            self.blocks.push(Block::Text(text.to_owned()));
            return;
        }
        if self.tutor.current_step().has_open_probes() {
            self.write_probes();
        }

        let chosen = answer.and_then(|answer| answer.choice);
        for (index, option) in question.options.iter().enumerate() {
            let mark = if option.is_right() {
                OptionState::Right
            } else if chosen == Some(index) {
                OptionState::Wrong
            } else {
                OptionState::Other
            };
            let text = self.fill_placeholders(option.text(), None);
            self.blocks.push(Block::Choice { digit: index as u8 + 1, text, mark });
        }
        self.write_replies(question, chosen_option(question, answer), |_| String::new());
    }

    /// Writes whether the learner's answer was correct, and why. It quotes the chosen and the
    /// correct option, so the page need not list the options again.
    pub(super) fn write_quoting_feedback(
        &mut self,
        question: QuestionRef<'_>,
        answer: Option<&Answer>,
    ) {
        let is_prediction = matches!(self.tutor.current_step(), ExerciseStep::Explain(_));
        let chosen = chosen_option(question, answer);
        self.write_replies(question, chosen, |option| {
            let is_chosen = chosen == Some(option);
            let lead_in = if is_chosen && is_prediction {
                "You predicted "
            } else if is_chosen && !option.is_right() {
                "You chose "
            } else {
                ""
            };
            format!("{lead_in}{} ", quote(option.text()))
        });
    }

    /// Writes the reply to the chosen option if it is wrong, and then explains the right one.
    /// `prefix` returns the words that precede an option's reply.
    fn write_replies(
        &mut self,
        question: QuestionRef<'_>,
        chosen: Option<&Choice>,
        prefix: impl Fn(&Choice) -> String,
    ) {
        let Some(right) = question.options.iter().find(|option| option.is_right()) else { return };
        let mut refuting_event = None;
        if let Some(wrong @ Choice::Wrong { .. }) = chosen {
            let text = prefix(wrong) + wrong.reply();
            refuting_event = self.write_option_feedback(wrong, &text, Reply::Wrong);
        }

        let kind = if chosen == Some(right) { Reply::Right } else { Reply::Revealed };
        // The right option's `reply` is meant for a learner who chose it. Other learners get only
        // the `why`, or the `reply` if there is no `why`.
        let reply = if kind == Reply::Right || right.why().is_empty() { right.reply() } else { "" };
        let text = prefix(right) + format!("{reply} {}", right.why()).trim();
        let confirming_event = self.write_option_feedback(right, &text, kind);

        // Show the event below the feedback, once the run on screen has reached it.
        if let Some(event) = confirming_event.or(refuting_event)
            && event.is_real_event()
            && event.at <= self.session.clock()
        {
            self.write_event(&event);
        }
    }

    /// Writes the feedback for an answer option, and returns the event that confirms or refutes
    /// that option.
    fn write_option_feedback(&mut self, option: &Choice, text: &str, kind: Reply) -> Option<Match> {
        let context = self.tutor.predicate_context(self.session);
        let event = option.evidence().and_then(|evidence| evidence.holds(&context));
        let missing_before = self.missing_placeholders.len();
        let text = self.fill_placeholders(text, event.as_ref());
        if option.evidence().is_some() && event.is_none() {
            // The event that the feedback refers to is missing from the run. Report it as one
            // problem, instead of one for each placeholder that could not be filled.
            self.missing_placeholders.truncate(missing_before);
            self.missing_placeholders.push(missing_event_label(option.text()));
        }
        let misconception = option.misconception().map(str::to_owned);
        self.blocks.push(Block::Reply { to: kind, misconception, text });
        event
    }

    /// Writes an event, and asks whether it is a fault, an error or a failure.
    pub(super) fn write_label_step(&mut self, label: &Label) {
        if self.tutor.step_state == StepState::EventMissed {
            self.missing_placeholders.push(label.name.clone());
            self.blocks.push(Block::Text(format!("There is no such event {NOTHING}.")));
            return;
        }
        self.write_named_event(&label.name);
        let text = format!("For {}, is this a fault, an error or a failure?", label.boundary);
        self.blocks.push(Block::Question(text));
        if self.tutor.step_state == StepState::Complete {
            self.write_label_feedback(label);
        } else {
            self.write_tag_options();
        }
    }

    /// Writes the options "fault", "error" and "failure".
    pub(crate) fn write_tag_options(&mut self) {
        let options = Tag::ALL.iter().map(|tag| tag.name().to_owned()).collect();
        self.blocks.push(Block::Options(options));
    }

    fn write_label_feedback(&mut self, label: &Label) {
        let answer = self.tutor.answers.get(&label.name);
        let chosen = answer.and_then(|answer| Tag::ALL.get(answer.choice?));
        let (kind, lead_in) = match chosen {
            Some(tag) if *tag == label.answer => (Reply::Right, String::new()),
            Some(tag) => (Reply::Wrong, format!("You chose {} ", quote(tag.name()))),
            None => (Reply::Revealed, String::new()),
        };
        let right = format!("{} **{}**", article(label.answer), label.answer.name());
        let reason = self.fill_placeholders(&label.reason, None);
        let text = format!("{lead_in}For {}, it is {right}. {reason}", label.boundary);
        self.blocks.push(Block::Reply { to: kind, misconception: None, text });
    }
}

/// Returns the option that an answer chose, or `None` if the question was skipped.
fn chosen_option<'a>(question: QuestionRef<'a>, answer: Option<&Answer>) -> Option<&'a Choice> {
    question.options.get(answer?.choice?)
}

/// Wraps an answer option's text in quotation marks, adding a full stop if it has no final
/// punctuation.
fn quote(option: &str) -> String {
    let stop = if option.ends_with(['.', '?', '!', '"']) { "" } else { "." };
    format!("\"{option}{stop}\"")
}

const fn article(tag: Tag) -> &'static str {
    match tag {
        Tag::Error => "an",
        Tag::Fault | Tag::Failure => "a",
    }
}
