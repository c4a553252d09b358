//! Measures SWIM's message load and how quickly it detects a crash.
//!
//! In each trial a group runs for some protocol periods, and then one member crashes just before a
//! period begins. The experiment uses this crate's SWIM and simulator, with the periods of all
//! members aligned so that they can be counted.

use crate::experiments::harness::idle_client::Silent;
use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::reference_values::{Published, swim as published};
use crate::experiments::{Experiment, Measured, Trials};
use crate::protocols::swim::{Health, Swim, SwimSpec};
use crate::sim::model::disk::DiskSpec;
use crate::sim::{
    Address, CrashDurability, FaultId, FaultPrimitive, Input, Instant, Latency, Network,
    NodeSelector, Plan, ProcessState, Rate, Service, Setup, Sim, Span, StartCondition, Topology,
    TraceLevel, TraceSink, World,
};

/// The definition of `faultlab experiment swim`.
pub const EXPERIMENT: Experiment = Experiment {
    name: "swim",
    title: "detection time, message load and false suspicions in SWIM",
    parameters: PARAMETERS,
    trials: 1_000,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "members",
        about: "group size; one row per value",
        default: "10;50;100",
        kind: Kind::Wholes(3, 1_000),
    },
    Parameter {
        name: "helpers",
        about: "number of members asked for an indirect probe; one row per value",
        default: "3",
        kind: Kind::Wholes(0, 20),
    },
    Parameter {
        name: "loss",
        about: "fraction of messages lost",
        default: "0",
        kind: Kind::Number(0.0, 0.9),
    },
    Parameter {
        name: "order",
        about: "probe order: `random`, or `turn` for round-robin over a shuffled list",
        default: "random",
        kind: Kind::Name,
    },
    Parameter {
        name: "periods",
        about: "number of protocol periods before a member crashes",
        default: "5",
        kind: Kind::Whole(1, 1_000),
    },
];

/// Length of a protocol period.
const PERIOD: Span = Span::millis(200);
/// One-way message latency. Short enough that every probe completes within its period.
const LATENCY: Span = Span::millis(5);
/// Maximum number of protocol periods to wait for the crash to be detected. Enough for a member of
/// the largest group to probe every other member twice.
const PERIODS_MAX: u64 = 2_000;

/// The SWIM group's size, protocol settings and message loss rate for a trial.
#[derive(Clone, Debug)]
struct Group {
    members: u16,
    spec: SwimSpec,
    loss: Rate,
    periods: u64,
}

/// The message counts and detection times of one trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Tally {
    /// Number of probes of live members. `unanswered` counts those that got no ack.
    probes: u64,
    unanswered: u64,
    /// Number of messages sent by all members before the crash.
    sent: u64,
    /// The period, counted from the crash, in which the crashed member was first probed.
    first_detection: u64,
    /// The protocol period, counted from the crash, by which no member still considered the crashed
    /// member alive.
    full_detection: u64,
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let in_turn = match settings.name("order") {
        "random" => false,
        "turn" => true,
        other => return Err(format!("order: found `{other}`, expected one of random, turn")),
    };
    let loss = settings.number("loss").expect("it has no word");
    let mut rows = Vec::new();
    for members in settings.wholes("members") {
        for helpers in settings.wholes("helpers") {
            let group = Group {
                members: *members as u16,
                spec: SwimSpec {
                    period: PERIOD,
                    helpers: *helpers as u16,
                    round_robin: in_turn,
                    synchronous: true,
                    ..SwimSpec::default()
                },
                loss: Rate::from_share(loss)?,
                periods: settings.whole("periods"),
            };
            let tallies = trials.run(|seed| group.run_trial(seed));
            rows.push(group.row(loss, &tallies));
        }
    }
    let of_the_paper = !in_turn;
    let published = of_the_paper.then(|| Published {
        source: published::SOURCE,
        rows: settings
            .wholes("members")
            .iter()
            .map(|members| {
                let first = published::first_detection(*members);
                Row(vec![
                    ("members", Cell::Whole(*members)),
                    ("first_detection", Cell::Number(first)),
                ])
            })
            .collect(),
    });
    Ok(Measured { rows, published })
}

impl Group {
    fn row(&self, loss: f64, tallies: &[Tally]) -> Row {
        let sum = |of: fn(&Tally) -> u64| tallies.iter().map(of).sum::<u64>() as f64;
        let (trials, members) = (tallies.len() as f64, f64::from(self.members));
        let helpers = u64::from(self.spec.helpers).min(u64::from(self.members) - 2);
        let unanswered = sum(|tally| tally.unanswered) / sum(|tally| tally.probes).max(1.0);
        Row(vec![
            ("members", Cell::Whole(u64::from(self.members))),
            ("helpers", Cell::Whole(u64::from(self.spec.helpers))),
            ("trials", Cell::Whole(tallies.len() as u64)),
            ("first_detection", Cell::Number(sum(|tally| tally.first_detection) / trials)),
            ("all_know", Cell::Number(sum(|tally| tally.full_detection) / trials)),
            (
                "sent",
                Cell::Number(sum(|tally| tally.sent) / trials / members / self.periods as f64),
            ),
            ("unanswered", Cell::Number(unanswered)),
            ("expected_unanswered", Cell::Number(published::unanswered(loss, helpers))),
        ])
    }

    fn world(&self, seed: u64, sink: &mut TraceSink) -> World<Swim, Silent> {
        let network = Network { loss: self.loss, ..Network::plain(Latency::Fixed(LATENCY)) };
        let setup = Setup {
            protocol: Swim::new(self.members, self.spec.clone()),
            disks: vec![None; usize::from(self.members)],
            clients: Vec::new(),
            monitors: Vec::new(),
            topology: Topology::default(),
            network,
            disk: DiskSpec { sync: Latency::Fixed(Span::ZERO), mood: CrashDurability::Durable },
            service: Service::default(),
            seed,
        };
        World::new(setup, sink)
    }

    /// Runs a group, crashes its last member, and counts periods until all others have detected the
    /// crash.
    fn run_trial(&self, seed: u64) -> Tally {
        let mut sink = TraceSink::new(TraceLevel::Nothing);
        let mut world = self.world(seed, &mut sink);
        let run_to = |world: &mut World<Swim, Silent>, sink: &mut TraceSink, end: Instant| {
            while world.next_at().is_some_and(|at| at < end) {
                world.advance(sink);
            }
        };
        // Crash the last member after `self.periods` protocol periods. The first period starts at
        // time `PERIOD`, hence the `+ 1`. Events due exactly at the crash time run after the crash.
        let crash = Instant((self.periods + 1) * PERIOD.0);
        run_to(&mut world, &mut sink, crash);
        let mut tally =
            Tally { probes: 0, unanswered: 0, sent: 0, first_detection: 0, full_detection: 0 };
        for member in (1..=self.members).map(|k| world.state(Address::Node(k))) {
            tally.probes += member.probes;
            tally.unanswered += member.unanswered;
            tally.sent += member.sent;
        }
        let dead = Address::Node(self.members);
        let primitive =
            FaultPrimitive::Power { node: NodeSelector::Only(vec![dead]), to: ProcessState::Down };
        let plan = Plan { steps: vec![(StartCondition::NOW, primitive)], ..Plan::default() };
        world.apply(crash, &Input::Inject(FaultId(1), plan), &mut sink);
        for period in 1..=PERIODS_MAX {
            // Run to the end of this period, then check whether any member is probing the crashed
            // one. The first such period is the first detection; earlier suspicions do not count.
            run_to(&mut world, &mut sink, crash + Span(period * PERIOD.0));
            let probes = |k| world.state(Address::Node(k)).probe.map(|probe| probe.target);
            if tally.first_detection == 0
                && (1..self.members).any(|k| probes(k) == Some(self.members))
            {
                tally.first_detection = period;
            }
            // Run just past the end of the period, because a probe is evaluated only when the next
            // period begins.
            run_to(&mut world, &mut sink, crash + Span(period * PERIOD.0 + 1));
            let knows = |k| world.state(Address::Node(k)).health(self.members) != Health::Alive;
            if tally.first_detection > 0 && (1..self.members).all(knows) {
                tally.full_detection = period;
                break;
            }
        }
        tally
    }
}
