//! Joins frames into a recording in version 2 of asciinema's format.

use ratatui::backend::{Backend, CrosstermBackend};
use ratatui::buffer::Buffer;
use serde_json::json;

use super::svg::ExportPalette;

/// Hides the cursor and clears the screen.
const START: &str = "\x1b[?25l\x1b[2J";

#[derive(Default)]
pub(crate) struct Asciicast {
    shown: Option<Buffer>,
    events: Vec<String>,
    now: u64,
    last_output: u64,
    longest_pause: u64,
}

impl Asciicast {
    fn output(&mut self, text: &str) {
        self.longest_pause = self.longest_pause.max(self.now - self.last_output);
        self.last_output = self.now;
        self.events.push(json!([self.now as f64 / 1e6, "o", text]).to_string());
    }

    pub fn add(&mut self, frame: &Buffer, micros: u64) {
        // `NO_COLOR` is about this terminal, and not about the one that plays the recording.
        crossterm::style::force_color_output(true);
        let mut bytes = if self.shown.is_none() { START.into() } else { Vec::new() };
        let before = self.shown.replace(frame.clone()).unwrap_or_else(|| Buffer::empty(frame.area));
        let changes = before.diff(frame);
        if !changes.is_empty() {
            CrosstermBackend::new(&mut bytes)
                .draw(changes.into_iter())
                .expect("a vector takes any bytes");
            self.output(&String::from_utf8_lossy(&bytes));
        }
        self.now += micros;
    }

    pub fn finish(mut self, (width, height): (u16, u16), palette: &ExportPalette) -> String {
        // A player stops at the last event, so the last frame needs one after it.
        self.output(&format!("\x1b[{height};1H\x1b[?25h"));
        let colour = |it: u32| format!("#{it:06x}");
        let theme = json!({"fg": colour(palette.foreground), "bg": colour(palette.background), "palette": palette.palette.map(colour).join(":")});
        // Players shorten longer pauses to this, and `agg` to 5 s if it is missing.
        let idle = self.longest_pause.div_ceil(1_000_000) as f64;
        let header = json!({"version": 2, "width": width, "height": height, "idle_time_limit": idle, "theme": theme});
        format!("{header}\n{}\n", self.events.join("\n"))
    }
}
