//! Switches between the last page of a failed lesson and the questions of its *retry*.
//!
//! A learner who misses the pass mark by some number of answers (the *shortfall*) passes the retry
//! with that many right answers in a row (the *streak*). Each question is a lesson of one page.
//! While it is shown, it takes the place of `player`, and the real lesson waits in `failed_lesson`.

use faultlab_course::lessons::course::player::{Player, StepCount};
use faultlab_course::lessons::course::retry;

use super::LessonScreen;

impl LessonScreen {
    pub(super) const fn is_in_retry(&self) -> bool {
        self.failed_lesson.is_some()
    }

    /// Returns the lesson itself, also during its retry.
    pub(super) fn lesson(&self) -> &Player {
        self.failed_lesson.as_ref().unwrap_or(&self.player)
    }

    /// Asks a new question. A lesson that a user wrote has no spare questions, so it repeats those
    /// that the learner missed.
    pub(super) fn begin_retry(&mut self) {
        match retry::next_question(&self.name, &self.player) {
            Some(question) => {
                self.failed_lesson = Some(std::mem::replace(&mut self.player, question));
            }
            None => self.player.retry_missed(),
        }
        self.start_animation(0);
    }

    /// Counts the answer that has just been given, if its question is one of a retry.
    pub(super) fn note_retry_answer(&mut self) {
        if let Some(lesson) = &mut self.failed_lesson {
            // The question is a lesson of its own, which passes if the answer is right.
            lesson.record_retry(self.player.passes());
        }
    }

    /// Returns to the last page.
    pub(super) fn leave_retry(&mut self) {
        if let Some(lesson) = self.failed_lesson.take() {
            self.player = lesson;
            self.start_animation(0);
        }
    }

    /// Asks the next question after a right answer. After a wrong answer, or once the lesson is
    /// passed, returns to the last page.
    pub(super) fn continue_retry(&mut self) {
        self.leave_retry();
        if self.player.streak() > 0 && !self.player.passes() {
            self.begin_retry();
        }
    }

    /// Goes back to the lesson's first page.
    pub(super) fn restart(&mut self) {
        // The lesson has shown its answers, so repeating them must not earn a pass. If a retry is
        // available, keep the failed score (`rewind`) rather than begin a new attempt.
        if !self.player.passes() && retry::has_questions(&self.name) {
            self.player.rewind();
        } else {
            self.player.start_over();
        }
        self.start_animation(0);
    }

    /// Returns how many of the header's progress dots are filled, and their total. They count
    /// pages, or right answers during a retry.
    pub(super) fn progress_dots(&self) -> StepCount {
        match &self.failed_lesson {
            Some(lesson) => StepCount { reached: lesson.streak(), total: lesson.shortfall() },
            None => self.player.position(),
        }
    }
}
