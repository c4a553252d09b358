//! Carries out moves on a step's runs, and records what they show.

use std::collections::BTreeSet;

use super::CourseLesson;
use super::claim::Claim;
use super::evidence::meaningless;
use super::format::{Beat, Member, Step, Variant};
use super::moves::Move;
use super::picture::{Picture, STAGES, Scene};
use super::recorder::Recorder;
use super::values::Vocabulary;
use crate::incidents::scenario_reference::unknown_name_error;
use crate::incidents::{self, IncidentRun};
use crate::lab::parse::source_map::Step::{self as PathStep, Field, Item};
use crate::lab::scenario::resolve_service_graph::resolve_targets;
use crate::lab::scenario::validate::{Checked, check_fault_spec, require};
use crate::lab::scenario::{PlannedFault, overrides};
use crate::lab::session::service_samples::PERIOD;
use crate::lab::{FaultStatus, Problem, RunCommand, Scenario, Session};
use crate::lessons::meter::Meter;
use crate::sim::kernel::director::Director;
use crate::sim::script::Sentence;
use crate::sim::{Instant, Span};

/// While the clock runs, the picture is read this many times in one move.
const SLICES: u64 = 200;
/// While the clock is stopped, a move that has not come to rest after this many events is cut off.
const EVENTS_MAX: usize = 5_000;
const FRAMES_MAX: usize = 14;

#[derive(Clone, Debug)]
pub(super) struct Run {
    pub session: Session,
    pub recorder: Recorder,
    /// The end of the move that lets the clock run, and the time between two pictures of it.
    running: Option<(Instant, Span)>,
    /// The stored run of an incident, and the time in it. While only that is shown, the session waits.
    stored: Option<(IncidentRun, Instant)>,
    meter: Meter,
}

#[derive(Clone, Debug)]
pub(super) struct Runs {
    pub runs: Vec<Run>,
}

pub(super) fn scenario(
    lesson: &CourseLesson,
    step: &Step,
    run: &Variant,
) -> Result<Scenario, Problem> {
    let base = run.scenario.as_ref().or(step.scenario.as_ref()).unwrap_or(&lesson.scenario);
    let mut all = [&step.with, &run.with].into_iter().filter(|it| !it.is_empty());
    all.try_fold(base.scenario().clone(), |scenario, settings| {
        overrides::set(&scenario, settings).map_err(|wrong| {
            Problem::at(&[Field("with")], wrong.wording.message, wrong.wording.expected)
        })
    })
}

impl CourseLesson {
    /// Returns the longest time for which these moves let the clock run.
    pub(super) fn length(&self, lines: &[String]) -> Span {
        let length = |line: &String| match Move::read(line, self) {
            Ok((_, Move::Run(span) | Move::Say(Sentence::Wait(span)))) => span.0,
            _ => 0,
        };
        Span(lines.iter().map(length).sum())
    }

    /// Lists the scenario and seed of every run that a learner can start, with how long it can get.
    pub(crate) fn runs(&self) -> Vec<(Scenario, u64, Span)> {
        let mut all = Vec::new();
        for steps in self.steps.chunk_by(|_, next| next.setup.is_none()) {
            let mut until = self.length(steps[0].setup.as_deref().unwrap_or_default()).0;
            let mut variants = steps[0].runs.clone();
            variants.extend(variants.is_empty().then(Variant::default));
            for beat in steps.iter().flat_map(|step| &step.beats) {
                until += match beat {
                    Beat::Say { play, .. } | Beat::Ask { play, .. } => self.length(play).0,
                    Beat::Try { actions, .. } => {
                        let changed = actions
                            .iter()
                            .filter(|it| !it.with.is_empty() || it.scenario.is_some());
                        variants.extend(changed.map(|it| Variant {
                            with: it.with.clone(),
                            scenario: it.scenario.clone(),
                            ..Variant::default()
                        }));
                        actions.iter().map(|action| self.length(&action.play).0).max().unwrap_or(0)
                    }
                };
            }
            let scenarios = variants.iter().filter_map(|it| scenario(self, &steps[0], it).ok());
            all.extend(scenarios.map(|it| (it, steps[0].seed.unwrap_or(self.seed), Span(until))));
        }
        all
    }
}

impl Run {
    fn say(&mut self, sentence: &Sentence) {
        self.session.apply(RunCommand::say(sentence));
    }

    fn clock(&self) -> Instant {
        self.stored.as_ref().map_or(self.session.clock(), |it| it.1)
    }

    fn leave_stored_run(&mut self) {
        if let Some((_, now)) = self.stored.take() {
            self.session.advance_to(now, u64::MAX);
        }
    }

    fn capture(&mut self, step: &Step) -> Scene {
        let is_beyond = self.stored.as_ref().is_some_and(|(run, now)| *now > run.incident.end());
        if is_beyond || !step.cast.iter().all(Member::is_of_incident) {
            self.leave_stored_run();
        }
        let stored = self.stored.as_ref().filter(|_| !step.cast.is_empty());
        let stored = stored.map(|(run, now)| run.clone().until((now.0 / PERIOD.0) as usize));
        self.recorder.capture(&self.session, step, stored)
    }

    /// Returns whether the run is already as the move would leave it.
    fn is_idle(&self, it: &Move) -> bool {
        match it {
            Move::Switch(name, on) => {
                self.session.scene().switches.iter().any(|it| (it.0, it.1) == (name, *on))
            }
            Move::Heal(name) => {
                self.recorder.faults.iter().rfind(|it| it.0 == *name).is_some_and(|last| {
                    let all = self.session.faults();
                    all.iter().any(|(it, status)| it.id == last.1 && *status == FaultStatus::Healed)
                })
            }
            _ => false,
        }
    }

    fn begin(&mut self, lesson: &CourseLesson, it: Move) -> Result<(), Problem> {
        if !matches!(it, Move::Run(_) | Move::Show(_)) {
            self.leave_stored_run();
        }
        let from_now = |now, span: Span| Some((now + span, Span(span.0.div_ceil(SLICES))));
        match it {
            Move::Say(sentence) => {
                self.session.try_sentence(&sentence.to_string())?;
                self.say(&sentence);
                if let Sentence::Wait(span) = sentence {
                    self.running = from_now(self.session.clock(), span);
                }
            }
            Move::Run(span) => {
                if self.session.is_directed() {
                    self.say(&Sentence::Resume);
                }
                self.running = from_now(self.clock(), span);
            }
            Move::Inject(name, heal_after) => {
                let fault = resolve_targets(self.session.scenario(), &lesson.faults[&name]);
                let planned = PlannedFault {
                    id: name.clone(),
                    at: Span::ZERO,
                    until: None,
                    fault: fault.clone(),
                };
                check_fault_spec(&planned, self.session.scenario())?;
                if let Some(why) = self.session.refusal(&fault) {
                    return Err(Problem::at(&[], why, "a fault that can act on this run"));
                }
                let id = self.session.apply(RunCommand::Inject { fault, heal_after });
                self.recorder.faults.extend(id.map(|id| (name, id)));
            }
            Move::Heal(name) => {
                let found = self.recorder.faults.iter().rfind(|it| it.0 == name).map(|it| it.1);
                let wrong =
                    || Problem::at(&[], "this fault was not injected", "`inject` before it");
                self.session.apply(RunCommand::Heal(found.ok_or_else(wrong)?));
            }
            Move::Switch(switch, on) => {
                let known = self.session.scene().switches.into_iter().map(|it| it.0);
                if !known.clone().any(|it| it == switch) {
                    return Err(unknown_name_error(&[], &switch, "a switch of this run", known));
                }
                self.session.apply(RunCommand::Set { switch, on });
            }
            Move::Count => self.recorder.count_from_here(&self.session),
            Move::Show(words) => self.recorder.show(words),
            Move::Until(_) => {}
        }
        Ok(())
    }

    /// Moves on a little. Returns whether the move had anything left to do.
    fn advance(&mut self) -> bool {
        let now = self.clock();
        if let Some((end, slice)) = self.running.filter(|(end, _)| now < *end) {
            self.meter.count_time(slice);
            if let Some((_, clock)) = &mut self.stored {
                *clock = end.min(now + slice);
                return true;
            }
            return self.session.advance_to(end.min(now + slice), u64::MAX);
        }
        self.running = None;
        self.session.is_directed()
            && !self.session.director().is_some_and(Director::is_quiet)
            && self.session.step()
    }

    /// Records the move that has begun, to its end or until the claims hold. Returns whether they do.
    fn finish(&mut self, step: &Step, until: &[Claim], scenes: &mut Vec<Scene>) -> bool {
        for _ in 0..EVENTS_MAX {
            let scene = self.capture(step);
            let is_there = !until.is_empty() && until.iter().all(|it| it.holds_in(&scene));
            scenes.extend((scenes.last() != Some(&scene)).then_some(scene));
            if is_there && self.running.take().is_some() && self.session.is_directed() {
                self.say(&Sentence::Stop);
            }
            if is_there || self.meter.must_stop() || !self.advance() {
                return is_there;
            }
        }
        false
    }

    /// Records the move that has begun until the claims hold, and fails unless they come to do so.
    fn finish_when(&mut self, step: &Step, claims: &[Claim], scenes: &mut Vec<Scene>) -> Checked {
        let is_there = self.finish(step, claims, scenes);
        let shown = Picture { view: step.view, scenes: vec![scenes[scenes.len() - 1].clone()] };
        claims.iter().find_map(|it| meaningless(it, &shown)).map_or(Ok(()), Err)?;
        let is_bare = |it: &&Claim| !it.has_test() && !STAGES.contains(&&*it.target);
        if let Some(claim) = claims.iter().find(is_bare) {
            let message = format!("`{claim}` claims nothing");
            return Err(Problem::at(&[], message, format!("a value, as in `{claim} = …`")));
        }
        let message = format!("this never holds. At the end: {}", shown.describe());
        require(is_there, &[], message, "a claim about the step's cast")
    }

    /// Adds the index of each move that does something in this run to `acted`.
    fn play(
        &mut self,
        (lesson, step): (&CourseLesson, &Step),
        lines: &[String],
        scenes: &mut Vec<Scene>,
        acted: &mut BTreeSet<usize>,
    ) -> Result<(), Problem> {
        let mut is_under_way = false;
        for (index, line) in lines.iter().enumerate() {
            let here = |problem: Problem| Problem { path: vec![Item(index)], ..problem };
            let (only, it) = Move::read(line, lesson).map_err(here)?;
            match it {
                _ if only.is_some_and(|name| name != self.recorder.title) => {}
                Move::Until(claims) => {
                    is_under_way = false;
                    acted.insert(index);
                    self.finish_when(step, &claims, scenes).map_err(here)?;
                }
                it => {
                    if is_under_way && !matches!(&it, Move::Say(it) if it.is_rule()) {
                        self.finish(step, &[], scenes);
                    }
                    acted.extend((!self.is_idle(&it)).then_some(index));
                    // After an `until`, the messages that are still in flight wait for the next move.
                    is_under_way = !matches!(it, Move::Show(_));
                    self.begin(lesson, it).map_err(here)?;
                }
            }
        }
        if is_under_way {
            self.finish(step, &[], scenes);
        } else if !lines.is_empty() {
            scenes.push(self.capture(step));
            scenes.dedup();
        }
        match self.session.director().and_then(|it| it.idle_lines().next()) {
            Some(_) => Err(Problem::at(&[], "a rule matches no message", "a message that is sent")),
            None => Ok(()),
        }
    }
}

impl Runs {
    /// Starts the runs of a step, with the clock stopped, and plays its setup unseen.
    pub fn new(
        lesson: &CourseLesson,
        step: &Step,
        runs: &[Variant],
        meter: &Meter,
    ) -> (Runs, Option<Problem>) {
        let start = |run: &Variant| {
            let scenario = scenario(lesson, step, run).expect("reading the lesson has tried this");
            let seed = step.seed.unwrap_or(lesson.seed);
            let stored = incidents::of(&scenario).and_then(|it| it.stored_run(&scenario, seed));
            let (session, stored) =
                (Session::new(scenario, seed).in_lesson(), stored.map(|it| (it, Instant::ZERO)));
            let vocabulary = Vocabulary::new(&session, lesson.faults.keys().cloned().collect());
            let mut run = Run {
                recorder: Recorder::new(run.name.clone(), vocabulary),
                session,
                running: None,
                stored,
                meter: meter.clone(),
            };
            // A service graph's clients must run from the start, for an incident to keep its times.
            if run.session.scenario().services().is_none() {
                run.say(&Sentence::Stop);
            }
            run
        };
        // An action with its own settings starts a run for which the setup was not written.
        let (is_own, only) = (runs == step.runs, [Variant::default()]);
        let runs = if runs.is_empty() { &only } else { runs };
        let mut all = Runs { runs: runs.iter().map(start).collect() };
        let setup = step.setup.as_deref().unwrap_or_default();
        let (_, failed, idle) = all.record(lesson, step, setup);
        // What follows a `show` stays in the picture.
        if !setup.iter().any(|it| matches!(Move::read(it, lesson), Ok((_, Move::Show(_))))) {
            all.begin_step();
        }
        (all, failed.or(idle.filter(|_| is_own)).map(|it| it.under(&[Field("setup")])))
    }

    /// Lets the runs report to another meter from now on.
    pub fn report_to(&mut self, meter: &Meter) {
        for run in &mut self.runs {
            run.meter = meter.clone();
        }
    }

    /// Forgets the messages and counts of the step before.
    pub fn begin_step(&mut self) {
        self.runs.iter_mut().for_each(|run| run.recorder.begin_step(&run.session));
    }

    /// Plays the moves at `path`. Returns at least one frame, and the first thing that went wrong.
    pub fn play(
        &mut self,
        lesson: &CourseLesson,
        step: &Step,
        lines: &[String],
        path: &[PathStep],
    ) -> (Vec<Picture>, Option<Problem>) {
        let (recordings, failed, idle) = self.record(lesson, step, lines);
        (frames(step, &recordings), failed.or(idle).map(|it| it.under(path)))
    }

    /// Returns the scenes of each run, the first move that failed, and the first that no run needed.
    fn record(
        &mut self,
        lesson: &CourseLesson,
        step: &Step,
        lines: &[String],
    ) -> (Vec<Vec<Scene>>, Option<Problem>, Option<Problem>) {
        let (mut recordings, mut failed, mut acted) = (Vec::new(), None, BTreeSet::new());
        for run in &mut self.runs {
            if !lines.is_empty() {
                run.recorder.begin_moves();
            }
            let mut scenes = vec![run.capture(step)];
            failed = failed.or(run.play((lesson, step), lines, &mut scenes, &mut acted).err());
            recordings.push(scenes);
        }
        let idle = (0..lines.len()).find(|index| !acted.contains(index));
        (recordings, failed, idle.map(|it| self.idle_move(lesson, &lines[it]).under(&[Item(it)])))
    }

    fn idle_move(&self, lesson: &CourseLesson, line: &str) -> Problem {
        let runs = self.runs.iter().map(|it| &*it.recorder.title).filter(|it| !it.is_empty());
        match Move::read(line, lesson) {
            Ok((Some(name), _)) if !runs.clone().any(|it| it == name) => {
                unknown_name_error(&[], name, "the name of one of the step's `runs`", runs)
            }
            _ => {
                let message = format!("`{line}` changes nothing: the run is already in that state");
                Problem::at(&[], message, "a move that changes the run")
            }
        }
    }
}

/// Picks a few frames from the recordings of one or more runs, including the first and the last.
pub(super) fn frames(step: &Step, recordings: &[Vec<Scene>]) -> Vec<Picture> {
    let last = recordings.iter().map(Vec::len).max().unwrap_or(1).min(FRAMES_MAX) - 1;
    let frame = |index: usize| {
        let scene = |scenes: &Vec<Scene>| scenes[index * (scenes.len() - 1) / last.max(1)].clone();
        Picture { view: step.view, scenes: recordings.iter().map(scene).collect() }
    };
    (0..=last).map(frame).collect()
}
