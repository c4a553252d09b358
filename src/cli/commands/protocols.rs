//! `faultlab protocols`: lists the protocols, or describes one.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::process::ExitCode;

use serde_json::{Value, json};

use crate::cli::output::text_layout::{definitions, paragraph, wrap_hanging, wrap_long_lines};
use crate::cli::output::tolerance_table;
use crate::cli::{Result, print, print_json_line};
use crate::english;
use crate::experiments::matrix::cells;
use crate::lab::parse::{name_lookup, source_map};
use crate::lab::scenario::Expectation;
use crate::lab::scenario::build_simulation::delivery_properties;
use crate::lab::text::message_label;
use crate::narration::lab_experiments::Tour;
use crate::oracles;
use crate::oracles::display_names::Category;
use crate::oracles::{Kind, OF_LOAD, OF_MONITORS, Severity, display_names};
use crate::protocols::mesh::config_value_types::Named;
use crate::protocols::mesh::{NeedSpec, PartSpec, renamed_fields};
use crate::protocols::{Entry, PROTOCOLS, ProtocolSpec};
use crate::sim::event_and_timer_text::timer_title;
use crate::sim::{MessageClass, MessageKind, MessageSummary};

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
pub fn run(args: &Args) -> Result<ExitCode> {
    let Some(name) = &args.name else { return list(args.json) };
    let entry = name_lookup::protocol(name)?;
    let page = ProtocolDescription::of(entry)?;
    if args.json {
        print_json_line(&page.to_json())?;
    } else {
        print(page.to_text())?;
    }
    Ok(ExitCode::SUCCESS)
}

fn list(as_json: bool) -> Result<ExitCode> {
    if as_json {
        let all: Vec<Value> = PROTOCOLS.iter().copied().map(summary_json).collect();
        print_json_line(&json!({ "protocols": all }))?;
        return Ok(ExitCode::SUCCESS);
    }
    let rows = PROTOCOLS.iter().flat_map(|entry| {
        let model = Tour::find(entry.name).map(|it| ("", it.failure_model()));
        std::iter::once((entry.name, entry.title.to_owned())).chain(model)
    });
    let rows: Vec<_> = rows.collect();
    print(definitions(0, &rows))?;
    Ok(ExitCode::SUCCESS)
}

fn summary_json(entry: &Entry) -> Value {
    json!({
        "name": entry.name,
        "also": entry.also,
        "title": entry.title,
        "bears": entry.bears,
        "breaks": entry.breaks,
        "source": entry.source,
    })
}

/// The full description of one protocol.
struct ProtocolDescription {
    entry: &'static Entry,
    settings: ProtocolSpec,
    /// The protocol's entries in `faultlab matrix`: ID, failure class, scenario name and title.
    matrix_cells: Vec<(String, String, String, String)>,
}

impl ProtocolDescription {
    fn timers(&self) -> Vec<&str> {
        self.settings.facts().timer_names.iter().map(|name| timer_title(name)).collect()
    }

    fn script_names(&self) -> String {
        let moments = crate::lab::scenario::script::moments::of(self.entry.name)
            .map(|(name, _)| name)
            .collect();
        let rows = [
            ("messages", vec!["call", "answer"]),
            ("timers", self.timers()),
            ("rule switches", self.settings.facts().rules.to_vec()),
            ("moments", moments),
        ];
        let rows = rows
            .iter()
            .filter(|(_, names)| !names.is_empty())
            .map(|(label, names)| (*label, names.join(", ")));
        format!("\nMore names for scripts\n{}", definitions(2, &rows.collect::<Vec<_>>()))
    }

    fn of(entry: &'static Entry) -> Result<ProtocolDescription> {
        let cells = cells()?.into_iter().filter(|cell| cell.protocol == entry.name);
        let cells = cells.map(|cell| (cell.id, cell.class, cell.name, cell.scenario.title));
        Ok(ProtocolDescription { entry, settings: (entry.make)(), matrix_cells: cells.collect() })
    }

    fn settings(&self) -> String {
        crate::lab::write_ron(&self.settings).unwrap_or_default()
    }

    fn to_json(&self) -> Value {
        let entry = self.entry;
        let messages = entry.messages.iter().map(|kind| {
            let nature = message_class_name(kind.nature);
            json!({"name": kind.name, "glyph": kind.glyph, "nature": nature, "fields": kind.fields})
        });
        let judged = checked_properties(entry).map(|kind| {
            let (property, says) = (kind.property, kind.says);
            let (broken, needs) =
                (Expectation::broken(kind.grade), required_field(entry, property));
            json!({ "property": property, "broken": broken, "needs": needs, "says": says })
        });
        let lies = LIE_KINDS.iter().zip(entry.lies);
        let lies = lies.map(|(name, says)| json!({ "says": name, "means": says }));
        let cells = self.matrix_cells.iter().map(|(id, class, scenario, title)| {
            json!({ "id": id, "class": class, "scenario": scenario, "title": title })
        });
        let mut page = summary_json(entry);
        page["nodes"] = json!([entry.nodes.start(), entry.nodes.end()]);
        page["settings"] = json!(self.settings());
        let further = self.settings.further().iter();
        let further = further.map(|(setting, says)| json!({ "setting": setting, "says": says }));
        page["further_settings"] = Value::Array(further.collect());
        page["messages"] = Value::Array(messages.collect());
        page["judged"] = Value::Array(judged.collect());
        page["timers"] = json!(self.timers());
        page["rules"] = json!(self.settings.facts().rules);
        page["lies"] = Value::Array(lies.collect());
        page["cells"] = Value::Array(cells.collect());
        page["tolerance"] = json!(tolerance_table::cells(Some(entry.name)));
        page
    }

    fn to_text(&self) -> String {
        let entry = self.entry;
        let mut text = wrap_hanging(&format!("{}: ", entry.display_name()), entry.title);
        let _ = writeln!(text, "\n{}", paragraph(entry.how_it_works()));
        let nodes = format!("{} to {}", entry.nodes.start(), entry.nodes.end());
        let names: Vec<&str> =
            std::iter::once(entry.name).chain(entry.also.iter().copied()).collect();
        text += &definitions(
            0,
            &[
                ("built for", entry.bears),
                ("fails under", entry.breaks),
                ("nodes", &nodes),
                ("names", &names.join(", ")),
                ("source", entry.source),
            ],
        );
        text += &tolerance_table::summary(entry.name);
        text += &self.properties();
        let messages = entry.messages.iter().map(|kind| {
            let (class, fields) = (message_class_name(kind.nature), kind.fields.join(", "));
            (message_title(kind), format!("{class:7}  `{}({fields})`", kind.name))
        });
        let messages = definitions(2, &messages.collect::<Vec<_>>());
        let _ = write!(
            text,
            "\nMessages, with their names and fields in traces and scripts\n{messages}"
        );
        text += &self.script_names();
        let lies: Vec<_> = ["Opposite", "Value", "Denial"].into_iter().zip(entry.lies).collect();
        let _ =
            write!(text, "\nByzantine behaviours, for `Lie(kind: …)`\n{}", definitions(2, &lies));
        if !self.matrix_cells.is_empty() {
            let rows: Vec<_> =
                self.matrix_cells.iter().map(|(_, _, name, title)| (name, title)).collect();
            let command = format!("faultlab matrix --protocol {}", entry.name);
            let _ = write!(text, "\nScenarios (`{command}` runs them)\n{}", definitions(2, &rows));
        }
        let (heading, defaults) = match self.settings {
            ProtocolSpec::Mesh(_) => {
                ("Default settings of a service that calls `db`", service_defaults())
            }
            _ => ("Default settings", self.settings()),
        };
        let _ = write!(text, "\n{heading}\n{}", wrap_long_lines(&defaults, 4));
        let further = self.settings.further();
        if !further.is_empty() {
            let _ =
                write!(text, "\nFurther settings and their defaults\n{}", definitions(2, further));
        }
        text
    }

    /// Lists the properties checked for this protocol by category, with the outcomes that a
    /// scenario's `expect` field can require for them.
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
            let kinds = checked_properties(self.entry)
                .map(|kind| (kind, display_names::for_property(kind.property)));
            let rows =
                kinds.filter(|(_, names)| names.category() == category).map(|(kind, names)| {
                    let needs = required_field(self.entry, kind.property)
                        .filter(|_| !self.entry.judged.contains(&kind.property))
                        .map(|field| format!(" Needs `{field}`."));
                    let (name, says) = match (category, kind.grade) {
                        (_, Severity::Deviation) => (names.violation, kind.says.to_owned()),
                        (Category::Liveness, grade) => (
                            names.guarantee,
                            format!("{} Otherwise {}.", kind.says, Expectation::broken(grade)),
                        ),
                        _ => (names.guarantee, kind.says.to_owned()),
                    };
                    (name, says + &needs.unwrap_or_default())
                });
            let rows: Vec<_> = rows.collect();
            if !rows.is_empty() {
                let _ = write!(text, "\n{heading}\n{}", definitions(2, &rows));
            }
        }
        text
    }
}

/// The released JSON names of each `LieKind`, in the order of `Entry::lies`.
const LIE_KINDS: [&str; 3] = ["Contrary", "Value", "Denial"];

/// Lists the properties that a scenario of this protocol can use in `expect`.
fn checked_properties(entry: &Entry) -> impl Iterator<Item = &'static Kind> {
    let settings = (entry.make)();
    let can_have_queue = matches!(settings, ProtocolSpec::Mesh(_));
    let properties = entry.judged.iter().chain(OF_LOAD).chain(&OF_MONITORS).copied();
    let properties = properties.chain(delivery_properties(&settings, can_have_queue));
    let mut seen = BTreeSet::new();
    properties.filter_map(oracles::find).filter(move |kind| seen.insert(kind.property))
}

/// Returns the field that a scenario of this protocol must have for a property to be checked.
fn required_field(entry: &Entry, property: &str) -> Option<&'static str> {
    let is_checked =
        |has_queue| delivery_properties(&(entry.make)(), has_queue).contains(&property);
    let needs_queue = is_checked(true) && !is_checked(false);
    oracles::needs(property).or(needs_queue.then_some("message_queue"))
}

/// Writes a default service with one default dependency, under the manual's field names.
fn service_defaults() -> String {
    let needs = Named(vec![("db".to_owned(), NeedSpec::default())]);
    let former =
        crate::lab::write_ron(&PartSpec { needs, ..PartSpec::default() }).unwrap_or_default();
    let mut text = former.clone();
    for token in source_map::tokens(&former).collect::<Vec<_>>().into_iter().rev() {
        // Of the two fields that were called `asks`, only the last has a default that is written.
        if let Some(name) = renamed_fields::current_names(&former[token.range.clone()]).last() {
            text.replace_range(token.range, name);
        }
    }
    text
}

/// Returns the label that the UI shows for a message type. Falls back to the type's name if the
/// label depends on the message's contents, as `vote granted` does.
fn message_title(kind: &'static MessageKind) -> String {
    let [one, other] =
        [0, 1].map(|value| message_label::word(&MessageSummary::new(kind, [value; 4]), None));
    english::capitalised(if one == other { &one } else { kind.name })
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
    use super::*;
    use crate::lab::read_scenario;
    use crate::lab::scenario::build_simulation::judged;

    #[test]
    fn the_defaults_of_a_service_can_be_pasted_and_have_the_manuals_names() {
        let text = service_defaults();
        let read = |text| crate::lab::parse::read_ron::<PartSpec>("t", text).expect("it is valid");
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
            for property in judged(&scenario) {
                assert!(checked_properties(entry).any(|it| it.property == property), "{property}");
            }
            assert_eq!(required_field(entry, "repeated work"), needs);
        }
    }
}
