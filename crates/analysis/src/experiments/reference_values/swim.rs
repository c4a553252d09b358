//! Published formulas for SWIM's detection time and false positive rate.

/// Source of the formulas.
pub(crate) const SOURCE: &str = "Das, Gupta and Motivala, SWIM, DSN 2002: a crashed member is probed \
    within e/(e-1) = 1.582 periods on average in a large group. For a group of n the same argument \
    gives 1 / (1 - (1 - 1/(n-1))^(n-1)) exactly.";

/// Returns the expected number of protocol periods until a crashed member is first probed, if every
/// other member probes one random member per period.
pub(crate) fn first_detection(members: u64) -> f64 {
    let others = (members - 1) as f64;
    // One member misses the crashed one with probability `1 - 1/others`, and all of them with that
    // to the power of `others`. The expected wait is the reciprocal of the chance that any probes
    // it.
    1.0 / (1.0 - libm::pow(1.0 - 1.0 / others, others))
}

/// Returns the probability that a probe of a live member gets no ack, if each message is lost with
/// probability `loss`. The direct probe (a ping and an ack) must fail, and so must the indirect
/// probe through each of the `helpers`, which takes four messages.
pub(crate) fn unanswered(loss: f64, helpers: u64) -> f64 {
    let arrives = 1.0 - loss;
    let direct_fails = 1.0 - arrives * arrives;
    let indirect_fails = 1.0 - arrives * arrives * arrives * arrives;
    (0..helpers).fold(direct_fails, |all_fail, _| all_fail * indirect_fails)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formulas_match_reference_values() {
        for (members, expected) in [(10, 1.530), (50, 1.573), (100, 1.577)] {
            assert!((first_detection(members) - expected).abs() < 0.000_6, "{members}");
        }
        let factor = libm::exp(1.0) / (libm::exp(1.0) - 1.0);
        for (helpers, expected) in [(0, 0.154), (1, 0.0286), (2, 0.0053), (3, 0.00098)] {
            let found = unanswered(0.05, helpers) * factor;
            assert!((found / expected - 1.0).abs() < 0.01, "{helpers}: {found}");
        }
    }
}
