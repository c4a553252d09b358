//! The subject of the open run, as the user has last seen it.

use super::Lab;
use crate::causes::attribution::Blame;
use crate::lab::assessment::Assessment;
use crate::narration::shots::Topic;
use crate::narration::subject::Subject;
use crate::narration::walkthrough::Citation;
use crate::oracles::Finding;
use crate::sim::EventId;

impl Lab {
    /// Chooses the subject of the present moment, in which the picture has the topic `shown`.
    pub(super) fn subject_of(&self, run: &Assessment<'_>, shown: Option<Topic>) -> Subject {
        let told = self.pacing.narrator.narration.as_ref().map(|told| &told.walkthrough);
        let is_free = self.sets_own_pace() && !self.is_stopped();
        let mut subject = Subject::choose(run, if is_free { told } else { None }, shown);
        if let Some(walkthrough) =
            subject.walkthrough.as_ref().filter(|walkthrough| !walkthrough.occasion.is_repair)
        {
            let blame = self.blames().remove(&walkthrough.occasion.fault.id);
            subject.is_cleared = run.failure().is_some()
                && matches!(blame, Some(Blame::NotACause | Blame::NotNeeded));
        }
        // A comparison stays with the finding on which it was opened.
        if self.is_comparing()
            && let Some(finding) = &mut subject.finding
        {
            let kept = self.compared.subject.in_place_of(finding).clone();
            if run.session.active_findings().contains(&&kept) {
                *finding = kept;
            }
        }
        subject
    }

    /// Returns the subject of the headline on the screen, which may lag behind the run.
    pub(crate) fn subject(&self) -> Subject {
        let mut subject = self.with_summary(|summary| summary.subject);
        let focus = &self.pacing.follower.focus;
        if self.running && focus.headline.is_some() && focus.named.is_some() {
            subject.finding.clone_from(&focus.named);
        }
        subject
    }

    /// Lists what the headline cites, unless the user has stepped to another record, `event`.
    pub(super) fn citations(&self, subject: &Subject, event: Option<EventId>) -> Vec<Citation> {
        let Some(told) = &self.pacing.narrator.narration else { return Vec::new() };
        let mut findings = told.violations();
        // A task may reach its goal long after the steps, and its verdict is then about that.
        if self.has_reached_goal()
            && let Some(finding) = &subject.finding
            && findings.last().is_none_or(|last| last.event < finding.event)
            && self.scene.now <= finding.at + self.session.hop()
        {
            findings.push(finding);
        }
        let Some((latest, earlier)) = findings.split_last() else { return Vec::new() };
        if event.is_some_and(|event| event != latest.event) {
            return Vec::new();
        }
        let cited = |finding: &&Finding| Citation::of(&self.session, finding);
        let Some(latest) = cited(latest) else { return Vec::new() };
        earlier.iter().filter_map(cited).chain([latest]).collect()
    }

    /// Returns whether the subject is not known yet, because the run or its walkthrough is on its way.
    pub(crate) fn is_subject_pending(&self) -> bool {
        self.jump.is_some() || self.pacing.narrator.is_searching()
    }
}
