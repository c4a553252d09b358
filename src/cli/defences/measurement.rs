//! What the mechanisms of a cluster did in one run, and how its harm compares with another's.
//!
//! A mechanism, such as fencing, is named by the switch that turns it on. The trace has a record
//! for each time that it acts, for example by refusing a message.
//!
//! A run's *harm* is what its clients suffered: a safety violation, a stall, or failed, partial or
//! slow requests. A *hidden error* is an internal one that clients may never notice, such as a
//! write that was applied twice.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use faultlab_lab::{Scenario, Trial};
use faultlab_protocols::mechanisms;
use faultlab_protocols::oracles::Signal;
use faultlab_protocols::oracles::client_harm::{Harm, HarmLog};
use faultlab_protocols::oracles::errors::{false_suspicion, repeated_work};
use faultlab_protocols::oracles::state::ground_truth::Member;
use faultlab_protocols::protocols::message_facts::{MessageFacts, Payload};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, ClientReport, EventKind, Instant, MessageSummary, ProtocolEvent, Record,
};

use super::{IDEMPOTENCY, Switch, protects_safety};
use crate::cli::protective_defaults::FAILURES_MIN;

/// What one mechanism did from the first fault on.
#[derive(Clone, Debug, Default)]
pub(in crate::cli) struct Activity {
    /// When it first acted.
    pub first: Instant,
    /// How often it acted.
    pub count: u64,
    /// How many of the messages that it acted on carried a write.
    pub writes: u64,
    /// The nodes and clients on which it ran.
    pub actors: BTreeSet<Address>,
    /// The nodes and clients that it acted against, such as the senders of refused messages.
    pub targets: BTreeSet<Address>,
}

/// How one run is worse than another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Regression {
    /// Only the worse run violates a safety property.
    Unsafe,
    /// The worse run has a stall or an internal error, of the property with this name.
    Reports(&'static str),
    /// The number of requests with this harm rises.
    Requests { harm: Harm, from: u64, to: u64 },
    /// At the end of the worse run, a member still considers a running member dead.
    StaysSplit,
}

/// The measurements of one run.
pub(super) struct Run {
    pub harm: HarmLog,
    pub activity: SmallMap<Switch, Activity>,
    /// The properties of all its findings.
    reported: BTreeSet<&'static str>,
    /// Pairs of a member and a peer that it has declared dead, although both are running at the
    /// end.
    false_deaths: BTreeSet<[Address; 2]>,
}

/// One action of a mechanism.
struct Intervention {
    switch: Switch,
    target: Address,
}

impl Run {
    /// Runs `trial` until `end`, and measures it.
    pub(crate) fn of(scenario: &Scenario, mut trial: Trial, end: Instant) -> Run {
        let mut run = Run {
            harm: scenario.harm_log(),
            activity: SmallMap::new(),
            reported: BTreeSet::new(),
            false_deaths: BTreeSet::new(),
        };

        // Activity counts from the first fault on, or from the start if no fault is planned.
        let mut is_counting = scenario.faults.is_empty();
        let mut last_delivery = None;
        trial.run(end, |record, signals| {
            run.harm.observe(record, signals);
            run.reported.extend(signals.iter().map(Signal::property));
            run.observe_membership(record);
            match record.what {
                // A fault took effect.
                EventKind::PrimitiveApplied { .. } => is_counting = true,
                EventKind::Delivered { detail, .. } => last_delivery = Some(detail),
                _ => {}
            }
            if is_counting {
                run.observe_activity(record, last_delivery.as_ref());
            }
            ControlFlow::Continue(())
        });

        run.harm.finalize(end, &trial.oracles().verdicts(end));
        let cluster = trial.oracles().truth();
        let is_running = |node| cluster.member(node).is_some_and(Member::is_alive);
        run.false_deaths.retain(|&[member, peer]| is_running(member) && is_running(peer));
        run
    }

    /// Tracks which members have declared which peers dead.
    fn observe_membership(&mut self, record: &Record) {
        let Some(member) = record.who else { return };
        match record.what {
            // The member declared the peer dead.
            EventKind::Noted(ProtocolEvent::DeclaredDead(peer)) => {
                self.false_deaths.insert([member, peer]);
            }
            EventKind::Noted(ProtocolEvent::Trusts(peer) | ProtocolEvent::Suspects(peer)) => {
                self.false_deaths.remove(&[member, peer]);
            }
            // A member that restarts forgets its declarations.
            EventKind::Booted => self.false_deaths.retain(|&[declarer, _]| declarer != member),
            _ => {}
        }
    }

    /// Counts the action of a mechanism in `record`, if any, as a reaction to `last_delivery`.
    fn observe_activity(&mut self, record: &Record, last_delivery: Option<&MessageSummary>) {
        let Some(Intervention { switch, target }) = intervention(record) else { return };
        let activity = self
            .activity
            .entry(switch)
            .or_insert_with(|| Activity { first: record.at, ..Activity::default() });

        activity.count += 1;
        let payload = last_delivery.and_then(|message| MessageFacts::of(message, None).payload);
        // `Payload::Cause` marks a message that passes on a client's write.
        let carries_write = payload == Some(Payload::Cause);
        if carries_write {
            activity.writes += 1;
        }
        activity.actors.extend(record.who);
        activity.targets.insert(target);
    }

    /// Returns the hidden error that `switch` is meant to prevent, if this run has it.
    pub(crate) fn hidden_error(&self, switch: Switch) -> Option<Regression> {
        let property = match switch {
            IDEMPOTENCY => repeated_work::KIND.property,
            "monotonic_clock" | "inbox_first" => false_suspicion::KIND.property,
            "reconnect" if !self.false_deaths.is_empty() => return Some(Regression::StaysSplit),
            _ => return None,
        };
        self.reported.contains(property).then_some(Regression::Reports(property))
    }

    /// Returns a harm that this run has and `other` lacks, of a kind that `switch` is meant to
    /// prevent.
    ///
    /// If `other` is harmed too, a rise in bad requests must be large, unless the user has asked
    /// about the mechanism (`is_requested`).
    pub(crate) fn worse_than(
        &self,
        other: &Run,
        switch: Switch,
        is_requested: bool,
    ) -> Option<Regression> {
        let needs_margin = !is_requested && !other.harm.kinds().is_empty();
        let regression = self
            .harm
            .worse_than(&other.harm)
            .find_map(|harm| self.relevant_regression(other, harm, switch, needs_margin));
        if regression.is_some() {
            return regression;
        }

        // Clients saw no relevant difference, so look for a hidden error that only this run has.
        if other.hidden_error(switch).is_some() { None } else { self.hidden_error(switch) }
    }

    /// Describes a `harm` in which this run is worse than `other`, if `switch` is meant to prevent
    /// it.
    fn relevant_regression(
        &self,
        other: &Run,
        harm: Harm,
        switch: Switch,
        needs_margin: bool,
    ) -> Option<Regression> {
        let is_safety_mechanism = protects_safety(switch);
        match harm {
            // A mechanism that is not meant for safety only changes the timing, and so avoids a
            // violation by chance.
            Harm::Unsafe(_) => {
                (is_safety_mechanism && !other.harm.is_unsafe()).then_some(Regression::Unsafe)
            }
            Harm::Stalled(property) => Some(Regression::Reports(property)),
            // The remaining harms are failed, partial and slow requests, which a safety mechanism
            // is not meant to prevent.
            _ if is_safety_mechanism => None,
            _ => self.request_regression(other, harm, needs_margin),
        }
    }

    /// Returns the rise in requests with `harm` from `other` to this run, if it is clear.
    fn request_regression(
        &self,
        other: &Run,
        harm: Harm,
        needs_margin: bool,
    ) -> Option<Regression> {
        // An amount of slow or partial requests includes the failed ones. So a run does not count
        // as worse for serving late a request that `other` failed.
        let other_amount = other.harm.amount(harm, HarmLog::WHOLE_RUN);
        let amount = self.harm.amount(harm, HarmLog::WHOLE_RUN);
        // With a margin, the rise must be at least half of the other amount, plus a fixed minimum.
        let margin = if needs_margin { other_amount / 2 + FAILURES_MIN } else { 0 };
        let is_clear = harm.is_worse(other_amount, amount, margin);

        // The report quotes these counts, so they must rise too.
        let from = other.harm.count_ended(harm);
        let to = self.harm.count_ended(harm);
        (is_clear && to > from).then_some(Regression::Requests { harm, from, to })
    }
}

/// Returns the action of a mechanism that a record shows, if any.
fn intervention(record: &Record) -> Option<Intervention> {
    let (mechanism, target) = match record.what {
        // Count a failed pre-vote only at the candidate. The voters record their refusals too,
        // which would count one election several times.
        EventKind::Noted(ProtocolEvent::Contained { by: "pre-vote", from })
            if record.who != Some(from) =>
        {
            return None;
        }
        // In these events, `by` names the mechanism that acted.
        EventKind::Noted(ProtocolEvent::Contained { by, from }) => (by, from),
        EventKind::Client(ClientReport::Avoided { by, node, .. }) => (by, node),
        EventKind::Client(ClientReport::Suppressed { by, call }) => (by, call.client),
        // A monitor's probe found the node unhealthy.
        EventKind::Client(ClientReport::HealthChanged { node, healthy: false, by: probe }) => {
            (mechanisms::catalogue::monitoring::of_probe(probe)?, node)
        }
        _ => return None,
    };
    Some(Intervention { switch: mechanisms::find(mechanism)?.switch?, target })
}
