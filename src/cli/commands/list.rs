//! `faultlab experiments`, `lessons`, `faults` and `scenarios`: the subcommands that list built-in
//! content.

use std::process::ExitCode;

use serde_json::{Value, json};

use crate::cli::output::text_layout::{definitions, wrap_hanging};
use crate::cli::{Result, print, print_json_line};
use crate::experiments;
use crate::experiments::harness::parameter::parameter_title;
use crate::faults::{CATALOGUE_CAPTION, FAULTS};
use crate::lab::read_scenario;
use crate::lab::scenario::builtin;
use crate::lessons::{LESSONS, read_lesson};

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
pub fn experiments(args: Args) -> Result<ExitCode> {
    let lines = experiments::all().map(|experiment| {
        let parameters = experiment.parameters.iter();
        let of_parameter = |p: &crate::experiments::Parameter| {
            let expected = p.kind.expected();
            json!({"name": p.name, "about": p.about, "default": p.default, "expected": expected})
        };
        let description = experiment.title.to_owned();
        let part = |p: &experiments::Parameter| {
            (parameter_title(p.name).to_owned(), format!("{} [default: {}]", p.about, p.default))
        };
        let children = experiment.parameters.iter().map(part).collect();
        let json = json!({
            "name": experiment.name,
            "title": experiment.title,
            "trials": experiment.trials,
            "parameters": parameters.map(of_parameter).collect::<Vec<_>>(),
        });
        ListItem { name: experiment.name.to_owned(), description, children, json }
    });
    list("experiments", lines.collect(), args)
}

/// Lists the lessons in course order.
pub fn lessons(args: Args) -> Result<ExitCode> {
    let mut lines = Vec::new();
    for (name, text) in LESSONS {
        let lesson = read_lesson(name, text)?;
        let description = lesson.title.clone();
        let json = json!({ "name": name, "title": lesson.title, "minutes": lesson.minutes });
        lines.push(ListItem { name: (*name).to_owned(), description, children: Vec::new(), json });
    }
    list("lessons", lines, args)
}

/// Lists the failure classes with their variants.
pub fn faults(args: Args) -> Result<ExitCode> {
    if !args.json {
        print(format_args!("{CATALOGUE_CAPTION}\nEach variant is listed with its two keys.\n\n"))?;
    }
    let lines = FAULTS.iter().map(|class| {
        let description = class.summary.to_owned();
        let children = class.variants.iter().map(|variant| {
            let keys = format!("{} {}  {}", class.digit, variant.letter, variant.title());
            (keys, variant.summary.to_owned())
        });
        let variants = class.variants.iter().map(|variant| {
            json!({
                "letter": variant.letter,
                "name": variant.name,
                "summary": variant.summary,
                "lost": variant.lost,
                "kept": variant.kept,
                "observed": variant.observed,
                "heals": variant.heals,
                "source": variant.source,
            })
        });
        let json = json!({
            "name": class.name,
            "digit": class.digit,
            "summary": class.summary,
            "variants": variants.collect::<Vec<_>>(),
        });
        let name = match FAULTS.iter().find(|first| first.digit == class.digit) {
            Some(first) if first.name != class.name => {
                format!("{} (shares key {})", class.title(), first.digit)
            }
            _ => class.title().to_owned(),
        };
        ListItem { name, description, children: children.collect(), json }
    });
    list("faults", lines.collect(), args)
}

/// Lists the built-in scenarios.
pub fn scenarios(args: Args) -> Result<ExitCode> {
    let mut lines = Vec::new();
    for (name, text) in builtin::SCENARIOS {
        let title = read_scenario(name, text)?.title;
        let json = json!({ "name": name, "title": title });
        lines.push(ListItem {
            name: (*name).to_owned(),
            description: title,
            children: Vec::new(),
            json,
        });
    }
    list("scenarios", lines, args)
}

fn list(what: &str, lines: Vec<ListItem>, args: Args) -> Result<ExitCode> {
    if args.json {
        let all: Vec<Value> = lines.into_iter().map(|line| line.json).collect();
        print_json_line(&json!({ what: all }))?;
    } else {
        let width = lines.iter().map(|line| line.name.chars().count()).max().unwrap_or_default();
        let nested = lines.iter().any(|line| !line.children.is_empty());
        for (index, ListItem { name, description, children, .. }) in lines.iter().enumerate() {
            let gap = if nested && index > 0 { "\n" } else { "" };
            let name = if nested { format!("{name}: ") } else { format!("{name:width$}  ") };
            print(format_args!(
                "{gap}{}{}",
                wrap_hanging(&name, description),
                definitions(2, children)
            ))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}
