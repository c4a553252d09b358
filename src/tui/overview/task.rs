//! The overview in a task of the course, whose own text and keys take the place of the footer.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::headline::Headline;
use super::headline::layout::Aside;
use super::lesson_figure::Figure;
use super::summary::RunSummary;
use super::{Controls, Heading, RowAllocator, lane_chart};
use crate::tui::views::view_inputs::{Hit, ViewOptions};

/// The rows of the lab's own footer.
const FOOTER_ROWS: u16 = 3;

pub(crate) struct TaskView<'a> {
    pub title: &'a str,
    /// What the headline says until the first fault.
    pub premise: Option<&'a str>,
    pub has_result: bool,
    /// The rows at the bottom that the task's text and keys take.
    pub footer_rows: u16,
    /// The load chart, if it takes the place of the nodes.
    pub load: Option<&'a Figure<'a>>,
}

/// Returns the area of the picture.
pub(crate) fn draw(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    view: &TaskView<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Rect {
    let mut heading = Heading { title: view.title.to_owned(), ..Heading::of(summary) };
    if let Some(premise) = view.premise {
        heading.headline =
            Headline { says: [premise.to_owned(), String::new()], ..heading.headline };
        heading.aside = Aside::default();
    } else if view.has_result
        && let Some(steps) = &mut heading.aside.earlier
    {
        // The task has a remark of its own, so the last step stays with the verdict.
        let [verdict, _] = std::mem::take(&mut heading.headline.says);
        heading.headline.says = match steps.pop() {
            Some(last) => [last, verdict],
            None => [verdict, String::new()],
        };
    }
    let mut rows = super::draw_heading(&heading, summary, options, controls, area, buf);
    // The text takes its rows from the lanes, so that the picture stays in place.
    let shared = lane_chart::height(area) + FOOTER_ROWS;
    let free = shared.saturating_sub(view.footer_rows);
    rows.bottom(view.footer_rows);
    if view.premise.is_some() && free < lane_chart::HEIGHT_MIN {
        rows.bottom(free);
    } else {
        let is_tight = summary.flow.is_some();
        let height =
            if is_tight { lane_chart::HEIGHT_MIN } else { free.max(lane_chart::HEIGHT_MIN) };
        // A click must not move the task's run to another time.
        let at = rows.bottom(height);
        lane_chart::draw(summary, summary.moment.session, options, at, buf, &mut Vec::new());
    }
    let picture = rows.remaining;
    match view.load {
        Some(figure) => {
            figure.draw_load(summary, options, RowAllocator { remaining: picture }, buf, hits);
        }
        None => super::draw_topology(summary, options, controls.target_node(), picture, buf, hits),
    }
    picture
}
