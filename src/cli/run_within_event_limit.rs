//! Runs a scenario within the limit on the number of events, and predicts whether it will fit.

use crate::cli::output::progress_line::set_task;
use crate::cli::{CliError, Result};
use crate::english;
use crate::incidents::Incident;
use crate::lab::replay::MOVES_MAX;
use crate::lab::scenario::{build_simulation, overrides};
use crate::lab::{Driver, Scenario, ScenarioFile, Session, WhatIf};
use crate::lessons::Lesson;
use crate::lessons::course::CourseLesson;
use crate::lessons::format::LessonStep;
use crate::sim::{Instant, Span, TraceLevel, TraceSink};
use crate::talks::Talk;

/// Number of events simulated between updates of the progress line and of the predicted time at
/// which the event limit is reached.
const EVENTS_PER_STEP: u64 = 200_000;
/// Safety margin for rejecting a run early: its predicted number of events must exceed the event
/// limit by this factor.
const SAFETY_FACTOR: f64 = 1.1;
/// A run is rejected early only after this many predictions that it will reach the event limit. The
/// predicted times must differ by no more than a factor of `STEADY_FACTOR`.
const AGREEING_PREDICTIONS: usize = 3;
const STEADY_FACTOR: f64 = 1.1;
const ADVICE: &str = "shorten the run (`until`), or lower the request rate or the node count";

/// Advances the session to `until`. If it reaches the event limit first, leaves it there and
/// returns an error message.
///
/// # Errors
/// Fails early if the run is in a steady state that will exceed the limit.
pub(super) fn advance(session: &mut Session, name: &str, until: Instant) -> Result<Option<String>> {
    let scenario = session.scenario().clone();
    supervise(name, &scenario, until, || {
        (!session.advance_to(until, EVENTS_PER_STEP)).then(|| session.clock())
    })
}

/// Refuses a scenario that `run` could not finish. The trial run has no oracles and keeps no trace,
/// so it costs a fraction of the run that it guards.
pub(super) fn require_fit(name: &str, scenario: &Scenario, seed: u64, until: Span) -> Result<()> {
    let (until, mut sink) = (Instant(until.0), TraceSink::new(TraceLevel::Milestones));
    let world = build_simulation::world(scenario, seed, &mut sink);
    let mut driver = Driver::new(world, build_simulation::journal(scenario));
    let step = || {
        let goal = driver.position().moves + EVENTS_PER_STEP;
        while driver.position().moves < goal {
            sink.records.clear();
            driver.advance_to_record(until, &mut sink).then_some(())?;
        }
        Some(driver.position().at)
    };
    supervise(name, scenario, until, step)?.map_or(Ok(()), |message| Err(message.into()))
}

pub(super) fn require_what_ifs_fit(name: &str, file: &ScenarioFile, seed: u64) -> Result<()> {
    let fit = |it: &WhatIf| {
        require_fit(&format!("{name}: {}", it.change), &it.scenario, seed, it.scenario.until)
    };
    file.what_if.iter().try_for_each(fit)
}

pub(super) fn require_incident_fit(name: &str, incident: &Incident, seed: u64) -> Result<()> {
    require_fit(name, incident.scenario(), seed, incident.scenario().until)?;
    for (index, what_if) in incident.what_ifs.iter().enumerate() {
        if let Ok(scenario) = incident.scenario_with(&[index]) {
            require_fit(&format!("{name}: {}", what_if.name), &scenario, seed, scenario.until)?;
        }
    }
    Ok(())
}

pub(super) fn require_lesson_fit(name: &str, lesson: &Lesson, seed: u64) -> Result<()> {
    if let Some(course_lesson) = lesson.course_lesson() {
        return require_course_lesson_fit(name, &course_lesson);
    }
    let base = lesson.scenario.scenario();
    let changes = lesson.beats.iter().flat_map(|step| match step {
        LessonStep::Compare(compare) => &compare.runs[..],
        _ => &[],
    });
    let changed = changes.filter_map(|run| overrides::set(base, run.with.as_ref()?).ok());
    [base.clone()]
        .into_iter()
        .chain(changed)
        .try_for_each(|it| require_fit(name, &it, seed, it.until))
}

fn require_course_lesson_fit(name: &str, course_lesson: &CourseLesson) -> Result<()> {
    course_lesson
        .runs()
        .iter()
        .try_for_each(|(scenario, seed, until)| require_fit(name, scenario, *seed, *until))
}

/// Applies [`require_fit`] to each run and variant of a talk, as far as its steps play it.
pub(super) fn require_talk_fit(name: &str, talk: &Talk) -> Result<()> {
    if let Some(course_lesson) = talk.lesson_deck().as_ref().and_then(|deck| deck.course_lesson()) {
        return require_course_lesson_fit(name, course_lesson);
    }
    for (index, step) in talk.beats.iter().enumerate() {
        for varied in step.beside.iter().filter_map(|it| talk.with_variant(index, it).ok()) {
            let until = step.until.unwrap_or(step.at);
            varied
                .run(&step.run)
                .map_or(Ok(()), |run| require_fit(name, run.scenario(), run.seed, until))?;
        }
    }
    talk.runs.iter().try_for_each(|run| {
        let steps = talk.beats.iter().filter(|step| step.run == run.name);
        // A script is played to its end, to learn whether each line does something.
        let script = run.scenario().script().next().map(|_| run.scenario().until);
        let until = steps.map(|step| step.until.unwrap_or(step.at)).chain(script).max();
        require_fit(name, run.scenario(), run.seed, until.unwrap_or_default())
    })
}

/// Calls `simulate`, which runs one batch of events and returns the time, or `None` at the end.
fn supervise(
    name: &str,
    scenario: &Scenario,
    until: Instant,
    mut simulate: impl FnMut() -> Option<Instant>,
) -> Result<Option<String>> {
    let limit =
        format!("the limit of {} events (messages and timers)", english::thousands(MOVES_MAX));
    let (mut predictions, mut clock) = (Vec::new(), Instant::ZERO);
    let nodes = english::count(scenario.nodes, "node");
    for step in 0..MOVES_MAX / EVENTS_PER_STEP {
        set_task(&format!("Simulating {nodes}, at {clock} of {until}: {name}"));
        let Some(now) = simulate() else {
            set_task("");
            return Ok(None);
        };
        let batch = now.since(std::mem::replace(&mut clock, now));
        // Predict when the run will reach the event limit, from the event rate in this batch. Skip
        // the first batch (`step` 0), because cluster start-up distorts the rate.
        if (1..=AGREEING_PREDICTIONS).contains(&(step as usize)) {
            predictions.extend(predicted_end(scenario, batch, until));
        }
        let certain =
            predictions.first().copied().filter(|_| arrivals(scenario, until) > MOVES_MAX);
        if let Some(at) = certain.or(agreed_prediction(&predictions)) {
            let seconds = english::thousands(at.0 / Span::secs(1).0);
            let message = format!("`{name}` would reach {limit} after about {seconds} s; {ADVICE}");
            return Err(CliError::from(message));
        }
    }
    set_task("");
    Ok(Some(format!("`{name}` reached {limit} at {clock}; {ADVICE}")))
}

/// Given several predictions of when the run will reach the event limit, returns the largest.
/// Returns `None` if there are too few or they disagree. Disagreement means that the event rate is
/// still changing, so the run may yet stay within the limit.
fn agreed_prediction(predictions: &[Instant]) -> Option<Instant> {
    let (first, last) = (predictions.iter().min()?, predictions.iter().max()?);
    let is_steady = last.0 as f64 <= first.0 as f64 * STEADY_FACTOR;
    (predictions.len() == AGREEING_PREDICTIONS && is_steady).then_some(*last)
}

/// Predicts when the run will reach the event limit, from the simulated length of one batch.
/// Returns `None` if the run ends before that, or if a scheduled fault or mechanism switch may
/// change the rate first.
fn predicted_end(scenario: &Scenario, batch: Span, until: Instant) -> Option<Instant> {
    let per_event = batch.0 as f64 / EVENTS_PER_STEP as f64;
    let end = per_event * MOVES_MAX as f64;
    let switches = scenario.switches.iter().map(|it| it.at).filter(|at| *at > Span::ZERO);
    let changes = scenario.faults.iter().map(|it| it.at).chain(switches);
    let changes = changes.filter(|_| arrivals(scenario, until) <= MOVES_MAX);
    let steady_until = changes.map(|at| at.0).fold(until.0, u64::min);
    (end * SAFETY_FACTOR < steady_until as f64).then_some(Instant(end as u64))
}

/// Counts a service graph's requests. Its users keep arriving whatever fails, and each is an event.
fn arrivals(scenario: &Scenario, until: Instant) -> u64 {
    let sources = scenario.service_graph().into_iter().flat_map(|graph| graph.parts);
    sources.filter_map(|it| Some(until.0 / it.spec.calls?.gap().0)).sum()
}
