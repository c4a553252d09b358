//! Keeps what has been found out about a run's failures, for as long as it holds.
//!
//! When the user asks why an error or a failure (a `Finding`) happened, a `CauseAnalysis` reruns
//! the run without its faults. The result is a `Chain` from fault to failure, and a *brief*, which
//! is that chain in a few sentences. A `RemedySearch` then looks for a change that prevents it.

use faultlab_analysis::causes::{CauseAnalysis, Chain};
use faultlab_lab::RunCommand;
use faultlab_protocols::oracles::{Finding, Severity};
use faultlab_sim::Instant;

use super::explained::Explained;
use super::jumps::Jump;
use super::remedy_search::RemedySearch;
use crate::tui::lab::{Lab, Run};

/// Number of steps that cause analysis simulates between checks of the frame deadline.
pub(super) const ANALYSIS_SLICE: u64 = 2_048;

/// Maximum number of explanations (causal chains from fault to failure) that are cached.
const CACHED_CHAINS_MAX: usize = 64;

/// The explanations and the fix. They are about one fault on one branch of the run, and
/// `forget_if_outlived` drops them together once the run has another fault, or another branch.
#[derive(Debug, Default)]
pub struct Causes {
    /// What the rest was derived from. `None` until the user asks.
    basis: Option<Basis>,
    /// The chains from fault to failure that the user has asked for, newest first.
    pub chains: Vec<Chain>,
    /// The short explanation of each chain.
    pub(super) briefs: Vec<Explained>,
    /// The cause analysis in progress.
    pub analysis: Option<CauseAnalysis>,
    /// The finding for which the user started that analysis.
    pub(super) asked: Option<Finding>,
    /// The search for a fix, which follows the analysis. Only the open explanation works on it.
    pub(crate) search: Option<RemedySearch>,
    /// Set when the user jumps from the explanation to a moment, so that they can jump back.
    pub(super) jump: Option<Jump>,
}

/// A run, up to the moment that was explained.
#[derive(Debug)]
struct Basis {
    at: Instant,
    digest: u64,
    /// The user's commands until then, which make the branch what it is.
    commands: Vec<(Instant, RunCommand)>,
    fault_count: usize,
}

/// Returns the user's commands up to the time `at`, on the run's present branch.
fn commands_until(run: &Run, at: Instant) -> &[(Instant, RunCommand)] {
    let commands = run.session.commands();
    &commands[..commands.partition_point(|(time, _)| *time <= at)]
}

impl Causes {
    /// Drops everything if the run has had a later fault, or has branched off before the moment that
    /// was explained. Rewinding alone drops nothing.
    pub(in crate::tui::lab) fn forget_if_outlived(&mut self, run: &Run) {
        let is_outlived = self.basis.as_ref().is_some_and(|basis| {
            run.faults.len() > basis.fault_count || commands_until(run, basis.at) != basis.commands
        });
        if is_outlived {
            *self = Causes::default();
        }
    }

    /// Returns `false` if the run has been rewound to before the fault that was explained.
    fn is_about_latest_fault(&self, run: &Run) -> bool {
        self.basis.as_ref().is_some_and(|basis| basis.fault_count == run.faults.len())
    }

    /// Returns whether the run is at the very moment that was explained.
    pub(crate) fn is_about_present(&self, run: &Run) -> bool {
        let now = (run.session.clock(), run.session.digest());
        self.basis.as_ref().is_some_and(|basis| (basis.at, basis.digest) == now)
    }

    /// Prepares to explain the present moment. Drops the results for any other, because their counts,
    /// and even their causes, may have changed since.
    pub(super) fn turn_to_present(&mut self, run: &Run) {
        if self.is_about_present(run) {
            return;
        }
        let at = run.session.clock();
        let commands = commands_until(run, at).to_vec();
        let basis =
            Basis { at, digest: run.session.digest(), commands, fault_count: run.faults.len() };
        *self = Causes { basis: Some(basis), jump: self.jump, ..Causes::default() };
    }

    /// Drops the cause analysis and the search for a fix.
    pub(super) fn cancel_reruns(&mut self) {
        self.analysis = None;
        self.search = None;
    }

    /// Drops the chains too, for a page about another finding.
    pub(super) fn forget_chains(&mut self) {
        self.chains.clear();
        self.cancel_reruns();
    }

    /// Returns the short explanation of the chain that the user asked about last.
    pub(crate) fn explained(&self) -> Option<&Explained> {
        let chain = self.chains.first()?;
        self.briefs.iter().rfind(|brief| brief.finding == chain.finding)
    }
}

impl Lab {
    /// Returns the search for a fix if it has tried every change, and is about what the user would
    /// ask about now.
    pub(crate) fn finished_search(&self) -> Option<&RemedySearch> {
        let search = self.causes.search.as_ref().filter(|search| search.has_tested_all_fixes())?;
        if self.causes.is_about_present(&self.run) {
            return Some(search);
        }
        // The same fault may have led to another kind of failure since.
        let is_same_failure = self
            .finding_in_question()
            .is_none_or(|finding| finding.property == search.finding.property);
        (self.causes.is_about_latest_fault(&self.run) && is_same_failure).then_some(search)
    }

    /// Starts searching for a change that would have prevented `finding`, an error or failure whose
    /// causes have been analysed.
    pub(in crate::tui) fn search_for_fix(&mut self, finding: &Finding) {
        // Do not search after a solved task of the course. The task has named the defence already,
        // and the search might recommend a partial one instead.
        if self.has_reached_goal() {
            return;
        }
        let chain = self.causes.chains.iter().find(|chain| chain.finding.same(finding));
        self.causes.search = chain.and_then(|chain| RemedySearch::begin(&self.run.session, chain));
    }

    /// Returns whether the run has no failure, or the latest explanation of it blames no fault.
    pub(crate) fn has_nothing_to_fix(&self) -> bool {
        let Some(finding) = self.finding_in_question() else { return true };
        // A deviation is an error that the protocol tolerates.
        if finding.grade == Severity::Deviation {
            return true;
        }
        let Some(latest) = self.causes.chains.first() else { return false };
        self.causes.is_about_latest_fault(&self.run)
            && latest.finding.property == finding.property
            && latest.faults.is_empty()
    }

    /// Works on the cause analysis, which goes on after the explanation has closed.
    pub(crate) fn advance_analysis(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        let Some(mut analysis) = self.causes.analysis.take() else { return };

        let done_before = analysis.progress().done;
        let mut is_complete = analysis.work(ANALYSIS_SLICE).is_complete();
        while !is_complete && !out_of_time() {
            is_complete = analysis.work(ANALYSIS_SLICE).is_complete();
        }

        let chain = analysis.chain();
        let finding = chain.finding.clone();
        self.cache_chain(chain);

        // Rewrite the brief only if there is none yet, or the analysis has made progress.
        let has_brief = self.causes.briefs.iter().any(|brief| brief.finding == finding);
        if is_complete || !has_brief || analysis.progress().done != done_before {
            self.update_briefs(&analysis, &finding);
        }

        if is_complete {
            self.finish_analysis(&analysis, &finding);
        } else {
            self.causes.analysis = Some(analysis);
        }
    }

    /// Makes `chain` the newest explanation, and drops those that it makes redundant. It can
    /// explain several related failures, so it may replace more than one.
    fn cache_chain(&mut self, chain: Chain) {
        let is_superseded = |cached: &Chain| {
            cached.finding.same(&chain.finding)
                || chain.failures.iter().any(|failure| failure.same(&cached.finding))
        };
        self.causes.chains.retain(|cached| !is_superseded(cached));
        self.causes.chains.insert(0, chain);
        self.causes.chains.truncate(CACHED_CHAINS_MAX);
    }

    /// Writes the short explanation of the newest chain anew, and drops those of uncached chains.
    fn update_briefs(&mut self, analysis: &CauseAnalysis, finding: &Finding) {
        let older_chains = &self.causes.chains[1..];
        self.causes
            .briefs
            .retain(|brief| older_chains.iter().any(|chain| chain.finding == brief.finding));

        let brief = analysis.brief(&self.run.session);
        self.causes.briefs.push(Explained::new(&self.run.session, finding.clone(), brief));
    }

    /// Follows the complete analysis of `finding` with another analysis, or the search for a fix.
    fn finish_analysis(&mut self, analysis: &CauseAnalysis, finding: &Finding) {
        // Some failures occur even without the faults that the analysis blamed. If the user asked
        // about one of those, it has another cause, so start a new analysis.
        if let Some(unexplained) = analysis.rest()
            && self.causes.asked.as_ref().is_some_and(|asked| unexplained.contains(asked))
        {
            self.causes.chains[0].failures.retain(|failure| !unexplained.contains(failure));
            self.causes.analysis = Some(CauseAnalysis::of_rest(&self.run.session, &unexplained));
            return;
        }

        // Discard an explanation that found no fault, unless an oracle (correctness checker)
        // reported its error. Any other error without a fault is routine, and the protocol
        // masked it.
        self.causes
            .chains
            .retain(|chain| !chain.faults.is_empty() || chain.finding.is_from_oracle());
        self.search_for_fix(finding);
    }
}
