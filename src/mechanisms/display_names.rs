//! Display names of fault-tolerance mechanisms and of their on/off settings (switches).
//!
//! `Mechanism::name` and the names of switches are identifiers: files, traces and JSON output use
//! them, so they never change. User-facing text uses the display names, and files may use those as
//! aliases.

use serde::{Deserialize, Deserializer, de};

use super::{Mechanism, all, of_switch};
use crate::sim::script::directive;

impl Mechanism {
    /// Returns the mechanism's display name, such as `idempotency key`.
    pub(crate) fn title(&self) -> &'static str {
        title(self.name)
    }
}

/// Returns the display name for a mechanism's identifier (`Mechanism::name`): `idempotency key` for
/// `request id`.
pub(crate) fn title(name: &str) -> &str {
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
pub(crate) fn setting_title(switch: &str) -> String {
    let title =
        of_switch(switch).map_or_else(|| option_title(switch), |mechanism| mechanism.title());
    title.replace('_', " ")
}

/// The switches that control no fault-tolerance mechanism, each with its display name and effect.
const OPTIONS: [(&str, &str, &str); 8] = [
    (
        "acks",
        "decision acks",
        "Participants acknowledge the decision, so that the coordinator can discard its record.",
    ),
    (
        "cooperative",
        "cooperative termination",
        "A participant in doubt also asks its peers. That does not help if all are in doubt.",
    ),
    (
        "counter",
        "counter",
        "A node stops spreading a rumour after k useless sends, and not with probability 1/k.",
    ),
    (
        "feedback",
        "feedback",
        "Recipients say whether they knew a rumour. Otherwise every send counts as useless.",
    ),
    (
        "heuristic",
        "heuristic decisions",
        "A participant in doubt gives up waiting, and commits alone. That can violate atomicity.",
    ),
    (
        "lease_reads",
        "lease reads",
        "The primary serves reads alone while it has its lease, without asking a majority.",
    ),
    (
        "round_robin",
        "round-robin probing",
        "A member probes its peers in turn, instead of choosing one at random.",
    ),
    (
        "rumours",
        "rumour mongering",
        "A node spreads a new update to random peers, and stops after a while.",
    ),
];

fn option_title(switch: &str) -> &str {
    OPTIONS.iter().find(|(id, ..)| *id == switch).map_or(switch, |(_, title, _)| title)
}

/// Describes the effect of a switch in `OPTIONS`. Returns `None` for any other switch.
pub(crate) fn option_effect(switch: &str) -> Option<&'static str> {
    OPTIONS.iter().find(|(id, ..)| *id == switch).map(|(.., effect)| *effect)
}

/// Resolves the display name of an on/off setting to its identifier: `fsync_before_acknowledging`
/// to `sync_first`. Case and separators are ignored. Other names are returned unchanged.
pub(crate) fn setting_id(name: &str) -> &str {
    fn letters(name: &str) -> impl Iterator<Item = char> {
        name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase)
    }
    let aliased = all().find(|mechanism| letters(mechanism.title()).eq(letters(name)));
    aliased.and_then(|mechanism| mechanism.switch).unwrap_or(name)
}

/// Deserializes the name of an on/off setting, accepting its display name as an alias.
pub(crate) fn deserialize_switch<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    Ok(setting_id(&String::deserialize(from)?).to_owned())
}

/// Like `deserialize_switch`, but rejects names with a reserved prefix. Scripts store some commands
/// (*directives*) as such switch names. Use this for fields that can only hold a real switch.
pub(crate) fn deserialize_plain_switch<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<String, D::Error> {
    let name = deserialize_switch(from)?;
    if let Err(why) = directive::check_not_reserved(&name) {
        return Err(de::Error::custom(format!("{why}; expected the name of a switch")));
    }
    Ok(name)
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
