//! The former names of fields and choices in scenario, exercise and talk files.
//!
//! Each is a `serde` alias, so a file may use either name. This module lets `--set` and the
//! positions of errors follow both, and keeps the former names out of lists of valid ones.

use std::borrow::Cow;
use std::ops::Range;

use super::source_map::{self, Kind, Token};
use super::translate_ron_errors::same_name;

/// A field or enum variant that has been renamed.
struct Renamed {
    /// The serde name of the struct or enum.
    owner: &'static str,
    current: &'static str,
    former: &'static str,
}

const RENAMED: &[Renamed] = &[
    Renamed { owner: "DiskSpec", current: "durability", former: "mood" },
    Renamed { owner: "Register", current: "routing", former: "pick" },
    Renamed { owner: "Pick", current: "Sticky", former: "Favourite" },
    Renamed { owner: "Pick", current: "RoundRobin", former: "InTurn" },
    Renamed { owner: "VersionsSpec", current: "RoundRobin", former: "InTurn" },
    Renamed { owner: "Lie", current: "kind", former: "says" },
    Renamed { owner: "LieKind", current: "Opposite", former: "Contrary" },
    Renamed { owner: "MonitorSpec", current: "interval", former: "every" },
    Renamed { owner: "MonitorSpec", current: "failure_threshold", former: "misses" },
    Renamed { owner: "Part", current: "replicas", former: "copies" },
    Renamed { owner: "Part", current: "service_time", former: "takes" },
    Renamed { owner: "Part", current: "rate", former: "calls" },
    Renamed { owner: "Part", current: "mix", former: "asks" },
    Renamed { owner: "Part", current: "depends_on", former: "needs" },
    Renamed { owner: "Part", current: "cache", former: "keeps" },
    Renamed { owner: "Part", current: "health_check", former: "check" },
    Renamed { owner: "Part", current: "slow_start", former: "ramp" },
    Renamed { owner: "Kind", current: "service_time", former: "takes" },
    Renamed { owner: "Kind", current: "per_request", former: "times" },
    Renamed { owner: "Need", current: "attempts", former: "tries" },
    Renamed { owner: "Need", current: "retry_delay", former: "wait" },
    Renamed { owner: "Need", current: "per_request", former: "times" },
    Renamed { owner: "Need", current: "circuit_breaker", former: "breaker" },
    Renamed { owner: "Need", current: "retry_budget", former: "budget" },
    Renamed { owner: "Keeps", current: "hit_rate", former: "hits" },
    Renamed { owner: "Keeps", current: "ttl", former: "fresh" },
    Renamed { owner: "Keeps", current: "idle_timeout", former: "idle" },
    Renamed { owner: "Check", current: "depends_on", former: "asks" },
    Renamed { owner: "Check", current: "interval", former: "every" },
    Renamed { owner: "Check", current: "failure_threshold", former: "misses" },
    Renamed { owner: "Check", current: "panic_threshold", former: "keep" },
    Renamed { owner: "Check", current: "withdraw_delay", former: "holds" },
    Renamed { owner: "Check", current: "restore_delay", former: "back" },
    Renamed { owner: "Command", current: "replicas", former: "copies" },
    Renamed { owner: "Command", current: "target", former: "stops" },
    Renamed { owner: "Lesson", current: "steps", former: "beats" },
    Renamed { owner: "Predicate", current: "NodeState", former: "Life" },
    Renamed { owner: "Predicate", current: "Received", former: "Heard" },
    Renamed { owner: "Predicate", current: "HealthReported", former: "Judged" },
    Renamed { owner: "Predicate", current: "Abandoned", former: "GaveUp" },
    Renamed { owner: "Predicate", current: "Diverged", former: "Parts" },
    Renamed { owner: "Talk", current: "steps", former: "beats" },
    Renamed { owner: "Talk", current: "terms", former: "words" },
    Renamed { owner: "Beat", current: "poll", former: "asks" },
    Renamed { owner: "Beat", current: "actions", former: "does" },
    Renamed { owner: "Beat", current: "caption", former: "says" },
    Renamed { owner: "Beat", current: "verdict", former: "shows" },
    Renamed { owner: "Beat", current: "duration", former: "takes" },
    Renamed { owner: "Variant", current: "actions", former: "does" },
    Renamed { owner: "Variant", current: "verdict", former: "shows" },
];

/// Returns whether `name` is the former name of a field or variant of the type `owner`.
pub(crate) fn is_former_name(owner: &str, name: &str) -> bool {
    RENAMED.iter().any(|renamed| renamed.owner == owner && renamed.former == name)
}

/// Lists the former names of the fields called `current`. Types may differ in theirs: `depends_on`
/// was `needs` in a service, and `asks` in a health check.
pub(crate) fn of(current: &str) -> impl Iterator<Item = &'static str> {
    RENAMED.iter().filter(move |renamed| renamed.current == current).map(|renamed| renamed.former)
}

/// Returns whether `written` is a former name of the field `current`.
pub(crate) fn is_alias_of(written: &str, current: &str) -> bool {
    of(current).any(|former| same_name(former, written))
}

/// Blanks out each `takes` that has a `service_time` beside it, which overrides it. Saved scenarios
/// and tokens can have both, and serde refuses a field that is given under two names.
pub(super) fn without_overridden_takes(text: &str) -> Cow<'_, str> {
    if !text.contains("takes") || !text.contains("service_time") {
        return Cow::Borrowed(text);
    }

    let tokens: Vec<Token> = source_map::tokens(text).collect();
    let mut open_values: Vec<ServiceTimeFields> = Vec::new();
    let mut overridden = Vec::new();
    for (at, token) in tokens.iter().enumerate() {
        let is_field = tokens.get(at + 1).is_some_and(|next| next.kind == Kind::Punctuation(':'));
        match (token.kind, open_values.last_mut()) {
            (Kind::Punctuation('(' | '[' | '{'), _) => {
                open_values.push(ServiceTimeFields::default());
            }
            (Kind::Punctuation(')' | ']' | '}'), Some(fields)) => {
                if fields.has_service_time {
                    overridden.extend(fields.takes.take());
                }
                open_values.pop();
            }
            (Kind::Word, Some(fields)) if is_field => match &text[token.range.clone()] {
                "takes" => fields.takes = field_range(&tokens, at),
                "service_time" => fields.has_service_time = true,
                _ => {}
            },
            _ => {}
        }
    }

    overridden.sort_by_key(|range| range.start);
    Cow::Owned(source_map::blank_out(text, |offset| {
        let next = overridden.partition_point(|range| range.end <= offset);
        overridden.get(next).is_some_and(|range| range.contains(&offset))
    }))
}

/// The two names of the service time, as far as one struct has them.
#[derive(Default)]
struct ServiceTimeFields {
    takes: Option<Range<usize>>,
    has_service_time: bool,
}

/// Returns the bytes of the field whose name is the token `name`, with its value and its comma.
fn field_range(tokens: &[Token], name: usize) -> Option<Range<usize>> {
    let after = source_map::skip_value(tokens, name + 2);
    let last = match tokens.get(after)? {
        comma if comma.kind == Kind::Punctuation(',') => comma,
        _ => &tokens[after - 1],
    };
    Some(tokens[name].range.start..last.range.end)
}
