//! The steps of a walkthrough once more, within the chain of fault, error and failure.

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
        let verdict = Verdict::of(run, None);
        let id = walkthrough.occasion.fault.id;
        let mut recap = Recap { question: format!("What has {id} done?"), ..Recap::default() };
        recap.add_faults(run, walkthrough);
        if run.fault()?.activated.is_none() {
            recap.add(Link::Error, &format!("none: the run is the same without {id}"), run.now);
            return Some(recap);
        }
        recap.guarantee = verdict.and_then(|verdict| wording::formal(run.session, verdict));
        recap.verdict = verdict.map(wording::verdict);
        recap.add_steps(run.session, walkthrough);
        recap.add_direct_error(run, walkthrough);
        if subject.is_cleared {
            recap.add(
                Link::Failure,
                &format!("none of its own: {}", wording::cleared(id)),
                run.now,
            );
            return Some(recap);
        }
        // Beside a repair, the harm of a fault that goes on would read as the repair's.
        if !walkthrough.occasion.is_repair || run.other_fault().is_none() {
            recap.add_harm(run, subject, walkthrough);
        }
        let has_failed = recap.entries.iter().any(|entry| entry.link == Link::Failure);
        if let Some(containment) = containment {
            let link = if has_failed { Link::Limit } else { Link::Containment };
            let text = wording::containment(run.session, containment);
            recap.add(link, &text, containment.evidence.at());
        }
        if recap.property.is_none() || subject.finding.is_none() && !walkthrough.is_unsafe {
            let outcome = verdict.map(|verdict| verdict.outcome);
            if let Some(question) = question(run, walkthrough, outcome, recap.entries.last()?.link)
            {
                recap.question = question;
            }
        }
        Some(recap)
    }

    /// Adds the violation and the failure that have come with the fault.
    fn add_harm(&mut self, run: &Assessment<'_>, subject: &Subject, walkthrough: &Walkthrough) {
        // The steps may go on from the headline's violation to a client's failure.
        let finding = walkthrough.last_violation().or(subject.finding.as_ref());
        if let Some(finding) = finding.filter(|finding| !subject.is_earlier(finding)) {
            self.add_finding(run.session, walkthrough, finding);
        }
        let mut failures = run.current.failures.iter();
        let own = failures
            .find(|failure| failure.finding().is_none_or(|finding| !subject.is_earlier(finding)));
        let Some(mut failure) = own.cloned() else { return };
        if let FailureKind::Violation(latest) = failure.kind {
            failure.kind = FailureKind::Violation(subject.in_place_of(latest));
        }
        self.add_failure(run, &failure);
    }

    /// Returns whether the page states a finding, so that the result of its reruns belongs there.
    pub fn states(&self, finding: &Finding) -> bool {
        self.property == Some(finding.property)
            || self.has_outage && Harm::of(finding).is_some_and(Harm::is_outage)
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
        let own = &walkthrough.occasion.fault;
        if run.session.fault_history(own.id).activated.is_none() {
            let text =
                fault_descriptions::describe_with_status(run.session, own, FaultStatus::Dormant);
            return self.add(Link::Fault, &format!("{text} ({})", own.id), own.at);
        }
        let ids = involved(run, walkthrough);
        if let Some((at, text)) = fault_descriptions::sequence(run.session, &ids, run.now) {
            self.add(Link::Fault, &text, at);
        }
    }

    /// Completes the chain if the steps go from the fault straight to the reaction or the failure.
    fn add_direct_error(&mut self, run: &Assessment<'_>, walkthrough: &Walkthrough) {
        let opening = self
            .entries
            .iter()
            .take_while(|entry| matches!(entry.link, Link::Fault | Link::Routine));
        let place = opening.count();
        if self.entries.get(place).is_some_and(|entry| entry.link == Link::Error) {
            return;
        }
        // A crashed leader is missed as a leader, and not as one node of several.
        let has_election = walkthrough.events.iter().any(|step| step.topic == Topic::Election);
        let mut errors = run.current.errors.iter();
        let leaderless = errors
            .find(|error| has_election && error.finding().is_some_and(properties::is_no_leader));
        let Some(error) = leaderless.cloned().or_else(|| run.direct_error()) else { return };
        let error = assessment_text::error(run, &error);
        let mut text = error.title;
        // Beside another fault, an error of the same name may go on.
        if let Some(detail) = error.details.first()
            && run.other_fault().is_none()
        {
            text = format!("{text} ({detail})");
        }
        let at = run.fault().map_or(run.now, AssessedFault::began);
        self.entries.insert(
            place,
            Entry { link: Link::Error, text: english::sentence(&text), at, illustration: None },
        );
    }

    fn add_steps(&mut self, present: &Session, walkthrough: &Walkthrough) {
        for (number, step) in (1..).zip(&walkthrough.events) {
            // A long run forgets its oldest records, and a rewind brings them back.
            let mut rewound = None;
            if present.record(step.record()).is_none() {
                let end = Instant(step.at.0 + ARRIVAL_HOPS * present.hop().0);
                rewound.insert(present.clone()).seek(Seek::Time(end));
            }
            let session = rewound.as_ref().unwrap_or(present);
            self.entries.push(Entry {
                link: walkthrough.link(&step.fact),
                text: format!("{number}. {}", english::sentence(&wording::sentence(session, step))),
                at: step.at,
                illustration: Some(Illustration::of_step(session, step)),
            });
        }
    }

    /// Asks about the headline's finding, and adds what the steps leave unsaid about it.
    fn add_finding(&mut self, session: &Session, walkthrough: &Walkthrough, finding: &Finding) {
        self.property = Some(finding.property);
        let said = statements::of(session, finding, &ValueNames::of_run(session));
        // A participant's finding is about its oldest transaction, which may be another.
        let is_blocked =
            walkthrough.events.iter().any(|step| matches!(step.fact, Fact::KeepLocks { .. }));
        self.question =
            if is_blocked { "Why are the participants blocked?".to_owned() } else { said.question };
        if walkthrough.events.iter().any(|step| states_finding(&step.fact)) {
            return;
        }
        // Unless the steps lead to it, it would read as their result.
        let is_apart = !walkthrough.is_unsafe
            && walkthrough.events.last().is_some_and(|last| {
                last.at < finding.at && walkthrough.link(&last.fact) != Link::Error
            });
        let mut text = english::sentence(&if is_apart {
            format!("later, {}", said.statement)
        } else {
            said.statement
        });
        if let Some((_, sequel)) = said.sequel {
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
        match failure.finding() {
            Some(finding) => _ = self.property.get_or_insert(finding.property),
            None => self.has_outage = true,
        }
        let text = assessment_text::failure(run, failure, &run.current.requests);
        let size = text.details.first().map(|size| format!(": {size}")).unwrap_or_default();
        let state =
            if failure.is_over { format!(", {}", assessment_text::OVER) } else { String::new() };
        let last_bad = run.current.requests.last_bad.as_ref().map(|request| request.at);
        let at = failure.finding().map(|finding| finding.at).or(last_bad).unwrap_or(run.now);
        self.add(Link::Failure, &format!("{}{state}{size}", text.name), at);
    }
}

/// Lists the walkthrough's fault and those that have acted beside it. A repair has only its
/// own as long as another goes on, because its page then leaves the harm out.
fn involved(run: &Assessment<'_>, walkthrough: &Walkthrough) -> Vec<FaultId> {
    let own = &walkthrough.occasion.fault;
    let is_alone = walkthrough.occasion.is_repair && run.other_fault().is_some();
    let others = run.faults.iter().rev().filter(|fault| {
        let is_concurrent = fault.healed.is_none_or(|healed| healed > own.at);
        fault.fault.id != own.id && is_concurrent && fault.activated.is_some() && !is_alone
    });
    let mut ids: Vec<FaultId> = others.take(FAULTS_MAX - 1).map(|fault| fault.fault.id).collect();
    ids.push(own.id);
    ids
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

/// Returns a better question than what the fault has done, if the `last` line answers one.
fn question(
    run: &Assessment<'_>,
    walkthrough: &Walkthrough,
    outcome: Option<Outcome<'_>>,
    last: Link,
) -> Option<String> {
    let fault = walkthrough.occasion.fault.id;
    Some(match (last, outcome) {
        _ if walkthrough.occasion.is_repair && involved(run, walkthrough).len() > 1 => {
            "What have the faults done, and what has healing done?".to_owned()
        }
        _ if walkthrough.occasion.is_repair => {
            format!("What has {fault} done, and what has healing done?")
        }
        (Link::Limit, _) => format!("What has {fault} done, and what limited the harm?"),
        (Link::Containment, _) => format!("How was {fault} contained?"),
        // The answer to these may be the other fault.
        _ if run.other_fault().is_some() => return None,
        (_, Some(Outcome::Stopped)) => "Why have writes stopped?".to_owned(),
        (_, Some(Outcome::Detected)) => format!("How was {fault} detected?"),
        _ => return None,
    })
}
