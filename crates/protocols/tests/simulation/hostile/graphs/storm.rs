//! Draws the faults of a service graph. As for the protocols, each case has only a few kinds.

use super::Dice;
use super::case::GraphCase;
use super::shape::{Shape, USERS};

/// When the storm starts, in milliseconds.
pub const START: u64 = 3_000;
/// The time in which faults start, in milliseconds.
pub const WINDOW: u64 = 15_000;

/// A fault and its times, in milliseconds.
#[derive(Clone, Debug)]
pub struct Planned {
    pub at: u64,
    pub until: u64,
    pub text: String,
    /// Whether recovery depends on it, so that shrinking must keep it.
    pub is_needed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Kill,
    Crash,
    QuickRestart,
    Pause,
    Errors,
    Gray,
    Slow,
    SlowLink,
    LossyLink,
    Partition,
    Disk,
    Clock,
    Load,
}

const KINDS: [Kind; 13] = [
    Kind::Kill,
    Kind::Crash,
    Kind::QuickRestart,
    Kind::Pause,
    Kind::Errors,
    Kind::Gray,
    Kind::Slow,
    Kind::SlowLink,
    Kind::LossyLink,
    Kind::Partition,
    Kind::Disk,
    Kind::Clock,
    Kind::Load,
];

pub fn add(case: &mut GraphCase, shape: &Shape, dice: &mut Dice) {
    let kinds = dice.up_to(&KINDS, 4);
    let longest = dice.pick(&[2_000, 8_000, 20_000]);
    let (mut offset, mut previous, mut delays) = (0, 0, 0);
    for _ in 0..dice.pick(&[2, 4, 8, 12]) {
        // Half of the faults start during the one before, or just after it.
        let next = if dice.percent(50) { previous + 50 } else { WINDOW };
        offset = (offset + dice.between(0, next)) % WINDOW;
        let kind = dice.pick(&kinds);
        let lasts = match kind {
            Kind::QuickRestart => dice.magnitude(1, 50),
            _ => dice.magnitude(longest / 20, longest),
        };
        let delay = dice.magnitude(20, 4_000);
        if matches!(kind, Kind::Gray | Kind::Slow | Kind::SlowLink | Kind::Disk) {
            delays += 2 * delay;
        }
        let at = START + offset;
        let text = fault(kind, shape, lasts, delay, dice);
        case.faults.push(Planned { at, until: at + lasts, text, is_needed: false });
        previous = lasts;
    }
    case.faults.sort_by_key(|planned| planned.at);
    let ends = case.faults.iter().map(|planned| planned.until);
    case.calm = ends.fold(START + WINDOW, u64::max) + delays;
}

/// Draws a service, or one of its instances. Nodes are numbered in file order, and an autoscaler
/// adds more, so a fault on a number can hit any instance.
fn target(shape: &Shape, dice: &mut Dice) -> String {
    if dice.percent(30) {
        let instances: u64 = shape.services.iter().map(|service| service.replicas).sum();
        return format!("\"n{}\"", dice.between(1, instances));
    }
    let index = dice.between(0, shape.services.len() as u64 - 1);
    format!("Node(\"{}\")", shape.services[index as usize].name)
}

/// Draws a link along which requests or responses travel.
fn link(shape: &Shape, dice: &mut Dice) -> String {
    let call = dice.pick(&shape.calls);
    let caller = if call.from == USERS { "c1" } else { call.from };
    let mut ends = [caller, call.to];
    // The links of a primary and its replica carry no calls.
    if call.to == super::shape::REPLICA && dice.percent(70) {
        ends[0] = super::shape::DB;
    }
    if dice.percent(60) {
        ends.reverse();
    }
    format!("from: Node(\"{}\"), to: Node(\"{}\")", ends[0], ends[1])
}

fn fault(kind: Kind, shape: &Shape, lasts: u64, delay: u64, dice: &mut Dice) -> String {
    let node = target(shape, dice);
    let rate = dice.pick(&["0.3", "0.7", "1.0", "1.0"]);
    match kind {
        Kind::Kill => format!("Kill(node: {node})"),
        Kind::QuickRestart if dice.percent(50) => format!("Kill(node: {node})"),
        Kind::Crash | Kind::QuickRestart => {
            let disk = dice.pick(&["Durable", "Durable", "UnsyncedLost", "Wiped"]);
            format!("CrashRecovery(node: {node}, disk: {disk}, down: \"{lasts}ms\")")
        }
        Kind::Pause => format!("Pause(node: {node})"),
        Kind::Errors => format!("Errors(node: {node}, rate: {rate})"),
        Kind::Gray if dice.percent(50) => format!("Gray(node: {node}, rate: {rate})"),
        Kind::Gray => format!("Gray(node: {node}, rate: {rate}, delay: \"{delay}ms\")"),
        Kind::Slow => format!("Slow(node: {node}, by: \"{delay}ms\")"),
        Kind::SlowLink => {
            let jitter = dice.pick(&[0, delay]);
            format!("SlowLink({}, by: \"{delay}ms\", jitter: \"{jitter}ms\")", link(shape, dice))
        }
        Kind::LossyLink => format!("ChannelOmission({}, rate: {rate})", link(shape, dice)),
        Kind::Partition if shape.services.len() > 1 => {
            let how = dice.pick(&["Complete", "Complete", "CannotSend", "CannotReceive"]);
            format!("Partition(kind: {how}, isolate: {node})")
        }
        Kind::Partition => format!("SendOmission(node: {node}, rate: {rate})"),
        Kind::Disk => match dice.between(1, 3) {
            1 => format!("SlowDisk(node: {node}, by: \"{delay}ms\")"),
            2 => format!("FrozenDisk(node: {node})"),
            _ => format!("FullDisk(node: {node})"),
        },
        Kind::Clock if dice.percent(50) => {
            format!("ClockStep(node: {node}, by: \"{}{delay}ms\")", dice.pick(&['+', '-']))
        }
        Kind::Clock => {
            format!("ClockDrift(node: {node}, ppm: {})", dice.pick(&[-300_000, 300_000]))
        }
        Kind::Load if dice.percent(50) => format!("Burst(calls: {})", dice.magnitude(5, 100)),
        Kind::Load => "Surge(factor: 2)".to_owned(),
    }
}
