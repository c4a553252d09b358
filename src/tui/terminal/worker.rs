//! Runs slow work on another thread, so that the main thread can show progress and read Esc.
//!
//! Most keys are handled before the first frame is due. Opening a lesson or answering it can
//! simulate for seconds, and parsing a file cannot be split into steps at all.
//!
//! The two threads share a `Meter`. A lesson's simulations write their progress to it. Work that
//! can be undone checks it for a request to stop, and Esc is offered only during such work.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use faultlab_course::lessons::meter::Meter;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::app;
use crate::tui::background::STACK_BYTES;
use crate::tui::screen::State;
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
    /// Whether the work is that of a key, as opposed to a tick, which Esc never stops.
    is_cancelable: bool,
    is_stopping: bool,
}

impl Wait {
    /// Resets the state's meter, and starts to track it.
    fn begin(state: &mut State, is_cancelable: bool) -> Wait {
        let meter = state.meter.get_or_insert_default().clone();
        meter.reset();
        Wait {
            meter,
            theme: state.theme.clone(),
            began: Instant::now(),
            progress: None,
            is_cancelable,
            is_stopping: false,
        }
    }

    fn update_progress(&mut self) {
        if self.meter.fraction_done() > self.progress {
            self.progress = self.meter.fraction_done();
        }
    }

    /// Stops the work, if that is possible now.
    pub(super) fn try_to_stop(&mut self) {
        self.is_stopping = self.meter.try_to_stop();
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    /// Leaves time that the process spent suspended out of the time shown.
    pub(super) fn skip(&mut self, suspended: Duration) {
        self.began += suspended;
    }

    /// Draws the progress line over `last_frame`. The state is not available for a new layout, so a
    /// frame that no longer fits the window is left out rather than cut.
    pub(super) fn draw(&self, last_frame: &Buffer, buf: &mut Buffer) {
        let screen = buf.area;
        if last_frame.area != screen {
            clear_area(&self.theme, screen, buf);
            self.theme.finish(screen, buf);
        }
        if last_frame.area.width <= screen.width && last_frame.area.height <= screen.height {
            let height = last_frame.area.height.saturating_sub(1);
            let above_key_hints = Rect { height, ..last_frame.area };
            copy_cells(last_frame, above_key_hints, buf);
        }
        let line = self.line(screen);
        copy_cells(&line, line.area, buf);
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
        row.add(StyleRole::Text, format!("{:.1} s", self.elapsed().as_secs_f64()));
        if self.is_cancelable && self.meter.is_stoppable() && !self.is_stopping {
            row.add(StyleRole::Title, "   Esc");
            row.add(StyleRole::Muted, " stops");
        }

        row.draw(area, &mut buf);
        self.theme.finish(area, &mut buf);
        buf
    }
}

fn copy_cells(from: &Buffer, area: Rect, to: &mut Buffer) {
    for at in area.positions() {
        to[at].clone_from(&from[at]);
    }
}

/// Runs `work` on another thread, and calls `meanwhile` on this one once per frame until it ends.
/// Returns whether the work was stopped, in which case it has left the state as it was.
pub fn run(state: &mut State, work: &mut Work<'_>, meanwhile: &mut dyn FnMut(&mut Wait)) -> bool {
    let is_cancelable = true;
    wait_for(Wait::begin(state, is_cancelable), state, work, meanwhile)
}

fn wait_for(
    mut wait: Wait,
    state: &mut State,
    work: &mut Work<'_>,
    meanwhile: &mut dyn FnMut(&mut Wait),
) -> bool {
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
    let budget = if state.is_computing_while_paused() { ANALYSIS_BUDGET } else { PLAYING_BUDGET };
    let mut work = |state: &mut State| {
        let deadline = Instant::now() + budget;
        app::tick(state, elapsed.as_micros() as u64, &mut || Instant::now() >= deadline);
    };

    // The deadline is checked only between steps, and one step can be long, even in the plain
    // playback of a large cluster.
    let is_cancelable = false;
    wait_for(Wait::begin(state, is_cancelable), state, &mut work, meanwhile);
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;
    use crate::tui::screen::startup_options::{StartScreen, StartupOptions};

    /// Presses Esc while work is blocked after `prepare`. Returns the progress line before and
    /// after the key, and whether the work counts as stopped.
    fn press_esc_after(prepare: fn(&Meter)) -> (Vec<String>, bool) {
        let mut state = State::new(StartScreen::Home, StartupOptions::default());
        let meter = state.meter.get_or_insert_default().clone();
        let barrier = Barrier::new(2);
        let mut work = |_: &mut State| {
            prepare(&meter);
            barrier.wait();
            barrier.wait();
            let _ = meter.commit();
        };
        let text = |wait: &Wait| -> String {
            let line = wait.line(Rect::new(0, 0, 80, 24));
            line.content.iter().map(ratatui::buffer::Cell::symbol).collect()
        };
        let mut lines = Vec::new();
        let has_stopped = run(&mut state, &mut work, &mut |wait| {
            if lines.is_empty() {
                barrier.wait();
                lines.push(text(wait));
                wait.try_to_stop();
                lines.push(text(wait));
                barrier.wait();
            }
        });
        (lines, has_stopped)
    }

    #[test]
    fn esc_is_offered_only_while_it_stops_the_work() {
        let (lines, has_stopped) = press_esc_after(|meter| _ = meter.must_stop());
        assert!(lines[0].contains("Esc stops") && lines[1].contains("Stopping"), "{lines:?}");
        assert!(has_stopped);

        let never_polls = |_: &Meter| {};
        let has_committed = |meter: &Meter| assert!(!meter.must_stop() && meter.commit());
        for prepare in [never_polls as fn(&Meter), has_committed] {
            let (lines, has_stopped) = press_esc_after(prepare);
            assert!(lines.iter().all(|line| line.contains("Working") && !line.contains("Esc")));
            assert!(!has_stopped);
        }
    }
}
