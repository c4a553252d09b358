//! Carries a script over to another protocol, for a comparison.

use super::{Line, idle};
use crate::lab::scenario::Scenario;
use crate::sim::script::{Sentence, directive};

/// Adapts the script of `changed`, which was written for `original`. Returns `None` if the two runs
/// would not have the same faults.
pub(crate) fn adapt(original: &Scenario, mut changed: Scenario, seed: u64) -> Option<Scenario> {
    let mut lines = Vec::new();
    for planned in &original.switches {
        let Some(line) = Line::of(planned) else { continue };
        let (mut planned, is_timed) = (planned.clone(), line.at.0 > 0);
        // Another protocol has other timers, which fire by themselves once the clock runs.
        if let Some(ref fire @ Sentence::Fire { ref timer, .. }) = Sentence::parse(line.text)
            && (timer.is_some() || changed.fault_of(fire, is_timed).is_some())
        {
            planned.switch =
                directive::wrap(if is_timed { Sentence::Stop } else { Sentence::Settle });
        }
        lines.push(planned);
    }
    changed.switches = lines;
    changed.check().ok()?;
    idle::comment_out(&mut changed, seed);
    (changed.fault_ids() == original.fault_ids()).then_some(changed)
}
