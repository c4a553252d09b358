//! Rates how much a coming topic, such as a request or an election, deserves to be shown.

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::Instant;

use super::choice::ShotContext;
use super::forecast::{Forecast, TopicEvents, TurningPointKind};

/// Why a topic is worth watching, from the weakest reason to the strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Interest {
    Routine,
    /// A node that is faulty, or has just been healed, takes part.
    Involved,
    /// One of its messages is lost, late or altered.
    Disrupted,
    Timeout,
    /// A leader is elected.
    Election,
    /// A node tells its peers different things.
    Equivocation,
    Violation,
}

impl Forecast {
    /// Rates a topic that has its result at `end`. `has_timeout` is whether a timeout comes first.
    pub(super) fn interest(
        &self,
        topic: Topic,
        events: &TopicEvents,
        context: &ShotContext<'_>,
        end: Instant,
        has_timeout: bool,
    ) -> Interest {
        let now = context.now;
        let is_election = topic == Topic::Election;

        if topic == Topic::Background {
            return Interest::Routine;
        }
        if is_election && events.next_election_win(now).is_some() {
            return Interest::Election;
        }
        if events.next(TurningPointKind::Violates, now).is_some() {
            return Interest::Violation;
        }

        // Failed elections and equivocation can go on for ever. So neither is rated highly twice in
        // a row, which gives other topics a turn.
        if is_election && context.is_previous_topic(topic) {
            return Interest::Routine;
        }
        let has_just_shown_equivocation =
            context.previous.is_some_and(|shot| shot.interest == Interest::Equivocation);
        if !has_just_shown_equivocation && events.equivocation(now).is_some() {
            return Interest::Equivocation;
        }

        if has_timeout && (is_election || events.has_messages_between_nodes()) {
            return Interest::Timeout;
        }
        // Every gossip update is sent to the faulty nodes too, so their part in it is nothing
        // special.
        if matches!(topic, Topic::Update { .. }) {
            return Interest::Routine;
        }

        let mut before_result =
            events.pending_messages(now).filter(|message| message.sent_at <= end);
        if before_result.any(|message| self.is_disrupted(message)) {
            Interest::Disrupted
        } else if events.pending_messages(now).any(|message| context.involves(message)) {
            Interest::Involved
        } else {
            Interest::Routine
        }
    }
}
