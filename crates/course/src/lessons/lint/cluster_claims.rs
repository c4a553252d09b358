//! Checks what an exercise's text says about the size of the cluster and of its quorums, as in "A
//! leader needs 3 nodes".
//!
//! It knows only the phrases in `claim_at`. Any other count may be about some of the nodes.

use std::collections::BTreeSet;

use faultlab_lab::Scenario;
use faultlab_protocols::protocols::common::quorum_and_timeout_summary::QuorumRule;

pub(super) const NODE_WORDS: [&str; 3] = ["nodes", "replicas", "servers"];
/// What needs a quorum. A protocol's name is not here, because "Raft needs five nodes" may give the
/// size of a cluster.
const SUBJECTS: [&str; 7] =
    ["leader", "candidate", "election", "quorum", "write", "commit", "decision"];
/// Words that may come between a verb and its number, as in "needs the votes of at least 3 nodes".
const FILLERS: [&str; 8] = ["the", "votes", "of", "from", "at", "least", "only", "all"];

/// The sizes in the runs of one exercise step.
#[derive(Clone, Debug, Default)]
pub(super) struct Sizes {
    clusters: BTreeSet<usize>,
    quorums: BTreeSet<usize>,
    tolerated_crashes: BTreeSet<usize>,
}

/// What a phrase says that its number is.
enum Claim {
    Cluster,
    Quorum,
    /// The votes that make a quorum, with or without the node's own.
    Votes,
    Majority,
    /// "A quorum of five nodes" may give the size of the quorum or of the cluster.
    QuorumOrCluster,
    AtLeastQuorum,
    ToleratedCrashes,
}

impl Sizes {
    pub(crate) fn observe(&mut self, scenario: &Scenario) {
        self.clusters.insert(scenario.nodes.into());
        let is_custom = false;
        let protocol = scenario.characteristics(is_custom);
        if let Some((voters, needed)) = protocol.quorum {
            self.quorums.insert(needed);
            self.tolerated_crashes.insert(voters.len().saturating_sub(needed));
        }
        if let QuorumRule::ReadWrite { read, write } = protocol.quorum_rule {
            self.quorums.extend([read, write].map(usize::from));
        }
    }

    pub(crate) fn extend(&mut self, other: &Sizes) {
        self.clusters.extend(&other.clusters);
        self.quorums.extend(&other.quorums);
        self.tolerated_crashes.extend(&other.tolerated_crashes);
    }

    /// If `words[index]`, which is `number`, is part of a false claim, says what is true instead.
    pub(crate) fn correction(&self, words: &[&str], index: usize, number: usize) -> Option<String> {
        let claim = claim_at(words, index)?;
        let cluster = *self.clusters.last()?;
        let is_majority = self.clusters.iter().any(|nodes| nodes / 2 + 1 == number);
        match claim {
            Claim::Cluster if self.clusters.contains(&number) => return None,
            Claim::Cluster => return Some(format!("the cluster's size is {cluster}")),
            Claim::Majority if is_majority => return None,
            Claim::Majority => return Some(format!("a majority is {}", cluster / 2 + 1)),
            _ => {}
        }

        let quorum = *self.quorums.first()?;
        let is_quorum = self.quorums.contains(&number);
        let is_true = match claim {
            Claim::Votes => is_quorum || self.quorums.contains(&(number + 1)),
            Claim::QuorumOrCluster => is_quorum || self.clusters.contains(&number),
            Claim::AtLeastQuorum => number >= quorum,
            Claim::ToleratedCrashes => number <= *self.tolerated_crashes.last()?,
            _ => is_quorum,
        };
        (!is_true).then(|| format!("a quorum is {quorum} of {cluster}"))
    }

    /// Returns whether a text introduces this number of nodes as another cluster than the run's.
    pub(crate) fn is_other_cluster(&self, words: &[&str], index: usize, number: usize) -> bool {
        let is_size = match (&words[..index], &words[index + 1..]) {
            ([.., "quorum" | "votes", "of"], _) => false,
            ([.., "with" | "of" | "in" | "among"], [unit, ..]) => NODE_WORDS.contains(unit),
            _ => false,
        };
        is_size && !self.clusters.contains(&number)
    }
}

/// Recognises the phrase around the number at `words[index]`.
fn claim_at(words: &[&str], index: usize) -> Option<Claim> {
    let before = &words[..index];
    let after = &words[index + 1..];
    let unit = *after.first()?;
    let counts_nodes = NODE_WORDS.contains(&unit);
    match (before, after) {
        ([.., "tolerates" | "survives"], ["crashes" | "failures", ..]) => {
            return Some(Claim::ToleratedCrashes);
        }
        ([.., "cluster", "has"], [_, "" | "and", ..] | [_]) if counts_nodes => {
            return Some(Claim::Cluster);
        }
        ([.., "quorum", "of"], _) if counts_nodes => return Some(Claim::QuorumOrCluster),
        (_, [_, "are" | "form" | "make", "a", "quorum", ..]) if counts_nodes => {
            return Some(Claim::AtLeastQuorum);
        }
        _ => {}
    }

    // "Of" continues a phrase such as "needs 3 of the 5 nodes".
    if !counts_nodes && unit != "votes" && unit != "of" {
        return None;
    }
    let verb_index = before.iter().rposition(|word| !FILLERS.contains(word))?;
    let quorum = if unit == "votes" { Claim::Votes } else { Claim::Quorum };
    match before[..=verb_index] {
        [.., "majority", "is" | "needs" | "requires"] => Some(Claim::Majority),
        [.., "quorum", "is"] => Some(quorum),
        [.., subject, "needs" | "requires"] if SUBJECTS.contains(&subject) => Some(quorum),
        _ => None,
    }
}
