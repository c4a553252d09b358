//! Checks a lesson's pace, and plays it to find the mistakes that reading it does not show.
//!
//! A *beat* is one page of a lesson. A *decision* is a beat with choices: a question (`Ask`), or a
//! task (`Try`) whose actions may reach its goal. A *claim*, such as `n1.role = leader`, is a
//! statement about the run that a text or a goal makes.

use std::sync::Arc;

use faultlab_lab::Problem;
use faultlab_lab::parse::source_map::Step as PathStep;
use faultlab_lab::parse::source_map::Step::Field;

use super::claim::Claim;
use super::evidence::{all_untrue, meaningless};
use super::format::{Beat, path};
use super::player::{Player, Reply};
use super::usage::Usage;
use super::{Lesson, markup};

/// The most words in a beat's text, or in the reply to a choice.
const WORDS_MAX: usize = 40;
const BEATS_WITHOUT_DECISION_MAX: usize = 4;
const WORDS_PER_MINUTE: usize = 180;
/// The time that a decision takes, as the number of words that could be read in that time.
const DECISION_WORDS: usize = 30;

impl Lesson {
    /// Plays every beat with every choice, and lists all that is untrue or does not work.
    pub(crate) fn lint(self: &Arc<Lesson>) -> Vec<Problem> {
        let mut problems = check_pace(self);
        let mut usage = Usage::new(self.clone());
        Player::visit_all(self.clone(), &mut |player, outcomes| {
            usage.observe(player, outcomes);
            problems.extend(check_played_beat(player, outcomes));
        });
        [usage.errors(), problems].concat()
    }
}

/// Checks that the texts are short, that decisions come often, and that `minutes` is enough.
fn check_pace(lesson: &Lesson) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut without_decision = 0;
    for (place, beat) in lesson.beats() {
        let choices = beat.choices();
        for (index, choice) in choices.iter().enumerate() {
            problems.extend(check_length(choice.reply, &path(place, &beat.choice_path(index))));
        }
        problems.extend(check_length(&beat.text(), &path(place, &[Field("text")])));

        without_decision = if choices.is_empty() { without_decision + 1 } else { 0 };
        // Report each stretch without a decision once, at the first beat over the limit.
        if without_decision == BEATS_WITHOUT_DECISION_MAX + 1 {
            let message = format!("this is beat {without_decision} without a decision");
            problems.push(Problem::at(&path(place, &[]), message, "an `Ask` or a `Try` before it"));
        }
    }

    let total_words: usize = lesson.beats().map(|(_, beat)| time_in_words(beat)).sum();
    let minutes = total_words.div_ceil(WORDS_PER_MINUTE);
    if minutes > lesson.minutes as usize {
        let message = format!("reading and deciding take {minutes} minutes");
        problems.push(Problem::at(&[Field("minutes")], message, format!("at least {minutes}")));
    }
    problems
}

fn word_count(text: &str) -> usize {
    markup::plain(text).split_whitespace().count()
}

fn check_length(text: &str, path: &[PathStep]) -> Option<Problem> {
    let count = word_count(text);
    if (1..=WORDS_MAX).contains(&count) {
        return None;
    }
    Some(Problem::at(path, format!("this has {count} words"), format!("1 to {WORDS_MAX} words")))
}

/// Estimates the time that a beat takes: its text, its choices, the decision and one reply.
fn time_in_words(beat: &Beat) -> usize {
    let choices = beat.choices();
    let labels: usize = choices.iter().map(|choice| word_count(choice.label)).sum();
    let decision = choices.first().map_or(0, |choice| DECISION_WORDS + word_count(choice.reply));
    word_count(&beat.text()) + labels + decision
}

/// Checks the beat that `player` is at. `outcomes` has the player after each of its choices.
fn check_played_beat(player: &Player, outcomes: &[Player]) -> Vec<Problem> {
    let turn = player.turn();
    let beat = player.beat();
    let mut problems = Vec::new();

    let mut turns = std::iter::once(player).chain(outcomes).map(Player::turn);
    if let Some(failed_move) = turns.find_map(|turn| turn.problem.clone()) {
        problems.push(failed_move);
    }

    let text_path = path(turn.place, &[Field("text")]);
    problems.extend(all_untrue(&player.text(), turn.picture(), &text_path));
    for (index, outcome) in outcomes.iter().enumerate() {
        if let Some(Reply { phrase: reply, .. }) = outcome.reply() {
            let choice_path = path(turn.place, &beat.choice_path(index));
            problems.extend(all_untrue(&reply, outcome.turn().picture(), &choice_path));
        }
    }

    if let Beat::Try { goal, .. } = beat
        && let Some(problem) =
            check_goal(goal, outcomes).or_else(|| check_solutions(player, outcomes))
    {
        problems.push(problem.under(&path(turn.place, &[Field("goal")])));
    }
    problems
}

/// Finds a claim of a task's goal that means nothing after any action.
fn check_goal(goal: &str, outcomes: &[Player]) -> Option<Problem> {
    for claim in Claim::all(goal) {
        let mut problems: Vec<Problem> = outcomes
            .iter()
            .filter_map(|outcome| meaningless(&claim, outcome.turn().picture()))
            .collect();
        if problems.len() == outcomes.len() {
            return problems.pop();
        }
    }
    None
}

/// Checks that some of a task's actions reach its goal, but not all. If the next beat continues the
/// run, exactly one must, so that the beat starts from a known state.
fn check_solutions(player: &Player, outcomes: &[Player]) -> Option<Problem> {
    let solutions =
        outcomes.iter().filter(|outcome| outcome.turn().is_latest_choice_right()).count();
    let run_goes_on = player.following().is_some_and(|next| !player.lesson.starts_run(next));

    let (message, expected) = if solutions == 0 {
        ("no action reaches this goal", "one that does")
    } else if solutions == outcomes.len() {
        ("every action reaches this goal", "one that does not")
    } else if solutions > 1 && run_goes_on {
        ("several actions reach this goal", "one, or a new run after this beat")
    } else {
        return None;
    };
    Some(Problem::at(&[], message, expected))
}
