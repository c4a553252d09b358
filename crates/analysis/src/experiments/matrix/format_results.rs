//! The matrix results as JSON and as text.
//!
//! A *cell* of the matrix is one protocol under one fault scenario. It is run once as written (the
//! *scripted* run), and optionally in many random variations (a *sweep*). Its *demand* is the
//! expected outcome: to survive the faults, or to break. A *replay token* is a string from which a
//! run can be reproduced.

use std::collections::BTreeMap;
use std::fmt::Write;

use faultlab_protocols::faults::FAULTS;
use faultlab_protocols::oracles::display_names;
use serde::Serialize;

use super::verdict::Played;
use super::{Cell, ExpectedOutcome, Judgement, Sweep};

/// The result of one cell of the matrix: one protocol under one fault scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CellResult {
    /// Name of the protocol.
    pub protocol: &'static str,
    /// Name of the failure class.
    pub class: String,
    /// The matrix cell's ID within its protocol, such as `S1` or `V2`.
    pub(crate) id: String,
    /// Name of the scenario.
    pub(crate) scenario: String,
    /// Title of the scenario.
    pub(crate) title: String,
    /// Whether the protocol is expected to tolerate the faults or to fail.
    pub demand: ExpectedOutcome,
    /// The verdict of running the scenario as written, with a fixed seed.
    pub(crate) verdict: &'static str,
    /// The property that did not hold when the scenario was run as written, if any.
    pub(crate) property: Option<&'static str>,
    /// Whether the scenario met all of its expectations when run as written.
    pub(crate) as_expected: bool,
    /// Results of rerunning the scenario with other seeds, if that was requested.
    pub(crate) sweep: Option<SweepSummary>,
    /// Replay token of the scenario as written. If the randomised runs had an unexpected outcome,
    /// this is the token of a failing randomised run instead.
    pub(crate) token: String,
}

/// Aggregate results of running a matrix cell with many seeds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct SweepSummary {
    /// Number of seeds tried.
    pub seeds: u64,
    /// Number of runs in which every property held.
    pub held: u64,
    /// Number of runs in which a property was violated.
    pub violated: u64,
    /// Number of runs that stalled without a violation.
    pub stalled: u64,
    /// Number of failing runs, by property name.
    pub properties: BTreeMap<&'static str, u64>,
    /// Whether the runs had the expected outcome. If the protocol must tolerate the faults, no run
    /// may fail. Otherwise at least one must fail, and only on properties that are expected to
    /// fail.
    pub as_demanded: bool,
    /// Seed of the failing run that is reported as an example.
    pub telling_seed: Option<u64>,
    /// Number of faults injected in the example failing run.
    pub faults: Option<usize>,
    /// Number of faults left in the example failing run after removing those that the failure does
    /// not need.
    pub faults_needed: Option<usize>,
    /// Replay token of the example failing run, with only the faults that the failure needs.
    pub token: Option<String>,
}

impl CellResult {
    /// Builds the result of a cell like `CellResult::of`, but takes the replay token from the
    /// finished run instead of running the scenario again.
    pub(super) fn from_finished_run(
        cell: &Cell,
        scripted: &Played,
        sweep: Option<&Sweep>,
    ) -> CellResult {
        let token = match sweep.and_then(|sweep| sweep.unexpected_example(cell)) {
            Some(example) => example.token.clone(),
            None => scripted.token(&cell.scenario),
        };
        CellResult::new(cell, &scripted.judgement, sweep, token)
    }

    fn new(cell: &Cell, scripted: &Judgement, sweep: Option<&Sweep>, token: String) -> CellResult {
        CellResult {
            protocol: cell.protocol,
            class: cell.class.clone(),
            id: cell.id.clone(),
            scenario: cell.name.clone(),
            title: cell.scenario.title.clone(),
            demand: cell.demand(),
            verdict: scripted.state.word(),
            property: scripted.property,
            as_expected: scripted.as_expected,
            sweep: sweep.map(|sweep| SweepSummary::of(sweep, cell)),
            token,
        }
    }

    /// Returns whether both the scenario as written and its randomised runs had the expected
    /// outcome.
    pub fn is_right(&self) -> bool {
        self.as_expected && self.sweep.as_ref().is_none_or(|sweep| sweep.as_demanded)
    }
}

impl SweepSummary {
    fn of(sweep: &Sweep, cell: &Cell) -> SweepSummary {
        let example = sweep.representative_failure.as_ref();
        let (faults, faults_needed) = example.map(|example| example.faults).unzip();
        SweepSummary {
            seeds: sweep.seeds,
            held: sweep.held,
            violated: sweep.violated,
            stalled: sweep.stalled,
            properties: sweep.properties.clone(),
            as_demanded: sweep.is_as_demanded(cell),
            telling_seed: example.map(|example| example.seed),
            faults,
            faults_needed,
            token: example.map(|example| example.token.clone()),
        }
    }
}

/// Lists the scenarios by protocol, each with its result.
///
/// ```text
/// <protocol>
///   [UNEXPECTED  ]<scenario name> (<failure class>)
///     <scenario title>
///     guarantees held; held in 97 of 100 variations
///     replay token: <token>
/// ```
///
/// The count appears only after a sweep, and the token only if the result is also unexpected.
pub fn in_words(results: &[CellResult]) -> String {
    let mut text = String::new();
    let mut protocol = "";
    for result in results {
        if result.protocol != protocol {
            protocol = result.protocol;
            let _ = writeln!(text, "\n{protocol}");
        }
        write_result(&mut text, result);
    }
    text
}

fn write_result(text: &mut String, result: &CellResult) {
    let flag = if result.is_right() { "" } else { "UNEXPECTED  " };
    let class = FAULTS.iter().find(|class| class.name == result.class);
    let class_title = class.map_or(result.class.as_str(), |class| class.title());
    let _ = writeln!(text, "  {flag}{} ({class_title})", result.scenario);
    let _ = writeln!(text, "    {}", result.title);

    let verdict = match result.property.map(display_names::for_property) {
        Some(names) => format!("broken: {}", names.violation),
        None => "guarantees held".to_owned(),
    };
    let Some(SweepSummary { seeds, held, token, .. }) = &result.sweep else {
        let _ = writeln!(text, "    {verdict}");
        return;
    };
    let _ = writeln!(text, "    {verdict}; held in {held} of {seeds} variations");
    if !result.is_right()
        && let Some(token) = token
    {
        let _ = writeln!(text, "    replay token: {token}");
    }
}
