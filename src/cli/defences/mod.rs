//! Finds what the mechanisms of a cluster did in a run, and what saved a run that lacked one.
//!
//! What a mechanism did is counted in the trace. Whether that mattered is found by reruns.

#[cfg(test)]
mod tests;
mod wording;

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use crate::lab::scenario::build_simulation::{journal, world};
use crate::lab::session::scenario_variant::as_written;
use crate::lab::{Change, Scenario, Session, Trial};
use crate::mechanisms::{self, SafetyRole, rules};
use crate::oracles::client_harm::{Harm, HarmLog};
use crate::oracles::errors::repeated_work;
use crate::protocols::message_facts::{MessageFacts, Payload};
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, ClientReport, EventKind, Instant, ProtocolEvent, Record, TraceLevel, TraceSink,
};

/// The number of other seeds with which a run that lacks a defence is tried.
const OTHER_SEEDS: u64 = 5;
/// Fewer additional failures than this may be chance.
const FAILURES_MIN: u64 = 10;

type Switch = &'static str;

const IDEMPOTENCY: Switch = "idempotency";

/// What one mechanism did from the first fault on.
#[derive(Clone, Debug, Default)]
pub(super) struct Acts {
    first: Instant,
    count: u64,
    /// How many of the messages that it acted on carried a write.
    writes: u64,
    by: BTreeSet<Address>,
    against: BTreeSet<Address>,
}

/// How a rerun is worse than the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Worse {
    Violates(&'static str),
    Requests { harm: Harm, from: u64, to: u64 },
}

/// Why a run did not suffer from a missing defence.
#[derive(Debug)]
pub(super) enum Saviour {
    /// Without this other mechanism it suffers, unless the missing one is back.
    Mechanism(Switch, Option<Acts>, Worse),
    /// With this seed it suffers, unless the missing one is back.
    Timing(u64, Worse),
    /// It does not suffer with other seeds either. With the mechanism, this is what it does.
    NotNeeded(Option<Acts>),
}

#[derive(Debug)]
pub(super) enum Defence {
    On {
        switch: Switch,
        acts: Option<Acts>,
        without: Option<Worse>,
    },
    Off(Switch, Saviour),
    /// It is off, and with it no work is repeated. No other line offers a fix for that.
    Lacking(Switch),
}

struct Run {
    harm: HarmLog,
    acts: SmallMap<Switch, Acts>,
    has_repeats: bool,
}

impl Run {
    fn of(scenario: &Scenario, mut trial: Trial, end: Instant) -> Run {
        let mut run = Run { harm: scenario.harm_log(), acts: SmallMap::new(), has_repeats: false };
        let (mut has_fault, mut arrival) = (scenario.faults.is_empty(), None);
        trial.run(end, |record, signals| {
            run.harm.observe(record, signals);
            run.has_repeats |=
                signals.iter().any(|it| it.property() == repeated_work::KIND.property);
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
                acts.count += 1;
                acts.writes +=
                    u64::from(arrival.is_some_and(|it| {
                        MessageFacts::of(&it, None).payload == Some(Payload::Cause)
                    }));
                acts.by.extend(record.who);
                acts.against.insert(against);
            }
            ControlFlow::Continue(())
        });
        run.harm.finalize(end, &trial.oracles().verdicts(end));
        run
    }

    /// Returns the harm that this run has and `other` lacks, as far as `switch` is meant to prevent it.
    fn worse_than(&self, other: &Run, switch: Switch) -> Option<Worse> {
        let known = other.harm.kinds();
        let found = self.harm.kinds().into_iter().find_map(|harm| match harm {
            Harm::Unsafe(property) => {
                (!other.harm.is_unsafe()).then_some(Worse::Violates(property))
            }
            Harm::Stalled(property) => {
                (!known.contains(&harm)).then_some(Worse::Violates(property))
            }
            _ if protects_safety(switch) => None,
            _ => {
                let [from, to] = [other, self].map(|it| it.harm.count(harm));
                (to >= from * 2 + FAILURES_MIN).then_some(Worse::Requests { harm, from, to })
            }
        });
        found.or((switch == IDEMPOTENCY && self.has_repeats && !other.has_repeats)
            .then_some(Worse::Violates(repeated_work::KIND.property)))
    }
}

/// Returns the switch of the mechanism that acts in a record, and whom it acts against.
fn act(record: &Record) -> Option<(Switch, Address)> {
    let (by, against) = match record.what {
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

/// Returns whether a mechanism is part of the protocol, unlike the retries that every client has.
fn is_of_protocol(switch: Switch) -> bool {
    let is_near = Change::Switch { switch, on: false }.distance() == 0 || switch == "read_index";
    is_near && mechanisms::of_switch(switch).is_some()
}

fn protects_safety(switch: Switch) -> bool {
    mechanisms::safety_role(switch) == SafetyRole::Protects
}

fn switches(scenario: &Scenario) -> Vec<(Switch, bool)> {
    world(scenario, 0, &mut TraceSink::new(TraceLevel::Nothing)).scene().switches
}

struct Search<'a> {
    session: &'a Session,
    scenario: Scenario,
    run: Run,
    /// The mechanisms that are on at the end of the run, and those that are off.
    states: Vec<(Switch, bool)>,
}

impl Search<'_> {
    fn rerun(&self, changes: &[(Switch, bool)], seed: u64, keep: TraceLevel) -> Option<Run> {
        let apply = |scenario, &(switch, on): &(Switch, bool)| {
            Change::Switch { switch, on }.apply(&scenario)
        };
        let changed = changes.iter().try_fold(self.scenario.clone(), apply)?;
        Some(Run::of(
            &changed,
            Trial::with(&changed, seed, journal(&changed), keep),
            self.session.clock(),
        ))
    }

    fn is_set(&self, switch: Switch) -> bool {
        self.scenario.switches.iter().any(|it| it.switch == switch)
    }

    /// Tells of a mechanism that has acted, or that leaves no record and was needed.
    fn of_present(&self, switch: Switch, is_full: bool) -> Option<Defence> {
        let acts = self.run.acts.get(&switch).cloned();
        // One that records its acts can also work without any, as a signature does by preventing a forgery.
        let may_be_silent = self.is_set(switch)
            || is_of_protocol(switch) && (is_full || wording::deed(switch).is_none());
        // Idempotency keys catch a retry in nearly every outage.
        let is_routine = switch == IDEMPOTENCY && !self.is_set(switch);
        if acts.is_none() && !(may_be_silent && mechanisms::of_switch(switch).is_some())
            || is_routine && !is_full
        {
            return None;
        }
        let rerun = self.rerun(&[(switch, false)], self.session.seed(), TraceLevel::Milestones);
        let without = rerun.and_then(|it| it.worse_than(&self.run, switch));
        (acts.is_some() && is_full || without.is_some()).then_some(Defence::On {
            switch,
            acts,
            without,
        })
    }

    fn of_missing(&self, switch: Switch) -> Option<Defence> {
        if self.run.harm.is_unsafe() {
            return None;
        }
        let with = self.rerun(&[(switch, true)], self.session.seed(), TraceLevel::Everything)?;
        match self.run.worse_than(&with, switch) {
            Some(worse) => (worse == Worse::Violates(repeated_work::KIND.property))
                .then_some(Defence::Lacking(switch)),
            // Nothing saved a run that has the kind of harm which the mechanism is there to reduce.
            None if switch == IDEMPOTENCY && self.run.has_repeats
                || !protects_safety(switch) && !self.run.harm.kinds().is_empty() =>
            {
                None
            }
            None => Some(Defence::Off(switch, self.saviour(switch, &with))),
        }
    }

    fn saviour(&self, missing: Switch, with: &Run) -> Saviour {
        let own = self.session.seed();
        let suffers = |others: &[(Switch, bool)], seed| {
            let without = self.rerun(others, seed, TraceLevel::Milestones)?;
            without.worse_than(&self.run, missing)?;
            let with =
                self.rerun(&[others, &[(missing, true)]].concat(), seed, TraceLevel::Milestones)?;
            without.worse_than(&with, missing)
        };

        let mut others = self.states.iter().filter(|it| it.1 && is_of_protocol(it.0));
        let mechanism = others.find_map(|&(other, _)| {
            let worse = suffers(&[(other, false)], own)?;
            Some(Saviour::Mechanism(other, self.run.acts.get(&other).cloned(), worse))
        });
        let mut seeds = (1..=OTHER_SEEDS).map(|it| own.wrapping_add(it));
        let timing = || seeds.find_map(|seed| Some(Saviour::Timing(seed, suffers(&[], seed)?)));
        mechanism
            .or_else(timing)
            .unwrap_or_else(|| Saviour::NotNeeded(with.acts.get(&missing).cloned()))
    }

    /// Lists the mechanisms and rules that the scenario has turned off.
    fn missing(&self) -> Vec<Switch> {
        let usual = Scenario {
            protocol: (self.scenario.protocol.entry().make)(),
            switches: Vec::new(),
            faults: Vec::new(),
            expect: Vec::new(),
            ..self.scenario.clone()
        };
        let defaults = if usual.check().is_ok() { switches(&usual) } else { Vec::new() };
        let off = self.states.iter().filter(|it| !it.1).map(|it| it.0);
        off.filter(|it| self.is_set(it) || defaults.contains(&(it, true)))
            .filter(|it| mechanisms::of_switch(it).is_some() || rules::describe(it).is_some())
            .filter(|it| !matches!(mechanisms::safety_role(it), SafetyRole::Weakens(_)))
            .collect()
    }
}

/// Lists the defences that are worth a line. Unless `is_full`, one that is on must have mattered.
pub(super) fn find(session: &Session, is_full: bool) -> Vec<Defence> {
    if session.scenario().services().is_some() {
        return Vec::new();
    }
    let scenario = as_written(session);
    let trial = session.trial(session.journal().to_vec(), TraceLevel::Everything);
    let run = Run::of(&scenario, trial, session.clock());
    let search = Search { session, scenario, run, states: session.scene().switches };
    let is_tested = !session.faults().is_empty() || session.scenario().is_scripted();
    let mut found: Vec<_> =
        search.missing().into_iter().filter_map(|it| search.of_missing(it)).collect();
    // What held is beside the point in the short report of a violation.
    if !is_tested || !is_full && search.run.harm.is_unsafe() {
        return found;
    }
    let on = search.states.iter().filter(|it| it.1).map(|it| it.0);
    let others = search.run.acts.keys().copied().filter(|it| !search.states.contains(&(it, true)));
    for switch in on.chain(others) {
        let is_told = |it: &Defence| matches!(it, Defence::Off(_, Saviour::Mechanism(other, ..)) if *other == switch);
        if !found.iter().any(is_told) {
            found.extend(search.of_present(switch, is_full));
        }
    }
    found
}
