//! Measures how far and how fast an update spreads by rumour mongering or anti-entropy.
//!
//! The setup follows the tables of Demers et al. (PODC 1987): one site has an update, and all sites
//! act in cycles. The experiment uses this crate's gossip protocol and simulator. A message takes a
//! hundredth of a cycle, so every exchange completes within its cycle.
//!
//! Non-goals: the mean time until a site receives the update. With the paper's definition it is
//! lower than in the paper's tables, under every interpretation of the rules that was tried.

use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::reference_values::{Published, rumour as published};
use crate::experiments::{Experiment, Measured, Trials};
use crate::protocols::gossip::{ExchangeDirection, Gossip, GossipSpec};
use crate::sim::model::disk::DiskSpec;
use crate::sim::{
    Address, CallId, Client, ClientEvent, ClientOutbox, CrashDurability, Instant, Latency, Network,
    Op, Service, Setup, Sim, Span, Topology, TraceLevel, TraceSink, World,
};

/// The definition of `faultlab experiment rumour`.
pub const EXPERIMENT: Experiment = Experiment {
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
    let word = |name, words: &[&'static str]| choice_index(settings, name, words);
    let rumours = word("by", &["rumour", "anti-entropy"])? == 0;
    let way = [ExchangeDirection::Push, ExchangeDirection::Pull, ExchangeDirection::PushPull]
        [word("way", &["push", "pull", "push-pull"])?];
    let feedback = word("counts", &["feedback", "blind"])? == 0;
    let counter = word("interest", &["counter", "coin"])? == 0;
    let cycle = word("knows", &["cycle", "now"])? == 0;
    let spec = |k| GossipSpec {
        rumours,
        rumour: way,
        feedback,
        counter,
        k,
        period: CYCLE,
        reset: cycle,
        anti_entropy: !rumours,
        exchange: way,
        exchange_period: if rumours { NEVER } else { CYCLE },
        synchronous: cycle,
        ..GossipSpec::default()
    };
    let ks = if rumours { settings.wholes("k") } else { &[1] };
    let (mut rows, mut lines) = (Vec::new(), Vec::new());
    for sites in settings.wholes("sites").iter().copied() {
        for k in ks {
            let epidemic = Epidemic { sites: sites as u16, spec: spec(*k as u16) };
            let tallies = trials.run(|seed| epidemic.spread(seed));
            rows.push(if rumours {
                rumour_row(sites, *k, &tallies, way == ExchangeDirection::Push, feedback)
            } else {
                anti_entropy_row(sites, &tallies, way)
            });
            let of_the_tables =
                rumours && way == ExchangeDirection::Push && sites == 1_000 && cycle;
            lines.extend(of_the_tables.then(|| published::line(feedback, counter, *k)).flatten());
        }
    }
    let published =
        (!lines.is_empty()).then_some(Published { source: published::SOURCE, rows: lines });
    Ok(Measured { rows, published })
}

/// Returns the index of a setting's value in `words`.
fn choice_index(
    settings: &Settings,
    name: &'static str,
    words: &[&'static str],
) -> Result<usize, String> {
    let (found, name) =
        (settings.name(name), crate::experiments::harness::parameter::parameter_title(name));
    words
        .iter()
        .position(|word| *word == found)
        .ok_or_else(|| format!("{name}: found `{found}`, expected one of {}", words.join(", ")))
}

fn mean(tallies: &[Tally], of: impl Fn(&Tally) -> u64) -> f64 {
    tallies.iter().map(of).sum::<u64>() as f64 / tallies.len() as f64
}

/// Builds the result row for rumour mongering, including two predictions of Demers et al. The
/// formula residue = e^-traffic is shown only for push. The solution of their differential equation
/// is shown only for push with feedback.
fn rumour_row(sites: u64, k: u64, tallies: &[Tally], pushed: bool, feedback: bool) -> Row {
    let residue = mean(tallies, |tally| tally.unreached) / sites as f64;
    let traffic = mean(tallies, |tally| tally.sent) / sites as f64;
    Row(vec![
        ("sites", Cell::Whole(sites)),
        ("k", Cell::Whole(k)),
        ("trials", Cell::Whole(tallies.len() as u64)),
        ("residue", Cell::Number(residue)),
        ("traffic", Cell::Number(traffic)),
        ("t_last", Cell::Number(mean(tallies, |tally| tally.last_cycle))),
        ("exp_minus_traffic", Cell::from(pushed.then(|| libm::exp(-traffic)))),
        ("differential_equation", Cell::from((pushed && feedback).then(|| published::residue(k)))),
    ])
}

fn anti_entropy_row(sites: u64, tallies: &[Tally], way: ExchangeDirection) -> Row {
    let push = (way == ExchangeDirection::Push).then(|| published::push_cycles(sites));
    Row(vec![
        ("sites", Cell::Whole(sites)),
        ("trials", Cell::Whole(tallies.len() as u64)),
        ("cycles", Cell::Number(mean(tallies, |tally| tally.last_cycle))),
        ("residue", Cell::Number(mean(tallies, |tally| tally.unreached) / sites as f64)),
        ("log2_plus_ln", Cell::from(push)),
    ])
}

impl Epidemic {
    /// Writes an update to one site, and runs until the rumour dies out or, with anti-entropy,
    /// until every site has it.
    fn spread(&self, seed: u64) -> Tally {
        let mut sink = TraceSink::new(TraceLevel::Nothing);
        let setup = Setup {
            protocol: Gossip::new(self.sites, self.spec.clone()),
            disks: vec![None; usize::from(self.sites)],
            clients: vec![Writer],
            monitors: Vec::new(),
            topology: Topology::default(),
            network: Network::plain(Latency::Fixed(LATENCY)),
            disk: DiskSpec { sync: Latency::Fixed(Span::ZERO), mood: CrashDurability::Durable },
            service: Service::default(),
            seed,
        };
        let mut world = World::new(setup, &mut sink);
        for cycle in 1..=CYCLES_MAX {
            let end = Instant(cycle * CYCLE.0 - 1);
            while world.next_at().is_some_and(|at| at <= end) {
                world.advance(&mut sink);
            }
            let mut sites = (1..=self.sites).map(|k| world.state(Address::Node(k)));
            let over = if self.spec.rumours {
                sites.all(|site| site.hot.is_empty())
            } else {
                sites.all(|site| site.items.contains_key(&KEY))
            };
            if over {
                break;
            }
        }
        let mut tally = Tally { unreached: 0, sent: 0, last_cycle: 0 };
        for site in (1..=self.sites).map(|k| world.state(Address::Node(k))) {
            tally.sent += site.told;
            match site.items.get(&KEY) {
                Some(item) => tally.last_cycle = tally.last_cycle.max(item.learnt.0 / CYCLE.0),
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
