//! Saved learner progress: finished steps, answers, confidence, and where to resume each lesson.
//!
//! This is versioned plain data. The module accesses neither files nor the clock; callers supply
//! the date.

mod attempts;
pub(crate) mod checkpoint;
pub(crate) mod review_schedule;

use std::collections::BTreeMap;
use std::fmt;

use checkpoint::{Start, Step, TimedCommand};
use faultlab_sim::{Address, EventId, Instant, Span};
use itertools::Itertools;
use review_schedule::Due;
use serde::{Deserialize, Serialize};

use super::conditions::Match;

/// The version of the progress file format. Version 1 has only some of its fields.
pub const VERSION: u32 = 2;
/// Maximum size of a progress file, in bytes. This program never writes a larger one.
pub(crate) const BYTES_MAX: usize = 8 << 20;
/// Maximum number of characters stored of the reason that a learner types to justify an answer.
pub const REASON_CHARS_MAX: usize = 200;

/// The saved progress of one learner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Progress {
    version: u32,
    /// Progress by lesson name.
    pub lessons: BTreeMap<String, LessonProgress>,
}

impl Default for Progress {
    fn default() -> Progress {
        Progress { version: VERSION, lessons: BTreeMap::new() }
    }
}

/// The saved progress in one lesson.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LessonProgress {
    /// Hash of the lesson's content when this progress was saved. If the lesson has changed since,
    /// resuming must play it again up to the saved step.
    #[serde(rename = "lesson")]
    pub lesson_hash: u64,
    /// The highest number of lesson steps that the learner has finished in any attempt.
    pub reached: usize,
    /// Number of times that the learner reached the end of the lesson, passing or not.
    pub finished: u32,
    /// The learner's first answer to each question, by step name.
    pub answers: BTreeMap<String, Answer>,
    /// Where to resume, or `None` if the lesson was completed.
    #[serde(rename = "place")]
    pub resume_point: Option<ResumePoint>,
    /// When each question is due for review, by step name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub due: BTreeMap<String, Due>,
}

/// A learner's answer to a question.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Answer {
    /// Index of the chosen option, or `None` if the learner skipped the question.
    pub choice: Option<usize>,
    /// Confidence from 1 to 3, or `None` if it was not asked for or not given.
    pub confidence: Option<u8>,
    /// Whether the answer was correct.
    pub right: bool,
    /// The misconception behind a wrong answer.
    pub misconception: Option<String>,
    /// The learner's justification of the answer, in their own words.
    pub reason: Option<String>,
}

/// The resume point of a lesson.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Place")]
pub struct ResumePoint {
    /// Position of the simulation at the start of each lesson step, up to and including the step at
    /// which the lesson resumes.
    pub starts: Vec<Start>,
    /// The user commands from all lesson steps before the resume point.
    #[serde(rename = "acts")]
    pub commands: Vec<TimedCommand>,
    /// The events that lesson steps have recorded so far, keyed by the name that later steps use
    /// for them.
    #[serde(rename = "marks")]
    pub(crate) named_events: BTreeMap<String, SavedMatch>,
    /// The user commands and final simulation position of each finished lesson step. It is used
    /// instead of `acts` if any step rewound the run, because a single list of commands cannot
    /// express a rewind.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) steps: Vec<Step>,
}

impl ResumePoint {
    /// Creates a resume point. If no lesson step rewound the run, the commands are stored as the
    /// flat list `acts` and `steps` stays empty. That is format version 1, which older releases can
    /// read.
    pub(super) fn new(
        starts: Vec<Start>,
        steps: Vec<Step>,
        named_events: BTreeMap<String, SavedMatch>,
    ) -> ResumePoint {
        // The run was never rewound if each step ended exactly where the next one started.
        let next_starts = starts.iter().skip(1);
        let is_continuous = steps.iter().zip(next_starts).all(|(step, next)| step.end == *next);
        if is_continuous {
            let commands = steps.into_iter().flat_map(|step| step.commands).collect();
            return ResumePoint { starts, commands, named_events, steps: Vec::new() };
        }
        ResumePoint { starts, commands: Vec::new(), named_events, steps }
    }

    /// Returns the user commands and final simulation position of each finished lesson step.
    pub(super) fn steps(&self) -> Vec<Step> {
        if !self.steps.is_empty() {
            return self.steps.clone();
        }
        // Split the flat list of commands at the times at which the steps started.
        let mut steps = Vec::new();
        for (start, end) in self.starts.iter().tuple_windows() {
            let commands =
                self.commands.iter().filter(|(at, _)| *at > start.at_us && *at <= end.at_us);
            steps.push(Step { commands: commands.cloned().collect(), end: *end });
        }
        steps
    }
}

/// The serialized form of a `Match`: an event that a lesson step recorded for later steps to refer
/// to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "KeptMatch")]
pub(crate) struct SavedMatch {
    record: u32,
    at_us: u64,
    who: Option<Address>,
    term: Option<u64>,
    text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    took_us: Option<u64>,
    #[serde(default = "default_count", skip_serializing_if = "is_default_count")]
    count: u32,
}

const fn default_count() -> u32 {
    1
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
const fn is_default_count(count: &u32) -> bool {
    *count == 1
}

impl From<&Match> for SavedMatch {
    fn from(found: &Match) -> SavedMatch {
        let Match { record, at, node: who, term, text, took, count } = found.clone();
        let took_us = took.map(|took| took.0);
        SavedMatch { record: record.0, at_us: at.0, who, term, text, took_us, count }
    }
}

impl From<SavedMatch> for Match {
    fn from(saved: SavedMatch) -> Match {
        let SavedMatch { record, at_us, who, term, text, took_us, count } = saved;
        let took = took_us.map(Span);
        Match { record: EventId(record), at: Instant(at_us), node: who, term, text, took, count }
    }
}

/// An error from reading saved progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Damage {
    /// The text is not a valid progress file.
    Broken {
        /// Line of the progress file at which parsing failed, starting at 1.
        line: usize,
        /// Column of the progress file at which parsing failed, starting at 1.
        column: usize,
        /// The parser's error message.
        message: String,
    },
    /// The file has this format version, which is newer than [`VERSION`].
    Newer(u32),
    /// The file has this many bytes, which exceeds [`BYTES_MAX`].
    TooLarge(usize),
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Damage::Broken { line, column, message } => {
                write!(f, "the progress file is corrupt at line {line}, column {column}: {message}")
            }
            Damage::Newer(version) => {
                write!(
                    f,
                    "the progress file has format version {version}; this program reads version \
                     {VERSION}"
                )
            }
            Damage::TooLarge(bytes) => {
                write!(f, "the progress file has {bytes} bytes; the limit is {BYTES_MAX}")
            }
        }
    }
}

impl std::error::Error for Damage {}

fn parse_error(error: &serde_json::Error) -> Damage {
    let line = error.line();
    let column = error.column();
    // The position has its own fields, so remove it from the message.
    let message = error.to_string().replace(&format!(" at line {line} column {column}"), "");
    Damage::Broken { line, column, message }
}

impl Progress {
    /// Parses saved progress.
    ///
    /// # Errors
    /// Fails if the text is malformed, too large, or in a newer format.
    pub fn read(text: &str) -> Result<Progress, Damage> {
        /// The one field that all versions of the progress file share. It is parsed first, to
        /// detect a newer format.
        #[derive(Deserialize)]
        struct Version {
            version: u32,
        }
        if text.len() > BYTES_MAX {
            return Err(Damage::TooLarge(text.len()));
        }
        let Version { version } =
            serde_json::from_str(text).map_err(|error| parse_error(&error))?;
        if version > VERSION {
            return Err(Damage::Newer(version));
        }
        let stored: Progress = serde_json::from_str(text).map_err(|error| parse_error(&error))?;
        Ok(Progress { version: VERSION, ..stored })
    }

    /// Serializes the progress as JSON.
    pub fn write(&self) -> String {
        serde_json::to_string_pretty(self).expect("plain data with names for keys")
    }

    /// Merges in `other` without losing finished steps or answers. If both have an answer to a
    /// question, the one in `self` wins.
    pub fn merge(&mut self, other: Progress) {
        for (name, theirs) in other.lessons {
            if let Some(ours) = self.lessons.get_mut(&name) {
                ours.merge(theirs);
            } else {
                self.lessons.insert(name, theirs);
            }
        }
    }
}

impl LessonProgress {
    /// Merges in other progress for the same lesson.
    pub(crate) fn merge(&mut self, other: LessonProgress) {
        let is_passed = self.is_passed() || other.is_passed();
        for (name, answer) in other.answers {
            let first = self.answers.entry(name).or_insert_with(|| answer.clone());
            // Copy the learner's justification from `other` if `self` has the same choice but no
            // justification. It is typed after the answer, so an earlier save may lack it.
            if first.reason.is_none() && first.choice == answer.choice {
                first.reason = answer.reason;
            }
        }
        for (name, due) in other.due {
            let latest = self.due.entry(name).or_insert(due);
            if due.day > latest.day {
                *latest = due;
            }
        }
        self.finished = self.finished.max(other.finished);
        // The merge may have marked the passed attempt as failed, if it failed in the other save.
        if is_passed {
            self.keep_pass();
        }
        // Take the resume point, and the lesson hash that belongs to it, from the further save.
        if other.reached > self.reached {
            self.reached = other.reached;
            self.resume_point = other.resume_point;
            self.lesson_hash = other.lesson_hash;
        }
    }

    /// Merges in the progress of the current attempt. The count of finished lesson steps never
    /// decreases. The resume point is replaced only if `current` got at least as far as the saved
    /// progress.
    pub fn go_on(&mut self, current: LessonProgress) {
        if current.reached >= self.reached {
            self.lesson_hash = current.lesson_hash;
            self.resume_point.clone_from(&current.resume_point);
        }
        self.merge(current);
    }

    /// Lists the wrong answers, most confident first, because confident errors are the most readily
    /// corrected (Butterfield and Metcalfe 2001).
    #[cfg(test)]
    pub(crate) fn errors(&self) -> Vec<(&str, &Answer)> {
        let mut wrong = Vec::new();
        for (key, answer) in &self.answers {
            let is_skipped = answer.choice.is_none();
            if attempts::is_step(key) && !answer.right && !is_skipped {
                wrong.push((key.as_str(), answer));
            }
        }
        wrong.sort_by_key(|(_, answer)| std::cmp::Reverse(answer.confidence));
        wrong
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(confidence: u8, right: bool) -> Answer {
        Answer { choice: Some(1), confidence: Some(confidence), right, ..Answer::default() }
    }

    fn progress(reached: usize, answers: &[(&str, Answer)]) -> Progress {
        let answers = answers.iter().map(|(name, answer)| ((*name).to_owned(), answer.clone()));
        let lesson = LessonProgress { reached, answers: answers.collect(), ..Default::default() };
        let mut progress = Progress::default();
        progress.lessons.insert("l".to_owned(), lesson);
        progress
    }

    #[test]
    fn progress_round_trips() {
        let mut written = progress(3, &[("when", answer(2, false))]);
        let start = Start { steps: 7, at_us: 9, record: 3 };
        written.lessons.get_mut("l").expect("it is there").resume_point =
            Some(ResumePoint { starts: vec![start], ..ResumePoint::default() });
        assert_eq!(Progress::read(&written.write()), Ok(written));
    }

    #[test]
    fn read_reports_error_positions_and_newer_versions() {
        let text = progress(3, &[]).write();
        let cut = &text[..text.len() / 2];
        let damage = Progress::read(cut).expect_err("half of it is none");
        assert!(matches!(damage, Damage::Broken { line: 2.., .. }), "{damage}");
        assert!(Progress::read("").is_err());
        assert!(Progress::read("{\"version\": 1, \"lessons\": {}, \"more\": 1}").is_err());
        let newer = Progress::read("{\"version\": 9, \"shape\": \"other\"}");
        assert_eq!(newer, Err(Damage::Newer(9)));
    }

    #[test]
    fn a_merge_loses_nothing_and_keeps_the_first_answer() {
        let mut ours = progress(2, &[("a", answer(3, false))]);
        ours.merge(progress(5, &[("a", answer(1, true)), ("b", answer(1, true))]));
        let merged = &ours.lessons["l"];
        assert_eq!(merged.reached, 5);
        assert_eq!(merged.answers["a"], answer(3, false));
        assert_eq!(merged.answers["b"], answer(1, true));
    }

    #[test]
    fn earlier_progress_does_not_overwrite_later_progress() {
        let left_at = |steps: usize| ResumePoint {
            starts: vec![Start::default(); steps],
            ..ResumePoint::default()
        };
        let at = |reached: usize, steps: usize| LessonProgress {
            reached,
            resume_point: Some(left_at(steps)),
            ..LessonProgress::default()
        };
        let mut kept = at(3, 4);
        kept.answers.insert("a".to_owned(), answer(2, true));
        kept.go_on(at(1, 2));
        assert_eq!((kept.reached, &kept.resume_point), (3, &Some(left_at(4))));
        let reason = Some("so I think".to_owned());
        let mut back = at(3, 1);
        back.answers.insert("a".to_owned(), Answer { reason: reason.clone(), ..answer(2, true) });
        kept.go_on(back);
        assert_eq!(kept.resume_point, Some(left_at(1)), "to go back on purpose is kept");
        assert_eq!(kept.answers["a"].reason, reason);
    }

    #[test]
    fn confident_errors_come_first() {
        let all = [("a", answer(1, false)), ("b", answer(3, false)), ("c", answer(3, true))];
        let progress = progress(1, &all);
        let names: Vec<&str> =
            progress.lessons["l"].errors().into_iter().map(|(name, _)| name).collect();
        assert_eq!(names, ["b", "a"]);
    }
}
