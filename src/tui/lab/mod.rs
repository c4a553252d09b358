//! The lab: the screen on which the user injects faults into a run, and watches what they do.
//!
//! `Lab` holds the `Run` and how it is shown, and the submodules add its methods by feature.
//! `screen` implements `Screen`, and `drawing` draws it. Call `Lab::refresh` after each change.
//!
//! `comparison`, `manual`, `explanation` and `dialogs` are the screens that belong to a lab. An
//! incident, a talk and an exercise lie over one too, but it knows only their `guidance`.

mod arrow_keys;
mod auto_speed;
pub mod build_control_hints;
pub(crate) mod buttons;
mod changed_run;
pub(crate) mod choose_overview;
pub(crate) mod clock;
pub mod comparison;
pub mod dialogs;
pub(crate) mod drawing;
pub mod explanation;
mod fault_targeting;
mod follower;
pub(crate) mod footer;
pub mod guidance;
mod headline;
mod hint;
pub(crate) mod homework;
pub(crate) mod inject_heal_seek;
mod lab_experiments;
mod latent_fault;
pub(crate) mod manual;
pub(crate) mod mouse;
mod narrator;
mod open;
mod panes;
pub(crate) mod playback_speed;
mod run;
mod saved;
pub(crate) mod screen;
mod shot_planning;
mod status_line;
mod subject;
mod time_travel;
mod waiting;

use std::mem::discriminant;

use choose_overview::Viewpoint;
use comparison::ComparisonView;
use explanation::causes::Causes;
use faultlab_analysis::causes::attribution::Attribution;
use faultlab_analysis::narration::subject::Subject;
use faultlab_lab::{Kind, Milestone, Scenario, Session};
use faultlab_protocols::oracles::Finding;
use faultlab_sim::{EventId, Instant};
use follower::Follower;
use guidance::{Control, Guidance, NoGuide};
pub(super) use inject_heal_seek::new_branch_message;
pub(super) use lab_experiments::NO_TOUR;
use panes::Panes;
pub use run::Run;
use saved::Saved;
use status_line::StatusLine;
use waiting::Wait;

use super::overview::Picture;
use super::overview::cluster::playback::Playback;
use super::views::view_inputs::Pane;

/// Number of steps that the reruns which mark the causes simulate between checks of the frame
/// deadline. They share a frame with playback.
const ATTRIBUTION_SLICE: u64 = 64;

/// An open run, and how the lab shows it.
#[derive(Debug)]
pub struct Lab {
    pub run: Run,
    /// The run's display name.
    pub name: String,
    /// What the screens over the lab leave to it.
    pub(crate) guidance: Guidance,
    saved: Saved,
    /// The scenario for a restart, if this is a changed copy of another run. The run's own has the
    /// user's earlier commands scheduled in it.
    restart_scenario: Option<Box<Scenario>>,
    /// The changes that the scenario file suggests for a comparison.
    pub(crate) what_ifs: Vec<String>,

    /// The diagram that the overview shows.
    pub(crate) picture: Picture,
    /// The node, client or monitor whose point of view is shown instead of the true state of the
    /// system, if any.
    pub(crate) viewpoint: Option<Viewpoint>,
    pub(crate) panes: Panes,
    pub(crate) manual: manual::ManualState,
    /// A copy of this run with one change, which gets the same commands and keeps the same time.
    pub comparison: Option<Box<ComparisonView>>,

    /// One sentence about the latest significant event.
    pub status_line: StatusLine,
    /// The explanations that the user has asked for, and the fix.
    pub causes: Causes,
    /// The reruns that mark the causes on the overview.
    pub(super) attribution: Attribution,
    trigger_search: latent_fault::TriggerSearch,
    tour_progress: lab_experiments::TourProgress,

    pacing: Pacing,
    pub(super) limits: RecordingLimits,
    /// Whether the user's last action was to heal a fault. Repeating it at once heals all faults.
    pub(crate) healed_just_now: bool,
    /// The first trace record that has not been written to the program's log yet.
    first_unlogged: EventId,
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

impl Lab {
    /// Opens a session and starts playback.
    pub fn new(session: Session, name: String) -> Lab {
        let mut lab = Lab {
            first_unlogged: session.next_record(),
            saved: Saved::up_to(&session),
            run: Run::new(session),
            name,
            guidance: Guidance::default(),
            restart_scenario: None,
            what_ifs: Vec::new(),
            picture: Picture::Cluster,
            viewpoint: None,
            panes: Panes::default(),
            manual: manual::ManualState::default(),
            comparison: None,
            status_line: StatusLine::default(),
            causes: Causes::default(),
            attribution: Attribution::default(),
            trigger_search: latent_fault::TriggerSearch::default(),
            tour_progress: lab_experiments::TourProgress::default(),
            pacing: Pacing::default(),
            limits: RecordingLimits { attribution_events: u64::MAX, horizon: None, end: None },
            healed_just_now: false,
        };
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

    /// Derives again what is shown of the run. Call this after each change.
    pub fn refresh(&mut self) {
        self.run.refresh();
        self.causes.forget_if_outlived(&self.run);

        self.check_narration();
        self.drop_outdated_shots();
        if self.marks_causes() {
            self.attribution.follow(&self.run.assessment());
        } else {
            self.attribution = Attribution::default();
        }

        self.log_new_milestones();
        self.status_line = status_line::newest(self);
    }

    /// Returns whether the overview should mark which faults are causes. A screen that leads
    /// through the run names the causes itself.
    fn marks_causes(&self) -> bool {
        let are_causes_named =
            matches!(self.guidance.control, Control::Excerpt(_) | Control::Steps);
        !are_causes_named && !self.is_retold() && !self.run.faults.is_empty()
    }

    pub(crate) fn toggle_running(&mut self) {
        self.run.running.toggle();
        if self.run.running {
            self.run.event = None;
            self.panes.scroll = 0;
            if self.is_in_manual_mode() && self.is_quiet() {
                self.play_on();
            }
        }
    }

    /// Returns whether there is work to do while the clock is paused.
    fn has_work(&self) -> bool {
        self.run.jump.is_some()
            || self.pacing.narrator.is_searching()
            || self.causes.analysis.is_some()
            || self.attribution.is_busy()
            || self.is_searching_for_trigger()
            || self.waits_for_other()
    }

    /// Returns whether the comparison run is still catching up.
    pub(crate) fn waits_for_other(&self) -> bool {
        self.comparison
            .as_deref()
            .is_some_and(|comparison| !comparison.has_caught_up_with(&self.run.session))
    }

    /// Advances playback and background work by `real_us` microseconds of wall-clock time. Work
    /// stops early when `out_of_time` returns `true`, so that the next frame is not late.
    pub(crate) fn pass_time(&mut self, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
        // A tutor has played this tick already, through its own `Guide`.
        if !self.is_tutored() {
            self.play(&mut NoGuide, real_us, out_of_time);
        }
        self.search_trigger();
        self.advance_attribution(out_of_time);
    }

    /// Works on the reruns that mark the causes.
    fn advance_attribution(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        // One slice is done even in a full frame, or playback at full speed would starve the
        // reruns.
        while self.attribution.is_busy() && self.limits.attribution_events >= ATTRIBUTION_SLICE {
            self.limits.attribution_events -= ATTRIBUTION_SLICE;
            self.attribution.work(&self.run.session, ATTRIBUTION_SLICE);
            if out_of_time() {
                break;
            }
        }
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

    pub(crate) const fn is_comparing(&self) -> bool {
        self.comparison.is_some()
    }

    /// Returns whether the user has asked why something happened, and the result is still cached.
    pub(crate) const fn has_explanations(&self) -> bool {
        !self.causes.chains.is_empty()
    }
}
