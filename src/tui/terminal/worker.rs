//! Runs slow work on another thread, so that the main thread can show progress and read Esc.
//!
//! Most keys are handled before the first frame is due. Opening a lesson or answering it can
//! simulate for seconds, and parsing a file cannot be split into steps at all.
//!
//! The two threads share a `Meter`. A lesson's simulations write their progress to it, and check it
//! for a request to stop.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::lessons::meter::Meter;
use crate::tui::app;
use crate::tui::app::state::State;
use crate::tui::background::STACK_BYTES;
use crate::tui::widgets::drawing::clear_area;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The time until the progress line is first shown, and between its updates.
const FRAME: Duration = Duration::from_millis(33);
/// Compute budget per frame, so that a key press always takes effect in the next frame.
const PLAYING_BUDGET: Duration = Duration::from_millis(10);
/// Compute budget per frame while simulated time is paused and only an analysis is running.
const ANALYSIS_BUDGET: Duration = Duration::from_millis(28);
const BAR_WIDTH: usize = 12;

/// A change to the state that can run on the worker thread.
pub type Work<'a> = dyn FnMut(&mut State) + Send + 'a;

/// The progress of running work, as the main thread sees it while it waits.
#[derive(Debug)]
pub struct Wait {
    meter: Meter,
    theme: Theme,
    began: Instant,
    /// The highest progress so far, from 0 to 1. The meter starts again with each simulation of a
    /// lesson step, but the bar must not move backwards.
    progress: Option<f64>,
    is_stopping: bool,
}

impl Wait {
    /// Resets the state's meter, and starts to track it.
    fn begin(state: &mut State) -> Wait {
        let meter = state.app_mut().meter.get_or_insert_default().clone();
        meter.reset();
        Wait {
            meter,
            theme: state.theme.clone(),
            began: Instant::now(),
            progress: None,
            is_stopping: false,
        }
    }

    fn update_progress(&mut self) {
        if self.meter.fraction_done() > self.progress {
            self.progress = self.meter.fraction_done();
        }
    }

    pub(super) fn stop(&mut self) {
        self.is_stopping = true;
        self.meter.ask_to_stop();
    }

    /// Returns the progress line. It covers the key hints in the screen's last row, because those
    /// keys do not work during the wait.
    ///
    /// ```text
    /// Working ██████······ 1.4 s   Esc stops
    /// ```
    pub fn line(&self, screen: Rect) -> Buffer {
        let area = screen.rows().next_back().unwrap_or_default();
        let mut buf = Buffer::empty(area);
        clear_area(&self.theme, area, &mut buf);

        let label = if self.is_stopping { " Stopping " } else { " Working " };
        let mut row = Row::new(&self.theme).say(StyleRole::Accent, label);
        if let Some(progress) = self.progress {
            let filled = (progress * BAR_WIDTH as f64) as usize;
            row.add(StyleRole::Accent, "█".repeat(filled));
            row.add(StyleRole::Border, "·".repeat(BAR_WIDTH - filled));
            row.add(StyleRole::Text, " ");
        }
        row.add(StyleRole::Text, format!("{:.1} s", self.began.elapsed().as_secs_f64()));
        if !self.is_stopping {
            row.add(StyleRole::Title, "   Esc");
            row.add(StyleRole::Muted, " stops");
        }

        row.draw(area, &mut buf);
        self.theme.finish(area, &mut buf);
        buf
    }
}

/// Runs `work` on another thread, and calls `meanwhile` on this one once per frame until it ends.
/// Returns whether the work was stopped, in which case it has left the state as it was.
pub fn run(state: &mut State, work: &mut Work<'_>, meanwhile: &mut dyn FnMut(&mut Wait)) -> bool {
    let mut wait = Wait::begin(state);
    let has_spawned = thread::scope(|scope| {
        // The sender sends nothing. It is dropped when the work ends, even in a panic.
        let (sender, receiver) = mpsc::channel::<()>();
        let spawned = thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, || {
            let _sender = sender;
            work(state);
        });
        while receiver.recv_timeout(FRAME) == Err(RecvTimeoutError::Timeout) {
            wait.update_progress();
            meanwhile(&mut wait);
        }
        spawned.is_ok()
    });
    // If no thread could be started, do the work on this one.
    if !has_spawned {
        work(state);
    }

    let has_stopped = wait.meter.has_stopped();
    wait.meter.reset();
    has_stopped
}

/// Advances the state by `elapsed` wall-clock time, within one frame's compute budget. If a step on
/// the worker thread overruns, calls `meanwhile` once per frame until it ends.
pub fn tick(state: &mut State, elapsed: Duration, meanwhile: &mut dyn FnMut(&mut Wait)) {
    let is_analysing = state.only_asks();
    let budget = if is_analysing { ANALYSIS_BUDGET } else { PLAYING_BUDGET };
    let deadline = Instant::now() + budget;
    let mut work = |state: &mut State| {
        app::tick(state, elapsed.as_micros() as u64, &mut || Instant::now() >= deadline);
    };

    // The deadline is checked only between steps, and one step of an analysis or of an incident's
    // playback can be long. Plain playback is not worth a thread.
    let is_incident = state.lab.as_ref().is_some_and(|lab| lab.incident.shown().is_some());
    if is_analysing || is_incident {
        run(state, &mut work, meanwhile);
    } else {
        work(state);
    }
}
