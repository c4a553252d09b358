//! `faultlab glossary`: definitions of the technical terms, as text, JSON or Markdown.

use std::fmt::Write;
use std::process::ExitCode;

use faultlab_course::lessons::glossary::{self, See, Term};
use faultlab_lab::parse::translate_ron_errors::{did_you_mean, one_of};
use itertools::Itertools;
use serde_json::{Value, json};

use crate::cli::{CliError, Result, print, print_json_line};
use crate::tui::widgets::paragraphs::wrapped;

/// Maximum line width of the output.
const WIDTH: usize = 100;
/// Maximum number of terms suggested for an unknown one.
const SUGGESTIONS_MAX: usize = 6;
/// The header and introduction of the Markdown glossary.
const MARKDOWN_HEADER: &str = "\
<!-- Generated from assets/glossary.ron by `faultlab glossary --markdown`. -->

# Glossary

Each entry ends with a command that opens a lesson or scenario that shows the term. To look
up a term, press `:` in the lab or run `faultlab glossary TERM`.
";

/// Arguments of `glossary`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The term to define, such as `gray failure`; without one, all terms are printed
    term: Vec<String>,
    /// Print JSON
    #[arg(long)]
    json: bool,
    /// Print the whole glossary as a Markdown page
    #[arg(long, conflicts_with_all = ["term", "json"])]
    markdown: bool,
}

/// Prints one term or the whole glossary.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let query = args.term.join(" ");
    let term = match query.trim() {
        "" => None,
        query => Some(glossary::find(query).ok_or_else(|| unknown_term_error(query))?),
    };

    if args.json {
        let terms: Vec<Value> = match term {
            Some(term) => vec![as_json(term)],
            None => glossary::terms().map(as_json).collect(),
        };
        print_json_line(&json!({ "terms": terms }))?;
    } else if let Some(term) = term {
        print(as_text(term))?;
    } else if args.markdown {
        print(all_as_markdown())?;
    } else {
        print(all_as_text())?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Builds the error for an unknown term. It suggests partial matches, or the nearest spelling.
fn unknown_term_error(query: &str) -> CliError {
    let partial_matches: Vec<&str> = glossary::terms()
        .filter(|term| term.matches(query))
        .take(SUGGESTIONS_MAX)
        .map(|term| term.name.as_str())
        .collect();
    let suggestion = if partial_matches.is_empty() {
        let names: Vec<&str> = glossary::terms().flat_map(Term::names).collect();
        did_you_mean(query, &names)
    } else {
        Some(format!("did you mean {}?", one_of(&partial_matches)))
    };

    let advice = suggestion.as_deref().unwrap_or("`faultlab glossary` lists all terms");
    let help = wrapped(advice, WIDTH - "help: ".len()).join("\n      ");
    CliError::from(format!("`{query}` is not in the glossary\nhelp: {help}"))
}

/// Returns the command that opens the term's lesson or scenario.
fn open_command(term: &Term) -> String {
    match &term.see {
        See::Lesson(name) => format!("faultlab learn {name}"),
        See::Scenario(name) => format!("faultlab lab {name}"),
    }
}

fn as_text(term: &Term) -> String {
    let mut paragraphs = vec![term.definition.clone()];
    if !term.aliases.is_empty() {
        paragraphs.push(format!("Also: {}", term.aliases.join(", ")));
    }
    paragraphs.push(format!("See: {}", open_command(term)));

    let mut text = format!("{}\n", term.name);
    for line in paragraphs.iter().flat_map(|paragraph| wrapped(paragraph, WIDTH - 2)) {
        let _ = writeln!(text, "  {line}");
    }
    text
}

fn as_json(term: &Term) -> Value {
    let (lesson, scenario) = match &term.see {
        See::Lesson(name) => (Some(name), None),
        See::Scenario(name) => (None, Some(name)),
    };
    json!({
        "name": term.name,
        "aliases": term.aliases,
        "definition": term.definition,
        "lesson": lesson,
        "scenario": scenario,
    })
}

fn all_as_text() -> String {
    let mut sections = glossary::sections().iter().map(|section| {
        let terms = section.terms.iter().map(as_text).join("\n");
        format!("{}\n\n{terms}", section.title.to_uppercase())
    });
    sections.join("\n")
}

fn all_as_markdown() -> String {
    let mut page = MARKDOWN_HEADER.to_owned();
    for section in glossary::sections() {
        let _ = writeln!(page, "\n## {}", section.title);
        for term in &section.terms {
            let _ = write!(page, "\n**{}**", term.name);
            if !term.aliases.is_empty() {
                let _ = write!(page, " (also: {})", term.aliases.join(", "));
            }
            let definition = wrapped(&term.definition, WIDTH).join("\n");
            // In Markdown, a backslash at the end of a line is a line break.
            let _ = writeln!(page, "\\\n{definition}\\\n`{}`", open_command(term));
        }
    }
    page
}
