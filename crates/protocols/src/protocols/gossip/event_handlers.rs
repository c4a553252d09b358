//! A gossip node's event dispatch, and the logic shared by rumour mongering and anti-entropy.
//!
//! A client's write gets a new version (`write`), and a peer's update is compared with the stored
//! one (`merge`). Either then goes to `store`, which saves it and starts spreading it as a *hot*
//! rumour. A value together with its version is a `Claim`. A delete is stored as a tombstone, which
//! the paper calls a *death certificate*.

use faultlab_sim::client::DELETED;
use faultlab_sim::{
    Address, CallId, DecisionKind, Event, Instant, Op, Outbox, Outcome, ProtocolEvent, Reaction,
    Role, Span, StoredVersion,
};

use super::message::{Batch, Claim, Message, Update, Version};
use super::state::{ActiveRumour, Delta, Item, State};
use super::{Gossip, HOT_MAX, Timer, UPDATES_MAX};

/// The context for handling one event.
pub(super) struct Step<'a> {
    pub gossip: &'a Gossip,
    pub state: &'a mut State,
    pub out: &'a mut Outbox<Gossip>,
    /// The peer, if any, that sent an old value for a deleted key while this event was handled. It
    /// is reported in the trace only at the end. A message's random latency depends on its position
    /// among the handler's outputs, so an earlier report would change that latency.
    pub stale_sender: Option<Address>,
    /// Updates that arrived after a newer version, one for each writer. They too are reported at
    /// the end.
    superseded: Vec<StoredVersion>,
}

/// The result of merging a received update.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MergeResult {
    /// The update was new to this node. If nodes gossip in synchronous rounds, an update counts as
    /// new for the whole round in which it first arrived.
    New,
    /// The node already had this update or a newer one.
    Known,
    /// The update was discarded as invalid, for example because of a bad signature.
    Rejected,
}

impl<'a> Step<'a> {
    pub(crate) fn new(
        gossip: &'a Gossip,
        state: &'a mut State,
        out: &'a mut Outbox<Gossip>,
    ) -> Step<'a> {
        Step { gossip, state, out, stale_sender: None, superseded: Vec::new() }
    }

    /// Handles one event.
    pub(crate) fn handle(mut self, event: Event<Gossip>) {
        match event {
            Event::Deliver { from, msg } => self.deliver(from, msg),
            Event::Timeout(Timer::Rumour) => self.on_rumour_timer(),
            Event::Timeout(Timer::Exchange) => self.on_exchange_timer(),
            Event::Request { call, op } => self.on_client_request(call, op),
            Event::Saved(_) => {}
        }
        // Record that a tombstone stopped an old value from spreading.
        if let Some(from) = self.stale_sender {
            self.out.note(ProtocolEvent::Contained { by: "death certificate", from });
        }
        for stored in self.superseded {
            self.out.note(ProtocolEvent::Superseded(stored));
        }
    }

    fn deliver(&mut self, from: Address, msg: Message) {
        // Accept gossip only from members of the group.
        if from.node().is_none_or(|node| node > self.gossip.nodes) {
            return;
        }
        match msg {
            Message::Rumours { updates, wants_reply } => {
                self.on_rumours(from, &updates, wants_reply);
            }
            Message::Ask => self.on_pull(from),
            Message::Feedback { heard: feedback } => self.on_feedback(&feedback),
            Message::Compare { first, last, lines: digest, pulls, pushes } => {
                self.on_digest(from, &(first..=last), &digest, pulls, pushes);
            }
            Message::Updates { updates, wants } => self.on_updates(from, &updates, &wants),
        }
    }

    /// Handles a client request. A read is served locally, and a write starts a new update.
    fn on_client_request(&mut self, call: CallId, op: Op) {
        match op {
            Op::Read { key } => {
                let value = self.state.read(key);
                self.out.answer(call, Outcome::Read(value));
            }
            Op::Write { key, value } => {
                self.write(key, value);
                self.out.react(Reaction::Replicates);
                self.out.answer(call, Outcome::Written);
            }
        }
    }

    fn write(&mut self, key: u64, value: u64) {
        let version = self.next_version(key);
        if value == DELETED && !self.gossip.spec.death_certificates {
            // Tombstones are disabled, so delete the key locally. No other node learns of the
            // delete.
            if self.state.items.contains_key(&key) {
                self.remove(key);
                let writer = Address::Node(version.writer);
                let deleted = StoredVersion { key, version: (version.stamp, writer), value };
                self.out.note(ProtocolEvent::ValueStored(deleted));
                self.out.decide(DecisionKind::ForgetsDelete { key, had_tombstone: false });
            }
            return;
        }

        // Keep the signature even if nobody checks it yet, because that can be turned on later.
        let signature = self.out.signed_request();
        self.store(&Update { key, claim: Claim { version, value }, signature });
    }

    /// Returns the version for a new write to `key`. Its timestamp is the local time, raised if
    /// needed to exceed the timestamp of the stored value.
    fn next_version(&self, key: u64) -> Version {
        let stored = self.state.items.get(&key).map_or(0, |item| item.claim.version.stamp);
        Version { stamp: self.out.now().0.max(stored.saturating_add(1)), writer: self.state.me }
    }

    /// Merges an update from a peer, storing it if it is newer and valid.
    pub(crate) fn merge(&mut self, from: Address, update: &Update) -> MergeResult {
        // If the stored value is at least as new, keep it.
        if let Some(item) = self.state.items.get(&update.key)
            && item.claim >= update.claim
        {
            if !update.claim.is_certificate()
                && self.blocks_resurrection(item, update.key, update.claim.version)
            {
                self.stale_sender = Some(from);
            }
            // If a key is written often, this may be the only sign that the writer's updates
            // arrive.
            let stored = update.stored_version();
            let (_, writer) = stored.version;
            let is_noted = self.superseded.iter().any(|other| other.version.1 == writer);
            if item.claim > update.claim && writer != self.state.address() && !is_noted {
                self.superseded.push(stored);
            }
            // In synchronous mode, an update that two peers send in one round is new both times.
            let counts_as_new = item.claim == update.claim && self.arrived_this_round(item.learnt);
            return if counts_as_new { MergeResult::New } else { MergeResult::Known };
        }

        if self.gossip.spec.update_signatures && !update.has_valid_signature() {
            self.out.note(ProtocolEvent::Contained { by: "update signature", from });
            return MergeResult::Rejected;
        }
        if update.claim.is_certificate() && !self.accepts_certificate(update) {
            return MergeResult::Rejected;
        }
        self.store(update);
        MergeResult::New
    }

    /// Returns whether this node accepts the death certificate (tombstone) in `update`. It does so
    /// if death certificates are enabled and the certificate has not expired.
    fn accepts_certificate(&self, update: &Update) -> bool {
        let age = Span(self.out.now().0.saturating_sub(update.claim.version.stamp));
        self.gossip.spec.death_certificates && age <= self.gossip.spec.tombstone_ttl
    }

    /// Returns whether the trace should report a prevented resurrection: `item` is a tombstone for
    /// `key`, and a peer still has the older `version`.
    ///
    /// Returns `false` while this node is still spreading the delete as a rumour, because peers are
    /// then expected to have older values. Also returns `false` if rumours are disabled.
    pub(crate) fn blocks_resurrection(&self, item: &Item, key: u64, version: Version) -> bool {
        item.claim.is_certificate()
            && version < item.claim.version
            && self.gossip.spec.rumours
            && self.state.hot.iter().all(|hot| hot.key != key)
    }

    /// Stores an update and starts spreading it as a rumour.
    fn store(&mut self, update: &Update) {
        let Update { key, claim, signature } = *update;
        let item = Item { claim, signature, learnt: self.round_clock() };
        let replaced = self.state.items.insert(key, item);

        // Keep the index of tombstones in step with the store.
        if let Some(old) = replaced
            && old.claim.is_certificate()
        {
            self.state.certificates.remove(&(old.claim.version, key));
        }
        if claim.is_certificate() {
            self.state.certificates.insert((claim.version, key), ());
        }
        self.state.newest = self.state.newest.max(claim.version);

        self.out.save(Delta::Put(key, item));
        self.out.note(ProtocolEvent::ValueStored(update.stored_version()));
        self.start_spreading(key);
    }

    fn remove(&mut self, key: u64) {
        if let Some(old) = self.state.items.remove(&key) {
            self.state.certificates.remove(&(old.claim.version, key));
        }
        self.stop_spreading(key);
        self.out.save(Delta::Drop(key));
    }

    /// Removes expired death certificates, oldest first (Demers et al., §2).
    pub(crate) fn expire_death_certificates(&mut self) {
        let now = self.out.now().0;
        let retention = self.gossip.spec.tombstone_ttl.0;
        while let Some(((version, key), ())) = self.state.certificates.get_min().copied() {
            if version.stamp.saturating_add(retention) >= now {
                return;
            }
            self.state.certificates.remove(&(version, key));
            // Remove the item only if it still is the tombstone that the index entry refers to.
            let stored = self.state.items.get(&key).map(|item| item.claim);
            if stored.is_some_and(|claim| claim.is_certificate() && claim.version == version) {
                self.out.decide(DecisionKind::ForgetsDelete { key, had_tombstone: true });
                self.remove(key);
            }
        }
    }

    /// Makes `key` a hot rumour, or resets its counters if it already is one. If there are too many
    /// rumours, the update is left to anti-entropy.
    fn start_spreading(&mut self, key: u64) {
        if !self.gossip.spec.rumours {
            return;
        }
        if let Some(hot) = self.state.hot.iter_mut().find(|hot| hot.key == key) {
            *hot = ActiveRumour::new(key);
            return;
        }
        if self.state.hot.len() >= HOT_MAX {
            return;
        }

        if self.state.hot.is_empty() {
            self.out.note(ProtocolEvent::Role { role: Role::Spreader, epoch: 0 });
        }
        self.state.hot.push(ActiveRumour::new(key));
        self.arm_rumour();
    }

    fn stop_spreading(&mut self, key: u64) {
        let count_before = self.state.hot.len();
        self.state.hot.retain(|hot| hot.key != key);
        self.report_if_done_spreading(count_before);
    }

    /// If the node has just stopped spreading its last rumour, records in the trace that its role
    /// is now `Listener`. `count_before` is the number of rumours that it was spreading before the
    /// change.
    pub(crate) fn report_if_done_spreading(&mut self, count_before: usize) {
        if count_before > 0 && self.state.hot.is_empty() {
            self.out.note(ProtocolEvent::Role { role: Role::Listener, epoch: 0 });
        }
    }

    /// Returns whether the time at which this node received an update falls in the current gossip
    /// round. Such an update still counts as new to this node. Always `false` unless the
    /// `synchronous` setting is on.
    pub(crate) fn arrived_this_round(&self, received_at: Instant) -> bool {
        let spec = &self.gossip.spec;
        let round_length = if spec.rumours { spec.period.0 } else { spec.exchange_period.0 };
        spec.synchronous && received_at.0 / round_length == self.round_clock().0 / round_length
    }

    /// Returns whether this node keeps an item from its peers until the next round. It never does
    /// so with its own writes, because a key that is written in every round would not spread.
    pub(crate) fn withholds(&self, item: &Item) -> bool {
        let is_local_write = item.claim.version.writer == self.state.me;
        !is_local_write && self.arrived_this_round(item.learnt)
    }

    /// Returns the time by which rounds are counted, normally the wall clock. A fault can set that
    /// clock so far back that it stays at zero, and the round would then never end. Use the
    /// monotonic clock in that case.
    fn round_clock(&self) -> Instant {
        match self.out.now() {
            Instant::ZERO => self.out.monotonic(),
            now => now,
        }
    }

    /// Returns the updates for `keys`, up to the limit for one message.
    pub(crate) fn updates_of(&self, keys: impl Iterator<Item = u64>) -> Batch {
        let items = keys.filter_map(|key| self.state.items.get(&key).map(|item| item.update(key)));
        items.take(UPDATES_MAX).collect()
    }

    /// Picks a peer uniformly at random, or returns `None` if there are no other nodes.
    pub(crate) fn random_peer(&mut self) -> Option<Address> {
        if self.gossip.nodes <= 1 {
            return None;
        }
        let peer_count = u64::from(self.gossip.nodes - 1);
        let drawn = self.out.draw(&(1..=peer_count)) as u16;
        // Skip this node's own number.
        Some(Address::Node(if drawn >= self.state.me { drawn + 1 } else { drawn }))
    }

    /// Arms `timer` to fire at the next multiple of `period`, plus this node's own timer offset
    /// (`phase`).
    ///
    /// With a period of 100 ms and an offset of 30 ms, the timer fires at 30 ms, 130 ms, 230 ms and
    /// so on.
    pub(crate) fn arm_periodic(&mut self, timer: Timer, period: Span) {
        // The subtraction wraps if the clock is still below the offset. Adding a period undoes
        // that.
        let shifted_now = self.round_clock().0.wrapping_sub(self.state.phase % period.0);
        let into_period = shifted_now.wrapping_add(period.0) % period.0;
        let wait = Span(period.0 - into_period);
        self.out.arm(timer, wait..=wait);
    }
}
