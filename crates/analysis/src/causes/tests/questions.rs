//! Tests that an explanation has the step about which a user would ask, and says nothing false
//! about how a run ends.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::Session;
use faultlab_lab::assessment::{Assessment, FailureKind, Grade, State, Unobserved};
use faultlab_lab::scenario::suggested_overrides::useful_timeouts;
use faultlab_lab::text::node_steps::narrate;
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::trace_queries::excerpt::{Excerpt, Extent};
use faultlab_sim::{
    Address, Awaited, CallEvent, ClientReport, DecisionKind as D, EventKind, FaultId, Instant, Op,
    OrderTally, ProtocolEvent, Span,
};

use super::paths::told;
use crate::causes::conditions::condition_kind::{Bottleneck, ConditionKind as K};
use crate::causes::testing::{Case, Trace, Verdicts};
use crate::causes::{CauseAnalysis, Exhibit};

/// Lists the steps of the short explanation in order, after checking them against the raw trace.
fn steps(case: Case, seed: u64) -> Vec<K> {
    let (session, analysis) = case.explain(seed);
    let mut verdicts = Verdicts::default();
    verdicts.check_lines(&Trace::of(&session), &analysis);
    verdicts.assert_clean();
    told(&analysis, &analysis.brief(&session)).into_iter().map(|it| it.1.kind).collect()
}

fn text(case: Case, seed: u64) -> String {
    let (session, analysis) = case.explain(seed);
    analysis.brief(&session).lines.into_iter().map(|it| it.text).collect::<Vec<_>>().join(" ")
}

fn count(session: &Session, is: impl Fn(&EventKind) -> bool) -> u64 {
    session.newest_records().filter(|it| is(&it.what)).count() as u64
}

#[test]
#[ignore = "slow"]
fn the_late_write_of_a_paused_primary_is_told_and_drawn() {
    let case = Case(
        r#"protocol: PrimaryBackup(lease: "5s", fencing: false), nodes: 4, disk: (sync: Fixed("15ms")),
           workload: Register(rate_per_second: 200), until: "12s""#,
        &[r#"at: "3s", fault: Pause(node: Leader, lasts: "8s")"#],
    );
    let found = steps(case, 1);
    let [K::Elected { .. }, K::LateWrite { is_after_pause: true, .. }, K::Decided { .. }] =
        found[..]
    else {
        panic!("{found:?}")
    };
    let (session, analysis) = case.explain(1);
    let mark = analysis.brief(&session).lines.into_iter().find(|it| it.is_deciding);
    let Some(Exhibit::Event(id, _)) = mark.map(|it| it.exhibit) else { panic!("it has a record") };
    let mut excerpt = Excerpt::new(&session);
    excerpt.add_event(id, Extent::Minimal);
    let entries = excerpt.entries(&ValueNames::default());
    assert!(entries.iter().any(|it| it.1.source == Address::Node(2) && it.1.route().is_some()));
}

#[test]
#[ignore = "slow"]
fn a_node_that_does_not_wait_to_join_is_said_to_found_a_cluster() {
    let case = Case(
        r#"protocol: Raft(members: [("0s", ["n1", "n2", "n3"])], first_leader: "n2"), nodes: 5, until: "3s""#,
        &[r#"at: "0s", fault: OwnSetting(nodes: Node("n5"), switch: "waits_to_join", on: false)"#],
    );
    for seed in 1..4 {
        let found = steps(case, seed);
        assert!(
            found.iter().any(|it| matches!(it, K::Decided { kind: D::FoundsCluster, .. })),
            "{found:?}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn a_higher_term_follows_the_timeout_that_raised_it() {
    let case = Case(
        r#"protocol: Raft(first_leader: "n1"), nodes: 5, until: "12s""#,
        &[r#"at: "3s", until: "9s", fault: ReceiveOmission(node: Node("n3"), rate: 1.0)"#],
    );
    for seed in 1..4 {
        let found = steps(case, seed);
        let place = |is: fn(&D) -> bool| {
            found.iter().position(|it| matches!(it, K::Decided { kind, .. } if is(kind)))
        };
        let timeout = place(|it| matches!(it, D::TimesOut(Awaited::Leader | Awaited::Votes, _)));
        assert!(
            timeout.is_some() && timeout < place(|it| matches!(it, D::StepsDown(_))),
            "{seed}: {found:?}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn a_stall_that_ends_at_the_record_that_reports_it_has_ended() {
    let case = Case(
        r#"protocol: QuorumStore(), nodes: 3, until: "12s", workload: Register(routing: RoundRobin)"#,
        &[r#"at: "3s", until: "6s", fault: Partition(kind: Complete, isolate: Node("n3"))"#],
    );
    let session = case.run(2, None);
    let stall =
        session.signals().filter_map(|it| it.raised()).find(|it| it.property == "converges");
    let mut analysis =
        CauseAnalysis::new(&session, stall.expect("the replicas differ for a while"));
    analysis.finish();
    let lines = analysis.brief(&session).lines;
    assert!(lines.iter().all(|it| it.at != Instant(6_000_000)), "{lines:#?}");
}

#[test]
fn a_cluster_without_clients_is_stalled_if_it_ends_without_a_leader() {
    let grade = |faults| {
        Assessment::of(
            &Case(r#"protocol: Raft(), nodes: 3, workload: Silent, until: "4s""#, faults)
                .run(1, None),
        )
        .grade()
    };
    assert_eq!(grade(&[r#"at: "1s", fault: CrashStop(node: Leader)"#]), Grade::Ok);
    assert_eq!(
        grade(&[r#"at: "1s", fault: CrashStop(node: Nodes(["n1", "n2"]))"#]),
        Grade::Stalled
    );
    assert_eq!(
        grade(&[r#"at: "0s", fault: CrashStop(node: Nodes(["n1", "n2"]))"#]),
        Grade::Stalled
    );
    assert_eq!(grade(&[r#"at: "1s", fault: CrashStop(node: Followers(2))"#]), Grade::Stalled);
}

#[test]
fn the_lane_of_a_stall_begins_when_progress_stopped() {
    let case = Case(
        r#"protocol: MultiPaxos(), nodes: 3, until: "4s""#,
        &[r#"at: "1s", fault: Partition(kind: CannotReceive, isolate: Leader)"#],
    );
    let session = case.run(1, None);
    let lanes = Assessment::of(&session).failure_lanes();
    let stall = lanes
        .iter()
        .find(|it| matches!(it.subject.kind, FailureKind::Stall(_)))
        .expect("it stalls");
    assert!((1_000_000..1_200_000).contains(&stall.bars[0].start.0), "{:?}", stall.bars);
}

#[test]
fn a_delay_is_active_before_it_is_over_and_outranks_a_latent_fault() {
    let case = Case(
        r#"protocol: Raft(first_leader: "n1"), nodes: 3, until: "2s""#,
        &[
            r#"at: "500ms", fault: SlowLink(from: Node("n3"), to: Node("n1"), by: "5s")"#,
            r#"at: "1s", fault: SlowLink(from: Node("n3"), to: Node("n2"), by: "5s")"#,
        ],
    );
    let session = case.run(1, None);
    assert_eq!([1, 2].map(|it| session.activation_of(FaultId(it)).is_some()), [true, false]);
    assert_eq!(Assessment::of(&session).state, State::Tolerated);
}

#[test]
#[ignore = "slow"]
fn repeated_writes_are_counted_in_every_protocol_that_can_have_them() {
    for protocol in
        ["Raft", "MultiPaxos", "PrimaryBackup", "QuorumStore", "TwoPhaseCommit", "ThreePhaseCommit"]
    {
        let run = |is_on: bool| {
            let settings = format!(
                r#"protocol: {protocol}(idempotency: {is_on}), nodes: 4, until: "4s", workload: Register(reads_percent: 0)"#
            );
            Case(settings.leak(), &[r#"at: "1s", until: "2s", fault: ChannelOmission(from: All, to: Node("c1"), rate: 0.5)"#]).run(1, None)
        };
        assert_eq!(Assessment::of(&run(true)).unobserved(), [], "{protocol}");
        let session = run(false);
        let mut places: BTreeMap<u64, BTreeSet<u64>> = BTreeMap::new();
        for record in session.newest_records() {
            let (write, place) = match record.what {
                EventKind::Noted(ProtocolEvent::Decided { slot, entry }) if entry.value > 0 => {
                    (entry.value, slot)
                }
                EventKind::Noted(ProtocolEvent::ValueStored(held)) => (held.value, held.version.0),
                EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, commit: true }) => {
                    (transaction.key(), transaction.attempt.into())
                }
                // A primary stores each write as it arrives.
                EventKind::Noted(ProtocolEvent::Stored { .. }) => {
                    match session.record(record.because[0].id()).map(|it| &it.what) {
                        Some(EventKind::Delivered { detail, .. })
                            if let Some(Op::Write { value, .. }) = detail.requested_op() =>
                        {
                            (value, record.at.0)
                        }
                        _ => continue,
                    }
                }
                _ => continue,
            };
            places.entry(write).or_default().insert(place);
        }
        let twice = places.values().filter(|it| it.len() > 1).count() as u64;
        assert_eq!(
            Assessment::of(&session).unobserved(),
            [Unobserved::RepeatedWrites(twice)],
            "{protocol}"
        );
    }
}

#[test]
fn a_redelivered_message_counts_only_if_it_was_processed_before() {
    let run = |faults| {
        let graph = r#"until: "5s", protocol: Mesh({"users": (rate: "20/s", depends_on: ["jobs"]),
            "jobs": (message_queue: (visibility_timeout: "2s"), depends_on: ["mailer"]), "mailer": ()})"#;
        let session = Case(graph, faults).run(1, None);
        (
            Assessment::of(&session).unobserved(),
            count(&session, |it| *it == EventKind::Call(CallEvent::Requeued)),
        )
    };
    let (found, requeued) =
        run(&[r#"at: "1s", until: "2s", fault: SendOmission(node: Node("mailer"), rate: 1.0)"#]);
    assert_eq!(found, [Unobserved::RepeatedMessages(requeued)]);
    let (found, requeued) =
        run(&[r#"at: "1s", until: "2s", fault: ReceiveOmission(node: Node("mailer"), rate: 1.0)"#]);
    assert!(found.is_empty() && requeued > 0, "{found:?}");
}

#[test]
fn a_lieutenant_says_what_it_has_and_by_which_rule_it_decides() {
    for (settings, tally, rule) in [
        (
            r#"protocol: Generals(depth: 1), nodes: 3, until: "1s", script: ["c1 writes k1 at n1"]"#,
            (1, 1),
            "by default",
        ),
        (
            r#"protocol: Generals(depth: 1), nodes: 4, until: "1s", script: ["c1 writes k1 at n1"]"#,
            (2, 1),
            "majority",
        ),
    ] {
        let session = Case(
            settings,
            &[r#"at: "0s", fault: Lie(nodes: Node("n1"), kind: Opposite, to: Node("n3"))"#],
        )
        .run(1, None);
        let (record, decision) = session
            .newest_records()
            .find_map(|it| Some((it, it.decision()?.1)))
            .expect("it decides");
        let (D::Retreats { tally: found, .. } | D::Attacks(found)) = decision.kind else {
            panic!("{decision:?}")
        };
        assert_eq!(found, OrderTally { attacks: tally.0, retreats: tally.1 });
        assert!(narrate(&session, record)[0].contains(rule));
    }
}

#[test]
fn a_label_shows_the_news_that_a_ping_carries() {
    let case = Case(
        r#"protocol: Swim(), nodes: 4, workload: Silent, until: "5s""#,
        &[r#"at: "1s", fault: CrashStop(node: Node("n3"))"#],
    );
    let session = case.run(1, None);
    let mut labels = session.newest_records().filter_map(|it| match &it.what {
        EventKind::Sent { detail, .. } => {
            Some(session.arrow_label(it.id, detail, &ValueNames::default()).text)
        }
        _ => None,
    });
    assert!(labels.any(|it| it.starts_with("ping") && it.contains("n3 suspect")));
}

#[test]
fn one_abort_is_traced_to_the_lost_vote() {
    let case = Case(
        r#"protocol: TwoPhaseCommit(), nodes: 4, until: "1s", script: ["c1 writes k1 at n1", "drop vote yes n3 -> n1", "wait 50ms", "n1 times out"]"#,
        &[],
    );
    let session = case.run(1, None);
    let mut analysis =
        CauseAnalysis::new(&session, &Assessment::of(&session).abort().expect("it aborts"));
    assert_eq!(analysis.finish().faults.len(), 1);
    let brief = analysis.brief(&session);
    let mark = told(&analysis, &brief).into_iter().find(|it| it.0.is_deciding).map(|it| it.1.peer);
    assert!(brief.question.contains("abort") && mark == Some(Some(Address::Node(3))), "{brief:#?}");
}

#[test]
#[ignore = "slow"]
fn a_backlog_is_traced_through_the_consumers_to_their_dependency() {
    let case = Case(
        r#"until: "15s", protocol: Mesh({"users": (rate: "30/s", depends_on: ["jobs"]),
            "jobs": (message_queue: (max_age: "3s"), depends_on: ["worker"]),
            "worker": (workers: 5, depends_on: ["psp"]), "psp": (service_time: "30ms")})"#,
        &[r#"at: "3s", fault: Slow(node: Node("psp"), by: "400ms")"#],
    );
    for seed in 1..4 {
        let found = steps(case, seed);
        let [
            K::SlowResponses { .. },
            K::WorkersBlocked { .. },
            K::OverCapacity { bottleneck: Bottleneck::Consumers, .. },
        ] = found[..]
        else {
            panic!("{seed}: {found:?}")
        };
    }
}

#[test]
#[ignore = "slow"]
fn a_fallback_precedes_the_overload_that_it_causes() {
    let case = Case(
        r#"until: "12s", protocol: Mesh({"users": (rate: "200/s", depends_on: {"api": (timeout: "1s")}),
            "api": (depends_on: {"redis": (fallback: "db"), "db": (per_request: 0)}),
            "redis": (), "db": (workers: 4, service_time: "40ms")})"#,
        &[r#"at: "3s", fault: Kill(node: Node("redis"))"#],
    );
    let found = steps(case, 1);
    let fallback = found.iter().position(|it| matches!(it, K::DependencySkipped { .. }));
    let load =
        found.iter().position(|it| matches!(it, K::OverCapacity { .. } | K::LoadRise { .. }));
    assert!(fallback.is_some() && fallback < load, "{found:?}");
}

#[test]
#[ignore = "slow"]
fn sharing_is_blamed_only_if_requests_fail_that_do_not_call_the_faulty_service() {
    let case = |share: f64, workers: u32| {
        let graph = format!(
            r#"until: "15s", protocol: Mesh({{"users": (rate: "60/s", depends_on: {{"api": (timeout: "1s")}}),
            "api": (workers: {workers}, depends_on: {{"psp": (per_request: {share}, timeout: "1h")}}), "psp": (service_time: "20ms")}})"#
        );
        Case(graph.leak(), &[r#"at: "3s", fault: Pause(node: Node("psp"))"#])
    };
    let says_so =
        [case(0.3, 10), case(1.0, 10), case(0.3, 1_000)].map(|it| text(it, 1).contains("share"));
    assert_eq!(says_so, [true, false, false]);
    let tried = useful_timeouts(case(0.3, 10).run(1, None).scenario(), &[Address::Node(2)]);
    let timeout: Span = tried[0]
        .strip_prefix("api.psp.timeout = ")
        .and_then(|it| ron::from_str(&format!("{it:?}")).ok())
        .expect("a timeout");
    assert!((Span::millis(100)..Span::secs(1)).contains(&timeout), "{timeout}");
}

#[test]
fn values_are_numbered_in_the_order_of_their_writes_except_in_lessons() {
    let session = Case(
        r#"protocol: QuorumStore(), nodes: 3, until: "2s""#,
        &[r#"at: "1s", fault: Burst(calls: 10)"#],
    )
    .run(1, None);
    let writes = Trace::of(&session).records.into_iter().filter_map(|it| match it.what {
        EventKind::Client(ClientReport::Called { op: op @ Op::Write { key, .. }, .. }) => {
            Some((key, op.to_string()))
        }
        _ => None,
    });
    let (writes, lesson): (Vec<_>, _) = (writes.collect(), session.clone().in_lesson());
    for (number, (key, text)) in (1..).zip(&writes) {
        assert_eq!(session.rename(text), format!("write k{key} := w{number}"));
        assert!(number <= 26 || lesson.rename(text) == *text);
    }
    assert!(writes.len() > 30);
    let numbers: String =
        (1..9).map(|it| format!("W = {it}, but {it} s later ")).collect::<Vec<_>>().concat();
    assert_eq!(session.rename(&numbers), numbers);
}

#[test]
#[ignore = "slow"]
fn a_value_is_called_old_only_if_its_write_began_first() {
    let case = Case(
        r#"protocol: QuorumStore(read: 1, write: 1), nodes: 3, until: "1500ms",
           workload: Register(clients: 8, rate_per_second: 400, keys: 1)"#,
        &[],
    );
    let mut questions = BTreeSet::new();
    for seed in [2, 6, 8, 15, 19, 20, 26, 29, 30] {
        let session = case.run(seed, None);
        let first = session
            .signals()
            .filter_map(faultlab_protocols::oracles::Signal::raised)
            .find(|it| it.is_safety());
        let mut analysis = CauseAnalysis::of_episode(&session, first.expect("it is unsafe"), &[]);
        analysis.finish();
        let brief = analysis.brief(&session);
        let text = &brief.lines[brief.lines.len() - 1].text;
        let numbers =
            text.split([' ', ',', '.']).filter_map(|it| it.strip_prefix('w')?.parse().ok());
        let numbers: Vec<usize> = numbers.collect();
        assert!(numbers[0] < numbers[1], "{text}");
        let is_old = brief.question.contains("old value");
        let mut writes: Vec<_> = session
            .requests()
            .newest(session.next_record())
            .filter(|it| it.is_write)
            .map(|it| (it.began(), it.at))
            .collect();
        writes.sort_unstable();
        assert!(is_old || writes[numbers[1] - 1].0 < writes[numbers[0] - 1].1, "{text}");
        // The diagram has both writes, and does not draw overlapping ones in turn.
        let mut excerpt = Excerpt::new(&session);
        brief.witnesses.iter().for_each(|id| _ = excerpt.add_event(*id, Extent::Minimal));
        excerpt.add_rival_writes(&brief.witnesses);
        let entries = excerpt.entries(&brief.values);
        let [_, later] = [0, 1].map(|index| {
            let label = format!("write w{}", numbers[index]);
            entries.iter().position(|it| it.1.label.text == label).expect(text)
        });
        let follows_ack = entries[..later].iter().any(|it| it.1.label.text == "ok");
        assert!(
            is_old || !follows_ack || entries[later].1.route().is_some_and(|it| it.is_delayed),
            "{text}"
        );
        questions.insert(is_old);
    }
    assert_eq!(questions.len(), 2);
}

#[test]
#[ignore = "slow"]
fn a_repeated_commit_follows_its_cause_and_points_at_the_retry() {
    let case = Case(
        r#"protocol: MultiPaxos(idempotency: false), nodes: 3, until: "9s",
           workload: Register(clients: 2, rate_per_second: 30)"#,
        &[r#"at: "2s", until: "5s", fault: SendOmission(node: Leader, rate: 0.3)"#],
    );
    let found = steps(case, 1);
    let [K::RequestMessageLost { request, .. }, K::AppliedTwice { write, .. }] = found[..] else {
        panic!("{found:?}")
    };
    assert_eq!(request, write);
    let (session, analysis) = case.explain(1);
    let mark = analysis.brief(&session).lines.into_iter().find(|it| it.is_deciding);
    let Some(Exhibit::Event(id, _)) = mark.map(|it| it.exhibit) else { panic!("it has a record") };
    let record = session.record(id).expect("the run is short");
    assert!(
        matches!(record.what, EventKind::Delivered { from, .. } if from == write.0),
        "{record:?}"
    );
}

#[test]
#[ignore = "slow"]
fn a_timer_that_overtakes_a_heartbeat_is_the_first_step() {
    let case = Case(
        r#"protocol: Raft(first_leader: "n1", pre_vote: false), nodes: 3, until: "4s",
           switches: [(at: "0s", switch: "inbox_first", on: false)]"#,
        &[r#"at: "1s", fault: Pause(node: Node("n3"), lasts: "1s")"#],
    );
    assert_eq!(steps(case, 1)[0], K::UnreadMessage);
}

#[test]
#[ignore = "slow"]
fn an_update_that_went_missing_long_ago_is_still_explained() {
    let case = Case(
        r#"protocol: Gossip(k: 1, anti_entropy: false), nodes: 30, bounds: (progress_within: "8s"),
           workload: Register(rate_per_second: 10, keys: 1000), until: "12s""#,
        &[],
    );
    let found = steps(case, 1);
    assert!(matches!(found[..], [K::Decided { kind: D::DropsRumour(_), .. }]), "{found:?}");
}

#[test]
#[ignore = "slow"]
fn a_step_blames_a_missing_defence_only_if_it_was_off_by_then() {
    const PAUSE: &[&str] = &[r#"at: "2s", fault: Pause(node: Node("n3"), lasts: "5s")"#];
    let always = r#"protocol: Swim(suspicion: false), nodes: 8, workload: Silent, until: "9s""#;
    let later = r#"protocol: Swim(), nodes: 8, workload: Silent, until: "9s",
                   switches: [(at: "8s", switch: "suspicion", on: false)]"#;
    let blames = [always, later].map(|it| text(Case(it, PAUSE), 1).contains("Without suspicion"));
    assert_eq!(blames, [true, false]);
}
