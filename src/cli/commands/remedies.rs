//! `faultlab effects`: the measured effect of each mechanism on each failure class.

use std::fmt::Write;
use std::process::ExitCode;

use serde_json::{Value, json};

use crate::cli::output::text_layout::{paragraph, wrap_hanging};
use crate::cli::{Result, print, print_json_line, resolve_run_argument};
use crate::english;
use crate::experiments::Trials;
use crate::experiments::mechanism_effects::{
    Comparison, Difference, MechanismRow, Metric, Played, Runs, Trend,
};
use crate::faults::{CATALOGUE_CAPTION, FAULTS, table_order};
use crate::lab::parse::name_lookup;
use crate::mechanisms::setting_title;

/// Width in characters of the table columns that count failed and slow requests.
const COLUMN_WIDTH: usize = 17;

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
    #[arg(long, default_value_t = resolve_run_argument::SEED)]
    seed: u64,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Runs the protocol with and without each mechanism, and prints the comparison.
pub fn run(args: &Args) -> Result<ExitCode> {
    let protocol = name_lookup::protocol(&args.protocol)?;
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let runs = Runs::new(protocol, Trials { count: args.seeds, seed: args.seed, threads })?;
    let played = runs.run_all();
    let results = Results { mechanism_rows: runs.lines(&played), runs, played };
    if args.json {
        let (seed, seeds) = (args.seed, args.seeds);
        print_json_line(&json!({
            "protocol": protocol.name, "seed": seed, "seeds": seeds, "mechanisms": results.json(),
        }))?;
    } else {
        let (name, seeds) = (protocol.display_name(), english::count(args.seeds, "seed"));
        let title = format!("Effect of each mechanism on {name}, {seeds} per failure class\n");
        print(title + &results.text())?;
    }
    Ok(ExitCode::SUCCESS)
}

struct Results {
    runs: Runs,
    played: Vec<Played>,
    mechanism_rows: Vec<MechanismRow>,
}

impl Results {
    fn compare(&self, mechanism: usize, class: usize) -> Comparison {
        self.runs.compare(&self.played, mechanism, class)
    }

    fn json(&self) -> Value {
        let mut lines = json!(self.mechanism_rows);
        for mechanism in 0..self.mechanism_rows.len() {
            for class in 0..FAULTS.len() {
                lines[mechanism]["cells"][class]["comparison"] =
                    json!(self.compare(mechanism, class));
            }
        }
        lines
    }

    fn text(&self) -> String {
        if self.mechanism_rows.is_empty() {
            return paragraph(
                "This protocol has no mechanism switches. `faultlab run` lists the settings that \
                 would have helped in a given scenario.",
            );
        }
        let width = self
            .mechanism_rows
            .iter()
            .map(|line| setting_title(line.switch).len())
            .max()
            .unwrap_or(0);
        let mut text = paragraph(
            "Counts are totals over all seeds, without → with the mechanism. They are shown only \
             if several seeds agree; ? means that too few did, and · means no difference. A run is \
             unsafe if it violates a safety property, and stalled if it violates a liveness \
             property such as progress.",
        );
        let _ = writeln!(text, "\n{CATALOGUE_CAPTION}\n");
        text += &row("", width, Metric::ALL.map(|metric| metric.title().to_owned()));
        for class in table_order() {
            text += &self.class_rows(class, width);
        }
        let _ = writeln!(text, "\nCost without faults\n  {:width$}  events  mean latency", "");
        for (index, line) in self.mechanism_rows.iter().enumerate() {
            let MechanismRow { events_percent, time_percent, .. } = line;
            let mechanism = setting_title(line.switch);
            let cost = if self.runs.is_overhead_known(&self.played, index) {
                format!("{events_percent:>+5}%  {time_percent:>+11}%")
            } else {
                "not tested (applies only to the overload runs)".to_owned()
            };
            let _ = writeln!(text, "  {mechanism:width$}  {cost}");
        }
        text + "\n`faultlab mechanisms NAME` describes a mechanism. --json has all counts.\n"
    }

    /// Formats the table rows for one failure class, listing the mechanisms that made a difference.
    fn class_rows(&self, class: usize, width: usize) -> String {
        let variants = self.runs.variants(&self.played, class);
        let variants: Vec<&str> = variants.iter().map(|variant| variant.title()).collect();
        let title = FAULTS[class].title();
        if variants.is_empty() {
            return format!("{title}: not tested\n");
        }
        let mut text = match variants[..] {
            [only] if only == title => format!("{title}\n"),
            _ => wrap_hanging(&format!("{title} "), &format!("({})", variants.join("; "))),
        };
        let compared: Vec<Comparison> = (0..self.mechanism_rows.len())
            .map(|mechanism| self.compare(mechanism, class))
            .collect();
        for (line, comparison) in self.mechanism_rows.iter().zip(&compared) {
            if comparison.main_difference().is_some() {
                text += &row(
                    &setting_title(line.switch),
                    width,
                    comparison.differences.each_ref().map(cell),
                );
            }
        }
        if compared.iter().all(Comparison::is_harmless) {
            text.push_str("  no failures, with or without any mechanism\n");
        } else if compared.iter().all(|comparison| comparison.main_difference().is_none()) {
            text.push_str("  no mechanism made a consistent difference\n");
        }
        text
    }
}

fn row(name: &str, width: usize, cells: [String; 4]) -> String {
    let [unsafe_runs, stalled, failed, slow] = cells;
    format!(
        "  {name:width$}  {unsafe_runs:>11}  {stalled:>12} \
         {failed:>COLUMN_WIDTH$} {slow:>COLUMN_WIDTH$}\n"
    )
}

fn cell(difference: &Difference) -> String {
    match difference.trend {
        Trend::Better | Trend::Worse => {
            format!(
                "{} → {}",
                english::thousands(difference.without),
                english::thousands(difference.with)
            )
        }
        Trend::Inconclusive => "?".to_owned(),
        Trend::Same => "·".to_owned(),
    }
}
