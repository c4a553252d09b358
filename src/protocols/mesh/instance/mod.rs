//! The behaviour of one service instance. `Step` handles one event, and each submodule implements
//! one feature, such as caching or autoscaling.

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
mod lifecycle;
pub(super) mod long_outage;
pub(super) mod message_queue;
mod outbound_calls;
mod readiness;
pub(super) mod state;
pub(super) mod status_report;

use durable_state::DiskContents;
use state::{Request, State, WorkOrigin};

use super::message::Message;
use super::resolved_graph::{Kind, ResolvedService};
use super::{Mesh, Timer};
use crate::sim::{Address, CallId, Event, Outbox, ProbeKind, Span};

/// Each process of an instance numbers its calls from another multiple of this, so that a response
/// to the previous process cannot answer a new call.
const IDS_PER_PROCESS: u32 = 10_000_000;
/// Number of processes after which the numbers repeat. The last one can still run for long.
const PROCESSES_MAX: u32 = 300;

/// The context for handling one event.
pub(super) struct Step<'a> {
    pub mesh: &'a Mesh,
    pub service: &'a ResolvedService,
    pub state: &'a mut State,
    pub out: &'a mut Outbox<Mesh>,
}

impl<'a> Step<'a> {
    /// Arms an instance's initial timers. At the start of the run, the instance is ready at once
    /// and has a full cache. After a restart, it goes through its start-up delay and has an empty
    /// cache.
    pub fn boot(&mut self, disk: Option<&DiskContents>) {
        self.state.serial = self.out.incarnation() % PROCESSES_MAX * IDS_PER_PROCESS;
        for dependency in &mut self.state.lines {
            dependency.breaker.has_rules_of_0_7 = self.out.has_rules_of_0_7();
        }
        let (check, is_restart) = (&self.service.spec.check, self.out.monotonic().0 > 0);
        if !self.service.callers.is_empty() || self.service.spec.repairs.is_some() {
            self.out.arm(Timer::Beat, Span::ZERO..=check.every);
        }
        if let Some(order) = &self.service.spec.command {
            self.arm_unless_past(Timer::Order, order.at);
        }
        for need in 0..self.service.needs.len() {
            let callee = self.callee(need);
            for copy in callee.copies() {
                let within = callee.spec.check.within() + callee.spec.check.every;
                self.out.arm(Timer::Silence { need, copy }, within..=within);
            }
        }
        self.boot_cache(is_restart);
        self.boot_autoscaler();
        self.boot_process(is_restart);
        self.boot_crash_loop(disk);
        self.recover_messages(disk);
        self.boot_recovery(is_restart, disk);
    }

    #[expect(clippy::needless_pass_by_value, reason = "the step consumes its event")]
    pub fn handle(&mut self, event: Event<Mesh>) {
        if self.ignores(&event) {
            return;
        }
        self.meter_load();
        match event {
            Event::Deliver { from, msg } => match msg {
                Message::Ask { call, kind } => {
                    self.on_request(WorkOrigin::Instance(from, call, kind).into());
                }
                Message::BoundedRequest { call, kind, deadline, depth } => {
                    self.on_request(Request {
                        origin: WorkOrigin::Instance(from, call, kind),
                        deadline,
                        depth,
                    });
                }
                Message::Probe { call } => {
                    self.on_request(WorkOrigin::IncomingProbe(from, call).into());
                }
                Message::Answer { call, with } if self.state.check == Some(call) => {
                    self.on_probe_response(call, with);
                }
                Message::Answer { call, with } => self.on_response(from, call, with),
                Message::Well => self.on_healthy_report(from),
                Message::Leaving => self.on_instance_shutdown(from),
                Message::Load { busy, is_active } => self.record_load(from, busy, is_active),
                Message::May { call, part, copies } => {
                    self.on_approval_request(from, call, part, copies);
                }
                Message::Stop { confirm } => self.stop(from, confirm),
                Message::Start => self.start(),
                Message::Control(message) => self.on_control(from, message),
            },
            // A monitor's key encodes neither a kind nor a deadline.
            Event::Request { call: call @ CallId { client: Address::Monitor(_), .. }, .. }
                if !self.out.has_rules_of_0_7() =>
            {
                self.on_request(WorkOrigin::User(call, Kind::default()).into());
            }
            Event::Request { call, op } => {
                let origin = WorkOrigin::User(call, Kind::of(op));
                self.on_request(Request { origin, deadline: op.deadline(), depth: 0 });
            }
            Event::Timeout(timer) => self.on_timer(timer),
            Event::Saved(_) => {}
        }
    }

    fn on_timer(&mut self, timer: Timer) {
        match timer {
            Timer::Work(job) => self.on_work_finished(job),
            Timer::Reply(attempt) => self.on_attempt_timeout(attempt),
            Timer::Again(attempt) => self.start_attempt(attempt),
            Timer::Hedge(attempt) => self.hedge(attempt),
            Timer::Beat => self.start_probe(ProbeKind::Readiness),
            Timer::Liveness => self.start_probe(ProbeKind::Liveness),
            Timer::ProbeTimeout(probe) => self.abort_probe(probe),
            Timer::Silence { need, copy } => self.on_health_reports_missed(need, copy),
            Timer::Renew => self.revalidate_cache(),
            Timer::Launch => self.launch(),
            Timer::Ready => self.finish_starting(),
            Timer::Deliver(job) => self.advance_job(job),
            Timer::VisibilityTimeout(message) => self.make_visible(message),
            Timer::PublishLoad => self.publish_load(),
            Timer::Scale => self.scale(),
            Timer::Order => self.start_internal_job(WorkOrigin::AdminCommand),
            Timer::Undo => self.start(),
            Timer::Tools => self.try_repair_tools(),
            Timer::Hands => self.repair(),
            Timer::Recovery(timer) => self.on_recovery_timer(timer),
        }
    }

    /// Returns the service that the dependency at index `need` refers to.
    fn callee(&self, need: usize) -> &'a ResolvedService {
        &self.mesh.layout.parts[self.service.needs[need]]
    }

    /// Allocates a unique ID for a job (a request or task in progress) or a call attempt.
    fn next_id(&mut self) -> u32 {
        // A run ends long before it uses 2^32 IDs, so the counter never saturates and IDs stay
        // unique.
        self.state.serial = self.state.serial.saturating_add(1);
        self.state.serial
    }

    /// Returns `true` with a probability of `ppm` parts per million.
    fn with_probability(&mut self, ppm: u64) -> bool {
        match ppm {
            0 => false,
            1_000_000.. => true,
            _ => self.out.draw(&(1..=1_000_000)) <= ppm,
        }
    }

    /// Arms a timer for a time since the start of the run, unless the instance was down then.
    fn arm_unless_past(&mut self, timer: Timer, at: Span) {
        if let Some(wait) = at.0.checked_sub(self.out.monotonic().0) {
            self.arm(timer, Span(wait));
        }
    }

    fn arm(&mut self, timer: Timer, after: Span) {
        self.out.arm(timer, after..=after);
    }
}
