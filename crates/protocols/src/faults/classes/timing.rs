//! Timing faults: correct behaviour at the wrong time.
//!
//! Lateness is a fault only relative to a bound. An asynchronous system guarantees none, so there
//! the violated assumption is a configured timeout.

use faultlab_sim::{DiskFault, FaultPrimitive, Latency, LinkImpairment, Plan, ProcessState, Span};

use super::omission::default_receiver;
use crate::faults::spec::{FaultSpec, Shift};
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{CRISTIAN_CITATION, Class, TargetKind, Variant};
use crate::faults::to_primitives::{node_selector, plan_on, plan_on_link};

/// Default processing time per event on a slow node.
pub(crate) const SLOW_BY: Span = Span::millis(20);
/// Default pause length: a long GC pause that exceeds any election timeout.
pub(crate) const PAUSE: Span = Span::secs(1);
/// Default size of a clock jump.
pub(crate) const STEP: Span = Span::secs(10);
/// Default clock drift: 20% slow.
pub(crate) const DRIFT_PPM: i32 = -200_000;
/// Default extra latency on a slow link.
pub(crate) const LINK_BY: Span = Span::millis(100);

/// Default extra time per write on a slow disk. Longer than a client's timeout.
pub(crate) const DISK_BY: Span = Span::millis(300);

/// The catalogue entry for the timing failure class.
pub static TIMING: Class = Class {
    name: "timing",
    digit: '4',
    summary: "The node's responses are correct but too late or too early, or its clock is wrong.",
    variants: &[SLOW, PAUSED, STEPPED, DRIFTING, SLOW_LINK, EARLY, SLOW_DISK, FROZEN_DISK],
};

/// A node that processes every event slowly (a performance failure).
pub(crate) const SLOW: Variant = Variant {
    letter: 's',
    name: "slow node",
    summary: "The node takes longer to process each event, so its queue grows.",
    lost: "Only time.",
    preserves: "Its state, its disk, and every message.",
    observed: "Late responses: a timing failure if they exceed the SLO.",
    heals: "When you heal it. The node then drains its queue.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CRISTIAN_CITATION,
    make: |target, _| FaultSpec::Slow { node: target.clone(), by: SLOW_BY },
};

/// A process pause that preserves all memory, such as a GC pause.
pub(crate) const PAUSED: Variant = Variant {
    letter: 'p',
    name: "pause",
    summary: "The process and its timers pause, as in a long garbage collection, while messages \
              queue up.",
    lost: "Nothing, unless its queue overflows.",
    preserves: "All of its state, including its role as leader. It does not notice the pause.",
    observed: "Silence, exactly as in a crash. Then the node acts on stale state.",
    heals: "Automatically, when the pause ends. The node then drains its queue.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CRISTIAN_CITATION,
    make: |target, _| FaultSpec::Pause { node: target.clone(), lasts: Some(PAUSE) },
};

/// A clock that jumps.
pub(crate) const STEPPED: Variant = Variant {
    letter: 'j',
    name: "clock step",
    summary: "The node's clock jumps forwards or backwards, once.",
    lost: "The accuracy of every later timestamp.",
    preserves: "Its timers, which use a monotonic clock, and all of its state.",
    observed: "Nothing, unless timestamps from different nodes are compared.",
    heals: "Healing does not reset the clock: the offset remains.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CRISTIAN_CITATION,
    make: |target, _| FaultSpec::ClockStep { node: target.clone(), by: Shift::forwards(STEP) },
};

/// A clock that runs at the wrong speed.
pub(crate) const DRIFTING: Variant = Variant {
    letter: 'd',
    name: "clock drift",
    summary: "The node's clock runs too fast or too slow, and so do its timers.",
    lost: "Agreement on how long a timeout is.",
    preserves: "Its state, its disk, and every message.",
    observed: "The node's timeouts fire too early, or its heartbeats come too late.",
    heals: "When you heal it, the clock runs at the right rate again. The offset remains.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CRISTIAN_CITATION,
    make: |target, _| FaultSpec::ClockDrift { node: target.clone(), ppm: DRIFT_PPM },
};

/// A link that adds latency to every message (a performance failure).
pub(crate) const SLOW_LINK: Variant = Variant {
    letter: 'l',
    name: "slow link",
    summary: "One direction of one link adds latency.",
    lost: "Only time.",
    preserves: "Both nodes, every message, the other direction, and every other link.",
    observed: "Each of the two nodes sees the other as slow. To all other nodes, both look \
               healthy.",
    heals: "When you heal it. Messages in flight still arrive late.",
    target_kinds: &[TargetKind::Link],
    source: "C. Dwork, N. Lynch and L. Stockmeyer, Consensus in the presence of partial \
             synchrony, JACM 35(2), 1988",
    make: |target, nodes| FaultSpec::SlowLink {
        from: target.clone(),
        to: default_receiver(target, nodes),
        by: LINK_BY,
        jitter: Span::ZERO,
    },
};

/// A correct response sent too early, before fsync completes.
pub(crate) const EARLY: Variant = Variant {
    letter: 'e',
    name: "early answer",
    summary: "The node sends votes and acks without waiting for fsync.",
    lost: "Nothing yet. A power loss discards whatever it acknowledged but had not written.",
    preserves: "Its state, its disk, and every message, with the right content.",
    observed: "A node that responds faster than its disk can write. No error occurs until it loses \
               power.",
    heals: "When you heal it, the node waits for fsync again.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CRISTIAN_CITATION,
    make: |target, _| FaultSpec::EarlyAnswer { node: target.clone() },
};

/// Describes what the slow-disk and disk-stall faults leave intact.
const DISK_FAULT_INTACT: &str = "Its process, its memory, its links, and its heartbeats: they \
    don't wait for the disk.";
/// Describes the symptoms of the slow-disk and disk-stall faults.
const DISK_SYMPTOMS: &str = "A node that sends heartbeats but completes no writes. A leader stays \
    leader, so every write waits for it.";
/// Literature reference for the slow-disk and disk-stall faults.
const DISK_CITATION: &str = "H. S. Gunawi et al., Fail-slow at scale: evidence of hardware \
    performance faults in large production systems, FAST 2018";

/// A disk on which every write is slow (a performance failure).
pub(crate) const SLOW_DISK: Variant = Variant {
    letter: 'w',
    name: "slow disk",
    summary: "Each disk write takes longer, which delays the messages that depend on it.",
    lost: "Only time.",
    preserves: DISK_FAULT_INTACT,
    observed: DISK_SYMPTOMS,
    heals: "When you heal it. Writes in progress still finish late.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: DISK_CITATION,
    make: |target, _| FaultSpec::SlowDisk { node: target.clone(), by: DISK_BY },
};

/// A disk whose writes never complete.
pub(crate) const FROZEN_DISK: Variant = Variant {
    letter: 'f',
    name: "frozen disk",
    summary: "The node's disk hangs: writes neither complete nor return an error.",
    lost: "Nothing, while the node runs.",
    preserves: DISK_FAULT_INTACT,
    observed: DISK_SYMPTOMS,
    heals: "When you heal it, the pending writes complete.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: DISK_CITATION,
    make: |target, _| FaultSpec::FrozenDisk { node: target.clone() },
};

pub(crate) fn plan_disk_fault(node: &Target, disk_fault: DiskFault) -> Plan {
    plan_on(node, vec![FaultPrimitive::Write { node: node_selector(node), fault: disk_fault }])
}

pub(crate) fn plan_reply_before_fsync(node: &Target) -> Plan {
    plan_on(node, vec![FaultPrimitive::ReplyBeforeFsync { node: node_selector(node) }])
}

/// Plans a slow node by setting its service time: how long it takes to process each event.
pub(crate) fn plan_slow_node(node: &Target, time_per_event: Span) -> Plan {
    plan_on(node, vec![FaultPrimitive::Service { node: node_selector(node), time: time_per_event }])
}

pub(crate) fn plan_pause(node: &Target, lasts: Option<Span>) -> Plan {
    let pause = FaultPrimitive::Power { node: node_selector(node), to: ProcessState::Paused };
    Plan { duration: lasts, ..plan_on(node, vec![pause]) }
}

pub(crate) fn plan_clock_jump(node: &Target, by: Shift) -> Plan {
    let jump =
        FaultPrimitive::Clock { node: node_selector(node), step_us: by.micros, drift_ppm: 0 };
    plan_on(node, vec![jump])
}

pub(crate) fn plan_clock_drift(node: &Target, drift_ppm: i32) -> Plan {
    let drift = FaultPrimitive::Clock { node: node_selector(node), step_us: 0, drift_ppm };
    plan_on(node, vec![drift])
}

pub(crate) fn plan_slow_link(from: &Target, to: &Target, by: Span, jitter: Span) -> Plan {
    let delay = Some(Latency::Uniform(by, by + jitter));
    plan_on_link(from, to, LinkImpairment { delay, ..LinkImpairment::default() })
}
