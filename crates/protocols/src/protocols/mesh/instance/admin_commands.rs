//! Admin commands: the tool that issues one, the safety check that approves it, and the instances
//! that it stops.
//!
//! The tool is a service with a `command` setting. It asks its dependencies for approval, and each
//! refuses if the command would stop all instances of a service that it `guards`. If all approve,
//! the tool sends `Message::Stop` to the target instances.
//!
//! A stopped instance is not faulty. It keeps running as instructed, but serves no requests.

use std::mem;

use faultlab_sim::event_and_timer_text::{
    COMMAND_ABORTED, COMMAND_REJECTED, DISCONNECTED, STOPPED,
};
use faultlab_sim::{Address, Event, ProtocolEvent, Span};

use super::Step;
use super::state::WorkOrigin;
use crate::protocols::mesh::{Answer, CommandSpec, Kind, Mesh, Message, Timer};

impl Step<'_> {
    /// Sends this service's admin command to the target instances, if its dependencies approved it.
    pub(crate) fn on_approval_result(&mut self, is_approved: bool) {
        let Some(command) = &self.service.spec.command else { return };
        if !is_approved {
            return self.out.note(ProtocolEvent::Other(COMMAND_ABORTED, [0; 2]));
        }
        for instance in self.command_targets(command) {
            self.out.send(instance, Message::Stop { confirm: command.confirm });
        }
    }

    /// Lists the instances that a command stops. A count of zero means all of them.
    fn command_targets(&self, command: &CommandSpec) -> Vec<Address> {
        let instances = self.graph.instances(&command.target);
        match command.replicas {
            0 => instances.collect(),
            count => instances.take(count.into()).collect(),
        }
    }

    /// Returns the message that asks a dependency to approve this service's admin command.
    pub(crate) fn approval_request(&self, call: u32, command: &CommandSpec) -> Message {
        let services = &self.graph.services;
        let target = services.iter().position(|service| service.name == command.target);
        let instances = self.command_targets(command).len() as u16;
        // Ask for approval to stop this many instances of the target service.
        Message::May { call, part: target.unwrap_or_default() as u16, instances }
    }

    /// Handles a request for approval to stop this many instances of the service at index `target`.
    pub(crate) fn on_approval_request(
        &mut self,
        from: Address,
        call: u32,
        target: u16,
        instances: u16,
    ) {
        let target = &self.graph.services[usize::from(target)];
        let is_guarded = self.service.spec.guards.contains(&target.name);
        let is_harmful = is_guarded && instances >= target.min_instances;
        // Serve a harmless command's request like any other. A successful response approves it.
        if !is_harmful {
            return self.on_request(WorkOrigin::Instance(from, call, Kind::default()).into());
        }

        if self.out.activate_bug() {
            // A bug in the safety check lets this harmful command through. Approve it now, without
            // queuing, because the trace blames a bug only for effects of the current event.
            return self.out.send(from, Message::Answer { call, with: Answer::Whole });
        }
        self.out.note(ProtocolEvent::Other(COMMAND_REJECTED, [0; 2]));
        self.out.send(from, Message::Answer { call, with: Answer::Failed });
    }

    /// Carries out a stop command from the admin tool at address `tool`. This instance drops all
    /// its work and stops. If the command has `disconnects` set, only its network links go down.
    ///
    /// The command is undone after `rollback_after`, unless that is zero.
    pub(crate) fn on_stop_command(&mut self, tool: Address, rollback_after: Span) {
        let command = self.graph.service_of(tool).and_then(|tool| tool.spec.command.as_ref());
        if command.is_some_and(|command| command.disconnects) {
            if self.state.disconnected {
                return;
            }
            self.state.disconnected = true;
            self.report_impaired(DISCONNECTED);
        } else {
            if self.state.stopped {
                return;
            }
            self.state.stopped = true;
            self.report_impaired(STOPPED);
        }

        if rollback_after > Span::ZERO {
            self.arm(Timer::Undo, rollback_after);
        }
        if self.state.stopped {
            self.abandon_work();
        }
    }

    /// Undoes an admin command that stopped or disconnected this instance, and runs the health
    /// check immediately.
    pub(crate) fn undo_stop_command(&mut self) {
        let was_stopped = mem::take(&mut self.state.stopped);
        let was_disconnected = mem::take(&mut self.state.disconnected);
        if was_stopped {
            self.recover_from_command(STOPPED);
        }
        if was_disconnected {
            self.recover_from_command(DISCONNECTED);
        }
        if was_stopped {
            self.start_after_repair();
        }
    }

    /// Cancels the pending rollback, and reports that `condition` has ended.
    fn recover_from_command(&mut self, condition: &'static str) {
        self.out.disarm(Timer::Undo);
        self.report_recovered(condition);
        self.schedule_health_check_now();
    }

    /// Returns whether this instance ignores `event` because it is stopped. It still handles admin
    /// commands and its dependencies' health reports (`Well`). It also handles all timers, because
    /// a periodic one would otherwise never be armed again.
    pub(crate) fn ignores(&self, event: &Event<Mesh>) -> bool {
        let is_handled_while_stopped = matches!(
            event,
            Event::Deliver {
                msg: Message::Stop { .. } | Message::Start | Message::HealthReport,
                ..
            } | Event::Timeout(_)
        );
        self.state.stopped && !is_handled_while_stopped
    }
}
