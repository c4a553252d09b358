//! Text templates with placeholders that are filled from the run. For example, `{crash.who} crashed
//! at {crash.time}` uses the node and time of the event named `crash`.
//!
//! An exercise never hard-codes what a run did. It names the event, and the values come from the
//! trace. A literal brace is written twice: `{{n1, n2}}`.

use faultlab_lab::Scenario;
use faultlab_lab::text::durations::instant;
use faultlab_sim::Span;
use faultlab_support::english;

use crate::lessons::conditions::{Match, NamedEvents};

/// An attribute of an event that a placeholder can refer to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Field {
    /// The time of the event that the placeholder names, as in `{crash.time}`.
    Time,
    /// The node or client involved in the event, as in `{crash.who}`.
    Who,
    /// The leadership term or epoch of the event.
    Term,
    /// A description of the event that the placeholder names, as in `{crash.text}`.
    Text,
    /// The ID of the event's trace record, as in `{crash.event}`.
    Event,
    /// The duration associated with the event, such as a request's latency.
    Took,
    /// The number of events that matched the predicate, as in `{crash.count}`.
    Count,
}

/// The fields that a placeholder can use, such as `time` in `{crash.time}`. Two are meant for
/// side-by-side comparisons: `same` is the number of events that the runs share, and `parts` is the
/// time at which they diverge.
pub(crate) const FIELDS: [(&str, Field); 9] = [
    ("time", Field::Time),
    ("who", Field::Who),
    ("term", Field::Term),
    ("text", Field::Text),
    ("event", Field::Event),
    ("took", Field::Took),
    ("count", Field::Count),
    ("same", Field::Count),
    ("parts", Field::Time),
];

/// Prefix of a placeholder field that gives the time between two named events. `{b.since.a}` is the
/// time from event `a` to event `b`.
pub(crate) const SINCE: &str = "since.";

/// The reserved event name `seen`. In feedback on an answer, a placeholder such as `{seen.time}`
/// refers to the event that confirms or refutes that answer.
pub(crate) const SEEN: &str = "seen";
/// The name by which placeholders refer to the run's settings: `{run.nodes}`.
pub(crate) const RUN: &str = "run";
/// The settings that placeholders can refer to.
pub(crate) const SETTINGS: [&str; 4] = ["nodes", "majority", "seed", "clients"];

/// A parsed piece of a text template: literal text or a placeholder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Piece<'a> {
    /// Literal text.
    Words(&'a str),
    /// A placeholder such as `{crash.time}`, split into the event name (`crash`) and the field name
    /// (`time`).
    Slot(&'a str, &'a str),
}

/// Splits a template into literal text and placeholders.
///
/// # Errors
/// Returns the offending text if a single brace is not part of a valid placeholder.
pub fn pieces(text: &str) -> Result<Vec<Piece<'_>>, &str> {
    let mut pieces = Vec::new();
    let mut unparsed = text;
    while let Some(brace) = unparsed.find(['{', '}']) {
        let (literal, from_brace) = unparsed.split_at(brace);
        if !literal.is_empty() {
            pieces.push(Piece::Words(literal));
        }
        let Some((piece, remainder)) = parse_braces(from_brace) else {
            return Err(from_brace.lines().next().unwrap_or_default());
        };
        pieces.push(piece);
        unparsed = remainder;
    }
    if !unparsed.is_empty() {
        pieces.push(Piece::Words(unparsed));
    }
    Ok(pieces)
}

/// Parses the doubled brace or the placeholder that `text` starts with. Also returns the text after
/// it.
fn parse_braces(text: &str) -> Option<(Piece<'_>, &str)> {
    if text.starts_with("{{") || text.starts_with("}}") {
        return Some((Piece::Words(&text[..1]), &text[2..]));
    }
    let (placeholder, remainder) = text.strip_prefix('{')?.split_once('}')?;
    let (name, field) = placeholder.split_once('.')?;
    let is_valid = is_valid_name(name) && is_valid_name(field.trim_prefix(SINCE));
    is_valid.then_some((Piece::Slot(name, field), remainder))
}

/// Returns whether a name consists of letters, digits, `-` and `_`.
pub(crate) fn is_valid_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || matches!(c, '-' | '_'))
}

/// Looks up a placeholder field, such as `time`, by its name.
pub(crate) fn field(name: &str) -> Option<Field> {
    FIELDS.iter().find(|(known, _)| *known == name).map(|(_, field)| *field)
}

/// The values from which placeholders are filled.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlaceholderValues<'a> {
    /// The events that exercise steps have recorded, keyed by the name that placeholders use.
    pub named_events: &'a NamedEvents,
    /// The event that confirms or refutes the learner's answer. Placeholders such as `{seen.time}`
    /// refer to this event.
    pub seen: Option<&'a Match>,
    pub scenario: &'a Scenario,
    pub seed: u64,
}

/// Substituted for a placeholder whose event is not in the run.
pub const NOTHING: &str = "(not in this run)";

impl PlaceholderValues<'_> {
    /// Fills a template's placeholders. Also returns those that could not be filled, which are
    /// replaced by `NOTHING`.
    pub(crate) fn fill(&self, text: &str) -> (String, Vec<String>) {
        let mut missing = Vec::new();
        let mut filled = String::with_capacity(text.len());
        // Parsing an exercise rejects malformed templates, so the fallback to plain text should
        // never be needed.
        for piece in pieces(text).unwrap_or_else(|_| vec![Piece::Words(text)]) {
            match piece {
                Piece::Words(words) => filled.push_str(words),
                Piece::Slot(name, field) => {
                    if let Some(value) = self.value(name, field) {
                        filled.push_str(&value);
                    } else {
                        filled.push_str(NOTHING);
                        missing.push(format!("{name}.{field}"));
                    }
                }
            }
        }
        (filled, missing)
    }

    /// Returns the text for the placeholder `{name.field_name}`.
    fn value(&self, name: &str, field_name: &str) -> Option<String> {
        if name == RUN {
            return self.setting(field_name);
        }
        let event = if name == SEEN { self.seen? } else { self.named_events.get(name)? };
        if let Some(earlier_name) = field_name.strip_prefix(SINCE) {
            let earlier = self.named_events.get(earlier_name)?;
            return Some(span(event.at.since(earlier.at)));
        }
        Some(match field(field_name)? {
            Field::Time => instant(event.at),
            Field::Who => event.node?.to_string(),
            Field::Term => event.term?.to_string(),
            Field::Text => event.text.clone(),
            Field::Event => event.record.to_string(),
            Field::Took => span(event.took?),
            Field::Count => english::thousands(event.count),
        })
    }

    fn setting(&self, name: &str) -> Option<String> {
        let nodes = self.scenario.nodes;
        Some(match name {
            "nodes" => nodes.to_string(),
            "majority" => (nodes / 2 + 1).to_string(),
            "seed" => self.seed.to_string(),
            "clients" => self.scenario.clients().to_string(),
            _ => return None,
        })
    }
}

/// Durations of at least this length are formatted in seconds.
const SECONDS_THRESHOLD: Span = Span::secs(10);

/// Formats a duration for prose: `170 ms`, `1,960 ms`, `12.3 s`.
pub(crate) fn span(span: Span) -> String {
    if span >= SECONDS_THRESHOLD {
        return format!("{:.1} s", span.0 as f64 / 1_000_000.0);
    }
    format!("{} ms", english::thousands(span.0 / 1_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_a_template_at_its_placeholders() {
        let found = pieces("at {back.time}, {back.who}.");
        let whole = [
            Piece::Words("at "),
            Piece::Slot("back", "time"),
            Piece::Words(", "),
            Piece::Slot("back", "who"),
            Piece::Words("."),
        ];
        assert_eq!(found.as_deref(), Ok(&whole[..]));
    }

    #[test]
    fn durations_are_rounded() {
        for (micros, says) in [(170_400, "170 ms"), (1_960_469, "1,960 ms"), (12_345_678, "12.3 s")]
        {
            assert_eq!(span(Span(micros)), says);
        }
    }

    #[test]
    fn reports_malformed_placeholders() {
        assert_eq!(pieces("a {b c"), Err("{b c"));
        assert_eq!(pieces("a } b"), Err("} b"));
        assert_eq!(pieces("a {back} b"), Err("{back} b"));
        assert_eq!(pieces("a {back.time {b.time}"), Err("{back.time {b.time}"));
    }
}
