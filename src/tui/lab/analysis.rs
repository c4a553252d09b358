//! Advances the cause analysis and the search for a fix between frames, and keeps their results.
//!
//! When the user asks why an error or a failure (a `Finding`) happened, a `CauseAnalysis` reruns
//! the run without its faults. The result is a `Chain` from fault to failure, and a *brief*, which
//! is that chain in a few sentences. A `RemedySearch` then looks for a change that prevents it.

use faultlab_analysis::causes::{CauseAnalysis, Chain};
use faultlab_protocols::oracles::{Finding, Severity};

use super::Lab;
use super::explained::Explained;
use super::remedy_search::RemedySearch;

/// Number of steps that cause analysis simulates between checks of the frame deadline.
const ANALYSIS_SLICE: u64 = 2_048;

/// The same for *attribution*: the reruns during playback that find out which faults the overview
/// marks as causes. They share a frame with playback.
const ATTRIBUTION_SLICE: u64 = 64;

/// Maximum number of explanations (causal chains from fault to failure) that are cached.
const CACHED_CHAINS_MAX: usize = 64;

impl Lab {
    /// Returns whether the search for a fix is still running.
    pub(crate) fn is_searching_for_fix(&self) -> bool {
        self.remedy_search.as_ref().is_some_and(|search| !search.is_done())
    }

    /// Starts searching for a change that would have prevented `finding`, an error or failure whose
    /// causes have been analysed.
    pub(in crate::tui) fn search_for_fix(&mut self, finding: &Finding) {
        // Do not search after a solved task of the course. The task has named the defence already,
        // and the search might recommend a partial one instead.
        if self.has_reached_goal() {
            return;
        }
        let chain = self.explanations.iter().find(|chain| chain.finding.same(finding));
        self.remedy_search = chain.and_then(|chain| RemedySearch::begin(&self.run.session, chain));
    }

    /// Returns whether the run has no failure, or the latest explanation of it blames no fault.
    pub(crate) fn has_nothing_to_fix(&self) -> bool {
        let Some(finding) = self.finding_in_question() else { return true };
        // A deviation is an error that the protocol tolerates.
        if finding.grade == Severity::Deviation {
            return true;
        }
        let Some(latest) = self.explanations.first() else { return false };
        latest.finding.property == finding.property && latest.faults.is_empty()
    }

    /// Works on the reruns that mark the causes.
    pub(super) fn advance_attribution(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        // One slice is done even in a full frame, or playback at full speed would starve the
        // reruns.
        while self.attribution.is_busy() && self.limits.attribution_events >= ATTRIBUTION_SLICE {
            self.limits.attribution_events -= ATTRIBUTION_SLICE;
            self.attribution.work(&self.run.session, ATTRIBUTION_SLICE);
            if out_of_time() {
                break;
            }
        }
    }

    /// Works on the cause analysis, or else on the search for a fix that follows it.
    pub(super) fn advance_analysis(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        let Some(mut analysis) = self.analysis.take() else {
            self.advance_remedy_search(out_of_time);
            return;
        };

        let done_before = analysis.progress().done;
        let mut is_complete = analysis.work(ANALYSIS_SLICE).is_complete();
        while !is_complete && !out_of_time() {
            is_complete = analysis.work(ANALYSIS_SLICE).is_complete();
        }

        let chain = analysis.chain();
        let finding = chain.finding.clone();
        self.cache_chain(chain);

        // Rewrite the brief only if there is none yet, or the analysis has made progress.
        let has_brief = self.why.briefs.iter().any(|brief| brief.finding == finding);
        if is_complete || !has_brief || analysis.progress().done != done_before {
            self.update_briefs(&analysis, &finding);
        }

        if is_complete {
            self.finish_analysis(&analysis, &finding);
        } else {
            self.analysis = Some(analysis);
        }
    }

    pub(super) fn advance_remedy_search(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        let Some(search) = &mut self.remedy_search else { return };
        if search.is_done() {
            return;
        }
        loop {
            let is_done = search.work(&self.run.session, &self.explanations, ANALYSIS_SLICE);
            if is_done || out_of_time() {
                break;
            }
        }
    }

    /// Makes `chain` the newest explanation, and drops those that it makes redundant. It can
    /// explain several related failures, so it may replace more than one.
    fn cache_chain(&mut self, chain: Chain) {
        let is_superseded = |cached: &Chain| {
            cached.finding.same(&chain.finding)
                || chain.failures.iter().any(|failure| failure.same(&cached.finding))
        };
        self.explanations.retain(|cached| !is_superseded(cached));
        self.explanations.insert(0, chain);
        self.explanations.truncate(CACHED_CHAINS_MAX);
    }

    /// Writes the short explanation of the newest chain anew, and drops those of uncached chains.
    fn update_briefs(&mut self, analysis: &CauseAnalysis, finding: &Finding) {
        let older_chains = &self.explanations[1..];
        self.why
            .briefs
            .retain(|brief| older_chains.iter().any(|chain| chain.finding == brief.finding));

        let brief = analysis.brief(&self.run.session);
        self.why.briefs.push(Explained::new(&self.run.session, finding.clone(), brief));
    }

    /// Follows the complete analysis of `finding` with another analysis, or the search for a fix.
    fn finish_analysis(&mut self, analysis: &CauseAnalysis, finding: &Finding) {
        // Some failures occur even without the faults that the analysis blamed. If the user asked
        // about one of those, it has another cause, so start a new analysis.
        if let Some(unexplained) = analysis.rest()
            && let Some(question) = self.why.questions.open_question()
            && unexplained.contains(&question.finding)
        {
            self.explanations[0].failures.retain(|failure| !unexplained.contains(failure));
            self.analysis = Some(CauseAnalysis::of_rest(&self.run.session, &unexplained));
            return;
        }

        // Discard an explanation that found no fault, unless an oracle (correctness checker)
        // reported its error. Any other error without a fault is routine, and the protocol
        // masked it.
        self.explanations
            .retain(|chain| !chain.faults.is_empty() || chain.finding.is_from_oracle());
        self.search_for_fix(finding);
    }

    /// Returns whether the cached explanations were made for the run's current time and history.
    pub(in crate::tui) fn is_explained_here(&self) -> bool {
        self.why.moment == Some((self.run.session.clock(), self.run.session.digest()))
    }

    /// Drops the explanations of any other moment. Their counts, and even their causes, may have
    /// changed since.
    pub(in crate::tui) fn forget_outdated_explanations(&mut self) {
        if self.is_explained_here() {
            return;
        }
        self.why.moment = Some((self.run.session.clock(), self.run.session.digest()));
        self.why.briefs.clear();
        self.explanations.clear();
        self.cancel_analysis();
    }

    /// Drops the cause analysis and the search for a fix.
    pub(in crate::tui) fn cancel_analysis(&mut self) {
        self.analysis = None;
        self.remedy_search = None;
    }

    /// Returns the short explanation of the chain that the user asked about last.
    pub(crate) fn explanation(&self) -> Option<&Explained> {
        let chain = self.explanations.first()?;
        self.why.briefs.iter().rfind(|brief| brief.finding == chain.finding)
    }
}
