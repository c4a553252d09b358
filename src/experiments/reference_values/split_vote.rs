//! Published split-vote probabilities for Raft elections.

use crate::experiments::harness::parameter::Bounds;
use crate::experiments::harness::table::{Cell, Row};

/// Source of the figures and the formula.
pub const SOURCE: &str = "Ongaro, Consensus: bridging theory and practice, dissertation, Stanford \
    2014, section 9.2: the formula. For 5 servers and latencies of 0.1..0.2, the text gives \
        about 16% with one failed server and 40% with two.";

/// Values stated in the dissertation: servers, failed servers, latency and split-vote probability.
const REFERENCE_VALUES: [(u64, u64, Bounds, f64); 2] =
    [(5, 1, (0.1, 0.2), 0.16), (5, 2, (0.1, 0.2), 0.40)];

/// Returns the split-vote probability that Ongaro's dissertation states for a configuration, if
/// any.
pub fn stated(servers: u64, failed: u64, latency: Bounds) -> Option<Row> {
    let known = |of: &&(u64, u64, Bounds, f64)| (of.0, of.1, of.2) == (servers, failed, latency);
    let (.., share) = REFERENCE_VALUES.iter().find(known)?;
    Some(Row(vec![("p_split", Cell::Number(*share))]))
}

/// Returns the probability of a split vote with a fixed latency (Ongaro's dissertation, §9.2). The
/// vote splits if so many servers time out within one latency of the first candidate that it can no
/// longer win a majority.
///
/// `latency` is the one-way latency as a fraction of the election timeout range, from 0 to 1.
pub fn chance(servers: u64, failed: u64, latency: f64) -> f64 {
    let up = servers - failed;
    if up <= servers / 2 {
        return 1.0; // Without a majority, no candidate can win.
    }
    let candidates = up - servers / 2 + 1;
    if candidates > up {
        return 0.0; // One server alone is its own majority.
    }
    let term = |k: u64| {
        let choose = (1..k).fold(1.0, |c, j| c * (up - j + 1) as f64 / j as f64);
        choose * power(latency, k - 1) * power(1.0 - latency, up - k + 1)
    };
    (candidates..=up).map(term).sum::<f64>() + power(latency, up)
}

/// Computes a power by repeated multiplication, which gives the same result on every machine.
fn power(base: f64, exponent: u64) -> f64 {
    (0..exponent).fold(1.0, |product, _| product * base)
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
