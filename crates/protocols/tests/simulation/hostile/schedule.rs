//! Draws the faults of one case, and their times.
//!
//! Each case uses only a few kinds of fault, so that it meets them often and in combination. This
//! is swarm testing (Groce et al. 2012).

use super::cluster::Cluster;
use super::dice::Dice;
use super::faults::{self, Fault, Kind};

/// When the storm starts, in milliseconds. The cluster has a leader by then.
pub const START: u64 = 400;

/// A fault and its times, in milliseconds.
#[derive(Clone, Debug)]
pub struct Planned {
    pub at: u64,
    /// `None` if the fault never heals.
    pub until: Option<u64>,
    /// How long a message or a disk write that it has delayed can outlive it.
    pub outlives: u64,
    pub text: String,
}

impl Planned {
    pub fn temporary(at: u64, fault: &Fault) -> Planned {
        Planned {
            at,
            until: Some(at + fault.lasts),
            outlives: fault.outlives,
            text: fault.text.clone(),
        }
    }

    fn permanent(at: u64, text: String) -> Planned {
        Planned { at, until: None, outlives: 0, text }
    }

    /// Returns when the fault heals, or when a permanent one starts.
    pub fn end(&self) -> u64 {
        self.until.unwrap_or(self.at)
    }
}

pub fn draw(cluster: &Cluster, dice: &mut Dice) -> Vec<Planned> {
    let kinds = cluster.usable_kinds();
    let mut schedule = Vec::new();
    if !cluster.victims.is_empty() {
        let chosen = dice.up_to(&kinds, 4);
        add_storm(&mut schedule, &chosen, cluster, dice);
        if dice.percent(50) {
            add_restarts_in_bad_network(&mut schedule, &kinds, cluster, dice);
        }
        if chosen.contains(&Kind::GroupDisk) && kinds.contains(&Kind::GroupRestart) {
            for _ in 0..dice.between(1, 4) {
                let nodes = dice.up_to(&cluster.victims, cluster.nodes);
                let at = START + dice.between(0, cluster.window);
                schedule.extend(stall_and_power_loss(&nodes, at, dice));
            }
        }
    }
    for node in &cluster.byzantine {
        for text in faults::byzantine(*node, cluster, dice) {
            let later = START + dice.between(0, cluster.window);
            let at = if cluster.are_byzantine_from_start { 0 } else { dice.pick(&[0, later]) };
            let until = START + cluster.window + 1;
            let heals = Planned { at, until: Some(until), outlives: 0, text: text.clone() };
            schedule.push(if dice.percent(30) { heals } else { Planned::permanent(at, text) });
        }
    }
    for node in &cluster.lost {
        let at = cluster.lost_at.unwrap_or(START + dice.between(0, cluster.window));
        schedule.push(Planned::permanent(at, faults::permanent(*node, cluster, dice)));
    }
    schedule.extend_from_slice(&cluster.extra_faults);
    schedule.sort_by_key(|planned| planned.at);
    schedule
}

/// Adds faults of the given kinds. Many overlap, repeat, or wait for an event of the protocol.
fn add_storm(schedule: &mut Vec<Planned>, kinds: &[Kind], cluster: &Cluster, dice: &mut Dice) {
    let at_leader = if cluster.has_leader { dice.pick(&[0, 50, 90]) } else { 0 };
    let triggered = dice.pick(&[0, 0, 40]);
    let count = dice.pick(&[3, 8, 16, 24]);
    let (mut offset, mut previous) = (0, 0);
    while schedule.len() < count {
        // Half of the faults start during the one before, or just after it.
        let next = if dice.percent(50) { previous + 50 } else { cluster.window };
        offset = (offset + dice.between(0, next)) % cluster.window;
        let mut fault = faults::benign(dice.pick(kinds), cluster, dice.percent(at_leader), dice);
        if dice.percent(triggered) {
            fault = after_event(&fault, cluster, dice);
        }
        let mut at = START + offset;
        for _ in 0..dice.pick(&[1, 1, 1, 2, 5]) {
            schedule.push(Planned::temporary(at, &fault));
            at += fault.lasts + dice.magnitude(10, 500);
            if at > START + cluster.window {
                break;
            }
        }
        previous = fault.lasts;
    }
}

fn after_event(fault: &Fault, cluster: &Cluster, dice: &mut Dice) -> Fault {
    let (event, times) = (dice.pick(&cluster.triggers), dice.magnitude(1, 8));
    let Fault { text, lasts, outlives } = fault;
    Fault {
        text: format!("After(event: {event}, times: {times}, lasts: \"{lasts}ms\", fault: {text})"),
        lasts: lasts + 1_000,
        outlives: *outlives,
    }
}

/// Stalls the disks of `nodes` at `at`, and then cuts their power. They all lose the same steps.
pub fn stall_and_power_loss(nodes: &[u64], at: u64, dice: &mut Dice) -> [Planned; 2] {
    let nodes = faults::group(nodes);
    let (lasts, down) = (dice.magnitude(10, 500), dice.magnitude(1, 500));
    let stall = faults::disk_stall(&nodes, lasts, dice);
    let loss = format!("CrashRecovery(node: {nodes}, disk: UnsyncedLost, down: \"{down}ms\")");
    [
        Planned::temporary(at, &Fault { text: stall, lasts: lasts + 1, outlives: lasts }),
        Planned::temporary(at + lasts, &Fault { text: loss, lasts: down, outlives: 0 }),
    ]
}

/// Adds restarts during one long network fault. The nodes are then out of step when they forget
/// their state, and messages from before a restart arrive after it.
fn add_restarts_in_bad_network(
    schedule: &mut Vec<Planned>,
    kinds: &[Kind],
    cluster: &Cluster,
    dice: &mut Dice,
) {
    let tolerated = |some: &[Kind]| -> Vec<Kind> {
        some.iter().copied().filter(|kind| kinds.contains(kind)).collect()
    };
    let (network, restarts) = (tolerated(&Kind::NETWORK), tolerated(&Kind::RESTARTS));
    if network.is_empty() || restarts.is_empty() {
        return;
    }
    let start = START + dice.between(0, cluster.window / 2);
    let mut background = faults::benign(dice.pick(&network), cluster, false, dice);
    background.lasts = dice.between(cluster.window / 4, cluster.window);
    schedule.push(Planned::temporary(start, &background));
    for _ in 0..dice.magnitude(1, 12) {
        let at_leader = cluster.has_leader && dice.percent(50);
        let restart = faults::benign(dice.pick(&restarts), cluster, at_leader, dice);
        schedule.push(Planned::temporary(start + dice.between(0, background.lasts), &restart));
    }
}
