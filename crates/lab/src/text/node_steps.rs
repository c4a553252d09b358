//! Says what a node was handling in one step, and what it did about it.
//!
//! A *step* is one call of a node's handler. Its *trigger* is the trace record that was handled,
//! such as a message's arrival or a timeout. Its *effects* are the records that the handler wrote.
//!
//! A step has several descriptions, and the caller takes the first that fits. They come from three
//! sources, in this order:
//!
//! 1. The *reaction* to a message, which the handler reports: "n2 votes for n1 in term 3."
//! 2. A *decision* with its reason: "n1 learns that n3 has a higher term, so it steps down."
//! 3. The trigger and the effects: "n2 receives Prepare from n1; it sends Promise to n1."
//!
//! In the trace, `who` is the node of a record. `EventKind::Noted` is an event that the protocol
//! reports, and `EventKind::StateChanged` is a crash, pause or restart.

use faultlab_protocols::oracles::display_names;
use faultlab_protocols::protocols::mesh::WORK_TIMER;
use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::event_and_timer_text::timer_title;
use faultlab_sim::names::Name;
use faultlab_sim::{
    Address, ClientReport, DecisionKind, EventId, EventKind, FaultId, Outcome, ProtocolEvent,
    Reaction, Record, Span, Terminology,
};
use faultlab_support::english;

use super::reactions::Arrival;
use super::trace_record;
use super::{decisions, fault_descriptions, message_label, values::ValueNames};
use crate::session::milestone::MilestoneEvent;
use crate::{Names, Session};

/// The most records after a trigger that are searched for its effects.
const EFFECTS_MAX: usize = 2_048;
/// A message leaves at most this long after its cause was handled, once the disk has synced.
const SEND_DELAY_MAX: Span = Span::millis(50);
/// The most recipients that are listed by name.
const NAMES_MAX: usize = 3;

/// Describes the step in which `record` was written. Returns alternatives, the longest first.
pub fn narrate(session: &Session, record: &Record) -> Vec<String> {
    let values = ValueNames::of_run(session);
    let alternatives = match Step::containing(session, record, &values) {
        Some(step) => step.alternatives(record),
        None => vec![describe_alone(session, record)],
    };
    alternatives.iter().map(|text| values.rename(text)).collect()
}

/// One call of a node's handler.
struct Step<'a> {
    session: &'a Session,
    terms: &'a Terminology,
    values: &'a ValueNames,
    node: Address,
    trigger: &'a Record,
    effects: Vec<&'a Record>,
}

/// Something that a node did, and a reason that the name of the message does not reveal.
struct ExplainedAction {
    reason: String,
    action: String,
}

impl<'a> Step<'a> {
    /// Finds the step in which `record` was written. Returns `None` if it belongs to no node.
    fn containing(
        session: &'a Session,
        record: &'a Record,
        values: &'a ValueNames,
    ) -> Option<Step<'a>> {
        let trigger = trigger(session, record);
        let node = trigger.who?;
        let mut effects = effects(session, trigger);
        // A protocol event with no trigger in the trace stands in as its own trigger. Count it as
        // an effect too, so that it is described.
        if matches!(trigger.what, EventKind::Noted(_)) {
            effects.push(trigger);
        }
        Some(Step { session, terms: terminology(session), values, node, trigger, effects })
    }

    /// Lists the descriptions from all three sources. `record` is the one that was asked about.
    fn alternatives(&self, record: &Record) -> Vec<String> {
        let actions: Vec<String> =
            [self.main_event(&self.effects), self.sent_messages()].into_iter().flatten().collect();

        let mut alternatives = self.describe_reaction();

        // Take the last decision, because its reason says more than the trigger does. Skip routine
        // decisions, which a healthy cluster makes all the time, if the step has both a protocol
        // event and sent messages to describe.
        let has_both_actions = actions.len() >= 2;
        let decision = self.decisions().rfind(|kind| !kind.is_routine() || !has_both_actions);
        if let Some(decision) = decision {
            let names = Names::of(self.session.scenario());
            alternatives.push(self.describe_decision(decision, &names));
        }

        alternatives.extend(self.describe_trigger_and_actions(record, &actions));
        alternatives
    }

    /// Describes the trigger with ever fewer of the `actions`, so that the sentences get shorter.
    fn describe_trigger_and_actions(&self, record: &Record, actions: &[String]) -> Vec<String> {
        let node = self.node;
        let Some(trigger) = self.describe_trigger() else {
            // The trigger is neither a timeout nor a message, so it needs no mention.
            let is_process_change = matches!(record.what, EventKind::StateChanged(_));
            if is_process_change || actions.is_empty() {
                return vec![describe_alone(self.session, record)];
            }
            return ever_shorter_lists(actions).map(|list| format!("{node} {list}.")).collect();
        };

        let mut sentences: Vec<String> =
            ever_shorter_lists(actions).map(|list| format!("{trigger}; it {list}.")).collect();
        if let Some(action) = actions.first() {
            sentences.push(format!("{node} {action}."));
        }
        sentences.push(format!("{trigger}."));
        sentences
    }

    /// Describes the trigger, if it is a timeout or the arrival of a message.
    fn describe_trigger(&self) -> Option<String> {
        let Step { session, node, .. } = *self;
        let is_service_graph = session.scenario().is_service_graph();
        Some(match &self.trigger.what {
            EventKind::Fired { timer: WORK_TIMER } if is_service_graph => {
                format!("{node} finishes its own work on a request")
            }
            EventKind::Fired { timer } => format!("{node}'s {} expires", timer_title(timer)),
            EventKind::Delivered { from, detail: message } => {
                let request = message.requested_op();
                if is_service_graph && request.is_some() {
                    format!("{node} receives a request from {from}")
                } else if (session.facts().is_granted_vote)(message) {
                    format!("{node} receives the vote of {from}")
                } else if let Some(op) = request {
                    format!("{node} receives a request ({op}) from {from}")
                } else {
                    format!("{node} receives {} from {from}", message_label::noun(message))
                }
            }
            _ => return None,
        })
    }

    /// Says what the node did with a message, as its handler has reported. Returns no alternatives
    /// if there is no such report.
    fn describe_reaction(&self) -> Vec<String> {
        let Step { session, terms, values, node, trigger, .. } = *self;
        let EventKind::Delivered { from, detail: message } = &trigger.what else {
            return Vec::new();
        };
        let Some(reaction) = session.reaction(trigger.id) else { return Vec::new() };

        let carried = cause(trigger).and_then(|sent| session.carried_name(sent));
        let arrival = Arrival {
            receiver: node,
            from: *from,
            name: message_label::name(message),
            carried: carried.as_deref(),
            terms,
            values,
        };
        let names = Names::of(session.scenario());
        let text = names.sentence(&arrival.sentence(reaction));

        match self.decisions().next_back() {
            Some(decision) => {
                self.reaction_and_decision(reaction, text, self.describe_decision(decision, &names))
            }
            None => self.reaction_and_actions(reaction, text),
        }
    }

    /// Combines `text`, the sentence for a reaction, with that for the decision that followed.
    fn reaction_and_decision(
        &self,
        reaction: Reaction,
        text: String,
        decision: String,
    ) -> Vec<String> {
        if matches!(reaction, Reaction::Refuses { .. }) {
            // Both sentences describe the same rejection of a stale primary, so do not join them.
            return vec![text, decision];
        }
        if let Some(result) = self.result_of(reaction) {
            return vec![format!("{decision} It {result}."), decision];
        }
        if matches!(reaction, Reaction::Counts { .. }) {
            // The reaction only counts replies towards a quorum. The screen shows that count, so
            // give just the decision that results from it.
            return vec![decision];
        }
        vec![format!("{text} {decision}"), decision, text]
    }

    /// Combines `text`, the sentence for a reaction, with what else the node did.
    fn reaction_and_actions(&self, reaction: Reaction, text: String) -> Vec<String> {
        let node = self.node;
        if matches!(reaction, Reaction::Refuses { .. }) {
            return vec![text];
        }
        if let Some(ExplainedAction { reason, action }) = self.explained_action(reaction) {
            return vec![
                format!("{text} {reason}, so it {action}."),
                format!("{text} It {action}."),
                format!("{node} {action}."),
            ];
        }

        let result = self.result_of(reaction);
        let sent = if reaction.implies_its_message() { None } else { self.sent_messages() };
        let actions: Vec<String> = [result.clone(), sent].into_iter().flatten().collect();

        let mut alternatives: Vec<String> =
            ever_shorter_lists(&actions).map(|list| format!("{text} It {list}.")).collect();
        if let Some(result) = result {
            alternatives.push(format!("{node} {result}."));
        }
        alternatives.push(text);
        alternatives
    }

    /// Describes the main result of a reaction, such as `becomes leader in term 3`.
    fn result_of(&self, reaction: Reaction) -> Option<String> {
        let results: Vec<&Record> =
            self.effects.iter().copied().filter(|effect| is_result(effect, reaction)).collect();
        self.main_event(&results)
    }

    /// Finds the last commit or suspicion whose reason the sentence for `reaction` leaves out, such
    /// as a commit index that the message carried.
    fn explained_action(&self, reaction: Reaction) -> Option<ExplainedAction> {
        for &effect in self.effects.iter().rev() {
            if let Some(reason) = self.reason_in_message(effect, reaction) {
                return Some(ExplainedAction { reason, action: self.main_event(&[effect])? });
            }
        }
        None
    }

    /// Says what in the message led to a commit or a suspicion, if `effect` is one.
    fn reason_in_message(&self, effect: &Record, reaction: Reaction) -> Option<String> {
        let EventKind::Delivered { detail: message, .. } = &self.trigger.what else { return None };
        let EventKind::Noted(event) = &effect.what else { return None };
        match event {
            ProtocolEvent::Decided { .. } if matches!(reaction, Reaction::NotesMatch { .. }) => {
                Some("That makes a majority".to_owned())
            }
            ProtocolEvent::Decided { .. } => {
                let index = MessageFacts::of(message, None).commit_index?;
                Some(format!("The message has commit index {index}"))
            }
            ProtocolEvent::Suspects(peer) | ProtocolEvent::DeclaredDead(peer) => {
                let piggybacked = self.session.cargo(cause(self.trigger)?)?;
                let is_about_health = matches!(piggybacked.first, Name::Health(..));
                is_about_health.then(|| format!("The message carries news of {peer}"))
            }
            _ => None,
        }
    }

    fn decisions(&self) -> impl DoubleEndedIterator<Item = DecisionKind> {
        self.effects
            .iter()
            .filter_map(|effect| effect.decision())
            .map(|(_, decision)| decision.kind)
    }

    fn describe_decision(&self, decision: DecisionKind, names: &Names) -> String {
        names.sentence(&decisions::sentence(self.node, decision, self.terms, self.values))
    }

    /// Describes the most important protocol event among `records`, as a phrase that follows the
    /// node's name.
    fn main_event(&self, records: &[&Record]) -> Option<String> {
        let Step { node, terms, .. } = *self;
        let ranked = records.iter().filter_map(|&record| Some((rank(node, record)?, record)));
        // Of equally ranked events take the last, because a second change of role supersedes the
        // first.
        let (_, record) = ranked.rev().min_by_key(|(rank, _)| *rank)?;

        if let EventKind::Noted(ProtocolEvent::Role { role, epoch }) = record.what {
            return Some(format!("becomes {}{}", terms.role(role), terms.within(epoch)));
        }
        // Remove the node's name. An event whose sentence starts otherwise yields no phrase.
        let sentence = trace_record::describe(record, terms);
        sentence.strip_prefix(&format!("{node} ")).map(str::to_owned)
    }

    /// Describes the first kind of message that the node sent, as a phrase that follows its name.
    fn sent_messages(&self) -> Option<String> {
        let sent = self.effects.iter().filter_map(|effect| match &effect.what {
            EventKind::Sent { to, detail: message } => Some((*to, message)),
            _ => None,
        });
        let (_, first) = sent.clone().next()?;
        let name = message_label::name(first);

        let same_kind = sent.filter(|(_, message)| message_label::name(message) == name);
        let mut addresses: Vec<Address> = same_kind.map(|(to, _)| to).collect();
        addresses.dedup();
        let recipients = fault_descriptions::names(&addresses, NAMES_MAX);

        Some(match first.answers() {
            Some(Outcome::Redirect(Some(other))) => format!("redirects {recipients} to {other}"),
            Some(_) => {
                let response = message_label::both_names(first, None, self.values).full;
                format!("responds \"{response}\" to {recipients}")
            }
            None if name.contains(' ') => format!("sends \"{name}\" to {recipients}"),
            None => format!("sends {name} to {recipients}"),
        })
    }
}

/// Returns the record that the node of `record` was handling when it wrote it, or else `record`.
fn trigger<'a>(session: &'a Session, record: &'a Record) -> &'a Record {
    let is_effect = matches!(
        record.what,
        EventKind::Noted(_) | EventKind::Sent { .. } | EventKind::Saved { .. } | EventKind::Call(_)
    );
    if is_effect
        && let Some(parent) = cause(record).and_then(|id| session.record(id))
        && parent.who == record.who
        && parent.at == record.at
    {
        return parent;
    }
    record
}

/// Lists what a node did in handling `trigger`.
pub(super) fn effects<'a>(session: &'a Session, trigger: &Record) -> Vec<&'a Record> {
    (trigger.id.0 + 1..session.next_record().0)
        .take(EFFECTS_MAX)
        .map_while(|id| session.record(EventId(id)))
        .take_while(|record| record.at.since(trigger.at) <= SEND_DELAY_MAX)
        .filter(|record| is_effect_of(record, trigger))
        .collect()
}

fn is_effect_of(record: &Record, trigger: &Record) -> bool {
    if record.who != trigger.who || cause(record) != Some(trigger.id) {
        return false;
    }
    match record.what {
        // A message may have waited for the disk.
        EventKind::Sent { .. } => true,
        EventKind::Fired { .. } => false,
        _ => record.at == trigger.at,
    }
}

fn cause(record: &Record) -> Option<EventId> {
    record.because.first().map(|cause| cause.id())
}

/// The order in which a step's protocol events are worth mentioning, the most important first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Vote,
    /// Any event without a rank of its own, such as a commit or a change of role.
    Ordinary,
    /// The start or the end of a suspicion.
    Suspicion,
    /// An appended log entry, or an error that a mechanism has contained.
    Minor,
}

/// Ranks a protocol event at `node`. Returns `None` for a record that is not worth mentioning.
fn rank(node: Address, record: &Record) -> Option<Rank> {
    let EventKind::Noted(event) = &record.what else { return None };
    match event {
        // A candidate's vote for itself goes without saying.
        ProtocolEvent::Voted { candidate, .. } => (*candidate != node).then_some(Rank::Vote),
        ProtocolEvent::Restored(_) | ProtocolEvent::Found(_) | ProtocolEvent::Other(..) => None,
        ProtocolEvent::Suspects(_) | ProtocolEvent::Trusts(_) => Some(Rank::Suspicion),
        ProtocolEvent::Appended { .. } | ProtocolEvent::Contained { .. } => Some(Rank::Minor),
        _ => Some(Rank::Ordinary),
    }
}

/// Returns whether an effect is a result that is worth adding to the sentence for `reaction`.
fn is_result(effect: &Record, reaction: Reaction) -> bool {
    let EventKind::Noted(event) = &effect.what else { return false };
    match event {
        // The node becomes leader or primary.
        ProtocolEvent::Role { role, .. } => role.is_leader_or_primary(),
        // The sentence for `Learns` already says that the value is chosen.
        ProtocolEvent::Decided { .. } => !matches!(reaction, Reaction::Learns { .. }),
        ProtocolEvent::Prepared { .. } | ProtocolEvent::Trusts(_) => true,
        _ => false,
    }
}

/// Lists fewer and fewer of `actions`: `a and b`, and then `a`.
fn ever_shorter_lists(actions: &[String]) -> impl Iterator<Item = String> {
    (1..=actions.len()).rev().map(|count| english::list(&actions[..count], "and"))
}

/// Describes an event that is complete in itself, such as a fault or the end of a request.
fn describe_alone(session: &Session, record: &Record) -> String {
    let special = match &record.what {
        EventKind::Injected(id) | EventKind::PrimitiveApplied { fault: id, .. } => {
            describe_fault(session, *id)
        }
        EventKind::Client(report) => describe_request_end(session, record.id, report),
        _ => None,
    };
    let text = special.unwrap_or_else(|| trace_record::describe(record, terminology(session)));
    format!("{text}.")
}

fn describe_fault(session: &Session, id: FaultId) -> Option<String> {
    let (fault, status) = session.faults().into_iter().find(|(fault, _)| fault.id == id)?;
    Some(format!("{id}: {}", fault_descriptions::describe_with_status(session, &fault, status)))
}

/// Says how a request ended, if `report` is the end of one. `id` is the report's record.
fn describe_request_end(session: &Session, id: EventId, report: &ClientReport) -> Option<String> {
    Some(match report {
        ClientReport::Abandoned { call, op } => {
            format!("{} gives up on its request ({op})", call.client)
        }
        ClientReport::Returned { call, op, outcome: Outcome::Busy | Outcome::Refused } => {
            format!("{} learns that its request ({op}) was rejected", call.client)
        }
        ClientReport::Returned { call, op, .. } => {
            let response = format!("{} gets a response ({op})", call.client);
            match violation_at(session, id) {
                Some(violation) => format!("{response}: {violation}"),
                None => response,
            }
        }
        _ => return None,
    })
}

/// Names the violation that an oracle found at a record, if any: `stale read`.
fn violation_at(session: &Session, id: EventId) -> Option<&'static str> {
    session
        .milestones()
        .rev()
        .skip_while(|milestone| milestone.record > id)
        .take_while(|milestone| milestone.record == id)
        .find_map(|milestone| match milestone.event {
            MilestoneEvent::Found(property, ..) => {
                Some(display_names::for_property(property).violation)
            }
            _ => None,
        })
}

fn terminology(session: &Session) -> &Terminology {
    &session.scenario().protocol.entry().terminology
}

#[cfg(test)]
mod tests {
    use faultlab_sim::Instant;

    use super::*;
    use crate::read_scenario;
    use crate::trace_queries::key_events;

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
