//! Random fault schedules (like a Jepsen nemesis) for sweeps over many seeds.
//!
//! Every fault heals before the schedule ends, so that liveness can be checked afterwards. By
//! default, crashes, omissions, timing faults and partitions are injected at any time, may overlap,
//! and may exceed what the cluster tolerates. Disks are wiped only on request.
//!
//! The number and order of the random draws decide what each seed produces, so changing either
//! changes the schedules of stored seeds.

use faultlab_sim::rng::{Identity, KeyedRng, Purpose, mix};
use faultlab_sim::{Address, CorruptionSite, CrashDurability, Domain, LieKind, Rate, Span};

use super::spec::{Change, Cut, Effect, FaultSpec, Shift};
use crate::faults::target::Target;

/// A fault with its start and end times, relative to the start of the run.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ScheduledFault {
    /// Injection time.
    pub at: Span,
    /// The latest time at which the fault heals.
    pub until: Span,
    /// The fault to inject.
    pub fault: FaultSpec,
}

/// The parameters of a random fault schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultMix {
    /// Number of nodes in the cluster.
    pub nodes: u16,
    /// Whether the protocol has a leader that faults can target.
    pub has_leader: bool,
    /// Number of faults to inject.
    pub fault_count: u32,
    /// The earliest injection time.
    pub from: Span,
    /// The time by which all faults have healed.
    pub until: Span,
    /// If set, only faults of this failure class are generated; it must be one of the names in
    /// `STORMY`. If `None`, the schedule mixes crashes, omissions, timing faults and partitions.
    pub only: Option<String>,
    /// The only nodes that Byzantine and silent corruption faults may target.
    pub byzantine_nodes: Vec<Address>,
    /// Whether crashes may wipe disks. Crash-tolerant protocols assume that this does not happen.
    pub amnesia: bool,
}

/// Generates a random fault schedule. The same seed and parameters give the same schedule.
///
/// # Panics
/// Panics if a fault is to be generated and `fault_mix.only` is not one of the names in `STORMY`.
pub fn storm(seed: u64, fault_mix: &FaultMix) -> Vec<ScheduledFault> {
    let mut scheduled: Vec<ScheduledFault> =
        (0..fault_mix.fault_count).map(|index| scheduled_fault(seed, index, fault_mix)).collect();
    scheduled.sort_by_key(|fault| (fault.at, fault.until));
    scheduled
}

/// Names of the failure classes that a random fault schedule can be restricted to.
pub const STORMY: [&str; 11] = [
    "crash-stop",
    "crash-recovery",
    "omission",
    "timing",
    "gray",
    "byzantine",
    "silent corruption",
    "correlated",
    "partition",
    "overload",
    "configuration",
];

/// The largest random clock jump, in either direction: 2 s.
const CLOCK_JUMP_MICROS_MAX: u64 = 2_000_000;
/// The largest random clock drift, fast or slow: 20%.
const DRIFT_PPM_MAX: u64 = 200_000;
/// A slow disk's delay per write, as a multiple of a slow node's delay per event.
const DISK_DELAY_FACTOR: u64 = 20;

/// Mixed into the seed of a run to derive the seed of its fault schedule.
const SEED_SALT: u64 = 0x5708;

/// The random number generator that picks the time, kind and target of one scheduled fault.
///
/// `KeyedRng` computes each number from a key. Here, the key is the fault's index (`identity`) and
/// the number of `draws` so far, so one fault's draws do not affect another's.
struct FaultRng {
    rng: KeyedRng,
    identity: Identity,
    draws: u64,
    has_leader: bool,
}

impl FaultRng {
    /// Creates the generator for the fault at `index` of a schedule.
    fn new(seed: u64, index: u32, has_leader: bool) -> FaultRng {
        FaultRng {
            rng: KeyedRng::new(mix(seed ^ SEED_SALT)),
            identity: Identity(mix(u64::from(index))),
            draws: 0,
            has_leader,
        }
    }

    /// Returns a random number in `low..=high`.
    fn next_in(&mut self, low: u64, high: u64) -> u64 {
        self.draws += 1;
        self.rng.number(self.identity.child(self.draws), Purpose::Own, &(low..=high))
    }

    /// Returns a random number in `-limit..=limit`.
    fn signed_up_to(&mut self, limit: u64) -> i64 {
        self.next_in(0, 2 * limit) as i64 - limit as i64
    }

    fn flip_coin(&mut self) -> bool {
        self.next_in(0, 1) == 0
    }

    /// Returns a whole number of milliseconds in `low..=high`.
    fn millis_in(&mut self, low: u64, high: u64) -> Span {
        Span::millis(self.next_in(low, high))
    }

    /// Picks a node. If the protocol has a leader, one pick in four is "the leader".
    fn node(&mut self, nodes: u16) -> Target {
        match self.next_in(0, 3) {
            0 if self.has_leader => Target::Leader,
            _ => Target::Node(Address::Node(self.next_in(1, u64::from(nodes)) as u16)),
        }
    }

    /// Picks one of 10%, 20%, and so on up to 100%.
    fn rate(&mut self) -> Rate {
        Rate::ppm(self.next_in(1, 10) as u32 * 100_000)
    }
}

/// Generates a fault that starts in the first three quarters of the schedule, and lasts for at most
/// half of the schedule.
fn scheduled_fault(seed: u64, index: u32, fault_mix: &FaultMix) -> ScheduledFault {
    let mut rng = FaultRng::new(seed, index, fault_mix.has_leader);
    let window = (fault_mix.until - fault_mix.from).0;
    let at = fault_mix.from + Span(rng.next_in(0, window * 3 / 4));

    // Times are in microseconds. The lower limits keep the range of durations from being empty.
    let time_left = (fault_mix.until - at).0.max(2);
    let longest = time_left.min(window / 2).max(1);
    let lasts = Span(rng.next_in(1, longest));

    let fault = fault_of_class(&mut rng, lasts, fault_mix);
    ScheduledFault { at, until: at + lasts, fault }
}

/// Generates a random fault of the class named by `fault_mix.only`. If that is `None`, generates a
/// crash, omission, timing fault or partition.
fn fault_of_class(rng: &mut FaultRng, lasts: Span, fault_mix: &FaultMix) -> FaultSpec {
    match fault_mix.only.as_deref() {
        None => benign_fault(rng, lasts, fault_mix),
        Some("gray") => gray_fault(rng, lasts, fault_mix.nodes),
        Some("byzantine") => byzantine_fault(rng, fault_mix),
        Some("correlated") => correlated_fault(rng, fault_mix.nodes),
        Some("overload") => overload_fault(rng),
        Some("configuration") => configuration_fault(rng, fault_mix.nodes),
        Some("silent corruption") => {
            let node = byzantine_node(rng, fault_mix);
            FaultSpec::FlipBit { node, place: CorruptionSite::Transit, rate: rng.rate() }
        }
        // The remaining classes share a generator, so draw until it produces the right one.
        Some(class_name) => {
            assert!(STORMY.contains(&class_name), "`{class_name}` is not one of {STORMY:?}");
            loop {
                let fault = benign_fault(rng, lasts, fault_mix);
                if super::class(&fault).name == class_name {
                    return fault;
                }
            }
        }
    }
}

/// Generates a fault that affects a random rack, zone, region or software version. If it is a power
/// loss, only unsynced writes are lost.
fn correlated_fault(rng: &mut FaultRng, nodes: u16) -> FaultSpec {
    let domains = [Domain::Rack, Domain::Zone, Domain::Region, Domain::Version];
    let domain = domains[rng.next_in(0, 3) as usize];
    let of = Some(rng.node(nodes));
    let effect = match rng.next_in(0, 3) {
        0 => Effect::PowerLoss,
        1 => Effect::CutOff,
        2 => Effect::Slow(rng.millis_in(1, 30)),
        _ => Effect::Poison,
    };
    FaultSpec::Correlated { domain, name: None, of, effect, disk: None }
}

fn overload_fault(rng: &mut FaultRng) -> FaultSpec {
    match rng.next_in(0, 1) {
        0 => FaultSpec::Surge { factor: rng.next_in(2, 20) as u32 },
        _ => FaultSpec::Burst { calls: rng.next_in(10, 500) as u32 },
    }
}

/// Generates a configuration fault that cannot lose data. Excludes `NoSync`, which loses data on a
/// power failure.
fn configuration_fault(rng: &mut FaultRng, nodes: u16) -> FaultSpec {
    let change = match rng.next_in(0, 2) {
        0 => Change::DropPeers,
        1 => Change::SlowTimers(rng.next_in(2, 20) as u32),
        _ => Change::BadVersion,
    };
    let target = if rng.flip_coin() { Target::All } else { rng.node(nodes) };
    let every = if rng.flip_coin() { Some(rng.millis_in(100, 1_000)) } else { None };
    let guarded = rng.flip_coin();
    FaultSpec::Config { change, nodes: target, every, guarded }
}

/// Picks one of the nodes that may be Byzantine, or n1 if none is listed.
fn byzantine_node(rng: &mut FaultRng, fault_mix: &FaultMix) -> Target {
    let candidates = &fault_mix.byzantine_nodes;
    let last_index = candidates.len().saturating_sub(1);
    let index = rng.next_in(0, last_index as u64) as usize;
    Target::Node(candidates.get(index).copied().unwrap_or(Address::Node(1)))
}

fn byzantine_fault(rng: &mut FaultRng, fault_mix: &FaultMix) -> FaultSpec {
    let byzantine = byzantine_node(rng, fault_mix);
    // Without a victim, each kind of fault deceives its default peers.
    let victim =
        if rng.flip_coin() { Some(other_node(rng, &byzantine, fault_mix.nodes)) } else { None };
    match rng.next_in(0, 5) {
        0 => FaultSpec::Equivocate { nodes: byzantine, second: victim },
        1 => FaultSpec::Lie { nodes: byzantine, kind: LieKind::Opposite, to: victim },
        2 => FaultSpec::Lie { nodes: byzantine, kind: LieKind::Value, to: victim },
        3 => FaultSpec::Lie { nodes: byzantine, kind: LieKind::Denial, to: victim },
        4 => FaultSpec::Withhold { nodes: byzantine, from: victim },
        _ => FaultSpec::Replay { nodes: byzantine, rate: rng.rate() },
    }
}

/// Generates a crash, omission, timing fault or partition.
fn benign_fault(rng: &mut FaultRng, lasts: Span, fault_mix: &FaultMix) -> FaultSpec {
    let nodes = fault_mix.nodes;
    let node = rng.node(nodes);
    match rng.next_in(0, 11) {
        0 => FaultSpec::CrashStop { node },
        1 => FaultSpec::CrashRecovery { node, disk: CrashDurability::Durable, down: lasts },
        2 => {
            FaultSpec::CrashRecovery { node, disk: random_durability(rng, fault_mix), down: lasts }
        }
        3 => FaultSpec::SendOmission { node, rate: rng.rate() },
        4 => FaultSpec::ReceiveOmission { node, rate: rng.rate() },
        5 => {
            let to = other_node(rng, &node, nodes);
            FaultSpec::ChannelOmission { from: node, to, rate: rng.rate() }
        }
        6 => slow_fault(rng, node),
        7 => FaultSpec::Pause { node, lasts: Some(lasts) },
        8 => FaultSpec::ClockStep {
            node,
            by: Shift { micros: rng.signed_up_to(CLOCK_JUMP_MICROS_MAX) },
        },
        9 => FaultSpec::ClockDrift { node, ppm: rng.signed_up_to(DRIFT_PPM_MAX) as i32 },
        10 => {
            let by = rng.millis_in(1, 300);
            let to = other_node(rng, &node, nodes);
            FaultSpec::SlowLink { from: node, to, by, jitter: Span::ZERO }
        }
        _ => {
            let kind = partition_kind(rng);
            FaultSpec::Partition { kind, isolate: isolated_side(rng, node, nodes) }
        }
    }
}

/// Generates a fault that slows `node` down, or that makes its disk slow, stalled or full.
fn slow_fault(rng: &mut FaultRng, node: Target) -> FaultSpec {
    let by = rng.millis_in(1, 30);
    match rng.next_in(0, 5) {
        0 => FaultSpec::SlowDisk { node, by: Span(by.0 * DISK_DELAY_FACTOR) },
        1 => FaultSpec::FrozenDisk { node },
        2 => FaultSpec::FullDisk { node },
        _ => FaultSpec::Slow { node, by },
    }
}

/// Generates a random gray fault. If it is a memory leak, it is timed to crash its node before
/// `lasts` has elapsed. Healing the fault restarts that node.
fn gray_fault(rng: &mut FaultRng, lasts: Span, nodes: u16) -> FaultSpec {
    let node = rng.node(nodes);
    let delay = rng.millis_in(10, 500);
    match rng.next_in(0, 3) {
        0 => FaultSpec::Gray { node, rate: rng.rate(), delay: None },
        1 => FaultSpec::Gray { node, rate: rng.rate(), delay: Some(delay) },
        2 => {
            // No symptoms for a quarter of `lasts`, then symptoms for half of it, then the crash.
            let latent = Span((lasts.0 / 4).max(1));
            FaultSpec::Leak { node, latent, gray: Span((lasts.0 / 2).max(1)), delay }
        }
        _ => FaultSpec::GrayLink { node, rate: rng.rate() },
    }
}

/// Picks what a crash loses: the unsynced writes or, if `amnesia` allows it, the whole disk.
fn random_durability(rng: &mut FaultRng, fault_mix: &FaultMix) -> CrashDurability {
    if !fault_mix.amnesia {
        return CrashDurability::UnsyncedLost;
    }
    if rng.flip_coin() { CrashDurability::Wiped } else { CrashDurability::UnsyncedLost }
}

/// Picks a node other than `node`. Requires at least two nodes.
fn other_node(rng: &mut FaultRng, node: &Target, nodes: u16) -> Target {
    let drawn = rng.next_in(1, u64::from(nodes)) as u16;
    let is_same_node = *node == Target::Node(Address::Node(drawn));
    // If the draw hits `node`, take the next node, wrapping from the last to n1.
    let number = if is_same_node { drawn % nodes + 1 } else { drawn };
    Target::Node(Address::Node(number))
}

fn partition_kind(rng: &mut FaultRng) -> Cut {
    match rng.next_in(0, 3) {
        0 => Cut::Complete,
        1 => Cut::Partial,
        2 => Cut::CannotSend,
        _ => Cut::CannotReceive,
    }
}

/// Picks the isolated side of a partition: `node`, or a random run of consecutive nodes, which may
/// wrap from the last node to n1. With fewer than three nodes, a side can only be a single node.
fn isolated_side(rng: &mut FaultRng, node: Target, nodes: u16) -> Target {
    if nodes < 3 {
        return node;
    }
    let is_single_node = rng.flip_coin();
    if is_single_node {
        return node;
    }
    let count = rng.next_in(1, u64::from(nodes) - 1) as u16;
    let first = rng.next_in(0, u64::from(nodes) - 1) as u16;
    let group = (0..count).map(|offset| Address::Node((first + offset) % nodes + 1));
    Target::Nodes(group.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    const BENIGN: [&str; 5] = ["crash-stop", "crash-recovery", "omission", "timing", "partition"];

    #[test]
    #[should_panic(expected = "`crash` is not one of")]
    fn an_unknown_class_is_reported() {
        let fault_mix = FaultMix {
            nodes: 5,
            has_leader: true,
            fault_count: 1,
            from: Span::ZERO,
            until: Span::secs(1),
            only: Some("crash".to_owned()),
            byzantine_nodes: Vec::new(),
            amnesia: false,
        };
        storm(1, &fault_mix);
    }

    #[test]
    fn schedule_is_deterministic_and_heals_in_time() {
        let until = Span::secs(8);
        let from = Span::secs(1);
        let only = None;
        let (byzantine_nodes, amnesia) = (Vec::new(), false);
        let fault_mix = FaultMix {
            nodes: 5,
            has_leader: true,
            fault_count: 6,
            from,
            until,
            only,
            byzantine_nodes,
            amnesia,
        };
        assert_eq!(storm(3, &fault_mix), storm(3, &fault_mix));
        assert_ne!(storm(3, &fault_mix), storm(4, &fault_mix));
        let aims =
            |fault_mix| (0..50).flat_map(|s| storm(s, fault_mix)).any(|s| s.fault.wants_leader());
        assert!(aims(&fault_mix) && !aims(&FaultMix { has_leader: false, ..fault_mix.clone() }));
        let mut classes = std::collections::BTreeSet::new();
        let gray = FaultMix { only: Some("gray".to_owned()), ..fault_mix.clone() };
        for (seed, fault_mix) in (0..300).flat_map(|seed| [(seed, &fault_mix), (seed, &gray)]) {
            for strike in storm(seed, fault_mix) {
                assert!(from <= strike.at && strike.at < strike.until && strike.until <= until);
                assert!(crate::faults::check(&strike.fault, 5).is_ok(), "{:?}", strike.fault);
                classes.insert(crate::faults::variant(&strike.fault).name);
                let wiped = format!("{:?}", strike.fault).contains("Wiped");
                assert!(!wiped, "no benign storm wipes a disk");
            }
        }
        let benign = crate::faults::FAULTS.iter().filter(|class| BENIGN.contains(&class.name));
        let all = benign.map(|class| class.variants.len()).sum::<usize>();
        assert!(classes.len() + 4 >= all, "nearly every variant is used: {classes:?} of {all}");
    }
}
