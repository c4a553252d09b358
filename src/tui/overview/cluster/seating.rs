//! The sizes of the cards. They depend on the area and the cluster but not on the nodes' state, so
//! that no card moves during a run.

use ratatui::layout::{Constraint, Rect, Size};

use super::Frame;
use super::packets::Room;
use crate::tui::widgets::stage::{Card, LOW_BELOW, NARROW_BELOW, Stage};

/// A larger area centres a ring of this size, so that the eye need not travel far.
const RING_MAX: (u16, u16) = (132, 34);
/// The least height of a ring. Below it, a list says more.
const HEIGHT_MIN: u16 = 8;
/// The height from which a card has a third line.
const TALL_FROM: u16 = 24;
/// The width from which more than four nodes can have arrows in both directions.
const WIDE_FROM: u16 = 90;
/// The least width of a node's card, and the usual one with a protocol's facts and with a log.
const WIDTH: (u16, u16, u16) = (13, 20, 26);
/// The width of the clients' card with each request, its node and its result, and with less.
const CLIENTS_WIDTHS: [u16; 2] = [23, 17];
/// The width of the clients' lines in a low ring, where they have no border.
const CLIENTS_BARE: u16 = 12;
const CLIENT_LINES_MAX: u16 = 6;
const MONITOR: Size = Size::new(14, 3);
/// The free cells from which a still picture has more than one node's arrows, and what each needs.
const SPACIOUS_FROM: usize = 2_000;
const CELLS_PER_ARROW: usize = 180;

#[derive(Clone, Copy, Debug)]
pub(super) struct Plan {
    pub area: Rect,
    pub node: Size,
    pub clients: Option<Size>,
    pub monitor: Option<Size>,
}

/// Returns the least width at which a ring of this many nodes leaves room for messages.
pub(super) fn ring_width_min(nodes: usize) -> u16 {
    (nodes as u16 / 2).max(2) * (WIDTH.0 + 3)
}

/// Returns the widest card that leaves the messages their room.
fn card_width(frame: &Frame<'_>, area: Rect) -> u16 {
    let (has_facts, titles) = (frame.nodes.has_facts(), frame.nodes.title_width());
    let wanted = match (area.width < NARROW_BELOW, has_facts) {
        (true, true) => (area.width / 4 + 6).max(titles + 2),
        (true, false) => (area.width / 2).saturating_sub(2),
        (false, true) => WIDTH.1.max(area.width * 2 / 9),
        (false, false) => WIDTH.2.min(area.width / 4 + 3).max(WIDTH.1).max(area.width * 2 / 9),
    };
    let per_row = (frame.summary.moment.scene.nodes.len() as u16 / 2).max(1);
    wanted.min(((area.width + 1) / per_row).saturating_sub(1)).max(WIDTH.0)
}

/// Lists the sizes that the clients' card can have, largest first.
fn client_sizes(clients: u16, area: Rect) -> Vec<Option<Size>> {
    if clients == 0 {
        return vec![None];
    }
    let all = (clients.min(2)..=clients.min(CLIENT_LINES_MAX)).rev();
    let widths = CLIENTS_WIDTHS.into_iter().filter(|width| width * 4 <= area.width + 6);
    let framed = all.clone().filter(|rows| *rows >= clients.min(3) && area.height >= LOW_BELOW);
    let framed = framed.flat_map(|rows| widths.clone().map(move |it| Size::new(it, rows + 2)));
    framed.chain(all.map(|rows| Size::new(CLIENTS_BARE, rows))).map(Some).collect()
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
        let width = area.width.min(RING_MAX.0);
        let area = area.centered(Constraint::Length(width), Constraint::Length(height));
        // A log and a timer need two lines, whereas the facts are in the table too.
        let is_wide = !frame.nodes.has_facts() && area.width >= NARROW_BELOW;
        let lines = if is_wide { height / 3 } else { (height - 2) / 3 }.saturating_sub(2);
        let lines = lines.max(u16::from(count.is_multiple_of(2) && height > 9));
        let lines =
            lines.min(frame.nodes.usual_lines()).min(if height < TALL_FROM { 2 } else { 3 });
        let widest = card_width(frame, area);
        for lines in (0..=lines).rev() {
            // The nodes' cards give up a few columns before the clients lose their lines.
            for narrowest in [widest.saturating_sub(4).max(WIDTH.0), WIDTH.0] {
                for clients in client_sizes(scene.clients, area) {
                    // If it stands with the clients, a narrower monitor would be hidden behind them.
                    let wide = clients
                        .filter(|_| !count.is_multiple_of(2))
                        .map_or(MONITOR.width, |it| it.width);
                    let monitors =
                        [MONITOR.height, 2].map(|it| has_monitor.then_some(Size::new(wide, it)));
                    let sizes = (narrowest..=widest).rev().map(|it| Size::new(it, lines + 2));
                    let plans = sizes.flat_map(|node| {
                        monitors.map(|monitor| Plan { area, node, clients, monitor })
                    });
                    if let Some(plan) = plans.into_iter().find(|plan| plan.fits(count)) {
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

    pub fn has_bare_clients(&self) -> bool {
        self.clients.is_some_and(|size| size.width == CLIENTS_BARE)
    }

    /// Returns how many arrows can be told apart in the room between the cards.
    pub fn room(&self, nodes: usize) -> Room {
        let cells = |size: Size| usize::from(size.width * size.height);
        match cells(self.area.as_size()).saturating_sub(nodes * cells(self.node)) {
            _ if self.area.width < NARROW_BELOW => Room::OneExchange,
            _ if self.is_low() => Room::Flat,
            // Slanted arrows in both directions need a wide ring to be told apart.
            _ if nodes > 4 && self.area.width < WIDE_FROM => Room::Narrow,
            ..SPACIOUS_FROM => Room::OneHub,
            free => Room::Arrows(free / CELLS_PER_ARROW),
        }
    }

    fn fits(&self, nodes: u16) -> bool {
        let outsiders = self.clients.into_iter().chain(self.monitor);
        let sizes = outsiders.clone().chain(std::iter::repeat_n(self.node, nodes.into()));
        let cards = sizes.map(|size| Card::new(String::new(), size)).collect();
        Stage { cards, outsiders: (0..outsiders.count()).collect(), ..Stage::default() }
            .ring(self.area)
            .is_some()
    }
}
