//! A cluster with its settings, and what its protocol claims to tolerate with them.

use super::dice::Dice;
use super::faults::Kind;
use super::schedule::Planned;

/// The part of a scenario file that a setting belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Section {
    /// The top level.
    Scenario,
    Protocol,
    Workload,
    Network,
    Disk,
}

#[derive(Clone, Debug)]
pub struct Setting {
    pub section: Section,
    /// One or more fields, as in a scenario file.
    pub text: String,
    /// Whether the claims depend on it, so that shrinking must keep it.
    pub is_needed: bool,
}

/// What clients may expect once enough nodes have healed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Service {
    /// Every request succeeds.
    Succeeds,
    /// Every request is answered. A transaction may abort because of another's lock.
    MayAbort,
    /// Clients send requests, but too few nodes remain to serve them.
    Unavailable,
    /// There are no clients.
    Silent,
}

#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the traits are independent")]
pub struct Cluster {
    /// The protocol's name in a scenario file.
    pub protocol: &'static str,
    pub nodes: u64,
    pub clients: u64,
    /// The requests per second of all clients together.
    pub rate: u64,
    pub settings: Vec<Setting>,
    /// The kinds of benign fault that the protocol tolerates.
    pub kinds: Vec<Kind>,
    /// The events on which a fault may wait, as in `After`.
    pub triggers: Vec<&'static str>,
    /// Whether a fault may target `Leader`.
    pub has_leader: bool,
    /// Whether every request succeeds even if the network keeps losing some messages.
    pub bears_lasting_loss: bool,
    /// The nodes that may suffer benign faults.
    pub victims: Vec<u64>,
    pub byzantine: Vec<u64>,
    /// The nodes whose disks lose or corrupt data. Their internal invariants need not hold.
    pub damaged: Vec<u64>,
    /// Whether no Byzantine node may behave correctly at first.
    pub are_byzantine_from_start: bool,
    /// The nodes that fail and never heal. The others are enough to make progress.
    pub lost: Vec<u64>,
    /// The faults besides a crash that may keep a lost node away. It then still exists, which
    /// breaks any property that is about all nodes, such as convergence.
    pub lasting_kinds: Vec<Kind>,
    /// When the lost nodes fail, in milliseconds. `None` is any time during the storm.
    pub lost_at: Option<u64>,
    /// Faults that only this family of protocols tolerates, or needs more often.
    pub extra_faults: Vec<Planned>,
    /// The switches that may change at any time, without effect on the claims.
    pub switches: Vec<&'static str>,
    /// The listed properties that the protocol does not promise with these settings and faults.
    pub unclaimed: Vec<&'static str>,
    pub service: Service,
    /// The time in which faults start, in milliseconds.
    pub window: u64,
    /// The longest delay or downtime, in milliseconds.
    pub longest: u64,
    /// How long the cluster may take to serve again after the last fault, in milliseconds.
    pub recovery: u64,
    /// Whether the scenario keeps its default bound for progress. That allows no storm.
    pub has_default_bound: bool,
}

impl Cluster {
    /// Creates a cluster that tolerates every benign fault, and has no clients yet.
    pub fn new(protocol: &'static str, nodes: u64, dice: &mut Dice) -> Cluster {
        Cluster {
            protocol,
            nodes,
            clients: 0,
            rate: 0,
            settings: Vec::new(),
            kinds: Kind::ALL.to_vec(),
            triggers: vec!["Returns"],
            has_leader: false,
            bears_lasting_loss: true,
            victims: (1..=nodes).collect(),
            byzantine: Vec::new(),
            damaged: Vec::new(),
            are_byzantine_from_start: false,
            lost: Vec::new(),
            lasting_kinds: vec![Kind::Pause, Kind::Partition],
            lost_at: None,
            extra_faults: Vec::new(),
            switches: vec!["checksum", "scrub"],
            unclaimed: Vec::new(),
            service: Service::Silent,
            window: dice.pick(&[500, 2_000, 4_000, 8_000]),
            longest: dice.pick(&[300, 2_000, 2_000, 8_000]),
            recovery: 5_000,
            has_default_bound: false,
        }
    }

    pub fn all(&self) -> Vec<u64> {
        (1..=self.nodes).collect()
    }

    /// Returns the tolerated kinds of fault that have something to act on.
    pub fn usable_kinds(&self) -> Vec<Kind> {
        self.kinds.iter().copied().filter(|kind| kind.fits(self)).collect()
    }

    /// Adds a setting on which the claims depend.
    pub fn require(&mut self, section: Section, text: impl Into<String>) {
        self.settings.push(Setting { section, text: text.into(), is_needed: true });
    }

    /// Adds a setting that the claims hold with or without.
    pub fn vary(&mut self, section: Section, text: impl Into<String>) {
        self.settings.push(Setting { section, text: text.into(), is_needed: false });
    }

    /// Adds each of these protocol settings to some of the clusters.
    pub fn vary_some(&mut self, texts: &[&str], dice: &mut Dice) {
        for text in texts {
            if dice.percent(30) {
                self.vary(Section::Protocol, *text);
            }
        }
    }

    pub fn has_setting(&self, start: &str) -> bool {
        self.settings.iter().any(|setting| setting.text.starts_with(start))
    }

    pub fn exclude(&mut self, kinds: &[Kind]) {
        self.kinds.retain(|kind| !kinds.contains(kind));
    }

    /// Loses none of `candidates`, or usually as many as the protocol can spare.
    pub fn lose(&mut self, candidates: &[u64], spare: u64, dice: &mut Dice) {
        let count = dice.pick(&[0, spare, spare, spare.min(1)]);
        self.lost = dice.some(candidates, count);
    }

    /// Adds clients that read and write one of these numbers of keys. Their deadline leaves time to
    /// try every node.
    pub fn add_clients(&mut self, keys: &[u64], dice: &mut Dice) {
        self.service = Service::Succeeds;
        self.clients = dice.pick(&[1, 2, 3, 5]);
        self.triggers.extend(["Acknowledged", "Retries"]);
        self.require(Section::Workload, format!("clients: {}, deadline: \"5s\"", self.clients));
        self.require(Section::Workload, format!("keys: {}", dice.pick(keys)));
        self.rate = dice.pick(&[10, 20, 60, 120]);
        self.require(Section::Workload, format!("rate_per_second: {}", self.rate));
        self.vary(Section::Workload, format!("reads_percent: {}", dice.pick(&[10, 50, 70, 90])));
    }

    /// Lets some clients take the nodes in turn. Call this once the lost nodes are known: such a
    /// client has no health check, and may spend all its attempts on them. Envoy's retries may too,
    /// unless the `previous_hosts` predicate is set.
    pub fn vary_policy(&mut self, dice: &mut Dice) {
        if dice.percent(50) && self.lost.is_empty() {
            self.vary(Section::Workload, "routing: RoundRobin");
        }
    }

    /// Varies the clients' choice of a node, and their timeout.
    pub fn vary_routing(&mut self, dice: &mut Dice) {
        self.vary_policy(dice);
        if dice.percent(30) {
            self.vary(Section::Workload, format!("timeout: \"{}ms\"", dice.pick(&[120, 500])));
        }
    }

    /// Varies the duplicates and the disk, which even a synchronous protocol must bear.
    pub fn vary_duplicates_and_disk(&mut self, dice: &mut Dice) {
        if dice.percent(40) {
            self.vary(Section::Network, format!("duplicate: {}", dice.pick(&[0.05, 0.3, 0.9])));
        }
        if dice.percent(25) {
            self.vary(Section::Disk, "sync: Uniform(\"1ms..8ms\")");
        }
    }

    /// Varies the order and the latency of messages, within what the default timeouts allow.
    pub fn vary_latency(&mut self, dice: &mut Dice) {
        let choices = [
            "reorder: 0.05",
            "reorder: 0.3",
            "latency: Uniform(\"5ms..20ms\")",
            "latency: Exponential(min: \"1ms\", tail: \"12ms\")",
        ];
        if dice.percent(60) {
            self.vary(Section::Network, dice.pick(&choices));
        }
    }
}
