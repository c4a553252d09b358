//! Leads a learner through a lesson, and keeps their answers.
//!
//! A *beat* is one page: a sentence, a question or a task. Questions and tasks are *decisions*. A
//! `Turn` is a beat together with its simulated runs. Consecutive beats share their runs, so to
//! reach a beat the player goes back to the one that starts its runs, and replays the answers from
//! there.
//!
//! `choose` or `skip` settles the current decision, `next` goes on, and `back` returns.
//!
//! An *attempt* is one pass through the lesson, in which the first answer to each question counts.
//! After a failed attempt, there are three ways to pass:
//!
//! - `start_over` begins another attempt.
//! - `retry_missed` begins another attempt that asks only the missed questions.
//! - `record_retry` counts answers to other questions on the same lesson (see `retry`). The failed
//!   attempt passes once the `streak` of right answers makes up for its `shortfall`.

use std::collections::BTreeMap;
use std::sync::Arc;

use faultlab_lab::Session;

use super::Lesson;
use super::format::{Beat, Choice, Place, Step};
use super::markup::{BeatText, Phrase};
use super::turn::Chosen;
use super::turn::Turn;
use crate::lessons::meter::Meter;
use crate::lessons::progress::{Answer, LessonProgress};
use crate::lessons::tutor::Score;

/// Progress through the pages of a lesson, or through a similar sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StepCount {
    /// The number of steps reached, including the current one.
    pub reached: usize,
    pub total: usize,
}

#[derive(Clone, Debug)]
pub struct Player {
    pub lesson: Arc<Lesson>,
    /// The beats so far. Never empty. They are shared, so that a copy of the player is cheap.
    turns: Vec<Arc<Turn>>,
    /// The index of the first turn's beat. A resumed lesson plays earlier beats only if the learner
    /// goes back.
    first: usize,
    /// Reports the progress of the simulation, and lets another thread cancel it. Once it has
    /// stopped, the player is incomplete and must be discarded.
    pub meter: Meter,
    pub progress: LessonProgress,
    attempt: u32,
    /// The first answer to each decision of this attempt, which is the one that counts.
    answers: BTreeMap<String, Answer>,
    pub is_over: bool,
    /// Whether `retry_missed` began this attempt. Its answers are saved only at its end.
    is_retrying: bool,
}

/// A question that counts and was not answered correctly.
pub struct MissedQuestion<'a> {
    pub beat: &'a Beat,
    /// The option that was chosen, unless the question was skipped or not reached.
    pub choice: Option<usize>,
}

/// Returns the index of the beat that follows the decisions which are answered without a gap.
fn resume_index(lesson: &Lesson, answers: &BTreeMap<String, Answer>) -> usize {
    let mut after_answers = 0;
    for (index, (_, beat)) in lesson.beats().enumerate() {
        let Some(key) = beat.key() else { continue };
        if !answers.contains_key(&key) {
            break;
        }
        after_answers = index + 1;
    }
    let last_beat = lesson.beats().count() - 1;
    after_answers.min(last_beat)
}

/// What the lesson says about a choice.
pub struct Reply {
    pub phrase: Phrase,
    pub is_right: bool,
}

impl Player {
    /// Starts a lesson after the last decision that `progress` has from the current attempt. After
    /// a failed attempt, it starts on the last page, which offers the retry.
    pub fn resume(lesson: Arc<Lesson>, progress: LessonProgress) -> Player {
        Player::resume_with(lesson, progress, Meter::default())
    }

    pub fn resume_with(lesson: Arc<Lesson>, progress: LessonProgress, meter: Meter) -> Player {
        let attempt = progress.attempt();
        let answers = progress.current_answers();
        let target = resume_index(&lesson, &answers);
        let first = lesson.start_of_run(target);
        meter.count_beats(0, target + 1 - first);

        let mut player = Player {
            turns: vec![Arc::new(Turn::start(&lesson, first, &meter))],
            first,
            meter,
            lesson,
            progress,
            attempt,
            answers,
            is_over: false,
            is_retrying: false,
        };
        player.replay_to(target);
        player.return_to_failed_attempt();
        player
    }

    /// Goes to the beat with this index, as the earlier answers have left it. Plays only the beats
    /// that share its run.
    fn replay_to(&mut self, target: usize) {
        let start = self.lesson.start_of_run(target);
        // Start the run again, unless the current beat is on the way to the target.
        if !(start..=target).contains(&self.index()) {
            self.meter.count_beats(0, target + 1 - start);
            self.begin_at(start);
        }
        while self.index() < target && !self.meter.has_stopped() {
            self.meter.count_beats(self.index() + 1 - start, target + 1 - start);
            self.replay_answer();
        }
    }

    /// Forgets all turns, and begins with a beat that starts a run.
    fn begin_at(&mut self, index: usize) {
        self.turns = vec![Arc::new(Turn::start(&self.lesson, index, &self.meter))];
        self.first = index;
        self.is_over = false;
    }

    /// Returns the index of the current beat among all.
    pub(crate) fn index(&self) -> usize {
        self.first + self.turns.len() - 1
    }

    /// Goes to the last page of the latest attempt, if that failed and no other has begun.
    fn return_to_failed_attempt(&mut self) {
        let attempt = self.progress.finished;
        if attempt == 0 || self.progress.is_passed() || !self.answers.is_empty() {
            return;
        }

        let answers = self.progress.answers_of(attempt);
        let mut failed = Player { attempt, answers, ..self.clone() };
        // Stay at the start if the lesson has changed since that attempt, so that the old answers
        // now pass or leave a question unanswered.
        let has_new_question =
            failed.lesson.scored_beats().any(|beat| failed.answer_to(beat).is_none());
        if failed.passes() || has_new_question {
            return;
        }

        failed.replay_to(self.lesson.beats().count() - 1);
        failed.replay_answer();
        *self = failed;
    }

    /// Returns the answer that counts for a decision in this attempt.
    fn answer_to(&self, beat: &Beat) -> Option<&Answer> {
        self.answers.get(&beat.key()?)
    }

    fn has_right_answer_to(&self, beat: &Beat) -> bool {
        self.answer_to(beat).is_some_and(|answer| answer.right)
    }

    /// Answers as before, without recording anything.
    fn answer_again(&mut self) {
        let progress = self.progress.clone();
        let answers = self.answers.clone();

        if let Some(choice) = self.answer_to(self.beat()).and_then(|answer| answer.choice) {
            self.choose(choice);
        }
        // If that left the decision open, play its right answer, so that the lesson can go on.
        self.skip();

        self.progress = progress;
        self.answers = answers;
    }

    /// Like `answer_again`, and then goes to the next beat, without recording it as reached.
    fn replay_answer(&mut self) {
        self.answer_again();
        let reached = self.progress.reached;
        self.advance();
        self.progress.reached = reached;
    }

    /// Goes on with an edited lesson, as near to the same beat as it allows.
    pub fn revise(&mut self, lesson: Arc<Lesson>) {
        let place = self.turn().place;
        let target = lesson.beats().take_while(|(next, _)| *next <= place).count() - 1;
        self.lesson = lesson;
        self.begin_at(self.lesson.start_of_run(target));
        self.replay_to(target);
    }

    pub fn turn(&self) -> &Turn {
        &self.turns[self.turns.len() - 1]
    }

    /// Plays on to a beat with the right answers, and returns it with its own answer played.
    pub(crate) fn solved_turn(&mut self, index: usize) -> &Turn {
        // Jump to the start of the beat's run if the beat is before the known turns, or if its run
        // starts later than the next beat.
        if index < self.first || self.lesson.start_of_run(index) > self.index() + 1 {
            self.begin_at(self.lesson.start_of_run(index));
        }

        let start = self.index();
        loop {
            // Report progress in beats only if the beat is more than one ahead.
            if index > start + 1 {
                self.meter.count_beats(self.index() - start, index + 1 - start);
            }
            if let Beat::Ask { options, .. } = self.beat() {
                self.choose(options.iter().position(Choice::is_right).unwrap_or(0));
            }
            self.skip();

            let has_arrived = self.index() >= index;
            if has_arrived || self.is_over || self.meter.has_stopped() {
                return &self.turns[index.min(self.index()) - self.first];
            }
            self.next();
        }
    }

    pub fn step(&self) -> &Step {
        &self.lesson.steps[self.turn().place.step]
    }

    pub fn beat(&self) -> &Beat {
        &self.step().beats[self.turn().place.beat]
    }

    /// Returns the number of this beat, from 1, and of all.
    pub fn position(&self) -> StepCount {
        StepCount { reached: self.index() + 1, total: self.lesson.beats().count() }
    }

    /// Returns the place of the next beat, if there is one.
    pub(crate) fn following(&self) -> Option<Place> {
        self.lesson.beats().nth(self.index() + 1).map(|(place, _)| place)
    }

    /// Returns the first of the runs, after the latest choice.
    pub fn session(&self) -> &Session {
        let is_before = false;
        self.turn().session(is_before)
    }

    pub fn text(&self) -> Phrase {
        BeatText::of(self.beat(), &self.turn().subject).phrase
    }

    /// Returns the reply to the latest choice.
    pub fn reply(&self) -> Option<Reply> {
        let Chosen { choice, is_right } = *self.turn().chosen.last()?;
        let reply = self.beat().choices()[choice].reply;
        Some(Reply { phrase: Phrase::of(reply, self.turn().picture()), is_right })
    }

    /// Returns whether the learner has yet to answer the question or solve the task.
    pub fn is_open(&self) -> bool {
        let turn = self.turn();
        match self.beat() {
            Beat::Say { .. } => false,
            _ if turn.chosen.is_empty() => true,
            Beat::Ask { .. } => false,
            Beat::Try { actions, .. } => {
                // A task without a solution must not trap the learner.
                let all_failed = (0..actions.len()).all(|action| turn.has_failed_with(action));
                !turn.is_latest_choice_right() && !all_failed
            }
        }
    }

    /// Returns whether the learner can make a choice now.
    pub fn accepts_choice(&self) -> bool {
        // A solved task stays open to the other actions, since each has something to show.
        !self.is_over && (self.is_open() || self.beat().is_task())
    }

    /// Keeps the first answer to the current decision, and adds it to the saved progress unless
    /// `is_retrying`.
    fn record(&mut self, answer: Answer) {
        let Some(key) = self.beat().key() else { return };
        if !self.is_retrying {
            self.progress.lesson_hash = self.lesson.outline_hash();
            // Save a task as right even after a wrong action. That action is an experiment, and no
            // reason to put the task up for review.
            let right = answer.right || self.beat().is_task();
            self.progress.record_answer(self.attempt, &key, &Answer { right, ..answer.clone() });
        }
        self.answers.entry(key).or_insert(answer);
    }

    /// Plays a choice out. Returns whether it is right.
    fn play(&mut self, choice: usize) -> bool {
        let last = self.turns.len() - 1;
        Arc::make_mut(&mut self.turns[last]).play(&self.lesson, choice, &self.meter)
    }

    pub fn choose(&mut self, choice: usize) {
        if self.accepts_choice() && choice < self.beat().choices().len() {
            let right = self.play(choice);
            self.record(Answer { choice: Some(choice), right, ..Answer::default() });
        }
    }

    /// Plays the right answer for the learner, which counts as skipped.
    pub fn skip(&mut self) {
        if !self.is_open() {
            return;
        }
        self.record(Answer::default());

        // Only playing an action shows whether it is right, so each is tried on a copy.
        let choice_count = self.beat().choices().len();
        for choice in 0..choice_count {
            if let Beat::Ask { options, .. } = self.beat()
                && !options[choice].is_right()
            {
                continue;
            }
            let mut trial = self.clone();
            let is_right = trial.play(choice);
            if is_right {
                *self = trial;
                return;
            }
        }

        // A task without a solution closes once every action has failed.
        for choice in 0..choice_count {
            self.play(choice);
        }
    }

    /// Goes to the next beat or to the end, unless the learner has yet to decide.
    pub fn next(&mut self) {
        self.progress.lesson_hash = self.lesson.outline_hash();
        self.advance();
        if self.is_retrying {
            self.go_to_unanswered_question();
        }
        // Going back from the last page does not begin another attempt.
        if self.is_over && self.progress.finished < self.attempt {
            self.finish_attempt();
        }
    }

    fn finish_attempt(&mut self) {
        if self.is_retrying {
            for (key, answer) in &self.answers {
                self.progress.record_answer(self.attempt, key, answer);
            }
        }
        self.progress.record_result(self.passes());
    }

    fn is_at_unanswered_question(&self) -> bool {
        self.beat().is_scored() && self.answer_to(self.beat()).is_none()
    }

    fn go_to_unanswered_question(&mut self) {
        while !self.is_over && !self.is_at_unanswered_question() && !self.meter.has_stopped() {
            self.replay_answer();
        }
    }

    pub fn missed(&self) -> Vec<MissedQuestion<'_>> {
        let mut missed = Vec::new();
        for beat in self.lesson.scored_beats() {
            if !self.has_right_answer_to(beat) {
                let choice = self.answer_to(beat).and_then(|answer| answer.choice);
                missed.push(MissedQuestion { beat, choice });
            }
        }
        missed
    }

    /// Begins another attempt, which keeps the right answers and asks only the missed questions.
    pub fn retry_missed(&mut self) {
        let missed_keys: Vec<String> =
            self.missed().iter().filter_map(|question| question.beat.key()).collect();
        self.answers.retain(|key, _| !missed_keys.contains(key));
        self.attempt = self.progress.attempt();
        self.is_retrying = true;

        self.rewind();
        self.go_to_unanswered_question();
    }

    /// Goes back to the first beat. The first answers still count.
    pub fn rewind(&mut self) {
        self.begin_at(0);
    }

    /// Begins another attempt from the first beat.
    pub fn start_over(&mut self) {
        self.attempt = self.progress.attempt();
        self.is_retrying = false;
        self.answers.clear();
        self.rewind();
    }

    /// Returns the number of right answers by which the attempt falls short of the pass mark.
    pub fn shortfall(&self) -> usize {
        self.lesson.pass_mark().saturating_sub(self.score().right)
    }

    /// Counts the right answers since the last wrong one in the current retry.
    pub fn streak(&self) -> usize {
        let results = self.progress.retry_results(self.attempt);
        results.into_iter().rev().take_while(|&is_right| is_right).count()
    }

    /// Returns the number of questions that have been answered in the attempt's retry.
    pub fn retry_answers(&self) -> usize {
        self.progress.retry_results(self.attempt).len()
    }

    pub fn record_retry(&mut self, is_right: bool) {
        self.progress.record_retry(self.attempt, is_right);
        if self.passes() {
            self.progress.keep_pass();
        }
    }

    /// Goes to the next beat or the last page, unless the decision is still open. Unlike `next`, it
    /// never finishes the attempt.
    fn advance(&mut self) {
        // What follows a task starts from its solution, even if another action was tried after it.
        if let Some(solution) = self.turn().latest_right_choice()
            && !self.turn().is_latest_choice_right()
        {
            self.play(solution);
        }
        if self.is_open() || self.is_over {
            return;
        }

        match self.following() {
            Some(place) => {
                let turn = Turn::new(&self.lesson, place, Some(self.turn()), &self.meter);
                self.turns.push(Arc::new(turn));
            }
            None => self.is_over = true,
        }
        self.progress.reached = self.progress.reached.max(self.index());
    }

    /// Returns whether the learner may go on.
    pub fn may_go_on(&self) -> bool {
        !self.is_open() || self.turn().latest_right_choice().is_some()
    }

    /// Returns whether there was a beat to go back to.
    pub fn back(&mut self) -> bool {
        if self.is_over {
            self.is_over = false;
        } else if self.turns.len() > 1 {
            self.turns.pop();
        } else if self.first > 0 {
            self.replay_to(self.first - 1);
            self.answer_again();
        } else {
            return false;
        }
        true
    }

    pub fn score(&self) -> Score {
        let asked = self.lesson.scored_beats().count();
        let right =
            self.lesson.scored_beats().filter(|beat| self.has_right_answer_to(beat)).count();
        Score { right, asked }
    }

    /// Returns whether the attempt has reached the pass mark, or a retry has made up the
    /// difference.
    pub fn passes(&self) -> bool {
        self.streak() >= self.shortfall()
    }

    /// Calls `visit` with each beat, before and after each of its choices. Goes on from the right
    /// one.
    pub fn visit_all(lesson: Arc<Lesson>, visit: &mut dyn FnMut(&Player, &[Player])) {
        let mut player = Player::resume(lesson, LessonProgress::default());
        while !player.is_over {
            let mut outcomes = player.outcomes();
            visit(&player, &outcomes);

            match outcomes.iter().position(|outcome| outcome.turn().is_latest_choice_right()) {
                Some(right) => player = outcomes.swap_remove(right),
                None => player.skip(),
            }
            player.next();
        }
    }

    /// Returns a copy of the player for each choice of the beat, in which that choice is made.
    fn outcomes(&self) -> Vec<Player> {
        let mut outcomes = Vec::new();
        for choice in 0..self.beat().choices().len() {
            let mut outcome = self.clone();
            outcome.choose(choice);
            outcomes.push(outcome);
        }
        outcomes
    }
}
