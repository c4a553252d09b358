//! Keeps a fault on the same failure domain, or the same instance, in a run with other settings.
//!
//! A fault on "the leader" finds the other run's own leader, because the role is what is tested.
//! The leader's zone is different: which zone fails decides how many nodes are left.

use super::scenario_variant::as_written;
use crate::faults::{FaultSpec, Target};
use crate::lab::scenario::PlannedFault;
use crate::lab::scenario::build_simulation::locations_and_versions;
use crate::lab::scenario::script::BY_HAND;
use crate::lab::{Names, Scenario, Session};
use crate::sim::{Address, Domain, FaultId, Span};

/// Returns the scenario to which a change is applied. It is [`as_written`], except that each
/// correlated fault names the first node of the domain that it has hit.
pub(crate) fn for_rerun(session: &Session) -> Scenario {
    let session = session.at_end();
    let mut scenario = as_written(&session);
    if scenario.services().is_some() {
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
    let Some(first) = first_of_domain(session.scenario(), *domain, target, hit) else { return };

    let has_trigger = planned.fault.inner() != &planned.fault;
    if !has_trigger
        && let Some((_, applied_at)) = session.fault_history(id).applied
        && applied_at.0 > planned.at.0
    {
        // The fault waited for a leader. Inputs come before the events of their instant.
        planned.at = Span(applied_at.0 + 1);
    }
    planned.fault = planned.fault.clone().aimed(|_| Some(Target::Node(first)));
}

/// Returns the lowest node of the domain that `target` has selected, given the nodes it has `hit`.
fn first_of_domain(
    scenario: &Scenario,
    domain: Domain,
    target: &Target,
    hit: &[Address],
) -> Option<Address> {
    let places = locations_and_versions(scenario);
    let domain_of = |node: &Address| places.get(node.index()).map(|place| place.name(domain));
    let mut nodes = (1..=scenario.nodes).map(Address::Node);

    if let Target::Node(member) = target {
        return nodes.find(|node| domain_of(node) == domain_of(member));
    }
    let hit_domain = domain_of(hit.first()?);
    if hit.iter().all(|node| domain_of(node) == hit_domain) {
        nodes.find(|node| domain_of(node) == hit_domain)
    } else {
        // The targets of a partition are its smaller side, which may be all the other domains.
        nodes.find(|node| !hit.contains(node))
    }
}

/// Aims the faults that a change has left alone at what they meant `before` it.
pub(super) fn keep(before: &Scenario, changed: &mut Scenario) {
    for (index, planned) in before.faults.iter().enumerate() {
        if changed.faults.get(index) != Some(planned) {
            continue;
        }
        let mut fault = planned.fault.clone();
        keep_domain(before, changed, &mut fault);
        if planned.id.starts_with(BY_HAND) {
            fault = fault.aimed(|target| first_instance(before, changed, target));
        }
        changed.faults[index].fault = fault;
    }
}

/// Names the domain of a fault's node, if that node has moved and the domain is still there.
fn keep_domain(before: &Scenario, changed: &Scenario, fault: &mut FaultSpec) {
    match fault {
        FaultSpec::After { fault, .. } => keep_domain(before, changed, fault),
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
