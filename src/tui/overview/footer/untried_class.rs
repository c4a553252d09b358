//! The footer's suggestion when nothing in the run needs attention: a class of failure that the
//! user has not tried yet, such as "Partition the leader. Does it notice?".
//!
//! A class is identified by the digit of the key that injects it. `selected` is the target that the
//! next fault would hit.

use faultlab_lab::Session;
use faultlab_protocols::faults::classes::gray;
use faultlab_protocols::faults::{self, Target};

use super::next_step_hint::Next;
use super::{CORRELATED_DIGIT, CRASH_RECOVERY_DIGIT, CRASH_STOP_DIGIT};
use crate::tui::input::command::Command;
use crate::tui::input::fault_keys;
use crate::tui::overview::is_service_graph;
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
    // These two come last. Healing does not undo a Byzantine node's messages, and after a restart
    // the target remains the restarted node, which is now a follower.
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
    ('7', ZONE_PROMPT_WITHOUT_QUORUM),
    ('6', "Make # return wrong responses. Is it detected?"),
];

const ZONE_PROMPT_WITHOUT_QUORUM: &str = "Cut the power to a whole zone. What is left?";

/// Suggests the first failure class that the user has not tried and that the lab would accept.
pub(super) fn suggest(
    summary: &RunSummary<'_>,
    selected: &Target,
    key: &dyn Fn(Command) -> String,
) -> Next {
    let session = summary.session();
    let prompts = if is_service_graph(summary.view) { SERVICE_PROMPTS } else { PROMPTS };
    let untried = prompts
        .into_iter()
        .find(|(digit, _)| !has_tried(*digit, summary) && can_inject(*digit, selected, session));
    let Some((digit, usual_prompt)) = untried else {
        let prompt = "You have tried every class. Which protocol tolerates which?".to_owned();
        return Next::new(key(Command::Table), prompt);
    };

    let prompt = special_prompt(digit, summary).unwrap_or(usual_prompt);
    // A gray failure acts only on client requests, so the lab may aim it at another node than the
    // selected one.
    let target = match &summary.gray_target {
        Some(gray_target) if digit == gray::GRAY.digit => gray_target,
        _ => selected,
    };

    // In a class's menu, a second press of its key picks a fault type.
    let class_key = key(Command::Class(digit));
    let keys =
        if opens_menu(digit, session) { format!("{class_key} {class_key}") } else { class_key };
    Next::new(keys, prompt.replace('#', &target_name(target, summary)))
}

/// Returns whether the user has tried the class that a digit injects, in this run or an earlier
/// one.
fn has_tried(digit: char, summary: &RunSummary<'_>) -> bool {
    // A digit's menu may have a second class, which the prompt is not about.
    let Some(class) = fault_keys::classes(digit).next() else { return false };
    let mut injected = summary.view.faults.iter();
    injected.any(|(fault, _)| faults::class(&fault.spec).name == class.name)
        || summary.tried_classes.contains(&class.name)
}

/// Returns whether the lab would accept the default fault of the class that a digit injects.
fn can_inject(digit: char, target: &Target, session: &Session) -> bool {
    let scenario = session.scenario();
    let Some((_, variant)) = fault_keys::menu_variants(digit, Some(scenario)).next() else {
        return false;
    };
    session.refusal(&(variant.make)(target, scenario.nodes)).is_none()
}

/// Returns a replacement for a prompt that asks about clients, roles or a quorum, if the protocol
/// has none.
fn special_prompt(digit: char, summary: &RunSummary<'_>) -> Option<&'static str> {
    let cluster = &summary.assessment.cluster;
    let has_roles = cluster.has_stable_leader(summary.session());
    match digit {
        CRASH_STOP_DIGIT if cluster.is_failure_detector => Some("Crash #. Who notices?"),
        CRASH_RECOVERY_DIGIT if !has_roles && !is_service_graph(summary.view) => {
            Some("Crash and restart #. What does it still know?")
        }
        CORRELATED_DIGIT if cluster.voting.is_none() => Some(ZONE_PROMPT_WITHOUT_QUORUM),
        _ => None,
    }
}

/// Names a target for a prompt. A node that leads is named by its role, such as "the primary".
fn target_name(target: &Target, summary: &RunSummary<'_>) -> String {
    let leaders = summary.leaders();
    if let Some(leader) = leaders.iter().find(|leader| *target == Target::Node(leader.address)) {
        format!("the {}", summary.view.terminology().role(leader.status.role))
    } else if *target == Target::Leader && leaders.is_empty() {
        "a node".to_owned()
    } else {
        target.to_string()
    }
}

/// Returns whether a failure class has several fault types, so that its key opens a menu.
pub(super) fn opens_menu(digit: char, session: &Session) -> bool {
    fault_keys::menu_variants(digit, Some(session.scenario())).nth(1).is_some()
}

#[cfg(test)]
mod tests {
    use faultlab_protocols::faults::FAULTS;

    use super::*;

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
