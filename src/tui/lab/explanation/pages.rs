//! Chooses the explanation's pages, and starts the reruns that each needs.

use faultlab_analysis::causes::{CauseAnalysis, Chain, Episode, explain_pending_request};
use faultlab_analysis::narration::subject::Subject;
use faultlab_protocols::oracles::{Finding, Severity};

use super::questions::{Question, Questions};
use super::{Explanation, WhyCursor, pending_request};
use crate::tui::lab::Lab;

impl Explanation {
    /// Turns to the selected error or failure, or else to what the lab is showing. Returns whether
    /// there is anything to explain.
    pub(super) fn load(&mut self, lab: &mut Lab) -> bool {
        // Skip ahead until a fault that was just injected has had its effect. Do not if there is a
        // stale leader to explain, because it may have stepped down by then.
        if lab.run.assessment().stale_leader_finding().is_none() {
            lab.play_out_injection();
        }

        let subject = lab.subject();
        // The screen covers the cluster, so pause the run, unless a tutor decides when it plays.
        if !lab.is_tutored() {
            lab.run.running = false;
        }
        self.is_waiting = lab.is_subject_pending();

        // If the run is still skipping ahead, the screen stays empty until it has arrived.
        if lab.run.jump.is_some() {
            self.questions = Questions::default();
            lab.causes.forget_chains();
            return true;
        }
        let has_explanation = self.prepare_pages(lab, &subject);
        lab.run.running |= self.resumes && !has_explanation;
        has_explanation
    }

    /// Chooses the pages, and starts on the open one. Returns whether there is anything to explain.
    /// `subject` is what the lab is showing: the events after the latest fault, and a finding.
    fn prepare_pages(&mut self, lab: &mut Lab, subject: &Subject) -> bool {
        lab.causes.turn_to_present(&lab.run);
        let run = lab.run.assessment();
        // If the subject has nothing to show, explain a pending request instead. Do not if the run
        // has a second active fault, which may be what the request is waiting for.
        let has_other_fault = subject.walkthrough.is_some() && run.other_fault().is_some();
        self.questions = Questions::about(&run, subject, lab.run.selected_finding());

        let is_subject_empty = subject.finding.is_none() && subject.steps().is_empty();
        if is_subject_empty && !has_other_fault && pending_request::open(self, lab) {
            return true;
        }
        if self.questions.count() == 0 && lab.run.faults.is_empty() {
            return false;
        }
        self.analyse_open_page(lab);
        true
    }

    /// Goes on to the next page, and from the last one to the first.
    pub(super) fn turn_page(&mut self, lab: &mut Lab) {
        let questions = &mut self.questions;
        let old_finding = questions.open_question().map(|question| question.finding.clone());
        questions.page = (questions.page + 1) % questions.count();
        let new_finding = questions.open_question().map(|question| &question.finding);

        if new_finding == old_finding.as_ref() {
            self.cursor = WhyCursor::default();
        } else {
            lab.causes.forget_chains();
            self.analyse_open_page(lab);
        }
    }

    /// Starts the cause analysis for the open page.
    fn analyse_open_page(&mut self, lab: &mut Lab) {
        self.cursor = WhyCursor::default();
        let Some(Question { finding: asked, episode }) = self.questions.open_question().cloned()
        else {
            return lab.causes.forget_chains();
        };
        let Episode { finding, also: related, .. } = episode;

        // Reuse an explanation of this same moment, if there is one. Prefer one that covers the
        // failure that the user asked about. Otherwise accept one for the group of related failures.
        let chains = &lab.causes.chains;
        let covers_failure =
            |chain: &Chain| chain.failures.iter().any(|failure| failure.same(&asked));
        let cached_index = chains
            .iter()
            .position(covers_failure)
            .or_else(|| chains.iter().position(|chain| chain.finding.same(&finding)));
        match cached_index {
            Some(index) if lab.causes.analysis.is_none() => reuse_chain(lab, index),
            _ => {
                lab.causes.analysis =
                    Some(CauseAnalysis::of_episode(lab.session(), &finding, &related));
                lab.causes.asked = Some(asked);
            }
        }
    }

    /// Returns whether there is something new to explain, as the run continues: a first error, or a
    /// failure after an error.
    pub(super) fn is_outdated(&self, lab: &Lab) -> bool {
        if lab.is_subject_pending() {
            return false;
        }
        if self.is_waiting {
            return true;
        }
        // The analysis is still running, or the run has not moved since it was explained.
        if lab.causes.analysis.is_some() || lab.causes.is_about_present(&lab.run) {
            return false;
        }

        // Nothing is explained yet, so switch to the run's first finding.
        let Some(chain) = lab.causes.chains.first() else {
            return lab.finding_in_question().is_some();
        };
        // A pending request is explained, so switch once it has completed.
        if explain_pending_request::is_of_one(chain) {
            return !pending_request::is_pending(lab, &chain.finding);
        }
        // If an error is explained, switch once a failure has followed it.
        is_error(&chain.finding)
            && lab.finding_in_question().is_some_and(|finding| !is_error(&finding))
    }
}

/// Moves a cached explanation to the front, and starts the search for its fix unless that is known.
fn reuse_chain(lab: &mut Lab, index: usize) {
    let chain = lab.causes.chains.remove(index);
    let finding = chain.finding.clone();
    lab.causes.chains.insert(0, chain);

    if !lab.finished_search().is_some_and(|search| search.finding.same(&finding)) {
        lab.search_for_fix(&finding);
    }
}

/// Returns whether a finding is an error, and not a failure.
pub(super) fn is_error(finding: &Finding) -> bool {
    finding.grade == Severity::Deviation
}
