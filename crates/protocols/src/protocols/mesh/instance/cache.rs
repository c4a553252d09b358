//! A cache of the dependencies' responses: hits, expiry, and refilling after a restart.
//!
//! Requests have no keys, so the cache only counts its entries. A request hits with a probability
//! of the configured hit rate times the fraction of the cache that is filled. All entries share one
//! age: the time since the dependencies last responded.
//!
//! A *revalidation* calls the dependencies without a request, which resets that age. It runs
//! periodically (`Timer::Renew`), unless the `cache_refresh` switch is off. A cache is *cold* from
//! the time that it loses entries until it has regained half of them.

use faultlab_sim::event_and_timer_text::{COLD_CACHE, STALE_CACHE};
use faultlab_sim::{DecisionKind, Instant, Span};

use super::Step;
use super::state::WorkOrigin;
use crate::protocols::mesh::{Answer, CacheSpec, Stale, Timer, coldness};

/// Number of times that a cache is revalidated within one time to live (TTL).
const REVALIDATIONS_PER_TTL: u64 = 3;

/// The state of an instance's cache.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct CacheState {
    /// Number of cached entries.
    pub entry_count: u32,
    /// Time of the last successful response from the dependencies.
    pub refreshed_at: Instant,
    /// Time of the last request to the cache.
    pub accessed_at: Instant,
    /// While the cache is cold, the number of entries at which it is warm again.
    warm_at: Option<u32>,
    /// Whether the cache is known to be serving stale entries. Set when that is reported in the
    /// trace, and cleared when the cache is refreshed.
    pub is_stale: bool,
}

impl CacheState {
    /// Returns whether the entries are older than the TTL.
    fn is_past_ttl(&self, spec: &CacheSpec, now: Instant) -> bool {
        now.since(self.refreshed_at) > spec.ttl
    }

    /// Returns the probability of a hit, in parts per million.
    fn hit_probability(&self, spec: &CacheSpec) -> u64 {
        u64::from(self.entry_count) * u64::from(spec.hit_rate.as_ppm()) / u64::from(spec.keys)
    }
}

fn revalidation_interval(spec: &CacheSpec) -> Span {
    let ttl = spec.ttl;
    Span(ttl.0 / REVALIDATIONS_PER_TTL)
}

impl Step<'_> {
    fn cache(&mut self) -> &mut CacheState {
        &mut self.state.cache
    }

    /// Starts with a full cache, or with an empty one after a restart.
    pub(super) fn boot_cache(&mut self, is_restart: bool) {
        let Some(spec) = self.service.spec.cache.as_ref() else { return };
        // Run the first revalidation at a random time within one interval.
        self.out.arm(Timer::Renew, Span::ZERO..=revalidation_interval(spec));
        self.cache().entry_count = spec.keys;
        self.cache().refreshed_at = self.out.monotonic();
        if is_restart {
            self.empty_cache();
        }
    }

    pub(super) fn empty_cache(&mut self) {
        if let Some(spec) = self.service.spec.cache.as_ref() {
            self.shrink_cache(spec, 0);
        }
    }

    /// Discards all but `kept` entries, and reports the cache as cold.
    fn shrink_cache(&mut self, spec: &CacheSpec, kept: u32) {
        let cache = self.cache();
        cache.entry_count = kept;
        let was_cold = cache.warm_at.replace((kept + spec.keys).div_ceil(2)).is_some();
        if !was_cold {
            self.report_impaired(COLD_CACHE);
        }
    }

    /// Discards the entries that the cache has lost while it got no requests.
    fn cool_cache(&mut self, spec: &CacheSpec, idle_time: Span) {
        // An idle timeout of zero means that there is none.
        if spec.idle_timeout > Span::ZERO && idle_time > spec.idle_timeout {
            return self.empty_cache();
        }
        let Some(cold_after) = &self.service.spec.cold_after else { return };
        let entry_count = self.cache().entry_count;
        let lost = coldness::scaled(entry_count.into(), idle_time, cold_after) as u32;
        if lost > 0 {
            self.shrink_cache(spec, entry_count - lost);
        }
    }

    /// Returns the cached response to a request, if there is one that may be served.
    pub(super) fn look_up_cache(&mut self) -> Option<Answer> {
        let spec = self.service.spec.cache.as_ref()?;
        let now = self.out.monotonic();
        let idle_time = now.since(self.cache().accessed_at);
        self.cache().accessed_at = now;
        self.cool_cache(spec, idle_time);

        // Entries past their TTL are stale. They have expired if the cache may not serve them.
        let is_stale = self.cache().is_past_ttl(spec, now);
        let has_expired = is_stale && spec.stale == Stale::Refuse;
        if has_expired {
            // This only records the reason for the miss in the trace.
            self.out.decide(DecisionKind::CacheExpires);
        }
        let hit_probability = self.cache().hit_probability(spec);
        let is_hit = self.with_probability(hit_probability);
        if !is_hit || has_expired {
            return None;
        }

        if is_stale {
            self.on_stale_hit();
            return Some(Answer::Old);
        }
        Some(Answer::Whole)
    }

    fn on_stale_hit(&mut self) {
        if !self.cache().is_stale {
            self.cache().is_stale = true;
            self.report_impaired(STALE_CACHE);
        }
        // Without the background refresh, a stale hit starts one refresh (stale-while-revalidate).
        if !self.graph.refreshes_caches && !self.is_revalidating() {
            self.start_internal_job(WorkOrigin::CacheRevalidation);
        }
    }

    fn is_revalidating(&self) -> bool {
        self.state.jobs.values().any(|job| job.request.origin == WorkOrigin::CacheRevalidation)
    }

    /// Updates the cache after a successful response from the dependencies.
    pub(super) fn update_cache(&mut self, origin: WorkOrigin) {
        let Some(spec) = self.service.spec.cache.as_ref() else { return };
        let now = self.out.monotonic();
        // If the entries have expired and the cache may not serve stale ones, discard them all. The
        // cache then refills from empty.
        if self.cache().is_past_ttl(spec, now) && spec.stale == Stale::Refuse {
            self.cache().entry_count = 0;
            // Do not report a cache of one or two keys as cold: a single entry makes it half full
            // again.
            if spec.keys > 2 {
                self.empty_cache();
            }
        }

        let cache = self.cache();
        cache.refreshed_at = now;
        // A request that missed adds one entry. A revalidation only resets the age.
        if origin.is_request() {
            cache.entry_count = (cache.entry_count + 1).min(spec.keys);
        }

        if cache.warm_at.take_if(|warm_at| cache.entry_count >= *warm_at).is_some() {
            self.report_recovered(COLD_CACHE);
        }
        if self.cache().is_stale {
            self.cache().is_stale = false;
            self.report_recovered(STALE_CACHE);
        }
    }

    /// Revalidates the cache, unless the dependencies have responded within half an interval.
    pub(super) fn revalidate_cache(&mut self) {
        let Some(spec) = self.service.spec.cache.as_ref() else { return };
        let interval = revalidation_interval(spec);
        self.arm(Timer::Renew, interval);

        let age = self.out.monotonic().since(self.cache().refreshed_at);
        let is_due = age.0 * 2 >= interval.0;
        if is_due && self.graph.refreshes_caches {
            self.start_internal_job(WorkOrigin::CacheRevalidation);
        }
    }
}
