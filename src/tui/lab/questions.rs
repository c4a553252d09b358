//! The pages of the explanation screen: the subject's steps, its causes, and the run's other failures.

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
    current: usize,
    /// The finding that the headline names, with the stage at its moment.
    named: Option<(Finding, Still)>,
    /// The service graph as it is now, if its clients still suffer.
    graph: Option<Still>,
    /// Whether the steps lead from a lie to that finding.
    follows_lie: bool,
    pub page: usize,
}

/// An error or failure whose causes a page shows.
#[derive(Clone, Debug)]
pub(crate) struct Question {
    pub asked: Finding,
    /// A failed request is usually one of many with the same cause, which are analysed together.
    pub episode: Episode,
}

/// A sentence of the open page.
pub(crate) struct Sentence<'a> {
    pub link: Link,
    pub text: &'a str,
    pub at: Instant,
    pub is_deciding: bool,
    pub evidence: Evidence<'a>,
}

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
            None => Evidence::Chart(&Exhibit::Lanes),
        }
    }
}

impl Questions {
    /// Lists the pages. A finding that the user has `selected` comes before the subject's.
    pub fn about(run: &Assessment<'_>, subject: &Subject, selected: Option<&Finding>) -> Questions {
        let all = episodes(run.session);
        let mut questions = Questions::default();
        let first = selected.cloned().or_else(|| subject.question(run));
        let first = first.or_else(|| masked_error(run, subject));
        let latest = run.last_failure().filter(|finding| finding.at >= run.current.requests.since);
        for finding in first.iter().chain(&subject.finding).chain(run.main_finding()).chain(latest)
        {
            if selected == Some(finding) || !subject.is_earlier(finding) {
                questions.add(finding, &all, subject.finding.as_ref() == Some(finding));
            }
        }
        questions.current = questions.causes.len();
        for episode in
            all.iter().rev().filter(|episode| episode.finding.grade != Severity::Deviation)
        {
            questions.add(&episode.finding, &all, false);
        }
        questions.causes.truncate(CAUSES_MAX);
        questions.named = subject.finding.as_ref().map(|finding| {
            (finding.clone(), Still::of(run.session, &Moment::of_finding(run.session, finding)))
        });
        if run.flow.is_some() && run.failure().is_some_and(|failure| !failure.is_over) {
            let now = Moment { at: run.now, topic: Topic::Background, event: None };
            questions.graph = Some(Still::of(run.session, &now));
        }
        questions.follows_lie =
            subject.walkthrough.as_ref().is_some_and(|walkthrough| walkthrough.is_unsafe)
                && run.fault().is_some_and(AssessedFault::is_byzantine);
        // The causes of a failure may be about another fault than the walkthrough is.
        let is_latent = run.fault().is_some_and(|fault| fault.activated.is_none());
        let may_stray = is_latent || subject.is_cleared || run.other_fault().is_some();
        if !subject.steps().is_empty() || first.is_none() || may_stray {
            let containment = Containment::of(run, subject.steps());
            questions.recap = Recap::of(run, subject, containment.as_ref());
            // Going back to a step selects its record, which may have a finding too.
            let is_aside = selected.is_some_and(|finding| {
                subject.steps().iter().all(|step| step.record() != finding.event)
            });
            questions.page = usize::from(is_aside);
        }
        questions
    }

    /// Adds a page, unless another covers the finding. One that the headline names stands for its episode.
    fn add(&mut self, asked: &Finding, all: &[Episode], is_named: bool) {
        if self.causes.iter().any(|known| known.episode.holds(asked)) {
            return;
        }
        let mut episode = Episode { finding: asked.clone(), also: Vec::new(), faults: [].into() };
        if let Some(found) = all.iter().find(|episode| episode.holds(asked)) {
            if is_named {
                let members = std::iter::once(&found.finding).chain(&found.also);
                let alike =
                    members.filter(|other| *other != asked && other.property == asked.property);
                episode.also = alike.cloned().collect();
            } else {
                episode = found.clone();
            }
        }
        self.causes.push(Question { asked: asked.clone(), episode });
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
            return self.causes.get(self.page - usize::from(self.recap.is_some()));
        };
        let stated = self.causes[..self.current].iter().filter(|own| recap.states(&own.asked));
        stated.min_by_key(|question| question.asked.grade == Severity::Deviation)
    }

    /// Chooses the picture for a line on the causes of `finding`, whose own messages are `diagram`.
    fn evidence<'a>(
        &'a self,
        finding: &Finding,
        line: &'a Line,
        diagram: Option<&'a Diagram>,
    ) -> Evidence<'a> {
        let own = diagram.map_or(Evidence::Chart(&line.exhibit), Evidence::Messages);
        // The lanes do not show which service has given way.
        if let (Some(graph), Evidence::Chart(exhibit)) = (&self.graph, own)
            && line.is_deciding
            && !matches!(exhibit, Exhibit::Load | Exhibit::Throughput(..))
        {
            return Evidence::Stage(graph);
        }
        let Some((_, still)) = self.named.as_ref().filter(|(named, _)| named == finding) else {
            return own;
        };
        let is_onset = matches!(line.exhibit, Exhibit::Onset(..));
        // A liar's first message is mostly an ordinary one, whereas the first step has the lie that mattered.
        if let Some(recap) = &self.recap
            && self.follows_lie
            && (is_onset || line.stage == Stage::Fault)
        {
            return Evidence::of_entry(&recap.entries[recap.start()]);
        }
        // No message shows a wait, such as that of a blocked transaction.
        let is_event = is_onset || matches!(line.exhibit, Exhibit::Event(..));
        if diagram.is_none() && is_event && line.stage != Stage::Fault {
            return Evidence::Stage(still);
        }
        own
    }
}

/// Returns the latest error that a mechanism has masked, unless the subject's walkthrough accounts for that.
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
    /// Returns whether a later page waits for its reruns. Until they are done, the trace may suggest
    /// a fault that the first page has just left out.
    pub(crate) fn is_cause_withheld(&self) -> bool {
        self.why.questions.page > 0 && self.faults.len() > 1 && self.inquiry.is_some()
    }

    /// Lists the sentences of the open page that can be selected.
    pub(crate) fn sentences(&self) -> Vec<Sentence<'_>> {
        let mut sentences = Vec::new();
        if let Some(recap) = self.why.questions.open_recap() {
            for entry in &recap.entries {
                sentences.push(Sentence {
                    link: entry.link,
                    text: &entry.text,
                    at: entry.at,
                    is_deciding: false,
                    evidence: Evidence::of_entry(entry),
                });
            }
        } else if let Some(explained) = self.explanation()
            && !self.is_cause_withheld()
        {
            for (line, diagram) in explained.brief.lines.iter().zip(&explained.diagrams) {
                let link = match line.stage {
                    Stage::Fault => Link::Fault,
                    Stage::Error if line.is_reaction => Link::Reaction,
                    Stage::Error => Link::Error,
                    Stage::Failure => Link::Failure,
                };
                let evidence =
                    self.why.questions.evidence(&explained.finding, line, diagram.as_ref());
                sentences.push(Sentence {
                    link,
                    text: &line.text,
                    at: line.at,
                    is_deciding: line.is_deciding,
                    evidence,
                });
            }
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
