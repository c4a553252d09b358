//! Turns the records of a run's trace into *rows*: the arrows and event notes of a lesson's
//! picture.
//!
//! A step's *cast* lists what to draw, such as the nodes n1 and n2 and `Messages(["vote"])`. Those
//! nodes are the picture's *actors*, and `"vote"` is a `Filter`. `Messages::observe` takes each
//! record through these stages:
//!
//! 1. `track` remembers what later rows need, such as when a request was first sent.
//! 2. `read` makes a row with a label, such as `write A, again`.
//! 3. `matching_filters` compares the filters with that label.
//! 4. The row is added if both its ends are actors, and `is_shown` accepts it.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::Session;
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::text::{decisions, message_label};
use faultlab_lab::trace_queries::exchanges::{self, DiagramEntry, End, EntryKind, MessageRoute};
use faultlab_lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::client::CALL;
use faultlab_sim::{
    Address, DecisionKind, EventId, EventKind, Instant, MessageSummary, Outcome, ProtocolEvent,
    Record, Refusal,
};

use super::background::Background;
use super::filter::{Filter, label_to_match};
use super::format::{Member, Part, Step, View};
use super::parts::Reader;
use super::picture::{Actor, Anomaly, Row};

/// The most rows that a scene keeps, which is more than any screen shows.
const ROWS_MAX: usize = 60;

#[derive(Clone, Debug, Default)]
pub(super) struct Messages {
    pub rows: Vec<Row>,
    /// Every label that a filter could have matched, for the warning about a filter that matches
    /// none.
    pub labels: BTreeSet<String>,
    /// The filters of a `show` command in the lesson, which replace those of the cast. Empty if
    /// there are none.
    pub show_filters: Vec<String>,
    /// The filters that have matched a message since the current page began.
    pub matched_filters: BTreeSet<String>,
    /// When each node last received a message from one that is `Unseen` (see `Source::is_unseen`).
    last_heard: BTreeMap<Address, Instant>,
    /// The traffic to leave out, unless it is lost.
    pub background: Option<Background>,
    /// The record that first sent each request, by client and serial number.
    first_sends: BTreeMap<(Address, u64), EventId>,
    /// The clients that one node has redirected to another, until they send their request there.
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
    /// Finds the actor for a node or a client: its own, or else the one for its whole group. The
    /// actor `store` is the whole cluster.
    fn actor_index(&self, who: Address) -> Option<usize> {
        let index_of = |id: &str| self.actors.iter().position(|actor| actor.id == id);
        let group = if who.is_node() { "store" } else { "clients" };
        index_of(&who.to_string()).or_else(|| index_of(group))
    }

    /// Returns whether the cast hides a node, so that the learner sees only those of its messages
    /// that arrive.
    fn is_unseen(&self, who: Address) -> bool {
        self.step.cast.contains(&Member::Unseen(who.to_string()))
    }
}

/// A row that does not yet have the indices of its actors.
struct UnplacedRow {
    /// The sender of a message, or the node or client at which an event happened.
    origin: Address,
    /// The text that filters are compared with. It may be shorter than the row's label.
    name: String,
    row: Row,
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
        && last.anomaly == row.anomaly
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
    pub(crate) fn mark_rows_as_old(&mut self) {
        for row in &mut self.rows {
            row.is_new = false;
        }
        self.matched_filters.clear();
    }

    /// Adds a row for a changed value of an actor, such as `term 1 → 2`. The row goes before the
    /// messages that the actor has sent since record `first`, because the change caused them.
    pub(crate) fn add_change(&mut self, change: Row, first: EventId) {
        let is_effect =
            |row: &Row| row.from == change.from && !row.to.is_empty() && row.at >= first;
        let effects = self.rows.iter().rev().take_while(|row| is_effect(row)).count();
        let index = self.rows.len() - effects;

        // A change has no record of its own. Date it at `first`, but not before the row above.
        let at = self.rows[..index].last().map_or(first, |previous| previous.at.max(first));
        self.rows.insert(index, Row { at, ..change });
    }

    pub(crate) fn add(&mut self, mut row: Row) {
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

    /// Lists the filters that match a row. Those of a `show` command replace those of the cast.
    fn matching_filters(&self, step: &Step, name: &str, row: &Row, from: Address) -> Vec<String> {
        let matches = |filter: &&String| Filter::parse(filter).matches(name, row, from);
        if !self.show_filters.is_empty() {
            return self.show_filters.iter().filter(matches).cloned().collect();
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
            && row.anomaly.is_some()
            && let Some((_, loss)) = row.to.iter_mut().find(|(actor, _)| *actor == to)
        {
            *loss = Some(DropPoint::Receiver);
            "rejected".clone_into(&mut row.remark);
        }
    }

    /// Lists the messages that match a filter, and that a script is holding back in flight.
    pub(crate) fn held_back_rows(&self, source: Source<'_>) -> Vec<Row> {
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

            let name = label_to_match(&message.detail, &row.label);
            row.chosen_by = self.matching_filters(source.step, &name, &row, message.from);
            if row.matches_filter() {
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
                EventKind::Delivered { detail, .. } | EventKind::Dropped { detail, .. },
                EntryKind::Message(route),
            ) => {
                self.mark_retry(&mut row, origin, route, detail);
                name = label_to_match(detail, &row.label);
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
        row.anomaly = is_forged.then_some(Anomaly::Forged);

        // A message may give a reason of its own, at the end of its details. It makes sense only
        // beside the nodes' logs.
        if let Some(reason) = facts.remark
            && !row.details.is_empty()
        {
            if step.has_part(&Part::Log) {
                // A remark is drawn even where the details are not.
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
    pub(crate) fn observe(&mut self, source: Source<'_>, record: &Record) {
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
            self.matched_filters.extend(row.chosen_by.clone());
        }
        if row.matches_filter() {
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
        let is_background = |id| {
            self.background
                .as_ref()
                .is_some_and(|background| background.includes(source.session, id))
        };
        match row.what {
            EntryKind::Message(route) => {
                let is_lost = drop_point(route).is_some();
                // The other nodes cannot know what an `Unseen` node receives, or which of its
                // messages are lost.
                if source.is_unseen(route.to) || (is_lost && source.is_unseen(origin)) {
                    return false;
                }
                row.matches_filter() && (is_lost || !is_background(route.sent))
            }
            event => {
                if source.is_unseen(origin) {
                    return false;
                }
                // The crash, pause or restart of a single node needs no filter.
                let is_process_change = matches!(event, EntryKind::ProcessState(_))
                    && source.actors[row.from].id != "store";
                is_process_change || (row.matches_filter() && !is_background(record))
            }
        }
    }
}
