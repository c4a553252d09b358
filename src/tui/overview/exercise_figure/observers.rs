//! An exercise figure that shows only what some observers know.
//!
//! It uses the *stage*, the widget that draws nodes as cards in a ring, with messages between them.
//! A node that is not an observer is marked "hidden", and shows only its last message to them.
//!
//! An *observer* is a node, client or monitor whose knowledge is shown. `members` lists them.

use faultlab_sim::{Address, NodeSnapshot};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::overview::observer_view::{self, Observations};
use crate::tui::views::view_inputs::{Hit, RunView, ViewOptions};
use crate::tui::widgets::canvas::{BorderStyle, Canvas};
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::spans::{self, Spans};
use crate::tui::widgets::stage::{Card, Colours, Delivery, Packet, Seating, Stage};
use crate::tui::widgets::theme::StyleRole;

/// The columns of text in a node's card.
const CARD_TEXT_WIDTH: u16 = 18;
const STAGE_ROWS_MAX: u16 = 15;
/// The observers' latest events are evidence too, so this many of them always have room.
const EVENT_ROWS_MIN: u16 = 2;

/// Draws the stage, and beneath it the latest events at `members`. If the stage does not fit, lists
/// the nodes instead.
pub(super) fn draw(
    run: &RunView<'_>,
    members: &[Address],
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let stage = build_stage(&Observations::new(run, members));
    let height = area.height.saturating_sub(EVENT_ROWS_MIN).min(STAGE_ROWS_MAX);
    let Some(layout) = stage.ring(Rect { height, ..area }).filter(Seating::fits) else {
        return observer_view::draw(run, members, options, area, buf, hits);
    };

    let mut canvas = Canvas { buf, theme: options.theme, area };
    stage.draw(&layout, &mut canvas);
    let (_, below_stage) = split_top(area, layout.height());
    observer_view::draw_recent_events(run.session, members, &mut canvas, below_stage);
}

fn build_stage(observations: &Observations<'_>) -> Stage {
    let nodes = &observations.run.snapshot.nodes;
    let mut cards: Vec<Card> = nodes.iter().map(|node| node_card(observations, node)).collect();
    // Observers that are not nodes share one card, outside the ring.
    let mut clients_index = None;
    if let Some(card) = clients_card(observations) {
        clients_index = Some(cards.len());
        cards.push(card);
    }

    let mut packets = Vec::new();
    for (sender, message) in &observations.latest_messages {
        let receiver = message.receiver;
        let receiver_index =
            if receiver.is_node() { Some(receiver.index()) } else { clients_index };
        if let Some(to) = receiver_index {
            packets.push(delivered_message(sender.index(), to, &message.label));
        }
    }
    Stage { cards, outsiders: Vec::from_iter(clients_index), packets, ..Stage::default() }
}

fn node_card(observations: &Observations<'_>, node: &NodeSnapshot) -> Card {
    let description = observations.describe(node);
    let shortest = description.texts.last().map_or("", String::as_str);
    // The card says "hidden" in place of the description's question mark.
    let lines = wrapped(shortest.trim_start_matches(['?', ' ']), CARD_TEXT_WIDTH.into());

    let size = Card::size_for(CARD_TEXT_WIDTH, lines.len() as u16);
    let mut card = Card::new(node.address.to_string(), size);
    card.lines = lines.into_iter().map(|line| vec![(description.style, line)]).collect();
    if !observations.members.contains(&node.address) {
        card.border = (BorderStyle::Plain, StyleRole::Muted);
        card.role = (StyleRole::Muted, vec!["hidden".to_owned()]);
    }
    card
}

/// Returns a card with the status of each observing client or monitor, if there are any.
fn clients_card(observations: &Observations<'_>) -> Option<Card> {
    const TITLE: &str = "clients";

    let mut lines: Vec<Spans> = Vec::new();
    for status in observations.client_statuses() {
        let name = format!("{} ", status.client);
        lines.push(vec![(StyleRole::Title, name), (status.style, status.text)]);
    }
    let widest_line = lines.iter().map(|line| spans::width(line)).max()?;
    let size = Card::size_for(widest_line.max(TITLE.len()) as u16, lines.len() as u16);
    Some(Card { lines, ..Card::new(TITLE, size) })
}

/// Returns the arrow for the last message between two cards, which are given by index.
fn delivered_message(from: usize, to: usize, label: &str) -> Packet {
    Packet {
        from,
        to,
        labels: vec![format!("last: {label}"), label.to_owned()],
        names: Vec::new(),
        mark: '●',
        colours: Colours { line: StyleRole::Muted, label: StyleRole::Text },
        delivery: Delivery::Delivered,
        progress: 1.0,
        is_whole: true,
    }
}
