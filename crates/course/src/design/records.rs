//! The learner's best cost for each brief, which is one design challenge.
//!
//! Each passing cost is saved as an answer of a lesson named [`PROGRESS_NAME`], with the key
//! `BRIEF/COST`. Progress files merge answers by key, so concurrent instances lose none.

use super::Brief;
use crate::lessons::LessonProgress;
use crate::lessons::progress::Answer;

pub const PROGRESS_NAME: &str = "design";

/// Returns the progress to save for a design that passed.
pub fn passed(brief: &Brief, cost: u32) -> LessonProgress {
    let key = format!("{}/{cost}", brief.name);
    let answer = Answer { right: true, ..Answer::default() };
    LessonProgress { answers: [(key, answer)].into(), ..LessonProgress::default() }
}

/// Returns the lowest cost at which the learner has passed a brief, if they have.
pub fn best_cost(progress: &LessonProgress, brief: &Brief) -> Option<u32> {
    progress
        .answers
        .keys()
        .filter_map(|key| key.split_once('/'))
        .filter(|(name, _)| *name == brief.name)
        .filter_map(|(_, cost)| cost.parse().ok())
        .min()
}
