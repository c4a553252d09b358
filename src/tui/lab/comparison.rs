//! Opens a comparison on the subject, and judges both runs once its fault has had time to act.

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
    Fact, Link, Measure, Moment, Occasion, Outcome, VERDICT_PERIOD, Verdict, Walkthrough,
};
use crate::oracles::Finding;
use crate::sim::Instant;
use crate::tui::overview::contrast::{Contrast, Shift, Side, results};
use crate::tui::overview::summary::RunSummary;

/// What the open comparison is about.
#[derive(Debug, Default)]
pub(in crate::tui) struct Compared {
    pub subject: Subject,
    /// The time from which both runs are counted.
    pub since: Instant,
    /// Whether the other run has the subject's fault too.
    shares_fault: bool,
    suggestion: Option<&'static Comparison>,
    /// When the runs are judged, and the number of the user's commands until then.
    due: Option<(Instant, usize)>,
    resumes: bool,
    pub contrast: Option<Contrast>,
    /// How the other run differs, unless it only lacks a fault.
    pub change: Option<Change>,
    /// Names for this run that give its values of the typed settings, longest first.
    pub own_names: Vec<String>,
    /// The same for the other run.
    pub other_names: Vec<String>,
    /// The number that the user can nudge.
    pub dial: Option<Dial>,
    /// Whether the other run has been too slow to reach this one.
    pub is_catching_up: bool,
    /// What the other run is made from, and the fault that it lacks.
    source: Option<(RunVariant, Option<Fault>)>,
}

pub(super) fn variant_of(comparison: &'static Comparison) -> RunVariant {
    RunVariant::Named(comparison.name.clone(), comparison.change())
}

/// Returns the number that a row of the menu changes, if it changes nothing else.
fn dial_of(variant: &RunVariant) -> Option<Dial> {
    let (RunVariant::With(change) | RunVariant::Named(_, change)) = variant else { return None };
    match change {
        Change::Nodes(nodes) => Dial::of(&format!("nodes = {nodes}")),
        Change::Setting(text) if overrides::settings(text).count() == 1 => Dial::of(text),
        _ => None,
    }
}

/// Returns a run as it was when a fault was healed by hand, which ended the fault's walkthrough.
fn until_repair(session: &Session, fault: &Fault) -> Session {
    let mut then = session.clone();
    if let Some((_, healed)) = session.fault_history(fault.id).healed
        && lasts(&fault.spec).is_none()
    {
        then.seek(Seek::Time(fault.at.max(Instant(healed.0.saturating_sub(1)))));
    }
    then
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
        let twin = match suggestion {
            Some(suggestion) => {
                ComparisonRun::new(suggestion.start(&run)?, Vec::new(), Instant::ZERO)
                    .beside(&self.session)
            }
            None => variant.begin(&self.session)?,
        };
        let subject = self.subject();
        let due = self.judging_time(&run, &subject, suggestion);
        let latest = run.faults.last().map(|fault| fault.fault.clone());
        let mut all = self.session.at_end().faults().into_iter().map(|(fault, _)| fault);
        let removed =
            all.find(|fault| matches!(variant, RunVariant::Without(id, _) if *id == fault.id));
        let source = Some((variant.clone(), removed.clone()));
        let removed = removed.as_ref().filter(|fault| fault.at <= run.now);
        let counted = if due.is_some() { removed.or(latest.as_ref()) } else { removed };
        self.compared = Compared {
            subject,
            since: counted.map_or(Instant::ZERO, |fault| fault.at),
            shares_fault: removed != latest.as_ref(),
            suggestion,
            due: due.map(|at| (at, self.session.commands().len())),
            resumes: self.running
                || suggestion.is_some()
                || self.is_comparing() && self.compared.resumes,
            change: match variant {
                RunVariant::Without(..) => None,
                RunVariant::With(change) | RunVariant::Named(_, change) => Some(change.clone()),
            },
            dial: dial_of(variant),
            source,
            ..Compared::default()
        };
        if offered.is_some() {
            self.tour_progress.compared = latest;
        }
        if let Some(due) = due {
            self.running = false;
            self.jump = (due > self.session.clock()).then_some(due);
        }
        self.other = Some(Box::new(ComparisonView::of(twin, variant)));
        Some(())
    }

    /// Starts the other run again from the present branch, or closes a comparison that no longer
    /// applies to it.
    pub(super) fn restart_comparison(&mut self) {
        let Some((variant, removed)) = self.compared.source.clone() else { return };
        let faults = self.session.at_end().faults();
        let applies = removed.is_none_or(|gone| faults.iter().any(|(fault, _)| *fault == gone));
        match variant.begin(&self.session) {
            Some(twin) if applies => {
                self.other = Some(Box::new(ComparisonView::of(twin, &variant)));
                self.compared.suggestion = None;
                self.compared.due = None;
                self.compared.contrast = None;
                self.compared.since = self.compared.since.min(self.session.clock());
            }
            _ => {
                self.close_comparison();
            }
        }
    }

    /// Returns when the two runs can be judged. A comparison that is opened before the walkthrough's end is
    /// for watching both runs play, and has no such time.
    fn judging_time(
        &self,
        run: &Assessment<'_>,
        subject: &Subject,
        suggestion: Option<&Comparison>,
    ) -> Option<Instant> {
        let fault = &run.faults.last()?.fault;
        let is_told = subject.walkthrough.as_ref().is_some_and(|walkthrough| {
            let has_moment = !walkthrough.events.is_empty() || subject.finding.is_some();
            has_moment && !walkthrough.occasion.is_repair && walkthrough.verdict_at <= run.now
        });
        if !is_told && suggestion.is_none() {
            return None;
        }
        // A timed fault has done the most harm just before it ends.
        let period =
            lasts(&fault.spec).map_or(VERDICT_PERIOD, |length| length - self.session.hop());
        let start = suggestion.map_or(fault.at, |own| own.start_of(fault.at));
        let least = suggestion.map_or(VERDICT_PERIOD, |own| own.period.max(VERDICT_PERIOD));
        Some(run.now.max(start + period.max(least)))
    }

    /// Closes the comparison, and plays on if it had paused the run. Returns whether there was one.
    pub(crate) fn close_comparison(&mut self) -> bool {
        if self.other.take().is_none() {
            return false;
        }
        let compared = std::mem::take(&mut self.compared);
        self.running |= compared.due.is_some() && compared.resumes;
        if compared.suggestion.is_some() {
            // The next class is tried on the leader again.
            self.mark = None;
        }
        true
    }

    /// Returns the comparison for as long as it rests where the runs are judged.
    pub(in crate::tui) fn judged_comparison(&self) -> Option<&Compared> {
        let here = Some((self.session.clock(), self.session.commands().len()));
        let is_there = self.comparison()?.is_there(&self.session) && self.compared.due == here;
        (is_there && !self.running).then_some(&self.compared)
    }

    /// Makes both runs count from the compared fault, and this one name the subject's finding.
    pub(super) fn narrow_to_subject(&self, summaries: &mut [RunSummary<'_>; 2]) {
        let since = self.compared.since;
        let [own, other] = summaries;
        let delayed = self.compared.suggestion.map_or(since, |own| own.start_of(since));
        if delayed <= own.assessment.now {
            own.since = since;
            other.since = delayed;
        }
        own.subject = self.subject_of(&own.assessment, None);
    }

    /// Finds the deciding moments and the results, once both runs have got there.
    pub(super) fn judge_comparison(&mut self) {
        if self.judged_comparison().is_some_and(|compared| compared.contrast.is_none()) {
            self.compared.contrast = self.contrast();
        }
    }

    fn contrast(&self) -> Option<Contrast> {
        let twin = &self.comparison()?.twin;
        let other = &twin.session;
        let runs = [Assessment::with_scene(&self.session, &self.scene), Assessment::of(other)];
        let own = runs[0].faults.last()?;
        let moment = self.deciding_moment(&runs[0], &own.fault);
        let reply = match runs[1].faults.last() {
            Some(theirs) if self.compared.shares_fault => {
                moment.counterpart(&until_repair(other, &theirs.fault), Some(&theirs.fault))
            }
            _ => moment.counterpart(other, None),
        };
        let mut sides = [Side::of(&runs[0], moment), Side::of(&runs[1], reply)];
        let put_off = self.compared.suggestion.map(|offered| offered.start_of(own.fault.at));
        sides[1].shift = if put_off > Some(own.fault.at) {
            Some(Shift::Later(own.fault.id))
        } else {
            twin.retargeted(&self.session).map(|(fault, _)| Shift::OtherNodes(fault))
        };
        Some(Contrast {
            sides,
            results: if self.compared.shares_fault {
                results::of(&runs, self.compared.suggestion)
            } else {
                None
            },
        })
    }

    fn deciding_moment(&self, run: &Assessment<'_>, fault: &Fault) -> Moment {
        let subject = &self.compared.subject;
        let occasion = Occasion { fault: fault.clone(), at: fault.at, is_repair: false };
        // The user may have compared before the last step, or after a repair.
        let told = self.pacing.narrator.narration.as_ref().map(|told| &told.walkthrough);
        let mut walkthrough = match told.filter(|walkthrough| walkthrough.occasion == occasion) {
            Some(walkthrough) => walkthrough.clone(),
            None => Walkthrough::find(&until_repair(&self.session, fault), occasion),
        };
        walkthrough.events.retain(|event| event.record() < self.session.next_record());
        // If the leader was replaced first, the steps lack the retry that the defence is about.
        if self
            .compared
            .suggestion
            .is_some_and(|defence| defence.measure == Some(Measure::RepeatedWork))
            && walkthrough.events.iter().all(|step| step.fact != Fact::RecognisesDuplicate)
            && let Some(duplicate) = Moment::of_duplicate(&self.session, fault)
        {
            return duplicate;
        }
        let named = subject.finding.as_ref().filter(|finding| finding.at >= fault.at);
        // Steps in which the cluster copes do not show how it has stopped, or has become unsafe, since.
        let has_stopped = Verdict::of(run, None)
            .is_some_and(|verdict| verdict.outcome == Outcome::Stopped)
            && walkthrough
                .events
                .last()
                .is_some_and(|last| walkthrough.link(&last.fact) == Link::Reaction)
            && walkthrough.lab_experiment.is_some();
        let is_beside_steps =
            has_stopped || !walkthrough.is_unsafe && named.is_some_and(Finding::is_safety);
        if !is_beside_steps && let Some(step) = Moment::deciding(&self.session, &walkthrough) {
            return step;
        }
        match named {
            Some(finding) => Moment::of_finding(&self.session, finding),
            None => Moment { at: self.session.clock(), topic: Topic::Background, event: None },
        }
    }
}
