//! Joins frames into an SVG animation that repeats. An element is stored once, however often it shows.

use std::collections::BTreeMap;
use std::fmt::Write;

use ratatui::buffer::Buffer;

use super::svg::{self, ExportPalette};

/// The times at which an element appears and disappears in turn, in microseconds.
type Changes = Vec<u64>;

#[derive(Default)]
pub(crate) struct Animation {
    /// Each element, with whether it is in front of the backgrounds.
    elements: BTreeMap<(bool, String), Changes>,
    now: u64,
}

impl Animation {
    pub fn add(&mut self, frame: &Buffer, palette: &ExportPalette, micros: u64) {
        let (start, end) = (self.now, self.now + micros);
        let [mut backgrounds, mut texts] = [String::new(), String::new()];
        for (row, cells) in frame.content.chunks(frame.area.width.into()).enumerate() {
            svg::draw_backgrounds(&mut backgrounds, row, cells, palette);
            svg::draw_text_runs(&mut texts, row, cells, palette);
        }
        for (is_in_front, element) in
            backgrounds.lines().map(|it| (false, it)).chain(texts.lines().map(|it| (true, it)))
        {
            let changes = self.elements.entry((is_in_front, element.to_owned())).or_default();
            match changes.last_mut() {
                Some(last) if *last >= start => *last = end,
                _ => changes.extend([start, end]),
            }
        }
        self.now = end;
    }

    pub fn finish(self, size: (u16, u16), palette: &ExportPalette) -> String {
        let mut groups = BTreeMap::<_, String>::new();
        for ((is_in_front, element), changes) in self.elements {
            groups.entry((is_in_front, changes)).or_default().extend([&element, "\n"]);
        }
        let mut out = svg::start(size, palette);
        for ((_, changes), elements) in groups {
            if changes == [0, self.now] {
                out.push_str(&elements);
                continue;
            }
            // A viewer that cannot animate shows the first frame.
            let (first, states) = if changes[0] == 0 {
                (1, ["visible", "hidden"])
            } else {
                (0, ["hidden", "visible"])
            };
            let later = changes[first..].iter().filter(|it| **it < self.now);
            let mut times = "0".to_owned();
            times.extend(later.clone().map(|at| format!(";{:.5}", *at as f64 / self.now as f64)));
            let values: Vec<_> = states.into_iter().cycle().take(later.count() + 1).collect();
            let _ = writeln!(
                out,
                "<g visibility=\"{}\"><animate attributeName=\"visibility\" calcMode=\"discrete\" values=\"{}\" \
                 keyTimes=\"{times}\" dur=\"{}ms\" repeatCount=\"indefinite\"/>\n{elements}</g>",
                states[0],
                values.join(";"),
                self.now / 1_000
            );
        }
        out + "</svg>\n"
    }
}
