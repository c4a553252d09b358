//! Says what the reruns without each fault showed.
//!
//! For example: `Without F1, no request goes unanswered in this period (rerun with the same seed).`
//! A fault is *necessary* (`Confirmed::ButFor`) if the failure goes away without it, and only
//! *contributes* (`Confirmed::Minimal`) if some of the failure remains.

use faultlab_lab::Session;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_sim::{FaultId, Rate};
use faultlab_support::english;

use crate::causes::analysis::Reruns;
use crate::causes::chain::{Chain, Confirmed};

const SAME_SEED: &str = "rerun with the same seed";

impl Chain {
    /// Returns a sentence on whether reruns confirmed the faults as causes. With `reruns`, it says
    /// how many requests they harmed.
    pub fn confirmation_sentence(&self, session: &Session, reruns: Option<&Reruns>) -> String {
        if self.faults.is_empty() {
            if reruns.is_some_and(|reruns| reruns.is_inconclusive) {
                return "The analysis cannot tell which fault caused this.".to_owned();
            }
            return self.describe_no_cause(session);
        }

        let mut sentences = Vec::new();
        sentences.extend(self.describe_necessary(reruns));
        sentences.extend(self.describe_contributing(reruns));
        if sentences.is_empty() {
            let text = if self.faults_with(Confirmed::Proposed).is_empty() {
                "The trace points to this cause, but reruns could not confirm it."
            } else {
                "The trace points to this cause; no rerun has confirmed it yet."
            };
            return text.to_owned();
        }

        // The reruns also omit the faults that began after the finding. Say so, or the counts would
        // seem to be those of the whole run without just the blamed fault.
        let has_later_fault = session
            .faults()
            .iter()
            .any(|(fault, _)| fault.at > self.finding.at && !self.blames(fault.id));
        let caveat = if has_later_fault { ", and without later faults" } else { "" };
        format!("{} ({SAME_SEED}{caveat}).", sentences.join(". "))
    }

    fn describe_no_cause(&self, session: &Session) -> String {
        // A request that is still pending is explained from the trace alone.
        if self.explains_pending_request() {
            return "The trace points to no fault, and no rerun has checked this yet.".to_owned();
        }
        match session.scenario().network.loss {
            Rate::NEVER => format!("This happens without any injected fault ({SAME_SEED})."),
            loss => format!(
                "This happens without any injected fault ({SAME_SEED}). The network itself loses \
                 {loss} of all messages."
            ),
        }
    }

    /// Describes the faults without any one of which the failure goes away.
    fn describe_necessary(&self, reruns: Option<&Reruns>) -> Option<String> {
        let faults = self.faults_with(Confirmed::ButFor);
        let quantifier = if faults.len() > 1 { "at most " } else { "only " };
        let result = match describe_remaining(reruns, &faults, quantifier) {
            Some(remaining) => remaining,
            None if Harm::of(&self.finding).is_some_and(Harm::is_per_request) => {
                "most or all of this goes away".to_owned()
            }
            None => "this does not happen".to_owned(),
        };
        Some(match &faults[..] {
            [] => return None,
            [fault] => format!("Without {fault}, {result}"),
            [one, other] => format!("This needs both {one} and {other}: without either, {result}"),
            all => {
                format!(
                    "This needs {}: without any one of them, {result}",
                    english::list(all, "and")
                )
            }
        })
    }

    /// Describes the faults that add to the failure, but are not necessary for it.
    fn describe_contributing(&self, reruns: Option<&Reruns>) -> Option<String> {
        let faults = self.faults_with(Confirmed::Minimal);
        Some(match &faults[..] {
            [] => return None,
            [fault] => match describe_remaining(reruns, &faults, "") {
                Some(remaining) => format!("{fault} contributes: without it, {remaining}"),
                None => format!("{fault} contributes, but some of this remains without it"),
            },
            all => format!(
                "{} contribute, but leaving out only one of them does not prevent it",
                english::list(all, "and")
            ),
        })
    }

    fn faults_with(&self, confirmed: Confirmed) -> Vec<FaultId> {
        let causes = self.faults.iter().filter(|cause| cause.confirmed == confirmed);
        causes.map(|cause| cause.fault).collect()
    }
}

/// Says how many requests are harmed in the worst of the reruns without one of `faults`, as in
/// `only 3 requests fail in this period`. Returns `None` unless all of those reruns have a count.
fn describe_remaining(
    reruns: Option<&Reruns>,
    faults: &[FaultId],
    quantifier: &str,
) -> Option<String> {
    let reruns = reruns.filter(|reruns| reruns.harm.is_per_request())?;
    let counts: Option<Vec<u64>> =
        faults.iter().map(|fault| reruns.without.get(fault).copied()).collect();
    let count = counts?.into_iter().max()?;

    let [singular, plural] = match reruns.harm {
        Harm::Unanswered => ["goes unanswered", "go unanswered"],
        Harm::Slow => ["is slow or fails", "are slow or fail"],
        Harm::Partial => ["is incomplete or fails", "are incomplete or fail"],
        _ => ["fails", "fail"],
    };
    if count == 0 {
        return Some(format!("no request {singular} in this period"));
    }
    let verb = english::agree(count, singular, plural);
    Some(format!("{quantifier}{} {verb} in this period", english::count(count, "request")))
}
