//! Measures how much availability extra servers add when some failures have a common cause.
//!
//! Each server is unavailable for a fraction `u` of the time. A fraction `β` of that downtime is
//! common to all servers (the beta-factor model of reliability engineering), and the rest is
//! independent. Each trial samples which servers are down, runs Raft without them, and checks
//! whether a request gets a response. The analytical result is shown for comparison.

use std::ops::ControlFlow;

use faultlab_lab::scenario::PlannedFault;
use faultlab_lab::{Scenario, Trial};
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::raft::RaftSpec;
use faultlab_sim::rng::{Identity, KeyedRng, Purpose};
use faultlab_sim::{Address, ClientReport, EventKind, Instant, Rate, Span, TraceLevel};

use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::statistics::share;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::reference_values::{Published, common_cause as published};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment common-cause`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
    name: "common-cause",
    title: "how correlated failures limit the availability gained by adding servers",
    parameters: PARAMETERS,
    trials: 100_000,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "unavailable",
        about: "fraction of the time that a server is down",
        default: "0.01",
        kind: Kind::Number(0.0, 1.0),
    },
    Parameter {
        name: "beta",
        about: "fraction of the downtime that has a common cause; one row per value",
        default: "0;0.01;0.1",
        kind: Kind::Numbers(0.0, 1.0),
    },
    Parameter {
        name: "servers",
        about: "number of servers; one row per value",
        default: "3;5",
        kind: Kind::Wholes(1, 9),
    },
];

/// Deadline for the first response. Long enough for several elections.
const RESPONSE_DEADLINE: Span = Span::secs(10);
/// RNG key for the draw that decides whether a common-cause failure occurs. Each server uses its
/// own number as the key for its independent failure. This key is above every server number, so
/// that no two draws share a key.
const COMMON_CAUSE_KEY: u64 = 64;

#[expect(clippy::unnecessary_wraps, reason = "`Experiment::measure` has this signature")]
fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let unavailable = settings.float("unavailable");
    let mut rows = Vec::new();
    let mut published_rows = Vec::new();
    for &beta in settings.numbers("beta") {
        for &servers in settings.wholes("servers") {
            rows.push(measure_row(servers as u16, unavailable, beta, trials));
            published_rows.extend(published::stated(servers as u16, unavailable, beta));
        }
    }
    Ok(Measured { rows, published: Published::if_any(published::SOURCE, published_rows) })
}

fn measure_row(servers: u16, unavailable: f64, beta: f64, trials: &Trials) -> Row {
    let outages = trials.count_true(|seed| {
        let down = sample_down_servers(servers, unavailable, beta, seed);
        !is_available(servers, down, seed)
    });
    let (measured, stderr) = share(outages, trials.count);
    let formula = published::unavailability(servers, unavailable, beta);
    Row(vec![
        ("servers", Cell::Whole(u64::from(servers))),
        ("beta", Cell::Number(beta)),
        ("trials", Cell::Whole(trials.count)),
        ("unavailability_ppm", Cell::Number(measured * 1e6)),
        ("stderr_ppm", Cell::Number(stderr * 1e6)),
        ("formula_ppm", Cell::Number(formula * 1e6)),
    ])
}

/// Samples which servers are down.
fn sample_down_servers(servers: u16, unavailable: f64, beta: f64, seed: u64) -> Vec<Address> {
    let rate = |share: f64| Rate::ppm(libm::round(share * 1e6) as u32);
    let rng = KeyedRng::new(seed);
    if rng.hits(Identity(COMMON_CAUSE_KEY), Purpose::Own, rate(unavailable * beta)) {
        return (1..=servers).map(Address::Node).collect();
    }
    let independent = rate(unavailable * (1.0 - beta));
    (1..=servers)
        .filter(|server| rng.hits(Identity(u64::from(*server)), Purpose::Own, independent))
        .map(Address::Node)
        .collect()
}

/// Returns whether a cluster with these servers down responds to a request. Skips the simulation if
/// none is down.
fn is_available(servers: u16, down: Vec<Address>, seed: u64) -> bool {
    if down.is_empty() {
        return true;
    }
    let raft = ProtocolSpec::Raft(RaftSpec::default());
    let mut scenario = Scenario::plain("servers are down", raft, servers);
    scenario.faults.push(PlannedFault {
        id: "down".to_owned(),
        at: Span::ZERO,
        until: None,
        fault: FaultSpec::CrashStop { node: Target::Nodes(down) },
    });

    let mut has_response = false;
    let mut trial = Trial::new(&scenario, seed, TraceLevel::Milestones);
    trial.run(Instant::ZERO + RESPONSE_DEADLINE, |record, _| {
        if matches!(record.what, EventKind::Client(ClientReport::Returned { .. })) {
            has_response = true;
        }
        if has_response { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    has_response
}
