//! The number of right answers that a learner needs to pass a lesson.

use super::Lesson;
use crate::lessons::tutor::Score;

/// Guessing must pass less often than this.
const GUESSING_MAX: f64 = 0.1;

impl Lesson {
    /// Returns two thirds of the questions, or more if guessing would reach that too often.
    pub fn pass_mark(&self) -> usize {
        let chances = self.guessing_chances();
        let asked = chances.len() - 1;
        let two_thirds = Score { right: 0, asked }.needed();
        (two_thirds..asked).find(|&mark| chances[mark] < GUESSING_MAX).unwrap_or(asked)
    }

    /// Returns, at index `k`, the chance of getting at least `k` answers right by guessing. For two
    /// questions with two options each, that is `[1.0, 0.75, 0.25]`.
    fn guessing_chances(&self) -> Vec<f64> {
        let mut at_least = vec![1.0];
        for beat in self.scored_beats() {
            let hit_chance = 1.0 / beat.choices().len() as f64;
            at_least.push(0.0);
            // With one more question, a learner also reaches `right` by being exactly one short and
            // then guessing it. Go downwards, so that each step reads the chances from before this
            // question.
            for right in (1..at_least.len()).rev() {
                let one_short = at_least[right - 1] - at_least[right];
                at_least[right] += hit_chance * one_short;
            }
        }
        at_least
    }
}
