//! The six commands that have the same key on every screen, and what each does on the one in front.

use super::screen::{Commands, Offer};
use super::{Context, OpenScreen};
use crate::tui::incident;
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::lab::lesson_controller::LessonController;
use crate::tui::talk::presenter::Presenter;

/// The common commands with their labels, in the order of every footer.
pub(crate) const COMMON: [(Command, &str); 6] = [
    (Command::StepBack, "back"),
    (Command::BACK, "leave"),
    (Command::OpenLab, "lab"),
    (Command::Glossary, "glossary"),
    (Command::PALETTE, "search"),
    (Command::HELP, "help"),
];

/// What the user sees, apart from a menu or a prompt.
#[derive(Clone, Copy)]
pub(crate) enum View<'a> {
    Home,
    /// A screen that lists its own commands.
    Screen(&'a dyn Commands),
    Explanation(&'a Lab),
    /// An exercise, a review, the exam, or a lesson of an older format.
    Exercise(&'a Lab, &'a LessonController),
    Talk(&'a Lab, &'a Presenter),
    Incident(&'a Lab),
    Lab(&'a Lab),
}

pub(crate) fn is_common(command: Command) -> bool {
    COMMON.iter().any(|(it, _)| *it == command)
}

impl<'a> Context<'a> {
    pub fn view(&self) -> View<'a> {
        let lab = self.lab.filter(|_| self.open_screen == OpenScreen::Lab);
        match (self.front, lab) {
            (_, Some(lab)) if self.is_explaining => View::Explanation(lab),
            (Some(front), _) => View::Screen(front),
            (None, None) => View::Home,
            (None, Some(lab)) => match (lab.guide.as_deref(), self.presenter) {
                (Some(lesson), _) if lesson.leads() => View::Exercise(lab, lesson),
                (_, Some(show)) if show.has_put(lab) => View::Talk(lab, show),
                _ if incident::is_shown(lab) => View::Incident(lab),
                _ => View::Lab(lab),
            },
        }
    }

    /// Lists the commands of the screen in front, without the common ones.
    pub fn own_offers(&self) -> Vec<Offer> {
        let offers = self.front.into_iter().flat_map(|front| front.offers(self));
        offers.filter(|it| !is_common(it.commands[0])).collect()
    }

    /// Lists the common commands that work now.
    pub fn common_offers(&self) -> Vec<Offer> {
        let own = self.front.map(|front| front.offers(self)).unwrap_or_default();
        let offer = |(command, label): (Command, &'static str)| {
            let is_in_lab = matches!((self.view(), command), (View::Lab(_), Command::OpenLab));
            let label = if is_in_lab { "overview" } else { label };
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
        match (self.view(), command) {
            (View::Home, Command::StepBack | Command::BACK) => self.is_in_home_list,
            // Some remotes send Esc, so it leads back to the slide and no further.
            (View::Talk(..), Command::BACK) => false,
            (View::Screen(screen), Command::OpenLab) => screen.allows_lab(),
            (View::Exercise(_, lesson), Command::StepBack | Command::OpenLab) => {
                lesson.offers(command)
            }
            (View::Lab(lab), Command::OpenLab) => !lab.shows_only_overview(),
            _ => true,
        }
    }

    fn describe(&self, command: Command) -> Option<&'static str> {
        Some(match (self.view(), command) {
            (View::Home, Command::OpenLab) => "Opens the lab.",
            (View::Home, Command::BACK) => "Closes this list.",
            (View::Explanation(_), Command::BACK) => "Closes the explanation.",
            (View::Talk(..), Command::StepBack) => "Goes back in the talk.",

            (View::Talk(..), Command::OpenLab) => "Opens this slide's run in the lab.",
            (View::Incident(_), Command::OpenLab) => "Opens this outage's services in the lab.",
            (View::Lab(_), Command::StepBack) => "Steps back to the previous event that matters.",
            (View::Lab(_), Command::OpenLab) => "Returns to the lab's overview.",
            _ => return None,
        })
    }
}
