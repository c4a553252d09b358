//! Draws the arrows of a sequence diagram.
//!
//! A late message has two rows. On the first it leaves its sender, and on the second it lands. A
//! dotted *track* joins them, in a column beside the receiver's lifeline:
//!
//! ```text
//! │──── write ────╮ │
//! │               ┊ │ timeout
//! │               ╰►│
//! ```
//!
//! The first row's `Leg` is `Leaves`, the second's is `Lands`, and any other message's is `Whole`.
//! Losses and tracks are drawn in `StyleRole::Active`, the colour of an active fault.

use std::collections::BTreeMap;

use ratatui::layout::Rect;

use super::columns::{Columns, PITCH_MAX};
use super::lines::{Line, Lines};
use super::{Delivery, Emphasis, End, Leg, Painter, Row};
use crate::tui::widgets::stage::Loss;
use crate::tui::widgets::theme::StyleRole;

/// The most *lanes*, which are columns for tracks, beside one lifeline. Further tracks share the
/// outermost.
const LANES_MAX: u16 = 3;
/// From this *pitch*, the distance between lifelines, an undelivered message ends further from its
/// receiver.
const WIDE_PITCH: u16 = 12;
/// The cells that a shortened arrow keeps beyond the length of its label.
const LABEL_SLACK: u16 = 10;
/// There is room for one track beside a lifeline for each this many columns of pitch.
const PITCH_PER_LANE: u16 = 5;

impl Painter<'_, '_> {
    /// Draws a message that has travelled `percent` of its way. Returns the place of its label, if
    /// that is written.
    pub(super) fn draw_arrow(&mut self, line: &Line, percent: u16) -> Option<Rect> {
        let row = &self.sequence.rows[line.index];
        if let Some(end) = row.landing() {
            self.draw_landing(row, end, line.y);
            return self.draw_label(line);
        }

        let sender_x = self.columns.xs[row.from];
        let length = row.ends().iter().map(|end| self.tip(row, end).abs_diff(sender_x)).max()?;
        // While the arrow grows, it extends `reach` cells from the sender. Its label appears only
        // once the head has passed it.
        let reach = (length * percent / 100).max(1);
        self.draw_shaft(row, line.y, reach);
        self.draw_heads(row, line.y, reach);
        if percent < 100 && !self.has_passed_label(line, reach) {
            return None;
        }
        self.draw_label(line)
    }

    /// Returns the column in which the line to one receiver stops.
    pub(super) fn tip(&self, row: &Row, end: &End) -> u16 {
        if let Leg::Leaves(id) | Leg::Lands(id) = end.leg {
            return self.tracks.by_id[&id].x;
        }

        let from = self.columns.xs[row.from];
        let to = self.columns.xs[end.to];
        match end.delivery {
            Delivery::Delivered | Delivery::Lost(Loss::AtReceiver) => short_of(from, to, 1),
            Delivery::Lost(Loss::AtSender) => short_of(to, from, 2),
            Delivery::Lost(_) => short_of(from, to, self.gap_after_loss(row, end)),
            Delivery::InFlight | Delivery::Held => short_of(from, to, self.undelivered_gap(end)),
        }
    }

    /// Returns how many cells before its receiver an undelivered message stops.
    fn undelivered_gap(&self, end: &End) -> u16 {
        if self.sequence.lifelines[end.to].is_near_next {
            1
        } else if self.columns.pitch >= WIDE_PITCH {
            3
        } else {
            2
        }
    }

    /// Returns how many cells before its receiver a message stops if the network has lost it. In a
    /// very wide diagram it stops up to half a pitch early, as far as its label still fits.
    fn gap_after_loss(&self, row: &Row, end: &End) -> u16 {
        let gap_min = self.undelivered_gap(end);
        let pitch = self.columns.pitch;
        if pitch <= PITCH_MAX {
            return gap_min;
        }
        let full_length = self.columns.xs[row.from].abs_diff(self.columns.xs[end.to]);
        let label_room = (row.text.len() + row.details.len()).min(100) as u16 + LABEL_SLACK;
        full_length.saturating_sub(label_room).clamp(gap_min, pitch / 2)
    }

    /// Draws the lines up to `reach` cells from the sender.
    fn draw_shaft(&mut self, row: &Row, y: u16, reach: u16) {
        let sender_x = self.columns.xs[row.from];
        let in_front = self.lifelines_in_front(row);
        for end in row.ends() {
            let is_waiting = end.leg == Leg::Whole && is_pending(end);
            let glyph = if is_waiting { '╌' } else { '─' };
            let tip = self.tip(row, end);
            for x in sender_x.min(tip)..=sender_x.max(tip) {
                // A track passes in front too, so that it can be followed.
                if x.abs_diff(sender_x) <= reach && !in_front.contains(&x) && !self.is_track(x, y) {
                    self.glyph(x, y, glyph, line_style(row));
                }
            }
        }
    }

    /// Lists the columns of the lifelines that an arrow passes behind: those of its sender and its
    /// receivers, and those of nodes in a lasting state such as crashed.
    fn lifelines_in_front(&self, row: &Row) -> Vec<u16> {
        let mut xs = Vec::new();
        for (lifeline, &x) in self.columns.xs.iter().enumerate() {
            if lifeline == row.from
                || row.is_sent_to(lifeline)
                || self.bar(lifeline, row.at).is_some()
            {
                xs.push(x);
            }
        }
        xs
    }

    fn is_track(&self, x: u16, y: u16) -> bool {
        let is_dotted = matches!(self.canvas.symbol(x, y), "┊" | ":");
        is_dotted && !self.columns.xs.contains(&x)
    }

    /// Draws the head of each line, at most `reach` cells from the sender. A broadcast also gets a
    /// dot on its sender.
    fn draw_heads(&mut self, row: &Row, y: u16, reach: u16) {
        let sender_x = self.columns.xs[row.from];
        let tips: Vec<u16> = row.ends().iter().map(|end| self.tip(row, end)).collect();
        for (end, &tip) in row.ends().iter().zip(&tips) {
            let goes_right = end.to > row.from;
            if tip.abs_diff(sender_x) > reach {
                let x = if goes_right { sender_x + reach } else { sender_x - reach };
                self.glyph(x, y, arrowhead(goes_right), line_style(row));
                continue;
            }

            let head = Head::of(row, end);
            // If a track branches off a line that goes on to a further receiver, draw a junction.
            let line_continues =
                tips.iter().any(|&other| if goes_right { other > tip } else { other < tip });
            let is_junction = line_continues && matches!(end.leg, Leg::Leaves(_));
            self.glyph(tip, y, if is_junction { '┬' } else { head.glyph }, head.style);
        }

        if tips.len() > 1 {
            self.glyph(sender_x, y, '●', line_style(row));
        }
    }

    /// Draws the end of a track. It turns towards the receiver if the message got that far.
    fn draw_landing(&mut self, row: &Row, end: &End, y: u16) {
        let track_x = self.tip(row, end);
        let head = Head::of(row, end);
        let reaches_receiver =
            matches!(end.delivery, Delivery::Delivered | Delivery::Lost(Loss::AtReceiver));
        if !reaches_receiver {
            self.glyph(track_x, y, head.glyph, head.style);
            return;
        }

        let head_x = short_of(track_x, self.columns.xs[end.to], 1);
        for x in track_x.min(head_x)..=track_x.max(head_x) {
            self.glyph(x, y, '─', StyleRole::Active);
        }
        let corner = if head_x > track_x { '╰' } else { '╯' };
        self.glyph(track_x, y, corner, StyleRole::Active);
        self.glyph(head_x, y, head.glyph, StyleRole::Active);
    }

    pub(super) fn draw_tracks(&mut self, lines: &Lines) {
        for track in self.tracks.by_id.values() {
            for y in lines.y(track.first_row) + 1..lines.y(track.last_row) {
                self.glyph(track.x, y, '┊', StyleRole::Active);
            }
        }
    }
}

/// The last cell of an arrow.
struct Head {
    glyph: char,
    style: StyleRole,
}

impl Head {
    fn of(row: &Row, end: &End) -> Head {
        let goes_right = end.to > row.from;
        if let Leg::Leaves(_) = end.leg {
            // The line turns down into its track.
            return Head::highlighted(if goes_right { '╮' } else { '╭' });
        }

        let is_on_track = matches!(end.leg, Leg::Lands(_));
        match end.delivery {
            Delivery::Lost(_) => Head::highlighted('╳'),
            Delivery::Held => Head::highlighted('‖'),
            Delivery::InFlight if is_on_track => Head::highlighted('▼'),
            Delivery::InFlight | Delivery::Delivered => {
                let is_past = row.emphasis == Emphasis::Past;
                let style = if is_past { StyleRole::Muted } else { StyleRole::Text };
                Head { glyph: arrowhead(goes_right), style }
            }
        }
    }

    const fn highlighted(glyph: char) -> Head {
        Head { glyph, style: StyleRole::Active }
    }
}

const fn arrowhead(goes_right: bool) -> char {
    if goes_right { '►' } else { '◄' }
}

fn line_style(row: &Row) -> StyleRole {
    if row.emphasis == Emphasis::Past { StyleRole::Border } else { StyleRole::Text }
}

/// Returns whether a message has neither arrived nor been lost yet.
const fn is_pending(end: &End) -> bool {
    matches!(end.delivery, Delivery::InFlight | Delivery::Held)
}

/// Returns the column that is `cells` short of `to`, on the way from `from`.
const fn short_of(from: u16, to: u16, cells: u16) -> u16 {
    if to > from { to - cells } else { to + cells }
}

pub(super) struct Tracks {
    by_id: BTreeMap<u32, Track>,
}

struct Track {
    x: u16,
    first_row: usize,
    last_row: usize,
}

impl Tracks {
    /// Gives each late message the column nearest its receiver that no other track is using.
    pub(crate) fn new(rows: &[Row], columns: &Columns) -> Tracks {
        let lanes = (columns.pitch / PITCH_PER_LANE).clamp(1, LANES_MAX);
        let mut last_row_in_column: BTreeMap<u16, usize> = BTreeMap::new();
        let mut by_id = BTreeMap::new();
        for message in late_messages(rows) {
            let first_row = message.first_row();
            let last_row = message.last_row();
            // Lane 0 is two cells from the lifeline, which leaves one for the arrowhead.
            let lane_x =
                |lane| short_of(columns.xs[message.from], columns.xs[message.to], 2 + lane);
            let x = (0..lanes)
                .map(lane_x)
                .find(|x| last_row_in_column.get(x).is_none_or(|taken| *taken < first_row))
                .unwrap_or(lane_x(lanes - 1));

            let taken_until = last_row_in_column.entry(x).or_default();
            *taken_until = last_row.max(*taken_until);
            by_id.insert(message.track_id, Track { x, first_row, last_row });
        }
        Tracks { by_id }
    }
}

struct LateMessage {
    track_id: u32,
    from: usize,
    to: usize,
    /// The rows at which it leaves and lands, if the diagram has them.
    leaves: Option<usize>,
    lands: Option<usize>,
    is_pending: bool,
}

impl LateMessage {
    /// Without the departure, the track begins at the row before the arrival.
    fn first_row(&self) -> usize {
        self.leaves.unwrap_or(self.lands.unwrap_or(0).saturating_sub(1))
    }

    /// Without the arrival, the track runs to the next row, or to the end if the message is
    /// pending.
    fn last_row(&self) -> usize {
        match self.lands {
            Some(row) => row,
            None if self.is_pending => usize::MAX,
            None => self.first_row() + 1,
        }
    }
}

/// Pairs the two rows of each late message, in the order of their first appearance.
fn late_messages(rows: &[Row]) -> Vec<LateMessage> {
    let mut messages: Vec<LateMessage> = Vec::new();
    for (row_index, row) in rows.iter().enumerate() {
        for end in row.ends() {
            let (Leg::Leaves(track_id) | Leg::Lands(track_id)) = end.leg else { continue };
            let known = messages.iter().rposition(|message| message.track_id == track_id);
            let index = known.unwrap_or(messages.len());
            if known.is_none() {
                messages.push(LateMessage {
                    track_id,
                    from: row.from,
                    to: end.to,
                    leaves: None,
                    lands: None,
                    is_pending: is_pending(end),
                });
            }

            if matches!(end.leg, Leg::Leaves(_)) {
                messages[index].leaves = Some(row_index);
            } else {
                messages[index].lands = Some(row_index);
            }
        }
    }
    messages
}
