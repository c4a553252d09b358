//! Reconstructs recent client requests and their quorums from the trace, for the diagram.
//!
//! A coordinator forgets a request once it is complete, so the nodes' states do not say which
//! replicas took part. Each trace record cites its causes, however, and those lead from a response
//! or a replica's reply back to the client's request. A `Moment` gives access to the latest
//! records.
//!
//! `Completed` describes a finished request, `Progress` one that may still be running, and
//! `WriteThenRead` pairs a read with the write that it should see. Record IDs grow with time, so
//! comparing them orders events. `TELL` is a replica's reply to a query, and `KEPT` its ack of a
//! `PUT`.

use faultlab_sim::{Address, EventId, EventKind, MessageKind, Op, Outcome, Record};

use super::QuorumStore;
use super::message::{KEPT, PUT, TELL};
use super::replica_store::Version;
use crate::protocols::common::moment::Moment;
use crate::protocols::facts::has_kind;

/// Maximum number of causes between a response and its request: two round trips, each with some
/// waiting.
const HOPS_MAX: usize = 16;
/// Number of recent responses that are searched for a read and a write of the same key.
const RESPONSES_MAX: usize = 48;

/// A client's request.
#[derive(Clone, Copy)]
pub(super) struct Request<'a> {
    /// The record in which the request reached its coordinator.
    pub arrival: &'a Record,
    pub op: Op,
}

/// A request to which its coordinator has responded with a result.
#[derive(Clone, Copy)]
pub(super) struct Completed<'a> {
    pub request: Request<'a>,
    response: EventId,
    pub outcome: Outcome,
}

/// A read, and the last write of its key that was complete before the read began.
#[derive(Clone, Copy)]
pub(super) struct WriteThenRead<'a> {
    pub write: Completed<'a>,
    pub read: Completed<'a>,
}

/// A read quorum or a write quorum: the reply that counts towards it, and its size.
#[derive(Clone, Copy)]
pub(super) struct QuorumKind {
    reply: &'static MessageKind,
    pub size: usize,
}

/// How far a request has got, whether or not it is complete.
pub(super) struct Progress {
    pub client: Address,
    pub op: Op,
    /// The replicas that count towards the quorum so far, starting with the coordinator.
    pub members: Vec<u16>,
    pub needed: usize,
    /// The result, if the request is complete.
    pub outcome: Option<Outcome>,
}

/// A value that a coordinator has sent to the replicas.
struct SentValue {
    value: u64,
    version: Version,
}

impl QuorumKind {
    pub(crate) fn read(store: &QuorumStore) -> QuorumKind {
        QuorumKind { reply: &TELL, size: store.read_quorum() }
    }

    pub(crate) fn write(store: &QuorumStore) -> QuorumKind {
        QuorumKind { reply: &KEPT, size: store.write_quorum() }
    }
}

impl<'a> Request<'a> {
    /// Follows the causes of a record back to the arrival of a client's request.
    fn that_caused(moment: &Moment<'a>, record: &'a Record) -> Option<Request<'a>> {
        let first_cause = |record: &&'a Record| (moment.record)(record.because.first()?.id());
        let mut causes = std::iter::successors(Some(record), first_cause).take(HOPS_MAX);
        causes.find_map(Request::arriving_in)
    }

    /// Returns the client's request that is delivered in `record`, if any.
    fn arriving_in(record: &'a Record) -> Option<Request<'a>> {
        let EventKind::Delivered { detail, .. } = &record.what else { return None };
        Some(Request { arrival: record, op: detail.requested_op()? })
    }

    /// Lists the coordinator, and the replicas whose replies counted towards its quorum before the
    /// record `end`.
    fn quorum_before(self, moment: &Moment<'a>, end: EventId, kind: QuorumKind) -> Vec<u16> {
        let coordinator = self.arrival.who;
        let mut members = Vec::from_iter(coordinator.and_then(Address::node));
        let records = (self.arrival.id.0..end.0).map(EventId).filter_map(moment.record);
        // Count a reply only if it is of the right kind and was caused by this request, and count
        // each replica once.
        for record in records.filter(|record| record.who == coordinator) {
            if let EventKind::Delivered { from, detail } = &record.what
                && has_kind(detail, kind.reply)
                && let Some(request) = Request::that_caused(moment, record)
                && request.arrival.id == self.arrival.id
                && let Some(replica) = from.node()
                && !members.contains(&replica)
            {
                members.push(replica);
            }
        }
        // Replies that arrived after the quorum was complete did not count.
        members.truncate(kind.size);
        members
    }
}

impl<'a> Completed<'a> {
    /// Returns the request to which `record` responds, if the record sends a result to a client.
    fn by_response(moment: &Moment<'a>, record: &'a Record) -> Option<Completed<'a>> {
        let EventKind::Sent { detail, .. } = &record.what else { return None };
        let outcome = detail.answers()?;
        if !matches!(outcome, Outcome::Read(_) | Outcome::Written) {
            return None;
        }
        let request = Request::that_caused(moment, record)?;
        Some(Completed { request, response: record.id, outcome })
    }

    /// Finds the result of the request that arrived in the record `arrival`.
    pub(crate) fn by_arrival(moment: &Moment<'a>, arrival: EventId) -> Option<Completed<'a>> {
        moment
            .recent_records()
            .take_while(|record| record.id > arrival)
            .filter_map(|record| Completed::by_response(moment, record))
            .find(|completed| completed.request.arrival.id == arrival)
    }

    /// Lists the recently completed requests, newest first.
    pub(crate) fn recent(moment: &Moment<'a>) -> impl Iterator<Item = Completed<'a>> {
        moment.recent_records().filter_map(|record| Completed::by_response(moment, record))
    }

    /// Returns whether this is a write of `key` that was complete before the record `end`.
    pub(crate) fn is_write_before(self, key: u64, end: EventId) -> bool {
        self.response < end && self.outcome == Outcome::Written && self.request.op.key() == key
    }

    /// Lists the coordinator and the replicas whose replies completed its quorum.
    pub(crate) fn quorum(self, moment: &Moment<'a>, kind: QuorumKind) -> Vec<u16> {
        self.request.quorum_before(moment, self.response, kind)
    }
}

impl<'a> WriteThenRead<'a> {
    /// Finds a recent read that follows a write. Prefers the lowest key, so that the diagram does
    /// not switch keys with every request.
    pub(crate) fn find_recent(moment: &Moment<'a>) -> Option<WriteThenRead<'a>> {
        let recent: Vec<Completed> = Completed::recent(moment).take(RESPONSES_MAX).collect();
        let reads = recent.iter().filter(|completed| completed.outcome != Outcome::Written);
        let pairs = reads.filter_map(|read| {
            let Request { arrival, op } = read.request;
            let write = recent.iter().find(|other| other.is_write_before(op.key(), arrival.id))?;
            Some(WriteThenRead { write: *write, read: *read })
        });
        pairs.min_by_key(|pair| pair.read.request.op.key())
    }
}

impl Progress {
    /// Returns the progress of the request that arrives in a record, or `None` if none does.
    pub(crate) fn of<'a>(
        moment: &Moment<'a>,
        store: &QuorumStore,
        arrival: &'a Record,
    ) -> Option<Progress> {
        let EventKind::Delivered { from: client, detail } = &arrival.what else { return None };
        let op = detail.requested_op()?;
        let kind = match op {
            Op::Write { .. } => QuorumKind::write(store),
            Op::Read { .. } => QuorumKind::read(store),
        };

        let completed = Completed::by_arrival(moment, arrival.id);
        let members = match completed {
            Some(completed) => completed.quorum(moment, kind),
            // The coordinator counts itself only once it has stored the value.
            None if is_unsent_write(moment, op) => Vec::new(),
            None => Request { arrival, op }.quorum_before(moment, moment.world.next_record(), kind),
        };
        let outcome = completed.map(|completed| completed.outcome);
        Some(Progress { client: *client, op, members, needed: kind.size, outcome })
    }
}

/// Returns whether `op` is a write whose value has yet to be sent to the other replicas.
fn is_unsent_write(moment: &Moment<'_>, op: Op) -> bool {
    let Op::Write { value, .. } = op else { return false };
    let has_other_replicas = moment.nodes.len() != 1;
    has_other_replicas && !sent_values(moment).any(|sent| sent.value == value)
}

/// Returns the version with which a value was recently sent or, failing that, is stored. Returns
/// `None` if the value is unknown or corrupted.
pub(super) fn version_of(moment: &Moment<'_>, key: u64, value: u64) -> Option<Version> {
    if let Some(sent) = sent_values(moment).find(|sent| sent.value == value) {
        return Some(sent.version);
    }
    let states = moment.states::<QuorumStore>()?;
    let mut copies = moment.node_numbers().filter_map(|node| states.state(node).store.get(key));
    let version = copies.find(|copy| copy.value == value)?.version;
    // No recent `Put` carried this value. If one carried its version, that `Put` had another value,
    // so the stored one has been corrupted since.
    let is_corrupted = sent_values(moment).any(|sent| sent.version == version);
    if is_corrupted { None } else { Some(version) }
}

/// Lists the values recently sent to the replicas, newest first.
fn sent_values(moment: &Moment<'_>) -> impl Iterator<Item = SentValue> {
    moment.recent_records().filter_map(|record| match &record.what {
        EventKind::Sent { detail, .. } if has_kind(detail, &PUT) => {
            let [_key, value, stamp, coordinator] = detail.values;
            Some(SentValue { value, version: Version { stamp, coordinator: coordinator as u16 } })
        }
        _ => None,
    })
}

/// Returns the record in which a request first reached a coordinator, if that was recently.
pub(super) fn first_arrival(moment: &Moment<'_>, op: Op) -> Option<EventId> {
    let requests = moment.recent_records().filter_map(Request::arriving_in);
    requests.filter(|request| request.op == op).map(|request| request.arrival.id).min()
}
