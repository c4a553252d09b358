//! Finds out whether a resumed lesson is behind the point at which the learner left it.

use super::course::format::ANSWER_PREFIX;
use super::course::player::Player;
use super::{LessonProgress, Tutor};

/// How far back a learner has to go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Setback {
    /// The lesson starts again, because only answers are saved and there are none yet.
    NothingAnswered,
    /// For the same reason, it goes on just after the last answer.
    LastAnswer,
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
        if player.is_over {
            return None;
        }
        if saved.lesson != player.lesson.outline_hash() && has_changed(player) {
            return Some(Setback::of_change(played));
        }
        match played {
            // Nobody gets past a decision without a saved answer.
            _ if player.is_open() || saved.reached <= played => None,
            0 => (saved.finished == 0).then_some(Setback::NothingAnswered),
            _ => Some(Setback::LastAnswer),
        }
    }

    const fn of_change(steps_played: usize) -> Setback {
        if steps_played == 0 { Setback::Start } else { Setback::EarlierStep }
    }
}

/// Returns whether the current attempt was saved by another revision of the lesson.
fn has_changed(player: &Player) -> bool {
    let (saved, played) = (&player.progress, player.position().0 - 1);
    let keys: Vec<Option<String>> = player.lesson.beats().map(|it| it.1.key()).collect();
    let answers = saved.current_answers().into_keys();
    let answered: Vec<_> = answers.filter(|it| it.starts_with(ANSWER_PREFIX)).map(Some).collect();
    let next_decision = (played..keys.len()).find(|it| keys[*it].is_some()).unwrap_or(keys.len());

    // Its question has been removed, or now follows a new one.
    let has_stray_answer = answered.iter().any(|it| !keys[..=played].contains(it));
    let was_further = saved.finished == 0 && saved.reached > next_decision;
    // Only lessons of the earlier formats have a resume point.
    let was_older_format = saved.answers.keys().all(|it| !it.starts_with(ANSWER_PREFIX))
        && saved.place.as_ref().is_some_and(|it| it.starts.len() > 1);
    let has_lost_retry = saved.finished > 0 && !saved.is_passed() && answered.is_empty();
    has_stray_answer || was_further || was_older_format || has_lost_retry
}
