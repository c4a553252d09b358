//! Refuses a run that would exceed the event limit, before a command simulates it.
//!
//! [`require_all_within_limit`] tries the cheapest test first: the number of requests, then a
//! forecast from samples, and only then an exact count. The other `require_…_within_limit`
//! functions list the runs in one kind of file.

use faultlab_course::lessons::LessonFile;
use faultlab_course::lessons::course::Lesson;
use faultlab_course::lessons::format::ExerciseStep;
use faultlab_course::talks::cast::CastSource;
use faultlab_course::talks::{Figure, Talk};
use faultlab_lab::incidents::Incident;
use faultlab_lab::replay::REPLAY_STEPS_MAX;
use faultlab_lab::scenario::overrides;
use faultlab_lab::{Scenario, ScenarioFile, Session};
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_sim::{Instant, Span};
use faultlab_support::english;

use super::count_events::{EVENTS_PER_BATCH, EventCounter, PlannedRun};
use super::forecast_events;
use crate::cli::output::progress_line::set_task;
use crate::cli::{CliError, Result};

/// Fails if any of the runs would exceed the limit. Each test is applied to all runs before the
/// next, so that a refusal does not wait for the count of a long run that fits.
pub(super) fn require_all_within_limit(runs: &[PlannedRun]) -> Result<()> {
    for run in runs {
        let requests = request_count(run);
        if requests > REPLAY_STEPS_MAX {
            let requests = english::thousands(requests);
            return Err(refusal(run, &format!("with its {requests} requests alone")));
        }
    }

    let mut long_runs = Vec::new();
    for run in runs {
        // Most runs are so short that a forecast would cost more than it saves.
        if EventCounter::new(run, run.journal.clone()).advance(run.until, EVENTS_PER_BATCH) {
            continue;
        }
        if let Some(at) = forecast_events::limit_time(run, REPLAY_STEPS_MAX) {
            let seconds = english::thousands(at.0.div_ceil(Span::secs(1).0));
            return Err(refusal(run, &format!("within about {seconds} s")));
        }
        long_runs.push(run);
    }

    for run in long_runs {
        let mut counter = EventCounter::new(run, run.journal.clone());
        if !counter.advance(run.until, REPLAY_STEPS_MAX) {
            return Err(refusal(run, &format!("at {}", counter.driver.position().at)));
        }
    }
    set_task("");
    Ok(())
}

fn refusal(run: &PlannedRun, when: &str) -> CliError {
    CliError::from(format!(
        "`{}` would reach the limit of {} events (messages and timers) {when}; shorten the run \
         (`until`), or lower the request rate or the node count",
        run.name,
        english::thousands(REPLAY_STEPS_MAX)
    ))
}

/// Returns the number of requests that arrive whatever fails. Each is at least one event.
fn request_count(run: &PlannedRun) -> u64 {
    // A script can stop the clients.
    if run.journal.iter().any(|timed| timed.input.script_line().is_some()) {
        return 0;
    }
    if let Some(graph) = run.scenario.service_graph() {
        let request_rates = graph.services.into_iter().filter_map(|service| service.spec.rate);
        // `gap` is the mean interval between two requests.
        return request_rates.map(|rate| run.until.0 / rate.gap().0).sum();
    }
    match &run.scenario.workload {
        WorkloadSpec::Register(spec) if spec.clients > 0 => {
            let micros = run.until.0.saturating_sub(spec.start.0);
            micros * u64::from(spec.rate_per_second) / Span::secs(1).0
        }
        _ => 0,
    }
}

pub(super) fn require_within_limit(
    name: &str,
    scenario: &Scenario,
    seed: u64,
    until: Span,
) -> Result<()> {
    let run = PlannedRun { until: Instant(until.0), ..PlannedRun::of(name, scenario, seed) };
    require_all_within_limit(&[run])
}

/// Tests a scenario's run up to `until`, and each *what-if*: a rerun with changed settings.
pub(super) fn require_file_within_limit(
    name: &str,
    file: &ScenarioFile,
    seed: u64,
    until: Instant,
) -> Result<()> {
    let mut runs = vec![PlannedRun { until, ..PlannedRun::of(name, &file.scenario, seed) }];
    for what_if in &file.what_if {
        runs.push(PlannedRun::of(&format!("{name}: {}", what_if.change), &what_if.scenario, seed));
    }
    require_all_within_limit(&runs)
}

/// Tests the run of a reopened replay up to `until`, with the user's actions.
pub(super) fn require_replay_within_limit(
    name: &str,
    session: &Session,
    until: Instant,
) -> Result<()> {
    let run = PlannedRun::of(name, session.scenario(), session.seed());
    require_all_within_limit(&[PlannedRun { journal: session.journal().to_vec(), until, ..run }])
}

pub(super) fn require_incident_within_limit(
    name: &str,
    incident: &Incident,
    seed: u64,
) -> Result<()> {
    let mut variants = vec![(name.to_owned(), incident.scenario().clone())];
    for (index, what_if) in incident.what_ifs.iter().enumerate() {
        if let Ok(scenario) = incident.scenario_with(&[index]) {
            variants.push((format!("{name}: {}", what_if.name), scenario));
        }
    }
    let runs: Vec<PlannedRun> =
        variants.iter().map(|(name, scenario)| PlannedRun::of(name, scenario, seed)).collect();
    require_all_within_limit(&runs)
}

/// Applies [`require_within_limit`] to each run of a lesson or an exercise. A lesson lists its runs
/// itself. An exercise has one scenario, which its comparison steps rerun with other settings.
pub(super) fn require_lesson_file_within_limit(
    name: &str,
    file: &LessonFile,
    seed: u64,
) -> Result<()> {
    let lesson = match file {
        LessonFile::Lesson(lesson) => return require_lesson_within_limit(name, lesson),
        LessonFile::Exercise(exercise) => exercise,
    };

    let base = lesson.scenario.scenario();
    require_within_limit(name, base, seed, base.until)?;
    for step in &lesson.steps {
        let ExerciseStep::Compare(comparison) = step else { continue };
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

fn require_lesson_within_limit(name: &str, lesson: &Lesson) -> Result<()> {
    for run in lesson.runs() {
        require_within_limit(name, &run.scenario, run.seed, run.length)?;
    }
    Ok(())
}

/// Applies [`require_within_limit`] to each run and variant of a talk, as far as its steps play it.
pub(super) fn require_talk_within_limit(name: &str, talk: &Talk) -> Result<()> {
    if let Some(lesson) = talk.lesson() {
        require_lesson_within_limit(name, lesson)?;
    }
    if let Some(CastSource::Script { scenario, seed, .. }) = &talk.casts {
        let until = if scenario.script.is_empty() { Span::ZERO } else { scenario.until };
        require_within_limit(name, scenario, *seed, until)?;
    }

    for (index, slide) in talk.slides.iter().enumerate() {
        let Figure::SideBySide(excerpt, variants) = &slide.figure else { continue };
        for variant in variants {
            if let Ok(varied_talk) = talk.with_variant(index, variant)
                && let Some(run) = varied_talk.run_of(slide)
            {
                require_within_limit(name, run.scenario(), run.seed, excerpt.end())?;
            }
        }
    }

    for run in &talk.runs {
        let scenario = run.scenario();
        let excerpts = talk.excerpts_of(&run.name, talk.slides.len());
        let mut until = excerpts.map(|(_, excerpt)| excerpt.end()).max().unwrap_or_default();
        // A script is played to its end, to learn whether each line does something.
        if !scenario.script.is_empty() {
            until = until.max(scenario.until);
        }
        require_within_limit(name, scenario, run.seed, until)?;
    }
    Ok(())
}
