//! Checks a report's failure lines and its summary line against the raw trace.

use std::collections::BTreeSet;

use faultlab_analysis::causes::testing::{RawRequest, Trace, Verdicts, nodes_in};
use faultlab_lab::assessment::Grade;
use faultlab_lab::{Fault, Names, Session};
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_protocols::oracles::{Signal, Subject};
use faultlab_sim::{
    Address, CallId, EventId, FaultId, NodeSelector, Op, Outcome, ProtocolEvent, Role, Slot,
};

use crate::cli::explain_run::ExplainedChain;
use crate::cli::report::collect_run_data::Measurements;
use crate::cli::report::count_impact::{Impact, ImpactUnit};
use crate::cli::report::describe_faults::InjectedFault;
use crate::cli::report::group_violations::{ViolationGroup, incidents};
use crate::cli::report::incident_section::ReportContext;
use crate::cli::report::summary_line::ExpectationCounts;

type Test<'a> = &'a dyn Fn(&RawRequest) -> bool;

/// Returns whether a read missed a value that was certainly newer than the one that it returned.
fn is_stale(trace: &Trace, read: &RawRequest) -> bool {
    let same_key = trace.requests.values().filter(|it| it.op.key() == read.op.key());
    let is_write_of =
        |it: &&RawRequest, value| matches!(it.op, Op::Write { .. }) && it.value() == value;
    let write = same_key.clone().find(|it| is_write_of(it, read.value()));
    let mut earlier =
        same_key.filter(|it| it.precedes(read) && !it.is_rejected() && it.value() != read.value());
    matches!(read.outcome, Some(Outcome::Read(_)))
        && earlier.any(|it| write.is_none_or(|write| !it.precedes(write)))
}

/// Returns whether a write was acknowledged, and later was missing on all nodes, or on one that
/// took over.
fn is_lost(trace: &Trace, write: &RawRequest) -> bool {
    let Some((_, acknowledged)) = write.ended.filter(|_| write.outcome == Some(Outcome::Written))
    else {
        return false;
    };
    let is_own = |entry: &Slot| CallId::of_key(entry.value) == Some(write.id);
    let end = EventId(trace.records.len() as u32 - 1);
    // Without a log or a failover, the oracle reports each write on its own.
    let is_named = |it: &Signal| {
        it.raised().is_some_and(|it| {
            it.subject == Subject::Call(write.id.0, write.id.1) && it.violates_guarantee()
        })
    };
    let shows_it_missing = |record: &faultlab_sim::Record| {
        let faultlab_sim::EventKind::Missing(missing) = &record.what else { return false };
        let mut of_key = missing.iter().filter(|it| it.key == write.op.key());
        record.id > acknowledged
            && of_key.any(|it| it.remaining.iter().all(|value| Some(*value) != write.value()))
    };
    trace.signals.iter().any(is_named)
        || trace.records.iter().any(shows_it_missing)
        || trace.all_notes(end).any(|(record, note)| {
            record.id > acknowledged
                && match (note, record.who) {
                    (ProtocolEvent::Found(held), _) => {
                        held.iter().all(|it| Some(it.value) != write.value())
                    }
                    (ProtocolEvent::Role { role: Role::Leader, .. }, Some(who)) => {
                        !trace.log(who, record.id).values().any(is_own)
                    }
                    _ => false,
                }
        })
}

/// Returns whether enough requests suffered as a failure line says, and its first and last did.
fn is_supported(trace: &Trace, impact: &Impact<'_>) -> bool {
    let (slo, end) = (trace.scenario.bounds.on_time, trace.end);
    let ended = |is_harmed: &dyn Fn(&RawRequest) -> bool| {
        let harmed = trace.client_requests().filter(|it| {
            it.has_ended_in((impact.period.start, impact.period.end)) && is_harmed(it)
        });
        let ends: Vec<_> = harmed.filter_map(|it| Some(it.ended?.0)).collect();
        ends.len() as u64 >= impact.count
            && ends.contains(&impact.period.start)
            && ends.contains(&impact.period.end)
    };
    let count = |is_harmed: &dyn Fn(&RawRequest) -> bool| {
        trace.client_requests().filter(|it| is_harmed(it)).count() as u64
    };
    let sentence = impact.sentence(None);
    match impact.unit {
        ImpactUnit::LostWrite => count(&|it| is_lost(trace, it)) >= impact.count,
        ImpactUnit::WrongRead => ended(&|read| {
            let written = read.value().map(|value| Op::Write { key: read.op.key(), value });
            trace
                .requests
                .values()
                .all(|it| Some(it.op) != written || it.is_rejected() || read.precedes(it))
        }),
        ImpactUnit::StaleRead => ended(&|it| is_stale(trace, it)),
        ImpactUnit::StaleResponse => ended(&|it| it.outcome == Some(Outcome::OLD)),
        ImpactUnit::PartialResponse => ended(&|it| it.outcome == Some(Outcome::IN_PART)),
        ImpactUnit::FailedRequest if sentence.contains("rejected") => {
            ended(&RawRequest::is_rejected)
        }
        ImpactUnit::FailedRequest if sentence.contains("failed") => {
            ended(&|it| it.is_unanswered() || it.is_rejected())
        }
        ImpactUnit::FailedRequest => ended(&RawRequest::is_unanswered),
        ImpactUnit::SlowRequest => ended(&|it| it.outcome.is_some() && it.latency(end) > slo),
        ImpactUnit::OverdueRequest => {
            count(&|it| it.ended.is_none() && it.latency(end) > slo) == impact.count
        }
        // The line is the finding's own sentence, which has its own check.
        ImpactUnit::SafetyViolation | ImpactUnit::Stall => !sentence.contains(char::is_numeric),
    }
}

/// Lists the nodes that a fault hit, each with the record at which it did.
fn hits(trace: &Trace, fault: &Fault) -> Vec<(Address, EventId)> {
    let mut hit = Vec::new();
    for (record, _, primitive) in trace.applied().filter(|(_, of, _)| *of == fault.id) {
        // A cut has two sides. It hits the side of the node that it was aimed at.
        let is_aimed_at = |node: &Address| match fault.spec.target() {
            Some(Target::Node(it)) => it == node,
            Some(Target::Nodes(all)) => all.contains(node),
            _ => trace.role(*node, record.id).is_some_and(|it| it.0.is_leading()),
        };
        let is_cut =
            matches!(fault.spec, FaultSpec::Partition { .. } | FaultSpec::Correlated { .. });
        let (one, other) = primitive.groups();
        let sides = [Some(one), other].into_iter().flatten().map(NodeSelector::members);
        let aimed: Vec<_> = sides.filter(|side| is_cut && side.iter().any(is_aimed_at)).collect();
        let nodes = match aimed[..] {
            [side] => side,
            _ => primitive.targets().unwrap_or_default(),
        };
        hit.extend(nodes.iter().filter(|node| node.is_node()).map(|node| (*node, record.id)));
        if is_cut && other.is_some() {
            break;
        }
    }
    hit
}

/// Returns whether the summary names the nodes that the blamed faults hit, and their roles rightly.
fn names_right_nodes(trace: &Trace, cause: &str, blamed: &[&Fault]) -> bool {
    let named: BTreeSet<Address> = nodes_in(cause).into_iter().collect();
    let all: Vec<_> = blamed.iter().map(|fault| hits(trace, fault)).collect();
    let is_whole = |hit: &Vec<(Address, EventId)>| hit.iter().all(|(node, _)| named.contains(node));
    let has_led = |node: &Address| {
        all.iter().flatten().any(|(hit, at)| {
            hit == node && trace.role(*node, *at).is_some_and(|it| it.0.is_leading())
        })
    };
    let leaders = cause.split(" the ").skip(1).filter_map(|rest| nodes_in(rest).first().copied());
    named
        .iter()
        .all(|node| all.iter().any(|hit| is_whole(hit) && hit.iter().any(|it| it.0 == *node)))
        && leaders.into_iter().all(|node| has_led(&node))
}

pub(super) fn check(
    verdicts: &mut Verdicts,
    session: &Session,
    trace: &Trace,
    explained: &[ExplainedChain],
) {
    let run = Measurements::of_session(session);
    let incidents = incidents(&run, &explained.iter().map(|it| &it.chain).collect::<Vec<_>>());
    let impacts: Vec<&Impact> = incidents.iter().flat_map(|incident| &incident.impacts).collect();
    for impact in &impacts {
        let example =
            || format!("{} in {:?}: {}", impact.sentence(None), impact.period, impact.first.text);
        verdicts.judge(&format!("{:?} line", impact.unit), is_supported(trace, impact), example);
    }
    // Incidents share the harmed requests of a cluster between them, and leave none out.
    let slo = trace.scenario.bounds.on_time;
    let units: [(_, Test<'_>); 2] = [
        (ImpactUnit::FailedRequest, &|it| {
            it.is_unanswered()
                || it.outcome == Some(Outcome::Busy)
                || it.is_rejected() && trace.scenario.protocol.facts().runs_transactions
        }),
        (ImpactUnit::SlowRequest, &|it| it.outcome.is_some() && it.latency(trace.end) > slo),
    ];
    for (unit, is_harmed) in units.into_iter().filter(|_| trace.scenario.services().is_none()) {
        let said: u64 = impacts.iter().filter(|it| it.unit == unit).map(|it| it.count).sum();
        let found = trace.client_requests().filter(|it| is_harmed(it)).count() as u64;
        // An abort is normal, and counts only during an outage.
        // A request that is rejected late counts as failed, and not as slow too.
        let is_abort = |it: &&RawRequest| match unit {
            ImpactUnit::FailedRequest => it.outcome == Some(Outcome::Refused),
            _ => it.is_rejected(),
        };
        let least =
            trace.client_requests().filter(|it| is_harmed(it) && !is_abort(it)).count() as u64;
        verdicts.judge(
            "the lines add up to the whole run",
            (least..=found).contains(&said) || said == 0,
            || format!("{unit:?}: {said}, but {found}"),
        );
    }
    let faults = InjectedFault::all(session, &run);
    let context = ReportContext { session, run: &run, faults: &faults, services: None, explained };
    let summary =
        context.summary(Grade::Ok, &incidents, ExpectationCounts { unmet: 0, unjudged: 0 });
    if impacts.iter().any(|impact| impact.unit == ImpactUnit::LostWrite) {
        let is_first =
            incidents[0].worst().unit == ImpactUnit::LostWrite && summary.contains("lost");
        verdicts.judge("lost writes come first", is_first, || summary.clone());
    }
    if let Some((_, cause)) = summary.split_once("ause: ") {
        // Turn the names of instances back into addresses.
        let names = Names::of(session.scenario());
        let address = |word: &str| {
            let found = names.find(word.trim_end_matches([',', '.']));
            found
                .iter()
                .map(Address::to_string)
                .chain([word.to_owned()])
                .collect::<Vec<_>>()
                .join(" ")
        };
        let cause = cause.split(' ').map(address).collect::<Vec<_>>().join(" ");
        let ids: BTreeSet<FaultId> = incidents.iter().flat_map(ViolationGroup::faults).collect();
        let blamed: Vec<&Fault> =
            faults.iter().map(|it| &it.fault).filter(|it| ids.contains(&it.id)).collect();
        verdicts.judge("summary", names_right_nodes(trace, &cause, &blamed), || summary.clone());
    }
}

#[test]
#[ignore = "slow"]
fn the_summary_counts_every_failed_request() {
    let text = r#"Scenario(title: "t", protocol: TwoPhaseCommit(), nodes: 4, until: "5s",
        workload: Register(rate_per_second: 50, keys: 20),
        faults: [(id: "f", at: "2s", fault: CrashRecovery(node: "n4", down: "2s"))])"#;
    let mut session = Session::new(faultlab_lab::read_scenario("t", text).expect("it is valid"), 1);
    session.advance_to(faultlab_sim::Instant(5_000_000), u64::MAX);
    let trace = Trace::of(&session);
    let failed =
        trace.client_requests().filter(|request| request.is_unanswered() || request.is_rejected());
    let run = Measurements::of_session(&session);
    let context =
        ReportContext { session: &session, run: &run, faults: &[], services: None, explained: &[] };
    let summary =
        context.summary(Grade::Unavailable, &[], ExpectationCounts { unmet: 0, unjudged: 0 });
    assert!(summary.starts_with(&format!("{} ", failed.count())), "{summary}");
}
