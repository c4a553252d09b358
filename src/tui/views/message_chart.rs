//! Builds a sequence diagram from a given list of exchanges. It serves manual mode, in which the
//! user delivers each message, and the illustrations of explanations. The diagram that follows a
//! running cluster is in `sequence_diagram`.
//!
//! An *exchange* (`DiagramEntry`) is a message at its arrival, or a local event such as a timeout
//! or a crash. A *member* is a node or client that has a lifeline in the diagram.
//!
//! Call `Chart::choose_members`, then `Chart::new`, then `draw`. `new` turns each exchange into an
//! `Entry`, which is a row and its timing. `Sequence::arrange` then orders the entries into rows,
//! which need not correspond to the exchanges one to one.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use faultlab_lab::text::message_fields::ArrowLabel;
use faultlab_lab::trace_queries::exchanges::{self, DiagramEntry, EntryKind, MessageRoute};
use faultlab_lab::trace_queries::node_states::StateHistory;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use faultlab_sim::{Address, EventId};
use itertools::Itertools;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::lifelines;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::sequence::order::{Entry, Timing};
use crate::tui::widgets::sequence::{
    Delivery, Drawing, Emphasis, End, Leg, Lifeline, Options, Row, Sequence, Shape, Spacing,
};
use crate::tui::widgets::stage::Loss;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum width of a lifeline with its name.
const LIFELINE_WIDTH_MIN: u16 = 7;
/// The columns that a lifeline needs in addition to its name.
const NAME_PADDING: usize = 3;

/// A sequence diagram that remembers which exchanges each of its rows shows.
pub(crate) struct Chart {
    /// The node or client of each lifeline.
    pub members: Vec<Address>,
    pub sequence: Sequence,
    /// The indices of the exchanges that each row shows.
    pub sources: Vec<Vec<usize>>,
}

impl Chart {
    /// Gives a lifeline to as many of `wanted` as fit in `width`, with the clients on the left.
    pub(crate) fn choose_members(
        wanted: impl Iterator<Item = Address>,
        width: u16,
        theme: &Theme,
    ) -> Vec<Address> {
        let mut members = Vec::new();
        let mut lifeline_width = usize::from(LIFELINE_WIDTH_MIN);
        for member in wanted {
            if members.contains(&member) {
                continue;
            }
            // Allow every lifeline as much width as the longest display name needs.
            let name_width = theme.substitute_names(member.to_string()).width();
            lifeline_width = lifeline_width.max(name_width + NAME_PADDING);
            if (members.len() + 1) * lifeline_width > usize::from(width) {
                break;
            }
            members.push(member);
        }
        members.sort_unstable_by_key(|member| (member.is_node(), *member));
        members
    }

    /// Builds the diagram. `lifeline_of` gives each member's heading, and `style_of` the look of
    /// the exchange at each index.
    pub(crate) fn new(
        members: Vec<Address>,
        exchanges: &[DiagramEntry],
        lifeline_of: impl Fn(Address) -> Lifeline,
        style_of: impl Fn(usize) -> (Emphasis, Spacing),
    ) -> Chart {
        let mut entries = Vec::with_capacity(exchanges.len());
        for (index, exchange) in exchanges.iter().enumerate() {
            let Entry { row, timing } = entry(&members, exchange);
            let (emphasis, spacing) = style_of(index);
            entries.push(Entry { row: Row { emphasis, spacing, ..row }, timing });
        }

        let mut lifelines = Vec::with_capacity(members.len());
        for (index, &member) in members.iter().enumerate() {
            // Clients exchange no messages with each other, so their lifelines can be close.
            let is_near_next =
                matches!(members[index..], [Address::Client(_), Address::Client(_), ..]);
            lifelines.push(Lifeline { is_near_next, ..lifeline_of(member) });
        }

        let mut sequence = Sequence { lifelines, legend: legend(exchanges), ..Sequence::default() };
        let sources = if members.is_empty() { Vec::new() } else { sequence.arrange(&entries) };
        Chart { members, sequence, sources }
    }

    /// Returns the index of the first row that shows the exchange at an index.
    pub(crate) fn row_of(&self, exchange: usize) -> Option<usize> {
        self.sources.iter().position(|exchanges| exchanges.contains(&exchange))
    }

    /// Draws the diagram. Where `history` says that a member is in a lasting state, such as crashed
    /// or leader, a bar replaces its lifeline.
    pub(crate) fn draw(
        &self,
        history: &StateHistory,
        options: Options,
        area: Rect,
        canvas: &mut Canvas<'_>,
    ) -> Drawing {
        let bars = |lifeline: usize, at: u32| {
            history.lifeline_state(self.members[lifeline], EventId(at)).map(lifelines::bar)
        };
        self.sequence.draw(&bars, options, area, canvas)
    }
}

/// Explains the letters that abbreviate words in the labels: `b = ballot, t = term`.
fn legend(exchanges: &[DiagramEntry]) -> String {
    let words: BTreeSet<&str> =
        exchanges.iter().flat_map(|exchange| &exchange.label.abbreviated_words).copied().collect();
    words.iter().map(|word| format!("{} = {word}", &word[..1])).join(", ")
}

fn entry(members: &[Address], exchange: &DiagramEntry) -> Entry {
    match exchange.kind {
        EntryKind::Message(message) => message_entry(members, exchange, message),
        _ => local_event_entry(members, exchange),
    }
}

/// Returns an arrow if the message connects two lifelines, and otherwise describes it in words.
fn message_entry(members: &[Address], exchange: &DiagramEntry, message: MessageRoute) -> Entry {
    let sender = exchange.source;
    let from = lifeline_index(members, sender);
    let to = lifeline_index(members, message.to);
    let (outcome, suffix) = match message.end {
        exchanges::End::Delivered => (Delivery::Delivered, ""),
        exchanges::End::Lost(point) => (Delivery::Lost(loss(point)), ", lost"),
        exchanges::End::InFlight => (Delivery::InFlight, ", in flight"),
        exchanges::End::Held => (Delivery::Held, ", held"),
    };

    if let Some(from) = from
        && let Some(to) = to
        && from != to
    {
        let arrow = Shape::Arrow(vec![End { to, delivery: outcome, leg: Leg::Whole }]);
        let row = Row::new(exchange.record.0, from, arrow, String::new());
        return Entry {
            row: with_label(row, exchange.label.clone()),
            timing: timing(exchange.kind),
        };
    }
    // A node sent the message to itself, or one end has no lifeline. Put the text beside the end
    // that has one, or else beside the first lifeline.
    let text = format!("{} {sender} → {}{suffix}", exchange.label.text, message.to);
    text_entry(exchange, from.or(to).unwrap_or(0), text)
}

/// Returns a mark on the node's lifeline. If it has no lifeline, describes the event in words.
fn local_event_entry(members: &[Address], exchange: &DiagramEntry) -> Entry {
    let DiagramEntry { record: at, source: node, kind, label } = exchange;
    let Some(lifeline) = lifeline_index(members, *node) else {
        return text_entry(exchange, 0, format!("{node}: {}", label.text));
    };

    let mut text = label.text.clone();
    // Append "timer" unless the name already says so. Otherwise the expiry of a timer called
    // `heartbeat` would be mistaken for a heartbeat message.
    if *kind == EntryKind::Timeout && !text.contains("time") {
        text.push_str(" timer");
    }
    Entry { row: Row::new(at.0, lifeline, local_event_shape(*kind), text), timing: timing(*kind) }
}

/// Returns an entry that has only text, beside the lifeline with the given index.
fn text_entry(exchange: &DiagramEntry, lifeline: usize, text: String) -> Entry {
    Entry {
        row: Row::new(exchange.record.0, lifeline, local_event_shape(EntryKind::Other), text),
        timing: Timing::Other,
    }
}

fn lifeline_index(members: &[Address], address: Address) -> Option<usize> {
    members.iter().position(|member| *member == address)
}

/// Converts the point at which a message was dropped to the type that the widgets draw.
pub(crate) const fn loss(point: DropPoint) -> Loss {
    match point {
        DropPoint::Sender => Loss::AtSender,
        DropPoint::Link => Loss::OnTheWay,
        DropPoint::Receiver => Loss::AtReceiver,
    }
}

/// Returns what `Sequence::arrange` needs to know of an exchange to find the late messages.
pub(crate) const fn timing(kind: EntryKind) -> Timing {
    match kind {
        EntryKind::Message(message) => {
            Timing::Message { sent: message.sent.0, is_delayed: message.is_delayed }
        }
        EntryKind::ProcessState(_) => Timing::StateChange,
        EntryKind::Timeout => Timing::Timeout,
        EntryKind::Elected | EntryKind::Other => Timing::Other,
    }
}

/// Returns the mark that a local event puts on its lifeline.
pub(crate) const fn local_event_shape(kind: EntryKind) -> Shape {
    let (mark, style) = match kind {
        EntryKind::ProcessState(state) => lifelines::mark(state),
        EntryKind::Timeout => (Some('◆'), StyleRole::Title),
        EntryKind::Elected => (Some('★'), StyleRole::Leader),
        EntryKind::Message(_) | EntryKind::Other => (None, StyleRole::Text),
    };
    Shape::Note(mark, style)
}

/// Puts a label on the arrow in `row`.
pub(crate) fn with_label(row: Row, label: ArrowLabel) -> Row {
    Row { text: label.text, details: label.details, compact: Some(label.compact), ..row }
}
