//! The last page of a lesson: the score, what to revisit, and the terms that it taught.

use super::PageWriter;
use crate::lab::incidents;
use crate::lessons::format::{End, LessonStep};
use crate::lessons::page_content::Block;
use crate::lessons::progress::Answer;
use crate::lessons::tutor::Tutor;

impl Tutor {
    /// Returns the name of the next lesson, if this lesson specifies one.
    pub fn next_lesson(&self) -> Option<&str> {
        match self.lesson.beats.last()? {
            LessonStep::End(end) => end.next.as_deref(),
            _ => None,
        }
    }
}

impl PageWriter<'_> {
    /// Writes the lesson's last page: the score, a summary and the sources.
    pub fn write_end_page(&mut self) {
        let tutor = self.tutor;
        let questions = tutor.lesson.beats.iter().filter(|step| step.is_question());
        let answers: Vec<(&LessonStep, Option<&Answer>)> =
            questions.map(|step| (step, tutor.given(step.name()))).collect();
        if !answers.is_empty() {
            self.blocks.push(Block::Text(score_line(&answers)));
        }
        if tutor.lesson.exam {
            self.blocks.push(Block::Text(lessons_to_revisit(&answers)));
        }
        match tutor.current_step() {
            LessonStep::End(end) => self.summary(end),
            _ => self.paragraph(&tutor.lesson.goal),
        }
        self.blocks.extend(tutor.lesson.sources.iter().cloned().map(Block::Source));
    }

    fn summary(&mut self, end: &End) {
        self.paragraph(&format!("**You can now** {}.", end.can.trim_end_matches('.')));
        if !end.terms.is_empty() {
            self.blocks.push(Block::Text(format!("**Terms:** {}.", end.terms.join(", "))));
        }
        if let Some(takeaway) = &end.takeaway {
            self.paragraph(&format!("**In a design review:** \"{takeaway}\""));
        }
        if let Some(incident) = end.incident.as_deref().and_then(incidents::find) {
            self.paragraph(&format!("**A real outage:** press `i` to replay {}.", incident.title));
        }
    }
}

/// Formats the score line, with the numbers of correct, wrong and skipped answers.
fn score_line(answers: &[(&LessonStep, Option<&Answer>)]) -> String {
    let response =
        || answers.iter().filter_map(|(_, answer)| *answer).filter(|a| a.choice.is_some());
    let right = response().filter(|answer| answer.right).count();
    let (wrong, skipped) = (response().count() - right, answers.len() - response().count());
    let sure = response().filter(|answer| !answer.right && answer.confidence > Some(1)).count();
    let mut parts = vec![format!("**Score:** {right} of {} correct", answers.len())];
    parts.extend(match (wrong, sure) {
        (0, _) => None,
        (_, 0) => Some(format!("{wrong} wrong")),
        _ => Some(format!("{wrong} wrong ({sure} fairly sure or certain)")),
    });
    parts.extend((skipped > 0).then(|| format!("{skipped} skipped")));
    let again = if right < answers.len() { " `faultlab review` asks those again." } else { "" };
    format!("{}.{again}", parts.join(", "))
}

/// Lists the lessons that the learner should revisit, based on the exam questions that were not
/// answered correctly.
fn lessons_to_revisit(answers: &[(&LessonStep, Option<&Answer>)]) -> String {
    let missed = answers.iter().filter(|(_, answer)| !answer.is_some_and(|answer| answer.right));
    let mut lessons: Vec<(Option<usize>, &str)> = missed
        .filter_map(|(step, _)| step.recommended_lesson())
        .map(|name| (crate::lessons::LESSONS.iter().position(|(known, _)| *known == name), name))
        .collect();
    lessons.sort_unstable();
    lessons.dedup();
    if lessons.is_empty() {
        return "**To revisit:** nothing.".to_owned();
    }
    let labels: Vec<String> = lessons.iter().map(|(_, name)| crate::lessons::label(name)).collect();
    format!("**To revisit:** {}.", labels.join("; "))
}
