//! Audience votes on a question, counted once before discussion and once after.

use faultlab_support::english;
use itertools::Itertools;
use serde::{Deserialize, Serialize};

/// Maximum number of votes for an answer: more than any hall has seats.
pub(crate) const VOTES_MAX: u32 = 100_000;

/// The number of votes for each answer to a question.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Votes {
    /// The number of votes for each answer in the first round, before the audience discusses the
    /// question.
    pub first: Vec<u32>,
    /// The number of votes for each answer in the second round, after the audience has discussed
    /// the question.
    pub second: Vec<u32>,
}

impl Votes {
    /// Records a tally with one vote count per answer, such as `12 7 3`. The first call records the
    /// vote before the discussion, and each later call sets the vote after it.
    ///
    /// # Errors
    /// Fails unless the text contains one valid count per answer, and at least one vote.
    pub fn count(&mut self, text: &str, answers: usize) -> Result<(), String> {
        // Parse the vote counts. The error messages below never quote them, so that the audience
        // does not see the result early.
        let words =
            text.split(|c: char| c == ',' || c.is_whitespace()).filter(|word| !word.is_empty());
        let tally: Option<Vec<u32>> =
            words.map(|word| word.parse().ok().filter(|count| *count <= VOTES_MAX)).collect();
        let expected = format!("expected {answers} numbers, such as {}", example_input(answers));
        let Some(tally) = tally else {
            return Err(format!("A count is not a number from 0 to {VOTES_MAX}; {expected}"));
        };
        if tally.len() != answers {
            return Err(format!("Found {}; {expected}", english::count(tally.len(), "number")));
        }
        if total(&tally) == 0 {
            return Err("All counts are zero; expected at least one vote".to_owned());
        }

        if self.first.is_empty() {
            self.first = tally;
        } else {
            self.second = tally;
        }
        Ok(())
    }

    /// Returns whether the votes from both before and after the discussion have been entered.
    /// Results are shown only then.
    pub fn are_both_in(&self) -> bool {
        !self.second.is_empty()
    }

    /// Returns the vote counts from the second round if it has been entered, or else from the
    /// first.
    pub fn latest(&self) -> &[u32] {
        if self.are_both_in() { &self.second } else { &self.first }
    }

    /// Formats the percentage of votes for an answer before and after the discussion: `55% → 80%`,
    /// or `55%` if the audience voted only once.
    pub fn format_percentages(&self, answer: usize) -> String {
        let tallies = [&self.first, &self.second].into_iter().filter(|tally| !tally.is_empty());
        let mut shares = tallies.map(|tally| format!("{}%", scaled_share(tally, answer, 100)));
        shares.join(" → ")
    }

    /// Formats the number of votes for an answer before and after the discussion: `12 → 25`, or
    /// `12` if the audience voted only once.
    pub fn of(&self, answer: usize) -> Option<String> {
        let first = self.first.get(answer)?;
        let second = self.second.get(answer);
        Some(second.map_or_else(|| first.to_string(), |second| format!("{first} → {second}")))
    }
}

/// Returns the letter that labels an answer. Answers are not numbered, because the digit keys
/// inject faults.
pub fn answer_letter(answer: usize) -> char {
    ('A'..='Z').nth(answer).unwrap_or('?')
}

/// Returns the prompt that asks the presenter to enter the vote counts. `answers` is the number of
/// answer options.
pub fn prompt(answers: usize) -> String {
    let letters = (0..answers).map(answer_letter).join(", ");
    format!("How many votes for {letters}? For example: {}", example_input(answers))
}

/// Returns example input for the vote prompt, with one count per answer option: `12 7 3` if
/// `answers` is 3.
fn example_input(answers: usize) -> String {
    let counts = ["12", "7", "3"].into_iter().chain(std::iter::repeat("1"));
    counts.take(answers).join(" ")
}

/// Returns the number of votes in a tally.
pub fn total(tally: &[u32]) -> usize {
    tally.iter().fold(0, |sum, count| sum.saturating_add(*count as usize))
}

/// Returns the fraction of the votes in `tally` that went to `answer`, as a rounded integer from 0
/// to `scale`.
pub fn scaled_share(tally: &[u32], answer: usize, scale: u16) -> u16 {
    let votes = u64::from(tally.get(answer).copied().unwrap_or(0));
    let all_votes = total(tally) as u64;
    // Add half of the divisor to round to the nearest integer. An empty tally gives 0.
    (votes * u64::from(scale) + all_votes / 2).checked_div(all_votes).unwrap_or(0) as u16
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn votes_are_counted_twice_and_shown_side_by_side() {
        let mut votes = Votes::default();
        assert!(votes.count("12 7", 3).is_err_and(|why| why.contains("expected 3 numbers")));
        assert!(votes.count("12 7 x", 3).is_err());
        assert_eq!(votes.count("12, 7 3", 3), Ok(()));
        assert_eq!((votes.are_both_in(), votes.of(0).as_deref()), (false, Some("12")));
        assert_eq!(votes.count("20 2 0", 3), Ok(()));
        assert_eq!(votes.count("20 1 1", 3), Ok(()));
        assert!(votes.are_both_in());
        assert_eq!([votes.of(1), votes.of(3)], [Some("7 → 1".to_owned()), None]);
    }
}
