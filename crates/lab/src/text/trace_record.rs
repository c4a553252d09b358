//! Describes a trace record in one sentence.
//!
//! The present tense is terse, for event lists: `n3 → n1 vote granted`. The past tense is prose,
//! for lessons and explanations: `n3 sent vote granted to n1`.
//!
//! A record's `who` is the node or client at which it happened, and its `what` is the event. A
//! protocol's `Terminology` supplies its own words, such as "term" or "ballot".

use faultlab_protocols::mechanisms;
use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::client::{JUDGEMENT, REPORT};
use faultlab_sim::event_and_timer_text::{
    format_duration, format_transaction, format_value, note_text, timer_title,
};
use faultlab_sim::{
    Address, CallEvent, CallId, ClientReport, DropReason, EventKind, MessageClass, MessageSummary,
    ProcessState, ProtocolEvent, Record, Span, StoredVersion, Terminology,
};
use faultlab_support::english;

use super::fault_descriptions::{contained, remark};
use super::{
    client_reports, decisions, fault_primitives, message_label, service_events, values::ValueNames,
};
use crate::session::command::describe_membership_change;

/// The grammatical tense of a description: present for live event lists, past for lessons and
/// explanations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tense {
    Present,
    Past,
}

impl Tense {
    const fn pick(self, present: &'static str, past: &'static str) -> &'static str {
        match self {
            Tense::Present => present,
            Tense::Past => past,
        }
    }

    /// Joins a subject and the verb phrase in this tense: `n1 crashes`, `n1 crashed`.
    fn clause(self, subject: &str, present: &'static str, past: &'static str) -> String {
        format!("{subject} {}", self.pick(present, past))
    }
}

/// Describes a record in the present tense, without its time.
pub fn describe(record: &Record, terms: &Terminology) -> String {
    sentence(record, terms, Tense::Present)
}

/// Describes a record, without its time.
pub fn sentence(record: &Record, terms: &Terminology, tense: Tense) -> String {
    let node = record.who.map_or_else(|| "the lab".to_owned(), |node| node.to_string());
    let is = tense.pick("is", "was");
    let is_past = tense == Tense::Past;

    match &record.what {
        EventKind::Booted => tense.clause(&node, "starts", "restarted"),
        EventKind::Sent { to, detail: summary } if is_past => {
            format!("{node} sent {} to {to}", message_label::noun(summary))
        }
        EventKind::Sent { to, detail: summary } => format!("{node} → {to} {}", message(summary)),
        EventKind::Delivered { from, detail: summary } if is_past => {
            format!("{} {from}→{node} arrived", message_label::noun(summary))
        }
        EventKind::Delivered { from, detail: summary } => {
            format!("{node} ← {from} {}", message(summary))
        }
        EventKind::Dropped { from, detail: summary, .. } if is_past => {
            format!("{} {from}→{node} was lost", message_label::noun(summary))
        }
        EventKind::Dropped { from, detail: summary, why } => {
            let name = message_label::name_without_value(summary, None);
            format!("message {from}→{node} {name} dropped: {}", withheld(*why))
        }
        EventKind::Fired { timer } => {
            format!("{node}'s {} {}", timer_title(timer), tense.pick("expires", "expired"))
        }
        EventKind::Saved { write_id } => {
            format!("{} #{write_id} to its disk", tense.clause(&node, "writes", "wrote"))
        }
        EventKind::Synced { write_id } => {
            format!("{node}'s disk {} writes up to #{write_id}", tense.pick("has synced", "synced"))
        }
        // Do not say how many writes were lost. For a wiped disk, the count would miss the writes
        // from before the node last started.
        EventKind::Forgot { .. } => format!("{node}'s disk {} data", tense.pick("loses", "lost")),
        EventKind::Missing(values) => {
            let keys = match &values[..] {
                [only] => format!("k{}", only.key),
                _ => english::count(values.len(), "key"),
            };
            format!("no node {} the last acknowledged value of {keys}", tense.pick("has", "had"))
        }
        EventKind::Corrupted { site } => {
            format!("a bit {} {} {node}", tense.pick("flips", "flipped"), site.phrase())
        }
        EventKind::Call(CallEvent::Decision(decision)) => match record.who {
            Some(node) => decisions::sentence(node, decision.kind, terms, &ValueNames::default()),
            None => String::new(),
        },
        EventKind::Call(event) => service_events::describe_call(&node, *event),
        EventKind::Noted(event) => protocol_event(&node, event, terms, tense),
        EventKind::Client(report) if is_past => client_reports::describe_in_prose(report),
        EventKind::Client(report) => client_event(&node, report, terms),
        EventKind::StateChanged(ProcessState::Up) => format!("{node} {is} running again"),
        EventKind::StateChanged(ProcessState::Paused) => tense.clause(&node, "is paused", "paused"),
        EventKind::StateChanged(ProcessState::Down) => tense.clause(&node, "crashes", "crashed"),
        EventKind::Injected(fault) => format!("{fault} {is} injected"),
        EventKind::PrimitiveApplied { fault, .. } if is_past => format!("{fault} took effect"),
        EventKind::PrimitiveApplied { fault, primitive } => {
            format!("{fault} {}", fault_primitives::effect(primitive))
        }
        EventKind::Healed(fault) => format!("{fault} {is} healed"),
        EventKind::Switched { switch, on } => describe_toggle(switch, *on, tense),
    }
}

/// Describes a feature toggle being turned on or off.
pub fn describe_toggle(switch: &str, on: bool, tense: Tense) -> String {
    if let Some(command) = describe_membership_change(switch, on) {
        return command.to_owned();
    }
    let is = tense.pick("is", "was");
    let state = if on { "on" } else { "off" };
    format!("{} {is} switched {state}", mechanisms::setting_title(switch))
}

/// Describes the report of a client or a monitor in the present tense.
fn client_event(reporter: &str, report: &ClientReport, terms: &Terminology) -> String {
    if let ClientReport::Abandoned { call, op } = report {
        return format!("{} {op}: {}", call.client, gave_up_label(terms));
    }

    let text = client_reports::describe_terse(report);
    if report.call().is_some() {
        // The text about a request names its client.
        text
    } else if matches!(report, ClientReport::Saw(_)) {
        format!("{reporter}: {text}")
    } else {
        // Any other report comes from a monitor, whose name the text omits.
        format!("{reporter} {text}")
    }
}

fn protocol_event(node: &str, event: &ProtocolEvent, terms: &Terminology, tense: Tense) -> String {
    let is = tense.pick("is", "was");
    match event {
        ProtocolEvent::Role { role, epoch } => {
            let becomes = tense.pick("is", "became");
            format!("{node} {becomes} {}{}", terms.role(*role), terms.within(*epoch))
        }
        ProtocolEvent::Voted { epoch, candidate } => {
            let [votes, voted] = terms.votes;
            format!("{node} {} {candidate}{}", tense.pick(votes, voted), terms.within(*epoch))
        }
        ProtocolEvent::Suspects(peer) => {
            format!("{node} {} {peer}", tense.pick("suspects", "suspected"))
        }
        ProtocolEvent::Trusts(peer) => {
            format!("{node} {} suspecting {peer}", tense.pick("stops", "stopped"))
        }
        ProtocolEvent::DeclaredDead(peer) => {
            format!("{node} {} {peer} dead", tense.pick("declares", "declared"))
        }
        ProtocolEvent::TransactionBegan { transaction, participants } => {
            let asks = tense.pick("asks", "asked");
            let voters = english::count(*participants, "node");
            format!("{node} {asks} {voters} to vote on {}", format_transaction(*transaction))
        }
        ProtocolEvent::TransactionVoted { transaction, yes } => {
            let votes = tense.pick("votes", "voted");
            let vote = if *yes { "YES" } else { "NO" };
            format!("{node} {votes} {vote} on {}", format_transaction(*transaction))
        }
        ProtocolEvent::TransactionEnded { transaction, commit } => {
            let commits = tense.pick("commits", "committed");
            let ends = if *commit { commits } else { tense.pick("aborts", "aborted") };
            format!("{node} {ends} {}", format_transaction(*transaction))
        }
        ProtocolEvent::Contained { by, from } => {
            contained(node, by, *from, tense.pick("stops", "stopped"))
        }
        ProtocolEvent::Accuses { culprit, slot, proof } => {
            let proves = tense.clause(node, "proves", "proved");
            format!("{proves} that {culprit} is Byzantine at height {slot}: {}", note_text(proof))
        }
        ProtocolEvent::Overloaded { waiting } => {
            format!("{node}'s queue {is} full: {waiting} waiting")
        }
        ProtocolEvent::PoolExhausted { connections, waiting } => {
            format!(
                "{node}'s connection pool {is} exhausted: {connections} in use, {waiting} waiting"
            )
        }
        ProtocolEvent::Impaired { by } => format!("{node}: {}", note_text(by)),
        ProtocolEvent::Recovered { .. } => tense.clause(node, "recovers", "recovered"),
        ProtocolEvent::OverloadCleared => format!("{node} {is} no longer overloaded"),
        ProtocolEvent::Instance(event) => service_events::describe_instance_event(node, *event),
        ProtocolEvent::Repairs => {
            tense.clause(node, "repairs all faults", "rolled back all changes")
        }
        ProtocolEvent::Other(name, numbers) => custom_event(node, name, *numbers, tense),
        ProtocolEvent::Appended { .. }
        | ProtocolEvent::Truncated { .. }
        | ProtocolEvent::Restored(_)
        | ProtocolEvent::Prepared { .. }
        | ProtocolEvent::Decided { .. }
        | ProtocolEvent::ValueStored(_)
        | ProtocolEvent::Superseded(_)
        | ProtocolEvent::Found(_)
        | ProtocolEvent::Stored { .. } => format!("{node} {}", data_change(event, terms, tense)),
    }
}

/// Describes a change to a node's log or data, as a phrase that follows the node's name.
fn data_change(event: &ProtocolEvent, terms: &Terminology, tense: Tense) -> String {
    let is_past = tense == Tense::Past;
    match event {
        ProtocolEvent::Appended { slot, .. } if is_past => format!("stored entry {slot}"),
        ProtocolEvent::Appended { slot, entry } => {
            format!("appends slot {slot}{}", terms.within(entry.epoch))
        }
        ProtocolEvent::Truncated { from } if is_past => {
            format!("truncated its log from entry {from}")
        }
        ProtocolEvent::Truncated { from } => format!("truncates its log at slot {from}"),
        ProtocolEvent::Restored(log) => {
            let recovers = tense.pick("recovers", "recovered");
            format!("{recovers} a log of length {} from its disk", log.len())
        }
        ProtocolEvent::Prepared { slot, .. } => {
            format!("{} a prepared certificate for entry {slot}", tense.pick("has", "had"))
        }
        ProtocolEvent::Decided { slot, .. } if is_past => {
            format!("learned that entry {slot} is committed")
        }
        // `decided_phrase` is the protocol's phrase for a decided entry, with `#` for its index.
        ProtocolEvent::Decided { slot, .. } => terms.decided_phrase.replace('#', &slot.to_string()),
        ProtocolEvent::ValueStored(StoredVersion { key, value, .. }) => {
            format!("{} k{key} = {}", tense.pick("now holds", "stored"), format_value(*value))
        }
        ProtocolEvent::Superseded(StoredVersion { key, .. }) => {
            format!("{} an outdated update of k{key}", tense.pick("ignores", "ignored"))
        }
        ProtocolEvent::Found(keys) => {
            let begins = tense.pick("begins", "started");
            format!("{begins} with {}", english::count(keys.len(), "key"))
        }
        ProtocolEvent::Stored { epoch } => {
            format!("{} the state of epoch {epoch}", tense.pick("replicates", "replicated"))
        }
        _ => String::new(),
    }
}

/// Describes a protocol-specific event, which has a name and two numeric arguments. Trailing
/// arguments that are zero are omitted.
fn custom_event(node: &str, name: &'static str, arguments: [u64; 2], tense: Tense) -> String {
    // A name that contains `#` is a template for the whole sentence.
    if let Some(text) = remark(node, name, arguments) {
        return text;
    }
    let text = format!("{node}: {}", note_text(name));
    if tense == Tense::Past {
        return text;
    }
    match arguments {
        [0, 0] => text,
        [first, 0] => format!("{text} ({})", format_argument(first)),
        [first, second] => {
            format!("{text} ({}, {})", format_argument(first), format_argument(second))
        }
    }
}

/// Formats a number that encodes a request as its id, such as `c2#7`, and any other as it is.
fn format_argument(number: u64) -> String {
    // A request's id has its client in the high 32 bits, so a smaller number is not an id.
    match CallId::of_key(number) {
        Some((client, serial)) if number > u64::from(u32::MAX) => format!("{client}#{serial}"),
        _ => number.to_string(),
    }
}

/// Returns the label for a request that the client gave up on: "timed out", or "failed" in a
/// service graph, where it may also have been refused or returned an error.
pub fn gave_up_label(terms: &Terminology) -> &'static str {
    if service_events::is_service_graph(terms) { "failed" } else { "timed out" }
}

/// Describes a delivered message: `n2 received "heartbeat" from n1`.
pub fn describe_delivery(from: Address, summary: &MessageSummary, record: &Record) -> String {
    let node = record.who.map_or_else(|| "a node".to_owned(), |node| node.to_string());
    format!("{node} received \"{}\" from {from}", message_label::message_name(summary, None))
}

/// Describes a message by its name and first few fields. For a vote, shows the name and whether the
/// vote was granted.
pub fn message(summary: &MessageSummary) -> String {
    // Clients and monitors exchange two messages. A `JUDGEMENT` has a node and a flag that is 1 if
    // the node is unhealthy. A `REPORT` has a node and a latency in microseconds.
    match summary.values {
        [node, 1, ..] if *summary.kind == JUDGEMENT => return format!("n{node} is unhealthy"),
        [node, ..] if *summary.kind == JUDGEMENT => return format!("n{node} is healthy again"),
        [node, micros, ..] if *summary.kind == REPORT => {
            return format!("a request to n{node} took {}", format_duration(Span(micros)));
        }
        _ => {}
    }
    if let Some(op) = summary.requested_op() {
        return format!("request: {op}");
    }
    if let Some(outcome) = summary.answers() {
        return format!("response: {outcome}");
    }

    let name = message_label::message_name(summary, None);
    if MessageFacts::of(summary, None).is_label_complete {
        return name;
    }
    let max_fields = if summary.kind.nature == MessageClass::Probe { 1 } else { 3 };
    let fields = summary.kind.fields.iter().zip(summary.values).take(max_fields);
    let fields: Vec<String> = fields.map(|(field, value)| format!("{field}={value}")).collect();
    if fields.is_empty() { name } else { format!("{name} {}", fields.join(" ")) }
}

/// Describes why a message was dropped.
pub fn withheld(why: DropReason) -> String {
    match why {
        DropReason::Network => "random packet loss".to_owned(),
        DropReason::Congested => "network congestion".to_owned(),
        DropReason::Fault(fault) => format!("fault {fault}"),
        DropReason::Down => "receiver is down".to_owned(),
        DropReason::Overflow => "receive queue is full".to_owned(),
        DropReason::Checksum => "checksum mismatch".to_owned(),
        DropReason::LinkDown => "link down".to_owned(),
        DropReason::Shed => "load shedding".to_owned(),
        DropReason::Expired => "deadline expired".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use faultlab_protocols::protocols::raft::VOTE;
    use faultlab_sim::trace::Causes;
    use faultlab_sim::{EventId, FaultId, Instant, Role};

    use super::*;

    static RAFT: Terminology = Terminology { epoch: "term", ..Terminology::NONE };

    fn record(who: u16, what: EventKind) -> Record {
        let who = Some(Address::Node(who));
        Record { at: Instant(5), id: EventId(1), who, because: Causes::new(), what }
    }

    #[test]
    fn descriptions_name_the_node_and_the_event() {
        let (n1, vote) = (Address::Node(1), MessageSummary::new(&VOTE, [3, 1, 0, 0]));
        let why = DropReason::Fault(FaultId(2));
        let cases = [
            (EventKind::Noted(ProtocolEvent::Suspects(n1)), "n3 suspects n1"),
            (EventKind::Sent { to: n1, detail: vote }, "n3 → n1 vote granted"),
            (
                EventKind::Dropped { from: n1, detail: vote, why },
                "message n1→n3 vote granted dropped: fault F2",
            ),
            (
                EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch: 2 }),
                "n3 is leader in term 2",
            ),
            (EventKind::StateChanged(ProcessState::Down), "n3 crashes"),
        ];
        for (what, text) in cases {
            assert_eq!(describe(&record(3, what), &RAFT), text);
        }
    }

    #[test]
    fn custom_event_names_requests_and_omits_zeros() {
        let remark = |numbers| {
            let what = EventKind::Noted(ProtocolEvent::Other("takes over", numbers));
            describe(&record(3, what), &RAFT)
        };
        let call = CallId { client: Address::Client(2), serial: 7, attempt: 1 };
        assert_eq!(remark([call.key(), 2]), "n3: starts the termination protocol (c2#7, 2)");
        assert_eq!(remark([4, 0]), "n3: starts the termination protocol (4)");
        assert_eq!(remark([0, 0]), "n3: starts the termination protocol");
    }

    #[test]
    fn descriptions_use_the_protocols_terminology() {
        let paxos =
            Terminology { epoch: "ballot", votes: ["promises to", ""], ..Terminology::NONE };
        let takes = |role| ProtocolEvent::Role { role, epoch: 7 };
        let voted = ProtocolEvent::Voted { epoch: 7, candidate: Address::Node(1) };
        let cases = [
            (&paxos, takes(Role::Proposer), "n3 is proposer in ballot 7"),
            (&paxos, voted, "n3 promises to n1 in ballot 7"),
            (&Terminology::NONE, takes(Role::Coordinator), "n3 is coordinator"),
        ];
        for (words, note, text) in cases {
            assert_eq!(describe(&record(3, EventKind::Noted(note)), words), text);
        }
    }
}
