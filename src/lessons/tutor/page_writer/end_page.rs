//! The last page of a lesson: the score, what to revisit, and the terms that it taught.

use super::PageWriter;
use crate::lab::incidents;
use crate::lessons::format::{End, LessonStep};
use crate::lessons::page_content::Block;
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
        if tutor.score().asked > 0 {
            self.blocks.push(Block::Text(score_line(tutor)));
        }
        if let Some(feedback) = &tutor.withheld_feedback {
            let missed = tutor.checks().filter(|(_, answer)| !answer.right);
            let blocks = missed.filter_map(|(step, _)| feedback.get(step.name()));
            self.blocks.extend(blocks.flatten().cloned());
        }
        self.blocks
            .extend(lessons_to_revisit(tutor).filter(|_| tutor.lesson.exam).map(Block::Text));
        match tutor.current_step() {
            LessonStep::End(end) => self.summary(end),
            _ if tutor.passes() => self.paragraph(&tutor.lesson.goal),
            _ => {}
        }
        self.blocks.extend(tutor.lesson.sources.iter().cloned().map(Block::Source));
    }

    fn summary(&mut self, end: &End) {
        let can = end.can.trim_end_matches('.');
        self.paragraph(&if self.tutor.passes() {
            format!("**You can now** {can}.")
        } else if self.tutor.was_only_task_shown() {
            format!("**Not passed yet.** Solve the task yourself, to show that you can {can}.")
        } else {
            format!("**Not passed yet.** The aim is to {can}.")
        });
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

/// Formats the score of the first answers, with the pass mark.
fn score_line(tutor: &Tutor) -> String {
    if let [cases, questions] = tutor.halves()
        && cases.asked > 0
    {
        let [cases, questions] = [cases, questions]
            .map(|it| format!("{} of {} (pass mark {})", it.right, it.asked, it.needed()));
        return format!("**Score:** cases {cases}, decisions {questions}. Each half must pass.");
    }
    let score = tutor.score();
    let skipped = tutor.checks().filter(|(_, answer)| answer.choice.is_none()).count();
    let skipped = if skipped > 0 { format!(", {skipped} skipped") } else { String::new() };
    let has_others = tutor.first_answers.len() > score.asked && !tutor.lesson.exam;
    let rule = if has_others { " Predictions and trials are not scored." } else { "" };
    format!(
        "**Score:** {} of {} correct at the first try{skipped}. The pass mark is {}.{rule}",
        score.right,
        score.asked,
        score.needed()
    )
}

/// Lists the lessons that the exam's wrongly answered questions are about.
fn lessons_to_revisit(tutor: &Tutor) -> Option<String> {
    let missed = tutor.checks().filter(|(_, answer)| !answer.right);
    let mut lessons: Vec<(Option<usize>, &str)> = missed
        .filter_map(|(step, _)| step.recommended_lesson())
        .map(|name| (crate::lessons::LESSONS.iter().position(|(known, _)| *known == name), name))
        .collect();
    lessons.sort_unstable();
    lessons.dedup();
    let labels: Vec<String> = lessons.iter().map(|(_, name)| crate::lessons::label(name)).collect();
    (!labels.is_empty()).then(|| format!("**To revisit:** {}.", labels.join("; ")))
}
