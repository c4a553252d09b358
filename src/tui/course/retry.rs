//! Goes between the last page of a failed lesson and the questions of its retry.

use super::LessonScreen;
use crate::lessons::course::player::Player;
use crate::lessons::course::retry;

impl LessonScreen {
    /// Returns the lesson itself, also during its retry.
    pub(super) fn lesson(&self) -> &Player {
        self.failed.as_ref().unwrap_or(&self.player)
    }

    /// Asks another question. A user's own lesson has no others, and asks the missed ones.
    pub(super) fn begin_retry(&mut self) {
        match retry::next_question(&self.name, &self.player) {
            Some(question) => self.failed = Some(std::mem::replace(&mut self.player, question)),
            None => self.player.retry_missed(),
        }
        self.begin_motion(0);
    }

    /// Counts the answer that has just been given, if its question is one of a retry.
    pub(super) fn note_retry_answer(&mut self) {
        if let Some(lesson) = &mut self.failed {
            lesson.record_retry(self.player.passes());
        }
    }

    /// Returns to the last page.
    pub(super) fn leave_retry(&mut self) {
        if let Some(lesson) = self.failed.take() {
            self.player = lesson;
            self.begin_motion(0);
        }
    }

    pub(super) fn continue_retry(&mut self) {
        self.leave_retry();
        if self.player.streak() > 0 && !self.player.passes() {
            self.begin_retry();
        }
    }

    pub(super) fn restart(&mut self) {
        // Answers that the lesson has just shown must not earn the tick.
        if !self.player.passes() && retry::has_questions(&self.name) {
            self.player.rewind();
        } else {
            self.player.start_over();
        }
        self.begin_motion(0);
    }

    /// Returns the filled dots of the header, and the number of all. A retry counts right answers.
    pub(super) fn dots(&self) -> (usize, usize) {
        match &self.failed {
            Some(lesson) => (lesson.streak(), lesson.shortfall()),
            None => self.player.position(),
        }
    }
}
