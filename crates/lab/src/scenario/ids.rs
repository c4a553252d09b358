//! The ids by which a replay names one revision of a built-in scenario.
//!
//! An id never changes, whatever becomes of the file format. `assets/scenarios/ids.txt` lists them.

use super::{builtin, revisions};

/// One revision of a built-in scenario.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Revision {
    pub name: &'static str,
    pub id: u64,
    /// The last release that had this revision, or `None` if it is the current one.
    last_release: Option<&'static str>,
}

impl Revision {
    fn parse(line: &'static str) -> Option<Revision> {
        let mut columns = line.split(' ');
        let (name, last_release) = revisions::split(columns.next()?);
        let id = u64::from_str_radix(columns.next()?, 16).ok()?;
        Some(Revision { name, id, last_release })
    }

    /// Returns the text of the scenario's file.
    pub(crate) fn text(self) -> Option<&'static str> {
        match self.last_release {
            Some(release) => revisions::find(self.name, release),
            None => builtin::find(self.name),
        }
    }
}

fn lines() -> impl Iterator<Item = &'static str> {
    faultlab_assets::SCENARIO_IDS.lines().filter(|line| !line.starts_with('#'))
}

/// Lists the current and the former revisions of a scenario.
pub(crate) fn revisions_of(name: &str) -> impl Iterator<Item = Revision> {
    lines().filter_map(Revision::parse).filter(move |revision| revision.name == name)
}

/// Returns the id of a scenario's current revision.
pub(crate) fn current(name: &str) -> Option<u64> {
    revisions_of(name).find(|revision| revision.last_release.is_none()).map(|revision| revision.id)
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;

    use super::*;
    use crate::parse::source_map;
    use crate::replay::token::stable_hash;

    /// Hashes what a file says, without its title, comments and layout.
    fn checksum(text: &str) -> String {
        let title = source_map::locate(text, &[source_map::Step::Field("title")]);
        let tokens = source_map::tokens(text).filter(|token| token.range != title);
        let content =
            tokens.map(|token| &text[token.range]).filter(|token| *token != ",").join(" ");
        format!("{:016x}", stable_hash(content.as_bytes()))
    }

    #[test]
    fn the_scenario_behind_an_id_never_changes() {
        let mut changed = Vec::new();
        for line in lines() {
            let text = Revision::parse(line).and_then(Revision::text).expect(line);
            if !line.ends_with(&checksum(text)) {
                changed.push(format!("{line} (now {})", checksum(text)));
            }
        }
        assert!(
            changed.is_empty(),
            "stored replays name these, so keep each former revision, as builtin.rs describes:\n{}",
            changed.join("\n")
        );
    }

    #[test]
    fn every_built_in_scenario_has_one_id() {
        let mut missing = Vec::new();
        for (name, text) in faultlab_assets::SCENARIOS {
            let has_clash = revisions_of(name)
                .collect_vec()
                .into_iter()
                .array_combinations()
                .any(|[a, b]| a.id == b.id || a.last_release == b.last_release);
            assert!(!has_clash, "{name}");

            if current(name).is_none() {
                missing.push(format!("{name} {0} {0}", checksum(text)));
            }
        }
        assert!(missing.is_empty(), "add to assets/scenarios/ids.txt:\n{}", missing.join("\n"));
    }
}
