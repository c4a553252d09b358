//! Draws the messages between the boxes (*cards*) of nodes.
//!
//! A message looks one of three ways, and ends in a cross if it is lost:
//!
//! - A moving message is a mark, such as `●`, with a short trail behind it.
//! - A *growing arrow* also moves, but its trail reaches back to its sender.
//! - In a still picture, a message is a whole arrow.
//!
//! Distances are in Braille dots along a `Path`, and the `Ground` records which cells are in use.

use std::cmp::Reverse;

use ratatui::layout::{Position, Rect};

use super::dots::{self, Pen};
use super::ground::{Ground, Layer};
use super::labels;
use super::path::{MIDDLE_LANE, Path, Purpose};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The mark of a message that a fault has altered.
pub(crate) const FORGED_MARK: char = '!';
/// The mark of a message that is drawn as an arrow from its sender, and points where it is going.
pub(crate) const ARROW_MARK: char = '►';
/// The length of a moving message's trail, in dots.
const TRAIL: usize = 14;
/// How far a message that is lost at its sender gets, in dots. That shows where it was to go.
const STUB: usize = 5;
/// On a short path, such a message gets no further than this share of the way.
const STUB_SHARE_MAX: f32 = 0.3;
/// The distance between the dots of a *link*, a faint line between two cards behind the messages.
const LINK_STEP: usize = 7;
/// The share of its path that a message covers before the network loses it.
const LOST_AT_SHARE: f32 = 0.55;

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
    pub colours: Colours,
    pub delivery: Delivery,
    /// How far it has travelled, from 0 to 1. A lost message reaches 1 where it is lost.
    pub progress: f32,
    /// Whether to draw its whole way as an arrow.
    pub is_whole: bool,
}

impl Packet {
    const fn is_growing_arrow(&self) -> bool {
        self.mark == ARROW_MARK
    }

    /// Returns whether it travels between two cards, in either direction.
    pub(crate) const fn connects(&self, one: usize, other: usize) -> bool {
        (self.from == one && self.to == other) || (self.from == other && self.to == one)
    }
}

/// The colours of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Colours {
    pub line: StyleRole,
    pub label: StyleRole,
}

/// Whether a message is delivered or lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Delivery {
    Delivered,
    Lost(Loss),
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
/// several marks the look of a wall, or of `FORGED_MARK`.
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

/// Draws the idle links and the packets. Returns the packets for whose label there was no room.
pub(super) fn draw(
    packets: &[Packet],
    links: &[(usize, usize)],
    ground: &mut Ground,
    canvas: &mut Canvas<'_>,
) -> Vec<usize> {
    for &link in links {
        draw_link(link, ground, canvas);
    }

    let mut trips = Vec::new();
    let mut unlabelled = Vec::new();
    for index in 0..packets.len() {
        match Trip::new(packets, index, ground) {
            Some(trip) => trips.push(trip),
            None => unlabelled.push(index),
        }
    }

    // A cell has only one colour. Packets are listed most important first, so draw them in reverse
    // to let the most important line win.
    for trip in trips.iter().rev() {
        trip.draw_line(ground, canvas);
    }
    for trip in &trips {
        trip.draw_end(ground, canvas);
    }
    for trip in trips.iter().filter(|trip| !trip.is_still()) {
        trip.draw_moving_mark(ground, canvas);
    }
    unlabelled.extend(draw_labels(&trips, ground, canvas));

    for trip in trips.iter().filter(|trip| trip.packet.is_whole) {
        let has_legend = !trip.packet.names.is_empty();
        if has_legend && unlabelled.contains(&trip.index) {
            trip.draw_mark_on_arrow(ground, canvas);
        } else {
            trip.draw_progress_dot(ground, canvas);
        }
    }
    unlabelled
}

fn draw_link(ends: (usize, usize), ground: &mut Ground, canvas: &mut Canvas<'_>) {
    let Some(path) = Path::between(ground, ends, MIDDLE_LANE, Purpose::Line) else { return };
    let step = if canvas.theme.ascii { 2 * LINK_STEP } else { LINK_STEP };
    dots::draw(&path, 1..path.dots.len(), Pen::faint(StyleRole::Border, step), ground, canvas);
}

/// Labels each trip for which there is room, and returns the packets of the others. Of several
/// arrows that can share a label, the longest gets it, and the others only if that hides nothing.
fn draw_labels(trips: &[Trip<'_>], ground: &mut Ground, canvas: &mut Canvas<'_>) -> Vec<usize> {
    let mut by_priority: Vec<&Trip<'_>> = trips.iter().collect();
    // Keep the trips that can share a label together. Within such a group, delivered messages come
    // first, and then longer paths. Growing arrows are not sorted by length.
    by_priority.sort_by_cached_key(|trip| {
        let first_of_group = trips.iter().find(|other| trip.can_share_label(other)).unwrap_or(trip);
        let is_lost = trip.packet.delivery != Delivery::Delivered;
        let length = if trip.packet.is_growing_arrow() { 0 } else { trip.end };
        (first_of_group.index, is_lost, Reverse(length))
    });

    let mut labelled: Vec<&Trip<'_>> = Vec::new();
    let mut sharing = Vec::new();
    let mut without_room = Vec::new();
    for trip in by_priority {
        if trip.can_share_any_label(&labelled) {
            sharing.push(trip);
            continue;
        }
        let is_labelled = labels::draw(trip, ground, canvas);
        if is_labelled {
            labelled.push(trip);
        } else {
            without_room.push(trip);
        }
    }

    if !ground.is_narrow() && !ground.is_low() {
        for trip in sharing.into_iter().filter(|trip| trip.packet.is_whole) {
            labels::repeat(trip, ground, canvas);
        }
    }
    // A trip without room still counts as labelled if a later trip got a label that it can share.
    without_room.retain(|trip| !trip.can_share_any_label(&labelled));
    without_room.iter().map(|trip| trip.index).collect()
}

/// A packet with its path.
pub(super) struct Trip<'a> {
    pub packet: &'a Packet,
    /// The packet's index.
    pub index: usize,
    pub path: Path,
    /// The dot at which it arrives or is lost.
    pub end: usize,
    /// The dot that it has reached.
    pub head: usize,
}

impl<'a> Trip<'a> {
    /// Returns `None` if there is no room for a path between the packet's cards.
    fn new(packets: &'a [Packet], index: usize, ground: &Ground) -> Option<Trip<'a>> {
        let packet = &packets[index];
        let purpose = if packet.is_whole { Purpose::Arrow } else { Purpose::Line };
        let lane = lane(packets, index, ground);
        let path = Path::between(ground, (packet.from, packet.to), lane, purpose)?;

        let end = match packet.delivery {
            Delivery::Delivered | Delivery::Lost(Loss::AtReceiver) => path.dots.len() - 1,
            Delivery::Lost(Loss::AtSender) => path.index_at(STUB_SHARE_MAX).min(STUB),
            Delivery::Lost(Loss::OnTheWay) => path.index_at(LOST_AT_SHARE),
            Delivery::Lost(Loss::AtWall) => {
                dot_at_wall(packet, &path, ground).unwrap_or(path.index_at(LOST_AT_SHARE))
            }
        };
        let head = (end as f32 * packet.progress.clamp(0.0, 1.0)).round() as usize;
        Some(Trip { packet, index, path, end, head })
    }

    fn has_ended(&self) -> bool {
        self.packet.progress >= 1.0
    }

    fn is_still(&self) -> bool {
        self.packet.is_whole || self.has_ended()
    }

    /// Returns whether one label can do for two messages: they have the same text and a card in
    /// common, and do not move. Growing arrows need only the same text.
    fn can_share_label(&self, other: &Trip<'_>) -> bool {
        if self.packet.labels != other.packet.labels {
            return false;
        }
        if self.packet.is_growing_arrow() {
            return true;
        }
        let same_sender = self.packet.from == other.packet.from;
        let same_receiver = self.packet.to == other.packet.to;
        let same_colours = self.packet.colours == other.packet.colours;
        (same_sender || (same_receiver && same_colours)) && self.is_still() && other.is_still()
    }

    fn can_share_any_label(&self, others: &[&Trip<'_>]) -> bool {
        others.iter().any(|other| self.can_share_label(other))
    }

    fn draw_line(&self, ground: &mut Ground, canvas: &mut Canvas<'_>) {
        let style = self.packet.colours.line;
        if self.packet.is_whole {
            dots::draw_whole(&self.path, self.end, style, ground, canvas);
            return;
        }

        // The trail is solid near the mark, and faint further back. That of a growing arrow reaches
        // back to the sender, unless the arrow is drawn faintly, in the `Border` style.
        let reaches_sender = self.packet.is_growing_arrow() && style != StyleRole::Border;
        let faint_start = if reaches_sender { 0 } else { self.head.saturating_sub(TRAIL) };
        let solid_length = if reaches_sender { 2 * TRAIL } else { TRAIL / 2 };
        let solid_start = self.head.saturating_sub(solid_length);
        dots::draw(&self.path, faint_start..solid_start, Pen::faint(style, 2), ground, canvas);
        dots::draw(&self.path, solid_start..self.head, Pen::solid(style), ground, canvas);
    }

    /// Draws the arrowhead of a whole arrow, or the cross of a lost message.
    fn draw_end(&self, ground: &mut Ground, canvas: &mut Canvas<'_>) {
        let at = self.path.cell(self.end);
        ground.packet_places.push((self.index, Rect::new(at.x, at.y, 1, 1)));
        let symbol = match self.packet.delivery {
            Delivery::Lost(_) if self.is_still() => CROSS,
            Delivery::Delivered if self.packet.is_whole => {
                self.symbol(self.path.arrowhead(), Layer::Wall)
            }
            _ => return,
        };
        symbol.draw(at, ground, canvas);
    }

    fn draw_moving_mark(&self, ground: &mut Ground, canvas: &mut Canvas<'_>) {
        let mut index = self.head;
        if self.packet.is_growing_arrow() {
            // If the arrowhead would be hidden by a card or by text, draw it at the last visible
            // dot of the trail.
            let mut trail = self.head.saturating_sub(TRAIL)..=self.head;
            let visible = trail.rfind(|dot| ground.layer(self.path.cell(*dot)) <= Layer::Wall);
            index = visible.unwrap_or(self.head);
        }
        self.draw_mark(index, ground, canvas);
    }

    /// Puts the mark on a whole arrow without a label, so that a legend can say what it is.
    fn draw_mark_on_arrow(&self, ground: &mut Ground, canvas: &mut Canvas<'_>) {
        // Use the last uncovered dot in the first two thirds of the arrow.
        let mut dots = 1..=self.end * 2 / 3;
        if let Some(index) = dots.rfind(|dot| ground.layer(self.path.cell(*dot)) <= Layer::Line) {
            self.draw_mark(index, ground, canvas);
        }
    }

    /// Shows how far a message has got along its whole arrow, unless it is near either end.
    fn draw_progress_dot(&self, ground: &mut Ground, canvas: &mut Canvas<'_>) {
        if !self.has_ended() && (STUB..self.end.saturating_sub(STUB)).contains(&self.head) {
            self.symbol('•', Layer::Line).draw(self.path.cell(self.head), ground, canvas);
        }
    }

    fn draw_mark(&self, index: usize, ground: &mut Ground, canvas: &mut Canvas<'_>) {
        let glyph = match self.packet.mark {
            ARROW_MARK => self.path.arrowhead_at(index),
            other => mark(other, canvas.theme.ascii),
        };
        self.symbol(glyph, Layer::Wall).draw(self.path.cell(index), ground, canvas);
    }

    const fn symbol(&self, glyph: char, may_cover: Layer) -> Symbol {
        Symbol { glyph, style: self.packet.colours.label, may_cover }
    }
}

/// A single glyph on a path.
struct Symbol {
    glyph: char,
    style: StyleRole,
    /// The most important layer over which it is drawn.
    may_cover: Layer,
}

const CROSS: Symbol = Symbol { glyph: '╳', style: StyleRole::Active, may_cover: Layer::Text };

impl Symbol {
    fn draw(&self, at: Position, ground: &mut Ground, canvas: &mut Canvas<'_>) {
        // A cross may replace another mark, but nothing replaces a letter.
        let is_letter = canvas.symbol(at.x, at.y).contains(char::is_alphanumeric);
        if ground.layer(at) <= self.may_cover && !is_letter {
            canvas.glyph(at.x, at.y, self.glyph, self.style);
            ground.set(at, Layer::Text);
        }
    }
}

/// Returns the dot at which a packet meets the cut of its link, or else a wall around either end.
fn dot_at_wall(packet: &Packet, path: &Path, ground: &Ground) -> Option<usize> {
    let mut dots = 0..path.dots.len();
    if let Some(cut) = ground.cuts.iter().find(|cut| packet.connects(cut.from, cut.to)) {
        // A cell is twice as high as it is wide.
        let distance = |at: Position| at.x.abs_diff(cut.cell.x) + 2 * at.y.abs_diff(cut.cell.y);
        return dots.min_by_key(|dot| distance(path.cell(*dot)));
    }
    if let Some(around_sender) = ground.enclosure_of(packet.from) {
        return dots.take_while(|dot| around_sender.contains(path.cell(*dot))).last();
    }
    let around_receiver = ground.enclosure_of(packet.to)?;
    dots.find(|dot| around_receiver.contains(path.cell(*dot)))
}

/// The whole arrows between two cards run side by side, in *lanes* that are centred on lane 0.
/// Returns how many lanes a packet is moved sideways.
fn lane(packets: &[Packet], index: usize, ground: &Ground) -> f32 {
    let Packet { from, to, is_whole, .. } = packets[index];
    if !is_whole {
        return MIDDLE_LANE;
    }
    let is_parallel = |other: &&Packet| other.is_whole && other.connects(from, to);
    let rank = packets[..index].iter().filter(is_parallel).count();
    let count = packets.iter().filter(is_parallel).count();

    // Between tall cards, blank rows set the arrows apart.
    let height = |end: usize| ground.frames.get(end).map_or(0, |frame| usize::from(frame.height));
    let rows = height(from).min(height(to)).saturating_sub(1);
    let spacing = if ground.is_grid { (rows / count).clamp(1, 3) } else { 1 };
    spacing as f32 * (rank as f32 - (count - 1) as f32 / 2.0)
}
