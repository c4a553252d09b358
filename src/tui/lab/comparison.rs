//! Opens a comparison of the run with a changed copy, the *other run*, and contrasts their
//! outcomes.
//!
//! `open_comparison` starts the other run. If the latest fault's walkthrough is over, or the lab
//! suggested the comparison, both runs skip to a time by which the fault has had its effect, and
//! pause. There they are *judged*: `judge_comparison` builds a `Contrast` of the event that decided
//! this run's outcome and its counterpart in the other. Otherwise, both just play side by side.
//!
//! A *walkthrough* is the two to four key events (*steps*) that follow a fault or a repair, and a
//! *verdict* on the outcome. A *finding* is an error or a violation that a property checker
//! reports. The *subject* is what the lab is explaining: the latest walkthrough, and the finding
//! that the *headline* (the status above the cluster) names.

use super::Lab;
use super::comparison_run::ComparisonView;
use crate::causes::RunVariant;
use crate::lab::assessment::Assessment;
use crate::lab::scenario::overrides;
use crate::lab::text::fault_descriptions::lasts;
use crate::lab::what_if::dial::Dial;
use crate::lab::{Change, ComparisonRun, Fault, Seek, Session};
use crate::narration::lab_experiments::Comparison;
use crate::narration::shots::Topic;
use crate::narration::subject::Subject;
use crate::narration::walkthrough::{
    Fact, FaultChange, Link, Measure, Moment, Outcome, VERDICT_PERIOD, Verdict, Walkthrough,
};
use crate::oracles::Finding;
use crate::sim::Instant;
use crate::tui::overview::contrast::{Contrast, FaultDifference, Side, results};
use crate::tui::overview::summary::RunSummary;

/// What the open comparison is about.
#[derive(Debug, Default)]
pub(in crate::tui) struct Compared {
    pub subject: Subject,
    /// The time from which both runs are counted.
    pub since: Instant,
    /// Whether the other run has the subject's fault too.
    shares_fault: bool,
    /// Set if this is the comparison that the lab suggested for the latest fault.
    suggestion: Option<&'static Comparison>,
    /// Where the runs are judged. `None` if they just play side by side.
    due: Option<RunPoint>,
    /// Whether the run plays on when a comparison that has paused it is closed.
    resumes: bool,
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

pub(super) fn variant_of(comparison: &'static Comparison) -> RunVariant {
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

/// Returns a run as it was when a fault was healed by hand, which ended the fault's walkthrough.
fn until_repair(session: &Session, fault: &Fault) -> Session {
    let mut rewound = session.clone();
    if let Some(healed) = session.fault_history(fault.id).healed
        && lasts(&fault.spec).is_none()
    {
        let before_healing = Instant(healed.at.0.saturating_sub(1));
        rewound.seek(Seek::Time(before_healing.max(fault.at)));
    }
    rewound
}

/// Returns whether the subject's walkthrough is about a fault, has something to show, and is over.
fn has_finished_walkthrough(subject: &Subject, now: Instant) -> bool {
    let Some(walkthrough) = &subject.walkthrough else { return false };
    let has_moment = !walkthrough.events.is_empty() || subject.finding.is_some();
    has_moment && !walkthrough.occasion.is_repair && walkthrough.verdict_at <= now
}

/// Returns whether a walkthrough's steps show how the run has ended up. Steps in which the cluster
/// copes do not show how it has since stopped, or become unsafe as `finding` says.
fn steps_show_outcome(
    walkthrough: &Walkthrough,
    run: &Assessment<'_>,
    finding: Option<&Finding>,
) -> bool {
    let has_stopped =
        Verdict::of(run, None).is_some_and(|verdict| verdict.outcome == Outcome::Stopped);
    let last_step = walkthrough.events.last();
    let ends_in_reaction =
        last_step.is_some_and(|step| walkthrough.link(&step.fact) == Link::Reaction);

    let has_stopped_since = has_stopped && ends_in_reaction && walkthrough.lab_experiment.is_some();
    let is_unsafe_since = !walkthrough.is_unsafe && finding.is_some_and(Finding::is_safety);
    !has_stopped_since && !is_unsafe_since
}

impl Lab {
    pub(crate) fn has_suggested_comparison(&self) -> bool {
        self.suggested_comparison(&Assessment::with_scene(&self.session, &self.scene)).is_some()
    }

    /// Returns the suggested comparison, if it adds a defence and does not take one away.
    pub(crate) fn suggested_defence(&self) -> Option<RunVariant> {
        let run = Assessment::with_scene(&self.session, &self.scene);
        self.suggested_comparison(&run).filter(|suggested| !suggested.removes).map(variant_of)
    }

    /// Opens a comparison. Returns `None` if its change no longer applies.
    pub(crate) fn open_comparison(&mut self, variant: &RunVariant) -> Option<()> {
        let run = Assessment::with_scene(&self.session, &self.scene);
        let offered = self.suggested_comparison(&run);
        let suggestion = offered.filter(|offered| variant_of(offered) == *variant);
        let other_run = match suggestion {
            Some(suggestion) => {
                ComparisonRun::new(suggestion.start(&run)?, Vec::new(), Instant::ZERO)
                    .beside(&self.session)
            }
            None => variant.begin(&self.session)?,
        };

        let latest_fault = run.faults.last().map(|latest| latest.fault.clone());
        self.compared = self.plan_comparison(&run, variant, suggestion);
        if offered.is_some() {
            self.tour_progress.compared = latest_fault;
        }

        if let Some(due) = self.compared.due {
            self.running = false;
            self.jump = (due.at > self.session.clock()).then_some(due.at);
        }
        self.other = Some(Box::new(ComparisonView::of(other_run, variant)));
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
        // Count from the fault that the other run lacks. Failing that, judged runs count from the
        // latest fault, and others from their start.
        let compared_fault =
            if judged_at.is_some() { removed_so_far.or(latest_fault) } else { removed_so_far };

        let was_to_resume = self.is_comparing() && self.compared.resumes;
        Compared {
            subject,
            since: compared_fault.map_or(Instant::ZERO, |fault| fault.at),
            shares_fault: removed_so_far != latest_fault,
            suggestion,
            due: judged_at.map(|at| self.run_point(at)),
            resumes: self.running || suggestion.is_some() || was_to_resume,
            change: change_of(variant).cloned(),
            dial: dial_of(variant),
            source: Some(Source { variant: variant.clone(), removed_fault }),
            ..Compared::default()
        }
    }

    /// Returns the fault that `variant` leaves out. After a rewind, it may be still to come.
    fn fault_removed_by(&self, variant: &RunVariant) -> Option<Fault> {
        let RunVariant::Without(id, _) = variant else { return None };
        let faults = self.session.at_end().faults();
        faults.into_iter().map(|(fault, _)| fault).find(|fault| fault.id == *id)
    }

    fn run_point(&self, at: Instant) -> RunPoint {
        RunPoint { at, command_count: self.session.commands().len() }
    }

    /// Starts the other run again from the present branch, or closes a comparison that no longer
    /// applies to it.
    pub(super) fn restart_comparison(&mut self) {
        let Some(Source { variant, removed_fault }) = self.compared.source.clone() else { return };
        let faults = self.session.at_end().faults();
        let still_applies =
            removed_fault.is_none_or(|removed| faults.iter().any(|(fault, _)| *fault == removed));

        if still_applies && let Some(other_run) = variant.begin(&self.session) {
            self.other = Some(Box::new(ComparisonView::of(other_run, &variant)));
            self.compared.suggestion = None;
            self.compared.due = None;
            self.compared.contrast = None;
            self.compared.since = self.compared.since.min(self.session.clock());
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
            .map_or(VERDICT_PERIOD, |length| length - self.session.usual_message_delay());
        let period = until_worst.max(VERDICT_PERIOD);
        let judged_at = match suggestion {
            Some(suggestion) => suggestion.start_of(fault.at) + period.max(suggestion.period),
            None => fault.at + period,
        };
        Some(judged_at.max(run.now))
    }

    /// Closes the comparison, and plays on if it had paused the run. Returns whether there was one.
    pub(crate) fn close_comparison(&mut self) -> bool {
        if !self.is_comparing() {
            return false;
        }
        self.other = None;
        let compared = std::mem::take(&mut self.compared);

        let had_paused_run = compared.due.is_some();
        if had_paused_run && compared.resumes {
            self.running = true;
        }
        if compared.suggestion.is_some() {
            // Forget the last target, so that the next fault class is tried on the leader again.
            self.mark = None;
        }
        true
    }

    /// Returns the comparison while both runs are paused where they are judged.
    pub(in crate::tui) fn judged_comparison(&self) -> Option<&Compared> {
        let has_caught_up = self.comparison()?.is_there(&self.session);
        let is_due = self.compared.due == Some(self.run_point(self.session.clock()));
        (has_caught_up && is_due && !self.running).then_some(&self.compared)
    }

    /// Makes both runs count from the compared fault, and this one name the subject's finding.
    pub(super) fn narrow_to_subject(&self, summaries: &mut [RunSummary<'_>; 2]) {
        let [this_run, other_run] = summaries;
        let since = self.compared.since;
        let other_since =
            self.compared.suggestion.map_or(since, |suggestion| suggestion.start_of(since));
        if other_since <= this_run.assessment.now {
            this_run.since = since;
            other_run.since = other_since;
        }
        this_run.subject = self.subject_of(&this_run.assessment, None);
    }

    /// Finds the deciding moments and the results, once both runs have got there.
    pub(super) fn judge_comparison(&mut self) {
        if self.judged_comparison().is_some_and(|compared| compared.contrast.is_none()) {
            self.compared.contrast = self.contrast();
        }
    }

    fn contrast(&self) -> Option<Contrast> {
        let comparison = self.comparison()?;
        let other_session = comparison.session();
        let runs =
            [Assessment::with_scene(&self.session, &self.scene), Assessment::of(other_session)];
        let [this_run, other_run] = &runs;
        let fault = &this_run.faults.last()?.fault;

        let moment = self.deciding_moment(this_run, fault);
        let other_moment = if self.compared.shares_fault
            && let Some(other_latest) = other_run.faults.last()
        {
            let other_fault = &other_latest.fault;
            moment.counterpart(&until_repair(other_session, other_fault), Some(other_fault))
        } else {
            moment.counterpart(other_session, None)
        };

        let this_side = Side::of(this_run, moment);
        let mut other_side = Side::of(other_run, other_moment);
        other_side.shift = self.shift_in_other_run(comparison, fault);
        let results = if self.compared.shares_fault {
            results::of(&runs, self.compared.suggestion)
        } else {
            None
        };
        Some(Contrast { sides: [this_side, other_side], results })
    }

    /// Returns whether the other run gets `fault` later, or gets a fault at other nodes.
    fn shift_in_other_run(
        &self,
        comparison: &ComparisonView,
        fault: &Fault,
    ) -> Option<FaultDifference> {
        if let Some(suggestion) = self.compared.suggestion
            && suggestion.start_of(fault.at) > fault.at
        {
            return Some(FaultDifference::Later(fault.id));
        }
        let (retargeted_fault, _) = comparison.twin.retargeted(&self.session)?;
        Some(FaultDifference::OtherNodes(retargeted_fault))
    }

    /// Chooses the moment that shows how `fault` turned out: the walkthrough's deciding step, or
    /// else the subject's finding, or else the present.
    fn deciding_moment(&self, run: &Assessment<'_>, fault: &Fault) -> Moment {
        let walkthrough = self.played_walkthrough_of(fault);

        // A defence against repeated work is about a retried request. The steps lack that retry if
        // the leader was replaced first, so look for it in the trace.
        let measure = self.compared.suggestion.and_then(|defence| defence.measure);
        let shows_duplicate =
            walkthrough.events.iter().any(|step| step.fact == Fact::RecognisesDuplicate);
        if measure == Some(Measure::RepeatedWork)
            && !shows_duplicate
            && let Some(duplicate) = Moment::of_duplicate(&self.session, fault)
        {
            return duplicate;
        }

        let finding =
            self.compared.subject.finding.as_ref().filter(|finding| finding.at >= fault.at);
        if steps_show_outcome(&walkthrough, run, finding)
            && let Some(step) = Moment::deciding(&self.session, &walkthrough)
        {
            return step;
        }
        match finding {
            Some(finding) => Moment::of_finding(&self.session, finding),
            None => Moment { at: self.session.clock(), topic: Topic::Background, event: None },
        }
    }

    /// Returns a fault's walkthrough, with only the steps that the run has reached. The user may
    /// have compared before the last step, or after a repair, which has a walkthrough of its own.
    fn played_walkthrough_of(&self, fault: &Fault) -> Walkthrough {
        let occasion = FaultChange { fault: fault.clone(), at: fault.at, is_repair: false };
        let mut walkthrough = match &self.pacing.narrator.narration {
            Some(narration) if narration.walkthrough.occasion == occasion => {
                narration.walkthrough.clone()
            }
            _ => Walkthrough::find(&until_repair(&self.session, fault), occasion),
        };
        walkthrough.events.retain(|step| step.record() < self.session.next_record());
        walkthrough
    }
}
