//! The two-phase commit diagram: a table of the votes, decisions and locks of one transaction.
//!
//! Three-phase commit shows the same table, so `Transactions` builds it. This file only tells it
//! where two-phase commit keeps each piece of state.

use faultlab_sim::CallId;

use super::{State, TwoPhaseCommit};
use crate::protocols::common::diagram::{Cell, Diagram, Tone};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::transaction_diagram::Transactions;

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<TwoPhaseCommit>()?;
    let protocol = states.protocol();
    let coordinator = protocol.spec.coordinator.node()?;
    let state = states.state(coordinator);
    let transactions = Transactions {
        coordinator,
        undecided: state.active.keys().copied().collect(),
        progress: &|transaction| coordinator_progress(protocol, state, transaction),
        reported_outcomes: state.reported_outcomes(),
        records: &|node| &states.state(node).records,
        deferred_events: &|node| &states.state(node).deferred_events,
        // Unlike in three-phase commit, the participants cannot replace a silent coordinator.
        describe_recovery: &|_| None,
        rule: "The coordinator commits only if every participant votes yes.",
    };
    Some(transactions.diagram(moment))
}

/// Shows the YES votes that the coordinator has counted, or a commit that awaits acknowledgements.
fn coordinator_progress(
    protocol: &TwoPhaseCommit,
    state: &State,
    transaction: CallId,
) -> Option<Cell> {
    if let Some(active) = state.active.get(&transaction) {
        let needed = usize::from(protocol.participant_count());
        return Some(Cell::Votes { have: active.yes.len(), needed, label: "yes votes".to_owned() });
    }
    state.committed.contains_key(&transaction).then(|| Cell::of(Tone::Good, "committed"))
}
