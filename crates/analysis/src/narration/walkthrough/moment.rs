//! Picks the moment of each run that a side-by-side comparison shows.
//!
//! A fault's walkthrough lists the key events that follow it, such as "n1 gives a new value an
//! older timestamp", "the write is discarded" and "a read returns the older value". A comparison
//! has room for one of them. `Moment::deciding` picks the one that settles the outcome, here the
//! stale read. `Moment::counterpart` finds what the other run does instead, here a fresh read.

use faultlab_lab::assessment::{Evidence, FaultChange};
use faultlab_lab::{Fault, Session};
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{DecisionKind, Instant};

use super::trace::Trace;
use super::{Fact, KeyEvent, Walkthrough, readers};
use crate::narration::subject::topic_of;

#[derive(Clone, Debug)]
pub struct Moment {
    pub at: Instant,
    /// The request, election or other activity whose messages the diagram shows.
    pub topic: Topic,
    /// The event to describe. `None` if the run is only shown at the same time as the other one.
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

    /// Finds the moment that settles the outcome of a walkthrough, which `session` has played.
    ///
    /// This is usually the last event that `is_aftermath` does not exclude.
    pub fn deciding(session: &Session, walkthrough: &Walkthrough) -> Option<Moment> {
        let final_event = walkthrough.events.last()?;
        let mut candidates = walkthrough.events.iter().filter(|event| !is_aftermath(&event.fact));
        let last = candidates.next_back().unwrap_or(final_event);
        let previous = candidates.next_back();

        Some(match last.fact {
            Fact::CountsQuorum { .. } => Moment::of_quorum(last, previous),
            Fact::Elected { .. } => Moment::of_election(last, previous),
            Fact::Evicts { .. } => Moment::of_eviction(session, walkthrough, last),
            // A lost message settles nothing, so show its result, such as the client's timeout.
            Fact::AffectsMessage { .. } | Fact::DropsRequest { .. } => {
                Moment::of(final_event.clone())
            }
            _ => Moment::of(last.clone()),
        })
    }

    /// Merges two decisions in a row into one event. If n1 decides A and then n2 decides B, "n2
    /// decides B" alone would not show that they disagree.
    fn of_quorum(decision: &KeyEvent, previous: Option<&KeyEvent>) -> Moment {
        if let Fact::CountsQuorum { value, .. } = decision.fact
            && let Some(previous) = previous
            && let Fact::CountsQuorum { value: peers_value, .. } = previous.fact
        {
            let fact = Fact::DecidesOther { value, peer: previous.node, peers_value };
            return Moment::of(KeyEvent { fact, ..decision.clone() });
        }
        Moment::of(decision.clone())
    }

    /// If n2 suspects n1 and an election follows, describes the suspicion. It uses the election's
    /// time, so that the diagram already shows the new leader.
    fn of_election(election: &KeyEvent, previous: Option<&KeyEvent>) -> Moment {
        match previous {
            Some(suspicion @ KeyEvent { fact: Fact::Suspects { .. }, .. }) => {
                Moment { at: election.at, ..Moment::of(suspicion.clone()) }
            }
            _ => Moment::of(election.clone()),
        }
    }

    /// Shows that a paused member is declared dead as late as possible, so that the news has
    /// spread: just before the member resumes, or now if it is still paused.
    fn of_eviction(session: &Session, walkthrough: &Walkthrough, eviction: &KeyEvent) -> Moment {
        let still_paused_at = match session.fault_history(walkthrough.fault_change.fault.id).healed
        {
            Some(resumption) => Instant(resumption.at.0 - 1),
            None => session.clock(),
        };
        Moment { at: still_paused_at.max(eviction.at), ..Moment::of(eviction.clone()) }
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
        if let Some(event) = readers::counterpart_of(&Trace::of(other, fault.id)?, deciding) {
            return Some(Moment::of(event));
        }
        let injection = FaultChange { fault: fault.clone(), at: fault.at, is_repair: false };
        Moment::deciding(other, &Walkthrough::find(other, injection))
    }
}

/// Returns whether a fact is a consequence or a side note, and so cannot settle an outcome. For
/// example, a client times out *because* the cluster has lost its quorum.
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
