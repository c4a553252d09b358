//! The menu of the branches of a run's history.

use faultlab_lab::Session;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use crate::tui::dialogs::list;
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::screen::buttons::{self, Button, LIST_BUTTONS};
use crate::tui::screen::{Context, Host, Layer, Request, Screen, Wheel};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::menu;

#[derive(Debug)]
pub(crate) struct BranchMenu {
    /// A description of each branch, in the order in which the session lists them.
    rows: Vec<String>,
    selected: usize,
}

impl BranchMenu {
    pub(crate) fn new(session: &Session) -> BranchMenu {
        let mut rows = Vec::new();
        for (name, fork, end) in session.branches() {
            rows.push(match fork {
                Some(fork) => format!("{name}: from {} to {}", fork.at, end.at),
                None => format!("{name}: up to {}", end.at),
            });
        }
        BranchMenu { rows, selected: 0 }
    }
}

impl Screen for BranchMenu {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let title = " Switch to which branch? ";
        let rows = menu::draw(context.theme, title, &self.rows, self.selected, "", area, buf);
        *drawn = Drawn { rows, ..Drawn::default() };
        0
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        if command != Command::Open {
            return list::handle(command, &mut self.selected, self.rows.len());
        }
        let branch = host.get_mut::<Lab>()?.switch_branch(self.selected);
        Some(vec![Request::Close, Request::Notify(format!("Switched to {branch}."))])
    }

    fn layer(&self) -> Layer {
        Layer::Dialog
    }

    fn is_prompt(&self) -> bool {
        true
    }

    fn click(&mut self, row: Option<usize>, _: Position, _: &mut Host<'_>) -> Vec<Request> {
        list::click(row, &mut self.selected)
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        list::wheel(wheel, host)
    }

    fn buttons(&self, _: &Context<'_>) -> Vec<Button> {
        buttons::of_dialog(buttons::fixed(&LIST_BUTTONS))
    }
}
