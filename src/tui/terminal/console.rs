//! The open terminal's screen and keyboard, which go on working while the state is busy.

use std::io::{self, Stdout};
use std::mem::ManuallyDrop;
use std::time::{Duration, Instant};

use ratatui::Terminal;
use ratatui::backend::{Backend, CrosstermBackend};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::backlog::Backlog;
use super::worker::{self, Wait, Work};
use crate::tui::app::controllers::open_home_selection;
use crate::tui::app::state::{OpenScreen, Overlay, State};
use crate::tui::input::keymap::Keymap;
use crate::tui::input::{Input, paste_detection};

/// Keys that are pressed during a shorter wait are typing ahead. During a longer one, they are impatience.
const TYPING_AHEAD_MAX: Duration = Duration::from_millis(300);

/// The terminal to draw on. It is never dropped, because ratatui shows the cursor on drop and
/// panics if the terminal has been closed.
pub(super) type Screen = ManuallyDrop<Terminal<CrosstermBackend<Stdout>>>;

pub(super) struct Console {
    pub screen: Screen,
    input: Input,
    pub backlog: Backlog,
    /// The row on which a wait is shown.
    covered: Option<Rect>,
}

impl Console {
    pub fn open(keymap: &Keymap) -> io::Result<Console> {
        Ok(Console {
            screen: Screen::new(Terminal::new(CrosstermBackend::new(io::stdout()))?),
            input: Input::open(keymap)?,
            backlog: Backlog::default(),
            covered: None,
        })
    }

    /// Returns `false` if the terminal has closed.
    pub async fn wait_for_input(&mut self) -> bool {
        !self.backlog.events.is_empty() || self.input.next_timed(&mut self.backlog.events).await > 0
    }

    /// Turns the backlog's events into keys and pasted text.
    pub async fn split_input(&mut self) {
        let items = paste_detection::detect_pastes(&mut self.input, &mut self.backlog.events).await;
        self.backlog.items.extend(items);
    }

    /// Does the work of one key. If that outlasts a frame, shows the wait, and lets Esc stop it. Returns
    /// whether a redraw is needed, apart from what the work itself has changed.
    pub fn carry_out(&mut self, state: &mut State, work: &mut Work<'_>) -> io::Result<bool> {
        let began = Instant::now();
        let first_late = self.backlog.events.len();
        let mut has_listed = false;
        let mut work = |state: &mut State| {
            work(state);
            has_listed = load_home_entries(state);
        };
        let has_stopped = worker::run(state, &mut work, &mut |wait| {
            self.input.take_ready(&mut self.backlog.events);
            if self.backlog.asks_to_stop(first_late) {
                wait.stop();
            }
            self.show(wait);
        });
        if has_stopped || began.elapsed() > TYPING_AHEAD_MAX && state.keys_can_skip() {
            self.input.take_ready(&mut self.backlog.events);
            self.backlog.forget_unseen(!has_stopped);
        }
        Ok(self.uncover()? || has_listed)
    }

    /// Advances the state. A screen shows its own progress, so a wait is shown only if a key is waiting.
    pub fn tick(&mut self, state: &mut State, real: Duration) -> io::Result<()> {
        worker::tick(state, real, &mut |wait| {
            self.input.take_ready(&mut self.backlog.events);
            if self.backlog.has_key() {
                self.show(wait);
            }
        });
        self.uncover().map(drop)
    }

    fn show(&mut self, wait: &Wait) {
        // The work cannot be abandoned here, so a closed terminal is left to the next frame.
        let Ok(size) = self.screen.size() else { return };
        let line = wait.line(size.into());
        self.covered = Some(line.area);
        let _ = self.write(&line).and_then(|()| self.screen.backend_mut().flush());
    }

    /// Removes the wait, and lets the next frame repaint every cell. Returns whether one was shown.
    fn uncover(&mut self) -> io::Result<bool> {
        let Some(row) = self.covered.take() else { return Ok(false) };
        self.screen.swap_buffers();
        self.write(&Buffer::empty(row))?;
        Ok(true)
    }

    /// Writes cells over the last frame, without ratatui's knowledge.
    fn write(&mut self, cells: &Buffer) -> io::Result<()> {
        let placed = cells.area.positions().map(|at| (at.x, at.y, &cells[at]));
        self.screen.backend_mut().draw(placed)
    }
}

/// Loads the entries of the home screen and the palette, if either is shown and they are not loaded
/// yet. Returns whether it did.
pub(super) fn load_home_entries(state: &mut State) -> bool {
    let is_shown =
        state.place == OpenScreen::Home || matches!(state.over, Some(Overlay::Palette(_)));
    let wanted = is_shown && state.home.listed.is_none();
    if wanted {
        open_home_selection::list(state);
    }
    wanted
}
