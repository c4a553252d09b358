//! The `Ground` is the map of a stage that is being drawn: where its cards (the boxes of nodes) and
//! the walls of its partitions are, and what each cell is used for. Drawing code consults it so
//! that nothing covers something more important.

use ratatui::layout::{Position, Rect};

use crate::tui::widgets::canvas::Canvas;

/// What a line pays for passing through a third card, which is one at neither of its ends, or
/// through the inside of a wall that surrounds neither end. `path` chooses the cheapest route.
const BLOCKED_COST: usize = 12;
/// What a line pays for passing directly above or below a third card.
const GRAZING_COST: usize = 1;
/// A line starts at a `Port`, instead of at its whole card, only if the other card is more than
/// this many columns to the right.
const PORT_CLEARANCE: u16 = 4;

/// What a cell is used for, from the least important use to the most. Drawing code compares layers:
/// `layer <= Layer::Line` means that a cell is free or has only a line, so a label may cover it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Layer {
    Free,
    /// A line, which a label may cover if it has no better place.
    Line,
    /// A frame around a group, or anything else that a line must not cover. A *mark*, the glyph of
    /// a moving message, may still pass over it.
    Fence,
    /// The wall of a partition, or one across a single link.
    Wall,
    /// A message's label or mark.
    Text,
    Card,
}

/// How lines deal with the cards in their way.
#[derive(Clone, Copy, Debug)]
pub(super) enum Routing {
    /// Lines do not bend. This is for a large cluster, which has too many cards to avoid.
    Straight,
    /// Lines avoid cards, mostly by bending towards this place in the middle of the stage.
    Bending { middle: Rect },
}

#[derive(Debug)]
pub(super) struct Ground {
    pub area: Rect,
    /// The frame of each card.
    pub frames: Vec<Rect>,
    pub ports: Vec<Port>,
    pub enclosures: Vec<Enclosure>,
    pub cuts: Vec<CutPlace>,
    pub routing: Routing,
    pub is_grid: bool,
    /// The labels and arrowheads drawn so far, each with the index of its packet.
    pub packet_places: Vec<(usize, Rect)>,
    /// The labels of the gaps in walls, which messages may cross.
    pub gate_labels: Vec<Rect>,
    /// The layer of each cell, row by row.
    layers: Vec<Layer>,
}

/// One row of a card at which messages can end, such as one client's line on the card of all
/// clients.
#[derive(Debug)]
pub(super) struct Port {
    pub card: usize,
    pub row: Rect,
}

/// The inside of a partition's wall.
#[derive(Debug)]
pub(super) struct Enclosure {
    pub cards: Vec<usize>,
    /// Overlapping rectangles that make up its area.
    pub parts: Vec<Rect>,
}

impl Enclosure {
    pub(crate) fn contains(&self, at: Position) -> bool {
        self.parts.iter().any(|part| part.contains(at))
    }
}

/// The cell at which the link between two cards is cut.
#[derive(Debug)]
pub(super) struct CutPlace {
    pub from: usize,
    pub to: usize,
    pub cell: Position,
}

/// One end of a line.
pub(super) struct Endpoint {
    pub card: usize,
    /// The part of the card at which the line aims.
    pub target: Rect,
}

impl Ground {
    pub(crate) fn new(area: Rect, frames: Vec<Rect>) -> Ground {
        let mut ground = Ground {
            area,
            frames: Vec::new(),
            ports: Vec::new(),
            enclosures: Vec::new(),
            cuts: Vec::new(),
            routing: Routing::Straight,
            is_grid: false,
            packet_places: Vec::new(),
            gate_labels: Vec::new(),
            layers: vec![Layer::Free; area.area() as usize],
        };
        for &frame in &frames {
            ground.fill(frame, Layer::Card);
        }
        ground.frames = frames;
        ground
    }

    /// Returns the ground of a picture that is already drawn, in which only blank cells are free. A
    /// mark may pass over the picture, except for the `frames`.
    pub(crate) fn around_text(area: Rect, frames: Vec<Rect>, canvas: &Canvas<'_>) -> Ground {
        let mut ground = Ground::new(area, frames);
        for row in area.rows() {
            let taken: Vec<bool> = row.positions().map(|at| !canvas.is_blank(at.x, at.y)).collect();
            for (x, at) in row.positions().enumerate() {
                // A single blank is part of the text around it.
                let is_within_text = x > 0 && taken[x - 1] && taken.get(x + 1) == Some(&true);
                if taken[x] || is_within_text {
                    ground.set(at, ground.layer(at).max(Layer::Fence));
                }
            }
        }
        ground
    }

    /// Locates one end of the line from `end` to `other_end`. Each is the index of a card, or of a
    /// port counted after the cards.
    pub(crate) fn endpoint(&self, end: usize, other_end: usize) -> Option<Endpoint> {
        if let Some(&frame) = self.frames.get(end) {
            return Some(Endpoint { card: end, target: frame });
        }

        let &Port { card, row } = self.ports.get(end - self.frames.len())?;
        let other_frame = self.frames.get(other_end)?;
        // Aim at the right end of the port's row if the other card is well to the right. Otherwise,
        // aim at the port's whole card.
        let target = if other_frame.x > row.right() + PORT_CLEARANCE {
            Rect { x: row.right() - 1, width: 1, ..row }
        } else {
            self.frames[card]
        };
        Some(Endpoint { card, target })
    }

    pub(crate) fn enclosure_of(&self, card: usize) -> Option<&Enclosure> {
        self.enclosures.iter().find(|enclosure| enclosure.cards.contains(&card))
    }

    /// Returns whether the stage is so low that lines run close together.
    pub(crate) const fn is_low(&self) -> bool {
        self.area.height < super::LOW_HEIGHT
    }

    /// Returns whether the stage is so narrow that labels may touch the cards.
    pub(crate) const fn is_narrow(&self) -> bool {
        self.area.width < super::NARROW_WIDTH
    }

    fn index(&self, at: Position) -> Option<usize> {
        let x = at.x.wrapping_sub(self.area.x);
        let y = at.y.wrapping_sub(self.area.y);
        if x >= self.area.width || y >= self.area.height {
            return None;
        }
        Some(usize::from(y) * usize::from(self.area.width) + usize::from(x))
    }

    /// Returns the layer of a cell. Cells outside the area count as cards, so nothing is drawn
    /// there.
    pub(crate) fn layer(&self, at: Position) -> Layer {
        self.index(at).map_or(Layer::Card, |index| self.layers[index])
    }

    pub(crate) fn is_all(&self, area: Rect, layer: Layer) -> bool {
        area.positions().all(|at| self.layer(at) == layer)
    }

    pub(crate) fn set(&mut self, at: Position, layer: Layer) {
        if let Some(index) = self.index(at) {
            self.layers[index] = layer;
        }
    }

    pub(crate) fn fill(&mut self, area: Rect, layer: Layer) {
        for row in area.intersection(self.area).rows() {
            if let Some(first) = self.index(row.as_position()) {
                self.layers[first..first + usize::from(row.width)].fill(layer);
            }
        }
    }

    /// Returns what it costs a line between the cards `ends` to pass through a cell.
    pub(crate) fn crossing_cost(&self, at: Position, ends: [usize; 2]) -> usize {
        if self.layer(at) == Layer::Card || self.is_in_other_enclosure(at, ends) {
            return BLOCKED_COST;
        }
        let above = Position::new(at.x, at.y.wrapping_sub(1));
        let below = Position::new(at.x, at.y + 1);
        if self.is_third_card(above, ends) || self.is_third_card(below, ends) {
            return GRAZING_COST;
        }
        0
    }

    /// Returns whether a cell is inside a wall that surrounds neither of the cards `ends`.
    fn is_in_other_enclosure(&self, at: Position, ends: [usize; 2]) -> bool {
        self.enclosures.iter().any(|enclosure| {
            !ends.iter().any(|end| enclosure.cards.contains(end)) && enclosure.contains(at)
        })
    }

    fn is_third_card(&self, at: Position, ends: [usize; 2]) -> bool {
        self.layer(at) == Layer::Card
            && self.area.contains(at)
            && !ends.iter().any(|end| self.frames[*end].contains(at))
    }
}
