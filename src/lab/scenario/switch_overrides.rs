//! The parser of `--set` and of the lab's `:`. It adds mechanism switches, such as `checksum=true`,
//! to the overrides of a scenario's fields.

use super::overrides::{self, OverrideError};
use super::setting_path::TokenizedScenario;
use super::{PlannedSwitch, Scenario, build_simulation};
use crate::lab::parse::translate_ron_errors::{Wording, one_of, same_name};
use crate::mechanisms::catalogue::{monitoring, overload};
use crate::mechanisms::{self, Mechanism, setting_id};
use crate::sim::Span;
use crate::workloads::{MonitorSpec, Probe};

/// An override that names a switch.
struct Toggle<'a> {
    text: &'a str,
    switch: &'static str,
    value: &'a str,
}

/// Applies comma-separated `NAME=VALUE` settings to a scenario. A setting can also turn a mechanism
/// switch on or off from the start of the run, as `NAME=true` or `NAME=false`. A scenario field
/// that accepts the same setting takes precedence.
pub(crate) fn with_settings(scenario: &Scenario, text: &str) -> Result<Scenario, OverrideError> {
    let error = match overrides::set(scenario, text) {
        Ok(changed) => return Ok(changed),
        Err(error) => error,
    };
    let mut switches = build_simulation::switches(scenario);
    switches.extend(mechanisms::all().filter_map(|mechanism| mechanism.switch));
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
    fn read(scenario: &Scenario, switches: &[&'static str], text: &'a str) -> Option<Toggle<'a>> {
        let (name, value) = overrides::parts(text).ok()?;
        let switch = switches.iter().find(|known| same_name(known, setting_id(name)))?;
        let is_field = overrides::set(scenario, text).is_ok()
            || value.parse::<bool>().is_err()
                && TokenizedScenario::new(&scenario.to_ron()).find(name).is_some();
        (!is_field).then_some(Toggle { text, switch, value })
    }

    fn apply(&self, scenario: &mut Scenario) -> Result<(), Wording> {
        let Ok(on) = self.value.parse::<bool>() else {
            let message = format!("`{}` is a switch", self.switch);
            return Err(Wording::new(message, "`true` or `false`"));
        };
        let known = build_simulation::switches(scenario);
        if !known.contains(&self.switch) {
            match probe_of(self.switch) {
                _ if scenario.monitors.is_empty() => return Err(self.missing(scenario, &known)),
                Some(probe) if on => use_probe(&mut scenario.monitors, probe),
                // No monitor uses the probe, so it is off already.
                Some(_) => return Ok(()),
                None => return Err(self.missing(scenario, &known)),
            }
        }
        scenario.switches.retain(|planned| planned.switch != self.switch);
        let planned = PlannedSwitch { at: Span::ZERO, switch: self.switch.to_owned(), on };
        scenario.switches.insert(0, planned);
        Ok(())
    }

    /// Says what a run needs in order to have the switch.
    fn missing(&self, scenario: &Scenario, known: &[&str]) -> Wording {
        let switch = self.switch;
        let is_in = |group: &[Mechanism]| group.iter().any(|one| one.switch == Some(switch));
        let (need, expected) =
            if probe_of(switch) == Some(Probe::Deep) && scenario.services().is_some() {
                (
                    "a monitor, which only reports",
                    "`monitors=[(probe: Ping)]` as well or, to take an instance out of rotation, \
                 `SERVICE.health_check.sends_request=true` instead",
                )
            } else if is_in(&monitoring::OBSERVERS) && scenario.monitors.is_empty() {
                ("a monitor", "`monitors=[(probe: Ping)]` as well")
            } else if is_in(&monitoring::OBSERVERS) {
                ("a cluster's clients", "a `workload` with `clients`")
            } else if is_in(&overload::LOAD) && scenario.service.is_none() {
                ("nodes of limited capacity", "`service.time=2ms` as well")
            } else {
                return Wording::new(format!("this run has no switch `{switch}`"), one_of(known));
            };
        Wording::new(format!("`{switch}` needs {need}"), expected)
    }
}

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
