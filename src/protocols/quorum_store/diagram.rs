//! Each replica's value of one key, and the quorums of its last read and of the write before it.

use super::QuorumStore;
use super::message::{KEPT, PUT, TELL};
use crate::protocols::common::diagram::{Body, Cell, Column, Diagram, Moment, Tone, names};
use crate::protocols::facts::is;
use crate::sim::event_and_timer_text::could_be_written;
use crate::sim::{Address, EventId, EventKind, MessageKind, Op, Outcome, Record};

/// The most causes between a response and its request: two round trips, each with some waiting.
const HOPS_MAX: usize = 16;
/// Number of responses among which the key is chosen.
const RESPONSES_MAX: usize = 48;
/// The most requests whose quorums are shown side by side.
const REQUESTS_MAX: usize = 3;

/// A request to which a coordinator has responded with a result.
#[derive(Clone, Copy)]
struct Served<'a> {
    request: &'a Record,
    response: EventId,
    op: Op,
    outcome: Outcome,
}

/// Follows the causes of a record back to the arrival of a client's request.
fn request_of<'a>(moment: &Moment<'a>, record: &'a Record) -> Option<(&'a Record, Op)> {
    let cause = |record: &&'a Record| (moment.record)(record.because.first()?.id());
    std::iter::successors(Some(record), cause).take(HOPS_MAX).find_map(|it| match &it.what {
        EventKind::Delivered { detail, .. } => Some((it, detail.asks()?)),
        _ => None,
    })
}

impl<'a> Served<'a> {
    fn of(moment: &Moment<'a>, record: &'a Record) -> Option<Served<'a>> {
        let EventKind::Sent { detail, .. } = &record.what else { return None };
        let is_result = |outcome: &Outcome| matches!(outcome, Outcome::Read(_) | Outcome::Written);
        let outcome = detail.answers().filter(is_result)?;
        let (request, op) = request_of(moment, record)?;
        Some(Served { request, response: record.id, op, outcome })
    }

    /// Lists the coordinator and the replicas whose replies completed its quorum.
    fn quorum(self, moment: &Moment<'a>, reply: &'static MessageKind, size: usize) -> Vec<u16> {
        let mut members = Vec::from_iter(self.request.who.and_then(Address::node));
        let ids = (self.request.id.0..self.response.0).map(EventId);
        for record in ids.filter_map(moment.record).filter(|it| it.who == self.request.who) {
            if let EventKind::Delivered { from, detail } = &record.what
                && is(detail, reply)
                && request_of(moment, record).is_some_and(|(it, _)| it.id == self.request.id)
            {
                members.extend(from.node().filter(|node| !members.contains(node)));
            }
        }
        members.truncate(size);
        members
    }
}

/// Finds a recent read and the last write that was complete before it began. Prefers the lowest
/// key, so that the diagram does not switch keys with every request.
fn read_and_write<'a>(moment: &Moment<'a>) -> Option<(Served<'a>, Served<'a>)> {
    let served = moment.recent().filter_map(|record| Served::of(moment, record));
    let served: Vec<Served> = served.take(RESPONSES_MAX).collect();
    let reads = served.iter().filter(|it| it.outcome != Outcome::Written);
    let pairs = reads.filter_map(|read| {
        let mut earlier = served.iter().filter(|it| it.response < read.request.id);
        let write =
            earlier.find(|it| it.outcome == Outcome::Written && it.op.key() == read.op.key());
        Some((*read, *write?))
    });
    pairs.min_by_key(|(read, _)| read.op.key())
}

/// Returns the value that the write stored, and the one that the read returned.
fn values((read, write): (Served<'_>, Served<'_>)) -> [Option<u64>; 2] {
    match (write.op, read.outcome) {
        (Op::Write { value, .. }, Outcome::Read(found)) => [Some(value), found],
        _ => [None; 2],
    }
}

/// Lists the values recently sent to the replicas, each with its timestamp and coordinator.
fn sent_versions(moment: &Moment<'_>) -> impl Iterator<Item = (u64, [u64; 2])> {
    moment.recent().filter_map(|record| match &record.what {
        EventKind::Sent { detail, .. } if is(detail, &PUT) => {
            Some((detail.values[1], [detail.values[2], detail.values[3]]))
        }
        _ => None,
    })
}

/// Returns the version with which a value was recently sent or, failing that, is stored.
fn version_of(moment: &Moment<'_>, key: u64, value: u64) -> Option<[u64; 2]> {
    sent_versions(moment).find(|it| it.0 == value).map(|it| it.1).or_else(|| {
        let states = moment.states::<QuorumStore>()?;
        let mut stored = moment.all().filter_map(|node| states.state(node).store.get(key));
        let version = stored.find(|it| it.value == value)?.version;
        let version = [version.stamp, version.by.into()];
        // A corrupted value has the version with which its original was sent.
        sent_versions(moment).all(|it| it.1 != version).then_some(version)
    })
}

/// Returns the record in which a request first reached a coordinator, if that was recently.
fn arrival_of(moment: &Moment<'_>, op: Op) -> Option<EventId> {
    let is_arrival = |it: &&Record| match &it.what {
        EventKind::Delivered { detail, .. } => detail.asks() == Some(op),
        _ => false,
    };
    moment.recent().filter(is_arrival).map(|it| it.id).min()
}

/// Says what was written and then read, and accounts for any other value that is shown.
fn history(moment: &Moment<'_>, key: u64, pair: [Option<u64>; 2], latest: Option<u64>) -> String {
    let name = |value: Option<u64>| value.map_or("nothing".to_owned(), |it| moment.names.value(it));
    let ([written, found], version) = (pair, |value: Option<u64>| version_of(moment, key, value?));
    let arrival = |value: Option<u64>| arrival_of(moment, Op::Write { key, value: value? });
    let has_won = found != written && version(written).is_some_and(|it| version(found) > Some(it));
    let read = match has_won {
        // No client has sent a forged value, so it has no age.
        true if found.is_some_and(|value| !could_be_written(value)) => {
            format!("{}, which has the higher timestamp", name(found))
        }
        true if arrival(found) < arrival(written) => {
            format!("the older {}, which has the higher timestamp", name(found))
        }
        true => format!("the newer {}", name(found)),
        false => name(found),
    };
    let is_overwritten = latest.is_some() && !pair.contains(&latest);
    let since = is_overwritten.then(|| format!("; the newest is now {}", name(latest)));
    format!("Wrote {}, then read {read}{}.", name(written), since.unwrap_or_default())
}

/// The quorums of the followed request so far and, if it is a read, of the write before it.
#[derive(Default)]
struct Quorums<'a> {
    key: u64,
    readers: Vec<u16>,
    writers: Vec<u16>,
    /// The read and the write, once both are complete.
    pair: Option<(Served<'a>, Served<'a>)>,
    progress: String,
}

fn followed<'a>(moment: &Moment<'a>, sizes: [usize; 2]) -> Option<Quorums<'a>> {
    let (request, op) = moment.request()?;
    let (_, members, _) = progress(moment, request, sizes, op.key()).unwrap_or_default();
    let (needed, replies) =
        if matches!(op, Op::Write { .. }) { (sizes[1], "acks") } else { (sizes[0], "replies") };
    let progress = members
        .first()
        .map(|node| {
            format!("n{node} has {} of {needed} {replies}, counting its own.", members.len())
        })
        .unwrap_or_default();
    let own = Quorums { key: op.key(), progress, ..Quorums::default() };
    if matches!(op, Op::Write { .. }) {
        return Some(Quorums { writers: members, ..own });
    }
    let served = || moment.recent().filter_map(|record| Served::of(moment, record));
    let read =
        served().take_while(|it| it.response > request.id).find(|it| it.request.id == request.id);
    let write = served().find(|it| {
        it.response < request.id && it.outcome == Outcome::Written && it.op.key() == op.key()
    });
    let writers = write.map(|it| it.quorum(moment, &KEPT, sizes[1])).unwrap_or_default();
    Some(Quorums { readers: members, writers, pair: read.zip(write), ..own })
}

const fn rule(overlaps: bool, is_sloppy: bool) -> &'static str {
    match (overlaps, is_sloppy) {
        (_, true) => "The quorums are sloppy: after a timeout, fewer replicas will do.",
        (true, false) => {
            "R + W > N, so the quorums overlap. A read returns the highest version that it finds."
        }
        (false, false) => "R + W is at most N, so a read's quorum can miss a write's.",
    }
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    key_and_diagram(moment).map(|(_, diagram)| diagram)
}

fn key_and_diagram(moment: &Moment<'_>) -> Option<(u64, Diagram)> {
    let states = moment.states::<QuorumStore>()?;
    let store = states.protocol();
    let (count, r, w) = (moment.nodes.len(), store.read_quorum(), store.write_quorum());
    let stored = || moment.all().filter_map(|it| Some(states.state(it).store.from(0).next()?.0));
    let followed = followed(moment, [r, w]);
    let pair = followed.as_ref().map_or_else(|| read_and_write(moment), |it| it.pair);
    let key = followed.as_ref().map(|it| it.key).or(pair.map(|(read, _)| read.op.key()));
    let key = key.or_else(|| stored().min()).unwrap_or(1);
    let (readers, writers) = match (&followed, pair) {
        (Some(it), _) => (it.readers.clone(), it.writers.clone()),
        (None, Some((read, write))) => {
            (read.quorum(moment, &TELL, r), write.quorum(moment, &KEPT, w))
        }
        (None, None) => Default::default(),
    };
    let held = |node: u16| states.state(node).store.get(key);
    let winner = moment.correct().filter_map(held).max_by_key(|it| it.version);
    let newest = winner.map(|it| it.version);
    let pair_values = pair.map(values).unwrap_or_default();
    let name = |value: u64| moment.names.value(value);
    let cells = |node: u16| {
        let value = held(node).map(|it| {
            let is_stale = Some(it.version) < newest;
            let began_later =
                winner.is_some_and(|winner| moment.names.looks_newer(it.value, winner.value));
            let (tone, age) = match pair_values {
                _ if is_stale && began_later => (Tone::Bad, " (loses)"),
                _ if is_stale => (Tone::Bad, " (old)"),
                [Some(_), _] if !pair_values.contains(&Some(it.value)) => (Tone::Plain, " (newer)"),
                _ => (Tone::Plain, ""),
            };
            Cell::of(tone, format!("{}{age}", name(it.value)))
        });
        let member = |quorum: &[u16], letter: char| {
            if quorum.contains(&node) { Cell::of(Tone::Good, letter) } else { Cell::none() }
        };
        vec![value.unwrap_or_else(Cell::none), member(&writers, 'W'), member(&readers, 'R')]
    };
    let facts = |node: u16| {
        let is_behind = held(node).map(|it| it.version) < newest;
        moment.replica_facts(key, held(node).map(|it| it.value), is_behind)
    };
    let stored = moment.all().filter_map(held).map(|it| it.value);
    let columns = vec![
        Column::new(format!("k{key} now"), 12)
            .showing(&["$", "$ (old)", "$ (newer)"])
            .formerly_lettered("", pair_values.into_iter().flatten().chain(stored).map(name)),
        Column::new("write", 1).showing(&["W"]),
        Column::new("later read", 1).showing(&["R"]),
    ];
    let shared: Vec<u16> =
        moment.all().filter(|node| readers.contains(node) && writers.contains(node)).collect();
    let shared = if shared.is_empty() { "no replica".to_owned() } else { names(&shared) };
    let diagram = Diagram {
        frontier: None,
        topic: followed.as_ref().and(moment.topic()),
        title: format!("N = {count} replicas, R = {r}, W = {w}"),
        body: moment.table(columns, cells),
        caption: pair.map_or_else(
            || followed.map(|it| it.progress).unwrap_or_default(),
            |_| {
                let latest = moment.correct().filter_map(held).max_by_key(|it| it.version);
                let history = history(moment, key, pair_values, latest.map(|it| it.value));
                format!("{history} The quorums share {shared}.")
            },
        ),
        cards: moment.cards(facts),
        rule: rule(r + w > count, store.spec.sloppy).to_owned(),
    };
    Some((key, diagram))
}

/// Returns a request's column, the replicas that have counted for it so far, and its result. That
/// names the request's key, unless it is the one that the table shows.
fn progress<'a>(
    moment: &Moment<'a>,
    request: &'a Record,
    sizes: [usize; 2],
    shown_key: u64,
) -> Option<(String, Vec<u16>, String)> {
    let EventKind::Delivered { from, detail } = &request.what else { return None };
    let (op, own) = (detail.asks()?, moment.recent().take_while(|it| it.id > request.id));
    let served = own.filter_map(|it| Served::of(moment, it)).find(|it| it.request.id == request.id);
    let open =
        Served { request, response: moment.world.next_record(), op, outcome: Outcome::Written };
    let name = |value| moment.names.value(value);
    let (heading, reply, size) = match op {
        Op::Write { value, .. } => (format!("write {}", name(value)), &KEPT, sizes[1]),
        Op::Read { .. } => (format!("{from} read"), &TELL, sizes[0]),
    };
    let mut members = served.unwrap_or(open).quorum(moment, reply, size);
    if let Op::Write { value, .. } = op {
        // The coordinator counts itself only once it has stored the value.
        members.retain(|_| {
            served.is_some()
                || moment.nodes.len() == 1
                || sent_versions(moment).any(|it| it.0 == value)
        });
    }
    let key = if op.key() == shown_key { String::new() } else { format!(" (k{})", op.key()) };
    let result = match served.map(|it| it.outcome) {
        Some(Outcome::Read(value)) => {
            format!("{from} read {}{key}.", value.map_or("nothing".to_owned(), name))
        }
        Some(_) => format!("The {heading}{key} is complete."),
        None => format!("The {heading}{key} has {} of {size} replicas.", members.len()),
    };
    Some((heading, members, result))
}

/// Shows the quorum of each of the latest requests, finished or not.
pub(super) fn own_state(moment: &Moment<'_>) -> Option<Diagram> {
    let (states, (key, mut diagram)) = (moment.states::<QuorumStore>()?, key_and_diagram(moment)?);
    let sizes = [states.protocol().read_quorum(), states.protocol().write_quorum()];
    let mut requests: Vec<_> = moment
        .recent()
        .filter_map(|it| progress(moment, it, sizes, key))
        .take(REQUESTS_MAX)
        .collect();
    requests.reverse();
    let Body::Table(table) = &mut diagram.body else { return None };
    table.columns[0].width = 7;
    table.columns.splice(1.., requests.iter().map(|it| Column::new(&it.0, 1)));
    for (node, cells) in &mut table.rows {
        let counts = |members: &Vec<u16>| node.node().is_some_and(|it| members.contains(&it));
        let cell =
            |it: &(_, _, _)| if counts(&it.1) { Cell::of(Tone::Good, "■") } else { Cell::none() };
        cells.splice(1.., requests.iter().map(cell));
    }
    let results = requests.into_iter().map(|it| it.2);
    let caption = ["■ counts towards the quorum.".to_owned()].into_iter().chain(results);
    Some(Diagram { caption: caption.collect::<Vec<_>>().join(" "), ..diagram })
}
