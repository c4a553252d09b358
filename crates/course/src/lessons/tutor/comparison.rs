//! Side-by-side comparison of runs. Each run starts at the same time with its own change, and all
//! advance in lockstep.
//!
//! Copies of the runs are first simulated to the time limit, to learn where the runs diverge and
//! where they must stop. The runs on screen then play only up to that point.
//!
//! The first run is the caller's `Session`, and [`SideBySideRuns`] holds the others. A step may
//! *hide* nodes: the learner does not see them, and their events do not count as differences
//! between the runs.

use faultlab_lab::scenario::overrides;
use faultlab_lab::session::lockstep_comparison::{Shared, is_lived as is_compared};
use faultlab_lab::session::scenario_variant::as_written;
use faultlab_lab::{ComparisonRun, Session};
use faultlab_sim::{Address, EventId, EventKind, Instant, ProcessState};

use super::run_control::command_of;
use super::{StepState, Tutor};
use crate::lessons::conditions::predicate::{NodeRef, Predicate};
use crate::lessons::conditions::{Match, SideRun};
use crate::lessons::format::side_runs::{Compare, Run};
use crate::lessons::format::{ExerciseStep, Move};

/// The state of a side-by-side comparison of runs. The first run is the main session and is not
/// stored here.
#[derive(Clone, Debug)]
pub struct SideBySideRuns {
    /// The names of all compared runs, including the first (the main session).
    pub(crate) names: Vec<String>,
    /// The compared runs other than the first, which is the main session.
    pub others: Vec<ComparisonRun>,
    /// The nodes that are hidden from the learner.
    pub hidden: Vec<Address>,
    /// Time at which the runs stop.
    pub(crate) stop: Instant,
    /// Whether the runs have reached their stop time.
    pub(super) has_stopped: bool,
    /// Whether the comparison's stop condition is never met within its time limit.
    stop_never_reached: bool,
}

impl SideBySideRuns {
    /// Creates a view of runs that do not advance.
    fn stopped(
        names: Vec<String>,
        others: Vec<ComparisonRun>,
        hidden: Vec<Address>,
        now: Instant,
    ) -> SideBySideRuns {
        SideBySideRuns {
            names,
            others,
            hidden,
            stop: now,
            has_stopped: true,
            stop_never_reached: false,
        }
    }

    /// Returns whether the view has only the main run. A question uses such a view to hide nodes.
    fn has_single_run(&self) -> bool {
        self.others.is_empty()
    }
}

/// Copies of the compared runs, simulated to the time limit.
struct Preview {
    /// Start time of the comparison.
    since: Instant,
    /// The nodes that are left out of the comparison.
    hidden: Vec<Address>,
    runs: Vec<Session>,
    /// For each run, its first trace record after its scripted actions.
    first_records: Vec<EventId>,
    /// For each run after the first, what it shares with the first.
    shared: Vec<Shared>,
}

impl Preview {
    fn simulate(runs: &[Session], since: Instant, end: Instant, hidden: Vec<Address>) -> Preview {
        let first_records = runs.iter().map(Session::next_record).collect();
        let mut runs = runs.to_vec();
        for run in &mut runs {
            run.advance_to(end, u64::MAX);
        }
        let mut shared = Vec::new();
        for run in &runs[1..] {
            let mut comparison = ComparisonRun::new(run.clone(), hidden.clone(), since);
            comparison.follow(&runs[0], u64::MAX);
            shared.push(comparison.shared);
        }
        Preview { since, hidden, runs, first_records, shared }
    }

    /// Returns the time of the last event before the runs diverge, or `None` if they never do.
    fn last_shared_time(&self) -> Option<Instant> {
        let divergences = self.shared.iter().filter_map(|shared| shared.divergence);
        let mut differs_at = divergences.map(|divergence| divergence.at).min()?;
        // If the exercise hides a node, also stop before that node restarts or resumes. The runs
        // already differ at that moment, even though the node has sent nothing yet.
        for run in &self.runs {
            if let Some(resumed_at) = first_resume_time(run, &self.hidden, self.since) {
                differs_at = differs_at.min(resumed_at);
            }
        }
        let last_shared = self.runs[0]
            .newest_records()
            .find(|record| record.at < differs_at && is_compared(record, &self.hidden))?;
        Some(last_shared.at)
    }
}

/// Creates one run of a `Compare` step: a copy of `base` at its current time, with the settings and
/// actions of `run` applied.
pub(crate) fn create_comparison_run(run: &Run, base: &Session) -> Session {
    // Changed settings apply from time zero, so the run is simulated again. `as_written` turns
    // `base` into a scenario that includes the learner's commands.
    let changed = run.with.as_ref().and_then(|with| overrides::set(&as_written(base), with).ok());
    let mut session = match changed {
        Some(scenario) => Session::new(scenario, base.seed()).in_lesson(),
        None => base.clone(),
    };
    session.advance_to(base.clock(), u64::MAX);
    for action in &run.change {
        apply_scripted_action(&mut session, action);
    }
    session
}

/// Applies one scripted action to a session. Key presses are ignored, because only tasks define key
/// bindings.
pub(crate) fn apply_scripted_action(session: &mut Session, action: &Move) {
    if let Move::Wait(duration) = action {
        session.advance_to(session.clock() + *duration, u64::MAX);
    } else if let Some(command) = command_of(action, &[], None) {
        session.apply(command);
    }
}

impl Tutor {
    /// Returns the runs to display side by side, if any.
    pub fn beside(&self) -> Option<&SideBySideRuns> {
        let comparison = self.compared_runs.as_ref()?;
        // Once a question that hides nodes is answered, the normal view reveals those nodes.
        let is_revealed = comparison.has_single_run() && !self.has_open_question();
        if is_revealed || self.is_free_play() { None } else { Some(comparison) }
    }

    /// Returns whether the learner has yet to answer the current step's question. In an exam, a
    /// question counts as open until its feedback is shown.
    pub fn has_open_question(&self) -> bool {
        if self.is_over() || self.is_free_play() {
            return false;
        }
        let step = self.current_step();
        let has_question = step.question().is_some() || matches!(step, ExerciseStep::Label(_));
        let is_answered = self.is_closed() || self.step_state == StepState::PlayingOutcome;
        has_question && (!is_answered || self.withholds_feedback())
    }

    /// Returns whether the current step asks the learner to predict what will happen next.
    pub fn asks_prediction(&self) -> bool {
        matches!(self.current_step(), ExerciseStep::Predict(_))
    }

    /// Returns the names of the runs, or neutral labels if the names would reveal the answer.
    pub fn names_beside(&self) -> Vec<String> {
        let Some(comparison) = &self.compared_runs else { return Vec::new() };
        // If a node is hidden, a run's name could say what was done to that node.
        let hides_nodes = !comparison.hidden.is_empty();
        let hides_names = hides_nodes && !comparison.has_single_run() && self.has_open_question();
        if !hides_names {
            return comparison.names.iter().map(|name| name.replace('_', " ")).collect();
        }
        match comparison.names.len() {
            2 => vec!["the left run".to_owned(), "the right run".to_owned()],
            count => (1..=count).map(|number| format!("run {number}")).collect(),
        }
    }

    /// Returns whether side-by-side runs are still advancing towards their stop time.
    pub(crate) fn is_comparison_running(&self) -> bool {
        self.compared_runs.as_ref().is_some_and(|comparison| !comparison.has_stopped)
    }

    /// Sets up the side-by-side view, if the step that is being entered uses it.
    pub(super) fn set_up_side_by_side_view(&mut self, session: &mut Session) {
        let step = self.current_step();
        if let ExerciseStep::Compare(compare) = step {
            let compare = compare.clone();
            self.start_comparison(&compare, session);
        } else if let Some(index) = self.exercise.explained_comparison(self.step_index) {
            let comparison_step = &self.exercise.steps()[index];
            self.compared_runs = Some(self.finished_comparison(comparison_step, session.clock()));
        } else if let Some(selector) = step.scene().and_then(|scene| scene.hide.as_ref()) {
            // A question that hides nodes shows its single run without them.
            let names = vec!["what the other nodes observe".to_owned()];
            let hidden = self.hidden_nodes(session, Some(selector));
            self.compared_runs =
                Some(SideBySideRuns::stopped(names, Vec::new(), hidden, session.clock()));
        }
    }

    /// Starts the runs of a comparison step. The first of them replaces `session`.
    fn start_comparison(&mut self, compare: &Compare, session: &mut Session) {
        let since = session.clock();
        let end = since + compare.limit;
        let hidden = self.hidden_nodes(session, compare.hide.as_ref());
        let mut runs: Vec<Session> =
            compare.runs.iter().map(|run| create_comparison_run(run, session)).collect();

        let preview = Preview::simulate(&runs, since, end, hidden.clone());
        let stop = self.comparison_stop_time(&compare.until, &preview);
        self.record_divergences(compare, &preview);

        // Applying a run's scripted actions advances its clock slightly, so the runs' clocks may
        // differ. Take the latest one as the common starting time.
        let common_start = runs.iter().map(Session::clock).max().unwrap_or(since);
        for run in &mut runs {
            run.advance_to(common_start, u64::MAX);
        }
        let early_stop = stop.filter(|stop| *stop < end);
        self.save_side_runs(compare, &runs, preview, early_stop);

        *session = runs.remove(0);
        let others =
            runs.into_iter().map(|run| ComparisonRun::new(run, hidden.clone(), since)).collect();
        self.compared_runs = Some(SideBySideRuns {
            names: compare.runs.iter().map(|run| run.name.clone()).collect(),
            others,
            hidden,
            stop: stop.unwrap_or(end),
            has_stopped: false,
            stop_never_reached: stop.is_none(),
        });
    }

    /// Saves each compared run under its name, so that later steps can search or continue it.
    ///
    /// Searches see the run up to the time limit. A step that continues the run starts where the
    /// playback stopped, which is `early_stop` if that is before the limit.
    fn save_side_runs(
        &mut self,
        compare: &Compare,
        runs: &[Session],
        preview: Preview,
        early_stop: Option<Instant>,
    ) {
        for (index, at_limit) in preview.runs.into_iter().enumerate() {
            let final_state = if let Some(stop) = early_stop {
                let mut run = runs[index].clone();
                run.advance_to(stop, u64::MAX);
                run
            } else {
                at_limit.clone()
            };
            let side_run = SideRun {
                final_state,
                session: at_limit,
                since: (preview.first_records[index], preview.since),
                named_events: self.current_run_events.clone(),
            };
            self.side_runs.insert(compare.runs[index].name.clone(), side_run);
        }
    }

    fn hidden_nodes(&self, session: &Session, selector: Option<&NodeRef>) -> Vec<Address> {
        let Some(selector) = selector else { return Vec::new() };
        let context = self.predicate_context(session);
        let nodes = session.snapshot().nodes.into_iter().map(|node| node.address);
        nodes.filter(|node| context.matches_node(selector, Some(*node))).collect()
    }

    /// Returns a view of the final state of a `Compare` step's runs, for the step that explains
    /// them.
    fn finished_comparison(&self, comparison_step: &ExerciseStep, now: Instant) -> SideBySideRuns {
        let names: Vec<String> = comparison_step.compared_runs().map(str::to_owned).collect();
        let others = names
            .iter()
            .skip(1)
            .filter_map(|name| self.side_runs.get(name))
            .map(|run| ComparisonRun::new(run.final_state.clone(), Vec::new(), now))
            .collect();
        SideBySideRuns::stopped(names, others, Vec::new(), now)
    }

    /// Returns the time at which the compared runs must stop, or `None` if `until` never holds.
    fn comparison_stop_time(&self, until: &Predicate, preview: &Preview) -> Option<Instant> {
        match until {
            // Stop before the first event that differs between the runs, because showing it could
            // give away the answer.
            Predicate::Diverged => preview.last_shared_time(),
            Predicate::Passed(duration) => Some(preview.since + *duration),
            _ => {
                let runs = preview.runs.iter().zip(&preview.first_records);
                let matches = runs.filter_map(|(run, first_record)| {
                    until.holds(&self.predicate_context(run).since(*first_record, preview.since))
                });
                matches.map(|found| found.at).min()
            }
        }
    }

    /// Records where the compared runs diverge, as named events that later exercise steps can refer
    /// to.
    ///
    /// For each run except the first, the event has the run's name and marks where it diverges from
    /// the first run. The earliest divergence is also recorded under the first run's name and under
    /// the name of the `Compare` step.
    fn record_divergences(&mut self, compare: &Compare, preview: &Preview) {
        let end = preview.runs.iter().map(Session::clock).min().unwrap_or_default();
        let events: Vec<Match> =
            preview.shared.iter().map(|shared| divergence_event(shared, end)).collect();
        for (run, event) in compare.runs[1..].iter().zip(&events) {
            self.named_events.insert(run.name.clone(), event.clone());
        }
        if let Some(earliest) = events.iter().min_by_key(|event| event.at) {
            self.named_events.insert(compare.runs[0].name.clone(), earliest.clone());
            self.named_events.insert(compare.name.clone(), earliest.clone());
        }
    }

    /// Advances all compared runs in lockstep towards `target`. Returns `false` if `moves_max`
    /// simulation steps were not enough.
    pub(super) fn advance_compared_runs(
        &mut self,
        session: &mut Session,
        target: Instant,
        moves_max: u64,
    ) -> bool {
        let Some(comparison) = &mut self.compared_runs else { return true };
        let target = target.min(comparison.stop);
        let mut arrived = session.advance_to(target, moves_max);
        for run in &mut comparison.others {
            arrived &= run.follow(session, moves_max);
        }
        if arrived && session.clock() >= comparison.stop {
            comparison.has_stopped = true;
            // A step with a question stays open, because the learner has yet to answer it.
            if comparison.stop_never_reached {
                self.step_state = StepState::EventMissed;
            } else if self.current_step().question().is_none() {
                self.step_state = StepState::Complete;
            }
        }
        arrived
    }
}

/// Returns the first time after `since` at which one of `nodes` resumes or restarts.
fn first_resume_time(run: &Session, nodes: &[Address], since: Instant) -> Option<Instant> {
    let newest_first = run.newest_records().take_while(|record| record.at > since);
    let resumptions = newest_first.filter(|record| {
        record.what == EventKind::StateChanged(ProcessState::Up)
            && record.who.is_some_and(|node| nodes.contains(&node))
    });
    resumptions.last().map(|record| record.at)
}

/// Describes where a run diverges from the first run, as an event whose count is the number of
/// events that they share. If they never diverge, its time is `end`.
fn divergence_event(shared: &Shared, end: Instant) -> Match {
    let event = if let Some(divergence) = shared.divergence {
        let [in_first_run, _] = divergence.records;
        Match::new(in_first_run.unwrap_or_default(), divergence.at, "the runs diverge".to_owned())
    } else {
        Match::new(EventId::default(), end, "the runs never diverge".to_owned())
    };
    Match { count: shared.events, ..event }
}
