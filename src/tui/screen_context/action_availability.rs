//! Decides whether an action is available, and says why if it is not.

use super::{Context, OpenScreen};
use crate::tui::input::action::{Action, classes};
use crate::tui::input::command::{Command, Scope};
use crate::tui::lab::Lab;
use crate::tui::lab::remedy_search::NO_FIX;
use crate::tui::views::view_inputs::{Pane, Selection};

const NOT_HERE: &str = "This does not work on this screen.";

impl Command {
    /// Returns why the command is unavailable on the home screen or with the open run, if it is.
    pub(crate) fn unavailable_reason(self, context: &Context<'_>) -> Option<&'static str> {
        match self {
            Command::Action(action) => action.unavailable_reason(context),
            _ if self.is_contextual() => None,
            Command::Experiment => Action::Again
                .unavailable_reason(context)
                .or_else(|| context.lab?.next_experiment().err()),
            Command::SingleStep => Action::Next.unavailable_reason(context),
            Command::SingleBack => Action::Previous.unavailable_reason(context),
            Command::Manual | Command::Moment
                if context.lab.is_some_and(|lab| lab.guide.is_some()) =>
            {
                Some("This does not work in a lesson.")
            }
            Command::Manual
                if context.presenter.is_some()
                    && context.lab.is_some_and(|lab| lab.cue.is_none()) =>
            {
                None
            }
            Command::Manual | Command::Moment => {
                Command::ChangeProtocol.unavailable_reason(context)
            }
            Command::ChangeProtocol if context.presenter.is_some() => {
                Some("This does not work in a talk.")
            }
            Command::ChangeProtocol => Action::Again.unavailable_reason(context),
            _ => {
                let lab = context.lab.filter(|_| context.open_screen == OpenScreen::Lab);
                let lesson = lab.and_then(|lab| lab.guide.as_ref());
                lesson.is_none_or(|lesson| !lesson.offers(self)).then_some(NOT_HERE)
            }
        }
    }
}

impl Action {
    /// Returns why the action is unavailable, or `None` if it is available.
    pub(crate) fn unavailable_reason(self, context: &Context<'_>) -> Option<&'static str> {
        match self {
            Action::Open => {
                let lab = context.lab.filter(|_| context.open_screen == OpenScreen::Lab);
                let held = lab.and_then(|lab| self.held_by_lesson(lab));
                held.or_else(|| context.nothing_to_open())
            }
            Action::Move(_)
            | Action::Page(_)
            | Action::Listed(_)
            | Action::Term(_)
            | Action::Theme
            | Action::Themed(_)
            | Action::Mouse
            | Action::Motion
            | Action::Palette
            | Action::Taxonomy
            | Action::Table
            | Action::Lattice
            | Action::Remedies
            | Action::Help
            | Action::Back
            | Action::Suspend
            | Action::Quit => None,
            Action::Talk(_) => context.presenter.is_none().then_some("No talk is in progress."),
            Action::Home => {
                (context.open_screen == OpenScreen::Home).then_some("This is the home screen.")
            }
            Action::Beginning | Action::Frontier if context.open_screen == OpenScreen::Home => None,
            _ if context.open_screen == OpenScreen::Home => {
                Some("This works only in the lab. Open the lab first.")
            }
            _ => self.unavailable_in_lab(context),
        }
    }

    /// Returns why the active lesson blocks the action, if it does.
    fn held_by_lesson(self, lab: &Lab) -> Option<&'static str> {
        let lesson = lab.guide.as_ref()?;
        let in_past = lab.session().in_past();
        match self {
            Action::Class(_) | Action::Inject(..) | Action::Heal | Action::HealAll => {
                lesson.locked()
            }
            Action::Run if !lesson.runs() => {
                Some("The lesson has paused the run. Press Enter to continue.")
            }
            Action::Next if !lesson.runs() && !in_past => {
                Some("The lesson has paused the run. Press Enter to continue.")
            }
            // In a lesson, Enter (`Action::Open`) goes to the next step. It only reaches this code
            // if the current step is incomplete, so tell the learner what to do first.
            Action::Open if lesson.leads() && !lab.details => Some(lesson.first()),
            Action::NextMilestone if !in_past => Some("In a lesson, press Space to run."),
            Action::Why | Action::Compare | Action::Details | Action::Picture | Action::Observe
                if lesson.asks_question() =>
            {
                Some("Answer the question first.")
            }
            Action::Compare if lesson.beside().is_some() => {
                Some("This step already compares runs.")
            }
            Action::Again | Action::NewSeed | Action::SwitchBranch | Action::Remedy => {
                Some("This does not work in a lesson. Press Backspace to go back a step.")
            }
            _ => None,
        }
    }

    fn unavailable_in_lab(self, context: &Context<'_>) -> Option<&'static str> {
        let Some(lab) = context.lab else { return Some("No run is open.") };
        if let Some(reason) = self.held_by_lesson(lab) {
            return Some(reason);
        }
        match self {
            Action::Class(digit) | Action::Inject(digit, _) => match (digit, lab.aim) {
                (digit, _) if classes(digit).next().is_none() => {
                    Some("There is no such failure class.")
                }
                (_, Selection::Member(who)) if !who.is_node() => {
                    Some("Faults apply to nodes, not clients. Select a node.")
                }
                _ => None,
            },
            Action::ServiceLevels if lab.session().scenario().services().is_none() => {
                Some("Only a service graph has service levels.")
            }
            Action::ServiceLevels if !lab.can_show_service_levels() => {
                Some("This view has no service levels.")
            }
            Action::Heal | Action::HealAll if !lab.has_fault() => {
                Some("There is no fault to heal.")
            }
            Action::Previous | Action::PreviousMilestone | Action::Beginning
                if lab.session().position().moves == 0 =>
            {
                Some("This is the start of the run.")
            }
            Action::Run if lab.is_over() => {
                Some("A run ends after one hour of simulated time. Press r to restart.")
            }
            Action::Share if lab.session().custom_protocol().is_some() => {
                Some("A run of a custom protocol cannot be saved or shared.")
            }
            Action::Frontier if !lab.session().in_past() => Some("This is the latest event."),
            Action::Follow if !lab.pace.is_by_hand() => Some("The speed is already automatic."),
            Action::Faster if !lab.pace.clone().faster() => Some("This is the highest speed."),
            Action::Slower if !lab.pace.clone().slower() => Some("This is the lowest speed."),
            Action::Why if lab.session().signals().next().is_none() && lab.faults.is_empty() => {
                Some("There is no fault, error or failure to explain yet.")
            }
            Action::Remedy => match &lab.helps {
                Some(search) if search.best.is_some() => None,
                Some(search) if !search.is_known() => Some("The fixes are still being tested."),
                Some(search) if search.said.is_empty() => Some(NO_FIX),
                Some(_) => Some("No safe fix was confirmed."),
                None if lab.inquiry.is_some() => Some("The cause is still being confirmed."),
                None if lab.has_nothing_to_fix() => Some("No fault has caused a failure to fix."),
                None => Some("Press w to explain a failure and look for a fix."),
            },
            Action::SwitchBranch if lab.session().branches().is_empty() => {
                Some("There is only one branch. Step back and inject a fault to create another.")
            }
            _ => None,
        }
    }
}

impl Context<'_> {
    /// Returns whether the user's own actions in the open run can become slides.
    pub(crate) fn can_present_run(&self) -> bool {
        let has_lines =
            |lab: &Lab| lab.session().commands().iter().any(|it| it.1.sentence().is_some());
        self.presenter.is_none() && self.lab.is_some_and(has_lines)
    }

    /// Returns why a command does not work on the screen in front, or `None` if it does.
    pub(crate) fn refusal(&self, command: Command) -> Option<&'static str> {
        let front = self.front;
        if front.scope() == Scope::Lab {
            return command.unavailable_reason(self);
        }
        let is_offered = || {
            command.is_contextual() || self.offers().iter().any(|it| it.commands.contains(&command))
        };
        let works = command.applies_in(front.scope()) && (command.is_global() || is_offered());
        (!works).then_some(NOT_HERE)
    }

    /// Returns why Enter has nothing to open, or `None` if it has something.
    fn nothing_to_open(&self) -> Option<&'static str> {
        let lab = self.lab.filter(|_| self.open_screen == OpenScreen::Lab)?;
        let picks_events = matches!(lab.focus, Pane::Events | Pane::Chain | Pane::Timeline);
        (picks_events && lab.event.is_none())
            .then_some("Select an event with the arrow keys first.")
    }
}
