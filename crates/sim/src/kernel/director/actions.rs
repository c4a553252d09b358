//! Carries out the commands of a script, such as `crash n1` or `n2 times out`.
//!
//! A command is a `Sentence`. Most are actions, which take effect at once. The others are *rules*,
//! such as `drop Accept n1 -> n3`, which stay active and intercept messages (see `messages`). A
//! command that can do nothing returns a `Miss`, which says why.

use super::{Clock, DirectedRun, Miss};
use crate::event_and_timer_text::timer_title;
use crate::kernel::schedule::pending_event::PendingEvent;
use crate::protocol::TimerKind;
use crate::rng::{Identity, mix};
use crate::script::ScriptLine;
use crate::script::{Sentence, is_same_name};
use crate::trace::Causes;
use crate::{
    Address, CausalParent, ClientTimer, EventId, EventKind, FaultId, FaultPrimitive, Instant,
    NodeSelector, Plan, ProcessState, Sim, StartCondition,
};

/// The timeouts that only send a message again. `times out` never means one of them.
const RETRANSMISSIONS: [&str; 2] = ["retry", "resend"];

/// Sets the identities of scripted requests apart from those of nodes, clients and monitors.
const SCRIPTED_REQUESTS: u64 = 3 << 32;

/// An armed timer that a sentence may mean.
struct Candidate<T> {
    due: Instant,
    kind: TimerKind,
    timer: T,
}

/// Picks the earliest timer of the given name, or the earliest timeout if there is no name. Fails
/// if none matches, or if the matches are of different kinds.
fn choose<T: Copy>(candidates: &[Candidate<T>], name: Option<&str>) -> Result<T, Miss> {
    let mut matching = candidates.iter().filter(|candidate| matches_name(candidate.kind, name));
    if let Some(earliest) = matching.clone().min_by_key(|candidate| candidate.due)
        && matching.all(|candidate| candidate.kind == earliest.kind)
    {
        return Ok(earliest.timer);
    }

    let mut running: Vec<_> =
        candidates.iter().map(|candidate| timer_title(candidate.kind.name)).collect();
    running.sort_unstable();
    running.dedup();
    Err(Miss::Timers(running))
}

fn matches_name(kind: TimerKind, name: Option<&str>) -> bool {
    match name {
        Some(name) => is_same_name(name, kind.name) || is_same_name(name, timer_title(kind.name)),
        None => kind.awaits && !RETRANSMISSIONS.contains(&kind.name),
    }
}

impl DirectedRun<'_> {
    pub(super) fn perform(&mut self, script_line: ScriptLine) -> Result<(), Miss> {
        // A new action ends the rules that have acted, once no message is in flight for them to
        // catch. Delivering a message or stopping the clock does not count as a new action.
        let is_new_action = !script_line.sentence.is_rule()
            && !matches!(script_line.sentence, Sentence::Deliver(_) | Sentence::StopClock);
        if is_new_action && self.director.is_quiet() {
            self.end_applied_rules();
        }
        let fault = script_line.fault_id();
        match script_line.sentence {
            Sentence::Request { client, writes, key, node } => {
                self.request(client, writes, key, node);
            }
            Sentence::Fire { owner, timer } => {
                self.fire(owner, timer.as_deref(), script_line.fault)?;
            }
            Sentence::Crash(node) => {
                if self.process_state(node) == ProcessState::Down {
                    return Err(Miss::NotRunning);
                }
                self.crash(node, fault);
            }
            Sentence::Restart(node) => self.restart(node)?,
            Sentence::Wait(span) => self.start_clock(Clock::RunningUntil(self.kernel.now + span)),
            Sentence::Deliver(pattern) => self.deliver(&pattern)?,
            Sentence::Intercept(..) | Sentence::CrashAfter { .. } => self.arm(script_line),
            Sentence::Heal(fault) => {
                if !self.kernel.faults.contains_key(&fault) {
                    return Err(Miss::NoFault);
                }
                self.kernel.heal(fault, self.sink);
            }
            Sentence::StartClock => self.finish(),
            // `Start` took effect when the disks were built, and receiving any line stops the
            // clock. `Settle` only ends the rules before it, which has happened by now.
            Sentence::Start { .. } | Sentence::Settle | Sentence::StopClock => {}
        }
        Ok(())
    }

    /// Fires the timer called `name` at a node or client, or its timeout if there is no name.
    fn fire(
        &mut self,
        owner: Address,
        name: Option<&str>,
        fault: Option<FaultId>,
    ) -> Result<(), Miss> {
        if owner.is_node() {
            return self.fire_at_node(owner, name, fault);
        }
        match name {
            Some(name) => self.fire_at_client(owner, name),
            None => self.time_out_client(owner),
        }
    }

    /// Makes a client's attempt time out, and retries it without waiting for the backoff. Succeeds
    /// if either of the two timers fires.
    fn time_out_client(&mut self, client: Address) -> Result<(), Miss> {
        // Only the timers' names matter, so any serial number will do.
        let attempt_timeout = ClientTimer::AttemptTimeout { serial: 0 };
        let backoff = ClientTimer::Retry { serial: 0 };
        let timed_out = self.fire_at_client(client, attempt_timeout.name());
        let retried = self.fire_at_client(client, backoff.name());
        retried.or(timed_out)
    }

    /// Restarts a crashed node, by healing the faults that keep it down.
    fn restart(&mut self, node: Address) -> Result<(), Miss> {
        if self.process_state(node) != ProcessState::Down {
            return Err(Miss::NotCrashed);
        }
        for active in self.kernel.nodes[node.index()].faults.process_faults.clone() {
            self.kernel.heal(active.fault, self.sink);
        }
        Ok(())
    }

    /// Makes a client send one read or write to `node`. The trace shows it as an ordinary request,
    /// caused by the client's timer.
    fn request(&mut self, client: Address, writes: bool, key: u64, node: Address) {
        self.director.requests += 1;
        let identity = Identity(mix(SCRIPTED_REQUESTS | self.director.requests));
        let kernel = &mut *self.kernel;
        let what = EventKind::Fired { timer: ClientTimer::Next.name() };
        let cause = kernel.emit(self.sink, Some(client), Causes::new, what);

        kernel.client_outbox.reset(kernel.now, identity);
        let host = &mut kernel.client_hosts[client.index()];
        host.client.request(writes, key, node, &mut kernel.client_outbox);

        // Flag the request as scripted, so that a written value is displayed as A, B and so on.
        if let Some(names) = &mut kernel.names {
            names.is_scripted = true;
        }
        kernel.apply_client_effects(client, cause, identity, self.sink);
        if let Some(names) = &mut kernel.names {
            names.is_scripted = false;
        }
    }

    pub(super) fn process_state(&self, node: Address) -> ProcessState {
        self.kernel.nodes[node.index()].process_state
    }

    pub(super) fn crash(&mut self, node: Address, fault: FaultId) {
        let crash =
            FaultPrimitive::Power { node: NodeSelector::Only(vec![node]), to: ProcessState::Down };
        self.kernel.inject(
            fault,
            &Plan { steps: vec![(StartCondition::NOW, crash)], ..Plan::default() },
            self.sink,
        );
    }

    /// Records a fault that the director carries out itself, and returns the record that applies
    /// it. The primitive `location` is not activated. It only tells the trace which node or link is
    /// affected.
    pub(super) fn announce(&mut self, fault: FaultId, location: FaultPrimitive) -> EventId {
        let injected = self.kernel.next_record();
        self.kernel.inject(fault, &Plan::default(), self.sink);
        let because = || Causes::from_slice(&[CausalParent::Of(injected)]);
        self.kernel.emit(
            self.sink,
            None,
            because,
            EventKind::PrimitiveApplied { fault, primitive: location.into() },
        )
    }

    /// Fires a node's timer now. If it is a `fault`, the trace shows this as a brief
    /// timing fault.
    fn fire_at_node(
        &mut self,
        node: Address,
        name: Option<&str>,
        fault: Option<FaultId>,
    ) -> Result<(), Miss> {
        if self.process_state(node) != ProcessState::Up {
            return Err(Miss::NotRunning);
        }
        let program = &mut self.kernel.program;
        let keys = program.timer_keys(node.index());
        let mut candidates = Vec::new();
        for &timer in &keys {
            if let Some(armed) = program.armed(node.index(), timer) {
                candidates.push(Candidate {
                    due: armed.due,
                    kind: program.timer_kind(timer),
                    timer,
                });
            }
        }
        // `timer_keys` allocated a handle for each timer. Copy the chosen one, and release them
        // all.
        let chosen = choose(&candidates, name).map(|key| program.copy_key(key));
        for key in keys {
            program.release_timer_key(key);
        }
        let timer = chosen?;
        if let Some(fault) = fault {
            // A clock fault that changes nothing, for the trace to cite as the timer's cause.
            let location = FaultPrimitive::Clock {
                node: NodeSelector::Only(vec![node]),
                step_us: 0,
                drift_ppm: 0,
            };
            let applied = self.announce(fault, location);
            if let Some(armed) = self.kernel.program.armed(node.index(), timer) {
                armed.delayed_by = Some(applied);
            }
        }
        self.kernel.fire_timer(node, timer, self.sink);
        if let Some(fault) = fault {
            self.kernel.heal(fault, self.sink);
        }
        Ok(())
    }

    fn fire_at_client(&mut self, who: Address, name: &str) -> Result<(), Miss> {
        self.take_new_events();
        let index = self.kernel.member_index(who);
        let armed_timers = &mut self.kernel.client_hosts[index].timers;
        let mut candidates = Vec::new();
        for (_, event) in &self.director.timers {
            if let PendingEvent::ClientTimer { client, timer } = *event
                && client == who
                && let Some(armed) = armed_timers.get(timer.number())
            {
                let kind = TimerKind { name: timer.name(), awaits: timer.awaits() };
                candidates.push(Candidate { due: armed.due, kind, timer });
            }
        }

        let timer = choose(&candidates, Some(name))?;
        // `fire_client_timer` ignores a timer that is not due now.
        if let Some(armed) = armed_timers.get_mut(timer.number()) {
            armed.due = self.kernel.now;
        }
        self.kernel.fire_client_timer(who, timer, self.sink);
        Ok(())
    }
}
