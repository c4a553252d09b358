//! The text of the debrief's table of reruns, which has a line for each possible response.
//!
//! A response is rerun with the real faults and with those that look the same, and its line shows
//! the mean.
//!
//! In these texts, "the page" is the first alert, from which times are counted.

use faultlab_course::oncall::System;
use faultlab_course::oncall::case::fault::Fault;
use faultlab_course::oncall::damage::Damage;
use faultlab_course::oncall::debrief::{Debrief, WAITING};
use faultlab_course::oncall::look_ahead::LOOK_AHEAD;
use faultlab_course::oncall::mitigation::{Action, Leftover, includes};
use faultlab_course::oncall::response::Flaw;
use faultlab_course::oncall::scoring::{INCIDENT_LENGTH, NOISE};
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_sim::Instant;
use itertools::Itertools;

use super::report::Wording;
use super::{action, truth};

/// The longest list of actions that labels the recommended response.
const LABEL_MAX: usize = 30;

#[derive(Clone, Debug)]
pub(crate) struct RerunLine {
    /// The index of the response in the debrief's comparison.
    pub index: usize,
    pub label: String,
    /// The bad requests during the incident.
    pub during: u32,
    /// The bad requests in a later test of the system's redundancy.
    pub later: u32,
    /// What is wrong after the response, or "healthy".
    pub ending: String,
    /// Whether nothing is wrong after the response.
    pub is_complete: bool,
    /// Whether the service works afterwards, with every possible fault.
    #[cfg_attr(not(feature = "terminal"), expect(dead_code, reason = "only JSON has it"))]
    pub restores: bool,
    pub is_learners: bool,
    /// Marks the learner's response and the best one. It is empty for the others.
    pub tag: &'static str,
}

impl RerunLine {
    /// Returns whether this is the learner's response or the best one.
    pub(crate) const fn is_learners_or_best(&self) -> bool {
        !self.tag.is_empty()
    }

    pub(crate) fn result(&self) -> String {
        format!("{} + {} later", self.during, self.later)
    }
}

/// Returns the line of the recommended response, and then the others from the most successful.
pub(super) fn lines(debrief: &Debrief) -> Vec<RerunLine> {
    let comparison = &debrief.comparison;
    let mut order: Vec<usize> = (0..comparison.outcomes.len()).collect();
    order.sort_by_key(|&index| {
        let outcome = &comparison.outcomes[index];
        (index != comparison.best, outcome.leftover_count(), outcome.during)
    });
    order.into_iter().map(|index| line(debrief, index)).collect()
}

fn line(debrief: &Debrief, index: usize) -> RerunLine {
    let outcome = &debrief.comparison.outcomes[index];
    let is_learners = debrief.comparison.learner == Some(index);
    let is_best = debrief.comparison.best == index;
    let remaining_problem = remaining_problem(debrief, index);
    RerunLine {
        index,
        label: label(debrief, index),
        during: outcome.during,
        later: outcome.later,
        is_complete: remaining_problem.is_none(),
        ending: remaining_problem.unwrap_or_else(|| "healthy".to_owned()),
        restores: outcome.restored_count() == outcome.rerun_count(),
        is_learners,
        tag: match (is_learners, is_best) {
            (true, true) => "yours, best",
            (true, false) => "yours",
            (false, true) => "best",
            (false, false) => "",
        },
    }
}

/// Names a response by its actions, such as "restart n2, escalate". The learner's own sequence and
/// a long recommended one get a summary instead.
fn label(debrief: &Debrief, index: usize) -> String {
    let outcome = &debrief.comparison.outcomes[index];
    let Some(first) = outcome.plan.first() else { return "wait".to_owned() };
    if debrief.is_custom(index) {
        return format!("your steps, from +{} s", seconds_since_page(debrief, first.at));
    }
    let system = debrief.case.situation.system;
    let actions = outcome.actions().into_iter().map(|step| action(system, step)).join(", ");
    if actions.len() > LABEL_MAX && index == debrief.comparison.best {
        return "the recommended steps".to_owned();
    }
    actions
}

/// Names the worst thing that is wrong after a response, if anything is. "repairs 2 of 5" means
/// that it restores the system with two of the five faults that look the same.
fn remaining_problem(debrief: &Debrief, index: usize) -> Option<String> {
    let outcome = &debrief.comparison.outcomes[index];
    let flaws = &debrief.comparison.flaws[index];
    let faults = &debrief.case.situation.faults;
    let restored = outcome.restored_count();
    let is_escalated = includes(&outcome.plan, Action::Escalate);

    let text = if let Some(damage) = outcome.damage.first() {
        damage_label(*damage)
    } else if matches!(outcome.real_leftovers(), [Leftover::Corrupt(_)]) {
        "data differs"
    } else if restored == 0 {
        "still broken"
    } else if restored < outcome.rerun_count() {
        return Some(format!("repairs {restored} of {}", outcome.rerun_count()));
    } else if flaws.iter().any(|flaw| matches!(flaw, Flaw::Premature(_))) {
        "out of order"
    } else if flaws.iter().any(|flaw| matches!(flaw, Flaw::Needless(_))) {
        "overdone"
    } else if !is_escalated && faults.iter().any(Fault::blinds_monitor) {
        "monitor blind"
    } else if !is_escalated && faults.iter().any(Fault::needs_escalation) {
        "not escalated"
    } else {
        return None;
    };
    Some(text.to_owned())
}

const fn damage_label(damage: Damage) -> &'static str {
    match damage {
        Damage::LostWrites(_) | Damage::ErasedDatabase => "data lost",
        Damage::LostQuorum(..) => "quorum lost",
        Damage::RiskedData(_) => "data risked",
        Damage::LostService(_) => "outage",
    }
}

/// Says what the table's numbers count.
pub(super) fn measure(debrief: &Debrief) -> Wording {
    let start = seconds_since_page(debrief, debrief.case.solved_at());
    let mean = match debrief.comparison.outcomes[WAITING].rerun_count() {
        1 => String::new(),
        count => format!(", mean of {count} faults"),
    };
    let long = format!(
        "if begun {start} s after the page: bad requests in the incident + in a later zone \
         outage{mean}"
    );
    let short = format!("from +{start} s: bad requests now + in a later zone outage{mean}");
    Wording { long, short }
}

/// Returns two paragraphs: what cures each fault, and how the reruns are measured.
pub(super) fn notes(debrief: &Debrief) -> Vec<String> {
    let situation = &debrief.case.situation;
    let cures = situation.faults.iter().map(|fault| truth::cure(situation, fault)).join(" ");
    let tests = match situation.system {
        System::Store => format!(
            "{} is made leader if it is running, a node reboots, and a zone loses power",
            situation.system.name(situation.leader)
        ),
        System::Services => "a zone loses power".to_owned(),
    };
    let method = format!(
        "The alternatives begin {} s after the page. The first number covers {} from the page. \
         \"Later\" is a test of {} for uncured faults and lost redundancy: {tests}. Figures within \
         {NOISE} requests or an eighth count as equal.",
        seconds_since_page(debrief, debrief.case.solved_at()),
        format_exact(INCIDENT_LENGTH),
        format_exact(LOOK_AHEAD),
    );
    vec![cures, method]
}

const fn seconds_since_page(debrief: &Debrief, at: Instant) -> u64 {
    at.since(debrief.telemetry.paged_at).0 / 1_000_000
}
