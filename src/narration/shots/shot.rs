//! The plan for showing one topic: its messages, its turns, and the speed of each part.

use std::collections::BTreeSet;

use super::choice::{Brief, Interest};
use super::forecast::{Effect, Forecast, Thread, Timeout, Turn};
use super::timing::Timing;
use super::{Followed, Topic};
use crate::lab::text::message_label::with_value;
use crate::sim::collections::Sort;
use crate::sim::{Address, EventId, Instant, Op, Outcome};

/// For how many hops a member is watched if nothing about it is coming.
const IDLE_HOPS: u64 = 100;
/// For how many hops after a member's probe the others are seen to probe each other too.
const INTERLUDE_HOPS: u64 = 25;

#[derive(Clone, Debug)]
pub(crate) struct Shot {
    pub followed: Followed,
    pub interest: Interest,
    /// What the client asked for, if the topic began with a request.
    pub op: Option<Op>,
    /// That client, and the serial number of its request.
    pub call: Option<(Address, u32)>,
    pub begins: Instant,
    pub ends: Instant,
    /// Whether the topic may go on beyond the forecast.
    pub is_unfinished: bool,
    /// The messages for which the clock slows down, by kind.
    pub steps: Vec<Step>,
    /// The other messages that bring the topic's news to a node.
    pub carriers: BTreeSet<EventId>,
    pub timeouts: Vec<Timeout>,
    /// What the headline tells, in order.
    pub reports: Vec<Report>,
    pub timing: Timing,
}

/// The messages of one kind, up to the next timeout.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub name: String,
    pub begins: Instant,
    pub messages: Vec<Sending>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Sending {
    pub sent: EventId,
    pub sent_at: Instant,
    pub ends_at: Option<Instant>,
    pub is_lost: bool,
}

/// A turn that one or more nodes have taken by a time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Report {
    pub at: Instant,
    pub turn: Turn,
    pub who: Vec<Address>,
    /// The node from which they all learned a transaction's outcome, directly or through each other.
    pub told_by: Option<Address>,
}

impl Step {
    pub fn is_under_way(&self, now: Instant) -> bool {
        self.messages.iter().any(|it| it.sent_at <= now && it.ends_at.is_none_or(|at| now < at))
    }
}

impl Shot {
    pub(super) fn of(
        forecast: &Forecast,
        (topic, interest): (Topic, Interest),
        brief: &Brief<'_>,
    ) -> Shot {
        let (now, excerpt) = (brief.now, forecast.excerpt(topic, brief.now));
        let Thread { messages, timeouts, effects } = &excerpt;
        let starts =
            messages.iter().map(|it| it.sent_at).chain(timeouts.iter().map(|it| it.started));
        let begins = match topic {
            Topic::Member(_) => now,
            _ => starts.chain(effects.iter().map(|it| it.at)).min().unwrap_or(now).max(now),
        };
        let last_effect = effects.iter().map(|it| it.at).max();
        let arrivals = messages.iter().map(|it| it.ends_at.unwrap_or(it.sent_at + forecast.hop));
        let last_event = arrivals.chain(timeouts.iter().map(|it| it.expires)).max();
        let ends = match (topic, last_effect.filter(|at| *at > now)) {
            (Topic::Election, Some(won)) => Some(won),
            (Topic::Member(_), None) => last_event.map(|at| at + forecast.hops(INTERLUDE_HOPS)),
            _ if interest == Interest::Equivocation => last_event.max(last_effect),
            // Messages that are still on their way by then arrive while the result is read.
            (Topic::Request(..) | Topic::Instance(..), Some(result)) => Some(result),
            _ => last_event.max(last_effect),
        };
        let ends = ends.filter(|at| *at > now).unwrap_or(now + forecast.hops(IDLE_HOPS));

        let timing = Timing::of(forecast, (topic, &excerpt), [now, begins, ends], brief.real_us);
        let mut shot = Shot::showing(forecast, (topic, interest), &excerpt, [begins, ends], timing);

        let earlier = brief.previous.filter(|it| it.topic() == topic);
        let arrivals = &mut shot.followed.arrivals;
        arrivals.extend(earlier.iter().flat_map(|it| &it.followed.arrivals));
        arrivals.order_by_key(|it| *it);
        arrivals.dedup_by_key(|it| it.0);
        let mut reports = reports(topic, &excerpt);
        // The last conclusion about a member holds until there is another.
        let standing = earlier
            .and_then(|it| it.reports.last())
            .filter(|it| matches!(it.turn, Turn::Suspects | Turn::DeclaresDead));
        reports.splice(..0, standing.cloned());
        Shot { reports, ..shot }
    }

    /// Creates a shot that reports nothing.
    pub(super) fn showing(
        forecast: &Forecast,
        (topic, interest): (Topic, Interest),
        excerpt: &Thread,
        [begins, ends]: [Instant; 2],
        timing: Timing,
    ) -> Shot {
        let Thread { messages, timeouts, effects } = excerpt;
        let is_update = matches!(topic, Topic::Update { .. });
        let stores = effects.iter().filter(|it| is_update && it.turn == Turn::Stores);
        let mut arrivals: Vec<_> = stores.map(|it| (it.who, it.at)).collect();
        arrivals.order_by_key(|it| *it);
        // A node stores an update again if a corrupt copy replaces the correct one.
        arrivals.dedup_by_key(|(node, _)| *node);
        Shot {
            followed: Followed { topic, initiator: messages.first().map(|it| it.from), arrivals },
            interest,
            op: excerpt.op(),
            call: match topic {
                Topic::Request(client, serial) => Some((client, serial)),
                _ => messages.iter().find_map(|it| Some((it.from, it.detail.request_serial()?))),
            },
            begins,
            ends,
            is_unfinished: is_update && ends + forecast.hops(IDLE_HOPS) > forecast.end(),
            steps: steps(forecast, excerpt),
            carriers: effects
                .iter()
                .filter(|_| topic.is_news())
                .filter_map(|it| it.cause)
                .collect(),
            timeouts: timeouts.clone(),
            reports: Vec::new(),
            timing,
        }
    }

    pub const fn topic(&self) -> Topic {
        self.followed.topic
    }

    /// Returns the timeout that is running out.
    pub fn wait(&self, now: Instant) -> Option<&Timeout> {
        self.timeouts.iter().find(|it| (it.started..it.expires).contains(&now))
    }

    /// Ends the shot here, because the user has changed the future. `next` is the first new record.
    pub fn cut(&mut self, now: Instant, next: EventId) {
        self.steps.iter_mut().for_each(|step| step.messages.retain(|it| it.sent < next));
        self.steps.retain(|step| !step.messages.is_empty());
        self.carriers.retain(|sent| *sent < next);
        self.timeouts.retain(|it| it.expires <= now);
        self.reports.retain(|it| it.at <= now);
        self.followed.arrivals.retain(|it| it.1 <= now);
        self.ends = self.ends.min(now);
    }
}

fn steps(forecast: &Forecast, excerpt: &Thread) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    let lie = excerpt.equivocation(Instant::ZERO).map(|[first, _]| first);
    for message in &excerpt.messages {
        let Some([mut name, _]) = forecast.session.message_name(message.sent) else { continue };
        if lie.is_some_and(|it| (it.from, it.detail.kind) == (message.from, message.detail.kind)) {
            let value = forecast.session.carried_name(message.sent);
            name = with_value(&name, value.as_deref());
        } else if !message.to.is_node()
            && !matches!(message.detail.answers(), Some(Outcome::Redirect(_)))
        {
            name = format!("{name} to {}", message.to);
        }
        let sending = Sending {
            sent: message.sent,
            sent_at: message.sent_at,
            ends_at: message.ends_at,
            is_lost: message.is_lost,
        };
        let expiries = excerpt.timeouts.iter().map(|it| it.expires);
        let since = expiries.filter(|at| *at <= message.sent_at).max().unwrap_or_default();
        match steps.iter_mut().find(|it| it.begins >= since && it.name == name) {
            Some(step) => step.messages.push(sending),
            None => steps.push(Step { name, begins: message.sent_at, messages: vec![sending] }),
        }
    }
    steps
}

fn reports(topic: Topic, excerpt: &Thread) -> Vec<Report> {
    let single =
        |it: &Effect| Report { at: it.at, turn: it.turn, who: vec![it.who], told_by: None };
    let mut reports: Vec<Report> = Vec::new();
    if let Topic::Member(_) = topic {
        for effect in &excerpt.effects {
            if reports.iter().all(|it| it.turn != effect.turn) {
                reports.push(single(effect));
            }
        }
        return reports;
    }
    if let Some(it) = excerpt.timeouts.first() {
        let turn = Turn::TimesOut(it.timer);
        reports.push(Report { at: it.expires, turn, who: vec![it.node], told_by: None });
    }
    reports.extend(excerpt.effects.iter().filter(|it| it.turn == Turn::Equivocates).map(single));
    if let Some(last) = excerpt.effects.last().filter(|it| it.turn != Turn::Equivocates) {
        let alike = excerpt.effects.iter().filter(|it| it.turn == last.turn);
        let all: BTreeSet<Address> = alike.clone().map(|it| it.who).collect();
        // The sender is news if it decided earlier, or if another node's timeout was reported.
        let is_news = |sender: &Address| {
            !all.contains(sender) || excerpt.timeouts.first().is_some_and(|it| it.node != *sender)
        };
        let told_by = alike.clone().find_map(|it| it.told_by).filter(is_news);
        let who = told_by.map_or(all, |sender| reached_from(sender, alike));
        reports.push(Report { who: who.into_iter().collect(), told_by, ..single(last) });
    }
    reports.order_by_key(|it| it.at);
    reports
}

/// Returns the nodes that learn an outcome from `sender`, directly or through each other.
fn reached_from<'a>(
    sender: Address,
    effects: impl Iterator<Item = &'a Effect>,
) -> BTreeSet<Address> {
    let mut reached = BTreeSet::new();
    for effect in effects {
        if effect.told_by.is_some_and(|it| it == sender || reached.contains(&it)) {
            reached.insert(effect.who);
        }
    }
    reached
}
