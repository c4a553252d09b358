//! Measures how often the first Raft election ends in a split vote when all election timers start
//! together.
//!
//! Ongaro's dissertation (2014, §9.2) gives a formula for uniformly distributed timeouts and a
//! fixed latency. The experiment runs faultlab's Raft under the formula's assumptions: disk
//! writes are instantaneous, and timeouts are so long relative to their range that no server times
//! out twice before the first election is over.
//!
//! Non-goals: later terms. All timers restart, so each term would have the same probability.

use faultlab_protocols::protocols::raft::{Raft, RaftSpec};
use faultlab_sim::model::disk::DiskSpec;
use faultlab_sim::{
    Address, CrashDurability, FaultId, Instant, Latency, Network, Role, Service, Setup, Sim, Span,
    SpanRange, Topology, TraceLevel, TraceSink, World,
};

use crate::experiments::harness::idle_client::Silent;
use crate::experiments::harness::parameter::{Bounds, Kind, Parameter, Settings, written};
use crate::experiments::harness::scenarios::{crash, injection};
use crate::experiments::harness::statistics::share;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::reference_values::{Published, split_vote as published};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment split-vote`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
    name: "split-vote",
    title: "how often a Raft election ends in a split vote",
    parameters: PARAMETERS,
    trials: 10_000,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "servers",
        about: "number of servers",
        default: "5",
        kind: Kind::Whole(1, 99),
    },
    Parameter {
        name: "failed",
        about: "number of crashed servers",
        default: "1",
        kind: Kind::Whole(0, 98),
    },
    Parameter {
        name: "latency",
        about: "one-way latency as a fraction of the election timeout range; a range is sampled \
            uniformly",
        default: "0.2",
        kind: Kind::Range(0.0, 1.0),
    },
];

/// Width of the election timeout range. Wide enough that two servers almost never pick the same
/// timeout.
const TIMEOUT_RANGE: Span = Span::secs(1_000);
/// The minimum election timeout. It is so long that no server times out a second time during the
/// first election, which takes at most the width of the timeout range plus two latencies.
const TIMEOUT_MIN: Span = Span(10 * TIMEOUT_RANGE.0);

/// The cluster size, number of crashed servers and latency range for one election trial.
#[derive(Clone, Copy, Debug)]
struct Election {
    servers: u16,
    failed: u16,
    latency: Bounds,
}

/// The result of one election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Tally {
    is_split: bool,
    /// The time at which the first server became a candidate, minus the minimum election timeout.
    first_candidacy: Span,
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let servers = settings.whole("servers");
    let failed = settings.whole("failed");
    if failed >= servers {
        return Err(format!(
            "failed: found `{failed}`, expected less than the {servers} servers, so that one is up"
        ));
    }
    let latency = settings.ranges("latency")[0];

    let election = Election { servers: servers as u16, failed: failed as u16, latency };
    let tallies = trials.run(|seed| election.run_trial(seed));
    let splits = tallies.iter().filter(|tally| tally.is_split).count() as u64;
    let (p_split, p_split_stderr) = share(splits, trials.count);
    // The mean time of the first timeout, as a fraction of the timeout range.
    let total_wait: u64 = tallies.iter().map(|tally| tally.first_candidacy.0).sum();
    let first_timeout = total_wait as f64 / (trials.count * TIMEOUT_RANGE.0) as f64;

    // The formula applies only to a fixed latency.
    let (latency_min, latency_max) = latency;
    let is_fixed = latency_min >= latency_max;
    let formula = is_fixed.then(|| published::chance(servers, failed, latency_min));

    // The expected first timeout is the mean of the minimum of `n` uniform values, `1 / (n + 1)`,
    // where `n` is the number of running servers.
    let row = Row(vec![
        ("servers", Cell::Whole(servers)),
        ("failed", Cell::Whole(failed)),
        ("latency", Cell::Text(written(&[latency]))),
        ("trials", Cell::Whole(trials.count)),
        ("p_split", Cell::Number(p_split)),
        ("p_split_stderr", Cell::Number(p_split_stderr)),
        ("p_split_formula", Cell::from(formula)),
        ("first_timeout", Cell::Number(first_timeout)),
        ("expected_first_timeout", Cell::Number(1.0 / (servers - failed + 1) as f64)),
    ]);
    // Compare with the value that the dissertation states, or else with its formula.
    let formula_row = formula.map(|p_split| Row(vec![("p_split", Cell::Number(p_split))]));
    let published = published::stated(servers, failed, latency)
        .or(formula_row)
        .map(|row| Published { source: published::SOURCE, rows: vec![row] });
    Ok(Measured { rows: vec![row], published })
}

impl Election {
    /// Runs until a leader is elected or a second term begins.
    fn run_trial(self, seed: u64) -> Tally {
        let mut sink = TraceSink::new(TraceLevel::Nothing);
        let mut world = self.world(seed, &mut sink);
        let survivors = self.servers - self.failed;
        if self.failed > 0 {
            let down = (survivors + 1..=self.servers).map(Address::Node).collect();
            world.apply(Instant::ZERO, &injection(FaultId(1), crash(down)), &mut sink);
        }

        let mut first_candidacy = None;
        loop {
            let has_advanced = world.advance(&mut sink);
            assert!(has_advanced, "a server that is up has a timer or a message to come");

            let states = || (1..=survivors).map(|node| world.state(Address::Node(node)));
            // Servers start in term 0, and a candidate begins term 1. If term 2 begins before there
            // is a leader, the vote in term 1 was split.
            if first_candidacy.is_none() && states().any(|state| state.term > 0) {
                first_candidacy = Some(world.now().since(Instant::ZERO + TIMEOUT_MIN));
            }
            let has_leader = states().any(|state| state.role == Role::Leader);
            if has_leader || states().any(|state| state.term > 1) {
                let first_candidacy =
                    first_candidacy.expect("every election starts with a timeout");
                return Tally { is_split: !has_leader, first_candidacy };
            }
        }
    }

    fn world(self, seed: u64, sink: &mut TraceSink) -> World<Raft, Silent> {
        let duration = |fraction: f64| Span(libm::round(fraction * TIMEOUT_RANGE.0 as f64) as u64);
        let (latency_min, latency_max) = self.latency;
        let spec = RaftSpec {
            election_timeout: SpanRange(TIMEOUT_MIN..=TIMEOUT_MIN + TIMEOUT_RANGE),
            heartbeat: TIMEOUT_RANGE,
            ..RaftSpec::default()
        };
        let setup = Setup {
            protocol: Raft::new(self.servers, spec),
            disks: vec![None; usize::from(self.servers)],
            clients: Vec::new(),
            monitors: Vec::new(),
            topology: Topology::default(),
            network: Network::plain(Latency::Uniform(duration(latency_min), duration(latency_max))),
            disk: DiskSpec {
                sync: Latency::Fixed(Span::ZERO),
                durability: CrashDurability::Durable,
            },
            service: Service::default(),
            seed,
        };
        World::new(setup, sink)
    }
}
