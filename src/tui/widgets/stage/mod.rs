//! The stage: cards on a ring, and the messages that travel between them.
//!
//! It draws every small cluster; service graphs and large clusters have their own code. It takes
//! plain data and knows no run, so the lab (`overview::cluster`) and a lesson's cast (`cast::cards`)
//! each fill in a `Stage`.
//!
//! `ring` or `grid` places the cards, `card` draws one, and `fence` draws walls and frames around them.
//! `path` finds the way between two cards, and `traffic` draws messages on it in Braille `dots`.

mod card;
mod dots;
mod fence;
mod grid;
mod ground;
mod labels;
mod path;
mod ring;
#[cfg(test)]
mod tests;
mod traffic;

pub(crate) use card::{Card, CardPlaces};
pub(crate) use fence::{Cut, Fence, FenceKind};
pub(crate) use grid::Seat;
use ground::Ground;
use ratatui::layout::{Rect, Size};
pub(crate) use traffic::{ARROW_MARK, Fate, Ink, LIE_MARK, Loss, Packet, mark};

use super::canvas::Canvas;

/// The height and the width below which a stage leaves out what it can do without.
pub(crate) const LOW_BELOW: u16 = 15;
pub(crate) const NARROW_BELOW: u16 = 54;

/// Everything that one picture shows. Its parts refer to cards by their index.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stage {
    pub cards: Vec<Card>,
    /// The clients and monitors, which share the left of the ring, from the top.
    pub outsiders: Vec<usize>,
    /// Lines of cards at which messages can end, as (card, line). They are numbered after the cards.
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
    pub handles: Vec<(usize, Rect)>,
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
    pub fn ring(&self, area: Rect) -> Option<Seating> {
        let order = self.order();
        let sizes: Vec<Size> = order.iter().map(|card| self.cards[*card].size).collect();
        let mut seats = vec![Rect::default(); order.len()];
        for (card, seat) in order.iter().zip(ring::around(area, &sizes, self.outsiders.len())?) {
            seats[*card] = seat;
        }
        Some(Seating { area, seats, middle: area, is_grid: false })
    }

    /// Seats three cards in the corners of a triangle, the first at the top.
    pub fn triangle(&self, area: Rect) -> Option<Seating> {
        let [top, right, left] =
            [self.cards.first()?, self.cards.get(1)?, self.cards.get(2)?].map(|it| it.size);
        let at =
            |x: u16, y: u16, size: Size| Rect::new(area.x + x, area.y + y, size.width, size.height);
        let seats = vec![
            at(area.width.checked_sub(top.width)? / 2, 0, top),
            at(area.width.checked_sub(right.width)?, area.height.checked_sub(right.height)?, right),
            at(0, area.height.checked_sub(left.height)?, left),
        ];
        Some(Seating { area, seats, middle: area, is_grid: true })
    }

    /// Seats each card in the given column and row, if they fit.
    pub fn grid(&self, places: &[Seat], area: Rect) -> Option<Seating> {
        let sizes: Vec<Size> = self.cards.iter().map(|card| card.size).collect();
        let seats = grid::spread(area, &sizes, places)?;
        let height = seats.iter().map(|seat| seat.bottom() - area.y).max()?;
        let area = Rect { height, ..area };
        Some(Seating { area, seats, middle: area, is_grid: true })
    }

    /// Seats the cards in rows from the top, for an area that is too flat for a ring. The last
    /// rows may lie beneath the area.
    pub fn rows(&self, area: Rect) -> Seating {
        let order = self.order();
        let sizes: Vec<Size> = order.iter().map(|card| self.cards[*card].size).collect();
        let mut seats = vec![Rect::default(); order.len()];
        for (card, seat) in order.iter().zip(ring::in_rows(area, &sizes)) {
            seats[*card] = seat;
        }
        Seating {
            area,
            seats,
            middle: Rect { y: area.bottom(), height: 1, ..area },
            is_grid: false,
        }
    }

    /// Lists the cards in the order of their seats. The members of a fence move up to its first
    /// one, so that one line can enclose them.
    fn order(&self) -> Vec<usize> {
        let mut order: Vec<usize> = self.outsiders.clone();
        for card in 0..self.cards.len() {
            let fence = self.fences.iter().find(|fence| fence.members.contains(&card));
            for member in fence.map_or(std::slice::from_ref(&card), |fence| &fence.members) {
                if !order.contains(member) {
                    order.push(*member);
                }
            }
        }
        order
    }

    pub fn draw(&self, seating: &Seating, canvas: &mut Canvas<'_>) -> Drawing {
        let frames = ring::grown(seating, &self.cards);
        let mut ground = Ground::new(seating.area, frames.clone());
        ground.middle = Some(seating.middle);
        ground.is_grid = seating.is_grid;
        ground.ports = self
            .ports
            .iter()
            .map(|&(card, line)| {
                let at = frames[card];
                (
                    card,
                    Rect { y: at.y + u16::from(!self.cards[card].is_bare) + line, height: 1, ..at },
                )
            })
            .collect();
        let outlines = fence::lay(self, &mut ground);
        fence::draw(self, &outlines, &mut ground, canvas);
        let cards = self.cards.iter().zip(frames).map(|(card, at)| card.draw(at, canvas)).collect();
        let unlabelled = traffic::draw(&self.packets, &self.links, &mut ground, canvas);
        fence::erase_crossed_labels(&ground, canvas);
        Drawing {
            cards,
            unlabelled,
            #[cfg(test)]
            walls: outlines.iter().flatten().map(|at| Rect::new(at.x, at.y, 1, 1)).collect(),
            handles: ground.handles,
        }
    }

    /// Draws each card as one row, for an area in which no seating fits.
    pub fn draw_list(&self, area: Rect, canvas: &mut Canvas<'_>) -> Drawing {
        let titles = self.cards.iter().map(Card::title_width).max().unwrap_or(0);
        let rows = self.cards.iter().zip(area.rows());
        let cards = rows.map(|(card, at)| card.draw_row(at, titles, canvas)).collect();
        Drawing { cards, ..Drawing::default() }
    }
}

impl Seating {
    /// Returns the number of rows from the top of the area to the bottom of the lowest card.
    pub fn height(&self) -> u16 {
        self.seats.iter().map(|seat| seat.bottom() - self.area.y).max().unwrap_or(0)
    }

    /// Returns the fewest columns between two cards that are side by side.
    pub fn least_gap(&self) -> u16 {
        let pairs =
            self.seats.iter().flat_map(|one| self.seats.iter().map(move |other| (one, other)));
        let beside = pairs.filter(|(one, other)| {
            one.x < other.x && one.y < other.bottom() && other.y < one.bottom()
        });
        beside.map(|(one, other)| other.x.saturating_sub(one.right())).min().unwrap_or(u16::MAX)
    }

    pub fn fits(&self) -> bool {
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
