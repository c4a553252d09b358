//! The learner's results, and the choice of the next case.
//!
//! Results are saved as the answers of a lesson named [`PROGRESS_NAME`]. Progress files merge
//! answers by key, so concurrent instances lose none, and every release can read the file.

use super::case::number::{CaseNumber, Level};
use super::debrief::Debrief;
use super::marks::{Mark, Marked};
use super::{Class, System};
use crate::lessons::LessonProgress;
use crate::lessons::progress::Answer;
use crate::sim::collections::Sort;
use crate::sim::rng::mix;

pub(crate) const PROGRESS_NAME: &str = "on-call";
/// New cases are chosen among the numbers up to this one, which are short enough to read out.
pub(super) const PICKED_MAX: u64 = 99_999;
/// The number of a class's latest results that decide how often it comes up.
const MEMORY: usize = 3;
/// Right cases in a row that lead to the next level, and wrong ones that lead back.
const PROMOTE_AFTER: usize = 3;
const DEMOTE_AFTER: usize = 2;

/// The class of a learner's first case, which is the easiest to find and to repair.
const FIRST: Class = Class::CrashStop;

/// One case that was played. Only the first play of a case is kept.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Play {
    sequence: u32,
    number: CaseNumber,
    /// The class of each fault, and whether the learner found it.
    results: Vec<(Class, bool)>,
}

impl Play {
    fn is_right(&self) -> bool {
        self.results.iter().all(|(_, is_right)| *is_right)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct History {
    /// Oldest first.
    plays: Vec<Play>,
}

impl History {
    /// Reads saved results. The key of an answer is `SEQUENCE/CASE/CLASS`.
    pub fn read(progress: &LessonProgress) -> History {
        let mut plays: Vec<Play> = Vec::new();
        for (key, answer) in &progress.answers {
            let Some((sequence, number, class)) = parse_key(key) else { continue };
            match plays.iter_mut().rfind(|play| play.number == number) {
                Some(play) if play.sequence == sequence => play.results.push((class, answer.right)),
                Some(_) => {}
                None => plays.push(Play { sequence, number, results: vec![(class, answer.right)] }),
            }
        }
        plays.order_by_key(|play| play.sequence);
        History { plays }
    }

    /// Adds the cases that only `other` has.
    pub fn merge(&mut self, other: History) {
        let new: Vec<Play> =
            other.plays.into_iter().filter(|it| !self.has_played(it.number)).collect();
        self.plays.extend(new);
        self.plays.order_by_key(|play| play.sequence);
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
        let (mut progress, mut results) = (LessonProgress::default(), Vec::new());
        for (answer, Marked { given, mark, .. }) in debrief.case.answers.iter().zip(&debrief.marks)
        {
            let (right, choice) = (*mark == Mark::Right, Some(given.class as usize));
            let key = format!("{sequence:06}/{number}/{}", answer.class.id());
            progress.answers.insert(key, Answer { choice, right, ..Answer::default() });
            results.push((answer.class, right));
        }
        self.plays.push(Play { sequence, number, results });
        Some(progress)
    }

    /// Returns how many of the last `count` cases were right, and how many there were.
    pub fn recent(&self, count: usize) -> (usize, usize) {
        let plays = self.plays.iter().rev().take(count);
        (plays.clone().filter(|play| play.is_right()).count(), plays.count())
    }

    /// Iterates over the results for one class, newest first.
    pub fn results(&self, class: Class) -> impl Iterator<Item = bool> + Clone {
        let results = self.plays.iter().rev().flat_map(|play| &play.results);
        results.filter(move |(of, _)| *of == class).map(|(_, is_right)| *is_right)
    }

    /// Returns the level for the next case.
    pub fn level(&self) -> Level {
        let Some(last) = self.plays.last() else { return Level::One };
        let level = last.number.level();
        let is_alike =
            |play: &&Play| play.number.level() == level && play.is_right() == last.is_right();
        let streak = self.plays.iter().rev().take_while(is_alike).count();
        let next = match last.is_right() {
            true if streak >= PROMOTE_AFTER => level as u32 + 1,
            false if streak >= DEMOTE_AFTER => level as u32 - 1,
            _ => level as u32,
        };
        Level::from_number(next).unwrap_or(level)
    }

    fn weight(&self, class: Class) -> u64 {
        let results = self.results(class).take(MEMORY);
        match (results.clone().count(), results.filter(|is_right| !is_right).count()) {
            (0, _) => 2,
            (_, wrong) => 1 + 4 * wrong as u64,
        }
    }

    /// Chooses a case that has not been played. `salt` varies the choice.
    pub fn next_case(&self, level: Level, salt: u64) -> CaseNumber {
        self.next_case_among(&Class::ALL, level, salt)
    }

    pub fn next_case_among(&self, classes: &[Class], level: Level, salt: u64) -> CaseNumber {
        let latest = self.plays.last().map_or(0, |play| u64::from(play.number.get()));
        let random = mix(mix(salt) ^ mix(latest << 20 | self.plays.len() as u64) ^ level as u64);
        let is_first = self.plays.is_empty() && level == Level::One;
        let classes = if is_first && classes.contains(&FIRST) { &[FIRST] } else { classes };
        let weighted: Vec<Class> =
            classes.iter().flat_map(|class| vec![*class; self.weight(*class) as usize]).collect();
        let class = weighted[(random % weighted.len() as u64) as usize];
        let start = (mix(random) % PICKED_MAX) as u32 + 1;
        let mut numbers = (start..).map_while(CaseNumber::new);
        // The guided case has taught the store's dashboard, and not that of the services.
        let fits = |number: &CaseNumber| {
            let is_familiar = !is_first || number.system() == System::Store;
            number.level() == level && number.class() == class && is_familiar
        };
        let found = numbers.find(|number| fits(number) && !self.has_played(*number));
        found.expect("a progress file cannot hold every case of a class")
    }
}

fn parse_key(key: &str) -> Option<(u32, CaseNumber, Class)> {
    let (sequence, rest) = key.split_once('/')?;
    let (number, id) = rest.split_once('/')?;
    let class = Class::from_id(id)?;
    Some((sequence.parse().ok()?, number.parse().ok()?, class))
}
