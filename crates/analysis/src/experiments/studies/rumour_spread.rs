//! Measures how far and how fast an update spreads by rumour mongering or anti-entropy.
//!
//! The setup follows the tables of Demers et al. (PODC 1987): one site has an update, and all sites
//! act in cycles. The experiment uses faultlab's gossip protocol and simulator. A message takes a
//! hundredth of a cycle, so every exchange completes within its cycle.
//!
//! A *site* is a node. In *rumour mongering*, a site spreads a new update until it loses interest,
//! so some sites may never get it. In *anti-entropy*, sites keep reconciling their data with random
//! peers. The *residue* is the fraction of sites never reached, and the *traffic* is the number of
//! times that the update was sent, per site.
//!
//! Non-goals: the mean time until a site receives the update. With the paper's definition it is
//! lower than in the paper's tables, under every interpretation of the rules that was tried.

use faultlab_protocols::protocols::gossip::{ExchangeDirection, Gossip, GossipSpec};
use faultlab_sim::model::disk::DiskSpec;
use faultlab_sim::{
    Address, CallId, Client, ClientEvent, ClientOutbox, CrashDurability, Instant, Latency, Network,
    Op, Service, Setup, Sim, Span, Topology, TraceLevel, TraceSink, World,
};

use crate::experiments::harness::parameter::{Kind, Parameter, Settings, parameter_title};
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::reference_values::{Published, rumour as published};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment rumour`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
    name: "rumour",
    title: "how far and how fast an update spreads by rumour mongering or anti-entropy",
    parameters: PARAMETERS,
    trials: 400,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "by",
        about: "dissemination method: `rumour` or `anti-entropy`",
        default: "rumour",
        kind: Kind::Name,
    },
    Parameter {
        name: "sites",
        about: "number of sites; one row per value",
        default: "1000",
        kind: Kind::Wholes(2, 1_000),
    },
    Parameter {
        name: "way",
        about: "direction of an exchange: `push`, `pull` or `push-pull`",
        default: "push",
        kind: Kind::Name,
    },
    Parameter {
        name: "counts",
        about: "contacts that reduce interest: `feedback` (only with informed sites) or `blind` \
            (all)",
        default: "feedback",
        kind: Kind::Name,
    },
    Parameter {
        name: "interest",
        about: "how a site loses interest: `counter` (after k contacts) or `coin` (with \
            probability 1/k per contact)",
        default: "counter",
        kind: Kind::Name,
    },
    Parameter {
        name: "k",
        about: "the k of `interest`; one row per value",
        default: "1;2;3;4;5",
        kind: Kind::Wholes(1, 100),
    },
    Parameter {
        name: "knows",
        about: "when a site counts as informed: `cycle` (at the end of the cycle; contact with \
            an uninformed site resets the counter) or `now` (at once; no reset)",
        default: "cycle",
        kind: Kind::Name,
    },
];

/// Length of a gossip cycle, the round in which each site acts once.
const CYCLE: Span = Span::millis(100);
/// One-way message latency.
const LATENCY: Span = Span::millis(1);
/// A period longer than any run, which effectively disables anti-entropy when rumour mongering is
/// measured.
const NEVER: Span = Span::secs(60);
/// Number of cycles after which a trial stops, even if the rumour is still active.
const CYCLES_MAX: u64 = 500;
/// The key of the one data item whose update is spread.
const KEY: u64 = 1;
/// The number of sites in the paper's tables.
const PAPER_SITES: u64 = 1_000;

/// The values of the `way` parameter.
const DIRECTION_NAMES: [&str; 3] = ["push", "pull", "push-pull"];
/// The directions, in the order of `DIRECTION_NAMES`.
const DIRECTIONS: [ExchangeDirection; 3] =
    [ExchangeDirection::Push, ExchangeDirection::Pull, ExchangeDirection::PushPull];

/// The number of sites and the gossip settings for a trial.
#[derive(Clone, Debug)]
struct Epidemic {
    sites: u16,
    spec: GossipSpec,
}

/// How far and how fast the update spread in one trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Tally {
    /// Number of sites that never received the update.
    unreached: u64,
    /// Number of times the update was sent.
    sent: u64,
    /// The cycle in which the last site received the update.
    last_cycle: u64,
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let spec = gossip_spec(settings)?;
    let is_push = spec.rumour == ExchangeDirection::Push;
    // The paper's tables are for push rumour mongering in which all sites act in step.
    let matches_paper = spec.rumours && is_push && spec.synchronous;
    // Anti-entropy does not use `k`, so one value is enough.
    let k_values = if spec.rumours { settings.wholes("k") } else { &[1] };

    let mut rows = Vec::new();
    let mut published_rows = Vec::new();
    for &sites in settings.wholes("sites") {
        for &k in k_values {
            let epidemic =
                Epidemic { sites: sites as u16, spec: GossipSpec { k: k as u16, ..spec.clone() } };
            let tallies = trials.run(|seed| epidemic.spread(seed));
            if spec.rumours {
                rows.push(rumour_row(sites, k, &tallies, is_push, spec.feedback));
            } else {
                rows.push(anti_entropy_row(sites, &tallies, is_push));
            }
            if matches_paper && sites == PAPER_SITES {
                published_rows.extend(published::line(spec.feedback, spec.counter, k));
            }
        }
    }
    Ok(Measured { rows, published: Published::if_any(published::SOURCE, published_rows) })
}

/// Builds the protocol's settings, except for `k`, which varies from row to row.
fn gossip_spec(settings: &Settings) -> Result<GossipSpec, String> {
    let is_rumour = is_first_choice(settings, "by", ["rumour", "anti-entropy"])?;
    let direction = DIRECTIONS[choice_index(settings, "way", &DIRECTION_NAMES)?];
    let feedback = is_first_choice(settings, "counts", ["feedback", "blind"])?;
    let counter = is_first_choice(settings, "interest", ["counter", "coin"])?;
    let is_informed_per_cycle = is_first_choice(settings, "knows", ["cycle", "now"])?;
    Ok(GossipSpec {
        rumours: is_rumour,
        rumour: direction,
        feedback,
        counter,
        period: CYCLE,
        reset: is_informed_per_cycle,
        anti_entropy: !is_rumour,
        exchange: direction,
        exchange_period: if is_rumour { NEVER } else { CYCLE },
        synchronous: is_informed_per_cycle,
        ..GossipSpec::default()
    })
}

/// Returns whether a setting has the first of its two valid values.
fn is_first_choice(settings: &Settings, name: &str, choices: [&str; 2]) -> Result<bool, String> {
    Ok(choice_index(settings, name, &choices)? == 0)
}

/// Returns the index of a setting's value in `choices`.
fn choice_index(settings: &Settings, name: &str, choices: &[&str]) -> Result<usize, String> {
    let value = settings.name(name);
    choices.iter().position(|choice| *choice == value).ok_or_else(|| {
        let title = parameter_title(name);
        format!("{title}: found `{value}`, expected one of {}", choices.join(", "))
    })
}

fn mean(tallies: &[Tally], field: impl Fn(&Tally) -> u64) -> f64 {
    tallies.iter().map(field).sum::<u64>() as f64 / tallies.len() as f64
}

/// Builds the result row for rumour mongering, including two predictions of Demers et al. The
/// formula residue = e^-traffic is shown only for push. The solution of their differential equation
/// is shown only for push with feedback.
fn rumour_row(sites: u64, k: u64, tallies: &[Tally], is_push: bool, feedback: bool) -> Row {
    let residue = mean(tallies, |tally| tally.unreached) / sites as f64;
    let traffic = mean(tallies, |tally| tally.sent) / sites as f64;
    Row(vec![
        ("sites", Cell::Whole(sites)),
        ("k", Cell::Whole(k)),
        ("trials", Cell::Whole(tallies.len() as u64)),
        ("residue", Cell::Number(residue)),
        ("traffic", Cell::Number(traffic)),
        ("t_last", Cell::Number(mean(tallies, |tally| tally.last_cycle))),
        ("exp_minus_traffic", Cell::from(is_push.then(|| libm::exp(-traffic)))),
        ("differential_equation", Cell::from((is_push && feedback).then(|| published::residue(k)))),
    ])
}

fn anti_entropy_row(sites: u64, tallies: &[Tally], is_push: bool) -> Row {
    let predicted_cycles = is_push.then(|| published::push_cycles(sites));
    Row(vec![
        ("sites", Cell::Whole(sites)),
        ("trials", Cell::Whole(tallies.len() as u64)),
        ("cycles", Cell::Number(mean(tallies, |tally| tally.last_cycle))),
        ("residue", Cell::Number(mean(tallies, |tally| tally.unreached) / sites as f64)),
        ("log2_plus_ln", Cell::from(predicted_cycles)),
    ])
}

impl Epidemic {
    /// Writes an update to one site, and runs until the rumour dies out or, with anti-entropy,
    /// until every site has it.
    fn spread(&self, seed: u64) -> Tally {
        let mut sink = TraceSink::new(TraceLevel::Nothing);
        let mut world = self.world(seed, &mut sink);
        for cycle in 1..=CYCLES_MAX {
            // Stop one microsecond before the next cycle begins.
            let end = Instant(cycle * CYCLE.0 - 1);
            while world.next_at().is_some_and(|at| at <= end) {
                world.advance(&mut sink);
            }
            if self.is_over(&world) {
                break;
            }
        }
        self.tally(&world)
    }

    fn world(&self, seed: u64, sink: &mut TraceSink) -> World<Gossip, Writer> {
        let setup = Setup {
            protocol: Gossip::new(self.sites, self.spec.clone()),
            disks: vec![None; usize::from(self.sites)],
            clients: vec![Writer],
            monitors: Vec::new(),
            topology: Topology::default(),
            network: Network::plain(Latency::Fixed(LATENCY)),
            disk: DiskSpec {
                sync: Latency::Fixed(Span::ZERO),
                durability: CrashDurability::Durable,
            },
            service: Service::default(),
            seed,
        };
        World::new(setup, sink)
    }

    fn is_over(&self, world: &World<Gossip, Writer>) -> bool {
        let mut sites = (1..=self.sites).map(|number| world.state(Address::Node(number)));
        if self.spec.rumours {
            // A rumour is "hot" while a site is still spreading it.
            sites.all(|site| site.hot.is_empty())
        } else {
            sites.all(|site| site.items.contains_key(&KEY))
        }
    }

    fn tally(&self, world: &World<Gossip, Writer>) -> Tally {
        let mut tally = Tally { unreached: 0, sent: 0, last_cycle: 0 };
        for number in 1..=self.sites {
            let site = world.state(Address::Node(number));
            let rumours_sent = site.rumours_sent;
            tally.sent += rumours_sent;
            match site.items.get(&KEY) {
                Some(item) => {
                    let received_in_cycle = item.learnt.0 / CYCLE.0;
                    tally.last_cycle = tally.last_cycle.max(received_in_cycle);
                }
                None => tally.unreached += 1,
            }
        }
        tally
    }
}

/// A client that sends one write to the first site, before the first cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Writer;

impl Client for Writer {
    fn boot(&mut self, out: &mut ClientOutbox) {
        let call = CallId { client: Address::Client(1), serial: 1, attempt: 1 };
        out.call(Address::Node(1), call, Op::Write { key: KEY, value: 1 });
    }

    fn step(&mut self, _event: ClientEvent, _out: &mut ClientOutbox) {}
}
