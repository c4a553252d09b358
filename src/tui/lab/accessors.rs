//! Plain names for those fields of `Lab` whose released names do not say what they hold.

use super::choose_overview::Viewpoint;
use super::comparison_run::ComparisonView;
use super::lesson_controller::LessonController;
use super::remedy_search::RemedySearch;
use super::status_line::StatusLine;
use super::{Lab, PlaybackBounds};
use crate::sim::Address;
use crate::tui::views::view_inputs::Selection;

impl Lab {
    /// Returns the task, exercise, review or exam that controls the run.
    pub(crate) fn exercise(&self) -> Option<&LessonController> {
        self.guide.as_deref()
    }

    pub(crate) fn exercise_mut(&mut self) -> Option<&mut LessonController> {
        self.guide.as_deref_mut()
    }

    pub(crate) const fn is_in_exercise(&self) -> bool {
        self.guide.is_some()
    }

    /// Returns the times between which a talk plays the run.
    pub(crate) const fn talk_bounds(&self) -> Option<PlaybackBounds> {
        self.cue
    }

    pub(crate) const fn is_in_talk(&self) -> bool {
        self.cue.is_some()
    }

    /// Returns the run that is shown beside this one.
    pub(crate) fn comparison(&self) -> Option<&ComparisonView> {
        self.other.as_deref()
    }

    pub(crate) const fn is_comparing(&self) -> bool {
        self.other.is_some()
    }

    pub(crate) const fn remedy_search(&self) -> Option<&RemedySearch> {
        self.helps.as_ref()
    }

    pub(crate) const fn remedy_search_mut(&mut self) -> Option<&mut RemedySearch> {
        self.helps.as_mut()
    }

    /// Returns the node or link that the user has selected.
    pub(crate) const fn selection(&self) -> Selection {
        self.aim
    }

    /// Returns the node that got the last fault which the user injected without a selection.
    pub(crate) const fn last_target(&self) -> Option<Address> {
        self.mark
    }

    /// Returns whose view of the system is shown in place of the true state.
    pub(crate) const fn viewpoint(&self) -> Option<Viewpoint> {
        self.watcher
    }

    pub(crate) const fn status_line(&self) -> &StatusLine {
        &self.news
    }

    /// Returns the changes that the scenario file suggests comparing.
    pub(crate) fn what_ifs(&self) -> &[String] {
        &self.asked
    }
}
