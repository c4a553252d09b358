//! Suggests what to try next: a question, and the key to press to find the answer.
//!
//! A protocol can have a *tour*, which is a fixed series of experiments: inject a fault, watch it,
//! heal it, and compare the run with a variant. While the user follows the tour, the suggestion is
//! its next step. Otherwise it depends on the state of the run, and if nothing needs attention, it
//! is a class of failure that the user has not tried.
//!
//! `with_tour` is the entry point, and `read` chooses the suggestion outside the tour. Throughout,
//! `selected` is the target that the next fault would hit.

use faultlab_analysis::narration::lab_experiments::{Comparison, LabExperiment};
use faultlab_lab::Origin;
use faultlab_lab::assessment::{AssessedFault, State};
use faultlab_lab::incidents::Repair;
use faultlab_lab::text::statements::stale_leader_question;
use faultlab_protocols::faults::{self, Target};
use faultlab_protocols::oracles::{Finding, Subject};
use faultlab_sim::FaultId;
use faultlab_support::english;

use super::activation_hint::{self, Advice};
use super::untried_class::{self, opens_menu};
use crate::tui::input::command::Command;
use crate::tui::input::keymap::Keymap;
use crate::tui::overview::is_service_graph;
use crate::tui::overview::summary::RunSummary;

/// A suggestion in the footer for what the user could try next.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Next {
    /// The keys to press, or empty if there are none.
    pub key: String,
    /// The prompt shown to the user, such as "Heal n1. What changes?".
    pub prompt: String,
}

impl Next {
    pub(super) const fn new(keys: String, prompt: String) -> Next {
        Next { key: keys, prompt }
    }

    pub(super) const fn without_keys(prompt: String) -> Next {
        Next::new(String::new(), prompt)
    }
}

/// The user's next step in the tour.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TourStep {
    /// Inject the experiment's fault.
    Begin(&'static LabExperiment),
    /// Wait for the verdict on a fault, which need not be an experiment's.
    Watch(Option<&'static LabExperiment>),
    /// Wait for the verdict on healing a fault that the user chose.
    WatchRepair(FaultId),
    Heal,
    /// Activate a latent fault.
    Activate(Advice),
    /// Repair a real incident. Holds the repair that is possible now, if any.
    Repair(Option<&'static Repair>),
    /// Wait for the cluster to recover before the next experiment.
    Recover,
    Compare(&'static Comparison),
    /// The run has become unsafe or has not recovered, and its comparison has been seen.
    Restart,
    /// The user has finished both experiments, or has tried a class and its defence, and has
    /// injected nothing since.
    TryNextClass,
}

/// Suggests the next step of the tour. If there is none, falls back to `read`.
pub(crate) fn with_tour(summary: &RunSummary<'_>, selected: &Target, keymap: &Keymap) -> Next {
    if let Some(prompt) = waiting_for_leader(summary) {
        return Next::without_keys(prompt);
    }
    tour_hint(summary, selected, keymap)
        .unwrap_or_else(|| read(summary, selected, &|action| keymap.key(action)))
}

/// Returns a prompt if some of the user's faults target the leader while there is none.
fn waiting_for_leader(summary: &RunSummary<'_>) -> Option<String> {
    // Skip the run's first fault. The prompt is for a user who, for example, crashes the leader
    // twice in a row, so that the second crash finds no leader.
    let later_faults = summary.assessment.faults.iter().skip(1);
    let waiting = later_faults.filter(|assessed| waits_for_leader(assessed));
    let ids: Vec<FaultId> = waiting.map(|assessed| assessed.fault.id).collect();
    let subject = match ids[..] {
        [] => return None,
        [only] => format!("{only} waits"),
        [first, second] => format!("{first} and {second} wait"),
        _ => format!("{} faults wait", ids.len()),
    };
    Some(format!("{subject} for the next leader. To hit a node now, select it first."))
}

/// Returns whether the user has injected a fault into "the leader", and it has hit no node yet.
fn waits_for_leader(assessed: &AssessedFault) -> bool {
    // An armed fault waits for a trigger of its own, and not for a leader.
    if assessed.is_armed || assessed.healed.is_some() {
        return false;
    }
    let is_from_user = assessed.fault.origin == Origin::User;
    is_from_user && assessed.fault.spec.wants_leader() && assessed.targets.is_empty()
}

/// Returns the suggestion for the current step of the tour, if there is one and it can be taken.
fn tour_hint(summary: &RunSummary<'_>, selected: &Target, keymap: &Keymap) -> Option<Next> {
    let newest_fault = summary.assessment.faults.last();
    Some(match summary.tour_step? {
        TourStep::Begin(experiment) => {
            let keys = class_keys(summary, experiment, selected, keymap)
                .unwrap_or_else(|| keymap.in_lab().hint(&[Command::LabExperiment]));
            // The command has no key if an older keymap uses that key for something else.
            if keys.is_empty() {
                return None;
            }
            Next::new(keys, format!("{} {}", experiment.action, experiment.question))
        }
        TourStep::Watch(experiment) => Next::without_keys(watch_prompt(newest_fault?, experiment)),
        TourStep::WatchRepair(fault) => {
            Next::without_keys(format!("{fault} is healed. Does the cluster recover?"))
        }
        TourStep::Heal => {
            let fault = newest_fault?.fault.id;
            // Suggest the heal key only if it would heal exactly this fault.
            if summary.selected_faults != [fault] {
                return None;
            }
            let why = keymap.key(Command::Why);
            let prompt = format!("Heal {fault} to go on, or first press {why} for an explanation.");
            Next::new(keymap.key(Command::Heal), prompt)
        }
        TourStep::Activate(advice) => activation_hint::hint(advice, selected, keymap),
        TourStep::Repair(Some(repair)) => {
            let prompt = format!("{}. What changes?", english::capitalised(&repair.does));
            Next::new(keymap.key(Command::Heal), prompt)
        }
        TourStep::Recover => {
            let fault = newest_fault?.fault.id;
            Next::without_keys(format!("{fault} is healed. The next experiment follows."))
        }
        TourStep::Compare(comparison) => {
            Next::new(keymap.key(Command::Compare), comparison.hint.clone())
        }
        TourStep::Restart => {
            let reason = if summary.assessment.all_findings().any(Finding::is_safety) {
                "Healing does not undo a violation."
            } else {
                "The cluster has not recovered."
            };
            Next::new(
                keymap.key(Command::Again),
                format!("{reason} Restart to try the next class."),
            )
        }
        TourStep::Repair(None) | TourStep::TryNextClass => {
            untried_class::suggest(summary, selected, &|action| keymap.key(action))
        }
    })
}

/// Names a fault, and asks the question that the user should keep in mind while watching it.
fn watch_prompt(assessed: &AssessedFault, experiment: Option<&LabExperiment>) -> String {
    let fault = &assessed.fault;
    let class = faults::class(&fault.spec);
    let variant =
        if class.variants.len() > 1 { format!(" ({})", fault.spec.title()) } else { String::new() };
    let question = experiment.map_or("Is it tolerated?", |experiment| &experiment.question);
    format!("{}: {}{variant}. {question}", fault.id, class.title())
}

/// Returns the keys of a failure class that inject exactly an experiment's fault. There are none
/// unless the leader is selected and the run has no faults yet.
fn class_keys(
    summary: &RunSummary<'_>,
    experiment: &LabExperiment,
    selected: &Target,
    keymap: &Keymap,
) -> Option<String> {
    let leader = summary.assessment.cluster.leaders.first().map(|(node, _)| Target::Node(*node));
    let is_leader_selected = *selected == Target::Leader || Some(selected) == leader.as_ref();
    if !is_leader_selected || summary.view.has_known_faults() {
        return None;
    }
    let session = summary.session();
    let variant = faults::variant(&experiment.fault);
    // The class's key injects a fault with default parameters, which may not be the experiment's.
    if (variant.make)(&Target::Leader, session.scenario().nodes) != experiment.fault {
        return None;
    }

    let digit = faults::class(&experiment.fault).digit;
    let key = keymap.key(Command::Class(digit));
    Some(if opens_menu(digit, session) { format!("{key} {}", variant.letter) } else { key })
}

/// Chooses a suggestion from the state of the run. `key` returns the name of the key bound to an
/// action.
///
/// The first of these that applies wins: wait for an armed fault to be triggered, step through an
/// election, ask about a stale leader, ask why a failure happened, heal a fault, wait for the
/// scenario's own fault, and inject a class that has not been tried.
pub(crate) fn read(
    summary: &RunSummary<'_>,
    selected: &Target,
    key: &dyn Fn(Command) -> String,
) -> Next {
    let assessment = &summary.assessment;
    let session = summary.session();
    if let Some(active) = assessment.active_fault()
        && active.is_armed
    {
        return Next::without_keys(format!("{} is armed, and has not acted yet.", active.fault.id));
    }

    let has_failed = assessment.failure().is_some();
    let has_leaderless_period = summary.leaderless_period.is_some();
    if assessment.state == State::NoLeader && has_leaderless_period && !has_failed {
        return Next::new(key(Command::Next), "Step to the next event.".to_owned());
    }
    if let Some(finding) = assessment.stale_leader_finding()
        && let Subject::Node(stale_leader) = finding.subject
    {
        return Next::new(key(Command::Why), stale_leader_question(session, stale_leader));
    }

    let has_violation = assessment.violation().is_some();
    if (has_failed || has_violation) && !summary.view.has_explanation() {
        return Next::new(key(Command::Why), "How did this happen?".to_owned());
    }
    if assessment.active_fault().is_some() {
        return suggest_healing(summary, selected, key(Command::Heal));
    }

    // Suggest no fault before the scenario's first scheduled one. A scheduled crash right after
    // the user's fault, for example, would look like an effect of the user's fault.
    if !summary.view.has_known_faults()
        && let Some(at) = session.scenario().faults.iter().map(|scheduled| scheduled.at).min()
        && at.0 > session.clock().0
    {
        return Next::without_keys(format!("This scenario injects a fault at {at}."));
    }
    untried_class::suggest(summary, selected, key)
}

/// Suggests healing the faults on the selected target. If it has none, suggests pressing the key
/// twice, which heals all faults.
fn suggest_healing(summary: &RunSummary<'_>, selected: &Target, heal_key: String) -> Next {
    let prompt = match summary.selected_faults[..] {
        [] => {
            let keys = format!("{heal_key} {heal_key}");
            return Next::new(keys, "Heal all faults. What changes?".to_owned());
        }
        [fault] => match summary.session().targets_of(fault).unwrap_or_default() {
            [node] if is_service_graph(summary.view) => {
                format!("Heal {node}. Do its callers recover by themselves?")
            }
            [node] => format!("Heal {node}. What changes?"),
            _ => format!("Heal {fault}. What changes?"),
        },
        _ => format!("Heal {selected}. What changes?"),
    };
    Next::new(heal_key, prompt)
}

/// Returns the footer label for the target of the next fault.
pub(crate) fn breaks(target: &Target) -> String {
    match target {
        Target::Leader => "target leader".to_owned(),
        target => format!("target {target}"),
    }
}
