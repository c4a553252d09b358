//! Chooses the pages of the explanation screen, and the picture for each of their sentences.
//!
//! A *finding* is an error or a violation that a property checker reports. An *episode* is a group
//! of related findings. A *walkthrough* is the two to four key events (*steps*) that follow a fault
//! or a repair, and a *verdict* on the outcome. The *subject* is what the lab is explaining: the
//! latest walkthrough, and the finding that the *headline* (the status above the cluster) names.
//!
//! The pages are, in order:
//!
//! 1. The `Recap`, which repeats the walkthrough, if there is one to show.
//! 2. The causes of the finding that the user selected, and of the subject's findings.
//! 3. The causes of the run's other failures, newest first.

use super::Lab;
use super::recap::{Entry, Recap};
use crate::causes::{Episode, Exhibit, Line, Stage, contained, episodes};
use crate::lab::assessment::{AssessedFault, Assessment};
use crate::narration::shots::Topic;
use crate::narration::subject::Subject;
use crate::narration::walkthrough::{Containment, Link, Moment};
use crate::oracles::{Finding, Severity};
use crate::sim::Instant;
use crate::tui::overview::illustration::{Diagram, Illustration, Still};

/// The most failures and errors that get a page.
const CAUSES_MAX: usize = 6;

#[derive(Debug, Default)]
pub(crate) struct Questions {
    /// The first page, if the subject has a walkthrough to tell.
    recap: Option<Recap>,
    /// The other pages.
    causes: Vec<Question>,
    /// How many of those are about the subject, and not about an earlier fault.
    subject_cause_count: usize,
    headline: Option<HeadlineFinding>,
    /// The service graph as it is now, if its clients still suffer.
    graph: Option<Still>,
    /// Whether the steps lead from a Byzantine node's false message to the headline's finding.
    follows_lie: bool,
    pub page: usize,
}

/// The finding that the headline names.
#[derive(Debug)]
struct HeadlineFinding {
    finding: Finding,
    /// A picture of the cluster at the finding's moment.
    stage: Still,
}

/// An error or failure whose causes a page shows.
#[derive(Clone, Debug)]
pub(crate) struct Question {
    pub asked: Finding,
    /// A failed request is usually one of many with the same cause, which are analysed together.
    pub episode: Episode,
}

impl Question {
    /// Asks about the whole episode that `asked` is part of.
    fn about_episode(asked: &Finding, episodes: &[Episode]) -> Question {
        match episodes.iter().find(|episode| episode.holds(asked)) {
            Some(episode) => Question { asked: asked.clone(), episode: episode.clone() },
            None => Question::about_only(asked),
        }
    }

    /// Asks about the headline's finding, which stands for its episode's others of the same
    /// property.
    fn about_headline(asked: &Finding, episodes: &[Episode]) -> Question {
        let mut question = Question::about_only(asked);
        if let Some(episode) = episodes.iter().find(|episode| episode.holds(asked)) {
            let members = std::iter::once(&episode.finding).chain(&episode.also);
            let alike = members.filter(|other| *other != asked && other.property == asked.property);
            question.episode.also = alike.cloned().collect();
        }
        question
    }

    fn about_only(asked: &Finding) -> Question {
        let episode = Episode { finding: asked.clone(), also: Vec::new(), faults: [].into() };
        Question { asked: asked.clone(), episode }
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

/// The picture for a sentence: a sequence diagram, the cluster at one moment, or a chart.
#[derive(Clone, Copy)]
pub(crate) enum Evidence<'a> {
    Messages(&'a Diagram),
    Stage(&'a Still),
    Chart(&'a Exhibit),
}

impl<'a> Evidence<'a> {
    fn of_entry(entry: &'a Entry) -> Evidence<'a> {
        match &entry.illustration {
            Some(Illustration::Messages(diagram)) => Evidence::Messages(diagram),
            Some(Illustration::Stage(still)) => Evidence::Stage(still),
            None => Evidence::Chart(&Exhibit::FailureChart),
        }
    }
}

impl Questions {
    /// Lists the pages. A finding that the user has `selected` comes before the subject's.
    pub fn about(run: &Assessment<'_>, subject: &Subject, selected: Option<&Finding>) -> Questions {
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
            if selected == Some(finding) || !subject.is_earlier(finding) {
                questions.add_subject_page(finding, subject, &episodes);
            }
        }
        questions.subject_cause_count = questions.causes.len();
        questions.add_other_pages(&episodes);
        questions.choose_pictures(run, subject);

        // Add the recap if it has steps to show, or there is no finding to explain. Add it too if
        // the other pages may blame another fault, since only the recap is then about this one.
        let is_latent = run.fault().is_some_and(|fault| fault.activated.is_none());
        let may_blame_other_fault = is_latent || subject.is_cleared || run.other_fault().is_some();
        if !subject.steps().is_empty() || first_finding.is_none() || may_blame_other_fault {
            let containment = Containment::of(run, subject.steps());
            questions.recap = Recap::of(run, subject, containment.as_ref());
            // Open on the selected finding's page. But going back to a step selects its record too,
            // so stay on the recap if the finding is at a step.
            if let Some(selected) = selected
                && !subject.steps().iter().any(|step| step.record() == selected.event)
            {
                questions.page = 1;
            }
        }
        questions
    }

    fn has_page_for(&self, finding: &Finding) -> bool {
        self.causes.iter().any(|question| question.episode.holds(finding))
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

    /// Prepares what `evidence` may show in place of a line's own picture.
    fn choose_pictures(&mut self, run: &Assessment<'_>, subject: &Subject) {
        if let Some(finding) = &subject.finding {
            let stage = Still::of(run.session, &Moment::of_finding(run.session, finding));
            self.headline = Some(HeadlineFinding { finding: finding.clone(), stage });
        }

        if run.flow.is_some() && run.failure().is_some_and(|failure| !failure.is_over) {
            let now = Moment { at: run.now, topic: Topic::Background, event: None };
            self.graph = Some(Still::of(run.session, &now));
        }

        let is_unsafe =
            subject.walkthrough.as_ref().is_some_and(|walkthrough| walkthrough.is_unsafe);
        self.follows_lie = is_unsafe && run.fault().is_some_and(AssessedFault::is_byzantine);
    }

    pub fn count(&self) -> usize {
        usize::from(self.recap.is_some()) + self.causes.len()
    }

    /// Returns the recap if it is the open page.
    pub fn open_recap(&self) -> Option<&Recap> {
        if self.page == 0 { self.recap.as_ref() } else { None }
    }

    /// Returns what the open page confirms by reruns. For a recap, that is the failure on it.
    pub fn open_question(&self) -> Option<&Question> {
        let Some(recap) = self.open_recap() else {
            let recap_pages = usize::from(self.recap.is_some());
            return self.causes.get(self.page - recap_pages);
        };
        let about_subject = &self.causes[..self.subject_cause_count];
        let stated = about_subject.iter().filter(|question| recap.states(&question.asked));
        // A mere deviation is chosen only if there is nothing worse.
        stated.min_by_key(|question| question.asked.grade == Severity::Deviation)
    }

    /// Chooses the picture for a line on the causes of `finding`, whose own messages are `diagram`.
    fn evidence<'a>(
        &'a self,
        finding: &Finding,
        line: &'a Line,
        diagram: Option<&'a Diagram>,
    ) -> Evidence<'a> {
        let default_evidence = diagram.map_or(Evidence::Chart(&line.exhibit), Evidence::Messages);

        // The chart of failures does not show which service has failed, so show the service graph
        // for the deciding sentence. Charts of load and throughput stay.
        if let Some(graph) = &self.graph
            && let Evidence::Chart(exhibit) = default_evidence
            && line.is_deciding
            && !matches!(exhibit, Exhibit::Load | Exhibit::Throughput(..))
        {
            return Evidence::Stage(graph);
        }

        let Some(headline) = self.headline.as_ref().filter(|headline| headline.finding == *finding)
        else {
            return default_evidence;
        };
        let is_onset = matches!(line.exhibit, Exhibit::Onset(..));
        // A Byzantine node's first message is usually an ordinary one. Show the walkthrough's first
        // step instead, which has the false message that mattered.
        if let Some(recap) = &self.recap
            && self.follows_lie
            && (is_onset || line.stage == Stage::Fault)
        {
            return Evidence::of_entry(&recap.entries[recap.start()]);
        }

        // An event without messages is a wait, such as that of a blocked transaction. Show the
        // cluster's state instead.
        let is_event = is_onset || matches!(line.exhibit, Exhibit::Event(..));
        if diagram.is_none() && is_event && line.stage != Stage::Fault {
            return Evidence::Stage(&headline.stage);
        }
        default_evidence
    }
}

/// Returns the latest error that a mechanism has masked, unless the subject's walkthrough accounts
/// for that.
fn masked_error(run: &Assessment<'_>, subject: &Subject) -> Option<Finding> {
    if !subject.steps().is_empty() {
        return None;
    }
    let mut masked = contained(run.session, &[].into());
    if let Some(walkthrough) = &subject.walkthrough {
        masked.retain(|episode| episode.faults.contains(&walkthrough.occasion.fault.id));
    }
    masked.pop().map(|episode| episode.finding)
}

impl Lab {
    /// Returns whether a later page waits for its reruns. Until they are done, the trace may
    /// suggest a fault that the first page has just left out.
    pub(crate) fn is_cause_withheld(&self) -> bool {
        self.why.questions.page > 0 && self.faults.len() > 1 && self.inquiry.is_some()
    }

    /// Lists the sentences of the open page that can be selected.
    pub(crate) fn sentences(&self) -> Vec<Sentence<'_>> {
        let questions = &self.why.questions;
        if let Some(recap) = questions.open_recap() {
            return recap.entries.iter().map(Sentence::of_entry).collect();
        }

        let Some(explained) = self.explanation() else { return Vec::new() };
        if self.is_cause_withheld() {
            return Vec::new();
        }
        let mut sentences = Vec::new();
        for (line, diagram) in explained.brief.lines.iter().zip(&explained.diagrams) {
            let evidence = questions.evidence(&explained.finding, line, diagram.as_ref());
            sentences.push(Sentence::of_line(line, evidence));
        }
        sentences
    }

    /// Returns the place of the selected sentence, if the open page has any.
    pub(crate) fn selected_sentence(&self) -> Option<usize> {
        let sentences = self.sentences();
        let last = sentences.len().checked_sub(1)?;
        let first_step = self.why.questions.open_recap().map(Recap::start);
        let deciding = sentences.iter().position(|sentence| sentence.is_deciding);
        Some(self.why.cursor.sentence.or(first_step).or(deciding).unwrap_or(last).min(last))
    }
}
