//! Tables that name and classify the errors of a chain.
//!
//! An error is identified by a string ID, which is its `Finding::property`. The IDs appear in JSON
//! output and cannot change, and some differ from the standard terms. `error_name` shows what each
//! means.

use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::{Finding, Severity, Subject, display_names};

/// Returns the display name of an error, such as "quorum lost" for the JSON ID "no quorum".
pub(crate) fn error_name(error: &Finding) -> &'static str {
    match error.property {
        "no quorum" => "quorum lost",
        "failed write is read" => "failed write takes effect",
        "cut apart" => "minority partition",
        "too many faulty" => "fault bound exceeded",
        "two lists of members" => "disjoint majorities",
        "old list of members" => "stale configuration",
        "impaired role" => "faulty node",
        "still heard" => "undetected fault",
        "elected" => "new leader",
        "gave up the lead" => "leader steps down",
        "duel" => "duelling proposers",
        "missing node" => "node missing",
        "still waiting" => "slow dependency",
        "wasted work" => "backlog",
        "away" => "missed messages",
        "background loss" | "dropped messages" => "lost messages",
        "missed write" => "lost message",
        "overdue message" => display_names::DELAYED_MESSAGE,
        "false word" => "false message",
        "disagreement" => "equivocation",
        "bit flip" => display_names::CORRUPTION,
        "asked in vain" => "timeouts",
        "slow answer" => "slow responses",
        "retries" => "retry storm",
        "load rise" => "increased load",
        "fails fast" => "calls rejected",
        "workers wait" => "blocked workers",
        "pool wait" => "pool exhausted",
        "reported in rotation" => "alert only",
        "in rotation" => "still in rotation",
        "out of rotation" => "readiness probe fails",
        "forgotten writes" => "lost disk state",
        "wrong clock" => display_names::CLOCK_SKEW,
        "false answer" => "incorrect response",
        "old copy" => "incorrect read",
        "reversed timestamps" => "last write wins",
        "applied twice" => "duplicate write",
        "forgotten delete" => "missing tombstone",
        "votes no" => "aborted transactions",
        "transaction outcome" => "decision",
        "decided alone" => "no coordinator",
        property => display_names::error_name(property),
    }
}

/// Returns whether an error is a step from a fault to `harm`, and not a symptom or a bystander.
/// `can_miss_writes` says that read and write quorums need not overlap.
pub(crate) fn is_link(error: &Finding, harm: Harm, can_miss_writes: bool) -> bool {
    match error.property {
        "elected"
        | "transaction outcome"
        | "failed write is read"
        | "protocol event"
        | "protocol decision"
        | "false answer"
        | "gray failure"
        | "false alarm"
        | "reported in rotation"
        | "breaker open" => false,
        // If quorums need not overlap, a stale read needs no other error.
        "old copy" => can_miss_writes,
        // Timeouts and slow or failed attempts explain something only if they point to a node.
        "asked in vain" | "slow answer" | "failed attempts" => error.subject != Subject::World,
        // Losing or delaying messages is never enough to break a guarantee.
        "away" | "dropped messages" | "background loss" | "overdue message" | "cut apart"
        | "impaired role" => !harm.is_unsafe(),
        _ => error.grade == Severity::Deviation,
    }
}

/// Returns whether a step is the protocol responding to an error as it is designed to.
pub(crate) fn is_reaction(step: &Finding) -> bool {
    const REACTIONS: [&str; 15] = [
        "elected",
        "still heard",
        "leader timeout",
        "election timeout",
        "view timeout",
        "round timeout",
        "missing vote",
        "lease freed",
        "lease expired",
        "gave up the lead",
        "vote refused",
        "request forwarded",
        "termination",
        "breaker open",
        "autoscaling",
    ];
    REACTIONS.contains(&step.property)
}

/// Returns whether an error's name is a term to learn. Other names only repeat their sentences.
pub(crate) fn is_term(error: &Finding) -> bool {
    const TERMS: [&str; 19] = [
        "no quorum",
        "cut apart",
        "too many faulty",
        "two lists of members",
        "old list of members",
        "deposed leader",
        "split vote",
        "duel",
        "disagreement",
        "retries",
        "crash loop",
        "wasted work",
        "traffic black hole",
        "reversed timestamps",
        "applied twice",
        "forgotten delete",
        "wrong clock",
        "detection delay",
        "still heard",
    ];
    (error.is_from_oracle() && error.property != "impaired") || TERMS.contains(&error.property)
}
