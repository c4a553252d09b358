//! The spaced-repetition schedule of answered questions.

use serde::{Deserialize, Serialize};

use super::attempts::is_step;
use super::{Answer, LessonProgress};

/// Maximum review interval, in days.
pub(crate) const INTERVAL_DAYS_MAX: u32 = 64;

/// The urgency of a question that was answered correctly and with confidence.
const MASTERED: u8 = 4;

/// The review schedule of a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Due {
    /// The due date, in days since the Unix epoch.
    pub(crate) day: u32,
    /// The current review interval: days from the last review to the due date.
    #[serde(rename = "gap")]
    pub(crate) interval_days: u32,
}

/// A question that is due for review.
pub(crate) struct DueQuestion<'a> {
    /// Name of the lesson step that asks the question.
    pub step: &'a str,
    /// The question's rank in the review. 0 is the most urgent.
    pub urgency: u8,
}

impl Due {
    /// Schedules the next review. A correct answer doubles the interval, and a wrong one resets it
    /// to one day.
    fn next(previous: Option<Due>, right: bool, today: u32) -> Due {
        let interval_days = match previous {
            Some(due) if right => due.interval_days.saturating_mul(2).clamp(1, INTERVAL_DAYS_MAX),
            _ => 1,
        };
        Due { day: today + interval_days, interval_days }
    }
}

impl LessonProgress {
    /// Records the result of reviewing a question and reschedules it.
    pub fn reviewed(&mut self, step: &str, right: bool, today: u32) {
        let next = Due::next(self.due.get(step).copied(), right, today);
        self.due.insert(step.to_owned(), next);
    }

    /// Lists the answered questions that are due for review.
    pub(crate) fn due_questions(&self, today: u32) -> impl Iterator<Item = DueQuestion<'_>> {
        self.answers
            .iter()
            .filter(move |(key, answer)| is_step(key) && self.is_due(key, answer, today))
            .map(|(step, answer)| DueQuestion { step, urgency: urgency(answer) })
    }

    fn is_due(&self, step: &str, answer: &Answer, today: u32) -> bool {
        match self.due.get(step) {
            Some(due) => due.day <= today,
            // A question that has never been reviewed is due at once, unless it was answered
            // correctly and with confidence.
            None => urgency(answer) < MASTERED,
        }
    }
}

/// Ranks an answer for review: confident mistakes first, then other mistakes, then lucky guesses.
const fn urgency(answer: &Answer) -> u8 {
    // Confidence is 1 for a guess, 2 for fairly sure and 3 for certain.
    match (answer.right, answer.confidence) {
        (false, Some(3..)) => 0,
        (false, Some(2)) => 1,
        (false, _) => 2,
        (true, Some(0 | 1)) => 3,
        (true, _) => MASTERED,
    }
}
