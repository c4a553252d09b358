//! Display names of fault-tolerance mechanisms and of their on/off settings (switches).
//!
//! `Mechanism::name` and the names of switches are identifiers: files, traces and JSON output use
//! them, so they never change. User-facing text uses the display names, and files may use those as
//! aliases.

use serde::{Deserialize, Deserializer};

use super::{Mechanism, all, of_switch};

impl Mechanism {
    /// Returns the mechanism's display name, such as `idempotency key`.
    pub fn title(&self) -> &'static str {
        title(self.name)
    }
}

/// Returns the display name for a mechanism's identifier (`Mechanism::name`): `idempotency key` for
/// `request id`.
pub fn title(name: &str) -> &str {
    match name {
        "request id" => "idempotency key",
        "sync before speaking" => "fsync before acknowledging",
        "backoff" => "client backoff",
        "back-off" => "proposer backoff",
        "read index" => "ReadIndex",
        "check quorum" => "CheckQuorum",
        "pre-vote" => "PreVote",
        "one vote a term" => "one vote per term",
        "log check" => "log consistency check",
        "adopted value" => "value adoption",
        "learning quorum" => "learner quorum",
        "inbox first" => "messages before timers",
        "death certificate" => "tombstones",
        "scrub" => "disk scrubbing",
        "majority of reports" => "majority vote",
        "one order a number" => "pre-prepare check",
        "deadlines" => "deadline propagation",
        "write-back" => "read write-back",
        name => name,
    }
}

/// Returns the display name of an on/off setting: `fsync before acknowledging` for `sync_first`.
pub fn setting_title(switch: &str) -> String {
    let title =
        of_switch(switch).map_or_else(|| option_title(switch), |mechanism| mechanism.title());
    title.replace('_', " ")
}

/// A switch that controls no fault-tolerance mechanism.
struct ProtocolOption {
    switch: &'static str,
    title: &'static str,
    effect: &'static str,
}

static OPTIONS: [ProtocolOption; 8] = [
    ProtocolOption {
        switch: "acks",
        title: "decision acks",
        effect: "Participants acknowledge the decision, so that the coordinator can discard its \
                 record.",
    },
    ProtocolOption {
        switch: "cooperative",
        title: "cooperative termination",
        effect: "A participant in doubt also asks its peers. That does not help if all are in \
                 doubt.",
    },
    ProtocolOption {
        switch: "counter",
        title: "counter",
        effect: "A node stops spreading a rumour after k useless sends, and not with \
                 probability 1/k.",
    },
    ProtocolOption {
        switch: "feedback",
        title: "feedback",
        effect: "Recipients say whether they knew a rumour. Otherwise every send counts as \
                 useless.",
    },
    ProtocolOption {
        switch: "heuristic",
        title: "heuristic decisions",
        effect: "A participant in doubt gives up waiting, and commits alone. That can violate \
                 atomicity.",
    },
    ProtocolOption {
        switch: "lease_reads",
        title: "lease reads",
        effect: "The primary serves reads alone while it has its lease, without asking a majority.",
    },
    ProtocolOption {
        switch: "round_robin",
        title: "round-robin probing",
        effect: "A member probes its peers in turn, instead of choosing one at random.",
    },
    ProtocolOption {
        switch: "rumours",
        title: "rumour mongering",
        effect: "A node spreads a new update to random peers, and stops after a while.",
    },
];

fn find_option(switch: &str) -> Option<&'static ProtocolOption> {
    OPTIONS.iter().find(|option| option.switch == switch)
}

fn option_title(switch: &str) -> &str {
    find_option(switch).map_or(switch, |option| option.title)
}

/// Describes the effect of a switch in `OPTIONS`. Returns `None` for any other switch.
pub fn option_effect(switch: &str) -> Option<&'static str> {
    find_option(switch).map(|option| option.effect)
}

/// Resolves the display name of an on/off setting to its identifier: `fsync_before_acknowledging`
/// to `sync_first`. Case and separators are ignored. Other names are returned unchanged.
pub fn setting_id(name: &str) -> &str {
    fn letters(name: &str) -> impl Iterator<Item = char> {
        name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase)
    }
    let aliased = all().find(|mechanism| letters(mechanism.title()).eq(letters(name)));
    aliased.and_then(|mechanism| mechanism.switch).unwrap_or(name)
}

/// Deserializes the name of an on/off setting, accepting its display name as an alias.
pub fn deserialize_switch<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    Ok(setting_id(&String::deserialize(from)?).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_switch_is_found_by_its_name_and_by_its_title() {
        for switch in all().filter_map(|mechanism| mechanism.switch) {
            assert_eq!(setting_id(switch), switch);
            assert_eq!(setting_id(&setting_title(switch)), switch);
        }
        assert_eq!(setting_id("fsync_before_acknowledging"), "sync_first");
        assert_eq!(setting_id("hope"), "hope");
    }
}
