//! State of a SWIM member: its membership view, gossip queue and probe order.
//!
//! In each protocol *period*, a member *probes* (pings) one peer. A peer that does not respond is
//! suspected, and later declared dead. It can refute either by raising its *incarnation* number.
//! `State::members` is the view itself. `suspects`, `dead` and the gossip queue (`gossip_queue`)
//! are indexes into it.

use std::sync::Arc;

use faultlab_sim::Signed;
use imbl::{OrdMap, OrdSet};

use super::message::{Claim, Health, MembershipUpdate};

/// What this node believes about one member of the group. The default is alive at incarnation 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Member {
    /// The incarnation and status currently believed for this member.
    pub claim: Claim,
    /// The member's signature on its incarnation number. `None` while the incarnation is still 0.
    pub signature: Option<Signed<u64>>,
    /// For a suspected member, the number of the protocol period in which the suspicion expires.
    /// The member is declared dead at the start of that period.
    pub suspicion_deadline: u64,
    /// Number of times this member's status has been gossiped, or `None` if it is not in the gossip
    /// queue.
    pub gossip_count: Option<u16>,
}

impl Member {
    /// Sets [`Member::gossip_count`], and returns the old value.
    pub(super) const fn replace_times_gossiped(&mut self, times: Option<u16>) -> Option<u16> {
        std::mem::replace(&mut self.gossip_count, times)
    }

    /// Returns whether this member's status is in the gossip queue.
    pub(super) const fn is_queued_for_gossip(&self) -> bool {
        self.gossip_count.is_some()
    }
}

/// A probe in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Probe {
    /// The member being probed.
    pub target: u16,
    /// Whether an ack has arrived.
    pub(crate) answered: bool,
}

/// A member's persistent state, which is only its incarnation number. After a restart, the member
/// uses a higher number to override gossip that it is suspect or dead.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    /// The highest incarnation used.
    pub(crate) incarnation: u64,
}

/// A write of the incarnation to persistent state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Delta {
    /// The new incarnation.
    pub(crate) incarnation: u64,
}

/// Volatile state of a member.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// This member's ID.
    pub(crate) me: u16,
    /// This member's incarnation.
    pub(crate) incarnation: u64,

    // This member's view of the group's membership.
    /// The members, possibly including this one, whose status differs from the default. The default
    /// is alive at incarnation 0.
    pub(crate) members: OrdMap<u16, Member>,
    /// The suspected members, as (period in which the suspicion expires, member ID), soonest first.
    pub(crate) suspects: OrdSet<(u64, u16)>,
    /// Members declared dead.
    pub(crate) dead: OrdSet<u16>,

    // State for gossiping membership updates.
    /// The members whose status is still being gossiped, as (times sent, member ID), least sent
    /// first.
    pub(crate) gossip_queue: OrdSet<(u16, u16)>,

    // State for probing other members.
    /// Number of the current period, also used as the probe number. It counts from 0 in the first
    /// boot, and from a higher number after each restart.
    pub(crate) period: u64,
    /// The current period's probe.
    pub probe: Option<Probe>,
    /// Round-robin probe order, reshuffled after each pass.
    pub(crate) order: Arc<[u16]>,
    /// Index in `order` of the next target.
    pub(crate) next_target: usize,
    /// Number of finished probes.
    pub probes: u64,
    /// Number of probes that got no ack.
    pub unanswered: u64,
    /// Number of messages sent.
    pub sent: u64,
}

impl State {
    /// Creates the initial state, in which all members are alive.
    pub(crate) fn new(me: u16) -> State {
        State {
            me,
            incarnation: 0,
            members: OrdMap::new(),
            suspects: OrdSet::new(),
            dead: OrdSet::new(),
            gossip_queue: OrdSet::new(),
            period: 0,
            probe: None,
            order: Arc::from([]),
            next_target: 0,
            probes: 0,
            unanswered: 0,
            sent: 0,
        }
    }

    /// Returns what this member believes about `node`.
    pub(crate) fn member(&self, node: u16) -> Member {
        self.members.get(&node).copied().unwrap_or_default()
    }

    /// Returns whether a member is declared dead.
    pub(crate) fn is_dead(&self, node: u16) -> bool {
        !self.dead.is_empty() && self.dead.contains(&node)
    }

    /// Returns a member's current status as a membership update.
    pub(crate) fn as_update(&self, node: u16) -> MembershipUpdate {
        let member = self.member(node);
        MembershipUpdate { of: node, claim: member.claim, signature: member.signature }
    }

    /// Returns whether this member believes `node` to be alive, suspect or dead.
    pub fn health(&self, node: u16) -> Health {
        self.member(node).claim.health
    }

    /// Returns the next member in the probe order and advances past it, or `None` at the end.
    pub(super) fn next_in_probe_order(&mut self) -> Option<u16> {
        let next_index = &mut self.next_target;
        let node = *self.order.get(*next_index)?;
        *next_index += 1;
        Some(node)
    }

    /// Starts a new pass through the members, in the given order.
    pub(super) fn restart_probe_order(&mut self, order: Arc<[u16]>) {
        self.order = order;
        self.next_target = 0;
    }

    /// Returns an invariant that this state violates, if any.
    pub(super) fn broken_invariant(&self) -> Option<&'static str> {
        let alive_now = Claim { incarnation: self.incarnation, health: Health::Alive };
        if self.member(self.me).claim != alive_now {
            return Some("a member holds itself to be alive, in its current incarnation");
        }
        for (node, member) in &self.members {
            let health = member.claim.health;
            let expiry_period = member.suspicion_deadline;
            let will_expire =
                expiry_period > self.period && self.suspects.contains(&(expiry_period, *node));
            if will_expire != (health == Health::Suspect) {
                return Some("exactly the suspects have a suspicion timeout running");
            }
            if self.is_dead(*node) != (health == Health::Dead) {
                return Some("exactly the dead members are left out of the probes");
            }
            if member.gossip_count.is_some_and(|count| !self.gossip_queue.contains(&(count, *node)))
            {
                return Some("an update that is still to be gossiped is in the queue");
            }
        }
        None
    }
}
