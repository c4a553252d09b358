//! Display text for protocol events, timers and numbers.
//!
//! The strings that identify events and timers are exported in traces and must not change.
//! `note_text` and `timer_title` map them to user-facing text.
//!
//! Every write in a run has a different value, whose decimal digits say where it came from:
//! `(source * 1,000 + client) * 1,000,000 + serial`. The *source* tells ordinary requests from
//! those of a monitor or a load spike. A Byzantine node *forges* a value by adding a large offset
//! to it. `format_value` decodes all this into a short name, such as `5b*`.

use std::borrow::Cow;

use super::protocol::trace_events::LOCKED_OUT;
use super::{CallId, Span};

/// Trace text for a service instance that received a stop command.
pub(crate) const STOPPED: &str = "it was told to stop, and answers nobody";
/// Trace text for a service instance that took its network links down on a command.
pub(crate) const DISCONNECTED: &str = "its network links are down";
/// Trace text for a safety check that rejected a command to stop the last instances.
pub(crate) const COMMAND_REJECTED: &str = "refuses a command that would stop the last copies";
/// Trace text for an operator's command that was aborted because a safety check rejected it.
pub(crate) const COMMAND_ABORTED: &str = "doesn't give its command: the check refused it";
/// Trace text for the moment at which operators notice an outage.
pub(crate) const OUTAGE_NOTICED: &str = "sees that something is wrong, and looks for the cause";
/// Trace text for a service instance that reports itself unhealthy because it cannot reach its
/// dependencies.
pub(crate) const SELF_UNHEALTHY: &str =
    "it reaches none of those that its check asks, so it calls itself ill";
/// Trace text for a service instance that readmits traffic gradually after a long outage.
pub(crate) const RAMPING_UP: &str =
    "it could answer nobody for long, and lets users back in step by step";
/// Trace text for a service instance that restarted with an empty cache.
pub(crate) const COLD_CACHE: &str = "it has lost what it kept, and asks for everything anew";
/// Trace text for a service instance that cannot refresh its cache and serves stale responses.
pub(crate) const STALE_CACHE: &str = "it hears no more of those whose answers it keeps";

/// Trace text for a service instance that has reached its connection limit.
pub(crate) const AT_CONNECTION_LIMIT: &str =
    "its connection limit is reached, so it refuses new ones";
/// Trace text for a message queue whose oldest message has waited too long.
pub(crate) const BACKLOG: &str = "its consumers fall behind, so a backlog builds up";
/// Trace text for a message queue whose consumers keep up, but fail the same message repeatedly.
pub(crate) const FAILING_MESSAGES: &str = "its consumers keep up, but some messages keep failing";
/// Trace text for a message queue that delivers messages again.
pub(crate) const REDELIVERING: &str =
    "it redelivers messages that were not acknowledged within the visibility timeout";
/// Trace text for a message queue that dead-letters messages after their last allowed delivery.
pub(crate) const DEAD_LETTERS: &str = "it dead-letters messages after their last allowed delivery";
/// Trace text for a message queue that drops messages which have outlived their TTL.
pub(crate) const EXPIRED_MESSAGES: &str = "it drops messages that are older than their TTL";

// Trace texts for service instances that are impaired by a failover, a bad update or a restore (see
// `mesh::instance::long_outage`).
pub(crate) const NO_LEASE: &str = "its lease has expired, so it rejects requests";
pub(crate) const DEMOTED: &str = "it is no longer the primary, so it refuses requests";
pub(crate) const DIVERGED: &str = "it has writes that the new primary lacks, and cannot replicate";
pub(crate) const LAGGING: &str = "it lags behind its primary, so its data is stale";
pub(crate) const CRASH_LOOP: &str = "it is in a crash loop because of an update on its disk";
pub(crate) const RESTORING: &str = "it is being restored";
pub(crate) const PAUSED: &str = "operators have paused its background work";

/// Returns the display text for the string in a `ProtocolEvent::Other`, `ProtocolEvent::Impaired`
/// or `ProtocolEvent::Accuses`.
pub(crate) fn note_text(note: &str) -> &str {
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
pub(crate) fn timer_title(timer: &str) -> &str {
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

/// The size of the range of values that is reserved for each client's writes.
pub(crate) const VALUES_PER_CLIENT: u64 = 1_000_000;
const CLIENTS_PER_SOURCE: u64 = 1_000;

const ORDINARY_SOURCE: u64 = 0;
/// Monitors are numbered from 10,000, so their values have source 10.
const MONITOR_SOURCE: u64 = 10;
const SPIKE_SOURCE: u64 = 100;

/// Each offset that Byzantine nodes add to a value, and the mark that shows it. Any run can have
/// the `*`, and each protocol has at most one of the others. The numbers repeat constants in the
/// protocols, which this module may not import.
const FORGERIES: [(u64, char); 5] = [
    (1 << 40, '^'),           // quorum store
    (1_000_000_000_000, '^'), // single-decree Paxos
    (900_000_000_000, '*'),
    (900_000_000, '^'), // atomic commit
    (500_000_000, '^'), // gossip
];
/// The most marks on one value. Each stands for one forgery.
const MARKS_MAX: u32 = 3;

/// Formats a written value, which the trace stores as the client's number times a million, plus the
/// request's number. Views use `sim::names`, which knows the letters of a run.
///
/// Request 5 writes `5` for the first client, `5b` for the second and `5c` for the third. Request 5
/// of a load spike writes `+5`, and that of a monitor `test5`. A forgery of `5b` is `5b*` or `5b^`.
/// Any other value is shown in base 36, as in `~zik0zj`.
pub(crate) fn format_value(value: u64) -> String {
    format_value_with(value, &|_| None)
}

/// Formats a value as `format_value` does, but uses `custom_name` for the original, unforged value
/// if it returns a name.
pub(crate) fn format_value_with(value: u64, custom_name: &dyn Fn(u64) -> Option<String>) -> String {
    // Prefer the reading with the fewest forgeries.
    (0..=MARKS_MAX)
        .find_map(|forgeries| format_forged(value, forgeries, custom_name))
        .unwrap_or_else(|| format!("~{}", base_36(value)))
}

/// Formats a value that a client wrote and that was then forged exactly `forgeries` times. Returns
/// `None` if the value cannot have arisen in that way.
fn format_forged(
    value: u64,
    forgeries: u32,
    custom_name: &dyn Fn(u64) -> Option<String>,
) -> Option<String> {
    if forgeries == 0 {
        return format_unforged(value, custom_name);
    }
    FORGERIES.iter().find_map(|(offset, mark)| {
        let original = value.checked_sub(*offset)?;
        // Clients are numbered from 1, so these values, which would be client 0's, are never
        // written and cannot be the original of a forgery.
        let is_never_written = (1..VALUES_PER_CLIENT).contains(&original);
        if is_never_written {
            return None;
        }
        let name = format_forged(original, forgeries - 1, custom_name)?;
        Some(format!("{name}{mark}"))
    })
}

/// Formats a value as a client wrote it. Returns `None` if it does not have the form of a write.
fn format_unforged(value: u64, custom_name: &dyn Fn(u64) -> Option<String>) -> Option<String> {
    let source = value / (CLIENTS_PER_SOURCE * VALUES_PER_CLIENT);
    let client = value / VALUES_PER_CLIENT % CLIENTS_PER_SOURCE;
    let serial = value % VALUES_PER_CLIENT;

    let prefix = match source {
        ORDINARY_SOURCE => "",
        MONITOR_SOURCE => "test",
        SPIKE_SOURCE => "+",
        _ => return None,
    };
    // The suffix identifies the client: nothing for the first, `b` to `z` for the next 25, and then
    // `c27` and so on.
    let suffix = match client {
        0 if source != ORDINARY_SOURCE => return None,
        0 | 1 => String::new(),
        2..=26 => char::from(b'a' + (client - 1) as u8).to_string(),
        // From 500 on, a client's values would look like forgeries with the offset 500,000,000. A
        // serial number of five or more digits is not taken for a write of these clients.
        27..500 if serial < 10_000 => format!("c{client}"),
        _ => return None,
    };
    Some(custom_name(value).unwrap_or_else(|| format!("{prefix}{serial}{suffix}")))
}

fn base_36(mut number: u64) -> String {
    const DIGITS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";
    let mut text = String::new();
    loop {
        text.insert(0, char::from(DIGITS[(number % 36) as usize]));
        number /= 36;
        if number == 0 {
            return text;
        }
    }
}

/// Returns whether a value has the form of a client's write, and is neither forged nor corrupted.
pub(crate) fn could_be_written(value: u64) -> bool {
    format_unforged(value, &|_| None).is_some()
}

/// Returns the value of a client's write that `format_value` shows as `name`.
pub(crate) fn parse_value(name: &str) -> Option<u64> {
    let (source, unprefixed) = match name.strip_prefix('+') {
        Some(unprefixed) => (SPIKE_SOURCE, unprefixed),
        None => (ORDINARY_SOURCE, name),
    };
    let (digits, suffix) = split_leading_digits(unprefixed);
    let serial: u32 = digits.parse().ok()?;
    let client: u16 = match suffix.as_bytes() {
        [] => 1,
        [letter @ b'b'..=b'z'] => u16::from(letter - b'a') + 1,
        _ => suffix.strip_prefix('c')?.parse().ok()?,
    };

    let first_value = (source * CLIENTS_PER_SOURCE + u64::from(client)) * VALUES_PER_CLIENT;
    let value = first_value + u64::from(serial);
    // Accept only the exact spelling that `format_value` produces, and not `05` for `5`.
    (format_value(value) == name).then_some(value)
}

/// Splits `12ab` into `12` and `ab`.
fn split_leading_digits(text: &str) -> (&str, &str) {
    let end = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    text.split_at(end)
}

/// Formats a duration with two or three significant digits: `12 ms`, `1.2 s`, `350 us`.
pub(crate) fn format_duration(span: Span) -> String {
    match span.0 {
        us @ 1..1_000 => format!("{us} us"),
        us @ ..1_000_000 => format!("{} ms", us / 1_000),
        us @ ..10_000_000 => format!("{}.{} s", us / 1_000_000, us / 100_000 % 10),
        us => format!("{} s", us / 1_000_000),
    }
}

/// Names a transaction by its request: `c1#7`, or `c1#7 (attempt 2)` if the client has retried.
pub(crate) fn format_transaction(transaction: CallId) -> String {
    match transaction.attempt {
        0 | 1 => transaction.to_string(),
        attempt => format!("{transaction} (attempt {attempt})"),
    }
}

/// Returns the number of a client's request, as `s3` if it belongs to a load spike. The requests of
/// a spike have serial numbers from `CallId::SERIES` up.
pub(crate) fn short_serial(serial: u32) -> String {
    match serial.checked_sub(CallId::SERIES) {
        Some(number) => format!("s{number}"),
        None => serial.to_string(),
    }
}

/// Shortens the ids of a load spike's requests, which traces and JSON write in full: `c1#100000003`
/// becomes `c1#s3`.
pub(crate) fn shorten_surge_ids(text: Cow<'_, str>) -> Cow<'_, str> {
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
