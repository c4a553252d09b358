//! Draws one frame from the application state, without modifying it.
//!
//! A frame is drawn from back to front: the screen that `Front` names, the overlay (such as the
//! help or a prompt), and the notice that asks for a larger window. Most screens draw their own
//! footer. This file lays out the bottom rows of the home screen, the boards (full-screen pages
//! such as the tolerance table) and the detail panes:
//!
//! ```text
//! homework   the task that comes with the run, if any
//! panes      or the home screen, or a board
//! message    the toast (a temporary message), or else the run's status
//! class bar  the keys that inject faults, below the detail panes only
//! footer     the key hints
//! ```
//!
//! An *offer* is a group of commands that a screen lists under one label. The footer is made of
//! them.

use faultlab_course::talks::cast::RenderedCast;
use faultlab_course::talks::homework_grading;
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use ratatui::style::{Color, Style};
use unicode_width::UnicodeWidthStr;

use super::prompts::draw_prompt;
use super::small_window::Notice;
use super::state::{Overlay, State};
use crate::tui::input::command::Command;
use crate::tui::lab::{Lab, choose_overview};
use crate::tui::overlays::{explanation, help, palette_drawing, share_token};
use crate::tui::overview::details::Details;
use crate::tui::overview::footer::failure_class_keys;
use crate::tui::overview::{self, side_by_side};
use crate::tui::screen_context::footer::Footer;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::screen::Offer;
use crate::tui::screen_context::{Context, key_hints, run_offers, with_run_view};
use crate::tui::views;
use crate::tui::views::pane_layout::{self, HEIGHT_MIN};
use crate::tui::views::view_inputs::{Drawn, Hit, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::cells;
use crate::tui::widgets::drawing::{clear_area, put};
use crate::tui::widgets::key_row::{self, KeySpot};
use crate::tui::widgets::paragraphs::{split_bottom, split_top, wrapped};
use crate::tui::widgets::spans::{self, draw_rows};
use crate::tui::widgets::styled_row::clip;
use crate::tui::widgets::theme::{StyleRole, Theme};
use crate::tui::{boards, exercise, home, incident, manual, slide};

const FOOTER_ROWS: u16 = 1;
/// On a narrower screen, the status message gets two rows instead of one.
const ONE_ROW_MESSAGE_WIDTH_MIN: u16 = 110;
/// Minimum screen height for giving the status message that second row.
const TWO_ROW_MESSAGE_HEIGHT_MIN: u16 = 20;
/// Minimum screen height for showing the bar that lists the nine failure classes and their keys. It
/// applies while the detail panes or the menu of fault variants is open.
const CLASS_BAR_HEIGHT_MIN: u16 = 24;

/// Draws the whole screen and returns the positions of its clickable regions and cursor.
pub fn draw(state: &State, area: Rect, buf: &mut Buffer) -> Drawn {
    draw_with(state, Notice::of(state.front(), area), area, buf)
}

/// Draws the whole screen, with the line that asks for a larger window at the given place.
pub(super) fn draw_with(state: &State, notice: Notice, area: Rect, buf: &mut Buffer) -> Drawn {
    let mut drawn = Drawn::default();
    if pane_layout::too_small(area) {
        draw_too_small(&state.theme, area, buf);
        return drawn;
    }
    // The speaker of a talk has blanked the screen.
    if state.presenter.as_deref().is_some_and(|presenter| presenter.is_blank) {
        buf.set_style(area, Style::reset().bg(Color::Black));
        return drawn;
    }

    cells::paint(buf, area, state.theme.style(StyleRole::Text));
    let context = state.context();
    let screen = notice.screen_area(area);
    let below_homework = draw_homework(&context, screen, buf);
    draw_front(state, &context, below_homework, buf, &mut drawn);

    // The share dialog shows a replay token for the user to copy. Give it the whole window and omit
    // the notice, which a text selection to the end of the window would include.
    if state.shows_token() {
        draw_overlay(state, area, buf, &mut drawn);
    } else {
        draw_overlay(state, screen, buf, &mut drawn);
        notice.draw(&state.theme, area, buf);
    }
    state.theme.finish(area, buf);
    drawn
}

/// Draws the screen that `context.front` names, without its overlay.
fn draw_front(
    state: &State,
    context: &Context<'_>,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    // The home screen and the boards leave at most one row free, for the footer. A status message
    // is drawn over their last rows.
    let page = Rect { height: area.height - status_rows(state, area).min(1), ..area };
    match context.front {
        Front::Home => {
            home::draw(&state.home, state.app.showcase.as_ref(), context, page, buf, drawn);
            draw_status(state, 0, area, buf, drawn);
        }
        Front::Board(_) => {
            if let Some(Overlay::Board(board)) = state.base_overlay() {
                boards::draw(context, board, page, buf, drawn);
            }
            draw_status(state, 0, area, buf, drawn);
        }
        Front::Screen(screen) => {
            // If a run is open, the screen is a dialog over it. Draw the run first, and discard its
            // clickable regions.
            if let Some(lab) = context.lab {
                let front = Front::of_run(lab, context.presenter);
                let run_context = Context { front, ..*context };
                draw_front(state, &run_context, area, buf, &mut Drawn::default());
            }
            screen.draw(context, area, buf, drawn);
        }
        Front::Explanation(lab) => explanation::draw(context, lab, area, buf, drawn),
        Front::Exercise(lab, controller) => {
            _ = exercise::screen::draw(context, lab, controller, area, buf, drawn);
        }
        Front::Manual(lab) => manual::draw(context, lab, area, buf, drawn),
        Front::Slide(..) if slide::shown(context).is_some() => {
            _ = slide::draw(context, area, buf, drawn);
        }
        // A talk's title, its vote counts and the steps of a talk without slides are drawn by the
        // run's own screen.
        Front::Slide(lab, _) | Front::Incident(lab) | Front::Lab(lab) => {
            let buttons = draw_run(state, context, lab, area, buf, drawn);
            context.add_buttons(buttons, drawn);
        }
    }
}

/// Draws a run as an incident, as the overview or as the detail panes. Returns where its keys are.
fn draw_run(
    state: &State,
    context: &Context<'_>,
    lab: &Lab,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Vec<KeySpot> {
    let controls = key_hints::run_controls(context, lab);
    if incident::is_shown(lab) {
        let is_drawn = incident::draw(lab, &controls, context.theme, area, buf);
        if is_drawn {
            return controls.buttons(context.theme, area);
        }
    }
    if lab.panes.are_shown || !overview::fits(area) {
        return draw_details(state, lab, area, buf, drawn);
    }
    with_run_view(context, lab, |run, options| {
        choose_overview::draw(lab, run, options, &controls, area, buf, &mut drawn.hits)
    })
}

/// Returns the number of rows for the footer and the status message.
fn status_rows(state: &State, area: Rect) -> u16 {
    let has_two_row_message =
        area.width < ONE_ROW_MESSAGE_WIDTH_MIN && area.height >= TWO_ROW_MESSAGE_HEIGHT_MIN;
    let message_rows = if has_two_row_message { 2 } else { 1 };
    let wanted = message_rows + FOOTER_ROWS;

    // The home screen has room at any height. Other screens keep `HEIGHT_MIN` rows for themselves.
    if matches!(state.front(), Front::Home) {
        return wanted;
    }
    wanted.min(area.height.saturating_sub(HEIGHT_MIN))
}

/// Draws the status message and the footer, with `gap` rows between them.
fn draw_status(state: &State, gap: u16, area: Rect, buf: &mut Buffer, drawn: &mut Drawn) {
    let (_, bottom) = split_bottom(area, status_rows(state, area).max(1));
    draw_status_message(state, Rect { y: bottom.y - gap, ..bottom }, buf);
    if bottom.height > 1 {
        let context = state.context();
        let footer = page_footer(&context, &page_offers(state, &context));
        footer.draw(&context, bottom.inner(Margin::new(1, 0)), buf, drawn);
    }
}

/// Draws the homework's task above its run, if there is one. Returns the area below it.
fn draw_homework(context: &Context<'_>, area: Rect, buf: &mut Buffer) -> Rect {
    let is_covered = matches!(context.front, Front::Home | Front::Board(_) | Front::Explanation(_));
    if is_covered {
        return area;
    }
    let Some(lab) = context.lab else { return area };
    let Some(homework) = lab.session().homework() else { return area };

    let is_solved = homework_grading::is_solved(lab.session());
    let status = if is_solved {
        format!("✓ SOLVED: {} hands it in.", context.keymap.key(Command::Share))
    } else {
        format!("NOT SOLVED (up to {}).", english::count(homework.faults, "fault"))
    };
    let text = format!("{status} {}", homework.task);
    let lines = spans::paragraph(StyleRole::Text, &text, usize::from(area.width) - 2);

    let height = (lines.len() as u16).min(area.height.saturating_sub(HEIGHT_MIN));
    let (top, below) = split_top(area, height);
    let text_area = top.inner(Margin::new(1, 0));
    draw_rows(&lines, text_area, &mut Canvas { buf, theme: context.theme, area });

    // Draw the status again, in colour, unless it has been wrapped.
    if !text_area.is_empty() && status.width() <= text_area.width.into() {
        let style = if is_solved { StyleRole::Contained } else { StyleRole::Active };
        put(buf, text_area, 0, &status, context.theme.style(style));
    }
    below
}

fn draw_too_small(theme: &Theme, area: Rect, buf: &mut Buffer) {
    // No other key works now.
    let hint = clip("Ctrl-c quits", area.width.into());
    put(buf, area, area.height / 2 + 1, &hint, theme.style(StyleRole::Muted));
    views::too_small(theme, area, buf);
}

fn draw_overlay(state: &State, area: Rect, buf: &mut Buffer, drawn: &mut Drawn) {
    let Some(overlay) = state.overlay.as_ref() else { return };
    // `draw_front` has already drawn a board or the explanation (`Why`). Any other overlay covers
    // the screen, whose rows must then not be clickable.
    if !matches!(overlay, Overlay::Board(_) | Overlay::Why) {
        drawn.rows.clear();
    }
    match overlay {
        Overlay::Board(_) | Overlay::Why => {}
        Overlay::Help(scroll) => {
            help::draw(&state.context(), state.app.help.as_ref(), *scroll, area, buf);
        }
        Overlay::Palette(palette) => {
            *drawn = Drawn::default();
            palette_drawing::draw(&state.context(), palette, area, buf, drawn);
        }
        Overlay::Glossary(glossary) => glossary.draw(&state.theme, area, buf),
        Overlay::Share(shared) => share_token::draw(&state.context(), shared, area, buf),
        Overlay::Prompt(prompt) => draw_prompt(state, prompt, area, buf, drawn),
    }
}

/// Minimum height at which a narrow screen, such as a phone's, shows the diagram of a run.
const PORTRAIT_HEIGHT_MIN: u16 = 30;

/// Draws the detail panes, with the status and the bar of failure classes below them. A screen that
/// is too small for the overview shows this too. Returns where the bar's keys are.
fn draw_details(
    state: &State,
    lab: &Lab,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Vec<KeySpot> {
    let class_rows =
        failure_class_keys::rows(&state.keymap, &lab.run.faults, &state.theme, area.width - 2);
    let bar_height = if area.height >= CLASS_BAR_HEIGHT_MIN { class_rows.len() as u16 } else { 0 };
    let (panes, _) = split_top(area, area.height - status_rows(state, area) - bar_height);
    draw_panes(&state.context(), lab, panes, buf, &mut drawn.hits);

    // On a very short terminal, the message covers the panes' last row.
    let (_, below_panes) = split_top(area, panes.height.min(area.height - 1));
    clear_area(&state.theme, below_panes, buf);
    draw_status(state, bar_height, area, buf, drawn);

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

/// Draws the toast or the run's latest status message. Leaves the last row to the footer if the
/// area has more than one.
fn draw_status_message(state: &State, area: Rect, buf: &mut Buffer) {
    let theme = &state.theme;
    let width = usize::from(area.width);
    let rows = area.height.saturating_sub(1).max(1);
    let is_page = matches!(state.front(), Front::Home | Front::Board(_));
    let (text, style) = match (&state.toast, &state.lab) {
        (Some(toast), _) => (toast.text.as_str(), StyleRole::Accent),
        (None, Some(lab)) if !is_page => (lab.status_line.text.as_str(), lab.status_line.style),
        _ => return,
    };

    // The events pane repeats the run's status, so that can be left out instead of being cut.
    let mut lines = wrapped(&theme.substitute_names(text), width);
    if lines.len() > usize::from(rows) && state.toast.is_none() {
        return;
    }

    // The last row gets all the remaining text, clipped.
    let last_row = lines.len().min(usize::from(rows) - 1);
    let remainder = lines.split_off(last_row).join(" ");
    lines.push(clip(&remainder, width).into_owned());

    clear_area(theme, area, buf);
    for (row, line) in (0..rows).zip(&lines) {
        put(buf, area, row, line, theme.style(style));
    }
}

/// Returns the key hints that the footer has room for, as (keys, label).
#[cfg(test)]
pub(crate) fn footer(state: &State) -> Vec<(String, &'static str)> {
    let context = state.context();
    let mut offers = page_offers(state, &context);
    let width = state.window().width.saturating_sub(2);
    let visible = page_footer(&context, &offers).row(width.into());

    // A hint owns its label, so take the `'static` one from the offer that it was made from.
    offers.extend(context.common_offers());
    let mut hints = Vec::new();
    for (keys, label) in visible {
        if let Some(offer) = offers.iter().find(|offer| offer.label == label) {
            hints.push((keys, offer.label));
        }
    }
    hints
}

/// How many of a page's own offers get room in the footer before the keys that all screens share.
const PRIORITY_OFFERS_MAX: usize = 2;

/// Lists the commands of the home screen, a board or the detail panes that work now.
fn page_offers(state: &State, context: &Context<'_>) -> Vec<Offer> {
    let mut offers = match context.front {
        Front::Home => home::offers(&state.home, context),
        Front::Lab(lab) | Front::Slide(lab, _) | Front::Exercise(lab, _) => {
            run_offers::of_details(lab)
        }
        _ => context.screen_offers(),
    };
    offers.retain(|offer| context.refusal(offer.commands[0]).is_none());
    offers
}

/// Makes the footer for a page's offers. On the home screen, all of them get room first.
fn page_footer(context: &Context<'_>, offers: &[Offer]) -> Footer {
    let needed_count = match context.front {
        Front::Home => offers.len(),
        _ => offers.len().min(PRIORITY_OFFERS_MAX),
    };
    let (needed, optional) = offers.split_at(needed_count);
    Footer::new(context, context.key_hints(needed), context.key_hints(optional))
}

/// Returns text for screen readers: the current toast, or the main statement of the screen in
/// front.
pub(crate) fn aloud(state: &State) -> String {
    let context = state.context();
    let text = match context.front {
        _ if let Some(toast) = context.toast => toast.to_owned(),
        Front::Board(_) => describe_keys(&context),
        Front::Explanation(lab) if let Some(index) = lab.selected_sentence() => {
            lab.sentences()[index].text.to_owned()
        }
        Front::Incident(lab) => incident::headline(lab).unwrap_or_default(),
        Front::Home => home::selected_description(&state.home, &context),
        Front::Screen(screen) => screen.screen_reader_text(),
        Front::Exercise(_, exercise) => exercise.page.plain(),
        Front::Manual(lab) => manual::caption(lab),
        Front::Slide(..) if let Some((_, slide)) = slide::shown(&context) => describe_slide(slide),
        Front::Explanation(lab) | Front::Slide(lab, _) | Front::Lab(lab) => {
            lab.status_line.text.clone()
        }
    };
    state.theme.substitute_names(text).into_owned()
}

/// Lists the keys of the screen in front, each with what it does.
fn describe_keys(context: &Context<'_>) -> String {
    let mut descriptions = Vec::new();
    for offer in context.screen_offers() {
        let keys = context.hints().hint(&offer.commands);
        descriptions.push(format!("{keys}: {} ", offer.description));
    }
    descriptions.concat()
}

fn describe_slide(slide: &RenderedCast) -> String {
    let mut parts = vec![slide.caption.plain()];
    if let Some(question) = &slide.question {
        parts.push(question.plain());
    }
    parts.push(slide.picture().describe());
    parts.join(" ")
}
