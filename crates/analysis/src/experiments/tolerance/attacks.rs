//! The standard attacks of each failure class, and the cells to which they do not apply.
//!
//! A *cell* of the tolerance table is one protocol against one failure class. An *attack* is a set
//! of faults that are injected together. A protocol's *bound* is the number of faulty nodes that it
//! is designed to tolerate.
//!
//! `plan` returns the attacks of a cell, on one node or on one more than the bound. Each attack has
//! its faults in scenario file syntax, and a sentence such as "At 3 s, the leader crashes
//! permanently." The function `attacks` lists them by failure class.

use faultlab_protocols::faults::Class;
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_sim::Span;
use faultlab_support::english;
use itertools::Itertools;

use super::clusters::{Cluster, Service, Target, ZONES};
use super::{Strength, Verdict};

/// When every fault starts. By then each protocol has a leader, if it needs one.
pub(super) const START: Span = Span::secs(3);

/// The second target in Byzantine generals, besides the commander.
const LIEUTENANT: Target = Target { selector: r#"Node("n2")"#, name: "a lieutenant" };

/// The faults of one run.
#[derive(Debug)]
pub(super) struct Attack {
    /// A description of the faults, for the user.
    pub(super) sentence: String,
    /// The entries of the scenario's `faults` list.
    pub(super) faults: String,
    pub(super) is_temporary: bool,
}

/// What the experiment does for one cell.
#[derive(Debug)]
pub(super) struct Plan {
    pub(super) attacks: Vec<Attack>,
    /// The cell's verdict, if the question does not apply to the protocol.
    pub(super) exemption: Option<Verdict>,
    /// The reason for the exemption, or the bound that the attacks exceed.
    pub(super) note: Option<String>,
}

/// The nodes that an attack affects.
struct Targets {
    /// Each node, as a scenario file selects it.
    each: Vec<String>,
    /// All the nodes, as a scenario file selects them.
    all: String,
    /// The subject of a sentence about the nodes.
    name: String,
}

/// Returns the attacks on one protocol with one failure class.
pub(super) fn plan(cluster: &Cluster, class: &Class, strength: Strength) -> Plan {
    if let Some(reason) = no_claim(cluster.service, class) {
        // If there are clients, the run still shows what the protocol misses.
        let has_clients = cluster.service != Service::Membership;
        let attacks = if has_clients { single_node_attacks(cluster, class) } else { Vec::new() };
        let note = Some(reason.to_owned());
        return Plan { attacks, exemption: Some(Verdict::NotApplicable), note };
    }
    match strength {
        Strength::OneFault => {
            Plan { attacks: single_node_attacks(cluster, class), exemption: None, note: None }
        }
        Strength::BeyondBound => plan_beyond_bound(cluster, class),
    }
}

/// Plans attacks on one node more than the protocol's bound.
fn plan_beyond_bound(cluster: &Cluster, class: &Class) -> Plan {
    let nodes = cluster.nodes(class);
    let (bound, noun) = match class.name {
        "gray" | "overload" => {
            return plan_without_bound(
                "No bound on the number of faulty nodes covers this class. The harm depends on \
                 the load and on how clients retry.",
            );
        }
        "byzantine" => (cluster.bound(nodes).byzantine, "Byzantine node"),
        _ => (cluster.bound(nodes).crashed, "faulty node"),
    };
    // The protocol tolerates faults on all nodes but one, so exceeding the bound would leave no
    // correct node to judge.
    if bound + 1 == nodes {
        return plan_without_bound(
            "The protocol's guarantees do not depend on a quorum, so it has no bound on the \
             number of faulty nodes.",
        );
    }
    if bound == 0 {
        let note = format!("One {noun} already exceeds the bound.");
        let attacks = single_node_attacks(cluster, class);
        return Plan { attacks, exemption: None, note: Some(note) };
    }
    let note = format!("At most {} of {nodes}.", english::count(bound, noun));
    let attacks = attacks(cluster, class, &Targets::several(cluster, class, bound + 1));
    Plan { attacks, exemption: None, note: Some(note) }
}

fn plan_without_bound(reason: &str) -> Plan {
    Plan { attacks: Vec::new(), exemption: Some(Verdict::NoBound), note: Some(reason.to_owned()) }
}

/// Returns the attacks on the cluster's usual target. In Byzantine generals that is the commander,
/// so a lieutenant is attacked too, except with overload, which targets no node.
fn single_node_attacks(cluster: &Cluster, class: &Class) -> Vec<Attack> {
    let mut all = attacks(cluster, class, &Targets::one(cluster.target));
    if cluster.service == Service::Orders && class.name != "overload" {
        all.extend(attacks(cluster, class, &Targets::one(LIEUTENANT)));
    }
    all
}

/// Returns why a protocol makes no claim about a failure class, if it makes none.
fn no_claim(service: Service, class: &Class) -> Option<&'static str> {
    match (service, class.name) {
        (Service::Membership, "gray" | "overload") => Some(
            "This attack works through client requests, and a membership protocol serves none. It \
             only checks that members respond to pings.",
        ),
        (Service::Detector, "gray" | "overload") => {
            Some("The detector watches heartbeats, and makes no claim about client requests.")
        }
        (Service::Detector, "byzantine") => {
            Some("The detector times heartbeats, and makes no claim that their sender is honest.")
        }
        _ => None,
    }
}

impl Targets {
    fn one(Target { selector, name }: Target) -> Targets {
        Targets { each: vec![selector.to_owned()], all: selector.to_owned(), name: name.to_owned() }
    }

    /// Selects `count` consecutive nodes, starting at the cluster's `first_target` or at the
    /// commander.
    fn several(cluster: &Cluster, class: &Class, count: u16) -> Targets {
        let first = if targets_commander(cluster, class) { 1 } else { cluster.first_target };
        let names: Vec<String> = (first..first + count).map(|n| format!("n{n}")).collect();
        Targets {
            each: names.iter().map(|name| format!("Node({name:?})")).collect(),
            all: format!("Nodes({names:?})"),
            name: format!("{count} nodes"),
        }
    }

    /// Builds an attack from the predicate of a sentence about the targets, and a fault.
    ///
    /// In the predicate, `[a|b]` stands for `a` if there is one target and `b` if there are
    /// several. In the fault, `EACH` stands for one target, and the fault is repeated for the
    /// others. `ALL` stands for all targets at once.
    fn attack(&self, predicate: &str, fault: &str, lasts: Option<Span>) -> Attack {
        let predicate: String = predicate
            .split(['[', ']'])
            .map(|part| match part.split_once('|') {
                Some((_, plural)) if self.each.len() > 1 => plural,
                Some((singular, _)) => singular,
                None => part,
            })
            .collect();
        let faults: Vec<String> = if fault.contains("EACH") {
            self.each.iter().map(|target| fault.replace("EACH", target)).collect()
        } else {
            vec![fault.replace("ALL", &self.all)]
        };
        Attack::new(&format!("{} {predicate}", self.name), &faults, lasts)
    }
}

/// Returns whether an attack on several nodes includes the commander of the Byzantine generals,
/// which is node 1. Only Byzantine attacks do; the others target lieutenants.
fn targets_commander(cluster: &Cluster, class: &Class) -> bool {
    cluster.service == Service::Orders && class.name == "byzantine"
}

impl Attack {
    /// Schedules `faults`, and heals them after `lasts`.
    fn new(clause: &str, faults: &[String], lasts: Option<Span>) -> Attack {
        let until = match lasts {
            Some(lasts) => format!(r#"until: "{}","#, START + lasts),
            None => String::new(),
        };
        let mut faults = faults.iter().zip(1..).map(|(fault, number)| {
            format!(r#"(id: "attack-{number}", at: "{START}", {until} fault: {fault})"#)
        });
        Attack {
            sentence: format!("At {}, {clause}.", format_exact(START)),
            faults: faults.join(", "),
            is_temporary: lasts.is_some(),
        }
    }
}

/// Returns the standard attacks of a failure class. `Targets::attack` explains the placeholders
/// `[a|b]`, `EACH` and `ALL`.
fn attacks(cluster: &Cluster, class: &Class, targets: &Targets) -> Vec<Attack> {
    let permanent = |predicate, fault| targets.attack(predicate, fault, None);
    let temporary = |predicate, fault, ms| targets.attack(predicate, fault, Some(Span::millis(ms)));
    match class.name {
        "crash-stop" => vec![permanent("[crashes|crash] permanently", "CrashStop(node: ALL)")],
        "crash-recovery" => vec![temporary(
            "[loses|lose] power, and [restarts|restart] 6 s later",
            r#"CrashRecovery(node: EACH, disk: UnsyncedLost, down: "6s")"#,
            6_000,
        )],
        // Retransmission masks the milder attacks on any number of nodes, so they exceed no bound.
        "omission" if targets.each.len() > 1 => vec![permanent(
            "start to drop all outgoing messages",
            "SendOmission(node: EACH, rate: 1.0)",
        )],
        "omission" => vec![
            permanent(
                "[starts|start] to drop 30% of [its|their] outgoing messages",
                "SendOmission(node: EACH, rate: 0.3)",
            ),
            temporary(
                "[drops|drop] all outgoing messages for 500 ms",
                "SendOmission(node: EACH, rate: 1.0)",
                500,
            ),
            permanent(
                "[starts|start] to drop all incoming messages",
                "ReceiveOmission(node: EACH, rate: 1.0)",
            ),
        ],
        "timing" => vec![
            temporary("[pauses|pause] for 6 s", "Pause(node: EACH)", 6_000),
            temporary(
                "[starts|start] to send to other nodes with a 1 s delay, for 6 s",
                r#"SlowLink(from: EACH, to: All, by: "1s")"#,
                6_000,
            ),
        ],
        "gray" => vec![permanent(
            "[starts|start] to drop half of [its|their] client requests",
            "Gray(node: EACH, rate: 0.5)",
        )],
        "byzantine" => vec![
            permanent("[starts|start] to equivocate", "Equivocate(nodes: ALL)"),
            permanent("[starts|start] to send fabricated values", "Lie(nodes: ALL, says: Value)"),
            permanent(
                "[starts|start] to send contradictory messages to half of the other nodes",
                "Lie(nodes: ALL, says: Contrary)",
            ),
        ],
        "correlated" => vec![zone_failure(cluster, class, targets)],
        "partition" => vec![permanent(
            "[is|are each] permanently partitioned from all other nodes",
            "Partition(kind: Complete, isolate: EACH)",
        )],
        // The remaining class is overload, which targets no node.
        _ => vec![Attack::new(
            "the load rises 40-fold for 4 s. A request takes 10 ms to serve, and clients have a \
             retry budget",
            &["Surge(factor: 40)".to_owned()],
            Some(Span::secs(4)),
        )],
    }
}

/// Cuts the power to the target's zone or, for several targets, to two zones.
fn zone_failure(cluster: &Cluster, class: &Class, targets: &Targets) -> Attack {
    let fault = |zone: &str| format!("Correlated(domain: Zone, {zone}, effect: PowerLoss)");
    if let [target] = &targets.each[..] {
        let clause = format!("the zone of {} loses power permanently", targets.name);
        return Attack::new(&clause, &[fault(&format!("of: {target}"))], None);
    }
    // Take the zone of the first target, and the last zone. Nodes are placed round-robin, so the
    // last zone is the smallest, and adding it exceeds the bound by as little as possible.
    let zones = [usize::from(cluster.first_target) - 1, cluster.zones - 1];
    let nodes = 0..usize::from(cluster.nodes(class));
    let lost = nodes.filter(|node| zones.contains(&(node % cluster.zones))).count();
    let faults = zones.map(|zone| fault(&format!("name: {:?}", ZONES[zone])));
    Attack::new(
        &format!("two zones with {lost} nodes in all lose power permanently"),
        &faults,
        None,
    )
}
