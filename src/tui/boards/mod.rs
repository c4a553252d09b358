//! The reference screen, whose tabs present results from simulation runs: the failure classes, the
//! tolerance table, the table of mechanism effects (`Remedies`) and the lattice.
//!
//! The tables read stored results, and the lattice checks its claims while it is visible. Every
//! outcome shown comes from an actual run.

mod failure_lattice;
pub(crate) mod lesson_figures;
mod mechanism_effects_table;
mod scrolling_table;
pub(crate) mod taxonomy;
mod tolerance_cells;
mod tolerance_table;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use self::failure_lattice::Lattice;
use self::mechanism_effects_table::Remedies;
use self::taxonomy::Taxonomy;
use self::tolerance_table::Table;
use crate::tui::input::Key;
use crate::tui::input::command::{ARROWS, Arrow, Command, Scope};
use crate::tui::screen::small_window::FOOTER_HEIGHT_MIN;
use crate::tui::screen::status_rows::StatusRows;
use crate::tui::screen::{Activity, Context, Host, Offer, Request, Screen, State, Wheel};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum height at which the row of tabs is shown.
const TABS_MIN_HEIGHT: u16 = 22;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tab {
    Taxonomy,
    Table,
    Remedies,
    Lattice,
}

/// The tabs in their order, each with the command that opens it and its name.
const TABS: [(Tab, Command, &str); 4] = [
    (Tab::Taxonomy, Command::Taxonomy, "failure classes"),
    (Tab::Table, Command::Table, "tolerance"),
    (Tab::Remedies, Command::Remedies, "mechanism effects"),
    (Tab::Lattice, Command::Lattice, "lattice"),
];

#[derive(Debug)]
pub(crate) struct Reference {
    tab: Tab,
    /// Set once the user has been on the taxonomy. Esc then leads there from the other tabs.
    taxonomy: Option<Taxonomy>,
    table: Table,
    remedies: Option<Remedies>,
    lattice: Option<Lattice>,
}

/// Opens a tab, with any selection and results that it had before.
pub(crate) fn open(state: &mut State, tab: Tab) {
    let is_open = state.stack.get::<Reference>().is_some();
    state.stack.close_overlays();
    let mut screen = state.stack.reopen().unwrap_or_else(|| {
        Box::new(Reference {
            tab,
            taxonomy: None,
            table: Table::default(),
            remedies: None,
            lattice: None,
        })
    });
    screen.tab = tab;
    screen.taxonomy.take_if(|_| !is_open);

    match tab {
        Tab::Taxonomy => _ = screen.taxonomy.get_or_insert_with(|| Taxonomy::new(state.lab())),
        Tab::Table => screen.table.take_selection_from(screen.taxonomy.as_ref()),
        Tab::Remedies => {
            let protocol =
                state.lab().map_or("raft", |lab| lab.session().scenario().protocol.entry().name);
            screen.remedies.take_if(|remedies| !remedies.is_of(protocol));
            screen.remedies.get_or_insert_with(|| Remedies::new(protocol));
        }
        Tab::Lattice => _ = screen.lattice.get_or_insert_default(),
    }
    state.stack.push(screen);
}

/// What each tab does.
trait Board {
    fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer, drawn: &mut Drawn);

    fn move_selection(&mut self, direction: Arrow);

    /// Opens what is selected.
    fn open(&self) -> Request;
}

impl Reference {
    fn board(&self) -> &dyn Board {
        match (self.tab, &self.taxonomy, &self.remedies, &self.lattice) {
            (Tab::Taxonomy, Some(taxonomy), ..) => taxonomy,
            (Tab::Remedies, _, Some(remedies), _) => remedies,
            (Tab::Lattice, .., Some(lattice)) => lattice,
            _ => &self.table,
        }
    }

    fn board_mut(&mut self) -> &mut dyn Board {
        match (self.tab, &mut self.taxonomy, &mut self.remedies, &mut self.lattice) {
            (Tab::Taxonomy, Some(taxonomy), ..) => taxonomy,
            (Tab::Remedies, _, Some(remedies), _) => remedies,
            (Tab::Lattice, .., Some(lattice)) => lattice,
            _ => &mut self.table,
        }
    }

    fn open_taxonomy(&mut self) -> Option<&mut Taxonomy> {
        self.taxonomy.as_mut().filter(|_| self.tab == Tab::Taxonomy)
    }

    /// Returns to the taxonomy if the user came from there, and otherwise closes the screen.
    fn go_back(&mut self) -> Vec<Request> {
        if self.tab == Tab::Taxonomy || self.taxonomy.is_none() {
            return vec![Request::Close];
        }
        self.tab = Tab::Taxonomy;
        Vec::new()
    }

    /// Draws the tabs, each with its key, and returns the other rows.
    fn draw_tabs(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> Rect {
        if area.height < TABS_MIN_HEIGHT {
            return area;
        }
        let mut row = Row::new(context.theme);
        for (tab, command, name) in TABS {
            let is_open = tab == self.tab;
            let style = if is_open { StyleRole::Selection } else { StyleRole::Muted };
            row.add(style, if is_open { "[ " } else { "  " });
            row.add_key((style, &context.keymap.key(command)), (style, name));
            row.add(style, if is_open { " ]" } else { "  " });
        }
        let (top, body) = split_top(area, 1);
        context.draw_keys(&[row], top, buf, drawn);
        body
    }
}

/// Closes the screen first, if `request` opens a run.
fn closing_for(request: Request) -> Vec<Request> {
    match request {
        Request::Notify(_) => vec![request],
        _ => vec![Request::Close, request],
    }
}

impl Screen for Reference {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let status = StatusRows::new(context, context.screen_offers(), area);
        let body = self.draw_tabs(context, status.above_footer(area), buf, drawn);
        self.board().draw(context, body, buf, drawn);
        status.draw(context, 0, area, buf, drawn);
        0
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        let (open_label, open_help, own) = match (self.tab, &self.taxonomy) {
            (Tab::Taxonomy, Some(taxonomy)) => {
                let help = "Injects the selected class, or opens the run of the selected cell.";
                (taxonomy.enter_label(), help, taxonomy.offers())
            }
            (tab, _) => {
                let strength =
                    Offer::of(Command::SwitchStrength, self.table.other_strength().title());
                let own = if tab == Tab::Table { vec![strength] } else { Vec::new() };
                ("open the run", "Opens the run behind the selected result.", own)
            }
        };
        let mut offers = vec![
            Offer::new(&[Command::Open], open_label, open_help),
            Offer::new(&[Command::Back], "leave", "Closes this page."),
        ];
        offers.extend(own);
        offers.push(Offer::new(&ARROWS, "move", "Moves the selection."));
        offers.push(Offer::new(&[Command::OpenLab], "lab", open_help));
        offers
    }

    fn handle(&mut self, command: Command, _: &mut Host<'_>) -> Option<Vec<Request>> {
        // The taxonomy has commands of its own, and gives some common ones another meaning, so it
        // goes first.
        if let Some(requests) = self.open_taxonomy().and_then(|taxonomy| taxonomy.handle(command)) {
            return Some(requests.into_iter().flat_map(closing_for).collect());
        }
        match command {
            Command::SwitchStrength if self.tab == Tab::Table => self.table.switch_strength(),
            Command::Move(direction) => self.board_mut().move_selection(direction),
            Command::Back | Command::Typed(_) => return Some(self.go_back()),
            Command::Open | Command::Run | Command::OpenLab => {
                return Some(closing_for(self.board().open()));
            }
            _ => return None,
        }
        Some(Vec::new())
    }

    /// The tabs keep their selection, and the lattice its results.
    fn is_kept(&self) -> bool {
        true
    }

    fn scope(&self) -> Scope {
        if self.tab == Tab::Taxonomy { Scope::Taxonomy } else { Scope::Table }
    }

    /// The key that quits only leaves the tab, wherever the taxonomy has its focus.
    fn command(&self, key: Key, context: &Context<'_>) -> Option<Command> {
        let command = context.keymap.command(self.scope(), key)?;
        Some(if command == Command::Quit { Command::Typed(key) } else { command })
    }

    fn click(&mut self, row: Option<usize>, _: Position, _: &mut Host<'_>) -> Vec<Request> {
        if let (Some(taxonomy), Some(row)) = (self.open_taxonomy(), row) {
            taxonomy.select(row);
        }
        Vec::new()
    }

    fn wheel(&mut self, wheel: Wheel, _: &mut Host<'_>) -> Vec<Request> {
        vec![Request::Perform(wheel.arrow())]
    }

    fn activity(&self, _: &Context<'_>) -> Activity {
        Activity::computing_if(
            self.tab == Tab::Lattice && self.lattice.as_ref().is_some_and(Lattice::is_busy),
        )
    }

    fn pauses_beneath(&self) -> bool {
        true
    }

    fn tick(
        &mut self,
        _: u64,
        out_of_time: &mut dyn FnMut() -> bool,
        _: &mut Host<'_>,
    ) -> Vec<Request> {
        while self.tab == Tab::Lattice
            && let Some(lattice) = &mut self.lattice
            && lattice.is_busy()
        {
            lattice.check_next_claim();
            if out_of_time() {
                break;
            }
        }
        Vec::new()
    }

    fn common_offer(&self, offer: Offer, _: &Context<'_>) -> Option<Offer> {
        (offer.commands != [Command::Quit]).then_some(offer)
    }

    fn needs_every_row(&self, window: Rect) -> bool {
        window.height <= FOOTER_HEIGHT_MIN
    }
}

/// Draws a title in the first row, with a note on the right if it fits; returns the other rows.
fn draw_title(theme: &Theme, title: &str, note: &str, area: Rect, buf: &mut Buffer) -> Rect {
    let (top, body) = split_top(area, 1);
    let title = Row::new(theme).say(StyleRole::Title, title.to_owned());
    title.draw(top, buf);
    Row::new(theme).say(StyleRole::Muted, note.to_owned()).draw_right(top, title.width() + 2, buf);
    body
}

#[cfg(test)]
mod tests {
    use ratatui::buffer::Cell;

    use super::*;
    use crate::tui::app;
    use crate::tui::app::draw as frame;
    use crate::tui::input::Code;
    use crate::tui::screen::State;
    use crate::tui::screen::startup_options::{StartScreen, StartupOptions};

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
            app::tick(&mut state, 0, &mut || true);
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
        assert!(!state.stack.has_overlay(), "the run of a cell is open");
        app::perform(&mut state, Command::Table);
        assert_eq!(drawn(&state), left);
    }

    #[test]
    fn the_footer_says_what_enter_does() {
        let mut state = State::new(StartScreen::Home, StartupOptions::default());
        state.open_first_run();
        for (board, does) in [(Command::Switches, "toggle"), (Command::Table, "open the run")] {
            app::perform(&mut state, board);
            let last_row: String =
                drawn(&state).content.iter().skip(120 * 35).map(Cell::symbol).collect();
            assert!(last_row.contains(&format!("Enter {does}")), "{last_row}");
            app::input(&mut state, Code::Esc);
        }
    }
}
