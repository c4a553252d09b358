//! Describes a trace record in one sentence.

use super::durations::span;
use super::fault_descriptions::{asked_for, contained, remark};
use super::{
    client_reports, decisions, fault_primitives, message_label, service_events, values::ValueNames,
};
use crate::english;
use crate::mechanisms;
use crate::protocols::message_facts::MessageFacts;
use crate::sim::client::{JUDGEMENT, REPORT};
use crate::sim::event_and_timer_text::{format_transaction, format_value, note_text, timer_title};
use crate::sim::{
    Address, CallEvent, CallId, ClientReport, DropReason, EventKind, MessageClass, MessageSummary,
    ProcessState, ProtocolEvent, Record, Span, StoredVersion, Terminology,
};

/// The grammatical tense of a description: present for live event lists, past for lessons and
/// explanations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tense {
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
}

/// Describes a record in the present tense, without its time.
pub fn describe(record: &Record, terms: &Terminology) -> String {
    sentence(record, terms, Tense::Present)
}

/// Describes a record, without its time.
pub(crate) fn sentence(record: &Record, terms: &Terminology, tense: Tense) -> String {
    let who = record.who.map_or_else(|| "the lab".to_owned(), |who| who.to_string());
    let sentence = |present, past| format!("{who} {}", tense.pick(present, past));
    let (is, is_past) = (tense.pick("is", "was"), tense == Tense::Past);
    let kind = message_label::noun;
    match &record.what {
        EventKind::Booted => sentence("starts", "restarted"),
        EventKind::Sent { to, detail: summary } if is_past => {
            format!("{who} sent {} to {to}", kind(summary))
        }
        EventKind::Sent { to, detail: summary } => format!("{who} → {to} {}", message(summary)),
        EventKind::Delivered { from, detail: summary } if is_past => {
            format!("{} {from}→{who} arrived", kind(summary))
        }
        EventKind::Delivered { from, detail: summary } => {
            format!("{who} ← {from} {}", message(summary))
        }
        EventKind::Withheld { from, detail: summary, .. } if is_past => {
            format!("{} {from}→{who} was lost", kind(summary))
        }
        EventKind::Withheld { from, detail: summary, why } => {
            let name = message_label::name_without_value(summary, None);
            format!("message {from}→{who} {name} dropped: {}", withheld(*why))
        }
        EventKind::Fired { timer } => {
            format!("{who}'s {} {}", timer_title(timer), tense.pick("expires", "expired"))
        }
        EventKind::Saved { ticket } => {
            format!("{} #{ticket} to its disk", sentence("writes", "wrote"))
        }
        EventKind::Synced { ticket } => {
            format!("{who}'s disk {} writes up to #{ticket}", tense.pick("has synced", "synced"))
        }
        // The count of a wiped disk leaves out what was written before the node last started.
        EventKind::Forgot { .. } => format!("{who}'s disk {} data", tense.pick("loses", "lost")),
        EventKind::Corrupted { spot } => {
            format!("a bit {} {} {who}", tense.pick("flips", "flipped"), spot.words())
        }
        EventKind::Call(CallEvent::Decision(it)) => record.who.map_or_else(String::new, |who| {
            decisions::sentence(who, it.kind, terms, &ValueNames::default())
        }),
        EventKind::Call(event) => service_events::describe_call(&who, *event),
        EventKind::Noted(event) => protocol_event(&who, event, terms, tense),
        EventKind::Client(report) if is_past => client_reports::describe_in_prose(report),
        EventKind::Client(ClientReport::GaveUp { call, op }) => {
            format!("{} {op}: {}", call.client, gave_up_label(terms))
        }
        EventKind::Client(report) => match (report, report.call()) {
            (_, Some(_)) => client_reports::describe_terse(report),
            (ClientReport::Saw(_), None) => {
                format!("{who}: {}", client_reports::describe_terse(report))
            }
            // Any other report comes from a monitor. `describe_terse` omits the monitor's name, so
            // prepend it.
            (_, None) => format!("{who} {}", client_reports::describe_terse(report)),
        },
        EventKind::Life(ProcessState::Up) => format!("{who} {is} running again"),
        EventKind::Life(ProcessState::Paused) => sentence("is paused", "paused"),
        EventKind::Life(ProcessState::Down) => sentence("crashes", "crashed"),
        EventKind::Injected(fault) => format!("{fault} {is} injected"),
        EventKind::Pulled { fault, .. } if is_past => format!("{fault} took effect"),
        EventKind::Pulled { fault, lever: primitive } => {
            format!("{fault} {}", fault_primitives::effect(primitive))
        }
        EventKind::Healed(fault) => format!("{fault} {is} healed"),
        EventKind::Switched { switch, on } => describe_toggle(switch, *on, tense),
    }
}

/// Describes a feature toggle being turned on or off.
pub(crate) fn describe_toggle(switch: &str, on: bool, tense: Tense) -> String {
    let (is, state) = (tense.pick("is", "was"), if on { "on" } else { "off" });
    let turned = || format!("{} {is} switched {state}", mechanisms::setting_title(switch));
    asked_for(switch, on).map_or_else(turned, str::to_owned)
}

fn protocol_event(who: &str, event: &ProtocolEvent, terms: &Terminology, tense: Tense) -> String {
    let sentence = |present, past| format!("{who} {}", tense.pick(present, past));
    let (is, is_past) = (tense.pick("is", "was"), tense == Tense::Past);
    match event {
        ProtocolEvent::Role { role, epoch } => {
            format!("{} {}{}", sentence("is", "became"), terms.role(*role), terms.within(*epoch))
        }
        ProtocolEvent::Voted { epoch, candidate } => {
            let votes = tense.pick(terms.votes[0], terms.votes[1]);
            format!("{who} {votes} {candidate}{}", terms.within(*epoch))
        }
        ProtocolEvent::Suspects(node) => format!("{} {node}", sentence("suspects", "suspected")),
        ProtocolEvent::Trusts(node) => {
            format!("{} suspecting {node}", sentence("stops", "stopped"))
        }
        ProtocolEvent::Buries(node) => format!("{} {node} dead", sentence("declares", "declared")),
        ProtocolEvent::TransactionBegan { transaction, participants } => {
            let nodes = english::count(*participants, "node");
            format!(
                "{} {nodes} to vote on {}",
                sentence("asks", "asked"),
                format_transaction(*transaction)
            )
        }
        ProtocolEvent::TransactionVoted { transaction, yes } => {
            let vote = if *yes { "YES" } else { "NO" };
            format!("{} {vote} on {}", sentence("votes", "voted"), format_transaction(*transaction))
        }
        ProtocolEvent::TransactionEnded { transaction, commit } => {
            let ends = if *commit {
                sentence("commits", "committed")
            } else {
                sentence("aborts", "aborted")
            };
            format!("{ends} {}", format_transaction(*transaction))
        }
        ProtocolEvent::Contained { by, from } => {
            contained(who, by, *from, tense.pick("stops", "stopped"))
        }
        ProtocolEvent::Accuses { culprit, slot, proof } => {
            let proves = sentence("proves", "proved");
            format!("{proves} that {culprit} is Byzantine at height {slot}: {}", note_text(proof))
        }
        ProtocolEvent::Overloaded { waiting } => {
            format!("{who}'s queue {is} full: {waiting} waiting")
        }
        ProtocolEvent::Taken { connections, waiting } => {
            format!(
                "{who}'s connection pool {is} exhausted: {connections} in use, {waiting} waiting"
            )
        }
        ProtocolEvent::Impaired { by } => format!("{who}: {}", note_text(by)),
        ProtocolEvent::Mended { .. } => sentence("recovers", "recovered"),
        ProtocolEvent::Relieved => format!("{who} {is} no longer overloaded"),
        ProtocolEvent::Instance(event) => service_events::describe_instance_event(who, *event),
        ProtocolEvent::Repairs => sentence("repairs all faults", "rolled back all changes"),
        ProtocolEvent::Other(name, numbers) => remark(who, name, *numbers).unwrap_or_else(|| {
            let figures = if is_past { String::new() } else { format_arguments(*numbers) };
            format!("{who}: {}{figures}", note_text(name))
        }),
        ProtocolEvent::Appended { .. }
        | ProtocolEvent::Truncated { .. }
        | ProtocolEvent::Restored(_)
        | ProtocolEvent::Prepared { .. }
        | ProtocolEvent::Decided { .. }
        | ProtocolEvent::Holds(_)
        | ProtocolEvent::Found(_)
        | ProtocolEvent::Stored { .. } => format!("{who} {}", data_change(event, terms, tense)),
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
        ProtocolEvent::Truncated { from } => {
            format!(
                "{} {from}",
                tense.pick("truncates its log at slot", "truncated its log from entry")
            )
        }
        ProtocolEvent::Restored(log) => {
            format!(
                "{} a log of length {} from its disk",
                tense.pick("recovers", "recovered"),
                log.len()
            )
        }
        ProtocolEvent::Prepared { slot, .. } => {
            format!("{} a prepared certificate for entry {slot}", tense.pick("has", "had"))
        }
        ProtocolEvent::Decided { slot, .. } if is_past => {
            format!("learned that entry {slot} is committed")
        }
        ProtocolEvent::Decided { slot, .. } => terms.settles.replace('#', &slot.to_string()),
        ProtocolEvent::Holds(StoredVersion { key, value, .. }) => {
            format!("{} k{key} = {}", tense.pick("now holds", "stored"), format_value(*value))
        }
        ProtocolEvent::Found(keys) => {
            format!(
                "{} with {}",
                tense.pick("begins", "started"),
                english::count(keys.len(), "key")
            )
        }
        ProtocolEvent::Stored { epoch } => {
            format!("{} the state of epoch {epoch}", tense.pick("replicates", "replicated"))
        }
        _ => String::new(),
    }
}

/// Returns the label for a request that the client gave up on: "timed out", or "failed" in a
/// service graph, where it may also have been refused or returned an error.
pub(crate) fn gave_up_label(terms: &Terminology) -> &'static str {
    if service_events::is_service_graph(terms) { "failed" } else { "timed out" }
}

/// Describes a delivered message: `n2 received "heartbeat" from n1`.
pub(crate) fn describe_delivery(
    from: Address,
    summary: &MessageSummary,
    record: &Record,
) -> String {
    let who = record.who.map_or_else(|| "a node".to_owned(), |who| who.to_string());
    format!("{who} received \"{}\" from {from}", message_label::word(summary, None))
}

/// Describes a message by its name and first few fields. For a vote, shows the name and whether the
/// vote was granted.
pub fn message(summary: &MessageSummary) -> String {
    match summary.values {
        [node, 1, ..] if *summary.kind == JUDGEMENT => return format!("n{node} is unhealthy"),
        [node, ..] if *summary.kind == JUDGEMENT => return format!("n{node} is healthy again"),
        [node, us, ..] if *summary.kind == REPORT => {
            return format!("a request to n{node} took {}", span(Span(us)));
        }
        _ => {}
    }
    if let Some(op) = summary.asks() {
        return format!("request: {op}");
    }
    if let Some(outcome) = summary.answers() {
        return format!("response: {outcome}");
    }
    let name = message_label::word(summary, None);
    if MessageFacts::of(summary, None).is_label_complete {
        return name;
    }
    let shown = if summary.kind.nature == MessageClass::Probe { 1 } else { 3 };
    let fields = summary.kind.fields.iter().zip(summary.values).take(shown);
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
        DropReason::Unsent => "sender crashed before fsync".to_owned(),
    }
}

/// Formats the two numeric arguments of a protocol-specific event. A number that encodes a request
/// is shown as its id, such as `c2#7`. Trailing arguments that are zero are omitted.
fn format_arguments(numbers: [u64; 2]) -> String {
    let number = |number: u64| {
        let call = CallId::of_key(number).filter(|_| number > u64::from(u32::MAX));
        call.map_or_else(|| number.to_string(), |(client, serial)| format!("{client}#{serial}"))
    };
    match numbers {
        [0, 0] => String::new(),
        [one, 0] => format!(" ({})", number(one)),
        [one, two] => format!(" ({}, {})", number(one), number(two)),
    }
}

/// Makes trace text easier to read: `c3#9` becomes "c3's request 9", and milliseconds are rounded
/// up to one decimal place.
pub fn plain(text: &str) -> String {
    let word = |word: &str| {
        let end = word.trim_end_matches(|letter: char| letter.is_ascii_punctuation());
        let rest = &word[end.len()..];
        if let Some((client, call)) = end.split_once('#')
            && client.starts_with('c')
            && let call = call.split('.').next().unwrap_or_default()
            && call.parse::<u32>().is_ok()
        {
            return format!("{client}'s request {call}{rest}");
        }
        // Round up, so that a latency just over its limit is not displayed as equal to the limit.
        let millis = end.strip_suffix("ms").and_then(|_| Span::parse(end).ok());
        let rounded = millis.map(|millis| millis.0.next_multiple_of(100) as f64 / 1e3);
        rounded.map_or_else(|| word.to_owned(), |millis| format!("{millis} ms{rest}"))
    };
    text.split(' ').map(word).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocols::raft::VOTE;
    use crate::sim::trace::Causes;
    use crate::sim::{EventId, FaultId, Instant, Role};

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
                EventKind::Withheld { from: n1, detail: vote, why },
                "message n1→n3 vote granted dropped: fault F2",
            ),
            (
                EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch: 2 }),
                "n3 is leader in term 2",
            ),
            (EventKind::Life(ProcessState::Down), "n3 crashes"),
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

    #[test]
    fn plain_expands_request_ids_and_rounds_times() {
        let text = "← c3#9 was answered after 265.179ms, not within 250ms";
        let plainer = "← c3's request 9 was answered after 265.2 ms, not within 250 ms";
        assert_eq!(plain(text), plainer);
        assert_eq!(plain("took 250.004ms, SLO 250ms"), "took 250.1 ms, SLO 250 ms");
        assert_eq!(plain("n3 voted YES on c3#8.2."), "n3 voted YES on c3's request 8.");
        assert_eq!(plain("(n1#2 k1 := 3.5)"), "(n1#2 k1 := 3.5)");
    }
}
