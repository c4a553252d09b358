//! `faultlab glossary`: definitions of the technical terms, as text, JSON or Markdown.

use std::fmt::Write;
use std::process::ExitCode;

use serde_json::{Value, json};

use crate::cli::{CliError, Result, print, print_json_line};
use crate::lab::parse::translate_ron_errors::{did_you_mean, one_of};
use crate::lessons::glossary;
use crate::lessons::glossary::{See, Term};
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
    match term {
        _ if args.json => {
            let terms = term.map_or_else(|| glossary::terms().collect(), |term| vec![term]);
            print_json_line(
                &json!({ "terms": terms.into_iter().map(as_json).collect::<Vec<_>>() }),
            )?;
        }
        Some(term) => print(as_text(term))?,
        None if args.markdown => print(markdown())?,
        None => {
            let sections = glossary::sections().iter().map(|section| {
                let terms: Vec<String> = section.terms.iter().map(as_text).collect();
                format!("{}\n\n{}", section.title.to_uppercase(), terms.join("\n"))
            });
            print(sections.collect::<Vec<_>>().join("\n"))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Builds the error for an unknown term. It suggests partial matches, or the nearest spelling.
fn unknown_term_error(query: &str) -> CliError {
    let partial = glossary::terms().filter(|term| term.matches(query)).take(SUGGESTIONS_MAX);
    let partial: Vec<&str> = partial.map(|term| term.name.as_str()).collect();
    let help = if partial.is_empty() {
        let names: Vec<&str> = glossary::terms().flat_map(Term::names).collect();
        did_you_mean(query, &names)
    } else {
        Some(format!("did you mean {}?", one_of(&partial)))
    };
    let help = help.unwrap_or_else(|| "`faultlab glossary` lists all terms".to_owned());
    let help = wrapped(&help, WIDTH - "help: ".len()).join("\n      ");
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
    let aliases = (!term.aliases.is_empty()).then(|| format!("Also: {}", term.aliases.join(", ")));
    let paragraphs =
        [Some(term.definition.clone()), aliases, Some(format!("See: {}", open_command(term)))];
    let mut text = format!("{}\n", term.name);
    for line in paragraphs.iter().flatten().flat_map(|paragraph| wrapped(paragraph, WIDTH - 2)) {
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

fn markdown() -> String {
    let mut page = MARKDOWN_HEADER.to_owned();
    for section in glossary::sections() {
        let _ = writeln!(page, "\n## {}", section.title);
        for term in &section.terms {
            let _ = write!(page, "\n**{}**", term.name);
            if !term.aliases.is_empty() {
                let _ = write!(page, " (also: {})", term.aliases.join(", "));
            }
            let definition = wrapped(&term.definition, WIDTH).join("\n");
            let _ = writeln!(page, "\\\n{definition}\\\n`{}`", open_command(term));
        }
    }
    page
}
