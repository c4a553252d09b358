//! What a lesson's last page offers beyond the lesson itself: practice, review and the next lesson.

use crate::lessons::page_content::{Block, Offer};
use crate::lessons::{self, EXAM, Exercise, Input, Page, Tutor};
use crate::oncall::Class;
use crate::oncall::course::exam_case;

/// Adds the offers to the last page of the lesson `name`. `next` announces the next lesson.
pub(super) fn complete(page: &mut Page, name: &str, tutor: &Tutor, next: &str) {
    let mut texts = Vec::new();
    if name == EXAM {
        let cases = case_results(tutor);
        page.blocks.splice(1..1, (!cases.is_empty()).then(|| Block::Text(cases.join("\n"))));
    }
    if !next.is_empty() {
        page.offers.insert(0, Offer { input: Input::Next, key: "enter".into(), does: "next" });
    }
    if !tutor.passes() {
        page.offers.insert(0, Offer { input: Input::Restart, key: "r".into(), does: "try again" });
    }
    texts.extend(lessons::exercise_after(name).map(|exercise| {
        let what = match exercise {
            Exercise::OnCall => "an on-call case of a class that you have met".to_owned(),
            Exercise::Brief(name) => {
                let title = crate::design::find(name).map_or("", |brief| &brief.title);
                format!("a design challenge: {title}")
            }
        };
        format!("**Your turn:** press `p` for {what}.")
    }));
    let score = tutor.score();
    if score.right < score.asked && lessons::LESSONS.iter().any(|(known, _)| *known == name) {
        texts.push("Review, on the home screen, has another question on this subject.".to_owned());
    }
    texts.extend((!next.is_empty()).then(|| next.to_owned()));
    let sources = page.blocks.iter().position(|it| matches!(it, Block::Source(_)));
    let at = sources.unwrap_or(page.blocks.len());
    page.blocks.splice(at..at, texts.into_iter().map(Block::Text));
}

/// Lists the result of each of the exam's cases, as Markdown.
fn case_results(tutor: &Tutor) -> Vec<String> {
    let results = tutor.checks().filter_map(|(step, answer)| {
        let number = exam_case(tutor.sitting(), step.name())?;
        let given = Class::ALL.into_iter().find(|class| Some(*class as usize) == answer.choice)?;
        let (truth, said) = (number.class(), given.title());
        if answer.right {
            return Some(format!("- ✓ Case {number}: {said}."));
        }
        let mistake = if given == truth {
            format!("{said} was right, but the node was not")
        } else {
            format!("you said {said}, and it was {}", truth.title())
        };
        let lesson = lessons::label(truth.lesson());
        Some(format!("- ✖ Case {number}: {mistake}. See {lesson}, or `faultlab oncall {number}`."))
    });
    results.collect()
}
