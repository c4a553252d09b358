//! Explains why a request is still pending. This uses the trace alone, because there is no failure
//! yet for a rerun to test.
//!
//! The request is treated as if it had already failed. A synthetic finding represents it, a
//! backward search of the trace (a `Slice`) proposes the faults, and the abnormal conditions during
//! its wait, such as a lost quorum, become the errors of the chain.

use faultlab_lab::Session;
use faultlab_lab::text::values::ValueNames;
use faultlab_protocols::oracles::client_harm::Period;
use faultlab_protocols::oracles::failures::latency_slo;
use faultlab_protocols::oracles::finding::format_with_slo;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_protocols::oracles::{Finding, Severity, Subject};
use faultlab_sim::client::CALL;
use faultlab_sim::{Address, EventId, EventKind, Span};

use super::analysis::collect_evidence::Measurements;
use super::chain::{Chain, Confirmed, Named};
use super::conditions::Focus;
use super::conditions::condition_kind::ExplainedFailures;
use super::conditions::exposure::HarmedRequest;
use super::conditions::failure::{Failure, FailureKind};
use super::conditions::select_relevant;
use super::render::brief::{Brief, BriefWriter};
use super::render::conditions::Narrator;
use super::trace::backward_slice::{Slice, Strength};
use super::trace::index::Index;

/// Explains the oldest pending request. Returns `None` if there is none, or if its records were
/// discarded.
#[cfg(test)]
pub(crate) fn waiting(session: &Session) -> Option<Chain> {
    explain(session).map(|(chain, _)| chain)
}

/// Like `waiting`, but also returns the short explanation.
pub fn explain(session: &Session) -> Option<(Chain, Brief)> {
    let now = session.clock();
    let pending = session.oracles().truth().history().open();
    let oldest = pending.max_by_key(|request| now.since(request.called_at))?;
    let waited = now.since(oldest.called_at);
    let finding = pending_finding(session, oldest.call, oldest.invocation, waited)?;

    // Search for causes starting at the last node that the client contacted, since whatever blocks
    // that node also blocks the request.
    let node = last_contacted(session, oldest.call)?;
    let index = Index::read(session, session.next_record(), &session.scenario().network);
    let finding_at_node = Finding { subject: Subject::Node(node), ..finding.clone() };
    let slice = Slice::cut(session, &index, &finding_at_node);

    let request = HarmedRequest {
        request: oldest.call,
        period: Period { start: oldest.called_at, end: now },
        nodes: [node].into(),
        is_served_at_once: false,
        is_local_read: false,
    };
    // The wait is a failure only once it exceeds the latency SLO (`on_time`).
    let is_overdue = waited > session.scenario().bounds.on_time;
    let chain = Chain {
        faults: likely_causes(&slice),
        errors: Vec::new(),
        failures: if is_overdue { vec![finding.clone()] } else { Vec::new() },
        containment: Vec::new(),
        path: Vec::new(),
        finding,
    };
    add_errors_and_summarise(session, chain, &slice, request)
}

/// Makes a finding for a request that has been pending for `waited`, since the record `start`.
fn pending_finding(
    session: &Session,
    (client, serial): Request,
    start: EventId,
    waited: Span,
) -> Option<Finding> {
    let duration = format_with_slo(waited, session.scenario().bounds.on_time);
    Some(Finding {
        property: latency_slo::KIND.property,
        grade: Severity::Failure,
        subject: Subject::Call(client, serial),
        at: session.clock(),
        // No record reports the wait, so use the newest one.
        event: EventId(session.next_record().0.checked_sub(1)?),
        evidence: vec![start],
        text: format!("request {client}#{serial} has been pending for {duration}"),
    })
}

/// Returns the node to which a request was last sent.
fn last_contacted(session: &Session, (client, serial): Request) -> Option<Address> {
    for record in session.newest_records().filter(|record| record.who == Some(client)) {
        // A `CALL` message carries a client's request, and its first value is the serial number.
        if let EventKind::Sent { to, detail } = record.what
            && detail.kind == &CALL
            && detail.values[0] == u64::from(serial)
        {
            return Some(to);
        }
    }
    None
}

/// Lists the faults that have a direct causal path to the finding of `slice`.
fn likely_causes(slice: &Slice) -> Vec<Named> {
    slice
        .proposals
        .iter()
        .filter(|proposal| proposal.strength == Strength::Strong)
        .map(|proposal| Named {
            fault: proposal.fault,
            first_effect: proposal.via,
            confirmed: Confirmed::Proposed,
        })
        .collect()
}

/// Completes `chain` with the abnormal conditions that hold up `request`, and writes its short
/// explanation.
fn add_errors_and_summarise(
    session: &Session,
    mut chain: Chain,
    slice: &Slice,
    request: HarmedRequest,
) -> Option<(Chain, Brief)> {
    let focus = Focus::of(&session.evidence(&chain.finding));
    let detector = Measurements::of_session(session, focus.clone()).detector?;
    // Describe the wait as a single liveness failure. Its causes are not known, and no logged
    // condition is the wait itself.
    let failure = Failure {
        kind: FailureKind::Violation,
        class: ExplainedFailures::Liveness,
        lead_up: request.period,
        period: request.period,
        harmed: &[],
        is_partial: false,
        outcomes: &[],
        causes: None,
        primitives: Vec::new(),
        focus: &focus,
        is_ancestor: &|event| slice.contains(event),
        is_itself: &|_| false,
    };
    let values = ValueNames::of_run(session).with_writes_of(&detector.values);
    let narrator = Narrator::new(session.scenario(), session.custom_protocol().is_some(), values);
    let service_of = |node| narrator.service(node);
    let steps = select_relevant::explanation_steps(&detector.log, None, &failure, &service_of);

    let mut writer = BriefWriter::new(session, Some(&detector), vec![request]);
    for step in &steps {
        let error = narrator.to_finding(step, None);
        writer.add(step, &error);
        chain.errors.push(error);
    }
    chain.errors.sort_by_key(|error| error.at);

    let brief = writer.finish(&chain, None, None);
    Some((chain, brief))
}

/// Returns whether `chain` explains a request that is still pending.
pub fn is_of_one(chain: &Chain) -> bool {
    chain.explains_pending_request()
}

impl Chain {
    pub(crate) fn explains_pending_request(&self) -> bool {
        // The finding about a pending request cites only the request's start as evidence. One about
        // a request that completed late also cites its response.
        self.finding.property == latency_slo::KIND.property && self.finding.evidence.len() == 1
    }
}

/// Returns whether a wait is more than ordinary latency, which is up to a quarter of the SLO.
pub fn is_unusual(waited: Span, slo: Span) -> bool {
    waited > Span(slo.0 / 4)
}

/// Returns the age of the oldest pending request, and the latency bound.
pub fn longest_wait(session: &Session) -> Option<(Span, Span)> {
    let now = session.clock();
    let pending = session.oracles().truth().history().open();
    let waited = pending.map(|request| now.since(request.called_at)).max()?;
    Some((waited, session.scenario().bounds.on_time))
}

#[cfg(test)]
mod tests {
    use faultlab_lab::scenario::builtin;
    use faultlab_lab::{RunCommand, read_scenario};
    use faultlab_protocols::faults::{FaultSpec, Target};
    use faultlab_sim::Instant;

    use super::*;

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
