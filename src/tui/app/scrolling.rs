//! Scrolls whatever is in front, by the wheel or by keys.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::controllers::drive_lesson;
use super::{draw, keys, perform};
use crate::sim::EventId;
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::Code;
use crate::tui::input::command::{Command, PAGES};
use crate::tui::lab::incident_player::Page;
use crate::tui::overlays::modal_prompts::Prompt;
use crate::tui::screen_context::front::Front;
use crate::tui::views::view_inputs::{Pane, Selection};

/// Number of rows scrolled per wheel notch.
const WHEEL_ROWS: isize = 3;
/// Number of rows by which a key scrolls a sequence diagram, which can be as low as that.
pub(super) const DIAGRAM_ROWS: isize = 5;

/// Handles a notch of the wheel over `pane`. A text moves by some rows, and a selection by one.
pub(super) fn wheel(state: &mut State, pane: Option<Pane>, is_up: bool) {
    let (rows, arrow, code) = if is_up {
        (-WHEEL_ROWS, Command::UP, Code::Up)
    } else {
        (WHEEL_ROWS, Command::DOWN, Code::Down)
    };
    match (state.overlay(), state.front()) {
        (Some(Overlay::Help(_)), _) => (0..WHEEL_ROWS).for_each(|_| perform(state, arrow)),
        (Some(Overlay::Share(_) | Overlay::Prompt(Prompt::Text { .. } | Prompt::Leave(_))), _) => {}
        (Some(Overlay::Palette(_) | Overlay::Glossary(_) | Overlay::Prompt(_)), _) => {
            keys::handle(state, code.into());
        }
        (_, Front::Incident(lab))
            if lab.incident.shown().is_some_and(|it| it.page == Page::Explanation) =>
        {
            perform(state, PAGES[usize::from(!is_up)]);
        }
        (_, Front::Home | Front::Board(_) | Front::Incident(_)) => perform(state, arrow),
        (_, Front::Screen(_)) => _ = state.with_screen(|it, context| it.scroll_by(rows, context)),
        (_, Front::Manual(_)) => scroll_diagram(state, rows),
        (_, Front::Explanation(lab)) => {
            let before = lab.why.cursor.scroll;
            scroll_diagram(state, rows);
            // Beyond a sentence's evidence comes the next sentence.
            if state.lab.as_ref().is_some_and(|lab| {
                lab.why.cursor.scroll == before && lab.selected_sentence().is_some()
            }) {
                perform(state, arrow);
            }
        }
        (_, Front::Exercise(..) | Front::Slide(..) | Front::Lab(_)) => {
            if drive_lesson::scroll(state, rows) {
                return;
            }
            if let (Some(lab), Some(pane)) = (state.shown_lab(), pane)
                && lab.focus != pane
                && lab.details
            {
                (lab.focus, lab.scroll) = (pane, 0);
            }
            scroll_run(state, rows);
        }
    }
}

/// Scrolls manual mode or the explanation. Only drawing them tells where they end, so a step that
/// changes nothing is taken back.
pub(super) fn scroll_diagram(state: &mut State, rows: isize) {
    let is_manual = matches!(state.front(), Front::Manual(_));
    let mut moved = |by: isize| {
        if let Some(lab) = &mut state.lab {
            *if is_manual { &mut lab.manual.scroll } else { &mut lab.why.cursor.scroll } += by;
        }
        let mut buf = Buffer::empty(Rect::new(0, 0, state.size.0, state.size.1));
        draw::draw(state, buf.area, &mut buf);
        buf
    };
    if moved(0) == moved(rows) {
        moved(-rows);
    }
}

/// Scrolls the sequence diagram, or else the focused pane.
pub(super) fn scroll_run(state: &mut State, rows: isize) {
    if !select_row(state, rows < 0, rows.unsigned_abs())
        && let Some(lab) = state.shown_lab()
    {
        lab.scroll_by(rows);
    }
}

/// Moves the selection in the sequence diagram up or down by `by` rows. Moving past the last row
/// resumes following the run. Returns whether the diagram is shown.
pub(super) fn select_row(state: &mut State, up: bool, by: usize) -> bool {
    let rows = state.drawn.hits.iter().filter_map(|hit| match hit.target {
        Selection::Record(id) if hit.pane == Pane::Grid => Some(id),
        _ => None,
    });
    let mut rows: Vec<EventId> = rows.collect();
    // In the sequence diagram, an event and its explanation are two rows with the same event ID.
    // Count them once, so that each key press selects a different event.
    rows.dedup();
    let Some(lab) = state.shown_lab().filter(|lab| lab.shows_rows()) else { return false };
    let Some(last) = rows.last() else { return false };
    let here = lab.event.and_then(|id| rows.iter().position(|row| *row == id));
    lab.event = match (here, up) {
        (None, true) => Some(*last),
        (Some(here), true) => Some(rows[here.saturating_sub(by)]),
        (here, false) => here.and_then(|here| rows.get(here + by)).copied(),
    };
    true
}
