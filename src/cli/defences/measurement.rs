//! What the mechanisms of a cluster did in one run, and how its harm compares with another's.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use super::{IDEMPOTENCY, Switch, protects_safety};
use crate::cli::protective_defaults::FAILURES_MIN;
use crate::lab::{Scenario, Trial};
use crate::mechanisms;
use crate::oracles::Signal;
use crate::oracles::client_harm::{Harm, HarmLog};
use crate::oracles::errors::{false_suspicion, repeated_work};
use crate::oracles::state::ground_truth::Member;
use crate::protocols::message_facts::{MessageFacts, Payload};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, ClientReport, EventKind, Instant, ProtocolEvent, Record};

/// What one mechanism did from the first fault on.
#[derive(Clone, Debug, Default)]
pub(in crate::cli) struct Acts {
    pub first: Instant,
    pub count: u64,
    /// How many of the messages that it acted on carried a write.
    pub writes: u64,
    pub by: BTreeSet<Address>,
    pub against: BTreeSet<Address>,
}

/// How one run is worse than another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Worse {
    Unsafe,
    /// It has a stall or an internal error with this property.
    Reports(&'static str),
    Requests {
        harm: Harm,
        from: u64,
        to: u64,
    },
    /// At its end, a member still takes a running one for dead.
    StaysSplit,
}

pub(super) struct Run {
    pub harm: HarmLog,
    pub acts: SmallMap<Switch, Acts>,
    /// The properties of all its findings.
    reported: BTreeSet<&'static str>,
    /// Each member with one that it takes for dead, if both are running at the end.
    false_deaths: BTreeSet<[Address; 2]>,
}

impl Run {
    pub fn of(scenario: &Scenario, mut trial: Trial, end: Instant) -> Run {
        let (acts, reported, false_deaths) = Default::default();
        let mut run = Run { harm: scenario.harm_log(), acts, reported, false_deaths };
        let (mut has_fault, mut arrival) = (scenario.faults.is_empty(), None);
        trial.run(end, |record, signals| {
            run.harm.observe(record, signals);
            run.reported.extend(signals.iter().map(Signal::property));
            run.observe_membership(record);
            match record.what {
                EventKind::Pulled { .. } => has_fault = true,
                EventKind::Delivered { detail, .. } => arrival = Some(detail),
                _ => {}
            }
            if let Some((switch, against)) = act(record).filter(|_| has_fault) {
                let acts = run
                    .acts
                    .entry(switch)
                    .or_insert_with(|| Acts { first: record.at, ..Acts::default() });
                let payload = arrival.and_then(|it| MessageFacts::of(&it, None).payload);
                acts.count += 1;
                acts.writes += u64::from(payload == Some(Payload::Cause));
                acts.by.extend(record.who);
                acts.against.insert(against);
            }
            ControlFlow::Continue(())
        });
        run.harm.finalize(end, &trial.oracles().verdicts(end));
        let is_running =
            |node: &Address| trial.oracles().truth().member(*node).is_some_and(Member::lives);
        run.false_deaths.retain(|pair| pair.iter().all(is_running));
        run
    }

    fn observe_membership(&mut self, record: &Record) {
        let Some(who) = record.who else { return };
        match record.what {
            EventKind::Noted(ProtocolEvent::Buries(other)) => {
                self.false_deaths.insert([who, other]);
            }
            EventKind::Noted(ProtocolEvent::Trusts(other) | ProtocolEvent::Suspects(other)) => {
                self.false_deaths.remove(&[who, other]);
            }
            EventKind::Booted => self.false_deaths.retain(|it| it[0] != who),
            _ => {}
        }
    }

    /// Returns the error that `switch` is meant to prevent and no client need notice, if the run has it.
    pub fn hidden_error(&self, switch: Switch) -> Option<Worse> {
        let property = match switch {
            IDEMPOTENCY => repeated_work::KIND.property,
            "monotonic_clock" | "inbox_first" => false_suspicion::KIND.property,
            "reconnect" => return (!self.false_deaths.is_empty()).then_some(Worse::StaysSplit),
            _ => return None,
        };
        self.reported.contains(property).then_some(Worse::Reports(property))
    }

    /// Returns the harm that this run has and `other` lacks, as far as `switch` is meant to prevent it.
    pub fn worse_than(&self, other: &Run, switch: Switch, is_asked: bool) -> Option<Worse> {
        let needs_margin = !is_asked && !other.harm.kinds().is_empty();
        let found = self.harm.worse_than(&other.harm).find_map(|harm| match harm {
            // A mechanism that only changes the timing hides a violation by chance.
            Harm::Unsafe(_) => {
                (protects_safety(switch) && !other.harm.is_unsafe()).then_some(Worse::Unsafe)
            }
            Harm::Stalled(property) => Some(Worse::Reports(property)),
            _ if protects_safety(switch) => None,
            _ => {
                // These include the failed requests, so a run is not worse for serving them late.
                let [before, after] =
                    [other, self].map(|it| it.harm.amount(harm, HarmLog::WHOLE_RUN));
                let [from, to] = [other, self].map(|it| it.harm.count_ended(harm));
                let margin = if needs_margin { before / 2 + FAILURES_MIN } else { 0 };
                let is_clear = harm.is_worse(before, after, margin);
                (is_clear && to > from).then_some(Worse::Requests { harm, from, to })
            }
        });
        found.or(self.hidden_error(switch).filter(|_| other.hidden_error(switch).is_none()))
    }
}

/// Returns the switch of the mechanism that acts in a record, and whom it acts against.
fn act(record: &Record) -> Option<(Switch, Address)> {
    let (by, against) = match record.what {
        // The voters record their refusals too, which would count one election several times.
        EventKind::Noted(ProtocolEvent::Contained { by: "pre-vote", from })
            if record.who != Some(from) =>
        {
            return None;
        }
        EventKind::Noted(ProtocolEvent::Contained { by, from }) => (by, from),
        EventKind::Client(ClientReport::Avoided { by, node, .. }) => (by, node),
        EventKind::Client(ClientReport::Spared { by, call }) => (by, call.client),
        EventKind::Client(ClientReport::Judged { node, healthy: false, by }) => {
            (mechanisms::catalogue::monitoring::of_probe(by)?, node)
        }
        _ => return None,
    };
    Some((mechanisms::find(by)?.switch?, against))
}
