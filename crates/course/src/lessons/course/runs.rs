//! Carries out a lesson's *moves*, such as `crash n1` or `run 2s`, and records what they show.
//!
//! A step of a lesson has one run, or several `Variant`s side by side. `Runs::start` creates them
//! and plays the step's setup. `Runs::play` then plays the moves of one `Beat` (a page) in each
//! run. It captures a `Scene` whenever the run advances, and picks a few of those scenes as the
//! frames of an animation.
//!
//! While the clock is stopped (`Session::is_directed`), a move lasts until no message is left to
//! deliver. `run` and `wait` last for their given time instead.

use std::collections::BTreeSet;

use faultlab_lab::incidents::scenario_reference::unknown_name_error;
use faultlab_lab::incidents::{self, IncidentRun};
use faultlab_lab::parse::source_map::Step as PathStep;
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::scenario::resolve_service_graph::resolve_targets;
use faultlab_lab::scenario::validate::{Checked, check_fault_spec, require};
use faultlab_lab::scenario::{PlannedFault, overrides};
use faultlab_lab::session::service_samples::PERIOD;
use faultlab_lab::{FaultStatus, Problem, RunCommand, Scenario, Session};
use faultlab_sim::kernel::director::Director;
use faultlab_sim::script::Sentence;
use faultlab_sim::{FaultId, Instant, Span};

use super::Lesson;
use super::claim::Claim;
use super::evidence::meaningless;
use super::format::{Action, Beat, Member, Step, Variant};
use super::moves::Move;
use super::picture::{Picture, STAGES, Scene};
use super::recorder::Recorder;
use super::values::Vocabulary;
use crate::lessons::meter::Meter;

/// While the clock runs, the picture is read this many times in one move.
const SLICES: u64 = 200;
/// Number of simulation steps between checks for a request to stop.
const STEPS_PER_POLL: u64 = 256;
/// While the clock is stopped, a move that has not come to rest after this many events is cut off.
const EVENTS_MAX: usize = 5_000;
/// The most frames in the animation of one beat.
const FRAMES_MAX: usize = 14;

#[derive(Clone, Debug)]
pub(super) struct Run {
    pub session: Session,
    pub recorder: Recorder,
    timed_move: Option<TimedMove>,
    /// While this is set, time passes only in the stored run, and the session does not advance.
    stored: Option<StoredRun>,
    meter: Meter,
}

/// A move that lets the clock run.
#[derive(Clone, Copy, Debug)]
struct TimedMove {
    end: Instant,
    /// The time between two pictures.
    slice: Span,
}

impl TimedMove {
    fn new(start: Instant, length: Span) -> TimedMove {
        TimedMove { end: start + length, slice: Span(length.0.div_ceil(SLICES)) }
    }
}

/// The measurements that ship with an incident, and the time that the lesson has reached in them.
///
/// They are read in place of simulating the incident. The session catches up only when a move or
/// the picture needs more than those measurements.
#[derive(Clone, Debug)]
struct StoredRun {
    run: IncidentRun,
    now: Instant,
}

impl StoredRun {
    fn find(scenario: &Scenario, seed: u64) -> Option<StoredRun> {
        let run = incidents::of(scenario)?.stored_run(scenario, seed)?;
        Some(StoredRun { run, now: Instant::ZERO })
    }

    fn is_past_end(&self) -> bool {
        self.now > self.run.incident.end()
    }

    fn so_far(&self) -> IncidentRun {
        let sample = self.now.0 / PERIOD.0;
        self.run.clone().until(sample as usize)
    }
}

#[derive(Clone, Debug)]
pub(super) struct Runs {
    pub runs: Vec<Run>,
}

/// Runs that are ready for a beat.
pub(super) struct Started {
    pub runs: Runs,
    /// The first thing that went wrong in their setup.
    pub problem: Option<Problem>,
}

/// The result of a beat's moves.
pub(super) struct Played {
    /// Never empty.
    pub frames: Vec<Picture>,
    /// The first thing that went wrong.
    pub problem: Option<Problem>,
}

/// A run that a learner can start.
pub struct PlannedRun {
    pub scenario: Scenario,
    pub seed: u64,
    /// The longest time for which the lesson lets its clock run.
    pub length: Span,
}

struct Recording {
    scenes_by_run: Vec<Vec<Scene>>,
    /// The first move that failed.
    failed_move: Option<Problem>,
    /// The first move that no run needed.
    needless_move: Option<Problem>,
}

/// Returns the scenario of one run, with the step's settings and then the variant's.
pub(super) fn scenario(
    lesson: &Lesson,
    step: &Step,
    variant: &Variant,
) -> Result<Scenario, Problem> {
    let base = variant.scenario.as_ref().or(step.scenario.as_ref()).unwrap_or(&lesson.scenario);
    let mut scenario = base.scenario().clone();
    for settings in [&step.with, &variant.with] {
        if settings.is_empty() {
            continue;
        }
        scenario = overrides::set(&scenario, settings).map_err(|error| {
            Problem::at(&[Field("with")], error.wording.message, error.wording.expected)
        })?;
    }
    Ok(scenario)
}

impl Lesson {
    /// Returns the longest time for which these moves let the clock run.
    pub(super) fn length(&self, lines: &[String]) -> Span {
        let mut total = Span::ZERO;
        for line in lines {
            if let Ok((_, parsed)) = Move::read(line, self) {
                total.0 += parsed.duration().0;
            }
        }
        total
    }

    /// Returns the longest time for which a beat lets the clock run, whatever is chosen.
    fn beat_length(&self, beat: &Beat) -> Span {
        match beat {
            Beat::Say { play, .. } | Beat::Ask { play, .. } => self.length(play),
            Beat::Try { actions, .. } => {
                actions.iter().map(|action| self.length(&action.play)).max().unwrap_or(Span::ZERO)
            }
        }
    }

    /// Lists the scenario and seed of every run that a learner can start, with how long it can get.
    pub fn runs(&self) -> Vec<PlannedRun> {
        let mut runs = Vec::new();
        // The steps of a chunk share the runs that its first step starts.
        for steps in self.steps.chunk_by(|_, next| next.setup.is_none()) {
            let first_step = &steps[0];
            let seed = first_step.seed.unwrap_or(self.seed);

            let mut length = self.length(first_step.setup_moves());
            let mut variants = first_step.variants();
            for beat in steps.iter().flat_map(|step| &step.beats) {
                length.0 += self.beat_length(beat).0;
                variants.extend(beat.actions().iter().filter_map(Action::restarts_as));
            }

            for variant in &variants {
                if let Ok(scenario) = scenario(self, first_step, variant) {
                    runs.push(PlannedRun { scenario, seed, length });
                }
            }
        }
        runs
    }
}

impl Run {
    /// Starts a run. Its clock is stopped, unless it is a service graph.
    fn new(lesson: &Lesson, step: &Step, variant: &Variant, meter: &Meter) -> Run {
        let scenario = scenario(lesson, step, variant).expect("reading the lesson has tried this");
        let seed = step.seed.unwrap_or(lesson.seed);
        let stored = StoredRun::find(&scenario, seed);
        let session = Session::new(scenario, seed).in_lesson();
        let vocabulary = Vocabulary::new(&session, lesson.faults.keys().cloned().collect());
        let recorder = Recorder::new(variant.name.clone(), vocabulary);

        let mut run = Run { session, recorder, timed_move: None, stored, meter: meter.clone() };
        // A service graph's clients must run from the start, for an incident to keep its times.
        if run.session.scenario().services().is_none() {
            run.apply_sentence(&Sentence::StopClock);
        }
        run
    }

    /// Carries out a sentence of the script language.
    fn apply_sentence(&mut self, sentence: &Sentence) {
        self.session.apply(RunCommand::Script(sentence.clone()));
    }

    fn clock(&self) -> Instant {
        self.stored.as_ref().map_or(self.session.clock(), |stored| stored.now)
    }

    /// Lets the session catch up with the stored run, and take over from it.
    fn leave_stored_run(&mut self) {
        if let Some(stored) = self.stored.take() {
            self.session.advance_to(stored.now, u64::MAX);
        }
    }

    fn capture(&mut self, step: &Step) -> Scene {
        // The stored run has only the incident's measurements, and only up to the incident's end.
        let is_past_end = self.stored.as_ref().is_some_and(StoredRun::is_past_end);
        let shows_only_incident = step.cast.iter().all(Member::is_of_incident);
        if is_past_end || !shows_only_incident {
            self.leave_stored_run();
        }

        let stored_so_far = match &self.stored {
            Some(stored) if !step.cast.is_empty() => Some(stored.so_far()),
            _ => None,
        };
        self.recorder.capture(&self.session, step, stored_so_far)
    }

    /// Returns the fault that was injected last under this name.
    fn injected_fault(&self, name: &str) -> Option<FaultId> {
        let (_, id) = self.recorder.faults.iter().rfind(|(injected, _)| injected == name)?;
        Some(*id)
    }

    fn is_healed(&self, id: FaultId) -> bool {
        let faults = self.session.faults();
        faults.iter().any(|(fault, status)| fault.id == id && *status == FaultStatus::Healed)
    }

    /// Returns whether the run is already as the move would leave it.
    fn is_needless(&self, next_move: &Move) -> bool {
        match next_move {
            Move::Switch(name, on) => {
                self.session.snapshot().switches.contains(&(name.as_str(), *on))
            }
            Move::Heal(name) => self.injected_fault(name).is_some_and(|id| self.is_healed(id)),
            _ => false,
        }
    }

    /// Starts a move. `finish` then lets its effects play out.
    fn begin(&mut self, lesson: &Lesson, next_move: Move) -> Checked {
        // Only these two moves can do without the session.
        if !matches!(next_move, Move::Run(_) | Move::Show(_)) {
            self.leave_stored_run();
        }

        match next_move {
            Move::Say(sentence) => {
                self.session.try_sentence(&sentence.to_string())?;
                self.apply_sentence(&sentence);
                if let Sentence::Wait(length) = sentence {
                    self.timed_move = Some(TimedMove::new(self.session.clock(), length));
                }
            }
            Move::Run(length) => {
                if self.session.is_directed() {
                    self.apply_sentence(&Sentence::StartClock);
                }
                self.timed_move = Some(TimedMove::new(self.clock(), length));
            }
            Move::Inject(name, heal_after) => self.inject(lesson, name, heal_after)?,
            Move::Heal(name) => self.heal(&name)?,
            Move::Switch(switch, on) => self.set_switch(switch, on)?,
            Move::Count => self.recorder.count_from_here(&self.session),
            Move::Show(words) => self.recorder.show(words),
            Move::Until(_) => {}
        }
        Ok(())
    }

    fn inject(&mut self, lesson: &Lesson, name: String, heal_after: Option<Span>) -> Checked {
        let fault = resolve_targets(self.session.scenario(), &lesson.faults[&name]);
        let planned =
            PlannedFault { id: name.clone(), at: Span::ZERO, until: None, fault: fault.clone() };
        check_fault_spec(&planned, self.session.scenario())?;
        if let Some(reason) = self.session.refusal(&fault) {
            return Err(Problem::at(&[], reason, "a fault that can act on this run"));
        }

        if let Some(id) = self.session.apply(RunCommand::Inject { fault, heal_after }) {
            self.recorder.faults.push((name, id));
        }
        Ok(())
    }

    fn heal(&mut self, name: &str) -> Checked {
        let Some(id) = self.injected_fault(name) else {
            return Err(Problem::at(&[], "this fault was not injected", "`inject` before it"));
        };
        self.session.apply(RunCommand::Heal(id));
        Ok(())
    }

    fn set_switch(&mut self, switch: String, on: bool) -> Checked {
        let known: Vec<&str> =
            self.session.snapshot().switches.into_iter().map(|(name, _)| name).collect();
        if !known.contains(&switch.as_str()) {
            return Err(unknown_name_error(&[], &switch, "a switch of this run", known));
        }
        self.session.apply(RunCommand::Set { switch, on });
        Ok(())
    }

    /// Advances by one slice of time, or by one event if the clock is stopped. Returns whether the
    /// move had anything left to do.
    fn advance(&mut self) -> bool {
        let now = self.clock();
        if let Some(TimedMove { end, slice }) = self.timed_move
            && now < end
        {
            self.meter.count_time(slice);
            let target = end.min(now + slice);
            if let Some(stored) = &mut self.stored {
                stored.now = target;
                return true;
            }
            // One slice of a long move can take seconds.
            while !self.session.advance_to(target, STEPS_PER_POLL) {
                if self.meter.must_stop() {
                    return false;
                }
            }
            return true;
        }

        self.timed_move = None;
        if !self.session.is_directed() || self.session.director().is_some_and(Director::is_quiet) {
            return false;
        }
        self.session.step()
    }

    fn cancel_timed_move(&mut self) {
        let cancelled = self.timed_move.take();
        if cancelled.is_some() && self.session.is_directed() {
            self.apply_sentence(&Sentence::StopClock);
        }
    }

    /// Records the move that has begun, to its end or until the claims hold. Returns whether they
    /// do.
    fn finish(&mut self, step: &Step, until: &[Claim], scenes: &mut Vec<Scene>) -> bool {
        for _ in 0..EVENTS_MAX {
            let scene = self.capture(step);
            let claims_hold = !until.is_empty() && until.iter().all(|claim| claim.holds_in(&scene));
            if scenes.last() != Some(&scene) {
                scenes.push(scene);
            }

            if claims_hold {
                self.cancel_timed_move();
                return true;
            }
            if self.meter.must_stop() {
                break;
            }
            let has_advanced = self.advance();
            if !has_advanced {
                break;
            }
        }
        false
    }

    /// Records the move that has begun until the claims hold. Fails if they never do.
    fn finish_when(&mut self, step: &Step, claims: &[Claim], scenes: &mut Vec<Scene>) -> Checked {
        let claims_hold = self.finish(step, claims, scenes);
        let last_scene = scenes[scenes.len() - 1].clone();
        let picture = Picture { view: step.view, scenes: vec![last_scene] };

        if let Some(problem) = claims.iter().find_map(|claim| meaningless(claim, &picture)) {
            return Err(problem);
        }
        // A bare target would hold at once. Only `fault`, `error` and `failure` can be waited for
        // without a test, because they have no value until they occur.
        for claim in claims {
            if !claim.has_test() && !STAGES.contains(&&*claim.target) {
                let message = format!("`{claim}` claims nothing");
                return Err(Problem::at(&[], message, format!("a value, as in `{claim} = …`")));
            }
        }
        let message = format!("this never holds. At the end: {}", picture.describe());
        require(claims_hold, &[], message, "a claim about the step's cast")
    }

    /// Plays moves, and adds what they show to `scenes`. Adds the index of each move that does
    /// something in this run to `effective`.
    fn play(
        &mut self,
        lesson: &Lesson,
        step: &Step,
        lines: &[String],
        scenes: &mut Vec<Scene>,
        effective: &mut BTreeSet<usize>,
    ) -> Checked {
        // Finish a move only when the next line is known. That line may be an `until`, which ends
        // the move early, or a rule, which acts on its messages, for example by dropping them.
        let mut has_unfinished_move = false;
        for (index, line) in lines.iter().enumerate() {
            let at_line = |problem: Problem| Problem { path: vec![Item(index)], ..problem };
            let (only_run, next_move) = Move::read(line, lesson).map_err(at_line)?;
            if only_run.is_some_and(|name| name != self.recorder.title) {
                continue;
            }

            if let Move::Until(claims) = &next_move {
                effective.insert(index);
                self.finish_when(step, claims, scenes).map_err(at_line)?;
                // The messages that are still in flight wait for the next move.
                has_unfinished_move = false;
                continue;
            }

            if has_unfinished_move && !next_move.is_rule() {
                self.finish(step, &[], scenes);
            }
            if !self.is_needless(&next_move) {
                effective.insert(index);
            }
            // A `show` only changes the picture, so it has no effects to play out.
            has_unfinished_move = !matches!(next_move, Move::Show(_));
            self.begin(lesson, next_move).map_err(at_line)?;
        }

        if has_unfinished_move {
            self.finish(step, &[], scenes);
        } else if !lines.is_empty() {
            scenes.push(self.capture(step));
            scenes.dedup();
        }
        self.check_rules_matched()
    }

    fn check_rules_matched(&self) -> Checked {
        let unmatched_rule =
            self.session.director().and_then(|director| director.idle_lines().next());
        require(
            unmatched_rule.is_none(),
            &[],
            "a rule matches no message",
            "a message that is sent",
        )
    }
}

impl Runs {
    /// Starts a run for each variant, and plays the step's setup unseen.
    pub(crate) fn start(
        lesson: &Lesson,
        step: &Step,
        variants: &[Variant],
        meter: &Meter,
    ) -> Started {
        let mut runs = Runs {
            runs: variants.iter().map(|variant| Run::new(lesson, step, variant, meter)).collect(),
        };

        let setup = step.setup_moves();
        let recording = runs.record(lesson, step, setup);
        // The setup's messages are cleared, unless it has a `show` move to keep those after it.
        let has_show =
            setup.iter().any(|line| matches!(Move::read(line, lesson), Ok((_, Move::Show(_)))));
        if !has_show {
            runs.begin_step();
        }

        let mut problem = recording.failed_move;
        // Report a needless move only in the step's own runs. A task's action with its own settings
        // starts a run for which the setup was not written.
        if variants == step.variants() {
            problem = problem.or(recording.needless_move);
        }
        Started { runs, problem: problem.map(|problem| problem.under(&[Field("setup")])) }
    }

    /// Lets the runs report to another meter from now on.
    pub(crate) fn report_to(&mut self, meter: &Meter) {
        for run in &mut self.runs {
            run.meter = meter.clone();
        }
    }

    /// Forgets the messages and counts of the step before.
    pub(crate) fn begin_step(&mut self) {
        for run in &mut self.runs {
            run.recorder.begin_step(&run.session);
        }
    }

    /// Plays the moves that are written at `path`.
    pub(crate) fn play(
        &mut self,
        lesson: &Lesson,
        step: &Step,
        lines: &[String],
        path: &[PathStep],
    ) -> Played {
        let recording = self.record(lesson, step, lines);
        let problem = recording.failed_move.or(recording.needless_move);
        Played {
            frames: frames(step, &recording.scenes_by_run),
            problem: problem.map(|problem| problem.under(path)),
        }
    }

    /// Plays the moves in every run, even if they have failed in an earlier one.
    fn record(&mut self, lesson: &Lesson, step: &Step, lines: &[String]) -> Recording {
        let mut scenes_by_run = Vec::new();
        let mut failed_move = None;
        let mut effective = BTreeSet::new();
        for run in &mut self.runs {
            if !lines.is_empty() {
                run.recorder.begin_moves();
            }
            let mut scenes = vec![run.capture(step)];
            let result = run.play(lesson, step, lines, &mut scenes, &mut effective);
            failed_move = failed_move.or(result.err());
            scenes_by_run.push(scenes);
        }

        let first_needless = (0..lines.len()).find(|index| !effective.contains(index));
        let needless_move = first_needless
            .map(|index| self.explain_needless_move(lesson, &lines[index]).under(&[Item(index)]));
        Recording { scenes_by_run, failed_move, needless_move }
    }

    /// Explains why a move did nothing in any run.
    fn explain_needless_move(&self, lesson: &Lesson, line: &str) -> Problem {
        let titles = self.runs.iter().map(|run| run.recorder.title.as_str());
        let run_names: Vec<&str> = titles.filter(|title| !title.is_empty()).collect();
        if let Ok((Some(name), _)) = Move::read(line, lesson)
            && !run_names.contains(&name)
        {
            let what = "the name of one of the step's `runs`";
            return unknown_name_error(&[], name, what, run_names);
        }

        let message = format!("`{line}` changes nothing: the run is already in that state");
        Problem::at(&[], message, "a move that changes the run")
    }
}

/// Picks a few frames from the recordings of one or more runs, including the first and the last.
pub(super) fn frames(step: &Step, recordings: &[Vec<Scene>]) -> Vec<Picture> {
    let longest = recordings.iter().map(Vec::len).max().unwrap_or(1);
    let last_frame = longest.min(FRAMES_MAX) - 1;

    let mut frames = Vec::new();
    for frame in 0..=last_frame {
        // Each recording is sampled evenly, whatever its length.
        let scenes = recordings
            .iter()
            .map(|scenes| scenes[frame * (scenes.len() - 1) / last_frame.max(1)].clone())
            .collect();
        frames.push(Picture { view: step.view, scenes });
    }
    frames
}
