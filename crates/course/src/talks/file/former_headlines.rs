//! The former headlines that a stored talk may name in `shows:`, and the current ones that each
//! stands for.

/// The headlines of a run that is serving its clients or has just recovered.
const SERVING: &[&str] = &["HEALTHY", "TOLERATED", "LATENT", "FAILOVER", "RECOVERED", "RECOVERING"];
/// The headlines of a run whose requests are slow or failing.
const FAILING: &[&str] = &["DEGRADED", "UNAVAILABLE", "RECOVERING", "RECOVERED", "OVERLOAD"];

/// Returns whether the headline on screen is the one that a talk expects, under its current or its
/// former name.
pub fn satisfies(shown: &str, expected: &str) -> bool {
    // The current headlines that the former one may stand for, as lists to be searched together.
    let successors: &[&[&str]] = match expected {
        _ if shown == expected => return true,
        // These also covered the pause between two slow requests, which is `DEGRADED`.
        "1 LEADER" | "ALL WELL" | "IT HOLDS" => &[SERVING, &["DEGRADED"]],
        _ if expected.ends_with(" LEADS") => &[SERVING, &["DEGRADED"]],
        _ if expected.ends_with(" LEADERS") => &[&["STALE LEADER", "SPLIT BRAIN"]],
        "TOO LATE" | "ONLY LATE" | "NO ANSWER" => &[FAILING],
        "NO LEADER" => &[&["OVERLOAD"]],
        "TOO FEW UP" => &[&["NO QUORUM", "NODES DOWN"]],
        "NODES DOWN" => &[&["NO QUORUM"]],
        "ALL KNOW" => &[&["CONVERGED"]],
        "STALE READ" => &[&["WRONG VALUE"]],
        "HALF DONE" => &[&["NOT ATOMIC"]],
        // Conflicting commits can lose a write, which then takes the headline.
        "FORK" | "LOGS DIFFER" | "NOT ALIKE" | "DIVERGED" => &[&["DIVERGED", "LOST WRITE"]],
        "2 ELECTED" => &[&["SPLIT BRAIN"]],
        "OLD WRITE" => &[&["STALE WRITE"]],
        "REWRITTEN" => &[&["OVERWRITTEN"]],
        "2 VOTES" => &[&["DOUBLE VOTE"]],
        "MADE UP" | "DISOBEYED" => &[&["INVALID", "CORRUPT"]],
        "CAME BACK" => &[&["RESURRECTED"]],
        "NO CONSENT" => &[&["BAD COMMIT"]],
        "GAVE UP" => &[&["BAD ABORT"]],
        "NOT DEAD" => &[&["FALSE DEATH"]],
        "MISJUDGED" => &[&["BAD EVIDENCE", "SUSPECTED"]],
        "NOT SERVED" => &[&["OUTAGE", "RECOVERING"]],
        "IN PART" => &[&["DEGRADED"]],
        "OLD NEWS" => &[&["STALE DATA"]],
        "STUCK" => &[&["STALLED", "METASTABLE"]],
        "OVERLOADED" | "RUSH HOUR" => &[&["OVERLOAD"]],
        "NEVER CAME" => &[&["UNDELIVERED"]],
        "UNNOTICED" => &[&["UNDETECTED"]],
        "CAUGHT" => &[&["EXPOSED"]],
        "STOPPED" | "DISK GONE" | "BAD DISK" => &[&["CRASHED", "BAD DISK"]],
        "NO POWER" => &[&["CRASHED", "CORRELATED"]],
        "MUTE" | "DEAF" | "LOST MAIL" | "BAD LINK" => &[&["OMISSION", "PARTITION"]],
        "CUT OFF" => &[&["PARTITION", "CORRELATED"]],
        "SLOW" | "CRASH LOOP" => &[&["CORRELATED"]],
        "FROZEN" => &[&["PAUSED"]],
        "BAD CLOCK" => &[&["CLOCK SKEW"]],
        "DISK HANGS" => &[&["DISK STALL"]],
        "HALF DEAD" => &[&["GRAY"], FAILING],
        "STALE DATA" | "WRONG DATA" | "IT LEAKS" => &[&["GRAY"]],
        "IT LIES" | "HALF MUTE" | "OLD WORDS" => &[&["BYZANTINE"]],
        "BAD SUMS" => &[&["CORRUPTION"]],
        "BAD BUILD" | "BAD SETUP" | "MIXED" => &[&["BAD CONFIG"]],
        _ => &[],
    };
    successors.iter().any(|words| words.contains(&shown))
}
