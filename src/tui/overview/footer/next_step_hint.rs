//! Suggests what to try next: a question, and the key to press to find the answer.

use super::activation_hint::{self, Advice};
use crate::english;
use crate::faults;
use crate::faults::Target;
use crate::faults::classes::gray;
use crate::incidents::Repair;
use crate::lab::Origin;
use crate::lab::assessment::{AssessedFault, State};
use crate::lab::text::statements::stale_leader_question;
use crate::narration::lab_experiments::{Comparison, LabExperiment};
use crate::oracles::{Finding, Subject};
use crate::sim::FaultId;
use crate::tui::input::action::Action;
use crate::tui::input::{action, command::Command, keymap::Keymap};
use crate::tui::overview::summary::RunSummary;

/// The faults to suggest, in order, as (number key that injects the failure class, prompt). A `#`
/// in the prompt is replaced with the fault's target.
const PROMPTS: [(char, &str); 9] = [
    ('1', "Crash #. Do clients notice?"),
    ('8', "Partition #. Does it notice?"),
    ('4', "Slow # down. When does slow look like crashed?"),
    ('3', "Drop half of #'s messages. Is that worse than a crash?"),
    ('5', "Make # fail requests but pass health checks."),
    ('7', "Cut the power to a whole zone. Is a quorum left?"),
    ('9', "Send ten times as many requests. What fails first?"),
    // These two come last: no repair undoes a lie, and a restarted follower stays the target.
    ('6', "Make # send conflicting messages. Is it detected?"),
    ('2', "Crash and restart #. What is its role afterwards?"),
];

/// Suggested faults for a service graph, in the same format as `PROMPTS`.
const SERVICE_PROMPTS: [(char, &str); 9] = [
    ('4', "Slow # down. Which service is affected first?"),
    ('2', "Crash and restart #. Does the system recover by itself?"),
    ('1', "Crash #. For how long does it still get requests?"),
    ('5', "Make # fail requests but pass health checks."),
    ('8', "Partition #. Which timeout expires first?"),
    ('9', "Send ten times as many requests. What fails first?"),
    ('3', "Drop half of #'s messages. How many retries follow?"),
    ('7', "Cut the power to a whole zone. What is left?"),
    ('6', "Make # return wrong responses. Is it detected?"),
];

/// A suggestion in the footer for what the user could try next.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Next {
    /// The keys to press, or empty if there are none.
    pub key: String,
    /// The prompt shown to the user, such as "Heal n1. What changes?".
    pub asks: String,
    /// Always empty.
    pub hint: String,
}

/// Where the user is in the protocol's experiments.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TourStep {
    Begin(&'static LabExperiment),
    /// A walkthrough has not come to its verdict. Its fault need not be an experiment's.
    Watch(Option<&'static LabExperiment>),
    /// The same after the repair of a fault of the user's own choice.
    WatchRepair(FaultId),
    Heal,
    Activate(Advice),
    /// The run is an incident. It has the repair that is possible now, if any.
    Repair(Option<&'static Repair>),
    Recover,
    Compare(&'static Comparison),
    /// The run has become unsafe or has not recovered, and its comparison has been seen.
    Restart,
    /// Both experiments, or a class and its defence, are over, and nothing else has been tried since.
    Done,
}

/// Suggests the next step of the experiments, or else whatever `read` does.
pub(crate) fn with_tour(summary: &RunSummary<'_>, selected: &Target, keymap: &Keymap) -> Next {
    if let Some(asks) = waiting_for_leader(summary) {
        return Next { asks, ..Next::default() };
    }
    let usual = || read(summary, selected, &|it| keymap.key(it));
    let (key, asks) = match (summary.tour_step, summary.assessment.faults.last()) {
        (Some(TourStep::Begin(it)), _) => {
            let key = digit_keys(summary, it, selected, keymap)
                .unwrap_or_else(|| keymap.in_lab().hint(&[Command::LabExperiment]));
            // An older keymap may use the key for something else.
            if key.is_empty() {
                return usual();
            }
            (key, format!("{} {}", it.action, it.question))
        }
        (Some(TourStep::Watch(lab_experiment)), Some(AssessedFault { fault, .. })) => {
            let (class, variant) = (faults::class(&fault.spec), fault.spec.title());
            let variant =
                if class.variants.len() > 1 { format!(" ({variant})") } else { String::new() };
            let question = lab_experiment.map_or("Is it tolerated?", |own| &own.question);
            (String::new(), format!("{}: {}{variant}. {question}", fault.id, class.title()))
        }
        (Some(TourStep::WatchRepair(fault)), _) => {
            (String::new(), format!("{fault} is healed. Does the cluster recover?"))
        }
        (Some(TourStep::Heal), Some(it)) if summary.selected_faults == [it.fault.id] => {
            let why = keymap.key(Action::Why);
            (
                keymap.key(Action::Heal),
                format!("Heal {} to go on, or first press {why} for an explanation.", it.fault.id),
            )
        }
        (Some(TourStep::Activate(advice)), _) => {
            return activation_hint::hint(advice, selected, keymap);
        }
        (Some(TourStep::Repair(Some(repair))), _) => (
            keymap.key(Action::Heal),
            format!("{}. What changes?", english::capitalised(&repair.does)),
        ),
        (Some(TourStep::Repair(None)), _) => {
            return untried_class(summary, selected, &|action| keymap.key(action));
        }
        (Some(TourStep::Recover), Some(it)) => {
            (String::new(), format!("{} is healed. The next experiment follows.", it.fault.id))
        }
        (Some(TourStep::Compare(it)), _) => (keymap.key(Action::Compare), it.hint.clone()),
        (Some(TourStep::Restart), _) => {
            let reason = if summary.assessment.all_findings().any(Finding::is_safety) {
                "Healing does not undo a violation."
            } else {
                "The cluster has not recovered."
            };
            (keymap.key(Action::Again), format!("{reason} Restart to try the next class."))
        }
        (Some(TourStep::Done), _) => return untried_class(summary, selected, &|it| keymap.key(it)),
        _ => return usual(),
    };
    Next { key, asks, hint: String::new() }
}

/// Names the faults that the user has aimed at the leader after an earlier fault removed it.
fn waiting_for_leader(summary: &RunSummary<'_>) -> Option<String> {
    let waiting = summary.assessment.faults.iter().skip(1).filter(|fault| {
        fault.fault.origin == Origin::Hand
            && fault.fault.spec.wants_leader()
            && fault.targets.is_empty()
            && fault.healed.is_none()
            && !fault.is_armed
    });
    let ids: Vec<FaultId> = waiting.map(|fault| fault.fault.id).collect();
    let subject = match ids[..] {
        [] => return None,
        [only] => format!("{only} waits"),
        [first, second] => format!("{first} and {second} wait"),
        _ => format!("{} faults wait", ids.len()),
    };
    Some(format!("{subject} for the next leader. To hit a node now, select it first."))
}

/// Returns the keys of a failure class that inject an experiment's fault into a fresh cluster.
fn digit_keys(
    summary: &RunSummary<'_>,
    lab_experiment: &LabExperiment,
    selected: &Target,
    keymap: &Keymap,
) -> Option<String> {
    let (scenario, variant) =
        (summary.moment.session.scenario(), faults::variant(&lab_experiment.fault));
    let leader = summary.assessment.cluster.leaders.first().map(|it| Target::Node(it.0));
    let is_leader = *selected == Target::Leader || Some(selected) == leader.as_ref();
    let is_same =
        is_leader && (variant.make)(&Target::Leader, scenario.nodes) == lab_experiment.fault;
    (is_same && summary.moment.faults.is_empty()).then_some(())?;
    let digit = faults::class(&lab_experiment.fault).digit;
    let (key, has_menu) = (
        keymap.key(Action::Class(digit)),
        action::menu_variants(digit, Some(scenario)).nth(1).is_some(),
    );
    Some(if has_menu { format!("{key} {}", variant.letter) } else { key })
}

/// Chooses the next suggestion. `key` returns the name of the key bound to an action.
pub fn read(summary: &RunSummary<'_>, selected: &Target, key: &dyn Fn(Action) -> String) -> Next {
    let next = |action: Action, asks: String| Next { key: key(action), asks, hint: String::new() };
    let is_service_graph = summary.moment.session.scenario().services().is_some();
    let is_explained = !summary.moment.chains.is_empty();

    let run = &summary.assessment;
    if let Some(armed) = run.active_fault().filter(|it| it.is_armed) {
        return Next {
            asks: format!("{} is armed, and has not acted yet.", armed.fault.id),
            ..Next::default()
        };
    }
    let failed = run.failure().is_some();
    if run.state == State::NoLeader && summary.gap.is_some() && !failed {
        return next(Action::Next, "Step to the next event.".to_owned());
    }
    if let Some(Subject::Node(old)) = run.stale_leader_finding().map(|it| it.subject) {
        return next(Action::Why, stale_leader_question(summary.moment.session, old));
    }
    let is_broken = run.violation().is_some();
    if (failed || is_broken) && !is_explained {
        return next(Action::Why, "How did this happen?".to_owned());
    }
    if run.active_fault().is_some() {
        let [fault, others @ ..] = &summary.selected_faults[..] else {
            let (key, asks) = (key(Action::Heal), "Heal all faults. What changes?".to_owned());
            return Next { key: format!("{key} {key}"), asks, hint: String::new() };
        };
        let asks = match summary.moment.session.targets_of(*fault).unwrap_or_default() {
            _ if !others.is_empty() => format!("Heal {selected}. What changes?"),
            [one] if is_service_graph => {
                format!("Heal {one}. Do its callers recover by themselves?")
            }

            [one] => format!("Heal {one}. What changes?"),
            _ => format!("Heal {fault}. What changes?"),
        };
        return next(Action::Heal, asks);
    }
    // A prompt for one fault, followed by the scenario's own, would look like cause and effect.
    let first = summary.moment.session.scenario().faults.iter().map(|it| it.at).min();
    if let Some(at) = first
        .filter(|it| it.0 > summary.moment.session.clock().0 && summary.moment.faults.is_empty())
    {
        return Next { asks: format!("This scenario injects a fault at {at}."), ..Next::default() };
    }
    untried_class(summary, selected, key)
}

/// Suggests the first failure class that the user has not tried and that the lab would accept.
fn untried_class(
    summary: &RunSummary<'_>,
    selected: &Target,
    key: &dyn Fn(Action) -> String,
) -> Next {
    let is_service_graph = summary.moment.session.scenario().services().is_some();
    let leaders = summary.leaders();
    let tried = |digit: char| {
        let mut faults = summary.moment.faults.iter();
        // A digit's menu may have a second class, which the prompt is not about.
        let class = action::classes(digit).next().map(|it| it.name);
        faults.any(|(fault, _)| Some(faults::class(&fault.spec).name) == class)
            || class.is_some_and(|name| summary.tried_classes.contains(&name))
    };
    let prompts = if is_service_graph { SERVICE_PROMPTS } else { PROMPTS };
    let session = summary.moment.session;
    let is_refused = |digit: char| {
        let default = action::menu_variants(digit, Some(session.scenario())).next();
        let fault = default.map(|(_, variant)| (variant.make)(selected, session.scenario().nodes));
        fault.is_none_or(|fault| session.refusal(&fault).is_some())
    };
    let Some((digit, asks)) =
        prompts.into_iter().find(|(digit, _)| !tried(*digit) && !is_refused(*digit))
    else {
        let asks = "You have tried every class. Which protocol tolerates which?".to_owned();
        return Next { key: key(Action::Table), asks, hint: String::new() };
    };
    let has_roles = summary.assessment.cluster.has_stable_leader(session);
    let asks = match digit {
        '1' if summary.assessment.cluster.only_detects => "Crash #. Who notices?",
        '2' if !has_roles && !is_service_graph => "Crash and restart #. What does it still know?",
        '7' if summary.assessment.cluster.voting.is_none() => SERVICE_PROMPTS[7].1,
        _ => asks,
    };
    let selected = match &summary.gray_target {
        Some(server) if digit == gray::GRAY.digit => server,
        _ => selected,
    };
    let leader = leaders.iter().find(|leader| *selected == Target::Node(leader.address));
    let target = match (selected, leader) {
        (_, Some(leader)) => format!("the {}", summary.moment.words().role(leader.glance.role)),
        (Target::Leader, _) if leaders.is_empty() => "a node".to_owned(),
        (selected, _) => selected.to_string(),
    };
    let pressed = key(Action::Class(digit));
    // If the failure class has several fault types, its key opens a menu and a second press picks
    // one. The hint then shows the key twice.
    let twice =
        action::menu_variants(digit, Some(summary.moment.session.scenario())).nth(1).is_some();
    Next {
        key: if twice { format!("{pressed} {pressed}") } else { pressed },
        asks: asks.replace('#', &target),
        hint: String::new(),
    }
}

/// Returns the footer label for the target of the next fault.
pub fn breaks(target: &Target) -> String {
    match target {
        Target::Leader => "target leader".to_owned(),
        target => format!("target {target}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::FAULTS;

    #[test]
    fn each_class_is_asked_about_once() {
        for class in FAULTS {
            for prompts in [PROMPTS, SERVICE_PROMPTS] {
                let times = prompts.iter().filter(|(digit, _)| *digit == class.digit).count();
                assert_eq!(times, 1, "{}", class.name);
            }
        }
    }
}
