//! Messages between cards: a mark with a trail while one moves, and a whole arrow in a still picture.

use std::cmp::Reverse;

use ratatui::layout::{Position, Rect};

use super::ground::{Ground, Use};
use super::path::Path;
use super::{dots, labels};
use crate::sim::collections::Sort;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The mark of a message that a fault has altered.
pub(crate) const LIE_MARK: char = '!';
/// The mark of a message that is drawn as an arrow from its sender, and points where it is going.
pub(crate) const ARROW_MARK: char = '►';
/// The length of a moving message's trail, in dots.
const TRAIL: usize = 14;
/// How far a message that dies at its sender gets, in dots. That shows where it was to go.
const STUB: usize = 5;
/// The distance between the dots of an idle link.
const LINK_STEP: usize = 7;

/// A message on its way from one card to another.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Packet {
    pub from: usize,
    pub to: usize,
    /// Its wordings, longest first. Without any, only its mark is drawn.
    pub labels: Vec<String>,
    pub mark: char,
    /// What a legend calls its mark, longest first. There are none if a caption describes it.
    pub names: Vec<String>,
    pub ink: Ink,
    pub fate: Fate,
    /// How much it has covered of its way, from 0 to 1. A lost message's way ends where it dies.
    pub progress: f32,
    /// Whether to draw its whole way as an arrow.
    pub is_whole: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Ink {
    pub line: StyleRole,
    pub label: StyleRole,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Arrives,
    Dies(Loss),
}

/// Where a message is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Loss {
    AtSender,
    OnTheWay,
    /// At the first wall or cut on its way.
    AtWall,
    AtReceiver,
}

/// Returns the glyph that a theme has for a message's mark. The usual ASCII fallbacks would give
/// several marks the look of a wall or a lie.
pub(crate) const fn mark(mark: char, is_ascii: bool) -> char {
    match mark {
        '◆' if is_ascii => '+',
        '■' if is_ascii => '@',
        '▣' if is_ascii => '&',
        '◇' if is_ascii => '%',
        '□' if is_ascii => '$',
        _ => mark,
    }
}

/// A packet on its path.
pub(super) struct Trip<'a> {
    pub packet: &'a Packet,
    /// The packet's index.
    pub index: usize,
    pub path: Path,
    /// The dot at which its way ends.
    pub end: usize,
    /// The dot that it has reached.
    pub head: usize,
}

impl<'a> Trip<'a> {
    fn new(packets: &'a [Packet], index: usize, ground: &Ground) -> Option<Trip<'a>> {
        let (packet, lane) = (&packets[index], lane(packets, index, ground));
        let path = Path::between(ground, (packet.from, packet.to), lane, packet.is_whole)?;
        let end = match packet.fate {
            Fate::Arrives | Fate::Dies(Loss::AtReceiver) => path.dots.len() - 1,
            Fate::Dies(Loss::AtSender) => path.index_at(0.3).min(STUB),
            Fate::Dies(Loss::OnTheWay) => path.index_at(0.55),
            Fate::Dies(Loss::AtWall) => wall(packet, &path, ground).unwrap_or(path.index_at(0.55)),
        };
        let head = (end as f32 * packet.progress.clamp(0.0, 1.0)).round() as usize;
        Some(Trip { packet, index, path, end, head })
    }

    fn has_ended(&self) -> bool {
        self.packet.progress >= 1.0
    }

    /// Returns whether one label can do for two messages: they are alike, have a card in common,
    /// and do not move. Growing arrows need only be alike.
    fn is_like(&self, other: &Trip<'_>) -> bool {
        let (one, two) = (self.packet, other.packet);
        let is_still = |it: &Trip<'_>| it.packet.is_whole || it.has_ended();
        if one.mark == ARROW_MARK {
            return one.labels == two.labels;
        }
        (one.from == two.from || one.to == two.to && one.ink == two.ink)
            && one.labels == two.labels
            && is_still(self)
            && is_still(other)
    }

    fn draw_line(&self, ground: &mut Ground, canvas: &mut Canvas<'_>) {
        let style = self.packet.ink.line;
        if self.packet.is_whole {
            dots::draw_whole(&self.path, self.end, style, ground, canvas);
        } else if self.packet.mark == ARROW_MARK && self.packet.ink.line != StyleRole::Border {
            let body = self.head.saturating_sub(2 * TRAIL);
            dots::draw(&self.path, (0..body, 2), style, ground, canvas);
            dots::draw(&self.path, (body..self.head, 1), style, ground, canvas);
        } else {
            // The trail thins out towards its end.
            let (tail, body) =
                (self.head.saturating_sub(TRAIL), self.head.saturating_sub(TRAIL / 2));
            dots::draw(&self.path, (tail..body, 2), style, ground, canvas);
            dots::draw(&self.path, (body..self.head, 1), style, ground, canvas);
        }
    }

    /// Draws how its way ends: with an arrowhead or a cross.
    fn draw_end(&self, ground: &mut Ground, canvas: &mut Canvas<'_>) {
        let (packet, at) = (self.packet, self.path.cell(self.end));
        ground.handles.push((self.index, Rect::new(at.x, at.y, 1, 1)));
        match packet.fate {
            Fate::Dies(_) if packet.is_whole || self.has_ended() => {
                put(at, '╳', StyleRole::Active, Use::Text, ground, canvas);
            }
            Fate::Arrives if packet.is_whole => {
                let head = self.path.arrowhead();
                put(at, head, packet.ink.label, Use::Wall, ground, canvas);
            }
            _ => {}
        }
    }

    pub fn draw_mark(&self, index: usize, ground: &mut Ground, canvas: &mut Canvas<'_>) {
        let glyph = match self.packet.mark {
            ARROW_MARK => self.path.pointer(index),
            own => mark(own, canvas.theme.ascii),
        };
        put(self.path.cell(index), glyph, self.packet.ink.label, Use::Wall, ground, canvas);
    }
}

/// Draws a glyph, unless its cell has a more important use than `over`.
fn put(
    at: Position,
    glyph: char,
    style: StyleRole,
    over: Use,
    ground: &mut Ground,
    canvas: &mut Canvas<'_>,
) {
    // A cross may replace another mark, but nothing replaces a letter.
    let is_letter =
        || canvas.buf.cell(at).is_some_and(|it| it.symbol().contains(char::is_alphanumeric));
    if ground.get(at) <= over && !is_letter() {
        canvas.glyph(at.x, at.y, glyph, style);
        ground.set(at, Use::Text);
    }
}

/// Returns the dot at which a packet meets the cut of its link, or else a wall around either end.
fn wall(packet: &Packet, path: &Path, ground: &Ground) -> Option<usize> {
    let (dots, link) = (0..path.dots.len(), (packet.from, packet.to));
    if let Some((_, cut)) = ground.cuts.iter().find(|it| it.0 == link || it.0 == (link.1, link.0)) {
        let distance = |at: Position| at.x.abs_diff(cut.x) + 2 * at.y.abs_diff(cut.y);
        return dots.min_by_key(|index| distance(path.cell(*index)));
    }
    let yard_of = |card| ground.yards.iter().find(|(members, _)| members.contains(&card));
    let is_in =
        |yard: &[Rect], index: usize| yard.iter().any(|part| part.contains(path.cell(index)));
    match (yard_of(packet.from), yard_of(packet.to)) {
        (Some((_, own)), _) => dots.take_while(|index| is_in(own, *index)).last(),
        (None, Some((_, other))) => dots.into_iter().find(|index| is_in(other, *index)),
        (None, None) => None,
    }
}

/// Returns the lane of a packet. The whole arrows between two cards run side by side.
fn lane(packets: &[Packet], index: usize, ground: &Ground) -> f32 {
    let own = &packets[index];
    let is_beside = |it: &&Packet| {
        it.is_whole && [(own.from, own.to), (own.to, own.from)].contains(&(it.from, it.to))
    };
    let [before, all] = [&packets[..index], packets].map(|it| it.iter().filter(is_beside).count());
    // Between tall cards, blank rows set the arrows apart.
    let height = |end: usize| ground.frames.get(end).map_or(0, |it| usize::from(it.height));
    let room = height(own.from).min(height(own.to));
    let pitch =
        if ground.is_grid { (room.saturating_sub(1) / all.max(1)).clamp(1, 3) as f32 } else { 1.0 };
    if own.is_whole { pitch * (before as f32 - (all - 1) as f32 / 2.0) } else { 0.0 }
}

/// Draws the links and the packets. Returns the packets for whose label there was no room.
pub(super) fn draw(
    packets: &[Packet],
    links: &[(usize, usize)],
    ground: &mut Ground,
    canvas: &mut Canvas<'_>,
) -> Vec<usize> {
    for (from, to) in links {
        if let Some(path) = Path::between(ground, (*from, *to), 0.0, false) {
            let step = if canvas.theme.ascii { 2 * LINK_STEP } else { LINK_STEP };
            dots::draw(&path, (1..path.dots.len(), step), StyleRole::Border, ground, canvas);
        }
    }
    let trip = |index: usize| Trip::new(packets, index, ground);
    let trips: Vec<Option<Trip<'_>>> = (0..packets.len()).map(trip).collect();
    // A cell has one colour, which is that of the most important line through it.
    trips.iter().flatten().rev().for_each(|trip| trip.draw_line(ground, canvas));
    trips.iter().flatten().for_each(|trip| trip.draw_end(ground, canvas));
    for trip in trips.iter().flatten().filter(|trip| !trip.packet.is_whole && !trip.has_ended()) {
        // An arrow that passes behind a node of a grid keeps its head before it.
        let mut dots = (trip.head.saturating_sub(TRAIL)..=trip.head)
            .rev()
            .filter(|_| trip.packet.mark == ARROW_MARK);
        let free = dots.find(|index| ground.get(trip.path.cell(*index)) <= Use::Wall);
        trip.draw_mark(free.unwrap_or(trip.head), ground, canvas);
    }
    let unlabelled = draw_labels(&trips, ground, canvas);
    for (index, trip) in trips.iter().enumerate() {
        let Some(trip) = trip.as_ref().filter(|it| it.packet.is_whole) else { continue };
        if unlabelled.contains(&index) && !trip.packet.names.is_empty() {
            // Only its mark says what it is.
            let mut dots = (1..=trip.end * 2 / 3).rev();
            let free = dots.find(|index| ground.get(trip.path.cell(*index)) <= Use::Line);
            free.inspect(|index| trip.draw_mark(*index, ground, canvas));
        } else if !trip.has_ended() && (STUB..trip.end.saturating_sub(STUB)).contains(&trip.head) {
            put(trip.path.cell(trip.head), '•', trip.packet.ink.label, Use::Line, ground, canvas);
        }
    }
    unlabelled
}

/// Labels each trip for which there is room, and returns the others. Of several alike arrows the
/// longest is labelled, and the others only if that hides nothing.
fn draw_labels(
    trips: &[Option<Trip<'_>>],
    ground: &mut Ground,
    canvas: &mut Canvas<'_>,
) -> Vec<usize> {
    let all = || trips.iter().enumerate().filter_map(|(index, it)| Some((index, it.as_ref()?)));
    let is_spacious = !ground.is_narrow() && !ground.is_low();
    let mut order: Vec<(usize, &Trip<'_>)> = all().collect();
    order.order_by_cached_key(|(index, trip)| {
        let first_alike = all().find(|(_, other)| trip.is_like(other)).map_or(*index, |it| it.0);
        let length = if trip.packet.mark == ARROW_MARK { 0 } else { trip.end };
        (first_alike, trip.packet.fate != Fate::Arrives, Reverse(length))
    });
    let (mut labelled, mut repeats) = (Vec::<&Trip<'_>>::new(), Vec::new());
    let mut unlabelled: Vec<usize> = (0..trips.len()).filter(|it| trips[*it].is_none()).collect();
    for (index, trip) in order {
        if labelled.iter().any(|other| trip.is_like(other)) {
            repeats.push(trip);
        } else if labels::draw(trip, ground, canvas) {
            labelled.push(trip);
        } else {
            unlabelled.push(index);
        }
    }
    repeats
        .into_iter()
        .filter(|it| it.packet.is_whole && is_spacious)
        .for_each(|it| labels::repeat(it, ground, canvas));
    unlabelled.retain(|index| {
        trips[*index].as_ref().is_none_or(|trip| !labelled.iter().any(|other| trip.is_like(other)))
    });
    unlabelled
}
