//! Parsing, formatting and checking of a scenario's expectations, such as `Held("agreement")`.
//!
//! A file can name a property in three ways: by its id, by the guarantee that it checks, or by the
//! violation that it detects, such as "stale read". Names are converted to ids when they are read.
//!
//! An *oracle* checks one property and gives it a verdict. The property's `Severity` (its `grade`)
//! decides how a file expects it to fail:
//!
//! | Severity | Meaning | Expected as |
//! |---|---|---|
//! | `Breach` | A safety invariant is violated | `Violated` |
//! | `Failure` | Clients see a failure | `Violated` |
//! | `Stall` | The system makes no progress | `Stalled`, or `Interrupted` if progress resumes |
//! | `Deviation` | A transient anomaly | `Deviation` |
//!
//! `Seen` picks the variant from the severity, and `NotSeen` means `Held`.

use std::fmt;

use faultlab_protocols::oracles::display_names::{self, PropertyNames};
use faultlab_protocols::oracles::evidence::{self, MissingEvidence};
use faultlab_protocols::oracles::{self, OracleSet, Severity, State, Verdict};
use faultlab_protocols::protocols::mesh::config_value_types::Named;
use faultlab_sim::Instant;
use itertools::Itertools;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::Expectation;
use crate::parse::source_map;
use crate::parse::translate_ron_errors::same_name;
use crate::{WhatIf, read_ron};

/// Returns the name by which a file should refer to a property: the guarantee's name if
/// `is_guarantee` is set, and otherwise the violation's name. Returns the id instead if another
/// property shares that name.
pub(crate) fn file_name(id: &'static str, is_guarantee: bool) -> &'static str {
    let kind = if is_guarantee { NameKind::Guarantee } else { NameKind::Violation };
    let name = kind.select(&display_names::for_property(id));
    if property_id(name.to_owned(), kind) == id { name } else { id }
}

/// One of the two standard names of a property.
#[derive(Clone, Copy)]
enum NameKind {
    Guarantee,
    Violation,
}

impl NameKind {
    fn select(self, names: &PropertyNames) -> &'static str {
        match self {
            NameKind::Guarantee => names.guarantee,
            NameKind::Violation => names.violation,
        }
    }
}

/// An expectation in any spelling that a scenario file accepts. It is normalised to an
/// [`Expectation`] with a property id when read, so that the spelling does not affect the
/// scenario's hash.
#[derive(Deserialize)]
#[serde(rename = "Expectation")]
pub(crate) enum Written {
    Held(String),
    Violated(String),
    Stalled(String),
    #[serde(alias = "Interrupted")]
    Deviation(String),
    Seen(String),
    NotSeen(String),
}

impl From<Written> for Expectation {
    fn from(written: Written) -> Expectation {
        // Convert each property name to its id. `Held`, `Violated` and `Stalled` take the name of a
        // guarantee. The other variants take the name of a violation, such as "stale read".
        let guarantee = |name| property_id(name, NameKind::Guarantee);
        let violation = |name| property_id(name, NameKind::Violation);
        match written {
            Written::Held(name) => Expectation::Held(guarantee(name)),
            Written::Violated(name) => Expectation::Violated(guarantee(name)),
            Written::Stalled(name) => Expectation::Stalled(guarantee(name)),
            Written::Deviation(name) => Expectation::Deviation(violation(name)),
            Written::NotSeen(name) => Expectation::Held(violation(name)),
            Written::Seen(name) => match violation_severity(&name) {
                Some(Severity::Breach | Severity::Failure) => {
                    Expectation::Violated(violation(name))
                }
                Some(Severity::Stall) => Expectation::Stalled(violation(name)),
                Some(Severity::Deviation) | None => Expectation::Deviation(violation(name)),
            },
        }
    }
}

/// Returns the severity of the first property whose violation is called `name`.
fn violation_severity(name: &str) -> Option<Severity> {
    let names = display_names::all().find(|names| same_name(names.violation, name))?;
    severity(names.id)
}

fn severity(property: &str) -> Option<Severity> {
    oracles::find(property).map(|oracle| oracle.grade)
}

/// Returns the id of the property that `name` refers to, either by id or by standard name. If
/// `name` is unknown or matches several properties, it is returned unchanged.
fn property_id(name: String, kind: NameKind) -> String {
    if let Some(names) = display_names::all().find(|names| same_name(names.id, &name)) {
        return names.id.to_owned();
    }
    let matching = display_names::all().filter(|names| is_name_for(&name, kind.select(names)));
    match matching.map(|names| names.id).exactly_one().ok() {
        Some(id) => id.to_owned(),
        None => name,
    }
}

/// Compares a written name with a standard one. `atomicity (AC1)` may be written as `atomicity`.
fn is_name_for(written: &str, standard: &str) -> bool {
    let without_number = standard.split(" (").next().unwrap_or(standard);
    same_name(standard, written) || same_name(without_number, written)
}

/// The result of checking an expectation against a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Judgement {
    Met,
    NotMet,
    /// The property was not violated, but the run could not have shown it.
    NotJudged(MissingEvidence),
}

impl Judgement {
    pub fn is_met(self) -> bool {
        self == Judgement::Met
    }

    /// Says why there is no verdict, if there is none.
    pub fn missing_evidence(self) -> Option<String> {
        let Judgement::NotJudged(lack) = self else { return None };
        Some(match lack {
            MissingEvidence::Requests => "no request was made".to_owned(),
            MissingEvidence::EnoughRequests(count) => format!("too few requests ended ({count})"),
            MissingEvidence::Writes => "no write was requested".to_owned(),
            MissingEvidence::Responses => "no request was answered".to_owned(),
            MissingEvidence::Outcomes(count) => {
                format!("requests are overdue at the end ({count})")
            }
        })
    }
}

/// An expectation exactly as written in a scenario file, kept so that messages can quote it.
#[derive(Debug, Deserialize)]
enum Spelling {
    Held(String),
    Violated(String),
    Stalled(String),
    Deviation(String),
    Interrupted(String),
    Seen(String),
    NotSeen(String),
}

impl Spelling {
    /// Formats an expectation as it was written in the scenario file, or in its standard form if
    /// `spelling` is `None`.
    fn quote(spelling: Option<&Spelling>, expectation: &Expectation) -> String {
        let (variant, name) = match spelling {
            Some(Spelling::Held(name)) => ("Held", name),
            Some(Spelling::Violated(name)) => ("Violated", name),
            Some(Spelling::Stalled(name)) => ("Stalled", name),
            Some(Spelling::Deviation(name)) => ("Deviation", name),
            Some(Spelling::Interrupted(name)) => ("Interrupted", name),
            Some(Spelling::Seen(name)) => ("Seen", name),
            Some(Spelling::NotSeen(name)) => ("NotSeen", name),
            None => return expectation.standard_form(),
        };
        format!("{variant}({name:?})")
    }
}

/// A scenario file's expectations exactly as they are written in it, for quoting in error messages.
#[derive(Debug)]
pub struct Spellings {
    expect: Vec<Spelling>,
    what_if: Option<Named<Spelling>>,
}

impl Spellings {
    /// Reads the expectations, exactly as written, from the text of a scenario file. The result is
    /// empty if the text is not a scenario.
    pub fn read(text: &str) -> Spellings {
        fn field<T: DeserializeOwned>(text: &str, name: &'static str) -> Option<T> {
            let value = source_map::locate_field(text, name)?.value;
            read_ron(name, text.get(value)?).ok()
        }
        let expect = field(text, "expect").unwrap_or_default();
        Spellings { expect, what_if: field(text, "what_if") }
    }

    /// Formats entry `index` of the scenario file's `expect` list, exactly as it is written in the
    /// file.
    pub fn quote_expectation(&self, index: usize, expectation: &Expectation) -> String {
        Spelling::quote(self.expect.get(index), expectation)
    }

    /// Formats an entry of the scenario file's `what_if` map, quoting its expectation exactly
    /// as it is written in the file.
    pub fn quote_what_if(&self, entry: &WhatIf) -> String {
        let mut entries = self.what_if.iter().flat_map(Named::iter);
        let spelling = entries.find(|(change, _)| *change == entry.change).map(|(_, found)| found);
        format!("{:?}: {}", entry.change, Spelling::quote(spelling, entry.expect()))
    }
}

impl fmt::Display for Expectation {
    /// Formats the expectation in scenario syntax: `Held("agreement")`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_liveness = severity(self.property()) == Some(Severity::Stall);
        let variant = match self {
            Expectation::Deviation(_) if is_liveness => "Interrupted",
            _ => self.name(),
        };
        write!(f, "{variant}({:?})", self.property())
    }
}

impl Expectation {
    /// Replaces an ambiguous name in this expectation with a property id. Several properties may
    /// share a violation name such as "stale read", so this picks the one that is listed in
    /// `checked`.
    pub(crate) fn resolve(&mut self, checked: &[&str]) {
        let (Expectation::Held(name)
        | Expectation::Violated(name)
        | Expectation::Stalled(name)
        | Expectation::Deviation(name)) = self;
        let candidates: Vec<&str> = display_names::all()
            .filter(|names| same_name(names.violation, name))
            .map(|names| names.id)
            .collect();
        if candidates.len() > 1
            && let Some(id) = candidates.into_iter().find(|id| checked.contains(id))
        {
            id.clone_into(name);
        }
    }

    /// Formats the expectation for display. An expectation about a transient anomaly, rather than
    /// about a guarantee, is written as `Seen("…")` or `NotSeen("…")`.
    pub fn standard_form(&self) -> String {
        match (self, severity(self.property())) {
            (Expectation::Held(name), Some(Severity::Deviation)) => format!("NotSeen({name:?})"),
            (Expectation::Deviation(name), Some(Severity::Deviation)) => format!("Seen({name:?})"),
            _ => self.to_string(),
        }
    }

    /// Checks the expectation against a run that has reached `now`. Unlike [`Expectation::is_met`],
    /// this accepts `Held` only if the run could have revealed a violation.
    pub fn judge(&self, oracles: &OracleSet, now: Instant) -> Judgement {
        if !self.is_met(&oracles.verdicts(now)) {
            return Judgement::NotMet;
        }
        if let Expectation::Held(name) = self
            && let Some(lack) = evidence::missing_evidence(name, oracles.truth(), now)
        {
            return Judgement::NotJudged(lack);
        }
        Judgement::Met
    }

    /// Returns whether a run's final verdicts meet this expectation. It is never met if no oracle
    /// checks the property.
    pub fn is_met(&self, verdicts: &[Verdict]) -> bool {
        let verdict = verdicts.iter().find(|verdict| verdict.property == self.property());
        verdict.is_some_and(|verdict| match self {
            Expectation::Held(_) => verdict.state == State::Held,
            Expectation::Violated(_) => verdict.state == State::Violated,
            Expectation::Stalled(_) => verdict.state == State::Stalled || verdict.is_interrupted(),
            // For a liveness property, `Deviation` is how `Interrupted` is stored.
            Expectation::Deviation(_) if verdict.severity == Severity::Stall => {
                verdict.is_interrupted()
            }
            Expectation::Deviation(_) => verdict.count > 0,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(state: State, count: u64) -> Verdict {
        let (property, severity) = ("progress", Severity::Stall);
        Verdict { property, severity, state, at: None, first: None, count }
    }

    #[test]
    fn each_variant_requires_its_own_verdict() {
        let name = || "progress".to_owned();
        let words = [
            Expectation::Held(name()),
            Expectation::Violated(name()),
            Expectation::Stalled(name()),
            Expectation::Deviation(name()),
        ];
        for (state, count, met) in [
            (State::Held, 0, [true, false, false, false]),
            (State::Violated, 2, [false, true, false, false]),
            (State::Stalled, 1, [false, false, true, false]),
            (State::Held, 1, [true, false, true, true]),
        ] {
            let found = words.each_ref().map(|word| word.is_met(&[verdict(state, count)]));
            assert_eq!(found, met, "{state:?}");
        }
        assert!(words.iter().all(|word| !word.is_met(&[])), "nobody judges it");
    }
}
