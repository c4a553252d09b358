//! Shows a run's partitions and failed zones, in the picture of a small cluster and as a sentence.
//!
//! `add_to` puts a `Fence`, a line around the boxes (`Card`s) of some nodes, in two cases: a wall
//! goes around one side of a partition, and a thin frame around a failure domain, such as a zone.
//! `note` describes the partition in words.

use std::collections::BTreeSet;

use faultlab_lab::text::fault_descriptions::{failure_domain, names};
use faultlab_protocols::faults::FaultSpec;
use faultlab_sim::{Address, Rate};
use faultlab_support::english;

use super::partition::{OneWay, Partition, Passes};
use super::{CardOf, clients, unhealed_faults};
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::stage::{Cut, Fence, FenceKind, Stage};

/// The most nodes that a sentence lists by name.
const NAMES_MAX: usize = 4;
/// The most *gates* in one wall. A gate is a gap through which clients still reach a node.
const GATES_MAX: usize = 2;

/// Adds the walls and frames to the picture, and marks each cut link that no wall accounts for.
pub(super) fn add_to(stage: &mut Stage, run: &RunView<'_>, card_of: CardOf<'_>) {
    let partition = Partition::of(run);
    let domains = failed_domains(run);
    let builder = FenceBuilder { run, domains: &domains, card_of };

    stage.fences = partition.walled.iter().map(|side| builder.wall(side)).collect();
    if let Some(one_way) = &partition.one_way {
        stage.fences.push(builder.one_way_wall(one_way));
    }
    for domain in domains.iter().filter(|domain| !domain.nodes.is_empty()) {
        let frame = builder.fence(FenceKind::Frame, &domain.nodes, &[]);
        // A fence's cards must be next to each other on the stage, so a card can be in only one
        // fence. Skip the frame if any of its cards already is.
        let mut fenced_cards = stage.fences.iter().flat_map(|fence| &fence.members);
        if !fenced_cards.any(|card| frame.members.contains(card)) {
            stage.fences.push(frame);
        }
    }

    for CutLink { from, to, is_one_way } in cut_links(&partition.cuts) {
        if let Some(from) = card_of(from)
            && let Some(to) = card_of(to)
        {
            stage.cuts.push(Cut { from, to, is_one_way });
        }
    }
}

struct FenceBuilder<'a> {
    run: &'a RunView<'a>,
    domains: &'a [FailedDomain],
    card_of: CardOf<'a>,
}

impl FenceBuilder<'_> {
    fn wall(&self, side: &[Address]) -> Fence {
        let total = self.run.snapshot.nodes.len();
        let minority = format!("minority: {} of {total}", side.len());
        let half = format!("partition: {} of {total}", side.len());
        let labels: &[&str] = match side.len() {
            // A single node's card already names the partition.
            1 => &[],
            size if 2 * size < total => &[&minority, "minority"],
            size if 2 * size == total => &[&half, "partition"],
            _ => &["partition"],
        };
        self.fence(FenceKind::Wall, side, labels)
    }

    fn one_way_wall(&self, one_way: &OneWay) -> Fence {
        let labels = match one_way.passes {
            Passes::Inwards => ["one-way: in only", "in only"],
            Passes::Outwards => ["one-way: out only", "out only"],
        };
        self.fence(FenceKind::OneWay, &one_way.group, &labels)
    }

    /// Makes a fence around `nodes`. If they are a failed domain, its name is the preferred label.
    fn fence(&self, kind: FenceKind, nodes: &[Address], labels: &[&str]) -> Fence {
        let mut wordings = Vec::new();
        // An exam hides its fault, which a label would reveal.
        if self.run.has_known_faults() {
            let matching = self.domains.iter().filter(|domain| domain.nodes == nodes);
            wordings.extend(matching.map(|domain| domain.name.clone()));
            wordings.extend(labels.iter().map(|label| (*label).to_owned()));
        }
        Fence {
            kind,
            members: nodes.iter().filter_map(|node| (self.card_of)(*node)).collect(),
            labels: wordings,
            gates: if kind == FenceKind::Frame { Vec::new() } else { self.gates(nodes) },
        }
    }

    /// Pairs the clients' card with the cards of those `nodes` that a client can reach.
    fn gates(&self, nodes: &[Address]) -> Vec<(usize, usize)> {
        let FenceBuilder { run, card_of, .. } = *self;
        // All clients share one card, so any client's address finds it.
        let Some(clients_card) = card_of(Address::Client(1)) else { return Vec::new() };
        nodes
            .iter()
            .filter(|node| clients(run.snapshot).any(|client| can_reach(run, client, **node)))
            .filter_map(|node| card_of(*node))
            .map(|node_card| (clients_card, node_card))
            .take(GATES_MAX)
            .collect()
    }
}

/// Returns whether a client's messages can reach a node. They cannot if the link is cut, or if an
/// omission fault drops every message on it.
fn can_reach(run: &RunView<'_>, client: Address, node: Address) -> bool {
    let mut links = run.snapshot.links.iter().filter(|link| link.from == client && link.to == node);
    !links.any(|link| {
        let fault = run.faults.iter().find(|(fault, _)| fault.id == link.fault);
        let spec = fault.map(|(fault, _)| &fault.spec);
        link.cut || matches!(spec, Some(FaultSpec::ChannelOmission { rate: Rate::ALWAYS, .. }))
    })
}

/// A failure domain that an unhealed fault affects.
pub(super) struct FailedDomain {
    /// Its kind and name, such as `zone a`.
    name: String,
    pub nodes: Vec<Address>,
}

pub(super) fn failed_domains(run: &RunView<'_>) -> Vec<FailedDomain> {
    let mut failed = Vec::new();
    for fault in unhealed_faults(run) {
        let Some((domain, name)) = failure_domain(run.session, fault) else { continue };
        let located = run.snapshot.nodes.iter().zip(run.snapshot.locations.iter());
        let inside = located.filter(|(_, location)| location.is_in(domain, &name));
        failed.push(FailedDomain {
            name: format!("{} {name}", domain.name()),
            nodes: inside.map(|(node, _)| node.address).collect(),
        });
    }
    failed
}

struct CutLink {
    from: Address,
    to: Address,
    is_one_way: bool,
}

/// Lists the cut links. A link that is cut in both directions is listed once.
fn cut_links(cuts: &BTreeSet<(Address, Address)>) -> impl Iterator<Item = CutLink> {
    cuts.iter()
        .map(|&(from, to)| CutLink { from, to, is_one_way: !cuts.contains(&(to, from)) })
        .filter(|link| link.is_one_way || link.from < link.to)
}

/// Says which messages a partition stops. Returns alternative texts, longest first.
pub(super) fn note(run: &RunView<'_>) -> Option<Vec<String>> {
    if !run.has_known_faults() {
        return None;
    }
    let partition = Partition::of(run);
    // `walled` omits the largest side, so one entry means a split into two sides.
    match (&partition.walled[..], &partition.one_way) {
        ([], None) => describe_cut_links(&partition.cuts),
        ([], Some(one_way)) => Some(describe_one_way(one_way)),
        ([side], _) => Some(describe_split(run, side)),
        _ => Some(vec![format!("The network is split into {} groups.", partition.sides())]),
    }
}

fn describe_cut_links(cuts: &BTreeSet<(Address, Address)>) -> Option<Vec<String>> {
    let links: Vec<String> = cut_links(cuts)
        .map(|link| format!("{}{}{}", link.from, if link.is_one_way { '→' } else { '–' }, link.to))
        .collect();
    if links.is_empty() {
        return None;
    }
    let count = english::count(links.len(), "link");
    let listed = format!("{count} cut: {}.", links.join(", "));
    Some(vec![format!("{listed} All others work."), listed, format!("{count} cut.")])
}

fn describe_one_way(one_way: &OneWay) -> Vec<String> {
    let group = names(&one_way.group, NAMES_MAX);
    let abilities = match one_way.passes {
        Passes::Inwards => {
            ["receive from the other nodes, but not send to them", "receive, but not send"]
        }
        Passes::Outwards => {
            ["send to the other nodes, but not receive from them", "send, but not receive"]
        }
    };
    abilities.map(|ability| format!("{group} can {ability}.")).into()
}

/// Describes a partition with two sides, of which `side` is not the larger.
fn describe_split(run: &RunView<'_>, side: &[Address]) -> Vec<String> {
    let group = names(side, NAMES_MAX);
    let others = run.snapshot.nodes.len() - side.len();
    let minority = if side.len() > 1 && side.len() < others { ", a minority," } else { "" };
    let verb = english::agree(side.len(), "is", "are");

    let long = format!("{group}{minority} {verb} partitioned from the other {others}");
    let short = format!("{group} {verb} partitioned");
    let clients = describe_clients(run, side);
    vec![format!("{long}.{clients}"), format!("{short}.{clients}"), format!("{short}.")]
}

/// Returns a sentence, with a leading space, on which sides the clients reach. It may be empty.
fn describe_clients(run: &RunView<'_>, side: &[Address]) -> String {
    let reaches_only_side = |client: &Address| {
        let mut nodes = run.snapshot.nodes.iter().map(|node| node.address);
        nodes.all(|node| can_reach(run, *client, node) == side.contains(&node))
    };
    let confined: Vec<Address> = clients(run.snapshot).filter(reaches_only_side).collect();
    if !confined.is_empty() {
        return format!(" Clients on that side: {}.", names(&confined, NAMES_MAX));
    }

    let all_reach_side =
        clients(run.snapshot).all(|client| side.iter().all(|node| can_reach(run, client, *node)));
    if all_reach_side && run.snapshot.clients > 0 {
        " Clients reach both sides.".to_owned()
    } else {
        String::new()
    }
}
