//! Keeps faults on the same targets when a run is repeated with other settings.
//!
//! A *failure domain* is a group of nodes that fail together, such as a zone, and a *correlated*
//! fault hits a whole domain. A fault on "the leader" should find the other run's own leader,
//! because the role is what is tested. But a fault on "the leader's zone" must hit the same zone in
//! both runs, because the zone decides how many nodes are left.
//!
//! There are two steps. `for_rerun` replaces a target such as "the leader's zone" with "the zone of
//! n1". After a setting has changed, `restore` corrects the targets whose meaning has shifted.

use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::{Address, Domain, FaultId, Span};

use super::scenario_variant::as_written;
use crate::scenario::PlannedFault;
use crate::scenario::build_simulation::locations_and_versions;
use crate::scenario::script::USER_FAULT_PREFIX;
use crate::{Names, Scenario, Session};

/// Returns the scenario to which a change is applied. It is [`as_written`], except that each
/// correlated fault names the first node of the domain that it has hit.
pub fn for_rerun(session: &Session) -> Scenario {
    let session = session.at_end();
    let mut scenario = as_written(&session);
    if scenario.is_service_graph() {
        return scenario;
    }

    let ids = scenario.fault_ids();
    for (planned, id) in scenario.faults.iter_mut().zip(ids) {
        pin_to_hit_domain(&session, planned, id);
    }
    scenario
}

/// Makes a correlated fault name the first node of the domain that it has hit in `session`. Leaves
/// any other fault alone.
fn pin_to_hit_domain(session: &Session, planned: &mut PlannedFault, id: FaultId) {
    let FaultSpec::Correlated { domain, of: Some(target), .. } = planned.fault.inner() else {
        return;
    };
    let hit = session.targets_of(id).unwrap_or_default();
    if matches!(target, Target::Nodes(_)) || hit.is_empty() {
        return;
    }
    let member = match target {
        Target::Node(member) => Some(*member),
        _ => session.node_in_hit_domain(id),
    };
    let Some(member) = member else { return };
    let Some(first) = first_of_domain(session.scenario(), *domain, member) else { return };

    let has_trigger = planned.fault.inner() != &planned.fault;
    if !has_trigger
        && let Some(applied) = session.fault_history(id).applied
        && applied.at.0 > planned.at.0
    {
        // The fault acted late because it waited for a leader. Now that it names a node, it would
        // not wait, so schedule it for the time at which it acted. Add a microsecond, because a
        // fault is injected before the events of its instant.
        planned.at = Span(applied.at.0 + 1);
    }
    planned.fault = planned.fault.clone().with_resolved_targets(|_| Some(Target::Node(first)));
}

/// Returns the lowest node of the domain that contains `member`.
fn first_of_domain(scenario: &Scenario, domain: Domain, member: Address) -> Option<Address> {
    let places = locations_and_versions(scenario);
    let domain_of = |node: Address| places.get(node.index()).map(|place| place.name(domain));
    (1..=scenario.nodes).map(Address::Node).find(|node| domain_of(*node) == domain_of(member))
}

/// Adjusts the faults in `changed` so that they hit the same targets as in `before`. Skips any
/// fault that the change itself has edited.
pub(super) fn restore(before: &Scenario, changed: &mut Scenario) {
    for (index, planned) in before.faults.iter().enumerate() {
        if changed.faults.get(index) != Some(planned) {
            continue;
        }
        let mut fault = planned.fault.clone();
        restore_domain(before, changed, &mut fault);
        if planned.id.starts_with(USER_FAULT_PREFIX) {
            fault = fault.with_resolved_targets(|target| first_instance(before, changed, target));
        }
        changed.faults[index].fault = fault;
    }
}

/// If a fault targets "the zone of n1", and n1 has moved to another zone, makes it name the former
/// zone instead, provided that it still exists. The same goes for other kinds of domain.
fn restore_domain(before: &Scenario, changed: &Scenario, fault: &mut FaultSpec) {
    match fault {
        FaultSpec::After { fault, .. } => restore_domain(before, changed, fault),
        FaultSpec::Correlated { domain, name, of, .. } => {
            let Some(Target::Node(node)) = *of else { return };
            let Some(former_domain) = before.domain_of(node, *domain) else { return };
            let places = locations_and_versions(changed);
            let still_exists = places.iter().any(|place| place.name(*domain) == former_domain);
            if still_exists && changed.domain_of(node, *domain).as_ref() != Some(&former_domain) {
                *name = Some(former_domain);
                *of = None;
            }
        }
        _ => {}
    }
}

/// Returns `db.1` for `db`, if that was the name of a single instance and now means several.
fn first_instance(before: &Scenario, changed: &Scenario, target: &Target) -> Option<Target> {
    let Target::Named(names) = target else { return None };
    let [name] = &names[..] else { return None };
    let instances = |scenario| Names::of(scenario).find(name).len();
    let has_multiplied = instances(before) == 1 && instances(changed) > 1;
    has_multiplied.then(|| Target::Named(vec![format!("{name}.1")]))
}

#[cfg(test)]
mod tests {
    use faultlab_sim::Instant;

    use super::*;

    #[test]
    fn a_partitioned_zone_is_pinned_even_if_it_is_the_larger_side() {
        let text = r#"Scenario(title: "Zones", protocol: Raft(), nodes: 5,
            topology: Spread(zones: ["a", "b"]),
            faults: [(id: "cut", at: "2s", fault: Correlated(domain: Zone, of: Leader, effect: CutOff))])"#;
        // With seed 1, the leader's zone has n1, n3 and n5. With seed 3, it has n2 and n4.
        for (seed, first) in [(1, 1), (3, 2)] {
            let scenario = crate::read_scenario("zones", text).expect("valid");
            let mut session = Session::new(scenario, seed);
            session.advance_to(Instant(2_100_000), u64::MAX);
            let pinned = for_rerun(&session).faults.remove(0).fault;
            let FaultSpec::Correlated { of, .. } = pinned else { panic!("{pinned:?}") };
            assert_eq!(of, Some(Target::Node(Address::Node(first))), "seed {seed}");
        }
    }
}
