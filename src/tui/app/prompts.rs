//! Draws the open prompt: a question, a text field or a list.
//!
//! `Prompt::Comparison` is the menu of comparisons, and `Prompt::Leave` asks before unsaved work is
//! lost.

use std::borrow::Cow;

use faultlab_course::talks::audience_votes;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use tui_input::Input;

use super::state::State;
use crate::tui::input::command::{Command, SMALLER_LARGER};
use crate::tui::lab::Lab;
use crate::tui::lab::comparison_menu::MenuRow;
use crate::tui::overlays::fault_variant_menu;
use crate::tui::overlays::modal_prompts::{Prompt, PromptList, PromptPurpose};
use crate::tui::screen_context::Context;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::drawing::{clear_area, put};
use crate::tui::widgets::key_row::{self, KeyHint};
use crate::tui::widgets::menu;
use crate::tui::widgets::paragraphs::{Prose, split_bottom};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

pub(super) fn draw_prompt(
    state: &State,
    prompt: &Prompt,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    match prompt {
        Prompt::Variant(digit) => {
            let selected = state.app.variant_index;
            fault_variant_menu::draw(&state.context(), *digit, selected, area, buf, drawn);
        }
        Prompt::Text { purpose, input, error } => {
            draw_question(state, *purpose, error.as_deref(), area, buf);
            drawn.cursor = Some(draw_typed_text(&state.theme, *purpose, input, area, buf));
        }
        Prompt::Leave(action) => draw_leave_prompt(state, *action, area, buf, drawn),
        Prompt::Branch { .. } | Prompt::Comparison { .. } => {
            draw_list_prompt(state, prompt, area, buf, drawn);
        }
    }
}

/// Draws a text prompt's question, or the error in its last answer, and a `>` in the last row.
fn draw_question(
    state: &State,
    ask: PromptPurpose,
    error: Option<&str>,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut prose = Prose::new(&state.theme, area.width);
    match error {
        Some(error) => prose.add_paragraph(0, StyleRole::Error, error),
        None => prose.add_paragraph(0, StyleRole::Accent, &question(state, ask)),
    }
    prose.add_paragraph(0, StyleRole::Accent, ">");
    draw_at_bottom(state, prose, area, buf);
}

/// Returns a text prompt's question, adapted to the open incident or talk.
fn question(state: &State, ask: PromptPurpose) -> Cow<'static, str> {
    let player = state.lab.as_ref().and_then(|lab| lab.incident.shown());
    match ask {
        PromptPurpose::Time if let Some(player) = player => {
            format!("Go to which time? From {}.", player.incident.describe_period()).into()
        }
        PromptPurpose::VOTE_COUNTS if let Some(presenter) = state.presenter.as_deref() => {
            audience_votes::prompt(presenter.answer_count()).into()
        }
        _ => ask.question().into(),
    }
}

/// Draws what the user has typed after the `>` in the last row. Returns the cursor's position.
fn draw_typed_text(
    theme: &Theme,
    ask: PromptPurpose,
    input: &Input,
    area: Rect,
    buf: &mut Buffer,
) -> Position {
    const MARKER_WIDTH: u16 = 2; // "> "
    let line = Rect {
        x: area.x + MARKER_WIDTH,
        y: area.bottom() - 1,
        width: area.width - MARKER_WIDTH,
        height: 1,
    };
    // Leave the last column for the cursor.
    let width = usize::from(line.width) - 1;
    let scroll = input.visual_scroll(width);

    // Show audience vote counts as dots while the speaker types them, so that the audience cannot
    // see how others voted.
    let visible = input.value().chars().skip(scroll);
    let text: String = match ask {
        PromptPurpose::VOTE_COUNTS => visible.map(|c| if c == ' ' { c } else { '•' }).collect(),
        _ => visible.collect(),
    };
    put(buf, line, 0, &text, theme.style(StyleRole::Text));

    let cursor = input.visual_cursor().saturating_sub(scroll).min(width) as u16;
    Position::new(line.x + cursor, line.y)
}

/// Draws the menu of branches or of comparisons.
fn draw_list_prompt(
    state: &State,
    prompt: &Prompt,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let Some(PromptList { title, items, selected }) = prompt.list() else {
        return;
    };
    let note = comparison_note(&state.context(), prompt, selected).unwrap_or_default();
    let rows = menu::draw(&state.theme, title, &items, selected, &note, area, buf);
    *drawn = Drawn { rows, ..Drawn::default() };
}

/// Returns the note on the menu of comparisons, which names the keys that change a setting.
fn comparison_note(context: &Context<'_>, prompt: &Prompt, selected: usize) -> Option<String> {
    let Prompt::Comparison { items, .. } = prompt else { return None };

    let needs_value = items.get(selected).and_then(MenuRow::number).is_some();
    let nudge_keys = SMALLER_LARGER.map(|command| context.hints().name(command)).join(" ");
    if needs_value && !nudge_keys.trim().is_empty() {
        return Some(format!(" {nudge_keys} make it smaller or larger, Enter asks for a value "));
    }

    let search_key = context.hints().name(Command::Palette);
    if search_key.is_empty() {
        return None;
    }
    Some(format!(" {search_key} changes any other setting "))
}

fn draw_leave_prompt(
    state: &State,
    action: Command,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let theme = &state.theme;
    let question = leave_question(state, action);

    let key_rows = key_row::wrap(Row::new(theme), &question.answers, area.width.into());
    let (_, keys_area) = split_bottom(area, key_rows.len() as u16);
    clear_area(theme, keys_area, buf);
    let above_keys = state.context().draw_keys(&key_rows, area, buf, drawn);

    let mut prose = Prose::new(theme, area.width);
    prose.add_paragraph(0, StyleRole::Accent, question.text);
    draw_at_bottom(state, prose, above_keys, buf);
}

struct LeaveQuestion {
    text: &'static str,
    answers: Vec<KeyHint>,
}

/// Says what is at stake if `action` is carried out, and names the keys that answer.
fn leave_question(state: &State, action: Command) -> LeaveQuestion {
    let is_quit = action == Command::Quit;
    let agree_label = if is_quit { "quit" } else { "discard it and continue" };
    let agree = (state.keymap.key(action), agree_label.to_owned());
    let save = (state.keymap.key(Command::Share), "save the run".to_owned());
    let cancel = ("Esc".to_owned(), "cancel".to_owned());

    if is_quit && state.is_presenting() {
        return LeaveQuestion { text: "End the talk?", answers: vec![agree, save, cancel] };
    }
    // Only a case or a design would be lost, so there is no run to save.
    if let Some(text) = state.app.unsaved_work()
        && !state.has_unsaved_run()
    {
        return LeaveQuestion { text, answers: vec![agree, cancel] };
    }
    let text = if state.lab.as_deref().is_some_and(Lab::is_only_earlier_unsaved) {
        "The run from before the change isn't saved yet."
    } else if state.is_in_lab() {
        "This run isn't saved yet."
    } else {
        "The open run isn't saved yet."
    };
    LeaveQuestion { text, answers: vec![agree, save, cancel] }
}

/// Draws `prose` at the bottom of `area`, clearing the rows that it covers.
fn draw_at_bottom(state: &State, prose: Prose<'_>, area: Rect, buf: &mut Buffer) {
    let (_, bottom) = split_bottom(area, prose.height());
    clear_area(&state.theme, bottom, buf);
    prose.draw(bottom, buf);
}
