//! Applies the settings that a user gives with `--set`, or types after `:` in the lab.
//!
//! A setting is either an override of a scenario's field (see `overrides`), or the state of a
//! switch, such as `checksum=true`. A *switch* is a feature toggle for a fault-tolerance mechanism.
//!
//! A *monitor* is an external health checker, and its *probe* is the kind of check that it makes.

use faultlab_protocols::mechanisms::catalogue::{monitoring, overload};
use faultlab_protocols::mechanisms::{self, Mechanism, setting_id};
use faultlab_protocols::workloads::{MonitorSpec, Probe};
use faultlab_sim::Span;
use faultlab_sim::kernel::faults::disk_writes::FSYNC;
use faultlab_sim::model::work_queue::CAPACITY_LIMIT;

use super::overrides::{self, OverrideError};
use super::setting_path::TokenizedScenario;
use super::{PlannedSwitch, Scenario, build_simulation};
use crate::parse::read_value;
use crate::parse::translate_ron_errors::{Wording, one_of, same_name};

/// The switches that a run has only if its scenario sets them.
const OPTIONAL_SWITCHES: [&str; 2] = [FSYNC, CAPACITY_LIMIT];

/// An override that names a switch.
struct Toggle<'a> {
    text: &'a str,
    switch: &'static str,
    value: &'a str,
}

/// Applies comma-separated `NAME=VALUE` settings to a scenario. A setting can also turn a mechanism
/// switch on or off from the start of the run, as `NAME=true` or `NAME=false`. A scenario field
/// that accepts the same setting takes precedence.
pub fn with_settings(scenario: &Scenario, text: &str) -> Result<Scenario, OverrideError> {
    let error = match overrides::set(scenario, text) {
        Ok(changed) => return Ok(changed),
        Err(error) => error,
    };

    // Not every setting is a valid field override, so separate the switches from the fields. Also
    // recognise the switches that this run lacks, so that the error can say what they need.
    let mut switches = build_simulation::switches(scenario);
    switches.extend(mechanisms::all().filter_map(|mechanism| mechanism.switch));
    switches.extend(OPTIONAL_SWITCHES);
    let mut fields = Vec::new();
    let mut toggles = Vec::new();
    for setting in overrides::settings(text) {
        match Toggle::read(scenario, &switches, setting) {
            Some(toggle) => toggles.push(toggle),
            None => fields.push(setting),
        }
    }
    if toggles.is_empty() {
        return Err(error);
    }

    // The fields come first, because they may supply what a mechanism needs.
    let mut changed = scenario.clone();
    if !fields.is_empty() {
        changed = overrides::set(scenario, &fields.join(","))?;
    }
    for toggle in toggles {
        let setting = toggle.text.trim().to_owned();
        toggle.apply(&mut changed).map_err(|wording| OverrideError { setting, wording })?;
    }
    overrides::check(&changed, text)?;
    Ok(changed)
}

impl<'a> Toggle<'a> {
    /// Parses a setting, unless it names no switch or is meant for a field of the same name.
    fn read(scenario: &Scenario, switches: &[&'static str], text: &'a str) -> Option<Toggle<'a>> {
        let (name, value) = overrides::parts(text).ok()?;
        let switch = switches.iter().find(|known| same_name(known, setting_id(name)))?;
        // A field that accepts the setting takes precedence over the switch.
        if overrides::set(scenario, text).is_ok() {
            return None;
        }
        // A switch takes only `true` or `false`. Leave any other value to a field of the same name,
        // so that the error is about that field.
        let is_boolean = read_value::<bool>(value).is_ok();
        if !is_boolean && TokenizedScenario::new(&scenario.to_ron()).find(name).is_some() {
            return None;
        }
        Some(Toggle { text, switch, value })
    }

    /// Sets the switch from the start of the run, replacing any scheduled changes to it.
    fn apply(&self, scenario: &mut Scenario) -> Result<(), Wording> {
        let Ok(on) = read_value::<bool>(self.value) else {
            let message = format!("`{}` is a switch", self.switch);
            return Err(Wording::new(message, "`true` or `false`"));
        };

        let available = build_simulation::switches(scenario);
        if !available.contains(&self.switch) && !OPTIONAL_SWITCHES.contains(&self.switch) {
            // The switch of a probe becomes available once a monitor uses that probe.
            let probe = match probe_of(self.switch) {
                Some(probe) if !scenario.monitors.is_empty() => probe,
                _ => return Err(self.unavailable_error(scenario, &available)),
            };
            if !on {
                // No monitor uses the probe, so it is off already.
                return Ok(());
            }
            use_probe(&mut scenario.monitors, probe);
        }

        scenario.switches.retain(|planned| planned.switch != self.switch);
        let planned = PlannedSwitch { at: Span::ZERO, switch: self.switch.to_owned(), on };
        scenario.switches.insert(0, planned);
        Ok(())
    }

    /// Says what a run needs in order to have the switch.
    fn unavailable_error(&self, scenario: &Scenario, available: &[&str]) -> Wording {
        let switch = self.switch;
        let is_in =
            |group: &[Mechanism]| group.iter().any(|mechanism| mechanism.switch == Some(switch));
        let needs = |requirement: &str, expected: &str| {
            Wording::new(format!("`{switch}` needs {requirement}"), expected)
        };

        if probe_of(switch) == Some(Probe::Deep) && scenario.is_service_graph() {
            let expected = "`monitors=[(probe: Ping)]` as well or, to take an instance out of \
                            rotation, `SERVICE.health_check.sends_request=true` instead";
            needs("a monitor, which only reports", expected)
        } else if is_in(&monitoring::OBSERVERS) && scenario.monitors.is_empty() {
            needs("a monitor", "`monitors=[(probe: Ping)]` as well")
        } else if is_in(&monitoring::OBSERVERS) {
            needs("a cluster's clients", "a `workload` with `clients`")
        } else if is_in(&overload::LOAD) && scenario.service.is_none() {
            needs("nodes of limited capacity", "`service.time=2ms` as well")
        } else {
            Wording::new(format!("this run has no switch `{switch}`"), one_of(available))
        }
    }
}

/// Returns the kind of health check that a switch controls, if any.
fn probe_of(switch: &str) -> Option<Probe> {
    let probes = [Probe::Deep, Probe::Synthetic, Probe::Anomaly];
    probes.into_iter().find(|probe| probe.switch() == Some(switch))
}

/// Gives the probe to the first monitor that only pings, or else to one more monitor.
fn use_probe(monitors: &mut Vec<MonitorSpec>, probe: Probe) {
    match monitors.iter_mut().find(|monitor| monitor.probe == Probe::Ping) {
        Some(monitor) => monitor.probe = probe,
        None => monitors.push(MonitorSpec { probe, ..monitors[0] }),
    }
}
