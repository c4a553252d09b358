//! The terminal's screen and keyboard, which stay responsive during slow work.
//!
//! One key can start seconds of work, such as opening a lesson. That work runs on a worker thread,
//! which borrows the application's `State`, so no normal frame can be drawn. Meanwhile, the console
//! queues new input in its `Backlog`, and draws a progress line over the last row of the screen:
//!
//! ```text
//! Working ██████······ 1.4 s   Esc stops
//! ```

use std::io::{self, Stdout};
use std::mem::ManuallyDrop;
use std::time::{Duration, Instant};

use ratatui::Terminal;
use ratatui::backend::{Backend, CrosstermBackend};
use ratatui::buffer::CellDiffOption;
use ratatui::layout::Rect;

use super::backlog::{Backlog, EscapeKeys};
use super::worker::{self, Wait, Work};
use crate::tui::app::controllers::open_home_selection;
use crate::tui::app::draw;
use crate::tui::app::state::{OpenScreen, Overlay, State};
use crate::tui::input::keymap::Keymap;
use crate::tui::input::{Input, paste_detection};

/// Keys that are pressed during work this short are deliberate typing ahead, and are kept.
const TYPING_AHEAD_MAX: Duration = Duration::from_millis(300);

/// The terminal to draw on. It is never dropped, because ratatui shows the cursor on drop and
/// panics if the terminal has been closed.
pub(super) type Screen = ManuallyDrop<Terminal<CrosstermBackend<Stdout>>>;

pub(super) struct Console {
    pub screen: Screen,
    input: Input,
    pub backlog: Backlog,
    /// The row that the progress line has overwritten since the last frame, or an empty rectangle.
    progress_row: Rect,
}

impl Console {
    pub fn open(keymap: &Keymap) -> io::Result<Console> {
        Ok(Console {
            screen: Screen::new(Terminal::new(CrosstermBackend::new(io::stdout()))?),
            input: Input::open(keymap)?,
            backlog: Backlog::default(),
            progress_row: Rect::ZERO,
        })
    }

    /// Waits until the backlog has an event. Returns `false` if the terminal has closed.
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

    /// Runs `work`, such as the handling of one key, on the worker thread. If it takes longer than
    /// a frame, shows the progress line and lets Esc or Ctrl-c cancel it.
    ///
    /// Returns whether the console needs a redraw, because it has shown the progress line or loaded
    /// the home screen's entries. The caller tracks what `work` itself has changed.
    pub fn run_cancelable(&mut self, state: &mut State, work: &mut Work<'_>) -> bool {
        let began = Instant::now();
        let first_new_event = self.backlog.events.len();
        // The work may open the home screen or the palette. Load their entries on the worker thread
        // too, so that the progress line covers that time.
        let mut has_loaded_entries = false;
        let mut work_and_load = |state: &mut State| {
            work(state);
            has_loaded_entries = load_home_entries(state);
        };
        // The last argument runs on this thread, once per frame, until the work ends.
        let was_canceled = worker::run(state, &mut work_and_load, &mut |wait| {
            self.input.take_ready(&mut self.backlog.events);
            if self.backlog.has_cancel_key_from(first_new_event) {
                wait.stop();
            }
            self.show_progress(wait);
        });

        let was_slow = began.elapsed() > TYPING_AHEAD_MAX;
        if was_canceled {
            // The queued keys were meant for the result of the work, which will not appear. The Esc
            // has done its job, and must not also close the current screen.
            self.discard_typed_ahead(EscapeKeys::DiscardAll);
        } else if was_slow && state.keys_can_skip() {
            // An impatient user may have repeated a key. On a screen such as a lesson or a talk,
            // the repeats would skip steps that the user has not seen. An Esc has canceled nothing,
            // so keep it to let the user leave the new screen.
            self.discard_typed_ahead(EscapeKeys::KeepFirst);
        }

        let has_shown_progress = !self.progress_row.is_empty();
        has_loaded_entries || has_shown_progress
    }

    /// Discards the keys pressed so far, including those that have not been read yet.
    fn discard_typed_ahead(&mut self, escape_keys: EscapeKeys) {
        self.input.take_ready(&mut self.backlog.events);
        self.backlog.discard_typed_ahead(escape_keys);
    }

    /// Advances playback and analyses by `elapsed` wall-clock time. Those show their own progress,
    /// so a slow tick shows the progress line only if a key press is waiting to be handled.
    pub fn tick(&mut self, state: &mut State, elapsed: Duration) {
        worker::tick(state, elapsed, &mut |wait| {
            self.input.take_ready(&mut self.backlog.events);
            if self.backlog.has_key() {
                self.show_progress(wait);
            }
        });
    }

    /// Writes the progress line straight to the terminal, bypassing ratatui's frame buffers.
    fn show_progress(&mut self, wait: &Wait) {
        // The work cannot be abandoned here, so a closed terminal is left to the next frame.
        let Ok(size) = self.screen.size() else { return };
        let line = wait.line(size.into());
        self.progress_row = line.area;
        let cells = line.area.positions().map(|at| (at.x, at.y, &line[at]));
        let backend = self.screen.backend_mut();
        if backend.draw(cells).is_ok() {
            let _ = backend.flush();
        }
    }

    pub fn draw(&mut self, state: &mut State) -> io::Result<()> {
        tui_logger::move_events();
        let progress_row = std::mem::take(&mut self.progress_row);
        self.screen.draw(|frame| {
            let area = frame.area();
            state.drawn = draw::draw(state, area, frame.buffer_mut());
            state.size = (area.width, area.height);
            if let Some(cursor) = state.drawn.cursor {
                frame.set_cursor_position(cursor);
            }
            // ratatui sends only the cells that differ from its previous frame. It does not know
            // that the progress line has overwritten these, so force it to send them.
            for at in progress_row.intersection(area).positions() {
                frame.buffer_mut()[at].set_diff_option(CellDiffOption::AlwaysUpdate);
            }
        })?;
        Ok(())
    }
}

/// Loads the list of lessons, scenarios and saved runs if it is missing, and the home screen or the
/// search palette needs it. Returns whether it did.
pub(super) fn load_home_entries(state: &mut State) -> bool {
    let is_shown =
        state.place == OpenScreen::Home || matches!(state.overlay(), Some(Overlay::Palette(_)));
    if !is_shown || state.home.listed.is_some() {
        return false;
    }
    open_home_selection::list(state);
    true
}
