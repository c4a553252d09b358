//! The six *common* commands, which have the same key on every screen.
//!
//! Whether each works, its label and its description depend on the screen in front. An `Offer` is a
//! command as a screen lists it, with those two texts.
//!
//! `Front` names the screen that the user sees. `Command::Back` is Esc, which leaves a screen,
//! whereas `Command::StepBack` goes back one step within it.

use super::Context;
use super::screen::Offer;
use crate::tui::input::command::Command;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::{manual_offers, run_offers};

/// The common commands with their labels, in the order of every footer.
const COMMON: [(Command, &str); 6] = [
    (Command::StepBack, "back"),
    (Command::Back, "leave"),
    (Command::OpenLab, "lab"),
    (Command::Glossary, "glossary"),
    (Command::Palette, "search"),
    (Command::Help, "help"),
];

pub(crate) fn is_common(command: Command) -> bool {
    COMMON.iter().any(|(common, _)| *common == command)
}

impl Context<'_> {
    /// Lists the commands that the screen in front shows in its footer, its help and its buttons.
    /// It may include common ones. The list is empty for a screen that builds those three
    /// separately.
    pub(crate) fn offers(&self) -> Vec<Offer> {
        match self.front {
            Front::Board(board) => board.offers(self),
            Front::Screen(screen) => screen.offers(self),
            Front::Manual(lab) => {
                let is_wide = true;
                manual_offers::rows(self, lab, is_wide).concat()
            }
            Front::Explanation(lab) => run_offers::of_explanation(lab),
            Front::Incident(lab) => run_offers::of_incident(lab),
            Front::Home | Front::Exercise(..) | Front::Slide(..) | Front::Lab(_) => Vec::new(),
        }
    }

    /// Lists the commands of the screen in front, without the common ones.
    pub(crate) fn screen_offers(&self) -> Vec<Offer> {
        self.offers().into_iter().filter(|offer| !is_common(offer.commands[0])).collect()
    }

    /// Lists the common commands that work now.
    pub(crate) fn common_offers(&self) -> Vec<Offer> {
        let screen_offers = self.offers();
        let mut offers = Vec::new();
        for (command, label) in COMMON {
            if self.has_common(command) {
                offers.push(self.common_offer(command, label, &screen_offers));
            }
        }
        // A screen that Esc does not leave names the key that quits.
        if !self.has_common(Command::Back) {
            offers.push(self.common_offer(Command::Quit, "quit", &screen_offers));
        }
        offers
    }

    /// Builds the offer of a common command. Its description is the first that exists of: the one
    /// from `describe`, the one in `screen_offers`, and the command's default.
    fn common_offer(
        &self,
        command: Command,
        default_label: &'static str,
        screen_offers: &[Offer],
    ) -> Offer {
        // In the lab itself, the key that opens the lab leads back to the lesson or the overview.
        let label = match (self.front, command) {
            (Front::Lab(lab) | Front::Incident(lab), Command::OpenLab) if lab.is_in_exercise() => {
                "lesson"
            }
            (Front::Lab(_), Command::OpenLab) => "overview",
            _ => default_label,
        };
        if let Some(description) = self.describe(command) {
            return Offer::new(&[command], label, description);
        }
        match screen_offers.iter().find(|offer| offer.commands == [command]) {
            Some(offer) => Offer::new(&[command], label, offer.description),
            None => Offer::of(command, label),
        }
    }

    /// Returns whether the screen in front lists a common command.
    fn has_common(&self, command: Command) -> bool {
        match (self.front, command) {
            (Front::Home, Command::StepBack | Command::Back) => self.is_in_home_list,
            // Some presentation remotes send Esc, so it must not leave the talk.
            (Front::Slide(..), Command::Back) => false,
            (Front::Screen(screen), Command::OpenLab) => screen.allows_lab(),
            (Front::Exercise(_, lesson), Command::StepBack | Command::OpenLab) => {
                lesson.offers(command)
            }
            // In an exercise, this key returns to the lesson. List it only with the detail panes,
            // because the overview's footer already begins with it.
            (Front::Lab(lab), Command::OpenLab) if lab.is_in_exercise() => lab.panes.are_shown,
            (Front::Lab(lab), Command::OpenLab) => !lab.shows_only_overview(),
            _ => true,
        }
    }

    /// Describes what a common command does on the screen in front, if that is not the usual.
    fn describe(&self, command: Command) -> Option<&'static str> {
        Some(match (self.front, command) {
            (Front::Home, Command::OpenLab) => "Opens the lab.",
            (Front::Home, Command::Back) => "Closes this list.",
            (Front::Explanation(_), Command::Back) => "Closes the explanation.",
            (Front::Slide(..), Command::StepBack) => "Goes back in the talk.",
            (Front::Slide(..), Command::OpenLab) => "Opens this slide's run in the lab.",
            (Front::Incident(_), Command::OpenLab) => "Opens this outage's services in the lab.",
            (Front::Lab(_), Command::StepBack) => "Steps back to the previous event that matters.",
            (Front::Lab(_), Command::OpenLab) => "Returns to the lab's overview.",
            _ => return None,
        })
    }
}
