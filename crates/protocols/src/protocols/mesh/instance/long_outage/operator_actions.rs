//! The operators' scripted response to an outage.
//!
//! Each action runs once its time has come and the operators have noticed an outage. In a run
//! without an outage, no action runs.
//!
//! The team of operators is simulated as a service. It sends the index of each action to the target
//! instances, which look the action up in the team's script and carry it out.

use std::collections::BTreeSet;
use std::mem;

use faultlab_sim::event_and_timer_text::{CRASH_LOOP, DIVERGED, PAUSED, RESTORING};
use faultlab_sim::{Address, InstanceEvent, Instant};

use super::{Control, RecoveryTimer};
use crate::protocols::mesh::config_value_types::ServiceTime;
use crate::protocols::mesh::instance::Step;
use crate::protocols::mesh::{Action, ActionSpec, DiskWrite, Message, Timer};

/// How far a team of operators has got through its scripted incident response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct IncidentResponse {
    has_noticed: bool,
    /// Index of the next action in the operators' `actions` list.
    next: u8,
}

/// The actions that an instance has received, each as its team and its index.
pub(super) type ReceivedActions = BTreeSet<(Address, u8)>;

/// Returns whether `later` changes the same setting of the same service as `earlier`.
fn overrides(later: &ActionSpec, earlier: &ActionSpec) -> bool {
    let is_same_setting = matches!(
        (later.effect, earlier.effect),
        (Action::Pause | Action::Resume, Action::Pause | Action::Resume)
            | (Action::Workers(_), Action::Workers(_))
    );
    is_same_setting && later.on == earlier.on
}

impl<'a> Step<'a> {
    fn next_action(&self) -> Option<&'a ActionSpec> {
        let actions = &self.service.spec.repairs.as_ref()?.actions;
        actions.get(usize::from(self.state.recovery.response.next))
    }

    /// Starts the operators' scripted incident response. The script runs to its end even if the
    /// outage ends by itself.
    pub(in crate::protocols::mesh) fn begin_scripted_response(&mut self) {
        // Schedule only once. The actions' random draws derive from the event that schedules them,
        // so they would otherwise change with every flap of the monitoring.
        let had_noticed = mem::replace(&mut self.state.recovery.response.has_noticed, true);
        if !had_noticed {
            self.schedule_action();
        }
    }

    pub(super) fn schedule_action(&mut self) {
        if !self.state.recovery.response.has_noticed {
            return;
        }
        let Some(action) = self.next_action() else { return };
        // `at` counts from the start of the run. If that time has passed, the delay is zero.
        let delay = Instant(action.at.0).since(self.out.monotonic());
        self.arm(Timer::Recovery(RecoveryTimer::Action), delay);
    }

    pub(super) fn send_due_action(&mut self) {
        let Some(action) = self.next_action() else { return };
        let index = self.state.recovery.response.next;
        self.report_event(InstanceEvent::Action { index });

        let message = Message::Control(Control::Action(index));
        for instance in self.graph.instances(&action.on) {
            self.out.send(instance, message);
        }
        // A queue delivers as many messages at once as its consumer has workers, so it needs to
        // know that number too.
        if matches!(action.effect, Action::Workers(_)) {
            self.send_to_queues_of(&action.on, message);
        }

        self.state.recovery.response.next += 1;
        self.schedule_action();
    }

    /// Sends a message to every instance of the queues that deliver to the service `consumer`.
    fn send_to_queues_of(&mut self, consumer: &str, message: Message) {
        for service in &self.graph.services {
            if service.spec.message_queue.is_some()
                && service.spec.depends_on.get(consumer).is_some()
            {
                for instance in service.instances() {
                    self.out.send(instance, message);
                }
            }
        }
    }

    /// Handles the action at `index` in the script of the team at address `operators`.
    pub(super) fn on_action(&mut self, operators: Address, index: u8) {
        let Some(team) = self.graph.service_of(operators) else { return };
        let Some(repairs) = &team.spec.repairs else { return };
        let action = &repairs.actions[usize::from(index)];

        // Skip an action that a later one has already overridden. The network can reorder actions,
        // and a late `Pause` would otherwise never end.
        let received = &mut self.state.recovery.received_actions;
        received.insert((operators, index));
        let is_overridden = received
            .range((operators, index + 1)..=(operators, u8::MAX))
            .any(|&(_, later)| overrides(&repairs.actions[usize::from(later)], action));
        if !is_overridden {
            self.perform_action(action);
        }
    }

    fn perform_action(&mut self, action: &ActionSpec) {
        match action.effect {
            Action::Pause => {
                self.set_impaired(PAUSED, true);
                self.suspend_lease();
            }
            Action::Resume => {
                if self.state.recovery.is_paused() {
                    self.set_impaired(PAUSED, false);
                    self.schedule_first_renewal();
                    self.deliver_messages();
                }
            }
            Action::Workers(workers) => self.set_workers(&action.on, workers),
            Action::Restore(duration) => self.start_restore(duration),
            Action::Promote => self.request_failback(),
            Action::Withdraw => self.withdraw_release(),
        }
    }

    /// Sets the number of workers of the service `target`. It is either this instance's own service
    /// or, if this instance is a queue, one of its consumers.
    fn set_workers(&mut self, target: &str, workers: u32) {
        if target == self.service.name {
            self.state.recovery.workers = Some(workers);
            self.start_queued();
        } else if let Some(consumer) = self.service.spec.depends_on.index_of(target) {
            self.state.dependencies[consumer].workers = Some(workers);
            self.deliver_messages();
        }
    }

    /// Starts repairing divergent data or a crash loop, unless a repair is already under way.
    fn start_restore(&mut self, distribution: ServiceTime) {
        let recovery = &self.state.recovery;
        let is_damaged = recovery.has_impairment(DIVERGED) || recovery.is_in_crash_loop();
        if is_damaged && recovery.restored_at.is_none() {
            let duration = distribution.sample(|range| self.out.draw(range));
            self.restore_until(self.out.monotonic() + duration);
        }
    }

    /// Marks the instance as under repair until `end`.
    pub(super) fn restore_until(&mut self, end: Instant) {
        self.state.recovery.restored_at = Some(end);
        self.set_impaired(RESTORING, true);
        self.arm(Timer::Recovery(RecoveryTimer::Restored), end.since(self.out.monotonic()));
    }

    /// Ends a repair. An instance that was in a crash loop deletes the faulty update from its disk,
    /// and starts again.
    pub(super) fn finish_restore(&mut self) {
        self.state.recovery.restored_at = None;
        self.set_impaired(RESTORING, false);
        self.set_impaired(DIVERGED, false);
        if self.state.recovery.is_in_crash_loop() {
            self.set_impaired(CRASH_LOOP, false);
            self.out.save(DiskWrite::BadUpdate(false));
            self.schedule_health_check_now();
            self.schedule_first_poll();
            self.start_after_repair();
        }
    }
}
