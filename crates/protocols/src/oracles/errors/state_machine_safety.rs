//! State machine safety: no two nodes ever apply different entries at one index (Raft Fig. 3,
//! §5.4.3).
//!
//! This is Raft's name for `agreement`. Entries differ if they contain different requests, or the
//! same request ID with different contents. Terms are ignored, so no-ops from different terms are
//! equal.

use super::agreement::AgreementOracle;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{Kind, Severity, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "state machine safety",
    grade: Severity::Breach,
    says: "No two nodes commit different entries at the same log index (Raft Fig. 3, §5.4.3).",
    hears: Subscriptions::DECISIONS,
    make: |_, _| Box::new(AgreementOracle::for_kind(&KIND)),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "state machine safety",
    violation: "conflicting commits",
    is_safety: true,
    class: None,
    headline: Headline::safety(60, "DIVERGED", "Agreement is violated."),
};

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn one_slot_is_decided_in_two_ways() {
        let script = "0 n1 decides 1 1 c1#1; 1 n2 decides 1 1 c1#1; 2 n3 decides 1 2 c2#1; \
                     3 n2 decides 1 2 c2#1; 4 n3 decides 2 2 noop";
        assert_eq!(
            signals("state machine safety", 3, script),
            ["0.002s + slot 1: n1 committed c1#1 at log index 1, but n3 committed c2#1"]
        );
    }

    #[test]
    fn committing_the_same_entry_again_is_allowed() {
        let script = "0 n1 decides 2 1 c1#1; 1 n1 decides 1 1 noop; 2 n3 decides 2 1 c1#1";
        assert_eq!(signals("state machine safety", 3, script), Vec::<String>::new());
    }
}
