//! Model checks of atomic commitment: two-phase and three-phase commit.

use faultlab_protocols::protocols::common::transaction_participant::{Phase, Prepared};
use faultlab_protocols::protocols::three_phase_commit::{
    self, ThreePhaseCommit, ThreePhaseCommitSpec,
};
use faultlab_protocols::protocols::two_phase_commit::{self, TwoPhaseCommit, TwoPhaseCommitSpec};

use crate::model::{Limits, ModelSpec, Pace};
use crate::{Search, assert_safe, assert_violates, write};

const PROPERTIES: &[&str] = &["AC1 agreement", "AC2 no reversal", "AC3 unanimity"];
/// The atomic commitment properties to check in a model without faults. They include AC4 (no
/// needless abort). With faults, AC4 depends on how long ago a fault ended, and a model has no
/// clock to tell that.
const WITHOUT_FAULTS: &[&str] =
    &["AC1 agreement", "AC2 no reversal", "AC3 unanimity", "AC4 no needless abort"];

/// Builds a two-phase commit model with a coordinator, two participants and one transaction.
fn two_phase_model(spec: TwoPhaseCommitSpec) -> ModelSpec<TwoPhaseCommit> {
    ModelSpec {
        calls: vec![(vec![1], write(10))],
        limits: Limits { timeouts: 2, crashes: 1, losses: 0 },
        ..ModelSpec::new(TwoPhaseCommit::new(3, spec), 3, PROPERTIES)
    }
}

/// Returns two-phase commit settings in which the second participant votes NO.
fn refused() -> TwoPhaseCommitSpec {
    TwoPhaseCommitSpec { refuses: 2, ..TwoPhaseCommitSpec::default() }
}

/// Explores every order of messages, any two timeouts, and one crash or one lost message.
#[test]
#[ignore = "slow"]
fn two_phase_commit_is_atomic() {
    let model = two_phase_model(TwoPhaseCommitSpec::default());
    assert_safe("2pc", model.clone(), 130_000);
    let limits = Limits { timeouts: 2, crashes: 0, losses: 1 };
    assert_safe("2pc, a lost message", ModelSpec { limits, ..model }, 15_000);
}

/// Two transactions write the same key. A participant may therefore have to vote NO on one of them,
/// and the model explores each case.
#[test]
#[ignore = "slow"]
fn two_phase_commit_is_atomic_with_conflicting_transactions() {
    let calls = vec![(vec![1], write(10)), (vec![1], write(20))];
    let limits = Limits { timeouts: 1, ..Limits::default() };
    let two = two_phase_model(TwoPhaseCommitSpec::default());
    assert_safe(
        "2pc, two",
        ModelSpec { calls, limits, properties: WITHOUT_FAULTS.to_vec(), ..two },
        60_000,
    );
}

/// The request arrives twice, with any timeouts and crashes between the two copies.
#[test]
#[ignore = "slow"]
fn two_phase_commit_is_atomic_with_a_duplicated_request() {
    let protocol = TwoPhaseCommit::new(2, TwoPhaseCommitSpec::default());
    let limits = Limits { timeouts: 2, crashes: 2, losses: 0 };
    let single = two_phase_model(TwoPhaseCommitSpec::default());
    let model = ModelSpec { protocol, nodes: 2, limits, repeats_last_call: true, ..single };
    assert_safe("2pc, a duplicated request", model, 1_000);
}

#[test]
#[ignore = "slow"]
fn two_phase_commit_is_unsafe_if_a_log_is_lost() {
    for property in ["AC1 agreement", "AC2 no reversal"] {
        let model =
            ModelSpec { wipes_disk: true, ..two_phase_model(TwoPhaseCommitSpec::default()) };
        assert_violates("2pc, lost log", model, Search::BreadthFirst, property);
    }
}

#[test]
#[ignore = "slow"]
fn two_phase_commit_is_unsafe_with_a_byzantine_coordinator_or_heuristics() {
    let byzantine =
        ModelSpec { byzantine_nodes: &[1], ..two_phase_model(TwoPhaseCommitSpec::default()) };
    assert_violates("2pc, a liar", byzantine, Search::BreadthFirst, "AC1 agreement");
    let guesses = TwoPhaseCommitSpec { heuristic: true, heuristic_after_requests: 1, ..refused() };
    assert_violates(
        "2pc, a guess",
        two_phase_model(guesses),
        Search::BreadthFirst,
        "AC1 agreement",
    );
}

#[test]
fn two_phase_coordinator_that_misreads_votes_is_detected() {
    let takes_no_for_yes = |msg: &mut _| {
        if let two_phase_commit::Message::Vote(_, yes) = msg {
            *yes = true;
        }
    };
    let model = ModelSpec { alter_message: takes_no_for_yes, ..two_phase_model(refused()) };
    assert_violates("2pc, NO is YES", model, Search::BreadthFirst, "AC3 unanimity");
    let takes_yes_for_no = |msg: &mut _| {
        if let two_phase_commit::Message::Vote(_, yes) = msg {
            *yes = false;
        }
    };
    let calm =
        ModelSpec { limits: Limits::default(), ..two_phase_model(TwoPhaseCommitSpec::default()) };
    let model = ModelSpec { alter_message: takes_yes_for_no, ..calm };
    assert_violates("2pc, YES is NO", model, Search::BreadthFirst, "AC4 no needless abort");
}

/// Builds a three-phase commit model with a coordinator, two participants and one transaction.
/// Message delays are bounded, so a timeout implies that a node has crashed.
fn three_phase_model() -> ModelSpec<ThreePhaseCommit> {
    ModelSpec {
        calls: vec![(vec![1], write(10))],
        limits: Limits { timeouts: 3, crashes: 2, losses: 0 },
        timing: Pace::Patient,
        ..ModelSpec::new(ThreePhaseCommit::new(3, ThreePhaseCommitSpec::default()), 3, PROPERTIES)
    }
}

/// Checks three-phase commit with up to three timeouts and two crashes, which may include the
/// coordinator's. With two participants, the test explores every message order. With three
/// participants, it delivers messages in synchronous rounds.
#[test]
#[ignore = "slow"]
fn three_phase_commit_is_atomic() {
    assert_safe("3pc", three_phase_model(), 300_000);
    let four = ThreePhaseCommit::new(4, ThreePhaseCommitSpec::default());
    let rounds =
        ModelSpec { protocol: four, nodes: 4, timing: Pace::Lockstep, ..three_phase_model() };
    assert_safe("3pc, four in rounds", rounds, 400_000);
}

/// Two transactions conflict on one key. A participant rejects whichever arrives second.
#[test]
#[ignore = "slow"]
fn three_phase_commit_is_atomic_with_conflicting_transactions() {
    let calls = vec![(vec![1], write(10)), (vec![1], write(20))];
    let limits = Limits { timeouts: 2, ..Limits::default() };
    assert_safe(
        "3pc, two",
        ModelSpec { calls, limits, properties: WITHOUT_FAULTS.to_vec(), ..three_phase_model() },
        3_000,
    );
}

/// Three-phase commit assumes bounded message delays. Both late and lost messages must therefore be
/// able to violate agreement.
#[test]
#[ignore = "slow"]
fn three_phase_commit_is_unsafe_with_late_or_lost_messages() {
    let limits = Limits { timeouts: 2, crashes: 0, losses: 0 };
    let late = ModelSpec { timing: Pace::Asynchronous, limits, ..three_phase_model() };
    assert_violates("3pc, late messages", late, Search::BreadthFirst, "AC1 agreement");
    let limits = Limits { timeouts: 3, crashes: 0, losses: 4 };
    let lost = ModelSpec { limits, ..three_phase_model() };
    assert_violates("3pc, lost messages", lost, Search::BreadthFirst, "AC1 agreement");
}

/// Makes participants forget that they are pre-committed. If the coordinator commits and then
/// crashes, its successor finds no evidence that all voted YES, and aborts. The unmodified protocol
/// is safe within the same exploration bounds.
#[test]
#[ignore = "slow"]
fn three_phase_commit_is_unsafe_if_precommit_is_forgotten() {
    let erase_state = |state: &mut three_phase_commit::State| {
        let prepared = &state.records.prepared;
        let voted = prepared.iter().map(|(t, p)| (*t, Prepared { phase: Phase::Voted, ..*p }));
        state.records.prepared = voted.collect();
    };
    let model = ModelSpec { erase_state, ..three_phase_model() };
    assert_violates("3pc, no third phase", model, Search::BreadthFirst, "AC1 agreement");
}

#[test]
#[ignore = "slow"]
fn participant_that_loses_its_log_reverses_its_decision() {
    let limits = Limits { timeouts: 2, crashes: 1, losses: 1 };
    let model = ModelSpec { wipes_disk: true, limits, ..three_phase_model() };
    assert_violates("3pc, lost log", model, Search::BreadthFirst, "AC2 no reversal");
}

#[test]
fn three_phase_coordinator_that_misreads_votes_is_detected() {
    let takes_no_for_yes = |msg: &mut _| {
        if let three_phase_commit::Message::Vote(_, yes) = msg {
            *yes = true;
        }
    };
    let calls = vec![(vec![1], write(10)), (vec![1], write(20))];
    let model = ModelSpec {
        calls,
        alter_message: takes_no_for_yes,
        limits: Limits { timeouts: 1, ..Limits::default() },
        timing: Pace::Asynchronous,
        ..three_phase_model()
    };
    assert_violates("3pc, NO is YES", model, Search::BreadthFirst, "AC3 unanimity");
}
