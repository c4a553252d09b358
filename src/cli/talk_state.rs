//! The two files in the data directory through which a talk and its speaker notes communicate.
//!
//! `faultlab present` saves its position in one, which `faultlab notes` polls. The other carries
//! one command at a time, such as a key press, from the notes window to the talk.

use std::path::PathBuf;
use std::time::UNIX_EPOCH;

use faultlab_course::talks::SavedTalk;
use faultlab_lab::{read_ron, write_ron};

use super::Result;
use super::files::{self, ReadResult};

pub(super) const STATE_FILE: &str = "talk.ron";
pub(super) const COMMAND_FILE: &str = "talk-asked";
const COMMAND_BYTES_MAX: u64 = 200;

/// Reads the saved position of the last talk, if any.
pub(crate) fn load() -> Option<SavedTalk> {
    let path = state_path()?;
    match files::read_kept(&path, |text| read_ron(&path.display().to_string(), text)) {
        ReadResult::Read(state) => Some(state),
        ReadResult::Nothing | ReadResult::Damaged(_) => None,
    }
}

/// Saves a talk's position, with the current time and the time at which the talk began.
pub(crate) fn save(state: &SavedTalk) -> std::result::Result<(), String> {
    // Without a data directory, skip saving. The talk still works, but `faultlab notes` cannot
    // follow it.
    let Some(path) = state_path() else { return Ok(()) };
    // Keep the start time of a talk that is still in progress. Otherwise the talk begins now.
    let previous = load().filter(|previous| previous.talk == state.talk && !previous.is_over);
    let now = unix_seconds();
    let began = previous.map_or(now, |previous| previous.began);

    let timed_state = SavedTalk { began, reached: now, ..state.clone() };
    let text = write_ron(&timed_state).expect("the position of a talk is plain data");
    files::write(&path, &text).map_err(|error| error.to_string())
}

/// Removes the saved position.
pub(crate) fn clear() {
    if let Some(path) = state_path() {
        files::remove(&path);
    }
}

/// Sends a command to the talk running in another window. Returns `false` if it cannot be sent yet,
/// because the talk has not read the previous command.
pub(crate) fn try_send_command(command: &str) -> Result<bool> {
    // Without a data directory, drop the command. Report it as sent, so that it is not retried.
    let Some(path) = command_path() else { return Ok(true) };
    if path.exists() {
        return Ok(false);
    }
    files::write(&path, command.trim())?;
    Ok(true)
}

/// Reads and removes the pending command from the speaker notes window, if any.
pub(crate) fn take_command() -> Option<String> {
    let path = command_path()?;
    let command = files::read_if_there(&path, COMMAND_BYTES_MAX).ok().flatten()?;
    files::remove(&path);
    Some(command)
}

/// Returns the current time in seconds since the Unix epoch.
pub(crate) fn unix_seconds() -> u64 {
    UNIX_EPOCH.elapsed().map_or(0, |elapsed| elapsed.as_secs())
}

fn state_path() -> Option<PathBuf> {
    files::data_folder().map(|folder| folder.join(STATE_FILE))
}

fn command_path() -> Option<PathBuf> {
    files::data_folder().map(|folder| folder.join(COMMAND_FILE))
}
