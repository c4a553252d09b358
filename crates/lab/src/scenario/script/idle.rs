//! Finds the *idle* lines of a script by running it, and can turn them into comments. A line is
//! idle if it does nothing, such as `drop AppendEntries n1 -> n2` when no such message is sent.
//!
//! The command on a line is a `Sentence`, and the `Director` is the part of the kernel that carries
//! it out.

use faultlab_sim::kernel::director::{Clock, Director};
use faultlab_sim::script::{ScriptLine, Sentence};
use faultlab_sim::{FaultId, Instant, TraceLevel, TraceSink};

use super::ScheduledLine;
use super::{Line, validate};
use crate::Driver;
use crate::parse::Problem;
use crate::parse::source_map::Step::Item;
use crate::scenario::{Scenario, build_simulation};

/// The search gives up after this many events. No command accepts a longer run.
const EVENTS_MAX: u64 = 20_000_000;

/// A line of a script that does nothing.
pub struct IdleScriptLine {
    /// Position in the script, from 0.
    pub index: usize,
    pub problem: Problem,
}

/// Returns the first line that does nothing. The run is simulated only as far as the script goes.
pub fn find(scenario: &Scenario, seed: u64) -> Option<IdleScriptLine> {
    let last_line_time = Instant(scenario.script_lines().map(|line| line.at).max()?.0);
    let mut sink = TraceSink::new(TraceLevel::Nothing);
    let world = build_simulation::world(scenario, seed, &mut sink);
    let mut driver = Driver::new(world, build_simulation::journal(scenario));
    while !is_script_over(&driver, last_line_time) {
        if !driver.step(Instant(scenario.until.0), &mut sink) {
            break;
        }
        if driver.position().steps >= EVENTS_MAX {
            return None;
        }
    }

    let problem = validate::idle_line(scenario, driver.world())?;
    // The problem's path is `script[index]`.
    let [_script, Item(index), ..] = problem.path[..] else { return None };
    Some(IdleScriptLine { index, problem })
}

/// Returns whether the last line's time has passed, and the script no longer controls the clock.
pub fn is_script_over(driver: &Driver, last_line_time: Instant) -> bool {
    driver.position().at > last_line_time
        && Director::of(driver.world()).is_none_or(|director| director.clock == Clock::Running)
}

/// Turns the idle lines into comments.
pub(crate) fn comment_out(scenario: &mut Scenario, seed: u64) {
    while let Some(found) = find(scenario, seed) {
        let scheduled =
            scenario.scheduled_lines().find(|scheduled| scheduled.line.index == found.index);
        let Some(ScheduledLine { at, line: idle, .. }) = scheduled else {
            return;
        };
        // Give up if the run ends before this line, which no comment can change. The placeholder
        // `Settle` is idle only for that reason, and replacing it with itself would never end.
        if at.0 > scenario.until.0 || idle.sentence == Sentence::Settle {
            return;
        }

        for (index, planned) in scenario.script.iter_mut().enumerate() {
            if let Some(text) = rewritten_line(planned.parts(), index, &idle) {
                planned.text = text;
            }
        }
    }
}

/// Returns the new text of the line at `index`, if commenting out `idle` changes it. That affects
/// `idle` itself, a line that heals its fault, and any line that heals a later fault.
fn rewritten_line(line: Line<'_>, index: usize, idle: &ScriptLine) -> Option<String> {
    let sentence = Sentence::parse(line.text)?;
    let heals_idle_fault = idle.fault.is_some_and(|fault| sentence == Sentence::Heal(fault));
    if index == idle.index || heals_idle_fault {
        let comment = format!("// This did nothing: {sentence}");
        return Some(match placeholder(line, &sentence) {
            Some(placeholder) => format!("{placeholder} {comment}"),
            None => comment,
        });
    }

    // Faults are numbered in the order of their lines, so removing one renumbers the later ones.
    let Sentence::Heal(healed) = sentence else { return None };
    if idle.fault.is_none_or(|fault| healed <= fault) {
        return None;
    }
    let heal = Sentence::Heal(FaultId(healed.0 - 1));
    if line.caption.is_empty() {
        return Some(heal.to_string());
    }
    Some(format!("{heal} // {}", line.caption))
}

/// Returns a sentence that has the same effect on the clock as `sentence` and no other, so that
/// later lines keep their times. Returns `None` if `sentence` does not affect the clock.
fn placeholder(line: Line<'_>, sentence: &Sentence) -> Option<Sentence> {
    // A line with a time stops the clock, unless it only heals a fault.
    if line.is_timed() {
        let is_heal = matches!(sentence, Sentence::Heal(_));
        return if is_heal { None } else { Some(Sentence::StopClock) };
    }
    // A rule, such as `drop`, only modifies the action before it.
    if sentence.is_rule() {
        return None;
    }
    // An action ends the rules of the previous action. `Settle` does that and nothing else.
    Some(Sentence::Settle)
}
