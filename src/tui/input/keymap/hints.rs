//! Names the keys of commands, for the hints on one screen.

use super::Keymap;
use super::key_names::{join, spell_arrow};
use crate::tui::input::command::{Command, Scope};

/// A keymap, as seen from one screen.
#[derive(Clone, Copy)]
pub(crate) struct Hints<'a> {
    pub(super) keymap: &'a Keymap,
    pub(super) scope: Scope,
}

impl Hints<'_> {
    /// Lists the display names of a command's keys on this screen. If the command does not apply
    /// here, it lists those on the first screen where it does.
    pub(crate) fn names(self, command: Command) -> impl Iterator<Item = String> {
        let scope = if command.applies_in(self.scope) {
            self.scope
        } else {
            command.definition().scopes[0]
        };
        let in_scope = self.keymap.bindings.iter().filter(move |binding| binding.scope == scope);

        // List the command's own keys. If it has none, list the keys of its aliases from earlier
        // releases. `Command::current` returns the command that an alias refers to.
        let has_own_key = in_scope.clone().any(|binding| binding.command == command);
        let is_listed = move |bound: Command| {
            if has_own_key { bound == command } else { bound.current() == command }
        };
        in_scope
            .filter(move |binding| is_listed(binding.command))
            .map(move |binding| self.keymap.display(binding.key))
    }

    /// Returns the display name of a command's first key, or an empty string if it is unbound.
    pub(crate) fn name(self, command: Command) -> String {
        // A fast path: each frame names dozens of keys, and nearly all are bound on this screen.
        for binding in &self.keymap.bindings {
            if binding.scope == self.scope && binding.command == command {
                return self.keymap.display(binding.key);
            }
        }
        self.names(command).next().unwrap_or_default()
    }

    /// Names the first keys of related commands in one word: `↑↓`, `1-9` or `PageUp/PageDown`.
    pub(crate) fn hint(self, commands: &[Command]) -> String {
        let names = commands.iter().map(|command| self.name(*command));
        join(&names.filter(|name| !name.is_empty()).collect::<Vec<_>>())
    }

    /// Names a command's first key as a keymap file does, such as `enter` or `down`.
    pub(crate) fn notation(self, command: Command) -> String {
        let name = spell_arrow(self.name(command));
        let is_word = name.len() > 1 && name.chars().all(|c| c.is_ascii_alphabetic());
        if is_word { name.to_lowercase() } else { name }
    }
}
