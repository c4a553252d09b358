//! Says what the reruns without each fault showed.

use crate::causes::analysis::Reruns;
use crate::causes::chain::{Chain, Confirmed};
use crate::causes::explain_pending_request;
use crate::english;
use crate::lab::{Fault, Session};
use crate::oracles::client_harm::Harm;
use crate::sim::{FaultId, Rate};

const AGAIN: &str = "rerun with the same seed";

/// Says how many requests suffer `harm` in a rerun, as in `only 3 requests fail in this period`.
fn remaining(harm: Harm, count: u64, quantifier: &str) -> String {
    let [one, many] = match harm {
        Harm::Unanswered => ["goes unanswered", "go unanswered"],
        Harm::Slow => ["is slow or fails", "are slow or fail"],
        Harm::Partial => ["is incomplete or fails", "are incomplete or fail"],
        _ => ["fails", "fail"],
    };
    match count {
        0 => format!("no request {one} in this period"),
        1 => format!("{quantifier}1 request {one} in this period"),
        _ => format!("{quantifier}{} requests {many} in this period", english::thousands(count)),
    }
}

impl Chain {
    /// Returns a sentence on whether reruns confirmed the faults as causes. With `reruns`, it says
    /// how many requests they harmed.
    pub(crate) fn confirmation_sentence(
        &self,
        session: &Session,
        reruns: Option<&Reruns>,
    ) -> String {
        if self.faults.is_empty() && reruns.is_some_and(|it| it.is_inconclusive) {
            return "The analysis cannot tell which fault caused this.".to_owned();
        }
        if self.faults.is_empty() {
            return self.without_faults(session);
        }
        let with = |wanted: Confirmed| -> Vec<FaultId> {
            self.faults.iter().filter(|it| it.confirmed == wanted).map(|it| it.fault).collect()
        };
        let (needed, partial) = (with(Confirmed::ButFor), with(Confirmed::Minimal));
        let measured = |faults: &[FaultId]| {
            let reruns = reruns.filter(|it| it.harm.is_per_request())?;
            let counts = faults.iter().map(|fault| reruns.without.get(fault).copied());
            Some((reruns.harm, counts.collect::<Option<Vec<u64>>>()?.into_iter().max()?))
        };
        let gone = match measured(&needed) {
            Some((harm, most)) => {
                remaining(harm, most, if needed.len() > 1 { "at most " } else { "only " })
            }
            None if Harm::of(&self.finding).is_some_and(Harm::is_per_request) => {
                "most or all of this goes away".to_owned()
            }
            None => "this does not happen".to_owned(),
        };
        let needed = match &needed[..] {
            [] => None,
            [one] => Some(format!("Without {one}, {gone}")),
            [one, two] => Some(format!("This needs both {one} and {two}: without either, {gone}")),
            all => Some(format!(
                "This needs {}: without any one of them, {gone}",
                english::list(all, "and")
            )),
        };
        let partial = match (&partial[..], measured(&partial)) {
            ([], _) => None,
            ([one], Some((harm, count))) => {
                Some(format!("{one} contributes: without it, {}", remaining(harm, count, "")))
            }
            ([one], None) => {
                Some(format!("{one} contributes, but some of this remains without it"))
            }
            (all, _) => Some(format!(
                "{} contribute, but leaving out only one of them does not prevent it",
                english::list(all, "and")
            )),
        };
        // The counts would otherwise seem to be those of the whole run without the fault.
        let is_later = |fault: &Fault| {
            fault.at > self.finding.at && self.faults.iter().all(|it| it.fault != fault.id)
        };
        let has_later = session.faults().iter().any(|(fault, _)| is_later(fault));
        let later = if has_later { ", and without later faults" } else { "" };
        match needed.into_iter().chain(partial).collect::<Vec<_>>().join(". ") {
            text if !text.is_empty() => format!("{text} ({AGAIN}{later})."),
            _ if with(Confirmed::Proposed).is_empty() => {
                "The trace points to this cause, but reruns could not confirm it.".to_owned()
            }
            _ => "The trace points to this cause; no rerun has confirmed it yet.".to_owned(),
        }
    }

    fn without_faults(&self, session: &Session) -> String {
        match session.scenario().network.loss {
            _ if explain_pending_request::is_of_one(self) => {
                "The trace points to no fault, and no rerun has checked this yet.".to_owned()
            }
            Rate::NEVER => format!("This happens without any injected fault ({AGAIN})."),
            loss => format!(
                "This happens without any injected fault ({AGAIN}). The network itself loses \
                 {loss} of all messages."
            ),
        }
    }
}
