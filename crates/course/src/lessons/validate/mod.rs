//! Semantic validation of an exercise.
//!
//! The validator walks the exercise's steps in order, and tracks which names of events and runs
//! each may refer to. Each problem carries the *path* of the offending value in the file, such as
//! `[Field("steps"), Item(2), Field("goal")]` for the goal of the third step.

mod incident_steps;
mod metrics;
mod predicates;
mod questions;
mod side_runs_and_task_keys;
mod texts;

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use faultlab_lab::parse::source_map::Step::{self, Field, Item};
use faultlab_lab::{Problem, Scenario};
use faultlab_protocols::faults::{self, FaultSpec};
use faultlab_sim::Span;
use itertools::Itertools;
use predicates::Scope;
use questions::UnresolvedPrediction;
use texts::SeenEvent;

use super::format::text_placeholders::{RUN, SEEN, is_valid_name};
use super::format::{End, Exercise, ExerciseStep, Explain, Key, Label, Move, Task, Watch};

/// Maximum number of steps in an exercise.
pub(crate) const STEPS_MAX: usize = 100;
/// Maximum duration of an exercise, in minutes. Longer material should be split.
pub(crate) const MINUTES_MAX: u32 = 60;
/// Maximum number of options in a question.
pub(crate) const OPTIONS_MAX: usize = 4;
/// The largest time limit that an exercise step may set for waiting on a condition (`Watch` and
/// `Compare` steps).
pub(crate) const TIME_LIMIT_MAX: Span = Span::secs(60);
/// Maximum number of reference solutions for a task, and of actions in one solution.
pub(crate) const SOLUTIONS_MAX: usize = 16;
/// Maximum length of the name of an exercise step, event or run, in characters.
pub(crate) const NAME_CHARS_MAX: usize = 40;

/// Returns all validation problems of an exercise, in file order.
pub(super) fn validate_exercise(exercise: &Exercise) -> Vec<Problem> {
    let mut problems = Vec::new();
    check_metadata(exercise, &mut problems);
    let scenario = exercise.scenario();
    if let Err(problem) = scenario.check() {
        problems.push(problem.under(&[Field("scenario")]));
    }

    let mut validator = Validator {
        scenario,
        scope: Scope { node_count: scenario.nodes, ..Scope::default() },
        used_names: BTreeSet::new(),
        unresolved_predictions: Vec::new(),
        problems,
    };
    validator.check_steps(exercise);
    validator.problems
}

fn check_metadata(exercise: &Exercise, problems: &mut Vec<Problem>) {
    for (field, text) in [("title", &exercise.title), ("goal", &exercise.goal)] {
        let control_character = text.chars().find(|c| c.is_control());
        let message = match control_character {
            _ if text.trim().is_empty() => "this text is empty",
            Some('\n') => "this text has a line break",
            Some(_) => "this text has a control character",
            None => continue,
        };
        problems.push(Problem::at(&[Field(field)], message, "one line of text"));
    }
    if !(1..=MINUTES_MAX).contains(&exercise.minutes) {
        let message = format!("a length of `{}` minutes is out of range", exercise.minutes);
        let expected = format!("1 to {MINUTES_MAX}");
        problems.push(Problem::at(&[Field("minutes")], message, expected));
    }
    // A file of version 3 has its own reader, so it is accepted without reaching this check.
    if let Some(version) = exercise.version
        && !(1..=2).contains(&version)
    {
        let message = format!("this program cannot read version {version} of the lesson format");
        problems.push(Problem::at(&[Field("version")], message, "1, 2 or 3"));
    }
    if exercise.sources.is_empty() {
        let path = [Field("sources")];
        problems.push(Problem::at(&path, "the lesson cites no source", "at least one source"));
    }
    for (index, source) in exercise.sources.iter().enumerate() {
        if source.trim().is_empty() {
            let path = [Field("sources"), Item(index)];
            problems.push(Problem::at(&path, "this source is empty", "authors, title, year"));
        }
    }
}

/// The validator's state as it walks the steps of an exercise in order.
struct Validator<'a> {
    scenario: &'a Scenario,
    scope: Scope,
    /// The names of all steps, events and runs so far.
    used_names: BTreeSet<String>,
    unresolved_predictions: Vec<UnresolvedPrediction<'a>>,
    problems: Vec<Problem>,
}

impl<'a> Validator<'a> {
    fn check_steps(&mut self, exercise: &'a Exercise) {
        self.check_count(exercise.steps().len(), 1..=STEPS_MAX, "steps", &[Field("steps")]);
        for (index, step) in exercise.steps().iter().enumerate() {
            let path = [Field("steps"), Item(index)];
            if let Some(name) = step.from() {
                let kind = "earlier step or run of a comparison";
                self.check_run_exists(name, kind, &field_path(&path, "from"));
            }
            // A step may return to an earlier state of the run, so recompute the events in scope.
            self.scope.events = events_before(exercise, index);
            self.check_step(step, &path);
            self.scope.runs.insert(step.name().to_owned());
        }
        self.report_unresolved_predictions();
    }

    fn check_step(&mut self, step: &'a ExerciseStep, path: &[Step]) {
        self.check_name(step.name(), &field_path(path, "name"));
        match step {
            ExerciseStep::Say(say) => self.check_text(&say.text, path, "text"),
            ExerciseStep::Predict(question) => self.check_predict_step(question, path),
            ExerciseStep::Quiz(question) => self.check_quiz_step(question, path),
            ExerciseStep::Do(task) => self.check_task_step(task, path),
            ExerciseStep::Watch(watch) => self.check_watch_step(watch, path),
            ExerciseStep::Label(label) => self.check_label_step(label, path),
            ExerciseStep::Explain(explain) => self.check_explain_step(explain, path),
            ExerciseStep::Compare(compare) => self.check_compare_step(compare, path),
            ExerciseStep::Classify(classify) => self.check_classify_step(classify, path),
            ExerciseStep::Choose(task) => self.check_choose_step(task, path),
            ExerciseStep::End(end) => self.check_end_step(end, path),
        }
        if let Some(intro) = step.review_intro() {
            self.check_text(intro, path, "context");
        }
        self.check_metrics(step.measures(), path);
    }

    fn check_task_step(&mut self, task: &Task, path: &[Step]) {
        if let Some(selector) = &task.select {
            self.check_node_selector(selector, &field_path(path, "select"));
        }
        self.check_key_bindings(&task.keys, path);
        self.check_text(&task.task, path, "task");
        self.check_predicate(&task.goal, &field_path(path, "goal"));

        if task.hints.is_empty() {
            self.report(path, "hints", "there is no hint", "at least one");
        }
        for (index, hint) in task.hints.iter().enumerate() {
            self.check_placeholders(hint, &item_path(path, "hints", index), SeenEvent::Unavailable);
        }

        self.check_solutions(task, &field_path(path, "solutions"));
        self.declare_event(&task.name);
    }

    fn check_solutions(&mut self, task: &Task, path: &[Step]) {
        self.check_count(task.solutions.len(), 1..=SOLUTIONS_MAX, "solutions", path);
        for (solution_index, solution) in task.solutions.iter().enumerate() {
            let solution_path = index_path(path, solution_index);
            self.check_count(solution.len(), 1..=SOLUTIONS_MAX, "moves", &solution_path);
            for (index, action) in solution.iter().enumerate() {
                self.check_scripted_action(action, &task.keys, &index_path(&solution_path, index));
            }
        }
    }

    fn check_scripted_action(&mut self, action: &Move, keys: &[Key], path: &[Step]) {
        match action {
            Move::Inject(fault) => self.check_fault(fault, &index_path(path, 0)),
            Move::For(_, fault) => self.check_fault(fault, &index_path(path, 1)),
            Move::Press(key) => {
                let bound_keys = keys.iter().map(|binding| binding.key.as_str()).collect_vec();
                self.require_one_of(key, "key of this task", &bound_keys, &index_path(path, 0));
            }
            Move::Heal(_) | Move::Set { .. } | Move::Wait(_) => {}
        }
    }

    fn check_fault(&mut self, fault: &FaultSpec, path: &[Step]) {
        let Err(error) = faults::check(fault, self.scope.node_count) else { return };
        let mut path = field_path(path, error.field);
        // Point at the node inside `Nodes([…])` or `Node(…)`.
        if let Some(member) = error.member {
            path.extend([Item(0), Item(member)]);
        } else if error.names_a_node {
            path.push(Item(0));
        }
        self.problems.push(Problem::at(&path, error.message, error.expected));
    }

    fn check_watch_step(&mut self, watch: &Watch, path: &[Step]) {
        self.check_text(&watch.text, path, "text");
        self.check_predicate(&watch.until, &field_path(path, "until"));
        self.check_time_limit(watch.limit, path);
        self.check_live_data(&watch.shows, path);
        self.declare_event(&watch.name);
    }

    fn check_label_step(&mut self, label: &Label, path: &[Step]) {
        self.check_predicate(&label.event, &field_path(path, "event"));
        if label.boundary.trim().is_empty() {
            let expected = "a component, such as \"the disk\"";
            self.report(path, "boundary", "the boundary is empty", expected);
        }
        self.declare_event(&label.name);
        self.check_text(&label.reason, path, "reason");
    }

    fn check_explain_step(&mut self, explain: &Explain, path: &[Step]) {
        for (index, event) in explain.events.iter().enumerate() {
            let event_path = item_path(path, "events", index);
            self.check_name(&event.name, &field_path(&event_path, "name"));
            self.check_predicate(&event.is, &field_path(&event_path, "is"));
            self.declare_event(&event.name);
        }
        self.check_live_data(&explain.shows, path);
        for (index, lane) in explain.lanes.iter().enumerate() {
            let lane_path = item_path(path, "lanes", index);
            self.check_predicate(&lane.is, &field_path(&lane_path, "is"));
        }
        self.check_text(&explain.text, path, "text");
        if let Some(prediction) = &explain.compares {
            self.resolve_prediction(prediction, &field_path(path, "compares"));
        }
    }

    fn check_end_step(&mut self, end: &End, path: &[Step]) {
        self.check_text(&end.can, path, "can");
        if let Some(takeaway) = &end.takeaway {
            self.check_text(takeaway, path, "takeaway");
        }
        if let Some(name) = &end.incident {
            let known = faultlab_assets::INCIDENTS.iter().map(|(name, _)| *name).collect_vec();
            self.require_one_of(name, "built-in incident", &known, &field_path(path, "incident"));
        }
    }

    /// Declares an event name, so that later predicates and placeholders may refer to it.
    fn declare_event(&mut self, name: &str) {
        self.scope.events.insert(name.to_owned());
        self.scope.all_events.insert(name.to_owned());
    }

    /// Checks that the name of a step or event is valid and unique.
    fn check_name(&mut self, name: &str, path: &[Step]) {
        if !is_valid_name(name) || name.chars().count() > NAME_CHARS_MAX {
            let expected = format!("1 to {NAME_CHARS_MAX} letters, digits, `-` or `_`");
            self.problems.push(Problem::at(path, format!("`{name}` isn't a valid name"), expected));
        } else if name == SEEN || name == RUN {
            let message = format!("the name `{name}` is reserved");
            self.problems.push(Problem::at(path, message, "a unique name"));
        } else if self.used_names.contains(name) {
            let message = format!("the name `{name}` is given twice");
            self.problems.push(Problem::at(path, message, "a unique name"));
        } else {
            self.used_names.insert(name.to_owned());
        }
    }

    /// Checks the length of a list. `items` names its elements, in the plural.
    fn check_count(
        &mut self,
        count: usize,
        allowed: RangeInclusive<usize>,
        items: &str,
        path: &[Step],
    ) {
        if !allowed.contains(&count) {
            let message = format!("the number of {items}, {count}, is out of range");
            let expected = format!("{} to {} {items}", allowed.start(), allowed.end());
            self.problems.push(Problem::at(path, message, expected));
        }
    }

    /// Reports a problem with a field of the value at `path`.
    fn report(
        &mut self,
        path: &[Step],
        field: &'static str,
        message: impl Into<String>,
        expected: impl Into<String>,
    ) {
        self.problems.push(Problem::at(&field_path(path, field), message, expected));
    }
}

/// Lists the names of the events that earlier steps have recorded in the run of the step at
/// `index`.
fn events_before(exercise: &Exercise, index: usize) -> BTreeSet<String> {
    // An exercise step with its own separate run cannot refer to events of the exercise's main run.
    if exercise.steps()[index].scene().is_some() {
        return BTreeSet::new();
    }
    exercise.event_names(exercise.start_state(index)).into_iter().map(str::to_owned).collect()
}

/// Returns the path of a field of the value at `path`.
fn field_path(path: &[Step], field: &'static str) -> Vec<Step> {
    [path, &[Field(field)]].concat()
}

/// Returns the path of an element of the list at `path`, or of an argument of the enum variant
/// there.
fn index_path(path: &[Step], index: usize) -> Vec<Step> {
    [path, &[Item(index)]].concat()
}

/// Returns the path of an element of the list in a field of the value at `path`.
fn item_path(path: &[Step], field: &'static str, index: usize) -> Vec<Step> {
    [path, &[Field(field), Item(index)]].concat()
}
