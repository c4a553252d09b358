//! Chooses what the overview shows: the run alone, a side-by-side comparison, the runs of a lesson,
//! or the point of view of one node, client or monitor.
//!
//! Runs that are shown side by side each get a `Lane`. In a lesson's figure, each gets a `Panel`.

use faultlab_course::lessons::format::diagrams_and_metrics::Picture;
use faultlab_lab::{Fault, FaultStatus, Session};
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::oracles::client_harm::Period;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, Instant, Span, WorldSnapshot};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::comparison_run::ComparisonView;
use super::exercise_controller::ExerciseController;
use super::{Lab, TalkRuns};
use crate::tui::overview::contrast::{Contrast, Runs};
use crate::tui::overview::exercise_figure::{Figure, Panel};
use crate::tui::overview::side_by_side::{self, Lane};
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::talk_slides::caption::Card;
use crate::tui::overview::{self, Controls, observer_view, talk_slides};
use crate::tui::views::view_inputs::{Hit, Pane, RunView, ViewOptions};
use crate::tui::widgets::key_row::KeySpot;

/// The shortest time axis of a chart in a task of the course. It is fixed, so that its length does
/// not give the result away.
const TASK_PERIOD: Span = Span::secs(8);

/// The columns of a lane that its name must leave free.
const NAME_MARGIN: usize = 2;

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
    /// needs the plain overview of one run: no incident, comparison, point of view or lesson.
    pub(crate) fn can_show_service_levels(&self) -> bool {
        let in_lesson = self.controlling_exercise().is_some();
        self.incident.shown().is_none()
            && !self.is_comparing()
            && self.viewpoint.is_none()
            && !in_lesson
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
    fn current_observer(&self) -> Option<Address> {
        Some(match self.viewpoint? {
            Viewpoint::Node => self.target_node().unwrap_or(Address::Node(1)),
            Viewpoint::Client => Address::Client(1),
            Viewpoint::Monitor => Address::Monitor(1),
        })
    }
}

/// The data needed to draw a run that is shown side by side with the main run.
struct RunSnapshot<'a> {
    name: &'a str,
    session: &'a Session,
    snapshot: WorldSnapshot,
    faults: Vec<(Fault, FaultStatus)>,
    active_findings: Vec<&'a Finding>,
}

impl<'a> RunSnapshot<'a> {
    fn new(name: &'a str, session: &'a Session) -> RunSnapshot<'a> {
        RunSnapshot {
            name,
            session,
            snapshot: session.snapshot(),
            faults: session.faults(),
            active_findings: session.active_findings(),
        }
    }

    fn lane(&self) -> Lane<'_> {
        let RunSnapshot { name, session, snapshot, faults, active_findings } = self;
        Lane { name, view: RunView { session, snapshot, active_findings, faults, chains: &[] } }
    }
}

/// Draws the overview screen: a side-by-side comparison, one node's point of view, a talk's slide
/// or the run alone. Returns the keys that can be clicked.
pub(crate) fn draw(
    lab: &Lab,
    run: RunView<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Vec<KeySpot> {
    if let Some(comparison) = lab.comparison.as_deref() {
        let caption = &comparison_caption(lab, &run, comparison);
        let name = fitting_name(&lab.compared.this_run_names, area).unwrap_or("this run");
        let other_name = fitting_name(&lab.compared.other_names, area).unwrap_or(&comparison.name);
        let other_run = RunSnapshot::new(other_name, comparison.session());
        let lanes = &[Lane { name, view: run }, other_run.lane()];
        let runs = Runs { lanes, summaries: &compared_summaries(lab, lanes), caption };
        return draw_comparison(lab, &runs, options, controls, area, buf, hits);
    }

    let slide = controls.card.as_ref();
    if let Some(observer) = lab.current_observer() {
        observer_view::whole(run, observer, options, controls, area, buf, hits);
    } else if slide.is_some_and(shows_run) && !lab.talk_runs.others.is_empty() {
        draw_talk_runs(&lab.talk_runs, run, options, controls, area, buf, hits);
    } else if slide.is_some_and(|card| card.page.is_some()) {
        talk_slides::draw(&run, options, controls, area, buf, hits);
    } else {
        let summary = summary_with_hints(lab, &run);
        return overview::draw_summary(&summary, options, controls, area, buf, hits);
    }
    controls.buttons(options.theme, area)
}

/// Returns the result of the comparison, once it has been judged.
fn judged_contrast(lab: &Lab) -> Option<&Contrast> {
    lab.judged_comparison()?.contrast.as_ref()
}

fn comparison_caption(lab: &Lab, run: &RunView<'_>, comparison: &ComparisonView) -> String {
    lab.script_warning()
        .or_else(|| judged_contrast(lab).and_then(Contrast::caption))
        .unwrap_or_else(|| side_by_side::shared(run, &comparison.run))
}

/// Returns the first of a run's names that fits above its half of `area`.
fn fitting_name(names: &[String], area: Rect) -> Option<&str> {
    let lane_width = usize::from(area.width / 2);
    names.iter().map(String::as_str).find(|name| name.width() + NAME_MARGIN <= lane_width)
}

fn compared_summaries<'a>(lab: &Lab, lanes: &'a [Lane<'a>; 2]) -> [RunSummary<'a>; 2] {
    let mut summaries = lanes.each_ref().map(|lane| RunSummary::read(&lane.view));
    lab.narrow_to_subject(&mut summaries);
    for summary in &mut summaries {
        summary.shows_due_verdict = lab.gives_verdict();
    }
    summaries
}

/// Draws the result of the comparison if there is room for it, or else both runs side by side.
fn draw_comparison(
    lab: &Lab,
    runs: &Runs<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Vec<KeySpot> {
    let (min_width, min_height) = overview::LEAST;
    let has_room = area.width >= min_width && area.height >= min_height;
    match judged_contrast(lab) {
        Some(contrast) if has_room && lab.picture == overview::Picture::Cluster => {
            contrast.draw(runs, options, controls, area, buf, hits)
        }
        _ => side_by_side::draw_with_buttons(runs, options, controls, area, buf, hits),
    }
}

/// Draws `run` side by side with the other runs of a talk.
fn draw_talk_runs(
    talk_runs: &TalkRuns,
    run: RunView<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let other_runs: Vec<RunSnapshot<'_>> =
        talk_runs.others.iter().map(|(name, session)| RunSnapshot::new(name, session)).collect();
    let main_lane = Lane { name: &talk_runs.main_label, view: run };
    let lanes: Vec<Lane<'_>> =
        std::iter::once(main_lane).chain(other_runs.iter().map(RunSnapshot::lane)).collect();
    side_by_side::draw_with_caption(&lanes, options, controls, area, buf, hits);
}

/// Summarises the run, with what the footer needs to suggest the user's next step.
fn summary_with_hints<'a>(lab: &'a Lab, run: &'a RunView<'a>) -> RunSummary<'a> {
    let mut summary = lab.playing_summary(run);
    summary.tour_step = lab.hint_step(&summary.assessment);
    summary.gray_target = Some(lab.gray_target());
    summary.tried_classes = &lab.tour_progress.classes_before_restart;
    summary.selected_faults = lab.selected_faults();
    summary
}

/// Returns whether the talk slide that `card` describes includes a diagram of the run, as opposed
/// to only text.
fn shows_run(card: &Card) -> bool {
    matches!(card.page, None | Some(talk_slides::Page::Question))
}

/// Builds the diagram for a lesson's current step and passes it to `use_figure`.
pub(crate) fn with_figure<T>(
    lab: &Lab,
    lesson: &ExerciseController,
    run: RunView<'_>,
    use_figure: impl FnOnce(&Figure<'_>) -> T,
) -> T {
    let tutor = lesson.tutor();
    let scene = run.snapshot;
    // An exam shows what a fault did, but not its name.
    let run = if tutor.withholds_feedback() { RunView { faults: &[], ..run } } else { run };

    let FigureRuns { names, others, observers } = figure_runs(lab, lesson, scene);
    let runs = std::iter::once(run).chain(others.iter().map(|other| other.lane().view));
    let panels = names.iter().zip(runs).map(|(name, run)| Panel {
        name,
        readings: tutor.metric_readings(run.session),
        run,
    });

    use_figure(&Figure {
        picture: match lab.picture {
            overview::Picture::SpaceTime(_) => Picture::Messages,
            _ => lesson.picture(),
        },
        panels: panels.collect(),
        period: chart_period(lab, lesson, scene.now),
        target: if lesson.locked().is_some() { None } else { lab.target_node() },
        observers,
        hides_chain: tutor.has_open_question() && !tutor.asks_prediction(),
    })
}

/// The runs in a lesson's figure, and from whose point of view it shows them.
struct FigureRuns<'a> {
    /// The name of each panel, beginning with the main run's panel.
    names: Vec<String>,
    /// The runs beside the main run.
    others: Vec<RunSnapshot<'a>>,
    /// If set, the figure shows only what these can observe.
    observers: Option<Vec<Address>>,
}

fn figure_runs<'a>(
    lab: &'a Lab,
    lesson: &'a ExerciseController,
    scene: &WorldSnapshot,
) -> FigureRuns<'a> {
    let observer = lab.current_observer();
    let mut observers = observer.map(|who| vec![who]);

    if let Some(comparison) = lab.comparison.as_deref() {
        let names = vec!["this run".to_owned(), comparison.name.clone()];
        let others = vec![RunSnapshot::new("", comparison.session())];
        return FigureRuns { names, others, observers };
    }

    if let Some((lesson_runs, names)) = lesson.beside() {
        let others =
            lesson_runs.others.iter().map(|run| RunSnapshot::new("", &run.session)).collect();
        // If the lesson hides some nodes, show only what everyone else can observe, so that the
        // hidden nodes' state is not revealed.
        if !lesson_runs.hidden.is_empty() {
            observers = Some(members_except(&lesson_runs.hidden, scene));
        }
        return FigureRuns { names, others, observers };
    }

    let name = match observer {
        Some(who) => format!("all that {who} can observe (o: next view)"),
        None => String::new(),
    };
    FigureRuns { names: vec![name], others: Vec::new(), observers }
}

/// Returns the start and the end of the time axis in a figure's charts.
fn chart_period(lab: &Lab, lesson: &ExerciseController, now: Instant) -> Period {
    let start = lesson.tutor().period_start();
    let end = lesson.tutor().due().unwrap_or(now);
    let min_length = if lab.attempt().is_some() { TASK_PERIOD } else { Span::secs(1) };
    Period { start, end: end.max(start + min_length) }
}

fn members_except(hidden: &[Address], scene: &WorldSnapshot) -> Vec<Address> {
    let clients = (1..=scene.clients).map(Address::Client);
    let monitors = (1..=scene.monitors).map(Address::Monitor);
    let all = scene.nodes.iter().map(|node| node.address).chain(clients).chain(monitors);
    all.filter(|who| !hidden.contains(who)).collect()
}
