//! The figure of an exercise that shows its run, alone or beside others. Each run gets a `Panel`.

use faultlab_course::lessons::format::diagrams_and_metrics::Picture;
use faultlab_protocols::oracles::client_harm::Period;
use faultlab_sim::{Address, Instant, Span, WorldSnapshot};

use super::ExerciseScreen;
use crate::tui::lab::choose_overview::RunSnapshot;
use crate::tui::lab::{Lab, drawing};
use crate::tui::overview;
use crate::tui::overview::exercise_figure::{Figure, Panel};
use crate::tui::screen::Context;
use crate::tui::views::view_inputs::{RunView, ViewOptions};

/// The shortest time axis of a chart in a task of the course. It is fixed, so that its length does
/// not give the result away.
const TASK_PERIOD: Span = Span::secs(8);

/// Calls `draw` with a read-only view of the run, and options that do not give away the answer to an
/// open question. The exception is a probe, whose outcome the learner may see before answering.
pub(super) fn with_run_view<T>(
    context: &Context<'_>,
    lab: &Lab,
    exercise: &ExerciseScreen,
    draw: impl FnOnce(RunView<'_>, &ViewOptions<'_>) -> T,
) -> T {
    let has_open_question = exercise.asks_question() && !exercise.tutor().shows_probe();
    drawing::with_run_view(context, lab, |run, options| {
        draw(run, &ViewOptions { has_open_question, ..options.clone() })
    })
}

/// Builds the diagram for a lesson's current step and passes it to `use_figure`.
pub(super) fn with_figure<T>(
    lab: &Lab,
    lesson: &ExerciseScreen,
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
        period: chart_period(lesson, scene.now),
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
    lesson: &'a ExerciseScreen,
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
fn chart_period(lesson: &ExerciseScreen, now: Instant) -> Period {
    let start = lesson.tutor().period_start();
    let end = lesson.tutor().due().unwrap_or(now);
    let min_length = if lesson.attempt().is_some() { TASK_PERIOD } else { Span::secs(1) };
    Period { start, end: end.max(start + min_length) }
}

fn members_except(hidden: &[Address], scene: &WorldSnapshot) -> Vec<Address> {
    let clients = (1..=scene.clients).map(Address::Client);
    let monitors = (1..=scene.monitors).map(Address::Monitor);
    let all = scene.nodes.iter().map(|node| node.address).chain(clients).chain(monitors);
    all.filter(|who| !hidden.contains(who)).collect()
}
