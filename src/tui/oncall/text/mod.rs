//! The English for on-call cases, shared by the screen and by `faultlab oncall --answer`.

mod advice;
mod bystanders;
mod clues;
mod errors;
mod guidance;
mod marks;
mod report;
mod reruns;
mod response;
mod symptoms;
mod truth;

pub(super) use self::advice::Advice;
pub(super) use self::guidance::{
    ENDING, ERROR_BUDGET, NAMING, PLAYED_BEFORE, hint, how_to_play, refusal, risk, sharing,
    shedding, terms,
};
pub(super) use self::marks::{Grade, Verdict};
pub(crate) use self::report::{Evidence, Report, finding};
pub(super) use self::reruns::RerunLine;
#[cfg(feature = "terminal")]
pub(crate) use self::symptoms::alerts;
pub(crate) use self::symptoms::titles;
pub(super) use self::symptoms::{
    Step, banner, is_warning, log_message, paged, source, steps, time,
};
use faultlab_course::oncall::history::History;
use faultlab_course::oncall::investigation::Diagnosis;
use faultlab_course::oncall::mitigation::Action;
use faultlab_course::oncall::{Class, Node, System};
use faultlab_sim::Span;
use faultlab_support::english;

fn names(system: System, nodes: &[Node]) -> String {
    english::list(nodes.iter().map(|node| system.name(*node)), "and")
}

/// Formats a latency. It is rounded up, so that a slow request never seems to meet the SLO.
pub(in crate::tui) fn latency(span: Span) -> String {
    match span.0.div_ceil(1_000) {
        millis @ ..1_000 => format!("{millis} ms"),
        millis => format!("{:.1} s", millis as f64 / 1_000.0),
    }
}

pub(super) fn diagnosis(system: System, given: Diagnosis) -> String {
    let class = given.class.title();
    if given.class.has_node() {
        format!("{class} ({})", system.name(given.node))
    } else {
        class.to_owned()
    }
}

fn action(system: System, action: Action) -> String {
    match action {
        Action::Escalate => "escalate".to_owned(),
        Action::Return(node) => format!("put {} back", system.name(node)),
        Action::Replace(node) => format!("replace {}", system.name(node)),
        Action::RollBack => "roll back".to_owned(),
        Action::Shed => "shed load".to_owned(),
        Action::Restart(node) => format!("restart {}", system.name(node)),
        Action::Remove(node) => format!("take {} out", system.name(node)),
    }
}

/// Formats the learner's results for a class as `2/3`, unless they have never met it.
pub(super) fn score(history: &History, class: Class) -> Option<String> {
    let total = history.results(class).count();
    let right = history.results(class).filter(|is_right| *is_right).count();
    (total > 0).then(|| format!("{right}/{total}"))
}
