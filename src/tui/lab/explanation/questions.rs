//! Chooses the pages of the explanation screen. In order, they are:
//!
//! 1. The `Recap`, which repeats the key events that followed the latest fault.
//! 2. The causes of the selected `Finding` (an error or a violation that a property checker has
//!    reported), and of the findings that followed the latest fault.
//! 3. The causes of the run's other failures, newest first.

use faultlab_analysis::causes::{Episode, Line, Stage, contained, episodes};
use faultlab_analysis::narration::subject::Subject;
use faultlab_analysis::narration::walkthrough::{Containment, Link};
use faultlab_lab::assessment::Assessment;
use faultlab_protocols::oracles::{Finding, Severity};
use faultlab_sim::Instant;

use super::Explanation;
use super::evidence::{Evidence, Substitutes};
use super::recap::{Entry, Recap};
use crate::tui::lab::Lab;

/// The most failures and errors that get a page.
const CAUSES_MAX: usize = 6;
const RECAP_PAGE: usize = 0;
const PAGE_AFTER_RECAP: usize = 1;

/// The pages, each of which answers one question.
#[derive(Debug, Default)]
pub(crate) struct Questions {
    /// The first page, if there is a recap.
    recap: Option<Recap>,
    /// The other pages.
    causes: Vec<Question>,
    /// How many of `causes` are in group 2 above. They come first.
    subject_cause_count: usize,
    substitutes: Substitutes,
    /// The index of the open page.
    pub page: usize,
}

/// An error or failure whose causes a page shows.
#[derive(Clone, Debug)]
pub(crate) struct Question {
    pub finding: Finding,
    /// The findings that are analysed together with `finding`. A failed request, for example, is
    /// usually one of many with the same cause.
    pub episode: Episode,
}

impl Question {
    /// Asks about the whole episode that `finding` is part of.
    fn about_episode(asked: &Finding, episodes: &[Episode]) -> Question {
        match episodes.iter().find(|episode| episode.contains(asked)) {
            Some(episode) => Question { finding: asked.clone(), episode: episode.clone() },
            None => Question::about_only(asked),
        }
    }

    /// Asks about the finding that the headline above the cluster names. Of its episode, includes
    /// only the findings of the same property.
    fn about_headline(asked: &Finding, episodes: &[Episode]) -> Question {
        let mut question = Question::about_only(asked);
        if let Some(episode) = episodes.iter().find(|episode| episode.contains(asked)) {
            let members = std::iter::once(&episode.finding).chain(&episode.also);
            let alike = members.filter(|other| *other != asked && other.property == asked.property);
            question.episode.also = alike.cloned().collect();
        }
        question
    }

    fn about_only(asked: &Finding) -> Question {
        let episode = Episode { finding: asked.clone(), also: Vec::new(), faults: [].into() };
        Question { finding: asked.clone(), episode }
    }
}

/// A sentence of the open page.
pub(crate) struct Sentence<'a> {
    pub link: Link,
    pub text: &'a str,
    pub at: Instant,
    pub is_deciding: bool,
    pub evidence: Evidence<'a>,
}

impl<'a> Sentence<'a> {
    fn of_entry(entry: &'a Entry) -> Sentence<'a> {
        Sentence {
            link: entry.link,
            text: &entry.text,
            at: entry.at,
            is_deciding: false,
            evidence: Evidence::of_entry(entry),
        }
    }

    fn of_line(line: &'a Line, evidence: Evidence<'a>) -> Sentence<'a> {
        let link = match line.stage {
            Stage::Fault => Link::Fault,
            Stage::Error if line.is_reaction => Link::Reaction,
            Stage::Error => Link::Error,
            Stage::Failure => Link::Failure,
        };
        Sentence { link, text: &line.text, at: line.at, is_deciding: line.is_deciding, evidence }
    }
}

impl Questions {
    /// Lists the pages. `subject` is the fault and the finding that the lab is showing. A finding
    /// that the user has `selected` comes before the subject's.
    pub(crate) fn about(
        run: &Assessment<'_>,
        subject: &Subject,
        selected: Option<&Finding>,
    ) -> Questions {
        let episodes = episodes(run.session);
        let first_finding = selected
            .cloned()
            .or_else(|| subject.question(run))
            .or_else(|| masked_error(run, subject));
        let latest_failure =
            run.last_failure().filter(|finding| finding.at >= run.current.requests.since);
        let candidates =
            [first_finding.as_ref(), subject.finding.as_ref(), run.main_finding(), latest_failure];

        let mut questions = Questions::default();
        for finding in candidates.into_iter().flatten() {
            // Skip a finding from before the latest fault, unless the user has selected it.
            if selected == Some(finding) || !subject.is_earlier(finding) {
                questions.add_subject_page(finding, subject, &episodes);
            }
        }
        questions.subject_cause_count = questions.causes.len();
        questions.add_other_pages(&episodes);
        questions.substitutes = Substitutes::of(run, subject);

        let has_events = !subject.steps().is_empty();
        if has_events || first_finding.is_none() || may_blame_other_fault(run, subject) {
            let containment = Containment::of(run, subject.steps());
            questions.recap = Recap::of(run, subject, containment.as_ref());
            if selected.is_some_and(|selected| !is_event_of_recap(selected, subject)) {
                questions.page = PAGE_AFTER_RECAP;
            }
        }
        questions
    }

    fn has_page_for(&self, finding: &Finding) -> bool {
        self.causes.iter().any(|question| question.episode.contains(finding))
    }

    fn add_subject_page(&mut self, finding: &Finding, subject: &Subject, episodes: &[Episode]) {
        if self.has_page_for(finding) {
            return;
        }
        let question = if subject.finding.as_ref() == Some(finding) {
            Question::about_headline(finding, episodes)
        } else {
            Question::about_episode(finding, episodes)
        };
        self.causes.push(question);
    }

    /// Fills the remaining pages with the run's other failures and violations, newest first.
    fn add_other_pages(&mut self, episodes: &[Episode]) {
        for episode in episodes.iter().rev() {
            let finding = &episode.finding;
            if finding.grade != Severity::Deviation && !self.has_page_for(finding) {
                self.causes.push(Question::about_episode(finding, episodes));
            }
        }
        self.causes.truncate(CAUSES_MAX);
    }

    pub(crate) fn count(&self) -> usize {
        usize::from(self.recap.is_some()) + self.causes.len()
    }

    /// Returns the recap if it is the open page.
    pub(crate) fn open_recap(&self) -> Option<&Recap> {
        if self.page == RECAP_PAGE { self.recap.as_ref() } else { None }
    }

    /// Returns the finding whose causes the open page needs. For the recap, it is the failure that
    /// the recap states.
    pub(crate) fn open_question(&self) -> Option<&Question> {
        let Some(recap) = self.open_recap() else {
            let recap_pages = usize::from(self.recap.is_some());
            return self.causes.get(self.page - recap_pages);
        };
        let about_subject = &self.causes[..self.subject_cause_count];
        let stated = about_subject.iter().filter(|question| recap.states(&question.finding));
        // A mere deviation is chosen only if there is nothing worse.
        stated.min_by_key(|question| question.finding.grade == Severity::Deviation)
    }
}

/// Returns whether the pages of causes may blame a fault other than the latest. The recap is then
/// the only page about the latest fault.
fn may_blame_other_fault(run: &Assessment<'_>, subject: &Subject) -> bool {
    let is_latent = run.fault().is_some_and(|fault| fault.activated.is_none());
    is_latent || subject.fails_without_fault || run.other_fault().is_some()
}

/// Returns whether a finding was raised at one of the recap's events. Jumping to such an event
/// selects it, and the screen should then reopen on the recap instead of the finding's own page.
fn is_event_of_recap(finding: &Finding, subject: &Subject) -> bool {
    subject.steps().iter().any(|step| step.record() == finding.event)
}

/// Returns the latest error that a mechanism has masked. Returns `None` if the recap has events,
/// which show the masking already.
fn masked_error(run: &Assessment<'_>, subject: &Subject) -> Option<Finding> {
    if !subject.steps().is_empty() {
        return None;
    }
    let mut masked = contained(run.session, &[].into());
    if let Some(walkthrough) = &subject.walkthrough {
        masked.retain(|episode| episode.faults.contains(&walkthrough.fault_change.fault.id));
    }
    masked.pop().map(|episode| episode.finding)
}

impl Explanation {
    /// Returns whether the open page stays empty until its reruns are done. With several faults,
    /// the trace alone may suggest one that the first page has just ruled out.
    pub(crate) fn is_cause_withheld(&self, lab: &Lab) -> bool {
        self.questions.page > 0 && lab.run.faults.len() > 1 && lab.causes.analysis.is_some()
    }

    /// Lists the sentences of the open page that can be selected.
    pub(crate) fn sentences<'a>(&'a self, lab: &'a Lab) -> Vec<Sentence<'a>> {
        let questions = &self.questions;
        if let Some(recap) = questions.open_recap() {
            return recap.entries.iter().map(Sentence::of_entry).collect();
        }

        let Some(explained) = lab.causes.explained() else { return Vec::new() };
        if self.is_cause_withheld(lab) {
            return Vec::new();
        }
        let mut sentences = Vec::new();
        for (line, diagram) in explained.brief.lines.iter().zip(&explained.diagrams) {
            let recap = questions.recap.as_ref();
            let evidence =
                questions.substitutes.choose(&explained.finding, line, diagram.as_ref(), recap);
            sentences.push(Sentence::of_line(line, evidence));
        }
        sentences
    }

    /// Returns the index of the selected sentence, if the open page has any.
    pub(crate) fn selected_sentence(&self, lab: &Lab) -> Option<usize> {
        let sentences = self.sentences(lab);
        let last = sentences.len().checked_sub(1)?;
        let first_step = self.questions.open_recap().map(Recap::start);
        let deciding = sentences.iter().position(|sentence| sentence.is_deciding);
        Some(self.cursor.sentence.or(first_step).or(deciding).unwrap_or(last).min(last))
    }
}
