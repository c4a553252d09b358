//! Checks that the oracles miss nothing when faults exceed what a protocol tolerates.
//!
//! A simple check of the clients' requests and the nodes' final stores looks for lost writes and
//! wrong reads. It shares no code with the oracles, which must report whatever it finds.

use std::collections::BTreeMap;

use faultlab_lab::scenario::build_simulation;
use faultlab_lab::{Driver, Scenario};
use faultlab_sim::{Address, ClientReport, EventKind, Instant, Op, Outcome, Record, Span};

use super::dice::Dice;
use super::faults::group;
use super::sweep_seeds;
use crate::bare_run::{Finished, PROTOCOLS, parse, run};

const RUNS: u64 = 3_000;
/// All faults have ended by this time, and the run goes on for as long again.
const CALM: Span = Span::secs(5);
const DURABILITY: [&str; 3] = ["durable", "no lost write", "no lost update"];
const FRESHNESS: [&str; 2] = ["linearizable", "regular"];
const CORRECTNESS: [&str; 3] = ["linearizable", "regular", "integrity"];

#[derive(Clone, Copy, Debug)]
struct Request {
    op: Op,
    start: Instant,
    end: Option<(Instant, Outcome)>,
}

impl Request {
    fn is_acknowledged_before(&self, time: Instant) -> bool {
        self.end.is_some_and(|(at, outcome)| at < time && outcome == Outcome::Written)
    }
}

/// The requests of the clients by key, and by `CallId::key`.
#[derive(Default)]
struct History(BTreeMap<u64, BTreeMap<u64, Request>>);

impl History {
    fn observe(&mut self, record: &Record) {
        let (EventKind::Client(report), Some(Address::Client(_))) = (&record.what, record.who)
        else {
            return;
        };
        match *report {
            ClientReport::Called { call, op } => {
                let request = Request { op, start: record.at, end: None };
                self.0.entry(op.key()).or_default().insert(call.key(), request);
            }
            ClientReport::Returned { call, op, outcome } => {
                let request = self.0.entry(op.key()).or_default().get_mut(&call.key());
                request.expect("it was called").end = Some((record.at, outcome));
            }
            _ => {}
        }
    }

    fn all(&self) -> impl Iterator<Item = &Request> {
        self.0.values().flat_map(BTreeMap::values)
    }

    fn write_of(&self, key: u64, value: u64) -> Option<&Request> {
        self.0[&key].values().find(|request| request.op == Op::Write { key, value })
    }

    /// Returns whether `value` is nothing, or no client's, or was written before `write` began.
    fn predates(&self, value: Option<u64>, write: &Request) -> bool {
        let source = value.and_then(|value| self.write_of(write.op.key(), value));
        source.is_none_or(|source| source.is_acknowledged_before(write.start))
    }

    fn reads(&self) -> impl Iterator<Item = (&Request, Option<u64>)> {
        self.all().filter_map(|request| match request.end {
            Some((_, Outcome::Read(value))) => Some((request, value)),
            _ => None,
        })
    }

    fn invented_read(&self) -> Option<&Request> {
        let is_invented = |key, value| self.write_of(key, value).is_none();
        let mut reads = self.reads();
        Some(reads.find(|(read, value)| value.is_some_and(|it| is_invented(read.op.key(), it)))?.0)
    }

    fn stale_read(&self) -> Option<&Request> {
        let misses_write = |(read, value): &(&Request, Option<u64>)| {
            let mut writes = self.0[&read.op.key()].values();
            writes.any(|it| it.is_acknowledged_before(read.start) && self.predates(*value, it))
        };
        Some(self.reads().find(misses_write)?.0)
    }

    /// Finds an acknowledged write of which no store has the value, or a newer one.
    fn lost_write(&self, stores: &[BTreeMap<u64, u64>], end: Instant) -> Option<&Request> {
        // A cluster that has stopped may still have the write in a log that it cannot apply.
        let calm = Instant::ZERO + CALM;
        self.all().find(|it| it.start > calm && it.is_acknowledged_before(end))?;
        self.all().filter(|write| write.is_acknowledged_before(calm)).find(|write| {
            stores.iter().all(|store| self.predates(store.get(&write.op.key()).copied(), write))
        })
    }
}

fn draw_fault(number: u64, nodes: u64, dice: &mut Dice) -> String {
    let all: Vec<u64> = (1..=nodes).collect();
    let some = group(&if dice.percent(40) { all } else { dice.up_to(&all, nodes) });
    let one = format!("\"n{}\"", dice.between(1, nodes));
    let lasts = dice.magnitude(20, 1_500);
    let choices = [
        format!("CrashRecovery(node: {some}, disk: Wiped, down: \"{lasts}ms\")"),
        format!("CrashRecovery(node: {some}, disk: Wiped, down: \"{lasts}ms\")"),
        format!("CrashRecovery(node: {some}, disk: UnsyncedLost, down: \"{lasts}ms\")"),
        format!("FlipBit(node: {some}, place: {})", dice.pick(&["Memory", "Disk", "Transit"])),
        format!("WrongCore(node: {some}, rate: 0.3)"),
        format!("GrayContent(node: {some}, content: {})", dice.pick(&["Stale", "Wrong"])),
        format!("Lie(nodes: {some}, kind: {})", dice.pick(&["Opposite", "Value", "Denial"])),
        format!("Equivocate(nodes: {one})"),
        format!("EarlyAnswer(node: {some})"),
        format!("SlowDisk(node: {some}, by: \"300ms\")"),
        format!("Partition(kind: Complete, isolate: {one})"),
        format!("ClockStep(node: {one}, by: \"{}2s\")", dice.pick(&['+', '-'])),
    ];
    let fault = dice.pick(&choices.each_ref());
    let at = dice.between(1_000, 3_000);
    format!("(id: \"f{number}\", at: \"{at}ms\", until: \"{}ms\", fault: {fault})", at + lasts)
}

/// Returns the store of each node at the end of a run.
fn final_stores(scenario: &Scenario, driver: &Driver) -> Vec<BTreeMap<u64, u64>> {
    let inspect = |node| driver.world().inspect(Address::Node(node), usize::MAX);
    let nodes = (1..=scenario.nodes).filter_map(inspect);
    nodes.map(|node| node.report.store.into_iter().collect()).collect()
}

/// Returns the stores at `wait` after a further restart of all nodes. They show what the disks
/// have.
fn stores_after_restart(scenario: &Scenario, seed: u64, wait: Span) -> Vec<BTreeMap<u64, u64>> {
    let restart = format!(
        r#"protocol: Raft(), nodes: 1, until: "{}",
        faults: [(id: "restart", at: "{}", fault: CrashRecovery(node: All, down: "1ms"))]"#,
        scenario.until + wait,
        scenario.until
    );
    let Scenario { faults, until, .. } = parse(&restart);
    let faults = [scenario.faults.clone(), faults].concat();
    let longer = Scenario { faults, until, ..scenario.clone() };
    final_stores(&longer, &run(&longer, seed, |_| ()).driver)
}

fn draw(protocol: &str, fewest: u16, dice: &mut Dice) -> String {
    let nodes = dice.between(fewest.max(2).into(), 5);
    let load = dice.pick(&["keys: 3", "keys: 300", "keys: 300, reads_percent: 0"]);
    let faults = (1..=dice.between(1, 4)).map(|number| draw_fault(number, nodes, dice));
    let faults = faults.collect::<Vec<_>>().join(", ");
    let fsync = dice.percent(80);
    format!(
        r#"protocol: {protocol}(), nodes: {nodes}, workload: Register({load}), faults: [{faults}],
        switches: [(at: "0s", switch: "fsync", on: {fsync})], until: "{}""#,
        CALM + CALM
    )
}

#[test]
#[ignore = "slow"]
fn every_lost_write_and_wrong_read_is_reported() {
    let protocols: Vec<_> = PROTOCOLS.into_iter().filter(|(name, _)| *name != "Swim").collect();
    let mut found: BTreeMap<&str, usize> = BTreeMap::new();
    let mut missed = Vec::new();
    for seed in sweep_seeds(RUNS) {
        let mut dice = Dice::new(seed);
        let (protocol, fewest) = dice.pick(&protocols);
        let fields = draw(protocol, fewest, &mut dice);
        let scenario = parse(&fields);
        let mut history = History::default();
        let Finished { findings, driver } = run(&scenario, seed, |record| history.observe(record));

        let has_finding = |of: &[&str]| findings.iter().any(|it| of.contains(&it.property));
        let end = driver.position().at;
        let mut stores = final_stores(&scenario, &driver);
        // Some nodes load their store at once, and others must first apply their log again.
        for wait in [Span::millis(2), Span::secs(1)] {
            if history.lost_write(&stores, end).is_some() && !has_finding(&DURABILITY) {
                stores.extend(stores_after_restart(&scenario, seed, wait));
            }
        }
        let promises_freshness =
            build_simulation::checked_properties(&scenario).contains(&FRESHNESS[0]);
        let harms: [(&str, Option<&Request>, &[&str]); 3] = [
            ("lost write", history.lost_write(&stores, end), &DURABILITY),
            ("invented read", history.invented_read(), &CORRECTNESS),
            ("stale read", history.stale_read().filter(|_| promises_freshness), &FRESHNESS),
        ];
        for (harm, request, properties) in harms {
            let Some(request) = request else { continue };
            *found.entry(harm).or_default() += 1;
            if !has_finding(properties) {
                missed.push(format!("seed {seed}, {harm} {request:?}:\n{fields}"));
            }
        }
    }
    println!("runs with each harm: {found:?}");
    assert!(missed.is_empty(), "{}", missed.join("\n"));
    assert_eq!(found.len(), 3, "the faults are too weak");
}
