//! The behaviour of one service instance. `Step` handles one event, and each submodule implements
//! one feature, such as caching or autoscaling.
//!
//! The submodules share these terms:
//!
//! - A *job* is a piece of work in progress: an incoming request, or an internal task such as a
//!   health probe or a lease renewal. Its `WorkOrigin` says which.
//! - A job makes *calls* to the service's dependencies. A `dependency: usize` is an index into the
//!   service's list of them.
//! - A call consists of one *attempt*, plus one for each retry or hedged request.
//!
//! A team of human operators is modelled as a service too. Its health check is its monitoring, and
//! its dependencies are the services that its repair tools need. An admin tool is also a service.

mod admin_commands;
mod autoscaler;
mod cache;
mod call_order;
mod cleanup;
mod connection_limit;
pub(super) mod durable_state;
mod health_probes;
mod incoming_requests;
pub(super) mod invariants;
mod job_completion;
mod lifecycle;
pub(super) mod long_outage;
pub(super) mod message_queue;
mod outbound_calls;
pub(super) mod readiness;
pub(super) mod state;
pub(super) mod status_report;

use durable_state::DiskContents;
use faultlab_sim::{Address, CallId, Event, Op, Outbox, ProbeKind, ProtocolEvent, Span};
use state::{Request, State, WorkOrigin};

use super::message::Message;
use super::resolved_graph::{Kind, ResolvedService, ServiceGraph};
use super::{Mesh, Timer};

/// After each crash, an instance numbers its calls from the next multiple of this, so that a
/// response to the previous process cannot match a new call.
const IDS_PER_PROCESS: u32 = 10_000_000;
/// Number of crashes after which an instance's IDs start from zero again. The highest starting ID
/// is then about 3 billion, well below `u32::MAX`.
const PROCESSES_MAX: u32 = 300;

/// The context for handling one event.
pub(super) struct Step<'a> {
    pub graph: &'a ServiceGraph,
    /// The service that this instance belongs to.
    pub service: &'a ResolvedService,
    pub state: &'a mut State,
    /// Collects the step's effects: messages, timers, disk writes and trace events.
    pub out: &'a mut Outbox<Mesh>,
}

impl<'a> Step<'a> {
    /// Arms an instance's initial timers. At the start of the run, the instance is ready at once
    /// and has a full cache. After a restart, it goes through its start-up delay and has an empty
    /// cache.
    pub(crate) fn boot(&mut self, disk: Option<&DiskContents>) {
        // The incarnation grows with each crash, so each process gets its own range of IDs.
        self.state.last_id = self.out.incarnation() % PROCESSES_MAX * IDS_PER_PROCESS;

        let spec = &self.service.spec;
        // Run health checks only if something uses the result: callers route by it, and for a team
        // of operators it is their monitoring.
        if !self.service.callers.is_empty() || spec.is_operator_team() {
            // Run the first health check at a random time within one interval.
            self.out.arm(Timer::HealthCheck, Span::ZERO..=spec.effective_check().interval);
        }
        if let Some(command) = &spec.command {
            self.arm_unless_past(Timer::AdminCommand, command.at);
        }
        self.await_first_health_reports();

        let is_restart = self.out.monotonic().0 > 0;
        self.boot_cache(is_restart);
        self.boot_autoscaler();
        self.boot_process(is_restart);
        self.boot_crash_loop(disk);
        self.recover_messages(disk);
        self.boot_recovery(is_restart, disk);
    }

    /// Starts a timeout for the first health report from each instance of each dependency. It
    /// allows one extra interval, because an instance's first check may run that late.
    fn await_first_health_reports(&mut self) {
        for dependency in 0..self.service.dependency_count() {
            let callee = self.callee(dependency);
            let timeout = callee.spec.report_timeout() + callee.spec.effective_check().interval;
            for instance in callee.instances() {
                let report_overdue = Timer::Silence { dependency, instance };
                self.arm(report_overdue, timeout);
            }
        }
    }

    #[expect(clippy::needless_pass_by_value, reason = "the step consumes its event")]
    pub(crate) fn handle(&mut self, event: Event<Mesh>) {
        if self.ignores(&event) {
            return;
        }
        self.meter_load();
        match event {
            Event::Deliver { from, msg } => self.on_message(from, msg),
            Event::Request { call, op } => self.on_client_request(call, op),
            Event::Timeout(timer) => self.on_timer(timer),
            Event::Saved(_) => {}
        }
    }

    fn on_message(&mut self, from: Address, message: Message) {
        match message {
            // A request with no deadline and no recursion depth.
            Message::Ask { call, kind } => {
                self.on_request(WorkOrigin::Instance(from, call, kind).into());
            }
            Message::BoundedRequest { call, kind, deadline, depth } => {
                let origin = WorkOrigin::Instance(from, call, kind);
                self.on_request(Request { origin, deadline, depth });
            }
            Message::Probe { call } => {
                self.on_request(WorkOrigin::IncomingProbe(from, call).into());
            }
            // The response to the request that this instance's health check sent to itself.
            Message::Answer { call, with: status } if self.state.health_check_id == Some(call) => {
                self.on_probe_response(call, status);
            }
            Message::Answer { call, with: status } => self.on_response(from, call, status),
            Message::HealthReport => self.on_healthy_report(from),
            Message::Leaving => self.on_instance_shutdown(from),
            Message::Load { busy, is_active } => self.record_load(from, busy, is_active),
            // An admin tool asks whether it may stop this many instances of `service`.
            Message::May { call, part: service, instances } => {
                self.on_approval_request(from, call, service, instances);
            }
            Message::Stop { confirm } => self.on_stop_command(from, confirm),
            Message::Start => self.undo_stop_command(),
            Message::Control(message) => self.on_control(from, message),
        }
    }

    /// Handles a request from a user or a monitor. Every client of the simulator sends key-value
    /// operations, so a user packs the request's type (such as `checkout`) and deadline into `op`.
    fn on_client_request(&mut self, call: CallId, op: Op) {
        // A monitor's requests have no type or deadline.
        if matches!(call.client, Address::Monitor(_)) {
            return self.on_request(WorkOrigin::User(call, Kind::default()).into());
        }
        let origin = WorkOrigin::User(call, Kind::of(op));
        self.on_request(Request { origin, deadline: op.deadline(), depth: 0 });
    }

    fn on_timer(&mut self, timer: Timer) {
        match timer {
            Timer::Work(job) => self.on_work_finished(job),
            Timer::Reply(attempt) => self.on_attempt_timeout(attempt),
            // The delay before a retry has elapsed.
            Timer::Again(attempt) => self.start_attempt(attempt),
            Timer::Hedge(attempt) => self.hedge(attempt),
            Timer::HealthCheck => self.start_probe(ProbeKind::Readiness),
            Timer::Liveness => self.start_probe(ProbeKind::Liveness),
            Timer::ProbeTimeout(probe) => self.abort_probe(probe),
            Timer::Silence { dependency, instance } => {
                self.on_health_reports_missed(dependency, instance);
            }
            Timer::Renew => self.revalidate_cache(),
            Timer::Launch => self.launch(),
            Timer::Ready => self.finish_starting(),
            Timer::Deliver(job) => self.advance_job(job),
            Timer::VisibilityTimeout(message) => self.make_visible(message),
            Timer::PublishLoad => self.publish_load(),
            Timer::Scale => self.scale(),
            Timer::AdminCommand => self.start_internal_job(WorkOrigin::AdminCommand),
            Timer::Undo => self.undo_stop_command(),
            Timer::TryTools => self.try_repair_tools(),
            Timer::ManualRepair => self.repair(),
            Timer::Recovery(timer) => self.on_recovery_timer(timer),
        }
    }

    /// Returns the service that a dependency refers to.
    fn callee(&self, dependency: usize) -> &'a ResolvedService {
        self.graph.callee(self.service, dependency)
    }

    /// Returns the address of a dependency's first instance. The trace uses it for the service.
    fn callee_address(&self, dependency: usize) -> Address {
        self.callee(dependency).first_address()
    }

    /// Allocates a unique ID for a job (a request or task in progress) or a call attempt.
    fn next_id(&mut self) -> u32 {
        // A run ends long before it uses 2^32 IDs, so the counter never saturates and IDs stay
        // unique.
        let id = self.state.last_id.saturating_add(1);
        self.state.last_id = id;
        id
    }

    /// Returns `true` with a probability of `ppm` parts per million.
    fn with_probability(&mut self, ppm: u64) -> bool {
        match ppm {
            // A certain result uses up no random number.
            0 => false,
            1_000_000.. => true,
            _ => self.out.draw(&(1..=1_000_000)) <= ppm,
        }
    }

    /// Arms a timer for a time since the start of the run, unless that time has passed.
    fn arm_unless_past(&mut self, timer: Timer, at: Span) {
        if let Some(wait) = at.0.checked_sub(self.out.monotonic().0) {
            self.arm(timer, Span(wait));
        }
    }

    pub(crate) fn arm(&mut self, timer: Timer, after: Span) {
        self.out.arm(timer, after..=after);
    }

    fn schedule_health_check_now(&mut self) {
        self.arm(Timer::HealthCheck, Span::ZERO);
    }

    /// Records in the trace that an abnormal condition, such as a cold cache, has begun.
    pub(crate) fn report_impaired(&mut self, condition: &'static str) {
        self.out.note(ProtocolEvent::Impaired { by: condition });
    }

    /// Records in the trace that an abnormal condition has ended.
    pub(crate) fn report_recovered(&mut self, condition: &'static str) {
        self.out.note(ProtocolEvent::Recovered { by: condition });
    }
}
