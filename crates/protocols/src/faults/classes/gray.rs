//! Gray failures: a node fails its clients but passes its health check.
//!
//! A failure is gray because of who can observe it, not because of what is wrong. Slowness, loss,
//! leaks and wrong responses all qualify if the health check takes a different path from client
//! requests. Each fault here therefore affects only client requests, not health checks or peer
//! traffic.

use faultlab_sim::{Content, FaultPrimitive, LinkImpairment, NodeSelector, Plan, Rate, Span};

use crate::faults::spec::FaultSpec;
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{Class, TargetKind, Variant};
use crate::faults::to_primitives::{crash, node_selector, plan_on};

/// Default fraction of client requests that a gray node drops.
pub(crate) const RATE: Rate = Rate::ppm(500_000);
/// Default loss rate of a gray link. Low enough not to look like a partition.
pub(crate) const LINK_RATE: Rate = Rate::ppm(200_000);
/// Default fraction of keys for which a node returns stale or wrong values.
pub(crate) const KEYS: Rate = Rate::ppm(500_000);
/// Default time for which a memory leak has no symptoms.
pub(crate) const LATENT: Span = Span::secs(3);
/// Default time from the first symptoms of a memory leak until the process crashes.
pub(crate) const GROWS: Span = Span::secs(6);
/// Default request delay just before a leaking node crashes.
pub(crate) const DELAY: Span = Span::millis(400);

/// A memory leak worsens in this many equally long stages before the node crashes.
const LEAK_STAGES: u64 = 8;
/// The first stage of a memory leak (counting from 0) in which the node drops client requests. In
/// earlier stages it only delays them.
const FIRST_LOSSY_STAGE: u64 = 4;
/// How much the fraction of dropped requests grows with each stage of a memory leak, once the node
/// has started to drop requests.
const LOSS_STEP: Rate = Rate::ppm(150_000);

const CITATION: &str =
    "P. Huang et al., Gray failure: the Achilles' heel of cloud-scale systems, HotOS 2017";
const OBSERVED_HEALTHY: &str = "Peers and health checks see a healthy node while clients see \
    failures. A synthetic probe detects it.";

/// The catalogue entry for the gray failure class.
pub static GRAY: Class = Class {
    name: "gray",
    digit: '5',
    summary: "The node fails its clients but passes its health check.",
    variants: &[NODE, LEAK, LINK, STALE, WRONG],
};

/// A node that drops or delays a fraction of client requests.
pub const NODE: Variant = Variant {
    letter: 'n',
    name: "gray node",
    summary: "The node drops or delays some client requests. Everything else works.",
    lost: "Some client requests, or latency.",
    preserves: "Its health check, its messages to other nodes, its state, its disk, and all other \
           requests.",
    observed: OBSERVED_HEALTHY,
    heals: "When you heal it. Dropped requests are not recovered.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| FaultSpec::Gray { node: target.clone(), rate: RATE, delay: None },
};

/// A memory leak: a latent fault, then a gray failure, then a crash.
pub(crate) const LEAK: Variant = Variant {
    letter: 'm',
    name: "leak",
    summary: "The node leaks memory: no symptoms at first, then slow and dropped requests, then a \
              crash.",
    lost: "Nothing at first, then latency, then requests, and finally the whole node.",
    preserves: "Its health check until the end, and its disk after that.",
    observed: "A latent fault, then a gray failure, then a crash. The health check detects only \
               the crash.",
    heals: "When you heal it, the node restarts from its disk.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| FaultSpec::Leak {
        node: target.clone(),
        latent: LATENT,
        gray: GROWS,
        delay: DELAY,
    },
};

/// Lossy links between clients and a node.
pub(crate) const LINK: Variant = Variant {
    letter: 'l',
    name: "gray link",
    summary: "The links between clients and the node drop some messages. All other links work.",
    lost: "Some requests and some responses.",
    preserves: "The node, its links to other nodes, and its health check, which keeps passing.",
    observed: OBSERVED_HEALTHY,
    heals: "When you heal it. Lost messages are not recovered.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| FaultSpec::GrayLink { node: target.clone(), rate: LINK_RATE },
};

/// Describes what the stale-read and wrong-read faults leave intact.
const BAD_READ_INTACT: &str = "Its log and its disk, its messages to other nodes, all other keys, \
    and its health check, which keeps passing.";
/// Describes the symptoms of the stale-read and wrong-read faults.
const BAD_READ_SYMPTOMS: &str = "Nothing, unless a client compares responses: each is on time and \
                      well-formed. The health check reads other keys.";

/// A node that returns overwritten values for some keys.
pub(crate) const STALE: Variant = Variant {
    letter: 's',
    name: "stale answers",
    summary: "The node serves stale values for some keys, like a cache that is never invalidated.",
    lost: "Every newer write to those keys, for clients that read from this node.",
    preserves: BAD_READ_INTACT,
    observed: BAD_READ_SYMPTOMS,
    heals: "When you heal it, the node serves current values again.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| FaultSpec::GrayContent {
        node: target.clone(),
        keys: KEYS,
        content: Content::Stale,
    },
};

/// A node that returns values that were never written for some keys.
pub(crate) const WRONG: Variant = Variant {
    letter: 'w',
    name: "wrong answers",
    summary: "The node serves values that no client wrote for some keys.",
    lost: "The values of those keys, for clients that read from this node.",
    preserves: BAD_READ_INTACT,
    observed: BAD_READ_SYMPTOMS,
    heals: "When you heal it, the node serves correct values again.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| FaultSpec::GrayContent {
        node: target.clone(),
        keys: KEYS,
        content: Content::Wrong,
    },
};

/// Plans a fault that delays a fraction of client requests, or drops them if there is no `delay`.
pub(crate) fn plan(node: &Target, rate: Rate, delay: Option<Span>) -> Plan {
    let primitive = match delay {
        Some(delay) => delay_requests(node, rate, delay),
        None => drop_requests(node, rate),
    };
    plan_on(node, vec![primitive])
}

/// Plans a memory leak. The target node is chosen immediately, but is unaffected for the duration
/// `latent`. It then delays and drops more and more client requests for `lasts`, and finally
/// crashes. With the default `final_delay` of 400 ms, the stages are:
///
/// ```text
/// stage         0    1    2    3    4    5    6    7
/// delay (ms)   50  100  150  200  250  300  350  400
/// dropped       -    -    -    -  15%  30%  45%  60%
/// ```
pub(crate) fn plan_memory_leak(
    node: &Target,
    latent: Span,
    lasts: Span,
    final_delay: Span,
) -> Plan {
    let mut later_steps = Vec::new();
    for stage in 0..LEAK_STAGES {
        let start = latent + Span(lasts.0 * stage / LEAK_STAGES);
        // At least 1 µs, because a delay of zero would drop the request.
        let delay = Span((final_delay.0 * (stage + 1) / LEAK_STAGES).max(1));
        later_steps.push((start, delay_requests(node, Rate::ALWAYS, delay)));
        if stage >= FIRST_LOSSY_STAGE {
            let lossy_stages = (stage + 1 - FIRST_LOSSY_STAGE) as u32;
            let loss = Rate::ppm(LOSS_STEP.as_ppm() * lossy_stages);
            later_steps.push((start, drop_requests(node, loss)));
        }
    }
    later_steps.push((latent + lasts, crash(node)));

    // The first step has no effect, except to choose the node that the later ones apply to.
    let choose_node = drop_requests(node, Rate::NEVER);
    Plan { follow_ups: later_steps, ..plan_on(node, vec![choose_node]) }
}

pub(crate) fn plan_bad_reads(node: &Target, keys: Rate, content: Content) -> Plan {
    plan_on(node, vec![FaultPrimitive::Content { node: node_selector(node), keys, content }])
}

pub(crate) fn plan_client_loss(node: &Target, loss: Rate) -> Plan {
    let impairment = LinkImpairment { loss, ..LinkImpairment::default() };
    let lose_requests = FaultPrimitive::Link {
        from: NodeSelector::Clients,
        to: node_selector(node),
        impairment: impairment.clone(),
    };
    let lose_responses =
        FaultPrimitive::Link { from: node_selector(node), to: NodeSelector::Clients, impairment };
    plan_on(node, vec![lose_requests, lose_responses])
}

fn delay_requests(node: &Target, rate: Rate, delay: Span) -> FaultPrimitive {
    FaultPrimitive::Gray { node: node_selector(node), rate, delay }
}

fn drop_requests(node: &Target, rate: Rate) -> FaultPrimitive {
    // To this primitive, a delay of zero means that the request is dropped.
    FaultPrimitive::Gray { node: node_selector(node), rate, delay: Span::ZERO }
}
