//! The last page of an exercise: the score, what to revisit, and the terms that it taught.
//!
//! The page is a list of labelled sections, in this order: the result ("Passed", "Not passed" or
//! "Done"), "Missed", "To revisit", "Remember", "Terms", "Real outage" and "Sources". Those between
//! the first and the last are left out if they are empty.

use faultlab_lab::{Session, incidents};

use super::PageWriter;
use crate::lessons::format::{End, ExerciseStep};
use crate::lessons::page_content::Block;
use crate::lessons::tutor::{Score, Tutor};

/// A part of the last page.
#[derive(Clone, Debug)]
pub struct Section {
    pub label: &'static str,
    pub blocks: Vec<Block>,
}

impl Section {
    pub fn with_text(label: &'static str, text: String) -> Section {
        Section { label, blocks: vec![Block::Text(text)] }
    }
}

/// Returns the sections as one column of text, with each label before its first paragraph.
pub fn blocks(sections: &[Section]) -> Vec<Block> {
    let mut column = Vec::new();
    for section in sections {
        let mut blocks = section.blocks.clone();
        if let Some(Block::Text(text)) = blocks.first_mut() {
            // Markdown that starts with a list marker or emphasis gets a paragraph of its own.
            let gap = if text.starts_with(['-', '*']) { "\n\n" } else { " " };
            *text = format!("**{}:**{gap}{text}", section.label);
        }
        column.extend(blocks);
    }
    column
}

impl Tutor {
    /// Returns the sections of the last page. The first is the result, and the last the sources.
    pub fn ending(&self, session: &Session) -> Vec<Section> {
        self.writer(session).ending()
    }

    /// Returns the name of the next lesson, if this exercise specifies one.
    pub fn next_lesson(&self) -> Option<&str> {
        match self.exercise.steps().last()? {
            ExerciseStep::End(end) => end.next.as_deref(),
            _ => None,
        }
    }
}

impl PageWriter<'_> {
    pub(super) fn ending(&mut self) -> Vec<Section> {
        let tutor = self.tutor;
        let mut sections = vec![self.result()];

        let missed = self.missed_questions();
        if !missed.is_empty() {
            sections.push(Section { label: "Missed", blocks: missed });
        }
        if tutor.exercise.exam
            && let Some(lessons) = lessons_to_revisit(tutor)
        {
            sections.push(Section::with_text("To revisit", lessons));
        }
        if let ExerciseStep::End(end) = tutor.current_step() {
            sections.extend(self.recap(end));
        }

        let sources = tutor.exercise.sources.iter().cloned().map(Block::Source).collect();
        sections.push(Section { label: "Sources", blocks: sources });
        sections
    }

    /// Lists the scored questions that the learner got wrong. An exam gives the feedback that it
    /// has withheld. Any other exercise only repeats the questions, and only if it is not passed.
    fn missed_questions(&mut self) -> Vec<Block> {
        let tutor = self.tutor;
        if let Some(feedback) = &tutor.withheld_feedback {
            let by_question = missed_steps(tutor).filter_map(|step| feedback.get(step.name()));
            return by_question.flatten().cloned().collect();
        }
        if tutor.passes() {
            return Vec::new();
        }
        let mut blocks = Vec::new();
        for question in missed_steps(tutor).filter_map(ExerciseStep::question) {
            let text = self.fill_placeholders(question.question, None);
            blocks.push(Block::Text(format!("✗ {text}")));
        }
        blocks
    }

    /// Returns the sections for the exercise's main point, its terms and a real outage that shows
    /// it.
    fn recap(&mut self, end: &End) -> Vec<Section> {
        let mut sections = Vec::new();
        if let Some(takeaway) = &end.takeaway {
            sections.push(Section::with_text("Remember", self.fill_placeholders(takeaway, None)));
        }
        let terms = end.terms.join(", ");
        if !terms.is_empty() {
            sections.push(Section::with_text("Terms", terms));
        }
        if let Some(incident) = end.incident.as_deref().and_then(incidents::find) {
            sections.push(Section::with_text("Real outage", incident.title.clone()));
        }
        sections
    }

    /// Says whether the learner passed, with the score and the skill that the exercise teaches.
    fn result(&mut self) -> Section {
        let tutor = self.tutor;
        let is_scored = tutor.score().asked > 0;
        let skill = match tutor.current_step() {
            ExerciseStep::End(end) => {
                // `can` is a phrase such as "say what a silent server may be doing".
                let can = end.can.trim_end_matches('.');
                if tutor.passes() {
                    format!("You can now {can}.")
                } else if tutor.was_only_task_shown() {
                    format!("Solve the task yourself, to show that you can {can}.")
                } else {
                    format!("The aim is to {can}.")
                }
            }
            // An exercise without an `End` step has only its goal to quote.
            _ if tutor.passes() => tutor.exercise.goal.clone(),
            _ => String::new(),
        };
        let label = match tutor.passes() {
            false => "Not passed",
            true if is_scored => "Passed",
            true => "Done",
        };
        let score = if is_scored { score_line(tutor) } else { String::new() };
        let text = format!("{score} {}", self.fill_placeholders(&skill, None));
        Section::with_text(label, text.trim().to_owned())
    }
}

/// Formats the score of the first answers, with the pass mark if it was missed: `1 of 3 correct at
/// the first try, 1 skipped. You need 2.`
fn score_line(tutor: &Tutor) -> String {
    let score = tutor.score();
    let skipped = tutor.scored_answers().filter(|(_, answer)| answer.choice.is_none()).count();
    let skipped = if skipped > 0 { format!(", {skipped} skipped") } else { String::new() };
    let has_unscored_answers = tutor.first_answers.len() > score.asked && !tutor.exercise.exam;
    let rule = if has_unscored_answers { " Predictions and trials are not scored." } else { "" };
    let Score { right, asked } = score;
    let needed = if right < score.needed() {
        format!(" You need {}.", score.needed())
    } else {
        String::new()
    };
    format!("{right} of {asked} correct at the first try{skipped}.{needed}{rule}")
}

/// Lists the exercises that the exam's wrongly answered questions are about.
fn lessons_to_revisit(tutor: &Tutor) -> Option<String> {
    let names = crate::lessons::in_course_order(
        missed_steps(tutor).filter_map(ExerciseStep::recommended_lesson),
    );
    let labels: Vec<String> = names.into_iter().map(crate::lessons::label).collect();
    (!labels.is_empty()).then(|| format!("{}.", labels.join("; ")))
}

/// Iterates over the scored steps whose first answer was wrong or skipped.
fn missed_steps(tutor: &Tutor) -> impl Iterator<Item = &ExerciseStep> {
    tutor.scored_answers().filter(|(_, answer)| !answer.right).map(|(step, _)| step)
}
