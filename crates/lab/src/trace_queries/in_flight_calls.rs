//! Reconstructs from a trace which calls are open between the instances of a service graph.
//!
//! Cause analysis reports each send, response and timeout to [`OpenCalls`]. It can then ask why an
//! instance is slow: its workers may be blocked on calls to a dependency, or it may be overloaded.
//!
//! Each instance has a fixed pool of *workers*. A worker handles one request at a time, and is
//! *blocked* while it waits for a call to another service.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_protocols::mechanisms::load_balancer::Balancer;
use faultlab_protocols::protocols::mesh::{ResolvedService, ServiceGraph};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, Instant, Span};

/// Maximum number of timed-out calls that are remembered.
const TIMED_OUT_MAX: usize = 100_000;
/// Each instance's share of its service's traffic is measured over a window of this many calls.
const SHARE_WINDOW: u64 = 200;
/// An instance's share is excessive from this percentage of an even share.
const EXCESS_SHARE_PERCENT: u64 = 150;
/// Workers are stuck once they have been blocked for this long.
const STUCK_AFTER: Span = Span::secs(1);
/// A queue of at most this length does not indicate overload.
const SHORT_QUEUE_MAX: u32 = 4;

/// Identifies a call by the caller's address and the id that the caller gave it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CallKey {
    pub caller: Address,
    pub id: u64,
}

#[derive(Clone, Copy, Debug)]
pub struct Call {
    pub caller: Address,
    pub callee: Address,
    pub sent: Instant,
    pub timeout: Span,
}

#[derive(Clone, Copy, Debug)]
pub struct Response {
    pub call: Call,
    /// Whether the response arrived after the call had timed out.
    pub is_late: bool,
}

/// An open call. The fields are in this order so that the next call to time out between two
/// instances is easy to find.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct CallByAge {
    caller: Address,
    callee: Address,
    sent: Instant,
    id: u64,
}

/// The calls that one service has received in the current measurement window.
#[derive(Debug, Default)]
struct ShareWindow {
    total: u64,
    by_instance: SmallMap<Address, u64>,
}

#[derive(Debug)]
pub struct OpenCalls {
    graph: ServiceGraph,
    open: BTreeMap<CallKey, Call>,
    by_age: BTreeSet<CallByAge>,
    /// The calls that have timed out, and may still be answered.
    timed_out: BTreeMap<CallKey, Call>,
    /// The number of unanswered calls, keyed by the calling instance and the index of the called
    /// service.
    outbound: SmallMap<(Address, usize), u32>,
    /// The number of open calls to each instance.
    inbound: SmallMap<Address, u32>,
    /// The current measurement window of each service, keyed by service index.
    windows: SmallMap<usize, ShareWindow>,
    /// Each instance's share, in percent, of the calls that its service received in the last
    /// complete measurement window.
    shares: SmallMap<Address, u64>,
}

impl OpenCalls {
    pub fn new(graph: ServiceGraph) -> OpenCalls {
        OpenCalls {
            graph,
            open: BTreeMap::new(),
            by_age: BTreeSet::new(),
            timed_out: BTreeMap::new(),
            outbound: SmallMap::new(),
            inbound: SmallMap::new(),
            windows: SmallMap::new(),
            shares: SmallMap::new(),
        }
    }

    /// Opens a call, and closes any earlier one with the same key.
    pub fn send(&mut self, key: CallKey, callee: Address, sent: Instant) {
        self.close(key);
        let CallKey { caller, id } = key;
        let Some((calling_service, dependency)) = self.graph.caller_and_dependency(caller, callee)
        else {
            return;
        };
        let timeout = call_timeout(calling_service, dependency);
        let service = calling_service.dependencies[dependency];

        self.open.insert(key, Call { caller, callee, sent, timeout });
        self.by_age.insert(CallByAge { caller, callee, sent, id });
        *self.outbound.entry((caller, service)).or_default() += 1;
        *self.inbound.entry(callee).or_default() += 1;
        if self.graph.services[service].spec.balancer == Balancer::LeastRequest {
            self.count_share(service, callee);
        }
    }

    /// Counts a call to an instance of `service`. If that completes the window, updates the shares.
    fn count_share(&mut self, service: usize, callee: Address) {
        let window = self.windows.entry(service).or_default();
        window.total += 1;
        *window.by_instance.entry(callee).or_default() += 1;
        if window.total < SHARE_WINDOW {
            return;
        }

        for instance in self.graph.services[service].instances() {
            let calls = window.by_instance.get(&instance).copied().unwrap_or(0);
            self.shares.insert(instance, calls * 100 / SHARE_WINDOW);
        }
        self.windows.remove(&service);
    }

    fn close(&mut self, key: CallKey) -> Option<Call> {
        let call = self.open.remove(&key)?;
        let id = key.id;
        let Call { caller, callee, sent, .. } = call;
        self.by_age.remove(&CallByAge { caller, callee, sent, id });
        let service = self.graph.index_of(callee)?;
        self.outbound.entry((caller, service)).and_modify(|calls| *calls -= 1);
        self.inbound.entry(callee).and_modify(|calls| *calls -= 1);
        Some(call)
    }

    /// Ends the open or timed-out call to which `callee` has responded.
    pub fn respond(&mut self, key: CallKey, callee: Address) -> Option<Response> {
        if self.open.get(&key).is_some_and(|call| call.callee == callee) {
            return Some(Response { call: self.close(key)?, is_late: false });
        }
        if self.timed_out.get(&key).is_some_and(|call| call.callee == callee) {
            return Some(Response { call: self.timed_out.remove(&key)?, is_late: true });
        }
        None
    }

    /// Iterates over the open calls of `caller`, in the order of their ids.
    fn calls_from(&self, caller: Address) -> impl DoubleEndedIterator<Item = (&CallKey, &Call)> {
        self.open.range(CallKey { caller, id: 0 }..=CallKey { caller, id: u64::MAX })
    }

    /// Marks the oldest open call from `caller` to `callee` as timed out at `now`, and returns it.
    pub fn time_out_oldest(
        &mut self,
        caller: Address,
        callee: Address,
        now: Instant,
    ) -> Option<Call> {
        let lowest = CallByAge { caller, callee, sent: Instant::ZERO, id: 0 };
        let oldest = self.by_age.range(lowest..).next()?;
        if oldest.caller != caller || oldest.callee != callee {
            return None;
        }
        let key = CallKey { caller, id: oldest.id };
        let mut call = self.close(key)?;

        // Correct `call.timeout` if the call was made for a health probe, which has a shorter
        // timeout. Such a call is recognized by having waited exactly as long as a probe's timeout.
        let elapsed = now.since(call.sent);
        if self.graph.service_of(caller).is_some_and(|service| is_probe_timeout(service, elapsed)) {
            call.timeout = call.timeout.min(elapsed);
        }
        if self.timed_out.len() < TIMED_OUT_MAX {
            self.timed_out.insert(key, call);
        }
        Some(call)
    }

    /// Removes all open calls made by `caller`, an instance whose process has ended.
    pub fn remove_caller(&mut self, caller: Address) {
        let keys: Vec<CallKey> = self.calls_from(caller).map(|(key, _)| *key).collect();
        for key in keys {
            self.close(key);
        }
    }

    /// Returns the oldest unanswered call made by `node`, if that call explains why `node` did not
    /// respond within `timeout`.
    ///
    /// If `node` also has queued requests, the queue may be the real cause. The call is then
    /// returned only if it has been waiting for at least a quarter of `timeout`.
    pub fn blocking_call(&self, node: Address, timeout: Span, now: Instant) -> Option<Call> {
        let (_, oldest) = self.calls_from(node).next()?;
        let has_waited_long = now.since(oldest.sent).0 * 4 >= timeout.0;
        (has_waited_long || self.queued(node) == 0).then_some(*oldest)
    }

    /// Checks whether one dependency has exhausted a caller's worker pool. `ending` is a call that
    /// has just been closed.
    ///
    /// The pool is exhausted if all workers are blocked on calls, and most of those go to the same
    /// service as `ending`. If so, returns the number of workers and the time since which they have
    /// been blocked.
    pub fn pool_exhaustion(&self, ending: Call, now: Instant) -> Option<(u32, Instant)> {
        let workers = self.blocked_workers(ending.caller)?;
        // `ending` is closed already, so add it back. The service must hold over half the workers.
        let calls_to_service = self.count(ending.caller, ending.callee) + 1;
        if calls_to_service * 2 <= workers {
            return None;
        }

        // Find when the last worker became blocked: the send time of the newest open call. Ignore
        // calls sent at `now`, since the worker freed by the call `ending` may just have sent one.
        let newest =
            self.calls_from(ending.caller).rev().map(|(_, call)| call.sent).find(|at| *at < now);
        Some((workers, newest.unwrap_or(ending.sent)))
    }

    /// Like `pool_exhaustion`, for calls that do not end. Returns the number of workers of `node`
    /// and its newest call, if all of them have been blocked for a second, mostly on the service of
    /// that call.
    pub fn stuck_workers(&self, node: Address, now: Instant) -> Option<(u32, Call)> {
        let workers = self.blocked_workers(node)?;
        let (_, &newest) = self.calls_from(node).next_back()?;
        let is_stuck = now.since(newest.sent) >= STUCK_AFTER
            && self.count_all(node) >= workers
            && self.count(node, newest.callee) * 2 > workers;
        is_stuck.then_some((workers, newest))
    }

    /// Counts the open calls of `caller` to the service of `callee`.
    pub fn count(&self, caller: Address, callee: Address) -> u32 {
        let Some(service) = self.graph.index_of(callee) else { return 0 };
        self.outbound.get(&(caller, service)).copied().unwrap_or(0)
    }

    fn count_all(&self, caller: Address) -> u32 {
        self.outbound.range((caller, 0)..=(caller, usize::MAX)).map(|(_, calls)| calls).sum()
    }

    /// Returns the size of an instance's worker pool if all its workers, or all but one, are
    /// blocked on outgoing calls. Returns `None` for a message queue.
    pub fn blocked_workers(&self, node: Address) -> Option<u32> {
        let service =
            self.graph.service_of(node).filter(|service| service.spec.message_queue.is_none())?;
        let workers = service.spec.workers;
        if self.count_all(node) + 1 < workers {
            return None;
        }

        // With parallel calls, one worker can have many calls open, so open calls do not prove that
        // all workers are blocked. Such a service must also have enough inbound requests to occupy
        // them.
        let is_parallel = service.spec.depends_on.iter().any(|(_, dependency)| dependency.parallel);
        let has_enough_requests = self.inbound.get(&node).is_some_and(|open| open + 1 >= workers);
        (!is_parallel || has_enough_requests).then_some(workers)
    }

    /// Returns a lower bound on the number of requests that are queued at an instance, waiting for
    /// a free worker.
    fn queued(&self, node: Address) -> u32 {
        let (Some(service), Some(open)) = (self.graph.service_of(node), self.inbound.get(&node))
        else {
            return 0;
        };
        open.saturating_sub(service.spec.workers).min(service.spec.queue)
    }

    /// Returns whether an instance is overloaded by its own processing: it has more queued requests
    /// than workers, and is not waiting on any dependency.
    pub fn queues_for_own_work(&self, node: Address) -> bool {
        let workers = self.graph.service_of(node).map_or(0, |service| service.spec.workers);
        self.queued(node) > workers.max(SHORT_QUEUE_MAX) && self.count_all(node) == 0
    }

    /// Returns the percentage of a service's calls that go to its instance `node`, if that is at
    /// least 1.5 times what an even split would give. A least-request load balancer can cause such
    /// a skew.
    pub fn excess_share(&self, node: Address) -> Option<u64> {
        let instances = u64::from(self.graph.service_of(node)?.spec.replicas);
        let percent = *self.shares.get(&node)?;
        // An even share is `100 / instances` percent, so the product compares the share with that.
        (percent * instances >= EXCESS_SHARE_PERCENT).then_some(percent)
    }
}

/// Returns how long `service` waits for a call to its dependency with the index `dependency`.
fn call_timeout(service: &ResolvedService, dependency: usize) -> Span {
    let settings = service.dependency_spec(dependency);
    let timeout = match &service.spec.message_queue {
        Some(queue) => queue.visibility_timeout,
        None => settings.timeout,
    };
    settings.deadline.map_or(timeout, |deadline| deadline.min(timeout))
}

/// Returns whether `elapsed` is exactly the timeout of a service's health check or liveness probe.
fn is_probe_timeout(service: &ResolvedService, elapsed: Span) -> bool {
    service.spec.effective_check().timeout == elapsed
        || service.spec.liveness.iter().any(|probe| probe.timeout == elapsed)
}
