//! Measures when retries keep a burst of requests from ever clearing, although the service could
//! handle it in seconds.
//!
//! Many servers depend on one service with a FIFO queue. A server that times out retries
//! immediately, and its old request stays in the queue. With capacity `C` and timeout `τ`, a burst
//! of `B` requests never clears if `B ≥ 2Cτ`: after `τ` there are `B − Cτ` stale requests and as
//! many fresh ones, and serving the stale ones alone makes the fresh ones time out.
//!
//! The experiment uses faultlab's node queue with a custom client, and shows the bound for
//! comparison. The bound was derived for this model and is not a published result. It is sufficient
//! but not necessary: background requests share the queue, so somewhat smaller bursts also persist.
//!
//! Responses to stale requests are discarded. Background load is evenly spread: each server sends
//! its next request a fixed time after its last response.

use faultlab_sim::client::CallId;
use faultlab_sim::model::disk::DiskSpec;
use faultlab_sim::rng::{Identity, KeyedRng, Purpose};
use faultlab_sim::{
    Address, Client, ClientEvent, ClientOutbox, ClientTimer, CrashDurability, Event, FaultId,
    FaultPrimitive, Instant, Latency, MessageClass, MessageKind, MessageSummary, Network,
    NodeSelector, NodeStatus, Op, Outbox, Outcome, Protocol, Report, Service, Setup, Sim, Span,
    TimerKind, Topology, TraceLevel, TraceSink, World,
};

use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::scenarios::injection;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment retry-storm`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
    name: "retry-storm",
    title: "whether a service recovers from a burst, or retries cause a metastable failure",
    parameters: PARAMETERS,
    trials: 20,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "burst",
        about: "size of the burst; one row per value. A burst of 2 × capacity × timeout never \
            clears, and background load can make a smaller one persist too",
        default: "350;400",
        kind: Kind::Wholes(0, 10_000),
    },
    Parameter {
        name: "servers",
        about: "number of servers that send requests",
        default: "1000",
        kind: Kind::Whole(1, 10_000),
    },
    Parameter {
        name: "capacity",
        about: "capacity of the service, in requests per second",
        default: "20",
        kind: Kind::Whole(1, 1_000),
    },
    Parameter {
        name: "timeout_s",
        about: "request timeout, after which a server retries",
        default: "10",
        kind: Kind::Whole(1, 100),
    },
    Parameter {
        name: "refresh_s",
        about: "time from a response to the server's next request",
        default: "300",
        kind: Kind::Whole(1, 10_000),
    },
    Parameter {
        name: "policy",
        about: "retry policy: `at-once`, `cancel` or `backoff`",
        default: "at-once",
        kind: Kind::Name,
    },
];

/// When the burst arrives.
const BURST_AT: Span = Span::secs(60);
/// When a trial ends and unavailable servers are counted. Long after any burst could have been
/// served.
const END: Span = Span::secs(600);
/// Queue capacity. Large enough that the queue never fills during a trial.
const QUEUE_CAPACITY: usize = 10_000_000;
/// Maximum number of times that the upper bound on the retry delay doubles under exponential
/// backoff.
const DOUBLINGS_MAX: u32 = 4;
const MICROS_PER_SECOND: u64 = 1_000_000;

/// How timed-out requests are retried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Policy {
    /// Retry immediately. The old request stays in the queue.
    Immediate,
    /// Retry immediately. The old request is dropped when it reaches the head of the queue.
    CancelAndRetry,
    /// Retry after an exponential backoff with jitter.
    Backoff,
}

/// The parameters of a retry storm trial.
#[derive(Clone, Copy, Debug)]
struct Storm {
    servers: u16,
    /// The number of requests that the service can handle per second.
    capacity: u64,
    timeout: Span,
    /// The time from a response to the server's next request.
    refresh_interval: Span,
    policy: Policy,
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let policy = match settings.name("policy") {
        "at-once" => Policy::Immediate,
        "cancel" => Policy::CancelAndRetry,
        "backoff" => Policy::Backoff,
        other => {
            return Err(format!("policy: found `{other}`, expected at-once, cancel or backoff"));
        }
    };
    let storm = Storm {
        servers: settings.whole("servers") as u16,
        capacity: settings.whole("capacity"),
        timeout: Span::secs(settings.whole("timeout_s")),
        refresh_interval: Span::secs(settings.whole("refresh_s")),
        policy,
    };
    let mut rows = Vec::new();
    for burst in settings.wholes("burst") {
        let burst = *burst as u32;
        if burst > u32::from(storm.servers) {
            let servers = storm.servers;
            return Err(format!("burst: found `{burst}`, expected at most the {servers} servers"));
        }
        let unavailable = trials.run(|seed| storm.run_trial(burst, seed));
        let trials_with = |servers| unavailable.iter().filter(|count| **count == servers).count();
        let recovered = trials_with(0) as u64;
        let total_outages = trials_with(u64::from(storm.servers)) as u64;
        let mean_unavailable = unavailable.iter().sum::<u64>() as f64 / trials.count as f64;
        // The bound `2Cτ`, from which a burst never clears.
        let threshold = 2 * storm.capacity * storm.timeout.0 / MICROS_PER_SECOND;
        rows.push(Row(vec![
            ("burst", Cell::Whole(u64::from(burst))),
            ("policy", Cell::Text(settings.name("policy").to_owned())),
            ("trials", Cell::Whole(trials.count)),
            ("recovered", Cell::Whole(recovered)),
            ("all_out", Cell::Whole(total_outages)),
            ("mean_out", Cell::Number(mean_unavailable)),
            ("surely_sticks_from", Cell::Whole(threshold)),
        ]));
    }
    Ok(Measured { rows, published: None })
}

impl Storm {
    /// Runs one trial and returns the number of servers that are unavailable at the end.
    fn run_trial(self, burst: u32, seed: u64) -> u64 {
        let mut sink = TraceSink::new(TraceLevel::Nothing);
        let mut world = self.world(seed, &mut sink);
        let burst_at = Instant::ZERO + BURST_AT;
        let mut is_injected = false;
        while let Some(next_at) = world.next_at()
            && next_at <= Instant::ZERO + END
        {
            if !is_injected && next_at >= burst_at {
                is_injected = true;
                // The simulator divides the burst's requests among these servers, so each sends
                // one.
                let client = NodeSelector::Only(self.burst_servers(burst, seed));
                let fault = FaultPrimitive::Burst { client, calls: burst };
                world.apply(burst_at, &injection(FaultId(1), fault), &mut sink);
            }
            world.advance(&mut sink);
        }
        let servers = (1..=self.servers).map(|number| world.client(Address::Client(number)));
        servers.filter(|server| server.is_unavailable).count() as u64
    }

    /// Picks the servers that take part in the burst, by sorting them on a random key.
    fn burst_servers(self, burst: u32, seed: u64) -> Vec<Address> {
        let rng = KeyedRng::new(seed);
        let random_key =
            |server: u16| rng.number(Identity(server.into()), Purpose::Own, &(0..=u64::MAX - 1));
        let mut shuffled: Vec<(u64, u16)> =
            (1..=self.servers).map(|server| (random_key(server), server)).collect();
        shuffled.sort_unstable();
        shuffled.truncate(burst as usize);
        shuffled.into_iter().map(|(_, server)| Address::Client(server)).collect()
    }

    /// Creates the server at `index`, from 0. The servers' first requests are spread evenly over
    /// one refresh interval.
    fn server(self, index: u16) -> Server {
        let me = Address::Client(index + 1);
        let offset = self.refresh_interval.0 * u64::from(index) / u64::from(self.servers);
        Server {
            me,
            first_request_at: Span(offset),
            refresh_interval: self.refresh_interval,
            timeout: self.timeout,
            backs_off: self.policy == Policy::Backoff,
            latest_request: CallId { client: me, serial: 0, attempt: 0 },
            is_waiting: false,
            is_unavailable: false,
            failures: 0,
        }
    }

    fn world(self, seed: u64, sink: &mut TraceSink) -> World<Responder, Server> {
        let setup = Setup {
            protocol: Responder,
            disks: vec![None],
            clients: (0..self.servers).map(|index| self.server(index)).collect(),
            topology: Topology::default(),
            network: Network::plain(Latency::Fixed(Span(1))),
            disk: DiskSpec {
                sync: Latency::Fixed(Span::ZERO),
                durability: CrashDurability::Durable,
            },
            monitors: Vec::new(),
            // `call` is the service time per request. With `deadlines`, the service drops a request
            // that has waited for longer than `client_timeout`.
            service: Service {
                request_time: Span(MICROS_PER_SECOND / self.capacity),
                queue_capacity: QUEUE_CAPACITY,
                deadlines: self.policy == Policy::CancelAndRetry,
                client_timeout: self.timeout,
                ..Service::default()
            },
            seed,
        };
        World::new(setup, sink)
    }
}

/// A server that periodically sends a request to the service. To the simulator, it is a client.
///
/// It uses three timers: `Next` for its next periodic request, `AttemptTimeout` for the request
/// timeout, and `Retry` for the end of a backoff. The last two carry a request's serial number, so
/// that a timer for an earlier request is ignored.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Server {
    me: Address,
    first_request_at: Span,
    refresh_interval: Span,
    timeout: Span,
    backs_off: bool,
    /// The latest request. Responses to earlier ones are ignored.
    latest_request: CallId,
    is_waiting: bool,
    /// Whether the server is unavailable: a request timed out and none has succeeded since.
    is_unavailable: bool,
    /// The number of consecutive timeouts.
    failures: u32,
}

impl Server {
    fn send_request(&mut self, out: &mut ClientOutbox) {
        self.is_waiting = true;
        self.latest_request.serial += 1;
        out.call(Address::Node(1), self.latest_request, Op::Read { key: 1 });
        let serial = self.latest_request.serial;
        out.arm(ClientTimer::AttemptTimeout { serial }, self.timeout..=self.timeout);
    }

    fn request_if_idle(&mut self, out: &mut ClientOutbox) {
        if !self.is_waiting {
            out.disarm(ClientTimer::Next);
            self.failures = 0;
            self.send_request(out);
        }
    }

    fn on_timeout(&mut self, out: &mut ClientOutbox) {
        self.is_unavailable = true;
        self.failures += 1;
        if !self.backs_off {
            return self.send_request(out);
        }
        // Invalidate the pending request, so that a late response is ignored.
        self.latest_request.serial += 1;
        let serial = self.latest_request.serial;
        let backoff_max = Span(self.timeout.0 << self.failures.min(DOUBLINGS_MAX));
        out.arm(ClientTimer::Retry { serial }, Span::ZERO..=backoff_max);
    }
}

impl Client for Server {
    fn boot(&mut self, out: &mut ClientOutbox) {
        out.arm(ClientTimer::Next, self.first_request_at..=self.first_request_at);
    }

    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox) {
        match event {
            ClientEvent::Timeout(ClientTimer::Next) => self.request_if_idle(out),
            ClientEvent::Timeout(ClientTimer::AttemptTimeout { serial })
                if self.is_waiting && serial == self.latest_request.serial =>
            {
                self.on_timeout(out);
            }
            ClientEvent::Timeout(ClientTimer::Retry { serial })
                if serial == self.latest_request.serial =>
            {
                self.send_request(out);
            }
            ClientEvent::Answer { call, .. } if self.is_waiting && call == self.latest_request => {
                self.is_waiting = false;
                self.is_unavailable = false;
                out.disarm(ClientTimer::AttemptTimeout { serial: call.serial });
                out.arm(ClientTimer::Next, self.refresh_interval..=self.refresh_interval);
            }
            _ => {}
        }
    }

    /// Sends this server's share of the burst, unless it is already waiting for a response.
    fn burst(&mut self, _calls: u32, out: &mut ClientOutbox) {
        self.request_if_idle(out);
    }
}

/// The service that all servers depend on. It responds to every request that reaches the head of
/// its queue.
#[derive(Clone, Copy, Debug)]
struct Responder;

/// A placeholder that `Protocol` requires. The service has no peers to send messages to.
static NOTHING: MessageKind =
    MessageKind { name: "nothing", glyph: '·', nature: MessageClass::Probe, fields: &[] };

impl Protocol for Responder {
    type Msg = ();
    type Timer = ();
    type State = ();
    type Stable = ();
    type Delta = ();

    fn boot(&self, _me: Address, _disk: Option<&()>, _out: &mut Outbox<Self>) {}

    fn step(&self, (): &mut (), event: Event<Self>, out: &mut Outbox<Self>) {
        if let Event::Request { call, .. } = event {
            out.answer(call, Outcome::Read(None));
        }
    }

    fn persist((): &mut (), (): &()) {}

    fn glance(&self, (): &()) -> NodeStatus {
        NodeStatus::default()
    }

    fn report(&self, (): &(), _rows: usize) -> Report {
        Report::default()
    }

    fn describe((): &()) -> MessageSummary {
        MessageSummary::new(&NOTHING, [0; 4])
    }

    fn timer((): &()) -> TimerKind {
        TimerKind { name: "none", awaits: false }
    }
}
