//! Human operators, who detect and repair outages.
//!
//! Operators notice an outage by monitoring one of their dependencies, diagnose it, and then use
//! their tools, which are services in the same system. If the tools depend on the failed service,
//! the operators are locked out and must repair it on site.
//!
//! A team of operators is simulated as a service with a `repairs` setting. Its health check is its
//! monitoring, and using its tools means calling its dependencies.

use std::mem;

use faultlab_sim::ProtocolEvent;
use faultlab_sim::event_and_timer_text::OUTAGE_NOTICED;
use faultlab_sim::protocol::trace_events::LOCKED_OUT;

use super::Timer;
use super::instance::Step;
use super::instance::state::WorkOrigin;
use super::message::Message;

impl Step<'_> {
    /// Handles a monitoring result. After enough consecutive failures, starts the incident
    /// response.
    pub(crate) fn on_monitoring_result(&mut self, is_healthy: bool) {
        let Some(repairs) = &self.service.spec.repairs else { return };
        if is_healthy {
            return self.end_incident_response();
        }

        let failure_threshold = self.service.spec.effective_check().failure_threshold;
        let operators = &mut self.state.operators;
        operators.failed_checks = operators.failed_checks.saturating_add(1);
        if operators.failed_checks < failure_threshold || operators.at_work {
            return;
        }
        operators.at_work = true;
        self.out.note(ProtocolEvent::Other(OUTAGE_NOTICED, [0; 2]));
        // If the scenario scripts the operators' actions, the script replaces the repair below.
        if !repairs.actions.is_empty() {
            return self.begin_scripted_response();
        }

        // After the diagnosis, the operators try their tools and also start a manual repair.
        // Whichever succeeds first ends the outage.
        let diagnosis_time = repairs.after;
        let manual_repair_time = &repairs.manual_repair_time.0;
        let earliest = diagnosis_time + *manual_repair_time.start();
        let latest = diagnosis_time + *manual_repair_time.end();
        self.arm(Timer::TryTools, diagnosis_time);
        self.out.arm(Timer::ManualRepair, earliest..=latest);
    }

    /// Makes the operators try their repair tools, by calling the services that those tools depend
    /// on.
    pub(crate) fn try_repair_tools(&mut self) {
        if self.state.operators.at_work {
            self.start_internal_job(WorkOrigin::Repair);
        }
    }

    /// Returns the dependency that gives the operators out-of-band access: a second route that they
    /// try if their tools fail.
    pub(crate) fn out_of_band(&self) -> Option<&str> {
        self.service.spec.repairs.as_ref()?.out_of_band.as_deref()
    }

    /// Handles the result of the operators' attempt to use their repair tools. If the tools work,
    /// repairs the system. Otherwise reports that the operators are locked out, and retries later.
    pub(crate) fn on_tools_result(&mut self, tools_work: bool) {
        let operators = &mut self.state.operators;
        if !operators.at_work {
            return;
        }
        if tools_work {
            return self.repair();
        }

        if !operators.locked_out {
            operators.locked_out = true;
            self.report_impaired(LOCKED_OUT);
        }
        self.try_tools_later();
    }

    pub(crate) fn try_tools_later(&mut self) {
        let monitoring_interval = self.service.spec.effective_check().interval;
        self.arm(Timer::TryTools, monitoring_interval);
    }

    /// Undoes all admin commands and repairs any other faults.
    pub(crate) fn repair(&mut self) {
        let services = &self.graph.services;
        for command in services.iter().filter_map(|service| service.spec.command.as_ref()) {
            for instance in self.graph.instances(&command.target) {
                self.out.send(instance, Message::Start);
            }
        }
        // The simulator reacts to this event by healing all active faults except software bugs.
        self.out.note(ProtocolEvent::Repairs);
        self.end_incident_response();
    }

    fn end_incident_response(&mut self) {
        let operators = mem::take(&mut self.state.operators);
        if operators.at_work {
            self.out.disarm(Timer::TryTools);
            self.out.disarm(Timer::ManualRepair);
        }
        if operators.locked_out {
            self.report_recovered(LOCKED_OUT);
        }
    }

    /// Returns whether the operators monitor the dependency at this index. By default, they monitor
    /// the first.
    pub(crate) fn monitors_dependency(&self, dependency: usize) -> bool {
        let repairs = self.service.spec.repairs.as_ref();
        match repairs.and_then(|repairs| repairs.watches.as_deref()) {
            Some(monitored) => self.service.dependency_name(dependency) == monitored,
            None => dependency == 0,
        }
    }
}

/// The state of a team of operators.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct OperatorTeam {
    /// Number of consecutive failed monitoring checks.
    pub failed_checks: u16,
    /// Whether an incident response is in progress.
    pub at_work: bool,
    /// Whether the operators' tools failed because they depend on the failed service.
    pub locked_out: bool,
}
