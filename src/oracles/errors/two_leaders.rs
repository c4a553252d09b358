//! Two leaders: two live nodes both act as leader, in the same epoch or in different ones.
//!
//! Leaders of different epochs violate no Raft invariant, because the older one cannot commit. It
//! is still an error, because clients that trust the stale leader read stale data (Raft §8).

use std::collections::BTreeSet;

use crate::oracles::display_names::Property;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::{Address, EventKind, ProcessState, ProtocolEvent, Record};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "two leaders",
    grade: Severity::Deviation,
    says: "At most one running node acts as leader (Raft §8).",
    hears: Subscriptions::ROLES.and(Subscriptions::LIVES),
    make: |_, _| Box::new(TwoLeaders::default()),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "at most one leader",
    violation: "two leaders",
    is_safety: false,
    class: None,
    headline: None,
};

/// Tracks the pairs of concurrent leaders.
#[derive(Clone, Debug, Default)]
struct TwoLeaders {
    pairs: BTreeSet<(Address, Address)>,
}

impl Oracle for TwoLeaders {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let (Some(who), true) = (record.who, changes_leaders(&record.what)) else { return };
        let Some(member) = truth.member(who) else { return };
        if !member.role.is_alone() {
            self.pairs.retain(|&(a, b)| {
                let gone = a == who || b == who;
                if gone {
                    out.push(KIND.cleared(record, Subject::Pair(a, b)));
                }
                !gone
            });
            return;
        }
        for &other in truth.current_leaders().iter().filter(|it| **it != who && truth.knows(**it)) {
            let pair = (who.min(other), who.max(other));
            let Some(rival) = truth.member(other) else { continue };
            if self.pairs.insert(pair) {
                let term = truth.epoch_word();
                let text = match (rival.epoch, member.epoch) {
                    (old, new) if old == new => {
                        format!("{} and {} are both leaders of {term} {new}", pair.0, pair.1)
                    }
                    (old, new) => {
                        format!(
                            "both {other} ({term} {old}) and {who} ({term} {new}) act as leader, \
                             and {} has not learned of {term} {}",
                            if old < new { other } else { who },
                            old.max(new)
                        )
                    }
                };
                let evidence = [rival.took_role, record.id];
                out.push(KIND.raised(record, Subject::Pair(pair.0, pair.1), &evidence, text));
            }
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

/// Returns whether an event may change the set of leaders.
pub(super) const fn changes_leaders(what: &EventKind) -> bool {
    matches!(
        what,
        EventKind::Noted(ProtocolEvent::Role { .. })
            | EventKind::Life(ProcessState::Down)
            | EventKind::Booted
    )
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn a_stale_leader_counts_until_it_steps_down() {
        let script = "0 n1 leads 3; 100 n3 leads 4; 200 n1 follows 4; 300 n3 leads 5";
        assert_eq!(
            signals("two leaders", 3, script),
            [
                "0.100s + n1 and n3: both n1 (term 3) and n3 (term 4) act as leader, and n1 \
                 has not learned of term 4",
                "0.200s - n1 and n3",
            ]
        );
    }

    #[test]
    fn a_paused_leader_counts_and_a_crashed_one_does_not() {
        let script = "0 n1 leads 1; 10 n1 paused; 20 n2 leads 2; 30 n1 down; 40 n3 leads 3; \
                     50 n2 down";
        assert_eq!(
            signals("two leaders", 3, script),
            [
                "0.020s + n1 and n2: both n1 (term 1) and n2 (term 2) act as leader, and n1 \
                 has not learned of term 2",
                "0.030s - n1 and n2",
                "0.040s + n2 and n3: both n2 (term 2) and n3 (term 3) act as leader, and n2 \
                 has not learned of term 3",
                "0.050s - n2 and n3",
            ]
        );
        let down = "0 n1 leads 1; 10 n1 down; 20 n2 leads 2";
        assert_eq!(signals("two leaders", 3, down), Vec::<String>::new());
    }

    #[test]
    fn two_in_one_term_are_named_as_such() {
        assert_eq!(
            signals("two leaders", 3, "0 n3 leads 4; 5 n1 leads 4"),
            ["0.005s + n1 and n3: n1 and n3 are both leaders of term 4"]
        );
    }
}
