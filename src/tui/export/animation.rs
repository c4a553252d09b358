//! Joins frames into an SVG animation that repeats.
//!
//! Each frame is converted to SVG markup, with one element per line. An element is stored once,
//! however many frames contain it, with the times at which it appears and disappears. Elements with
//! the same times share a group, whose visibility is animated.

use std::collections::BTreeMap;
use std::fmt::Write;

use ratatui::buffer::Buffer;

use super::svg::{self, ExportPalette};

/// The times at which an element appears and disappears in turn, in microseconds. For example, `[0,
/// 5, 8, 9]` means visible from 0 to 5 and from 8 to 9.
type Changes = Vec<u64>;

/// The drawing order of an element.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Layer {
    Background,
    Text,
}

#[derive(Default)]
pub(crate) struct Animation {
    /// When each element is visible, keyed by its layer and its markup.
    elements: BTreeMap<(Layer, String), Changes>,
    /// The total duration of the frames so far, in microseconds.
    duration: u64,
}

impl Animation {
    /// Appends a frame that is shown for `micros` microseconds.
    pub(crate) fn add(&mut self, frame: &Buffer, palette: &ExportPalette, micros: u64) {
        let mut backgrounds = String::new();
        let mut texts = String::new();
        for (row, cells) in frame.content.chunks(frame.area.width.into()).enumerate() {
            svg::draw_backgrounds(&mut backgrounds, row, cells, palette);
            svg::draw_text_runs(&mut texts, row, cells, palette);
        }

        let start = self.duration;
        let end = start + micros;
        for (layer, markup) in [(Layer::Background, backgrounds), (Layer::Text, texts)] {
            for element in markup.lines() {
                let changes = self.elements.entry((layer, element.to_owned())).or_default();
                match changes.last_mut() {
                    // The element is still visible, so it disappears later.
                    Some(disappears) if *disappears >= start => *disappears = end,
                    _ => changes.extend([start, end]),
                }
            }
        }
        self.duration = end;
    }

    /// Returns the SVG document, for frames of `size` columns and rows.
    pub(crate) fn finish(self, size: (u16, u16), palette: &ExportPalette) -> String {
        let mut groups: BTreeMap<(Layer, Changes), String> = BTreeMap::new();
        for ((layer, element), changes) in self.elements {
            groups.entry((layer, changes)).or_default().extend([&element, "\n"]);
        }

        let mut out = svg::start(size, palette);
        for ((_, changes), elements) in groups {
            let is_always_visible = changes == [0, self.duration];
            if is_always_visible {
                out.push_str(&elements);
            } else {
                write_animated_group(&mut out, &elements, &changes, self.duration);
            }
        }
        out + "</svg>\n"
    }
}

/// Writes a group whose `elements` appear and disappear at the times in `changes`.
fn write_animated_group(out: &mut String, elements: &str, changes: &[u64], duration: u64) {
    // `states` is the initial state, followed by the other one. A group that appears at time zero
    // starts visible, so that first change is dropped.
    let (states, later_changes) = match changes {
        [0, later @ ..] => (["visible", "hidden"], later),
        _ => (["hidden", "visible"], changes),
    };

    let mut values = states[0].to_owned();
    let mut times = "0".to_owned();
    // Each change flips the state. SVG takes the times as fractions of the duration. A change at
    // the very end is skipped, because the animation restarts there.
    for (count, at) in (1..).zip(later_changes.iter().filter(|at| **at < duration)) {
        let _ = write!(values, ";{}", states[count % 2]);
        let _ = write!(times, ";{:.5}", *at as f64 / duration as f64);
    }

    // A viewer that cannot animate uses the group's own attribute. It shows the last frame, because
    // nothing has happened yet in the first.
    let still = if changes.last() == Some(&duration) { "visible" } else { "hidden" };
    let _ = writeln!(
        out,
        "<g visibility=\"{still}\"><animate attributeName=\"visibility\" calcMode=\"discrete\" \
         values=\"{values}\" keyTimes=\"{times}\" dur=\"{}ms\" repeatCount=\"indefinite\"/>\n\
         {elements}</g>",
        duration / 1_000
    );
}
