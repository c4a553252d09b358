//! Runs the exercise steps about a real-world incident.
//!
//! In a `Classify` step, the learner sees one event of the incident's failure cascade, and gives
//! its failure class and then its role (fault, error or failure). The state `AwaitingConfidence`
//! holds the class between those two keys. In a `Choose` step, the learner selects *what-ifs*,
//! changes that might have mitigated the incident, which is then rerun with them.

use faultlab_lab::Session;
use faultlab_lab::incidents::{self, Incident, IncidentRun};
use faultlab_lab::session::service_samples::PERIOD as SAMPLE_PERIOD;
use faultlab_sim::Instant;

use super::page_writer::PageWriter;
use super::{StepState, Tutor};
use crate::lessons::format::incident_steps::{
    CLASS_COUNT, Choose, Classification, Classify, classes, right_answer,
};
use crate::lessons::format::{ExerciseStep, Tag};
use crate::lessons::page_content::{Block, Input, OptionState, Reply};
use crate::lessons::progress::Answer;

/// How much the screen may show about one event in an incident's failure cascade without giving an
/// answer away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Visibility {
    Hidden,
    /// The event is shown, but not its class or role.
    Unlabelled,
    Shown,
}

impl Tutor {
    fn incident(&self) -> &'static Incident {
        self.exercise.scenario.incident().expect("checked when the lesson was read")
    }

    /// Returns how much the screen may show about the event `id` in the incident's failure cascade.
    /// The event is hidden until the exercise asks about it, and unlabelled until the learner has
    /// answered.
    pub fn visibility(&self, id: &str) -> Visibility {
        if self.is_free_play() {
            return Visibility::Shown;
        }
        let asking_step = self.exercise.steps().iter().position(
            |step| matches!(step, ExerciseStep::Classify(classify) if classify.step == id),
        );
        match asking_step {
            Some(index) if index > self.step_index => Visibility::Hidden,
            Some(index) if index == self.step_index && !self.is_closed() => Visibility::Unlabelled,
            _ => Visibility::Shown,
        }
    }

    /// Advances the run until the incident event that the learner must classify occurs. Returns
    /// `false` if it never does.
    pub(super) fn advance_to_event(&self, classify: &Classify, session: &mut Session) -> bool {
        let incident = self.incident();
        // Find when the event occurs in a complete run. Reuse the incident's run of what actually
        // happened if this session is that run, and otherwise simulate one.
        let whole_run = if incident.is_actual_run(session) {
            incident.actual_run()
        } else {
            incidents::Rerun::new(incident, session.scenario().clone(), session.seed()).finish()
        };
        let Some(event) = incident.step_index(&classify.step) else { return false };
        let Some(sample) = whole_run.occurred_at(event) else { return false };
        // An incident's run is sampled periodically, and `sample` is the index of a sample.
        session.advance_to(Instant(sample as u64 * SAMPLE_PERIOD.0), u64::MAX)
    }

    /// Handles input for the exercise steps about an incident (`Classify` and `Choose`). Returns
    /// `None` if the input is not specific to them.
    pub(super) fn incident_input(
        &mut self,
        session: &mut Session,
        input: &Input,
    ) -> Option<Result<(), &'static str>> {
        match self.current_step() {
            ExerciseStep::Classify(classify) if let Input::Digit(digit) = *input => {
                let right = right_answer(&self.exercise, &classify.step);
                self.classify_input(digit, right)
            }
            ExerciseStep::Choose(task) if self.step_state == StepState::Open => {
                let task = task.clone();
                self.choose_input(&task, session, input)
            }
            _ => None,
        }
    }

    /// Takes a digit as the event's class or, if that is already chosen, as its role. `right` is
    /// the correct answer. Returns `None` if the digit selects nothing.
    fn classify_input(
        &mut self,
        digit: u8,
        right: Option<Classification>,
    ) -> Option<Result<(), &'static str>> {
        match self.step_state {
            StepState::Open => {
                self.step_state = StepState::AwaitingConfidence(option_index(digit, CLASS_COUNT)?);
            }
            StepState::AwaitingConfidence(class) => {
                let answer = Classification { class, role: option_index(digit, Tag::ALL.len())? };
                self.record_answer(Answer {
                    choice: Some(answer.to_choice()),
                    right: Some(answer) == right,
                    ..Answer::default()
                });
                self.step_state = StepState::Complete;
            }
            _ => return None,
        }
        Some(Ok(()))
    }

    fn choose_input(
        &mut self,
        task: &Choose,
        session: &mut Session,
        input: &Input,
    ) -> Option<Result<(), &'static str>> {
        let result = match *input {
            Input::Digit(digit) => {
                self.toggle_change(task, option_index(digit, task.offers.len())?)
            }
            Input::Next if self.chosen_changes.is_empty() => {
                Err("first choose a change by its number")
            }
            Input::Next => self.rerun_with_changes(task, session),
            Input::Skip => {
                // Skipping shows the reference solution.
                self.chosen_changes = (0..task.offers.len())
                    .filter(|index| task.solution.contains(&task.offers[*index]))
                    .collect();
                self.rerun_with_changes(task, session)
            }
            Input::Hint if self.hints_shown < task.hints.len() => {
                self.hints_shown += 1;
                Ok(())
            }
            _ => return None,
        };
        Some(result)
    }

    /// Selects or deselects the what-if with this index in the task's offers.
    fn toggle_change(&mut self, task: &Choose, index: usize) -> Result<(), &'static str> {
        if self.chosen_changes.contains(&index) {
            self.chosen_changes.remove(&index);
        } else if self.chosen_changes.len() == task.budget {
            return Err("you have used all your changes; take one back first");
        } else {
            self.chosen_changes.insert(index);
        }
        Ok(())
    }

    /// Replaces the session with a complete rerun of the incident with the what-if changes that the
    /// learner chose, and checks it against the task's goal.
    fn rerun_with_changes(
        &mut self,
        task: &Choose,
        session: &mut Session,
    ) -> Result<(), &'static str> {
        let incident = self.incident();
        let names: Vec<String> =
            self.chosen_changes.iter().map(|index| task.offers[*index].clone()).collect();
        let chosen = incident.what_ifs_named(&names, &[]).unwrap_or_default();
        let scenario =
            incident.scenario_with(&chosen).map_err(|_| "these changes cannot be combined")?;
        *session = Session::new(scenario, self.exercise.seed).in_lesson();
        session.advance_to(incident.end(), u64::MAX);
        let is_met =
            describe_unmet_goals(task, &IncidentRun::from_session(incident, session)).is_empty();
        // In a `Choose` step, `EventMissed` means that the rerun missed the goal.
        self.step_state = if is_met { StepState::Complete } else { StepState::EventMissed };
        Ok(())
    }

    /// Returns the inputs that answer the current `Classify` step, correctly if `is_right` is set.
    /// For any other kind of step, returns `Input::Skip`.
    pub(crate) fn incident_answer(&self, is_right: bool) -> Vec<Input> {
        let ExerciseStep::Classify(classify) = self.current_step() else {
            return vec![Input::Skip];
        };
        let right = right_answer(&self.exercise, &classify.step).unwrap_or_default();
        let class = if is_right { right.class } else { (right.class + 1) % CLASS_COUNT };
        vec![Input::choose(class), Input::choose(right.role)]
    }
}

/// Returns the index of the option that a digit key selects, if there is such an option.
fn option_index(digit: u8, option_count: usize) -> Option<usize> {
    usize::from(digit).checked_sub(1).filter(|index| *index < option_count)
}

/// Describes each metric of a rerun of the incident that exceeds the limit set by `task`.
fn describe_unmet_goals(task: &Choose, rerun: &IncidentRun) -> Vec<String> {
    let mut unmet = Vec::new();
    for (name, limit) in &task.goal {
        let Some(figure) = rerun.incident.figures.get(name) else { continue };
        // A figure is a named metric of the incident, and `is` says how to compute it.
        let statistic = &figure.is;
        let limit = f64::from(*limit);
        if rerun.statistic(statistic) > limit {
            let actual = rerun.statistic_text(statistic);
            let goal = rerun.incident.format_statistic(statistic, limit);
            unmet.push(format!("{}: {actual} (goal: {goal})", figure.label));
        }
    }
    unmet
}

impl PageWriter<'_> {
    pub(crate) fn write_classify_step(&mut self, classify: &Classify) {
        let incident = self.tutor.incident();
        let Some(index) = incident.step_index(&classify.step) else { return };
        let classes = classes(&self.tutor.exercise);
        match self.tutor.step_state {
            StepState::EventMissed => {
                self.missing_placeholders.push(classify.step.clone());
                self.paragraph("This step did not happen in this run.");
            }
            StepState::Open => {
                self.paragraph(&classify.text);
                let titles = classes.iter().map(|class| class.title().to_owned()).collect();
                self.blocks.push(Block::Options(titles));
            }
            StepState::AwaitingConfidence(class) => {
                self.paragraph(&classify.text);
                let question = format!("You chose {}. What is its role?", classes[class].title());
                self.blocks.push(Block::Question(question));
                self.write_tag_options();
            }
            _ => {
                let right = right_answer(&self.tutor.exercise, &classify.step).unwrap_or_default();
                let choice =
                    self.tutor.answers.get(&classify.name).and_then(|answer| answer.choice);
                let Grade { reply, remark } = grade(choice.map(Classification::from_choice), right);

                let event = incident.step(index);
                let class = event.class_title();
                let role = event.role_title();
                let text = format!("{remark}Class: **{class}**. Role: **{role}**. {}", event.why);
                self.blocks.push(Block::Reply { to: reply, misconception: None, text });
            }
        }
    }

    pub(crate) fn write_choose_step(&mut self, task: &Choose) {
        if self.tutor.step_state != StepState::Open {
            self.write_rerun_result(task);
            return;
        }
        let chosen = &self.tutor.chosen_changes;
        let instructions = self.fill_placeholders(&task.task, None);
        let left = task.budget - chosen.len();
        let text = format!("{instructions} **{left} of {} left.**", task.budget);
        self.blocks.push(Block::Task { text, done: false });

        let incident = self.tutor.incident();
        let what_if_indices = incident.what_ifs_named(&task.offers, &[]).unwrap_or_default();
        for (option, what_if_index) in what_if_indices.into_iter().enumerate() {
            let text = incident.what_ifs[what_if_index].says.clone();
            let mark =
                if chosen.contains(&option) { OptionState::Chosen } else { OptionState::Open };
            self.blocks.push(Block::Choice { digit: option as u8 + 1, text, mark });
        }
        self.write_hints(&task.hints);
    }

    fn write_rerun_result(&mut self, task: &Choose) {
        let rerun = IncidentRun::from_session(self.tutor.incident(), self.session);
        let unmet = describe_unmet_goals(task, &rerun);
        let (reply, text) = if unmet.is_empty() {
            (Reply::Right, "These changes meet the goal.".to_owned())
        } else {
            (Reply::Wrong, format!("The goal is not met. {}.", unmet.join("; ")))
        };
        self.blocks.push(Block::Reply { to: reply, misconception: None, text });
    }
}

struct Grade {
    reply: Reply,
    /// Says which half of a wrong answer was right, if either was.
    remark: &'static str,
}

/// Grades a classification, which is `None` if the learner skipped the question.
fn grade(answer: Option<Classification>, right: Classification) -> Grade {
    let Some(answer) = answer else { return Grade { reply: Reply::Revealed, remark: "" } };
    if answer == right {
        return Grade { reply: Reply::Right, remark: "" };
    }
    let remark = if answer.class == right.class {
        "You had the class, but not the role. "
    } else if answer.role == right.role {
        "You had the role, but not the class. "
    } else {
        ""
    };
    Grade { reply: Reply::Wrong, remark }
}
