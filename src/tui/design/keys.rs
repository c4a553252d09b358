//! What each command does on the design screen, and which commands it offers.
//!
//! The screen shows either the list of briefs (design challenges) or one open brief. Each handler
//! returns its requests to the application, or `None` if the command does not apply.
//!
//! `Designer::perform` handles the commands that work everywhere, and passes the others down: to
//! `perform_in_list`, or to `perform_in_brief`, then `Challenge::perform`, then `perform_in_form`.
//! An *offer* is a command that the screen lists as available, with its label and description.

use faultlab_course::design::attempt::Attempt;
use faultlab_course::oncall::Class;

use super::{Challenge, Designer, Page, pages};
use crate::tui::input::command::{CLASSES, Command, LEFT_RIGHT, UP_DOWN};
use crate::tui::screen::startup_options::StartScreen;
use crate::tui::screen::{Context, Offer, Request, say};
use crate::tui::widgets::scroll::PAGE_ROWS;

/// The command that switches between the form and the results, if they are not side by side.
pub(super) const SWITCH: Command = Command::NextPane;

impl Designer {
    pub(super) fn perform(
        &mut self,
        command: Command,
        context: &Context<'_>,
    ) -> Option<Vec<Request>> {
        match command {
            Command::Glossary => return Some(vec![Request::Glossary(self.glossary_text(context))]),
            Command::PAGE_UP => self.scroll_by(-PAGE_ROWS, context),
            Command::PAGE_DOWN => self.scroll_by(PAGE_ROWS, context),
            // Every other command depends on whether a brief is open, or the list of briefs.
            _ if self.is_open => return self.perform_in_brief(command, context),
            _ => return self.perform_in_list(command),
        }
        Some(Vec::new())
    }

    /// Returns the text of the option under the cursor, whose terms the glossary should explain.
    fn glossary_text(&self, context: &Context<'_>) -> String {
        match self.open_challenge() {
            Some(challenge) if challenge.shows_form(context) => {
                challenge.brief.options[challenge.option].about.clone()
            }
            _ => String::new(),
        }
    }

    fn perform_in_list(&mut self, command: Command) -> Option<Vec<Request>> {
        match command {
            Command::Back => return Some(vec![Request::Home]),
            Command::Open => self.is_open = true,
            Command::UP => self.selected = self.selected.saturating_sub(1),
            Command::DOWN => self.selected = (self.selected + 1).min(self.challenges.len() - 1),
            _ => return None,
        }
        Some(Vec::new())
    }

    fn perform_in_brief(
        &mut self,
        command: Command,
        context: &Context<'_>,
    ) -> Option<Vec<Request>> {
        let is_last_brief = self.selected + 1 == self.challenges.len();
        let challenge = &mut self.challenges[self.selected];
        let shows_form = challenge.shows_form(context);
        match command {
            // On a narrow screen the results are a page of their own, so go back to the form first.
            Command::Back if challenge.page == Page::Results && !is_wide(context) => {
                challenge.page = Page::Form;
            }
            Command::Back => self.is_open = false,
            Command::NextBrief if challenge.has_passed => {
                if is_last_brief {
                    self.is_open = false;
                } else {
                    self.selected += 1;
                }
            }
            Command::OpenLab => return self.open_in_lab(context),
            // In the form, Up and Down choose an option. On any other page they scroll.
            Command::UP if !shows_form => self.scroll_by(-1, context),
            Command::DOWN if !shows_form => self.scroll_by(1, context),
            _ => return challenge.perform(command, context),
        }
        Some(Vec::new())
    }

    fn open_in_lab(&self, context: &Context<'_>) -> Option<Vec<Request>> {
        let (session, name) = self.defeating_run()?;
        let session = Box::new(session.clone());
        let back = context.hints().name(Command::Back);
        let notice = format!("The run at the moment of the defeat. {back} returns to your design.");
        Some(vec![Request::Open(StartScreen::Replay { session, name }), Request::Notify(notice)])
    }
}

impl Designer {
    pub(super) fn key_offers(&self, context: &Context<'_>) -> Vec<Offer> {
        let Some(challenge) = self.open_challenge() else {
            return vec![
                Offer::new(&UP_DOWN, "choose", "Chooses a brief."),
                enter_offer("open", "Opens the brief."),
            ];
        };
        let mut offers = challenge.page_offers(context);
        // Enter cannot check the answer until the learner has chosen a failure class.
        if challenge.classes.is_empty() {
            offers.retain(|offer| offer.commands != [Command::Open]);
        }
        if challenge.is_on_question() {
            return offers;
        }

        if !is_wide(context) {
            let description = "Switches between the form and the attacks.";
            offers.push(Offer::new(&[SWITCH], "form or attacks", description));
        }
        offers.push(Offer::of(Command::Hint, "hint"));
        if self.defeating_run().is_some() {
            let description = "Opens the run that defeated your design.";
            offers.push(Offer::new(&[Command::OpenLab], "lab", description));
        }
        if let Some(label) = challenge.next_label() {
            offers.push(Offer::of(Command::NextBrief, label));
        }
        offers
    }
}

fn enter_offer(label: &'static str, description: &'static str) -> Offer {
    Offer::new(&[Command::Open], label, description)
}

/// Returns whether the form and the results are side by side.
fn is_wide(context: &Context<'_>) -> bool {
    let (width, _) = context.size;
    width >= pages::WIDE
}

impl Challenge {
    fn shows_form(&self, context: &Context<'_>) -> bool {
        self.page == Page::Form || (self.page == Page::Results && is_wide(context))
    }

    /// Lists the commands that are specific to the current page.
    fn page_offers(&self, context: &Context<'_>) -> Vec<Offer> {
        let scroll = Offer::new(&UP_DOWN, "scroll", "Scrolls the page.");
        match self.page {
            Page::Question => vec![
                Offer::new(&CLASSES, "choose", "Chooses a failure class, or takes it back."),
                enter_offer("check", "Checks your choice of classes."),
                scroll,
            ],
            Page::Answer => vec![enter_offer("design", "Opens the form."), scroll],
            Page::Results if !is_wide(context) => {
                vec![scroll, enter_offer("change", "Returns to the form.")]
            }
            Page::Form | Page::Results => vec![
                Offer::new(&UP_DOWN, "option", "Chooses an option."),
                Offer::new(&LEFT_RIGHT, "change", "Changes the option."),
                enter_offer("test", "Attacks your design, and shows the results."),
            ],
        }
    }

    /// Handles a command on the current page. Enter leads from the question about failure classes
    /// to its answer, the form and the results.
    fn perform(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        match (self.page, command) {
            (Page::Question, Command::Class(digit)) => self.toggle_class(digit),
            (Page::Question, Command::Open) if self.classes.is_empty() => {
                let keys = context.hints().hint(&CLASSES);
                return Some(say(format!(
                    "First choose at least one class, with the keys {keys}."
                )));
            }
            (Page::Question, Command::Open) => self.page = Page::Answer,
            (Page::Answer, Command::Open) => self.page = Page::Form,
            (Page::Answer, Command::StepBack) => self.page = Page::Question,
            (Page::Question | Page::Answer, _) => return None,

            (Page::Form, SWITCH) => self.page = Page::Results,
            (Page::Results, SWITCH) => self.page = Page::Form,
            (_, Command::Hint) => return Some(say(self.next_hint())),
            _ if self.shows_form(context) => return self.perform_in_form(command),
            // Only the results page of a narrow screen gets here.
            (_, Command::Open) => self.page = Page::Form,
            _ => return None,
        }
        Some(Vec::new())
    }

    fn perform_in_form(&mut self, command: Command) -> Option<Vec<Request>> {
        match command {
            Command::Open => self.test(),
            Command::StepBack => self.page = Page::Answer,
            Command::UP => self.option = self.option.saturating_sub(1),
            Command::DOWN => self.option = (self.option + 1).min(self.brief.options.len() - 1),
            Command::LEFT => self.change_value(-1),
            Command::RIGHT => self.change_value(1),
            _ => return None,
        }
        Some(Vec::new())
    }

    fn toggle_class(&mut self, digit: char) {
        let Some(class) = Class::from_digit(digit) else { return };
        if self.classes.contains(&class) {
            self.classes.retain(|chosen| *chosen != class);
        } else {
            self.classes.push(class);
        }
    }

    /// Returns the next hint. After the last, they start again.
    fn next_hint(&mut self) -> String {
        let hints = &self.brief.hints;
        let index = self.hints_shown % hints.len();
        self.hints_shown += 1;
        format!("Hint {} of {}: {}", index + 1, hints.len(), hints[index])
    }

    /// Gives the option under the cursor its previous or next value.
    fn change_value(&mut self, offset: isize) {
        let last = self.brief.options[self.option].values.len() - 1;
        let value = &mut self.design.0[self.option];
        *value = value.saturating_add_signed(offset).min(last);
        self.page = Page::Form;
    }

    /// Shows the results, and begins a new attempt if the design has changed.
    fn test(&mut self) {
        self.page = Page::Results;
        if !self.is_tested() {
            self.attempts += 1;
            self.attempt = Some(Attempt::new(self.brief, self.design.clone()));
            self.report = None;
        }
    }
}
