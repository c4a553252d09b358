//! Tests that an explanation leaves out what did not matter to its failure, and keeps what did.

use faultlab_lab::assessment::{Assessment, Grade};
use faultlab_lab::text::service_explanations::NO_TIME_TO_RETRY;
use faultlab_protocols::oracles::Signal;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::errors::false_suspicion;
use faultlab_sim::{EventKind, FaultId, Instant, Op, Outcome, ProtocolEvent, Reaction};

use super::paths::told;
use crate::causes::conditions::condition_kind::ConditionKind as K;
use crate::causes::testing::sentence::number_after;
use crate::causes::testing::{Case, Trace, Verdicts};
use crate::causes::{CauseAnalysis, Stage, episodes};

/// Analyses the first violation of `property`.
fn explain_first(session: &faultlab_lab::Session, property: &str) -> CauseAnalysis {
    let mut findings = session.signals().filter_map(Signal::raised);
    let first = findings.find(|finding| finding.property == property).expect("it is violated");
    let mut analysis = CauseAnalysis::new(session, first);
    analysis.finish();
    analysis
}

#[test]
#[ignore = "slow"]
fn retries_are_not_blamed_while_there_is_spare_capacity() {
    let graph = r#"until: "14s", protocol: Mesh({
        "users": (rate: "60/s", depends_on: {"shop": (timeout: "2s")}),
        "shop": (workers: 200, depends_on: {"stock": (timeout: "100ms", attempts: 4, pool: 200)}),
        "stock": (service_time: "2ms")})"#;
    let errors = Case(graph, &[r#"at: "5s", fault: Errors(node: Node("stock"), rate: 0.8)"#]);
    let drops = Case(graph, &[r#"at: "5s", fault: Gray(node: Node("stock"), rate: 0.8)"#]);
    for (case, seed) in [(errors, 1), (errors, 2), (drops, 3)] {
        let (session, analysis) = case.explain(seed);
        let steps = told(&analysis, &analysis.brief(&session));
        for (line, fact, _) in &steps {
            assert_ne!(fact.kind, K::Retries);
            assert_eq!(
                line.is_deciding,
                matches!(fact.kind, K::CallsFail { .. } | K::Timeouts { .. })
            );
        }
        let rise = steps.iter().find(|step| matches!(step.1.kind, K::LoadRise { .. }));
        let text = &rise.expect("the load rises").0.text;
        let factor = text.split(' ').find_map(|word| word.parse::<f64>().ok()).expect(text);
        let attempts_per_call = 1.0 + 0.8 + 0.64 + 0.512;
        assert!((factor - attempts_per_call).abs() < 0.5, "{text}");
    }
}

const UNVOTED: Case = Case(
    r#"protocol: TwoPhaseCommit(), nodes: 5, until: "3s", script: ["c1 writes k2 at n1",
        "drop Prepare n1 -> n2", "crash n1 after 3 vote yes", "n5 times out"]"#,
    &[],
);

#[test]
fn a_doubt_explains_a_timeout_only_if_it_lasts() {
    let blocked = Case(
        r#"protocol: TwoPhaseCommit(), nodes: 5, until: "3s",
            script: ["c1 writes k2 at n1", "crash n1 after 4 vote yes", "n5 times out"]"#,
        &[],
    );
    for case in [UNVOTED, blocked] {
        let (session, analysis) = case.explain(1);
        let has_ended = session.newest_records().any(|record| {
            matches!(record.what, EventKind::Noted(ProtocolEvent::TransactionEnded { .. }))
        });
        let errors = analysis.chain().errors;
        let is_told = errors.iter().any(|error| error.property.ends_with("in doubt"));
        assert_eq!(is_told, !has_ended, "{errors:#?}");
    }
}

#[test]
fn an_abort_is_traced_to_the_participant_that_had_not_voted() {
    let three_phase = Case(
        r#"protocol: ThreePhaseCommit(), nodes: 4, until: "1s", script: ["c1 writes k2 at n1",
            "drop * n1 -> n4", "crash n1 after 2 vote yes", "n2 times out"]"#,
        &[],
    );
    for case in [UNVOTED, three_phase] {
        let mut session = faultlab_lab::Session::new(case.run(1, None).scenario().clone(), 1);
        session.advance_to(Instant(150_000), u64::MAX);
        let abort = Assessment::of(&session).abort().expect("it aborts");
        let mut analysis = CauseAnalysis::new(&session, &abort);
        analysis.finish();
        let brief = analysis.brief(&session);
        let steps = told(&analysis, &brief);
        let (_, marked, _) = steps.iter().find(|step| step.0.is_deciding).expect(case.0);
        let asked = session
            .newest_records()
            .find(|record| session.reaction(record.id) == Some(Reaction::AbortsUnvoted))
            .expect("a participant is asked before it votes");
        let EventKind::Delivered { from, .. } = asked.what else { panic!("{asked:?}") };
        assert!(matches!(marked.kind, K::AbortsUnvoted(_)), "{:#?}", brief.lines);
        assert_eq!([marked.node, marked.peer], [asked.who, Some(from)]);
    }
}

#[test]
#[ignore = "slow"]
fn quorums_that_need_not_overlap_explain_a_stale_read() {
    let case = Case(
        r#"protocol: QuorumStore(read: 1, write: 1), nodes: 4, until: "4s",
            workload: Register(routing: RoundRobin)"#,
        &[r#"at: "500ms", fault: SlowLink(from: Node("n2"), to: All, by: "150ms")"#],
    );
    for seed in 1..=3 {
        let (session, analysis) = case.explain(seed);
        let brief = analysis.brief(&session);
        assert!(!analysis.chain().has_gap(&session));
        let marked = told(&analysis, &brief).into_iter().find(|step| step.0.is_deciding);
        let kind = marked.map(|step| step.1.kind);
        assert!(matches!(kind, Some(K::BadRead { .. })), "{:#?}", brief.lines);
    }
}

#[test]
#[ignore = "slow"]
fn a_forged_read_in_gossip_is_wrong_and_a_stale_one_is_not() {
    let unsigned = Case(
        r#"protocol: Gossip(), nodes: 6, workload: Register(routing: RoundRobin), until: "3s""#,
        &[r#"at: "1s", fault: Lie(nodes: Node("n4"), kind: Value)"#],
    );
    let signed = Case(
        r#"protocol: Gossip(update_signatures: true), nodes: 6,
            workload: Register(routing: RoundRobin), until: "3s""#,
        unsigned.1,
    );
    for (case, seed) in [(unsigned, 1), (unsigned, 2), (signed, 3)] {
        let session = case.run(seed, None);
        let trace = Trace::of(&session);
        let forged = trace.client_requests().filter(|read| {
            let Some(Outcome::Read(Some(value))) = read.outcome else { return false };
            trace.client_requests().all(|write| write.op != Op::Write { key: read.op.key(), value })
        });
        let forged = forged.count() as u64;
        let run = Assessment::of(&session);
        assert!(forged > 0 && run.grade() != Grade::Ok);
        assert_eq!(u64::from(run.counts_since(Instant::ZERO).wrong()), forged);
        // Without signatures, a forgery also replaces acknowledged writes.
        assert_eq!(run.failure_lanes().len(), if case.0 == unsigned.0 { 2 } else { 1 });
        assert!(run.failure().is_some_and(|failure| !failure.is_over));
        if case.0 == unsigned.0 {
            let last = explain_first(&session, "integrity")
                .brief(&session)
                .lines
                .pop()
                .expect("it has lines");
            assert_eq!((last.stage, number_after(&last.text, "")), (Stage::Failure, Some(forged)));
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_deadline_that_leaves_no_time_for_a_retry_is_told() {
    let is_told = |case: Case| {
        let (session, analysis) = case.explain(1);
        analysis.brief(&session).lines.iter().any(|line| line.text.contains(NO_TIME_TO_RETRY))
    };
    for (outer, inner, is_expected) in [
        ("", r#"attempts: 2, deadline: "400ms""#, true),
        (r#"deadline: "300ms""#, "attempts: 2", true),
        ("", r#"attempts: 2, deadline: "600ms""#, false),
        ("", r#"attempts: 1, deadline: "400ms""#, false),
    ] {
        let graph = format!(
            r#"until: "8s", protocol: Mesh({{
            "users": (rate: "20/s", depends_on: {{"shop": (timeout: "2s", {outer})}}),
            "shop": (depends_on: {{"stock": (timeout: "400ms", {inner})}}), "stock": ()}})"#
        );
        let case =
            Case(graph.leak(), &[r#"at: "2s", fault: Gray(node: Node("stock"), rate: 0.7)"#]);
        assert_eq!(is_told(case), is_expected, "{}", case.0);
    }
    assert!(is_told(Case(
        r#"protocol: Raft(), nodes: 3, workload: Register(timeout: "1s", deadline: "1s"), until: "4s""#,
        &[r#"at: "1s", fault: CrashStop(node: Leader)"#],
    )));
}

#[test]
#[ignore = "slow"]
fn a_failure_detector_is_not_blamed_for_slow_requests() {
    let case = Case(
        r#"protocol: PhiAccrual(), nodes: 3, workload: Register(timeout: "400ms"), until: "4s""#,
        &[r#"at: "1s", fault: CrashStop(node: Nodes(["n1", "n2"]))"#],
    );
    let (session, analysis) = case.explain(1);
    let steps = told(&analysis, &analysis.brief(&session));
    assert!(!analysis.harmed_requests().is_empty() && !analysis.chain().has_gap(&session));
    assert!(steps.iter().all(|step| !matches!(step.1.kind, K::AwaitingDetection { .. })));
}

#[test]
fn a_lasting_false_suspicion_stays_in_the_lanes_after_it_has_ended() {
    let case = Case(
        r#"protocol: PhiAccrual(monotonic_clock: false), nodes: 4, workload: Silent,
            bounds: (progress_within: "2s"), until: "15s""#,
        &[r#"at: "8s", fault: ClockStep(node: Node("n2"), by: "+30s")"#],
    );
    for seed in 1..=3 {
        let session = case.run(seed, None);
        let run = Assessment::of(&session);
        assert!(run.all_findings().any(|found| found.property == false_suspicion::KIND.property));
        assert!(session.silent_stalls().next().is_some());
        let lanes = run.failure_lanes();
        assert!(matches!(&lanes[..], [lane] if lane.subject.is_over), "{lanes:?}");
        // The property only asks that false suspicions end, so it holds.
        assert_eq!(run.grade(), Grade::Degraded);
    }
}

#[test]
fn a_forgery_that_signatures_prevent_leaves_its_fault_latent() {
    let cluster = r#"protocol: Generals(depth: 1, signatures: true), nodes: 4, until: "1s""#;
    let relay = Case(cluster, &[r#"at: "0s", fault: Lie(nodes: Node("n2"), kind: Value)"#]);
    assert_eq!(relay.run(1, None).activation_of(FaultId(1)), None);
    // The commander signs its own orders, and so can alter them.
    let order = Case(cluster, &[r#"at: "0s", fault: Lie(nodes: Node("n1"), kind: Value)"#]);
    assert!(order.run(1, None).activation_of(FaultId(1)).is_some());
}

#[test]
#[ignore = "slow"]
fn a_wrong_read_after_a_failover_is_traced_to_the_node_that_took_over() {
    let primary_backup = Case(
        r#"protocol: PrimaryBackup(), nodes: 4, workload: Register(reads_percent: 98),
            until: "8s""#,
        &[
            r#"at: "4s", fault: FlipBit(node: Nodes(["n3", "n4"]), place: Memory)"#,
            r#"at: "4100ms", fault: CrashStop(node: Node("n2"))"#,
        ],
    );
    let raft = Case(
        r#"protocol: Raft(first_leader: "n1"), nodes: 3, until: "4s""#,
        &[
            r#"at: "1s", fault: GrayContent(node: Nodes(["n2", "n3"]), keys: 1.0, content: Wrong)"#,
            r#"at: "2s", fault: CrashStop(node: Node("n1"))"#,
        ],
    );
    for (case, seed) in [(primary_backup, 1), (raft, 1), (raft, 2)] {
        let session = case.run(seed, None);
        let analysis = explain_first(&session, "linearizable");
        let brief = analysis.brief(&session);
        let successor = session.newest_records().find(|record| {
            matches!(record.what, EventKind::Noted(ProtocolEvent::Role { role, .. })
                if role.is_leading())
        });
        let steps = told(&analysis, &brief);
        let election = steps.iter().find(|step| matches!(step.1.kind, K::Elected { .. }));
        let (line, fact, _) = election.unwrap_or_else(|| panic!("{:#?}", brief.lines));
        assert_eq!(fact.node, successor.and_then(|record| record.who));
        assert!(line.is_reaction);
        assert!(line.is_deciding || case.0 == raft.0, "{:#?}", brief.lines);
        for (_, fact, _) in &steps {
            assert!(!matches!(fact.kind, K::BitFlip(_) | K::Dropped(_)), "{:#?}", brief.lines);
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_commit_is_not_an_error_on_the_way_to_a_stale_read() {
    let case = Case(
        r#"protocol: TwoPhaseCommit(), nodes: 3, until: "3s""#,
        &[r#"at: "1s", fault: GrayContent(node: All, keys: 1.0)"#],
    );
    let errors = case.explain(1).1.chain().errors;
    assert!(errors.iter().all(|error| error.property != "transaction outcome"), "{errors:#?}");
}

#[test]
#[ignore = "slow"]
fn a_clock_that_prolongs_a_lease_has_a_step() {
    const CLUSTER: &str = r#"protocol: PrimaryBackup(lease_reads: true), nodes: 4, until: "6s",
        workload: Register(clients: 8, rate_per_second: 200, reads_percent: 95)"#;
    const CUT: &str = r#"at: "2s", fault: Partition(kind: Complete, isolate: Node("n2"))"#;
    let jump = Case(CLUSTER, &[CUT, r#"at: "2050ms", fault: ClockStep(node: "n2", by: "-3s")"#]);
    let drift = Case(CLUSTER, &[CUT, r#"at: "1s", fault: ClockDrift(node: "n2", ppm: -500000)"#]);
    for case in [jump, drift] {
        let (session, analysis) = case.explain(1);
        let brief = analysis.brief(&session);
        let steps = told(&analysis, &brief);
        assert!(steps.iter().any(|step| step.1.kind == K::LeaseOverrun), "{:#?}", brief.lines);
        let mut verdicts = Verdicts::default();
        verdicts.check_lines(&Trace::of(&session), &analysis);
        verdicts.assert_clean();
    }
}

#[test]
#[ignore = "slow"]
fn a_full_disk_is_a_crash_loop_only_if_the_node_crashes_again() {
    const CLUSTER: &str = r#"protocol: Raft(), nodes: 3, until: "7s""#;
    let lasting = Case(CLUSTER, &[r#"at: "1s", until: "6s", fault: FullDisk(node: All)"#]);
    let brief = Case(CLUSTER, &[r#"at: "1s", until: "1100ms", fault: FullDisk(node: Leader)"#]);
    for (case, is_loop) in [(lasting, true), (brief, false)] {
        let (session, analysis) = case.explain(1);
        let lines = analysis.brief(&session).lines;
        for words in ["crash loop", "keeps losing"] {
            assert_eq!(lines.iter().any(|line| line.text.contains(words)), is_loop, "{lines:#?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_quorum_that_is_larger_than_the_cluster_is_no_partition() {
    let case = Case(
        r#"protocol: PrimaryBackup(copy_first: false, semi_sync: true), nodes: 2, until: "3s""#,
        &[],
    );
    let (session, analysis) = case.explain(1);
    let lines = analysis.brief(&session).lines;
    assert!(lines.iter().any(|line| line.text.contains("has only 1")), "{lines:#?}");
    assert!(lines.iter().all(|line| !line.text.contains("partition")), "{lines:#?}");
}

#[test]
#[ignore = "slow"]
fn one_impaired_link_does_not_stall_gossip_on_a_busy_key() {
    let cluster = r#"protocol: Gossip(), nodes: 3, bounds: (progress_within: "2s"), until: "10s",
        workload: Register(keys: 1, clients: 9, rate_per_second: 2000, reads_percent: 0,
            routing: RoundRobin)"#;
    let slow = Case(cluster, &[r#"at: "1s", fault: SlowLink(from: "n1", to: "n2", by: "1ms")"#]);
    let cut_off = Case(
        cluster,
        &[
            r#"at: "1s", fault: ChannelOmission(from: "n1", to: "n2", rate: 1.0)"#,
            r#"at: "1s", fault: ChannelOmission(from: "n1", to: "n3", rate: 1.0)"#,
        ],
    );
    assert_eq!(Assessment::of(&slow.run(1, None)).grade(), Grade::Ok);
    assert_eq!(Assessment::of(&cut_off.run(1, None)).grade(), Grade::Stalled);
}

#[test]
#[ignore = "slow"]
fn an_update_that_misses_a_partitioned_node_is_traced_to_the_dropped_messages() {
    let case = Case(
        r#"protocol: Gossip(), nodes: 50, until: "12s",
            workload: Register(clients: 2, rate_per_second: 10, keys: 64)"#,
        &[r#"at: "4s", fault: Partition(kind: Complete, isolate: Node("n3"))"#],
    );
    for seed in 1..=4 {
        let (session, analysis) = case.explain(seed);
        let steps = told(&analysis, &analysis.brief(&session));
        assert!(steps.iter().any(|step| matches!(step.1.kind, K::Dropped(_))), "seed {seed}");
    }
}

#[test]
#[ignore = "slow"]
fn a_fault_that_was_healed_long_ago_does_not_contribute_to_a_new_outage() {
    let case = Case(
        r#"protocol: Raft(), nodes: 3, until: "19s", workload: Register(rate_per_second: 20)"#,
        &[
            r#"at: "1s", until: "2s", fault: Pause(node: Leader)"#,
            r#"at: "14s", until: "17s", fault: SendOmission(node: "n1", rate: 0.5)"#,
            r#"at: "15s", fault: CrashRecovery(node: "n2")"#,
        ],
    );
    let session = case.run(30, None);
    let mut later = episodes(&session);
    later.retain(|episode| episode.finding.at > Instant(14_000_000));
    later.retain(|episode| Harm::of(&episode.finding) == Some(Harm::Slow));
    assert!(!later.is_empty());
    for episode in later {
        let chain = CauseAnalysis::of_episode(&session, &episode.finding, &episode.also).finish();
        let blamed: Vec<FaultId> = chain.faults.iter().map(|named| named.fault).collect();
        assert!(!blamed.is_empty() && !blamed.contains(&FaultId(1)), "{blamed:?}");
    }
}

#[test]
#[ignore = "slow"]
fn aborted_writes_do_not_explain_slow_reads() {
    let case = Case(
        r#"protocol: ThreePhaseCommit(), nodes: 5, until: "5s",
            workload: Register(rate_per_second: 50, keys: 1000)"#,
        &[r#"at: "2s", fault: SendOmission(node: Node("n3"), rate: 0.5)"#],
    );
    let mut checked = 0;
    for seed in 1..=6 {
        let (session, analysis) = case.explain(seed);
        let brief = analysis.brief(&session);
        let trace = Trace::of(&session);
        let (reads, writes): (Vec<&crate::causes::testing::RawRequest>, _) = trace
            .client_requests()
            .filter(|request| !request.is_rejected())
            .filter(|request| request.latency(trace.end) > trace.scenario.bounds.on_time)
            .partition(|request| matches!(request.op, Op::Read { .. }));
        if Harm::of(&analysis.chain().finding) != Some(Harm::Slow) || reads.len() <= writes.len() {
            continue;
        }
        checked += 1;
        for (_, fact, _) in told(&analysis, &brief) {
            let is_of_commit = matches!(fact.kind, K::ImpairedQuorum { .. });
            assert!(!is_of_commit && fact.kind.id() != "missing vote", "{:#?}", brief.lines);
        }
    }
    assert!(checked > 0);
}

#[test]
#[ignore = "slow"]
fn a_lost_disk_does_not_explain_a_delay_while_its_node_is_down() {
    let case = Case(
        r#"protocol: Raft(), nodes: 3, until: "5s""#,
        &[r#"at: "2s", fault: CrashRecovery(node: Leader, disk: Wiped, down: "2s")"#],
    );
    let errors = case.explain(1).1.chain().errors;
    assert!(errors.iter().all(|error| error.property != K::DiskLoss.id()), "{errors:#?}");
}
