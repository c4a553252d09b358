//! The text and the keys of a task of the course, in each phase of an attempt.

use super::attempt::{Attempt, Phase};
use super::lesson_controller::LessonController;
use crate::lab::Session;
use crate::lessons::conditions::predicate::{LifeName, StageName};
use crate::lessons::page_content::{Block, Offer, Reply};
use crate::lessons::{Input, Predicate};
use crate::oracles::display_names;
use crate::oracles::progress::consensus_progress;
use crate::tui::widgets::styled_row::capitalised;

/// Says that a part of a goal does not hold.
fn unmet(part: &Predicate) -> String {
    let clause = match part {
        Predicate::Found(id) if id == consensus_progress::KIND.property => {
            "the service has not stopped".to_owned()
        }
        Predicate::Found(id) => {
            let names = display_names::all().find(|names| names.id == id);
            format!("the run has no {}", names.map_or(id.as_str(), |names| names.violation))
        }
        Predicate::Not(broken) => match &**broken {
            Predicate::Life { who, is: LifeName::Down } | Predicate::Returned(who) => {
                format!("{who} has crashed")
            }
            Predicate::Judged { healthy: false, .. } => {
                "the monitor has raised an alarm".to_owned()
            }
            other => other.to_string(),
        },
        Predicate::Leads(_) => "no other node has become the leader".to_owned(),
        Predicate::Stage { is: StageName::Healed, .. } => "this fault does not end".to_owned(),
        Predicate::Fault { .. } => "this is another fault than the task asks for".to_owned(),
        Predicate::Life { who, is: LifeName::Down } => format!("{who} is still running"),
        Predicate::Judged { node, healthy: false } => format!("{node} still counts as healthy"),
        other => format!("it has not happened that {other}"),
    };
    capitalised(&clause) + "."
}

fn offer(input: Input, key: &str, does: &'static str) -> Offer {
    Offer { input, key: key.to_owned(), does }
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
                blocks.push(reply(Reply::Wrong, format!("{unmet} {need}")));
            }
            Phase::Unfinished => blocks.push(Block::Text(unmet)),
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
            Phase::Missed => offers.push(offer(Input::Next, "enter", "try again")),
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
