//! The answers and the result of each attempt at a lesson.
//!
//! They are saved as answers with keys that no step can have, so the file format stays the same:
//! `attempt:2` is the result of the second attempt, and `attempt:2:NAME` one of its answers. The
//! answers of the first attempt have the names of their steps. `attempt:2:retry:0` is the first answer
//! of the retry after the second attempt.

use std::collections::BTreeMap;

use super::{Answer, LessonProgress};

const PREFIX: &str = "attempt:";
const RETRY: &str = ":retry:";

/// Returns whether an answer's key is the name of a lesson step.
pub(super) fn is_step(key: &str) -> bool {
    !key.starts_with(PREFIX)
}

fn result_key(attempt: u32) -> String {
    format!("{PREFIX}{attempt}")
}

fn retry_key(attempt: u32, index: usize) -> String {
    format!("{}{RETRY}{index}", result_key(attempt))
}

/// The key of the number that makes one learner's exams differ from another's. No attempt has the
/// number 0.
const SALT: &str = "attempt:0:salt";
/// The key of a pass that a failure of the same attempt would hide: in a retry, or in another window.
const PASSED: &str = "attempt:0:passed";
const SALT_MAX: u64 = 1 << 20;

impl LessonProgress {
    pub(crate) fn salt(&self) -> u32 {
        self.answers
            .get(SALT)
            .and_then(|it| it.choice)
            .map_or(0, |it| (it as u64 % SALT_MAX) as u32)
    }

    /// Gives the learner a salt, unless they have one or are in the middle of an attempt without one.
    pub(crate) fn add_salt(&mut self, random: u64) {
        if self.place.is_none() {
            let choice = Some((random % SALT_MAX) as usize);
            self.answers.entry(SALT.to_owned()).or_insert(Answer {
                choice,
                right: true,
                ..Answer::default()
            });
        }
    }

    /// Returns the number of the attempt in progress, from 1.
    pub(crate) const fn attempt(&self) -> u32 {
        self.finished.saturating_add(1)
    }

    /// Saves an answer, unless its question has already been answered in that attempt.
    pub(crate) fn record_answer(&mut self, attempt: u32, step: &str, answer: &Answer) {
        let own = (attempt > 1).then(|| format!("{}:{step}", result_key(attempt)));
        for key in own.into_iter().chain([step.to_owned()]) {
            self.answers.entry(key).or_insert_with(|| answer.clone());
        }
    }

    /// Returns the first answers of the attempt in progress, by step name.
    pub(crate) fn current_answers(&self) -> BTreeMap<String, Answer> {
        self.answers_of(self.attempt())
    }

    pub(crate) fn answers_of(&self, attempt: u32) -> BTreeMap<String, Answer> {
        let prefix = format!("{}:", result_key(attempt));
        let own = self.answers.iter().filter_map(|(key, answer)| {
            let step = if attempt == 1 { Some(key.as_str()) } else { key.strip_prefix(&prefix) };
            Some((step.filter(|step| is_step(step))?.to_owned(), answer.clone()))
        });
        own.collect()
    }

    /// Ends the attempt in progress. Only a failure is stored, because the attempts of releases
    /// without a pass mark count as passed.
    pub(crate) fn record_result(&mut self, is_pass: bool) {
        if !is_pass {
            self.answers.insert(result_key(self.attempt()), Answer::default());
        }
        self.finished = self.attempt();
    }

    /// Lists whether each answer in the retry of an attempt was right, oldest first.
    pub(crate) fn retry_results(&self, attempt: u32) -> Vec<bool> {
        let answers =
            (0..self.answers.len()).map_while(|it| self.answers.get(&retry_key(attempt, it)));
        answers.map(|it| it.right).collect()
    }

    /// Returns the number of questions that the retries of all attempts have asked.
    pub(crate) fn retry_count(&self) -> usize {
        self.answers.keys().filter(|it| !is_step(it) && it.contains(RETRY)).count()
    }

    pub(crate) fn record_retry(&mut self, attempt: u32, right: bool) {
        let key = retry_key(attempt, self.retry_results(attempt).len());
        self.answers.insert(key, Answer { right, ..Answer::default() });
    }

    pub(crate) fn keep_pass(&mut self) {
        if !self.is_passed() {
            self.answers.insert(PASSED.to_owned(), Answer { right: true, ..Answer::default() });
        }
    }

    /// Returns whether any attempt has reached the pass mark.
    pub(crate) fn is_passed(&self) -> bool {
        let is_result =
            |key: &&String| key.strip_prefix(PREFIX).is_some_and(|it| !it.contains(':'));
        self.answers.contains_key(PASSED)
            || self.finished as usize > self.answers.keys().filter(is_result).count()
    }
}

#[cfg(test)]
mod tests {
    use super::LessonProgress;
    use crate::sim::rng::mix;

    #[test]
    fn a_pass_survives_any_other_window() {
        for seed in 0..500 {
            let (mut saved, mut windows) =
                (LessonProgress::default(), <[LessonProgress; 3]>::default());
            let mut has_passed = false;
            for random in (0..6).map(|turn| mix(seed * 8 + turn)) {
                let (window, is_pass) =
                    (&mut windows[(random % 3) as usize], (random / 3).is_multiple_of(4));
                window.record_result(is_pass);
                saved.go_on(window.clone());
                has_passed |= is_pass;
                assert_eq!(saved.is_passed(), has_passed, "seed {seed}");
            }
        }
    }
}
