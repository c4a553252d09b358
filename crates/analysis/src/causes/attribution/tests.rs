//! Holds the marks to what a comparison of runs shows, and to the explanations.

use faultlab_lab::assessment::ErrorKind;
use faultlab_lab::scenario::builtin;
use faultlab_lab::session::lockstep_comparison::ComparisonRun;
use faultlab_lab::{RunCommand, Seek, read_scenario};
use faultlab_protocols::faults::{FAULTS, FaultSpec, Target};
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_sim::Address;
use faultlab_sim::rng::mix;
use faultlab_support::share;

use super::*;
use crate::causes::{CauseAnalysis, Confirmed, RunVariant, episodes};

/// Scales a count that a whole sweep must reach to the share that runs.
fn share_of(count: usize) -> usize {
    share(0..count).count()
}

fn open(name: &str, seed: u64) -> Session {
    let text = builtin::find(name).expect("built in");
    Session::new(read_scenario(name, text).expect("valid"), seed)
}

fn wait(session: &mut Session, millis: u64) {
    session.advance_to(session.clock() + Span::millis(millis), u64::MAX);
}

/// Injects the variant with these two keys, or the first of its class.
fn inject(session: &mut Session, keys: &str, node: u16) {
    let class = FAULTS.iter().find(|class| keys.starts_with(class.digit)).expect("a class");
    let variant = class.variants.iter().find(|it| keys.ends_with(it.letter));
    let make = variant.unwrap_or(&class.variants[0]).make;
    let fault = make(&Target::Node(Address::Node(node)), session.scenario().nodes);
    if session.refusal(&fault).is_none() {
        session.apply(RunCommand::Inject { fault, heal_after: None });
    }
}

/// Injects each fault after waiting for its time, and then waits for `rest`. Times are in ms.
fn play(name: &str, faults: &[(u64, &str, u16)], rest: u64) -> Session {
    let mut session = open(name, 1);
    for (millis, keys, node) in faults {
        wait(&mut session, *millis);
        inject(&mut session, keys, *node);
    }
    wait(&mut session, rest);
    session
}

/// Returns a run of each protocol in turn with three random faults, of which one may be healed.
fn random_run(seed: u64) -> Session {
    let protocols: Vec<_> = builtin::clusters().collect();
    let mut session =
        open(&builtin::steady(protocols[(seed % protocols.len() as u64) as usize]), seed);
    let draw = |purpose: u64, below: usize| (mix(mix(seed) ^ purpose) % below as u64) as usize;
    for step in [10, 20, 30] {
        wait(&mut session, [1, 400, 1_000, 2_000][draw(step, 4)] + 600 * u64::from(step == 10));
        // Overloads take too long to rerun this often.
        let class = &FAULTS[draw(step + 1, 8)];
        let variant = &class.variants[draw(step + 2, class.variants.len())];
        inject(
            &mut session,
            &format!("{}{}", class.digit, variant.letter),
            1 + draw(step + 3, 3) as u16,
        );
    }
    wait(&mut session, 1_000);
    if let Some((fault, _)) = session.faults().get(draw(40, 6)) {
        session.apply(RunCommand::Heal(fault.id));
    }
    wait(&mut session, 2_500);
    session
}

/// Returns the run that the user sees beside `session` after choosing to compare without `fault`.
fn compared(session: &Session, fault: FaultId) -> ComparisonRun {
    let mut other = RunVariant::Without(fault, String::new()).begin(session).expect("a fault");
    while !other.follow(session, 1_000) {}
    other
}

fn amounts(session: &Session) -> [(RequestHarm, u64); 4] {
    let counts = session.requests().counts(Instant::ZERO, session.next_record());
    [
        (RequestHarm::Corrupt, counts.wrong_reads),
        (RequestHarm::Stale, counts.stale_reads),
        (RequestHarm::Failed, counts.failed()),
        (RequestHarm::Slow, counts.slow),
    ]
    .map(|(fate, count)| (fate, count.into()))
}

/// Returns whether a share is the difference between the lanes of two runs, or a lower bound of it.
fn agrees(share: Share, runs: [&Session; 2]) -> bool {
    let [with, without] = runs.map(|run| match share.effect {
        Effect::Requests(RequestHarm::Slow) => Some(Assessment::of(run).slow_requests().into()),
        effect => amounts(run).iter().find(|it| Effect::Requests(it.0) == effect).map(|it| it.1),
    });
    (1..=share.reduction).contains(&share.confirmed_reduction)
        && with == without.map(|it| it + share.reduction)
}

fn describe(session: &Session) -> String {
    let commands = session.commands().iter().map(|(at, command)| match command {
        RunCommand::Inject { fault, .. } => format!("{at} {fault}"),
        other => format!("{at} {other:?}"),
    });
    let commands = commands.collect::<Vec<_>>().join("; ");
    format!("{}, seed {}, {commands}", session.scenario().title, session.seed())
}

fn causes(session: &Session) -> Vec<bool> {
    let blames = Attribution::complete(session).blames().into_values();
    blames.map(|blame| matches!(blame, Blame::Caused(_))).collect()
}

#[test]
#[ignore = "slow"]
fn a_fault_that_changes_nothing_is_never_blamed() {
    let (mut identical, mut wrong) = (0, Vec::new());
    for seed in share(0..168) {
        let mut session = random_run(seed);
        // Neither the faults of a node that hears nothing, nor a repeated one, need reach anybody.
        let node = 1 + (seed % 3) as u16;
        for keys in ["8c", ["8c", "4w", "3s", "5"][(seed / 14 % 4) as usize]] {
            inject(&mut session, keys, node);
            wait(&mut session, 1_200);
        }
        for (fault, blame) in Attribution::complete(&session).blames() {
            if compared(&session, fault).shared.divergence.is_none() {
                identical += 1;
                let is_blamed = blame <= Blame::Unclear;
                wrong.extend(
                    is_blamed.then(|| format!("{}, {fault}: {blame:?}", describe(&session))),
                );
            }
        }
    }
    println!("{identical} faults changed nothing");
    assert!(wrong.is_empty() && identical >= share_of(20), "of {identical}: {wrong:#?}");
}

#[test]
#[ignore = "slow"]
fn the_run_without_a_fault_has_the_harm_that_its_mark_says() {
    let (mut marks, mut wrong) = (BTreeMap::<&str, usize>::new(), Vec::new());
    for seed in share(0..224) {
        let session = random_run(seed);
        for (fault, blame) in Attribution::complete(&session).blames() {
            let other = compared(&session, fault).session;
            let mut both = amounts(&session).into_iter().zip(amounts(&other));
            let is_unsafe = |run: &Session| {
                Assessment::of(run)
                    .all_findings()
                    .any(faultlab_protocols::oracles::Finding::is_safety)
            };
            let (kind, is_right) = match &blame {
                Blame::NotACause | Blame::NotNeeded | Blame::CausedError(_) => {
                    let is_safer = is_unsafe(&session) && !is_unsafe(&other);
                    let has_fewer =
                        both.any(|((_, with), (_, without))| without * 3 / 2 + 4 < with);
                    (
                        if blame == Blame::NotACause { "not a cause" } else { "not needed" },
                        !is_safer && !has_fewer,
                    )
                }
                Blame::Caused(_) | Blame::Worsened(_) => {
                    let effects = blame.shares();
                    // Slow requests are counted while they are still waiting, too.
                    let mut ended = both.filter(|((fate, with), (_, without))| {
                        *fate != RequestHarm::Slow && without * 2 + 4 < *with
                    });
                    let is_stated = |((fate, with), (_, without))| {
                        let stated = effects.iter().find(|it| it.effect == Effect::Requests(fate));
                        stated.is_none_or(|it| it.confirmed_reduction == with - without)
                    };
                    // A mark leaves out the periods whose drop does not hold with other seeds.
                    let is_whole = ended.all(is_stated);
                    (
                        if is_whole { "cause" } else { "partial count" },
                        (is_whole || session.faults().len() > 1)
                            && effects.iter().all(|it| agrees(*it, [&session, &other])),
                    )
                }
                Blame::ChangedLeader => ("changed the leader", true),
                Blame::Mixed | Blame::Unclear => ("unclear", true),
                Blame::Pending => ("pending", false),
            };
            *marks.entry(kind).or_default() += 1;
            let counts =
                || format!("{:?} with it, {:?} without", amounts(&session), amounts(&other));
            wrong.extend(
                (!is_right)
                    .then(|| format!("{}, {fault}: {blame:?}; {}", describe(&session), counts())),
            );
        }
    }
    println!("{marks:?}");
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert!(marks.get("partial count").unwrap_or(&0) * 10 <= marks["cause"], "{marks:?}");
    assert!(marks["cause"] >= share_of(80) && marks["not a cause"] >= share_of(40), "{marks:?}");
}

/// An explanation leaves out the faults that came after its failure began. One that merely
/// contributes there can be hidden by those in the run itself.
#[test]
#[ignore = "slow"]
fn no_explanation_needs_a_fault_that_is_marked_as_no_cause() {
    let (mut compared, mut wrong) = (0, Vec::new());
    for seed in share(0..112) {
        let session = random_run(seed);
        let blames = Attribution::complete(&session).blames();
        for episode in episodes(&session).iter().filter(|it| Harm::of(&it.finding).is_some()) {
            let chain =
                CauseAnalysis::of_episode(&session, &episode.finding, &episode.also).finish();
            for named in chain.faults.iter().filter(|it| it.confirmed == Confirmed::ButFor) {
                compared += 1;
                let is_denied = blames.get(&named.fault) == Some(&Blame::NotACause);
                wrong.extend(is_denied.then(|| {
                    format!(
                        "{}: {blames:?}, but {:?} for {:?}",
                        describe(&session),
                        chain.faults,
                        chain.finding
                    )
                }));
            }
        }
    }
    assert!(wrong.is_empty() && compared >= share_of(80), "of {compared}: {wrong:#?}");
}

#[test]
#[ignore = "slow"]
fn a_small_failure_is_blamed_beside_a_large_one() {
    let session = play("two-phase-commit-steady", &[(2_000, "1", 1), (3_000, "5n", 2)], 5_000);
    assert_eq!(causes(&session), [true, true]);
    let session = play("quorum-store-steady", &[(2_000, "6v", 2), (3_000, "1", 3)], 5_000);
    let Blame::Caused(effects) = &Attribution::complete(&session).blames()[&FaultId(2)] else {
        panic!("the crash makes requests slow")
    };
    assert!(
        matches!(effects[..], [Share { effect: Effect::Requests(RequestHarm::Slow), .. }]),
        "{effects:?}"
    );
    // The corrupt reads take the place of stale ones, so the number of wrong reads stays the same.
    let session = play("quorum-store-steady", &[(1_500, "4j", 2), (3_500, "5w", 5)], 4_000);
    assert_eq!(causes(&session), [true, true]);
}

#[test]
fn one_crash_more_than_an_outage_needs_clears_none_of_them() {
    let session = play("steady", &[(500, "1", 2), (0, "1", 3), (0, "1", 4), (0, "1", 5)], 2_300);
    let blames: Vec<Blame> = Attribution::complete(&session).blames().into_values().collect();
    assert!(blames.len() == 4 && !blames.contains(&Blame::NotACause), "{blames:?}");
    assert!(blames.contains(&Blame::NotNeeded), "{blames:?}");
}

/// Lists each episode's start and causes, as `faultlab run` finds them.
fn chains(session: &Session) -> Vec<(Instant, Option<Harm>, Vec<FaultId>)> {
    let failures = episodes(session).into_iter().filter(|it| Harm::of(&it.finding).is_some());
    let chains =
        failures.map(|it| CauseAnalysis::of_episode(session, &it.finding, &it.also).finish());
    chains
        .map(|chain| {
            (
                chain.finding.at,
                Harm::of(&chain.finding),
                chain.faults.iter().map(|it| it.fault).collect(),
            )
        })
        .collect()
}

#[test]
#[ignore = "slow"]
fn three_crashes_are_blamed_and_a_later_delay_is_not() {
    for name in ["steady", "multi-paxos-steady"] {
        let session = play(
            name,
            &[(2_000, "1", 1), (1_000, "1", 2), (1_000, "1", 3), (3_000, "4", 4)],
            13_000,
        );
        assert_eq!(causes(&session), [true, true, true, false], "{name}");
        let (.., causes) = chains(&session).pop().expect("an outage");
        assert_eq!(causes, [1, 2, 3].map(FaultId), "{name}");
    }
}

#[test]
fn nothing_is_blamed_before_a_rerun_or_in_another_branch() {
    let mut session = play("steady", &[(500, "1", 1)], 1_000);
    let mut attribution = Attribution::default();
    attribution.follow(&Assessment::of(&session));
    while attribution.is_busy() {
        assert!(attribution.blames().into_values().all(|it| it == Blame::Pending));
        attribution.work(&session, 100);
    }
    assert!(matches!(attribution.blames()[&FaultId(1)], Blame::Caused(_)));
    session.seek(Seek::Time(Instant(450_000)));
    inject(&mut session, "1", 2);
    wait(&mut session, 1_500);
    attribution.follow(&Assessment::of(&session));
    assert!(attribution.blames().into_values().all(|it| it == Blame::Pending));
}

#[test]
#[ignore = "slow"]
fn a_later_fault_never_changes_who_is_blamed_for_a_beginning() {
    let protocols = "multi-paxos paxos primary-backup quorum-store pbft tendermint hotstuff generals \
                     two-phase-commit three-phase-commit gossip swim phi-accrual";
    let names = protocols.split(' ').map(|name| format!("{name}-steady"));
    let names: Vec<String> = names.chain(["steady".to_owned()]).collect();
    let (mut compared, mut wrong) = (0, Vec::new());
    for seed in share(0..112_u64) {
        let name = &names[seed as usize / 8];
        let mut plain = open(name, seed);
        let key = |draw: u64| (mix(seed * 4 + draw) % 8 + 1).to_string();
        for node in [1, 2] {
            wait(&mut plain, 1_000);
            inject(&mut plain, &key(node.into()), node);
        }
        wait(&mut plain, 3_000);
        let (mut more, added) = (plain.clone(), plain.clock());
        inject(&mut more, &key(3), 3);
        let [plain, more] = [plain, more].map(|mut session| {
            wait(&mut session, 4_000);
            let all: BTreeMap<_, _> = chains(&session)
                .into_iter()
                .map(|(at, harm, causes)| ((at, harm), causes))
                .collect();
            for (fault, _) in session.faults() {
                let mut effects = all.iter().filter(|(_, causes)| causes.contains(&fault.id));
                assert!(effects.all(|((at, _), _)| fault.at <= *at), "{name}, seed {seed}");
            }
            all
        });
        for (failure, causes) in plain.iter().filter(|((at, _), _)| *at < added) {
            let Some(other) = more.get(failure) else { continue };
            compared += usize::from(!causes.is_empty());
            if other != causes {
                wrong.push(format!("{name}, seed {seed}, {failure:?}: {causes:?}, {other:?}"));
            }
        }
    }
    assert!(wrong.is_empty() && compared >= share_of(32), "{compared} compared: {wrong:#?}");
}

#[test]
fn a_latent_fault_is_not_a_suspect() {
    let session = play("steady", &[(500, "1", 1), (0, "4", 1)], 1_000);
    assert_eq!(session.faults().len(), 2);
    assert!(Attribution::complete(&session).blames().keys().eq([&FaultId(1)]));
}

#[test]
fn a_long_queue_keeps_its_period_after_it_has_drained() {
    let mut session = open("steady", 1);
    wait(&mut session, 500);
    inject(&mut session, "4", 2);
    let mut long = Vec::new();
    for step in 0..100 {
        if step == 70 {
            session.apply(RunCommand::Heal(FaultId(1)));
        }
        wait(&mut session, 20);
        long.extend((session.snapshot().nodes[1].inbox > 8).then(|| session.clock()));
    }
    let lanes = Assessment::of(&session).error_lanes();
    let lane = lanes.iter().find(|it| matches!(it.subject.kind, ErrorKind::Backlog { .. }));
    let bar = lane.expect("a lane").bars[0];
    for (drawn, seen) in [(bar.start, long[0]), (bar.end, long[long.len() - 1])] {
        assert!(drawn.0.abs_diff(seen.0) < 150_000, "{drawn}, {seen}");
    }
}

#[test]
fn the_lost_message_that_matters_is_blamed() {
    let text = include_str!("../../../../../assets/moments/raft-applied-twice.ron")
        .replace("\"c1 writes", "\"drop #1 Vote n3 -> n1\", \"c1 writes");
    let mut session = Session::new(read_scenario("t", &text).expect("valid"), 1);
    wait(&mut session, 1_000);
    assert_eq!(causes(&session), [false, true]);
}

#[test]
#[ignore = "slow"]
fn a_fault_that_only_decides_an_election_is_no_cause() {
    // Without the clock drift, the flaky n3 does not become the primary.
    let faults = [(2_000, "4d", 2), (2_000, "8c", 2), (2_000, "5n", 3)];
    let session = play("primary-backup-steady", &faults, 4_000);
    let blames = Attribution::complete(&session).blames();
    assert_eq!(blames[&FaultId(1)], Blame::ChangedLeader);
    // The partition is to blame for the failover, but not for what the new primary drops.
    let share = blames[&FaultId(2)].shares()[0];
    assert!(share.confirmed_reduction * 2 < share.reduction, "{share:?}");
    let causes: Vec<_> = chains(&session).into_iter().map(|it| it.2).collect();
    assert_eq!(causes, [[FaultId(2)], [FaultId(3)]]);

    let faults = [(2_000, "4d", 2), (2_000, "8c", 2), (2_000, "5s", 3)];
    let session = play("primary-backup-steady", &faults, 2_000);
    assert_eq!(Attribution::complete(&session).blames()[&FaultId(1)], Blame::ChangedLeader);
    assert_eq!(chains(&session).pop().expect("a stale read").2, [FaultId(3)]);

    // Each fault hits the leader of its time. The last one fails two requests, and slows many.
    let mut session = open("steady", 3);
    for (keys, node) in [("1", 4), ("1", 5), ("5n", 3)] {
        wait(&mut session, 2_000);
        inject(&mut session, keys, node);
    }
    wait(&mut session, 3_500);
    let blames = Attribution::complete(&session).blames();
    let worst = blames.values().map(|it| it.shares()[0].effect);
    assert!(
        worst.eq([RequestHarm::Slow, RequestHarm::Slow, RequestHarm::Failed].map(Effect::Requests)),
        "{blames:?}"
    );
}

#[test]
#[ignore = "slow"]
fn a_mark_claims_no_more_than_the_comparison_and_the_explanation() {
    let session = play("steady", &[(2_000, "4p", 1), (2_000, "2w", 3), (2_000, "8b", 1)], 4_000);
    let blames = Attribution::complete(&session).blames();
    let other = compared(&session, FaultId(1)).session;
    assert!(agrees(blames[&FaultId(1)].shares()[0], [&session, &other]), "{blames:?}");
    assert_eq!(blames[&FaultId(2)], Blame::Mixed);
    // The partition sends more clients to the replica that serves stale reads.
    let faults = [(2_000, "8c", 2), (2_000, "5s", 3), (2_000, "2u", 4)];
    assert_eq!(causes(&play("quorum-store-steady", &faults, 4_000)), [false, true, false]);
}

#[test]
#[ignore = "slow"]
fn a_healed_crash_is_not_blamed_in_the_first_moment_of_a_violation() {
    for seed in share(1..=8) {
        let mut session = open("steady", seed);
        let command = |fault| RunCommand::Inject { fault, heal_after: None };
        for command in [
            command(FaultSpec::CrashStop { node: Target::Leader }),
            RunCommand::Heal(FaultId(1)),
            command(ron::from_str("Equivocate(nodes: Leader)").expect("valid")),
        ] {
            wait(&mut session, 1_000);
            session.apply(command);
        }
        while !session.active_findings().iter().any(|it| it.is_safety()) {
            assert!(session.clock() < Instant(9_000_000), "seed {seed} has a violation");
            wait(&mut session, 1);
        }
        let blames = Attribution::complete(&session).blames();
        let is_unsafe = |it: &Blame| it.shares().iter().any(|it| it.effect.is_unsafe());
        assert!(blames.values().map(is_unsafe).eq([false, true]), "seed {seed}: {blames:?}");
        let violation = chains(&session).into_iter().find(|it| it.1.is_some_and(Harm::is_unsafe));
        assert_eq!(violation.expect("an explanation").2, [FaultId(2)], "seed {seed}");
    }
}

#[test]
#[ignore = "slow"]
fn a_fault_that_causes_only_an_error_is_not_cleared() {
    for (step, expected) in [("-3s", Blame::CausedError("two leaders")), ("-1us", Blame::NotACause)]
    {
        let text = format!(
            r#"Scenario(title: "Clock", protocol: PrimaryBackup(lease_reads: true), nodes: 4,
                faults: [
                (id: "a", at: "5s", until: "9s", fault: Partition(kind: Complete, isolate: Leader)),
                (id: "b", at: "5.1s", fault: ClockStep(node: Node("n2"), by: "{step}"))])"#
        );
        let mut session = Session::new(read_scenario("clock", &text).expect("valid"), 1);
        wait(&mut session, 10_000);
        let blames = Attribution::complete(&session).blames();
        assert_eq!(blames.get(&FaultId(2)).unwrap_or(&Blame::NotACause), &expected, "{step}");
    }
}

#[test]
#[ignore = "slow"]
fn a_fault_whose_harm_would_only_come_later_gets_no_count() {
    // Without the first crash, n1 is still the primary when the second one hits it.
    let text = r#"Scenario(title: "t", protocol: Pbft(), nodes: 3, until: "10s",
        workload: Register(rate_per_second: 20), faults: [
        (id: "a", at: "4420ms", until: "7432ms", fault: CrashStop(node: "n1")),
        (id: "b", at: "7438ms", fault: CrashStop(node: "n1"))])"#;
    for seed in [34, 1, 2] {
        let mut session = Session::new(read_scenario("t", text).expect("valid"), seed);
        wait(&mut session, 10_000);
        let slow = u64::from(Assessment::of(&session).slow_requests());
        let blame = &Attribution::complete(&session).blames()[&FaultId(1)];
        assert!(
            blame.shares().iter().all(|share| share.reduction * 3 >= slow),
            "{blame:?} of {slow}"
        );
    }
}
