//! Places and draws the label of a message in a sequence diagram.
//!
//! A label goes in the first place that fits: on its arrow, beside the arrow, or on a line of its
//! own above it. It is never clipped, so that a message always has the same name.
//!
//! ```text
//! on the arrow      beside it          above it
//!                                      │ RequestVote
//! │── ack ───►│     │───►│ commit      │───►│
//! ```
//!
//! A late message has a second row for its arrival, which `Row::landing` identifies. That row has
//! no horizontal arrow to write on.

use std::ops::Range;

use itertools::Itertools;
use ratatui::layout::Rect;

use super::lines::Line;
use super::{Delivery, Emphasis, End, Leg, Painter, Row, Spacing, joined, width};
use crate::tui::widgets::stage::Loss;
use crate::tui::widgets::theme::StyleRole;

/// The cells of line that are left between the sender and the label, if there is room.
const LEAD: u16 = 2;
/// From this *pitch*, the distance between lifelines, terms and ballots are spelt out.
const SPELT_OUT_FROM_PITCH: u16 = 26;
/// In a diagram of at least this height, a label takes a line of its own rather than be far from
/// its sender.
const ROOMY_FROM_HEIGHT: u16 = 17;
/// The most cells between a lifeline and a label that counts as next to it.
const NEXT_TO_SENDER: u16 = 2;
/// The same for a message that is lost at its sender, whose `╳` takes two more cells.
const NEXT_TO_CROSS: u16 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Position {
    OnArrow,
    Beside,
    Above,
}

/// Where and how a label is written.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    x: u16,
    pub position: Position,
    /// Whether it has a blank cell at each end.
    is_padded: bool,
    /// Whether the message's details are left out, because a caption has them.
    omits_details: bool,
}

/// A run of cells that can hold a label.
struct Stretch {
    cells: Range<u16>,
    /// Whether the label keeps to its left end, rather than its right.
    is_left_aligned: bool,
}

impl Stretch {
    /// Places a label in a stretch that is part of the arrow.
    fn place_on_arrow(&self, label_width: u16) -> Option<Place> {
        let spare = (self.cells.len() as u16).checked_sub(label_width)?;
        // Pad the label with a blank at each end only if a cell of the line still remains. A padded
        // label is inset by its blank and up to `LEAD` cells of line.
        let is_padded = spare >= 3;
        let inset = if is_padded { 1 + ((spare - 1) / 2).min(LEAD) } else { spare.min(1) };
        let x = self.aligned(label_width, inset);
        Some(Place { x, position: Position::OnArrow, is_padded, omits_details: false })
    }

    /// Places a label in a stretch that is beside the arrow.
    fn place_beside(&self, label_width: u16) -> Option<Place> {
        if usize::from(label_width) > self.cells.len() {
            return None;
        }
        let x = self.aligned(label_width, 0);
        Some(Place { x, position: Position::Beside, is_padded: true, omits_details: false })
    }

    const fn aligned(&self, label_width: u16, inset: u16) -> u16 {
        if self.is_left_aligned {
            self.cells.start + inset
        } else {
            self.cells.end - inset - label_width
        }
    }

    /// Returns the side of a stretch that is beside the arrow. A label keeps to the end that is
    /// nearest to the arrow, so on the right it is left-aligned.
    const fn is_right_of_arrow(&self) -> bool {
        self.is_left_aligned
    }

    fn distance_to(&self, x: u16) -> u16 {
        self.cells.start.abs_diff(x).min(self.cells.end.abs_diff(x))
    }
}

impl Painter<'_, '_> {
    /// Finds the place for a row's label. Returns `None` if no label is to be drawn: the row is not
    /// a message, or the label fits nowhere.
    ///
    /// `has_captions` means that the caller writes a sentence beside each row. A row then has only
    /// one line, so its label cannot go above the arrow.
    pub(super) fn place_label(&self, index: usize, has_captions: bool) -> Option<Place> {
        let row = &self.sequence.rows[index];
        if row.ends().is_empty() {
            return None;
        }
        if let Some(place) = self.find_on_arrow(row, &self.label(row)) {
            return Some(place);
        }
        if has_captions {
            return self.place_without_details(index);
        }

        let label_width = width(&self.label_with_status(row), self.canvas);
        Some(self.find_beside(index, label_width).unwrap_or(self.place_above(row, label_width)))
    }

    fn find_on_arrow(&self, row: &Row, label: &str) -> Option<Place> {
        let label_width = width(label, self.canvas);
        self.stretches_on_arrow(row).iter().find_map(|stretch| stretch.place_on_arrow(label_width))
    }

    /// Finds a place for only the message's name, on its arrow or beside it.
    fn place_without_details(&self, index: usize) -> Option<Place> {
        let row = &self.sequence.rows[index];
        let text_width = width(&row.text, self.canvas);
        let place = self.find_on_arrow(row, &row.text).or_else(|| {
            self.stretches_beside(index).iter().find_map(|side| side.place_beside(text_width))
        })?;
        Some(Place { omits_details: true, ..place })
    }

    fn find_beside(&self, index: usize, label_width: u16) -> Option<Place> {
        let row = &self.sequence.rows[index];
        let sides = self.stretches_beside(index);
        let is_roomy = self.canvas.area.height >= ROOMY_FROM_HEIGHT;
        if is_roomy && row.landing().is_none() {
            self.find_next_to_sender(row, &sides, label_width)
        } else {
            sides.iter().find_map(|side| side.place_beside(label_width))
        }
    }

    /// Finds a place on one of `sides` that is clearly the sender's. A label at the far end of an
    /// arrow, or over a third lifeline, would seem to belong to the node there.
    fn find_next_to_sender(&self, row: &Row, sides: &[Stretch], label_width: u16) -> Option<Place> {
        let sender_x = self.columns.xs[row.from];
        let is_unsent = row.ends().iter().all(|end| end.delivery == Delivery::Lost(Loss::AtSender));
        let distance_max = if is_unsent { NEXT_TO_CROSS } else { NEXT_TO_SENDER };
        let fits_between_lifelines = label_width + 2 <= self.columns.pitch;
        sides
            .iter()
            .filter(|side| side.distance_to(sender_x) <= distance_max)
            .filter_map(|side| side.place_beside(label_width))
            .find(|place| fits_between_lifelines || !self.covers_lifeline(place.x, label_width))
    }

    fn covers_lifeline(&self, left: u16, label_width: u16) -> bool {
        self.columns.xs.iter().any(|x| (left..left + label_width).contains(x))
    }

    fn place_above(&self, row: &Row, label_width: u16) -> Place {
        let area = self.canvas.area;
        let sender_x = self.columns.xs[row.from];
        let wanted_x =
            if goes_right(row) { sender_x + 2 } else { sender_x.saturating_sub(label_width + 1) };
        let x = wanted_x.min(area.right().saturating_sub(label_width)).max(area.x);
        Place { x, position: Position::Above, is_padded: true, omits_details: false }
    }

    /// Lists the parts of an arrow between its sender, its heads and its receivers, nearest to the
    /// sender first. The arrival of a late message has none.
    fn stretches_on_arrow(&self, row: &Row) -> Vec<Stretch> {
        if row.landing().is_some() {
            return Vec::new();
        }
        let sender_x = self.columns.xs[row.from];
        let tips = row.ends().iter().map(|end| self.tip(row, end));
        let leftmost = tips.clone().fold(sender_x, u16::min);
        let rightmost = tips.fold(sender_x, u16::max);

        let mut stretches = Vec::new();
        for (left, right) in self.occupied_columns(row).into_iter().tuple_windows() {
            if leftmost <= left && right <= rightmost {
                stretches
                    .push(Stretch { cells: left + 1..right, is_left_aligned: left >= sender_x });
            }
        }
        stretches.sort_by_key(|stretch| stretch.distance_to(sender_x));
        stretches
    }

    /// Lists the free space on each side of a row's arrow, best first.
    fn stretches_beside(&self, index: usize) -> Vec<Stretch> {
        let row = &self.sequence.rows[index];
        let area = self.canvas.area;
        let mut sides = Vec::new();

        // A message that never leaves has its label just beyond its cross.
        if let [end @ End { delivery: Delivery::Lost(Loss::AtSender), leg: Leg::Whole, .. }] =
            row.ends()
        {
            let cross_x = self.tip(row, end);
            let receiver_x = self.columns.xs[end.to];
            let cells = cross_x.min(receiver_x) + 2..cross_x.max(receiver_x) - 1;
            sides.push(Stretch { cells, is_left_aligned: receiver_x > cross_x });
        }

        let xs = self.occupied_columns(row);
        let leftmost = xs[0];
        let rightmost = xs[xs.len() - 1];
        let left = Stretch { cells: area.x..leftmost.saturating_sub(1), is_left_aligned: false };
        let right = Stretch { cells: rightmost + 2..area.right(), is_left_aligned: true };

        let next_row = self.sequence.rows.get(index + 1);
        let has_note_on_right = next_row.is_some_and(|next| next.spacing == Spacing::SameLine);
        // A late message comes from its sender's side, so that is where its label belongs.
        let lands_from_left = row.landing().is_some() && self.columns.xs[row.from] < leftmost;
        if has_note_on_right {
            sides.push(left);
        } else if lands_from_left {
            sides.extend([left, right]);
        } else {
            sides.extend([right, left]);
        }
        sides
    }

    /// Lists the columns of an arrow's heads, its receivers and its sender, from the left. The
    /// arrival of a late message does not include the sender.
    fn occupied_columns(&self, row: &Row) -> Vec<u16> {
        let mut xs = Vec::new();
        for end in row.ends() {
            xs.extend([self.tip(row, end), self.columns.xs[end.to]]);
        }
        if row.landing().is_none() {
            xs.push(self.columns.xs[row.from]);
        }
        xs.sort_unstable();
        xs
    }

    /// Returns the place of the message's label, if it is written.
    pub(super) fn draw_label(&mut self, line: &Line) -> Option<Rect> {
        let row = &self.sequence.rows[line.index];
        let place = line.label?;
        let style = match row.emphasis {
            Emphasis::Past => StyleRole::Muted,
            Emphasis::New => StyleRole::Title,
            Emphasis::Selected => StyleRole::Selection,
        };
        let text = if place.omits_details {
            row.text.clone()
        } else if place.position == Position::OnArrow {
            self.label(row)
        } else {
            self.label_with_status(row)
        };

        let y = if place.position == Position::Above { line.y - 1 } else { line.y };
        let written = if place.is_padded {
            self.put_padded(place.x, y, &text, style)
        } else {
            self.put(place.x, y, &text, style)
        };
        if place.position == Position::OnArrow && !place.omits_details {
            self.draw_status(line);
        }
        Some(Rect { y: line.y, ..written })
    }

    /// Writes a status such as `in flight` on the side to which the arrow points, if there is room.
    /// On the other side, it would seem to be about another message.
    fn draw_status(&mut self, line: &Line) {
        let row = &self.sequence.rows[line.index];
        let status = status(row);
        let sides = self.stretches_beside(line.index);
        let mut ahead = sides.iter().filter(|side| side.is_right_of_arrow() == goes_right(row));
        if let Some(place) = ahead.find_map(|side| side.place_beside(status.len() as u16)) {
            self.put_padded(place.x, line.y, status, StyleRole::Muted);
        }
    }

    /// Returns whether an arrow that reaches this far from its sender has passed its label.
    pub(super) fn has_passed_label(&self, line: &Line, reach: u16) -> bool {
        let Some(Place { x: left, position: Position::OnArrow, .. }) = line.label else {
            return false;
        };
        let row = &self.sequence.rows[line.index];
        let sender_x = self.columns.xs[row.from];
        let right = left + width(&self.label(row), self.canvas);
        left.abs_diff(sender_x).max(right.abs_diff(sender_x)) + 1 < reach
    }

    /// Returns whether the lifelines are so close together that labels are abbreviated.
    pub(super) const fn is_compact(&self) -> bool {
        self.columns.pitch < SPELT_OUT_FROM_PITCH
    }

    fn label(&self, row: &Row) -> String {
        let label = match &row.compact {
            Some(compact) if self.is_compact() => compact.clone(),
            _ => joined(&row.text, ", ", &row.details),
        };
        if row.landing().is_some() && self.sequence.lifelines.len() > 2 {
            return format!("{label}, from {}", self.sequence.lifelines[row.from].name);
        }
        label
    }

    /// Returns the text of a label that is not on its arrow.
    fn label_with_status(&self, row: &Row) -> String {
        joined(&self.label(row), ", ", status(row))
    }
}

/// Says what a message is doing, if it has neither arrived nor been lost.
fn status(row: &Row) -> &'static str {
    match row.ends() {
        [End { leg: Leg::Leaves(_), .. }] => "",
        [End { delivery: Delivery::InFlight, .. }] => "in flight",
        [End { delivery: Delivery::Held, .. }] => "held",
        _ => "",
    }
}

fn goes_right(row: &Row) -> bool {
    row.ends().iter().any(|end| end.to > row.from)
}
