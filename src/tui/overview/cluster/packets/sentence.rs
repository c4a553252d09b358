//! Says in words what the arrows of a still picture show:
//! `n1 sends "heartbeat" to n2 and n3. The one to n3 is lost.`
//!
//! The arrows are one `Exchange`: they all begin or all end at its *hub*. The nodes at their other
//! ends are its *peers*.

use faultlab_lab::Session;
use faultlab_lab::text::fault_descriptions::names;
use faultlab_lab::text::message_label::with_value;
use faultlab_sim::Address;
use faultlab_support::english;
use itertools::Itertools;

use super::Frame;
use super::exchange::Exchange;
use super::look::{Impairment, Message};

/// The most nodes that are listed by name.
const NAMES_MAX: usize = 4;

/// The messages of an exchange that have the same name.
struct Group {
    name: String,
    peers: Vec<Address>,
}

/// Describes an exchange. `recent` has all recent messages between nodes.
pub(super) fn of(frame: &Frame<'_>, exchange: &Exchange, recent: &[Message]) -> Option<String> {
    let groups = group_by_name(frame.session(), exchange)?;
    let mut sentences = vec![describe_sending(frame, exchange, &groups)];
    sentences.extend(describe_impairment(exchange, Impairment::Lost, "lost"));
    sentences.extend(describe_impairment(exchange, Impairment::Late, "late"));
    sentences.extend(describe_impairment(exchange, Impairment::Queued, "queued"));

    // If other nodes send the same kind of message, say so. Otherwise the hub of an exchange among
    // equals would look like their leader.
    let is_uniform = groups.len() == 1 && exchange.messages.len() > 1 && !exchange.has_impaired();
    if is_uniform && is_sent_by_others(exchange, recent) {
        sentences.push("Other nodes exchange them too.".to_owned());
    }
    Some(sentences.join(" "))
}

/// Groups the messages by name, which includes the value if any is forged. Returns `None` if a
/// message has no name.
fn group_by_name(session: &Session, exchange: &Exchange) -> Option<Vec<Group>> {
    let shows_values = exchange.has_forged();
    let mut groups: Vec<Group> = Vec::new();
    for message in &exchange.messages {
        let full_name = session.message_name(message.path.sent)?.full;
        let value = if shows_values { session.carried_name(message.path.sent) } else { None };
        let name = with_value(&full_name, value.as_deref());
        let peer = peer_of(exchange, message);
        match groups.iter_mut().find(|group| group.name == name) {
            Some(group) => group.peers.push(peer),
            None => groups.push(Group { name, peers: vec![peer] }),
        }
    }
    Some(groups)
}

fn describe_sending(frame: &Frame<'_>, exchange: &Exchange, groups: &[Group]) -> String {
    let hub = exchange.hub;
    let list_groups = |preposition: &str| {
        groups
            .iter()
            .map(|group| {
                format!("\"{}\" {preposition} {}", group.name, names(&group.peers, NAMES_MAX))
            })
            .join(", and ")
    };

    if exchange.is_outgoing {
        // A message can still be on its way after its sender has crashed. Use the past tense for
        // it.
        let mut nodes = frame.scene().nodes.iter();
        let has_crashed = nodes.any(|node| node.address == hub && node.is_crashed());
        let verb = if has_crashed { "had sent" } else { "sends" };
        format!("{hub} {verb} {}.", list_groups("to"))
    } else if let [Group { name, peers }] = groups {
        let verb = english::agree(peers.len(), "sends", "send");
        format!("{} {verb} \"{name}\" to {hub}.", names(peers, NAMES_MAX))
    } else {
        format!("{hub} is sent {}.", list_groups("by"))
    }
}

/// Says which messages have an *impairment*, the effect of a fault, if any do. `word` is its
/// adjective, such as "lost".
fn describe_impairment(exchange: &Exchange, impairment: Impairment, word: &str) -> Option<String> {
    let affected = exchange.messages.iter().filter(|message| message.impairment == impairment);
    let peers: Vec<Address> = affected.map(|message| peer_of(exchange, message)).collect();
    let is_all = peers.len() == exchange.messages.len();
    let direction = if exchange.is_outgoing { "to" } else { "from" };
    Some(match peers[..] {
        [] => return None,
        [_] if is_all => format!("It is {word}."),
        [peer] => format!("The one {direction} {peer} is {word}."),
        _ if is_all => format!("They are {word}."),
        _ => format!("Those {direction} {} are {word}.", names(&peers, NAMES_MAX)),
    })
}

/// Returns whether nodes other than the hub have recently sent each other the same kind of message.
fn is_sent_by_others(exchange: &Exchange, recent: &[Message]) -> bool {
    let kind = exchange.messages[0].path.detail.kind;
    recent.iter().any(|Message { path, .. }| {
        path.detail.kind == kind && path.from != exchange.hub && path.to != exchange.hub
    })
}

const fn peer_of(exchange: &Exchange, message: &Message) -> Address {
    if exchange.is_outgoing { message.path.to } else { message.path.from }
}
