//! The learner's results, and the choice of the next case.
//!
//! Results are saved as the answers of a lesson named [`PROGRESS_NAME`]. Progress files merge
//! answers by key, so concurrent instances lose none, and every release can read the file.

use faultlab_sim::rng::mix;

use super::case::number::{CaseNumber, Level};
use super::debrief::Debrief;
use super::marks::Mark;
use super::{Class, System};
use crate::lessons::LessonProgress;
use crate::lessons::progress::Answer;

pub const PROGRESS_NAME: &str = "on-call";
/// New cases are chosen among the numbers up to this one, which are short enough to read out.
pub(super) const PICKED_MAX: u64 = 99_999;
/// The number of a class's latest results that decide how often it comes up.
const WEIGHTED_RESULTS: usize = 3;
/// Right cases in a row that lead to the next level, and wrong ones that lead back.
const PROMOTE_AFTER: usize = 3;
const DEMOTE_AFTER: usize = 2;

/// The class of a learner's first case, which is the easiest to find and to repair.
const FIRST_CLASS: Class = Class::CrashStop;

/// One case that was played. Only the first play of a case is kept.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Play {
    /// The position among the learner's cases, from 1.
    sequence: u32,
    number: CaseNumber,
    results: Vec<FaultResult>,
}

/// The class of one fault of a case, and whether the learner diagnosed it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct FaultResult {
    class: Class,
    is_right: bool,
}

impl Play {
    fn is_right(&self) -> bool {
        self.results.iter().all(|result| result.is_right)
    }
}

/// The key under which the result for one fault is saved, as `SEQUENCE/CASE/CLASS`.
struct Key {
    sequence: u32,
    number: CaseNumber,
    class: Class,
}

impl Key {
    fn parse(text: &str) -> Option<Key> {
        let (sequence, number_and_class) = text.split_once('/')?;
        let (number, class) = number_and_class.split_once('/')?;
        Some(Key {
            sequence: sequence.parse().ok()?,
            number: number.parse().ok()?,
            class: Class::from_id(class)?,
        })
    }

    fn text(&self) -> String {
        format!("{:06}/{}/{}", self.sequence, self.number, self.class.id())
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct History {
    /// Oldest first.
    plays: Vec<Play>,
}

/// How many cases were played, and how many of them were diagnosed correctly.
pub struct Tally {
    pub right: usize,
    pub played: usize,
}

impl History {
    /// Reads saved results.
    pub fn read(progress: &LessonProgress) -> History {
        let mut plays: Vec<Play> = Vec::new();
        for (key, answer) in &progress.answers {
            let Some(Key { sequence, number, class }) = Key::parse(key) else { continue };
            let result = FaultResult { class, is_right: answer.right };
            match plays.iter_mut().rfind(|play| play.number == number) {
                Some(play) if play.sequence == sequence => play.results.push(result),
                // Only the first play of a case counts.
                Some(_) => {}
                None => plays.push(Play { sequence, number, results: vec![result] }),
            }
        }
        plays.sort_by_key(|play| play.sequence);
        History { plays }
    }

    /// Adds the cases that only `other` has.
    pub fn merge(&mut self, mut other: History) {
        other.plays.retain(|play| !self.has_played(play.number));
        self.plays.extend(other.plays);
        self.plays.sort_by_key(|play| play.sequence);
    }

    fn has_played(&self, number: CaseNumber) -> bool {
        self.plays.iter().any(|play| play.number == number)
    }

    /// Adds a result, and returns it as progress to save. Returns `None` for a repeated case.
    pub fn record(&mut self, debrief: &Debrief) -> Option<LessonProgress> {
        let number = debrief.case.number;
        if self.has_played(number) {
            return None;
        }

        let sequence = self.plays.last().map_or(1, |play| play.sequence.saturating_add(1));
        let mut progress = LessonProgress::default();
        let mut results = Vec::new();
        for (answer, marked) in debrief.case.answers.iter().zip(&debrief.marks) {
            let class = answer.class;
            let is_right = marked.mark == Mark::Right;
            let choice = Some(marked.given.class as usize);
            let saved = Answer { choice, right: is_right, ..Answer::default() };
            progress.answers.insert(Key { sequence, number, class }.text(), saved);
            results.push(FaultResult { class, is_right });
        }
        self.plays.push(Play { sequence, number, results });
        Some(progress)
    }

    /// Tallies the last `count` cases.
    pub fn recent(&self, count: usize) -> Tally {
        let plays = self.plays.iter().rev().take(count);
        let right = plays.clone().filter(|play| play.is_right()).count();
        Tally { right, played: plays.count() }
    }

    /// Yields whether the learner diagnosed each fault of one class, newest first.
    pub fn results(&self, class: Class) -> impl Iterator<Item = bool> + Clone {
        let results = self.plays.iter().rev().flat_map(|play| &play.results);
        results.filter(move |result| result.class == class).map(|result| result.is_right)
    }

    /// Returns the level for the next case: the same as the last case, or one higher or lower
    /// after a streak of right or wrong cases at that level.
    pub fn level(&self) -> Level {
        let Some(last) = self.plays.last() else { return Level::One };
        let level = last.number.level();
        let streak = self
            .plays
            .iter()
            .rev()
            .take_while(|play| play.number.level() == level && play.is_right() == last.is_right())
            .count();

        let next = if last.is_right() && streak >= PROMOTE_AFTER {
            level as u32 + 1
        } else if !last.is_right() && streak >= DEMOTE_AFTER {
            level as u32 - 1
        } else {
            level as u32
        };
        Level::from_number(next).unwrap_or(level)
    }

    /// Chooses a case that has not been played. `salt` varies the choice.
    pub fn next_case(&self, level: Level, salt: u64) -> CaseNumber {
        self.next_case_among(&Class::ALL, level, salt)
    }

    /// Like `next_case`, for a case of one of `classes`.
    pub fn next_case_among(&self, classes: &[Class], level: Level, salt: u64) -> CaseNumber {
        let latest = self.plays.last().map_or(0, |play| u64::from(play.number.get()));
        // Derive the choice from the salt, the level and the history, so that it changes with each
        // case played. The shift keeps the latest case's number apart from the count of cases.
        let history_hash = mix((latest << 20) | self.plays.len() as u64);
        let random = mix(mix(salt) ^ history_hash ^ level as u64);

        let is_first = self.plays.is_empty() && level == Level::One;
        let class = if is_first && classes.contains(&FIRST_CLASS) {
            FIRST_CLASS
        } else {
            self.pick_class(classes, random)
        };

        // A number decides its level and class, so search upwards from a random one for a match.
        let start = (mix(random) % PICKED_MAX) as u32 + 1;
        (start..)
            .map_while(CaseNumber::new)
            .filter(|number| number.level() == level && number.class() == class)
            // The first case is on the store, because the guided case has taught only that
            // dashboard.
            .filter(|number| !is_first || number.system() == System::Store)
            .find(|number| !self.has_played(*number))
            .expect("a progress file cannot hold every case of a class")
    }

    /// Picks one of `classes`, each with a probability in proportion to its weight.
    fn pick_class(&self, classes: &[Class], random: u64) -> Class {
        let weighted: Vec<Class> =
            classes.iter().flat_map(|class| vec![*class; self.weight(*class)]).collect();
        weighted[(random % weighted.len() as u64) as usize]
    }

    /// Returns how likely a class is to be picked: 1 if the learner knows it, 2 if they have not
    /// met it, and 5, 9 or 13 if they got one, two or three of its latest results wrong.
    fn weight(&self, class: Class) -> usize {
        if self.results(class).next().is_none() {
            return 2;
        }
        let latest = self.results(class).take(WEIGHTED_RESULTS);
        let wrong = latest.filter(|is_right| !is_right).count();
        1 + 4 * wrong
    }
}
