//! Classifies each on/off setting as protecting, weakening or not affecting safety, so that a
//! suggested fix never weakens a guarantee without saying so.

/// How enabling an on/off setting affects safety.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SafetyRole {
    /// A safety property depends on the setting being enabled.
    Protects,
    /// Enabling the setting gains availability or speed but gives up a guarantee. The string
    /// explains which.
    Weakens(&'static str),
    /// The setting affects only timing, load or failure detection, not safety.
    None,
}

/// Returns how the on/off setting named `switch` affects safety. An unknown setting, such as one of
/// a custom protocol, is assumed to protect safety, so that turning it off is never suggested.
pub fn safety_role(switch: &str) -> SafetyRole {
    match switch {
        "heuristic" => {
            SafetyRole::Weakens("participants guess the outcome, which can break atomicity")
        }
        "sloppy" => SafetyRole::Weakens("read and write quorums no longer need to intersect"),
        "lease_reads" => {
            SafetyRole::Weakens("reads are then correct only if clock drift is bounded")
        }
        _ if SAFETY_NEUTRAL_SETTINGS.contains(&switch) => SafetyRole::None,
        _ => SafetyRole::Protects,
    }
}

#[rustfmt::skip]
const SAFETY_NEUTRAL_SETTINGS: [&str; 28] = [
    "retry", "timeout", "backoff", "jitter", "retry_budget", "circuit_breaker", "load_shedding",
    "bulkhead", "deadlines", "capacity_limit", "inbox_first", "pre_vote", "check_quorum",
    "back_off", "disk_watchdog", "staged_rollout", "deep_check", "synthetic", "anomaly", "ejection",
    "cooperative", "rumours", "feedback", "counter", "anti_entropy", "reconciliation", "reconnect",
    "round_robin",
];
