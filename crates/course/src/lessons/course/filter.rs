//! The filters by which a lesson picks the messages and events to draw, as in `Messages(["vote"])`.

use faultlab_lab::text::message_label;
use faultlab_lab::trace_queries::exchanges::EntryKind;
use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::client::{ANSWER, CALL};
use faultlab_sim::{Address, MessageSummary};

use super::picture::Row;

/// Words to look for in a label, perhaps with a sender and a receiver: `vote`, or `Update * -> n4`.
pub(super) struct Filter<'a> {
    pub words: &'a str,
    /// The sender and the receiver. `*` matches any.
    ends: Option<[&'a str; 2]>,
}

impl Filter<'_> {
    pub(crate) fn parse(text: &str) -> Filter<'_> {
        if let Some((before_arrow, to)) = text.split_once(" -> ")
            && let Some((words, from)) = before_arrow.rsplit_once(' ')
        {
            return Filter { words, ends: Some([from, to]) };
        }
        Filter { words: text, ends: None }
    }

    /// `name` is the row's `label_to_match`, and `from` is its sender.
    pub(crate) fn matches(&self, name: &str, row: &Row, from: Address) -> bool {
        // `name` may lack the value that the shown label has (see `label_to_match`). So a filter
        // of several words may also match the shown label, but only in full.
        let is_whole_label = self.words.contains(' ') && row.label == self.words;
        if !name.contains(self.words) && !is_whole_label {
            return false;
        }

        let Some([wanted_from, wanted_to]) = self.ends else { return true };
        let to = if let EntryKind::Message(route) = row.what { Some(route.to) } else { None };
        matches_end(wanted_from, Some(from)) && matches_end(wanted_to, to)
    }
}

fn matches_end(wanted: &str, end: Option<Address>) -> bool {
    wanted == "*" || end.is_some_and(|address| address.to_string() == wanted)
}

/// Returns the text that filters are compared with. It includes a value only if the message has a
/// field for one, so that the filter `read` does not match an `AppendEntries` that carries a read.
pub(super) fn label_to_match(message: &MessageSummary, shown: &str) -> String {
    let has_value = [&CALL, &ANSWER].contains(&message.kind)
        || MessageFacts::of(message, None).value().is_some();
    if has_value { shown } else { message_label::name(message) }.to_owned()
}
