//! Builds the page for the current lesson step: its content and the available actions.

pub(crate) mod end_page;
mod key_and_queue_history;
mod shortfall;

use super::learner_experiment::{letter, missing_event_label};
use super::{CONFIDENCE_MAX, StepState, Tutor};
use crate::lab::{Names, Session};
use crate::lessons::conditions::Match;
use crate::lessons::format::accessors::QuestionRef;
use crate::lessons::format::side_runs::Compare;
use crate::lessons::format::text_placeholders::{Field, Filling, NOTHING, Piece, field, pieces};
use crate::lessons::format::{
    Choice, Explain, Label, LessonStep, Named, Question, Tag, Task, Watch,
};
use crate::lessons::page_content::{
    Block, FREE_PLAY, Input, Lane, Offer, OptionState, Page, Reply,
};
use crate::lessons::progress::Answer;

/// Shown while the run plays, once the learner has done enough to meet the goal.
const GOAL_WILL_BE_MET: &str = "That will do it. Watch the run.";
/// Shown if the learner has acted, but not enough to meet the goal.
const GOAL_NOT_MET_YET: &str = "The goal is not met yet. Do more, or press r to restart this step.";
/// Shown if the learner has done as much as a solution does, without meeting the goal.
const GOAL_MISSED: &str = "That does not meet the goal. Press r to try something else.";
const PLAYING_OUT: &str = "Watch what that does.";
/// Shown instead of the feedback during an exam.
const RECORDED: &str = "Your answer is recorded. The feedback comes at the end.";
const SKIPPED: &str = "You skipped this question, so it counts as wrong.";
/// Shown while the run plays to the outcome of a question.
const HOW_IT_ENDS: &str = "Watch how it ends.";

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
        self.build_page(session).0
    }

    /// Returns the current page, and the placeholders and events that are missing from this run.
    pub(crate) fn build_page(&self, session: &Session) -> (Page, Vec<String>) {
        let mut writer = self.writer(session);
        if self.saved_run.is_some() {
            writer.paragraph(
                "This is the lab: change this run as you like. The lesson will resume where you left it.",
            );
        } else if self.is_finished {
            writer.blocks = end_page::blocks(&writer.ending());
        } else {
            writer.current_step();
        }
        let locked = self.may_act(session).err();
        let page = Page {
            title: self.lesson.title.clone(),
            beat: self.step_index + 1,
            of: self.lesson.beats.len(),
            kind: match self.outcome_time() {
                _ if self.saved_run.is_some() => FREE_PLAY,
                Some(_) if !self.lesson.exam => "predict",
                _ => self.current_step().word(),
            },
            blocks: writer.blocks,
            offers: self.available_actions(),
            locked,
        };
        (page, writer.missing_placeholders)
    }

    pub(super) fn writer<'a>(&'a self, session: &'a Session) -> PageWriter<'a> {
        let names = Names::of(session.scenario());
        let (blocks, missing_placeholders) = (Vec::new(), Vec::new());
        PageWriter { tutor: self, session, names, blocks, missing_placeholders }
    }

    /// In an exam, writes the feedback for the current question, to be shown on the last page.
    pub(super) fn withhold_feedback(&mut self, session: &Session) {
        let step = self.current_step();
        let Some(question) = step.asked().filter(|_| self.withholds_feedback()) else { return };
        let mut session = session.clone();
        self.outcome_time().into_iter().for_each(|end| _ = session.advance_to(end, u64::MAX));
        let mut writer = self.writer(&session);
        writer.paragraph(&format!("**{}**", question.short.unwrap_or(question.question)));
        writer.feedback(question, self.first_answers.get(question.name));
        let (name, mut blocks) = (question.name.to_owned(), writer.blocks);
        // The last page does not show the runs.
        blocks.retain(|block| !matches!(block, Block::Event { .. }));
        self.withheld_feedback.get_or_insert_default().insert(name, blocks);
    }

    /// Says what it costs to leave the current question unanswered.
    fn skip_label(&self) -> &'static str {
        if self.withholds_feedback() {
            "skip (counts as wrong)"
        } else if self.is_check(self.current_step()) {
            "give up"
        } else {
            "show me"
        }
    }

    fn available_actions(&self) -> Vec<Offer> {
        let mut offers = Vec::new();
        let mut offer = |input: Input, key: &str, does: &'static str| {
            offers.push(Offer { input, key: key.to_owned(), does });
        };
        if self.saved_run.is_some() {
            offer(Input::FreePlay, "F", "back to the lesson");
            return offers;
        }
        let exam = self.incident_actions();
        match (self.current_step(), self.step_state) {
            _ if !exam.is_empty() => {
                exam.into_iter().for_each(|(input, key, does)| offer(input, &key, does));
            }
            (_, StepState::AwaitingConfidence(_)) => {
                offer(Input::Digit(CONFIDENCE_MAX), "1-3", "how sure");
                offer(Input::Back, "backspace", "another answer");
            }
            (_, StepState::AwaitingReason) => offer(Input::Reason(String::new()), "enter", "done"),
            (_, StepState::PlayingOutcome) => offer(Input::Skip, "x", "skip ahead"),
            _ if self.is_finished => {}
            (_, StepState::Complete) => offer(Input::Next, "enter", "next"),
            (_, StepState::EventMissed) => {
                offer(Input::Next, "enter", "next");
                offer(Input::Restart, "r", "restart this step");
            }
            (step, _) if step.asked().is_some() && !self.is_comparison_running() => {
                let last = step.asked().map_or(0, |asked| asked.options.len() as u8);
                let keys = if last == 2 { "1/2".to_owned() } else { format!("1-{last}") };
                offer(Input::Digit(last), &keys, "choose");
                if let Some(last) = step.probes().len().checked_sub(1) {
                    offer(Input::Probe(last), &format!("a-{}", letter(last)), "try it");
                }
                offer(Input::Skip, "x", self.skip_label());
            }
            (LessonStep::Label(_), _) => {
                offer(Input::Digit(3), "1-3", "choose");
                offer(Input::Skip, "x", self.skip_label());
            }
            (LessonStep::Do(task), _) => {
                if self.hints_shown < task.hints.len() && self.completes_at.is_none() {
                    offer(Input::Hint, "i", "hint");
                }
                let does = if self.completes_at.is_some() { "skip ahead" } else { "show me" };
                offer(Input::Skip, "x", does);
                offer(Input::Restart, "r", "restart");
            }
            (LessonStep::Watch(_) | LessonStep::Compare(_), _) => {
                offer(Input::Skip, "x", "skip ahead");
            }
            _ => {}
        }
        if self.step_index > 0
            && self.review_end.is_none()
            && !matches!(
                self.step_state,
                StepState::AwaitingConfidence(_) | StepState::AwaitingReason
            )
        {
            offer(Input::Back, "backspace", "back");
        }
        if self.step_state != StepState::AwaitingReason && !self.withholds_feedback() {
            offer(Input::FreePlay, "F", "lab");
        }
        offers
    }
}

impl PageWriter<'_> {
    pub fn fill_placeholders(&mut self, text: &str, seen: Option<&Match>) -> String {
        let lesson = &self.tutor.lesson;
        let filling = Filling {
            marks: &self.tutor.named_events,
            seen,
            scenario: lesson.scenario(),
            seed: lesson.seed,
        };
        let (text, missing) = filling.fill(text);
        self.missing_placeholders.extend(missing);
        self.names.tell(&text)
    }

    pub fn paragraph(&mut self, text: &str) {
        let text = self.fill_placeholders(text, None);
        self.blocks.push(Block::Text(text));
    }

    fn event(&mut self, found: &Match) {
        let text = self.names.tell(&found.text);
        self.blocks.push(Block::Event { record: found.record, at: found.at, text });
    }

    fn named_event(&mut self, name: &str) {
        if let Some(found) = self.tutor.named_events.get(name) {
            // Show the match only if it is a real event. One with a duration but no node comes from
            // a predicate such as `Passed`, and only says that time has passed.
            if found.who.is_some() || found.took.is_none() {
                self.event(found);
            }
        } else {
            self.missing_placeholders.push(name.to_owned());
        }
    }

    fn current_step(&mut self) {
        let is_review = self.tutor.review_end.is_some() && self.tutor.asks();
        if let Some(context) = self.tutor.current_step().review_intro().filter(|_| is_review) {
            self.paragraph(context);
        }
        match self.tutor.current_step() {
            LessonStep::Say(say) => self.paragraph(&say.text),
            LessonStep::Predict(question) => self.question(question.asked(), false),
            LessonStep::Quiz(question) => {
                self.question(question.asked(), self.tutor.step_state == StepState::Complete);
            }
            LessonStep::Do(task) => self.write_task_step(task),
            LessonStep::Watch(watch) => self.write_watch_step(watch),
            LessonStep::Label(label) => self.write_label_step(label),
            LessonStep::Explain(explain) => self.write_explain_step(explain),
            LessonStep::Compare(compare) => self.write_compare_step(compare),
            LessonStep::Classify(asked) => self.write_classify_step(asked),
            LessonStep::Choose(task) => self.write_choose_step(task),
            LessonStep::End(_) => {}
        }
    }

    /// Writes the page of a `Compare` step: its text, and its question once the runs have stopped.
    fn write_compare_step(&mut self, compare: &Compare) {
        let asked = compare.asked().filter(|_| !self.tutor.is_comparison_running());
        let is_answered = asked.is_some() && self.tutor.step_state == StepState::Complete;
        if !is_answered {
            self.paragraph(&compare.text);
        }
        if let Some(asked) = asked {
            self.question(asked, is_answered);
        }
    }

    fn question(&mut self, question: QuestionRef<'_>, is_answered: bool) {
        let text = self.fill_placeholders(question.question, None);
        let response = self.tutor.answers.get(question.name);
        self.blocks.push(Block::Question(text));
        if is_answered && self.tutor.withholds_feedback() {
            let is_skipped = response.is_some_and(|answer| answer.choice.is_none());
            let text = if is_skipped { SKIPPED } else { RECORDED };
            return self.blocks.push(Block::Text(text.to_owned()));
        } else if is_answered {
            if self.tutor.current_step().has_open_probes() {
                self.write_probes();
            }
            return self.marked_choices(question, response);
        }
        self.write_probes();
        let chosen = match self.tutor.step_state {
            StepState::AwaitingConfidence(choice) => Some(choice),
            StepState::Open => None,
            _ => response.and_then(|answer| answer.choice),
        };
        for (index, choice) in question.options.iter().enumerate() {
            let mark = if chosen == Some(index) { OptionState::Chosen } else { OptionState::Open };
            let text = self.fill_placeholders(choice.text(), None);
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

    /// Writes the choices with their marks, the reply to a wrong answer, and why the right one is.
    fn marked_choices(&mut self, question: QuestionRef<'_>, response: Option<&Answer>) {
        let chosen = response.and_then(|answer| answer.choice);
        for (index, choice) in question.options.iter().enumerate() {
            let mark = match chosen {
                _ if choice.is_right() => OptionState::Right,
                Some(wrong) if wrong == index => OptionState::Wrong,
                _ => OptionState::Other,
            };
            let text = self.fill_placeholders(choice.text(), None);
            self.blocks.push(Block::Choice { digit: index as u8 + 1, text, mark });
        }
        self.replies(question, response, |_| String::new());
    }

    /// Writes whether the learner's answer was correct, and why. It quotes the chosen and the
    /// correct option, so the page need not list the options again.
    fn feedback(&mut self, question: QuestionRef<'_>, response: Option<&Answer>) {
        let is_late = matches!(self.tutor.current_step(), LessonStep::Explain(_));
        let chosen = response.and_then(|answer| question.options.get(answer.choice?));
        self.replies(question, response, |choice| {
            let lead = match chosen {
                _ if chosen != Some(choice) => "",
                _ if is_late => "You predicted ",
                Some(Choice::Wrong { .. }) => "You chose ",
                _ => "",
            };
            format!("{lead}{} ", quote(choice.text()))
        });
    }

    /// Writes the replies to an answer. `name` returns the words that precede a choice's reply.
    fn replies(
        &mut self,
        question: QuestionRef<'_>,
        response: Option<&Answer>,
        name: impl Fn(&Choice) -> String,
    ) {
        let Some(right) = question.options.iter().find(|choice| choice.is_right()) else { return };
        let chosen = response.and_then(|answer| question.options.get(answer.choice?));
        let mut evidence = None;
        if let Some(wrong @ Choice::Wrong { .. }) = chosen {
            let text = name(wrong) + wrong.reply();
            evidence = self.write_option_feedback(wrong, &text, Reply::Wrong);
        }
        let to = if chosen == Some(right) { Reply::Right } else { Reply::Told };
        let reply = if to == Reply::Right || right.why().is_empty() { right.reply() } else { "" };
        let text = name(right) + format!("{reply} {}", right.why()).trim();
        if let Some(event) = self.write_option_feedback(right, &text, to).or(evidence) {
            // Show the confirming or refuting event below the feedback, once the run on screen has
            // reached it. A match with a duration but no node is not a real event: it only says
            // that time has passed.
            let is_event = event.who.is_some() || event.took.is_none();
            if is_event && event.at <= self.session.clock() {
                self.event(&event);
            }
        }
    }

    /// Writes the feedback for an answer option, and returns the event that confirms or refutes
    /// that option.
    fn write_option_feedback(&mut self, choice: &Choice, text: &str, to: Reply) -> Option<Match> {
        let seen =
            choice.evidence().map(|event| event.holds(&self.tutor.predicate_context(self.session)));
        let is_absent = seen == Some(None);
        let seen = seen.flatten();
        let known = self.missing_placeholders.len();
        let text = self.fill_placeholders(text, seen.as_ref());
        if is_absent {
            // The event that the feedback refers to is missing from the run. Report it as one
            // problem, instead of one for each placeholder that could not be filled.
            self.missing_placeholders.truncate(known);
            self.missing_placeholders.push(missing_event_label(choice.text()));
        }
        let misconception = choice.misconception().map(str::to_owned);
        self.blocks.push(Block::Reply { to, misconception, text });
        seen
    }

    fn write_task_step(&mut self, task: &Task) {
        let mut text = self.fill_placeholders(&task.task, None);
        let done = self.tutor.step_state == StepState::Complete;
        if let Some(left) = self.tutor.faults_left(self.session).filter(|_| !done) {
            let most = task.faults.unwrap_or(left);
            text = format!("{text} **Faults left: {left} of {most}.**");
        }
        self.blocks.push(Block::Task { text, done });
        if done {
            self.named_event(&task.name);
            return;
        }
        if self.tutor.acted && self.tutor.simulates_ahead {
            let is_missed = self.tutor.has_missed_goal(self.session);
            let text = match (self.tutor.completes_at, self.shortfall(&task.goal)) {
                (Some(_), _) => GOAL_WILL_BE_MET.to_owned(),
                (None, Some(why)) => {
                    format!("{why} {}", if is_missed { GOAL_MISSED } else { GOAL_NOT_MET_YET })
                }
                (None, None) => if is_missed { PLAYING_OUT } else { GOAL_NOT_MET_YET }.to_owned(),
            };
            self.blocks.push(Block::Text(text));
        }
        if self.tutor.completes_at.is_some() {
            return;
        }
        for (k, hint) in task.hints.iter().take(self.tutor.hints_shown).enumerate() {
            let text = self.fill_placeholders(hint, None);
            self.blocks.push(Block::Hint { number: k + 1, of: task.hints.len(), text });
        }
    }

    fn write_watch_step(&mut self, watch: &Watch) {
        self.paragraph(&watch.text);
        self.live_data(&watch.shows);
        match self.tutor.step_state {
            StepState::Complete => self.named_event(&watch.name),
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

    fn write_label_step(&mut self, label: &Label) {
        if self.tutor.step_state == StepState::EventMissed {
            self.missing_placeholders.push(label.name.clone());
            self.blocks.push(Block::Text(format!("There is no such event {NOTHING}.")));
            return;
        }
        self.named_event(&label.name);
        let text = format!("For {}, is this a fault, an error or a failure?", label.boundary);
        self.blocks.push(Block::Question(text));
        let is_answered = self.tutor.step_state == StepState::Complete;
        let response = self.tutor.answers.get(&label.name);
        if !is_answered {
            return self.blocks.push(Block::Options(Tag::ALL.map(|tag| tag.word().into()).into()));
        }
        let chosen = response.and_then(|answer| Tag::ALL.get(answer.choice?));
        let (to, chose) = match chosen {
            Some(tag) if *tag == label.answer => (Reply::Right, String::new()),
            Some(tag) => (Reply::Wrong, format!("You chose {} ", quote(tag.word()))),
            None => (Reply::Told, String::new()),
        };
        let (boundary, reason) = (&label.boundary, self.fill_placeholders(&label.reason, None));
        let answer = format!("{} **{}**", article(label.answer), label.answer.word());
        let text = format!("{chose}For {boundary}, it is {answer}. {reason}");
        self.blocks.push(Block::Reply { to, misconception: None, text });
    }

    fn write_explain_step(&mut self, explain: &Explain) {
        let name = explain.compares.as_ref();
        let question = name.and_then(|name| self.tutor.lesson.question(name));
        if let Some(question) = question.map(Question::asked) {
            let response = self.tutor.answers.get(question.name);
            self.feedback(question, response);
            // When a single question is reviewed, stop after the feedback. The remaining text may
            // refer to lesson steps that the review skipped.
            if self.tutor.review_end.is_some() {
                return;
            }
        }
        self.paragraph(&explain.text);
        let replies = question.map_or(&[][..], |question| question.options.as_slice()).iter();
        let replies = replies.flat_map(|choice| [choice.reply(), choice.why()]);
        let text: Vec<&str> = replies.chain([explain.text.as_str()]).collect();
        let text = text.join(" ");
        for event in &explain.events {
            // List the event below the explanation, unless the text uses it only for a count or a
            // duration, as in `{crash.count}`.
            if !is_used_only_for_numbers(&text, &event.name) {
                self.named_event(&event.name);
            }
        }
        self.live_data(&explain.shows);
        self.write_timelines(&explain.lanes);
    }

    /// Appends one timeline to the page for each entry of `lanes`. A timeline starts where its run
    /// branched off, and ends at the event that the entry's predicate matches.
    fn write_timelines(&mut self, lanes: &[Named]) {
        let look = self.tutor.predicate_context(self.session);
        let found = lanes.iter().map(|lane| (lane, lane.is.holds(&look)));
        let lanes = found.map(|(lane, found)| Lane {
            name: lane.name.clone(),
            began: self.tutor.branch_time(&lane.is),
            ends: found.map(|found| (found.at, found.text)),
        });
        let lanes: Vec<Lane> = lanes.collect();
        if !lanes.is_empty() {
            self.blocks.push(Block::Lanes(lanes));
        }
    }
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

/// Returns whether the placeholders in `text` use the event named `event` only for a count or a
/// duration, never for its time or description.
fn is_used_only_for_numbers(text: &str, event: &str) -> bool {
    let slots = pieces(text).unwrap_or_default().into_iter().filter_map(|piece| match piece {
        Piece::Slot(name, wanted) if name == event => Some(field(wanted)),
        _ => None,
    });
    let slots: Vec<Option<Field>> = slots.collect();
    let is_number = |slot: &Option<Field>| matches!(slot, None | Some(Field::Took | Field::Count));
    !slots.is_empty() && slots.iter().all(is_number)
}
