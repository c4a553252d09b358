//! The overview during a task, which is an exercise in the course that the learner solves in the
//! lab. The task's own text and keys take the place of the footer.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::exercise_figure::Figure;
use super::heading::Heading;
use super::headline::layout::ExtraText;
use super::summary::RunSummary;
use super::{Controls, lane_chart};
use crate::tui::views::view_inputs::{Hit, ViewOptions};

/// The rows of the lab's own footer.
const FOOTER_ROWS: u16 = 3;

/// The task's changes to the overview.
pub(crate) struct TaskView<'a> {
    pub title: &'a str,
    /// The task's opening sentence, which describes the situation. It replaces the headline's
    /// explanation until the learner injects the first fault.
    pub premise: Option<&'a str>,
    /// Whether the learner's attempt has been judged.
    pub has_result: bool,
    /// The rows at the bottom that the task's text and keys take.
    pub footer_rows: u16,
    /// The load chart, if it takes the place of the nodes.
    pub load: Option<&'a Figure<'a>>,
}

/// Draws everything above the task's text, and returns the area of the picture.
pub(crate) fn draw(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    view: &TaskView<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Rect {
    let mut rows = heading(summary, view).draw(summary, options, controls, area, buf);
    rows.bottom(view.footer_rows);

    // The lane chart (the timeline of faults, errors and failures) and the task's text share the
    // rows that the chart and the lab's footer usually have, so that the picture stays in place.
    let chart_rows = (lane_chart::height(area) + FOOTER_ROWS).saturating_sub(view.footer_rows);
    if view.premise.is_some() && chart_rows < lane_chart::HEIGHT_MIN {
        // No fault has been injected yet, so leave the rows blank rather than shrink the picture.
        rows.bottom(chart_rows);
    } else {
        let height = if summary.has_service_graph() {
            lane_chart::HEIGHT_MIN
        } else {
            chart_rows.max(lane_chart::HEIGHT_MIN)
        };
        let chart_area = rows.bottom(height);
        // A click must not move the task's run to another time.
        let ignored_hits = &mut Vec::new();
        lane_chart::draw(summary, summary.session(), options, chart_area, buf, ignored_hits);
    }

    let picture = rows.remaining;
    match view.load {
        Some(figure) => figure.draw_load(summary, options, picture, buf, hits),
        None => super::draw_topology(summary, options, controls.target_node(), picture, buf, hits),
    }
    picture
}

/// Adapts the overview's heading to a task.
fn heading(summary: &RunSummary<'_>, view: &TaskView<'_>) -> Heading {
    let mut heading = Heading { title: view.title.to_owned(), ..Heading::of(summary) };
    let sentences = &mut heading.headline.explanation;
    if let Some(premise) = view.premise {
        *sentences = [premise.to_owned(), String::new()];
        heading.extra_text = ExtraText::default();
    } else if view.has_result
        && let Some(steps) = &mut heading.extra_text.earlier_steps
    {
        // After a fault, the headline lists numbered steps and ends with a verdict and a remark.
        // The task has a remark of its own, so show the last step and the verdict instead.
        let [verdict, _remark] = std::mem::take(sentences);
        *sentences = match steps.pop() {
            Some(last_step) => [last_step, verdict],
            None => [verdict, String::new()],
        };
    }
    heading
}
