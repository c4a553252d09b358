//! Says in one sentence what a node was handling, and what it did about it.

use super::reactions::Arrival;
use super::trace_record::{self, Tense};
use super::{decisions, fault_descriptions, message_label, values::ValueNames};
use crate::english;
use crate::lab::session::milestone::MilestoneEvent;
use crate::lab::{Names, Session};
use crate::oracles::display_names;
use crate::protocols::mesh::WORK_TIMER;
use crate::protocols::message_facts::MessageFacts;
use crate::sim::event_and_timer_text::timer_title;
use crate::sim::names::Name;
use crate::sim::{
    Address, ClientReport, EventId, EventKind, Outcome, ProtocolEvent, Reaction, Record, Span,
    Terminology,
};

/// The most records that one handler is taken to write.
const EFFECTS_MAX: usize = 2_048;
/// A message leaves at most this long after its cause was handled, once the disk has synced.
const SEND_DELAY_MAX: Span = Span::millis(50);
/// The most recipients that are listed by name.
const NAMES_MAX: usize = 3;

fn cause(record: &Record) -> Option<EventId> {
    record.because.first().map(|cause| cause.id())
}

/// Returns what the node of `record` was handling when it wrote that record.
fn trigger<'a>(session: &'a Session, record: &'a Record) -> &'a Record {
    let is_effect = matches!(
        record.what,
        EventKind::Noted(_) | EventKind::Sent { .. } | EventKind::Saved { .. } | EventKind::Call(_)
    );
    let own = cause(record).filter(|_| is_effect).and_then(|id| session.record(id));
    own.filter(|it| (it.who, it.at) == (record.who, record.at)).unwrap_or(record)
}

/// Returns how much an event says about a protocol. The lowest rank is told first.
fn rank(who: Address, event: &ProtocolEvent) -> Option<u8> {
    match event {
        ProtocolEvent::Voted { candidate, .. } if *candidate == who => None,
        ProtocolEvent::Restored(_) | ProtocolEvent::Found(_) | ProtocolEvent::Other(..) => None,
        ProtocolEvent::Voted { .. } => Some(0),
        ProtocolEvent::Suspects(_) | ProtocolEvent::Trusts(_) => Some(2),
        ProtocolEvent::Appended { .. } | ProtocolEvent::Contained { .. } => Some(3),
        _ => Some(1),
    }
}

/// Describes the main thing that a handler did, as a phrase that follows the node's name.
fn deed(who: Address, effects: &[&Record], terms: &Terminology) -> Option<String> {
    let events = effects.iter().filter_map(|record| match &record.what {
        EventKind::Noted(event) => Some((rank(who, event)?, *record, event)),
        _ => None,
    });
    // Of two changes of role, the later one holds.
    let (_, record, event) = events.rev().min_by_key(|(rank, ..)| *rank)?;
    if let ProtocolEvent::Role { role, epoch } = event {
        return Some(format!("becomes {}{}", terms.role(*role), terms.within(*epoch)));
    }
    let sentence = trace_record::sentence(record, terms, Tense::Present);
    sentence.strip_prefix(&format!("{who} ")).map(str::to_owned)
}

/// Describes the first kind of message that a handler sent.
fn sending(effects: &[&Record], values: &ValueNames) -> Option<String> {
    let sent = effects.iter().filter_map(|record| match &record.what {
        EventKind::Sent { to, detail } => Some((*to, detail)),
        _ => None,
    });
    let (_, first) = sent.clone().next()?;
    let name = message_label::name(first);
    let alike = sent.filter(|it| message_label::name(it.1) == name);
    let mut recipients: Vec<Address> = alike.map(|it| it.0).collect();
    recipients.dedup();
    let recipients = fault_descriptions::names(&recipients, NAMES_MAX);
    Some(match first.answers() {
        Some(Outcome::Redirect(Some(other))) => format!("redirects {recipients} to {other}"),
        Some(_) => {
            let [response, _] = message_label::both_names(first, None, values);
            format!("responds \"{response}\" to {recipients}")
        }
        None if name.contains(' ') => format!("sends \"{name}\" to {recipients}"),
        None => format!("sends {name} to {recipients}"),
    })
}

/// Lists what a node did in handling `trigger`.
pub(super) fn effects<'a>(session: &'a Session, trigger: &Record) -> Vec<&'a Record> {
    let later = (trigger.id.0 + 1..session.next_record().0).take(EFFECTS_MAX);
    let later = later.map_while(|id| session.record(EventId(id)));
    let is_effect = |it: &&Record| {
        let is_at_once = it.at == trigger.at && !matches!(it.what, EventKind::Fired { .. });
        it.who == trigger.who
            && cause(it) == Some(trigger.id)
            && (is_at_once || matches!(it.what, EventKind::Sent { .. }))
    };
    later.take_while(|it| it.at.since(trigger.at) <= SEND_DELAY_MAX).filter(is_effect).collect()
}

/// Returns a result for which neither a message's name nor the reaction to it accounts, after its reason.
fn unseen_reason<'a>(
    session: &Session,
    arrival: &Record,
    reaction: Reaction,
    effects: &[&'a Record],
) -> Option<(String, &'a Record)> {
    let EventKind::Delivered { detail, .. } = &arrival.what else { return None };
    let reason = |result: &Record| match result.what {
        EventKind::Noted(ProtocolEvent::Decided { .. }) => match reaction {
            Reaction::NotesMatch { .. } => Some("That makes a majority".to_owned()),
            _ => Some(format!(
                "The message has commit index {}",
                MessageFacts::of(detail, None).commit_index?
            )),
        },
        EventKind::Noted(ProtocolEvent::Suspects(node) | ProtocolEvent::Buries(node)) => {
            matches!(session.cargo(cause(arrival)?)?.first, Name::Health(..))
                .then(|| format!("The message carries news of {node}"))
        }
        _ => None,
    };
    effects.iter().rev().find_map(|it| Some((reason(it)?, *it)))
}

/// Says what the receiver of a message did with it, as its handler has reported.
fn reacting(
    session: &Session,
    arrival: &Record,
    effects: &[&Record],
    values: &ValueNames,
) -> Vec<String> {
    let (Some(who), EventKind::Delivered { from, detail }, Some(reaction)) =
        (arrival.who, &arrival.what, session.reaction(arrival.id))
    else {
        return Vec::new();
    };
    let (terms, names) =
        (&session.scenario().protocol.entry().words, Names::of(session.scenario()));
    let carried = cause(arrival).and_then(|sent| session.carried_name(sent));
    let name = message_label::name(detail);
    let message = Arrival { who, from: *from, name, carried: carried.as_deref(), terms, values };
    let own = names.sentence(&message.sentence(reaction));
    let decided = effects.iter().filter_map(|it| it.decision()).next_back();
    let decided =
        decided.map(|(_, it)| names.sentence(&decisions::sentence(who, it.kind, terms, values)));

    let is_result = |it: &&&Record| match it.what {
        EventKind::Noted(ProtocolEvent::Role { role, .. }) => role.is_alone(),
        EventKind::Noted(ProtocolEvent::Decided { .. }) => {
            !matches!(reaction, Reaction::Learns { .. })
        }
        EventKind::Noted(ProtocolEvent::Prepared { .. } | ProtocolEvent::Trusts(_)) => true,
        _ => false,
    };
    let results: Vec<&Record> = effects.iter().filter(is_result).copied().collect();
    let sends = sending(effects, values).filter(|_| !reaction.implies_its_message());
    let deeds: Vec<String> = deed(who, &results, terms).into_iter().chain(sends).collect();
    let then = |count: usize| format!("It {}.", english::list(&deeds[..count], "and"));
    match decided {
        _ if matches!(reaction, Reaction::Refuses { .. }) => {
            [own].into_iter().chain(decided).collect()
        }
        // The count is on the screen, and the decision says its result.
        Some(decided) if matches!(reaction, Reaction::Counts { .. }) && results.is_empty() => {
            vec![decided]
        }
        Some(decided) if results.is_empty() => vec![format!("{own} {decided}"), decided, own],
        Some(decided) => vec![format!("{decided} {}", then(1)), decided],
        None if let Some((reason, result)) = unseen_reason(session, arrival, reaction, effects)
            && let Some(deed) = deed(who, &[result], terms) =>
        {
            vec![
                format!("{own} {reason}, so it {deed}."),
                format!("{own} It {deed}."),
                format!("{who} {deed}."),
            ]
        }
        None => {
            let whole = (1..=deeds.len()).rev().map(|count| format!("{own} {}", then(count)));
            let result = deed(who, &results, terms).map(|deed| format!("{who} {deed}."));
            whole.chain(result).chain([own.clone()]).collect()
        }
    }
}

/// Describes an event that is complete in itself, such as a fault or the end of a request.
pub(super) fn describe_alone(session: &Session, record: &Record, terms: &Terminology) -> String {
    let fault = |id| {
        let (fault, stage) = session.faults().into_iter().find(|(it, _)| it.id == id)?;
        Some(format!("{id}: {}", fault_descriptions::describe_with_status(session, &fault, stage)))
    };
    let own = match record.what {
        EventKind::Injected(id) | EventKind::Pulled { fault: id, .. } => fault(id),
        EventKind::Client(ClientReport::GaveUp { call, op }) => {
            Some(format!("{} gives up on its request ({op})", call.client))
        }
        EventKind::Client(ClientReport::Returned {
            call,
            op,
            outcome: Outcome::Busy | Outcome::Refused,
        }) => Some(format!("{} learns that its request ({op}) was rejected", call.client)),
        EventKind::Client(ClientReport::Returned { call, op, .. }) => {
            let own = session.milestones().rev().skip_while(|it| it.record > record.id);
            let verdict =
                own.take_while(|it| it.record == record.id).find_map(|it| match it.what {
                    MilestoneEvent::Found(property, ..) => {
                        Some(display_names::for_property(property))
                    }
                    _ => None,
                });
            let verdict = verdict.map(|it| format!(": {}", it.violation)).unwrap_or_default();
            Some(format!("{} gets a response ({op}){verdict}", call.client))
        }
        _ => None,
    };
    own.unwrap_or_else(|| trace_record::sentence(record, terms, Tense::Present))
}

/// Describes the step in which `record` was written. Returns alternatives, the longest first.
pub(crate) fn narrate(session: &Session, record: &Record) -> Vec<String> {
    let values = ValueNames::of_run(session);
    alternatives(session, record, &values).iter().map(|it| values.rename(it)).collect()
}

fn alternatives(session: &Session, record: &Record, values: &ValueNames) -> Vec<String> {
    let (terms, trigger) = (&session.scenario().protocol.entry().words, trigger(session, record));
    let mut effects = effects(session, trigger);
    effects.extend(matches!(trigger.what, EventKind::Noted(_)).then_some(trigger));
    let alone = || vec![format!("{}.", describe_alone(session, record, terms))];
    let Some(who) = trigger.who else { return alone() };
    let reacted = reacting(session, trigger, &effects, values);
    let has_services = session.scenario().services().is_some();
    let opening = match &trigger.what {
        EventKind::Fired { timer: WORK_TIMER } if has_services => {
            Some(format!("{who} finishes its own work on a request"))
        }
        EventKind::Delivered { from, detail } if has_services && detail.asks().is_some() => {
            Some(format!("{who} receives a request from {from}"))
        }
        EventKind::Fired { timer } => Some(format!("{who}'s {} expires", timer_title(timer))),
        EventKind::Delivered { from, detail } if (session.facts().is_granted_vote)(detail) => {
            Some(format!("{who} receives the vote of {from}"))
        }
        EventKind::Delivered { from, detail } => {
            let request = detail.asks().map(|op| format!("a request ({op})"));
            let name = request.as_deref().unwrap_or(message_label::noun(detail));
            Some(format!("{who} receives {name} from {from}"))
        }
        _ => None,
    };
    let deeds: Vec<String> =
        deed(who, &effects, terms).into_iter().chain(sending(&effects, values)).collect();
    // A decision has its reason, which says more than the event that prompted it.
    let mut decisions = effects.iter().filter_map(|it| it.decision());
    let decided = decisions.rfind(|(_, it)| !it.kind.is_routine() || deeds.len() < 2);
    let decided = decided.map(|(who, it)| {
        Names::of(session.scenario()).sentence(&decisions::sentence(who, it.kind, terms, values))
    });
    let told = (1..=deeds.len()).rev().map(|count| english::list(&deeds[..count], "and"));
    let short = deeds.first().map(|deed| format!("{who} {deed}."));
    let others = match opening {
        Some(opening) => {
            let full = told.map(|deeds| format!("{opening}; it {deeds}."));
            full.chain(short).chain([format!("{opening}.")]).collect()
        }
        None if deeds.is_empty() || matches!(record.what, EventKind::Life(_)) => alone(),
        None => told.map(|deeds| format!("{who} {deeds}.")).collect(),
    };
    reacted.into_iter().chain(decided).chain(others).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::read_scenario;
    use crate::lab::trace_queries::key_events;
    use crate::sim::Instant;

    /// Steps through a run as the step key does, and returns what each step says.
    fn steps(text: &str) -> Vec<String> {
        let scenario = read_scenario("t", text).unwrap_or_else(|report| panic!("{report}"));
        let (end, mut session, mut said) =
            (Instant(scenario.until.0), Session::new(scenario, 1), Vec::new());
        let mut first = session.next_record();
        while !session.advance_to(end, 1) {
            said.extend(
                key_events::newest_since(&session, first).map(|it| narrate(&session, it).remove(0)),
            );
            first = session.next_record();
        }
        said
    }

    #[test]
    fn the_step_that_adopts_a_value_says_why() {
        let said = steps(
            r#"Scenario(title: "t", protocol: Paxos(), nodes: 3, network: (latency: Fixed("10ms")),
            workload: Register(clients: 2, rate_per_second: 2, keys: 1, reads_percent: 0, retry: Never),
            faults: [(id: "a", at: "910ms", fault: ChannelOmission(from: Node("n2"), to: Node("n3"), rate: 1.0)),
                     (id: "b", at: "930ms", fault: CrashStop(node: Node("n2")))], until: "2s")"#,
        );
        let adopts = "n1 has accepted A, so n3 must propose A instead of B.";
        assert!(said.iter().any(|it| it == adopts), "{said:#?}");
    }

    #[test]
    fn a_scripted_value_is_called_by_its_letter() {
        let said = steps(
            r#"Scenario(title: "t", protocol: QuorumStore(), nodes: 3, until: "1s",
            script: ["c1 writes k1 at n1", "c2 writes k1 at n2"])"#,
        );
        assert!(said.iter().any(|it| it.contains("stores B")), "{said:#?}");
        assert!(!said.iter().any(|it| it.contains("= 1")), "{said:#?}");
    }

    #[test]
    fn the_step_that_truncates_a_log_names_the_entries() {
        let said = steps(
            r#"Scenario(title: "t", protocol: Raft(), nodes: 3, until: "2500ms", faults: [
            (id: "a", at: "1s", until: "2s", fault: Partition(kind: Complete, isolate: Leader))])"#,
        );
        assert!(said.iter().any(|it| it.contains("discards its uncommitted entr")), "{said:#?}");
    }
}
