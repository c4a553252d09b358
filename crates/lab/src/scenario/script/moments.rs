//! The built-in *moments*: short scripted scenarios, each of which shows one point of a paper, such
//! as Figure 8 of the Raft paper.
//!
//! A replay stores a moment in full, so a moment can change without keeping its former text.

use faultlab_assets::MOMENTS;

use crate::scenario::builtin;
use crate::{Scenario, read_scenario};

/// Lists the name and title of a protocol's moments.
pub fn of(protocol: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    MOMENTS.iter().filter_map(move |(name, text)| {
        let (title, entry) = builtin::heading(text)?;
        (entry.name == protocol).then_some((*name, title))
    })
}

/// Returns whether a scenario is a moment whose settings were changed. A moment is recognised by
/// its title and by the captions of its script's lines.
pub(crate) fn is_altered(scenario: &Scenario) -> bool {
    let has_same_title =
        |text: &str| builtin::heading(text).is_some_and(|(title, _)| title == scenario.title);
    let Some((name, text)) = MOMENTS.iter().find(|(_, text)| has_same_title(text)) else {
        return false;
    };
    let Ok(mut moment) = read_scenario(name, text) else { return false };

    // The length of the run does not count as a setting.
    moment.until = scenario.until;
    captions(&moment).eq(captions(scenario)) && moment != *scenario
}

fn captions(scenario: &Scenario) -> impl Iterator<Item = &str> {
    scenario.script_lines().map(|line| line.caption)
}
