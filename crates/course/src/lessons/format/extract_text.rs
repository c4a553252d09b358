//! Lists the texts of an exercise and splits them into words.
//!
//! A *path* locates a text in the exercise file, for error messages. Each `Step` of a path is a
//! field name or a list index: `[Field("steps"), Item(2), Field("text")]` is the text of the third
//! exercise step.

use faultlab_lab::parse::source_map::Step::{self, Field, Item};
use faultlab_sim::Address;

use super::text_placeholders::{Piece, pieces};
use super::{Exercise, ExerciseStep};

/// Lists the texts that a learner reads, each with its path in the exercise file.
pub(crate) fn texts(exercise: &Exercise) -> Vec<(Vec<Step>, &str)> {
    let mut texts = vec![(vec![Field("goal")], exercise.goal.as_str())];
    for (index, step) in exercise.steps().iter().enumerate() {
        for (mut path, text) in step_texts(step) {
            path.splice(0..0, [Field("steps"), Item(index)]);
            texts.push((path, text));
        }
    }
    texts
}

/// Lists the texts of one step, each with its path inside that step.
fn step_texts(step: &ExerciseStep) -> Vec<(Vec<Step>, &str)> {
    let mut texts = Vec::new();
    // The main text of these steps is the question, which is listed with its options below.
    if !matches!(step, ExerciseStep::Predict(_) | ExerciseStep::Quiz(_)) {
        let MainText { field, text } = main_text(step);
        texts.push((vec![Field(field)], text));
    }
    if let ExerciseStep::Do(task) = step {
        for (index, hint) in task.hints.iter().enumerate() {
            texts.push((vec![Field("hints"), Item(index)], hint.as_str()));
        }
    }
    if let Some(intro) = step.review_intro() {
        texts.push((vec![Field("context")], intro));
    }
    for (index, probe) in step.probes().iter().enumerate() {
        texts.push((vec![Field("probes"), Item(index), Field("tries")], probe.label.as_str()));
        texts.push((vec![Field("probes"), Item(index), Field("text")], probe.text.as_str()));
    }

    let Some(question) = step.question() else { return texts };
    texts.push((vec![Field("question")], question.question));
    for (index, choice) in question.options.iter().enumerate() {
        let fields = [("text", choice.text()), ("reply", choice.reply()), ("why", choice.why())];
        for (field, text) in fields {
            if !text.is_empty() {
                texts.push((vec![Field("options"), Item(index), Field(field)], text));
            }
        }
    }
    texts
}

/// The text that a step is mostly made of.
pub(crate) struct MainText<'a> {
    /// Name of the field that holds the text in the exercise file.
    pub field: &'static str,
    pub text: &'a str,
}

pub(crate) fn main_text(step: &ExerciseStep) -> MainText<'_> {
    let (field, text) = match step {
        ExerciseStep::Say(say) => ("text", &say.text),
        ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) => {
            ("question", &question.question)
        }
        ExerciseStep::Do(task) => ("task", &task.task),
        ExerciseStep::Watch(watch) => ("text", &watch.text),
        ExerciseStep::Label(label) => ("reason", &label.reason),
        ExerciseStep::Explain(explain) => ("text", &explain.text),
        ExerciseStep::Compare(compare) => ("text", &compare.text),
        ExerciseStep::End(end) => ("can", &end.can),
        ExerciseStep::Classify(classify) => ("text", &classify.text),
        ExerciseStep::Choose(task) => ("task", &task.task),
    };
    MainText { field, text }
}

/// Returns whether a text contains a hard-coded node, client or monitor name, such as `n1`.
pub(crate) fn contains_address(text: &str) -> bool {
    words(text).iter().any(|word| address(word).is_some())
}

/// Parses an address such as `n1`. Rejects a bare number such as `1`, although scenario files
/// accept one as a node address.
pub(crate) fn address(word: &str) -> Option<Address> {
    word.parse().ok().filter(|address: &Address| address.to_string() == word)
}

/// Splits a text into lower-case words without punctuation. A placeholder becomes one word.
pub(crate) fn words(text: &str) -> Vec<String> {
    let pieces = pieces(text).unwrap_or_default().into_iter().map(|piece| match piece {
        Piece::Words(words) => words,
        // Any word will do that the linter does not take for a node or a number.
        Piece::Slot(..) => "slot",
    });
    let text = pieces.collect::<String>().to_lowercase();

    let mut words = Vec::new();
    for word in text.split_whitespace() {
        // Keep `%`, which the linter needs to recognise a percentage.
        let bare = word.trim_matches(|c: char| !c.is_alphanumeric() && c != '%');
        words.push(bare.trim_end_matches("'s").to_owned());
        // Add an empty word at the end of each sentence, so that the linter does not match a phrase
        // across two sentences.
        // The `*` of Markdown emphasis may follow the punctuation.
        let ends_sentence = word.trim_end_matches('*').ends_with(['.', ':', '?', ';']);
        if ends_sentence {
            words.push(String::new());
        }
    }
    words
}
