//! Chooses the faults that an explanation reports as causes, from the results so far.

use faultlab_sim::{FaultId, Instant, Span};

use super::collect_evidence::OriginalRun;
use super::{CauseAnalysis, Verdict};
use crate::causes::chain::{Confirmed, Named};
use crate::causes::trace::backward_slice::{Slice, Strength};

/// How long after its healing a fault is no longer said to contribute to a new outage.
const LONG_HEALED_AFTER: Span = Span::secs(10);

impl CauseAnalysis {
    /// Returns the faults to report as causes: those confirmed by reruns, or else the strongest
    /// candidates from the trace.
    pub(super) fn blamed_faults(&self, original: &OriginalRun) -> Vec<Named> {
        let slice = &original.slice;
        let mut causes = Vec::new();
        for (&fault, onset) in &original.onsets {
            let Some(confirmed) = self.confirmation_of(fault, slice) else { continue };
            let proposal = slice.proposals.iter().find(|proposal| proposal.fault == fault);
            let first_effect = proposal.map_or(onset.first_effect, |proposal| proposal.via);
            causes.push(Named { fault, first_effect, confirmed });
        }

        retain_if_any(&mut causes, |cause| !self.is_long_healed(cause, original));
        retain_if_any(&mut causes, |cause| self.preferred_faults.contains(&cause.fault));
        causes
    }

    /// Returns how certain it is that `fault` is a cause, or `None` if it is not to be reported.
    fn confirmation_of(&self, fault: FaultId, slice: &Slice) -> Option<Confirmed> {
        match &self.verdict {
            Verdict::Causes(tested) => tested.get(&fault).copied(),
            // Until the reruns have finished, report the best candidates from the trace.
            Verdict::Undecided => {
                let strongest = slice.proposals.iter().map(|proposal| proposal.strength).max()?;
                (slice.strength(fault)? == strongest).then_some(Confirmed::Proposed)
            }
            // Reruns cannot tell, so report only the faults with a direct path to the finding.
            Verdict::Untestable => {
                (slice.strength(fault)? == Strength::Strong).then_some(Confirmed::Unconfirmed)
            }
        }
    }

    /// Returns whether a fault was healed long before an outage that happens without it too. Such a
    /// fault changes the size of the outage only by chance, for example through which node leads.
    fn is_long_healed(&self, cause: &Named, original: &OriginalRun) -> bool {
        if cause.confirmed == Confirmed::ButFor || self.failure_window.request_harm().is_none() {
            return false;
        }
        let Some(&healed) = original.healed_at.get(&cause.fault) else { return false };
        let outage_start =
            self.failures.iter().map(|failure| failure.at).fold(self.finding.at, Instant::min);
        healed + LONG_HEALED_AFTER < outage_start
    }
}

/// Keeps only the causes that pass `test`, unless that would leave none.
fn retain_if_any(causes: &mut Vec<Named>, test: impl Fn(&Named) -> bool) {
    if causes.iter().any(&test) {
        causes.retain(test);
    }
}
