//! What some nodes observe, on the stage. A hidden node has only its last message.

use ratatui::layout::Rect;

use crate::sim::NodeSnapshot;
use crate::tui::overview::observer_view::{Seen, draw_recent_events};
use crate::tui::widgets::canvas::{BorderStyle, Canvas};
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::stage::{Card, Fate, Ink, Packet, Seating, Stage};
use crate::tui::widgets::theme::StyleRole;

/// The columns of text in a node's card.
const ROOM: u16 = 18;
const STAGE_ROWS_MAX: u16 = 15;

fn node_card(seen: &Seen<'_>, node: &NodeSnapshot) -> Card {
    let (style, wordings) = seen.of(node);
    let lines =
        wrapped(wordings.last().map_or("", |it| it.trim_start_matches(['?', ' '])), ROOM.into());
    let mut card = Card::new(node.address.to_string(), Card::size_for(ROOM, lines.len() as u16));
    card.lines = lines.into_iter().map(|it| vec![(style, it)]).collect();
    if !seen.members.contains(&node.address) {
        card.border = (BorderStyle::Plain, StyleRole::Muted);
        card.role = (StyleRole::Muted, vec!["hidden".to_owned()]);
    }
    card
}

fn clients_card(seen: &Seen<'_>) -> Option<Card> {
    let clients = seen.clients().into_iter();
    let lines: Vec<Spans> = clients
        .map(|it| vec![(StyleRole::Title, format!("{} ", it.client)), (it.style, it.text)])
        .collect();
    let room = lines.iter().map(|it| spans::width(it)).max()?.max("clients".len());
    let size = Card::size_for(room as u16, lines.len() as u16);
    Some(Card { lines, ..Card::new("clients", size) })
}

/// Draws the stage, and beneath it the members' latest events. Returns `None` if it does not fit.
pub(super) fn draw(seen: &Seen<'_>, canvas: &mut Canvas<'_>) -> Option<()> {
    let (nodes, area) = (&seen.run.scene.nodes, canvas.area);
    let clients = clients_card(seen);
    let outsiders = Vec::from_iter(clients.is_some().then_some(nodes.len()));
    let mut packets = Vec::new();
    for (from, word) in &seen.words {
        let to = if word.by.is_node() { Some(word.by.index()) } else { outsiders.first().copied() };
        packets.extend(to.map(|to| Packet {
            from: from.index(),
            to,
            labels: vec![format!("last: {}", word.says), word.says.clone()],
            names: Vec::new(),
            mark: '●',
            ink: Ink { line: StyleRole::Muted, label: StyleRole::Text },
            fate: Fate::Arrives,
            progress: 1.0,
            is_whole: true,
        }));
    }
    let cards = nodes.iter().map(|it| node_card(seen, it)).chain(clients).collect();
    let stage = Stage { cards, outsiders, packets, ..Stage::default() };
    // The latest events are evidence too, so two of them always have room.
    let room = Rect { height: area.height.saturating_sub(2).min(STAGE_ROWS_MAX), ..area };
    let seating = stage.ring(room).filter(Seating::fits)?;
    stage.draw(&seating, canvas);
    draw_recent_events(seen.run.session, seen.members, canvas, split_top(area, seating.height()).1);
    Some(())
}
