//! The former names of fields and choices in scenario, lesson and talk files.
//!
//! Files may use either name. Serialised text and the paths of errors keep the former one, because
//! replays store a hash of that text.

use crate::protocols::mesh::renamed_fields;

/// A field or enum variant that has been renamed.
struct Renamed {
    /// The serde name of the struct or enum.
    owner: &'static str,
    current: &'static str,
    former: &'static str,
}

const IN_SCENARIOS: [Renamed; 9] = [
    Renamed { owner: "DiskSpec", current: "durability", former: "mood" },
    Renamed { owner: "Register", current: "routing", former: "pick" },
    Renamed { owner: "Pick", current: "Sticky", former: "Favourite" },
    Renamed { owner: "Pick", current: "RoundRobin", former: "InTurn" },
    Renamed { owner: "VersionsSpec", current: "RoundRobin", former: "InTurn" },
    Renamed { owner: "Lie", current: "kind", former: "says" },
    Renamed { owner: "LieKind", current: "Opposite", former: "Contrary" },
    Renamed { owner: "MonitorSpec", current: "interval", former: "every" },
    Renamed { owner: "MonitorSpec", current: "failure_threshold", former: "misses" },
];

const IN_LESSONS_AND_TALKS: [Renamed; 15] = [
    Renamed { owner: "Lesson", current: "steps", former: "beats" },
    Renamed { owner: "Predicate", current: "NodeState", former: "Life" },
    Renamed { owner: "Predicate", current: "Received", former: "Heard" },
    Renamed { owner: "Predicate", current: "HealthReported", former: "Judged" },
    Renamed { owner: "Predicate", current: "Abandoned", former: "GaveUp" },
    Renamed { owner: "Predicate", current: "Diverged", former: "Parts" },
    Renamed { owner: "Talk", current: "steps", former: "beats" },
    Renamed { owner: "Talk", current: "terms", former: "words" },
    Renamed { owner: "Beat", current: "poll", former: "asks" },
    Renamed { owner: "Beat", current: "actions", former: "does" },
    Renamed { owner: "Beat", current: "caption", former: "says" },
    Renamed { owner: "Beat", current: "verdict", former: "shows" },
    Renamed { owner: "Beat", current: "duration", former: "takes" },
    Renamed { owner: "Variant", current: "actions", former: "does" },
    Renamed { owner: "Variant", current: "verdict", former: "shows" },
];

/// Returns whether `name` is the former name of a field or variant of the type `owner`.
pub(crate) fn is_former_name(owner: &str, name: &str) -> bool {
    let mut all = IN_SCENARIOS.iter().chain(&IN_LESSONS_AND_TALKS);
    renamed_fields::is_former_name(owner, name)
        || all.any(|renamed| renamed.owner == owner && renamed.former == name)
}

/// Lists the current names of the scenario fields that were called `former`, including those of a
/// service graph. There can be several, because different types may share a former name.
pub(crate) fn current_settings(former: &str) -> impl Iterator<Item = &'static str> {
    current_names_in(&IN_SCENARIOS, former).chain(renamed_fields::current_names(former))
}

/// Translates the name of a scenario field to its current one: `mood` to `durability`. Returns
/// `name` itself if it was never renamed. The fields of service graphs are not translated.
pub(crate) fn current_field(name: &str) -> &str {
    current_names_in(&IN_SCENARIOS, name).next().unwrap_or(name)
}

/// Like [`current_settings`], but also covers the fields of lesson and talk files.
pub(crate) fn current_names(former: &str) -> impl Iterator<Item = &'static str> {
    current_names_in(&IN_LESSONS_AND_TALKS, former).chain(current_settings(former))
}

fn current_names_in(table: &'static [Renamed], former: &str) -> impl Iterator<Item = &'static str> {
    table.iter().filter(move |renamed| renamed.former == former).map(|renamed| renamed.current)
}
