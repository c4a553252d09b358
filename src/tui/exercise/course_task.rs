//! What sets the tasks of the course apart from a user's own exercises.
//!
//! A task asks the learner to reach a goal by injecting faults, and offers the fault classes that
//! the course has taught so far. Tasks on the path through the course can be skipped, and the
//! others are optional. `attempt` plays them all. A lesson's steps are its `beats`.

use std::sync::LazyLock;

use faultlab_course::lessons::course::picture::Picture;
use faultlab_course::lessons::course::{self, Lesson, film};
use faultlab_course::lessons::format::{ExerciseStep, Move, Task};
use faultlab_course::lessons::{self, Predicate, TASKS};
use faultlab_course::oncall::Class;
use faultlab_course::oncall::course::classes_taught;
use faultlab_lab::Session;
use faultlab_lab::assessment::properties;
use faultlab_lessons::{GUIDED_CASE, LESSONS};
use faultlab_protocols::faults::{self, FaultSpec, Variant};
use faultlab_protocols::oracles::progress::metastable;
use faultlab_protocols::oracles::{Finding, Signal};
use faultlab_sim::Instant;

use super::ExerciseScreen;
use super::attempt::Phase;
use crate::tui::lab::Lab;
use crate::tui::lab::explanation::Explanation;

/// The conditions that detect the first task's error (its server has lost the write of B) and
/// failure (its client has read the old value, A). They replace those of the first lesson, which
/// rely on Raft's terms and elections. The task's store has neither.
const FIRST_CHAIN: [&str; 2] = ["no lost update; n1.memory = A", "regular"];

/// Lists the faults of a task's first solution.
fn solution_faults(task: &Task) -> Vec<&FaultSpec> {
    let Some(solution) = task.solutions.first() else { return Vec::new() };
    let mut faults = Vec::new();
    for step in solution {
        match step {
            Move::Inject(fault) | Move::For(_, fault) => faults.push(fault),
            Move::Press(key) => {
                if let Some(binding) = task.keys.iter().find(|binding| binding.key == *key) {
                    faults.push(&binding.fault);
                }
            }
            _ => {}
        }
    }
    faults
}

/// Returns the frames of the first task's run since `start`, in the picture of the first lesson.
pub(super) fn first_frames(session: &Session, start: Instant) -> Vec<Picture> {
    static FIRST_LESSON: LazyLock<Option<Lesson>> = LazyLock::new(|| {
        let (name, text) = LESSONS[0];
        course::read(name, text).ok()
    });
    let Some(lesson) = &*FIRST_LESSON else { return Vec::new() };

    // The chain's first link is the fault, which keeps its condition.
    let mut step = lesson.steps[0].clone();
    for ((_, condition), task_condition) in step.chain[1..].iter_mut().zip(FIRST_CHAIN) {
        task_condition.clone_into(condition);
    }
    film::record(lesson, &step, session, start)
}

impl ExerciseScreen {
    /// Returns the index of the lesson that offers this exercise. A user's own is named by its
    /// path, so it has none.
    fn lesson_index_in_course(&self) -> Option<usize> {
        lessons::lesson_with_exercise(&self.name)
    }

    /// Returns whether this is the first task, which comes before any of the lab's terms is taught.
    pub(crate) fn is_first_task(&self) -> bool {
        self.name == TASKS[0]
    }

    /// Returns the task of the course that the current step sets or explains, with its index.
    pub(crate) fn course_task(&self) -> Option<(usize, &Task)> {
        self.lesson_index_in_course()?;
        let tutor = self.tutor();
        let task_index = match tutor.current_step() {
            ExerciseStep::Explain(_) => tutor.step_index().checked_sub(1)?,
            _ => tutor.step_index(),
        };
        match &tutor.exercise().steps()[task_index] {
            ExerciseStep::Do(task) => Some((task_index, task)),
            _ => None,
        }
    }

    /// Returns the text of the step that explains the current task, if one does.
    pub(crate) fn task_explanation(&self) -> Option<&str> {
        let (index, _) = self.course_task()?;
        match self.tutor().exercise().steps().get(index + 1)? {
            ExerciseStep::Explain(explain) => Some(&explain.text),
            _ => None,
        }
    }

    /// Returns the premise of the next task, which is its text without the last paragraph.
    pub(super) fn next_premise(&self) -> Option<&str> {
        let (index, _) = self.course_task()?;
        let ExerciseStep::Do(next) = self.tutor().exercise().steps().get(index + 1)? else {
            return None;
        };
        next.task.rsplit_once("\n\n").map(|(premise, _)| premise)
    }

    /// Lists the digits of the failure classes that a task offers. Its solution's class is among
    /// them, because a lesson may use a fault before a later one explains its class.
    pub(crate) fn offered_classes(&self) -> Vec<char> {
        let Some(lesson_index) = self.lesson_index_in_course() else { return Vec::new() };
        let Some((_, task)) = self.course_task() else { return Vec::new() };
        let (lesson_name, _) = LESSONS[lesson_index];

        let taught = classes_taught(lesson_name).into_iter().map(Class::digit);
        let in_solution = solution_faults(task).into_iter().map(|fault| faults::class(fault).digit);
        let offered: Vec<char> = taught.chain(in_solution).collect();
        ('1'..='9').filter(|digit| offered.contains(digit)).collect()
    }

    /// Returns the fault that a digit injects without a menu, which only the first task has.
    pub(crate) fn direct_fault(&self, digit: char) -> Option<&FaultSpec> {
        if !self.is_first_task() || !self.controls_run() {
            return None;
        }
        let (_, task) = self.course_task()?;
        solution_faults(task).into_iter().find(|fault| faults::class(fault).digit == digit)
    }

    pub(crate) fn direct_variant(&self, digit: char) -> Option<&'static Variant> {
        self.direct_fault(digit).map(faults::variant)
    }

    /// Returns where the course goes on, if this is an unfinished part of it that can be skipped.
    pub(crate) fn after_skipping(&self) -> Option<&'static str> {
        let is_unfinished = match self.attempt() {
            Some(attempt) => attempt.phase != Phase::Reached,
            None if self.name == GUIDED_CASE => self.tutor().step_index() == 0,
            None => !self.tutor().is_closed(),
        };
        if self.controls_run() && is_unfinished {
            lessons::next_in_course(&self.name)
        } else {
            None
        }
    }

    /// Returns the violation that the task's goal asks for. If the run violates several of the
    /// properties that the goal names, the one named first counts.
    fn goal_finding<'a>(&self, lab: &'a Lab) -> Option<&'a Finding> {
        let (_, task) = self.course_task()?;
        let mut parts = vec![&task.goal];
        while let Some(part) = parts.pop() {
            parts.extend(part.children().iter().rev());
            let Predicate::Found(property) = part else { continue };
            let mut raised = lab.session().signals().filter_map(Signal::raised);
            if let Some(finding) = raised.find(|finding| finding.property == property) {
                return Some(finding);
            }
        }
        None
    }

    /// Returns the explanation at the end of a task, open at the sentence at which the goal's
    /// violation happened. Without a violation, it is open where the goal was reached.
    pub(crate) fn explain_goal(&mut self, lab: &mut Lab) -> Option<Explanation> {
        // The learner may have stepped back.
        if lab.session().in_past() {
            self.skip_to_result(lab);
        }
        self.select_goal_finding(lab);
        let explanation = Explanation::of(lab);
        lab.run.event = None;
        let mut explanation = explanation?;

        if let Some((_, task)) = self.course_task()
            && let Some(goal) = self.tutor.named_events().get(&task.name)
        {
            let violated_at = self.goal_finding(lab).map_or(goal.at, |finding| finding.at);
            // A sentence may be dated a little after its event.
            explanation.select_picture_until(violated_at + lab.session().usual_message_delay());
        }
        Some(explanation)
    }

    /// Selects the finding that met the goal, so that the explanation opens on it. If the events
    /// that the lab has narrated lead to the finding, selects nothing, so that it opens on those.
    fn select_goal_finding(&self, lab: &mut Lab) {
        let Some(finding) = self.goal_finding(lab) else { return };
        // An overload is metastable only once it outlasts its fault, and the narration ends sooner.
        let is_metastable = properties::is(finding, &[&metastable::KIND]);
        let has_events = !lab.subject().steps().is_empty();

        let events_lead_to_finding = has_events && !self.is_first_task() && !is_metastable;
        lab.run.event = if events_lead_to_finding { None } else { Some(finding.event) };
    }
}
