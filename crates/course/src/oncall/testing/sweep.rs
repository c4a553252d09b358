//! Plays 300 cases: with the recommended response at several paces, and at random.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;

use faultlab_analysis::experiments::harness::trials::parallel_map;
use faultlab_lab::scenario::build_simulation;
use faultlab_lab::{Replay, Session};
use faultlab_sim::rng::mix;
use faultlab_sim::{Instant, Span};
use faultlab_support::share;

use super::number;
use crate::oncall::case::Case;
use crate::oncall::case::dealer::Dealer;
use crate::oncall::case::fault::{Fault, Kind};
use crate::oncall::damage::Damage;
use crate::oncall::debrief::Debrief;
use crate::oncall::investigation::{Diagnosis, Investigation, STEPS};
use crate::oncall::mitigation::{self, Action, Plan, TimedAction};
use crate::oncall::observe::run::Run;
use crate::oncall::response::{self, Baselines, Flaw};
use crate::oncall::runbook::Step;
use crate::oncall::scoring::{INCIDENT_LENGTH, Outcome};
use crate::oncall::{Class, Node, System, risk, schedule};

const CASES: usize = 300;
/// The steps that a player pauses for: before the first action, and after each.
const PACES: [(usize, usize); 6] = [(0, 1), (STEPS, 0), (0, 3), (3, 2), (STEPS, STEPS), (5, 1)];

/// Checks a case against the lab's own run of its scenario, which shares no code with the dealer.
fn check_in_the_lab(debrief: &Debrief) {
    let (case, situation) = (&debrief.case, &debrief.case.situation);
    let mut scenario = situation.scenario();
    assert_eq!(scenario.check(), Ok(()));
    let mut session = Replay::from_token(&Replay::of(&debrief.session).to_token())
        .and_then(|replay| replay.play_to(case.arrival.now))
        .expect("the token opens");
    session.advance_to(case.arrival.now, u64::MAX);
    assert_eq!(session.digest(), case.arrival.digest(), "the lab shows the same run");
    scenario.faults.retain(|fault| fault.at.0 < situation.onset.0);
    let mut healthy = Session::new(scenario, situation.seed);
    healthy.advance_to(debrief.telemetry.paged_at, u64::MAX);
    let counts =
        healthy.requests().counts(Instant(situation.onset.0 - 2_000_000), healthy.next_record());
    assert!(counts.slow + counts.failed() < 8, "without the faults: {counts:?}");
}

/// Plays a plan until it has had its effect, and asks the probes whether anything is still wrong.
pub(in crate::oncall) fn is_whole(case: &Case, plan: &Plan) -> bool {
    let (situation, mut run) = (&case.situation, case.arrival.clone());
    run.schedule(schedule::inputs(situation, plan));
    let sheds = plan
        .iter()
        .filter(|timed| timed.action == Action::Shed)
        .map(|timed| timed.at + mitigation::SHEDDING_TIME);
    let settled = sheds.chain(mitigation::completed_at(plan)).max().map(|at| at + Span::secs(5));
    run.advance_to((run.telemetry().paged_at + INCIDENT_LENGTH).max(settled.unwrap_or_default()));
    let is_healthy = |node| {
        let (pings, links) = (run.ping(node), run.ping_from_peers(node));
        let is_reached = links.iter().all(|link| link.answered.is_some_and(|it| it.missed() < 4));
        is_reached && pings.answered.missed() < 4 && pings.median < Some(Span::millis(100))
    };
    let is_harmed = run.telemetry().recent_traffic().is_harmed();
    let agree = situation.system == System::Services || run.compare().differing.is_empty();
    !is_harmed && agree && situation.system.nodes().all(is_healthy)
}

/// Follows the recommended steps as a person would, from the dashboard alone. Also returns whether
/// it warned of a step in the store.
fn follow(case: &Case, steps: &[Step], (before, between): (usize, usize)) -> (Investigation, bool) {
    let (mut game, mut is_warned) = (Investigation::by_reference(case.clone()), false);
    (0..before).for_each(|_| _ = game.wait());
    for step in steps {
        let node = step.action.node().unwrap_or(Node(0));
        if step.is_fallback && game.dashboard.telemetry.node(node).vitals.is_some() {
            continue;
        }
        let is_early = |game: &Investigation| {
            let seen = &game.dashboard;
            let is_repairing = |timed: &TimedAction| {
                timed.action.node().is_none() && seen.telemetry.now < timed.completed_at()
            };
            match step.action {
                Action::Return(_) => seen.actions.iter().any(is_repairing),
                _ => step.awaits_peers && risk::of(seen, node).is_some(),
            }
        };
        while is_early(&game) && game.wait().is_ok() {}
        let is_dangerous =
            case.situation.system == System::Store && step.action == Action::Replace(node);
        is_warned |=
            is_dangerous && game.dashboard.can_wait() && risk::of(&game.dashboard, node).is_some();
        game.act(step.action).expect("the step is possible");
        (0..between).for_each(|_| _ = game.wait());
    }
    (game, is_warned)
}

/// Lists the ways in which the recommended response would teach something false.
fn check_recommendation(debrief: &Debrief) -> Vec<String> {
    let (case, all) = (&debrief.case, &debrief.comparison);
    let (best, wait, faults) = (&all.outcomes[all.best], &all.outcomes[0], &case.situation.faults);
    let repairs = best.actions().iter().any(|it| *it != Action::Escalate)
        || faults.iter().any(Fault::needs_repair);
    let is_others = |kind| {
        matches!(
            kind,
            Kind::Split
                | Kind::ZonePowerLoss
                | Kind::MonitorLink
                | Kind::MonitorLoss
                | Kind::MonitorUnplugged
        )
    };
    let must_escalate =
        debrief.real_outcome(0).wrong_reads > 0 || faults.iter().any(|it| is_others(it.kind));
    let is_partitioned =
        |node| faults.iter().any(|it| it.kind == Kind::Split && it.nodes.contains(&node));
    let checks = [
        (
            repairs != is_whole(case, &Vec::new()),
            "a repair must be advised exactly if waiting fails",
        ),
        (is_whole(case, &best.plan), "the best response does not restore service"),
        (
            best.leftover_count() == 0 && best.damage.is_empty(),
            "the best response leaves something broken",
        ),
        (!best.harms_more(wait), "the best response is worse than waiting"),
        (wait.damage.is_empty(), "waiting is blamed for damage"),
        (!must_escalate || best.actions().contains(&Action::Escalate), "nobody is told"),
        (
            !best
                .actions()
                .iter()
                .any(|it| matches!(it, Action::Replace(node) if is_partitioned(*node))),
            "a partitioned node is replaced",
        ),
        (!debrief.follow_ups().is_empty(), "nothing is left to follow up"),
        (
            faults[0].nodes.is_empty() || faults[0].nodes.contains(&case.answers[0].suspect),
            "the suspect is healthy",
        ),
    ];
    checks.into_iter().filter(|it| !it.0).map(|it| it.1.to_owned()).collect()
}

fn check_paces(debrief: &Debrief) -> Vec<String> {
    let (case, all, mut wrong) = (&debrief.case, &debrief.comparison, Vec::new());
    let (wait, best) = (debrief.real_outcome(0), debrief.real_outcome(all.best));
    let turn = case.number.get() as usize / 3;
    for pace in [(0, 0), PACES[turn % PACES.len()], PACES[(turn + 3) % PACES.len()]] {
        let (mut game, is_warned) = follow(case, &all.recommended, pace);
        let own = Outcome::of(case, &case.situation, game.dashboard.actions.clone());
        let mut flaws = response::flaws(
            &[&case.situation],
            &own,
            &Baselines { waiting: wait, best, repair_only: best },
        );
        flaws.retain(|it| *it != Flaw::Slow || pace == (0, 0));
        if pace == (0, 0) && turn.is_multiple_of(4) {
            case.answers
                .iter()
                .for_each(|it| game.diagnose(Diagnosis { class: it.class, node: it.suspect }));
            flaws.extend(Debrief::of(&game).comparison.learner_flaws().expect("somebody played"));
        }
        if is_warned || !flaws.is_empty() || own.plan != best.plan && !is_whole(case, &own.plan) {
            wrong.push(format!("at the pace {pace:?}, warned: {is_warned}, {flaws:?} for {own:?}"));
        }
    }
    wrong
}

/// Acts at random. Any damage must have been warned of, and the lab must show the same run.
fn check_random_play(case: &Case) -> (Vec<Damage>, Vec<String>) {
    let (situation, mut random) = (&case.situation, u64::from(case.number.get()));
    let mut pick = |count: usize| {
        random = mix(random.wrapping_add(1));
        (random % count as u64) as usize
    };
    let (mut game, mut warned, mut wrong) =
        (Investigation::new(case.clone()), Vec::new(), Vec::new());
    for _ in 0..3 + pick(10) {
        let node = Node(pick(situation.system.nodes().count()));
        let toggle = if game.dashboard.is_out_of_service(node) {
            Action::Return(node)
        } else {
            Action::Remove(node)
        };
        let (restart, replace) = (Action::Restart(node), Action::Replace(node));
        let actions = [
            restart,
            toggle,
            replace,
            replace,
            replace,
            Action::RollBack,
            Action::Shed,
            Action::Escalate,
        ];
        let risk = risk::of(&game.dashboard, node);
        let action = actions[pick(actions.len())];
        warned.extend(risk.and(game.act(action).ok()).and(action.node()));
    }
    let plan = game.dashboard.actions;
    let damage = Outcome::of(case, situation, plan.clone()).damage;
    for it in &damage {
        let is_warned = match it {
            Damage::LostWrites(_) | Damage::ErasedDatabase => !warned.is_empty(),
            Damage::LostQuorum(node, _) | Damage::RiskedData(node) | Damage::LostService(node) => {
                warned.contains(node)
            }
        };
        wrong.extend((!is_warned).then(|| format!("no warning of {it:?} in {plan:?}")));
    }
    let (scenario, end) =
        (schedule::scenario(situation, &plan), case.arrival.now + INCIDENT_LENGTH);
    assert_eq!(scenario.check(), Ok(()), "case {}", case.number);
    let (mut lab, mut played) =
        (Run::new(situation.system, &scenario, situation.seed), case.arrival.clone());
    lab.schedule(build_simulation::journal(&scenario));
    played.schedule(schedule::inputs(situation, &plan));
    let is_same = lab.finish(end).bad == played.finish(end).bad;
    wrong.extend((!is_same).then(|| format!("the lab's run differs with {plan:?}")));
    (damage, wrong)
}

fn name(value: impl std::fmt::Debug) -> String {
    format!("{value:?}").split('(').next().unwrap_or_default().to_owned()
}

fn tally(names: impl Iterator<Item = BTreeSet<String>>) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    names.flatten().for_each(|name| *counts.entry(name).or_default() += 1);
    counts
}

/// `read` lists what is wrong with the words of a debrief.
pub fn sweep(read: fn(&Debrief) -> Vec<&'static str>) {
    let numbers: Vec<u32> = share(1..=CASES as u32).collect();
    let results = parallel_map(numbers.len(), 2, |index| {
        let debrief =
            Debrief::of(&Investigation::by_reference(Dealer::deal(number(numbers[index]))));
        check_in_the_lab(&debrief);
        let (case, all) = (&debrief.case, &debrief.comparison);
        let (damage, wrong) = check_random_play(case);
        let words = read(&debrief).into_iter().map(str::to_owned).collect();
        let flaws = [check_recommendation(&debrief), check_paces(&debrief), wrong, words].concat();
        let flaws = flaws
            .iter()
            .map(|it| format!("case {}: {it}: {:?}", case.number, case.situation.faults));
        (
            case.situation.faults[0].kind,
            all.outcomes[all.best].actions(),
            flaws.collect::<Vec<_>>(),
            damage,
        )
    });
    let names = |actions: &[Action]| match actions {
        [] => BTreeSet::from(["Wait".to_owned()]),
        _ => actions.iter().map(name).collect(),
    };
    let shares = tally(results.iter().map(|it| names(&it.1)));
    let firsts = tally(results.iter().map(|it| names(&it.1[..it.1.len().min(1)])));
    let damage = tally(results.iter().map(|it| it.3.iter().map(name).collect()));
    let report = format!(
        "on call: of {} recommended responses, these include {shares:?}, and begin with {firsts:?}. Random play causes {damage:?}\n",
        numbers.len()
    );
    // Unlike `println!`, this is not captured, so the figures appear in the CI log.
    std::io::stderr().write_all(report.as_bytes()).expect("written");
    let flaws: Vec<&str> = results.iter().flat_map(|it| &it.2).map(String::as_str).collect();
    assert!(flaws.is_empty(), "{}", flaws.join("\n"));
    // The limits below are for the whole sample.
    if numbers.len() == CASES {
        let kinds: BTreeSet<Kind> = results.iter().map(|it| it.0).collect();
        assert_eq!(kinds.iter().filter(|it| it.class() == Class::FalseAlarm).count(), 4);
        assert_eq!(kinds.len(), 24, "{kinds:?}");
        assert!(shares.values().all(|count| count * 5 <= CASES * 3), "{shares:?}");
        assert_eq!(shares.len(), 8, "every action is recommended somewhere: {shares:?}");
        assert!(
            ["LostWrites", "LostQuorum", "LostService"].iter().all(|it| damage.contains_key(*it))
        );
    }
}
