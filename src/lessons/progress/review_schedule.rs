//! The spaced-repetition schedule of answered questions.

use serde::{Deserialize, Serialize};

use super::attempts::is_step;
use super::{Answer, LessonProgress};

/// Maximum review interval, in days.
pub(crate) const INTERVAL_DAYS_MAX: u32 = 64;

/// The review schedule of a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Due {
    /// The due date, in days since the Unix epoch.
    pub day: u32,
    /// The current review interval: days from the last review to the due date.
    pub gap: u32,
}

impl Due {
    /// Schedules the next review. A correct answer doubles the interval, and a wrong one resets it
    /// to one day.
    fn next(before: Option<Due>, right: bool, today: u32) -> Due {
        let gap = before.map_or(1, |due| due.gap.saturating_mul(2));
        let gap = if right { gap.clamp(1, INTERVAL_DAYS_MAX) } else { 1 };
        Due { day: today + gap, gap }
    }
}

impl LessonProgress {
    /// Records the result of reviewing a question and reschedules it.
    pub fn reviewed(&mut self, step: &str, right: bool, today: u32) {
        let next = Due::next(self.due.get(step).copied(), right, today);
        self.due.insert(step.to_owned(), next);
    }

    /// Lists the names of the questions that are due for review, each with its urgency (0 is the
    /// most urgent).
    pub(crate) fn due_questions(&self, today: u32) -> impl Iterator<Item = (u8, &str)> {
        let urgency = |answer: &Answer| match (answer.right, answer.confidence) {
            (false, Some(3..)) => 0,
            (false, Some(2)) => 1,
            (false, _) => 2,
            (true, Some(0 | 1)) => 3,
            (true, _) => 4,
        };
        let is_due = move |name: &str, answer: &Answer| match self.due.get(name) {
            Some(due) => due.day <= today,
            // A question that has never been reviewed is due at once, unless it was answered
            // correctly and with confidence.
            None => urgency(answer) < 4,
        };
        let answers =
            self.answers.iter().filter(move |(name, answer)| is_step(name) && is_due(name, answer));
        answers.map(move |(name, answer)| (urgency(answer), name.as_str()))
    }
}
