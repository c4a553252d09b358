//! Runs the lesson steps about a real-world incident: classifying the events of its failure
//! cascade, and choosing changes that would have mitigated it.

use super::page_writer::PageWriter;
use super::{StepState, Tutor};
use crate::incidents;
use crate::incidents::{Incident, IncidentRun};
use crate::lab::Session;
use crate::lab::session::service_samples::PERIOD;
use crate::lessons::format::incident_steps::{
    CLASS_COUNT, Choose, Classify, classes, right_answer,
};
use crate::lessons::format::{LessonStep, Tag};
use crate::lessons::page_content::{Block, Input, Reply};
use crate::lessons::progress::Answer;
use crate::sim::Instant;

/// How much the screen may show about one event in an incident's failure cascade without giving an
/// answer away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Visibility {
    Hidden,
    Unlabelled,
    Shown,
}

impl Tutor {
    fn incident(&self) -> &'static Incident {
        self.lesson.scenario.incident().expect("checked when the lesson was read")
    }

    /// Returns how much the screen may show about the event `id` in the incident's failure cascade.
    /// The event is hidden until the lesson asks about it, and unlabelled until the learner has
    /// answered.
    pub(crate) fn visibility(&self, id: &str) -> Visibility {
        let asks =
            |step: &LessonStep| matches!(step, LessonStep::Classify(asked) if asked.step == id);
        match self.lesson.beats.iter().position(asks).filter(|_| self.saved_run.is_none()) {
            Some(at) if at > self.step_index => Visibility::Hidden,
            Some(at) if at == self.step_index && !self.is_closed() => Visibility::Unlabelled,
            _ => Visibility::Shown,
        }
    }

    /// For a `Classify` step, advances the run until the incident event that the learner must
    /// classify occurs. Returns `false` if it never does.
    pub(super) fn advance_to_event(&self, session: &mut Session) -> bool {
        let LessonStep::Classify(asked) = self.current_step() else { return true };
        let incident = self.incident();
        let day = if incident.is_actual_run(session) {
            incident.actual_run()
        } else {
            incidents::Rerun::new(incident, session.scenario().clone(), session.seed()).finish()
        };
        let appears = incident.step_index(&asked.step).and_then(|step| day.occurred_at(step));
        appears.is_some_and(|at| session.advance_to(Instant(at as u64 * PERIOD.0), u64::MAX))
    }

    /// Handles input for the lesson steps about an incident (`Classify` and `Choose`). Returns
    /// `None` if the input is not specific to them.
    pub(super) fn incident_input(
        &mut self,
        session: &mut Session,
        input: &Input,
    ) -> Option<Result<(), &'static str>> {
        let option = |digit: &u8, count| usize::from(*digit).checked_sub(1).filter(|k| *k < count);
        match (self.current_step().clone(), self.step_state, input) {
            (LessonStep::Classify(_), StepState::Open, Input::Digit(digit)) => {
                self.step_state = StepState::AwaitingConfidence(option(digit, CLASS_COUNT)?);
            }
            (
                LessonStep::Classify(asked),
                StepState::AwaitingConfidence(class),
                Input::Digit(digit),
            ) => {
                let role = option(digit, Tag::ALL.len())?;
                let right = right_answer(&self.lesson, &asked.step) == Some((class, role));
                let choice = Some(class * Tag::ALL.len() + role);
                self.record_answer(Answer { choice, right, ..Answer::default() });
                self.step_state = StepState::Complete;
            }
            (LessonStep::Choose(task), StepState::Open, Input::Digit(digit)) => {
                let offer = option(digit, task.offers.len())?;
                if self.probe_results.remove(&offer).is_none() {
                    if self.probe_results.len() == task.budget {
                        return Some(Err("you have used all your changes; take one back first"));
                    }
                    self.probe_results.insert(offer, None);
                }
            }
            (LessonStep::Choose(_), StepState::Open, Input::Next)
                if self.probe_results.is_empty() =>
            {
                return Some(Err("first choose a change by its number"));
            }
            (LessonStep::Choose(task), StepState::Open, Input::Next) => {
                return Some(self.rerun_with_changes(&task, session));
            }
            (LessonStep::Choose(task), StepState::Open, Input::Skip) => {
                let offers = task.offers.iter().enumerate();
                let solution = offers.filter(|(_, name)| task.solution.contains(name));
                self.probe_results = solution.map(|(offer, _)| (offer, None)).collect();
                return Some(self.rerun_with_changes(&task, session));
            }
            (LessonStep::Choose(task), StepState::Open, Input::Hint)
                if self.hints_shown < task.hints.len() =>
            {
                self.hints_shown += 1;
            }
            _ => return None,
        }
        Some(Ok(()))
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
            self.probe_results.keys().map(|k| task.offers[*k].clone()).collect();
        let chosen = incident.what_ifs_named(&names, &[]).unwrap_or_default();
        let scenario =
            incident.scenario_with(&chosen).map_err(|_| "these changes cannot be combined")?;
        *session = Session::new(scenario, self.lesson.seed).in_lesson();
        session.advance_to(incident.end(), u64::MAX);
        let is_met =
            describe_unmet_goals(task, &IncidentRun::from_session(incident, session)).is_empty();
        self.step_state = if is_met { StepState::Complete } else { StepState::EventMissed };
        Ok(())
    }

    /// Lists the actions available to the learner in a lesson step about an incident, each as its
    /// input, key and label.
    pub(super) fn incident_actions(&self) -> Vec<(Input, String, &'static str)> {
        let digits = |count: usize, does| (Input::Digit(count as u8), format!("1-{count}"), does);
        let key = |input, key: &str, does| (input, key.to_owned(), does);
        match (self.current_step(), self.step_state) {
            (LessonStep::Classify(_), StepState::Open) => {
                vec![digits(CLASS_COUNT, "class"), key(Input::Skip, "x", "show the answer")]
            }
            (LessonStep::Classify(_), StepState::AwaitingConfidence(_)) => {
                vec![digits(Tag::ALL.len(), "role"), key(Input::Back, "backspace", "another class")]
            }
            (LessonStep::Choose(task), StepState::Open) => {
                let hint =
                    (self.hints_shown < task.hints.len()).then(|| key(Input::Hint, "i", "hint"));
                let rerun =
                    (!self.probe_results.is_empty()).then(|| key(Input::Next, "enter", "rerun"));
                let offers = rerun.into_iter().chain([digits(task.offers.len(), "choose")]);
                offers.chain(hint).chain([key(Input::Skip, "x", "show how")]).collect()
            }
            (LessonStep::Choose(_), StepState::EventMissed) => {
                vec![key(Input::Next, "enter", "continue"), key(Input::Restart, "r", "try again")]
            }
            _ => Vec::new(),
        }
    }

    /// Returns the inputs that answer the current `Classify` step, correctly if `is_right` is set.
    /// For any other kind of step, returns `Input::Skip`.
    pub(crate) fn incident_answer(&self, is_right: bool) -> Vec<Input> {
        let digit = |index: usize| Input::Digit(index as u8 + 1);
        match self.current_step() {
            LessonStep::Classify(asked) => {
                let (class, role) = right_answer(&self.lesson, &asked.step).unwrap_or_default();
                vec![digit(if is_right { class } else { (class + 1) % CLASS_COUNT }), digit(role)]
            }
            _ => vec![Input::Skip],
        }
    }
}

/// Describes each metric of `day`, a rerun of the incident, that exceeds the limit set by `task`.
fn describe_unmet_goals(task: &Choose, day: &IncidentRun) -> Vec<String> {
    let missed = task.goal.iter().filter_map(|(name, most)| {
        let (figure, most) = (day.incident.figures.get(name)?, f64::from(*most));
        let goal = day.incident.format_statistic(&figure.is, most);
        (day.statistic(&figure.is) > most)
            .then(|| format!("{}: {} (goal: {goal})", figure.label, day.statistic_text(&figure.is)))
    });
    missed.collect()
}

impl PageWriter<'_> {
    pub(crate) fn write_classify_step(&mut self, asked: &Classify) {
        let (tutor, incident) = (self.tutor, self.tutor.incident());
        let Some(step) = incident.step_index(&asked.step).map(|step| incident.step(step)) else {
            return;
        };
        let classes = classes(&tutor.lesson);
        let options =
            |titles: Vec<&str>| Block::Options(titles.into_iter().map(str::to_owned).collect());
        match tutor.step_state {
            StepState::EventMissed => {
                self.missing_placeholders.push(asked.step.clone());
                self.paragraph("This step did not happen in this run.");
            }
            StepState::Open => {
                self.paragraph(&asked.text);
                self.blocks.push(options(classes.iter().map(|class| class.title()).collect()));
            }
            StepState::AwaitingConfidence(class) => {
                self.paragraph(&asked.text);
                let question = format!("You chose {}. What is its role?", classes[class].title());
                self.blocks
                    .extend([Block::Question(question), options(Tag::ALL.map(Tag::word).into())]);
            }
            _ => {
                let right = right_answer(&tutor.lesson, &asked.step).unwrap_or_default();
                let choice = tutor.given(&asked.name).and_then(|answer| answer.choice);
                let response =
                    choice.map(|choice| (choice / Tag::ALL.len(), choice % Tag::ALL.len()));
                let (to, verdict) = match response {
                    None => (Reply::Told, ""),
                    Some(response) if response == right => (Reply::Right, ""),
                    Some((class, _)) if class == right.0 => {
                        (Reply::Wrong, "You had the class, but not the role. ")
                    }
                    Some((_, role)) if role == right.1 => {
                        (Reply::Wrong, "You had the role, but not the class. ")
                    }
                    Some(_) => (Reply::Wrong, ""),
                };
                let (class, role) = (step.class_title(), step.role_title());
                let text = format!("{verdict}Class: **{class}**. Role: **{role}**. {}", step.why);
                self.blocks.push(Block::Reply { to, misconception: None, text });
            }
        }
    }

    pub(crate) fn write_choose_step(&mut self, task: &Choose) {
        let (tutor, incident) = (self.tutor, self.tutor.incident());
        if tutor.step_state != StepState::Open {
            let unmet =
                describe_unmet_goals(task, &IncidentRun::from_session(incident, self.session));
            let (to, text) = if unmet.is_empty() {
                (Reply::Right, "These changes meet the goal.".to_owned())
            } else {
                (Reply::Wrong, format!("The goal is not met. {}.", unmet.join("; ")))
            };
            return self.blocks.push(Block::Reply { to, misconception: None, text });
        }
        let (text, left) =
            (self.fill_placeholders(&task.task, None), task.budget - tutor.probe_results.len());
        let text = format!("{text} **{left} of {} left.**", task.budget);
        self.blocks.push(Block::Task { text, done: false });
        let offers = incident.what_ifs_named(&task.offers, &[]).unwrap_or_default();
        for (offer, what_if) in offers.into_iter().map(|k| &incident.what_ifs[k]).enumerate() {
            let is_chosen = tutor.probe_results.contains_key(&offer);
            let mark = if is_chosen {
                crate::lessons::page_content::OptionState::Chosen
            } else {
                crate::lessons::page_content::OptionState::Open
            };
            self.blocks.push(Block::Choice {
                digit: offer as u8 + 1,
                text: what_if.says.clone(),
                mark,
            });
        }
        for (index, hint) in task.hints.iter().take(tutor.hints_shown).enumerate() {
            let text = self.fill_placeholders(hint, None);
            self.blocks.push(Block::Hint { number: index + 1, of: task.hints.len(), text });
        }
    }
}
