//! The tolerance table as text, and the files that store it and the remedies table.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use super::progress_line::set_task;
use super::text_layout::{definitions, paragraph, table};
use crate::cli::{Result, print};
use crate::experiments::mechanism_effects;
use crate::experiments::tolerance::measurement::measure;
use crate::experiments::tolerance::{Cell, Strength, Verdict, classes, protocols, row, stored};
use crate::faults::Class;

/// The comments in `docs/tolerance.md` between which the table is kept.
const MARKERS: [&str; 2] = ["<!-- tolerance table -->\n", "<!-- end of tolerance table -->"];

/// Returns the stored cells as JSON, for one protocol or for all.
pub(crate) fn cells(protocol: Option<&str>) -> Vec<serde_json::Value> {
    let wanted = stored().iter().filter(|cell| protocol.is_none_or(|name| cell.protocol == name));
    wanted.cloned().map(released_json).collect()
}

/// Keeps to the released verdicts, in which a read-only run is degraded, and adds a field for it.
fn released_json(mut cell: Cell) -> serde_json::Value {
    let is_read_only = cell.verdict == Verdict::ReadOnly;
    if is_read_only {
        cell.verdict = Verdict::Degraded;
    }
    if let Some(runs) = cell.runs.remove(&Verdict::ReadOnly) {
        *cell.runs.entry(Verdict::Degraded).or_default() += runs;
    }
    let mut json = serde_json::json!(cell);
    json["read_only"] = is_read_only.into();
    json
}

/// Renders both tables and a legend. If `verbose` is set, also describes each cell.
pub(crate) fn text(protocol: Option<&str>, verbose: bool) -> String {
    let names = protocols().map(|entry| entry.name);
    let names: Vec<&str> = names.filter(|name| protocol.is_none_or(|it| it == *name)).collect();
    if names.is_empty() {
        return paragraph(
            "A service graph has no row in the tolerance table. `faultlab audit` tries every \
             single fault on one.",
        );
    }
    let mut text = String::new();
    for strength in [Strength::OneFault, Strength::BeyondBound] {
        let mut columns = vec![vec!["protocol".to_owned()]];
        columns.extend(classes().map(|class| vec![class.title().to_owned()]));
        let mut details = String::new();
        for name in &names {
            columns[0].push((*name).to_owned());
            for ((cell, class), column) in row(name, strength).zip(classes()).zip(&mut columns[1..])
            {
                let word = cell.verdict.word();
                column.push(word.to_owned());
                if verbose {
                    let rows = definitions(2, &[cell.result(), cell.method()].concat());
                    let _ = write!(details, "{name} against {}: {word}\n{rows}\n", class.title());
                }
            }
        }
        let _ = write!(text, "With {}\n\n{}\n{details}", strength.title(), table(&columns));
    }
    text + &definitions(0, &Verdict::ALL.map(|verdict| (verdict.word(), verdict.meaning())))
}

/// Lists the failure classes of one protocol's row by verdict. Empty if it has no row.
pub(crate) fn summary(protocol: &str) -> String {
    let groups = Verdict::ALL.into_iter().filter_map(|verdict| {
        let cells = row(protocol, Strength::OneFault).zip(classes());
        let titles = cells.filter(|(cell, _)| cell.verdict == verdict).map(|(_, it)| it.title());
        let titles: Vec<&str> = titles.collect();
        (!titles.is_empty()).then(|| (verdict.word(), titles.join(", ")))
    });
    let groups: Vec<_> = groups.collect();
    if groups.is_empty() {
        return String::new();
    }
    let command = "faultlab tolerance --verbose";
    format!("\nMeasured with one fault (`{command}` has the details)\n{}", definitions(2, &groups))
}

/// Runs the experiments, and writes their results to a checkout of faultlab.
pub(crate) fn store(checkout: &Path, threads: usize) -> Result<()> {
    let [manual, results] =
        ["docs/tolerance.md", "assets/tolerance.json"].map(|name| checkout.join(name));
    // Check the folder first, because the experiment is slow.
    let old = fs::read_to_string(&manual).unwrap_or_default();
    let parts = old.split_once(MARKERS[0]).filter(|_| results.is_file());
    let parts = parts.and_then(|(before, rest)| Some((before, rest.split_once(MARKERS[1])?.1)));
    let Some((before, after)) = parts else {
        return Err(format!(
            "--store: `{}` is not a checkout of faultlab; expected assets/tolerance.json and \
             docs/tolerance.md with the table",
            checkout.display()
        )
        .into());
    };
    set_task("Measuring the tolerance table");
    let cells = measure(threads);
    set_task("Measuring the effects of the mechanisms");
    let remedies =
        (checkout.join("assets/remedies.txt"), mechanism_effects::stored::measure(threads));
    set_task("");
    // With one cell per line, a diff shows which cells changed.
    let lines = cells.iter().map(|cell| serde_json::to_string(cell).expect("a cell is plain data"));
    let json = format!("[\n{}\n]\n", lines.collect::<Vec<_>>().join(",\n"));
    let page = [before, MARKERS[0], &markdown(&cells), MARKERS[1], after].concat();
    for (path, text) in [(results, json), (manual, page), remedies] {
        fs::write(&path, text)
            .map_err(|error| format!("cannot write {}: {error}", path.display()))?;
        print(format_args!("Wrote {}\n", path.display()))?;
    }
    Ok(())
}

/// Renders the table for one fault in Markdown, with the exceptions in bold.
fn markdown(cells: &[Cell]) -> String {
    let titles: Vec<&str> = classes().map(Class::title).collect();
    let mut text = format!("| | {} |\n|{}\n", titles.join(" | "), "---|".repeat(titles.len() + 1));
    for entry in protocols() {
        let own = cells.iter().filter(|it| it.protocol == entry.name);
        let words = own.filter(|it| it.strength == Strength::OneFault).map(|it| match it.verdict {
            Verdict::Tolerated | Verdict::NotApplicable => it.verdict.word().to_owned(),
            verdict => format!("**{}**", verdict.word()),
        });
        let words = words.collect::<Vec<_>>().join(" | ");
        let _ = writeln!(text, "| {} | {words} |", entry.display_name());
    }
    text
}
