//! A *shot* is the plan for showing one topic, such as a request or an election: which messages to
//! animate, what the headline above the picture reports, and how fast each part plays.
//!
//! It is built from an *excerpt*: those messages, timeouts and turning points (such as a decision)
//! of the topic that are worth watching.

use std::collections::BTreeSet;
use std::ops::Range;

use faultlab_lab::Session;
use faultlab_lab::text::message_label::with_value;
use faultlab_protocols::protocols::common::topic::{Followed, Topic};
use faultlab_sim::{Address, EventId, Instant, Op, Outcome};

use super::Interest;
use super::choice::{Choice, ShotContext};
use super::forecast::{Forecast, Message, Timeout, TopicEvents, TurningPoint, TurningPointKind};
use super::timing::{Timing, TimingPlanner};

/// How long a shot lasts if none of its events is still to come, in hops (usual message delays).
const IDLE_HOPS: u64 = 100;
/// In a failure detector, a shot follows one member. After that member's probe it goes on for this
/// many hops, so that the other members are seen to probe each other too.
const INTERLUDE_HOPS: u64 = 25;

#[derive(Clone, Debug)]
pub struct Shot {
    /// The topic, with what the protocol's diagram needs to show it.
    pub followed: Followed,
    pub interest: Interest,
    /// The client's operation, if the topic began with a request.
    pub op: Option<Op>,
    /// That client, and the serial number of its request.
    pub call: Option<(Address, u32)>,
    pub begins: Instant,
    pub ends: Instant,
    /// Whether the topic may go on beyond the forecast.
    pub(crate) is_unfinished: bool,
    /// The messages for which the clock slows down, by kind.
    pub steps: Vec<Step>,
    /// The other messages that bring an update or a suspicion to a node.
    pub carriers: BTreeSet<EventId>,
    pub timeouts: Vec<Timeout>,
    /// What the headline reports, in order.
    pub reports: Vec<Report>,
    pub timing: Timing,
}

/// The messages of one kind, up to the next timeout.
#[derive(Clone, Debug)]
pub struct Step {
    pub name: String,
    pub begins: Instant,
    pub messages: Vec<StepMessage>,
}

#[derive(Clone, Copy, Debug)]
pub struct StepMessage {
    /// The record in which it is sent.
    pub sent: EventId,
    pub sent_at: Instant,
    /// When it arrives or is shown as lost, if that is known.
    pub ends_at: Option<Instant>,
    pub is_lost: bool,
}

/// Something that one or more nodes have done by a time, such as "n1 and n2 commit".
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub at: Instant,
    pub turn: TurningPointKind,
    pub nodes: Vec<Address>,
    /// The node from which they all learned a transaction's outcome, directly or through each
    /// other.
    pub outcome_sender: Option<Address>,
}

impl Shot {
    /// Plans the shot of a chosen topic, with its timing and reports.
    pub(super) fn of(forecast: &Forecast, choice: Choice, context: &ShotContext<'_>) -> Shot {
        let topic = choice.topic;
        let now = context.now;
        let excerpt = forecast.excerpt(topic, now);
        let begins = start_time(topic, &excerpt, now);
        let ends = end_time(forecast, choice, &excerpt, now);

        let planner = TimingPlanner { forecast, topic, excerpt: &excerpt, now, begins, ends };
        let timing = planner.within(context.real_us);
        let mut shot = Shot::without_reports(forecast, choice, &excerpt, begins..ends, timing);
        shot.reports = reports(topic, &excerpt);

        if let Some(previous) = context.previous
            && previous.topic() == topic
        {
            shot.continue_from(previous);
        }
        shot
    }

    /// Builds a shot from an excerpt and a timing that are already planned. A walkthrough of a
    /// fault uses this directly, because it has sentences of its own.
    pub(super) fn without_reports(
        forecast: &Forecast,
        Choice { topic, interest }: Choice,
        excerpt: &TopicEvents,
        period: Range<Instant>,
        timing: Timing,
    ) -> Shot {
        let TopicEvents { messages, timeouts, turning_points } = excerpt;
        let is_update = matches!(topic, Topic::Update { .. });

        let mut arrivals = Vec::new();
        if is_update {
            let stores =
                turning_points.iter().filter(|point| point.kind == TurningPointKind::Stores);
            arrivals.extend(stores.map(|store| (store.node, store.at)));
            // A node stores an update again if a corrupt copy replaces the correct one.
            keep_first_per_node(&mut arrivals);
        }
        let carriers = if topic.is_gossiped() {
            turning_points.iter().filter_map(|point| point.cause).collect()
        } else {
            BTreeSet::new()
        };
        let call = match topic {
            Topic::Request(client, serial) => Some((client, serial)),
            _ => messages
                .iter()
                .find_map(|message| Some((message.from, message.detail.request_serial()?))),
        };
        let initiator = messages.first().map(|message| message.from);

        Shot {
            followed: Followed { topic, initiator, arrivals },
            interest,
            op: excerpt.op(),
            call,
            begins: period.start,
            ends: period.end,
            // An update that is still spreading near the end of the forecast may spread further.
            is_unfinished: is_update && period.end + forecast.hops(IDLE_HOPS) > forecast.end(),
            steps: steps(&forecast.session, excerpt),
            carriers,
            timeouts: timeouts.clone(),
            reports: Vec::new(),
            timing,
        }
    }

    /// Carries over what is still true from the previous shot of the same topic.
    fn continue_from(&mut self, previous: &Shot) {
        self.followed.arrivals.extend(&previous.followed.arrivals);
        keep_first_per_node(&mut self.followed.arrivals);

        // The last conclusion about a member holds until there is another.
        if let Some(last) = previous.reports.last()
            && matches!(last.turn, TurningPointKind::Suspects | TurningPointKind::DeclaresDead)
        {
            self.reports.insert(0, last.clone());
        }
    }

    pub const fn topic(&self) -> Topic {
        self.followed.topic
    }

    /// Returns the timeout whose timer is running.
    pub fn wait(&self, now: Instant) -> Option<&Timeout> {
        self.timeouts.iter().find(|timeout| (timeout.started..timeout.expires).contains(&now))
    }

    /// Ends the shot at `now`, because the user has changed the future.
    pub fn cut(&mut self, now: Instant, first_new_record: EventId) {
        for step in &mut self.steps {
            step.messages.retain(|message| message.sent < first_new_record);
        }
        self.steps.retain(|step| !step.messages.is_empty());
        self.carriers.retain(|sent| *sent < first_new_record);
        self.timeouts.retain(|timeout| timeout.expires <= now);
        self.reports.retain(|report| report.at <= now);
        self.followed.arrivals.retain(|(_, at)| *at <= now);
        self.ends = self.ends.min(now);
    }
}

impl Step {
    /// Returns whether one of its messages is in flight.
    pub fn is_under_way(&self, now: Instant) -> bool {
        self.messages
            .iter()
            .any(|message| message.sent_at <= now && message.ends_at.is_none_or(|at| now < at))
    }
}

impl Report {
    fn of(point: &TurningPoint) -> Report {
        Report { at: point.at, turn: point.kind, nodes: vec![point.node], outcome_sender: None }
    }
}

/// Returns the time of the excerpt's first event, but not before `now`. A member is watched at
/// once.
fn start_time(topic: Topic, excerpt: &TopicEvents, now: Instant) -> Instant {
    if matches!(topic, Topic::Member(_)) {
        return now;
    }
    let sends = excerpt.messages.iter().map(|message| message.sent_at);
    let timer_starts = excerpt.timeouts.iter().map(|timeout| timeout.started);
    let turning_points = excerpt.turning_points.iter().map(|point| point.at);
    sends.chain(timer_starts).chain(turning_points).min().unwrap_or(now).max(now)
}

/// Returns when a shot ends, which is always after `now`. An election, request or instance ends
/// with its result, and most other topics with their last event.
fn end_time(forecast: &Forecast, choice: Choice, excerpt: &TopicEvents, now: Instant) -> Instant {
    let arrivals = excerpt
        .messages
        .iter()
        .map(|message| message.ends_at.unwrap_or(message.sent_at + forecast.hop));
    let expiries = excerpt.timeouts.iter().map(|timeout| timeout.expires);
    let last_activity = arrivals.chain(expiries).max();
    let last_turning_point = excerpt.turning_points.iter().map(|point| point.at).max();
    let has_coming_result = last_turning_point.is_some_and(|at| at > now);

    // Messages that are still in flight at the result arrive while the user reads it. Conflicting
    // messages, however, must be seen to arrive.
    let ends_with_result = match choice.topic {
        Topic::Election => true,
        Topic::Request(..) | Topic::Instance(..) => choice.interest != Interest::Equivocation,
        _ => false,
    };
    let is_uneventful_member = matches!(choice.topic, Topic::Member(_)) && !has_coming_result;

    let end = if ends_with_result && has_coming_result {
        last_turning_point
    } else if is_uneventful_member {
        last_activity.map(|at| at + forecast.hops(INTERLUDE_HOPS))
    } else {
        last_activity.max(last_turning_point)
    };
    end.filter(|at| *at > now).unwrap_or(now + forecast.hops(IDLE_HOPS))
}

fn keep_first_per_node(arrivals: &mut Vec<(Address, Instant)>) {
    arrivals.sort_by_key(|arrival| *arrival);
    arrivals.dedup_by_key(|(node, _)| *node);
}

/// Groups the messages by name. Each timeout starts new groups.
fn steps(session: &Session, excerpt: &TopicEvents) -> Vec<Step> {
    let equivocation = excerpt.equivocation(Instant::ZERO).map(|[first, _]| first);
    let mut steps: Vec<Step> = Vec::new();
    for message in &excerpt.messages {
        let Some(name) = step_name(session, message, equivocation) else { continue };
        let Message { id, sent_at, ends_at, is_lost, .. } = *message;
        let entry = StepMessage { sent: id, sent_at, ends_at, is_lost };

        let expiries = excerpt.timeouts.iter().map(|timeout| timeout.expires);
        let last_expiry = expiries.filter(|at| *at <= sent_at).max().unwrap_or_default();
        match steps.iter_mut().find(|step| step.begins >= last_expiry && step.name == name) {
            Some(step) => step.messages.push(entry),
            None => steps.push(Step { name, begins: sent_at, messages: vec![entry] }),
        }
    }
    steps
}

/// Names a message. The name includes the value if the message has the sender and kind of the
/// `equivocation`, and the client if it is a response.
fn step_name(
    session: &Session,
    message: &Message,
    equivocation: Option<&Message>,
) -> Option<String> {
    let name = session.message_name(message.id)?.full;
    let is_equivocation = equivocation.is_some_and(|first| {
        first.from == message.from && first.detail.kind == message.detail.kind
    });
    if is_equivocation {
        return Some(with_value(&name, session.carried_name(message.id).as_deref()));
    }

    let is_redirect = matches!(message.detail.answers(), Some(Outcome::Redirect(_)));
    if message.to.is_node() || is_redirect {
        return Some(name);
    }
    Some(format!("{name} to {}", message.to))
}

/// Reports the first timeout, any equivocation, and the result. For a member of a failure detector,
/// reports the first turning point of each kind instead.
fn reports(topic: Topic, excerpt: &TopicEvents) -> Vec<Report> {
    let mut reports: Vec<Report> = Vec::new();
    if matches!(topic, Topic::Member(_)) {
        for point in &excerpt.turning_points {
            if reports.iter().all(|report| report.turn != point.kind) {
                reports.push(Report::of(point));
            }
        }
        return reports;
    }

    if let Some(timeout) = excerpt.timeouts.first() {
        let turn = TurningPointKind::TimesOut(timeout.timer);
        reports.push(Report {
            at: timeout.expires,
            turn,
            nodes: vec![timeout.node],
            outcome_sender: None,
        });
    }
    let equivocations =
        excerpt.turning_points.iter().filter(|point| point.kind == TurningPointKind::Equivocates);
    reports.extend(equivocations.map(Report::of));
    if let Some(last) = excerpt.turning_points.last()
        && last.kind != TurningPointKind::Equivocates
    {
        reports.push(result_report(excerpt, last));
    }
    reports.sort_by_key(|report| report.at);
    reports
}

/// Reports the `last` turning point, with the other nodes that have come to the same result.
fn result_report(excerpt: &TopicEvents, last: &TurningPoint) -> Report {
    let mut results = excerpt.turning_points.clone();
    results.retain(|point| point.kind == last.kind);
    let all_nodes: BTreeSet<Address> = results.iter().map(|result| result.node).collect();

    // If the nodes have learned the outcome from a peer, name that peer if it is not one of them,
    // or if the headline has just reported the timeout of a different node.
    let is_worth_naming = |sender: &Address| {
        !all_nodes.contains(sender)
            || excerpt.timeouts.first().is_some_and(|timeout| timeout.node != *sender)
    };
    let sender = results.iter().find_map(|result| result.outcome_sender).filter(is_worth_naming);
    let nodes = match sender {
        Some(sender) => informed_by(sender, &results),
        None => all_nodes,
    };
    Report {
        at: last.at,
        turn: last.kind,
        nodes: nodes.into_iter().collect(),
        outcome_sender: sender,
    }
}

/// Returns the nodes that learn an outcome from `source`, directly or through each other.
fn informed_by(source: Address, results: &[TurningPoint]) -> BTreeSet<Address> {
    let mut informed = BTreeSet::new();
    for result in results {
        if let Some(sender) = result.outcome_sender
            && (sender == source || informed.contains(&sender))
        {
            informed.insert(result.node);
        }
    }
    informed
}
