//! Draws two runs side by side, or the result of their comparison.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::ComparisonView;
use crate::tui::lab::Lab;
use crate::tui::lab::choose_overview::RunSnapshot;
use crate::tui::lab::drawing::with_run_view;
use crate::tui::overview::contrast::{Contrast, Runs};
use crate::tui::overview::side_by_side::{self, Lane};
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::{self, Controls};
use crate::tui::screen::Context;
use crate::tui::views::view_inputs::{Hit, RunView, ViewOptions};
use crate::tui::widgets::key_row::KeySpot;

/// The columns of a lane that its name must leave free.
const NAME_MARGIN: usize = 2;

/// Returns the keys that can be clicked.
pub(crate) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Vec<KeySpot> {
    let Some(comparison) = lab.comparison.as_deref() else { return Vec::new() };
    with_run_view(context, lab, |run, options| {
        let caption = &comparison_caption(lab, &run, comparison);
        let about = &comparison.about;
        let name = fitting_name(&about.this_run_names, area).unwrap_or("this run");
        let other_name = fitting_name(&about.other_names, area).unwrap_or(&comparison.name);
        let other_run = RunSnapshot::new(other_name, comparison.session());
        let lanes = &[Lane { name, view: run }, other_run.lane()];
        let runs = Runs { lanes, summaries: &compared_summaries(lab, lanes), caption };
        draw_comparison(lab, &runs, options, controls, area, buf, hits)
    })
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
