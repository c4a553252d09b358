//! The tolerance table: one standard experiment for each protocol and failure class.
//!
//! `clusters` and `attacks` define the experiment, `verdict` reduces one run to a word, and a cell
//! reports its worst run. The runs take too long to wait for, so the screens read the results from
//! `assets/tolerance.json`. `faultlab tolerance --store` writes that file, and a test checks that
//! it is current.
//!
//! An *attack* is a set of faults, and a protocol's *bound* is the number of faulty nodes that it
//! is designed to tolerate. The table comes in two versions, one for each `Strength`.
//!
//! Non-goals: proof. "Tolerated" means only that these attacks failed.

mod attacks;
mod clusters;
pub mod measurement;
mod sentences;
mod verdict;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use faultlab_lab::Scenario;
use faultlab_protocols::faults::{Class, FAULTS};
use faultlab_protocols::protocols::Entry;
use faultlab_sim::Span;
use itertools::Itertools;
use serde::{Deserialize, Serialize};

use self::clusters::{CLUSTERS, Cluster};

/// The result of a run or of a cell. The measured results are ordered from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Tolerated,
    Degraded,
    ReadOnly,
    Blocks,
    Unsafe,
    NotApplicable,
    NoBound,
}

impl Verdict {
    pub const ALL: [Verdict; 7] = [
        Verdict::Tolerated,
        Verdict::Degraded,
        Verdict::ReadOnly,
        Verdict::Blocks,
        Verdict::Unsafe,
        Verdict::NotApplicable,
        Verdict::NoBound,
    ];

    pub const fn word(self) -> &'static str {
        match self {
            Verdict::Tolerated => "tolerated",
            Verdict::Degraded => "degraded",
            Verdict::ReadOnly => "read-only",
            Verdict::Blocks => "blocks",
            Verdict::Unsafe => "unsafe",
            Verdict::NotApplicable => "n/a",
            Verdict::NoBound => "no bound",
        }
    }

    /// Returns the definition for a legend.
    pub const fn meaning(self) -> &'static str {
        match self {
            Verdict::Tolerated => "safe, and kept working",
            Verdict::Degraded => "failed or slow requests, divergence or false suspicions",
            Verdict::ReadOnly => "finishes open transactions, commits no new ones",
            Verdict::Blocks => "safe, but no progress",
            Verdict::Unsafe => "safety violated",
            Verdict::NotApplicable => "the protocol makes no claim",
            Verdict::NoBound => "no number of faults to exceed",
        }
    }
}

/// How many faults the experiment injects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Strength {
    #[default]
    OneFault,
    /// One fault more than the protocol is designed to tolerate.
    BeyondBound,
}

impl Strength {
    pub const fn title(self) -> &'static str {
        match self {
            Strength::OneFault => "one fault",
            Strength::BeyondBound => "one fault more than the bound",
        }
    }
}

/// A verdict is rare if fewer than this percentage of its cell's runs have it.
const RARE_PERCENT: usize = 5;
/// Follows a rare verdict in a table.
pub const RARE_MARK: &str = "*";

/// Explains `RARE_MARK`.
pub fn rare_meaning() -> String {
    format!("in under {RARE_PERCENT}% of the runs")
}

/// The result of one protocol against one failure class.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cell {
    pub strength: Strength,
    pub protocol: String,
    pub class: String,
    pub verdict: Verdict,
    /// Why the cell has no measured verdict, or which bound its attacks exceed.
    pub(crate) note: Option<String>,
    /// The number of runs with each verdict. Empty if the verdict is not a measured one.
    pub runs: BTreeMap<Verdict, usize>,
    /// `None` if there is nothing to inject.
    pub worst: Option<Run>,
}

/// One run of the experiment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// A sentence that describes the attack. It also identifies the attack within its cell.
    pub injected: String,
    pub seed: u64,
    /// The time at which the verdict first shows, or the injection time if nothing went wrong.
    pub at: Span,
    /// Sentences that state the measurements.
    pub measured: String,
}

/// One labelled line of a cell's description.
pub struct Detail {
    pub label: &'static str,
    pub text: String,
}

impl Cell {
    pub fn is_rare(&self) -> bool {
        let total: usize = self.runs.values().sum();
        self.runs.get(&self.verdict).is_some_and(|runs| runs * 100 < total * RARE_PERCENT)
    }

    /// Returns `word`, which stands for this cell, with `RARE_MARK` if the verdict is rare.
    pub fn marked(&self, word: &str) -> String {
        if self.is_rare() { format!("{word}{RARE_MARK}") } else { word.to_owned() }
    }

    /// Returns the verdict for a heading, such as `unsafe in 1 of 400 runs` if it is rare.
    pub fn verdict_phrase(&self) -> String {
        let word = self.verdict.word();
        if !self.is_rare() {
            return word.to_owned();
        }
        let total: usize = self.runs.values().sum();
        format!("{word} in {} of {total} runs", self.runs[&self.verdict])
    }

    /// Returns the scenario of the worst run.
    pub fn scenario(&self) -> Option<Scenario> {
        let cluster = self.cluster()?;
        let worst = self.worst.as_ref()?;
        let class = classes().find(|class| class.name == self.class)?;
        let plan = attacks::plan(cluster, class, self.strength);
        let attack = plan.attacks.iter().find(|attack| attack.sentence == worst.injected)?;
        Some(cluster.scenario(class, attack))
    }

    /// Describes what was injected and what was measured.
    pub fn result(&self) -> Vec<Detail> {
        let mut lines = Vec::new();
        if let Some(note) = &self.note {
            let label = if self.is_measured() { "Bound" } else { "Why" };
            lines.push(Detail { label, text: note.clone() });
        }
        if let Some(worst) = &self.worst {
            lines.push(Detail { label: "Injected", text: worst.injected.clone() });
            lines.push(Detail { label: "Measured", text: worst.measured.clone() });
        }
        lines
    }

    /// Describes the runs and the cluster that gave the verdict.
    pub fn method(&self) -> Vec<Detail> {
        if self.is_measured()
            && let Some(worst) = &self.worst
            && let Some(cluster) = self.cluster()
            && let Some(scenario) = self.scenario()
        {
            vec![
                Detail { label: "Runs", text: self.describe_runs(worst.seed) },
                Detail { label: "Cluster", text: cluster.describe(&scenario) },
            ]
        } else {
            Vec::new()
        }
    }

    /// Returns whether the verdict comes from runs.
    fn is_measured(&self) -> bool {
        !self.runs.is_empty()
    }

    fn describe_runs(&self, seed: u64) -> String {
        let total: usize = self.runs.values().sum();
        // `runs` has one entry per verdict, so a single entry means that all runs agree.
        if self.runs.len() == 1 {
            return format!("All {total} runs had this result. The run above has seed {seed}.");
        }
        let worst_first = self.runs.iter().rev();
        let counts =
            worst_first.map(|(verdict, runs)| format!("{} in {runs}", verdict.word())).join(", ");
        format!("Seed {seed} gave the worst of {total} runs: {counts}.")
    }

    fn cluster(&self) -> Option<&'static Cluster> {
        CLUSTERS.iter().find(|cluster| cluster.entry.name == self.protocol)
    }
}

/// Lists the table's rows, with similar protocols together.
pub fn protocols() -> impl Iterator<Item = &'static Entry> {
    CLUSTERS.iter().map(|cluster| cluster.entry)
}

/// Lists the table's columns: the nine failure classes, in the order of their keyboard shortcuts,
/// `1` to `9`.
pub fn classes() -> impl Iterator<Item = &'static Class> {
    ('1'..='9').filter_map(|digit| FAULTS.into_iter().find(|class| class.digit == digit))
}

/// Returns the stored cells of both tables, row by row.
pub fn stored() -> &'static [Cell] {
    static CELLS: LazyLock<Vec<Cell>> = LazyLock::new(|| {
        serde_json::from_str(faultlab_assets::TOLERANCE_TABLE)
            .expect("`faultlab tolerance --store` wrote the file")
    });
    &CELLS
}

/// Returns the stored cells of one protocol, in the order of `classes`.
pub fn row(protocol: &str, strength: Strength) -> impl Iterator<Item = &'static Cell> {
    stored().iter().filter(move |cell| cell.protocol == protocol && cell.strength == strength)
}
