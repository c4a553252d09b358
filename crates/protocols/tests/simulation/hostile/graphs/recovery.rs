//! Decides from the raw trace and from samples whether a graph has recovered in full.
//!
//! A breaker or a fallback can hide a broken instance from the users. So there must be a period
//! without any failure, in which each instance shows that it serves, rests and runs its timers.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_protocols::protocols::mesh::{Action, ResolvedService, ServiceGraph};
use faultlab_sim::{
    Address, CallEvent, ClientReport, EventKind, InstanceEvent, MessageClass, Outcome,
    ProtocolEvent, Record, Sample, Sim,
};

/// The complete responses that users must get in a row.
const STREAK: u64 = 20;

/// What an instance has reported since it booted.
#[derive(Default)]
struct Reported {
    is_on_standby: bool,
    is_demoted: bool,
    claims_promotion: bool,
    /// The problems that have begun and not ended.
    problems: BTreeSet<&'static str>,
}

/// What an instance must show in the period without failures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    /// It has served the service or traffic source that begins at this address.
    Serves(Address),
    /// It had no worker, connection or message in use.
    Idle,
    /// It had no problem that it has reported.
    Unimpaired,
    Timer(&'static str),
}

#[derive(Default)]
pub struct Recovery {
    reported: BTreeMap<Address, Reported>,
    served: u64,
    signs: BTreeSet<(Address, Sign)>,
    /// The last event that restarted the period.
    setback: String,
}

fn first_instance(graph: &ServiceGraph, who: Address) -> Address {
    graph.service_of(who).map_or(who, |service| Address::Node(service.first_instance))
}

impl Recovery {
    pub fn restart_period(&mut self, reason: String) {
        self.served = 0;
        self.signs.clear();
        self.setback = reason;
    }

    pub fn observe(&mut self, record: &Record, graph: &ServiceGraph) {
        let Some(who) = record.who else { return };
        let is_setback = match &record.what {
            _ if matches!(who, Address::Monitor(_)) => false,
            EventKind::Client(ClientReport::Returned { outcome: Outcome::Written, .. }) => {
                self.served += 1;
                false
            }
            EventKind::Client(ClientReport::Returned { .. } | ClientReport::Abandoned { .. }) => {
                true
            }
            EventKind::Client(ClientReport::Saw(Sample { node, answered: true, .. })) => {
                self.signs.insert((*node, Sign::Serves(who)));
                false
            }
            EventKind::Call(CallEvent::Failed { service, .. }) => !self.of(*service).is_demoted,
            EventKind::Sent { to, detail } => {
                match detail.kind.name {
                    "Response" => {
                        self.signs.insert((who, Sign::Serves(first_instance(graph, *to))));
                    }
                    "Promoted" => self.of(who).claims_promotion = true,
                    "Fetch" => self.of(who).claims_promotion = false,
                    _ => {}
                }
                detail.kind.nature == MessageClass::Request && self.of(*to).is_on_standby
            }
            EventKind::Booted => {
                *self.of(who) = Reported::default();
                true
            }
            EventKind::Noted(event) => {
                let is_replica =
                    graph.service_of(who).is_some_and(|own| own.spec.replica_of.is_some());
                self.of(who).observe(event);
                // A replica that steps down keeps serving.
                self.of(who).is_demoted &= !is_replica;
                matches!(event, ProtocolEvent::Instance(InstanceEvent::Restarted(_)))
            }
            _ => false,
        };
        if is_setback {
            self.restart_period(format!("at {}, {who} has {:?}", record.at, record.what));
        }
    }

    fn of(&mut self, instance: Address) -> &mut Reported {
        self.reported.entry(instance).or_default()
    }

    /// Looks at each instance's resources and timers.
    pub fn sample(&mut self, world: &dyn Sim, graph: &ServiceGraph) {
        for service in graph.services.iter().filter(|part| !part.is_traffic_source()) {
            for instance in service.instances() {
                if is_idle(world, instance) {
                    self.signs.insert((instance, Sign::Idle));
                }
                if self.of(instance).problems.is_empty() {
                    self.signs.insert((instance, Sign::Unimpaired));
                }
                for timer in world.timers(instance) {
                    self.signs.insert((instance, Sign::Timer(timer.name)));
                }
            }
        }
    }

    /// Says what the current period has yet to show.
    pub fn complaint(&mut self, graph: &ServiceGraph) -> Option<String> {
        if self.served < STREAK {
            return Some(format!("failures continue: {}", self.setback));
        }
        for service in graph.services.iter().filter(|part| !part.is_traffic_source()) {
            for instance in service.instances() {
                for sign in self.expected_signs(instance, service, graph) {
                    if !self.signs.contains(&(instance, sign)) {
                        let problems = self.of(instance).problems.clone();
                        return Some(format!(
                            "{instance} lacks {sign:?}, and reports {problems:?}"
                        ));
                    }
                }
            }
            if let Some(complaint) = self.replication_complaint(service, graph) {
                return Some(complaint.to_owned());
            }
        }
        None
    }

    fn expected_signs(
        &mut self,
        instance: Address,
        service: &ResolvedService,
        graph: &ServiceGraph,
    ) -> Vec<Sign> {
        let Reported { is_on_standby, is_demoted, .. } = *self.of(instance);
        let spec = &service.spec;
        let timers = [
            ("health check", !service.callers.is_empty()),
            ("liveness probe", spec.liveness.is_some() && !is_on_standby),
            ("renewal", spec.cache.is_some()),
            ("metrics timer", spec.autoscale.is_some()),
            ("lease renewal timer", spec.lease.is_some()),
            ("replication timer", spec.replica_of.is_some()),
            ("update timer", spec.updates.is_some()),
        ];
        let mut signs = vec![Sign::Idle];
        for (name, is_expected) in timers {
            signs.extend(is_expected.then_some(Sign::Timer(name)));
        }
        if is_on_standby || is_demoted {
            return signs;
        }
        signs.push(Sign::Unimpaired);
        for caller in graph.services.iter().filter(|part| is_on_request_path(part, graph)) {
            if caller
                .spec
                .depends_on
                .get(&service.name)
                .is_some_and(|call| !call.per_request.is_never())
            {
                signs.extend(caller.instances().next().map(Sign::Serves));
            }
        }
        signs
    }

    fn replication_complaint(
        &mut self,
        replica: &ResolvedService,
        graph: &ServiceGraph,
    ) -> Option<&'static str> {
        let name = &replica.spec.replica_of.as_ref()?.primary;
        let primary = graph.services.iter().find(|part| part.name == *name)?;
        let is_demoted = self.of(Address::Node(primary.first_instance)).is_demoted;
        match (is_demoted, self.of(Address::Node(replica.first_instance)).claims_promotion) {
            (true, false) => Some("there is no primary"),
            (false, true) => Some("there are two primaries"),
            (true, true) if orders_failback(graph) => Some("the failback is not complete"),
            _ => None,
        }
    }
}

impl Reported {
    fn observe(&mut self, event: &ProtocolEvent) {
        const OVERLOAD: &str = "overload";
        match *event {
            ProtocolEvent::Instance(InstanceEvent::Standby) => self.is_on_standby = true,
            ProtocolEvent::Instance(InstanceEvent::Starting) => self.is_on_standby = false,
            ProtocolEvent::Instance(InstanceEvent::Demoted { .. }) => self.is_demoted = true,
            ProtocolEvent::Instance(InstanceEvent::Promoted) => self.is_demoted = false,
            ProtocolEvent::Impaired { by } => _ = self.problems.insert(by),
            ProtocolEvent::Recovered { by } => _ = self.problems.remove(by),
            ProtocolEvent::Overloaded { .. } | ProtocolEvent::PoolExhausted { .. } => {
                self.problems.insert(OVERLOAD);
            }
            ProtocolEvent::OverloadCleared => _ = self.problems.remove(OVERLOAD),
            _ => {}
        }
    }
}

fn is_idle(world: &dyn Sim, instance: Address) -> bool {
    let load = world.utilisation(instance).expect("it is a service");
    let report = world.inspect(instance, 0).expect("it is a node").report;
    let has_backlog = report.rows.iter().any(|(name, value)| *name == "backlog" && value != "0");
    let are_pools_free = load.pools.iter().all(|pool| pool.in_use.0 + pool.waiting == 0);
    load.workers.0 + load.queue.0 == 0 && are_pools_free && !has_backlog
}

/// Returns whether users' requests lead to calls from a service.
fn is_on_request_path(service: &ResolvedService, graph: &ServiceGraph) -> bool {
    let index = graph.services.iter().position(|part| part.name == service.name);
    let is_reached = |users: &ResolvedService| index.is_some_and(|index| users.reaches[index]);
    service.is_traffic_source()
        || graph.services.iter().filter(|part| part.is_traffic_source()).any(is_reached)
}

fn orders_failback(graph: &ServiceGraph) -> bool {
    let teams = graph.services.iter().filter_map(|part| part.spec.repairs.as_ref());
    teams.flat_map(|team| &team.actions).any(|action| action.effect == Action::Promote)
}
