//! A load balancer over the healthy instances of a service.
//!
//! An instance is *in rotation* if it is registered and considered healthy.
//!
//! If too few healthy instances remain to handle the load, it can send to all instances regardless
//! of health (Envoy's panic threshold; see "Load balancing" in its documentation).
//!
//! Callers use `select`, which applies the policy and consults their circuit breaker. `next` is
//! plain round robin. Health checks call `leave` and `join`, and an instance that shuts down is
//! removed with `deregister`.

use std::collections::BTreeSet;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, CallFailure, Instant, Rate};
use serde::{Deserialize, Serialize};

use super::circuit_breaker::{Breaker, BreakerDecision, Permit};

/// How a caller selects an instance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Balancer {
    /// Selects the instances one after another, in a fixed order.
    #[default]
    RoundRobin,
    /// Selects an instance uniformly at random.
    Random,
    /// Selects the instance with the fewest outstanding requests from this caller. Ties are broken
    /// round-robin.
    LeastRequest,
}

/// A client-side load balancer, which tracks the health of a service's instances and selects one
/// for each request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LoadBalancer {
    /// The instances are the `count` nodes with consecutive numbers from `first`.
    first: u16,
    count: u16,
    panic_threshold: Rate,
    /// The instances that are out of rotation because they are considered unhealthy.
    unhealthy: BTreeSet<Address>,
    /// Index of the most recently selected instance.
    last_selected: u16,
    policy: Balancer,
    /// The instances that are not currently endpoints of the service, because they are restarting
    /// or an autoscaler has not added them. They are never selected, even if all others are
    /// unhealthy.
    deregistered: BTreeSet<Address>,
    /// The number of outstanding requests to each instance. Not tracked for round robin.
    outstanding: SmallMap<Address, u32>,
}

impl LoadBalancer {
    /// Creates a balancer over `count` nodes starting at `first`, all in rotation. If the fraction
    /// in rotation falls below `panic_threshold`, all instances are used regardless of health.
    pub(crate) fn new(first: u16, count: u16, panic_threshold: Rate) -> LoadBalancer {
        LoadBalancer {
            first,
            count,
            panic_threshold,
            unhealthy: BTreeSet::new(),
            last_selected: 0,
            policy: Balancer::default(),
            deregistered: BTreeSet::new(),
            outstanding: SmallMap::new(),
        }
    }

    /// Sets the balancing policy, and registers only the first `present` instances as endpoints.
    pub(crate) fn with_policy(self, policy: Balancer, present: u16) -> LoadBalancer {
        LoadBalancer { policy, deregistered: self.all().skip(present.into()).collect(), ..self }
    }

    /// Sets the initial round-robin position, so that different callers start with different
    /// instances.
    #[must_use]
    pub(crate) fn from(mut self, position: u64) -> LoadBalancer {
        self.last_selected = (position % u64::from(self.count.max(1))) as u16;
        self
    }

    /// Lists all instances, including those out of rotation.
    pub(crate) fn all(&self) -> impl Iterator<Item = Address> + use<> {
        (self.first..self.first + self.count).map(Address::Node)
    }

    /// Returns the number of instances in rotation.
    pub(crate) fn ready(&self) -> usize {
        // An instance can be both unhealthy and deregistered, and must be subtracted only once.
        usize::from(self.count)
            - self.unhealthy.len()
            - self.deregistered.difference(&self.unhealthy).count()
    }

    /// Lists the instances that are out of rotation.
    pub(crate) fn unhealthy(&self) -> impl Iterator<Item = Address> + '_ {
        self.unhealthy.iter().copied()
    }

    /// Removes an instance from rotation. Returns whether it was in rotation.
    pub(crate) fn leave(&mut self, instance: Address) -> bool {
        if self.deregistered.contains(&instance) {
            return false;
        }
        self.unhealthy.insert(instance)
    }

    /// Deregisters an instance, so that it is never selected until `join` is called for it.
    pub(crate) fn deregister(&mut self, instance: Address) {
        self.deregistered.insert(instance);
    }

    /// Returns an instance to rotation. Returns whether it was out of rotation.
    pub(crate) fn join(&mut self, instance: Address) -> bool {
        self.deregistered.remove(&instance);
        self.unhealthy.remove(&instance)
    }

    /// Lists the instances that may be selected, starting after the most recently selected one.
    fn candidates(&self) -> impl Iterator<Item = Address> + '_ {
        let ignores_health = self.is_in_panic();
        (1..=self.count)
            .map(|step| Address::Node(self.first + (self.last_selected + step) % self.count))
            .filter(move |instance| {
                !self.deregistered.contains(instance)
                    && (ignores_health || !self.unhealthy.contains(instance))
            })
    }

    /// Returns whether too few instances are in rotation to meet the panic threshold, if any.
    fn is_in_panic(&self) -> bool {
        if self.panic_threshold == Rate::NEVER {
            return false;
        }
        let registered = (usize::from(self.count) - self.deregistered.len()) as u64;
        let in_rotation = self.ready() as u64;
        let threshold_ppm = u64::from(self.panic_threshold.as_ppm());
        in_rotation == 0 || in_rotation * 1_000_000 < registered * threshold_ppm
    }

    /// Returns the number of instances that may be selected, which includes unhealthy ones in a
    /// panic.
    pub(crate) fn selectable(&self) -> usize {
        self.candidates().count()
    }

    fn mark_selected(&mut self, instance: Address) {
        // `index` counts from 0, whereas node numbers, such as `first`, count from 1.
        self.last_selected = instance.index() as u16 + 1 - self.first;
    }

    /// Selects the next instance in round-robin order, skipping `avoid` if there is an alternative.
    /// Returns `None` if no instance is available.
    pub(crate) fn next(&mut self, avoid: Option<Address>) -> Option<Address> {
        let Some(instance) = self.candidates().find(|instance| Some(*instance) != avoid) else {
            return self.candidates().next();
        };
        self.mark_selected(instance);
        Some(instance)
    }

    /// Returns whether there are instances to select, and `breaker` refuses them all.
    pub(crate) fn are_all_refused(&self, breaker: &Breaker, now: Instant) -> bool {
        let is_refused = |instance| breaker.decision(instance, now) == BreakerDecision::Refuses;
        self.candidates().next().is_some() && self.candidates().all(is_refused)
    }

    /// Selects an instance that the circuit breaker allows, skipping `avoid` if there is an
    /// alternative. `draw` returns a random number below its argument. When the attempt ends, the
    /// caller must call `finish_request`, and return the permit to the breaker.
    pub(crate) fn select(
        &mut self,
        avoid: Option<Address>,
        breaker: &mut Breaker,
        now: Instant,
        draw: impl FnOnce(u64) -> u64,
    ) -> Result<Permit, CallFailure> {
        // Round robin first tries the instances in turn. That can miss some, such as `avoid`, so if
        // it finds none, the general search below tries every candidate.
        if self.policy == Balancer::RoundRobin
            && let Some(permit) = self.select_round_robin(avoid, breaker, now)
        {
            return Ok(permit);
        }

        let (mut preferred, avoided): (Vec<_>, Vec<_>) =
            self.candidates().partition(|instance| Some(*instance) != avoid);
        if preferred.is_empty() && avoided.is_empty() {
            return Err(CallFailure::NoInstance);
        }
        // Remove the instances that the breaker refuses before the random draw. Otherwise, a draw
        // of a refused instance would go to the next in the list, which would be chosen twice as
        // often as the others.
        preferred.retain(|instance| breaker.decision(*instance, now) != BreakerDecision::Refuses);

        self.put_best_first(&mut preferred, draw);

        for instance in preferred.into_iter().chain(avoided) {
            let Some(permit) = breaker.admit(instance, now) else { continue };
            self.mark_selected(instance);
            if self.policy != Balancer::RoundRobin {
                *self.outstanding.entry(instance).or_default() += 1;
            }
            return Ok(permit);
        }
        Err(CallFailure::BreakerOpen)
    }

    /// Puts the policy's choice first: a random instance, or the one with the fewest outstanding
    /// requests. The sort is stable, so ties stay in round-robin order.
    fn put_best_first(&self, instances: &mut [Address], draw: impl FnOnce(u64) -> u64) {
        if self.policy == Balancer::Random && instances.len() > 1 {
            let chosen = draw(instances.len() as u64) as usize;
            instances.rotate_left(chosen);
        } else {
            instances.sort_by_key(|instance| self.outstanding.get(instance).copied().unwrap_or(0));
        }
    }

    /// Tries the instances in turn for one round. An instance that is refused uses up its turn too.
    fn select_round_robin(
        &mut self,
        avoid: Option<Address>,
        breaker: &mut Breaker,
        now: Instant,
    ) -> Option<Permit> {
        for _ in 0..self.ready().max(1) {
            let instance = self.next(avoid)?;
            if let Some(permit) = breaker.admit(instance, now) {
                return Some(permit);
            }
        }
        None
    }

    /// Records that an attempt at an instance has ended.
    pub(crate) fn finish_request(&mut self, instance: Address) {
        if let Some(count) = self.outstanding.get_mut(&instance) {
            *count -= 1;
        }
    }

    /// Returns the number of requests in flight, if the policy counts them.
    pub(crate) fn outstanding(&self) -> Option<usize> {
        let counts = self.outstanding.values().map(|count| *count as usize);
        (self.policy != Balancer::RoundRobin).then(|| counts.sum())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mechanisms::circuit_breaker::BreakerSpec;

    fn selections(balancer: &mut LoadBalancer, times: usize) -> Vec<u16> {
        (0..times).filter_map(|_| balancer.next(None)?.node()).collect()
    }

    #[test]
    fn round_robin_skips_unhealthy_instances() {
        let mut balancer = LoadBalancer::new(4, 3, Rate::NEVER);
        assert_eq!(selections(&mut balancer, 4), [5, 6, 4, 5]);
        assert!(balancer.leave(Address::Node(6)) && !balancer.leave(Address::Node(6)));
        assert_eq!(selections(&mut balancer, 3), [4, 5, 4]);
        assert_eq!(balancer.next(Some(Address::Node(5))), Some(Address::Node(4)), "another one");
        balancer.all().for_each(|instance| {
            balancer.leave(instance);
        });
        assert_eq!(balancer.next(None), None);
        assert!(balancer.join(Address::Node(6)));
        assert_eq!(balancer.next(Some(Address::Node(6))), Some(Address::Node(6)), "the only one");
    }

    const POLICIES: [Balancer; 3] =
        [Balancer::RoundRobin, Balancer::Random, Balancer::LeastRequest];

    /// Returns a breaker whose circuit is open for each instance whose bit is set in `open`.
    fn breaker_with(open: u16) -> Breaker {
        let mut breaker = Breaker::new(BreakerSpec { failures: 1, ..BreakerSpec::default() }, true);
        for number in (1..=3).filter(|number| open & 1 << (number - 1) != 0) {
            breaker.failed(Address::Node(number), Instant::ZERO);
        }
        breaker
    }

    #[test]
    fn a_call_is_rejected_only_if_every_circuit_is_open() {
        for policy in POLICIES {
            for open in 0..8 {
                for unhealthy in [0, 3] {
                    let mut balancer =
                        LoadBalancer::new(1, 3, Rate::ppm(500_000)).with_policy(policy, 3);
                    for number in 1..=unhealthy {
                        balancer.leave(Address::Node(number));
                    }
                    let mut breaker = breaker_with(open);
                    for avoid in balancer.all().map(Some).chain([None]) {
                        let selected = balancer.select(avoid, &mut breaker, Instant::ZERO, |_| 0);
                        assert_eq!(
                            selected.is_ok(),
                            open != 0b111,
                            "{policy:?} {open:b} {avoid:?}"
                        );
                        let is_repeated = selected.is_ok_and(|permit| Some(permit.node) == avoid);
                        assert!(!is_repeated || open.count_ones() == 2, "{policy:?} {open:b}");
                    }
                }
            }
        }
    }

    #[test]
    fn random_selection_spreads_the_share_of_an_open_circuit() {
        let mut balancer = LoadBalancer::new(1, 3, Rate::NEVER).with_policy(Balancer::Random, 3);
        let mut breaker = breaker_with(0b001);
        let mut to_second = 0;
        for turn in 0..600 {
            let draw = |count| faultlab_sim::rng::mix(turn) % count;
            let permit = balancer.select(None, &mut breaker, Instant::ZERO, draw);
            to_second += u32::from(permit.is_ok_and(|permit| permit.node == Address::Node(2)));
        }
        assert!((260..=340).contains(&to_second), "{to_second} of 600");
    }

    #[test]
    fn all_instances_are_used_below_the_panic_threshold() {
        let mut balancer = LoadBalancer::new(1, 4, Rate::ppm(500_000));
        balancer.leave(Address::Node(1));
        balancer.leave(Address::Node(2));
        assert_eq!(selections(&mut balancer, 3), [3, 4, 3], "half is enough");
        balancer.leave(Address::Node(3));
        assert_eq!(selections(&mut balancer, 4), [4, 1, 2, 3]);
    }
}
