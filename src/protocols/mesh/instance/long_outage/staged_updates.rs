//! A software update that one service publishes and other services download.
//!
//! An instance with a software bug crashes when it loads the update. The update is on its disk by
//! then, so it crashes again at every start, even after the publisher withdraws the update.

use std::collections::BTreeSet;

use super::Control;
use super::RecoveryTimer::{Poll, Release};
use crate::protocols::mesh::instance::Step;
use crate::protocols::mesh::{DiskWrite, Message, Timer};
use crate::sim::event_and_timer_text::CRASH_LOOP;
use crate::sim::{Address, InstanceEvent, Span};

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
        for publisher in
            self.mesh.layout.instances(&updates.from).filter(|_| self.state.is_serving())
        {
            self.out.send(publisher, Message::Control(Control::Poll));
        }
    }

    pub(super) fn on_poll(&mut self, subscriber: Address) {
        let (Some(release), state) = (&self.service.spec.release, &self.state.recovery.rollout)
        else {
            return;
        };
        let subscribers = &self.service.subscribers;
        let sizes = release.stages.iter().map(|stage| {
            (u64::from(stage.as_ppm()) * subscribers.len() as u64).div_ceil(1_000_000) as usize
        });
        let stage = sizes.into_iter().find(|size| state.loaded.len() < *size);
        let is_eligible = stage.is_none_or(|size| subscribers[..size].contains(&subscriber));
        let is_published = state.release == ReleaseState::Published;
        if is_published && is_eligible && !state.loaded.contains(&subscriber) {
            self.out.send(subscriber, Message::Control(Control::Update));
        }
    }

    pub(super) fn load_update(&mut self, publisher: Address) {
        if !self.out.hits_bug() {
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
