//! Shows the votes, pre-commits, decisions and locks of one transaction.
//!
//! `Transactions` builds the diagram, as it does for two-phase commit. This file tells it where to
//! find each node's state.

use faultlab_sim::CallId;

use super::{CoordinatorState, State, ThreePhaseCommit};
use crate::protocols::common::diagram::{Cell, Diagram, nodes_that};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::transaction_diagram::Transactions;

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<ThreePhaseCommit>()?;
    let protocol = states.protocol();
    let coordinator = protocol.spec.coordinator.node()?;
    let coordinator_state = states.state(coordinator);
    let undecided = &coordinator_state.undecided;
    let transactions = Transactions {
        coordinator,
        undecided: undecided.keys().copied().collect(),
        progress: &|transaction| progress_cell(protocol, coordinator_state, transaction),
        reported_outcomes: coordinator_state.reported_outcomes(),
        records: &|node| &states.state(node).records,
        deferred_events: &|node| &states.state(node).deferred_events,
        describe_recovery: &|transaction| describe_takeover(moment, transaction),
        rule: "A pre-commit says that all voted yes, so participants can finish without the \
               coordinator.",
    };
    Some(transactions.diagram(moment))
}

/// Shows how many votes or pre-commit acks the coordinator has, if the transaction is undecided.
fn progress_cell(
    protocol: &ThreePhaseCommit,
    coordinator: &State,
    transaction: CallId,
) -> Option<Cell> {
    let (replies, label) = match coordinator.undecided.get(&transaction)? {
        CoordinatorState::Voting(voters) => (voters, "yes votes"),
        CoordinatorState::PreCommitting(acked) => (acked, "acks"),
    };
    let needed = usize::from(protocol.participant_count());
    Some(Cell::Votes { have: replies.len(), needed, label: label.to_owned() })
}

/// Names the participants that act as the transaction's backup coordinator, if any.
fn describe_takeover(moment: &Moment<'_>, transaction: CallId) -> Option<String> {
    let states = moment.states::<ThreePhaseCommit>()?;
    let is_backup = |node: &u16| states.state(*node).backup_coordinators.contains_key(&transaction);
    let backups: Vec<u16> = moment.correct_nodes().filter(is_backup).collect();
    (!backups.is_empty()).then(|| nodes_that(&backups, ["takes over.", "take over."]))
}
