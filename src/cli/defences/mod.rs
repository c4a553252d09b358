//! Finds what the mechanisms of a cluster did in a run, and what saved a run that lacked one.
//!
//! A *defence* is a fault-tolerance mechanism, such as fencing, which a *switch* turns on or off.
//! What it did is counted in the trace. Whether that mattered is found by a rerun with its switch
//! flipped. `services` does the same for a service graph.
//!
//! `find` returns one `Defence` for each line of the report, in two steps:
//!
//! 1. Each defence that is off is turned on in a rerun. If the rerun is no better, further reruns
//!    look for the reason: another mechanism, or lucky timing.
//! 2. Each defence that is on is turned off in a rerun, to see whether the run gets worse.

mod measurement;
pub(super) mod services;
#[cfg(test)]
mod tests;
mod wording;

use faultlab_lab::parse::translate_ron_errors::same_name;
use faultlab_lab::scenario::build_simulation::{self, journal, world};
use faultlab_lab::session::scenario_variant::as_written;
use faultlab_lab::{Change, Scenario, Session, Trial};
use faultlab_protocols::mechanisms::{self, SafetyRole, rules};
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_sim::{TraceLevel, TraceSink};
use measurement::{Activity, Regression, Run};

/// The number of other seeds with which a run that lacks a defence is tried.
const OTHER_SEEDS: u64 = 5;

/// The name of a mechanism's switch, such as `fencing`.
type Switch = &'static str;

const IDEMPOTENCY: Switch = "idempotency";

/// What the report has to say about one mechanism.
#[derive(Debug)]
pub(super) enum Defence {
    /// It is on, and it acted or the run is worse `without` it.
    On { switch: Switch, activity: Option<Activity>, without: Option<Regression> },
    /// It is on, but the trace shows no action of it, and the run does not need it.
    Idle(Switch),
    /// It is on, but the trace shows no action of it, and the run is unsafe with and without it.
    Ineffective(Switch),
    /// It is off, but the run is no worse for it.
    Off(Switch, WhyUnharmed),
    /// It is off, and the run is worse for it. The activity comes from a rerun with the defence on.
    Lacking(Switch, Option<Activity>, Regression),
}

/// Why a run did not suffer from a missing defence.
#[derive(Debug)]
pub(super) enum WhyUnharmed {
    /// Another mechanism made up for it. The run is worse if both are off.
    Mechanism(Switch, Option<Activity>, Regression),
    /// The timing was favourable. With this other seed, the run is worse without the defence.
    Timing(u64, Regression),
    /// Other seeds do not need the defence either. The activity comes from a rerun with it on.
    NotNeeded(Option<Activity>),
}

impl Defence {
    /// Returns the change that this line suggests, if any.
    pub(crate) const fn fix(&self) -> Option<Change> {
        match *self {
            Defence::Lacking(switch, ..) => Some(Change::Switch { switch, on: true }),
            _ => None,
        }
    }

    /// Returns whether this line credits `switch` with making up for a missing defence.
    fn credits(&self, switch: Switch) -> bool {
        matches!(self, Defence::Off(_, WhyUnharmed::Mechanism(other, ..)) if *other == switch)
    }
}

/// Lists the defences that are worth a line. Unless `is_full`, one that is on must have mattered,
/// or be among the settings that the command line has `overridden`.
pub(super) fn find(session: &Session, overridden: &[&str], is_full: bool) -> Vec<Defence> {
    if session.scenario().services().is_some() {
        return Vec::new();
    }
    let search = Search::new(session, overridden);
    let mut defences: Vec<Defence> =
        search.missing().into_iter().filter_map(|switch| search.assess_missing(switch)).collect();

    // Without faults, mention only the defences that the user has set. Skip one that a line already
    // credits.
    let has_faults = !session.faults().is_empty() || session.scenario().is_scripted();
    for switch in search.present() {
        let is_relevant = has_faults || search.is_requested(switch);
        let is_credited = defences.iter().any(|defence| defence.credits(switch));
        if is_relevant && !is_credited {
            defences.extend(search.assess_present(switch, is_full));
        }
    }
    defences
}

/// A run, and what is needed to rerun it with other switches.
struct Search<'a> {
    session: &'a Session,
    /// The names of the settings that `--set` overrides.
    overridden: &'a [&'a str],
    scenario: Scenario,
    run: Run,
    /// Whether each switch is on at the end of the run.
    states: Vec<(Switch, bool)>,
}

impl<'a> Search<'a> {
    fn new(session: &'a Session, overridden: &'a [&'a str]) -> Search<'a> {
        let scenario = as_written(session);
        let trial = session.trial(session.journal().to_vec(), TraceLevel::Everything);
        let run = Run::of(&scenario, trial, session.clock());
        let states = final_switch_states(session, &scenario);
        Search { session, overridden, scenario, run, states }
    }

    /// Lists the switches that are off, although they are on by default or the user has set them.
    /// Each controls a mechanism or a *rule*, which is a step of the protocol itself. Leaves out a
    /// switch that would weaken a guarantee if it were on.
    fn missing(&self) -> Vec<Switch> {
        let defaults = default_switch_states(&self.scenario);
        let mut missing = Vec::new();
        for &(switch, is_on) in &self.states {
            let is_on_by_default = defaults.contains(&(switch, true));
            let was_turned_off = !is_on && (is_on_by_default || self.is_requested(switch));
            let is_mechanism_or_rule = is_mechanism(switch) || rules::describe(switch).is_some();
            let weakens_safety = matches!(mechanisms::safety_role(switch), SafetyRole::Weakens(_));
            if was_turned_off && is_mechanism_or_rule && !weakens_safety {
                missing.push(switch);
            }
        }
        missing
    }

    /// Lists the switches that are on at the end of the run, and then any others that acted.
    fn present(&self) -> Vec<Switch> {
        let mut switches: Vec<Switch> = self.enabled().collect();
        for &switch in self.run.activity.keys() {
            if !switches.contains(&switch) {
                switches.push(switch);
            }
        }
        switches
    }

    fn enabled(&self) -> impl Iterator<Item = Switch> {
        self.states.iter().filter(|(_, is_on)| *is_on).map(|(switch, _)| *switch)
    }

    /// Returns whether the scenario or the command line sets a switch. If so, the user wants to
    /// know what the mechanism did.
    fn is_requested(&self, switch: Switch) -> bool {
        self.scenario.switches.iter().any(|planned| planned.switch == switch)
            || self.overridden.iter().any(|name| same_name(switch, mechanisms::setting_id(name)))
    }

    /// Reruns without a mechanism that is on. Returns `None` if it is not worth a line.
    fn assess_present(&self, switch: Switch, is_full: bool) -> Option<Defence> {
        if !is_mechanism(switch) {
            return None;
        }
        if self.is_requested(switch) {
            self.assess_requested(switch)
        } else {
            self.assess_unrequested(switch, is_full)
        }
    }

    /// Assesses a mechanism that is on, and that the user wants to know about even if it did
    /// nothing.
    fn assess_requested(&self, switch: Switch) -> Option<Defence> {
        let activity = self.run.activity.get(&switch).cloned();
        let rerun = self.rerun_without(switch);
        let is_requested = true;
        let without =
            rerun.as_ref().and_then(|rerun| rerun.worse_than(&self.run, switch, is_requested));
        if activity.is_none() && without.is_none() {
            return self.assess_inactive(switch, &rerun?);
        }
        Some(Defence::On { switch, activity, without })
    }

    /// Assesses a mechanism that is on, and that the user has not asked about.
    fn assess_unrequested(&self, switch: Switch, is_full: bool) -> Option<Defence> {
        let activity = self.run.activity.get(&switch).cloned();
        // A part of the protocol can work without a trace record, as a signature does by preventing
        // a forgery.
        let may_have_worked = activity.is_some() || is_part_of_protocol(switch);
        if !may_have_worked {
            return None;
        }
        // The short report of a safety violation leaves out the defences that worked.
        if !is_full && self.run.harm.is_unsafe() {
            return None;
        }

        let is_requested = false;
        let rerun = self.rerun_without(switch);
        let without = rerun.and_then(|rerun| rerun.worse_than(&self.run, switch, is_requested));
        let is_worth_a_line = if is_full {
            activity.is_some() || without.is_some()
        } else if switch == IDEMPOTENCY {
            // Idempotency keys catch a retry in nearly every outage, so that alone is not news.
            without == Some(Regression::Unsafe)
        } else {
            without.is_some()
        };
        is_worth_a_line.then_some(Defence::On { switch, activity, without })
    }

    fn rerun_without(&self, switch: Switch) -> Option<Run> {
        self.rerun(&[(switch, false)], self.session.seed(), TraceLevel::Milestones)
    }

    /// Classifies a mechanism that is on, but has no action in the trace and prevented none of
    /// the harm that it is meant for. `without` is the rerun with it off. Returns `None` if the
    /// rerun is worse in some other way, since the mechanism is then neither idle nor ineffective.
    fn assess_inactive(&self, switch: Switch, without: &Run) -> Option<Defence> {
        if without.harm.is_unsafe() {
            return self.run.harm.is_unsafe().then_some(Defence::Ineffective(switch));
        }
        let is_no_worse = without.harm.worse_than(&self.run.harm).next().is_none();
        is_no_worse.then_some(Defence::Idle(switch))
    }

    /// Reruns with a mechanism or rule that is off. Returns `None` if it is not worth a line.
    fn assess_missing(&self, switch: Switch) -> Option<Defence> {
        let with = self.rerun(&[(switch, true)], self.session.seed(), TraceLevel::Everything)?;
        if let Some(regression) = self.run.worse_than(&with, switch, self.is_requested(switch)) {
            // A rule that is off needs no line, because the explanation already names it.
            if !is_mechanism(switch) {
                return None;
            }
            let activity = with.activity.get(&switch).cloned();
            return Some(Defence::Lacking(switch, activity, regression));
        }

        // The defence would not clearly have helped. The line would say why the run was unharmed,
        // which is false if it was harmed.
        if self.has_suffered(switch, &with) {
            return None;
        }
        Some(Defence::Off(switch, self.why_unharmed(switch, &with)))
    }

    /// Returns whether the run suffered too much to be described as unharmed without the `missing`
    /// defence. `with` is the rerun that has the defence.
    fn has_suffered(&self, missing: Switch, with: &Run) -> bool {
        let harm = &self.run.harm;
        if harm.is_unsafe() {
            return true;
        }
        // For example, a write was applied twice while idempotency keys were off.
        if self.run.hidden_error(missing).is_some() {
            return true;
        }
        // The rerun with the defence is better in more than latency.
        if harm.worse_than(&with.harm).any(|kind| kind != Harm::Slow) {
            return true;
        }
        // Failed or slow requests are no concern of a safety mechanism, such as fencing.
        if protects_safety(missing) {
            return false;
        }
        !harm.kinds().is_empty()
    }

    /// Searches for a run that does need the `missing` defence: first by turning off each other
    /// mechanism, and then with other seeds. `with` is the rerun that has the defence.
    fn why_unharmed(&self, missing: Switch, with: &Run) -> WhyUnharmed {
        let seed = self.session.seed();
        for other in self.enabled().filter(|other| is_part_of_protocol(other)) {
            if let Some(regression) = self.harm_prevented_by(missing, &[(other, false)], seed) {
                let activity = self.run.activity.get(&other).cloned();
                return WhyUnharmed::Mechanism(other, activity, regression);
            }
        }
        for offset in 1..=OTHER_SEEDS {
            let other_seed = seed.wrapping_add(offset);
            if let Some(regression) = self.harm_prevented_by(missing, &[], other_seed) {
                return WhyUnharmed::Timing(other_seed, regression);
            }
        }
        WhyUnharmed::NotNeeded(with.activity.get(&missing).cloned())
    }

    /// Reruns with `changes` and `seed`. If that is worse than the original run, returns the harm
    /// that the `missing` defence would prevent there.
    fn harm_prevented_by(
        &self,
        missing: Switch,
        changes: &[(Switch, bool)],
        seed: u64,
    ) -> Option<Regression> {
        let is_requested = self.is_requested(missing);
        let without = self.rerun(changes, seed, TraceLevel::Milestones)?;
        let is_worse_than_original = without.worse_than(&self.run, missing, is_requested).is_some();
        if !is_worse_than_original {
            return None;
        }

        let changes_and_defence = [changes, &[(missing, true)]].concat();
        let with = self.rerun(&changes_and_defence, seed, TraceLevel::Milestones)?;
        without.worse_than(&with, missing, is_requested)
    }

    /// Reruns the scenario with some switches set. Returns `None` if one of them cannot be set.
    fn rerun(&self, changes: &[(Switch, bool)], seed: u64, level: TraceLevel) -> Option<Run> {
        let mut scenario = self.scenario.clone();
        for &(switch, on) in changes {
            scenario = Change::Switch { switch, on }.apply(&scenario)?;
        }
        let trial = Trial::with(&scenario, seed, journal(&scenario), level);
        Some(Run::of(&scenario, trial, self.session.clock()))
    }
}

/// Returns each switch, and whether it is on at the end of the run.
fn final_switch_states(session: &Session, scenario: &Scenario) -> Vec<(Switch, bool)> {
    let mut states = session.snapshot().switches;
    // The simulator lists some switches only while a fault makes them matter. Take the state of
    // those from the scenario's last setting.
    for switch in build_simulation::switches(scenario) {
        let is_listed = states.iter().any(|(listed, _)| *listed == switch);
        let last_setting = scenario.switches.iter().rfind(|planned| planned.switch == switch);
        if !is_listed && let Some(setting) = last_setting {
            states.push((switch, setting.on));
        }
    }
    states
}

/// Returns the switches as they would be with the protocol's default settings, or none if those
/// settings make the scenario invalid.
fn default_switch_states(scenario: &Scenario) -> Vec<(Switch, bool)> {
    let with_defaults = Scenario {
        protocol: (scenario.protocol.entry().make)(),
        switches: Vec::new(),
        faults: Vec::new(),
        expect: Vec::new(),
        ..scenario.clone()
    };
    if with_defaults.check().is_err() {
        return Vec::new();
    }
    world(&with_defaults, 0, &mut TraceSink::new(TraceLevel::Nothing)).scene().switches
}

fn is_mechanism(switch: Switch) -> bool {
    mechanisms::of_switch(switch).is_some()
}

/// Returns whether a mechanism is part of the protocol, unlike the retries that every client has.
fn is_part_of_protocol(switch: Switch) -> bool {
    // The distance from the protocol's core logic is 0 unless the mechanism is catalogued under
    // clients, overload, data integrity or monitoring. `read_index` is catalogued under clients,
    // but is part of the protocol.
    let is_core_logic = Change::Switch { switch, on: false }.distance() == 0;
    (is_core_logic || switch == "read_index") && is_mechanism(switch)
}

fn protects_safety(switch: Switch) -> bool {
    mechanisms::safety_role(switch) == SafetyRole::Protects
}
