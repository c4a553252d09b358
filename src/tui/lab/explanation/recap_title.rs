//! Chooses the question that is the title of the *recap*, the first page of the explanation screen.
//!
//! The default is "What has F1 done?". These functions offer more specific questions.

use faultlab_analysis::narration::walkthrough::{Fact, Link, Outcome, Walkthrough};
use faultlab_lab::assessment::Assessment;

use super::recap::involved_faults;

/// Returns the title for an error or violation whose own question is `default`.
pub(crate) fn about_finding(walkthrough: &Walkthrough, default: String) -> String {
    // A blocked participant's finding names its oldest transaction, which may not be the one that
    // the page shows. So ask without naming a transaction.
    let steps = &walkthrough.events;
    let is_blocked = steps.iter().any(|step| matches!(step.fact, Fact::KeepLocks { .. }));
    if is_blocked { "Why are the participants blocked?".to_owned() } else { default }
}

/// Returns a question that the page's last entry answers, if there is one. `last_link` is the role
/// of that entry.
pub(crate) fn about_ending(
    run: &Assessment<'_>,
    walkthrough: &Walkthrough,
    outcome: Option<Outcome<'_>>,
    last_link: Link,
) -> Option<String> {
    let fault = walkthrough.fault_change.fault.id;
    if walkthrough.fault_change.is_repair {
        return Some(if involved_faults(run, walkthrough).len() > 1 {
            "What have the faults done, and what has healing done?".to_owned()
        } else {
            format!("What has {fault} done, and what has healing done?")
        });
    }

    if last_link == Link::Limit {
        return Some(format!("What has {fault} done, and what limited the harm?"));
    }
    if last_link == Link::Containment {
        return Some(format!("How was {fault} contained?"));
    }

    // Ask neither of the questions below while another fault is active, because their answer may be
    // that fault.
    if run.other_fault().is_some() {
        return None;
    }
    match outcome? {
        Outcome::Stopped => Some("Why have writes stopped?".to_owned()),
        Outcome::Detected => Some(format!("How was {fault} detected?")),
        _ => None,
    }
}
