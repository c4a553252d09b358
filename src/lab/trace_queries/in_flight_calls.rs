//! Reconstructs from a trace which calls are open between the instances of a service graph.

use std::collections::{BTreeMap, BTreeSet};

use crate::mechanisms::load_balancer::Balancer;
use crate::protocols::mesh::ServiceGraph;
use crate::sim::collections::SmallMap;
use crate::sim::{Address, Instant, Span};

/// Maximum number of timed-out calls that are remembered.
const TIMED_OUT_MAX: usize = 100_000;
/// Each instance's share of its service's traffic is measured over a window of this many calls.
const SHARE_WINDOW: u64 = 200;

/// Identifies a call by the caller's address and the id that the caller gave it.
type CallKey = (Address, u64);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Call {
    pub caller: Address,
    pub callee: Address,
    pub sent: Instant,
    pub timeout: Span,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Response {
    pub call: Call,
    /// Whether the response arrived after the call had timed out.
    pub is_late: bool,
}

#[derive(Debug)]
pub(crate) struct OpenCalls {
    layout: ServiceGraph,
    open: BTreeMap<CallKey, Call>,
    /// The open calls, ordered by caller, callee and send time, so that the next call to time out
    /// between two instances is easy to find.
    by_age: BTreeSet<(Address, Address, Instant, u64)>,
    /// The calls that have timed out, and may still be answered.
    timed_out: BTreeMap<CallKey, Call>,
    /// The number of unanswered calls, keyed by the calling instance and the index of the called
    /// service.
    outbound: SmallMap<(Address, usize), u32>,
    /// The number of open calls to each instance.
    inbound: SmallMap<Address, u32>,
    /// Call counts for the current measurement window, keyed by service index. Each value holds the
    /// number of calls that the whole service received, and the number that each instance received.
    window: SmallMap<usize, (u64, SmallMap<Address, u64>)>,
    /// Each instance's share, in percent, of the calls that its service received in the last
    /// complete measurement window.
    shares: SmallMap<Address, u64>,
}

impl OpenCalls {
    pub fn new(layout: ServiceGraph) -> OpenCalls {
        let (open, by_age, timed_out, outbound, inbound, window, shares) = Default::default();
        OpenCalls { layout, open, by_age, timed_out, outbound, inbound, window, shares }
    }

    pub fn send(&mut self, key: CallKey, callee: Address, sent: Instant) {
        self.close(key);
        let caller = key.0;
        let Some((from, need)) = self.layout.dependency(caller, callee) else { return };
        let (how, service) = (from.need(need), from.needs[need]);
        let queue = from.spec.message_queue.as_ref();
        let timeout = queue.map_or(how.timeout, |queue| queue.visibility_timeout);
        let timeout = how.deadline.map_or(timeout, |deadline| deadline.min(timeout));
        self.open.insert(key, Call { caller, callee, sent, timeout });
        self.by_age.insert((caller, callee, sent, key.1));
        *self.outbound.entry((caller, service)).or_default() += 1;
        *self.inbound.entry(callee).or_default() += 1;
        let part = &self.layout.parts[service];
        if part.spec.balancer == Balancer::LeastRequest {
            let (all, each) = self.window.entry(service).or_default();
            *all += 1;
            *each.entry(callee).or_default() += 1;
            if *all == SHARE_WINDOW {
                let share = |it| (it, each.get(&it).map_or(0, |calls| calls * 100 / SHARE_WINDOW));
                self.shares.extend(part.copies().map(share));
                self.window.remove(&service);
            }
        }
    }

    fn close(&mut self, key: CallKey) -> Option<Call> {
        let call = self.open.remove(&key)?;
        self.by_age.remove(&(call.caller, call.callee, call.sent, key.1));
        let service = self.layout.index_of(call.callee)?;
        self.outbound.entry((call.caller, service)).and_modify(|calls| *calls -= 1);
        self.inbound.entry(call.callee).and_modify(|calls| *calls -= 1);
        Some(call)
    }

    pub fn respond(&mut self, key: CallKey, from: Address) -> Option<Response> {
        let is_awaited = self.open.get(&key).is_some_and(|call| call.callee == from);
        if is_awaited {
            return Some(Response { call: self.close(key)?, is_late: false });
        }
        self.timed_out.get(&key).filter(|call| call.callee == from)?;
        Some(Response { call: self.timed_out.remove(&key)?, is_late: true })
    }

    fn calls_from(&self, caller: Address) -> impl DoubleEndedIterator<Item = (&CallKey, &Call)> {
        self.open.range((caller, 0)..=(caller, u64::MAX))
    }

    /// Marks the oldest open call from `caller` to `callee` as timed out at `now`, and returns it.
    pub fn time_out_oldest(
        &mut self,
        caller: Address,
        callee: Address,
        now: Instant,
    ) -> Option<Call> {
        let oldest = self.by_age.range((caller, callee, Instant::ZERO, 0)..).next();
        let key = (caller, oldest.filter(|it| (it.0, it.1) == (caller, callee))?.3);
        let mut call = self.close(key)?;
        // Correct `call.timeout` if the call was made for a health probe, which has a shorter
        // timeout. Such a call is recognized by having waited exactly as long as a probe's timeout.
        let probes = self.layout.of(caller).into_iter().flat_map(|it| {
            it.spec.liveness.iter().map(|probe| probe.timeout).chain([it.spec.check.timeout])
        });
        let elapsed = now.since(call.sent);
        call.timeout = probes.filter(|timeout| *timeout == elapsed).fold(call.timeout, Span::min);
        if self.timed_out.len() < TIMED_OUT_MAX {
            self.timed_out.insert(key, call);
        }
        Some(call)
    }

    /// Removes all open calls made by `caller`, an instance whose process has ended.
    pub fn remove_caller(&mut self, caller: Address) {
        for key in self.calls_from(caller).map(|(key, _)| *key).collect::<Vec<_>>() {
            self.close(key);
        }
    }

    /// Returns the oldest unanswered call made by `node`, if that call explains why `node` did not
    /// respond within `timeout`.
    ///
    /// If `node` also has queued requests, the queue may be the real cause. The call is then
    /// returned only if it has been waiting for at least a quarter of `timeout`.
    pub fn blocking_call(&self, node: Address, timeout: Span, now: Instant) -> Option<Call> {
        let oldest = *self.calls_from(node).next()?.1;
        (now.since(oldest.sent).0 * 4 >= timeout.0 || self.queued(node) == 0).then_some(oldest)
    }

    /// Checks whether one dependency has exhausted a caller's worker pool. `ending` is a call that
    /// has just been closed.
    ///
    /// The pool is exhausted if all workers are blocked on calls, and most of those go to the same
    /// service as `ending`. If so, returns the number of workers and the time since which they have
    /// been blocked.
    pub fn pool_exhaustion(&self, ending: Call, now: Instant) -> Option<(u32, Instant)> {
        let waiting = self.count(ending.caller, ending.callee) + 1;
        let workers = self.blocked_workers(ending.caller).filter(|it| waiting * 2 > *it)?;
        // Find when the last worker became blocked: the send time of the newest open call. Ignore
        // calls sent at `now`, since the worker freed by the call `ending` may just have sent one.
        let newest =
            self.calls_from(ending.caller).rev().map(|(_, call)| call.sent).find(|at| *at < now);
        Some((workers, newest.unwrap_or(ending.sent)))
    }

    /// Like `pool_exhaustion`, for calls that do not end. Returns the number of workers of `node` and its
    /// newest call, if all of them have been blocked for a second, mostly on the service of that call.
    pub fn stuck_workers(&self, node: Address, now: Instant) -> Option<(u32, Call)> {
        let (workers, newest) =
            (self.blocked_workers(node)?, *self.calls_from(node).next_back()?.1);
        let is_stuck = now.since(newest.sent) >= Span::secs(1)
            && self.count_all(node) >= workers
            && self.count(node, newest.callee) * 2 > workers;
        is_stuck.then_some((workers, newest))
    }

    /// Counts the open calls of `caller` to the service of `callee`.
    pub fn count(&self, caller: Address, callee: Address) -> u32 {
        let service = self.layout.index_of(callee);
        service.and_then(|it| self.outbound.get(&(caller, it))).copied().unwrap_or(0)
    }

    fn count_all(&self, caller: Address) -> u32 {
        self.outbound.range((caller, 0)..=(caller, usize::MAX)).map(|it| it.1).sum()
    }

    /// Returns the size of an instance's worker pool if all its workers, or all but one, are
    /// blocked on outgoing calls.
    pub fn blocked_workers(&self, node: Address) -> Option<u32> {
        let service = self.layout.of(node).filter(|it| it.spec.message_queue.is_none())?;
        let workers = service.spec.workers;
        let has_requests = self.inbound.get(&node).is_some_and(|open| open + 1 >= workers);
        // With parallel calls, one worker can have many calls open, so open calls do not prove that
        // all workers are blocked. Such a service must also have enough inbound requests to occupy
        // them.
        let is_parallel = service.spec.needs.iter().any(|(_, need)| need.parallel);
        (self.count_all(node) + 1 >= workers && (has_requests || !is_parallel)).then_some(workers)
    }

    /// Returns a lower bound on the number of requests that are queued at an instance, waiting for
    /// a free worker.
    fn queued(&self, node: Address) -> u32 {
        let (Some(service), Some(open)) = (self.layout.of(node), self.inbound.get(&node)) else {
            return 0;
        };
        open.saturating_sub(service.spec.workers).min(service.spec.queue)
    }

    /// Returns whether an instance is overloaded by its own processing: it has more queued requests
    /// than workers, and is not waiting on any dependency.
    pub fn queues_for_own_work(&self, node: Address) -> bool {
        let workers = self.layout.of(node).map_or(0, |service| service.spec.workers);
        self.queued(node) > workers.max(4) && self.count_all(node) == 0
    }

    /// Returns the percentage of a service's calls that go to its instance `node`, if that is at
    /// least 1.5 times what an even split would give. A least-request load balancer can cause such
    /// a skew.
    pub fn excess_share(&self, node: Address) -> Option<u64> {
        let instances = u64::from(self.layout.of(node)?.spec.copies);
        self.shares.get(&node).copied().filter(|percent| percent * instances >= 150)
    }
}
