//! Puts a run's cards, walls and messages on a stage, and draws it.

use ratatui::layout::{Rect, Size};

use super::key_row::KeyRow;
use super::seating::Plan;
use super::{Frame, draw_list, fences, outsiders, packets};
use crate::sim::Address;
use crate::tui::views::view_inputs::{Hit, Pane, Selection};
use crate::tui::widgets::stage::{Card, Stage};

const ROLE_CARD: Size = Card::size_for(10, 1);

/// Draws the cards and the messages. Returns what the key row has to add.
pub(super) fn draw(area: Rect, frame: &mut Frame<'_>) -> KeyRow {
    let (summary, run) = (frame.summary, frame.summary.moment);
    let dissent = outsiders::dissent(summary).filter(|_| !frame.options.asks);
    let Some(plan) = Plan::find(frame, dissent.is_some(), area) else {
        draw_list(area, frame);
        return KeyRow { notes: fences::note(run).into_iter().collect(), ..KeyRow::default() };
    };
    let nodes = run.scene.nodes.len();
    let cards = run.scene.nodes.iter().map(|node| frame.nodes.card(node, plan.node, plan.is_low()));
    let mut stage = Stage { cards: cards.collect(), ..Stage::default() };
    let mut add = |card: Card| {
        stage.outsiders.push(stage.cards.len());
        stage.cards.push(card);
        stage.cards.len() - 1
    };
    let clients =
        plan.clients.map(|size| outsiders::Clients::read(summary, size, plan.has_bare_clients()));
    let clients_at = clients.as_ref().map(|clients| add(clients.card.clone()));
    let monitor_at = dissent.zip(plan.monitor).map(|(dissent, size)| add(dissent.card(size)));
    // The monitor is on the far side from the node that it probes, to leave its probe room.
    if dissent.is_some_and(|it| 2 * it.node.index() >= nodes && !nodes.is_multiple_of(2)) {
        stage.outsiders.reverse();
    }
    let listed = clients.as_ref().map_or(&[][..], |clients| &clients.listed);
    stage.ports = clients_at
        .into_iter()
        .flat_map(|card| (0..listed.len() as u16).map(move |line| (card, line)))
        .collect();
    let first_port = stage.cards.len();
    let card_of = |who: Address| match who {
        Address::Node(_) => Some(who.index()),
        Address::Client(_) => clients_at,
        Address::Monitor(_) => monitor_at,
    };
    (stage.fences, stage.cuts) = fences::read(run, &card_of);
    let probed = dissent.map(|dissent| dissent.node);
    let line_of = |who: Address| listed.iter().rposition(|client| *client == who);
    let end_of = |who: Address| line_of(who).map(|line| first_port + line).or(card_of(who));
    let traffic = packets::Traffic::read(frame, &end_of, probed, plan.room(nodes));
    stage.packets = traffic.packets;
    if traffic.sentence.is_some() && plan.room(nodes) == packets::Room::OneExchange {
        stage.packets.iter_mut().for_each(|packet| packet.names.clear());
    }
    // In a low ring, a link is too short to be seen as a line.
    stage.links = if plan.is_low() { Vec::new() } else { traffic.links };

    let Some(seating) = stage.ring(plan.area) else { return KeyRow::default() };
    let drawing = stage.draw(&seating, &mut frame.canvas);
    let members = run.scene.nodes.iter().map(|node| node.address).chain([Address::Monitor(1)]);
    for (who, card) in members.filter_map(|who| Some((who, card_of(who)?))) {
        frame.add_hit(drawing.cards[card].frame, who);
    }
    for (packet, area) in &drawing.handles {
        let target = traffic.sends.get(*packet).map(|sent| Selection::Record(*sent));
        frame.hits.extend(target.map(|target| Hit { area: *area, pane: Pane::Grid, target }));
    }
    let mut key =
        KeyRow::explaining(&stage.packets, &drawing.unlabelled, traffic.legend.as_deref());
    key.omitted = traffic.omitted;
    key.notes.extend(fences::note(run));
    let is_needed =
        !drawing.unlabelled.is_empty() || traffic.shows_fault || traffic.sentence.is_none();
    key.sentence = traffic
        .sentence
        .or(dissent.map(outsiders::Dissent::sentence))
        .or_else(|| outsiders::declined(summary));
    key.is_sentence_optional = !is_needed && plan.is_low();
    if let Some(card) = clients_at {
        for (client, at) in listed.iter().zip(&drawing.cards[card].lines) {
            frame.add_hit(*at, *client);
        }
    }
    key
}

/// Draws cards that have only a name and a role, and the messages between them.
pub(super) fn draw_roles(area: Rect, frame: &mut Frame<'_>) {
    let card = |node| {
        let card = frame.nodes.card(node, ROLE_CARD, false);
        let (ink, role) = card.role.clone();
        let lines = role.into_iter().take(1).map(|it| vec![(ink, it)]).collect();
        Card { border: card.border, name: card.name, lines, ..Card::new("", ROLE_CARD) }
    };
    let cards = frame.summary.moment.scene.nodes.iter().map(card).collect();
    let card_of = |who: Address| who.is_node().then(|| who.index());
    let traffic = packets::Traffic::read(frame, &card_of, None, packets::Room::OneHub);
    let stage = Stage { cards, packets: traffic.packets, links: traffic.links, ..Stage::default() };
    if let Some(seating) = stage.triangle(area) {
        stage.draw(&seating, &mut frame.canvas);
    }
}
