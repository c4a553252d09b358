//! Built-in scenarios as earlier releases had them.
//!
//! A user's file names a built-in scenario without saying which release it was written for. If the
//! scenario has changed since, the file can be read again with each name *pinned* to a release, as
//! in `Named("facebook-2021@0.3.0")`. A file may also have such a name itself.

use super::builtin::{self, FORMER};
use crate::lab::parse::source_map::{self, Kind};

/// Each release, newest first, with the number of entries at the start of `FORMER` that have been
/// replaced since.
const RELEASES: [(&str, usize); 7] = [
    ("0.7.0", 0),
    ("0.6.0", 0),
    ("0.5.0", 0),
    ("0.4.0", 1),
    ("0.3.0", 2),
    ("0.2.0", 15),
    ("0.1.0", 16),
];

/// Lists the releases to which a name can be pinned.
pub(crate) fn releases() -> impl Iterator<Item = &'static str> {
    RELEASES.iter().map(|(release, _)| *release)
}

/// Splits a scenario's name from the release to which it is pinned, if any.
pub(crate) fn split(name: &str) -> (&str, Option<&str>) {
    name.split_once('@').map_or((name, None), |(name, release)| (name, Some(release)))
}

/// Returns the text of a built-in scenario in a release, or `None` if either is unknown.
pub(crate) fn find(name: &str, release: &str) -> Option<&'static str> {
    let (_, replaced) = RELEASES.iter().find(|(known, _)| *known == release)?;
    let former = FORMER[..*replaced].iter().rfind(|(known, _)| *known == name);
    former.map(|(_, text)| *text).or_else(|| builtin::find(name))
}

/// Finds the names in a file whose scenarios have changed, each with the offset of its end.
fn changed_names(text: &str) -> Vec<(&str, usize)> {
    let tokens: Vec<_> = source_map::tokens(text).collect();
    let mut names = Vec::new();
    for window in tokens.windows(3) {
        let (variant, quoted) = (&text[window[0].range.clone()], &text[window[2].range.clone()]);
        if !["Named", "WhatIf"].contains(&variant) || window[2].kind != Kind::Quoted {
            continue;
        }
        let name = quoted.trim_matches(source_map::is_quote);
        if FORMER.iter().any(|(known, _)| *known == name) {
            let end = quoted.trim_end_matches(source_map::is_quote).len();
            names.push((name, window[2].range.start + end));
        }
    }
    names
}

/// Returns a file's text with each changed scenario pinned to a release.
pub(crate) fn pin(text: &str, release: &str) -> String {
    let mut pinned = text.to_owned();
    for (_, end) in changed_names(text).into_iter().rev() {
        pinned.insert_str(end, &format!("@{release}"));
    }
    pinned
}

/// A file as one release would have understood it.
#[derive(Debug)]
#[cfg_attr(not(feature = "terminal"), expect(dead_code, reason = "only `check` reports it"))]
pub(crate) struct Reading {
    pub release: &'static str,
    /// The changed scenarios that the file names.
    pub names: Vec<String>,
    /// The file's text, with those names pinned to the release.
    pub text: String,
}

/// Lists the different ways in which the releases understand a file, newest first. It is empty if
/// the file names no scenario that has changed.
pub(crate) fn readings(text: &str) -> Vec<Reading> {
    let mut names: Vec<String> = Vec::new();
    for (name, _) in changed_names(text) {
        if !names.iter().any(|known| known == name) {
            names.push(name.to_owned());
        }
    }
    let (mut readings, mut newer) = (Vec::new(), Vec::new());
    for release in releases() {
        let scenarios: Vec<_> = names.iter().map(|name| find(name, release)).collect();
        if scenarios != newer {
            readings.push(Reading { release, names: names.clone(), text: pin(text, release) });
        }
        newer = scenarios;
    }
    readings
}

/// Reads a file with `read`. If it is invalid with today's scenarios, reads it as an earlier
/// release did. The error is always about the text as it was given.
pub(crate) fn read_current_or_former<T, E>(
    text: &str,
    read: impl Fn(&str) -> Result<T, E>,
) -> Result<T, E> {
    read(text).or_else(|error| {
        readings(text).iter().find_map(|reading| read(&reading.text).ok()).ok_or(error)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_release_reaches_every_former_scenario() {
        assert_eq!(RELEASES[RELEASES.len() - 1].1, FORMER.len());
        for (name, text) in FORMER {
            assert!(releases().any(|release| find(name, release) == Some(text)), "{name}");
        }
        assert_eq!(find("steady", "0.1.0"), builtin::find("steady"));
        assert_eq!(find("steady", "9.9.9"), None);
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
        let releases = |text| readings(text).iter().map(|it| it.release).collect::<Vec<_>>();
        assert_eq!(releases(r#"Named("facebook-2021")"#), ["0.7.0", "0.3.0", "0.1.0"]);
        assert_eq!(releases(r#"Named("pbft-steady")"#), ["0.7.0", "0.2.0"]);
        assert_eq!(releases(r#"Named("raft-s7-retry-budget")"#), ["0.7.0", "0.4.0"]);
        assert!(releases(r#"Named("steady")"#).is_empty());
    }
}
