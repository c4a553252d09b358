//! Draws a small cluster as a ring of *cards*: one box for each node, one for all clients, and one
//! for the monitor.
//!
//! `draw` chooses the cards' sizes and fills in a `Stage`, the plain data for the picture, with the
//! cards, the partitions' walls and the messages. It then draws the stage, and builds the `KeyRow`,
//! the line of text beneath the picture that explains it.

use std::mem;

use faultlab_sim::{Address, EventId, NodeSnapshot};
use ratatui::layout::{Rect, Size};

use super::key_row::KeyRow;
use super::outsiders::{self, ClientsCard, MonitorReport};
use super::packets::{ArrowBudget, Traffic};
use super::seating::Plan;
use super::{Frame, draw_list, fences};
use crate::tui::views::view_inputs::{Hit, Pane, Selection};
use crate::tui::widgets::stage::{Card, Drawing, Packet, Stage};

/// The size of a card that shows only a node's role.
const ROLE_CARD_SIZE: Size = Card::size_for(10, 1);

/// Draws the cards and the messages, or a list of the nodes if no ring fits. Returns the key row
/// that explains the picture.
pub(super) fn draw(area: Rect, frame: &mut Frame<'_>) -> KeyRow {
    let run = frame.run();
    let monitor =
        if frame.is_question_open() { None } else { MonitorReport::choose(frame.summary) };
    let Some(plan) = Plan::find(frame, monitor.is_some(), area) else {
        draw_list(area, frame);
        let mut key = KeyRow::default();
        key.notes.extend(fences::note(run));
        return key;
    };

    let mut stage = Stage::default();
    let indices = add_cards(&mut stage, &plan, monitor, frame);
    fences::add_to(&mut stage, run, &|member| indices.card_of(member));

    let budget = plan.arrow_budget(run.snapshot.nodes.len());
    let probed = monitor.map(|report| report.node);
    let mut traffic = Traffic::read(frame, &|member| indices.endpoint_of(member), probed, budget);
    stage.packets = mem::take(&mut traffic.packets);
    let sentence_replaces_legend = traffic.sentence.is_some() && budget == ArrowBudget::OneExchange;
    if sentence_replaces_legend {
        remove_names(&mut stage.packets);
    }
    // In a ring of few rows, the faint line that links two cards is too short to be seen.
    if !plan.is_low() {
        stage.links = mem::take(&mut traffic.links);
    }

    let Some(seating) = stage.ring(plan.area) else { return KeyRow::default() };
    let drawing = stage.draw(&seating, &mut frame.canvas);
    add_hits(&drawing, &indices, &traffic.sends, frame);

    let mut key = key_row(&stage.packets, &drawing.unlabelled, traffic, &plan);
    key.notes.extend(fences::note(run));
    if key.sentence.is_none() {
        key.sentence = fallback_sentence(monitor, frame);
    }
    key
}

/// Keeps messages out of the key row's legend, which lists only those that have a name.
fn remove_names(packets: &mut [Packet]) {
    for packet in packets {
        packet.names.clear();
    }
}

/// Returns a key row that explains the arrows. `unlabelled` has the indices of the packets that
/// were drawn without a label.
fn key_row(packets: &[Packet], unlabelled: &[usize], traffic: Traffic, plan: &Plan) -> KeyRow {
    // A ring of few rows omits the sentence that describes the arrows if every arrow has a label
    // beside it, and no fault has affected the main arrows.
    let labels_suffice = unlabelled.is_empty() && !traffic.shows_fault;

    let mut key = KeyRow::explaining(packets, unlabelled, traffic.legend.as_deref());
    key.omitted = traffic.omitted;
    key.is_sentence_optional = traffic.sentence.is_some() && labels_suffice && plan.is_low();
    key.sentence = traffic.sentence;
    key
}

/// Returns the sentence to show if none describes the arrows: the monitor's report, or else why
/// writes are declined.
fn fallback_sentence(monitor: Option<MonitorReport>, frame: &Frame<'_>) -> Option<String> {
    match monitor {
        Some(report) => Some(report.sentence()),
        None => outsiders::declined_writes_sentence(frame.summary),
    }
}

/// The indices by which a stage refers to its cards and ports.
///
/// The nodes' cards come first, then those of the clients and the monitor, and then the *ports*. A
/// port is one client's line on the clients' card, where that client's messages start and end.
#[derive(Default)]
struct Indices {
    clients_card: Option<usize>,
    monitor_card: Option<usize>,
    first_port: usize,
    /// The client of each port.
    listed_clients: Vec<Address>,
}

impl Indices {
    fn card_of(&self, member: Address) -> Option<usize> {
        match member {
            Address::Node(_) => Some(member.index()),
            Address::Client(_) => self.clients_card,
            Address::Monitor(_) => self.monitor_card,
        }
    }

    /// Returns where the messages of a node, client or monitor start and end: at its port if it has
    /// one, or else at its card.
    fn endpoint_of(&self, member: Address) -> Option<usize> {
        match self.listed_clients.iter().rposition(|client| *client == member) {
            Some(line) => Some(self.first_port + line),
            None => self.card_of(member),
        }
    }
}

/// Adds all cards and ports to an empty stage.
fn add_cards(
    stage: &mut Stage,
    plan: &Plan,
    monitor: Option<MonitorReport>,
    frame: &Frame<'_>,
) -> Indices {
    let nodes = &frame.scene().nodes;
    stage.cards =
        nodes.iter().map(|node| frame.node_cards.card(node, plan.node, plan.is_low())).collect();

    let mut indices = Indices::default();
    if let Some(size) = plan.clients {
        let ClientsCard { card, listed } =
            ClientsCard::read(frame.summary, size, plan.has_bare_clients());
        let index = add_outsider(stage, card);
        stage.ports = (0..listed.len() as u16).map(|line| (index, line)).collect();
        indices.clients_card = Some(index);
        indices.listed_clients = listed;
    }
    if let Some(report) = monitor
        && let Some(size) = plan.monitor
    {
        indices.monitor_card = Some(add_outsider(stage, report.card(size)));
        if belongs_above_clients(report, nodes.len()) {
            // These two cards are stacked from the top, and the monitor's was added second.
            stage.outsiders.reverse();
        }
    }
    indices.first_port = stage.cards.len();
    indices
}

/// Returns whether the monitor goes above the clients, to leave room for its probe's arrow to a
/// node in the bottom row.
///
/// The nodes go clockwise round the ring (see `widgets::stage::ring`). With an odd number, the
/// middle one takes the right side, so the monitor shares the left side with the clients:
///
/// ```text
/// monitor   n1   n2
///                     n3
/// clients   n5   n4
/// ```
fn belongs_above_clients(report: MonitorReport, node_count: usize) -> bool {
    let shares_left_side = !node_count.is_multiple_of(2);
    // The second half of the nodes forms the bottom row.
    let probes_bottom_row = 2 * report.node.index() >= node_count;
    shares_left_side && probes_bottom_row
}

/// Adds the card of the clients or of the monitor, and returns its index.
fn add_outsider(stage: &mut Stage, card: Card) -> usize {
    let index = stage.cards.len();
    stage.cards.push(card);
    stage.outsiders.push(index);
    index
}

/// Makes the cards, the messages and the clients' lines clickable. `sends` has the trace record
/// that sent each selectable message.
fn add_hits(drawing: &Drawing, indices: &Indices, sends: &[EventId], frame: &mut Frame<'_>) {
    let nodes = frame.scene().nodes.iter().map(|node| node.address);
    for member in nodes.chain([Address::Monitor(1)]) {
        if let Some(card) = indices.card_of(member) {
            frame.add_hit(drawing.cards[card].frame, member);
        }
    }
    for &(packet, area) in &drawing.packet_places {
        if let Some(&send) = sends.get(packet) {
            frame.hits.push(Hit { area, pane: Pane::Grid, target: Selection::Record(send) });
        }
    }
    if let Some(card) = indices.clients_card {
        for (client, line) in indices.listed_clients.iter().zip(&drawing.cards[card].lines) {
            frame.add_hit(*line, *client);
        }
    }
}

/// Draws cards that have only a name and a role, and the messages between them.
pub(super) fn draw_roles(area: Rect, frame: &mut Frame<'_>) {
    let cards = frame.scene().nodes.iter().map(|node| role_card(node, frame)).collect();
    let card_of = |member: Address| member.is_node().then(|| member.index());
    let traffic = Traffic::read(frame, &card_of, None, ArrowBudget::OneHub);
    let stage = Stage { cards, packets: traffic.packets, links: traffic.links, ..Stage::default() };
    if let Some(seating) = stage.triangle(area) {
        stage.draw(&seating, &mut frame.canvas);
    }
}

/// Returns a card whose only line is the node's role.
fn role_card(node: &NodeSnapshot, frame: &Frame<'_>) -> Card {
    let Card { border, name, role: (style, wordings), .. } =
        frame.node_cards.empty_card(node, ROLE_CARD_SIZE);
    let lines = wordings.into_iter().take(1).map(|role| vec![(style, role)]).collect();
    Card { border, name, lines, ..Card::new("", ROLE_CARD_SIZE) }
}
