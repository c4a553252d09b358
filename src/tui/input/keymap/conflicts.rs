//! Applies a user's key bindings, and decides which command gets a key that is already in use.
//!
//! Keymap files written for earlier releases must keep working, so there are three outcomes:
//!
//! - The user's binding wins if the other command got the key after the first release. A user who
//!   binds `quit` to `d` takes that key from `details`. See `is_displaced`.
//! - A screen keeps the key of its own command, and the user's binding applies elsewhere. If a user
//!   binds `quit` to `x`, that key quits in the lab, but still skips in a lesson. See `yields_to`.
//! - Otherwise the user's binding is rejected with an error, as `run` on `q` is.

use super::key_names::display_name;
use super::parse_file::{BindingOverride, File};
use super::{Binding, DEFAULTS, Keymap, KeysError};
use crate::tui::input::command::{CLASSES, Command, Scope};

/// The commands, besides `CLASSES`, that had their keys in the first release. This list never grows.
#[rustfmt::skip]
const FIRST_DEFAULTS: [Command; 37] = [
    Command::Heal, Command::HealAll, Command::Why, Command::Switches, Command::NewSeed,
    Command::Share, Command::Run, Command::Next, Command::Previous, Command::NextMilestone,
    Command::PreviousMilestone, Command::Slower, Command::Faster, Command::GoTo, Command::Beginning,
    Command::Frontier, Command::SwitchBranch, Command::Open, Command::UP, Command::DOWN,
    Command::LEFT, Command::RIGHT, Command::PAGE_UP, Command::PAGE_DOWN, Command::NextPane,
    Command::PreviousPane, Command::Zoom, Command::Table, Command::Lattice, Command::Help,
    Command::Palette, Command::Theme, Command::Mouse, Command::Motion, Command::Back,
    Command::Suspend, Command::Quit,
];

/// Returns whether a command got its default key after the first release, so that a user's keymap
/// may bind that key to something else.
fn has_later_default(command: Command) -> bool {
    !CLASSES.contains(&command) && !FIRST_DEFAULTS.contains(&command)
}

/// A key in a keymap file that another command already has.
struct Conflict {
    /// The index of the file's entry, and of the key within it.
    change_index: usize,
    key_index: usize,
    /// The command that has the key.
    owner: Command,
}

impl Keymap {
    /// Gives each command in `changes` the listed keys, in place of all its old ones.
    pub(super) fn apply_changes(&mut self, changes: &[BindingOverride]) {
        let new_bindings: Vec<Binding> =
            changes.iter().flat_map(BindingOverride::bindings).collect();
        self.bindings.retain(|binding| {
            is_unchanged(binding.command, changes) && !is_displaced(*binding, &new_bindings)
        });
        self.bindings.extend(new_bindings);
        self.yield_to_screens();
    }

    /// Removes each key from `changes` that another command has, and reports it.
    pub(super) fn reject_conflicts(
        &self,
        changes: &mut Vec<BindingOverride>,
        file: &File<'_>,
        errors: &mut Vec<KeysError>,
    ) {
        // If an action loses all its new keys, it keeps its old ones. Those may conflict too, so
        // search again after each removal.
        while let Some(Conflict { change_index, key_index, owner }) = self.find_conflict(changes) {
            let change = &mut changes[change_index];
            let rejected = change.keys.remove(key_index);
            let message = format!(
                "the key `{}` is bound to `{}` and to `{}`",
                display_name(rejected.key),
                owner.definition().id,
                change.command.definition().id,
            );
            errors.push(file.error_at(rejected.offset, message, "one action per key"));
            if change.keys.is_empty() {
                changes.remove(change_index);
            }
        }
    }

    /// Finds a key that would be bound to two actions if `changes` were applied.
    fn find_conflict(&self, changes: &[BindingOverride]) -> Option<Conflict> {
        // A default added after the first release does not count as a conflict: `apply_changes`
        // drops it.
        let mut taken = self.bindings.clone();
        taken.retain(|binding| {
            is_unchanged(binding.command, changes) && !has_later_default(binding.command)
        });

        for (change_index, change) in changes.iter().enumerate() {
            for (key_index, listed) in change.keys.iter().enumerate() {
                for binding in Binding::in_all_scopes(listed.key, change.command) {
                    if let Some(other) = taken.iter().find(|other| other.conflicts_with(binding)) {
                        return Some(Conflict { change_index, key_index, owner: other.command });
                    }
                    taken.push(binding);
                }
            }
        }
        None
    }

    /// Removes each binding that yields to a screen's own key. An action that is left without a key
    /// on that screen gets its default back.
    fn yield_to_screens(&mut self) {
        let mut removed = Vec::new();
        let all = std::mem::take(&mut self.bindings);
        for binding in &all {
            if all.iter().any(|other| binding.yields_to(*other)) {
                removed.push(*binding);
            } else {
                self.bindings.push(*binding);
            }
        }
        for binding in removed {
            self.restore_defaults_if_unbound(binding.command, binding.scope);
        }
    }

    /// If a command has no key in `scope`, gives it those of its default keys that are free.
    fn restore_defaults_if_unbound(&mut self, command: Command, scope: Scope) {
        let is_for_command =
            |binding: &Binding| binding.command == command && binding.scope == scope;
        if self.bindings.iter().any(is_for_command) {
            return;
        }
        for default in DEFAULTS.iter().copied().filter(is_for_command) {
            if !self.bindings.iter().any(|taken| taken.conflicts_with(default)) {
                self.bindings.push(default);
            }
        }
    }
}

impl BindingOverride {
    fn bindings(&self) -> impl Iterator<Item = Binding> {
        self.keys.iter().flat_map(|listed| Binding::in_all_scopes(listed.key, self.command))
    }
}

impl Binding {
    fn is_default(self) -> bool {
        DEFAULTS.contains(&self)
    }

    /// Returns whether two bindings use the same key in the same scope.
    fn shares_key_with(self, other: Binding) -> bool {
        self.key == other.key && self.scope == other.scope
    }

    /// Returns whether two bindings share a key, and no rule says which of them gets it.
    fn conflicts_with(self, other: Binding) -> bool {
        if !self.shares_key_with(other) {
            return false;
        }
        // The defaults may share a key on purpose, as `l` does for the logs and for moving right,
        // and a user may copy them.
        let is_intended = self != other && self.is_default() && other.is_default();
        if is_intended {
            return false;
        }
        let one_yields = self.yields_to(other) || other.yields_to(self);
        !one_yields
    }

    /// Returns whether this is a user's key for one of the lab's actions, and must leave the key to
    /// `other`, which is a screen's own default.
    ///
    /// Earlier releases had fixed keys on those screens. A keymap file written for one of them was
    /// not meant to replace those keys.
    fn yields_to(self, other: Binding) -> bool {
        // Do the cheap check first, because this is called for every pair of bindings.
        if !self.shares_key_with(other) {
            return false;
        }
        let screen_has_priority = match other.scope {
            // These screens show a run, so the user's lab keys always apply on them.
            Scope::Lab | Scope::Manual | Scope::Talk => false,
            // A lesson of any format sees a key first.
            Scope::Exercise | Scope::Course => true,
            // Other screens keep their key, unless the user's command is global, such as Quit.
            _ => !self.command.applies_everywhere(),
        };
        screen_has_priority && self.is_users_lab_key() && other.is_screens_own_default()
    }

    fn is_users_lab_key(self) -> bool {
        self.command.is_of_lab() && !self.is_default()
    }

    /// Returns whether this is the default key of a command that belongs to particular screens,
    /// such as Ping, and not of a lab action or a common command.
    fn is_screens_own_default(self) -> bool {
        let is_shared = self.command.is_of_lab() || self.command.is_contextual();
        !is_shared && self.is_default()
    }
}

/// Returns whether an existing binding must give up its key to one of a user's `new_bindings`.
///
/// Some defaults were added after users wrote their keymaps. If the user's file binds the same key
/// as one of these, the default is dropped on the screens where both apply.
fn is_displaced(existing: Binding, new_bindings: &[Binding]) -> bool {
    if !has_later_default(existing.command) {
        return false;
    }
    new_bindings.iter().any(|new| {
        // The lab's keys work in a task too, so the key that skips the task must not hide one.
        let would_hide_lab_key = existing.command == Command::SkipTask
            && new.scope == Scope::Lab
            && new.key == existing.key
            && !new.is_default();
        new.conflicts_with(existing) || would_hide_lab_key
    })
}

/// Returns whether a command's bindings are unaffected by `changes`.
fn is_unchanged(command: Command, changes: &[BindingOverride]) -> bool {
    changes.iter().all(|change| change.command != command)
}
