//! The *stage*: a picture of a small cluster, with a box for each node and arrows for messages.
//!
//! The input is plain data, so the lab (`overview::cluster`) and lessons (`cast::cards`) each fill
//! in a `Stage`. Service graphs and large clusters have their own code.
//!
//! Drawing takes two steps. First `Stage::ring`, `triangle`, `grid` or `rows` chooses a *seat* for
//! each `Card`: the rectangle in which that box goes. Then `Stage::draw` draws:
//!
//! 1. each `Fence`, a line around some cards such as the wall of a partition (`outline`, `fence`);
//! 2. the cards (`card`);
//! 3. each message, a `Packet`, along a path of Braille dots (`traffic`, `path`, `labels`).
//!
//! Throughout, `ground` records what each cell is used for.

mod card;
mod dots;
mod fence;
mod grid;
mod ground;
mod labels;
mod outline;
mod path;
mod ring;
#[cfg(test)]
mod tests;
mod traffic;

pub(crate) use card::{Card, CardPlaces};
pub(crate) use fence::{Cut, Fence, FenceKind};
pub(crate) use grid::Seat;
use ground::{Ground, Port, Routing};
use ratatui::layout::{Rect, Size};
pub(crate) use traffic::{ARROW_MARK, Colours, Delivery, FORGED_MARK, Loss, Packet, mark};

use super::canvas::Canvas;

/// Below this height or width, a stage leaves out optional details.
pub(crate) const LOW_HEIGHT: u16 = 15;
pub(crate) const NARROW_WIDTH: u16 = 54;

/// Everything that one picture shows. Its parts refer to cards by their index.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stage {
    pub cards: Vec<Card>,
    /// The clients and monitors, which share the left of the ring, from the top.
    pub outsiders: Vec<usize>,
    /// Single lines of cards at which messages can end, as (card, line). A packet refers to port
    /// `i` by the index `cards.len() + i`.
    pub ports: Vec<(usize, u16)>,
    /// The most important first, as they get the first choice of a place for their label.
    pub packets: Vec<Packet>,
    /// The pairs of cards between which a faint line is drawn.
    pub links: Vec<(usize, usize)>,
    pub fences: Vec<Fence>,
    pub cuts: Vec<Cut>,
}

/// Where the parts of a stage were drawn.
#[derive(Debug, Default)]
pub(crate) struct Drawing {
    pub cards: Vec<CardPlaces>,
    /// The packets for whose label there was no room. Only their marks say what they are.
    pub unlabelled: Vec<usize>,
    /// The cells of the fences.
    #[cfg(test)]
    pub walls: Vec<Rect>,
    /// The labels and arrowheads, each with the index of its packet.
    pub packet_places: Vec<(usize, Rect)>,
}

/// The places of the cards.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Seating {
    area: Rect,
    seats: Vec<Rect>,
    /// The place towards which lines bend.
    middle: Rect,
    /// Whether the cards are on a grid, which a wall divides in a straight line.
    pub is_grid: bool,
}

impl Stage {
    /// Seats the cards on a ring, if they fit.
    pub(crate) fn ring(&self, area: Rect) -> Option<Seating> {
        let order = self.seat_order();
        let seats = ring::around(area, &self.sizes_of(&order), self.outsiders.len())?;
        Some(Seating { area, seats: by_card(&order, seats), middle: area, is_grid: false })
    }

    /// Seats three cards in the corners of a triangle, the first at the top.
    pub(crate) fn triangle(&self, area: Rect) -> Option<Seating> {
        let [top, right, left, ..] = &self.cards[..] else { return None };
        let top_x = area.width.checked_sub(top.size.width)? / 2;
        let right_x = area.width.checked_sub(right.size.width)?;
        let right_y = area.height.checked_sub(right.size.height)?;
        let left_y = area.height.checked_sub(left.size.height)?;

        let seat = |card: &Card, x: u16, y: u16| {
            Rect::new(area.x + x, area.y + y, card.size.width, card.size.height)
        };
        let seats = vec![seat(top, top_x, 0), seat(right, right_x, right_y), seat(left, 0, left_y)];
        Some(Seating { area, seats, middle: area, is_grid: true })
    }

    /// Seats each card in the given column and row, if they fit.
    pub(crate) fn grid(&self, places: &[Seat], area: Rect) -> Option<Seating> {
        let sizes: Vec<Size> = self.cards.iter().map(|card| card.size).collect();
        let seats = grid::spread(area, &sizes, places)?;
        let height = seats.iter().map(|seat| seat.bottom() - area.y).max()?;
        let area = Rect { height, ..area };
        Some(Seating { area, seats, middle: area, is_grid: true })
    }

    /// Seats the cards in rows from the top, for an area that is too flat for a ring. The last
    /// rows may lie beneath the area.
    pub(crate) fn rows(&self, area: Rect) -> Seating {
        let order = self.seat_order();
        let seats = ring::in_rows(area, &self.sizes_of(&order));
        let middle = Rect { y: area.bottom(), height: 1, ..area };
        Seating { area, seats: by_card(&order, seats), middle, is_grid: false }
    }

    /// Lists the cards in the order of their seats. The members of a fence move up to its first
    /// one, so that one line can enclose them.
    fn seat_order(&self) -> Vec<usize> {
        let mut order: Vec<usize> = self.outsiders.clone();
        for card in 0..self.cards.len() {
            let group = match self.fences.iter().find(|fence| fence.members.contains(&card)) {
                Some(fence) => &fence.members[..],
                None => &[card],
            };
            for member in group {
                if !order.contains(member) {
                    order.push(*member);
                }
            }
        }
        order
    }

    fn sizes_of(&self, cards: &[usize]) -> Vec<Size> {
        cards.iter().map(|card| self.cards[*card].size).collect()
    }

    /// Draws the fences, then the cards, and then the messages.
    pub(crate) fn draw(&self, seating: &Seating, canvas: &mut Canvas<'_>) -> Drawing {
        let frames = ring::grown(seating, &self.cards);
        let mut ground = Ground::new(seating.area, frames.clone());
        ground.routing = Routing::Bending { middle: seating.middle };
        ground.is_grid = seating.is_grid;
        for &(card, line) in &self.ports {
            let border_rows = u16::from(!self.cards[card].is_bare);
            let row = Rect { y: frames[card].y + border_rows + line, height: 1, ..frames[card] };
            ground.ports.push(Port { card, row });
        }

        let outlines = outline::lay_out(&self.fences, &mut ground);
        fence::draw(self, &outlines, &mut ground, canvas);
        let mut cards = Vec::new();
        for (card, frame) in self.cards.iter().zip(frames) {
            cards.push(card.draw(frame, canvas));
        }
        let unlabelled = traffic::draw(&self.packets, &self.links, &mut ground, canvas);
        fence::erase_crossed_labels(&ground, canvas);

        Drawing {
            cards,
            unlabelled,
            #[cfg(test)]
            walls: outlines.iter().flatten().map(|at| Rect::new(at.x, at.y, 1, 1)).collect(),
            packet_places: ground.packet_places,
        }
    }

    /// Draws each card as one row, for an area in which no seating fits.
    pub(crate) fn draw_list(&self, area: Rect, canvas: &mut Canvas<'_>) -> Drawing {
        let title_width = self.cards.iter().map(Card::title_width).max().unwrap_or(0);
        let mut cards = Vec::new();
        for (card, row) in self.cards.iter().zip(area.rows()) {
            cards.push(card.draw_row(row, title_width, canvas));
        }
        Drawing { cards, ..Drawing::default() }
    }
}

/// Reorders seats that were made for the cards in `order`, so that each is at its card's index.
fn by_card(order: &[usize], seats: Vec<Rect>) -> Vec<Rect> {
    let mut reordered = vec![Rect::default(); order.len()];
    for (&card, seat) in order.iter().zip(seats) {
        reordered[card] = seat;
    }
    reordered
}

impl Seating {
    /// Returns the number of rows from the top of the area to the bottom of the lowest card.
    pub(crate) fn height(&self) -> u16 {
        self.seats.iter().map(|seat| seat.bottom() - self.area.y).max().unwrap_or(0)
    }

    /// Returns the fewest columns between two cards that are side by side.
    pub(crate) fn least_gap(&self) -> u16 {
        let mut least = u16::MAX;
        for left in &self.seats {
            for right in &self.seats {
                let shares_rows = left.y < right.bottom() && right.y < left.bottom();
                if left.x < right.x && shares_rows {
                    least = least.min(right.x.saturating_sub(left.right()));
                }
            }
        }
        least
    }

    pub(crate) fn fits(&self) -> bool {
        self.seats.iter().all(|seat| seat.intersection(self.area) == *seat)
    }
}

/// Draws packets between things that are already on the canvas, such as the nodes of a grid, and
/// only into blank cells. Returns the packets without a label.
pub(crate) fn draw_traffic(
    ends: Vec<Rect>,
    packets: &[Packet],
    area: Rect,
    canvas: &mut Canvas<'_>,
) -> Vec<usize> {
    let mut ground = Ground::around_text(area, ends, canvas);
    traffic::draw(packets, &[], &mut ground, canvas)
}
