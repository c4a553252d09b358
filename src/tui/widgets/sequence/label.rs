//! The place of a message's words. They are never shortened, so that a message has one name.

use std::ops::Range;

use ratatui::layout::Rect;

use super::lines::Line;
use super::{Emphasis, End, Fate, Leg, Painter, Row, Spacing, joined, width};
use crate::sim::collections::Sort;
use crate::tui::widgets::stage::Loss;
use crate::tui::widgets::theme::StyleRole;

/// The cells of line that are left between the sender and the words, if there is room.
const LEAD: u16 = 2;

/// From this distance between lifelines, terms and ballots are spelt out.
const WHOLE_FROM: u16 = 26;
/// From this height, words take a line of their own rather than stand far from their sender.
const ROOMY_FROM: u16 = 17;

#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent choices")]
pub(super) struct Place {
    x: u16,
    /// Whether a blank cell at each end sets the words off.
    is_padded: bool,
    is_on_arrow: bool,
    /// Whether they have a line of their own above the arrow.
    pub is_above: bool,
    /// Whether only the text is written, because a caption has the details.
    is_text_only: bool,
}

/// A run of cells in which words can stand.
struct Stretch {
    cells: Range<u16>,
    /// Whether the words keep to its left end.
    is_from_left: bool,
    is_on_arrow: bool,
}

impl Stretch {
    fn place(&self, wide: u16) -> Option<Place> {
        let spare = (self.cells.len() as u16).checked_sub(wide)?;
        // Some of the line must remain, or only an arrowhead would.
        let is_padded = spare >= 3 || !self.is_on_arrow;
        let lead = match spare {
            _ if !self.is_on_arrow => 0,
            0..=2 => spare.min(1),
            _ => 1 + ((spare - 1) / 2).min(LEAD),
        };
        let x =
            if self.is_from_left { self.cells.start + lead } else { self.cells.end - lead - wide };
        Some(Place {
            x,
            is_padded,
            is_on_arrow: self.is_on_arrow,
            is_above: false,
            is_text_only: false,
        })
    }
}

/// Says what a message is doing, if it has not ended.
fn state(row: &Row) -> &'static str {
    match row.ends() {
        [End { leg: Leg::Leaves(_), .. }] => "",
        [End { fate: Fate::InFlight, .. }] => "in flight",
        [End { fate: Fate::Held, .. }] => "held",
        _ => "",
    }
}

fn is_landing(row: &Row) -> bool {
    matches!(row.ends(), [End { leg: Leg::Lands(_), .. }])
}

impl Painter<'_, '_> {
    pub(super) const fn is_compact(&self) -> bool {
        self.columns.pitch < WHOLE_FROM
    }

    /// Returns a message's words. Beside its arrow, they also say what that would.
    fn words(&self, row: &Row, is_on_arrow: bool) -> String {
        let compact = row.compact.clone().filter(|_| self.is_compact());
        let mut words = compact.unwrap_or_else(|| joined(&row.text, ", ", &row.details));
        if is_landing(row) && self.sequence.lifelines.len() > 2 {
            words = format!("{words}, from {}", self.sequence.lifelines[row.from].name);
        }
        joined(&words, ", ", if is_on_arrow { "" } else { state(row) })
    }

    /// Lists the parts of the arrow between its heads, from the sender on, and then its two sides.
    fn stretches(&self, index: usize) -> Vec<Stretch> {
        let (row, area) = (&self.sequence.rows[index], self.canvas.area);
        let from = self.columns.xs[row.from];
        let tips = row.ends().iter().map(|end| self.tip(row, end));
        let receivers = row.ends().iter().map(|end| self.columns.xs[end.to]);
        let is_landing = is_landing(row);
        let mut stops: Vec<u16> = tips.clone().chain(receivers).collect();
        stops.extend((!is_landing).then_some(from));
        stops.sort_unstable();
        let drawn = tips.clone().fold(from, u16::min)..tips.fold(from, u16::max);
        let mut all: Vec<Stretch> = stops
            .windows(2)
            .filter(|it| !is_landing && drawn.start <= it[0] && it[1] <= drawn.end)
            .map(|it| Stretch {
                cells: it[0] + 1..it[1],
                is_from_left: it[0] >= from,
                is_on_arrow: true,
            })
            .collect();
        all.order_by_key(|it| it.cells.start.abs_diff(from).min(it.cells.end.abs_diff(from)));

        let (first, last) = (stops[0], stops[stops.len() - 1]);
        let next = self.sequence.rows.get(index + 1);
        let is_right_free = next.is_none_or(|it| it.spacing != Spacing::SameLine);
        let side = |cells, is_from_left| Stretch { cells, is_from_left, is_on_arrow: false };
        let mut sides = vec![side(area.x..first.saturating_sub(1), false)];
        if is_right_free {
            // A late message comes from its sender's side, so that is where its words belong.
            let place = usize::from(is_landing && from < first);
            sides.insert(place, side(last + 2..area.right(), true));
        }
        // A message that never leaves has its name just beyond its cross.
        if let [end @ End { fate: Fate::Dies(Loss::AtSender), leg: Leg::Whole, .. }] = row.ends() {
            let (tip, to) = (self.tip(row, end), self.columns.xs[end.to]);
            let cells = if to > tip { tip + 2..to - 1 } else { to + 2..tip - 1 };
            sides.insert(0, side(cells, to > tip));
        }
        all.extend(sides);
        all
    }

    /// Finds the place for the words of a message. If it `may_grow`, there always is one.
    pub(super) fn place(&self, index: usize, may_grow: bool) -> Option<Place> {
        let row = Some(&self.sequence.rows[index]).filter(|it| !it.ends().is_empty())?;
        let stretches = self.stretches(index);
        let find = |words: &str, is_on_arrow: bool| {
            let mut wanted = stretches.iter().filter(|it| it.is_on_arrow == is_on_arrow);
            wanted.find_map(|it| it.place(width(words, self.canvas)))
        };
        let on_arrow = find(&self.words(row, true), true);
        if !may_grow {
            let text_only = || find(&row.text, true).or_else(|| find(&row.text, false));
            return on_arrow.or_else(|| text_only().map(|it| Place { is_text_only: true, ..it }));
        }
        // Words at the far end of an arrow seem to belong to the node there. With height to
        // spare, they go above it.
        let from = self.columns.xs[row.from];
        let is_unsent = row.ends().iter().all(|it| it.fate == Fate::Dies(Loss::AtSender));
        let is_near = |it: &Stretch| {
            it.cells.start.abs_diff(from).min(it.cells.end.abs_diff(from))
                <= if is_unsent { 4 } else { 2 }
        };
        let is_strict = self.canvas.area.height >= ROOMY_FROM && !is_landing(row);
        let mut sides =
            stretches.iter().filter(|it| !it.is_on_arrow && (!is_strict || is_near(it)));
        let wide = width(&self.words(row, false), self.canvas);
        // Over a third lifeline they would too.
        let is_clear = |place: &Place| {
            !is_strict
                || wide + 2 <= self.columns.pitch
                || self.columns.xs.iter().all(|x| !(place.x..place.x + wide).contains(x))
        };
        on_arrow.or_else(|| sides.find_map(|it| it.place(wide).filter(is_clear))).or_else(|| {
            let area = self.canvas.area;
            let goes_right = row.ends().iter().any(|end| end.to > row.from);
            let x = if goes_right { from + 2 } else { from.saturating_sub(wide + 1) };
            let x = x.min(area.right().saturating_sub(wide)).max(area.x);
            Some(Place {
                x,
                is_padded: true,
                is_on_arrow: false,
                is_above: true,
                is_text_only: false,
            })
        })
    }

    /// Returns whether a line that reaches this far from the sender has passed its words.
    pub(super) fn is_label_within(&self, line: &Line, reach: u16) -> bool {
        let row = &self.sequence.rows[line.index];
        let Some(Place { x, is_on_arrow: true, .. }) = line.place else { return false };
        let (from, end) =
            (self.columns.xs[row.from], x + width(&self.words(row, true), self.canvas));
        x.abs_diff(from).max(end.abs_diff(from)) + 1 < reach
    }

    /// Returns the place of the message's words, if they are written.
    pub(super) fn draw_label(&mut self, line: &Line) -> Option<Rect> {
        let (row, place) = (&self.sequence.rows[line.index], line.place?);
        let ink = match row.emphasis {
            Emphasis::Past => StyleRole::Muted,
            Emphasis::New => StyleRole::Title,
            Emphasis::Selected => StyleRole::Selection,
        };
        let words =
            if place.is_text_only { row.text.clone() } else { self.words(row, place.is_on_arrow) };
        let y = line.y - u16::from(place.is_above);
        let at = if place.is_padded {
            self.put_clear(place.x, y, &words, ink)
        } else {
            self.put(place.x, y, &words, ink)
        };
        // Behind its sender, `in flight` would seem to be about another message.
        let goes_right = row.ends().iter().any(|end| end.to > row.from);
        let is_ahead = |it: &Stretch| !it.is_on_arrow && it.is_from_left == goes_right;
        let mut sides = self.stretches(line.index).into_iter().filter(is_ahead);
        if let Some(side) = sides
            .find_map(|it| it.place(state(row).len() as u16))
            .filter(|_| place.is_on_arrow && !place.is_text_only)
        {
            self.put_clear(side.x, y, state(row), StyleRole::Muted);
        }
        Some(Rect { y: line.y, ..at })
    }
}
