//! Event triggers for faults, and target groups that are resolved at run time.
//!
//! A fault with a `Trigger`, such as "after the second vote", is *deferred*: injecting it only adds
//! it to the kernel's `awaiting_trigger` list. The kernel passes the events of nodes and clients to
//! the `check_*_triggers` methods, which count down each matching trigger, and start the fault at
//! zero.

use serde::{Deserialize, Serialize};

use super::fault_primitive::{FaultId, Plan};
use crate::address::Address;
use crate::client::{ClientReport, Outcome};
use crate::kernel::Kernel;
use crate::kernel::schedule::pending_event::PendingEvent;
use crate::model::node_runtime_state::ProcessState;
use crate::protocol::trace_events::ProtocolEvent;
use crate::trace::EventId;

/// An event that can trigger a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum TriggerEvent {
    /// A node votes for another, or votes yes on a transaction.
    Votes,
    /// A node becomes leader.
    #[serde(rename = "Leads")]
    BecomesLeader,
    /// The leader appends a log entry or begins a transaction.
    Proposes,
    /// The leader learns that a log entry or a transaction is committed. While there is no leader,
    /// a commit on any node triggers the fault.
    Commits,
    /// A node suspects another.
    Suspects,
    /// A client receives an acknowledgement of a write.
    Acknowledged,
    /// A client retries a request.
    Retries,
    /// A node restarts after a crash.
    Returns,
}

impl TriggerEvent {
    /// Returns a display phrase for the event, such as `a node votes`.
    pub const fn phrase(self) -> &'static str {
        match self {
            TriggerEvent::Votes => "a node votes",
            TriggerEvent::BecomesLeader => "a node becomes leader",
            TriggerEvent::Proposes => "the leader proposes",
            TriggerEvent::Commits => "the leader commits",
            TriggerEvent::Suspects => "a node suspects another",
            TriggerEvent::Acknowledged => "a write is acknowledged",
            TriggerEvent::Retries => "a client retries",
            TriggerEvent::Returns => "a node restarts",
        }
    }
}

/// The condition that a fault waits for before it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Trigger {
    /// The event to wait for.
    pub event: TriggerEvent,
    /// How many times the event must occur after the fault is injected.
    pub times: u32,
}

/// A group of fault targets described by role, such as two followers, and resolved to nodes when
/// the fault is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Choice {
    /// The leader and this many other nodes.
    LeaderAnd(u16),
    /// This many nodes other than the leader.
    Followers(u16),
    /// This many nodes that voted for the leader, or voted yes on the last transaction.
    Voters(u16),
}

impl Choice {
    /// Returns whether the choice can select more than one node.
    pub const fn is_many(self) -> bool {
        !matches!(self, Choice::LeaderAnd(0) | Choice::Followers(1) | Choice::Voters(1))
    }
}

/// An injected fault that is waiting for its trigger.
#[derive(Clone, Debug)]
pub(crate) struct AwaitingTrigger {
    pub fault: FaultId,
    /// The trace record of the injection.
    pub injected: EventId,
    /// The event that the fault is waiting for, and how many more times it must occur.
    pub remaining: Trigger,
    pub plan: Plan,
}

/// A node's most recent vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Vote {
    /// A vote for this candidate.
    For(Address),
    /// A yes vote on a transaction.
    Yes,
}

impl ProtocolEvent {
    /// Returns the vote that this event reports, if any.
    pub(crate) const fn vote(&self) -> Option<Vote> {
        match self {
            ProtocolEvent::Voted { candidate, .. } => Some(Vote::For(*candidate)),
            ProtocolEvent::TransactionVoted { yes: true, .. } => Some(Vote::Yes),
            _ => None,
        }
    }
}

impl Kernel {
    /// Counts a protocol event from node `me`, such as a vote or a commit, towards the triggers of
    /// deferred faults. A deferred fault starts once its trigger event has occurred often enough.
    pub(crate) fn check_node_triggers(&mut self, me: Address, event: &ProtocolEvent) {
        if self.awaiting_trigger.is_empty() {
            return;
        }
        let trigger = match event {
            // A candidate's vote for itself does not count.
            ProtocolEvent::Voted { candidate, .. } if *candidate != me => TriggerEvent::Votes,
            ProtocolEvent::TransactionVoted { yes: true, .. } => TriggerEvent::Votes,
            ProtocolEvent::Role { role, .. } if role.is_leading() => TriggerEvent::BecomesLeader,
            ProtocolEvent::Appended { .. } | ProtocolEvent::TransactionBegan { .. } => {
                TriggerEvent::Proposes
            }
            ProtocolEvent::Decided { .. }
            | ProtocolEvent::TransactionEnded { commit: true, .. } => TriggerEvent::Commits,
            ProtocolEvent::Suspects(_) => TriggerEvent::Suspects,
            _ => return,
        };

        // Followers report appends and commits too, so while there is a leader, count only its own.
        // An equivocating node runs a second instance, which `public_address` maps back to the
        // node.
        if matches!(trigger, TriggerEvent::Proposes | TriggerEvent::Commits)
            && self.leader().is_some_and(|leader| leader != self.public_address(me))
        {
            return;
        }
        self.count_trigger(trigger);
    }

    /// If a client reports a retry or an acknowledged write, counts it towards the triggers of
    /// deferred faults. A deferred fault starts once its trigger event has occurred often enough.
    pub(crate) fn check_client_triggers(&mut self, report: &ClientReport) {
        match report {
            ClientReport::Retried { .. } => self.count_trigger(TriggerEvent::Retries),
            ClientReport::Returned { outcome: Outcome::Written, .. } => {
                self.count_trigger(TriggerEvent::Acknowledged);
            }
            _ => {}
        }
    }

    /// Counts one occurrence of `event` for each deferred fault that is waiting for it. If this was
    /// the last occurrence that a fault needed, the fault starts after the events already queued
    /// for this instant.
    pub(crate) fn count_trigger(&mut self, event: TriggerEvent) {
        for awaited in &mut self.awaiting_trigger {
            if awaited.remaining.event == event {
                awaited.remaining.times = awaited.remaining.times.saturating_sub(1);
            }
        }

        let triggered =
            self.awaiting_trigger.extract_if(.., |awaited| awaited.remaining.times == 0);
        for AwaitingTrigger { fault, injected, plan, .. } in triggered {
            let pending = PendingEvent::StartFault { fault, injected, plan: Box::new(plan) };
            self.queue.push(self.now, pending);
        }
    }

    /// Returns the nodes that match `choice` now, such as two followers. Crashed nodes are skipped.
    /// Returns `None` if there is no leader or no node matches.
    pub(crate) fn resolve_choice(&self, choice: Choice) -> Option<Vec<Address>> {
        let leader = self.leader()?;
        let followers = (1..=self.node_count as u16).map(Address::Node).filter(|node| {
            self.nodes[node.index()].process_state != ProcessState::Down && *node != leader
        });
        let chosen: Vec<Address> = match choice {
            Choice::LeaderAnd(others) => {
                std::iter::once(leader).chain(followers.take(usize::from(others))).collect()
            }
            Choice::Followers(count) => followers.take(usize::from(count)).collect(),
            Choice::Voters(count) => followers
                .filter(|node| match self.nodes[node.index()].last_vote {
                    Some(Vote::For(candidate)) => candidate == leader,
                    Some(Vote::Yes) => true,
                    None => false,
                })
                .take(usize::from(count))
                .collect(),
        };
        (!chosen.is_empty()).then_some(chosen)
    }
}
