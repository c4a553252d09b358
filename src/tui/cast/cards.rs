//! Reads a cast into a `stage`: a card for each actor, and the latest messages as arrows.

use ratatui::layout::{Constraint, Rect, Size};

use super::{Painter, protocol_table, value_width, width};
use crate::lessons::story::picture::{Actor, Line, Scene, state_word};
use crate::sim::{Address, ProcessState};
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::stage::{
    Card, Fate, Fence, FenceKind, Ink, Loss, Packet, Seating, Spans, Stage,
};
use crate::tui::widgets::theme::StyleRole;

/// The room after a line, for a pointer.
const POINTER: u16 = 1;
/// The columns that a message needs between two cards, and the most that it gets.
const ARROWS: (u16, u16) = (12, 34);
/// The rows between the top and the bottom of a ring, besides a card's: at least, and at most.
const RING_ROWS: (u16, u16) = (2, 6);

fn label_width(actor: &Actor) -> u16 {
    let labels = actor.lines.iter().filter(|it| !it.label.is_empty());
    labels.map(|it| width(&it.label) + 1).max().unwrap_or(0)
}

fn indent(actor: &Actor, line: &Line) -> u16 {
    if line.label.is_empty() { 0 } else { label_width(actor) }
}

fn is_node(actor: &Actor) -> bool {
    actor.id.parse().is_ok_and(|it: Address| it.is_node())
}

/// Returns the size of an actor's card. All nodes have the same.
fn size(scene: &Scene, actor: &Actor) -> Size {
    let alike =
        || scene.actors.iter().filter(|it| it.id == actor.id || is_node(it) && is_node(actor));
    let room = |it: &Actor| {
        let lines = it.lines.iter().map(|line| indent(it, line) + value_width(line));
        lines.chain([width(&it.name), width("paused")]).max().unwrap_or(0)
    };
    // Between two cards, each message has a row of its own.
    let least = if scene.rows.is_some() && scene.actors.len() == 2 { 2 } else { 1 };
    let lines = if least > 1 {
        scene.actors.iter().map(|it| it.lines.len()).max()
    } else {
        alike().map(|it| it.lines.len()).max()
    };
    Card::size_for(
        alike().map(room).max().unwrap_or(0) + POINTER,
        lines.unwrap_or(0).max(least) as u16,
    )
}

fn card(scene: &Scene, actor: &Actor) -> Card {
    let line = |line: &Line| -> Spans {
        // A crashed node has no such part, and a follower may have no lease.
        let label = if line.value().is_empty() { "" } else { &line.label };
        let label = format!("{label:0$}", usize::from(indent(actor, line)));
        let mut value = protocol_table::line(&line.cell);
        if line.id == "fault" {
            value.iter_mut().for_each(|(style, _)| *style = StyleRole::Active);
        }
        [vec![(StyleRole::Muted, label)], value].concat()
    };
    let mut card = Card::new(actor.name.clone(), size(scene, actor));
    card.lines = actor.lines.iter().map(line).collect();
    if actor.state != ProcessState::Up {
        card.border = (BorderStyle::Dashed, StyleRole::Down);
        card.fault = vec![state_word(actor.state).to_owned()];
    }
    card
}

/// Returns a wall around each side of a partition but the largest.
fn walls(scene: &Scene) -> Vec<Fence> {
    let members = |side: usize| -> Vec<usize> {
        (0..scene.actors.len()).filter(|it| scene.actors[*it].side == Some(side)).collect()
    };
    let mut sides: Vec<_> =
        (0..scene.actors.len()).map(members).filter(|it| !it.is_empty()).collect();
    if let Some(largest) = (0..sides.len()).max_by_key(|side| sides[*side].len()) {
        sides.remove(largest);
    }
    let wall = |members| Fence {
        kind: FenceKind::Wall,
        members,
        labels: vec!["╳".to_owned()],
        gates: Vec::new(),
    };
    sides.into_iter().map(wall).collect()
}

/// Lists the latest messages, of which the newest has covered `percent` of its way. Only the last
/// `lanes` between two cards fit.
fn packets(scene: &Scene, percent: u16, lanes: usize) -> Vec<Packet> {
    let rows: Vec<_> = scene.rows.iter().flatten().filter(|it| it.is_new).collect();
    let mut packets: Vec<Packet> = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        let progress = if index + 1 == rows.len() { f32::from(percent) / 100.0 } else { 1.0 };
        for &(to, is_lost) in row.to.iter().filter(|(to, _)| *to != row.from) {
            let sides = scene.actors[row.from].side.zip(scene.actors[to].side);
            let fate = match scene.actors[to].state {
                _ if !is_lost => Fate::Arrives,
                _ if sides.is_some_and(|(one, other)| one != other) => Fate::Dies(Loss::AtWall),
                ProcessState::Down => Fate::Dies(Loss::AtReceiver),
                _ => Fate::Dies(Loss::OnTheWay),
            };
            let is_beside =
                |it: &Packet| [(row.from, to), (to, row.from)].contains(&(it.from, it.to));
            if packets.iter().filter(|it| is_beside(it)).count() >= lanes {
                packets.iter().position(is_beside).map(|oldest| packets.remove(oldest));
            }
            packets.push(Packet {
                from: row.from,
                to,
                labels: [&row.label].into_iter().chain(&row.short).cloned().collect(),
                names: Vec::new(),
                mark: '●',
                ink: Ink { line: StyleRole::Text, label: StyleRole::Title },
                fate,
                progress,
                is_whole: progress >= 1.0,
            });
        }
    }
    packets
}

fn stage(scene: &Scene) -> Stage {
    let has_nodes = scene.actors.iter().any(is_node);
    let outsiders = (0..scene.actors.len()).filter(|it| has_nodes && !is_node(&scene.actors[*it]));
    let cards = scene.actors.iter().map(|actor| card(scene, actor)).collect();
    Stage { cards, outsiders: outsiders.collect(), fences: walls(scene), ..Stage::default() }
}

/// Seats the cards on a ring that is no larger than they need, if one fits.
fn ring(scene: &Scene, stage: &Stage, area: Rect, is_roomy: bool) -> Option<Seating> {
    let sizes = || stage.cards.iter().map(|card| card.size);
    let (widest, tallest) =
        sizes().map(|it| it.width).max().zip(sizes().map(|it| it.height).max())?;
    let has_messages = scene.rows.is_some();
    // The outsiders share one seat.
    let seats = (stage.cards.len() - stage.outsiders.len().saturating_sub(1)) as u16;
    let on_left: u16 = stage.outsiders.iter().map(|it| stage.cards[*it].size.height).sum();
    let between = if is_roomy || has_messages { RING_ROWS.1 } else { RING_ROWS.0 };
    let height = match seats {
        ..=2 => tallest,
        3 => 2 * tallest + between,
        _ => 2 * tallest + (tallest + 2).max(between),
    };
    let gap = if has_messages { ARROWS.1 } else { ARROWS.0 };
    let columns = if seats > 4 { seats / 2 + 1 } else { seats.min(2) + u16::from(seats == 4) };
    let width = (columns * (widest + gap) - gap).min(area.width);
    let has_room =
        !has_messages || width >= sizes().take(2).map(|it| it.width).sum::<u16>() + ARROWS.0;
    let area = Rect { height: height.max(on_left).min(area.height), ..area };
    stage.ring(area.centered_horizontally(Constraint::Length(width))).filter(|_| has_room)
}

/// Returns whether the cards fit in one row, with room for messages between neighbours.
fn is_one_row(scene: &Scene, stage: &Stage, area: Rect) -> bool {
    let gap = if scene.rows.is_some() { ARROWS.0 } else { 1 };
    stage.cards.iter().map(|card| card.size.width + gap).sum::<u16>() <= area.width + gap
}

/// Returns whether a scene fits in an area, as a ring or as one row.
pub(super) fn fits(scene: &Scene, area: Rect) -> bool {
    let stage = stage(scene);
    is_one_row(scene, &stage, area) || ring(scene, &stage, area, false).is_some()
}

/// Returns the number of rows used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, area: Rect) -> u16 {
    let (scene, mut stage) = (painter.scene, stage(painter.scene));
    // Places that are not nodes, such as users and data centres, form a chain.
    let is_chain = !scene.actors.iter().any(is_node) && is_one_row(scene, &stage, area);
    let on_ring = ring(scene, &stage, area, painter.is_roomy);
    let on_ring = on_ring.filter(|_| !painter.is_stacked && !is_chain);
    let has_passing = scene.rows.is_some() && scene.actors.len() > 2 && !is_chain;
    // In a row, a message passes beneath the cards between its ends.
    let passes = if on_ring.is_none() && has_passing { 2 } else { 0 };
    let seating = on_ring.unwrap_or_else(|| {
        let height = (stage.rows(area).height() + passes).min(area.height);
        stage.rows(Rect { height, ..area })
    });
    let lanes = if let [one, _] = &stage.cards[..] { one.size.height - 2 } else { 2 };
    stage.packets = packets(scene, painter.percent, lanes.into());
    let drawing = stage.draw(&seating, painter.canvas);
    painter.anchors.overflows |= !seating.fits();
    painter.anchors.has_hidden_message |= !drawing.unlabelled.is_empty();
    painter.anchors.kept.extend(drawing.walls);
    for (actor, places) in scene.actors.iter().zip(drawing.cards) {
        let (anchors, edge) = (&mut *painter.anchors, places.frame.right());
        let name = Rect { x: places.name.x - 1, width: places.name.width + 2, ..places.name };
        anchors.kept.push(name);
        anchors.add(painter.index, actor.id.clone(), name, edge);
        if actor.state != ProcessState::Up {
            anchors.add(painter.index, format!("{}.state", actor.id), places.fault, edge);
        }
        for (line, at) in actor.lines.iter().zip(places.lines) {
            let drawn = protocol_table::line(&line.cell).iter().map(|it| width(&it.1)).sum();
            let at = Rect { x: at.x + indent(actor, line), width: drawn, ..at };
            anchors.add(painter.index, format!("{}.{}", actor.id, line.id), at, edge);
        }
    }
    seating.height() + passes
}
