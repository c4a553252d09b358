//! Chooses the sizes of the cards, which are arranged in a ring.
//!
//! It tries sizes from large to small until the ring fits. They depend on the area and the cluster
//! but not on the nodes' state, so that no card moves during a run.
//!
//! A *card* is the box of one node, of all clients, or of the monitor. A node's card shows either
//! its log, or *facts* from the protocol's diagram, such as `executed 37`. The ring has a top and a
//! bottom row of about half of the nodes each. The clients are on the left, and an odd node is on
//! the right:
//!
//! ```text
//!           n1    n2
//! clients             n3
//!           n5    n4
//! ```

use std::ops::RangeInclusive;

use ratatui::layout::{Constraint, Rect, Size};

use super::Frame;
use super::packets::ArrowBudget;
use crate::tui::widgets::stage::{Card, LOW_HEIGHT, NARROW_WIDTH, Stage};

/// A larger area centres a ring of this size, so that the eye need not travel far.
const RING_MAX: Size = Size::new(132, 34);
/// The least height of a ring. Below it, a list says more.
const RING_MIN_HEIGHT: u16 = 8;
/// The least height of a ring whose cards have a third line.
const THIRD_LINE_MIN_HEIGHT: u16 = 24;
/// The least width at which more than four nodes can have arrows in both directions.
const TWO_WAY_MIN_WIDTH: u16 = 90;

/// The rows that a card's top and bottom border take.
const BORDER_ROWS: u16 = 2;
const CARD_MIN_WIDTH: u16 = 13;
/// The columns that the nodes' cards give up before the clients' card shrinks.
const SPARE_CARD_COLUMNS: u16 = 4;
/// The least number of columns for messages beside a card.
const CARD_MIN_GAP: u16 = 3;
/// The usual width of a node's card that shows the protocol's facts, such as `executed 37`.
const FACTS_CARD_WIDTH: u16 = 20;
/// The usual width of a node's card that shows its log.
const LOG_CARD_WIDTH: u16 = 26;

/// The width of the clients' card with each request, its node and its result, and with less.
const CLIENTS_WIDTHS: [u16; 2] = [23, 17];
/// The width of the clients' card if it has no border.
const BARE_CLIENTS_WIDTH: u16 = 12;
const CLIENT_LINES_MAX: u16 = 6;
const MONITOR_SIZE: Size = Size::new(14, 3);

/// The number of free cells from which a still picture has more than one node's arrows.
const SPACIOUS_CELLS: usize = 2_000;
const CELLS_PER_ARROW: usize = 180;

/// The area of the ring, and the size of each kind of card on it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Plan {
    pub area: Rect,
    pub node: Size,
    pub clients: Option<Size>,
    pub monitor: Option<Size>,
}

impl Plan {
    /// Finds the largest cards that fit. To make them fit, it gives up, in this order: the
    /// monitor's line, a few columns of the nodes' cards, the size of the clients' card, more
    /// columns of the nodes' cards, and at last the lines of the nodes' cards.
    pub(crate) fn find(frame: &Frame<'_>, has_monitor: bool, area: Rect) -> Option<Plan> {
        if area.height < RING_MIN_HEIGHT {
            return None;
        }
        // One or two nodes have nothing to show in a tall area.
        let is_tiny = frame.scene().nodes.len() < 3;
        let height = area.height.min(if is_tiny { RING_MAX.height / 2 } else { RING_MAX.height });
        let width = area.width.min(RING_MAX.width);
        let ring = area.centered(Constraint::Length(width), Constraint::Length(height));

        let widest = max_card_width(frame, ring.width);
        for lines in (0..=max_card_lines(frame, Size::new(ring.width, height))).rev() {
            for narrowest in
                [widest.saturating_sub(SPARE_CARD_COLUMNS).max(CARD_MIN_WIDTH), CARD_MIN_WIDTH]
            {
                let widths = narrowest..=widest;
                if let Some(plan) = Plan::with_lines(frame, has_monitor, ring, lines, &widths) {
                    return Some(plan);
                }
            }
        }
        None
    }

    /// Finds the largest cards that fit if the nodes' cards have this many lines and one of
    /// `widths`.
    fn with_lines(
        frame: &Frame<'_>,
        has_monitor: bool,
        area: Rect,
        lines: u16,
        widths: &RangeInclusive<u16>,
    ) -> Option<Plan> {
        let node_count = frame.scene().nodes.len();
        for clients in client_sizes(frame.scene().clients, area) {
            let monitors = if has_monitor { monitor_sizes(clients, node_count) } else { [None; 2] };
            for width in widths.clone().rev() {
                let node = Size::new(width, lines + BORDER_ROWS);
                let plans = monitors.map(|monitor| Plan { area, node, clients, monitor });
                if let Some(plan) = plans.into_iter().find(|plan| plan.fits(node_count)) {
                    return Some(plan);
                }
            }
        }
        None
    }

    /// Returns whether blank cards of these sizes can be arranged in a ring.
    fn fits(&self, node_count: usize) -> bool {
        let blank_card = |size| Card::new(String::new(), size);
        let mut cards: Vec<Card> =
            [self.clients, self.monitor].into_iter().flatten().map(blank_card).collect();
        let outsiders = (0..cards.len()).collect();
        cards.extend(std::iter::repeat_n(self.node, node_count).map(blank_card));
        Stage { cards, outsiders, ..Stage::default() }.ring(self.area).is_some()
    }

    /// Returns whether the ring has so few rows that it leaves out details.
    pub(crate) const fn is_low(&self) -> bool {
        self.area.height < LOW_HEIGHT
    }

    /// Returns whether the clients' card has no border.
    pub(crate) fn has_bare_clients(&self) -> bool {
        self.clients.is_some_and(|size| size.width == BARE_CLIENTS_WIDTH)
    }

    /// Returns how many arrows can be told apart in the space between the cards.
    pub(crate) fn arrow_budget(&self, node_count: usize) -> ArrowBudget {
        let cells = |size: Size| usize::from(size.width * size.height);
        let free_cells = cells(self.area.as_size()).saturating_sub(node_count * cells(self.node));
        if self.area.width < NARROW_WIDTH {
            ArrowBudget::OneExchange
        } else if self.is_low() {
            ArrowBudget::OneOrTwoExchanges
        } else if node_count > 4 && self.area.width < TWO_WAY_MIN_WIDTH {
            // Slanted arrows in both directions need a wide ring to be told apart.
            ArrowBudget::OneOrTwoExchangesAndClient
        } else if free_cells < SPACIOUS_CELLS {
            ArrowBudget::OneHub
        } else {
            ArrowBudget::Arrows(free_cells / CELLS_PER_ARROW)
        }
    }
}

/// Returns the least width at which a ring of this many nodes leaves room for messages.
pub(super) fn ring_min_width(node_count: usize) -> u16 {
    let cards_per_row = (node_count as u16 / 2).max(2);
    cards_per_row * (CARD_MIN_WIDTH + CARD_MIN_GAP)
}

/// Returns the width of the widest node's card that leaves room for messages.
fn max_card_width(frame: &Frame<'_>, ring_width: u16) -> u16 {
    let is_narrow = ring_width < NARROW_WIDTH;
    // In a very wide ring, cards grow beyond their usual width, to this share of the ring.
    let large_ring_share = ring_width * 2 / 9;
    let preferred = if frame.node_cards.has_facts() {
        if is_narrow {
            // A little over a quarter of the ring, but enough for the title between two corners.
            (ring_width / 4 + 6).max(frame.node_cards.title_width() + 2)
        } else {
            FACTS_CARD_WIDTH.max(large_ring_share)
        }
    } else if is_narrow {
        // Two logs side by side, with four columns between them.
        (ring_width / 2).saturating_sub(2)
    } else {
        // About a quarter of the ring, kept between the two usual widths.
        (ring_width / 4 + 3).clamp(FACTS_CARD_WIDTH, LOG_CARD_WIDTH).max(large_ring_share)
    };

    // The cards of one row must fit side by side, with one column between them.
    let cards_per_row = (frame.scene().nodes.len() as u16 / 2).max(1);
    let available = ((ring_width + 1) / cards_per_row).saturating_sub(1);
    preferred.min(available).max(CARD_MIN_WIDTH)
}

/// Returns the most lines that a node's card may have. A card takes about a third of the ring's
/// height.
fn max_card_lines(frame: &Frame<'_>, ring: Size) -> u16 {
    // A log and a timer need two lines, so such cards get a full third. Facts are in the diagram's
    // table too, so those cards, like all in a narrow ring, get slightly less.
    let favours_cards = !frame.node_cards.has_facts() && ring.width >= NARROW_WIDTH;
    let card_height = if favours_cards { ring.height / 3 } else { (ring.height - 2) / 3 };
    let mut lines = card_height.saturating_sub(BORDER_ROWS);
    // With an even number of nodes, try at least one line in a ring of ten or more rows, even if
    // the card then takes more than a third. `Plan::fits` rejects it if it is too tall.
    if frame.scene().nodes.len().is_multiple_of(2) && ring.height > 9 {
        lines = lines.max(1);
    }

    let limit = if ring.height < THIRD_LINE_MIN_HEIGHT { 2 } else { 3 };
    lines.min(frame.node_cards.usual_lines()).min(limit)
}

/// Lists the sizes that the clients' card can have, best first. A card with a border comes first,
/// and lists at least three clients. One without lists at least two. `None` means that there is no
/// card.
fn client_sizes(client_count: u16, ring: Rect) -> Vec<Option<Size>> {
    if client_count == 0 {
        return vec![None];
    }
    let most_lines = client_count.min(CLIENT_LINES_MAX);
    let mut sizes = Vec::new();
    if ring.height >= LOW_HEIGHT {
        for lines in (client_count.min(3)..=most_lines).rev() {
            // The card may take about a quarter of the ring's width.
            let widths = CLIENTS_WIDTHS.into_iter().filter(|width| width * 4 <= ring.width + 6);
            sizes.extend(widths.map(|width| Some(Size::new(width, lines + BORDER_ROWS))));
        }
    }
    for lines in (client_count.min(2)..=most_lines).rev() {
        sizes.push(Some(Size::new(BARE_CLIENTS_WIDTH, lines)));
    }
    sizes
}

/// Lists the sizes that the monitor's card can have: with one line, and as only a border.
fn monitor_sizes(clients: Option<Size>, node_count: usize) -> [Option<Size>; 2] {
    let width = match clients {
        // With an odd number of nodes, the monitor shares the left side with the clients. Give it
        // their card's width, because that card would block the arrows of a narrower one.
        Some(clients) if !node_count.is_multiple_of(2) => clients.width,
        _ => MONITOR_SIZE.width,
    };
    [MONITOR_SIZE.height, BORDER_ROWS].map(|height| Some(Size::new(width, height)))
}
