//! The picture for one step of a walkthrough: its messages or, if it is about the nodes' state, the stage.

mod messages;
mod still;

pub(crate) use messages::Diagram;
pub(crate) use still::Still;

use crate::lab::Session;
use crate::lab::text::values::ValueNames;
use crate::lab::trace_queries::excerpt::Excerpt;
use crate::lab::trace_queries::topics;
use crate::narration::shots::Topic;
use crate::narration::walkthrough::{Fact, KeyEvent, Moment};
use crate::sim::DecisionKind as D;

#[derive(Debug)]
pub(crate) enum Illustration {
    Messages(Diagram),
    Stage(Still),
}

impl Illustration {
    pub fn of_step(session: &Session, step: &KeyEvent) -> Illustration {
        if !is_about_state(&step.fact)
            && let Some(diagram) = messages(session, step)
        {
            return Illustration::Messages(diagram);
        }
        Illustration::Stage(Still::of(session, &Moment::of(step.clone())))
    }

    /// Illustrates one side of a comparison. That is the stage, unless no card can show the event.
    pub fn of_moment(session: &Session, moment: &Moment) -> Illustration {
        match &moment.event {
            Some(step) if is_about_duplicate(&step.fact) => Illustration::of_step(session, step),
            _ => Illustration::Stage(Still::of(session, moment)),
        }
    }
}

fn messages(session: &Session, step: &KeyEvent) -> Option<Diagram> {
    let mut excerpt = Excerpt::new(session);
    excerpt.has_timestamps =
        matches!(step.fact, Fact::StampsEarlier { .. } | Fact::ReadsOlder { .. });
    let mut pointers = Vec::new();
    match (step.topic, &step.fact) {
        (Topic::Request(client, serial), fact) if is_about_attempts(fact) => {
            pointers.extend(excerpt.add_attempts((client, serial), step.record()));
        }
        (_, Fact::Violates(finding)) => {
            excerpt.add_repeated_write(finding.event);
            pointers.extend(excerpt.add_event(step.record(), false));
            for witness in finding.evidence.iter().rev() {
                pointers.extend(excerpt.add_event(*witness, false));
            }
        }
        (_, fact) if is_about_count(fact) => {
            let kind = if let Fact::CountsQuorum { vote, .. } = fact { Some(*vote) } else { None };
            excerpt.add_counted(step.record(), kind);
            pointers.extend(excerpt.add_alone(step.record()));
        }
        (_, fact) => {
            let is_one_message = matches!(
                fact,
                Fact::Equivocates { .. }
                    | Fact::Hit { .. }
                    | Fact::Forges { .. }
                    | Fact::PassesForgery { .. }
                    | Fact::SeesOtherVote { .. }
                    | Fact::Replicates { .. }
                    | Fact::StampsEarlier { .. }
            );
            pointers.extend(excerpt.add_event(step.record(), !is_one_message));
            for sent in &step.shown {
                pointers.extend(excerpt.add_event(*sent, false));
            }
        }
    }
    // Not every record has a row of its own.
    pointers.extend(topics::trigger(session, step.record()).map(|prompt| prompt.id));
    let entries = excerpt.entries(&ValueNames::of_run(session));
    if entries.iter().all(|(_, entry)| entry.passage().is_none()) {
        return None;
    }
    pointers.into_iter().find_map(|record| Diagram::new(session, &entries, record))
}

const fn is_about_duplicate(fact: &Fact) -> bool {
    matches!(fact, Fact::RecognisesDuplicate | Fact::Decision(D::AppliesAgain))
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
    use Fact as F;
    matches!(
        fact,
        F::Elected { .. }
            | F::RecoversLog { .. }
            | F::StartsView { .. }
            | F::Commits { .. }
            | F::Chooses { .. }
            | F::Stores { .. }
            | F::Reads { .. }
            | F::ReadsOlder { .. }
            | F::CountsQuorum { .. }
            | F::Certifies { .. }
            | F::Terminates { .. }
            | F::DecidesAnyway { .. }
            | F::CatchesUp
    )
}

const fn is_about_state(fact: &Fact) -> bool {
    use Fact as F;
    matches!(
        fact,
        F::LosePower { .. }
            | F::KeepQuorum { .. }
            | F::LacksQuorum { .. }
            | F::LeadsBeside { .. }
            | F::FillsQueue
            | F::WaitsForDisk
            | F::ComesBack { .. }
            | F::MakesUp { .. }
            | F::Restarts { .. }
            | F::CommitsOther { .. }
            | F::Discards { .. }
            | F::Decides { .. }
            | F::CountsOrders { .. }
            | F::AllVoteYes { .. }
            | F::KeepLocks { .. }
            | F::Unlock { .. }
            | F::ReachesAll { .. }
            | F::ForgeryReaches { .. }
            | F::StoresCorrupt { .. }
            | F::PassesCorrupt { .. }
            | F::CorruptionPeaks { .. }
            | F::SuspicionSpreads { .. }
            | F::Cleared { .. }
            | F::Evicts { .. }
            | F::TrustsAgain { .. }
            | F::RaisesAlarm { .. }
            | F::MissesHeartbeat { .. }
            | F::PhiExceeded { .. }
            | F::AllSuspect { .. }
            | F::GivesUpUnnoticed { .. }
            | F::AllInDoubt { .. }
            | F::DecidesWithout { .. }
            | F::FindsVote
            | F::FreesLease { .. }
            | F::GetsNoAck { .. }
            | F::Proves { .. }
            | F::DelaysHeartbeat { .. }
    )
}
