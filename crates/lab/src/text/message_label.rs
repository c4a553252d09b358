//! Display names of messages, in a full and a short form.
//!
//! Messages are named as in their protocol's paper. The default is the name of the `MessageKind`,
//! which the protocol's `label` function can override. If you add a message kind whose name is
//! longer than `SHORT_MAX`, give it a short form in that function. Only the drawing of the cluster
//! uses the short form. It must be an abbreviation of the name, so that a message has one name.
//!
//! Keys from `RESERVED_KEYS` up are not client data: health monitors use them for test requests.
//!
//! | Function | A write of 5 to k2 is called |
//! |---|---|
//! | `message_name` | `write k2=5` |
//! | `name_without_value` | `write k2` |
//! | `name`, `short_name` | `write` |
//! | `noun` | `request` |

use faultlab_protocols::workloads::health_monitor::RESERVED_KEYS;
use faultlab_sim::client::DELETED;
use faultlab_sim::{MessageKind, MessageSummary, Op, Outcome};

use super::values::ValueNames;
use crate::scenario::script::message_names::{label, plain_label, response_label};

/// Maximum length of a message's abbreviated name, such as `vote req`.
pub(crate) const SHORT_MAX: usize = 9;

/// The full and the abbreviated name of a message.
pub struct Label {
    pub full: String,
    pub short: String,
}

/// Returns the name of a message: `RequestVote`, `vote granted`, `write k2=5`. `cause` is the
/// message that it responds to, if any.
pub fn message_name(summary: &MessageSummary, cause: Option<&MessageSummary>) -> String {
    names(summary, cause, &ValueNames::default()).full
}

/// Returns the name that all messages of a kind have. If it depends on their contents, as `vote
/// granted` does, this is the name of the kind.
pub fn kind_name(kind: &'static MessageKind) -> &'static str {
    // Name two sample messages with different fields, to see whether the contents matter.
    let with_zeros = noun(&MessageSummary::new(kind, [0; 4]));
    let with_ones = noun(&MessageSummary::new(kind, [1; 4]));
    if with_zeros == with_ones { with_zeros } else { kind.name }
}

/// Returns the name of a message without any key, value or node: `write`, `vote granted`. Scripts,
/// captions and arrows all use it.
pub fn name(summary: &MessageSummary) -> &'static str {
    let (full, _) = plain_label(summary);
    full
}

/// Returns what a sentence calls a message. Messages from and to a client are `request` and
/// `response`.
pub(crate) fn noun(summary: &MessageSummary) -> &'static str {
    match (summary.requested_op(), summary.answers()) {
        (Some(_), _) => "request",
        (_, Some(_)) => "response",
        _ => name(summary),
    }
}

/// Appends the value that a message carries to its name, unless the name has it already.
pub fn with_value(name: &str, value: Option<&str>) -> String {
    let Some(value) = value else { return name.to_owned() };
    // The spaces ensure that only a whole word matches, such as the `5` in `write k2=5`.
    let words = format!(" {} ", name.replace('=', " "));
    if words.contains(&format!(" {value} ")) { name.to_owned() } else { format!("{name} {value}") }
}

/// Returns the name of a message without the value that it reads or writes: `write k2`, `read
/// response`. This is for views that do not explain abbreviated values such as `5b`.
pub fn name_without_value(summary: &MessageSummary, cause: Option<&MessageSummary>) -> String {
    match (summary.requested_op(), summary.answers()) {
        (Some(Op::Write { key: key @ ..RESERVED_KEYS, value }), _) if value != DELETED => {
            format!("write k{key}")
        }
        (_, Some(outcome)) if value_read(outcome).is_some() => "read response".to_owned(),
        _ => message_name(summary, cause),
    }
}

/// Returns the name of a message in at most `SHORT_MAX` ASCII characters: `vote req`, `append`.
pub(crate) fn short_name(summary: &MessageSummary, cause: Option<&MessageSummary>) -> String {
    both_names(summary, cause, &ValueNames::default()).short
}

/// Returns the `message_name` and the `short_name` of a message, with the values named as in its
/// run.
pub fn both_names(
    summary: &MessageSummary,
    cause: Option<&MessageSummary>,
    values: &ValueNames,
) -> Label {
    let Label { full, short } = names(summary, cause, values);
    let short = if full.len() <= SHORT_MAX {
        full.clone()
    } else if short.len() <= SHORT_MAX {
        short
    } else {
        "message".to_owned()
    };
    Label { full, short }
}

/// Returns both names of a message. Unlike `both_names`, it does not enforce `SHORT_MAX`.
fn names(summary: &MessageSummary, cause: Option<&MessageSummary>, values: &ValueNames) -> Label {
    if let Some(op) = summary.requested_op() {
        return request_names(op, values);
    }
    if let Some(outcome) = summary.answers() {
        return response_names(outcome, values);
    }
    let (full, short) = label(summary, cause);
    Label { full: full.to_owned(), short: short.to_owned() }
}

fn request_names(op: Op, values: &ValueNames) -> Label {
    let (full, short) = match op {
        // Label a read as a monitor's test read only if its key is in `RESERVED_KEYS..2 *
        // RESERVED_KEYS`. Higher keys are not test reads: they encode service requests that carry a
        // deadline.
        Op::Read { key } if key / RESERVED_KEYS == 1 => ("test read".to_owned(), "read"),
        Op::Write { key: RESERVED_KEYS.., .. } => ("test write".to_owned(), "write"),
        Op::Read { .. } => (format_operation(op), "read"),
        Op::Write { value: DELETED, .. } => (format_operation(op), "delete"),
        Op::Write { .. } => (format!("write {}", operation(op, values)), "write"),
    };
    Label { full, short: short.to_owned() }
}

/// Formats a client's operation: `read k1`, `delete k1`, or `k1=5` for a write.
pub(crate) fn format_operation(op: Op) -> String {
    operation(op, &ValueNames::default())
}

fn operation(op: Op, values: &ValueNames) -> String {
    match op {
        Op::Write { key: RESERVED_KEYS.., value } => format!("test={}", values.name(value)),
        Op::Read { .. } | Op::Write { value: DELETED, .. } => op.to_string(),
        Op::Write { key, value } => format!("k{key}={}", values.name(value)),
    }
}

/// Returns the value that a response has read. Failures, partial responses and stale responses are
/// also encoded as `Outcome::Read`, but have no value.
pub fn value_read(outcome: Outcome) -> Option<u64> {
    let is_status_code =
        outcome.failure().is_some() || outcome == Outcome::IN_PART || outcome == Outcome::OLD;
    match outcome {
        Outcome::Read(value) if !is_status_code => value,
        _ => None,
    }
}

fn response_names(outcome: Outcome, values: &ValueNames) -> Label {
    let (full, short) = response_label(outcome);
    if let Some(value) = value_read(outcome) {
        let value = values.name(value);
        return Label { full: format!("{full} {value}"), short: value };
    }
    let full = match outcome {
        Outcome::Redirect(Some(to)) => format!("{full} to {to}"),
        _ => full.to_owned(),
    };
    Label { full, short: short.to_owned() }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use faultlab_sim::client::{ANSWER, CALL, JUDGEMENT, PING, PONG, REPORT};
    use faultlab_sim::{EventId, EventKind, Instant};

    use super::*;

    use crate::{Session, read_scenario};

    #[test]
    #[ignore = "slow"]
    fn every_message_of_every_protocol_has_a_name_and_a_short_form() {
        let generic = [&CALL, &ANSWER, &PING, &PONG, &REPORT, &JUDGEMENT];
        let (mut seen, mut wrong) = (BTreeSet::new(), BTreeSet::new());
        for (name, text) in faultlab_assets::SCENARIOS {
            let scenario = read_scenario(name, text).expect("built-in scenarios are valid");
            if scenario.nodes > 20 {
                continue;
            }
            let mut session = Session::new(scenario, 1);
            session.advance_to(Instant(60_000_000), 4_000);
            for id in 0..session.next_record().0 {
                let Some(record) = session.record(EventId(id)) else { continue };
                let EventKind::Sent { detail, .. } = &record.what else { continue };
                let Label { full, short } = names(detail, None, &ValueNames::default());
                seen.insert(detail.kind.name);
                // A message gets its label and its other facts only if its protocol lists it.
                let listed = session.scenario().protocol.entry().messages.iter();
                if !listed.chain(&generic).any(|kind| std::ptr::eq(*kind, detail.kind)) {
                    wrong.insert(format!("{name}: {} is not listed", detail.kind.name));
                }
                let is_name = |text: &str| text.is_ascii() && !text.contains(['?', '!']);
                if !is_name(&full) || !is_name(&short) || short.len() > SHORT_MAX {
                    wrong.insert(format!("{name}: {detail} is `{full}`, `{short}`"));
                }
            }
        }
        assert!(wrong.is_empty(), "{wrong:#?}");
        assert!(seen.len() > 60, "{seen:?}");
    }
}
