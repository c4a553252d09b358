//! Validates `Compare` steps, the separate runs and experiments of questions, and the key bindings
//! of tasks.
//!
//! The `path` arguments locate a value in the exercise file, so that each problem points at it.

use faultlab_lab::Problem;
use faultlab_lab::parse::source_map::Step;
use faultlab_lab::parse::translate_ron_errors::Wording;
use faultlab_lab::scenario::overrides;
use faultlab_protocols::faults::FAULTS;
use faultlab_sim::Span;
use itertools::Itertools;

use super::texts::SeenEvent;
use super::{TIME_LIMIT_MAX, Validator, field_path, item_path};
use crate::lessons::conditions::predicate::Predicate;
use crate::lessons::format::learner_experiment::{PROBES_MAX, Probe};
use crate::lessons::format::side_runs::{Compare, Scene};
use crate::lessons::format::{Key, Move};

/// Maximum number of runs that fit side by side.
pub(crate) const RUNS_MAX: usize = 5;

impl Validator<'_> {
    /// Validates a `Compare` step, which plays several runs side by side.
    pub(crate) fn check_compare_step(&mut self, compare: &Compare, path: &[Step]) {
        self.check_count(compare.runs.len(), 2..=RUNS_MAX, "runs", &field_path(path, "runs"));
        for (index, run) in compare.runs.iter().enumerate() {
            let run_path = item_path(path, "runs", index);
            self.check_name(&run.name, &field_path(&run_path, "name"));
            self.scope.runs.insert(run.name.clone());
            // A run's name also names an event: the point at which the run diverges.
            self.scope.all_events.insert(run.name.clone());
            self.check_changes(run.with.as_deref(), &run.change, &run_path);
        }

        if let Some(selector) = &compare.hide {
            self.check_node_selector(selector, &field_path(path, "hide"));
        }
        // `Diverged` is valid only here, and `check_predicate` would reject it.
        if compare.until != Predicate::Diverged {
            self.check_predicate(&compare.until, &field_path(path, "until"));
        }
        self.check_time_limit(compare.limit, path);

        self.scope.all_events.insert(compare.name.clone());
        self.check_text(&compare.text, path, "text");
        if let Some(question) = compare.question_ref() {
            self.check_question_with_feedback(question, path);
        } else if !compare.options.is_empty() {
            self.report(path, "options", "there are options but no question", "a `question`");
        }
    }

    /// Validates what a comparison run or an experiment changes: a scenario override in `--set`
    /// syntax (its `with` field), and scripted actions (its `change` field).
    fn check_changes(&mut self, setting: Option<&str>, actions: &[Move], path: &[Step]) {
        if let Some(setting) = setting
            && let Err(error) = overrides::set(self.scenario, setting)
        {
            let Wording { message, expected, help } = error.wording;
            self.problems.push(Problem { path: field_path(path, "with"), message, expected, help });
        }
        for (index, action) in actions.iter().enumerate() {
            self.check_scripted_action(action, &[], &item_path(path, "change", index));
        }
    }

    /// Checks that an exercise step's time limit is positive and at most `TIME_LIMIT_MAX`.
    pub(crate) fn check_time_limit(&mut self, limit: Span, path: &[Step]) {
        if limit == Span::ZERO || limit > TIME_LIMIT_MAX {
            let message = format!("`{limit}` is out of range");
            self.report(path, "limit", message, format!("a duration up to {TIME_LIMIT_MAX}"));
        }
    }

    /// Validates the separate run that a question is about, if it has one.
    pub(crate) fn check_question_run(&mut self, scene: Option<&Scene>, path: &[Step]) {
        let Some(scene) = scene else { return };
        let path = field_path(path, "scene");
        // Check node names against the question's own scenario, and restore the count afterwards.
        let lesson_node_count = self.scope.node_count;
        if let Some(reference) = &scene.scenario {
            let scenario = reference.scenario();
            if let Err(problem) = scenario.check() {
                self.problems.push(problem.under(&field_path(&path, "scenario")));
            }
            self.scope.node_count = scenario.nodes;
        }

        if let Some(selector) = &scene.hide {
            self.check_node_selector(selector, &field_path(&path, "hide"));
        }
        for (index, planned) in scene.faults.iter().enumerate() {
            let planned_path = item_path(&path, "faults", index);
            self.check_fault(&planned.fault, &field_path(&planned_path, "fault"));
        }
        self.scope.node_count = lesson_node_count;
    }

    /// Checks that each of a task's key bindings overrides an existing fault-injection key and
    /// defines a valid fault.
    pub(crate) fn check_key_bindings(&mut self, bindings: &[Key], path: &[Step]) {
        for (index, binding) in bindings.iter().enumerate() {
            let path = item_path(path, "keys", index);
            if !is_fault_key(&binding.key) {
                let message = format!("`{}` isn't the key of a fault", binding.key);
                let expected = "a digit and a letter, such as `4s`; `faultlab classes` lists them";
                self.report(&path, "key", message, expected);
            }
            self.check_fault(&binding.fault, &field_path(&path, "does"));
        }
    }

    /// Validates the experiments that the learner may run before answering a question.
    pub(crate) fn check_probes(&mut self, probes: &[Probe], path: &[Step]) {
        if probes.len() > PROBES_MAX {
            let message = format!("the number of probes, {}, is out of range", probes.len());
            self.report(path, "probes", message, format!("at most {PROBES_MAX}"));
        }
        for (index, probe) in probes.iter().enumerate() {
            let path = item_path(path, "probes", index);
            self.check_text(&probe.label, &path, "tries");
            self.check_text_with(&probe.text, &path, "text", SeenEvent::Available);
            self.check_changes(probe.with.as_deref(), &probe.change, &path);
            self.check_predicate(&probe.finds, &field_path(&path, "finds"));
        }
    }
}

/// Returns whether `keys` inject a fault: the digit of a class and the letter of a variant, or the
/// digit alone if the class has only one variant.
fn is_fault_key(keys: &str) -> bool {
    match keys.chars().collect_vec()[..] {
        [digit] => variant_letters(digit).count() == 1,
        [digit, letter] => variant_letters(digit).contains(&letter),
        _ => false,
    }
}

fn variant_letters(digit: char) -> impl Iterator<Item = char> {
    let classes = FAULTS.iter().filter(move |class| class.digit == digit);
    classes.flat_map(|class| class.variants).map(|variant| variant.letter)
}
