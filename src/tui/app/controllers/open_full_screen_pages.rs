//! Opens and closes boards (full-screen pages such as the taxonomy or the tolerance table), and
//! carries out what they ask the application to do.
//!
//! The taxonomy lists the failure classes. The tolerance table, the lattice and the mechanism
//! effects (`Remedies`) compute their results, so `State` keeps them while they are closed. Each of
//! these three holds its `opener`, the board to return to. `Switches` lists the open run's
//! mechanisms.

use faultlab_lab::{RunCommand, Session};
use faultlab_protocols::mechanisms;
use faultlab_sim::Instant;

use crate::tui::app;
use crate::tui::app::state::{Overlay, State};
use crate::tui::boards::{Board, BoardRequest, Remedies, Taxonomy};
use crate::tui::input::command::Command;
use crate::tui::input::fault_keys;
use crate::tui::lab::{Lab, new_branch_message};
use crate::tui::screen_context::screen::Commands;
use crate::tui::screen_context::startup_options::{self, StartScreen};

/// Opens the full-screen page that `action` asks for, restoring any results that it computed
/// earlier.
pub(crate) fn show(state: &mut State, action: Command) {
    // Esc leads from every tab back to the taxonomy, if the user came from there.
    let taxonomy = match state.overlay.take() {
        Some(Overlay::Board(board @ Board::Taxonomy(_))) => Some(board),
        Some(Overlay::Board(board)) => put_away(state, board),
        _ => None,
    };

    let board = match action {
        Command::Taxonomy => {
            taxonomy.unwrap_or_else(|| Board::Taxonomy(Taxonomy::new(state.lab.as_deref())))
        }
        Command::Table => {
            let mut table = state.table.take().unwrap_or_default();
            table.open_from(taxonomy);
            Board::Table(table)
        }
        Command::Lattice => {
            let mut lattice = state.lattice.take().unwrap_or_default();
            lattice.opener = taxonomy;
            Board::Lattice(lattice)
        }
        Command::Remedies => {
            let protocol =
                state.scenario().map_or("raft", |scenario| scenario.protocol.entry().name);
            let cached = state.remedies.take().filter(|remedies| remedies.is_of(protocol));
            let mut remedies = cached.unwrap_or_else(|| Box::new(Remedies::new(protocol)));
            remedies.opener = taxonomy;
            Board::Remedies(remedies)
        }
        _ => Board::Switches(0),
    };
    state.overlay = Some(Overlay::Board(board));
}

/// Closes the open full-screen page, and returns to the page that opened it, if any.
pub(crate) fn go_back(state: &mut State) {
    let opener = match state.overlay.take() {
        Some(Overlay::Board(board)) => put_away(state, board),
        _ => None,
    };
    state.overlay = opener.map(Overlay::Board);
}

/// Closes all full-screen pages.
pub(crate) fn leave(state: &mut State) {
    while state.overlay.is_some() {
        go_back(state);
    }
}

/// Keeps a page's state for the next time it is opened. Returns the page that opened it, if any.
fn put_away(state: &mut State, board: Board) -> Option<Board> {
    match board {
        Board::Table(table) => state.table.insert(table).opener.take(),
        Board::Lattice(lattice) => state.lattice.insert(lattice).opener.take(),
        Board::Remedies(remedies) => state.remedies.insert(remedies).opener.take(),
        Board::Switches(_) | Board::Taxonomy(_) => None,
    }
}

/// Handles a click on a full-screen page. `row` is the index of the clickable row under the
/// pointer, if any.
pub(crate) fn click(state: &mut State, row: Option<usize>) {
    match (&mut state.overlay, row) {
        (Some(Overlay::Board(Board::Taxonomy(taxonomy))), Some(row)) => taxonomy.select(row),
        (Some(Overlay::Board(Board::Switches(_))), _) => leave(state),
        _ => {}
    }
}

/// Closes the full-screen page and opens a run. If the run cannot be opened, stays on the page and
/// shows why.
fn start_run(state: &mut State, start: Result<StartScreen, String>) {
    if start.is_ok() {
        leave(state);
    }
    state.open_or_report(start);
}

/// Toggles one of the open run's fault-tolerance mechanisms. `selected` is its index in the list.
fn toggle_mechanism(state: &mut State, selected: usize) {
    let Some(lab) = state.lab.as_deref_mut() else { return };
    let Some((switch, was_on)) = lab.run.snapshot.switches.get(selected).copied() else { return };
    let new_branch = lab.apply(RunCommand::Set { switch: switch.to_owned(), on: !was_on });
    lab.refresh();

    let on_or_off = if was_on { "off" } else { "on" };
    let confirmation = format!("Turned {on_or_off}: {}.", mechanisms::setting_title(switch));
    match new_branch {
        Some(branch) => state.show_toast(format!("{confirmation} {}", new_branch_message(&branch))),
        None => state.show_toast(confirmation),
    }
}

/// The virtual time at which a fault chosen on the taxonomy screen is injected into a new cluster.
/// By then the cluster has a leader and has served requests.
const INJECT_AT: Instant = Instant(2_000_000);

/// Starts the default cluster and injects the default fault of the failure class bound to the key
/// `digit`.
pub(in crate::tui::app) fn start_with_fault(state: &mut State, digit: char) {
    let Some(variant) = fault_keys::variants(digit).next() else { return };
    leave(state);
    let injection = Command::Inject(digit, variant.letter);
    state.discard_run(move |state| open_cluster_and_inject(state, injection));
}

fn open_cluster_and_inject(state: &mut State, injection: Command) {
    let seed = 1;
    let mut session = Session::new(startup_options::first_run(), seed);
    session.advance_to(INJECT_AT, u64::MAX);
    state.open_run(Lab::new(session, startup_options::FIRST_RUN.to_owned()));
    app::perform(state, injection);

    // The same key recreates this run, so mark it as saved. Trying the next class then needs no
    // confirmation.
    if let Some(lab) = &mut state.lab {
        lab.mark_saved();
    }
}

/// Passes a command to the open full-screen page, and carries out the request that it returns.
/// Returns `false` if the command is left to the application.
pub(crate) fn perform(state: &mut State, command: Command) -> bool {
    let switches = switch_count(state);
    let Some(Overlay::Board(board)) = state.overlay.as_mut() else { return false };
    let is_board_command = command.applies_in(board.scope()) && !command.is_global();

    match board.handle(command, switches) {
        None if is_board_command => app::keys::refuse(state),
        None => {
            // These commands open something else, which the board would cover.
            if let Command::Home | Command::Listed(_) | Command::Term(_) = command {
                leave(state);
            }
            return false;
        }
        Some(BoardRequest::Nothing) => {}
        Some(BoardRequest::Notify(message)) => state.show_toast(message),
        Some(BoardRequest::Close) => go_back(state),
        Some(BoardRequest::OpenRun(run)) => start_run(state, run),
        Some(BoardRequest::ToggleMechanism(index)) => toggle_mechanism(state, index),
        Some(BoardRequest::Inject(digit)) => start_with_fault(state, digit),
    }
    true
}

/// Lets the open full-screen page compute its results until it is time to draw the next frame.
pub(crate) fn tick(state: &mut State, out_of_time: &mut dyn FnMut() -> bool) {
    if let Some(Overlay::Board(board)) = state.overlay.as_mut() {
        board.compute_results(out_of_time);
    }
}

fn switch_count(state: &State) -> usize {
    state.lab.as_ref().map_or(0, |lab| lab.run.snapshot.switches.len())
}
