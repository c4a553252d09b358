//! Plain names for those fields of `State` whose released names do not say what they hold.

use super::state::{OpenScreen, Overlay, State};
use crate::tui::home::user_lessons::UserLesson;
use crate::tui::talk::presenter::Presenter;

impl State {
    pub(crate) const fn overlay(&self) -> Option<&Overlay> {
        self.over.as_ref()
    }

    pub(crate) const fn overlay_mut(&mut self) -> Option<&mut Overlay> {
        self.over.as_mut()
    }

    pub(crate) const fn has_overlay(&self) -> bool {
        self.over.is_some()
    }

    /// Opens an overlay in place of the current one.
    pub(crate) fn set_overlay(&mut self, overlay: Overlay) {
        self.over = Some(overlay);
    }

    /// Removes the current overlay. Unlike `close_overlay`, this does not reopen the one beneath.
    pub(crate) fn clear_overlay(&mut self) {
        self.over = None;
    }

    /// Returns the presenter of the open talk.
    pub(crate) fn presenter(&self) -> Option<&Presenter> {
        self.show.as_deref()
    }

    pub(crate) fn presenter_mut(&mut self) -> Option<&mut Presenter> {
        self.show.as_deref_mut()
    }

    /// Closes the open talk, and returns its presenter.
    pub(crate) const fn take_presenter(&mut self) -> Option<Box<Presenter>> {
        self.show.take()
    }

    pub(crate) const fn is_presenting(&self) -> bool {
        self.show.is_some()
    }

    pub(crate) fn user_lessons(&self) -> &[UserLesson] {
        &self.own
    }

    /// Returns whether the open run is on the screen, and not hidden behind the home screen.
    pub(crate) fn is_in_lab(&self) -> bool {
        self.place == OpenScreen::Lab
    }

    /// Quits without asking for confirmation.
    pub(super) const fn quit_at_once(&mut self) {
        self.quit = true;
        self.at_once = true;
    }
}
