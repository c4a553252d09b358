//! Runs an incident and each of its what-ifs over many seeds, and tabulates the figures that the
//! incident file defines.

#[doc(hidden)]
pub use crate::compat::types::experiments_studies_incident_what_ifs::*;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::harness::trials::parallel_map;
use crate::experiments::{Experiment, Measured, Trials};
use crate::incidents;
use crate::incidents::{Incident, IncidentRun, Rerun, Statistic};
use crate::lab::Scenario;
use crate::sim::collections::Sort;

/// The experiment that runs the built-in incident and each of its what-if scenarios.
pub const EXPERIMENT: Experiment = Experiment {
    name: SCENARIO,
    title: "the impact of an outage and of its what-ifs, as medians over many seeds",
    parameters: &[],
    trials: 10,
    measure: |_, trials| measure(incidents::find(SCENARIO).expect("it is built in"), trials),
};

/// The name of the built-in incident.
pub const SCENARIO: &str = incidents::INCIDENTS[0].0;

/// The label of the result row for the incident as it happened, with no what-if applied.
const UNCHANGED: &str = "as it happened";
/// The column with the percentage of runs that ended before one of their durations did.
pub(crate) const UNFINISHED: &str = "unfinished_percent";

/// The statistics that an incident file defines, measured in one run of that incident.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunStatistics {
    measured_values: Vec<u64>,
    is_unfinished: bool,
}

impl RunStatistics {
    /// Runs a scenario and collects the statistics of the built-in incident that it models. The
    /// result is empty if it models none.
    pub fn of(scenario: &Scenario, seed: u64) -> RunStatistics {
        let run =
            |incident| RunStatistics::read(&Rerun::new(incident, scenario.clone(), seed).finish());
        incidents::of(scenario).map(run).unwrap_or_default()
    }

    fn read(day: &IncidentRun) -> RunStatistics {
        let figures =
            day.incident.figures.iter().map(|(_, figure)| day.statistic(&figure.is) as u64);
        let is_unfinished = day.incident.figures.iter().any(|(_, it)| day.is_ongoing(&it.is));
        RunStatistics { measured_values: figures.collect(), is_unfinished }
    }
}

/// Runs an incident as it happened and with each of its what-if changes, all with the same seeds.
pub(crate) fn measure(incident: &'static Incident, trials: &Trials) -> Result<Measured, String> {
    let mut variations = incident.variations();
    variations.insert(0, (UNCHANGED.to_owned(), Vec::new()));
    let scenarios = variations.iter().map(|(_, what_ifs)| incident.scenario_with(what_ifs));
    let scenarios: Vec<Scenario> =
        scenarios.collect::<Result<_, _>>().map_err(|e| e.to_string())?;
    let count = trials.count as usize;
    let runs = parallel_map(count * scenarios.len(), trials.threads, |piece| {
        let seed = trials.seed_of((piece % count) as u64);
        RunStatistics::read(&Rerun::new(incident, scenarios[piece / count].clone(), seed).finish())
    });
    let rows = variations.into_iter().zip(runs.chunks(count));
    let rows = rows.map(|((name, _), runs)| row(incident, name, runs));
    Ok(Measured { rows: rows.collect(), published: None })
}

fn row(incident: &'static Incident, name: String, runs: &[RunStatistics]) -> Row {
    let mut cells = vec![("change", Cell::Text(name))];
    for (index, (name, figure)) in incident.figures.iter().enumerate() {
        let mut values: Vec<f64> =
            runs.iter().map(|run| run.measured_values[index] as f64).collect();
        values.order_by(f64::total_cmp);
        let typical = match figure.is {
            Statistic::Occurs(_) => values.iter().sum::<f64>() / values.len() as f64,
            _ => values[values.len() / 2],
        };
        cells.push((name, Cell::Number(typical)));
        if let Some((least, most)) = &figure.range {
            cells.push((least, Cell::Number(values[0])));
            cells.push((most, Cell::Number(values[values.len() - 1])));
        }
    }
    let unfinished = runs.iter().filter(|run| run.is_unfinished).count();
    cells.push((UNFINISHED, Cell::Number(100.0 * unfinished as f64 / runs.len() as f64)));
    Row(cells)
}
