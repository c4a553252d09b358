//! Start-up options of the UI, including the callbacks through which it accesses files.

use std::collections::BTreeMap;
use std::path::PathBuf;

use faultlab_course::lessons::LessonProgress;
use faultlab_course::talks::{SavedTalk, Talk, TalkPosition, Votes};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Homework, ReplayDivergence, Scenario, ScenarioFile, Session, read_scenario};

/// The screen or run that the UI should open.
#[derive(Debug)]
pub enum StartScreen {
    /// The home screen.
    Home,
    /// A new run of a scenario.
    Lab {
        scenario: Box<Scenario>,
        seed: u64,
        /// The run's display name.
        name: String,
    },
    /// A new run of a scenario file. The file may also suggest changes to compare side by side
    /// (what-ifs).
    ScenarioFile {
        /// The parsed scenario file.
        file: Box<ScenarioFile>,
        seed: u64,
        /// The run's display name.
        name: String,
    },
    /// A new run that is meant to solve a talk's homework.
    Homework {
        /// The exercise's scenario.
        scenario: Box<Scenario>,
        seed: u64,
        homework: Box<Homework>,
    },
    /// A replayed run, at its saved position.
    Replay {
        session: Box<Session>,
        /// The run's display name.
        name: String,
    },
    /// A replayed run that diverges from its recording.
    Reopened {
        session: Box<Session>,
        /// The run's display name.
        name: String,
        /// The point at which the replay diverges from the recording. It is shown to the user.
        divergence: ReplayDivergence,
    },
    Talk(Box<TalkStart>),
    /// A built-in lesson by name, or a user's lesson by file name.
    Lesson(String),
    /// A spaced-repetition review of the lesson questions that are due.
    Review,
    /// A run of an incident file's scenario, possibly with changed settings.
    Incident {
        /// The incident definition that determines how the run is displayed.
        incident: &'static faultlab_lab::incidents::Incident,
        /// The run that the incident view displays.
        run: Box<StartScreen>,
    },
}

impl StartScreen {
    /// Creates a `StartScreen::Lab` for a new run.
    pub fn lab(scenario: Scenario, seed: u64, name: impl Into<String>) -> StartScreen {
        StartScreen::Lab { scenario: Box::new(scenario), seed, name: name.into() }
    }
}

/// A talk, and where it is to begin.
#[derive(Debug)]
pub struct TalkStart {
    /// The name or file path that opens the talk.
    pub(crate) name: String,
    pub(crate) talk: Talk,
    pub stop: TalkPosition,
    /// The audience's votes so far, by the name of their slide.
    pub(crate) votes: BTreeMap<String, Votes>,
}

impl TalkStart {
    /// Begins a talk at its start.
    pub fn new(name: String, talk: Talk) -> TalkStart {
        let stop = talk.stops().next().unwrap_or(TalkPosition::slide_end(0));
        TalkStart { name, talk, stop, votes: BTreeMap::new() }
    }

    /// Restores the saved position and votes.
    pub(crate) fn resume(&mut self, saved: &SavedTalk) {
        self.stop = saved.stop(&self.talk).unwrap_or(self.stop);
        self.votes.clone_from(&saved.votes);
        // Discard saved votes for questions that have since been removed, or have gained or lost an
        // answer.
        self.votes.retain(|name, votes| {
            let slide = self.talk.slides.iter().find(|slide| slide.name == *name);
            let question = slide.and_then(|slide| slide.poll.as_ref());
            question.is_some_and(|question| question.answers.len() == votes.first.len())
        });
    }
}

/// The kind of a home screen entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum EntryKind {
    /// The entry is a lesson or an exercise.
    Lesson,
    Scenario,
    /// The entry is a saved replay.
    Replay,
}

/// The user's progress in a lesson.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LessonStatus {
    Done,
    Started,
    /// Every attempt has ended below the pass mark.
    Failed,
    /// The lesson is the first one in the course that the user has not started.
    Next,
    /// The lesson is not started, and is not the next one.
    #[default]
    NotStarted,
}

/// One entry on the home screen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HomeEntry {
    /// Whether the entry is a lesson, a scenario or a saved replay.
    pub(crate) kind: EntryKind,
    /// The name by which the lesson, scenario or saved replay is opened.
    pub(crate) name: String,
    /// The protocol of a built-in scenario.
    pub(crate) protocol: Option<&'static str>,
    /// The user's progress in a built-in lesson.
    pub(crate) status: Option<LessonStatus>,
    /// A one-line description of the entry, shown on the home screen and in the palette.
    pub(crate) description: String,
}

impl HomeEntry {
    pub(crate) fn is_lesson(&self) -> bool {
        self.kind == EntryKind::Lesson
    }
}

/// The contents of a user's lesson file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserLessonFile {
    /// The file's full path, which is the lesson's unique name.
    pub name: String,
    /// The file's text, or the error from reading it.
    pub text: Result<String, String>,
}

/// A run prepared for sharing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shared {
    /// The replay token.
    pub token: String,
    /// The file that the run was saved to, if there is a directory for saved runs.
    pub file: Option<String>,
}

/// Settings for the UI, and the callbacks through which it performs file I/O.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is a setting of its own")]
pub struct StartupOptions {
    /// Name of the theme.
    pub theme: String,
    /// Whether to disable colours, as `NO_COLOR` requests.
    pub no_colour: bool,
    /// Whether the terminal supports 24-bit colour rather than 256 colours.
    pub true_colour: bool,
    /// Whether mouse capture is off, so that the terminal can select text.
    pub no_mouse: bool,
    /// Whether every glyph must be ASCII.
    pub ascii: bool,
    /// Whether to disable message animation.
    pub reduced_motion: bool,
    /// The user's keymap, as (file name, contents).
    pub keys: Option<(String, String)>,
    /// Lists the home screen entries.
    pub list_home_entries: fn() -> Vec<HomeEntry>,
    /// Opens a home screen entry, or returns an error message.
    pub open: fn(EntryKind, &str) -> Result<StartScreen, String>,
    /// Saves a run and creates its replay token, or returns an error message.
    pub share: fn(&Session) -> Result<Shared, String>,
    /// Loads a lesson's saved progress, or returns an error message if it is corrupt.
    pub load_progress: fn(&str) -> Result<LessonProgress, String>,
    /// Saves a lesson's progress, or returns an error message.
    pub save_progress: fn(&str, &LessonProgress) -> Result<(), String>,
    /// Returns the current date, in days since the Unix epoch.
    pub today: fn() -> u32,
    /// Saves the position in a talk, or returns an error message.
    pub save_talk: fn(&SavedTalk) -> Result<(), String>,
    /// Returns the command that a talk's speaker notes window has sent since the last call, if any.
    pub notes_command: fn() -> Option<String>,
    /// Files and directories that contain the user's own lessons.
    pub lesson_paths: Vec<PathBuf>,
    /// Reads the user's lessons. Called repeatedly to pick up edits.
    pub read_user_lessons: fn(&[PathBuf]) -> Vec<UserLessonFile>,
    /// A message to show at start-up, for example that a corrupt file was moved aside.
    pub notice: Option<String>,
    /// Whether F12 triggers a panic, to test that the terminal is restored.
    pub panic_key: bool,
}

impl Default for StartupOptions {
    fn default() -> StartupOptions {
        StartupOptions {
            theme: "default".to_owned(),
            no_colour: false,
            true_colour: true,
            no_mouse: false,
            ascii: false,
            reduced_motion: false,
            keys: None,
            list_home_entries: Vec::new,
            open: |_, name| Err(format!("`{name}` cannot be opened here")),
            share: |_| Err("saving is not available here".to_owned()),
            load_progress: |_| Ok(LessonProgress::default()),
            save_progress: |_, _| Ok(()),
            today: || 0,
            save_talk: |_| Ok(()),
            notes_command: || None,
            lesson_paths: Vec::new(),
            read_user_lessons: |_| Vec::new(),
            notice: None,
            panic_key: false,
        }
    }
}

/// The display name of the default run, whose scenario [`first_run`] returns.
pub(crate) const FIRST_RUN: &str = "first run";

/// Returns the scenario that the home screen's Lab entry opens: five Raft nodes in three zones,
/// with no faults.
pub fn first_run() -> Scenario {
    let text = builtin::find(builtin::DEFAULT).expect("the default scenario is built in");
    read_scenario(builtin::DEFAULT, text).expect("built-in scenarios are valid")
}

impl StartupOptions {
    /// Reads the progress of a lesson. Unlike `progress`, this ignores a damaged file.
    pub(crate) fn saved(&self, lesson: &str) -> LessonProgress {
        self.load_progress(lesson).unwrap_or_default()
    }

    /// Reads the progress of a lesson. Also returns a message if a progress file could not be read.
    pub(crate) fn progress(&self, lesson: &str) -> (LessonProgress, Option<String>) {
        // Loading a lesson can succeed although another progress file is damaged. To detect that,
        // also load the empty name, which no file has progress for.
        let file_error = self.load_progress("").err();
        match self.load_progress(lesson) {
            Ok(progress) => (progress, file_error),
            Err(error) => (LessonProgress::default(), file_error.or(Some(error))),
        }
    }

    /// Returns a message if a progress file cannot be read.
    pub(crate) fn progress_error(&self) -> Option<String> {
        // No lesson has an empty name, so this reads the files without needing anything from them.
        let (_, error) = self.progress("");
        error
    }

    pub(crate) fn save_progress(
        &self,
        lesson: &str,
        progress: &LessonProgress,
    ) -> Result<(), String> {
        (self.save_progress)(lesson, progress)
    }

    fn load_progress(&self, lesson: &str) -> Result<LessonProgress, String> {
        (self.load_progress)(lesson)
    }
}
