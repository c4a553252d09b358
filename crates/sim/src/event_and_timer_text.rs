//! Display text for protocol events, timers and numbers.
//!
//! The strings that identify events and timers are exported in traces and must not change.
//! `note_text` and `timer_title` map them to user-facing text.

mod written_values;

use std::borrow::Cow;

pub(crate) use self::written_values::format_value_with;
pub use self::written_values::{VALUES_PER_CLIENT, could_be_written, format_value, parse_value};
use super::protocol::trace_events::LOCKED_OUT;
use super::{CallId, Span};

/// Trace text for a service instance that received a stop command.
pub const STOPPED: &str = "it was told to stop, and answers nobody";
/// Trace text for a service instance that took its network links down on a command.
pub const DISCONNECTED: &str = "its network links are down";
/// Trace text for a safety check that rejected a command to stop the last instances.
pub const COMMAND_REJECTED: &str = "refuses a command that would stop the last copies";
/// Trace text for an operator's command that was aborted because a safety check rejected it.
pub const COMMAND_ABORTED: &str = "doesn't give its command: the check refused it";
/// Trace text for the moment at which operators notice an outage.
pub const OUTAGE_NOTICED: &str = "sees that something is wrong, and looks for the cause";
/// Trace text for a service instance that reports itself unhealthy because it cannot reach its
/// dependencies.
pub const SELF_UNHEALTHY: &str =
    "it reaches none of those that its check asks, so it calls itself ill";
/// Trace text for a service instance that readmits traffic gradually after a long outage.
pub const RAMPING_UP: &str = "it could answer nobody for long, and lets users back in step by step";
/// Trace text for a service instance that restarted with an empty cache.
pub const COLD_CACHE: &str = "it has lost what it kept, and asks for everything anew";
/// Trace text for a service instance that cannot refresh its cache and serves stale responses.
pub const STALE_CACHE: &str = "it hears no more of those whose answers it keeps";

/// Trace text for a service instance that has reached its connection limit.
pub const AT_CONNECTION_LIMIT: &str = "its connection limit is reached, so it refuses new ones";
/// Trace text for a message queue whose oldest message has waited too long.
pub const BACKLOG: &str = "its consumers fall behind, so a backlog builds up";
/// Trace text for a message queue whose consumers keep up, but fail the same message repeatedly.
pub const FAILING_MESSAGES: &str = "its consumers keep up, but some messages keep failing";
/// Trace text for a message queue that delivers messages again.
pub const REDELIVERING: &str =
    "it redelivers messages that were not acknowledged within the visibility timeout";
/// Trace text for a message queue that dead-letters messages after their last allowed delivery.
pub const DEAD_LETTERS: &str = "it dead-letters messages after their last allowed delivery";
/// Trace text for a message queue that drops messages which have outlived their TTL.
pub const EXPIRED_MESSAGES: &str = "it drops messages that are older than their TTL";

// Trace texts for service instances that are impaired by a failover, a bad update or a restore (see
// `mesh::instance::long_outage`).
pub const NO_LEASE: &str = "its lease has expired, so it rejects requests";
pub const DEMOTED: &str = "it is no longer the primary, so it refuses requests";
pub const DIVERGED: &str = "it has writes that the new primary lacks, and cannot replicate";
pub const LAGGING: &str = "it lags behind its primary, so its data is stale";
pub const CRASH_LOOP: &str = "it is in a crash loop because of an update on its disk";
pub const RESTORING: &str = "it is being restored";
pub const PAUSED: &str = "operators have paused its background work";

/// Returns the display text for the string in a `ProtocolEvent::Other`, `ProtocolEvent::Impaired`
/// or `ProtocolEvent::Accuses`.
pub fn note_text(note: &str) -> &str {
    match note {
        STOPPED => "stopped by a command, and serving no requests",
        DISCONNECTED => "disconnected by a command: it runs, but its links are down",
        COMMAND_REJECTED => "rejects a command that would stop the last instances",
        COMMAND_ABORTED => "aborts its command, which the safety check rejected",
        OUTAGE_NOTICED => "the outage is noticed and diagnosis begins",
        SELF_UNHEALTHY => "its health check keeps failing, so it reports unhealthy",
        RAMPING_UP => "ramping traffic back up after a long outage",
        COLD_CACHE => "its cache is cold, so requests go to its dependencies",
        STALE_CACHE => "it cannot refresh its cache, so it serves stale data",
        LOCKED_OUT => "the operators are locked out: their tools depend on a failed service",
        "waits for its disk" => "blocked on a disk write",
        "has no room on its disk, and stops" => "crashes because its disk is full",
        "lives, incarnation" => "refutes a suspicion with a new incarnation number",
        "another leader" => "sees a second leader in its term",
        "another value learnt" => "learns a second, conflicting value",
        "leader stickiness" => "ignores a vote request because its leader is alive",
        "outcomes differ" => "receives a conflicting decision",
        "takes over" => "starts the termination protocol",
        "two votes of one round" => "two conflicting votes in one round",
        "two proposals of one round" => "two conflicting proposals in one round",
        "a vote against its lock" => "a vote that violates its lock",
        note => note,
    }
}

/// Returns the display name for a timer's internal name, such as `quorum timeout` for `patience`.
/// The result can be used in a sentence like "the quorum timeout expired".
pub fn timer_title(timer: &str) -> &str {
    match timer {
        "patience" => "quorum timeout",
        "complete" => "retransmission timer",
        "look" => "detector check timer",
        "silence" => "heartbeat timeout",
        "ask for the lease" => "lease request timer",
        "end of its lease" => "lease",
        "back-off" => "backoff timer",
        "check quorum" => "CheckQuorum timer",
        "next call" => "request timer",
        "extra call" => "extra request timer",
        "unconfirmed" => "rollback timer",
        "tools" => "remote repair timer",
        "by hand" => "on-site repair timer",
        timer => timer,
    }
}

/// Splits `12ab` into `12` and `ab`.
fn split_leading_digits(text: &str) -> (&str, &str) {
    let end = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    text.split_at(end)
}

/// Formats a duration with two or three significant digits: `12 ms`, `1.2 s`, `350 us`.
pub fn format_duration(span: Span) -> String {
    match span.0 {
        us @ 1..1_000 => format!("{us} us"),
        us @ ..1_000_000 => format!("{} ms", us / 1_000),
        us @ ..10_000_000 => format!("{}.{} s", us / 1_000_000, us / 100_000 % 10),
        us => format!("{} s", us / 1_000_000),
    }
}

/// Names a transaction by its request: `c1#7`, or `c1#7 (attempt 2)` if the client has retried.
pub fn format_transaction(transaction: CallId) -> String {
    match transaction.attempt {
        0 | 1 => transaction.to_string(),
        attempt => format!("{transaction} (attempt {attempt})"),
    }
}

/// Returns the number of a client's request, as `s3` if it belongs to a load spike. The requests of
/// a spike have serial numbers from `CallId::SERIES` up.
pub fn short_serial(serial: u32) -> String {
    match serial.checked_sub(CallId::SERIES) {
        Some(number) => format!("s{number}"),
        None => serial.to_string(),
    }
}

/// Shortens the ids of a load spike's requests, which traces and JSON write in full: `c1#100000003`
/// becomes `c1#s3`.
pub fn shorten_surge_ids(text: Cow<'_, str>) -> Cow<'_, str> {
    if !text.contains('#') {
        return text;
    }
    let mut pieces = text.split('#');
    let mut shortened = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let follows_client = shortened.ends_with(|c: char| c.is_ascii_alphanumeric());
        let (digits, after_digits) = split_leading_digits(piece);

        shortened.push('#');
        if follows_client
            && let Ok(serial) = digits.parse::<u32>()
            && serial >= CallId::SERIES
        {
            shortened.push_str(&short_serial(serial));
            shortened.push_str(after_digits);
        } else {
            shortened.push_str(piece);
        }
    }
    Cow::Owned(shortened)
}
