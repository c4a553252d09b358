//! Plain names for those released fields and methods of the lab whose own names say too little.

use super::choose_overview::Viewpoint;
use super::comparison_run::ComparisonView;
use super::lesson_controller::LessonController;
use super::remedy_search::RemedySearch;
use super::status_line::StatusLine;
use super::{Lab, PlaybackBounds};
use crate::lab::Session;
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

    pub(crate) const fn talk_bounds_mut(&mut self) -> Option<&mut PlaybackBounds> {
        self.cue.as_mut()
    }

    pub(crate) const fn set_talk_bounds(&mut self, bounds: Option<PlaybackBounds>) {
        self.cue = bounds;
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

    /// Returns the node that a fault would hit now.
    pub(crate) fn target_node(&self) -> Option<Address> {
        self.aimed()
    }

    /// Returns whether the detail panes are shown instead of the overview.
    pub(crate) const fn shows_detail_panes(&self) -> bool {
        self.details
    }

    pub(crate) fn shows_sequence_diagram(&self) -> bool {
        self.shows_rows()
    }

    /// Returns whether the user has asked why something happened, and the result is still cached.
    pub(crate) const fn has_explanations(&self) -> bool {
        !self.chains.is_empty()
    }

    /// Returns whether a cause analysis is running.
    pub(crate) const fn is_analysing(&self) -> bool {
        self.inquiry.is_some()
    }

    pub(crate) fn is_searching_for_fix(&self) -> bool {
        self.seeks_help()
    }

    pub(crate) fn is_paused_by_lesson(&self) -> bool {
        self.held_by_lesson()
    }
}

impl LessonController {
    /// Returns `false` once the learner has left the exercise to experiment freely.
    pub(crate) fn controls_run(&self) -> bool {
        self.leads()
    }

    pub(crate) fn lets_time_run(&self) -> bool {
        self.runs()
    }

    /// Says what the learner must do before continuing.
    pub(crate) fn pending_instruction(&self) -> &'static str {
        self.first()
    }

    pub(crate) fn awaits_answer(&self) -> bool {
        self.waits()
    }
}

impl ComparisonView {
    /// Returns whether this run has reached the simulated time of `main_run`.
    pub(crate) fn has_caught_up_with(&self, main_run: &Session) -> bool {
        self.is_there(main_run)
    }

    /// Returns whether the two runs have differed in any event so far.
    pub(crate) const fn has_diverged(&self) -> bool {
        self.twin.shared.parting.is_some()
    }
}
