//! Puts the fields of a message into words.
//!
//! `all` lists every field. An `ArrowLabel`, for the message's arrow in a diagram, shows only the
//! *deciding* fields: those by which the receiver accepts or rejects it, such as a term or a
//! ballot.
//!
//! A message has parallel lists of field names (`kind.fields`) and numbers (`values`). For a Paxos
//! `Accept` of the value A in ballot 2, a wide arrow has the text `Accept A` and the details
//! `ballot 2`. A narrow arrow has the compact label `Accept b2: A`.

use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::{MessageSummary, Op};

use super::message_label;
use super::values::ValueNames;

/// The fields that a narrow arrow abbreviates to their first letter.
const ABBREVIATED_FIELDS: [&str; 7] = ["term", "ballot", "view", "round", "epoch", "slot", "turn"];

/// The text on a message's arrow.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ArrowLabel {
    /// The message's name and value: `Accept A`.
    pub text: String,
    /// The deciding fields: `ballot 2`.
    pub details: String,
    /// An abbreviation of `text` and `details`: `Accept b2: A`.
    pub compact: String,
    /// The words that `compact` abbreviates to their first letter.
    pub abbreviated_words: Vec<&'static str>,
}

impl ArrowLabel {
    /// Creates a label that has no details and no abbreviation.
    pub fn plain(text: String) -> ArrowLabel {
        ArrowLabel { compact: text.clone(), text, ..ArrowLabel::default() }
    }

    /// Labels a message that carries `value`. `cause` is the message that it responds to, if any.
    pub fn of(
        message: &MessageSummary,
        cause: Option<&MessageSummary>,
        value: Option<&str>,
    ) -> ArrowLabel {
        let facts = MessageFacts::of(message, cause);
        let name = message_label::name(message);
        let text = message_label::with_value(name, value);

        let mut builder = LabelBuilder::new(name);
        // If `text` is just the name, then the name already contains the value.
        if let Some(value) = value
            && text != name
        {
            builder.payload.push(value.to_owned());
        }
        for (index, (field, number)) in message.kind.fields.iter().zip(message.values).enumerate() {
            if facts.deciding_fields.contains(field) && !is_irrelevant(message, field, number) {
                builder.add_field(message, index);
            }
        }
        if let Some(remark) = facts.remark {
            builder.details.push(remark.to_owned());
        }
        builder.finish(text)
    }
}

/// Returns whether a deciding field says nothing in this particular message.
fn is_irrelevant(message: &MessageSummary, field: &str, number: u64) -> bool {
    // A rejection is about the higher ballot in `promised`, and not about the one that it rejects.
    let is_rejection = message.kind.fields.contains(&"promised");
    match field {
        "ballot" => is_rejection,
        "turn" | "slot" => number == 0 || is_rejection,
        _ => false,
    }
}

/// Collects the parts of an `ArrowLabel`.
struct LabelBuilder {
    /// The message's name: `Accept`.
    name: &'static str,
    /// The part of the compact label before the colon: `Accept b2`.
    head: String,
    /// The words of the compact label after the colon: `A`.
    payload: Vec<String>,
    /// The deciding fields in full: `ballot 2`.
    details: Vec<String>,
    abbreviated_words: Vec<&'static str>,
}

impl LabelBuilder {
    fn new(name: &'static str) -> LabelBuilder {
        LabelBuilder {
            name,
            head: name.to_owned(),
            payload: Vec::new(),
            details: Vec::new(),
            abbreviated_words: Vec::new(),
        }
    }

    /// Adds the message's field at `index` to both the details and the compact label.
    fn add_field(&mut self, message: &MessageSummary, index: usize) {
        let field = message.kind.fields[index];
        let number = message.values[index];
        // The field `promised` holds a ballot, so it is abbreviated as one.
        let word = if field == "promised" { "ballot" } else { field };
        let abbreviation = format!("{}{number}", &word[..1]);
        if ABBREVIATED_FIELDS.contains(&word) {
            self.abbreviated_words.push(word);
        }

        // A message such as `stale epoch` carries the epoch that has replaced the stale one.
        if self.name.ends_with(&format!(" {word}")) {
            self.head = format!("{}, now {abbreviation}", self.name);
            self.details.push(format!("now {number}"));
            return;
        }

        if ABBREVIATED_FIELDS.contains(&field) {
            self.head = format!("{} {abbreviation}", self.head);
        } else if field == "accepted" {
            // The ballot in which a Paxos acceptor accepted the value that it reports.
            self.payload.push(format!("in b{number}"));
        } else {
            // The only other deciding field is `target`, which holds a node's number.
            self.payload.push(format!("n{number}"));
        }
        self.details.push(describe_field(message, index, None, &ValueNames::default()));
    }

    /// Completes the label. `text` is the message's name and value.
    fn finish(self, text: String) -> ArrowLabel {
        if self.details.is_empty() {
            return ArrowLabel::plain(text);
        }

        let details = self.details.join(", ");
        let compact = if self.payload.is_empty() {
            self.head
        } else {
            format!("{}: {}", self.head, self.payload.join(" "))
        };
        // If the compact label would be only the name, it would lose the details. Use one label
        // with the details at every width instead.
        let has_abbreviation = !self.abbreviated_words.is_empty() || compact != self.name;
        if !has_abbreviation {
            return ArrowLabel::plain(format!("{text}, {details}"));
        }
        ArrowLabel { text, details, compact, abbreviated_words: self.abbreviated_words }
    }
}

/// Lists all the fields of a message. `carried` names the value, block or request in it.
pub fn all(message: &MessageSummary, carried: Option<&str>, values: &ValueNames) -> Vec<String> {
    let fields = message.kind.fields;
    let count = fields.len().min(message.values.len());
    let mut descriptions: Vec<String> =
        (0..count).map(|index| describe_field(message, index, carried, values)).collect();
    let Some(carried) = carried else { return descriptions };

    // Add the carried value, unless a field has named it already. A response that has read no value
    // gets no addition.
    let is_client_value = matches!(message.requested_op(), Some(Op::Write { .. }))
        || message.answers().and_then(message_label::value_read).is_some();
    let is_in_field = fields.iter().any(|field| ["value", "block", "digest"].contains(field));
    if is_client_value {
        descriptions.push(format!("value {carried}"));
    } else if !is_in_field && message.answers().is_none() {
        descriptions.push(format!("with {carried}"));
    }
    descriptions
}

/// Describes the field at `index`. `carried` names the block or request in the message.
fn describe_field(
    message: &MessageSummary,
    index: usize,
    carried: Option<&str>,
    values: &ValueNames,
) -> String {
    let name = message.kind.fields[index];
    let number = message.values[index];
    let is_before_value = message.kind.fields.get(index + 1) == Some(&"value");
    let word = name.replace('_', " ");
    match name {
        // In a Paxos promise, `accepted` is the ballot of the value.
        "accepted" if is_before_value => format!("accepted in {number}"),
        "value" | "holder" | "by" | "block" if number == 0 => format!("{word} none"),
        "value" => format!("value {}", values.name(number)),
        "block" => carried.map_or_else(|| "a block".to_owned(), |block| format!("block {block}")),
        "digest" => {
            carried.map_or_else(|| "a digest".to_owned(), |request| format!("digest of {request}"))
        }
        "target" | "for" | "by" | "holder" | "node" => format!("{word} n{number}"),
        "client" => format!("client c{number}"),
        "key" => format!("key k{number}"),
        "granted" | "attack" | "active" | "store" if number <= 1 => {
            format!("{word}: {}", if number == 1 { "yes" } else { "no" })
        }
        "call" | "serial" => format!("request {number}"),
        "previous" => format!("previous index {number}"),
        "commit" => format!("commit index {number}"),
        "matched" => format!("matches up to index {number}"),
        "high" => format!("highest certificate from view {number}"),
        "stamp" => format!("timestamp {number}"),
        _ => format!("{word} {number}"),
    }
}
