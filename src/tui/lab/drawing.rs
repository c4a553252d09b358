//! Draws the lab, as the overview or as the detail panes:
//!
//! ```text
//! panes
//! message    the toast (a temporary message), or else the run's status
//! class bar  the keys that inject faults
//! footer     the key hints
//! ```

use faultlab_analysis::causes::Chain;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Lab, Run, footer};
use crate::tui::overview::details::Details;
use crate::tui::overview::footer::failure_class_keys;
use crate::tui::overview::{self, side_by_side};
use crate::tui::screen::small_window::FOOTER_HEIGHT_MIN;
use crate::tui::screen::status_rows::{FOOTER_ROWS, StatusRows};
use crate::tui::screen::{Context, Layer};
use crate::tui::views::view_inputs::{Drawn, Hit, PlaybackState, RunView, Selection, ViewOptions};
use crate::tui::widgets::drawing::clear_area;
use crate::tui::widgets::key_row::{self, KeySpot};
use crate::tui::widgets::paragraphs::split_top;

/// Minimum screen height for showing the bar that lists the nine failure classes and their keys. It
/// applies while the detail panes or the menu of fault variants is open.
const CLASS_BAR_HEIGHT_MIN: u16 = 24;
/// Minimum height at which a narrow screen, such as a phone's, shows the diagram of a run.
const PORTRAIT_HEIGHT_MIN: u16 = 30;

/// Calls `draw` with a read-only view of the run and the view options.
pub(crate) fn with_run_view<T>(
    context: &Context<'_>,
    lab: &Lab,
    draw: impl FnOnce(RunView<'_>, &ViewOptions<'_>) -> T,
) -> T {
    let Run { session, snapshot, faults, .. } = &lab.run;
    let active_findings = &session.active_findings();
    // If the user has rewound the run, hide the explanations of errors and failures that now lie in
    // the future.
    let now = session.next_record();
    let chains: Vec<Chain> =
        lab.causes.chains.iter().filter(|chain| chain.finding.event < now).cloned().collect();
    let options = ViewOptions {
        theme: context.theme,
        focus: lab.panes.focus,
        target: lab.shown_target(),
        event: lab.run.event,
        scroll: lab.panes.scroll,
        reduced_motion: context.options.reduced_motion,
        min_visible_time: lab.run.glow(),
        playback: PlaybackState { running: lab.run.running, speed: lab.run.speed.describe() },
        has_open_question: false,
    };
    draw(RunView { session, snapshot, active_findings, faults, chains: &chains }, &options)
}

/// Draws the detail panes if they are open, or if `area` is too small for an overview. Otherwise
/// calls `draw_overview`, which returns the keys that can be clicked.
pub(crate) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
    draw_overview: impl FnOnce(&mut Buffer, &mut Vec<Hit>) -> Vec<KeySpot>,
) {
    let keys = if lab.panes.are_shown || !overview::fits(area) {
        draw_details(context, lab, area, buf, drawn)
    } else {
        draw_overview(buf, &mut drawn.hits)
    };
    context.add_buttons(keys, drawn);
}

/// Returns whether the lab would lose its picture or its keys with one row less.
pub(super) fn needs_every_row(window: Rect) -> bool {
    let (overview_width_min, overview_height_min) = overview::LEAST;
    let overview_just_fits =
        window.width >= overview_width_min && window.height == overview_height_min;
    window.height <= FOOTER_HEIGHT_MIN || overview_just_fits
}

/// Draws the detail panes, with the status and the bar of failure classes below them. Returns where
/// the bar's keys are.
fn draw_details(
    context: &Context<'_>,
    lab: &Lab,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Vec<KeySpot> {
    // A menu has no footer of its own, so this one names its keys.
    let menu = context.stack.current().find(|screen| screen.layer() == Layer::Menu);
    let context = &context.of(menu.unwrap_or(context.screen));
    let offers = if menu.is_some() { context.screen_offers() } else { footer::of_details(lab) };
    let mut status = StatusRows::new(context, offers, area);
    status.status = Some((&lab.status_line.text, lab.status_line.style));
    let class_rows =
        failure_class_keys::rows(context.keymap, &lab.run.faults, context.theme, area.width - 2);
    let bar_height = if area.height >= CLASS_BAR_HEIGHT_MIN { class_rows.len() as u16 } else { 0 };
    let (panes, _) = split_top(area, area.height - status.height - bar_height);
    draw_panes(context, lab, panes, buf, &mut drawn.hits);

    // On a very short terminal, the message covers the panes' last row.
    let (_, below_panes) = split_top(area, panes.height.min(area.height - 1));
    clear_area(context.theme, below_panes, buf);
    status.draw(context, bar_height, area, buf, drawn);

    // The bar is just above the footer, with a margin of one column on each side.
    let bar_top = area.bottom() - FOOTER_ROWS - bar_height;
    let bar = Rect::new(area.x + 1, bar_top, area.width - 2, bar_height);
    key_row::draw(&class_rows, bar, buf)
}

/// Draws the detail panes, or the run's diagram if the screen is tall and the user has not asked
/// for the panes.
fn draw_panes(context: &Context<'_>, lab: &Lab, area: Rect, buf: &mut Buffer, hits: &mut Vec<Hit>) {
    let shows_diagram =
        !lab.panes.is_zoomed && !lab.panes.are_shown && area.height >= PORTRAIT_HEIGHT_MIN;
    with_run_view(context, lab, |run, options| {
        if shows_diagram {
            return side_by_side::alone(&run, options, lab.picture, area, buf, hits);
        }
        let target = inspected_target(lab, options.target);
        let zoomed = lab.panes.is_zoomed.then_some(lab.panes.focus);
        let details = Details { run: &run, blames: lab.attribution.blames(), zoomed };
        details.draw(&ViewOptions { target, ..options.clone() }, area, buf, hits);
    });
}

/// Without a selection, the inspector shows the leader, unless another node is the fault target.
fn inspected_target(lab: &Lab, selection: Selection) -> Selection {
    if selection == Selection::Nothing
        && lab.run.event.is_none()
        && let Some(target) = lab.target_node()
        && Some(target) != lab.run.leader()
    {
        return Selection::Member(target);
    }
    selection
}
