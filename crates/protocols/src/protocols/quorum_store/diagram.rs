//! Shows each replica's value of one key, and the quorums of a read and of the write before it.
//!
//! The table marks the replicas whose replies counted towards the write quorum with `W`, and those
//! of the read quorum with `R`, so that their overlap is visible:
//!
//! ```text
//!       k1 now     write   later read
//! n1    B          W       –
//! n2    B          W       R
//! n3    A (old)    –       R
//! ```
//!
//! It is about the request whose messages the screen is showing (the *followed* request), or else
//! about a recent read.

use faultlab_sim::event_and_timer_text::could_be_written;
use faultlab_sim::kernel::node_states::NodeStates;
use faultlab_sim::{Op, Outcome};

use super::request_history::{
    Completed, Progress, QuorumKind, WriteThenRead, first_arrival, version_of,
};
use super::{QuorumStore, VersionedValue};
use crate::protocols::common::diagram::{Body, CARD_KEY, Cell, Column, Diagram, Tone, names};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;

/// Maximum number of requests whose quorums are shown side by side.
const REQUESTS_MAX: usize = 3;

type States<'a> = NodeStates<'a, QuorumStore>;

/// The key and the quorums that the diagram shows.
#[derive(Default)]
struct Quorums {
    key: u64,
    readers: Vec<u16>,
    writers: Vec<u16>,
    /// Set once both the write and the read are complete.
    values: Option<Values>,
    /// The request that the user follows, if any.
    topic: Option<Topic>,
    /// Says how many replies the followed request has. It is the caption until `values` is set.
    progress_caption: String,
}

/// The value that a write stored, and the one that a later read returned.
#[derive(Clone, Copy, Default)]
struct Values {
    written: Option<u64>,
    read: Option<u64>,
}

impl Values {
    fn of(pair: WriteThenRead<'_>) -> Values {
        match (pair.write.request.op, pair.read.outcome) {
            (Op::Write { value, .. }, Outcome::Read(read)) => Values { written: Some(value), read },
            _ => Values::default(),
        }
    }

    /// Returns whether there is a write and a later read to compare stored values with.
    const fn is_known(self) -> bool {
        self.written.is_some()
    }

    fn contains(self, value: u64) -> bool {
        self.written == Some(value) || self.read == Some(value)
    }
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<QuorumStore>()?;
    Some(quorums_diagram(moment, &states, &choose_quorums(moment, &states)))
}

/// Shows the quorum of each of the latest requests, finished or not. This is for manual mode, in
/// which the user chooses each next event.
pub(super) fn detailed_diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<QuorumStore>()?;
    let quorums = choose_quorums(moment, &states);
    let mut diagram = quorums_diagram(moment, &states, &quorums);
    let mut requests: Vec<Progress> = moment
        .recent_records()
        .filter_map(|record| Progress::of(moment, states.protocol(), record))
        .take(REQUESTS_MAX)
        .collect();
    requests.reverse();

    // Keep the column of values, and replace the others with one for each request.
    let Body::Table(table) = &mut diagram.body else { return None };
    table.columns[0].width = 7;
    table
        .columns
        .splice(1.., requests.iter().map(|request| Column::new(heading(moment, request), 1)));
    for (address, cells) in &mut table.rows {
        let node = address.node()?;
        cells.splice(1.., requests.iter().map(|request| member_cell(&request.members, node, '■')));
    }

    let mut sentences = vec!["■ counts towards the quorum.".to_owned()];
    sentences.extend(requests.iter().map(|request| describe_result(moment, request, quorums.key)));
    Some(Diagram { caption: sentences.join(" "), ..diagram })
}

/// Returns the quorums of the followed request, or else those of a recent read and write. Without
/// either, the diagram shows the lowest stored key and no quorums.
fn choose_quorums(moment: &Moment<'_>, states: &States<'_>) -> Quorums {
    let store = states.protocol();
    if let Some(quorums) = followed_quorums(moment, store) {
        return quorums;
    }
    if let Some(pair) = WriteThenRead::find_recent(moment) {
        return Quorums {
            key: pair.read.request.op.key(),
            readers: pair.read.quorum(moment, QuorumKind::read(store)),
            writers: pair.write.quorum(moment, QuorumKind::write(store)),
            values: Some(Values::of(pair)),
            ..Quorums::default()
        };
    }
    let first_entries =
        moment.node_numbers().filter_map(|node| states.state(node).store.from(0).next());
    let lowest_key = first_entries.map(|(key, _)| key).min();
    Quorums { key: lowest_key.unwrap_or(CARD_KEY), ..Quorums::default() }
}

/// Returns the quorum of the followed request so far and, if it is a read, of the write before it.
fn followed_quorums(moment: &Moment<'_>, store: &QuorumStore) -> Option<Quorums> {
    let (record, op) = moment.request()?;
    let key = op.key();
    // There is no progress until the request has reached its coordinator.
    let progress = Progress::of(moment, store, record);
    let progress_caption = progress.as_ref().map_or_default(describe_progress);
    let members = progress.map_or_default(|progress| progress.members);
    let followed = Quorums { key, topic: moment.topic(), progress_caption, ..Quorums::default() };
    if matches!(op, Op::Write { .. }) {
        return Some(Quorums { writers: members, ..followed });
    }

    let earlier_write =
        Completed::recent(moment).find(|other| other.is_write_before(key, record.id));
    let Some(write) = earlier_write else {
        return Some(Quorums { readers: members, ..followed });
    };
    let completed_read = Completed::by_arrival(moment, record.id);
    Some(Quorums {
        readers: members,
        writers: write.quorum(moment, QuorumKind::write(store)),
        values: completed_read.map(|read| Values::of(WriteThenRead { write, read })),
        ..followed
    })
}

fn quorums_diagram(moment: &Moment<'_>, states: &States<'_>, quorums: &Quorums) -> Diagram {
    let store = states.protocol();
    let stored_at = |node: u16| states.state(node).store.get(quorums.key);
    let newest = moment.correct_nodes().filter_map(stored_at).max_by_key(|stored| stored.version);

    let caption = match quorums.values {
        Some(values) => {
            let history = describe_history(moment, quorums.key, values, newest);
            format!("{history} The quorums share {}.", describe_overlap(moment, quorums))
        }
        None => quorums.progress_caption.clone(),
    };
    let cards = moment.cards(|node| {
        let stored = stored_at(node);
        let is_behind = stored.map(|stored| stored.version) < newest.map(|newest| newest.version);
        moment.replica_facts(quorums.key, stored.map(|stored| stored.value), is_behind)
    });
    Diagram {
        frontier: None,
        topic: quorums.topic,
        title: format!(
            "N = {} replicas, R = {}, W = {}",
            moment.nodes.len(),
            store.read_quorum(),
            store.write_quorum()
        ),
        body: table(moment, states, quorums, newest),
        caption,
        cards,
        rule: rule(store, moment.nodes.len()).to_owned(),
    }
}

fn table(
    moment: &Moment<'_>,
    states: &States<'_>,
    quorums: &Quorums,
    newest: Option<VersionedValue>,
) -> Body {
    let stored_at = |node: u16| states.state(node).store.get(quorums.key);
    let values = quorums.values.unwrap_or_default();

    // Lesson files from earlier releases refer to the values as `A`, `B` and so on. List the values
    // in the order in which those letters were assigned, so that such lessons still match.
    let stored_values = moment.node_numbers().filter_map(stored_at).map(|stored| stored.value);
    let shown_values = [values.written, values.read].into_iter().flatten().chain(stored_values);
    let columns = vec![
        Column::new(format!("k{} now", quorums.key), 12)
            .showing(&["$", "$ (old)", "$ (newer)"])
            .formerly_lettered("", shown_values.map(|value| moment.names.value(value))),
        Column::new("write", 1).showing(&["W"]),
        Column::new("later read", 1).showing(&["R"]),
    ];
    moment.table(columns, |node| {
        vec![
            stored_at(node)
                .map_or_else(Cell::none, |stored| value_cell(moment, stored, newest, values)),
            member_cell(&quorums.writers, node, 'W'),
            member_cell(&quorums.readers, node, 'R'),
        ]
    })
}

/// Shows a replica's value, with a remark if it needs one:
///
/// - `old`: another replica has a higher version.
/// - `loses`: another replica has a higher version, although this value's name has the higher
///   number and so looks newer.
/// - `newer`: it has the highest version, but is neither the written nor the read value.
fn value_cell(
    moment: &Moment<'_>,
    stored: VersionedValue,
    newest: Option<VersionedValue>,
    values: Values,
) -> Cell {
    let name = moment.names.value(stored.value);
    if let Some(newest) = newest
        && stored.version < newest.version
    {
        let looks_newer = moment.names.looks_newer(stored.value, newest.value);
        let remark = if looks_newer { "loses" } else { "old" };
        Cell::of(Tone::Bad, format!("{name} ({remark})"))
    } else if values.is_known() && !values.contains(stored.value) {
        Cell::plain(format!("{name} (newer)"))
    } else {
        Cell::plain(name)
    }
}

fn member_cell(quorum: &[u16], node: u16, symbol: char) -> Cell {
    if quorum.contains(&node) { Cell::of(Tone::Good, symbol) } else { Cell::none() }
}

/// Says what was written and then read, and names the newest value if it is neither of those.
fn describe_history(
    moment: &Moment<'_>,
    key: u64,
    values: Values,
    newest: Option<VersionedValue>,
) -> String {
    let written = name_or_nothing(moment, values.written);
    let read = describe_read_value(moment, key, values);
    match newest {
        Some(newest) if !values.contains(newest.value) => {
            let newest_name = moment.names.value(newest.value);
            format!("Wrote {written}, then read {read}; the newest is now {newest_name}.")
        }
        _ => format!("Wrote {written}, then read {read}."),
    }
}

/// Names the value that the read returned. If it is not the written value but has a higher version,
/// also says whether its write arrived earlier or later.
fn describe_read_value(moment: &Moment<'_>, key: u64, values: Values) -> String {
    let name = name_or_nothing(moment, values.read);
    let Values { written: Some(written), read: Some(read) } = values else { return name };
    let has_higher_version = read != written
        && version_of(moment, key, written)
            .is_some_and(|written_version| version_of(moment, key, read) > Some(written_version));
    if !has_higher_version {
        return name;
    }

    let arrival_of = |value: u64| first_arrival(moment, Op::Write { key, value });
    if !could_be_written(read) {
        // The value is forged or corrupt. No client sent it, so it is neither older nor newer.
        format!("{name}, which has the higher timestamp")
    } else if arrival_of(read) < arrival_of(written) {
        format!("the older {name}, which has the higher timestamp")
    } else {
        format!("the newer {name}")
    }
}

fn describe_overlap(moment: &Moment<'_>, quorums: &Quorums) -> String {
    let is_in_both = |node: &u16| quorums.readers.contains(node) && quorums.writers.contains(node);
    let shared: Vec<u16> = moment.node_numbers().filter(is_in_both).collect();
    if shared.is_empty() { "no replica".to_owned() } else { names(&shared) }
}

/// Says how many replies a request's coordinator has, or nothing if it has none.
fn describe_progress(request: &Progress) -> String {
    let Some(coordinator) = request.members.first() else { return String::new() };
    let noun = if matches!(request.op, Op::Write { .. }) { "acks" } else { "replies" };
    let count = request.members.len();
    format!("n{coordinator} has {count} of {} {noun}, counting its own.", request.needed)
}

fn heading(moment: &Moment<'_>, request: &Progress) -> String {
    match request.op {
        Op::Write { value, .. } => format!("write {}", moment.names.value(value)),
        Op::Read { .. } => format!("{} read", request.client),
    }
}

/// Says how a request ended or how far it is. Names its key, unless the table shows that key.
fn describe_result(moment: &Moment<'_>, request: &Progress, shown_key: u64) -> String {
    let key = request.op.key();
    let key_note = if key == shown_key { String::new() } else { format!(" (k{key})") };
    let heading = heading(moment, request);
    match request.outcome {
        Some(Outcome::Read(value)) => {
            format!("{} read {}{key_note}.", request.client, name_or_nothing(moment, value))
        }
        Some(_) => format!("The {heading}{key_note} is complete."),
        None => {
            let count = request.members.len();
            format!("The {heading}{key_note} has {count} of {} replicas.", request.needed)
        }
    }
}

fn name_or_nothing(moment: &Moment<'_>, value: Option<u64>) -> String {
    value.map_or("nothing".to_owned(), |value| moment.names.value(value))
}

/// Says what the quorum sizes guarantee.
fn rule(store: &QuorumStore, replica_count: usize) -> &'static str {
    if store.spec.sloppy {
        "The quorums are sloppy: after a timeout, fewer replicas will do."
    } else if store.read_quorum() + store.write_quorum() > replica_count {
        "R + W > N, so the quorums overlap. A read returns the highest version that it finds."
    } else {
        "R + W is at most N, so a read's quorum can miss a write's."
    }
}
