//! The line of the short explanation that says that a failure goes on after its faults have ended.
//!
//! For example: `F1 ends, but the failure outlasts it by about 4 s`.

use faultlab_lab::Session;
use faultlab_lab::text::fault_sequence;
use faultlab_protocols::oracles::progress::metastable;
use faultlab_protocols::oracles::{Severity, Signal};
use faultlab_sim::{FaultId, Span};

use super::{BriefWriter, Line, Stage};
use crate::causes::conditions::aftermath::{Aftermath, FaultEnd};
use crate::causes::render::exhibit::Exhibit;
use crate::causes::{Chain, Reruns};

impl BriefWriter<'_> {
    /// Returns how the failure goes on after the last of the blamed faults has ended, if it does.
    pub(super) fn aftermath(&self, chain: &Chain, reruns: Option<&Reruns>) -> Option<Aftermath> {
        let session = self.session;
        let faults = session.faults();
        let mut ends = Vec::new();
        for (fault, _) in faults.iter().filter(|(fault, _)| chain.blames(fault.id)) {
            if let Some(period) = fault_sequence::period(session, fault) {
                ends.push(FaultEnd { fault: fault.id, at: period.end });
            }
        }
        // Report no aftermath if a fault that has not ended explains why the failure goes on.
        let ended: Vec<FaultId> = ends.iter().map(|end| end.fault).collect();
        if self.errors.has_error_of_other_faults(&ended) {
            return None;
        }

        let last_end = ends.into_iter().max_by_key(|end| end.at)?;
        let next_fault_at = faults
            .iter()
            .filter_map(|(fault, _)| session.fault_history(fault.id).applied)
            .map(|applied| applied.at)
            .filter(|applied_at| *applied_at > last_end.at)
            .min();
        if !self.is_outage() && chain.finding.grade == Severity::Stall {
            let stall_end = session.end_of(&chain.finding);
            let now = session.clock();
            return Aftermath::of_stall(last_end, stall_end, next_fault_at, now);
        }

        // The number of requests that are harmed even without the fault, if it is the only cause.
        let harmed_without_fault = match reruns {
            Some(reruns) if reruns.harm.is_per_request() && chain.faults.len() == 1 => {
                reruns.without.get(&last_end.fault).map_or(0, |count| *count as usize)
            }
            _ => 0,
        };
        Aftermath::of(last_end, &self.harmed, harmed_without_fault, next_fault_at, session)
    }
}

pub(super) fn aftermath_line(session: &Session, aftermath: Aftermath, chain: &Chain) -> Line {
    let Aftermath { fault, ended, lasts: Span(micros), is_over } = aftermath;
    // Round to whole seconds.
    let seconds = (micros + 500_000) / 1_000_000;
    let mut findings = session.signals().filter_map(Signal::raised);
    let is_metastable = chain.has_feedback()
        && findings
            .any(|finding| finding.property == metastable::KIND.property && finding.at > ended);

    let text = if is_over {
        format!("{fault} ends, but the failure outlasts it by about {seconds} s")
    } else {
        let term = if is_metastable { " (a metastable failure)" } else { "" };
        format!("{fault} ends, but {seconds} s later the system has not recovered{term}")
    };
    let exhibit = if chain.has_feedback() { Exhibit::Load } else { Exhibit::FailureChart };
    Line::new(Stage::Error, text, ended, exhibit)
}
