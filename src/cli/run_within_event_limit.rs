//! Runs a scenario within the limit on the number of events, and predicts whether it will fit.
//!
//! A run is simulated in batches of events. The first few batches give the event rate, from which
//! a run that is far too long can be rejected early. Each `require_…_within_limit` function does
//! such a trial of the runs in one kind of file, and fails if any of them does not fit.
//!
//! The limit is `MOVES_MAX` events. [`advance`] runs a session whose result the caller needs, and
//! [`require_within_limit`] only tests a scenario.

use crate::cli::output::progress_line::set_task;
use crate::cli::{CliError, Result};
use crate::english;
use crate::incidents::Incident;
use crate::lab::replay::MOVES_MAX;
use crate::lab::scenario::{build_simulation, overrides};
use crate::lab::{Driver, Scenario, ScenarioFile, Session};
use crate::lessons::Lesson;
use crate::lessons::course::CourseLesson;
use crate::lessons::format::LessonStep;
use crate::sim::{Instant, Span, TraceLevel, TraceSink};
use crate::talks::{Talk, TalkStep};

/// Number of events simulated between updates of the progress line and of the predicted time at
/// which the event limit is reached.
const EVENTS_PER_BATCH: u64 = 200_000;
/// Safety margin for rejecting a run early: its predicted number of events must exceed the event
/// limit by this factor.
const SAFETY_FACTOR: f64 = 1.1;
/// A run is rejected early only after this many predictions that it will reach the event limit. The
/// predicted times must differ by no more than a factor of `STEADY_FACTOR`.
const AGREEING_PREDICTIONS: usize = 3;
const STEADY_FACTOR: f64 = 1.1;
const ADVICE: &str = "shorten the run (`until`), or lower the request rate or the node count";

/// The state of a run after one batch of events.
enum BatchEnd {
    /// The run has reached this time, and has more events.
    Paused(Instant),
    Finished,
}

/// How a run ended, if it was not rejected early.
enum RunEnd {
    WithinLimit,
    /// The run stopped at the limit, so only a partial result exists.
    AtLimit {
        message: String,
    },
}

/// Advances the session to `until`. If it reaches the event limit first, leaves it there and
/// returns an error message.
///
/// # Errors
/// Fails early if the run is in a steady state that will exceed the limit.
pub(super) fn advance(session: &mut Session, name: &str, until: Instant) -> Result<Option<String>> {
    let scenario = session.scenario().clone();
    let end = supervise(name, &scenario, until, || {
        let has_ended = session.advance_to(until, EVENTS_PER_BATCH);
        if has_ended { BatchEnd::Finished } else { BatchEnd::Paused(session.clock()) }
    })?;
    Ok(match end {
        RunEnd::WithinLimit => None,
        RunEnd::AtLimit { message } => Some(message),
    })
}

/// Refuses a scenario that would reach the event limit. The trial run has no oracles and keeps no
/// trace, so it costs a fraction of the run that it guards.
pub(super) fn require_within_limit(
    name: &str,
    scenario: &Scenario,
    seed: u64,
    until: Span,
) -> Result<()> {
    let until = Instant(until.0);
    let mut sink = TraceSink::new(TraceLevel::Milestones);
    let world = build_simulation::world(scenario, seed, &mut sink);
    let mut driver = Driver::new(world, build_simulation::journal(scenario));
    match supervise(name, scenario, until, || run_batch(&mut driver, &mut sink, until))? {
        RunEnd::WithinLimit => Ok(()),
        RunEnd::AtLimit { message } => Err(message.into()),
    }
}

/// Simulates one batch of events and discards their trace.
fn run_batch(driver: &mut Driver, sink: &mut TraceSink, until: Instant) -> BatchEnd {
    let batch_end = driver.position().moves + EVENTS_PER_BATCH;
    while driver.position().moves < batch_end {
        sink.records.clear();
        if !driver.advance_to_record(until, sink) {
            return BatchEnd::Finished;
        }
    }
    BatchEnd::Paused(driver.position().at)
}

/// Applies [`require_within_limit`] to each *what-if* of a scenario file: a rerun with changed
/// settings.
pub(super) fn require_what_ifs_within_limit(
    name: &str,
    file: &ScenarioFile,
    seed: u64,
) -> Result<()> {
    for what_if in &file.what_if {
        let scenario = &what_if.scenario;
        require_within_limit(
            &format!("{name}: {}", what_if.change),
            scenario,
            seed,
            scenario.until,
        )?;
    }
    Ok(())
}

pub(super) fn require_incident_within_limit(
    name: &str,
    incident: &Incident,
    seed: u64,
) -> Result<()> {
    require_within_limit(name, incident.scenario(), seed, incident.scenario().until)?;
    for (index, what_if) in incident.what_ifs.iter().enumerate() {
        if let Ok(scenario) = incident.scenario_with(&[index]) {
            require_within_limit(
                &format!("{name}: {}", what_if.name),
                &scenario,
                seed,
                scenario.until,
            )?;
        }
    }
    Ok(())
}

/// Applies [`require_within_limit`] to each run of a lesson. A lesson in the course format lists
/// its runs itself. Any other has one scenario, which its comparison steps rerun with other
/// settings.
pub(super) fn require_lesson_within_limit(name: &str, lesson: &Lesson, seed: u64) -> Result<()> {
    if let Some(course_lesson) = lesson.course_lesson() {
        return require_course_lesson_within_limit(name, &course_lesson);
    }

    let base = lesson.scenario.scenario();
    require_within_limit(name, base, seed, base.until)?;
    for step in &lesson.beats {
        let LessonStep::Compare(comparison) = step else { continue };
        for run in &comparison.runs {
            if let Some(settings) = &run.with
                && let Ok(changed) = overrides::set(base, settings)
            {
                require_within_limit(name, &changed, seed, changed.until)?;
            }
        }
    }
    Ok(())
}

fn require_course_lesson_within_limit(name: &str, course_lesson: &CourseLesson) -> Result<()> {
    for run in course_lesson.runs() {
        require_within_limit(name, &run.scenario, run.seed, run.length)?;
    }
    Ok(())
}

/// Applies [`require_within_limit`] to each run and variant of a talk, as far as its steps play it.
pub(super) fn require_talk_within_limit(name: &str, talk: &Talk) -> Result<()> {
    if let Some(course_lesson) = talk.lesson_deck().as_ref().and_then(|deck| deck.course_lesson()) {
        return require_course_lesson_within_limit(name, course_lesson);
    }

    // A step can play variants of its run, with other settings or commands, beside the run.
    for (index, step) in talk.beats.iter().enumerate() {
        for variant in &step.beside {
            if let Ok(varied_talk) = talk.with_variant(index, variant)
                && let Some(run) = varied_talk.run(&step.run)
            {
                require_within_limit(name, run.scenario(), run.seed, step_end(step))?;
            }
        }
    }

    for run in &talk.runs {
        let scenario = run.scenario();
        let steps = talk.beats.iter().filter(|step| step.run == run.name);
        let mut until = steps.map(step_end).max().unwrap_or_default();
        // A script is played to its end, to learn whether each line does something.
        if scenario.script().next().is_some() {
            until = until.max(scenario.until);
        }
        require_within_limit(name, scenario, run.seed, until)?;
    }
    Ok(())
}

/// Returns how far a step of a talk plays its run.
fn step_end(step: &TalkStep) -> Span {
    step.until.unwrap_or(step.at)
}

/// Simulates a run batch by batch.
///
/// # Errors
/// Fails as soon as the run is predicted to reach the limit.
fn supervise(
    name: &str,
    scenario: &Scenario,
    until: Instant,
    mut simulate_batch: impl FnMut() -> BatchEnd,
) -> Result<RunEnd> {
    let limit =
        format!("the limit of {} events (messages and timers)", english::thousands(MOVES_MAX));
    let nodes = english::count(scenario.nodes, "node");
    let mut predictions = Vec::new();
    let mut clock = Instant::ZERO;

    for batch in 0..MOVES_MAX / EVENTS_PER_BATCH {
        set_task(&format!("Simulating {nodes}, at {clock} of {until}: {name}"));
        let BatchEnd::Paused(now) = simulate_batch() else {
            set_task("");
            return Ok(RunEnd::WithinLimit);
        };
        let batch_length = now.since(clock);
        clock = now;

        // Skip the first batch, because cluster start-up distorts the event rate.
        if (1..=AGREEING_PREDICTIONS).contains(&(batch as usize))
            && let Some(prediction) = predict_limit_time(scenario, batch_length, until)
        {
            predictions.push(prediction);
        }
        if let Some(at) = reliable_prediction(&predictions, scenario, until) {
            let seconds = english::thousands(at.0 / Span::secs(1).0);
            let message = format!("`{name}` would reach {limit} after about {seconds} s; {ADVICE}");
            return Err(CliError::from(message));
        }
    }

    set_task("");
    Ok(RunEnd::AtLimit { message: format!("`{name}` reached {limit} at {clock}; {ADVICE}") })
}

/// Predicts when the run will reach the event limit, from the simulated length of one batch.
/// Returns `None` if the run ends before that, or if a scheduled fault or mechanism switch may
/// change the rate first.
fn predict_limit_time(scenario: &Scenario, batch_length: Span, until: Instant) -> Option<Instant> {
    let micros_per_event = batch_length.0 as f64 / EVENTS_PER_BATCH as f64;
    let limit_time = micros_per_event * MOVES_MAX as f64;

    let fault_times = scenario.faults.iter().map(|fault| fault.at);
    let switch_times =
        scenario.switches.iter().map(|switch| switch.at).filter(|at| *at > Span::ZERO);
    // The rate can be trusted only until the first scheduled change. The exception is a run whose
    // requests alone exceed the limit, because no change can make that run fit.
    let steady_until = match fault_times.chain(switch_times).min() {
        Some(first_change) if !has_too_many_requests(scenario, until) => {
            first_change.0.min(until.0)
        }
        _ => until.0,
    };
    (limit_time * SAFETY_FACTOR < steady_until as f64).then_some(Instant(limit_time as u64))
}

/// Returns when the run will reach the event limit, if the predictions so far justify rejecting it.
/// If they disagree, the event rate is still changing, so the run may yet stay within the limit.
fn reliable_prediction(
    predictions: &[Instant],
    scenario: &Scenario,
    until: Instant,
) -> Option<Instant> {
    let first = *predictions.first()?;
    // Such a run cannot fit at any event rate, so one prediction is enough.
    if has_too_many_requests(scenario, until) {
        return Some(first);
    }

    let earliest = *predictions.iter().min()?;
    let latest = *predictions.iter().max()?;
    let is_steady = latest.0 as f64 <= earliest.0 as f64 * STEADY_FACTOR;
    (predictions.len() == AGREEING_PREDICTIONS && is_steady).then_some(latest)
}

/// Returns whether a service graph's requests alone exceed the event limit. Each is an event, and
/// they keep arriving whatever fails.
fn has_too_many_requests(scenario: &Scenario, until: Instant) -> bool {
    let Some(graph) = scenario.service_graph() else { return false };
    let request_rates = graph.parts.into_iter().filter_map(|service| service.spec.calls);
    // `gap` is the mean interval between two requests.
    let requests: u64 = request_rates.map(|rate| until.0 / rate.gap().0).sum();
    requests > MOVES_MAX
}
