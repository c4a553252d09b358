//! Human operators, who detect and repair outages.
//!
//! Operators notice an outage by monitoring one of their dependencies, diagnose it, and then use
//! their tools, which are services in the same system. If the tools depend on the failed service,
//! the operators are locked out and must repair it on site.

use std::mem;

use super::Timer;
use super::instance::Step;
use super::instance::state::WorkOrigin;
use super::message::Message;
use super::resolved_graph::ResolvedService;
use crate::sim::ProtocolEvent;
use crate::sim::event_and_timer_text::OUTAGE_NOTICED;
use crate::sim::protocol::trace_events::LOCKED_OUT;

impl Step<'_> {
    /// Handles a monitoring result. After enough consecutive failures, starts the incident
    /// response.
    pub fn on_monitoring_result(&mut self, is_healthy: bool) {
        let Some(repairs) = &self.service.spec.repairs else { return };
        if is_healthy {
            return self.end_incident_response();
        }
        self.state.people.misses = self.state.people.misses.saturating_add(1);
        if self.state.people.misses < self.service.spec.check.misses
            || mem::replace(&mut self.state.people.at_work, true)
        {
            return;
        }
        self.out.note(ProtocolEvent::Other(OUTAGE_NOTICED, [0; 2]));
        if !repairs.actions.is_empty() {
            return self.begin_response();
        }
        let (after, by_hand) = (repairs.after, &repairs.by_hand.0);
        self.out.arm(Timer::Tools, after..=after);
        self.out.arm(Timer::Hands, after + *by_hand.start()..=after + *by_hand.end());
    }

    /// Makes the operators try their repair tools, by calling the services that those tools depend
    /// on.
    pub fn try_repair_tools(&mut self) {
        if self.state.people.at_work {
            self.start_internal_job(WorkOrigin::Repair);
        }
    }

    /// Returns the dependency that gives the operators out-of-band access.
    pub fn out_of_band(&self) -> Option<&String> {
        self.service.spec.repairs.as_ref()?.out_of_band.as_ref()
    }

    /// Handles the result of the operators' attempt to use their repair tools. If the tools work,
    /// repairs the system. Otherwise reports that the operators are locked out, and retries later.
    pub fn on_tools_result(&mut self, works: bool) {
        if !self.state.people.at_work {
            return;
        }
        if works {
            return self.repair();
        }
        if !mem::replace(&mut self.state.people.locked_out, true) {
            self.out.note(ProtocolEvent::Impaired { by: LOCKED_OUT });
        }
        self.try_tools_later();
    }

    pub fn try_tools_later(&mut self) {
        let every = self.service.spec.check.every;
        self.out.arm(Timer::Tools, every..=every);
    }

    /// Undoes all admin commands and repairs any other faults.
    pub fn repair(&mut self) {
        let parts = &self.mesh.layout.parts;
        let commands = parts.iter().filter_map(|part| part.spec.command.as_ref());
        for command in commands {
            let stopped = parts.iter().find(|part| part.name == command.stops);
            for instance in stopped.into_iter().flat_map(ResolvedService::copies) {
                self.out.send(instance, Message::Start);
            }
        }
        self.out.note(ProtocolEvent::Repairs);
        self.end_incident_response();
    }

    fn end_incident_response(&mut self) {
        self.state.people.misses = 0;
        if mem::take(&mut self.state.people.at_work) {
            self.out.disarm(Timer::Tools);
            self.out.disarm(Timer::Hands);
        }
        if mem::take(&mut self.state.people.locked_out) {
            self.out.note(ProtocolEvent::Mended { by: LOCKED_OUT });
        }
    }

    /// Returns whether the dependency at `index` is the one that the operators monitor.
    pub fn monitors_dependency(&self, index: usize) -> bool {
        let repairs = self.service.spec.repairs.as_ref();
        let named = repairs.and_then(|repairs| repairs.watches.as_ref());
        named.map_or(index == 0, |name| self.service.spec.needs.0[index].0 == *name)
    }
}

/// The state of a team of operators.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct People {
    /// Number of consecutive failed monitoring checks.
    pub misses: u16,
    /// Whether an incident response is in progress.
    pub at_work: bool,
    /// Whether the operators' tools failed because they depend on the failed service.
    pub locked_out: bool,
}
