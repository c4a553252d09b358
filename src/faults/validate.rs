//! Validation of a fault against a cluster, beyond what its types enforce.
//!
//! Anything that could really happen is allowed, including more faults than the system tolerates.
//! Only meaningless faults are rejected, such as one on a missing node or a partition with an empty
//! side.

use std::collections::BTreeSet;

use super::spec::{Change, Cut, Effect, FaultSpec, Target};
#[doc(hidden)]
pub use crate::compat::types::faults_validate::*;
use crate::sim::model::clock::Clock;
use crate::sim::{Address, Choice, CorruptionSite, CrashDurability, Rate, Span};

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

/// Maximum delay per event on a slow node, or per message on a slow link. Anything slower is
/// effectively down.
pub const SLOWNESS_MAX: Span = Span::secs(60);

/// Maximum request rate multiplier of a surge.
pub const SURGE_MAX: u32 = 1_000;
/// Maximum factor by which timers can be lengthened.
pub const TIMERS_MAX: u32 = 100;
/// Maximum value of `times` in `FaultSpec::After`: how often the trigger event must occur before
/// the deferred fault starts.
pub const TIMES_MAX: u32 = 1_000_000;
/// Maximum number of requests in a burst.
pub const BURST_MAX: u32 = 10_000;

/// Validates a fault for a cluster of `nodes` nodes.
///
/// # Errors
/// Fails if a field is invalid. The error names the field and the accepted values.
pub fn check(spec: &FaultSpec, nodes: u16) -> Result<(), InvalidFault> {
    match spec {
        FaultSpec::CrashStop { node }
        | FaultSpec::EarlyAnswer { node }
        | FaultSpec::FrozenDisk { node }
        | FaultSpec::Kill { node, down: None }
        | FaultSpec::CrashRecovery { node, disk: CrashDurability::Wiped, down: Span::ZERO }
        | FaultSpec::FullDisk { node } => check_target("node", node, nodes),
        FaultSpec::CrashRecovery { node, down, .. }
        | FaultSpec::Kill { node, down: Some(down) } => {
            check_target("node", node, nodes)?;
            check_duration("down", *down, Span::LONGEST)
        }
        FaultSpec::ForgetfulDisk { node, disk } => {
            check_target("node", node, nodes).and(check_loss(*disk))
        }
        FaultSpec::SendOmission { node, rate }
        | FaultSpec::ReceiveOmission { node, rate }
        | FaultSpec::GrayLink { node, rate }
        | FaultSpec::Errors { node, rate }
        | FaultSpec::WrongCore { node, rate } => {
            check_target("node", node, nodes).and(check_rate(*rate))
        }
        FaultSpec::ChannelOmission { from, to, rate } => {
            check_link(from, to, nodes).and(check_rate(*rate))
        }
        FaultSpec::SlowLink { .. }
        | FaultSpec::Slow { .. }
        | FaultSpec::SlowDisk { .. }
        | FaultSpec::Pause { .. }
        | FaultSpec::ClockStep { .. }
        | FaultSpec::ClockDrift { .. } => check_timing(spec, nodes),
        FaultSpec::Gray { node, rate, delay } => {
            check_target("node", node, nodes)?;
            check_rate(*rate)?;
            delay.map_or(Ok(()), |delay| check_duration("delay", delay, SLOWNESS_MAX))
        }
        FaultSpec::GrayContent { node, keys, .. } => {
            check_target("node", node, nodes)?;
            check_rate(*keys).map_err(|wrong| InvalidFault { field: "keys", ..wrong })
        }
        FaultSpec::Leak { node, latent, gray, delay } => {
            check_target("node", node, nodes)?;
            check_leak(*latent, *gray, *delay)
        }
        FaultSpec::Equivocate { nodes: at, second } => {
            check_byzantine(at, "second", second.as_ref(), nodes)
        }
        FaultSpec::Lie { nodes: at, to, .. } => check_byzantine(at, "to", to.as_ref(), nodes),
        FaultSpec::Withhold { nodes: at, from } => {
            check_byzantine(at, "from", from.as_ref(), nodes)
        }
        FaultSpec::Replay { nodes: at, rate } => {
            check_target("nodes", at, nodes).and(check_rate(*rate))
        }
        FaultSpec::FlipBit { node, place, rate } => {
            check_target("node", node, nodes)?;
            check_flip_site(*place).and(check_rate(*rate))
        }
        FaultSpec::Correlated { .. } | FaultSpec::Config { .. } => check_multi_node(spec, nodes),
        FaultSpec::OwnSetting { nodes: at, .. } | FaultSpec::SoftwareBug { nodes: at } => {
            check_target("nodes", at, nodes)
        }
        FaultSpec::Surge { factor } => check_range("factor", *factor, 2, SURGE_MAX),
        FaultSpec::Burst { calls } => check_range("calls", *calls, 1, BURST_MAX),
        FaultSpec::Partition { kind, isolate } => check_partition(*kind, isolate, nodes),
        FaultSpec::After { times, lasts, fault, .. } => {
            check_trigger((*times, *lasts), fault, nodes)
        }
    }
}

fn check_loss(disk: CrashDurability) -> Result<(), InvalidFault> {
    let message = "a disk that loses nothing isn't a fault";
    require(disk != CrashDurability::Durable, "disk", message, "`UnsyncedLost` or `Wiped`")
}

fn check_flip_site(site: CorruptionSite) -> Result<(), InvalidFault> {
    let message = "a faulty CPU core is a separate kind of fault";
    require(site != CorruptionSite::Core, "place", message, "`WrongCore(node: …, rate: …)`")
}

fn check_trigger(
    (times, lasts): (u32, Option<Span>),
    fault: &FaultSpec,
    nodes: u16,
) -> Result<(), InvalidFault> {
    check_range("times", times, 1, TIMES_MAX)?;
    lasts.map_or(Ok(()), |lasts| check_duration("lasts", lasts, Span::LONGEST))?;
    let alone = !matches!(fault, FaultSpec::After { .. });
    let message = "`After` cannot be nested";
    require(alone, "fault", message, "a fault other than `After`")?;
    check(fault, nodes)
}

fn check_multi_node(spec: &FaultSpec, nodes: u16) -> Result<(), InvalidFault> {
    match spec {
        FaultSpec::Correlated { name, of, effect, disk, .. } => {
            of.as_ref().map_or(Ok(()), |of| check_target("of", of, nodes))?;
            let field = if name.is_some() { "name" } else { "domain" };
            let message = "a failure domain needs exactly one of `name` and `of`";
            require(name.is_some() != of.is_some(), field, message, "`name` or `of`")?;
            if let Effect::Slow(by) = effect {
                check_duration("effect", *by, SLOWNESS_MAX)?;
            }
            let fits = disk.is_none() || *effect == Effect::PowerLoss;
            require(fits, "disk", "`disk` applies only to a power loss", "`effect: PowerLoss`")
        }
        FaultSpec::Config { change, nodes: at, every, .. } => {
            check_target("nodes", at, nodes)?;
            if let Change::SlowTimers(factor) = change {
                check_range("change", *factor, 2, TIMERS_MAX)?;
            }
            every.map_or(Ok(()), |every| check_duration("every", every, Span::secs(600)))
        }
        _ => Ok(()),
    }
}

fn check_timing(spec: &FaultSpec, nodes: u16) -> Result<(), InvalidFault> {
    match spec {
        FaultSpec::SlowLink { from, to, by, jitter } => {
            check_link(from, to, nodes)?;
            check_duration("by", *by, SLOWNESS_MAX)?;
            let message = format!("a jitter of `{jitter}` is out of range");
            let expected = format!("at most {SLOWNESS_MAX}");
            require(*jitter <= SLOWNESS_MAX, "jitter", &message, &expected)
        }
        FaultSpec::Slow { node, by } | FaultSpec::SlowDisk { node, by } => {
            check_target("node", node, nodes)?;
            check_duration("by", *by, SLOWNESS_MAX)
        }
        FaultSpec::Pause { node, lasts } => {
            check_target("node", node, nodes)?;
            lasts.map_or(Ok(()), |span| check_duration("lasts", span, Span::LONGEST))
        }
        FaultSpec::ClockStep { node, by } => {
            check_target("node", node, nodes)?;
            require(by.micros != 0, "by", "a clock jump of 0 isn't a fault", "a non-zero duration")
        }
        FaultSpec::ClockDrift { node, ppm } => {
            check_target("node", node, nodes)?;
            check_drift(*ppm)
        }
        _ => Ok(()),
    }
}

fn check_leak(latent: Span, gray: Span, delay: Span) -> Result<(), InvalidFault> {
    check_duration("latent", latent, Span::LONGEST)?;
    check_duration("gray", gray, Span::LONGEST)?;
    check_duration("delay", delay, SLOWNESS_MAX)
}

fn require(
    holds: bool,
    field: &'static str,
    message: &str,
    expected: &str,
) -> Result<(), InvalidFault> {
    if holds {
        return Ok(());
    }
    Err(InvalidFault {
        field,
        member: None,
        names_a_node: false,
        message: message.into(),
        expected: expected.into(),
    })
}

fn check_byzantine(
    byzantine_nodes: &Target,
    field: &'static str,
    audience: Option<&Target>,
    nodes: u16,
) -> Result<(), InvalidFault> {
    check_target("nodes", byzantine_nodes, nodes)?;
    audience.map_or(Ok(()), |some| check_target(field, some, nodes))
}

fn check_range(field: &'static str, found: u32, low: u32, high: u32) -> Result<(), InvalidFault> {
    let message = format!("`{found}` is out of range");
    let expected = format!("a whole number from {low} to {high}");
    require((low..=high).contains(&found), field, &message, &expected)
}

fn check_drift(ppm: i32) -> Result<(), InvalidFault> {
    let range = Clock::DRIFT_PPM_MIN..=Clock::DRIFT_PPM_MAX;
    let (low, high) = (range.start(), range.end());
    let expected = format!("a non-zero drift from {low} to {high} ppm");
    let message = format!("a drift of {ppm} ppm is out of range");
    require(ppm != 0 && range.contains(&ppm), "ppm", &message, &expected)
}

fn check_duration(field: &'static str, span: Span, longest: Span) -> Result<(), InvalidFault> {
    let holds = span > Span::ZERO && span <= longest;
    let message = format!("the duration `{span}` is out of range");
    require(holds, field, &message, &format!("more than 0s and at most {longest}"))
}

fn check_rate(rate: Rate) -> Result<(), InvalidFault> {
    let message = "a rate of 0 isn't a fault";
    require(rate != Rate::NEVER, "rate", message, "a fraction above 0.0 and at most 1.0")
}

fn check_target(field: &'static str, target: &Target, nodes: u16) -> Result<(), InvalidFault> {
    check_addresses(field, target, |address| check_member(address, nodes))
}

/// Validates one end of a link, which may also be a client or a monitor.
fn check_link_end(field: &'static str, target: &Target, nodes: u16) -> Result<(), InvalidFault> {
    check_addresses(field, target, |address| {
        if address.is_node() { check_member(address, nodes) } else { Ok(()) }
    })
}

/// Calls `check` on each address that `target` lists, and also rejects empty groups and duplicates.
fn check_addresses(
    field: &'static str,
    target: &Target,
    check: impl Fn(Address) -> Result<(), (String, String)>,
) -> Result<(), InvalidFault> {
    match target {
        Target::Leader | Target::NextLeader | Target::All => Ok(()),
        Target::Chosen(Choice::LeaderAnd(0)) => Ok(()),
        Target::Chosen(choice) => {
            let (Choice::LeaderAnd(count) | Choice::Followers(count) | Choice::Voters(count)) =
                *choice;
            check_range(field, u32::from(count), 1, 1_000)
        }
        Target::Named(names) => {
            let found = names.iter().position(|name| name.parse::<Address>().is_err());
            let Some(k) = found else { return Ok(()) };
            Err(InvalidFault {
                field,
                member: (names.len() > 1).then_some(k),
                names_a_node: names.len() == 1,
                message: format!("`{}` isn't an address", names[k]),
                expected: "a node such as \"n1\" or a client such as \"c1\"".to_owned(),
            })
        }
        Target::Node(node) => check(*node).map_err(|(message, expected)| InvalidFault {
            field,
            member: None,
            names_a_node: true,
            message,
            expected,
        }),
        Target::Nodes(group) => {
            require(!group.is_empty(), field, "the group is empty", "at least one node")?;
            let mut seen = BTreeSet::new();
            for (k, node) in group.iter().enumerate() {
                let twice = || (format!("`{node}` is named twice"), "each node once".to_string());
                let validity = check(*node);
                let fresh = if seen.insert(*node) { Ok(()) } else { Err(twice()) };
                validity.and(fresh).map_err(|(message, expected)| InvalidFault {
                    field,
                    member: Some(k),
                    names_a_node: false,
                    message,
                    expected,
                })?;
            }
            Ok(())
        }
    }
}

fn check_member(address: Address, nodes: u16) -> Result<(), (String, String)> {
    let expected = || format!("a node from n1 to n{nodes}");
    match address {
        Address::Node(k) if (1..=nodes).contains(&k) => Ok(()),
        Address::Node(_) => Err((format!("there is no node `{address}`"), expected())),
        Address::Client(_) => Err((format!("`{address}` is a client, not a node"), expected())),
        Address::Monitor(_) => Err((format!("`{address}` is a monitor, not a node"), expected())),
    }
}

fn check_link(from: &Target, to: &Target, nodes: u16) -> Result<(), InvalidFault> {
    check_link_end("from", from, nodes)?;
    check_link_end("to", to, nodes)?;
    let single = !matches!(to, Target::Nodes(_));
    let message = "a node has no link to itself";
    require(!(single && from == to), "to", message, "a node other than the sender")?;
    let leaders = |target: &Target| matches!(target, Target::Leader | Target::NextLeader);
    let message = "both ends would be the same leader";
    require(!(leaders(from) && leaders(to)), "to", message, "a node or a group of nodes")
}

fn check_partition(kind: Cut, isolate: &Target, nodes: u16) -> Result<(), InvalidFault> {
    check_target("isolate", isolate, nodes)?;
    let all = if *isolate == Target::All { usize::from(nodes) } else { 1 };
    let named = super::to_primitives::listed_addresses(isolate).map_or(all, <[Address]>::len);
    let message = "the other side of the partition is empty";
    let expected = format!("fewer than all {nodes} nodes");
    require(named < usize::from(nodes), "isolate", message, &expected)?;
    let chosen = matches!(isolate, Target::Chosen(_));
    let message =
        "a partial partition cannot choose its bridge from a target that is resolved at run time";
    require(!(chosen && kind == Cut::Partial), "kind", message, "`Complete`, or nodes by name")?;
    let message = "a partial partition needs a node on each side and a bridge";
    require(kind != Cut::Partial || nodes >= 3, "kind", message, "at least 3 nodes")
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
