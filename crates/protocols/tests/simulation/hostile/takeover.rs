//! Adds a fault just after a node has become leader.
//!
//! A new leader spends a few milliseconds catching up, and a fault at a random time rarely hits
//! them. Runs are deterministic, so a rehearsal of the case shows when they will be.

use faultlab_lab::Driver;
use faultlab_lab::scenario::build_simulation;
use faultlab_sim::{EventKind, Instant, ProtocolEvent, Span, TraceLevel, TraceSink};

use super::case::Case;
use super::dice::Dice;
use super::faults;
use super::schedule::{Planned, START};

pub fn add_fault(case: &mut Case, dice: &mut Dice) {
    let times = takeovers(case);
    if times.is_empty() {
        return;
    }
    let at = dice.pick(&times) + dice.magnitude(1, 50);
    let kind = dice.pick(&case.cluster.usable_kinds());
    let mut fault = faults::benign(kind, &case.cluster, true, dice);
    // Often long enough for another node to take over.
    fault.lasts = fault.lasts.max(dice.between(1, case.cluster.longest));
    case.faults.push(Planned::temporary(at, &fault));
    case.faults.sort_by_key(|planned| planned.at);
}

/// Returns when nodes become leader during the storm, in milliseconds.
fn takeovers(case: &Case) -> Vec<u64> {
    let scenario = case.scenario();
    let mut sink = TraceSink::new(TraceLevel::Milestones);
    let world = build_simulation::world(&scenario, case.seed, &mut sink);
    let mut driver = Driver::new(world, build_simulation::journal(&scenario));
    let end = Instant::ZERO + Span::millis(START + case.cluster.window);
    let mut times = Vec::new();
    while driver.step(end, &mut sink) {
        for record in sink.records.drain(..) {
            if let EventKind::Noted(ProtocolEvent::Role { role, .. }) = record.what
                && role.is_leading()
            {
                times.push(record.at.0 / Span::millis(1).0);
            }
        }
    }
    times
}
