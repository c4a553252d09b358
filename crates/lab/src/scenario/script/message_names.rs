//! The names of messages, on screen and in scripts.
//!
//! A message's `Label` is its full name and an abbreviation. A script may call a message by either,
//! by the name of its kind, or by a name that an earlier release showed.
//!
//! A `MessageSummary` holds the kind of a message and four numbers, whose meaning depends on the
//! kind.

use faultlab_protocols::protocols::common::former_labels::OTHER_NAMES;
use faultlab_protocols::protocols::message_facts::{Label, MessageFacts};
use faultlab_sim::client::{CALL, DELETED, JUDGEMENT, PING, PONG, REPORT};
use faultlab_sim::kernel::take_snapshot::describe_response;
use faultlab_sim::script::{Naming, is_same_name};
use faultlab_sim::{Address, CallId, MessageSummary, Op, Outcome};

use crate::scenario::Scenario;

/// Returns the name of a message without any key, value or node, and its abbreviation.
pub(crate) fn plain_label(summary: &MessageSummary) -> Label {
    match (summary.requested_op(), summary.answers()) {
        (Some(Op::Write { value: DELETED, .. }), _) => ("delete", "delete"),
        (Some(Op::Write { .. }), _) => ("write", "write"),
        (Some(Op::Read { .. }), _) => ("read", "read"),
        (_, Some(outcome)) => response_label(outcome),
        _ => label(summary, None),
    }
}

pub(crate) const fn response_label(outcome: Outcome) -> Label {
    match outcome {
        Outcome::IN_PART => ("partial response", "partial"),
        Outcome::OLD => ("stale response", "stale"),
        Outcome::CONNECTION_REFUSED => ("connection refused", "refused"),
        Outcome::CONNECTION_LIMIT => ("too many connections", "too many"),
        Outcome::Read(Some(_)) => ("value", "value"),
        Outcome::Read(None) => ("not found", "not found"),
        Outcome::Written => ("ok", "ok"),
        Outcome::Refused => ("rejected", "rejected"),
        Outcome::Busy => ("overloaded", "overload"),
        Outcome::Redirect(Some(_)) => ("redirect", "redirect"),
        Outcome::Redirect(None) => ("leader unknown", "unknown"),
    }
}

/// Returns the label of a message between nodes. `cause` is the message that it responds to.
pub(crate) fn label(summary: &MessageSummary, cause: Option<&MessageSummary>) -> Label {
    let kind = summary.kind;
    if *kind == REPORT {
        return ("latency report", "report");
    }
    if *kind == JUDGEMENT {
        // A judgement is a monitor's verdict. Its fields are the node, and 1 if that is unhealthy.
        let is_unhealthy = summary.values[1] == 1;
        return if is_unhealthy { ("unhealthy", "unhealthy") } else { ("healthy", "healthy") };
    }
    MessageFacts::of(summary, cause).label.unwrap_or((kind.name, kind.name))
}

/// Returns what the simulator needs in order to match the names in a script with messages.
pub(crate) fn naming(scenario: &Scenario) -> Naming {
    Naming { kinds: scenario.protocol.entry().messages, is_shown_as }
}

/// Returns whether this or an earlier release shows `message` under the name `written`.
fn is_shown_as(message: &MessageSummary, written: &str) -> bool {
    let (name, abbreviation) = plain_label(message);
    let mut former_names = OTHER_NAMES
        .iter()
        .filter(|(current, _)| *current == name)
        .flat_map(|(_, former_names)| *former_names);
    is_same_name(written, name)
        || is_same_name(written, abbreviation)
        || former_names.any(|former| is_same_name(written, former))
}

/// Lists the names that the scenario's messages have on screen.
pub(crate) fn current(scenario: &Scenario) -> Vec<&'static str> {
    let mut names = Vec::new();
    for message in examples(scenario) {
        let (name, _) = plain_label(&message);
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

/// Returns whether a name can mean any of the scenario's messages.
pub(crate) fn is_known(scenario: &Scenario, written: &str) -> bool {
    examples(scenario).iter().any(|message| naming(scenario).refers_to(written, message))
}

/// Lists at least one message for each name that can occur in a run of the scenario.
fn examples(scenario: &Scenario) -> Vec<MessageSummary> {
    let is_service_graph = scenario.is_service_graph();
    let mut kinds = scenario.protocol.entry().messages.to_vec();
    if is_service_graph || !scenario.monitors.is_empty() {
        kinds.extend([&PING, &PONG, &REPORT, &JUDGEMENT]);
    }

    let mut examples = Vec::new();
    for kind in kinds {
        // A name depends at most on whether the second and the third field are set.
        for values in [[0, 1, 1, 0], [0, 0, 1, 0], [0; 4]] {
            examples.push(MessageSummary::new(kind, values));
        }
    }
    examples.extend(example_requests());
    examples.extend(example_responses(is_service_graph));
    examples
}

fn example_requests() -> [MessageSummary; 3] {
    // The fields are the serial number, the key, whether the request is a write, and the value.
    let write = [0, 1, 1, 1];
    let read = [0, 1, 0, 0];
    let delete = [0, 1, 1, DELETED];
    [write, read, delete].map(|values| MessageSummary::new(&CALL, values))
}

fn example_responses(is_service_graph: bool) -> Vec<MessageSummary> {
    let mut outcomes = vec![
        Outcome::Written,
        Outcome::Read(Some(1)),
        Outcome::Read(None),
        Outcome::Refused,
        Outcome::Busy,
        Outcome::Redirect(Some(Address::Node(1))),
        Outcome::Redirect(None),
    ];
    if is_service_graph {
        outcomes.extend([
            Outcome::IN_PART,
            Outcome::OLD,
            Outcome::CONNECTION_REFUSED,
            Outcome::CONNECTION_LIMIT,
        ]);
    }
    let request = CallId { client: Address::Client(1), serial: 1, attempt: 1 };
    outcomes.into_iter().map(|outcome| describe_response(request, outcome)).collect()
}
