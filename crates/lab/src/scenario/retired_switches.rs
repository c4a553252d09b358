//! Switches that stored files may name, but that the simulator no longer has.
//!
//! Each of them selected the behaviour of an earlier release. The reader drops them, and the run
//! follows today's rules.

use faultlab_support::english;

use super::{PlannedSwitch, Scenario};

const NAMES: [&str; 3] = ["rules_after_0_7", "resend_backlog", "repeat_refutation"];

/// An entry that the reader dropped from a file's `switches`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RetiredSwitch {
    /// Its position in the file's list, from 0.
    pub(super) index: usize,
    pub(super) name: &'static str,
}

/// Removes the retired switches from a file's list, and returns them.
pub(super) fn take(switches: &mut Vec<PlannedSwitch>) -> Vec<RetiredSwitch> {
    let mut retired = Vec::new();
    for (index, planned) in switches.iter().enumerate() {
        if let Some(name) = NAMES.into_iter().find(|name| *name == planned.switch) {
            retired.push(RetiredSwitch { index, name });
        }
    }
    switches.retain(|planned| !NAMES.contains(&planned.switch.as_str()));
    retired
}

impl Scenario {
    /// Converts a position in `switches` to the position in the file, for error messages.
    pub(super) fn switch_index_in_file(&self, mut index: usize) -> usize {
        for retired in &self.retired_switches {
            if retired.index <= index {
                index += 1;
            }
        }
        index
    }

    /// Says which switches the reader has dropped, if any.
    pub fn retired_switches_note(&self) -> Option<String> {
        let is_named = |name: &&str| self.retired_switches.iter().any(|found| found.name == *name);
        let names: Vec<String> =
            NAMES.into_iter().filter(is_named).map(|name| format!("`{name}`")).collect();
        let subject = match &names[..] {
            [] => return None,
            [name] => format!("the switch {name} no longer exists"),
            _ => format!("the switches {} no longer exist", english::list(&names, "and")),
        };
        Some(format!("{subject}, so this run follows today's rules"))
    }
}
