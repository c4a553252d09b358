//! Draws one frame from the application state, without modifying it.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Position, Rect};
use ratatui::style::{Color, Style};
use unicode_width::UnicodeWidthStr;

use super::small_window::Notice;
use super::state::{Overlay, State};
use crate::english;
use crate::lessons::course::markup::Phrase;
use crate::talks::audience_votes;
use crate::tui::input::action::Action;
use crate::tui::input::command::Command;
use crate::tui::input::command::NUDGES;
use crate::tui::lab::comparison_menu::unfinished_setting;
use crate::tui::lab::{Lab, choose_overview};
use crate::tui::manual;
use crate::tui::overlays::modal_prompts::{Ask, Prompt};
use crate::tui::overlays::{explanation, fault_variant_menu, help, palette, share_token};
use crate::tui::overview::details::Details;
use crate::tui::overview::footer::failure_class_keys;
use crate::tui::overview::side_by_side;
use crate::tui::screen_context::footer::Footer;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::screen::Offer;
use crate::tui::screen_context::{Context, OpenScreen, key_hints, run_offers, with_run_view};
use crate::tui::views::pane_layout;
use crate::tui::views::pane_layout::HEIGHT_MIN;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::views::view_inputs::{Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::cells;
use crate::tui::widgets::drawing::{clear_area, put};
use crate::tui::widgets::key_row::{KeyHint, KeySpot};
use crate::tui::widgets::paragraphs::{Prose, split_bottom, split_top, wrapped};
use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::{Row, clip};
use crate::tui::widgets::theme::{StyleRole, Theme};
use crate::tui::widgets::{key_row, menu, spans};
use crate::tui::{boards, exercise, home, incident, overview, slide, views};

/// The status message gets two rows instead of one if the screen is narrower than `.0` columns and
/// at least `.1` rows tall.
const MESSAGE_BREAKPOINTS: (u16, u16) = (110, 20);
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
    if state.presenter().is_some_and(|show| show.is_blank) {
        buf.set_style(area, Style::reset().bg(Color::Black));
        return drawn;
    }
    cells::paint(buf, area, state.theme.ink(StyleRole::Text));
    let context = state.context();
    let screen = notice.screen_area(area);
    let rest = draw_homework(&context, screen, buf);
    draw_front(state, &context, rest, buf, &mut drawn);
    // Nothing may follow the token, or a selection to the end of the window would include it.
    if state.shows_token() {
        draw_overlay(state, area, buf, &mut drawn);
    } else {
        draw_overlay(state, screen, buf, &mut drawn);
        notice.draw(&state.theme, area, buf);
    }
    state.theme.finish(area, buf);
    drawn
}

fn draw_front(
    state: &State,
    context: &Context<'_>,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    // A page leaves only one row to the footer, and a status message covers its end.
    let page = Rect { height: area.height - status_rows(state, area).min(1), ..area };
    match context.front {
        Front::Home => {
            home::draw(&state.home, state.app().showcase.as_ref(), context, page, buf, drawn);
            draw_status(state, 0, area, buf, drawn);
        }
        Front::Board(_) => {
            if let Some(Overlay::Board(board)) = state.base_overlay() {
                boards::draw(context, board, page, buf, drawn);
            }
            draw_status(state, 0, area, buf, drawn);
        }
        Front::Screen(screen) => {
            // Only a dialog leaves a run open behind it.
            if let Some(lab) = context.lab {
                let front = Front::of_run(lab, context.presenter);
                draw_front(state, &Context { front, ..*context }, area, buf, &mut Drawn::default());
            }
            screen.draw(context, area, buf, drawn);
        }
        Front::Explanation(lab) => explanation::draw(context, lab, area, buf, drawn),
        Front::Exercise(lab, lesson) => {
            _ = exercise::screen::draw(context, lab, lesson, area, buf, drawn);
        }
        Front::Manual(lab) => manual::draw(context, lab, area, buf, drawn),
        Front::Slide(..) if slide::shown(context).is_some() => {
            _ = slide::draw(context, area, buf, drawn);
        }
        // A title, the votes and the steps of an older talk are drawn by the run's own screen.
        Front::Slide(lab, _) | Front::Incident(lab) | Front::Lab(lab) => {
            let controls = key_hints::run_controls(context, lab);
            let buttons = if incident::is_shown(lab)
                && incident::draw(lab, &controls, context.theme, area, buf)
            {
                controls.buttons(context.theme, area)
            } else if !lab.details && overview::fits(area) {
                with_run_view(context, lab, |run, options| {
                    choose_overview::draw(lab, run, options, &controls, area, buf, &mut drawn.hits)
                })
            } else {
                draw_details(state, lab, area, buf, drawn)
            };
            context.add_buttons(buttons, drawn);
        }
    }
}

/// Returns the rows for the footer and the status message.
fn status_rows(state: &State, area: Rect) -> u16 {
    let is_narrow = area.width < MESSAGE_BREAKPOINTS.0 && area.height >= MESSAGE_BREAKPOINTS.1;
    let wanted = if is_narrow { 3 } else { 2 };
    // The entries of the home screen leave room at any height.
    if matches!(state.front(), Front::Home) {
        return wanted;
    }
    wanted.min(area.height.saturating_sub(HEIGHT_MIN))
}

/// Draws the status message and the footer, with `gap` rows between them.
fn draw_status(state: &State, gap: u16, area: Rect, buf: &mut Buffer, drawn: &mut Drawn) {
    let bottom = split_top(area, area.height - status_rows(state, area).max(1)).1;
    draw_status_message(state, Rect { y: bottom.y - gap, ..bottom }, buf);
    if bottom.height > 1 {
        page_footer(state).0.draw(&state.context(), bottom.inner(Margin::new(1, 0)), buf, drawn);
    }
}

/// Draws the task of an exercise above its run. Returns the rest.
fn draw_homework(context: &Context<'_>, area: Rect, buf: &mut Buffer) -> Rect {
    let is_covered = matches!(context.front, Front::Home | Front::Board(_) | Front::Explanation(_));
    let lab = context.lab.filter(|_| !is_covered);
    let Some((lab, homework)) = lab.and_then(|lab| Some((lab, lab.homework.as_ref()?))) else {
        return area;
    };
    let (style, status) = if homework.shortfall(lab.session()).is_none() {
        (
            StyleRole::Contained,
            format!("✓ SOLVED: {} hands it in.", context.keymap.key(Action::Share)),
        )
    } else {
        (
            StyleRole::Active,
            format!("NOT SOLVED (up to {}).", english::count(homework.faults, "fault")),
        )
    };
    let lines = spans::paragraph(
        StyleRole::Text,
        &format!("{status} {}", homework.task),
        usize::from(area.width) - 2,
    );
    let (own, rest) =
        split_top(area, (lines.len() as u16).min(area.height.saturating_sub(HEIGHT_MIN)));
    let own = own.inner(Margin::new(1, 0));
    draw_rows(&lines, own, &mut Canvas { buf, theme: context.theme, area });
    if !own.is_empty() && status.width() <= own.width.into() {
        put(buf, own, 0, &status, context.theme.ink(style));
    }
    rest
}

fn draw_too_small(theme: &Theme, area: Rect, buf: &mut Buffer) {
    // No other key works now.
    let hint = clip("Ctrl-c quits", area.width.into());
    put(buf, area, area.height / 2 + 1, &hint, theme.ink(StyleRole::Muted));
    views::too_small(theme, area, buf);
}

fn draw_overlay(state: &State, area: Rect, buf: &mut Buffer, drawn: &mut Drawn) {
    if !matches!(state.overlay(), None | Some(Overlay::Board(_) | Overlay::Why)) {
        drawn.rows.clear();
    }
    match state.overlay() {
        None | Some(Overlay::Board(_) | Overlay::Why) => {}
        Some(Overlay::Help(scroll)) => {
            help::draw(&state.context(), state.app().help.as_ref(), *scroll, area, buf);
        }
        Some(Overlay::Palette(palette)) => {
            *drawn = Drawn::default();
            palette::draw(&state.context(), palette, area, buf, drawn);
        }
        Some(Overlay::Glossary(lookup)) => lookup.draw(&state.theme, area, buf),
        Some(Overlay::Share(shared)) => share_token::draw(&state.context(), shared, area, buf),
        Some(Overlay::Prompt(prompt)) => draw_prompt(state, prompt, area, buf, drawn),
    }
}

/// Minimum height at which a narrow screen, such as a phone's, shows the diagram of a run.
const PORTRAIT_HEIGHT_MIN: u16 = 30;

/// Draws the detail panes, or what a screen shows that is too small for the overview.
fn draw_details(
    state: &State,
    lab: &Lab,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Vec<KeySpot> {
    let classes =
        failure_class_keys::rows(&state.keymap, &lab.faults, &state.theme, area.width - 2);
    let bar = if area.height >= CLASS_BAR_HEIGHT_MIN { classes.len() as u16 } else { 0 };
    let (panes, hits) =
        (split_top(area, area.height - status_rows(state, area) - bar).0, &mut drawn.hits);
    with_run_view(&state.context(), lab, |moment, options| {
        if !lab.zoomed && !lab.details && panes.height >= PORTRAIT_HEIGHT_MIN {
            return side_by_side::alone(&moment, options, lab.picture, panes, buf, hits);
        }
        // Without a selection, the inspector shows the leader, unless another node is the target.
        let default = lab.aimed().filter(|it| Some(*it) != lab.leader() && lab.event.is_none());
        let target = match (options.target, default) {
            (Selection::Nothing, Some(node)) => Selection::Member(node),
            (target, _) => target,
        };
        let zoomed = lab.zoomed.then_some(lab.focus);
        let details = Details { run: &moment, blames: lab.attribution.blames(), zoomed };
        details.draw(&ViewOptions { target, ..options.clone() }, panes, buf, hits);
    });
    // On a very short terminal, the message covers the panes' last row.
    clear_area(&state.theme, split_top(area, panes.height.min(area.height - 1)).1, buf);
    draw_status(state, bar, area, buf, drawn);
    let at = Rect::new(area.x + 1, area.bottom() - 1 - bar, area.width - 2, bar);
    key_row::draw(&classes, at, buf)
}

/// Draws the toast or the run's latest status message. Leaves the last row to the footer if the
/// area has more than one.
fn draw_status_message(state: &State, area: Rect, buf: &mut Buffer) {
    let theme = &state.theme;
    let rows = area.height.saturating_sub(1).max(1);
    let is_page = matches!(state.front(), Front::Home | Front::Board(_));
    let message = match (&state.toast, &state.lab) {
        (Some(toast), _) => Some((toast.text.as_str(), StyleRole::Accent)),
        // The events have the same news, so it can be left out instead of being cut.
        (None, Some(lab)) if !is_page => {
            Some((lab.status_line().text.as_str(), lab.status_line().ink)).filter(|(text, _)| {
                wrapped(&theme.tell(*text), area.width.into()).len() <= rows.into()
            })
        }
        _ => None,
    };
    if let Some((text, style)) = message {
        clear_area(&state.theme, area, buf);
        let width = usize::from(area.width);
        let mut lines = wrapped(&theme.tell(text), width);
        let last = lines.split_off(lines.len().min(usize::from(rows) - 1)).join(" ");
        lines.push(clip(&last, width).into_owned());
        for (row, line) in (0..rows).zip(&lines) {
            put(buf, area, row, line, theme.ink(style));
        }
    }
}

/// Returns the key hints that the footer has room for, as (keys, label).
pub fn footer(state: &State) -> Vec<(String, &'static str)> {
    let (footer, own) = page_footer(state);
    let offers = [own, state.context().common_offers()].concat();
    let fixed = |(key, label)| Some((key, offers.iter().find(|it| it.label == label)?.label));
    footer.row(state.size.0.saturating_sub(2).into()).into_iter().filter_map(fixed).collect()
}

/// The number of a page's own keys that get room before the common ones.
const NEEDED_KEYS: usize = 2;

/// Returns the footer of the home screen, a board or the detail panes, and its own keys.
fn page_footer(state: &State) -> (Footer, Vec<Offer>) {
    let context = state.context();
    let (mut offers, needed) = match context.front {
        Front::Home => (home::offers(&state.home, &context), usize::MAX),
        Front::Lab(lab) | Front::Slide(lab, _) | Front::Exercise(lab, _) => {
            (run_offers::of_details(lab), NEEDED_KEYS)
        }
        _ => (context.own_offers(), NEEDED_KEYS),
    };
    offers.retain(|it| context.refusal(it.commands[0]).is_none());
    let (needed, optional) = offers.split_at(offers.len().min(needed));
    (Footer::new(&context, context.key_hints(needed), context.key_hints(optional)), offers)
}

fn draw_prompt(state: &State, prompt: &Prompt, area: Rect, buf: &mut Buffer, drawn: &mut Drawn) {
    let theme = &state.theme;
    let mut prose = Prose::new(theme, area.width);
    match prompt {
        Prompt::Variant(digit) => {
            let menu = (*digit, state.app().variant_index);
            fault_variant_menu::draw(&state.context(), menu, area, buf, drawn);
        }
        Prompt::Text { ask, input, wrong } => {
            let style = if wrong.is_some() { StyleRole::Error } else { StyleRole::Accent };
            let incident = state.lab.as_ref().and_then(|lab| lab.incident.shown());
            let period = incident
                .filter(|_| *ask == Ask::Time)
                .map(|player| player.incident.describe_period());
            let in_utc = period.map(|period| format!("Go to which time? From {period}."));
            let answers =
                state.presenter().filter(|_| *ask == Ask::Hands).map(|s| s.answer_count());
            let question = in_utc.or(answers.map(audience_votes::prompt));
            prose.add_paragraph(
                0,
                style,
                wrong.as_deref().or(question.as_deref()).unwrap_or(ask.question()),
            );
            prose.add_paragraph(0, StyleRole::Accent, ">");
            draw_at_bottom(state, prose, area, buf);
            let line =
                Rect { x: area.x + 2, y: area.bottom() - 1, width: area.width - 2, height: 1 };
            let width = usize::from(line.width) - 1;
            let scroll = input.visual_scroll(width);
            let typed = input.value().chars().skip(scroll);
            // Show audience vote counts as dots while the speaker types them, so that the audience
            // cannot see how others voted.
            let typed: String = match ask {
                Ask::Hands => typed.map(|c| if c == ' ' { c } else { '•' }).collect(),
                _ => typed.collect(),
            };
            put(buf, line, 0, &typed, theme.ink(StyleRole::Text));
            let cursor = input.visual_cursor().saturating_sub(scroll).min(width) as u16;
            drawn.cursor = Some(Position::new(line.x + cursor, line.y));
        }
        Prompt::Leave(action) => {
            let (asks, how) = leave_question(state, *action);
            prose.add_paragraph(0, StyleRole::Accent, asks);
            let keys = key_row::wrap(Row::new(theme), &how, area.width.into());
            clear_area(theme, split_bottom(area, keys.len() as u16).1, buf);
            draw_at_bottom(state, prose, state.context().draw_keys(&keys, area, buf, drawn), buf);
        }
        Prompt::Branch { .. } | Prompt::Other { .. } => {
            let Some((title, items, selected)) = prompt.list(&state.app().comparison_groups) else {
                return;
            };
            let search = state.context().hints().name(Command::PALETTE);
            let nudges = NUDGES.map(|key| state.context().hints().name(key)).join(" ");
            let note = match prompt {
                Prompt::Other { items, .. }
                    if !nudges.trim().is_empty()
                        && items.get(selected).and_then(unfinished_setting).is_some() =>
                {
                    format!(" {nudges} make it smaller or larger, Enter asks for a value ")
                }
                Prompt::Other { .. } if !search.is_empty() => {
                    format!(" {search} changes any other setting ")
                }
                _ => String::new(),
            };
            let rows = menu::draw(theme, (title, &items, selected), &note, area, buf);
            *drawn = Drawn { rows, ..Drawn::default() };
        }
    }
}

/// Says what is at stake if `action` is carried out, and names the keys that answer.
fn leave_question(state: &State, action: Action) -> (&'static str, Vec<KeyHint>) {
    let [agree, save] = [action, Action::Share].map(|action| state.keymap.key(action));
    let does = if action == Action::Quit { "quit" } else { "discard it and continue" };
    let keys = [(agree, does), (save, "save the run"), ("Esc".to_owned(), "cancel")];
    let [agree, save, cancel] = keys.map(|(key, label)| (key, label.to_owned()));
    let asks = match (state.place, state.app().unsaved_work()) {
        _ if state.is_presenting() && action == Action::Quit => "End the talk?",
        (_, Some(work)) if !state.has_unsaved_run() => return (work, vec![agree, cancel]),
        _ if state.lab.as_ref().is_some_and(|lab| lab.is_only_earlier_unsaved()) => {
            "The run from before the change isn't saved yet."
        }
        (OpenScreen::Home, _) => "The open run isn't saved yet.",
        (OpenScreen::Lab, _) => "This run isn't saved yet.",
    };
    (asks, vec![agree, save, cancel])
}

/// Draws `prose` at the bottom of `area`, clearing the rows that it covers.
fn draw_at_bottom(state: &State, prose: Prose<'_>, area: Rect, buf: &mut Buffer) {
    let place = split_bottom(area, prose.height()).1;
    clear_area(&state.theme, place, buf);
    prose.draw(place, buf);
}

/// Returns text for screen readers: the current toast, or the main statement of the screen in front.
pub fn aloud(state: &State) -> String {
    let context = state.context();
    let text = match context.front {
        _ if let Some(toast) = context.toast => toast.to_owned(),
        Front::Board(_) => context
            .own_offers()
            .iter()
            .map(|it| format!("{}: {} ", context.hints().hint(&it.commands), it.says))
            .collect::<Vec<_>>()
            .concat(),
        Front::Explanation(lab) if let Some(place) = lab.selected_sentence() => {
            lab.sentences()[place].text.to_owned()
        }
        Front::Incident(lab) => incident::headline(lab).unwrap_or_default(),
        Front::Home => home::selected_description(&state.home, &context),
        Front::Screen(screen) => screen.aloud(),
        Front::Exercise(_, lesson) => lesson.page.plain(),
        Front::Manual(lab) => manual::caption(lab),
        Front::Slide(..) if let Some((_, slide)) = slide::shown(&context) => {
            let texts = [&slide.sentence].into_iter().chain(&slide.question).map(Phrase::plain);
            texts.chain([slide.picture().describe()]).collect::<Vec<_>>().join(" ")
        }
        Front::Explanation(lab) | Front::Slide(lab, _) | Front::Lab(lab) => {
            lab.status_line().text.clone()
        }
    };
    state.theme.tell(text).into_owned()
}
