//! Boards: full-screen pages that present results from simulation runs.
//!
//! One board lists the *switches*, the mechanisms that can be turned on or off in the open run. The
//! other four are the tabs of the taxonomy screen: the failure classes, the tolerance table, the
//! table of mechanism effects (`Remedies`) and the lattice. The tables read stored results, and the
//! lattice checks its claims while it is visible. Every outcome shown comes from an actual run.
//!
//! The application passes each command to `Board::handle`, and carries out the `BoardRequest` that
//! it returns. Between frames it calls `compute_results`. An `Offer` describes a command that is
//! available now, for the footer and the help.

mod failure_lattice;
pub(crate) mod lesson_figures;
mod mechanism_effects_table;
mod mechanism_switches;
mod scrolling_table;
pub(crate) mod taxonomy;
mod tolerance_cells;
mod tolerance_table;

pub(crate) use failure_lattice::Lattice;
pub(crate) use mechanism_effects_table::Remedies;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
pub(crate) use taxonomy::Taxonomy;
pub(crate) use tolerance_table::Table;

use super::input::command::{ARROWS, Command, Scope};
use super::screen_context::screen::{Commands, Offer};
use super::screen_context::startup_options::StartScreen;
use super::widgets::paragraphs::split_top;
use super::widgets::styled_row::Row;
use super::widgets::theme::{StyleRole, Theme};
use crate::tui::input::command::Arrow;
use crate::tui::screen_context::Context;
use crate::tui::views::view_inputs::Drawn;

/// Message shown when the user presses Enter on a result that is still being simulated.
const NOT_FINISHED_MESSAGE: &str = "This run has not finished yet.";

/// Minimum height at which a page shows the row of tabs.
const TABS_MIN_HEIGHT: u16 = 22;

/// A full-screen page.
#[derive(Debug)]
pub enum Board {
    /// The list of the run's fault-tolerance mechanisms that can be toggled, with the index of the
    /// selected one.
    Switches(usize),
    /// The table of which protocols tolerate which failure classes.
    Table(Box<Table>),
    /// The diagram of which failure classes can simulate which others.
    Lattice(Box<Lattice>),
    /// The table of each fault-tolerance mechanism's effect on each failure class.
    Remedies(Box<Remedies>),
    /// The taxonomy of failure classes.
    Taxonomy(Taxonomy),
}

impl Board {
    /// Returns whether results are still being computed.
    pub(crate) fn is_busy(&self) -> bool {
        match self {
            Board::Switches(_) | Board::Table(_) | Board::Taxonomy(_) => false,
            Board::Lattice(lattice) => lattice.is_busy(),
            Board::Remedies(remedies) => remedies.is_busy(),
        }
    }

    /// Returns the footer label for Enter.
    pub(crate) const fn enter(&self) -> &'static str {
        match self {
            Board::Switches(_) => "toggle",
            Board::Table(_) | Board::Lattice(_) | Board::Remedies(_) => "open the run",
            Board::Taxonomy(taxonomy) => taxonomy.enter_label(),
        }
    }

    /// Handles a command, or returns `None` if it means nothing here. `switch_count` is the number
    /// of mechanisms in the open run.
    pub(super) fn handle(&mut self, command: Command, switch_count: usize) -> Option<BoardRequest> {
        // The taxonomy has commands of its own, and gives some common ones another meaning, so it
        // goes first.
        if let Board::Taxonomy(taxonomy) = self
            && let Some(request) = taxonomy.handle(command)
        {
            return Some(request);
        }
        match (&mut *self, command) {
            // Switch between the results for one fault and those for more than a protocol is
            // designed for.
            (Board::Table(table), Command::SwitchStrength) => table.switch_strength(),
            (_, Command::Move(direction)) => {
                self.move_selection(direction, switch_count);
            }
            (_, Command::Back) => return Some(BoardRequest::Close),
            (_, Command::Open | Command::Run) => return Some(self.open()),
            _ => return None,
        }
        Some(BoardRequest::Nothing)
    }

    pub(super) fn move_selection(&mut self, direction: Arrow, switch_count: usize) {
        match self {
            Board::Switches(selected) => match direction {
                Arrow::Up | Arrow::Left => *selected = selected.saturating_sub(1),
                Arrow::Down | Arrow::Right => {
                    *selected = (*selected + 1).min(switch_count.saturating_sub(1));
                }
            },
            Board::Table(table) => table.move_selection(direction),
            Board::Lattice(lattice) => lattice.move_selection(direction),
            Board::Remedies(remedies) => remedies.move_selection(direction),
            Board::Taxonomy(taxonomy) => taxonomy.move_selection(direction),
        }
    }

    /// Handles Enter.
    fn open(&self) -> BoardRequest {
        match self {
            Board::Switches(selected) => BoardRequest::ToggleMechanism(*selected),
            Board::Taxonomy(taxonomy) => taxonomy.open(),
            Board::Table(table) => tolerance_cells::open(table.selected_cell()),
            Board::Lattice(lattice) => {
                let run = lattice.selected_run();
                BoardRequest::OpenRun(run.unwrap_or_else(|| Err(NOT_FINISHED_MESSAGE.to_owned())))
            }
            Board::Remedies(remedies) => {
                let run = remedies.selected_run();
                BoardRequest::OpenRun(run.ok_or_else(|| "This cell has no run.".to_owned()))
            }
        }
    }

    /// Computes results until all are known or the frame must be drawn.
    pub(super) fn compute_results(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        while self.is_busy() {
            // Only the lattice computes anything. The other boards are never busy.
            if let Board::Lattice(lattice) = self {
                lattice.check_next_claim();
            }
            if out_of_time() {
                return;
            }
        }
    }
}

impl Commands for Board {
    fn scope(&self) -> Scope {
        if matches!(self, Board::Taxonomy(_)) { Scope::Taxonomy } else { Scope::Table }
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        let open_help = match self {
            Board::Switches(_) => "Turns the selected mechanism on or off.",
            Board::Taxonomy(_) => {
                "Injects the selected class, or opens the run of the selected cell."
            }
            _ => "Opens the run behind the selected result.",
        };
        let mut offers = vec![
            Offer::new(&[Command::Open], self.enter(), open_help),
            Offer::new(&[Command::Back], "leave", "Closes this page."),
        ];
        match self {
            Board::Taxonomy(taxonomy) => offers.extend(taxonomy.offers()),
            Board::Table(table) => {
                offers.push(Offer::of(Command::SwitchStrength, table.other_strength().title()));
            }
            _ => {}
        }
        offers.push(Offer::new(&ARROWS, "move", "Moves the selection."));
        if !matches!(self, Board::Switches(_)) {
            offers.push(Offer::new(&[Command::OpenLab], "lab", open_help));
        }
        offers
    }
}

/// Draws a board, below the row of tabs if it has one.
pub(super) fn draw(
    context: &Context<'_>,
    board: &Board,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let area = draw_tabs(context, board, area, buf, drawn);
    match board {
        Board::Switches(selected) => mechanism_switches::draw(context, *selected, area, buf),
        Board::Table(table) => table.draw(context.theme, area, buf),
        Board::Lattice(lattice) => lattice.draw(context.theme, area, buf),
        Board::Remedies(remedies) => remedies.draw(context.theme, area, buf),
        Board::Taxonomy(taxonomy) => taxonomy.draw(context, area, buf, drawn),
    }
}

/// Draws the tabs of the taxonomy screen, each with its key, and returns the other rows.
fn draw_tabs(
    context: &Context<'_>,
    board: &Board,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Rect {
    if area.height < TABS_MIN_HEIGHT || matches!(board, Board::Switches(_)) {
        return area;
    }
    let tabs = [
        (Command::Taxonomy, "failure classes", matches!(board, Board::Taxonomy(_))),
        (Command::Table, "tolerance", matches!(board, Board::Table(_))),
        (Command::Remedies, "mechanism effects", matches!(board, Board::Remedies(_))),
        (Command::Lattice, "lattice", matches!(board, Board::Lattice(_))),
    ];
    let mut row = Row::new(context.theme);
    for (action, name, is_open) in tabs {
        let style = if is_open { StyleRole::Selection } else { StyleRole::Muted };
        row.add(style, if is_open { "[ " } else { "  " });
        row.add_key((style, &context.keymap.key(action)), (style, name));
        row.add(style, if is_open { " ]" } else { "  " });
    }
    let (top, body) = split_top(area, 1);
    context.draw_keys(&[row], top, buf, drawn);
    body
}

/// Draws a title in the first row, with a note on the right if it fits; returns the other rows.
fn draw_title(theme: &Theme, title: &str, note: &str, area: Rect, buf: &mut Buffer) -> Rect {
    let (top, body) = split_top(area, 1);
    let title = Row::new(theme).say(StyleRole::Title, title.to_owned());
    title.draw(top, buf);
    Row::new(theme).say(StyleRole::Muted, note.to_owned()).draw_right(top, title.width() + 2, buf);
    body
}

/// What a full-screen page asks the application to do in response to a command.
pub(super) enum BoardRequest {
    Nothing,
    Notify(&'static str),
    Close,
    /// Open this run, or show the error message if it could not be created.
    OpenRun(Result<StartScreen, String>),
    /// Toggle the mechanism with this index.
    ToggleMechanism(usize),
    /// Start a new cluster and inject a fault of the failure class bound to this digit key.
    Inject(char),
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tui::app;
    use crate::tui::app::controllers::open_full_screen_pages::tick;
    use crate::tui::app::draw as frame;
    use crate::tui::app::state::State;
    use crate::tui::input::Code;
    use crate::tui::screen_context::startup_options::{StartScreen, StartupOptions};

    fn drawn(state: &State) -> Buffer {
        let area = Rect::new(0, 0, 120, 36);
        let mut buf = Buffer::empty(area);
        frame::draw(state, area, &mut buf);
        buf
    }

    #[test]
    #[ignore = "slow"]
    fn reopened_board_keeps_its_state() {
        let mut state = State::new(StartScreen::Home, StartupOptions::default());
        for board in [Command::Table, Command::Lattice] {
            app::perform(&mut state, board);
            let fresh = drawn(&state);
            tick(&mut state, &mut || true);
            app::input(&mut state, Code::Right);
            app::input(&mut state, Code::Down);
            let left = drawn(&state);
            assert_ne!(left, fresh);
            app::input(&mut state, Code::Esc);
            app::perform(&mut state, board);
            assert_eq!(drawn(&state), left, "{board:?}");
            app::input(&mut state, Code::Esc);
        }
        app::perform(&mut state, Command::Table);
        let left = drawn(&state);
        app::input(&mut state, Code::Enter);
        assert!(state.overlay.is_none(), "the run of a cell is open");
        app::perform(&mut state, Command::Table);
        assert_eq!(drawn(&state), left);
    }

    #[test]
    fn the_footer_says_what_enter_does() {
        let mut state = State::new(StartScreen::Home, StartupOptions::default());
        state.open_first_run();
        for (board, does) in [(Command::Switches, "toggle"), (Command::Table, "open the run")] {
            app::perform(&mut state, board);
            assert!(frame::footer(&state).contains(&("Enter".to_owned(), does)));
            app::input(&mut state, Code::Esc);
        }
    }
}
