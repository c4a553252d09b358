//! Tests of dealing, playing and scoring. The long sweep checks 300 cases for fairness.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::Write as _;

use super::case::Case;
use super::case::dealer::{Dealer, Rejection};
use super::case::fault::{Home, Kind};
use super::case::number::{CaseNumber, Level};
use super::debrief::{Debrief, Mark, Sequel};
use super::history::History;
use super::investigation::{Diagnosis, Investigation, Refusal, STEPS};
use super::mitigation::Action;
use super::observe::probe::Probe;
use super::observe::telemetry::Alert;
use super::scoring::Outcome;
use super::system::SLO;
use super::{Class, Node, System};
use crate::lab::scenario::build_simulation::locations_and_versions;
use crate::lab::{Names, Replay, Session};
use crate::lessons::{self, LessonProgress};
use crate::share::share;
use crate::sim::Instant;

fn number(number: u32) -> CaseNumber {
    CaseNumber::new(number).expect("in range")
}

/// Deals the first level 1 case with this fault.
pub(crate) fn case_of(system: System, kind: Kind) -> Case {
    let fits = |it: &CaseNumber| (it.system(), it.class()) == (system, kind.class());
    let mut cases = (1..).step_by(3).map(number).filter(fits).map(Dealer::deal);
    cases.find(|case| case.story.faults[0].kind == kind).expect("the numbers do not run out")
}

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
            assert_eq!(names.tell(&node.address().to_string()), system.name(node));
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
        1_270_464_121_454_974_015,
        5_183_788_446_176_963_384,
    ];
    assert_eq!(digests, pinned);
}

#[test]
#[ignore = "slow"]
fn probes_cost_time_but_do_not_change_the_run() {
    let case = case_of(System::Store, Kind::DropsRequests);
    let (mut probing, mut waiting) = (Investigation::new(case.clone()), Investigation::new(case));
    let (arrival, node) = (probing.dashboard.telemetry.now, probing.case.story.leader);
    let probes = [Probe::Ping(node), Probe::Peers(node), Probe::Requests(node), Probe::Compare];
    for probe in probes.into_iter().cycle().take(STEPS) {
        probing.probe(probe).expect("time is left");
    }
    wait(&mut waiting, STEPS);
    assert_eq!(probing.dashboard.telemetry, waiting.dashboard.telemetry);
    assert!(probing.dashboard.telemetry.now > arrival);
    assert_eq!(probing.probe(Probe::Compare), Err(Refusal::OutOfTime));
    assert_eq!(probing.dashboard.readings.len(), STEPS);
}

#[test]
#[ignore = "slow"]
fn each_action_cures_only_what_it_can_reach() {
    for (kind, home) in [
        (Kind::DropsRequests, Home::Process),
        (Kind::ReturnsErrors, Home::Release),
        (Kind::SlowNetwork, Home::Machine),
        (Kind::Split, Home::Environment),
    ] {
        let fits =
            |case: &Case| case.story.faults[0].kind == kind && case.answers[0].nodes.len() == 1;
        let numbers = (1..).step_by(3).map(number).filter(|it| it.class() == kind.class());
        let mut cases = numbers.filter(|it| it.system() == System::Services).map(Dealer::deal);
        let case = cases.find(fits).expect("the numbers do not run out");
        let node = case.story.faults[0].nodes[0];
        for (action, cures) in [
            (Action::Restart(node), home == Home::Process),
            (Action::RollBack, home == Home::Release),
            (Action::Remove(node), true),
        ] {
            let mut investigation = Investigation::new(case.clone());
            _ = investigation.act(action);
            wait(&mut investigation, 3);
            assert_eq!(is_harming(&investigation), !cures, "{kind:?} after {action:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_restart_that_only_moves_the_leadership_is_exposed_later() {
    let case = case_of(System::Store, Kind::DropsSent);
    let leader = case.story.leader;
    let debrief = Debrief::of(&Investigation::by_reference(case));
    let [wait, restart, remove] = [&[][..], &[Action::Restart(leader)], &[Action::Remove(leader)]]
        .map(|it| outcome(&debrief, it));
    assert!(restart.during * 4 < wait.during, "{restart:?} {wait:?}");
    assert!(restart.later > remove.later, "{restart:?} {remove:?}");
}

fn outcome<'a>(debrief: &'a Debrief, actions: &[Action]) -> &'a Outcome {
    debrief.outcomes.iter().find(|it| it.actions() == actions).expect("it is a candidate")
}

#[test]
#[ignore = "slow"]
fn any_twin_is_right_and_only_time_tells_them_apart() {
    let case = case_of(System::Store, Kind::MachineDied);
    let (dead, healthy) =
        (case.story.leader, case.story.system.nodes_except(&[case.story.leader])[0]);
    let debrief = |class, node| {
        let mut investigation = Investigation::new(case.clone());
        investigation.diagnose(Diagnosis { class, node });
        Debrief::begin(&investigation)
    };
    assert_eq!(debrief(Class::Timing, dead).marks[0].1, Mark::Right);
    assert_eq!(debrief(Class::CrashStop, healthy).marks[0].1, Mark::WrongNode);
    assert_eq!(debrief(Class::Gray, dead).marks[0].1, Mark::Wrong);
    let sequels = Debrief::of(&Investigation::new(case)).sequels;
    let sequels: Vec<_> = sequels.into_iter().map(|(_, kind, sequel)| (kind, sequel)).collect();
    for expected in [
        (Kind::MachineDied, Sequel::StaysSilent),
        (Kind::LongReboot, Sequel::Restarts),
        (Kind::Hang, Sequel::Resumes),
        (Kind::SendsNothing, Sequel::KeptRunning),
    ] {
        assert!(sequels.contains(&expected), "{sequels:?}");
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
        right.iter().for_each(|diagnosis| investigation.diagnose(*diagnosis));
        assert!(Debrief::begin(&investigation).is_right());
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

/// Checks a case against the lab's own run of its scenario, which shares no code with the dealer.
fn check_in_the_lab(debrief: &Debrief) {
    let (case, story) = (&debrief.case, &debrief.case.story);
    let mut scenario = story.scenario();
    assert_eq!(scenario.check(), Ok(()));
    let mut session = Replay::from_token(&Replay::of(&debrief.session).to_token())
        .and_then(|replay| replay.play_to(case.arrival.now))
        .expect("the token opens");
    session.advance_to(case.arrival.now, u64::MAX);
    assert_eq!(session.digest(), case.arrival.digest(), "the lab shows the same run");
    scenario.faults.retain(|fault| fault.at.0 < story.onset.0);
    let mut healthy = Session::new(scenario, story.seed);
    healthy.advance_to(debrief.telemetry.paged_at, u64::MAX);
    let counts =
        healthy.requests().counts(Instant(story.onset.0 - 2_000_000), healthy.next_record());
    assert!(counts.slow + counts.failed() < 8, "without the faults: {counts:?}");
}

/// Lists the ways in which the best action of a case would teach something false.
fn artefacts(debrief: &Debrief) -> Vec<String> {
    let faults = &debrief.case.story.faults;
    let best = debrief.best().expect("there are outcomes").actions();
    let on = |node: Node| faults.iter().find(|fault| fault.nodes.contains(&node));
    let makes_sense = |action: &&Action| match **action {
        Action::RollBack => faults.iter().any(|fault| fault.home == Home::Release),
        Action::Shed => faults.iter().any(|fault| fault.kind == Kind::Surge),
        // With a second fault, moving the leadership can beat giving up another replica.
        Action::Restart(node) if faults.len() > 1 && debrief.telemetry.leader() == Some(node) => {
            on(node).is_some_and(|fault| fault.kind != Kind::MonitorLink)
        }
        Action::Restart(node) => on(node).is_some_and(|fault| fault.home == Home::Process),
        Action::Remove(node) => on(node).is_some_and(|fault| fault.kind != Kind::MonitorLink),
    };
    let senseless = best.iter().filter(|action| !makes_sense(action));
    let mut found: Vec<String> = senseless.map(|it| format!("{it:?} is best")).collect();
    let is_curable =
        matches!(&faults[..], [it] if matches!(it.home, Home::Process | Home::Release));
    found.extend((is_curable && best.is_empty()).then(|| "an uncured fault is free".to_owned()));
    found
        .iter()
        .map(|it| format!("case {}: {it}: {faults:?} {:?}", debrief.case.number, debrief.outcomes))
        .collect()
}

/// The fixed policies: wait, restart the leader (in a service graph, the suspect), and take the
/// suspect out of service.
fn policies(debrief: &Debrief) -> [Vec<Action>; 3] {
    let suspect = debrief.case.answers[0].finding.nodes[0];
    let leader = debrief.telemetry.leader().filter(|_| debrief.telemetry.system == System::Store);
    [vec![], vec![Action::Restart(leader.unwrap_or(suspect))], vec![Action::Remove(suspect)]]
}

#[derive(Default)]
struct Totals {
    /// By class, the cases dealt and the draws rejected for each reason.
    draws: BTreeMap<Class, (usize, BTreeMap<Rejection, usize>)>,
    kinds: BTreeMap<Kind, usize>,
    harming: usize,
    /// For each fixed policy, the cases in which it is the best action, and those in which it is
    /// within chance of the best.
    wins: [(usize, usize); 3],
    artefacts: Vec<String>,
}

impl Totals {
    fn add(&mut self, debrief: &Debrief) {
        let (dealt, rejected) = self.draws.entry(debrief.case.number.class()).or_default();
        *dealt += 1;
        debrief.case.rejected.iter().for_each(|why| *rejected.entry(*why).or_default() += 1);
        *self.kinds.entry(debrief.case.story.faults[0].kind).or_default() += 1;
        let firing = &debrief.telemetry.firing;
        self.harming += usize::from(firing.iter().any(|it| matches!(it, Alert::BadRequests(_))));
        let best = debrief.best().expect("there are outcomes");
        for (wins, policy) in self.wins.iter_mut().zip(policies(debrief)) {
            wins.0 += usize::from(best.actions() == policy);
            wins.1 += usize::from(outcome(debrief, &policy).matches(best));
        }
        self.artefacts.extend(artefacts(debrief));
    }
}

#[test]
#[ignore = "slow"]
fn three_hundred_cases_are_fair_and_need_a_real_decision() {
    const CASES: usize = 300;
    let totals = std::sync::Mutex::new(Totals::default());
    let numbers: Vec<u32> = share(1..=CASES as u32).collect();
    crate::experiments::harness::trials::parallel_map(numbers.len(), 2, |index| {
        let case = Dealer::deal(number(numbers[index]));
        let debrief = Debrief::of(&Investigation::by_reference(case));
        check_in_the_lab(&debrief);
        totals.lock().expect("no other case failed").add(&debrief);
    });
    let Totals { draws, kinds, harming, wins, artefacts } = totals.into_inner().expect("it ended");
    let mut report =
        format!("on call: {} cases, {harming} still harm users at the decision\n", numbers.len());
    for (class, (dealt, rejected)) in &draws {
        let _ = writeln!(report, "  {:15}{dealt} dealt, rejected: {rejected:?}", class.title());
    }
    let _ = writeln!(report, "  (best, about as good) to wait, restart, take out: {wins:?}");
    // Unlike `println!`, this is not captured, so the figures appear in the CI log.
    std::io::stderr().write_all(report.as_bytes()).expect("written");
    assert_eq!(artefacts, Vec::<String>::new());
    if numbers.len() < CASES {
        // The limits below are for the whole sample.
        return;
    }
    assert_eq!((draws.len(), kinds.len()), (Class::ALL.len(), 21), "{kinds:?}");
    assert!(harming * 2 >= CASES);
    assert!(wins.iter().all(|(_, about_as_good)| about_as_good * 5 <= CASES * 2));
}

#[test]
#[ignore = "slow"]
fn a_false_alarm_is_right_whichever_node_is_selected() {
    for (kind, expected) in [(Kind::MonitorLink, Mark::Right), (Kind::MachineDied, Mark::Wrong)] {
        let case = case_of(System::Store, kind);
        for node in case.story.system.nodes_except(&[]) {
            let mut investigation = Investigation::new(case.clone());
            investigation.diagnose(Diagnosis { class: Class::FalseAlarm, node });
            assert_eq!(Debrief::begin(&investigation).marks[0].1, expected);
        }
    }
}
