//! Tests of service meshes against queueing theory and the expectations of the built-in scenarios.
//!
//! No parameter is fitted. Each service is a standard queueing model with known results, and the
//! bounds for a system follow from its configuration alone.

use std::ops::ControlFlow;

use faultlab_lab::scenario::builtin;
use faultlab_lab::{Scenario, Trial, read_scenario, read_scenario_file};
use faultlab_protocols::oracles::{State, Verdict};
use faultlab_sim::{
    Address, ClientReport, DropReason, EventKind, Instant, Record, Span, TraceLevel,
};

/// The seeds with which each scenario is run. Its expected outcome must hold for all of them.
const SEEDS: std::ops::RangeInclusive<u64> = 1..=5;

fn text(name: &str) -> &'static str {
    builtin::find(name).expect("it comes with the program")
}

fn read(text: &str) -> Scenario {
    read_scenario("test", text).unwrap_or_else(|report| panic!("{report}"))
}

/// Builds a mesh scenario with negligible network latency.
fn system(services: &str, until: &str) -> Scenario {
    read(&format!(
        "(title: \"theory\", protocol: Mesh({{{services}}}), network: (latency: Fixed(\"1us\")), \
         until: \"{until}\")"
    ))
}

fn play(
    scenario: &Scenario,
    seed: u64,
    keep: TraceLevel,
    mut see: impl FnMut(&Record),
) -> Vec<Verdict> {
    let mut trial = Trial::new(scenario, seed, keep);
    let end = Instant(scenario.until.0);
    trial.run(end, |record, _| {
        see(record);
        ControlFlow::Continue(())
    });
    trial.oracles().verdicts(end)
}

fn state(verdicts: &[Verdict], property: &str) -> State {
    verdicts.iter().find(|verdict| verdict.property == property).expect("it is judged").state
}

/// Returns the numbers of completed and failed requests, and the mean latency in milliseconds.
fn calls(scenario: &Scenario, seed: u64) -> (u64, u64, f64) {
    let mut begun = std::collections::BTreeMap::new();
    let (mut answered, mut lost, mut latency) = (0, 0, Span::ZERO);
    play(scenario, seed, TraceLevel::Milestones, |record| match &record.what {
        EventKind::Client(ClientReport::Called { call, .. }) => {
            begun.insert(call.serial, record.at);
        }
        EventKind::Client(ClientReport::Returned { call, .. }) => {
            answered += 1;
            latency = latency + record.at.since(begun[&call.serial]);
        }
        EventKind::Client(ClientReport::Abandoned { .. }) => lost += 1,
        _ => {}
    });
    (answered, lost, latency.as_millis_f64() / answered as f64)
}

#[track_caller]
fn assert_near(found: f64, predicted: f64) {
    let off = (found / predicted - 1.0).abs();
    assert!(off < 0.03, "{found} is {:.1} % off {predicted}", off * 100.0);
}

/// Erlang C: the probability that a request waits, given an offered load of `load` on `workers`
/// workers.
fn erlang_c(load: f64, workers: u32) -> f64 {
    let term = |k: u32| (1..=k).fold(1.0, |term, k| term * load / f64::from(k));
    let last = term(workers) * f64::from(workers) / (f64::from(workers) - load);
    last / ((0..workers).map(term).sum::<f64>() + last)
}

/// Models an M/M/4 queue: four workers, and 150 requests per second with a mean service time of 20
/// ms.
#[test]
#[ignore = "slow"]
fn latency_and_utilisation_match_queueing_theory() {
    let services = "\"users\": (calls: \"150/s\", needs: {\"db\": ()}),
                 \"db\": (workers: 4, takes: \"20ms\", queue: 10_000)";
    let scenario = system(services, "200s");
    let (load, workers) = (3.0, 4);
    let predicted = 20.0 + 20.0 * erlang_c(load, workers) / (f64::from(workers) - load);
    let latency: f64 = SEEDS.map(|seed| calls(&scenario, seed).2).sum();
    assert_near(latency / SEEDS.count() as f64, predicted);

    let mut trial = Trial::new(&scenario, 1, TraceLevel::Nothing);
    let looks = 10_000;
    let busy = (1..=looks).map(|look| {
        trial.run(Instant(look * 20_000), |_, _| ControlFlow::Continue(()));
        let db = trial.world().inspect(Address::Node(1), 0).expect("it is there");
        db.report.glance.length
    });
    assert_near(busy.sum::<u64>() as f64 / looks as f64, load);
}

/// Checks the mean latency of a mix of two request types. Of every 100 requests, 75 are ordinary
/// and take 4 ms. The other 25 are reports, which take 100 ms and call the `archive` service twice.
#[test]
#[ignore = "slow"]
fn request_kind_sets_the_service_time_in_every_service() {
    let services = "\"users\": (calls: \"100/s\", asks: {\"report\": 0.25}, needs: {\"web\": ()}),
                 \"web\": (takes: \"4ms\", kinds: {\"report\": (takes: \"100ms\", times:
                 {\"archive\": 2})}, needs: {\"archive\": (times: 0)}),
                 \"archive\": (takes: \"7ms\", kinds: {\"report\": (takes: \"50ms\")})";
    let (answered, lost, latency) = calls(&system(services, "400s"), 1);
    assert_eq!(lost, 0);
    assert_near(answered as f64, 40_000.0);
    assert_near(latency, 0.75 * 4.0 + 0.25 * (100.0 + 2.0 * 50.0));
}

/// Models an M/M/2/6 queue: 100 requests per second of 40 ms each are twice the capacity of two
/// workers.
#[test]
#[ignore = "slow"]
fn bounded_queue_rejection_rate_matches_theory() {
    let services = "\"users\": (calls: \"100/s\", needs: {\"search\": ()}),
                 \"search\": (workers: 2, takes: \"40ms\", queue: 4)";
    let (answered, lost, _) = calls(&system(services, "300s"), 1);
    let (load, workers) = (4.0_f64, 2);
    let states =
        (0..=6).map(|k| (1..=k).fold(1.0, |state, k| state * load / f64::from(k.min(workers))));
    let states: Vec<f64> = states.collect();
    let served = 1.0 - states[6] / states.iter().sum::<f64>();
    assert_near(answered as f64 / (answered + lost) as f64, served);
}

/// Little's law: 25 requests per second per instance need 10 connections if each takes 400 ms.
#[test]
#[ignore = "slow"]
fn pool_is_exhausted_where_littles_law_predicts() {
    let slow = |by: &str| {
        let text = text("mesh-pool").replace("480ms", by);
        read(&text.replace("60s", "45s").replace("90s", "45s"))
    };
    for seed in SEEDS {
        let served = |by| state(&play(&slow(by), seed, TraceLevel::Milestones, |_| {}), "served");
        assert_eq!(served("330ms"), State::Held, "9 connections are wanted, seed {seed}");
        assert_eq!(served("480ms"), State::Violated, "12.8 connections are wanted, seed {seed}");
    }
}

/// Three layers with three attempts each turn one request into 27 attempts.
#[test]
fn retries_multiply_across_layers() {
    let down = text("mesh-retries").replace("Pause(", "CrashStop(").replace(", lasts: \"10s\"", "");
    let rare = down.replace("20/s", "1/s").replace("at: \"20s\"", "at: \"1ms\"");
    // Shorten the run to 35 s, so that it ends before the health check takes the crashed service
    // out of rotation.
    let scenario = read(&rare.replace("60s", "35s"));
    let (mut tries, mut given_up) = (0, 0);
    let calls = play(&scenario, 1, TraceLevel::Everything, |record| match &record.what {
        EventKind::Dropped { why: DropReason::Down, .. } => tries += 1,
        EventKind::Client(ClientReport::Abandoned { .. }) => given_up += 1,
        _ => {}
    });
    assert_eq!(state(&calls, "served"), State::Violated);
    let under_way = 8 * 27;
    assert!(given_up > 20, "{given_up}");
    assert!((given_up * 27..given_up * 27 + under_way).contains(&tries), "{tries} of {given_up}");
}

/// The database can handle 200 requests per second, and retries turn each user request into 27
/// attempts. The system therefore recovers at 7 user requests per second (189 attempts), but not at
/// 20 (540 attempts).
#[test]
#[ignore = "slow"]
fn retries_sustain_an_outage_only_above_database_capacity() {
    for seed in SEEDS {
        let at = |rate: &str| {
            let scenario = read(&text("mesh-retries").replace("20/s", rate));
            state(&play(&scenario, seed, TraceLevel::Milestones, |_| {}), "metastable")
        };
        assert_eq!(at("7/s"), State::Held, "seed {seed}");
        assert_eq!(at("20/s"), State::Stalled, "seed {seed}");
    }
}

/// Runs each variation in a scenario file's `what_if` list, and describes those that do not have
/// their expected outcome.
fn unmet_what_ifs(text: &str) -> Vec<String> {
    let described = read_scenario_file("test", text).unwrap_or_else(|report| panic!("{report}"));
    let unmet = described.what_if.iter().filter(|what_if| !what_if.is_met(1));
    unmet.map(ToString::to_string).collect()
}

#[test]
#[ignore = "slow"]
fn the_what_ifs_of_builtin_meshes_have_their_outcomes() {
    let ours = faultlab_assets::SCENARIOS.iter().filter(|(name, _)| name.starts_with("mesh-"));
    let mut wrong = Vec::new();
    for (name, text) in ours {
        wrong.extend(unmet_what_ifs(text).into_iter().map(|what_if| format!("{name}: {what_if}")));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// Every example in `docs/service-graphs.md` parses and meets its expectations.
#[test]
#[ignore = "slow"]
fn documented_examples_meet_their_expectations() {
    let page = include_str!("../../../../../docs/service-graphs.md");
    let examples =
        page.split("```").skip(1).step_by(2).filter_map(|code| code.strip_prefix("ron\n"));
    let mut count = 0;
    for example in examples {
        let scenario = read(example);
        let verdicts = play(&scenario, 1, TraceLevel::Milestones, |_| {});
        for expected in &scenario.expect {
            assert!(expected.is_met(&verdicts), "{}: {expected}", scenario.title);
        }
        assert_eq!(unmet_what_ifs(example), Vec::<String>::new(), "{}", scenario.title);
        count += 1;
    }
    assert_eq!(count, 3, "the number of examples");
    let mut start = read(faultlab_assets::SCENARIO_TEMPLATE);
    assert_eq!(state(&play(&start, 1, TraceLevel::Milestones, |_| {}), "served"), State::Violated);
    start = read(&faultlab_assets::SCENARIO_TEMPLATE.replace("pool: 10", "pool: 20"));
    assert_eq!(state(&play(&start, 1, TraceLevel::Milestones, |_| {}), "served"), State::Held);
}

/// Each validation error in a service graph points at its source location and, for a typo, suggests
/// a correction.
#[test]
fn invalid_mesh_is_reported_with_its_location() {
    let found = |from: &str, to: &str| {
        let text = faultlab_assets::SCENARIO_TEMPLATE.replacen(from, to, 1);
        let report = read_scenario("mine.ron", &text).expect_err("it is wrong");
        (report.found.to_string(), report.to_string())
    };
    for (from, to, marked, says) in [
        ("depends_on: {\"db\"", "depends_on: {\"bd\"", "\"bd\"", "help: did you mean `db`?"),
        ("pool: 10", "pool: 0", "0", "a whole number from 1 to 1000000"),
        ("pool: 10", "pol: 10", "pol", "did you mean `pool`"),
        ("\"50/s\"", "\"often\"", "\"often\"", "such as \"100/s\""),
        ("rate: \"50/s\", ", "", "{", "no service generates requests"),
        ("\"db\": (service_time", "\"api\": (service_time", "\"api\"", "defined twice"),
        ("Node(\"db\")", "Node(\"api.3\")", "\"api.3\"", "there is no service called `api.3`"),
        (
            "\"db\": (service_time: \"20ms\"",
            "\"db\": (depends_on: {\"web\": ()}",
            "\"api\"",
            "web → api → db → web",
        ),
        ("title:", "nodes: 7, title:", "7", "the services have 5 instances"),
        ("\"20ms\"", "\"2h\"", "\"2h\"", "a duration from 0us to 1h"),
    ] {
        let (found, report) = found(from, to);
        assert!(report.contains(says), "{report}");
        assert_eq!(found, marked, "{report}");
    }
}
