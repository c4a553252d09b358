//! Model checks of Byzantine agreement. Each protocol is shown to be safe with as many Byzantine
//! nodes as it tolerates, and unsafe with one more or with a rule removed.
//!
//! Full asynchrony is tractable for a single exchange. Across several views or rounds it is
//! tractable only if one replica is permanently down, so that every quorum needs all the others.
//! Byzantine behaviour across several views is therefore checked with synchronous message rounds
//! (lockstep).

use faultlab_protocols::protocols::byzantine_generals::{Generals, GeneralsSpec};
use faultlab_protocols::protocols::hotstuff::{self, HotStuff, HotStuffSpec};
use faultlab_protocols::protocols::pbft::{self, Pbft, PbftSpec};
use faultlab_protocols::protocols::tendermint::{self, Tendermint, TendermintSpec};
use faultlab_sim::Op;

use crate::model::{Equivocator, Limits, ModelSpec, Pace};
use crate::{Search, assert_safe, assert_violates, write};

/// Replica 1, the first leader, equivocates.
const ONE_EQUIVOCATOR: &[Equivocator] = &[Equivocator { node: 1, seen_by: &[3, 4] }];
/// Two of four replicas equivocate, one more than is tolerated. The two honest replicas see
/// conflicting messages.
const TWO_EQUIVOCATORS: &[Equivocator] =
    &[Equivocator { node: 1, seen_by: &[4] }, Equivocator { node: 2, seen_by: &[4] }];
/// One of three replicas equivocates. Three replicas tolerate no Byzantine fault.
const ONE_EQUIVOCATOR_OF_THREE: &[Equivocator] = &[Equivocator { node: 1, seen_by: &[3] }];

const NO_FAULTS: Limits = Limits { timeouts: 0, crashes: 0, losses: 0 };

/// Builds a model of the Byzantine generals protocol configured for one traitor. A general that
/// times out on a message assumes a default order. To keep late messages from being treated that
/// way, timeouts fire only when no message is in flight.
fn generals(nodes: u16, signatures: bool, traitors: &'static [u16]) -> ModelSpec<Generals> {
    let spec = GeneralsSpec { depth: Some(1), signatures, ..GeneralsSpec::default() };
    ModelSpec {
        calls: vec![(vec![1], write(10))],
        // Allow 2 × 4 timeouts: the algorithm has two rounds, and each of up to four nodes uses one
        // timeout to end each round.
        limits: Limits { timeouts: 8, ..NO_FAULTS },
        timing: Pace::Patient,
        byzantine_nodes: traitors,
        ..ModelSpec::new(Generals::new(nodes, spec), nodes, &["IC1", "IC2"])
    }
}

/// Explores every message order, and every way in which the one traitor can alter or withhold its
/// message to each receiver.
#[test]
#[ignore = "slow"]
fn one_traitor_is_tolerated_by_four_generals_or_three_with_signatures() {
    assert_safe("OM(1), a lieutenant lies", generals(4, false, &[4]), 500);
    assert_safe("OM(1), the commander lies", generals(4, false, &[1]), 6_000);
    assert_safe("SM(1), a lieutenant lies", generals(3, true, &[3]), 10);
    assert_safe("SM(1), the commander lies", generals(3, true, &[1]), 10);
}

#[test]
#[ignore = "slow"]
fn generals_fail_with_one_traitor_of_three_or_two_of_four() {
    assert_violates(
        "OM(1), one of three lies",
        generals(3, false, &[3]),
        Search::BreadthFirst,
        "IC2",
    );
    assert_violates(
        "OM(1), two of four lie",
        generals(4, false, &[1, 4]),
        Search::BreadthFirst,
        "IC1",
    );
}

#[test]
#[ignore = "slow"]
fn generals_fail_with_late_messages() {
    let late = ModelSpec { timing: Pace::Asynchronous, ..generals(4, false, &[]) };
    assert_violates("OM(1), late messages", late, Search::BreadthFirst, "IC1");
}

/// Returns whether a PBFT replica has decided a request in a view after the first.
const PBFT_LATER: fn(&pbft::State) -> bool = |state| {
    let decided = |slot: &pbft::Slot| slot.decided.as_ref().is_some_and(|d| d.view > 0);
    state.slots.values().any(decided)
};

/// Builds a PBFT model with four replicas. An equivocating primary is modelled as two instances,
/// and each gets a request from a different client.
fn pbft(equivocators: &'static [Equivocator]) -> ModelSpec<Pbft> {
    ModelSpec {
        calls: two_calls(equivocators, &[1], &[5]),
        may_fire: |timer| *timer == pbft::Timer::View,
        equivocators,
        ..ModelSpec::new(
            Pbft::new(4, PbftSpec::default()),
            4,
            &["one certificate a number", "agreement", "validity"],
        )
    }
}

/// Returns the client requests of a model. One write goes to the replicas in `first`. If a node
/// equivocates, a conflicting write also goes to the replicas in `second`.
fn two_calls(equivocators: &[Equivocator], first: &[u16], second: &[u16]) -> Vec<(Vec<u16>, Op)> {
    let mut calls = vec![(first.to_vec(), write(10))];
    if !equivocators.is_empty() {
        calls.push((second.to_vec(), write(20)));
    }
    calls
}

/// Explores every message order in PBFT's first view, with an equivocating primary and no timeouts.
#[test]
#[ignore = "slow"]
fn pbft_tolerates_an_equivocating_primary() {
    assert_safe("pbft, two faces", pbft(ONE_EQUIVOCATOR), 100_000);
}

/// Explores all views reachable with three timeouts and one lost message, delivering messages in
/// synchronous rounds.
#[test]
#[ignore = "slow"]
fn pbft_tolerates_equivocation_across_view_changes() {
    let limits = Limits { timeouts: 3, crashes: 0, losses: 1 };
    let rounds = ModelSpec {
        timing: Pace::Lockstep,
        limits,
        must_reach: PBFT_LATER,
        ..pbft(ONE_EQUIVOCATOR)
    };
    assert_safe("pbft, two faces in rounds", rounds, 800_000);
}

/// Explores the first view in synchronous rounds. Each message from the primary may be dropped or
/// replaced by any supported forgery, independently for each receiver.
#[test]
#[ignore = "slow"]
fn pbft_tolerates_arbitrary_messages_from_the_primary() {
    let model = ModelSpec { byzantine_nodes: &[1], timing: Pace::Lockstep, ..pbft(&[]) };
    assert_safe("pbft, a liar", model, 30_000);
}

/// One replica is down throughout, and another crashes and restarts with its disk intact. Explores
/// every message order.
#[test]
#[ignore = "slow"]
fn pbft_tolerates_a_restart() {
    let limits = Limits { crashes: 1, ..NO_FAULTS };
    assert_safe("pbft, a restart", ModelSpec { absent: &[4], limits, ..pbft(&[]) }, 13_000);
}

/// Explores every order of the view change messages with one replica permanently down. The model
/// allows one lost message and three view timeouts, which occur only when no message is in flight.
#[test]
#[ignore = "slow"]
fn pbft_view_change_preserves_decisions() {
    let limits = Limits { timeouts: 3, crashes: 0, losses: 1 };
    let model = ModelSpec { absent: &[4], timing: Pace::Patient, limits, ..pbft(&[]) };
    assert_safe("pbft, view changes", ModelSpec { must_reach: PBFT_LATER, ..model }, 30_000);
}

#[test]
fn pbft_is_unsafe_if_a_third_is_byzantine() {
    for property in ["one certificate a number", "agreement"] {
        assert_violates(
            "pbft, two of four lie",
            pbft(TWO_EQUIVOCATORS),
            Search::RandomWalk,
            property,
        );
    }
    let three = Pbft::new(3, PbftSpec::default());
    let model = ModelSpec {
        protocol: three,
        nodes: 3,
        calls: two_calls(ONE_EQUIVOCATOR_OF_THREE, &[1], &[4]),
        ..pbft(ONE_EQUIVOCATOR_OF_THREE)
    };
    assert_violates("pbft, one of three lies", model, Search::BreadthFirst, "agreement");
}

/// Returns whether a `HotStuff` replica has decided a block in a view after the first.
const HOTSTUFF_LATER: fn(&hotstuff::State) -> bool = |state| {
    let views = state.chain.iter().filter_map(|decided| Some(decided.proof.as_ref()?.view));
    views.max() > Some(1)
};

/// Builds a `HotStuff` model with four replicas, which all receive one client's request. If the
/// leader equivocates, it runs as two instances, and each instance and its peers receive a
/// different request.
fn hotstuff(equivocators: &'static [Equivocator]) -> ModelSpec<HotStuff> {
    ModelSpec {
        calls: if equivocators.is_empty() {
            vec![(vec![1, 2, 3, 4], write(10))]
        } else {
            two_calls(equivocators, &[1, 2], &[5, 3, 4])
        },
        may_fire: |timer| *timer == hotstuff::Timer::View,
        equivocators,
        ..ModelSpec::new(HotStuff::new(4, HotStuffSpec::default()), 4, &["agreement", "validity"])
    }
}

/// Explores every message order, including late messages from an earlier view, with one replica
/// permanently down. The first model allows two view timeouts, and the second allows one view
/// timeout and one restart.
#[test]
#[ignore = "slow"]
fn hotstuff_view_change_preserves_decisions() {
    let limits = Limits { timeouts: 2, ..NO_FAULTS };
    let model = ModelSpec { absent: &[4], ..hotstuff(&[]) };
    let views = ModelSpec { limits, must_reach: HOTSTUFF_LATER, ..model.clone() };
    assert_safe("hotstuff, a replica down", views, 30_000);
    let limits = Limits { timeouts: 1, crashes: 1, losses: 0 };
    assert_safe("hotstuff, a restart", ModelSpec { limits, ..model }, 25_000);
}

/// Checks two models with synchronous message rounds. In one, the first leader equivocates, and up
/// to three timeouts and two lost messages may cause view changes. In the other, the first leader
/// forges arbitrary messages in the first view.
#[test]
#[ignore = "slow"]
fn hotstuff_tolerates_a_byzantine_leader() {
    let rounds = ModelSpec {
        timing: Pace::Lockstep,
        must_reach: HOTSTUFF_LATER,
        ..hotstuff(ONE_EQUIVOCATOR)
    };
    let limits = Limits { timeouts: 3, crashes: 0, losses: 2 };
    assert_safe("hotstuff, two faces", ModelSpec { limits, ..rounds }, 900_000);
    let rounds = ModelSpec { timing: Pace::Lockstep, byzantine_nodes: &[1], ..hotstuff(&[]) };
    assert_safe("hotstuff, a liar", rounds, 14_000);
}

#[test]
fn hotstuff_is_unsafe_if_a_third_is_byzantine() {
    let model = ModelSpec {
        calls: two_calls(TWO_EQUIVOCATORS, &[1, 2, 3], &[5, 6, 4]),
        ..hotstuff(TWO_EQUIVOCATORS)
    };
    assert_violates("hotstuff, two of four lie", model, Search::RandomWalk, "agreement");
}

/// If replicas forget their locks, `HotStuff` must violate agreement. Unmodified `HotStuff` is safe
/// with the same numbers of timeouts and lost messages.
#[test]
#[ignore = "slow"]
fn hotstuff_without_locks_decides_twice() {
    let limits = Limits { timeouts: 3, crashes: 0, losses: 2 };
    let erase_state = |state: &mut hotstuff::State| {
        (state.voting_state.locked, state.voting_state.prepared) = (None, None);
    };
    let model =
        ModelSpec { erase_state, limits, timing: Pace::Lockstep, ..hotstuff(ONE_EQUIVOCATOR) };
    assert_violates("hotstuff, no locks", model, Search::BreadthFirst, "agreement");
}

/// Whether a validator has decided in a round after the first.
const TENDERMINT_LATER: fn(&tendermint::State) -> bool =
    |state| state.chain.iter().any(|decided| decided.commit.round > 0);

/// Builds a Tendermint model with four validators, which all receive one client's request. If the
/// proposer equivocates, it runs as two instances, and each instance and its peers receive a
/// different request.
fn tendermint(equivocators: &'static [Equivocator]) -> ModelSpec<Tendermint> {
    ModelSpec {
        calls: if equivocators.is_empty() {
            vec![(vec![1, 2, 3, 4], write(10))]
        } else {
            two_calls(equivocators, &[1, 2], &[5, 3, 4])
        },
        may_fire: |timer| *timer != tendermint::Timer::Resend,
        equivocators,
        ..ModelSpec::new(
            Tendermint::new(4, TendermintSpec::default()),
            4,
            // `accountability` means that Byzantine nodes are accused in time and honest nodes are
            // never accused. The model has no clock, so it checks only the second part.
            &["agreement", "validity", "accountability"],
        )
    }
}

/// Explores every message order with one validator permanently down. The first model allows six
/// timeouts, and the second allows three timeouts and one restart.
#[test]
#[ignore = "slow"]
fn tendermint_is_safe_across_rounds() {
    let model = ModelSpec { absent: &[4], must_reach: TENDERMINT_LATER, ..tendermint(&[]) };
    let limits = Limits { timeouts: 6, ..NO_FAULTS };
    assert_safe("tendermint, a validator down", ModelSpec { limits, ..model.clone() }, 18_000);
    let limits = Limits { timeouts: 3, crashes: 1, losses: 0 };
    assert_safe("tendermint, a restart", ModelSpec { limits, ..model }, 180_000);
}

/// Explores every message order in Tendermint's first round, with an equivocating proposer and no
/// timeouts.
#[test]
#[ignore = "slow"]
fn tendermint_tolerates_an_equivocating_proposer() {
    let calls = two_calls(ONE_EQUIVOCATOR, &[1], &[5]);
    assert_safe(
        "tendermint, two faces",
        ModelSpec { calls, ..tendermint(ONE_EQUIVOCATOR) },
        200_000,
    );
}

/// Explores all Tendermint rounds reachable with six timeouts and two lost messages, delivering
/// messages in lockstep.
#[test]
#[ignore = "slow"]
fn tendermint_tolerates_equivocation_across_rounds() {
    let limits = Limits { timeouts: 6, crashes: 0, losses: 2 };
    let rounds = ModelSpec {
        timing: Pace::Lockstep,
        limits,
        must_reach: TENDERMINT_LATER,
        ..tendermint(ONE_EQUIVOCATOR)
    };
    assert_safe("tendermint, two faces in rounds", rounds, 400_000);
}

/// Explores Tendermint's first round, delivering messages in lockstep. Each message from the
/// proposer may be dropped or replaced by any supported forgery, independently for each receiver.
#[test]
#[ignore = "slow"]
fn tendermint_tolerates_arbitrary_messages_from_the_proposer() {
    let rounds = ModelSpec { timing: Pace::Lockstep, byzantine_nodes: &[1], ..tendermint(&[]) };
    assert_safe("tendermint, a liar", rounds, 300_000);
}

#[test]
fn tendermint_is_unsafe_if_a_third_is_byzantine() {
    let model = ModelSpec {
        calls: two_calls(TWO_EQUIVOCATORS, &[1, 2, 3], &[5, 6, 4]),
        ..tendermint(TWO_EQUIVOCATORS)
    };
    assert_violates("tendermint, two of four lie", model, Search::RandomWalk, "agreement");
}

/// If validators forget their locks, Tendermint must violate safety. Unmodified Tendermint is safe
/// with the same numbers of timeouts and lost messages.
#[test]
#[ignore = "slow"]
fn tendermint_without_locks_decides_twice() {
    let limits = Limits { timeouts: 6, crashes: 0, losses: 2 };
    let erase_state = |state: &mut tendermint::State| {
        (state.voting_state.locked, state.voting_state.valid) = (None, None);
    };
    for property in ["agreement", "accountability"] {
        let model = ModelSpec {
            erase_state,
            limits,
            timing: Pace::Lockstep,
            ..tendermint(ONE_EQUIVOCATOR)
        };
        assert_violates("tendermint, no locks", model, Search::BreadthFirst, property);
    }
}
