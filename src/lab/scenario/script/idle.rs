//! Plays a script to find a line that does nothing, or to take such lines out.

use super::{Line, validate};
use crate::lab::Driver;
use crate::lab::parse::Problem;
use crate::lab::parse::source_map::Step::Item;
use crate::lab::scenario::{Scenario, build_simulation};
use crate::sim::kernel::director::{Clock, Director};
use crate::sim::script::Sentence;
use crate::sim::script::directive::{self, Cue, NO_FAULT};
use crate::sim::{FaultId, Instant, Span, TraceLevel, TraceSink};

/// The search gives up after this many events. No command accepts a longer run.
const EVENTS_MAX: u64 = 20_000_000;

/// Returns the index and the problem of the first line that does nothing. The run is simulated only
/// as far as the script goes.
pub(crate) fn find(scenario: &Scenario, seed: u64) -> Option<(usize, Problem)> {
    let last = Instant(scenario.script().map(|line| line.at).max()?.0);
    let mut sink = TraceSink::new(TraceLevel::Nothing);
    let world = build_simulation::world(scenario, seed, &mut sink);
    let mut driver = Driver::new(world, build_simulation::journal(scenario));
    let is_over = |driver: &Driver| {
        driver.position().at > last
            && Director::of(driver.world()).is_none_or(|it| it.clock == Clock::Running)
    };
    while !is_over(&driver) && driver.step(Instant(scenario.until.0), &mut sink) {
        (driver.position().moves < EVENTS_MAX).then_some(())?;
    }
    let problem = validate::idle_line(scenario, driver.world())?;
    let Some(&Item(index)) = problem.path.get(1) else { return None };
    Some((index, problem))
}

/// Turns the lines that do nothing into comments, such as a rule whose message never came.
pub(crate) fn comment_out(scenario: &mut Scenario, seed: u64) {
    while let Some((index, _)) = find(scenario, seed) {
        let Some((at, idle, _)) = scenario.cues().find(|it| it.1.line == index) else { return };
        // The run ends before this line, which no comment can change.
        if at.0 > scenario.until.0 || idle.sentence == Sentence::Settle {
            return;
        }
        let lines = scenario.switches.iter_mut().filter(|it| Line::of(it).is_some());
        for (place, planned) in lines.enumerate() {
            let text = Line::of(planned).and_then(|line| without(&idle, place, line));
            text.into_iter().for_each(|text| planned.switch = directive::wrap(text));
        }
    }
}

/// Returns the text that a line must have once `idle` is a comment, if that is another.
fn without(idle: &Cue, index: usize, line: Line<'_>) -> Option<String> {
    let sentence = Sentence::parse(line.text)?;
    if index == idle.line || sentence == Sentence::Heal(idle.fault) {
        // What is left does the same to the clock as the line, so that later lines keep their times.
        let rest = match (line.at > Span::ZERO, &sentence) {
            (true, Sentence::Heal(_)) => String::new(),
            (true, _) => format!("{} ", Sentence::Stop),
            (false, rule) if rule.is_rule() => String::new(),
            (false, _) => format!("{} ", Sentence::Settle),
        };
        return Some(format!("{rest}// This did nothing: {sentence}"));
    }
    // Faults are numbered by their lines.
    let Sentence::Heal(id) = sentence else { return None };
    let caption = if line.caption.is_empty() { "" } else { " // " };
    (idle.fault != NO_FAULT && id > idle.fault)
        .then(|| format!("{}{caption}{}", Sentence::Heal(FaultId(id.0 - 1)), line.caption))
}
