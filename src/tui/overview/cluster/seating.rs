//! The sizes of the cards. They depend on the area and the cluster but not on the nodes' state, so
//! that no card moves during a run.

use ratatui::layout::{Constraint, Rect, Size};

use super::Frame;
use crate::tui::widgets::stage::{Card, Stage};

/// A larger area centres a ring of this size, so that the eye need not travel far.
const RING_MAX: (u16, u16) = (132, 34);
/// The least height of a ring. Below it, a list says more.
const HEIGHT_MIN: u16 = 8;
const LINES_MAX: u16 = 3;
const NARROW_BELOW: u16 = 54;
const LOW_BELOW: u16 = 15;
/// The least width of a node's card, and the usual one with a protocol's facts and with a log.
const WIDTH: (u16, u16, u16) = (13, 20, 26);
/// The width of the clients' card with each request and its result, and with only one of the two.
const CLIENTS_WIDTHS: [u16; 2] = [22, 14];
/// The clients' card without a line for each.
const CLIENTS_SUMMARY: Size = Size::new(11, 2);
const CLIENT_LINES_MAX: u16 = 6;
const MONITOR_WIDTH: u16 = 14;
/// The free cells that an arrow needs: usually, and in a low ring, where lines run close together.
const CELLS_PER_ARROW: (usize, usize) = (80, 120);

#[derive(Clone, Copy, Debug)]
pub(super) struct Plan {
    pub area: Rect,
    pub node: Size,
    pub clients: Option<Size>,
    pub monitor: Option<Size>,
}

/// Returns the least width at which a ring of this many nodes leaves room for messages.
pub(super) fn ring_width_min(nodes: usize) -> u16 {
    let per_row = (nodes as u16 / 2).max(2);
    per_row * (WIDTH.0 + 3)
}

impl Plan {
    /// Finds the largest cards that fit.
    pub fn find(frame: &Frame<'_>, has_monitor: bool, area: Rect) -> Option<Plan> {
        let scene = frame.summary.moment.scene;
        let count = scene.nodes.len() as u16;
        if area.height < HEIGHT_MIN {
            return None;
        }
        // One or two nodes have nothing to show in a tall area.
        let height = area.height.min(if count < 3 { RING_MAX.1 / 2 } else { RING_MAX.1 });
        let area = area
            .centered(Constraint::Length(area.width.min(RING_MAX.0)), Constraint::Length(height));
        let is_narrow = area.width < NARROW_BELOW;
        // In a narrow ring, the messages need the rows more than the cards do.
        let lines = ((height - 2) / 3 - 2).max(1) - u16::from(is_narrow && height < LOW_BELOW);
        let lines = lines.min(frame.nodes.usual_lines()).min(LINES_MAX);
        let usual = if frame.nodes.has_facts() { WIDTH.1 } else { WIDTH.2 };
        let widest = usual.max(area.width * 2 / 9);
        let per_row = (count / 2).max(1);
        let shared = ((area.width + 1) / per_row).saturating_sub(1);
        let share = match (is_narrow, frame.nodes.has_facts()) {
            (true, true) => (area.width / 4 + 6).max(frame.nodes.title_width() + 2),
            (true, false) => area.width / 2 - 2,
            (false, _) => (area.width / 4 + 3).max(20),
        };
        let widest = widest.min(share).min(shared).max(WIDTH.0);

        let mut forms: Vec<Option<Size>> = Vec::new();
        if scene.clients > 0 {
            let rows = (1..=scene.clients.min(CLIENT_LINES_MAX))
                .rev()
                .take_while(|rows| *rows >= scene.clients.min(3));
            let widths = CLIENTS_WIDTHS.into_iter().filter(|width| width * 5 <= area.width + 12);
            let sizes = rows.flat_map(|rows| widths.clone().map(move |it| Size::new(it, rows + 2)));
            forms.extend(sizes.chain([CLIENTS_SUMMARY]).map(Some));
        } else {
            forms.push(None);
        }
        for lines in (0..=lines).rev() {
            // The nodes' cards give up a few columns before the clients lose their lines.
            for narrowest in [widest.saturating_sub(3).max(WIDTH.0), WIDTH.0] {
                for clients in &forms {
                    let monitor_rows = if clients.is_some_and(|it| it.height > 2) { 3 } else { 2 };
                    let monitor = has_monitor.then_some(Size::new(MONITOR_WIDTH, monitor_rows));
                    let sizes = (narrowest..=widest).rev().map(|it| Size::new(it, lines + 2));
                    let mut plans =
                        sizes.map(|node| Plan { area, node, clients: *clients, monitor });
                    if let Some(plan) = plans.find(|plan| plan.fits(count)) {
                        return Some(plan);
                    }
                }
            }
        }
        None
    }

    pub const fn is_low(&self) -> bool {
        self.area.height < LOW_BELOW
    }

    /// Returns how many arrows can be told apart in the room between the cards.
    pub fn arrows(&self, nodes: usize) -> usize {
        let cells = |size: Size| usize::from(size.width * size.height);
        let outsiders: usize = self.clients.into_iter().chain(self.monitor).map(cells).sum();
        let free = cells(self.area.as_size()).saturating_sub(nodes * cells(self.node) + outsiders);
        (free / if self.is_low() { CELLS_PER_ARROW.1 } else { CELLS_PER_ARROW.0 }).max(nodes - 1)
    }

    fn fits(&self, nodes: u16) -> bool {
        let outsiders = self.monitor.into_iter().chain(self.clients);
        let sizes = outsiders.clone().chain(std::iter::repeat_n(self.node, nodes.into()));
        let cards = sizes.map(|size| Card::new(String::new(), size)).collect();
        Stage { cards, outsiders: (0..outsiders.count()).collect(), ..Stage::default() }
            .ring(self.area)
            .is_some()
    }
}
