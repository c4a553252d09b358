//! The plain data with which a protocol shows its state, such as a table of votes or a curve.
//!
//! Each protocol reads a `Moment` of the run and builds a [`Diagram`] in the `diagram.rs` of its
//! folder. Shared widgets draw it. For Paxos, the parts are roughly:
//!
//! ```text
//! Ballots and values                       title
//!      promised  accepted  learned         body: a `Table` of `Column`s and `Cell`s
//! n1   4         A in 4    A
//! n2   4         A in 4    –
//! A is chosen.                             caption
//! A proposer needs 2 promises. ...         rule
//! ```
//!
//! The screen also has a *card* for each node: a box with up to three [`Fact`]s, such as `executed
//! 37`.

use std::collections::BTreeMap;

use faultlab_sim::{Address, Span};
use faultlab_support::english;
use itertools::Itertools;

use super::topic::Topic;

/// Maximum number of nodes that a sentence lists by name.
const NAMES_MAX: usize = 4;
/// The most columns that each fact of a card may take, with its label.
const FACT_WIDTHS: [usize; 3] = [13, 16, 16];
/// The key whose value a card shows, unless the diagram is about another.
pub(crate) const CARD_KEY: u64 = 1;
/// Number of points of a curve. No plot is wider.
pub const POINTS: u64 = 200;
/// The text of a cell that has no value yet.
pub const NONE: &str = "–";

#[derive(Clone, Debug, PartialEq)]
pub struct Diagram {
    /// What is shown, in at most 40 characters.
    pub title: String,
    pub body: Body,
    /// What the body shows at this moment, in a sentence or two.
    pub caption: String,
    /// The rule of the protocol that a reader needs to understand the body.
    pub rule: String,
    /// The facts on each node's card. In a large cluster, only the first nodes have one.
    pub cards: Vec<Vec<Fact>>,
    /// The request, election or other activity that the diagram is about, or `None` for the whole
    /// cluster. It matches `Moment::followed` for as long as the nodes have state about that topic.
    pub topic: Option<Topic>,
    /// How far each node lags, if the protocol reports that.
    pub frontier: Option<Frontier>,
}

/// How far each node is behind the most advanced ones, so that its card can say that it lags.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frontier {
    /// The node with the latest turn to propose, if the nodes take turns.
    pub proposer: Option<Address>,
    /// By how many units each node lags.
    pub lags: Vec<u64>,
    /// What `lags` counts, as a singular noun.
    pub unit: &'static str,
}

/// One line of a node's card, such as `executed 37`. The label may be empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fact {
    pub label: String,
    pub value: Cell,
    /// Whether the value is shown by a generated name instead of a letter such as `A`. Lessons do
    /// not explain generated names, so they hide the fact.
    pub has_generated_name: bool,
}

impl Fact {
    pub(crate) fn new(label: impl Into<String>, value: Cell) -> Fact {
        Fact { label: label.into(), value, has_generated_name: false }
    }

    /// Creates a fact that says `none` if there is no value.
    pub(crate) fn or_none(label: impl Into<String>, value: Option<impl ToString>) -> Fact {
        Fact::new(label, value.map_or_else(|| Cell::of(Tone::Muted, "none"), Cell::plain))
    }

    /// Drops the label if a corrupted value or a large number leaves no room for it.
    fn fitted_to(mut self, width: usize) -> Fact {
        if let Cell::Text(_, text) = &self.value
            && self.label.len() + 1 + text.chars().count() > width
        {
            self.label.clear();
        }
        self
    }
}

impl Diagram {
    /// Lists the facts on a node's card, the most important first.
    pub fn facts(&self, node: Address) -> Vec<Fact> {
        if !node.is_node() {
            return Vec::new();
        }
        let Some(card) = self.cards.get(node.index()) else { return Vec::new() };
        card.iter().zip(FACT_WIDTHS).map(|(fact, width)| fact.clone().fitted_to(width)).collect()
    }

    /// Removes the table's last column if the cards show the same values.
    pub fn without_card_columns(mut self) -> Diagram {
        if let Body::Table(Table { columns, rows }) = &mut self.body
            && columns.last().is_some_and(|column| column.is_on_card)
        {
            columns.pop();
            for (_, cells) in rows {
                cells.truncate(columns.len());
            }
        }
        self
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum Body {
    Table(Table),
    Curve(Curve),
    /// One mark for each node of a large cluster, or `None` if the node keeps its usual mark. The
    /// second field holds the two nodes whose exchange of messages the caption describes.
    Marks(Vec<Option<Mark>>, Option<[Address; 2]>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    pub columns: Vec<Column>,
    pub rows: Vec<(Address, Vec<Cell>)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    pub heading: String,
    /// The usual width of the cells. Reserving it keeps the columns still while they change.
    pub width: usize,
    /// Whether a narrow screen may leave the column out.
    pub is_optional: bool,
    /// Patterns for the values that the column can show, besides `NONE`. `#` is a whole number or a
    /// number of votes, `@` is a letter, and `$` is the name of a value: `$ in #` matches `A in 4`.
    ///
    /// A lesson file can state what a cell must contain. Such a statement is rejected if it matches
    /// none of the patterns.
    pub forms: &'static [&'static str],
    /// Whether only lessons show the column, because cards show the same. It must be the last one.
    pub(crate) is_on_card: bool,
    /// Each name in the column, with the name that it had up to release 0.4.0. Lesson files written
    /// for those releases use the former names, and must stay valid.
    pub(crate) former_names: Vec<Rename>,
}

/// The current and former names of a value in a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rename {
    pub current: String,
    pub former: String,
}

impl Column {
    pub fn new(heading: impl Into<String>, width: usize) -> Column {
        Column {
            heading: heading.into(),
            width,
            is_optional: false,
            forms: &["#"],
            is_on_card: false,
            former_names: Vec::new(),
        }
    }

    pub fn optional(heading: impl Into<String>, width: usize) -> Column {
        Column { is_optional: true, ..Column::new(heading, width) }
    }

    /// Sets the patterns for the values that the column can show.
    pub(crate) fn showing(self, forms: &'static [&'static str]) -> Column {
        Column { forms, ..self }
    }

    /// Records that the distinct `names` used to be shown, in this order, as `prefix` followed by
    /// `A`, `B` and so on.
    pub(crate) fn formerly_lettered(
        mut self,
        prefix: &str,
        names: impl Iterator<Item = String>,
    ) -> Column {
        for name in names {
            if self.former_names.iter().any(|known| known.current == name) {
                continue;
            }
            let letter = ('A'..='Z').nth(self.former_names.len()).unwrap_or('?');
            self.former_names.push(Rename { current: name, former: format!("{prefix}{letter}") });
        }
        self
    }

    /// Returns the text that a cell had up to 0.4.0, if that differs. The name is its first word.
    pub fn former_text(&self, cell: &Cell) -> Option<String> {
        let Cell::Text(_, text) = cell else { return None };
        let (name, suffix) = text.split_at(text.find(' ').unwrap_or(text.len()));
        let Rename { former, .. } =
            self.former_names.iter().find(|known| known.current == name && known.former != name)?;
        Some(format!("{former}{suffix}"))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cell {
    Text(Tone, String),
    /// Votes received and needed, with what they are for.
    Votes {
        have: usize,
        needed: usize,
        label: String,
    },
    /// The part of a period that is left, in percent.
    Remaining(u64),
    /// A log's entries, oldest first. The texts are padded, so that the logs line up.
    Log(Vec<LogSlot>),
}

/// An entry of a node's log, as a diagram labels it.
pub struct LogEntry {
    pub text: String,
    pub is_committed: bool,
}

/// One position in a [`Cell::Log`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogSlot {
    pub text: String,
    pub status: SlotStatus,
}

/// What a node has at one position of its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SlotStatus {
    /// Only other nodes have an entry here.
    Missing,
    /// The node does not know its entry to be committed.
    Uncommitted,
    Committed,
}

impl Cell {
    pub const BLANK: Cell = Cell::Text(Tone::Muted, String::new());

    pub fn plain(text: impl ToString) -> Cell {
        Cell::of(Tone::Plain, text)
    }

    #[expect(clippy::needless_pass_by_value, reason = "callers pass numbers and new strings")]
    pub fn of(tone: Tone, text: impl ToString) -> Cell {
        Cell::Text(tone, text.to_string())
    }

    /// Creates a cell that has no value yet.
    pub(crate) fn none() -> Cell {
        Cell::of(Tone::Muted, NONE)
    }

    /// Creates a cell for each node's log, with the entries padded so that the logs line up. An
    /// entry is `None` if the node lacks it.
    pub fn logs(logs: &[Vec<Option<LogEntry>>]) -> Vec<Cell> {
        let mut cells = Vec::new();
        for log in logs {
            let mut padded = Vec::new();
            for (index, entry) in log.iter().enumerate() {
                let width = entry_width(logs, index);
                padded.push(match entry {
                    Some(LogEntry { text, is_committed }) => {
                        let status = if *is_committed {
                            SlotStatus::Committed
                        } else {
                            SlotStatus::Uncommitted
                        };
                        LogSlot { text: format!("{text:<width$}"), status }
                    }
                    None => LogSlot { text: " ".repeat(width), status: SlotStatus::Missing },
                });
            }
            cells.push(Cell::Log(padded));
        }
        cells
    }

    pub(crate) fn votes(have: impl Into<usize>, needed: impl Into<usize>) -> Cell {
        Cell::Votes { have: have.into(), needed: needed.into(), label: String::new() }
    }
}

/// Returns the width of the widest entry at `index` of any log, with a space after it.
fn entry_width(logs: &[Vec<Option<LogEntry>>], index: usize) -> usize {
    let entries = logs.iter().filter_map(|log| log.get(index)?.as_ref());
    let widest = entries.map(|entry| entry.text.chars().count()).max().unwrap_or(0);
    widest.max(1) + 1
}

/// How a text is emphasised. The text alone must carry the meaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    Good,
    Plain,
    Muted,
    Bad,
}

/// The symbol for one node in the grid of a large cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    pub tone: Tone,
    pub glyph: char,
    /// The legend's text, which follows a number of nodes.
    pub legend: &'static str,
}

/// A function of time, from 0 to `end`.
#[derive(Clone, Debug, PartialEq)]
pub struct Curve {
    /// `POINTS` values at equal distances.
    pub values: Vec<f64>,
    /// The number of values that are in the past. The rest are a forecast.
    pub reached: usize,
    /// The value at the top of the plot.
    pub top: f64,
    pub threshold: Option<f64>,
    /// What the horizontal axis measures.
    pub axis: &'static str,
    pub end: Span,
    /// Set if the curve shows a failure detector's suspicion level.
    pub detector: Option<Detection>,
    /// A mark for each node, if the curve counts nodes.
    pub marks: Vec<Option<Mark>>,
    /// Set if the curve shows the spread of a value that no client wrote.
    pub false_value: Option<FalseValue>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FalseValue {
    Forged,
    Corrupt,
}

/// The state of the failure detector with which `observer` monitors `subject`. The *silence* is the
/// time since the last heartbeat.
#[derive(Clone, Debug, PartialEq)]
pub struct Detection {
    pub observer: Address,
    pub subject: Address,
    /// The silence after which it suspects the subject.
    pub timeout: Span,
    /// The current suspicion level, formatted for display.
    pub phi: String,
    /// The silence so far, by the observer's own clock.
    pub silence: Span,
    /// The silences at which phi reaches 1, 2 and 3.
    pub levels: [Span; 3],
}

/// A write in a node's log.
#[derive(Clone, Copy, Debug)]
pub struct LoggedWrite {
    pub value: u64,
    /// Whether the node knows that the write is committed.
    pub is_committed: bool,
}

/// What a node has in its log and on its disk. What its protocol does not report is `None`.
#[derive(Clone, Debug, Default)]
pub struct Storage {
    /// The writes in the log.
    pub log: Option<Vec<LoggedWrite>>,
    /// The latest value of each key that a power loss would leave.
    pub on_disk: Option<BTreeMap<u64, u64>>,
    /// The vote on the disk, and its term.
    pub vote: Option<(Address, u64)>,
    /// Whether a coordinator has a commit on its disk that a participant has yet to acknowledge.
    pub has_commit: Option<bool>,
}

/// Lists the nodes as `names` does, and appends the verb that agrees with them: `n1 awaits`, `n1
/// and n2 await`.
pub(crate) fn nodes_that(nodes: &[u16], [singular, plural]: [&str; 2]) -> String {
    format!("{} {}", names(nodes), english::agree(nodes.len(), singular, plural))
}

/// Names the nodes, or counts them if there are many: `n1 and n2`, `7 nodes`.
pub(crate) fn names(nodes: &[u16]) -> String {
    if nodes.len() > NAMES_MAX {
        return format!("{} nodes", nodes.len());
    }
    english::list(nodes.iter().copied().map(Address::Node), "and")
}

/// Returns whether any two of the values differ.
pub(crate) fn differ<T: PartialEq>(values: impl IntoIterator<Item = T>) -> bool {
    !values.into_iter().all_equal()
}
