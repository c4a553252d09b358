//! The former names of fields and choices in scenario, lesson and talk files.
//!
//! Files may use either name. Serialised text and the paths of errors keep the former one, because
//! replays store a hash of that text.

use crate::protocols::mesh::renamed_fields;

/// The owner's name in serde, the current name and the former name.
type Renamed = (&'static str, &'static str, &'static str);

const IN_SCENARIOS: [Renamed; 9] = [
    ("DiskSpec", "durability", "mood"),
    ("Register", "routing", "pick"),
    ("Pick", "Sticky", "Favourite"),
    ("Pick", "RoundRobin", "InTurn"),
    ("VersionsSpec", "RoundRobin", "InTurn"),
    ("Lie", "kind", "says"),
    ("LieKind", "Opposite", "Contrary"),
    ("MonitorSpec", "interval", "every"),
    ("MonitorSpec", "failure_threshold", "misses"),
];

const IN_LESSONS_AND_TALKS: [Renamed; 15] = [
    ("Lesson", "steps", "beats"),
    ("Predicate", "NodeState", "Life"),
    ("Predicate", "Received", "Heard"),
    ("Predicate", "HealthReported", "Judged"),
    ("Predicate", "Abandoned", "GaveUp"),
    ("Predicate", "Diverged", "Parts"),
    ("Talk", "steps", "beats"),
    ("Talk", "terms", "words"),
    ("Beat", "poll", "asks"),
    ("Beat", "actions", "does"),
    ("Beat", "caption", "says"),
    ("Beat", "verdict", "shows"),
    ("Beat", "duration", "takes"),
    ("Variant", "actions", "does"),
    ("Variant", "verdict", "shows"),
];

pub(crate) fn is_former_name(owner: &str, name: &str) -> bool {
    let mut all = IN_SCENARIOS.iter().chain(&IN_LESSONS_AND_TALKS);
    renamed_fields::is_former_name(owner, name) || all.any(|it| (it.0, it.2) == (owner, name))
}

/// Lists the current names of the scenario fields that were called `former`.
pub(crate) fn current_settings(former: &str) -> impl Iterator<Item = &'static str> {
    let own = IN_SCENARIOS.iter().filter(move |it| it.2 == former).map(|it| it.1);
    own.chain(renamed_fields::current_names(former))
}

/// Returns the current name of a scenario's field that is not part of a service graph.
pub(crate) fn current_field(name: &str) -> &str {
    IN_SCENARIOS.iter().find(|renamed| renamed.2 == name).map_or(name, |renamed| renamed.1)
}

/// Like [`current_settings`], for every kind of file.
pub(crate) fn current_names(former: &str) -> impl Iterator<Item = &'static str> {
    let own = IN_LESSONS_AND_TALKS.iter().filter(move |it| it.2 == former).map(|it| it.1);
    own.chain(current_settings(former))
}
