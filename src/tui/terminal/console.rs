//! The terminal's screen, keyboard and signals, which stay responsive during slow work.
//!
//! One key can start seconds of work, such as opening a lesson. That work runs on a worker thread,
//! which borrows the application's `State`, so no normal frame can be drawn. Meanwhile, the console
//! queues new input in its `Backlog`, and draws a progress line over the last row of the screen:
//!
//! ```text
//! Working ██████······ 1.4 s   Esc stops
//! ```
//!
//! A resize, Ctrl-l, Ctrl-z, Ctrl-c and signals need no state, so they take effect during the work.

use std::io::{self, Stdout};
use std::mem::ManuallyDrop;
use std::thread;
use std::time::{Duration, Instant};

use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use ratatui::buffer::Buffer;
use tokio::sync::mpsc::error::TryRecvError;

use super::backlog::{Backlog, EscapeKeys, is_control};
use super::signal_thread::SignalQueue;
use super::signals::{self, Caught};
use super::worker::{self, Wait, Work};
use super::{EXIT_SIGNAL_BASE, set_up_terminal};
use crate::tui::app::open::home_entries;
use crate::tui::app::{self, draw};
use crate::tui::input::forced_exit::{exit_now, finish_writes};
use crate::tui::input::keymap::Keymap;
use crate::tui::input::paste_detection::{self, InputItem};
use crate::tui::input::restore_terminal::{HANGUP_EXIT_CODE, restore, set_mouse_capture};
use crate::tui::input::{Event, Input};
use crate::tui::screen::State;
use crate::tui::search::Palette;

/// Work this short may finish, and save its result, before Ctrl-c or a signal ends the program.
const FINISHING_MAX: Duration = Duration::from_millis(200);
/// How often the console checks for the signal that ends a suspension.
const RESUME_POLL: Duration = Duration::from_millis(5);
/// Keys that are pressed during work this short are deliberate typing ahead, and are kept.
const TYPING_AHEAD_MAX: Duration = Duration::from_millis(300);

/// The terminal to draw on. It is never dropped, because ratatui shows the cursor on drop and
/// panics if the terminal has been closed.
type Output = ManuallyDrop<Terminal<CrosstermBackend<Stdout>>>;

/// What the event loop has been waiting for.
pub(super) enum Arrival {
    Input,
    Signal(Caught),
}

pub(super) struct Console {
    screen: Output,
    input: Input,
    signals: SignalQueue,
    pub backlog: Backlog,
    /// Set when a signal or a hang-up has told the program to end. Nothing is drawn from then on.
    pub exit_code: Option<u8>,
    captures_mouse: bool,
    /// The last frame that was drawn from the state.
    last_frame: Buffer,
    shows_progress: bool,
    /// Whether the terminal may no longer show what ratatui has sent. ratatui notices only a size
    /// that differs from that of its last frame, and misses a window that shrank and grew back.
    needs_repaint: bool,
}

impl Console {
    /// Sets up the terminal. The caller must restore it.
    pub(crate) fn open(state: &State, signals: SignalQueue) -> io::Result<Console> {
        let captures_mouse = app::captures_mouse(state);
        set_up_terminal(captures_mouse)?;
        Ok(Console {
            screen: Output::new(Terminal::new(CrosstermBackend::new(io::stdout()))?),
            input: Input::open(&state.keymap)?,
            signals,
            backlog: Backlog::default(),
            exit_code: None,
            captures_mouse,
            last_frame: Buffer::default(),
            shows_progress: false,
            needs_repaint: false,
        })
    }

    /// Waits for a signal, or until the backlog has input. Returns `None` if the terminal has
    /// closed.
    pub(crate) async fn next(&mut self) -> Option<Arrival> {
        let has_input = !self.backlog.events.is_empty() || !self.backlog.items.is_empty();
        tokio::select! {
            biased;
            caught = self.signals.recv() => caught.map(Arrival::Signal),
            () = std::future::ready(()), if has_input => Some(Arrival::Input),
            count = self.input.next_timed(&mut self.backlog.events) => {
                (count > 0).then_some(Arrival::Input)
            }
        }
    }

    /// Turns the backlog's events into keys and pasted text.
    pub(crate) async fn split_input(&mut self, keymap: &Keymap) {
        for item in paste_detection::detect_pastes(&mut self.input, &mut self.backlog.events).await
        {
            if let InputItem::Event(event) = &item {
                self.needs_repaint |= calls_for_repaint(event);
                // Ctrl-l has done its job, unless the user's keymap gives it another.
                let is_unbound = matches!(event, Event::Key(key) if !keymap.is_bound(*key));
                if is_control(event, 'l') && is_unbound {
                    continue;
                }
            }
            self.backlog.items.push_back(item);
        }
    }

    /// Queues the input that has arrived, without waiting for any.
    fn read_input(&mut self) {
        let first_new = self.backlog.events.len();
        self.input.take_ready(&mut self.backlog.events);
        for (_, event) in &self.backlog.events[first_new..] {
            self.needs_repaint |= calls_for_repaint(event);
        }
    }

    pub(crate) fn capture_mouse(&mut self, capture: bool) -> io::Result<()> {
        if self.captures_mouse == capture {
            return Ok(());
        }
        self.captures_mouse = capture;
        set_mouse_capture(&mut io::stdout(), capture)
    }

    pub(crate) fn handle_signal(&mut self, caught: Caught) -> io::Result<()> {
        match caught {
            Caught::End(signal) => self.exit_code = Some(EXIT_SIGNAL_BASE + signal),
            Caught::Stop if signals::can_be_continued() => self.suspend()?,
            Caught::Stop => {}
            // Another program has used the terminal meanwhile.
            Caught::Continue => {
                set_up_terminal(self.captures_mouse)?;
                self.needs_repaint = true;
            }
        }
        Ok(())
    }

    /// Restores the terminal, and stops the process until the shell resumes or kills it.
    pub(crate) fn suspend(&mut self) -> io::Result<()> {
        // A process that is stopped in the middle of a write would keep other instances locked out.
        let writes = finish_writes();
        restore();
        signals::send_stop()?;
        drop(writes);
        loop {
            match self.signals.try_recv() {
                Ok(Caught::Stop) | Err(TryRecvError::Empty) => thread::sleep(RESUME_POLL),
                // Setting up the terminal now would stop the process in a way that `kill` cannot
                // end.
                Ok(Caught::Continue) if signals::is_in_background() => signals::send_stop()?,
                Ok(caught) => return self.handle_signal(caught),
                Err(TryRecvError::Disconnected) => return Ok(()),
            }
        }
    }

    /// Runs `work`, such as the handling of one key, on the worker thread. If it takes longer than
    /// a frame, shows the progress line. Esc cancels the work if it is stoppable.
    ///
    /// Returns whether the console needs a redraw, because it has shown the progress line or loaded
    /// the home screen's entries. The caller tracks what `work` itself has changed.
    pub(crate) fn run_cancelable(&mut self, state: &mut State, work: &mut Work<'_>) -> bool {
        let began = Instant::now();
        let escapes_before = self.backlog.count_escapes();
        // The work may open the home screen or the palette. Load their entries on the worker thread
        // too, so that the progress line covers that time.
        let mut has_loaded_entries = false;
        let mut work_and_load = |state: &mut State| {
            work(state);
            has_loaded_entries = load_home_entries(state);
        };
        // The last argument runs on this thread, once per frame, until the work ends.
        let was_canceled = worker::run(state, &mut work_and_load, &mut |wait| {
            self.respond_during(wait);
            if self.backlog.count_escapes() > escapes_before {
                wait.try_to_stop();
            }
            self.show_progress(wait);
        });

        let was_slow = began.elapsed() > TYPING_AHEAD_MAX;
        if was_canceled {
            // The queued keys were meant for the result of the work, which will not appear. The Esc
            // has done its job, and must not also close the current screen.
            self.discard_typed_ahead(EscapeKeys::DiscardAll);
        } else if was_slow && app::keys_can_skip(state) {
            // An impatient user may have repeated a key. On a screen such as a lesson or a talk,
            // the repeats would skip steps that the user has not seen. An Esc has canceled nothing,
            // so keep it to let the user leave the new screen.
            self.discard_typed_ahead(EscapeKeys::KeepFirst);
        }

        has_loaded_entries || self.is_outdated()
    }

    /// Returns whether the terminal may show something other than the last frame.
    pub(crate) const fn is_outdated(&self) -> bool {
        self.shows_progress || self.needs_repaint
    }

    /// Queues new input, and acts on the keys and signals that must not wait for the work to end.
    fn respond_during(&mut self, wait: &mut Wait) {
        self.read_input();
        let began = Instant::now();
        // Only a closed terminal makes this fail.
        if self.handle_job_control().is_err() {
            self.exit_code.get_or_insert(HANGUP_EXIT_CODE);
        }
        wait.skip(began.elapsed());

        let exit_code = self.exit_code.or(self.backlog.has_interrupt().then_some(0));
        if let Some(code) = exit_code
            && wait.elapsed() > FINISHING_MAX
        {
            exit_now(code);
        }
    }

    /// Handles the queued signals and Ctrl-z. Without job control, Ctrl-z stays queued, so that the
    /// event loop can say why it does nothing.
    fn handle_job_control(&mut self) -> io::Result<()> {
        while let Ok(caught) = self.signals.try_recv() {
            self.handle_signal(caught)?;
        }
        let can_suspend = self.exit_code.is_none() && signals::can_be_continued();
        if can_suspend && self.backlog.take_suspend_key() {
            self.suspend()?;
        }
        Ok(())
    }

    /// Discards the keys pressed so far, including those that have not been read yet.
    fn discard_typed_ahead(&mut self, escape_keys: EscapeKeys) {
        self.read_input();
        self.backlog.discard_typed_ahead(escape_keys);
    }

    /// Advances playback and analyses by `elapsed` wall-clock time. Those show their own progress,
    /// so a slow tick shows the progress line only if a key press or a repaint is waiting.
    pub(crate) fn tick(&mut self, state: &mut State, elapsed: Duration) {
        worker::tick(state, elapsed, &mut |wait| {
            self.respond_during(wait);
            if self.backlog.has_key() || self.is_outdated() {
                self.show_progress(wait);
            }
        });
    }

    fn show_progress(&mut self, wait: &Wait) {
        // A closed terminal is left to the input thread, which ends the program.
        if self.exit_code.is_some() || self.clear_for_repaint().is_err() {
            return;
        }
        self.shows_progress = true;
        let _ = self.screen.draw(|frame| wait.draw(&self.last_frame, frame.buffer_mut()));
    }

    pub(crate) fn draw(&mut self, state: &mut State) -> io::Result<()> {
        if self.exit_code.is_some() {
            return Ok(());
        }
        tui_logger::move_events();
        self.clear_for_repaint()?;
        self.shows_progress = false;
        let drawn = self.screen.draw(|frame| {
            let area = frame.area();
            state.drawn = draw::draw(state, area, frame.buffer_mut());
            state.size = (area.width, area.height);
            if let Some(cursor) = state.drawn.cursor {
                frame.set_cursor_position(cursor);
            }
        })?;
        self.last_frame.area = drawn.buffer.area;
        self.last_frame.content.clone_from(&drawn.buffer.content);
        Ok(())
    }

    /// If a repaint is due, clears the screen, and makes ratatui send all of the next frame.
    fn clear_for_repaint(&mut self) -> io::Result<()> {
        if !std::mem::take(&mut self.needs_repaint) {
            return Ok(());
        }
        // `Terminal::clear` would also do this, but it queries the cursor position and blocks until
        // the terminal replies.
        let size = self.screen.size()?;
        self.screen.resize(size.into())
    }
}

fn calls_for_repaint(event: &Event) -> bool {
    matches!(event, Event::Resize(..)) || is_control(event, 'l')
}

/// Loads the list of lessons, scenarios and saved runs if it is missing, and the home screen or the
/// search palette needs it. Returns whether it did.
pub(super) fn load_home_entries(state: &mut State) -> bool {
    let is_shown = state.stack.is_home() || state.stack.top_is::<Palette>();
    if !is_shown || state.home().listed.is_some() {
        return false;
    }
    home_entries::list(state);
    true
}
