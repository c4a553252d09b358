//! The display name of each protocol, and a three-sentence overview of how it works.

use super::Entry;

struct Overview {
    /// The protocol's name on the command line, as in `Entry::name`.
    name: &'static str,
    display_name: &'static str,
    #[cfg_attr(not(any(test, feature = "terminal")), expect(dead_code))]
    how_it_works: &'static str,
}

static OVERVIEWS: [Overview; 15] = [
    Overview {
        name: "raft",
        display_name: "Raft",
        how_it_works: "Nodes elect a leader for a numbered term, and a follower that receives no \
                       heartbeat within its election timeout starts a new election. The leader \
                       appends each write to its log, replicates it with AppendEntries, and \
                       commits it once a majority has stored it. Nodes vote only for a candidate \
                       whose log is at least as up to date as their own, so every new leader has \
                       all committed entries.",
    },
    Overview {
        name: "quorum-store",
        display_name: "quorum store",
        how_it_works: "There is no leader: any replica can coordinate a request. A write succeeds \
                       once W of the n replicas have stored it, and a read returns the newest \
                       version among R replicas. If R + W > n, every read quorum overlaps every \
                       write quorum, and read repair and anti-entropy update stale replicas.",
    },
    Overview {
        name: "generals",
        display_name: "Byzantine generals",
        how_it_works: "A commander sends an order to its lieutenants, and any general may be a \
                       traitor (Byzantine). For m rounds the lieutenants relay what they \
                       received, and then each takes the majority value. With unsigned messages, \
                       tolerating m traitors takes 3m + 1 generals; with signed messages, relayed \
                       orders cannot be forged and any number is tolerated.",
    },
    Overview {
        name: "gossip",
        display_name: "gossip",
        how_it_works: "Any node accepts a write and spreads it to random peers as a rumour, until \
                       enough of them turn out to have it already. In the background, pairs of \
                       nodes compare their stores (anti-entropy) to deliver the updates that \
                       rumours missed. The newest version wins, and deletes spread as tombstones.",
    },
    Overview {
        name: "swim",
        display_name: "SWIM",
        how_it_works: "In each period a member pings one peer, and if no ack arrives it asks \
                       other members to ping that peer indirectly. A peer that still does not \
                       respond is suspected, and is declared dead unless it refutes the suspicion \
                       in time with a higher incarnation number. Membership updates are \
                       piggybacked on pings and acks.",
    },
    Overview {
        name: "phi-accrual",
        display_name: "phi accrual failure detector",
        how_it_works: "Nodes send heartbeats, and an observer records the intervals between their \
                       arrivals. From that distribution it computes phi, which grows as the \
                       current silence becomes less likely. It suspects a node once phi exceeds a \
                       threshold, so the timeout adapts to the network.",
    },
    Overview {
        name: "paxos",
        display_name: "Paxos",
        how_it_works: "A proposer picks a ballot number and sends Prepare, and acceptors promise \
                       to reject lower ballots and report what they have accepted. With promises \
                       from a quorum, it sends Accept with the highest-ballot value reported, or \
                       its own if there is none. A value is chosen once a quorum accepts it, and \
                       because quorums overlap, no other value can be chosen later.",
    },
    Overview {
        name: "multi-paxos",
        display_name: "Multi-Paxos",
        how_it_works: "Each slot of a replicated log is one instance of Paxos. A node becomes \
                       leader by running the Prepare phase once for all open slots, and then \
                       needs only the Accept phase for each command. A new leader proposes again \
                       what earlier leaders may have had chosen, and fills gaps with no-ops.",
    },
    Overview {
        name: "tendermint",
        display_name: "Tendermint",
        how_it_works: "At each height a rotating proposer broadcasts a block, and validators vote \
                       on it twice: prevote, then precommit. A validator locks on a block that \
                       has prevotes from more than two thirds, and commits it when more than two \
                       thirds precommit it. If a round times out, the next proposer tries, and \
                       the locks prevent a conflicting commit.",
    },
    Overview {
        name: "hotstuff",
        display_name: "HotStuff",
        how_it_works: "In each view a leader proposes a block and collects votes in three phases: \
                       prepare, pre-commit and commit. It combines each quorum of votes into a \
                       certificate and broadcasts that, so the number of messages grows linearly \
                       with the number of replicas. If a view times out, replicas move to the \
                       next leader and send it their highest certificate.",
    },
    Overview {
        name: "two-phase-commit",
        display_name: "two-phase commit",
        how_it_works: "The coordinator sends Prepare, and each participant logs its vote and \
                       replies yes or no. The coordinator logs Commit if all voted yes, otherwise \
                       Abort, and broadcasts the decision. A participant that voted yes is in \
                       doubt and keeps its locks until it learns the decision, so a coordinator \
                       crash can block it.",
    },
    Overview {
        name: "three-phase-commit",
        display_name: "three-phase commit",
        how_it_works: "After a unanimous yes vote, the coordinator sends PreCommit and collects \
                       acks before it sends Commit. If it crashes, the participants choose a new \
                       coordinator, which commits if any of them is pre-committed and aborts \
                       otherwise. This avoids blocking, but only if timeouts are accurate: a \
                       partition can make one side commit while the other aborts.",
    },
    Overview {
        name: "primary-backup",
        display_name: "primary-backup",
        how_it_works: "A lock server grants one replica a lease, which makes it the primary for \
                       an epoch. The primary replicates each write to the backups before it \
                       responds, and when its lease expires another replica acquires it and \
                       catches up. The epoch is a fencing token: replicas reject writes from an \
                       earlier primary.",
    },
    Overview {
        name: "pbft",
        display_name: "PBFT",
        how_it_works: "The primary of the current view assigns each request a sequence number \
                       (pre-prepare). The n replicas confirm that order in two all-to-all rounds, \
                       prepare and commit, each needing a quorum of ⌈(n+f+1)/2⌉, which is \
                       2f + 1 if n = 3f + 1, and the client waits for f + 1 matching replies. If \
                       a request times out, a view change replaces the primary and carries \
                       prepared requests over.",
    },
    Overview {
        name: "mesh",
        display_name: "service graph",
        how_it_works: "You describe your own system as services, each with instances, workers, a \
                       queue and dependencies. Requests flow through the dependency graph, \
                       subject to connection pools, timeouts, retries, circuit breakers, caches \
                       and health checks. Inject a fault into one service to see how far it \
                       cascades.",
    },
];

impl Entry {
    /// Returns the display name: `Raft`, `two-phase commit`, `PBFT`.
    pub(crate) fn display_name(&self) -> &'static str {
        self.overview().map_or(self.name, |overview| overview.display_name)
    }

    /// Returns three sentences on how the protocol works. A protocol that is not in `OVERVIEWS`
    /// gets the shorter introduction from its `Entry`.
    #[cfg(any(test, feature = "terminal"))]
    pub(crate) fn how_it_works(&self) -> &'static str {
        self.overview().map_or(self.introduction, |overview| overview.how_it_works)
    }

    fn overview(&self) -> Option<&'static Overview> {
        OVERVIEWS.iter().find(|overview| overview.name == self.name)
    }
}

#[cfg(test)]
mod tests {
    use crate::protocols::PROTOCOLS;

    #[test]
    fn every_protocol_has_an_overview_of_three_sentences() {
        for entry in PROTOCOLS {
            assert_ne!(entry.how_it_works(), entry.introduction, "{}", entry.name);
            assert_eq!(entry.how_it_works().matches('.').count(), 3, "{}", entry.name);
        }
    }
}
