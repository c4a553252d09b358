//! Finds what the mechanisms of a cluster did in a run, and what saved a run that lacked one.
//!
//! What a mechanism did is counted in the trace. Whether that mattered is found by reruns.

mod measurement;
pub(super) mod services;
#[cfg(test)]
mod tests;
mod wording;

use measurement::{Acts, Run, Worse};

use crate::lab::parse::translate_ron_errors::same_name;
use crate::lab::scenario::build_simulation::{self, journal, world};
use crate::lab::session::scenario_variant::as_written;
use crate::lab::{Change, Scenario, Session, Trial};
use crate::mechanisms::{self, SafetyRole, rules};
use crate::oracles::client_harm::Harm;
use crate::sim::{TraceLevel, TraceSink};

/// The number of other seeds with which a run that lacks a defence is tried.
const OTHER_SEEDS: u64 = 5;

type Switch = &'static str;

const IDEMPOTENCY: Switch = "idempotency";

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
    /// It is on, but has left no record, and the run does not need it.
    Idle(Switch),
    /// It is on, but has left no record, and the run is unsafe whether it is on or off.
    Unavailing(Switch),
    Off(Switch, Saviour),
    /// It is off, and the run is worse for it. The acts are those of a rerun with it.
    Lacking(Switch, Option<Acts>, Worse),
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
    /// The settings that the command line names.
    named: &'a [&'a str],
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

    /// Returns whether the user has singled a mechanism out, and so wants to know what it did.
    fn is_set(&self, switch: Switch) -> bool {
        self.scenario.switches.iter().any(|it| it.switch == switch)
            || self.named.iter().any(|it| same_name(switch, mechanisms::setting_id(it)))
    }

    /// Tells of a mechanism that has acted, or that leaves no record and was needed.
    fn of_present(&self, switch: Switch, is_full: bool) -> Option<Defence> {
        mechanisms::of_switch(switch)?;
        let acts = self.run.acts.get(&switch).cloned();
        let is_set = self.is_set(switch);
        let is_wanted = is_full || is_set;
        // One that records its acts can also work without any, as a signature does by preventing a forgery.
        let may_have_worked = acts.is_some() || is_set || is_of_protocol(switch);
        // What held is beside the point in the short report of a violation.
        if !may_have_worked || !is_wanted && self.run.harm.is_unsafe() {
            return None;
        }
        let rerun = self.rerun(&[(switch, false)], self.session.seed(), TraceLevel::Milestones);
        let without = rerun.as_ref().and_then(|run| run.worse_than(&self.run, switch, is_set));
        if acts.is_none() && without.is_none() {
            let harm = rerun?.harm;
            if harm.is_unsafe() && self.run.harm.is_unsafe() {
                return is_set.then_some(Defence::Unavailing(switch));
            }
            let is_idle = !harm.is_unsafe() && harm.worse_than(&self.run.harm).next().is_none();
            return (is_idle && is_set).then_some(Defence::Idle(switch));
        }
        // Idempotency keys catch a retry in nearly every outage.
        let is_routine = switch == IDEMPOTENCY && without != Some(Worse::Unsafe);
        let is_told = is_wanted || without.is_some() && !is_routine;
        is_told.then_some(Defence::On { switch, acts, without })
    }

    fn of_missing(&self, switch: Switch) -> Option<Defence> {
        let with = self.rerun(&[(switch, true)], self.session.seed(), TraceLevel::Everything)?;
        let Some(worse) = self.run.worse_than(&with, switch, self.is_set(switch)) else {
            // Nothing saved a run that has the kind of harm which the mechanism is there to reduce.
            let has_suffered = self.run.harm.is_unsafe()
                || self.run.hidden_error(switch).is_some()
                || self.run.harm.worse_than(&with.harm).any(|harm| harm != Harm::Slow)
                || !protects_safety(switch) && !self.run.harm.kinds().is_empty();
            return (!has_suffered).then(|| Defence::Off(switch, self.saviour(switch, &with)));
        };
        // The explanation itself names a rule that is off.
        mechanisms::of_switch(switch)?;
        Some(Defence::Lacking(switch, with.acts.get(&switch).cloned(), worse))
    }

    fn saviour(&self, missing: Switch, with: &Run) -> Saviour {
        let own = self.session.seed();
        let suffers = |others: &[(Switch, bool)], seed| {
            let without = self.rerun(others, seed, TraceLevel::Milestones)?;
            without.worse_than(&self.run, missing, self.is_set(missing))?;
            let with =
                self.rerun(&[others, &[(missing, true)]].concat(), seed, TraceLevel::Milestones)?;
            without.worse_than(&with, missing, self.is_set(missing))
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

impl Defence {
    /// Returns the change that this line suggests, if any.
    pub const fn fix(&self) -> Option<Change> {
        match *self {
            Defence::Lacking(switch, ..) => Some(Change::Switch { switch, on: true }),
            _ => None,
        }
    }
}

/// Lists the defences that are worth a line. Unless `is_full`, one that is on must have mattered, or be
/// among the settings that the command line has `named`.
pub(super) fn find(session: &Session, named: &[&str], is_full: bool) -> Vec<Defence> {
    if session.scenario().services().is_some() {
        return Vec::new();
    }
    let scenario = as_written(session);
    let trial = session.trial(session.journal().to_vec(), TraceLevel::Everything);
    let run = Run::of(&scenario, trial, session.clock());
    let mut states = session.scene().switches;
    // The simulator lists some switches only while a fault makes them matter.
    for switch in build_simulation::switches(&scenario) {
        let mut planned = scenario.switches.iter().filter(|it| it.switch == switch);
        if states.iter().all(|it| it.0 != switch) {
            states.extend(planned.next_back().map(|it| (switch, it.on)));
        }
    }
    let search = Search { session, named, scenario, run, states };
    let is_tested = !session.faults().is_empty() || session.scenario().is_scripted();
    let mut found: Vec<_> =
        search.missing().into_iter().filter_map(|it| search.of_missing(it)).collect();

    let on = search.states.iter().filter(|it| it.1).map(|it| it.0);
    let others = search.run.acts.keys().copied().filter(|it| !search.states.contains(&(it, true)));
    for switch in on.chain(others).filter(|it| is_tested || search.is_set(it)) {
        let is_told = |it: &Defence| matches!(it, Defence::Off(_, Saviour::Mechanism(other, ..)) if *other == switch);
        if !found.iter().any(is_told) {
            found.extend(search.of_present(switch, is_full));
        }
    }
    found
}
