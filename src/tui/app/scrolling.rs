//! Scrolls whatever is in front, by the wheel or by keys.
//!
//! Manual mode (the user delivers each message) and the explanation of a failure each have a scroll
//! offset. The sequence diagram of an ordinary run scrolls by moving its selection instead.

use faultlab_sim::EventId;
use ratatui::buffer::Buffer;

use super::controllers::drive_lesson;
use super::{draw, keys, perform};
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::Code;
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::lab::incident_player::Page;
use crate::tui::overlays::modal_prompts::Prompt;
use crate::tui::screen_context::front::Front;
use crate::tui::views::view_inputs::{Hit, Pane, Selection};

/// Number of rows scrolled per wheel notch.
const WHEEL_ROWS: isize = 3;
/// Number of rows by which a key scrolls a sequence diagram. As few rows as this may be visible.
pub(super) const DIAGRAM_ROWS: isize = 5;

/// Handles a notch of the wheel over `pane`. A text moves by some rows, and a selection by one.
pub(super) fn wheel(state: &mut State, pane: Option<Pane>, is_up: bool) {
    let rows = if is_up { -WHEEL_ROWS } else { WHEEL_ROWS };
    let arrow = if is_up { Command::UP } else { Command::DOWN };
    match (state.overlay.as_ref(), state.front()) {
        (Some(Overlay::Help(_)), _) => {
            for _ in 0..WHEEL_ROWS {
                perform(state, arrow);
            }
        }
        // These overlays have nothing to scroll.
        (Some(Overlay::Share(_) | Overlay::Prompt(Prompt::Text { .. } | Prompt::Leave(_))), _) => {}
        // These overlays handle keys and not commands, so press an arrow key.
        (Some(Overlay::Palette(_) | Overlay::Glossary(_) | Overlay::Prompt(_)), _) => {
            let arrow_key = if is_up { Code::Up } else { Code::Down };
            keys::handle(state, arrow_key.into());
        }
        (_, Front::Incident(lab))
            if lab.incident.shown().is_some_and(|player| player.page == Page::Explanation) =>
        {
            perform(state, if is_up { Command::PAGE_UP } else { Command::PAGE_DOWN });
        }
        (_, Front::Home | Front::Board(_) | Front::Incident(_)) => perform(state, arrow),
        (_, Front::Screen(_)) => {
            state.with_screen(|screen, context| screen.scroll_by(rows, context));
        }
        (_, Front::Manual(_)) => scroll_diagram(state, rows),
        (_, Front::Explanation(_)) => scroll_explanation(state, rows, arrow),
        (_, Front::Exercise(..) | Front::Slide(..) | Front::Lab(_)) => {
            scroll_exercise_or_pane(state, pane, rows);
        }
    }
}

/// Scrolls the selected sentence's evidence. At its end, `arrow` selects the adjacent sentence.
fn scroll_explanation(state: &mut State, rows: isize, arrow: Command) {
    let Some(lab) = &state.lab else { return };
    let scroll_before = lab.why.cursor.scroll;
    scroll_diagram(state, rows);

    if let Some(lab) = &state.lab
        && lab.why.cursor.scroll == scroll_before
        && lab.selected_sentence().is_some()
    {
        perform(state, arrow);
    }
}

/// Scrolls an exercise's text if that can scroll, and otherwise focuses `pane` and scrolls the run.
fn scroll_exercise_or_pane(state: &mut State, pane: Option<Pane>, rows: isize) {
    if drive_lesson::scroll(state, rows) {
        return;
    }
    if let Some(pane) = pane
        && let Some(lab) = state.shown_lab()
    {
        focus_pane(lab, pane);
    }
    scroll_run(state, rows);
}

/// Moves the keyboard focus to `pane` if the detail panes are shown. In the overview, the focus
/// stays on the diagram.
pub(super) fn focus_pane(lab: &mut Lab, pane: Pane) {
    if lab.panes.are_shown && lab.panes.focus != pane {
        lab.panes.focus = pane;
        lab.panes.scroll = 0;
    }
}

/// Scrolls manual mode or the explanation. Their length is known only when they are drawn, so this
/// compares the frames before and after, and undoes a step that has changed nothing.
pub(super) fn scroll_diagram(state: &mut State, rows: isize) {
    let frame_before = draw_off_screen(state);
    shift_diagram(state, rows);
    if draw_off_screen(state) == frame_before {
        shift_diagram(state, -rows);
    }
}

/// Changes the scroll offset of manual mode or the explanation, without checking its bounds.
fn shift_diagram(state: &mut State, rows: isize) {
    let is_manual = matches!(state.front(), Front::Manual(_));
    let Some(lab) = &mut state.lab else { return };
    if is_manual {
        lab.manual.scroll += rows;
    } else {
        lab.why.cursor.scroll += rows;
    }
}

fn draw_off_screen(state: &State) -> Buffer {
    let mut buf = Buffer::empty(state.window());
    draw::draw(state, buf.area, &mut buf);
    buf
}

/// Scrolls the sequence diagram, or else the focused pane.
pub(super) fn scroll_run(state: &mut State, rows: isize) {
    let is_diagram_shown = select_row(state, rows);
    if !is_diagram_shown && let Some(lab) = state.shown_lab() {
        lab.scroll_by(rows);
    }
}

/// Moves the selection in the sequence diagram by `rows`, upwards if that is negative. Moving past
/// the last row resumes following the run. Returns whether the diagram is shown.
pub(super) fn select_row(state: &mut State, rows: isize) -> bool {
    let events = diagram_events(&state.drawn.hits);
    let Some(lab) = state.shown_lab() else { return false };
    if !lab.shows_sequence_diagram() || events.is_empty() {
        return false;
    }

    let selected = events.iter().position(|event| Some(*event) == lab.run.event);
    let is_up = rows < 0;
    let distance = rows.unsigned_abs();
    lab.run.event = match selected {
        Some(index) if is_up => Some(events[index.saturating_sub(distance)]),
        Some(index) => events.get(index + distance).copied(),
        None if is_up => events.last().copied(),
        None => None,
    };
    true
}

/// Lists the events that the sequence diagram shows, from top to bottom.
fn diagram_events(hits: &[Hit]) -> Vec<EventId> {
    let mut events = Vec::new();
    for hit in hits {
        if hit.pane == Pane::Grid
            && let Selection::Record(id) = hit.target
        {
            events.push(id);
        }
    }
    // An event and its explanation are two rows with the same event ID. Count them once, so that
    // each key press selects a different event.
    events.dedup();
    events
}
