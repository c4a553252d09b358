//! Measures SWIM's message load and how quickly it detects a crash.
//!
//! In each trial a group runs for some protocol periods, and then one member crashes just before a
//! period begins. The experiment uses faultlab's SWIM and simulator, with the periods of all
//! members aligned so that they can be counted.
//!
//! In each *protocol period*, every member probes one other member with a ping. If no ack arrives,
//! it asks some *helpers* to ping that member too, and suspects it if they also fail.

use faultlab_protocols::protocols::swim::{Health, Swim, SwimSpec};
use faultlab_sim::model::disk::DiskSpec;
use faultlab_sim::{
    Address, CrashDurability, FaultId, Instant, Latency, Network, Rate, Service, Setup, Sim, Span,
    Topology, TraceLevel, TraceSink, World,
};

use crate::experiments::harness::idle_client::Silent;
use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::scenarios::{crash, injection};
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::reference_values::{Published, swim as published};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment swim`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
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
    /// The number of protocol periods before the crash.
    periods: u64,
}

/// The message counts and detection times of one trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Tally {
    messages: MessageCounts,
    /// The period, counted from 1 at the crash, in which the crashed member was first probed.
    first_detection: Option<u64>,
    /// The period, counted from 1 at the crash, by which no member still considered the crashed
    /// member alive.
    full_detection: Option<u64>,
}

/// The messages of all members before the crash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct MessageCounts {
    probes: u64,
    /// Number of probes that got no ack.
    unanswered: u64,
    sent: u64,
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let is_round_robin = match settings.name("order") {
        "random" => false,
        "turn" => true,
        other => return Err(format!("order: found `{other}`, expected one of random, turn")),
    };
    let loss = settings.float("loss");

    let mut rows = Vec::new();
    for members in settings.wholes("members") {
        for helpers in settings.wholes("helpers") {
            let group = Group {
                members: *members as u16,
                spec: SwimSpec {
                    period: PERIOD,
                    helpers: *helpers as u16,
                    round_robin: is_round_robin,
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

    // The paper's formula assumes that probe targets are random.
    let published = (!is_round_robin).then(|| Published {
        source: published::SOURCE,
        rows: settings.wholes("members").iter().copied().map(published_row).collect(),
    });
    Ok(Measured { rows, published })
}

fn published_row(members: u64) -> Row {
    Row(vec![
        ("members", Cell::Whole(members)),
        ("first_detection", Cell::Number(published::first_detection(members))),
    ])
}

/// Returns the mean period of a detection, over the trials that had one. Under heavy loss, the
/// group may have declared the member dead before it crashed, and then never probes it.
fn mean_detection(tallies: &[Tally], period: fn(&Tally) -> Option<u64>) -> Cell {
    let periods: Vec<u64> = tallies.iter().filter_map(period).collect();
    if periods.is_empty() {
        return Cell::Unknown;
    }
    Cell::Number(periods.iter().sum::<u64>() as f64 / periods.len() as f64)
}

impl Group {
    fn row(&self, loss: f64, tallies: &[Tally]) -> Row {
        let sum = |field: fn(&Tally) -> u64| tallies.iter().map(field).sum::<u64>() as f64;
        let mean = |field: fn(&Tally) -> u64| sum(field) / tallies.len() as f64;
        let sent_per_member_and_period =
            mean(|tally| tally.messages.sent) / f64::from(self.members) / self.periods as f64;
        let unanswered =
            sum(|tally| tally.messages.unanswered) / sum(|tally| tally.messages.probes).max(1.0);
        let first_detection = mean_detection(tallies, |tally| tally.first_detection);
        let full_detection = mean_detection(tallies, |tally| tally.full_detection);
        // Neither the prober nor its target can be a helper.
        let helpers = u64::from(self.spec.helpers).min(u64::from(self.members) - 2);
        Row(vec![
            ("members", Cell::Whole(u64::from(self.members))),
            ("helpers", Cell::Whole(u64::from(self.spec.helpers))),
            ("trials", Cell::Whole(tallies.len() as u64)),
            ("first_detection", first_detection),
            ("all_know", full_detection),
            ("sent", Cell::Number(sent_per_member_and_period)),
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
            disk: DiskSpec {
                sync: Latency::Fixed(Span::ZERO),
                durability: CrashDurability::Durable,
            },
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

        // Crash the last member after `self.periods` protocol periods. The first period starts at
        // time `PERIOD`, hence the `+ 1`. Events due exactly at the crash time run after the crash.
        let crash_at = Instant((self.periods + 1) * PERIOD.0);
        run_to(&mut world, &mut sink, crash_at);
        let messages = self.count_messages(&world);
        let last_member = Address::Node(self.members);
        world.apply(crash_at, &injection(FaultId(1), crash(vec![last_member])), &mut sink);

        let mut first_detection = None;
        let mut full_detection = None;
        for period in 1..=PERIODS_MAX {
            // Run to the end of this period, then check whether any member is probing the crashed
            // one. The first such period is the first detection; earlier suspicions do not count.
            let period_end = crash_at + Span(period * PERIOD.0);
            run_to(&mut world, &mut sink, period_end);
            if first_detection.is_none() && self.is_last_member_probed(&world) {
                first_detection = Some(period);
            }

            // Run just past the end of the period, because a probe is evaluated only when the next
            // period begins.
            run_to(&mut world, &mut sink, period_end + Span(1));
            if first_detection.is_some() && self.is_last_member_suspected_by_all(&world) {
                full_detection = Some(period);
                break;
            }
        }
        Tally { messages, first_detection, full_detection }
    }

    fn count_messages(&self, world: &World<Swim, Silent>) -> MessageCounts {
        let mut counts = MessageCounts::default();
        for number in 1..=self.members {
            let member = world.state(Address::Node(number));
            counts.probes += member.probes;
            counts.unanswered += member.unanswered;
            counts.sent += member.sent;
        }
        counts
    }

    fn is_last_member_probed(&self, world: &World<Swim, Silent>) -> bool {
        let last = self.members;
        let mut others = (1..last).map(|number| world.state(Address::Node(number)));
        others.any(|member| member.probe.is_some_and(|probe| probe.target == last))
    }

    fn is_last_member_suspected_by_all(&self, world: &World<Swim, Silent>) -> bool {
        let last = self.members;
        let mut others = (1..last).map(|number| world.state(Address::Node(number)));
        others.all(|member| member.health(last) != Health::Alive)
    }
}

/// Processes the events that are due before `end`.
fn run_to(world: &mut World<Swim, Silent>, sink: &mut TraceSink, end: Instant) {
    while world.next_at().is_some_and(|at| at < end) {
        world.advance(sink);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trial_without_a_detection_does_not_lower_the_mean() {
        let group = Group {
            members: 3,
            spec: SwimSpec::default(),
            loss: Rate::from_share(0.9).expect("a share"),
            periods: 300,
        };
        let tally = |first_detection| Tally {
            messages: MessageCounts::default(),
            first_detection,
            full_detection: None,
        };
        let row = group.row(0.9, &[tally(Some(2)), tally(None)]);
        assert_eq!(row.get("first_detection"), Some(&Cell::Number(2.0)));
        assert_eq!(row.get("all_know"), Some(&Cell::Unknown));
    }
}
