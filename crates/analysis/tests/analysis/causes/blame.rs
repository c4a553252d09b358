//! Tests of root-cause analysis: runs with a known cause, and accuracy measured over many seeds.

use faultlab_analysis::causes::{CauseAnalysis, Chain, Confirmed, LINES_MAX, episodes, pinned};
use faultlab_lab::scenario::{
    BoundsSpec, DiskSpec, Mechanism, NetworkSpec, PlannedFault, TopologySpec,
};
use faultlab_lab::{Scenario, Session, read_scenario};
use faultlab_protocols::faults::spec::{Cut, Shift};
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_protocols::oracles::{Finding, Severity, Signal, Subject};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::raft::RaftSpec;
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_protocols::workloads::register::RegisterSpec;
use faultlab_sim::rng::mix;
use faultlab_sim::{
    Address, CrashDurability, FaultId, FaultPrimitive, Input, Instant, NodeSelector, Rate, Span,
    StartCondition,
};

const RUN: Span = Span::secs(5);

fn node(number: u16) -> Target {
    Target::Node(Address::Node(number))
}

/// Creates a fault that is injected at `at` and healed at `until`, in milliseconds. Its ID is left
/// empty for `scenario` to assign.
fn planned(at: u64, until: Option<u64>, fault: FaultSpec) -> PlannedFault {
    let until = until.map(Span::millis);
    PlannedFault { id: String::new(), at: Span::millis(at), until, fault }
}

fn scenario(nodes: u16, spec: RaftSpec, faults: Vec<PlannedFault>) -> Scenario {
    let named = faults.into_iter().enumerate();
    let faults = named.map(|(k, fault)| PlannedFault { id: format!("f{k}"), ..fault }).collect();
    Scenario {
        cell: None,
        title: "a test".to_owned(),
        protocol: ProtocolSpec::Raft(spec),
        nodes,
        topology: TopologySpec::default(),
        network: NetworkSpec::default(),
        disk: DiskSpec::default(),
        service: None,
        versions: None,
        workload: WorkloadSpec::Register(RegisterSpec {
            deadline: Span::secs(1),
            ..RegisterSpec::default()
        }),
        mechanisms: vec![Mechanism::Retry, Mechanism::Idempotency],
        monitors: Vec::new(),
        switches: Vec::new(),
        script: Vec::new(),
        retired_switches: Vec::new(),
        faults,
        expect: Vec::new(),
        slo: faultlab_lab::scenario::slo::Slo::default(),
        bounds: BoundsSpec::default(),
        until: RUN,
    }
}

fn play(scenario: Scenario, seed: u64) -> Session {
    let until = Instant(scenario.until.0);
    let mut session = Session::new(scenario, seed);
    assert!(session.advance_to(until, u64::MAX), "a run comes to its end");
    session
}

fn findings(session: &Session) -> Vec<Finding> {
    let raised = session.signals().filter_map(|signal| match signal {
        Signal::Raised(finding) => Some(finding.clone()),
        Signal::Cleared { .. } => None,
    });
    raised.collect()
}

fn first(session: &Session, property: &str) -> Finding {
    let found = findings(session).into_iter().find(|finding| finding.property == property);
    found.unwrap_or_else(|| panic!("the run has `{property}`"))
}

fn blamed(chain: &Chain) -> Vec<(u32, Confirmed)> {
    chain.faults.iter().map(|named| (named.fault.0, named.confirmed)).collect()
}

/// Returns a random schedule of two to four faults of various classes.
fn schedule(seed: u64, nodes: u16) -> Vec<PlannedFault> {
    let draw = |k: u64, below: u64| mix(seed.wrapping_mul(1_000) + k) % below;
    let count = 2 + draw(1, 3);
    let one = |k: u64| {
        let base = 100 * (k + 1);
        let target = match draw(base, 3) {
            0 => Target::Leader,
            _ => node(1 + draw(base + 1, u64::from(nodes)) as u16),
        };
        let peer = node(1 + draw(base + 2, u64::from(nodes)) as u16);
        let at = 500 + draw(base + 3, 3_000);
        let lasts = 300 + draw(base + 4, 1_500);
        let rate = Rate::ppm(300_000 + draw(base + 5, 700_000) as u32);
        let kinds = [Cut::Complete, Cut::Partial, Cut::CannotSend, Cut::CannotReceive];
        let durabilities =
            [CrashDurability::Durable, CrashDurability::UnsyncedLost, CrashDurability::Wiped];
        let (kind, disk) =
            (kinds[draw(base + 6, 4) as usize], durabilities[draw(base + 6, 3) as usize]);
        let down = Span::millis(lasts);
        let fault = match draw(base + 7, 8) {
            0 => FaultSpec::CrashStop { node: target },
            1 => FaultSpec::CrashRecovery { node: target, disk, down },
            2 => FaultSpec::SendOmission { node: target, rate },
            3 => FaultSpec::ReceiveOmission { node: target, rate },
            4 => FaultSpec::Pause { node: target, lasts: Some(down) },
            5 => FaultSpec::Slow { node: target, by: Span::millis(1 + draw(base + 8, 20)) },
            6 => FaultSpec::SlowLink {
                from: target,
                to: peer,
                by: Span::millis(100),
                jitter: Span::ZERO,
            },
            _ => FaultSpec::Partition { kind, isolate: target },
        };
        let heals = !matches!(fault, FaultSpec::CrashRecovery { .. } | FaultSpec::Pause { .. });
        planned(at, heals.then_some(at + lasts), fault)
    };
    (0..count).map(one).collect()
}

/// Accuracy statistics of the root-cause analysis over many runs: how many faults it proposes as
/// candidates, how many it names in its final result, and how many it confirms by rerunning.
#[derive(Debug, Default)]
struct BlameStats {
    episodes: u32,
    explained: u32,
    named: u32,
    confirmed: u32,
    proposed: u32,
    proposed_rightly: u32,
}

impl BlameStats {
    fn count(&mut self, session: &Session) -> Vec<Chain> {
        let chains = episodes(session).into_iter().map(|episode| {
            let mut analysis = CauseAnalysis::of_episode(session, &episode.finding, &episode.also);
            let proposed = analysis.chain();
            let chain = analysis.finish();
            let is_sure = |how| matches!(how, Confirmed::ButFor | Confirmed::Minimal);
            let sure = chain.faults.iter().filter(|named| is_sure(named.confirmed));
            let sure: Vec<FaultId> = sure.map(|named| named.fault).collect();
            self.episodes += 1;
            self.explained += u32::from(!sure.is_empty());
            self.named += chain.faults.len() as u32;
            self.confirmed += sure.len() as u32;
            self.proposed += proposed.faults.len() as u32;
            let right = proposed.faults.iter().filter(|named| sure.contains(&named.fault));
            self.proposed_rightly += right.count() as u32;
            chain
        });
        chains.collect()
    }
}

#[test]
fn leader_crash_is_blamed_for_slow_requests() {
    let faults = vec![planned(2_000, None, FaultSpec::CrashStop { node: Target::Leader })];
    let session = play(scenario(3, RaftSpec::default(), faults), 1);
    let late = findings(&session).into_iter().find(|f| f.at > Instant(2_000_000));
    let mut analysis = CauseAnalysis::new(&session, &late.expect("calls come late"));
    assert_eq!(blamed(&analysis.chain()), [(1, Confirmed::Proposed)]);
    assert!(!analysis.progress().is_complete());
    let chain = analysis.finish();
    assert_eq!(blamed(&chain), [(1, Confirmed::ButFor)]);
    assert_eq!(chain.path.first(), Some(&chain.finding.event));
    let text = chain.tell(&session);
    assert!(text.len() <= LINES_MAX, "{text:#?}");
    assert!(text[0].starts_with(&chain.finding.text), "{text:#?}");
    assert!(text[2].contains("no leader: n1, the leader of term 1, crashed"), "{text:#?}");
    assert!(text[1].starts_with("Fault F1: crash the leader"), "{text:#?}");
    let last = "Without F1, most or all of this goes away (rerun with the same seed).";
    assert_eq!(text.last().map(String::as_str), Some(last));
}

#[test]
fn finding_before_any_fault_blames_no_fault() {
    let faults = vec![planned(2_000, None, FaultSpec::CrashStop { node: Target::Leader })];
    let mut hurried = scenario(3, RaftSpec::default(), faults);
    hurried.bounds.on_time = Span::millis(15);
    let session = play(hurried, 1);
    let early = findings(&session).remove(0);
    assert!(early.at < Instant(2_000_000), "a bound that the network alone breaks");
    let chain = CauseAnalysis::new(&session, &early).finish();
    assert_eq!(blamed(&chain), []);
}

#[test]
fn partition_is_contained_by_quorum_and_retries() {
    let cut = FaultSpec::Partition { kind: Cut::Complete, isolate: Target::Leader };
    let mut scenario = scenario(3, RaftSpec::default(), vec![planned(2_000, Some(3_000), cut)]);
    scenario.bounds.on_time = Span::secs(2);
    let session = play(scenario, 3);
    let grave = |finding: &Finding| finding.grade != Severity::Deviation;
    assert!(!findings(&session).iter().any(grave), "nothing fails");
    let episodes = episodes(&session);
    assert_eq!(episodes.len(), 1, "{episodes:#?}");
    let (finding, also) = (&episodes[0].finding, &episodes[0].also);
    let chain = CauseAnalysis::of_episode(&session, finding, also).finish();
    assert_eq!(blamed(&chain), [(1, Confirmed::ButFor)]);
    assert_eq!(chain.failures, []);
    let held = |by: &str| chain.containment.iter().find(|held| held.mechanism == by);
    assert_eq!(held("quorum").expect("a majority decides").confirmed, None);
    assert_eq!(held("retry").expect("calls are tried again").confirmed, Some(true));
    assert_eq!(held("log repair").expect("the old log is repaired").confirmed, None);
}

#[test]
#[ignore = "slow"]
fn lost_write_after_amnesia_blames_all_three_faults() {
    let wiped = |k| FaultSpec::CrashRecovery {
        node: node(k),
        disk: CrashDurability::Wiped,
        down: Span::millis(5),
    };
    let cut = FaultSpec::Partition { kind: Cut::Complete, isolate: node(1) };
    let faults = vec![
        planned(2_000, Some(3_000), cut),
        planned(2_215, None, wiped(2)),
        planned(2_216, None, wiped(3)),
    ];
    let mut scenario = scenario(3, RaftSpec::default(), faults);
    scenario.until = Span::secs(3);
    // Search for a seed with which acknowledged writes are lost. That happens only if n2 and n3,
    // whose disks were wiped, elect a leader before the partition heals.
    let mut sessions = (1..20).map(|seed| play(scenario.clone(), seed));
    let loses = |session: &Session| findings(session).iter().any(|f| f.property == "durable");
    let session = sessions.find(loses).expect("acknowledged writes are lost");
    let all = [(1, Confirmed::ButFor), (2, Confirmed::ButFor), (3, Confirmed::ButFor)];
    let chain = CauseAnalysis::new(&session, &first(&session, "durable")).finish();
    assert_eq!(blamed(&chain), all);
    let errors: Vec<&str> = chain.errors.iter().map(|error| error.property).collect();
    assert!(errors.contains(&"forgotten writes"), "{errors:?}");
}

#[test]
fn redundant_causes_are_found_by_removing_both() {
    let cut = || FaultSpec::Partition { kind: Cut::Complete, isolate: Target::Leader };
    let faults = vec![planned(2_000, Some(4_000), cut()), planned(2_000, Some(4_000), cut())];
    let session = play(scenario(3, RaftSpec::default(), faults), 1);
    let late = findings(&session).into_iter().find(|f| f.at > Instant(2_000_000));
    let chain = CauseAnalysis::new(&session, &late.expect("something goes wrong")).finish();
    assert_eq!(blamed(&chain), [(1, Confirmed::Minimal), (2, Confirmed::Minimal)]);
}

#[test]
fn a_false_alarm_over_a_slow_link_is_traced_to_it() {
    let text = "Scenario(title: \"watched\", protocol: Raft(), nodes: 3, monitors: [(probe: Ping, \
                every: \"200ms\", timeout: \"100ms\", misses: 2)], faults: [(id: \"f\", \
                at: \"2s\", fault: SlowLink(from: Node(\"n2\"), to: Node(\"m1\"), \
                by: \"300ms\"))], until: \"5s\")";
    let session = play(read_scenario("watched", text).expect("it is good"), 1);
    let episodes = episodes(&session);
    assert_eq!(episodes.len(), 1, "{episodes:#?}");
    assert_eq!(episodes[0].finding.property, "false alarm");
    let chain =
        CauseAnalysis::of_episode(&session, &episodes[0].finding, &episodes[0].also).finish();
    assert_eq!(blamed(&chain), [(1, Confirmed::ButFor)]);
}

/// n1 drops half of its incoming messages and so falsely suspects a member. Gossip spreads the
/// suspicion to other nodes, and the cause analysis must trace it back to the fault on n1.
#[test]
#[ignore = "slow"]
fn gossiped_suspicion_is_traced_to_its_origin() {
    let text = "Scenario(title: \"hearsay\", protocol: Swim(), nodes: 20, workload: Silent, \
                faults: [(id: \"f\", at: \"6287ms\", fault: ReceiveOmission(node: Node(\"n1\"), \
                rate: 0.5))], until: \"27500ms\")";
    let session = play(read_scenario("hearsay", text).expect("it is good"), 1);
    let about = |by| Subject::Pair(Address::Node(by), Address::Node(18));
    let mut found = findings(&session).into_iter();
    let found = found.find(|found| found.subject == about(7)).expect("n7 suspects n18");
    let description = CauseAnalysis::new(&session, &found).finish().tell(&session);
    assert!(
        description.iter().any(|line| line.contains("n1 gets no ack from n18")),
        "{description:#?}"
    );
}

#[test]
fn fault_targeting_a_role_is_pinned_to_the_affected_node() {
    let faults = vec![
        planned(1_000, Some(2_000), FaultSpec::Pause { node: Target::Leader, lasts: None }),
        planned(2_500, None, FaultSpec::CrashStop { node: Target::NextLeader }),
        planned(3_000, None, FaultSpec::CrashStop { node: Target::Leader }),
    ];
    let session = play(scenario(5, RaftSpec::default(), faults), 4);
    let targets = pinned(&session).into_iter().filter_map(|placed| match placed.input {
        Input::Inject(fault, plan) => Some((fault, plan.steps)),
        _ => None,
    });
    for (fault, steps) in targets {
        assert!(!steps.is_empty(), "{fault} struck somebody");
        for (cue, primitive) in steps {
            assert!(matches!(cue, StartCondition::After(_)), "{fault} waits for nobody: {cue:?}");
            let FaultPrimitive::Power { node, .. } = primitive else {
                panic!("{fault} pulls {primitive:?}")
            };
            assert!(matches!(node, NodeSelector::Only(_)), "{fault} strikes by name: {node:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn incremental_analysis_gives_the_same_result() {
    let mut all_slices = 0;
    for seed in [2, 7, 12] {
        let nodes = 3 + 2 * (seed % 2) as u16;
        let session = play(scenario(nodes, RaftSpec::default(), schedule(seed, nodes)), seed);
        for episode in episodes(&session) {
            let begin = || CauseAnalysis::of_episode(&session, &episode.finding, &episode.also);
            let at_once = begin().finish();
            let mut analysis = begin();
            let mut last = analysis.progress();
            while !last.is_complete() {
                let now = analysis.work(200);
                assert!(now.done >= last.done, "progress is never lost");
                (all_slices, last) = (all_slices + 1, now);
            }
            assert_eq!(analysis.chain(), at_once, "seed {seed}");
        }
    }
    assert!(all_slices > 100, "they were worked in slices: {all_slices}");
}

#[test]
#[ignore = "slow"]
fn evicted_records_are_regenerated() {
    let faults = vec![planned(2_000, None, FaultSpec::CrashStop { node: Target::Leader })];
    let mut busy = scenario(5, RaftSpec::default(), faults);
    let load = RegisterSpec { rate_per_second: 2_000, ..RegisterSpec::default() };
    busy.workload = WorkloadSpec::Register(load);
    busy.until = Span::secs(3);
    let mut session = play(busy, 1);
    let finding = findings(&session).into_iter().find(|f| f.at > Instant(2_000_000));
    let finding = finding.expect("calls come late");
    let known = CauseAnalysis::new(&session, &finding).finish();
    let mut at = session.clock();
    while session.memory_begins() <= finding.event {
        at += Span::secs(1);
        session.advance_to(at, u64::MAX);
    }
    assert!(session.record(finding.event).is_none(), "it was let go");
    let again = CauseAnalysis::new(&session, &finding).finish();
    assert_eq!((again.faults, again.path), (known.faults, known.path));
}

#[test]
#[ignore = "slow"]
fn nearly_all_causes_that_are_named_are_confirmed() {
    let (mut tally, mut unexplained) = (BlameStats::default(), 0);
    for seed in 1..=200 {
        let nodes = 3 + 2 * (seed % 2) as u16;
        let session = play(scenario(nodes, RaftSpec::default(), schedule(seed, nodes)), seed);
        for chain in tally.count(&session) {
            assert!(chain.path.len() <= 6, "seed {seed}: {:?}", chain.path);
            assert!(chain.tell(&session).len() <= LINES_MAX, "seed {seed}");
            let begun = session.faults().iter().any(|(fault, _)| fault.at < chain.finding.at);
            unexplained += u32::from(begun && chain.faults.is_empty());
        }
    }
    let share = 100.0 * f64::from(tally.confirmed) / f64::from(tally.named);
    println!("{share:.1}% of named causes are confirmed: {tally:?}");
    println!("{unexplained} episodes after the first fault name none");
    assert!(tally.named >= 200, "enough was named to measure: {tally:?}");
    assert!(share >= 95.0, "{share:.1}% of named causes are confirmed: {tally:?}");
}

#[test]
#[ignore = "slow"]
fn harmless_fault_is_never_blamed() {
    let mut tally = BlameStats::default();
    for seed in 1..=60 {
        let draw = |k: u64, below: u64| mix(seed * 7_919 + k) % below;
        let client = |k| Target::Node(Address::Client(k));
        let real = schedule(seed, 3);
        let count = real.len() as u32;
        let mut faults = real;
        let unused =
            FaultSpec::ChannelOmission { from: client(1), to: client(2), rate: Rate::ALWAYS };
        let brief =
            FaultSpec::Pause { node: node(1 + draw(1, 3) as u16), lasts: Some(Span::millis(1)) };
        let by = if draw(2, 2) == 0 {
            Shift::forwards(Span::millis(300))
        } else {
            Shift::backwards(Span::millis(300))
        };
        let jump = FaultSpec::ClockStep { node: node(1 + draw(3, 3) as u16), by };
        faults.push(planned(draw(4, 3_000), None, unused));
        faults.push(planned(1_000 + draw(5, 3_000), None, brief));
        faults.push(planned(1_000 + draw(6, 3_000), None, jump));
        let session = play(scenario(3, RaftSpec::default(), faults), seed);
        for chain in tally.count(&session) {
            let placebo = chain.faults.iter().find(|named| named.fault.0 > count);
            assert_eq!(placebo, None, "seed {seed}: {:#?}", chain.tell(&session));
        }
    }
    assert!(tally.named >= 60, "real faults are named: {tally:?}");
}
