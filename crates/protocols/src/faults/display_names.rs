//! Display names of failure classes and variants.
//!
//! `Class::name` and `Variant::name` are identifiers: lesson files and JSON output use them, so
//! they never change. User-facing text uses `title`.

use super::FAULTS;
use super::taxonomy_types::{Class, Variant};

/// The caption of any list or table that shows all eleven entries of the fault catalogue.
pub const CATALOGUE_CAPTION: &str =
    "The nine failure classes, plus silent corruption and configuration faults.";

/// Lists the indices of `FAULTS` in the order of a table: the nine failure classes, and then silent
/// corruption and configuration faults. Those two are recognised by sharing their keyboard shortcut
/// (`digit`) with an earlier class.
pub fn table_order() -> Vec<usize> {
    let (extra_entries, classes): (Vec<usize>, Vec<usize>) =
        (0..FAULTS.len()).partition(|index| shares_shortcut_with_earlier_class(*index));
    [classes, extra_entries].concat()
}

fn shares_shortcut_with_earlier_class(index: usize) -> bool {
    FAULTS[..index].iter().any(|earlier| earlier.digit == FAULTS[index].digit)
}

impl Class {
    /// Returns the failure class's display name, such as `crash-stop` or `Byzantine`.
    pub fn title(&self) -> &'static str {
        match self.name {
            "byzantine" => "Byzantine",
            name => name,
        }
    }
}

impl Variant {
    /// Returns the fault variant's display name, such as `receive omission` or `GC pause`. It is at
    /// most 22 characters long.
    pub fn title(&self) -> &'static str {
        match self.name {
            "disk kept" => "process restart",
            "unsynced lost" => "power loss",
            "disk wiped" => "amnesia",
            "forgetful disk" => "lost fsync",
            "full disk" => "disk full",
            "pause" => "GC pause",
            "clock step" => "clock jump",
            "early answer" => "early response",
            "frozen disk" => "disk stall",
            "gray node" => "flaky node",
            "leak" => "memory leak",
            "gray link" => "lossy client link",
            "stale answers" => "stale reads",
            "wrong answers" => "corrupt reads",
            "contrary answers" => "inverted replies",
            "false values" => "fabricated values",
            "denial" => "repudiation",
            "withholding" => "selective silence",
            "replay" => "message replay",
            "wrong core" => "mercurial core",
            "rack" => "rack failure",
            "zone" => "zone failure",
            "region" => "region failure",
            "version" => "common-mode bug",
            "one-way, cannot send" => "asymmetric, outbound",
            "one-way, cannot receive" => "asymmetric, inbound",
            "surge" => "load spike",
            "burst" => "thundering herd",
            "drop peers" => "wrong peer list",
            "no sync" => "fsync disabled",
            "slow timers" => "wrong timeouts",
            "bad version" => "bad release",
            "mixed settings" => "configuration drift",
            name => name,
        }
    }
}
