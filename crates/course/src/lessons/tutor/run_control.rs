//! Controls the simulation during an exercise: permits user commands, advances time, and detects
//! when an exercise step is complete.
//!
//! The UI calls [`Tutor::apply`] for each command and [`Tutor::advance`] to let time pass. Both end
//! in [`Tutor::judge`] when they may have completed a task (`Do`) or a `Watch` step. In *free play*
//! the learner has left the exercise, so every command is allowed and nothing is judged.
//!
//! `Session::in_past` means that the learner has rewound the run to look at earlier events. A step
//! never completes there.

use faultlab_lab::{FaultStatus, RunCommand, Session};
use faultlab_protocols::faults::{self, FaultSpec, Target};
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, FaultId, Instant, ProtocolEvent, Record, Span,
};

use super::{StepState, Tutor};
use crate::lessons::conditions::predicate::Predicate;
use crate::lessons::format::{ExerciseStep, Key, Move, Task};

/// Simulated time allowed for a task's goal to be met after the last action of a solution.
pub(crate) const GRACE: Span = Span::secs(10);
/// The longest fault whose end the tutor waits for when it simulates ahead.
const FAULT_WAIT_MAX: Span = Span::secs(60);

impl Tutor {
    /// The same as [`Tutor::is_clock_running`].
    pub fn is_clock_running(&self) -> bool {
        if self.is_free_play() {
            return true;
        }
        if self.is_finished {
            return false;
        }
        match (self.current_step(), self.step_state) {
            (_, StepState::PlayingOutcome) | (ExerciseStep::Watch(_), StepState::Open) => true,
            (ExerciseStep::Do(_), StepState::Open) => self.has_acted,
            (_, StepState::Open) => self.is_comparison_running(),
            _ => false,
        }
    }

    /// If the current question's run keeps playing after the answer to show the outcome, returns
    /// the time at which it stops.
    pub(crate) fn outcome_time(&self) -> Option<Instant> {
        self.current_step().scene()?.until.map(|until| Instant(until.0))
    }

    /// Returns the simulated time at which the current exercise step will complete if the learner
    /// does nothing more.
    pub fn due(&self) -> Option<Instant> {
        if self.is_free_play() || !self.is_clock_running() {
            return None;
        }
        if self.step_state == StepState::PlayingOutcome
            && let Some(end) = self.outcome_time()
        {
            return Some(end);
        }
        match &self.compared_runs {
            Some(comparison) if !comparison.has_stopped => Some(comparison.stop),
            _ => self.completes_at,
        }
    }

    /// Returns the node that the UI should select when the current task starts, if the exercise
    /// names one.
    pub fn selects(&self, session: &Session) -> Option<Address> {
        let ExerciseStep::Do(Task { select: Some(who), .. }) = self.current_step() else {
            return None;
        };
        let context = self.predicate_context(session);
        let mut nodes = session.snapshot().nodes.into_iter().map(|node| node.address);
        nodes.find(|node| context.matches_node(who, Some(*node)))
    }

    /// Returns the predicate that completes the current exercise step, if it has one.
    fn completion_predicate(&self) -> Option<&Predicate> {
        match self.current_step() {
            ExerciseStep::Do(task) => Some(&task.goal),
            ExerciseStep::Watch(watch) => Some(&watch.until),
            _ => None,
        }
    }

    /// Simulates a copy of the run ahead to find when the current exercise step will complete, and
    /// stores that time in `completes_at`.
    pub(super) fn simulate_ahead(&mut self, session: &Session) {
        self.completes_at = None;
        if !self.simulates_ahead {
            return;
        }
        // Nothing is about to happen while the clock is stopped or the run is rewound.
        if !self.is_clock_running() || session.in_past() {
            return;
        }
        // The stop time of a comparison is known already.
        if self.is_comparison_running() {
            return;
        }
        let end = match self.current_step() {
            ExerciseStep::Watch(watch) => self.step_start_snapshot().clock() + watch.limit,
            _ => self.goal_deadline(session),
        };
        let mut tutor = self.clone();
        let mut ahead = session.clone();
        tutor.advance(&mut ahead, end, u64::MAX);
        self.completes_at = tutor.is_closed().then(|| ahead.clock());
    }

    /// Returns the time by which the commands so far have to meet the goal of the current task.
    pub(super) fn goal_deadline(&self, session: &Session) -> Instant {
        session.clock() + self.longest_fault(session) + GRACE
    }

    /// Returns how long the longest temporary fault of the current task lasts. A goal may need its
    /// end, such as the restart after a crash.
    fn longest_fault(&self, session: &Session) -> Span {
        let commands = self.commands_in_step(session);
        let durations = commands.iter().filter_map(|(_, command)| match command {
            RunCommand::Inject { fault: FaultSpec::CrashRecovery { down, .. }, .. } => Some(*down),
            RunCommand::Inject { fault: FaultSpec::Pause { lasts, .. }, heal_after } => {
                lasts.or(*heal_after)
            }
            RunCommand::Inject { heal_after, .. } => *heal_after,
            _ => None,
        });
        durations.max().unwrap_or_default().min(FAULT_WAIT_MAX)
    }

    /// Restarts the current task and completes it with the solution at index `solution`.
    ///
    /// # Errors
    /// Fails if the step is not a task or the solution does not meet the goal.
    pub fn show(&mut self, session: &mut Session, solution: usize) -> Result<(), &'static str> {
        let ExerciseStep::Do(task) = self.current_step() else {
            return Err("this step isn't a task");
        };
        let actions = solution_of(task, solution).to_vec();
        let keys = task.keys.clone();
        self.rewind_to_step(session, self.step_index)?;
        self.is_reference_run = true;

        let selected = self.selects(session);
        for action in actions {
            if let Move::Wait(duration) = action {
                let end = session.clock() + duration;
                self.advance_until_complete(session, end, u64::MAX);
            } else if let Some(command) = command_of(&action, &keys, selected) {
                // Ignore errors. The tutor rejects further commands once the task's goal is met,
                // and by then they are not needed.
                let _ = self.execute_command(session, command);
            }
        }

        let end = session.clock() + GRACE;
        self.advance_until_complete(session, end, u64::MAX);
        if self.step_state == StepState::Complete {
            Ok(())
        } else {
            Err("the solution did not complete the task")
        }
    }

    /// Restarts the current task and completes it with its first solution.
    pub(super) fn show_first_solution(
        &mut self,
        session: &mut Session,
    ) -> Result<(), &'static str> {
        self.show(session, 0)
    }

    /// Checks whether user commands are currently allowed.
    ///
    /// # Errors
    /// Returns a message for the learner if they are not.
    pub(crate) fn may_act(&self, session: &Session) -> Result<(), &'static str> {
        if self.is_free_play() {
            return Ok(());
        }
        if self.is_finished {
            return Err("the lesson is over; F continues this run in the lab");
        }
        match self.current_step() {
            ExerciseStep::Do(_) => self.may_act_in_task(session),
            ExerciseStep::Predict(_) => Err(match self.step_state {
                StepState::AwaitingConfidence(_) => {
                    "say how sure you are before you inject a fault"
                }
                _ => "make a prediction before you inject a fault",
            }),
            _ => Err(self.why_no_commands()),
        }
    }

    fn may_act_in_task(&self, session: &Session) -> Result<(), &'static str> {
        if self.step_state != StepState::Open {
            return Err("the task is done; Enter continues");
        }
        let task_start = self.step_start_snapshot().position();
        if session.in_past() && session.position().steps < task_start.steps {
            return Err("this is before the task began; End returns to the present");
        }
        if self.faults_left(session) == Some(0) {
            return Err("you have used all the faults allowed; r restarts the task");
        }
        Ok(())
    }

    /// Says why a step that is neither a task nor a prediction accepts no commands.
    fn why_no_commands(&self) -> &'static str {
        let is_watching = matches!(self.current_step(), ExerciseStep::Watch(_))
            && self.step_state == StepState::Open;
        let is_playing = is_watching
            || self.step_state == StepState::PlayingOutcome
            || self.is_comparison_running();
        if is_playing {
            "let this step finish first"
        } else if self.withholds_feedback() {
            "there are no faults to inject in an exam"
        } else {
            "no task yet; F leaves the lesson to play freely"
        }
    }

    /// Returns how many more faults the learner may inject in the current task, or `None` if there
    /// is no limit.
    pub fn faults_left(&self, session: &Session) -> Option<u32> {
        let ExerciseStep::Do(Task { faults: Some(limit), .. }) = self.current_step() else {
            return None;
        };
        let task_start = self.step_start_snapshot().clock();
        let injections = session.commands().iter().filter(|(at, command)| {
            *at > task_start && matches!(command, RunCommand::Inject { .. })
        });
        Some(limit.saturating_sub(injections.count() as u32))
    }

    /// Applies a user command to the run. Returns the ID of the injected fault, if any.
    ///
    /// # Errors
    /// Returns a message for the learner if the command is not allowed or repeats an unhealed
    /// fault.
    pub fn apply(
        &mut self,
        session: &mut Session,
        command: RunCommand,
    ) -> Result<Option<FaultId>, &'static str> {
        let command = match self.current_step() {
            ExerciseStep::Do(task) if !self.is_free_play() => {
                apply_key_overrides(command, &task.keys)
            }
            _ => command,
        };
        if self.is_duplicate_fault(session, &command) {
            return Err("that's already done: watch the result");
        }
        let fault = self.execute_command(session, command)?;
        self.simulate_ahead(session);
        Ok(fault)
    }

    /// Returns whether `command` would inject a fault that is already present, which is treated as
    /// an accidental repeated key press. Tasks that limit the number of faults allow repeats.
    fn is_duplicate_fault(&self, session: &Session, command: &RunCommand) -> bool {
        let RunCommand::Inject { fault: new_fault, .. } = command else { return false };
        let is_unlimited_task =
            matches!(self.current_step(), ExerciseStep::Do(Task { faults: None, .. }));
        // Before the learner's first action in this task, a command cannot be a repeated press.
        if !is_unlimited_task || self.is_free_play() || !self.has_acted {
            return false;
        }
        let faults = session.faults();
        faults
            .iter()
            .any(|(fault, status)| fault.spec == *new_fault && *status != FaultStatus::Healed)
    }

    /// Returns whether every solution of the current task injects a fault.
    fn needs_fault(&self) -> bool {
        let ExerciseStep::Do(task) = self.current_step() else { return false };
        let is_injection =
            |action: &Move| matches!(action, Move::Inject(_) | Move::For(..) | Move::Press(_));
        task.solutions.iter().all(|solution| solution.iter().any(is_injection))
    }

    /// Applies a command to the run if that is allowed, and checks whether it completes the task.
    pub(super) fn execute_command(
        &mut self,
        session: &mut Session,
        command: RunCommand,
    ) -> Result<Option<FaultId>, &'static str> {
        self.may_act(session)?;
        // A mechanism that is switched on in preparation for a fault must not start the clock.
        let is_preparation = matches!(command, RunCommand::Set { .. }) && self.needs_fault();
        let fault = session.apply(command);
        if !is_preparation {
            self.has_acted = true;
        }
        self.judge(session);
        Ok(fault)
    }

    /// Advances the run to `target` in at most `moves_max` simulation steps, stopping early if the
    /// exercise step completes. Returns `false` if more simulation steps are needed.
    pub fn advance(&mut self, session: &mut Session, target: Instant, moves_max: u64) -> bool {
        if self.is_free_play() {
            return session.advance_to(target, moves_max);
        }
        if !self.is_clock_running() {
            return true;
        }
        if self.step_state == StepState::PlayingOutcome
            && let Some(end) = self.outcome_time()
        {
            let arrived = session.advance_to(target.min(end), moves_max);
            if arrived && session.clock() >= end {
                self.step_state = StepState::Complete;
            }
            return arrived;
        }
        if self.is_comparison_running() {
            return self.advance_compared_runs(session, target, moves_max);
        }
        self.advance_until_complete(session, target, moves_max)
    }

    /// Advances the run to `target`, or until the exercise step completes. Unlike `advance`, it
    /// does so even if the clock is stopped. Returns `false` if `moves_max` steps were not enough.
    pub(super) fn advance_until_complete(
        &mut self,
        session: &mut Session,
        target: Instant,
        moves_max: u64,
    ) -> bool {
        let target = match self.current_step() {
            ExerciseStep::Watch(watch) => {
                target.min(self.step_start_snapshot().clock() + watch.limit)
            }
            _ => target,
        };
        // The exercise step's goal may already hold, so `needs_first_check` forces one check, at
        // the first event that is not a message, timer or disk write. After that, the goal is
        // checked only after events that can affect it.
        let mut needs_first_check = true;
        for _ in 0..moves_max {
            let first_new_record = session.next_record();
            let arrived = session.advance_to(target, 1);
            if !session.in_past()
                && self.may_affect_condition(session, first_new_record, needs_first_check)
            {
                needs_first_check = false;
                self.judge(session);
            }
            if arrived {
                self.judge(session);
                self.end_watch_if_timed_out(session);
            }
            if arrived || self.step_state != StepState::Open {
                return true;
            }
        }
        false
    }

    /// Returns whether the trace records since `first_new_record` may have completed the current
    /// exercise step. Messages, timers and disk writes are ignored, unless the step's predicate
    /// must be checked after every simulation step.
    fn may_affect_condition(
        &self,
        session: &Session,
        first_new_record: EventId,
        needs_first_check: bool,
    ) -> bool {
        let Some(condition) = self.completion_predicate() else { return false };
        if needs_check_at_every_step(condition) {
            return true;
        }
        let new_ids = (first_new_record.0..session.next_record().0).map(EventId);
        new_ids.map(|id| session.record(id)).any(|record| match record {
            Some(record) if is_routine(record) => false,
            Some(record) => needs_first_check || is_affected_by(condition, &record.what),
            // The record is no longer in memory, so it could have been anything.
            None => true,
        })
    }

    /// Completes the current exercise step if its goal or stop condition holds. Call this after
    /// changing the session directly.
    pub fn judge(&mut self, session: &Session) {
        if self.step_state != StepState::Open || self.is_free_play() || session.in_past() {
            return;
        }
        let Some(condition) = self.completion_predicate() else { return };
        if let Some(found) = condition.counted(&self.step_context(session)) {
            self.record_event(self.current_step().name().to_owned(), found);
            self.step_state = StepState::Complete;
        }
    }

    /// Marks a `Watch` step's event as missed if the step's time limit has passed.
    fn end_watch_if_timed_out(&mut self, session: &Session) {
        if let ExerciseStep::Watch(watch) = self.current_step()
            && self.step_state == StepState::Open
            && session.clock() >= self.step_start_snapshot().clock() + watch.limit
        {
            self.step_state = StepState::EventMissed;
        }
    }
}

/// Returns whether a record is a high-volume message, timer or disk event.
const fn is_routine(record: &Record) -> bool {
    matches!(
        record.what,
        EventKind::Sent { .. }
            | EventKind::Delivered { .. }
            | EventKind::Dropped { .. }
            | EventKind::Fired { .. }
            | EventKind::Saved { .. }
            | EventKind::Synced { .. }
    )
}

/// Returns whether `event` can make `predicate` true. Callers use this to avoid evaluating
/// the predicate, which scans the run, after every event.
fn is_affected_by(predicate: &Predicate, event: &EventKind) -> bool {
    match predicate {
        Predicate::Abandoned => matches!(event, EventKind::Client(ClientReport::Abandoned { .. })),
        Predicate::HealthReported { .. } => {
            matches!(event, EventKind::Client(ClientReport::HealthChanged { .. }))
        }
        Predicate::Answered { .. } | Predicate::Slowest => {
            matches!(event, EventKind::Client(ClientReport::Returned { .. }))
        }
        Predicate::Decided(_) => matches!(event, EventKind::Noted(ProtocolEvent::Decided { .. })),
        Predicate::All(parts) | Predicate::Any(parts) => {
            parts.iter().any(|part| is_affected_by(part, event))
        }
        Predicate::After(_, part) => is_affected_by(part, event),
        _ => true,
    }
}

/// Returns whether `predicate` must be checked after every simulation step, because even a routine
/// message or the passage of time can make it true.
fn needs_check_at_every_step(predicate: &Predicate) -> bool {
    matches!(
        predicate,
        Predicate::Passed(_)
            | Predicate::Received { .. }
            | Predicate::Stage { .. }
            | Predicate::Fault { .. }
            | Predicate::Not(_)
    ) || predicate.children().iter().any(needs_check_at_every_step)
}

/// Returns the solution with this index, or the last one if the index is out of range.
fn solution_of(task: &Task, solution: usize) -> &[Move] {
    task.solutions.get(solution).or(task.solutions.last()).map_or(&[], Vec::as_slice)
}

/// Converts a scripted action from an exercise file to a user command, resolving key presses with
/// `keys` and the selected node. Returns `None` for a wait or an unknown key.
pub(super) fn command_of(
    action: &Move,
    keys: &[Key],
    selected: Option<Address>,
) -> Option<RunCommand> {
    Some(match action.clone() {
        Move::Inject(fault) => RunCommand::Inject { fault, heal_after: None },
        Move::For(span, fault) => RunCommand::Inject { fault, heal_after: Some(span) },
        Move::Press(pressed) => {
            let key = keys.iter().find(|key| key.key == pressed)?;
            key.command(selected.map(Target::Node).as_ref())
        }
        Move::Heal(fault) => RunCommand::Heal(fault),
        Move::Set { switch, on } => RunCommand::Set { switch, on },
        Move::Wait(_) => return None,
    })
}

/// Applies a task's custom key bindings (`keys`) to a user command. If `command` injects a fault
/// whose key the task has rebound, returns a command that injects the task's fault instead.
/// Otherwise returns `command` unchanged.
fn apply_key_overrides(command: RunCommand, keys: &[Key]) -> RunCommand {
    // A command that already specifies when to heal its fault is left as it is.
    let RunCommand::Inject { fault, heal_after: None } = &command else { return command };
    let Some(key) = keys.iter().find(|key| key_injects(&key.key, fault)) else { return command };
    key.command(fault.target())
}

/// Returns whether `key`, such as `4s`, is the default key sequence that injects this kind of
/// fault.
fn key_injects(key: &str, fault: &FaultSpec) -> bool {
    let variant = faults::variant(fault);
    let is_digit_of_class = faults::FAULTS.iter().any(|class| {
        key.starts_with(class.digit)
            && class.variants.iter().any(|other| other.name == variant.name)
    });
    // The digit selects the fault's class, and the letter, if there is one, its variant.
    is_digit_of_class && key.chars().nth(1).is_none_or(|letter| letter == variant.letter)
}
