//! Measures how long a Raft cluster has no leader after a leader crash.
//!
//! This reproduces the worst-case setup of figure 16 (Ongaro and Ousterhout, USENIX ATC 2014, §9.3;
//! Ongaro's dissertation, §9.4). The leader broadcasts a heartbeat just before it crashes, so all
//! election timers start together and split votes are frequent. Logs differ in length, so only some
//! survivors can win. The experiment uses faultlab's Raft and simulator, and the crash is an
//! ordinary fault.
//!
//! Each trial (`Cluster::downtime`) elects a first leader, leaves some followers with shorter logs,
//! crashes the leader, and times the failover.
//!
//! Non-goals: modelling the paper's network and disks. A one-way latency of 2.5 ms and a write time
//! of 4 ms approximate its broadcast time of about 15 ms (a round trip, the disk write of a vote,
//! and processing overhead).

use faultlab_protocols::protocols::raft::{Raft, RaftSpec};
use faultlab_sim::model::disk::DiskSpec;
use faultlab_sim::model::network::LinkImpairment;
use faultlab_sim::rng::{Identity, KeyedRng, Purpose};
use faultlab_sim::{
    Address, CrashDurability, FaultId, FaultPrimitive, Input, Instant, Latency, Network,
    NodeSelector, Role, Service, Setup, Sim, Span, SpanRange, Topology, TraceLevel, TraceSink,
    World,
};

use crate::experiments::harness::idle_client::Silent;
use crate::experiments::harness::parameter::{Bounds, Kind, Parameter, Settings, from_millis};
use crate::experiments::harness::scenarios::{crash, injection};
use crate::experiments::harness::statistics::Sample;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::reference_values::{Published, raft_election as published};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment raft-election`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
    name: "raft-election",
    title: "time to elect a new Raft leader after a leader crash",
    parameters: PARAMETERS,
    trials: 1_000,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "servers",
        about: "number of servers, including the leader",
        default: "5",
        kind: Kind::Whole(3, 99),
    },
    Parameter {
        name: "timeout_ms",
        about: "range of the random election timeout; one row per range",
        default: "150..300",
        kind: Kind::Ranges(1.0, 60_000.0),
    },
    Parameter {
        name: "latency_ms",
        about: "mean one-way latency of a message",
        default: "2.5",
        kind: Kind::Number(0.0, 10_000.0),
    },
    Parameter {
        name: "jitter",
        about: "uniform variation of the latency, as a fraction of its mean",
        default: "0.3",
        kind: Kind::Number(0.0, 1.0),
    },
    Parameter {
        name: "write_ms",
        about: "time to persist a vote or a log entry",
        default: "4",
        kind: Kind::Number(0.0, 10_000.0),
    },
    Parameter {
        name: "heartbeat",
        about: "heartbeat interval in ms, or `half` of the minimum election timeout",
        default: "half",
        kind: Kind::WordOr("half", 0.1, 60_000.0),
    },
    Parameter {
        name: "electable",
        about: "number of surviving servers whose logs are complete enough to win",
        default: "2",
        kind: Kind::Whole(1, 98),
    },
    Parameter {
        name: "cap_s",
        about: "simulated seconds after which a trial counts as undecided",
        default: "200",
        kind: Kind::Number(0.1, 3_600.0),
    },
];

/// The Raft cluster's size, timeouts and latencies for a trial.
#[derive(Clone, Debug)]
struct Cluster {
    servers: u16,
    /// The number of followers whose logs are long enough to win an election.
    electable: u16,
    timeout: SpanRange,
    heartbeat: Span,
    latency: Latency,
    write_latency: Span,
    time_limit: Span,
}

/// Id of the setup fault that keeps every server but the first down at the start, so that the first
/// becomes leader.
const HEAD_START: FaultId = FaultId(1);
/// Id of the setup fault that drops responses from the servers with short logs, so that the first
/// leader never repairs those logs.
const SHORT_LOGS: FaultId = FaultId(2);
/// Id of the leader crash. The experiment measures how long the cluster has no leader after it.
const CRASH: FaultId = FaultId(3);
/// The term of the initial log entries.
const LOG_TERM: u64 = 1;

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let ranges = settings.ranges("timeout_ms");
    let clusters: Vec<Cluster> =
        ranges.iter().map(|range| Cluster::new(settings, *range)).collect::<Result<_, _>>()?;

    let mut rows = Vec::new();
    for ((low, high), cluster) in ranges.iter().zip(&clusters) {
        let downtimes = Sample::new(trials.run(|seed| cluster.downtime(seed)));
        let mut cells = vec![
            ("timeout_ms", Cell::Text(format!("{low}..{high}"))),
            ("trials", Cell::Whole(trials.count)),
            ("undecided", Cell::Whole(downtimes.unfinished())),
        ];
        cells.extend(downtimes.columns());
        rows.push(Row(cells));
    }
    Ok(Measured { rows, published: published(settings) })
}

/// Returns the measurements from figure 16 of the Raft paper, if the settings match the setup of
/// that figure.
fn published(settings: &Settings) -> Option<Published> {
    // The defaults are the paper's setup. The figure has a line for each of several timeouts, and
    // the time limit is not part of the setup, so those two may differ.
    let matches_paper = PARAMETERS.iter().all(|parameter| {
        matches!(parameter.name, "timeout_ms" | "cap_s") || settings.is_default(parameter)
    });
    if !matches_paper {
        return None;
    }
    let rows = settings.ranges("timeout_ms").iter().filter_map(|range| published::line(*range));
    Published::if_any(published::SOURCE, rows.collect())
}

impl Cluster {
    fn new(settings: &Settings, (low_ms, high_ms): Bounds) -> Result<Cluster, String> {
        let servers = settings.whole("servers") as u16;
        let electable = settings.whole("electable") as u16;
        if electable >= servers {
            return Err(format!(
                "electable: found `{electable}`, expected at most the {} that survive",
                servers - 1
            ));
        }

        let timeout_min = from_millis(low_ms);
        let heartbeat = settings.number("heartbeat").map_or(Span(timeout_min.0 / 2), from_millis);
        if heartbeat >= timeout_min {
            return Err(format!(
                "heartbeat: found {heartbeat}, expected less than the shortest timeout, \
                 {timeout_min}"
            ));
        }

        let mean_ms = settings.float("latency_ms");
        let jitter = settings.float("jitter");
        let latency_min = from_millis(mean_ms * (1.0 - jitter));
        let latency_max = from_millis(mean_ms * (1.0 + jitter));
        Ok(Cluster {
            servers,
            electable,
            timeout: SpanRange(timeout_min..=from_millis(high_ms)),
            heartbeat,
            latency: Latency::Uniform(latency_min, latency_max),
            write_latency: settings.millis("write_ms"),
            time_limit: settings.seconds("cap_s"),
        })
    }

    /// Runs one trial. Returns the time from the leader's crash until all surviving servers follow
    /// a new leader, or `None` if that exceeds the time limit (`cap_s`).
    fn downtime(&self, seed: u64) -> Option<Span> {
        let mut trial = Trial::begin(self, seed);
        let leader = trial.elect()?;
        trial.diverge_logs(leader)?;

        // Crash the leader at a random point within its heartbeat interval, as in §9.3 of the Raft
        // paper.
        let interval = 0..=self.heartbeat.0.saturating_sub(1);
        let wait = KeyedRng::new(seed).number(Identity(0), Purpose::Own, &interval);
        let crashed_at = trial.now() + Span(wait);
        trial.run_to(crashed_at);
        trial.inject(crashed_at, CRASH, crash(vec![leader]));

        let recovered_at = trial.run_until_new_leader(leader, crashed_at)?;
        Some(recovered_at.since(crashed_at))
    }
}

/// One leader failover trial in progress.
struct Trial<'a> {
    cluster: &'a Cluster,
    world: World<Raft, Silent>,
    sink: TraceSink,
    /// The time by which the current phase of the trial (initial setup, or failover) must finish.
    phase_deadline: Instant,
}

impl Trial<'_> {
    fn begin(cluster: &Cluster, seed: u64) -> Trial<'_> {
        let spec = RaftSpec {
            election_timeout: cluster.timeout.clone(),
            heartbeat: cluster.heartbeat,
            ..RaftSpec::default()
        };
        // The first leader and the electable servers start with one more log entry than the others.
        let log_length = |index| if index <= cluster.electable { 2 } else { 1 };
        let disk = |index| Some(Raft::disk_with(LOG_TERM, log_length(index)));
        let mut sink = TraceSink::new(TraceLevel::Nothing);
        let setup = Setup {
            protocol: Raft::new(cluster.servers, spec),
            disks: (0..cluster.servers).map(disk).collect(),
            clients: Vec::new(),
            monitors: Vec::new(),
            topology: Topology::default(),
            network: Network::plain(cluster.latency.clone()),
            disk: DiskSpec {
                sync: Latency::Fixed(cluster.write_latency),
                durability: CrashDurability::Durable,
            },
            service: Service::default(),
            seed,
        };
        let world = World::new(setup, &mut sink);
        let phase_deadline = Instant::ZERO + cluster.time_limit;
        Trial { cluster, world, sink, phase_deadline }
    }

    fn now(&self) -> Instant {
        self.world.now()
    }

    fn nodes(&self) -> impl Iterator<Item = Address> + use<> {
        (1..=self.cluster.servers).map(Address::Node)
    }

    fn is_leader(&self, node: Address) -> bool {
        self.world.state(node).role == Role::Leader
    }

    fn inject(&mut self, at: Instant, fault: FaultId, primitive: FaultPrimitive) {
        self.world.apply(at, &injection(fault, primitive), &mut self.sink);
    }

    /// Processes the next event. Returns `None` if there is none before the deadline.
    fn step(&mut self) -> Option<()> {
        if self.world.next_at()? > self.phase_deadline {
            return None;
        }
        self.world.advance(&mut self.sink);
        Some(())
    }

    fn run_to(&mut self, at: Instant) {
        while self.world.next_at().is_some_and(|next| next < at) {
            self.world.advance(&mut self.sink);
        }
    }

    /// Elects the first server as the initial leader. If all servers have the same election
    /// timeout, every vote splits. The other servers are therefore kept down until the first one
    /// times out, and restart just in time to vote. The first server's log is complete enough to
    /// win.
    fn elect(&mut self) -> Option<Address> {
        let others: Vec<Address> = self.nodes().skip(1).collect();
        self.inject(Instant::ZERO, HEAD_START, crash(others));
        let first_timeout = self.world.next_at()?;
        self.world.apply(first_timeout, &Input::Heal(HEAD_START), &mut self.sink);
        loop {
            self.step()?;
            if let Some(leader) = self.nodes().find(|node| self.is_leader(*node)) {
                return Some(leader);
            }
        }
    }

    /// Lets the new leader's first entry reach only the servers with long logs, then runs to the
    /// next heartbeat. Returns `None` if the leader is deposed or time runs out.
    ///
    /// A leader repairs a short log as soon as it learns of it. To prevent that, the servers with
    /// short logs receive every heartbeat, but their responses to this leader are dropped.
    fn diverge_logs(&mut self, leader: Address) -> Option<()> {
        let with_short_logs: Vec<Address> =
            self.nodes().skip(usize::from(self.cluster.electable) + 1).collect();
        if !with_short_logs.is_empty() {
            let drop_responses = FaultPrimitive::Link {
                from: NodeSelector::Only(with_short_logs),
                to: NodeSelector::Only(vec![leader]),
                impairment: LinkImpairment::CUT,
            };
            self.inject(self.now(), SHORT_LOGS, drop_responses);
        }

        // Allow two round trips, each with a disk write, for the entry to be replicated. Then stop
        // just after the leader has started a heartbeat round, which restarts all election timers
        // together.
        let round_trip = Span(2 * self.cluster.latency.longest().0) + self.cluster.write_latency;
        let settled_at = self.now() + Span(2 * round_trip.0);
        loop {
            let previous_round = self.world.state(leader).round;
            self.step()?;
            if !self.is_leader(leader) {
                return None; // No stable leader: the timeouts are too short for the latency.
            }
            let has_sent_heartbeat = self.world.state(leader).round > previous_round;
            if self.now() >= settled_at && has_sent_heartbeat {
                return Some(());
            }
        }
    }

    /// Runs until a survivor is the leader and all other survivors follow it.
    fn run_until_new_leader(
        &mut self,
        old_leader: Address,
        crashed_at: Instant,
    ) -> Option<Instant> {
        self.phase_deadline = crashed_at + self.cluster.time_limit;
        let survivors: Vec<Address> = self.nodes().filter(|node| *node != old_leader).collect();
        loop {
            self.step()?;
            if self.agree_on_leader(&survivors) {
                return Some(self.now());
            }
        }
    }

    /// Returns whether one of `nodes` is the leader, and all of them follow it in its term.
    fn agree_on_leader(&self, nodes: &[Address]) -> bool {
        let Some(leader) = nodes.iter().find(|node| self.is_leader(**node)) else { return false };
        let term = self.world.state(*leader).term;
        let mut states = nodes.iter().map(|node| self.world.state(*node));
        states.all(|state| state.term == term && state.leader == leader.node())
    }
}
