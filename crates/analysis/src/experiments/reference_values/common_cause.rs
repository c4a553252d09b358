//! The beta-factor model: availability of a majority quorum under common-cause failures.
//!
//! Each server is down for a fraction `unavailable` of the time. A share `beta` of that downtime
//! has a common cause, which takes all servers down together. The rest is independent.

use super::power;
use crate::experiments::harness::table::{Cell, Row};

/// Citation for the reference values, shown next to the measured results.
pub(crate) const SOURCE: &str = "the beta-factor model for majority quorums, with 1% unavailability \
    per server. Going from three servers to five reduces unavailability by a factor of 30 if \
    failures are independent, and by 1.2 if a tenth of them have a common cause.";

/// Reference values for 1% unavailability per server: servers, beta, and unavailability of the
/// majority.
const REFERENCE_VALUES: [(u16, f64, f64); 6] = [
    (3, 0.0, 2.98e-4),
    (5, 0.0, 9.85e-6),
    (3, 0.01, 3.92e-4),
    (5, 0.01, 1.10e-4),
    (3, 0.1, 1.24e-3),
    (5, 0.1, 1.01e-3),
];

/// Returns the reference value for a configuration, if there is one.
pub(crate) fn stated(servers: u16, unavailable: f64, beta: f64) -> Option<Row> {
    let is_close = |a: f64, b: f64| (a - b).abs() < 1e-9;
    if !is_close(unavailable, 0.01) {
        return None;
    }
    let (.., share) = REFERENCE_VALUES.iter().find(|(stated_servers, stated_beta, _)| {
        *stated_servers == servers && is_close(*stated_beta, beta)
    })?;
    Some(Row(vec![
        ("servers", Cell::Whole(u64::from(servers))),
        ("beta", Cell::Number(beta)),
        ("unavailability_ppm", Cell::Number(share * 1e6)),
    ]))
}

/// Returns the fraction of time for which no majority is up, if each server is down for a fraction
/// `unavailable` of the time and a share `beta` of that has a common cause.
pub(crate) fn unavailability(servers: u16, unavailable: f64, beta: f64) -> f64 {
    let common = unavailable * beta;
    let independent = unavailable * (1.0 - beta);
    let servers = u64::from(servers);
    let majority = servers / 2 + 1;
    let tolerated = servers - majority;

    // The probability that independent failures alone leave no majority.
    let too_many_down: f64 =
        (tolerated + 1..=servers).map(|down| binomial(servers, down, independent)).sum();
    // Either the common cause takes every server down, or it does not and too many fail on their
    // own.
    common + (1.0 - common) * too_many_down
}

/// Returns the probability that exactly `k` of `n` independent events happen, if each has
/// probability `p`.
fn binomial(n: u64, k: u64, p: f64) -> f64 {
    let n_choose_k = (1..=k).fold(1.0, |product, j| product * (n - k + j) as f64 / j as f64);
    n_choose_k * power(p, k) * power(1.0 - p, n - k)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formula_matches_reference_values() {
        for (servers, beta, expected) in REFERENCE_VALUES {
            let found = unavailability(servers, 0.01, beta);
            assert!((found / expected - 1.0).abs() < 0.01, "{servers} {beta}: {found}");
        }
        let gain = |beta| unavailability(3, 0.01, beta) / unavailability(5, 0.01, beta);
        assert!((gain(0.0) - 30.0).abs() < 1.0 && (gain(0.1) - 1.2).abs() < 0.05);
    }
}
