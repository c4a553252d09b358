//! Validates multiple-choice questions: their options, and the feedback for each.
//!
//! A prediction's feedback is shown by the later `Explain` step that *resolves* it, and may refer
//! to events that the steps in between record. It is therefore checked at that step.

use faultlab_lab::Problem;
use faultlab_lab::parse::source_map::Step;
use itertools::Itertools;

use super::texts::SeenEvent;
use super::{OPTIONS_MAX, Validator, field_path, item_path};
use crate::lessons::format::accessors::QuestionRef;
use crate::lessons::format::{Choice, Question};

/// A prediction that no `Explain` step has compared with the outcome yet.
pub(super) struct UnresolvedPrediction<'a> {
    question: &'a Question,
    path: Vec<Step>,
}

impl<'a> Validator<'a> {
    pub(super) fn check_predict_step(&mut self, question: &'a Question, path: &[Step]) {
        self.check_question_run(question.scene.as_ref(), path);
        self.check_probes(&question.probes, path);
        self.check_question_outline(question.to_ref(), path);
        for (index, option) in question.options.iter().enumerate() {
            let path = item_path(path, "options", index);
            self.check_option(option, &path);
            if !option.is_right() && option.evidence().is_none() {
                let message = "nothing in the run refutes this answer";
                let expected = "`refuted_by:` an event of the run";
                self.problems.push(Problem::at(&path, message, expected));
            }
        }
        self.unresolved_predictions.push(UnresolvedPrediction { question, path: path.to_vec() });
    }

    pub(super) fn check_quiz_step(&mut self, question: &Question, path: &[Step]) {
        self.check_question_run(question.scene.as_ref(), path);
        self.check_probes(&question.probes, path);
        self.check_question_with_feedback(question.to_ref(), path);
    }

    /// Validates a question whose feedback is shown in its own step.
    pub(super) fn check_question_with_feedback(
        &mut self,
        question: QuestionRef<'_>,
        path: &[Step],
    ) {
        self.check_question_outline(question, path);
        for (index, option) in question.options.iter().enumerate() {
            let path = item_path(path, "options", index);
            self.check_option(option, &path);
            self.check_option_feedback(option, &path);
        }
    }

    /// Checks a question's text, its number of options, and that exactly one of them is right.
    fn check_question_outline(&mut self, question: QuestionRef<'_>, path: &[Step]) {
        self.check_text(question.question, path, "question");
        self.check_count(
            question.options.len(),
            2..=OPTIONS_MAX,
            "answers",
            &field_path(path, "options"),
        );
        let right_count = question.options.iter().filter(|option| option.is_right()).count();
        if right_count != 1 {
            let message = format!("{right_count} answers are marked `Right`");
            self.report(path, "options", message, "exactly one `Right`");
        }
    }

    fn check_option(&mut self, option: &Choice, path: &[Step]) {
        self.check_text(option.text(), path, "text");
        if option.misconception().is_some_and(|text| text.trim().is_empty()) {
            let expected = "a few words on the misconception behind this answer";
            self.report(path, "misconception", "the misconception is empty", expected);
        }
    }

    /// Checks that an answer option's feedback text and predicate refer only to names that are in
    /// scope.
    fn check_option_feedback(&mut self, option: &Choice, path: &[Step]) {
        let seen =
            if option.evidence().is_some() { SeenEvent::Available } else { SeenEvent::Unavailable };
        // Check the option's own feedback, `reply`. Skip it only if it is empty and the option has
        // a `why`, the explanation of the correct answer that every learner sees.
        if option.why().is_empty() || !option.reply().is_empty() {
            self.check_text_with(option.reply(), path, "reply", seen);
        }
        if !option.why().is_empty() {
            self.check_text_with(option.why(), path, "why", seen);
        }
        if let Some(predicate) = option.evidence() {
            let field = if option.is_right() { "shown_by" } else { "refuted_by" };
            self.check_predicate(predicate, &field_path(path, field));
        }
    }

    /// Resolves the prediction called `name`, and checks its feedback. `path` is where the name is
    /// written.
    pub(super) fn resolve_prediction(&mut self, name: &str, path: &[Step]) {
        let unresolved_names = self
            .unresolved_predictions
            .iter()
            .map(|prediction| prediction.question.name.as_str())
            .collect_vec();
        let Some(position) = unresolved_names.iter().position(|unresolved| *unresolved == name)
        else {
            self.require_one_of(name, "unresolved prediction", &unresolved_names, path);
            return;
        };
        let prediction = self.unresolved_predictions.remove(position);
        for (index, option) in prediction.question.options.iter().enumerate() {
            self.check_option_feedback(option, &item_path(&prediction.path, "options", index));
        }
    }

    pub(super) fn report_unresolved_predictions(&mut self) {
        for prediction in std::mem::take(&mut self.unresolved_predictions) {
            let name = &prediction.question.name;
            let message = format!("no later step resolves the prediction `{name}`");
            let expected = format!("a later Explain with `compares: \"{name}\"`");
            self.report(&prediction.path, "name", message, expected);
        }
    }
}
