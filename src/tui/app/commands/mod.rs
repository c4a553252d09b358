//! Defines each command once: its names, keys, help, conditions and effect.
//!
//! An effect needs the whole `State`, so the definitions are here, above the screens. The keymap and
//! the screens reach them through the methods of `Command`.

mod conditions;
mod effects;
pub(crate) mod lab;
pub(crate) mod screens;

use self::conditions::Requirement;
use crate::tui::app::controllers::drive_lesson;
use crate::tui::app::state::State;
use crate::tui::input::action;
use crate::tui::input::action::{Action, Group};
use crate::tui::input::command::{CLASSES, Command, Scope};
use crate::tui::lab::Lab;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::screen::Offer;
use crate::tui::screen_context::{Context, manual_offers};

type Text = &'static str;
type Keys = &'static [&'static str];

const NOT_HERE: Text = "This does not work on this screen.";

pub(crate) struct Definition {
    pub command: Command,
    /// The name in a keymap file.
    pub id: Text,
    /// The display name, which a keymap file may use too.
    pub name: Text,
    /// The default keys.
    pub keys: Keys,
    pub says: Text,
    /// The section of the lab's reference that describes the command.
    pub group: Group,
    pub scopes: &'static [Scope],
    is_global: bool,
    help: Option<(Text, Text)>,
    only: &'static [Requirement],
    when: &'static [Requirement],
    effect: Handler,
}

#[derive(Clone, Copy)]
enum Handler {
    OfScreen,
    State(fn(&mut State)),
    StateWith(fn(&mut State, Command)),
    Run(fn(&mut Lab)),
    RunOrSay(fn(&mut Lab) -> Option<String>),
}

const fn define(command: Command, id: Text, name: Text, keys: Keys, says: Text) -> Definition {
    Definition {
        command,
        id,
        name,
        keys,
        says,
        group: Group::Program,
        scopes: &[Scope::Lab],
        is_global: false,
        help: None,
        only: &[],
        when: &[],
        effect: Handler::OfScreen,
    }
}

impl Definition {
    const fn group(self, group: Group) -> Definition {
        Definition { group, ..self }
    }

    /// Binds the keys on these screens, and not only in the lab.
    const fn on(self, scopes: &'static [Scope]) -> Definition {
        Definition { scopes, ..self }
    }

    /// Lets the command work on a screen that does not handle it.
    const fn global(self) -> Definition {
        Definition { is_global: true, ..self }
    }

    /// Lists the key on the first page of the lab's help. Neighbours with one label share a row.
    const fn help(self, heading: Text, label: Text) -> Definition {
        Definition { help: Some((heading, label)), ..self }
    }

    /// Says which kinds of run have the command.
    const fn only(self, only: &'static [Requirement]) -> Definition {
        Definition { only, ..self }
    }

    /// Says what the command needs at the moment, such as a fault to heal.
    const fn when(self, when: &'static [Requirement]) -> Definition {
        Definition { when, ..self }
    }

    const fn does(self, effect: fn(&mut State)) -> Definition {
        Definition { effect: Handler::State(effect), ..self }
    }

    /// Like `does`, for an effect that related commands share.
    const fn takes(self, effect: fn(&mut State, Command)) -> Definition {
        Definition { effect: Handler::StateWith(effect), ..self }
    }

    /// Like `does`, for an effect on the open run alone.
    const fn changes(self, effect: fn(&mut Lab)) -> Definition {
        Definition { effect: Handler::Run(effect), ..self }
    }

    /// Like `changes`, for an effect that may have a message for the user.
    const fn tries(self, effect: fn(&mut Lab) -> Option<String>) -> Definition {
        Definition { effect: Handler::RunOrSay(effect), ..self }
    }
}

impl Command {
    /// Lists every command that a keymap can bind.
    pub fn definitions() -> impl Iterator<Item = &'static Definition> {
        lab::LAB.iter().chain(screens::TALK).chain(screens::SCREENS)
    }

    /// Lists the commands that the help and the search offer.
    pub fn advertised() -> impl Iterator<Item = &'static Definition> {
        Command::definitions().filter(|it| it.command.current() == it.command)
    }

    /// Finds a command by a name that a keymap file may use.
    pub fn find(name: &str) -> Option<Command> {
        let name = action::current_name(name);
        Some(
            Command::definitions()
                .find(|it| it.id == name || action::plain(it.name) == name)?
                .command,
        )
    }

    /// Returns the definition. A choice from a menu or the search has that of the key that lists it.
    pub fn definition(self) -> &'static Definition {
        let command = match self {
            Command::Action(Action::Class('1'..='9')) => self,
            Command::Action(Action::Class(_) | Action::Inject(..)) => CLASSES[0],
            Command::Action(Action::Listed(_) | Action::Term(_) | Action::Themed(_)) => {
                Command::PALETTE
            }
            _ => self,
        };
        Command::definitions().find(|it| it.command == command).expect("every command is defined")
    }

    pub fn applies_in(self, scope: Scope) -> bool {
        self.definition().scopes.contains(&scope)
    }

    pub fn is_global(self) -> bool {
        self.definition().is_global
    }

    /// Returns why the command is unavailable on the home screen or with the open run, if it is.
    pub fn unavailable_reason(self, context: &Context<'_>) -> Option<Text> {
        let Definition { only, when, effect, .. } = self.definition();
        match (self, effect) {
            (Command::Action(Action::Class(digit) | Action::Inject(digit, _)), _)
                if action::classes(digit).next().is_none() =>
            {
                Some("There is no such failure class.")
            }
            (_, Handler::OfScreen) => {
                conditions::lesson(context).is_none_or(|it| !it.offers(self)).then_some(NOT_HERE)
            }
            _ => only.iter().chain(*when).find_map(|holds| holds(context).err()),
        }
    }

    /// Carries out a command that is available, and that the screen in front has not taken.
    pub(super) fn run(self, state: &mut State) {
        match self.definition().effect {
            Handler::OfScreen => _ = drive_lesson::perform(state, self),
            Handler::State(effect) => effect(state),
            Handler::StateWith(effect) => effect(state, self),
            Handler::Run(effect) => effects::change_run(state, &|lab| {
                effect(lab);
                None
            }),
            Handler::RunOrSay(effect) => effects::change_run(state, &effect),
        }
    }
}

impl Context<'_> {
    /// Returns why a command does not work on the screen in front, or `None` if it does.
    pub fn refusal(&self, command: Command) -> Option<Text> {
        let is_offered = || {
            command.is_contextual() || self.offers().iter().any(|it| it.commands.contains(&command))
        };
        match self.front {
            Front::Manual(lab) if command.is_global() || is_offered() => {
                let usual =
                    || command.unavailable_reason(self).filter(|_| command != Command::OPEN);
                manual_offers::refusal(lab, command).or_else(usual)
            }
            Front::Board(_) | Front::Screen(_) | Front::Manual(_) => {
                let works =
                    command.applies_in(self.front.scope()) && (command.is_global() || is_offered());
                (!works).then_some(NOT_HERE)
            }
            // These list only what they have a use for.
            Front::Incident(_) | Front::Explanation(_) if is_offered() => None,
            _ => command.unavailable_reason(self),
        }
    }

    /// Lists the keys that this kind of run has in the lab, under their headings.
    pub fn lab_offers(&self) -> [(Text, Vec<Offer>); 4] {
        let all: Vec<_> =
            lab::LAB.iter().filter(|it| it.only.iter().all(|holds| holds(self).is_ok())).collect();
        lab::HEADINGS.map(|heading| {
            let offers = all.chunk_by(|a, b| a.help == b.help).filter_map(|related| {
                let (_, label) = related[0].help.filter(|it| it.0 == heading)?;
                let returns_to_talk =
                    self.presenter.is_some() && related[0].command == Action::Again.into();
                let label = if returns_to_talk { "back to the talk" } else { label };
                let commands = related.iter().map(|it| it.command).collect();
                Some(Offer { commands, label, says: related[0].says })
            });
            (heading, offers.collect())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_finds_its_own_command() {
        for definition in Command::definitions() {
            for name in [definition.id, definition.name] {
                assert_eq!(Command::find(name), Some(definition.command), "{name}");
            }
            assert_eq!(definition.command.definition().id, definition.id);
        }
    }
}
