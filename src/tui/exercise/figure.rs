//! Chooses and draws the figure of an exercise's step: a reference diagram, or a view of the run.

use faultlab_course::lessons::format::diagrams_and_metrics::Picture;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::boards::{lesson_figures, taxonomy};
use crate::tui::incident;
use crate::tui::lab::exercise_controller::ExerciseController;
use crate::tui::lab::{Lab, choose_overview};
use crate::tui::overview::{Controls, details};
use crate::tui::screen_context::{Context, key_hints, with_run_view};
use crate::tui::views::view_inputs::Hit;

/// Returns the minimum height of the current step's figure, or `None` if it has none.
pub(super) fn min_height(
    context: &Context<'_>,
    lab: &Lab,
    exercise: &ExerciseController,
    width: u16,
) -> Option<u16> {
    let rows = match exercise.picture() {
        Picture::Off => return None,
        Picture::Taxonomy => taxonomy::overview_height(width),
        Picture::Hierarchy => lesson_figures::HIERARCHY_HEIGHT,
        Picture::Tolerance => lesson_figures::TOLERANCE_HEIGHT,
        _ if incident::is_shown(lab) || lab.panes.are_shown => incident::ROWS_MIN,
        _ => with_run_view(context, lab, |run, options| {
            choose_overview::with_figure(lab, exercise, run, |figure| {
                figure.min_height(options, width)
            })
        }),
    };
    (rows > 0).then_some(rows)
}

/// Draws the reference diagram that the step names, or else a view of the run: the replay of a real
/// outage, the detail panes if the learner has opened them, or the overview.
pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    exercise: &ExerciseController,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    match exercise.picture() {
        Picture::Taxonomy => taxonomy::draw_overview(context.theme, area, buf),
        Picture::Hierarchy => lesson_figures::draw_hierarchy(context.theme, area, buf),
        Picture::Tolerance => {
            let hidden_cells = exercise.tutor().cells_to_predict();
            lesson_figures::draw_tolerance(context.theme, &hidden_cells, area, buf);
        }
        _ if incident::is_shown(lab) => draw_incident(context, lab, area, buf),
        _ if lab.panes.are_shown => with_run_view(context, lab, |run, options| {
            details::draw(&run, options, area, buf, hits);
        }),
        _ => with_run_view(context, lab, |run, options| {
            choose_overview::with_figure(lab, exercise, run, |figure| {
                figure.draw(options, area, buf, hits);
            });
        }),
    }
}

fn draw_incident(context: &Context<'_>, lab: &Lab, area: Rect, buf: &mut Buffer) {
    // The incident view adds its own margin, so widen the area by a column on each side. Clear
    // its key hints, because the exercise page lists the keys.
    let area = Rect { x: area.x - 1, width: area.width + 2, ..area };
    let controls =
        Controls { keys: Vec::new(), message: None, ..key_hints::run_controls(context, lab) };
    incident::draw(lab, &controls, context.theme, area, buf);
}
