//! Grades homework submitted as a replay token, by replaying the run and checking its verdicts.

use super::format::Homework;
use super::near_miss;
use crate::english;
use crate::faults;
use crate::lab::replay::{Replay, ReplayError};
use crate::lab::scenario::{Expectation, Scenario, builtin};
use crate::lab::text::fault_descriptions;
use crate::lab::{Origin, RunCommand, Seek, Session, read_scenario};
use crate::oracles::display_names::{self, FailureClass};
use crate::oracles::errors::gray_failure;
use crate::oracles::state::observed_health::Cell;
use crate::oracles::{Severity, State, Verdict};
use crate::sim::model::work_queue::CAPACITY_LIMIT;
use crate::sim::{EventId, Span};

/// The scenarios of exercises that 0.4.0 set on `steady`. Runs from then must keep their marks.
const SET_ON_STEADY_BEFORE: [&str; 2] = ["round-robin-clients", "slow-disks"];

/// The result of grading a submitted run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Marked {
    /// Why the run does not solve the exercise, in sentences for the student, or `None` if it does.
    pub lacks: Option<String>,
    /// Number of user actions: injected faults and switch changes.
    pub faults: usize,
    /// A description of each user action.
    pub how: Vec<String>,
    /// Names of the violated properties.
    pub broke: Vec<&'static str>,
}

/// Whether `Held` fails in a run that has not tested the property, as it does since 0.4.0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Evidence {
    Required,
    #[cfg(feature = "terminal")]
    Optional,
}

/// Replays a submitted run and grades it. If `homework` is `None`, the run passes if it violates
/// any guarantee. A run of the wrong scenario fails without being replayed.
///
/// # Errors
/// Fails if the replay cannot be opened or diverges from the original run.
pub fn mark(replay: &Replay, homework: Option<&Homework>) -> Result<Marked, ReplayError> {
    match mark_wrong_scenario(replay, homework)? {
        Some(marked) => Ok(marked),
        None => Ok(mark_run(replay.open()?, homework, Evidence::Required)),
    }
}

/// Fails a run of the wrong scenario. Returns `None` if the scenario is right.
pub(super) fn mark_wrong_scenario(
    replay: &Replay,
    homework: Option<&Homework>,
) -> Result<Option<Marked>, ReplayError> {
    let Some(homework) = homework else { return Ok(None) };
    let Some(reason) = scenario_mismatch(replay, &homework.scenario)? else { return Ok(None) };
    let is_counted = |command: &RunCommand| {
        matches!(command, RunCommand::Inject { .. }) || describe_switch(command).is_some()
    };
    let faults = replay.acts.iter().filter(|(_, command)| is_counted(command)).count();
    Ok(Some(Marked { lacks: Some(reason), faults, how: Vec::new(), broke: Vec::new() }))
}

/// Grades a run of the right scenario.
pub(super) fn mark_run(
    mut session: Session,
    homework: Option<&Homework>,
    evidence: Evidence,
) -> Marked {
    session.seek(Seek::End);
    let switches = session.commands().iter().filter_map(|(_, command)| describe_switch(command));
    let by_hand = session.faults().into_iter().filter(|(fault, _)| fault.origin == Origin::Hand);
    let injected = by_hand.map(|(fault, _)| fault_descriptions::broke(&session, &fault));
    let how: Vec<String> = injected.chain(switches).collect();
    let verdicts = session.verdicts();
    let is_broken = |grade, state| grade != Severity::Deviation && state != State::Held;
    let broken = verdicts.iter().filter(|verdict| is_broken(verdict.grade, verdict.state));
    let broke: Vec<&'static str> = broken.map(|verdict| verdict.property).collect();
    let reasons = match homework {
        Some(homework) => unmet_requirements(&session, homework, how.len(), evidence)
            .into_iter()
            .flat_map(Unmet::sentences)
            .collect(),
        None if broke.is_empty() => vec!["The run violates no guarantee.".to_owned()],
        None => Vec::new(),
    };
    let lacks = (!reasons.is_empty()).then(|| reasons.join(" "));
    Marked { lacks, faults: how.len(), how, broke }
}

impl Homework {
    /// Returns `None` if a run of the exercise's scenario would pass if it were handed in now.
    /// Otherwise returns what to tell the student.
    pub(crate) fn shortfall(&self, session: &Session) -> Option<String> {
        let by_hand =
            session.faults().into_iter().filter(|(fault, _)| fault.origin == Origin::Hand);
        let switches =
            session.commands().iter().filter_map(|(_, command)| describe_switch(command));
        let actions = by_hand.count() + switches.count();
        let first =
            unmet_requirements(session, self, actions, Evidence::Required).into_iter().next()?;
        Some(if session.commands().is_empty() {
            "Try something. This row will say what is still missing.".to_owned()
        } else {
            first.missing.map_or(first.rule, str::to_owned)
        })
    }
}

/// A requirement that a run does not meet.
struct Unmet {
    rule: String,
    /// What the run still lacks for it, if that is known.
    missing: Option<&'static str>,
}

impl Unmet {
    fn sentences(self) -> impl Iterator<Item = String> {
        [self.rule].into_iter().chain(self.missing.map(str::to_owned))
    }
}

/// Describes a command that changes a feature toggle, such as `retry off`. Grading counts each such
/// change as a fault.
///
/// Returns `None` for any other command. It also returns `None` for the capacity limit toggle,
/// because the lab turns that on automatically when a student injects overload.
fn describe_switch(command: &RunCommand) -> Option<String> {
    match command {
        RunCommand::Set { switch, on }
            if switch != CAPACITY_LIMIT && command.sentence().is_none() =>
        {
            Some(format!("{switch} {}", if *on { "on" } else { "off" }))
        }
        _ => None,
    }
}

/// Clears the fields of a scenario that do not affect an interactive run, such as its title, so
/// that two scenarios can be compared.
pub(crate) fn normalize_scenario(scenario: Scenario) -> Scenario {
    Scenario { title: String::new(), cell: None, expect: Vec::new(), until: Span::ZERO, ..scenario }
}

fn scenario_mismatch(replay: &Replay, name: &str) -> Result<Option<String>, ReplayError> {
    let found = normalize_scenario(replay.scenario.scenario()?);
    // Accept the run if its scenario has the required name or the required contents. A matching
    // name is enough, because the replay may have been recorded with an earlier version of that
    // scenario.
    let differs = |name: &str| {
        let asked = read_scenario(name, builtin::find(name).unwrap_or_default());
        replay.name() != Some(name) && asked.is_ok_and(|it| normalize_scenario(it) != found)
    };
    let is_wrong = differs(name) && (!SET_ON_STEADY_BEFORE.contains(&name) || differs("steady"));
    Ok(is_wrong.then(|| {
        let used = replay.name().map_or("another scenario".to_owned(), |it| format!("`{it}`"));
        format!("The exercise is about the scenario `{name}`, but the run uses {used}.")
    }))
}

/// Lists the requirements that the run does not meet.
fn unmet_requirements(
    session: &Session,
    homework: &Homework,
    actions: usize,
    evidence: Evidence,
) -> Vec<Unmet> {
    let mut reasons = Vec::new();
    // Stopped timers and chosen timeouts could do the work of faults without being counted.
    if session.commands().iter().any(|(_, command)| command.sentence().is_some()) {
        reasons.push("The exercise counts faults, so it does not allow manual mode.".to_owned());
    }
    if actions > homework.faults as usize {
        let limit = english::count(homework.faults, "fault");
        let has_switch =
            session.commands().iter().any(|(_, command)| describe_switch(command).is_some());
        let counting = if has_switch { ", counting switch changes" } else { "" };
        reasons.push(format!(
            "The exercise allows at most {limit}, but the run has {actions}{counting}."
        ));
    }
    let by_hand = session.faults().into_iter().filter(|(fault, _)| fault.origin == Origin::Hand);
    let mut classes = by_hand.map(|(fault, _)| faults::class(&fault.spec));
    if let Some(class) = classes.find(|class| homework.forbids.iter().any(|it| it == class.name)) {
        let class = class.title();
        reasons.push(format!("The exercise allows no {class} fault, but the run has one."));
    }
    let verdicts = session.verdicts();
    let doubts =
        homework.expect.iter().filter_map(|it| it.judge(session.panel(), session.clock()).doubt());
    let doubts = doubts.take(usize::from(evidence == Evidence::Required));
    reasons.extend(doubts.map(|why| format!("The run cannot be judged, because {why}.")));
    let mut unmet: Vec<_> = reasons.into_iter().map(|rule| Unmet { rule, missing: None }).collect();
    for expected in homework.expect.iter().filter(|expected| !expected.is_met(&verdicts)) {
        let verdict = verdicts.iter().find(|verdict| verdict.property == expected.property());
        let rule = match (expected, verdict) {
            (Expectation::Deviation(name), _) if name == gray_failure::KIND.property => {
                why_not_gray(session, &verdicts)
                    .map(|why| format!("The exercise requires a gray failure, but {why}."))
            }
            (_, Some(verdict)) => Some(describe_unmet(expected, verdict)),
            (_, None) => Some(format!("The run does not check `{}`.", expected.property())),
        };
        let is_wanted = actions > 0 && matches!(expected, Expectation::Violated(_));
        let missing =
            is_wanted.then(|| near_miss::of(expected.property(), session, &verdicts)).flatten();
        unmet.extend(rule.map(|rule| Unmet { rule, missing }));
    }
    unmet
}

/// Returns the reason why a submitted run does not show a gray failure, or `None` if it does.
///
/// Any failure counts as gray if the health checks keep passing, even a stale read. This is broader
/// than the gray-failure oracle, which detects only requests that time out or are often slow.
fn why_not_gray(session: &Session, verdicts: &[Verdict]) -> Option<&'static str> {
    let (truth, now) = (session.panel().truth(), session.clock());
    let health = truth.observed_health();
    let failures = verdicts.iter().filter(|it| it.grade == Severity::Failure);
    let failures: Vec<&Verdict> = failures.filter(|it| it.state != State::Held).collect();
    let mut standings = truth.members().flat_map(|(node, _)| health.of(node));
    let is_detected = standings.any(|(_, active)| {
        let was = |cell| active.time_in(cell, now) > Span::ZERO;
        active.ill || was(Cell::Alarm) || was(Cell::Detected)
    });
    let Some(detection_time) = health.monitors().iter().map(|eye| eye.within).max() else {
        return Some("the run has no health check");
    };
    // A failure counts as missed by the health checks once `detection_time` has passed. A value
    // failure (wrong data) counts as missed immediately, because no health check can detect it.
    let is_missed = |failure: &&Verdict| {
        display_names::for_property(failure.property).class == Some(FailureClass::Value)
            || failure.at.is_some_and(|at| now.since(at) >= detection_time)
    };
    if is_detected {
        Some("a health check reports a node as unhealthy")
    } else if truth.members().any(|(_, member)| member.changed != EventId::default()) {
        Some("a node crashes or pauses, so it cannot respond to health checks")
    } else if failures.is_empty() {
        Some("no client is affected before the run ends")
    } else if !failures.iter().any(is_missed) {
        Some("the run ends before a health check could have noticed the failure; let it run longer")
    } else {
        None
    }
}

fn describe_unmet(expected: &Expectation, verdict: &Verdict) -> String {
    let names = display_names::for_property(verdict.property);
    let (guarantee, violation) = (names.guarantee, names.violation);
    let at = verdict.at.map(|at| format!(" at {at}")).unwrap_or_default();
    let (required, found) = match expected {
        Expectation::Held(_) if verdict.grade == Severity::Deviation => {
            (format!("a run without the error \"{violation}\""), format!("it occurs{at}"))
        }
        Expectation::Held(_) => {
            (format!("{guarantee} to hold"), format!("the run violates it{at} ({violation})"))
        }
        Expectation::Deviation(_) if verdict.grade == Severity::Stall => (
            format!("{guarantee} to stall and then resume"),
            if verdict.state == State::Held { "it never stalls" } else { "it does not resume" }
                .to_owned(),
        ),
        Expectation::Stalled(_) => (format!("{guarantee} to stall"), "it never does".to_owned()),
        _ if verdict.grade == Severity::Deviation => {
            (format!("the error \"{violation}\""), "it never occurs in the run".to_owned())
        }
        _ => (format!("a violation of {guarantee} ({violation})"), "the run has none".to_owned()),
    };
    format!("The exercise requires {required}, but {found}.")
}
