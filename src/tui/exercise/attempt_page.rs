//! The text and the keys of a task of the course, in each phase of an attempt.
//!
//! In an *attempt*, the learner injects a fault to reach the task's goal. The page states the task
//! and, after a miss, says what the fault did, which condition is unmet, and a hint:
//!
//! ```text
//! Your fault (...) has done no harm. Not the goal: n1 is still running. <first hint>
//! ```

use faultlab_analysis::narration::walkthrough::{Containment, wording};
use faultlab_course::lessons::conditions::predicate::{ProcessStateName, StageName};
use faultlab_course::lessons::format::Task;
use faultlab_course::lessons::page_content::{Block, Offer, Reply};
use faultlab_course::lessons::{Input, Predicate};
use faultlab_lab::Session;
use faultlab_protocols::faults;
use faultlab_protocols::oracles::display_names;
use faultlab_protocols::oracles::errors::atomic_commit::in_doubt;
use faultlab_protocols::oracles::errors::integrity;
use faultlab_protocols::oracles::failures::{available, windowed_slos};
use faultlab_protocols::oracles::progress::consensus_progress;

use super::ExerciseScreen;
use super::attempt::{Attempt, Phase};
use crate::tui::lab::Lab;
use crate::tui::widgets::assessment_text;

/// Why commands are refused while an attempt plays.
pub(super) const WATCH: &str = "watch what the fault does, or press x to skip ahead";

/// Says that the property `id` is not violated. Some violations are a matter of degree, so a flat
/// denial could contradict the picture. Those have a clause of their own.
fn missing_violation(id: &str) -> String {
    let plain_clauses = [
        (consensus_progress::KIND.property, "the service has not stopped"),
        (in_doubt::IN_DOUBT_PROPERTY.kind.property, "each doubt ends after a moment"),
        (windowed_slos::SERVED.property, "most requests are still served"),
        (available::KIND.property, "no request has failed"),
        (integrity::KIND.property, "no corrupt value has spread"),
    ];
    if let Some((_, clause)) = plain_clauses.into_iter().find(|(property, _)| *property == id) {
        return clause.to_owned();
    }
    let names = display_names::all().find(|names| names.id == id);
    format!("the run has no {}", names.map_or(id, |names| names.violation))
}

/// Says that a condition of a goal does not hold.
fn describe_unmet(condition: &Predicate) -> String {
    let clause = match condition {
        Predicate::Found(id) => missing_violation(id),
        Predicate::Any(options) if !options.is_empty() => return describe_unmet(&options[0]),
        // The goal forbids something, so say that it has happened.
        Predicate::Not(broken) => match &**broken {
            Predicate::NodeState { who, is: ProcessStateName::Down } | Predicate::Returned(who) => {
                format!("{who} has crashed")
            }
            Predicate::HealthReported { healthy: false, .. } => {
                "the monitor has raised an alarm".to_owned()
            }
            Predicate::Fault { is, .. } => format!("the task rules out {is}"),
            other => other.to_string(),
        },
        // The goal requires something, so say that it has not happened.
        Predicate::Leads(_) => "no other node has become the leader".to_owned(),
        Predicate::Stage { is: StageName::Healed, .. } => "this fault does not end".to_owned(),
        Predicate::Fault { .. } => "this is another fault than the task asks for".to_owned(),
        Predicate::NodeState { who, is: ProcessStateName::Down } => {
            format!("{who} is still running")
        }
        Predicate::HealthReported { node, healthy: false } => {
            format!("{node} still counts as healthy")
        }
        other => format!("it has not happened that {other}"),
    };
    format!("Not the goal: {clause}.")
}

/// Says what the fault did, which condition of the goal it missed, and the first hint.
fn reply_to_miss(task: &Task, attempt: &Attempt) -> Block {
    let unmet = attempt.unmet.as_ref().map_or_default(describe_unmet);
    let first_hint = task.hints.first().map_or("", String::as_str);
    let text = format!("{} {unmet} {first_hint}", attempt.effect);
    Block::Reply { to: Reply::Wrong, misconception: None, text: text.trim().to_owned() }
}

fn offer(input: Input, key: &str, label: &'static str) -> Offer {
    Offer { input, key: key.to_owned(), label }
}

impl ExerciseScreen {
    /// Says how far the latest fault has got on the way to a failure.
    pub(super) fn effect_of_attempt(&self, lab: &Lab) -> String {
        let run = lab.run.assessment();
        let Some(latest) = run.faults.last() else { return String::new() };
        // The first task comes before terms such as error and failure are taught.
        if self.is_first_task() {
            return String::new();
        }

        let effect = if latest.activated.is_none() {
            "has had no effect: it is latent".to_owned()
        } else if let Some(failure) = run.failure() {
            let description = assessment_text::failure(&run, failure, &run.current.requests);
            let size = description.details.into_iter().next().unwrap_or(description.name);
            format!("led to a failure ({size})")
        } else if let Some(containment) = Containment::of(&run, lab.subject().steps()) {
            format!("was contained {}", wording::containment(lab.session(), &containment))
        } else if let Some(error) = run.error().cloned().or_else(|| run.direct_error()) {
            format!("led only to an error ({})", assessment_text::error(&run, &error).name)
        } else {
            "has done no harm".to_owned()
        };
        format!("Your fault ({}) {effect}.", faults::variant(&latest.fault.spec).title())
    }

    /// Replaces the tutor's page, which would give the result before the learner has seen the run.
    pub(super) fn write_attempt(&mut self, session: &Session) {
        let Some(attempt) = self.attempt() else { return };
        let is_playing = attempt.phase == Phase::Playing;
        let blocks = self.attempt_blocks(attempt, session);
        let mut offers = self.attempt_offers(attempt);

        // These are the only keys of the tutor's page that still apply.
        self.page.offers.retain(|offer| matches!(offer.input, Input::Back | Input::FreePlay));
        offers.append(&mut self.page.offers);

        self.page.blocks = blocks;
        self.page.offers = offers;
        if is_playing && (self.page.locked.is_some() || session.in_past()) {
            self.page.locked = Some(WATCH);
        }
    }

    fn attempt_blocks(&self, attempt: &Attempt, session: &Session) -> Vec<Block> {
        let Some((task_index, task)) = self.course_task() else { return Vec::new() };
        let mut blocks = vec![self.task_block(task, attempt, session)];

        match attempt.phase {
            Phase::Reached => blocks.push(self.reply_to_success(task_index)),
            Phase::Missed => blocks.push(reply_to_miss(task, attempt)),
            Phase::Unfinished => blocks.push(Block::Text(attempt.effect.clone())),
            Phase::Choosing | Phase::Playing => {}
        }

        let hints_shown = self.tutor().hints_shown();
        if hints_shown > 0 && matches!(attempt.phase, Phase::Choosing | Phase::Unfinished) {
            let text = task.hints[hints_shown - 1].clone();
            blocks.push(Block::Hint { number: hints_shown, of: task.hints.len(), text });
        }
        blocks
    }

    /// States the task and, if it allows several faults, how many are left.
    fn task_block(&self, task: &Task, attempt: &Attempt, session: &Session) -> Block {
        let done = attempt.phase == Phase::Reached;
        let mut text = task.task.clone();
        if !done
            && let Some(allowed @ 2..) = task.faults
            && let Some(left) = self.tutor().faults_left(session)
        {
            text = format!("{text} Faults left: {left} of {allowed}.");
        }
        Block::Task { text, done }
    }

    fn reply_to_success(&self, task_index: usize) -> Block {
        let to = if self.tutor().has_shown_solution(task_index) {
            Reply::Revealed
        } else {
            Reply::Right
        };
        let text = self.task_explanation().or_else(|| self.next_premise()).unwrap_or_default();
        Block::Reply { to, misconception: None, text: text.to_owned() }
    }

    fn attempt_offers(&self, attempt: &Attempt) -> Vec<Offer> {
        let hint_count = self.course_task().map_or(0, |(_, task)| task.hints.len());
        let mut offers = Vec::new();
        match attempt.phase {
            Phase::Choosing | Phase::Unfinished => {
                if self.tutor().hints_shown() < hint_count {
                    offers.push(offer(Input::Hint, "i", "hint"));
                }
                offers.push(offer(Input::Skip, "x", "show me"));
            }
            Phase::Playing => offers.push(offer(Input::Skip, "x", "skip ahead")),
            Phase::Missed => {
                offers.push(offer(Input::Next, "enter", "try again"));
                offers.push(offer(Input::Skip, "x", "show me"));
            }
            Phase::Reached if self.task_explanation().is_some() => {
                offers.push(offer(Input::Next, "enter", "why"));
            }
            Phase::Reached => offers.push(offer(Input::Next, "enter", "next")),
        }
        offers.push(offer(Input::Restart, "r", "restart"));
        offers
    }
}
