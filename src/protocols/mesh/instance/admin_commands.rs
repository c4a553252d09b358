//! Admin commands: the tool that issues one, the safety check that approves it, and the instances
//! that it stops.
//!
//! A stopped instance is not faulty. It keeps running as instructed, but serves no requests.

use std::mem;

use super::Step;
use super::state::WorkOrigin;
use crate::protocols::mesh::{Answer, CommandSpec, Kind, Mesh, Message, Timer};
use crate::sim::event_and_timer_text::{COMMAND_ABORTED, COMMAND_REJECTED, DISCONNECTED, STOPPED};
use crate::sim::{Address, Event, ProtocolEvent, Span};

impl Step<'_> {
    /// Sends this service's admin command to the target instances, if its dependencies approved it.
    pub fn on_approval_result(&mut self, is_approved: bool) {
        let Some(order) = &self.service.spec.command else { return };
        if !is_approved {
            return self.out.note(ProtocolEvent::Other(COMMAND_ABORTED, [0; 2]));
        }
        let instances = self.command_targets(order);
        for copy in instances {
            self.out.send(copy, Message::Stop { confirm: order.confirm });
        }
    }

    fn command_targets(&self, order: &CommandSpec) -> Vec<Address> {
        let part = self.mesh.layout.parts.iter().find(|part| part.name == order.stops);
        let instances = part.map(|part| part.copies().collect::<Vec<_>>()).unwrap_or_default();
        let most = if order.copies == 0 { instances.len() } else { usize::from(order.copies) };
        instances.into_iter().take(most).collect()
    }

    /// Returns the message that asks a dependency to approve this service's admin command.
    pub fn approval_request(&self, call: u32, order: &CommandSpec) -> Message {
        let place = self.mesh.layout.parts.iter().position(|part| part.name == order.stops);
        let instances = self.command_targets(order).len() as u16;
        Message::May { call, part: place.unwrap_or_default() as u16, copies: instances }
    }

    /// Handles a request for approval to stop `instances` instances of a service.
    pub fn on_approval_request(&mut self, from: Address, call: u32, part: u16, instances: u16) {
        let part = &self.mesh.layout.parts[usize::from(part)];
        let is_harmful =
            self.service.spec.guards.contains(&part.name) && instances >= part.min_instances;
        if is_harmful && !self.out.hits_bug() {
            self.out.note(ProtocolEvent::Other(COMMAND_REJECTED, [0; 2]));
            return self.out.send(from, Message::Answer { call, with: Answer::Failed });
        }
        if is_harmful {
            // A bug in the safety check lets this harmful command through. Approve it now, without
            // queuing, because the trace blames a bug only for effects of the current event.
            return self.out.send(from, Message::Answer { call, with: Answer::Whole });
        }
        self.on_request(WorkOrigin::Instance(from, call, Kind::default()).into());
    }

    /// Carries out a stop command from the admin tool at address `tool`. This instance drops all
    /// its work and stops. If the command has `disconnects` set, only its network links go down.
    pub fn stop(&mut self, tool: Address, confirm: Span) {
        let command = self.mesh.layout.of(tool).and_then(|tool| tool.spec.command.as_ref());
        let (state, by) = if command.is_some_and(|command| command.disconnects) {
            (&mut self.state.disconnected, DISCONNECTED)
        } else {
            (&mut self.state.stopped, STOPPED)
        };
        if mem::replace(state, true) {
            return;
        }

        self.out.note(ProtocolEvent::Impaired { by });
        if confirm > Span::ZERO {
            self.out.arm(Timer::Undo, confirm..=confirm);
        }
        if self.state.stopped {
            self.abandon_work();
        }
    }

    /// Undoes an admin command that stopped or disconnected this instance, and runs the health
    /// check immediately.
    pub fn start(&mut self) {
        let stopped = mem::take(&mut self.state.stopped).then_some(STOPPED);
        let disconnected = mem::take(&mut self.state.disconnected).then_some(DISCONNECTED);
        for by in stopped.into_iter().chain(disconnected) {
            self.out.disarm(Timer::Undo);
            self.out.note(ProtocolEvent::Mended { by });
            self.out.arm(Timer::Beat, Span::ZERO..=Span::ZERO);
        }
        if stopped.is_some() {
            self.start_after_repair();
        }
    }

    /// Returns whether this instance ignores `event` because it is stopped. No timer is ignored,
    /// because a periodic one would never be armed again.
    pub fn ignores(&self, event: &Event<Mesh>) -> bool {
        let is_handled_while_stopped = matches!(
            event,
            Event::Deliver { msg: Message::Stop { .. } | Message::Start | Message::Well, .. }
                | Event::Timeout(_)
        );
        self.state.stopped && !is_handled_while_stopped
    }
}
