//! Trace records as the rows of a message chart.

use crate::lab::Session;
use crate::lab::text::message_label;
use crate::lab::text::values::ValueNames;
use crate::protocols::facts::TimerPurpose;
use crate::protocols::message_facts::MessageFacts;
use crate::sim::event_and_timer_text::timer_title;
use crate::sim::script::Sentence;
use crate::sim::{
    Address, EventId, EventKind, MessageSummary, Op, Outcome, ProcessState, ProtocolEvent, Record,
};

/// The number of records that are read, which is more than any screen shows.
const RECORDS_MAX: usize = 2_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    Delivered,
    Lost,
    InFlight,
    Held,
}

/// Equal messages from one sender, or without `ends`, something that happened to it.
#[derive(Clone, Debug)]
pub(crate) struct Exchange {
    pub who: Address,
    /// Alternative labels, longest first.
    pub labels: Vec<String>,
    pub ends: Vec<(Address, End)>,
    pub life: Option<ProcessState>,
}

impl Exchange {
    /// Takes over the receivers of `next`, if it is the same message to other nodes.
    pub fn absorb(&mut self, next: &mut Exchange) -> bool {
        let is_new = |(to, _): &(Address, End)| self.ends.iter().all(|end| end.0 != *to);
        let joins = (next.who, &next.labels) == (self.who, &self.labels)
            && !self.ends.is_empty()
            && next.ends.iter().any(is_new);
        if joins {
            self.ends.append(&mut next.ends);
        }
        joins
    }
}

fn labels(session: &Session, message: &MessageSummary, values: &ValueNames) -> Vec<String> {
    let is_graph = session.scenario().services().is_some();
    let (name, value) = match (message.asks(), message.answers()) {
        (Some(_), _) if is_graph => ("request".to_owned(), None),
        (_, Some(it @ Outcome::Read(Some(_))))
            if is_graph && ![Outcome::IN_PART, Outcome::OLD].contains(&it) =>
        {
            ("ok".to_owned(), None)
        }
        (Some(Op::Write { value, .. }), _) => ("write".to_owned(), Some(value)),
        (Some(_), _) => ("read".to_owned(), None),
        (_, Some(Outcome::Read(Some(value)))) if !is_graph => {
            let is_other =
                session.is_in_lesson() && values.has_letters() && values.letter(value).is_none();
            (if is_other { "other value" } else { "value" }.to_owned(), Some(value))
        }
        _ => (message_label::word(message, None), MessageFacts::of(message, None).value()),
    };
    // A lesson does not explain names such as `5b`.
    let value = value.filter(|it| !session.is_in_lesson() || values.letter(*it).is_some());
    let with_value = value.map(|it| format!("{name} {}", values.name(it)));
    let [_, short] = message_label::both_names(message, None, values);
    with_value.into_iter().chain([name, short]).collect()
}

pub(crate) fn exchange(
    session: &Session,
    record: &Record,
    letters: &ValueNames,
) -> Option<Exchange> {
    let who = record.who?;
    let message = |from, detail, end| Exchange {
        who: from,
        labels: labels(session, detail, letters),
        ends: vec![(who, end)],
        life: None,
    };
    let event =
        |text: &str, life| Exchange { who, labels: vec![text.to_owned()], ends: Vec::new(), life };
    let has_effect = || {
        session.record(EventId(record.id.0 + 1)).is_none_or(|next| {
            next.because.iter().any(|it| it.id() == record.id) && next.at == record.at
        })
    };
    Some(match &record.what {
        EventKind::Delivered { from, detail } => message(*from, detail, End::Delivered),
        EventKind::Withheld { from, detail, .. } => message(*from, detail, End::Lost),
        EventKind::Life(ProcessState::Down) => event("crashed", Some(ProcessState::Down)),
        EventKind::Life(state) => event(state.word(), Some(*state)),
        EventKind::Fired { timer }
            if TimerPurpose::of(timer) != Some(TimerPurpose::Arrival) && has_effect() =>
        {
            event(timer_title(timer), None)
        }
        EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_alone() => {
            event(session.scenario().protocol.entry().words.role(*role), None)
        }
        _ => return None,
    })
}

/// Lists the past in the order of arrival, and then one row for each of `Session::waiting`.
pub(crate) fn read(session: &Session) -> Vec<Exchange> {
    let begun = session.director().map_or(&[][..], |it| &it.begun);
    let stop = begun.iter().rfind(|(cue, _)| cue.sentence == Sentence::Stop).or(begun.first());
    let first = stop.map_or(session.next_record(), |(_, first)| *first);
    let letters = ValueNames::of_run(session);
    let recent = session.newest_records().take_while(|it| it.id >= first).take(RECORDS_MAX);
    let mut rows: Vec<Exchange> = recent.filter_map(|it| exchange(session, it, &letters)).collect();
    rows.reverse();
    rows.dedup_by(|next, last| last.absorb(next));
    rows.extend(session.waiting().iter().map(|it| Exchange {
        who: it.from,
        labels: labels(session, &it.detail, &letters),
        ends: vec![(it.to, if it.is_held { End::Held } else { End::InFlight })],
        life: None,
    }));
    rows
}
