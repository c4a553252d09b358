//! Judges whether a run solves its homework, for the lab's top row and for `faultlab grade`.
//!
//! A run is judged at its *position*: the moment on the screen, which a replay records. Whatever
//! the student has rewound past does not count. `unmet_requirements` is the only judge. It checks
//! the limits on the student's *actions*, which are injected faults and changed switches, and then
//! that each property, such as linearizability, has the `Verdict` that the exercise expects.
//!
//! Each unmet requirement becomes a sentence, such as "The exercise allows at most 1 fault, but the
//! run has 2." A run passes if there is no such sentence.

use faultlab_lab::replay::{Replay, ReplayError};
use faultlab_lab::scenario::Expectation;
use faultlab_lab::text::fault_descriptions;
use faultlab_lab::{Fault, Homework, Origin, Reopened, RunCommand, Session};
use faultlab_protocols::faults;
use faultlab_protocols::faults::classes::silent_corruption;
use faultlab_protocols::oracles::errors::gray_failure;
use faultlab_protocols::oracles::failures::{linearizable, regular_register};
use faultlab_protocols::oracles::{Severity, State, Verdict, display_names};
use faultlab_sim::Instant;
use faultlab_sim::model::work_queue::CAPACITY_LIMIT;
use faultlab_support::english;

use super::gray_check::why_not_gray;
use super::near_miss;

/// The result of grading a submitted run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GradedRun {
    /// Why the run does not solve the exercise, in sentences for the student, or `None` if it does.
    pub failure_reason: Option<String>,
    /// Number of user actions: injected faults and switch changes.
    pub faults: usize,
    /// A description of each user action.
    pub actions: Vec<String>,
    /// Names of the violated properties.
    pub violated: Vec<&'static str>,
    /// Whether the run diverges from the one that the student recorded.
    pub has_changed: bool,
}

/// Replays a submitted run and grades it. A run of the wrong scenario fails without being replayed.
/// If a bug fix has changed the run, the student's actions are graded by their effect today.
///
/// # Errors
/// Fails if the replay cannot be opened.
pub fn mark(replay: &Replay, homework: &Homework) -> Result<GradedRun, ReplayError> {
    if !homework.accepts(&replay.scenario.scenario()?) {
        let required = &homework.scenario;
        let used = replay.name().map_or("another scenario".to_owned(), |name| format!("`{name}`"));
        let failure_reason =
            format!("The exercise is about the scenario `{required}`, but the run uses {used}.");
        let faults = actions(replay).count();
        return Ok(GradedRun {
            failure_reason: Some(failure_reason),
            faults,
            ..GradedRun::default()
        });
    }

    let Reopened { session, divergence } = replay.reopen()?;
    let how: Vec<String> = injected_faults(&session)
        .map(|fault| fault_descriptions::describe_effect(&session, &fault))
        .chain(switch_changes(&session))
        .collect();
    // A deviation is an error that the protocol tolerates, so it violates no guarantee.
    let violated = session
        .verdicts()
        .iter()
        .filter(|verdict| verdict.severity != Severity::Deviation && verdict.state != State::Held)
        .map(|verdict| verdict.property)
        .collect();
    let reasons: Vec<String> =
        unmet_requirements(&session, homework).into_iter().map(Unmet::into_text).collect();
    let failure_reason = (!reasons.is_empty()).then(|| reasons.join(" "));
    Ok(GradedRun {
        failure_reason,
        faults: how.len(),
        actions: how,
        violated,
        has_changed: divergence.is_some(),
    })
}

/// Returns whether a run has homework, and would pass if it were handed in now.
pub fn is_solved(session: &Session) -> bool {
    session.homework().is_some_and(|homework| unmet_requirements(session, homework).is_empty())
}

/// Tells the student what the run's homework still lacks, if anything.
pub fn shortfall(session: &Session) -> Option<String> {
    let first = unmet_requirements(session, session.homework()?).into_iter().next()?;
    if session.commands().is_empty() {
        return Some("Try something. This row will say what is still missing.".to_owned());
    }
    Some(first.hint.map_or(first.rule, str::to_owned))
}

/// Lists the actions that count in a submitted run, with their times.
pub fn actions(replay: &Replay) -> impl Iterator<Item = &(Instant, RunCommand)> {
    replay.commands.iter().filter(|(at, command)| *at <= replay.clock && is_action(command))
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
        .filter(|fault| fault.origin == Origin::User)
}

fn switch_changes(session: &Session) -> impl Iterator<Item = String> {
    commands_so_far(session).filter_map(describe_switch)
}

/// Lists the student's commands, without those that they have rewound past.
fn commands_so_far(session: &Session) -> impl Iterator<Item = &RunCommand> {
    let now = session.position().at;
    session.commands().iter().take_while(move |(at, _)| *at <= now).map(|(_, command)| command)
}

/// Describes a command that changes a feature toggle, such as `retry off`. Grading counts each such
/// change as a fault.
///
/// The capacity limit does not count, because the lab turns it on when a student injects overload.
fn describe_switch(command: &RunCommand) -> Option<String> {
    match command {
        RunCommand::Set { switch, on } if switch != CAPACITY_LIMIT => {
            Some(format!("{switch} {}", if *on { "on" } else { "off" }))
        }
        _ => None,
    }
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
    for expected in &homework.expect {
        if expected.is_met(&verdicts) {
            unmet.extend(missing_stale_read(expected, session));
            continue;
        }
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

/// A read of a corrupt value violates the same properties as a stale read. An exercise that expects
/// such a violation asks for the stale read, after which the violation is named.
fn missing_stale_read(expected: &Expectation, session: &Session) -> Option<Unmet> {
    let Expectation::Violated(property) = expected else { return None };
    if ![linearizable::KIND.property, regular_register::KIND.property].contains(&property.as_str())
    {
        return None;
    }
    let reads_since = |time| session.requests().counts(time, session.next_record());
    // A flipped bit can turn a value into an overwritten one, so such a read only looks stale.
    let corruption = injected_faults(session)
        .find(|fault| faults::class(&fault.spec).name == silent_corruption::SILENT_CORRUPTION.name);
    let doubtful = corruption.as_ref().map_or(0, |fault| reads_since(fault.at).stale_reads);
    let reads = reads_since(Instant::ZERO);
    if reads.stale_reads > doubtful {
        return None;
    }
    let found = if corruption.is_some() {
        "a read after silent corruption does not count as one"
    } else if reads.wrong_reads > 0 {
        "the run's bad reads return values that nobody wrote"
    } else {
        "the run has none"
    };
    Some(Unmet { rule: format!("The exercise requires a stale read, but {found}."), hint: None })
}

/// Describes each limit on the student's actions that the run exceeds.
fn broken_rules(session: &Session, homework: &Homework, actions: usize) -> Vec<String> {
    let mut rules = Vec::new();
    // In manual mode, the student drives the run with script lines (`sentence`). Stopped timers and
    // chosen timeouts could then do the work of faults without being counted.
    let uses_manual_mode = commands_so_far(session).any(|command| command.sentence().is_some());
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
    let oracles = session.oracles();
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
    let is_tolerated_error = verdict.severity == Severity::Deviation;
    let is_liveness = verdict.severity == Severity::Stall;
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
