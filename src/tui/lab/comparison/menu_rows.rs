//! The rows of the menu of comparisons, with those that matter for this run first.

use faultlab_analysis::causes::RunVariant;
use faultlab_lab::Change;
use faultlab_lab::assessment::{AssessedFault, Assessment};
use faultlab_lab::session::same_targets::for_rerun;
use faultlab_lab::what_if::prerequisites::{self, Prerequisite};
use faultlab_lab::what_if::settings::Settings;
use faultlab_lab::what_if::{numbers, relevance};
use faultlab_protocols::mechanisms::{SafetyRole, safety_role};

use super::{Lab, variant_of};

/// The most faults whose parameters the menu offers to change.
const FAULTS_MAX: usize = 3;

/// The headings of the menu, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Group {
    WhatIf,
    Defences,
    Numbers,
    Faults,
    Settings,
    Protocols,
    Mechanisms,
    /// Mechanisms that need a fault which the run does not have.
    Unused,
}

impl Group {
    pub(crate) const fn heading(self) -> &'static str {
        match self {
            Group::WhatIf => "WHAT IF",
            Group::Defences => "DEFENCES",
            Group::Numbers => "NUMBERS",
            Group::Faults => "FAULTS",
            Group::Settings => "SETTINGS",
            Group::Protocols => "PROTOCOLS",
            Group::Mechanisms => "MECHANISMS",
            Group::Unused => "UNUSED",
        }
    }

    /// Returns the heading of a comparison that has no special meaning for the run.
    pub(crate) const fn of(variant: &RunVariant) -> Group {
        match variant {
            RunVariant::Without(..) => Group::Faults,
            RunVariant::Named(..) => Group::WhatIf,
            RunVariant::With(Change::Switch { .. }) => Group::Mechanisms,
            RunVariant::With(Change::Algorithm(_)) => Group::Protocols,
            RunVariant::With(_) => Group::Settings,
        }
    }
}

/// One row of the menu.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MenuRow {
    pub(crate) group: Group,
    pub(crate) choice: Choice,
}

/// What choosing a row does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Choice {
    /// Opens this comparison.
    Run(RunVariant),
    /// Asks for another value of the setting at `path`.
    Number { path: String, label: String },
}

impl MenuRow {
    const fn run(group: Group, variant: RunVariant) -> MenuRow {
        MenuRow { group, choice: Choice::Run(variant) }
    }

    /// Returns the path of the setting for which the row asks the user's value, if it does.
    pub(crate) fn number(&self) -> Option<&str> {
        if let Choice::Number { path, .. } = &self.choice { Some(path) } else { None }
    }
}

impl std::fmt::Display for MenuRow {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.choice {
            Choice::Run(variant) => variant.fmt(f),
            Choice::Number { label, .. } => f.write_str(label),
        }
    }
}

/// Lists the active faults, newest first, or else the last one that was healed.
fn faults_in_question<'a>(run: &'a Assessment<'_>) -> Vec<&'a AssessedFault> {
    let active: Vec<_> = run.faults.iter().rev().filter(|fault| fault.healed.is_none()).collect();
    if active.is_empty()
        && let Some(last_healed) = run.faults.last()
    {
        return vec![last_healed];
    }
    active
}

impl Lab {
    /// Lists what the run can be compared with. A suggested comparison comes first.
    pub(crate) fn comparisons(&self) -> Vec<MenuRow> {
        let present = self.run.assessment();
        let suggestion = self.suggested_comparison(&present);

        // After a rewind to where no fault is active, the comparison is about those to come.
        let end = self.run.session.at_end();
        let has_active_fault = present.faults.iter().any(|fault| fault.healed.is_none());
        let run = if self.run.session.in_past() && !has_active_fault {
            Assessment::of(&end)
        } else {
            present
        };
        let faults = faults_in_question(&run);

        let mut rows = Vec::new();
        if let Some(suggestion) = suggestion {
            rows.push(MenuRow::run(Group::WhatIf, variant_of(suggestion)));
        }

        for (name, change) in relevance::monitors_against(&faults, self.run.session.scenario()) {
            let is_suggested = suggestion.is_some_and(|suggestion| suggestion.name == name);
            if !is_suggested {
                rows.push(MenuRow::run(
                    Group::Defences,
                    RunVariant::Named(name.to_owned(), change),
                ));
            }
        }

        rows.extend(self.number_rows(&faults));

        let scenario = for_rerun(&end);
        let is_defence = |change: &Change| relevance::is_defence(change, &faults, &run, &scenario);
        for variant in RunVariant::all(&self.run.session, &self.what_ifs) {
            let is_suggested = suggestion
                .is_some_and(|suggestion| variant == RunVariant::With(suggestion.change()));
            if !is_suggested {
                rows.push(self.place_comparison(variant, is_defence));
            }
        }

        rows.sort_by_key(|row| row.group);
        rows
    }

    /// Lists the rows that ask for another value of a number of the scenario, or of one of
    /// `faults`.
    fn number_rows(&self, faults: &[&AssessedFault]) -> Vec<MenuRow> {
        let settings = Settings::of(&self.run.session);
        let newest_faults = &faults[..faults.len().min(FAULTS_MAX)];
        let mut rows = Vec::new();
        for number in numbers::worth_changing(&self.run.session, newest_faults) {
            // A fault from a script's line has no settings.
            let Some(setting) = settings.named(&number.path) else { continue };
            let label = format!("with another {} (now {})", number.title, setting.shown());
            let choice = Choice::Number { path: number.path, label };
            rows.push(MenuRow { group: Group::Numbers, choice });
        }
        rows
    }

    /// Chooses the heading for a comparison, and adds to its name any note that it needs.
    fn place_comparison(
        &self,
        variant: RunVariant,
        is_defence: impl Fn(&Change) -> bool,
    ) -> MenuRow {
        let RunVariant::With(change) = &variant else {
            return MenuRow::run(Group::of(&variant), variant);
        };
        if matches!(change, Change::Setting(text) if self.what_ifs.contains(text)) {
            return MenuRow::run(Group::WhatIf, variant);
        }

        if let Some(missing) = prerequisites::missing_prerequisite(change, &self.run.session) {
            let needs = match missing {
                Prerequisite::CorruptData => "corrupt data",
                Prerequisite::ClockJump => "a wrong clock",
                Prerequisite::Forgery => "a forged message",
            };
            let name = format!("{variant} (needs {needs})");
            return MenuRow::run(Group::Unused, RunVariant::Named(name, change.clone()));
        }

        let group = if is_defence(change) { Group::Defences } else { Group::of(&variant) };
        // Without this note, one lucky run would recommend a switch that weakens safety.
        if let Change::Switch { switch, on: true } = change
            && let SafetyRole::Weakens(_) = safety_role(switch)
        {
            let name = format!("{variant} (gives up a guarantee)");
            return MenuRow::run(group, RunVariant::Named(name, change.clone()));
        }
        MenuRow::run(group, variant)
    }
}
