//! Validates `Compare` steps, the separate runs and experiments of questions, and the key bindings
//! of tasks.

use super::{TIME_LIMIT_MAX, Validator, predicates};
use crate::faults::FAULTS;
use crate::lab::Problem;
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::parse::translate_ron_errors::Wording;
use crate::lab::scenario::overrides;
use crate::lessons::conditions::predicate::Predicate;
use crate::lessons::format::Key;
use crate::lessons::format::learner_experiment::{PROBES_MAX, Probe};
use crate::lessons::format::side_runs::{Compare, Scene};
use crate::sim::Span;

/// Maximum number of runs that fit side by side.
pub const RUNS_MAX: usize = 5;

impl Validator<'_> {
    /// Validates a `Compare` step, which plays several runs side by side.
    pub fn check_compare_step(&mut self, compare: &Compare, path: &[Step]) {
        let count = compare.runs.len();
        if !(2..=RUNS_MAX).contains(&count) {
            let message = format!("the number of runs, {count}, is out of range");
            self.report(path, "runs", message, format!("2 to {RUNS_MAX} runs"));
        }
        for (k, run) in compare.runs.iter().enumerate() {
            let path = [path, &[Field("runs"), Item(k)]].concat();
            self.check_name(&run.name, &[&path[..], &[Field("name")]].concat());
            self.scope.runs.insert(run.name.clone());
            self.scope.all_events.insert(run.name.clone());
            self.check_override(run.with.as_deref(), &path);
            for (k, step) in run.change.iter().enumerate() {
                self.check_scripted_action(
                    step,
                    &[],
                    &[&path[..], &[Field("change"), Item(k)]].concat(),
                );
            }
        }
        if let Some(hidden) = &compare.hide {
            let path = [path, &[Field("hide")]].concat();
            predicates::check_node_selector(hidden, &path, &self.scope, &mut self.problems);
        }
        if compare.until != Predicate::Parts {
            let path = [path, &[Field("until")]].concat();
            predicates::check_predicate(&compare.until, &path, &self.scope, &mut self.problems);
        }
        self.check_time_limit(compare.limit, path);
        self.scope.all_events.insert(compare.name.clone());
        self.check_text(&compare.text, path, "text", false);
        match (compare.asked(), compare.options.is_empty()) {
            (Some(asked), _) => self.question(asked, path, false),
            (None, false) => {
                self.report(path, "options", "there are options but no question", "a `question`");
            }
            (None, true) => {}
        }
    }

    /// Validates a scenario override in `--set` syntax, from the `with` field of a comparison run
    /// or experiment.
    pub fn check_override(&mut self, with: Option<&str>, path: &[Step]) {
        if let Some(Err(wrong)) = with.map(|with| overrides::set(self.scenario, with)) {
            let path = [path, &[Field("with")]].concat();
            let Wording { message, expected, help } = wrong.wording;
            self.problems.push(Problem { path, message, expected, help });
        }
    }

    /// Checks that a lesson step's time limit is positive and at most `TIME_LIMIT_MAX`.
    pub fn check_time_limit(&mut self, limit: Span, path: &[Step]) {
        if limit == Span::ZERO || limit > TIME_LIMIT_MAX {
            let message = format!("`{limit}` is out of range");
            self.report(path, "limit", message, format!("a duration up to {TIME_LIMIT_MAX}"));
        }
    }

    /// Validates the separate run that a question is about, if it has one.
    pub fn check_question_run(&mut self, scene: Option<&Scene>, path: &[Step]) {
        let Some(scene) = scene else { return };
        let path = [path, &[Field("scene")]].concat();
        if let Some(Err(problem)) = scene.scenario.as_ref().map(|world| world.scenario().check()) {
            self.problems.push(problem.under(&[&path[..], &[Field("scenario")]].concat()));
        }
        let nodes = scene.scenario.as_ref().map_or(self.scope.node_count, |it| it.scenario().nodes);
        let lesson_nodes = std::mem::replace(&mut self.scope.node_count, nodes);
        if let Some(hidden) = &scene.hide {
            let path = [&path[..], &[Field("hide")]].concat();
            predicates::check_node_selector(hidden, &path, &self.scope, &mut self.problems);
        }
        for (k, planned) in scene.faults.iter().enumerate() {
            let path = [&path[..], &[Field("faults"), Item(k), Field("fault")]].concat();
            self.fault(&planned.fault, &path);
        }
        self.scope.node_count = lesson_nodes;
    }

    /// Checks that each of a task's key bindings overrides an existing fault-injection key and
    /// defines a valid fault.
    pub fn check_key_bindings(&mut self, keys: &[Key], path: &[Step]) {
        for (k, key) in keys.iter().enumerate() {
            let path = [path, &[Field("keys"), Item(k)]].concat();
            let letters = |digit| {
                let classes = FAULTS.iter().filter(move |class| class.digit == digit);
                classes.flat_map(|class| class.variants).map(|variant| variant.letter)
            };
            let mut pressed = key.key.chars();
            let known = match (pressed.next(), pressed.next(), pressed.next()) {
                (Some(digit), Some(letter), None) => letters(digit).any(|known| known == letter),
                (Some(digit), None, None) => letters(digit).count() == 1,
                _ => false,
            };
            if !known {
                let expected = "a digit and a letter, such as `4s`; `faultlab classes` lists them";
                self.report(
                    &path,
                    "key",
                    format!("`{}` isn't the key of a fault", key.key),
                    expected,
                );
            }
            self.fault(&key.does, &[&path[..], &[Field("does")]].concat());
        }
    }

    /// Validates the experiments that the learner may run before answering a question.
    pub fn check_probes(&mut self, probes: &[Probe], path: &[Step]) {
        if probes.len() > PROBES_MAX {
            let message = format!("the number of probes, {}, is out of range", probes.len());
            self.report(path, "probes", message, format!("at most {PROBES_MAX}"));
        }
        for (k, probe) in probes.iter().enumerate() {
            let path = [path, &[Field("probes"), Item(k)]].concat();
            self.check_text(&probe.tries, &path, "tries", false);
            self.check_text(&probe.text, &path, "text", true);
            self.check_override(probe.with.as_deref(), &path);
            for (k, step) in probe.change.iter().enumerate() {
                self.check_scripted_action(
                    step,
                    &[],
                    &[&path[..], &[Field("change"), Item(k)]].concat(),
                );
            }
            let path = [&path[..], &[Field("finds")]].concat();
            predicates::check_predicate(&probe.finds, &path, &self.scope, &mut self.problems);
        }
    }
}
