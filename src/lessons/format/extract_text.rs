//! Lists the texts of a lesson and splits them into words.

use super::text_placeholders::{Piece, pieces};
use super::{Lesson, LessonStep};
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::sim::Address;

/// Lists the texts that a learner reads, each with its path in the lesson file.
pub(crate) fn texts(lesson: &Lesson) -> Vec<(Vec<Step>, &str)> {
    let mut texts = vec![(vec![Field("goal")], lesson.goal.as_str())];
    for (k, step) in lesson.beats.iter().enumerate() {
        let mut add = |path: &[Step], text| {
            texts.push(([&[Field("beats"), Item(k)], path].concat(), text));
        };
        match step {
            LessonStep::Say(say) => add(&[Field("text")], &say.text),
            LessonStep::Do(task) => {
                add(&[Field("task")], &task.task);
                let hints = task.hints.iter().enumerate();
                hints.for_each(|(k, hint)| add(&[Field("hints"), Item(k)], hint));
            }
            LessonStep::Watch(watch) => add(&[Field("text")], &watch.text),
            LessonStep::Label(label) => add(&[Field("reason")], &label.reason),
            LessonStep::Explain(explain) => add(&[Field("text")], &explain.text),
            LessonStep::Compare(compare) => add(&[Field("text")], &compare.text),
            LessonStep::Classify(asked) => add(&[Field("text")], &asked.text),
            LessonStep::Choose(task) => add(&[Field("task")], &task.task),
            LessonStep::End(end) => add(&[Field("can")], &end.can),
            LessonStep::Predict(_) | LessonStep::Quiz(_) => {}
        }
        step.review_intro().into_iter().for_each(|text| add(&[Field("context")], text));
        for (k, probe) in step.probes().iter().enumerate() {
            add(&[Field("probes"), Item(k), Field("tries")], &probe.tries);
            add(&[Field("probes"), Item(k), Field("text")], &probe.text);
        }
        let Some(asked) = step.asked() else { continue };
        add(&[Field("question")], asked.question);
        for (k, choice) in asked.options.iter().enumerate() {
            let parts = [("text", choice.text()), ("reply", choice.reply()), ("why", choice.why())];
            for (field, text) in parts.into_iter().filter(|(_, text)| !text.is_empty()) {
                add(&[Field("options"), Item(k), Field(field)], text);
            }
        }
    }
    texts
}

/// Returns whether a text contains a hard-coded node, client or monitor name, such as `n1`.
pub(crate) fn contains_address(text: &str) -> bool {
    words(text).iter().any(|word| address(word).is_some())
}

/// Parses an address such as `n1`. Rejects a bare number such as `1`, although scenario files
/// accept one as a node address.
pub(crate) fn address(word: &str) -> Option<Address> {
    word.parse().ok().filter(|who: &Address| who.to_string() == word)
}

/// Splits a text into lower-case words without punctuation. A placeholder becomes one word.
pub(crate) fn words(text: &str) -> Vec<String> {
    let pieces = pieces(text).unwrap_or_default().into_iter().map(|piece| match piece {
        Piece::Words(words) => words,
        Piece::Slot(..) => "slot",
    });
    let text = pieces.collect::<String>().to_lowercase();
    let mut words = Vec::new();
    for word in text.split_whitespace() {
        let bare = word.trim_matches(|c: char| !c.is_alphanumeric() && c != '%');
        words.push(bare.trim_end_matches("'s").to_owned());
        // Add an empty word at the end of each sentence, so that the linter does not match a phrase
        // across two sentences.
        words.extend(word.trim_end_matches('*').ends_with(['.', ':', '?', ';']).then(String::new));
    }
    words
}
