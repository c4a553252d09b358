//! The moment that decides a walkthrough, and its counterpart in a run that is compared with it.

use super::trace::Trace;
use super::{Fact, KeyEvent, Occasion, Walkthrough, readers};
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
                who: record.who?,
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
        let mut decisions = trace.since_fault().decisions();
        let (record, _) = decisions.find(|(_, kind)| *kind == DecisionKind::IgnoresDuplicate)?;
        trace.event(record, Fact::RecognisesDuplicate).map(Moment::of)
    }

    /// Finds the deciding moment of a walkthrough that `session` has played.
    pub fn deciding(session: &Session, walkthrough: &Walkthrough) -> Option<Moment> {
        let mut steps = walkthrough.events.iter().rev().filter(|step| !is_aftermath(&step.fact));
        let mut event = steps.next().or(walkthrough.events.last())?.clone();
        match (&event.fact, steps.next()) {
            // One decision alone shows no fork.
            (Fact::CountsQuorum { value, .. }, Some(earlier)) => {
                if let Fact::CountsQuorum { value: peers_value, .. } = earlier.fact {
                    event.fact =
                        Fact::DecidesOther { value: *value, peer: earlier.who, peers_value };
                }
            }
            // The suspicion is the point, and the election shows its result.
            (Fact::Elected { .. }, Some(earlier))
                if matches!(earlier.fact, Fact::Suspects { .. }) =>
            {
                return Some(Moment { at: event.at, ..Moment::of(earlier.clone()) });
            }
            // A lost message decides nothing by itself.
            (Fact::Hit { .. } | Fact::DropsRequest { .. }, _) => {
                event = walkthrough.events.last()?.clone();
            }
            // The other members have yet to hear of it.
            (Fact::Evicts { .. }, _) => {
                let resumed = session.fault_history(walkthrough.occasion.fault.id).healed;
                let at = resumed.map_or(session.clock(), |(_, at)| Instant(at.0 - 1));
                return Some(Moment { at: at.max(event.at), ..Moment::of(event) });
            }
            _ => {}
        }
        Some(Moment::of(event))
    }

    /// Finds what the `other` run does in place of this moment. `fault` is the walkthrough's fault in that
    /// run, if it has it. With nothing to tell, it is the same topic at the same time.
    pub fn counterpart(&self, other: &Session, fault: Option<&Fault>) -> Moment {
        let found = fault.and_then(|fault| self.reply(other, fault));
        found.unwrap_or(Moment { at: self.at, topic: self.topic, event: None })
    }

    fn reply(&self, other: &Session, fault: &Fault) -> Option<Moment> {
        let own = self.event.as_ref()?;
        if let Some(event) = readers::instead_of(&Trace::of(other, fault.id)?, own) {
            return Some(Moment::of(event));
        }
        let occasion = Occasion { fault: fault.clone(), at: fault.at, is_repair: false };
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
