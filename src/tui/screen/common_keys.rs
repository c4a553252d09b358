//! The six *common* commands, which have the same key on every screen.
//!
//! Whether each works, its label and its description depend on the screen. An `Offer` is a
//! command as a screen lists it, with those two texts.
//!
//! `Command::Back` is Esc, which leaves a screen, whereas `Command::StepBack` goes back one step
//! within it.

use super::{Context, Offer};
use crate::tui::input::command::Command;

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
    /// Returns why a command does not work on the screen, or `None` if it does.
    pub(crate) fn refusal(&self, command: Command) -> Option<&'static str> {
        self.screen.refusal(command, self)
    }

    /// Lists the screen's commands. They may include common ones.
    pub(crate) fn offers(&self) -> Vec<Offer> {
        self.screen.offers(self)
    }

    /// Returns whether the screen lists the command, or the command is contextual.
    pub(crate) fn is_offered(&self, command: Command) -> bool {
        command.is_contextual()
            || self.offers().iter().any(|offer| offer.commands.contains(&command))
    }

    /// Lists the screen's commands, without the common ones.
    pub(crate) fn screen_offers(&self) -> Vec<Offer> {
        self.offers().into_iter().filter(|offer| !is_common(offer.commands[0])).collect()
    }

    /// Lists the common commands that work now.
    pub(crate) fn common_offers(&self) -> Vec<Offer> {
        let screen_offers = self.offers();
        let offer = |(command, label): (Command, &'static str)| {
            let offer = match screen_offers.iter().find(|offer| offer.commands == [command]) {
                Some(own) => Offer::new(&[command], label, own.description),
                None => Offer::of(command, label),
            };
            self.screen.common_offer(offer, self)
        };

        let mut offers: Vec<Offer> = COMMON.into_iter().filter_map(offer).collect();
        // A screen that Esc does not leave names the key that quits.
        if !offers.iter().any(|offer| offer.commands == [Command::Back]) {
            offers.extend(offer((Command::Quit, "quit")));
        }
        offers
    }

    /// Returns whether the screen has a common command, or the one that quits.
    pub(crate) fn has_common(&self, command: Command) -> bool {
        self.screen.common_offer(Offer::of(command, ""), self).is_some()
    }
}
