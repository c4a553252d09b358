//! What the lab is telling the user about. The headline, the explanation and a comparison all take
//! their subject from here, so that they name the same node, key or transaction.

use crate::lab::Session;
use crate::lab::assessment::{Assessment, properties};
use crate::lab::trace_queries::topics;
use crate::narration::shots::Topic;
use crate::narration::walkthrough::{Fact, KeyEvent, Outcome, Verdict, Walkthrough};
use crate::oracles::client_harm::Harm;
use crate::oracles::errors::gray_failure;
use crate::oracles::progress::metastable;
use crate::oracles::{Finding, Signal};
use crate::sim::collections::Sort;

/// The most findings that are searched for a topic.
const SEARCH_MAX: usize = 200;

#[derive(Clone, Debug, Default)]
pub(crate) struct Subject {
    /// The walkthrough of the latest fault or repair, without the events that are yet to come.
    pub walkthrough: Option<Walkthrough>,
    /// The one violation or error that the headline names. An outage has none, since it consists of
    /// many requests.
    pub finding: Option<Finding>,
    /// Whether a rerun without the walkthrough's fault has had the same failures.
    pub is_cleared: bool,
}

impl Subject {
    /// Of several findings of one kind, chooses the one that the steps of `told` lead to, or else
    /// the one in the picture, whose topic is `shown`.
    pub fn choose(
        run: &Assessment<'_>,
        told: Option<&Walkthrough>,
        shown: Option<Topic>,
    ) -> Subject {
        let mut subject = Subject { walkthrough: told.cloned(), ..Subject::default() };
        if let Some(walkthrough) = &mut subject.walkthrough {
            walkthrough.events.retain(|event| event.record() < run.session.next_record());
        }
        let kind = subject.violation(run).or_else(|| state_finding(run));
        subject.finding = kind.map(|first| subject.closest(run.session, first, shown));
        subject
    }

    pub fn steps(&self) -> &[KeyEvent] {
        self.walkthrough.as_ref().map_or(&[], |walkthrough| &walkthrough.events)
    }

    /// Returns whether a finding is a violation from before the steps. It stays in the verdict, but
    /// they are not about it.
    pub fn is_earlier(&self, finding: &Finding) -> bool {
        let Some(walkthrough) =
            self.walkthrough.as_ref().filter(|walkthrough| !walkthrough.events.is_empty())
        else {
            return false;
        };
        finding.is_safety() && finding.at < walkthrough.occasion.at
    }

    /// Returns the chosen finding in place of `other`, if the two are of one kind.
    pub fn in_place_of<'a>(&'a self, other: &'a Finding) -> &'a Finding {
        self.finding.as_ref().filter(|own| own.property == other.property).unwrap_or(other)
    }

    /// Returns the finding whose causes answer "why?".
    pub fn question(&self, run: &Assessment<'_>) -> Option<Finding> {
        let current = self.finding.clone().or_else(|| run.abort());
        let current = current.or_else(|| run.main_finding().cloned());
        // What an earlier fault has done is not part of the walkthrough.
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

    fn closest(&self, session: &Session, first: &Finding, shown: Option<Topic>) -> Finding {
        for step in self.steps() {
            if let Fact::Violates(told) = &step.fact
                && told.property == first.property
            {
                return (**told).clone();
            }
        }
        let mut alike = session.active_findings();
        alike.retain(|finding| finding.property == first.property);
        alike.truncate(SEARCH_MAX);
        // All participants of a transaction are in doubt alike, and the causes begin with the first.
        alike.order_by_key(|finding| finding.event);
        alike.insert(if first.is_safety() { 0 } else { alike.len() }, first);
        let mut wanted: Vec<Topic> = self.steps().iter().rev().map(|step| step.topic).collect();
        // Steps that lead to a violation keep it, wherever the picture goes afterwards.
        if !self.walkthrough.as_ref().is_some_and(|walkthrough| walkthrough.is_unsafe) {
            wanted.extend(shown);
        }
        wanted.dedup();
        for topic in wanted {
            if let Some(found) = alike.iter().find(|finding| topic_of(session, finding) == topic) {
                return (*found).clone();
            }
        }
        first.clone()
    }
}

/// Returns the topic of a finding. An oracle notices a wait at whatever happens next, so the record
/// at which it was raised counts only if it is part of the evidence.
pub(crate) fn topic_of(session: &Session, finding: &Finding) -> Topic {
    let record = match finding.evidence.last() {
        Some(last) if !finding.evidence.contains(&finding.event) => *last,
        _ => finding.event,
    };
    topics::of(session, record)
}

/// Returns the finding that the run's state consists of, unless that sums up many requests.
fn state_finding<'a>(run: &'a Assessment<'_>) -> Option<&'a Finding> {
    let finding = run.stale_leader_finding().or(run.state_finding())?;
    let is_of_requests = Harm::of(finding).is_some_and(Harm::is_outage)
        || properties::is(finding, &[&gray_failure::KIND, &metastable::KIND])
        || run.flow.is_some() && !finding.is_safety();
    if is_of_requests { None } else { Some(finding) }
}
