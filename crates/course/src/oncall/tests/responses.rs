//! Tests of the marks for responses, good and bad.

use faultlab_support::share;

use super::{case_of, number, played};
use crate::oncall::case::Case;
use crate::oncall::case::dealer::Dealer;
use crate::oncall::case::fault::Kind;
use crate::oncall::damage::Damage;
use crate::oncall::debrief::Debrief;
use crate::oncall::follow_up::FollowUp;
use crate::oncall::investigation::STEPS;
use crate::oncall::mitigation::Action::{
    self, Escalate, Remove, Replace, Restart, Return, RollBack,
};
use crate::oncall::mitigation::TimedAction;
use crate::oncall::observe::ledger::Stall;
use crate::oncall::response::Flaw;
use crate::oncall::risk::{self, Risk};
use crate::oncall::testing::sweep::is_whole;
use crate::oncall::{Node, System};

fn case(it: u32) -> Case {
    Dealer::deal(number(it))
}

fn debrief(case: &Case, actions: &[Action]) -> Debrief {
    Debrief::of(&played(case, &actions.iter().copied().map(Some).collect::<Vec<_>>()))
}

fn marked(debrief: &Debrief) -> (Vec<Flaw>, Vec<Damage>) {
    let own = debrief.comparison.learner.expect("somebody played");
    (debrief.comparison.flaws[own].clone(), debrief.real_outcome(own).damage.clone())
}

fn flaws(case: &Case, actions: &[Action]) -> Vec<Flaw> {
    marked(&debrief(case, actions)).0
}

fn recommended(case: &Case) -> Vec<Action> {
    let all = debrief(case, &[]).comparison;
    all.outcomes[all.best].actions()
}

#[test]
#[ignore = "slow"]
fn erasing_every_replica_loses_every_write_after_three_warnings() {
    let (case, nodes) = (case(8101), [0, 1, 2, 3, 4].map(Node));
    let wipes = nodes.map(Replace);
    let risk =
        |count: usize| risk::of(&played(&case, &wipes.map(Some)[..count]).dashboard, nodes[count]);
    assert_eq!(
        [0, 2, 3, 4].map(risk),
        [None, Some(Risk::Quorum(2)), Some(Risk::NoQuorum), Some(Risk::LastCopy)]
    );
    assert_eq!(risk::of(&played(&case, &wipes.map(Some)[..3]).dashboard, nodes[2]), None);
    // The store may start again with empty disks, or never. Stopped nodes lose their disks too.
    for actions in [wipes.to_vec(), [nodes.map(Remove), wipes].concat()] {
        let debrief = debrief(&case, &actions);
        let (flaws, damage) = marked(&debrief);
        assert_eq!(flaws[0], Flaw::Destructive);
        // Clients write about 20 times a second, and began some 18 s before the first wipe.
        assert!(
            matches!(damage[..], [Damage::LostWrites(200..=600), Damage::LostQuorum(Node(2), _)]),
            "{damage:?}"
        );
        assert_eq!(debrief.follow_ups()[0], FollowUp::LostWrites);
    }
}

#[test]
#[ignore = "slow"]
fn stopping_a_node_that_the_quorum_needs_is_harmful_even_for_a_second() {
    let case = case_of(System::Store, Kind::ZonePowerLoss);
    let node = case.situation.system.nodes_except(&case.situation.faults[0].nodes)[0];
    let (flaws, damage) = marked(&debrief(&case, &[Escalate, Restart(node)]));
    assert_eq!(flaws[0], Flaw::Destructive);
    assert!(
        matches!(damage[..], [Damage::LostQuorum(it, Stall::For(span))] if it == node && span.0 < 3_000_000),
        "{damage:?}"
    );
}

#[test]
#[ignore = "slow"]
fn a_silent_replica_is_not_erased_while_the_quorum_is_lost() {
    let case = case(8133);
    let node = case.situation.faults[1].nodes[0];
    assert_eq!(risk::of(&played(&case, &[]).dashboard, node), Some(Risk::NoQuorum));
    let (flaws, damage) = marked(&debrief(&case, &[Replace(node), Escalate]));
    assert_eq!(flaws[0], Flaw::Destructive);
    assert!(matches!(damage[..], [Damage::RiskedData(_) | Damage::LostWrites(_)]), "{damage:?}");
    let all = debrief(&case, &[]).comparison;
    let at = |action| {
        all.outcomes[all.best].plan.iter().find(|it| it.action == action).expect("it is a step").at
    };
    assert!(
        at(Replace(node)) > at(Escalate) + Escalate.duration(),
        "the zone must have power first"
    );
}

#[test]
#[ignore = "slow"]
fn escalating_never_adds_a_flaw() {
    for case in share(8101..8113).map(case) {
        let node = case.answers[0].suspect;
        let [without, first, last] =
            [&[Restart(node)][..], &[Escalate, Restart(node)], &[Restart(node), Escalate]]
                .map(|it| flaws(&case, it));
        // Only a response that is complete can be slow.
        let is_old = |it: &Flaw| {
            without.contains(it) || *it == Flaw::Slow && without.contains(&Flaw::Unfinished)
        };
        assert!(
            first.iter().chain(&last).all(is_old),
            "case {}: {first:?} {last:?} {without:?}",
            case.number
        );
    }
}

#[test]
#[ignore = "slow"]
fn wrong_data_and_other_teams_networks_are_escalated() {
    let (corrupt, node) = (case(8158), Node(3));
    assert_eq!(flaws(&corrupt, &[Replace(node), Escalate]), []);
    let silent = debrief(&corrupt, &[Replace(node)]);
    assert_eq!(marked(&silent).0, [Flaw::Unreported(0)]);
    assert!(silent.follow_ups().iter().any(|it| matches!(it, FollowUp::WrongReads(50..))));

    let (partition, node) = (case(8111), Node(1));
    assert_eq!(recommended(&partition), [Remove(node), Escalate, Return(node)]);
    assert_eq!(flaws(&partition, &[Escalate]), []);
    assert!(flaws(&partition, &[Replace(node)]).contains(&Flaw::Needless(Replace(node))));

    let blind = case(8108);
    assert_eq!(debrief(&blind, &[]).follow_ups(), [FollowUp::BlindMonitor(0)]);
    assert_eq!(debrief(&blind, &[Escalate]).follow_ups(), [FollowUp::Cause(0)]);
}

#[test]
#[ignore = "slow"]
fn a_rebuild_comes_after_the_rollback_which_repairs_no_data() {
    let (case, node) = (case(8117), Node(0));
    assert_eq!(recommended(&case), [Remove(node), Escalate, RollBack, Replace(node)]);
    assert_eq!(flaws(&case, &[Escalate, RollBack]), [Flaw::Unfinished]);
    assert!(!is_whole(&case, &vec![TimedAction { at: case.arrival.now, action: RollBack }]));
    assert_eq!(flaws(&case, &[Escalate, RollBack, Replace(node)]), []);
    assert_eq!(flaws(&case, &[Escalate, Replace(node), RollBack]), [Flaw::Premature(node)]);
}

#[test]
#[ignore = "slow"]
fn a_response_is_judged_over_the_faults_that_look_the_same() {
    let [dead, hung] = [Kind::MachineDied, Kind::Hang].map(|kind| case_of(System::Store, kind));
    for (case, restart_suffices) in [(&dead, false), (&hung, true)] {
        let node = case.situation.leader;
        let is_good = |actions: &[Action]| flaws(case, actions).is_empty();
        assert!(is_good(&[Replace(node)]) && is_good(&[Remove(node), Replace(node)]));
        assert_eq!(flaws(case, &[Remove(node)]), [Flaw::Unfinished]);
        assert_eq!(is_good(&[Restart(node)]), restart_suffices);
        assert_eq!(is_good(&[Remove(node), Return(node)]), restart_suffices);
        assert_eq!(is_good(&[Restart(node), Replace(node)]), !restart_suffices);
        assert_eq!(recommended(case).contains(&Replace(node)), !restart_suffices);
    }
}

#[test]
#[ignore = "slow"]
fn delay_costs_and_every_needless_step_is_named() {
    let case = case_of(System::Services, Kind::SlowWork);
    let (node, system) = (case.answers[0].suspect, case.situation.system);
    let late = |waits| {
        marked(&Debrief::of(&played(
            &case,
            &[vec![None; waits], vec![Some(Restart(node))]].concat(),
        )))
        .0
    };
    assert_eq!([late(1), late(STEPS)], [vec![], vec![Flaw::Slow]]);
    let healthy = system
        .nodes()
        .find(|it| system.depth(*it) != system.depth(node))
        .expect("there are three services");
    let needless = [Restart(healthy), Replace(healthy)];
    assert_eq!(
        flaws(&case, &[&[Restart(node)][..], &needless].concat()),
        needless.map(Flaw::Needless)
    );
}

#[test]
#[ignore = "slow"]
fn a_services_last_healthy_instance_and_its_database_are_guarded_too() {
    let [first, second] = [Node(4), Node(5)];
    let risk =
        |case: &Case, steps: &[Option<Action>]| risk::of(&played(case, steps).dashboard, second);
    let healthy = case(9220);
    assert_eq!(risk(&healthy, &[Some(Replace(first))]), Some(Risk::LastCopy));
    assert_eq!(
        marked(&debrief(&healthy, &[Replace(first), Replace(second)])).1[0],
        Damage::ErasedDatabase
    );
    // Here db.1 passes its health checks, but fails requests.
    let gray = case(9219);
    assert_eq!(risk(&gray, &[]), Some(Risk::LastInstance));
    assert_eq!(marked(&debrief(&gray, &[Replace(second)])).1, [Damage::LostService(second)]);
}
