//! The tolerance table as text, and the files that store it and the remedies table.
//!
//! The table has a row for each protocol and a column for each failure class. A `Cell` has the
//! verdict of experiments with that pair, at one `Strength`: one fault, or more than the protocol
//! is designed for. The experiments are slow, so the program ships with their stored results.
//!
//! ```text
//! With one fault
//!
//! protocol            crash-stop  crash-recovery   omission     timing       gray  Byzantine
//! raft                 tolerated       tolerated     blocks   degraded   degraded     unsafe
//! ```
//!
//! The *remedies table* has the measured effect of each fault-tolerance mechanism. It is stored by
//! the same command.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use faultlab_analysis::experiments::mechanism_effects;
use faultlab_analysis::experiments::tolerance::measurement::measure;
use faultlab_analysis::experiments::tolerance::{
    Cell, RARE_MARK, Strength, Verdict, classes, protocols, rare_meaning, row, stored,
};
use faultlab_protocols::faults::Class;
use itertools::Itertools;

use super::progress_line::set_task;
use super::text_layout::{definitions, paragraph, table};
use crate::cli::{Result, files, print};

/// The comments in `docs/tolerance.md` between which the table is kept.
const START_MARKER: &str = "<!-- tolerance table -->\n";
const END_MARKER: &str = "<!-- end of tolerance table -->";

/// Returns the stored cells as JSON, for one protocol or for all.
pub(crate) fn cells(protocol: Option<&str>) -> Vec<serde_json::Value> {
    let wanted = stored().iter().filter(|cell| protocol.is_none_or(|name| cell.protocol == name));
    wanted.cloned().map(cell_json).collect()
}

/// Converts a cell to JSON. `docs/json.md` defines no read-only verdict, so such a cell is written
/// as degraded, with the field `read_only` set.
fn cell_json(mut cell: Cell) -> serde_json::Value {
    let is_rare = cell.is_rare();
    let is_read_only = cell.verdict == Verdict::ReadOnly;
    if is_read_only {
        cell.verdict = Verdict::Degraded;
    }
    if let Some(runs) = cell.runs.remove(&Verdict::ReadOnly) {
        *cell.runs.entry(Verdict::Degraded).or_default() += runs;
    }
    let mut json = serde_json::json!(cell);
    json["read_only"] = is_read_only.into();
    json["rare"] = is_rare.into();
    json
}

/// Renders a table for each `Strength`, and a legend. If `verbose` is set, also describes each
/// cell.
pub(crate) fn text(protocol: Option<&str>, verbose: bool) -> String {
    let names: Vec<&str> = protocols()
        .map(|entry| entry.name)
        .filter(|name| protocol.is_none_or(|wanted| wanted == *name))
        .collect();
    if names.is_empty() {
        return paragraph(
            "A service graph has no row in the tolerance table. `faultlab audit` tries every \
             single fault on one.",
        );
    }

    let mut text = String::new();
    for strength in [Strength::OneFault, Strength::BeyondBound] {
        let _ = writeln!(text, "With {}\n\n{}", strength.title(), verdict_table(&names, strength));
        if verbose {
            text += &describe_cells(&names, strength);
        }
    }
    let mut legend = Verdict::ALL.map(|verdict| (verdict.word(), verdict.meaning())).to_vec();
    let rare = rare_meaning();
    legend.push((RARE_MARK, &rare));
    text + &definitions(0, &legend)
}

fn verdict_table(protocols: &[&str], strength: Strength) -> String {
    let mut columns = vec![vec!["protocol".to_owned()]];
    columns.extend(classes().map(|class| vec![class.title().to_owned()]));
    for &protocol in protocols {
        columns[0].push(protocol.to_owned());
        for (cell, column) in row(protocol, strength).zip(&mut columns[1..]) {
            column.push(cell.marked(cell.verdict.word()));
        }
    }
    table(&columns)
}

/// Describes the result and the method of each cell.
fn describe_cells(protocols: &[&str], strength: Strength) -> String {
    let mut text = String::new();
    for protocol in protocols {
        for (cell, class) in row(protocol, strength).zip(classes()) {
            let verdict = cell.verdict_phrase();
            let lines = cell.result().into_iter().chain(cell.method());
            let rows: Vec<_> = lines.map(|detail| (detail.label, detail.text)).collect();
            let details = definitions(2, &rows);
            let _ = writeln!(text, "{protocol} against {}: {verdict}\n{details}", class.title());
        }
    }
    text
}

/// Lists the failure classes of one protocol's row by verdict. Empty if it has no row.
pub(crate) fn summary(protocol: &str) -> String {
    let mut groups = Vec::new();
    for verdict in Verdict::ALL {
        let titles: Vec<String> = row(protocol, Strength::OneFault)
            .zip(classes())
            .filter(|(cell, _)| cell.verdict == verdict)
            .map(|(cell, class)| {
                let rarely = if cell.is_rare() { " (rarely)" } else { "" };
                format!("{}{rarely}", class.title())
            })
            .collect();
        if !titles.is_empty() {
            groups.push((verdict.word(), titles.join(", ")));
        }
    }
    if groups.is_empty() {
        return String::new();
    }

    let command = "faultlab tolerance --verbose";
    format!("\nMeasured with one fault (`{command}` has the details)\n{}", definitions(2, &groups))
}

/// Runs the experiments, and writes their results to a checkout of faultlab.
pub(crate) fn store(checkout: &Path, threads: usize) -> Result<()> {
    let page_path = checkout.join("docs/tolerance.md");
    let results_path = checkout.join("assets/tolerance.json");

    // Check the folder first, because the experiment is slow.
    let old_page = fs::read_to_string(&page_path).unwrap_or_default();
    let (before_table, after_table) = match split_around_table(&old_page) {
        Some(parts) if results_path.is_file() => parts,
        _ => {
            let message = format!(
                "--store: `{}` is not a checkout of faultlab; expected assets/tolerance.json and \
                 docs/tolerance.md with the table",
                checkout.display()
            );
            return Err(message.into());
        }
    };

    set_task("Measuring the tolerance table");
    let cells = measure(threads);
    set_task("Measuring the effects of the mechanisms");
    let remedies = mechanism_effects::stored::measure(threads);
    set_task("");

    let page = [before_table, START_MARKER, &markdown(&cells), END_MARKER, after_table].concat();
    write_and_announce(&results_path, &stored_json(&cells))?;
    write_and_announce(&page_path, &page)?;
    write_and_announce(&checkout.join("assets/remedies.txt"), &remedies)
}

/// Returns the text of `docs/tolerance.md` before and after the table and its markers.
fn split_around_table(page: &str) -> Option<(&str, &str)> {
    let (before, table_and_after) = page.split_once(START_MARKER)?;
    let (_, after) = table_and_after.split_once(END_MARKER)?;
    Some((before, after))
}

fn write_and_announce(path: &Path, text: &str) -> Result<()> {
    files::write_out(path, text)?;
    print(format_args!("Wrote {}\n", path.display()))
}

/// Formats a JSON array with one cell per line, so that a diff shows which cells changed.
fn stored_json(cells: &[Cell]) -> String {
    let mut lines =
        cells.iter().map(|cell| serde_json::to_string(cell).expect("a cell is plain data"));
    format!("[\n{}\n]\n", lines.join(",\n"))
}

/// Renders the table for one fault in Markdown. A fault that is not tolerated is in bold.
fn markdown(cells: &[Cell]) -> String {
    let titles: Vec<&str> = classes().map(Class::title).collect();
    let mut text = format!("| | {} |\n|{}\n", titles.join(" | "), "---|".repeat(titles.len() + 1));
    for protocol in protocols() {
        let verdicts = cells
            .iter()
            .filter(|cell| cell.protocol == protocol.name && cell.strength == Strength::OneFault)
            .map(markdown_verdict)
            .join(" | ");
        let _ = writeln!(text, "| {} | {verdicts} |", protocol.display_name);
    }
    text
}

fn markdown_verdict(cell: &Cell) -> String {
    let word = cell.verdict.word();
    match cell.verdict {
        Verdict::Tolerated | Verdict::NotApplicable => word.to_owned(),
        _ if cell.is_rare() => format!("**{word}**\\{RARE_MARK}"),
        _ => format!("**{word}**"),
    }
}
