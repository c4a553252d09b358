//! The number of right answers that a lesson takes.

use super::CourseLesson;
use crate::lessons::tutor::Score;

/// Guessing must pass less often than this.
const GUESSING_MAX: f64 = 0.1;

impl CourseLesson {
    /// Returns two thirds of the questions, or more if guessing would reach that too often.
    pub fn pass_mark(&self) -> usize {
        // The chance of guessing at least as many answers as the index.
        let mut at_least = vec![1.0];
        for (_, beat) in self.beats().filter(|it| it.1.is_scored()) {
            let hit = 1.0 / beat.choices().len() as f64;
            at_least.push(0.0);
            for right in (1..at_least.len()).rev() {
                at_least[right] += hit * (at_least[right - 1] - at_least[right]);
            }
        }
        let asked = at_least.len() - 1;
        let least = Score { right: 0, asked }.needed();
        (least..asked).find(|it| at_least[*it] < GUESSING_MAX).unwrap_or(asked)
    }
}
