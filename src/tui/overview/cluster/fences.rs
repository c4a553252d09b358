//! A run's partitions and failed domains, as the fences of a stage and as a sentence.

use std::collections::BTreeSet;

use super::partition::{Partition, Passes};
use crate::english;
use crate::faults::FaultSpec;
use crate::lab::FaultStatus;
use crate::lab::text::fault_descriptions::{failure_domain, names};
use crate::sim::{Address, Rate};
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::stage::{Cut, Fence, FenceKind};

/// The most nodes that a sentence lists by name.
const NAMES_MAX: usize = 4;
/// The most gaps that a wall has for clients.
const GATES_MAX: usize = 2;

/// Returns whether a client's messages can reach a node.
fn reaches(run: &RunView<'_>, client: Address, node: Address) -> bool {
    let mut links = run.scene.links.iter().filter(|it| (it.from, it.to) == (client, node));
    !links.any(|link| {
        let fault = run.faults.iter().find(|(fault, _)| fault.id == link.fault);
        let spec = fault.map(|(fault, _)| &fault.spec);
        link.cut || matches!(spec, Some(FaultSpec::ChannelOmission { rate: Rate::ALWAYS, .. }))
    })
}

fn clients<'a>(run: &'a RunView<'_>) -> impl Iterator<Item = Address> + Clone + 'a {
    (1..=run.scene.clients).map(Address::Client)
}

/// Lists the failure domains that an unhealed fault has hit, each with its name and nodes.
pub(super) fn failed_domains(run: &RunView<'_>) -> Vec<(String, Vec<Address>)> {
    let unhealed = run.faults.iter().filter(|(_, stage)| *stage != FaultStatus::Healed);
    let domains = unhealed.filter_map(|(fault, _)| failure_domain(run.session, fault));
    let members = |(domain, name): (crate::sim::Domain, String)| {
        let places = run.scene.nodes.iter().zip(run.scene.places.iter());
        let inside = places.filter(|(_, place)| place.is_in(domain, &name));
        (format!("{} {name}", domain.word()), inside.map(|(node, _)| node.address).collect())
    };
    domains.map(members).collect()
}

pub(super) fn read(
    run: &RunView<'_>,
    card_of: &dyn Fn(Address) -> Option<usize>,
) -> (Vec<Fence>, Vec<Cut>) {
    let (partition, domains) = (Partition::of(run), failed_domains(run));
    let fence = |kind: FenceKind, nodes: &[Address], labels: &[&str]| {
        let reached = nodes.iter().filter(|node| clients(run).any(|it| reaches(run, it, **node)));
        let gates = reached.filter_map(|node| card_of(Address::Client(1)).zip(card_of(*node)));
        let domain = domains.iter().filter(|(_, members)| members == nodes).map(|it| &*it.0);
        // An exam shows what a fault did, but not its name.
        let labels = domain.chain(labels.iter().copied()).filter(|_| !run.faults.is_empty());
        Fence {
            kind,
            members: nodes.iter().filter_map(|node| card_of(*node)).collect(),
            labels: labels.map(str::to_owned).collect(),
            gates: gates.take(if kind == FenceKind::Frame { 0 } else { GATES_MAX }).collect(),
        }
    };
    let wall = |side: &Vec<Address>| {
        let all = run.scene.nodes.len();
        let minority = format!("minority: {} of {all}", side.len());
        let half = format!("partition: {} of {all}", side.len());
        let labels: &[&str] = match side.len() {
            // A single node's card names the partition itself.
            1 => &[],
            size if 2 * size < all => &[&minority, "minority"],
            size if 2 * size == all => &[&half, "partition"],
            _ => &["partition"],
        };
        fence(FenceKind::Wall, side, labels)
    };
    let mut fences: Vec<Fence> = partition.walled.iter().map(wall).collect();
    fences.extend(partition.one_way.iter().map(|(group, passes)| {
        let labels = match passes {
            Passes::Inwards => ["one-way: in only", "in only"],
            Passes::Outwards => ["one-way: out only", "out only"],
        };
        fence(FenceKind::OneWay, group, &labels)
    }));
    for (_, members) in domains.iter().filter(|(_, members)| !members.is_empty()) {
        let frame = fence(FenceKind::Frame, members, &[]);
        // Only neighbours can share a fence, so a card is in at most one.
        if !fences.iter().flat_map(|it| &it.members).any(|card| frame.members.contains(card)) {
            fences.push(frame);
        }
    }
    let cut = |&(from, to): &(Address, Address)| {
        let is_one_way = !partition.cuts.contains(&(to, from));
        (is_one_way || from < to).then_some(Cut {
            from: card_of(from)?,
            to: card_of(to)?,
            is_one_way,
        })
    };
    (fences, partition.cuts.iter().filter_map(cut).collect())
}

/// Says which messages a partition stops, in wordings from longest to shortest.
pub(super) fn note(run: &RunView<'_>) -> Option<Vec<String>> {
    let partition = Partition::of(run);
    let list = |nodes: &[Address]| names(nodes, NAMES_MAX);
    let all = run.scene.nodes.len();
    let wordings = match (&partition.walled[..], &partition.one_way) {
        _ if run.faults.is_empty() => return None,
        ([], None) => cut_links(&partition.cuts)?,
        ([], Some((group, passes))) => {
            let group = list(group);
            let (long, short) = match passes {
                Passes::Inwards => {
                    ("receive from the other nodes, but not send to them", "receive, but not send")
                }
                Passes::Outwards => {
                    ("send to the other nodes, but not receive from them", "send, but not receive")
                }
            };
            vec![format!("{group} can {long}."), format!("{group} can {short}.")]
        }
        ([side], _) => {
            let rest = all - side.len();
            let share = if side.len() > 1 && side.len() < rest { ", a minority," } else { "" };
            let verb = english::agree(side.len(), "is", "are");
            let short = format!("{} {verb} partitioned", list(side));
            let long = format!("{}{share} {verb} partitioned from the other {rest}", list(side));
            let confined = clients(run).filter(|client| {
                let nodes = run.scene.nodes.iter().map(|node| node.address);
                nodes.into_iter().all(|node| reaches(run, *client, node) == side.contains(&node))
            });
            let confined: Vec<Address> = confined.collect();
            let is_open = clients(run).all(|it| side.iter().all(|node| reaches(run, it, *node)));
            let clients = match () {
                () if !confined.is_empty() => {
                    format!(" Clients on that side: {}.", list(&confined))
                }
                () if is_open && run.scene.clients > 0 => " Clients reach both sides.".to_owned(),
                () => String::new(),
            };
            vec![format!("{long}.{clients}"), format!("{short}.{clients}"), format!("{short}.")]
        }
        _ => vec![format!("The network is split into {} groups.", partition.sides())],
    };
    Some(wordings)
}

fn cut_links(cuts: &BTreeSet<(Address, Address)>) -> Option<Vec<String>> {
    let link = |&(from, to): &(Address, Address)| {
        if cuts.contains(&(to, from)) {
            (from < to).then(|| format!("{from}–{to}"))
        } else {
            Some(format!("{from}→{to}"))
        }
    };
    let links: Vec<String> = cuts.iter().filter_map(link).collect();
    let count = english::count(links.len(), "link");
    let short = format!("{count} cut: {}.", links.join(", "));
    (!links.is_empty())
        .then(|| vec![format!("{short} All others work."), short, format!("{count} cut.")])
}
