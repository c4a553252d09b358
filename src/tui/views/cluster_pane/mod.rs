//! The cluster pane: nodes by zone and rack, and the messages in flight between them.
//!
//! `layout` positions the nodes, `node_card` draws one, `node_facts` gathers what other nodes and
//! links indicate about each, and `gossip_and_suspicion_status` classifies nodes in leaderless
//! protocols. The inspector shows one node in full.
//!
//! To show more about a node, add a row in `node_card::Node::rows`, which is ordered by importance.

mod gossip_and_suspicion_status;
mod layout;
mod node_card;
mod node_facts;

use std::collections::BTreeSet;

use gossip_and_suspicion_status::LeaderlessKind;
use layout::{Density, GridLayout};
use node_facts::ClusterFacts;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use super::{draw_pane_border, messages_in_flight, note_width};
use crate::sim::{Address, NodeSnapshot, ProcessState, Role};
use crate::tui::widgets::styled_row::{Row, count};
use crate::tui::widgets::theme::StyleRole;
use crate::tui::widgets::{event_glyphs as words, styled_row};

/// Minimum width at which messages are listed beside the nodes rather than below.
const SIDE_LIST_MIN_WIDTH: u16 = 100;
/// Maximum node count for listing messages beside the nodes. More nodes need the full width.
const SIDE_LIST_MAX_NODES: usize = 24;
/// Width of the message list when it is beside the nodes.
const MESSAGE_LIST_WIDTH: u16 = 48;

/// The pane that shows the cluster as a grid.
#[derive(Debug)]
pub struct Grid;

impl View for Grid {
    fn pane(&self) -> Pane {
        Pane::Grid
    }

    fn title(&self) -> &'static str {
        "Cluster"
    }

    fn render(
        &self,
        run: &RunView<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let note = summary(run, options, note_width(self, area));
        let inner = draw_pane_border(self, &note, options, area, buf);
        if inner.is_empty() {
            return;
        }
        let about = ClusterFacts::read(run);
        let number = run.scene.nodes.len();
        let mut groups = layout::groups(&run.scene.places, number);
        // In a service graph, each service is its own zone by default. Omit the zone labels in that
        // case, because each instance's name already includes its service.
        if let Some(graph) = run.session.scenario().service_graph() {
            let is_service = |zone: &str| graph.parts.iter().any(|part| part.name == zone);
            if run.scene.places.iter().all(|place| is_service(&place.zone)) {
                groups = layout::groups(&[], number);
            }
        }
        let fit = |area| GridLayout::fit(&groups, area);
        let (nodes, beside) = if inner.width >= SIDE_LIST_MIN_WIDTH && number <= SIDE_LIST_MAX_NODES
        {
            let width = inner.width - MESSAGE_LIST_WIDTH - 1;
            let beside = Rect { x: inner.x + width + 1, width: MESSAGE_LIST_WIDTH, ..inner };
            (Rect { width, ..inner }, Some(beside))
        } else {
            // Reserve two rows below the nodes for the list of messages in flight, unless some node
            // would then not fit.
            let kept = if inner.height >= 6 { 2 } else { 0 };
            let above = Rect { height: inner.height - kept, ..inner };
            let all = fit(above).cells.len() == number;
            (if all { above } else { inner }, None)
        };
        let flow = fit(nodes);
        let used = draw_nodes(run, options, &about, &flow, nodes, buf, hits);
        let below = Rect { y: used, height: inner.bottom().saturating_sub(used), ..inner };
        messages_in_flight::draw(run, options, beside.unwrap_or(below), buf, hits);
    }
}

/// One phrase of the cluster summary on the pane's top border, such as "5 nodes" or "no leader".
#[derive(Debug)]
struct Phrase {
    /// The order in which phrases are dropped if the cluster summary is too long: highest value
    /// first. Phrases that report a problem have 0.
    drop_order: u8,
    style: StyleRole,
    /// The separator drawn before this phrase, unless it is the first in the summary.
    separator: &'static str,
    text: String,
}

impl Phrase {
    fn new(drop_order: u8, style: StyleRole, text: impl Into<String>) -> Phrase {
        Phrase { drop_order, style, separator: ", ", text: text.into() }
    }

    /// Creates a phrase of the cluster summary that is preceded by " · " instead of a comma.
    fn after_dot(drop_order: u8, style: StyleRole, text: impl Into<String>) -> Phrase {
        Phrase { separator: " · ", ..Phrase::new(drop_order, style, text) }
    }
}

/// Builds the summary of process states and leaders for the pane's top border, dropping the least
/// important phrases until it fits in `room` columns.
fn summary<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, room: usize) -> Row<'a> {
    let mut parts = process_states(run);
    if let Some(said) = LeaderlessKind::from_run(run).summary(run.scene) {
        parts.push(Phrase::after_dot(0, StyleRole::Accent, said));
    } else {
        parts.extend(tolerance_phrases(run));
        parts.extend(leader_phrase(&run.scene.nodes));
    }
    match run.scene.monitors {
        0 => {}
        1 => parts.push(Phrase::after_dot(5, StyleRole::Muted, "monitor m1")),
        last => parts.push(Phrase::after_dot(5, StyleRole::Muted, format!("monitors m1-m{last}"))),
    }
    let width = |parts: &[Phrase]| {
        parts.iter().map(|part| part.separator.width() + part.text.width()).sum::<usize>()
    };
    while parts.len() > 1 && width(&parts) > room {
        let most = parts.iter().map(|part| part.drop_order).max();
        let place = parts.iter().rposition(|part| Some(part.drop_order) == most);
        parts.remove(place.unwrap_or(0));
    }
    let mut row = Row::new(options.theme).say(StyleRole::Muted, " ");
    for (place, part) in parts.into_iter().enumerate() {
        row.add(part.style, if place == 0 { "" } else { part.separator });
        row.add(part.style, part.text);
    }
    row.say(StyleRole::Muted, " ")
}

fn process_states(run: &RunView<'_>) -> Vec<Phrase> {
    let nodes = &run.scene.nodes;
    let mut parts = vec![Phrase::new(4, StyleRole::Muted, count(nodes.len(), "node"))];
    for (process_state, style, drop_order) in [
        (ProcessState::Up, StyleRole::Healthy, 6),
        (ProcessState::Paused, StyleRole::Paused, 2),
        (ProcessState::Down, StyleRole::Down, 1),
    ] {
        let number = nodes.iter().filter(|node| node.life == process_state).count();
        if number > 0 && (number < nodes.len() || process_state != ProcessState::Up) {
            parts.push(Phrase::new(
                drop_order,
                style,
                format!("{number} {}", process_state.word()),
            ));
        }
    }
    parts
}

/// Returns summary phrases that say how many faulty nodes the protocol tolerates, and whether there
/// are more than that. In a Byzantine-tolerant protocol, both crashed and Byzantine nodes count as
/// faulty.
fn tolerance_phrases(run: &RunView<'_>) -> Vec<Phrase> {
    let bound = run.session.scenario().bound();
    let byzantine_nodes = run.session.panel().byzantine();
    let is_down = |node: &&NodeSnapshot| node.life == ProcessState::Down;
    let down = run.scene.nodes.iter().filter(is_down).map(|node| node.address);
    let mut faulty: BTreeSet<Address> = down.collect();
    let mut parts = Vec::new();
    if !byzantine_nodes.is_empty() {
        parts.push(Phrase::new(
            1,
            StyleRole::Active,
            format!("{} Byzantine", byzantine_nodes.len()),
        ));
    }
    if bound.liars > 0 {
        faulty.extend(byzantine_nodes);
    }
    let has_untolerated_byzantine = bound.liars == 0 && !byzantine_nodes.is_empty();
    parts.push(if has_untolerated_byzantine || bound.down == 0 && !faulty.is_empty() {
        Phrase::new(0, StyleRole::Error, "tolerates none")
    } else if faulty.len() > usize::from(bound.down) {
        Phrase::new(0, StyleRole::Error, format!("tolerates only {}", bound.down))
    } else {
        let how = if bound.liars > 0 { "faulty" } else { "down" };
        Phrase::new(5, StyleRole::Muted, format!("tolerates {} {how}", bound.down))
    });
    parts
}

/// Returns the summary phrase about leadership, such as "leader n1" or "no leader". Returns `None`
/// for a leaderless protocol.
fn leader_phrase(nodes: &[NodeSnapshot]) -> Option<Phrase> {
    if words::are_equals(nodes) {
        return None;
    }
    let leads = |node: &&NodeSnapshot| node.life != ProcessState::Down && node.glance.role.leads();
    let waits = |node: &NodeSnapshot| words::awaits_leader(node.glance.role);
    let mut leaders = nodes.iter().filter(leads);
    Some(match (leaders.next(), leaders.count()) {
        (None, _) if nodes.iter().any(waits) => {
            Phrase::after_dot(0, StyleRole::Candidate, "no leader")
        }
        (None, _) => return None,
        (Some(leader), 0) => {
            let role = leader.glance.role.word();
            Phrase::after_dot(3, StyleRole::Leader, format!("{role} {}", leader.address))
        }
        // Several nodes can be proposers at once, for example when Tendermint nodes finish a block
        // at different times. Do not show that as an error.
        (Some(leader), more) if leader.glance.role == Role::Proposer => {
            Phrase::after_dot(3, StyleRole::Leader, format!("{} proposers", more + 1))
        }
        (Some(_), more) => {
            Phrase::after_dot(0, StyleRole::Error, format!("{} nodes claim leadership", more + 1))
        }
    })
}

/// Draws the nodes, followed by a glyph legend if they are drawn in a compact form. Returns the
/// first free row below them.
fn draw_nodes(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    cluster: &ClusterFacts,
    flow: &GridLayout,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> u16 {
    for (label, place) in &flow.labels {
        Row::new(options.theme).say(StyleRole::Muted, label.clone()).draw(*place, buf);
    }
    let mut used = area.top();
    for (node, place) in &flow.cells {
        let snapshot = &run.scene.nodes[*node];
        let node = node_card::Node { snapshot, cluster, run };
        let target = Selection::Member(snapshot.address);
        match flow.density {
            Density::Card => node.draw_card(options, *place, buf),
            Density::Chip => node.draw_chip(options, *place, buf),
            Density::Dot => node.draw_dot(options, *place, buf),
        }
        if options.target == target {
            let head = Rect { height: 1, width: place.width.saturating_sub(1).max(1), ..*place };
            styled_row::select(head, options.theme, buf);
        }
        hits.push(Hit { area: *place, pane: Pane::Grid, target });
        used = used.max(place.bottom());
    }
    let left = run.scene.nodes.len() - flow.cells.len();
    if flow.density != Density::Card && used < area.bottom() {
        draw_legend(
            options,
            cluster.leaderless_kind,
            left,
            Rect { y: used, height: 1, ..area },
            buf,
        );
        used += 1;
    }
    used
}

/// Draws the legend for the node glyphs.
fn draw_legend(
    options: &ViewOptions<'_>,
    leaderless_kind: LeaderlessKind,
    left: usize,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut row = Row::new(options.theme);
    if left > 0 {
        row.add(StyleRole::Accent, format!("{left} not shown. "));
    }
    for &(glyph, style, word) in leaderless_kind.legend().unwrap_or(&node_card::LEGEND) {
        row.add(style, glyph.to_string());
        row.add(StyleRole::Muted, format!(" {word}  "));
    }
    row.draw(area, buf);
}
