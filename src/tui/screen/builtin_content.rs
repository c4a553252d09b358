//! The built-in lessons and scenarios that the home screen lists and opens, in both the terminal
//! and web builds.
//!
//! The functions that open something return a `StartScreen`, which tells the UI what to show. A *replay
//! token* is a string that encodes a whole run, and an *incident* is the model of a real outage.

use std::collections::BTreeMap;

use faultlab_course::lessons::glossary::See;
use faultlab_course::lessons::short_path::{self, Stop};
use faultlab_course::lessons::{self, LessonProgress};
use faultlab_course::talks::{self, Talk};
use faultlab_lab::parse::name_lookup;
use faultlab_lab::replay::{ReplayError, token};
use faultlab_lab::run_source::SEED;
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Reopened, Replay, RunSource, incidents, read_scenario};
use faultlab_lessons::LESSONS;
use faultlab_support::english;

use super::startup_options::{EntryKind, HomeEntry, LessonStatus, StartScreen, TalkStart};

/// The name of the home screen entry that starts a review of the lesson questions that are due.
pub(crate) const REVIEW_ENTRY: &str = "review";

impl LessonStatus {
    /// Returns whether the user has begun the lesson without passing it, or is ready for it.
    pub(crate) const fn is_unfinished(self) -> bool {
        matches!(self, LessonStatus::Started | LessonStatus::Failed | LessonStatus::Next)
    }

    /// Builds the home screen entry of a built-in lesson, marked with this progress status.
    fn home_entry(self, name: &str, source: &str) -> Option<HomeEntry> {
        let (question, minutes) = lessons::heading(source)?;
        let status = match self {
            LessonStatus::Done => ", done",
            LessonStatus::Started => ", started",
            LessonStatus::Failed => ", not passed yet",
            LessonStatus::Next => ", up next",
            LessonStatus::NotStarted => "",
        };
        let line = format!("{question} ({minutes} min{status})");
        Some(HomeEntry { status: Some(self), ..lesson_entry(name, line) })
    }

    /// Returns the user's progress on the short path, which is the 30-minute introduction.
    pub(crate) fn of_short_path(saved: short_path::Saved<'_>) -> LessonStatus {
        match Stop::current(saved) {
            // The path is over, and leads into the rest of the course.
            Stop::AfterPath(_) => LessonStatus::Done,
            _ if short_path::is_followed(saved) => LessonStatus::Started,
            _ => LessonStatus::NotStarted,
        }
    }
}

fn lesson_entry(name: &str, description: String) -> HomeEntry {
    HomeEntry {
        kind: EntryKind::Lesson,
        name: name.to_owned(),
        protocol: None,
        status: None,
        description,
    }
}

/// Lists the lessons with the user's progress, preceded by a review entry if any questions are due.
pub fn course(saved: &BTreeMap<String, LessonProgress>, today: u32) -> Vec<HomeEntry> {
    let mut entries = Vec::new();
    let due_count = lessons::review_plan::due(saved, today).len();
    if due_count > 0 {
        let line = format!("{} due", english::count(due_count, "question"));
        entries.push(lesson_entry(REVIEW_ENTRY, line));
    }

    let mut has_found_next = false;
    for (name, source) in LESSONS {
        // `finished` counts the completed attempts, and `reached` is how far the user has got.
        let status = match saved.get(*name) {
            Some(progress) if progress.is_passed() => LessonStatus::Done,
            Some(progress) if progress.finished > 0 => LessonStatus::Failed,
            Some(progress) if progress.reached > 0 => LessonStatus::Started,
            _ if has_found_next => LessonStatus::NotStarted,
            _ => LessonStatus::Next,
        };
        has_found_next |= status == LessonStatus::Next;
        entries.extend(status.home_entry(name, source));
    }
    entries
}

/// Returns the display name of the lesson or scenario that demonstrates a glossary term.
pub(crate) fn example_label(see: &See) -> String {
    match see {
        See::Lesson(name) => lessons::label(name),
        See::Scenario(name) => format!("scenario {name}"),
    }
}

/// Opens the lesson or scenario that demonstrates a glossary term.
pub(crate) fn open_example(see: &See) -> Result<StartScreen, String> {
    match see {
        See::Lesson(name) => Ok(StartScreen::Lesson(name.clone())),
        See::Scenario(name) => named(name),
    }
}

/// Opens a built-in incident, with the seed that matches its documented timeline.
pub(crate) fn open_incident(name: &str) -> Result<StartScreen, String> {
    let incident =
        incidents::find(name).ok_or_else(|| format!("There is no incident `{name}`."))?;
    Ok(StartScreen::lab(incident.scenario().clone(), incident.seed, name))
}

/// Returns the title of an incident: `Facebook 2021` for `facebook-2021`.
pub(crate) fn incident_title(name: &str) -> String {
    // Take the company's name from the incident file's title, because `name` is lower-case and
    // would lose capitals such as those in `GitHub`.
    let file = faultlab_assets::INCIDENTS.iter().find(|(known, _)| *known == name);
    if let Some((_, source)) = file
        && let Some(title) = builtin::field(source, "title")
        && let Some((company, _)) = title.split_once(',')
        && let Some((_, year)) = name.rsplit_once('-')
    {
        return format!("{company} {year}");
    }
    english::capitalised(&name.replace('-', " "))
}

/// The start of a link to a talk, as in `talk/silence/4`, and of one to its homework.
pub(crate) const TALK_LINK: &str = "talk/";
pub(crate) const HOMEWORK_LINK: &str = "homework/";

/// Returns a built-in talk by name, or makes a talk from the run of a replay token.
fn find_talk(name: &str) -> Result<Talk, String> {
    let is_token = token::is_meant(name);
    if is_token {
        let replay = Replay::from_token(name).map_err(|error| error.to_string())?;
        return talks::of_run(&replay).map_err(|error| error.to_string());
    }
    let talk = talks::present(name).ok_or_else(|| format!("There is no talk `{name}`."))?;
    talk.map_err(|report| report.to_string())
}

/// Opens a built-in talk or a replay token at its start, or with `/4` after it at that step.
pub(crate) fn open_talk(link: &str) -> Result<StartScreen, String> {
    let mut name = link;
    let mut step = None;
    if let Some((before_slash, after_slash)) = link.rsplit_once('/')
        && let Ok(number) = after_slash.parse()
    {
        name = before_slash;
        step = Some(number);
    }

    let mut start = TalkStart::new(name.to_owned(), find_talk(name)?);
    if let Some(number) = step {
        start.stop = start.talk.numbered(number)?;
    }
    if start.talk.slides.is_empty() {
        return Err("There is nothing to present.".to_owned());
    }
    Ok(StartScreen::Talk(Box::new(start)))
}

/// Opens the scenario of a talk's homework, with its task.
pub(crate) fn open_homework(talk: &Talk, seed: Option<u64>) -> Result<StartScreen, String> {
    let homework = talk
        .homework
        .as_ref()
        .ok_or_else(|| format!("the talk \"{}\" has no homework", talk.title))?;
    let text = builtin::find(&homework.scenario).unwrap_or_default();
    let scenario = read_scenario(&homework.scenario, text).map_err(|report| report.to_string())?;
    Ok(StartScreen::Homework {
        scenario: Box::new(scenario),
        seed: seed.unwrap_or(SEED),
        homework: Box::new(homework.clone()),
    })
}

/// Lists the scenarios by protocol, with each protocol's fault-free scenario first.
pub fn scenarios() -> Vec<HomeEntry> {
    builtin::by_protocol()
        .into_iter()
        .map(|(name, title, protocol)| HomeEntry {
            kind: EntryKind::Scenario,
            name: name.to_owned(),
            protocol: Some(protocol.name),
            status: None,
            description: title.to_owned(),
        })
        .collect()
}

/// Returns what to open for a home screen entry that is a lesson or the review of due questions.
/// Returns `None` for other kinds of entry.
pub fn lesson(kind: EntryKind, name: &str) -> Option<StartScreen> {
    match kind {
        EntryKind::Lesson if name == REVIEW_ENTRY => Some(StartScreen::Review),
        EntryKind::Lesson => Some(StartScreen::Lesson(name.to_owned())),
        EntryKind::Scenario | EntryKind::Replay => None,
    }
}

/// Opens a built-in scenario by name, any run by its replay token, or a link to a talk.
///
/// # Errors
/// Fails if the token is invalid or the name is unknown. The message suggests a similar name if
/// there is one.
pub fn named(argument: &str) -> Result<StartScreen, String> {
    if let Some(link) = argument.strip_prefix(TALK_LINK) {
        return open_talk(link);
    }
    if let Some(name) = argument.strip_prefix(HOMEWORK_LINK) {
        return open_homework(&find_talk(name)?, None);
    }

    let is_token = token::is_meant(argument);
    let source = if is_token {
        Replay::from_token(argument).map(|replay| RunSource::Replay(Box::new(replay)))
    } else {
        let loosely = true;
        RunSource::find(argument, loosely).ok_or_else(|| unknown_run_message(argument))?
    };
    source.and_then(|source| StartScreen::of(source, None)).map_err(|error| error.to_string())
}

fn unknown_run_message(argument: &str) -> String {
    let names: Vec<&str> = faultlab_assets::SCENARIOS.iter().map(|(name, _)| *name).collect();
    name_lookup::unknown("run", argument, "a scenario name or a replay token", &names)
}

impl StartScreen {
    /// Opens the text of a scenario or replay file. A scenario uses the seed that it was saved
    /// with.
    ///
    /// # Errors
    /// Fails if the text is invalid, or if a saved run cannot be replayed.
    pub(crate) fn of_file(name: &str, text: &str) -> Result<StartScreen, ReplayError> {
        StartScreen::of(
            RunSource::read(name, text)?,
            faultlab_lab::scenario::script::saved_seed(text),
        )
    }

    /// Opens a scenario or replay. A scenario uses `seed`, or its default seed if that is `None`.
    ///
    /// # Errors
    /// Fails if a saved run cannot be replayed.
    pub(crate) fn of(source: RunSource, seed: Option<u64>) -> Result<StartScreen, ReplayError> {
        Ok(match source {
            RunSource::Scenario(name, described) => {
                let default_seed =
                    incidents::of(&described.scenario).map_or(SEED, |incident| incident.seed);
                StartScreen::ScenarioFile {
                    file: described,
                    seed: seed.unwrap_or(default_seed),
                    name,
                }
            }
            RunSource::Replay(replay) => {
                let name = replay.name().unwrap_or("replay").to_owned();
                let Reopened { session, divergence } = replay.reopen()?;
                let session = Box::new(session);
                match divergence {
                    None => StartScreen::Replay { session, name },
                    Some(divergence) => StartScreen::Reopened { session, name, divergence },
                }
            }
        })
    }
}
