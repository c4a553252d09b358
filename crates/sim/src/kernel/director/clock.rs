//! Stops and starts the timers, for scripts and manual mode.
//!
//! While the clock is stopped, messages and disk writes still take simulated time, but timers do
//! not count it. The director takes all events out of the kernel's queue: timers wait in `timers`,
//! and the others go on its `agenda`, from which it processes them in order. Starting the clock
//! puts both back.

use super::{Clock, DirectedRun};
use crate::kernel::Kernel;
use crate::kernel::schedule::event_queue::Queue;
use crate::kernel::schedule::pending_event::PendingEvent;
use crate::{Address, ClientTimer, Instant, Span};

/// The head start of a disk write on the agenda. A reply often waits for a write, so completing the
/// write early lets the reply follow its request, ahead of other messages due at about that time.
const WRITE_LEAD: Span = Span::millis(1);

/// Returns the key by which the agenda is sorted.
fn agenda_order(at: Instant, event: &PendingEvent) -> Instant {
    if matches!(event, PendingEvent::Synced { .. }) { at } else { at + WRITE_LEAD }
}

/// Returns whether this is the timer with which a client sends its next request unprompted.
const fn is_background_request(event: &PendingEvent) -> bool {
    matches!(
        event,
        PendingEvent::ClientTimer { client: Address::Client(_), timer: ClientTimer::Next }
    )
}

impl DirectedRun<'_> {
    pub(super) fn stop_clock(&mut self) {
        if !matches!(self.director.clock, Clock::StoppedSince(_)) {
            self.director.clock = Clock::StoppedSince(self.kernel.now);
        }
        self.take_new_events();
    }

    /// Stops the clients from sending requests of their own, so that only scripted ones are sent.
    pub(super) fn silence_clients(&mut self) {
        self.director.timers.retain(|(_, event)| !is_background_request(event));
    }

    /// Takes over the kernel's new events, if the clock is stopped.
    pub(super) fn take_new_events(&mut self) {
        let Clock::StoppedSince(_) = self.director.clock else { return };
        while let Some((at, event)) = self.kernel.queue.pop() {
            if matches!(event, PendingEvent::Timer { .. } | PendingEvent::ClientTimer { .. }) {
                self.director.timers.push((at, event));
                continue;
            }
            let agenda = &mut self.director.agenda;
            let order = agenda_order(at, &event);
            let position = agenda.partition_point(|(at, other)| agenda_order(*at, other) <= order);
            agenda.insert(position, (at, event));
        }
    }

    /// Returns the events to the kernel's queue. Each timer has as long left as when it was
    /// stopped.
    pub(super) fn start_clock(&mut self, clock: Clock) {
        self.take_new_events();
        let previous = std::mem::replace(&mut self.director.clock, clock);
        let Clock::StoppedSince(stopped_at) = previous else { return };

        // Popping the timers moved the empty queue's timing wheels ahead to the latest of them, and
        // earlier events would no longer fit in the wheels. Start with a new queue.
        self.kernel.queue = Queue::new();
        for (at, event) in self.director.agenda.drain(..) {
            self.kernel.queue.push(at.max(self.kernel.now), event);
        }
        for (at, event) in std::mem::take(&mut self.director.timers) {
            // A `wait` action runs the timers only for a while, and clients stay silent during it.
            if clock != Clock::Running && is_background_request(&event) {
                self.director.timers.push((at, event));
            } else {
                self.kernel.resume_timer(at, event, stopped_at);
            }
        }
    }
}

impl Kernel {
    /// Queues a timer's entry again, later by the time for which the timer was stopped. Discards it
    /// if the timer has been disarmed or rescheduled.
    fn resume_timer(&mut self, scheduled_for: Instant, event: PendingEvent, stopped_at: Instant) {
        let armed = match event {
            PendingEvent::Timer { node, timer } => self.program.armed(node.index(), timer),
            PendingEvent::ClientTimer { client, timer } => {
                let index = self.member_index(client);
                self.client_hosts[index].timers.get_mut(timer.number())
            }
            _ => None,
        };
        let Some(armed) = armed.filter(|armed| armed.scheduled_for == scheduled_for) else {
            return self.discard(&event);
        };
        // A timer that was armed while the clock was stopped has been stopped only since then.
        let time_stopped = self.now.since(stopped_at.max(armed.armed_at));
        armed.due = self.now.max(armed.due + time_stopped);
        armed.scheduled_for = armed.due;
        self.queue.push(armed.due, event);
    }
}
