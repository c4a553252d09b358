//! The row beneath the cluster that explains it, like the key of a map.
//!
//! On the right is a legend for the messages that have no label, such as `● heartbeat  ○ ack`. On
//! the left is a note on a partition, a sentence about the arrows, or a list of the clients. While
//! the lab plays one topic, such as an election, the row lists that topic's `steps` instead.
//!
//! A *mark* is the glyph of a moving message. `KeyRow::explaining` builds the legend, and the
//! caller then fills in the other fields. If there is free space beneath a diagram, `draw_text_in`
//! moves the notes and the sentence there. Finally, `draw` draws what is left.

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_support::english;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::{Frame, clients, outsiders, steps};
use crate::tui::overview::RowAllocator;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::spans::{self, Spans};
use crate::tui::widgets::stage::{self, Packet};
use crate::tui::widgets::theme::StyleRole;

/// The blank columns between two parts of the row.
const GAP: usize = 3;
/// The columns that a note must leave for the steps.
const STEPS_MIN_WIDTH: usize = 72;

#[derive(Debug, Default)]
pub(super) struct KeyRow {
    /// Sentences about faults, each in wordings from longest to shortest.
    pub notes: Vec<Vec<String>>,
    /// What the arrows show.
    pub sentence: Option<String>,
    /// Whether the arrows' labels already say as much, so that this row leaves the sentence out.
    pub is_sentence_optional: bool,
    legend: Vec<LegendEntry>,
    /// In manual mode, the number of waiting messages for which the picture has no room.
    pub omitted: usize,
    /// Whether to list the clients, because they have no card.
    pub lists_clients: bool,
}

/// The meaning of the mark that represents one kind of message.
#[derive(Debug)]
struct LegendEntry {
    mark: char,
    style: StyleRole,
    /// Its wordings, longest first.
    names: Vec<String>,
}

#[derive(Clone, Copy)]
enum Wording {
    Long,
    Short,
}

impl KeyRow {
    /// Makes a row that explains the marks in `legend`, or else those of the packets with the
    /// indices `unlabelled`.
    pub(crate) fn explaining(
        packets: &[Packet],
        unlabelled: &[usize],
        legend: Option<&[Packet]>,
    ) -> KeyRow {
        let mut key = KeyRow::default();
        if let Some(examples) = legend {
            for packet in examples {
                key.add_to_legend(packet);
            }
        } else {
            for &index in unlabelled {
                key.add_to_legend(&packets[index]);
            }
        }
        key
    }

    fn add_to_legend(&mut self, packet: &Packet) {
        let is_listed = self
            .legend
            .iter()
            .any(|entry| entry.mark == packet.mark && entry.names.last() == packet.names.last());
        if !is_listed && !packet.names.is_empty() {
            let names = packet.names.clone();
            self.legend.push(LegendEntry { mark: packet.mark, style: packet.colours.label, names });
        }
    }

    /// Draws the row.
    pub(crate) fn draw(&self, row: Rect, frame: &mut Frame<'_>) {
        if row.is_empty() {
            return;
        }
        if shows_steps(frame) {
            self.draw_steps(row, frame);
            return;
        }

        let used = self.draw_left_part(row, frame);

        let room = row.width.saturating_sub(used);
        let legend = self.fitting_legend(room.into(), frame.canvas.theme.ascii);
        let width = spans::width(&legend) as u16;
        frame.canvas.line(Rect { x: row.right() - width, width, ..row }, &legend);
    }

    /// Draws the steps, and on their right a note or the sentence if that leaves them enough room.
    fn draw_steps(&self, row: Rect, frame: &mut Frame<'_>) {
        let mut room = usize::from(row.width);
        let fits = |text: &&String| STEPS_MIN_WIDTH + GAP + text.width() <= room;
        let note = self.notes.first().and_then(|wordings| wordings.iter().find(fits));
        let sentence = self.sentence.as_ref().filter(fits);

        if let Some(text) = note.or(sentence) {
            let style = if note.is_some() { StyleRole::Lost } else { StyleRole::Text };
            frame.canvas.put(row.right() - text.width() as u16, row.y, text, style);
            room -= GAP + text.width();
        }
        frame.canvas.line(row, &steps::line(frame.summary, room));
    }

    /// Draws the first note, or else the sentence, or else the clients. Returns the width used.
    fn draw_left_part(&self, row: Rect, frame: &mut Frame<'_>) -> u16 {
        let room = usize::from(row.width);
        // The legend may claim up to half of the row.
        let legend_width = spans::width(&self.fitting_legend(room / 2, frame.canvas.theme.ascii));

        if let Some(wordings) = self.notes.first() {
            // A note displaces the legend if it does not fit beside it.
            let fitting = |width: usize| wordings.iter().find(|note| note.width() <= width);
            let Some(note) = fitting(room - legend_width).or(fitting(room)) else { return 0 };
            return frame.canvas.put(row.x, row.y, note, StyleRole::Lost) - row.x;
        }

        // A legend without entries only counts the omitted messages, so reserve no more than the
        // short form of that count.
        let reserved = if self.legend.is_empty() {
            legend_width.min("  +99 more".len())
        } else {
            legend_width
        };
        if let Some(sentence) = &self.sentence
            && !self.is_sentence_optional
            && sentence.width() + reserved <= room
        {
            return frame.canvas.put(row.x, row.y, sentence, StyleRole::Text) - row.x;
        }

        if self.lists_clients {
            return draw_clients(Rect { width: (room - legend_width) as u16, ..row }, frame);
        }
        0
    }

    /// Returns the fullest legend that fits in `room` columns. It tries the long names, then the
    /// short names, and then drops entries from the end.
    fn fitting_legend(&self, room: usize, is_ascii: bool) -> Spans {
        let full = self.legend_line(self.legend.len(), Wording::Long, is_ascii);
        if spans::width(&full) <= room {
            return full;
        }
        (0..=self.legend.len())
            .rev()
            .map(|count| self.legend_line(count, Wording::Short, is_ascii))
            .find(|line| spans::width(line) <= room)
            .unwrap_or_default()
    }

    /// Lists the first `count` entries of the legend, and counts what is left out.
    fn legend_line(&self, count: usize, wording: Wording, is_ascii: bool) -> Spans {
        let mut line = Spans::new();
        for entry in &self.legend[..count] {
            let name = match wording {
                Wording::Long => entry.names.first(),
                Wording::Short => entry.names.last(),
            };
            line.push((entry.style, format!("  {} ", stage::mark(entry.mark, is_ascii))));
            line.push((StyleRole::Muted, name.cloned().unwrap_or_default()));
        }

        let unlisted = self.legend.len() - count;
        if unlisted > 0 && count > 0 {
            line.push((StyleRole::Muted, format!(" and {unlisted} more")));
        }
        if self.omitted > 0 {
            let omitted = match wording {
                Wording::Long => english::count(self.omitted, "more message"),
                Wording::Short => format!("{} more", self.omitted),
            };
            line.push((StyleRole::Muted, format!("  +{omitted}")));
        }
        line
    }

    /// Draws the notes and the sentence in the free area beneath a diagram, as far as they fit.
    /// Those that are drawn there are removed from this row.
    pub(crate) fn draw_text_in(&mut self, area: Rect, frame: &mut Frame<'_>) {
        let mut rows = RowAllocator { remaining: area };
        for wordings in std::mem::take(&mut self.notes) {
            let fitting = wordings.iter().find_map(|note| wrap_into(note, rows.remaining, frame));
            match fitting {
                Some(lines) => {
                    frame.put_lines(rows.top(lines.len() as u16), &lines, StyleRole::Lost);
                }
                None => self.notes.push(wordings),
            }
        }
        if let Some(sentence) = &self.sentence
            && let Some(lines) = wrap_into(sentence, rows.remaining, frame)
        {
            frame.put_lines(rows.remaining, &lines, StyleRole::Text);
            self.sentence = None;
        }
    }
}

/// Returns whether the row lists the steps of the topic that is playing, in place of the legend.
const fn shows_steps(frame: &Frame<'_>) -> bool {
    if frame.is_still() || !frame.summary.follows_topics() {
        return false;
    }
    // A gossip update has only one kind of step, and its curve already shows its progress.
    !matches!(frame.summary.topic, Some(Topic::Update { .. }))
}

/// Wraps text to the width of `area`. Returns `None` if it needs more rows than `area` has.
fn wrap_into(text: &str, area: Rect, frame: &Frame<'_>) -> Option<Vec<String>> {
    let lines = wrapped(&frame.canvas.theme.substitute_names(text), area.width.into());
    (lines.len() <= area.height.into()).then_some(lines)
}

/// Lists the clients' requests side by side, if they all fit. Returns the width used.
fn draw_clients(row: Rect, frame: &mut Frame<'_>) -> u16 {
    let scene = frame.scene();
    // Each client has a column of its own, so that the row does not shift with every request. The
    // last column needs no gap after it.
    let equal_share = (usize::from(row.width) + GAP) / clients(scene).len().max(1);
    let lines: Vec<Spans> = clients(scene)
        .map(|client| {
            outsiders::client_line(frame.summary, client, equal_share.saturating_sub(GAP))
        })
        .collect();
    let column_width = equal_share.min(outsiders::CLIENT_LINE_MAX + GAP);
    if lines.iter().any(|line| spans::width(line) >= column_width) {
        return 0;
    }

    for (index, (client, line)) in clients(scene).zip(&lines).enumerate() {
        let x = row.x + (index * column_width) as u16;
        let column = Rect { x, width: column_width as u16 - 1, ..row };
        frame.canvas.line(column, line);
        frame.add_hit(column.intersection(row), client);
    }
    (lines.len() * column_width).saturating_sub(GAP) as u16
}
