//! Precedence and dissemination of SWIM's membership updates.
//!
//! An update carries a `Claim` that a member is alive, suspect or dead in some incarnation, and a
//! `seal`, which is that member's signature on the incarnation. The greater claim wins, and joins
//! the gossip queue (`State::news`). `Member::told` counts how often it has been sent since.
//!
//! An *incarnation* is a number that a member raises to refute a claim about itself. Claims are
//! ordered by incarnation, and then as alive < suspect < dead. `Member::over` is the period in
//! which a suspicion expires.

use smallvec::SmallVec;

use super::NEWS_MAX;
use super::message::{Claim, Health, MembershipUpdate};
use super::probing::Step;
use super::state::{Delta, Member};
use crate::mechanisms::rules::REPEAT_REFUTATION;
use crate::sim::{Address, Awaited, DecisionKind, ProtocolEvent, Signed};

impl Step<'_> {
    /// Applies the membership updates piggybacked on a message.
    pub fn apply_updates(&mut self, from: Address, updates: &[MembershipUpdate]) {
        for update in updates {
            // Skip an update about a node that is not in the group.
            if !(1..=self.swim.nodes).contains(&update.of) {
                continue;
            }
            if update.of == self.state.me {
                self.on_update_about_self(from, update);
                continue;
            }

            let mut claim = update.claim;
            if self.swim.spec.incarnation_signatures {
                if !has_valid_signature(update) {
                    self.reject_unsigned(from);
                    continue;
                }
                // Downgrade another member's report of a death to a suspicion, so that the accused
                // member can refute it if it is alive.
                claim.health = claim.health.min(Health::Suspect);
            }
            self.update_member(update.of, claim, update.seal);
        }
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
            // it again, unless it is still queued or the `REPEAT_REFUTATION` rule is off.
            let is_queued = self.state.member(me).told.is_some();
            if !is_queued && self.out.follows(REPEAT_REFUTATION) {
                self.queue_gossip(me);
            }
        } else if let Some(next) = incarnation.checked_add(1) {
            self.raise_incarnation(next);
        }
    }

    /// Adopts a higher incarnation, persists it and queues it for gossip.
    pub fn raise_incarnation(&mut self, incarnation: u64) {
        let me = self.state.me;
        self.state.incarnation = incarnation;
        self.out.save(Delta { incarnation });
        self.out.note(ProtocolEvent::Other("lives, incarnation", [incarnation, 0]));

        let claim = Claim { incarnation, health: Health::Alive };
        let seal = Some(self.out.sign(incarnation));
        let times_sent = self.state.member(me).told;
        self.state.members.insert(me, Member { claim, seal, over: 0, told: times_sent });
        self.queue_gossip(me);
    }

    /// Records a claim about the status of `node`, and queues it for gossip, unless the claim
    /// already held takes precedence.
    pub fn update_member(&mut self, node: u16, claim: Claim, seal: Option<Signed<u64>>) {
        let old = self.state.member(node);
        if claim <= old.claim {
            return;
        }

        // Move the member between the `suspects` and `dead` indexes to match its new status.
        if old.claim.health == Health::Suspect {
            self.state.suspects.remove(&(old.over, node));
        } else if old.claim.health == Health::Dead {
            self.state.dead.remove(&node);
        }
        let mut expiry_period = 0;
        if claim.health == Health::Suspect {
            let suspicion_timeout = self.swim.patience();
            expiry_period = self.state.period + suspicion_timeout;
            self.state.suspects.insert((expiry_period, node));
        } else if claim.health == Health::Dead {
            self.state.dead.insert(node);
        }
        self.state
            .members
            .insert(node, Member { claim, seal, over: expiry_period, told: old.told });

        if claim.health != old.claim.health {
            self.report_health_change(Address::Node(node), old.claim.health, claim.health);
        }
        self.queue_gossip(node);
    }

    /// Records a change of status in the trace, where `Buries` means "declares dead". Also
    /// remembers a refuted suspicion, which `handle` reports at the end of the event.
    fn report_health_change(&mut self, member: Address, old: Health, new: Health) {
        self.out.note(match new {
            Health::Alive => ProtocolEvent::Trusts(member),
            Health::Suspect => ProtocolEvent::Suspects(member),
            Health::Dead => ProtocolEvent::Buries(member),
        });
        if old == Health::Suspect && new == Health::Alive && self.swim.spec.suspicion {
            self.refuted_suspects.push(member);
        }
    }

    /// Declares dead the suspects whose suspicion timeout has expired.
    pub fn expire_suspects(&mut self) {
        while let Some((expiry_period, node)) = self.state.suspects.get_min().copied() {
            if expiry_period > self.state.period {
                return;
            }
            // Remove the member from `suspects` here, because `update_member` below may ignore the
            // update and leave it there. The loop would then never end.
            self.state.suspects.remove(&(expiry_period, node));
            let Member { claim, seal, .. } = self.state.member(node);
            self.out.decide(DecisionKind::timeout(Awaited::Refutation, Address::Node(node)));
            self.update_member(node, Claim { health: Health::Dead, ..claim }, seal);
        }
    }

    /// Marks a member that failed a probe as suspect, or as dead if suspicion is disabled.
    pub fn on_probe_failed(&mut self, node: u16) {
        let Member { claim, seal, .. } = self.state.member(node);
        self.out.decide(DecisionKind::timeout(Awaited::Ack, Address::Node(node)));
        let health = if self.swim.spec.suspicion { Health::Suspect } else { Health::Dead };
        self.update_member(node, Claim { health, ..claim }, seal);
    }

    /// Queues a member's status for gossip.
    fn queue_gossip(&mut self, node: u16) {
        self.set_gossip_count(node, Some(0));
    }

    /// Sets how many times the status of `node` has been gossiped. `None` removes that member
    /// from the gossip queue.
    fn set_gossip_count(&mut self, node: u16, times_sent: Option<u16>) {
        let Some(member) = self.state.members.get_mut(&node) else { return };
        if let Some(old_count) = std::mem::replace(&mut member.told, times_sent) {
            self.state.news.remove(&(old_count, node));
        }
        if let Some(times_sent) = times_sent {
            self.state.news.insert((times_sent, node));
        }
    }

    /// Selects the membership updates to piggyback on a message to member `to`. If `to` is
    /// considered suspect or dead, that update comes first, so that `to` can refute it. The least
    /// gossiped updates follow.
    pub fn updates_for(&mut self, to: u16) -> SmallVec<[MembershipUpdate; 1]> {
        let mut updates = SmallVec::new();
        if self.state.health(to) != Health::Alive {
            updates.push(self.state.as_news(to));
        }
        if self.state.news.is_empty() {
            return updates;
        }

        // Fill the remaining room from the queue. Each update leaves the queue once it has been
        // sent `retransmit_limit` times.
        let retransmit_limit = self.swim.tellings();
        let room = NEWS_MAX - updates.len();
        let picked: SmallVec<[(u16, u16); NEWS_MAX]> =
            self.state.news.iter().filter(|(_, node)| *node != to).take(room).copied().collect();
        for (times_sent, node) in picked {
            updates.push(self.state.as_news(node));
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
    incarnation == 0
        || update.seal.is_some_and(|seal| seal.signer() == owner && *seal.value() == incarnation)
}
