//! The open terminal's screen and keyboard, which go on working while the state is busy.

use std::io::{self, Stdout};
use std::mem::ManuallyDrop;
use std::time::{Duration, Instant};

use ratatui::Terminal;
use ratatui::backend::{Backend, CrosstermBackend};
use ratatui::buffer::CellDiffOption;
use ratatui::layout::Rect;

use super::backlog::Backlog;
use super::worker::{self, Wait, Work};
use crate::tui::app::controllers::open_home_selection;
use crate::tui::app::draw;
use crate::tui::app::state::{OpenScreen, Overlay, State};
use crate::tui::input::keymap::Keymap;
use crate::tui::input::{Input, paste_detection};

/// Keys that are pressed during a shorter wait count as typing ahead. After a longer one, they may
/// be dropped, because an impatient user has probably repeated a key.
const TYPING_AHEAD_MAX: Duration = Duration::from_millis(300);

/// The terminal to draw on. It is never dropped, because ratatui shows the cursor on drop and
/// panics if the terminal has been closed.
pub(super) type Screen = ManuallyDrop<Terminal<CrosstermBackend<Stdout>>>;

pub(super) struct Console {
    pub screen: Screen,
    input: Input,
    pub backlog: Backlog,
    /// The row on which a wait has been shown since the last frame. It is empty if none has.
    wait_row: Rect,
}

impl Console {
    pub fn open(keymap: &Keymap) -> io::Result<Console> {
        Ok(Console {
            screen: Screen::new(Terminal::new(CrosstermBackend::new(io::stdout()))?),
            input: Input::open(keymap)?,
            backlog: Backlog::default(),
            wait_row: Rect::ZERO,
        })
    }

    /// Returns `false` if the terminal has closed.
    pub async fn wait_for_input(&mut self) -> bool {
        if !self.backlog.events.is_empty() {
            return true;
        }
        let received = self.input.next_timed(&mut self.backlog.events).await;
        received > 0
    }

    /// Turns the backlog's events into keys and pasted text.
    pub async fn split_input(&mut self) {
        let items = paste_detection::detect_pastes(&mut self.input, &mut self.backlog.events).await;
        self.backlog.items.extend(items);
    }

    /// Does the work of one key. If that outlasts a frame, shows the wait, and lets Esc stop it. Returns
    /// whether a redraw is needed, apart from what the work itself has changed.
    pub fn carry_out(&mut self, state: &mut State, work: &mut Work<'_>) -> bool {
        let began = Instant::now();
        let first_new_event = self.backlog.events.len();
        let mut has_loaded_entries = false;
        let mut work_and_load = |state: &mut State| {
            work(state);
            has_loaded_entries = load_home_entries(state);
        };
        let has_stopped = worker::run(state, &mut work_and_load, &mut |wait| {
            self.input.take_ready(&mut self.backlog.events);
            if self.backlog.asks_to_stop(first_new_event) {
                wait.stop();
            }
            self.show_wait(wait);
        });

        let is_long_wait = began.elapsed() > TYPING_AHEAD_MAX;
        if has_stopped || (is_long_wait && state.keys_can_skip()) {
            self.input.take_ready(&mut self.backlog.events);
            let is_escape_due = !has_stopped;
            self.backlog.forget_unseen(is_escape_due);
        }

        let has_shown_wait = !self.wait_row.is_empty();
        has_loaded_entries || has_shown_wait
    }

    /// Advances the state. A screen shows its own progress, so a wait is shown only if a key is waiting.
    pub fn tick(&mut self, state: &mut State, real: Duration) {
        worker::tick(state, real, &mut |wait| {
            self.input.take_ready(&mut self.backlog.events);
            if self.backlog.has_key() {
                self.show_wait(wait);
            }
        });
    }

    /// Writes the wait over the last frame, without ratatui's knowledge.
    fn show_wait(&mut self, wait: &Wait) {
        // The work cannot be abandoned here, so a closed terminal is left to the next frame.
        let Ok(size) = self.screen.size() else { return };
        let line = wait.line(size.into());
        self.wait_row = line.area;
        let cells = line.area.positions().map(|at| (at.x, at.y, &line[at]));
        let backend = self.screen.backend_mut();
        if backend.draw(cells).is_ok() {
            let _ = backend.flush();
        }
    }

    pub fn draw(&mut self, state: &mut State) -> io::Result<()> {
        tui_logger::move_events();
        let wait_row = std::mem::take(&mut self.wait_row);
        self.screen.draw(|frame| {
            let area = frame.area();
            state.drawn = draw::draw(state, area, frame.buffer_mut());
            state.size = (area.width, area.height);
            if let Some(cursor) = state.drawn.cursor {
                frame.set_cursor_position(cursor);
            }
            // ratatui does not know that the wait has overwritten these cells.
            for at in wait_row.intersection(area).positions() {
                frame.buffer_mut()[at].set_diff_option(CellDiffOption::AlwaysUpdate);
            }
        })?;
        Ok(())
    }
}

/// Loads the entries of the home screen and the palette, if either is shown and they are not loaded
/// yet. Returns whether it did.
pub(super) fn load_home_entries(state: &mut State) -> bool {
    let is_shown =
        state.place == OpenScreen::Home || matches!(state.overlay(), Some(Overlay::Palette(_)));
    if !is_shown || state.home.listed.is_some() {
        return false;
    }
    open_home_selection::list(state);
    true
}
