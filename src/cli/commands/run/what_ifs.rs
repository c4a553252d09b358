//! Judges a file's *what-ifs*: expectations about reruns with some settings changed.
//!
//! A what-if changes the scenario as `--set` has left it. `--until` does not apply, because the
//! expectation is about the whole rerun.

use faultlab_lab::{RunSource, WhatIf};

use crate::cli::report::CheckedWhatIf;

/// Applies each what-if to the source's scenario, which `--set` has changed. Removes and returns
/// those that no longer apply, as not judged.
pub(super) fn apply_to_changed_scenario(source: &mut RunSource) -> Vec<CheckedWhatIf> {
    let RunSource::Scenario(_, file) = source else { return Vec::new() };
    let mut inapplicable = Vec::new();
    for what_if in std::mem::take(&mut file.what_if) {
        match what_if.applied_to(&file.scenario) {
            Ok(applied) => file.what_if.push(applied),
            Err(reason) => {
                let not_judged = Some(format!("after --set, {reason}"));
                inapplicable.push(CheckedWhatIf { what_if, is_met: false, not_judged });
            }
        }
    }
    inapplicable
}

pub(super) fn check(what_if: WhatIf, seed: u64) -> CheckedWhatIf {
    let judgement = what_if.judge(seed);
    CheckedWhatIf { what_if, is_met: judgement.is_met(), not_judged: judgement.missing_evidence() }
}
