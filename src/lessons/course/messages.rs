//! Turns the records of a run's trace into *rows*: the arrows and event notes of a lesson's
//! picture.
//!
//! A step's *cast* lists what to draw, and its nodes and clients are the picture's *actors*. The
//! actor `store` stands for the whole cluster. An `Unseen` node shows only its messages that
//! arrive.
//!
//! `Messages::observe` takes each record through these stages:
//!
//! 1. `track` remembers what later rows need, such as when a request was first sent.
//! 2. `read` makes a row with a label, such as `write A, again`.
//! 3. The *filters* of the cast, as in `Messages(["vote"])`, *choose* the row if they match its
//!    label. A `show` move in the lesson can replace the filters.
//! 4. The row is added if both its ends are actors, and `is_shown` accepts it.
//!
//! A row is *new* if the *latest moves*, which are those of the current page, have caused it.

use std::collections::{BTreeMap, BTreeSet};

use super::background::Background;
use super::format::{Member, Part, Step, View};
use super::parts::Reader;
use super::picture::{Actor, Row, Trouble};
use crate::lab::Session;
use crate::lab::text::values::ValueNames;
use crate::lab::text::{decisions, message_label};
use crate::lab::trace_queries::exchanges::{self, DiagramEntry, End, EntryKind, MessageRoute};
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
    /// Every label that a filter could have matched, for the warning about a filter that matches
    /// none.
    pub labels: BTreeSet<String>,
    /// The filters of a `show` move, which replace those of the cast. Empty if there are none.
    pub words: Vec<String>,
    /// The filters that have chosen a message of the latest moves.
    pub wanted: BTreeSet<String>,
    /// When each node last received a message from one that is `Unseen`.
    last_heard: BTreeMap<Address, Instant>,
    /// The traffic to leave out, unless it is lost.
    pub background: Option<Background>,
    /// The record that first sent each request, by client and serial number.
    first_sends: BTreeMap<(Address, u64), EventId>,
    /// The clients that one node of a store has redirected to another.
    redirected: BTreeSet<Address>,
    /// Why a voter refused a candidate, until its reply arrives.
    refusals: BTreeMap<(Address, Address), Refusal>,
}

/// The run that a record comes from, and the cast that it is read for.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    pub session: &'a Session,
    pub step: &'a Step,
    pub reader: &'a Reader<'a>,
    pub actors: &'a [Actor],
}

impl Source<'_> {
    /// Finds the actor for a node or a client: its own, or else the one for its whole group.
    fn actor_index(&self, who: Address) -> Option<usize> {
        let index_of = |id: &str| self.actors.iter().position(|actor| actor.id == id);
        let group = if who.is_node() { "store" } else { "clients" };
        index_of(&who.to_string()).or_else(|| index_of(group))
    }

    fn is_unseen(&self, who: Address) -> bool {
        self.step.cast.contains(&Member::Unseen(who.to_string()))
    }
}

/// A row that does not yet have the indices of its actors.
struct UnplacedRow {
    /// The sender of a message, or the node or client at which an event happened.
    origin: Address,
    /// The label by which a cast chooses the row.
    name: String,
    row: Row,
}

/// Words that choose messages and events, such as `vote` or `Update * -> n4`.
pub(super) struct Filter<'a> {
    pub words: &'a str,
    /// The sender and the receiver. `*` matches any.
    ends: Option<[&'a str; 2]>,
}

impl Filter<'_> {
    pub fn parse(text: &str) -> Filter<'_> {
        if let Some((before_arrow, to)) = text.split_once(" -> ")
            && let Some((words, from)) = before_arrow.rsplit_once(' ')
        {
            return Filter { words, ends: Some([from, to]) };
        }
        Filter { words: text, ends: None }
    }

    fn matches(&self, name: &str, row: &Row, from: Address) -> bool {
        // `name` may lack the value that the shown label has (see `label_to_choose`). So a filter
        // of several words may also match the shown label, but only in full.
        let is_whole_label = self.words.contains(' ') && row.label == self.words;
        if !name.contains(self.words) && !is_whole_label {
            return false;
        }

        let Some([wanted_from, wanted_to]) = self.ends else { return true };
        let to = if let EntryKind::Message(route) = row.what { Some(route.to) } else { None };
        matches_end(wanted_from, Some(from)) && matches_end(wanted_to, to)
    }
}

fn matches_end(wanted: &str, end: Option<Address>) -> bool {
    wanted == "*" || end.is_some_and(|address| address.to_string() == wanted)
}

/// Returns the label by which `Messages` chooses a message. It has a value only if the message has
/// a field for one, so that `Messages(["read"])` does not choose an `AppendEntries` with a read.
fn label_to_choose(message: &MessageSummary, shown: &str) -> String {
    let has_value = [&CALL, &ANSWER].contains(&message.kind)
        || MessageFacts::of(message, None).value().is_some();
    if has_value { shown } else { message_label::name(message) }.to_owned()
}

/// Returns where a message was lost, if it was.
pub(super) const fn drop_point(route: MessageRoute) -> Option<DropPoint> {
    if let End::Lost(point) = route.end { Some(point) } else { None }
}

/// Returns whether `row` is the same message as the row before it, to one more receiver.
fn continues_broadcast(last: &Row, row: &Row) -> bool {
    let is_delayed = |row: &Row| matches!(row.what, EntryKind::Message(route) if route.is_delayed);
    let looks_alike = last.from == row.from
        && last.label == row.label
        && last.details == row.details
        && last.remark == row.remark
        && last.trouble == row.trouble
        && is_delayed(last) == is_delayed(row);

    let Some((receiver, _)) = row.to.first() else { return false };
    let is_new_receiver = last.to.iter().all(|(earlier, _)| earlier != receiver);
    last.is_new && looks_alike && is_new_receiver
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
    pub fn mark_rows_as_old(&mut self) {
        for row in &mut self.rows {
            row.is_new = false;
        }
        self.wanted.clear();
    }

    /// Adds a row for a changed value of an actor, such as `term 1 → 2`. The row goes before the
    /// messages that the actor has sent since record `first`, because the change caused them.
    pub fn add_change(&mut self, change: Row, first: EventId) {
        let is_effect =
            |row: &Row| row.from == change.from && !row.to.is_empty() && row.at >= first;
        let effects = self.rows.iter().rev().take_while(|row| is_effect(row)).count();
        let index = self.rows.len() - effects;

        // A change has no record of its own. Date it at `first`, but not before the row above.
        let at = self.rows[..index].last().map_or(first, |previous| previous.at.max(first));
        self.rows.insert(index, Row { at, ..change });
    }

    pub fn add(&mut self, mut row: Row) {
        // A broadcast is one row.
        if let Some(last) = self.rows.last_mut()
            && continues_broadcast(last, &row)
        {
            last.chosen_by.append(&mut row.chosen_by);
            last.to.append(&mut row.to);
            return;
        }

        self.rows.push(row);
        let excess = self.rows.len().saturating_sub(ROWS_MAX);
        self.rows.drain(..excess);
    }

    /// Lists the filters that choose a row. Those of a `show` move replace those of the cast.
    fn matching_filters(&self, step: &Step, name: &str, row: &Row, from: Address) -> Vec<String> {
        let matches = |filter: &&String| Filter::parse(filter).matches(name, row, from);
        if !self.words.is_empty() {
            return self.words.iter().filter(matches).cloned().collect();
        }

        let mut matching = Vec::new();
        for member in &step.cast {
            if let Member::Messages(filters) = member {
                matching.extend(filters.iter().filter(matches).cloned());
            }
        }
        matching
    }

    /// Ends the latest arrow short of its receiver, if that arrow is a forged message from `sender`
    /// to `receiver`, which has rejected it.
    fn reject(&mut self, source: Source<'_>, sender: Address, receiver: Address) {
        if let Some(from) = source.actor_index(sender)
            && let Some(to) = source.actor_index(receiver)
            && let Some(row) = self.rows.last_mut()
            && row.from == from
            && row.trouble.is_some()
            && let Some((_, loss)) = row.to.iter_mut().find(|(actor, _)| *actor == to)
        {
            *loss = Some(DropPoint::Receiver);
            "rejected".clone_into(&mut row.remark);
        }
    }

    /// Lists the chosen messages that a script is holding back. They are still in flight.
    pub fn held(&self, source: Source<'_>) -> Vec<Row> {
        let session = source.session;
        let mut rows = Vec::new();
        for message in session.waiting().into_iter().filter(|message| message.is_held) {
            let Some(from) = source.actor_index(message.from) else { continue };
            let Some(to) = source.actor_index(message.to) else { continue };

            let values = ValueNames::of_run(session);
            let label = session.arrow_label(message.sent, &message.detail, &values);
            let route = MessageRoute {
                to: message.to,
                end: End::Held,
                sent: message.sent,
                is_delayed: true,
            };
            let mut row = Row {
                details: label.details,
                epoch: MessageFacts::of(&message.detail, None).epoch,
                at: session.next_record(),
                what: EntryKind::Message(route),
                ..Row::new(from, vec![(to, None)], label.text)
            };

            let name = label_to_choose(&message.detail, &row.label);
            row.chosen_by = self.matching_filters(source.step, &name, &row, message.from);
            if !row.chosen_by.is_empty() {
                rows.push(row);
            }
        }
        rows
    }

    /// Returns a note that relates a message to the values that the cast shows: where a candidate's
    /// log ends, why a vote was refused, or the ID of a write. Uses up the stored reason for a
    /// refusal.
    fn remark(
        &mut self,
        Source { step, reader, .. }: Source<'_>,
        from: Address,
        to: Address,
        message: &MessageSummary,
    ) -> Option<String> {
        let shows_logs = step.has_part(&Part::Log);
        let is_vote_request = MessageFacts::of(message, None).candidacy.is_some();
        if is_vote_request && shows_logs {
            return Some(match reader.last_entry(from) {
                Some(entry) => format!("log ends at {entry}"),
                None => "empty log".to_owned(),
            });
        }

        if let Some(refusal) = self.refusals.remove(&(from, to)) {
            let shows_refusals = shows_logs || step.has_part(&Part::Voted);
            return shows_refusals.then(|| refusal_words(refusal));
        }

        if message.kind == &CALL && step.has_part(&Part::Ids) {
            let serial = message.values[0] as u32;
            return reader.id((from, serial)).map(|id| format!("ID {id}"));
        }
        None
    }

    /// Remembers a redirect, and returns whether a record is the request that follows one.
    fn track_redirect(&mut self, record: &Record) -> bool {
        let EventKind::Delivered { from, detail } = record.what else { return false };
        if matches!(detail.answers(), Some(Outcome::Redirect(_)))
            && let Some(client) = record.who
        {
            self.redirected.insert(client);
        }

        if detail.kind != &CALL {
            return false;
        }
        self.redirected.remove(&from)
    }

    /// Reads a record as a row, if it is a message or an event that a cast could show.
    fn read(&mut self, source: Source<'_>, record: &Record) -> Option<UnplacedRow> {
        let values = ValueNames::of_run(source.session);
        let DiagramEntry { record: at, source: origin, kind: what, label } = match record.decision()
        {
            Some((node, decision)) => {
                if let DecisionKind::RefusesVote(candidate, refusal) = decision.kind {
                    self.refusals.insert((node, candidate), refusal);
                }
                let text = decisions::label(decision.kind).to_owned();
                DiagramEntry::event(record.id, node, EntryKind::Other, text)
            }
            None => exchanges::exchange(source.session, record, &values)?,
        };

        let mut name = label.text.clone();
        let mut row =
            Row { details: label.details, at, what, ..Row::new(0, Vec::new(), label.text) };
        match (&record.what, what) {
            // A timeout gets its row when the timer fires. If the node was hearing from an `Unseen`
            // one, the row also says for how long that has been silent.
            (EventKind::Fired { timer }, _) if TimerPurpose::is_timeout(timer) => {
                "timeout".clone_into(&mut row.label);
                let last_heard = self.last_heard.remove(&origin);
                row.silence = last_heard.map(|heard_at| record.at.since(heard_at));
            }
            // Any other timeout entry gets no row, and nor does the result of an election.
            (_, EntryKind::Elected | EntryKind::Timeout) => return None,
            (
                EventKind::Delivered { detail, .. } | EventKind::Withheld { detail, .. },
                EntryKind::Message(route),
            ) => {
                self.mark_retry(&mut row, origin, route, detail);
                name = label_to_choose(detail, &row.label);
                row.short = Some(message_label::both_names(detail, None, &values).short);
                self.annotate_message(&mut row, source, origin, route, detail);
            }
            _ => {}
        }
        Some(UnplacedRow { origin, name, row })
    }

    /// Adds `again` to the label of a request that had been sent before.
    fn mark_retry(
        &mut self,
        row: &mut Row,
        from: Address,
        route: MessageRoute,
        message: &MessageSummary,
    ) {
        if message.kind != &CALL {
            return;
        }
        // Compare the records that sent the copies, because the first copy can arrive last.
        let serial = message.values[0];
        let first_send = *self.first_sends.entry((from, serial)).or_insert(route.sent);
        if first_send != route.sent {
            row.label.push_str(", again");
        }
    }

    /// Fills in a message's epoch and remark, and whether it was forged.
    fn annotate_message(
        &mut self,
        row: &mut Row,
        source: Source<'_>,
        from: Address,
        route: MessageRoute,
        message: &MessageSummary,
    ) {
        let Source { session, step, .. } = source;
        let cause = session.message_and_cause(route.sent).and_then(|(_, cause)| cause);
        let facts = MessageFacts::of(message, cause);
        row.epoch = facts.epoch;

        let is_forged = exchanges::forgers(session, route.sent, route.to).next().is_some();
        row.trouble = is_forged.then_some(Trouble::Forged);

        // The details end with the reason that the message itself gives, which is only of use
        // beside a log. If logs are shown, make it the remark, which is drawn even without the
        // details. Otherwise remove it from the view with boxes.
        if let Some(reason) = facts.remark
            && !row.details.is_empty()
        {
            if step.has_part(&Part::Log) {
                reason.clone_into(&mut row.remark);
            } else if step.view == View::Boxes {
                row.details = row.details.replace(&format!(", {reason}"), "");
            }
        }

        if let Some(remark) = self.remark(source, from, route.to, message) {
            if !row.details.is_empty() {
                row.details = format!("{}, {remark}", row.details);
            }
            row.remark = remark;
        }
    }

    /// Takes in what a record means for other rows, whether or not it gets one itself.
    fn track(&mut self, source: Source<'_>, record: &Record) {
        let Some(who) = record.who else { return };
        match record.what {
            EventKind::Sent { detail, .. } if detail.kind == &CALL => {
                let serial = detail.values[0];
                self.first_sends.entry((who, serial)).or_insert(record.id);
            }
            EventKind::Delivered { from, .. } if source.is_unseen(from) => {
                self.last_heard.insert(who, record.at);
            }
            EventKind::Noted(ProtocolEvent::Contained { by: "update signature", from }) => {
                self.reject(source, from, who);
            }
            _ => {}
        }
    }

    /// Adds a row for a record, if the cast has its message or event and both of its ends.
    pub fn observe(&mut self, source: Source<'_>, record: &Record) {
        self.track(source, record);
        let Some(UnplacedRow { origin, name, mut row }) = self.read(source, record) else { return };

        // Seen from outside a store, a request that is redirected is still one attempt.
        if source.actors.iter().any(|actor| actor.id == "store") {
            let follows_redirect = self.track_redirect(record);
            if follows_redirect {
                return;
            }
        }

        row.chosen_by = self.matching_filters(source.step, &name, &row, origin);
        if matches!(row.what, EntryKind::Message(_)) {
            self.wanted.extend(row.chosen_by.clone());
        }
        if !row.chosen_by.is_empty() {
            self.labels.insert(row.label.clone());
        }
        self.labels.insert(name);

        let Some(from) = source.actor_index(origin) else { return };
        row.from = from;
        if let EntryKind::Message(route) = row.what {
            let Some(to) = source.actor_index(route.to).filter(|to| *to != from) else { return };
            row.to = vec![(to, drop_point(route))];
        }
        if self.is_shown(source, &row, origin, record.id) {
            self.add(row);
        }
    }

    /// Returns whether the scene shows a row whose actors are all in the cast.
    fn is_shown(&self, source: Source<'_>, row: &Row, origin: Address, record: EventId) -> bool {
        let is_chosen = !row.chosen_by.is_empty();
        let is_background = |id| {
            self.background
                .as_ref()
                .is_some_and(|background| background.includes(source.session, id))
        };
        match row.what {
            EntryKind::Message(route) => {
                // Hide what the rest of the cast cannot know: any message to an `Unseen` node, and
                // a lost one from it. Hide background traffic too, unless it is lost.
                let is_lost = drop_point(route).is_some();
                let is_unseen = source.is_unseen(route.to) || (is_lost && source.is_unseen(origin));
                is_chosen && !is_unseen && (is_lost || !is_background(route.sent))
            }
            // A node's crash, pause or restart is shown without being chosen.
            EntryKind::ProcessState(_) if source.actors[row.from].id != "store" => {
                !source.is_unseen(origin)
            }
            _ => is_chosen && !source.is_unseen(origin) && !is_background(record),
        }
    }
}
