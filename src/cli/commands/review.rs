//! `faultlab review`: asks a question on each lesson that is due.

use std::time::SystemTime;

use crate::cli::launch_tui;

/// The arguments of `review`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    pub(crate) display: launch_tui::DisplayOptions,
}

/// Returns the number of days since the Unix epoch, or 0 if the clock is set earlier than that.
pub(crate) fn today() -> u32 {
    const DAY_SECONDS: u64 = 24 * 60 * 60;
    let since = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    u32::try_from(since.as_secs() / DAY_SECONDS).unwrap_or(u32::MAX)
}
