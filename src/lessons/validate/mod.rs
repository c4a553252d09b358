//! Semantic validation of a lesson. Each problem carries the path of the offending field.

mod incident_steps;
mod metrics;
mod predicates;
mod side_runs_and_task_keys;

use std::collections::BTreeSet;

use predicates::Scope;

use super::format::accessors::QuestionRef;
use super::format::text_placeholders::{FIELDS, Piece, RUN, SEEN, SETTINGS, SINCE, pieces};
use super::format::{Choice, Explain, Key, Label, Lesson, LessonStep, Move, Question, Task, Watch};
use crate::faults;
use crate::faults::FaultSpec;
use crate::incidents;
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::{Problem, Scenario};
use crate::sim::Span;

/// Maximum number of steps in a lesson.
pub const STEPS_MAX: usize = 100;
/// Maximum duration of a lesson, in minutes. Longer material should be split.
pub const MINUTES_MAX: u32 = 60;
/// Maximum number of options in a question.
pub const OPTIONS_MAX: usize = 4;
/// The largest time limit that a lesson step may set for waiting on a condition (`Watch` and
/// `Compare` steps).
pub const TIME_LIMIT_MAX: Span = Span::secs(60);
/// Maximum number of reference solutions for a task, and of actions in one solution.
pub const SOLUTIONS_MAX: usize = 16;
/// Maximum length of the name of a lesson step, event or run, in characters.
pub const NAME_CHARS_MAX: usize = 40;

type Problems = Vec<Problem>;

/// Returns all validation problems of a lesson, in file order.
pub(super) fn validate_lesson(lesson: &Lesson) -> Problems {
    let mut problems = Problems::new();
    check_metadata(lesson, &mut problems);
    let scenario = lesson.scenario();
    if let Err(problem) = scenario.check() {
        problems.push(problem.under(&[Field("scenario")]));
    }
    let path = [Field("beats")];
    if lesson.beats.is_empty() || lesson.beats.len() > STEPS_MAX {
        let message = format!("the number of steps, {}, is out of range", lesson.beats.len());
        problems.push(Problem::at(&path, message, format!("1 to {STEPS_MAX} steps")));
    }
    let scope = Scope { node_count: scenario.nodes, ..Scope::default() };
    let (names, unresolved_predictions) = (BTreeSet::new(), Vec::new());
    let mut reader = Validator { scenario, scope, names, unresolved_predictions, problems };
    for (k, step) in lesson.beats.iter().enumerate() {
        let path = [path[0], Item(k)];
        reader.check_from_field(step, &path);
        reader.scope.events = match step.scene() {
            // A lesson step with its own separate run cannot refer to events of the lesson's main
            // run.
            Some(_) => BTreeSet::new(),
            None => {
                lesson.event_names(lesson.start_state(k)).into_iter().map(str::to_owned).collect()
            }
        };
        reader.lesson_step(step, &path);
        reader.scope.runs.insert(step.name().to_owned());
    }
    for (question, path) in std::mem::take(&mut reader.unresolved_predictions) {
        let name = &question.name;
        let message = format!("no later step resolves the prediction `{name}`");
        let expected = format!("a later Explain with `compares: \"{name}\"`");
        reader.report(&path, "name", message, expected);
    }
    reader.problems
}

fn check_metadata(lesson: &Lesson, problems: &mut Problems) {
    for (field, text) in [("title", &lesson.title), ("goal", &lesson.goal)] {
        let message = match text.chars().find(|c| c.is_control()) {
            _ if text.trim().is_empty() => "this text is empty",
            Some('\n') => "this text has a line break",
            Some(_) => "this text has a control character",
            None => continue,
        };
        problems.push(Problem::at(&[Field(field)], message, "one line of text"));
    }
    if !(1..=MINUTES_MAX).contains(&lesson.minutes) {
        let message = format!("a length of `{}` minutes is out of range", lesson.minutes);
        let expected = format!("1 to {MINUTES_MAX}");
        problems.push(Problem::at(&[Field("minutes")], message, expected));
    }
    if let Some(version) = lesson.version.filter(|version| !(1..=2).contains(version)) {
        let message = format!("this program cannot read version {version} of the lesson format");
        problems.push(Problem::at(&[Field("version")], message, "1, 2 or 3"));
    }
    if lesson.sources.is_empty() {
        let path = [Field("sources")];
        problems.push(Problem::at(&path, "the lesson cites no source", "at least one source"));
    }
    for (k, source) in lesson.sources.iter().enumerate() {
        if source.trim().is_empty() {
            let path = [Field("sources"), Item(k)];
            problems.push(Problem::at(&path, "this source is empty", "authors, title, year"));
        }
    }
}

/// The validator's state as it walks the steps of a lesson in order.
pub(super) struct Validator<'a> {
    pub scenario: &'a Scenario,
    pub scope: Scope,
    names: BTreeSet<String>,
    /// The predictions that no `Explain` step has compared with the outcome yet, each with its
    /// location in the file.
    unresolved_predictions: Vec<(&'a Question, Vec<Step>)>,
    pub problems: Problems,
}

impl<'a> Validator<'a> {
    pub fn report(
        &mut self,
        path: &[Step],
        field: &'static str,
        message: impl Into<String>,
        expected: impl Into<String>,
    ) {
        let path = [path, &[Field(field)]].concat();
        self.problems.push(Problem::at(&path, message, expected));
    }

    fn lesson_step(&mut self, step: &'a LessonStep, path: &[Step]) {
        self.check_name(step.name(), &[path, &[Field("name")]].concat());
        match step {
            LessonStep::Say(say) => self.check_text(&say.text, path, "text", false),
            LessonStep::Predict(question) => {
                self.check_question_run(question.scene.as_ref(), path);
                self.check_probes(&question.probes, path);
                self.question(question.asked(), path, true);
                self.unresolved_predictions.push((question, path.to_vec()));
            }
            LessonStep::Quiz(question) => {
                self.check_question_run(question.scene.as_ref(), path);
                self.check_probes(&question.probes, path);
                self.question(question.asked(), path, false);
            }
            LessonStep::Do(task) => self.check_task_step(task, path),
            LessonStep::Watch(watch) => self.check_watch_step(watch, path),
            LessonStep::Label(label) => self.check_label_step(label, path),
            LessonStep::Explain(explain) => self.check_explain_step(explain, path),
            LessonStep::Compare(compare) => self.check_compare_step(compare, path),
            LessonStep::Classify(asked) => self.check_classify_step(asked, path),
            LessonStep::Choose(task) => self.check_choose_step(task, path),
            LessonStep::End(end) => {
                self.check_text(&end.can, path, "can", false);
                end.takeaway.iter().for_each(|text| self.check_text(text, path, "takeaway", false));
                if let Some(name) = &end.incident {
                    let known = incidents::INCIDENTS.iter().map(|(name, _)| *name);
                    let path = [path, &[Field("incident")]].concat();
                    predicates::require_one_of(
                        name,
                        "built-in incident",
                        known,
                        &path,
                        &mut self.problems,
                    );
                }
            }
        }
        step.review_intro()
            .into_iter()
            .for_each(|text| self.check_text(text, path, "context", false));
        self.check_metrics(step.picture_and_measures().1, path);
    }

    /// Checks that a lesson step's `from` field names an earlier step or a run of an earlier
    /// side-by-side comparison.
    fn check_from_field(&mut self, step: &LessonStep, path: &[Step]) {
        let Some(from) = step.from() else { return };
        let path = [path, &[Field("from")]].concat();
        let runs = self.scope.runs.iter().map(String::as_str);
        let what = "earlier step or run of a comparison";
        predicates::require_one_of(from, what, runs, &path, &mut self.problems);
    }

    /// Declares an event name, so that later predicates and placeholders may refer to it.
    pub fn declare_event(&mut self, name: &str) {
        self.scope.events.insert(name.to_owned());
        self.scope.all_events.insert(name.to_owned());
    }

    /// Checks that the name of a step or event is valid and unique.
    pub fn check_name(&mut self, name: &str, path: &[Step]) {
        let plain = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_');
        let fits = !name.is_empty() && name.chars().count() <= NAME_CHARS_MAX;
        let (message, expected) = if !fits || !name.chars().all(plain) {
            let expected = format!("1 to {NAME_CHARS_MAX} letters, digits, `-` or `_`");
            (format!("`{name}` isn't a valid name"), expected)
        } else if name == SEEN || name == RUN {
            (format!("the name `{name}` is reserved"), "a unique name".to_owned())
        } else if !self.names.insert(name.to_owned()) {
            (format!("the name `{name}` is given twice"), "a unique name".to_owned())
        } else {
            return;
        };
        self.problems.push(Problem::at(path, message, expected));
    }

    /// Checks that a text is not empty and that its placeholders are in scope.
    pub fn check_text(&mut self, text: &str, path: &[Step], field: &'static str, seen: bool) {
        if text.trim().is_empty() {
            self.report(path, field, "this text is empty", "some text");
            return;
        }
        let path = [path, &[Field(field)]].concat();
        self.placeholders(text, &path, seen);
    }

    fn placeholders(&mut self, text: &str, path: &[Step], seen: bool) {
        let found = match pieces(text) {
            Ok(found) => found,
            Err(piece) => {
                let piece = piece.split_inclusive('}').next().unwrap_or(piece);
                let short: String = piece.chars().take(NAME_CHARS_MAX).collect();
                let message = format!("`{short}` isn't a valid placeholder");
                let expected =
                    "a name and a field, such as `{back.time}`, or `{{` and `}}` for braces";
                self.problems.push(Problem::at(path, message, expected));
                return;
            }
        };
        for piece in found {
            let Piece::Slot(name, field) = piece else { continue };
            if name == RUN {
                let settings = SETTINGS.into_iter();
                predicates::require_one_of(
                    field,
                    "setting of the run",
                    settings,
                    path,
                    &mut self.problems,
                );
                continue;
            }
            if let Some(other) = field.strip_prefix(SINCE) {
                predicates::check_event_name(other, path, &self.scope, &mut self.problems);
            } else {
                let fields = FIELDS.iter().map(|(known, _)| *known);
                predicates::require_one_of(
                    field,
                    "field of an event",
                    fields,
                    path,
                    &mut self.problems,
                );
            }
            if name == SEEN && !seen {
                let message = "`seen` isn't available here";
                let expected = "`seen` only in the reply of an answer that names an event";
                self.problems.push(Problem::at(path, message, expected));
            } else if name != SEEN {
                predicates::check_event_name(name, path, &self.scope, &mut self.problems);
            }
        }
    }

    pub fn question(&mut self, question: QuestionRef<'_>, path: &[Step], predicts: bool) {
        self.check_text(question.question, path, "question", false);
        let count = question.options.len();
        if !(2..=OPTIONS_MAX).contains(&count) {
            let message = format!("the number of answers, {count}, is out of range");
            self.report(path, "options", message, format!("2 to {OPTIONS_MAX} answers"));
        }
        let right = question.options.iter().filter(|choice| choice.is_right()).count();
        if right != 1 {
            let message = format!("{right} answers are marked `Right`");
            self.report(path, "options", message, "exactly one `Right`");
        }
        for (k, choice) in question.options.iter().enumerate() {
            let path = [path, &[Field("options"), Item(k)]].concat();
            self.choice(choice, &path, predicts);
        }
    }

    fn choice(&mut self, choice: &Choice, path: &[Step], predicts: bool) {
        self.check_text(choice.text(), path, "text", false);
        if choice.misconception().is_some_and(|model| model.trim().is_empty()) {
            let expected = "a few words on the misconception behind this answer";
            self.report(path, "misconception", "the misconception is empty", expected);
        }
        // Check the option's feedback now, unless this is a `Predict` step. A prediction's feedback
        // may refer to events that later steps record, so it is checked at the `Explain` step that
        // shows it.
        let events = choice.evidence();
        if !predicts {
            self.check_option_feedback(choice, path);
        } else if events.is_none() && !choice.is_right() {
            let message = "nothing in the run refutes this answer";
            let expected = "`refuted_by:` an event of the run";
            self.problems.push(Problem::at(path, message, expected));
        }
    }

    /// Checks that an answer option's feedback text and predicate refer only to names that are in
    /// scope.
    fn check_option_feedback(&mut self, choice: &Choice, path: &[Step]) {
        let seen = choice.evidence().is_some();
        // Check the option's own feedback, `reply`. Skip it only if it is empty and the option has
        // a `why`, the explanation of the correct answer that every learner sees.
        if choice.why().is_empty() || !choice.reply().is_empty() {
            self.check_text(choice.reply(), path, "reply", seen);
        }
        if !choice.why().is_empty() {
            self.check_text(choice.why(), path, "why", seen);
        }
        if let Some(predicate) = choice.evidence() {
            let field = if choice.is_right() { "shown_by" } else { "refuted_by" };
            let path = [path, &[Field(field)]].concat();
            predicates::check_predicate(predicate, &path, &self.scope, &mut self.problems);
        }
    }

    fn check_task_step(&mut self, task: &Task, path: &[Step]) {
        if let Some(who) = &task.select {
            let path = [path, &[Field("select")]].concat();
            predicates::check_node_selector(who, &path, &self.scope, &mut self.problems);
        }
        self.check_key_bindings(&task.keys, path);
        self.check_text(&task.task, path, "task", false);
        let goal = [path, &[Field("goal")]].concat();
        predicates::check_predicate(&task.goal, &goal, &self.scope, &mut self.problems);
        if task.hints.is_empty() {
            self.report(path, "hints", "there is no hint", "at least one");
        }
        for (k, hint) in task.hints.iter().enumerate() {
            self.placeholders(hint, &[path, &[Field("hints"), Item(k)]].concat(), false);
        }
        if task.solutions.is_empty() || task.solutions.len() > SOLUTIONS_MAX {
            let message =
                format!("the number of solutions, {}, is out of range", task.solutions.len());
            self.report(path, "solutions", message, format!("1 to {SOLUTIONS_MAX} solutions"));
        }
        for (k, solution) in task.solutions.iter().enumerate() {
            let path = [path, &[Field("solutions"), Item(k)]].concat();
            if solution.is_empty() || solution.len() > SOLUTIONS_MAX {
                let message = format!("the number of moves, {}, is out of range", solution.len());
                let expected = format!("1 to {SOLUTIONS_MAX} moves");
                self.problems.push(Problem::at(&path, message, expected));
            }
            for (k, step) in solution.iter().enumerate() {
                self.check_scripted_action(step, &task.keys, &[&path[..], &[Item(k)]].concat());
            }
        }
        self.declare_event(&task.name);
    }

    pub fn check_scripted_action(&mut self, step: &Move, keys: &[Key], path: &[Step]) {
        match step {
            Move::Inject(fault) => self.fault(fault, &[path, &[Item(0)]].concat()),
            Move::For(_, fault) => self.fault(fault, &[path, &[Item(1)]].concat()),
            Move::Press(key) => {
                let known = keys.iter().map(|known| known.key.as_str());
                let path = [path, &[Item(0)]].concat();
                predicates::require_one_of(
                    key,
                    "key of this task",
                    known,
                    &path,
                    &mut self.problems,
                );
            }
            Move::Heal(_) | Move::Set { .. } | Move::Wait(_) => {}
        }
    }

    pub fn fault(&mut self, fault: &FaultSpec, path: &[Step]) {
        if let Err(wrong) = faults::check(fault, self.scope.node_count) {
            let mut path = [path, &[Field(wrong.field)]].concat();
            if let Some(member) = wrong.member {
                path.extend([Item(0), Item(member)]);
            } else if wrong.names_a_node {
                path.push(Item(0));
            }
            self.problems.push(Problem::at(&path, wrong.message, wrong.expected));
        }
    }

    fn check_watch_step(&mut self, watch: &Watch, path: &[Step]) {
        self.check_text(&watch.text, path, "text", false);
        let until = [path, &[Field("until")]].concat();
        predicates::check_predicate(&watch.until, &until, &self.scope, &mut self.problems);
        self.check_time_limit(watch.limit, path);
        self.live_data(&watch.shows, path);
        self.declare_event(&watch.name);
    }

    fn check_label_step(&mut self, label: &Label, path: &[Step]) {
        let event = [path, &[Field("event")]].concat();
        predicates::check_predicate(&label.event, &event, &self.scope, &mut self.problems);
        if label.boundary.trim().is_empty() {
            let expected = "a component, such as \"the disk\"";
            self.report(path, "boundary", "the boundary is empty", expected);
        }
        self.declare_event(&label.name);
        self.check_text(&label.reason, path, "reason", false);
    }

    fn check_explain_step(&mut self, explain: &Explain, path: &[Step]) {
        for (k, event) in explain.events.iter().enumerate() {
            let path = [path, &[Field("events"), Item(k)]].concat();
            self.check_name(&event.name, &[&path[..], &[Field("name")]].concat());
            let is = [&path[..], &[Field("is")]].concat();
            predicates::check_predicate(&event.is, &is, &self.scope, &mut self.problems);
            self.declare_event(&event.name);
        }
        self.live_data(&explain.shows, path);
        for (k, lane) in explain.lanes.iter().enumerate() {
            let path = [path, &[Field("lanes"), Item(k), Field("is")]].concat();
            predicates::check_predicate(&lane.is, &path, &self.scope, &mut self.problems);
        }
        self.check_text(&explain.text, path, "text", false);
        let Some(name) = &explain.compares else { return };
        let Some(place) =
            self.unresolved_predictions.iter().position(|(open, _)| open.name == *name)
        else {
            let path = [path, &[Field("compares")]].concat();
            let open = self.unresolved_predictions.iter().map(|(open, _)| open.name.as_str());
            let what = "unresolved prediction";
            predicates::require_one_of(name, what, open, &path, &mut self.problems);
            return;
        };
        let (question, path) = self.unresolved_predictions.remove(place);
        for (k, choice) in question.options.iter().enumerate() {
            self.check_option_feedback(choice, &[&path[..], &[Field("options"), Item(k)]].concat());
        }
    }
}
