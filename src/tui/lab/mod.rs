//! The state of an open run: its session, the selection and the playback speed.
//!
//! `Lab` holds that state, and the submodules add its methods by feature. The application calls
//! `Lab::tick` to advance playback and background work, and `Lab::refresh` after each change. The
//! user commands that change the run are in `inject_heal_seek`.

mod analysis;
pub(crate) mod attempt;
mod attempt_page;
mod auto_speed;
pub mod build_control_hints;
mod changed_run;
pub(crate) mod choose_overview;
mod clock;
mod comparison;
pub(crate) mod comparison_menu;
mod comparison_result;
mod comparison_run;
mod course_task;
pub(crate) mod evidence;
pub mod exercise_controller;
pub(crate) mod explained;
mod fault_targeting;
mod follower;
mod from_slide;
mod headline;
mod hint;
mod incident_playback;
pub(crate) mod incident_player;
mod inject_heal_seek;
mod lab_experiments;
mod latent_fault;
pub(crate) mod lesson_ending;
mod manual;
mod narrator;
mod nudge;
mod panes;
pub(crate) mod playback_speed;
pub(crate) mod questions;
mod recap;
mod recap_title;
pub(crate) mod remedy_search;
pub(crate) mod repair;
mod run;
mod saved;
mod script_warning;
pub(crate) mod setting_form;
mod shot_planning;
mod status_line;
mod subject;
mod time_travel;
mod waiting;

use std::mem::discriminant;

use choose_overview::Viewpoint;
use comparison_run::ComparisonView;
use faultlab_analysis::causes::attribution::Attribution;
use faultlab_analysis::causes::{CauseAnalysis, Chain};
use faultlab_analysis::narration::subject::Subject;
use faultlab_lab::incidents::{self, Incident};
use faultlab_lab::{Kind, Milestone, Session};
use faultlab_protocols::oracles::Finding;
use faultlab_sim::{EventId, Instant};
use follower::Follower;
pub(crate) use inject_heal_seek::PlaybackBounds;
pub(super) use inject_heal_seek::new_branch_message;
pub(super) use lab_experiments::NO_TOUR;
pub(super) use manual::SelectedMessage;
use panes::Panes;
use remedy_search::RemedySearch;
pub use run::Run;
use saved::Saved;
use status_line::StatusLine;
use waiting::Wait;

use super::overview::Picture;
use super::overview::cluster::playback::Playback;
use super::views::view_inputs::Pane;
use crate::tui::lab::exercise_controller::ExerciseController;
use crate::tui::lab::explained::Explanations;
use crate::tui::lab::incident_player::{IncidentMode, IncidentPlayer};

/// An open run and its display state.
#[derive(Debug)]
pub struct Lab {
    pub run: Run,
    pub(crate) panes: Panes,
    saved: Saved,
    /// The run's display name.
    pub name: String,
    /// The diagram that the overview shows.
    pub(crate) picture: Picture,
    /// The explanations (causal chains from fault to failure) that the user has requested, newest
    /// first.
    pub explanations: Vec<Chain>,
    /// The reruns that mark the causes on the overview.
    pub(super) attribution: Attribution,
    /// The cause analysis in progress.
    pub analysis: Option<CauseAnalysis>,
    /// The search for a fix, which starts once the cause analysis has finished.
    pub(crate) remedy_search: Option<RemedySearch>,
    /// Whether the user's last action was to heal a fault. Repeating it at once heals all faults.
    pub(crate) healed_just_now: bool,
    /// The status line, which describes the latest significant event.
    pub status_line: StatusLine,
    /// The comparison run, if any: a copy of this run with one change, shown side by side.
    pub comparison: Option<Box<ComparisonView>>,
    /// What that comparison is about.
    compared: comparison::Compared,
    /// The run that this one is a changed copy of, if any.
    lineage: changed_run::Lineage,
    /// The node, client or monitor whose point of view is shown instead of the true state of the
    /// system, if any.
    pub(crate) viewpoint: Option<Viewpoint>,
    /// The changes that the scenario file suggests trying in a side-by-side comparison (its
    /// what-ifs).
    pub(crate) what_ifs: Vec<String>,
    /// The lesson that controls the run, if any.
    pub exercise: Option<Box<ExerciseController>>,
    /// The times between which a talk (a prepared presentation) plays this run, if one opened it.
    pub(crate) talk_bounds: Option<PlaybackBounds>,
    /// The state of the incident view, if the run models a real-world incident.
    pub(super) incident: IncidentMode,
    /// The first trace record that has not been written to the program's log yet.
    first_unlogged: EventId,
    /// The state of the explanation screen.
    pub(super) why: Explanations,
    pacing: Pacing,
    tour_progress: lab_experiments::TourProgress,
    trigger_search: latent_fault::TriggerSearch,
    pub(super) limits: RecordingLimits,
    pub(super) talk_runs: TalkRuns,
    pub(super) manual: manual::ManualState,
}

/// What automatic playback has shown, and plans to show.
#[derive(Debug, Default)]
struct Pacing {
    /// The simulated time of the user's latest injection.
    last_injection: Option<Instant>,
    wait: Wait,
    follower: Follower,
    narrator: narrator::Narrator,
    playback: Playback,
}

/// Limits on playback while it is recorded. A recording has no frame deadline to stop the work.
#[derive(Debug)]
pub(super) struct RecordingLimits {
    /// How many more events the reruns that mark the causes may simulate.
    pub attribution_events: u64,
    /// The time that playback does not pass.
    pub horizon: Option<Instant>,
    /// The time at which a recording ends.
    pub end: Option<Instant>,
}

impl RecordingLimits {
    /// Returns whether playback is being recorded up to a fixed end.
    const fn is_recording_with_end(&self) -> bool {
        self.end.is_some()
    }
}

/// The runs that a talk without slides shows beside this one.
#[derive(Debug, Default)]
pub(super) struct TalkRuns {
    pub main_label: String,
    pub others: Vec<(String, Session)>,
}

impl Lab {
    /// Opens a session and starts playback.
    pub fn new(session: Session, name: String) -> Lab {
        let mut lab = Lab {
            first_unlogged: session.next_record(),
            saved: Saved::up_to(&session),
            run: Run::new(session),
            name,
            panes: Panes::default(),
            picture: Picture::Cluster,
            why: Explanations::default(),
            pacing: Pacing::default(),
            tour_progress: lab_experiments::TourProgress::default(),
            trigger_search: latent_fault::TriggerSearch::default(),
            limits: RecordingLimits { attribution_events: u64::MAX, horizon: None, end: None },
            talk_runs: TalkRuns::default(),
            explanations: Vec::new(),
            attribution: Attribution::default(),
            analysis: None,
            remedy_search: None,
            healed_just_now: false,
            status_line: StatusLine::default(),
            comparison: None,
            compared: comparison::Compared::default(),
            lineage: changed_run::Lineage::default(),
            viewpoint: None,
            what_ifs: Vec::new(),
            exercise: None,
            talk_bounds: None,
            incident: IncidentMode::None,
            manual: manual::ManualState::default(),
        };
        if let Some(incident) = incidents::of(lab.run.session.scenario()) {
            lab.show_as_incident(incident);
        }
        lab.refresh();
        lab
    }

    /// Returns the simulation session, for reading only.
    pub const fn session(&self) -> &Session {
        &self.run.session
    }

    /// Simulates up to `until` without playing, as `Session::advance_to` does. Tests and
    /// screenshots use this to reach a moment.
    #[cfg(feature = "testing")]
    pub fn simulate_to(&mut self, until: Instant, steps_max: u64) -> bool {
        self.run.session.advance_to(until, steps_max)
    }

    /// Shows the run in the incident view, paused.
    pub(super) fn show_as_incident(&mut self, incident: &'static Incident) {
        // `Lab::new` has usually created the player already. Keep it, because creating one tries
        // out each of the incident's what-ifs.
        if self.incident.shown().is_some_and(|player| std::ptr::eq(player.incident, incident)) {
            return;
        }
        self.incident =
            IncidentMode::Shown(Box::new(IncidentPlayer::new(incident, &self.run.session)));
        // A speaker may first want to introduce the story.
        self.run.running = false;
    }

    /// Refreshes the cached data used for drawing. Call this after each change.
    pub fn refresh(&mut self) {
        self.run.refresh();

        self.check_narration();
        self.drop_outdated_shots();
        self.advance_talk_runs();
        if self.marks_causes() {
            self.attribution.follow(&self.run.assessment());
        } else {
            self.attribution = Attribution::default();
        }

        self.log_new_milestones();
        self.status_line = status_line::newest(self);
        if let Some(player) = self.incident.shown_mut() {
            player.sync(&self.run.session);
        }
        if let Some(exercise) = self.exercise.as_deref_mut() {
            exercise.refresh(&self.run.session);
        }
    }

    /// Brings the runs that a talk shows beside this one up to its clock, while the talk plays.
    fn advance_talk_runs(&mut self) {
        let is_talk_playing = self.talk_bounds.is_some_and(|bounds| bounds.until.is_some());
        if !is_talk_playing {
            return;
        }
        for (_, run) in &mut self.talk_runs.others {
            run.advance_to(self.run.session.clock().max(run.clock()), u64::MAX);
        }
    }

    /// Returns whether the overview should mark which faults are causes. Lessons and slides name
    /// the causes themselves, and an incident has a screen of its own.
    fn marks_causes(&self) -> bool {
        let is_taught = self.controlling_exercise().is_some() && self.attempt().is_none();
        let are_causes_named = self.is_in_talk() || is_taught;
        if are_causes_named || self.incident.shown().is_some() {
            return false;
        }
        !self.run.faults.is_empty()
    }

    pub(super) fn toggle_running(&mut self) {
        self.run.running.toggle();
        if self.run.running {
            self.run.event = None;
            self.panes.scroll = 0;
            if self.is_in_manual_mode() && self.is_quiet() {
                self.play_on();
            }
        }
    }

    /// Returns whether there is work to do without user input.
    pub(crate) fn is_busy(&self) -> bool {
        self.run.running
            || self.run.jump.is_some()
            || self.pacing.narrator.is_searching()
            || self.why.is_waiting
            || self.analysis.is_some()
            || self.attribution.is_busy()
            || self.is_searching_for_fix()
            || self.is_searching_for_trigger()
            || self.waits_for_other()
            || self.has_incident_work()
    }

    /// Returns whether the comparison run is still catching up.
    pub(crate) fn waits_for_other(&self) -> bool {
        self.comparison
            .as_deref()
            .is_some_and(|comparison| !comparison.has_caught_up_with(&self.run.session))
    }

    /// Advances playback and background work by `real_us` microseconds of wall-clock time. Work
    /// stops early when `out_of_time` returns `true`, so that the next frame is not late.
    pub(crate) fn tick(&mut self, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
        self.search_walkthrough(out_of_time);
        self.advance_analysis(out_of_time);
        self.play(real_us, out_of_time);
        self.look_ahead_to_goal(out_of_time);
        self.search_trigger();
        self.advance_attribution(out_of_time);
    }

    /// Returns whether the lesson has paused the run to wait for the learner.
    pub(crate) fn is_paused_by_exercise(&self) -> bool {
        self.exercise.as_deref().is_some_and(|exercise| !exercise.lets_time_run())
    }

    /// Returns whether the overview shows the sequence diagram.
    pub(crate) fn shows_sequence_diagram(&self) -> bool {
        !self.panes.are_shown && matches!(self.picture, Picture::SpaceTime(_))
    }

    /// Switches the overview to the diagram `picture`. If `picture` is already shown, switches back
    /// to the cluster diagram.
    pub(super) fn toggle_diagram(&mut self, picture: Picture) {
        let is_shown =
            !self.panes.are_shown && discriminant(&self.picture) == discriminant(&picture);
        self.picture = if is_shown { Picture::Cluster } else { picture };
        self.panes.are_shown = false;
        self.panes.focus = Pane::Grid;
    }

    /// Returns the error or failure that the `w` (why) key explains.
    ///
    /// Prefers the one raised at the selected trace record, then the one that the overview shows,
    /// then the latest failure, and then the last error.
    pub(crate) fn finding_in_question(&self) -> Option<Finding> {
        if let Some(selected) = self.run.selected_finding() {
            return Some(selected.clone());
        }
        let run = self.run.assessment();
        self.subject().question(&run).or_else(|| Subject::default().question(&run))
    }

    /// Writes the run's new milestones (elections, faults, errors and failures) to the program's
    /// log, with their virtual time.
    fn log_new_milestones(&mut self) {
        let newest_first = self.run.session.milestones().rev();
        let unlogged: Vec<&Milestone> = newest_first
            .take_while(|milestone| milestone.record >= self.first_unlogged)
            .filter(|milestone| milestone.kind() != Kind::Commit)
            .collect();
        for milestone in unlogged.into_iter().rev() {
            log::info!(target: "engine", "t={} {milestone}", milestone.at);
        }

        if let Some(newest) = self.run.session.milestones().next_back() {
            self.first_unlogged = self.first_unlogged.max(EventId(newest.record.0 + 1));
        }
    }

    /// Skips logging for all trace records so far, for example after switching branches.
    pub(super) fn mark_all_logged(&mut self) {
        self.first_unlogged = self.run.session.next_record();
    }

    pub(crate) const fn is_in_exercise(&self) -> bool {
        self.exercise.is_some()
    }

    pub(crate) const fn is_in_talk(&self) -> bool {
        self.talk_bounds.is_some()
    }

    pub(crate) const fn is_comparing(&self) -> bool {
        self.comparison.is_some()
    }

    /// Returns whether the user has asked why something happened, and the result is still cached.
    pub(crate) const fn has_explanations(&self) -> bool {
        !self.explanations.is_empty()
    }
}
