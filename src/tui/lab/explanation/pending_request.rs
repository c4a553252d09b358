//! Explains why a request is still waiting, for when the run has no failure to explain yet.

use faultlab_analysis::causes::{Brief, Chain, explain_pending_request};
use faultlab_protocols::oracles::{self, Finding};

use super::causes::Causes;
use super::explained::Explained;
use super::pages::is_error;
use super::questions::Questions;
use super::{Explanation, WhyCursor};
use crate::tui::lab::Lab;

/// Makes a request that is still waiting the only page of the explanation panel. Returns whether
/// there is one whose wait needs explaining.
pub(super) fn open(panel: &mut Explanation, lab: &mut Lab) -> bool {
    let open_finding = panel.questions.open_question().map(|question| &question.finding);
    let oracle_finding = open_finding.filter(|finding| finding.is_from_oracle());
    let Some((chain, brief)) = explain(lab, oracle_finding) else { return false };

    panel.questions = Questions::default();
    panel.cursor = WhyCursor::default();
    lab.causes.cancel_reruns();

    // This explanation replaces any earlier one of a pending request.
    let Causes { chains, briefs, .. } = &mut lab.causes;
    chains.retain(|cached| !explain_pending_request::is_of_one(cached));
    briefs.retain(|known| chains.iter().any(|cached| cached.finding == known.finding));
    briefs.push(Explained::new(&lab.run.session, chain.finding.clone(), brief));
    chains.insert(0, chain);
    true
}

/// Returns whether the request that a finding is about still has no response.
pub(super) fn is_pending(lab: &Lab, finding: &Finding) -> bool {
    let mut pending_requests = lab.session().oracles().truth().history().open();
    pending_requests.any(|request| {
        let (client, number) = request.call;
        oracles::Subject::Call(client, number) == finding.subject
    })
}

/// Explains why the oldest pending request is still waiting. Returns `None` if there is a failure
/// to explain instead, if the wait is ordinary, or if it is within the SLO and no fault causes it.
fn explain(lab: &Lab, finding: Option<&Finding>) -> Option<(Chain, Brief)> {
    let (waited, slo) = explain_pending_request::longest_wait(lab.session())?;
    let exceeds_slo = waited > slo;
    // Without a finding, any unusual wait is worth explaining. A wait displaces a finding only if
    // it exceeds the SLO, and the finding is a mere error that the user has not selected.
    let needs_explanation = match finding {
        None => explain_pending_request::is_unusual(waited, slo),
        Some(finding) => {
            let is_selected = Some(finding.event) == lab.run.event;
            is_error(finding) && exceeds_slo && !is_selected
        }
    };
    if !needs_explanation {
        return None;
    }

    let (chain, brief) = explain_pending_request::explain(lab.session())?;
    let is_caused_by_fault = !chain.faults.is_empty();
    (exceeds_slo || is_caused_by_fault).then_some((chain, brief))
}
