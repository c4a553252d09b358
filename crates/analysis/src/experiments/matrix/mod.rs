//! The scripted scenarios of each protocol, arranged by failure class.
//!
//! A protocol is correct only under its failure model, and each cell demonstrates this. A cell is a
//! built-in scenario with an id: `S…` if the protocol must tolerate the faults, `V…` if they must
//! cause a violation or a stall. The submodules compute the verdict of a run, vary a cell over
//! seeds, and shrink a failing run to a minimal set of faults.
//!
//! Non-goals: saying which classes a protocol tolerates. Many scenarios exceed the protocol's fault
//! bound or disable a safeguard on purpose, so `tolerance` answers that question.

pub mod format_results;
mod randomise_scenario;
mod seed_sweep;
mod shrink;
pub mod verdict;

use format_results::CellResult;
pub(crate) use seed_sweep::Sweep;
use seed_sweep::run_variation;
pub use seed_sweep::sweep;
use serde::Serialize;
pub(crate) use verdict::Judgement;
pub use verdict::judge;
use verdict::play;

use faultlab_lab::{Report, Scenario, read_scenario};

use super::Trials;
use super::harness::trials::parallel_map;

/// The seed used to run a cell's scenario exactly as written (the scripted run), as opposed to its
/// random variations.
pub(crate) const SEED: u64 = 1;
/// Maximum number of runs per batch of matrix cells. Each batch is summarised before the next
/// starts, which bounds memory use.
const RUNS_AT_ONCE: usize = 1 << 14;

/// A cell of the matrix: one protocol under one fault scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cell {
    /// The protocol's name in the catalogue.
    pub protocol: &'static str,
    /// Name of the failure class that the scenario injects.
    pub class: String,
    /// The cell's ID within its protocol, such as `S1` (must survive the faults) or `V2` (must
    /// violate a property).
    pub id: String,
    /// Name of the scenario.
    pub name: String,
    /// The scenario that injects the faults and states the expected outcome.
    pub scenario: Scenario,
}

/// The expected outcome of a cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ExpectedOutcome {
    /// The protocol must tolerate the faults.
    Survive,
    /// The protocol must violate a property or stall.
    Break,
}

impl Cell {
    /// Creates a cell from a scenario. Returns `None` if the scenario has no `cell` field.
    pub fn of(name: &str, scenario: Scenario) -> Option<Cell> {
        let spec = scenario.cell.clone()?;
        let protocol = scenario.protocol.entry().name;
        Some(Cell { protocol, class: spec.class, id: spec.id, name: name.to_owned(), scenario })
    }

    /// Returns whether the protocol must tolerate the cell's faults or must fail, according to the
    /// cell's ID.
    pub fn demand(&self) -> ExpectedOutcome {
        if self.id.starts_with('S') { ExpectedOutcome::Survive } else { ExpectedOutcome::Break }
    }

    /// Runs the cell's scenario as written, with the fixed seed, and returns its verdict.
    pub fn play(&self) -> Judgement {
        judge(&self.scenario, SEED)
    }
}

/// Returns all cells, sorted by protocol and then by id.
///
/// # Errors
/// Fails if a built-in scenario cannot be parsed.
pub fn cells() -> Result<Vec<Cell>, Report> {
    let mut cells = Vec::new();
    for (name, text) in faultlab_assets::SCENARIOS {
        cells.extend(Cell::of(name, read_scenario(name, text)?));
    }
    let protocol_index = |protocol: &str| {
        faultlab_protocols::protocols::PROTOCOLS.iter().position(|entry| entry.name == protocol)
    };
    cells.sort_by_cached_key(|cell| {
        let IdSortKey { kind, number, variant } = id_sort_key(&cell.id);
        (protocol_index(cell.protocol), kind.to_owned(), number, variant.to_owned())
    });
    Ok(cells)
}

/// The parts of a cell id, such as `V`, 1 and `b` for `V1b`, in the order of comparison.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct IdSortKey<'a> {
    kind: &'a str,
    number: u32,
    variant: &'a str,
}

/// Splits a cell id into a sort key, so that `S2` comes before `S10` and `V1b` after `V1`.
fn id_sort_key(id: &str) -> IdSortKey<'_> {
    let (kind, after_kind) = id.split_at_checked(1).unwrap_or((id, ""));
    let variant = after_kind.trim_start_matches(|c: char| c.is_ascii_digit());
    let digits = &after_kind[..after_kind.len() - variant.len()];
    IdSortKey { kind, number: digits.parse().unwrap_or(u32::MAX), variant }
}

/// Runs a scenario and returns a replay token for the end of the run.
pub fn token(scenario: &Scenario, seed: u64) -> String {
    play(scenario, seed).token(scenario)
}

/// Computes the result of each matrix cell by running its scenario as written and in `trials.count`
/// random variations. To report progress, calls `on_start` with each cell's index as it starts.
pub fn compute(
    cells: &[Cell],
    trials: &Trials,
    on_start: impl Fn(usize) + Sync,
) -> Vec<CellResult> {
    let seeds = trials.count as usize;
    let batch_size = (RUNS_AT_ONCE / seeds.max(1)).max(1);
    let mut results = Vec::new();
    for batch in cells.chunks(batch_size) {
        let first = results.len();
        results.extend(compute_batch(batch, trials, &|index| on_start(first + index)));
    }
    results
}

/// Like `compute`, but passes `on_start` an index within the batch.
fn compute_batch(
    batch: &[Cell],
    trials: &Trials,
    on_start: &(dyn Fn(usize) + Sync),
) -> Vec<CellResult> {
    let seeds = trials.count as usize;
    // Put the runs of all cells in this batch into one parallel job list, so that cores do not sit
    // idle waiting for one cell's slowest run.
    let variations = parallel_map(batch.len() * seeds, trials.threads, |job| {
        // The jobs are numbered cell by cell, with one for each seed.
        let index = job / seeds;
        let trial = job % seeds;
        if trial == 0 {
            on_start(index);
        }
        run_variation(&batch[index], trials.seed_of(trial as u64))
    });

    // Then summarise each cell's variations, and run its scenario as written.
    parallel_map(batch.len(), trials.threads, |index| {
        let cell = &batch[index];
        let sweep = if seeds == 0 {
            // Without variations, the cell starts only now.
            on_start(index);
            None
        } else {
            Some(Sweep::of(cell, &variations[index * seeds..(index + 1) * seeds]))
        };
        CellResult::from_finished_run(cell, &play(&cell.scenario, SEED), sweep.as_ref())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cell_ids_sort_numerically() {
        let mut ids = ["V1b", "S10", "V2", "S2", "V1", "S1"];
        ids.sort_by_key(|id| id_sort_key(id));
        assert_eq!(ids, ["S1", "S2", "S10", "V1", "V1b", "V2"]);
    }
}
