//! Chooses what the overview shows: the run alone, a side-by-side comparison, the runs of a lesson,
//! or the point of view of one node, client or monitor.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::Lab;
use super::lesson_controller::LessonController;
use crate::lab::{Fault, FaultStatus, Session};
use crate::lessons::format::diagrams_and_metrics::Picture;
use crate::oracles::Finding;
use crate::sim::{Address, Span, WorldSnapshot};
use crate::tui::overview;
use crate::tui::overview::contrast::{Contrast, Runs};
use crate::tui::overview::lesson_figure::{Figure, Panel};
use crate::tui::overview::side_by_side::Lane;
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::key_row::KeySpot;

use crate::tui::overview::talk_slides::caption::Card;
use crate::tui::overview::{Controls, observer_view, side_by_side, talk_slides};
use crate::tui::views::view_inputs::{Hit, Pane, RunView, ViewOptions};

/// The least length of a chart in a task of the course. A fixed one does not give the result away.
const TASK_PERIOD: Span = Span::secs(8);

/// The node, client or monitor whose point of view the screen shows. The screen then hides
/// everything that this observer cannot know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Viewpoint {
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
        self.watcher = match self.viewpoint() {
            None => Some(Viewpoint::Node),
            Some(Viewpoint::Node) if self.scene.clients > 0 => Some(Viewpoint::Client),
            Some(Viewpoint::Node | Viewpoint::Client) if self.scene.monitors > 0 => {
                Some(Viewpoint::Monitor)
            }
            _ => None,
        };
        self.details = false;
    }

    /// Returns whether the view of service levels (success rate, latency and SLO) can be opened. It
    /// needs the plain overview of one run: no incident, comparison, point of view or lesson.
    pub(crate) fn can_show_service_levels(&self) -> bool {
        let in_lesson = self.leading_lesson().is_some();
        self.incident.shown().is_none()
            && !self.is_comparing()
            && self.viewpoint().is_none()
            && !in_lesson
    }

    /// Returns whether the lab's first picture is shown, with nothing in its place.
    pub(crate) fn shows_only_overview(&self) -> bool {
        let is_alone = !self.is_comparing() && self.viewpoint().is_none();
        is_alone && !self.details && self.picture == overview::Picture::Cluster
    }

    pub(crate) fn show_overview(&mut self) {
        (self.other, self.watcher, self.picture) = (None, None, overview::Picture::Cluster);
        (self.details, self.zoomed, self.is_inspecting) = (false, false, false);
        (self.focus, self.event) = (Pane::Grid, None);
    }

    /// Summarises the run with the marks of its causes, and the times for which its messages stay.
    pub(crate) fn playing_summary<'a>(&'a self, run: &'a RunView<'a>) -> RunSummary<'a> {
        let mut summary = self.summary(run).with_blames(self.blames());
        summary.playback = Some(&self.pacing.playback);
        summary
    }

    /// Returns the node, client or monitor whose point of view is shown.
    fn current_observer(&self) -> Option<Address> {
        Some(match self.viewpoint()? {
            Viewpoint::Node => self.aimed().unwrap_or(Address::Node(1)),
            Viewpoint::Client => Address::Client(1),
            Viewpoint::Monitor => Address::Monitor(1),
        })
    }
}

/// The data needed to draw a run that is shown side by side with the main run.
struct RunSnapshot<'a> {
    name: &'a str,
    session: &'a Session,
    scene: WorldSnapshot,
    faults: Vec<(Fault, FaultStatus)>,
    active_findings: Vec<&'a Finding>,
}

impl<'a> RunSnapshot<'a> {
    fn new(name: &'a str, session: &'a Session) -> RunSnapshot<'a> {
        let (scene, faults) = (session.scene(), session.faults());
        RunSnapshot { name, session, scene, faults, active_findings: session.active_findings() }
    }

    fn lane(&self) -> Lane<'_> {
        let RunSnapshot { name, session, scene, faults, active_findings } = self;
        Lane {
            name,
            moment: RunView { session, scene, standing: active_findings, faults, chains: &[] },
        }
    }
}

/// Draws the overview screen: a side-by-side comparison, one node's point of view, a talk's slide
/// or the run alone. Returns the keys that can be clicked.
pub(crate) fn draw<'a>(
    lab: &'a Lab,
    run: RunView<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Vec<KeySpot> {
    match (lab.comparison(), lab.current_observer()) {
        (Some(other), _) => {
            let contrast = lab.judged_comparison().and_then(|compared| compared.contrast.as_ref());
            let caption = lab.script_warning().or_else(|| contrast.and_then(Contrast::caption));
            let caption = &caption.unwrap_or_else(|| side_by_side::shared(&run, &other.twin));
            let fitting = |names: &'a [String]| {
                let fits = |name: &&String| name.width() + 2 <= usize::from(area.width / 2);
                names.iter().find(fits).map(String::as_str)
            };
            let name = fitting(&lab.compared.own_names).unwrap_or("this run");
            let other_name = fitting(&lab.compared.other_names).unwrap_or(&other.name);
            let there = RunSnapshot::new(other_name, &other.twin.session);
            let lanes = &[Lane { name, moment: run }, there.lane()];
            let mut summaries = lanes.each_ref().map(|lane| RunSummary::read(&lane.moment));
            lab.narrow_to_subject(&mut summaries);
            for summary in &mut summaries {
                summary.is_judged = lab.gives_verdict();
            }
            let runs = &Runs { lanes, summaries: &summaries, caption };
            let has_room = area.width >= overview::LEAST.0 && area.height >= overview::LEAST.1;
            return match contrast {
                Some(contrast) if has_room && lab.picture == overview::Picture::Cluster => {
                    contrast.draw(runs, options, controls, area, buf, hits)
                }
                _ => side_by_side::draw_with_buttons(runs, options, controls, area, buf, hits),
            };
        }
        (None, Some(who)) => observer_view::whole(run, who, options, controls, area, buf, hits),
        _ if controls.card.as_ref().is_some_and(shows_run) && !lab.beside.others.is_empty() => {
            let variants: Vec<RunSnapshot<'_>> = lab
                .beside
                .others
                .iter()
                .map(|(name, session)| RunSnapshot::new(name, session))
                .collect();
            let own = std::iter::once(Lane { name: &lab.beside.own_label, moment: run });
            let lanes: Vec<Lane<'_>> = own.chain(variants.iter().map(RunSnapshot::lane)).collect();
            side_by_side::draw_with_caption(&lanes, options, controls, area, buf, hits);
        }
        _ if controls.card.as_ref().is_some_and(|card| card.page.is_some()) => {
            talk_slides::draw(&run, options, controls, area, buf, hits);
        }
        _ => {
            let mut summary = lab.playing_summary(&run);
            summary.tour_step = lab.hint_step(&summary.assessment);
            summary.gray_target = Some(lab.gray_target());
            summary.tried_classes = &lab.tour_progress.tried;
            summary.selected_faults = lab.selected_faults();
            return overview::draw_summary(&summary, options, controls, area, buf, hits);
        }
    }
    controls.buttons(options.theme, area)
}

/// Returns whether the talk slide that `card` describes includes a diagram of the run, as opposed
/// to only text.
fn shows_run(card: &Card) -> bool {
    matches!(card.page, None | Some(talk_slides::Page::Asks))
}

/// Builds the diagram for a lesson's current step and passes it to `use_figure`.
pub(crate) fn with_figure<T>(
    lab: &Lab,
    lesson: &LessonController,
    run: RunView<'_>,
    use_figure: impl FnOnce(&Figure<'_>) -> T,
) -> T {
    let (tutor, scene) = (lesson.tutor(), run.scene);
    // An exam shows what a fault did, but not its name.
    let run = if tutor.withholds_feedback() { RunView { faults: &[], ..run } } else { run };
    let (mut names, mut others) = (vec![String::new()], Vec::new());
    let mut observers = lab.current_observer().map(|who| vec![who]);
    if let Some(other) = lab.comparison() {
        (names, others) =
            (vec!["this run".to_owned(), other.name.clone()], vec![&other.twin.session]);
    } else if let Some((beside, run_names)) = lesson.beside() {
        (names, others) =
            (run_names, beside.others.iter().map(|comparison| &comparison.session).collect());
        // If the lesson hides some nodes, show only what everyone else can observe, so that the
        // hidden nodes' state is not revealed.
        let hidden = Some(&beside.hidden).filter(|hidden| !hidden.is_empty());
        observers = hidden.map(|hidden| members_except(hidden, scene)).or(observers);
    } else if let Some(who) = lab.current_observer() {
        names = vec![format!("all that {who} can observe (o: next view)")];
    }
    let others: Vec<RunSnapshot<'_>> =
        others.into_iter().map(|session| RunSnapshot::new("", session)).collect();
    let moments = std::iter::once(run).chain(others.iter().map(|other| other.lane().moment));
    let panels = names.iter().zip(moments).map(|(name, run)| Panel {
        name,
        readings: tutor.metric_readings(run.session),
        run,
    });
    let (start, end) = (tutor.period_start(), tutor.due().unwrap_or(scene.now));
    let end = if lab.attempt().is_some() { end.max(start + TASK_PERIOD) } else { end };
    use_figure(&Figure {
        picture: match lab.picture {
            overview::Picture::SpaceTime(_) => Picture::Messages,
            _ => lesson.picture(),
        },
        panels: panels.collect(),
        period: (start, end.max(start + Span::secs(1))),
        target: lab.aimed().filter(|_| lesson.locked().is_none()),
        observers,
        hides_chain: tutor.asks() && !tutor.asks_prediction(),
    })
}

fn members_except(hidden: &[Address], scene: &WorldSnapshot) -> Vec<Address> {
    let clients = (1..=scene.clients).map(Address::Client);
    let monitors = (1..=scene.monitors).map(Address::Monitor);
    let all = scene.nodes.iter().map(|node| node.address).chain(clients).chain(monitors);
    all.filter(|who| !hidden.contains(who)).collect()
}
