//! A software update that one service publishes and other services download.
//!
//! An instance with a software bug crashes when it loads the update. The update is on its disk by
//! then, so it crashes again at every start, even after the publisher withdraws the update.
//!
//! A subscriber sends `Poll` periodically. The publisher replies with `Update` once the rollout has
//! reached that subscriber, which confirms with `Loaded`. A subscriber that crashes never confirms,
//! so a faulty update stalls in its current stage.

use std::collections::BTreeSet;

use faultlab_sim::event_and_timer_text::CRASH_LOOP;
use faultlab_sim::{Address, InstanceEvent, Span};

use super::Control;
use super::RecoveryTimer::{Poll, Release};
use crate::protocols::mesh::instance::Step;
use crate::protocols::mesh::{DiskWrite, Message, ReleaseSpec, Timer};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum ReleaseState {
    #[default]
    Planned,
    Published,
    Withdrawn,
}

/// The progress of an update's rollout, as tracked by the service that publishes it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Rollout {
    pub release: ReleaseState,
    /// The subscribers that have loaded the update and kept running.
    loaded: BTreeSet<Address>,
}

impl Step<'_> {
    pub(super) fn boot_updates(&mut self, stored: ReleaseState) {
        self.state.recovery.rollout.release = stored;
        if let Some(release) = &self.service.spec.release
            && stored == ReleaseState::Planned
        {
            self.arm_unless_past(Timer::Recovery(Release), release.at);
        }
        self.schedule_first_poll();
    }

    pub(super) fn schedule_first_poll(&mut self) {
        if let Some(updates) = &self.service.spec.updates {
            self.out.arm(Timer::Recovery(Poll), Span::ZERO..=updates.interval);
        }
    }

    pub(super) fn publish_update(&mut self) {
        self.state.recovery.rollout.release = ReleaseState::Published;
        self.report_event(InstanceEvent::Published);
    }

    pub(super) fn withdraw_release(&mut self) {
        self.state.recovery.rollout.release = ReleaseState::Withdrawn;
        self.out.disarm(Timer::Recovery(Release));
    }

    pub(super) fn poll_for_update(&mut self) {
        let Some(updates) = &self.service.spec.updates else { return };
        self.arm(Timer::Recovery(Poll), updates.interval);
        if !self.state.is_serving() {
            return;
        }
        for publisher in self.graph.instances(&updates.from) {
            self.out.send(publisher, Message::Control(Control::Poll));
        }
    }

    /// Sends the update to a subscriber that needs it, once the rollout has reached it.
    pub(super) fn on_poll(&mut self, subscriber: Address) {
        let Some(release) = &self.service.spec.release else { return };
        let rollout = &self.state.recovery.rollout;
        if rollout.release == ReleaseState::Published
            && !rollout.loaded.contains(&subscriber)
            && self.is_in_current_stage(release, subscriber)
        {
            self.out.send(subscriber, Message::Control(Control::Update));
        }
    }

    /// Returns whether the current stage of the rollout includes a subscriber. Each stage is a
    /// prefix of the list of subscribers, and ends when that many have loaded the update. After the
    /// last stage, every subscriber is included.
    fn is_in_current_stage(&self, release: &ReleaseSpec, subscriber: Address) -> bool {
        let subscribers = &self.service.subscribers;
        let loaded = self.state.recovery.rollout.loaded.len();
        for fraction in &release.stages {
            // The stage's fraction (in parts per million) of all subscribers, rounded up.
            let millionths = u64::from(fraction.as_ppm()) * subscribers.len() as u64;
            let stage_size = millionths.div_ceil(1_000_000) as usize;
            if loaded < stage_size {
                return subscribers[..stage_size].contains(&subscriber);
            }
        }
        true
    }

    /// Loads the update. If a software bug has been injected, the instance enters a crash loop.
    pub(super) fn load_update(&mut self, publisher: Address) {
        // `activate_bug` returns whether this instance has a bug, and if so records it as the cause
        // of what follows.
        if !self.out.activate_bug() {
            return self.out.send(publisher, Message::Control(Control::Loaded));
        }
        self.set_impaired(CRASH_LOOP, true);
        self.reset_connections();
        self.abandon_work();
        self.out.save(DiskWrite::BadUpdate(true));
    }

    pub(super) fn on_loaded(&mut self, subscriber: Address) {
        self.state.recovery.rollout.loaded.insert(subscriber);
    }
}
