//! Defines each command once: its names, keys, help, conditions and effect.
//!
//! An effect needs the whole `State`, so the definitions are here, above the screens. The keymap
//! and the screens reach them through the methods of `Command`.
//!
//! A `Definition` starts with `define` and is completed by its builder methods, in the tables of
//! `lab` and `screens`. To learn whether a command works, call `Context::refusal`, which takes the
//! screen in front into account. `Command::unavailable_reason` checks only the definition's
//! conditions.

mod conditions;
mod effects;
pub(crate) mod lab;
pub(crate) mod screens;

use self::conditions::Requirement;
use crate::tui::app::controllers::drive_lesson;
use crate::tui::app::state::State;
use crate::tui::input::command::Group;
use crate::tui::input::command::{CLASSES, Command, Scope};
use crate::tui::input::command_names;
use crate::tui::input::fault_keys;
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
    /// The description in the help and the search.
    pub description: Text,
    /// The section of the lab's reference that describes the command.
    pub group: Group,
    pub scopes: &'static [Scope],
    is_global: bool,
    help: Option<HelpEntry>,
    /// Which kinds of run have the command.
    offered_if: &'static [Requirement],
    /// What the command needs at the moment, such as a fault to heal.
    requires: &'static [Requirement],
    effect: Effect,
}

/// Where the first page of the lab's help lists a key.
#[derive(Clone, Copy, PartialEq, Eq)]
struct HelpEntry {
    heading: Text,
    label: Text,
}

#[derive(Clone, Copy)]
enum Effect {
    /// The screen that offers the command carries it out.
    Screen,
    State(fn(&mut State)),
    StateWithCommand(fn(&mut State, Command)),
    Run(fn(&mut Lab)),
    RunWithMessage(fn(&mut Lab) -> Option<String>),
}

const fn define(
    command: Command,
    id: Text,
    name: Text,
    keys: Keys,
    description: Text,
) -> Definition {
    Definition {
        command,
        id,
        name,
        keys,
        description,
        group: Group::Program,
        scopes: &[Scope::Lab],
        is_global: false,
        help: None,
        offered_if: &[],
        requires: &[],
        effect: Effect::Screen,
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
        Definition { help: Some(HelpEntry { heading, label }), ..self }
    }

    const fn offered_if(self, offered_if: &'static [Requirement]) -> Definition {
        Definition { offered_if, ..self }
    }

    const fn requires(self, requires: &'static [Requirement]) -> Definition {
        Definition { requires, ..self }
    }

    const fn does(self, effect: fn(&mut State)) -> Definition {
        Definition { effect: Effect::State(effect), ..self }
    }

    /// Like `does`, for an effect that related commands share.
    const fn does_with_command(self, effect: fn(&mut State, Command)) -> Definition {
        Definition { effect: Effect::StateWithCommand(effect), ..self }
    }

    /// Like `does`, for an effect on the open run alone.
    const fn changes_run(self, effect: fn(&mut Lab)) -> Definition {
        Definition { effect: Effect::Run(effect), ..self }
    }

    /// Like `changes_run`, for an effect that may have a message for the user.
    const fn tries_on_run(self, effect: fn(&mut Lab) -> Option<String>) -> Definition {
        Definition { effect: Effect::RunWithMessage(effect), ..self }
    }
}

impl Command {
    /// Lists every command that a keymap can bind.
    pub(crate) fn definitions() -> impl Iterator<Item = &'static Definition> {
        lab::LAB.iter().chain(screens::TALK).chain(screens::SCREENS)
    }

    /// Lists the commands that the help and the search offer: all but the second keys.
    pub(crate) fn advertised() -> impl Iterator<Item = &'static Definition> {
        Command::definitions()
            .filter(|definition| definition.command.current() == definition.command)
    }

    /// Finds a command by a name that a keymap file may use.
    pub fn find(name: &str) -> Option<Command> {
        let name = command_names::current_name(name);
        Command::definitions()
            .find(|definition| {
                definition.id == name || command_names::normalise_name(definition.name) == name
            })
            .map(|definition| definition.command)
    }

    /// Returns the definition. A choice from a menu or the search shares the definition of the
    /// command that opens the list.
    pub(crate) fn definition(self) -> &'static Definition {
        let command = match self {
            Command::Class('1'..='9') => self,
            Command::Class(_) | Command::Inject(..) => CLASSES[0],
            Command::Listed(_) | Command::Term(_) | Command::Themed(_) => Command::Palette,
            _ => self,
        };
        Command::definitions()
            .find(|definition| definition.command == command)
            .expect("every command is defined")
    }

    pub(crate) fn applies_in(self, scope: Scope) -> bool {
        self.definition().scopes.contains(&scope)
    }

    /// Returns whether the command acts on a run or a talk, and not on one particular screen.
    pub(crate) fn is_of_lab(self) -> bool {
        let mut definitions = lab::LAB.iter().chain(screens::TALK);
        !self.is_contextual() && definitions.any(|definition| definition.command == self)
    }

    pub(crate) fn is_global(self) -> bool {
        self.definition().is_global
    }

    /// Returns why the command is unavailable on the home screen or with the open run, if it is.
    pub(crate) fn unavailable_reason(self, context: &Context<'_>) -> Option<Text> {
        if let Command::Class(digit) | Command::Inject(digit, _) = self
            && fault_keys::classes(digit).next().is_none()
        {
            return Some("There is no such failure class.");
        }

        let definition = self.definition();
        // The command has no effect of its own, so only an open exercise that offers it can carry
        // it out.
        if matches!(definition.effect, Effect::Screen) {
            let exercise = conditions::exercise(context);
            let is_offered = exercise.is_some_and(|exercise| exercise.offers(self));
            return if is_offered { None } else { Some(NOT_HERE) };
        }

        let mut requirements = definition.offered_if.iter().chain(definition.requires);
        requirements.find_map(|check| check(context).err())
    }

    /// Carries out a command that is available, and that the screen in front has not taken.
    pub(super) fn run(self, state: &mut State) {
        match self.definition().effect {
            Effect::Screen => _ = drive_lesson::perform(state, self),
            Effect::State(effect) => effect(state),
            Effect::StateWithCommand(effect) => effect(state, self),
            Effect::Run(effect) => effects::change_run(state, &|lab| {
                effect(lab);
                None
            }),
            Effect::RunWithMessage(effect) => effects::change_run(state, &effect),
        }
    }
}

impl Context<'_> {
    /// Returns why a command does not work on the screen in front, or `None` if it does.
    pub(crate) fn refusal(&self, command: Command) -> Option<Text> {
        match self.front {
            Front::Manual(lab) if command.is_global() || self.is_offered(command) => {
                let manual_refusal = manual_offers::refusal(lab, command);
                // Manual mode has its own use for Enter, so the lab's conditions do not apply.
                if command == Command::Open {
                    return manual_refusal;
                }
                manual_refusal.or_else(|| command.unavailable_reason(self))
            }
            // Here a command must be bound on the screen, and be either global or listed by the
            // screen.
            Front::Board(_) | Front::Screen(_) | Front::Manual(_) => {
                let works = command.applies_in(self.front.scope())
                    && (command.is_global() || self.is_offered(command));
                if works { None } else { Some(NOT_HERE) }
            }
            // These screens list a command only while it works, so a listed one needs no check.
            Front::Incident(_) | Front::Explanation(_) if self.is_offered(command) => None,
            _ => command.unavailable_reason(self),
        }
    }

    /// Returns whether the screen in front lists the command, or the command is contextual.
    fn is_offered(&self, command: Command) -> bool {
        command.is_contextual()
            || self.offers().iter().any(|offer| offer.commands.contains(&command))
    }

    /// Lists the keys that this kind of run has in the lab, under their headings.
    pub(crate) fn lab_offers(&self) -> [(Text, Vec<Offer>); 4] {
        let offered: Vec<&Definition> = lab::LAB
            .iter()
            .filter(|definition| definition.offered_if.iter().all(|check| check(self).is_ok()))
            .collect();
        lab::HEADINGS.map(|heading| (heading, self.offers_under(heading, &offered)))
    }

    /// Lists the rows under one heading of the help. Neighbours with the same label share a row.
    fn offers_under(&self, heading: Text, definitions: &[&Definition]) -> Vec<Offer> {
        let mut offers = Vec::new();
        for row in definitions.chunk_by(|left, right| left.help == right.help) {
            let first = row[0];
            let Some(help) = first.help.filter(|help| help.heading == heading) else { continue };

            // In a talk, the restart key returns to the talk's current step.
            let returns_to_talk = self.presenter.is_some() && first.command == Command::Again;
            offers.push(Offer {
                commands: row.iter().map(|definition| definition.command).collect(),
                label: if returns_to_talk { "back to the talk" } else { help.label },
                description: first.description,
            });
        }
        offers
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

    #[test]
    fn every_command_is_found_by_its_names() {
        for definition in lab::LAB.iter().chain(screens::TALK) {
            for name in [definition.id, definition.name] {
                assert_eq!(Command::find(name), Some(definition.command), "{name}");
            }
            assert!(definition.description.ends_with('.'), "{}", definition.description);
        }
        for (former, id) in command_names::FORMER_NAMES {
            assert_eq!(Command::find(former).map(|found| found.definition().id), Some(id));
        }
    }

    #[test]
    fn every_fault_class_has_a_command_named_after_it() {
        for class in faultlab_protocols::faults::FAULTS {
            let name = Command::Class(class.digit).definition().name;
            assert!(name.contains(class.title()), "{}", class.name);
        }
    }
}
