//! Runs small service graphs, and collects their requests and events from the raw trace.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};

use faultlab_lab::{Scenario, Trial, read_scenario};
use faultlab_protocols::oracles::State;
use faultlab_sim::{
    Address, CallEvent, CallFailure, ClientReport, EventKind, InstanceEvent, Instant, MessageClass,
    Outcome, ProtocolEvent, TraceLevel,
};

/// Returns the RON text of a service graph scenario with negligible network latency. Each string in
/// `faults` holds the fields of one fault, except its ID.
pub fn text(services: &str, faults: &[&str], until: u32) -> String {
    let faults = faults.iter().enumerate().map(|(id, fault)| format!("(id: \"f{id}\", {fault})"));
    let faults = faults.collect::<Vec<_>>().join(", ");
    format!(
        "(title: \"theory\", protocol: Mesh({{{services}}}), network: (latency: Fixed(\"1us\")), \
         faults: [{faults}], until: \"{until}s\")"
    )
}

pub fn read(text: &str) -> Scenario {
    read_scenario("test", text).unwrap_or_else(|report| panic!("{report}"))
}

/// One finished request of a traffic source. Times are in seconds.
pub struct Request {
    pub source: Address,
    pub began: f64,
    pub latency: f64,
    pub outcome: Option<Outcome>,
}

#[derive(Default)]
pub struct Run {
    pub requests: Vec<Request>,
    /// The number of requests that were sent to each node, by node number.
    pub received: BTreeMap<u16, f64>,
    pub events: Vec<(f64, CallEvent)>,
    pub instances: Vec<(f64, InstanceEvent)>,
    pub verdicts: BTreeMap<&'static str, State>,
}

pub fn run(services: &str, faults: &[&str], until: u32) -> Run {
    let scenario = read(&text(services, faults, until));
    let (mut trial, end) = (Trial::new(&scenario, 1, TraceLevel::Everything), scenario.until.0);
    let (mut run, mut open) = (Run::default(), BTreeMap::new());
    trial.run(Instant(end), |record, _| {
        let at = record.at.0 as f64 / 1e6;
        let ended = match record.what {
            EventKind::Client(ClientReport::Returned { call, outcome, .. }) => {
                Some((call, Some(outcome)))
            }
            EventKind::Client(ClientReport::Abandoned { call, .. }) => Some((call, None)),
            _ => None,
        };
        if let Some((call, outcome)) = ended {
            let began = open[&call.key()];
            run.requests.push(Request { source: call.client, began, latency: at - began, outcome });
        }
        match record.what {
            EventKind::Client(ClientReport::Called { call, .. }) => _ = open.insert(call.key(), at),
            EventKind::Sent { to: Address::Node(to), detail }
                if detail.kind.nature == MessageClass::Request =>
            {
                *run.received.entry(to).or_default() += 1.0;
            }
            EventKind::Call(event) => run.events.push((at, event)),
            EventKind::Noted(ProtocolEvent::Instance(event)) => run.instances.push((at, event)),
            _ => {}
        }
        ControlFlow::Continue(())
    });
    let verdicts = trial.oracles().verdicts(Instant(end)).into_iter();
    Run { verdicts: verdicts.map(|it| (it.property, it.state)).collect(), ..run }
}

pub const ALWAYS: Range<f64> = 0.0..f64::MAX;

impl Run {
    /// Returns the failure rate (0 to 1) of the requests that began in `period`. `period` is in
    /// seconds.
    pub fn failed(&self, period: Range<f64>) -> f64 {
        let within = self.requests.iter().filter(|it| period.contains(&it.began));
        mean(within.map(|it| f64::from(it.outcome.is_none())))
    }

    pub fn mean_millis(&self) -> f64 {
        mean(self.requests.iter().map(|it| it.latency * 1e3))
    }

    pub fn percentile_millis(&self, percent: usize) -> f64 {
        let mut all: Vec<f64> = self.requests.iter().map(|it| it.latency * 1e3).collect();
        all.sort_by(f64::total_cmp);
        all[(all.len() - 1) * percent / 100]
    }

    /// Returns the average number of calls that a node received per user request.
    pub fn calls_per_request(&self, node: u16) -> f64 {
        self.received.get(&node).unwrap_or(&0.0) / self.requests.len() as f64
    }

    pub fn count(&self, is_it: impl Fn(&CallEvent) -> bool) -> f64 {
        self.events.iter().filter(|(_, event)| is_it(event)).count() as f64
    }

    pub fn failures(&self, reason: CallFailure) -> f64 {
        self.count(|event| matches!(event, CallEvent::Failed { why, .. } if *why == reason))
    }

    pub fn times_of(&self, is_it: impl Fn(&InstanceEvent) -> bool) -> Vec<f64> {
        self.instances.iter().filter(|(_, event)| is_it(event)).map(|(at, _)| *at).collect()
    }
}

fn mean(values: impl Iterator<Item = f64>) -> f64 {
    let (count, sum) = values.fold((0.0, 0.0), |(count, sum), value| (count + 1.0, sum + value));
    sum / count
}

#[track_caller]
pub fn assert_near(found: f64, predicted: f64) {
    let off = (found / predicted - 1.0).abs();
    assert!(off < 0.05, "{found} is {:.1}% off {predicted}", off * 100.0);
}

#[track_caller]
pub fn assert_zero(found: f64) {
    assert!(found.abs() < f64::EPSILON, "{found} is not 0");
}

/// Returns the RON text of the service graph `users → api → db`. `call` configures the call from
/// `api` to `db`, and `db` configures the database.
pub fn chain(rate: u32, call: &str, db: &str) -> String {
    format!(
        r#""users": (rate: "{rate}/s", depends_on: ["api"]),
           "api": (workers: 10000, depends_on: {{"db": ({call})}}), "db": ({db})"#
    )
}

pub const USERS: &str = r#""users": (rate: "20/s", depends_on: {"api": (timeout: "2s")})"#;

/// Formats a fault from its period and its text, in which `@name` stands for a service or instance.
pub fn during(from: f64, to: f64, fault: &str) -> String {
    let (before, rest) = fault.split_once('@').expect("it has a target");
    let (name, after) = rest.split_at(rest.find([',', ')']).expect("the target ends"));
    let [from, to] = [from, to].map(|seconds| (seconds * 1e3).round());
    format!(r#"at: "{from}ms", until: "{to}ms", fault: {before}Node("{name}"){after}"#)
}

/// Asserts that every request since `from` got a complete and fresh response.
#[track_caller]
pub fn assert_serves(run: &Run, from: f64) {
    let late = || run.requests.iter().filter(|request| request.began >= from);
    let bad = late().filter(|request| request.outcome != Some(Outcome::Written)).count();
    assert!(bad == 0 && late().count() > 20, "{bad} of {} requests", late().count());
}
