//! Contrasts the outcomes of two compared runs.
//!
//! The result shows the moment that decided how the latest fault turned out in this run, beside the
//! corresponding moment of the other run. That moment is usually one of the key events (*steps*) of
//! the fault's *walkthrough*, which the user has just watched.

use faultlab_analysis::narration::walkthrough::{
    Fact, Link, Measure, Moment, Outcome, Verdict, Walkthrough,
};
use faultlab_lab::assessment::{Assessment, FaultChange};
use faultlab_lab::text::fault_descriptions::lasts;
use faultlab_lab::{Fault, Seek, Session};
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::Instant;

use super::{Compared, ComparisonView, Lab};
use crate::tui::overview::contrast::{Contrast, FaultDifference, Side, results};

impl Lab {
    /// Builds the result, once both runs have paused at the time at which they are judged.
    pub(crate) fn judge_comparison(&mut self) {
        if self.judged_comparison().is_some_and(|compared| compared.contrast.is_none()) {
            let contrast = self.contrast();
            if let Some(comparison) = &mut self.comparison {
                comparison.about.contrast = contrast;
            }
        }
    }

    fn contrast(&self) -> Option<Contrast> {
        let comparison = self.comparison.as_deref()?;
        let other_session = comparison.session();
        let runs = [self.run.assessment(), Assessment::of(other_session)];
        let [this_run, other_run] = &runs;
        let fault = &this_run.faults.last()?.fault;

        let moment = self.deciding_moment(&comparison.about, this_run, fault);
        let other_moment = if comparison.about.shares_fault
            && let Some(other_latest) = other_run.faults.last()
        {
            let other_fault = &other_latest.fault;
            moment.counterpart(&until_repair(other_session, other_fault), Some(other_fault))
        } else {
            moment.counterpart(other_session, None)
        };

        let this_side = Side::of(this_run, moment);
        let mut other_side = Side::of(other_run, other_moment);
        other_side.fault_difference = self.shift_in_other_run(comparison, fault);
        let results = if comparison.about.shares_fault {
            results::of(&runs, comparison.about.suggestion)
        } else {
            None
        };
        Some(Contrast { sides: [this_side, other_side], results })
    }

    /// Returns how the other run's fault differs from `fault`: it comes later, or hits other nodes.
    fn shift_in_other_run(
        &self,
        comparison: &ComparisonView,
        fault: &Fault,
    ) -> Option<FaultDifference> {
        if let Some(suggestion) = comparison.about.suggestion
            && suggestion.start_of(fault.at) > fault.at
        {
            return Some(FaultDifference::Later(fault.id));
        }
        let (retargeted_fault, _) = comparison.run.retargeted(&self.run.session)?;
        Some(FaultDifference::OtherNodes(retargeted_fault))
    }

    /// Chooses the moment that shows how `fault` turned out: the walkthrough's deciding step, or
    /// else the error or failure on which the comparison was opened, or else the present.
    fn deciding_moment(&self, about: &Compared, run: &Assessment<'_>, fault: &Fault) -> Moment {
        let walkthrough = self.played_walkthrough_of(fault);

        // A defence against repeated work is about a retried request. The steps lack that retry if
        // the leader was replaced first, so look for it in the trace.
        let measure = about.suggestion.and_then(|defence| defence.measure);
        let shows_duplicate =
            walkthrough.events.iter().any(|step| step.fact == Fact::RecognisesDuplicate);
        if measure == Some(Measure::RepeatedWork)
            && !shows_duplicate
            && let Some(duplicate) = Moment::of_duplicate(&self.run.session, fault)
        {
            return duplicate;
        }

        let finding = about.subject.finding.as_ref().filter(|finding| finding.at >= fault.at);
        if steps_show_outcome(&walkthrough, run, finding)
            && let Some(step) = Moment::deciding(&self.run.session, &walkthrough)
        {
            return step;
        }
        match finding {
            Some(finding) => Moment::of_finding(&self.run.session, finding),
            None => Moment { at: self.run.session.clock(), topic: Topic::Background, event: None },
        }
    }

    /// Returns a fault's walkthrough, with only the steps that the run has reached. The user may
    /// have compared before the last step, or after a repair, which has a walkthrough of its own.
    fn played_walkthrough_of(&self, fault: &Fault) -> Walkthrough {
        let injection = FaultChange { fault: fault.clone(), at: fault.at, is_repair: false };
        let mut walkthrough = match &self.pacing.narrator.narration {
            Some(narration) if narration.walkthrough.fault_change == injection => {
                narration.walkthrough.clone()
            }
            _ => Walkthrough::find(&until_repair(&self.run.session, fault), injection),
        };
        walkthrough.events.retain(|step| step.record() < self.run.session.next_record());
        walkthrough
    }
}

/// Returns a copy of the run, rewound to just before the user healed `fault`, if they did. Later
/// events belong to the walkthrough of the repair.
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

/// Returns whether a walkthrough's steps show how the run has ended up. They do not in two cases:
///
/// - An experiment's steps end with the cluster reacting to the fault, but it has since stopped.
/// - The steps have no safety violation, but `finding` is one.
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
