//! The row beneath the stage, which says what the picture has no room for.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::{Frame, outsiders, steps};
use crate::english;
use crate::narration::shots::Topic;
use crate::sim::Address;
use crate::tui::overview::RowAllocator;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::stage::{self, Packet};
use crate::tui::widgets::theme::StyleRole;

const GAP: usize = 3;
/// The columns that a note leaves to the steps.
const STEPS_MIN: usize = 72;

#[derive(Debug, Default)]
pub(super) struct KeyRow {
    /// Sentences about faults, each in wordings from longest to shortest.
    pub notes: Vec<Vec<String>>,
    /// What the arrows show.
    pub sentence: Option<String>,
    /// Whether the labels say as much, so that the sentence is not worth this row.
    pub is_sentence_optional: bool,
    /// The mark of each kind of message that has no label, with its colour and its wordings.
    pub marks: Vec<(char, StyleRole, Vec<String>)>,
    /// The number of messages that the user can choose, but that have no room.
    pub omitted: usize,
    /// Whether to list the clients, because they have no card.
    pub has_clients: bool,
}

impl KeyRow {
    /// Explains the marks in `legend`, or else those of the packets that have no label.
    pub fn explaining(
        packets: &[Packet],
        unlabelled: &[usize],
        legend: Option<&[Packet]>,
    ) -> KeyRow {
        let mut key = KeyRow::default();
        let own = unlabelled.iter().filter(|_| legend.is_none()).map(|index| &packets[*index]);
        for packet in own.chain(legend.unwrap_or_default()).filter(|it| !it.names.is_empty()) {
            let is_known = |(mark, _, names): &(char, _, Vec<String>)| {
                *mark == packet.mark && names.last() == packet.names.last()
            };
            if !key.marks.iter().any(is_known) {
                key.marks.push((packet.mark, packet.ink.label, packet.names.clone()));
            }
        }
        key
    }

    /// Returns the marks and their names in at most `room` columns. Those left out are counted.
    fn legend(&self, room: usize, is_ascii: bool) -> Spans {
        let legend = |count: usize, is_short: bool| {
            let mut line = Spans::new();
            for (mark, style, names) in &self.marks[..count] {
                let name = if is_short { names.last() } else { names.first() };
                line.push((*style, format!("  {} ", stage::mark(*mark, is_ascii))));
                line.push((StyleRole::Muted, name.cloned().unwrap_or_default()));
            }
            let more = self.marks.len() - count;
            line.extend(
                (more > 0 && count > 0).then(|| (StyleRole::Muted, format!(" and {more} more"))),
            );
            line
        };
        let omitted = match self.omitted {
            0 => [String::new(), String::new()],
            more => {
                [format!("  +{}", english::count(more, "more message")), format!("  +{more} more")]
            }
        };
        let [long, short] = omitted.map(|text| vec![(StyleRole::Muted, text)]);
        let whole = [legend(self.marks.len(), false), long].concat();
        let shorter =
            (0..=self.marks.len()).rev().map(|count| [legend(count, true), short.clone()].concat());
        std::iter::once(whole)
            .chain(shorter)
            .find(|line| spans::width(line) <= room)
            .unwrap_or_default()
    }

    /// Draws the notes and the sentence beneath a diagram, as far as they fit there.
    pub fn draw_text(&mut self, area: Rect, frame: &mut Frame<'_>) {
        let mut rows = RowAllocator { remaining: area };
        let mut draw = |text: &str, style: StyleRole| {
            let lines = wrapped(&frame.canvas.theme.tell(text), area.width.into());
            let fits = lines.len() <= rows.remaining.height.into();
            for (at, line) in rows.top(if fits { lines.len() as u16 } else { 0 }).rows().zip(lines)
            {
                frame.canvas.put(at.x, at.y, &line, style);
            }
            fits
        };
        self.notes.retain(|wordings| !wordings.iter().any(|it| draw(it, StyleRole::Lost)));
        self.sentence.take_if(|it| draw(it, StyleRole::Text));
    }

    /// Draws the followed topic's steps, and on the right a note that leaves them enough room.
    fn draw_steps(&self, at: Rect, frame: &mut Frame<'_>) {
        let notes = self.notes.first().into_iter().flatten().map(|it| (it, StyleRole::Lost));
        let mut notes = notes.chain(self.sentence.iter().map(|it| (it, StyleRole::Text)));
        let mut room = usize::from(at.width);
        if let Some((note, style)) = notes.find(|it| STEPS_MIN + GAP + it.0.width() <= room) {
            frame.canvas.put(at.right() - note.width() as u16, at.y, note, style);
            room -= GAP + note.width();
        }
        frame.canvas.line(at, &steps::line(frame.summary, room));
    }

    /// Draws a note, the sentence or the clients on the left, and the legend on the right.
    pub fn draw(&self, at: Rect, frame: &mut Frame<'_>) {
        if at.is_empty() {
            return;
        }
        // An update has only one kind of step, and its curve shows how far it is.
        let has_steps = frame.summary.focus.is_some()
            && !matches!(frame.summary.topic, Some(Topic::Update { .. }));
        if has_steps && !frame.is_still() {
            return self.draw_steps(at, frame);
        }
        let (room, is_ascii) = (usize::from(at.width), frame.canvas.theme.ascii);
        let wanted = spans::width(&self.legend(room / 2, is_ascii));
        let least = if self.marks.is_empty() { wanted.min("  +99 more".len()) } else { wanted };
        let mut used = 0;
        if let Some(wordings) = self.notes.first() {
            let fitting = |room: usize| wordings.iter().find(|note| note.width() <= room);
            if let Some(note) = fitting(room - wanted).or(fitting(room)) {
                used = frame.canvas.put(at.x, at.y, note, StyleRole::Lost) - at.x;
            }
        } else if let Some(sentence) = self
            .sentence
            .as_ref()
            .filter(|it| !self.is_sentence_optional && it.width() + least <= room)
        {
            used = frame.canvas.put(at.x, at.y, sentence, StyleRole::Text) - at.x;
        } else if self.has_clients {
            used = draw_clients(Rect { width: (room - wanted) as u16, ..at }, frame);
        }
        let legend = self.legend(room.saturating_sub(used.into()), is_ascii);
        let width = spans::width(&legend) as u16;
        frame.canvas.line(Rect { x: at.right() - width, width, ..at }, &legend);
    }
}

/// Lists the clients' requests, as far as they fit. Returns the width used.
fn draw_clients(at: Rect, frame: &mut Frame<'_>) -> u16 {
    let (summary, room) = (frame.summary, usize::from(at.width));
    let clients = (1..=summary.moment.scene.clients).map(Address::Client);
    // Each has a column of its own, so that the row does not shift with every request.
    let column = (room + GAP) / clients.len().max(1);
    let lines: Vec<_> =
        clients.map(|it| (it, outsiders::line(summary, it, column - GAP.min(column)))).collect();
    let column = column.min(outsiders::LINE_MAX + GAP);
    if lines.iter().any(|(_, line)| spans::width(line) >= column) {
        return 0;
    }
    for (index, (client, line)) in lines.iter().enumerate() {
        let place = Rect { x: at.x + (index * column) as u16, width: column as u16 - 1, ..at };
        frame.canvas.line(place, line);
        frame.add_hit(place.intersection(at), *client);
    }
    (lines.len() * column).saturating_sub(GAP) as u16
}
