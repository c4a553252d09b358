//! Says in a sentence what the arrows of an exchange show.

use super::super::Frame;
use super::exchange::Exchange;
use super::look::{Look, Trouble};
use crate::english;
use crate::lab::text::fault_descriptions::names;
use crate::sim::{Address, ProcessState};

/// The most nodes that are listed by name.
const NAMES_MAX: usize = 4;

/// Describes an exchange. `recent` has the other recent messages too.
pub(super) fn of(frame: &Frame<'_>, exchange: &Exchange, recent: &[Look]) -> Option<String> {
    let (session, hub) = (frame.summary.moment.session, exchange.hub);
    let other = |it: &Look| if exchange.is_outgoing { it.path.to } else { it.path.from };
    let is_forged = exchange.messages.iter().any(|it| it.trouble == Trouble::Forged);
    // The other nodes, by what their message says.
    let mut parts: Vec<(String, Vec<Address>)> = Vec::new();
    for look in &exchange.messages {
        let [name, _] = session.message_name(look.path.sent)?;
        let value = is_forged.then(|| session.carried_name(look.path.sent)).flatten();
        let name = crate::lab::text::message_label::with_value(&name, value.as_deref());
        match parts.iter_mut().find(|(known, _)| *known == name) {
            Some((_, nodes)) => nodes.push(other(look)),
            None => parts.push((name, vec![other(look)])),
        }
    }
    // Messages outlive their sender.
    let nodes = &frame.summary.moment.scene.nodes;
    let has_crashed =
        nodes.iter().any(|node| node.address == hub && node.life == ProcessState::Down);
    let (verb, preposition) = match (exchange.is_outgoing, has_crashed) {
        (true, true) => ("had sent", "to"),
        (true, false) => ("sends", "to"),
        (false, _) => ("is sent", "by"),
    };
    let part = |(name, nodes): &(String, Vec<Address>)| {
        format!("\"{name}\" {preposition} {}", names(nodes, NAMES_MAX))
    };
    let first = match &parts[..] {
        [(name, nodes)] if !exchange.is_outgoing => {
            let verb = english::agree(nodes.len(), "sends", "send");
            format!("{} {verb} \"{name}\" to {hub}.", names(nodes, NAMES_MAX))
        }
        _ => format!("{hub} {verb} {}.", parts.iter().map(part).collect::<Vec<_>>().join(", and ")),
    };
    let mut sentences = vec![first];
    let troubles = [(Trouble::Lost, "lost"), (Trouble::Late, "late"), (Trouble::Queued, "queued")];
    for (trouble, word) in troubles {
        let hit = exchange.messages.iter().filter(|it| it.trouble == trouble);
        let hit: Vec<Address> = hit.map(other).collect();
        let way = if exchange.is_outgoing { "to" } else { "from" };
        let sentence = match (hit.len(), exchange.messages.len()) {
            (0, _) => continue,
            (1, 1) => format!("It is {word}."),
            (1, _) => format!("The one {way} {} is {word}.", hit[0]),
            (count, all) if count == all => format!("They are {word}."),
            _ => format!("Those {way} {} are {word}.", names(&hit, NAMES_MAX)),
        };
        sentences.push(sentence);
    }
    // Otherwise the hub of an exchange among equals would look like their leader.
    let kind = exchange.messages[0].path.detail.kind;
    let is_plain = exchange.messages.iter().all(|it| it.trouble == Trouble::None);
    let is_alike =
        |it: &Look| it.path.detail.kind == kind && it.path.from != hub && it.path.to != hub;
    if is_plain && parts.len() == 1 && exchange.messages.len() > 1 && recent.iter().any(is_alike) {
        sentences.push("Other nodes exchange them too.".to_owned());
    }
    Some(sentences.join(" "))
}
