//! The messages of the latest moves, as the arrows of a stage.

use crate::lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use crate::lessons::course::picture::{Row, Scene, Trouble};
use crate::tui::widgets::stage::{Fate, Ink, LIE_MARK, Loss, Packet};
use crate::tui::widgets::theme::StyleRole;

pub(super) const fn loss(point: DropPoint) -> Loss {
    match point {
        DropPoint::Sender => Loss::AtSender,
        DropPoint::Link => Loss::OnTheWay,
        DropPoint::Receiver => Loss::AtReceiver,
    }
}

/// Lists the wordings of a message, longest first.
fn labels(scene: &Scene, row: &Row) -> Vec<String> {
    let details = Some(&row.details).filter(|_| scene.shows_epochs);
    let extras = details.into_iter().chain([&row.remark]).filter(|it| !it.is_empty());
    let longer = extras.map(|it| format!("{}, {it}", row.label));
    let all = longer.chain([row.label.clone()]).chain(row.short.clone());
    all.map(|it| marked(row, &it)).collect()
}

/// Marks the label of a forged message, since colour alone must not tell a lie.
fn marked(row: &Row, label: &str) -> String {
    match row.trouble {
        Some(Trouble::Forged) => format!("{LIE_MARK} {label}"),
        _ => label.to_owned(),
    }
}

const fn ink(trouble: Option<Trouble>) -> Ink {
    let (line, label) = match trouble {
        Some(Trouble::Forged) => (StyleRole::Active, StyleRole::Active),
        Some(Trouble::Failing) => (StyleRole::Failure, StyleRole::Failure),
        None => (StyleRole::Muted, StyleRole::Title),
    };
    Ink { line, label }
}

/// Lists the rows that have one of these arrows.
pub(super) fn drawn<'a>(scene: &'a Scene, packets: &'a [Packet]) -> impl Iterator<Item = &'a Row> {
    let is_drawn = |row: &&Row| {
        packets.iter().any(|it| it.from == row.from && it.labels.contains(&marked(row, &row.label)))
    };
    scene.rows.iter().flatten().filter(is_drawn)
}

/// Lists the latest messages, of which the newest has covered `percent` of its way. Only the last
/// `lanes` between two cards fit, and a repeated message is drawn once.
pub(super) fn packets(scene: &Scene, percent: u16, lanes: usize) -> Vec<Packet> {
    let rows: Vec<_> = scene.rows.iter().flatten().filter(|it| it.is_new).collect();
    let mut packets: Vec<Packet> = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        let progress = if index + 1 == rows.len() { f32::from(percent) / 100.0 } else { 1.0 };
        for &(to, lost) in row.to.iter().filter(|(to, _)| *to != row.from) {
            let sides = scene.actors[row.from].side.zip(scene.actors[to].side);
            let fate = match lost {
                None => Fate::Arrives,
                Some(_) if sides.is_some_and(|(one, other)| one != other) => {
                    Fate::Dies(Loss::AtWall)
                }
                Some(point) => Fate::Dies(loss(point)),
            };
            let labels = labels(scene, row);
            packets.retain(|it| {
                (it.from, it.to) != (row.from, to) || !it.labels.contains(&marked(row, &row.label))
            });
            let is_beside =
                |it: &Packet| [(row.from, to), (to, row.from)].contains(&(it.from, it.to));
            if packets.iter().filter(|it| is_beside(it)).count() >= lanes
                && let Some(oldest) = packets.iter().position(is_beside)
            {
                packets.remove(oldest);
            }
            packets.push(Packet {
                from: row.from,
                to,
                labels,
                names: Vec::new(),
                mark: '●',
                ink: ink(row.trouble),
                fate,
                progress,
                is_whole: progress >= 1.0,
            });
        }
    }
    packets
}
