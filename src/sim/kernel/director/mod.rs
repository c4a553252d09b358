//! Runs a script, or the user's sentences. A run that has neither has no `Director`.
//!
//! While the clock is stopped, the director empties the kernel's queue after each step. It keeps the
//! timers aside, and processes the rest one event at a time.

mod actions;
mod clock;
mod messages;

use std::collections::VecDeque;

pub(crate) use self::messages::Waiting;
use super::Kernel;
use super::schedule::pending_event::{Envelope, PendingEvent};
use crate::sim::rng::Identity;
use crate::sim::script::directive::Cue;
use crate::sim::script::{Naming, Sentence};
use crate::sim::{EventId, FaultId, Instant, Sim, Span, TraceSink};

/// The least time between two events while the clock is stopped. A command takes 1 µs, so one fits
/// between any two.
const GAP: Span = Span(2);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Clock {
    #[default]
    Running,
    StoppedSince(Instant),
    RunningUntil(Instant),
}

/// Why a line did nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Miss {
    NoMessage,
    /// No timer matched, or several did. These are running.
    Timers(Vec<&'static str>),
    NotRunning,
    NotCrashed,
    NoFault,
    NotReached,
}

#[derive(Clone, Debug)]
struct Rule {
    cue: Cue,
    seen: u32,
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
pub(crate) struct Director {
    pub clock: Clock,
    /// The lines that have not begun.
    pub cues: VecDeque<Cue>,
    /// The lines that have begun, each with the id that the next record had then.
    pub begun: Vec<(Cue, EventId)>,
    pub misses: Vec<(usize, Miss)>,
    /// Whether the clock stays stopped after the last line.
    pub is_manual: bool,
    /// The seed that takes over when the script ends.
    seed: Option<u64>,
    requests: u64,
    rules: Vec<Rule>,
    held: Vec<HeldByRule>,
    timers: Vec<(Instant, PendingEvent)>,
    agenda: VecDeque<(Instant, PendingEvent)>,
}

/// Names the protocol's rules that a switch can turn off, and the seed for after the script, if any.
pub(crate) fn prepare(world: &mut dyn Sim, rules: &'static [&'static str], seed: Option<u64>) {
    if let Some(kernel) = Kernel::of_mut(world) {
        kernel.rules = rules;
        kernel.director = seed.map(|_| Box::new(Director { seed, ..Director::default() }));
    }
}

/// Lets scripts call messages by the names that screens show.
pub(crate) fn set_naming(world: &mut dyn Sim, naming: Naming) {
    if let Some(kernel) = Kernel::of_mut(world) {
        kernel.naming = naming;
    }
}

pub(crate) fn naming(world: &dyn Sim) -> Naming {
    Kernel::of(world).map_or(Naming::KINDS_ONLY, |kernel| kernel.naming)
}

impl Director {
    pub fn of(world: &dyn Sim) -> Option<&Director> {
        Kernel::of(world)?.director.as_deref()
    }

    /// Returns whether nothing more happens until the next line.
    pub fn is_quiet(&self) -> bool {
        use PendingEvent::{Deliver, StartFault, Synced, WorkDone};
        let is_work = |(_, event): &(_, _)| {
            matches!(event, Deliver(_) | Synced { .. } | WorkDone { .. } | StartFault { .. })
        };
        matches!(self.clock, Clock::StoppedSince(_)) && !self.agenda.iter().any(is_work)
    }

    /// Returns the record that sent the message whose arrival is the next event, if it is one.
    pub fn next_arrival(&self) -> Option<EventId> {
        let (_, PendingEvent::Deliver(envelope)) = self.agenda.front()? else { return None };
        Some(envelope.sent)
    }

    /// Lists the lines that have begun, but have done nothing so far.
    pub fn idle_lines(&self) -> impl Iterator<Item = (usize, Miss)> {
        let armed = self.rules.iter().filter(|rule| rule.applied.is_none());
        armed.map(|rule| (rule.cue.line, Miss::NoMessage)).chain(self.misses.iter().cloned())
    }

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

/// The director at work on a kernel.
pub(super) struct Direction<'a> {
    director: &'a mut Director,
    kernel: &'a mut Kernel,
    sink: &'a mut TraceSink,
}

impl Kernel {
    #[cold]
    pub(super) fn direct<T>(
        &mut self,
        sink: &mut TraceSink,
        work: impl FnOnce(&mut Direction<'_>) -> T,
    ) -> T {
        let mut director = self.director.take().unwrap_or_default();
        let mut direction = Direction { director: &mut director, kernel: self, sink };
        let result = work(&mut direction);
        direction.release_healed();
        direction.take_new_events();
        self.director = Some(director);
        result
    }
}

impl Direction<'_> {
    /// Queues a line of the script, or carries out a timed sentence, which ends the script.
    pub fn receive(&mut self, cue: Cue) {
        self.stop_clock();
        if self.kernel.now == Instant::ZERO {
            self.silence_clients();
            return self.director.cues.push_back(cue);
        }
        self.director.cues.clear();
        self.director.is_manual = true;
        self.begin(cue);
    }

    pub fn advance(&mut self) -> bool {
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
        self.kernel.count_event(Identity(0));
        true
    }

    /// Begins the next action together with its rules.
    fn next_line(&mut self) {
        self.end_rules();
        let Some(cue) = self.director.cues.pop_front() else { return self.finish() };
        let line = cue.line;
        self.begin(cue);
        while let Some(cue) =
            self.director.cues.pop_front_if(|next| next.sentence.is_rule() || next.line == line)
        {
            self.begin(cue);
        }
    }

    fn begin(&mut self, cue: Cue) {
        if cue.sentence != Sentence::Settle {
            self.director.begun.push((cue.clone(), self.kernel.next_record()));
        }
        let line = cue.line;
        if let Err(miss) = self.perform(cue) {
            self.director.misses.push((line, miss));
        }
    }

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
