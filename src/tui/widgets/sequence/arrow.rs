//! A message's arrow, and the track on which a late message runs down to its arrival.

use std::collections::BTreeMap;

use ratatui::layout::Rect;

use super::columns::{Columns, PITCH_MAX};
use super::lines::{Line, Lines};
use super::{Emphasis, End, Fate, Leg, Painter, Row};
use crate::tui::widgets::stage::Loss;
use crate::tui::widgets::theme::StyleRole;

/// The most tracks that run side by side. Any others share the outermost.
const LANES_MAX: u16 = 3;
/// From this distance between lifelines, a message that has not arrived ends well short of one.
const WIDE_PITCH: u16 = 12;

struct Track {
    x: u16,
    /// The rows at which it begins and ends, if the diagram has them.
    leaves: Option<usize>,
    lands: Option<usize>,
    is_open: bool,
}

pub(super) struct Tracks(BTreeMap<u32, Track>);

/// Returns the column that is `cells` short of `to`, on the way from `from`.
const fn short_of(from: u16, to: u16, cells: u16) -> u16 {
    if to > from { to - cells } else { to + cells }
}

impl Tracks {
    pub fn lay(rows: &[Row], columns: &Columns) -> Tracks {
        let mut all: Vec<(u32, (u16, u16), Track)> = Vec::new();
        for (index, row) in rows.iter().enumerate() {
            for end in row.ends() {
                let (Leg::Leaves(id) | Leg::Lands(id)) = end.leg else { continue };
                let place = all.iter().rposition(|it| it.0 == id).unwrap_or_else(|| {
                    let is_open = matches!(end.fate, Fate::InFlight | Fate::Held);
                    let track = Track { x: 0, leaves: None, lands: None, is_open };
                    all.push((id, (columns.xs[row.from], columns.xs[end.to]), track));
                    all.len() - 1
                });
                match end.leg {
                    Leg::Leaves(_) => all[place].2.leaves = Some(index),
                    _ => all[place].2.lands = Some(index),
                }
            }
        }
        let lanes = (columns.pitch / 5).clamp(1, LANES_MAX);
        // The row up to which each column is taken.
        let (mut taken, mut tracks) = (BTreeMap::<u16, usize>::new(), BTreeMap::new());
        for (id, (from, to), track) in all {
            let (first, last) = track.rows();
            let mut xs = (0..lanes).map(|lane| short_of(from, to, 2 + lane));
            let free = xs.find(|x| taken.get(x).is_none_or(|until| *until < first));
            let x = free.unwrap_or(short_of(from, to, 1 + lanes));
            let until = taken.entry(x).or_default();
            *until = last.max(*until);
            tracks.insert(id, Track { x, ..track });
        }
        Tracks(tracks)
    }
}

impl Track {
    /// Returns its first and last row. Without its other end, it runs as far as the next row.
    fn rows(&self) -> (usize, usize) {
        match (self.leaves, self.lands) {
            (Some(first), Some(last)) => (first, last),
            (Some(first), None) => (first, if self.is_open { usize::MAX } else { first + 1 }),
            (None, last) => (last.unwrap_or(0).saturating_sub(1), last.unwrap_or(0)),
        }
    }
}

impl Painter<'_, '_> {
    /// Returns the column in which an end's line stops.
    pub(super) fn tip(&self, row: &Row, end: &End) -> u16 {
        let (from, to) = (self.columns.xs[row.from], self.columns.xs[end.to]);
        let gap = match self.columns.pitch {
            _ if self.sequence.lifelines[end.to].is_near_next => 1,
            WIDE_PITCH.. => 3,
            _ => 2,
        };
        match (end.leg, end.fate) {
            (Leg::Leaves(id) | Leg::Lands(id), _) => self.tracks.0[&id].x,
            (_, Fate::Arrives | Fate::Dies(Loss::AtReceiver)) => short_of(from, to, 1),
            (_, Fate::Dies(Loss::AtSender)) => short_of(to, from, 2),
            // With room to spare, a message that the network loses ends half-way.
            (_, Fate::Dies(_)) if self.columns.pitch > PITCH_MAX => {
                let label = (row.text.len() + row.details.len()).min(100) as u16 + 10;
                let spare = from.abs_diff(to).saturating_sub(label);
                short_of(from, to, spare.clamp(gap, self.columns.pitch / 2))
            }
            _ => short_of(from, to, gap),
        }
    }

    pub(super) fn draw_tracks(&mut self, lines: &Lines) {
        for track in self.tracks.0.values() {
            let (first, last) = track.rows();
            for y in lines.y(first) + 1..lines.y(last) {
                self.glyph(track.x, y, '┊', StyleRole::Active);
            }
        }
    }

    fn is_track(&self, x: u16, y: u16) -> bool {
        let glyph = self.canvas.buf.cell((x, y)).map_or("", |it| it.symbol());
        ["┊", ":"].contains(&glyph) && !self.columns.xs.contains(&x)
    }

    fn head(row: &Row, end: &End) -> (char, StyleRole) {
        let ink = if row.emphasis == Emphasis::Past { StyleRole::Muted } else { StyleRole::Text };
        match (end.leg, end.fate) {
            (Leg::Leaves(_), _) => (if end.to > row.from { '╮' } else { '╭' }, StyleRole::Active),
            (_, Fate::Dies(_)) => ('╳', StyleRole::Active),
            (_, Fate::Held) => ('‖', StyleRole::Active),
            (Leg::Lands(_), Fate::InFlight) => ('▼', StyleRole::Active),
            (_, Fate::Arrives | Fate::InFlight) => (if end.to > row.from { '►' } else { '◄' }, ink),
        }
    }

    fn draw_landing(&mut self, row: &Row, end: &End, y: u16) {
        let (x, (head, ink)) = (self.tip(row, end), Painter::head(row, end));
        if !matches!(end.fate, Fate::Arrives | Fate::Dies(Loss::AtReceiver)) {
            return self.glyph(x, y, head, ink);
        }
        let last = short_of(x, self.columns.xs[end.to], 1);
        for x in x.min(last)..=x.max(last) {
            self.glyph(x, y, '─', StyleRole::Active);
        }
        self.glyph(x, y, if last > x { '╰' } else { '╯' }, StyleRole::Active);
        self.glyph(last, y, head, StyleRole::Active);
    }

    /// Draws the line up to `reach` cells from the sender. It passes behind bars and receivers.
    fn draw_shaft(&mut self, row: &Row, y: u16, reach: u16) {
        let from = self.columns.xs[row.from];
        let ink = if row.emphasis == Emphasis::Past { StyleRole::Border } else { StyleRole::Text };
        let is_kept = |(index, _): &(usize, &u16)| {
            *index == row.from
                || row.ends().iter().any(|it| it.to == *index)
                || (self.bars)(*index, row.at).is_some()
        };
        let kept: Vec<u16> =
            self.columns.xs.iter().enumerate().filter(is_kept).map(|(_, x)| *x).collect();
        let tips: Vec<u16> = row.ends().iter().map(|end| self.tip(row, end)).collect();
        for (end, tip) in row.ends().iter().zip(&tips) {
            let is_waiting =
                end.leg == Leg::Whole && matches!(end.fate, Fate::InFlight | Fate::Held);
            for x in (from.min(*tip)..=from.max(*tip)).filter(|x| x.abs_diff(from) <= reach) {
                // A track passes in front, so that it can be followed.
                if !kept.contains(&x) && !self.is_track(x, y) {
                    self.glyph(x, y, if is_waiting { '╌' } else { '─' }, ink);
                }
            }
        }
        for (end, tip) in row.ends().iter().zip(&tips) {
            let is_right = end.to > row.from;
            let goes_on = tips.iter().any(|other| if is_right { other > tip } else { other < tip });
            match Painter::head(row, end) {
                _ if tip.abs_diff(from) > reach => {
                    let x = if is_right { from + reach } else { from - reach };
                    self.glyph(x, y, if is_right { '►' } else { '◄' }, ink);
                }
                ('╮' | '╭', ink) if goes_on => self.glyph(*tip, y, '┬', ink),
                (head, ink) => self.glyph(*tip, y, head, ink),
            }
        }
        if tips.len() > 1 {
            self.glyph(from, y, '●', ink);
        }
    }

    /// Returns the place of the message's name, if it is written.
    pub(super) fn draw_arrow(&mut self, line: &Line, percent: u16) -> Option<Rect> {
        let row = &self.sequence.rows[line.index];
        let from = self.columns.xs[row.from];
        if let [end @ End { leg: Leg::Lands(_), .. }] = row.ends() {
            self.draw_landing(row, end, line.y);
        } else {
            let whole = row.ends().iter().map(|end| self.tip(row, end).abs_diff(from)).max()?;
            let reach = (whole * percent / 100).max(1);
            self.draw_shaft(row, line.y, reach);
            if percent < 100 && !self.is_label_within(line, reach) {
                return None;
            }
        }
        self.draw_label(line)
    }
}
