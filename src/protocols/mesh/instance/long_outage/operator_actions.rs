//! The operators' scripted response to an outage.
//!
//! Each action runs once its time has come and the operators have noticed an outage. In a run
//! without an outage, no action runs.

use std::collections::BTreeSet;

use super::{Control, RecoveryTimer};
use crate::protocols::mesh::instance::Step;
use crate::protocols::mesh::{Action, ActionSpec, DiskWrite, Message, Timer};
use crate::sim::event_and_timer_text::{CRASH_LOOP, DIVERGED, PAUSED, RESTORING};
use crate::sim::{Address, InstanceEvent, Instant, Span};

/// How far a team of operators has got through its scripted incident response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct IncidentResponse {
    has_noticed: bool,
    /// Index of the next action in the operators' `actions` list.
    next: u8,
}

/// The actions that an instance has received, each as its team and its index.
pub(super) type ReceivedActions = BTreeSet<(Address, u8)>;

/// Returns whether `later` sets what `earlier` sets.
fn overrides(later: &ActionSpec, earlier: &ActionSpec) -> bool {
    let is_same_setting = matches!(
        (later.does, earlier.does),
        (Action::Pause | Action::Resume, Action::Pause | Action::Resume)
            | (Action::Workers(_), Action::Workers(_))
    );
    is_same_setting && later.on == earlier.on
}

impl<'a> Step<'a> {
    fn next_action(&self) -> Option<&'a ActionSpec> {
        self.service
            .spec
            .repairs
            .as_ref()?
            .actions
            .get(usize::from(self.state.recovery.response.next))
    }

    /// Starts the operators' scripted incident response. The script runs to its end even if the
    /// outage ends by itself.
    pub(in crate::protocols::mesh) fn begin_response(&mut self) {
        self.state.recovery.response.has_noticed = true;
        self.schedule_action();
    }

    pub(super) fn schedule_action(&mut self) {
        if let Some(action) =
            self.next_action().filter(|_| self.state.recovery.response.has_noticed)
        {
            let wait = Instant(action.at.0).since(self.out.monotonic());
            self.arm(Timer::Recovery(RecoveryTimer::Action), wait);
        }
    }

    pub(super) fn send_due_action(&mut self) {
        let Some(action) = self.next_action() else { return };
        let index = self.state.recovery.response.next;
        self.report_event(InstanceEvent::Action { index });
        for instance in self.mesh.layout.instances(&action.on) {
            self.out.send(instance, Message::Control(Control::Action(index)));
        }
        // A queue delivers as many messages at once as its consumer has workers.
        if matches!(action.does, Action::Workers(_)) && !self.out.has_rules_of_0_7() {
            for service in &self.mesh.layout.parts {
                if service.spec.message_queue.is_some()
                    && service.spec.needs.get(&action.on).is_some()
                {
                    for queue in service.copies() {
                        self.out.send(queue, Message::Control(Control::Action(index)));
                    }
                }
            }
        }
        self.state.recovery.response.next += 1;
        self.schedule_action();
    }

    pub(super) fn perform_action(&mut self, operators: Address, index: u8) {
        let team = self.mesh.layout.of(operators).and_then(|team| team.spec.repairs.as_ref());
        let Some(actions) = team.map(|team| &team.actions) else { return };
        let action = &actions[usize::from(index)];
        // The network can reorder actions, and a late `Pause` would then never end.
        let received = &mut self.state.recovery.received_actions;
        received.insert((operators, index));
        let mut later = received.range((operators, index + 1)..=(operators, u8::MAX));
        if later.any(|(_, other)| overrides(&actions[usize::from(*other)], action)) {
            return;
        }
        match action.does {
            Action::Pause => {
                self.set_impaired(PAUSED, true);
                self.suspend_lease();
            }
            Action::Resume => {
                if self.set_impaired(PAUSED, false) {
                    self.schedule_first_renewal();
                    self.deliver_messages();
                }
            }
            Action::Workers(workers) if action.on != self.service.name => {
                if let Some(consumer) = self.service.spec.needs.place(&action.on) {
                    self.state.lines[consumer].workers = Some(workers);
                    self.deliver_messages();
                }
            }
            Action::Workers(workers) => {
                self.state.recovery.workers = Some(workers);
                self.start_queued();
            }
            Action::Restore(duration) => {
                let is_damaged = self.state.recovery.has_impairment(DIVERGED)
                    || self.state.recovery.has_impairment(CRASH_LOOP);
                if is_damaged && self.state.recovery.restored_at.is_none() {
                    let duration = duration.sample(|range| self.out.draw(range));
                    self.restore_until(self.out.monotonic() + duration);
                }
            }
            Action::Promote => self.request_failback(),
            Action::Withdraw => self.withdraw_release(),
        }
    }

    pub(super) fn restore_until(&mut self, end: Instant) {
        self.state.recovery.restored_at = Some(end);
        self.set_impaired(RESTORING, true);
        self.arm(Timer::Recovery(RecoveryTimer::Restored), end.since(self.out.monotonic()));
    }

    pub(super) fn finish_restore(&mut self) {
        self.state.recovery.restored_at = None;
        self.set_impaired(RESTORING, false);
        self.set_impaired(DIVERGED, false);
        if self.set_impaired(CRASH_LOOP, false) {
            self.out.save(DiskWrite::BadUpdate(false));
            self.arm(Timer::Beat, Span::ZERO);
            self.schedule_first_poll();
            self.start_after_repair();
        }
    }
}
