//! Saves unsaved homework when Ctrl-c, a hang-up or a signal ends the program.
//!
//! Such an exit asks no question, and may come while the worker thread has the application's state.
//! So the event loop prepares the write after every change, and `forced_exit` carries it out.

use itertools::Itertools;

use crate::tui::input::forced_exit;
use crate::tui::screen::State;

pub(super) fn prepare(state: &State) {
    let replays = state.unsaved_homework();
    let Some(save) = state.save_replay else { return };
    if replays.is_empty() {
        return forced_exit::set_last_write(None);
    }
    forced_exit::set_last_write(Some(Box::new(move || {
        let mut messages = replays.iter().map(|replay| match save(replay) {
            Ok(file) => format!(
                "Your homework is saved. To continue it, run: faultlab replay \"{}\"",
                file.display()
            ),
            Err(reason) => format!(
                "Your homework is not saved ({reason}). To continue it, run: faultlab replay {}",
                replay.to_token()
            ),
        });
        messages.join("\n")
    })));
}
