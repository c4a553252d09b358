//! Chooses and draws the figure of an exercise's step: a reference diagram, or a view of the run.

use faultlab_course::lessons::format::diagrams_and_metrics::Picture;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::ExerciseScreen;
use super::run_figure::{with_figure, with_run_view};
use crate::tui::boards::{lesson_figures, taxonomy};
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::lab::{Lab, footer};
use crate::tui::overview::{Controls, details};
use crate::tui::screen::Context;
use crate::tui::views::view_inputs::Hit;

/// Returns the minimum height of the current step's figure, or `None` if it has none.
pub(super) fn min_height(
    context: &Context<'_>,
    lab: &Lab,
    exercise: &ExerciseScreen,
    width: u16,
) -> Option<u16> {
    let rows = match exercise.picture() {
        Picture::Off => return None,
        Picture::Taxonomy => taxonomy::overview_height(width),
        Picture::Hierarchy => lesson_figures::HIERARCHY_HEIGHT,
        Picture::Tolerance => lesson_figures::TOLERANCE_HEIGHT,
        _ if incident::shown(context).is_some() || lab.panes.are_shown => incident::ROWS_MIN,
        _ => with_run_view(context, lab, exercise, |run, options| {
            with_figure(lab, exercise, run, |figure| figure.min_height(options, width))
        }),
    };
    (rows > 0).then_some(rows)
}

/// Draws the reference diagram that the step names, or else a view of the run: the replay of a real
/// outage, the detail panes if the learner has opened them, or the overview.
pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    exercise: &ExerciseScreen,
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
        _ if let Some(player) = incident::shown(context) => {
            draw_incident(context, player, lab, area, buf);
        }
        _ if lab.panes.are_shown => with_run_view(context, lab, exercise, |run, options| {
            details::draw(&run, options, area, buf, hits);
        }),
        _ => with_run_view(context, lab, exercise, |run, options| {
            with_figure(lab, exercise, run, |figure| {
                figure.draw(options, area, buf, hits);
            });
        }),
    }
}

fn draw_incident(
    context: &Context<'_>,
    player: &IncidentPlayer,
    lab: &Lab,
    area: Rect,
    buf: &mut Buffer,
) {
    // The incident view adds its own margin, so widen the area by a column on each side. Clear
    // its key hints, because the exercise page lists the keys.
    let area = Rect { x: area.x - 1, width: area.width + 2, ..area };
    let controls = Controls { message: None, ..footer::controls(context, lab, Vec::new()) };
    incident::draw(player, lab, &controls, context.theme, area, buf);
}
