//! What each command does on the design screen.

use super::{Challenge, Designer, Page, pages};
use crate::design::attempt::Attempt;
use crate::oncall::Class;
use crate::tui::input::action::Action;
use crate::tui::input::command::{CLASSES, Command, LEFT_RIGHT, Scope, UP_DOWN};
use crate::tui::screen_context::Context;
use crate::tui::screen_context::screen::{Commands, Offer, Request, Screen, say};
use crate::tui::screen_context::startup_options::Start;
use crate::tui::widgets::scroll::PAGE_ROWS;

/// The command that switches between the form and the results, if they are not side by side.
pub(super) const SWITCH: Command = Command::Action(Action::NextPane);

impl Designer {
    pub(super) fn perform(
        &mut self,
        command: Command,
        context: &Context<'_>,
    ) -> Option<Vec<Request>> {
        let (last, is_wide) = (self.challenges.len() - 1, context.size.0 >= pages::WIDE);
        let challenge = &mut self.challenges[self.selected];
        let has_form = challenge.has_form(context);
        let step = isize::from(command == Command::DOWN) - isize::from(command == Command::UP);
        match command {
            Command::Glossary if self.is_open && has_form => {
                let option = &challenge.brief.options[challenge.option];
                return Some(vec![Request::Glossary(option.about.clone())]);
            }
            Command::Glossary => return Some(vec![Request::Glossary(String::new())]),
            Command::PAGE_UP => self.scroll_by(-PAGE_ROWS, context),
            Command::PAGE_DOWN => self.scroll_by(PAGE_ROWS, context),
            Command::BACK if !self.is_open => return Some(vec![Request::Home]),
            Command::OPEN if !self.is_open => self.is_open = true,
            _ if !self.is_open && step != 0 => {
                self.selected = self.selected.saturating_add_signed(step).min(last);
            }
            _ if !self.is_open => return None,
            Command::BACK if challenge.page == Page::Results && !is_wide => {
                challenge.page = Page::Form;
            }
            Command::BACK => self.is_open = false,
            Command::NextBrief if challenge.has_passed => {
                (self.is_open, self.selected) =
                    (self.selected < last, (self.selected + 1).min(last));
            }
            Command::OpenLab => return self.open_in_lab(context),
            Command::StepBack if challenge.page == Page::Answer => challenge.page = Page::Question,
            Command::StepBack if has_form => challenge.page = Page::Answer,
            Command::StepBack => return None,
            _ if step != 0 && has_form => {
                let moved = challenge.option.saturating_add_signed(step);
                challenge.option = moved.min(challenge.brief.options.len() - 1);
            }
            _ if step != 0 => self.scroll_by(step, context),
            _ => return challenge.perform(command, context),
        }
        Some(Vec::new())
    }

    fn open_in_lab(&self, context: &Context<'_>) -> Option<Vec<Request>> {
        let (session, name) = self.defeating_run()?;
        let (session, back) = (Box::new(session.clone()), context.hints().name(Command::BACK));
        let notice = format!("The run at the moment of the defeat. {back} returns to your design.");
        Some(vec![Request::Open(Start::Replay { session, name }), Request::Say(notice)])
    }
}

impl Commands for Designer {
    fn scope(&self) -> Scope {
        Scope::Design
    }

    fn offers(&self, context: &Context<'_>) -> Vec<Offer> {
        let enter = |label, says| Offer::new(&[Command::OPEN], label, says);
        let scroll = Offer::new(&UP_DOWN, "scroll", "Scrolls the page.");
        let mut offers = match self.open() {
            None => vec![
                Offer::new(&UP_DOWN, "choose", "Chooses a brief."),
                enter("open", "Opens the brief."),
            ],
            Some(it) if it.page == Page::Question => vec![
                Offer::new(&CLASSES, "choose", "Chooses a failure class, or takes it back."),
                enter("check", "Checks your choice of classes."),
                scroll,
            ],
            Some(it) if it.page == Page::Answer => vec![enter("design", "Opens the form."), scroll],
            Some(it) if it.has_form(context) => vec![
                Offer::new(&UP_DOWN, "option", "Chooses an option."),
                Offer::new(&LEFT_RIGHT, "change", "Changes the option."),
                enter("test", "Attacks your design, and shows the results."),
            ],
            Some(_) => vec![scroll, enter("change", "Returns to the form.")],
        };
        if self.open().is_some_and(|it| it.classes.is_empty()) {
            offers.retain(|it| it.commands != [Command::OPEN]);
        }
        if let Some(it) = self.open().filter(|it| matches!(it.page, Page::Form | Page::Results)) {
            if context.size.0 < pages::WIDE {
                let says = "Switches between the form and the attacks.";
                offers.push(Offer::new(&[SWITCH], "form or attacks", says));
            }
            offers.push(Offer::of(Command::Hint, "hint"));
            let in_lab =
                Offer::new(&[Command::OpenLab], "lab", "Opens the run that defeated your design.");
            offers.extend(self.defeating_run().map(|_| in_lab));
            offers.extend(it.next_label().map(|label| Offer::of(Command::NextBrief, label)));
        }

        offers
    }
}

impl Challenge {
    fn has_form(&self, context: &Context<'_>) -> bool {
        self.page == Page::Form || self.page == Page::Results && context.size.0 >= pages::WIDE
    }

    fn perform(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        let has_form = self.has_form(context);
        match (self.page, command) {
            (Page::Question, Command::Action(Action::Class(digit))) => self.toggle(digit),
            (Page::Question, Command::OPEN) if self.classes.is_empty() => {
                let keys = context.hints().hint(&CLASSES);
                return Some(say(format!(
                    "First choose at least one class, with the keys {keys}."
                )));
            }
            (Page::Question, Command::OPEN) => self.page = Page::Answer,
            (Page::Question, _) => return None,
            (_, Command::OPEN) if !has_form => self.page = Page::Form,
            (Page::Answer, _) => return None,
            (_, Command::OPEN) => self.test(),
            (_, Command::LEFT) if has_form => self.change(-1),
            (_, Command::RIGHT) if has_form => self.change(1),
            (Page::Form, SWITCH) => self.page = Page::Results,
            (Page::Results, SWITCH) => self.page = Page::Form,
            (_, Command::Hint) => {
                let hints = &self.brief.hints;
                let index = self.hints_shown % hints.len();
                self.hints_shown += 1;
                return Some(say(format!(
                    "Hint {} of {}: {}",
                    index + 1,
                    hints.len(),
                    hints[index]
                )));
            }
            _ => return None,
        }
        Some(Vec::new())
    }

    fn toggle(&mut self, digit: char) {
        let class = Class::from_digit(digit);
        match self.classes.iter().position(|chosen| Some(*chosen) == class) {
            Some(index) => _ = self.classes.remove(index),
            None => self.classes.extend(class),
        }
    }

    fn change(&mut self, by: isize) {
        let last = self.brief.options[self.option].values.len() - 1;
        let value = self.design.0[self.option].saturating_add_signed(by).min(last);
        (self.design, self.page) = (self.design.with(self.option, value), Page::Form);
    }

    fn test(&mut self) {
        self.page = Page::Results;
        if !self.is_tested() {
            self.attempts += 1;
            (self.attempt, self.report) =
                (Some(Attempt::new(self.brief, self.design.clone())), None);
        }
    }
}
