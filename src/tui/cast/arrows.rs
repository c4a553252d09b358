//! Turns the newest messages of a lesson's scene into `Packet`s, which `widgets::stage` draws as
//! arrows between *cards*, the boxes that show nodes and clients.
//!
//! Each message is a `Row` of the scene, and becomes one packet for each receiver. Senders and
//! receivers are indices into the scene's actors. Arrows between the same two cards run side by
//! side, each in its own *lane*.

use faultlab_course::lessons::course::picture::{Actor, Anomaly, Row, Scene};
use faultlab_lab::trace_queries::pair_sends_and_deliveries::DropPoint;

use crate::tui::views::message_chart;
use crate::tui::widgets::stage::{Colours, Delivery, FORGED_MARK, Loss, Packet};
use crate::tui::widgets::theme::StyleRole;

/// Lists the new messages, of which the newest has travelled `percent` of its way. Only the last
/// `lanes` messages between two cards fit, and a repeated message is drawn once.
pub(super) fn packets(scene: &Scene, percent: u16, lanes: usize) -> Vec<Packet> {
    let rows: Vec<&Row> = scene.rows.iter().flatten().filter(|row| row.is_new).collect();
    let mut packets: Vec<Packet> = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        let is_newest = index + 1 == rows.len();
        let progress = if is_newest { f32::from(percent) / 100.0 } else { 1.0 };
        for &(to, lost_at) in &row.to {
            if to == row.from {
                continue;
            }
            // If this message repeats an earlier one, replace the earlier arrow.
            packets.retain(|earlier| !(earlier.to == to && shows(earlier, row)));
            free_a_lane(&mut packets, row.from, to, lanes);
            packets.push(Packet {
                from: row.from,
                to,
                labels: labels(scene, row),
                names: Vec::new(),
                mark: '●',
                colours: colours(row.anomaly),
                delivery: outcome(&scene.actors[row.from], &scene.actors[to], lost_at),
                progress,
                // A message that has finished its way is drawn as a complete arrow.
                is_whole: progress >= 1.0,
            });
        }
    }
    packets
}

/// Lists the scene's messages that one of these packets shows.
pub(super) fn drawn_messages<'a>(
    scene: &'a Scene,
    packets: &'a [Packet],
) -> impl Iterator<Item = &'a Row> {
    scene.rows.iter().flatten().filter(|row| packets.iter().any(|packet| shows(packet, row)))
}

/// Returns whether a packet has a message's sender and label.
fn shows(packet: &Packet, row: &Row) -> bool {
    packet.from == row.from && packet.labels.contains(&marked(row, &row.label))
}

/// Removes the oldest packet between two cards if all the lanes between them are taken.
fn free_a_lane(packets: &mut Vec<Packet>, one: usize, other: usize, lanes: usize) {
    let taken = packets.iter().filter(|packet| packet.connects(one, other)).count();
    if taken >= lanes
        && let Some(oldest) = packets.iter().position(|packet| packet.connects(one, other))
    {
        packets.remove(oldest);
    }
}

/// Returns where a message ends. One that is lost across a partition ends at the partition's wall.
fn outcome(sender: &Actor, receiver: &Actor, lost_at: Option<DropPoint>) -> Delivery {
    let Some(point) = lost_at else { return Delivery::Delivered };
    match (sender.side, receiver.side) {
        (Some(one), Some(other)) if one != other => Delivery::Lost(Loss::AtWall),
        _ => Delivery::Lost(message_chart::loss(point)),
    }
}

/// Lists the wordings of a message, longest first.
fn labels(scene: &Scene, row: &Row) -> Vec<String> {
    let mut labels = Vec::new();
    if scene.shows_epochs && !row.details.is_empty() {
        labels.push(format!("{}, {}", row.label, row.details));
    }
    if !row.remark.is_empty() {
        labels.push(format!("{}, {}", row.label, row.remark));
    }
    labels.push(row.label.clone());
    labels.extend(row.short.clone());
    labels.iter().map(|label| marked(row, label)).collect()
}

/// Marks the label of a forged message, so that it can be recognised without colour.
fn marked(row: &Row, label: &str) -> String {
    match row.anomaly {
        Some(Anomaly::Forged) => format!("{FORGED_MARK} {label}"),
        _ => label.to_owned(),
    }
}

/// Returns the colours of a message. `Active` is the colour of an active fault.
const fn colours(trouble: Option<Anomaly>) -> Colours {
    match trouble {
        Some(Anomaly::Forged) => Colours { line: StyleRole::Active, label: StyleRole::Active },
        Some(Anomaly::Failing) => Colours { line: StyleRole::Failure, label: StyleRole::Failure },
        None => Colours { line: StyleRole::Muted, label: StyleRole::Title },
    }
}
