//! Export of a run's trace and client history as JSON Lines.
//!
//! The run is replayed from its inputs, so the export includes records that a long session has
//! already discarded. The replay must produce the same digest.

use std::fmt::Write;
use std::ops::ControlFlow;
use std::path::Path;

use serde_json::{Map, Value, json};

use super::control_characters::escaped_json;
use crate::cli::files;
use crate::cli::{CliError, Result};
use crate::lab::text::trace_record;
use crate::lab::{Session, Trial};
use crate::sim::Decision;
use crate::sim::{
    Address, CallEvent, CallFailure, CallId, CausalParent, ClientReport, DropReason, EventKind,
    InstanceEvent, MessageSummary, Op, Outcome, ProbeFailure, ProbeKind, ProtocolEvent, Record,
    TraceLevel,
};

/// Writes the trace of a run to one file and its client history to another.
pub fn write(session: &Session, trace: Option<&Path>, history: Option<&Path>) -> Result<()> {
    let (mut records, mut calls) = (String::new(), String::new());
    let mut take = |record: &Record| {
        if trace.is_some() {
            let mut json = record_json(record);
            if record.decision().is_some() {
                json["text"] = json!(trace_record::describe(
                    record,
                    &session.scenario().protocol.entry().words
                ));
            }
            write_json_line(&mut records, &json);
        }
        if let (Some(_), EventKind::Client(note)) = (history, &record.what)
            && let Some(entry) = history_entry(record, note)
        {
            write_json_line(&mut calls, &entry);
        }
    };
    let journal = session.journal().to_vec();
    let keep = if trace.is_some() { TraceLevel::Everything } else { TraceLevel::Milestones };
    let mut again = Trial::with(session.scenario(), session.seed(), journal, keep);
    again.run(session.clock(), |record, _| {
        take(record);
        ControlFlow::Continue(())
    });
    if again.world().digest() != session.digest() {
        let moves = session.position().moves;
        return Err(CliError::from(format!(
            "the run is not deterministic: it diverged before event {moves}"
        )));
    }
    for (path, lines) in [(trace, records), (history, calls)] {
        if let Some(path) = path {
            files::write_out(path, &escaped_json(&lines))?;
        }
    }
    Ok(())
}

fn write_json_line(out: &mut String, value: &Value) {
    let _ = writeln!(out, "{value}");
}

fn record_json(record: &Record) -> Value {
    let because = |because: &CausalParent| match because {
        CausalParent::Of(id) => json!({ "of": id.0 }),
        CausalParent::LackOf(id) => json!({ "lack_of": id.0 }),
    };
    let (what, mut fields) = of_event_kind(&record.what);
    fields.insert("id".to_owned(), json!(record.id.0));
    fields.insert("at_us".to_owned(), json!(record.at.0));
    fields.insert("who".to_owned(), json!(record.who.map(|who| who.to_string())));
    let causes: Vec<Value> = record.because.iter().map(because).collect();
    fields.insert("because".to_owned(), Value::Array(causes));
    fields.insert("what".to_owned(), json!(what));
    Value::Object(fields)
}

fn fields<'a>(pairs: impl IntoIterator<Item = (&'a str, Value)>) -> Map<String, Value> {
    pairs.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

fn of_event_kind(what: &EventKind) -> (&'static str, Map<String, Value>) {
    let message = |name: &str, who: String, summary: &MessageSummary| {
        let values = summary.kind.fields.iter().zip(summary.values);
        let values: Map<String, Value> =
            values.map(|(name, value)| ((*name).to_owned(), json!(value))).collect();
        fields([
            (name, json!(who)),
            ("message", json!(summary.kind.name)),
            ("values", Value::Object(values)),
        ])
    };
    match what {
        EventKind::Booted => ("booted", Map::new()),
        EventKind::Sent { to, detail: summary } => ("sent", message("to", to.to_string(), summary)),
        EventKind::Delivered { from, detail: summary } => {
            ("delivered", message("from", from.to_string(), summary))
        }
        EventKind::Withheld { from, detail: summary, why } => {
            let mut withheld = message("from", from.to_string(), summary);
            withheld.insert("why".to_owned(), json!(of_drop_reason(*why)));
            ("withheld", withheld)
        }
        EventKind::Fired { timer } => ("fired", fields([("timer", json!(timer))])),
        EventKind::Saved { ticket } => ("saved", fields([("ticket", json!(ticket))])),
        EventKind::Synced { ticket } => ("synced", fields([("ticket", json!(ticket))])),
        EventKind::Forgot { writes } => ("forgot", fields([("writes", json!(writes))])),
        EventKind::Corrupted { spot } => {
            let place = json!(spot.words());
            ("corrupted", fields([("place", place)]))
        }
        EventKind::Noted(note) => of_protocol_event(note),
        EventKind::Client(note) => client_event_fields(note),
        EventKind::Call(event) => of_call_event(*event),
        EventKind::Life(process_state) => ("life", fields([("life", json!(process_state.word()))])),
        EventKind::Injected(fault) => ("injected", fields([("fault", json!(fault.to_string()))])),
        EventKind::Pulled { fault, lever: primitive } => {
            let primitive = json!(format!("{primitive:?}"));
            ("pulled", fields([("fault", json!(fault.to_string())), ("lever", primitive)]))
        }
        EventKind::Healed(fault) => ("healed", fields([("fault", json!(fault.to_string()))])),
        EventKind::Switched { switch, on } => {
            ("switched", fields([("switch", json!(switch)), ("on", json!(on))]))
        }
    }
}

fn of_drop_reason(why: DropReason) -> String {
    match why {
        DropReason::Network => "lost by the network".to_owned(),
        DropReason::Congested => "network full".to_owned(),
        DropReason::Fault(fault) => format!("taken by {fault}"),
        DropReason::Down => "receiver down".to_owned(),
        DropReason::Overflow => "inbox full".to_owned(),
        DropReason::Checksum => "broken on its way".to_owned(),
        DropReason::LinkDown => "link down".to_owned(),
        DropReason::Shed => "shed".to_owned(),
        DropReason::Expired => "dropped, nobody waited any more".to_owned(),
        DropReason::Unsent => "sender crashed before it was sent".to_owned(),
    }
}

fn of_protocol_event(note: &ProtocolEvent) -> (&'static str, Map<String, Value>) {
    match note {
        ProtocolEvent::Role { role, epoch } => {
            ("role", fields([("role", json!(role.word())), ("epoch", json!(epoch))]))
        }
        ProtocolEvent::Voted { epoch, candidate } => {
            let candidate = json!(candidate.to_string());
            ("voted", fields([("epoch", json!(epoch)), ("candidate", candidate)]))
        }
        ProtocolEvent::Appended { slot, entry } => ("appended", slot_fields(*slot, *entry)),
        ProtocolEvent::Truncated { from } => ("truncated", fields([("from", json!(from))])),
        ProtocolEvent::Restored(log) => ("restored", fields([("entries", json!(log.len()))])),
        ProtocolEvent::Prepared { slot, entry } => ("prepared", slot_fields(*slot, *entry)),
        ProtocolEvent::Decided { slot, entry } => ("decided", slot_fields(*slot, *entry)),
        ProtocolEvent::Holds(held) => ("holds", stored_version_fields(held)),
        ProtocolEvent::Found(copies) => ("found", fields([("copies", json!(copies.len()))])),
        ProtocolEvent::Overloaded { waiting } => {
            ("overloaded", fields([("waiting", json!(waiting))]))
        }
        ProtocolEvent::Taken { connections, waiting } => {
            ("taken", fields([("connections", json!(connections)), ("waiting", json!(waiting))]))
        }
        ProtocolEvent::Impaired { by } => ("impaired", fields([("by", json!(by))])),
        ProtocolEvent::Mended { by } => ("mended", fields([("by", json!(by))])),
        ProtocolEvent::Relieved => ("relieved", Map::new()),
        ProtocolEvent::Repairs => ("repairs", Map::new()),
        ProtocolEvent::Instance(event) => of_instance_event(*event),
        ProtocolEvent::Suspects(about) => {
            ("suspects", fields([("about", json!(about.to_string()))]))
        }
        ProtocolEvent::Trusts(about) => ("trusts", fields([("about", json!(about.to_string()))])),
        ProtocolEvent::Buries(about) => ("buries", fields([("about", json!(about.to_string()))])),
        ProtocolEvent::Stored { epoch } => ("stored", fields([("epoch", json!(epoch))])),
        ProtocolEvent::TransactionBegan { transaction, participants } => {
            let participants = ("participants", json!(participants));
            ("began", transaction_fields(*transaction, participants))
        }
        ProtocolEvent::TransactionVoted { transaction, yes } => {
            ("voted", transaction_fields(*transaction, ("yes", json!(yes))))
        }
        ProtocolEvent::TransactionEnded { transaction, commit } => {
            ("ended", transaction_fields(*transaction, ("commit", json!(commit))))
        }
        ProtocolEvent::Contained { by, from } => {
            ("contained", fields([("by", json!(by)), ("from", json!(from.to_string()))]))
        }
        ProtocolEvent::Accuses { culprit, slot, proof } => {
            let culprit = json!(culprit.to_string());
            let proof = [("culprit", culprit), ("slot", json!(slot)), ("proof", json!(proof))];
            ("accuses", fields(proof))
        }
        ProtocolEvent::Other(name, numbers) => {
            ("noted", fields([("note", json!(name)), ("numbers", json!(numbers))]))
        }
    }
}

/// Returns the stable JSON name of the reason that a call between services failed.
pub(super) const fn failure_id(why: CallFailure) -> &'static str {
    match why {
        CallFailure::Timeout => "timeout",
        CallFailure::Deadline => "deadline",
        CallFailure::PoolTimeout => "pool_timeout",
        CallFailure::BreakerOpen => "breaker_open",
        CallFailure::NoInstance => "no_instance",
        CallFailure::Refused => "refused",
        CallFailure::ConnectionLimit => "connection_limit",
        CallFailure::Overloaded => "overloaded",
        CallFailure::Error => "error",
    }
}

fn of_call_event(event: CallEvent) -> (&'static str, Map<String, Value>) {
    let of = |service: Address| ("service", json!(service.to_string()));
    match event {
        CallEvent::Failed { service, instance, why } => {
            let instance = ("instance", json!(instance.map(|it| it.to_string())));
            ("attempt_failed", fields([of(service), instance, ("why", json!(failure_id(why)))]))
        }
        CallEvent::Hedged { service } => ("hedged", fields([of(service)])),
        CallEvent::FellBack { from, to } => {
            ("fell_back", fields([of(from), ("fallback", json!(to.to_string()))]))
        }
        CallEvent::Skipped { service } => ("skipped", fields([of(service)])),
        CallEvent::Expired => ("expired", Map::new()),
        CallEvent::ProbeFailed { probe, why } => {
            let mut all = of_probe_failure(why);
            let probe = if probe == ProbeKind::Liveness { "liveness" } else { "readiness" };
            all.insert("probe".to_owned(), json!(probe));
            ("probe_failed", all)
        }
        CallEvent::Enqueued { backlog } => ("enqueued", fields([("backlog", json!(backlog))])),
        CallEvent::Requeued => ("requeued", Map::new()),
        CallEvent::Acknowledged { backlog, age } => {
            ("acknowledged", fields([("backlog", json!(backlog)), ("age_us", json!(age.0))]))
        }
        CallEvent::DeadLettered => ("dead_lettered", Map::new()),
        CallEvent::Decision(Decision { request, .. }) => {
            let request = request.map(|(client, serial)| format!("{client}#{serial}"));
            ("decision", fields([("request", json!(request))]))
        }
    }
}

fn of_instance_event(event: InstanceEvent) -> (&'static str, Map<String, Value>) {
    match event {
        InstanceEvent::Standby => ("standby", Map::new()),
        InstanceEvent::Added { replicas } => ("added", fields([("replicas", json!(replicas))])),
        InstanceEvent::Restarted(why) => ("restarted", of_probe_failure(why)),
        InstanceEvent::Starting => ("starting", Map::new()),
        InstanceEvent::Started => ("started", Map::new()),
        InstanceEvent::Promoted => ("promoted", Map::new()),
        InstanceEvent::Demoted { stranded } => ("demoted", fields([("stranded", json!(stranded))])),
        InstanceEvent::Published => ("published", Map::new()),
        InstanceEvent::Action { index } => ("action", fields([("index", json!(index))])),
    }
}

fn of_probe_failure(why: ProbeFailure) -> Map<String, Value> {
    let (why, service) = match why {
        ProbeFailure::NoWorker => ("no_worker", None),
        ProbeFailure::QueueFull => ("queue_full", None),
        ProbeFailure::Starting => ("starting", None),
        ProbeFailure::Hung => ("hung", None),
        ProbeFailure::Call(service, why) => (failure_id(why), Some(service.to_string())),
    };
    fields([("why", json!(why)), ("service", json!(service))])
}

fn stored_version_fields(held: &crate::sim::StoredVersion) -> Map<String, Value> {
    let (stamp, by) = held.version;
    let version = json!({ "stamp": stamp, "by": by.to_string() });
    fields([("key", json!(held.key)), ("value", json!(held.value)), ("version", version)])
}

fn transaction_fields(transaction: CallId, more: (&'static str, Value)) -> Map<String, Value> {
    let (call, attempt) = (json!(transaction.to_string()), json!(transaction.attempt));
    fields([("transaction", call), ("attempt", attempt), more])
}

fn client_event_fields(note: &ClientReport) -> (&'static str, Map<String, Value>) {
    let of_call = |call: &CallId| {
        [("call", json!(call.to_string())), ("attempt", json!(call.attempt))].into_iter()
    };
    let target = |node: &Address| ("node", json!(node.to_string()));
    match note {
        ClientReport::Called { call, .. } => ("called", fields(of_call(call))),
        ClientReport::Retried { call, .. } => ("retried", fields(of_call(call))),
        ClientReport::Returned { call, .. } => ("returned", fields(of_call(call))),
        ClientReport::GaveUp { call, .. } => ("gave up", fields(of_call(call))),
        ClientReport::Spared { call, .. } => ("spared", fields(of_call(call))),
        ClientReport::Circuit { call, .. } => ("circuit", fields(of_call(call))),
        ClientReport::Avoided { call, node: at, by } => {
            ("avoided", fields(of_call(call).chain([target(at), ("by", json!(by))])))
        }
        ClientReport::Saw(saw) => {
            let (took, answered) = (json!(saw.took.0), json!(saw.answered));
            ("saw", fields([target(&saw.node), ("took_us", took), ("answered", answered)]))
        }
        ClientReport::Watches { probe, within } => {
            ("watches", fields([("probe", json!(probe)), ("within_us", json!(within.0))]))
        }
        ClientReport::Judged { node: at, healthy, by } => {
            ("judged", fields([target(at), ("healthy", json!(healthy)), ("by", json!(by))]))
        }
    }
}

fn slot_fields(slot: u64, entry: crate::sim::Slot) -> Map<String, Value> {
    let (epoch, value) = (json!(entry.epoch), json!(entry.value));
    let content = json!(format!("{:016x}", entry.content));
    fields([("slot", json!(slot)), ("epoch", epoch), ("value", value), ("content", content)])
}

/// Converts the start or end of a request to a history entry, in the format described at
/// `run::Args::history`.
///
/// Checkers pair entries by process and allow only one open request per process. A client can have
/// many requests open, so each request is its own process.
fn history_entry(record: &Record, note: &ClientReport) -> Option<Value> {
    let entry = |kind: &str, call: &CallId, op: &Op, value: Option<u64>| {
        let operation = match op {
            Op::Read { .. } => "read",
            Op::Write { .. } => "write",
        };
        json!({
            "at_us": record.at.0,
            "client": call.client.to_string(),
            "process": call.to_string(),
            "type": kind,
            "operation": operation,
            "key": op.key(),
            "value": value,
        })
    };
    let written = |op: &Op| match op {
        Op::Read { .. } => None,
        Op::Write { value, .. } => Some(*value),
    };
    match note {
        ClientReport::Called { call, op } => Some(entry("invoke", call, op, written(op))),
        ClientReport::Retried { .. }
        | ClientReport::Spared { .. }
        | ClientReport::Circuit { .. }
        | ClientReport::Avoided { .. }
        | ClientReport::Saw(_)
        | ClientReport::Watches { .. }
        | ClientReport::Judged { .. } => None,
        ClientReport::Returned { call, op, outcome } => {
            let (kind, value) = match *outcome {
                Outcome::IN_PART | Outcome::OLD => ("ok", None),
                Outcome::Read(value) => ("ok", value),
                Outcome::Refused | Outcome::Busy => ("fail", written(op)),
                Outcome::Written | Outcome::Redirect(_) => ("ok", written(op)),
            };
            Some(entry(kind, call, op, value))
        }
        ClientReport::GaveUp { call, op } => Some(entry("info", call, op, written(op))),
    }
}
