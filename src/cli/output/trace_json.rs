//! Export of a run's trace and client history as JSON Lines.
//!
//! The run is replayed from its inputs, so the export includes records that a long session has
//! already discarded. The replay must produce the same digest. Users' programs read the names
//! of events and their fields, so those do not follow the names in the code.
//!
//! The trace has one object per record: its `id`, time (`at_us`), node or client (`who`), causes
//! (`because`) and event name (`what`), together with the event's own fields. The `of_*` functions
//! map each kind of event to its name and fields. The history has only the start and the end of
//! each request, for an external consistency checker.

use std::fmt::Write;
use std::ops::ControlFlow;
use std::path::Path;

use faultlab_lab::text::trace_record;
use faultlab_lab::{Session, Trial};
use faultlab_sim::{
    Address, CallEvent, CallFailure, CallId, CausalParent, ClientReport, Decision, DropReason,
    EventKind, FaultPrimitive, InstanceEvent, Lie, LieKind, MessageSummary, MissingValue, Op,
    Outcome, ProbeFailure, ProbeKind, ProtocolEvent, Record, Slot, StoredVersion, TraceLevel,
};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::control_characters::escaped_json;
use crate::cli::{CliError, Result, files};

/// Writes the trace of a run to one file and its client history to another.
pub(crate) fn write(session: &Session, trace: Option<&Path>, history: Option<&Path>) -> Result<()> {
    let mut trace_lines = String::new();
    let mut history_lines = String::new();
    let level = if trace.is_some() { TraceLevel::Everything } else { TraceLevel::Milestones };
    let mut replay =
        Trial::with(session.scenario(), session.seed(), session.journal().to_vec(), level);
    replay.run(session.clock(), |record, _| {
        if trace.is_some() {
            let _ = writeln!(trace_lines, "{}", record_json(session, record));
        }
        if history.is_some()
            && let Some(entry) = history_entry(record)
        {
            let _ = writeln!(history_lines, "{entry}");
        }
        ControlFlow::Continue(())
    });

    if replay.world().digest() != session.digest() {
        let events = session.position().steps;
        return Err(CliError::from(format!(
            "the run is not deterministic: it diverged before event {events}"
        )));
    }

    if let Some(path) = trace {
        files::write_out(path, &escaped_json(&trace_lines))?;
    }
    if let Some(path) = history {
        files::write_out(path, &escaped_json(&history_lines))?;
    }
    Ok(())
}

/// An event's name and fields, while its JSON object is being built.
struct EventJson {
    name: &'static str,
    fields: Map<String, Value>,
}

fn event(name: &'static str) -> EventJson {
    EventJson { name, fields: Map::new() }
}

impl EventJson {
    fn with(mut self, field: &str, value: impl Serialize) -> EventJson {
        self.fields.insert(field.to_owned(), json!(value));
        self
    }

    fn with_message(self, summary: &MessageSummary) -> EventJson {
        let named_values = summary.kind.fields.iter().zip(summary.values);
        let values = named_values.map(|(name, value)| ((*name).to_owned(), json!(value))).collect();
        let mut json = self.with("message", summary.kind.name);
        json.fields.insert("values".to_owned(), Value::Object(values));
        json
    }

    fn with_log_entry(self, slot: u64, entry: Slot) -> EventJson {
        self.with("slot", slot)
            .with("epoch", entry.epoch)
            .with("value", entry.value)
            .with("content", format!("{:016x}", entry.content))
    }

    fn with_stored_version(self, stored: &StoredVersion) -> EventJson {
        let (stamp, writer) = stored.version;
        self.with("key", stored.key)
            .with("value", stored.value)
            .with("version", json!({ "stamp": stamp, "by": writer.to_string() }))
    }

    fn with_request(self, request: CallId) -> EventJson {
        self.with("call", request.to_string()).with("attempt", request.attempt)
    }

    fn with_transaction(self, transaction: CallId) -> EventJson {
        self.with("transaction", transaction.to_string()).with("attempt", transaction.attempt)
    }

    fn with_service(self, service: Address) -> EventJson {
        self.with("service", service.to_string())
    }

    fn with_probe_failure(self, failure: ProbeFailure) -> EventJson {
        let (why, service) = match failure {
            ProbeFailure::NoWorker => ("no_worker", None),
            ProbeFailure::QueueFull => ("queue_full", None),
            ProbeFailure::Starting => ("starting", None),
            ProbeFailure::Hung => ("hung", None),
            ProbeFailure::Call(service, why) => (failure_id(why), Some(service.to_string())),
        };
        self.with("why", why).with("service", service)
    }
}

fn record_json(session: &Session, record: &Record) -> Value {
    let causes = record.because.iter().map(|parent| match parent {
        CausalParent::Of(id) => json!({ "of": id.0 }),
        // This event, such as a crash, may have kept an expected message from arriving.
        CausalParent::LackOf(id) => json!({ "lack_of": id.0 }),
    });

    let EventJson { name, fields } = of_event_kind(&record.what);
    let mut json = Value::Object(fields);
    json["id"] = json!(record.id.0);
    json["at_us"] = json!(record.at.0);
    json["who"] = json!(record.who.map(|address| address.to_string()));
    json["because"] = Value::Array(causes.collect());
    json["what"] = json!(name);
    // A decision's details are exported as a sentence, in the protocol's own terms.
    if record.decision().is_some() {
        let terminology = &session.scenario().protocol.entry().terminology;
        json["text"] = json!(trace_record::describe(record, terminology));
    }
    json
}

fn of_event_kind(kind: &EventKind) -> EventJson {
    match kind {
        EventKind::Booted => event("booted"),
        EventKind::Sent { to, detail } => {
            event("sent").with("to", to.to_string()).with_message(detail)
        }
        EventKind::Delivered { from, detail } => {
            event("delivered").with("from", from.to_string()).with_message(detail)
        }
        EventKind::Dropped { from, detail, why } => event("withheld")
            .with("from", from.to_string())
            .with_message(detail)
            .with("why", drop_reason(*why)),
        EventKind::Fired { timer } => event("fired").with("timer", timer),
        EventKind::Saved { write_id } => event("saved").with("ticket", write_id),
        EventKind::Synced { write_id } => event("synced").with("ticket", write_id),
        EventKind::Forgot { writes } => event("forgot").with("writes", writes),
        EventKind::Missing(values) => {
            let value =
                |missing: &MissingValue| json!({"key": missing.key, "value": missing.value});
            event("missing").with("values", values.iter().map(value).collect::<Vec<_>>())
        }
        EventKind::Corrupted { site } => event("corrupted").with("place", site.phrase()),
        EventKind::Noted(protocol_event) => of_protocol_event(protocol_event),
        EventKind::Client(report) => of_client_report(report),
        EventKind::Call(call_event) => of_call_event(*call_event),
        EventKind::StateChanged(process_state) => event("life").with("life", process_state.name()),
        EventKind::Injected(fault) => event("injected").with("fault", fault.to_string()),
        EventKind::PrimitiveApplied { fault, primitive } => {
            event("pulled").with("fault", fault.to_string()).with("lever", lever(primitive))
        }
        EventKind::Healed(fault) => event("healed").with("fault", fault.to_string()),
        EventKind::Switched { switch, on } => {
            event("switched").with("switch", switch).with("on", on)
        }
    }
}

/// Writes a primitive as JSON traces have it: like its `Debug` text, but with their own names.
fn lever(primitive: &FaultPrimitive) -> String {
    match primitive {
        FaultPrimitive::Link { from, to, impairment } => {
            format!("Link {{ from: {from:?}, to: {to:?}, fate: {impairment:?} }}")
        }
        FaultPrimitive::Omit { node, direction, rate } => {
            format!("Omit {{ node: {node:?}, way: {direction:?}, rate: {rate:?} }}")
        }
        FaultPrimitive::Disk { node, durability } => {
            format!("Disk {{ node: {node:?}, mood: {durability:?} }}")
        }
        FaultPrimitive::Write { node, fault } => {
            format!("Write {{ node: {node:?}, trouble: {fault:?} }}")
        }
        FaultPrimitive::Reject { node, rate, rejection } => {
            format!("Reject {{ node: {node:?}, rate: {rate:?}, how: {rejection:?} }}")
        }
        FaultPrimitive::OverrideSwitch { node, switch, on } => {
            format!("Turn {{ node: {node:?}, switch: {switch:?}, on: {on:?} }}")
        }
        FaultPrimitive::Lie { node, lie: Lie::Forge { kind, to } } => {
            let says = match kind {
                LieKind::Opposite => "Contrary".to_owned(),
                kind => format!("{kind:?}"),
            };
            format!("Lie {{ node: {node:?}, lie: Tell {{ says: {says}, to: {to:?} }} }}")
        }
        FaultPrimitive::Corrupt { node, site, rate } => {
            format!("Corrupt {{ node: {node:?}, spot: {site:?}, rate: {rate:?} }}")
        }
        FaultPrimitive::ReplyBeforeFsync { node } => format!("Early {{ node: {node:?} }}"),
        other => format!("{other:?}"),
    }
}

fn drop_reason(why: DropReason) -> String {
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
    }
}

fn of_protocol_event(protocol_event: &ProtocolEvent) -> EventJson {
    match protocol_event {
        ProtocolEvent::Role { role, epoch } => {
            event("role").with("role", role.name()).with("epoch", epoch)
        }
        ProtocolEvent::Voted { epoch, candidate } => {
            event("voted").with("epoch", epoch).with("candidate", candidate.to_string())
        }
        ProtocolEvent::Appended { slot, entry } => event("appended").with_log_entry(*slot, *entry),
        ProtocolEvent::Truncated { from } => event("truncated").with("from", from),
        ProtocolEvent::Restored(log) => event("restored").with("entries", log.len()),
        ProtocolEvent::Prepared { slot, entry } => event("prepared").with_log_entry(*slot, *entry),
        ProtocolEvent::Decided { slot, entry } => event("decided").with_log_entry(*slot, *entry),
        ProtocolEvent::ValueStored(stored) => event("holds").with_stored_version(stored),
        ProtocolEvent::Superseded(stored) => event("superseded").with_stored_version(stored),
        ProtocolEvent::Found(versions) => event("found").with("copies", versions.len()),
        ProtocolEvent::Overloaded { waiting } => event("overloaded").with("waiting", waiting),
        ProtocolEvent::PoolExhausted { connections, waiting } => {
            event("taken").with("connections", connections).with("waiting", waiting)
        }
        ProtocolEvent::Impaired { by } => event("impaired").with("by", by),
        ProtocolEvent::Recovered { by } => event("mended").with("by", by),
        ProtocolEvent::OverloadCleared => event("relieved"),
        ProtocolEvent::Repairs => event("repairs"),
        ProtocolEvent::Instance(instance_event) => of_instance_event(*instance_event),
        ProtocolEvent::Suspects(node) => event("suspects").with("about", node.to_string()),
        ProtocolEvent::Trusts(node) => event("trusts").with("about", node.to_string()),
        ProtocolEvent::DeclaredDead(node) => event("buries").with("about", node.to_string()),
        ProtocolEvent::Stored { epoch } => event("stored").with("epoch", epoch),
        ProtocolEvent::TransactionBegan { transaction, participants } => {
            event("began").with_transaction(*transaction).with("participants", participants)
        }
        ProtocolEvent::TransactionVoted { transaction, yes } => {
            event("voted").with_transaction(*transaction).with("yes", yes)
        }
        ProtocolEvent::TransactionEnded { transaction, commit } => {
            event("ended").with_transaction(*transaction).with("commit", commit)
        }
        ProtocolEvent::Contained { by, from } => {
            event("contained").with("by", by).with("from", from.to_string())
        }
        ProtocolEvent::Accuses { culprit, slot, proof } => event("accuses")
            .with("culprit", culprit.to_string())
            .with("slot", slot)
            .with("proof", proof),
        ProtocolEvent::Other(name, numbers) => {
            event("noted").with("note", name).with("numbers", numbers)
        }
    }
}

fn of_instance_event(instance_event: InstanceEvent) -> EventJson {
    match instance_event {
        InstanceEvent::Standby => event("standby"),
        InstanceEvent::Added { replicas } => event("added").with("replicas", replicas),
        InstanceEvent::Restarted(why) => event("restarted").with_probe_failure(why),
        InstanceEvent::Starting => event("starting"),
        InstanceEvent::Started => event("started"),
        InstanceEvent::Promoted => event("promoted"),
        InstanceEvent::Demoted { stranded } => event("demoted").with("stranded", stranded),
        InstanceEvent::Published => event("published"),
        InstanceEvent::Action { index } => event("action").with("index", index),
    }
}

fn of_client_report(report: &ClientReport) -> EventJson {
    match report {
        ClientReport::Called { call, .. } => event("called").with_request(*call),
        ClientReport::Retried { call, .. } => event("retried").with_request(*call),
        ClientReport::Returned { call, .. } => event("returned").with_request(*call),
        ClientReport::Abandoned { call, .. } => event("gave up").with_request(*call),
        ClientReport::Suppressed { call, .. } => event("spared").with_request(*call),
        ClientReport::Circuit { call, .. } => event("circuit").with_request(*call),
        ClientReport::Avoided { call, node, by } => {
            event("avoided").with_request(*call).with("node", node.to_string()).with("by", by)
        }
        ClientReport::Saw(attempt) => event("saw")
            .with("node", attempt.node.to_string())
            .with("took_us", attempt.took.0)
            .with("answered", attempt.answered),
        ClientReport::Watches { probe, within } => {
            event("watches").with("probe", probe).with("within_us", within.0)
        }
        ClientReport::HealthChanged { node, healthy, by } => {
            event("judged").with("node", node.to_string()).with("healthy", healthy).with("by", by)
        }
    }
}

fn of_call_event(call_event: CallEvent) -> EventJson {
    match call_event {
        CallEvent::Failed { service, instance, why } => event("attempt_failed")
            .with_service(service)
            .with("instance", instance.map(|address| address.to_string()))
            .with("why", failure_id(why)),
        CallEvent::Hedged { service } => event("hedged").with_service(service),
        CallEvent::FellBack { from, to } => {
            event("fell_back").with_service(from).with("fallback", to.to_string())
        }
        CallEvent::Skipped { service } => event("skipped").with_service(service),
        CallEvent::Expired => event("expired"),
        CallEvent::ProbeFailed { probe, why } => {
            let probe = if probe == ProbeKind::Liveness { "liveness" } else { "readiness" };
            event("probe_failed").with_probe_failure(why).with("probe", probe)
        }
        CallEvent::Enqueued { backlog } => event("enqueued").with("backlog", backlog),
        CallEvent::Requeued => event("requeued"),
        CallEvent::Acknowledged { backlog, age } => {
            event("acknowledged").with("backlog", backlog).with("age_us", age.0)
        }
        CallEvent::DeadLettered => event("dead_lettered"),
        CallEvent::Decision(Decision { request, .. }) => {
            let request = request.map(|(client, serial)| format!("{client}#{serial}"));
            event("decision").with("request", request)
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

/// Converts the start or end of a request to a history entry, in the format described at
/// `run::Args::history`.
///
/// Checkers pair entries by process and allow only one open request per process. A client can have
/// many requests open, so each request is its own process.
fn history_entry(record: &Record) -> Option<Value> {
    let EventKind::Client(report) = &record.what else { return None };
    let (kind, call, op, value) = match *report {
        ClientReport::Called { call, op } => ("invoke", call, op, written_value(op)),
        ClientReport::Abandoned { call, op } => ("info", call, op, written_value(op)),
        ClientReport::Returned { call, op, outcome } => match outcome {
            // A partial or cached response is encoded as a read of a sentinel, not a real value.
            Outcome::IN_PART | Outcome::OLD => ("ok", call, op, None),
            Outcome::Read(value) => ("ok", call, op, value),
            Outcome::Refused | Outcome::Busy => ("fail", call, op, written_value(op)),
            Outcome::Written | Outcome::Redirect(_) => ("ok", call, op, written_value(op)),
        },
        ClientReport::Retried { .. }
        | ClientReport::Suppressed { .. }
        | ClientReport::Circuit { .. }
        | ClientReport::Avoided { .. }
        | ClientReport::Saw(_)
        | ClientReport::Watches { .. }
        | ClientReport::HealthChanged { .. } => return None,
    };
    Some(json!({
        "at_us": record.at.0,
        "client": call.client.to_string(),
        "process": call.to_string(),
        "type": kind,
        "operation": match op {
            Op::Read { .. } => "read",
            Op::Write { .. } => "write",
        },
        "key": op.key(),
        "value": value,
    }))
}

const fn written_value(op: Op) -> Option<u64> {
    match op {
        Op::Read { .. } => None,
        Op::Write { value, .. } => Some(value),
    }
}
