//! One vote per term: a node votes for at most one candidate in a term (Raft §5.2).
//!
//! A vote must survive a crash. A node that loses it can vote twice, which breaks election safety
//! and every property that depends on that.

use std::collections::BTreeSet;

use faultlab_sim::{Address, EventId, EventKind, ProtocolEvent, Record};
use imbl::OrdMap;

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "one vote a term",
    grade: Severity::Breach,
    says: "A node votes for at most one candidate in a term (Raft §5.2, Fig. 2 votedFor).",
    hears: Subscriptions::VOTES,
    make: |_, _| Box::new(OneVotePerTerm::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "one vote per term",
    violation: "double vote",
    is_safety: true,
    class: None,
    headline: Headline::safety(160, "DOUBLE VOTE", "Two leaders can win the same term."),
};

#[derive(Clone, Copy, Debug)]
struct Vote {
    candidate: Address,
    event: EventId,
}

/// Tracks each node's first vote in each term.
#[derive(Clone, Debug, Default)]
struct OneVotePerTerm {
    /// The first votes, by voter and term.
    first_votes: OrdMap<(Address, u64), Vote>,
    reported_nodes: BTreeSet<Address>,
}

impl Oracle for OneVotePerTerm {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        let EventKind::Noted(ProtocolEvent::Voted { epoch, candidate }) = record.what else {
            return;
        };
        let Some(voter) = record.who else { return };

        let vote = Vote { candidate, event: record.id };
        let first = *self.first_votes.entry((voter, epoch)).or_insert(vote);
        if first.candidate == candidate || self.reported_nodes.contains(&voter) {
            return;
        }
        self.reported_nodes.insert(voter);

        let text =
            format!("{voter} voted for both {} and {candidate} in term {epoch}", first.candidate);
        out.push(KIND.raised(record, Subject::Node(voter), &[first.event, record.id], text));
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn a_node_that_forgot_its_vote_votes_again() {
        let script = "0 n2 votes 3 n1; 50 n2 down; 90 n2 up; 90 n2 boots; 100 n2 votes 2 n3; \
                     110 n2 votes 3 n3";
        assert_eq!(
            signals("one vote a term", 3, script),
            ["0.110s + n2: n2 voted for both n1 and n3 in term 3"]
        );
    }

    #[test]
    fn the_same_vote_again_breaks_nothing() {
        let script = "0 n2 votes 3 n1; 10 n2 votes 3 n1; 20 n3 votes 3 n3; 30 n2 votes 4 n3";
        assert_eq!(signals("one vote a term", 3, script), Vec::<String>::new());
    }
}
