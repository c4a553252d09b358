//! The *subject* of the lab: the fault and the finding that it is explaining.
//!
//! A *finding* is an error or a violation that a property checker reports, and a run may have many.
//! If three participants are in doubt, the headline must not name n2 while the explanation names
//! n3. So the headline, the explanation and a comparison all take their finding from here.

use faultlab_lab::Session;
use faultlab_lab::assessment::{Assessment, properties};
use faultlab_lab::trace_queries::topics;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::errors::gray_failure;
use faultlab_protocols::oracles::progress::metastable;
use faultlab_protocols::oracles::{Finding, Signal};
use faultlab_protocols::protocols::common::topic::Topic;

use crate::narration::walkthrough::{Fact, KeyEvent, Outcome, Verdict, Walkthrough};

/// The most findings that are searched for a topic.
const SEARCH_MAX: usize = 200;

#[derive(Clone, Debug, Default)]
pub struct Subject {
    /// The key events, or *steps*, that have followed the latest fault or repair so far.
    pub walkthrough: Option<Walkthrough>,
    /// The one violation or error that the headline names. An outage has none, since it consists of
    /// many requests.
    pub finding: Option<Finding>,
    /// Whether a rerun without the walkthrough's fault has had the same failures.
    pub fails_without_fault: bool,
}

impl Subject {
    /// Of several findings of one property, chooses the one that the walkthrough's steps lead to,
    /// or else the one whose topic (its request, election or other activity) is on the screen.
    pub fn choose(
        run: &Assessment<'_>,
        walkthrough: Option<&Walkthrough>,
        shown_topic: Option<Topic>,
    ) -> Subject {
        let mut subject = Subject { walkthrough: walkthrough.cloned(), ..Subject::default() };
        if let Some(walkthrough) = &mut subject.walkthrough {
            walkthrough.events.retain(|event| event.record() < run.session.next_record());
        }
        if let Some(default) = subject.violation(run).or_else(|| state_finding(run)) {
            subject.finding = Some(subject.most_relevant(run.session, default, shown_topic));
        }
        subject
    }

    pub fn steps(&self) -> &[KeyEvent] {
        self.walkthrough.as_ref().map_or(&[], |walkthrough| &walkthrough.events)
    }

    /// Returns whether a finding is a violation from before the walkthrough's fault or repair. The
    /// verdict still reports such a violation, but the steps do not explain it.
    pub fn is_earlier(&self, finding: &Finding) -> bool {
        let Some(walkthrough) = &self.walkthrough else { return false };
        !walkthrough.events.is_empty()
            && finding.is_safety()
            && finding.at < walkthrough.fault_change.at
    }

    /// Returns the chosen finding in place of `other`, if the two are of the same property.
    pub fn in_place_of<'a>(&'a self, other: &'a Finding) -> &'a Finding {
        self.finding.as_ref().filter(|chosen| chosen.property == other.property).unwrap_or(other)
    }

    /// Returns the finding whose causes answer "why?".
    pub fn question(&self, run: &Assessment<'_>) -> Option<Finding> {
        let current =
            self.finding.clone().or_else(|| run.abort()).or_else(|| run.main_finding().cloned());
        // Fall back on past failures only if there is no walkthrough. They may be the work of an
        // earlier fault, which the walkthrough is not about.
        if current.is_some() || self.walkthrough.is_some() {
            return current;
        }
        run.last_failure()
            .or_else(|| run.session.signals().filter_map(Signal::raised).last())
            .cloned()
    }

    /// Returns the violation that the walkthrough's verdict is about.
    fn violation<'a>(&self, run: &Assessment<'a>) -> Option<&'a Finding> {
        if self.walkthrough.is_none() || !run.all_findings().any(Finding::is_safety) {
            return None;
        }
        match Verdict::of(run, None)?.outcome {
            Outcome::Unsafe(finding) => Some(finding),
            _ => None,
        }
    }

    /// Returns the finding with the property of `default` that best matches the steps or the
    /// screen.
    fn most_relevant(
        &self,
        session: &Session,
        default: &Finding,
        shown_topic: Option<Topic>,
    ) -> Finding {
        for step in self.steps() {
            if let Fact::Violates(violation) = &step.fact
                && violation.property == default.property
            {
                return Finding::clone(violation);
            }
        }

        let candidates = findings_like(session, default);
        for topic in self.preferred_topics(shown_topic) {
            if let Some(&finding) =
                candidates.iter().find(|finding| topic_of(session, finding) == topic)
            {
                return finding.clone();
            }
        }
        default.clone()
    }

    /// Lists the topics of the steps, latest first, and then the topic on the screen.
    fn preferred_topics(&self, shown_topic: Option<Topic>) -> Vec<Topic> {
        let mut topics: Vec<Topic> = self.steps().iter().rev().map(|step| step.topic).collect();
        // If the steps lead to a violation, it stays the subject whatever the screen shows next.
        if !self.walkthrough.as_ref().is_some_and(|walkthrough| walkthrough.is_unsafe) {
            topics.extend(shown_topic);
        }
        topics.dedup();
        topics
    }
}

/// Lists `default` and the active findings of the same property, in order of preference.
fn findings_like<'a>(session: &'a Session, default: &'a Finding) -> Vec<&'a Finding> {
    let mut findings = session.active_findings();
    findings.retain(|finding| finding.property == default.property);
    findings.truncate(SEARCH_MAX);
    // Oldest first: of several participants in doubt, the explanation starts with the earliest.
    findings.sort_by_key(|finding| finding.event);

    // Among findings with the same topic, a violation prefers `default`, and any other finding
    // prefers the earliest.
    if default.is_safety() {
        findings.insert(0, default);
    } else {
        findings.push(default);
    }
    findings
}

/// Returns the request, election or other topic that a finding is about.
///
/// A checker notices a missed deadline at the next record, which may be unrelated. So the record at
/// which a finding was raised counts only if it is part of the evidence.
pub fn topic_of(session: &Session, finding: &Finding) -> Topic {
    let record = match finding.evidence.last() {
        Some(last) if !finding.evidence.contains(&finding.event) => *last,
        _ => finding.event,
    };
    topics::of(session, record)
}

/// Returns the finding behind the run's current state, unless that sums up many requests.
fn state_finding<'a>(run: &'a Assessment<'_>) -> Option<&'a Finding> {
    let finding = run.stale_leader_finding().or(run.state_finding())?;
    let is_service_graph = run.flow.is_some();
    let covers_many_requests = Harm::of(finding).is_some_and(Harm::is_outage)
        || properties::is(finding, &[&gray_failure::KIND, &metastable::KIND])
        || (is_service_graph && !finding.is_safety());
    if covers_many_requests { None } else { Some(finding) }
}
