//! A cache of the dependencies' responses: hits, expiry, and refilling after a restart.

use super::Step;
use super::state::WorkOrigin;
use crate::protocols::mesh::{Answer, Stale, Timer};
use crate::sim::DecisionKind;
use crate::sim::event_and_timer_text::{COLD_CACHE, STALE_CACHE};
use crate::sim::{Instant, ProtocolEvent, Span};

/// Number of times that a cache is revalidated within one time to live (TTL).
const REVALIDATIONS_PER_TTL: u64 = 3;

/// The state of an instance's cache.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct CacheState {
    /// Number of cached entries.
    pub entry_count: u32,
    /// Time of the last successful response from the dependencies.
    pub refreshed_at: Instant,
    /// Time of the last request to the cache.
    pub accessed_at: Instant,
    /// Whether the cache has been reported as cold (mostly empty) and has not refilled since.
    pub is_cold: bool,
    /// Whether the cache is known to be serving stale entries. Set when that is reported in the
    /// trace, and cleared when the cache is refreshed.
    pub is_stale: bool,
}

impl Step<'_> {
    pub(super) fn boot_cache(&mut self, is_restart: bool) {
        let Some(cache) = &self.service.spec.keeps else { return };
        self.out.arm(Timer::Renew, Span::ZERO..=Span(cache.fresh.0 / REVALIDATIONS_PER_TTL));
        (self.state.kept.entry_count, self.state.kept.refreshed_at) =
            (cache.keys, self.out.monotonic());
        if is_restart {
            self.empty_cache();
        }
    }

    pub(super) fn empty_cache(&mut self) {
        self.state.kept.entry_count = 0;
        if self.service.spec.keeps.is_some()
            && !std::mem::replace(&mut self.state.kept.is_cold, true)
        {
            self.out.note(ProtocolEvent::Impaired { by: COLD_CACHE });
        }
    }

    /// Returns the cached response to a request, if there is one that may be served.
    pub(super) fn look_up_cache(&mut self) -> Option<Answer> {
        let cache = self.service.spec.keeps.as_ref()?;
        let now = self.out.monotonic();
        let before = std::mem::replace(&mut self.state.kept.accessed_at, now);
        if cache.idle > Span::ZERO && now.since(before) > cache.idle {
            self.empty_cache();
        }
        let is_stale = now.since(self.state.kept.refreshed_at) > cache.fresh;
        let full = u64::from(self.state.kept.entry_count) * u64::from(cache.hits.as_ppm());
        let has_expired = is_stale && cache.stale == Stale::Refuse;
        if has_expired {
            self.out.decide(DecisionKind::CacheExpires);
        }
        if !self.with_probability(full / u64::from(cache.keys)) || has_expired {
            return None;
        }
        if is_stale && !std::mem::replace(&mut self.state.kept.is_stale, true) {
            self.out.note(ProtocolEvent::Impaired { by: STALE_CACHE });
        }
        // Without the background refresh, a stale hit starts one refresh (stale-while-revalidate).
        if is_stale
            && !self.mesh.layout.refreshes_caches
            && !self
                .state
                .jobs
                .values()
                .any(|it| it.request.origin == WorkOrigin::CacheRevalidation)
        {
            self.start_internal_job(WorkOrigin::CacheRevalidation);
        }
        Some(if is_stale { Answer::Old } else { Answer::Whole })
    }

    /// Updates the cache after a successful response from the dependencies.
    pub(super) fn update_cache(&mut self, origin: WorkOrigin) {
        let Some(cache) = &self.service.spec.keeps else { return };
        let kept = &mut self.state.kept;
        let now = self.out.monotonic();
        // If the entries have expired and the cache may not serve stale ones, discard them all. The
        // cache then refills from empty.
        if now.since(kept.refreshed_at) > cache.fresh && cache.stale == Stale::Refuse {
            kept.entry_count = 0;
            if cache.keys > 2 && !std::mem::replace(&mut kept.is_cold, true) {
                self.out.note(ProtocolEvent::Impaired { by: COLD_CACHE });
            }
        }
        kept.refreshed_at = now;
        if origin.is_request() {
            kept.entry_count = (kept.entry_count + 1).min(cache.keys);
        }
        if kept.entry_count * 2 >= cache.keys && std::mem::take(&mut kept.is_cold) {
            self.out.note(ProtocolEvent::Mended { by: COLD_CACHE });
        }
        if std::mem::take(&mut kept.is_stale) {
            self.out.note(ProtocolEvent::Mended { by: STALE_CACHE });
        }
    }

    /// Revalidates the cache unless the dependencies have responded recently.
    pub(super) fn revalidate_cache(&mut self) {
        let Some(cache) = &self.service.spec.keeps else { return };
        let interval = Span(cache.fresh.0 / REVALIDATIONS_PER_TTL);
        self.arm(Timer::Renew, interval);
        let is_due = self.out.monotonic().since(self.state.kept.refreshed_at).0 * 2 >= interval.0;
        if is_due && self.mesh.layout.refreshes_caches {
            self.start_internal_job(WorkOrigin::CacheRevalidation);
        }
    }
}
