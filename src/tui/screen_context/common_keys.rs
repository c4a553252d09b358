//! The six commands that have the same key on every screen, and what each does on the one in front.

use super::Context;
use super::screen::Offer;
use crate::tui::input::command::Command;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::{manual_offers, run_offers};

/// The common commands with their labels, in the order of every footer.
pub(crate) const COMMON: [(Command, &str); 6] = [
    (Command::StepBack, "back"),
    (Command::BACK, "leave"),
    (Command::OpenLab, "lab"),
    (Command::Glossary, "glossary"),
    (Command::PALETTE, "search"),
    (Command::HELP, "help"),
];

pub(crate) fn is_common(command: Command) -> bool {
    COMMON.iter().any(|(it, _)| *it == command)
}

impl Context<'_> {
    /// Lists the commands of a screen whose footer, help and buttons all show the same.
    pub fn offers(&self) -> Vec<Offer> {
        match self.front {
            Front::Board(board) => board.offers(self),
            Front::Screen(screen) => screen.offers(self),
            Front::Manual(lab) => manual_offers::rows(self, lab, true).concat(),
            Front::Explanation(lab) => run_offers::of_explanation(lab),
            Front::Incident(lab) => run_offers::of_incident(lab),
            Front::Home | Front::Exercise(..) | Front::Slide(..) | Front::Lab(_) => Vec::new(),
        }
    }

    /// Lists the commands of the screen in front, without the common ones.
    pub fn own_offers(&self) -> Vec<Offer> {
        self.offers().into_iter().filter(|it| !is_common(it.commands[0])).collect()
    }

    /// Lists the common commands that work now.
    pub fn common_offers(&self) -> Vec<Offer> {
        let own = self.offers();
        let offer = |(command, label): (Command, &'static str)| {
            let label = match (self.front, command) {
                (Front::Lab(lab) | Front::Incident(lab), Command::OpenLab)
                    if lab.is_in_exercise() =>
                {
                    "lesson"
                }
                (Front::Lab(_), Command::OpenLab) => "overview",
                _ => label,
            };
            let said_by_screen = own.iter().find(|it| it.commands == [command]).map(|it| it.says);
            let says = self.describe(command).or(said_by_screen);
            says.map_or_else(|| Offer::of(command, label), |it| Offer::new(&[command], label, it))
        };
        // A screen that Esc does not leave names the key that quits.
        let is_last = !self.has_common(Command::BACK);
        let working = COMMON.into_iter().filter(|(it, _)| self.has_common(*it));
        working.chain(is_last.then_some((Command::QUIT, "quit"))).map(offer).collect()
    }

    fn has_common(&self, command: Command) -> bool {
        match (self.front, command) {
            (Front::Home, Command::StepBack | Command::BACK) => self.is_in_home_list,
            // Some remotes send Esc, so it leads back to the slide and no further.
            (Front::Slide(..), Command::BACK) => false,
            (Front::Screen(screen), Command::OpenLab) => screen.allows_lab(),
            (Front::Exercise(_, lesson), Command::StepBack | Command::OpenLab) => {
                lesson.offers(command)
            }
            // The footer of the overview begins with the way back to the lesson.
            (Front::Lab(lab), Command::OpenLab) if lab.is_in_exercise() => lab.details,
            (Front::Lab(lab), Command::OpenLab) => !lab.shows_only_overview(),
            _ => true,
        }
    }

    fn describe(&self, command: Command) -> Option<&'static str> {
        Some(match (self.front, command) {
            (Front::Home, Command::OpenLab) => "Opens the lab.",
            (Front::Home, Command::BACK) => "Closes this list.",
            (Front::Explanation(_), Command::BACK) => "Closes the explanation.",
            (Front::Slide(..), Command::StepBack) => "Goes back in the talk.",

            (Front::Slide(..), Command::OpenLab) => "Opens this slide's run in the lab.",
            (Front::Incident(_), Command::OpenLab) => "Opens this outage's services in the lab.",
            (Front::Lab(_), Command::StepBack) => "Steps back to the previous event that matters.",
            (Front::Lab(_), Command::OpenLab) => "Returns to the lab's overview.",
            _ => return None,
        })
    }
}
