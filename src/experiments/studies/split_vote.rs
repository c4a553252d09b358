//! Measures how often the first Raft election ends in a split vote when all election timers start
//! together.
//!
//! Ongaro's dissertation (2014, §9.2) gives a formula for uniformly distributed timeouts and a
//! fixed latency. The experiment runs this crate's Raft under the formula's assumptions: disk
//! writes are instantaneous, and timeouts are so long relative to their range that no server times
//! out twice before the first election is over.
//!
//! Non-goals: later terms. All timers restart, so each term would have the same probability.

use crate::experiments::harness::idle_client::Silent;
use crate::experiments::harness::parameter::{Bounds, Kind, Parameter, Settings, written};
use crate::experiments::harness::statistics::share;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::reference_values::{Published, split_vote as published};
use crate::experiments::{Experiment, Measured, Trials};
use crate::protocols::raft::{Raft, RaftSpec};
use crate::sim::model::disk::DiskSpec;
use crate::sim::{
    Address, CrashDurability, FaultId, FaultPrimitive, Input, Instant, Latency, Network,
    NodeSelector, Plan, ProcessState, Role, Service, Setup, Sim, Span, SpanRange, StartCondition,
    Topology, TraceLevel, TraceSink, World,
};

/// The definition of `faultlab experiment split-vote`.
pub const EXPERIMENT: Experiment = Experiment {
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
    split: bool,
    /// The time at which the first server became a candidate, minus the minimum election timeout.
    first_candidacy: Span,
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let (servers, failed) = (settings.whole("servers"), settings.whole("failed"));
    if failed >= servers {
        return Err(format!(
            "failed: found `{failed}`, expected less than the {servers} servers, so that one is up"
        ));
    }
    let latency = settings.ranges("latency")[0];
    let vote = Election { servers: servers as u16, failed: failed as u16, latency };
    let tallies = trials.run(|seed| vote.run_trial(seed));
    let split = tallies.iter().filter(|tally| tally.split).count() as u64;
    let (p_split, p_split_stderr) = share(split, trials.count);
    let first: u64 = tallies.iter().map(|tally| tally.first_candidacy.0).sum();
    let formula = (latency.0 >= latency.1).then(|| published::chance(servers, failed, latency.0));
    let row = Row(vec![
        ("servers", Cell::Whole(servers)),
        ("failed", Cell::Whole(failed)),
        ("latency", Cell::Text(written(&[latency]))),
        ("trials", Cell::Whole(trials.count)),
        ("p_split", Cell::Number(p_split)),
        ("p_split_stderr", Cell::Number(p_split_stderr)),
        ("p_split_formula", Cell::from(formula)),
        ("first_timeout", Cell::Number(first as f64 / (trials.count * TIMEOUT_RANGE.0) as f64)),
        ("expected_first_timeout", Cell::Number(1.0 / (servers - failed + 1) as f64)),
    ]);
    let stated = published::stated(servers, failed, latency).or_else(|| {
        let share = published::chance(servers, failed, latency.0);
        formula.map(|_| Row(vec![("p_split", Cell::Number(share))]))
    });
    let published = stated.map(|row| Published { source: published::SOURCE, rows: vec![row] });
    Ok(Measured { rows: vec![row], published })
}

impl Election {
    /// Runs one election.
    fn run_trial(self, seed: u64) -> Tally {
        let mut sink = TraceSink::new(TraceLevel::Nothing);
        let mut world = self.world(seed, &mut sink);
        if self.failed > 0 {
            let down = (self.servers - self.failed + 1..=self.servers).map(Address::Node);
            let primitive = FaultPrimitive::Power {
                node: NodeSelector::Only(down.collect()),
                to: ProcessState::Down,
            };
            let plan = Plan {
                steps: vec![(StartCondition::After(Span::ZERO), primitive)],
                ..Plan::default()
            };
            world.apply(Instant::ZERO, &Input::Inject(FaultId(1), plan), &mut sink);
        }
        let up: Vec<Address> = (1..=self.servers - self.failed).map(Address::Node).collect();
        let mut first_candidacy = None;
        loop {
            let has_advanced = world.advance(&mut sink);
            assert!(has_advanced, "a server that is up has a timer or a message to come");
            let at = world.now();
            let has_timed_out = |who: &Address| world.state(*who).term > 0;
            if first_candidacy.is_none() && up.iter().any(has_timed_out) {
                first_candidacy = Some(at.since(Instant::ZERO + TIMEOUT_MIN));
            }
            let led = |who: &Address| world.state(*who).role == Role::Leader;
            let over = |who: &Address| world.state(*who).term > 1;
            let elected = up.iter().any(led);
            if elected || up.iter().any(over) {
                let first_candidacy =
                    first_candidacy.expect("every election starts with a timeout");
                return Tally { split: !elected, first_candidacy };
            }
        }
    }

    fn world(self, seed: u64, sink: &mut TraceSink) -> World<Raft, Silent> {
        let share = |share: f64| Span(libm::round(share * TIMEOUT_RANGE.0 as f64) as u64);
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
            network: Network::plain(Latency::Uniform(share(self.latency.0), share(self.latency.1))),
            disk: DiskSpec { sync: Latency::Fixed(Span::ZERO), mood: CrashDurability::Durable },
            service: Service::default(),
            seed,
        };
        World::new(setup, sink)
    }
}
