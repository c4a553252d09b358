//! The messages on a grid of nodes: a sample of those in motion, or a few arrows.

use ratatui::layout::Rect;

use super::Frame;
use super::key_row::KeyRow;
use super::packets::{Room, Traffic};
use crate::sim::Address;
use crate::sim::collections::Sort;
use crate::tui::widgets::stage::{self, Fate, Ink, Packet};
use crate::tui::widgets::theme::StyleRole;

/// The largest cluster whose messages are drawn.
pub(super) const NODES_MAX: usize = 256;
/// The most moving messages that have a label.
const LABELS_MAX: usize = 4;
/// More moving messages than one in this many cells would hide the nodes.
const CELLS_PER_MESSAGE: usize = 90;
/// The length of an arrow that has room for its label and meets few nodes, in columns.
const ARROW_LENGTH: u16 = 16;
/// The height from which a grid has room for arrows between its rows.
const ARROWS_FROM: u16 = 12;

/// Draws the messages between the nodes at these places. `pair` are two whose exchange the
/// protocol's caption describes.
pub(super) fn draw(
    places: Vec<Rect>,
    pair: Option<[Address; 2]>,
    area: Rect,
    frame: &mut Frame<'_>,
) -> KeyRow {
    // In a low grid, an arrow would hide more than it shows.
    if places.len() > NODES_MAX || frame.is_still() && area.height < ARROWS_FROM {
        return KeyRow::default();
    }
    let place_of = |who: Address| {
        let is_shown = who.is_node() && places.get(who.index()).is_some_and(|at| !at.is_empty());
        is_shown.then_some(who.index())
    };
    let Traffic { mut packets, mut legend, .. } =
        Traffic::read(frame, &place_of, None, Room::Grid(pair));

    if frame.is_still() {
        keep_arrows(&mut packets, &places, pair);
    } else if frame.summary.focus.is_none() {
        keep_labels(&mut packets, frame);
        packets.truncate(usize::from(area.width) * usize::from(area.height) / CELLS_PER_MESSAGE);
    }

    for packet in packets.iter_mut().chain(legend.iter_mut().flatten()) {
        // The nodes have the other shapes, and the accent colour.
        packet.mark = match packet.mark {
            '●' => '•',
            '○' => '◦',
            '■' | '□' | '▣' => '+',
            other => other,
        };
        if packet.ink.line == StyleRole::Accent {
            packet.ink = Ink { line: StyleRole::Text, label: StyleRole::Title };
        }
    }
    let unlabelled = stage::draw_traffic(places, &packets, area, &mut frame.canvas);
    KeyRow::explaining(&packets, &unlabelled, legend.as_deref())
}

/// Keeps the arrows between `pair`, or else the clearest one, and the clearest that is lost.
fn keep_arrows(packets: &mut Vec<Packet>, places: &[Rect], pair: Option<[Address; 2]>) {
    let clearest = |is_lost: bool| {
        let length = |it: &&Packet| {
            let (from, to) = (places[it.from], places[it.to]);
            (from.x.abs_diff(to.x) + 2 * from.y.abs_diff(to.y)).abs_diff(ARROW_LENGTH)
        };
        packets
            .iter()
            .filter(|it| (it.fate != Fate::Arrives) == is_lost)
            .min_by_key(length)
            .cloned()
    };
    let links = pair.into_iter().flat_map(|[one, other]| [(one, other), (other, one)]);
    let between = |(from, to): (Address, Address)| {
        packets.iter().take(2).find(|it| (it.from, it.to) == (from.index(), to.index())).cloned()
    };
    let mut kept: Vec<Packet> = links.filter_map(between).collect();
    kept.extend(clearest(false).filter(|_| pair.is_none()));
    if kept.iter().all(|it| it.fate == Fate::Arrives) {
        kept.extend(clearest(true));
    }
    *packets = kept;
}

/// Keeps the labels of a few messages, which come first: those that are lost, and those of the
/// fault's target.
fn keep_labels(packets: &mut [Packet], frame: &Frame<'_>) {
    let (fault, session) = (frame.summary.fault.as_ref(), frame.summary.moment.session);
    let hit = fault.and_then(|it| session.targets_of(it.fault.id)?.first().copied());
    let subject = hit.or(frame.target).map(Address::index);
    let is_notable =
        |it: &Packet| it.fate != Fate::Arrives || [Some(it.from), Some(it.to)].contains(&subject);
    packets.order_by_key(|it| !is_notable(it));
    for (index, packet) in packets.iter_mut().enumerate() {
        if index >= LABELS_MAX || !is_notable(packet) {
            packet.labels.clear();
        }
    }
}
