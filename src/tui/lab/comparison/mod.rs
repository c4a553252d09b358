//! The comparison of the run with a changed copy, the *other run*. This file opens and closes it.
//!
//! A comparison works in one of two ways:
//!
//! - If the user has seen the latest fault play out, or the lab suggested the comparison, both runs
//!   skip to a time by which the fault has had its effect, and pause. There they are *judged*:
//!   `result` contrasts their outcomes.
//! - Otherwise, both runs just play side by side.

pub(crate) mod drawing;
pub(crate) mod keys;
pub mod menu;
pub(crate) mod menu_rows;
mod nudge;
mod other_run;
mod result;
mod screen;
mod script_warning;
pub(crate) mod setting_form;
pub(crate) mod settings;

pub use other_run::ComparisonView;
pub(crate) use screen::ComparisonScreen;

use faultlab_analysis::causes::RunVariant;
use faultlab_analysis::narration::lab_experiments::Comparison;
use faultlab_analysis::narration::subject::Subject;
use faultlab_analysis::narration::walkthrough::VERDICT_PERIOD;
use faultlab_lab::assessment::Assessment;
use faultlab_lab::scenario::overrides;
use faultlab_lab::text::fault_descriptions::lasts;
use faultlab_lab::what_if::dial::Dial;
use faultlab_lab::{Change, ComparisonRun, Fault};
use faultlab_sim::Instant;

use super::Lab;
use crate::tui::overview::contrast::Contrast;
use crate::tui::overview::summary::RunSummary;

/// What the open comparison is about.
#[derive(Debug, Default)]
pub(in crate::tui) struct Compared {
    /// The fault and the error or failure that the lab was explaining when the comparison opened.
    pub subject: Subject,
    /// The time from which both runs' requests and failures are counted.
    pub since: Instant,
    /// Whether the other run has the latest fault too.
    pub(crate) shares_fault: bool,
    /// Set if this is the comparison that the lab suggested for the latest fault.
    pub(crate) suggestion: Option<&'static Comparison>,
    /// Where the runs are judged. `None` if they just play side by side.
    judged_at: Option<RunPoint>,
    /// Whether the run plays on when a comparison that has paused it is closed.
    resumes: bool,
    /// The result, once the runs have been judged.
    pub contrast: Option<Contrast>,
    /// How the other run differs, unless it only lacks a fault.
    pub change: Option<Change>,
    /// Names for this run that give its values of the typed settings, longest first.
    pub this_run_names: Vec<String>,
    /// The same for the other run.
    pub other_names: Vec<String>,
    /// The changed number, which the user can step up or down.
    pub dial: Option<Dial>,
    /// Whether the other run has been too slow to reach this one.
    pub is_catching_up: bool,
    source: Option<Source>,
}

/// A time in a run, with the number of the user's commands until then.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct RunPoint {
    at: Instant,
    command_count: usize,
}

/// What the other run is made from.
#[derive(Clone, Debug)]
struct Source {
    variant: RunVariant,
    /// The fault that the other run lacks.
    removed_fault: Option<Fault>,
}

pub(crate) fn variant_of(comparison: &'static Comparison) -> RunVariant {
    RunVariant::Named(comparison.name.clone(), comparison.change())
}

/// Returns the number that a row of the menu changes, if it changes nothing else.
fn dial_of(variant: &RunVariant) -> Option<Dial> {
    match change_of(variant)? {
        Change::Nodes(nodes) => Dial::of(&format!("nodes = {nodes}")),
        Change::Setting(text) if overrides::settings(text).count() == 1 => Dial::of(text),
        _ => None,
    }
}

const fn change_of(variant: &RunVariant) -> Option<&Change> {
    match variant {
        RunVariant::Without(..) => None,
        RunVariant::With(change) | RunVariant::Named(_, change) => Some(change),
    }
}

/// Returns whether the user has seen a fault play out. That is so once its *walkthrough*, which
/// shows its key events, has reached the verdict with at least one event, error or failure.
fn has_finished_walkthrough(subject: &Subject, now: Instant) -> bool {
    let Some(walkthrough) = &subject.walkthrough else { return false };
    let has_effect = !walkthrough.events.is_empty() || subject.finding.is_some();
    has_effect && !walkthrough.fault_change.is_repair && walkthrough.verdict_at <= now
}

impl Lab {
    /// Returns what the open comparison is about.
    fn compared(&self) -> Option<&Compared> {
        self.comparison.as_deref().map(|comparison| &comparison.about)
    }

    pub(crate) fn has_suggested_comparison(&self) -> bool {
        self.suggested_comparison(&self.run.assessment()).is_some()
    }

    /// Returns the suggested comparison, if it adds a defence and does not take one away.
    pub(crate) fn suggested_defence(&self) -> Option<RunVariant> {
        let run = self.run.assessment();
        self.suggested_comparison(&run).filter(|suggested| !suggested.removes).map(variant_of)
    }

    /// Opens a comparison. Returns `None` if its change no longer applies.
    pub(crate) fn open_comparison(&mut self, variant: &RunVariant) -> Option<()> {
        let run = self.run.assessment();
        let offered = self.suggested_comparison(&run);
        let suggestion = offered.filter(|offered| variant_of(offered) == *variant);
        let other_run = match suggestion {
            Some(suggestion) => {
                ComparisonRun::new(suggestion.start(&run)?, Vec::new(), Instant::ZERO)
                    .beside(&self.run.session)
            }
            None => variant.begin(&self.run.session)?,
        };

        let latest_fault = run.faults.last().map(|latest| latest.fault.clone());
        let about = self.plan_comparison(&run, variant, suggestion);
        if offered.is_some() {
            self.tour_progress.compared_fault = latest_fault;
        }

        if let Some(RunPoint { at, .. }) = about.judged_at {
            self.run.running = false;
            self.run.jump = (at > self.run.session.clock()).then_some(at);
        }
        self.comparison = Some(Box::new(ComparisonView::of(other_run, variant, about)));
        Some(())
    }

    /// Decides what a new comparison is about, from when its runs are counted, and when they are
    /// judged.
    fn plan_comparison(
        &self,
        run: &Assessment<'_>,
        variant: &RunVariant,
        suggestion: Option<&'static Comparison>,
    ) -> Compared {
        let subject = self.subject();
        let judged_at = self.judging_time(run, &subject, suggestion);

        let latest_fault = run.faults.last().map(|latest| &latest.fault);
        let removed_fault = self.fault_removed_by(variant);
        let removed_so_far = removed_fault.as_ref().filter(|fault| fault.at <= run.now);
        // Count from the fault that the other run lacks. If it lacks none, runs that will be judged
        // count from the latest fault, and others from their start.
        let compared_fault =
            if judged_at.is_some() { removed_so_far.or(latest_fault) } else { removed_so_far };

        let was_to_resume = self.compared().is_some_and(|compared| compared.resumes);
        Compared {
            subject,
            since: compared_fault.map_or(Instant::ZERO, |fault| fault.at),
            shares_fault: removed_so_far != latest_fault,
            suggestion,
            judged_at: judged_at.map(|at| self.run_point(at)),
            resumes: self.run.running || suggestion.is_some() || was_to_resume,
            change: change_of(variant).cloned(),
            dial: dial_of(variant),
            source: Some(Source { variant: variant.clone(), removed_fault }),
            ..Compared::default()
        }
    }

    /// Returns the fault that `variant` leaves out. After a rewind, it may be still to come.
    fn fault_removed_by(&self, variant: &RunVariant) -> Option<Fault> {
        let RunVariant::Without(id, _) = variant else { return None };
        let faults = self.run.session.at_end().faults();
        faults.into_iter().map(|(fault, _)| fault).find(|fault| fault.id == *id)
    }

    fn run_point(&self, at: Instant) -> RunPoint {
        RunPoint { at, command_count: self.run.session.commands().len() }
    }

    /// Starts the other run again from the present branch, or closes a comparison that no longer
    /// applies to it.
    pub(super) fn restart_comparison(&mut self) {
        let Some(comparison) = self.comparison.as_deref_mut() else { return };
        let Some(Source { variant, removed_fault }) = comparison.about.source.clone() else {
            return;
        };
        let faults = self.run.session.at_end().faults();
        let still_applies =
            removed_fault.is_none_or(|removed| faults.iter().any(|(fault, _)| *fault == removed));

        if still_applies && let Some(other_run) = variant.begin(&self.run.session) {
            let about = std::mem::take(&mut comparison.about);
            let since = about.since.min(self.run.session.clock());
            let about =
                Compared { suggestion: None, judged_at: None, contrast: None, since, ..about };
            *comparison = ComparisonView::of(other_run, &variant, about);
        } else {
            self.close_comparison();
        }
    }

    /// Returns when the two runs can be judged. A comparison that is opened before the
    /// walkthrough's end is for watching both runs play, and has no such time.
    fn judging_time(
        &self,
        run: &Assessment<'_>,
        subject: &Subject,
        suggestion: Option<&Comparison>,
    ) -> Option<Instant> {
        let fault = &run.faults.last()?.fault;
        if suggestion.is_none() && !has_finished_walkthrough(subject, run.now) {
            return None;
        }

        // A timed fault has done the most harm just before it ends.
        let until_worst = lasts(&fault.spec)
            .map_or(VERDICT_PERIOD, |length| length - self.run.session.usual_message_delay());
        let period = until_worst.max(VERDICT_PERIOD);
        let judged_at = match suggestion {
            Some(suggestion) => suggestion.start_of(fault.at) + period.max(suggestion.period),
            None => fault.at + period,
        };
        Some(judged_at.max(run.now))
    }

    /// Closes the comparison, and plays on if it had paused the run. Returns whether there was one.
    pub(crate) fn close_comparison(&mut self) -> bool {
        let Some(comparison) = self.comparison.take() else { return false };
        let compared = comparison.about;

        let had_paused_run = compared.judged_at.is_some();
        if had_paused_run && compared.resumes {
            self.run.running = true;
        }
        if compared.suggestion.is_some() {
            // Forget the last target, so that the next fault class is tried on the leader again.
            self.run.last_target = None;
        }
        true
    }

    /// Returns the comparison while both runs are paused where they are judged.
    pub(in crate::tui) fn judged_comparison(&self) -> Option<&Compared> {
        let comparison = self.comparison.as_deref()?;
        let has_caught_up = comparison.has_caught_up_with(&self.run.session);
        let is_due = comparison.about.judged_at == Some(self.run_point(self.run.session.clock()));
        (has_caught_up && is_due && !self.run.running).then_some(&comparison.about)
    }

    /// Makes both summaries count from the compared fault. This run's summary also keeps the error
    /// or failure on which the comparison was opened.
    pub(crate) fn narrow_to_subject(&self, summaries: &mut [RunSummary<'_>; 2]) {
        let [this_run, other_run] = summaries;
        let Some(&Compared { since, suggestion, .. }) = self.compared() else { return };
        let other_since = suggestion.map_or(since, |suggestion| suggestion.start_of(since));
        if other_since <= this_run.assessment.now {
            this_run.since = since;
            other_run.since = other_since;
        }
        this_run.subject = self.subject_of(&this_run.assessment, None);
    }
}
