//! Switches that each turn off one rule of a protocol, to show why it exists.
//!
//! Each constant is the name of a switch, and its comment states the rule that holds while the
//! switch is on.

/// A Paxos acceptor stores the ballot of the value that it accepts, and not only its promise.
pub(crate) const STORE_BALLOT: &str = "store_ballot";
/// A Paxos proposer proposes the highest reported value instead of its own.
pub const ADOPT_HIGHEST: &str = "adopt_highest";
/// A Paxos proposer ranks the reported values by their ballots, instead of taking the first.
pub(crate) const COMPARE_BALLOTS: &str = "compare_ballots";
/// A Paxos acceptor refuses a proposal below its promise.
pub const CHECK_PROMISE: &str = "check_promise";
/// A new Raft leader commits a no-op before it serves reads.
pub const LEADER_NO_OP: &str = "leader_no_op";
/// A Raft leader counts replicas only for an entry of its own term.
pub const COMMIT_OWN_TERM: &str = "commit_own_term";
/// A PBFT client waits for f + 1 matching replies.
pub const MATCHING_REPLIES: &str = "matching_replies";

/// The description of a rule.
pub struct RuleText {
    /// A sentence that states the rule.
    pub statement: &'static str,
    /// A clause that says what happens without it.
    pub without: &'static str,
}

/// Describes the rule with this switch name.
pub fn describe(rule: &str) -> Option<RuleText> {
    Some(match rule {
        STORE_BALLOT => RuleText {
            statement: "An acceptor stores the ballot in which it accepted its value.",
            without: "a restarted acceptor takes its promise for the ballot of its value",
        },
        ADOPT_HIGHEST => RuleText {
            statement: "A proposer proposes the value with the highest ballot that its promises report.",
            without: "a proposer proposes its own value, whatever its promises report",
        },
        COMPARE_BALLOTS => RuleText {
            statement: "A proposer ranks the reported values by their ballots.",
            without: "a proposer adopts the first value that is reported, and not the newest",
        },
        CHECK_PROMISE => RuleText {
            statement: "An acceptor refuses a ballot that is lower than its promise.",
            without: "an acceptor accepts a ballot that it has promised to refuse",
        },
        LEADER_NO_OP => RuleText {
            statement: "A new leader commits an empty entry before it serves reads.",
            without: "a new leader serves reads before it knows what is committed",
        },
        COMMIT_OWN_TERM => RuleText {
            statement: "A leader counts replicas only for entries of its own term. Older ones are committed with them.",
            without: "a leader commits an entry of an earlier term by counting its replicas",
        },
        MATCHING_REPLIES => RuleText {
            statement: "A client waits for f + 1 matching replies, so that one is from a correct replica.",
            without: "a client trusts the first reply",
        },
        _ => return None,
    })
}
