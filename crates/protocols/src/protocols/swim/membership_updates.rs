//! Precedence and dissemination of SWIM's membership updates.
//!
//! An update claims that a member is alive, suspect or dead in some *incarnation*, a number that
//! the member raises to refute a claim about itself. Claims are ordered by incarnation, and then as
//! alive < suspect < dead. For example, "n2 is suspect in incarnation 3" overrides "n2 is alive in
//! incarnation 3", and n2 refutes it with "n2 is alive in incarnation 4".
//!
//! A claim that overrides the known one joins the gossip queue, `State::gossip_queue`, and is
//! piggybacked on a limited number of outgoing messages.

use faultlab_sim::{Address, Awaited, DecisionKind, ProtocolEvent, Signed};
use smallvec::SmallVec;

use super::NEWS_MAX;
use super::message::{Claim, Health, MembershipUpdate};
use super::probing::Step;
use super::state::{Delta, Member};

/// The expiry period of a member that is not suspected.
const NO_EXPIRY: u64 = 0;

impl Step<'_> {
    /// Applies the membership updates piggybacked on a message.
    pub(crate) fn apply_updates(&mut self, from: Address, updates: &[MembershipUpdate]) {
        for update in updates {
            // Skip an update about a node that is not in the group.
            if !(1..=self.swim.nodes).contains(&update.of) {
                continue;
            }
            if update.of == self.state.me {
                self.on_update_about_self(from, update);
            } else {
                self.on_update_about_peer(from, update);
            }
        }
    }

    fn on_update_about_peer(&mut self, from: Address, update: &MembershipUpdate) {
        let MembershipUpdate { of: node, claim, signature } = *update;
        if !self.swim.spec.incarnation_signatures {
            return self.update_member(node, claim, signature);
        }
        if !has_valid_signature(update) {
            return self.reject_unsigned(from);
        }
        // Downgrade another member's report of a death to a suspicion, so that the accused member
        // can refute it if it is alive.
        let health = if claim.health == Health::Dead { Health::Suspect } else { claim.health };
        self.update_member(node, Claim { health, ..claim }, signature);
    }

    /// Records in the trace that the signature check has stopped an update from `from`.
    fn reject_unsigned(&mut self, from: Address) {
        self.out.note(ProtocolEvent::Contained { by: "incarnation signature", from });
    }

    /// Handles a membership update about this member itself. If the update says suspect or dead,
    /// the member refutes it by raising its own incarnation number. An update with the maximum
    /// incarnation cannot be refuted.
    fn on_update_about_self(&mut self, from: Address, update: &MembershipUpdate) {
        let Claim { incarnation, health } = update.claim;
        if self.swim.spec.incarnation_signatures && !has_valid_signature(update) {
            return self.reject_unsigned(from);
        }
        if health == Health::Alive {
            return;
        }

        let me = self.state.me;
        if incarnation < self.state.incarnation {
            // The claim is already refuted, but the sender has missed the refutation. Perhaps every
            // member has, because lost messages count towards the retransmission limit too. Gossip
            // it again, unless it is still queued.
            let is_queued = self.state.member(me).is_queued_for_gossip();
            if !is_queued {
                self.queue_gossip(me);
            }
        } else if let Some(next) = incarnation.checked_add(1) {
            self.raise_incarnation(next);
        }
    }

    /// Adopts a higher incarnation, persists it and queues it for gossip.
    pub(crate) fn raise_incarnation(&mut self, incarnation: u64) {
        let me = self.state.me;
        self.state.incarnation = incarnation;
        self.out.save(Delta { incarnation });
        self.out.note(ProtocolEvent::Other("lives, incarnation", [incarnation, 0]));

        let claim = Claim { incarnation, health: Health::Alive };
        let signature = Some(self.out.sign(incarnation));
        let old = self.state.member(me);
        self.state
            .members
            .insert(me, Member { claim, signature, suspicion_deadline: NO_EXPIRY, ..old });
        self.queue_gossip(me);
    }

    /// Records a claim about the status of `node`, and queues it for gossip, unless the claim
    /// already held takes precedence. `signature` is that node's signature on the incarnation.
    pub(crate) fn update_member(
        &mut self,
        node: u16,
        claim: Claim,
        signature: Option<Signed<u64>>,
    ) {
        let old = self.state.member(node);
        if claim <= old.claim {
            return;
        }

        self.remove_from_health_index(node, &old);
        let expiry_period = self.add_to_health_index(node, claim.health);
        self.state
            .members
            .insert(node, Member { claim, signature, suspicion_deadline: expiry_period, ..old });

        if claim.health != old.claim.health {
            self.report_health_change(Address::Node(node), old.claim.health, claim.health);
        }
        self.queue_gossip(node);
    }

    /// Removes a member from the set of suspects or of dead members, according to its `old` status.
    fn remove_from_health_index(&mut self, node: u16, old: &Member) {
        match old.claim.health {
            Health::Alive => {}
            Health::Suspect => {
                self.state.suspects.remove(&(old.suspicion_deadline, node));
            }
            Health::Dead => {
                self.state.dead.remove(&node);
            }
        }
    }

    /// Adds a member to the set of suspects or of dead members, according to its new `health`.
    /// Returns the period in which its suspicion expires, or `NO_EXPIRY` if it is not suspected.
    fn add_to_health_index(&mut self, node: u16, health: Health) -> u64 {
        match health {
            Health::Alive => NO_EXPIRY,
            Health::Suspect => {
                let suspicion_timeout = self.swim.suspicion_timeout();
                let expiry_period = self.state.period + suspicion_timeout;
                self.state.suspects.insert((expiry_period, node));
                expiry_period
            }
            Health::Dead => {
                self.state.dead.insert(node);
                NO_EXPIRY
            }
        }
    }

    /// Records a change of status in the trace. Also remembers a refuted suspicion, which `handle`
    /// reports at the end of the event.
    fn report_health_change(&mut self, member: Address, old: Health, new: Health) {
        self.out.note(match new {
            Health::Alive => ProtocolEvent::Trusts(member),
            Health::Suspect => ProtocolEvent::Suspects(member),
            Health::Dead => ProtocolEvent::DeclaredDead(member),
        });
        if old == Health::Suspect && new == Health::Alive && self.swim.spec.suspicion {
            self.refuted_suspects.push(member);
        }
    }

    /// Declares dead the suspects whose suspicion timeout has expired.
    pub(crate) fn expire_suspects(&mut self) {
        while let Some((expiry_period, node)) = self.state.suspects.get_min().copied() {
            if expiry_period > self.state.period {
                return;
            }
            // Remove the member from `suspects` here, because `update_member` below may ignore the
            // update and leave it there. The loop would then never end.
            self.state.suspects.remove(&(expiry_period, node));
            let Member { claim, signature, .. } = self.state.member(node);
            self.out.decide(DecisionKind::timeout(Awaited::Refutation, Address::Node(node)));
            self.update_member(node, Claim { health: Health::Dead, ..claim }, signature);
        }
    }

    /// Marks a member that failed a probe as suspect, or as dead if suspicion is disabled.
    pub(crate) fn on_probe_failed(&mut self, node: u16) {
        let Member { claim, signature, .. } = self.state.member(node);
        self.out.decide(DecisionKind::timeout(Awaited::Ack, Address::Node(node)));
        let health = if self.swim.spec.suspicion { Health::Suspect } else { Health::Dead };
        self.update_member(node, Claim { health, ..claim }, signature);
    }

    /// Queues a member's status for gossip.
    fn queue_gossip(&mut self, node: u16) {
        self.set_gossip_count(node, Some(0));
    }

    /// Sets how many times the status of `node` has been gossiped. `None` removes that member
    /// from the gossip queue.
    fn set_gossip_count(&mut self, node: u16, times_sent: Option<u16>) {
        let Some(member) = self.state.members.get_mut(&node) else { return };
        if let Some(old_count) = member.replace_times_gossiped(times_sent) {
            self.state.gossip_queue.remove(&(old_count, node));
        }
        if let Some(times_sent) = times_sent {
            self.state.gossip_queue.insert((times_sent, node));
        }
    }

    /// Selects the membership updates to piggyback on a message to member `to`. If `to` is
    /// considered suspect or dead, that update comes first, so that `to` can refute it. The least
    /// gossiped updates follow.
    pub(crate) fn updates_for(&mut self, to: u16) -> SmallVec<MembershipUpdate, 1> {
        let mut updates = SmallVec::new();
        if self.state.health(to) != Health::Alive {
            updates.push(self.state.as_update(to));
        }
        if self.state.gossip_queue.is_empty() {
            return updates;
        }

        // Fill the remaining room from the queue. Each update leaves the queue once it has been
        // sent `retransmit_limit` times.
        let retransmit_limit = self.swim.tellings();
        let room = NEWS_MAX - updates.len();
        let picked: SmallVec<(u16, u16), NEWS_MAX> = self
            .state
            .gossip_queue
            .iter()
            .filter(|(_, node)| *node != to)
            .take(room)
            .copied()
            .collect();
        for (times_sent, node) in picked {
            updates.push(self.state.as_update(node));
            let is_finished = times_sent + 1 >= retransmit_limit;
            self.set_gossip_count(node, if is_finished { None } else { Some(times_sent + 1) });
        }
        updates
    }
}

/// Returns whether the incarnation is signed by the member it belongs to. Incarnation 0 needs no
/// signature.
fn has_valid_signature(update: &MembershipUpdate) -> bool {
    let incarnation = update.claim.incarnation;
    let owner = Address::Node(update.of);
    if incarnation == 0 {
        return true;
    }
    let Some(signature) = update.signature else { return false };
    signature.signer() == owner && *signature.value() == incarnation
}
