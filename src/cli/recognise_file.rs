//! Recognises keymaps and faultlab's *own files*: its saved state, its output and its built-in data.
//!
//! A file may have been copied, renamed or truncated, and a user may call a scenario `talk.ron`. So
//! the content decides, and a name counts only for a file with too little content to tell.

use std::path::Path;

use super::launch_tui::{KEYMAP_FILE, THEME_FILE};
use super::{configured_web_url, files, progress_file, talk_state};
use crate::lab::parse::FILE_BYTES_MAX;
use crate::lab::parse::encoding::decode_any_size;
use crate::lab::parse::source_map::{Kind, Token, is_quote, skip_value, tokens};
use crate::tui::input::command::Command;
use crate::tui::widgets::theme::THEMES;

/// A scenario, lesson, talk or incident has at least one of these fields.
const AUTHORED_FIELDS: [&str; 8] =
    ["title", "protocol", "nodes", "beats", "steps", "slides", "runs", "cascade"];
/// The fields that identify the output of `--json`, `--trace`, `--history` or `--cast`.
const OUTPUT_FIELDS: [&[&str]; 14] = [
    &["digest", "verdicts"],
    &["seeds", "violations"],
    &["setting", "points"],
    &["default_slo", "fault_start_us"],
    &["parameters", "rows"],
    &["experiment", "rows"],
    &["seeds", "mechanisms"],
    &["arrows", "bounds"],
    &["case", "page_us"],
    &["tolerance", "timers"],
    &["cells"],
    &["at_us", "what"],
    &["at_us", "process"],
    &["width", "height", "idle_time_limit"],
];
/// The JSON of a command that lists things has one of these as its only field.
const LIST_FIELDS: [&str; 7] =
    ["protocols", "scenarios", "lessons", "mechanisms", "experiments", "faults", "terms"];
/// Longer than the name of any theme, and far shorter than a replay token.
const THEME_BYTES_MAX: usize = 32;

/// A kind of file that belongs to faultlab, and holds no work to check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OwnFile {
    Progress,
    ProgressLock,
    TalkPosition,
    TalkCommand,
    Theme,
    WebUrl,
    Output,
    /// A theme, design brief, glossary or list of lab experiments from `assets`.
    BuiltIn,
}

impl OwnFile {
    /// Recognises the file at `path`, whose content is or starts with `bytes`.
    pub fn of(path: &Path, bytes: &[u8]) -> Option<OwnFile> {
        let text = lossy_text(bytes);
        let outline = Outline::of(&text);
        OwnFile::by_content(&text, &outline).or_else(|| {
            let kind = OwnFile::by_name(path)?;
            let fits = !outline.is_authored() && kind.fits(path, &text, &outline);
            fits.then_some(kind)
        })
    }

    /// Recognises a file that still has the name that faultlab gave it. Reads no other file.
    pub fn with_usual_name(path: &Path) -> Option<OwnFile> {
        if OwnFile::by_name(path).is_none() || !path.is_file() {
            return None;
        }
        OwnFile::of(path, &files::read_bytes(path, FILE_BYTES_MAX as u64).ok()?)
    }

    fn by_content(text: &str, outline: &Outline<'_>) -> Option<OwnFile> {
        let is_json = outline.bracket == Some('{');
        let is_position = outline.has(&["talk", "beat"]) || outline.has(&["talk", "stands"]);
        if is_position && !outline.has_any(&AUTHORED_FIELDS) {
            Some(OwnFile::TalkPosition)
        } else if is_json && outline.has(&["version", "lessons"]) {
            Some(OwnFile::Progress)
        } else if is_json && is_output(outline) {
            Some(OwnFile::Output)
        } else if is_built_in(outline) {
            Some(OwnFile::BuiltIn)
        } else if THEMES.iter().any(|(name, _)| *name == text.trim()) {
            Some(OwnFile::Theme)
        } else if configured_web_url::is_only_url(text) {
            Some(OwnFile::WebUrl)
        } else {
            None
        }
    }

    fn by_name(path: &Path) -> Option<OwnFile> {
        let name = path.file_name()?.to_str()?;
        match files::name_before_set_aside(name).unwrap_or(name) {
            progress_file::LOCK => Some(OwnFile::ProgressLock),
            talk_state::STATE_FILE => Some(OwnFile::TalkPosition),
            talk_state::COMMAND_FILE => Some(OwnFile::TalkCommand),
            THEME_FILE => Some(OwnFile::Theme),
            configured_web_url::FILE => Some(OwnFile::WebUrl),
            name if progress_file::is_file_name(name) => Some(OwnFile::Progress),
            _ => None,
        }
    }

    /// Returns whether a file with this kind's name, but unrecognised content, can be of this kind.
    fn fits(self, path: &Path, text: &str, outline: &Outline<'_>) -> bool {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if files::name_before_set_aside(&name).is_some() {
            return true;
        }
        match self {
            OwnFile::ProgressLock | OwnFile::TalkCommand => true,
            OwnFile::Progress => outline.has(&["version"]) || is_in_data_folder(path),
            // Anywhere else, it is more likely to be a broken talk.
            OwnFile::TalkPosition => is_in_data_folder(path),
            OwnFile::Theme => text.trim().len() <= THEME_BYTES_MAX && outline.bracket.is_none(),
            OwnFile::WebUrl => configured_web_url::first_url(text).is_some(),
            OwnFile::Output | OwnFile::BuiltIn => false,
        }
    }

    pub const fn description(self) -> &'static str {
        match self {
            OwnFile::Progress => "faultlab's record of your progress",
            OwnFile::ProgressLock => "faultlab's lock on the progress file",
            OwnFile::TalkPosition => "faultlab's saved position in a talk",
            OwnFile::TalkCommand => "a command from faultlab's speaker notes to a talk",
            OwnFile::Theme => "faultlab's record of your colour theme",
            OwnFile::WebUrl => "the URL of a web build, for `faultlab link`",
            OwnFile::Output => "output that faultlab wrote",
            OwnFile::BuiltIn => "data that is built into faultlab",
        }
    }
}

fn is_output(outline: &Outline<'_>) -> bool {
    // A keymap can also have `mechanisms` as its only key.
    let is_list = matches!(
        &outline.entries[..],
        [only] if LIST_FIELDS.contains(&only.name) && !only.is_key_binding()
    );
    is_list || OUTPUT_FIELDS.iter().any(|fields| outline.has(fields))
}

fn is_built_in(outline: &Outline<'_>) -> bool {
    let is_theme = outline.has(&["name", "inks"]);
    let is_brief = outline.has(&["requirements", "budget", "par"]);
    let is_glossary = outline.is_list && outline.has(&["title", "terms"]);
    let is_lab_experiments = outline.is_list && outline.has(&["guarantee", "assumes"]);
    is_theme || is_brief || is_glossary || is_lab_experiments
}

fn is_in_data_folder(path: &Path) -> bool {
    let (Some(folder), Some(name)) = (files::data_folder(), path.file_name()) else { return false };
    let Ok(own_path) = folder.join(name).canonicalize() else { return false };
    path.canonicalize().is_ok_and(|path| path == own_path)
}

/// Returns whether a file is meant to be a keymap, even if it has mistakes.
pub(super) fn is_keymap(path: &Path, text: &str) -> bool {
    let outline = Outline::of(text);
    let bindings = outline.entries.iter().filter(|entry| entry.is_key_binding()).count();
    let is_mostly_bindings = !outline.is_list && bindings * 2 > outline.entries.len();
    let is_empty_map = tokens(text).map(|token| token.kind).eq(['{', '}'].map(Kind::Punctuation));
    if is_mostly_bindings || is_empty_map {
        return true;
    }
    let has_usual_name =
        path.file_name().is_some_and(|name| name.eq_ignore_ascii_case(KEYMAP_FILE));
    has_usual_name && outline.bracket != Some('(') && !outline.is_authored()
}

/// Returns whether a file starts like a scenario, lesson, talk, incident, replay or keymap.
pub(super) fn starts_like_ron(bytes: &[u8]) -> bool {
    Outline::of(&lossy_text(bytes)).bracket.is_some()
}

fn lossy_text(bytes: &[u8]) -> String {
    decode_any_size("", bytes).unwrap_or_else(|_| String::from_utf8_lossy(bytes).into_owned())
}

/// The outermost struct or map of a RON or JSON text, as far as it can be read. For a list, that of
/// its first item.
struct Outline<'a> {
    is_list: bool,
    /// Whether it starts with the name of a struct, such as `Scenario(`.
    is_named: bool,
    /// The opening `(` or `{`, unless it is missing.
    bracket: Option<char>,
    entries: Vec<Entry<'a>>,
}

/// A field of a struct, or an entry of a map.
struct Entry<'a> {
    /// The name, without quotes.
    name: &'a str,
    is_quoted: bool,
    value: Vec<Kind>,
}

impl<'a> Outline<'a> {
    fn of(text: &'a str) -> Outline<'a> {
        let tokens: Vec<Token> = tokens(text).collect();
        let kind = |at: usize| tokens.get(at).map(|token| token.kind);
        let is_list = kind(0) == Some(Kind::Punctuation('['));
        let mut at = usize::from(is_list);
        let is_named = kind(at) == Some(Kind::Word) && kind(at + 1) == Some(Kind::Punctuation('('));
        at += usize::from(is_named);
        let bracket = match kind(at) {
            Some(Kind::Punctuation(bracket @ ('(' | '{'))) => Some(bracket),
            _ => None,
        };
        at += usize::from(bracket.is_some());

        let mut entries = Vec::new();
        while kind(at + 1) == Some(Kind::Punctuation(':')) {
            let end = skip_value(&tokens, at + 2);
            entries.push(Entry {
                name: text[tokens[at].range.clone()].trim_matches(is_quote),
                is_quoted: kind(at) == Some(Kind::Quoted),
                value: tokens[at + 2..end].iter().map(|token| token.kind).collect(),
            });
            if kind(end) != Some(Kind::Punctuation(',')) {
                break;
            }
            at = end + 1;
        }
        Outline { is_list, is_named, bracket, entries }
    }

    /// Returns whether it has all of these fields.
    fn has(&self, names: &[&str]) -> bool {
        names.iter().all(|name| self.has_any(&[*name]))
    }

    fn has_any(&self, names: &[&str]) -> bool {
        self.entries.iter().any(|entry| names.contains(&entry.name))
    }

    /// Returns whether it seems to be a scenario, lesson, talk or incident.
    fn is_authored(&self) -> bool {
        // `protocol` is also the name of an action.
        let mut fields = self.entries.iter().filter(|entry| !entry.is_key_binding());
        self.is_named || fields.any(|entry| AUTHORED_FIELDS.contains(&entry.name))
    }
}

impl Entry<'_> {
    /// Returns whether the entry has the shape of `"run": ["r"]`, or binds a known action.
    fn is_key_binding(&self) -> bool {
        let is_action = Command::find(self.name).is_some();
        match self.value[..] {
            [Kind::Punctuation('['), Kind::Quoted, ..] => self.is_quoted || is_action,
            [Kind::Punctuation('['), Kind::Punctuation('(' | '{'), ..] => false,
            [Kind::Punctuation('['), ..] => is_action,
            [_] => is_action && self.is_quoted && !AUTHORED_FIELDS.contains(&self.name),
            _ => false,
        }
    }
}
