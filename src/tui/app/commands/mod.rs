//! Defines each command once: its names, keys, help, conditions and effect.
//!
//! An effect needs the whole `State`, so the definitions are here, above the screens. The keymap
//! and the screens reach them through the methods of `Command`.
//!
//! A `Definition` starts with `define` and is completed by its builder methods, in the tables of
//! `lab` and `screens`. To learn whether a command works, call `Context::refusal`, which takes the
//! screen into account. `Command::unavailable_reason` checks only the definition's
//! conditions.

mod common_keys;
mod conditions;
pub(super) mod effects;
pub(super) mod fix;
pub(crate) mod lab;
mod prompts;
pub(super) mod restart;
pub(crate) mod screens;

use std::mem;

use self::conditions::Requirement;
use super::keys;
use crate::tui::input::command::{CLASSES, Command, Group, Scope, TalkAction};
use crate::tui::input::{command_names, fault_keys};
use crate::tui::lab::Lab;
use crate::tui::screen::common_keys::is_common;
use crate::tui::screen::{Context, NOT_HERE, Offer, State};

type Text = &'static str;
type Keys = &'static [&'static str];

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
            Command::Talk(TalkAction::Count(_) | TalkAction::Remind) => {
                Command::Talk(TalkAction::Next)
            }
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
            let is_offered = exercise.is_some_and(|exercise| exercise.offers_command(self));
            return if is_offered { None } else { Some(NOT_HERE) };
        }

        let mut requirements = definition.offered_if.iter().chain(definition.requires);
        requirements.find_map(|check| check(context).err())
    }

    /// Runs a command that the top screen has not taken, or tells the user why it is unavailable.
    pub(super) fn run_or_refuse(self, state: &mut State) {
        // The lab's commands do not work from a screen that has keys of its own.
        let has_keys_of_lab = matches!(state.stack.top().scope(), Scope::Lab | Scope::Manual);
        if matches!(self, Command::Typed(_))
            || !(has_keys_of_lab || self.is_global() || is_common(self))
        {
            return keys::refuse(state);
        }

        // Pressing the heal key twice heals all faults.
        let is_heal = self == Command::Heal;
        let was_heal =
            state.lab_mut().is_some_and(|lab| mem::replace(&mut lab.healed_just_now, is_heal));
        let is_second_heal = is_heal && was_heal;

        let refusal = self.unavailable_reason(&state.context());
        // Just after leaving a slide, the key of manual mode is refused once, because the speaker may
        // mean to start a clock that is running already. Let the next press through.
        if self == Command::Manual
            && let Some(lab) = state.lab_mut()
        {
            lab.stop_expecting_start_key();
        }

        match refusal {
            // The first press has left no fault, which is a success.
            Some(_) if is_second_heal => {
                state.show_toast(effects::all_healed_message(&state.context()));
            }
            Some(reason) if self == Command::Remedy => fix::refuse(state, reason),
            Some(reason) => state.show_toast(reason),
            None if is_second_heal => Command::HealAll.run(state),
            None => self.run(state),
        }
    }

    fn run(self, state: &mut State) {
        match self.definition().effect {
            Effect::Screen => {}
            Effect::State(effect) => effect(state),
            Effect::StateWithCommand(effect) => effect(state, self),
            Effect::Run(effect) => effects::change_run(state, &|lab, _| {
                effect(lab);
                None
            }),
            Effect::RunWithMessage(effect) => effects::change_run(state, &|lab, _| effect(lab)),
        }
    }
}

impl Context<'_> {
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
            let returns_to_talk = self.is_presenting() && first.command == Command::Again;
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
