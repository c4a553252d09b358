//! Tests of dealing, playing and marking diagnoses.

mod responses;

use std::collections::{BTreeMap, BTreeSet};

use faultlab_analysis::experiments::harness::trials::parallel_map;
use faultlab_lab::Names;
use faultlab_lab::scenario::build_simulation::locations_and_versions;

use super::case::dealer::Dealer;
use super::case::fault::{Kind, Location};
use super::case::number::{CaseNumber, Level};
use super::case::{Case, generator};
use super::debrief::Debrief;
use super::history::History;
use super::investigation::{Diagnosis, Investigation, Refusal, STEPS};
use super::marks::{Mark, Reason};
use super::mitigation::Action;
use super::observe::probe::Probe;
use super::observe::telemetry::Alert;
use super::scoring::Outcome;
use super::system::SLO;
use super::testing::{case_of, number};
use super::{Class, System};
use crate::lessons::{self, LessonProgress};

fn is_harming(investigation: &Investigation) -> bool {
    let firing = &investigation.dashboard.telemetry.firing;
    firing.iter().any(|alert| matches!(alert, Alert::BadRequests(_)))
}

fn wait(investigation: &mut Investigation, steps: usize) {
    (0..steps).for_each(|_| investigation.wait().expect("time is left"));
}

#[test]
fn the_dashboard_names_nodes_and_zones_as_the_scenario_does() {
    for system in [System::Store, System::Services] {
        let scenario = system.scenario();
        let (names, places) = (Names::of(&scenario), locations_and_versions(&scenario));
        assert_eq!(system.nodes().count(), places.len());
        for node in system.nodes() {
            assert_eq!(names.substitute_names(&node.address().to_string()), system.name(node));
            assert_eq!(places[node.0].zone, system.zone(node));
        }
        assert_eq!(scenario.bounds.on_time, SLO);
    }
    assert!(Class::ALL.iter().all(|class| lessons::find(class.lesson()).is_some()));
}

/// Classes share cases by number, so a change here must be deliberate.
#[test]
#[ignore = "slow"]
fn a_number_always_gives_the_same_case() {
    let digests = [1, 2, 3, 4817].map(|it| Dealer::deal(number(it)).arrival.digest());
    let pinned = [
        16_279_549_686_754_182_303,
        1_681_887_069_629_827_295,
        16_092_249_552_470_320_123,
        5_183_788_446_176_963_384,
    ];
    assert_eq!(digests, pinned);
}

#[test]
#[ignore = "slow"]
fn probes_cost_time_but_do_not_change_the_run() {
    let case = case_of(System::Store, Kind::DropsRequests);
    let (mut probing, mut waiting) = (Investigation::new(case.clone()), Investigation::new(case));
    let (arrival, node) = (probing.dashboard.telemetry.now, probing.case.situation.leader);
    let probes = [Probe::Ping(node), Probe::Peers(node), Probe::Requests(node), Probe::Compare];
    for probe in probes.into_iter().cycle().take(STEPS) {
        probing.probe(probe).expect("time is left");
    }
    wait(&mut waiting, STEPS);
    assert_eq!(probing.dashboard.telemetry, waiting.dashboard.telemetry);
    assert!(probing.dashboard.telemetry.now > arrival);
    assert_eq!(probing.probe(Probe::Compare), Err(Refusal::OutOfTime));
    assert_eq!(probing.dashboard.probe_results.len(), STEPS);
}

#[test]
#[ignore = "slow"]
fn each_action_cures_only_what_it_can_reach() {
    for (kind, home) in [
        (Kind::DropsRequests, Location::Process),
        (Kind::ReturnsErrors, Location::Release),
        (Kind::SlowNetwork, Location::Machine),
        (Kind::Split, Location::Environment),
    ] {
        let fits =
            |case: &Case| case.situation.faults[0].kind == kind && case.answers[0].nodes.len() == 1;
        let numbers = (1..).step_by(3).map(number).filter(|it| it.class() == kind.class());
        let mut cases = numbers.filter(|it| it.system() == System::Services).map(Dealer::deal);
        let case = cases.find(fits).expect("the numbers do not run out");
        let node = case.situation.faults[0].nodes[0];
        for (action, cures) in [
            (Action::Restart(node), home == Location::Process),
            (Action::RollBack, home == Location::Release),
            (Action::Replace(node), home != Location::Release),
            (Action::Escalate, home == Location::Environment),
        ] {
            let mut investigation = Investigation::new(case.clone());
            _ = investigation.act(action);
            wait(&mut investigation, STEPS - 1);
            assert_eq!(is_harming(&investigation), !cures, "{kind:?} after {action:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_restart_that_only_moves_the_leadership_is_exposed_later() {
    let case = case_of(System::Store, Kind::DropsSent);
    let leader = case.situation.leader;
    let debrief = Debrief::of(&Investigation::by_reference(case));
    let [wait, restart, replace] =
        [&[][..], &[Action::Restart(leader)], &[Action::Replace(leader)]]
            .map(|it| outcome(&debrief, it));
    assert!(restart.during * 2 < wait.during, "{restart:?} {wait:?}");
    assert!(restart.later > replace.later, "{restart:?} {replace:?}");
}

fn outcome<'a>(debrief: &'a Debrief, actions: &[Action]) -> &'a Outcome {
    debrief
        .comparison
        .outcomes
        .iter()
        .find(|it| it.actions() == actions)
        .expect("it is a candidate")
}

/// Takes each step in turn, where `None` waits, and then names the true classes.
fn played(case: &Case, steps: &[Option<Action>]) -> Investigation {
    let mut investigation = Investigation::new(case.clone());
    for step in steps {
        match step {
            Some(action) => investigation.act(*action),
            None => investigation.wait(),
        }
        .expect("the step is possible");
    }
    case.answers
        .iter()
        .for_each(|it| investigation.diagnose(Diagnosis { class: it.class, node: it.suspect }));
    investigation
}

#[test]
#[ignore = "slow"]
fn a_diagnosis_is_marked_against_what_had_been_seen() {
    let mark = |case: &Case, steps: &[Option<Action>], class, node| {
        let mut investigation = played(case, steps);
        investigation.diagnose(Diagnosis { class, node });
        let marked = investigation.marks().remove(0);
        (marked.mark, marked.reason)
    };
    let case = case_of(System::Store, Kind::MachineDied);
    let (dead, healthy) =
        (case.situation.leader, case.situation.system.nodes_except(&[case.situation.leader])[0]);
    assert_eq!(mark(&case, &[], Class::Timing, dead), (Mark::Right, Reason::Twin(Kind::Hang)));
    assert_eq!(mark(&case, &[], Class::CrashStop, healthy).0, Mark::WrongNode);
    assert_eq!(mark(&case, &[], Class::Gray, dead).0, Mark::Wrong);
    let restart = [Some(Action::Restart(dead))];
    assert_eq!(
        mark(&case, &restart, Class::Timing, dead),
        (Mark::Wrong, Reason::Disproved(Kind::Hang))
    );
    assert_eq!(mark(&case, &restart, Class::Partition, dead).0, Mark::Right);

    let case = case_of(System::Services, Kind::Hang);
    let node = case.answers[0].suspect;
    assert_eq!(mark(&case, &[Some(Action::Restart(node))], Class::Partition, node).0, Mark::Wrong);
    let mut early = Investigation::new(case);
    early.diagnose(Diagnosis { class: Class::Partition, node });
    early.act(Action::Restart(node)).expect("time is left");
    assert_eq!(early.marks()[0].mark, Mark::Right);

    for (kind, class) in [(Kind::DropsRequests, Class::Omission), (Kind::ForgesValues, Class::Gray)]
    {
        let case = case_of(System::Store, kind);
        assert_eq!(mark(&case, &[], class, case.situation.leader).0, Mark::Right, "{kind:?}");
    }
}

#[test]
#[ignore = "slow"]
fn two_faults_can_be_named_in_either_order() {
    let case = Dealer::deal(number(3));
    let mut right: Vec<Diagnosis> =
        case.answers.iter().map(|it| Diagnosis { class: it.class, node: it.nodes[0] }).collect();
    for _ in 0..2 {
        right.reverse();
        let mut investigation = Investigation::new(case.clone());
        for diagnosis in &right {
            investigation.diagnose(*diagnosis);
        }
        assert!(Debrief::begin(&investigation).is_right());
    }
}

#[test]
fn the_age_of_a_deploy_does_not_tell_whether_it_is_guilty() {
    let situations = (1..3_000)
        .map(number)
        .filter(|it| it.level() > Level::One)
        .map(|it| generator::draw(it, 0));
    let deploys = situations.filter_map(|situation| {
        Some((
            situation.onset.since(situation.deploy?.at).0 / 1_000_000,
            situation.faults[0].location == Location::Release,
        ))
    });
    let deploys: Vec<(u64, bool)> = deploys.collect();
    for seconds in 0..8 {
        let recent = |is_guilty: bool| {
            let all = deploys.iter().filter(|it| it.1 == is_guilty);
            all.clone().filter(|it| it.0 <= seconds).count() * 100 / all.count()
        };
        assert!(recent(true).abs_diff(recent(false)) <= 10, "within {seconds} s");
    }
}

/// A rule sees one log line or one alert of the first screen, and answers the pair of classes that
/// most often goes with it.
#[test]
#[ignore = "slow"]
fn no_single_line_solves_level_three() {
    const CASES: usize = 120;
    let cases = parallel_map(CASES, 2, |index| Dealer::deal(number(3 * index as u32 + 3)));
    let mut answers: BTreeMap<String, Vec<&Case>> = BTreeMap::new();
    for case in &cases {
        let seen = case.arrival.telemetry();
        let lines = seen.log.iter().rev().take(20).map(|it| format!("{:?}", it.event));
        let signs = lines.chain(seen.page.iter().map(|it| format!("{it:?}")));
        let kinds = signs.map(|it| it.replace(|c: char| c.is_ascii_digit(), ""));
        kinds
            .collect::<BTreeSet<_>>()
            .into_iter()
            .for_each(|it| answers.entry(it).or_default().push(case));
    }
    for (sign, cases) in &answers {
        let fits = |case: &Case, [one, other]: [Class; 2]| {
            let [main, second] = [0, 1].map(|it| case.answers[it].accepted());
            main.contains(&one) && second.contains(&other)
                || main.contains(&other) && second.contains(&one)
        };
        let pairs = Class::ALL.into_iter().flat_map(|one| Class::ALL.map(|other| [one, other]));
        let solved =
            pairs.map(|pair| cases.iter().filter(|it| fits(it, pair)).count()).max().unwrap_or(0);
        assert!(
            solved * 3 <= CASES && (cases.len() < 12 || solved * 4 <= cases.len() * 3),
            "{sign}: {solved} of {}",
            cases.len()
        );
    }
}

/// Returns the saved progress of a learner who has played these cases in order.
fn progress(plays: impl IntoIterator<Item = (CaseNumber, bool)>) -> LessonProgress {
    let answers = plays.into_iter().zip(1..).map(|((number, right), sequence)| {
        let key = format!("{sequence:06}/{number}/{}", number.class().id());
        (key, lessons::progress::Answer { right, ..Default::default() })
    });
    LessonProgress { answers: answers.collect(), ..LessonProgress::default() }
}

#[test]
fn missed_classes_come_up_more_often() {
    let of = |class| (1..).map(number).filter(move |it| it.class() == class).take(2);
    let plays = Class::ALL.into_iter().flat_map(of).map(|it| (it, it.class() != Class::Gray));
    let (played, history) = (plays.clone().map(|(it, _)| it), History::read(&progress(plays)));
    let next: Vec<CaseNumber> =
        (0..2_000).map(|salt| history.next_case(Level::Two, salt)).collect();
    let count = |class| next.iter().filter(|it| it.class() == class).count();
    let others = Class::ALL.into_iter().filter(|class| *class != Class::Gray).map(count);
    assert!(others.clone().all(|other| other > 0 && other * 4 < count(Class::Gray)), "{others:?}");
    assert!(next.iter().all(|it| it.level() == Level::Two && played.clone().all(|old| old != *it)));
}

#[test]
fn the_level_follows_the_results() {
    let level = |plays: &[(u32, bool)]| {
        History::read(&progress(plays.iter().map(|(it, right)| (number(*it), *right)))).level()
    };
    assert_eq!(level(&[]), Level::One);
    assert_eq!(level(&[(1, true), (4, false), (7, true), (10, true)]), Level::One);
    assert_eq!(level(&[(1, true), (4, true), (7, true)]), Level::Two);
    assert_eq!(level(&[(1, false), (2, false)]), Level::Two);
    assert_eq!(level(&[(2, false), (5, false)]), Level::One);
    assert_eq!(level(&[(3, true), (6, true), (9, true)]), Level::Three);
}

#[test]
#[ignore = "slow"]
fn a_false_alarm_is_right_whichever_node_is_selected() {
    for (kind, expected) in [(Kind::MonitorLink, Mark::Right), (Kind::MachineDied, Mark::Wrong)] {
        let case = case_of(System::Store, kind);
        for node in case.situation.system.nodes_except(&[]) {
            let mut investigation = Investigation::new(case.clone());
            investigation.diagnose(Diagnosis { class: Class::FalseAlarm, node });
            assert_eq!(investigation.marks()[0].mark, expected);
        }
    }
}
