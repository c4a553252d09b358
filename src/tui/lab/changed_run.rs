//! Copies of the open run with other settings, or with a fix.
//!
//! A copy is either shown beside the open run as a comparison, or replaces it as a new `Lab`, which
//! keeps the earlier run for Esc to return to.

use faultlab_analysis::causes::RunVariant;
use faultlab_lab::scenario::overrides::{self, OverrideError};
use faultlab_lab::session::same_targets::for_rerun;
use faultlab_lab::session::scenario_variant::retitled;
use faultlab_lab::what_if::dial::Dial;
use faultlab_lab::what_if::settings::{Settings, outage_time};
use faultlab_lab::{Change, Fault, Scenario, Session};
use faultlab_sim::{Instant, Span};

use super::Lab;
use super::incident_player::SeekTarget;

/// How long before its fault the run with a fix begins to play.
const LEAD_BEFORE_CAUSE: Span = Span::millis(20);

/// Where a run comes from, if it is a changed copy of another.
#[derive(Debug, Default)]
pub(super) struct Lineage {
    /// The run that Esc returns to.
    pub earlier: Option<Box<Lab>>,
    /// The scenario for a restart. The run's own has the user's earlier commands scheduled in it.
    scenario: Option<Box<Scenario>>,
    /// Whether this run has been saved. That does not save the earlier one.
    pub was_saved: bool,
}

/// Typed settings under their full names, with the old values and with the new.
struct Description {
    /// The names for the unchanged run, longest first. Empty if an old value is unknown.
    unchanged_run_names: Vec<String>,
    /// Such as `nodes = 5, api.db.pool = 20`.
    new_settings: String,
    /// Such as `5, 20`.
    new_values: String,
}

impl Description {
    fn of(settings: &Settings, text: &str) -> Description {
        let mut old_settings = Vec::new();
        let mut old_values = Vec::new();
        let mut new_settings = Vec::new();
        let mut new_values = Vec::new();
        for (path, value) in overrides::settings(text).flat_map(overrides::parts) {
            if let Some(old) = settings.find(path) {
                old_settings.push(format!("{} = {}", old.name, old.shown()));
                old_values.push(old.shown().to_owned());
                new_settings.push(format!("{} = {value}", old.name));
            } else {
                new_settings.push(format!("{path} = {value}"));
            }
            new_values.push(value);
        }

        let knows_all_old_values = old_values.len() == new_values.len();
        let unchanged_run_names = if knows_all_old_values {
            vec![
                format!("this run, with {}", old_settings.join(", ")),
                format!("this run ({})", old_values.join(", ")),
            ]
        } else {
            Vec::new()
        };
        Description {
            unchanged_run_names,
            new_settings: new_settings.join(", "),
            new_values: new_values.join(", "),
        }
    }
}

impl Lab {
    /// Compares the run with one that has the comma-separated settings in `text`.
    pub(crate) fn compare_settings(&mut self, settings: &Settings, text: &str) -> Option<()> {
        let description = Description::of(settings, text);
        let long_name = format!("with {}", description.new_settings);
        let short_name = format!("other run ({})", description.new_values);
        let change = Change::Setting(text.to_owned());
        self.open_comparison(&RunVariant::Named(long_name.clone(), change))?;

        self.compared.this_run_names = description.unchanged_run_names;
        self.compared.other_names = vec![long_name, short_name];
        self.compared.dial = Dial::of(text);
        self.panes.are_shown = false;
        Some(())
    }

    /// Returns the incident with other settings. Its own screen compares it with the baseline.
    pub(crate) fn changed_incident(&self, settings: &Settings, text: &str) -> Option<Lab> {
        let old_player = self.incident.shown()?;
        let change = Change::Setting(text.to_owned());
        let session = change.start(&for_rerun(&self.run.session), None, self.run.session.seed())?;

        let mut description = Description::of(settings, text).new_settings;
        if let Ok((_, value)) = overrides::parts(text)
            && let Some(real_duration) = outage_time(value)
        {
            description = format!("{description} ({real_duration} of the outage)");
        }

        let mut lab = Lab::new(session, self.name.clone());
        lab.show_as_incident(old_player.incident);
        let player = lab.incident.shown_mut()?;
        let old_repairs = old_player.repairs.as_ref();
        player.repairs = old_repairs.map(|repairs| repairs.with_changes(Some(description.clone())));
        player.typed_settings = Some(description);
        player.pending_seek = Some(SeekTarget::Opening);
        lab.compared.dial = Dial::of(text);
        Some(lab)
    }

    /// Returns the incident with the what-ifs of these indices, where it leaves the baseline.
    pub(crate) fn incident_what_if(
        &self,
        what_ifs: &[usize],
    ) -> Option<Result<Lab, OverrideError>> {
        let old_player = self.incident.shown()?;
        let incident = old_player.incident;
        let scenario = match incident.scenario_with(what_ifs) {
            Ok(scenario) => scenario,
            Err(error) => return Some(Err(error)),
        };

        let mut lab = Lab::new(Session::new(scenario, incident.seed), self.name.clone());
        lab.restart_as(self);
        lab.show_as_incident(incident);
        let player = lab.incident.shown_mut()?;
        player.menu = old_player.menu.clone();
        // The menu shows a what-if's result only once the user has run it alone.
        if let [only] = what_ifs {
            player.menu.revealed.insert(*only);
        }
        player.pending_seek = Some(SeekTarget::Opening);
        lab.complete_seek();
        Some(Ok(lab))
    }

    /// Starts the run again with the best fix. The new run has all of this one's faults, including
    /// any injected after the search for the fix.
    pub(crate) fn with_best_fix(&self) -> Option<(Lab, &Change)> {
        let fix = self.remedy_search.as_ref()?.best.as_ref()?;
        let original = &self.run.session;
        let mut session =
            fix.start(&for_rerun(original), original.custom_protocol(), original.seed())?;

        // Skip past the script lines that the user has typed. A file's script is left for them to
        // play.
        let last_sentence =
            original.commands().iter().rfind(|(_, command)| command.sentence().is_some());
        if let Some((sentence_at, _)) = last_sentence {
            let start = if self.is_in_manual_mode() { original.clock() } else { *sentence_at };
            session.advance_to(start, u64::MAX);
        }

        let mut lab = Lab::new(session, self.name.clone());
        lab.run.running = !lab.is_in_manual_mode();
        lab.lineage.scenario = self.changed_scenario_for_restart(fix);
        // Unless a script or the user drives the run, skip ahead to just before the blamed fault.
        if !original.scenario().is_scripted()
            && !lab.is_in_manual_mode()
            && let Some(cause) = self.first_cause()
        {
            let before_cause = Instant(cause.at.0.saturating_sub(LEAD_BEFORE_CAUSE.0));
            if before_cause > lab.run.session.clock() {
                lab.run.jump = Some(before_cause);
            }
        }
        Some((lab, fix))
    }

    /// Returns the earliest of the faults that the latest explanation blames.
    fn first_cause(&self) -> Option<&Fault> {
        let blamed = &self.explanations.first()?.faults;
        let faults = self.run.faults.iter().map(|(fault, _)| fault);
        faults
            .filter(|fault| blamed.iter().any(|cause| cause.fault == fault.id))
            .min_by_key(|fault| fault.at)
    }

    /// Returns whether the causes of the open explanation, or its fixes, are still being tested.
    pub(crate) fn awaits_fix(&self) -> bool {
        self.why.is_waiting
            || self.analysis.is_some()
            || self.remedy_search.as_ref().is_some_and(|search| !search.has_tested_all_fixes())
    }

    /// Returns why the user cannot act on the other run yet.
    pub(crate) fn comparison_delay(&self) -> Option<&'static str> {
        let is_late = self.is_comparing() && self.compared.is_catching_up;
        is_late.then_some("The other run is still catching up. Wait for it, or leave it.")
    }

    /// Returns why the user cannot go on in the other run.
    pub(crate) fn continuation_refusal(&self) -> Option<&'static str> {
        if !self.is_comparing() {
            Some("There is no other run. Open a comparison first.")
        } else if self.compared.change.is_none() {
            Some("To go on without a fault, rewind to before it, or heal it.")
        } else {
            self.comparison_delay()
        }
    }

    /// Returns the other run of the comparison as a run of its own, and its description.
    pub(crate) fn continuation(&self) -> Option<(Lab, String)> {
        let comparison = self.comparison.as_deref()?;
        let change = self.compared.change.as_ref()?;
        let mut session = comparison.session().clone();
        session.advance_to(self.run.session.clock(), u64::MAX);

        let mut lab = Lab::new(session, self.name.clone());
        lab.run.running = self.run.running;
        lab.lineage.scenario = self.changed_scenario_for_restart(change);
        Some((lab, comparison.name.clone()))
    }

    fn changed_scenario_for_restart(&self, change: &Change) -> Option<Box<Scenario>> {
        let scenario = change.apply(self.scenario_for_restart())?;
        Some(Box::new(retitled(scenario)))
    }

    /// Keeps the run that this one has replaced.
    pub(crate) fn keep_earlier(&mut self, mut earlier: Box<Lab>) {
        self.remember_classes_of(&earlier);
        earlier.close_comparison();
        earlier.run.running = false;
        self.lineage.earlier = Some(earlier);
    }

    pub(crate) const fn has_earlier(&self) -> bool {
        self.lineage.earlier.is_some()
    }

    pub(crate) fn take_earlier(&mut self) -> Option<Box<Lab>> {
        let mut earlier = self.lineage.earlier.take()?;
        if let (Some(from), Some(to)) = (self.incident.player(), earlier.incident.shown_mut()) {
            to.menu.revealed.extend(&from.menu.revealed);
        }
        Some(earlier)
    }

    /// Makes a restart of this run the same as one of `other`.
    pub(super) fn restart_as(&mut self, other: &Lab) {
        self.lineage.scenario = Some(Box::new(other.scenario_for_restart().clone()));
    }

    pub(crate) fn scenario_for_restart(&self) -> &Scenario {
        self.lineage.scenario.as_deref().unwrap_or(self.run.session.scenario())
    }
}
