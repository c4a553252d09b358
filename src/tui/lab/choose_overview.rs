//! Chooses what the overview shows: the run, or the point of view of one node, client or monitor.

use faultlab_lab::{Fault, FaultStatus, Session};
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, WorldSnapshot};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::drawing::with_run_view;
use super::{Lab, footer};
use crate::tui::overview::side_by_side::Lane;
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::{self, Controls, observer_view};
use crate::tui::screen::Context;
use crate::tui::views::view_inputs::{Hit, Pane, RunView};
use crate::tui::widgets::key_row::KeySpot;

/// The node, client or monitor whose point of view the screen shows. The screen then hides
/// everything that this observer cannot know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Viewpoint {
    /// Show the cluster as the selected node sees it, or as the leader does if none is selected.
    Node,
    /// Show the cluster as the scenario's first client sees it.
    Client,
    /// Show the cluster as the scenario's first health monitor sees it.
    Monitor,
}

impl Lab {
    /// Cycles through the points of view of a node, a client and a monitor, then returns to the
    /// true state of the system.
    pub(crate) fn cycle_viewpoint(&mut self) {
        self.viewpoint = match self.viewpoint {
            None => Some(Viewpoint::Node),
            Some(Viewpoint::Node) if self.run.snapshot.clients > 0 => Some(Viewpoint::Client),
            Some(Viewpoint::Node | Viewpoint::Client) if self.run.snapshot.monitors > 0 => {
                Some(Viewpoint::Monitor)
            }
            _ => None,
        };
        self.panes.are_shown = false;
    }

    /// Returns whether the view of service levels (success rate, latency and SLO) can be opened. It
    /// needs the plain overview of one run: no story, comparison, point of view or tutor.
    pub(crate) fn can_show_service_levels(&self) -> bool {
        !self.is_retold() && !self.is_comparing() && self.viewpoint.is_none() && !self.is_led()
    }

    /// Returns whether the cluster diagram of this run alone is shown, in its true state.
    pub(crate) fn shows_only_overview(&self) -> bool {
        let is_alone = !self.is_comparing() && self.viewpoint.is_none();
        is_alone && !self.panes.are_shown && self.picture == overview::Picture::Cluster
    }

    pub(crate) fn show_overview(&mut self) {
        self.comparison = None;
        self.viewpoint = None;
        self.picture = overview::Picture::Cluster;

        self.panes.are_shown = false;
        self.panes.is_zoomed = false;
        self.panes.is_inspecting = false;
        self.panes.focus = Pane::Grid;
        self.run.event = None;
    }

    /// Summarises the run as the overview shows it.
    pub(crate) fn summary<'a>(&'a self, run: &'a RunView<'a>) -> RunSummary<'a> {
        if !self.follows_topic() {
            let mut summary = RunSummary::read(run);
            summary.subject = self.subject_of(&summary.assessment, summary.topic);
            return summary;
        }

        let selected_event = if self.run.running { None } else { self.run.event };
        let focus = &self.pacing.follower.focus;
        let mut summary = RunSummary::focused(run, focus, selected_event, self.run.running);
        summary.narration = self.pacing.narrator.narration.as_ref();
        summary.pending_repair = self.pacing.narrator.pending_repair();
        summary.subject = self.subject_of(&summary.assessment, summary.topic);

        // Skipping to a task's result leaves no animation on the screen. If the last event shown
        // is about an update, the headline should still be about that update.
        if self.has_reached_goal()
            && let Some(last_step) = summary.subject.steps().last()
            && matches!(last_step.topic, Topic::Update { .. })
        {
            summary.show_without_shot(last_step.topic);
        }
        summary.cite(self.citations(&summary.subject, selected_event));
        summary
    }

    pub(super) fn with_summary<T>(&self, read: impl FnOnce(RunSummary<'_>) -> T) -> T {
        let session = &self.run.session;
        let active_findings = &session.active_findings();
        let run = RunView {
            session,
            snapshot: &self.run.snapshot,
            active_findings,
            faults: &self.run.faults,
            chains: &[],
        };
        read(self.summary(&run))
    }

    /// Summarises the run for drawing. Adds which faults are blamed, and the playback history that
    /// decides how long a message stays on the screen.
    pub(crate) fn playing_summary<'a>(&'a self, run: &'a RunView<'a>) -> RunSummary<'a> {
        let mut summary = self.summary(run).with_blames(self.blames());
        summary.playback = Some(&self.pacing.playback);
        summary
    }

    /// Returns the node, client or monitor whose point of view is shown.
    pub(crate) fn current_observer(&self) -> Option<Address> {
        Some(match self.viewpoint? {
            Viewpoint::Node => self.target_node().unwrap_or(Address::Node(1)),
            Viewpoint::Client => Address::Client(1),
            Viewpoint::Monitor => Address::Monitor(1),
        })
    }
}

/// The data needed to draw a run that is shown side by side with the main run.
pub(crate) struct RunSnapshot<'a> {
    name: &'a str,
    session: &'a Session,
    snapshot: WorldSnapshot,
    faults: Vec<(Fault, FaultStatus)>,
    active_findings: Vec<&'a Finding>,
}

impl<'a> RunSnapshot<'a> {
    pub(crate) fn new(name: &'a str, session: &'a Session) -> RunSnapshot<'a> {
        RunSnapshot {
            name,
            session,
            snapshot: session.snapshot(),
            faults: session.faults(),
            active_findings: session.active_findings(),
        }
    }

    pub(crate) fn lane(&self) -> Lane<'_> {
        let RunSnapshot { name, session, snapshot, faults, active_findings } = self;
        Lane { name, view: RunView { session, snapshot, active_findings, faults, chains: &[] } }
    }
}

/// Draws the overview of the run alone, or one node's point of view. Returns the keys that can be
/// clicked.
pub(crate) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Vec<KeySpot> {
    with_run_view(context, lab, |run, options| {
        if let Some(observer) = lab.current_observer() {
            observer_view::whole(run, observer, options, controls, area, buf, hits);
            return controls.buttons(options.theme, area);
        }
        let summary = summary_with_hints(context, lab, &run);
        overview::draw_summary(&summary, options, controls, area, buf, hits)
    })
}

/// Summarises the run, with what the footer needs to suggest the user's next step.
fn summary_with_hints<'a>(
    context: &Context<'_>,
    lab: &'a Lab,
    run: &'a RunView<'a>,
) -> RunSummary<'a> {
    let mut summary = lab.playing_summary(run);
    summary.tour_step =
        footer::step_of_other_screen(context).or_else(|| lab.hint_step(&summary.assessment));
    summary.gray_target = Some(lab.gray_target());
    summary.tried_classes = &lab.tour_progress.classes_before_restart;
    summary.selected_faults = lab.selected_faults();
    summary
}
