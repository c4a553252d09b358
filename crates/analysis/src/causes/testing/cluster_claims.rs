//! Checks the sentences about faulty nodes, quorums, leaders and elections.

use std::collections::BTreeSet;

use faultlab_sim::{
    Address, ClientReport, DiskFault, EventId, EventKind, FaultPrimitive as P, Lie, Outcome,
    ProcessState, ProtocolEvent, Rate, Role,
};

use super::conditions::Claim;
use crate::causes::conditions::impairment::Impairment;

impl Claim<'_> {
    /// Returns whether a fault that has had an effect impairs `node` in this way at `at`.
    pub(crate) fn is_impaired(&self, node: Address, impairment: Impairment, at: EventId) -> bool {
        let has = |is_cause: &dyn Fn(&P) -> bool| {
            self.trace.primitives(at).filter(|it| is_cause(it)).any(|it| {
                let (one, other) = it.groups();
                let is_withheld_from = matches!(it, P::Lie { lie: Lie::Withhold { from }, .. }
                    if impairment != Impairment::Byzantine && from.members().contains(&node));
                is_withheld_from
                    || other.into_iter().chain([one]).any(|it| it.members().contains(&node))
            })
        };
        let cuts = |it: &P| match it {
            P::Link { impairment, .. } => impairment.loss == Rate::ALWAYS,
            P::Omit { rate, .. } => *rate == Rate::ALWAYS,
            it => matches!(it, P::Lie { lie: Lie::Withhold { .. }, .. }),
        };
        match impairment {
            Impairment::Down => self.trace.life(node, at) == ProcessState::Down,
            Impairment::Paused => self.trace.life(node, at) == ProcessState::Paused,
            Impairment::DiskBlocked => {
                has(&|it| matches!(it, P::Write { fault: DiskFault::Hangs, .. }))
            }
            Impairment::SlowDisk => {
                has(&|it| matches!(it, P::Write { fault: DiskFault::Slow(_), .. }))
            }
            Impairment::Partitioned | Impairment::CannotSend | Impairment::CannotReceive => {
                has(&cuts)
            }
            Impairment::Withholds => {
                has(&|it| matches!(it, P::Lie { lie: Lie::Withhold { .. }, .. }))
            }
            Impairment::Byzantine => has(&|it| matches!(it, P::Lie { .. })),
            Impairment::Slow => has(&|it| matches!(it, P::Service { .. })),
            Impairment::LosesMessages => has(&|it| match it {
                P::Link { impairment, .. } => impairment.loss > Rate::NEVER,
                it => matches!(it, P::Omit { .. }),
            }),
            Impairment::SlowLinks => has(
                &|fault| matches!(fault, P::Link { impairment, .. } if impairment.delay.is_some()),
            ),
            Impairment::Gray => has(&|it| match it {
                P::Gray { rate, .. } | P::Reject { rate, .. } => *rate > Rate::NEVER,
                P::Link { from, to, .. } => {
                    [from, to].iter().any(|end| end.members().iter().all(|it| !it.is_node()))
                }
                _ => false,
            }),
        }
    }

    /// Checks an impairment for the whole of a state.
    fn stays(&self, node: Address, impairment: Impairment) -> bool {
        let links = self.trace.working_links(self.period.clone());
        let receivers = links.iter().filter(|(from, _)| *from == node).count();
        let senders = links.iter().filter(|(_, to)| *to == node).count();
        let size = self.trace.nodes().count();
        self.ends().iter().all(|at| self.is_impaired(node, impairment, *at))
            && match impairment {
                Impairment::CannotSend | Impairment::Withholds => (receivers + 1) * 2 <= size,
                Impairment::CannotReceive => (senders + 1) * 2 <= size,
                Impairment::Partitioned => receivers.max(senders) + 1 < size,
                _ => true,
            }
    }

    pub(crate) fn all_stay(&self, nodes: &[(Impairment, Address)]) -> bool {
        nodes.iter().all(|(impairment, node)| self.stays(*node, *impairment))
    }

    pub(crate) fn is(&self, impairment: Option<Impairment>) -> bool {
        impairment.is_none_or(|impairment| self.stays(self.node, impairment))
    }

    /// Returns, for each node, how many nodes exchanged messages with it during the state, itself
    /// included. The `excluded` nodes and the lock service do not count.
    fn group_sizes(&self, excluded: &[Address]) -> Vec<(Address, usize)> {
        let links = self.trace.working_links(self.period.clone());
        let lock = self.trace.scenario.characteristics(false).lock_service;
        let is_member = |node: &Address| {
            let is_outsider =
                self.trace.role(*node, self.record.id).is_some_and(|it| it.0 == Role::Listener);
            !excluded.contains(node) && Some(*node) != lock && !is_outsider
        };
        let members: Vec<Address> = self.trace.nodes().filter(is_member).collect();
        let size = |node: &Address| {
            let is_peer =
                |it: &&Address| links.contains(&(*node, **it)) && links.contains(&(**it, *node));
            (*node, 1 + members.iter().filter(is_peer).count())
        };
        members.iter().map(size).collect()
    }

    fn blocked_nodes(&self) -> Vec<Address> {
        let is_blocked =
            |node: &Address| self.is_impaired(*node, Impairment::DiskBlocked, self.record.id);
        self.trace.nodes().filter(is_blocked).collect()
    }

    pub(crate) fn quorum_is_lost(
        &self,
        reachable: usize,
        needed: usize,
        why: &[(Impairment, Address)],
    ) -> bool {
        reachable < needed
            && self.all_stay(why)
            && self.group_sizes(&self.blocked_nodes()).iter().all(|it| it.1 <= reachable.max(1))
    }

    pub(crate) fn quorum_needs(&self, impaired: &[(Impairment, Address)], needed: usize) -> bool {
        let excluded: Vec<Address> =
            impaired.iter().map(|it| it.1).chain(self.blocked_nodes()).collect();
        self.all_stay(impaired)
            && self.group_sizes(&excluded).iter().all(|(_, size)| *size < needed)
    }

    pub(crate) fn quorum_needs_link(
        &self,
        ends: (&[Address], &[Address]),
        is_lossy: bool,
        needed: usize,
    ) -> bool {
        let is_link = |it: &P| {
            matches!(it, P::Link { from, to, impairment } if (from.members(), to.members()) == ends
                && if is_lossy { impairment.loss > Rate::NEVER } else { impairment.delay.is_some() })
        };
        // A group that leaves out either end does not use the link.
        let avoids = |end: &[Address]| {
            let sizes = self.group_sizes(&[end, &self.blocked_nodes()].concat());
            sizes.iter().any(|(_, size)| *size >= needed)
        };
        self.ends().iter().all(|at| self.trace.primitives(*at).any(is_link))
            && !avoids(ends.0)
            && !avoids(ends.1)
    }

    fn keeps_role(&self, role: Role) -> bool {
        self.ends().iter().all(|at| self.trace.role(self.node, *at).is_some_and(|it| it.0 == role))
    }

    pub(crate) fn is_in_minority(
        &self,
        role: Option<Role>,
        reachable: usize,
        needed: usize,
    ) -> bool {
        let mut sizes = self.group_sizes(&self.blocked_nodes()).into_iter();
        reachable < needed
            && role.is_none_or(|role| self.keeps_role(role))
            && sizes.all(|(node, size)| node != self.node || size <= reachable)
    }

    pub(crate) fn are_too_many(&self, faulty: &[Address], tolerated: usize) -> bool {
        use Impairment::{Byzantine, DiskBlocked, Down, Partitioned, Paused};
        let is_faulty = |node: &Address| {
            let is = |it: &Impairment, at: &EventId| self.is_impaired(*node, *it, *at);
            let all = [Byzantine, Down, Paused, Partitioned, DiskBlocked];
            self.ends().iter().all(|at| all.iter().any(|it| is(it, at)))
        };
        faulty.len() > tolerated
            && tolerated == usize::from(self.trace.scenario.bound().byzantine)
            && faulty.iter().all(is_faulty)
    }

    pub(crate) fn majorities_can_miss(&self, own: &[Address], other: &[Address]) -> bool {
        let has_led = |node| self.trace.roles(node, self.record.id).any(|it| it.0 == Role::Leader);
        let all = own.iter().chain(other).collect::<BTreeSet<_>>().len();
        has_led(self.node) && has_led(self.peer) && own.len() / 2 + other.len() / 2 + 2 <= all
    }

    pub(crate) fn campaigns_although_removed(&self) -> bool {
        let number = self.node.index() as u64 + 1;
        let is_removed = self.trace.all_notes(self.record.id).any(|(_, note)| {
            matches!(note, ProtocolEvent::Other(did, [node, _])
                if did.starts_with("removes") && *node == number)
        });
        let was_outside =
            self.trace.roles(self.node, self.record.id).any(|it| it.0 == Role::Listener);
        matches!(self.note_by(self.node), Some(ProtocolEvent::Role { role: Role::Candidate, .. }))
            && (is_removed || was_outside)
    }

    pub(crate) fn role_is_impaired(&self, role: Role, impairment: Impairment) -> bool {
        let is_permanent = matches!(role, Role::Coordinator | Role::Member);
        let others_begin = self.trace.between(self.period.clone()).iter().any(|it| {
            matches!(it.what, EventKind::Noted(ProtocolEvent::TransactionBegan { .. }))
                && it.who != Some(self.node)
        });
        let has_role = self.trace.roles(self.node, self.record.id).any(|it| it.0 == role);
        self.stays(self.node, impairment)
            && !others_begin
            && if is_permanent { has_role || role == Role::Member } else { self.keeps_role(role) }
    }

    pub(crate) fn crashes(&self) -> bool {
        self.is_at(self.node) && self.record.what == EventKind::StateChanged(ProcessState::Down)
    }

    /// Returns whether another node becomes leader before the next fault ends or the node stops.
    fn is_replaced_while_impaired(&self) -> bool {
        let later = self.trace.records[self.record.id.0 as usize..].iter();
        later.take_while(|it| !matches!(it.what, EventKind::Healed(_) | EventKind::StateChanged(_))).any(|it| {
            matches!(it.what, EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_leader_or_primary())
                && it.who != Some(self.node)
        })
    }

    pub(crate) fn is_heard_and_kept(&self, is_temporary: bool) -> bool {
        let led = |node| {
            self.trace
                .roles(node, self.record.id)
                .filter(|it| it.0.is_leader_or_primary())
                .map(|it| it.1)
                .max()
        };
        let is_suspected = || {
            self.trace
                .all_notes(self.record.id)
                .any(|(_, it)| *it == ProtocolEvent::Suspects(self.node))
        };
        matches!(self.record.what, EventKind::Delivered { from, .. } if from == self.node)
            && self.trace.nodes().all(|other| led(other) <= led(self.node))
            && (self.label.is_empty() || !is_suspected())
            && (is_temporary || !self.is_replaced_while_impaired())
    }

    pub(crate) fn is_elected(&self, role: Role, epoch: u64, voters: &[Address]) -> bool {
        let vote = ProtocolEvent::Voted { epoch, candidate: self.node };
        let has_led = || self.trace.roles(self.peer, self.record.id).any(|it| it.0 == role);
        self.note_by(self.node) == Some(&ProtocolEvent::Role { role, epoch })
            && (self.peer == Address::Node(0) || has_led())
            && voters.iter().all(|voter| {
                let votes = self.trace.notes(*voter, self.record.id).filter(|note| *note.1 == vote);
                let Some(cast) = votes.map(|(record, _)| record.id).min() else { return false };
                *voter == self.node || self.has_heard_since(*voter, cast)
            })
    }

    fn has_heard_since(&self, sender: Address, since: EventId) -> bool {
        self.trace.between(since..self.record.id).iter().any(|record| {
            record.who == Some(self.node)
                && matches!(record.what, EventKind::Delivered { from, .. } if from == sender)
        })
    }

    pub(crate) fn serves_when_deposed(&self, role: (Role, u64), successor_epoch: u64) -> bool {
        let sent = self.trace.cause(self.record).and_then(|delivered| self.trace.cause(delivered));
        let is_result = matches!(
            self.record.what,
            EventKind::Client(ClientReport::Returned {
                outcome: Outcome::Written | Outcome::Read(_),
                ..
            })
        );
        sent.is_some_and(|sent| {
            sent.who == Some(self.node)
                && self.trace.role(self.node, sent.id) == Some(role)
                && self.trace.roles(self.peer, sent.id).any(|it| it == (role.0, successor_epoch))
        }) && is_result
            && successor_epoch > role.1
    }
}
