//! Counts votes and acknowledgements, and finds the reply that completes a quorum.
//!
//! Each protocol declares how a message counts (its `Tally`), and how many make a quorum. A reply
//! completes a quorum only if its receiver also acts on it (its `Reaction`): a leader may still be
//! waiting for its own disk, or may have been deposed.
//!
//! `attach_counts` reads the rows in order, and counts in one of three ways:
//!
//! - A request starts a `Round`, and each reply that it causes adds to that round, as in Raft.
//! - Votes that every node broadcasts are counted together if their fields are equal, as in PBFT.
//! - An update that spreads from node to node counts the replicas that store it. It has no quorum.
//!
//! A row is hidden by lowering its priority to `Minor`.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::trace_queries::pair_sends_and_deliveries::End;
use faultlab_protocols::protocols::facts::Quorum;
use faultlab_protocols::protocols::message_facts::{MessageFacts, Purpose, Tally};
use faultlab_sim::{
    Address, CausalParent, ClientReport, EventId, EventKind, Outcome, ProtocolEvent, Record, Role,
};

use super::build_rows::{DiagramRow, Message, Part, RowContent};
use super::row_priority::Priority;
use super::trace_window::TraceWindow;

/// Progress towards a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct QuorumCount {
    /// Number of votes or acknowledgements so far.
    pub(super) received: usize,
    /// Number of nodes that can vote or acknowledge.
    pub(super) total: usize,
    /// Whether the quorum has been reached.
    pub(super) reached: QuorumReached,
}

/// Whether a quorum was reached before a given message, by that message, or not yet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum QuorumReached {
    /// No quorum has been reached yet, as far as the trace shows.
    #[default]
    NotYet,
    /// This message completes the quorum.
    Now,
    /// An earlier message had already completed the quorum.
    Before,
}

impl QuorumReached {
    /// Compares whether there was a quorum before a message and after it.
    const fn of(before: bool, after: bool) -> QuorumReached {
        match (before, after) {
            (true, _) => QuorumReached::Before,
            (false, true) => QuorumReached::Now,
            (false, false) => QuorumReached::NotYet,
        }
    }
}

/// Attaches vote and acknowledgement counts to the message rows. Also hides messages that have no
/// effect, such as a response that the client is no longer waiting for.
pub(super) fn attach_counts(diagram_rows: &mut [DiagramRow<'_>], window: &TraceWindow<'_>) {
    let reactions = reactions(window);
    let mut counter = Counter::new(window);
    for row in diagram_rows {
        let RowContent::Message(message) = &mut row.content else { continue };
        let delivery = delivery(message);
        let reaction = delivery.and_then(|id| reactions[window.index_of(id)?]);

        // Hide two kinds of message that add little: a response that does not complete the client's
        // request, and a request that its receiver only redirects to another node.
        let is_delivered_response = message.detail.answers().is_some() && delivery.is_some();
        let is_ignored_response = is_delivered_response && reaction != Some(Reaction::Completes);
        if is_ignored_response || reaction == Some(Reaction::Redirects) {
            row.priority = Priority::Minor;
        }

        // The receiver stored a newer version, so count replicas instead of votes.
        if let Some(Reaction::Stores(write)) = reaction {
            message.count = counter.count_replicas(message, write);
            continue;
        }
        let Some(tally) = message.tally else { continue };
        let Some(quorum) = &window.quorum else { continue };
        // A late message has a second row where it arrives. A request or a broadcast vote is
        // counted only in its first row, where it is sent.
        let is_second_row = message.part == Part::Arrival;
        if is_second_row && !matches!(tally, Tally::Reply { .. }) {
            continue;
        }
        match tally {
            Tally::Reply { .. } => {
                // A reply counts only in the row that shows its delivery.
                if delivery.is_none() {
                    continue;
                }
                if let Some(round) = counter.round_of_reply(message) {
                    message.count = Some(round.count_reply(message.from, reaction));
                } else if message.purpose == Purpose::Acknowledgement {
                    // Hide an acknowledgement of a request that is not being counted, such as
                    // one that was sent before the window.
                    row.priority = Priority::Minor;
                }
            }
            Tally::Broadcast { counts_proposer, .. } => {
                message.count = Some(counter.count_broadcast(message, counts_proposer, quorum));
            }
            Tally::Request(phase) => {
                let round = Round::of_quorum(message, quorum.size_of(phase), quorum.voters.len());
                message.count = Some(counter.start_round(message, round));
            }
            Tally::VoteRequest | Tally::AckRequest => {
                message.count = Some(counter.start_round(message, Round::unanimous(message)));
            }
            // The update stored nothing new.
            Tally::Spread => {}
        }
    }
}

/// Returns the record of a unicast message's delivery, if the row shows it.
fn delivery(message: &Message<'_>) -> Option<EventId> {
    match message.unicast_path()?.end {
        End::Arrived { record, .. } => Some(record),
        End::Open { .. } | End::Lost { .. } => None,
    }
}

/// The votes and acknowledgements in the rows read so far.
struct Counter<'a> {
    window: &'a TraceWindow<'a>,
    rounds: Vec<Round>,
    /// For each send of a request, its index in `rounds`. Indexed like `window.records`.
    round_of_send: Vec<Option<usize>>,
    /// The nodes that have broadcast each vote, keyed by the vote's message kind and fields.
    voters: BTreeMap<(&'static str, [u64; 4]), BTreeSet<Address>>,
    /// The nodes that are known to store each write.
    replicas: BTreeMap<Write, BTreeSet<Address>>,
}

impl<'a> Counter<'a> {
    fn new(window: &'a TraceWindow<'a>) -> Counter<'a> {
        Counter {
            window,
            rounds: Vec::new(),
            round_of_send: vec![None; window.records.len()],
            voters: BTreeMap::new(),
            replicas: BTreeMap::new(),
        }
    }

    /// Notes that a message's receiver stores a write. Returns the number of replicas if the
    /// message's purpose is to spread that write.
    fn count_replicas(&mut self, message: &Message<'_>, write: Write) -> Option<QuorumCount> {
        let replicas = self.replicas.entry(write).or_default();
        for address in [write.writer, message.receivers[0].to] {
            if address.is_node() {
                replicas.insert(address);
            }
        }

        if message.tally != Some(Tally::Spread) {
            return None;
        }
        let total = self.window.snapshot.nodes.len();
        Some(QuorumCount { received: replicas.len(), total, reached: QuorumReached::NotYet })
    }

    /// Adds a vote to the equal votes that other nodes have broadcast, and returns the new count.
    fn count_broadcast(
        &mut self,
        vote: &Message<'_>,
        counts_proposer: bool,
        quorum: &Quorum,
    ) -> QuorumCount {
        let voters = self.voters.entry((vote.detail.kind.name, vote.detail.values)).or_default();
        // In some protocols the proposal counts as the proposer's vote, which is then never sent.
        let proposer_votes = usize::from(counts_proposer);
        let before = voters.len() + proposer_votes;
        voters.insert(vote.from);
        let after = voters.len() + proposer_votes;

        let total = quorum.voters.len();
        let reached = QuorumReached::of(before >= quorum.needed, after >= quorum.needed);
        QuorumCount { received: after.min(total), total, reached }
    }

    /// Starts counting the replies to a request, and returns the initial count.
    fn start_round(&mut self, request: &Message<'_>, round: Round) -> QuorumCount {
        for path in request.receivers {
            if let Some(index) = self.window.index_of(path.sent) {
                self.round_of_send[index] = Some(self.rounds.len());
            }
        }
        let count = QuorumCount {
            received: round.accepted_by.len(),
            total: round.total,
            reached: QuorumReached::NotYet,
        };
        self.rounds.push(round);
        count
    }

    /// Finds the round of the request whose delivery caused a reply.
    fn round_of_reply(&mut self, reply: &Message<'_>) -> Option<&mut Round> {
        // Follow the causes back two steps: from the reply to the request's delivery, and from
        // there to the request's send.
        let request_send = reply.cause?.because.first()?.id();
        let round = self.round_of_send[self.window.index_of(request_send)?]?;
        self.rounds.get_mut(round)
    }
}

/// One round of voting or replication: a broadcast request and the nodes that have accepted it.
#[derive(Debug)]
struct Round {
    /// The name of the request's message kind.
    request_kind: &'static str,
    accepted_by: BTreeSet<Address>,
    needed: usize,
    total: usize,
    /// Whether a reply has completed the quorum.
    is_over: bool,
}

impl Round {
    /// Creates a round that needs `needed` of `total` voters. The sender counts as the first.
    fn of_quorum(request: &Message<'_>, needed: usize, total: usize) -> Round {
        let mut round = Round { needed, total, ..Round::unanimous(request) };
        round.accepted_by.insert(request.from);
        round
    }

    /// Creates a round that needs a reply from every receiver.
    fn unanimous(request: &Message<'_>) -> Round {
        Round {
            request_kind: request.detail.kind.name,
            accepted_by: BTreeSet::new(),
            needed: request.receivers.len(),
            total: request.receivers.len(),
            is_over: false,
        }
    }

    /// Adds a reply and returns the new count.
    fn count_reply(&mut self, voter: Address, reaction: Option<Reaction>) -> QuorumCount {
        self.accepted_by.insert(voter);
        let received = self.accepted_by.len().min(self.total);

        // Enough replies end the round only if the requester then proceeds: it completes the
        // operation, or sends a new kind of message. Sending the same request again does not count.
        let requester_proceeds = match reaction {
            Some(Reaction::Completes) => true,
            Some(Reaction::Sends(kind)) => kind != self.request_kind,
            _ => false,
        };
        let was_over = self.is_over;
        if requester_proceeds && received >= self.needed {
            self.is_over = true;
        }
        QuorumCount {
            received,
            total: self.total,
            reached: QuorumReached::of(was_over, self.is_over),
        }
    }
}

/// The effect of a message on its receiver, used to detect that a quorum was reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reaction {
    /// The receiver learns that a value is decided, becomes leader or completes a client's request.
    Completes,
    /// The receiver redirects a client to another node.
    Redirects,
    /// The receiver sends a message of this kind.
    Sends(&'static str),
    /// The receiver stores a newer version of a key.
    Stores(Write),
}

/// One version of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Write {
    key: u64,
    version: u64,
    writer: Address,
}

impl Reaction {
    /// Returns the reaction that a trace record shows, if any.
    fn of(record: &Record) -> Option<Reaction> {
        match &record.what {
            EventKind::Noted(
                ProtocolEvent::Decided { .. }
                | ProtocolEvent::TransactionEnded { .. }
                | ProtocolEvent::Role { role: Role::Leader | Role::Primary, .. },
            )
            | EventKind::Client(ClientReport::Returned { .. }) => Some(Reaction::Completes),
            EventKind::Noted(ProtocolEvent::ValueStored(stored)) => {
                let (version, writer) = stored.version;
                Some(Reaction::Stores(Write { key: stored.key, version, writer }))
            }
            EventKind::Sent { detail, .. } => match detail.answers() {
                Some(Outcome::Redirect(_)) => Some(Reaction::Redirects),
                _ if MessageFacts::of(detail, None).purpose == Purpose::Heartbeat => None,
                _ => Some(Reaction::Sends(detail.kind.name)),
            },
            _ => None,
        }
    }
}

/// Returns how each message's receiver reacted to its delivery: with `Completes` if it did, and
/// otherwise with its first reaction. The result is indexed like `window.records`, and only the
/// entries for deliveries are meaningful.
fn reactions(window: &TraceWindow<'_>) -> Vec<Option<Reaction>> {
    let mut reactions: Vec<Option<Reaction>> = vec![None; window.records.len()];
    for record in &window.records {
        let Some(CausalParent::Of(cause)) = record.because.first() else { continue };
        let Some(index) = window.index_of(*cause) else { continue };
        let Some(reaction) = Reaction::of(record) else { continue };
        if reactions[index].is_none() || reaction == Reaction::Completes {
            reactions[index] = Some(reaction);
        }
    }
    reactions
}
