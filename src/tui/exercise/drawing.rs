//! Draws one step of an exercise, a review or the exam.
//!
//! From the top, the page has an introduction, a *figure* such as the cluster or a chart, and then
//! the question, the choices and the reply. On a short screen, it gives up its blank rows first and
//! then the figure. Text that still does not fit can be scrolled.
//!
//! `ExerciseScreen` holds the current page, and `Lab` the simulated run that the figure shows.
//! `step_text` lays out the text, and `figure` chooses and draws the figure.

use faultlab_course::lessons::Input;
use faultlab_course::lessons::course::player::StepCount;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::blocks::{OpenChoices, Sheet, Style};
use super::state::command_for;
use super::step_text::StepText;
use super::{ExerciseScreen, figure, task};
use crate::tui::input::command::{Command, LEFT_RIGHT, PAGES};
use crate::tui::lab::Lab;
use crate::tui::overview::footer::failure_class_keys;
use crate::tui::page::{self, ending};
use crate::tui::screen::Context;
use crate::tui::screen::footer::Footer;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::clear_area;
use crate::tui::widgets::key_row::KeyHint;
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::scroll;
use crate::tui::widgets::spans::{Spans, draw_rows};
use crate::tui::widgets::styled_row::Row;

/// How well an exercise step's text and figure fitted on the screen.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::tui) struct Fit {
    /// Number of rows of exercise text that can only be reached by scrolling.
    pub hidden_rows: usize,
    /// The area of the figure, which is empty if there was no room for it.
    pub figure: Rect,
}

/// Draws an exercise's current step over the whole screen.
pub(in crate::tui) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    exercise: &ExerciseScreen,
    screen: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Fit {
    // A task, in which the learner injects faults to reach a goal, has a layout of its own.
    if let Some(attempt) = exercise.attempt()
        && task::fits(lab, screen)
    {
        let figure = task::draw(context, lab, exercise, attempt, screen, buf, drawn);
        return Fit { hidden_rows: 0, figure };
    }

    let area = page::area(screen);
    let mut canvas = Canvas { buf, theme: context.theme, area };
    let steps = StepCount { reached: exercise.page.step_number, total: exercise.page.step_count };
    page::draw_header(&exercise.page.title, steps, area, &mut canvas);
    let (_, below_header) = split_top(area, 1);
    let body = draw_keys(context, lab, exercise, below_header, canvas.buf, drawn);
    draw_step(context, lab, exercise, body, &mut canvas, drawn)
}

/// Draws the step into `body`, which is what the header and the keys leave of the canvas.
///
/// ```text
/// above      the introduction
/// figure     gets the rows that the text leaves
/// beneath    the question, the choices and the reply, which can scroll
/// notice     a short message to the user, drawn over the last rows
/// ```
pub(in crate::tui) fn draw_step(
    context: &Context<'_>,
    lab: &Lab,
    exercise: &ExerciseScreen,
    body: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) -> Fit {
    let page_area = canvas.area;
    let toast = context.toast.map(|toast| context.theme.substitute_names(toast));
    let notice = page::notice_rows(toast.as_deref(), page_area.width);
    let is_last_page = !exercise.ending.is_empty();
    if is_last_page {
        let hidden_rows = draw_ending(context, exercise, &notice, body, canvas);
        return Fit { hidden_rows, ..Fit::default() };
    }

    let figure_height_min = figure::min_height(context, lab, exercise, page_area.width);
    let text = StepText::fit(context, exercise, page_area, body.height, figure_height_min);
    // Omit the figure if the text leaves no room for it.
    let figure_height_min = figure_height_min.filter(|&rows| text.leaves(rows, body.height));
    let StepText { mut above, mut beneath, gap } = text;
    if gap > 0 && !above.is_empty() {
        above.push(Spans::new());
    }

    let (_, below_gap) = split_top(body, gap);
    let fit = if let Some(figure_height_min) = figure_height_min {
        // The text above a figure does not scroll.
        let free_area = draw_rows(&above, below_gap, canvas);

        // Give the figure all the rows that the text beneath it and the notice do not need.
        let figure_gap = if beneath.rows.is_empty() { 0 } else { gap };
        let bottom_margin = figure_gap.max(notice.len() as u16);
        let reserved = figure_gap + beneath.rows.len() as u16 + bottom_margin;
        let figure_height = free_area.height.saturating_sub(reserved).max(figure_height_min);
        let figure = Rect { height: figure_height.min(free_area.height), ..free_area };
        figure::draw(context, lab, exercise, figure, canvas.buf, &mut drawn.hits);

        // Move the text up to the figure's last drawn row, but not while the run plays: the drawn
        // height changes then, and the text would jump with it.
        let used_height = if lab.run.running { figure.height } else { used_rows(figure, canvas) };
        let (_, below_figure) = split_top(free_area, used_height + figure_gap);
        let hidden_rows = draw_scrolled(context, exercise, &beneath, below_figure, canvas, drawn);
        Fit { hidden_rows, figure }
    } else {
        // Without a figure, both parts scroll as one text.
        beneath.prepend(above);
        let hidden_rows = draw_scrolled(context, exercise, &beneath, below_gap, canvas, drawn);
        Fit { hidden_rows, figure: Rect::default() }
    };

    let (_, notice_area) = split_bottom(body, notice.len() as u16);
    clear_area(context.theme, notice_area, canvas.buf);
    page::draw_last_rows(&notice, body, canvas);
    fit
}

/// Draws text from the scroll position on. Its choices can be clicked if no row is hidden.
/// Returns the number of hidden rows.
fn draw_scrolled(
    context: &Context<'_>,
    exercise: &ExerciseScreen,
    sheet: &Sheet,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) -> usize {
    let scroll_keys = context.hints().hint(&PAGES);
    let hidden_rows = scroll::draw(&sheet.rows, (exercise.scroll, &scroll_keys), area, canvas);

    if hidden_rows == 0
        && let Some(OpenChoices { first_row, choices }) = &sheet.open_choices
    {
        let (_, choices_area) = split_top(area, *first_row as u16);
        drawn.rows.extend(choices.places(choices_area));
    }
    hidden_rows
}

/// Returns the number of rows of `area` down to the last one that has anything in it.
fn used_rows(area: Rect, canvas: &Canvas<'_>) -> u16 {
    let is_used = |row: &Rect| row.positions().any(|at| !canvas.is_blank(at.x, at.y));
    area.rows().rfind(is_used).map_or(0, |row| row.bottom() - area.y)
}

/// Draws the last page. Returns the number of rows that do not fit.
fn draw_ending(
    context: &Context<'_>,
    exercise: &ExerciseScreen,
    notice: &[Spans],
    area: Rect,
    canvas: &mut Canvas<'_>,
) -> usize {
    let width = ending::text_width(area.width);
    let style = Style { theme: context.theme, width, is_spaced: true, selected: None };
    let sections =
        exercise.ending.iter().map(|section| (section.label, style.section(&section.blocks)));
    let rows = ending::rows(sections);

    let (_, below_gap) = split_top(area, 1);
    let text_area = page::draw_last_rows(notice, below_gap, canvas);
    let scroll_keys = context.hints().hint(&PAGES);
    scroll::draw(&rows, (exercise.scroll, &scroll_keys), text_area, canvas)
}

/// Draws the key hints at the bottom, with the bar of failure classes above them if the learner may
/// inject faults. Returns the rest of the area.
fn draw_keys(
    context: &Context<'_>,
    lab: &Lab,
    exercise: &ExerciseScreen,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Rect {
    let StepHints { needed, optional } = step_key_hints(context, lab, exercise);
    let footer = Footer::new(context, needed, optional);
    let is_roomy = false;
    let footer_rows = footer.rows(Row::new(context.theme), area.width.into(), is_roomy);
    let above_footer = context.draw_keys(&footer_rows, area, buf, drawn);
    let may_inject = exercise.locked().is_none();
    if !may_inject {
        return above_footer;
    }

    let class_rows =
        failure_class_keys::rows(context.keymap, &lab.run.faults, context.theme, area.width);
    context.draw_keys(&class_rows, above_footer, buf, drawn)
}

/// A step's own key hints.
pub(in crate::tui) struct StepHints {
    /// Always shown.
    pub needed: Vec<KeyHint>,
    /// Shown only if there is room.
    pub optional: Vec<KeyHint>,
}

/// Lists the keys of the current step, without those that all screens share.
pub(in crate::tui) fn step_key_hints(
    context: &Context<'_>,
    lab: &Lab,
    exercise: &ExerciseScreen,
) -> StepHints {
    if let Some(attempt) = exercise.attempt() {
        return task::key_hints(context, lab, exercise, attempt);
    }
    let needed = needed_key_hints(context, lab, exercise);
    let optional = Vec::from_iter(optional_key_hint(context, exercise));
    StepHints { needed, optional }
}

fn needed_key_hints(context: &Context<'_>, lab: &Lab, exercise: &ExerciseScreen) -> Vec<KeyHint> {
    let mut hints = Vec::new();
    let may_inject = exercise.locked().is_none();
    if may_inject {
        let target = lab.target_node().map_or_default(|node| format!(" ({node})"));
        hints.push((context.hints().hint(&LEFT_RIGHT), format!("select{target}")));
        hints.extend(action_hint(context, Command::Heal, "heal"));
    }

    for offer in &exercise.page.offers {
        // The footer lists these two among the keys that all screens share.
        if matches!(offer.input, Input::Back | Input::FreePlay) {
            continue;
        }
        let key = match command_for(&offer.input) {
            Some(command) => context.hints().name(command),
            None => offer.key.clone(),
        };
        hints.push((key, offer.label.to_owned()));
    }

    for (command, label) in [
        (Command::SkipTask, "skip task"),
        (Command::Practise, "practise"),
        (Command::OpenIncident, "real outage"),
    ] {
        if exercise.offers_command(command) {
            hints.push((context.hints().name(command), label.to_owned()));
        }
    }
    hints.retain(|(key, _)| !key.is_empty());
    hints
}

/// Returns the hint for the tool that is most useful in this step.
fn optional_key_hint(context: &Context<'_>, exercise: &ExerciseScreen) -> Option<KeyHint> {
    let may_inject = exercise.locked().is_none();
    if exercise.is_over() {
        None
    } else if may_inject {
        action_hint(context, Command::Switches, "mechanisms")
    } else if exercise.picture().shows_run() {
        action_hint(context, Command::Why, "why")
    } else {
        action_hint(context, Command::Taxonomy, "failure classes")
    }
}

/// Returns the hint for an action, unless it has no key or does not work now.
fn action_hint(context: &Context<'_>, action: Command, label: &str) -> Option<KeyHint> {
    let key = context.keymap.key(action);
    if key.is_empty() || context.refusal(action).is_some() {
        return None;
    }
    Some((key, label.to_owned()))
}
