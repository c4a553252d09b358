//! Turns the records of a run into the rows of a scene: the messages and events that a cast shows.

use std::collections::{BTreeMap, BTreeSet};

use super::background::Background;
use super::format::{Member, Part, Step, View};
use super::parts::Reader;
use super::picture::{Actor, Row, Trouble};
use crate::lab::Session;
use crate::lab::text::values::ValueNames;
use crate::lab::text::{decisions, message_label};
use crate::lab::trace_queries::exchanges::{self, End, Exchange, Passage, What};
use crate::lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use crate::protocols::facts::TimerPurpose;
use crate::protocols::message_facts::MessageFacts;
use crate::sim::client::{ANSWER, CALL};
use crate::sim::{
    Address, DecisionKind, EventId, EventKind, Instant, MessageSummary, Outcome, ProtocolEvent,
    Record, Refusal,
};

/// The most rows that a scene keeps, which is more than any screen shows.
const ROWS_MAX: usize = 60;

#[derive(Clone, Debug, Default)]
pub(super) struct Messages {
    pub rows: Vec<Row>,
    /// The labels that the cast could have chosen from.
    pub labels: BTreeSet<String>,
    /// The words that a `show` move has put in place of the cast's.
    pub words: Vec<String>,
    /// The words that have chosen a message of the latest moves.
    pub wanted: BTreeSet<String>,
    /// When each node last received a message from one that is `Unseen`.
    heard: BTreeMap<Address, Instant>,
    /// The traffic to leave out, unless it is lost.
    pub background: Option<Background>,
    /// The requests that have been sent at least once.
    sent: BTreeMap<(Address, u64), EventId>,
    /// The clients that one node of a store has sent on to another.
    redirected: BTreeSet<Address>,
    /// Why a voter refused a candidate, until its reply arrives.
    refusals: BTreeMap<(Address, Address), Refusal>,
}

/// What a record is read for.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    pub session: &'a Session,
    pub step: &'a Step,
    pub reader: &'a Reader<'a>,
    pub actors: &'a [Actor],
}

impl Source<'_> {
    fn index(&self, who: Address) -> Option<usize> {
        let ids =
            [&*who.to_string(), if who.is_node() { "store" } else { "clients" }].map(str::to_owned);
        ids.iter().find_map(|id| self.actors.iter().position(|it| it.id == *id))
    }

    fn is_unseen(&self, who: Address) -> bool {
        self.step.cast.contains(&Member::Unseen(who.to_string()))
    }
}

/// Returns the label by which `Messages` chooses a message. It has a value only if the message has
/// a field for one, so that `Messages(["read"])` does not choose an `AppendEntries` with a read.
fn label_to_choose(message: &MessageSummary, shown: &str) -> String {
    let has_value = [&CALL, &ANSWER].contains(&message.kind)
        || MessageFacts::of(message, None).value().is_some();
    if has_value { shown } else { message_label::name(message) }.to_owned()
}

/// Splits a filter such as `Update * -> n4` into its words, and its sender and receiver.
pub(super) fn split_ends(filter: &str) -> (&str, Option<[&str; 2]>) {
    let split = filter.split_once(" -> ").and_then(|(left, to)| Some((left.rsplit_once(' ')?, to)));
    split.map_or((filter, None), |((words, from), to)| (words, Some([from, to])))
}

fn refusal_words(why: Refusal) -> String {
    match why {
        Refusal::OldEpoch => "stale term".to_owned(),
        Refusal::VotedFor(other) => format!("voted for {other}"),
        Refusal::LogBehind => "your log is behind".to_owned(),
        Refusal::LeaderAlive => "has a leader".to_owned(),
    }
}

impl Messages {
    pub fn age(&mut self) {
        self.rows.iter_mut().for_each(|row| row.is_new = false);
        self.wanted.clear();
    }

    /// Adds a note about an actor. It comes before what the actor has sent since `first`, because
    /// the change is what made it send.
    pub fn add_change(&mut self, row: Row, first: EventId) {
        let is_effect = |it: &&Row| it.from == row.from && !it.to.is_empty() && it.at >= first;
        let place = self.rows.len() - self.rows.iter().rev().take_while(is_effect).count();
        let at = self.rows[..place].last().map_or(first, |it| it.at.max(first));
        self.rows.insert(place, Row { at, ..row });
    }

    pub fn add(&mut self, mut row: Row) {
        let is_delayed = |row: &Row| matches!(row.what, What::Message(it) if it.is_delayed);
        // A broadcast is one row.
        if let Some(last) = self.rows.last_mut()
            && (last.from, &last.label, &last.details, &last.remark, last.is_new)
                == (row.from, &row.label, &row.details, &row.remark, true)
            && (is_delayed(last), last.trouble) == (is_delayed(&row), row.trouble)
            && row.to.first().is_some_and(|new| last.to.iter().all(|it| it.0 != new.0))
        {
            last.chosen_by.append(&mut row.chosen_by);
            return last.to.append(&mut row.to);
        }
        self.rows.push(row);
        self.rows.drain(..self.rows.len().saturating_sub(ROWS_MAX));
    }

    /// Lists the words that choose a row.
    fn choosing(&self, step: &Step, name: &str, row: &Row, from: Address) -> Vec<String> {
        let to = if let What::Message(it) = row.what { Some(it.to) } else { None };
        let matches = |filter: &&String| {
            let (words, ends) = split_ends(filter);
            let is = |wanted: &str, who: Option<Address>| {
                wanted == "*" || who.is_some_and(|it| it.to_string() == wanted)
            };
            (name.contains(words) || words.contains(' ') && row.label == words)
                && ends.is_none_or(|ends| is(ends[0], Some(from)) && is(ends[1], to))
        };
        if !self.words.is_empty() {
            return self.words.iter().filter(matches).cloned().collect();
        }
        let lists = step
            .cast
            .iter()
            .filter_map(|it| if let Member::Messages(words) = it { Some(words) } else { None });
        lists.flatten().filter(matches).cloned().collect()
    }

    /// Ends the latest arrow from one node to another short of its receiver, which has rejected it.
    fn reject(&mut self, source: Source<'_>, from: Address, to: Address) -> Option<()> {
        let (from, to) = source.index(from).zip(source.index(to))?;
        let row = self.rows.last_mut().filter(|it| it.from == from && it.trouble.is_some())?;
        row.to.iter_mut().find(|it| it.0 == to)?.1 = Some(DropPoint::Receiver);
        "rejected".clone_into(&mut row.remark);
        Some(())
    }

    /// Lists the chosen messages that a rule holds back. They are still on their way.
    pub fn held(&self, source: Source<'_>) -> Vec<Row> {
        let (session, mut rows) = (source.session, Vec::new());
        for it in session.waiting().into_iter().filter(|it| it.is_held) {
            let Some((from, to)) = source.index(it.from).zip(source.index(it.to)) else { continue };
            let label = session.arrow_label(it.sent, &it.detail, &ValueNames::of_run(session));
            let passage = Passage { to: it.to, end: End::Held, sent: it.sent, is_delayed: true };
            let row = Row {
                details: label.details,
                epoch: MessageFacts::of(&it.detail, None).epoch,
                at: session.next_record(),
                what: What::Message(passage),
                ..Row::new(from, vec![(to, None)], label.text)
            };
            let name = label_to_choose(&it.detail, &row.label);
            let chosen_by = self.choosing(source.step, &name, &row, it.from);
            rows.extend((!chosen_by.is_empty()).then_some(Row { chosen_by, ..row }));
        }
        rows
    }

    /// Returns what a message says about the parts that the cast shows.
    fn remark(
        &mut self,
        Source { step, reader, .. }: Source<'_>,
        (from, to): (Address, Address),
        message: &MessageSummary,
    ) -> Option<String> {
        let has_logs = step.has_part(&Part::Log);
        if MessageFacts::of(message, None).candidacy.is_some() && has_logs {
            let last = reader.last_entry(from);
            return Some(last.map_or("empty log".to_owned(), |it| format!("log ends at {it}")));
        }
        if let Some(why) = self.refusals.remove(&(from, to)) {
            return (has_logs || step.has_part(&Part::Voted)).then(|| refusal_words(why));
        }
        let has_id = message.kind == &CALL && step.has_part(&Part::Ids);
        Some(format!("ID {}", reader.id((from, message.values[0] as u32)).filter(|_| has_id)?))
    }

    /// Returns whether a record is a request that is only being sent on. Seen from outside a store,
    /// that is still one attempt.
    fn is_sent_on(&mut self, record: &Record) -> bool {
        let EventKind::Delivered { from, detail } = record.what else { return false };
        if matches!(detail.answers(), Some(Outcome::Redirect(_))) {
            self.redirected.extend(record.who);
        }
        detail.kind == &CALL && self.redirected.remove(&from)
    }

    /// Returns the row of a record but for its ends, and the label by which a cast chooses it.
    fn read(&mut self, source: Source<'_>, record: &Record) -> Option<(Address, Row, String)> {
        let (session, values) = (source.session, ValueNames::of_run(source.session));
        let Exchange { at, who, what, label } = match record.decision() {
            Some((who, it)) => {
                if let DecisionKind::RefusesVote(candidate, why) = it.kind {
                    self.refusals.insert((who, candidate), why);
                }
                Exchange::event(record.id, who, What::Other, decisions::label(it.kind).to_owned())
            }
            None => exchanges::exchange(session, record, &values)?,
        };
        let mut name = label.text.clone();
        let mut row =
            Row { details: label.details, at, what, ..Row::new(0, Vec::new(), label.text) };
        match (&record.what, what) {
            (EventKind::Fired { timer }, _) if TimerPurpose::is_timeout(timer) => {
                "timeout".clone_into(&mut row.label);
                row.silence = self.heard.remove(&who).map(|it| record.at.since(it));
            }
            (_, What::Leads | What::Timeout) => return None,
            (
                EventKind::Delivered { detail, .. } | EventKind::Withheld { detail, .. },
                What::Message(passage),
            ) => {
                // The first copy can arrive last.
                let mut first =
                    || *self.sent.entry((who, detail.values[0])).or_insert(passage.sent);
                if detail.kind == &CALL && first() != passage.sent {
                    row.label.push_str(", again");
                }
                name = label_to_choose(detail, &row.label);
                row.short = message_label::both_names(detail, None, &values).last().cloned();
                let cause = session.message_and_cause(passage.sent).and_then(|it| it.1);
                let facts = MessageFacts::of(detail, cause);
                row.epoch = facts.epoch;
                row.trouble = exchanges::forgers(session, passage.sent, passage.to)
                    .next()
                    .map(|_| Trouble::Forged);
                // The details end with the message's own reason, which is only of use beside a log.
                let mut own = facts.remark.filter(|_| !row.details.is_empty()).map(str::to_owned);
                if let Some(reason) = own.take_if(|_| !source.step.has_part(&Part::Log))
                    && source.step.view == View::Boxes
                {
                    row.details = row.details.replace(&format!(", {reason}"), "");
                }
                let added = self.remark(source, (who, passage.to), detail);
                if let Some(added) = added.as_ref().filter(|_| !row.details.is_empty()) {
                    row.details = format!("{}, {added}", row.details);
                }
                row.remark = added.or(own).unwrap_or_default();
            }
            _ => {}
        }
        Some((who, row, name))
    }

    /// Adds a row for a record, if the cast has its message or event and both of its ends.
    pub fn observe(&mut self, source: Source<'_>, record: &Record) -> Option<()> {
        match record.what {
            EventKind::Sent { detail, .. } if detail.kind == &CALL => {
                self.sent.entry((record.who?, detail.values[0])).or_insert(record.id);
            }
            EventKind::Delivered { from, .. } if source.is_unseen(from) => {
                self.heard.insert(record.who?, record.at);
            }
            EventKind::Noted(ProtocolEvent::Contained { by: "update signature", from }) => {
                self.reject(source, from, record.who?);
            }
            _ => {}
        }
        let (who, mut row, name) = self.read(source, record)?;
        if source.actors.iter().any(|it| it.id == "store") && self.is_sent_on(record) {
            return None;
        }
        row.chosen_by = self.choosing(source.step, &name, &row, who);
        let is_chosen = !row.chosen_by.is_empty();
        if matches!(row.what, What::Message(_)) {
            self.wanted.extend(row.chosen_by.clone());
        }
        self.labels.extend(is_chosen.then(|| row.label.clone()).into_iter().chain([name]));
        row.from = source.index(who)?;
        let is_shown = match row.what {
            What::Message(passage) => {
                let loss = if let End::Lost(point) = passage.end { Some(point) } else { None };
                row.to = vec![(source.index(passage.to).filter(|it| *it != row.from)?, loss)];
                let is_background =
                    |it: &Background| loss.is_none() && it.includes(source.session, passage.sent);
                let is_unseen =
                    source.is_unseen(passage.to) || loss.is_some() && source.is_unseen(who);
                is_chosen && !is_unseen && !self.background.as_ref().is_some_and(is_background)
            }
            What::Life(_) if source.actors[row.from].id != "store" => !source.is_unseen(who),
            _ => {
                is_chosen
                    && !source.is_unseen(who)
                    && !self
                        .background
                        .as_ref()
                        .is_some_and(|it| it.includes(source.session, record.id))
            }
        };
        is_shown.then(|| self.add(row))
    }
}
