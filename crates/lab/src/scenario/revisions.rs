//! Built-in scenarios as earlier releases had them.
//!
//! A user's file names a built-in scenario without saying which release it was written for. If the
//! scenario has changed since, the file can be read again with each name *pinned* to a release, as
//! in `Named("facebook-2021@0.3.0")`. A file may also have such a name itself.
//!
//! `FORMER_SCENARIOS` holds the replaced texts, the most recently replaced first.

use faultlab_assets::FORMER_SCENARIOS;
use itertools::Itertools;

use super::builtin;
use super::{Scenario, read_scenario};
use crate::parse::source_map::{self, Kind};

struct Release {
    version: &'static str,
    /// Number of leading `FORMER_SCENARIOS` that have been replaced since this release.
    replaced_since: usize,
}

/// All releases, newest first.
const RELEASES: [Release; 9] = [
    Release { version: "0.9.0", replaced_since: 0 },
    Release { version: "0.8.0", replaced_since: 2 },
    Release { version: "0.7.0", replaced_since: 2 },
    Release { version: "0.6.0", replaced_since: 2 },
    Release { version: "0.5.0", replaced_since: 2 },
    Release { version: "0.4.0", replaced_since: 3 },
    Release { version: "0.3.0", replaced_since: 4 },
    Release { version: "0.2.0", replaced_since: 17 },
    Release { version: "0.1.0", replaced_since: 18 },
];

/// The incident, name and settings of each what-if that 0.9.0 changed along with its scenario.
const WHAT_IFS_BEFORE_0_9: [(&str, &str, &str); 2] = [
    (
        "facebook-2021",
        "routers undo it",
        "capacity-tool.command.confirm = 10s, dns.health_check.restore_delay = 0s..1s, \
         hold-down.health_check.restore_delay = 0s..0s, edge.slow_start = 2s",
    ),
    (
        "facebook-2021",
        "out-of-band works",
        "out-of-band.health_check.depends_on = [], dns.health_check.restore_delay = 0s..1s, \
         hold-down.health_check.restore_delay = 0s..0s, edge.slow_start = 2s",
    ),
];

/// Returns the settings that a what-if had in a release, if they have changed since.
pub(crate) fn former_what_if(incident: &str, what_if: &str, release: &str) -> Option<&'static str> {
    let is_before_0_9 =
        releases().skip_while(|known| *known != "0.8.0").any(|known| known == release);
    let (.., settings) =
        WHAT_IFS_BEFORE_0_9.iter().find(|(of, name, _)| (*of, *name) == (incident, what_if))?;
    is_before_0_9.then_some(settings)
}

/// Lists the releases to which a name can be pinned.
pub(crate) fn releases() -> impl Iterator<Item = &'static str> {
    RELEASES.iter().map(|release| release.version)
}

/// Splits a scenario's name from the release to which it is pinned, if any.
pub(crate) fn split(name: &str) -> (&str, Option<&str>) {
    name.split_once('@').map_or((name, None), |(name, release)| (name, Some(release)))
}

/// Returns the text of a built-in scenario in a release, or `None` if either is unknown.
pub(crate) fn find(name: &str, release: &str) -> Option<&'static str> {
    let release = RELEASES.iter().find(|known| known.version == release)?;
    // If the scenario was replaced several times since the release, the release had the oldest of
    // those texts, which is the last.
    let former =
        FORMER_SCENARIOS[..release.replaced_since].iter().rfind(|(known, _)| *known == name);
    former.map(|(_, text)| *text).or_else(|| builtin::find(name))
}

/// Lists the former revisions of the built-in scenario with this title.
pub fn former_with_title(title: &str) -> impl Iterator<Item = Scenario> {
    FORMER_SCENARIOS
        .iter()
        .filter(move |(_, text)| builtin::field(text, "title") == Some(title))
        .filter_map(|(name, text)| read_scenario(name, text).ok())
}

/// A place where a file names a built-in scenario.
struct Reference<'a> {
    name: &'a str,
    /// Byte offset of the end of the name, before its closing quote.
    end: usize,
}

/// Finds each `Named("…")` or `WhatIf("…", …)` in a file whose scenario has changed.
fn references_to_changed(text: &str) -> Vec<Reference<'_>> {
    let mut references = Vec::new();
    for (variant, _bracket, argument) in source_map::tokens(text).tuple_windows() {
        let names_scenario = matches!(&text[variant.range], "Named" | "WhatIf");
        if !names_scenario || argument.kind != Kind::Quoted {
            continue;
        }
        let quoted = &text[argument.range.clone()];
        let name = quoted.trim_matches(source_map::is_quote);
        if FORMER_SCENARIOS.iter().any(|(changed, _)| *changed == name) {
            let end = argument.range.start + quoted.trim_end_matches(source_map::is_quote).len();
            references.push(Reference { name, end });
        }
    }
    references
}

/// Returns a file's text with each changed scenario pinned to a release.
pub(crate) fn pin(text: &str, release: &str) -> String {
    let mut pinned = text.to_owned();
    // Insert from the end, so that the remaining offsets stay valid.
    for reference in references_to_changed(text).into_iter().rev() {
        pinned.insert_str(reference.end, &format!("@{release}"));
    }
    pinned
}

/// A file as one release would have understood it.
#[derive(Debug)]
pub struct PinnedVersion {
    pub release: &'static str,
    /// The changed scenarios that the file names.
    pub names: Vec<String>,
    /// The file's text, with those names pinned to the release.
    pub text: String,
}

/// Lists the different ways in which the releases understand a file, newest first. It is empty if
/// the file names no scenario that has changed.
pub fn pinned_versions(text: &str) -> Vec<PinnedVersion> {
    let mut names: Vec<String> = Vec::new();
    for Reference { name, .. } in references_to_changed(text) {
        if !names.iter().any(|known| known == name) {
            names.push(name.to_owned());
        }
    }

    let mut versions = Vec::new();
    let mut newer_scenarios = Vec::new();
    for release in releases() {
        let scenarios: Vec<_> = names.iter().map(|name| find(name, release)).collect();
        // Skip a release whose texts of these scenarios are the same as in the next newer one.
        if scenarios != newer_scenarios {
            versions.push(PinnedVersion {
                release,
                names: names.clone(),
                text: pin(text, release),
            });
        }
        newer_scenarios = scenarios;
    }
    versions
}

/// Reads a file with `read`. If it is invalid with today's scenarios, reads it as an earlier
/// release did. The error is always about the text as it was given.
pub fn read_current_or_former<T, E>(
    text: &str,
    read: impl Fn(&str) -> Result<T, E>,
) -> Result<T, E> {
    read(text).or_else(|error| {
        pinned_versions(text).iter().find_map(|version| read(&version.text).ok()).ok_or(error)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_release_reaches_every_former_scenario() {
        assert_eq!(RELEASES[RELEASES.len() - 1].replaced_since, FORMER_SCENARIOS.len());
        for (name, text) in FORMER_SCENARIOS {
            assert!(releases().any(|release| find(name, release) == Some(text)), "{name}");
        }
        assert_eq!(find("steady", "0.1.0"), builtin::find("steady"));
        assert_eq!(find("steady", "9.9.9"), None);
    }

    #[test]
    fn a_pinned_what_if_has_the_settings_of_its_release() {
        let settings = |release| former_what_if("facebook-2021", "out-of-band works", release);
        assert!(settings("0.4.0").is_some_and(|set| set.contains("edge.slow_start")));
        assert_eq!((settings("0.8.0"), settings("0.9.0")), (settings("0.4.0"), None));
    }

    #[test]
    fn only_references_to_changed_scenarios_are_pinned() {
        let text = r#"(a: Named("steady"), b: Named( "pbft-steady" ), c: "Named(\"pbft-steady\")",
            // Named("pbft-steady")
            d: WhatIf(“facebook-2021”, []), e: Named("facebook-2021@0.1.0"))"#;
        let expected = text
            .replace(r#" "pbft-steady" "#, r#" "pbft-steady@0.2.0" "#)
            .replace("“facebook-2021”", "“facebook-2021@0.2.0”");
        assert_eq!(pin(text, "0.2.0"), expected);
        let releases = |text| pinned_versions(text).iter().map(|it| it.release).collect::<Vec<_>>();
        assert_eq!(releases(r#"Named("facebook-2021")"#), ["0.9.0", "0.8.0", "0.3.0", "0.1.0"]);
        assert_eq!(releases(r#"Named("pbft-steady")"#), ["0.9.0", "0.2.0"]);
        assert_eq!(releases(r#"Named("raft-s7-retry-budget")"#), ["0.9.0", "0.4.0"]);
        assert!(releases(r#"Named("steady")"#).is_empty());
    }
}
