//! Side-by-side comparison of runs. Each run starts at the same time with its own change, and all
//! advance in lockstep.

use super::run_control::command_of;
use super::{StepState, Tutor};
use crate::lab::scenario::overrides;
use crate::lab::session::lockstep_comparison::{Divergence, Shared, is_lived};
use crate::lab::session::scenario_variant::as_written;
use crate::lab::{ComparisonRun, Session};
use crate::lessons::conditions::predicate::{Predicate, Who};
use crate::lessons::conditions::{Match, PredicateContext, SideRun};
use crate::lessons::format::side_runs::{Compare, Run};
use crate::lessons::format::{LessonStep, Move};
use crate::sim::{Address, EventId, EventKind, Instant, ProcessState, Record};

/// The state of a side-by-side comparison of runs. The first run is the main session and is not
/// stored here.
#[derive(Clone, Debug)]
pub struct Beside {
    /// The names of all compared runs, including the first (the main session).
    pub names: Vec<String>,
    /// The compared runs other than the first, which is the main session.
    pub others: Vec<ComparisonRun>,
    /// The nodes that are hidden from the learner.
    pub hidden: Vec<Address>,
    /// Start time of the comparison.
    pub since: Instant,
    /// Time at which the runs stop.
    pub stop: Instant,
    /// Number of events that all runs share.
    shared_events: u32,
    /// Whether the runs stop just before the first event that differs.
    stops_at_divergence: bool,
    /// Whether the runs have reached their stop time.
    pub(super) has_stopped: bool,
    /// Whether the comparison's stop condition is never met within its time limit.
    stop_never_reached: bool,
}

impl Beside {
    /// Returns a sentence that says up to what time the compared runs are identical.
    pub fn told(&self, now: Instant) -> String {
        if self.has_stopped && self.stops_at_divergence {
            return format!("The runs are identical: {} events.", self.shared_events);
        }
        let events =
            self.others.iter().map(|comparison| comparison.shared.events).min().unwrap_or_default();
        let parting = self.others.iter().filter_map(|comparison| comparison.shared.parting);
        match parting.map(|parting| parting.at).filter(|at| *at < now).min() {
            // Return an empty string if the runs have no events in common, which happens when their
            // settings differ.
            _ if events == 0 => String::new(),
            Some(at) => format!("The runs are the same until {at}."),
            None => "The runs are the same so far.".to_owned(),
        }
    }
}

/// Creates one run of a `Compare` step: a copy of `base` at its current time, with the settings and
/// actions of `run` applied.
pub(crate) fn create_comparison_run(run: &Run, base: &Session) -> Session {
    let changed = run.with.as_ref().and_then(|with| overrides::set(&as_written(base), with).ok());
    let mut session = match changed {
        Some(scenario) => Session::new(scenario, base.seed()).in_lesson(),
        None => base.clone(),
    };
    session.advance_to(base.clock(), u64::MAX);
    run.change.iter().for_each(|change| apply_scripted_action(&mut session, change));
    session
}

/// Applies one scripted action to a session. Key presses are ignored, because only tasks define key
/// bindings.
pub(crate) fn apply_scripted_action(session: &mut Session, change: &Move) {
    match change {
        Move::Wait(span) => {
            session.advance_to(session.clock() + *span, u64::MAX);
        }
        other => drop(command_of(other, &[], None).map(|command| session.apply(command))),
    }
}

impl Tutor {
    /// Returns the runs to display side by side, if any.
    pub fn beside(&self) -> Option<&Beside> {
        // A question that hides nodes uses the side-by-side view with only one run. Once the
        // question is answered, return `None`, so that the normal view reveals those nodes.
        let is_revealed = |beside: &Beside| beside.others.is_empty() && !self.asks();
        self.compared_runs
            .as_ref()
            .filter(|beside| self.saved_run.is_none() && !is_revealed(beside))
    }

    /// Returns whether the current lesson step has a question that the learner has yet to answer.
    /// Until they do, the screen hides the correctness checkers' verdicts, which could reveal the
    /// answer.
    pub fn asks(&self) -> bool {
        let is_open = !matches!(
            self.step_state,
            StepState::PlayingOutcome | StepState::Complete | StepState::EventMissed
        );
        let is_open = is_open || self.withholds_feedback();
        let is_open = is_open && !self.is_over() && self.saved_run.is_none();
        is_open
            && (self.current_step().asked().is_some()
                || matches!(self.current_step(), LessonStep::Label(_)))
    }

    /// Returns whether the current step asks the learner to predict what will happen next.
    pub(crate) fn asks_prediction(&self) -> bool {
        matches!(self.current_step(), LessonStep::Predict(_))
    }

    /// Returns whether the names of the compared runs must be hidden, because they would reveal the
    /// answer to the open question.
    fn hides_run_names(&self, beside: &Beside) -> bool {
        !beside.hidden.is_empty() && self.asks()
    }

    /// Describes how long the side-by-side runs were identical. Returns an empty string while a
    /// question is open.
    pub fn told_beside(&self, now: Instant) -> String {
        let beside = self.compared_runs.as_ref().filter(|_| !self.asks());
        beside.map_or_else(String::new, |beside| beside.told(now))
    }

    /// Returns the names of the runs, or neutral labels if the names would reveal the answer.
    pub fn names_beside(&self) -> Vec<String> {
        let Some(beside) = &self.compared_runs else { return Vec::new() };
        if !self.hides_run_names(beside) || beside.others.is_empty() {
            return beside.names.iter().map(|name| name.replace('_', " ")).collect();
        }
        match beside.names.len() {
            2 => vec!["the left run".to_owned(), "the right run".to_owned()],
            count => (1..=count).map(|number| format!("run {number}")).collect(),
        }
    }

    /// Returns whether side-by-side runs are still advancing towards their stop time.
    pub(crate) fn is_comparison_running(&self) -> bool {
        self.compared_runs.as_ref().is_some_and(|beside| !beside.has_stopped)
    }

    /// Starts the runs of a comparison step. Each is first simulated ahead to find where the runs
    /// diverge and where they must stop.
    pub(crate) fn start_comparison(&mut self, session: &mut Session) {
        let LessonStep::Compare(compare) = self.current_step() else {
            return self.show_earlier_runs(session);
        };
        let (compare, since) = (compare.clone(), session.clock());
        let mut runs: Vec<Session> =
            compare.runs.iter().map(|run| create_comparison_run(run, session)).collect();
        // Applying a run's scripted actions advances its clock slightly, so the runs' clocks may
        // differ. Take the latest one as the common starting time.
        let clock = runs.iter().map(Session::clock).max().unwrap_or(since);
        let hidden = self.hidden_nodes(session, compare.hide.as_ref());
        let end = since + compare.limit;
        let begun: Vec<EventId> = runs.iter().map(Session::next_record).collect();
        let mut ahead = runs.clone();
        for run in &mut ahead {
            run.advance_to(end, u64::MAX);
        }
        let shared: Vec<Shared> = ahead[1..]
            .iter()
            .map(|run| {
                let mut comparison = ComparisonRun::new(run.clone(), hidden.clone(), since);
                comparison.follow(&ahead[0], u64::MAX);
                comparison.shared
            })
            .collect();
        let stop = self.comparison_stop_time(&compare, since, (&ahead, &begun), &shared, &hidden);
        self.record_divergences(&compare, &ahead, &shared);
        let begun = begun.into_iter().map(|record| (record, since));
        let ahead = runs.iter_mut().zip(ahead).zip(begun);
        for (run, ((session, ahead), since)) in compare.runs.iter().zip(ahead) {
            session.advance_to(clock, u64::MAX);
            let stop = stop.filter(|stop| *stop < end);
            let final_state = stop.map_or_else(
                || ahead.clone(),
                |stop| {
                    let mut final_state = session.clone();
                    final_state.advance_to(stop, u64::MAX);
                    final_state
                },
            );
            let side_run = SideRun {
                final_state,
                session: ahead,
                since,
                marks: self.current_run_marks.clone(),
            };
            self.side_runs.insert(run.name.clone(), side_run);
        }
        *session = runs.remove(0);
        let others =
            runs.into_iter().map(|run| ComparisonRun::new(run, hidden.clone(), since)).collect();
        self.compared_runs = Some(Beside {
            names: compare.runs.iter().map(|run| run.name.clone()).collect(),
            others,
            hidden,
            since,
            stop: stop.unwrap_or(end),
            shared_events: shared.iter().map(|shared| shared.events).min().unwrap_or_default(),
            stops_at_divergence: compare.until == Predicate::Parts,
            has_stopped: false,
            stop_never_reached: stop.is_none(),
        });
    }

    fn hidden_nodes(&self, session: &Session, who: Option<&Who>) -> Vec<Address> {
        let look = self.predicate_context(session);
        let nodes = session.scene().nodes.into_iter().map(|node| node.address);
        nodes.filter(|node| who.is_some_and(|who| look.matches_node(who, Some(*node)))).collect()
    }

    /// Sets up the side-by-side view for a lesson step other than `Compare`. Two kinds of step use
    /// it. An `Explain` step after a comparison shows the final state of the compared runs. A
    /// question that hides nodes uses it to show a single run without them.
    fn show_earlier_runs(&mut self, session: &Session) {
        let compared =
            self.lesson.explained_comparison(self.step_index).map(|at| &self.lesson.beats[at]);
        let hidden = self.current_step().scene().and_then(|scene| scene.hide.as_ref());
        let (names, others, hidden) = match (compared, hidden) {
            (Some(LessonStep::Compare(compare)), _) => {
                let stood =
                    |run: &Run| self.side_runs.get(&run.name).map(|run| run.final_state.clone());
                let others = compare.runs.iter().skip(1).filter_map(stood);
                let comparison = |run| ComparisonRun::new(run, Vec::new(), session.clock());
                let names = compare.runs.iter().map(|run| run.name.clone()).collect();
                (names, others.map(comparison).collect(), Vec::new())
            }
            (_, Some(who)) => {
                let names = vec!["what the other nodes observe".to_owned()];
                (names, Vec::new(), self.hidden_nodes(session, Some(who)))
            }
            _ => return,
        };
        let (since, stop) = (session.clock(), session.clock());
        let (shared_events, stops_at_divergence, has_stopped, stop_never_reached) =
            (0, false, true, false);
        self.compared_runs = Some(Beside {
            names,
            others,
            hidden,
            since,
            stop,
            shared_events,
            stops_at_divergence,
            has_stopped,
            stop_never_reached,
        });
    }

    /// Returns the time at which the compared runs must stop, or `None` if the `until` condition of
    /// `compare` is never met.
    fn comparison_stop_time(
        &self,
        compare: &Compare,
        since: Instant,
        (runs, begun): (&[Session], &[EventId]),
        shared: &[Shared],
        hidden: &[Address],
    ) -> Option<Instant> {
        match &compare.until {
            // Stop before the first event that differs between the runs, because showing it could
            // give away the answer.
            Predicate::Parts => {
                let parts = earliest_divergence(shared)?.at;
                // If the lesson hides a node, also stop before that node restarts or resumes. The
                // runs already differ at that moment, even though the node has sent nothing yet.
                let wakes =
                    runs.iter().filter_map(|run| first_resume_time(run, hidden, since)).min();
                let until = wakes.unwrap_or(parts).min(parts);
                let mut before = runs[0].newest_records().filter(|record| record.at < until);
                before.find(|record| is_lived(record, hidden)).map(|record| record.at)
            }
            Predicate::Passed(span) => Some(since + *span),
            until => {
                let found = runs.iter().zip(begun).filter_map(|(run, from)| {
                    let look = PredicateContext::new(run)
                        .with(&self.current_run_marks)
                        .beside(&self.side_runs);
                    until.holds(&look.since(*from, since))
                });
                found.map(|found| found.at).min()
            }
        }
    }

    /// Records where the compared runs diverge, as named events that later lesson steps can refer
    /// to.
    ///
    /// For each run except the first, the event has the run's name and marks where it diverges from
    /// the first run. The earliest divergence is also recorded under the first run's name and under
    /// the name of the `Compare` step.
    fn record_divergences(&mut self, compare: &Compare, runs: &[Session], shared: &[Shared]) {
        let until = runs.iter().map(Session::clock).min().unwrap_or_default();
        let told = |shared: &Shared| {
            let parting = shared.parting;
            let at = parting.map_or(until, |parting| parting.at);
            let record = parting.and_then(|parting| parting.records[0]).unwrap_or_default();
            let text = parting.map_or("the runs never diverge", |_| "the runs diverge").to_owned();
            Match { record, at, who: None, term: None, text, took: None, count: shared.events }
        };
        let all = shared.iter().min_by_key(|shared| shared.parting.map_or(until, |p| p.at));
        let own = compare.runs.iter().skip(1).map(|run| &run.name).zip(shared);
        let first = compare.runs.first().map(|run| &run.name).zip(all);
        for (name, shared) in own.chain(first).chain(all.map(|all| (&compare.name, all))) {
            self.named_events.insert(name.clone(), told(shared));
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
        let Some(beside) = &mut self.compared_runs else { return true };
        let target = target.min(beside.stop);
        let mut arrived = session.advance_to(target, moves_max);
        for comparison in &mut beside.others {
            arrived &= comparison.follow(session, moves_max);
        }
        if arrived && session.clock() >= beside.stop {
            beside.has_stopped = true;
            let is_missed = beside.stop_never_reached;
            if is_missed || self.current_step().asked().is_none() {
                self.step_state =
                    if is_missed { StepState::EventMissed } else { StepState::Complete };
            }
        }
        arrived
    }
}

/// Returns the first time after `since` at which one of `nodes` resumes or restarts.
fn first_resume_time(run: &Session, nodes: &[Address], since: Instant) -> Option<Instant> {
    let wakes = |record: &&Record| {
        record.what == EventKind::Life(ProcessState::Up)
            && record.who.is_some_and(|who| nodes.contains(&who))
    };
    let new = run.newest_records().take_while(|record| record.at > since);
    new.filter(wakes).last().map(|record| record.at)
}

/// Returns the earliest point at which any compared run diverges from the first run.
fn earliest_divergence(shared: &[Shared]) -> Option<Divergence> {
    shared.iter().filter_map(|shared| shared.parting).min_by_key(|parting| parting.at)
}
