//! The settings of a run with their present values, under the names that `--set` accepts.
//!
//! They are found by writing the scenario as RON and walking through its tokens, so a value is
//! identified by the index of its first token. A nested field gets a dotted name, such as
//! `network.latency`. *Switches*, which turn mechanisms on and off, are added after the fields.

use faultlab_protocols::mechanisms::setting_id;
use faultlab_sim::{Address, Span};
use itertools::Itertools;

use crate::parse::former_names;
use crate::parse::translate_ron_errors::{Wording, same_name};
use crate::scenario::setting_path::{DEPENDENCIES, NamedValue, TokenizedScenario};
use crate::scenario::switch_overrides::with_settings;
use crate::scenario::{build_simulation, overrides};
use crate::session::same_targets::for_rerun;
use crate::{Scenario, Session};

/// The sizes that default to a majority of the nodes.
const QUORUMS: [&str; 4] = ["read", "write", "prepare_quorum", "accept_quorum"];
/// In an incident (a model of a real outage), each simulated second stands for a minute.
const INCIDENT_TIME_SCALE: u64 = 60;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    pub name: String,
    /// The value as `--set` takes it.
    pub value: String,
    /// The index of the value's first token in the scenario's text. A switch is not in that text.
    token: Option<usize>,
}

#[derive(Debug)]
pub struct Settings {
    /// The run's scenario, with the user's commands as scheduled faults and switches.
    scenario: Scenario,
    pub all: Vec<Setting>,
}

impl Setting {
    /// Returns whether the setting names the nodes of a fault.
    pub fn is_target(&self) -> bool {
        [".node", ".nodes", ".isolate"].iter().any(|field| self.name.ends_with(field))
    }

    /// Returns the value, or what it means to have none.
    pub fn shown(&self) -> &str {
        match self.value.as_str() {
            "None" if QUORUMS.contains(&self.name.as_str()) => "a majority",
            "None" => "not set",
            value => value,
        }
    }
}

impl Settings {
    pub fn of(session: &Session) -> Settings {
        // Drop the scenario's place in the fault matrix and its expectations, which are not
        // settings.
        let scenario = Scenario { cell: None, expect: Vec::new(), ..for_rerun(session) };
        let text = scenario.to_ron();
        let mut collector =
            Collector { tokens: TokenizedScenario::new(&text), settings: Vec::new() };
        collector.add_scenario(&scenario, session.custom_protocol().is_some());

        let accepted = build_simulation::switches(&scenario);
        for (switch, on) in session.switches_of_branch() {
            if accepted.contains(&switch) {
                collector.add_switch(switch, on);
            }
        }
        Settings { all: collector.settings, scenario }
    }

    pub fn named(&self, name: &str) -> Option<&Setting> {
        self.all.iter().find(|setting| setting.name == name)
    }

    /// Returns a setting's value, or the size of a quorum that is left at a majority.
    pub fn number(&self, setting: &Setting) -> String {
        if setting.value == "None" && QUORUMS.contains(&setting.name.as_str()) {
            let majority = self.scenario.nodes / 2 + 1;
            return majority.to_string();
        }
        setting.value.clone()
    }

    /// Finds the setting that a path would change. The result has its full name, since a short one
    /// such as `timeout` could mean several.
    pub fn find(&self, path: &str) -> Option<Setting> {
        let text = self.scenario.to_ron();
        let tokens = TokenizedScenario::new(&text);
        let token = tokens.find(&overrides::with_fault_id(&self.scenario, path));
        // Match a field by its token, and a switch, which has none, by its name.
        let listed = self.all.iter().find(|setting| match setting.token {
            Some(_) => setting.token == token,
            None => same_name(&setting.name, setting_id(path)),
        });
        // A path can also reach a field that is not listed in `all`.
        match listed {
            Some(setting) => Some(setting.clone()),
            None => {
                Some(Setting { name: path.to_owned(), value: value_at(&tokens, token?), token })
            }
        }
    }

    /// Checks that the comma-separated settings in `text` are valid, and change something.
    pub fn check(&self, text: &str) -> Result<(), Wording> {
        let changed = with_settings(&self.scenario, text).map_err(|error| error.wording)?;
        if changed == self.scenario {
            return Err(Wording::new("this changes nothing", "another value"));
        }
        Ok(())
    }
}

/// If a value is a duration, returns how long that is in the real outage that an incident models.
pub fn outage_time(value: &str) -> Option<Span> {
    Some(Span(Span::parse(value).ok()?.0.checked_mul(INCIDENT_TIME_SCALE)?))
}

/// Collects the settings from a scenario's tokens. Each `at` is the index of a value's first token.
struct Collector<'a> {
    tokens: TokenizedScenario<'a>,
    settings: Vec<Setting>,
}

impl Collector<'_> {
    fn add_scenario(&mut self, scenario: &Scenario, is_custom: bool) {
        let is_graph = scenario.is_service_graph();
        for NamedValue { name: field, value: at } in self.tokens.fields(0) {
            match field.as_str() {
                // List services and protocol options without a prefix, as in `election_timeout`.
                "protocol" if is_graph => self.add_items("", at),
                "protocol" if !is_custom => self.add_fields("", at),
                // Leave out the settings of a single cluster if the scenario is a service graph.
                "nodes" | "disk" | "service" | "workload" if is_graph => {}
                "service" if scenario.service.is_none() => {}
                "nodes" | "network" | "disk" | "service" | "workload" | "bounds" => {
                    self.add(field, at);
                }
                "monitors" => self.add_items("monitors.", at),
                "faults" => self.add_faults(scenario, at),
                _ => {}
            }
        }
    }

    /// Adds the fields of each scheduled fault, under the fault's id.
    fn add_faults(&mut self, scenario: &Scenario, at: usize) {
        let faults = self.tokens.fields(at).into_iter();
        for (fault, id) in faults.zip(scenario.fault_ids()) {
            self.add_fields(&format!("{id}."), fault.value);
        }
    }

    /// Adds a switch, unless it is already listed as a field of the scenario.
    fn add_switch(&mut self, switch: &str, on: bool) {
        let token = self.tokens.find(switch);
        let is_listed = token.is_some() && self.settings.iter().any(|known| known.token == token);
        if !is_listed {
            self.settings.push(Setting {
                name: switch.to_owned(),
                value: on.to_string(),
                token: None,
            });
        }
    }

    /// Adds the members of a list or a map, whose names are the user's own.
    fn add_items(&mut self, prefix: &str, at: usize) {
        for NamedValue { name, value: item } in self.tokens.fields(at) {
            self.add_fields(&format!("{prefix}{name}."), item);
        }
    }

    fn add_fields(&mut self, prefix: &str, at: usize) {
        for NamedValue { name: field, value } in self.tokens.fields(at) {
            match field.as_str() {
                "id" => {}
                // `--set` lets a path omit a service's `depends_on`, and `fault`, so list their
                // contents without that name.
                DEPENDENCIES if self.tokens.token_text(value) == "{" => {
                    self.add_items(prefix, value);
                }
                "fault" => self.add_fields(prefix, value),
                _ if self.tokens.shadowing_dependency(at, &field).is_some() => {
                    let other_name = former_names::of(&field).next().unwrap_or(&field);
                    self.add(format!("{prefix}{other_name}"), value);
                }
                _ => self.add(format!("{prefix}{field}"), value),
            }
        }
    }

    /// Adds a value or, if it is a struct, its fields.
    fn add(&mut self, name: String, at: usize) {
        let is_collection = matches!(self.tokens.token_text(at), "[" | "{");
        if !is_collection && !self.tokens.fields(at).is_empty() {
            return self.add_fields(&format!("{name}."), at);
        }
        // Keep the first of two settings with one name, since a path reaches only that one. For
        // example, the trigger `After` and the fault that it wraps can both have `lasts`.
        if self.settings.iter().all(|known| known.name != name) {
            self.settings.push(Setting {
                name,
                value: value_at(&self.tokens, at),
                token: Some(at),
            });
        }
    }
}

/// Returns a value on one line, without the quotes and the wrappers that an override can do
/// without.
fn value_at(tokens: &TokenizedScenario<'_>, at: usize) -> String {
    let length = tokens.skip_value(at) - at;
    match tokens.token_text(at) {
        plain if length == 1 => plain.to_owned(),
        // The four tokens are those of `Fixed("5ms")`.
        "Fixed" | "Uniform" if length == 4 => tokens.token_text(at + 2).to_owned(),
        "Node" | "Nodes" if let Some(nodes) = addresses(tokens, at) => nodes,
        _ => tokens.text[tokens.range(at)].split_whitespace().join(" "),
    }
}

/// Writes the target `Nodes(["n1", "n2"])` as `n1 n2`. Returns `None` if it names services.
fn addresses(tokens: &TokenizedScenario<'_>, at: usize) -> Option<String> {
    let texts = (at + 1..tokens.skip_value(at)).map(|token| tokens.token_text(token));
    let names: Vec<&str> = texts.filter(|text| !"([,])".contains(text)).collect();
    let are_nodes = names.iter().all(|name| name.parse::<Address>().is_ok());
    (are_nodes && !names.is_empty()).then(|| names.join(" "))
}
