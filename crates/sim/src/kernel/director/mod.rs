//! The director, which controls the order of events in a scripted run or in manual mode. Other runs
//! have no `Director`.
//!
//! A script is a list of commands, which the user enters one by one in manual mode. A command (a
//! `Sentence`) is either an *action*, or a *rule* that applies to messages until the next action:
//!
//! ```text
//! c1 writes k1 at n1      an action
//! drop Accept n1 -> n3    a rule for the messages that the write causes
//! crash n1                the next action, which begins once no message or write is in flight
//! ```
//!
//! Meanwhile, the *clock is stopped*: messages and disk writes still take time, but no timer fires
//! by itself. To achieve that, the director empties the kernel's queue after each step. It sets the
//! timers aside, and processes the other events itself, one at a time.

mod actions;
mod clock;
mod messages;

use std::collections::VecDeque;

pub use self::messages::Waiting;
use super::Kernel;
use super::schedule::pending_event::{Envelope, PendingEvent};
use crate::rng::Identity;
use crate::script::ScriptLine;
use crate::script::{Naming, Sentence};
use crate::{EventId, FaultId, Instant, Sim, Span, TraceSink};

/// The least time between two events while the clock is stopped: 2 µs. A user's command takes 1 µs,
/// so there is room for a command between any two events.
const GAP: Span = Span(2);

/// Whether timers run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Clock {
    #[default]
    Running,
    StoppedSince(Instant),
    /// Timers run for the duration of a `wait` action, and then stop again.
    RunningUntil(Instant),
}

/// Why a line did nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Miss {
    /// No message matched the pattern.
    NoMessage,
    /// No timer matched, or several kinds did. Lists the timers that are running.
    Timers(Vec<&'static str>),
    /// The node is down, or is paused and so cannot fire a timer.
    NotRunning,
    /// The node to restart is not down.
    NotCrashed,
    /// The fault to heal is not active.
    NoFault,
    /// The run ended before the line began.
    NotReached,
}

/// An active `drop`, `hold`, `duplicate` or `crash ... after` line.
#[derive(Clone, Debug)]
struct Rule {
    script_line: ScriptLine,
    /// Number of messages that have matched so far.
    match_count: u32,
    /// The record at which the rule first acted.
    applied: Option<EventId>,
}

/// A message that is kept back until its rule's fault is healed.
#[derive(Clone, Debug)]
struct HeldByRule {
    fault: FaultId,
    envelope: Envelope,
}

#[derive(Clone, Debug, Default)]
pub struct Director {
    pub clock: Clock,
    /// The script's lines that have not begun.
    pub pending_lines: VecDeque<ScriptLine>,
    /// The lines that have begun, each with the ID of the first trace record after its start.
    pub begun: Vec<(ScriptLine, EventId)>,
    /// The lines that did nothing, by index.
    pub misses: Vec<(usize, Miss)>,
    /// Whether the clock stays stopped after the last line.
    pub is_manual: bool,
    /// The seed that takes over when the script ends.
    seed: Option<u64>,
    /// Number of scripted client requests so far, which gives each its own random values.
    requests: u64,
    rules: Vec<Rule>,
    held: Vec<HeldByRule>,
    /// The timers' entries that were taken from the kernel's queue, with their original times.
    timers: Vec<(Instant, PendingEvent)>,
    /// The other events that were taken from the kernel's queue, in processing order.
    agenda: VecDeque<(Instant, PendingEvent)>,
}

/// Sets up a new world. `optional_protocol_rules` names the parts of the protocol that can be
/// turned off, such as `adopt_highest`. `seed` is the seed for after the script. It is `None` if
/// there is no script, and then no director is created.
pub fn prepare(
    world: &mut dyn Sim,
    optional_protocol_rules: &'static [&'static str],
    seed: Option<u64>,
) {
    if let Some(kernel) = Kernel::of_mut(world) {
        kernel.rules = optional_protocol_rules;
        kernel.director = seed.map(|_| Box::new(Director { seed, ..Director::default() }));
    }
}

/// Lets scripts call messages by the names that screens show.
pub fn set_naming(world: &mut dyn Sim, naming: Naming) {
    if let Some(kernel) = Kernel::of_mut(world) {
        kernel.naming = naming;
    }
}

pub fn naming(world: &dyn Sim) -> Naming {
    Kernel::of(world).map_or(Naming::KINDS_ONLY, |kernel| kernel.naming)
}

impl Director {
    pub fn of(world: &dyn Sim) -> Option<&Director> {
        Kernel::of(world)?.director.as_deref()
    }

    /// Returns whether the clock is stopped and nothing is in flight, so that the next action can
    /// begin.
    pub fn is_quiet(&self) -> bool {
        use PendingEvent::{Deliver, StartFault, Synced, WorkDone};
        let is_work = |(_, event): &(_, _)| {
            matches!(event, Deliver(_) | Synced { .. } | WorkDone { .. } | StartFault { .. })
        };
        matches!(self.clock, Clock::StoppedSince(_)) && !self.agenda.iter().any(is_work)
    }

    /// If the next event is a message's arrival, returns the trace record that sent the message.
    pub fn next_arrival(&self) -> Option<EventId> {
        let (_, PendingEvent::Deliver(envelope)) = self.agenda.front()? else { return None };
        Some(envelope.sent)
    }

    /// Lists the lines that have begun, but have done nothing so far.
    pub fn idle_lines(&self) -> impl Iterator<Item = (usize, Miss)> {
        let armed = self.rules.iter().filter(|rule| rule.applied.is_none());
        armed
            .map(|rule| (rule.script_line.index, Miss::NoMessage))
            .chain(self.misses.iter().cloned())
    }

    /// Returns whether the rule with this fault ID is holding back a message.
    pub fn holds(&self, fault: FaultId) -> bool {
        self.held.iter().any(|held| held.fault == fault)
    }

    fn is_line_due(&self) -> bool {
        !self.is_manual && self.is_quiet()
    }

    /// Lists the events that have left the kernel's queue, other than held messages.
    pub(super) fn pending(&self) -> impl Iterator<Item = (Instant, &PendingEvent)> {
        self.agenda.iter().chain(&self.timers).map(|(at, event)| (*at, event))
    }

    pub(super) fn held(&self) -> impl Iterator<Item = &Envelope> {
        self.held.iter().map(|held| &held.envelope)
    }

    /// Returns the time of the next step, or `None` if there is nothing to do.
    pub(super) fn next_at(&self, kernel: &Kernel) -> Option<Instant> {
        let queued = kernel.queue.next_at();
        match self.clock {
            Clock::Running => queued,
            Clock::RunningUntil(end) => Some(queued.map_or(end, |at| at.min(end))),
            Clock::StoppedSince(_) if self.is_line_due() => Some(kernel.now + GAP),
            Clock::StoppedSince(_) => {
                self.agenda.front().map(|(at, _)| (kernel.now + GAP).max(*at))
            }
        }
    }
}

/// A director together with the kernel and the trace that it acts on, for one `Kernel::direct`
/// call.
pub(super) struct DirectedRun<'a> {
    director: &'a mut Director,
    kernel: &'a mut Kernel,
    sink: &'a mut TraceSink,
}

impl Kernel {
    /// Runs `work` with the director, creating one if needed. Then releases the messages of healed
    /// faults and, if the clock is stopped, takes over the newly scheduled events.
    #[cold]
    pub(super) fn direct<T>(
        &mut self,
        sink: &mut TraceSink,
        work: impl FnOnce(&mut DirectedRun<'_>) -> T,
    ) -> T {
        // Move the director out of the kernel, so that both can be borrowed mutably.
        let mut director = self.director.take().unwrap_or_default();
        let mut run = DirectedRun { director: &mut director, kernel: self, sink };
        let result = work(&mut run);
        run.release_healed();
        run.take_new_events();
        self.director = Some(director);
        result
    }
}

impl DirectedRun<'_> {
    /// Stops the clock and accepts a line. The script's lines all arrive at time zero, and are
    /// queued. A later line is a manual command: it runs at once, and cancels the rest of the
    /// script.
    pub(crate) fn receive(&mut self, script_line: ScriptLine) {
        self.stop_clock();
        if self.kernel.now == Instant::ZERO {
            self.silence_clients();
            return self.director.pending_lines.push_back(script_line);
        }
        self.director.pending_lines.clear();
        self.director.is_manual = true;
        self.begin(script_line);
    }

    /// Takes one step: processes an event, begins the next action or ends a `wait`. Returns `false`
    /// if there is nothing to do.
    pub(crate) fn advance(&mut self) -> bool {
        let Some(at) = self.director.next_at(self.kernel) else { return false };
        let time_before = self.kernel.now;
        let events_before = self.kernel.event_count;
        self.kernel.now = at;
        match self.director.clock {
            Clock::RunningUntil(end) if at == end => self.stop_clock(),
            Clock::Running | Clock::RunningUntil(_) => {
                if let Some((_, event)) = self.kernel.queue.pop() {
                    self.process(event);
                }
                // An event without effect, such as a canceled timer, must not advance time.
                if self.kernel.event_count == events_before {
                    self.kernel.now = time_before;
                }
                return true;
            }
            Clock::StoppedSince(_) if self.director.is_line_due() => self.next_line(),
            Clock::StoppedSince(_) => {
                if let Some((_, event)) = self.director.agenda.pop_front() {
                    self.process(event);
                }
            }
        }
        // These steps always advance time, so each counts as an event.
        self.kernel.count_event(Identity(0));
        true
    }

    /// Begins the next action together with its rules.
    fn next_line(&mut self) {
        self.end_rules();
        let Some(script_line) = self.director.pending_lines.pop_front() else {
            return self.finish();
        };
        let line = script_line.index;
        self.begin(script_line);

        let belongs_to_action =
            |next: &mut ScriptLine| next.sentence.is_rule() || next.index == line;
        while let Some(script_line) = self.director.pending_lines.pop_front_if(belongs_to_action) {
            self.begin(script_line);
        }
    }

    /// Performs a line, and records that it began and whether it did nothing. `settle` is not
    /// listed as begun, since it only ends the rules before it.
    fn begin(&mut self, script_line: ScriptLine) {
        if script_line.sentence != Sentence::Settle {
            self.director.begun.push((script_line.clone(), self.kernel.next_record()));
        }
        let line = script_line.index;
        if let Err(miss) = self.perform(script_line) {
            self.director.misses.push((line, miss));
        }
    }

    /// Ends the script or manual mode: releases held messages, starts the timers, and switches from
    /// the script's fixed seed to the run's own.
    fn finish(&mut self) {
        self.end_rules();
        for held in &self.director.held {
            self.kernel.heal(held.fault, self.sink);
        }
        self.director.is_manual = false;
        self.start_clock(Clock::Running);
        if let Some(seed) = self.director.seed.take() {
            self.kernel.reseed(seed);
        }
    }
}
