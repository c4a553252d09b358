//! Decides when the *headline* may change. It is the status above the cluster, such as NO LEADER,
//! with up to two sentences that explain it.
//!
//! The run can change faster than anyone can read, so a headline stays for a minimum of real time.

use super::Lab;
use super::follower::READING_US;
use crate::tui::overview::focus::Progress;
use crate::tui::overview::headline::Headline;

/// The real microseconds that the user gets to read the status alone.
const STATUS_US: u64 = 600_000;

impl Lab {
    /// Adds a tick to the headline's time on the screen, and updates it if it has been read.
    pub(super) fn advance_headline(&mut self, real_us: u64) {
        self.pacing.follower.headline_us += real_us;
        if self.may_replace_headline() {
            self.update_headline();
        }
    }

    /// Returns whether the headline has no sentence, or has been on the screen for long enough.
    fn may_replace_headline(&self) -> bool {
        let follower = &self.pacing.follower;
        let Some(Headline { explanation: [first_sentence, _], .. }) = &follower.focus.headline
        else {
            return true;
        };
        if first_sentence.is_empty() {
            return true;
        }
        match self.pacing.narrator.progress() {
            // The narrator is about to show the first event after a fault. That event would replace
            // a new headline before it could be read.
            Some(Progress::StepsShown(0)) if !self.run.speed.is_fixed() => false,
            // The narrator is showing events, and gives their sentences time to be read itself.
            Some(Progress::StepsShown(1..)) => follower.headline_us >= STATUS_US,
            _ => follower.headline_us >= READING_US && !self.is_result_near(),
        }
    }

    /// Returns whether the animation on the screen will show its result before a new headline could
    /// be read. That headline would then be out of date beside the result.
    fn is_result_near(&self) -> bool {
        let focus = &self.pacing.follower.focus;
        let Some(shot) = &focus.shot else { return false };
        if shot.reports.is_empty() || focus.is_fast_forwarding {
            return false;
        }
        let now = self.run.snapshot.now;
        now < shot.ends && shot.timing.advance(now, READING_US) >= shot.ends
    }

    fn update_headline(&mut self) {
        let (headline, finding) =
            self.with_summary(|summary| (Headline::read(&summary), summary.subject.finding));
        let follower = &mut self.pacing.follower;
        follower.focus.headline_finding = finding;
        if follower.focus.headline.as_ref() != Some(&headline) {
            follower.focus.headline = Some(headline);
            follower.headline_us = 0;
        }
    }
}
