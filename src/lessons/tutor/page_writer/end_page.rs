//! The last page of a lesson: the score, what to revisit, and the terms that it taught.

use super::PageWriter;
use crate::incidents;
use crate::lab::Session;
use crate::lessons::format::LessonStep;
use crate::lessons::page_content::Block;
use crate::lessons::tutor::{Score, Tutor};

/// A part of the last page.
#[derive(Clone, Debug)]
pub(crate) struct Section {
    pub label: &'static str,
    pub blocks: Vec<Block>,
}

impl Section {
    pub fn of(label: &'static str, text: String) -> Section {
        Section { label, blocks: vec![Block::Text(text)] }
    }
}

/// Returns the sections as one column of text, with each label before its first paragraph.
pub(crate) fn blocks(sections: &[Section]) -> Vec<Block> {
    let labelled = |Section { label, blocks }: &Section| {
        let mut blocks = blocks.clone();
        if let Some(Block::Text(text)) = blocks.first_mut() {
            let gap = if text.starts_with(['-', '*']) { "\n\n" } else { " " };
            *text = format!("**{label}:**{gap}{text}");
        }
        blocks
    };
    sections.iter().flat_map(labelled).collect()
}

impl Tutor {
    /// Returns the sections of the last page. The first is the result, and the last the sources.
    pub(crate) fn ending(&self, session: &Session) -> Vec<Section> {
        self.writer(session).ending()
    }

    /// Returns the name of the next lesson, if this lesson specifies one.
    pub fn next_lesson(&self) -> Option<&str> {
        match self.lesson.beats.last()? {
            LessonStep::End(end) => end.next.as_deref(),
            _ => None,
        }
    }
}

impl PageWriter<'_> {
    pub(super) fn ending(&mut self) -> Vec<Section> {
        let tutor = self.tutor;
        let mut sections = vec![self.result()];
        let missed = || tutor.checks().filter(|(_, answer)| !answer.right);
        let blocks = if let Some(feedback) = &tutor.withheld_feedback {
            missed().filter_map(|(step, _)| feedback.get(step.name())).flatten().cloned().collect()
        } else {
            let asked = missed().filter(|_| !tutor.passes()).filter_map(|(step, _)| step.asked());
            let text = |line| Block::Text(format!("✗ {}", self.fill_placeholders(line, None)));
            asked.map(|it| it.question).map(text).collect()
        };
        sections.push(Section { label: "Missed", blocks });
        let revisit = lessons_to_revisit(tutor).filter(|_| tutor.lesson.exam);
        sections.extend(revisit.map(|it| Section::of("To revisit", it)));
        if let LessonStep::End(end) = tutor.current_step() {
            let takeaway = end.takeaway.as_ref().map(|it| self.fill_placeholders(it, None));
            sections.extend(takeaway.map(|it| Section::of("Remember", it)));
            let terms = Some(end.terms.join(", ")).filter(|it| !it.is_empty());
            sections.extend(terms.map(|it| Section::of("Terms", it)));
            let incident = end.incident.as_deref().and_then(incidents::find);
            sections.extend(incident.map(|it| Section::of("Real outage", it.title.clone())));
        }
        sections.retain(|it| !it.blocks.is_empty());
        let blocks = tutor.lesson.sources.iter().cloned().map(Block::Source).collect();
        sections.push(Section { label: "Sources", blocks });
        sections
    }

    /// Says whether the learner passed, with the score and the skill that the lesson teaches.
    fn result(&mut self) -> Section {
        let (tutor, is_scored) = (self.tutor, self.tutor.score().asked > 0);
        let skill = match tutor.current_step() {
            LessonStep::End(end) => {
                let can = end.can.trim_end_matches('.');
                if tutor.passes() {
                    format!("You can now {can}.")
                } else if tutor.was_only_task_shown() {
                    format!("Solve the task yourself, to show that you can {can}.")
                } else {
                    format!("The aim is to {can}.")
                }
            }
            _ if tutor.passes() => tutor.lesson.goal.clone(),
            _ => String::new(),
        };
        let label = match tutor.passes() {
            false => "Not passed",
            true if is_scored => "Passed",
            true => "Done",
        };
        let score = if is_scored { score_line(tutor) } else { String::new() };
        let text = format!("{score} {}", self.fill_placeholders(&skill, None));
        Section::of(label, text.trim().to_owned())
    }
}

/// Formats the score of the first answers, with the pass mark.
fn score_line(tutor: &Tutor) -> String {
    let score = tutor.score();
    let skipped = tutor.checks().filter(|(_, answer)| answer.choice.is_none()).count();
    let skipped = if skipped > 0 { format!(", {skipped} skipped") } else { String::new() };
    let has_others = tutor.first_answers.len() > score.asked && !tutor.lesson.exam;
    let rule = if has_others { " Predictions and trials are not scored." } else { "" };
    let Score { right, asked } = score;
    let needed = if right < score.needed() {
        format!(" You need {}.", score.needed())
    } else {
        String::new()
    };
    format!("{right} of {asked} correct at the first try{skipped}.{needed}{rule}")
}

/// Lists the lessons that the exam's wrongly answered questions are about.
fn lessons_to_revisit(tutor: &Tutor) -> Option<String> {
    let missed = tutor.checks().filter(|(_, answer)| !answer.right);
    let names =
        crate::lessons::in_course_order(missed.filter_map(|(step, _)| step.recommended_lesson()));
    let labels: Vec<String> = names.into_iter().map(crate::lessons::label).collect();
    (!labels.is_empty()).then(|| format!("{}.", labels.join("; ")))
}
