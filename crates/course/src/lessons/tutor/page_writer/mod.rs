//! Builds the page for the current exercise step: its content and the available actions.
//!
//! [`Tutor::build_page`] creates a [`PageWriter`], whose `write_*` methods append blocks such as
//! paragraphs, questions and events. Exercise text may have *placeholders*, such as `{crash.time}`,
//! which are filled from the events that steps have recorded by name. The writer notes each one
//! that it cannot fill, so that the linter can report it.

mod actions;
pub(crate) mod end_page;
mod key_and_queue_history;
mod questions;
mod shortfall;

use faultlab_lab::{Names, Session};

use super::{StepState, Tutor};
use crate::lessons::conditions::Match;
use crate::lessons::format::side_runs::Compare;
use crate::lessons::format::text_placeholders::{Field, Piece, PlaceholderValues, field, pieces};
use crate::lessons::format::{ExerciseStep, Explain, Named, Task, Watch};
use crate::lessons::page_content::{Block, FREE_PLAY, Lane, Page};

/// Shown while the run plays, once the learner has done enough to meet the goal.
const GOAL_WILL_BE_MET: &str = "That will do it. Watch the run.";
/// Shown if the learner has acted, but not enough to meet the goal.
const GOAL_NOT_MET_YET: &str = "The goal is not met yet. Do more, or press r to restart this step.";
/// Shown if the learner has done as much as a solution does, without meeting the goal.
const GOAL_MISSED: &str = "That does not meet the goal. Press r to try something else.";
/// Shown instead of `GOAL_MISSED` while the learner's last action is still playing out.
const PLAYING_OUT: &str = "Watch what that does.";

/// A finished page.
pub(crate) struct BuiltPage {
    pub page: Page,
    /// The placeholders and events that the page refers to, but the run lacks.
    pub missing: Vec<String>,
}

/// A page under construction, with the placeholders that could not be filled.
pub(crate) struct PageWriter<'a> {
    pub tutor: &'a Tutor,
    pub session: &'a Session,
    /// Display names of the scenario's nodes and services.
    pub names: Names,
    pub blocks: Vec<Block>,
    pub missing_placeholders: Vec<String>,
}

impl Tutor {
    /// Returns the current page.
    pub fn screen(&self, session: &Session) -> Page {
        self.build_page(session).page
    }

    /// Returns the current page, and the placeholders and events that are missing from this run.
    pub(crate) fn build_page(&self, session: &Session) -> BuiltPage {
        let mut writer = self.writer(session);
        if self.is_free_play() {
            writer.paragraph(
                "This is the lab: change this run as you like. The lesson will resume where you left it.",
            );
        } else if self.is_finished {
            writer.blocks = end_page::blocks(&writer.ending());
        } else {
            writer.write_current_step();
        }
        let page = Page {
            title: self.exercise.title.clone(),
            step_number: self.step_index + 1,
            step_count: self.exercise.steps().len(),
            kind: self.page_kind(),
            blocks: writer.blocks,
            offers: self.available_actions(),
            locked: self.may_act(session).err(),
        };
        BuiltPage { page, missing: writer.missing_placeholders }
    }

    /// Returns the label for the kind of page, such as `watch`.
    fn page_kind(&self) -> &'static str {
        if self.is_free_play() {
            FREE_PLAY
        } else if self.outcome_time().is_some() && !self.exercise.exam {
            // A question whose run plays on after the answer is a prediction, even in a `Quiz`
            // step.
            "predict"
        } else {
            self.current_step().label()
        }
    }

    pub(super) fn writer<'a>(&'a self, session: &'a Session) -> PageWriter<'a> {
        PageWriter {
            tutor: self,
            session,
            names: Names::of(session.scenario()),
            blocks: Vec::new(),
            missing_placeholders: Vec::new(),
        }
    }

    /// In an exam, writes the feedback for the current question, to be shown on the last page.
    pub(super) fn withhold_feedback(&mut self, session: &Session) {
        if !self.withholds_feedback() {
            return;
        }
        let Some(question) = self.current_step().question() else { return };
        let mut session = session.clone();
        if let Some(end) = self.outcome_time() {
            session.advance_to(end, u64::MAX);
        }

        let mut writer = self.writer(&session);
        writer.paragraph(&format!("**{}**", question.short.unwrap_or(question.question)));
        writer.write_quoting_feedback(question, self.first_answers.get(question.name));
        let mut blocks = writer.blocks;
        // The last page does not show the runs.
        blocks.retain(|block| !matches!(block, Block::Event { .. }));

        let name = question.name.to_owned();
        self.withheld_feedback.get_or_insert_default().insert(name, blocks);
    }
}

impl PageWriter<'_> {
    /// Fills a text's placeholders, and replaces node addresses with their display names. `seen` is
    /// the event for placeholders such as `{seen.time}`.
    pub(crate) fn fill_placeholders(&mut self, text: &str, seen: Option<&Match>) -> String {
        let exercise = &self.tutor.exercise;
        let filling = PlaceholderValues {
            named_events: &self.tutor.named_events,
            seen,
            scenario: exercise.scenario(),
            seed: exercise.seed,
        };
        let (text, missing) = filling.fill(text);
        self.missing_placeholders.extend(missing);
        self.names.substitute_names(&text)
    }

    pub(crate) fn paragraph(&mut self, text: &str) {
        let text = self.fill_placeholders(text, None);
        self.blocks.push(Block::Text(text));
    }

    fn write_event(&mut self, event: &Match) {
        let text = self.names.substitute_names(&event.text);
        self.blocks.push(Block::Event { record: event.record, at: event.at, text });
    }

    fn write_named_event(&mut self, name: &str) {
        match self.tutor.named_events.get(name) {
            Some(event) if event.is_real_event() => self.write_event(event),
            // The match only says that time has passed, so there is no event to list.
            Some(_) => {}
            None => self.missing_placeholders.push(name.to_owned()),
        }
    }

    fn write_current_step(&mut self) {
        let step = self.tutor.current_step();
        if self.tutor.is_review()
            && self.tutor.has_open_question()
            && let Some(intro) = step.review_intro()
        {
            self.paragraph(intro);
        }
        match step {
            ExerciseStep::Say(say) => self.paragraph(&say.text),
            ExerciseStep::Quiz(question) if self.tutor.step_state == StepState::Complete => {
                self.write_answered_question(question.to_ref());
            }
            ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) => {
                self.write_open_question(question.to_ref());
            }
            ExerciseStep::Do(task) => self.write_task_step(task),
            ExerciseStep::Watch(watch) => self.write_watch_step(watch),
            ExerciseStep::Label(label) => self.write_label_step(label),
            ExerciseStep::Explain(explain) => self.write_explain_step(explain),
            ExerciseStep::Compare(compare) => self.write_compare_step(compare),
            ExerciseStep::Classify(classify) => self.write_classify_step(classify),
            ExerciseStep::Choose(task) => self.write_choose_step(task),
            ExerciseStep::End(_) => {}
        }
    }

    /// Writes the page of a `Compare` step: its text, and its question once the runs have stopped.
    fn write_compare_step(&mut self, compare: &Compare) {
        let question =
            if self.tutor.is_comparison_running() { None } else { compare.question_ref() };
        match question {
            None => self.paragraph(&compare.text),
            Some(question) if self.tutor.step_state == StepState::Complete => {
                self.write_answered_question(question);
            }
            Some(question) => {
                self.paragraph(&compare.text);
                self.write_open_question(question);
            }
        }
    }

    fn write_task_step(&mut self, task: &Task) {
        let mut text = self.fill_placeholders(&task.task, None);
        if self.tutor.step_state == StepState::Complete {
            self.blocks.push(Block::Task { text, done: true });
            self.write_named_event(&task.name);
            return;
        }

        if let Some(limit) = task.faults
            && let Some(left) = self.tutor.faults_left(self.session)
        {
            text = format!("{text} **Faults left: {left} of {limit}.**");
        }
        self.blocks.push(Block::Task { text, done: false });
        // Whether the goal will be met is known only by simulating ahead.
        if self.tutor.has_acted && self.tutor.simulates_ahead {
            self.blocks.push(Block::Text(self.task_status(task)));
        }
        if !self.tutor.will_complete() {
            self.write_hints(&task.hints);
        }
    }

    /// Says whether what the learner has done so far will meet the task's goal.
    fn task_status(&self, task: &Task) -> String {
        if self.tutor.will_complete() {
            return GOAL_WILL_BE_MET.to_owned();
        }
        let is_missed = self.tutor.has_missed_goal(self.session);
        match self.explain_unmet_goal(&task.goal) {
            Some(reason) if is_missed => format!("{reason} {GOAL_MISSED}"),
            Some(reason) => format!("{reason} {GOAL_NOT_MET_YET}"),
            None if is_missed => PLAYING_OUT.to_owned(),
            None => GOAL_NOT_MET_YET.to_owned(),
        }
    }

    /// Writes those of a task's hints that the learner has asked for.
    pub(crate) fn write_hints(&mut self, hints: &[String]) {
        for (index, hint) in hints.iter().take(self.tutor.hints_shown).enumerate() {
            let text = self.fill_placeholders(hint, None);
            self.blocks.push(Block::Hint { number: index + 1, of: hints.len(), text });
        }
    }

    fn write_watch_step(&mut self, watch: &Watch) {
        self.paragraph(&watch.text);
        self.write_live_data(&watch.shows);
        match self.tutor.step_state {
            StepState::Complete => self.write_named_event(&watch.name),
            StepState::EventMissed => {
                let text = format!(
                    "This step waits for an event that did not occur within {}: {}.",
                    watch.limit, watch.until
                );
                self.blocks.push(Block::Text(text));
            }
            _ => {}
        }
    }

    fn write_explain_step(&mut self, explain: &Explain) {
        // The unfilled texts of the explanation and of any feedback, to see which events they use.
        let mut templates = Vec::new();
        if let Some(prediction) = self.tutor.revealed_prediction() {
            self.write_quoting_feedback(prediction, self.tutor.answers.get(prediction.name));
            // When a single question is reviewed, stop after the feedback. The remaining text may
            // refer to exercise steps that the review skipped.
            if self.tutor.is_review() {
                return;
            }
            templates.extend(
                prediction.options.iter().flat_map(|option| [option.reply(), option.why()]),
            );
        }
        self.paragraph(&explain.text);
        templates.push(explain.text.as_str());

        // List each event below the explanation, unless the texts use it only for a count or a
        // duration, as in `{crash.count}`.
        let all_text = templates.join(" ");
        for event in &explain.events {
            if !is_used_only_for_numbers(&all_text, &event.name) {
                self.write_named_event(&event.name);
            }
        }
        self.write_live_data(&explain.shows);
        self.write_timelines(&explain.lanes);
    }

    /// Appends one timeline to the page for each entry of `lanes`. A timeline starts where its run
    /// branched off, and ends at the event that the entry's predicate matches.
    fn write_timelines(&mut self, lanes: &[Named]) {
        if lanes.is_empty() {
            return;
        }
        let context = self.tutor.predicate_context(self.session);
        let timelines = lanes.iter().map(|Named { name, is: predicate }| Lane {
            name: name.clone(),
            began: self.tutor.branch_time(predicate),
            ends: predicate.holds(&context).map(|event| (event.at, event.text)),
        });
        self.blocks.push(Block::Lanes(timelines.collect()));
    }
}

/// Returns whether the placeholders in `text` use the event named `event` only for a count or a
/// duration, never for its time or description.
fn is_used_only_for_numbers(text: &str, event: &str) -> bool {
    let mut is_used = false;
    for piece in pieces(text).unwrap_or_default() {
        if let Piece::Slot(name, field_name) = piece
            && name == event
        {
            // The duration in `{b.since.a}` is not a `Field`, so it is `None` here.
            if !matches!(field(field_name), None | Some(Field::Took | Field::Count)) {
                return false;
            }
            is_used = true;
        }
    }
    is_used
}
