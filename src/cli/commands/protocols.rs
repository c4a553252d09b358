//! `faultlab protocols`: lists the protocols, or describes one.
//!
//! A description is built from the protocol's registry [`Entry`], its default settings and its
//! scenarios in `faultlab matrix`. `to_text` lists its sections in order, and `to_json` gives the
//! same facts.

use std::fmt::Write;
use std::process::ExitCode;

use faultlab_analysis::experiments::matrix::{Cell, cells};
use faultlab_analysis::narration::lab_experiments::ProtocolExperiments;
use faultlab_lab::parse::name_lookup;
use faultlab_lab::scenario::Expectation;
use faultlab_lab::scenario::build_simulation::delivery_properties;
use faultlab_lab::scenario::script::moments;
use faultlab_lab::text::message_label;
use faultlab_lab::write_ron;
use faultlab_protocols::oracles::display_names::{self, Category};
use faultlab_protocols::oracles::{self, Kind as PropertyKind, OF_LOAD, OF_MONITORS, Severity};
use faultlab_protocols::protocols::mesh::config_value_types::Named;
use faultlab_protocols::protocols::mesh::{DependencySpec, ServiceSpec};
use faultlab_protocols::protocols::{Entry, PROTOCOLS, ProtocolSpec};
use faultlab_sim::event_and_timer_text::timer_title;
use faultlab_sim::{MessageClass, MessageKind, MessageSummary};
use faultlab_support::english;
use itertools::Itertools;
use serde_json::{Value, json};

use crate::cli::output::text_layout::{definitions, paragraph, wrap_hanging, wrap_long_lines};
use crate::cli::output::tolerance_table;
use crate::cli::{Result, print, print_json_line};

/// The arguments of `protocols`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Describe this protocol
    #[arg(value_name = "NAME")]
    name: Option<String>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Lists the protocols, or describes one.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let Some(name) = &args.name else { return list(args.json) };
    let entry = name_lookup::protocol(name)?;
    let description = ProtocolDescription::of(entry)?;
    if args.json {
        print_json_line(&description.to_json())?;
    } else {
        print(description.to_text())?;
    }
    Ok(ExitCode::SUCCESS)
}

fn list(as_json: bool) -> Result<ExitCode> {
    if as_json {
        let all: Vec<Value> = PROTOCOLS.iter().copied().map(summary_json).collect();
        print_json_line(&json!({ "protocols": all }))?;
        return Ok(ExitCode::SUCCESS);
    }

    let mut rows = Vec::new();
    for entry in PROTOCOLS {
        rows.push((entry.name, entry.title.to_owned()));
        if let Some(tour) = ProtocolExperiments::find(entry.name) {
            rows.push(("", tour.failure_model()));
        }
    }
    print(definitions(0, &rows))?;
    Ok(ExitCode::SUCCESS)
}

fn summary_json(entry: &Entry) -> Value {
    json!({
        "name": entry.name,
        "also": entry.aliases,
        "title": entry.title,
        "bears": entry.tolerates,
        "breaks": entry.fails_under,
        "source": entry.source,
    })
}

/// The full description of one protocol.
struct ProtocolDescription {
    entry: &'static Entry,
    /// The protocol's default settings.
    settings: ProtocolSpec,
    /// The protocol's scenarios in `faultlab matrix`.
    matrix_cells: Vec<Cell>,
}

impl ProtocolDescription {
    fn of(entry: &'static Entry) -> Result<ProtocolDescription> {
        let matrix_cells =
            cells()?.into_iter().filter(|cell| cell.protocol == entry.name).collect();
        Ok(ProtocolDescription { entry, settings: (entry.make)(), matrix_cells })
    }

    fn to_json(&self) -> Value {
        let entry = self.entry;
        let further_settings = self.settings.optional_settings().iter();
        let lies = LIE_KINDS.iter().zip(entry.byzantine_behaviours);

        let mut object = summary_json(entry);
        object["nodes"] = json!([entry.nodes.start(), entry.nodes.end()]);
        object["settings"] = json!(self.settings_ron());
        object["further_settings"] = further_settings
            .map(|(setting, description)| json!({ "setting": setting, "says": description }))
            .collect();
        object["messages"] = entry.messages.iter().map(|kind| message_json(kind)).collect();
        object["judged"] =
            checked_properties(entry).map(|kind| property_json(entry, kind)).collect();
        object["timers"] = json!(self.timers());
        object["rules"] = json!(self.settings.facts().rules);
        object["lies"] =
            lies.map(|(name, meaning)| json!({ "says": name, "means": meaning })).collect();
        object["cells"] = self.matrix_cells.iter().map(cell_json).collect();
        object["tolerance"] = json!(tolerance_table::cells(Some(entry.name)));
        object
    }

    fn to_text(&self) -> String {
        let sections = [
            self.overview(),
            tolerance_table::summary(self.entry.name),
            self.properties(),
            self.messages(),
            self.script_names(),
            self.byzantine_behaviours(),
            self.scenarios(),
            self.default_settings(),
        ];
        sections.concat()
    }

    fn overview(&self) -> String {
        let entry = self.entry;
        let title = wrap_hanging(&format!("{}: ", entry.display_name), entry.title);
        let nodes = format!("{} to {}", entry.nodes.start(), entry.nodes.end());
        let names = std::iter::once(&entry.name).chain(entry.aliases).join(", ");
        let facts = [
            ("built for", entry.tolerates),
            ("fails under", entry.fails_under),
            ("nodes", &nodes),
            ("names", &names),
            ("source", entry.source),
        ];
        format!("{title}\n{}\n{}", paragraph(entry.how_it_works), definitions(0, &facts))
    }

    /// Lists the *properties*, the conditions that are checked during a run of this protocol. Each
    /// category names the outcomes that a scenario's `expect` field can require.
    fn properties(&self) -> String {
        let mut text = String::new();
        for (category, heading) in [
            (Category::Safety, "Safety properties (`expect` them as Held or Violated)"),
            (Category::Liveness, "Liveness properties (`expect` them as Held or as noted)"),
            (
                Category::Internal,
                "Internal errors, each with the condition it breaks (`expect` as Seen or NotSeen)",
            ),
        ] {
            let rows = checked_properties(self.entry)
                .filter(|kind| display_names::for_property(kind.property).category() == category)
                .map(|kind| (property_title(kind), self.describe_property(kind, category)))
                .collect_vec();
            if !rows.is_empty() {
                let _ = write!(text, "\n{heading}\n{}", definitions(2, &rows));
            }
        }
        text
    }

    /// Describes a property. Adds how `expect` spells the failure of a liveness property, and the
    /// scenario field without which the property is not checked, if there is one.
    fn describe_property(&self, kind: &PropertyKind, category: Category) -> String {
        let mut text = kind.says.to_owned();
        if category == Category::Liveness && kind.grade != Severity::Deviation {
            let _ = write!(text, " Otherwise {}.", Expectation::broken(kind.grade));
        }
        let is_always_checked = self.entry.properties.contains(&kind.property);
        if !is_always_checked && let Some(field) = required_field(self.entry, kind.property) {
            let _ = write!(text, " Needs `{field}`.");
        }
        text
    }

    fn messages(&self) -> String {
        let rows = self.entry.messages.iter().map(|kind| {
            let class = message_class_name(kind.nature);
            let fields = kind.fields.join(", ");
            (message_title(kind), format!("{class:7}  `{}({fields})`", kind.name))
        });
        let table = definitions(2, &rows.collect_vec());
        format!("\nMessages, with their names and fields in traces and scripts\n{table}")
    }

    /// A *script* directs a run line by line. Besides the protocol's messages, it can name:
    ///
    /// - `call` and `answer`, which are message names in every protocol;
    /// - its timers;
    /// - its rule switches, each of which turns off one rule of the protocol;
    /// - its moments, the built-in scripts that each show one point of a paper.
    fn script_names(&self) -> String {
        let groups = [
            ("messages", vec!["call", "answer"]),
            ("timers", self.timers()),
            ("rule switches", self.settings.facts().rules.to_vec()),
            ("moments", moments::of(self.entry.name).map(|(name, _)| name).collect()),
        ];
        let rows = groups
            .iter()
            .filter(|(_, names)| !names.is_empty())
            .map(|(label, names)| (*label, names.join(", ")));
        format!("\nMore names for scripts\n{}", definitions(2, &rows.collect_vec()))
    }

    fn byzantine_behaviours(&self) -> String {
        let rows = ["Opposite", "Value", "Denial"]
            .into_iter()
            .zip(self.entry.byzantine_behaviours)
            .collect_vec();
        format!("\nByzantine behaviours, for `Lie(kind: …)`\n{}", definitions(2, &rows))
    }

    fn scenarios(&self) -> String {
        if self.matrix_cells.is_empty() {
            return String::new();
        }
        let rows = self.matrix_cells.iter().map(|cell| (&cell.name, &cell.scenario.title));
        let command = format!("faultlab matrix --protocol {}", self.entry.name);
        format!("\nScenarios (`{command}` runs them)\n{}", definitions(2, &rows.collect_vec()))
    }

    /// Lists the default settings, and then the optional ones. For a service graph (`Mesh`), it
    /// shows the defaults of one sample service instead of the whole graph.
    fn default_settings(&self) -> String {
        let (heading, defaults) = match self.settings {
            ProtocolSpec::Mesh(_) => {
                ("Default settings of a service that calls `db`", service_defaults())
            }
            _ => ("Default settings", self.settings_ron()),
        };
        let mut text = format!("\n{heading}\n{}", wrap_long_lines(&defaults, 4));

        let further = self.settings.optional_settings();
        if !further.is_empty() {
            text += "\nFurther settings and their defaults\n";
            text += &definitions(2, further);
        }
        text
    }

    fn settings_ron(&self) -> String {
        write_ron(&self.settings).unwrap_or_default()
    }

    fn timers(&self) -> Vec<&str> {
        self.settings.facts().timer_names.iter().map(|name| timer_title(name)).collect()
    }
}

fn message_json(kind: &MessageKind) -> Value {
    let class = message_class_name(kind.nature);
    json!({"name": kind.name, "glyph": kind.glyph, "nature": class, "fields": kind.fields})
}

fn property_json(entry: &Entry, kind: &PropertyKind) -> Value {
    json!({
        "property": kind.property,
        "broken": Expectation::broken(kind.grade),
        "needs": required_field(entry, kind.property),
        "says": kind.says,
    })
}

fn cell_json(cell: &Cell) -> Value {
    json!({
        "id": cell.id,
        "class": cell.class,
        "scenario": cell.name,
        "title": cell.scenario.title,
    })
}

/// Names a tolerated error after the error itself, and any other property after its guarantee.
fn property_title(kind: &PropertyKind) -> &'static str {
    let names = display_names::for_property(kind.property);
    if kind.grade == Severity::Deviation { names.violation } else { names.guarantee }
}

/// The JSON names of each `LieKind`, in the order of `Entry::byzantine_behaviours`.
const LIE_KINDS: [&str; 3] = ["Contrary", "Value", "Denial"];

/// Lists the properties that a scenario of this protocol can use in `expect`.
fn checked_properties(entry: &Entry) -> impl Iterator<Item = &'static PropertyKind> {
    let settings = (entry.make)();
    let can_have_queue = matches!(settings, ProtocolSpec::Mesh(_));
    // Start with the protocol's own properties. Add those of overload, of monitors and of message
    // delivery, and then drop duplicates.
    let mut properties: Vec<&str> = entry.properties.to_vec();
    properties.extend(OF_LOAD);
    properties.extend(&OF_MONITORS);
    properties.extend(delivery_properties(&settings, can_have_queue));

    let mut kinds: Vec<&'static PropertyKind> = Vec::new();
    for kind in properties.into_iter().filter_map(oracles::find) {
        if !kinds.iter().any(|listed| listed.property == kind.property) {
            kinds.push(kind);
        }
    }
    kinds.into_iter()
}

/// Returns the field that a scenario of this protocol must have for a property to be checked.
fn required_field(entry: &Entry, property: &str) -> Option<&'static str> {
    let is_checked_if =
        |has_queue| delivery_properties(&(entry.make)(), has_queue).contains(&property);
    let checked_with_queue = is_checked_if(true);
    let checked_without_queue = is_checked_if(false);
    let needs_queue = checked_with_queue && !checked_without_queue;
    oracles::needs(property).or(needs_queue.then_some("message_queue"))
}

/// Writes a default service with one default dependency, as RON.
fn service_defaults() -> String {
    let depends_on = Named(vec![("db".to_owned(), DependencySpec::default())]);
    write_ron(&ServiceSpec { depends_on, ..ServiceSpec::default() }).unwrap_or_default()
}

/// Returns the label that the UI shows for a message type. Falls back to the type's name if the
/// label depends on the message's contents, as `vote granted` does.
fn message_title(kind: &'static MessageKind) -> String {
    // Label two sample messages, one with every field 0 and one with every field 1, and compare.
    let label_with_fields =
        |value| message_label::message_name(&MessageSummary::new(kind, [value; 4]), None);
    let label = label_with_fields(0);
    let is_constant = label == label_with_fields(1);
    english::capitalised(if is_constant { &label } else { kind.name })
}

const fn message_class_name(class: MessageClass) -> &'static str {
    match class {
        MessageClass::Request => "request",
        MessageClass::Reply => "reply",
        MessageClass::Probe => "probe",
        MessageClass::Control => "control",
    }
}

#[cfg(test)]
mod tests {
    use faultlab_lab::read_scenario;
    use faultlab_lab::scenario::build_simulation;

    use super::*;

    #[test]
    fn the_defaults_of_a_service_can_be_pasted_and_have_the_manuals_names() {
        let text = service_defaults();
        let read =
            |text| faultlab_lab::parse::read_ron::<ServiceSpec>("t", text).expect("it is valid");
        assert_eq!(read(&text), read(r#"(service_time: "0us", depends_on: ["db"])"#));
        let manual = include_str!("../../../docs/service-graphs.md");
        for field in text.split([' ', '(']).filter_map(|it| it.strip_suffix(':')) {
            assert!(field == "\"db\"" || manual.contains(&format!("`{field}`")), "{field}");
        }
    }

    #[test]
    fn every_property_that_a_run_checks_is_listed() {
        let queue = r#"Mesh({"users": (rate: "1/s", depends_on: ["jobs"]),
            "jobs": (message_queue: (), depends_on: ["worker"]), "worker": (replicas: 2)})"#;
        for (protocol, needs) in [("Raft()", None), (queue, Some("message_queue"))] {
            let text = format!("Scenario(title: \"t\", nodes: 3, protocol: {protocol})");
            let scenario = read_scenario("t", &text).expect("it is valid");
            let entry = scenario.protocol.entry();
            for property in build_simulation::checked_properties(&scenario) {
                assert!(checked_properties(entry).any(|it| it.property == property), "{property}");
            }
            assert_eq!(required_field(entry, "repeated work"), needs);
        }
    }
}
