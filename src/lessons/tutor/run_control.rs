//! Controls the simulation during a lesson: permits user commands, advances time, and detects when
//! a lesson step is complete.

use super::{StepState, Tutor};
use crate::faults::{FaultSpec, Target};
use crate::lab::{Fault, RunCommand, Session};
use crate::lessons::conditions::predicate::Predicate;
use crate::lessons::format::{Key, LessonStep, Move, Task};
use crate::lessons::progress::checkpoint::Step;
use crate::sim::{
    Address, ClientReport, EventId, EventKind, FaultId, Instant, ProtocolEvent, Record, Span,
};
use crate::{faults, lab};

/// Simulated time allowed for a task's goal to be met after the last action of a solution.
pub const GRACE: Span = Span::secs(10);
/// The longest fault whose end the tutor waits for when it simulates ahead.
const FAULT_WAIT_MAX: Span = Span::secs(60);

impl Tutor {
    /// Returns whether virtual time may advance. During a task, it is stopped until the learner
    /// acts.
    pub fn runs(&self) -> bool {
        let waits = match self.current_step() {
            LessonStep::Do(_) => self.acted,
            LessonStep::Watch(_) => true,
            _ => self.is_comparison_running(),
        };
        let goes_on = self.step_state == StepState::PlayingOutcome
            || self.step_state == StepState::Open && waits;
        self.saved_run.is_some() || !self.is_finished && goes_on
    }

    /// If the current question's run keeps playing after the answer to show the outcome, returns
    /// the time at which it stops.
    pub(crate) fn outcome_time(&self) -> Option<Instant> {
        self.current_step().scene()?.until.map(|until| Instant(until.0))
    }

    /// Returns the simulated time at which the current lesson step will complete if the learner
    /// does nothing more.
    pub fn due(&self) -> Option<Instant> {
        let beside = self
            .compared_runs
            .as_ref()
            .filter(|_| self.is_comparison_running())
            .map(|beside| beside.stop);
        let ends = self.outcome_time().filter(|_| self.step_state == StepState::PlayingOutcome);
        ends.or(beside).or(self.completes_at).filter(|_| self.saved_run.is_none() && self.runs())
    }

    /// Returns the node that the UI should select when the current task starts, if the lesson names
    /// one.
    pub fn selects(&self, session: &Session) -> Option<Address> {
        let LessonStep::Do(Task { select: Some(who), .. }) = self.current_step() else {
            return None;
        };
        let look = self.predicate_context(session);
        let mut nodes = session.scene().nodes.into_iter().map(|node| node.address);
        nodes.find(|node| look.matches_node(who, Some(*node)))
    }

    /// Returns the predicate that completes the current lesson step, if it has one.
    fn completion_predicate(&self) -> Option<&Predicate> {
        match self.current_step() {
            LessonStep::Do(task) => Some(&task.goal),
            LessonStep::Watch(watch) => Some(&watch.until),
            _ => None,
        }
    }

    /// Simulates a copy of the run ahead to find when the current lesson step will complete, and
    /// stores that time in `completes_at`.
    pub(super) fn simulate_ahead(&mut self, session: &Session) {
        self.completes_at = None;
        if !self.simulates_ahead
            || !self.runs()
            || self.is_comparison_running()
            || session.in_past()
        {
            return;
        }
        let end = match self.current_step() {
            LessonStep::Watch(watch) => self.step_start_snapshot().clock() + watch.limit,
            _ => self.goal_deadline(session),
        };
        let (mut tutor, mut ahead) = (self.clone(), session.clone());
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
        let commands = Step::of(self.step_start_snapshot(), session).acts;
        let lengths = commands.iter().filter_map(|(_, command)| match command {
            RunCommand::Inject { fault: FaultSpec::CrashRecovery { down, .. }, .. } => Some(*down),
            RunCommand::Inject { fault: FaultSpec::Pause { lasts, .. }, heal_after } => {
                lasts.or(*heal_after)
            }
            RunCommand::Inject { heal_after, .. } => *heal_after,
            _ => None,
        });
        lengths.max().unwrap_or_default().min(FAULT_WAIT_MAX)
    }

    /// Restarts the current task and completes it with the solution at index `solution`.
    ///
    /// # Errors
    /// Fails if the step is not a task or the solution does not meet the goal.
    pub fn show(&mut self, session: &mut Session, solution: usize) -> Result<(), &'static str> {
        let LessonStep::Do(task) = self.current_step() else {
            return Err("this step isn't a task");
        };
        let (moves, keys) = (solution_of(task, solution).to_vec(), task.keys.clone());
        self.rewind_to_step(session, self.step_index)?;
        self.is_reference_run = true;
        let selected = self.selects(session);
        for step in moves {
            if let Move::Wait(span) = step {
                let end = session.clock() + span;
                self.advance_until_complete(session, end, u64::MAX);
            } else if let Some(command) = command_of(&step, &keys, selected) {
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

    /// Checks whether user commands are currently allowed.
    ///
    /// # Errors
    /// Returns a message for the learner if they are not.
    pub fn may_act(&self, session: &Session) -> Result<(), &'static str> {
        if self.saved_run.is_some() {
            return Ok(());
        }
        match (self.current_step(), self.step_state) {
            _ if self.is_finished => Err("the lesson is over; F continues this run in the lab"),
            (LessonStep::Do(_), StepState::Open) => {
                let began = self.step_start_snapshot().position().moves;
                if session.in_past() && session.position().moves < began {
                    return Err("this is before the task began; End returns to the present");
                }
                if self.faults_left(session) == Some(0) {
                    return Err("you have used all the faults allowed; r restarts the task");
                }
                Ok(())
            }
            (LessonStep::Do(_), _) => Err("the task is done; Enter continues"),
            (LessonStep::Predict(_), StepState::AwaitingConfidence(_)) => {
                Err("say how sure you are before you inject a fault")
            }
            (LessonStep::Predict(_), _) => Err("make a prediction before you inject a fault"),
            (LessonStep::Watch(_), StepState::Open) => Err("let this step finish first"),
            (_, StepState::PlayingOutcome) => Err("let this step finish first"),
            _ if self.is_comparison_running() => Err("let this step finish first"),
            _ if self.withholds_feedback() => Err("there are no faults to inject in an exam"),
            _ => Err("no task yet; F leaves the lesson to play freely"),
        }
    }

    /// Returns how many more faults the learner may inject in the current task, or `None` if there
    /// is no limit.
    pub fn faults_left(&self, session: &Session) -> Option<u32> {
        let LessonStep::Do(Task { faults: Some(most), .. }) = self.current_step() else {
            return None;
        };
        let began = self.step_start_snapshot().clock();
        let is_fault = |(at, command): &&(Instant, RunCommand)| {
            *at > began && matches!(command, RunCommand::Inject { .. })
        };
        Some(most.saturating_sub(session.commands().iter().filter(is_fault).count() as u32))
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
            LessonStep::Do(task) if self.saved_run.is_none() => {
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
        let (LessonStep::Do(Task { faults: None, .. }), RunCommand::Inject { fault, .. }) =
            (self.current_step(), command)
        else {
            return false;
        };
        let has_status = |(known, stage): &(Fault, lab::FaultStatus)| {
            known.spec == *fault && *stage != lab::FaultStatus::Healed
        };
        self.saved_run.is_none() && self.acted && session.faults().iter().any(has_status)
    }

    /// Returns whether every solution of the current task injects a fault.
    fn needs_fault(&self) -> bool {
        let injects = |it: &Move| matches!(it, Move::Inject(_) | Move::For(..) | Move::Press(_));
        matches!(self.current_step(), LessonStep::Do(task)
            if task.solutions.iter().all(|moves| moves.iter().any(injects)))
    }

    pub(super) fn execute_command(
        &mut self,
        session: &mut Session,
        command: RunCommand,
    ) -> Result<Option<FaultId>, &'static str> {
        self.may_act(session)?;
        // A mechanism that is switched on in preparation for a fault must not start the clock.
        let is_preparation = matches!(command, RunCommand::Set { .. }) && self.needs_fault();
        let fault = session.apply(command);
        self.acted |= !is_preparation;
        self.judge(session);
        Ok(fault)
    }

    /// Advances the run to `target` in at most `moves_max` simulation steps, stopping early if the
    /// lesson step completes. Returns `false` if more simulation steps are needed.
    pub fn advance(&mut self, session: &mut Session, target: Instant, moves_max: u64) -> bool {
        if self.saved_run.is_some() {
            return session.advance_to(target, moves_max);
        }
        if !self.runs() {
            return true;
        }
        if let (StepState::PlayingOutcome, Some(end)) = (self.step_state, self.outcome_time()) {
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

    /// Advances the run to `target`, or until the lesson step completes.
    pub(super) fn advance_until_complete(
        &mut self,
        session: &mut Session,
        target: Instant,
        moves_max: u64,
    ) -> bool {
        let target = match self.current_step() {
            LessonStep::Watch(watch) => {
                target.min(self.step_start_snapshot().clock() + watch.limit)
            }
            _ => target,
        };
        // The lesson step's goal may already hold, so `is_first` forces one check, at the first
        // event that is not a message, timer or disk write. After that, the goal is checked only
        // after events that can affect it.
        let mut is_first = true;
        for _ in 0..moves_max {
            let before = session.next_record();
            let arrived = session.advance_to(target, 1);
            if !session.in_past() && self.may_affect_condition(session, before, is_first) {
                is_first = false;
                self.judge(session);
            }
            if arrived {
                self.judge(session);
                self.miss_if_past_limit(session);
            }
            if arrived || self.step_state != StepState::Open {
                return true;
            }
        }
        false
    }

    /// Returns whether the trace records since `before` may have completed the current lesson step.
    /// Messages, timers and disk writes are ignored, unless the step's predicate must be checked
    /// after every simulation step.
    fn may_affect_condition(&self, session: &Session, before: EventId, is_first: bool) -> bool {
        let Some(awaited) = self.completion_predicate() else { return false };
        if needs_check_at_every_step(awaited) {
            return true;
        }
        let mut new = (before.0..session.next_record().0).map(EventId);
        new.any(|id| {
            session.record(id).is_none_or(|record| {
                !is_routine(record) && (is_first || is_affected_by(awaited, &record.what))
            })
        })
    }

    /// Completes the current lesson step if its goal or stop condition holds. Call this after
    /// changing the session directly.
    pub fn judge(&mut self, session: &Session) {
        if self.step_state != StepState::Open || self.saved_run.is_some() || session.in_past() {
            return;
        }
        let start = self.step_start_snapshot();
        let Some(awaited) = self.completion_predicate() else { return };
        let look = self.predicate_context(session).since(start.next_record(), start.clock());
        if let Some(found) = awaited.counted(&look) {
            self.record_event(self.current_step().name().to_owned(), found);
            self.step_state = StepState::Complete;
        }
    }

    fn miss_if_past_limit(&mut self, session: &Session) {
        if let LessonStep::Watch(watch) = self.current_step()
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
            | EventKind::Withheld { .. }
            | EventKind::Fired { .. }
            | EventKind::Saved { .. }
            | EventKind::Synced { .. }
    )
}

/// Returns whether the event `what` can make `predicate` true. Callers use this to avoid evaluating
/// the predicate, which scans the run, after every event.
fn is_affected_by(predicate: &Predicate, what: &EventKind) -> bool {
    match predicate {
        Predicate::GaveUp => matches!(what, EventKind::Client(ClientReport::GaveUp { .. })),
        Predicate::Judged { .. } => matches!(what, EventKind::Client(ClientReport::Judged { .. })),
        Predicate::Answered { .. } | Predicate::Slowest => {
            matches!(what, EventKind::Client(ClientReport::Returned { .. }))
        }
        Predicate::Decided(_) => matches!(what, EventKind::Noted(ProtocolEvent::Decided { .. })),
        Predicate::All(parts) | Predicate::Any(parts) => {
            parts.iter().any(|part| is_affected_by(part, what))
        }
        Predicate::After(_, part) => is_affected_by(part, what),
        _ => true,
    }
}

/// Returns whether `predicate` must be checked after every simulation step, because even a routine
/// message or the passage of time can make it true.
fn needs_check_at_every_step(predicate: &Predicate) -> bool {
    matches!(
        predicate,
        Predicate::Passed(_)
            | Predicate::Heard { .. }
            | Predicate::Stage { .. }
            | Predicate::Fault { .. }
            | Predicate::Not(_)
    ) || predicate.parts().iter().any(needs_check_at_every_step)
}

/// Returns the solution with this index, or the last one if the index is out of range.
fn solution_of(task: &Task, solution: usize) -> &[Move] {
    task.solutions.get(solution).or(task.solutions.last()).map_or(&[], Vec::as_slice)
}

/// Converts a scripted action from a lesson file to a user command, resolving key presses with
/// `keys` and the selected node. Returns `None` for a wait or an unknown key.
pub(super) fn command_of(
    step: &Move,
    keys: &[Key],
    selected: Option<Address>,
) -> Option<RunCommand> {
    Some(match step.clone() {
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
    let RunCommand::Inject { fault, heal_after: None } = &command else { return command };
    let Some(key) = keys.iter().find(|key| key_injects(&key.key, fault)) else { return command };
    key.command(fault.target())
}

/// Returns whether `key`, such as `4s`, is the default key sequence that injects this kind of
/// fault.
fn key_injects(key: &str, fault: &FaultSpec) -> bool {
    let variant = faults::variant(fault);
    let class = faults::FAULTS.iter().find(|class| {
        key.starts_with(class.digit) && class.variants.iter().any(|v| v.name == variant.name)
    });
    class.is_some() && key.chars().nth(1).is_none_or(|letter| letter == variant.letter)
}
