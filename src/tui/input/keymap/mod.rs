//! The keymap, which binds keys to commands.
//!
//! A `Scope` is a set of screens that share their keys. A key has one meaning in each scope, so `p`
//! can pause a run in the lab, the main screen, and also ping a node in the on-call game.
//!
//! A user's keymap file overrides the default keys. `parse_file` parses its text, and `conflicts`
//! decides who gets a key that is already in use. `key_names` parses and formats keys. Performing
//! commands and reading the file from disk happen elsewhere.

mod conflicts;
mod hints;
mod key_names;
mod parse_file;

use std::fmt;
use std::sync::LazyLock;

use key_names::{display_name, normalize};
use parse_file::File;

use super::command::{Command, Scope, TalkAction};
use super::{Code, Key, Modifiers};

pub(crate) use hints::Hints;
pub use key_names::parse;

/// Maximum size of a keymap file: many times what it takes to bind every action.
pub(crate) const KEYMAP_MAX_BYTES: usize = 64 * 1024;

/// The click ID of the first binding.
///
/// Each frame records its clickable areas in `Drawn::rows`, with an ID for each. The ID of a list
/// row is its index. The ID of a key hint is this offset plus the index of its binding, so the two
/// cannot collide.
const FIRST_CLICK_ID: usize = 1 << 24;

static DEFAULTS: LazyLock<Vec<Binding>> = LazyLock::new(|| {
    let mut bindings = Vec::new();
    for definition in Command::definitions() {
        for key in definition.keys.iter().filter_map(|name| parse(name)) {
            bindings.extend(Binding::in_all_scopes(key, definition.command));
        }
    }
    bindings
});

/// A set of key bindings.
#[derive(Clone, Debug)]
pub struct Keymap {
    bindings: Vec<Binding>,
    /// Index in `DIGIT_ROWS` of the keyboard layout that last matched a key press. This layout is
    /// tried first, because layouts disagree: `é` is on the 2 key in French and on the 0 key in
    /// Czech.
    digit_layout: usize,
    /// Whether arrow keys are named in words, for a screen that shows only ASCII.
    pub(crate) spells_arrows: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Binding {
    key: Key,
    command: Command,
    scope: Scope,
}

/// An error in a keymap file, with its position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeysError {
    /// Name of the keymap file that contains the error.
    pub(crate) file: String,
    /// Line of the error in the keymap file, starting at 1.
    pub(crate) line: usize,
    /// Column of the error in the keymap file, in characters, starting at 1.
    pub(crate) column: usize,
    /// The error message, including the offending text.
    pub message: String,
    /// A description of what the keymap file should have contained at this position.
    pub(crate) expected: String,
}

impl fmt::Display for KeysError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let KeysError { file, line, column, message, expected } = self;
        write!(f, "{file}:{line}:{column}: {message}; expected {expected}")
    }
}

impl std::error::Error for KeysError {}

impl Default for Keymap {
    fn default() -> Keymap {
        Keymap { bindings: DEFAULTS.clone(), digit_layout: 0, spells_arrows: false }
    }
}

impl Keymap {
    /// Applies the valid bindings in a file and returns errors for the rest. An action whose listed
    /// keys are all invalid keeps its current keys.
    pub fn apply_file(&mut self, file: &str, text: &str) -> Vec<KeysError> {
        // Some editors begin a file with a byte order mark.
        let file = File { name: file, text: text.trim_start_matches('\u{feff}') };
        let mut errors = Vec::new();
        let mut changes = file.changes(&mut errors);
        self.reject_conflicts(&mut changes, &file, &mut errors);
        self.apply_changes(&changes);
        errors
    }

    /// Returns the command that a key has in the lab.
    pub fn lab_command(&self, key: impl Into<Key>) -> Option<Command> {
        self.command(Scope::Lab, key.into())
    }

    /// Returns the one command that a key triggers in `scope`. This is the usual lookup.
    /// `dialog_command` adds a fallback for Enter and Esc, and `commands` lists every candidate.
    pub(crate) fn command(&self, scope: Scope, key: Key) -> Option<Command> {
        let mut command = self.most_specific_command(scope, key);
        // Only the lab distinguishes keys such as Shift-Tab from the plain ones.
        let ignores_modifiers = scope != Scope::Lab && !matches!(key.code, Code::Char(_));
        if command.is_none() && ignores_modifiers {
            command = self.most_specific_command(scope, key.code.into());
        }
        command.map(Command::current)
    }

    /// Of a key's commands, returns the one that applies on the fewest screens. A screen's own
    /// command thereby hides one that all screens share.
    fn most_specific_command(&self, scope: Scope, key: Key) -> Option<Command> {
        self.commands(scope, key).min_by_key(|command| command.definition().scopes.len())
    }

    /// Like `command`, but Enter and Esc keep their usual meaning if they have no other, because
    /// the text of dialogs and lessons names them.
    pub(crate) fn dialog_command(&self, scope: Scope, key: Key) -> Option<Command> {
        self.command(scope, key).or(match key.code {
            Code::Enter => Some(Command::Open),
            Code::Esc => Some(Command::Back),
            _ => None,
        })
    }

    /// Returns what a key means in a text field. F1 opens the help there, but `?` is typed.
    pub(crate) fn text_command(&self, key: Key) -> Command {
        let is_help = !matches!(key.code, Code::Char(_))
            && self.command(Scope::Lab, key) == Some(Command::Help);
        if is_help { Command::Help } else { Command::Typed(key) }
    }

    /// Lists the commands that a key has in `scope`.
    pub(crate) fn commands(&self, scope: Scope, key: Key) -> impl Iterator<Item = Command> {
        self.bound_to(key)
            .filter(move |binding| binding.scope == scope)
            .map(|binding| binding.command)
    }

    /// Returns the talk action bound to a key. Shift is ignored on keys other than characters
    /// unless the combination has its own binding, because some remotes send Shift-F5 for F5.
    pub(crate) fn talk_action(&self, key: impl Into<Key>) -> Option<TalkAction> {
        let key = normalize(key.into());
        let unshifted = Key { modifiers: key.modifiers.without_shift(), ..key };
        let mut bindings = self.bound_to(key).chain(self.bound_to(unshifted));
        bindings.find_map(|binding| match binding.command {
            Command::Talk(action) => Some(action),
            _ => None,
        })
    }

    /// Returns whether a key is bound to a command on any screen.
    pub(crate) fn is_bound(&self, key: impl Into<Key>) -> bool {
        self.bound_to(key.into()).next().is_some()
    }

    fn bound_to(&self, key: Key) -> impl Iterator<Item = &Binding> {
        let key = normalize(key);
        self.bindings.iter().filter(move |binding| binding.key == key)
    }

    /// Turns Ctrl-h into Backspace, and Ctrl-Alt with a character into that character, because
    /// some terminals report those keys this way. A combination that is bound is left as it is.
    pub(crate) fn undo_terminal_quirks(&self, key: Key) -> Key {
        if self.is_bound(key) {
            return key;
        }
        match (key.code, key.modifiers) {
            (Code::Char('h'), Modifiers::CONTROL) => Code::Backspace.into(),
            // Windows reports AltGr as Ctrl plus Alt. Many layouts need it for characters such as
            // `[`.
            (Code::Char(_), Modifiers { control: true, alt: true, .. }) => key.code.into(),
            _ => key,
        }
    }

    /// Returns the digit on the same physical key as the character `written`, such as `2` for `é`
    /// on a French keyboard.
    pub(crate) fn digit(&mut self, written: char) -> Option<char> {
        key_names::digit(written, &mut self.digit_layout)
    }

    /// Returns the display name of a command's first key, or an empty string if it is unbound.
    pub(crate) fn key(&self, command: Command) -> String {
        self.in_lab().name(command)
    }

    pub(crate) const fn hints(&self, scope: Scope) -> Hints<'_> {
        Hints { keymap: self, scope }
    }

    pub(crate) const fn in_lab(&self) -> Hints<'_> {
        self.hints(Scope::Lab)
    }

    /// Returns the click ID of the key with this name. See `FIRST_CLICK_ID`.
    pub(crate) fn click_id_of(&self, name: &str) -> Option<usize> {
        let key = parse(name)?;
        Some(FIRST_CLICK_ID + self.bindings.iter().position(|binding| binding.key == key)?)
    }

    /// Returns the key that has this click ID.
    pub(crate) fn key_with_click_id(&self, click_id: usize) -> Option<Key> {
        self.bindings.get(click_id.checked_sub(FIRST_CLICK_ID)?).map(|binding| binding.key)
    }

    fn display(&self, key: Key) -> String {
        let name = display_name(key);
        if self.spells_arrows { key_names::spell_arrow(name) } else { name }
    }

    /// Returns the first key of a talk action for a key hint, or an empty string if it is unbound.
    pub(crate) fn talk_key(&self, action: TalkAction) -> String {
        let command = Command::Talk(action);
        let Some(binding) = self.bindings.iter().find(|binding| binding.command == command) else {
            return String::new();
        };
        match (binding.key.code, binding.key.modifiers) {
            (Code::PageDown, Modifiers::NONE) => "PgDn".to_owned(),
            (Code::PageUp, Modifiers::NONE) => "PgUp".to_owned(),
            _ => self.display(binding.key),
        }
    }
}

impl Binding {
    /// Binds a key to a command in each scope where the command applies.
    fn in_all_scopes(key: Key, command: Command) -> impl Iterator<Item = Binding> {
        command.definition().scopes.iter().map(move |&scope| Binding { key, command, scope })
    }
}

#[cfg(test)]
mod tests {
    use super::key_names::parse;
    use super::*;

    impl Keymap {
        pub(crate) fn change(&mut self, file: &str, text: &str) -> Result<(), KeysError> {
            self.apply_file(file, text).into_iter().next().map_or(Ok(()), Err)
        }

        pub(crate) fn keys(&self, command: Command) -> Vec<String> {
            self.in_lab().names(command).collect()
        }
    }

    #[test]
    fn a_stored_keymap_may_use_keys_that_later_got_a_default() {
        let text = r#"{ "faster": [">"], "slower": ["<"], "run": ["P"] }"#;
        assert!(Keymap::default().change("my.ron", text).is_ok());
    }

    #[test]
    fn the_defaults_share_only_the_intended_keys_and_can_be_copied() {
        // The manual shows this file, so it must have every default.
        let mut copied = Keymap { bindings: Vec::new(), ..Keymap::default() };
        assert_eq!(copied.apply_file("keys.ron", include_str!("../../../../assets/keys.ron")), []);
        assert_eq!(DEFAULTS.iter().find(|it| !copied.bindings.contains(it)), None);
        assert_eq!(copied.bindings.len(), DEFAULTS.len());
        let id = |command: Command| command.definition().id;
        let mut shared = Vec::new();
        for (index, one) in DEFAULTS.iter().enumerate() {
            let rivals =
                DEFAULTS[..index].iter().filter(|it| (it.key, it.scope) == (one.key, one.scope));
            shared.extend(rivals.map(|rival| (id(rival.command), id(one.command))));
        }
        shared.dedup();
        // A lesson offers the incident only on its last page, which has no hint. The same goes for
        // its practice, and that page has nothing to replay.
        let lesson = [("run", "practise"), ("hint", "open-incident")];
        let right = ["class-lesson", "logs", "open-in-lab"].map(|own| ("right", own));
        let former = [("step-back", "undo"), ("lab", "free-play")];
        assert_eq!(shared, [&former, &right[2..], &lesson, &right[..2]].concat());
    }

    #[test]
    fn a_users_key_displaces_a_default_only_on_the_screens_where_both_apply() {
        let mut keymap = Keymap::default();
        keymap
            .change("my.ron", r#"{ "quit": ["x"], "why": ["e"], "details": ["i"] }"#)
            .expect("sound");
        let on_call = |c| keymap.command(Scope::OnCall, Code::Char(c).into());
        assert_eq!(on_call('x'), Some(Command::Quit));
        assert_eq!(on_call('e'), Some(Command::PingFromPeers));
        assert_eq!(on_call('i'), Some(Command::Hint));
        assert_eq!(on_call('d'), Some(Command::Details));
        assert_eq!(keymap.command(Scope::Design, Code::Char('i').into()), Some(Command::Hint));
        let hint = |scope| keymap.hints(scope).name(Command::Hint);
        assert_eq!([Scope::OnCall, Scope::Design, Scope::Exercise].map(hint), ["i", "i", "i"]);
        let error = Keymap::default().change("my.ron", r#"{ "ping": ["q"] }"#).expect_err("taken");
        assert!(error.message.contains("`quit`"), "{error}");
    }

    #[test]
    #[ignore = "slow"]
    fn no_key_for_a_lab_action_hides_a_key_of_a_lesson() {
        let of_lessons =
            DEFAULTS.iter().filter(|it| matches!(it.scope, Scope::Exercise | Scope::Course));
        // This key is newer than users' keymaps, so there it is the one that gives way.
        let of_lessons = of_lessons.filter(|it| it.command != Command::SkipTask);
        for default in
            of_lessons.filter(|it| !it.command.applies_everywhere() && !it.command.is_of_lab())
        {
            let key = display_name(default.key).to_lowercase();
            for action in ["run", "crash-stop", "taxonomy", "quit", "why"] {
                let mut keymap = Keymap::default();
                keymap.apply_file("my.ron", &format!("{{ {action:?}: [{key:?}] }}"));
                let mut commands = keymap.commands(default.scope, default.key);
                assert!(commands.any(|it| it == default.command), "{action} on {key}");
            }
        }
    }

    #[test]
    fn a_key_that_gives_way_in_a_lesson_still_works_in_the_lab() {
        let mut keymap = Keymap::default();
        keymap
            .change("my.ron", r#"{ "run": ["space", "g"], "go-to": [], "quit": ["x"] }"#)
            .expect("sound");
        let command = |scope, c| keymap.command(scope, Code::Char(c).into());
        assert_eq!(command(Scope::Lab, 'g'), Some(Command::Run));
        assert_eq!(command(Scope::Course, 'g'), Some(Command::Glossary));
        assert_eq!(command(Scope::Course, 'x'), Some(Command::Skip));
        assert_eq!(command(Scope::Course, 'q'), Some(Command::Quit));
        assert_eq!(command(Scope::Lab, 'q'), None);

        keymap = Keymap::default();
        keymap
            .change("my.ron", r#"{ "run": ["g"], "go-to": [], "glossary": ["G"] }"#)
            .expect("sound");
        assert_eq!(keymap.command(Scope::Course, Code::Char('g').into()), Some(Command::Run));
    }

    #[test]
    fn a_stored_keymap_keeps_the_keys_that_the_common_commands_now_have() {
        let mut keymap = Keymap::default();
        let text = r#"{ "run": ["G"], "why": ["F"], "back": ["backspace"], "glossary": ["w"] }"#;
        assert_eq!(keymap.apply_file("my.ron", text), []);
        let command = |scope, key| keymap.command(scope, parse(key).expect("a key"));
        for scope in [Scope::Lab, Scope::Course, Scope::Taxonomy] {
            assert_eq!(command(scope, "G"), Some(Command::Run));
        }
        assert_eq!(command(Scope::Lab, "F"), Some(Command::Why));
        assert_eq!(command(Scope::Lab, "backspace"), Some(Command::Back));
        assert_eq!(command(Scope::Course, "backspace"), Some(Command::StepBack));
        assert_eq!(command(Scope::Course, "w"), Some(Command::Glossary));
        assert_eq!(keymap.hints(Scope::Course).name(Command::Glossary), "w");
    }

    #[test]
    fn a_rejected_key_displaces_nothing() {
        for text in [r#"{ "run": ["space", "g"] }"#, r#"{ "quit": ["q", "s"] }"#] {
            let mut keymap = Keymap::default();
            assert_eq!(keymap.apply_file("my.ron", text).len(), 1, "{text}");
            let own = DEFAULTS.iter().filter(|it| !it.command.is_of_lab());
            assert!(own.into_iter().all(|it| keymap.bindings.contains(it)), "{text}");
        }
    }

    #[test]
    fn default_keymap_is_valid_and_has_the_documented_keys() {
        let keymap = Keymap::default();
        let ask = |text: &str| keymap.lab_command(parse(text).expect("a key"));
        assert_eq!(ask("space"), Some(Command::Run));
        assert_eq!(ask("p"), Some(Command::Run));
        assert_eq!(ask("ctrl-p"), Some(Command::Palette));
        assert_eq!(ask("-"), Some(Command::Slower));
        assert_eq!(ask("f1"), Some(Command::Help));
        for digit in '1'..='9' {
            assert_eq!(ask(&digit.to_string()), Some(Command::Class(digit)));
        }
        let unbound = Command::definitions().filter(|it| it.keys.is_empty());
        let free: Vec<_> = unbound.map(|it| it.id).collect();
        assert_eq!(free, ["heal-all", "switch-branch", "new-seed", "theme", "mouse", "motion"]);
    }

    #[test]
    fn shift_is_the_same_from_every_terminal() {
        let keymap = Keymap::default();
        for modifiers in [Modifiers::NONE, Modifiers::SHIFT] {
            assert_eq!(
                keymap.lab_command(Key { code: Code::Char('?'), modifiers }),
                Some(Command::Help)
            );
        }
        let back = Key { code: Code::Tab, modifiers: Modifiers::SHIFT };
        assert_eq!(keymap.lab_command(back), Some(Command::PreviousPane));
        let shouted = Key { code: Code::Char('q'), modifiers: Modifiers::SHIFT };
        assert_eq!(keymap.lab_command(shouted), None);
    }

    #[test]
    fn a_file_changes_what_it_names_and_nothing_else() {
        let mut keymap = Keymap::default();
        keymap.change("my.ron", "{ \"run\": [\"r\", \"é\"], \"why\": [] }").expect("sound");
        assert_eq!(keymap.keys(Command::Run), ["r", "é"]);
        assert!(keymap.keys(Command::Why).is_empty());
        assert_eq!(keymap.keys(Command::Quit), ["q"]);
    }

    #[test]
    fn errors_include_their_position() {
        let table = [
            ("{ \"run\": 5 }", 1, "", "a map such as"),
            ("{\n  \"rum\": [\"r\"],\n}", 2, "`rum` is not an action", "the name of an action"),
            ("{ \"run\": [\"bogus\"] }", 1, "`bogus` is not a key", "a key such as"),
            ("{ \"run\": [\"\"] }", 1, "`` is not a key", "a key such as"),
            ("{\n\n \"run\": [\"q\"] }", 3, "to `quit` and to `run`", "one action per key"),
            ("{ \"run\": [\"r\", \"r\"] }", 1, "to `run` and to `run`", "one action per key"),
            ("{ \"run\": [\"ctrl-c\"] }", 1, "`ctrl-c` always quits", "another key"),
            ("{ \"run\": [\"r\"], \"run\": [\"s\"] }", 1, "`run` is named twice", "each action"),
            ("{ \"run\": [\"a-b\"] }", 1, "`a-b` is not a key", "a key such as"),
        ];
        for (text, line, message, expected) in table {
            let error = Keymap::default().change("my.ron", text).expect_err(text);
            assert_eq!((error.file.as_str(), error.line), ("my.ron", line), "{error}");
            assert!(error.message.contains(message), "{error}");
            assert!(error.expected.contains(expected), "{error}");
        }
    }
}
