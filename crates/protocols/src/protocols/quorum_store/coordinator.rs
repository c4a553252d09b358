//! The coordinator of a client request: quorum reads, quorum writes and read repair.
//!
//! Any replica coordinates the requests that it receives, each identified by a `CallId`. A read
//! queries the replicas (`Get`) and waits for R responses (`GetReply`). A write sends them a
//! versioned value (`Put`) and waits for W acks (`PutAck`). `Timer::QuorumTimeout` is the timeout
//! for either quorum. The replicas' handlers for `Get` and `Put` are here too.
//!
//! A request passes through these phases:
//!
//! ```text
//! write                        Storing ► respond
//! write, ask_first             Querying ► Storing ► respond
//! read                         Querying ► respond ► Repairing
//! read, wait_for_repair        Querying ► Storing ► respond
//! ```
//!
//! A `CallId` identifies one attempt, and `call.key()` is the ID that all attempts of a request
//! share. `out.react` and `out.ignore` only tell the UI what the node did with the event.
//! `out.note` and `out.decide` add records to the trace.

use std::collections::BTreeSet;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, Awaited, CallId, Counted, DecisionKind, Op, Outbox, Outcome, Peers, ProtocolEvent,
    Reaction, Reason,
};

use super::message::Message;
use super::replica_store::{Version, VersionedValue};
use super::{Delta, PENDING_MAX, Pending, Phase, QuorumStore, State, Timer, TimestampSource};

/// Context for handling one event.
pub(super) struct Step<'a> {
    pub protocol: &'a QuorumStore,
    pub state: &'a mut State,
    pub out: &'a mut Outbox<QuorumStore>,
    /// Faults masked while handling this event.
    ///
    /// They are reported in the trace only at the end. A message's random latency depends on its
    /// position among the handler's outputs, so an earlier report would change that latency.
    pub masked_faults: Vec<MaskedFault>,
}

pub(super) struct MaskedFault {
    /// The mechanism that masked the fault, such as `sloppy quorum`.
    mechanism: &'static str,
    faulty_node: u16,
}

impl Step<'_> {
    /// Writes a `Contained` trace event for each fault that a mechanism (such as the sloppy quorum)
    /// masked during this step.
    pub(super) fn report_masked_faults(self) {
        for MaskedFault { mechanism, faulty_node } in self.masked_faults {
            self.out
                .note(ProtocolEvent::Contained { by: mechanism, from: Address::Node(faulty_node) });
        }
    }

    /// Handles a client request, with this node as coordinator.
    pub(super) fn on_client_request(&mut self, call: CallId, op: Op) {
        // Drop the request if it is already in progress or the node is at capacity. The client
        // retries.
        if self.state.pending.contains_key(&call) {
            return self.out.ignore(Reason::InProgress);
        }
        if self.state.pending.len() >= PENDING_MAX {
            return self.out.ignore(Reason::Full);
        }

        // The coordinator is a replica too, so its own value counts as the first reply.
        let local_value = self.state.store.get(op.key());
        let is_write = matches!(op, Op::Write { .. });
        let earlier_version = if is_write { self.earlier_version(call) } else { None };
        let pending = Pending {
            op,
            phase: Phase::Querying,
            replies: SmallMap::from_iter([(self.state.me, local_value)]),
            earlier_version,
            acked: BTreeSet::new(),
        };
        self.state.pending.insert(call, pending);
        self.out.arm(Timer::QuorumTimeout(call), self.protocol.spec.timeout.0.clone());

        if is_write && !self.protocol.spec.version_query {
            self.out.react(Reaction::Replicates);
            return self.put(call);
        }
        self.out.react(Reaction::AsksReplicas);
        let query = Message::Get { call, key: op.key() };
        self.send_to_others(&query);
        self.continue_if_read_quorum(call);
    }

    /// Returns the version assigned to an earlier attempt of this write, if this replica knows it.
    fn earlier_version(&self, call: CallId) -> Option<Version> {
        if !self.protocol.spec.idempotency {
            return None;
        }
        self.state.store.version_of(call.key())
    }

    fn other_replicas(&self) -> impl Iterator<Item = u16> + use<> {
        let me = self.state.me;
        (1..=self.protocol.nodes).filter(move |node| *node != me)
    }

    fn send_to_others(&mut self, msg: &Message) {
        for node in self.other_replicas() {
            self.out.send(Address::Node(node), msg.clone());
        }
    }

    /// Handles a message from another replica.
    pub(super) fn deliver(&mut self, from: u16, msg: Message) {
        match msg {
            Message::Get { call, key } => self.on_query(from, call, key),
            Message::GetReply { call, key, stored: copy, made } => {
                self.report_query_reply(from, call, key);
                self.on_query_reply(from, call, key, copy, made);
            }
            Message::Put { call, key, versioned: copy, repairs } => {
                self.on_put(from, call, key, copy, repairs);
            }
            Message::PutAck { call, version } => self.on_put_ack(from, call, version),
            Message::Digest { from: first, to: last, versions } => {
                self.on_digest(from, &(first..=last), &versions);
            }
            Message::Differences { entries, wanted } => self.on_differences(from, entries, &wanted),
        }
    }

    /// Responds to a coordinator with this replica's value and version of a key.
    fn on_query(&mut self, from: u16, call: CallId, key: u64) {
        let stored = self.state.store.get(key);
        self.out.react(Reaction::Reports(stored.map(|stored| stored.value)));
        let response = Message::GetReply { call, key, stored, made: self.earlier_version(call) };
        self.out.send(Address::Node(from), response);
    }

    /// Stores a coordinator's value if it is newer, and acknowledges it.
    fn on_put(
        &mut self,
        from: u16,
        call: CallId,
        key: u64,
        versioned: VersionedValue,
        is_repair: bool,
    ) {
        let sender = Address::Node(from);
        self.report_if_applied_again(call, key, versioned);
        let previous = self.state.store.get(key);
        let is_newer = self.store_if_newer(key, versioned);

        // Tell the UI what happened. If the values conflict, it also shows how the timestamps
        // compared.
        if let Some(previous) = previous
            && previous.value != versioned.value
        {
            let is_tie = previous.version.stamp == versioned.version.stamp;
            self.out.react(Reaction::ComparesTimestamps { held: previous.value, is_newer, is_tie });
        } else {
            self.out.react(Reaction::Stores { is_newer });
        }
        if is_repair && is_newer {
            let mechanism =
                if self.protocol.spec.read_write_back { "write-back" } else { "read repair" };
            self.out.note(ProtocolEvent::Contained { by: mechanism, from: sender });
        }

        // Ack even if the value was not stored. That normally means that the replica already has
        // this version or a newer one.
        self.out.send(sender, Message::PutAck { call, version: versioned.version });
        // If a key is written often, this may be the only sign that the writer's updates arrive.
        if previous.is_some_and(|previous| previous.version > versioned.version) {
            self.out.note(ProtocolEvent::Superseded(versioned.stored_version(key)));
        }
    }

    /// Reports a write that this replica is about to store a second time, with a newer version.
    fn report_if_applied_again(&mut self, call: CallId, key: u64, versioned: VersionedValue) {
        let store = &self.state.store;
        // A first attempt cannot be a repeat, unless deduplication is off.
        let may_repeat = call.attempt > 1 || !self.protocol.spec.idempotency;
        // A read repair carries a value that another request wrote, so it is not a repeat.
        let is_from_this_request = call.key() == versioned.call;
        if may_repeat
            && is_from_this_request
            && store.is_newer(key, &versioned)
            && store.version_of(versioned.call).is_some()
        {
            self.out.apply_again(call);
        }
    }

    /// Stores a versioned value in memory and on disk. Returns whether it was newer than the stored
    /// one.
    pub(super) fn store_if_newer(&mut self, key: u64, versioned: VersionedValue) -> bool {
        self.state.highest_stamp = self.state.highest_stamp.max(versioned.version.stamp);
        let is_newer = self.state.store.is_newer(key, &versioned);
        if is_newer {
            self.state.writes_stored += 1;
            self.out.note(ProtocolEvent::ValueStored(versioned.stored_version(key)));
        }
        // Even if the value loses, `store_if_newer` remembers its request ID, so that a retry of
        // that write gets the same version.
        if is_newer || self.state.store.version_of(versioned.call).is_none() {
            self.state.store.store_if_newer(key, versioned);
            self.out.save(Delta { key, versioned });
        }
        is_newer
    }

    /// Handles a replica's report of its value and version for a key (`Message::GetReply`).
    fn on_query_reply(
        &mut self,
        from: u16,
        call: CallId,
        key: u64,
        versioned: Option<VersionedValue>,
        earlier_version: Option<Version>,
    ) {
        let Some(pending) = self.state.pending.get_mut(&call) else { return };
        if key != pending.op.key() || pending.replies.contains_key(&from) {
            return;
        }
        pending.replies.insert(from, versioned);
        if self.protocol.spec.idempotency {
            pending.earlier_version = pending.earlier_version.max(earlier_version);
        }

        match pending.phase {
            Phase::Querying => self.continue_if_read_quorum(call),
            Phase::Storing(_) => {}
            Phase::Repairing => {
                self.read_repair(call);
                self.remove_if_all_responded(call);
            }
        }
    }

    /// Continues request `call` if a read quorum of replicas has replied with their versions of the
    /// key. For a write, sends the new value to the replicas. For a read, responds to the client,
    /// but first writes the result back to the replicas if `read_write_back` is on.
    fn continue_if_read_quorum(&mut self, call: CallId) {
        let Some(pending) = self.state.pending.get(&call) else { return };
        if pending.replies.len() < self.protocol.read_quorum() {
            return;
        }
        match pending.op {
            Op::Write { .. } => self.put(call),
            Op::Read { .. } if self.protocol.spec.read_write_back => self.write_back(call),
            Op::Read { .. } => self.answer_read(call),
        }
    }

    /// Assigns a version to a write, stores it locally and sends it to the other replicas.
    fn put(&mut self, call: CallId) {
        let Some(pending) = self.state.pending.get(&call) else { return };
        let Op::Write { key, value } = pending.op else { return };
        // Reuse the version of an earlier attempt, so that a retry does not overwrite later writes.
        // Check the local store again, because such an attempt may have arrived during the query.
        let earlier = pending.earlier_version.max(self.earlier_version(call));
        let reported = self.newest_value(call);
        let version = earlier.unwrap_or_else(|| self.next_version(key, reported));
        let versioned = VersionedValue { version, value, call: call.key() };
        self.send_puts(call, key, versioned);
    }

    /// Generates the version for a write. It differs from the version that this node stores, even
    /// within one clock tick.
    ///
    /// With the `version_query` setting, the coordinator first asks the replicas for their
    /// versions, and `reported` is the newest reply. The new version exceeds both that reply and
    /// the locally stored version, which a concurrent write may have raised in the meantime.
    fn next_version(&mut self, key: u64, reported: Option<VersionedValue>) -> Version {
        let stored = self.state.store.get(key);
        let stamp = match self.protocol.spec.stamps {
            TimestampSource::Clock => self.out.now().0,
            TimestampSource::Counter => self.state.highest_stamp.saturating_add(1),
        };
        let mut version = Version { stamp, coordinator: self.state.me };

        if self.protocol.spec.version_query
            && let Some(newest) = reported.max(stored)
            && newest.version.stamp >= stamp
        {
            version.stamp = newest.version.stamp.saturating_add(1);
            self.masked_faults.push(MaskedFault {
                mechanism: "version query",
                faulty_node: newest.version.coordinator,
            });
        }
        if stored.is_some_and(|stored| stored.version == version) {
            version.stamp = version.stamp.saturating_add(1);
        }
        version
    }

    /// Sends a versioned value to the replicas and waits for W acks.
    fn send_puts(&mut self, call: CallId, key: u64, versioned: VersionedValue) {
        let me = self.state.me;
        let Some(pending) = self.state.pending.get_mut(&call) else { return };
        pending.phase = Phase::Storing(versioned);
        pending.acked.insert(me);
        let is_read = matches!(pending.op, Op::Read { .. });
        // When a read writes its result back, the replicas that reported this version or a newer
        // one count as having acked, and are sent no `Put`.
        if is_read {
            for (node, reported) in &pending.replies {
                if reported.is_some_and(|reported| reported.version >= versioned.version) {
                    pending.acked.insert(*node);
                }
            }
        }
        let acked = pending.acked.clone();

        self.report_if_applied_again(call, key, versioned);
        self.store_if_newer(key, versioned);
        let msg = Message::Put { call, key, versioned, repairs: is_read };
        for node in self.other_replicas().filter(|node| !acked.contains(node)) {
            self.out.send(Address::Node(node), msg.clone());
        }
        self.respond_if_acked(call);
    }

    /// Handles a replica's ack of a `Put`.
    fn on_put_ack(&mut self, from: u16, call: CallId, version: Version) {
        let Some(pending) = self.state.pending.get_mut(&call) else {
            return self.out.ignore(Reason::NotWaiting);
        };
        if !matches!(pending.phase, Phase::Storing(copy) if copy.version == version) {
            return self.out.ignore(Reason::NotWaiting);
        }
        pending.acked.insert(from);
        self.out.count(Counted::Acks, pending.acked.len(), self.protocol.write_quorum());
        self.respond_if_acked(call);
    }

    /// Responds to the client if a write quorum has stored the value.
    fn respond_if_acked(&mut self, call: CallId) {
        let Some(pending) = self.state.pending.get(&call) else { return };
        let Phase::Storing(versioned) = pending.phase else { return };
        if pending.acked.len() < self.protocol.write_quorum() {
            return;
        }
        let outcome = match pending.op {
            Op::Write { .. } => Outcome::Written,
            Op::Read { .. } => Outcome::Read(Some(versioned.value)),
        };
        self.finish(call, outcome);
    }

    /// Reports to the UI what effect a reply to a query has. Call this before counting the reply.
    fn report_query_reply(&mut self, from: u16, call: CallId, key: u64) {
        match self.state.pending.get(&call) {
            Some(pending) if pending.op.key() != key => self.out.ignore(Reason::Invalid),
            Some(pending) if pending.phase == Phase::Querying => {
                let mut reply_count = pending.replies.len();
                if !pending.replies.contains_key(&from) {
                    reply_count += 1;
                }
                self.out.count(Counted::Replies, reply_count, self.protocol.read_quorum());
            }
            _ => self.out.react(Reaction::NotesLateReply),
        }
    }

    fn finish(&mut self, call: CallId, outcome: Outcome) {
        self.state.pending.remove(&call);
        self.out.disarm(Timer::QuorumTimeout(call));
        self.out.answer(call, outcome);
    }

    /// Returns the newest of the values that replicas have reported for the request `call`.
    fn newest_value(&self, call: CallId) -> Option<VersionedValue> {
        let pending = self.state.pending.get(&call)?;
        pending.replies.values().flatten().copied().max()
    }

    /// Responds to a read with the newest value, then starts read repair.
    fn answer_read(&mut self, call: CallId) {
        let newest = self.newest_value(call);
        self.out.answer(call, Outcome::Read(newest.map(|versioned| versioned.value)));
        let Some(pending) = self.state.pending.get_mut(&call) else { return };
        pending.phase = Phase::Repairing;

        self.report_differing_replies(call, newest);
        self.read_repair(call);
        self.remove_if_all_responded(call);
    }

    /// Records in the trace that the replies to a read differ, if they do.
    fn report_differing_replies(&mut self, call: CallId, newest: Option<VersionedValue>) {
        let Some(pending) = self.state.pending.get(&call) else { return };
        // Record the disagreement as a possible cause of a stale read only if quorums always
        // overlap. If they need not, that alone explains a stale read.
        let always_overlap = self.protocol.has_overlapping_quorums() && !self.protocol.spec.sloppy;
        if always_overlap && pending.replies.values().any(|reply| *reply != newest) {
            self.out.decide_on(call, DecisionKind::ReadsUnsettled);
        }
        // Also record which value won, and one that lost.
        if let Some(VersionedValue { value, .. }) = newest
            && let Some(other) =
                pending.replies.values().flatten().find(|reply| reply.value != value)
        {
            self.out.decide_on(call, DecisionKind::PicksNewest { value, other: other.value });
        }
    }

    /// Read repair: sends the newest value to the replicas that returned an older one, without
    /// waiting for acks.
    fn read_repair(&mut self, call: CallId) {
        if !self.protocol.spec.read_repair {
            return;
        }
        let Some(newest) = self.newest_value(call) else { return };
        let me = self.state.me;
        let Some(pending) = self.state.pending.get_mut(&call) else { return };
        let key = pending.op.key();

        // Mark each stale reply as repaired. This function runs again for every late reply, and
        // must not repair a replica twice.
        let mut stale_replicas = Vec::new();
        for (node, reported) in &mut pending.replies {
            if reported.is_none_or(|versioned| versioned.version < newest.version) {
                *reported = Some(newest);
                stale_replicas.push(*node);
            }
        }

        for node in stale_replicas {
            if node != me {
                let msg = Message::Put { call, key, versioned: newest, repairs: true };
                self.out.send(Address::Node(node), msg);
                continue;
            }
            let is_repaired = self.store_if_newer(key, newest);
            if is_repaired {
                let from = Address::Node(newest.version.coordinator);
                self.out.note(ProtocolEvent::Contained { by: "read repair", from });
            }
        }
    }

    /// Forgets an answered read once every replica has replied, because no further reply can need a
    /// repair.
    fn remove_if_all_responded(&mut self, call: CallId) {
        let replica_count = usize::from(self.protocol.nodes);
        if self
            .state
            .pending
            .get(&call)
            .is_some_and(|pending| pending.replies.len() == replica_count)
        {
            self.state.pending.remove(&call);
            self.out.disarm(Timer::QuorumTimeout(call));
        }
    }

    /// Writes a read's result back to W replicas before responding, so that later reads also see
    /// it.
    fn write_back(&mut self, call: CallId) {
        let Some(newest) = self.newest_value(call) else {
            return self.finish(call, Outcome::Read(None));
        };
        let Some(pending) = self.state.pending.get(&call) else { return };
        let key = pending.op.key();
        self.send_puts(call, key, newest);
    }

    /// Handles a quorum timeout. With `sloppy`, responds using the replies so far; otherwise drops
    /// the request, and the client retries.
    pub(super) fn on_quorum_timeout(&mut self, call: CallId) {
        let Some(pending) = self.state.pending.get(&call) else { return };
        // The client already has its response, so just stop waiting for late replies.
        if pending.phase == Phase::Repairing {
            self.state.pending.remove(&call);
            return;
        }

        let mut silent = self.other_replicas().filter(|node| !pending.has_response_from(*node));
        if self.protocol.spec.sloppy {
            if let Some(faulty_node) = silent.next() {
                self.masked_faults.push(MaskedFault { mechanism: "sloppy quorum", faulty_node });
            }
            self.respond_without_quorum(call, pending.op, pending.phase);
        } else {
            self.out.decide_on(call, DecisionKind::TimesOut(Awaited::Replies, Peers::of(silent)));
            self.state.pending.remove(&call);
        }
    }

    /// Responds after a sloppy quorum has timed out: a read returns the newest value so far, and a
    /// write counts as successful.
    fn respond_without_quorum(&mut self, call: CallId, op: Op, phase: Phase) {
        let is_write = matches!(op, Op::Write { .. });
        self.out.decide_on(call, DecisionKind::SloppyAnswer { is_write });
        self.state.sloppy_responses += 1;
        if !is_write {
            let newest = self.newest_value(call);
            return self.finish(call, Outcome::Read(newest.map(|versioned| versioned.value)));
        }

        // A write that is still querying has not been stored yet. Storing it may complete the
        // request.
        if phase == Phase::Querying {
            self.put(call);
        }
        if self.state.pending.contains_key(&call) {
            self.finish(call, Outcome::Written);
        }
    }
}

impl Pending {
    /// Returns whether a replica has responded in the current phase.
    fn has_response_from(&self, node: u16) -> bool {
        match self.phase {
            Phase::Querying => self.replies.contains_key(&node),
            Phase::Storing(_) | Phase::Repairing => self.acked.contains(&node),
        }
    }
}
