//! The plain data with which a protocol shows its own idea, such as votes, versions or a curve.
//!
//! Each protocol builds a [`Diagram`] in the `diagram.rs` of its folder. Shared widgets draw it.

use super::topic::{Followed, Topic};
use crate::english;
use crate::sim::kernel::node_states::NodeStates;
use crate::sim::names::{self, RunNames};
use crate::sim::{
    Address, EventId, EventKind, Instant, NodeSnapshot, Op, ProcessState, Protocol, Record, Sim,
};

/// Maximum number of nodes that get a row in a table.
const ROWS_MAX: usize = 16;
/// Maximum number of nodes that a sentence lists by name.
const NAMES_MAX: usize = 4;
/// Maximum number of trace records that are searched for one frame.
const RECORDS_MAX: usize = 4_000;
/// The most columns that each fact of a card may take, with its label.
const FACT_WIDTHS: [usize; 3] = [13, 16, 16];
/// The key whose value a card shows, unless the diagram is about another.
pub(crate) const CARD_KEY: u64 = 1;
/// Number of points of a curve. No plot is wider.
pub(crate) const POINTS: u64 = 200;
/// The value of a node that has no such thing yet.
pub(crate) const NONE: &str = "–";

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Diagram {
    /// What is shown, in at most 40 characters.
    pub title: String,
    pub body: Body,
    /// What the body shows at this moment, in a sentence or two.
    pub caption: String,
    /// The rule of the protocol that a reader needs to understand the body.
    pub rule: String,
    /// The facts about each of the first nodes.
    pub cards: Vec<Vec<Fact>>,
    /// What it is about, unless that is the whole cluster. It is the followed topic for as long as
    /// the nodes remember that.
    pub topic: Option<Topic>,
    pub frontier: Option<Frontier>,
}

/// How far the foremost nodes are, so that a card is not read as if its node were there too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Frontier {
    /// The node with the latest turn to propose, if the nodes take turns.
    pub proposer: Option<Address>,
    /// By how much each node lags, and the name of one such thing.
    pub lags: Vec<u64>,
    pub unit: &'static str,
}

/// One line of a node's card, such as `executed 37`. The label may be empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Fact {
    pub label: String,
    pub value: Cell,
    /// Whether it is an aside that shows a name such as `5b`, which a lesson does not explain.
    pub is_coded: bool,
}

impl Fact {
    pub fn new(label: impl Into<String>, value: Cell) -> Fact {
        Fact { label: label.into(), value, is_coded: false }
    }

    /// Creates a fact that says `none` if there is no value.
    pub fn or_none(label: impl Into<String>, value: Option<impl ToString>) -> Fact {
        Fact::new(label, value.map_or_else(|| Cell::of(Tone::Muted, "none"), Cell::plain))
    }

    /// Drops the label if a corrupted value or a large number leaves no room for it.
    fn within(mut self, width: usize) -> Fact {
        if let Cell::Text(_, text) = &self.value
            && self.label.len() + 1 + text.chars().count() > width
        {
            self.label.clear();
        }
        self
    }
}

impl Diagram {
    /// Lists what a node's card says, with the most telling fact first.
    pub fn facts(&self, node: Address) -> Vec<Fact> {
        let facts = self.cards.get(node.index()).filter(|_| node.is_node()).into_iter().flatten();
        facts.zip(FACT_WIDTHS).map(|(fact, width)| fact.clone().within(width)).collect()
    }

    pub fn without_card_columns(mut self) -> Diagram {
        if let Body::Table(Table { columns, rows }) = &mut self.body
            && columns.pop_if(|it| it.is_on_card).is_some()
        {
            rows.iter_mut().for_each(|(_, cells)| cells.truncate(columns.len()));
        }
        self
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Body {
    Table(Table),
    Curve(Curve),
    /// One mark for each node of a large cluster, or `None` if it keeps its usual mark.
    /// The pair are the nodes whose exchange the caption describes.
    Marks(Vec<Option<Mark>>, Option<[Address; 2]>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Table {
    pub columns: Vec<Column>,
    pub rows: Vec<(Address, Vec<Cell>)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Column {
    pub heading: String,
    /// The usual width of the cells. Reserving it keeps the columns still while they change.
    pub width: usize,
    /// Whether a narrow screen may leave the column out.
    pub is_optional: bool,
    /// The forms that its values can have, besides `NONE`, so that a lesson's claim about any other
    /// can be refused. `#` is a whole number or a number of votes, `@` is a letter, and `$` is
    /// the name of a value.
    pub forms: &'static [&'static str],
    /// Whether only lessons show the column, because cards show the same. It must be the last one.
    pub is_on_card: bool,
    /// Each name in the column, with what it was up to 0.4.0. Stored lessons may claim the latter.
    pub former_names: Vec<(String, String)>,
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

    pub fn showing(self, forms: &'static [&'static str]) -> Column {
        Column { forms, ..self }
    }

    /// Notes that the names used to be `A`, `B` and so on after `prefix`, in their order here.
    pub fn formerly_lettered(
        mut self,
        prefix: &str,
        names: impl Iterator<Item = String>,
    ) -> Column {
        for name in names {
            let letter = ('A'..='Z').nth(self.former_names.len()).unwrap_or('?');
            if self.former_names.iter().all(|known| known.0 != name) {
                self.former_names.push((name, format!("{prefix}{letter}")));
            }
        }
        self
    }

    /// Returns what a cell said up to 0.4.0, if that differs.
    pub fn former_text(&self, cell: &Cell) -> Option<String> {
        let Cell::Text(_, text) = cell else { return None };
        let (name, rest) = text.split_at(text.find(' ').unwrap_or(text.len()));
        let (_, former) = self.former_names.iter().find(|it| it.0 == name && it.1 != name)?;
        Some(format!("{former}{rest}"))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Cell {
    Text(Tone, String),
    /// Votes received and needed, with what they are for.
    Votes {
        have: usize,
        needed: usize,
        label: String,
    },
    /// The part of a period that is left, in percent.
    Remaining(u64),
    /// A log's entries, oldest first, each with whether it is known to be committed. That is `None`
    /// for an entry that only other nodes have. The texts are padded, so that the logs line up.
    Log(Vec<(String, Option<bool>)>),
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

    /// Creates the cell of a node that has no such thing yet.
    pub fn none() -> Cell {
        Cell::of(Tone::Muted, NONE)
    }

    /// Lines up the logs of all nodes. An entry is its text, and whether it is committed.
    pub fn logs(logs: &[Vec<Option<(String, bool)>>]) -> Vec<Cell> {
        let width = |place: usize| {
            let texts = logs.iter().filter_map(|log| log.get(place)?.as_ref());
            texts.map(|(text, _)| text.chars().count() + 1).max().unwrap_or(0).max(2)
        };
        let entry = |(place, entry): (usize, &Option<(String, bool)>)| {
            let text = entry.as_ref().map_or("", |it| &it.0);
            (format!("{text:<0$}", width(place)), entry.as_ref().map(|it| it.1))
        };
        logs.iter().map(|log| Cell::Log(log.iter().enumerate().map(entry).collect())).collect()
    }

    pub fn votes(have: impl Into<usize>, needed: impl Into<usize>) -> Cell {
        Cell::Votes { have: have.into(), needed: needed.into(), label: String::new() }
    }
}

/// How a text is emphasised. The text alone must carry the meaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tone {
    Good,
    Plain,
    Muted,
    Bad,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Mark {
    pub tone: Tone,
    pub glyph: char,
    /// The legend's text, which follows a number of nodes.
    pub means: &'static str,
}

/// A function of time, from 0 to `end`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Curve {
    /// `POINTS` values at equal distances.
    pub values: Vec<f64>,
    /// The number of values that are in the past. The rest are a forecast.
    pub reached: usize,
    /// The value at the top of the plot.
    pub top: f64,
    pub threshold: Option<f64>,
    /// What the horizontal axis measures.
    pub axis: &'static str,
    pub end: crate::sim::Span,
    pub detector: Option<Detection>,
    /// A mark for each node, if the curve counts nodes.
    pub marks: Vec<Option<Mark>>,
    /// Set if what it counts is the spread of a value that no client wrote.
    pub false_value: Option<FalseValue>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FalseValue {
    Forged,
    Corrupt,
}

/// What a failure detector makes of the present silence.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Detection {
    pub observer: Address,
    pub subject: Address,
    /// The silence after which it suspects the subject.
    pub timeout: crate::sim::Span,
    pub phi: String,
    /// The silence so far, by the observer's own clock.
    pub silence: crate::sim::Span,
    /// The silences at which phi reaches 1, 2 and 3.
    pub levels: [crate::sim::Span; 3],
}

/// What a node has in its log and on its disk. What its protocol does not report is `None`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Storage {
    /// The value of each write in the log, and whether the node knows that it is committed.
    pub log: Option<Vec<(u64, bool)>>,
    /// The latest value of each key that a power loss would leave.
    pub on_disk: Option<std::collections::BTreeMap<u64, u64>>,
    /// The vote on the disk, and its term.
    pub vote: Option<(Address, u64)>,
    /// Whether a coordinator has a commit on its disk that a participant has yet to acknowledge.
    pub has_commit: Option<bool>,
}

/// A moment of a run, as far as a diagram needs it.
#[derive(Clone, Copy)]
pub(crate) struct Moment<'a> {
    pub world: &'a dyn Sim,
    pub now: Instant,
    pub nodes: &'a [NodeSnapshot],
    /// Returns whether a node is Byzantine, so that its state proves nothing.
    pub is_byzantine: &'a dyn Fn(Address) -> bool,
    /// Returns whether the fault that made a node Byzantine has been healed.
    pub is_healed: &'a dyn Fn(Address) -> bool,
    /// The node that the latest fault hit.
    pub subject: Option<u16>,
    pub followed: Option<&'a Followed>,
    /// The records that prove a violation of atomicity, while a fault is active.
    pub split: &'a [EventId],
    pub record: &'a dyn Fn(EventId) -> Option<&'a Record>,
    pub names: RunNames<'a>,
    pub is_in_lesson: bool,
    /// Whether a fault may have flipped a bit, and the diagram is to show that.
    pub shows_corruption: bool,
    /// The first value that was chosen, which the nodes may since have lost.
    pub first_chosen: Option<u64>,
}

impl<'a> Moment<'a> {
    pub fn states<P: Protocol>(&self) -> Option<NodeStates<'a, P>> {
        NodeStates::of(self.world)
    }

    pub fn topic(&self) -> Option<Topic> {
        self.followed.map(|it| it.topic)
    }

    /// Returns the number of the followed instance.
    pub fn instance(&self) -> Option<u64> {
        if let Topic::Instance(_, number) = self.topic()? { Some(number) } else { None }
    }

    pub fn member(&self) -> Option<u16> {
        if let Topic::Member(node) = self.topic()? {
            self.all().find(|it| *it == node)
        } else {
            None
        }
    }

    /// Returns the followed request, with the latest record in which it was sent or arrived.
    pub fn request(&self) -> Option<(&'a Record, Op)> {
        let Topic::Request(client, serial) = self.topic()? else { return None };
        self.recent().find_map(|record| {
            let (from, detail) = match &record.what {
                EventKind::Sent { detail, .. } => (record.who?, detail),
                EventKind::Delivered { from, detail } => (*from, detail),
                _ => return None,
            };
            (from == client && detail.request_serial() == Some(serial)).then_some(())?;
            Some((record, detail.asks()?))
        })
    }

    pub fn all(&self) -> impl Iterator<Item = u16> + Clone + use<> {
        1..=self.nodes.len() as u16
    }

    pub fn life(&self, node: u16) -> ProcessState {
        self.nodes[usize::from(node - 1)].life
    }

    /// Lists the nodes that are neither crashed nor Byzantine.
    pub fn correct(&self) -> impl Iterator<Item = u16> + Clone {
        self.all().filter(|node| {
            self.life(*node) != ProcessState::Down && !(self.is_byzantine)(Address::Node(*node))
        })
    }

    /// Lists the latest trace records, newest first.
    pub fn recent(&self) -> impl Iterator<Item = &'a Record> {
        self.latest(RECORDS_MAX)
    }

    /// Lists up to `count` trace records, newest first.
    pub fn latest(&self, count: usize) -> impl Iterator<Item = &'a Record> {
        let ids = (0..self.world.next_record().0).rev().take(count);
        ids.map_while(|id| (self.record)(EventId(id)))
    }

    /// A lesson has none, because its text describes the cards as they are.
    pub fn frontier(
        &self,
        proposer: Option<u16>,
        unit: &'static str,
        lag: impl Fn(u16) -> u64,
    ) -> Option<Frontier> {
        let lags = self.all().take(ROWS_MAX).map(lag).collect();
        (!self.is_in_lesson).then_some(Frontier {
            proposer: proposer.map(Address::Node),
            lags,
            unit,
        })
    }

    pub fn cards(&self, facts: impl Fn(u16) -> Vec<Fact>) -> Vec<Vec<Fact>> {
        self.all().take(ROWS_MAX).map(facts).collect()
    }

    /// Shows a node's value of `CARD_KEY`.
    pub fn stored(&self, value: Option<u64>) -> Fact {
        let fact = Fact::or_none(format!("k{CARD_KEY} ="), value.map(|it| self.names.value(it)));
        let is_coded = value.is_some_and(|it| names::letter(self.names.lettered, it).is_none());
        Fact { is_coded, ..fact }
    }

    /// Shows a replica's value of a key, and whether any replica has a newer one.
    pub fn replica_facts(&self, key: u64, value: Option<u64>, is_behind: bool) -> Vec<Fact> {
        let age = if is_behind { Cell::plain("old") } else { Cell::of(Tone::Good, "current") };
        let value = value.map(|it| self.names.value(it));
        vec![Fact::or_none("holds", value), Fact::new(format!("k{key} is"), age)]
    }

    /// Builds a table with a row for each node. Of a large cluster, it lists the first nodes and
    /// the subject.
    pub fn table(&self, columns: Vec<Column>, cells: impl Fn(u16) -> Vec<Cell>) -> Body {
        let late = self.subject.filter(|node| usize::from(*node) > ROWS_MAX);
        let nodes = late.into_iter().chain(self.all()).take(ROWS_MAX);
        let rows = nodes.map(|node| (Address::Node(node), cells(node))).collect();
        Body::Table(Table { columns, rows })
    }
}

/// Names the nodes, or counts them if there are many, and appends the verb that agrees with them.
pub(crate) fn nodes_that(nodes: &[u16], [one, many]: [&str; 2]) -> String {
    format!("{} {}", names(nodes), if nodes.len() == 1 { one } else { many })
}

pub(crate) fn names(nodes: &[u16]) -> String {
    if nodes.len() > NAMES_MAX {
        return format!("{} nodes", nodes.len());
    }
    english::list(nodes.iter().copied().map(Address::Node), "and")
}

/// Returns whether any two of the values differ.
pub(crate) fn differ<T: PartialEq>(values: impl IntoIterator<Item = T>) -> bool {
    let mut values = values.into_iter();
    values.next().is_some_and(|first| values.any(|it| it != first))
}
