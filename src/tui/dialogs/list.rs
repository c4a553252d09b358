//! The keys and clicks of a dialog that is a list to choose from.

use super::passes_prompt;
use crate::tui::input::command::Command;
use crate::tui::screen::{Host, Request, Wheel};
use crate::tui::widgets::scroll::{self, PAGE_ROWS};

/// Moves the selection among `count` rows, or closes the dialog. Ignores the lab's commands.
pub(crate) fn handle(command: Command, selected: &mut usize, count: usize) -> Option<Vec<Request>> {
    let rows = match command {
        Command::Back | Command::StepBack => return Some(vec![Request::Close]),
        _ if command == Command::Quit || passes_prompt(command) => return None,
        Command::UP => -1,
        Command::DOWN => 1,
        Command::PAGE_UP => -PAGE_ROWS,
        Command::PAGE_DOWN => PAGE_ROWS,
        Command::Beginning => -(count as isize),
        Command::Frontier => count as isize,
        _ => 0,
    };
    *selected = scroll::by(*selected, rows, count.saturating_sub(1));
    Some(Vec::new())
}

/// Chooses the clicked row, or closes the dialog after a click beside the rows.
pub(crate) fn click(row: Option<usize>, selected: &mut usize) -> Vec<Request> {
    let Some(row) = row else { return vec![Request::Close] };
    *selected = row;
    vec![Request::Perform(Command::Open)]
}

/// Moves the selection by one row, as an arrow key does.
pub(crate) fn wheel(wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
    host.clear_toast();
    vec![Request::Perform(wheel.arrow())]
}
