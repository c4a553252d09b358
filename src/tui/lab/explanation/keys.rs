//! The keys of the explanation.

use faultlab_course::lessons::Input;
use faultlab_sim::Instant;

use super::remedy_search::RemedySearch;
use super::{Explanation, WhyCursor};
use crate::tui::input::command::{Command, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::screen::{Host, Offer, Request};
use crate::tui::widgets::scroll::DIAGRAM_ROWS;

pub(super) const BUTTONS: [(Command, &str); 5] = [
    (Command::UP, "up"),
    (Command::DOWN, "down"),
    (Command::NextPane, "page"),
    (Command::Details, "counts"),
    (Command::Remedy, "fix"),
];

/// Lists the keys of the explanation, most useful first.
pub(super) fn offers(panel: &Explanation, lab: &Lab) -> Vec<Offer> {
    if panel.selected_sentence(lab).is_none() {
        return Vec::new();
    }
    if panel.cursor.shows_details {
        return vec![Offer::new(&UP_DOWN, "scroll", "Scrolls the page.")];
    }

    let mut offers = Vec::new();
    if lab.has_reached_goal() {
        offers.push(Offer::new(&[Command::Open], "next", "Finishes the task."));
    }
    offers.push(Offer::new(&UP_DOWN, "select", "Selects a sentence, and shows its evidence."));
    if panel.questions.count() > 1 {
        let description = "Goes from the steps to their causes, and to the run's other failures.";
        offers.push(Offer::new(&[Command::NextPane], "next page", description));
    }
    if !lab.is_tutored() {
        offers.push(Offer::new(&[Command::Open], "go there", "Shows the run at that moment."));
    }
    offers.push(Offer::new(&[Command::Details], "details", "Shows the counts and times."));
    offers
}

impl Explanation {
    /// Carries out a command. One that the screen has no use for closes it, and has its usual effect.
    pub(super) fn perform(
        &mut self,
        command: Command,
        host: &mut Host<'_>,
    ) -> Option<Vec<Request>> {
        if let Some(requests) = self.navigate(command, host) {
            return Some(requests);
        }
        let context = host.context_with(self);
        let lab = context.lab()?;
        let turning_point = lab.causes.search.as_ref().and_then(RemedySearch::turning_point);
        Some(match command {
            Command::Help
            | Command::Palette
            | Command::Glossary
            | Command::StepBack
            | Command::Talk(_) => {
                return None;
            }
            Command::Remedy if command.unavailable_reason(&context).is_none() => return None,
            // That is the time at which the failure's probability rose most steeply.
            Command::NextMilestone if let Some(time) = turning_point => {
                jump(time, "the turning point", host)?
            }
            // If an exercise is beneath the explanation, leave that for the lab too.
            Command::OpenLab if lab.is_tutored() => vec![Request::Close, Request::Perform(command)],
            Command::Back | Command::Why | Command::OpenLab => self.close(host),
            Command::Open if lab.has_reached_goal() => vec![Request::Exercise(Input::Next)],
            Command::Open => vec![Request::Close],
            _ => vec![Request::Close, Request::Perform(command)],
        })
    }

    /// Closes the screen, and resumes the run if that was playing.
    pub(super) fn close(&self, host: &mut Host<'_>) -> Vec<Request> {
        if let Some(lab) = host.get_mut() {
            self.resume(lab);
        }
        vec![Request::Close]
    }

    /// Selects a page or a sentence, goes to its moment, or shows or scrolls the counts and times.
    fn navigate(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let lab = host.get_mut::<Lab>()?;
        if command == Command::NextPane && self.questions.count() > 0 {
            self.turn_page(lab);
            return Some(Vec::new());
        }

        let Some(selected) = self.selected_sentence(lab) else {
            // The page has no sentences yet. If it is waiting for its reruns, swallow the navigation
            // keys, which would otherwise close the screen.
            let is_navigation = matches!(command, Command::Move(_) | Command::Details);
            return (is_navigation && self.is_cause_withheld(lab)).then(Vec::new);
        };
        let sentences = self.sentences(lab);
        let time = sentences[selected].at;
        let last = sentences.len() - 1;
        let cursor = WhyCursor { scroll: 0, ..self.cursor };
        let shows_details = cursor.shows_details;

        match command {
            Command::Details => self.cursor = WhyCursor { shows_details: !shows_details, ..cursor },
            Command::Back if shows_details => {
                self.cursor = WhyCursor { shows_details: false, ..cursor }
            }
            Command::PAGE_UP => _ = self.scroll_by(-DIAGRAM_ROWS, host),
            Command::PAGE_DOWN => _ = self.scroll_by(DIAGRAM_ROWS, host),
            Command::UP if shows_details => _ = self.scroll_by(-1, host),
            Command::DOWN if shows_details => _ = self.scroll_by(1, host),
            Command::UP => {
                self.cursor = WhyCursor { sentence: Some(selected.saturating_sub(1)), ..cursor }
            }
            Command::DOWN => {
                self.cursor = WhyCursor { sentence: Some(last.min(selected + 1)), ..cursor }
            }
            Command::Open if !shows_details && !lab.is_tutored() => {
                return jump(time, &format!("the run at {time}"), host);
            }
            _ => return None,
        }
        Some(Vec::new())
    }

    /// Scrolls the diagram or the details, and returns whether they have moved. Their length is known
    /// only when they are drawn, so this undoes a step that has not changed the frame.
    pub(super) fn scroll_by(&mut self, rows: isize, host: &Host<'_>) -> bool {
        let before = host.context_with(self).draw_off_screen();
        self.cursor.scroll += rows;
        let has_moved = host.context_with(self).draw_off_screen() != before;
        if !has_moved {
            self.cursor.scroll -= rows;
        }
        has_moved
    }
}

/// Closes the screen, and shows the run at `time`, which is called `name`.
fn jump(time: Instant, name: &str, host: &mut Host<'_>) -> Option<Vec<Request>> {
    let back = host.context().keymap.key(Command::PreviousMilestone);
    host.get_mut::<Lab>()?.jump_to_moment(time);
    let message = format!("This is {name}. Press {back} to go back.");
    Some(vec![Request::Close, Request::Notify(message)])
}
