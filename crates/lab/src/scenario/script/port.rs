//! Carries a script over to another protocol, for a comparison.
//!
//! A script is a list of commands (`Sentence`) that control a run step by step. Lines that do
//! nothing under the new protocol become comments.

use faultlab_sim::script::Sentence;

use super::{Line, idle};
use crate::scenario::Scenario;

/// Gives the script of `original` to `changed`, which is the same scenario with another protocol.
/// Returns `None` if the script is invalid there, or if the two runs would not have the same
/// faults.
pub(crate) fn adapt(original: &Scenario, mut changed: Scenario, seed: u64) -> Option<Scenario> {
    let mut lines = Vec::new();
    for planned in &original.script {
        let line = planned.parts();
        let mut adapted = planned.clone();
        // Another protocol has other timers, which fire by themselves once the clock runs. Replace
        // the line with one that fires nothing but has the same effect on the clock, so that later
        // lines keep their times.
        if fires_unportable_timer(line, &changed) {
            let placeholder = if line.is_timed() { Sentence::StopClock } else { Sentence::Settle };
            adapted.text = placeholder.to_string();
        }
        lines.push(adapted);
    }
    changed.script = lines;

    changed.check().ok()?;
    idle::comment_out(&mut changed, seed);
    (changed.fault_ids() == original.fault_ids()).then_some(changed)
}

/// Returns whether a line fires a timer by its name, which is specific to the protocol, or fires a
/// timer on whose length the safety of `changed` depends, which would add a fault.
fn fires_unportable_timer(line: Line<'_>, changed: &Scenario) -> bool {
    let Some(sentence) = Sentence::parse(line.text) else { return false };
    let Sentence::Fire { timer, .. } = &sentence else { return false };
    timer.is_some() || changed.fault_of(&sentence, line.is_timed()).is_some()
}
