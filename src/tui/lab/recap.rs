//! The steps of a walkthrough once more, within the chain of fault, error and failure.

use std::borrow::Cow;

use crate::english;
use crate::lab::assessment::{AssessedFault, Assessment, Failure, FailureKind, properties};
use crate::lab::text::values::ValueNames;
use crate::lab::text::{fault_descriptions, statements};
use crate::lab::{FaultStatus, Seek, Session};
use crate::narration::shots::Topic;
use crate::narration::subject::Subject;
use crate::narration::walkthrough::{
    Containment, Fact, Link, Moment, Outcome, Verdict, Walkthrough, wording,
};
use crate::oracles::client_harm::Harm;
use crate::oracles::{Finding, Severity};
use crate::sim::{FaultId, Instant};
use crate::tui::overview::illustration::{Illustration, Still};
use crate::tui::widgets::assessment_text;

/// The most faults that the first sentence names.
const FAULTS_MAX: usize = 3;
/// For how many hops after a step its messages may still be on their way.
const ARRIVAL_HOPS: u64 = 3;

#[derive(Debug, Default)]
pub(crate) struct Recap {
    pub question: String,
    pub entries: Vec<Entry>,
    /// The property of the finding that an entry states, if one does.
    pub property: Option<&'static str>,
    /// Whether an entry states that requests have suffered.
    pub has_outage: bool,
    /// The formal name of the verdict's guarantee, in a sentence.
    pub guarantee: Option<String>,
    /// The verdict in plain words, for a learner who has yet to meet that name.
    pub verdict: Option<String>,
}

#[derive(Debug)]
pub(crate) struct Entry {
    pub link: Link,
    pub text: String,
    pub at: Instant,
    /// Without one, the lanes are shown.
    pub illustration: Option<Illustration>,
}

impl Recap {
    /// Returns `None` if the subject has no walkthrough.
    pub fn of(
        run: &Assessment<'_>,
        subject: &Subject,
        containment: Option<&Containment>,
    ) -> Option<Recap> {
        let walkthrough = subject.walkthrough.as_ref()?;
        let id = walkthrough.occasion.fault.id;
        let mut recap = Recap { question: format!("What has {id} done?"), ..Recap::default() };
        recap.add_faults(run, walkthrough);
        let is_latent = run.fault()?.activated.is_none();
        if is_latent {
            recap.add(Link::Error, &format!("none: the run is the same without {id}"), run.now);
            return Some(recap);
        }

        let verdict = Verdict::of(run, None);
        recap.guarantee = verdict.and_then(|verdict| wording::formal(run.session, verdict));
        recap.verdict = verdict.map(wording::verdict);
        recap.add_steps(run.session, walkthrough);
        recap.add_direct_error(run, walkthrough);
        if subject.is_cleared {
            let text = format!("none of its own: {}", wording::cleared(id));
            recap.add(Link::Failure, &text, run.now);
            return Some(recap);
        }

        // Beside a repair, the harm of a fault that goes on would read as the repair's.
        if !is_repair_beside_other_fault(run, walkthrough) {
            recap.add_harm(run, subject, walkthrough);
        }
        if let Some(containment) = containment {
            recap.add_containment(run.session, containment);
        }

        let is_about_finding =
            recap.property.is_some() && (subject.finding.is_some() || walkthrough.is_unsafe);
        if !is_about_finding {
            let outcome = verdict.map(|verdict| verdict.outcome);
            let last_link = recap.entries.last()?.link;
            if let Some(question) = better_question(run, walkthrough, outcome, last_link) {
                recap.question = question;
            }
        }
        Some(recap)
    }

    /// Names the mechanism that has contained the fault or, after a failure, has limited the harm.
    fn add_containment(&mut self, session: &Session, containment: &Containment) {
        let has_failed = self.entries.iter().any(|entry| entry.link == Link::Failure);
        let link = if has_failed { Link::Limit } else { Link::Containment };
        self.add(link, &wording::containment(session, containment), containment.evidence.at());
    }

    /// Adds the violation and the failure that have come with the fault.
    fn add_harm(&mut self, run: &Assessment<'_>, subject: &Subject, walkthrough: &Walkthrough) {
        // The steps may go on from the headline's violation to a client's failure.
        if let Some(finding) = walkthrough.last_violation().or(subject.finding.as_ref())
            && !subject.is_earlier(finding)
        {
            self.add_finding(run.session, walkthrough, finding);
        }

        let is_earlier = |failure: &Failure<'_>| {
            failure.finding().is_some_and(|finding| subject.is_earlier(finding))
        };
        let first_new = run.current.failures.iter().find(|failure| !is_earlier(failure));
        let Some(mut failure) = first_new.cloned() else { return };
        if let FailureKind::Violation(latest) = failure.kind {
            failure.kind = FailureKind::Violation(subject.in_place_of(latest));
        }
        self.add_failure(run, &failure);
    }

    /// Returns whether the page states a finding, so that the result of its reruns belongs there.
    pub fn states(&self, finding: &Finding) -> bool {
        self.property == Some(finding.property)
            || (self.has_outage && Harm::of(finding).is_some_and(Harm::is_outage))
    }

    /// Returns the place of the first step, or else of the fault.
    pub fn start(&self) -> usize {
        self.entries.iter().position(|entry| entry.illustration.is_some()).unwrap_or(0)
    }

    /// Returns the place of the last error or failure up to `at` that has a picture of its own.
    pub fn last_picture(&self, at: Instant) -> Option<usize> {
        self.entries.iter().rposition(|entry| {
            matches!(entry.link, Link::Error | Link::Failure)
                && entry.illustration.is_some()
                && entry.at <= at
        })
    }

    fn add(&mut self, link: Link, text: &str, at: Instant) {
        self.entries.push(Entry { link, text: english::sentence(text), at, illustration: None });
    }

    /// Names the walkthrough's fault, and those that share its page.
    fn add_faults(&mut self, run: &Assessment<'_>, walkthrough: &Walkthrough) {
        let fault = &walkthrough.occasion.fault;
        let is_latent = run.session.fault_history(fault.id).activated.is_none();
        if is_latent {
            let text =
                fault_descriptions::describe_with_status(run.session, fault, FaultStatus::Dormant);
            self.add(Link::Fault, &format!("{text} ({})", fault.id), fault.at);
            return;
        }

        let ids = involved_faults(run, walkthrough);
        if let Some((at, text)) = fault_descriptions::sequence(run.session, &ids, run.now) {
            self.add(Link::Fault, &text, at);
        }
    }

    /// Completes the chain if the steps go from the fault straight to the reaction or the failure.
    fn add_direct_error(&mut self, run: &Assessment<'_>, walkthrough: &Walkthrough) {
        let is_opening = |entry: &Entry| matches!(entry.link, Link::Fault | Link::Routine);
        let error_index = self.entries.iter().take_while(|entry| is_opening(entry)).count();
        if self.entries.get(error_index).is_some_and(|entry| entry.link == Link::Error) {
            return;
        }

        let Some(text) = describe_direct_error(run, walkthrough) else { return };
        let at = run.fault().map_or(run.now, AssessedFault::began);
        let entry =
            Entry { link: Link::Error, text: english::sentence(&text), at, illustration: None };
        self.entries.insert(error_index, entry);
    }

    fn add_steps(&mut self, present: &Session, walkthrough: &Walkthrough) {
        for (number, step) in (1..).zip(&walkthrough.events) {
            // A long run forgets its oldest records, and a rewind brings them back.
            let mut session = Cow::Borrowed(present);
            if present.record(step.record()).is_none() {
                let after_arrivals = Instant(step.at.0 + ARRIVAL_HOPS * present.hop().0);
                session.to_mut().seek(Seek::Time(after_arrivals));
            }

            let sentence = english::sentence(&wording::sentence(&session, step));
            self.entries.push(Entry {
                link: walkthrough.link(&step.fact),
                text: format!("{number}. {sentence}"),
                at: step.at,
                illustration: Some(Illustration::of_step(&session, step)),
            });
        }
    }

    /// Asks about the headline's finding, and adds what the steps leave unsaid about it.
    fn add_finding(&mut self, session: &Session, walkthrough: &Walkthrough, finding: &Finding) {
        let steps = &walkthrough.events;
        let phrases = statements::of(session, finding, &ValueNames::of_run(session));
        self.property = Some(finding.property);

        // A participant's finding is about its oldest transaction, which may be another.
        let is_blocked = steps.iter().any(|step| matches!(step.fact, Fact::KeepLocks { .. }));
        self.question = if is_blocked {
            "Why are the participants blocked?".to_owned()
        } else {
            phrases.question
        };
        if steps.iter().any(|step| states_finding(&step.fact)) {
            return;
        }

        // Unless the steps lead to it, it would read as their result.
        let statement = if is_later_than_steps(finding, walkthrough) {
            format!("later, {}", phrases.statement)
        } else {
            phrases.statement
        };
        let mut text = english::sentence(&statement);
        if let Some((_, sequel)) = phrases.sequel {
            text = format!("{text} {}", english::sentence(&sequel));
        }

        let moment = Moment::of_finding(session, finding);
        self.entries.push(Entry {
            link: if finding.grade == Severity::Failure { Link::Failure } else { Link::Error },
            text,
            at: finding.at,
            illustration: Some(Illustration::Stage(Still::of(session, &moment))),
        });
    }

    fn add_failure(&mut self, run: &Assessment<'_>, failure: &Failure<'_>) {
        let requests = &run.current.requests;
        let at = if let Some(finding) = failure.finding() {
            self.property.get_or_insert(finding.property);
            finding.at
        } else {
            self.has_outage = true;
            requests.last_bad.as_ref().map_or(run.now, |request| request.at)
        };

        let description = assessment_text::failure(run, failure, requests);
        let mut text = description.name;
        if failure.is_over {
            text = format!("{text}, {}", assessment_text::OVER);
        }
        if let Some(size) = description.details.first() {
            text = format!("{text}: {size}");
        }
        self.add(Link::Failure, &text, at);
    }
}

/// Lists the walkthrough's fault and those that have acted beside it. A repair has only its
/// own as long as another goes on, because its page then leaves the harm out.
fn involved_faults(run: &Assessment<'_>, walkthrough: &Walkthrough) -> Vec<FaultId> {
    let fault = &walkthrough.occasion.fault;
    if is_repair_beside_other_fault(run, walkthrough) {
        return vec![fault.id];
    }

    let is_concurrent = |other: &AssessedFault| other.healed.is_none_or(|healed| healed > fault.at);
    let others = run.faults.iter().rev().filter(|other| {
        other.fault.id != fault.id && other.activated.is_some() && is_concurrent(other)
    });
    let mut ids: Vec<FaultId> = others.take(FAULTS_MAX - 1).map(|other| other.fault.id).collect();
    ids.push(fault.id);
    ids
}

fn is_repair_beside_other_fault(run: &Assessment<'_>, walkthrough: &Walkthrough) -> bool {
    walkthrough.occasion.is_repair && run.other_fault().is_some()
}

/// Names the error that the fault has caused at once.
fn describe_direct_error(run: &Assessment<'_>, walkthrough: &Walkthrough) -> Option<String> {
    // After an election, the error is that there was no leader, and not that one node was down.
    let has_election = walkthrough.events.iter().any(|step| step.topic == Topic::Election);
    let no_leader = run
        .current
        .errors
        .iter()
        .find(|error| error.finding().is_some_and(properties::is_no_leader));
    let error = match no_leader {
        Some(no_leader) if has_election => no_leader.clone(),
        _ => run.direct_error()?,
    };

    let description = assessment_text::error(run, &error);
    // Beside another fault, an error of the same name may go on, so its detail is left out.
    match description.details.first() {
        Some(detail) if run.other_fault().is_none() => {
            Some(format!("{} ({detail})", description.title))
        }
        _ => Some(description.title),
    }
}

/// Returns whether a finding comes after steps that do not lead to it.
fn is_later_than_steps(finding: &Finding, walkthrough: &Walkthrough) -> bool {
    let Some(last_step) = walkthrough.events.last() else { return false };
    let leads_to_finding =
        walkthrough.is_unsafe || walkthrough.link(&last_step.fact) == Link::Error;
    last_step.at < finding.at && !leads_to_finding
}

/// Returns whether a step says by itself what has gone wrong.
const fn states_finding(fact: &Fact) -> bool {
    use Fact as F;
    matches!(
        fact,
        F::Violates(_)
            | F::KeepLocks { .. }
            | F::CommitsOther { .. }
            | F::Chooses { .. }
            | F::ReadsOlder { .. }
            | F::Evicts { .. }
            | F::ForgeryReaches { .. }
            | F::StoresCorrupt { .. }
    )
}

/// Returns a better question than what the fault has done, if the last entry answers one.
fn better_question(
    run: &Assessment<'_>,
    walkthrough: &Walkthrough,
    outcome: Option<Outcome<'_>>,
    last_link: Link,
) -> Option<String> {
    let fault = walkthrough.occasion.fault.id;
    if walkthrough.occasion.is_repair {
        return Some(if involved_faults(run, walkthrough).len() > 1 {
            "What have the faults done, and what has healing done?".to_owned()
        } else {
            format!("What has {fault} done, and what has healing done?")
        });
    }

    if last_link == Link::Limit {
        return Some(format!("What has {fault} done, and what limited the harm?"));
    }
    if last_link == Link::Containment {
        return Some(format!("How was {fault} contained?"));
    }

    // The answer to the remaining questions may be the other fault.
    if run.other_fault().is_some() {
        return None;
    }
    match outcome? {
        Outcome::Stopped => Some("Why have writes stopped?".to_owned()),
        Outcome::Detected => Some(format!("How was {fault} detected?")),
        _ => None,
    }
}
