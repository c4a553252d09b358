//! Launches the terminal UI, and supplies the file and environment access that it cannot perform
//! itself.

use std::path::PathBuf;
use std::process::ExitCode;

use super::commands::{learn, present, review};
use super::{CliError, Result, progress_file, resolve_run_argument};
use crate::cli::files;
use crate::lab::Session;
use crate::lab::replay::Replay;
use crate::lessons::LessonProgress;
use crate::tui;
use crate::tui::app::talk_rehearsal;
use crate::tui::screen_context::builtin_content;
use crate::tui::screen_context::startup_options::{EntryKind, HomeEntry, Options, Shared, Start};
use crate::tui::widgets::theme::THEMES;

/// The subdirectory of the data directory that holds saved replays.
const REPLAYS_DIR: &str = "replays";
const THEME_FILE: &str = "theme.txt";
/// Limits on the words and bytes of a title used in a replay's file name. File systems allow 255
/// bytes per name, and some encrypted ones only 143.
const NAME_WORDS_MAX: usize = 6;
const NAME_BYTES_MAX: usize = 100;
/// Maximum number of saved replays listed on the home screen.
const REPLAYS_MAX: usize = 20;

/// Display options, accepted before or after the subcommand.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct DisplayOptions {
    /// The colour theme: default, light, projector, terminal, high-contrast, colour-blind-safe
    #[arg(long, value_name = "NAME", value_parser = theme)]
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
    pub fn or(self, before: DisplayOptions) -> DisplayOptions {
        DisplayOptions {
            theme: self.theme.or(before.theme),
            ascii: self.ascii | before.ascii,
            no_mouse: self.no_mouse | before.no_mouse,
        }
    }

    /// Defaults to the projector theme if no theme was chosen.
    pub fn for_projector(self) -> DisplayOptions {
        DisplayOptions {
            theme: self.theme.or_else(|| Some(talk_rehearsal::THEME.to_owned())),
            ..self
        }
    }
}

/// Validates a theme name.
pub fn theme(name: &str) -> std::result::Result<String, String> {
    let names: Vec<&str> = THEMES.iter().map(|(name, _)| *name).collect();
    let known = names.contains(&name).then(|| name.to_owned());
    known.ok_or_else(|| format!("found `{name}`, expected one of {}", names.join(", ")))
}

/// Returns whether the locale is set to an encoding other than UTF-8, so that only ASCII is safe.
fn is_ascii_locale() -> bool {
    let set = |name: &&str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    // By POSIX convention, the first variable that is set takes precedence.
    let locale = ["LC_ALL", "LC_CTYPE", "LANG"].iter().find(|name| set(name));
    let locale = locale.and_then(std::env::var_os);
    locale.is_some_and(|locale| !locale.to_string_lossy().to_lowercase().contains("utf"))
}

/// Returns whether the terminal advertises 24-bit colour. GNU screen, which sets `STY`, inherits
/// `COLORTERM` from the terminal around it but garbles such colours.
fn has_true_colour() -> bool {
    let colorterm = std::env::var("COLORTERM").unwrap_or_default();
    let is_in_gnu_screen = std::env::var_os("STY").is_some_and(|session| !session.is_empty());
    (colorterm == "truecolor" || colorterm == "24bit") && !is_in_gnu_screen
}

/// Runs the terminal UI until the user quits.
pub fn open(start: Start, own: Vec<PathBuf>, look: DisplayOptions) -> Result<ExitCode> {
    run(start, options(own, look), tui::terminal::WITHOUT_TERMINAL, &|_| {})
}

/// Runs the terminal UI, starting at the screen that `prepare` opens. `instead` is what works without a
/// terminal.
pub fn open_with(
    own: Vec<PathBuf>,
    look: DisplayOptions,
    instead: &str,
    prepare: &(dyn Fn(&mut tui::State) + Sync),
) -> Result<ExitCode> {
    run(Start::Home, options(own, look), instead, prepare)
}

fn run(
    start: Start,
    options: Options,
    instead: &str,
    prepare: &(dyn Fn(&mut tui::State) + Sync),
) -> Result<ExitCode> {
    super::output::progress_line::stop();
    let prepare = |state: &mut tui::State| {
        state.app_mut().keep_theme = Some(keep_theme);
        prepare(state);
    };
    tui::terminal::run_prepared(start, options, instead, &prepare).map_err(CliError::Terminal)
}

fn keep_theme(name: &str) -> std::result::Result<(), String> {
    let folder = files::data_folder().ok_or_else(no_data_dir_error)?;
    files::write(&folder.join(THEME_FILE), name).map_err(|error| error.to_string())
}

/// Returns the theme that the user chose last, unless this release does not have it.
fn kept_theme() -> Option<String> {
    let text = files::read(&files::data_folder()?.join(THEME_FILE), files::FILE_MAX_BYTES).ok()?;
    theme(text.trim()).ok()
}

/// Builds the options of the UI from the flags, the environment and the configuration files.
pub fn options(own: Vec<PathBuf>, look: DisplayOptions) -> Options {
    let is_set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    let mut notice = None;
    let keys = files::config_folder().map(|folder| {
        let file = folder.join("keys.ron");
        let text = files::read_if_there(&file, files::FILE_MAX_BYTES).unwrap_or_else(|error| {
            notice = Some(error.to_string());
            None
        });
        // Return the keymap's path even if the file does not exist, so that the help can show it.
        (file.display().to_string(), text.unwrap_or_default())
    });
    Options {
        keys,
        notice,
        theme: look.theme.or_else(kept_theme).unwrap_or_else(|| THEMES[0].0.to_owned()),
        ascii: look.ascii || is_ascii_locale(),
        no_mouse: look.no_mouse,
        true_colour: has_true_colour(),
        no_colour: is_set("NO_COLOR"),
        reduced_motion: is_set("FAULTLAB_REDUCED_MOTION"),
        panic_key: is_set("FAULTLAB_PANIC_KEY"),
        listing: home_entries,
        open: resolve_entry,
        share: save_replay,
        kept: load_progress,
        keep: save_progress,
        today: review::today,
        keep_talk: present::keep,
        asked: present::asked,
        own,
        read_own: learn::read_own,
    }
}

/// Saves a replay in the data directory under a descriptive name.
fn save_replay(session: &Session) -> std::result::Result<Shared, String> {
    let folder = files::data_folder().ok_or_else(no_data_dir_error)?.join(REPLAYS_DIR);
    let replay = Replay::of(session);
    let name = replay_file_name(&session.scenario().title, session.digest());
    let path = files::write_new(&folder, &name, "ron", &replay.to_ron());
    let path = path.map_err(|error| error.to_string())?;
    let mut file = path.display().to_string();
    if session.has_sentences() {
        let script = files::write_new(
            &folder.with_file_name("scripts"),
            &name,
            "ron",
            &session.to_script_file(),
        );
        file = format!(
            "{file}, and as the scenario {}",
            script.map_err(|error| error.to_string())?.display()
        );
    }
    Ok(Shared { token: replay.to_token(), file: Some(file) })
}

/// Builds a portable file name for a replay from the first words of the run's title, followed by
/// the run's digest.
fn replay_file_name(title: &str, digest: u64) -> String {
    let title = title.to_lowercase();
    let words = title.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    let words = words.take(NAME_WORDS_MAX).collect::<Vec<_>>().join("-");
    let words = words[..words.floor_char_boundary(NAME_BYTES_MAX)].trim_end_matches('-');
    format!("{}-{:08x}", if words.is_empty() { "run" } else { words }, digest as u32)
}

fn no_data_dir_error() -> String {
    "cannot save: there is no home directory, and FAULTLAB_DATA is not set".to_owned()
}

/// Reads the saved progress of one lesson, or returns an error message.
fn load_progress(lesson: &str) -> std::result::Result<LessonProgress, String> {
    progress_file::kept(&files::data_folder().ok_or_else(no_data_dir_error)?, lesson)
}

/// Saves the progress of one lesson.
fn save_progress(lesson: &str, progress: &LessonProgress) -> std::result::Result<(), String> {
    // If there is no data directory, skip saving without an error. `load_progress` already reported
    // the missing directory when the lesson was opened.
    files::data_folder().map_or(Ok(()), |folder| progress_file::keep(&folder, lesson, progress))
}

/// Lists the entries of the home screen.
fn home_entries() -> Vec<HomeEntry> {
    let folder = files::data_folder();
    let known = folder.as_deref().map(progress_file::all).unwrap_or_default();
    let lessons = builtin_content::course(&known, review::today());
    let kept = folder.map(|folder| files::newest(&folder.join(REPLAYS_DIR), ".ron", REPLAYS_MAX));
    let kept = kept.unwrap_or_default().into_iter().map(|path| HomeEntry {
        room: EntryKind::Replay,
        name: path.display().to_string(),
        protocol: "",
        line: path.display().to_string(),
    });
    lessons.into_iter().chain(builtin_content::scenarios()).chain(kept).collect()
}

/// Resolves a home screen entry to the lesson or run that it opens.
fn resolve_entry(room: EntryKind, name: &str) -> std::result::Result<Start, String> {
    let lesson = builtin_content::lesson(room, name);
    lesson.map_or_else(|| resolve_start(name, None, &[]), Ok).map_err(|error| error.to_string())
}

/// Resolves a command-line argument to a [`Start`], applying the setting overrides.
pub fn resolve_start(argument: &str, seed: Option<u64>, settings: &[String]) -> Result<Start> {
    let resolve_run_argument::Resolved { source, incident, seed } =
        resolve_run_argument::resolve(argument, seed)?;
    let source = source.set(settings)?;
    let incident = incident.filter(|incident| match &source {
        resolve_run_argument::RunSource::Scenario(_, file) => incident.can_measure(&file.scenario),
        resolve_run_argument::RunSource::Replay(_) => false,
    });
    let run = Start::of(source, seed)?;
    Ok(match incident {
        Some(incident) => Start::Incident { incident, run: Box::new(run) },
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
