//! Validation of a fault against a cluster, beyond what its types enforce.
//!
//! Anything that could really happen is allowed, including more faults than the system tolerates.
//! Only meaningless faults are rejected, such as one on a missing node or a partition with an empty
//! side.

use std::collections::BTreeSet;

use faultlab_sim::model::clock::Clock;
use faultlab_sim::{Address, Choice, CorruptionSite, CrashDurability, Rate, Span};

use super::spec::{Change, Cut, Effect, FaultSpec};
use super::to_primitives::listed_addresses;
use crate::faults::target::Target;

/// A validation error in a fault, with the field that caused it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidFault {
    /// The name of the invalid field, as written in a scenario file.
    pub field: &'static str,
    /// If the invalid field holds a list of nodes, the zero-based position of the invalid node in
    /// it.
    pub member: Option<usize>,
    /// Whether the error is in the node name inside a `Node("n1")` target, rather than in the
    /// target as a whole.
    pub names_a_node: bool,
    /// A description of what is wrong with the field.
    pub message: String,
    /// A description of the accepted values.
    pub expected: String,
}

impl InvalidFault {
    fn new(field: &'static str, message: &str, expected: &str) -> InvalidFault {
        InvalidFault {
            field,
            member: None,
            names_a_node: false,
            message: message.to_owned(),
            expected: expected.to_owned(),
        }
    }
}

/// Maximum delay per event on a slow node, or per message on a slow link. Anything slower is
/// effectively down.
pub(crate) const SLOWNESS_MAX: Span = Span::secs(60);

/// Maximum request rate multiplier of a surge.
pub(crate) const SURGE_MAX: u32 = 1_000;
/// Maximum factor by which timers can be lengthened.
pub(crate) const TIMERS_MAX: u32 = 100;
/// Maximum value of `times` in `FaultSpec::After`: how often the trigger event must occur before
/// the deferred fault starts.
pub(crate) const TIMES_MAX: u32 = 1_000_000;
/// Maximum number of requests in a burst.
pub(crate) const BURST_MAX: u32 = 10_000;

/// Maximum interval between two nodes in the rollout of a configuration change.
const ROLLOUT_INTERVAL_MAX: Span = Span::secs(600);
/// Maximum number of nodes that a target may select by role.
const CHOSEN_NODES_MAX: u32 = 1_000;

/// Validates a fault for a cluster of `nodes` nodes.
///
/// # Errors
/// Fails if a field is invalid. The error names the field and the accepted values.
pub fn check(spec: &FaultSpec, nodes: u16) -> Result<(), InvalidFault> {
    check_targets(spec, nodes)?;
    check_parameters(spec)?;
    match spec {
        FaultSpec::After { fault, .. } => check(fault, nodes),
        _ => Ok(()),
    }
}

/// Validates the fields that say which nodes a fault affects.
fn check_targets(spec: &FaultSpec, nodes: u16) -> Result<(), InvalidFault> {
    match spec {
        FaultSpec::Replay { nodes: target, .. }
        | FaultSpec::Config { nodes: target, .. }
        | FaultSpec::DivergentSetting { nodes: target, .. }
        | FaultSpec::SoftwareBug { nodes: target } => check_target("nodes", target, nodes),
        FaultSpec::Equivocate { nodes: byzantine, second } => {
            check_target("nodes", byzantine, nodes)?;
            check_optional_target("second", second.as_ref(), nodes)
        }
        FaultSpec::Lie { nodes: byzantine, to, .. } => {
            check_target("nodes", byzantine, nodes)?;
            check_optional_target("to", to.as_ref(), nodes)
        }
        FaultSpec::Withhold { nodes: byzantine, from } => {
            check_target("nodes", byzantine, nodes)?;
            check_optional_target("from", from.as_ref(), nodes)
        }
        FaultSpec::ChannelOmission { from, to, .. } | FaultSpec::SlowLink { from, to, .. } => {
            check_link(from, to, nodes)
        }
        FaultSpec::Correlated { name, of, .. } => check_domain(name.as_deref(), of.as_ref(), nodes),
        FaultSpec::Partition { kind, isolate } => check_partition(*kind, isolate, nodes),
        FaultSpec::After { .. } | FaultSpec::Scripted { .. } => Ok(()),
        _ => check_optional_target("node", spec.target(), nodes),
    }
}

/// Validates the other fields of a fault, such as rates and durations.
fn check_parameters(spec: &FaultSpec) -> Result<(), InvalidFault> {
    match spec {
        FaultSpec::CrashStop { .. }
        | FaultSpec::EarlyAnswer { .. }
        | FaultSpec::FrozenDisk { .. }
        | FaultSpec::FullDisk { .. }
        | FaultSpec::Equivocate { .. }
        | FaultSpec::Lie { .. }
        | FaultSpec::Withhold { .. }
        | FaultSpec::DivergentSetting { .. }
        | FaultSpec::SoftwareBug { .. }
        | FaultSpec::Scripted { .. }
        | FaultSpec::Partition { .. } => Ok(()),
        FaultSpec::SendOmission { rate, .. }
        | FaultSpec::ReceiveOmission { rate, .. }
        | FaultSpec::ChannelOmission { rate, .. }
        | FaultSpec::GrayLink { rate, .. }
        | FaultSpec::Errors { rate, .. }
        | FaultSpec::Replay { rate, .. }
        | FaultSpec::FaultyCore { rate, .. } => check_rate("rate", *rate),
        // Only wiping a disk needs no downtime.
        FaultSpec::CrashRecovery { disk: CrashDurability::Wiped, down: Span::ZERO, .. } => Ok(()),
        FaultSpec::CrashRecovery { down, .. } => check_duration("down", *down, Span::LONGEST),
        FaultSpec::Kill { down, .. } => check_optional_duration("down", *down, Span::LONGEST),
        FaultSpec::ForgetfulDisk { disk, .. } => check_lossy_disk(*disk),
        FaultSpec::Slow { by, .. } | FaultSpec::SlowDisk { by, .. } => {
            check_duration("by", *by, SLOWNESS_MAX)
        }
        FaultSpec::SlowLink { by, jitter, .. } => check_link_delay(*by, *jitter),
        FaultSpec::Pause { lasts, .. } => check_optional_duration("lasts", *lasts, Span::LONGEST),
        FaultSpec::ClockStep { by, .. } => {
            require(by.micros != 0, "by", "a clock jump of 0 isn't a fault", "a non-zero duration")
        }
        FaultSpec::ClockDrift { ppm, .. } => check_drift(*ppm),
        FaultSpec::Gray { rate, delay, .. } => {
            check_rate("rate", *rate)?;
            check_optional_duration("delay", *delay, SLOWNESS_MAX)
        }
        FaultSpec::GrayContent { keys, .. } => check_rate("keys", *keys),
        FaultSpec::Leak { latent, gray, delay, .. } => {
            check_duration("latent", *latent, Span::LONGEST)?;
            check_duration("gray", *gray, Span::LONGEST)?;
            check_duration("delay", *delay, SLOWNESS_MAX)
        }
        FaultSpec::FlipBit { place, rate, .. } => {
            check_flip_site(*place)?;
            check_rate("rate", *rate)
        }
        FaultSpec::Correlated { effect, disk, .. } => check_domain_effect(*effect, *disk),
        FaultSpec::Config { change, every, .. } => check_rollout(*change, *every),
        FaultSpec::Surge { factor } => check_range("factor", *factor, 2, SURGE_MAX),
        FaultSpec::Burst { calls } => check_range("calls", *calls, 1, BURST_MAX),
        FaultSpec::After { times, lasts, fault, .. } => check_trigger(*times, *lasts, fault),
    }
}

fn check_link(from: &Target, to: &Target, nodes: u16) -> Result<(), InvalidFault> {
    check_link_end("from", from, nodes)?;
    check_link_end("to", to, nodes)?;

    // The same group at both ends is allowed, since it selects the links between its members.
    let is_loopback = from == to && !matches!(to, Target::Nodes(_));
    require(!is_loopback, "to", "a node has no link to itself", "a node other than the sender")?;

    let are_both_leader = matches!(from, Target::Leader | Target::NextLeader)
        && matches!(to, Target::Leader | Target::NextLeader);
    let message = "both ends would be the same leader";
    require(!are_both_leader, "to", message, "a node or a group of nodes")
}

fn check_domain(name: Option<&str>, of: Option<&Target>, nodes: u16) -> Result<(), InvalidFault> {
    check_optional_target("of", of, nodes)?;
    // Attach the error to a field that the file contains: `name` if both are set, and `domain` if
    // neither is.
    let field = if name.is_some() { "name" } else { "domain" };
    let message = "a failure domain needs exactly one of `name` and `of`";
    require(name.is_some() != of.is_some(), field, message, "`name` or `of`")
}

fn check_partition(kind: Cut, isolate: &Target, nodes: u16) -> Result<(), InvalidFault> {
    check_target("isolate", isolate, nodes)?;

    // A target that is chosen by role at run time counts as one node here.
    let isolated_count = match listed_addresses(isolate) {
        Some(addresses) => addresses.len(),
        None if *isolate == Target::All => usize::from(nodes),
        None => 1,
    };
    if isolated_count >= usize::from(nodes) {
        let message = "the other side of the partition is empty";
        let expected = format!("fewer than all {nodes} nodes");
        return Err(InvalidFault::new("isolate", message, &expected));
    }

    if kind != Cut::Partial {
        return Ok(());
    }
    if let Target::Chosen(_) = isolate {
        let message = "a partial partition cannot choose its bridge from a target that is resolved \
                       at run time";
        return Err(InvalidFault::new("kind", message, "`Complete`, or nodes by name"));
    }
    let message = "a partial partition needs a node on each side and a bridge";
    require(nodes >= 3, "kind", message, "at least 3 nodes")
}

fn check_optional_target(
    field: &'static str,
    target: Option<&Target>,
    nodes: u16,
) -> Result<(), InvalidFault> {
    target.map_or(Ok(()), |target| check_target(field, target, nodes))
}

fn check_target(field: &'static str, target: &Target, nodes: u16) -> Result<(), InvalidFault> {
    check_addresses(field, target, |address| check_node(field, address, nodes))
}

/// Validates one end of a link, which may also be a client or a monitor.
fn check_link_end(field: &'static str, target: &Target, nodes: u16) -> Result<(), InvalidFault> {
    check_addresses(field, target, |address| {
        if address.is_node() { check_node(field, address, nodes) } else { Ok(()) }
    })
}

/// Calls `check_address` on each address that `target` lists, and also rejects empty groups and
/// duplicates.
fn check_addresses(
    field: &'static str,
    target: &Target,
    check_address: impl Fn(Address) -> Result<(), InvalidFault>,
) -> Result<(), InvalidFault> {
    match target {
        Target::Leader | Target::NextLeader | Target::All => Ok(()),
        // This selects the leader alone. Any other count of 0 would select no node.
        Target::Chosen(Choice::LeaderAnd(0)) => Ok(()),
        Target::Chosen(
            Choice::LeaderAnd(count) | Choice::Followers(count) | Choice::Voters(count),
        ) => check_range(field, u32::from(*count), 1, CHOSEN_NODES_MAX),
        Target::Named(names) => check_names(field, names),
        Target::Node(address) => {
            check_address(*address).map_err(|error| InvalidFault { names_a_node: true, ..error })
        }
        Target::Nodes(group) => {
            require(!group.is_empty(), field, "the group is empty", "at least one node")?;
            let mut seen = BTreeSet::new();
            for (index, address) in group.iter().enumerate() {
                let member = Some(index);
                check_address(*address).map_err(|error| InvalidFault { member, ..error })?;
                if !seen.insert(*address) {
                    let message = format!("`{address}` is named twice");
                    let error = InvalidFault::new(field, &message, "each node once");
                    return Err(InvalidFault { member, ..error });
                }
            }
            Ok(())
        }
    }
}

/// Rejects the first name that is not an address, such as the name of an unknown service.
fn check_names(field: &'static str, names: &[String]) -> Result<(), InvalidFault> {
    let Some(index) = names.iter().position(|name| name.parse::<Address>().is_err()) else {
        return Ok(());
    };
    Err(InvalidFault {
        field,
        member: (names.len() > 1).then_some(index),
        names_a_node: names.len() == 1,
        message: format!("`{}` isn't an address", names[index]),
        expected: "a node such as \"n1\" or a client such as \"c1\"".to_owned(),
    })
}

fn check_node(field: &'static str, address: Address, nodes: u16) -> Result<(), InvalidFault> {
    let message = match address {
        Address::Node(number) if (1..=nodes).contains(&number) => return Ok(()),
        Address::Node(_) => format!("there is no node `{address}`"),
        Address::Client(_) => format!("`{address}` is a client, not a node"),
        Address::Monitor(_) => format!("`{address}` is a monitor, not a node"),
    };
    Err(InvalidFault::new(field, &message, &format!("a node from n1 to n{nodes}")))
}

fn check_lossy_disk(disk: CrashDurability) -> Result<(), InvalidFault> {
    let message = "a disk that loses nothing isn't a fault";
    require(disk != CrashDurability::Durable, "disk", message, "`UnsyncedLost` or `Wiped`")
}

fn check_link_delay(by: Span, jitter: Span) -> Result<(), InvalidFault> {
    check_duration("by", by, SLOWNESS_MAX)?;
    let message = format!("a jitter of `{jitter}` is out of range");
    let expected = format!("at most {SLOWNESS_MAX}");
    require(jitter <= SLOWNESS_MAX, "jitter", &message, &expected)
}

fn check_drift(ppm: i32) -> Result<(), InvalidFault> {
    let low = Clock::DRIFT_PPM_MIN;
    let high = Clock::DRIFT_PPM_MAX;
    let message = format!("a drift of {ppm} ppm is out of range");
    let expected = format!("a non-zero drift from {low} to {high} ppm");
    require(ppm != 0 && (low..=high).contains(&ppm), "ppm", &message, &expected)
}

fn check_flip_site(site: CorruptionSite) -> Result<(), InvalidFault> {
    let message = "a faulty CPU core is a separate kind of fault";
    require(site != CorruptionSite::Core, "place", message, "`WrongCore(node: …, rate: …)`")
}

fn check_domain_effect(effect: Effect, disk: Option<CrashDurability>) -> Result<(), InvalidFault> {
    if let Effect::Slow(by) = effect {
        check_duration("effect", by, SLOWNESS_MAX)?;
    }
    let message = "`disk` applies only to a power loss";
    require(disk.is_none() || effect == Effect::PowerLoss, "disk", message, "`effect: PowerLoss`")
}

fn check_rollout(change: Change, interval: Option<Span>) -> Result<(), InvalidFault> {
    if let Change::SlowTimers(factor) = change {
        check_range("change", factor, 2, TIMERS_MAX)?;
    }
    check_optional_duration("every", interval, ROLLOUT_INTERVAL_MAX)
}

fn check_trigger(times: u32, lasts: Option<Span>, fault: &FaultSpec) -> Result<(), InvalidFault> {
    check_range("times", times, 1, TIMES_MAX)?;
    check_optional_duration("lasts", lasts, Span::LONGEST)?;
    let is_nested = matches!(fault, FaultSpec::After { .. });
    require(!is_nested, "fault", "`After` cannot be nested", "a fault other than `After`")
}

fn check_rate(field: &'static str, rate: Rate) -> Result<(), InvalidFault> {
    let message = "a rate of 0 isn't a fault";
    require(rate != Rate::NEVER, field, message, "a fraction above 0.0 and at most 1.0")
}

fn check_range(field: &'static str, value: u32, low: u32, high: u32) -> Result<(), InvalidFault> {
    let message = format!("`{value}` is out of range");
    let expected = format!("a whole number from {low} to {high}");
    require((low..=high).contains(&value), field, &message, &expected)
}

fn check_optional_duration(
    field: &'static str,
    span: Option<Span>,
    longest: Span,
) -> Result<(), InvalidFault> {
    span.map_or(Ok(()), |span| check_duration(field, span, longest))
}

fn check_duration(field: &'static str, span: Span, longest: Span) -> Result<(), InvalidFault> {
    let message = format!("the duration `{span}` is out of range");
    let expected = format!("more than 0s and at most {longest}");
    require(span > Span::ZERO && span <= longest, field, &message, &expected)
}

/// Returns an error about `field` unless `is_valid`. `message` says what is wrong, and `expected`
/// says what is accepted.
fn require(
    is_valid: bool,
    field: &'static str,
    message: &str,
    expected: &str,
) -> Result<(), InvalidFault> {
    if is_valid { Ok(()) } else { Err(InvalidFault::new(field, message, expected)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn meaningless_faults_are_rejected() {
        let node = |k| Target::Node(Address::Node(k));
        let field = |spec: &FaultSpec| check(spec, 3).expect_err("nonsense").field;
        assert_eq!(check(&FaultSpec::CrashStop { node: node(3) }, 3), Ok(()));
        assert_eq!(field(&FaultSpec::CrashStop { node: node(4) }), "node");
        let client = Target::Node(Address::Client(1));
        assert_eq!(field(&FaultSpec::Pause { node: client, lasts: None }), "node");
        let monitor = Target::Node(Address::Monitor(1));
        let by = Span::millis(1);
        assert_eq!(
            check(&FaultSpec::SlowLink { from: monitor, to: node(1), by, jitter: Span::ZERO }, 3),
            Ok(())
        );
        let still = FaultSpec::ClockDrift { node: node(1), ppm: 0 };
        assert_eq!(field(&still), "ppm");
        let own = FaultSpec::SlowLink {
            from: node(1),
            to: node(1),
            by: Span::millis(1),
            jitter: Span::ZERO,
        };
        assert_eq!(field(&own), "to");
        let all = Target::Nodes((1..=3).map(Address::Node).collect());
        assert_eq!(field(&FaultSpec::Partition { kind: Cut::Complete, isolate: all }), "isolate");
        let twice = Target::Nodes(vec![Address::Node(1), Address::Node(1)]);
        let wrong = check(&FaultSpec::CrashStop { node: twice }, 3).expect_err("twice");
        assert_eq!(wrong.member, Some(1));
    }
}
