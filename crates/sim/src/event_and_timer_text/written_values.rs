//! Short names for the values that clients write.
//!
//! Every write in a run has a different value, whose decimal digits say where it came from:
//! `(source * 1,000 + client) * 1,000,000 + serial`. The *source* tells ordinary requests from
//! those of a monitor or a load spike. A Byzantine node *forges* a value by adding a large offset
//! to it.
//!
//! | Value | Name |
//! |---|---|
//! | Request 5 of the first, second and third client | `5`, `5b`, `5c` |
//! | Request 5 of a load spike | `+5` |
//! | Request 5 of a monitor | `test5` |
//! | A forgery of `5b` | `5b*` or `5b^` |
//! | Any other value, in base 36 | `~zik0zj` |

use super::split_leading_digits;

/// The size of the range of values that is reserved for each client's writes.
pub const VALUES_PER_CLIENT: u64 = 1_000_000;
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

/// Formats a written value, as the module comment describes. Views use `sim::names` instead, which
/// knows the letters of a run.
pub fn format_value(value: u64) -> String {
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
pub fn could_be_written(value: u64) -> bool {
    format_unforged(value, &|_| None).is_some()
}

/// Returns the value of a client's write that `format_value` shows as `name`.
pub fn parse_value(name: &str) -> Option<u64> {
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
