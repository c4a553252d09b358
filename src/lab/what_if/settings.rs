//! The settings of a run with their present values, under the names that `--set` accepts.

use crate::lab::parse::former_names;
use crate::lab::parse::translate_ron_errors::{Wording, same_name};
use crate::lab::scenario::setting_path::TokenizedScenario;
use crate::lab::scenario::switch_overrides::with_settings;
use crate::lab::scenario::{build_simulation, overrides};
use crate::lab::session::same_targets::for_rerun;
use crate::lab::{Scenario, Session};
use crate::mechanisms::setting_id;
use crate::protocols::mesh::renamed_fields;
use crate::sim::{Address, Span};

/// The sizes that default to a majority of the nodes.
const QUORUMS: [&str; 4] = ["read", "write", "prepare_quorum", "accept_quorum"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Setting {
    pub name: String,
    /// The value as `--set` takes it.
    pub value: String,
    /// Where the value is in the scenario's text. A switch is not in that text.
    token: Option<usize>,
}

#[derive(Debug)]
pub(crate) struct Settings {
    /// The run's scenario, with the user's commands as scheduled faults and switches.
    scenario: Scenario,
    pub all: Vec<Setting>,
}

impl Setting {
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
        let scenario = Scenario { cell: None, expect: Vec::new(), ..for_rerun(session) };
        let text = scenario.to_ron();
        let mut list = List { written: TokenizedScenario::new(&text), all: Vec::new() };
        list.add_scenario(&scenario, session.custom_protocol().is_some());
        let accepted = build_simulation::switches(&scenario);
        for (switch, on) in session.switches_of_branch() {
            if !accepted.contains(&switch) {
                continue;
            }
            let token = list.written.find(switch);
            if list.all.iter().all(|known| token.is_none() || known.token != token) {
                list.all.push(Setting {
                    name: switch.to_owned(),
                    value: on.to_string(),
                    token: None,
                });
            }
        }
        Settings { all: list.all, scenario }
    }

    pub fn named(&self, name: &str) -> Option<&Setting> {
        self.all.iter().find(|setting| setting.name == name)
    }

    /// Returns a setting's value, or the size of a quorum that is left at a majority.
    pub fn number(&self, setting: &Setting) -> String {
        if setting.value == "None" && QUORUMS.contains(&setting.name.as_str()) {
            return (self.scenario.nodes / 2 + 1).to_string();
        }
        setting.value.clone()
    }

    /// Finds the setting that a path would change. The result has its full name, since a short one
    /// such as `timeout` could mean several.
    pub fn find(&self, path: &str) -> Option<Setting> {
        let text = self.scenario.to_ron();
        let written = TokenizedScenario::new(&text);
        let token = written.find(&overrides::with_fault_id(&self.scenario, path));
        let listed = self.all.iter().find(|setting| match setting.token {
            Some(_) => setting.token == token,
            None => same_name(&setting.name, setting_id(path)),
        });
        let unlisted =
            || Some(Setting { name: path.to_owned(), value: value_at(&written, token?), token });
        listed.cloned().or_else(unlisted)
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

/// If a value is a duration, returns how long that is on an incident's clock, where each simulated
/// second is a minute.
pub(crate) fn outage_time(value: &str) -> Option<Span> {
    Some(Span(Span::parse(value).ok()?.0.checked_mul(60)?))
}

/// How the fields of a part of the scenario are named today.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Naming {
    AsWritten,
    Scenario,
    Service,
}

struct List<'a> {
    written: TokenizedScenario<'a>,
    all: Vec<Setting>,
}

impl List<'_> {
    fn add_scenario(&mut self, scenario: &Scenario, is_custom: bool) {
        let is_graph = scenario.services().is_some();
        for (field, at) in self.written.fields(0) {
            match field.as_str() {
                "protocol" if is_graph => self.add_items("", at, Naming::Service),
                "protocol" if !is_custom => self.add_fields("", at, Naming::AsWritten),
                "nodes" | "disk" | "service" | "workload" if is_graph => {}
                "service" if scenario.service.is_none() => {}
                "nodes" | "network" | "disk" | "service" | "workload" | "bounds" => {
                    self.add(field, at, Naming::Scenario);
                }
                "monitors" => self.add_items("monitors.", at, Naming::Scenario),
                "faults" => {
                    let faults = self.written.fields(at).into_iter();
                    for ((_, fault), number) in faults.zip(scenario.fault_ids()) {
                        self.add_fields(&format!("{number}."), fault, Naming::AsWritten);
                    }
                }
                _ => {}
            }
        }
    }

    /// Adds the members of a list or a map, whose names are the user's own.
    fn add_items(&mut self, prefix: &str, at: usize, naming: Naming) {
        for (name, item) in self.written.fields(at) {
            self.add_fields(&format!("{prefix}{name}."), item, naming);
        }
    }

    fn add_fields(&mut self, prefix: &str, at: usize, naming: Naming) {
        let fields = self.written.fields(at);
        let needs = fields.iter().find(|(field, _)| field == "needs");
        let dependencies = needs.map(|(_, map)| self.written.fields(*map)).unwrap_or_default();
        for (field, value) in fields {
            let name = match naming {
                Naming::AsWritten => &field,
                Naming::Scenario => former_names::current_field(&field),
                Naming::Service if field == "asks" && prefix.ends_with(".health_check.") => {
                    "depends_on"
                }
                Naming::Service => renamed_fields::current_names(&field).next().unwrap_or(&field),
            };
            match field.as_str() {
                "id" => {}
                // A path may omit these two.
                "needs" => self.add_items(prefix, value, naming),
                "fault" => self.add_fields(prefix, value, naming),
                // A dependency called `cache` hides the service's own cache, but not its former name.
                _ if dependencies.iter().any(|(service, _)| service == name) => {
                    self.add(format!("{prefix}{field}"), value, naming);
                }
                _ => self.add(format!("{prefix}{name}"), value, naming),
            }
        }
    }

    fn add(&mut self, name: String, at: usize, naming: Naming) {
        let is_collection = matches!(self.written.token_text(at), "[" | "{");
        if !is_collection && !self.written.fields(at).is_empty() {
            return self.add_fields(&format!("{name}."), at, naming);
        }
        // `After` and its fault can both have `lasts`, and a path reaches only the first.
        if self.all.iter().all(|known| known.name != name) {
            self.all.push(Setting { name, value: value_at(&self.written, at), token: Some(at) });
        }
    }
}

/// Returns a value on one line, without the quotes and the wrappers that an override can do without.
fn value_at(written: &TokenizedScenario<'_>, at: usize) -> String {
    let length = written.skip_value(at) - at;
    match written.token_text(at) {
        plain if length == 1 => plain.to_owned(),
        "Fixed" | "Uniform" if length == 4 => written.token_text(at + 2).to_owned(),
        "Node" | "Nodes" if let Some(nodes) = addresses(written, at) => nodes,
        _ => written.text[written.range(at)].split_whitespace().collect::<Vec<_>>().join(" "),
    }
}

/// Writes the target `Nodes(["n1", "n2"])` as `n1 n2`. Returns `None` if it names services.
fn addresses(written: &TokenizedScenario<'_>, at: usize) -> Option<String> {
    let tokens = (at + 1..written.skip_value(at)).map(|token| written.token_text(token));
    let names: Vec<&str> = tokens.filter(|token| !"([,])".contains(token)).collect();
    let are_nodes = names.iter().all(|name| name.parse::<Address>().is_ok());
    (are_nodes && !names.is_empty()).then(|| names.join(" "))
}
