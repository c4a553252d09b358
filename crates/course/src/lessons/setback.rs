//! Finds out whether a resumed lesson is behind the point at which the learner left it, so that the
//! screen can say why.
//!
//! A `Tutor` plays exercises, and a `Player` the lessons of the course, one *beat* (page) at a
//! time. A `Player` saves answers, and resumes just after the last one. A learner who answered on
//! page 3 and left on page 6 is therefore set back to page 4, even if the lesson has not changed.

use super::course::format::ANSWER_PREFIX;
use super::course::player::Player;
use super::{LessonProgress, Tutor};

/// How far back a learner has to go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setback {
    /// The lesson starts again, because only answers are saved and there are none yet.
    NothingAnswered,
    /// The lesson continues just after the last answer, because later pages are not saved.
    LastAnswer,
    /// The lesson has changed, and starts again.
    Start,
    /// The lesson has changed, and goes on from an earlier step.
    EarlierStep,
}

impl Setback {
    /// Compares a tutor that has just resumed with the progress that it was given.
    pub fn of_tutor(tutor: &Tutor, saved: &LessonProgress) -> Option<Setback> {
        // The resume point lists the start of every step up to the one that the learner left.
        let left_at = saved.resume_point.as_ref()?.starts.len().saturating_sub(1);
        let resumed_at = tutor.step_index();
        (resumed_at < left_at).then(|| Setback::of_change(resumed_at))
    }

    /// Compares a player that has just resumed with its progress.
    pub fn of_player(player: &Player) -> Option<Setback> {
        if player.is_over {
            return None;
        }
        let saved = &player.progress;
        let played = beats_played(player);
        // `saved.lesson` is the hash that the lesson had when the progress was saved.
        if saved.lesson_hash != player.lesson.outline_hash() && is_from_other_revision(player) {
            return Some(Setback::of_change(played));
        }

        // `saved.reached` is the number of beats that the learner has ever got past.
        if saved.reached <= played {
            return None;
        }
        // Had the learner got past this question or task, its answer would have been saved.
        if player.is_open() {
            return None;
        }
        if played > 0 {
            return Some(Setback::LastAnswer);
        }
        // After a finished attempt, the lesson is meant to start again.
        let is_first_attempt = saved.finished == 0;
        is_first_attempt.then_some(Setback::NothingAnswered)
    }

    /// Returns the setback of a changed lesson that resumes after this many steps.
    const fn of_change(steps_played: usize) -> Setback {
        if steps_played == 0 { Setback::Start } else { Setback::EarlierStep }
    }
}

/// Returns the number of beats before the current one.
fn beats_played(player: &Player) -> usize {
    let beat_number = player.position().reached;
    beat_number - 1
}

/// Returns whether the current attempt was saved by another revision of the lesson.
fn is_from_other_revision(player: &Player) -> bool {
    let saved = &player.progress;
    let played = beats_played(player);
    // The key under which each beat's answer is saved. Only a *decision*, which is a question or a
    // task, has one.
    let beat_keys: Vec<Option<String>> =
        player.lesson.beats().map(|(_, beat)| beat.key()).collect();
    let answer_keys: Vec<String> =
        saved.current_answers().into_keys().filter(|key| key.starts_with(ANSWER_PREFIX)).collect();
    let next_decision = (played..beat_keys.len())
        .find(|index| beat_keys[*index].is_some())
        .unwrap_or(beat_keys.len());

    // An answer is stray if its question has been removed, or now follows a new one.
    let was_asked = |key: &String| beat_keys[..=played].iter().flatten().any(|asked| asked == key);
    let has_stray_answer = !answer_keys.iter().all(was_asked);
    // The first attempt had got past a decision that has no saved answer.
    let was_further = saved.finished == 0 && saved.reached > next_decision;
    // Only lessons of the earlier formats have a resume point.
    let was_older_format = saved.answers.keys().all(|key| !key.starts_with(ANSWER_PREFIX))
        && saved.resume_point.as_ref().is_some_and(|resume_point| resume_point.starts.len() > 1);
    // After a failed attempt, a player normally resumes at that attempt's end, where the learner
    // can retry. This player has begun a new attempt instead.
    let has_lost_retry = saved.finished > 0 && !saved.is_passed() && answer_keys.is_empty();
    has_stray_answer || was_further || was_older_format || has_lost_retry
}
