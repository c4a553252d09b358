//! Chooses which lifelines the sequence diagram shows, and places them between the times on the
//! left and the captions on the right.
//!
//! ```text
//! │ time │ clients  monitor  n1  n2  n5  4 others │ caption │
//!        └──────────── Columns::area ─────────────┘
//! ```
//!
//! A *lifeline* is the vertical line of one participant, or of a group that shares it.

use std::cmp::Reverse;

use faultlab_lab::trace_queries::node_states::StateHistory;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, ProcessState, WorldSnapshot};
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::build_rows::RowContent;
use super::select_rows::Line;
use super::trace_window::TraceWindow;
use crate::tui::widgets::theme::Theme;

/// Width of the timestamp column at the left of the diagram, including one space.
pub(super) const TIME_WIDTH: u16 = 8;
/// Width reserved for the captions to the right of the diagram, unless the screen is wide enough
/// for `CAPTION_WIDTH_WIDE`.
const CAPTION_WIDTH: u16 = 26;
const CAPTION_WIDTH_WIDE: u16 = 31;
/// Minimum diagram width for reserving space for captions.
const CAPTIONS_MIN_WIDTH: u16 = 56;
/// Minimum diagram width for `CAPTION_WIDTH_WIDE`.
const WIDE_CAPTIONS_MIN_WIDTH: u16 = 96;
/// The least spacing between lifelines if the nodes have short names.
const SPACING_SHORT_NAMES: u16 = 6;
/// The least spacing between lifelines if the nodes have long names.
const SPACING_LONG_NAMES: u16 = 14;
/// The columns between the names of two neighbouring lifelines.
const NAME_GAP: u16 = 2;
/// Maximum width of a lifeline, so that the captions stay near their rows.
const LIFELINE_WIDTH_MAX: u16 = 24;

// If not every node can have a lifeline, those with the highest sum of these weights get one.
const WEIGHT_LEADER_OR_NOT_RUNNING: usize = 1_000;
const WEIGHT_LOCAL_EVENT: usize = 50;
const WEIGHT_SEND: usize = 5;
const WEIGHT_UNICAST_RECEIVED: usize = 5;
const WEIGHT_BROADCAST_RECEIVED: usize = 1;

/// The participant that a lifeline in the sequence diagram represents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Column {
    /// One lifeline shared by all clients. Holds the number of clients.
    Clients(u16),
    /// One lifeline shared by all health monitors.
    Monitors,
    /// The lifeline of a single node.
    Node(Address),
    /// One lifeline shared by the nodes that do not fit on screen. Holds the number of those nodes.
    Others(usize),
}

impl Column {
    /// Returns the node or client that a click on the lifeline selects.
    pub(super) const fn member(&self) -> Option<Address> {
        match self {
            Column::Clients(1) => Some(Address::Client(1)),
            Column::Node(node) => Some(*node),
            _ => None,
        }
    }
}

/// The horizontal layout of the diagram.
#[derive(Debug)]
pub(super) struct Columns {
    pub(super) lifelines: Vec<Column>,
    /// The area of the lifelines. The captions are on its right.
    pub(super) area: Rect,
}

impl Columns {
    /// Lays out lifelines for the clients and for the nodes most relevant to `lines`.
    pub(super) fn new(
        window: &TraceWindow<'_>,
        history: &StateHistory,
        lines: &[Line<'_>],
        area: Rect,
        theme: &Theme,
    ) -> Columns {
        let snapshot = window.snapshot;
        let mut lifelines = Vec::new();
        if snapshot.clients > 0 {
            lifelines.push(Column::Clients(snapshot.clients));
        }
        if snapshot.monitors > 0 && lines.iter().any(involves_monitor) {
            lifelines.push(Column::Monitors);
        }

        let free_width = area.width.saturating_sub(TIME_WIDTH + caption_width(area.width));
        let capacity = usize::from(free_width / min_spacing(snapshot, theme));
        if lifelines.len() + snapshot.nodes.len() <= capacity {
            lifelines.extend(snapshot.nodes.iter().map(|node| Column::Node(node.address)));
        } else {
            // Leave one lifeline for `Column::Others`.
            let shown = capacity.saturating_sub(lifelines.len() + 1).max(1);
            let nodes = most_relevant_nodes(window, history, lines, shown);
            lifelines.extend(nodes.into_iter().map(Column::Node));
            lifelines.push(Column::Others(snapshot.nodes.len().saturating_sub(shown)));
        }

        // Cap the count so that the product fits in a `u16`.
        let lifeline_count = lifelines.len().min(100) as u16;
        let width = free_width.min(lifeline_count * LIFELINE_WIDTH_MAX);
        Columns { lifelines, area: Rect { x: area.x + TIME_WIDTH, width, ..area } }
    }

    /// Returns the lifeline of a node, client or monitor, or `None` if it has none.
    pub(super) fn index(&self, address: Address) -> Option<usize> {
        self.lifelines.iter().position(|column| match column {
            Column::Clients(_) => matches!(address, Address::Client(_)),
            Column::Monitors => is_monitor(address),
            Column::Node(node) => *node == address,
            // This lifeline is the last, so it only gets nodes that have none of their own.
            Column::Others(_) => address.is_node(),
        })
    }
}

const fn caption_width(diagram_width: u16) -> u16 {
    if diagram_width >= WIDE_CAPTIONS_MIN_WIDTH {
        CAPTION_WIDTH_WIDE
    } else if diagram_width >= CAPTIONS_MIN_WIDTH {
        CAPTION_WIDTH
    } else {
        0
    }
}

/// Returns the spacing that keeps the lifelines far enough apart for the longest node name. The
/// name of a service instance can be much longer than `n1`.
fn min_spacing(snapshot: &WorldSnapshot, theme: &Theme) -> u16 {
    let widths = snapshot
        .nodes
        .iter()
        .map(|node| theme.substitute_names(node.address.to_string()).width() as u16 + NAME_GAP);
    widths.max().unwrap_or(0).clamp(SPACING_SHORT_NAMES, SPACING_LONG_NAMES)
}

const fn is_monitor(address: Address) -> bool {
    matches!(address, Address::Monitor(_))
}

fn involves_monitor(line: &Line<'_>) -> bool {
    let Line::DiagramRow(row) = line else { return false };
    match &row.content {
        RowContent::Message(message) => {
            is_monitor(message.from) || message.receivers.iter().any(|path| is_monitor(path.to))
        }
        RowContent::LocalEvent(record) => record.who.is_some_and(is_monitor),
        RowContent::Annotation(_) => false,
    }
}

/// Picks the `count` most relevant nodes: first leaders and nodes that are not running, then those
/// with the most activity in `lines`. Returns them in address order.
fn most_relevant_nodes(
    window: &TraceWindow<'_>,
    history: &StateHistory,
    lines: &[Line<'_>],
    count: usize,
) -> Vec<Address> {
    let mut weights: SmallMap<Address, usize> = SmallMap::new();
    for node in &window.snapshot.nodes {
        let state = history.before(node.address, window.until);
        let is_running = state.process_state == ProcessState::Up;
        let is_notable = state.leader_since.is_some() || !is_running;
        weights.insert(node.address, if is_notable { WEIGHT_LEADER_OR_NOT_RUNNING } else { 0 });
    }

    for row in lines.iter().filter_map(Line::as_row) {
        match &row.content {
            RowContent::Message(message) => {
                add_weight(&mut weights, message.from, WEIGHT_SEND);
                let is_unicast = message.receivers.len() == 1;
                let weight =
                    if is_unicast { WEIGHT_UNICAST_RECEIVED } else { WEIGHT_BROADCAST_RECEIVED };
                // A broadcast adds weight only to its first `count` receivers.
                for path in message.receivers.iter().take(count) {
                    add_weight(&mut weights, path.to, weight);
                }
            }
            RowContent::LocalEvent(record) => {
                if let Some(address) = record.who {
                    add_weight(&mut weights, address, WEIGHT_LOCAL_EVENT);
                }
            }
            RowContent::Annotation(_) => {}
        }
    }

    let mut by_weight: Vec<(Address, usize)> = weights.into_iter().collect();
    by_weight.sort_by_key(|(node, weight)| (Reverse(*weight), *node));
    let mut nodes: Vec<Address> = by_weight.into_iter().take(count).map(|(node, _)| node).collect();
    nodes.sort_unstable();
    nodes
}

/// Adds to the weight of a node. Ignores clients and monitors, which have no entry.
fn add_weight(weights: &mut SmallMap<Address, usize>, address: Address, weight: usize) {
    if let Some(total) = weights.get_mut(&address) {
        *total += weight;
    }
}
