//! Grades (*marks*) homework that is submitted as a replay token, by replaying the run.
//!
//! There are three stages:
//!
//! 1. Check that the run is of the exercise's scenario (`mark_wrong_scenario`).
//! 2. Check the limits on the student's *actions*, which are injected faults and changed switches
//!    (`broken_rules`).
//! 3. Check that each property, such as linearizability, has the `Verdict` that the exercise
//!    expects (`explain_expectation`).
//!
//! Each unmet requirement becomes a sentence, such as "The exercise allows at most 1 fault, but the
//! run has 2." A run passes if there is no such sentence.

use super::format::Homework;
use super::gray_check::why_not_gray;
use super::near_miss;
use crate::english;
use crate::faults;
use crate::lab::replay::{Replay, ReplayError};
use crate::lab::scenario::{Expectation, Scenario, builtin};
use crate::lab::text::fault_descriptions;
use crate::lab::{Fault, Origin, RunCommand, Seek, Session, read_scenario};
use crate::oracles::display_names;
use crate::oracles::errors::gray_failure;
use crate::oracles::{Severity, State, Verdict};
use crate::sim::Span;
use crate::sim::model::work_queue::CAPACITY_LIMIT;

/// The scenarios of the exercises that were set on the scenario `steady` in release 0.4.0. These
/// exercises also accept a run of `steady`, so that runs from that release keep their grades.
const FORMERLY_STEADY: [&str; 2] = ["round-robin-clients", "slow-disks"];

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

/// Replays a submitted run and grades it. If `homework` is `None`, the run passes if it violates
/// any guarantee. A run of the wrong scenario fails without being replayed.
///
/// # Errors
/// Fails if the replay cannot be opened.
pub fn mark(replay: &Replay, homework: Option<&Homework>) -> Result<Marked, ReplayError> {
    match mark_wrong_scenario(replay, homework)? {
        Some(marked) => Ok(marked),
        None => Ok(mark_run(replay.reopen()?.session, homework)),
    }
}

/// Fails a run of the wrong scenario. Returns `None` if the scenario is right.
pub(super) fn mark_wrong_scenario(
    replay: &Replay,
    homework: Option<&Homework>,
) -> Result<Option<Marked>, ReplayError> {
    let Some(homework) = homework else { return Ok(None) };
    let Some(reason) = scenario_mismatch(replay, &homework.scenario)? else { return Ok(None) };
    let faults = replay.acts.iter().filter(|(_, command)| is_action(command)).count();
    Ok(Some(Marked { lacks: Some(reason), faults, how: Vec::new(), broke: Vec::new() }))
}

/// Grades a run of the right scenario.
pub(super) fn mark_run(mut session: Session, homework: Option<&Homework>) -> Marked {
    session.seek(Seek::End);
    let actions: Vec<String> = injected_faults(&session)
        .map(|fault| fault_descriptions::broke(&session, &fault))
        .chain(switch_changes(&session))
        .collect();
    // A deviation is an error that the protocol tolerates, so it violates no guarantee.
    let violated: Vec<&'static str> = session
        .verdicts()
        .iter()
        .filter(|verdict| verdict.grade != Severity::Deviation && verdict.state != State::Held)
        .map(|verdict| verdict.property)
        .collect();

    let reasons = match homework {
        Some(homework) => {
            let unmet = unmet_requirements(&session, homework);
            unmet.into_iter().map(Unmet::into_text).collect()
        }
        None if violated.is_empty() => vec!["The run violates no guarantee.".to_owned()],
        None => Vec::new(),
    };
    let lacks = (!reasons.is_empty()).then(|| reasons.join(" "));
    Marked { lacks, faults: actions.len(), how: actions, broke: violated }
}

impl Homework {
    /// Returns `None` if a run of the exercise's scenario would pass if it were handed in now.
    /// Otherwise returns what to tell the student.
    pub(crate) fn shortfall(&self, session: &Session) -> Option<String> {
        let first = unmet_requirements(session, self).into_iter().next()?;
        // The student has done nothing yet, so prompt them to start.
        if session.commands().is_empty() {
            return Some("Try something. This row will say what is still missing.".to_owned());
        }
        Some(first.hint.map_or(first.rule, str::to_owned))
    }
}

/// A requirement that a run does not meet.
struct Unmet {
    /// A sentence that states the requirement, and how the run falls short of it.
    rule: String,
    /// A hint at the condition that the student has yet to bring about, if that is known.
    hint: Option<&'static str>,
}

impl Unmet {
    fn into_text(self) -> String {
        match self.hint {
            Some(hint) => format!("{} {hint}", self.rule),
            None => self.rule,
        }
    }
}

fn is_action(command: &RunCommand) -> bool {
    matches!(command, RunCommand::Inject { .. }) || describe_switch(command).is_some()
}

/// Lists the faults that the student injected, as opposed to those that the scenario schedules.
fn injected_faults(session: &Session) -> impl Iterator<Item = Fault> {
    session
        .faults()
        .into_iter()
        .map(|(fault, _)| fault)
        .filter(|fault| fault.origin == Origin::Hand)
}

fn switch_changes(session: &Session) -> impl Iterator<Item = String> {
    session.commands().iter().filter_map(|(_, command)| describe_switch(command))
}

/// Describes a command that changes a feature toggle, such as `retry off`. Grading counts each such
/// change as a fault.
///
/// Returns `None` for any other command, including a script line of manual mode (`sentence`), which
/// is also stored as a `Set`. The capacity limit toggle does not count either, because the lab
/// turns it on automatically when a student injects overload.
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

/// Explains that the replay is not of the built-in scenario `required`. Returns `None` if it is.
fn scenario_mismatch(replay: &Replay, required: &str) -> Result<Option<String>, ReplayError> {
    let contents = normalize_scenario(replay.scenario.scenario()?);
    // A matching name is enough, because the replay may have been recorded with an earlier version
    // of that scenario.
    let is_run_of =
        |name: &str| replay.name() == Some(name) || !differs_from_builtin(&contents, name);
    if is_run_of(required) || (FORMERLY_STEADY.contains(&required) && is_run_of("steady")) {
        return Ok(None);
    }

    let used = replay.name().map_or("another scenario".to_owned(), |name| format!("`{name}`"));
    Ok(Some(format!("The exercise is about the scenario `{required}`, but the run uses {used}.")))
}

fn differs_from_builtin(normalized: &Scenario, name: &str) -> bool {
    let built_in = read_scenario(name, builtin::find(name).unwrap_or_default());
    built_in.is_ok_and(|scenario| normalize_scenario(scenario) != *normalized)
}

/// Lists the requirements that the run does not meet: first the rules, and then the expectations.
fn unmet_requirements(session: &Session, homework: &Homework) -> Vec<Unmet> {
    let actions = injected_faults(session).count() + switch_changes(session).count();
    let mut rules = broken_rules(session, homework, actions);
    if let Some(why) = missing_evidence(session, homework) {
        rules.push(format!("The run cannot be judged, because {why}."));
    }
    let mut unmet: Vec<_> = rules.into_iter().map(|rule| Unmet { rule, hint: None }).collect();

    let verdicts = session.verdicts();
    for expected in homework.expect.iter().filter(|expected| !expected.is_met(&verdicts)) {
        let Some(rule) = explain_expectation(expected, session, &verdicts) else { continue };
        // Add a hint only for a required violation, and only once the student has tried something.
        let hint = match expected {
            Expectation::Violated(_) if actions > 0 => {
                near_miss::of(expected.property(), session, &verdicts)
            }
            _ => None,
        };
        unmet.push(Unmet { rule, hint });
    }
    unmet
}

/// Describes each limit on the student's actions that the run exceeds.
fn broken_rules(session: &Session, homework: &Homework, actions: usize) -> Vec<String> {
    let mut rules = Vec::new();
    // In manual mode, the student drives the run with script lines (`sentence`). Stopped timers and
    // chosen timeouts could then do the work of faults without being counted.
    let uses_manual_mode =
        session.commands().iter().any(|(_, command)| command.sentence().is_some());
    if uses_manual_mode {
        rules.push("The exercise counts faults, so it does not allow manual mode.".to_owned());
    }

    if actions > homework.faults as usize {
        let limit = english::count(homework.faults, "fault");
        let has_switch = switch_changes(session).next().is_some();
        let counting = if has_switch { ", counting switch changes" } else { "" };
        rules.push(format!(
            "The exercise allows at most {limit}, but the run has {actions}{counting}."
        ));
    }

    let forbidden_class = injected_faults(session)
        .map(|fault| faults::class(&fault.spec))
        .find(|class| homework.forbids.iter().any(|name| name == class.name));
    if let Some(class) = forbidden_class {
        rules.push(format!("The exercise allows no {} fault, but the run has one.", class.title()));
    }
    rules
}

/// Says why the run has not tested one of the expectations, such as "no request was made".
fn missing_evidence(session: &Session, homework: &Homework) -> Option<String> {
    let oracles = session.panel();
    homework
        .expect
        .iter()
        .find_map(|expected| expected.judge(oracles, session.clock()).missing_evidence())
}

/// Explains an expectation that the verdicts do not meet. Returns `None` if it asks for a gray
/// failure, and the run has one that the oracle does not detect.
fn explain_expectation(
    expected: &Expectation,
    session: &Session,
    verdicts: &[Verdict],
) -> Option<String> {
    if matches!(expected, Expectation::Deviation(name) if name == gray_failure::KIND.property) {
        let why = why_not_gray(session, verdicts)?;
        return Some(format!("The exercise requires a gray failure, but {why}."));
    }
    Some(match verdicts.iter().find(|verdict| verdict.property == expected.property()) {
        Some(verdict) => describe_unmet(expected, verdict),
        None => format!("The run does not check `{}`.", expected.property()),
    })
}

/// Says what an expectation requires, and what the run did instead.
fn describe_unmet(expected: &Expectation, verdict: &Verdict) -> String {
    let names = display_names::for_property(verdict.property);
    let guarantee = names.guarantee;
    let violation = names.violation;
    let at = verdict.at.map_or_default(|at| format!(" at {at}"));
    let is_tolerated_error = verdict.grade == Severity::Deviation;
    let is_liveness = verdict.grade == Severity::Stall;
    let (required, found) = match expected {
        Expectation::Held(_) if is_tolerated_error => {
            (format!("a run without the error \"{violation}\""), format!("it occurs{at}"))
        }
        Expectation::Held(_) => {
            (format!("{guarantee} to hold"), format!("the run violates it{at} ({violation})"))
        }
        // For a liveness property, an expected deviation means a stall that later ends.
        Expectation::Deviation(_) if is_liveness => {
            let found =
                if verdict.state == State::Held { "it never stalls" } else { "it does not resume" };
            (format!("{guarantee} to stall and then resume"), found.to_owned())
        }
        Expectation::Stalled(_) => (format!("{guarantee} to stall"), "it never does".to_owned()),
        // In the remaining cases, the exercise wants the property to fail, but it has not.
        _ if is_tolerated_error => {
            (format!("the error \"{violation}\""), "it never occurs in the run".to_owned())
        }
        _ => (format!("a violation of {guarantee} ({violation})"), "the run has none".to_owned()),
    };
    format!("The exercise requires {required}, but {found}.")
}
