//! The text and the keys of a task of the course, in each phase of an attempt.

use super::Lab;
use super::attempt::{Attempt, Phase};
use super::lesson_controller::LessonController;
use crate::faults;
use crate::lab::Session;
use crate::lab::assessment::Assessment;
use crate::lessons::conditions::predicate::{LifeName, StageName};
use crate::lessons::page_content::{Block, Offer, Reply};
use crate::lessons::{Input, Predicate};
use crate::narration::walkthrough::{Containment, wording};
use crate::oracles::display_names;
use crate::oracles::errors::atomic_commit::in_doubt;
use crate::oracles::errors::integrity;
use crate::oracles::failures::{available, windowed_slos};
use crate::oracles::progress::consensus_progress;
use crate::tui::widgets::assessment_text;

/// Says that a property is not violated. Some violations are a matter of degree, and the picture may
/// show a little of them.
fn missing_violation(id: &str) -> String {
    let plain = [
        (consensus_progress::KIND.property, "the service has not stopped"),
        (in_doubt::IN_DOUBT_PROPERTY.kind.property, "each doubt ends after a moment"),
        (windowed_slos::SERVED.property, "most requests are still served"),
        (available::KIND.property, "no request has failed"),
        (integrity::KIND.property, "no corrupt value has spread"),
    ];
    if let Some((_, clause)) = plain.into_iter().find(|(own, _)| *own == id) {
        return clause.to_owned();
    }
    let names = display_names::all().find(|names| names.id == id);
    format!("the run has no {}", names.map_or(id, |names| names.violation))
}

/// Says that a part of a goal does not hold.
fn unmet(part: &Predicate) -> String {
    let clause = match part {
        Predicate::Found(id) => missing_violation(id),
        Predicate::Any(parts) if !parts.is_empty() => return unmet(&parts[0]),
        Predicate::Not(broken) => match &**broken {
            Predicate::Life { who, is: LifeName::Down } | Predicate::Returned(who) => {
                format!("{who} has crashed")
            }
            Predicate::Judged { healthy: false, .. } => {
                "the monitor has raised an alarm".to_owned()
            }
            Predicate::Fault { is, .. } => format!("the task rules out {is}"),
            other => other.to_string(),
        },
        Predicate::Leads(_) => "no other node has become the leader".to_owned(),
        Predicate::Stage { is: StageName::Healed, .. } => "this fault does not end".to_owned(),
        Predicate::Fault { .. } => "this is another fault than the task asks for".to_owned(),
        Predicate::Life { who, is: LifeName::Down } => format!("{who} is still running"),
        Predicate::Judged { node, healthy: false } => format!("{node} still counts as healthy"),
        other => format!("it has not happened that {other}"),
    };
    format!("Not the goal: {clause}.")
}

fn offer(input: Input, key: &str, does: &'static str) -> Offer {
    Offer { input, key: key.to_owned(), does }
}

impl Lab {
    /// Says how far the latest fault has got on the way to a failure.
    pub(super) fn effect_of_attempt(&self) -> String {
        let run = Assessment::with_scene(&self.session, &self.scene);
        let Some(fault) = run.faults.last() else { return String::new() };
        if self.leading_lesson().is_some_and(LessonController::is_first_task) {
            return String::new();
        }
        let containment = Containment::of(&run, self.subject().steps());
        let error = run.error().cloned().or_else(|| run.direct_error());
        let effect = match (run.failure(), containment, error) {
            _ if fault.activated.is_none() => "has had no effect: it is latent".to_owned(),
            (Some(failure), ..) => {
                let text = assessment_text::failure(&run, failure, &run.current.requests);
                let size = text.details.into_iter().next().unwrap_or(text.name);
                format!("led to a failure ({size})")
            }
            (None, Some(containment), _) => {
                format!("was contained {}", wording::containment(&self.session, &containment))
            }
            (None, _, Some(error)) => {
                format!("led only to an error ({})", assessment_text::error(&run, &error).name)
            }
            (None, _, None) => "has done no harm".to_owned(),
        };
        format!("Your fault ({}) {effect}.", faults::variant(&fault.fault.spec).title())
    }
}

impl LessonController {
    /// Replaces the tutor's page, which would give the result before the learner has seen the run.
    pub(super) fn write_attempt(&mut self, session: &Session) {
        let Some(attempt) = self.attempt() else { return };
        let blocks = self.attempt_blocks(attempt, session);
        let mut offers = self.attempt_offers(attempt);
        let locked = match attempt.phase {
            Phase::Playing if self.page.locked.is_some() || session.in_past() => Some(WATCH),
            _ => self.page.locked,
        };
        self.page.offers.retain(|own| matches!(own.input, Input::Back | Input::FreePlay));
        offers.append(&mut self.page.offers);
        self.page.blocks = blocks;
        self.page.offers = offers;
        self.page.locked = locked;
    }

    fn attempt_blocks(&self, attempt: &Attempt, session: &Session) -> Vec<Block> {
        let Some((index, task)) = self.course_task() else { return Vec::new() };
        let tutor = self.tutor();
        let mut text = task.task.clone();
        if let (Some(left), Some(most @ 2..)) = (tutor.faults_left(session), task.faults)
            && attempt.phase != Phase::Reached
        {
            text = format!("{text} Faults left: {left} of {most}.");
        }
        let mut blocks = vec![Block::Task { text, done: attempt.phase == Phase::Reached }];
        let reply = |to, text| Block::Reply { to, misconception: None, text };
        let unmet = attempt.unmet.as_ref().map(unmet).unwrap_or_default();
        match attempt.phase {
            Phase::Reached => {
                let to = if tutor.has_shown_solution(index) { Reply::Told } else { Reply::Right };
                let text =
                    self.task_explanation().or_else(|| self.next_premise()).unwrap_or_default();
                blocks.push(reply(to, text.to_owned()));
            }
            Phase::Missed => {
                let need = task.hints.first().map_or("", String::as_str);
                blocks.push(reply(
                    Reply::Wrong,
                    format!("{} {unmet} {need}", attempt.effect).trim().to_owned(),
                ));
            }
            Phase::Unfinished => blocks.push(Block::Text(attempt.effect.clone())),
            Phase::Choosing | Phase::Playing => {}
        }
        let number = tutor.hints_shown();
        if number > 0 && matches!(attempt.phase, Phase::Choosing | Phase::Unfinished) {
            let text = task.hints[number - 1].clone();
            blocks.push(Block::Hint { number, of: task.hints.len(), text });
        }
        blocks
    }

    fn attempt_offers(&self, attempt: &Attempt) -> Vec<Offer> {
        let hints = self.course_task().map_or(0, |(_, task)| task.hints.len());
        let mut offers = Vec::new();
        match attempt.phase {
            Phase::Choosing | Phase::Unfinished => {
                if self.tutor().hints_shown() < hints {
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

pub(super) const WATCH: &str = "watch what the fault does, or press x to skip ahead";
