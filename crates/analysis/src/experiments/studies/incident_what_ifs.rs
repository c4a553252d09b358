//! Runs an incident and each of its what-ifs over many seeds, and tabulates the figures that the
//! incident file defines.
//!
//! An *incident* is a model of a real outage, and a *what-if* is a change that might have prevented
//! or shortened it. A *figure* is a number measured in each run, such as the outage's duration.

use faultlab_lab::Scenario;
use faultlab_lab::incidents::{self, Incident, Rerun, Statistic};

use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::harness::trials::parallel_map;
use crate::experiments::{Experiment, Measured, Trials};

/// The experiment that runs the built-in incident and each of its what-if scenarios.
pub const EXPERIMENT: Experiment = Experiment {
    name: SCENARIO,
    title: "the impact of an outage and of its what-ifs, as medians over many seeds",
    parameters: &[],
    trials: 10,
    measure: |_, trials| measure(incidents::find(SCENARIO).expect("it is built in"), trials),
};

/// The name of the built-in incident.
pub(crate) const SCENARIO: &str = faultlab_assets::INCIDENTS[0].0;

/// The label of the result row for the incident as it happened, with no what-if applied.
const UNCHANGED: &str = "as it happened";
/// The column with the percentage of runs that ended while a measured duration, such as the
/// outage's length, was still ongoing.
pub const UNFINISHED: &str = "unfinished_percent";

/// The statistics that an incident file defines, measured in one run of that incident.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RunStatistics {
    /// The value of each figure, in the order of the incident file.
    measured_values: Vec<u64>,
    /// Whether the run ended while one of the measured durations was still ongoing.
    is_unfinished: bool,
}

impl RunStatistics {
    fn measure(incident: &'static Incident, scenario: &Scenario, seed: u64) -> RunStatistics {
        let run = Rerun::new(incident, scenario.clone(), seed).finish();
        let statistics = || run.incident.figures.iter().map(|(_, figure)| &figure.is);
        RunStatistics {
            measured_values: statistics()
                .map(|statistic| run.statistic(statistic) as u64)
                .collect(),
            is_unfinished: statistics().any(|statistic| run.is_ongoing(statistic)),
        }
    }
}

/// Runs an incident as it happened and with each of its what-if changes, all with the same seeds.
pub fn measure(incident: &'static Incident, trials: &Trials) -> Result<Measured, String> {
    // A variation is a row's label and the what-ifs that it applies. The first applies none.
    let mut variations = incident.variations();
    variations.insert(0, (UNCHANGED.to_owned(), Vec::new()));
    let mut scenarios = Vec::new();
    for (_, what_ifs) in &variations {
        scenarios.push(incident.scenario_with(what_ifs).map_err(|error| error.to_string())?);
    }

    let seeds = trials.count as usize;
    let runs = parallel_map(seeds * scenarios.len(), trials.threads, |job| {
        let seed = trials.seed_of((job % seeds) as u64);
        RunStatistics::measure(incident, &scenarios[job / seeds], seed)
    });

    let runs_by_variation = variations.into_iter().zip(runs.chunks(seeds));
    let rows = runs_by_variation.map(|((label, _), runs)| row(incident, label, runs));
    Ok(Measured { rows: rows.collect(), published: None })
}

/// Summarises each figure over the runs: by its mean if it records whether something occurred, and
/// otherwise by its median.
fn row(incident: &'static Incident, label: String, runs: &[RunStatistics]) -> Row {
    let mut cells = vec![("change", Cell::Text(label))];
    for (index, (name, figure)) in incident.figures.iter().enumerate() {
        let mut values: Vec<f64> =
            runs.iter().map(|run| run.measured_values[index] as f64).collect();
        values.sort_by(f64::total_cmp);
        let typical = match figure.is {
            Statistic::Occurs(_) => values.iter().sum::<f64>() / values.len() as f64,
            _ => values[values.len() / 2],
        };
        cells.push((name, Cell::Number(typical)));
        // A figure may also ask for columns with its lowest and highest value.
        if let Some((min_column, max_column)) = &figure.range {
            cells.push((min_column, Cell::Number(values[0])));
            cells.push((max_column, Cell::Number(values[values.len() - 1])));
        }
    }
    let unfinished = runs.iter().filter(|run| run.is_unfinished).count();
    cells.push((UNFINISHED, Cell::Number(100.0 * unfinished as f64 / runs.len() as f64)));
    Row(cells)
}
