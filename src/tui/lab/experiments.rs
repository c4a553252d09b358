//! Leads through the protocol's two experiments and the comparison that follows them.

use super::{Lab, new_branch_message};
use crate::causes::RunVariant;
use crate::faults;
use crate::lab::assessment::{AssessedFault, Assessment};
use crate::lab::text::fault_descriptions::lasts;
use crate::lab::tour::{self, Comparison, Experiment, Tour};
use crate::lab::walkthrough::wording::verdict;
use crate::lab::walkthrough::{VERDICT_PERIOD, Verdict};
use crate::lab::{Fault, Origin, RunCommand};
use crate::sim::Instant;
use crate::tui::overview;
use crate::tui::overview::focus::Stage;
use crate::tui::overview::footer::next_step_hint::TourStep;
use crate::tui::views::view_inputs::Selection;

pub(crate) const NO_TOUR: &str = "Only a protocol's default cluster has experiments.";
/// The real microseconds for which a repair is watched before the next experiment is suggested.
const REPAIR_US: u64 = 4_000_000;

/// What the run's faults do not tell about the user's progress.
#[derive(Debug, Default)]
pub(super) struct TourProgress {
    /// The faults that have had a walkthrough, each with the experiment whose events it showed.
    pub shown: Vec<(Fault, &'static Experiment)>,
    /// Whether the user has opened a comparison since the second experiment.
    has_compared: bool,
}

impl Lab {
    pub(crate) fn tour(&self) -> Option<&'static Tour> {
        Tour::offered(&self.session).filter(|_| self.user_controls_time())
    }

    /// Returns whether a fault is the experiment's, or one of its variant that has shown the same.
    fn counts_as(
        &self,
        run: &Assessment<'_>,
        fault: &AssessedFault,
        experiment: &Experiment,
    ) -> bool {
        let is_alike =
            faults::variant(&fault.fault.spec).name == faults::variant(&experiment.fault).name;
        let has_shown =
            self.tour_progress.shown.iter().any(|it| it.0 == fault.fault && it.1 == experiment);
        experiment.matches(run, fault) || is_alike && has_shown
    }

    fn untried_experiment(&self, run: &Assessment<'_>) -> Option<&'static Experiment> {
        let is_new =
            |it: &&Experiment| !run.faults.iter().any(|fault| self.counts_as(run, fault, it));
        self.tour()?.experiments().into_iter().find(is_new)
    }

    /// Returns the next experiment, or why none can begin.
    pub(crate) fn next_experiment(&self) -> Result<&'static Experiment, &'static str> {
        self.tour().ok_or(NO_TOUR)?;
        match self.untried_experiment(&Assessment::with_scene(&self.session, &self.scene)) {
            None => Err("This run has had both experiments. Restart it, or change the protocol."),
            Some(_) if self.has_fault() => {
                Err("Another fault would spoil the experiment. Wait for it to end, or heal it.")
            }
            Some(next) => Ok(next),
        }
    }

    /// Lets the cluster settle, and injects the next experiment's fault. Returns a message, if any.
    pub(crate) fn begin_experiment(&mut self) -> Option<String> {
        let fault = self.next_experiment().ok()?.fault.clone();
        let settled = tour::settled_at(&Assessment::with_scene(&self.session, &self.scene));
        // After a rewind, the old future's next command must not happen on the way.
        let before_input = self.session.next_input().map(|it| Instant(it.at.0.saturating_sub(1)));
        let start = before_input.map_or(settled, |at| at.min(settled));
        self.session.advance_to(start.max(self.session.clock()), u64::MAX);
        if let Some(reason) = self.session.refusal(&fault) {
            return Some(reason);
        }
        (self.aim, self.mark, self.tour_progress.has_compared) = (Selection::Nothing, None, false);
        (self.running, self.event) = (true, None);
        self.apply(RunCommand::Inject { fault, heal_after: None }).map(|it| new_branch_message(&it))
    }

    /// Returns the tour's comparison, if the latest fault has shown the limit that it is about.
    fn comparison(&self, run: &Assessment<'_>) -> Option<&'static Comparison> {
        let (tour, fault) = (self.tour()?, run.faults.last()?);
        tour.comparison.as_ref().filter(|_| self.counts_as(run, fault, &tour.beyond))
    }

    /// Lists what the run can be compared with. The tour's comparison comes first when it is due.
    pub(crate) fn comparisons(&self) -> Vec<RunVariant> {
        let mut all = RunVariant::all(&self.session, &self.asked);
        if let Some(own) = self.comparison(&Assessment::with_scene(&self.session, &self.scene)) {
            all.retain(|it| *it != RunVariant::With(own.change()));
            all.insert(0, RunVariant::Named(own.name.clone(), own.change()));
        }
        all
    }

    /// Returns when the runs can be judged, if the tour's comparison is on the screen.
    fn comparison_due(&self, run: &Assessment<'_>) -> Option<Instant> {
        let fault = &run.faults.last()?.fault;
        // A timed fault has done the most harm just before it ends.
        let period = lasts(&fault.spec).map_or(VERDICT_PERIOD, |it| it - self.session.hop());
        (self.other.as_ref()?.name == self.comparison(run)?.name).then_some(fault.at + period)
    }

    /// Notes that a comparison has been opened, and pauses at the result of the tour's.
    pub(crate) fn note_comparison(&mut self) {
        let run = Assessment::with_scene(&self.session, &self.scene);
        let (due, now) = (self.comparison_due(&run), run.now);
        self.tour_progress.has_compared = self.comparison(&run).is_some();
        if let Some(due) = due {
            (self.running, self.jump) = (false, (due > now).then_some(due));
        }
    }

    /// Closes the comparison, and goes on with the tour. Returns whether there was one.
    pub(crate) fn close_comparison(&mut self) -> bool {
        self.running |=
            self.comparison_due(&Assessment::with_scene(&self.session, &self.scene)).is_some();
        self.other.take().is_some()
    }

    /// Words the verdicts on both runs of the tour's comparison, one to a line, with the key `back`.
    pub(super) fn compared_verdicts(&self, back: &str) -> Option<String> {
        let (run, other) =
            (Assessment::with_scene(&self.session, &self.scene), self.other.as_ref()?);
        let (due, twin) = (self.comparison_due(&run)?, Assessment::of(&other.twin.session));
        (twin.now >= due).then_some(())?;
        let own = Verdict::of(&run, None)?;
        let others = Verdict::of(&twin, Some(own.guarantee))?;
        let mut lines =
            [format!("This run  → {}.", verdict(own)), format!("The other → {}.", verdict(others))];
        // A narrow footer leaves that key out.
        let hint = format!("  ({back} closes)");
        let fits =
            |line: &&mut String| line.chars().count() + hint.len() < usize::from(overview::LEAST.0);
        lines.iter_mut().rev().filter(fits).take(1).for_each(|line| line.push_str(&hint));
        Some(lines.join("\n"))
    }

    /// Returns what the hint has to say about the experiments, if anything.
    pub(super) fn tour_step(&self, run: &Assessment<'_>) -> Option<TourStep> {
        let (latest, told) = (run.faults.last(), self.pacing.narrator.narration.as_ref());
        let experiments = || self.tour().into_iter().flat_map(Tour::experiments);
        let experiment =
            latest.and_then(|fault| experiments().find(|it| self.counts_as(run, fault, it)));
        let is_told = self.pacing.narrator.is_searching() && self.running
            || told.is_some_and(|told| matches!(told.stage, Stage::Events(_)));
        let repaired = self.pacing.narrator.repaired();
        // The next experiment does not wait for the whole story of a repair.
        if let Some(fault) = repaired
            && is_told
            && experiment.is_none()
        {
            return Some(TourStep::WatchRepair(fault));
        }
        let has_shown = told.is_some_and(|told| told.walkthrough.experiment.is_some());
        // A stale leader has a question of its own, for a pause and for after the verdict.
        let has_question =
            experiment.is_none() && run.stale_leader_finding().is_some() && self.chains.is_empty();
        if is_told && repaired.is_none() && (self.running || !has_question) {
            // A question may name the experiment's own target.
            return Some(TourStep::Watch(
                latest.and_then(|fault| experiment.filter(|it| it.matches(run, fault))),
            ));
        }
        if let Some(comparison) = self.comparison(run)
            && !self.tour_progress.has_compared
            && has_shown
        {
            return Some(TourStep::Compare(comparison));
        }
        // The wait begins only with the first tick after the repair.
        let is_settling = latest.and_then(|it| it.healed).is_some_and(|at| {
            at == run.now
                || run.now < tour::settled_at(run) && self.pacing.wait.is_shorter_than(REPAIR_US)
        });
        match (run.active_fault(), self.untried_experiment(run)) {
            (Some(fault), _) => {
                let has_story = told.is_some_and(|told| !told.walkthrough.events.is_empty());
                let is_own = fault.fault.origin == Origin::Hand && !fault.is_armed;
                (has_story && is_own && !has_question).then_some(TourStep::Heal)
            }
            (None, None) => experiment.map(|_| TourStep::Done),
            // The harm of a fault of the user's own comes first.
            (None, _) if experiment.is_none() && run.failure().is_some_and(|it| !it.is_over) => {
                None
            }
            (None, _) if is_settling && self.running => Some(TourStep::Recover),
            (None, Some(next)) => Some(TourStep::Begin(next)),
        }
    }
}
