//! What each cell of the stage is used for, so that nothing is drawn over something more important.

use ratatui::layout::{Position, Rect};

use crate::tui::widgets::canvas::Canvas;

/// The use of a cell. Each may be drawn over those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Use {
    Free,
    /// A line, which a label may cover if it has no better place.
    Line,
    Fence,
    /// A wall or a cut, at which a lost message dies.
    Wall,
    /// A label or a mark.
    Text,
    Card,
}

#[derive(Debug)]
pub(super) struct Ground {
    pub area: Rect,
    /// The frame of each card.
    pub frames: Vec<Rect>,
    /// The card and the row of each port.
    pub ports: Vec<(usize, Rect)>,
    /// The members of each wall, and the parts of the area that it encloses.
    pub yards: Vec<(Vec<usize>, Vec<Rect>)>,
    /// The cells at which single links are cut, with the cards at their ends.
    pub cuts: Vec<((usize, usize), Position)>,
    /// The place towards which lines bend to avoid cards. In a grid there are too many to avoid.
    pub middle: Option<Rect>,
    pub is_grid: bool,
    /// The labels and arrowheads drawn so far, each with the index of its packet.
    pub handles: Vec<(usize, Rect)>,
    /// The labels of the gaps in walls, which messages may cross.
    pub gate_labels: Vec<Rect>,
    uses: Vec<Use>,
}

impl Ground {
    pub fn new(area: Rect, frames: Vec<Rect>) -> Ground {
        let uses = vec![Use::Free; area.area() as usize];
        let (ports, yards, cuts) = (Vec::new(), Vec::new(), Vec::new());
        let mut ground = Ground {
            area,
            frames: frames.clone(),
            ports,
            yards,
            cuts,
            middle: None,
            is_grid: false,
            handles: Vec::new(),
            gate_labels: Vec::new(),
            uses,
        };
        frames.into_iter().for_each(|frame| ground.fill(frame, Use::Card));
        ground
    }

    /// Returns the ground of a picture that is already drawn, in which only blank cells are free.
    /// A mark may pass over what is there, except for the `frames`.
    pub fn around_text(area: Rect, frames: Vec<Rect>, canvas: &Canvas<'_>) -> Ground {
        let mut ground = Ground::new(area, frames);
        for row in area.rows() {
            let taken: Vec<bool> = row.positions().map(|at| !canvas.is_blank(at.x, at.y)).collect();
            for (x, at) in row.positions().enumerate() {
                // A single blank is part of the text around it.
                if taken[x] || x > 0 && taken[x - 1] && taken.get(x + 1) == Some(&true) {
                    ground.set(at, ground.get(at).max(Use::Fence));
                }
            }
        }
        ground
    }

    /// Returns the card at one end of a line, and the area at which the line aims. A port has a line
    /// of its own only to a card that is far enough to its right.
    pub fn end(&self, own: usize, other: usize) -> Option<(usize, Rect)> {
        let Some(port) = own.checked_sub(self.frames.len()) else {
            return Some((own, self.frames[own]));
        };
        let (card, row) = *self.ports.get(port)?;
        let is_clear = self.frames.get(other)?.x > row.right() + 4;
        Some((
            card,
            if is_clear { Rect { x: row.right() - 1, width: 1, ..row } } else { self.frames[card] },
        ))
    }

    /// Returns whether the stage is so low that lines run close together.
    pub const fn is_low(&self) -> bool {
        self.area.height < super::LOW_BELOW
    }

    /// Returns whether the stage is so narrow that labels may touch the cards.
    pub const fn is_narrow(&self) -> bool {
        self.area.width < super::NARROW_BELOW
    }

    fn index(&self, at: Position) -> Option<usize> {
        let (x, y) = (at.x.wrapping_sub(self.area.x), at.y.wrapping_sub(self.area.y));
        (x < self.area.width && y < self.area.height)
            .then(|| usize::from(y) * usize::from(self.area.width) + usize::from(x))
    }

    /// Returns the use of a cell. Nothing can be drawn outside the area, as on a card.
    pub fn get(&self, at: Position) -> Use {
        self.index(at).map_or(Use::Card, |index| self.uses[index])
    }

    pub fn set(&mut self, at: Position, to: Use) {
        if let Some(index) = self.index(at) {
            self.uses[index] = to;
        }
    }

    pub fn fill(&mut self, area: Rect, to: Use) {
        let area = area.intersection(self.area);
        for row in area.rows() {
            if let Some(first) = self.index(row.as_position()) {
                self.uses[first..first + usize::from(row.width)].fill(to);
            }
        }
    }

    /// Returns how much a line between two cards should avoid a cell. The worst is a third card,
    /// or the yard of a wall around neither of the two. Running along a third card is bad too.
    pub fn hindrance(&self, at: Position, ends: [usize; 2]) -> usize {
        let is_foreign = |members: &[usize]| ends.iter().all(|end| !members.contains(end));
        let mut foreign = self.yards.iter().filter(|(members, _)| is_foreign(members));
        if self.get(at) == Use::Card
            || foreign.any(|(_, yard)| yard.iter().any(|it| it.contains(at)))
        {
            return 12;
        }
        let is_third = |at: Position| {
            self.get(at) == Use::Card
                && self.area.contains(at)
                && !ends.iter().any(|end| self.frames[*end].contains(at))
        };
        usize::from(
            [at.y.wrapping_sub(1), at.y + 1].into_iter().any(|y| is_third(Position::new(at.x, y))),
        )
    }
}
