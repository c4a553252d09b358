//! Chooses the subject of the open run, as the user has last seen it.
//!
//! The *subject* is what the lab is explaining. It has two parts: the key events after the latest
//! fault or repair (the *walkthrough*), and the error or violation (the `Finding`) that the
//! headline above the cluster names.

use faultlab_analysis::causes::attribution::Blame;
use faultlab_analysis::narration::subject::Subject;
use faultlab_analysis::narration::walkthrough::Citation;
use faultlab_lab::assessment::Assessment;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::EventId;

use super::Lab;

impl Lab {
    /// Chooses the subject of the present moment, in which the picture has the topic `shown`.
    pub(super) fn subject_of(&self, run: &Assessment<'_>, shown: Option<Topic>) -> Subject {
        let uses_walkthrough = self.sets_own_pace() && !self.is_in_manual_mode();
        let walkthrough = if uses_walkthrough { self.pacing.narrator.walkthrough() } else { None };
        let mut subject = Subject::choose(run, walkthrough, shown);

        // Clear the fault of blame if the run has failed, but also fails in reruns without it.
        if let Some(walkthrough) = &subject.walkthrough
            && !walkthrough.fault_change.is_repair
        {
            let blames = self.blames();
            let blame = blames.get(&walkthrough.fault_change.fault.id);
            subject.fails_without_fault = run.failure().is_some()
                && matches!(blame, Some(Blame::NotACause | Blame::NotNeeded));
        }

        // A comparison stays with the finding on which it was opened.
        if let Some(comparison) = &self.comparison
            && let Some(finding) = &mut subject.finding
        {
            let original = comparison.about.subject.in_place_of(finding).clone();
            if run.session.active_findings().contains(&&original) {
                *finding = original;
            }
        }
        subject
    }

    /// Returns the subject of the headline on the screen, which may lag behind the run.
    pub(crate) fn subject(&self) -> Subject {
        let mut subject = self.with_summary(|summary| summary.subject);
        let focus = &self.pacing.follower.focus;
        if self.run.running && focus.headline.is_some() && focus.headline_finding.is_some() {
            subject.finding.clone_from(&focus.headline_finding);
        }
        subject
    }

    /// Lists the messages that the narrated violations are about, for the picture to show. Lists
    /// none if the user has stepped to a record, `event`, other than the latest violation's record.
    pub(super) fn citations(&self, subject: &Subject, event: Option<EventId>) -> Vec<Citation> {
        let Some(narration) = &self.pacing.narrator.narration else { return Vec::new() };
        let mut findings = narration.trailing_violations();
        // A task may reach its goal long after the key events, and its verdict is then about the
        // goal's finding. Cite that too, if it is newer than the others and was raised just now.
        if self.has_reached_goal()
            && let Some(finding) = &subject.finding
            && findings.last().is_none_or(|last| last.event < finding.event)
            && self.run.snapshot.now <= finding.at + self.run.session.usual_message_delay()
        {
            findings.push(finding);
        }

        let Some((latest, earlier)) = findings.split_last() else { return Vec::new() };
        if event.is_some_and(|event| event != latest.event) {
            return Vec::new();
        }
        let Some(latest_citation) = Citation::of(&self.run.session, latest) else {
            return Vec::new();
        };
        let mut citations: Vec<Citation> =
            earlier.iter().filter_map(|finding| Citation::of(&self.run.session, finding)).collect();
        citations.push(latest_citation);
        citations
    }

    /// Returns whether the subject is not known yet, because the run or its walkthrough is on its
    /// way.
    pub(crate) fn is_subject_pending(&self) -> bool {
        self.run.jump.is_some() || self.pacing.narrator.is_searching()
    }
}
