//! Launches the terminal UI, and supplies the file and environment access that it cannot perform
//! itself.
//!
//! [`options`] collects the display settings and the callbacks through which the UI does its I/O. A
//! [`StartScreen`] says which screen or run to show first. [`open`] passes both to the UI.

use std::path::PathBuf;
use std::process::ExitCode;

use crossterm::style::available_color_count;
use faultlab_assets::THEMES;
use faultlab_course::lessons::LessonProgress;
use faultlab_lab::replay::Replay;
use faultlab_lab::{Homework, RunSource, Session};
use itertools::Itertools;

use super::commands::{learn, review};
use super::resolve_run_argument::{Resolved, apply_settings};
use super::{CliError, Result, progress_file, resolve_run_argument, talk_state};
use crate::cli::files;
use crate::tui;
use crate::tui::app::talk_rehearsal;
use crate::tui::screen::builtin_content;
use crate::tui::screen::startup_options::{
    EntryKind, HomeEntry, Shared, StartScreen, StartupOptions,
};

/// The subdirectory of the data directory that holds saved replays.
pub(super) const REPLAYS_DIR: &str = "replays";
/// The file in the data directory that holds the name of the theme that the user chose last.
pub(super) const THEME_FILE: &str = "theme.txt";
/// The file in the configuration directory that holds the user's key bindings.
pub(super) const KEYMAP_FILE: &str = "keys.ron";
/// Limits on the words and bytes of a title used in a replay's file name. File systems allow 255
/// bytes per name, and some encrypted ones only 143.
const NAME_WORDS_MAX: usize = 6;
const NAME_BYTES_MAX: usize = 100;
/// Maximum number of saved replays listed on the home screen.
const REPLAYS_MAX: usize = 20;

const SAVED_HOMEWORK: &str = "Your earlier run is saved, under Your files on the home screen.";
const NO_DATA_DIR: &str = "cannot save: there is no home directory, and FAULTLAB_DATA is not set";

/// The result of a callback of the UI, which shows the error message on the screen.
type CallbackResult<T> = std::result::Result<T, String>;

/// Display options, accepted before or after the subcommand.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct DisplayOptions {
    /// The colour theme: default, light, projector, terminal, high-contrast, colour-blind-safe
    #[arg(long, value_name = "NAME", value_parser = parse_theme)]
    theme: Option<String>,
    /// Use only ASCII characters
    #[arg(long)]
    ascii: bool,
    /// Do not capture the mouse, so that the terminal can select text
    #[arg(long)]
    no_mouse: bool,
}

impl DisplayOptions {
    /// Merges these options with `before`, the options given before the subcommand. A theme in
    /// `self` takes precedence.
    pub(crate) fn or(self, before: DisplayOptions) -> DisplayOptions {
        DisplayOptions {
            theme: self.theme.or(before.theme),
            ascii: self.ascii || before.ascii,
            no_mouse: self.no_mouse || before.no_mouse,
        }
    }

    /// Defaults to the projector theme if no theme was chosen.
    pub(crate) fn for_projector(self) -> DisplayOptions {
        DisplayOptions {
            theme: self.theme.or_else(|| Some(talk_rehearsal::THEME.to_owned())),
            ..self
        }
    }
}

/// Validates a theme name.
fn parse_theme(name: &str) -> std::result::Result<String, String> {
    let names: Vec<&str> = THEMES.iter().map(|(name, _)| *name).collect();
    if !names.contains(&name) {
        return Err(format!("found `{name}`, expected one of {}", names.join(", ")));
    }
    Ok(name.to_owned())
}

/// Runs the terminal UI until the user quits. `lesson_paths` are the files and directories of the
/// user's own lessons.
pub(crate) fn open(
    start: StartScreen,
    lesson_paths: Vec<PathBuf>,
    display: DisplayOptions,
) -> Result<ExitCode> {
    let mut options = options(lesson_paths, display);
    // After a hang-up, the student has not seen where their run was saved.
    if let StartScreen::Homework { homework, .. } = &start
        && has_saved_run(homework)
    {
        options.notice.get_or_insert_with(|| SAVED_HOMEWORK.to_owned());
    }
    run(start, options, tui::terminal::WITHOUT_TERMINAL, &|_| {})
}

/// Like [`open`], but starts at the screen that `prepare` opens. If there is no terminal, the error
/// message suggests `headless_alternative`.
pub(crate) fn open_with(
    lesson_paths: Vec<PathBuf>,
    display: DisplayOptions,
    headless_alternative: &str,
    prepare: &(dyn Fn(&mut tui::State) + Sync),
) -> Result<ExitCode> {
    run(StartScreen::Home, options(lesson_paths, display), headless_alternative, prepare)
}

fn run(
    start: StartScreen,
    options: StartupOptions,
    headless_alternative: &str,
    prepare: &(dyn Fn(&mut tui::State) + Sync),
) -> Result<ExitCode> {
    super::output::progress_line::stop();
    tui::terminal::run_prepared(start, options, headless_alternative, &|state: &mut tui::State| {
        state.save_theme = Some(save_theme);
        state.save_replay = Some(write_replay);
        prepare(state);
    })
    .map_err(CliError::Terminal)
}

/// Builds the options of the UI from the flags, the environment and the configuration files.
pub(crate) fn options(lesson_paths: Vec<PathBuf>, display: DisplayOptions) -> StartupOptions {
    // If the keymap cannot be read, start with the default keys and show the error as a notice.
    let mut keymap = None;
    let mut notice = None;
    if let Some(folder) = files::config_folder() {
        let file = folder.join(KEYMAP_FILE);
        let text = match files::read_if_there(&file, files::FILE_MAX_BYTES) {
            Ok(text) => text.unwrap_or_default(),
            Err(error) => {
                notice = Some(error.to_string());
                String::new()
            }
        };
        // Pass the keymap's path even if the file does not exist, so that the help can show it.
        keymap = Some((file.display().to_string(), text));
    }

    let (default_theme, _) = THEMES[0];
    StartupOptions {
        keys: keymap,
        notice,
        theme: display.theme.or_else(load_theme).unwrap_or_else(|| default_theme.to_owned()),
        ascii: display.ascii,
        no_mouse: display.no_mouse,
        true_colour: has_true_colour(),
        no_colour: is_env_set("NO_COLOR"),
        reduced_motion: is_env_set("FAULTLAB_REDUCED_MOTION"),
        // Makes F12 panic, to test that the terminal is restored.
        panic_key: is_env_set("FAULTLAB_PANIC_KEY"),
        // Callbacks for the home screen and for saved runs.
        list_home_entries: home_entries,
        open: resolve_entry,
        share: save_replay,
        // Callbacks for lesson progress, and for the date that decides which reviews are due.
        load_progress,
        save_progress,
        today: review::today,
        // Callbacks through which a talk communicates with its speaker notes window.
        save_talk: talk_state::save,
        notes_command: talk_state::take_command,
        // The user's own lessons, and the callback that rereads them to pick up edits.
        lesson_paths,
        read_user_lessons: learn::read_user_lessons,
    }
}

/// Returns whether an environment variable is set and not empty.
fn is_env_set(name: &str) -> bool {
    std::env::var_os(name).is_some_and(|value| !value.is_empty())
}

/// Returns whether the terminal has 24-bit colour. GNU screen, which sets `STY`, inherits
/// `COLORTERM` from the terminal around it but garbles such colours.
fn has_true_colour() -> bool {
    available_color_count() == u16::MAX && !is_env_set("STY")
}

fn save_theme(name: &str) -> CallbackResult<()> {
    let folder = files::data_folder().ok_or(NO_DATA_DIR)?;
    files::write(&folder.join(THEME_FILE), name).map_err(|error| error.to_string())
}

/// Returns the theme that the user chose last, unless this release does not have it.
fn load_theme() -> Option<String> {
    let text = files::read(&files::data_folder()?.join(THEME_FILE), files::FILE_MAX_BYTES).ok()?;
    parse_theme(text.trim()).ok()
}

/// Saves a replay in the data directory under a descriptive name. A run with script lines, as in
/// manual mode, is also saved as a scenario.
fn save_replay(session: &Session) -> CallbackResult<Shared> {
    let replay = Replay::of(session);
    let replay_path = write_replay(&replay)?;
    let has_script_lines = session.has_sentences();
    let location = if has_script_lines {
        let script_path = write_run(&replay, "scripts", &session.to_script_file())?;
        format!("{}, and as the scenario {}", replay_path.display(), script_path.display())
    } else {
        replay_path.display().to_string()
    };
    Ok(Shared { token: replay.to_token(), file: Some(location) })
}

fn write_replay(replay: &Replay) -> CallbackResult<PathBuf> {
    write_run(replay, REPLAYS_DIR, &replay.to_ron())
}

/// Writes `text` to a new file in the data directory, which is named after the run.
fn write_run(replay: &Replay, subfolder: &str, text: &str) -> CallbackResult<PathBuf> {
    let folder = files::data_folder().ok_or(NO_DATA_DIR)?.join(subfolder);
    let title = replay.scenario.scenario().map_or_default(|scenario| scenario.title);
    let name = replay_file_name(&title, replay.digest.0);
    files::write_new(&folder, &name, "ron", text).map_err(|error| error.to_string())
}

/// Returns whether the home screen lists a saved run of this homework.
fn has_saved_run(homework: &Homework) -> bool {
    let Some(folder) = files::data_folder() else { return false };
    files::newest(&folder.join(REPLAYS_DIR), ".ron", REPLAYS_MAX)
        .iter()
        .filter_map(|path| files::read(path, files::FILE_MAX_BYTES).ok())
        .filter_map(|text| Replay::from_ron("", &text).ok())
        .any(|replay| replay.homework.as_ref() == Some(homework))
}

/// Builds a portable file name for a replay from the first words of the run's title, followed by
/// the run's digest.
fn replay_file_name(title: &str, digest: u64) -> String {
    let words = title
        .to_lowercase()
        .split(|c: char| !c.is_alphanumeric())
        .filter(|word| !word.is_empty())
        .take(NAME_WORDS_MAX)
        .join("-");
    let shortened = words[..words.floor_char_boundary(NAME_BYTES_MAX)].trim_end_matches('-');
    let stem = if shortened.is_empty() { "run" } else { shortened };
    format!("{stem}-{:08x}", digest as u32)
}

fn load_progress(lesson: &str) -> CallbackResult<LessonProgress> {
    let folder = files::data_folder().ok_or(NO_DATA_DIR)?;
    progress_file::load(&folder, lesson)
}

fn save_progress(lesson: &str, progress: &LessonProgress) -> CallbackResult<()> {
    // If there is no data directory, skip saving without an error. `load_progress` already reported
    // the missing directory when the lesson was opened.
    let Some(folder) = files::data_folder() else { return Ok(()) };
    progress_file::save(&folder, lesson, progress)
}

/// Lists the entries of the home screen: lessons, built-in scenarios and saved replays.
fn home_entries() -> Vec<HomeEntry> {
    let folder = files::data_folder();
    let progress = folder.as_deref().map_or_default(progress_file::load_all);
    let mut entries = builtin_content::course(&progress, review::today());
    entries.extend(builtin_content::scenarios());

    if let Some(folder) = folder {
        for path in files::newest(&folder.join(REPLAYS_DIR), ".ron", REPLAYS_MAX) {
            entries.push(HomeEntry {
                kind: EntryKind::Replay,
                name: path.display().to_string(),
                protocol: None,
                status: None,
                description: path.display().to_string(),
            });
        }
    }
    entries
}

/// Resolves a home screen entry to the lesson or run that it opens.
fn resolve_entry(kind: EntryKind, name: &str) -> CallbackResult<StartScreen> {
    if let Some(lesson) = builtin_content::lesson(kind, name) {
        return Ok(lesson);
    }
    resolve_start(name, None, &[]).map_err(|error| error.to_string())
}

/// Resolves a command-line argument to a [`StartScreen`], applying the setting overrides.
pub(crate) fn resolve_start(
    argument: &str,
    seed: Option<u64>,
    settings: &[String],
) -> Result<StartScreen> {
    let Resolved { source, incident, seed } = resolve_run_argument::resolve(argument, seed)?;
    let source = apply_settings(source, settings)?;
    // Use the incident's screen only for a scenario that, after the overrides, still has every
    // service that the screen measures. A replay opens as an ordinary run.
    let incident = match &source {
        RunSource::Scenario(_, file) => {
            incident.filter(|incident| incident.can_measure(&file.scenario))
        }
        RunSource::Replay(_) => None,
    };

    let run = StartScreen::of(source, seed)?;
    Ok(match incident {
        Some(incident) => StartScreen::Incident { incident, run: Box::new(run) },
        None => run,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_title_gives_a_portable_file_name() {
        for (title, expected) in [
            ("The leader/crashes: <twice>?", "the-leader-crashes-twice-0000002a"),
            ("CON", "con-0000002a"),
            ("…!?", "run-0000002a"),
            ("Ausfälle häufen sich", "ausfälle-häufen-sich-0000002a"),
        ] {
            assert_eq!(replay_file_name(title, 42), expected);
        }
        let long = replay_file_name(&"障".repeat(120), 42);
        assert!(long.len() <= 109 && long.ends_with("障-0000002a"), "{long}");
    }
}
