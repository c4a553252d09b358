//! Two leaders: two live nodes both act as leader, in the same epoch or in different ones.
//!
//! Leaders of different epochs violate no Raft invariant, because the older one cannot commit. It
//! is still an error, because clients that trust the stale leader read stale data (Raft §8).

use std::collections::BTreeSet;

use faultlab_sim::{Address, EventKind, ProcessState, ProtocolEvent, Record};

use crate::oracles::display_names::Property;
use crate::oracles::state::ground_truth::Member;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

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
    /// The lower address of each pair comes first.
    pairs: BTreeSet<(Address, Address)>,
}

impl Oracle for TwoLeaders {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        if !changes_leaders(&record.what) || truth.is_starting(record.at) {
            return;
        }
        let Some(node) = record.who else { return };
        let Some(member) = truth.member(node) else { return };

        if member.role.is_leader_or_primary() {
            self.report_rivals(record, truth, node, member, out);
        } else {
            // The node does not lead, so clear every pair that includes it.
            for (lower, higher) in self.pairs.extract_if(.., |&(a, b)| a == node || b == node) {
                out.push(KIND.cleared(record, Subject::Pair(lower, higher)));
            }
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl TwoLeaders {
    /// Raises a finding for each other node that acts as leader beside `leader`.
    fn report_rivals(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        leader: Address,
        leader_state: &Member,
        out: &mut Vec<Signal>,
    ) {
        for &rival in truth.current_leaders() {
            // The role of a node that has been Byzantine is not known.
            if rival == leader || !truth.was_never_byzantine(rival) {
                continue;
            }
            let Some(rival_state) = truth.member(rival) else { continue };
            let lower = leader.min(rival);
            let higher = leader.max(rival);
            if !self.pairs.insert((lower, higher)) {
                continue;
            }

            let term = truth.epoch_name();
            let epoch = leader_state.epoch;
            let rival_epoch = rival_state.epoch;
            let text = if rival_epoch == epoch {
                format!("{lower} and {higher} are both leaders of {term} {epoch}")
            } else {
                let stale_leader = if rival_epoch < epoch { rival } else { leader };
                let newest_epoch = rival_epoch.max(epoch);
                format!(
                    "both {rival} ({term} {rival_epoch}) and {leader} ({term} {epoch}) act as \
                     leader, and {stale_leader} has not learned of {term} {newest_epoch}"
                )
            };
            let evidence = [rival_state.took_role, record.id];
            out.push(KIND.raised(record, Subject::Pair(lower, higher), &evidence, text));
        }
    }
}

/// Returns whether an event may change the set of leaders.
pub(super) const fn changes_leaders(event: &EventKind) -> bool {
    matches!(
        event,
        EventKind::Noted(ProtocolEvent::Role { .. })
            | EventKind::StateChanged(ProcessState::Down)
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
