//! How cold an instance is after an outage, which decides how slowly it recovers.
//!
//! With `cold_after: "30s..300s"`, an instance is still warm after 30 s out of service, and fully
//! cold after 300 s. In between, it cools at a constant rate. Its `restore_delay`, its `slow_start`
//! and the entries that its cache loses are all in that proportion.

use faultlab_sim::{Span, SpanRange};

/// Returns the part of `full` that applies after `downtime` out of service.
pub(super) fn scaled(full: u64, downtime: Span, SpanRange(cold_after): &SpanRange) -> u64 {
    let warm_until = *cold_after.start();
    let cold_from = *cold_after.end();
    if downtime >= cold_from {
        return full;
    }
    if downtime <= warm_until {
        return 0;
    }
    let cooled = u128::from(downtime.0 - warm_until.0);
    (u128::from(full) * cooled / u128::from(cold_from.0 - warm_until.0)) as u64
}
