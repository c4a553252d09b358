//! Published split-vote probabilities for Raft elections.

use super::power;
use crate::experiments::harness::parameter::Bounds;
use crate::experiments::harness::table::{Cell, Row};

/// Source of the figures and the formula.
pub(crate) const SOURCE: &str = "Ongaro, Consensus: bridging theory and practice, dissertation, Stanford \
    2014, section 9.2: the formula. For 5 servers and latencies of 0.1..0.2, the text gives \
        about 16% with one failed server and 40% with two.";

/// The cluster size for which the dissertation states values.
const STATED_SERVERS: u64 = 5;
/// The range of latencies for which the dissertation states values.
const STATED_LATENCY: Bounds = (0.1, 0.2);

/// Returns the split-vote probability that Ongaro's dissertation states for a configuration, if
/// any.
pub(crate) fn stated(servers: u64, failed: u64, latency: Bounds) -> Option<Row> {
    if servers != STATED_SERVERS || latency != STATED_LATENCY {
        return None;
    }
    let probability = match failed {
        1 => 0.16,
        2 => 0.40,
        _ => return None,
    };
    Some(Row(vec![("p_split", Cell::Number(probability))]))
}

/// Returns the probability of a split vote with a fixed latency (Ongaro's dissertation, §9.2). The
/// vote splits if so many servers time out within one latency of the first candidate that it can no
/// longer win a majority.
///
/// `latency` is the one-way latency as a fraction of the election timeout range, from 0 to 1.
pub(crate) fn chance(servers: u64, failed: u64, latency: f64) -> f64 {
    let up = servers - failed;
    if up <= servers / 2 {
        return 1.0; // Without a majority, no candidate can win.
    }
    // The smallest number of candidates that splits the vote. Each rival votes for itself, so with
    // `c` candidates the first gets at most `up - c + 1` votes. It loses if that is no more than
    // `servers / 2`.
    let candidates = up - servers / 2 + 1;
    if candidates > up {
        return 0.0; // One server alone is its own majority.
    }
    // The formula is the upper tail of a binomial distribution. Its last term, `latency^up`, is
    // added separately.
    (candidates..=up).map(|k| summand(up, k, latency)).sum::<f64>() + power(latency, up)
}

/// Returns term `k` of the formula's sum: `C(up, k-1) × latency^(k-1) × (1 - latency)^(up-k+1)`.
fn summand(up: u64, k: u64, latency: f64) -> f64 {
    let coefficient = (1..k).fold(1.0, |product, j| product * (up - j + 1) as f64 / j as f64);
    coefficient * power(latency, k - 1) * power(1.0 - latency, up - k + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formula_matches_reference_values() {
        for (failed, latency, expected) in
            [(1, 0.2, 0.181), (2, 0.2, 0.488), (1, 0.1, 0.052), (2, 0.1, 0.271)]
        {
            let found = chance(5, failed, latency);
            assert!((found - expected).abs() < 0.000_6, "{failed} {latency}: {found}");
        }
    }

    #[test]
    fn formula_matches_known_special_cases() {
        // Two servers split the vote exactly when their timeouts differ by less than the latency
        // `l`. The probability of that is 1 − (1 − l)².
        assert!((chance(2, 0, 0.3) - 0.51).abs() < 1e-12);
        assert!((chance(1, 0, 0.5) - 0.0).abs() < 1e-12);
        assert!((chance(5, 3, 0.1) - 1.0).abs() < 1e-12);
        assert!((chance(5, 0, 1.0) - 1.0).abs() < 1e-12);
        assert!((chance(5, 0, 0.0) - 0.0).abs() < 1e-12);
    }
}
