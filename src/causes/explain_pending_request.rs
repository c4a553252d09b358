//! Explains why a request is still pending. This uses the trace alone, because there is no failure
//! yet for a rerun to test.

use super::analysis::collect_evidence::Measurements;
use super::chain::{Chain, Confirmed, Named};
use super::conditions::Focus;
use super::conditions::condition_kind::ExplainedFailures;
use super::conditions::exposure::Harmed;
use super::conditions::select_relevant::{self, Failure};
use super::render::brief::{Brief, BriefWriter};
use super::render::conditions::Narrator;
use super::trace::backward_slice::{Slice, Strength};
use super::trace::index::Index;
use crate::lab::Session;
use crate::lab::text::values::ValueNames;
use crate::oracles::failures::latency_slo;
use crate::oracles::finding::format_with_slo;
use crate::oracles::{Finding, Severity, Subject};
use crate::sim::client::CALL;
use crate::sim::collections::Sort;
use crate::sim::{Address, EventId, EventKind, Span};

/// Explains the oldest pending request. Returns `None` if there is none, or if its records were
/// discarded.
pub fn waiting(session: &Session) -> Option<Chain> {
    explain(session).map(|(chain, _)| chain)
}

fn last_contacted(session: &Session, client: Address, serial: u32) -> Option<Address> {
    let mut own = session.newest_records().filter(|record| record.who == Some(client));
    own.find_map(|record| match record.what {
        EventKind::Sent { to, detail } if detail.kind == &CALL => {
            (detail.values[0] == u64::from(serial)).then_some(to)
        }
        _ => None,
    })
}

/// Like `waiting`, with the short explanation.
pub(crate) fn explain(session: &Session) -> Option<(Chain, Brief)> {
    let now = session.clock();
    let open = session.panel().truth().history().open();
    let call = open.max_by_key(|call| now.since(call.called_at))?;
    let (client, serial) = call.call;
    let (waited, slo) = (now.since(call.called_at), session.scenario().bounds.on_time);
    let text =
        format!("request {client}#{serial} has been pending for {}", format_with_slo(waited, slo));
    let event = EventId(session.next_record().0.checked_sub(1)?);
    let asked = |subject| Finding {
        property: latency_slo::KIND.property,
        grade: Severity::Failure,
        subject,
        at: now,
        event,
        evidence: vec![call.called],
        text: text.clone(),
    };
    let finding = asked(Subject::Call(client, serial));
    let index = Index::read(session, session.next_record(), &session.scenario().network);
    // Search for causes starting at the last node that the client contacted, since whatever blocks
    // that node also blocks the request.
    let node = last_contacted(session, client, serial)?;
    let slice = Slice::cut(session, &index, &asked(Subject::Node(node)));
    let likely = slice.proposals.iter().filter(|it| it.strength == Strength::Strong);
    let (focus, period) = (Focus::of(&session.evidence(&finding)), (call.called_at, now));
    let detector = Measurements::of_session(session, focus.clone()).detector?;
    let failure = Failure {
        class: ExplainedFailures::Liveness,
        lead_up: period,
        period,
        harmed: &[],
        is_partial: false,
        outcomes: &[],
        is_single_violation: true,
        causes: None,
        primitives: Vec::new(),
        focus: &focus,
        is_ancestor: &|event| slice.holds(event),
        is_itself: &|_| false,
    };
    let values = ValueNames::of_run(session).with_writes_of(&detector.values);
    let narrator = Narrator::new(session.scenario(), session.custom_protocol().is_some(), values);
    let steps = select_relevant::explanation_steps(&detector.log, None, &failure, &|node| {
        narrator.service(node)
    });
    let name = |fault, via| Named { fault, via, confirmed: Confirmed::Proposed };
    let mut errors: Vec<Finding> = steps.iter().map(|it| narrator.to_finding(it, None)).collect();
    let harmed = vec![Harmed {
        request: call.call,
        period,
        nodes: [node].into(),
        is_served_at_once: false,
        is_local_read: false,
    }];
    let mut writer = BriefWriter::new(session, Some(&detector), harmed);
    steps.iter().zip(&errors).for_each(|(step, error)| writer.add(step, error));
    errors.order_by_key(|error| error.at);
    let chain = Chain {
        faults: likely.map(|proposal| name(proposal.fault, proposal.via)).collect(),
        errors,
        failures: if waited > slo { vec![finding.clone()] } else { Vec::new() },
        containment: Vec::new(),
        path: Vec::new(),
        finding,
    };
    let brief = writer.finish(&chain, None, None);
    Some((chain, brief))
}

/// Returns whether `chain` explains a request that is still pending. A pending request's finding
/// cites one trace record as evidence, whereas a request that completed late also cites its
/// response.
pub fn is_of_one(chain: &Chain) -> bool {
    chain.finding.property == latency_slo::KIND.property && chain.finding.evidence.len() == 1
}

/// Returns whether a wait is more than ordinary latency, which is up to a quarter of the SLO.
pub(crate) fn is_unusual(waited: Span, slo: Span) -> bool {
    waited > Span(slo.0 / 4)
}

/// Returns the age of the oldest pending request, and the latency bound.
pub fn longest_wait(session: &Session) -> Option<(Span, Span)> {
    let now = session.clock();
    let open = session.panel().truth().history().open();
    let waited = open.map(|call| now.since(call.called_at)).max()?;
    Some((waited, session.scenario().bounds.on_time))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::{FaultSpec, Target};
    use crate::lab::scenario::builtin;
    use crate::lab::{RunCommand, read_scenario};
    use crate::sim::Instant;

    #[test]
    fn a_request_blocked_by_a_crashed_leader_names_the_error_and_the_fault() {
        let text = builtin::find("steady").expect("it comes with the program");
        let mut session = Session::new(read_scenario("steady", text).expect("it is good"), 1);
        session.advance_to(Instant(1_000_000), u64::MAX);
        let fault = FaultSpec::CrashStop { node: Target::Leader };
        session.apply(RunCommand::Inject { fault, heal_after: None });
        session.advance_to(Instant(1_120_000), u64::MAX);
        let chain = waiting(&session).expect("somebody waits");
        assert!(chain.finding.text.contains("has been pending for"), "{}", chain.finding.text);
        assert_eq!(chain.faults.len(), 1, "{chain:?}");
        assert!(!chain.errors.is_empty(), "{chain:?}");
    }

    #[test]
    fn no_rerun_is_claimed_if_the_trace_points_to_no_fault() {
        let text = builtin::find("steady").expect("it comes with the program");
        let mut session = Session::new(read_scenario("steady", text).expect("it is good"), 1);
        let chain = (500..).find_map(|ms| {
            session.advance_to(Instant(ms * 1_000), u64::MAX);
            waiting(&session)
        });
        let told = chain.expect("somebody calls").tell(&session).join(" ");
        assert!(told.contains("no rerun has checked this yet"), "{told}");
    }
}
