//! The moment that decides a walkthrough, and its counterpart in a run that is compared with it.
//!
//! A *walkthrough* is the key events, or steps, that follow a fault. A comparison shows one moment of
//! each run side by side, such as a stale read in one and a fresh read in the other.

use super::trace::Trace;
use super::{Fact, FaultChange, KeyEvent, Walkthrough, readers};
use crate::lab::assessment::Evidence;
use crate::lab::{Fault, Session};
use crate::narration::shots::Topic;
use crate::narration::subject::topic_of;
use crate::oracles::Finding;
use crate::sim::{DecisionKind, Instant};

#[derive(Clone, Debug)]
pub(crate) struct Moment {
    pub at: Instant,
    pub topic: Topic,
    /// What happens then, if anything does.
    pub event: Option<KeyEvent>,
}

impl Moment {
    pub fn of(event: KeyEvent) -> Moment {
        Moment { at: event.at, topic: event.topic, event: Some(event) }
    }

    pub fn of_finding(session: &Session, finding: &Finding) -> Moment {
        let topic = topic_of(session, finding);
        let event = session.record(finding.event).and_then(|record| {
            Some(KeyEvent {
                evidence: Evidence::of(record),
                at: finding.at,
                node: record.who?,
                topic,
                shown: Vec::new(),
                fact: Fact::Violates(Box::new(finding.clone())),
            })
        });
        Moment { at: finding.at, topic, event }
    }

    /// Finds the first duplicate of a write that a node has recognised since a fault.
    pub fn of_duplicate(session: &Session, fault: &Fault) -> Option<Moment> {
        let trace = Trace::of(session, fault.id)?;
        let record = trace.since_fault().with_decision(DecisionKind::IgnoresDuplicate).next()?;
        trace.event(record, Fact::RecognisesDuplicate).map(Moment::of)
    }

    /// Finds the deciding moment of a walkthrough that `session` has played.
    ///
    /// That is usually the last step, not counting the aftermath, such as a client's timeout. The
    /// cases below adjust it, some by the step before it.
    pub fn deciding(session: &Session, walkthrough: &Walkthrough) -> Option<Moment> {
        let mut steps = walkthrough.events.iter().rev().filter(|step| !is_aftermath(&step.fact));
        let mut event = steps.next().or(walkthrough.events.last())?.clone();
        match (&event.fact, steps.next()) {
            // One decision alone shows no fork, so merge two decisions into one event that names
            // both.
            (Fact::CountsQuorum { value, .. }, Some(earlier)) => {
                if let Fact::CountsQuorum { value: peers_value, .. } = earlier.fact {
                    event.fact =
                        Fact::DecidesOther { value: *value, peer: earlier.node, peers_value };
                }
            }
            // Describe the suspicion, which is the point, but at the time of the election, so that
            // the diagram shows its result.
            (Fact::Elected { .. }, Some(earlier))
                if matches!(earlier.fact, Fact::Suspects { .. }) =>
            {
                return Some(Moment { at: event.at, ..Moment::of(earlier.clone()) });
            }
            // A lost message decides nothing by itself, so use the last step even if it is
            // aftermath.
            (Fact::AffectsMessage { .. } | Fact::DropsRequest { .. }, _) => {
                event = walkthrough.events.last()?.clone();
            }
            // The other members have yet to learn of the eviction, so show the last instant before
            // the paused member resumes, or the present if it has not.
            (Fact::Evicts { .. }, _) => {
                let resumed = session.fault_history(walkthrough.occasion.fault.id).healed;
                let at = resumed.map_or(session.clock(), |resumed| Instant(resumed.at.0 - 1));
                return Some(Moment { at: at.max(event.at), ..Moment::of(event) });
            }
            _ => {}
        }
        Some(Moment::of(event))
    }

    /// Finds what the `other` run does in place of this moment. `fault` is the same fault in that
    /// run, if it has it. If no event is found, returns the same topic at the same time.
    pub fn counterpart(&self, other: &Session, fault: Option<&Fault>) -> Moment {
        let found = fault.and_then(|fault| self.find_counterpart(other, fault));
        found.unwrap_or(Moment { at: self.at, topic: self.topic, event: None })
    }

    /// Looks for the opposite of this moment's event in the other run, or else for that run's own
    /// deciding moment.
    fn find_counterpart(&self, other: &Session, fault: &Fault) -> Option<Moment> {
        let deciding = self.event.as_ref()?;
        if let Some(event) = readers::instead_of(&Trace::of(other, fault.id)?, deciding) {
            return Some(Moment::of(event));
        }
        let occasion = FaultChange { fault: fault.clone(), at: fault.at, is_repair: false };
        Moment::deciding(other, &Walkthrough::find(other, occasion))
    }
}

/// Returns whether a fact only follows from what has decided the walkthrough, or accompanies that.
const fn is_aftermath(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::GivesUp { .. }
            | Fact::Served { .. }
            | Fact::Retries
            | Fact::Proves { .. }
            | Fact::KeepsLeader { .. }
    )
}
