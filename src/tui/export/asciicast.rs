//! Joins frames into a recording in version 2 of asciinema's format.
//!
//! A recording is a line of JSON with the header, and then one for each piece of terminal output,
//! with its time. Each frame's output redraws only the cells that have changed.

use ratatui::backend::{Backend, CrosstermBackend};
use ratatui::buffer::Buffer;
use serde_json::json;

use super::svg::ExportPalette;

/// Hides the cursor and clears the screen.
const START: &str = "\x1b[?25l\x1b[2J";

/// A recording in progress. Times are in microseconds.
#[derive(Default)]
pub(crate) struct Asciicast {
    previous_frame: Option<Buffer>,
    events: Vec<String>,
    now: u64,
    last_output: u64,
    longest_pause: u64,
}

impl Asciicast {
    /// Appends a frame that is shown for `micros` microseconds.
    pub(crate) fn add(&mut self, frame: &Buffer, micros: u64) {
        // Write colours even if `NO_COLOR` is set. That variable describes this terminal, not the
        // one that will play the recording.
        crossterm::style::force_color_output(true);

        let mut bytes = Vec::new();
        if self.previous_frame.is_none() {
            bytes.extend_from_slice(START.as_bytes());
        }
        let previous =
            self.previous_frame.replace(frame.clone()).unwrap_or_else(|| Buffer::empty(frame.area));
        let changes = previous.diff(frame);
        if !changes.is_empty() {
            CrosstermBackend::new(&mut bytes)
                .draw(changes.into_iter())
                .expect("a vector takes any bytes");
            self.output(&String::from_utf8_lossy(&bytes));
        }
        self.now += micros;
    }

    /// Returns the recording, for a terminal of `width` columns and `height` rows.
    pub(crate) fn finish(mut self, (width, height): (u16, u16), palette: &ExportPalette) -> String {
        // A player stops at the last event, so add one to keep the last frame on screen for its
        // duration. This event moves the cursor to the last row and shows the cursor again.
        self.output(&format!("\x1b[{height};1H\x1b[?25h"));

        let theme = json!({
            "fg": hex_colour(palette.foreground),
            "bg": hex_colour(palette.background),
            "palette": palette.palette.map(hex_colour).join(":"),
        });
        // Players shorten any pause that exceeds `idle_time_limit`, and the GIF converter `agg`
        // assumes 5 s if it is missing. Set it to the longest pause, so that none is shortened.
        let idle_seconds = self.longest_pause.div_ceil(1_000_000) as f64;
        let header = json!({
            "version": 2,
            "width": width,
            "height": height,
            "idle_time_limit": idle_seconds,
            "theme": theme,
        });
        format!("{header}\n{}\n", self.events.join("\n"))
    }

    /// Appends an output event at the current time: `[seconds, "o", text]`.
    fn output(&mut self, text: &str) {
        self.longest_pause = self.longest_pause.max(self.now - self.last_output);
        self.last_output = self.now;
        self.events.push(json!([self.now as f64 / 1e6, "o", text]).to_string());
    }
}

fn hex_colour(rgb: u32) -> String {
    format!("#{rgb:06x}")
}
