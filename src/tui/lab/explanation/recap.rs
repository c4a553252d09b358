//! Builds the *recap*, the first page of the explanation screen.
//!
//! The user has just watched a *walkthrough* of the latest fault: its key events (*steps*), and a
//! verdict. The recap repeats that as a chain from fault to error to failure. It has a question as
//! its title, such as "How was F1 contained?", and then these entries, any of which may be missing:
//!
//! 1. The fault, and others that were active at the same time.
//! 2. The fault's immediate error, if the steps do not begin with an error.
//! 3. The steps, numbered and each with a picture.
//! 4. The `Finding` (what a property checker has reported), if no step states it.
//! 5. The failure.
//! 6. The mechanism that contained the fault, or limited its harm.

use std::borrow::Cow;

use faultlab_analysis::narration::subject::Subject;
use faultlab_analysis::narration::walkthrough::{
    Containment, Fact, Link, Moment, Verdict, Walkthrough, wording,
};
use faultlab_lab::assessment::{AssessedFault, Assessment, Failure, FailureKind, properties};
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::text::{fault_descriptions, fault_sequence, findings};
use faultlab_lab::{FaultStatus, Seek, Session};
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::{Finding, Severity};
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{FaultId, Instant};
use faultlab_support::english;

use super::recap_title;
use crate::tui::overview::illustration::{Illustration, Still};
use crate::tui::widgets::assessment_text;

/// The most faults that the first sentence names.
const FAULTS_MAX: usize = 3;
/// How long after a step its messages may still be in flight, in usual message delays.
const ARRIVAL_DELAYS: u64 = 3;

#[derive(Debug, Default)]
pub(crate) struct Recap {
    /// The page's title.
    pub question: String,
    pub entries: Vec<Entry>,
    /// The property of the finding that the page is about, if any.
    pub property: Option<&'static str>,
    /// Whether an entry states that requests have suffered.
    pub has_outage: bool,
    /// The formal name of the verdict's guarantee, in a sentence.
    pub guarantee: Option<String>,
    /// The verdict in plain words, for a learner who has yet to meet that name.
    pub verdict: Option<String>,
}

/// One sentence of the page.
#[derive(Debug)]
pub(crate) struct Entry {
    /// The sentence's role in the chain, such as fault, error or failure.
    pub link: Link,
    pub text: String,
    pub at: Instant,
    /// The sentence's own picture. Without one, the chart of the run's failures is shown.
    pub illustration: Option<Illustration>,
}

impl Recap {
    /// Builds the page for `subject`, the walkthrough and the finding that the lab is showing.
    /// `containment` is the mechanism that stopped the fault, if one did. Returns `None` if there
    /// is no walkthrough.
    pub(crate) fn of(
        run: &Assessment<'_>,
        subject: &Subject,
        containment: Option<&Containment>,
    ) -> Option<Recap> {
        let walkthrough = subject.walkthrough.as_ref()?;
        let id = walkthrough.fault_change.fault.id;
        let mut recap = Recap { question: format!("What has {id} done?"), ..Recap::default() };
        recap.add_faults(run, walkthrough);

        // A latent fault has had no effect yet, so the chain ends before any error.
        let is_latent = run.fault()?.activated.is_none();
        if is_latent {
            recap.add(Link::Error, &format!("none: the run is the same without {id}"), run.now);
            return Some(recap);
        }

        let verdict = Verdict::of(run, None);
        recap.guarantee = verdict.and_then(|verdict| wording::formal(run.session, verdict));
        recap.verdict = verdict.map(wording::verdict);

        recap.add_steps(run.session, walkthrough);
        recap.insert_direct_error(run, walkthrough);

        // A rerun without this fault had the same failures, so do not list them as its result.
        if subject.fails_without_fault {
            let text = format!("none of its own: {}", wording::cleared(id));
            recap.add(Link::Failure, &text, run.now);
            return Some(recap);
        }

        // If this fault was repaired while another is still active, leave out the harm. The learner
        // would take the other fault's harm for a result of the repair.
        let mut finding_title = None;
        if !is_repair_beside_other_fault(run, walkthrough) {
            finding_title = recap.state_finding(run, subject, walkthrough);
            recap.add_first_failure(run, subject);
        }
        if let Some(containment) = containment {
            recap.add_containment(run.session, containment);
        }

        // Ask about the finding if the lab's status names it, or the steps lead to a violation.
        // Otherwise, prefer a question that the last entry answers.
        let is_about_finding =
            recap.property.is_some() && (subject.finding.is_some() || walkthrough.is_unsafe);
        let title = if is_about_finding {
            finding_title
        } else {
            let outcome = verdict.map(|verdict| verdict.outcome);
            let last_link = recap.entries.last()?.link;
            recap_title::about_ending(run, walkthrough, outcome, last_link).or(finding_title)
        };
        if let Some(title) = title {
            recap.question = title;
        }
        Some(recap)
    }

    /// Names the mechanism that has contained the fault or, after a failure, has limited the harm.
    fn add_containment(&mut self, session: &Session, containment: &Containment) {
        let has_failed = self.entries.iter().any(|entry| entry.link == Link::Failure);
        let link = if has_failed { Link::Limit } else { Link::Containment };
        self.add(link, &wording::containment(session, containment), containment.evidence.at());
    }

    /// Adds an entry for the finding, unless a step states it already. Returns a title that asks
    /// about the finding, or `None` if there has been no finding since the fault.
    fn state_finding(
        &mut self,
        run: &Assessment<'_>,
        subject: &Subject,
        walkthrough: &Walkthrough,
    ) -> Option<String> {
        // Prefer the violation that ends the steps. They may go on from the violation that the
        // lab's status names to a client's failure.
        let finding = walkthrough.last_violation().or(subject.finding.as_ref())?;
        if subject.is_earlier(finding) {
            return None;
        }
        self.property = Some(finding.property);

        let phrases =
            findings::failure_text(run.session, finding, &ValueNames::of_run(run.session));
        let is_stated = walkthrough.events.iter().any(|step| states_finding(&step.fact));
        if !is_stated {
            let sequel = phrases.sequel.map(|sequel| sequel.text);
            let text = describe_finding(finding, walkthrough, phrases.statement, sequel);
            self.add_finding(run.session, finding, text);
        }
        Some(recap_title::about_finding(walkthrough, phrases.question))
    }

    /// Adds the first failure since the fault, skipping violations that are older than the fault.
    fn add_first_failure(&mut self, run: &Assessment<'_>, subject: &Subject) {
        let is_earlier = |failure: &Failure<'_>| {
            failure.finding().is_some_and(|finding| subject.is_earlier(finding))
        };
        let first_new = run.current.failures.iter().find(|failure| !is_earlier(failure));
        let Some(mut failure) = first_new.cloned() else { return };
        // Of several violations of one property, name the same one as the lab's status does.
        if let FailureKind::Violation(latest) = failure.kind {
            failure.kind = FailureKind::Violation(subject.in_place_of(latest));
        }
        self.add_failure(run, &failure);
    }

    /// Returns whether the page states a finding, so that the result of its reruns belongs there.
    pub(crate) fn states(&self, finding: &Finding) -> bool {
        self.property == Some(finding.property)
            || (self.has_outage && Harm::of(finding).is_some_and(Harm::is_outage))
    }

    /// Returns the index of the entry that is selected at first: the first with a picture, or else
    /// the fault.
    pub(crate) fn start(&self) -> usize {
        self.entries.iter().position(|entry| entry.illustration.is_some()).unwrap_or(0)
    }

    /// Returns the index of the last error or failure up to `at` that has a picture of its own.
    pub(crate) fn last_picture(&self, at: Instant) -> Option<usize> {
        self.entries.iter().rposition(|entry| {
            matches!(entry.link, Link::Error | Link::Failure)
                && entry.illustration.is_some()
                && entry.at <= at
        })
    }

    fn add(&mut self, link: Link, text: &str, at: Instant) {
        self.entries.push(Entry { link, text: english::sentence(text), at, illustration: None });
    }

    /// Adds one entry that names the walkthrough's fault, and any that were active with it.
    fn add_faults(&mut self, run: &Assessment<'_>, walkthrough: &Walkthrough) {
        let fault = &walkthrough.fault_change.fault;
        let is_latent = run.session.fault_history(fault.id).activated.is_none();
        if is_latent {
            let text =
                fault_descriptions::describe_with_status(run.session, fault, FaultStatus::Latent);
            self.add(Link::Fault, &format!("{text} ({})", fault.id), fault.at);
            return;
        }

        let ids = involved_faults(run, walkthrough);
        if let Some(sequence) = fault_sequence::sequence(run.session, &ids, run.now) {
            self.add(Link::Fault, &sequence.text, sequence.start);
        }
    }

    /// Inserts the fault's immediate error after the fault and any routine steps, unless the next
    /// step is an error already. Call this after `add_steps`.
    fn insert_direct_error(&mut self, run: &Assessment<'_>, walkthrough: &Walkthrough) {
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

    /// Adds a numbered entry for each step. `present` is the run as it is now.
    fn add_steps(&mut self, present: &Session, walkthrough: &Walkthrough) {
        for (number, step) in (1..).zip(&walkthrough.events) {
            // A long run drops its oldest trace records. If this step's record is gone, rewind a
            // copy of the run to just after the step, which restores it.
            let mut session = Cow::Borrowed(present);
            if present.record(step.record()).is_none() {
                let after_arrivals =
                    Instant(step.at.0 + ARRIVAL_DELAYS * present.usual_message_delay().0);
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

    /// Adds the entry for a finding, with a picture of the cluster at that moment.
    fn add_finding(&mut self, session: &Session, finding: &Finding, text: String) {
        let moment = Moment::of_finding(session, finding);
        self.entries.push(Entry {
            link: if finding.grade == Severity::Failure { Link::Failure } else { Link::Error },
            text,
            at: finding.at,
            illustration: Some(Illustration::Stage(Still::of(session, &moment))),
        });
    }

    /// Adds the entry for a failure: its name, whether it is over, and its size. A failure without
    /// a finding is an outage, which is dated by the last request that suffered.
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

/// Lists the walkthrough's fault and the newest others that were active with it. A repaired fault
/// is listed alone while another is active, because its page then omits the harm.
pub(crate) fn involved_faults(run: &Assessment<'_>, walkthrough: &Walkthrough) -> Vec<FaultId> {
    let fault = &walkthrough.fault_change.fault;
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
    walkthrough.fault_change.is_repair && run.other_fault().is_some()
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
    // Omit the detail while another fault is active, since that fault may be causing an error of
    // the same name.
    match description.details.first() {
        Some(detail) if run.other_fault().is_none() => {
            Some(format!("{} ({detail})", description.title))
        }
        _ => Some(description.title),
    }
}

/// Joins a finding's `statement` and any follow-up statement, `sequel`, into an entry's text.
fn describe_finding(
    finding: &Finding,
    walkthrough: &Walkthrough,
    mut statement: String,
    sequel: Option<String>,
) -> String {
    // Prefix "later" if the steps did not cause the finding, so that the learner does not assume
    // they did.
    if is_later_than_steps(finding, walkthrough) {
        statement = format!("later, {statement}");
    }
    let text = english::sentence(&statement);
    match sequel {
        Some(sequel) => format!("{text} {}", english::sentence(&sequel)),
        None => text,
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
