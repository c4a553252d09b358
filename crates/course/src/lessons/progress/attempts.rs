//! The answers and the result of each attempt at a lesson.
//!
//! All are saved in the map of answers, under keys that no step can have, so that the file format
//! stays the same:
//!
//! | Key | Holds |
//! |---|---|
//! | `NAME` | The first answer to the step `NAME`, normally from the first attempt |
//! | `attempt:2:NAME` | The answer to that step in the second attempt |
//! | `attempt:2` | Present if the second attempt failed |
//! | `attempt:2:retry:0` | The first answer in the *retry*: more questions after that attempt |
//! | `attempt:0:salt`, `attempt:0:passed` | Data about no particular attempt: see the constants |
//!
//! An entry that is not a real answer is still stored as an [`Answer`]. For example, the salt is in
//! its `choice`.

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

fn is_result_key(key: &str) -> bool {
    key.strip_prefix(PREFIX).is_some_and(|attempt| !attempt.contains(':'))
}

fn retry_key(attempt: u32, index: usize) -> String {
    format!("{}{RETRY}{index}", result_key(attempt))
}

/// The key of the *salt*, a random number that makes one learner's exams differ from another's. No
/// attempt has the number 0.
const SALT: &str = "attempt:0:salt";
/// The key that records a pass if the same attempt is also saved as failed. That happens when the
/// learner passes in a retry, or in another window.
const PASSED: &str = "attempt:0:passed";
/// Exclusive upper bound of the salt.
const SALT_MAX: u64 = 1 << 20;

impl LessonProgress {
    /// Returns the learner's salt, or 0 if they have none.
    pub(crate) fn salt(&self) -> u32 {
        let stored = self.answers.get(SALT).and_then(|answer| answer.choice);
        stored.map_or(0, |salt| (salt as u64 % SALT_MAX) as u32)
    }

    /// Gives the learner a salt, unless they have one or are in the middle of an attempt without
    /// one.
    pub fn add_salt(&mut self, random: u64) {
        // The salt selects the exam's questions, so it must not change while there is a resume
        // point.
        let is_mid_attempt = self.resume_point.is_some();
        if is_mid_attempt {
            return;
        }
        let salt = (random % SALT_MAX) as usize;
        let stored = Answer { choice: Some(salt), right: true, ..Answer::default() };
        self.answers.entry(SALT.to_owned()).or_insert(stored);
    }

    /// Returns the number of the attempt in progress, from 1.
    pub(crate) const fn attempt(&self) -> u32 {
        self.finished.saturating_add(1)
    }

    /// Saves an answer, unless its question has already been answered in that attempt.
    pub(crate) fn record_answer(&mut self, attempt: u32, step: &str, answer: &Answer) {
        if attempt > 1 {
            let key = format!("{}:{step}", result_key(attempt));
            self.answers.entry(key).or_insert_with(|| answer.clone());
        }
        // Any attempt fills the plain key, if the question has never been answered before.
        self.answers.entry(step.to_owned()).or_insert_with(|| answer.clone());
    }

    /// Returns the first answers of the attempt in progress, by step name.
    pub(crate) fn current_answers(&self) -> BTreeMap<String, Answer> {
        self.answers_of(self.attempt())
    }

    /// Returns the first answers of an attempt, by step name.
    pub(crate) fn answers_of(&self, attempt: u32) -> BTreeMap<String, Answer> {
        let prefix = if attempt == 1 { String::new() } else { format!("{}:", result_key(attempt)) };
        let mut answers = BTreeMap::new();
        for (key, answer) in &self.answers {
            if let Some(step) = key.strip_prefix(&prefix)
                && is_step(step)
            {
                answers.insert(step.to_owned(), answer.clone());
            }
        }
        answers
    }

    /// Returns the names of the steps that were answered in an attempt.
    pub(crate) fn steps_answered_in(&self, attempt: u32) -> Vec<String> {
        let mut answers = if attempt == 0 { BTreeMap::new() } else { self.answers_of(attempt) };
        // The first attempt has no keys of its own, and the second fills those that it left free.
        if attempt == 1 {
            let later = self.answers_of(2);
            answers.retain(|step, answer| later.get(step) != Some(answer));
        }
        answers.into_keys().collect()
    }

    /// Ends the attempt in progress. Only a failure is stored. Earlier releases had no pass mark
    /// and stored no result, so their attempts count as passed.
    pub(crate) fn record_result(&mut self, is_pass: bool) {
        if !is_pass {
            self.answers.insert(result_key(self.attempt()), Answer::default());
        }
        self.finished = self.attempt();
    }

    /// Lists whether each answer in the retry of an attempt was right, oldest first.
    pub(crate) fn retry_results(&self, attempt: u32) -> Vec<bool> {
        // Read indices 0, 1, … up to the first that is absent. The map's size is only a bound.
        let answers =
            (0..self.answers.len()).map_while(|index| self.answers.get(&retry_key(attempt, index)));
        answers.map(|answer| answer.right).collect()
    }

    /// Returns the number of questions that the retries of all attempts have asked.
    pub(crate) fn retry_count(&self) -> usize {
        self.answers.keys().filter(|key| !is_step(key) && key.contains(RETRY)).count()
    }

    pub(crate) fn record_retry(&mut self, attempt: u32, right: bool) {
        let key = retry_key(attempt, self.retry_results(attempt).len());
        self.answers.insert(key, Answer { right, ..Answer::default() });
    }

    /// Records that the learner has passed, whatever the results of the attempts say.
    pub(crate) fn keep_pass(&mut self) {
        if !self.is_passed() {
            self.answers.insert(PASSED.to_owned(), Answer { right: true, ..Answer::default() });
        }
    }

    /// Returns whether any attempt has reached the pass mark.
    pub fn is_passed(&self) -> bool {
        if self.answers.contains_key(PASSED) {
            return true;
        }
        let failed_attempts = self.answers.keys().filter(|key| is_result_key(key)).count();
        self.finished as usize > failed_attempts
    }
}

#[cfg(test)]
mod tests {
    use faultlab_sim::rng::mix;

    use super::LessonProgress;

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
