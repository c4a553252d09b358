//! The messages on the grid of a large cluster.
//!
//! Drawing them all would hide the nodes. So the grid shows a sample of the messages while they
//! move, and a few arrows in a still picture.
//!
//! A `Packet` is a message as it is drawn. Its `from` and `to` are indices into `node_areas`, the
//! screen area of each node. The picture is *still* while playback is paused or animations are off.

use faultlab_sim::Address;
use ratatui::layout::Rect;

use super::Frame;
use super::key_row::KeyRow;
use super::packets::{ArrowBudget, Traffic};
use crate::tui::widgets::stage::{self, Colours, Delivery, Packet};
use crate::tui::widgets::theme::StyleRole;

/// The largest cluster whose messages are drawn.
pub(super) const NODES_MAX: usize = 256;
/// The most moving messages that have a label.
const LABELS_MAX: usize = 4;
/// More moving messages than one in this many cells would hide the nodes.
const CELLS_PER_MESSAGE: usize = 90;
/// The length of an arrow that has room for its label and meets few nodes, in columns.
const IDEAL_ARROW_LENGTH: u16 = 16;
/// The least height at which a grid has room for arrows between its rows.
const ARROWS_MIN_HEIGHT: u16 = 12;

/// Draws the messages between the nodes, and returns the key row that explains them. `pair` are the
/// two nodes whose exchange the diagram's caption describes.
pub(super) fn draw(
    node_areas: Vec<Rect>,
    pair: Option<[Address; 2]>,
    area: Rect,
    frame: &mut Frame<'_>,
) -> KeyRow {
    // In a low grid, an arrow would hide more than it shows.
    let is_too_low = frame.is_still() && area.height < ARROWS_MIN_HEIGHT;
    if node_areas.len() > NODES_MAX || is_too_low {
        return KeyRow::default();
    }

    let index_if_drawn = |member: Address| {
        let is_drawn = member.is_node()
            && node_areas.get(member.index()).is_some_and(|node_area| !node_area.is_empty());
        is_drawn.then_some(member.index())
    };
    let Traffic { mut packets, mut legend, .. } =
        Traffic::read(frame, &index_if_drawn, None, ArrowBudget::Grid(pair));

    if frame.is_still() {
        packets = choose_arrows(&packets, &node_areas, pair);
    } else if !frame.summary.follows_topics() {
        // Playback shows the messages of all topics at once, so there may be too many.
        label_only_notable(&mut packets, frame);
        packets.truncate(usize::from(area.width) * usize::from(area.height) / CELLS_PER_MESSAGE);
    }

    for packet in packets.iter_mut().chain(legend.iter_mut().flatten()) {
        distinguish_from_nodes(packet);
    }
    let unlabelled = stage::draw_traffic(node_areas, &packets, area, &mut frame.canvas);
    KeyRow::explaining(&packets, &unlabelled, legend.as_deref())
}

/// Chooses the arrows between `pair`, or else the clearest one that arrives. If none of those is
/// lost, adds the clearest one that is. The clearest arrow is the one whose length is nearest to
/// `IDEAL_ARROW_LENGTH`.
fn choose_arrows(
    packets: &[Packet],
    node_areas: &[Rect],
    pair: Option<[Address; 2]>,
) -> Vec<Packet> {
    let distance_from_ideal =
        |packet: &&Packet| arrow_length(packet, node_areas).abs_diff(IDEAL_ARROW_LENGTH);

    let mut chosen: Vec<Packet> = Vec::new();
    if let Some([one, other]) = pair {
        for (from, to) in [(one.index(), other.index()), (other.index(), one.index())] {
            // `Traffic::read` puts the pair's messages first.
            let found =
                packets.iter().take(2).find(|packet| packet.from == from && packet.to == to);
            chosen.extend(found.cloned());
        }
    } else {
        let arriving = packets.iter().filter(|packet| !is_lost(packet));
        chosen.extend(arriving.min_by_key(distance_from_ideal).cloned());
    }

    if !chosen.iter().any(is_lost) {
        let lost = packets.iter().filter(|packet| is_lost(packet));
        chosen.extend(lost.min_by_key(distance_from_ideal).cloned());
    }
    chosen
}

/// Estimates the length of an arrow in columns. A row counts as two, because a terminal cell is
/// about twice as high as it is wide.
fn arrow_length(packet: &Packet, node_areas: &[Rect]) -> u16 {
    let from = node_areas[packet.from];
    let to = node_areas[packet.to];
    from.x.abs_diff(to.x) + 2 * from.y.abs_diff(to.y)
}

fn is_lost(packet: &Packet) -> bool {
    packet.delivery != Delivery::Delivered
}

/// Moves the notable messages to the front, and removes the labels of all but a few of them. A
/// message is notable if it is lost, or if the fault's target sends or receives it.
fn label_only_notable(packets: &mut [Packet], frame: &Frame<'_>) {
    let fault = frame.summary.fault.as_ref();
    let faulty_node =
        fault.and_then(|shown| frame.session().targets_of(shown.fault.id)?.first().copied());
    let target = faulty_node.or(frame.target).map(Address::index);
    let is_notable = |packet: &Packet| {
        is_lost(packet) || target == Some(packet.from) || target == Some(packet.to)
    };

    packets.sort_by_key(|packet| !is_notable(packet));
    for (index, packet) in packets.iter_mut().enumerate() {
        if index >= LABELS_MAX || !is_notable(packet) {
            packet.labels.clear();
        }
    }
}

/// Replaces a message's mark if the grid uses that shape for nodes, so that the message is not
/// mistaken for a node. Also replaces the accent colour with plain text colours.
fn distinguish_from_nodes(packet: &mut Packet) {
    packet.mark = match packet.mark {
        '●' => '•',
        '○' => '◦',
        '■' | '□' | '▣' => '+',
        other => other,
    };
    if packet.colours.line == StyleRole::Accent {
        packet.colours = Colours { line: StyleRole::Text, label: StyleRole::Title };
    }
}
