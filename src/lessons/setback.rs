//! Finds out whether a resumed lesson is behind the point at which the learner left it.

use super::story::format::ANSWER_PREFIX;
use super::story::player::Player;
use super::{LessonProgress, Tutor};

/// How far back a learner has to go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Setback {
    /// The lesson starts again, because only answers are saved and there are none yet.
    NothingAnswered,
    /// The lesson has changed, and starts again.
    Start,
    /// The lesson has changed, and goes on from an earlier step.
    EarlierStep,
}

impl Setback {
    /// Compares a tutor that has just resumed with the progress that it was given.
    pub fn of_tutor(tutor: &Tutor, saved: &LessonProgress) -> Option<Setback> {
        let left_at = saved.place.as_ref()?.starts.len().saturating_sub(1);
        (tutor.step_index() < left_at).then(|| Setback::of_change(tutor.step_index()))
    }

    /// Compares a player that has just resumed with its progress.
    pub fn of_player(player: &Player) -> Option<Setback> {
        let (saved, played) = (&player.progress, player.position().0 - 1);
        let is_beat = |key: &String| key.starts_with(ANSWER_PREFIX);
        let answers = saved.current_answers();
        if answers.keys().any(is_beat) {
            // A lesson resumes at its first open question, which may be a new one.
            let mut later = player.story.beats().skip(played + 1).filter_map(|(_, it)| it.key());
            let is_behind = played == 0 || later.any(|key| answers.contains_key(&key));
            return is_behind.then(|| Setback::of_change(played));
        }
        if saved.answers.keys().any(is_beat) {
            return None; // A new attempt.
        }
        // Only lessons of the earlier formats have a resume point.
        match &saved.place {
            Some(place) => (place.starts.len() > 1).then_some(Setback::Start),
            None => (saved.finished == 0 && saved.reached > 0).then_some(Setback::NothingAnswered),
        }
    }

    const fn of_change(steps_played: usize) -> Setback {
        if steps_played == 0 { Setback::Start } else { Setback::EarlierStep }
    }
}
