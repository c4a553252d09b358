//! `faultlab effects`: the measured effect of each mechanism on each failure class.
//!
//! Each failure class is injected with every mechanism turned on and off.
//!
//! A *mechanism* is a fault-tolerance feature that a setting, its *switch*, turns on. The report
//! has a block for each failure class, with a row for each mechanism that made a difference. The
//! four columns count unsafe runs, stalled runs, failed requests and slow requests, each as
//! `without → with` the mechanism. A second table gives each mechanism's cost without faults.

use std::fmt::Write;
use std::process::ExitCode;

use faultlab_analysis::experiments::Trials;
use faultlab_analysis::experiments::mechanism_effects::{
    Comparison, Difference, MechanismRow, Metric, Played, Runs, Trend,
};
use faultlab_lab::parse::name_lookup;
use faultlab_lab::run_source;
use faultlab_protocols::faults::{CATALOGUE_CAPTION, FAULTS, table_order};
use faultlab_protocols::mechanisms::setting_title;
use faultlab_support::english;
use serde_json::{Value, json};

use crate::cli::output::table::{Align, Table};
use crate::cli::output::text_layout::{definitions, paragraph, wrap_hanging};
use crate::cli::{Result, core_count, print, print_json_line};

/// The least width of each metric's column.
const COLUMN_WIDTHS: [usize; 4] = [11, 12, 16, 16];

/// The arguments of `effects`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The protocol to inject the faults into
    #[arg(default_value = "raft")]
    protocol: String,
    /// Number of seeds per failure class; each seed uses the next variant of the class
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    seeds: u64,
    /// The seed from which the seeds of the runs are derived
    #[arg(long, default_value_t = run_source::SEED)]
    seed: u64,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Runs the protocol with and without each mechanism, and prints the comparison.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let protocol = name_lookup::protocol(&args.protocol)?;
    let runs =
        Runs::new(protocol, Trials { count: args.seeds, seed: args.seed, threads: core_count() })?;
    let outcomes = runs.run_all();
    let results = Results { mechanism_rows: runs.lines(&outcomes), runs, outcomes };

    if args.json {
        print_json_line(&json!({
            "protocol": protocol.name,
            "seed": args.seed,
            "seeds": args.seeds,
            "mechanisms": results.json(),
        }))?;
    } else {
        let name = protocol.display_name;
        let seeds = english::count(args.seeds, "seed");
        let title = format!("Effect of each mechanism on {name}, {seeds} per failure class\n");
        print(title + &results.text())?;
    }
    Ok(ExitCode::SUCCESS)
}

/// The measurements. A `mechanism` is an index into `mechanism_rows`, and a `class` into `FAULTS`.
struct Results {
    /// The plan of the runs: every combination of seed, failure class and toggled mechanism.
    runs: Runs,
    /// The results of those runs.
    outcomes: Vec<Played>,
    mechanism_rows: Vec<MechanismRow>,
}

impl Results {
    fn compare(&self, mechanism: usize, class: usize) -> Comparison {
        self.runs.compare(&self.outcomes, mechanism, class)
    }

    /// Serialises the mechanism rows, and adds a `comparison` to the cell of each failure class.
    fn json(&self) -> Value {
        let mut rows = json!(self.mechanism_rows);
        for mechanism in 0..self.mechanism_rows.len() {
            for class in 0..FAULTS.len() {
                rows[mechanism]["cells"][class]["comparison"] =
                    json!(self.compare(mechanism, class));
            }
        }
        rows
    }

    fn text(&self) -> String {
        if self.mechanism_rows.is_empty() {
            return paragraph(
                "This protocol has no mechanism switches. `faultlab run` lists the settings that \
                 would have helped in a given scenario.",
            );
        }

        let mut text = paragraph(
            "Counts are totals over all seeds, without → with the mechanism. They are shown only \
             if several seeds agree; ? means that too few did, and · means no difference. A run is \
             unsafe if it violates a safety property, and stalled if it violates a liveness \
             property such as progress.",
        );
        let _ = writeln!(text, "\n{CATALOGUE_CAPTION}\n");
        text += &self.class_table();
        text += &self.cost_table();
        text + "\n`faultlab mechanisms NAME` describes a mechanism. --json has all counts.\n"
    }

    /// Formats the table of the mechanisms that made a difference, by failure class.
    fn class_table(&self) -> String {
        let blocks: Vec<ClassBlock> =
            table_order().into_iter().map(|class| self.class_block(class)).collect();
        // Wide headings keep the columns in the same place for every run of the command.
        let title_widths = self.mechanism_rows.iter().map(|row| setting_title(row.switch).len());
        let mut headings = vec![" ".repeat(title_widths.max().unwrap_or(0))];
        for (metric, width) in Metric::ALL.iter().zip(COLUMN_WIDTHS) {
            headings.push(format!("{:>width$}", metric.title()));
        }
        let mut rows = vec![&headings];
        rows.extend(blocks.iter().flat_map(|block| &block.rows));

        let layout = Table { indent: 2, ..Table::new(&[Align::Left, Align::Right]) };
        let mut lines = layout.lines(&rows).into_iter();
        let mut text = lines.next().unwrap_or_default();
        for block in &blocks {
            text += &block.heading;
            text.extend(lines.by_ref().take(block.rows.len()));
        }
        text
    }

    fn class_block(&self, class: usize) -> ClassBlock {
        let variants = self.runs.variants(&self.outcomes, class);
        let variants: Vec<&str> = variants.iter().map(|variant| variant.title()).collect();
        let title = FAULTS[class].title();
        if variants.is_empty() {
            return ClassBlock { heading: format!("{title}: not tested\n"), rows: Vec::new() };
        }
        // Head the block with the class and its tested variants, unless that only repeats the
        // title.
        let mut heading = match variants[..] {
            [only] if only == title => format!("{title}\n"),
            _ => wrap_hanging(&format!("{title} "), &format!("({})", variants.join("; "))),
        };

        let comparisons: Vec<Comparison> = (0..self.mechanism_rows.len())
            .map(|mechanism| self.compare(mechanism, class))
            .collect();
        let mut rows = Vec::new();
        for (row, comparison) in self.mechanism_rows.iter().zip(&comparisons) {
            if comparison.main_difference().is_some() {
                let mut cells = vec![setting_title(row.switch)];
                cells.extend(comparison.differences.iter().map(format_difference));
                rows.push(cells);
            }
        }
        if comparisons.iter().all(Comparison::is_harmless) {
            heading.push_str("  no failures, with or without any mechanism\n");
        } else if rows.is_empty() {
            heading.push_str("  no mechanism made a consistent difference\n");
        }
        ClassBlock { heading, rows }
    }

    /// Formats the overhead of each mechanism in a run without faults.
    fn cost_table(&self) -> String {
        let mut rows = vec![(String::new(), "events  mean latency".to_owned())];
        for (mechanism, row) in self.mechanism_rows.iter().enumerate() {
            let cost = if self.runs.is_overhead_known(&self.outcomes, mechanism) {
                format!("{:>+5}%  {:>+11}%", row.events_percent, row.time_percent)
            } else {
                "not tested (applies only to the overload runs)".to_owned()
            };
            rows.push((setting_title(row.switch), cost));
        }
        format!("\nCost without faults\n{}", definitions(2, &rows))
    }
}

/// The part of the table for one failure class.
struct ClassBlock {
    heading: String,
    rows: Vec<Vec<String>>,
}

fn format_difference(difference: &Difference) -> String {
    match difference.trend {
        Trend::Better | Trend::Worse => {
            let without = english::thousands(difference.without);
            let with = english::thousands(difference.with);
            format!("{without} → {with}")
        }
        Trend::Inconclusive => "?".to_owned(),
        Trend::Same => "·".to_owned(),
    }
}
