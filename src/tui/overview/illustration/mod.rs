//! Chooses the picture for one step of a walkthrough, the list of events that explains a fault.
//!
//! A step about messages gets a short sequence diagram. A step about the nodes' state gets the
//! *stage*, the overview's usual picture of the cluster, as it was at that time.
//!
//! A step's `Fact` says what happened. The predicates at the end of this file group the facts by
//! what their picture needs to show.

mod messages;
mod still;

pub(crate) use messages::Diagram;
pub(crate) use still::Still;

use faultlab_analysis::narration::walkthrough::{Fact, KeyEvent, Moment};
use faultlab_lab::Session;
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::trace_queries::excerpt::{Excerpt, Extent};
use faultlab_lab::trace_queries::topics;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{DecisionKind, EventId};

#[derive(Debug)]
pub(crate) enum Illustration {
    Messages(Diagram),
    Stage(Still),
}

impl Illustration {
    /// Returns a sequence diagram of the step. Falls back to the stage if the step is about state,
    /// or has no messages.
    pub(crate) fn of_step(session: &Session, step: &KeyEvent) -> Illustration {
        if !is_about_state(&step.fact)
            && let Some(diagram) = sequence_diagram(session, step)
        {
            return Illustration::Messages(diagram);
        }
        Illustration::Stage(Still::of(session, &Moment::of(step.clone())))
    }

    /// Illustrates one side of a comparison. That is the stage, unless the event is about a
    /// duplicate request, which the stage cannot show.
    pub(crate) fn of_moment(session: &Session, moment: &Moment) -> Illustration {
        match &moment.event {
            Some(step) if is_about_duplicate(&step.fact) => Illustration::of_step(session, step),
            _ => Illustration::Stage(Still::of(session, moment)),
        }
    }
}

/// Returns a diagram of the events around a step, or `None` if none of them is a message.
fn sequence_diagram(session: &Session, step: &KeyEvent) -> Option<Diagram> {
    let mut excerpt = Excerpt::new(session);
    // Show the timestamps of values only if the step is about their order.
    excerpt.has_timestamps =
        matches!(step.fact, Fact::StampsEarlier { .. } | Fact::ReadsOlder { .. });
    let mut pointer_targets = add_events(step, &mut excerpt);
    // The step's own record may have no row in the diagram. As a last resort, point at the delivery
    // or timeout that the node was handling.
    if let Some(trigger) = topics::trigger(session, step.record()) {
        pointer_targets.push(trigger.id);
    }

    let entries = excerpt.entries(&ValueNames::of_run(session));
    let has_message = entries.iter().any(|(_, entry)| entry.route().is_some());
    if !has_message {
        return None;
    }
    pointer_targets.into_iter().find_map(|record| Diagram::new(session, &entries, record))
}

/// Adds the events that explain a step to an excerpt of the trace. Returns the records that the
/// diagram could point at, best first.
fn add_events(step: &KeyEvent, excerpt: &mut Excerpt<'_>) -> Vec<EventId> {
    let record = step.record();
    let mut pointer_targets = Vec::new();
    match (step.topic, &step.fact) {
        // Show every attempt of the request, as its client sees them.
        (Topic::Request(client, serial), fact) if is_about_attempts(fact) => {
            pointer_targets.extend(excerpt.add_attempts((client, serial), record));
        }
        // Show the violation and its evidence. If a retried write brought back the value that was
        // read, show the attempts of that write too.
        (_, Fact::Violates(finding)) => {
            excerpt.add_repeated_write(finding.event);
            pointer_targets.extend(excerpt.add_event(record, Extent::Minimal));
            for witness in finding.evidence.iter().rev() {
                pointer_targets.extend(excerpt.add_event(*witness, Extent::Minimal));
            }
        }
        // Show the votes or replies that the node counted, and then its decision.
        (_, fact) if is_about_count(fact) => {
            let kind = if let Fact::CountsQuorum { vote, .. } = fact { Some(*vote) } else { None };
            excerpt.add_counted(record, kind);
            pointer_targets.extend(excerpt.add_alone(record));
        }
        // Show the event and the messages that the step requires. A fact about one message needs no
        // context.
        (_, fact) => {
            let extent =
                if is_about_one_message(fact) { Extent::Minimal } else { Extent::WithContext };
            pointer_targets.extend(excerpt.add_event(record, extent));
            for sent in &step.shown {
                pointer_targets.extend(excerpt.add_event(*sent, Extent::Minimal));
            }
        }
    }
    pointer_targets
}

const fn is_about_one_message(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::Equivocates { .. }
            | Fact::AffectsMessage { .. }
            | Fact::Forges { .. }
            | Fact::PassesForgery { .. }
            | Fact::SeesOtherVote { .. }
            | Fact::Replicates { .. }
            | Fact::StampsEarlier { .. }
    )
}

const fn is_about_duplicate(fact: &Fact) -> bool {
    matches!(fact, Fact::RecognisesDuplicate | Fact::Decision(DecisionKind::AppliesAgain))
}

const fn is_about_attempts(fact: &Fact) -> bool {
    is_about_duplicate(fact)
        || matches!(
            fact,
            Fact::LosesResponse { .. }
                | Fact::Retries
                | Fact::GivesUp { .. }
                | Fact::DropsRequest { .. }
        )
}

/// Returns whether a node acts on the replies or votes of several others.
const fn is_about_count(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::Elected { .. }
            | Fact::RecoversLog { .. }
            | Fact::StartsView { .. }
            | Fact::Commits { .. }
            | Fact::Chooses { .. }
            | Fact::Stores { .. }
            | Fact::Reads { .. }
            | Fact::ReadsOlder { .. }
            | Fact::CountsQuorum { .. }
            | Fact::Certifies { .. }
            | Fact::Terminates { .. }
            | Fact::DecidesAnyway { .. }
            | Fact::CatchesUp
    )
}

const fn is_about_state(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::LosePower { .. }
            | Fact::KeepQuorum { .. }
            | Fact::LacksQuorum { .. }
            | Fact::HasStaleLeader { .. }
            | Fact::FillsQueue
            | Fact::WaitsForDisk
            | Fact::Returns { .. }
            | Fact::HasCaughtUp { .. }
            | Fact::Restarts { .. }
            | Fact::CommitsOther { .. }
            | Fact::Discards { .. }
            | Fact::Decides { .. }
            | Fact::CountsOrders { .. }
            | Fact::AllVoteYes { .. }
            | Fact::KeepLocks { .. }
            | Fact::Unlock { .. }
            | Fact::ReachesAll { .. }
            | Fact::ForgeryReaches { .. }
            | Fact::StoresCorrupt { .. }
            | Fact::PassesCorrupt { .. }
            | Fact::CorruptionPeaks { .. }
            | Fact::SuspicionSpreads { .. }
            | Fact::Cleared { .. }
            | Fact::Evicts { .. }
            | Fact::TrustsAgain { .. }
            | Fact::RaisesAlarm { .. }
            | Fact::MissesHeartbeat { .. }
            | Fact::PhiExceeded { .. }
            | Fact::AllSuspect { .. }
            | Fact::GivesUpUnnoticed { .. }
            | Fact::AllInDoubt { .. }
            | Fact::DecidesWithout { .. }
            | Fact::FindsVote
            | Fact::FreesLease { .. }
            | Fact::GetsNoAck { .. }
            | Fact::Proves { .. }
            | Fact::DelaysHeartbeat { .. }
    )
}
