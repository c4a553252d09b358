//! `faultlab experiments`, `lessons`, `classes` and `scenarios`: the subcommands that list built-in
//! content.

use std::process::ExitCode;

use faultlab_analysis::experiments::harness::parameter::parameter_title;
use faultlab_analysis::experiments::{self, Experiment};
use faultlab_course::lessons::read_lesson;
use faultlab_lab::read_scenario;
use faultlab_lessons::LESSONS;
use faultlab_protocols::faults::{CATALOGUE_CAPTION, Class, FAULTS, Variant};
use serde_json::{Value, json};

use crate::cli::output::text_layout::{definitions, wrap_hanging};
use crate::cli::{Result, print, print_json_line};

/// The arguments of the list commands.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Args {
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// One list entry: its name, its description and its full JSON form.
struct ListItem {
    name: String,
    description: String,
    /// Nested items, such as an experiment's parameters, as pairs of name and description.
    children: Vec<(String, String)>,
    json: Value,
}

/// Lists the experiments with their parameters.
pub(crate) fn experiments(args: Args) -> Result<ExitCode> {
    print_list("experiments", experiments::all().map(experiment_item).collect(), args)
}

fn experiment_item(experiment: &Experiment) -> ListItem {
    let mut children = Vec::new();
    let mut parameters_json = Vec::new();
    for parameter in experiment.parameters {
        let description = format!("{} [default: {}]", parameter.about, parameter.default);
        children.push((parameter_title(parameter.name).to_owned(), description));
        parameters_json.push(json!({
            "name": parameter.name,
            "about": parameter.about,
            "default": parameter.default,
            "expected": parameter.kind.expected(),
        }));
    }

    let json = json!({
        "name": experiment.name,
        "title": experiment.title,
        "trials": experiment.trials,
        "parameters": parameters_json,
    });
    let description = experiment.title.to_owned();
    ListItem { name: experiment.name.to_owned(), description, children, json }
}

/// Lists the lessons in course order.
pub(crate) fn lessons(args: Args) -> Result<ExitCode> {
    let mut items = Vec::new();
    for &(name, text) in LESSONS {
        let lesson = read_lesson(name, text)?;
        let description = lesson.title().to_owned();
        let json = json!({ "name": name, "title": lesson.title(), "minutes": lesson.minutes() });
        items.push(ListItem { name: name.to_owned(), description, children: Vec::new(), json });
    }
    print_list("lessons", items, args)
}

/// Lists the failure classes with their variants.
pub(crate) fn classes(args: Args) -> Result<ExitCode> {
    if !args.json {
        print(format_args!("{CATALOGUE_CAPTION}\nEach variant is listed with its two keys.\n\n"))?;
    }
    print_list("faults", FAULTS.iter().map(|class| class_item(class)).collect(), args)
}

/// Describes a failure class. In the lab, the class's digit and a variant's letter are the two keys
/// that inject the variant.
fn class_item(class: &Class) -> ListItem {
    // Classes can share a digit. Every class but the first with that digit says so in its name.
    let name = match FAULTS.iter().find(|first| first.digit == class.digit) {
        Some(first) if first.name != class.name => {
            format!("{} (shares key {})", class.title(), first.digit)
        }
        _ => class.title().to_owned(),
    };
    let children = class.variants.iter().map(|variant| {
        let label = format!("{} {}  {}", class.digit, variant.letter, variant.title());
        (label, variant.summary.to_owned())
    });
    let json = json!({
        "name": class.name,
        "digit": class.digit,
        "summary": class.summary,
        "variants": class.variants.iter().map(variant_json).collect::<Value>(),
    });
    ListItem { name, description: class.summary.to_owned(), children: children.collect(), json }
}

fn variant_json(variant: &Variant) -> Value {
    json!({
        "letter": variant.letter,
        "name": variant.name,
        "summary": variant.summary,
        "lost": variant.lost,
        "kept": variant.preserves,
        "observed": variant.observed,
        "heals": variant.heals,
        "source": variant.source,
    })
}

/// Lists the built-in scenarios.
pub(crate) fn scenarios(args: Args) -> Result<ExitCode> {
    let mut items = Vec::new();
    for &(name, text) in faultlab_assets::SCENARIOS {
        let description = read_scenario(name, text)?.title;
        let json = json!({ "name": name, "title": description });
        items.push(ListItem { name: name.to_owned(), description, children: Vec::new(), json });
    }
    print_list("scenarios", items, args)
}

/// Prints the items as JSON, as two columns or, if any has children, as separate blocks.
fn print_list(json_key: &str, items: Vec<ListItem>, args: Args) -> Result<ExitCode> {
    if args.json {
        let values: Vec<Value> = items.into_iter().map(|item| item.json).collect();
        print_json_line(&json!({ json_key: values }))?;
        return Ok(ExitCode::SUCCESS);
    }

    let width = items.iter().map(|item| item.name.chars().count()).max().unwrap_or_default();
    let is_nested = items.iter().any(|item| !item.children.is_empty());
    for (index, ListItem { name, description, children, .. }) in items.iter().enumerate() {
        let gap = if is_nested && index > 0 { "\n" } else { "" };
        let label = if is_nested { format!("{name}: ") } else { format!("{name:width$}  ") };
        let heading = wrap_hanging(&label, description);
        print(format_args!("{gap}{heading}{}", definitions(2, children)))?;
    }
    Ok(ExitCode::SUCCESS)
}
