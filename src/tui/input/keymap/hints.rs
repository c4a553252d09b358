//! Names the keys of commands, for the hints on one screen.

use super::Keymap;
use super::key_names::{join, spell_arrow};
use crate::tui::input::command::{Command, Scope};

#[derive(Clone, Copy)]
pub(crate) struct Hints<'a> {
    pub(super) keymap: &'a Keymap,
    pub(super) scope: Scope,
}

impl Hints<'_> {
    /// Lists the display names of a command's keys: on this screen, or else on its first.
    pub fn names(self, command: Command) -> impl Iterator<Item = String> {
        let scope = if command.applies_in(self.scope) {
            self.scope
        } else {
            command.definition().scopes[0]
        };
        let here = || self.keymap.bindings.iter().filter(|it| it.scope == scope);
        // The key of a former command is named only if a keymap has left the command no other.
        let has_own = here().any(|it| it.command == command);
        let is_named = move |it: Command| if has_own { it } else { it.current() } == command;
        let bindings = self.keymap.bindings.iter();
        let bindings = bindings.filter(move |it| it.scope == scope && is_named(it.command));
        bindings.map(move |binding| self.keymap.display(binding.key))
    }

    /// Returns the display name of a command's first key, or an empty string if it is unbound.
    pub fn name(self, command: impl Into<Command>) -> String {
        let command = command.into();
        // A frame names dozens of keys, and nearly all are bound on its own screen.
        for binding in &self.keymap.bindings {
            if binding.scope == self.scope && binding.command == command {
                return self.keymap.display(binding.key);
            }
        }
        self.names(command).next().unwrap_or_default()
    }

    /// Names the first keys of related commands in one word: `↑↓`, `1-9` or `PageUp/PageDown`.
    pub fn hint(self, commands: &[Command]) -> String {
        let names = commands.iter().map(|command| self.name(*command));
        join(&names.filter(|name| !name.is_empty()).collect::<Vec<_>>())
    }

    /// Names a command's first key as a keymap file does, such as `enter` or `down`.
    pub fn notation(self, command: Command) -> String {
        let name = spell_arrow(self.name(command));
        let is_word = name.len() > 1 && name.chars().all(|c| c.is_ascii_alphabetic());
        if is_word { name.to_lowercase() } else { name }
    }
}
