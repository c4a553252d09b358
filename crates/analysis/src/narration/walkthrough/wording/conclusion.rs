//! The line beneath a verdict, which judges the latest fault or repair, as in "degraded, but safe".
//!
//! It is a warning if the verdict could be misread, such as "F1 is still active" beneath a verdict
//! on the fault F2. Otherwise it is the lesson to draw from the fault. `Remark::choose` decides
//! what to say, and `remark` words it.

use faultlab_lab::assessment::{AssessedFault, Assessment, FaultEffect};
use faultlab_lab::text::findings;
use faultlab_protocols::faults;
use faultlab_protocols::oracles::Finding;
use faultlab_sim::{Address, FaultId, Instant, ProcessState};

use super::latent_faults::why_latent;
use crate::narration::lab_experiments::ProtocolExperiments;
use crate::narration::walkthrough::{Assumption, Maxim, Outcome, Verdict, Walkthrough};

/// What the line beneath a verdict is about.
enum Remark<'a> {
    /// The fault is *latent*: it has had no effect yet.
    StillLatent,
    EndedWithoutEffect,
    ViolationOutlastsRepair,
    /// A rerun without the fault has had the same failures.
    NotTheCause,
    /// A violation that the walkthrough's events do not lead to.
    UnexplainedViolation(&'a Finding),
    BrokenAssumption(Assumption),
    AssumptionBrokenByOtherFault(Assumption),
    OtherFaultActive(FaultId),
    HarmOutlastsRepair,
    Lesson,
    Nothing,
}

/// Returns the line beneath a verdict, if there is anything to add.
///
/// `fails_without_fault` is whether a rerun without the walkthrough's fault had the same failures.
pub fn remark(
    run: &Assessment<'_>,
    walkthrough: &Walkthrough,
    verdict: Verdict<'_>,
    fails_without_fault: bool,
) -> Option<String> {
    let experiments = ProtocolExperiments::of(run.session)?;
    let fault = run.fault()?;
    let id = fault.fault.id;
    let context = Context { run, experiments, fault, walkthrough, fails_without_fault };

    Some(match Remark::choose(&context, verdict) {
        Remark::StillLatent => why_latent(run, fault)?,
        Remark::EndedWithoutEffect => format!("{id} ended before it had any effect"),
        Remark::ViolationOutlastsRepair => "healing a fault does not undo a violation".to_owned(),
        Remark::NotTheCause => cleared(id),
        Remark::UnexplainedViolation(finding) => findings::headline(&run.session.evidence(finding)),
        Remark::BrokenAssumption(assumption) => caveat(assumption).to_owned(),
        Remark::AssumptionBrokenByOtherFault(assumption) => {
            let mut unhealed = run.faults.iter().filter(|other| other.healed.is_none());
            let other = unhealed.rfind(|other| assumption.is_broken_by(run, other))?;
            format!("{} is still active, and breaks an assumption", other.fault.id)
        }
        Remark::OtherFaultActive(other) => format!("{other} is still active"),
        Remark::HarmOutlastsRepair => "the fault is gone, but the harm is not".to_owned(),
        Remark::Lesson => lesson(run, walkthrough, verdict)?,
        Remark::Nothing => return None,
    })
}

/// What the choice of a remark depends on, apart from the verdict.
struct Context<'a> {
    run: &'a Assessment<'a>,
    experiments: &'a ProtocolExperiments,
    /// The fault that the verdict is about.
    fault: &'a AssessedFault,
    walkthrough: &'a Walkthrough,
    fails_without_fault: bool,
}

impl<'a> Remark<'a> {
    /// Returns the first remark that applies. The warnings come before the lesson.
    fn choose(context: &Context<'_>, verdict: Verdict<'a>) -> Remark<'a> {
        let Context { run, fault, walkthrough, .. } = *context;
        let outcome = verdict.outcome;
        let is_repair = walkthrough.fault_change.is_repair;

        if matches!(outcome, Outcome::Latent(_)) {
            let is_healed = fault.healed.is_some();
            return if is_healed { Remark::EndedWithoutEffect } else { Remark::StillLatent };
        }
        let is_last_repair = is_repair && run.other_fault().is_none();
        if is_last_repair && matches!(outcome, Outcome::AlreadyUnsafe(_)) {
            return Remark::ViolationOutlastsRepair;
        }
        if context.fails_without_fault {
            return Remark::NotTheCause;
        }
        if let Outcome::Unsafe(finding) = outcome
            && !walkthrough.is_unsafe
        {
            return Remark::UnexplainedViolation(finding);
        }
        if let Some(assumption) = verdict.caveat
            && let Some(warning) = Remark::about_assumption(context, assumption)
        {
            return warning;
        }
        if let Some(other) = run.other_fault()
            && (is_repair || has_unexplained_harm(context, outcome))
        {
            return Remark::OtherFaultActive(other.fault.id);
        }

        if !is_repair {
            Remark::Lesson
        } else if outcome.is_calm() {
            Remark::Nothing
        } else {
            Remark::HarmOutlastsRepair
        }
    }

    /// Returns the warning about a broken assumption, if it needs one.
    fn about_assumption(context: &Context<'_>, assumption: Assumption) -> Option<Remark<'a>> {
        let Context { run, experiments, fault, walkthrough, .. } = *context;
        if run.other_fault().is_some() && !assumption.is_broken_by(run, fault) {
            return Some(Remark::AssumptionBrokenByOtherFault(assumption));
        }
        // The experiment beyond the failure model has a lesson of its own.
        if walkthrough.lab_experiment == Some(&experiments.beyond) {
            return None;
        }
        Some(Remark::BrokenAssumption(assumption))
    }
}

/// Returns whether the run has come to harm that the walkthrough's events do not account for.
fn has_unexplained_harm(context: &Context<'_>, outcome: Outcome<'_>) -> bool {
    let Context { run, walkthrough, .. } = *context;
    let is_harmed = !outcome.is_calm() || run.failure().is_some();
    let is_explained = walkthrough.is_unsafe || walkthrough.lab_experiment.is_some();
    is_harmed && !is_explained
}

/// Says that a rerun has cleared a fault of blame.
pub fn cleared(fault: FaultId) -> String {
    format!("the failures also occur without {fault}")
}

/// Says what a fault has shown. In order of preference: a crash loop, the experiment's principle
/// (which holds only with the default settings), the lesson of the fault's class.
fn lesson(run: &Assessment<'_>, walkthrough: &Walkthrough, verdict: Verdict<'_>) -> Option<String> {
    let fault = run.fault()?;
    if let Some(crashes) = crash_loop(run, fault) {
        return Some(crashes);
    }
    if let Some(lab_experiment) = walkthrough.lab_experiment
        && ProtocolExperiments::offered(run.session)
            .is_some_and(|experiments| experiments.has_default_settings(run.session))
    {
        return Some(lab_experiment.principle.clone());
    }
    if let Some(class_maxim) = Maxim::of(faults::class(&fault.fault.spec))
        && class_maxim.is_shown_by(&walkthrough.events)
    {
        return Some(maxim(class_maxim).to_owned());
    }
    let has_recovered_despite_fault =
        verdict.outcome == Outcome::Recovered && fault.healed.is_none();
    has_recovered_despite_fault.then(|| format!("{} is still active", fault.fault.id))
}

/// Names a node of the fault that has crashed again and again.
fn crash_loop(run: &Assessment<'_>, fault: &AssessedFault) -> Option<String> {
    if fault.effect != FaultEffect::NodesDown || fault.healed.is_some() {
        return None;
    }
    let node = fault.targets.iter().find(|node| crashes_since(run, **node, fault.onset) > 1)?;
    Some(format!("{node} is in a crash loop: it restarts, and crashes again"))
}

fn crashes_since(run: &Assessment<'_>, node: Address, start: Instant) -> usize {
    run.session
        .process_changes()
        .filter(|change| {
            change.at >= start && change.node == node && change.state == ProcessState::Down
        })
        .count()
}

/// Returns the one-line lesson of a failure class.
pub const fn maxim(maxim: Maxim) -> &'static str {
    match maxim {
        Maxim::StaleReturn => "a node that returns with stale state has to catch up",
        Maxim::Silence => "if messages get lost, silence does not say what work was done",
        Maxim::SlowOrCrashed => "a timeout cannot tell a slow node from a crashed one",
        Maxim::LooksHealthy => "a gray node serves clients badly, yet looks healthy to a ping",
        Maxim::Equivocation => "a Byzantine node can tell its peers different things",
        Maxim::LooksValid => "corrupt data looks valid until something checks it",
        Maxim::CommonCause => "one cause hits all the nodes that share it, at the same time",
        Maxim::QuorumSide => "no node is broken, but only a side with a quorum may decide",
        Maxim::Retries => "no node is broken, but retries add to an overload",
    }
}

/// Returns the warning for a run that has broken an assumption, but has come to no harm.
const fn caveat(assumption: Assumption) -> &'static str {
    match assumption {
        Assumption::NoLies => "this protocol guarantees nothing once a node lies",
        Assumption::FewLies => "nothing is guaranteed once a third of the nodes lie",
        Assumption::IntactData => "corruption that no check catches can make another run unsafe",
        Assumption::DurableDisks => "disks that lose what they stored can make another run unsafe",
        Assumption::Synchrony => "late or lost messages can make another run unsafe",
        Assumption::Refutation => "in another run, a live member may not be heard in time",
        Assumption::Clocks => "with a wrong clock, an old write can win over a new one",
        Assumption::Coordinator => {
            "if the coordinator fails just after the votes, keys stay locked"
        }
        Assumption::Quorum => "without a quorum, no value can be chosen",
    }
}
